/**
 * VariableCell is a replicated variable inside a run's function.
 *
 * Its value is the newest assignment that the function has made, until the committed outcome replaces it. That is safe before the commit:
 * an assignment follows from the committed history, so any later leader makes it again. Values are stored encoded, so that changing a
 * returned copy cannot change them.
 */
import type { ReplicatedVar, StepFn, StepOptions } from "../../../api/context.ts";
import { describeValue, optionsObject } from "../../../api/options.ts";
import { InvalidArgumentError, VariableExistsError } from "../../../errors/index.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import type { Outcome } from "../../../model/commands/command.ts";
import { failureOf } from "../../../model/failure.ts";
import { decodePayload, encodePayload } from "../../../model/values/payload-codec.ts";
import { findType } from "../../../model/values/value-types.ts";
import { ownCopy } from "../../../util/slab.ts";
import type { OperationHooks, OperationWork } from "../operation.ts";
import { countedAs } from "../scope.ts";
import type { ScopeOperations } from "./scope-operations.ts";

export interface VariableOptions {
  readonly limitBytes: number;
  /** Without `readsOwnAssignments`, `value` shows the newest consumed assignment, and a cancellation discards the pending ones. */
  readonly rules: ReplayRules;
  /**
   * Checks that a call is made in the run's turn.
   * @throws {ContextMisuseError} when it is not.
   */
  readonly enter: (call: string) => void;
  /** Makes the operation of one assignment. */
  readonly assign: (work: OperationWork, hooks: OperationHooks) => Promise<unknown>;
}

/** First byte of a plain JSON payload, whose decoded value can be frozen completely. */
const PLAIN_JSON = 0;
const NOTHING = new Uint8Array(0);

/** One variable of one run. */
export class VariableCell<T> implements ReplicatedVar<T> {
  readonly #name: string;
  readonly #options: VariableOptions;
  #consumed: Uint8Array = NOTHING;
  #assigned: Uint8Array = NOTHING;
  /** The values of the pending assignments, by number. */
  readonly #pending = new Map<number, Uint8Array>();
  /** Number of assignments made, and the newest consumed one. A leader under load may commit two out of order. */
  #assignments = 0;
  #consumedAssignment = 0;
  /** Frozen copy of a payload, made on the first read. */
  #frozen: { readonly payload: Uint8Array; readonly value: T } | null = null;

  constructor(name: string, options: VariableOptions) {
    this.#name = name;
    this.#options = options;
  }

