/**
 * Eviction decides which runs leave the cache. A periodic sweep evicts those that have been idle
 * for `idleEviction`. A trim evicts further ones, idle ones first, when `maxResidentRuns` or
 * `maxResidentBytes` is exceeded.
 *
 * A function's memory cannot be measured. Nearly all of it comes from the run's history, so history
 * bytes are counted. That overestimates a function that keeps little of its data, but its replay
 * time still grows with the history. The input stays in memory in any case, and may take seven
 * times the size of its JSON, so its objects and arrays are counted too.
 *
 * Invariant: only an anchored run is evicted: the state knows all its pending operations, and it
 * has nothing to consume and nothing in flight. So an event or a timer in the state will wake it
 * when there is work again. Each node evicts on its own. The leader also records the run as
 * suspended (RunSuspended), so that no node needs a slot for it, or replays it after a restart.
 *
 * The exception is a run whose steps wait for a worker or a step queue. The state does not know
 * those steps, so the run is evicted into the backlog (leader/steps/backlog.ts) and not suspended.
 * A follower cannot see whether a step waits, and assumes so if a limit applies to it.
 */

import type { ActiveRun } from "../../machine/base/effects.ts";
import { hasUnadopted } from "../../machine/forks/adoption.ts";
import { deferredAfter } from "../../machine/operations/queues.ts";
import { ChurnMap } from "../../util/collections/churn-map.ts";
import type { Heap } from "../../util/system/heap.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import type { Operation } from "../execution/operations/operation.ts";
import { WORK_KINDS } from "../execution/operations/work-kinds.ts";
import type { ActiveRunSource } from "../leader/dispatcher.ts";
import { areChildCancelsRequested } from "../leader/runs/children.ts";
import { waitsForSignalsOnly } from "../leader/runs/run-ends.ts";
import { isInFailedSaga } from "../leader/steps/step-parking.ts";
import type { RunSlot } from "../leader/tasks/run-slot.ts";
import { timedOperation } from "../leader/tasks/timers.ts";

export interface EvictionOptions {
  readonly scheduler: Scheduler;
  /** A run that has had no turn for this long is evicted even if the cache has room. */
  readonly idleEvictionMs: number;
  readonly maxResidentRuns: number;
  /** Limit on the total size of the cached runs (`RunSlot.bytes`); Infinity for none. */
  readonly maxResidentBytes: number;
  /** Undefined if the heap always has room. */
  readonly heap: Heap | undefined;
  readonly isLeader: () => boolean;
  readonly isAnchored: (slot: RunSlot) => boolean;
  readonly evict: (slot: RunSlot) => void;
  /** Called after each trim, so that waiting runs can take the room that it has made. */
  readonly trimmed: () => void;
}

/** What is known of a run only while it is cached. */
interface CacheEntry {
  /** Number of the sweep in which the run was last active. */
  activeAt: number;
  /** Bytes that the run counts towards the cache's limit. */
  bytes: number;
  /**
   * The part of `bytes` that has been added since the run's last turn, and so is not decoded into
   * the heap yet.
   */
  loadingBytes: number;
  /** Size of the run when it last entered the cache. */
  enteredBytes: number;
}

/** A cached run can take several times the size of its history. */
export const HEAP_BYTES_PER_HISTORY_BYTE = 4;
/**
 * The heap is short above this share. The rest is left to the runs that wait, and to the
 * application. A follower also leaves room for the tasks that its cached runs get if it becomes the
 * leader. That delays nothing, because it loads a run at once to execute a step.
 */
const HEAP_SHARE_MAX = { leader: 2 / 3, follower: 1 / 2 };
/** Sweeps per `idleEvictionMs`, so an idle run is evicted at most a quarter of that late. */
const SWEEPS = 4;
const SWEEP_MIN_MS = 10;
/**
 * Minimum interval between trims while a limit is exceeded. It grows when many runs are busy, so
 * that checking them all does not saturate the processor.
 */
const TRIM_AFTER_MS = 20;
const TRIM_AFTER_MS_PER_RUN = 0.02;
/** A trim stops at this fraction of each limit, so that the next run does not trigger another. */
const TRIM_TO = 0.95;

