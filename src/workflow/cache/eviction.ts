/**
 * Eviction decides which runs leave the cache: those that have been idle for `idleEviction`, and the longest idle ones above
 * `maxResidentRuns` or `maxResidentBytes`.
 *
 * A function's memory cannot be measured. Nearly all of it comes from the run's history, so history bytes are counted. That overestimates
 * a function that keeps little of its data, but its replay time still grows with the history.
 *
 * Invariant: only an anchored run is evicted: the state machine knows all its pending operations, and it has nothing to consume and
 * nothing in flight. So the next event restores it to where it was. The exception is a step that waits for a worker: the state does not
 * know it, but the leader's backlog does (leader/backlog.ts).
 */

import { hasUnadopted } from "../../machine/adoption.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { heldAt } from "../../machine/queues.ts";
import { ChurnSet } from "../../util/churn-map.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { Operation } from "../execution/operation.ts";
import { WORK_KINDS } from "../execution/work-kinds.ts";
import { areChildCancelsRequested } from "../leader/children.ts";
import type { ActiveRunSource } from "../leader/dispatcher.ts";
import { waitsForSignalsOnly } from "../leader/run-ends.ts";
import type { RunSlot } from "../leader/run-slot.ts";
import { isInFailedSaga } from "../leader/step-parking.ts";
import { timedOperation } from "../leader/timers.ts";

export interface EvictionOptions {
  readonly scheduler: Scheduler;
  /** In ms. */
  readonly idleEvictionMs: number;
  readonly maxResidentRuns: number;
  /** Limit on the history bytes of cached runs. */
  readonly maxResidentBytes: number;
  readonly isAnchored: (slot: RunSlot) => boolean;
  readonly evict: (slot: RunSlot) => void;
  /** Called after each attempt to get within the limits. */
  readonly trimmed: () => void;
}

/** Sweeps per `idleEvictionMs`, so an idle run is evicted at most a quarter of that late. */
const SWEEPS = 4;
const SWEEP_MIN_MS = 10;
/**
 * Minimum interval between trims while a limit is exceeded. It grows when many runs are busy, so that checking them all does not saturate
 * the processor.
 */
const TRIM_AFTER_MS = 20;
const TRIM_AFTER_MS_PER_RUN = 0.02;
/** A trim stops at this fraction of each limit, so that the next run does not trigger another. */
const TRIM_TO = 0.95;

/** Tracks cached runs and evicts them. */
export class Eviction {
  readonly #options: EvictionOptions;
  readonly #cached = new ChurnSet<RunSlot>();
  readonly #sweepMs: number;
  #bytes = 0;
  #sweeps = 0;
  /** Number of turns and new runs since the last `trimSoon`. */
  #activity = 0;
  #trimAfterMs = TRIM_AFTER_MS;
  #sweepTimer: TimerHandle | null = null;
  #trimTimer: TimerHandle | null = null;
  #stopped = false;

  constructor(options: EvictionOptions) {
    this.#options = options;
    this.#sweepMs = Math.max(SWEEP_MIN_MS, Math.ceil(options.idleEvictionMs / SWEEPS));
  }

  /** Number of cached runs. */
  get size(): number {
    return this.#cached.size;
  }

  /** True while a limit is exceeded. A trim is then pending. */
  get isFull(): boolean {
    return !this.#isWithin(1);
  }

  /** Returns the larger of a run's shares of the two limits, in millionths. */
  sharePpmOf({ run }: RunSlot): number {
    const { maxResidentRuns, maxResidentBytes } = this.#options;
    return Math.ceil(1e6 * Math.max(1 / maxResidentRuns, run.historyBytes / maxResidentBytes));
  }

