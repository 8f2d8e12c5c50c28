/**
 * FailureLog tells people of what fails: each attempt of a step with its cause and when the next one is, the end of the trying, and each
 * run. In an outage thousands fail at once; then some are told, and how many were not.
 */
import type { RunEndedEffect } from "../../machine/effects.ts";
import type { Failure } from "../../model/command.ts";
import { errorOf } from "../../model/failure.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { Task } from "./task.ts";

/** What FailureLog needs. */
export interface FailureLogOptions {
  /** For work that nobody waits for. */
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** An attempt that failed. */
export interface FailedAttempt {
  readonly attempt: number;
  /** What its function threw. */
  readonly error: unknown;
  /** Pause before the next attempt, in ms. */
  readonly retryInMs: number;
  /** It is none of the attempts that the step has. */
  readonly isExcused: boolean;
  /** It was the last one, and the run is paused for it. @defaultValue false */
  readonly isExhausted?: boolean | undefined;
}

/** Lines of each kind in a period… */
const LINES_MAX = 100;
/** …of so many ms. */
const PERIOD_MS = 1000;

/** Lines of one kind. */
interface Lines {
  readonly level: "warn" | "error";
  /** Said when there were too many. */
  readonly more: string;
  /** Failures in this period. */
  count: number;
}

/** Tells of failures in one group, while this node leads. */
export class FailureLog {
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  readonly #steps: Lines = { level: "warn", more: "more steps failed than were told", count: 0 };
  readonly #runs: Lines = { level: "error", more: "more runs failed than were told", count: 0 };
  #timer: TimerHandle | null = null;

  constructor({ scheduler, logger }: FailureLogOptions) {
    this.#scheduler = scheduler;
    this.#logger = logger;
  }

  /** An attempt failed, and another one follows. */
  attemptFailed(task: Task, failed: FailedAttempt): void {
    const { attempt, error, retryInMs, isExcused, isExhausted } = failed;
    if (isExhausted === true) {
      const told = (): object => ({ ...namesOf(task), attempt, err: error });
      this.#tell(this.#steps, "the attempts of a step are used up, and its run is paused", told);
      return;
    }
    const what = isExcused
      ? "a step could not reach the engine and is tried again; the attempt does not count"
      : "a step failed and is tried again";
    this.#tell(this.#steps, what, () => ({ ...namesOf(task), attempt, retryInMs, err: error }));
  }

  /** A step has failed for good; its workflow may catch that. Told is the error that its function threw, if it threw one. */
  stepFailed(task: Task, { attempts, failure }: { attempts: number; failure: Failure }): void {
    const thrown = failure.code === "ERR_STEP_FAILED" ? failure.cause : null;
    const error = errorOf(thrown ?? failure);
    const what = "a step failed and is not tried again";
    this.#tell(this.#steps, what, () => ({ ...namesOf(task), attempts, err: error }));
  }

  /** A run has ended. It is told when it failed or ran out of time: other ends are as somebody wanted them. */
  runEnded({ run, status, event: { command } }: RunEndedEffect): void {
    const { workflowId, runNumber, workflowName } = run;
    const names = { workflowId, runNumber, workflowName };
    if (status === "timedOut") this.#tell(this.#runs, "a run timed out", () => names);
    if (status !== "failed" || command.type !== "RunFail") return;
    const { failure } = command;
    this.#tell(this.#runs, "a run failed", () => ({ ...names, err: errorOf(failure) }));
  }

  /** Tells nothing more. Idempotent. */
  stop(): void {
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
    this.#periodOver();
  }

  #tell(lines: Lines, message: string, fields: () => object): void {
    this.#timer ??= this.#scheduler.setTimeout(() => {
      this.#timer = null;
      this.#periodOver();
    }, PERIOD_MS);
    lines.count += 1;
    if (lines.count <= LINES_MAX) this.#logger[lines.level](fields(), message);
  }

  #periodOver(): void {
    for (const lines of [this.#steps, this.#runs]) {
      const failures = lines.count - LINES_MAX;
      lines.count = 0;
      if (failures > 0) this.#logger[lines.level]({ failures }, lines.more);
    }
  }
}

function namesOf({ slot: { run }, operation }: Task): object {
  return { workflowId: run.workflowId, runNumber: run.runNumber, key: operation.key };
}
