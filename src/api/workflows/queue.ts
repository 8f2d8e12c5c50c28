/** Queues: cluster-wide concurrency and rate limits for runs and steps. */
import { InvalidArgumentError } from "../../errors/index.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import type {
  QueueLimits,
  QueueOverrides,
  QueueRate,
} from "../../model/commands/queue-commands.ts";
import { type Duration, parseDuration } from "../../util/text/duration.ts";
import { describeValue, optionsObject } from "../options.ts";

/** Rate limit: at most `limit` starts in any window of length `per`. */
export interface RateOptions {
  readonly limit: number;
  /** Length of the window, such as `"1s"` or `"1h"`. */
  readonly per: Duration;
}

/** Limits of a queue, across all nodes. */
export interface QueueLimitOptions {
  /** Maximum number of runs or steps in progress at a time. @defaultValue no limit */
  readonly concurrency?: number | undefined;
  /** Maximum number of starts per time window. @defaultValue no limit */
  readonly rate?: RateOptions | undefined;
  /**
   * Limits for the runs or steps of each `queueKey`. Runs without a key count as one key; steps
   * without one are not limited by this.
   * @defaultValue no limit
   */
  readonly perKey?:
    | {
        readonly concurrency?: number | undefined;
        readonly rate?: RateOptions | undefined;
      }
    | undefined;
}

/** The limits that `queue.update` changes. `null` lifts a limit, and an omitted one is kept. */
export interface QueueLimitChanges {
  readonly concurrency?: number | null | undefined;
  readonly rate?: RateOptions | null | undefined;
  /** `null` lifts both limits of the keys. */
  readonly perKey?: Omit<QueueLimitChanges, "perKey"> | null | undefined;
}

/** Options of `defineQueue`. */
export interface QueueOptions extends QueueLimitOptions {
  /**
   * Name of the queue. Runs whose queues have the same name share the limits, whichever workflow
   * they belong to, and so do steps.
   */
  readonly name: string;
}

/** Limits that workflows and steps can share; see {@link defineQueue}. */
export interface Queue extends QueueOptions {}

/**
 * Defines cluster-wide limits for workflow runs or steps. The leader enforces them across all
 * nodes, and the queue needs no registration. Runs and steps of one queue are counted separately.
 *
 * Limits on runs, and `perKey` on steps, hold even if nodes die. Other limits on steps may be
 * exceeded after a leader dies, while the steps that it started in its last second overlap with new
 * ones.
 * @throws {InvalidArgumentError} naming the invalid option.
 *
 * @example
 * ```ts
 * const provider = defineQueue({ name: "provider", concurrency: 5 });
 * await ctx.step("charge", () => payments.charge(order), { queue: provider });
 * ```
 */
export function defineQueue(options: QueueOptions): Queue {
  checkQueue(options, "defineQueue");
  return Object.freeze({ ...options });
}

/** A validated queue. */
export interface CheckedQueue {
  readonly name: string;
  readonly limits: QueueLimits;
}

const LIMIT_KEYS = ["concurrency", "rate", "perKey"];
const KEYS = { known: ["name", ...LIMIT_KEYS] };

/** Validates a queue. @throws {InvalidArgumentError} naming the invalid option. */
export function checkQueue(options: Queue, field: string): CheckedQueue {
  const { name, ...limits } = optionsObject(field, options, KEYS);
  assertWellFormed(name, `${field}.name`);
  return { name, limits: checkLimits(limits, field) };
}

/**
 * Validates the limits of a queue.
 * @throws {InvalidArgumentError} if a limit is invalid or none is set.
 */
export function checkLimits(options: QueueLimitOptions, field: string): QueueLimits {
  const { concurrency, rate, perKey } = optionsObject(field, options, { known: LIMIT_KEYS });
  const known = ["concurrency", "rate"];
  const keyLimits = optionsObject(`${field}.perKey`, perKey, { known });
  const limits = {
    ...(concurrency === undefined
      ? null
      : { concurrency: count(concurrency, `${field}.concurrency`) }),
    ...(rate === undefined ? null : { rate: checkRate(rate, `${field}.rate`) }),
    ...(keyLimits.concurrency === undefined
      ? null
      : { keyConcurrency: count(keyLimits.concurrency, `${field}.perKey.concurrency`) }),
    ...(keyLimits.rate === undefined
      ? null
      : { keyRate: checkRate(keyLimits.rate, `${field}.perKey.rate`) }),
  };
  if (Object.keys(limits).length > 0) return limits;
  const expected = "set, unless rate or perKey is";
  throw new InvalidArgumentError({ field: `${field}.concurrency`, expected, found: "none" });
}

