/** Ends a drain when the leader has nothing in flight that the next leader could misjudge. */
import type { RunSlot } from "./run-slot.ts";

/** Callers that wait until no step of the group is in flight and the log marks all other steps as not started. */
export class Drains {
  readonly #hasRunningSteps: () => boolean;
  #waiting: (() => void)[] = [];
  /** Number of workflow functions that still have events to consume, and so may call more steps. */
  #following = 0;

  /** `hasRunningSteps`: true while an attempt is in flight, or something that the next leader must know is not committed yet. */
  constructor(hasRunningSteps: () => boolean) {
    this.#hasRunningSteps = hasRunningSteps;
  }

  /** True while a drain would have to wait. */
  get isBusy(): boolean {
    return this.#following > 0 || this.#hasRunningSteps();
  }

  /** Calls back when nothing is in flight and all live workflow functions have consumed their events. */
  wait(slots: Iterable<RunSlot>, onDrained: () => void): void {
    this.#waiting.push(onDrained);
    for (const slot of slots) if (slot.progress.state === "live") this.#follow(slot);
    this.check();
  }

  /** Called when a step of this run has settled, so its workflow function continues. */
  settled(slot: RunSlot): void {
    if (this.#waiting.length === 0) return;
    if (!slot.progress.isEvicted) this.#follow(slot);
    this.check();
  }

  /** Notifies the waiting callers if the drain is complete. */
  check(): void {
    if (this.isBusy) return;
    const callbacks = this.#waiting;
    this.#waiting = [];
    for (const onDrained of callbacks) onDrained();
  }

  #follow(slot: RunSlot): void {
    this.#following += 1;
    slot.whenSettled(() => {
      this.#following -= 1;
      this.check();
    });
  }
}
