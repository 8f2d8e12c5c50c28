/**
 * WakeQueue holds the evicted runs that have work to do, and hydrates them a few at a time while the cache is within its limits. Only a
 * run that a caller or a worker waits for is hydrated without it.
 *
 * Runs wait in lanes that take turns. No lane is shared by two workflows, so that a burst of one does not delay the others.
 *
 * A run with a step in flight cannot be evicted, and that step may wait for a run in this queue. Three rules prevent a deadlock:
 * - The leader loads the runs that running steps wait for through their clients.
 * - The lanes share a reserve beyond the limits, and each lane can use it for at least one run.
 * - If a lane has not moved for {@link STALL_CHECKS} checks, the leader extends that lane's reserve by one run, until the lane is empty.
 */
import { Fifo } from "../../util/fifo.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { RunSlot } from "../leader/run-slot.ts";
import type { Eviction } from "./eviction.ts";

/**
 * Why a run waits. `backlog`: a new process or leader must replay it. `step`: its waiting step has got a worker or has timed out. `event`:
 * it has a new event, or a retry is due.
 */
export type WakeReason = "backlog" | "step" | "event";

/** Maximum number of runs that are replaying at a time. */
const REPLAYS_MAX = 64;
/** Size of the reserve, in millionths of the limits. */
const RESERVE_PPM = 100_000;
const CHECK_INTERVAL_MS = 250;
const STALL_CHECKS = 20;

interface WakeQueueOptions {
  readonly scheduler: Scheduler;
  readonly cache: Pick<Eviction, "isFull" | "sharePpmOf" | "trimSoon">;
  /** False once the run has ended or is in memory. */
  readonly isWaiting: (slot: RunSlot) => boolean;
  readonly hydrate: (slot: RunSlot) => void;
  /** True during a drain, when the backlog waits: its steps would be held, which keeps their runs in memory. */
  readonly isDraining: () => boolean;
  /** False on a follower and in a held cluster, where no step waits for these runs. */
  readonly isDispatching: () => boolean;
  /** Called at each check while the cache is full. */
  readonly loadAwaited: () => void;
  /** Called when a lane first stalls. */
  readonly stalled: (next: RunSlot, waiting: number) => void;
}

class Lane {
  waiting: Fifo<RunSlot> = new Fifo();
  /** Share of the cached runs that this lane hydrated beyond the limits. */
  usedPpm = 0;
  /** The lane's reserve after a stall; otherwise 0. */
  extendedPpm = 0;
  hasMoved = false;
  readonly reason: WakeReason;

  constructor(reason: WakeReason) {
    this.reason = reason;
  }
}

/** The runs of one group that wait to be hydrated. */
export class WakeQueue {
  readonly #options: WakeQueueOptions;
  /** By reason and workflow name. */
  readonly #lanes = new Map<string, Lane>();
  /** Lanes with waiting runs; the first has the next turn. */
  readonly #turns = new Set<Lane>();
  readonly #inReserve = new Map<RunSlot, { readonly lane: Lane; readonly sharePpm: number }>();
  #replays = 0;
  #checks = 0;
  #timer: TimerHandle | null = null;

  constructor(options: WakeQueueOptions) {
    this.#options = options;
  }

  /** Appends a run to its lane. Nothing is hydrated before `next`. */
  add(slot: RunSlot, reason: WakeReason): void {
    if (reason === "event" && slot.isWoken) return;
    slot.isWoken ||= reason === "event";
    const key = `${reason} ${slot.run.workflowName}`;
    const lane = this.#lanes.get(key) ?? new Lane(reason);
    this.#lanes.set(key, lane);
    this.#turns.add(lane);
    lane.waiting.add(slot);
  }

  /** Empties the lanes of the backlog, or all. */
  clear(only?: "backlog"): void {
    for (const lane of this.#turns)
      if (lane.reason === (only ?? lane.reason)) lane.waiting = new Fifo();
    this.next();
  }

  /** Records that a run has left the cache. */
  left(slot: RunSlot): void {
    const used = this.#inReserve.get(slot);
    if (used === undefined) return;
    this.#inReserve.delete(slot);
    used.lane.usedPpm -= used.sharePpm;
  }

  /** Hydrates as many runs as there is room for. */
  next(): void {
    // A lane that is added again comes up again in this loop.
    for (const lane of this.#turns) {
      const slot = this.#firstOf(lane);
      if (slot !== undefined && !this.#hasRoom(lane)) continue;
      this.#turns.delete(lane);
      if (slot === undefined) lane.extendedPpm = 0;
      else {
        this.#turns.add(lane);
        this.#take(lane);
        this.#hydrate(slot, lane);
      }
    }
    if (this.#turns.size > 0) this.#options.cache.trimSoon();
    this.#watch();
  }

  #firstOf(lane: Lane): RunSlot | undefined {
    for (;;) {
      const { first } = lane.waiting;
      if (first === undefined || this.#options.isWaiting(first)) return first;
      this.#take(lane);
    }
  }

  #take(lane: Lane): void {
    const slot = lane.waiting.take();
    if (slot !== undefined && lane.reason === "event") slot.isWoken = false;
  }

  #hasRoom({ usedPpm, extendedPpm, reason }: Lane): boolean {
    const { cache, isDraining } = this.#options;
    if (this.#replays >= REPLAYS_MAX || (reason === "backlog" && isDraining())) return false;
    return !cache.isFull || usedPpm < Math.max(RESERVE_PPM / this.#turns.size, extendedPpm);
  }

  #hydrate(slot: RunSlot, lane: Lane): void {
    const { cache, hydrate } = this.#options;
    lane.hasMoved = true;
    if (cache.isFull && !this.#inReserve.has(slot)) {
      const sharePpm = cache.sharePpmOf(slot);
      this.#inReserve.set(slot, { lane, sharePpm });
      lane.usedPpm += sharePpm;
    }
    hydrate(slot);
    // A blocked run stays in the cache, but its function does not.
    if (slot.isSettled()) return this.left(slot);
    this.#replays += 1;
    slot.whenSettled(() => {
      if (slot.executor?.state === "blocked") this.left(slot);
      this.#replays -= 1;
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
      if (isStuck && !lane.hasMoved && first !== undefined) {
        if (lane.extendedPpm === 0) stalled(first, size);
        lane.extendedPpm = lane.usedPpm + 1;
      }
      lane.hasMoved = false;
    }
  }
}
