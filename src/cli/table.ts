/** Tables in plain text: columns with two blanks between them, no boxes. */
import stringWidth from "string-width";
import { asTerminalText } from "../util/terminal-text.ts";
import type { Screen, Style } from "./screen.ts";

/** A cell that has a look of its own. */
export interface StyledCell {
  readonly text: string;
  readonly style: Style;
}

/** Users' text may be in it as it is. */
export type Cell = string | StyledCell;

/** A heading; figures stand at the right of their column. */
export interface Heading {
  readonly name: string;
  readonly isFigure?: true | undefined;
}

const GAP = "  ";
/** The last column gets at least so much, however wide the others are. */
const LAST_WIDTH_MIN = 10;
/** No other column is cut to less than this. */
const WIDTH_MIN = 4;
/** Share of a terminal that the first column keeps when the table is too wide. */
const FIRST_SHARE = 0.4;

type Rows = ReadonlyArray<readonly Cell[]>;

/** A table whose columns are as wide as its first rows need; rows that come later keep to that. */
export class Table {
  readonly #headings: readonly Heading[];
  readonly #widths: readonly number[];
  /** True for columns that are narrower than the first rows need. */
  readonly #isCut: readonly boolean[];
  readonly #screen: Screen;

  constructor(headings: readonly Heading[], rows: Rows, screen: Screen) {
    this.#headings = headings;
    this.#screen = screen;
    const needed = widthsOf(headings, rows);
    this.#widths = screen.width === null ? needed : narrowed(needed, screen.width);
    this.#isCut = this.#widths.map((width, at) => width !== needed[at]);
  }

  /** The headings. */
  head(): string {
    return this.#line(
      this.#headings.map(({ name }, at) => ({
        text: cutText(name, this.#widths[at] ?? 0),
        style: "soft",
      })),
    );
  }

  /** One row. */
  row(cells: readonly Cell[]): string {
    return this.#line(cells);
  }

  #line(cells: readonly Cell[]): string {
    // A later row may be wider than its columns. It can use what the terminal has to spare.
    let left = this.#screen.width ?? Number.POSITIVE_INFINITY;
    let spare = Math.max(0, left - leastWidth(this.#widths));
    const parts = cells.map((cell, at) => {
      const isLast = at === cells.length - 1;
      const width = this.#widths[at] ?? 0;
      const room = isLast ? Math.max(left, 1) : width + (this.#isCut[at] ? 0 : spare);
      const text = (at === 0 ? cutMiddle : cutText)(cellText(cell), room);
      const taken = Math.max(width, stringWidth(text));
      left -= taken + GAP.length;
      spare -= taken - width;
      const blanks = " ".repeat(taken - stringWidth(text));
      const painted = this.#screen.paint(typeof cell === "string" ? "plain" : cell.style, text);
      if (this.#headings[at]?.isFigure) return blanks + painted;
      return isLast ? painted : painted + blanks;
    });
    return parts.join(GAP).trimEnd();
  }
}

/**
 * All lines of a table. If it is too wide for the terminal, columns that are empty or the same in
 * all rows are left out, until it fits.
 */
export function tableLines(headings: readonly Heading[], rows: Rows, screen: Screen): string[] {
  const dropped = screen.width === null ? [] : droppedColumns(headings, rows, screen.width);
  const kept = <T>(all: readonly T[]): T[] => all.filter((_, at) => !dropped.includes(at));
  const shown = rows.map(kept);
  const table = new Table(kept(headings), shown, screen);
  return [table.head(), ...shown.map((row) => table.row(row))];
}

/** Indexes of the columns to leave out: first the empty ones, then repeated values from the right. */
function droppedColumns(headings: readonly Heading[], rows: Rows, widthMax: number): number[] {
  const widths = widthsOf(headings, rows);
  let excess = totalWidth(widths) - widthMax;
  if (excess <= 0) return [];
  const others = [...headings.keys()].slice(1).reverse();
  const empty = others.filter((at) => rows.every((row) => cellText(row[at]) === "-"));
  // The last column is the content, and a value that warns is worth its room.
  const repeated = others.slice(1).filter((at) => {
    const [first] = rows;
    const cell = first?.[at];
    if (rows.length < 2 || (typeof cell === "object" && cell.style === "bad")) return false;
    return !empty.includes(at) && rows.every((row) => cellText(row[at]) === cellText(cell));
  });
  const dropped: number[] = [];
  for (const at of [...empty, ...repeated]) {
    if (excess <= 0) break;
    dropped.push(at);
    excess -= (widths[at] ?? 0) + GAP.length;
  }
  return dropped;
}

function widthsOf(headings: readonly Heading[], rows: Rows): number[] {
  return headings.map(({ name }, at) =>
    rows.reduce((most, row) => Math.max(most, stringWidth(cellText(row[at]))), name.length),
  );
}

function totalWidth(widths: readonly number[]): number {
  return widths.reduce((sum, width) => sum + width + GAP.length, -GAP.length);
}

/** Width of a table whose last column is cut as far as it may be. */
function leastWidth(widths: readonly number[]): number {
  return totalWidth([...widths.slice(0, -1), Math.min(widths.at(-1) ?? 0, LAST_WIDTH_MIN)]);
}

/** Narrows the first column to its share, then the widest ones, until the last column has room. */
function narrowed(needed: readonly number[], widthMax: number): number[] {
  const [first = 0, ...others] = needed;
  const firstMax = Math.max(
    Math.floor(widthMax * FIRST_SHARE),
    widthMax - totalWidth([0, ...others]),
  );
  const widths = [Math.min(first, firstMax), ...others].map((width) => Math.min(width, widthMax));
  for (let excess = leastWidth(widths) - widthMax; excess > 0; excess -= 1) {
    const widest = Math.max(...widths.slice(0, -1));
    if (widest <= WIDTH_MIN) break;
    widths[widths.lastIndexOf(widest, -2)] = widest - 1;
  }
  return widths;
}

/** Users' text in one line: also its breaks and tabs are shown as escapes. */
export function oneLine(text: string): string {
  return asTerminalText(text).replaceAll("\n", "\\n").replaceAll("\t", "\\t");
}

/** The text, or its beginning and `…` when it takes more than `width` columns. */
export function cutText(text: string, width: number): string {
  if (text.length <= width / 2 || stringWidth(text) <= width) return text;
  let cut = "";
  let taken = 1;
  for (const { segment } of new Intl.Segmenter().segment(text)) {
    taken += stringWidth(segment);
    if (taken > width) break;
    cut += segment;
  }
  return `${cut}…`;
}

/** Like `cutText`, but keeps both ends: ids often differ only at their end. */
function cutMiddle(text: string, width: number): string {
  if (text.length <= width / 2 || stringWidth(text) <= width) return text;
  let end = "";
  for (const { segment } of [...new Intl.Segmenter().segment(text)].reverse()) {
    if (stringWidth(segment + end) > width / 3) break;
    end = segment + end;
  }
  return cutText(text, width - stringWidth(end)) + end;
}

/** An empty cell is a dash, so that every row has the same number of columns. */
function cellText(cell: Cell | undefined): string {
  const text = typeof cell === "string" ? cell : (cell?.text ?? "");
  return text === "" ? "-" : oneLine(text);
}
