/**
 * RunProgress tracks whether one run is evicted, replays or is live on this node, and the seqs at
 * which that changes. It outlives the run's executors. Its methods are the only transitions;
 * docs/internals/ARCHITECTURE.md draws them.
 *
 * Invariants: a run is `catchingUp` or `live` only while this node leads. It has an executor in
 * those two states and in `following`.
 */
import type { ActiveRun } from "../../machine/effects.ts";
import { heldAt } from "../../machine/queues.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { invariant } from "../../util/assert.ts";

/**
 * - `evicted`: out of memory. The next event hydrates it.
 * - `backlog`: out of memory, with pending operations that the replicated state does not know. A
 *   new leader must hydrate it.
 * - `hydrating`: its history is being read.
 * - `following`: its function consumes events, and another node leads.
 * - `catchingUp`: this node leads, and the function has events to consume before any dispatch.
 * - `live`: this node leads and dispatches its operations.
 */
export type ProgressState =
  | "evicted"
  | "backlog"
  | "hydrating"
  | "following"
  | "catchingUp"
  | "live";

/** The state of one active run on this node. */
export class RunProgress {
  #state: ProgressState = "evicted";
  /** While catching up: the seq that the function must consume before it goes live. */
  #catchUpThrough = -1;
  /**
   * True if steps of an earlier executor may still end in this term. They must not be dispatched
   * again, so the run catches up with every new event.
   */
  #hasEarlierTasks = false;
  /** Seq of the first event whose log lines the leader has not written; null if unknown. */
  #logFrom: number | null = null;
  #hydratedThrough = -1;
  #maybeDispatchedThrough: number;
  /** Seq of the last event after which a leader may have started work. This leader moves it with every turn. */
  dispatchedThrough: number;
  #inheritedThrough: number;
  /** Machine time at which the hold started, if it has ended since the run last lost its tasks. */
  #heldSince: number | null = null;
  #seenThrough: number;
  /** Number of graph events that executors have reached. Every replay numbers them the same. */
  #graphEvents = 0;

  /** Without arguments: a run that has just started. */
  constructor(maybeDispatchedThrough = -1, seenThrough = -1) {
    this.#maybeDispatchedThrough = maybeDispatchedThrough;
    this.dispatchedThrough = this.#inheritedThrough = maybeDispatchedThrough;
    this.#seenThrough = seenThrough;
  }

  /** A run from the replicated state, which no leader has executed beyond `executedThrough`. */
  static existing(run: ActiveRun, executedThrough: number): RunProgress {
    // The function of a paused run has not seen the events after the pause.
    return new RunProgress(executedThrough, Math.min(executedThrough, heldAt(run) ?? run.lastSeq));
  }

  /** A fork that has just started. The events before `firstOwnSeq` are copies. */
  static forked(firstOwnSeq: number): RunProgress {
    const progress = new RunProgress(-1, firstOwnSeq - 1);
    progress.#logFrom = firstOwnSeq;
    return progress;
  }

  get state(): ProgressState {
    return this.#state;
  }

  /** True if the run has no executor, and its history is not being read. */
  get isEvicted(): boolean {
    return this.#state === "evicted" || this.#state === "backlog";
  }

  /** Seq of the last event when the history was last read. */
  get hydratedThrough(): number {
    return this.#hydratedThrough;
  }

  /**
   * An earlier task, on any node, may have existed for the operations that the function creates up
   * to this seq. It moves when the run loses its tasks: with a new term, or by eviction.
   */
  get maybeDispatchedThrough(): number {
    return this.#maybeDispatchedThrough;
  }

  /** The value of `dispatchedThrough` when this term or the present executor began. */
  get inheritedThrough(): number {
    return this.#inheritedThrough;
  }

  /** True if an earlier task may have existed for an operation. None has for one that was called in a hold. */
  mayHaveDispatched({
    calledAfterSeq,
    calledAt,
  }: {
    readonly calledAfterSeq: number;
    readonly calledAt: number;
  }): boolean {
    const isOfHold = this.#heldSince !== null && calledAt > this.#heldSince;
    return !isOfHold && calledAfterSeq <= this.#maybeDispatchedThrough;
  }

  /** Seq of the last event that is not new to this node, or that a fork has copied. */
  get seenThrough(): number {
    return this.#seenThrough;
  }

  /** True if a function that has consumed this seq may go live. */
  hasCaughtUp(consumedThrough: number): boolean {
    return this.#state === "catchingUp" && consumedThrough >= this.#catchUpThrough;
  }

