/**
 * RunStatusReader reports the status of active runs on this node: what they wait for, and why they
 * are blocked. `queryRun` queries the function of one.
 *
 * A follower's function is guessing if it has passed a marker before the leader's answer was
 * recorded. It may be in the wrong branch, so nothing that it has computed is reported. A follower
 * without a run's definition reports what the state shows, because others run it.
 */

import type { RunSummary, StepWait } from "../../api/descriptions/description.ts";
import {
  NonDeterminismError,
  RuntimeClosedError,
  WorkflowNotRegisteredError,
} from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/base/effects.ts";
import { waitingQueueEntry } from "../../machine/operations/queues.ts";
import { isGraph } from "../../model/base/names.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type { AttemptProgress } from "../attempt/step-attempt.ts";
import type { QueriedRun } from "../execution/context/context-host.ts";
import type { Operations } from "../execution/operations/operation-table.ts";
import type { Registry } from "../execution/operations/registry.ts";
import { evictedStepsOf } from "../leader/steps/backlog.ts";
import type { RunSlot } from "../leader/tasks/run-slot.ts";
import type { StalledRuns } from "../leader/watch/queue-watch.ts";
import type { AssignedAttempt } from "../worker/assigned-attempt.ts";
import type { CachedRuns } from "./cached-runs.ts";
import type { RunSlots } from "./run-slots.ts";
import { noteOn, type SampledRun, type SleepingRuns } from "./sleeping-runs.ts";

/**
 * What `inspect` finds out about a run. It can differ between nodes, because each executes the
 * function with its own code.
 */
export interface RunInspection {
  readonly waitingFor: RunSummary["waitingFor"];
  /**
   * The error that blocks the run on this node, or says that its definition is missing; null if the
   * run can continue.
   */
  readonly blockingError: Error | null;
  /** Keys of the run's pending operations, in order of creation. */
  readonly keys: readonly string[];
  /**
   * Seqs of the signals that the run has received, and no wait or handler has taken.
   * @defaultValue none
   */
  readonly unconsumed?: readonly number[] | undefined;
  /**
   * Number of items not yet started by the `ctx.map` calls that contain a parked step: the work
   * left behind it.
   * @defaultValue 0
   */
  readonly mapItems?: number | undefined;
}

/** Why a run is blocked, or would go another way. */
export interface Divergence extends Pick<SampledRun, "cause" | "divergedAt"> {
  /** For a run of the leader's sample, a sentence that says how many others may be affected. */
  readonly sampleNote: string | undefined;
}

interface RunStatusReaderOptions {
  readonly slots: RunSlots;
  readonly cachedRuns: CachedRuns;
  readonly sleepingRuns: SleepingRuns;
  readonly registry: Pick<Registry, "get">;
}

/**
 * Reads what the state alone cannot tell about active runs. Only `inspect` hydrates a run; the
 * other methods are cheap.
 */
export class RunStatusReader {
  /** Only `QueueWatch` changes it. */
  stalled: StalledRuns = new Map();
  readonly sleepingRuns: SleepingRuns;
  readonly #slots: RunSlots;
  readonly #cachedRuns: CachedRuns;
  readonly #registry: RunStatusReaderOptions["registry"];

  constructor(options: RunStatusReaderOptions) {
    this.sleepingRuns = options.sleepingRuns;
    this.#slots = options.slots;
    this.#cachedRuns = options.cachedRuns;
    this.#registry = options.registry;
  }

  isRegistered({ name, version }: { readonly name: string; readonly version: number }): boolean {
    return this.#registry.get(name, version) !== undefined;
  }

