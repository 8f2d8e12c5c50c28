/**
 * The queue of the steps that wait while the gate is closed for the whole node.
 *
 * Invariant: deferred steps start in arrival order, and a new step queues after them. Each starts in a turn of its own run, so the queue
 * advances in rounds: all deferred steps request their turns, and the next round starts after the last of those turns. Turns run in the order
 * requested. A step whose start must be committed first leaves the queue when that is proposed.
 */
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { DispatcherOptions } from "./dispatcher.ts";
import type { Task } from "./task.ts";

/** Interval between checks of the leader lease, in ms. */
const LEASE_RECHECK_MS = 5;

/** The part of a task that is used while it is deferred. */
export type DeferredTask = Pick<Task, "slot" | "start">;

/** Tasks that have requested their turns. */
interface Round {
  /** Turns still to come. */
  turnsLeft: number;
  /** Tasks that still could not start in their turn. */
  readonly kept: DeferredTask[];
}

/** The tasks of one group that wait to start. */
export class DeferredTasks {
  readonly #nodeWait: () => string | null;
  readonly #scheduler: Scheduler;
  readonly #inTurn: DispatcherOptions["inTurn"];
  /** Tasks outside the current round; they come after it. */
  #deferred: DeferredTask[] = [];
  /** Null while no turn is requested. */
  #round: Round | null = null;
  /** The task of the round whose turn is running. */
  #current: DeferredTask | null = null;
  #timer: TimerHandle | null = null;

  /** `nodeWait` returns why the gate is closed, or null. */
  constructor(
    options: Pick<DispatcherOptions, "scheduler" | "inTurn">,
    nodeWait: () => string | null,
  ) {
    this.#scheduler = options.scheduler;
    this.#inTurn = options.inTurn;
    this.#nodeWait = nodeWait;
  }

  /** Returns true if the gate is open for the task and no other is ahead of it. Otherwise holds the task and calls its `start` later. */
  mayStart(task: DeferredTask, isOpen: boolean): boolean {
    const round = this.#round;
    if (round !== null && task === this.#current) {
      this.#current = null;
      // Capacity that appeared since the previous turn belongs to the first task that still waits.
      if (isOpen && round.kept.length === 0) return true;
      round.kept.push(task);
      return false;
    }
    if (isOpen && round === null && this.#deferred.length === 0) return true;
    this.#deferred.push(task);
    if (round === null) this.#arm();
    return false;
  }

  /** Called when the term ends: the deferred tasks never start. */
  clear(): void {
    this.#deferred = [];
    this.#round = null;
    this.#current = null;
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** Called when the gate may have opened. */
  readonly wake = (): void => {
    // Steps are not run inside the log's delivery.
    if (this.#deferred.length > 0) this.#scheduler.setImmediate(this.#startRound);
  };

  readonly #startRound = (): void => {
    // A round in progress checks again when it ends.
    if (this.#round !== null || this.#deferred.length === 0) return;
    if (this.#nodeWait() !== null) {
      this.#arm();
      return;
    }
    const deferred = this.#deferred;
    this.#deferred = [];
    const round: Round = { turnsLeft: deferred.length, kept: [] };
    this.#round = round;
    for (const task of deferred) {
      this.#inTurn(task.slot, () => {
        this.#turn(task, round);
      });
    }
  };

  #turn(task: DeferredTask, round: Round): void {
    // The round belongs to an earlier term.
    if (round !== this.#round) return;
    this.#current = task;
    // A task that was abandoned or has timed out does not call `mayStart`.
    task.start();
    if (round !== this.#round) return;
    this.#current = null;
    round.turnsLeft -= 1;
    if (round.turnsLeft > 0) return;
    this.#round = null;
    if (round.kept.length > 0) this.#deferred = round.kept.concat(this.#deferred);
    if (this.#nodeWait() === null) this.wake();
    else this.#arm();
  }

  #arm(): void {
    if (this.#timer !== null || this.#deferred.length === 0) return;
    // The end of these two calls `wake`.
    const wait = this.#nodeWait();
    if (wait === "log" || wait === "draining") return;
    this.#timer = this.#scheduler.setTimeout(() => {
      this.#timer = null;
      this.#startRound();
    }, LEASE_RECHECK_MS);
  }
}
