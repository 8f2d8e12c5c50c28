/**
 * Tells which step of a run reads a variable, so that each gets its own dates from an appended list (context/variable-reads.ts).
 *
 * Only an async context can tell parallel steps apart, and up to Node 22 that slows all promises of the process. So an attempt gets one
 * only if its run has such a list and another of its attempts is in progress.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { StepFn } from "../../api/context.ts";

const CURRENT_READER = new AsyncLocalStorage<object>();
let readersInProgress = 0;

/** The attempts of one run on this node, as readers. */
export class StepReaders {
  /** Stands for the attempt that started while no other was in progress. */
  #first: object = {};

  /** An object that stands for the running attempt. */
  get current(): object {
    return CURRENT_READER.getStore() ?? this.#first;
  }

  /** Called when an attempt starts. Returns the function to call in place of `fn`. */
  started(fn: StepFn<unknown>, isAlone: boolean): StepFn<unknown> {
    if (!isAlone) return inOwnContext(fn);
    this.#first = {};
    return fn;
  }
}

function inOwnContext(fn: StepFn<unknown>): StepFn<unknown> {
  return (step) =>
    CURRENT_READER.run({}, async () => {
      readersInProgress += 1;
      try {
        return await fn(step);
      } finally {
        readersInProgress -= 1;
        if (readersInProgress === 0) CURRENT_READER.disable();
      }
    });
}
