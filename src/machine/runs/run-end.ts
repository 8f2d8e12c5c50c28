/**
 * Ends a run: writes its last event and its record, and handles its parent and children.
 *
 * The history of a small, short-lived run is *packed* into one row when it ends, so a run that
 * starts and ends between two saves leaves a third of the rows. Nodes save at different times but
 * must have the same rows, so whether a history is packed depends only on the log.
 */
import type { RunStatusName } from "../../model/base/names.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import { OPEN_SAGA_PREFIX } from "../../model/commands/command.ts";
import { isFullHistory } from "../../model/commands/run-commands.ts";
import { nextStartKey } from "../../model/commands/run-links.ts";
import { encodeRunRecord, packHistory } from "../../model/runs/run-record.ts";
import { historyKey, runKey, statusKey } from "../../model/state/state-keys.ts";
import { isUndefinedPayload } from "../../model/values/payload-codec.ts";
import { InvariantError, invariant } from "../../util/base/assert.ts";
import type { MachineRun } from "../base/active-runs.ts";
import { type BatchChanges, NO_VALUE } from "../base/batch-changes.ts";
import {
  activeStart,
  type Entry,
  endedKey,
  recordEvent,
  removeRows,
  runningRecord,
} from "../base/run-events.ts";
import { leaveChildren, notifyParent } from "../operations/children.ts";
import { noteLeft, waitingStepsOf } from "../operations/parked.ts";
import { enqueueFailureHandler } from "./failure-handlers.ts";
import { indexOwing } from "./owed.ts";
import { indexDueVerdict } from "./unhandled.ts";

/** Maximum number of events of a packed history. */
const PACKED_EVENTS_MAX = 64;
/** Maximum size of a packed history. */
const PACKED_BYTES_MAX = 16 * 1024;
/** Maximum duration of a run whose history is packed, in ms of machine time. */
const PACKED_AGE_MS_MAX = 500;
const NO_STEPS: readonly string[] = [];

/** Ends a run: writes its last event, record and index keys, and removes its pending operations. */
export function endRun(
  run: MachineRun,
  entry: Entry,
  status: Exclude<RunStatusName, "running">,
  changes: BatchChanges,
): void {
  const event = recordEvent(run, entry, changes);
  run.pauseSeq = null;
  // A taken id remembers this, and the history may be in the archive by the time it is deleted.
  const { command } = entry;
  if (run.is("hasChosenId") && command.type === "RunComplete" && isUndefinedPayload(command.value))
    run.setFlag("returnedNothing");
  leaveChildren(run, status, changes);
  if (run.is("hasFailureHandler")) enqueueFailureHandler(run, { ...entry, status }, changes);
  if (run.is("hasNextStart")) changes.removeReadable(nextStartKey(run));
  const isFull =
    isFullHistory(entry.command) && rulesOf(activeStart(run, changes).rules).reportsAllLosses;
  const isCut = status === "terminated" || status === "timedOut" || isFull;
  let parked: string[] | undefined;
  let startedSteps: string[] | undefined;
  for (const operation of run.pendingOperations()) {
    removeRows(run, operation, changes);
    if ((operation.progress?.startedAttempt ?? 0) > 0) (startedSteps ??= []).push(operation.key);
    const { isParked, isInDoubt } = operation.progress ?? {};
    if (isParked ?? isInDoubt) (parked ??= []).push(operation.key);
    else if (isCut && operation.key.startsWith(OPEN_SAGA_PREFIX))
      (parked ??= []).push(operation.key.slice(OPEN_SAGA_PREFIX.length));
  }
  const recordsSagas = isCut && rulesOf(activeStart(run, changes).rules).recordsCutSagas;
  if (parked !== undefined) noteLeft(run, parked, startedSteps, recordsSagas);
  // The record lists the steps that were running, so that a fork does not start an `atMostOnce`
  // step again. A run with older replay rules gets no list: a node of an earlier release may apply
  // its end too, and all nodes must write the same record.
  if (startedSteps !== undefined && !rulesOf(activeStart(run, changes).rules).recordsStartedSteps)
    startedSteps = undefined;
  const waitingSteps = recordsSagas ? waitingStepsOf(run) : NO_STEPS;
  const { startedAt, historyBytes } = run;
  const closedAt = changes.machineTime;
  const isPacked = isShort(run, closedAt);
  const cached = changes.runs.savedEvents.take(run);
  if (isPacked) pack(run, changes, cached);
  else spill(run, changes);
  const ended = { status, closedAt, endSeq: event.seq, historyBytes, isPacked };
  const runId = entry.command.type === "RunComplete" ? entry.command.runId : run.runId;
  const record = Object.assign(runningRecord(run, runId), ended);
  if (startedSteps !== undefined) Object.assign(record, { startedSteps: startedSteps.toSorted() });
  if (waitingSteps.length > 0) Object.assign(record, { waitingSteps });
  changes.putReadable(runKey(run), encodeRunRecord(record));
  changes.remove(statusKey(run, { status: "running", startedAt }));
  changes.put(statusKey(run, { status, startedAt }), NO_VALUE);
  changes.put(endedKey(run, record), NO_VALUE);
  if (run.is("hasMessages")) indexDueVerdict(run, record, true, changes);
  changes.runs.index?.change(runningRecord(run, runId), -1);
  changes.runs.index?.change(record, 1);
  changes.runs.remove(run);
  changes.endedRuns += 1;
  if (status === "failed") changes.runs.needsLook.failed += 1;
  else indexOwing(run, record, true, changes);
  changes.effects.push({ type: "runEnded", run, status, event });
  if (run.is("hasParent")) notifyParent(run, { ...entry, status }, changes);
}

/**
 * True if the history should be packed: few events, few bytes, and recent, so that its rows on disk
 * are quick to read.
 */
function isShort({ lastSeq, historyBytes, startedAt }: MachineRun, closedAt: number): boolean {
  return (
    lastSeq < PACKED_EVENTS_MAX &&
    historyBytes <= PACKED_BYTES_MAX &&
    closedAt - startedAt <= PACKED_AGE_MS_MAX
  );
}

/**
 * Stores the whole history under the key of its last event, and removes the rows already saved.
 * `cached` saves reading those from disk.
 */
function pack(run: MachineRun, changes: BatchChanges, cached?: readonly Uint8Array[]): void {
  const { tail, lastSeq } = run;
  invariant(tail !== null, "the last event of a run is not on disk yet");
  const records: Uint8Array[] = [];
  for (let seq = 0; seq <= lastSeq; seq += 1) {
    const record = cached?.[seq] ?? tail.row(seq) ?? changes.get(historyKey(run, seq));
    if (record === undefined)
      throw new InvariantError(`event ${seq} of ${run.workflowId} is missing`);
    records.push(record);
  }
  const saved = tail.drop();
  for (let seq = 0; seq < saved; seq += 1) changes.remove(historyKey(run, seq));
  changes.put(historyKey(run, lastSeq), packHistory(records));
}

/**
 * Turns the unsaved rows (the tail) of a history that is not packed into ordinary changes. A tail
 * can only be appended to, so retention could not delete rows from it.
 */
function spill({ tail }: MachineRun, changes: BatchChanges): void {
  if (tail === null) return;
  for (const { key, value } of tail.rows()) changes.put(key, value);
  tail.drop();
}
