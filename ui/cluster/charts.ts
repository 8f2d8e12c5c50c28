/** Time series charts with uPlot. This is a separate chunk that only the cluster page loads. */
import uPlot from "uplot";

/** One series of a chart. */
export interface ChartLine {
  /** Name of a CSS colour variable, such as `--river`. */
  readonly colour: string;
  readonly figures: readonly (number | null)[];
}

/** The data of a chart. */
export interface ChartData {
  /** In ms; the last one is at the right edge. */
  readonly times: readonly number[];
  readonly lines: readonly ChartLine[];
}

/** Settings that do not change during the life of a chart. */
export interface ChartOptions {
  /** Formats the labels of the y axis. */
  readonly text: (figure: number) => string;
  /** Minimum upper bound of the y axis. */
  readonly least: number;
  /** Called with the index in `times` under the pointer; null when the pointer leaves. */
  readonly onPoint: (at: number | null) => void;
}

/** Longest and shortest time span of a chart, in s. */
const SPAN_S = 15 * 60;
const SPAN_MIN_S = 60;
const HEIGHT = 150;
const CLOCK = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit" });
/** Charts with the same key share their cursor. */
const SYNC = { key: "cluster" };

/** Snaps the cursor to the sample whose values are shown. */
function snapToSample(plot: uPlot, left: number, top: number): [number, number] {
  const time = plot.data[0][plot.posToIdx(left)];
  return [left < 0 || time === undefined ? left : plot.valToPos(time, "x"), top];
}

/** A chart in an element of the page. */
export class Chart {
  readonly #element: HTMLElement;
  readonly #options: ChartOptions;
  readonly #observer: ResizeObserver;
  readonly #theme = matchMedia("(prefers-color-scheme: dark)");
  #plot: uPlot | null = null;
  #data: ChartData = { times: [], lines: [] };

  constructor(element: HTMLElement, options: ChartOptions) {
    this.#element = element;
    this.#options = options;
    this.#observer = new ResizeObserver(() => {
      this.#plot?.setSize({ width: element.clientWidth, height: HEIGHT });
    });
    this.#observer.observe(element);
    this.#theme.addEventListener("change", this.#redraw);
  }

  /** Replaces the data. */
  show(data: ChartData): void {
    const isSame =
      this.#plot !== null &&
      data.lines.length === this.#data.lines.length &&
      data.lines.every(({ colour }, at) => colour === this.#data.lines[at]?.colour);
    this.#data = data;
    if (isSame) this.#plot?.setData(this.#columns());
    else this.#redraw();
  }

  /** Removes the chart from the page. */
  close(): void {
    this.#observer.disconnect();
    this.#theme.removeEventListener("change", this.#redraw);
    this.#plot?.destroy();
    this.#plot = null;
  }

  /** Recreates the plot with the current theme's colours. */
  readonly #redraw = (): void => {
    this.#plot?.destroy();
    const { text, least, onPoint } = this.#options;
    const style = getComputedStyle(document.documentElement);
    const colour = (name: string): string => style.getPropertyValue(name).trim();
    const font = `12px ${getComputedStyle(document.body).fontFamily}`;
    const axis = { stroke: colour("--soft"), font, ticks: { show: false } };
    this.#plot = new uPlot(
      {
        width: this.#element.clientWidth,
        height: HEIGHT,
        // A label at the right edge is centred on it.
        padding: [8, 20, 0, 0],
        legend: { show: false },
        cursor: {
          y: false,
          drag: { x: false, y: false },
          sync: SYNC,
          points: { size: 7 },
          move: snapToSample,
        },
        scales: {
          x: {
            range: (_plot, from, to) => [
              Math.max(to - SPAN_S, Math.min(from, to - SPAN_MIN_S)),
              to,
            ],
          },
          y: { range: (_plot, _from, to) => [0, Math.max(least, (to || 0) * 1.08)] },
        },
        axes: [
          {
            ...axis,
            size: 24,
            space: 60,
            // Whole minutes, because the labels have no seconds.
            incrs: [60, 120, 300],
            grid: { show: false },
            values: (_plot, splits) => splits.map((at) => CLOCK.format(at * 1000)),
          },
          {
            ...axis,
            size: 50,
            space: 36,
            grid: { stroke: colour("--line"), width: 1 },
            values: (_plot, splits) => splits.map(text),
          },
        ],
        series: [
          {},
          ...this.#data.lines.map((line) => ({
            stroke: colour(line.colour),
            width: 1.6,
            points: { show: false },
          })),
        ],
        hooks: {
          setCursor: [
            ({ cursor }) => {
              onPoint(cursor.left === undefined || cursor.left < 0 ? null : (cursor.idx ?? null));
            },
          ],
        },
      },
      this.#columns(),
      this.#element,
    );
  };

  #columns(): uPlot.AlignedData {
    const { times, lines } = this.#data;
    return [times.map((time) => time / 1000), ...lines.map(({ figures }) => [...figures])];
  }
}
