/**
 * ForkMemory holds what a fork knows about the time after its fork point: the outcomes that it keeps, and the attempts that may have run.
 *
 * A kept outcome is an event of the fork's history that another run made. The function may reach its operation only after other operations
 * have run again, or never. So it is held until the operation exists, and then settles it in a turn of its own, before anything is
 * dispatched.
 *
 * Invariant: held outcomes whose operations exist are delivered in the order of the history.
 */
import { CancelledError } from "../../errors/index.ts";
import { compensatedSaga, pathsAround } from "../../model/base/operation-key.ts";
import type { ForkInheritance, ForkOrigin, Outcome } from "../../model/commands/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { RunExecutor } from "./executor.ts";
import type { OperationOptions } from "./operation.ts";
import type { Scope } from "./scope.ts";

/** The memory of one fork on this node. */
export class ForkMemory {
  readonly inherited: ForkInheritance;
  /** Paths of the sagas that the run before undid. They must not go on, although their cause may take longer in the fork. */
  readonly undone: ReadonlySet<string>;
  /** The error that ends those sagas. */
  readonly undoneError: CancelledError = new CancelledError({
    what: "The saga",
    reason: "the run before this fork undid it",
  });
  /** The scopes of the update handlers in progress, by the key of their answer. */
  readonly handlers: Map<string, Scope> = new Map();
  readonly #executor: RunExecutor;
  /** Position of each path in `keyOwners`. */
  readonly #keyOwnerAt: ReadonlyMap<string, number>;
  readonly #owners: ForkOrigin["dice"];
  readonly #interrupted: ReadonlySet<string>;
  /** By key. A child has two: its start and its end. */
  readonly #held = new Map<string, RunEvent[]>();
  /** Keys of held outcomes whose operations may exist. */
  readonly #due = new Set<string>();

  constructor(executor: RunExecutor, { dice }: ForkOrigin, inherited: ForkInheritance) {
    this.inherited = inherited;
    this.undone = new Set(inherited.undone);
    this.#executor = executor;
    this.#keyOwnerAt = new Map(inherited.keyOwners.map(({ path }, at) => [path, at]));
    this.#owners = dice;
    this.#interrupted = new Set(inherited.interrupted);
  }

  /** True while an outcome waits for the operation with this key. */
  holds(key: string): boolean {
    return this.#held.has(key);
  }

  /** Returns the answer of an update that the fork drops; undefined for any other. */
  keptAnswer(key: string): Outcome | undefined {
    const command = this.#held.get(key)?.[0]?.command;
    return command?.type === "UpdateCompleted" ? command.outcome : undefined;
  }

  /** True if a marker must be false, because the run before got past it without the new code, and an effect of that branch is kept. */
  staysUnpatched(key: string): boolean {
    const { retracesUntil, patched } = this.inherited;
    if (retracesUntil === "" || patched.includes(key)) return false;
    return !this.#executor.operations.isCreated(retracesUntil);
  }

  /** True for a kept outcome, or the settlement of a promise that the function has not made yet. */
  isKept({ seq, command }: RunEvent, key: string): boolean {
    const { runId, operations } = this.#executor;
    const owner = this.#owners.find(({ before }) => seq <= before)?.runId ?? runId;
    return "runId" in command
      ? Buffer.compare(command.runId, owner) !== 0
      : !operations.isCreated(key);
  }

  /** Holds an event if it is kept. */
  maybeHold(event: RunEvent, key: string): boolean {
    if (!this.isKept(event, key)) return false;
    this.#held.set(key, [...(this.#held.get(key) ?? []), event]);
    if (this.#executor.operations.get(key) !== undefined) this.#due.add(key);
    const path = compensatedSaga(key);
    if (path !== undefined && this.undone.has(path))
      this.#executor.cleanUp.cancelSaga(path, this.undoneError);
    if (event.command.type === "UpdateCompleted") this.#dropUpdate(key, event.command.requestId);
    return true;
  }

  /** Cancels the handler of an update as the run before did, or keeps it from being called. */
  #dropUpdate(key: string, requestId: Uint8Array): void {
    const { signals, operations } = this.#executor;
    const scope = this.handlers.get(key);
    const cause = { what: "The update", reason: "it failed in the run before this fork" };
    if (scope === undefined) signals.dropWaiting(requestId);
    else operations.cancel(scope, new CancelledError(cause));
  }

  /** Called before an operation is created. A step gets what is known of its attempts in the runs before. */
  creating(options: OperationOptions): OperationOptions {
    const { key, work } = options;
    // The function computes a plain first value of a variable again.
    if (work.type === "assign" && work.requestId === undefined) this.#held.delete(key);
    if (this.#held.has(key)) this.#due.add(key);
    if (work.type !== "step") return options;
    const { runId, consumedThrough } = this.#executor;
    const places = [key, ...pathsAround(key)].map((path) => this.#keyOwnerAt.get(path) ?? -1);
    const owner = this.inherited.keyOwners[Math.max(...places)]?.runId;
    const isRenewed = owner !== undefined && Buffer.compare(owner, runId) === 0;
    const wasPending = consumedThrough < this.inherited.startedBefore && !isRenewed;
    const mayHaveRun = wasPending || this.#interrupted.has(key);
    return { ...options, work: { ...work, keyRunId: owner, mayHaveRun } };
  }

  /** Removes and returns the oldest held outcome whose operation is pending; null if there is none. */
  take(): RunEvent | null {
    let oldest: { readonly key: string; readonly event: RunEvent } | null = null;
    for (const key of this.#due) {
      const event = this.#held.get(key)?.[0];
      if (event === undefined || this.#executor.operations.get(key) === undefined)
        this.#due.delete(key);
      else if (oldest === null || event.seq < oldest.event.seq) oldest = { key, event };
    }
    if (oldest === null) return null;
    const rest = this.#held.get(oldest.key)?.slice(1) ?? [];
    if (rest.length === 0) this.#held.delete(oldest.key);
    else this.#held.set(oldest.key, rest);
    return oldest.event;
  }
}
