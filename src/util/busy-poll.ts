/**
 * BusyPoll keeps a thread's event loop turning while the thread waits for something that comes
 * soon, so that the thread does not fall asleep.
 *
 * A disk flush is often shorter than the time it takes to put a thread to sleep, wake it on a
 * halted processor and warm its caches again. On a virtual machine that doubles what a step waits
 * for. The loop turns with immediates, so everything else in the process still gets its turn. The
 * price is processor time: as much as the thread would have slept.
 *
 * Polling is for processors that have nothing else to do. The thread polls only after a while in
 * which it hardly ever waited for a processor. When it has to wait, because of other processes,
 * other threads or a quota, it stops polling for a time that grows. Where the system does not
 * report such waiting, it never polls.
 *
 * Invariants: without {@link began} nothing turns. For one wait the loop turns for at most
 * {@link POLL_MS_MAX}, and then for `lingerMs`.
 */
import { availableParallelism } from "node:os";
import { Contention, openRunQueue, type RunQueue } from "./contention.ts";
import { type Scheduler, systemScheduler } from "./scheduler.ts";

/**
 * Longest wait that is worth polling for, in ms. In a longer wait, sleep and waking are a small
 * part.
 */
const POLL_MS_MAX = 1;
/**
 * Share of its time that a thread may wait for a processor, 0 to 1. Without contention it is 0 to
 * 0.1; with two busy threads for one processor it is 0.2 and more.
 */
const WAITED_SHARE_MAX = 0.12;
/**
 * Number of windows in the moving mean of the waited share. In some windows the database writes in
 * the background, ten times a second, with threads of its own.
 */
const WAITED_OF = 4;
/** Pause after contention, in ms: the first one, and the longest. */
const PAUSE_MS = { first: 200, max: 10_000 };
/** Number of waits in the moving mean of the usual time. */
const USUAL_OF = 8;

/** Code that has something to look at while a thread's loop turns. */
export interface PollWatch {
  began(): void;
  /** Called each time the loop has turned. */
  turned(): void;
  ended(): void;
}

/** What BusyPoll needs. */
export interface BusyPollOptions {
  readonly scheduler: Pick<Scheduler, "now" | "setImmediate">;
  readonly runQueue: RunQueue;
  /**
   * Time after the end of a wait for which the thread stays awake for the next one, in ms. It does
   * so only if the last wait began that soon, too.
   *
   * @defaultValue 0
   */
  readonly lingerMs?: number | undefined;
  /** @defaultValue no watch */
  readonly watch?: PollWatch | undefined;
}

/** Keeps one thread awake through its short waits. */
export class BusyPoll {
  readonly #scheduler: BusyPollOptions["scheduler"];
  readonly #contention: Contention;
  readonly #lingerMs: number;
  readonly #watch: PollWatch | undefined;
  #until = 0;
  #isTurning = false;
  #isStopped = false;
  #beganAt = 0;
  #endedAt = Number.NEGATIVE_INFINITY;
  #usualMs = 0;
  #lingers = false;
  /**
   * Moving mean of the share of time that the thread waited for a processor; null before the first
   * window.
   */
  #waitedShare: number | null = null;
  #isContended = true;
  #pausedUntil = 0;
  #pauseMs = PAUSE_MS.first;

  constructor({ scheduler, runQueue, lingerMs = 0, watch }: BusyPollOptions) {
    this.#scheduler = scheduler;
    this.#contention = new Contention(runQueue);
    this.#lingerMs = lingerMs;
    this.#watch = watch;
  }

  /**
   * Makes a BusyPoll for the calling thread. Undefined where polling is no use: with one processor,
   * or on a system that does not report contention.
   */
  static ofThread(options: Pick<BusyPollOptions, "lingerMs" | "watch"> = {}): BusyPoll | undefined {
    if (availableParallelism() < 2) return undefined;
    const runQueue = openRunQueue();
    if (runQueue === null) return undefined;
    return new BusyPoll({ ...options, scheduler: systemScheduler, runQueue });
  }

  /** Tells that a wait has begun. */
  began(): void {
    const now = this.#scheduler.now();
    this.#beganAt = now;
    this.#lingers = now - this.#endedAt <= this.#lingerMs;
    this.#look(now);
    if (this.#polls(now)) this.#turnUntil(now + POLL_MS_MAX);
  }

  /** Tells that the wait is over. */
  ended(): void {
    const now = this.#scheduler.now();
    this.#endedAt = now;
    this.#usualMs += (now - this.#beganAt - this.#usualMs) / USUAL_OF;
    this.#until = now;
    if (this.#lingers && this.#polls(now)) this.#turnUntil(now + this.#lingerMs);
  }

  /** Ends all polling. Idempotent. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#until = 0;
    this.#contention.close();
  }

  #polls(now: number): boolean {
    const isWorth = this.#usualMs <= POLL_MS_MAX;
    return isWorth && !this.#isContended && now >= this.#pausedUntil && !this.#isStopped;
  }

  #turnUntil(until: number): void {
    this.#until = until;
    if (this.#isTurning) return;
    this.#isTurning = true;
    this.#watch?.began();
    this.#scheduler.setImmediate(this.#turn);
  }

  readonly #turn = (): void => {
    try {
      this.#watch?.turned();
    } finally {
      // The loop goes on even if the watch threw: the process may survive that.
      this.#isTurning = this.#scheduler.now() < this.#until;
      if (this.#isTurning) this.#scheduler.setImmediate(this.#turn);
      else this.#watch?.ended();
    }
  };

  /** Judges the contention of a window that has ended. */
  #look(now: number): void {
    const waitedShare = this.#contention.look(now);
    if (waitedShare === null) return;
    this.#waitedShare ??= waitedShare;
    this.#waitedShare += (waitedShare - this.#waitedShare) / WAITED_OF;
    // NaN, an unknown share, counts as contention.
    this.#isContended = !(this.#waitedShare <= WAITED_SHARE_MAX);
    if (now < this.#pausedUntil) return;
    if (!this.#isContended) {
      this.#pauseMs = PAUSE_MS.first;
      return;
    }
    this.#pausedUntil = now + this.#pauseMs;
    this.#pauseMs = Math.min(PAUSE_MS.max, this.#pauseMs * 2);
  }
}
