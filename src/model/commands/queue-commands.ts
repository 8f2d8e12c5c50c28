/** Queues in which runs wait to start: their limits, commands, records and keys. */

import { raftwork } from "../../gen/raftwork.js";
import { below, END_OF_ID, malformedKey, orderedNumber, parseNumber } from "../state/key-parts.ts";
import type { KeyRange } from "../state/state-reader.ts";
import {
  type Conversion,
  list,
  type MessageCodec,
  messageCodec,
  nullable,
  optional,
} from "../wire/message-codec.ts";
import {
  decodeWith,
  flag,
  id,
  malformed,
  name,
  someUint64,
  text,
  uint32,
  uint64,
} from "../wire/wire.ts";
import type { RunRef } from "./command.ts";
import { commandForm, type FormsOf, refFromWire, tableForm } from "./command-form.ts";

/** At most `limit` starts in any window of `perMs`. */
export interface QueueRate {
  readonly limit: number;
  readonly perMs: number;
}

/** Limits of a queue. An absent field means no limit. */
export interface QueueLimits {
  /** Maximum number of admitted runs at a time. */
  readonly concurrency?: number | undefined;
  readonly rate?: QueueRate | undefined;
  /** The same for the runs of one key. */
  readonly keyConcurrency?: number | undefined;
  readonly keyRate?: QueueRate | undefined;
}

/** Limits that an operator has set. Null lifts a limit, and an absent field does not name it. */
export type QueueOverrides = { readonly [Name in keyof QueueLimits]?: QueueLimits[Name] | null };

/** In the order of the bits of `QueueLimits.unnamed`. */
const LIMIT_NAMES = ["concurrency", "rate", "keyConcurrency", "keyRate"] as const;

/** Overrides that lift every limit. */
export const ALL_LIFTED: QueueOverrides = Object.fromEntries(LIMIT_NAMES.map((one) => [one, null]));

/** Returns true if the overrides name every limit, as those of levels before 9 do. */
export function namesAllLimits(overrides: QueueOverrides): boolean {
  return LIMIT_NAMES.every((one) => overrides[one] !== undefined);
}

/** Returns the limits of a queue: those in the code, with the overrides. Null if it has neither. */
export function limitsInEffect(
  overrides: QueueOverrides | null,
  inCode: QueueLimits | undefined,
): QueueLimits | null {
  if (overrides === null) return inCode ?? null;
  return Object.fromEntries(
    Object.entries({ ...inCode, ...overrides }).filter(([, limit]) => limit !== null),
  );
}

/** The queue entry of a run that is waiting or admitted. */
export interface QueueEntry {
  readonly queue: string;
  /**
   * Runs of one key have their own limits, and take turns with other keys; "" for runs without a
   * key.
   */
  readonly key: string;
  /** The highest goes first. */
  readonly priority: number;
}

/**
 * Admits runs that wait in a queue, so that their functions are called. Each gets it as a history
 * event, without `runs`.
 */
export interface Admit {
  readonly type: "Admit";
  readonly queue: string;
  /** Bounded by limits.ts. */
  readonly runs: readonly RunRef[];
  /** How long their start times must be stored, in ms of machine time; 0 for not at all. */
  readonly windowMs: number;
  /**
   * Position of the queue's next start in its cycle, from 1, stored for the next leader. Undefined
   * leaves it unchanged.
   */
  readonly nextInCycle?: number | undefined;
  /**
   * Starts of steps, one key for each. They are stored like those of runs, in a queue that
   * `stepStartsQueue` names.
   */
  readonly stepKeys?: readonly string[] | undefined;
}

const STEP_STARTS = "raftwork:stepStarts:";

/**
 * Returns the name of the queue that stores the starts of all steps whose `rate` or `perKey.rate`
 * has this window.
 */
export function stepStartsQueue(windowMs: number): string {
  return `${STEP_STARTS}${windowMs}`;
}

/**
 * Returns the window of a queue that `stepStartsQueue` has named, in ms; undefined for a queue of
 * runs.
 */
export function stepStartsWindow(queue: string): number | undefined {
  return queue.startsWith(STEP_STARTS) ? Number(queue.slice(STEP_STARTS.length)) : undefined;
}

/** A caller changes the settings of a queue. */
export interface QueueSet {
  readonly type: "QueueSet";
  readonly name: string;
  readonly requestId: Uint8Array;
  /** Undefined leaves it unchanged. */
  readonly isPaused?: boolean | undefined;
  /**
   * Merged into the queue's overrides. Null removes them all, and undefined leaves them unchanged.
   */
  readonly limits?: QueueOverrides | null | undefined;
}

/** QueueSet.pause is an index into this list. */
const PAUSES: readonly (boolean | undefined)[] = [undefined, true, false];

const WIRE_LIMITS: MessageCodec<QueueLimits & { readonly unnamed?: number | undefined }> =
  messageCodec("QueueLimits", raftwork.QueueLimits, {
    concurrency: optional(uint64),
    rate: optional(rateFromWire),
    keyConcurrency: optional(uint64),
    keyRate: optional(rateFromWire),
    unnamed: optional(uint32),
  });

