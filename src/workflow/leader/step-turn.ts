/** A turn of a run that delivers no event and only calls step functions, in its second half. */
import type { ActiveRun } from "../../machine/effects.ts";
import type { RunGuard } from "../execution/run-guard.ts";
import type { TurnTaker } from "../execution/turn-queue.ts";
import type { Dispatcher } from "./dispatcher.ts";
import type { RunSlot } from "./run-slot.ts";

export interface StepTurnOptions {
  readonly dispatcher: Dispatcher;
  readonly guard: RunGuard;
  readonly work: () => void;
}

/** Runs the leader's work on one run outside the log's delivery, attributed to that run. */
export class StepTurn implements TurnTaker {
  readonly run: ActiveRun;
  readonly #options: StepTurnOptions;

  constructor(slot: RunSlot, options: StepTurnOptions) {
    this.run = slot.run;
    this.#options = options;
  }

  turn(guard: RunGuard): void {
    guard.turnStarted(this.run, 0);
  }

  drained(): void {
    const { dispatcher, guard, work } = this.#options;
    // Step functions may take long, so they are not subject to the turn's time limit.
    guard.turnEnded();
    dispatcher.calledKeys.clear();
    work();
  }
}

/** Keys of the steps whose functions were called in the current turn. The array is reused: emptying it would free its memory. */
export class CalledKeys {
  readonly #keys: string[] = [];
  #count = 0;

  add(key: string): void {
    this.#keys[this.#count] = key;
    this.#count += 1;
  }

  clear(): void {
    this.#count = 0;
  }

  toArray(): string[] {
    return this.#keys.slice(0, this.#count);
  }
}
