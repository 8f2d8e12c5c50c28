/**
 * ScopeOperations creates the operations for the calls on one context. It holds what every call needs, so that each kind of call can have its
 * own file. Argument checks shared by those calls are here too.
 */

import { describeValue, optionsObject } from "../../../api/options.ts";
import { InvalidArgumentError } from "../../../errors/index.ts";
import {
  type Duration,
  invalidDuration,
  isLongForm,
  parseTimeLeft,
} from "../../../util/duration.ts";
import type { RunExecutor } from "../executor.ts";
import type { Operation, OperationOptions, OperationWork } from "../operation.ts";
import type { Scope } from "../scope.ts";

/** Options of an operation, apart from those that its scope supplies. */
type CallOptions = Pick<OperationOptions, "name" | "work" | "hooks">;

/** The calls of one scope of a run. */
export class ScopeOperations {
  readonly executor: RunExecutor;
  readonly scope: Scope;

  constructor(executor: RunExecutor, scope: Scope) {
    this.executor = executor;
    this.scope = scope;
  }

  /** Creates the next operation of the counter `base`, such as `step:charge`. */
  create(base: string, { name, work, hooks }: CallOptions): Operation {
    const { scope, executor } = this;
    executor.markerOrder?.counted(scope, base);
    const key = `${scope.path}${base}#${scope.count(base)}`;
    return executor.create({ key, name, scope, work, calledAt: executor.now, hooks });
  }
}

/**
 * Returns the leader's work for a wait: none, or a timer if it has a timeout.
 * @throws {InvalidArgumentError} for invalid options.
 */
export function waitWork(
  executor: RunExecutor,
  call: string,
  options: { timeout: Duration } | undefined,
): OperationWork {
  const field = `${call}: options`;
  const { timeout } = optionsObject<{ timeout?: Duration }>(field, options, { known: ["timeout"] });
  if (timeout === undefined) return { type: "wait" };
  return { type: "timer", due: { durationMs: timerMs(executor, timeout, `${field}.timeout`) } };
}

/** Parses the duration of a timer, which may come from a run's input. @throws {InvalidArgumentError} */
export function timerMs(executor: RunExecutor, duration: Duration, field: string): number {
  const needsMarker = isLongForm(duration) && !executor.call.rules.acceptsLongDurations;
  if (needsMarker && !executor.patches.isPatched("raftwork:long-durations"))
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
