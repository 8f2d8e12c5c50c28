/** Holds the step queues after an election, until the new leader knows which steps already use their capacity. */
import type { ActiveRun } from "../../machine/effects.ts";
import type { TimerHandle } from "../../util/scheduler.ts";
import { longRunningAttempt } from "../attempt/step-retries.ts";
import type { DispatcherOptions } from "./dispatcher.ts";
import { attemptId } from "./remote-worker.ts";

/** Maximum time for which a run that is blocked, or whose definition is missing, holds up the step queues, in ms. */
const WAIT_MS = 1000;

/**
 * Steps that have been running on workers since an earlier term, and that this leader's replay has not reached yet. Until it has, the
 * number of in-flight steps per queue is unknown, because only the workflow function names a step's queues.
 */
export class InheritedSteps {
  readonly #options: Pick<DispatcherOptions, "scheduler" | "isLoading">;
  /** Called when none are left. */
  readonly #onAllMet: () => void;
  /** The run of each step, by its attempt id. */
  readonly #ids = new Map<string, ActiveRun>();
  #timer: TimerHandle | null = null;

  constructor(options: Pick<DispatcherOptions, "scheduler" | "isLoading">, onAllMet: () => void) {
    this.#options = options;
    this.#onAllMet = onAllMet;
  }

  get isEmpty(): boolean {
    return this.#ids.size === 0;
  }

  /** Called when a term starts, with the active runs. */
  startTerm(runs: Iterable<ActiveRun>): void {
    for (const run of runs) {
      const { runId } = run;
      for (const operation of run.pendingOperations()) {
        const { key } = operation;
        if (longRunningAttempt(operation) !== null) this.#ids.set(attemptId({ runId, key }), run);
      }
    }
    if (!this.isEmpty) this.#after(WAIT_MS);
  }

  /**
   * Called when a step is dispatched in this term. Waiting steps are notified asynchronously, because this step is about to take its queue
   * capacity.
   */
  met(step: { readonly runId: Uint8Array; readonly key: string }): void {
    if (this.isEmpty) return;
    this.#ids.delete(attemptId(step));
    if (this.isEmpty) this.#after(0);
  }

  /** Called when the term ends. */
  end(): void {
    this.#ids.clear();
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #after(delayMs: number): void {
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = this.#options.scheduler.setTimeout(() => {
      if ([...this.#ids.values()].some(this.#options.isLoading)) return this.#after(WAIT_MS);
      this.end();
      this.#onAllMet();
    }, delayMs);
  }
}

/** True if the log says that a step of the run is in flight on a worker. */
export function hasStepOnWorker(run: ActiveRun): boolean {
  for (const operation of run.pendingOperations())
    if (longRunningAttempt(operation) !== null) return true;
  return false;
}
