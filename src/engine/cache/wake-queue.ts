/**
 * WakeQueue has the evicted runs that have work to do, and hydrates them a few at a time while the
 * cache is within its limits. A signal to an evicted run, for example, goes from `AppliedEffects`
 * to `CachedRuns.append`, which puts the run here in the state `backlog`. A run that a caller or a
 * worker needs skips this queue. New and grown runs come here only while memory is short, and wait
 * only as long as it is.
 *
 * Runs wait in lanes, which are served round-robin. No lane is shared by two workflows, so that a
 * burst of one does not delay the others. Woken runs have a lane for each version, because the runs
 * of a broken version can take seconds each to be blocked. Closing runs have lanes of their own,
 * because their workflow ids accept no message until their last handlers are through. New children
 * do not share a lane with their parents' generation, whose steps may be waiting for something that
 * those parents hold, such as a lock.
 *
 * A run with a step in flight cannot be evicted, and that step may wait for a run in this queue.
 * Three rules prevent a deadlock:
 * - While the cache is full, the leader checks four times a second which runs the running steps
 *   wait for, and loads one for each step.
 * - The lanes share a reserve beyond the limits, and each lane can use it for at least one run.
 * - A lane that has not moved for {@link STALL_CHECKS} checks has stalled. The leader then extends
 *   its reserve by one run, until the lane is empty. It does not while memory is short, because
 *   steps that are merely slow would then end the process.
 */
import type { ActiveRun } from "../../machine/base/effects.ts";
import { Fifo } from "../../util/collections/fifo.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import type { RunSlot } from "../leader/tasks/run-slot.ts";
import type { Eviction } from "./eviction.ts";

/**
 * Why a run waits. `backlog`: a new process or leader must replay it. `step`: its waiting step has
 * got a worker or has timed out. `event`: it has a new event, or a retry is due. `start`: it is
 * new, and memory is short. `growth`: it has doubled in size, and memory is short.
 */
export type WakeReason = "backlog" | "step" | "event" | "start" | "growth";

/** Maximum number of runs that are replaying at a time. */
const REPLAYS_MAX = 64;
/**
 * The lanes that share a reserve may exceed the cache's limits by this much, in millionths: 10%.
 */
const RESERVE_PPM = 100_000;
const CHECK_INTERVAL_MS = 250;
const STALL_CHECKS = 20;

interface WakeQueueOptions {
  readonly scheduler: Scheduler;
  readonly cache: Pick<Eviction, "isFull" | "isShortOfMemory" | "sharePpmOf" | "trimSoon">;
  /**
   * Limit on the size of the runs that one lane replays at a time. Their inputs may prove far
   * larger in the heap once they are read.
   */
  readonly replayBytesMax: number;
  /** Returns the slot of a run; undefined if it has none, as after its end. */
  readonly slotOf: (run: ActiveRun) => RunSlot | undefined;
  readonly hydrate: (slot: RunSlot) => void;
  /**
   * True during a drain. The `backlog` lanes stop then, because their runs could start no steps and
   * would only fill the cache.
   */
  readonly isDraining: () => boolean;
  /**
   * False on a follower and in a held cluster. The checks for a deadlock are left to a leader that
   * starts steps.
   */
  readonly isDispatching: () => boolean;
  /**
   * Hydrates runs that running steps wait for (the first rule above). Called at each check while
   * the cache is full.
   */
  readonly loadAwaited: () => void;
  /**
   * Warns the operator when a lane first stalls, with the run at its front and the number of runs
   * in it.
   */
  readonly stalled: (next: ActiveRun, waiting: number) => void;
}

