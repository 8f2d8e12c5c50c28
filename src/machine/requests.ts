/**
 * Requests: calls from outside are known by their request ids, with their first outcome: for the dedupe window, or for as long as the
 * run is kept that has taken them.
 */
import type { CallCommand } from "../model/command.ts";
import {
  decodeRequestRecord,
  encodeRequestRecord,
  type RequestRecord,
} from "../model/run-record.ts";
import { heldKey, type RunName, requestKey, requestTimeKey } from "../model/state-keys.ts";
import { readValue } from "../model/state-rows.ts";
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
  QueueSet: "queue",
} as const;

/** Whose request it is, and its id. */
export interface RequestRef {
  readonly workflowId: string;
  readonly requestId: Uint8Array;
}

/** A request whose outcome is asked for. */
export interface RequestName extends RequestRef {
  readonly type: keyof typeof REQUEST_KINDS;
}

/** Keeps the first outcome of a request, and its place in the order in which requests are retired. */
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

/** Keeps the outcome of a request for as long as the run is kept that is active now and has taken it. */
export function holdRequest(
  { workflowId, requestId }: RequestRef,
  record: RequestRecord,
  changes: BatchChanges,
): void {
  const run = changes.runs.get(workflowId);
  invariant(run?.runNumber === record.runNumber, () => `${workflowId} has not taken the request`);
  changes.putReadable(
    requestKey(workflowId, requestId),
    encodeRequestRecord({ ...record, kept: true }),
  );
  changes.put(heldKey(run, requestId), NO_VALUE);
  if (run.is("holdsRequests")) return;
  run.becomes("holdsRequests");
  putRunRecord(run, changes);
}

/** What a run was sent goes on with the next one: so does the request, for as long as that run is kept. */
export function moveRequest(
  command: CallCommand,
  { from, to }: { readonly from: RunName; readonly to: MachineRun },
  changes: BatchChanges,
): void {
  const { workflowId, requestId, type } = command;
  const key = requestKey(workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  // It may have been forgotten since, or be that of the start which the signal came with.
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

/** Forgets a request that is known. */
export function forgetRequest({ workflowId, requestId }: RequestRef, changes: BatchChanges): void {
  const key = requestKey(workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  if (record === undefined) return;
  const { machineTime, runNumber, kept } = record;
  changes.removeReadable(key);
  if (kept === true) changes.remove(heldKey({ workflowId, runNumber }, requestId));
  else changes.remove(requestTimeKey(machineTime, { workflowId, requestId }));
}

/** The next event of a run answers an update that it has taken; false when that has an answer. */
export function answerRequest(
  run: MachineRun,
  requestId: Uint8Array,
  changes: BatchChanges,
): boolean {
  const key = requestKey(run.workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  if (record?.kind !== "update" || record.outcome !== "done") return false;
  if (record.runNumber !== run.runNumber || record.answerSeq !== undefined) return false;
  const answerSeq = run.lastSeq + 1;
  changes.putReadable(key, encodeRequestRecord({ ...record, answerSeq }));
  return true;
}

/**
 * The first outcome of a request; undefined when its id is not known. An id that another kind of call has used is
 * answered as such.
 */
export function requestResult(command: RequestName, source: RunSource): CommandResult | undefined {
  const { workflowId, requestId } = command;
  if (source.knownIds.isNew(workflowId)) return undefined;
  const known = readValue(source, requestKey(workflowId, requestId), decodeRequestRecord);
  if (known === undefined) return undefined;
  const { kind, outcome, runNumber, status, workflowId: foundId } = known;
  if (kind !== REQUEST_KINDS[command.type]) return OTHER_REQUEST;
  if (kind !== "start") {
    return isStartOutcome(outcome)
      ? OTHER_REQUEST
      : { type: "call", kind, outcome, runNumber, status };
  }
  // Of the signal that came with it, or of a fork.
  const isRefused = outcome === "historyLimit" || outcome === "closing" || outcome === "notFound";
  if (!isStartOutcome(outcome) && !isRefused) return OTHER_REQUEST;
  // The run may be gone from the state by now; the outcome stays what it was.
  const run = findRun(source, foundId ?? workflowId, runNumber) ?? null;
  const result = startResult({ outcome, runNumber }, run);
  return foundId === undefined ? result : { ...result, workflowId: foundId };
}
