/**
 * Decides what follows an attempt of a step that failed or was interrupted: a retry, a wait for an
 * operator, or the failure of the step.
 */
import { ContextMisuseError } from "../../errors/index.ts";
import type { PendingOperation } from "../../machine/base/effects.ts";
import type { Failure } from "../../model/commands/command.ts";
import { isGivenUp, isRolledBack } from "../../model/failures/failure.ts";
import { type RetryDecision, retryDecision } from "../../model/failures/retry-policy.ts";
import { isInstance } from "../../model/failures/thrown.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Random } from "../../util/system/random.ts";
import {
  isUncounted,
  isWait,
  type Operation,
  type StepWork,
} from "../execution/operations/operation.ts";
import { totalLeftMs } from "./step-attempt.ts";

interface FailedAttempt {
  readonly run: RunName;
  /** Number of the attempt; a step's first is 1. */
  readonly attempt: number;
  /**
   * The value that the step's function threw. The retry policy gets this original, because the
   * stored form loses its class.
   */
  readonly error: unknown;
  /** `error` in the form in which the log stores it. */
  readonly failure: Failure;
  /**
   * Time since the step was called or its run last resumed, in ms. `maximumDuration` and the total
   * timeout limit it.
   */
  readonly elapsedMs: number;
}

/**
 * What follows a failed attempt. `exhausted`: no retries are left, and the policy says to park the
 * step or pause its run.
 */
type StepDecision = RetryDecision | { readonly type: "exhausted" };

/** A failed attempt that will be retried. */
export interface Retry {
  readonly attempt: number;
  readonly error: unknown;
  readonly failure: Failure;
  readonly delayMs: number;
  /** True if the function has returned, and the step parks by `whenUnstorable`. */
  readonly hasEffect?: boolean;
}

const NOT_RETRIED: RetryDecision = { type: "fail", reason: "nonRetryableErrors", thrown: null };
const TOO_LATE: RetryDecision = { type: "fail", reason: "maximumDuration", thrown: null };

/** Applies a step's retry policy, leaving out the attempts that must not count against the step. */
export class StepRetries {
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #key: string;
  /**
   * Number of attempts before an operator last resumed the run or retried the step. That restarts
   * the count, so they are left out.
   */
  readonly #attemptsBefore: number;
  /**
   * Number of failed attempts since then that do not count towards `maximumAttempts`: `#waits`, and
   * failures that the engine caused, as by a leader change or overload, which must never fail a
   * run.
   */
  #uncounted: number;
  /**
   * Number of attempts that only asked to wait (`RetryAfter`), or that a closing node aborted. They
   * do not raise the backoff.
   */
  #waits: number;

  /** `attempt` is the first attempt that `decide` will get. */
  constructor(
    { random, logger }: { readonly random: Random; readonly logger: Logger },
    operation: Pick<Operation, "key" | "countedAt">,
    attempt: number,
  ) {
    const counted = operation.countedAt(attempt);
    this.#random = random;
    this.#logger = logger;
    this.#key = operation.key;
    this.#attemptsBefore = counted.attemptsBefore;
    this.#uncounted = counted.uncountedAttempts;
    this.#waits = counted.waits;
  }

