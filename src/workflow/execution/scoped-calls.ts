/** Scopes and maps of a run: named parts whose operations are keyed apart and cancelled together. */
import type { ScopeOptions } from "../../api/context.ts";
import { describeValue, optionsObject } from "../../api/options.ts";
import { checkedSignal } from "../../api/start-request.ts";
import { CancelledError, InvalidArgumentError, ScopeTimeoutError } from "../../errors/index.ts";
import { parseTimeLeft } from "../../util/duration.ts";
import type { RunExecutor } from "./executor.ts";
import { NEVER, type Operation } from "./operation.ts";
import { countedAs, type Scope, scopeSegment } from "./scope.ts";
import type { ScopeCalls } from "./scope-calls.ts";
import { booleanOf } from "./scope-calls.ts";

/** How a scope ends earlier than what is in it, and whether that of its surroundings reaches it. */
export interface ScopeBounds {
  readonly isShielded: boolean;
  readonly timeoutMs: number | null;
  /** Cancels the scope when it is aborted. @defaultValue none */
  readonly abortSignal?: AbortSignal | undefined;
}

/** One `ctx.scope`. */
export interface ScopeCall<T> extends ScopeBounds {
  readonly name: string;
  readonly run: (scope: Scope) => Promise<T>;
}

/** One `ctx.map`. */
export interface MapCall<Item, T> {
  readonly name: string;
  readonly items: readonly Item[];
  /** Items under way at a time. */
  readonly concurrency: number;
  readonly run: (scope: Scope, item: Item, index: number) => Promise<T>;
}

/** The options of `ctx.scope`. @throws {InvalidArgumentError} */
export function scopeBounds(options: ScopeOptions | undefined): ScopeBounds {
  const field = "ctx.scope: options";
  const known = ["timeout", "shield", "abortSignal"];
  const { timeout, shield, abortSignal } = optionsObject(field, options, { known });
  return {
    isShielded: booleanOf(shield, `${field}.shield`),
    timeoutMs: timeout === undefined ? null : parseTimeLeft(timeout, `${field}.timeout`),
    abortSignal: checkedSignal(`${field}.abortSignal`, abortSignal),
  };
}

/** The items of `ctx.map`, as they are now. @throws {InvalidArgumentError} */
export function itemsOf<Item>(items: readonly Item[]): readonly Item[] {
  if (Array.isArray(items)) return [...(items as readonly Item[])];
  const found = describeValue(items);
  throw new InvalidArgumentError({ field: "ctx.map: items", expected: "an array", found });
}

/** How many items of `ctx.map` may be under way. @throws {InvalidArgumentError} */
export function concurrencyOf(options: { concurrency?: number | undefined } | undefined): number {
  const field = "ctx.map: options";
  const { concurrency } = optionsObject(field, options, { known: ["concurrency"] });
  const given: unknown = concurrency ?? Infinity;
  if (given === Infinity || (Number.isSafeInteger(given) && Number(given) >= 1)) {
    return Number(given);
  }
  throw new InvalidArgumentError({
    field: `${field}.concurrency`,
    expected: "a whole number of 1 or more, or Infinity",
    found: describeValue(given),
  });
}

/** Runs a scope inside that of the calls. Settles when its function has. */
export function runScope<T>(calls: ScopeCalls, call: ScopeCall<T>): Promise<T> {
  const { executor, scope } = calls;
  return executor.isDropped ? NEVER : runInside(executor, scope, call);
}

