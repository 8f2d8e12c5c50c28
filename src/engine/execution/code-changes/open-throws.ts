/**
 * OpenThrows blocks a run whose replay throws at a point that the run has already passed. Otherwise
 * a deployment with a bug would fail the run or undo its sagas, and rolling the deployment back
 * would not help.
 *
 * A throw is *open* while the engine acts on it: it fails the run or an update, or undoes a saga.
 * Before the leader dispatches anything for it, the run is blocked if the state shows that earlier
 * code got further:
 *
 * - the state has an operation that the function has not created, or
 * - the run was suspended at this event, although the throw leaves work to do.
 *
 * The engine cannot see an error while it is in the workflow's own `catch` or `finally`. The throw
 * of a graph node is *handled* if it goes to `onFailure` or becomes a dead letter. Handled throws
 * are checked too, until the run is live on this node.
 *
 * A graph that fails at a *missing* node is the reverse case: earlier code has named that node, so
 * the run is blocked unless the state shows that a leader has started to undo it, as leaders
 * through 0.5.0 do.
 *
 * Invariant: the code that wrote the history is never blocked. It has created every operation that
 * the state knows, and it was suspended only when it had no end to propose and no step to start.
 */

import { CancelledError } from "../../../errors/index.ts";
import type { ActiveRun } from "../../../machine/base/effects.ts";
import { isUnadopted } from "../../../machine/forks/adoption.ts";
import { deferredAfter } from "../../../machine/operations/queues.ts";
import { compensatedSaga, isEngineKey } from "../../../model/base/operation-key.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import type { Command } from "../../../model/commands/command.ts";
import { isInstance } from "../../../model/failures/thrown.ts";
import type { CheckpointQueue } from "../base/checkpoint-queue.ts";
import type { ExecutorState } from "../base/executor-state.ts";
import { isHalted } from "../base/executor-state.ts";
import type { RunPause } from "../base/run-pause.ts";
import type { RunProgress } from "../base/run-progress.ts";
import type { Operation } from "../operations/operation.ts";
import type { Operations } from "../operations/operation-table.ts";
import { WORK_KINDS } from "../operations/work-kinds.ts";
import type { Patches } from "./patches.ts";

/** What is compared with a throw: the run's state, and how far its function has got. */
export interface ThrowsHost {
  readonly run: ActiveRun;
  readonly state: ExecutorState;
  readonly isInTurn: boolean;
  readonly consumedThrough: number;
  readonly progress: Pick<RunProgress, "state" | "isEvicted">;
  readonly pause: Pick<RunPause, "stopsSteps" | "defersEvents">;
  readonly events: Pick<CheckpointQueue, "find">;
  readonly operations: Pick<Operations, "pending" | "isCreated">;
  readonly patches: Pick<Patches, "isOpen" | "isGuessing" | "hasUnrecorded"> | null;
  readonly call: {
    readonly rules: ReplayRules;
    readonly isCleaningUp: boolean;
    readonly ending: { readonly type: Command["type"] } | null;
    readonly fork: { buffers(key: string): boolean } | null;
  };
  readonly owner: { hasToCleanUp?(run: ActiveRun): boolean };
  divergence(seq: number, key: string, cause?: Thrown): Error;
  block(error: unknown): void;
}

/** An error that the engine acts on. */
export interface Thrown {
  readonly error: unknown;
  /**
   * Set to the key of an update's answer if its handler threw here, but succeeded according to the
   * history. That blocks the run.
   */
  answered?: string;
}

/** An error that a graph has handled, in the turn of the event `seq`. */
interface Handled extends Thrown {
  readonly seq: number;
}

/** A graph node that a run has named and the code does not have. */
export interface MissingNode extends Thrown {
  /** Name and count, as `ocr#3`. */
  readonly id: string;
  /** True if the graph keeps dead letters, and so is not blocked. */
  readonly becomesDeadLetter?: boolean;
}

