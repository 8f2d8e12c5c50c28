/**
 * `ctx.scope` and `ctx.map`: named parts of a run whose operations have their own keys and are
 * cancelled together.
 */

import { checkedSignal } from "../../../api/clients/start-request.ts";
import { checkAfterFailure, describeValue, optionsObject } from "../../../api/options.ts";
import type { ScopeOptions } from "../../../api/workflows/context.ts";
import {
  CancelledError,
  InvalidArgumentError,
  SagaFailedError,
  ScopeTimeoutError,
} from "../../../errors/index.ts";
import type { AfterFailure } from "../../../model/commands/fields/call-facts.ts";
import { isOnly } from "../../../model/failures/failure.ts";
import { isInstance } from "../../../model/failures/thrown.ts";
import { cameFrom } from "../operations/error-sources.ts";
import { NEVER, type Operation } from "../operations/operation.ts";
import { countedAs, type Scope, scopeSegment } from "../operations/scope.ts";
import type { ContextHost } from "./context-host.ts";
import type { ScopeOperations } from "./scope-operations.ts";
import { checkBoolean, timerMs } from "./scope-operations.ts";

/** What cancels a scope, and whether it is shielded from its parent's cancellation. */
export interface ScopeBounds {
  readonly isShielded: boolean;
  readonly timeoutMs: number | null;
  /** Cancels the scope when it is aborted. @defaultValue none */
  readonly abortSignal?: AbortSignal | undefined;
  /**
   * Whether a fork keeps or repeats the calls that the scope made after the run's failure.
   * @defaultValue that of the outer scope
   */
  readonly afterFailure?: AfterFailure | undefined;
}

/** The checked arguments of one `ctx.scope` call, or of a scope that the engine opens. */
export interface ScopeCall<T> extends ScopeBounds {
  readonly name: string;
  readonly run: (scope: Scope) => Promise<T>;
  /**
   * True for a scope of the engine's own, such as a saga's undo. It is not listed among the
   * workflow's shields.
   * @defaultValue false
   */
  readonly isInner?: boolean | undefined;
}

/** The checked arguments of one `ctx.map` call. */
export interface MapCall<Item, T> {
  readonly name: string;
  readonly items: readonly Item[];
  /** Maximum number of items in progress. */
  readonly concurrency: number;
  readonly run: (scope: Scope, item: Item, index: number) => Promise<T>;
}

/** Parses the options of `ctx.scope`. @throws {InvalidArgumentError} */
export function scopeBounds(executor: ContextHost, options: ScopeOptions | undefined): ScopeBounds {
  const field = "ctx.scope: options";
  const known = ["timeout", "shield", "abortSignal", "afterFailure"];
  const { timeout, shield, abortSignal, afterFailure } = optionsObject(field, options, { known });
  return {
    isShielded: checkBoolean(shield, `${field}.shield`),
    timeoutMs: timeout === undefined ? null : timerMs(executor, timeout, `${field}.timeout`),
    abortSignal: checkedSignal(`${field}.abortSignal`, abortSignal),
    afterFailure: checkAfterFailure(`${field}.afterFailure`, afterFailure),
  };
}

/**
 * Copies the items of `ctx.map`, because the caller may change the array before all have started.
 * @throws {InvalidArgumentError}
 */
export function copyItems<Item>(items: readonly Item[]): readonly Item[] {
  if (Array.isArray(items)) return [...(items as readonly Item[])];
  const found = describeValue(items);
  throw new InvalidArgumentError({ field: "ctx.map: items", expected: "an array", found });
}

/** Parses the concurrency of `ctx.map`. @throws {InvalidArgumentError} */
export function checkConcurrency(
  options: { concurrency?: number | undefined } | undefined,
): number {
  const field = "ctx.map: options";
  const { concurrency } = optionsObject(field, options, { known: ["concurrency"] });
  const input: unknown = concurrency ?? Infinity;
  if (input === Infinity || (Number.isSafeInteger(input) && Number(input) >= 1)) {
    return Number(input);
  }
  throw new InvalidArgumentError({
    field: `${field}.concurrency`,
    expected: "a whole number of 1 or more, or Infinity",
    found: describeValue(input),
  });
}

/**
 * Runs `call.run` in a new scope below `calls.scope`. Even after a cancellation, it settles only
 * when that function does.
 */
export function runScope<T>(calls: ScopeOperations, call: ScopeCall<T>): Promise<T> {
  const { executor, scope } = calls;
  const isRefused = (scope.cancelledBy !== null && !call.isShielded) || call.abortSignal?.aborted;
  if (executor.state === "dropped" || (isRefused && !executor.mayRefuse())) return NEVER;
  return runInside(executor, scope, call);
}