/**
 * Accounts for the size and idle time of cached runs, and chooses which to evict. The `evict`
 * option does the evicting.
 */
export class Eviction {
  readonly #options: EvictionOptions;
  readonly #cached = new ChurnMap<RunSlot, CacheEntry>();
  readonly #sweepMs: number;
  #bytes = 0;
  /** The part of `#bytes` that each workflow's runs take. */
  readonly #bytesByWorkflow = new Map<string, number>();
  /** The sum of `CacheEntry.loadingBytes`. */
  #loadingBytes = 0;
  #sweeps = 0;
  /**
   * Number of turns and new runs since `trimSoon` last brought a trim forward. It estimates how
   * many runs may have become evictable.
   */
  #activity = 0;
  #trimAfterMs = TRIM_AFTER_MS;
  #sweepTimer: TimerHandle | null = null;
  #trimTimer: TimerHandle | null = null;
  #stopped = false;

  constructor(options: EvictionOptions) {
    this.#options = options;
    this.#sweepMs = Math.max(SWEEP_MIN_MS, Math.ceil(options.idleEvictionMs / SWEEPS));
  }

  get size(): number {
    return this.#cached.size;
  }

  /** True while a limit is exceeded. A trim is then pending. */
  get isFull(): boolean {
    return !this.#isWithin(1);
  }

  /**
   * True while a limit is exceeded and the heap is short. Only then do new runs wait: at the limits
   * alone, programs that have more runs at work on a large heap would time out or hang.
   */
  get isShortOfMemory(): boolean {
    const { heap, isLeader } = this.#options;
    if (heap === undefined || !this.isFull) return false;
    const expectedBytes = heap.usedBytes() + this.#loadingBytes * HEAP_BYTES_PER_HISTORY_BYTE;
    return expectedBytes > heap.bytesMax() * HEAP_SHARE_MAX[isLeader() ? "leader" : "follower"];
  }

  /**
   * True while memory is short, and the runs of this run's workflow alone exceed
   * `maxResidentBytes`.
   */
  isShortBecauseOf({ run }: RunSlot): boolean {
    const bytes = this.#bytesByWorkflow.get(run.workflowName) ?? 0;
    return bytes > this.#options.maxResidentBytes && this.isShortOfMemory;
  }

  /** True if a cached run has at least doubled in size since it entered the cache. */
  hasDoubled(slot: RunSlot): boolean {
    const entry = this.#cached.get(slot);
    return entry !== undefined && slot.bytes >= 2 * entry.enteredBytes;
  }

  /**
   * Returns how much of the cache a run takes, in millionths: by count or by bytes, whichever is
   * more.
   */
  sharePpmOf({ bytes }: RunSlot): number {
    const { maxResidentRuns, maxResidentBytes } = this.#options;
    return Math.ceil(1e6 * Math.max(1 / maxResidentRuns, bytes / maxResidentBytes));
  }

  /**
   * Counts a run as cached. Called as soon as its history is being read, so that reads in flight
   * count towards the limits too.
   */
  entered(slot: RunSlot): void {
    if (this.#stopped) return;
    const entry = this.#cached.get(slot) ?? {
      activeAt: 0,
      bytes: 0,
      loadingBytes: 0,
      enteredBytes: 0,
    };
    this.#cached.set(slot, entry);
    this.active(slot);
    entry.enteredBytes = slot.bytes;
    this.#setLoading(entry, slot.bytes);
    this.#armSweep();
    this.#armTrim();
  }

  /** Called after each turn. Restarts the run's idle time. */
  active(slot: RunSlot): void {
    this.#activity += 1;
    const entry = this.#cached.get(slot);
    if (entry === undefined) return;
    entry.activeAt = this.#sweeps;
    this.#resize(slot, entry);
    this.#setLoading(entry, 0);
  }

  /**
   * Accounts for the growth of a run's history. Called for each event, because a burst of them can
   * wait long for their turns.
   */
  grew(slot: RunSlot): void {
    const entry = this.#cached.get(slot);
    if (entry !== undefined) this.#resize(slot, entry);
  }

  left(slot: RunSlot): void {
    const entry = this.#cached.get(slot);
    if (entry === undefined) return;
    this.#cached.delete(slot);
    this.#addBytes(slot, -entry.bytes);
    this.#setLoading(entry, 0);
  }

