/**
 * Records histories as text, and replays them against a workflow definition as a node does when it
 * recovers a run. This shows before a deployment whether new code takes a different path. No step
 * is run, and nothing is written.
 */

import type { HistoryEvent } from "../api/descriptions/description.ts";
import { originalOf } from "../api/descriptions/history-view.ts";
import { describeValue } from "../api/options.ts";
import {
  type AnyWorkflow,
  definitionDetails,
  describeDefinition,
} from "../api/workflows/definition.ts";
import { noGuard } from "../engine/execution/base/run-guard.ts";
import { CallGuard } from "../engine/execution/checks/call-guard.ts";
import type { DeterminismMismatch } from "../engine/execution/checks/verification.ts";
import type { ExecutorSettings } from "../engine/execution/executor-owner.ts";
import type { RegisteredWorkflow } from "../engine/execution/operations/registry.ts";
import { StepOptionsReader } from "../engine/execution/operations/step-options.ts";
import { asActive, ReplayedRun } from "../engine/execution/replay/memory-replay.ts";
import { feedHistory } from "../engine/execution/replay/replay-verdict.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import type { ActiveRun } from "../machine/base/effects.ts";
import { PAYLOAD_BYTES_MAX } from "../model/base/limits.ts";
import type { RunStart } from "../model/commands/command.ts";
import type { RunEvent } from "../model/runs/history-event.ts";
import {
  invalidHistory,
  parseRecording,
  RECORDING_HEADER,
  recordedLine,
} from "../model/runs/recorded-history.ts";
import { systemScheduler } from "../util/system/scheduler.ts";
import { DEFAULT_ADVICE, missingDefaults } from "./input-defaults.ts";

/** Result of a replay. */
export interface ReplayReport {
  /** Number of events of the history that were replayed. */
  readonly events: number;
  /**
   * Values that the code computed differently than the history has them. They do not fail the
   * replay, because a real run continues with the committed values. The key `input` stands for a
   * field that the input schema adds, and that the run's input lacks.
   */
  readonly mismatches: readonly DeterminismMismatch[];
}

const SETTINGS: ExecutorSettings = {
  nonDurableAwait: "error",
  foreignAwaitMs: 0,
  payloadBytesMax: PAYLOAD_BYTES_MAX,
  verifyDeterminism: "always",
};

/**
 * Replays a history against a definition, to show before a deployment whether the new code takes a
 * different path. The history comes from `run.history()` or `recordHistory`. No step runs, and
 * nothing is written.
 *
 * @throws {NonDeterminismError} if the code takes a different path than the history.
 * @throws {NonDurableAwaitError} if the code awaits something that cannot be replayed.
 * @throws {NonDeterministicCallError} if the function reads a clock or draws a random number.
 * @throws {InvalidArgumentError} if the argument is not a history, or belongs to another workflow
 * or version.
 * @example
 * ```ts
 * import { readFile } from "node:fs/promises";
 *
 * const recorded = await readFile("order.history", "utf8");
 * const { mismatches } = await replayHistory(processOrder, recorded);
 * expect(mismatches).toEqual([]);
 * ```
 */
export async function replayHistory(
  definition: AnyWorkflow,
  history: ShownHistory | string,
): Promise<ReplayReport> {
  const details = definitionDetails(definition);
  if (details === undefined) {
    throw new InvalidArgumentError({
      field: "replayHistory: definition",
      expected: "a definition from this package's defineWorkflow()",
      found: describeDefinition(definition),
    });
  }
  const events = await readEvents(history);
  const { workflowId, workflowName, workflowVersion, input } = checkStart(events);
  const { name, version } = definition;
  if (workflowName !== name || workflowVersion !== version) {
    throw new InvalidArgumentError({
      field: "replayHistory: history",
      expected: `one of ${JSON.stringify(name)} version ${version}`,
      found: `one of ${JSON.stringify(workflowName)} version ${workflowVersion}`,
    });
  }
  const difference = `missing in the run ${JSON.stringify(workflowId)}, because only new runs get it from the schema; ${DEFAULT_ADVICE}`;
  const missing = (await missingDefaults(details, input)).map((path) => ({
    key: "input",
    path,
    difference,
  }));
  const steps = new StepOptionsReader(details.stepDefaults);
  // The history does not contain the run number.
  const replay = openReplay({ fn: details.fn, steps }, events, 1);
  try {
    const count = await feedHistory(replay, events);
    return { events: count, mismatches: [...missing, ...replay.mismatches] };
  } finally {
    replay.close();
  }
}

