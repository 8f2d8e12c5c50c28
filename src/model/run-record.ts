/**
 * Records: what the state machine keeps under the keys of model/state-keys.ts, to bytes and back.
 *
 * Everything read is checked here once. Those of history are in model/run-record.ts.
 */
import { raftwork } from "../gen/raftwork.js";
import { Piece } from "../util/slab.ts";
import { type ChildPolicy, decodeCommand, type Failure, type Place } from "./command.ts";
import { CALL_KINDS, REQUEST_OUTCOMES, RUN_STATUSES } from "./command-choices.ts";
import { failureFromWire, failureToWire } from "./failure-wire.ts";
import type { RunEvent, RunStatusWord } from "./history-event.ts";
import { placeFromWire, placeToWire } from "./queue-commands.ts";
import { childPolicyFromWire, childPolicyToWire } from "./run-links.ts";
import type { RunName } from "./state-keys.ts";
import { type Cursor, readVarint, varintSize, writeVarint } from "./varint.ts";
import {
  choice,
  decodeWith,
  flag,
  id,
  malformed,
  someBytes,
  someUint64,
  text,
  uint32,
  uint64,
} from "./wire.ts";

/** One run. Its input is history seq 0, its result the event at `endSeq`. */
export interface RunRecord {
  /** 128 random bits made at the start call. */
  readonly runId: Uint8Array;
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly status: RunStatusWord;
  /** Machine time in ms. */
  readonly startedAt: number;
  /** Machine time in ms; null while it runs. */
  readonly closedAt: number | null;
  /** Seq of its last event; null while it runs. */
  readonly endSeq: number | null;
  /** Bytes of the commands that are its events; null while it runs, when its last history row tells. */
  readonly historyBytes: number | null;
  /** Somebody asked it to end itself. */
  readonly cancelRequested: boolean;
  /** Last seq it had consumed when it left the leader's memory; null when it never has. */
  readonly parkedThrough: number | null;
  /** How long it is kept after its end, in ms; null: as the options of the leader say. */
  readonly retentionMs: number | null;
  /** First event that is left: 0 but while a long history is being retired, which goes in parts. */
  readonly firstSeq: number;
  /** Its whole history is one row, in the place of its last event. */
  readonly isPacked: boolean;
  /** Bits of RUN_FLAGS. */
  readonly flags: number;
  /** Seq of the Pause behind which it consumes nothing; null when it is not paused. */
  readonly pauseSeq: number | null;
  /** The newest run that was forked from it. @defaultValue there is none */
  readonly forkedTo?: RunName | undefined;
}

/** A pending operation: a timer (`attempt` 0), or a step between two attempts or within one. */
export interface OperationRecord {
  /** Machine time in ms at which its timer is due; null when it waits for no time. */
  readonly deadline: number | null;
  /** Failed attempts so far. */
  readonly attempt: number;
  readonly failure: Failure | null;
  /** Newest attempt that is known to have begun; 0 for none. */
  readonly startedAttempt: number;
  /** Attempts in a row that did not end. */
  readonly interruptions: number;
  /** Details of its last heartbeat as a payload; null without one. */
  readonly lastHeartbeat: Uint8Array | null;
  /** Replica where the newest attempt runs. @defaultValue 0: it is not known */
  readonly replicaId?: number | undefined;
  /** The child whose end is waited for. */
  readonly child?: ChildRecord | undefined;
  /** A promise that takes no settlement any more. @defaultValue false */
  readonly isSettled?: boolean | undefined;
  /** Where the run waits for its place, or has it. */
  readonly place?: Place | undefined;
  /** Later starts with this key are for the run, which waits to begin. */
  readonly debounceKey?: string | undefined;
}

/** A child that has not ended. */
export interface ChildRecord extends RunName {
  readonly policy: ChildPolicy;
}

/** How a start call came out; kept under its request id and given again to whoever repeats it. */
export type StartOutcome =
  | "started"
  | "existing"
  | "alreadyRunning"
  | "alreadyClosed"
  | "idConflict";

/**
 * How any other call came out. `repeated`: a second cancel of a run, or settlement of a promise. `otherWorkflow`: the run is of another workflow than was meant.
 * `closing`: the run is about to end.
 */
export type CallOutcome =
  | "done"
  | "notFound"
  | "closed"
  | "historyLimit"
  | "repeated"
  | "otherWorkflow"
  | "closing";

/** What a request was. */
export type RequestKind =
  | "start"
  | "signal"
  | "cancel"
  | "terminate"
  | "update"
  | "promise"
  | "pause"
  | "resume"
  /** Spoken for. */
  | "fork"
  | "queue";

