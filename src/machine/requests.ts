/**
 * Deduplication of external calls. Each request id is stored with its first outcome, either for the dedupe window or for as long as the
 * run that accepted it is retained.
 */
import type { CallCommand } from "../model/commands/command.ts";
import {
  decodeRequestRecord,
  encodeRequestRecord,
  type RequestRecord,
} from "../model/run-record.ts";
import { heldKey, type RunName, requestKey, requestTimeKey } from "../model/state/state-keys.ts";
import { readValue } from "../model/state/state-rows.ts";
import { invariant } from "../util/assert.ts";
import type { MachineRun } from "./active-runs.ts";
import { type BatchChanges, NO_VALUE, OTHER_REQUEST } from "./batch-changes.ts";
import type { CommandResult } from "./effects.ts";
import { putRunRecord } from "./run-events.ts";
import { findRun, type RunSource } from "./run-view.ts";
import { isStartOutcome, startResult } from "./start-policy.ts";

/** Kind of request by the type of its command. */
export const REQUEST_KINDS = {
  RunStart: "start",
  Signal: "signal",
  PromiseSettled: "promise",
  Update: "update",
  Cancel: "cancel",
  Terminate: "terminate",
  Pause: "pause",
  Resume: "resume",
  StepSettled: "step",
  QueueSet: "queue",
  RunDelete: "delete",
  RunDismiss: "dismiss",
} as const;

/** Identifies a request: its workflow id and request id. */
export interface RequestRef {
  readonly workflowId: string;
  readonly requestId: Uint8Array;
}

/** A request whose outcome is looked up. */
export interface RequestName extends RequestRef {
  readonly type: keyof typeof REQUEST_KINDS;
}

/** Stores the first outcome of a request, and indexes it by time for retention. */
export function putRequest(
  request: RequestRef,
  record: RequestRecord,
  changes: BatchChanges,
): void {
  const { workflowId, requestId } = request;
  changes.knownIds.add(workflowId);
  changes.putReadable(requestKey(workflowId, requestId), encodeRequestRecord(record));
  changes.put(requestTimeKey(record.machineTime, { workflowId, requestId }), NO_VALUE);
}

/** Stores the outcome of a request for as long as the active run that accepted it is retained. */
export function holdRequest(
  { workflowId, requestId }: RequestRef,
  record: RequestRecord,
  changes: BatchChanges,
): void {
  const run = changes.runs.get(workflowId);
  invariant(
    run?.runNumber === (record.heldBy ?? record.runNumber),
    () => `${workflowId} has not accepted the request`,
  );
  changes.putReadable(
    requestKey(workflowId, requestId),
    encodeRequestRecord({ ...record, kept: true }),
  );
  changes.put(heldKey(run, requestId), NO_VALUE);
  if (run.is("holdsRequests")) return;
  run.setFlag("holdsRequests");
  putRunRecord(run, changes);
}

/** Moves a request to the run that its message is carried over to. */
export function moveRequest(
  command: CallCommand,
  { from, to }: { readonly from: RunName; readonly to: MachineRun },
  changes: BatchChanges,
): void {
  const { workflowId, requestId, type } = command;
  const key = requestKey(workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  // The request may have been deleted since, or belong to the start that carried the signal.
  if (record?.kind !== REQUEST_KINDS[type] || record.outcome !== "done") return;
  if (record.runNumber !== from.runNumber) return;
  const moved = { ...record, runNumber: to.runNumber };
  if (record.kept !== true) {
    changes.putReadable(key, encodeRequestRecord(moved));
    return;
  }
  changes.remove(heldKey(from, requestId));
  holdRequest(command, moved, changes);
}

/** Deletes a request if it is stored. */
export function forgetRequest({ workflowId, requestId }: RequestRef, changes: BatchChanges): void {
  const key = requestKey(workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  if (record === undefined) return;
  const { machineTime, kept, heldBy: runNumber = record.runNumber } = record;
  changes.removeReadable(key);
  if (kept === true) changes.remove(heldKey({ workflowId, runNumber }, requestId));
  else changes.remove(requestTimeKey(machineTime, { workflowId, requestId }));
}

/**
 * Records that the run's next event is the result of an accepted update. `notFound` frees its id. Returns false if it is unknown or already
 * has a result.
 */
export function answerRequest(
  run: MachineRun,
  requestId: Uint8Array,
  outcome: "done" | "notFound",
  changes: BatchChanges,
): boolean {
  const key = requestKey(run.workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  if (record?.kind !== "update" || record.outcome !== "done") return false;
  if (record.runNumber !== run.runNumber || record.answerSeq !== undefined) return false;
  const answerSeq = run.lastSeq + 1;
  changes.putReadable(key, encodeRequestRecord({ ...record, outcome, answerSeq }));
  return true;
}

/** Returns the first outcome of a request, or undefined if its id is unknown. Returns OTHER_REQUEST if another kind of call used the id. */
export function requestResult(command: RequestName, source: RunSource): CommandResult | undefined {
  const { workflowId, requestId } = command;
  if (source.knownIds.isNew(workflowId)) return undefined;
  const known = readValue(source, requestKey(workflowId, requestId), decodeRequestRecord);
  if (known === undefined) return undefined;
  const { kind, outcome, runNumber, status, workflowId: foundId } = known;
  if (kind !== REQUEST_KINDS[command.type]) return OTHER_REQUEST;
  if (kind !== "start") {
    return isStartOutcome(outcome) || outcome === "stale"
      ? OTHER_REQUEST
      : { type: "call", kind, outcome, runNumber, status };
  }
  // These outcomes come from the start's signal, or from a fork.
  const isRefused = outcome === "historyLimit" || outcome === "closing" || outcome === "notFound";
  if (!isStartOutcome(outcome) && !isRefused && outcome !== "stale") return OTHER_REQUEST;
  // The run may have been deleted since; the outcome stays the same.
  const run = findRun(source, foundId ?? workflowId, runNumber) ?? null;
  const result = startResult({ outcome, runNumber }, run);
  return foundId === undefined ? result : { ...result, workflowId: foundId };
}