  #resize(slot: RunSlot, entry: CacheEntry): void {
    const addedBytes = slot.bytes - entry.bytes;
    if (addedBytes === 0) return;
    this.#addBytes(slot, addedBytes);
    entry.bytes += addedBytes;
    this.#setLoading(entry, entry.loadingBytes + addedBytes);
    if (this.#bytes > this.#options.maxResidentBytes) this.#armTrim();
  }

  #addBytes({ run: { workflowName } }: RunSlot, bytes: number): void {
    this.#bytes += bytes;
    this.#bytesByWorkflow.set(workflowName, (this.#bytesByWorkflow.get(workflowName) ?? 0) + bytes);
  }

  #setLoading(entry: CacheEntry, bytes: number): void {
    this.#loadingBytes += bytes - entry.loadingBytes;
    entry.loadingBytes = bytes;
  }

  /**
   * Starts the pending trim without its delay, because a run waits for room. A trim may check every
   * cached run, so this requires one turn or new run for every four cached runs, which keeps the
   * cost per turn constant.
   */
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
        // If only the byte limit is exceeded, evict large runs first, so that fewer need hydrating
        // later.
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

  /**
   * Evicts runs of at least `bytesMin` that have been idle for `sweeps` sweeps, until `isEnough`
   * returns true.
   */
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
    for (const [slot, { activeAt, bytes }] of this.#cached) {
      if (isEnough()) return;
      if (this.#sweeps - activeAt < sweeps || bytes < bytesMin) continue;
      if (!isAnchored(slot)) continue;
      this.left(slot);
      evict(slot);
    }
  }
}

/**
 * True if the state says that a run is suspended: its function has no event to consume after the
 * one at which it was suspended. The deferred events of a paused run or a queued fork, those after
 * `deferredAfter`, do not count.
 */
export function isRecordedAsSuspended(run: ActiveRun): boolean {
  const { suspendedThrough } = run;
  return suspendedThrough !== null && suspendedThrough >= (deferredAfter(run) ?? run.lastSeq);
}

interface AnchorOptions {
  /** Machine time in ms, to tell whether a retry is already due. */
  readonly now: number;
  readonly runs: ActiveRunSource;
  /**
   * True for an operation that does not prevent eviction, such as a step that only waits for a
   * worker.
   * @defaultValue there is none
   */
  readonly isExempt?: (slot: RunSlot, step: Operation) => boolean;
}

/**
 * True if a run can be evicted safely: nothing is in flight, and the state has all that is needed
 * to wake it.
 */
export function isAnchored(slot: RunSlot, { now, runs, isExempt }: AnchorOptions): boolean {
  const { executor, run } = slot;
  if (executor === null || slot.closures > 0 || !executor.isIdle) return false;
  // A paused run consumes no events and starts nothing until a Resume, which wakes it. So only work
  // in flight keeps it cached.
  if (executor.pause.defersEvents) return [...slot.tasks.values()].every((task) => task.isIdle);
  // If the function has ended and its handlers wait only for signals, the leader is about to end
  // the run, or will once a held cluster is released. It needs the executor for that, and no event
  // would wake the run.
  const isClosing = run.is("closing") || executor.call.isCalledLate;
  if (isClosing && waitsForSignalsOnly(executor)) return false;
  // A fork that still has children to adopt stays cached, because an adoption appends no event that
  // would wake it.
  if (hasUnadopted(run)) return false;
  for (const operation of executor.operations.pending()) {
    const { key, work, stoppedBy } = operation;
    if (!WORK_KINDS[work.type].hasTask) continue;
    if (stoppedBy === null && isExempt?.(slot, operation) === true) continue;
    if (run.pending(key)?.progress?.isParked && stoppedBy === null && !isInFailedSaga(operation))
      continue;
    const timer = timedOperation(run, key);
    if (timer === undefined || work.type === "assign" || stoppedBy !== null) return false;
    // A step is anchored only while it waits for a retry that is not due yet, because the retry's
    // timer in the state will wake the run.
    if (work.type === "step" && (timer.attempt === 0 || timer.deadline <= now)) return false;
  }
  return areChildCancelsRequested(slot, executor.operations, runs);
}
