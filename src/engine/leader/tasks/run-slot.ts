/**
 * This node's in-memory data for one active run, in addition to its record: the executor and the
 * leader's tasks.
 *
 * A suspended run has no slot, because there may be a million of them. A run in the backlog keeps
 * its slot, so data that only a cached run needs does not belong here.
 */

import type { ActiveRun } from "../../../machine/base/effects.ts";
import type { RunEvent } from "../../../model/runs/history-event.ts";
import { SmallMap } from "../../../util/collections/small-map.ts";
import { RunProgress } from "../../execution/base/run-progress.ts";
import type { RunMetadata } from "../../execution/context/context-host.ts";
import type { RunExecutor } from "../../execution/executor.ts";
import type { EvictedStep } from "../steps/backlog.ts";
import { RunTerm } from "./run-term.ts";
import type { Task } from "./task.ts";

/** A caller that waits until a workflow function has caught up with its history. */
export interface SettledWaiter {
  /**
   * Seq through which events must be consumed. A fixed bound, because a busy run may never consume
   * all of them.
   */
  readonly through: number;
  readonly notify: () => void;
  /** True for a query, which is also notified when the node stops. */
  readonly isQuery?: true;
}

/** A run's tasks by operation key, for reading. */
type Tasks = Omit<SmallMap<Task>, "set" | "delete" | "clear">;

const NO_TASKS: Tasks = new SmallMap();

/** Outlives the run's executors, so that tasks and waiters survive an eviction or a replay. */
export class RunSlot {
  readonly run: ActiveRun;
  readonly progress: RunProgress;
  /** Null while the run is out of memory, or its definition is not registered. */
  executor: RunExecutor | null = null;
  /**
   * Why the run is blocked on this node; null if it is not. It outlives an eviction, so that
   * blocked runs take little memory.
   */
  blockedBy: Error | null = null;
  /**
   * Events applied during a hydration, which the new executor gets after the history that is being
   * read; null at other times.
   */
  buffered: RunEvent[] | null = null;
  /**
   * True while the run waits for its hydration after a crash loop. Runs are then loaded one at a
   * time, to find the one that crashes.
   */
  isRecovering = false;
  /**
   * True while the run waits in the WakeQueue because of an event or a timer, so that further
   * events do not queue it again.
   */
  isWoken = false;
  /** True if the run was loaded from its sleep only to be read, and nothing has woken it since. */
  isOnlyRead = false;
  /**
   * True if the run found memory short when it started or grew, and has not been executed since, as
   * far as this node knows.
   */
  waitsForHeap = false;
  /**
   * Number of the run's ancestors. It is not stored, so it is at most 1 in a slot that was created
   * after the run's start.
   */
  depth = 0;
  /**
   * On the leader: the linked list of the steps that kept waiting for a worker when the run was
   * evicted (backlog.ts).
   */
  evictedSteps: EvictedStep | null = null;
  /**
   * Number of the run's step functions still running here, even if aborted. They use its executor,
   * so the run is not evicted until 0.
   */
  closures = 0;
  /**
   * Trace context of the run's start, if any, which its log lines and the runs that it starts refer
   * to. Set with the function's call.
   */
  trace: string | undefined = undefined;
  /**
   * The metadata of the run's start, if any, which a continuation inherits. Set when the function
   * is called.
   */
  metadata: RunMetadata | undefined = undefined;
  /**
   * Heap that the objects and arrays of the run's input take; 0 until this node has seen the input.
   */
  inputObjectBytes = 0;
  /**
   * The callers that wait in `whenSettled`; null if there are none, which saves an array for each
   * slot.
   */
  onSettled: SettledWaiter[] | null = null;
  /** Null on a follower and after an eviction, which saves a map for each slot. */
  #tasks: SmallMap<Task> | null = null;
  #term: RunTerm | null = null;
  #runId: Uint8Array | null = null;

  constructor(run: ActiveRun, progress: RunProgress = new RunProgress()) {
    this.run = run;
    this.progress = progress;
  }

  /** The leader's tasks for this run. */
  get tasks(): Tasks {
    return this.#tasks ?? NO_TASKS;
  }

  addTask(key: string, task: Task): void {
    (this.#tasks ??= new SmallMap()).set(key, task);
  }

  removeTask(key: string): void {
    this.#tasks?.delete(key);
  }

  removeAllTasks(): void {
    this.#tasks?.clear();
    this.#tasks = null;
  }

  /**
   * The leader's notes on this run in its present term. Created on first use, so a follower has
   * none.
   */
  get term(): RunTerm {
    return (this.#term ??= new RunTerm());
  }

  /** The size of the run, by which the cache approximates its memory. */
  get bytes(): number {
    return this.run.historyBytes + this.inputObjectBytes;
  }

  termEnded(): void {
    this.#term = null;
  }

  /** Discards the executor, the error that blocked it, and the leader's notes on it. */
  dropExecutor(): void {
    const { executor } = this;
    this.executor = null;
    this.blockedBy = null;
    this.#term = this.#term?.withoutExecutor() ?? null;
    executor?.drop();
  }

  /** Cached `run.runId`, which allocates a copy on every access. */
  get runId(): Uint8Array {
    return (this.#runId ??= this.run.runId);
  }

  /**
   * Frees the cached run id, which takes as much memory as the slot itself. That matters in a large
   * backlog.
   */
  releaseRunId(): void {
    this.#runId = null;
  }

  /**
   * True while no step may start: the run is paused, or its function has not yet reached the resume
   * event.
   */
  get isPaused(): boolean {
    return this.run.pauseSeq !== null || this.executor?.pause.stopsSteps === true;
  }

  /** True while the run's history is being read or replayed. */
  get isLoading(): boolean {
    return this.executor === null ? this.buffered !== null || this.isRecovering : !this.isSettled();
  }

  /**
   * Starts the steps that waited during a pause, once the function has reached the resume event.
   */
  resumeFromPause(): void {
    if (this.executor?.pause.hasResumed !== true || this.isPaused) return;
    if (this.progress.state === "catchingUp") return;
    this.executor.pause.stepsStarted();
    for (const task of this.tasks.values()) task.resumed();
  }

  /**
   * True if the function has consumed its events through the given seq, or waiting is pointless
   * because it is halted or paused.
   */
  isSettled(through: number = Infinity): boolean {
    if (this.executor === null) return this.blockedBy !== null;
    if (this.#term?.unfinishedTurns) return false;
    const { state, consumedThrough } = this.executor;
    if (state === "ready" || state === "turn" || state === "evaluating") return false;
    if (state !== "idle" || this.executor.pause.defersEvents) return true;
    return consumedThrough >= Math.min(through, this.run.lastSeq);
  }

  /**
   * Calls back when the function has consumed all events that exist now, or cannot; at once if it
   * already has.
   */
  whenSettled(notify: () => void): void {
    if (this.isSettled()) notify();
    else (this.onSettled ??= []).push({ through: this.run.lastSeq, notify });
  }

  notifySettled(isDue: (waiter: SettledWaiter) => boolean): void {
    const waiters = this.onSettled;
    if (waiters === null) return;
    const due = waiters.filter(isDue);
    const others = waiters.filter((waiter) => !due.includes(waiter));
    this.onSettled = others.length === 0 ? null : others;
    for (const { notify } of due) notify();
  }

  /**
   * True if the slot has nothing that cannot be rebuilt from the state, so that it can be deleted.
   */
  get isEmpty(): boolean {
    if (this.progress.state !== "evicted" || this.onSettled !== null) return false;
    if (this.blockedBy !== null) return false;
    return !this.isRecovering && this.closures === 0 && this.tasks.size === 0;
  }
}