async function runInside<T>(executor: RunExecutor, parent: Scope, call: ScopeCall<T>): Promise<T> {
  const { name, isShielded, timeoutMs, abortSignal } = call;
  const number = parent.count(countedAs("scope", name));
  if (parent.cancelledBy !== null && !isShielded) throw parent.cancelledBy;
  if (abortSignal?.aborted === true) throw abortedBy(name, abortSignal);
  const isTimed = timeoutMs !== null;
  const scope = parent.open({ segment: scopeSegment(name, number), isShielded, isTimed });
  const deadline =
    timeoutMs === null ? null : scopeTimer(executor, scope, { parent, name, number, timeoutMs });
  const aborted = (): void => {
    // Outside of a turn of the run no replay could tell when it was.
    if (abortSignal === undefined || !executor.isActing()) return;
    executor.operations.cancel(scope, abortedBy(name, abortSignal));
  };
  abortSignal?.addEventListener("abort", aborted);
  try {
    return await call.run(scope);
  } catch (error) {
    const timedOut = deadline?.cancelledBy();
    if (timedOut === undefined || error !== timedOut) throw error;
    const cause = executor.call.rules < 1 ? { cause: error } : null;
    throw new ScopeTimeoutError({ scopeName: name, timeoutMs: timeoutMs ?? 0, ...cause });
  } finally {
    abortSignal?.removeEventListener("abort", aborted);
    if (deadline !== null) executor.operations.release(deadline.operation);
    executor.scopeEnded(scope);
  }
}

/** What calls of a scope reject with whose signal is aborted. */
function abortedBy(name: string, { reason }: AbortSignal): CancelledError {
  const given: unknown = reason;
  const isUsual = given instanceof DOMException && given.name === "AbortError";
  const text = given instanceof Error && !isUsual ? given.message : "";
  return new CancelledError({
    what: `Scope ${JSON.stringify(name)}`,
    reason: typeof given === "string" ? given : text,
  });
}

interface ScopeTimer {
  readonly operation: Operation;
  /** What the timer has cancelled the scope with; undefined while it has not. */
  readonly cancelledBy: () => Error | undefined;
}

function scopeTimer(
  executor: RunExecutor,
  scope: Scope,
  timed: { parent: Scope; name: string; number: number; timeoutMs: number },
): ScopeTimer {
  const { parent, name, number, timeoutMs } = timed;
  let cancelledBy: Error | undefined;
  const fired = (): void => {
    const reason = `it did not end within ${timeoutMs} ms`;
    const error = new CancelledError({ what: `Scope ${JSON.stringify(name)}`, reason });
    // One that the run's cancellation has reached before has its timer no more.
    cancelledBy = error;
    executor.operations.cancel(scope, error);
  };
  const operation = executor.create({
    key: `${parent.path}${countedAs("scope", name)}#${number}`,
    name,
    scope,
    work: { type: "timer", due: { durationMs: timeoutMs } },
    calledAt: executor.now,
    hooks: { fired },
    isInner: true,
  });
  return { operation, cancelledBy: () => cancelledBy };
}

/** Runs a map: the first error rejects it; items under way go on, no other is begun. */
export function runMap<Item, T>(calls: ScopeCalls, call: MapCall<Item, T>): Promise<T[]> {
  const { executor, scope: parent } = calls;
  if (executor.isDropped) return NEVER;
  const { name, items, concurrency } = call;
  const reserved = parent.reserve(countedAs("scope", name), items.length);
  if (parent.cancelledBy !== null) return Promise.reject(parent.cancelledBy);
  if (items.length === 0) return Promise.resolve([]);
  return new Promise((resolve, reject) => {
    const results: T[] = [];
    let begun = 0;
    let done = 0;
    let hasFailed = false;
    const runItem = async (index: number, item: Item): Promise<void> => {
      const scope = parent.openReserved(reserved, name);
      try {
        results[index] = await call.run(scope, item, index);
        done += 1;
      } catch (error) {
        hasFailed = true;
        reject(error);
      } finally {
        executor.scopeEnded(scope);
      }
      if (done === items.length) resolve(results);
      else begin();
    };
    const begin = (): void => {
      if (hasFailed || begun === items.length) return;
      const index = begun;
      begun += 1;
      void runItem(index, items[index] as Item);
    };
    for (let slot = Math.min(concurrency, items.length); slot > 0; slot -= 1) begin();
  });
}
