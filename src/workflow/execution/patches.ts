/**
 * Patches answers `ctx.patched`: whether a run takes the branch that was added to the code later.
 *
 * Invariant: a run has one answer per marker, in all scopes, and the history determines it: either an event `patch:id` records it, or the
 * next event is one that only the old branch produces. A marker that the code does not ask for has no effect, so it can be removed from
 * the code.
 */
import type { Outcome } from "../../model/command.ts";
import { operationKey } from "../../model/operation-key.ts";
import { decodePayload } from "../../model/payload-codec.ts";
import type { RunExecutor } from "./executor.ts";
import type { Operation } from "./operation.ts";
import { Scope } from "./scope.ts";

const PREFIX = "patch:";

/** True for the keys of markers. */
export function isPatchKey(key: string): boolean {
  return key.startsWith(PREFIX);
}

/** The markers of one run on this node. */
export class Patches {
  readonly #executor: RunExecutor;
  /** By key; most runs have none. */
  #answers: Map<string, boolean> | null = null;
  #open: Map<string, Operation> | null = null;

  constructor(executor: RunExecutor) {
    this.#executor = executor;
  }

  /** True while the function waits for an answer. */
  get isOpen(): boolean {
    return this.#open !== null && this.#open.size > 0;
  }

  /** `ctx.patched`. */
  isPatched(id: string): Promise<boolean> {
    const executor = this.#executor;
    const key = operationKey("", { kind: "patch", name: id, count: null });
    const known = this.#answers?.get(key);
    if (known !== undefined) return executor.trackListeners(Promise.resolve(known));
    const asked = this.#open?.get(key);
    if (asked !== undefined) return asked.promise as Promise<boolean>;
    const operation = executor.create({
      key,
      name: id,
      // Shielded, because the clean-up code of a cancelled run may be patched too.
      scope: new Scope(executor.operations.root, { segment: PREFIX, isShielded: true }),
      work: { type: "patch" },
      calledAt: executor.now,
      hooks: { map: (isPatched) => this.#answer(key, isPatched === true) },
    });
    this.#open ??= new Map();
    this.#open.set(key, operation);
    return operation.promise as Promise<boolean>;
  }

  /** Records an answer from the history that the function has not asked for yet. */
  learn(key: string, outcome: Outcome): void {
    if (outcome.type === "value") this.#answer(key, decodePayload(outcome.payload, key) === true);
  }

  /** Answers the first open marker with false, because the history continues on the old branch. Returns false if none is open. */
  takeOldBranch(): boolean {
    for (const [key, operation] of this.#open ?? []) {
      this.#executor.operations.release(operation);
      operation.resolve(this.#answer(key, false));
      return true;
    }
    return false;
  }

  /** The first answer holds. */
  #answer(key: string, isPatched: boolean): boolean {
    this.#open?.delete(key);
    this.#answers ??= new Map();
    const answer = this.#answers.get(key) ?? isPatched;
    this.#answers.set(key, answer);
    return answer;
  }
}
