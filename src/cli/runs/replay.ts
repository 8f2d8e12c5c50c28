/**
 * `raftwork replay MODULE`: replays runs against the workflows of a module, and reports those that
 * the module would block or send another way. No step runs and no run changes.
 */
import { Console } from "node:console";
import { isAbsolute, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { type DivergedTimes, timesNote, withTime } from "../../display/divergence.ts";
import { Registry } from "../../engine/execution/operations/registry.ts";
import {
  listed,
  NAMED_MAX,
  type Verdict,
  verdictOf,
} from "../../engine/execution/replay/replay-verdict.ts";
import { isBuiltIn, isGraph } from "../../model/base/names.ts";
import { decodeFailureHandler } from "../../model/commands/fields/failure-handler.ts";
import type { RunEvent } from "../../model/runs/history-event.ts";
import { decodePayload } from "../../model/values/payload-codec.ts";
import { DEFAULT_ADVICE, missingDefaults } from "../../testing/input-defaults.ts";
import { checkStart, openReplay } from "../../testing/replay-history.ts";
import { asTerminalText } from "../../util/text/terminal-text.ts";
import { EXIT } from "../base/command-error.ts";
import type { OutputFlags } from "../base/output-flags.ts";
import { jsonLines, Screen, writeLines } from "../base/screen.ts";
import { loadWorkflows } from "../nodes/start.ts";
import { type SourceFlags, type SourceRun, sourceRuns } from "./replay-sources.ts";

/** Flags of `replay`. */
export interface ReplayFlags extends SourceFlags, OutputFlags {
  readonly skipUnknown?: boolean | undefined;
  readonly strict?: boolean | undefined;
}

/** One line of `--json`. */
export interface ReplayResult extends Verdict {
  readonly workflowId: string;
  readonly runNumber: number | null;
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly file?: string;
}

/**
 * Prints the report. Sets exit code 1 if a run would be blocked, or with `strict` diverges.
 * @throws {CommandError}
 */
export async function replay(
  module: string,
  files: readonly string[],
  flags: ReplayFlags,
): Promise<void> {
  // Node reads the source map of a module when it loads the module.
  process.setSourceMapsEnabled(true);
  // Whatever the workflows print must not mix with the report.
  globalThis.console = new Console(process.stderr);
  const registry = new Registry();
  for (const workflow of await loadWorkflows(module)) registry.add(workflow);
  const report = new Report();
  for await (const result of replayAll(registry, sourceRuns(files, flags), flags)) {
    report.add(result);
    if (flags.json) writeLines(jsonLines([result]));
  }
  if (!flags.json) writeLines(report.lines(files.length > 0 ? "recorded" : "in flight"));
  const { blocked, diverges } = report.counts;
  if (blocked > 0 || (flags.strict && diverges > 0)) process.exitCode = EXIT.failed;
}

/** Replays each run, except those of the built-in workflows. */
export async function* replayAll(
  registry: Registry,
  runs: AsyncIterable<SourceRun>,
  { skipUnknown }: Pick<ReplayFlags, "skipUnknown">,
): AsyncGenerator<ReplayResult> {
  const isSkipped = (name: string): boolean =>
    skipUnknown === true && registry.newest(name) === undefined;
  for await (const run of runs) {
    const { workflowId, workflowName, workflowVersion, input } = checkStart(run.events);
    if (isBuiltIn(workflowName) || isSkipped(workflowName)) continue;
    const { runNumber, file } = run;
    const name = { workflowId, runNumber, workflowName, workflowVersion, ...(file && { file }) };
    const definition = registry.get(workflowName, workflowVersion);
    if (definition === undefined) {
      yield { ...name, ...lacking("the module does not export this version of the workflow") };
    } else {
      const replayed = openReplay(definition, run.events, runNumber ?? 1, run.suspendedThrough);
      const judged = verdictOf(replayed, run, isGraph(definition));
      const ofCode = await judged.finally(() => replayed.close());
      const verdict = withMissing(ofCode, await missingDefaults(definition, input));
      const isOpen = runNumber !== null && verdict.outcome !== "blocked";
      const reason = isOpen ? missingLater(run.events, registry, isSkipped) : null;
      const location = locationOf(verdict.location);
      yield { ...name, ...(reason === null ? { ...verdict, location } : lacking(reason)) };
    }
  }
}

/** Adds the fields that the run's input lacks, which may also be why its code fails. */
function withMissing(verdict: Verdict, paths: readonly string[]): Verdict {
  if (paths.length === 0) return verdict;
  const fields = paths.map((path) => `input${path}`).join(", ");
  const reason = `the run lacks ${fields}, which only new runs get from the schema; ${DEFAULT_ADVICE}`;
  if (verdict.outcome === "same") return { ...verdict, outcome: "diverges", reason };
  return { ...verdict, reason: `${verdict.reason}; ${reason}` };
}

function lacking(reason: string): Verdict {
  return { outcome: "blocked", reason, location: null, divergedAt: null };
}

/**
 * Names what an open run will need and the module lacks: its `onFailure` workflow, or the class of
 * a value that it has not read yet.
 */
function missingLater(
  events: readonly RunEvent[],
  registry: Registry,
  isSkipped: (name: string) => boolean,
): string | null {
  const { onFailure } = checkStart(events);
  const handler = onFailure === undefined ? null : decodeFailureHandler(onFailure);
  if (handler !== null && !isSkipped(handler.workflowName)) {
    const { workflowName, workflowVersion } = handler;
    if (registry.get(workflowName, workflowVersion) === undefined)
      return `the module does not export ${workflowName}@${workflowVersion}, the run's onFailure`;
  }
  try {
    for (const { command } of events) {
      const { type } = command;
      if (type === "RunStart") decodePayload(command.input, "input");
      else if (type === "Signal" || type === "Update") decodePayload(command.payload, command.name);
      else if (type === "Checkpoint" && command.outcome.type === "value")
        decodePayload(command.outcome.payload, command.key);
    }
    return null;
  } catch (error) {
    return String(error);
  }
}

/** Returns a stack frame as `file:line`, relative to the working directory. */
function locationOf(frame: string | null): string | null {
  const [, source, line] = /^(.*):(\d+):\d+$/.exec(frame ?? "") ?? [];
  if (source === undefined) return null;
  const path = source.startsWith("file:") ? fileURLToPath(source) : source;
  return `${isAbsolute(path) ? relative(".", path) : path}:${line}`;
}

/** Runs with the same problem. */
interface Finding {
  readonly first: ReplayResult;
  readonly ids: string[];
  count: number;
  /** The least and the greatest `divergedAt` of the runs; null if they have none. */
  times: DivergedTimes | null;
}

/** The readable report. It keeps one line for each problem, not each run. */
class Report {
  readonly counts = { same: 0, diverges: 0, blocked: 0 };
  readonly #findings = new Map<string, Finding>();

  add(result: ReplayResult): void {
    const { outcome, workflowName, workflowVersion, location, reason } = result;
    this.counts[outcome] += 1;
    if (reason === null) return;
    // Runs in different iterations of a loop have the same problem.
    const problem = reason.replaceAll(/#\d+/g, "");
    const key = JSON.stringify([outcome, workflowName, workflowVersion, location, problem]);
    const finding = this.#findings.getOrInsertComputed(key, () => ({
      first: result,
      ids: [],
      count: 0,
      times: null,
    }));
    finding.count += 1;
    finding.times = withTime(finding.times, result.divergedAt);
    if (finding.ids.length <= NAMED_MAX) finding.ids.push(result.file ?? result.workflowId);
  }

  lines(kind: string): string[] {
    const { same, diverges, blocked } = this.counts;
    const screen = new Screen();
    const findings = [...this.#findings.values()].toSorted(
      (one, other) =>
        one.first.outcome.localeCompare(other.first.outcome) || other.count - one.count,
    );
    return [
      `${runsText(same + diverges + blocked)} ${kind}: ${same} the same, ${diverges} would go another way from here, ${blocked} would be blocked`,
      ...findings.flatMap(({ first, ids, count, times }) => {
        const { outcome, workflowName, workflowVersion, location, reason } = first;
        const mark = screen.paint(outcome === "blocked" ? "bad" : "look", outcome.padEnd(8));
        const runs = `${workflowName}@${workflowVersion}, ${runsText(count)}: ${listed(ids)}`;
        const problem = location === null ? `${reason}` : `${location}: ${reason}`;
        const details = [asTerminalText(problem), ...(times === null ? [] : [timesNote(times)])];
        return [`${mark}  ${asTerminalText(runs)}`, ...details.map((line) => `          ${line}`)];
      }),
    ];
  }
}

function runsText(count: number): string {
  return count === 1 ? "1 run" : `${count} runs`;
}
