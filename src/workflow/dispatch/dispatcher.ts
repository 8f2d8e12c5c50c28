/**
 * Driver does what only the leader does: it runs the functions of pending steps, proposes outcomes, sets timers and
 * fires those that are due. It exists on every node and works only between `begin` and `end` of a term.
 *
 * Invariants: one drive per pending operation and term; no function starts while outcomes wait for room in the log, while a
 * majority has not been heard of for an election timeout, nor once draining has begun.
 */
import {
  CancelledError,
  HistoryLimitError,
  NotLeaderError,
  RunClosedError,
} from "../../errors/index.ts";
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import { heldAt } from "../../machine/queues.ts";
import { type Command, encodeCommand } from "../../model/command.ts";
import { failureOf } from "../../model/failure.ts";
import { type HistoryLimits, historyStanding } from "../../model/limits.ts";
import { isPromiseKey } from "../../model/operation-key.ts";
import type { ReplicatedLog } from "../../model/replicated-log.ts";
import { decodeOperationRecord, type OperationRecord } from "../../model/run-record.ts";
import { operationStateKey } from "../../model/state-keys.ts";
import type { StateReader } from "../../model/state-reader.ts";
import { readValue } from "../../model/state-rows.ts";
import { invariant, unreachable } from "../../util/assert.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { TurnWork } from "../execution/executor-host.ts";
import type { GroupTimes } from "../execution/group-times.ts";
import type { Operation, SendHost } from "../execution/operation.ts";
import type { Registry } from "../execution/registry.ts";
import { ChildAdoptions } from "./child-adoptions.ts";
import { childCancels } from "./child-cancels.ts";
import { FailureLog } from "./failure-log.ts";
import { HeldTasks } from "./held-tasks.ts";
import { AttributesTask, ProposalTask, SendTask } from "./proposal-tasks.ts";
import { NOBODY, type ProposalOwner, type Proposals } from "./proposals.ts";
import { RunEnds, type RunEndsHost } from "./run-ends.ts";
import type { RunSlot } from "./run-slot.ts";
import { SlowSteps } from "./slow-steps.ts";
import type { StepDependencies } from "./step-link.ts";
import type { StepCalls } from "./step-run.ts";
import { type OwnAttempt, StepTask } from "./step-task.ts";
import { mayHaveBegun, refOf, type Task, type TaskHost, type TaskOptions } from "./task.ts";
import { DueTimers, isTimed, type Timer, timedOperation, timersOf } from "./timers.ts";
import { type WorkerSettings, Workers } from "./workers.ts";

/** The leader's side of one group. */
export class Dispatcher implements TaskHost, RunEndsHost {
  readonly group: number;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly userLogger: Logger;
  readonly payloadBytesMax: number;
  readonly failures: FailureLog;
  readonly nodeId: string;
  readonly places: Workers;
  readonly sends: SendHost;
  readonly calls: StepCalls;
  readonly #log: ReplicatedLog;
  readonly #state: StateReader;
  readonly #proposals: Proposals;
  readonly #own: OwnProposals;
  readonly #slotOf: (timer: Timer) => RunSlot | undefined;
  readonly #inTurn: (slot: RunSlot, work: () => void) => void;
  readonly #runs: ActiveRunSource;
  readonly #timers: DueTimers;
  /** Steps with an attempt under way, or one whose outcome is not committed yet. */
  readonly #attempts: SlowSteps;
  readonly #held: HeldTasks;
  readonly #ends: RunEnds;
  readonly #adoptions: ChildAdoptions;
  readonly #drains: Drains = new Drains(() => this.isAtWork);
  /** Keys of the steps whose functions have been called since somebody cleared it: in the turn that drains. */
  readonly calledKeys: string[] = [];