/** The first outcome of a request. */
export interface RequestRecord {
  /** When it was applied, in ms of machine time. */
  readonly machineTime: number;
  readonly kind: RequestKind;
  readonly outcome: StartOutcome | CallOutcome;
  /** The run that it found or made; 0 for none. */
  readonly runNumber: number;
  /** How that run had ended when the outcome is `closed`, else null. */
  readonly status: RunStatusWord | null;
  /** It is known for as long as its run is kept, and not for the dedupe window. @defaultValue false */
  readonly kept?: boolean | undefined;
  /** Seq of the event that answers it. @defaultValue none yet */
  readonly answerSeq?: number | undefined;
  /** Of the run, when a start has found one of another workflow id than its own. */
  readonly workflowId?: string | undefined;
}

/** The newest run of a workflow id. */
export interface WorkflowHead {
  readonly runNumber: number;
  /** Runs of the workflow id that are kept; the newest need not be among them. */
  readonly runsKept: number;
  /** First run of the newest chain of runs that have continued as new. @defaultValue the newest run is alone */
  readonly chainFrom?: number | undefined;
}

/** The machine's own. */
export interface MachineRecord {
  readonly machineTime: number;
  /** Runs that have ended and are kept. */
  readonly endedRuns: number;
}

/** The bytes of a run record. */
export function encodeRunRecord(record: RunRecord): Uint8Array {
  const hasEnded = record.status !== "running";
  return raftwork.RunRecord.encode({
    runId: record.runId,
    workflowName: record.workflowName,
    workflowVersion: record.workflowVersion,
    status: RUN_STATUSES.indexOf(record.status),
    startedAt: record.startedAt,
    closedAt: hasEnded ? record.closedAt : null,
    endSeq: hasEnded ? record.endSeq : null,
    historyBytes: hasEnded ? record.historyBytes : null,
    cancelRequested: record.cancelRequested || null,
    parkedThrough: record.parkedThrough,
    retentionMs: record.retentionMs,
    firstSeq: record.firstSeq || null,
    isPacked: record.isPacked || null,
    flags: record.flags || null,
    pauseSeq: record.pauseSeq,
    forkedTo: record.forkedTo ?? null,
  }).finish();
}

/** Reads a run record; its bytes are a view. @throws {MalformedBytesError} when it is none. */
export function decodeRunRecord(encoded: Uint8Array): RunRecord {
  const wire = decodeWith("RunRecord", () => raftwork.RunRecord.decode(encoded));
  const status = choice(RUN_STATUSES, wire.status, "RunRecord.status");
  const isRunning = status === "running";
  return {
    runId: id(wire.runId, "RunRecord.runId"),
    workflowName: text(wire.workflowName, "RunRecord.workflowName"),
    workflowVersion: uint32(wire.workflowVersion, "RunRecord.workflowVersion"),
    status,
    startedAt: uint64(wire.startedAt, "RunRecord.startedAt"),
    closedAt: isRunning ? null : uint64(wire.closedAt, "RunRecord.closedAt"),
    endSeq: isRunning ? null : uint64(wire.endSeq, "RunRecord.endSeq"),
    historyBytes: isRunning ? null : uint64(wire.historyBytes, "RunRecord.historyBytes"),
    cancelRequested: flag(wire.cancelRequested, "RunRecord.cancelRequested"),
    parkedThrough: optionalUint64(wire.parkedThrough, "RunRecord.parkedThrough"),
    retentionMs: uint64(wire.retentionMs, "RunRecord.retentionMs") || null,
    firstSeq: isRunning ? 0 : uint64(wire.firstSeq, "RunRecord.firstSeq"),
    isPacked: isRunning ? false : flag(wire.isPacked, "RunRecord.isPacked"),
    flags: uint32(wire.flags, "RunRecord.flags"),
    pauseSeq: optionalUint64(wire.pauseSeq, "RunRecord.pauseSeq"),
    ...(wire.forkedTo ? { forkedTo: forkedToFromWire(wire.forkedTo) } : null),
  };
}

function forkedToFromWire(wire: raftwork.ForkedRun.$Properties): RunName {
  return {
    workflowId: text(wire.workflowId, "ForkedRun.workflowId"),
    runNumber: uint64(wire.runNumber, "ForkedRun.runNumber"),
  };
}

