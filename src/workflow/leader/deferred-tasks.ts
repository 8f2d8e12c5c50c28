/**
 * Defers the steps that may not start yet: while results wait for capacity in the log, while the leader lease has expired (this leader may
 * have been deposed without knowing it), and while the node drains.
 *
 * Invariant: deferred steps start in arrival order, and a new step queues after them. Each starts in a turn of its own run, so the queue
 * advances in rounds: all deferred steps request their turns, and the next round starts after the last of those turns. Turns run in the order
 * requested. A step whose start must be committed first leaves the queue when that is proposed.
 */
import type { ReplicatedLog } from "../../model/state/replicated-log.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { DispatcherOptions } from "./dispatcher.ts";
import type { Proposals } from "./proposals.ts";
import type { Task } from "./task.ts";

/** Interval between checks of the leader lease, in ms. */
const LEASE_RECHECK_MS = 5;

/** The part of a task that is used while it is deferred. */
export type DeferredTask = Pick<Task, "slot" | "start" | "isStartRecorded" | "markNotStarted">;

/** Tasks that have requested their turns. */
interface Round {
  /** Turns still to come. */
  turnsLeft: number;
  /** Tasks that still could not start in their turn. */
  readonly kept: DeferredTask[];
}

/** The tasks of one group that wait to start. */
export class DeferredTasks {
  readonly #log: ReplicatedLog;
  readonly #proposals: Proposals;
  readonly #scheduler: Scheduler;
  readonly #inTurn: DispatcherOptions["inTurn"];
  /** Tasks outside the current round; they come after it. */
  #deferred: DeferredTask[] = [];
  /** Null while no turn is requested. */
  #round: Round | null = null;
  /** The task of the round whose turn is running. */
  #current: DeferredTask | null = null;
  /** Number of active drains. A node may leave or close while it transfers leadership, so there can be several. */
  #drains = 0;
  #timer: TimerHandle | null = null;

  constructor(options: Pick<DispatcherOptions, "log" | "proposals" | "scheduler" | "inTurn">) {
    this.#log = options.log;
    this.#proposals = options.proposals;
    this.#scheduler = options.scheduler;
    this.#inTurn = options.inTurn;
    options.proposals.onCapacity = this.#wake;
  }

  get isDraining(): boolean {
    return this.#drains > 0;
  }

  /** Returns true if the step's function may be called now. Otherwise holds the task and calls its `begin` later. */
  mayStart(task: DeferredTask): boolean {
    const isNoneWaiting = this.#round === null && this.#deferred.length === 0;
    if (isNoneWaiting && this.#drains === 0 && this.#canRunSteps()) return true;
    // The next leader would count an attempt whose start is committed, so it must start here.
    if (this.#drains > 0 && task.isStartRecorded && this.#canRunSteps()) return true;
    const mayStart = this.#mayStart(task);
    if (!mayStart && this.#drains > 0) task.markNotStarted();
    return mayStart;
  }

  /** Stops starting steps until `endDrain` has been called as many times. */
  drain(): void {
    this.#drains += 1;
  }

  /** Undoes one `drain`. After the last one steps start again, the deferred ones first. */
  endDrain(): void {
    this.#drains -= 1;
    if (this.#drains === 0) this.#wake();
  }

  /** Called when the term ends: the deferred tasks never start. */
  clear(): void {
    this.#deferred = [];
    this.#round = null;
    this.#current = null;
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #isOpen(): boolean {
    return this.#drains === 0 && this.#canRunSteps();
  }

  /** Whether the log has capacity and the leader lease is valid. */
  #canRunSteps(): boolean {
    return !this.#proposals.congested && this.#log.hasLease();
  }

  #mayStart(task: DeferredTask): boolean {
    if (this.#round !== null) return this.#mayStartInRound(task, this.#round);
    this.#deferred.push(task);
    this.#arm();
    return false;
  }

  #mayStartInRound(task: DeferredTask, { kept }: Round): boolean {
    if (task !== this.#current) {
      this.#deferred.push(task);
      return false;
    }
    this.#current = null;
    // Capacity that appeared since the previous turn belongs to the first task that still waits.
    if (kept.length === 0 && this.#isOpen()) return true;
    kept.push(task);
    return false;
  }

  readonly #wake = (): void => {
    // Steps are not run inside the log's delivery.
    if (this.#deferred.length > 0) this.#scheduler.setImmediate(this.#startRound);
  };

  readonly #startRound = (): void => {
    // A round in progress checks again when it ends.
    if (this.#round !== null || this.#deferred.length === 0) return;
    if (!this.#isOpen()) {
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
    if (this.#isOpen()) this.#wake();
    else this.#arm();
  }

  #arm(): void {
    // While the log is congested, `onCapacity` does the wake-up.
    if (this.#timer !== null || this.#deferred.length === 0 || this.#proposals.congested) return;
    if (this.#drains > 0) return;
    this.#timer = this.#scheduler.setTimeout(() => {
      this.#timer = null;
      this.#startRound();
    }, LEASE_RECHECK_MS);
  }
}
