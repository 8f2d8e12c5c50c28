/**
 * Workers finds a node for each attempt of a step: this one, which leads, while it has little to do, then whoever has least. It also
 * counts those of each queue, wherever they run.
 *
 * Invariants: all of it follows from what the leader has begun in its term and what the nodes say of themselves: nothing is state. A step
 * that finds no place, or no room in one of its queues, waits in a line (step-lines.ts).
 */

import type { StepQueue } from "../../api/queue.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { SCHEDULE_WORKFLOW } from "../../model/names.ts";
import type { NotBegun, StepReports } from "../../model/step-messages.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { RunOn, StepWork } from "../execution/operation.ts";
import type { DispatcherOptions } from "./dispatcher.ts";
import { attemptId, RemoteWorker, type RemoteWorkerOptions } from "./remote-worker.ts";
import type { RunSlot } from "./run-slot.ts";
import type { StepDependencies } from "./step-link.ts";
import { StepQueues } from "./step-queues.ts";
import { longRunningAttempt } from "./step-retries.ts";
import type { OwnAttempt } from "./step-task.ts";
import type { Task } from "./task.ts";

/** What a node says of itself as a place for steps. */
export interface WorkerSettings {
  readonly nodeId: string;
  /** Attempts at a time; Infinity for no bound. */
  readonly stepConcurrency: number;
  readonly labels: readonly string[];
  /** Where steps run that may run anywhere. */
  readonly placeSteps: "any" | "others";
}

/** What it stands on. */
type WorkersOptions = Pick<
  DispatcherOptions,
  | "log"
  | "self"
  | "steps"
  | "scheduler"
  | "housekeeping"
  | "logger"
  | "assignedHere"
  | "carryOn"
  | "inTurn"
>;

/** While there are nodes to ask, or steps that wait, it is looked at them this often, in ms. */
const CHECK_INTERVAL_MS = 100;
/** A step that all its places have refused is offered to them again after this long. */
const REFUSED_MS = 100;
/** A step that waits for a label that no node has is warned of after this long. */
const WARN_MS = 5000;

/** The places of one group's steps. */
export class Workers {
  readonly #options: WorkersOptions;
  readonly #home: StepWorker;
  /** By replica. */
  readonly #others = new Map<number, RemoteWorker>();
  /** This node as one that carries out steps whoever leads: it is told as the others are. Null when there are none. */
  #own: RemoteWorker | null = null;
  readonly #lines = new WaitingSteps();
  /** Those that all their places have refused; they are offered to them again in a moment. */
  readonly #aside = new Set<StepPlacement>();
  readonly #queues = new StepQueues();
  readonly #unmet: UnmetSteps;
  readonly #isUnbounded: boolean;
  #term: number | null = null;
  #looking: TimerHandle | null = null;
  #refused: TimerHandle | null = null;
  #placements = 0;

