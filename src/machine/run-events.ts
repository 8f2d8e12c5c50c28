/**
 * Appends events to the history of a run, one command at a time.
 *
 * Invariants: the seqs of a run are contiguous from 0, and each record stores the size of the history up to and including itself.
 */
import { rulesOf } from "../model/base/replay-rules.ts";
import {
  type Command,
  decodeCommand,
  encodeCommand,
  type RunStart,
} from "../model/commands/command.ts";
import type { RunEvent } from "../model/history-event.ts";
import {
  decodeCommandOf,
  decodeHistoryRecord,
  encodeHistoryRecord,
  encodeRunRecord,
  type HistoryRecord,
  type RunRecord,
  setHistoryBytes,
} from "../model/run-record.ts";
import { RowTail } from "../model/state/row-tail.ts";
import {
  closedKey,
  expiryKey,
  historyKey,
  historyPrefix,
  operationStateKey,
  type RunName,
  runKey,
  timerKey,
} from "../model/state/state-keys.ts";
import { invariant } from "../util/assert.ts";
import type { MachineRun, PendingOperation } from "./active-runs.ts";
import type { BatchChanges } from "./batch-changes.ts";

/** A command with the history record that it may become; its payloads are views into the record. */
export interface Entry<C extends Command = Command> {
  readonly command: C;
  readonly record: Uint8Array;
  /** Size of the encoded command in the log. */
  readonly commandBytes: number;
}

/** Creates an entry for a derived command, which is not in the log. */
export function entryOf<C extends Command>(command: C, machineTime: number): Entry<C> {
  const encoded = encodeCommand(command);
  const record = encodeHistoryRecord({ machineTime, command: encoded, historyBytes: 0 });
  return { command, record, commandBytes: encoded.length };
}

/** Creates an entry that copies a command from one history to another. */
export function copyOf({
  command: encoded,
  machineTime,
}: Pick<HistoryRecord, "command" | "machineTime">): Entry {
  const record = encodeHistoryRecord({ machineTime, command: encoded, historyBytes: 0 });
  const command = decodeCommandOf(record, encoded.length, { group: 0, index: 0 });
  return { command, record, commandBytes: encoded.length };
}

/** Appends an event to the history of a run that remains active. */
export function appendEvent(run: MachineRun, entry: Entry, changes: BatchChanges): void {
  const event = recordEvent(run, entry, changes);
  changes.effects.push({ type: "historyAppended", run, event });
}

/** Appends an event to the history of a run. The caller emits the effect. */
export function recordEvent(run: MachineRun, entry: Entry, changes: BatchChanges): RunEvent {
  const seq = run.lastSeq + 1;
  run.lastSeq = seq;
  run.historyBytes += entry.commandBytes;
  setHistoryBytes(entry.record, run.historyBytes);
  const tail = run.tail ?? newTail(run, changes);
  tail.push(entry.record);
  const { machineTime } = changes;
  const { command } = entry;
  if (command.type === "Signal" || command.type === "Update") noteMessage(run, changes);
  return { seq, machineTime, historyBytes: run.historyBytes, command };
}

/** Runs whose rules do not record that they have messages. It saves reading their starts again. */
const olderRuns = new WeakSet<MachineRun>();

function noteMessage(run: MachineRun, changes: BatchChanges): void {
  if (run.is("hasMessages") || olderRuns.has(run)) return;
  if (rulesOf(activeStart(run, changes).rules).recordsDueVerdicts) {
    run.setFlag("hasMessages");
    putRunRecord(run, changes);
  } else olderRuns.add(run);
}

/** Reads the first event of an active run. */
export function activeStart(run: MachineRun, changes: BatchChanges): RunStart {
  const start = commandAt(run, 0, changes);
  invariant(start?.type === "RunStart", () => `the start of ${run.workflowId} is missing`);
  return start;
}

/** Reads the start whose input and metadata an active run has: the last that joined it by debounce. */
export function lastStart(run: MachineRun, changes: BatchChanges): RunStart {
  let last = activeStart(run, changes);
  if (last.forkedFrom !== undefined) return last;
  for (let seq = 1; seq <= run.lastSeq; seq += 1) {
    const command = commandAt(run, seq, changes);
    // No start joins a run whose function has been called.
    if (command?.type === "Checkpoint") break;
    if (command?.type === "RunStart") last = command;
  }
  return last;
}

function commandAt(run: MachineRun, seq: number, changes: BatchChanges): Command | undefined {
  const row = run.tail?.row(seq) ?? changes.get(historyKey(run, seq));
  return row && decodeCommand(decodeHistoryRecord(row).command, { group: 0, index: 0 });
}

function newTail(run: MachineRun, changes: BatchChanges): RowTail {
  const listener = changes.runs.savedEvents;
  const tail = new RowTail(run, { prefix: historyPrefix(run), first: run.lastSeq, listener });
  run.tail = tail;
  changes.registerTail(tail);
  return tail;
}

/** Returns the key of an ended run in the retention index. */
export function endedKey(
  run: RunName,
  { closedAt, retentionMs }: { closedAt: number; retentionMs: number | null },
): string {
  return retentionMs === null
    ? closedKey(run, closedAt)
    : expiryKey(run, later(closedAt, retentionMs));
}

/** Writes the record of an active run. Call it only when the record has changed. */
export function putRunRecord(run: MachineRun, changes: BatchChanges, runId?: Uint8Array): void {
  changes.putReadable(runKey(run), encodeRunRecord(runningRecord(run, runId)));
}

/** Builds the record of an active run from memory. A caller that has the run id saves a copy by passing it. */
export function runningRecord(run: MachineRun, runId: Uint8Array = run.runId): RunRecord {
  return {
    runId,
    workflowName: run.workflowName,
    workflowVersion: run.workflowVersion,
    status: "running",
    startedAt: run.startedAt,
    closedAt: null,
    endSeq: null,
    historyBytes: null,
    cancelRequested: run.cancelRequested,
    suspendedThrough: run.suspendedThrough,
    retentionMs: run.retentionMs,
    firstSeq: 0,
    isPacked: false,
    flags: run.flags,
    pauseSeq: run.pauseSeq,
    forkedTo: run.forkedTo,
    owed: run.owed,
    leftParked: run.leftParked,
  };
}

/** Removes the rows of a pending operation. */
export function removeRows(run: RunName, operation: PendingOperation, changes: BatchChanges): void {
  const { key, deadline } = operation;
  changes.removeReadable(operationStateKey(run, key));
  if (deadline !== null) changes.remove(timerKey(run, { key, deadline }));
}

/** Adds a duration to a time, saturating: commands may hold any number, and the maximum deadline is never reached. */
export function later(machineTime: number, durationMs: number): number {
  return Math.min(machineTime + durationMs, Number.MAX_SAFE_INTEGER);
}
