/**
 * HeldTasks keeps the steps that may not start yet: while outcomes of the engine wait for room in the log, while this leader
 * does not know that a majority still follows it (it may have been deposed without hearing of it), and while the node drains.
 *
 * Invariant: those that wait begin in the order in which they came, and whatever comes while some wait goes behind them. Each begins in
 * a turn of its own run, so the line moves on in rounds: all that wait ask for their turns, and the next round begins when the last one
 * has come. Turns come in the order of the asking. A step whose beginning has to be committed first leaves the line when that is
 * proposed.
 */
import type { ReplicatedLog } from "../../model/replicated-log.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { DispatcherOptions } from "./dispatcher.ts";
import type { Proposals } from "./proposals.ts";
import type { Task } from "./task.ts";

/** Contact is looked at again after this long. */
const LEASE_RECHECK_MS = 5;

/** What is kept of a drive that waits. */
export type HeldTask = Pick<Task, "slot" | "begin" | "isStartRecorded" | "noteNotStarted">;

/** Drives that have asked for their turns. */
interface Round {
  /** Turns still to come. */
  turnsLeft: number;
  /** Those that may not begin yet, after all. */
  readonly kept: HeldTask[];
}

/** Drives of one group that wait to begin. */
export class HeldTasks {
  readonly #log: ReplicatedLog;
  readonly #proposals: Proposals;
  readonly #scheduler: Scheduler;
  readonly #inTurn: DispatcherOptions["inTurn"];
  /** Those of no round, behind those of the round. */
  #held: HeldTask[] = [];
  /** Null while nobody has asked for a turn. */
  #round: Round | null = null;
  /** The one of the round whose turn it is. */
  #called: HeldTask | null = null;
  /** How many want that no step starts: a node that leaves or closes may do so while leadership is being handed over. */
  #drains = 0;
  #timer: TimerHandle | null = null;

  constructor(options: Pick<DispatcherOptions, "log" | "proposals" | "scheduler" | "inTurn">) {
    this.#log = options.log;
    this.#proposals = options.proposals;
    this.#scheduler = options.scheduler;
    this.#inTurn = options.inTurn;
    options.proposals.onCapacity = this.#room;
  }

  /** Whether a step's function may be called now; otherwise its drive begins later. */
  mayStart(task: HeldTask): boolean {
    // The next leader would take an attempt for made that is committed to begin: it begins here.
    if (this.#drains > 0 && task.isStartRecorded && this.#isFit()) return true;
    const mayStart = this.#mayStart(task);
    if (!mayStart && this.#drains > 0) task.noteNotStarted();
    return mayStart;
  }

  /** No step starts any more, until `goOn` was called as often. */
  drain(): void {
    this.#drains += 1;
    for (const task of [...this.#held, ...(this.#round?.kept ?? [])]) task.noteNotStarted();
  }

  /** Takes one `drain` back. After the last one steps start again, those first that have waited. */
  goOn(): void {
    this.#drains -= 1;
    if (this.#drains === 0) this.#room();
  }

  /** The term is over: those that wait never begin. */
  clear(): void {
    this.#held = [];
    this.#round = null;
    this.#called = null;
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #isOpen(): boolean {
    return this.#drains === 0 && this.#isFit();
  }

  /** Whether this node may call functions at all. */
  #isFit(): boolean {
    return !this.#proposals.congested && this.#log.hasLease();
  }

  #mayStart(task: HeldTask): boolean {
    if (this.#round !== null) return this.#mayStartInRound(task, this.#round);
    if (this.#held.length === 0 && this.#isOpen()) return true;
    this.#held.push(task);
    this.#arm();
    return false;
  }

  #mayStartInRound(task: HeldTask, { kept }: Round): boolean {
    if (task !== this.#called) {
      this.#held.push(task);
      return false;
    }
    this.#called = null;
    // What has become possible since the turn before is the first one's that waits.
    if (kept.length === 0 && this.#isOpen()) return true;
    kept.push(task);
    return false;
  }

  readonly #room = (): void => {
    // Steps are not run inside the log's delivery.
    if (this.#held.length > 0) this.#scheduler.setImmediate(this.#begin);
  };

  readonly #begin = (): void => {
    // The end of a round looks for itself.
    if (this.#round !== null || this.#held.length === 0) return;
    if (!this.#isOpen()) {
      this.#arm();
      return;
    }
    const held = this.#held;
    this.#held = [];
    const round: Round = { turnsLeft: held.length, kept: [] };
    this.#round = round;
    for (const task of held) {
      this.#inTurn(task.slot, () => {
        this.#turn(task, round);
      });
    }
  };

  #turn(task: HeldTask, round: Round): void {
    // Of a term that is over.
    if (round !== this.#round) return;
    this.#called = task;
    // One that was abandoned, or is out of time, does not ask whether it may start.
    task.begin();
    if (round !== this.#round) return;
    this.#called = null;
    round.turnsLeft -= 1;
    if (round.turnsLeft > 0) return;
    this.#round = null;
    if (round.kept.length > 0) this.#held = round.kept.concat(this.#held);
    if (this.#isOpen()) this.#room();
    else this.#arm();
  }

  #arm(): void {
    // When there is room again the log says so.
    if (this.#timer !== null || this.#held.length === 0 || this.#proposals.congested) return;
    if (this.#drains > 0) return;
    this.#timer = this.#scheduler.setTimeout(() => {
      this.#timer = null;
      this.#begin();
    }, LEASE_RECHECK_MS);
  }
}
