/**
 * Retry policies: how often and when a failed step is retried. The decision is made once and
 * recorded as a command; it is never recomputed.
 */
import {
  InvalidArgumentError,
  RaftworkError,
  type RaftworkErrorOptions,
} from "../../errors/index.ts";
import { catchRejection, isThenable } from "../../util/base/thenable.ts";
import type { Random } from "../../util/system/random.ts";
import {
  DURATION_MS_MAX,
  type Duration,
  parseDuration,
  parseTimeLeft,
} from "../../util/text/duration.ts";
import { errorOf, failureOf, hasCode, matchesError, suppressedPartsOf } from "./failure.ts";
import { isInstance, read } from "./thrown.ts";

/** How a step is retried. */
export interface RetryPolicy {
  /** Total number of attempts, including the first; Infinity for no limit. @defaultValue 10 */
  maximumAttempts?: number | undefined;
  /** Delay after the first failure. @defaultValue 200 ms */
  initialInterval?: Duration | undefined;
  /** Factor by which the delay grows after each further failure; 1 or more. @defaultValue 2 */
  backoffCoefficient?: number | undefined;
  /** Maximum delay. @defaultValue 30 s, or `initialInterval` when that is longer */
  maximumInterval?: Duration | undefined;
  /** No attempt starts later than this after the call. @defaultValue no bound */
  maximumDuration?: Duration | undefined;
  /**
   * Randomizes the delay, so that many steps do not retry at once. `full` waits a random time up to
   * the delay, and `equal` waits at least half of it.
   * @defaultValue "equal"
   */
  jitter?: "none" | "full" | "equal" | undefined;
  /**
   * What happens when the attempts or `maximumDuration` are exhausted. With `fail`, the step fails.
   * With `park`, it stays pending, and its run needs attention, until an operator retries,
   * completes or fails it. With `pause`, its run is paused, and when the run is resumed the step
   * gets the same number of attempts again.
   * @defaultValue "fail"
   */
  whenExhausted?: "fail" | "park" | "pause" | undefined;
  /**
   * What happens when the step returns a value that cannot be stored or is too large. With `park`,
   * it is parked at once, so that an operator can complete it. It has had its effect, so only a
   * retry that asks for that repeats it. With `fail`, the step fails despite its effect.
   * @defaultValue "park"
   */
  whenUnstorable?: "fail" | "park" | undefined;
  /** Error classes or names. An error is not retried if it or one of its causes matches one. */
  nonRetryableErrors?:
    | ReadonlyArray<string | (abstract new (...args: never[]) => Error)>
    | undefined;
  /**
   * Called after a failure, on the node that ran the attempt. If it returns false or throws, the
   * step is not retried. It must not be async.
   */
  shouldRetry?: ((error: Error, attempt: number) => boolean) | undefined;
}

/** A validated policy with defaults filled in. */
export interface ResolvedRetryPolicy {
  readonly maximumAttempts: number;
  readonly initialIntervalMs: number;
  readonly backoffCoefficient: number;
  readonly maximumIntervalMs: number;
  /** Null for no bound. */
  readonly maximumDurationMs: number | null;
  readonly jitter: "none" | "full" | "equal";
  readonly whenExhausted: "fail" | "park" | "pause";
  readonly whenUnstorable: "fail" | "park";
  readonly nonRetryableErrors: ReadonlyArray<string | (abstract new (...args: never[]) => Error)>;
  readonly shouldRetry: ((error: Error, attempt: number) => boolean) | null;
}

/** Why a step is not retried. */
export type RetryEnd =
  "maximumAttempts" | "maximumDuration" | "nonRetryableErrors" | "shouldRetry" | "shouldRetryThrew";

/** The decision after a failed attempt. */
export type RetryDecision =
  | { readonly type: "retry"; readonly delayMs: number }
  /** `thrown` is the error that `shouldRetry` threw, otherwise null. The caller should log it. */
  | { readonly type: "fail"; readonly reason: RetryEnd; readonly thrown: unknown };

