/** Queues: where runs wait to begin, what they are limited by, and the commands about them. */

import { raftwork } from "../gen/raftwork.js";
import type { RunRef } from "./command.ts";
import { commandForm, type FormsOf, refFromWire } from "./command-form.ts";
import { below, END_OF_ID, malformedKey, orderedNumber, parseNumber } from "./key-parts.ts";
import { ADMIT_RUNS_MAX } from "./limits.ts";
import type { KeyRange } from "./state-reader.ts";
import { decodeWith, flag, id, malformed, name, someUint64, text, uint32, uint64 } from "./wire.ts";

/** So many starts in any span of that length. */
export interface QueueRate {
  readonly limit: number;
  readonly perMs: number;
}

/** What the runs of a queue are limited by. What is absent is no limit. */
export interface QueueLimits {
  /** Runs that have a place at the same time. */
  readonly concurrency?: number | undefined;
  readonly rate?: QueueRate | undefined;
  /** The same for the runs of one key. */
  readonly keyConcurrency?: number | undefined;
  readonly keyRate?: QueueRate | undefined;
}

/** Where a run waits, or has its place once its function has been called. */
export interface Place {
  readonly queue: string;
  /** Runs of one key have limits of their own, and take turns with those of others; "" for all that have none. */
  readonly key: string;
  /** The highest goes first. */
  readonly priority: number;
}

/** Runs that wait in a queue get their places: the function of each is called. An event in the history of each, without `runs` there. */
export interface Admit {
  readonly type: "Admit";
  readonly queue: string;
  /** Bounded as limits.ts says. */
  readonly runs: readonly RunRef[];
  /** For how long it has to be known when they began, in ms of machine time; 0 for not at all. */
  readonly windowMs: number;
}

/** Somebody outside changes a queue. */
export interface QueueSet {
  readonly type: "QueueSet";
  readonly name: string;
  readonly requestId: Uint8Array;
  /** Undefined: as it is. */
  readonly isPaused?: boolean | undefined;
  /** In the place of those that the code has; null: those of the code hold again; undefined: as they are. */
  readonly limits?: QueueLimits | null | undefined;
}

// Commands and records of queues, to bytes and back.

/** QueueSet.pause: the place of each in this list. */
const PAUSES: readonly (boolean | undefined)[] = [undefined, true, false];

/** By type. */
export const QUEUE_FORMS: FormsOf<Admit | QueueSet> = {
  Admit: commandForm(32, "admit", {
    message: raftwork.Admit,
    toWire: ({ queue, runs, windowMs }: Admit) => ({
      queue,
      runs: runs.map(({ workflowId, runId }) => ({ workflowId, runId })),
      windowMs: windowMs || null,
    }),
    fromWire: admitFromWire,
  }),
  QueueSet: commandForm(35, "queueSet", {
    message: raftwork.QueueSet,
    toWire: ({ isPaused, limits, ...rest }: QueueSet) => ({
      ...rest,
      pause: PAUSES.indexOf(isPaused) || null,
      limits: limits ? limitsToWire(limits) : null,
      resetsLimits: limits === null ? true : null,
    }),
    fromWire: queueSetFromWire,
  }),
};

function admitFromWire(wire: raftwork.Admit.$Properties): Admit {
  const runs = wire.runs ?? [];
  if (runs.length > ADMIT_RUNS_MAX) {
    malformed("Admit.runs", `at most ${ADMIT_RUNS_MAX}`, `${runs.length}`);
  }
  return {
    type: "Admit",
    queue: name(wire.queue, "Admit.queue"),
    runs: runs.map((run) => refFromWire(run, "Admit.runs")),
    windowMs: uint64(wire.windowMs, "Admit.windowMs"),
  };
}

function queueSetFromWire(wire: raftwork.QueueSet.$Properties): QueueSet {
  const pause = uint32(wire.pause, "QueueSet.pause");
  if (pause >= PAUSES.length) malformed("QueueSet.pause", "0 to 2", `${pause}`);
  const isPaused = PAUSES[pause];
  const resets = flag(wire.resetsLimits, "QueueSet.resetsLimits");
  return {
    type: "QueueSet",
    name: name(wire.name, "QueueSet.name"),
    requestId: id(wire.requestId, "QueueSet.requestId"),
    ...(isPaused === undefined ? null : { isPaused }),
    ...(wire.limits ? { limits: limitsFromWire(wire.limits) } : resets ? { limits: null } : null),
  };
}

function limitsToWire(limits: QueueLimits): raftwork.QueueLimits.$Properties {
  return {
    concurrency: limits.concurrency ?? null,
    rate: limits.rate ?? null,
    keyConcurrency: limits.keyConcurrency ?? null,
    keyRate: limits.keyRate ?? null,
  };
}

