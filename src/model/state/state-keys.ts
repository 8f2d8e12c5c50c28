/**
 * Keys of a group's state, without the prefix that storage adds. `<run>` stands for
 * `<workflow id>NUL<run number>`.
 *
 * ```
 * machine                                   clock of the machine
 * hold                                      present while a restored or copied cluster is held
 * environment                               the option `environment` of a log in PostgreSQL
 * retention                                 retention in force, once it has differed from the
 *                                           default
 * archived                                  number of archived runs, in decimal, unless it is 0
 * members                                   nodes of the group
 * published/<node id>                       definitions that a member can run
 * head/<workflow id>NUL                     newest run of a workflow id
 * run/<run>                                 run record
 * history/<run>/<seq>                       history event, or all events through seq
 * operation/<run>/<key>                     pending operation
 * timer/<deadline>/<run>/<key>              pending operation by deadline; no value
 * parent/<run>                              parent of a run
 * nextStart/<run>                           newest start that has given its signal to an active run
 * outbox/<run>/<key>                        pending call from an ended run to another run
 * request/<workflow id>NUL<request id in hex>
 *                                           first outcome of a request
 * held/<run>/<request id in hex>            requests retained with a run; no value
 * queue/<name>                              settings of a queue
 * queueCycle/<name>                         position of its next start in the cycle of ten
 * queueStarts/<name>NUL<machine time>       number of its runs started at that time
 * requestTime/<machine time>/<workflow id>NUL<request id in hex>
 *                                           requests by age; no value
 * status/<status>/<started at>/<run>        runs by status and start; no value
 * status/<status>0                          fence after the runs of a status; no value
 * dismissal/<run>                           reason for which a run was dismissed, in UTF-8
 * owed/<key under status/>                  ended runs that owe a compensation (no value) or
 *                                           something else (one byte)
 * verdict/<key under status/>               ended runs whose messages wait for the leader's
 *                                           verdict; no value
 * attributes/<run>                          attributes of a run
 * attribute/<name>NUL<value>NUL<started at>/<run>
 *                                           runs by attribute and start; no value
 * closed/<closed at>/<run>                  ended runs by their end; no value
 * expiry/<expires at>/<run>                 ended runs with a retention of their own; no value
 * id/<key under closed/ or expiry/>         deleted runs that keep their id taken; no value
 * ```
 *
 * The keys of streams are in stream-commands.ts.
 *
 * An ended run is either under `closed/` or under `expiry/`, and a request under `requestTime/` or
 * under `held/`. That stored name means "retained with a run", and is unrelated to the row `hold`.
 *
 * Invariants: ids contain no control characters, so U+0000 terminates an id and the keys of two ids
 * never interleave. A number is its count of hex digits followed by those digits, so the strings
 * sort like the numbers. Keys, including their workflow ids, are ordered by their UTF-8 bytes.
 */
import { hexOfId } from "../../util/bytes/slab.ts";
import type { RunStatusName } from "../base/names.ts";
import {
  below,
  END_OF_ID,
  malformedKey,
  orderedNumber,
  parseNumber,
  upperBound,
} from "./key-parts.ts";
import type { KeyRange } from "./state-reader.ts";

/** Identifies a run in keys. */
export interface RunName {
  readonly workflowId: string;
  /** From 1. */
  readonly runNumber: number;
}

/** Key of the MachineRecord. */
export const MACHINE_KEY = "machine";
/** Key of the HoldRecord. */
export const HOLD_KEY = "hold";
/** Key of the cluster's environment. */
export const ENVIRONMENT_KEY = "environment";
/** Key of the stored retention. */
export const RETENTION_KEY = "retention";
/** Key of the number of archived runs. */
export const ARCHIVED_KEY = "archived";
/** Key of the MembersRecord. */
export const MEMBERS_KEY = "members";

/** Key of a member's published definitions. */
export function publishedKey(nodeId: string): string {
  return `published/${nodeId}`;
}

/** Key of the newest run's number. */
export function headKey(workflowId: string): string {
  return `head/${workflowId}${END_OF_ID}`;
}

/** The heads of all workflow ids, in the order of the ids. */
export function allHeads(): KeyRange {
  return below("head/");
}

/** Key of a run record. */
export function runKey(run: RunName): string {
  return `run/${runPart(run)}`;
}

/** Key of the reason for which a run was dismissed. */
export function dismissalKey(run: RunName): string {
  return `dismissal/${runPart(run)}`;
}

