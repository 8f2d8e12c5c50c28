/**
 * ScopeOperations creates the operations for the calls on one context. It holds what every call
 * needs, so that each kind of call can have its own file. Argument checks shared by those calls are
 * here too.
 */

import { describeValue, optionsObject } from "../../../api/options.ts";
import { InvalidArgumentError, SagaFailedError } from "../../../errors/index.ts";
import { isInstance } from "../../../model/failures/thrown.ts";
import { caught } from "../../../util/base/logger.ts";
import {
  type Duration,
  invalidDuration,
  isLongForm,
  parseTimeLeft,
} from "../../../util/text/duration.ts";
import {
  NEVER,
  type Operation,
  type OperationOptions,
  type OperationWork,
  type WaitCall,
} from "../operations/operation.ts";
import {
  hasListener,
  isUnused,
  suppressUnhandled,
  trackListeners,
} from "../operations/promise-listeners.ts";
import type { Scope } from "../operations/scope.ts";
import type { ContextHost } from "./context-host.ts";

/** Options of an operation, apart from those that its scope supplies. */
type CallOptions = Pick<OperationOptions, "name" | "work" | "hooks">;

/** The calls of one scope of a run. */
export class ScopeOperations {
  readonly executor: ContextHost;
  readonly scope: Scope;

  constructor(executor: ContextHost, scope: Scope) {
    this.executor = executor;
    this.scope = scope;
  }

  /** Creates the next operation of the counter `base`, such as `step:charge`. */
  create(base: string, { name, work, hooks }: CallOptions): Operation {
    const { scope, executor } = this;
    executor.patches?.order.counted(scope, base);
    const key = `${scope.path}${base}#${scope.count(base)}`;
    return executor.create({ key, name, scope, work, calledAt: executor.events.now, hooks });
  }

  /**
   * Tracks the listeners of the promise of a scope, a map, a saga or a child, and reports a failure
   * that no code awaits.
   */
  trackPart<P extends Promise<unknown>>(promise: P): P {
    const { executor, scope } = this;
    if (Object.is(promise, NEVER)) return promise;
    void suppressUnhandled(promise, (error) => {
      if (isInstance(error, SagaFailedError) && !hasListener(promise))
        executor.cleanUp.uncaught(error, scope);
      // Warn of a failure that no code awaits, because nothing else would log it. Wait one
      // microtask first: an async function that does `return promise` subscribes only then.
      queueMicrotask(() => {
        if (executor.isLive && isUnused(promise))
          executor.logger.warn(caught(error), "a context call failed before it was awaited");
      });
    });
    const isTracked = executor.call.rules.tracksAllRaces && executor.state !== "dropped";
    return isTracked ? trackListeners(promise, true) : promise;
  }
}

/**
 * Returns the leader's work for a wait: none, or a timer if it has a timeout.
 * @throws {InvalidArgumentError} for invalid options.
 */
export function waitWork(
  executor: ContextHost,
  call: WaitCall,
  options: { timeout: Duration } | undefined,
): OperationWork {
  const field = `${call}: options`;
  const { timeout } = optionsObject<{ timeout?: Duration }>(field, options, { known: ["timeout"] });
  if (timeout === undefined) return { type: "wait", call };
  const durationMs = timerMs(executor, timeout, `${field}.timeout`);
  return { type: "timer", due: { durationMs }, call };
}

/**
 * Parses the duration of a timer. Earlier releases refused forms such as "3 days", and a run may
 * have caught that error. So under their replay rules, a marker decides whether the form is
 * accepted.
 * @throws {InvalidArgumentError}
 */
export function timerMs(executor: ContextHost, duration: Duration, field: string): number {
  const needsMarker = isLongForm(duration) && !executor.call.rules.acceptsLongDurations;
  if (needsMarker && !executor.usePatches().isPatched("raftwork:long-durations"))
    throw invalidDuration(duration, field);
  return parseTimeLeft(duration, field);
}

/** @throws {InvalidArgumentError} when `value` is not a function. */
export function assertFunction(value: unknown, field: string): void {
  if (typeof value === "function") return;
  throw new InvalidArgumentError({ field, expected: "a function", found: describeValue(value) });
}

/**
 * Returns the value, or false if it is undefined.
 * @throws {InvalidArgumentError} when it is not a boolean.
 */
export function checkBoolean(value: boolean | undefined, field: string): boolean {
  const input: unknown = value ?? false;
  if (typeof input === "boolean") return input;
  const found = describeValue(input);
  throw new InvalidArgumentError({ field, expected: "true or false", found });
}
