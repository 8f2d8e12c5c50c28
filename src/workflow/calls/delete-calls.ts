/**
 * Deleting and dismissing ended runs. The called node finds the runs and names each by its run id,
 * so a repeated command never reaches a later run with the same workflow id and number.
 *
 * A delete takes one command per run, or several for a long history. Children go before their
 * parents, so a call that is interrupted finds the rest when it is made again.
 */
import { eachConcurrently } from "../../api/bulk.ts";
import type { CallBounds, RunTarget } from "../../api/service.ts";
import { RunNotEndedError, WorkflowNotFoundError } from "../../errors/index.ts";
import type { RunView } from "../../machine/machine.ts";
import {
  decodeCommand,
  encodeCommand,
  type RunDelete,
  type RunDismiss,
} from "../../model/command.ts";
import { RUN_STATUSES } from "../../model/command-choices.ts";
import { RETIRE_REQUESTS_MAX } from "../../model/limits.ts";
import { isChildKey } from "../../model/operation-key.ts";
import { RUN_FLAGS } from "../../model/run-record.ts";
import {
  heldOf,
  parseHeldKey,
  parseRunKey,
  parseStatusKey,
  runsOf,
  statusRange,
} from "../../model/state-keys.ts";
import type { KeyRange } from "../../model/state-reader.ts";
import { foundRun, isTargetWorkflow, notTarget } from "./call-answers.ts";
import type { ForkCallOptions } from "./fork-calls.ts";

type Options = Pick<ForkCallOptions, "ids" | "host" | "reader" | "caughtUp" | "propose">;

/** Number of runs that one call deletes at a time. */
const CONCURRENCY = 16;

/** Dismisses a run. @throws {WorkflowNotFoundError} @throws {RunNotEndedError} */
export async function dismissRun(
  { target, reason }: { readonly target: RunTarget; readonly reason: string },
  bounds: CallBounds,
  options: Options,
): Promise<void> {
  const requestId = await newRequest("RunDismiss", target, bounds, options);
  if (requestId === null) return;
  const { workflowId, runNumber, runId, status } = foundRun(options.host.machine, target);
  if (status === "running") throw new RunNotEndedError({ workflowId, call: "dismiss" });
  await propose(
    { type: "RunDismiss", workflowId, runNumber, runId, requestId, reason },
    bounds,
    options,
  );
}

/** Deletes runs. The timeout applies to each command. @throws {WorkflowNotFoundError} @throws {RunNotEndedError} */
export async function deleteRuns(
  { target, children }: { readonly target: RunTarget; readonly children: boolean },
  bounds: CallBounds,
  options: Options,
): Promise<void> {
  const requestId = await newRequest("RunDelete", target, bounds, options);
  if (requestId === null) return;
  const generations: RunView[][] = [];
  for (let runs = await targetRuns(target, options); runs.length > 0; ) {
    const open = runs.find(({ status }) => status === "running");
    if (open !== undefined) throw new RunNotEndedError({ ...open, call: "delete" });
    generations.unshift(runs);
    runs = children ? await childrenOf(runs, options) : [];
  }
  const last = generations.at(-1)?.pop();
  if (last === undefined) throw new WorkflowNotFoundError(target);
  for (const runs of generations) {
    await eachConcurrently(runs.values(), CONCURRENCY, (run) =>
      deleteRun(run, { requestId }, bounds, options),
    );
  }
  await deleteRun(last, { requestId, isLast: true }, bounds, options);
}

/** Catches up, and returns the request id of a call; null if the call is a repeat of one that is done. */
async function newRequest(
  type: "RunDelete" | "RunDismiss",
  { workflowId }: RunTarget,
  bounds: CallBounds,
  options: Options,
): Promise<Uint8Array | null> {
  await options.caughtUp();
  const requestId = bounds.requestId ?? options.ids.id16();
  return options.host.machine.requestResult({ type, workflowId, requestId }) === undefined
    ? requestId
    : null;
}

