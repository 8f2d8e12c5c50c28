/**
 * The leader's side of one group: runs pending steps, proposes their results, sets and fires timers. Every node has a dispatcher; it works
 * only between `startTerm` and `end`. This file also has its helpers for draining, for proposing the runs' own commands, and for
 * history limits.
 *
 * Invariants: one task per pending operation and term. No step starts while results wait for capacity in the log, after the leader lease
 * has expired (no majority for an election timeout), or during a drain.
 *
 * While a restored cluster is held, steps and calls to other runs get no task, no timer fires, and no function ends its run. Values and the
 * results of updates are still proposed: a program may await `runtime.schedule()` before it serves the request that ends the hold.
 */
import {
  CancelledError,
  HistoryLimitError,
  NotLeaderError,
  RunClosedError,
} from "../../errors/index.ts";
import type { ActiveRun, RunEndedEffect } from "../../machine/effects.ts";
import { isSettledPromise } from "../../machine/operations.ts";
import { heldAt } from "../../machine/queues.ts";
import { LEVELS } from "../../model/base/levels.ts";
import { type HistoryLimits, historyLimitStatus } from "../../model/base/limits.ts";
import { SCHEDULE_WORKFLOW } from "../../model/base/names.ts";
import { isPromiseKey } from "../../model/base/operation-key.ts";
import type { AfterFailure } from "../../model/commands/call-facts.ts";
import { type Command, encodeCommand, type RunFork } from "../../model/commands/command.ts";
import { failureOf } from "../../model/failure.ts";
import { decodeOperationRecord, type OperationRecord } from "../../model/run-record.ts";
import type { ReplicatedLog } from "../../model/state/replicated-log.ts";
import { operationStateKey } from "../../model/state/state-keys.ts";
import type { StateReader } from "../../model/state/state-reader.ts";
import { readValue } from "../../model/state/state-rows.ts";
import { invariant, unreachable } from "../../util/assert.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { StepCalls } from "../attempt/step-run.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { TurnWork } from "../execution/executor-owner.ts";
import type { GroupTimes } from "../execution/group-times.ts";
import type { Operation, SendOwner } from "../execution/operation.ts";
import type { Registry } from "../execution/registry.ts";
import { WORK_KINDS } from "../execution/work-kinds.ts";
import { Backlog } from "./backlog.ts";
import { ChildAdoptions, childCancels, needsAdoption } from "./children.ts";
import { DeferredTasks } from "./deferred-tasks.ts";
import { FailureLog } from "./failure-log.ts";
import { AttributesTask, ProposalTask, SendTask } from "./proposal-tasks.ts";
import { NO_OWNER, type ProposalOwner, type Proposals } from "./proposals.ts";
import { RunEnds, type RunEndsOwner } from "./run-ends.ts";
import type { RunSlot } from "./run-slot.ts";
import { SlowSteps } from "./slow-steps.ts";
import type { StepDependencies } from "./step-link.ts";
import { type OwnAttempt, StepTask } from "./step-task.ts";
import { interruption, refOf, type Task, type TaskOptions, type TaskOwner } from "./task.ts";
import { DueTimers, isTimed, type Timer, timedOperation, timersOf } from "./timers.ts";
import { type WorkerSettings, Workers } from "./workers.ts";

