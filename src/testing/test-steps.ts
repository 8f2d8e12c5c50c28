/**
 * TestSteps counts the calls of step functions in a test runtime, and calls mocks in their place.
 */
import type { StepFn } from "../api/context.ts";
import { isThenable } from "../util/thenable.ts";
import type { StepInterceptor } from "../workflow/execution/executor-host.ts";
import type { StepsUnderWay } from "./test-pump.ts";

/** The steps of one test runtime. */
export class TestSteps implements StepsUnderWay {
  readonly #mocks = new Map<string, StepFn<unknown>>();
  readonly #executions = new Map<string, number>();
  #count = 0;
  #changes = 0;
  readonly #underWay = new UnderWay();
  /** Number of the present life. Steps that an earlier life left unfinished do not count. */
  #lives = 0;

  get count(): number {
    return this.#count;
  }

  get changes(): number {
    return this.#changes;
  }

  get areAtWork(): boolean {
    return this.#underWay.isMore;
  }

  /**
   * Replaces the function of all steps with this name. Returns the function that takes the mock
   * back.
   */
  mock(name: string, fn: StepFn<unknown>): () => void {
    this.#mocks.set(name, fn);
    return () => {
      if (this.#mocks.get(name) === fn) this.#mocks.delete(name);
    };
  }

  /** Returns how often a function of a step with this name was called. */
  executions(name: string): number {
    return this.#executions.get(name) ?? 0;
  }

  /** Counts a call, and calls the mock if there is one. */
  readonly intercept: StepInterceptor = (name, fn) => (step) => {
    this.#executions.set(name, this.executions(name) + 1);
    if (this.#count === 0) this.#underWay.begin();
    return this.#counted(() => (this.#mocks.get(name) ?? fn)(step));
  };

  /** Notes that the process has died: none of its steps is running any more. */
  reset(): void {
    this.#lives += 1;
    this.#changes += 1;
    this.#count = 0;
  }

  #counted(call: () => unknown): unknown {
    const given = call();
    if (!isThenable(given)) return given;
    // The promise is made here, once: a query builder runs its query each time that it is awaited.
    const result = Promise.resolve(given);
    const life = this.#lives;
    this.#count += 1;
    this.#changes += 1;
    const ended = (): void => {
      if (life !== this.#lives) return;
      this.#count -= 1;
      this.#changes += 1;
    };
    result.then(ended, ended);
    return result;
  }
}

// UnderWay tells whether steps wait for something of their own: a request, a file, a timer. A step
// that hangs has nothing under way.

/** Timers are not told apart. So many are always there, such as that of the test's own timeout. */
let timersAlways = Number.POSITIVE_INFINITY;

interface Resources {
  readonly timers: number;
  /** Requests, files, sockets and processes. */
  readonly others: number;
}

/** Compares what keeps the process alive with what did before. */
class UnderWay {
  #othersBefore = 0;

  /** Notes what is there: it belongs to no step. */
  begin(): void {
    this.#othersBefore = resources().others;
  }

  /** True when there is more than at the last `begin`. */
  get isMore(): boolean {
    const { timers, others } = resources();
    return timers > timersAlways || others > this.#othersBefore;
  }
}

function resources(): Resources {
  let timers = 0;
  let others = 0;
  for (const name of process.getActiveResourcesInfo()) {
    if (name === "Timeout") timers += 1;
    // A turn of the event loop is nothing to wait for.
    else if (name !== "Immediate") others += 1;
  }
  timersAlways = Math.min(timersAlways, timers);
  return { timers, others };
}
