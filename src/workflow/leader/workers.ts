/**
 * Chooses a worker for each attempt of a step: the leader itself while its load is low, otherwise the least loaded node. Also enforces the
 * limits of step queues across all workers, and orders the steps that wait.
 *
 * Invariants: everything here is derived from the attempts that the leader started in its term and from what the workers report; none of
 * it is replicated state. A step without a worker, or without capacity in one of its queues, waits in `WaitingSteps`.
 */

import type { StepQueue } from "../../api/queue.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { SCHEDULE_WORKFLOW } from "../../model/base/names.ts";
import type { NotStartedReason, StepReports } from "../../model/commands/step-messages.ts";
import { QueueMap } from "../../util/queue-map.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import { longRunningAttempt } from "../attempt/step-retries.ts";
import type { RunOn, StepSettings, StepWork } from "../execution/operation.ts";
import { BusyTimes } from "./busy-times.ts";
import type { DispatcherOptions } from "./dispatcher.ts";
import { attemptId, RemoteWorker, type RemoteWorkerOptions } from "./remote-worker.ts";
import type { RunSlot } from "./run-slot.ts";
import type { StepDependencies } from "./step-link.ts";
import { StepQueues } from "./step-queues.ts";
import type { OwnAttempt } from "./step-task.ts";
import type { Task } from "./task.ts";

/** A node's settings as a worker. */
export interface WorkerSettings {
  readonly nodeId: string;
  /** Maximum number of concurrent attempts; Infinity for no limit. */
  readonly stepConcurrency: number;
  readonly labels: readonly string[];
  /** Where to run steps that may run anywhere. */
  readonly stepPlacement: "any" | "auto" | "others";
}

/** The dispatcher's options that are used here. */
type WorkersOptions = Pick<
  DispatcherOptions,
  | "log"
  | "proposals"
  | "self"
  | "steps"
  | "scheduler"
  | "housekeeping"
  | "logger"
  | "assignedHere"
  | "detachAttempt"
  | "inTurn"
>;

/** Interval between checks while workers need polling or steps are waiting, in ms. */
const CHECK_INTERVAL_MS = 100;
/** Delay before a step that all its workers refused is offered again, in ms. */
const REOFFER_MS = 100;
/** Delay before warning about a step that waits for a label that no node has, in ms. */
const WARN_MS = 5000;

/** The workers of one group. */
export class Workers {
  readonly busyTimes: BusyTimes;
  readonly #options: WorkersOptions;
  readonly #local: StepWorker;
  /** The other nodes, by replica id. */
  readonly #others = new Map<number, RemoteWorker>();
  /** This node's worker side, for attempts that outlive the term. It is addressed like a remote worker. Null until needed. */
  #own: RemoteWorker | null = null;
  readonly #queued = new WaitingSteps();
  /** Steps that all their workers have refused. They are offered again shortly. */
  readonly #deferred = new Set<StepPlacement>();
  readonly #queues = new StepQueues();
  readonly #inherited: InheritedSteps;
  readonly #isUnbounded: boolean;
  #term: number | null = null;
  #checkTimer: TimerHandle | null = null;
  #reofferTimer: TimerHandle | null = null;
  #rateTimer: { readonly time: number; readonly handle: TimerHandle } | null = null;
  #placements = 0;

