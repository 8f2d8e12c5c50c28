/**
 * Waiting for runs on this node: RunWaits keeps the calls that wait for a run's end or next event,
 * and RunWatchers the listeners for all runs.
 *
 * Invariant: a waiter checks the state and subscribes synchronously, so it misses nothing in
 * between.
 */

import type {
  EventsAnswer,
  EventsRequest,
  ReadBounds,
  RunEnding,
  RunTarget,
  WaitBounds,
} from "../../../api/clients/service.ts";
import {
  ResultDeletedError,
  WaitTimeoutError,
  WorkflowNotFoundError,
} from "../../../errors/index.ts";
import type { ActiveRun, RunEndedEffect } from "../../../machine/base/effects.ts";
import type { RunEvent } from "../../../model/runs/history-event.ts";
import type { RunName } from "../../../model/state/state-keys.ts";
import { encodePayload } from "../../../model/values/payload-codec.ts";
import { ChurnMap } from "../../../util/collections/churn-map.ts";
import type { EngineListener } from "../../cache/engine-options.ts";
import { endingOf } from "../../execution/context/run-ending.ts";
import type { CallContext } from "../call-context.ts";
import { FETCH_MS_MIN } from "../reads/history-reader.ts";
import type { BoundedCall } from "./bounded-call.ts";
import { foundRun, isTargetWorkflow, notTarget } from "./call-answers.ts";

/** A call that waits for the end of a run. */
interface EndWait {
  readonly call: BoundedCall<RunEnding>;
  /** Whether to follow the run across continue-as-new. */
  readonly follow: boolean;
  /** The awaited run. With `follow`, it moves on to each continuation. */
  run: RunName;
}

/**
 * Keeps the calls that wait for a run's end or next event, and answers them when this node applies
 * it.
 */
export class RunWaits {
  readonly #context: CallContext;
  /**
   * Calls that wait for the end of a run, by workflow id. Nearly always there is one, for which a
   * Set would be costly.
   */
  readonly #waiters = new ChurnMap<string, EndWait | Set<EndWait>>();
  /** Calls that wait for the next event of a run, or its end. */
  readonly #followers = new ChurnMap<string, Set<BoundedCall<void>>>();

  constructor(context: CallContext) {
    this.#context = context;
  }

