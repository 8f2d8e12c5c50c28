/**
 * Counts the runs that started, completed and failed in each interval of a period. An open period
 * starts with its oldest run, which is known only after the scan, so intervals are merged whenever
 * there are too many.
 */

import type { RunChartAnswer, RunChartInterval } from "../../http-api/answers.ts";
import type { RunVisitor, TimedRun } from "../../model/search/run-tally.ts";

const INTERVALS_MAX = 36;
/** Lengths of intervals, in s. Each divides the next, and after the last one they double. */
const LENGTHS_S = [1, 5, 10, 30, 60, 300, 600, 1800, 3600, 10_800, 21_600, 43_200, 86_400];
/** Longest and shortest span of a period without a start, in ms. */
const OPEN_SPAN_MS = { max: 7 * 86_400_000, min: 30_000 } as const;

const KINDS = ["started", "completed", "failed"] as const;
type Counts = Record<(typeof KINDS)[number], number>;

/** The chart of one request. Intervals start at multiples of their length. */
export class RunChart implements RunVisitor {
  /** Only times in [from, to) are counted. */
  readonly #from: number;
  readonly #to: number;
  /** The intervals cover [first, end), and so never lie wholly in the future. */
  #first: number;
  readonly #end: number;
  #lengthMs = 1000;
  /** By the start of the interval. */
  #counts = new Map<number, Counts>();

  constructor({ from, to }: { from?: number | undefined; to?: number | undefined }, now: number) {
    this.#to = to ?? Infinity;
    this.#end = Math.min(this.#to, now + 1);
    this.#from = from ?? Math.max(0, this.#end - OPEN_SPAN_MS.max);
    this.#first = from ?? Math.max(0, this.#end - OPEN_SPAN_MS.min);
    this.#fit();
  }

  /** Counts the start and the end of a run. */
  add({ startedAt, closedAt, status }: TimedRun, runs = 1): void {
    this.#count("started", startedAt, runs);
    if (closedAt === null) return;
    if (status === "completed") this.#count("completed", closedAt, runs);
    else if (status === "failed" || status === "timedOut") this.#count("failed", closedAt, runs);
  }

  addAll(earliest: TimedRun, latest: TimedRun, runs: number): boolean {
    const isTogether =
      this.#isTogether(earliest.startedAt, latest.startedAt) &&
      this.#isTogether(earliest.closedAt ?? 0, latest.closedAt ?? 0);
    if (isTogether) this.add(earliest, runs);
    return isTogether;
  }

  /** Returns all intervals, oldest first. */
  intervals(): RunChartAnswer["intervals"] {
    const all: RunChartInterval[] = [];
    if (this.#first >= this.#end) return all;
    for (let start = this.#floor(this.#first); start < this.#end; start += this.#lengthMs) {
      const [from, to] = [Math.max(start, this.#from), Math.min(start + this.#lengthMs, this.#to)];
      all.push({ from, to, ...this.#countsAt(start) });
    }
    return all;
  }

  /**
   * True if all times between these count towards one interval, or towards none. Intervals are only
   * ever merged.
   */
  #isTogether(earliest: number, latest: number): boolean {
    if (latest < this.#from || earliest >= this.#end) return true;
    const isInside = earliest >= this.#from && latest < this.#end;
    return isInside && this.#floor(earliest) === this.#floor(latest);
  }

  #count(kind: keyof Counts, time: number, runs: number): void {
    if (time < this.#from || time >= this.#end) return;
    if (time < this.#first) {
      this.#first = time;
      this.#fit();
    }
    this.#countsAt(time)[kind] += runs;
  }

  /** Lengthens the intervals until few enough of them cover the period. */
  #fit(): void {
    while (this.#end - this.#floor(this.#first) > INTERVALS_MAX * this.#lengthMs) {
      const seconds = this.#lengthMs / 1000;
      this.#lengthMs = 1000 * (LENGTHS_S.find((length) => length > seconds) ?? 2 * seconds);
      const shorter = this.#counts;
      this.#counts = new Map();
      for (const [start, counts] of shorter) {
        for (const kind of KINDS) this.#countsAt(start)[kind] += counts[kind];
      }
    }
  }

  #countsAt(time: number): Counts {
    const start = this.#floor(time);
    return this.#counts.getOrInsertComputed(start, () => ({ started: 0, completed: 0, failed: 0 }));
  }

  #floor(time: number): number {
    return time - (time % this.#lengthMs);
  }
}
