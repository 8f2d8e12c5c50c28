/**
 * Taken ids. When the limit on ended runs deletes the newest run of a workflow id that a caller has
 * chosen, the id stays *taken* until that run would have expired. Its head then keeps what the
 * start policy needs to know of the run, and a row under `id/` orders it by its expiry.
 *
 * Invariants: a head has `deleted` exactly while that row exists. Only a head with a digest gets
 * it, so all members have level 9 by then.
 */
import type { ExpiredId } from "../../model/commands/group-commands.ts";
import { type DeletedRun, encodeHead, type WorkflowHead } from "../../model/runs/run-record.ts";
import { headKey, type RunName, takenIdKey } from "../../model/state/state-keys.ts";
import { type BatchChanges, NO_VALUE } from "./batch-changes.ts";
import { endedKey } from "./run-events.ts";
import { type RunSource, readHead, type TargetRun, targetRunNumber } from "./run-view.ts";

/** Returns the deleted run that a reference means, if that run keeps its id taken. */
export function findDeletedRun(
  source: RunSource,
  target: TargetRun,
): (DeletedRun & RunName) | undefined {
  const { workflowId } = target;
  const { runNumber, deleted } = readHead(source, workflowId);
  if (deleted === undefined) return undefined;
  const isMeant = (targetRunNumber(source, target) ?? runNumber) === runNumber;
  return isMeant ? { ...deleted, workflowId, runNumber } : undefined;
}

/** Writes the head of a workflow id, or removes it if the id has no run and is not taken. */
export function putHead(workflowId: string, head: WorkflowHead, changes: BatchChanges): void {
  if (head.runsKept <= 0 && head.deleted === undefined) changes.removeReadable(headKey(workflowId));
  else changes.putReadable(headKey(workflowId), encodeHead(head));
}

/** Writes the row under `id/`. The caller puts `deleted` into the head. */
export function indexTaken(run: RunName, deleted: DeletedRun, changes: BatchChanges): void {
  changes.put(takenIdKey(endedKey(run, deleted)), NO_VALUE);
}

/** Removes the row under `id/`. The caller writes the head without `deleted`. */
export function unindexTaken(run: RunName, deleted: DeletedRun, changes: BatchChanges): void {
  changes.remove(takenIdKey(endedKey(run, deleted)));
}

/**
 * Frees a taken id, or gives it a raised retention. Does nothing if the id has had another run
 * since the command was planned.
 */
export function expireId(id: ExpiredId, changes: BatchChanges): void {
  const { deleted, ...head } = readHead(changes, id.workflowId);
  if (deleted === undefined || head.runNumber !== id.runNumber) return;
  unindexTaken(id, deleted, changes);
  const raised = id.isRaised ? { ...deleted, retentionMs: id.retentionMs ?? null } : undefined;
  if (raised !== undefined) indexTaken(id, raised, changes);
  putHead(id.workflowId, { ...head, deleted: raised }, changes);
}