/** Key of a run whose messages wait for a verdict, from its status key. */
export function verdictKey(keyOfStatus: string): string {
  return `verdict/${keyOfStatus}`;
}

/** All runs whose messages wait for a verdict. */
export function allDueVerdicts(): KeyRange {
  return below(verdictKey(""));
}

/** Key of a run that owes a compensation, from its status key. */
export function owedKey(keyOfStatus: string): string {
  return `owed/${keyOfStatus}`;
}

/** All runs that owe a compensation. */
export function allOwing(): KeyRange {
  return below(owedKey(""));
}

/** Key of one history event, or of a whole history of which it is the last. */
export function historyKey(run: RunName, seq: number): string {
  return historyPrefix(run) + orderedNumber(seq);
}

/** Key prefix of a history; an ordered number follows. */
export function historyPrefix(run: RunName): string {
  return `history/${runPart(run)}/`;
}

/** Key of a pending operation. */
export function operationStateKey(run: RunName, key: string): string {
  return keyInRun("operation", run, key);
}

/** Families of rows of which a run may have many. */
export type RowsOfRun = "operation" | "outbox" | "held";

/** Key of one of a run's rows in a family. */
export function keyInRun(family: RowsOfRun, run: RunName, key: string): string {
  return `${family}/${runPart(run)}/${key}`;
}

/** Parses a key from `keyInRun`. @throws {MalformedBytesError} if it is malformed. */
export function parseKeyInRun(family: RowsOfRun, key: string): RunName & { key: string } {
  // oxlint-disable-next-line no-control-regex -- U+0000 is what ends an id
  const parts = /^(\w+)\/([^\0]+)\0([0-9a-f]+)\/(.*)$/su.exec(key);
  if (parts?.[1] !== family) throw malformedKey(key);
  return {
    workflowId: parts[2] ?? "",
    runNumber: parseNumber(parts[3], key),
    key: parts[4] ?? "",
  };
}

/** Key of a request that is retained with a run. */
export function heldKey(run: RunName, requestId: Uint8Array): string {
  return keyInRun("held", run, hexOfId(requestId));
}

/** The requests that are retained with a run. */
export function heldOf(run: RunName): KeyRange {
  return below(keyInRun("held", run, ""));
}

/**
 * Returns the request id in a key under `held/`.
 * @throws {MalformedBytesError} if the key is malformed.
 */
export function parseHeldKey(key: string): Uint8Array {
  const { key: hex } = parseKeyInRun("held", key);
  if (!/^[0-9a-f]{32}$/u.test(hex)) throw malformedKey(key);
  return bytesOf(hex);
}

/** Key of a pending operation in the order of deadlines. */
export function timerKey(
  run: RunName,
  { deadline, key }: { deadline: number; key: string },
): string {
  return `timer/${orderedNumber(deadline)}/${runPart(run)}/${key}`;
}

/** Key of the outcome of a request. */
export function requestKey(workflowId: string, requestId: Uint8Array): string {
  return `request/${workflowId}${END_OF_ID}${hexOfId(requestId)}`;
}

/** Key of a request in the order of machine times. */
export function requestTimeKey(
  machineTime: number,
  { workflowId, requestId }: { workflowId: string; requestId: Uint8Array },
): string {
  return `requestTime/${orderedNumber(machineTime)}/${workflowId}${END_OF_ID}${hexOfId(requestId)}`;
}

/** Key of an ended run without a retention of its own, in the order of ends. */
export function closedKey(run: RunName, closedAt: number): string {
  return `closed/${orderedNumber(closedAt)}/${runPart(run)}`;
}

/** Key of an ended run with a retention of its own, in order of expiry. */
export function expiryKey(run: RunName, expiresAt: number): string {
  return `expiry/${orderedNumber(expiresAt)}/${runPart(run)}`;
}

/** Key of a taken id, from the key that its run had under `closed/` or `expiry/`. */
export function takenIdKey(keyOfEnded: string): string {
  return `id/${keyOfEnded}`;
}

/** The taken ids whose runs were in a range under `closed/` or `expiry/`. */
export function takenIdsIn({ gte, lt }: KeyRange): KeyRange {
  return { gte: takenIdKey(gte), lt: takenIdKey(lt) };
}

/** Parses the key of a taken id. @throws {MalformedBytesError} if it is malformed. */
export function parseTakenIdKey(key: string): RunName {
  const { workflowId, runNumber } = parseEndedKey(key.slice(takenIdKey("").length));
  return { workflowId, runNumber };
}

