/** Screen is where commands write: it knows whether that is a terminal, how wide it is, and whether it has colours. */
import { styleText } from "node:util";
import { asTerminalText } from "../util/terminal-text.ts";
import { CommandError, EXIT } from "./command-error.ts";

/** How a piece of text is to look. */
export type Style = "plain" | "soft" | "strong" | "good" | "look" | "bad";

/** What a command shows at one moment. */
export interface Frame {
  /** For stdout; users' text in them is safe already. */
  readonly lines: readonly string[];
  /** What people should know about it, for stderr. */
  readonly notes?: readonly string[] | undefined;
}

const FORMATS = {
  soft: "dim",
  strong: "bold",
  good: "green",
  look: "yellow",
  bad: "red",
} as const;

/** Time between two frames of `--watch`, in ms. */
const WATCH_MS = 1000;

/** The place where a command writes. */
export class Screen {
  /** Columns of the terminal; null when it is none, so that nothing is cut. */
  readonly width: number | null;
  readonly #hasColors: boolean;

  constructor({ stdout }: Pick<NodeJS.Process, "stdout"> = process) {
    const isTerminal = stdout.isTTY;
    this.width = isTerminal ? stdout.columns || 80 : null;
    // Node looks at NO_COLOR, FORCE_COLOR and TERM itself.
    this.#hasColors = isTerminal && stdout.getColorDepth() > 1;
  }

  /** The text as it looks on a terminal with colours. */
  paint(style: Style, text: string): string {
    if (!this.#hasColors || style === "plain" || text === "") return text;
    return styleText(FORMATS[style], text, { validateStream: false });
  }

  /** Shows a frame, with `isWatching` a new one each second until the command is interrupted. */
  async show(frame: () => Promise<Frame>, isWatching = false): Promise<void> {
    if (!isWatching) {
      const { lines, notes = [] } = await frame();
      writeLines(lines);
      for (const note of notes) process.stderr.write(`${asTerminalText(note)}\n`);
      return;
    }
    if (this.width === null) {
      throw new CommandError("--watch: expected a terminal, found a pipe or a file", EXIT.usage);
    }
    for (;;) {
      const { lines, notes = [] } = await frame();
      const rows = (process.stdout.rows || 24) - notes.length - 1;
      const shown = [...lines.slice(0, rows), ...notes.map(asTerminalText)];
      // To the upper left, each line to its end, then what is left below.
      process.stdout.write(`\u001b[H${shown.map((line) => `${line}\u001b[K\n`).join("")}\u001b[J`);
      await new Promise((resolve) => setTimeout(resolve, WATCH_MS));
    }
  }
}

/** Writes lines to stdout. */
export function writeLines(lines: readonly string[]): void {
  if (lines.length > 0) process.stdout.write(`${lines.join("\n")}\n`);
}

/** Objects as JSON, one a line. What could steer a terminal is escaped, which JSON reads as the same text. */
export function jsonLines(objects: readonly unknown[]): string[] {
  return objects.map((one) => asTerminalText(JSON.stringify(one)));
}

/** Ids, one a line, or each with a zero byte behind it for `xargs -0`. */
export function writeIds(ids: readonly string[], hasZeros: boolean): void {
  if (hasZeros) process.stdout.write(ids.map((id) => `${id}\0`).join(""));
  // Other programs get ids as they are; people do not.
  else writeLines(process.stdout.isTTY ? ids.map(asTerminalText) : ids);
}