/** The bytes of a pending operation. */
export function encodeOperationRecord(record: OperationRecord): Uint8Array {
  const { deadline, attempt, failure, lastHeartbeat, child, place, debounceKey } = record;
  return raftwork.OperationRecord.encode({
    deadline,
    attempt,
    failure: failure === null ? null : failureToWire(failure),
    startedAttempt: record.startedAttempt || null,
    interruptions: record.interruptions || null,
    lastHeartbeat,
    replicaId: record.replicaId || null,
    child: child === undefined ? null : { ...child, policy: childPolicyToWire(child.policy) },
    isSettled: record.isSettled === true ? true : null,
    place: place === undefined ? null : placeToWire(place),
    debounceKey: debounceKey ?? null,
  }).finish();
}

/** Reads a pending operation; its payloads are views. @throws {MalformedBytesError} when it is none. */
export function decodeOperationRecord(encoded: Uint8Array): OperationRecord {
  const wire = decodeWith("OperationRecord", () => raftwork.OperationRecord.decode(encoded));
  const replicaId = uint64(wire.replicaId, "OperationRecord.replicaId");
  return {
    deadline: optionalUint64(wire.deadline, "OperationRecord.deadline"),
    attempt: uint32(wire.attempt, "OperationRecord.attempt"),
    failure: wire.failure ? failureFromWire(wire.failure, 0) : null,
    startedAttempt: uint32(wire.startedAttempt, "OperationRecord.startedAttempt"),
    interruptions: uint32(wire.interruptions, "OperationRecord.interruptions"),
    lastHeartbeat: someBytes(wire.lastHeartbeat, "OperationRecord.lastHeartbeat"),
    ...(replicaId === 0 ? null : { replicaId }),
    ...(wire.child ? { child: childFromWire(wire.child) } : null),
    ...(flag(wire.isSettled, "OperationRecord.isSettled") ? { isSettled: true } : null),
    ...(wire.place ? { place: placeFromWire(wire.place) } : null),
    ...(wire.debounceKey
      ? { debounceKey: text(wire.debounceKey, "OperationRecord.debounceKey") }
      : null),
  };
}

function childFromWire(wire: raftwork.ChildRecord.$Properties): ChildRecord {
  return {
    workflowId: text(wire.workflowId, "ChildRecord.workflowId"),
    runNumber: uint64(wire.runNumber, "ChildRecord.runNumber"),
    policy: childPolicyFromWire(wire.policy ?? {}),
  };
}

/** The bytes of a request's outcome. */
export function encodeRequestRecord(record: RequestRecord): Uint8Array {
  const { machineTime, runNumber, status } = record;
  return raftwork.RequestRecord.encode({
    machineTime,
    outcome: REQUEST_OUTCOMES.indexOf(record.outcome),
    runNumber,
    call: CALL_KINDS.indexOf(record.kind) || null,
    status: status === null ? null : RUN_STATUSES.indexOf(status),
    kept: record.kept === true ? true : null,
    answerSeq: record.answerSeq ?? null,
    workflowId: record.workflowId ?? null,
  }).finish();
}

/** Reads a request's outcome. @throws {MalformedBytesError} when it is none. */
export function decodeRequestRecord(encoded: Uint8Array): RequestRecord {
  const wire = decodeWith("RequestRecord", () => raftwork.RequestRecord.decode(encoded));
  const outcome = choice(REQUEST_OUTCOMES, wire.outcome, "RequestRecord.outcome");
  const status = choice(RUN_STATUSES, wire.status, "RequestRecord.status");
  const answerSeq = someUint64(wire.answerSeq, "RequestRecord.answerSeq");
  return {
    machineTime: uint64(wire.machineTime, "RequestRecord.machineTime"),
    kind: choice(CALL_KINDS, wire.call, "RequestRecord.call"),
    outcome,
    runNumber: uint64(wire.runNumber, "RequestRecord.runNumber"),
    status: outcome === "closed" ? status : null,
    ...(flag(wire.kept, "RequestRecord.kept") ? { kept: true } : null),
    ...(answerSeq === null ? null : { answerSeq }),
    ...(wire.workflowId ? { workflowId: text(wire.workflowId, "RequestRecord.workflowId") } : null),
  };
}

/** The bytes that say which run of a workflow id is the newest. */
export function encodeHead({ runNumber, runsKept, chainFrom }: WorkflowHead): Uint8Array {
  return raftwork.WorkflowHead.encode({
    runNumber,
    runsKept,
    chainFrom: chainFrom ?? null,
  }).finish();
}

/** The newest run of a workflow id. @throws {MalformedBytesError} when the bytes are none. */
export function decodeHead(encoded: Uint8Array): WorkflowHead {
  const wire = decodeWith("WorkflowHead", () => raftwork.WorkflowHead.decode(encoded));
  const chainFrom = someUint64(wire.chainFrom, "WorkflowHead.chainFrom");
  return {
    runNumber: uint64(wire.runNumber, "WorkflowHead.runNumber"),
    runsKept: uint64(wire.runsKept, "WorkflowHead.runsKept"),
    ...(chainFrom === null ? null : { chainFrom }),
  };
}

