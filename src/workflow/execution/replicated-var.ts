/**
 * VariableCell is a replicated variable inside a run's function.
 *
 * It keeps two values: the newest consumed assignment, which `value` returns, and the newest assignment made, which `update` starts from.
 * Both are stored encoded, so that changing a returned copy cannot change them.
 */
import type { ReplicatedVar, StepFn, StepOptions } from "../../api/context.ts";
import { describeValue, optionsObject } from "../../api/options.ts";
import { InvalidArgumentError, VariableExistsError } from "../../errors/index.ts";
import type { Outcome } from "../../model/command.ts";
import { failureOf } from "../../model/failure.ts";
import { decodePayload, encodePayload } from "../../model/payload-codec.ts";
import { ownCopy } from "../../util/slab.ts";
import type { OperationHooks, OperationWork } from "./operation.ts";
import { countedAs } from "./scope.ts";
import type { ScopeCalls } from "./scope-calls.ts";

export interface VariableOptions {
  readonly limitBytes: number;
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
  /** Number of assignments made, and the newest consumed one. A leader under load may commit two out of order. */
  #assignments = 0;
  #consumedAssignment = 0;
  /** Frozen copy of `#consumed`, made on the first read. */
  #frozen: { readonly value: T } | null = null;

  constructor(name: string, options: VariableOptions) {
    this.#name = name;
    this.#options = options;
  }

  get value(): T {
    if (this.#frozen !== null) return this.#frozen.value;
    const value = deepFreeze(decodePayload(this.#consumed, this.#name)) as T;
    // Dates, maps and typed arrays cannot be frozen, so each read returns a new copy.
    if (this.#consumed[0] === PLAIN_JSON) this.#frozen = { value };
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
    this.#consume(payload);
    this.#assigned = this.#consumed;
  }

  /** Encodes the outcome of an assignment. A value that cannot be stored becomes a failure, the same on every node. */
  encode(value: unknown): Outcome {
    const field = `variable ${JSON.stringify(this.#name)}`;
    try {
      const payload = encodePayload(value, { field, limitBytes: this.#options.limitBytes });
      return { type: "value", payload };
    } catch (error) {
      return { type: "failure", failure: failureOf(error) };
    }
  }

  #assign(value: T, result: (committed: unknown) => unknown): Promise<unknown> {
    const outcome = this.encode(value);
    const before = this.#assigned;
    // Set before the operation is created, because a cancelled scope reverts it at once.
    const made = outcome.type === "value" ? ownCopy(outcome.payload) : null;
    if (made !== null) this.#assigned = made;
    const work: OperationWork = { type: "assign", outcome };
    this.#assignments += 1;
    const assignment = this.#assignments;
    return this.#options.assign(work, {
      map: (committed, payload) => {
        if (assignment > this.#consumedAssignment) {
          this.#consumedAssignment = assignment;
          this.#consume(payload);
          // The committed value wins, even if this node computed another one because of different limits or non-deterministic code.
          if (assignment === this.#assignments) this.#assigned = this.#consumed;
        }
        return result(committed);
      },
      failed: () => {
        // The leader had a smaller limit, so the value was never set there.
        if (this.#assigned === made) this.#assigned = before;
      },
      cancelled: () => {
        // The value was never set, so the next update starts from the consumed one.
        this.#assigned = this.#consumed;
      },
    });
  }

  #consume(payload: Uint8Array): void {
    this.#consumed = ownCopy(payload);
    this.#frozen = null;
  }
}

/** `ctx.replicatedVar`. */
export function openVariable<T>(
  calls: ScopeCalls,
  name: string,
  { initial, options }: { initial: T | StepFn<T>; options: StepOptions | undefined },
): Promise<ReplicatedVar<T>> {
  const { executor, scope } = calls;
  const base = countedAs("var", name);
  const cell = new VariableCell<T>(name, {
    limitBytes: executor.settings.payloadBytesMax,
    enter: (call) => {
      executor.enter(call);
    },
    assign: (work, hooks) => calls.create(base, { name, work, hooks }).promise,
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
  return calls.create(base, { name, work, hooks: { map } }).promise as Promise<ReplicatedVar<T>>;
}

function deepFreeze(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  // Object.freeze refuses views that have elements.
  if (ArrayBuffer.isView(value)) return value;
  for (const part of Object.values(value)) deepFreeze(part);
  return Object.freeze(value);
}
