/**
 * Requests cancellation of children that were started in a cancelled scope. Each new leader repeats this for every child without a cancel
 * request. The request id is derived from the operation, so a duplicate has no effect.
 */
import { cancelledWith } from "../../machine/children.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import type { Command } from "../../model/command.ts";
import type { ChildRecord } from "../../model/run-record.ts";
import type { RunExecutor } from "../execution/executor.ts";
import { childCancelId } from "../execution/send-ids.ts";
import type { RunSlot } from "./run-slot.ts";

/** The active runs of a group. */
interface Runs {
  activeRun(workflowId: string): ActiveRun | undefined;
}

/** Returns the Cancel commands for the children of a run's cancelled scopes. */
export function* childCancels(
  { run, runId }: RunSlot,
  { operations }: RunExecutor,
  runs: Runs,
): Iterable<Command> {
  for (const [key, child] of openCancelled(run, operations.cancelledChildren, runs)) {
    yield {
      type: "Cancel",
      workflowId: child.workflowId,
      runNumber: child.runNumber,
      // Also cancels the run that the child has continued as.
      follow: true,
      requestId: childCancelId(runId, key),
      reason: cancelledWith(run.workflowId),
    };
  }
}

/** Returns true if every such child has ended or has a cancel request in the state. */
export function areChildCancelsRequested(
  { run }: RunSlot,
  { operations }: RunExecutor,
  runs: Runs,
): boolean {
  for (const _child of openCancelled(run, operations.cancelledChildren, runs)) return false;
  return true;
}

function* openCancelled(
  run: ActiveRun,
  keys: Iterable<string>,
  runs: Runs,
): Iterable<[string, ChildRecord]> {
  for (const key of keys) {
    const child = run.pending(key)?.child;
    if (child === undefined) continue;
    // While the child's row exists, the active run is the child or its continuation.
    if (runs.activeRun(child.workflowId)?.cancelRequested === false) yield [key, child];
  }
}