  /**
   * Resolves when a run has ended.
   * @throws {WaitTimeoutError}
   * @throws {WorkflowNotFoundError}
   * @throws {ResultDeletedError}
   */
  ending(target: RunTarget, bounds: WaitBounds): Promise<RunEnding> {
    return this.#context.wait<RunEnding>(bounds, (call) => {
      let wait = target.runNumber === null ? null : this.#awaitEnd(target, call);
      if (wait === null) {
        // This node may lag. It catches up before it decides which run of an id is the newest, or
        // that a run does not exist.
        this.#context.whenCaughtUp(call, () => {
          wait = this.#awaitEnd(target, call);
          if (wait === null) this.#answerMissing(target, call);
        });
      }
      return {
        timedOut: () => this.#timedOut(target, bounds.timeoutMs ?? 0),
        ended: () => {
          if (wait !== null) this.#awaitEndNoMore(wait);
        },
      };
    });
  }

  /** Reads a run's events. Waits for the next event if requested. */
  async events(
    target: RunTarget,
    request: EventsRequest,
    bounds: ReadBounds,
  ): Promise<EventsAnswer> {
    const context = this.#context;
    const { applyLoop, reader, scheduler } = context.parts;
    const from = scheduler.now();
    await context.bounded(bounds, () => applyLoop.readable(bounds));
    const run = foundRun(applyLoop.machine, target);
    let timeoutMs = bounds.timeoutMs - (scheduler.now() - from);
    if (request.wait && run.status === "running" && run.historyLength <= request.from) {
      // The next event may take arbitrarily long, so the timeout applies only to the reads before
      // and after this wait.
      await context.until(bounds.abortSignal, (call) =>
        subscribe(this.#followers, runKeyOf(run), call),
      );
      ({ timeoutMs } = bounds);
    }
    const { workflowId, runNumber } = run;
    const found = foundRun(applyLoop.machine, { workflowId, runNumber });
    return context.bounded(
      { ...bounds, timeoutMs },
      () => reader.events(found, request.from),
      () => context.lateArchive(found),
    );
  }

  /**
   * Builds the error for a wait that timed out. If the run is blocked on this node, the error says
   * why.
   */
  #timedOut(target: RunTarget, timeoutMs: number): WaitTimeoutError {
    const { applyLoop, engine, reader } = this.#context.parts;
    const run = applyLoop.machine.targetRun(target);
    const standstill =
      run === undefined
        ? null
        : (reader.deployedCode.blockingError(run) ?? engine.runStatus.blockingError(run));
    const hasEnded = run?.stub !== undefined;
    return new WaitTimeoutError({ workflowId: target.workflowId, timeoutMs, standstill, hasEnded });
  }

  /**
   * Resolves the call with a run's end, or subscribes it to that end. Returns the wait, for
   * unsubscribing; null if this node has no such run.
   */
  #awaitEnd(target: RunTarget, call: BoundedCall<RunEnding>): EndWait | null {
    const { workflowId, runNumber, follow = false } = target;
    const { machine } = this.#context.parts.applyLoop;
    const active = machine.activeRun(workflowId);
    const isActive = active !== undefined && (runNumber ?? active.runNumber) === active.runNumber;
    const run =
      (isActive ? active : machine.targetRun(target)) ??
      (runNumber === null ? machine.remainingRun(workflowId) : undefined);
    if (run === undefined) return null;
    const wait = { call, follow, run: { workflowId, runNumber: run.runNumber } };
    if (!isTargetWorkflow(run, target)) call.reject(notTarget(target, run));
    else if (!this.#await(wait)) return null;
    return wait;
  }

  /** Unsubscribes a wait that `#awaitEnd` returned. */
  #awaitEndNoMore(wait: EndWait): void {
    const { workflowId } = wait.run;
    const found = this.#waiters.get(workflowId);
    const isLast = found instanceof Set ? found.delete(wait) && found.size === 0 : found === wait;
    if (isLast) this.#waiters.delete(workflowId);
  }

  /**
   * Wakes the calls that wait for a run's next event. This runs for every event, so it builds no
   * key unless a call waits.
   */
  eventAppended(run: RunName): void {
    if (this.#followers.size > 0) this.#wakeFollowers(run);
  }

  /**
   * Answers the calls that wait for a run's end, or moves them on to its continuation. Called once
   * the end is in the state.
   */
  runEnded({ run, status, event }: RunEndedEffect): void {
    const waits = this.#takeWaits(run);
    if (waits.length > 0) {
      const { outcome, reason } = endingOf(status, event.command);
      const ending = { runNumber: run.runNumber, status, outcome, reason };
      for (const wait of waits) {
        if (status === "continuedAsNew" && wait.follow) this.#awaitNext(wait);
        else wait.call.resolve(ending);
      }
    }
    this.eventAppended(run);
  }

  /**
   * Handles the waits for a run that a snapshot shows to be deleted. Its outcome is lost, so they
   * fail unless they can follow it.
   */
  forgotten(run: RunName): void {
    for (const wait of this.#takeWaits(run)) {
      // A run found under the same number is an unrelated one that reuses it. Only a higher number
      // can be the continuation.
      const { machine } = this.#context.parts.applyLoop;
      const found = wait.follow ? machine.targetRun({ ...wait.run, follow: true }) : undefined;
      if (found !== undefined && found.runNumber > run.runNumber) this.#awaitAgain(wait);
      else this.#answerMissing({ ...wait.run, follow: wait.follow }, wait.call);
    }
  }

  /**
   * Called after a snapshot replaced the state. No events reported the changes, so every wait is
   * checked again.
   */
  stateLoaded(): void {
    const waits = Array.from(this.#waiters.values(), listOf).flat();
    for (const wait of waits) {
      this.#awaitEndNoMore(wait);
      this.#awaitAgain(wait);
    }
    const followers = Array.from(this.#followers.values(), (some) => [...some]).flat();
    for (const follower of followers) follower.resolve();
  }

  /** Unsubscribes the waits for a run, and returns them. */
  #takeWaits({ workflowId, runNumber }: RunName): EndWait[] {
    let waits = listOf(this.#waiters.get(workflowId));
    const isForRun = ({ run }: EndWait): boolean => run.runNumber === runNumber;
    if (!waits.every(isForRun)) waits = waits.filter(isForRun);
    for (const wait of waits) this.#awaitEndNoMore(wait);
    return waits;
  }

  /**
   * Subscribes a wait if its run is active, and answers it if the run has ended. Returns false if
   * the run does not exist.
   */
  #await(wait: EndWait): boolean {
    const { applyLoop, reader } = this.#context.parts;
    const { workflowId, runNumber } = wait.run;
    if (applyLoop.machine.activeRun(workflowId)?.runNumber === runNumber) {
      const others = this.#waiters.get(workflowId);
      if (others instanceof Set) others.add(wait);
      else this.#waiters.set(workflowId, others === undefined ? wait : new Set([others, wait]));
      return true;
    }
    const found = applyLoop.machine.findRun(workflowId, runNumber);
    if (found === undefined) return false;
    const { call } = wait;
    const resolve = ({ command }: RunEvent): void =>
      call.resolve({ runNumber, ...endingOf(found.status, command) });
    if (found.stub === undefined) resolve(reader.history.lastEvent(found));
    else {
      call.extend(FETCH_MS_MIN);
      reader.history.fetchEnd(found).then(resolve).catch(call.reject.bind(call));
    }
    return true;
  }

  /** Follows a run that has continued as new. The next run may have ended in the same batch. */
  #awaitNext(wait: EndWait): void {
    const { workflowId, runNumber } = wait.run;
    wait.run = { workflowId, runNumber: runNumber + 1 };
    this.#awaitAgain(wait);
  }

  #awaitAgain(wait: EndWait): void {
    const { machine } = this.#context.parts.applyLoop;
    const found = machine.targetRun({ ...wait.run, follow: wait.follow });
    if (found !== undefined) {
      wait.run = { workflowId: found.workflowId, runNumber: found.runNumber };
    }
    if (found === undefined || !this.#await(wait)) {
      this.#answerMissing({ ...wait.run, follow: wait.follow }, wait.call);
    }
  }

  /** Answers a wait for a run that is not stored, with what its id still knows of it. */
  #answerMissing(target: RunTarget, call: BoundedCall<RunEnding>): void {
    const deleted = this.#context.parts.applyLoop.machine.deletedRun(target);
    if (deleted === undefined) call.reject(new WorkflowNotFoundError(target));
    else if (!isTargetWorkflow(deleted, target)) call.reject(notTarget(target, deleted));
    else if (deleted.returnedNothing !== true) call.reject(new ResultDeletedError(deleted));
    else {
      const { runNumber, status } = deleted;
      const payload = encodePayload(undefined, { field: "result", limitBytes: Infinity });
      call.resolve({ runNumber, status, outcome: { type: "value", payload }, reason: null });
    }
  }

  #wakeFollowers(run: RunName): void {
    const followers = this.#followers.get(runKeyOf(run));
    if (followers === undefined) return;
    this.#followers.delete(runKeyOf(run));
    for (const follower of followers) follower.resolve();
  }
}