/** The leader's side of one group. */
export class Dispatcher implements TaskOwner, RunEndsOwner {
  readonly group: number;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly userLogger: Logger;
  readonly payloadBytesMax: number;
  readonly failures: FailureLog;
  readonly nodeId: string;
  readonly workers: Workers;
  readonly backlog: Backlog;
  readonly sends: SendOwner;
  readonly calls: StepCalls;
  readonly #log: ReplicatedLog;
  readonly #state: StateReader;
  readonly #proposals: Proposals;
  readonly #own: OwnProposals;
  readonly #slotOf: (timer: Timer) => RunSlot | undefined;
  readonly #inTurn: (slot: RunSlot, work: () => void) => void;
  readonly #runs: ActiveRunSource;
  readonly #timers: DueTimers;
  /** Steps with an attempt in flight, or with a result that is not committed yet. */
  readonly #attempts: SlowSteps;
  readonly #deferred: DeferredTasks;
  readonly #ends: RunEnds;
  readonly #adoptions: ChildAdoptions;
  readonly #drains: Drains = new Drains(
    () => this.hasRunningSteps || (this.term !== null && this.backlog.notes > 0),
  );
  readonly calledKeys: CalledKeys = new CalledKeys();
  /** The term in which this node leads and dispatches; null if it does not lead. */
  term: number | null = null;
  #isClusterHeld = false;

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
    this.#own = new OwnProposals(options, this, (slot) => {
      this.#runClosed(slot, "failed");
    });
    this.#ends = new RunEnds(this, options);
    this.#adoptions = new ChildAdoptions(this, options, (slot) => {
      this.#inTurn(slot, () => {
        if (slot.executor !== null) this.maybeDispatch(slot, slot.executor);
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
    const logging = { scheduler: options.housekeeping, logger: options.logger };
    this.#attempts = new SlowSteps({ ...logging, isAlone: options.steps === null });
    this.failures = new FailureLog(logging);
    this.#deferred = new DeferredTasks(options);
    this.nodeId = options.self.nodeId;
    this.workers = new Workers(options);
    this.backlog = new Backlog(this, options.hydrate);
    this.sends = options;
    this.calls = options;
  }

  /** True while step functions are running here or their results are not committed yet. */
  get hasRunningSteps(): boolean {
    return this.#attempts.size > 0;
  }

  get isDraining(): boolean {
    return this.#deferred.isDraining;
  }

  /** True if a pending step only waits for a worker or for queue capacity. A node that dispatches no steps cannot know, and guesses. */
  isOnlyQueued({ run, tasks }: RunSlot, { key, work, isHeld }: Operation): boolean {
    if (this.term !== null && !this.#isClusterHeld) return tasks.get(key)?.isOnlyQueued === true;
    if (work.type !== "step" || (run.pending(key)?.progress?.startedAttempt ?? 0) > 0) return false;
    // The settings of a held step are not known yet.
    return isHeld !== null || this.workers.mayWait(run, work.settings);
  }

  /** Called when this node leads and has applied all entries before its term. */
  startTerm(term: number, isClusterHeld: boolean): void {
    invariant(this.term === null, () => `term ${term} starts before term ${this.term} has ended`);
    this.term = term;
    this.#own.startTerm();
    this.workers.startTerm(term, this.#runs.activeRuns());
    this.#isClusterHeld = isClusterHeld;
    if (!isClusterHeld) this.#timers.arm(timersOf(this.#runs.activeRuns()));
  }

  /** Called when the hold of the cluster has ended in this term. The caller then has all runs dispatched again. */
  clusterReleased(): void {
    this.#isClusterHeld = false;
    this.#timers.arm(timersOf(this.#runs.activeRuns()));
  }

  /** Called when the term ends: aborts step functions and discards their results. */
  end(slots: Iterable<RunSlot>): void {
    const { term } = this;
    if (term === null) return;
    this.term = null;
    this.#adoptions.end();
    this.#timers.disarm();
    this.#deferred.clear();
    const reason = new NotLeaderError({ group: this.group, term });
    this.workers.stopAssigning();
    for (const slot of slots) this.#abandonAll(slot, reason);
    this.workers.end();
    this.#drains.check();
  }

  // ---- executor events

  /** Called when a turn of a run has drained. */
  turned(slot: RunSlot, executor: RunExecutor, work: TurnWork): void {
    if (this.term === null) return;
    // A kept start has given a fork another child to adopt.
    if (executor.fork !== null && work.created.some((one) => needsAdoption(slot.run, one)))
      slot.progress.becomeCatchingUp();
    if (slot.progress.state !== "live") {
      this.maybeDispatch(slot, executor);
      return;
    }
    for (const operation of work.released) this.#release(slot, operation);
    for (const { key } of work.stopped) slot.tasks.get(key)?.stop?.();
    if (executor.operations.cancelledChildren !== null) this.#cancelChildren(slot, executor);
    if (executor.operations.cancelledPromises !== null) this.#expirePromises(slot, executor);
    if (executor.lead.hasToCleanUp && !executor.patches.isOpen) {
      executor.lead.hasToCleanUp = false;
      this.#cleanUp(slot, executor);
    }
    if (!(this.#isClusterHeld && endWaits(slot)) && this.#ends.maybeEnd(slot, executor)) {
      executor.lead.hasUndispatched = true;
      return;
    }
    // A handler was called after the function ended: it may need the operations that were left pending then.
    this.#dispatch(
      slot,
      executor,
      executor.lead.hasUndispatched ? executor.pending() : work.created,
    );
  }

  /** Dispatches the pending operations once the run has consumed all events that existed when the term started. */
  maybeDispatch(slot: RunSlot, executor: RunExecutor): void {
    if (this.term === null || !executor.mayDispatch) return;
    if (this.#adoptions.maybeAdopt(slot, executor)) return;
    slot.progress.becomeLive();
    this.#cleanUp(slot, executor);
    this.#cancelChildren(slot, executor);
    this.#expirePromises(slot, executor);
    const mayEnd = !(this.#isClusterHeld && endWaits(slot));
    if (mayEnd && this.#ends.maybeEnd(slot, executor)) executor.lead.hasUndispatched = true;
    else this.#dispatch(slot, executor, executor.pending());
  }

  // ---- state changes

  /** Called when the operation is settled in the state; drops its task. */
  settled(slot: RunSlot, key: string): void {
    slot.tasks.delete(key);
    // It stays pending until the function consumes the event, and must not get another task.
    const operation = this.term === null ? undefined : slot.executor?.operations.get(key);
    if (operation !== undefined) operation.isCommitted = true;
  }

  /** Called when the run has ended. */
  runEnded(ended: RunEndedEffect, slot: RunSlot | undefined): void {
    const { run, status } = ended;
    if (this.term !== null) this.failures.runEnded(ended);
    this.#adoptions.runEnded(run.workflowId);
    if (slot !== undefined) this.#runClosed(slot, status);
    for (const operation of run.pendingOperations()) if (isTimed(operation)) this.timerRemoved();
  }

  /** Called when a timer or retry delay has been applied. */
  timerSet(run: ActiveRun, { key, deadline }: { key: string; deadline: number }): void {
    const operation = timedOperation(run, key);
    // If a later command of the same batch has changed the deadline, it reports that itself.
    if (operation?.deadline === deadline) this.#timers.add({ run, operation });
  }

  /** Called when a timer has been removed from the state. */
  timerRemoved(): void {
    this.#timers.removed();
  }

  // ---- draining and shutdown

  /**
   * Stops starting steps. Calls back when the functions in flight have ended, their results are applied, and the log marks all following
   * steps as not started. After `end`, it calls back at once.
   */
  drain(slots: Iterable<RunSlot>, onDrained: () => void): void {
    this.#deferred.drain();
    const all = this.term === null ? [] : [...slots];
    for (const { tasks } of all) for (const task of tasks.values()) task.markNotStarted();
    this.backlog.markNotStarted(
      all.filter(({ evictedSteps }) => evictedSteps !== null),
      () => {
        this.#drains.check();
      },
    );
    this.#drains.wait(all, onDrained);
  }

  /** Resolves when the latest heartbeats of the steps in flight are committed. */
  async saveHeartbeats(): Promise<void> {
    await Promise.all(this.#attempts.saveHeartbeats());
  }

  /** Undoes one `drain`. After the last one, the deferred steps start. */
  endDrain(): void {
    this.#deferred.endDrain();
  }

  /** Aborts all running steps. Called when the runtime closes. */
  abort(slots: Iterable<RunSlot>, reason: Error): void {
    this.#deferred.drain();
    this.workers.stopAssigning();
    for (const slot of slots) this.#abandonAll(slot, reason);
    this.#timers.disarm();
    this.#attempts.stop();
    this.failures.stop();
    this.#deferred.clear();
    this.workers.end();
    this.#proposals.stop();
  }

  // ---- TaskOwner

  get hasMoreToReport(): boolean {
    return this.#proposals.knownLevel >= LEVELS.attemptDetails;
  }

  machineTimeNow(): number {
    return this.#log.machineTimeNow();
  }

  propose(command: Command, task: Task, owner: ProposalOwner): void {
    if (task.term !== this.term || this.#own.propose(task.slot, command, owner)) return;
    // The command was not proposed, so its owner is never called.
    this.attemptSettled(task);
  }

  recordOf({ slot, operation }: Task): OperationRecord | undefined {
    if (slot.run.pending(operation.key) === undefined) return undefined;
    const key = operationStateKey(slot.run, operation.key);
    return readValue(this.#state, key, decodeOperationRecord);
  }

  get knownLevel(): number {
    return this.#proposals.knownLevel;
  }

  proposeOwn(slot: RunSlot, command: Command, owner: ProposalOwner): void {
    this.#own.propose(slot, command, owner);
  }

  mayStart(task: Task): boolean {
    return this.#deferred.mayStart(task);
  }

  inTurn({ slot }: Task, work: () => void): void {
    this.#inTurn(slot, work);
  }

  attemptStartRecorded(task: Task): void {
    this.#attempts.started(task);
  }

  attemptStarted(task: Task): void {
    this.calledKeys.add(task.operation.key);
    this.#attempts.started(task);
  }

  attemptSettled(task: Task): void {
    this.#attempts.ended(task);
    if (this.term === null) this.#drains.check();
    else this.#drains.settled(task.slot);
  }

  // ---- private

  /**
   * A verdict holds back all other operations: nothing may act on the answer to a marker before it is recorded, and updates that were sent
   * before the run started are handled before it does anything else.
   */
  #dispatch(slot: RunSlot, executor: RunExecutor, operations: Iterable<Operation>): void {
    const { signals, lead } = executor;
    const records = executor.patchRecords();
    const verdicts = records?.size === 0 ? signals.verdict && [signals.verdict] : (records ?? []);
    lead.hasUndispatched = verdicts !== null;
    for (const operation of verdicts ?? operations) {
      if (!operation.isSettled && !operation.isCommitted) this.#task(slot, operation);
    }
  }

  /** Starts the task of a pending operation, once per term. */
  #task(slot: RunSlot, operation: Operation): void {
    const { type } = operation.work;
    const { hasTask, hasEffect } = WORK_KINDS[type];
    if (this.term === null || !hasTask || (this.#isClusterHeld && hasEffect)) return;
    const known = slot.tasks.get(operation.key);
    if (known !== undefined) {
      known.adopt(operation);
      return;
    }
    if (operation.isHeld?.() === true) return;
    // A timer that is in the state is already set.
    if (type === "timer" && timedOperation(slot.run, operation.key) !== undefined) return;
    const task = createTask({ slot, operation, term: this.term, owner: this });
    slot.tasks.set(operation.key, task);
    task.start();
  }

  /** Releases an operation that was settled by something other than its own event. */
  #release(slot: RunSlot, operation: Operation): void {
    const { key, scope, work } = operation;
    const task = slot.tasks.get(key);
    const hasRows = timedOperation(slot.run, key) !== undefined || task?.hasRows === true;
    const isCutOff =
      work.type === "step" &&
      work.settings.isAtMostOnce &&
      task?.hasEnded !== true &&
      timedOperation(slot.run, key) === undefined;
    if (task !== undefined) {
      slot.tasks.delete(key);
      task.abandon(scope.cancelledBy ?? new CancelledError({ what: "The operation", reason: "" }));
    }
    // A fork must know that the attempt has started. The rows of a cancelled run tell it; otherwise the history does.
    if (isCutOff && slot.run.cancelRequested) return;
    const hasStarted = (slot.run.pending(key)?.progress?.startedAttempt ?? 0) > 0;
    if (isCutOff && hasStarted && slot.executor?.call.rules.recordsStartedSteps === true) {
      const outcome = interruption(operation, 1);
      this.#own.propose(
        slot,
        { type: "Checkpoint", ...refOf(slot), key, outcome, call: operation.facts },
        NO_OWNER,
      );
    } else if (hasRows) this.#own.cancelTimer(slot, key);
  }

  /** Nobody would get the value of a promise whose scope has timed out, so it expires. */
  #expirePromises(slot: RunSlot, { operations, call }: RunExecutor): void {
    for (const { key, scope } of operations.cancelledPromises ?? []) {
      const known = slot.run.pending(key);
      if (!call.isCutOff(scope) || (known !== undefined && isSettledPromise(known))) continue;
      const due = { durationMs: 0 };
      this.#own.propose(slot, { type: "TimerSet", ...refOf(slot), key, due }, NO_OWNER);
    }
    operations.cancelledPromises = null;
  }

  #cancelChildren(slot: RunSlot, executor: RunExecutor): void {
    for (const command of childCancels(slot, executor, this.#runs)) {
      this.#own.propose(slot, command, NO_OWNER);
    }
  }

  /** Removes timers and tasks that earlier leaders or executors left for operations that are no longer pending. */
  #cleanUp(slot: RunSlot, executor: RunExecutor): void {
    const { operations } = executor;
    for (const { operation } of timersOf([slot.run])) {
      const { key } = operation;
      // The run's own timers have keys that no operation can have.
      if (operations.get(key) !== undefined || key.startsWith("$")) continue;
      // The old branch of a patch may still create the operation: keep the timer until that is known.
      if (executor.patches.isOpen && !operations.isCreated(key)) executor.lead.hasToCleanUp = true;
      else this.#own.cancelTimer(slot, key);
    }
    for (const [key, task] of slot.tasks) {
      if (operations.get(key) === undefined) this.#release(slot, task.operation);
    }
  }

  #runClosed(slot: RunSlot, status: string): void {
    // Most runs end with nothing in flight, and creating an error with a stack is expensive.
    if (slot.tasks.size === 0 && slot.evictedSteps === null) return;
    this.#abandonAll(slot, new RunClosedError({ workflowId: slot.run.workflowId, status }));
  }

  #abandonAll(slot: RunSlot, reason: Error): void {
    if (slot.evictedSteps !== null) this.backlog.remove(slot);
    if (slot.tasks.size === 0) return;
    const tasks = [...slot.tasks.values()];
    slot.tasks.clear();
    for (const task of tasks) task.abandon(reason);
  }

  #due(timer: Timer): void {
    // The state sets it again when a paused run resumes. A waiting fork retries its steps when it is admitted.
    if (heldAt(timer.run) !== null) return;
    // The delay of a queued run is ended by an Admit, and the state would refuse the timer until then.
    if (timer.operation.place !== undefined) return;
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
    const fired = { type: "TimerFired", ...refOf(slot), key } as const;
    const command = isPromiseKey(key) ? { ...fired, settles: true } : fired;
    this.#timers.fire(timer, (owner) => this.#own.propose(slot, command, owner));
  }
}