/** Returns all runs of the id, or one run with the continuations that the target follows. */
async function targetRuns(target: RunTarget, options: Options): Promise<RunView[]> {
  const { workflowId, runNumber } = target;
  if (runNumber === null) {
    const runs = await storedRuns(workflowId, options);
    const newest = runs.at(-1);
    if (newest !== undefined && !isTargetWorkflow(newest, target)) throw notTarget(target, newest);
    return runs;
  }
  const last = foundRun(options.host.machine, target);
  if (last.runNumber === runNumber) return [last];
  const runs = await storedRuns(workflowId, options);
  return runs.filter((run) => run.runNumber >= runNumber && run.runNumber <= last.runNumber);
}

async function storedRuns(workflowId: string, options: Options): Promise<RunView[]> {
  const runs: RunView[] = [];
  await forEachKey(runsOf(workflowId), options, (key) => {
    const run = options.host.machine.findRun(workflowId, parseRunKey(key).runNumber);
    if (run !== undefined) runs.push(run);
  });
  return runs;
}

/** Returns the runs whose start names one of `parents`: children, with their continuations and forks of the same id. */
async function childrenOf(parents: readonly RunView[], options: Options): Promise<RunView[]> {
  const parentIds = new Set(parents.map(({ runId }) => runId.join()));
  const candidates = new Set<string>();
  for (const parent of parents) await addCandidates(parent, candidates, options);
  const children: RunView[] = [];
  for (const workflowId of candidates) {
    for (const run of await storedRuns(workflowId, options)) {
      const start = options.reader.eventAt(run, 0)?.command;
      if (start?.type === "RunStart" && parentIds.has(start.parent?.runId.join() ?? ""))
        children.push(run);
    }
  }
  return children;
}

/** Adds the workflow ids that a run's children may have. Only a child's end names it; otherwise it is among the runs that started at that time. */
async function addCandidates(run: RunView, ids: Set<string>, options: Options): Promise<void> {
  const startTimes = new Map<string, number>();
  for (let from = 0; ; ) {
    const { events, isLast } = await options.reader.events(run, from);
    for (const { command, machineTime, seq } of events) {
      from = seq + 1;
      if (command.type === "Sent" && isChildKey(command.key))
        startTimes.set(command.key, machineTime);
      if (command.type !== "ChildEnded") continue;
      const end = decodeCommand(command.end, { group: 0, index: 0 });
      if ("workflowId" in end) ids.add(end.workflowId);
      startTimes.delete(command.key);
    }
    if (isLast || events.length === 0) break;
  }
  for (const time of new Set(startTimes.values())) {
    const span = { startedFrom: time, startedBefore: time + 1, below: null };
    for (const status of RUN_STATUSES) {
      await forEachKey(statusRange(status, span), options, (key) =>
        ids.add(parseStatusKey(key).workflowId),
      );
    }
  }
}

async function deleteRun(
  { workflowId, runNumber, runId, flags }: RunView,
  call: Pick<RunDelete, "requestId" | "isLast">,
  bounds: CallBounds,
  options: Options,
): Promise<void> {
  const name = { workflowId, runNumber };
  const held: Uint8Array[] = [];
  if ((flags & RUN_FLAGS.holdsRequests) !== 0) {
    await forEachKey(heldOf(name), options, (key) => held.push(parseHeldKey(key)));
  }
  do {
    const part = { held: held.splice(0, RETIRE_REQUESTS_MAX), holdsMore: held.length > 0 };
    await propose({ type: "RunDelete", ...name, runId, ...call, ...part }, bounds, options);
  } while (options.host.machine.findRun(workflowId, runNumber)?.runId.join() === runId.join());
}

async function forEachKey(
  range: KeyRange,
  { host }: Options,
  visit: (key: string) => unknown,
): Promise<void> {
  for await (const page of host.overlay.scan(range)) for (const { key } of page) visit(key);
}

async function propose(
  command: RunDelete | RunDismiss,
  bounds: CallBounds,
  options: Options,
): Promise<void> {
  const call = command.type === "RunDelete" ? "delete" : "dismissal";
  await options.propose(bounds, {
    encode: () => encodeCommand(command),
    request: null,
    name: `${call} of ${JSON.stringify(command.workflowId)}`,
    answer: (result) => result,
  });
}
