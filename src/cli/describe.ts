/** `raftwork describe`: where a run stands, drawn on a time axis, with its variables. */
import stringWidth from "string-width";
import type { HistoryEventAnswer, RunAnswer } from "../server/answers.ts";
import { asTerminalText } from "../util/terminal-text.ts";
import { type Axis, axisOf } from "../view/axis.ts";
import { standingOf } from "../view/standing.ts";
import { type Look, type Timeline, type TimelineRow, timelineOf } from "../view/timeline.ts";
import type { VariableRow } from "../view/variables.ts";
import { valueText } from "../view/words.ts";
import { ApiClient, runPath, type ServerFlags } from "./api-client.ts";
import { styleOf } from "./list.ts";
import type { OutputFlags } from "./output-flags.ts";
import { type Frame, jsonLines, Screen, type Style } from "./screen.ts";
import { cutText, oneLine, tableLines } from "./table.ts";

/** What `describe` is given. */
export interface DescribeFlags extends ServerFlags, OutputFlags {
  readonly run?: string | undefined;
  readonly timeline: boolean;
}

/** Describes a run. @throws {CommandError} */
export async function describe(workflowId: string, flags: DescribeFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  const screen = new Screen();
  const events: HistoryEventAnswer[] = [];
  let shown = 0;
  const frame = async (): Promise<Frame> => {
    const run = await client.ask<RunAnswer>(runPath(workflowId), { query: { run: flags.run } });
    if (flags.json) return { lines: jsonLines([run]) };
    if (!flags.timeline) return { lines: [...headLines(run, screen), ...valueLines(run, screen)] };
    // A new run may have taken the id while somebody watches.
    if (run.runNumber !== shown) events.length = 0;
    shown = run.runNumber;
    const query = { run: run.runNumber, from: events.length };
    const news = client.lines<HistoryEventAnswer>(runPath(workflowId, "history"), query);
    for await (const event of news) events.push(event);
    return {
      lines: [...headLines(run, screen), ...drawn(run, events, screen), ...valueLines(run, screen)],
    };
  };
  await screen.show(frame, flags.watch);
}

function headLines(run: RunAnswer, screen: Screen): string[] {
  const { workflowId, runNumber, workflowName, workflowVersion, status, asOf } = run;
  const { mark, text, cause } = standingOf(run, asOf.time);
  const style = styleOf(mark);
  const workflow = oneLine(`${workflowName}@${workflowVersion}`);
  const id = screen.paint("strong", oneLine(workflowId));
  const lines = [`${id}  run ${runNumber}  ${workflow}  ${screen.paint(style, status)}`];
  lines.push(screen.paint(style, oneLine(text)));
  // An error may have several lines, which say where it came from.
  const why = run.blockedBy ?? cause;
  if (why !== null)
    lines.push(
      ...asTerminalText(why)
        .split("\n")
        .map((line) => `  ${line}`),
    );
  return lines;
}

function drawn(run: RunAnswer, events: readonly HistoryEventAnswer[], screen: Screen): string[] {
  const { startedAt, closedAt, pendingOperations } = run;
  const source = { startedAt, closedAt, pendingOperations, events };
  const lines = timelineLines(timelineOf(source, run.asOf.time), screen);
  return lines.length === 0 ? [] : ["", ...lines];
}

function valueLines(run: RunAnswer, screen: Screen): string[] {
  const parts = [
    ["VARIABLE", run.variables],
    ["ATTRIBUTE", run.attributes],
    ["MEMO", run.memo],
  ] as const;
  const lines = parts.flatMap(([name, values]) => {
    const rows = Object.entries(values).map(([key, value]) => [key, JSON.stringify(value)]);
    return rows.length === 0
      ? []
      : ["", ...tableLines([{ name }, { name: "VALUE" }], rows, screen)];
  });
  const hidden = "This server shows values to admins only.";
  return run.areValuesHidden ? [...lines, "", cutText(hidden, screen.width ?? 80)] : lines;
}

// Draws a timeline in characters: `█` a step at work, `x` an attempt that failed, `-` the time until
// the next one, `·` a wait. Variables are bands with their values.