  constructor(options: DispatcherOptions) {
    this.group = options.log.group;
    this.scheduler = options.scheduler;
    this.random = options.random;
    this.logger = options.logger;
    this.userLogger = options.userLogger ?? options.logger;
    this.payloadBytesMax = options.payloadBytesMax;
    this.#log = options.log;
    this.#state = options.state;
    this.#proposals = options.proposals;
    this.#own = new OwnProposals(options, (slot) => {
      this.#runClosed(slot, "failed");
    });
    this.#ends = new RunEnds(this, options);
    this.#adoptions = new ChildAdoptions(this, options.runs, (slot) => {
      this.#inTurn(slot, () => {
        if (slot.executor !== null) this.maybeGoLive(slot, slot.executor);
      });
    });
    this.#slotOf = options.slotOf;
    this.#inTurn = options.inTurn;
    this.#runs = options.runs;
    this.#timers = new DueTimers({
      scheduler: options.scheduler,
      times: options.times,
      machineTimeNow: () => options.log.machineTimeNow(),
      isLive: ({ run, operation }) =>
        this.#runs.activeRun(run.workflowId) === run && run.pending(operation.key) === operation,
      due: (timer) => {
        this.#due(timer);
      },
    });
    const telling = { scheduler: options.housekeeping, logger: options.logger };
    this.#attempts = new SlowSteps({ ...telling, isAlone: options.steps === null });
    this.failures = new FailureLog(telling);
    this.#held = new HeldTasks(options);
    this.nodeId = options.self.nodeId;
    this.places = new Workers(options);
    this.sends = options;
    this.calls = options;
  }

  /** The term this node leads in and drives; null when it does not. */
  get term(): number | null {
    return this.#own.term;
  }

  /** Whether functions of steps are under way here, or outcomes of theirs on their way to the log. */
  get isAtWork(): boolean {
    return this.#attempts.size > 0;
  }

  /** This node leads, and everything before its term is applied. */
  begin(term: number): void {
    invariant(this.term === null, () => `term ${term} begins inside term ${this.term}`);
    this.#own.begin(term);
    this.places.begin(term, this.#runs.activeRuns());
    this.#timers.arm(timersOf(this.#runs.activeRuns()));
  }

  /** The term is over: functions are aborted, their outcomes are discarded. */
  end(slots: Iterable<RunSlot>): void {
    const { term } = this;
    if (term === null) return;
    this.#own.end();
    this.#adoptions.end();
    this.#timers.disarm();
    this.#held.clear();
    const reason = new NotLeaderError({ group: this.group, term });
    for (const slot of slots) this.#abandonAll(slot, reason);
    this.places.end();
  }

  // ---- what executors have done

  /** A run was started in this term: nobody has driven it before. */
  started(slot: RunSlot, executor: RunExecutor): void {
    if (this.term === null) return;
    executor.lead.dispatchFrom = -1;
    executor.lead.isLive = true;
    slot.dispatchedIn = this.term;
  }

  /** A turn of a run has drained. */
  turned(slot: RunSlot, executor: RunExecutor, work: TurnWork): void {
    if (this.term === null) return;
    if (!executor.lead.isLive) {
      this.maybeGoLive(slot, executor);
      return;
    }
    for (const operation of work.released) this.#release(slot, operation);
    this.#cancelChildren(slot, executor);
    if (executor.lead.hasToCleanUp && !executor.patches.isOpen) {
      executor.lead.hasToCleanUp = false;
      this.#cleanUp(slot, executor);
    }
    if (this.#ends.maybeEnd(slot, executor)) {
      executor.lead.isLeftAlone = true;
      return;
    }
    // A handler was called behind the end: it may need what was left behind then.
    const operations = executor.lead.isLeftAlone ? executor.pending() : work.created;
    executor.lead.isLeftAlone = false;
    for (const operation of operations) if (!operation.isSettled) this.#task(slot, operation);
  }

  /** Pending operations are driven once everything that was there when the term began is consumed. */
  maybeGoLive(slot: RunSlot, executor: RunExecutor): void {
    if (this.term === null || !executor.mayGoLive) return;
    if (this.#adoptions.maybeAdopt(slot, executor)) return;
    executor.lead.isLive = true;
    this.#cleanUp(slot, executor);
    this.#cancelChildren(slot, executor);
    if (this.#ends.maybeEnd(slot, executor)) executor.lead.isLeftAlone = true;
    else for (const operation of executor.pending()) this.#task(slot, operation);
    slot.dispatchedIn = this.term;
  }

  // ---- what has become state

  /** The operation is settled in the state: no more work on it. */
  settled(slot: RunSlot, key: string): void {
    slot.tasks.delete(key);
  }

  /** The run has ended. */
  runEnded(ended: RunEndedEffect, slot: RunSlot | undefined): void {
    const { run, status } = ended;
    if (this.term !== null) this.failures.runEnded(ended);
    this.#adoptions.runEnded(run.workflowId);
    if (slot !== undefined) this.#runClosed(slot, status);
    for (const operation of run.pendingOperations()) if (isTimed(operation)) this.timerRemoved();
  }

  /** A timer or retry delay became state. */
  timerSet(run: ActiveRun, { key, deadline }: { key: string; deadline: number }): void {
    const operation = timedOperation(run, key);
    // What a later command of the same batch has changed tells of itself.
    if (operation?.deadline === deadline) this.#timers.add({ run, operation });
  }

  /** A timer is no more. */
  timerRemoved(): void {
    this.#timers.removed();
  }

  // ---- the end

  /**
   * Starts nothing more and calls back when the functions in flight have ended, their outcomes are applied, and the log says of all
   * steps that follow that they have not begun. After `end`, that is at once.
   */
  drain(slots: Iterable<RunSlot>, onDrained: () => void): void {
    this.#held.drain();
    this.places.noteNotStarted();
    this.#drains.wait(this.term === null ? [] : slots, onDrained);
  }

  /** Takes one `drain` back; starts again what was not started meanwhile when it was the last. */
  goOn(): void {
    this.#held.goOn();
  }

  /** Aborts what runs; for a runtime that closes. */
  abort(slots: Iterable<RunSlot>, reason: Error): void {
    this.#held.drain();
    for (const slot of slots) this.#abandonAll(slot, reason);
    this.#timers.disarm();
    this.#attempts.stop();
    this.failures.stop();
    this.#held.clear();
    this.places.end();
    this.#proposals.stop();
  }

  // ---- for drives

  get tellsMore(): boolean {
    return this.#proposals.knownLevel >= MORE_LEVEL;
  }

  machineTimeNow(): number {
    return this.#log.machineTimeNow();
  }

  propose(command: Command, task: Task, owner: ProposalOwner): void {
    if (task.term !== this.term || this.#own.propose(task.slot, command, owner)) return;
    // Nobody is going to tell what became of it.
    this.attemptSettled(task);
  }

  recordOf({ slot, operation }: Task): OperationRecord | undefined {
    const key = operationStateKey(slot.run, operation.key);
    return readValue(this.#state, key, decodeOperationRecord);
  }

  get knownLevel(): number {
    return this.#proposals.knownLevel;
  }

  proposeOwn(slot: RunSlot, command: Command, owner: ProposalOwner): void {
    this.#own.propose(slot, command, owner);
  }

  mayHaveBegun(task: Task): boolean {
    return mayHaveBegun(task, this.term);
  }

  mayStart(task: Task): boolean {
    return this.#held.mayStart(task);
  }

  inTurn({ slot }: Task, work: () => void): void {
    this.#inTurn(slot, work);
  }

  attemptStartRecorded(task: Task): void {
    this.#attempts.started(task);
  }

  attemptStarted(task: Task): void {
    this.calledKeys.push(task.operation.key);
    this.#attempts.started(task);
  }

  attemptSettled(task: Task): void {
    this.#attempts.ended(task);
    if (this.term === null) this.#drains.check();
    else this.#drains.settled(task.slot);
  }

  // ---- inside

  /** Begins to work on a pending operation, once per term. */
  #task(slot: RunSlot, operation: Operation): void {
    const { type } = operation.work;
    if (this.term === null || type === "wait" || type === "child") return;
    const known = slot.tasks.get(operation.key);
    if (known !== undefined) {
      known.adopt(operation);
      return;
    }
    // A timer that the state has is set already.
    if (type === "timer" && timedOperation(slot.run, operation.key) !== undefined) return;
    const task = createTask({ slot, operation, term: this.term, host: this });
    slot.tasks.set(operation.key, task);
    task.begin();
  }

  /** Something else than its own event has settled an operation. */
  #release(slot: RunSlot, operation: Operation): void {
    const { key, scope } = operation;
    const task = slot.tasks.get(key);
    const hasRows = timedOperation(slot.run, key) !== undefined || task?.hasRows === true;
    if (task !== undefined) {
      slot.tasks.delete(key);
      task.abandon(scope.cancelledBy ?? new CancelledError({ what: "The operation", reason: "" }));
    }
    if (hasRows) this.#own.cancelTimer(slot, key);
  }

  #cancelChildren(slot: RunSlot, executor: RunExecutor): void {
    for (const command of childCancels(slot, executor, this.#runs)) {
      this.#own.propose(slot, command, NOBODY);
    }
  }

  /** What earlier leaders, or earlier executors, have left behind of operations that nobody waits for any more. */
  #cleanUp(slot: RunSlot, executor: RunExecutor): void {
    const { operations } = executor;
    for (const { operation } of timersOf([slot.run])) {
      const { key } = operation;
      // Timers of the run itself have keys that no operation can have.
      if (operations.get(key) !== undefined || key.startsWith("$")) continue;
      // The old branch may be about to make it: until that is known it stays.
      if (executor.patches.isOpen && !operations.isCreated(key)) executor.lead.hasToCleanUp = true;
      else this.#own.cancelTimer(slot, key);
    }
    for (const [key, task] of slot.tasks) {
      if (operations.get(key) === undefined) this.#release(slot, task.operation);
    }
  }

  #runClosed(slot: RunSlot, status: string): void {
    // Most runs end with nothing in flight, and an error with its stack is dear.
    if (slot.tasks.size === 0) return;
    this.#abandonAll(slot, new RunClosedError({ workflowId: slot.run.workflowId, status }));
  }

  #abandonAll(slot: RunSlot, reason: Error): void {
    if (slot.tasks.size === 0) return;
    const tasks = [...slot.tasks.values()];
    slot.tasks.clear();
    for (const task of tasks) task.abandon(reason);
  }

  #due(timer: Timer): void {
    // The state sets it again when a paused run resumes. A waiting fork retries its steps when it is admitted.
    if (heldAt(timer.run) !== null) return;
    const slot = this.#slotOf(timer);
    if (slot === undefined) return;
    const { key, attempt } = timer.operation;
    if (attempt > 0) {
      const task = slot.tasks.get(key);
      if (task === undefined) return;
      this.#inTurn(slot, () => {
        task.retryDue();
      });
      return;
    }
    const owner: ProposalOwner = {
      proposalSettled: (outcome) => {
        // The machine may have found the timer too early: then it is armed again.
        if (outcome.type === "committed") this.#timers.addAgain(timer);
      },
    };
    const fired = { type: "TimerFired", ...refOf(slot), key } as const;
    this.#own.propose(slot, isPromiseKey(key) ? { ...fired, settles: true } : fired, owner);
  }
}