/**
 * Whether the end of a run waits while the cluster is held, because callers and event listeners act on it. A schedule ends at once: only
 * then can it be created again, or answer updates in its next run.
 */
function endWaits({ run }: RunSlot): boolean {
  return run.workflowName !== SCHEDULE_WORKFLOW;
}

/** The active runs in the state machine. */
export interface ActiveRunSource {
  activeRun(workflowId: string): ActiveRun | undefined;
  /** All active runs, oldest first. */
  activeRuns(): Iterable<ActiveRun>;
}

/** Dependencies of the dispatcher. */
export interface DispatcherOptions extends StepCalls {
  /** This node's settings as a worker. */
  readonly self: WorkerSettings;
  /** Null when there are no other nodes. */
  readonly steps: StepDependencies | null;
  /** Number of attempts that this node runs as a worker, for any leader. */
  readonly assignedHere: () => number;
  /** Hands an attempt that this node started as the leader to its worker side, so that it outlives the term. */
  readonly detachAttempt: (own: OwnAttempt) => void;
  readonly log: ReplicatedLog;
  /** The applied state. */
  readonly state: StateReader;
  readonly proposals: Proposals;
  readonly registry: Registry;
  readonly scheduler: Scheduler;
  /** Scheduler for background work that no caller waits for. */
  readonly housekeeping: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  /** Logger given to steps. @defaultValue `logger` */
  readonly userLogger?: Logger | undefined;
  /** @defaultValue no timings are recorded */
  readonly times?: GroupTimes | undefined;
  readonly payloadBytesMax: number;
  readonly historyLimits: HistoryLimits;
  /** Whether some node has this version of a workflow. */
  readonly knowsWorkflow: (name: string, version: number) => boolean;
  readonly targetRun: SendOwner["targetRun"];
  readonly checkSettlement: SendOwner["checkSettlement"];
  readonly admit: SendOwner["admit"];
  readonly runs: ActiveRunSource;
  /** Builds the fork that resumes the newest run of a child; null if there is nothing to resume. */
  readonly childFork: (workflowId: string, afterFailure?: AfterFailure) => Promise<RunFork | null>;
  /** Returns the slot of the active run whose timer is due. */
  readonly slotOf: (timer: Timer) => RunSlot | undefined;
  /** Hydrates a run, if it is still active. */
  readonly hydrate: (slot: RunSlot) => void;
  /** Calls back in a macrotask that belongs to the run. */
  readonly inTurn: (slot: RunSlot, work: () => void) => void;
}

