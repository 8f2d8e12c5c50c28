/**
 * Logs failures: each failed attempt with its cause and retry delay, each step that fails
 * permanently, and each failed run. In an outage thousands fail at once, so the lines are rate
 * limited and the number of suppressed ones is logged.
 */
import { HeartbeatTimeoutError, StepTimeoutError } from "../../../errors/index.ts";
import type { RunEndedEffect } from "../../../machine/base/effects.ts";
import { isCutOff } from "../../../machine/runs/owed.ts";
import type { Failure } from "../../../model/commands/command.ts";
import { errorOf, matchesError } from "../../../model/failures/failure.ts";
import type { RunName } from "../../../model/state/state-keys.ts";
import type { Logger } from "../../../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../../../util/system/scheduler.ts";
import { activeTracing, traceFields } from "../../execution/base/tracing.ts";
import type { Task } from "./task.ts";

export interface FailureLogOptions {
  /** Scheduler for background work that no caller waits for. */
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /**
   * Reads a run's trace context from the state, because the run may not be in memory. It links the
   * log line to the trace.
   */
  readonly storedTrace: (run: RunName) => string | undefined;
}

/** The details that the log line of a failed attempt shows. */
export interface FailedAttempt {
  readonly attempt: number;
  /** The value that the step's function threw. */
  readonly error: unknown;
  /** Delay before the next attempt, in ms. */
  readonly retryInMs: number;
  /** What ended the attempt. Only an error of the step counts towards its maximum. */
  readonly cause: "step" | "engine" | "wait";
  /** Set if this was the last attempt: whether the step is parked or its run is paused. */
  readonly exhausted?: "park" | "pause" | undefined;
  /** True if `whenUnstorable` parks the step, whatever attempts it has left. */
  readonly isUnstorable: boolean;
}

/** Maximum number of lines per period, for steps and for runs each. */
const LINES_MAX = 100;
const PERIOD_MS = 1000;

/**
 * The rate limit of one kind of line. Steps and runs each have their own, so that failing steps
 * cannot crowd out failed runs.
 */
interface Lines {
  readonly level: "warn" | "error";
  /** Message logged when lines were suppressed. */
  readonly more: string;
  /** Failures in this period, including those beyond `LINES_MAX`, which were suppressed. */
  count: number;
}

/** Logs the failures of one group while this node leads. */
export class FailureLog {
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  readonly #storedTrace: FailureLogOptions["storedTrace"];
  readonly #steps: Lines = { level: "warn", more: "more steps failed than were logged", count: 0 };
  readonly #runs: Lines = { level: "error", more: "more runs failed than were logged", count: 0 };
  #timer: TimerHandle | null = null;

  constructor({ scheduler, logger, storedTrace }: FailureLogOptions) {
    this.#storedTrace = storedTrace;
    this.#scheduler = scheduler;
    this.#logger = logger;
  }

  /**
   * Logs a failed attempt after which the step stays pending: it is retried or parked, or its run
   * is paused.
   */
  attemptFailed(task: Task, failed: FailedAttempt): void {
    const { attempt, error, retryInMs, cause, exhausted } = failed;
    if (exhausted !== undefined) {
      const fields = (): object => ({ ...this.#namesOf(task), attempt, err: error });
      const result = exhausted === "park" ? "it is parked" : "its run is paused";
      const reason = failed.isUnstorable
        ? "a step returned a value that cannot be stored"
        : "a step exhausted its attempts";
      this.#log(this.#steps, `${reason}; ${result}`, fields);
      return;
    }
    if (cause === "wait") {
      this.#logger.debug({ ...this.#namesOf(task), attempt, retryInMs }, "a step asked to wait");
      return;
    }
    const what =
      cause === "engine"
        ? "a step could not reach the engine and will be retried; the attempt does not count"
        : "a step failed and will be retried";
    this.#log(this.#steps, what, () => ({
      ...this.#namesOf(task),
      attempt,
      retryInMs,
      err: error,
    }));
  }

  /**
   * Logs a step that failed permanently; its workflow may still catch the error. Logs the error
   * that the function threw, if there is one.
   */
  stepFailed(task: Task, { attempts, failure }: { attempts: number; failure: Failure }): void {
    const thrown = failure.code === "ERR_STEP_FAILED" ? failure.cause : null;
    const error = errorOf(thrown ?? failure);
    const what = "a step failed and will not be retried";
    this.#log(this.#steps, what, () => ({ ...this.#namesOf(task), attempts, err: error }));
    const { work } = task.operation;
    // A failed compensation bypasses the rate limit, because the function may catch the saga's
    // error or lose it in a race.
    if (work.type === "step" && work.undoes !== undefined)
      this.#logger.error(this.#namesOf(task), "a compensation failed; its saga is not undone");
  }

  /**
   * Logs a step that may have taken effect. Never suppressed, because nothing will compensate it.
   */
  outcomeUnknown(task: Task, idempotencyKey: string): void {
    const fields = { ...this.#namesOf(task), step: task.operation.name, idempotencyKey };
    this.#logger.warn(fields, "the outcome of a step is unknown; it may have taken effect");
  }

  /**
   * Logs a run that failed, timed out or was cut off inside a saga. Other ends are intended, and
   * are not logged.
   */
  runEnded({ run, status, event: { command } }: RunEndedEffect): void {
    if (status !== "timedOut" && status !== "failed" && !isCutOff(run)) return;
    const { workflowId, runNumber, workflowName } = run;
    const names = (): object => {
      const trace = activeTracing(this.#logger) === null ? undefined : this.#storedTrace(run);
      return { workflowId, runNumber, workflowName, ...traceFields(this.#logger, trace) };
    };
    if (isCutOff(run)) this.#log(this.#runs, "a run was cut off; its saga is not undone", names);
    if (status === "timedOut") this.#log(this.#runs, "a run timed out", names);
    if (status === "timedOut" || command.type !== "RunFail") return;
    const { failure } = command;
    this.#log(this.#runs, "a run failed", () => ({ ...names(), err: errorOf(failure) }));
  }

  /** Stops the timer and logs the number of suppressed lines. Idempotent. */
  stop(): void {
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
    this.#endPeriod();
  }

  #log(lines: Lines, message: string, fields: () => object): void {
    this.#timer ??= this.#scheduler.setTimeout(() => {
      this.#timer = null;
      this.#endPeriod();
    }, PERIOD_MS);
    lines.count += 1;
    if (lines.count <= LINES_MAX) this.#logger[lines.level](fields(), message);
  }

  #namesOf({ slot: { run, trace }, operation: { key } }: Task): object {
    const { workflowId, runNumber } = run;
    return { workflowId, runNumber, key, ...traceFields(this.#logger, trace) };
  }

  #endPeriod(): void {
    for (const lines of [this.#steps, this.#runs]) {
      const failures = lines.count - LINES_MAX;
      lines.count = 0;
      if (failures > 0) this.#logger[lines.level]({ failures }, lines.more);
    }
  }
}

/**
 * True for the error of an attempt that timed out. Its function may still be running, so it may yet
 * take effect.
 */
export function isTimeout(error: Error): boolean {
  return matchesError(error, StepTimeoutError) || matchesError(error, HeartbeatTimeoutError);
}