  constructor(options: WorkersOptions) {
    this.#options = options;
    const { self, steps } = options;
    const names = new Set([...self.labels, `node:${self.nodeId}`]);
    this.#home = {
      isHere: true,
      count: 0,
      get load(): number {
        return this.count + options.assignedHere() - HOME_STEPS;
      },
      get hasCapacity(): boolean {
        return this.count + options.assignedHere() < self.stepConcurrency;
      },
      hasLabel: (label) => names.has(label),
    };
    this.#unmet = new UnmetSteps(options.scheduler, () => {
      this.#room();
    });
    this.#isUnbounded = steps === null && self.stepConcurrency === Infinity;
  }

  /** This node leads in `term`, which begins with these runs. */
  begin(term: number, runs: Iterable<ActiveRun>): void {
    this.#term = term;
    if (this.#options.steps !== null) this.#unmet.begin(runs);
    this.#home.count = 0;
    this.membersChanged();
  }

  /** It leads no more; nobody waits for a place. */
  end(): void {
    this.#term = null;
    this.#unmet.end();
    for (const place of this.#others.values()) place.end();
    this.#others.clear();
    this.#own?.end();
    this.#own = null;
    this.#lines.clear();
    this.#aside.clear();
    this.#queues.clear();
    const { scheduler, housekeeping } = this.#options;
    if (this.#looking !== null) housekeeping.clearTimeout(this.#looking);
    if (this.#refused !== null) scheduler.clearTimeout(this.#refused);
    this.#looking = null;
    this.#refused = null;
  }

  /** The members may be others now. */
  membersChanged(): void {
    const { steps, self } = this.#options;
    if (this.#term === null || steps === null) return;
    const { members } = steps.members();
    const others = members.filter(({ nodeId }) => nodeId !== self.nodeId);
    const there = new Set(others.map(({ replicaId }) => replicaId));
    for (const [replicaId, place] of this.#others) {
      if (there.has(replicaId)) continue;
      this.#others.delete(replicaId);
      place.lose();
      place.end();
    }
    for (const { nodeId, replicaId } of others) {
      if (this.#others.has(replicaId)) continue;
      const place = this.#place(steps, { nodeId, replicaId, term: this.#term });
      this.#others.set(replicaId, place);
    }
    this.#look();
  }

  /** The node of a replica is gone. */
  lost(replicaId: number): void {
    this.#others.get(replicaId)?.lose();
    this.#watch();
  }

  /** Takes what a node says of its attempts. */
  reported({ replicaId, reports }: StepReports): void {
    const place = this.#others.get(replicaId) ?? this.#own;
    for (const report of reports) {
      if (report.term === this.#term) place?.attempts.get(attemptId(report))?.reported(report);
    }
  }

  /** The seat of a step; null when it needs none: it can only run here, and there is always room. */
  placementOf(
    task: Task,
    work: Pick<StepWork, "runOn" | "queues" | "priority">,
  ): StepPlacement | null {
    const { runOn, queues, priority } = work;
    if (this.#isUnbounded && typeof runOn === "string" && queues.length === 0) return null;
    // A schedule must keep time while the steps of its runs use all capacity.
    if (task.slot.run.workflowName === SCHEDULE_WORKFLOW) return null;
    const { placeSteps } = this.#options.self;
    this.#placements += 1;
    this.#unmet.met({ runId: task.slot.runId, key: task.operation.key });
    const wanted = { runOn: runOn === "any" ? placeSteps : runOn, queues, priority };
    return new StepPlacement(task, wanted, this.#placements);
  }

  /** True when the step has a place. Otherwise its drive begins again when there is one, or when `leftMs` are over. */
  take(placement: StepPlacement, leftMs: number | null): boolean {
    if (placement.place !== null) return true;
    if (placement.isWaiting) {
      // Its time was not quite over by the clock of the log.
      this.#endIn(placement, leftMs);
      return false;
    }
    const isRefused = placement.refusedBy !== null;
    if ((isRefused || !this.#lines.hasOthers(placement)) && this.#assigned(placement)) return true;
    placement.isWaiting = true;
    this.#endIn(placement, leftMs);
    if (isRefused) {
      this.#aside.add(placement);
      this.#offerAgain();
    } else {
      this.#lines.add(placement);
      this.#watch();
    }
    return false;
  }

  /** Takes the place where the log says that an attempt runs, whatever else is there; false when there is no such node. */
  goOnAt(placement: StepPlacement, replicaId: number): boolean {
    const { steps } = this.#options;
    if (this.#term === null || steps === null) return false;
    const isHere = replicaId === steps.replicaId();
    const place = isHere ? this.#ownPlace(steps, this.#term) : this.#others.get(replicaId);
    if (place?.replicaId !== replicaId) return false;
    this.#sit(placement, place);
    return true;
  }

  /** An attempt on this node goes on whoever leads. Gives its place; null when nobody else can lead. */
  carryOn(placement: StepPlacement, own: OwnAttempt): RemoteWorker | null {
    const { steps, carryOn } = this.#options;
    if (this.#term === null || steps === null || this.#others.size === 0) return null;
    const place = this.#ownPlace(steps, this.#term);
    if (placement.place !== null) placement.place.count -= 1;
    placement.place = place;
    place.count += 1;
    carryOn(own);
    return place;
  }

  /** The attempt has ended, or the step is over. */
  leave(placement: StepPlacement | null): void {
    if (placement === null) return;
    if (placement.isWaiting) {
      this.#waitsNoMore(placement);
      if (!this.#aside.delete(placement)) this.#lines.remove(placement);
    }
    placement.refusedBy = null;
    this.#vacate(placement);
  }

  /** The place has not begun the step: it is offered to another one. */
  refused(placement: StepPlacement, why: NotBegun): void {
    const { place } = placement;
    if (place === null) return;
    // One that only has too much to do may well be the next again, if there are no others that can take the step.
    if (why !== "late" || placement.runOn === "any") {
      placement.refusedBy ??= new Map();
      placement.refusedBy.set(place, why);
    }
    this.#vacate(placement);
  }

  /** No step begins any more: whoever leads next is told of those that wait. */
  noteNotStarted(): void {
    for (const line of this.#lines) for (const { task } of line) task.noteNotStarted();
    for (const { task } of this.#aside) task.noteNotStarted();
  }

  // ---- inside

  /** This node as one that carries out attempts for whoever leads. */
  #ownPlace(steps: StepDependencies, term: number): RemoteWorker {
    const { nodeId } = this.#options.self;
    return (this.#own ??= this.#place(steps, { nodeId, replicaId: steps.replicaId(), term }));
  }

  #place(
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
      contactLeftMs: () => log.contactLeftMs,
      onNews: () => {
        this.#room();
      },
    });
  }

  #offerAgain(): void {
    if (this.#refused !== null) return;
    this.#refused = this.#options.scheduler.setTimeout(() => {
      this.#refused = null;
      for (const placement of this.#aside) {
        placement.refusedBy = null;
        this.#lines.add(placement);
      }
      this.#aside.clear();
      this.#room();
      this.#watch();
    }, REFUSED_MS);
  }

  #vacate(placement: StepPlacement): void {
    const { place } = placement;
    if (place === null) return;
    placement.place = null;
    place.count -= 1;
    this.#queues.leave(placement.queues);
    if (!this.#lines.isEmpty) this.#room();
  }

  #assigned(placement: StepPlacement): boolean {
    const { queues } = placement;
    if (queues.length > 0 && !this.#unmet.isEmpty) return false;
    if (queues.length > 0 && !this.#queues.hasCapacity(queues, this.#options.scheduler.now()))
      return false;
    const place = this.#choose(placement);
    if (place === null) return false;
    this.#sit(placement, place);
    return true;
  }

  #sit(placement: StepPlacement, place: StepWorker): void {
    place.count += 1;
    placement.place = place;
    if (placement.queues.length > 0)
      this.#queues.enter(placement.queues, this.#options.scheduler.now());
    if (!place.isHere) this.#watch();
  }

  #choose({ runOn, refusedBy }: StepPlacement): StepWorker | null {
    const home = this.#home;
    const mayTake = (place: StepWorker): boolean => refusedBy?.has(place) !== true;
    if (runOn === "leader") return home.hasCapacity ? home : null;
    const others = [...this.#others.values()];
    if (runOn === "any") return leastBusy([home, ...others].filter(mayTake));
    if (runOn !== "others") {
      const labelled = [home, ...others].filter((place) => place.hasLabel(runOn.label));
      return leastBusy(labelled.filter(mayTake));
    }
    // Who has not answered yet may be able to, and who is busy will be.
    const isAble = (place: RemoteWorker): boolean =>
      place.isUnknown || (place.isOpen && !place.isPaused && refusedBy?.get(place) !== "unable");
    if (others.some(isAble)) return leastBusy(others.filter(mayTake));
    return home.hasCapacity ? home : null;
  }

  #endIn(placement: StepPlacement, leftMs: number | null): void {
    const { scheduler, inTurn } = this.#options;
    if (placement.timer !== null) scheduler.clearTimeout(placement.timer);
    placement.timer = null;
    if (leftMs === null) return;
    placement.timer = scheduler.setTimeout(() => {
      placement.timer = null;
      inTurn(placement.task.slot, () => {
        placement.task.begin();
      });
    }, leftMs);
  }

  #waitsNoMore(placement: StepPlacement): void {
    placement.isWaiting = false;
    this.#endIn(placement, null);
  }

  /** Those who wait take what there is. */
  #room(): void {
    for (const placement of this.#lines.go((one) => this.#assigned(one))) {
      this.#waitsNoMore(placement);
      this.#options.inTurn(placement.task.slot, () => {
        placement.task.begin();
      });
    }
  }

  /** Looks after the other nodes and those who wait for one. */
  #look(): void {
    const asked = [...this.#others.values()].filter((place) => place.look());
    const now = this.#options.scheduler.now();
    for (const line of this.#lines) this.#maybeWarn(line, now);
    // Some places have room again because time has passed.
    this.#room();
    if (asked.length > 0 || !this.#lines.isEmpty) this.#watch();
  }

  #watch(): void {
    if (this.#looking !== null || this.#term === null) return;
    this.#looking = this.#options.housekeeping.setTimeout(() => {
      this.#looking = null;
      this.#look();
    }, CHECK_INTERVAL_MS);
  }

  #maybeWarn(line: WaitingStepQueue, now: number): void {
    const { oldest } = line;
    if (oldest === undefined || typeof oldest.runOn === "string") return;
    const { runOn, task } = oldest;
    const places = [this.#home, ...this.#others.values()];
    if (places.some((place) => place.hasLabel(runOn.label))) {
      line.hopelessSince = null;
      return;
    }
    line.hopelessSince ??= now;
    if (line.isWarned || now - line.hopelessSince < WARN_MS) return;
    line.isWarned = true;
    const first = { workflowId: task.slot.run.workflowId, key: task.operation.key };
    this.#options.logger.warn(
      { label: runOn.label, steps: line.size, ...first },
      "steps wait for a node with a label that no node has",
    );
  }
}

// StepWorker is where attempts of steps can run, as their leader sees it: the node itself, or another one.

/** One node. */
export interface StepWorker {
  /** This node, which leads. */
  readonly isHere: boolean;
  /** Attempts that the leader has given it and that have not ended. */
  count: number;
  /** What it has to do, compared with other places. */
  readonly load: number;
  /** Whether it takes one more. */
  readonly hasCapacity: boolean;
  hasLabel(label: string): boolean;
}

/** So many attempts the leader has under way before others are given any: up to there a step costs no message. */
const HOME_STEPS = 16;

/** The place with the least to do that has room; null when none has. */
function leastBusy<P extends StepWorker>(places: Iterable<P>): P | null {
  let best: P | null = null;
  let least = Infinity;
  for (const place of places) {
    const { load } = place;
    if (load >= least || !place.hasCapacity) continue;
    best = place;
    least = load;
  }
  return best;
}

// StepPlacement is the place of one step: where its next attempt runs, or that it waits for one.

/** The seat of one step. */
export class StepPlacement {
  readonly task: Task;
  readonly runOn: RunOn;
  readonly queues: readonly StepQueue[];
  readonly priority: number;
  /** Who has the lower one was called first. */
  readonly number: number;
  /** Null while it has none. */
  place: StepWorker | null = null;
  /** It is in line for one. */
  isWaiting = false;
  /** Ends its waiting when the time of the step is over; null when that has none, or does not wait. */
  timer: TimerHandle | null = null;
  /** Places that have not begun it when they were asked, and why. */
  refusedBy: Map<StepWorker, NotBegun> | null = null;

  constructor(
    task: Task,
    { runOn, queues, priority }: Pick<StepWork, "runOn" | "queues" | "priority">,
    number: number,
  ) {
    this.task = task;
    this.runOn = runOn;
    this.queues = queues;
    this.priority = priority;
    this.number = number;
  }

  /** The other node that it is to run on; null when that is this one. */
  get elsewhere(): RemoteWorker | null {
    return this.place === null || this.place.isHere ? null : (this.place as RemoteWorker);
  }

  /** What it waits for, in words; null when it does not. */
  get waitsFor(): string | null {
    if (!this.isWaiting) return null;
    const { runOn, queues } = this;
    const node = typeof runOn === "string" ? "" : ` with the label ${JSON.stringify(runOn.label)}`;
    const rooms = queues.map(({ name }) => `room in queue ${JSON.stringify(name)}`);
    if (node !== "" || rooms.length === 0) rooms.unshift(`a node${node} that has room`);
    return rooms.join(" and ");
  }

  /** What it waits for, as a name: steps with the same one stand in one line. */
  get line(): string {
    const { runOn, queues } = this;
    const place = typeof runOn === "string" ? runOn : `label:${runOn.label}`;
    return queues.length === 0 ? place : JSON.stringify([place, ...queues.map(({ name }) => name)]);
  }
}

// WaitingSteps has the steps that wait for a place or for room in a queue. Those that wait for the same stand in one line.
//
// The highest priority goes first; within one, runs take turns, so that a run with thousands of steps delays nobody; within a run, who
// was called first. Every tenth is the one that waits longest, whatever its priority: nobody waits for ever.

const OLDEST_EVERY = 10;

/** Steps of one priority, by run. */
type Level = Map<RunSlot, StepPlacement[]>;

/** Steps that wait for the same. */
class WaitingStepQueue {
  /** By priority. */
  readonly #levels = new Map<number, Level>();
  /** In the order in which they came. */
  readonly #all = new Set<StepPlacement>();
  /** Since when no node has been there that could ever take them, by the monotonic clock; null when there is one. */
  hopelessSince: number | null = null;
  isWarned = false;

  get size(): number {
    return this.#all.size;
  }

  /** The one that waits longest. */
  get oldest(): StepPlacement | undefined {
    return this.#all.values().next().value;
  }

  /** The one whose turn it is. */
  get next(): StepPlacement | undefined {
    let highest = -Infinity;
    for (const priority of this.#levels.keys()) if (priority > highest) highest = priority;
    return this.#levels.get(highest)?.values().next().value?.[0];
  }

  [Symbol.iterator](): Iterator<StepPlacement> {
    return this.#all.values();
  }

  add(placement: StepPlacement): void {
    const level: Level =
      this.#levels.get(placement.priority) ?? new Map<RunSlot, StepPlacement[]>();
    if (level.size === 0) this.#levels.set(placement.priority, level);
    const steps = level.get(placement.task.slot);
    if (steps === undefined) level.set(placement.task.slot, [placement]);
    else steps.push(placement);
    this.#all.add(placement);
  }

  /** It waits no more. Its run goes behind the others. */
  remove(placement: StepPlacement): void {
    const level = this.#levels.get(placement.priority);
    const { slot } = placement.task;
    const steps = level?.get(slot);
    if (!this.#all.delete(placement) || level === undefined || steps === undefined) return;
    steps.splice(steps.indexOf(placement), 1);
    level.delete(slot);
    if (steps.length > 0) level.set(slot, steps);
    if (level.size === 0) this.#levels.delete(placement.priority);
  }
}

/** All lines of one group. */
export class WaitingSteps implements Iterable<WaitingStepQueue> {
  readonly #lines = new Map<string, WaitingStepQueue>();
  #starts = 0;

  get isEmpty(): boolean {
    return this.#lines.size === 0;
  }

  [Symbol.iterator](): Iterator<WaitingStepQueue> {
    return this.#lines.values();
  }

  /** Whether others wait for the same. */
  hasOthers({ line }: StepPlacement): boolean {
    return this.#lines.has(line);
  }

  add(placement: StepPlacement): void {
    const line = this.#lines.get(placement.line) ?? new WaitingStepQueue();
    this.#lines.set(placement.line, line);
    line.add(placement);
  }

  remove(placement: StepPlacement): void {
    const line = this.#lines.get(placement.line);
    line?.remove(placement);
    if (line?.size === 0) this.#lines.delete(placement.line);
  }

  clear(): void {
    this.#lines.clear();
  }

  /** Lets them go, one after the other, as long as there is anything for them. `seated`: whether one has got what it waits for. */
  *go(assigned: (placement: StepPlacement) => boolean): Iterable<StepPlacement> {
    const blocked = new Set<string>();
    for (;;) {
      const isOldest = this.#starts % OLDEST_EVERY === OLDEST_EVERY - 1;
      const placement = this.#first(blocked, isOldest);
      if (placement === null) return;
      // Whoever stands behind it in its line waits for the same.
      if (!assigned(placement)) blocked.add(placement.line);
      else {
        this.#starts += 1;
        this.remove(placement);
        yield placement;
      }
    }
  }

  #first(blocked: ReadonlySet<string>, isOldest: boolean): StepPlacement | null {
    let first: StepPlacement | null = null;
    for (const [name, line] of this.#lines) {
      const placement = blocked.has(name) ? undefined : isOldest ? line.oldest : line.next;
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

// UnmetSteps are those that nodes carry out since an earlier term, and whose functions this leader has not come to yet. Until it has, nobody
// knows how many steps of a queue are under way: what a queue is for stands in the function.

/** A run that is blocked, or whose definition is gone, holds no queue up for longer than this, in ms. */
const WAIT_MS = 1000;

/** Steps of one term. */
class UnmetSteps {
  readonly #scheduler: Scheduler;
  /** Called when there are none any more. */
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

  /** A term begins with these runs. */
  begin(runs: Iterable<ActiveRun>): void {
    for (const run of runs) {
      const { runId } = run;
      for (const operation of run.pendingOperations()) {
        const { key } = operation;
        if (longRunningAttempt(operation) !== null) this.#ids.add(attemptId({ runId, key }));
      }
    }
    if (!this.isEmpty) this.#after(WAIT_MS);
  }

  /** Somebody drives a step of this term. Who waits for a queue is told later: the step is about to take its room. */
  met(step: { readonly runId: Uint8Array; readonly key: string }): void {
    if (this.isEmpty) return;
    this.#ids.delete(attemptId(step));
    if (this.isEmpty) this.#after(0);
  }

  /** The term is over. */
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