  get value(): T {
    const payload = this.#options.rules.readsOwnAssignments ? this.#assigned : this.#consumed;
    if (this.#frozen?.payload === payload) return this.#frozen.value;
    const value = deepFreeze(decodePayload(payload, this.#name)) as T;
    // Dates, maps and typed arrays cannot be frozen, so each read returns a new copy.
    this.#frozen = payload[0] === PLAIN_JSON ? { payload, value } : null;
    return value;
  }

  set(value: T): Promise<void> {
    this.#options.enter("set of a replicated variable");
    return this.#assign(value, () => undefined) as Promise<void>;
  }

  update(next: (current: T) => T): Promise<T> {
    this.#options.enter("update of a replicated variable");
    if (typeof next !== "function") {
      throw new InvalidArgumentError({
        field: `the argument of update of variable ${JSON.stringify(this.#name)}`,
        expected: "a function",
        found: describeValue(next),
      });
    }
    const value = next(decodePayload(this.#assigned, this.#name) as T);
    return this.#assign(value, (committed) => committed) as Promise<T>;
  }

  /** Called when the initial value is committed. */
  opened(payload: Uint8Array): void {
    this.#consumed = ownCopy(payload);
    this.#assigned = this.#consumed;
  }

  /** Encodes the outcome of an assignment. A value that cannot be stored becomes a failure, the same on every node. */
  encode(value: unknown, limitBytes: number = this.#options.limitBytes): Outcome {
    const field = `variable ${JSON.stringify(this.#name)}`;
    try {
      const payload = encodePayload(value, { field, limitBytes });
      return { type: "value", payload };
    } catch (error) {
      return { type: "failure", failure: failureOf(error) };
    }
  }

  #assign(value: T, result: (committed: unknown) => unknown): Promise<unknown> {
    const outlivesCancel = this.#options.rules.readsOwnAssignments;
    const outcome = this.encode(value);
    // The leader's limit decides whether the value is too large, and what the function reads until then must not depend on this node's.
    const own =
      outcome.type === "failure" && outlivesCancel ? this.encode(value, Infinity) : outcome;
    this.#assignments += 1;
    const assignment = this.#assignments;
    // Set before the operation is created, because a cancelled scope reverts it at once.
    if (own.type === "value") {
      this.#assigned = ownCopy(own.payload);
      this.#pending.set(assignment, this.#assigned);
    }
    const revert = (): void => {
      const made = this.#pending.get(assignment);
      this.#pending.delete(assignment);
      if (made === this.#assigned) this.#assigned = this.#newest();
    };
    const map = (committed: unknown, payload: Uint8Array): unknown => {
      const isOverwritten =
        this.#pending.get(assignment) !== this.#assigned && this.#pending.has(assignment);
      this.#pending.delete(assignment);
      if (assignment > this.#consumedAssignment) {
        this.#consumedAssignment = assignment;
        this.#consumed = ownCopy(payload);
        // The committed value wins, even if this node computed another one because of different limits or non-deterministic code.
        if (!isOverwritten) this.#assigned = this.#newest();
      }
      return result(committed);
    };
    const work: OperationWork = { type: "assign", outcome, outlivesCancel };
    return this.#options.assign(work, { map, failed: revert, cancelled: revert });
  }

  /** Returns the value of the newest assignment that is pending or consumed. */
  #newest(): Uint8Array {
    let newest = this.#consumed;
    for (const [assignment, payload] of this.#pending) {
      if (assignment > this.#consumedAssignment) newest = payload;
    }
    return newest;
  }
}

/** `ctx.replicatedVar`. */
export function openVariable<T>(
  calls: ScopeOperations,
  name: string,
  { initial, options }: { initial: T | StepFn<T>; options: StepOptions | undefined },
): Promise<ReplicatedVar<T>> {
  const { executor, scope } = calls;
  const base = countedAs("var", name);
  const { rules } = executor.call;
  const cell = new VariableCell<T>(name, {
    rules,
    limitBytes: executor.settings.payloadBytesMax,
    enter: (call) => {
      executor.enter(call);
    },
    assign: (work, hooks) => {
      executor.continuation.assigned(name);
      const isShielded =
        rules.waitsForCleanUp && scope.cancelledBy !== null && executor.cleanUp.isShielding;
      if (!isShielded) return calls.create(base, { name, work, hooks }).promise;
      const key = `${scope.path}${base}#${scope.countShielded(base)}`;
      const calledAt = executor.now;
      return executor.create({ key, name, scope: scope.unbound(), work, calledAt, hooks }).promise;
    },
  });
  const work: OperationWork =
    typeof initial === "function"
      ? executor.steps.work("ctx.replicatedVar", initial as StepFn<T>, options)
      : { type: "assign", outcome: cell.encode(initial) };
  if (typeof initial !== "function") optionsObject("ctx.replicatedVar", options, { known: [] });
  if (!scope.addVariable(name)) throw new VariableExistsError({ name });
  const map = (_value: unknown, payload: Uint8Array): VariableCell<T> => {
    cell.opened(payload);
    return cell;
  };
  const failed = (): void => {
    if (rules.freesFailedVariable) scope.removeVariable(name);
  };
  const { promise } = calls.create(base, { name, work, hooks: { map, failed } });
  return promise as Promise<ReplicatedVar<T>>;
}

function deepFreeze(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  // Object.freeze refuses views that have elements.
  if (ArrayBuffer.isView(value)) return value;
  // The methods of a registered class may write to its fields.
  if (findType(value) !== undefined) return value;
  for (const part of Object.values(value)) deepFreeze(part);
  return Object.freeze(value);
}