  /** True if this node leads, and a function that has consumed this seq is not replaying. */
  isPastReplay(consumedThrough: number): boolean {
    if (this.#state !== "catchingUp") return this.#state === "live";
    return this.#logFrom !== null && consumedThrough >= this.#logFrom;
  }

  /** Counts a graph's event of this number. Returns true if it is new to this node. */
  countGraphEvent(number: number, consumedThrough: number): boolean {
    if (number <= this.#graphEvents) return false;
    this.#graphEvents = number;
    return consumedThrough > this.#seenThrough;
  }

  /** Returns the progress for a replay of the ended run that emits the remaining graph events. */
  forLastGraphEvents(): RunProgress {
    const progress = new RunProgress(-1, this.#seenThrough);
    progress.#graphEvents = this.#graphEvents;
    return progress;
  }

  // ---- entering and leaving memory

  /** The run has a new executor without a hydration. On the leader it has nothing to replay. */
  started(isLeader: boolean): void {
    this.#state = isLeader ? "live" : "following";
  }

  /** An event has arrived for an evicted run. Those that arrived during a pause are new too. */
  woken(run: ActiveRun, { seq }: RunEvent): void {
    const suspendedThrough = this.#state === "backlog" ? null : run.suspendedThrough;
    this.#logFrom ??= Math.min(seq, (suspendedThrough ?? seq) + 1);
  }

  becomeHydrating({ lastSeq }: ActiveRun, isLeader: boolean): void {
    invariant(this.isEvicted, "a run is hydrated that is not evicted");
    this.#state = "hydrating";
    this.#hydratedThrough = lastSeq;
    this.#logFrom ??= lastSeq + 1;
    this.#hasEarlierTasks = isLeader;
  }

  /** The history is read, and the run has an executor. */
  hydrated({ lastSeq }: ActiveRun, isLeader: boolean): void {
    invariant(this.#state === "hydrating", "a history arrives for a run that is not hydrating");
    this.#state = isLeader ? "catchingUp" : "following";
    this.#catchUpThrough = lastSeq;
    this.#logFrom ??= lastSeq + 1;
  }

  /** The executor is dropped, and the run's tasks stay. The next one logs from `logFrom`. */
  becomeDropped(logFrom: number | null): void {
    this.#state = "evicted";
    this.#logFrom = logFrom;
    this.#inheritedThrough = this.dispatchedThrough;
  }

  /** The executor and the tasks are dropped. The function has consumed through `seq`. */
  becomeEvicted(seq: number): void {
    this.becomeDropped(null);
    // A paused run may have an interrupted attempt that only its task knew.
    this.#maybeDispatchedThrough = seq;
    this.#heldSince = null;
  }

  /** The run waits for a replay. No attempt has started that the replicated state does not know. */
  becomeBacklog(): void {
    if (!this.isEvicted) this.#logFrom = null;
    this.#inheritedThrough = this.dispatchedThrough;
    this.#state = "backlog";
  }

  // ---- leadership

  /** This node has become the leader. */
  elected(run: ActiveRun): void {
    const isCached = !this.isEvicted && this.#state !== "hydrating";
    this.#maybeDispatchedThrough = heldAt(run) ?? run.lastSeq;
    this.dispatchedThrough = this.#inheritedThrough = this.#maybeDispatchedThrough;
    this.#heldSince = null;
    this.#hasEarlierTasks = false;
    this.#logFrom = isCached ? run.lastSeq + 1 : null;
    if (!isCached) return;
    this.#state = "catchingUp";
    this.#catchUpThrough = run.lastSeq;
  }

  /** The hold of the cluster has ended. A value in flight must not be proposed twice. */
  clusterReleased({ lastSeq }: ActiveRun, heldSince: number): void {
    this.#heldSince = heldSince;
    if (this.isEvicted || this.#state === "hydrating") return;
    this.#state = "catchingUp";
    this.#catchUpThrough = lastSeq;
    this.#hasEarlierTasks = true;
  }

  /** An event is queued for the executor. */
  appended(run: ActiveRun, { seq, command }: RunEvent): void {
    if (this.#state !== "catchingUp") return;
    if (this.#hasEarlierTasks) this.#catchUpThrough = seq;
    // A queued fork starts nothing before it has consumed its Admit, and a Cancel that comes with it.
    else if (command.type === "Admit") this.#catchUpThrough = run.lastSeq;
  }

  becomeLive(): void {
    invariant(this.#state === "catchingUp", `a run that is ${this.#state} goes live`);
    this.#state = "live";
  }

  /** A live fork has another child to adopt, and dispatches nothing until it has. */
  becomeCatchingUp(): void {
    if (this.#state === "live") this.#state = "catchingUp";
  }

  /** This node has lost leadership, and the run has an executor. */
  becomeFollowing(): void {
    invariant(!this.isEvicted, "an evicted run has an executor");
    this.#state = "following";
  }
}
