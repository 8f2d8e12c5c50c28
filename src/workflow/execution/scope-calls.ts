/**
 * ScopeCalls makes operations out of the calls on one context: it has what every call needs, so that each kind of call can be in a file
 * of its own.
 */

import { describeValue, optionsObject } from "../../api/options.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { type Duration, parseTimeLeft } from "../../util/duration.ts";
import type { RunExecutor } from "./executor.ts";
import type { Operation, OperationOptions, OperationWork } from "./operation.ts";
import type { Scope } from "./scope.ts";

/** What an operation is made of when its scope is known. */
type CallOptions = Pick<OperationOptions, "name" | "work" | "hooks">;

/** The calls of one scope of a run. */
export class ScopeCalls {
  readonly executor: RunExecutor;
  readonly scope: Scope;

  constructor(executor: RunExecutor, scope: Scope) {
    this.executor = executor;
    this.scope = scope;
  }

  /** Makes the next operation of those that are counted together, as `step:charge`. */
  create(base: string, { name, work, hooks }: CallOptions): Operation {
    const { scope, executor } = this;
    const key = `${scope.path}${base}#${scope.count(base)}`;
    return executor.create({ key, name, scope, work, calledAt: executor.now, hooks });
  }
}

// Checks of what a function gives to calls on its context.

/** What a wait has its leader do: nothing, or a timer when it is bounded. @throws {InvalidArgumentError} for other options. */
export function waitWork(call: string, options: { timeout: Duration } | undefined): OperationWork {
  const field = `${call}: options`;
  const { timeout } = optionsObject<{ timeout?: Duration }>(field, options, { known: ["timeout"] });
  if (timeout === undefined) return { type: "wait" };
  return { type: "timer", due: { durationMs: parseTimeLeft(timeout, `${field}.timeout`) } };
}

/** @throws {InvalidArgumentError} when `value` is no function. */
export function assertFunction(value: unknown, field: string): void {
  if (typeof value === "function") return;
  throw new InvalidArgumentError({ field, expected: "a function", found: describeValue(value) });
}

/** False when it is not given. @throws {InvalidArgumentError} when it is neither true nor false. */
export function booleanOf(value: boolean | undefined, field: string): boolean {
  const given: unknown = value ?? false;
  if (typeof given === "boolean") return given;
  const found = describeValue(given);
  throw new InvalidArgumentError({ field, expected: "true or false", found });
}