/** The ends of the ids of the first runs, which nearly all keys have. */
const FIRST_RUNS = Array.from({ length: 16 }, (_, number) => END_OF_ID + orderedNumber(number));

/**
 * Returns the part of a key that names a run. Each concatenation allocates, so this has only one.
 */
function runPart({ workflowId, runNumber }: RunName): string {
  return workflowId + (FIRST_RUNS[runNumber] ?? END_OF_ID + orderedNumber(runNumber));
}

/** Key of a run in the order of start within its status. */
export function statusKey(
  run: RunName,
  { status, startedAt }: { status: RunStatusName; startedAt: number },
): string {
  return `status/${status}/${orderedNumber(startedAt)}/${runPart(run)}`;
}

/**
 * Returns the position of a run in start order, which is the suffix of its keys in several indexes.
 * It never changes.
 */
export function runPosition(run: RunName & { readonly startedAt: number }): string {
  return `${orderedNumber(run.startedAt)}/${runPart(run)}`;
}

/** All run records of a workflow id, oldest run first. */
export function runsOf(workflowId: string): KeyRange {
  return below(`run/${workflowId}${END_OF_ID}`);
}

/** The history of a run from seq `from` through `through`; the whole of it without bounds. */
export function historyOf(
  run: RunName,
  { from = 0, through = Number.MAX_SAFE_INTEGER }: { from?: number; through?: number } = {},
): KeyRange {
  return {
    gte: historyKey(run, from),
    // The smallest key after the row of `through`.
    lt: `${historyKey(run, through)}${END_OF_ID}`,
  };
}

/** The pending operations of a run. */
export function operationsOf(run: RunName): KeyRange {
  return below(operationStateKey(run, ""));
}

/** The pending operations of all runs, run by run. */
export function allOperations(): KeyRange {
  return below("operation/");
}

/** Pending operations whose deadline is `through` or before, earliest first. */
export function timersThrough(through: number): KeyRange {
  return { gte: "timer/", lt: upperBound(`timer/${orderedNumber(through)}/`) };
}

/** All pending operations by deadline. */
export function allTimers(): KeyRange {
  return below("timer/");
}

/** Stored requests of a workflow id. */
export function requestsOf(workflowId: string): KeyRange {
  return below(`request/${workflowId}${END_OF_ID}`);
}

/** All stored requests, ordered by workflow id. */
export function allRequests(): KeyRange {
  return below("request/");
}

/**
 * Returns the workflow id in the key of a head or a request.
 * @throws {MalformedBytesError} if it has none.
 */
export function parseWorkflowId(key: string): string {
  const start = key.indexOf("/") + 1;
  const end = key.indexOf(END_OF_ID);
  if (start > 0 && end > start) return key.slice(start, end);
  throw malformedKey(key);
}

/** Runs of one status, oldest first; `status/running` is what a host loads when it opens. */
export function runsWithStatus(status: RunStatusName): KeyRange {
  return below(`status/${status}/`);
}

/** Requests that were applied before a machine time, oldest first. */
export function requestsBefore(machineTime: number): KeyRange {
  return { gte: "requestTime/", lt: `requestTime/${orderedNumber(machineTime)}/` };
}

/**
 * Ended runs without a retention of their own whose end is before `before`, or all of them; oldest
 * end first.
 */
export function closedBefore(before: number | null = null): KeyRange {
  if (before === null) return below("closed/");
  return { gte: "closed/", lt: `closed/${orderedNumber(before)}/` };
}

/**
 * Ended runs whose own retention expires before `before`, or all with their own retention; earliest
 * expiry first.
 */
export function expiresBefore(before: number | null = null): KeyRange {
  if (before === null) return below("expiry/");
  return { gte: "expiry/", lt: `expiry/${orderedNumber(before)}/` };
}

/** Ended runs that expire from `from` on, and before `before` if that is not null. */
export function expiresBetween(from: number, before: number | null): KeyRange {
  const { lt } = expiresBefore(before);
  return { gte: `expiry/${orderedNumber(from)}/`, lt };
}

/** A span of start times. With `below`, only the positions before that one. */
export interface PositionSpan {
  readonly startedFrom: number | null;
  readonly startedBefore: number | null;
  readonly below: string | null;
}

/** Runs of one status whose positions are within a span. */
export function statusRange(status: RunStatusName, span: PositionSpan): KeyRange {
  return positionsWithin(`status/${status}/`, span);
}

