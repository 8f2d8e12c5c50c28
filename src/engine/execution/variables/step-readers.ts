/**
 * Tells which attempt of a run reads a variable, so that each gets its own dates from an appended
 * list (variable-reads.ts). Code that runs *aside*, in a turn but not in its replay, is a
 * reader of its own too.
 *
 * Only an async context can tell parallel steps apart, and where it is built on async hooks, it
 * slows all promises of the process. So an attempt gets one only if its run has such a list and
 * another of its attempts is in progress.
 *
 * Caveat: a pool that calls a step's callback in another context makes it count as another attempt.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate } from "node:timers";
import type { StepFn } from "../../../api/workflows/context.ts";

const CONTEXT = new AsyncLocalStorage<StepReader>();
let contextsInUse = 0;
/** The reader of a synchronous call, which takes precedence over the async context. */
let calling: StepReader | null = null;

/** One attempt, as a reader. */
export class StepReader {
  readonly #needsContext: boolean;
  hasEnded = false;

  constructor(needsContext: boolean) {
    this.#needsContext = needsContext;
  }

  /** Returns the function that the attempt calls in place of `fn`. */
  around(fn: StepFn<unknown>): StepFn<unknown> {
    if (!this.#needsContext) return (step) => callAs(this, () => fn(step));
    return (step) =>
      CONTEXT.run(this, async () => {
        contextsInUse += 1;
        try {
          return await callAs(this, () => fn(step));
        } finally {
          releaseContext();
        }
      });
  }

  /**
   * Marks the attempt as ended, and calls `report`, which encodes its result. `report` runs as this
   * reader, because the result may contain items of a list whose dates the attempt has changed, and
   * only this reader sees those changes.
   */
  end(report: () => void): void {
    this.hasEnded = true;
    callAs(this, report);
  }
}

class AsideReader extends StepReader {}

/**
 * Calls code that a replay or another node may skip, such as a logger, so that it has no effect on
 * what the function reads. In a run with appended dates, an async context extends that to the
 * microtasks that `fn` starts. They run in the same turn, and would otherwise count as the
 * function.
 */
export function callAside<T>(readers: StepReaders | null, fn: () => T): T {
  const reader = new AsideReader(false);
  if (readers?.hasDates !== true) return callAs(reader, fn);
  contextsInUse += 1;
  setImmediate(releaseContext);
  return CONTEXT.run(reader, callAs<T>, reader, fn);
}

/** Returns true in code that `callAside` has called. */
export function isAside(): boolean {
  return (calling ?? CONTEXT.getStore()) instanceof AsideReader;
}

function releaseContext(): void {
  contextsInUse -= 1;
  if (contextsInUse === 0) CONTEXT.disable();
}

function callAs<T>(reader: StepReader, fn: () => T): T {
  const outer = calling;
  calling = reader;
  try {
    return fn();
  } finally {
    calling = outer;
  }
}

/**
 * The attempts of one run on this node, as far as they decide what a read of a variable returns.
 */
export class StepReaders {
  #hasDates = false;
  #retries = 0;
  /**
   * The reader of the attempt that started while no other was in progress. That attempt gets no
   * async context, so any read without a context counts as one of its reads.
   */
  #first = new StepReader(false);

  /** True once a variable is an appended list with dates. Until then, attempts need no readers. */
  get hasDates(): boolean {
    return this.#hasDates;
  }

  /**
   * True while an attempt is in progress that follows a failed one. A lazy copy may have caused
   * that failure, so steps get none meanwhile.
   */
  get isRetrying(): boolean {
    return this.#retries > 0;
  }

  /**
   * The reader of the attempt whose code is running. Only an appended list with dates asks for it,
   * so this also sets `hasDates`.
   */
  get current(): StepReader {
    this.#hasDates = true;
    if (this.#first.hasEnded) this.#first = new StepReader(false);
    return calling ?? CONTEXT.getStore() ?? this.#first;
  }

  appendedDates(): void {
    this.#hasDates = true;
  }

  /** Returns the reader for an attempt that starts, if it needs one. */
  started(isAlone: boolean): StepReader | undefined {
    if (!this.#hasDates) return undefined;
    return isAlone ? (this.#first = new StepReader(false)) : new StepReader(true);
  }

  countRetry(change: 1 | -1): void {
    this.#retries += change;
  }
}