function limitsFromWire(wire: raftwork.QueueLimits.$Properties): QueueLimits {
  const concurrency = someUint64(wire.concurrency, "QueueLimits.concurrency");
  const rate = rateFromWire(wire.rate, "QueueLimits.rate");
  const keyConcurrency = someUint64(wire.keyConcurrency, "QueueLimits.keyConcurrency");
  const keyRate = rateFromWire(wire.keyRate, "QueueLimits.keyRate");
  return {
    ...(concurrency === null ? null : { concurrency }),
    ...(rate === null ? null : { rate }),
    ...(keyConcurrency === null ? null : { keyConcurrency }),
    ...(keyRate === null ? null : { keyRate }),
  };
}

function rateFromWire(
  wire: raftwork.QueueRate.$Properties | null | undefined,
  field: string,
): QueueRate | null {
  if (!wire) return null;
  const limit = someUint64(wire.limit, `${field}.limit`);
  const perMs = someUint64(wire.perMs, `${field}.perMs`);
  return limit === null || perMs === null
    ? malformed(field, "a limit and a span of at least 1", `${limit ?? 0} in ${perMs ?? 0} ms`)
    : { limit, perMs };
}

/** A place as it stands in a start and in the row of an operation. @throws {MalformedBytesError} when it is none. */
export function placeFromWire(wire: raftwork.Place.$Properties): Place {
  const priority: unknown = wire.priority ?? 0;
  return {
    queue: name(wire.queue, "Place.queue"),
    key: text(wire.key, "Place.key"),
    priority: Number.isFinite(priority)
      ? (priority as number)
      : malformed("Place.priority", "a finite number", String(priority)),
  };
}

/** Writes a place. */
export function placeToWire({ queue, key, priority }: Place): raftwork.Place.$Properties {
  return { queue, key: key || null, priority: priority || null };
}

/** What somebody has set of a queue. */
export interface QueueRecord {
  readonly isPaused: boolean;
  /** In the place of those that the code has; null when those hold. */
  readonly limits: QueueLimits | null;
}

/** The bytes of what is set of a queue. */
export function encodeQueueRecord({ isPaused, limits }: QueueRecord): Uint8Array {
  return raftwork.QueueRecord.encode({
    isPaused: isPaused || null,
    limits: limits === null ? null : limitsToWire(limits),
  }).finish();
}

/** Reads what is set of a queue. @throws {MalformedBytesError} when the bytes are none. */
export function decodeQueueRecord(encoded: Uint8Array): QueueRecord {
  const wire = decodeWith("QueueRecord", () => raftwork.QueueRecord.decode(encoded));
  return {
    isPaused: flag(wire.isPaused, "QueueRecord.isPaused"),
    limits: wire.limits ? limitsFromWire(wire.limits) : null,
  };
}

/** Runs that have begun at one machine time, by key. */
export type StartCounts = ReadonlyMap<string, number>;

/** The bytes of starts of one machine time. */
export function encodeQueueStarts(counts: StartCounts): Uint8Array {
  return raftwork.QueueStartsRecord.encode({
    keys: [...counts.keys()],
    counts: [...counts.values()],
  }).finish();
}

/** Reads starts of one machine time. @throws {MalformedBytesError} when the bytes are none. */
export function decodeQueueStarts(encoded: Uint8Array): StartCounts {
  const wire = decodeWith("QueueStartsRecord", () => raftwork.QueueStartsRecord.decode(encoded));
  const { keys, counts } = wire;
  if (keys.length !== counts.length) {
    malformed("QueueStartsRecord", "a count for each key", `${counts.length} for ${keys.length}`);
  }
  const read = keys.map((key, at): [string, number] => [
    text(key, "QueueStartsRecord.keys"),
    uint64(counts[at], "QueueStartsRecord.counts"),
  ]);
  return new Map(read);
}

// Keys of queues, beside those of state-keys.ts.

/** Key of what somebody has set of a queue. */
export function queueKey(name: string): string {
  return `queue/${name}`;
}

/** What somebody has set of queues. */
export function allQueues(): KeyRange {
  return below("queue/");
}

/** The queue that such a key names. */
export function parseQueueKey(key: string): string {
  return key.slice("queue/".length);
}

/** Key of the runs of a queue that have begun at one machine time. */
export function queueStartsKey(name: string, machineTime: number): string {
  return `queueStarts/${name}${END_OF_ID}${orderedNumber(machineTime)}`;
}

/** The same of all queues, the oldest of each first. */
export function allQueueStarts(): KeyRange {
  return below("queueStarts/");
}

/** What such a key says. @throws {MalformedBytesError} when it is none. */
export function parseQueueStartsKey(key: string): { name: string; machineTime: number } {
  const end = key.indexOf(END_OF_ID);
  if (end < 0) throw malformedKey(key);
  const machineTime = parseNumber(key.slice(end + 1), key);
  return { name: key.slice("queueStarts/".length, end), machineTime };
}

/** Under which workflow id changes of a queue are kept as requests. Their ids are random, so none is a run's of that name. */
export function queueRequests(name: string): string {
  return `queue:${name}`;
}
