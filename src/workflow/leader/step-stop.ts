/**
 * How a step ends when its scope is cancelled with `cancellation: "wait"`, or its saga has failed. Only the leader knows what is in
 * flight, so it always records an outcome, which the function waits for.
 *
 * Invariant: such a step gets another attempt only if it has a compensation and may have taken effect. The compensation needs the result.
 */
import type { Outcome } from "../../model/commands/command.ts";
import { errorOf, failureOf } from "../../model/failure.ts";
import type { TimerHandle } from "../../util/scheduler.ts";
import type { Operation } from "../execution/operation.ts";
import { isTimeout } from "./failure-log.ts";
import { interruption, reportFailure, type Task, type TaskOwner } from "./task.ts";

/** How long a cancelled step without a `timeout` is waited for, in ms. */
const WAIT_MS = 30_000;

/** Whether the result of an attempt was lost with its node or leader. `latest`: no attempt has ended since. */
export type LostAttempt = "none" | "earlier" | "latest";

/** False if the step is stopped and this attempt must not start. */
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

  /** Starts the time limit of a cancelled step. Returns false if it has been started. */
  limitWait(timeoutMs: number | null, expired: () => void): boolean {
    if (this.#timer !== null) return false;
    this.#timer = this.#owner.scheduler.setTimeout(expired, timeoutMs ?? WAIT_MS);
    return true;
  }

  /** True if the step goes on with this attempt. A failed saga lets it retry; after a cancellation it only repeats a lost attempt. */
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

  /** Called with the step's outcome. Logs it if it is unknown, or a failure that no cancellation caused. */
  ended(outcome: Outcome, lost: LostAttempt): void {
    this.clear();
    if (outcome.type === "value") return;
    const isTimedOut = isTimeout(errorOf(outcome.failure));
    const isCancelled =
      this.#task.operation.scope.cancelledBy !== null || outcome.failure.code === "ERR_CANCELLED";
    if (lost !== "none" || isTimedOut) this.#owner.failures.outcomeUnknown(this.#task);
    else if (!isCancelled) reportFailure(this.#task, this.#owner, outcome);
  }

  clear(): void {
    if (this.#timer !== null) this.#owner.scheduler.clearTimeout(this.#timer);
  }
}
