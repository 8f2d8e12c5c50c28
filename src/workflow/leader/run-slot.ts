/**
 * This node's in-memory data for one active run, in addition to its record: the executor and the leader's tasks.
 *
 * A suspended run has no slot, because there may be a million of them.
 */

import type { ActiveRun } from "../../machine/effects.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { SmallMap } from "../../util/small-map.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { RunMetadata } from "../execution/function-execution.ts";
import { RunProgress } from "../execution/run-progress.ts";
import type { EvictedStep } from "./backlog.ts";
import { RunTerm } from "./run-term.ts";
import type { Task } from "./task.ts";

/** Waits until a workflow function has caught up with its history. */
export interface SettledWaiter {
  /** Seq through which events must be consumed. A fixed bound, because a busy run may never consume all of them. */
  readonly through: number;
  readonly notify: () => void;
}

/** One active run on this node. */
export class RunSlot {
  readonly run: ActiveRun;
  readonly progress: RunProgress;
  /** The leader's tasks for this run, by operation key. */
  readonly tasks: SmallMap<Task> = new SmallMap();
  /** Null while the run is out of memory, or its definition is not registered. */
  executor: RunExecutor | null = null;
  /** Events that arrived while the earlier history is being read; null if no read is in progress. */
  buffered: RunEvent[] | null = null;
  /** True while the run is queued to be recovered one at a time. */
  isRecovering = false;
  /** True while the run is in the WakeQueue because an event or a timer has woken it. */
  isWoken = false;
  /** On the leader: the first of the steps that kept waiting for a worker when the run was evicted. */
  evictedSteps: EvictedStep | null = null;
  /** Number of its step functions that are still running here, including aborted ones. */
  closures = 0;
  /** Trace context of the run's start, if it has one. Set when its function is called. */
  trace: string | undefined = undefined;
  /** The run's metadata, if it has some. Set when its function is called. */
  metadata: RunMetadata | undefined = undefined;
  /** The eviction sweep in which the run was last active. */
  activeAt = 0;
  /** Size that the cache accounts for the run; null while it is out of memory. */
  cachedBytes: number | null = null;
  /** Waiters to notify when the executor has reached their seq, or cannot. */
  onSettled: SettledWaiter[] | null = null;
  #term: RunTerm | null = null;
  #runId: Uint8Array | null = null;

  constructor(run: ActiveRun, progress: RunProgress = new RunProgress()) {
    this.run = run;
    this.progress = progress;
  }

  /** The leader's notes on this run in its present term. Created on first use, so a follower has none. */
  get term(): RunTerm {
    return (this.#term ??= new RunTerm());
  }

  termEnded(): void {
    this.#term = null;
  }

  /** Discards the executor, and the leader's notes on it. */
  dropExecutor(): void {
    const { executor } = this;
    this.executor = null;
    this.#term = this.#term?.withoutExecutor() ?? null;
    executor?.drop();
  }

  /** Cached `run.runId`, which allocates a copy on every access. */
  get runId(): Uint8Array {
    return (this.#runId ??= this.run.runId);
  }

  /** Frees the cached run id, which is as large as the slot. */
  releaseRunId(): void {
    this.#runId = null;
  }

  /** True while no step may start: the run is paused, or its function has not yet reached the resume event. */
  get isPaused(): boolean {
    return this.run.pauseSeq !== null || this.executor?.pause.stopsSteps === true;
  }

  /** True while the run's history is being read or replayed. */
  get isLoading(): boolean {
    return this.executor === null ? this.buffered !== null || this.isRecovering : !this.isSettled();
  }

  /** Starts the steps that were held during a pause, once the function has reached the resume event. */
  resumeFromPause(): void {
    if (this.executor?.pause.hasResumed !== true || this.isPaused) return;
    if (this.progress.state === "catchingUp") return;
    this.executor.pause.stepsStarted();
    for (const task of this.tasks.values()) task.resumed();
  }

  /** Returns true if the function has consumed its events through the given seq, or cannot. */
  isSettled(through: number = Infinity): boolean {
    if (this.executor === null) return false;
    const { state, consumedThrough } = this.executor;
    if (state === "ready" || state === "turn" || state === "evaluating") return false;
    if (state !== "idle" || this.executor.pause.defersEvents) return true;
    return consumedThrough >= Math.min(through, this.run.lastSeq);
  }

  /** Calls back when the function has consumed all events that exist now, or cannot; at once if it already has. */
  whenSettled(notify: () => void): void {
    if (this.isSettled()) notify();
    else (this.onSettled ??= []).push({ through: this.run.lastSeq, notify });
  }

  /** Notifies and removes the waiters that are due. */
  notifySettled(isDue: (waiter: SettledWaiter) => boolean): void {
    const waiters = this.onSettled;
    if (waiters === null) return;
    const due = waiters.filter(isDue);
    const others = waiters.filter((waiter) => !due.includes(waiter));
    this.onSettled = others.length === 0 ? null : others;
    for (const { notify } of due) notify();
  }

  /** True if the slot holds nothing that cannot be rebuilt from the state. */
  get isEmpty(): boolean {
    if (this.progress.state !== "evicted" || this.onSettled !== null) return false;
    return !this.isRecovering && this.closures === 0 && this.tasks.size === 0;
  }
}