  /** True if this node has the definition of a run, and it is a graph. */
  isGraph(run: Pick<ActiveRun, "workflowName" | "workflowVersion">): boolean {
    return isGraph(this.#registry.get(run.workflowName, run.workflowVersion));
  }

  /** Returns what an active run waits for on this node; null if it is not active. */
  waitingFor(name: RunName): RunSummary["waitingFor"] {
    const run = this.#slots.active(name);
    if (run === undefined) return null;
    if (this.#cachedRuns.awaitsDefinition(run)) return "definition";
    if (this.#slots.get(run)?.blockedBy) return "blocked";
    if (run.pauseSeq !== null) return "paused";
    if (this.#slots.get(run)?.waitsForHeap === true) return "memory";
    return waitingQueueEntry(run) === undefined ? "operation" : "queue";
  }

  /**
   * Returns why a run cannot continue: it is blocked here, or waits for its definition. Null if it
   * can.
   */
  blockingError(name: RunName): Error | null {
    const run = this.#slots.active(name);
    if (run === undefined) return null;
    const { workflowName, workflowVersion: version } = run;
    if (this.#cachedRuns.awaitsDefinition(run)) {
      return new WorkflowNotRegisteredError({ name: workflowName, version });
    }
    return this.#slots.get(run)?.blockedBy ?? null;
  }

  /**
   * Returns how a run differs from the code, if it is blocked here or the leader has found that in
   * its sample; otherwise null.
   */
  divergenceOf(run: RunName): Divergence | null {
    const error = this.#slots.get(run)?.blockedBy;
    const found = this.sleepingRuns.findingOf(run);
    const sampleNote = found && noteOn(found);
    if (!error)
      return found ? { cause: found.cause, divergedAt: found.divergedAt, sampleNote } : null;
    const divergedAt = error instanceof NonDeterminismError ? error.divergedAt : null;
    return { cause: `${error.name}: ${error.message}`, divergedAt, sampleNote };
  }

  blockedRuns(): Iterable<ActiveRun> {
    return this.#slots.blocked();
  }

  /** Returns a run's status and pending operations. Hydrates the run if needed. */
  async inspect(run: RunName): Promise<RunInspection> {
    const active = this.#slots.active(run);
    const waitingFor = this.waitingFor(run);
    const hasCode = active && this.#cachedRuns.definitionOf({ run: active }) !== undefined;
    // A run that waits in a queue or for memory has nothing in flight, so it is not worth loading.
    // In the other two cases it cannot be loaded.
    const isHere =
      !this.#cachedRuns.isStopped && hasCode && waitingFor !== "queue" && waitingFor !== "memory";
    const slot = isHere ? this.#cachedRuns.read(run) : undefined;
    if (slot?.isSettled() === false)
      await new Promise<void>((resolve) => slot.whenSettled(resolve));
    const blockingError = this.blockingError(run);
    const unconsumed = this.#slots.get(run)?.executor?.signals.unconsumed();
    return {
      waitingFor: this.waitingFor(run),
      blockingError,
      keys: this.pendingKeys(run),
      unconsumed,
      mapItems: itemsBehind(this.#slots.get(run)),
    };
  }

  /** True if the function of an active run is not in this node's memory. */
  isEvicted(run: RunName): boolean {
    return (this.#slots.get(run)?.executor ?? null) === null;
  }

  /** True if a run sleeps, and its function on this node is not in memory or has not got as far. */
  isAsleep(run: RunName): boolean {
    const slot = this.#slots.get(run);
    return (
      this.#slots.isAsleep(run) || (slot?.isOnlyRead === true && slot.executor?.state !== "idle")
    );
  }

  lacksOperation(run: RunName): boolean {
    return this.#slots.get(run)?.executor?.state === "waitingForKey";
  }

  /**
   * Returns the operations of a run's function; undefined if it is not cached, or they may not be
   * those of the run.
   */
  operationsOf(run: RunName): Operations | undefined {
    const executor = this.#slots.get(run)?.executor;
    return executor && !isInDoubt(executor) ? executor.operations : undefined;
  }

  /**
   * Returns the keys of a run's pending operations, if it is cached; otherwise those of its steps
   * in the leader's backlog.
   */
  pendingKeys(run: RunName): readonly string[] {
    const slot = this.#slots.get(run);
    // The caller still has the operations that the state knows.
    if (slot?.executor && isInDoubt(slot.executor)) return [];
    const pending: Iterable<{ key: string }> =
      slot?.executor?.operations.pending() ?? evictedStepsOf(slot);
    return Array.from(pending, ({ key }) => key);
  }
}

/**
 * True if a function may have created other operations than its run did: it is guessing, or it
 * lacks the one of its next event.
 */
function isInDoubt({ patches, state }: QueriedRun): boolean {
  return patches?.isGuessing === true || state === "waitingForKey";
}

/** What one node knows about the pending steps of a run. */
export interface StepsOnNode {
  /** Attempts that run on this node. */
  readonly running: (AttemptProgress & { readonly key: string })[];
  /**
   * On the leader: replica ids of the workers that run attempts of this run, and can be asked for
   * their progress.
   */
  readonly workers: number[];
  /** On the leader: keys of the steps that have no attempt in flight. */
  readonly waiting: string[];
  /**
   * On the leader: why the steps that are due have not started.
   */
  readonly reasons?: [key: string, wait: StepWait, label?: string | undefined][];
}

/** Maximum number of running attempts that a node reports for one run. */
const REPORTED_ATTEMPTS_MAX = 100;
/** A heartbeat with larger details is reported without them, to keep the answer small. */
const REPORTED_HEARTBEAT_BYTES_MAX = 4096;

/**
 * Describes a run's steps from both roles of this node: its tasks as the leader, and the `assigned`
 * attempts as a worker.
 */
export function stepsOnNode(
  slot: RunSlot | undefined,
  assigned: Iterable<AssignedAttempt>,
): StepsOnNode {
  const steps: StepsOnNode = { running: [], workers: [], waiting: [] };
  const add = (key: string, progress: AttemptProgress | null): void => {
    if (progress === null || steps.running.length === REPORTED_ATTEMPTS_MAX) return;
    const { tookMs, heartbeat } = progress;
    const isLarge =
      heartbeat !== null && (heartbeat.details?.length ?? 0) > REPORTED_HEARTBEAT_BYTES_MAX;
    steps.running.push({
      key,
      tookMs,
      heartbeat: isLarge ? { ...heartbeat, details: null } : heartbeat,
    });
  };
  for (const { key } of evictedStepsOf(slot)) steps.waiting.push(key);
  for (const { operation, currentAttempt: attempt, hasEnded } of slot?.tasks.values() ?? []) {
    if (attempt === undefined || hasEnded === true) continue;
    if (attempt === null) steps.waiting.push(operation.key);
    else if ("progress" in attempt) add(operation.key, attempt.progress);
    else if (!steps.workers.includes(attempt.replicaId)) steps.workers.push(attempt.replicaId);
  }
  for (const { assignment, progress } of assigned) add(assignment.key, progress);
  return steps;
}

/** The answer of a run's function to a query, or the reason why this node has none. */
export type QueryResult<T> =
  | { readonly type: "answered"; readonly answer: T }
  /**
   * The run has ended meanwhile, or a snapshot has replaced the state. The caller must look the run
   * up again.
   */
  | { readonly type: "moved" }
  /**
   * This node cannot answer, though another may: the run is blocked, its function is guessing, or
   * else its definition is missing.
   */
  | { readonly type: "unable"; readonly blockedBy: Error | null; readonly isGuessing?: true };

interface RunQueryOptions<T> {
  readonly slots: RunSlots;
  readonly cachedRuns: CachedRuns;
  /**
   * Reads the answer from the executor. Called between two turns, so that it never sees a
   * half-processed event.
   */
  readonly question: (executor: QueriedRun) => T;
}

/**
 * Queries the function of an active run, once it has consumed all current events. Rejects if the
 * query throws.
 */
export async function queryRun<T>(
  run: RunName,
  options: RunQueryOptions<T>,
): Promise<QueryResult<T>> {
  const { slots, cachedRuns, question } = options;
  const active = slots.active(run);
  if (active === undefined) return { type: "moved" };
  if (cachedRuns.definitionOf({ run: active }) === undefined) {
    return { type: "unable", blockedBy: null };
  }
  const slot = cachedRuns.read(run);
  if (slot === undefined) return { type: "moved" };
  const through = active.lastSeq;
  return new Promise((resolve, reject) => {
    const check = (): void => {
      const { executor, blockedBy } = slot;
      if (cachedRuns.isStopped) reject(new RuntimeClosedError());
      else if (slots.get(run) !== slot) resolve({ type: "moved" });
      else if (blockedBy !== null) resolve({ type: "unable", blockedBy });
      else if (executor === null) resolve({ type: "moved" });
      else if (isBehind(slot, through)) wait();
      else if (executor.patches?.isGuessing)
        resolve({ type: "unable", blockedBy: null, isGuessing: true });
      else {
        try {
          resolve({ type: "answered", answer: question(executor) });
        } catch (error) {
          reject(error);
        }
      }
    };
    const wait = (): void => {
      slot.onSettled ??= [];
      slot.onSettled.push({ through, notify: check, isQuery: true });
    };
    if (slot.isSettled(through)) check();
    else wait();
  });
}

/**
 * True if a query must keep waiting, because the function has not consumed the events through this
 * seq, as when it awaits something that is not an operation. A paused run consumes nothing until it
 * is resumed, so it answers from where it is.
 */
function isBehind({ executor }: RunSlot, through: number): boolean {
  if (executor?.pause.defersEvents === true) return false;
  return (executor?.consumedThrough ?? -1) < through;
}

function itemsBehind(slot: RunSlot | undefined): number {
  const parked = [...(slot?.executor?.operations.pending() ?? [])].filter(
    ({ key }) => slot?.run.pending(key)?.progress?.isParked,
  );
  const maps = new Set(parked.flatMap(({ scope }) => [...scope.mapsAround()]));
  return [...maps].reduce((sum, { next, end }) => sum + end - next, 0);
}