/**
 * Validates a change of limits.
 * @throws {InvalidArgumentError} if a limit is invalid or none is named.
 */
export function checkLimitChanges(changes: QueueLimitChanges, field: string): QueueOverrides {
  const { concurrency, rate, perKey } = optionsObject(field, changes, { known: LIMIT_KEYS });
  const keyLimits =
    perKey === null
      ? { concurrency: null, rate: null }
      : optionsObject(`${field}.perKey`, perKey, { known: ["concurrency", "rate"] });
  const checked = <In, Out>(
    limit: In | null | undefined,
    name: string,
    check: (limit: In, field: string) => Out,
  ) => (limit === undefined ? undefined : limit === null ? null : check(limit, `${field}.${name}`));
  const named = Object.entries({
    concurrency: checked(concurrency, "concurrency", count),
    rate: checked(rate, "rate", checkRate),
    keyConcurrency: checked(keyLimits.concurrency, "perKey.concurrency", count),
    keyRate: checked(keyLimits.rate, "perKey.rate", checkRate),
  }).filter(([, limit]) => limit !== undefined);
  if (named.length > 0) return Object.fromEntries(named);
  const expected = "set, unless rate or perKey is";
  throw new InvalidArgumentError({ field: `${field}.concurrency`, expected, found: "none" });
}

/** Converts limits back to their public form; null stays null. */
export function shownLimits(limits: QueueLimits | null): QueueLimitOptions | null;
export function shownLimits(limits: QueueOverrides | null): QueueLimitChanges | null;
export function shownLimits(limits: QueueOverrides | null): QueueLimitChanges | null {
  if (limits === null) return null;
  const { concurrency, rate, keyConcurrency, keyRate } = limits;
  const toRateOptions = (one: QueueRate | null): RateOptions | null =>
    one && { limit: one.limit, per: one.perMs };
  const perKey = {
    ...(keyConcurrency === undefined ? null : { concurrency: keyConcurrency }),
    ...(keyRate === undefined ? null : { rate: toRateOptions(keyRate) }),
  };
  return {
    ...(concurrency === undefined ? null : { concurrency }),
    ...(rate === undefined ? null : { rate: toRateOptions(rate) }),
    ...(Object.keys(perKey).length === 0 ? null : { perKey }),
  };
}

/** A queue of a step. */
export interface StepQueue extends QueueLimits {
  readonly name: string;
}

/**
 * A step queue with which a graph's run limits its copies of the state. Its steps share this
 * object, so they all see a new limit. A step joins it before each attempt, and only while
 * `isNeeded`, because each queue in which steps wait costs the leader time.
 */
export interface RunStepQueue extends StepQueue {
  concurrency: number;
  isNeeded: boolean;
  /** The queue that a step joins instead after it has failed. @defaultValue this one */
  readonly forRetries?: RunStepQueue;
}

/** Returns true for the queue of a single run, false for one that users define. */
export function isOfRun(queue: StepQueue): queue is RunStepQueue {
  return "isNeeded" in queue;
}

/** Validates the queues of a step. @throws {InvalidArgumentError} naming the invalid queue. */
export function checkStepQueues(
  input: Queue | readonly Queue[] | undefined,
  field: string,
): readonly StepQueue[] {
  if (input === undefined) return NONE;
  if (!Array.isArray(input)) return [stepQueue(input as Queue, field)];
  return Array.from(input as readonly Queue[], (queue, at) => stepQueue(queue, `${field}[${at}]`));
}

function stepQueue(options: Queue, field: string): StepQueue {
  const { name, limits } = checkQueue(options, field);
  // No spread, which would take more memory for each waiting step.
  const { concurrency, rate, keyConcurrency, keyRate } = limits;
  return { name, concurrency, rate, keyConcurrency, keyRate };
}

/** Validates a rate. @throws {InvalidArgumentError} naming the field. */
export function checkRate(options: RateOptions, field: string): QueueRate {
  const { limit, per } = optionsObject(field, options, { known: ["limit", "per"] });
  const perMs = parseDuration(per, `${field}.per`);
  if (perMs > 0) return { limit: count(limit, `${field}.limit`), perMs };
  const expected = 'a time of at least 1 ms, such as "1s"';
  throw new InvalidArgumentError({ field: `${field}.per`, expected, found: `${perMs} ms` });
}

function count(value: number, field: string): number {
  if (Number.isSafeInteger(value) && value >= 1) return value;
  const expected = "a whole number of at least 1";
  throw new InvalidArgumentError({ field, expected, found: describeValue(value) });
}

const NONE: readonly StepQueue[] = [];
