/**
 * ForkMemory holds what a fork knows about the time after its fork point: the outcomes that it keeps, and the attempts that may have run.
 *
 * A kept outcome is an event of the fork's history that another run made. The function may reach its operation only after other operations
 * have run again, or never. So it is buffered until the operation exists, and then settles it in a turn of its own, before anything is
 * dispatched.
 *
 * Invariant: buffered outcomes whose operations exist are delivered in the order of the history.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { CancelledError, ForkMismatchError } from "../../errors/index.ts";
import { compensatedSaga } from "../../model/base/operation-key.ts";
import type { ForkInheritance, ForkOrigin, Outcome } from "../../model/commands/command.ts";
import { keyOwnerIn, shapeOf } from "../../model/commands/fork-checks.ts";
import type { RunEvent } from "../../model/history-event.ts";
import type { RunExecutor } from "./executor.ts";
import { ForkCheck, type Mismatch } from "./fork-check.ts";
import type { Operation, OperationOptions } from "./operation.ts";
import type { Scope } from "./scope.ts";
import { WORK_KINDS } from "./work-kinds.ts";

/** A call of an update handler that the fork may have to stop. */
interface HandlerCall {
  readonly scope: Scope;
  /** The operations that it has created through an outer context. */
  readonly outside: Operation[];
  /** Set once it may create no more of them. */
  stoppedBy?: CancelledError;
}