const LIMITS = {
  toWire: (overrides: QueueOverrides): object => {
    const bits = LIMIT_NAMES.map((one, at) => (overrides[one] === undefined ? 1 << at : 0));
    const unnamed = bits.reduce((all, bit) => all | bit) || undefined;
    return WIRE_LIMITS.toWire({ ...limitsInEffect(overrides, {}), unnamed });
  },
  fromWire: (wire: object): QueueOverrides => {
    const { unnamed = 0, ...limits } = WIRE_LIMITS.fromWire(wire);
    const named = LIMIT_NAMES.filter((_one, at) => (unnamed & (1 << at)) === 0);
    return Object.fromEntries(named.map((one) => [one, limits[one] ?? null]));
  },
} satisfies Conversion<QueueOverrides>;

/** Encodings of the queue commands, by type. */
export const QUEUE_FORMS: FormsOf<Admit | QueueSet> = {
  Admit: tableForm("Admit", {
    runs: list(refFromWire),
    queue: name,
    windowMs: uint64,
    nextInCycle: optional(uint32),
    stepKeys: optional(list(text)),
  }),
  QueueSet: commandForm("queueSet", {
    message: raftwork.QueueSet,
    toWire: ({ isPaused, limits, ...rest }: QueueSet) => ({
      ...rest,
      pause: PAUSES.indexOf(isPaused) || null,
      limits: limits ? LIMITS.toWire(limits) : null,
      resetsLimits: limits === null ? true : null,
    }),
    fromWire: queueSetFromWire,
  }),
};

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
    ...(wire.limits ? { limits: LIMITS.fromWire(wire.limits) } : resets ? { limits: null } : null),
  };
}

function rateFromWire(wire: raftwork.QueueRate.$Properties, field: string): QueueRate {
  const limit = someUint64(wire.limit, `${field}.limit`);
  const perMs = someUint64(wire.perMs, `${field}.perMs`);
  return limit === null || perMs === null
    ? malformed(field, "a limit and a span of at least 1", `${limit ?? 0} in ${perMs ?? 0} ms`)
    : { limit, perMs };
}

/**
 * Decodes the queue entry of a start or an operation row.
 * @throws {MalformedBytesError} if it is invalid.
 */
export function queueEntryFromWire(wire: raftwork.Place.$Properties): QueueEntry {
  const priority: unknown = wire.priority ?? 0;
  return {
    queue: name(wire.queue, "Place.queue"),
    key: text(wire.key, "Place.key"),
    priority: Number.isFinite(priority)
      ? (priority as number)
      : malformed("Place.priority", "a finite number", String(priority)),
  };
}

/** Encodes a queue entry. */
export function queueEntryToWire({ queue, key, priority }: QueueEntry): raftwork.Place.$Properties {
  return { queue, key: key || null, priority: priority || null };
}

/** The settings that an operator has made for a queue. */
export interface QueueRecord {
  readonly isPaused: boolean;
  /** Null if only the limits in the code apply. */
  readonly limits: QueueOverrides | null;
}

/** Encoding of the settings of a queue. */
export const QUEUE_RECORD_CODEC: MessageCodec<QueueRecord> = messageCodec(
  "QueueRecord",
  raftwork.QueueRecord,
  { isPaused: flag, limits: nullable(LIMITS) },
);

/** Encoding of a queue's position in its cycle of starts. */
export const QUEUE_CYCLE_CODEC: MessageCodec<{ readonly next: number }> = messageCodec(
  "QueueCycleRecord",
  raftwork.QueueCycleRecord,
  { next: uint32 },
);

/** Number of runs started at one machine time, by key. */
export type StartCounts = ReadonlyMap<string, number>;

/** Encodes the starts of one machine time. */
export function encodeQueueStarts(counts: StartCounts): Uint8Array {
  return raftwork.QueueStartsRecord.encode({
    keys: [...counts.keys()],
    counts: [...counts.values()],
  }).finish();
}

/** Decodes the starts of one machine time. @throws {MalformedBytesError} if they are malformed. */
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

// Keys of queues. state-keys.ts has the layout of all keys.

/** Key of a queue's settings. */
export function queueKey(name: string): string {
  return `queue/${name}`;
}

/** Key range of the settings of all queues. */
export function allQueues(): KeyRange {
  return below("queue/");
}

/** Returns the queue name in a settings key. */
export function parseQueueKey(key: string): string {
  return key.slice("queue/".length);
}

/** Key of a queue's position in its cycle of starts. */
export function queueCycleKey(name: string): string {
  return `queueCycle/${name}`;
}

/** Key of a queue's starts at one machine time. */
export function queueStartsKey(name: string, machineTime: number): string {
  return `queueStarts/${name}${END_OF_ID}${orderedNumber(machineTime)}`;
}

/** Key range of the starts of all queues, oldest first within each queue. */
export function allQueueStarts(): KeyRange {
  return below("queueStarts/");
}

/** Parses the key of a queue's starts. @throws {MalformedBytesError} if it is malformed. */
export function parseQueueStartsKey(key: string): { name: string; machineTime: number } {
  const end = key.indexOf(END_OF_ID);
  if (end < 0) throw malformedKey(key);
  const machineTime = parseNumber(key.slice(end + 1), key);
  return { name: key.slice("queueStarts/".length, end), machineTime };
}

/**
 * Returns the workflow id under which a queue's QueueSet requests are stored. Their ids are random,
 * so they cannot collide with those of a run of that name.
 */
export function queueRequests(name: string): string {
  return `queue:${name}`;
}
