/**
 * Finds the work that a function has started and would drop by its end, as `forEach(async …)` does:
 * steps and calls that have not begun, and open children without a `parentClosePolicy`.
 *
 * Nothing shows whether any code awaits the promise of the user's own `async` function. So work
 * that was forgotten looks like work that has lost a race, or that runs in the background on
 * purpose, and only that is reported which cannot be either.
 *
 * Invariant: everything here follows from the history and the order of microtasks, so all nodes
 * block a run in the same turn.
 */

import { UnawaitedWorkError } from "../../../errors/index.ts";
import { isBuiltIn } from "../../../model/base/names.ts";
import type { Operation } from "../operations/operation.ts";
import {
  hasListener,
  isCombined,
  isUnused,
  trackListeners,
} from "../operations/promise-listeners.ts";
import { WORK_KINDS } from "../operations/work-kinds.ts";
import type { ContextHost } from "./context-host.ts";

/** A child that names no `parentClosePolicy`. */
export interface WatchedChild {
  readonly name: string;
  /** The promise by which code waits for the child's result; null while none does. */
  result: Promise<unknown> | null;
}

/** What one function has done since it started work. Created by its first wait or child. */
export class WorkWatch {
  readonly #executor: ContextHost;
  /** The children since whose start nothing has happened that may have left them behind, by key. */
  readonly #children = new Map<string, WatchedChild>();
  /** Where a child of each workflow was started. One stack for each child would be costly. */
  readonly #locations = new Map<string, () => string | null>();
  /** The newest wait. One that is open when a child starts may be the reason for that child. */
  #lastWait: Operation | null = null;
  /** The newest step or call, until the function has had the time to leave a race against it. */
  #newest: Operation | null = null;
  #hasWaited = false;

  constructor(executor: ContextHost) {
    this.#executor = executor;
  }

  /** Called for a new operation, and with null for a condition that holds at once. */
  created(operation: Operation | null): void {
    const kind = operation && WORK_KINDS[operation.work.type];
    if (kind?.isMarker) return;
    if (kind === null || kind.isWaiting) {
      this.#hasWaited = true;
      this.#lastWait = operation ?? this.#lastWait;
      this.#children.clear();
    } else if (kind.hasEffect && this.#mayRace) void this.#noteNewest(operation);
  }

  /** Called when an event has settled an operation. */
  settled({ key, work, isRejected }: Operation): void {
    // The function may leave its children on purpose after a failure, or once one has won a race.
    if (work.type === "child" && this.#children.get(key)?.result === null)
      this.#children.delete(key);
    else if (work.type === "child" || isRejected) this.#children.clear();
  }

  /** Called when the function starts a child without a `parentClosePolicy`. */
  childStarted({ key, name }: Operation): void {
    const wait = this.#lastWait;
    const isBesideWait =
      wait !== null && (wait.isSettled ? isUnused(wait.promise) : hasListener(wait.promise));
    if (isBesideWait) return;
    if (this.#children.size === 0) this.#locations.clear();
    if (!this.#locations.has(name)) this.#locations.set(name, this.#executor.locateCall());
    this.#children.set(key, { name, result: null });
  }

  childAwaited(key: string, result: Promise<unknown>): void {
    const child = this.#children.get(key);
    if (child !== undefined) child.result ??= trackListeners(result, true);
  }

  childCancelled(key: string): void {
    this.#children.delete(key);
  }

  /** True if a promise that is already settled may have won a race against this work at once. */
  mayHaveLost(operation: Operation | null): boolean {
    return this.#mayRace && (operation === null || operation !== this.#newest);
  }

  locationOf({ name }: WatchedChild): string | null {
    return this.#locations.get(name)?.() ?? null;
  }

  /** True once a wait or a handler may have settled a promise that the function still has. */
  get #mayRace(): boolean {
    return this.#hasWaited || this.#executor.signals.hasReceived;
  }

  get children(): ReadonlyMap<string, WatchedChild> {
    return this.#children;
  }

  /**
   * The end of a function that leaves a race is seen three microtasks after the race was set up at
   * the earliest. An end that is seen sooner has awaited nothing that could have won one.
   */
  async #noteNewest(operation: Operation | null): Promise<void> {
    this.#newest = operation;
    await Promise.resolve();
    await Promise.resolve();
    // The end after `return ctx.continueAsNew()` takes longer, so the call stands for it.
    if (this.#executor.continuation.next !== null) return;
    await Promise.resolve();
    if (this.#newest === operation) this.#newest = null;
  }
}

/**
 * Returns the error that blocks a function which returns or continues as new in this turn; null if
 * that drops no work.
 */
export function findDroppedWork(executor: ContextHost): UnawaitedWorkError | null {
  const { run, call, operations, signals, workWatch: watch } = executor;
  if (operations.isEmpty || !call.rules.blocksDroppedWork) return null;
  if (operations.root.cancelledBy !== null || call.graph !== null || isBuiltIn(run.workflowName))
    return null;
  const mayHaveLost = (operation: Operation | null): boolean =>
    watch === null ? signals.hasReceived : watch.mayHaveLost(operation);
  const { workflowName } = run;
  const continues = executor.continuation.next !== null;
  // While a handler is running, the run does not end yet, and the calls may be the handler's.
  const unbegun = signals.running > 0 ? [] : operations.createdInTurn().filter(isLeft);
  const last = unbegun.at(-1);
  if (last !== undefined && !mayHaveLost(last)) {
    const keys = unbegun.map(({ key }) => key);
    const location = executor.lastLocation;
    return new UnawaitedWorkError({ workflowName, keys, location, child: null });
  }
  const children = [...(watch?.children ?? [])].filter(([key, { result }]) => {
    const operation = operations.get(key);
    if (operation === undefined || operation.scope.cancelledBy !== null) return false;
    const { work } = operation;
    if (continues && "child" in work && work.child?.keepOnContinueAsNew === true) return false;
    return result === null || !(isCombined(result) || mayHaveLost(null));
  });
  const [first] = children;
  if (first === undefined) return null;
  const keys = children.map(([key]) => key);
  const location = watch?.locationOf(first[1]) ?? null;
  return new UnawaitedWorkError({ workflowName, keys, location, child: { continues } });
}

/** True for a pending step or call that the run's end would not wait for. */
function isLeft({ work, scope, promise, isSettled }: Operation): boolean {
  const isCleanUp = scope.cancelledBy !== null || scope.shieldBelow(null) !== null;
  return WORK_KINDS[work.type].hasEffect && !isSettled && !isCleanUp && hasListener(promise);
}