/** Collects the throws of one executor, and compares them with the run's state between turns. */
export class OpenThrows {
  readonly #executor: ThrowsHost;
  /** The open throws, oldest first. */
  readonly all: Set<Thrown> = new Set();
  /**
   * The latest handled throw of each graph node, by the prefix of that node's keys, so that a
   * missing operation can be traced to it.
   */
  readonly handled: Map<string, Handled> = new Map();
  /**
   * The missing node at which the graph has failed, and the operations that were pending then. Null
   * once the undo is known to have started.
   */
  #missing: { readonly node: MissingNode; readonly earlier: ReadonlySet<Operation> } | null = null;

  constructor(executor: ThrowsHost) {
    this.#executor = executor;
  }

  get first(): Thrown | undefined {
    const [first] = this.all;
    return first;
  }

  /**
   * True if a throw cannot be checked yet, because unconsumed events may still make the function
   * create the operations that the state has. The leader dispatches nothing meanwhile.
   */
  get isUndecided(): boolean {
    const { consumedThrough, run } = this.#executor;
    const hasThrown = this.all.size + this.handled.size > 0 || this.#missing !== null;
    // The function of a paused run or a queued fork consumes no event after `deferredAfter`.
    return hasThrown && consumedThrough < (deferredAfter(run) ?? run.lastSeq);
  }

  /**
   * True if the leader must not record the run as suspended, because a replay would take an open
   * throw at a suspension for a divergence. The exception is the wait between two attempts of a
   * compensation, whose failed attempt proves that the throw is not new. Applies from replay rules
   * 3 on.
   */
  get isUnrecorded(): boolean {
    const { call, operations, pause } = this.#executor;
    if (this.all.size === 0 || pause.stopsSteps || !call.rules.suspendsWithoutThrows) return false;
    return ![...operations.pending()].some(
      ({ key, hasFailedAttempt }) => hasFailedAttempt && compensatedSaga(key) !== undefined,
    );
  }

  /**
   * Opens the handled throw of the graph node that should have created `key`, as the cause of a
   * divergence. Returns false if there is none.
   */
  reopenFor(key: string): boolean {
    const found = [...this.handled].find(([prefix]) => key.startsWith(prefix));
    if (found !== undefined) this.all.add(found[1]);
    return found !== undefined;
  }

  /**
   * Opens a throw, unless the error is a cancellation. The caller deletes it from `all` if the run
   * continues after it.
   */
  open(error: unknown): Thrown {
    const thrown = { error };
    if (!isInstance(error, CancelledError)) this.all.add(thrown);
    return thrown;
  }

  openMissing(node: MissingNode): void {
    this.#missing = { node, earlier: new Set(this.#executor.operations.pending()) };
  }