  /** Records that a run has entered the cache, or that its history is being read. */
  entered(slot: RunSlot): void {
    if (this.#stopped) return;
    this.#cached.add(slot);
    slot.cachedBytes ??= 0;
    this.active(slot);
    this.#armSweep();
    this.#armTrim();
  }

  /** Records activity of a run, and its history size. */
  active(slot: RunSlot): void {
    slot.activeAt = this.#sweeps;
    this.#activity += 1;
    const { cachedBytes, run } = slot;
    if (cachedBytes === null || cachedBytes === run.historyBytes) return;
    this.#bytes += run.historyBytes - cachedBytes;
    slot.cachedBytes = run.historyBytes;
    if (this.#bytes > this.#options.maxResidentBytes) this.#armTrim();
  }

  /** Records that a run has left the cache. */
  left(slot: RunSlot): void {
    this.#cached.delete(slot);
    this.#bytes -= slot.cachedBytes ?? 0;
    slot.cachedBytes = null;
  }

  /** Brings the pending trim forward for a run that waits, if enough has happened to pay for a check of all runs. */
  trimSoon(): void {
    if (this.#trimTimer === null || this.#activity * 4 < this.#cached.size) return;
    this.#options.scheduler.clearTimeout(this.#trimTimer);
    this.#trimTimer = null;
    this.#activity = 0;
    this.#armTrim(0);
  }

  /** Stops evicting. Idempotent. */
  stop(): void {
    this.#stopped = true;
    const { scheduler } = this.#options;
    for (const timer of [this.#sweepTimer, this.#trimTimer]) {
      if (timer !== null) scheduler.clearTimeout(timer);
    }
  }

  #armSweep(): void {
    if (this.#sweepTimer !== null || this.#cached.size === 0) return;
    this.#sweepTimer = this.#options.scheduler.setTimeout(() => {
      this.#sweepTimer = null;
      this.#sweeps += 1;
      this.#evictIdle({ sweeps: SWEEPS, isEnough: () => false });
      this.#armSweep();
    }, this.#sweepMs);
  }

  #armTrim(delayMs = this.#trimAfterMs): void {
    if (this.#trimTimer !== null || this.#stopped || this.#isWithin(1)) return;
    this.#trimTimer = this.#options.scheduler.setTimeout(() => {
      this.#trimTimer = null;
      const isEnough = (): boolean => this.#isWithin(TRIM_TO);
      for (const sweeps of [1, 0]) {
        // If only the byte limit is exceeded, evict large runs first, so that fewer need hydrating later.
        const mean = this.#isWithinRunLimit(TRIM_TO) ? this.#bytes / this.#cached.size : 0;
        if (mean > 0) this.#evictIdle({ sweeps, isEnough, bytesMin: mean });
        this.#evictIdle({ sweeps, isEnough });
      }
      const busyMs = isEnough() ? 0 : Math.ceil(this.#cached.size * TRIM_AFTER_MS_PER_RUN);
      this.#trimAfterMs = Math.max(TRIM_AFTER_MS, busyMs);
      this.#armTrim();
      this.#options.trimmed();
    }, delayMs);
  }

  #isWithinRunLimit(part: number): boolean {
    return this.#cached.size <= Math.floor(this.#options.maxResidentRuns * part);
  }

  /** True if the cache is within this fraction of each limit. */
  #isWithin(part: number): boolean {
    return this.#isWithinRunLimit(part) && this.#bytes <= this.#options.maxResidentBytes * part;
  }

  /** Evicts runs of at least `bytesMin` that have been idle for `sweeps` sweeps, until `isEnough` returns true. */
  #evictIdle({
    sweeps,
    isEnough,
    bytesMin = 0,
  }: {
    readonly sweeps: number;
    readonly isEnough: () => boolean;
    readonly bytesMin?: number;
  }): void {
    const { isAnchored, evict } = this.#options;
    for (const slot of this.#cached) {
      if (isEnough()) return;
      if (this.#sweeps - slot.activeAt < sweeps || (slot.cachedBytes ?? 0) < bytesMin) continue;
      if (!isAnchored(slot)) continue;
      this.left(slot);
      evict(slot);
    }
  }
}

/**
 * True if a run is suspended: it has nothing to do until an event after those it had consumed when it was evicted, or, if it is paused or
 * a queued fork, until it resumes.
 */
export function isRecordedAsSuspended(run: ActiveRun): boolean {
  const { suspendedThrough } = run;
  return suspendedThrough !== null && suspendedThrough >= (heldAt(run) ?? run.lastSeq);
}

interface AnchorOptions {
  /** Machine time in ms. */
  readonly now: number;
  readonly runs: ActiveRunSource;
  /** True for a step that the state need not know. @defaultValue it must know all */
  readonly isOnlyQueued?: (slot: RunSlot, step: Operation) => boolean;
}

/** True if the state alone can restore a run to where it is. */
export function isAnchored(slot: RunSlot, { now, runs, isOnlyQueued }: AnchorOptions): boolean {
  const { executor, run } = slot;
  if (executor === null || slot.closures > 0 || !executor.isIdle) return false;
  // New events wait in the history, and everything else starts when the run resumes.
  if (executor.pause.defersEvents) return [...slot.tasks.values()].every((task) => task.isIdle);
  // The leader ends such a run without a further event, but not while the cluster is held.
  const isClosing = run.is("closing") || executor.call.isCalledLate;
  if (isClosing && waitsForSignalsOnly(executor)) return false;
  // No event follows an adoption.
  if (hasUnadopted(run)) return false;
  for (const operation of executor.operations.pending()) {
    const { key, work, stoppedBy } = operation;
    if (!WORK_KINDS[work.type].hasTask) continue;
    if (stoppedBy === null && isOnlyQueued?.(slot, operation) === true) continue;
    if (run.pending(key)?.progress?.isParked && stoppedBy === null && !isInFailedSaga(operation))
      continue;
    const timer = timedOperation(run, key);
    if (timer === undefined || work.type === "assign" || stoppedBy !== null) return false;
    // A step is anchored only between two attempts, by the retry timer in the state.
    if (work.type === "step" && (timer.attempt === 0 || timer.deadline <= now)) return false;
  }
  return areChildCancelsRequested(slot, executor, runs);
}
