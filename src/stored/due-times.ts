/**
 * DueTimes chooses the times of a schedule that a release through 0.2.0 started, until
 * schedule-upgrades.ts switches it to planning its times (builtins/schedules/schedule-plan.ts).
 * Recorded histories replay through it, so its behaviour must not change.
 *
 * A time is *overlapped* if it was due while the run of an earlier time was in progress. A time
 * that is late for another reason, such as an outage, gets its run as long as it is within the
 * window.
 */
import type { OverlapPolicy } from "../api/descriptions/description.ts";
import type { BusyTime, DueTime } from "../builtins/schedules/next-times.ts";

/** The state that is carried over when the schedule continues as new. */
export interface DueTimesState {
  /** Times computed ahead, ascending. */
  readonly known: readonly DueTime[];
  /** Times have been computed up to and including this one. */
  readonly knownThrough: number;
  readonly busy: BusyTime | null;
  readonly buffered: DueTime | null;
}

/** How times are chosen. */
export interface DuePolicy {
  readonly overlap: OverlapPolicy;
  /** A time that is more than this late gets no run, in ms. */
  readonly windowMs: number;
  readonly jitterMs: number;
}

/** The times of one schedule. */
export class DueTimes {
  #known: DueTime[];
  #knownThrough: number;
  #busy: BusyTime | null;
  /** An overlapped time that still gets its run, however long the earlier run takes. */
  #buffered: DueTime | null;
  /** True if there are no times after the computed ones. */
  #isLast = false;

  constructor({ known, knownThrough, busy, buffered }: DueTimesState) {
    this.#known = [...known];
    this.#knownThrough = knownThrough;
    this.#busy = busy;
    this.#buffered = buffered;
  }

  get state(): DueTimesState {
    const [known, knownThrough] = [this.#known, this.#knownThrough];
    return { known, knownThrough, busy: this.#busy, buffered: this.#buffered };
  }

  /** Resets the times, so that the next one is after `time`. */
  restart(time: number): void {
    this.#known = [];
    this.#knownThrough = time;
    this.#busy = this.#busy?.until === null ? { from: time, until: null } : null;
    this.#buffered = null;
    this.#isLast = false;
  }

  /** Adds the times after `state.knownThrough`. An empty list means that there are no more. */
  add(times: readonly DueTime[]): void {
    this.#known.push(...times);
    this.#knownThrough = times.at(-1)?.time ?? this.#knownThrough;
    this.#isLast = times.length === 0;
  }

  /** Called when the run of a time has started. */
  started(now: number): void {
    this.#busy = { from: this.#busy?.from ?? now, until: null };
  }

  /** Called when no run of a time is in progress any more. */
  ended(now: number): void {
    if (this.#busy !== null) this.#busy = { ...this.#busy, until: now };
  }

  /**
   * Returns the next time that gets a run: null if there is none, undefined if more times must be
   * computed.
   */
  next(now: number, policy: DuePolicy): DueTime | null | undefined {
    const oldest = now - policy.windowMs;
    const isOne = policy.overlap === "bufferOne";
    const drops = isOne || policy.overlap === "skip";
    let [first] = this.#known;
    while (first !== undefined) {
      const isOverlapped = drops && this.#isOverlapped(first);
      if (!isOverlapped && first.dueAt >= oldest) break;
      if (isOverlapped && isOne) this.#buffered ??= first;
      this.#known.shift();
      [first] = this.#known;
    }
    if (first === undefined && !this.#isLast) {
      this.#skipAhead(oldest, policy);
      return undefined;
    }
    const until = this.#busy?.until ?? null;
    if (until !== null && (first === undefined || first.dueAt > until)) this.#busy = null;
    return this.#buffered ?? first ?? null;
  }

  /** Removes a time that has had its run or never will. */
  done(due: DueTime): void {
    if (this.#buffered?.time === due.time) this.#buffered = null;
    else this.#known = this.#known.filter(({ time }) => time !== due.time);
  }

  #isOverlapped({ dueAt }: DueTime): boolean {
    const { from, until } = this.#busy ?? { from: 0, until: null };
    return until !== null && from < dueAt && dueAt <= until;
  }

  /**
   * Skips a range of times that would all be dropped. A week of seconds is too many to visit one by
   * one.
   */
  #skipAhead(oldest: number, { overlap, jitterMs }: DuePolicy): void {
    const { from, until } = this.#busy ?? { from: Number.POSITIVE_INFINITY, until: null };
    const hasBuffered = overlap === "bufferOne" && this.#buffered !== null;
    const isWithin = this.#knownThrough >= from && until !== null;
    const through = isWithin && (overlap === "skip" || hasBuffered) ? until : oldest;
    // Times before the busy period are late, not overlapped.
    const bounded = this.#knownThrough < from ? Math.min(through, from) : through;
    this.#knownThrough = Math.max(this.#knownThrough, bounded - jitterMs - 1);
  }
}
