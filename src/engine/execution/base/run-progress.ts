/**
 * RunProgress tracks whether one run is evicted, replays or is live on this node, and the seqs at
 * which that changes. It outlives the run's executors. Its methods are the only transitions;
 * docs/internals/ARCHITECTURE.md draws them.
 *
 * Invariants: a run is `catchingUp` or `live` only while this node leads. It has an executor in
 * those two states and in `following`.
 *
 * A suspended run has no RunProgress until its next event, a retry or a request hydrates it. The
 * recorded start of an attempt also clears the suspension: it is neither an event nor a timer, so
 * nothing else would recover the run after a crash.
 */
import type { ActiveRun } from "../../../machine/base/effects.ts";
import { deferredAfter } from "../../../machine/operations/queues.ts";
import type { RunEvent } from "../../../model/runs/history-event.ts";
import { invariant } from "../../../util/base/assert.ts";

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
  "evicted" | "backlog" | "hydrating" | "following" | "catchingUp" | "live";

/** The state of one active run on this node. */
export class RunProgress {
  #state: ProgressState = "evicted";
  /** While catching up: the seq that the function must consume before it goes live. */
  #catchUpThrough = -1;
  /**
   * True if tasks from earlier in this term may still commit outcomes. Each new event then extends
   * the catch-up, because it may settle an operation that would otherwise be dispatched twice.
   */
  #hasEarlierTasks = false;
  /**
   * Seq from which the function's log lines are written during the catch-up; those of earlier turns
   * would be repeats. Null if unknown.
   */
  #logFrom: number | null = null;
  #hydratedThrough = -1;
  #maybeDispatchedThrough: number;
  /**
   * Seq of the last event whose turn any leader may have dispatched. If the run is cut short, later
   * messages have certainly had no effect.
   */
  dispatchedThrough: number;
  #inheritedThrough: number;
  /**
   * Machine time at which the cluster became held, set at its release, for `mayHaveDispatched`. An
   * eviction or an election resets it to null, because operations from the hold may have been
   * dispatched by then.
   */
  #heldSince: number | null = null;
  #seenThrough: number;
  /**
   * Number of graph node events, such as `graphNodeStarted`, reached so far. Replays number them
   * alike, so none is emitted twice.
   */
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
    return new RunProgress(
      executedThrough,
      Math.min(executedThrough, deferredAfter(run) ?? run.lastSeq),
    );
  }

  /**
   * A fork that has just started. The events before `firstOwnSeq` are copies, so their turns write
   * no log lines and emit no graph events.
   */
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

  /**
   * Seq of the run's last event at its latest hydration. `replay: "always"` replays again only
   * beyond it, or it would loop forever.
   */
  get hydratedThrough(): number {
    return this.#hydratedThrough;
  }

  /**
   * Operations created up to this seq may have had a task before, on any node, so their steps may
   * have run without a record. It moves when the run loses its tasks: with a new term, or by
   * eviction.
   */
  get maybeDispatchedThrough(): number {
    return this.#maybeDispatchedThrough;
  }

  /**
   * The value of `dispatchedThrough` when this term or the present executor began. Work of the
   * turns up to it may have started without this executor noticing, so it cannot declare their
   * messages unhandled (unhandled.ts).
   */
  get inheritedThrough(): number {
    return this.#inheritedThrough;
  }

  /**
   * True if an earlier task may have started this operation. False for one called while the cluster
   * was held, when no step starts.
   */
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

  /**
   * Seq of the last event that had been executed before this node loaded the run, or that a fork
   * has copied. Turns up to it emit no graph events.
   */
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

  /**
   * Notes that the graph has reached its nth node event. Returns true if the event is to be
   * emitted, and false if it is only replayed.
   */
  countGraphEvent(number: number, consumedThrough: number): boolean {
    if (number <= this.#graphEvents) return false;
    this.#graphEvents = number;
    return consumedThrough > this.#seenThrough;
  }

  /**
   * Returns the progress for one more replay of a graph that ended before this node's function
   * caught up, to emit the missing node events.
   */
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

  /**
   * An event has arrived for an evicted run. Logging resumes with it, or with earlier events that a
   * pause has kept from the function.
   */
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

  /**
   * The executor is dropped for a replay, but the run's tasks continue. The next executor writes
   * log lines from the seq `logFrom` on.
   */
  becomeDropped(logFrom: number | null): void {
    this.#state = "evicted";
    this.#logFrom = logFrom;
    this.#inheritedThrough = this.dispatchedThrough;
  }

  /** The executor and the tasks are dropped. The function has consumed through `seq`. */
  becomeEvicted(seq: number): void {
    this.becomeDropped(null);
    // A paused run may be evicted with an interrupted attempt that only its task knew of, so the
    // next task must assume that the step has run.
    this.#maybeDispatchedThrough = seq;
    this.#heldSince = null;
  }

  /**
   * The run waits for a replay. Unlike `becomeEvicted`, this leaves `maybeDispatchedThrough` alone,
   * because no unrecorded attempt has started.
   */
  becomeBacklog(): void {
    if (!this.isEvicted) this.#logFrom = null;
    this.#inheritedThrough = this.dispatchedThrough;
    this.#state = "backlog";
  }

  // ---- leadership

  /** This node has become the leader. */
  elected(run: ActiveRun): void {
    const isCached = !this.isEvicted && this.#state !== "hydrating";
    this.#maybeDispatchedThrough = deferredAfter(run) ?? run.lastSeq;
    this.dispatchedThrough = this.#inheritedThrough = this.#maybeDispatchedThrough;
    this.#heldSince = null;
    this.#hasEarlierTasks = false;
    this.#logFrom = isCached ? run.lastSeq + 1 : null;
    if (!isCached) return;
    this.#state = "catchingUp";
    this.#catchUpThrough = run.lastSeq;
  }

  /**
   * The held cluster has been released, and the run's pending operations will be dispatched again.
   * It catches up first: an assignment from the hold may be committed but not yet consumed, and
   * would be proposed twice.
   */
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
    // A fork is admitted from its queue. If a cancellation caused that, a Cancel follows the Admit,
    // so catch up with both. Otherwise steps would start only to be aborted.
    else if (command.type === "Admit") this.#catchUpThrough = run.lastSeq;
  }

  becomeLive(): void {
    invariant(this.#state === "catchingUp", `a run that is ${this.#state} goes live`);
    this.#state = "live";
  }

  /**
   * A live fork has reached a child that its source started. Dispatching stops until the fork has
   * adopted that child, as part of catching up.
   */
  becomeCatchingUp(): void {
    if (this.#state === "live") this.#state = "catchingUp";
  }

  /** This node has lost leadership, and the run has an executor. */
  becomeFollowing(): void {
    invariant(!this.isEvicted, "an evicted run has an executor");
    this.#state = "following";
  }
}
