/**
 * How a stopped step ends: its scope is cancelled with `cancellation: "wait"`, or its saga has
 * failed.
 *
 * Followers cannot know which attempts are in flight, so the function waits, and the leader
 * proposes a Checkpoint in any case: the attempt's result or failure, the reason for the stop if
 * nothing was in flight, or "interrupted" if the outcome is unknown.
 *
 * Invariant: such a step gets another attempt only if it has a compensation and may have taken
 * effect. The compensation needs the result.
 */
import type { Outcome } from "../../../model/commands/command.ts";
import { failureOf } from "../../../model/failures/failure.ts";
import type { TimerHandle } from "../../../util/system/scheduler.ts";
import type { Operation } from "../../execution/operations/operation.ts";
import { interruption, type Task, type TaskOwner } from "../tasks/task.ts";

/**
 * How long the leader waits for a cancelled step without a `timeout`, in ms. A step that ignores
 * its abort signal must not block the run.
 */
const WAIT_MS = 30_000;

/**
 * Whether an attempt's result was lost with its node or leader, so that the step may have taken
 * effect. `latest`: it was the most recent attempt. `earlier`: another attempt has ended since.
 */
export type LostAttempt = "none" | "earlier" | "latest";

/**
 * True if the step is not stopped, or if this attempt repeats an earlier one to get the result that
 * its compensation needs.
 */
export function mayStartAttempt({ stoppedBy, work }: Operation, attempt: number): boolean {
  return stoppedBy === null || (attempt > 1 && work.type === "step" && work.inSaga === "undoable");
}

/** The leader's decisions on one stopped step. */
export class StepStop {
  readonly #task: Task;
  readonly #owner: TaskOwner;
  #timer: TimerHandle | null = null;

  constructor(task: Task, owner: TaskOwner) {
    this.#task = task;
    this.#owner = owner;
  }

  /**
   * Calls `expired` when a cancelled step has had its time to end. Returns false, and does nothing,
   * if the timer was set before.
   */
  limitWait(timeoutMs: number | null, expired: () => void): boolean {
    if (this.#timer !== null) return false;
    this.#timer = this.#owner.scheduler.setTimeout(expired, timeoutMs ?? WAIT_MS);
    return true;
  }

  /**
   * True if this attempt may start. In a failed saga the step may use its retries; after a
   * cancellation it only repeats a lost attempt.
   */
  allows(attempt: number, lost: LostAttempt): boolean {
    const { operation } = this.#task;
    if (!mayStartAttempt(operation, attempt)) return false;
    return operation.scope.cancelledBy === null || lost === "latest";
  }

  /** Returns the outcome of a step that ends without an attempt in flight. */
  outcome(lost: LostAttempt): Outcome {
    const { operation } = this.#task;
    if (lost !== "none") return interruption(operation, 1);
    return { type: "failure", failure: failureOf(operation.stoppedBy) };
  }

  clear(): void {
    if (this.#timer !== null) this.#owner.scheduler.clearTimeout(this.#timer);
  }
}