/**
 * No limit of attempts ends waits that use none, so without a pause they would fill the history.
 */
const WAIT_MS_MIN = 1000;

/**
 * Thrown by a step to set the delay before its retry. It counts as an attempt, unless `usesAttempt`
 * is false; the delay is then at least 1 s.
 *
 * It overrides `nonRetryableErrors`, `shouldRetry` and the policy's delays, but not
 * `maximumAttempts` or `maximumDuration`.
 *
 * @example
 * ```ts
 * await ctx.step("ship", async () => {
 *   const response = await fetch("https://example.com/parcels", { method: "POST" });
 *   if (response.status === 429) throw new RetryAfter("30s");
 * });
 * ```
 */
export class RetryAfter extends RaftworkError {
  readonly code = "ERR_RETRY_AFTER";
  readonly retryable = true;
  /** Delay before the next attempt, in ms. */
  readonly delayMs: number;
  /** False if the attempt does not count towards `maximumAttempts`; otherwise absent. */
  declare readonly usesAttempt?: false;

  /**
   * The delay until a time in the past is 0.
   * @throws {InvalidArgumentError} if `delay` is not a duration.
   */
  constructor(
    delay: Duration,
    options: RaftworkErrorOptions & { readonly usesAttempt?: boolean | undefined } = {},
  ) {
    const { usesAttempt = true } = options;
    if (typeof usesAttempt !== "boolean") {
      const field = "RetryAfter usesAttempt";
      throw new InvalidArgumentError({ field, expected: "a boolean", found: shown(usesAttempt) });
    }
    const delayMs = Math.max(
      parseTimeLeft(delay, "RetryAfter delay"),
      usesAttempt ? 0 : WAIT_MS_MIN,
    );
    super(`Try again in ${delayMs} ms`, options);
    this.delayMs = delayMs;
    if (!usesAttempt) this.usesAttempt = false;
  }
}

const KEYS: ReadonlySet<string> = new Set([
  "maximumAttempts",
  "initialInterval",
  "backoffCoefficient",
  "maximumInterval",
  "maximumDuration",
  "jitter",
  "whenExhausted",
  "whenUnstorable",
  "nonRetryableErrors",
  "shouldRetry",
]);

const MAXIMUM_INTERVAL_MS = 30_000;

/**
 * Validates a policy and fills in the defaults. `field` is the option's path, such as `step.retry`.
 * @throws {InvalidArgumentError} naming the invalid field or unknown key.
 */
export function resolveRetryPolicy(
  policy: RetryPolicy | undefined,
  field: string,
): ResolvedRetryPolicy {
  const input: unknown = policy ?? {};
  if (typeof input !== "object" || input === null) {
    throw new InvalidArgumentError({ field, expected: "a retry policy", found: typeof input });
  }
  for (const key of Object.keys(input)) {
    if (KEYS.has(key)) continue;
    const message = `${field} has no option ${JSON.stringify(key)}. Its options are ${[...KEYS].join(", ")}`;
    throw new InvalidArgumentError({ field: `${field} key`, message });
  }
  const checked = policy ?? {};
  const { initialIntervalMs, maximumIntervalMs } = resolveIntervals(checked, field);
  return Object.freeze({
    initialIntervalMs,
    maximumIntervalMs,
    maximumAttempts: checkAttempts(checked.maximumAttempts ?? 10, `${field}.maximumAttempts`),
    backoffCoefficient: checkCoefficient(
      checked.backoffCoefficient ?? 2,
      `${field}.backoffCoefficient`,
    ),
    maximumDurationMs:
      checked.maximumDuration === undefined
        ? null
        : parseTimeLeft(checked.maximumDuration, `${field}.maximumDuration`),
    jitter: checkJitter(checked.jitter ?? "equal", `${field}.jitter`),
    whenExhausted: checkOnExhausted(checked.whenExhausted ?? "fail", `${field}.whenExhausted`),
    whenUnstorable: checkWhenUnstorable(
      checked.whenUnstorable ?? "park",
      `${field}.whenUnstorable`,
    ),
    nonRetryableErrors: checkErrorKinds(
      checked.nonRetryableErrors ?? [],
      `${field}.nonRetryableErrors`,
    ),
    shouldRetry: checkHook(checked.shouldRetry, `${field}.shouldRetry`),
  });
}