/** The call that the running code belongs to. It slows all promises, so it is on only while in use. */
const CURRENT_CALL = new AsyncLocalStorage<HandlerCall>();
let callsInProgress = 0;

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
  /** The calls in progress, by the paths of their scopes. */
  readonly #calls = new Map<string, HandlerCall>();
  readonly #executor: RunExecutor;
  readonly #copiedThrough: number;
  readonly #keyOwnerOf: (key: string) => Uint8Array | undefined;
  /** Null if the fork has nothing to check. */
  readonly check: ForkCheck | null;
  /** Seq of the first kept event, or of the first that is not copied. A fork from there keeps no result. */
  #keptFrom: number;
  #mismatch: Mismatch | null = null;
  /** Shapes of the keys that were warned of. */
  readonly #warned = new Set<string>();
  readonly #owners: ForkOrigin["dice"];
  readonly #interrupted: ReadonlySet<string>;
  /** By key. A child has two: its start and its end. */
  readonly #buffered = new Map<string, RunEvent[]>();
  /** Keys of buffered outcomes whose operations may exist. */
  readonly #due = new Set<string>();

  constructor(executor: RunExecutor, origin: ForkOrigin, inherited: ForkInheritance) {
    this.inherited = inherited;
    this.undone = new Set(inherited.undone);
    this.#executor = executor;
    this.#keyOwnerOf = keyOwnerIn(inherited.keyOwners);
    this.check = inherited.checks
      ? new ForkCheck(executor, inherited.checks, origin.copiedThrough)
      : null;
    this.#keptFrom = origin.copiedThrough + 1;
    this.#owners = origin.dice;
    this.#copiedThrough = origin.copiedThrough;
    this.#interrupted = new Set(inherited.interrupted);
  }

  /** True while an outcome waits for the operation with this key. */
  buffers(key: string): boolean {
    return this.#buffered.has(key);
  }

  /** True if this fork or one before it has given a step a new idempotency key. */
  renews(key: string): boolean {
    return this.#keyOwnerOf(key) !== this.#keyOwnerOf("");
  }

  /** Returns the answer of an update that the fork drops; undefined for any other. */
  keptAnswer(key: string): Outcome | undefined {
    const command = this.#buffered.get(key)?.[0]?.command;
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

  /** Buffers an event if it is kept. */
  maybeBuffer(event: RunEvent, key: string): boolean {
    if (!this.isKept(event, key)) return false;
    this.#keptFrom = Math.min(this.#keptFrom, event.seq);
    this.#buffered.set(key, [...(this.#buffered.get(key) ?? []), event]);
    if (this.#executor.operations.get(key) !== undefined) this.#due.add(key);
    const path = compensatedSaga(key);
    if (path !== undefined && this.undone.has(path))
      this.#executor.cleanUp.cancelSaga(path, this.undoneError);
    const { command } = event;
    if (command.type !== "UpdateCompleted") return true;
    const call = this.#calls.get(`${key}/`);
    if (call !== undefined) this.#stop(call);
    else if (command.outcome.type === "failure")
      this.#executor.signals.dropWaiting(command.requestId);
    return true;
  }

  /** Calls an update handler, unless it has failed in the run before. With a kept result it is cancelled from the start. */
  async callHandler(scope: Scope, handle: () => unknown): Promise<unknown> {
    const kept = this.keptAnswer(scope.path.slice(0, -1));
    if (kept?.type === "failure") return undefined;
    if (kept === undefined && this.#executor.consumedThrough > this.#copiedThrough) return handle();
    const call = { scope, outside: [] };
    this.#calls.set(scope.path, call);
    if (kept !== undefined) this.#stop(call);
    callsInProgress += 1;
    try {
      return await CURRENT_CALL.run(call, handle);
    } finally {
      this.#calls.delete(scope.path);
      callsInProgress -= 1;
      if (callsInProgress === 0) CURRENT_CALL.disable();
    }
  }

  /** Called with each new operation. Notes one that a handler has created through an outer context. */
  created(operation: Operation): void {
    const { key, work } = operation;
    if (WORK_KINDS[work.type].hasEffect) this.check?.created(operation);
    const call = CURRENT_CALL.getStore();
    if (call === undefined || this.#calls.get(call.scope.path) !== call) return;
    if (key.startsWith(call.scope.path) || operation.isInner || WORK_KINDS[work.type].isMarker)
      return;
    if (work.type === "assign" || this.buffers(key)) return;
    if (call.stoppedBy === undefined) call.outside.push(operation);
    else this.#executor.operations.cancelOne(operation, call.stoppedBy);
  }

  /** Cancels a handler as the run before did. Its outer operations go on if one has had an effect. */
  #stop(call: HandlerCall): void {
    const { operations } = this.#executor;
    const error = new CancelledError({ what: "The update", reason: "it ended before this fork" });
    const waitsInside = [...operations.pending()].some(({ key }) =>
      key.startsWith(call.scope.path),
    );
    operations.cancel(call.scope, error);
    if (call.outside.some(({ hasEffect }) => hasEffect)) return;
    call.stoppedBy = error;
    // If it waits in its own scope, the function may be waiting for the others.
    if (!waitsInside) for (const operation of call.outside) operations.cancelOne(operation, error);
  }

  /** Called before an operation is created. A step gets what is known of its attempts in the runs before. */
  creating(options: OperationOptions): OperationOptions {
    const { key, work } = options;
    // The function computes a plain first value of a variable again.
    if (work.type === "assign" && work.requestId === undefined) this.#buffered.delete(key);
    if (this.#buffered.has(key)) this.#due.add(key);
    if (work.type !== "step") return options;
    const { runId, consumedThrough } = this.#executor;
    const owner = this.#keyOwnerOf(key);
    const isRenewed = owner !== undefined && Buffer.compare(owner, runId) === 0;
    const { startedBefore, pendingBefore = 0 } = this.inherited;
    // Each start of an atMostOnce step has a record.
    const before = Math.max(startedBefore, work.settings.isAtMostOnce ? 0 : pendingBefore);
    const wasPending = consumedThrough < before && !isRenewed;
    const mayHaveRun = wasPending || this.#interrupted.has(key);
    return { ...options, work: { ...work, keyRunId: owner, mayHaveRun } };
  }

  /** Removes and returns the oldest buffered outcome whose operation is pending; null if there is none. Blocks the run at a mismatch. */
  take(): RunEvent | null {
    const mismatch = (this.#mismatch ??= this.check?.check() ?? null);
    if (mismatch !== null) {
      // The other nodes need the marker's record to get here too. Nothing else is dispatched before it.
      if (this.#executor.patches?.hasUnrecorded) return null;
      const { workflowId } = this.#executor.run;
      this.#executor.block(
        new ForkMismatchError({ workflowId, ...mismatch, from: this.#keptFrom }),
      );
      return null;
    }
    let oldest: { readonly key: string; readonly event: RunEvent } | null = null;
    for (const key of this.#due) {
      const event = this.#buffered.get(key)?.[0];
      if (event === undefined || this.#executor.operations.get(key) === undefined)
        this.#due.delete(key);
      else if (oldest === null || event.seq < oldest.event.seq) oldest = { key, event };
    }
    if (oldest === null) return null;
    const rest = this.#buffered.get(oldest.key)?.slice(1) ?? [];
    if (rest.length === 0) this.#buffered.delete(oldest.key);
    else this.#buffered.set(oldest.key, rest);
    if (this.check?.isUndecided(oldest.key) === true) this.#warn(oldest.key);
    return oldest.event;
  }

  /** Called when a saga compensates. It knows only the compensations of the steps that its function has reached. */
  undoing({ path }: Scope): void {
    for (const [key, [event]] of this.#buffered) {
      const command = event?.command;
      if (command?.type !== "Checkpoint" || command.outcome.type !== "value") continue;
      if (!key.startsWith(path) || !key.includes("step:") || compensatedSaga(key) !== undefined)
        continue;
      this.#executor.logger.warn(
        { key },
        "a fork undoes a saga before it has reached a step of the old run; that step is not compensated",
      );
    }
  }

  /** Warns once for the calls of a loop. */
  #warn(key: string): void {
    if (this.#warned.has(shapeOf(key))) return;
    this.#warned.add(shapeOf(key));
    this.#executor.logger.warn(
      { key },
      "a fork uses the result of a step from after the failure, which does not run again; choose with afterFailure",
    );
  }
}