function listOf(waits: EndWait | Set<EndWait> | undefined): EndWait[] {
  if (waits === undefined) return [];
  return waits instanceof Set ? [...waits] : [waits];
}

/** Returns the key of a run in a map of waiters. */
export function runKeyOf({ workflowId, runNumber }: RunName): string {
  return `${workflowId}\u0000${runNumber}`;
}

/**
 * Adds a waiter under a key, and returns the function that removes it. An empty set is removed too,
 * so that keys do not pile up.
 */
export function subscribe<T>(
  waiters: ChurnMap<string, Set<T>>,
  key: string,
  waiter: T,
): () => void {
  const others = waiters.get(key);
  if (others === undefined) waiters.set(key, new Set([waiter]));
  else others.add(waiter);
  return () => {
    const left = waiters.get(key);
    if (left?.delete(waiter) === true && left.size === 0) waiters.delete(key);
  };
}

/**
 * Observes all runs: waiting calls, a change feed, counters. Called on every node for each applied
 * event, after the state has changed, so it should record what it needs and do the rest later. Must
 * not throw.
 */
export interface RunWatcher {
  runStarted?(run: ActiveRun): void;
  /** Called for each event of a run between its start and its end. */
  eventAppended?(run: ActiveRun, event: RunEvent): void;
  runEnded?(ended: RunEndedEffect): void;
  /** An ended run was deleted or dismissed, or what it owes has changed. */
  endedRunChanged?(run: RunName): void;
  /**
   * Called when a run's executor stops on this node, for example at a divergence. Other nodes may
   * not be affected.
   */
  runBlocked?(run: ActiveRun): void;
  /** This node computed a value that differs from the committed one. */
  determinismMismatch?(run: ActiveRun): void;
}

/** Passes the engine's events to any number of watchers, since the engine has a single listener. */
export class RunWatchers {
  /** Copy-on-write, because a watcher may be removed while it is being called. */
  #all: readonly RunWatcher[] = [];

  /** Adds a watcher, and returns the function that removes it. */
  add(watcher: RunWatcher): () => void {
    this.#all = [...this.#all, watcher];
    return () => {
      this.#all = this.#all.filter((one) => one !== watcher);
    };
  }

  /** Returns a listener that notifies the watchers, and then `next`. */
  before<L extends Omit<EngineListener, "eventAppended">>(next: L): L & EngineListener {
    return {
      ...next,
      runStarted: (run) => {
        for (const watcher of this.#all) watcher.runStarted?.(run);
        next.runStarted(run);
      },
      eventAppended: (run, event) => {
        for (const watcher of this.#all) watcher.eventAppended?.(run, event);
      },
      runEnded: (ended) => {
        for (const watcher of this.#all) watcher.runEnded?.(ended);
        next.runEnded(ended);
      },
      endedRunChanged: (run) => {
        for (const watcher of this.#all) watcher.endedRunChanged?.(run);
      },
      determinismMismatch: (run, mismatch) => {
        for (const watcher of this.#all) watcher.determinismMismatch?.(run);
        next.determinismMismatch(run, mismatch);
      },
      runBlocked: (run, error) => {
        for (const watcher of this.#all) watcher.runBlocked?.(run);
        next.runBlocked(run, error);
      },
    };
  }
}