/** The bytes of the machine's own record. */
export function encodeMachineRecord({ machineTime, endedRuns }: MachineRecord): Uint8Array {
  return raftwork.MachineRecord.encode({ machineTime, endedRuns: endedRuns || null }).finish();
}

/** Reads the machine's own record. @throws {MalformedBytesError} when it is none. */
export function decodeMachineRecord(encoded: Uint8Array): MachineRecord {
  const wire = decodeWith("MachineRecord", () => raftwork.MachineRecord.decode(encoded));
  return {
    machineTime: uint64(wire.machineTime, "MachineRecord.machineTime"),
    endedRuns: uint64(wire.endedRuns, "MachineRecord.endedRuns"),
  };
}

function optionalUint64(value: unknown, field: string): number | null {
  return value === undefined || value === null ? null : uint64(value, field);
}

// Records of history: the command as it stands in the log, never encoded a second time, with its machine time and
// the bytes that the history has come to with it.
//
// The history of a short run is packed when it ends: one row, in the place of its last event, has the records of all.
//
// Written by hand, because every checkpoint on every node is one; a test compares it with the generated code.

/** One event of a run's history as it is kept. */
export interface HistoryRecord {
  /** Machine time of the batch that brought it, in ms. */
  readonly machineTime: number;
  /** The encoded command; a view into the record. */
  readonly command: Uint8Array;
  /** Bytes of the commands of this event and of all before it. */
  readonly historyBytes: number;
}

const FIELD = "HistoryRecord";
const TAG_MACHINE_TIME = 0x08;
const TAG_COMMAND = 0x12;
const TAG_HISTORY_BYTES = 0x19;
const PACKED = "PackedHistory";
const TAG_PACKED = 0x7a;
/** Tag and fixed64. */
const TAIL_BYTES = 9;
const TWO_32 = 0x100000000;

/** The bytes of a history event: a copy of the command behind its machine time. */
export function encodeHistoryRecord({
  machineTime,
  command,
  historyBytes,
}: HistoryRecord): Uint8Array {
  const head = 2 + varintSize(machineTime) + varintSize(command.length);
  const size = head + command.length + TAIL_BYTES;
  const piece = new Piece(size);
  const { buffer } = piece;
  piece.byte(TAG_MACHINE_TIME);
  piece.at = writeVarint(buffer, piece.at, machineTime);
  piece.byte(TAG_COMMAND);
  piece.at = writeVarint(buffer, piece.at, command.length);
  piece.bytes(command);
  piece.byte(TAG_HISTORY_BYTES);
  // Filled in below.
  piece.at += TAIL_BYTES - 1;
  const record = piece.finish();
  setHistoryBytes(record, historyBytes);
  return record;
}

/** The command of a record that was just encoded; a view. */
export function commandOf(record: Uint8Array, commandBytes: number): Uint8Array {
  const begin = record.length - TAIL_BYTES - commandBytes;
  return new Uint8Array(record.buffer, record.byteOffset + begin, commandBytes);
}

/** Fills in what the history has come to, once it is known which run the event belongs to. */
export function setHistoryBytes(record: Uint8Array, historyBytes: number): void {
  writeUint32(record, record.length - 8, historyBytes % TWO_32);
  writeUint32(record, record.length - 4, Math.floor(historyBytes / TWO_32));
}

/** Reads a history event. @throws {MalformedBytesError} when it is none. */
export function decodeHistoryRecord(encoded: Uint8Array): HistoryRecord {
  const cursor: Cursor = { bytes: encoded, at: 0 };
  expectTag(cursor, TAG_MACHINE_TIME);
  const machineTime = readVarint(cursor, FIELD);
  expectTag(cursor, TAG_COMMAND);
  const length = readVarint(cursor, FIELD);
  const end = cursor.at + length;
  if (end + TAIL_BYTES !== encoded.length) {
    malformed(FIELD, `${length} bytes of a command`, `${encoded.length - cursor.at - TAIL_BYTES}`);
  }
  const command = encoded.subarray(cursor.at, end);
  cursor.at = end;
  expectTag(cursor, TAG_HISTORY_BYTES);
  const historyBytes = readUint32(encoded, end + 1) + readUint32(encoded, end + 5) * TWO_32;
  if (!Number.isSafeInteger(historyBytes)) {
    malformed("HistoryRecord.historyBytes", "below 2^53", `${historyBytes}`);
  }
  return { machineTime, command, historyBytes };
}

