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

/** A table whose columns are as wide as its first rows need; rows that come later keep to that. */
export class Table {
  readonly #headings: readonly Heading[];
  readonly #widths: readonly number[];
  readonly #screen: Screen;

  constructor(headings: readonly Heading[], rows: ReadonlyArray<readonly Cell[]>, screen: Screen) {
    this.#headings = headings;
    this.#screen = screen;
    this.#widths = headings.map(({ name }, at) =>
      rows.reduce((most, row) => Math.max(most, stringWidth(cellText(row[at]))), name.length),
    );
  }

  /** The headings. */
  head(): string {
    return this.#line(this.#headings.map(({ name }) => ({ text: name, style: "soft" })));
  }

  /** One row. */
  row(cells: readonly Cell[]): string {
    return this.#line(cells);
  }

  #line(cells: readonly Cell[]): string {
    let left = this.#screen.width ?? Number.POSITIVE_INFINITY;
    const parts = cells.map((cell, at) => {
      const isLast = at === cells.length - 1;
      const text = isLast
        ? cutText(cellText(cell), Math.max(left, LAST_WIDTH_MIN))
        : cellText(cell);
      const width = this.#widths[at] ?? 0;
      left -= Math.max(width, stringWidth(text)) + GAP.length;
      const blanks = " ".repeat(Math.max(0, width - stringWidth(text)));
      const painted = this.#screen.paint(typeof cell === "string" ? "plain" : cell.style, text);
      if (this.#headings[at]?.isFigure) return blanks + painted;
      return isLast ? painted : painted + blanks;
    });
    return parts.join(GAP).trimEnd();
  }
}

/** All lines of a table. */
export function tableLines(
  headings: readonly Heading[],
  rows: ReadonlyArray<readonly Cell[]>,
  screen: Screen,
): string[] {
  const table = new Table(headings, rows, screen);
  return [table.head(), ...rows.map((row) => table.row(row))];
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

/** An empty cell is a dash, so that every row has the same number of columns. */
function cellText(cell: Cell | undefined): string {
  const text = typeof cell === "string" ? cell : (cell?.text ?? "");
  return text === "" ? "-" : oneLine(text);
}
