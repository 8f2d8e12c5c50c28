/** StepRetries decides what follows a failed attempt of one step, and keeps count of the attempts that do not count. */
import { ContextMisuseError } from "../../errors/index.ts";
import type { PendingOperation } from "../../machine/effects.ts";
import type { Failure } from "../../model/command.ts";
import { isInstance } from "../../model/failure.ts";
import { type RetryDecision, retryDecision } from "../../model/retry-policy.ts";
import type { RunName } from "../../model/state-keys.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import { isEngineFailure, type Operation, type StepWork } from "../execution/operation.ts";
import { totalLeftMs } from "./step-attempt.ts";

/** An attempt that has failed. */
interface FailedAttempt {
  readonly run: RunName;
  /** Counted from 1. */
  readonly attempt: number;
  /** What its function threw… */
  readonly error: unknown;
  /** …and as the log keeps it. */
  readonly failure: Failure;
  /** Since the step was called, or its run went on last, in ms. */
  readonly elapsedMs: number;
}

/** What follows a failed attempt. `pause`: another one, when somebody has resumed the run, which is paused until then. */
type StepDecision = (RetryDecision | { readonly type: "pause" }) & {
  readonly isExcused: boolean;
};

/** A failed attempt that another one follows. */
export interface Retry {
  readonly attempt: number;
  readonly error: unknown;
  readonly failure: Failure;
  readonly delayMs: number;
  readonly isExcused: boolean;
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
  /** Failed attempts behind it that do not count either. */
  #excused: number;

  constructor(
    { random, logger }: { readonly random: Random; readonly logger: Logger },
    { key, counted }: Pick<Operation, "key" | "counted">,
  ) {
    this.#random = random;
    this.#logger = logger;
    this.#key = key;
    this.#attemptsBefore = counted.attemptsBefore;
    this.#excused = counted.excusedAttempts;
  }

  /** Whether the step is tried again, and when. `isExcused`: the attempt is none of `maximumAttempts`. */
  decide(work: StepWork, { run, attempt, error, failure, elapsedMs }: FailedAttempt): StepDecision {
    const { policy, isAtMostOnce } = work;
    // A call on the context inside a step is a mistake in the code: it would be there at every attempt.
    if (isInstance(error, ContextMisuseError)) return { ...MISUSED, isExcused: false };
    const isExcused = !isAtMostOnce && isEngineFailure(failure);
    if (isExcused) this.#excused += 1;
    const decision = retryDecision({
      policy: { ...policy, maximumAttempts: policy.maximumAttempts + this.#excused },
      attempt: attempt - this.#attemptsBefore,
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
      if (reason === "maximumAttempts" || reason === "maximumDuration") {
        return { type: "pause", isExcused };
      }
    }
    // The next attempt would have no time left.
    const leftMs = totalLeftMs(work, elapsedMs);
    const isTooLate = decision.type === "retry" && leftMs !== null && decision.delayMs >= leftMs;
    return { ...(isTooLate ? TOO_LATE : decision), isExcused };
  }
}

// What follows when nobody can say of an attempt whether it was carried out: another one, or the end of the step.

/** So often in a row an attempt may be interrupted by the end of the node that carries it out; then the step fails. */
export const MAXIMUM_INTERRUPTIONS = 10;

/** What a drive does next. */
export type NextAttempt =
  /** The first attempt begins, and nothing has to be committed for that. */
  | { readonly type: "run" }
  /** An attempt begins when the log says so. `interrupted`: the one before may have been carried out. */
  | { readonly type: "announce"; readonly attempt: number; readonly interrupted: boolean }
  /** The step fails: so many attempts were interrupted. */
  | { readonly type: "interrupted"; readonly interruptions: number };

/** What a drive knows of a step when it begins. */
export interface StepBefore {
  /** What the state has of it; undefined for nothing. */
  readonly known: PendingOperation | undefined;
  readonly isAtMostOnce: boolean;
  /** An earlier leader, or an earlier life of this node, may have begun an attempt. */
  readonly mayHaveBegun: boolean;
  /** What the state has only says that nothing has begun. */
  readonly isNotedNotStarted: boolean;
}

/** An attempt that lasts, and the node that carries it out. */
interface LongRunningAttempt {
  readonly attempt: number;
  readonly replicaId: number;
}

/** The attempt that an earlier leader has given to a node, if the log says so: it goes on. */
export function longRunningAttempt(known: PendingOperation | undefined): LongRunningAttempt | null {
  const { startedAttempt: attempt = 0, replicaId = 0 } = known?.progress ?? {};
  return attempt === 0 || replicaId === 0 ? null : { attempt, replicaId };
}

/** The first attempt of a drive: others may have been begun by those who drove the step before. */
export function firstAttempt(step: StepBefore): NextAttempt {
  const { known, isAtMostOnce, mayHaveBegun, isNotedNotStarted } = step;
  const failed = known?.attempt ?? 0;
  const { startedAttempt: started = 0, interruptions = 0 } = known?.progress ?? {};
  if (isAtMostOnce) {
    if (started > 0) return { type: "interrupted", interruptions: 1 };
    return { type: "announce", attempt: 1, interrupted: false };
  }
  if (mayHaveBegun) return after(Math.max(failed + 1, started), interruptions + 1);
  if (isNotedNotStarted || known === undefined) return { type: "run" };
  return { type: "announce", attempt: failed + 1, interrupted: false };
}

/** An attempt elsewhere is lost. `isGivenBack`: in order, which is no sign of a step that ends its process. */
export function attemptAfterLoss(
  { known, isAtMostOnce }: Pick<StepBefore, "known" | "isAtMostOnce">,
  { attempt, isGivenBack }: { readonly attempt: number; readonly isGivenBack: boolean },
): NextAttempt {
  if (isAtMostOnce) return { type: "interrupted", interruptions: 1 };
  if (isGivenBack) return { type: "announce", attempt: attempt + 1, interrupted: false };
  return after(attempt, (known?.progress?.interruptions ?? 0) + 1);
}

function after(attempt: number, interruptions: number): NextAttempt {
  if (interruptions >= MAXIMUM_INTERRUPTIONS) return { type: "interrupted", interruptions };
  return { type: "announce", attempt: attempt + 1, interrupted: true };
}