/**
 * A history event as the engine consumes it. Its payloads are views into the record.
 *
 * @throws {MalformedBytesError} when the record is none.
 * @throws {UnknownCommandError} when a newer version wrote it.
 */
export function decodeRunEvent(
  seq: number,
  encoded: Uint8Array,
  at: { group: number; index: number },
): RunEvent {
  const { machineTime, command, historyBytes } = decodeHistoryRecord(encoded);
  return { seq, machineTime, historyBytes, command: decodeCommand(command, at) };
}

/** One row that has the records of a whole history. */
export function packHistory(records: readonly Uint8Array[]): Uint8Array {
  let size = 0;
  for (const { length } of records) size += 1 + varintSize(length) + length;
  const piece = new Piece(size);
  for (const record of records) {
    piece.byte(TAG_PACKED);
    piece.at = writeVarint(piece.buffer, piece.at, record.length);
    piece.bytes(record);
  }
  return piece.finish();
}

/**
 * The events of a row: one, or those of a packed history, of which `seq` is the last.
 *
 * @throws {MalformedBytesError} when the row is neither.
 * @throws {UnknownCommandError} when a newer version wrote one of them.
 */
export function decodeRunEvents(
  seq: number,
  encoded: Uint8Array,
  at: { group: number; index: number },
): RunEvent[] {
  const records = unpackHistory(encoded);
  const first = seq - records.length + 1;
  if (first < 0) malformed(PACKED, `${seq + 1} records or fewer`, `${records.length}`);
  return records.map((record, place) => decodeRunEvent(first + place, record, at));
}

/** The last one of {@link decodeRunEvents}. */
export function decodeLastEvent(
  seq: number,
  encoded: Uint8Array,
  at: { group: number; index: number },
): RunEvent {
  return decodeRunEvent(seq, unpackHistory(encoded).at(-1) ?? encoded, at);
}

/** The records of a row: one, or those of a packed history. @throws {MalformedBytesError} when that is none. */
export function unpackHistory(encoded: Uint8Array): readonly Uint8Array[] {
  if (encoded[0] !== TAG_PACKED) return [encoded];
  const records: Uint8Array[] = [];
  const cursor: Cursor = { bytes: encoded, at: 0 };
  while (cursor.at < encoded.length) {
    expectTag(cursor, TAG_PACKED);
    const length = readVarint(cursor, PACKED);
    const end = cursor.at + length;
    if (end > encoded.length) malformed(PACKED, `${length} bytes`, `${encoded.length - cursor.at}`);
    records.push(encoded.subarray(cursor.at, end));
    cursor.at = end;
  }
  return records;
}

function expectTag(cursor: Cursor, tag: number): void {
  const found = cursor.bytes[cursor.at];
  if (found !== tag) malformed(FIELD, `tag ${tag}`, `${found}`);
  cursor.at += 1;
}

function writeUint32(target: Uint8Array, at: number, value: number): void {
  target[at] = value & 0xff;
  target[at + 1] = (value >>> 8) & 0xff;
  target[at + 2] = (value >>> 16) & 0xff;
  target[at + 3] = value >>> 24;
}

function readUint32(bytes: Uint8Array, at: number): number {
  const byte = (offset: number): number => bytes[at + offset] ?? 0;
  return byte(0) + byte(1) * 0x100 + byte(2) * 0x10000 + byte(3) * 0x1000000;
}

// What is true of a run, as bits of one number: there may be a million of them asleep.

/** By name; a bit keeps its meaning for ever. */
export const RUN_FLAGS = {
  /** Its function has returned, and it takes no signal or update any more. */
  closing: 1,
  /** It is paused because the attempts of a step are used up; never without a pause. */
  exhausted: 2,
  /** Another run waits for its end: there is a row under `parent/`. */
  hasParent: 4,
  /** It can be found by attributes: there is a row under `attributes/`. */
  hasAttributes: 8,
  /** Requests go with it: there are rows under `held/`. */
  holdsRequests: 16,
  /** Its steps have written to streams: there are the rows of stream-keys.ts. */
  hasStreams: 32,
  /** It was forked into a queue. While `$start` is pending, its function consumes no event after `parkedThrough`. */
  queuedFork: 64,
  /** Its row under `parent/` names another run than its start does: a fork has adopted it, or its parent has continued as new. */
  changedParent: 128,
  /** It was forked with open children. Each is a pending operation without a `child` until it is adopted. */
  adoptsChildren: 256,
} as const;

/** One of them. */
export type RunFlag = keyof typeof RUN_FLAGS;