async function runInside<T>(executor: ContextHost, parent: Scope, call: ScopeCall<T>): Promise<T> {
  const { name, isShielded, timeoutMs, abortSignal, afterFailure } = call;
  executor.patches?.order.counted(parent, countedAs("scope", name));
  const number = parent.count(countedAs("scope", name));
  if (parent.cancelledBy !== null && !isShielded) throw parent.cancelledBy;
  if (abortSignal?.aborted === true) throw abortedBy(name, abortSignal);
  const isTimed = timeoutMs !== null;
  const scope = parent.open({
    segment: scopeSegment(name, number),
    isShielded,
    isTimed,
    afterFailure,
  });
  const deadline =
    timeoutMs === null ? null : scopeTimer(executor, scope, { parent, name, number, timeoutMs });
  const aborted = (): void => {
    // An abort outside of the run's turn, as by `AbortSignal.timeout`, cannot be replayed.
    // `isActing` treats it as a non-durable await.
    if (abortSignal === undefined || !executor.isActing()) return;
    executor.operations.cancel(scope, abortedBy(name, abortSignal));
  };
  abortSignal?.addEventListener("abort", aborted);
  const isShield = isShielded && call.isInner !== true && executor.call.rules.waitsForCleanUp;
  if (isShield) executor.cleanUp.shields.add(scope);
  try {
    const result = await call.run(scope);
    if (scope.hasLateResult) throw scope.cancelledBy;
    return result;
  } catch (error) {
    const timedOut = deadline?.cancelledBy();
    if (deadline === null || timedOut === undefined) throw error;
    if (!isOnly(error, timedOut, executor.call.rules)) throw error;
    const cause = executor.call.rules.timeoutHasNoCause ? null : { cause: error };
    const timeout = new ScopeTimeoutError({ scopeName: name, timeoutMs: timeoutMs ?? 0, ...cause });
    throw cameFrom(timeout, deadline.operation.key);
  } finally {
    abortSignal?.removeEventListener("abort", aborted);
    if (isShield) executor.cleanUp.shields.delete(scope);
    if (deadline !== null) executor.operations.release(deadline.operation);
    executor.scopeEnded(scope);
  }
}

/** Builds the error for the calls of a scope whose signal is aborted. */
function abortedBy(name: string, { reason }: AbortSignal): CancelledError {
  const input: unknown = reason;
  const isUsual = input instanceof DOMException && input.name === "AbortError";
  const text = input instanceof Error && !isUsual ? input.message : "";
  return new CancelledError({
    what: `Scope ${JSON.stringify(name)}`,
    reason: typeof input === "string" ? input : text,
  });
}

interface ScopeTimer {
  readonly operation: Operation;
  /** Returns the error with which the timer cancelled the scope; undefined if it has not fired. */
  readonly cancelledBy: () => Error | undefined;
}

function scopeTimer(
  executor: ContextHost,
  scope: Scope,
  timed: { parent: Scope; name: string; number: number; timeoutMs: number },
): ScopeTimer {
  const { parent, name, number, timeoutMs } = timed;
  let cancelledBy: Error | undefined;
  const fired = (): void => {
    const reason = `it did not end within ${timeoutMs} ms`;
    const error = new CancelledError({ what: `Scope ${JSON.stringify(name)}`, reason });
    // The timeout is certainly what cancels the scope: an earlier cancellation would have cancelled
    // this timer too.
    cancelledBy = error;
    executor.useObserver().scopeTimedOut(scope);
    scope.failed(executor.consumedThrough);
    executor.operations.cancel(scope, error);
  };
  const operation = executor.create({
    key: `${parent.path}${countedAs("scope", name)}#${number}`,
    name,
    scope,
    work: { type: "timer", due: { durationMs: timeoutMs } },
    calledAt: executor.events.now,
    hooks: { fired },
    isInner: true,
  });
  return { operation, cancelledBy: () => cancelledBy };
}

/**
 * Warns if the history has no room for one event per item. The map still runs, because its items
 * may make no calls.
 */
function maybeWarnOfSize(executor: ContextHost, map: string, items: number): void {
  const { historyEventsMax } = executor.call.historyLimits;
  const used = executor.consumedThrough + 1 - executor.signals.backlog(false).historyLength;
  const eventsLeft = (historyEventsMax || Infinity) - used;
  // `historyEventsMax` is the limit at the run's start. If the run is already beyond it, the limit
  // must have been raised since, so the room that is left is unknown.
  if (items <= eventsLeft || eventsLeft < 0) return;
  executor.logger.warn(
    { map, items, eventsLeft, historyEventsMax },
    "a map has more items than the run's history has room for; handle several in each step, split them among child runs, or raise historyEventsMax",
  );
}

/** Runs a map. The first error rejects it; items in progress continue, and no others start. */
export function runMap<Item, T>(calls: ScopeOperations, call: MapCall<Item, T>): Promise<T[]> {
  const { executor, scope: parent } = calls;
  if (executor.state === "dropped") return NEVER;
  const { name, items, concurrency } = call;
  executor.patches?.order.counted(parent, countedAs("scope", name));
  const reserved = parent.reserve(countedAs("scope", name), items.length);
  if (parent.cancelledBy !== null)
    return executor.mayRefuse() ? Promise.reject(parent.cancelledBy) : NEVER;
  if (items.length === 0) return Promise.resolve([]);
  maybeWarnOfSize(executor, name, items.length);
  const { follows } = executor.operations;
  const seenThrough = parent.item?.seenThrough ?? executor.consumedThrough;
  return new Promise((resolve, reject) => {
    const results: T[] = [];
    let started = 0;
    let done = 0;
    let hasFailed = false;
    const runItem = async (index: number, item: Item): Promise<void> => {
      const scope = parent.openReserved(reserved, name, seenThrough);
      // Calls record which call they follow, and a fork compares that with its source. Let each
      // item follow what preceded the map, not the item that happened to make room for it, which
      // may be a different one in the fork.
      executor.operations.follow(follows);
      try {
        results[index] = await call.run(scope, item, index);
        done += 1;
      } catch (error) {
        const isLost =
          hasFailed && executor.call.rules.waitsForCleanUp && isInstance(error, SagaFailedError);
        if (isLost) executor.cleanUp.uncaught(error, parent);
        hasFailed = true;
        reject(error);
      } finally {
        executor.scopeEnded(scope);
      }
      if (done === items.length) resolve(results);
      else startNext();
    };
    const startNext = (): void => {
      if (hasFailed || started === items.length) return;
      const index = started;
      started += 1;
      void runItem(index, items[index] as Item);
    };
    for (let slot = Math.min(concurrency, items.length); slot > 0; slot -= 1) startNext();
  });
}