/** Nodes of level 1 would leave the times of attempts out of what they keep of a history, and know no places. */
const MORE_LEVEL = 2;

// What the driver of a group stands on.

/** The active runs as the machine has them. */
export interface ActiveRunSource {
  activeRun(workflowId: string): ActiveRun | undefined;
  /** All of them, the oldest first. */
  activeRuns(): Iterable<ActiveRun>;
}

/** What a driver stands on. */
export interface DispatcherOptions extends StepCalls {
  /** This node as a place for steps. */
  readonly self: WorkerSettings;
  /** Null when there are no other nodes. */
  readonly steps: StepDependencies | null;
  /** Attempts that this node carries out for whoever leads. */
  readonly assignedHere: () => number;
  /** Takes an attempt that this node has begun as the leader, and carries it out for whoever leads. */
  readonly carryOn: (own: OwnAttempt) => void;
  readonly log: ReplicatedLog;
  /** The applied state. */
  readonly state: StateReader;
  readonly proposals: Proposals;
  readonly registry: Registry;
  readonly scheduler: Scheduler;
  /** For work that nobody waits for. */
  readonly housekeeping: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  /** Takes what steps write. @defaultValue `logger` */
  readonly userLogger?: Logger | undefined;
  /** @defaultValue nothing is counted */
  readonly times?: GroupTimes | undefined;
  readonly payloadBytesMax: number;
  readonly historyLimits: HistoryLimits;
  /** Whether some node has this version of a workflow. */
  readonly knowsWorkflow: (name: string, version: number) => boolean;
  readonly runs: ActiveRunSource;
  /** The slot of an active run whose timer is due. */
  readonly slotOf: (timer: Timer) => RunSlot | undefined;
  /** Calls back in a macrotask that belongs to the run. */
  readonly inTurn: (slot: RunSlot, work: () => void) => void;
}