/** Keys of the steps whose functions were called in the current turn. The array is reused: emptying it would free its memory. */
export class CalledKeys {
  readonly #keys: string[] = [];
  #count = 0;

  add(key: string): void {
    this.#keys[this.#count] = key;
    this.#count += 1;
  }

  clear(): void {
    this.#count = 0;
  }

  toArray(): string[] {
    return this.#keys.slice(0, this.#count);
  }
}

/** Callers that wait until no step of the group is in flight and the log marks all other steps as not started. */
class Drains {
  readonly #hasRunningSteps: () => boolean;
  #waiting: (() => void)[] = [];
  /** Number of workflow functions that still have events to consume, and so may call more steps. */
  #following = 0;

  /** `hasRunningSteps`: true while an attempt is in flight, or something that the next leader must know is not committed yet. */
  constructor(hasRunningSteps: () => boolean) {
    this.#hasRunningSteps = hasRunningSteps;
  }

  /** Calls back when nothing is in flight and all live workflow functions have consumed their events. */
  wait(slots: Iterable<RunSlot>, onDrained: () => void): void {
    this.#waiting.push(onDrained);
    for (const slot of slots) if (slot.progress.state === "live") this.#follow(slot);
    this.check();
  }

  /** Called when a step of this run has settled, so its workflow function continues. */
  settled(slot: RunSlot): void {
    if (this.#waiting.length === 0) return;
    if (!slot.progress.isEvicted) this.#follow(slot);
    this.check();
  }

  /** Notifies the waiting callers if the drain is complete. */
  check(): void {
    if (this.#following > 0 || this.#hasRunningSteps()) return;
    const callbacks = this.#waiting;
    this.#waiting = [];
    for (const onDrained of callbacks) onDrained();
  }

  #follow(slot: RunSlot): void {
    this.#following += 1;
    slot.whenSettled(() => {
      this.#following -= 1;
      this.check();
    });
  }
}

/** Creates the task for a pending operation. */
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
    case "marker":
    case "markerRecord":
    case "loggedMarker":
    case "verdict":
    case "wait":
    case "child":
      return new ProposalTask(options);
    default:
      return unreachable(work);
  }
}