  /** Decides whether and when the step is retried. */
  decide(work: StepWork, { run, attempt, error, failure, elapsedMs }: FailedAttempt): StepDecision {
    const { policy, isAtMostOnce } = work.settings;
    // Using the workflow context inside a step is a bug that every attempt would repeat.
    if (isInstance(error, ContextMisuseError)) return NOT_RETRIED;
    if (!isAtMostOnce && isUncounted(failure)) this.#uncounted += 1;
    if (isWait(failure)) this.#waits += 1;
    if (isGivenUp(failure)) return { type: "retry", delayMs: 0 };
    // Another attempt of a transaction would return the same kind of result, so this one is its
    // last.
    if (isRolledBack(failure))
      return policy.whenUnstorable === "park" ? { type: "exhausted" } : NOT_RETRIED;
    const decision = retryDecision({
      policy: { ...policy, maximumAttempts: policy.maximumAttempts + this.#uncounted },
      attempt: attempt - this.#attemptsBefore,
      waits: this.#waits,
      error,
      elapsedMs,
      random: this.#random,
    });
    if (decision.type === "fail" && decision.reason === "shouldRetryThrew") {
      const { workflowId, runNumber } = run;
      const fields = { workflowId, runNumber, key: this.#key, err: decision.thrown };
      this.#logger.error(fields, "shouldRetry threw; the step fails");
    }
    if (decision.type === "fail" && policy.whenExhausted !== "fail") {
      const { reason } = decision;
      if (reason === "maximumAttempts" || reason === "maximumDuration")
        return { type: "exhausted" };
    }
    // If the total timeout would expire during the retry delay, fail now instead of waiting for an
    // attempt that cannot run.
    const leftMs = totalLeftMs(work, elapsedMs);
    const isTooLate = decision.type === "retry" && leftMs !== null && decision.delayMs >= leftMs;
    return isTooLate ? TOO_LATE : decision;
  }
}

/**
 * A step fails after this many consecutive attempts were lost with their node, because the step may
 * be what crashes the nodes.
 */
export const MAXIMUM_INTERRUPTIONS = 10;

/** The next action of a step's task. */
export type NextAttempt =
  /** Start the first attempt; nothing has to be committed first. */
  | { readonly type: "run" }
  /** Record the start, then run the attempt. `interrupted`: the previous one may have run. */
  | { readonly type: "recordStart"; readonly attempt: number; readonly interrupted: boolean }
  /**
   * Fail the step: it has reached `MAXIMUM_INTERRUPTIONS`, or it is `atMostOnce` and may have run
   * already.
   */
  | { readonly type: "interrupted"; readonly interruptions: number };

/**
 * What a task knows about the latest attempt of its step.
 *
 * - `none`: this task has started none, and no earlier task has left one without a result.
 * - `markedNotStarted`: likewise, and a note in the log tells that to the next leader.
 * - `recorded`: its start is in the log, and its function has not been called.
 * - `started`: it is running, or has ended with a result or an error.
 * - `lost`: it may have started, and its node or its leader is gone. The step may be what crashed
 *   that node.
 * - `givenUp`: it has started, and its node has aborted it in good order.
 */
export type AttemptStart =
  "none" | "markedNotStarted" | "recorded" | "started" | "lost" | "givenUp";

/**
 * An attempt whose worker is recorded in the log, so that a new leader can ask that worker for the
 * result.
 */
interface LongRunningAttempt {
  readonly attempt: number;
  readonly replicaId: number;
}

/**
 * Returns the attempt that the log records as running on a worker, or null. Such an attempt
 * continues under a new leader.
 */
export function longRunningAttempt(known: PendingOperation | undefined): LongRunningAttempt | null {
  const { startedAttempt: attempt = 0, replicaId = 0 } = known?.progress ?? {};
  return attempt === 0 || replicaId === 0 ? null : { attempt, replicaId };
}

const RUN: NextAttempt = { type: "run" };

/**
 * Decides how the next attempt of a step starts. `attempts` is the task's latest attempt or 0, and
 * `known` the step's row in the state.
 */
export function nextAttempt(
  start: Exclude<AttemptStart, "recorded">,
  attempts: number,
  known: PendingOperation | undefined,
  isAtMostOnce: boolean,
): NextAttempt {
  const isNew = start === "none" && known === undefined && !isAtMostOnce;
  if (isNew || start === "markedNotStarted") return RUN;
  const isUnknown = start === "lost" || start === "givenUp";
  if (isUnknown && isAtMostOnce) return { type: "interrupted", interruptions: 1 };
  const failed = known?.attempt ?? 0;
  if (start !== "lost")
    return { type: "recordStart", attempt: Math.max(attempts, failed) + 1, interrupted: false };
  const { startedAttempt = 0, interruptions: before = 0 } = known?.progress ?? {};
  const interruptions = before + 1;
  if (interruptions >= MAXIMUM_INTERRUPTIONS) return { type: "interrupted", interruptions };
  const attempt = Math.max(attempts, failed + 1, startedAttempt) + 1;
  return { type: "recordStart", attempt, interrupted: true };
}