// Drains are those who wait until no step of a group is under way, and until the log says of all others that they have not begun.

/** Waits of one group. */
class Drains {
  readonly #isAtWork: () => boolean;
  #waiting: (() => void)[] = [];
  /** Functions that have events to consume, and may call steps then. */
  #following = 0;

  /** `isAtWork`: an attempt is under way, or something that the next leader has to know is not committed yet. */
  constructor(isAtWork: () => boolean) {
    this.#isAtWork = isAtWork;
  }

  /** Calls back when there is nothing to wait for; functions that run have to come as far as their events. */
  wait(slots: Iterable<RunSlot>, onDrained: () => void): void {
    this.#waiting.push(onDrained);
    for (const slot of slots) if (slot.executor?.lead.isLive === true) this.#follow(slot);
    this.check();
  }

  /** A step of this run has come to something: its function goes on. */
  settled(slot: RunSlot): void {
    if (this.#waiting.length === 0) return;
    if (slot.executor !== null || slot.later !== null) this.#follow(slot);
    this.check();
  }

  /** Calls back if there is nothing to wait for any more. */
  check(): void {
    if (this.#following > 0 || this.#isAtWork()) return;
    const told = this.#waiting;
    this.#waiting = [];
    for (const onDrained of told) onDrained();
  }

  #follow(slot: RunSlot): void {
    this.#following += 1;
    slot.whenSettled(() => {
      this.#following -= 1;
      this.check();
    });
  }
}

// Which drive an operation gets.

/** The drive of a pending operation. */
function createTask(options: TaskOptions): Task {
  const { work } = options.operation;
  switch (work.type) {
    case "step":
      return new StepTask(options, work);
    case "send":
      return new SendTask(options, work);
    case "attributes":
      return new AttributesTask(options, work);
    case "assign":
    case "timer":
    case "patch":
    case "wait":
    case "child":
      return new ProposalTask(options);
    default:
      return unreachable(work);
  }
}

// OwnProposals proposes what the runs of one group do themselves, in the term of its leader: operations, timers, ends.
//
// Invariant: none makes a history larger than it may be. The run fails instead.

/** What they stand on. */
interface OwnProposalsOptions {
  readonly proposals: Proposals;
  readonly historyLimits: HistoryLimits;
  readonly logger: Logger;
}

/** The commands of one group's runs. */
class OwnProposals {
  readonly #proposals: Proposals;
  readonly #room: HistoryCapacity;
  /** A run is about to fail. */
  readonly #failing: (slot: RunSlot) => void;
  #term: number | null = null;

