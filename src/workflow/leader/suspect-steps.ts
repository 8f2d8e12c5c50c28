/**
 * Isolates a step that crashes its process. A crash counts as an *interruption* of every step in flight, and a step fails after
 * `MAXIMUM_INTERRUPTIONS` in a row, so one bad step would take innocent ones with it. Steps with several interruptions are therefore
 * *suspects*, and start one at a time, each in its *trial*. A crash then does not count against the suspects that still wait.
 *
 * A trial ends with its attempt, or after a time that doubles with each interruption, so that a long step does not block the others. The
 * last attempt is on trial until it ends. Each trial without a crash lets one more suspect start at once, except from `ALONE_FROM` on.
 */
import type { PendingOperation } from "../../machine/effects.ts";
import { QueueMap } from "../../util/queue-map.ts";
import type { TimerHandle } from "../../util/scheduler.ts";
import { MAXIMUM_INTERRUPTIONS } from "../attempt/step-retries.ts";
import type { DispatcherOptions } from "./dispatcher.ts";
import type { Task } from "./task.ts";

/** Consecutive interruptions after which a step is a suspect, and after which it shares its trial with no other. */
const SUSPECT_FROM = 3;
const ALONE_FROM = 6;
/** Length of a step's first trial, in ms. */
const TRIAL_MS = 4000;

/** Queues the suspects, and starts their trials in arrival order. */
export class SuspectSteps {
  readonly #options: Pick<DispatcherOptions, "scheduler" | "inTurn">;
  readonly #waiting = new QueueMap<Task, { task: Task; interruptions: number }>();
  readonly #trials = new Map<Task, TimerHandle | null>();
  /** Number of trials that have ended without a crash in this term. Each allows one more concurrent trial. */
  #passed = 0;
  /** True if the step of the latest trial has reached `ALONE_FROM`, so that no other trial may start beside it. */
  #isAlone = false;

  constructor(options: Pick<DispatcherOptions, "scheduler" | "inTurn">) {
    this.#options = options;
  }

  isWaiting(task: Task): boolean {
    return this.#waiting.has(task);
  }

  /** Returns false if the step must wait for its trial; its `start` is called then. */
  mayStart(task: Task, known: PendingOperation): boolean {
    if (task.isOnTrial === true) return !this.isWaiting(task);
    // The row counts an interruption only when the next attempt's start is recorded, so until then the latest is added here.
    const isUnrecorded = task.hasLostAttempt === true && !task.isStartRecorded;
    const interruptions = (known.progress?.interruptions ?? 0) + (isUnrecorded ? 1 : 0);
    if (interruptions < SUSPECT_FROM || interruptions >= MAXIMUM_INTERRUPTIONS) return true;
    task.isOnTrial = true;
    this.#waiting.set(task, { task, interruptions });
    this.#startTrials();
    return false;
  }

  /** Ends the step's trial, or its wait for one, because its attempt has ended or will not start. */
  leave(task: Task): void {
    task.isOnTrial = false;
    this.#waiting.delete(task);
    this.#endTrial(task);
  }

  clear(): void {
    this.#waiting.clear();
    for (const task of this.#trials.keys()) this.#endTrial(task);
    this.#passed = 0;
  }

  #endTrial(task: Task): void {
    const timer = this.#trials.get(task);
    if (timer) this.#options.scheduler.clearTimeout(timer);
    if (this.#trials.delete(task)) this.#passed += 1;
    this.#startTrials();
  }

  #startTrials(): void {
    const { scheduler, inTurn } = this.#options;
    for (let next = this.#waiting.first; next !== undefined; next = this.#waiting.first) {
      const { task, interruptions } = next;
      const isAlone = interruptions >= ALONE_FROM;
      if (this.#trials.size > (isAlone || this.#isAlone ? 0 : this.#passed)) return;
      this.#isAlone = isAlone;
      this.#waiting.delete(task);
      const isLast = interruptions === MAXIMUM_INTERRUPTIONS - 1;
      const trialMs = TRIAL_MS * 2 ** (interruptions - SUSPECT_FROM);
      this.#trials.set(
        task,
        isLast ? null : scheduler.setTimeout(() => this.#endTrial(task), trialMs),
      );
      inTurn(task.slot, () => task.start());
    }
  }
}