class Lane {
  /**
   * A run that has ended or was hydrated by other means is dropped only when it reaches the front.
   * Its slot would keep its executor in memory until then, so the lane has the runs.
   */
  waiting: Fifo<ActiveRun> = new Fifo();
  /** How much of the reserve this lane's cached runs take, in millionths of the cache's limits. */
  usedPpm = 0;
  /** After a stall, a limit for `usedPpm` that lets one more run in; otherwise 0. */
  extendedPpm = 0;
  /** True if the lane has hydrated a run since the last check for stalls. */
  hasMoved = false;
  /** Size of this lane's runs that are replaying. */
  replayBytes = 0;
  readonly reason: WakeReason;

  constructor(reason: WakeReason) {
    this.reason = reason;
  }

  /**
   * True if the lane waits only while memory is short. The others wait whenever the cache is full.
   */
  get waitsForHeap(): boolean {
    return this.reason === "start" || this.reason === "growth";
  }
}

function laneKey({ run, depth }: RunSlot, reason: WakeReason): string {
  const isClosing = reason !== "backlog" && run.is("closing");
  const version = reason === "event" ? run.workflowVersion : "";
  return `${reason} ${reason === "start" ? depth : isClosing} ${version} ${run.workflowName}`;
}

/** Decides which woken run is hydrated next, and when. */
export class WakeQueue {
  readonly #options: WakeQueueOptions;
  /** By `laneKey`. */
  readonly #lanes = new Map<string, Lane>();
  /**
   * The lanes that have waiting runs, in round-robin order: a lane that is served moves to the end.
   */
  readonly #turns = new Set<Lane>();
  /**
   * How many lanes in `#turns` wait for the heap. They have a reserve of their own, so that an
   * import takes none from woken runs.
   */
  #heapTurns = 0;
  readonly #inReserve = new Map<RunSlot, { readonly lane: Lane; readonly sharePpm: number }>();
  #replays = 0;
  #checks = 0;
  #timer: TimerHandle | null = null;

  constructor(options: WakeQueueOptions) {
    this.#options = options;
  }