  constructor(options: OwnProposalsOptions, failing: (slot: RunSlot) => void) {
    this.#proposals = options.proposals;
    this.#room = new HistoryCapacity(options);
    this.#failing = failing;
  }

  /** The term that this node leads in; null while it does not. */
  get term(): number | null {
    return this.#term;
  }

  /** This node leads in `term`. */
  begin(term: number): void {
    this.#term = term;
    this.#room.begin();
  }

  /** The term is over: nothing is proposed. */
  end(): void {
    this.#term = null;
  }

  /** False when it is not proposed: nobody is going to tell what became of it. */
  propose(slot: RunSlot, command: Command, owner: ProposalOwner): boolean {
    if (this.#term === null) return false;
    const encoded = encodeCommand(command);
    const full = this.#room.fullFor(slot, command.type, encoded.length);
    if (full !== null) {
      this.#endFull(slot, full);
      return false;
    }
    this.#proposals.propose({ command: encoded, term: this.#term, source: "engine", owner });
    return true;
  }

  /** Takes away what the state has of an operation. */
  cancelTimer(slot: RunSlot, key: string): void {
    this.propose(slot, { type: "TimerCancelled", ...refOf(slot), key }, NOBODY);
  }

  /** Fails a run whose own operations would make its history too large, once a term. */
  #endFull(slot: RunSlot, full: FullHistory): void {
    if (slot.fullIn === this.#term) return;
    slot.fullIn = this.#term;
    this.#failing(slot);
    const failure = failureOf(new HistoryLimitError(full));
    const consumedThrough = slot.run.lastSeq;
    this.propose(slot, { type: "RunFail", ...refOf(slot), failure, consumedThrough }, NOBODY);
  }
}

// HistoryCapacity knows whether the history of a run has room for what the run's own operations add, and warns once a term of a large one.

/** Commands of a run's own making that make its history grow, but for its end. */
const GROWS: ReadonlySet<Command["type"]> = new Set([
  "Checkpoint",
  "UpdateCompleted",
  "AttributesSet",
  "StepAttemptFailed",
  "TimerFired",
  "Send",
] as const);

/** The limits a history has reached, and its size: the fields of a HistoryLimitError. */
type FullHistory = HistoryLimits & {
  readonly workflowId: string;
  readonly historyLength: number;
  readonly historyBytes: number;
};

/** Room in the histories of one group's runs. */
class HistoryCapacity {
  readonly #limits: HistoryLimits;
  readonly #logger: Logger;
  /** Runs that have been warned of in this term. */
  #large = new WeakSet<RunSlot>();

  constructor({ historyLimits, logger }: { historyLimits: HistoryLimits; logger: Logger }) {
    this.#limits = historyLimits;
    this.#logger = logger;
  }

  /** Begins a term: each large run is warned of again. */
  begin(): void {
    this.#large = new WeakSet();
  }

  /** Null when a command of `addedBytes` fits the run's history. */
  fullFor(slot: RunSlot, type: Command["type"], addedBytes: number): FullHistory | null {
    if (!GROWS.has(type)) return null;
    const { workflowId, runNumber, historyLength, historyBytes } = slot.run;
    const size = { historyLength, historyBytes };
    const standing = historyStanding(size, this.#limits, addedBytes);
    if (standing === "fine") return null;
    const found = { workflowId, ...this.#limits, ...size };
    if (standing === "full") return found;
    if (!this.#large.has(slot)) {
      this.#large.add(slot);
      this.#logger.warn({ ...found, runNumber }, "the run's history is half as large as it may be");
    }
    return null;
  }
}
