/** `raftwork describe`: where a run stands, drawn on a time axis, with its variables. */
import type { HistoryEventAnswer, RunAnswer } from "../server/answers.ts";
import { asTerminalText } from "../util/terminal-text.ts";
import { standingOf } from "../view/standing.ts";
import { timelineOf } from "../view/timeline.ts";
import { ApiClient, runPath, type ServerFlags } from "./api-client.ts";
import { timelineLines } from "./drawing.ts";
import { styleOf } from "./list.ts";
import type { OutputFlags } from "./output-flags.ts";
import { type Frame, jsonLines, Screen } from "./screen.ts";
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