  constructor(options: WorkersOptions) {
    this.#options = options;
    const { self, steps } = options;
    this.busyTimes = new BusyTimes(options.scheduler, options.proposals);
    const names = new Set([...self.labels, `node:${self.nodeId}`]);
    this.#local = {
      isHere: true,
      count: 0,
      get load(): number {
        return this.count + options.assignedHere() - LOCAL_STEPS;
      },
      get hasCapacity(): boolean {
        return this.count + options.assignedHere() < self.stepConcurrency;
      },
      hasLabel: (label) => names.has(label),
    };
    this.#inherited = new InheritedSteps(options.scheduler, () => {
      this.#assignWaiting();
    });
    this.#isUnbounded = steps === null && self.stepConcurrency === Infinity;
  }

  /** Called when this node starts to lead in `term`, with the active runs. */
  startTerm(term: number, runs: Iterable<ActiveRun>): void {
    this.#term = term;
    if (this.#options.steps !== null) this.#inherited.startTerm(runs);
    this.#local.count = 0;
    this.membersChanged();
  }

  /** Called before the tasks of a term are abandoned. Otherwise each would pass its capacity on to the next waiting step. */
  stopAssigning(): void {
    this.#queued.clear();
  }

  /** Called when this node stops leading. Drops all waiting steps. */
  end(): void {
    this.#term = null;
    this.#inherited.end();
    for (const worker of this.#others.values()) worker.end();
    this.#others.clear();
    this.#own?.end();
    this.#own = null;
    this.#queued.clear();
    this.#deferred.clear();
    this.#queues.clear();
    const { scheduler, housekeeping } = this.#options;
    if (this.#checkTimer !== null) housekeeping.clearTimeout(this.#checkTimer);
    if (this.#reofferTimer !== null) scheduler.clearTimeout(this.#reofferTimer);
    if (this.#rateTimer !== null) scheduler.clearTimeout(this.#rateTimer.handle);
    this.#checkTimer = null;
    this.#reofferTimer = null;
    this.#rateTimer = null;
  }

  /** Called when the membership may have changed. */
  membersChanged(): void {
    const { steps, self } = this.#options;
    if (this.#term === null || steps === null) return;
    const { members } = steps.members();
    const others = members.filter(({ nodeId }) => nodeId !== self.nodeId);
    const memberIds = new Set(others.map(({ replicaId }) => replicaId));
    for (const [replicaId, worker] of this.#others) {
      if (memberIds.has(replicaId)) continue;
      this.#others.delete(replicaId);
      worker.lose();
      worker.end();
    }
    for (const { nodeId, replicaId } of others) {
      if (this.#others.has(replicaId)) continue;
      const worker = this.#createWorker(steps, { nodeId, replicaId, term: this.#term });
      this.#others.set(replicaId, worker);
    }
    this.#check();
  }

  /** Called when a replica's node is gone. */
  lost(replicaId: number): void {
    this.#others.get(replicaId)?.lose();
    this.#scheduleCheck();
  }

  /** Handles a worker's reports on its attempts. Without reports it signs off; returns true if it must ask again. */
  reported({ replicaId, reports }: StepReports): boolean {
    if (reports.length === 0) return this.#others.get(replicaId)?.signingOff() === true;
    const worker = this.#others.get(replicaId) ?? this.#own;
    for (const report of reports) {
      if (report.term === this.#term) worker?.attempts.get(attemptId(report))?.reported(report);
    }
    return false;
  }

  /** Creates a step's placement. Returns null if it needs none because it can only run here and no limit applies. */
  placementOf(task: Task, work: StepWork): StepPlacement | null {
    const { runOn, queues, priority } = work.settings;
    if (this.#isUnbounded && typeof runOn === "string" && queues.length === 0) return null;
    // A schedule must keep time while the steps of its runs use all capacity.
    if (task.slot.run.workflowName === SCHEDULE_WORKFLOW) return null;
    const { stepPlacement } = this.#options.self;
    this.#placements += 1;
    this.#inherited.met({ runId: task.slot.runId, key: task.operation.key });
    const requirements = { runOn: runOn === "any" ? stepPlacement : runOn, queues, priority };
    const placement = new StepPlacement(task, requirements, this.#placements);
    if (placement.runOn === "auto")
      placement.name = `${task.slot.run.workflowName}\n${task.operation.name}`;
    return placement;
  }

  /** False if this node's settings and the step's show that it never waits for a worker or for queue capacity. */
  mayWait(run: ActiveRun, { runOn, queues }: StepSettings): boolean {
    if (run.workflowName === SCHEDULE_WORKFLOW) return false;
    const isAnywhere = runOn === "any" || runOn === "auto";
    return this.#options.self.stepConcurrency < Infinity || queues.length > 0 || !isAnywhere;
  }

  /** Returns true if the step has a worker. Otherwise its task's `begin` is called again when one is available, or after `leftMs`. */
  acquire(placement: StepPlacement, leftMs: number | null): boolean {
    if (placement.worker !== null) return true;
    if (placement.isWaiting) {
      // The timeout had not quite expired by the log clock.
      this.#setWaitTimeout(placement, leftMs);
      return false;
    }
    const isRefused = placement.refusedBy !== null;
    if ((isRefused || !this.#queued.hasOthers(placement)) && this.#tryAssign(placement))
      return true;
    placement.isWaiting = true;
    this.#setWaitTimeout(placement, leftMs);
    if (isRefused) {
      this.#deferred.add(placement);
      this.#offerAgain();
    } else {
      this.#queued.add(placement);
      this.#scheduleCheck();
    }
    return false;
  }

  /** Assigns the step to the worker that the log records, regardless of capacity. Returns false if there is no such node. */
  resumeAt(placement: StepPlacement, replicaId: number): boolean {
    const { steps } = this.#options;
    if (this.#term === null || steps === null) return false;
    const isHere = replicaId === steps.replicaId();
    const worker = isHere ? this.#ownWorker(steps, this.#term) : this.#others.get(replicaId);
    if (worker?.replicaId !== replicaId) return false;
    this.#sit(placement, worker);
    return true;
  }

  /** Lets an attempt on this node outlive the term. Returns its worker, or null if no other node can lead. */
  detachAttempt(placement: StepPlacement, own: OwnAttempt): RemoteWorker | null {
    const { steps, detachAttempt } = this.#options;
    if (this.#term === null || steps === null || this.#others.size === 0) return null;
    const worker = this.#ownWorker(steps, this.#term);
    if (placement.worker !== null) placement.worker.count -= 1;
    placement.worker = worker;
    worker.count += 1;
    detachAttempt(own);
    return worker;
  }

  /** Releases the placement when the attempt or the step has ended. */
  leave(placement: StepPlacement | null, isAbandoned = false): void {
    if (placement === null) return;
    if (placement.runOn === "auto") this.busyTimes.end(placement, isAbandoned);
    if (placement.isWaiting) {
      this.#stopWaiting(placement);
      if (!this.#deferred.delete(placement)) this.#queued.remove(placement);
    }
    placement.refusedBy = null;
    this.#release(placement);
  }

  /** Called when the worker did not start the step, which is then offered to another. */
  refused(placement: StepPlacement, why: NotStartedReason): void {
    const { worker } = placement;
    if (worker === null) return;
    // A worker that was only too busy stays eligible, because there may be no other that can run the step.
    if (why !== "late" || placement.runOn === "any" || placement.runOn === "auto") {
      placement.refusedBy ??= new Map();
      placement.refusedBy.set(worker, why);
    }
    this.#release(placement);
  }

  // ---- private

  /** Returns this node's worker side, which runs attempts for any leader. */
  #ownWorker(steps: StepDependencies, term: number): RemoteWorker {
    const { nodeId } = this.#options.self;
    return (this.#own ??= this.#createWorker(steps, {
      nodeId,
      replicaId: steps.replicaId(),
      term,
    }));
  }

  #createWorker(
    { link, appliedIndex, replicaId: leaderId }: StepDependencies,
    node: Pick<RemoteWorkerOptions, "nodeId" | "replicaId" | "term">,
  ): RemoteWorker {
    const { log, scheduler, logger } = this.#options;
    return new RemoteWorker({
      ...node,
      link,
      scheduler,
      logger,
      appliedIndex,
      leaderId,
      group: log.group,
      leaseLeftMs: () => log.leaseLeftMs,
      onNews: () => {
        this.#assignWaiting();
      },
    });
  }

  #offerAgain(): void {
    if (this.#reofferTimer !== null) return;
    this.#reofferTimer = this.#options.scheduler.setTimeout(() => {
      this.#reofferTimer = null;
      for (const placement of this.#deferred) {
        placement.refusedBy = null;
        this.#queued.add(placement);
      }
      this.#deferred.clear();
      this.#assignWaiting();
      this.#scheduleCheck();
    }, REOFFER_MS);
  }

  #release(placement: StepPlacement): void {
    const { worker } = placement;
    if (worker === null) return;
    placement.worker = null;
    worker.count -= 1;
    this.#queues.leave(placement.queues);
    if (!this.#queued.isEmpty) this.#assignWaiting();
  }

  #tryAssign(placement: StepPlacement): boolean {
    const { queues } = placement;
    if (queues.length > 0 && !this.#inherited.isEmpty) return false;
    if (queues.length > 0 && !this.#queues.hasCapacity(queues, this.#options.scheduler.now())) {
      this.#assignAt(this.#queues.nextAt(queues));
      return false;
    }
    const worker = this.#choose(placement);
    if (worker === null) return false;
    this.#sit(placement, worker);
    return true;
  }

  /** Checks the waiting steps again when a rate allows the next start. Runs wait for this timer, so it is not housekeeping. */
  #assignAt(time: number): void {
    const { scheduler } = this.#options;
    const leftMs = time - scheduler.now();
    if (leftMs <= 0 || (this.#rateTimer?.time ?? Infinity) <= time) return;
    if (this.#rateTimer !== null) scheduler.clearTimeout(this.#rateTimer.handle);
    const handle = scheduler.setTimeout(() => {
      this.#rateTimer = null;
      this.#assignWaiting();
    }, Math.ceil(leftMs));
    this.#rateTimer = { time, handle };
  }

  #sit(placement: StepPlacement, worker: StepWorker): void {
    worker.count += 1;
    placement.worker = worker;
    if (placement.queues.length > 0)
      this.#queues.enter(placement.queues, this.#options.scheduler.now());
    if (!worker.isHere) this.#scheduleCheck();
  }

  #choose(placement: StepPlacement): StepWorker | null {
    const { runOn, refusedBy } = placement;
    const local = this.#local;
    const mayTake = (worker: StepWorker): boolean => refusedBy?.has(worker) !== true;
    if (runOn === "leader") return local.hasCapacity ? local : null;
    const preferred =
      runOn === "auto" && local.hasCapacity ? this.busyTimes.prefer(placement) : null;
    if (preferred === "leader") return local;
    const others = [...this.#others.values()];
    if (preferred === "others") return leastBusy(others.filter(mayTake)) ?? local;
    if (runOn === "any" || runOn === "auto") return leastBusy([local, ...others].filter(mayTake));
    if (runOn !== "others") {
      const labelled = [local, ...others].filter((worker) => worker.hasLabel(runOn.label));
      return leastBusy(labelled.filter(mayTake));
    }
    // A worker that has not answered yet may be able to run the step, and a busy one will be.
    const isAble = (worker: RemoteWorker): boolean =>
      worker.isUnknown ||
      (worker.isOpen && !worker.isPaused && refusedBy?.get(worker) !== "unable");
    if (others.some(isAble)) return leastBusy(others.filter(mayTake));
    return local.hasCapacity ? local : null;
  }

  #setWaitTimeout(placement: StepPlacement, leftMs: number | null): void {
    const { scheduler, inTurn } = this.#options;
    if (placement.timer !== null) scheduler.clearTimeout(placement.timer);
    placement.timer = null;
    if (leftMs === null) return;
    placement.timer = scheduler.setTimeout(() => {
      placement.timer = null;
      inTurn(placement.task.slot, () => {
        placement.task.start();
      });
    }, leftMs);
  }

  #stopWaiting(placement: StepPlacement): void {
    placement.isWaiting = false;
    this.#setWaitTimeout(placement, null);
  }

  /** Assigns free capacity to waiting steps. */
  #assignWaiting(): void {
    // The task of a paused run holds its step, which must not count towards a rate.
    const isHeld = ({ task }: StepPlacement): boolean =>
      task.slot.isPaused && task.isStartRecorded !== true;
    for (const placement of this.#queued.dequeue((one) => isHeld(one) || this.#tryAssign(one))) {
      this.#stopWaiting(placement);
      this.#options.inTurn(placement.task.slot, () => {
        placement.task.start();
      });
    }
  }

  /** Polls the workers and checks the waiting steps. */
  #check(): void {
    const polled = [...this.#others.values()].filter((worker) => worker.poll());
    const now = this.#options.scheduler.now();
    for (const waiting of this.#queued) this.#maybeWarn(waiting, now);
    // Some capacity returns just because time has passed.
    this.#assignWaiting();
    if (polled.length > 0 || !this.#queued.isEmpty) this.#scheduleCheck();
  }

  #scheduleCheck(): void {
    if (this.#checkTimer !== null || this.#term === null) return;
    this.#checkTimer = this.#options.housekeeping.setTimeout(() => {
      this.#checkTimer = null;
      this.#check();
    }, CHECK_INTERVAL_MS);
  }

  #maybeWarn(waiting: WaitingStepQueue, now: number): void {
    const { oldest } = waiting;
    if (oldest === undefined || typeof oldest.runOn === "string") return;
    const { runOn, task } = oldest;
    const workers = [this.#local, ...this.#others.values()];
    if (workers.some((worker) => worker.hasLabel(runOn.label))) {
      waiting.hopelessSince = null;
      return;
    }
    waiting.hopelessSince ??= now;
    if (waiting.isWarned || now - waiting.hopelessSince < WARN_MS) return;
    waiting.isWarned = true;
    const first = { workflowId: task.slot.run.workflowId, key: task.operation.key };
    this.#options.logger.warn(
      { label: runOn.label, steps: waiting.size, ...first },
      "steps are waiting for a label that no node has",
    );
  }
}

/** A node that can run attempts, as the leader sees it: the leader itself or another node. */
export interface StepWorker {
  /** True for the leader itself. */
  readonly isHere: boolean;
  /** Number of attempts assigned to it that have not ended. */
  count: number;
  /** Its load, for comparison with other workers. */
  readonly load: number;
  /** Whether it can take one more attempt. */
  readonly hasCapacity: boolean;
  hasLabel(label: string): boolean;
}

/** The leader runs this many attempts itself before it assigns any to other nodes. Up to here a step costs no message. */
const LOCAL_STEPS = 16;

/** Returns the least loaded worker that has capacity, or null. */
function leastBusy<P extends StepWorker>(workers: Iterable<P>): P | null {
  let best: P | null = null;
  let least = Infinity;
  for (const worker of workers) {
    const { load } = worker;
    if (load >= least || !worker.hasCapacity) continue;
    best = worker;
    least = load;
  }
  return best;
}

/** The part of a task that is used while its step waits. */
export interface WaitingTask extends Pick<Task, "slot" | "start"> {
  readonly operation: { readonly key: string };
  /** @defaultValue false */
  readonly isStartRecorded?: boolean;
}

/** The placement of one step: the worker of its next attempt, or its wait for one. */
export class StepPlacement {
  /** Replaced when the run is evicted, and again when it is hydrated. */
  task: WaitingTask;
  readonly runOn: RunOn;
  readonly queues: readonly StepQueue[];
  readonly priority: number;
  /** Sequence number in call order. */
  readonly number: number;
  /** The workflow's name and the step's; empty unless it runs on `auto`. */
  name = "";
  /** The assigned worker, or null. */
  worker: StepWorker | null = null;
  /** True while it waits for a worker or for queue capacity. */
  isWaiting = false;
  /** Ends the wait at the step's total timeout; null if it has none or is not waiting. */
  timer: TimerHandle | null = null;
  /** Workers that refused the step, with their reasons. */
  refusedBy: Map<StepWorker, NotStartedReason> | null = null;

  constructor(
    task: WaitingTask,
    { runOn, queues, priority }: Pick<StepSettings, "runOn" | "queues" | "priority">,
    number: number,
  ) {
    this.task = task;
    this.runOn = runOn;
    this.queues = queues;
    this.priority = priority;
    this.number = number;
  }

  /** The assigned remote worker; null if the step is local or unassigned. */
  get remoteWorker(): RemoteWorker | null {
    return this.worker === null || this.worker.isHere ? null : (this.worker as RemoteWorker);
  }

  /** Describes what the step waits for; null if it is not waiting. */
  get waitsFor(): string | null {
    if (!this.isWaiting) return null;
    const { runOn, queues } = this;
    const node = typeof runOn === "string" ? "" : ` with the label ${JSON.stringify(runOn.label)}`;
    const needs = queues.map(({ name }) => `capacity in queue ${JSON.stringify(name)}`);
    if (node !== "" || needs.length === 0) needs.unshift(`a node${node} with free capacity`);
    return needs.join(" and ");
  }

  /** Key of its wait queue. Steps with the same requirements share a queue. */
  get waitKey(): string {
    const { runOn, queues } = this;
    const worker = typeof runOn === "string" ? runOn : `label:${runOn.label}`;
    return queues.length === 0
      ? worker
      : JSON.stringify([worker, ...queues.map(({ name }) => name)]);
  }
}

// Order of the steps that wait for a worker or for capacity in a step queue: the highest priority goes first. Within a priority, runs are
// served round-robin, so that a run with thousands of steps does not delay the others. Within a run, steps go in call order. Every tenth
// start goes to the longest-waiting step regardless of priority, so none starves.

const OLDEST_EVERY = 10;

/** Steps of one priority, by run. Most runs have one, which needs no array. */
type Level = QueueMap<RunSlot, StepPlacement | StepPlacement[]>;

/** Waiting steps with the same requirements. */
class WaitingStepQueue {
  /** By priority. */
  readonly #levels = new Map<number, Level>();
  /** In arrival order. */
  readonly #all = new QueueMap<StepPlacement, StepPlacement>();
  /** Monotonic time since which no node has had the required label; null if one has it. */
  hopelessSince: number | null = null;
  isWarned = false;

  get size(): number {
    return this.#all.size;
  }

  /** The step that has waited longest. */
  get oldest(): StepPlacement | undefined {
    return this.#all.first;
  }

  /** The next step by priority and round-robin order. */
  get next(): StepPlacement | undefined {
    let highest = -Infinity;
    for (const priority of this.#levels.keys()) if (priority > highest) highest = priority;
    const steps = this.#levels.get(highest)?.first;
    return Array.isArray(steps) ? steps[0] : steps;
  }

  [Symbol.iterator](): Iterator<StepPlacement> {
    return this.#all.values();
  }

  add(placement: StepPlacement): void {
    const level: Level = this.#levels.get(placement.priority) ?? new QueueMap();
    if (level.size === 0) this.#levels.set(placement.priority, level);
    const steps = level.get(placement.task.slot);
    if (Array.isArray(steps)) steps.push(placement);
    else level.set(placement.task.slot, steps === undefined ? placement : [steps, placement]);
    this.#all.set(placement, placement);
  }

  /** Removes a step and moves its run to the back. */
  remove(placement: StepPlacement): void {
    const level = this.#levels.get(placement.priority);
    const { slot } = placement.task;
    const steps = level?.get(slot);
    if (!this.#all.delete(placement) || level === undefined || steps === undefined) return;
    level.delete(slot);
    if (Array.isArray(steps) && steps.length > 1) {
      steps.splice(steps.indexOf(placement), 1);
      level.set(slot, steps);
    }
    if (level.size === 0) this.#levels.delete(placement.priority);
  }
}

/** All waiting steps of one group. */
export class WaitingSteps implements Iterable<WaitingStepQueue> {
  readonly #queued = new Map<string, WaitingStepQueue>();
  #starts = 0;

  get isEmpty(): boolean {
    return this.#queued.size === 0;
  }

  [Symbol.iterator](): Iterator<WaitingStepQueue> {
    return this.#queued.values();
  }

  /** Whether other steps with the same requirements are waiting. */
  hasOthers({ waitKey }: StepPlacement): boolean {
    return this.#queued.has(waitKey);
  }

  add(placement: StepPlacement): void {
    const waiting = this.#queued.get(placement.waitKey) ?? new WaitingStepQueue();
    this.#queued.set(placement.waitKey, waiting);
    waiting.add(placement);
  }

  remove(placement: StepPlacement): void {
    const waiting = this.#queued.get(placement.waitKey);
    waiting?.remove(placement);
    if (waiting?.size === 0) this.#queued.delete(placement.waitKey);
  }

  clear(): void {
    this.#queued.clear();
  }

  /** Removes and yields steps in order while they can be assigned. `assigned` tries to assign one and returns whether it did. */
  *dequeue(assigned: (placement: StepPlacement) => boolean): Iterable<StepPlacement> {
    const blocked = new Set<string>();
    for (;;) {
      const isOldest = this.#starts % OLDEST_EVERY === OLDEST_EVERY - 1;
      const placement = this.#first(blocked, isOldest);
      if (placement === null) return;
      // The steps after it in its queue have the same requirements.
      if (!assigned(placement)) blocked.add(placement.waitKey);
      else {
        this.#starts += 1;
        this.remove(placement);
        yield placement;
      }
    }
  }

  #first(blocked: ReadonlySet<string>, isOldest: boolean): StepPlacement | null {
    let first: StepPlacement | null = null;
    for (const [name, waiting] of this.#queued) {
      const placement = blocked.has(name) ? undefined : isOldest ? waiting.oldest : waiting.next;
      if (placement === undefined) continue;
      const isBefore =
        first === null ||
        (isOldest || placement.priority === first.priority
          ? placement.number < first.number
          : placement.priority > first.priority);
      if (isBefore) first = placement;
    }
    return first;
  }
}

/** Maximum time for which a run that is blocked, or whose definition is missing, holds up the step queues, in ms. */
const WAIT_MS = 1000;

/**
 * Steps that have been running on workers since an earlier term, and that this leader's replay has not reached yet. Until it has, the
 * number of in-flight steps per queue is unknown, because only the workflow function names a step's queues.
 */
class InheritedSteps {
  readonly #scheduler: Scheduler;
  /** Called when none are left. */
  readonly #onAllMet: () => void;
  readonly #ids = new Set<string>();
  #timer: TimerHandle | null = null;

  constructor(scheduler: Scheduler, onAllMet: () => void) {
    this.#scheduler = scheduler;
    this.#onAllMet = onAllMet;
  }

  get isEmpty(): boolean {
    return this.#ids.size === 0;
  }

  /** Called when a term starts, with the active runs. */
  startTerm(runs: Iterable<ActiveRun>): void {
    for (const run of runs) {
      const { runId } = run;
      for (const operation of run.pendingOperations()) {
        const { key } = operation;
        if (longRunningAttempt(operation) !== null) this.#ids.add(attemptId({ runId, key }));
      }
    }
    if (!this.isEmpty) this.#after(WAIT_MS);
  }

  /**
   * Called when a step is dispatched in this term. Waiting steps are notified asynchronously, because this step is about to take its queue
   * capacity.
   */
  met(step: { readonly runId: Uint8Array; readonly key: string }): void {
    if (this.isEmpty) return;
    this.#ids.delete(attemptId(step));
    if (this.isEmpty) this.#after(0);
  }

  /** Called when the term ends. */
  end(): void {
    this.#ids.clear();
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  #after(delayMs: number): void {
    if (this.#timer !== null) this.#scheduler.clearTimeout(this.#timer);
    this.#timer = this.#scheduler.setTimeout(() => {
      this.end();
      this.#onAllMet();
    }, delayMs);
  }
}