interface OwnProposalsOptions {
  readonly proposals: Proposals;
  readonly historyLimits: HistoryLimits;
  readonly logger: Logger;
}

/**
 * Proposes the commands that runs issue themselves (operations, timers, ends) in the leader's term.
 *
 * Invariant: no such command takes a history over its limits. The run fails instead.
 */
class OwnProposals {
  readonly #proposals: Proposals;
  readonly #historyCapacity: HistoryCapacity;
  /** Called when a run is about to fail. */
  readonly #failing: (slot: RunSlot) => void;
  readonly #leader: Pick<Dispatcher, "term">;

  constructor(
    options: OwnProposalsOptions,
    leader: Pick<Dispatcher, "term">,
    failing: (slot: RunSlot) => void,
  ) {
    this.#leader = leader;
    this.#proposals = options.proposals;
    this.#historyCapacity = new HistoryCapacity(options);
    this.#failing = failing;
  }

  /** Called when this node starts to lead. */
  startTerm(): void {
    this.#historyCapacity.startTerm();
  }

  /** Returns false if the command was not proposed; its owner is then never called. */
  propose(slot: RunSlot, command: Command, owner: ProposalOwner): boolean {
    const { term } = this.#leader;
    if (term === null) return false;
    const encoded = encodeCommand(command);
    const full = this.#historyCapacity.fullFor(slot, command.type, encoded.length);
    if (full !== null) {
      this.#endFull(slot, full);
      return false;
    }
    this.#proposals.propose({ command: encoded, term, source: "engine", owner });
    return true;
  }

