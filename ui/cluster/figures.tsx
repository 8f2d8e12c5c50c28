/** Charts of the last 15 minutes: commit rate, commit latency and replication lag. */
import { type Signal, signal, useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import type { FiguresAnswer } from "../../src/http-api/answers.ts";
import { read } from "../app/api.ts";
import { clockText } from "../parts/clock-text.ts";
import type { Chart, ChartLine, ChartOptions } from "./charts.ts";

const PERIOD_MS = 5000;
/** Samples that span more than this count as the full 15 minutes. */
const WHOLE_MS = 14.5 * 60_000;
/** Colours of the nodes' lines. Red and ochre are reserved for problems. */
const COLOURS = ["--river", "--moss", "--soft", "--ink"];

const figures = signal<FiguresAnswer | null>(null);

interface Line extends ChartLine {
  readonly name: string;
}

interface ChartSpec extends Pick<ChartOptions, "text" | "least"> {
  readonly title: string;
  readonly lines: (answer: FiguresAnswer) => readonly Line[];
  /** Shown only if the cluster has several nodes. */
  readonly needsPeers?: true;
  /** Shown only if this node has samples from a time when it was the leader. */
  readonly needsLeader?: true;
}

const CHARTS: readonly ChartSpec[] = [
  {
    title: "Commits per second",
    text: countText,
    least: 10,
    lines: ({ commits }) => [{ name: "", colour: "--river", figures: commits }],
  },
  {
    title: "Commit latency",
    needsLeader: true,
    text: msText,
    least: 2,
    lines: ({ commitMedianMs, commitHighMs }) => [
      { name: "median", colour: "--river", figures: commitMedianMs },
      { name: "p95", colour: "--soft", figures: commitHighMs },
    ],
  },
  {
    title: "Lag in log entries",
    needsPeers: true,
    text: countText,
    least: 10,
    lines: ({ behind }) =>
      behind.map(({ nodeId, entries }, at) => ({
        name: nodeId,
        colour: COLOURS[at % COLOURS.length] ?? "--river",
        figures: entries,
      })),
  },
];

/** Shows the charts, and polls their data while the tab is visible. */
export function Figures() {
  const hovered = useSignal<number | null>(null);
  useEffect(() => {
    const load = async (): Promise<void> => {
      try {
        figures.value = await read<FiguresAnswer>("/cluster/figures");
      } catch {
        // Keep the last response. The top bar reports a lost connection.
      }
    };
    void load();
    const timer = setInterval(() => {
      if (!document.hidden) void load();
    }, PERIOD_MS);
    return () => {
      clearInterval(timer);
    };
  }, []);
  const known = figures.value;
  if (known === null) return null;
  const time = hovered.value === null ? undefined : known.times[hovered.value];
  return (
    <section class="charts" aria-labelledby="charts">
      <h2 id="charts">{time === undefined ? spanText(known.times) : `At ${clockText(time)}`}</h2>
      {known.times.length < 2 ? (
        <p class="empty">No data yet. The first samples arrive in a few seconds.</p>
      ) : (
        CHARTS.filter((spec) => hasData(spec, known)).map((spec) => (
          <ChartFigure key={spec.title} spec={spec} answer={known} hovered={hovered} />
        ))
      )}
    </section>
  );
}

function hasData({ needsPeers, needsLeader }: ChartSpec, answer: FiguresAnswer): boolean {
  if (needsPeers === true) return answer.behind.length > 1;
  return needsLeader !== true || answer.commitMedianMs.some((length) => length !== null);
}

function spanText(times: readonly number[]): string {
  const [first = 0] = times;
  return (times.at(-1) ?? 0) - first > WHOLE_MS ? "Last 15 minutes" : `Since ${clockText(first)}`;
}

interface ChartFigureProps {
  readonly spec: ChartSpec;
  readonly answer: FiguresAnswer;
  readonly hovered: Signal<number | null>;
}

function ChartFigure({ spec, answer, hovered }: ChartFigureProps) {
  const { title, text, least } = spec;
  const ref = useRef<HTMLDivElement>(null);
  const chart = useSignal<Chart | null>(null);
  const lines = spec.lines(answer);
  useEffect(() => {
    let instance: Chart | null = null;
    let isGone = false;
    void import("./charts.ts").then(({ Chart: ChartClass }) => {
      if (isGone || ref.current === null) return;
      const onPoint = (at: number | null): void => {
        hovered.value = at;
      };
      instance = new ChartClass(ref.current, { text, least, onPoint });
      chart.value = instance;
    });
    return () => {
      isGone = true;
      instance?.close();
    };
  }, [text, least, hovered, chart]);
  useEffect(() => {
    chart.value?.show({ times: answer.times, lines });
  }, [chart.value, answer]);
  const at = hovered.value ?? answer.times.length - 1;
  return (
    <figure>
      <figcaption>
        <h3>{title}</h3>
        <ul>
          {lines.map(({ name, colour, figures: all }) => (
            <li key={name}>
              {lines.length > 1 && <i style={{ background: `var(${colour})` }} />}
              {lines.length > 1 && name} <b>{figureText(all[at], text)}</b>
            </li>
          ))}
        </ul>
      </figcaption>
      {/* Hidden from screen readers: the caption has the values. */}
      <div ref={ref} class="chart" aria-hidden="true" />
    </figure>
  );
}

function figureText(figure: number | null | undefined, text: (figure: number) => string): string {
  return figure === null || figure === undefined ? "–" : text(figure);
}

function countText(count: number): string {
  const digits = count < 10 ? 1 : 0;
  return count.toLocaleString("en", { maximumFractionDigits: digits });
}

function msText(ms: number): string {
  if (ms >= 1000) return `${(ms / 1000).toLocaleString("en", { maximumFractionDigits: 1 })} s`;
  return `${ms.toLocaleString("en", { maximumFractionDigits: ms < 10 ? 1 : 0 })} ms`;
}
