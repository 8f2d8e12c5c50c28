/**
 * SlowSteps knows the attempts of steps that are under way. Where there are other nodes it looks for those that last, which are to outlive
 * their leader. It warns of those that run for long without any timeout: nobody would notice if they hung.
 */
import { ChurnSet } from "../../util/churn-map.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { Task } from "./task.ts";

/** What it stands on. */
export interface SlowStepsOptions {
  /** For work that nobody waits for. */
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  /** There are no other nodes. */
  readonly isAlone: boolean;
}

/** Attempts are looked at so often for those that last, in ms. */
const CHECK_INTERVAL_MS = 200;
/** A step without timeout that runs for longer than this is warned of. */
const SLOW_AFTER_MS = 60_000;

/** Attempts under way, or whose outcome is not committed yet. */
export class SlowSteps {
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  readonly #attempts = new ChurnSet<Task>();
  /** Those that were there at the last look, which took place `SLOW_AFTER_MS` after the one before. */
  #seen: readonly [task: Task, attempt: number][] = [];
  #timer: TimerHandle | null = null;
  readonly #isAlone: boolean;
  #looking: TimerHandle | null = null;
  #isStopped = false;

  constructor({ scheduler, logger, isAlone }: SlowStepsOptions) {
    this.#scheduler = scheduler;
    this.#logger = logger;
    this.#isAlone = isAlone;
  }

  /** Attempts under way. */
  get size(): number {
    return this.#attempts.size;
  }

  started(task: Task): void {
    this.#attempts.add(task);
    // One timer for all, left alone when they end: a timer or a look at the clock for each would cost more than the
    // warning is worth.
    if (this.#timer === null && !this.#isStopped) this.#look();
    if (this.#looking === null && !this.#isAlone && !this.#isStopped) this.#checkLongRunning();
  }

  ended(task: Task): void {
    this.#attempts.delete(task);
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of [this.#timer, this.#looking]) {
      if (timer !== null) this.#scheduler.clearTimeout(timer);
    }
    this.#timer = null;
    this.#looking = null;
    this.#seen = [];
  }

  #checkLongRunning(): void {
    this.#looking = this.#scheduler.setTimeout(() => {
      this.#looking = null;
      for (const task of this.#attempts) task.maybeLasts?.();
      if (this.#attempts.size > 0) this.#checkLongRunning();
    }, CHECK_INTERVAL_MS);
  }

  #look(): void {
    const seen: [task: Task, attempt: number][] = [];
    for (const task of this.#attempts) if (!isBounded(task)) seen.push([task, task.attempts]);
    this.#seen = seen;
    this.#timer = this.#scheduler.setTimeout(() => {
      this.#timer = null;
      for (const [task, attempt] of this.#seen) this.#maybeWarn(task, attempt);
      this.#seen = [];
      if (this.#attempts.size > 0) this.#look();
    }, SLOW_AFTER_MS);
  }

  #maybeWarn(task: Task, attempt: number): void {
    if (!this.#attempts.has(task) || task.attempts !== attempt || task.isKnownSlow) return;
    task.isKnownSlow = true;
    const { workflowId, runNumber } = task.slot.run;
    this.#logger.warn(
      { workflowId, runNumber, key: task.operation.key, afterMs: SLOW_AFTER_MS },
      "a step without timeout has been running for long",
    );
  }
}

function isBounded({ operation: { work } }: Task): boolean {
  if (work.type !== "step") return true;
  return (work.timeoutMs ?? work.totalTimeoutMs ?? work.heartbeatTimeoutMs) !== null;
}