  /**
   * Appends a run to its lane; further events do not queue it again. The caller must call `next` to
   * start hydrating.
   */
  add(slot: RunSlot, reason: WakeReason): void {
    if (reason === "event" && slot.isWoken) return;
    slot.isWoken ||= reason === "event";
    const lane = this.#laneOf(slot, reason);
    if (lane.waitsForHeap && !this.#turns.has(lane)) this.#heapTurns += 1;
    this.#turns.add(lane);
    lane.waiting.add(slot.run);
  }

  /** True if runs are waiting in the lane of this new run, which must not overtake them. */
  hasNewRunsLike(slot: RunSlot): boolean {
    return this.#turns.size > 0 && this.#turns.has(this.#laneOf(slot, "start"));
  }

  /**
   * Called for a run that continues another. It does not wait, because its work has begun. It
   * counts towards the reserve, so that the end of its predecessor does not make room for one more
   * new run each time.
   */
  continued(slot: RunSlot): void {
    if (this.#options.cache.isShortOfMemory) this.#useReserve(slot, this.#laneOf(slot, "start"));
  }

  #laneOf(slot: RunSlot, reason: WakeReason): Lane {
    const key = laneKey(slot, reason);
    return this.#lanes.getOrInsertComputed(key, () => new Lane(reason));
  }

  /** Empties all lanes, or only the `backlog` ones, which a new leader fills again in order. */
  clear(only?: "backlog"): void {
    for (const lane of this.#turns)
      if (lane.reason === (only ?? lane.reason)) lane.waiting = new Fifo();
    this.next();
  }

  /**
   * Frees the part of the reserve that a run took, if any, when the run leaves the cache or is
   * blocked.
   */
  left(slot: RunSlot): void {
    const used = this.#inReserve.get(slot);
    if (used === undefined) return;
    this.#inReserve.delete(slot);
    used.lane.usedPpm -= used.sharePpm;
  }

  /** Hydrates as many runs as there is room for. */
  next(): void {
    // A Set's iterator also visits entries that are added meanwhile, so this loop goes round until
    // every lane is empty or has no room.
    for (const lane of this.#turns) {
      const slot = this.#firstOf(lane);
      if (slot !== undefined && !this.#hasRoom(lane)) continue;
      this.#turns.delete(lane);
      if (slot === undefined) {
        lane.extendedPpm = 0;
        if (lane.waitsForHeap) this.#heapTurns -= 1;
      } else {
        this.#turns.add(lane);
        this.#take(lane, slot);
        this.#hydrate(slot, lane);
      }
    }
    if (this.#turns.size > 0) this.#options.cache.trimSoon();
    this.#watch();
  }

  #firstOf(lane: Lane): RunSlot | undefined {
    for (let run = lane.waiting.first; run !== undefined; run = lane.waiting.first) {
      const slot = this.#options.slotOf(run);
      if (slot?.progress.state === "backlog") return slot;
      this.#take(lane, slot);
    }
    return undefined;
  }

  #take(lane: Lane, slot: RunSlot | undefined): void {
    lane.waiting.take();
    if (slot !== undefined && lane.reason === "event") slot.isWoken = false;
  }

  #hasRoom(lane: Lane): boolean {
    const { usedPpm, extendedPpm, replayBytes, reason } = lane;
    if (this.#replays >= REPLAYS_MAX || replayBytes > this.#options.replayBytesMax) return false;
    if (reason === "backlog" && this.#options.isDraining()) return false;
    const sharers = lane.waitsForHeap ? this.#heapTurns : this.#turns.size - this.#heapTurns;
    const reservePpm = Math.max(RESERVE_PPM / sharers, extendedPpm);
    return usedPpm < reservePpm || !this.#isFullFor(lane);
  }

  #isFullFor({ waitsForHeap }: Lane): boolean {
    const { cache } = this.#options;
    return waitsForHeap ? cache.isShortOfMemory : cache.isFull;
  }

  #useReserve(slot: RunSlot, lane: Lane): void {
    if (this.#inReserve.has(slot)) return;
    const sharePpm = this.#options.cache.sharePpmOf(slot);
    this.#inReserve.set(slot, { lane, sharePpm });
    lane.usedPpm += sharePpm;
  }

  #hydrate(slot: RunSlot, lane: Lane): void {
    lane.hasMoved = true;
    if (this.#isFullFor(lane)) this.#useReserve(slot, lane);
    this.#options.hydrate(slot);
    // A run that needs no replay was blocked at once.
    if (slot.isSettled()) return;
    const { bytes } = slot;
    this.#replays += 1;
    lane.replayBytes += bytes;
    slot.whenSettled(() => {
      this.#replays -= 1;
      lane.replayBytes -= bytes;
      this.next();
    });
  }

  /** Keeps the check for stalls running while the leader has waiting runs. */
  #watch(): void {
    const { scheduler, isDispatching } = this.#options;
    if (this.#turns.size > 0 && isDispatching()) {
      this.#timer ??= scheduler.setTimeout(this.#check, CHECK_INTERVAL_MS);
    } else if (this.#timer !== null) {
      scheduler.clearTimeout(this.#timer);
      this.#timer = null;
      this.#checks = 0;
    }
  }

  readonly #check = (): void => {
    this.#timer = null;
    this.#checks += 1;
    if (this.#checks % STALL_CHECKS === 0) this.#extendStalled();
    if (this.#options.cache.isFull) this.#options.loadAwaited();
    this.next();
  };

  #extendStalled(): void {
    const { cache, isDispatching, isDraining, stalled } = this.#options;
    const isStuck = cache.isFull && isDispatching() && !isDraining();
    for (const lane of this.#turns) {
      const { first, size } = lane.waiting;
      if (isStuck && !lane.hasMoved && first !== undefined && !lane.waitsForHeap) {
        if (lane.extendedPpm === 0) stalled(first, size);
        lane.extendedPpm = lane.usedPpm + (cache.isShortOfMemory ? 0 : 1);
      }
      lane.hasMoved = false;
    }
  }
}
