/**
 * The steps that wait for a worker or for capacity in a step queue, and their order: the highest priority goes first. Within a priority,
 * runs are served round-robin, so that a run with thousands of steps does not delay the others. Within a run, steps go in call order. Every
 * tenth start goes to the longest-waiting step regardless of priority, so none starves.
 */
import type { StepQueue } from "../../api/queue.ts";
import type { NotStartedReason } from "../../model/commands/step-messages.ts";
import { QueueMap } from "../../util/queue-map.ts";
import type { TimerHandle } from "../../util/scheduler.ts";
import type { RunOn, StepSettings } from "../execution/operation.ts";
import type { RemoteWorker } from "./remote-worker.ts";
import type { RunSlot } from "./run-slot.ts";
import type { Task } from "./task.ts";
import type { StepWorker } from "./workers.ts";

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

const OLDEST_EVERY = 10;

/** Steps of one priority, by run. Most runs have one, which needs no array. */
type Level = QueueMap<RunSlot, StepPlacement | StepPlacement[]>;

/** Waiting steps with the same requirements. */
export class WaitingStepQueue {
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