/** Columns of a drawing that goes to no terminal. */
const WIDTH_DEFAULT = 100;
const NAME_WIDTH_MAX = 28;
const AXIS_WIDTH_MIN = 20;
const FOLD_WIDTH = 6;
const FIGURE_WIDTH = 12;

const SIGNS: Readonly<Record<Look, string>> = { work: "█", failed: "x", delay: "-", wait: "·" };
/** What is drawn over what, the last one on top. */
const ORDER: readonly Look[] = ["wait", "delay", "work", "failed"];
const STYLES = new Map<string, Style>([
  ["x", "bad"],
  ["-", "look"],
  ["·", "soft"],
]);

/** The lines of a drawing; none when nothing has happened yet. */
export function timelineLines(timeline: Timeline, screen: Screen): string[] {
  const { rows, variables } = timeline;
  if (rows.length + variables.length === 0) return [];
  const names = [...variables.map(({ name }) => oneLine(name)), ...rows.map(nameOf)];
  const nameWidth = Math.min(NAME_WIDTH_MAX, Math.max(...names.map((name) => stringWidth(name))));
  const width = Math.max(AXIS_WIDTH_MIN, (screen.width ?? WIDTH_DEFAULT) - nameWidth - 2);
  const size = { width, fold: FOLD_WIDTH, figure: FIGURE_WIDTH };
  const axis = axisOf(timeline, timeline.busy, size);
  const bodies = [
    ...variables.map((row) => bandLine(row, axis, width)),
    ...rows.map((row) => painted(barLine(row, axis, width), screen)),
  ];
  const lines = bodies.map((body, at) => {
    const name = cutText(names[at] ?? "", nameWidth);
    return `${name}${" ".repeat(nameWidth - stringWidth(name))}  ${body}`.trimEnd();
  });
  const figures = screen.paint("soft", figureLine(axis, width));
  return [`${" ".repeat(nameWidth)}  ${figures}`.trimEnd(), ...lines];
}

function nameOf({ name, count }: TimelineRow): string {
  return count === 1 ? oneLine(name) : `${oneLine(name)} x${count}`;
}

/** Times since the start stand where they are, lengths of folded time have a `~`. */
function figureLine({ figures }: Axis, width: number): string {
  let line = "";
  for (const { at, text, isLength } of figures) {
    const shown = isLength ? `~${text}` : text;
    const from = Math.round(isLength ? at - shown.length / 2 : at);
    if (from < line.length + (line === "" ? 0 : 1) || from + shown.length > width) continue;
    line = line.padEnd(from) + shown;
  }
  return line;
}

function barLine({ bars }: TimelineRow, axis: Axis, width: number): string {
  const line = Array.from({ length: width }, () => " ");
  for (const look of ORDER) {
    for (const bar of bars) {
      if (bar.look !== look) continue;
      const from = Math.min(width - 1, Math.floor(axis.place(bar.from)));
      // What took no time is still seen.
      const to = Math.max(from + 1, Math.min(width, Math.round(axis.place(bar.to))));
      line.fill(SIGNS[look], from, to);
    }
  }
  return line.join("").trimEnd();
}

function bandLine({ bands }: VariableRow, axis: Axis, width: number): string {
  let line = "";
  let taken = 0;
  for (const { from, to, value } of bands) {
    const at = Math.min(width - 1, Math.floor(axis.place(from)));
    const end = to === null ? width : Math.floor(axis.place(to));
    // A value that was there for less than a column is not seen.
    if (end <= at && to !== null) continue;
    const room = end - at - 1;
    const text = typeof value === "string" ? value : valueText(value, width);
    const shown = room < 1 ? "" : cutText(oneLine(text), room);
    line += `${" ".repeat(Math.max(0, at - taken))}|${shown}`;
    line += to === null ? "" : "─".repeat(Math.max(0, room - stringWidth(shown)));
    taken = end;
  }
  return line;
}

function painted(line: string, screen: Screen): string {
  return line.replaceAll(/x+|-+|·+/g, (part) =>
    screen.paint(STYLES.get(part.charAt(0)) ?? "plain", part),
  );
}
