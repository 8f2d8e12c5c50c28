/**
 * Residency decides which runs leave memory: those that have been idle for `idleEviction`, and the longest idle ones
 * above `maxResidentRuns` and `maxResidentBytes`.
 *
 * What a function holds cannot be measured. Nearly all of it has come from the run's history, so that this is what is counted: of one that
 * keeps little of what it was given it is too much, and replaying that takes as long as the history is.
 *
 * Invariant: only an anchored run leaves: one whose pending operations are all known to the state machine, with nothing
 * to consume and nothing in flight. So the next event brings it back to where it was.
 */
import { hasUnadopted } from "../../machine/adoption.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { heldAt } from "../../machine/queues.ts";
import { ChurnSet } from "../../util/churn-map.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import { areChildrenAsked } from "../dispatch/child-cancels.ts";
import type { ActiveRunSource } from "../dispatch/dispatcher.ts";
import type { RunSlot } from "../dispatch/run-slot.ts";
import { timedOperation } from "../dispatch/timers.ts";

/** What a residency stands on. */
export interface EvictionOptions {
  readonly scheduler: Scheduler;
  /** In ms. */
  readonly idleEvictionMs: number;
  readonly maxResidentRuns: number;
  /** Of the histories of the runs in memory. */
  readonly maxResidentBytes: number;
  readonly isAnchored: (slot: RunSlot) => boolean;
  readonly evict: (slot: RunSlot) => void;
}

/** Sweeps in `idleEvictionMs`: an idle run leaves at the latest a quarter of it later. */
const SWEEPS = 4;
const SWEEP_MIN_MS = 10;
/** Above a bound, memory is looked for at most this often, and less often where many runs are busy: that each is looked at must not take the processor. */
const TRIM_AFTER_MS = 20;
const TRIM_AFTER_MS_PER_RUN = 0.02;
/** Part of each bound that is left then, so that the next run does not start it again. */
const TRIM_TO = 0.95;

/** The runs whose functions are in memory. */
export class Eviction {
  readonly #options: EvictionOptions;
  readonly #resident = new ChurnSet<RunSlot>();
  readonly #sweepMs: number;
  #bytes = 0;
  #sweeps = 0;
  #trimAfterMs = TRIM_AFTER_MS;
  #sweepTimer: TimerHandle | null = null;
  #trimTimer: TimerHandle | null = null;
  #stopped = false;

  constructor(options: EvictionOptions) {
    this.#options = options;
    this.#sweepMs = Math.max(SWEEP_MIN_MS, Math.ceil(options.idleEvictionMs / SWEEPS));
  }

  /** Runs in memory. */
  get size(): number {
    return this.#resident.size;
  }

  /** A run has come into memory. */
  entered(slot: RunSlot): void {
    if (this.#stopped) return;
    this.#resident.add(slot);
    slot.residentBytes ??= 0;
    this.active(slot);
    this.#armSweep();
    this.#armTrim();
  }

  /** A run does something. */
  active(slot: RunSlot): void {
    slot.activeAt = this.#sweeps;
    const { residentBytes, run } = slot;
    if (residentBytes === null || residentBytes === run.historyBytes) return;
    this.#bytes += run.historyBytes - residentBytes;
    slot.residentBytes = run.historyBytes;
    if (this.#bytes > this.#options.maxResidentBytes) this.#armTrim();
  }

  /** A run is not in memory any more. */
  left(slot: RunSlot): void {
    this.#resident.delete(slot);
    this.#bytes -= slot.residentBytes ?? 0;
    slot.residentBytes = null;
  }

  /** No run is evicted any more. Idempotent. */
  stop(): void {
    this.#stopped = true;
    const { scheduler } = this.#options;
    for (const timer of [this.#sweepTimer, this.#trimTimer]) {
      if (timer !== null) scheduler.clearTimeout(timer);
    }
  }

  #armSweep(): void {
    if (this.#sweepTimer !== null || this.#resident.size === 0) return;
    this.#sweepTimer = this.#options.scheduler.setTimeout(() => {
      this.#sweepTimer = null;
      this.#sweeps += 1;
      this.#evictIdle({ sweeps: SWEEPS, isEnough: () => false });
      this.#armSweep();
    }, this.#sweepMs);
  }

  #armTrim(): void {
    if (this.#trimTimer !== null || this.#stopped || this.#isWithin(1)) return;
    this.#trimTimer = this.#options.scheduler.setTimeout(() => {
      this.#trimTimer = null;
      const isEnough = (): boolean => this.#isWithin(TRIM_TO);
      for (const sweeps of [1, 0]) {
        // Where bytes are to go, large runs do: so fewer have to come back.
        const mean = this.#areFew(TRIM_TO) ? this.#bytes / this.#resident.size : 0;
        if (mean > 0) this.#evictIdle({ sweeps, isEnough, bytesMin: mean });
        this.#evictIdle({ sweeps, isEnough });
      }
      const busyMs = isEnough() ? 0 : Math.ceil(this.#resident.size * TRIM_AFTER_MS_PER_RUN);
      this.#trimAfterMs = Math.max(TRIM_AFTER_MS, busyMs);
      this.#armTrim();
    }, this.#trimAfterMs);
  }

  #areFew(part: number): boolean {
    return this.#resident.size <= Math.floor(this.#options.maxResidentRuns * part);
  }

  /** True when no more than this part of each bound is in memory. */
  #isWithin(part: number): boolean {
    return this.#areFew(part) && this.#bytes <= this.#options.maxResidentBytes * part;
  }

  /** Evicts runs of at least `bytesMin` that have done nothing for so many sweeps, until it is enough. */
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
    for (const slot of this.#resident) {
      if (isEnough()) return;
      if (this.#sweeps - slot.activeAt < sweeps || (slot.residentBytes ?? 0) < bytesMin) continue;
      if (!isAnchored(slot)) continue;
      this.left(slot);
      evict(slot);
    }
  }
}

/**
 * True when a run has nothing to do until an event that is past what it had consumed when it left memory, or, while it is paused or a
 * fork in a queue, until it resumes.
 */
export function isParked(run: ActiveRun): boolean {
  const { parkedThrough } = run;
  return parkedThrough !== null && parkedThrough >= (heldAt(run) ?? run.lastSeq);
}

/** True when the state alone can bring a run back to where it is. `now` is machine time in ms. */
export function isAnchored(
  slot: RunSlot,
  { now, runs }: { readonly now: number; readonly runs: ActiveRunSource },
): boolean {
  const { executor, run } = slot;
  if (executor === null || slot.closures > 0 || !executor.isAtRest) return false;
  // What comes meanwhile waits in the history, and all the rest begins when the run goes on.
  if (executor.isHeld) return [...slot.tasks.values()].every((task) => task.isAtRest);
  // No event follows an adoption.
  if (hasUnadopted(run)) return false;
  for (const { key, work } of executor.pending()) {
    if (work.type === "wait" || work.type === "child") continue;
    const timer = timedOperation(run, key);
    if (timer === undefined || work.type === "assign") return false;
    // A step is anchored between two attempts only: by the delay that the state has.
    if (work.type === "step" && (timer.attempt === 0 || timer.deadline <= now)) return false;
  }
  return areChildrenAsked(slot, executor, runs);
}