  /** Removes an operation's rows from the state. */
  cancelTimer(slot: RunSlot, key: string): void {
    this.propose(slot, { type: "TimerCancelled", ...refOf(slot), key }, NO_OWNER);
  }

  /** Fails a run whose own operations would make its history too large. Acts once per term. */
  #endFull(slot: RunSlot, full: FullHistory): void {
    const { term } = this.#leader;
    if (slot.fullIn === term) return;
    slot.fullIn = term;
    this.#failing(slot);
    const failure = failureOf(new HistoryLimitError(full));
    const consumedThrough = slot.run.lastSeq;
    this.propose(slot, { type: "RunFail", ...refOf(slot), failure, consumedThrough }, NO_OWNER);
  }
}

/** Commands of a run that grow its history, except those that end it. */
const GROWS: ReadonlySet<Command["type"]> = new Set([
  "Checkpoint",
  "UpdateCompleted",
  "AttributesSet",
  "StepAttemptFailed",
  "TimerFired",
  "Send",
] as const);

/** The limits and the size of a full history: the fields of a HistoryLimitError. */
type FullHistory = HistoryLimits & {
  readonly workflowId: string;
  readonly historyLength: number;
  readonly historyBytes: number;
};

/** Checks whether a run's history has capacity for the run's own commands, and warns once per term about a large history. */
class HistoryCapacity {
  readonly #limits: HistoryLimits;
  readonly #logger: Logger;
  /** Runs for which a warning was logged in this term. */
  #large = new WeakSet<RunSlot>();