/**
 * Decides after attempt number `attempt` (from 1) has failed, `elapsedMs` after the call of the
 * step.
 */
export function retryDecision(failed: {
  policy: ResolvedRetryPolicy;
  attempt: number;
  /**
   * Number of these attempts that were only told to wait. They do not raise the backoff.
   * @defaultValue 0
   */
  waits?: number;
  error: unknown;
  elapsedMs: number;
  random: Random;
}): RetryDecision {
  const { policy, attempt, waits = 0, error } = failed;
  const requestedMs = requestedDelayMs(error);
  if (requestedMs === null) {
    const refusal = refusalOf(policy, attempt, error);
    if (refusal !== null) return refusal;
  }
  if (attempt >= policy.maximumAttempts) return fail("maximumAttempts");
  const delayMs = requestedMs ?? backoffMs(policy, attempt - waits, failed.random);
  const { maximumDurationMs } = policy;
  if (maximumDurationMs !== null && failed.elapsedMs + delayMs > maximumDurationMs) {
    return fail("maximumDuration");
  }
  return { type: "retry", delayMs };
}

/**
 * By code, because the error may come from another copy of the package, whose classes a minifier
 * has renamed.
 */
function requestedDelayMs(error: unknown): number | null {
  const isRequest = isInstance(error, Error) && read(error, "code") === "ERR_RETRY_AFTER";
  const delayMs = isRequest ? read(error, "delayMs") : null;
  return typeof delayMs === "number" && delayMs >= 0 && delayMs <= DURATION_MS_MAX ? delayMs : null;
}

function refusalOf(
  policy: ResolvedRetryPolicy,
  attempt: number,
  error: unknown,
): RetryDecision | null {
  // Not by name: an application may have its own class named NonRetryableError.
  const isFinal = (one: unknown): boolean =>
    hasCode(one, "ERR_NON_RETRYABLE") ||
    policy.nonRetryableErrors.some((kind) => matchesError(one, kind));
  if (isFinal(error) || suppressedPartsOf(error).some(isFinal)) return fail("nonRetryableErrors");
  // After the last attempt, `shouldRetry` could change only the reason. But an error that it
  // refuses must not park.
  const isLast = attempt >= policy.maximumAttempts && policy.whenExhausted !== "park";
  if (policy.shouldRetry === null || isLast) return null;
  try {
    const asError = isInstance(error, Error) ? error : errorOf(failureOf(error));
    const answer: unknown = policy.shouldRetry(asError, attempt);
    if (!isThenable(answer)) return answer ? null : fail("shouldRetry");
    catchRejection(answer, () => {});
    throw asyncRefusal("retry.shouldRetry", "one that returns a promise");
  } catch (thrown) {
    return { type: "fail", reason: "shouldRetryThrew", thrown };
  }
}

function fail(reason: RetryEnd): RetryDecision {
  return { type: "fail", reason, thrown: null };
}

function backoffMs(policy: ResolvedRetryPolicy, attempt: number, random: Random): number {
  const grown = policy.initialIntervalMs * policy.backoffCoefficient ** (attempt - 1);
  // 0 times Infinity is NaN; a policy with an interval of 0 has no delay.
  const backoff = Number.isNaN(grown) ? 0 : Math.min(grown, policy.maximumIntervalMs);
  switch (policy.jitter) {
    case "none":
      return Math.ceil(backoff);
    case "full":
      return Math.ceil(backoff * random.next());
    default:
      return Math.ceil(backoff / 2 + (backoff / 2) * random.next());
  }
}