/** The key after those of all runs of a status. */
export function fenceKey(status: RunStatusName): string {
  return upperBound(`status/${status}/`);
}

/** Keys that consist of `prefix` and a position within a span. */
export function positionsWithin(prefix: string, span: PositionSpan): KeyRange {
  const gte = span.startedFrom === null ? prefix : `${prefix}${orderedNumber(span.startedFrom)}/`;
  const { startedBefore, below: place } = span;
  // A cursor is always within the span that it was created for.
  if (place !== null) return { gte, lt: `${prefix}${place}` };
  if (startedBefore === null) return { gte, lt: upperBound(prefix) };
  return { gte, lt: `${prefix}${orderedNumber(startedBefore)}/` };
}

/** Strips the status from a status key, leaving the run's position in start order. */
export function positionOfStatusKey(key: string): string {
  return key.slice(key.indexOf("/", "status/".length) + 1);
}

/** Parses a status key. @throws {MalformedBytesError} if it is malformed. */
export function parseStatusKey(key: string): RunName & { startedAt: number } {
  // oxlint-disable-next-line no-control-regex -- U+0000 is what ends an id
  const parts = /^status\/\w+\/([0-9a-f]+)\/([^\0]+)\0([0-9a-f]+)$/u.exec(key);
  return {
    startedAt: parseNumber(parts?.[1], key),
    workflowId: parts?.[2] ?? "",
    runNumber: parseNumber(parts?.[3], key),
  };
}

/** Parses a timer key. @throws {MalformedBytesError} if it is malformed. */
export function parseTimerKey(key: string): RunName & { deadline: number; key: string } {
  // oxlint-disable-next-line no-control-regex -- U+0000 is what ends an id
  const parts = /^timer\/([0-9a-f]+)\/([^\0]+)\0([0-9a-f]+)\/(.*)$/su.exec(key);
  return {
    deadline: parseNumber(parts?.[1], key),
    workflowId: parts?.[2] ?? "",
    runNumber: parseNumber(parts?.[3], key),
    key: parts?.[4] ?? "",
  };
}

/** Parses the key of a pending operation. @throws {MalformedBytesError} if it is malformed. */
export function parseOperationStateKey(key: string): RunName & { key: string } {
  return parseKeyInRun("operation", key);
}

/** Parses the key of a run record. @throws {MalformedBytesError} if it is malformed. */
export function parseRunKey(key: string): RunName {
  // oxlint-disable-next-line no-control-regex -- U+0000 is what ends an id
  const parts = /^run\/([^\0]+)\0([0-9a-f]+)$/u.exec(key);
  return { workflowId: parts?.[1] ?? "", runNumber: parseNumber(parts?.[2], key) };
}

/** Parses a history key. @throws {MalformedBytesError} if it is malformed. */
export function parseHistoryKey(key: string): RunName & { seq: number } {
  // oxlint-disable-next-line no-control-regex -- U+0000 is what ends an id
  const parts = /^history\/([^\0]+)\0([0-9a-f]+)\/([0-9a-f]+)$/u.exec(key);
  return {
    workflowId: parts?.[1] ?? "",
    runNumber: parseNumber(parts?.[2], key),
    seq: parseNumber(parts?.[3], key),
  };
}

/** Parses a key under `closed/` or `expiry/`. @throws {MalformedBytesError} if it is malformed. */
export function parseEndedKey(key: string): RunName & { time: number } {
  // oxlint-disable-next-line no-control-regex -- U+0000 is what ends an id
  const parts = /^(?:closed|expiry)\/([0-9a-f]+)\/([^\0]+)\0([0-9a-f]+)$/u.exec(key);
  return {
    time: parseNumber(parts?.[1], key),
    workflowId: parts?.[2] ?? "",
    runNumber: parseNumber(parts?.[3], key),
  };
}

/** Parses a key under `requestTime/`. @throws {MalformedBytesError} if it is malformed. */
export function parseRequestTimeKey(key: string): {
  machineTime: number;
  workflowId: string;
  requestId: Uint8Array;
} {
  // oxlint-disable-next-line no-control-regex -- U+0000 is what ends an id
  const parts = /^requestTime\/([0-9a-f]+)\/([^\0]+)\0([0-9a-f]{32})$/u.exec(key);
  return {
    machineTime: parseNumber(parts?.[1], key),
    workflowId: parts?.[2] ?? "",
    requestId: bytesOf(parts?.[3] ?? ""),
  };
}

function bytesOf(hex: string): Uint8Array {
  return Uint8Array.from(hex.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));
}