  constructor({ historyLimits, logger }: { historyLimits: HistoryLimits; logger: Logger }) {
    this.#limits = historyLimits;
    this.#logger = logger;
  }

  /** Starts a term: each large run gets a new warning. */
  startTerm(): void {
    this.#large = new WeakSet();
  }

  /** Returns null if a command of `bytes` fits into the run's history. */
  fullFor(slot: RunSlot, type: Command["type"], bytes: number): FullHistory | null {
    // A timer may fire while its run is out of memory and its backlog unknown. So the next is checked.
    if (!GROWS.has(type) && type !== "TimerSet") return null;
    const addedBytes = type === "TimerSet" ? null : bytes;
    const { workflowId, runNumber, historyLength, historyBytes } = slot.run;
    const size = { historyLength, historyBytes };
    const standing = historyLimitStatus(size, this.#limits, addedBytes);
    if (standing === "fine") return null;
    const found = { workflowId, ...this.#limits, ...size };
    if (standing === "full" && !this.#fitsBesideBacklog(slot, addedBytes)) return found;
    if (!this.#large.has(slot)) {
      this.#large.add(slot);
      this.#logger.warn({ ...found, runNumber }, "the run's history has reached half of its limit");
    }
    return null;
  }

  /**
   * Messages that wait for an exclusive handler must not take the room that handling them needs.
   * Events that the function has not consumed may be such messages, up to the size of the limit.
   */
  #fitsBesideBacklog({ run, executor }: RunSlot, addedBytes: number | null): boolean {
    const { historyEventsMax, historyBytesMax } = this.#limits;
    const backlog = executor?.signals.backlog(true);
    const length = (executor?.consumedThrough ?? -1) + 1 - (backlog?.historyLength ?? 0);
    const bytes = (executor?.historyBytes ?? 0) - (backlog?.historyBytes ?? 0);
    const size = {
      historyLength: Math.max(length, run.historyLength - historyEventsMax),
      historyBytes: Math.max(bytes, run.historyBytes - historyBytesMax),
    };
    return historyLimitStatus(size, this.#limits, addedBytes) !== "full";
  }
}
