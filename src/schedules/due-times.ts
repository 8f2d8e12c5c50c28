/**
 * DueTimes chooses the times of a schedule under rules 1, until the schedule is switched to rules 2 (schedule-plan.ts). Recorded histories
 * replay through it, so its behaviour must not change.
 *
 * A time is *overlapped* when it was due while the run of an earlier one was under way. One that is late for another reason is not: after
 * an outage each gets its run, as long as it is within the window.
 */
import type { OverlapPolicy } from "../api/schedule.ts";
import type { DueTime } from "./next-times.ts";

/** What is passed on when the schedule continues as new. */
export interface DueTimesState {
  /** Times that are known, ascending. */
  readonly known: readonly DueTime[];
  /** Known are all times up to this one, and no later ones. */
  readonly knownThrough: number;
  readonly busy: BusyTime | null;
  readonly buffered: DueTime | null;
}

/** A time in which runs of earlier times were under way; `until` is null while one is. */
export interface BusyTime {
  readonly from: number;
  readonly until: number | null;
}

/** How times are chosen. */
export interface DuePolicy {
  readonly overlap: OverlapPolicy;
  /** Times that are later than this get no run. */
  readonly windowMs: number;
  readonly jitterMs: number;
}

/** The times of one schedule. */
export class DueTimes {
  #known: DueTime[];
  #knownThrough: number;
  #busy: BusyTime | null;
  /** An overlapped time that gets its run all the same, however long the other one has taken. */
  #buffered: DueTime | null;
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

  /** True when no time follows those that are known. */
  get isLast(): boolean {
    return this.#isLast;
  }

  /** Begins anew: the next time is one after `time`. */
  restart(time: number): void {
    this.#known = [];
    this.#knownThrough = time;
    this.#busy = this.#busy?.until === null ? { from: time, until: null } : null;
    this.#buffered = null;
    this.#isLast = false;
  }

  /** Takes the times behind `state.knownThrough`; none means that there are no more. */
  add(times: readonly DueTime[]): void {
    this.#known.push(...times);
    this.#knownThrough = times.at(-1)?.time ?? this.#knownThrough;
    this.#isLast = times.length === 0;
  }

  /** The run of a time has begun. */
  began(now: number): void {
    this.#busy = { from: this.#busy?.from ?? now, until: null };
  }

  /** No run of a time is under way any more. */
  ended(now: number): void {
    if (this.#busy !== null) this.#busy = { ...this.#busy, until: now };
  }

  /** The next time that gets a run; null when there is none, undefined when more have to be known. */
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
      this.#leap(oldest, policy);
      return undefined;
    }
    const until = this.#busy?.until ?? null;
    if (until !== null && (first === undefined || first.dueAt > until)) this.#busy = null;
    return this.#buffered ?? first ?? null;
  }

  /** A time has got its run, or never will. */
  done(due: DueTime): void {
    if (this.#buffered?.time === due.time) this.#buffered = null;
    else this.#known = this.#known.filter(({ time }) => time !== due.time);
  }

  #isOverlapped({ dueAt }: DueTime): boolean {
    const { from, until } = this.#busy ?? { from: 0, until: null };
    return until !== null && from < dueAt && dueAt <= until;
  }

  /** Passes over times that would be left out one by one: those of a week, second by second, are many. */
  #leap(oldest: number, { overlap, jitterMs }: DuePolicy): void {
    const { from, until } = this.#busy ?? { from: Number.POSITIVE_INFINITY, until: null };
    const hasBuffered = overlap === "bufferOne" && this.#buffered !== null;
    const isWithin = this.#knownThrough >= from && until !== null;
    const through = isWithin && (overlap === "skip" || hasBuffered) ? until : oldest;
    // What lies before the busy time is late, not overlapped.
    const bounded = this.#knownThrough < from ? Math.min(through, from) : through;
    this.#knownThrough = Math.max(this.#knownThrough, bounded - jitterMs - 1);
  }
}