  /**
   * Returns the missing node at which the graph has failed, or null if an operation that the
   * failure has led to has a row or an event.
   */
  checkMissing(hasRow: (key: string) => boolean): MissingNode | null {
    if (this.#missing === null) return null;
    const { node, earlier } = this.#missing;
    const { operations, events } = this.#executor;
    for (const operation of operations.pending()) {
      const { key, stoppedBy } = operation;
      if (earlier.has(operation) || stoppedBy !== null) continue;
      if (hasRow(key) || events.find(({ command }) => "key" in command && command.key === key))
        return (this.#missing = null);
    }
    return node;
  }

  /** Returns the error that blocks a run because of a missing node. */
  errorFor(node: MissingNode): Error {
    return this.#executor.divergence(this.#executor.consumedThrough + 1, node.id, node);
  }

  /**
   * Blocks the run, and returns true, if its function has thrown where the state shows that the run
   * got further.
   */
  maybeBlock(): boolean {
    const { state, isInTurn, consumedThrough } = this.#executor;
    if (isHalted(state) || isInTurn) return false;
    const key = this.#contradiction();
    if (key !== null) this.#executor.block(this.#executor.divergence(consumedThrough + 1, key));
    return key !== null || this.#maybeBlockMissing();
  }

  #maybeBlockMissing(): boolean {
    const { run, progress } = this.#executor;
    const node = this.checkMissing((key) => run.pending(key) !== undefined);
    // A replay in memory counts as evicted. It sees no rows and undoes nothing, so its caller
    // decides.
    if (node === null || progress.isEvicted) return false;
    if (progress.state !== "live" && this.isUndecided) return false;
    this.#executor.block(this.errorFor(node));
    return true;
  }

  /**
   * Looks for evidence that the run got past the throw. Returns the key of an operation that shows
   * it, "" if the run's suspension shows it, or null if nothing does. Called between turns.
   */
  #contradiction(): string | null {
    const { run, operations, call, patches, progress, owner } = this.#executor;
    for (const { answered } of this.all) if (answered !== undefined) return answered;
    const hasHandled = this.handled.size > 0 && progress.state !== "live";
    if (this.all.size === 0 && !hasHandled) return null;
    if (patches?.isGuessing || patches?.isOpen || this.#isQueued()) return null;
    // A live run has caught up with its state, so a throw is new. The exception is a run that went
    // live while it waited for a marker's answer: the code after the marker has not been compared
    // with the state yet.
    const isLive = progress.state === "live";
    if (isLive && !owner.hasToCleanUp?.(run) && !patches?.hasUnrecorded) return null;
    // Set if the missing operation belongs to no graph node that has thrown. The code then differs
    // in some other way than by these throws.
    let isElsewhere = false;
    for (const operation of !isLive && this.isUndecided ? [] : run.pendingOperations()) {
      const { key } = operation;
      const isOwn = !isEngineKey(key) && !isUnadopted(operation) && !call.fork?.buffers(key);
      if (!isOwn || operations.isCreated(key)) continue;
      if (this.all.size > 0 || this.reopenFor(key)) return key;
      isElsewhere = true;
    }
    // The suspension of a paused run is no evidence, because such a run is suspended even if it has
    // work to do.
    const { consumedThrough, pause } = this.#executor;
    if (consumedThrough !== run.suspendedThrough || pause.stopsSteps || isElsewhere) return null;
    if (this.all.size > 0) return this.isUnrecorded || this.#hasWork() ? "" : null;
    const handled = [...this.handled.values()].find((one) => this.#hasLedToWork(one));
    if (handled !== undefined) this.all.add(handled);
    return handled === undefined ? null : "";
  }

  /**
   * True if a handled throw has ended the function or led to a call that has not been tried. No
   * leader would have suspended the run then.
   */
  #hasLedToWork({ seq }: Handled): boolean {
    const { call, consumedThrough, operations } = this.#executor;
    if (call.ending !== null) return seq === consumedThrough;
    return [...operations.pending()].some(
      ({ work, turnSeq, hasFailedAttempt }) =>
        turnSeq === seq && WORK_KINDS[work.type].hasEffect && !hasFailedAttempt,
    );
  }

  /**
   * True for a fork before its admission. It is marked as suspended although no leader has executed
   * it, so its state is no evidence.
   */
  #isQueued(): boolean {
    const { run, pause, events } = this.#executor;
    if (pause.defersEvents) return run.pauseSeq === null;
    return run.is("queuedFork") && events.find((one) => one.command.type === "Admit") !== undefined;
  }

  /** True if a throw has left work that the leader does before it suspends a run. */
  #hasWork(): boolean {
    const { call, operations } = this.#executor;
    if (call.ending?.type === "RunFail") return true;
    return [...operations.pending()].some(({ key, work, stoppedBy, hasFailedAttempt }) => {
      if (work.type === "assign") return work.requestId !== undefined;
      if (work.type === "markerRecord") return call.isCleaningUp;
      return stoppedBy !== null || (compensatedSaga(key) !== undefined && !hasFailedAttempt);
    });
  }
}
