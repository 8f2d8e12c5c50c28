/**
 * ChildCancels asks children to end themselves whose start belongs to a cancelled scope. Each leader does it again for every child that has
 * not been asked yet: the request id is made of the operation, so the second time changes nothing.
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

/** The commands that ask the cancelled children of a run to end. */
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
      // What it has become by continuing as new is meant, too.
      follow: true,
      requestId: childCancelId(runId, key),
      reason: cancelledWith(run.workflowId),
    };
  }
}

/** True when each of them has been asked, or has ended: the state knows that a cancellation is on its way. */
export function areChildrenAsked(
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
    // As long as its row is there, the active run is the child, or what that has become.
    if (runs.activeRun(child.workflowId)?.cancelRequested === false) yield [key, child];
  }
}