/**
 * Prepares the replay of a history, with every check on. The caller must close it.
 * `suspendedThrough` is that of an active run.
 */
export function openReplay(
  definition: Pick<RegisteredWorkflow, "fn" | "steps">,
  events: readonly RunEvent[],
  runNumber: number,
  suspendedThrough: number | null = null,
): ReplayedRun {
  return new ReplayedRun({
    run: { ...runOf(events, runNumber), suspendedThrough },
    definition,
    // Only what would block the run in production counts, because the module may be a bundle.
    settings: {
      ...SETTINGS,
      callGuard: new CallGuard({ isProduction: true, turnsMax: Infinity, logger: null }),
    },
    scheduler: systemScheduler,
    guard: noGuard,
  });
}

/**
 * Returns the first command of a history.
 * @throws {InvalidArgumentError} if it is not the start of a run.
 */
export function checkStart(events: readonly RunEvent[]): RunStart {
  const command = events[0]?.command;
  if (command?.type === "RunStart") return command;
  const found = `${command?.type ?? "nothing"} first`;
  throw invalidHistory("a history that starts at its first event", found);
}

function runOf(events: readonly RunEvent[], runNumber: number): ActiveRun {
  const { workflowId, runId, workflowName, workflowVersion } = checkStart(events);
  const lastSeq = events.length - 1;
  return asActive({
    workflowId,
    runId,
    workflowName,
    workflowVersion,
    runNumber,
    startedAt: events[0]?.machineTime ?? 0,
    historyLength: lastSeq + 1,
    historyBytes: events[lastSeq]?.historyBytes ?? 0,
    cancelRequested: events.some(({ command }) => command.type === "Cancel"),
    suspendedThrough: null,
    pauseSeq: null,
    retentionMs: null,
    flags: 0,
  });
}

/** The events of `run.history()`. */
export type ShownHistory = AsyncIterable<HistoryEvent> | Iterable<HistoryEvent>;

/**
 * Returns the history of a run as text, which you can keep in a file for `replayHistory`.
 *
 * @throws {InvalidArgumentError} for events that do not come from `run.history()` in this process.
 * @throws {WorkflowNotFoundError} if the run does not exist.
 * @example
 * ```ts
 * import { writeFile } from "node:fs/promises";
 *
 * await writeFile("order.history", await recordHistory(run.history()));
 * ```
 */
export async function recordHistory(history: ShownHistory): Promise<string> {
  const lines = [RECORDING_HEADER, ...(await readEvents(history)).map(recordedLine)];
  return `${lines.join("\n")}\n`;
}

/**
 * Returns the events of a recording or of `run.history()`.
 * @throws {InvalidArgumentError} for anything else.
 */
async function readEvents(history: ShownHistory | string): Promise<RunEvent[]> {
  if (typeof history === "string") return checked(parseRecording(history));
  if (!isIterable(history))
    throw invalidHistory("the result of run.history()", describeValue(history));
  const events: RunEvent[] = [];
  for await (const shown of history) {
    const event = originalOf(shown);
    if (event === undefined)
      throw invalidHistory("an event that run.history() returned in this process", "a copy");
    events.push(event);
  }
  return checked(events);
}

function isIterable(history: unknown): boolean {
  return (
    typeof history === "object" &&
    history !== null &&
    (Symbol.asyncIterator in history || Symbol.iterator in history)
  );
}

function checked(events: RunEvent[]): RunEvent[] {
  checkStart(events);
  return events;
}
