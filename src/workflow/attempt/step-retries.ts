/** Decides what follows an attempt of a step that failed or was interrupted: a retry, a pause of the run, or the failure of the step. */
import { ContextMisuseError } from "../../errors/index.ts";
import type { PendingOperation } from "../../machine/effects.ts";
import type { Failure } from "../../model/commands/command.ts";
import { isInstance } from "../../model/failure.ts";
import { type RetryDecision, retryDecision } from "../../model/retry-policy.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import { isUncounted, isWait, type Operation, type StepWork } from "../execution/operation.ts";
import { totalLeftMs } from "./step-attempt.ts";

/** An attempt that has failed. */
interface FailedAttempt {
  readonly run: RunName;
  /** Counted from 1. */
  readonly attempt: number;
  /** The value that the step's function threw. */
  readonly error: unknown;
  /** The same error as stored in the log. */
  readonly failure: Failure;
  /** Time since the step was called or its run last resumed, in ms. */
  readonly elapsedMs: number;
}

/** What follows a failed attempt. `pause`: the run is paused, and the step is retried when an operator resumes it. */
type StepDecision = RetryDecision | { readonly type: "pause" };

/** A failed attempt that will be retried. */
export interface Retry {
  readonly attempt: number;
  readonly error: unknown;
  readonly failure: Failure;
  readonly delayMs: number;
}

const MISUSED: RetryDecision = { type: "fail", reason: "nonRetryableErrors", thrown: null };
const TOO_LATE: RetryDecision = { type: "fail", reason: "maximumDuration", thrown: null };

/** Retry decisions of one step. */
export class StepRetries {
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #key: string;
  /** Attempts up to this one do not count. */
  readonly #attemptsBefore: number;
  /** Number of later failed attempts that do not count either. */
  #uncounted: number;
  /** Number of those that were only told to wait. */
  #waits: number;

  constructor(
    { random, logger }: { readonly random: Random; readonly logger: Logger },
    { key, counted }: Pick<Operation, "key" | "counted">,
  ) {
    this.#random = random;
    this.#logger = logger;
    this.#key = key;
    this.#attemptsBefore = counted.attemptsBefore;
    this.#uncounted = counted.uncountedAttempts;
    this.#waits = counted.waits;
  }

  /** Decides whether and when the step is retried. */
  decide(work: StepWork, { run, attempt, error, failure, elapsedMs }: FailedAttempt): StepDecision {
    const { policy, isAtMostOnce } = work.settings;
    // Using the workflow context inside a step is a bug that every attempt would repeat.
    if (isInstance(error, ContextMisuseError)) return MISUSED;
    if (!isAtMostOnce && isUncounted(failure)) this.#uncounted += 1;
    if (isWait(failure)) this.#waits += 1;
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
    if (decision.type === "fail" && policy.whenExhausted === "pause") {
      const { reason } = decision;
      if (reason === "maximumAttempts" || reason === "maximumDuration") return { type: "pause" };
    }
    // The next attempt would have no time left.
    const leftMs = totalLeftMs(work, elapsedMs);
    const isTooLate = decision.type === "retry" && leftMs !== null && decision.delayMs >= leftMs;
    return isTooLate ? TOO_LATE : decision;
  }
}

/** A step fails after this many consecutive attempts were interrupted by the loss of their node. */
export const MAXIMUM_INTERRUPTIONS = 10;

/** The next action of a step's task. */
export type NextAttempt =
  /** Start the first attempt; nothing has to be committed first. */
  | { readonly type: "run" }
  /** Record the start, then run the attempt. `interrupted`: the previous one may have run. */
  | { readonly type: "recordStart"; readonly attempt: number; readonly interrupted: boolean }
  /** Fail the step because of this many interruptions. */
  | { readonly type: "interrupted"; readonly interruptions: number };

/** What a task knows about its step when it starts. */
export interface StepBefore {
  /** The step's record in the state, if any. */
  readonly known: PendingOperation | undefined;
  readonly isAtMostOnce: boolean;
  /** True if an earlier leader, an earlier process on this node or the source of a fork may have started an attempt. */
  readonly mayHaveStarted: boolean;
  /** True if the record only marks the step as not started. */
  readonly isNotedNotStarted: boolean;
}

/** A long-running attempt and its worker. */
interface LongRunningAttempt {
  readonly attempt: number;
  readonly replicaId: number;
}

/** Returns the attempt that the log records as running on a worker, or null. Such an attempt continues under a new leader. */
export function longRunningAttempt(known: PendingOperation | undefined): LongRunningAttempt | null {
  const { startedAttempt: attempt = 0, replicaId = 0 } = known?.progress ?? {};
  return attempt === 0 || replicaId === 0 ? null : { attempt, replicaId };
}

/** Decides a task's first attempt. Earlier tasks of the step may have started others. */
export function firstAttempt(step: StepBefore): NextAttempt {
  const { known, isAtMostOnce, mayHaveStarted, isNotedNotStarted } = step;
  const failed = known?.attempt ?? 0;
  const { startedAttempt: started = 0, interruptions = 0 } = known?.progress ?? {};
  if (isAtMostOnce) {
    if (mayHaveStarted) return { type: "interrupted", interruptions: 1 };
    return { type: "recordStart", attempt: 1, interrupted: false };
  }
  if (mayHaveStarted) return after(Math.max(failed + 1, started), interruptions + 1);
  if (isNotedNotStarted || known === undefined) return { type: "run" };
  return { type: "recordStart", attempt: failed + 1, interrupted: false };
}

/**
 * Decides what follows a lost remote attempt. `isReleased`: the worker released it cleanly, so it is no sign that the step crashes its
 * process.
 */
export function attemptAfterLoss(
  { known, isAtMostOnce }: Pick<StepBefore, "known" | "isAtMostOnce">,
  { attempt, isReleased }: { readonly attempt: number; readonly isReleased: boolean },
): NextAttempt {
  if (isAtMostOnce) return { type: "interrupted", interruptions: 1 };
  if (isReleased) return { type: "recordStart", attempt: attempt + 1, interrupted: false };
  return after(attempt, (known?.progress?.interruptions ?? 0) + 1);
}

function after(attempt: number, interruptions: number): NextAttempt {
  if (interruptions >= MAXIMUM_INTERRUPTIONS) return { type: "interrupted", interruptions };
  return { type: "recordStart", attempt: attempt + 1, interrupted: true };
}
