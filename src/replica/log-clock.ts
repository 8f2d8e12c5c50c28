/**
 * The log clock of a group: the time that batches carry.
 *
 * It advances with the monotonic clock from the newest batch that this node has received, slews towards the wall clock by at most 500 ppm,
 * and jumps to a wall clock that is far ahead. Invariants: readings never run backwards, and no reading is below the time of an observed
 * batch.
 */
import type { Scheduler } from "../util/scheduler.ts";

/** Maximum correction towards the wall clock, as a share of the elapsed time: 500 ppm, as in NTP. */
const SLEW_RATIO = 500e-6;

export interface LogClockOptions {
  readonly scheduler: Scheduler;
  /** If the wall clock is further ahead than this, in ms, the clock jumps to it. @defaultValue 1000 */
  readonly clockSkewMaxMs?: number | undefined;
  /** Called with the size of each jump, in ms. */
  readonly onJump?: ((jumpMs: number) => void) | undefined;
}

/** The clock of one group on one node. */
export class LogClock {
  readonly #scheduler: Scheduler;
  readonly #clockSkewMaxMs: number;
  readonly #onJump: ((jumpMs: number) => void) | null;
  /** Reading at `#readAt`, in ms with fractions. */
  #reading: number;
  /** Monotonic time of the last reading. */
  #readAt: number;

  /** Starts at the later of the known machine time and the wall clock. */
  constructor(options: LogClockOptions, machineTime: number) {
    this.#scheduler = options.scheduler;
    this.#clockSkewMaxMs = options.clockSkewMaxMs ?? 1000;
    this.#onJump = options.onJump ?? null;
    this.#readAt = options.scheduler.now();
    this.#reading = Math.max(machineTime, options.scheduler.wallMs());
  }

  /** Returns the time for a new batch, in whole ms. */
  now(): number {
    const monotonic = this.#scheduler.now();
    const elapsed = Math.max(0, monotonic - this.#readAt);
    this.#readAt = monotonic;
    this.#reading += elapsed;
    const behind = this.#scheduler.wallMs() - this.#reading;
    if (behind > this.#clockSkewMaxMs) {
      this.#reading += behind;
      this.#onJump?.(behind);
    } else {
      const slewMax = elapsed * SLEW_RATIO;
      this.#reading += Math.min(slewMax, Math.max(-slewMax, behind));
    }
    return Math.floor(this.#reading);
  }

  /** Advances the clock to the time of another leader's batch, if that is later. */
  observe(machineTime: number): void {
    if (machineTime > this.now()) this.#reading = machineTime;
  }
}