function resolveIntervals(
  policy: RetryPolicy,
  field: string,
): { initialIntervalMs: number; maximumIntervalMs: number } {
  const initialIntervalMs = parseDuration(
    policy.initialInterval ?? 200,
    `${field}.initialInterval`,
  );
  if (policy.maximumInterval === undefined) {
    return {
      initialIntervalMs,
      maximumIntervalMs: Math.max(initialIntervalMs, MAXIMUM_INTERVAL_MS),
    };
  }
  const maximumIntervalMs = parseDuration(policy.maximumInterval, `${field}.maximumInterval`);
  if (maximumIntervalMs < initialIntervalMs) {
    throw new InvalidArgumentError({
      field: `${field}.maximumInterval`,
      expected: `at least initialInterval (${initialIntervalMs} ms)`,
      found: `${maximumIntervalMs} ms`,
    });
  }
  return { initialIntervalMs, maximumIntervalMs };
}

function checkAttempts(value: unknown, field: string): number {
  const fits = value === Infinity || (Number.isInteger(value) && Number(value) >= 1);
  if (typeof value === "number" && fits) return value;
  throw new InvalidArgumentError({
    field,
    expected: "a whole number of 1 or more, or Infinity",
    found: shown(value),
  });
}

function checkCoefficient(value: unknown, field: string): number {
  if (typeof value === "number" && Number.isFinite(value) && value >= 1) return value;
  throw new InvalidArgumentError({
    field,
    expected: "a number of 1 or more",
    found: shown(value),
  });
}

function checkJitter(value: unknown, field: string): "none" | "full" | "equal" {
  if (value === "none" || value === "full" || value === "equal") return value;
  throw new InvalidArgumentError({
    field,
    expected: '"none", "full" or "equal"',
    found: shown(value),
  });
}

function checkOnExhausted(value: unknown, field: string): ResolvedRetryPolicy["whenExhausted"] {
  if (value === "fail" || value === "park" || value === "pause") return value;
  throw new InvalidArgumentError({
    field,
    expected: '"fail", "park" or "pause"',
    found: shown(value),
  });
}

function checkWhenUnstorable(value: unknown, field: string): "fail" | "park" {
  if (value === "fail" || value === "park") return value;
  throw new InvalidArgumentError({ field, expected: '"fail" or "park"', found: shown(value) });
}

function checkErrorKinds(
  value: ResolvedRetryPolicy["nonRetryableErrors"],
  field: string,
): ResolvedRetryPolicy["nonRetryableErrors"] {
  const input: unknown = value;
  if (Array.isArray(input)) {
    const odd: unknown = input.find(
      (kind) => typeof kind !== "string" && typeof kind !== "function",
    );
    if (odd === undefined && !input.includes(undefined)) return [...value];
  }
  throw new InvalidArgumentError({
    field,
    expected: "an array of error classes and names",
    found: Array.isArray(input) ? "other items" : typeof input,
  });
}

function checkHook(
  value: RetryPolicy["shouldRetry"],
  field: string,
): ResolvedRetryPolicy["shouldRetry"] {
  if (value === undefined) return null;
  if (typeof value !== "function")
    throw new InvalidArgumentError({ field, expected: "a function", found: typeof value });
  if (Reflect.get(value, Symbol.toStringTag) === "AsyncFunction")
    throw asyncRefusal(field, "an async function");
  return value;
}

/** A promise is truthy, so every error would be retried, whatever the promise resolves with. */
function asyncRefusal(field: string, found: string): InvalidArgumentError {
  return new InvalidArgumentError({
    field,
    expected: "a function that returns a boolean",
    found,
    advice: "Remove async, or decide in the step and throw a NonRetryableError there",
  });
}

function shown(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 40));
  return typeof value === "number" ? `${value}` : typeof value;
}
