/**
 * TestClock is the virtual time of a test runtime. It has three faces: one for what runs wait for,
 * one for what the test itself waits for, and one for housekeeping (ticks, flushes, sweeps).
 * Housekeeping goes on for ever, so time must not wait for it.
 *
 * Invariants: callbacks run one at a time, each as a macrotask of its own. Immediates run before
 * timers, and no timer runs before it is due. After anything that runs wait for, time goes on by
 * itself for HOUSEKEEPING_MS, which is enough for an election. Then it jumps to the next timer that
 * they wait for.
 */
import { invariant } from "../util/assert.ts";
import type { Scheduler, TimerHandle } from "../util/scheduler.ts";

interface TestTimer {
  readonly due: number;
  /** Number of the timer, for the order of timers that are due at the same time. */
  readonly order: number;
  readonly isHousekeeping: boolean;
  readonly isOfTest: boolean;
  readonly callback: () => void;
}

interface TestImmediate {
  readonly isHousekeeping: boolean;
  readonly callback: () => void;
}

/** Virtual time that housekeeping gets after each event, in ms: enough for a whole election. */
const HOUSEKEEPING_MS = 500;

/** Virtual time, with its timers and immediates. */
export class TestClock {
  /** Timers that runs wait for. */
  readonly scheduler: Scheduler;
  /** Timers that the test waits for. They outlive the node. */
  readonly ofTest: Scheduler;
  /** Timers that nobody waits for. */
  readonly housekeeping: Scheduler;
  readonly #wallStartMs: number;
  readonly #timers = new Set<TestTimer>();
  #immediates = new Set<TestImmediate>();
  #now = 0;
  #order = 0;
  /** Time of the last event that runs wait for. */
  #activeAt = 0;

  constructor(wallStartMs: number) {
    this.#wallStartMs = wallStartMs;
    this.scheduler = this.#face({ isHousekeeping: false, isOfTest: false });
    this.ofTest = this.#face({ isHousekeeping: false, isOfTest: true });
    this.housekeeping = this.#face({ isHousekeeping: true, isOfTest: false });
  }

  /** Wall clock in ms since 1970. */
  get wallMs(): number {
    return this.#wallStartMs + this.#now;
  }

  /** Drops all timers and immediates of the node, as the death of its process does. */
  clear(): void {
    for (const timer of this.#timers) if (!timer.isOfTest) this.#timers.delete(timer);
    this.#immediates.clear();
  }

  /** Moves time on while no node is there. */
  pass(durationMs: number): void {
    this.#now += durationMs;
  }

  /** Notes an event from outside: a call, or the end of a step. */
  touch(): void {
    this.#activeAt = this.#now;
  }

  /** Runs the next callback that can run now. Returns false when there is none. */
  runDue(): boolean {
    for (const immediate of this.#immediates) {
      this.#immediates.delete(immediate);
      this.#run(immediate);
      return true;
    }
    const due = this.#first((timer) => timer.due <= this.#now);
    if (due === undefined) return false;
    this.#timers.delete(due);
    this.#run(due);
    return true;
  }

  /**
   * Moves time to the next callback and runs it. Returns false when nothing will ever happen by
   * itself.
   */
  runNext(): boolean {
    const limit = this.#activeAt + HOUSEKEEPING_MS;
    const next = this.#first((timer) => !timer.isHousekeeping || timer.due <= limit);
    if (next === undefined) return false;
    this.#now = Math.max(this.#now, next.due);
    this.#timers.delete(next);
    this.#run(next);
    return true;
  }

  #run({ callback, isHousekeeping }: TestImmediate): void {
    if (!isHousekeeping) this.touch();
    callback();
  }

  /**
   * Returns the earliest timer that fits. A plain search is enough, because tests have few timers.
   */
  #first(fits: (timer: TestTimer) => boolean): TestTimer | undefined {
    let first: TestTimer | undefined;
    for (const timer of this.#timers) {
      if (fits(timer) && (first === undefined || isBefore(timer, first))) first = timer;
    }
    return first;
  }

  #face({ isHousekeeping, isOfTest }: Pick<TestTimer, "isHousekeeping" | "isOfTest">): Scheduler {
    return {
      // This clock never jumps while its timers stand still, so nobody has to look at it early.
      clockCheckMs: Infinity,
      now: () => this.#now,
      wallMs: () => this.wallMs,
      setTimeout: (callback, delayMs) => {
        invariant(!Number.isNaN(delayMs), "a timer's delay is NaN");
        this.#order += 1;
        const due = this.#now + Math.max(0, delayMs);
        const order = this.#order;
        const timer: TestTimer = { due, order, isHousekeeping, isOfTest, callback };
        this.#timers.add(timer);
        return timer;
      },
      clearTimeout: (handle: TimerHandle) => {
        this.#timers.delete(handle as TestTimer);
      },
      setImmediate: (callback) => {
        const immediate: TestImmediate = { isHousekeeping, callback };
        this.#immediates.add(immediate);
        return immediate;
      },
      clearImmediate: (handle: TimerHandle) => {
        this.#immediates.delete(handle as TestImmediate);
      },
    };
  }
}

function isBefore(one: TestTimer, other: TestTimer): boolean {
  return one.due < other.due || (one.due === other.due && one.order < other.order);
}
