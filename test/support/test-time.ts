/**
 * The virtual time of a test runtime, for a whole cluster. It advances while the test awaits something, and jumps to the next timer that a
 * run waits for when only housekeeping is left. A sleep of a year on three nodes takes milliseconds.
 */
import { TestClock } from "../../src/testing/test-clock.ts";
import { type StepsInFlight, TestPump } from "../../src/testing/test-pump.ts";
import {
  type RunEnd,
  type RunOptions,
  VirtualScheduler,
} from "../../src/testing/virtual-scheduler.ts";
import type { Scheduler, TimerHandle } from "../../src/util/scheduler.ts";

/** Options of {@link TestTime}. */
export interface TestTimeOptions {
  readonly wallStartMs: number;
  readonly steps: StepsInFlight;
  /** Real time that steps in flight get before virtual time advances without them, in ms. */
  readonly stepGraceMs: number;
  /** Describes what the runs wait for, as readable text. */
  readonly waiting: () => string;
}

const CHECK_INTERVAL_MS = 1;

export class TestTime extends VirtualScheduler {
  readonly clockCheckMs = Infinity;
  readonly housekeeping: Scheduler;
  readonly #clock: TestClock;
  readonly pump: TestPump;

  constructor({ wallStartMs, steps, stepGraceMs, waiting }: TestTimeOptions) {
    super();
    this.#clock = new TestClock(wallStartMs);
    this.housekeeping = this.#clock.housekeeping;
    this.pump = new TestPump({ clock: this.#clock, steps, realTimeMs: stepGraceMs, waiting });
  }

  override now(): number {
    return this.#clock.scheduler.now();
  }

  override wallMs(): number {
    return this.#clock.wallMs;
  }

  override setTimeout(callback: () => void, delayMs: number): TimerHandle {
    return this.#clock.scheduler.setTimeout(callback, delayMs);
  }

  override clearTimeout(handle: TimerHandle): void {
    this.#clock.scheduler.clearTimeout(handle);
  }

  override setImmediate(callback: () => void): TimerHandle {
    return this.#clock.scheduler.setImmediate(callback);
  }

  override clearImmediate(handle: TimerHandle): void {
    this.#clock.scheduler.clearImmediate(handle);
  }

  /** Records activity, so that time does not jump. */
  touch(): void {
    this.#clock.touch();
  }

  /** Advances time while no node is running. */
  pass(durationMs: number): void {
    this.#clock.pass(durationMs);
  }

  /** Lets time pass until a promise has settled. */
  during<T>(work: Promise<T>): Promise<T> {
    return this.pump.during(work);
  }

  /** Checks once a millisecond, so time does not jump. */
  override run({ until, untilMs = Infinity }: RunOptions = {}): Promise<RunEnd> {
    return this.during(
      new Promise<RunEnd>((resolve) => {
        const look = (): void => {
          const leftMs = untilMs - this.now();
          if (until?.() === true) resolve("condition");
          else if (leftMs <= 0) resolve("time");
          else
            this.setTimeout(
              look,
              until === undefined ? leftMs : Math.min(CHECK_INTERVAL_MS, leftMs),
            );
        };
        look();
      }),
    );
  }
}
