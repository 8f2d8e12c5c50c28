/**
 * GraphSupport gives the interpreter of a graph what the context does not show: this node's settings and listeners, the deferring of steps, and
 * the clean-up of sagas. Under replay rules 2 a graph is a saga whose scope is the whole run.
 *
 * Invariants: nothing that is local to this node decides which operations a graph creates. No event is emitted twice in one process,
 * however often the run is replayed, and none for history that this node had before it loaded the run.
 */

import type { StepFn, StepOptions } from "../../../api/context.ts";
import type { Metadata } from "../../../api/description.ts";
import type { GraphNodeEvents } from "../../../api/events.ts";
import { CancelledError, SagaFailedError } from "../../../errors/index.ts";
import { escapeName } from "../../../model/base/operation-key.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import { INHERITED_CHILD_PREFIX, type Outcome } from "../../../model/commands/command.ts";
import { failureOf, isInstance } from "../../../model/failure.ts";
import { encodePayload } from "../../../model/values/payload-codec.ts";
import { SagaCleanUp } from "../clean-up.ts";
import type { DeadLettersNote } from "../executor.ts";
import type { ChildrenChoice } from "../node-children.ts";
import type { Operation } from "../operation.ts";
import { type NodeKeys, RetriedKeys } from "../retried-keys.ts";
import { countedAs, type Scope, scopeSegment } from "../scope.ts";
import type { GraphHost } from "./context-host.ts";
import { SagaRun, type UndoHooks } from "./saga.ts";
import { runScope } from "./scope-and-map.ts";
import { ScopeOperations } from "./scope-operations.ts";

type EventName = keyof GraphNodeEvents;

/** The runtime's event hub. */
export interface GraphEventSink {
  has(name: EventName): boolean;
  emit(name: EventName, event: GraphNodeEvents[EventName]): void;
}

/** Returns true if any event of graph nodes has a listener. */
export function hasGraphListener(sink: GraphEventSink): boolean {
  return (
    sink.has("graphNodeStarted") || sink.has("graphNodeCompleted") || sink.has("graphNodeFailed")
  );
}

/** How a graph is undone. */
export interface GraphUndo extends Omit<UndoHooks, "left"> {
  readonly cause: unknown;
  /** False if no node with a compensation has succeeded or is running. */
  readonly mayCompensate: boolean;
  /** True if an earlier run may have passed children on. */
  readonly hasInherited: boolean;
  /** Returns the compensations, oldest first. Called once no node is running. */
  compensations(): Iterable<[name: string, fn: StepFn<void>, options: StepOptions, undoes: string]>;
}

/** Interval at which the leader checks whether inherited children have ended, in ms. Their ends are not events. */
const CHILDREN_CHECK_MS = 250;

/** Support for the interpreter of one executor. */
export class GraphSupport {
  readonly #executor: GraphHost;
  /** Null until a node runs that may be retried as a dead letter. */
  retriedKeys: RetriedKeys | null = null;
  /** Set while the state may not reflect the graph's dead letters. Followers set it too, because they may become the leader. */
  readDeadLetters: (() => DeadLettersNote | null) | null = null;
  /** The steps that `defer` keeps from starting. */
  readonly #deferred = new Set<Operation>();
  readonly #calls: ScopeOperations;
  /** Null under replay rules 0 and 1. */
  readonly #cleanUp: SagaCleanUp | null;
  #count = 0;

  constructor(executor: GraphHost) {
    this.#executor = executor;
    const { root } = executor.operations;
    this.#calls = new ScopeOperations(executor, root);
    this.#cleanUp = this.rules.waitsForCleanUp ? new SagaCleanUp(executor, root) : null;
    // The interpreter notices the cancellation that comes with it.
    this.#cleanUp?.interrupted.catch(() => {});
  }

  /** The option `graphNodeConcurrency`; undefined for no limit. */
  get nodeConcurrency(): number | undefined {
    return this.#executor.settings.graphNodeConcurrency;
  }

  get payloadBytesMax(): number {
    return this.#executor.settings.payloadBytesMax;
  }

  /** Share of its limit that the history has reached. */
  get historyRatio(): number {
    const { consumedThrough, events, call } = this.#executor;
    const { historyEventsMax, historyBytesMax } = call.historyLimits;
    const ratio = (consumedThrough + 1) / (historyEventsMax || Infinity);
    return Math.max(ratio, events.historyBytes / (historyBytesMax || Infinity));
  }

  /** Limit of the history in bytes; 0 for none. */
  get historyBytesMax(): number {
    return this.#executor.call.historyLimits.historyBytesMax;
  }

  /** The run's replay rules. */
  get rules(): ReplayRules {
    return this.#executor.call.rules;
  }

  /** True while continuing as new would lose a clean-up or its error. */
  get isCleaningUp(): boolean {
    if (this.#cleanUp === null) return false;
    const { call, cleanUp } = this.#executor;
    if (call.isCleaningUp || cleanUp.failure !== null || this.#cleanUp.sagas.size > 0) return true;
    return [...this.#cleanUp.operations].some(({ scope }) => scope.cancelledBy !== null);
  }

  /** True while a child of this run has not ended. */
  get hasChildren(): boolean {
    return [...this.#executor.operations.pending()].some(({ onCancel }) => onCancel !== null);
  }

  /** Creates the step of a node. One with a compensation is retried after the graph has failed, because the compensation needs its result. */
  step<T>(
    name: string,
    fn: StepFn<T>,
    options: StepOptions | undefined,
    isUndoable: boolean,
  ): Promise<T> {
    const { steps, settings } = this.#executor;
    let plain = steps.work("ctx.step", fn, options);
    if ((settings.wrapStep ?? settings.interceptStep) !== undefined)
      plain = { ...plain, isGraphNode: true };
    const work =
      isUndoable && this.#cleanUp !== null ? { ...plain, inSaga: "undoable" as const } : plain;
    return this.#calls.create(countedAs("step", name), { name, work }).promise as Promise<T>;
  }

  /** Has the next step or scope of a node use and update `keys`, until the returned function is called. */
  useKeys(kind: "step" | "scope", name: string, keys: NodeKeys): () => void {
    const { running } = (this.retriedKeys ??= new RetriedKeys());
    const segment = scopeSegment(name, this.#calls.scope.count(countedAs(kind, name), 0));
    const head = kind === "step" ? `step:${segment}` : segment;
    running.set(head, keys);
    return () => running.delete(head);
  }

  /** Calls `scope`, which opens that of a `flow` node. A retried node takes over its earlier children, or is refused. */
  flow<T>(
    name: string,
    choice: ChildrenChoice | undefined,
    scope: (abortSignal?: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const head = scopeSegment(name, this.#calls.scope.count(countedAs("scope", name), 0));
    return this.retriedKeys?.openChildren(head, choice, this.#executor)?.run(scope) ?? scope();
  }

  /** True while the function consumes the events that a pause has deferred. */
  get isInPause(): boolean {
    return this.#executor.pause.isInPause;
  }

  /** Has the leader call `check` and record its verdict, once in a run. Rejects with what it throws. Is not cancelled with the run. */
  check(check: () => void): Promise<unknown> {
    const decide = (): Outcome => {
      try {
        check();
        return { type: "value", payload: encodePayload(undefined, { field: "", limitBytes: 100 }) };
      } catch (error) {
        return { type: "failure", failure: failureOf(error) };
      }
    };
    const { operations, events } = this.#executor;
    const [name, scope] = ["raftwork:result", operations.root.unbound()];
    const key = `${countedAs("condition", name)}#0`;
    const work = { type: "verdict", decide } as const;
    return this.#executor.create({ key, name, scope, work, calledAt: events.now }).promise;
  }

  /** Index of the last event consumed. */
  get eventIndex(): number {
    return this.#executor.consumedThrough;
  }

  /** Returns the run's pending operations. */
  pending(): Iterable<Operation> {
    return this.#executor.operations.pending();
  }

  /** Has the leader call `read` after this turn, and record its result in the state. The leader passes null when it does so. */
  noteDeadLetters(read: (() => DeadLettersNote | null) | null): void {
    this.readDeadLetters = read;
  }

  /** Key of the operation that was created last. */
  get lastKey(): string {
    return this.#executor.operations.lastKey ?? "";
  }

  /** Applies the application's interceptors to a function. */
  wrap(fn: StepFn<unknown>): StepFn<unknown> {
    return this.#executor.settings.wrapStep?.(fn) ?? fn;
  }

  /** Returns a function that calls a node, or its mock in a test, with `args` and inside the interceptors. */
  nodeCall(name: string, execute: (...args: never) => unknown, args: unknown[]): StepFn<unknown> {
    const wrap = (fn: typeof execute | StepFn<unknown>): StepFn<unknown> =>
      this.wrap(() => Reflect.apply(fn, undefined, args));
    return (
      this.#executor.settings.interceptStep?.(name, execute as StepFn<unknown>, wrap) ??
      wrap(execute)
    );
  }

  /** Shows the metadata of the graph's input over that of the run. */
  showMetadata(metadata: Metadata): void {
    if (Object.keys(metadata).length === 0) return;
    const { own, startsNoHandler = false } = this.#executor.call.metadata ?? {};
    const shown = Object.freeze({ ...own, ...metadata });
    this.#executor.call.setMetadata({ own, shown, startsNoHandler });
  }

  /** Continues the graph as a new run, and returns the error that ends the function. @throws {PayloadTooLargeError} */
  renew(input: unknown): Error {
    return this.#executor.continuation.renew(input);
  }

  /** Undoes the graph like a saga. @throws {SagaFailedError} when something could not be undone. */
  async undo(graph: GraphUndo): Promise<void> {
    const { operations, run, call, cleanUp } = this.#executor;
    const saga = new SagaRun(run.workflowName, null, this.rules);
    // With nothing to compensate, no result is needed, so running nodes are aborted.
    if (!graph.mayCompensate && this.#cleanUp?.sagas.size === 0) {
      operations.cancel(
        operations.root,
        new CancelledError({ what: "The graph", reason: "a node has failed" }),
      );
    }
    const left = async (): Promise<void> => {
      if (graph.hasInherited) await this.#cancelInherited();
      for (const [name, ...step] of graph.compensations()) saga.add(this.#calls, name, step);
    };
    this.checkDeferred();
    try {
      await saga.undo(this.#calls, graph.cause, { ...graph, left });
    } catch (error) {
      if (call.isCleaningUp && isInstance(error, SagaFailedError)) cleanUp.failure ??= error;
      throw error;
    }
  }

  /** Called when the graph fails under replay rules 0 and 1, whose undo is no saga. */
  threw(error: unknown): void {
    this.#executor.call.useThrows().open(error);
  }

  /** Called when the flow of a node has thrown. The graph may go on. */
  handled(error: unknown, nodeName: string): void {
    const throws = this.#executor.call.useThrows();
    throws.handled.set(`${escapeName(nodeName)}#`, { error, seq: this.eventIndex });
  }

  /** Called when the graph's function ends. */
  close(): void {
    this.#cleanUp?.close();
  }

  /** Cancels the children of earlier runs by their policies, and waits for their clean-up. Only the leader's state knows them. */
  #cancelInherited(): Promise<unknown> {
    const executor = this.#executor;
    const inherited = (...policies: string[]): string[] =>
      [...executor.run.pendingOperations()]
        .filter(
          ({ key, child }) =>
            key.startsWith(INHERITED_CHILD_PREFIX) &&
            policies.includes(child?.policy.onCancel ?? ""),
        )
        .map(({ key }) => key);
    for (const key of inherited("wait", "try"))
      (executor.operations.cancelledChildren ??= new Set()).add(key);
    const run = (scope: Scope): Promise<unknown> => {
      const work = executor.steps.work("ctx.step", () => {}, undefined);
      const operation = new ScopeOperations(executor, scope).create("step:ended", {
        name: "ended",
        work,
      });
      let isCheckDue = false;
      const check = (): void => {
        isCheckDue = false;
        executor.offerAgain([operation]);
      };
      operation.waitsForGraph = () => {
        if (inherited("wait").length === 0) return false;
        // The gate may ask many times, and one timer for each would multiply.
        if (!isCheckDue) executor.owner.delay(check, CHILDREN_CHECK_MS);
        isCheckDue = true;
        return true;
      };
      return operation.promise;
    };
    return runScope(this.#calls, {
      name: "children",
      run,
      isShielded: true,
      timeoutMs: null,
      isInner: true,
    });
  }

  /**
   * Keeps this node from starting the step that was created last, until `optionsOf` returns its options. The step has no task meanwhile,
   * so it takes no capacity. Only the leader and a worker that is offered the step call `optionsOf`.
   */
  defer(
    optionsOf: () => StepOptions | null,
    role?: { readonly isGate: true; readonly fn: StepFn<unknown> },
  ): void {
    const { operations, steps } = this.#executor;
    const operation = operations.get(operations.lastKey ?? "");
    if (operation?.work.type !== "step") return;
    const { fn, keyRunId, keyOf } = operation.work;
    operation.work = { ...operation.work, ...role };
    this.#deferred.add(operation);
    operation.waitsForGraph = () => {
      // A stopped step does not run, and its task records that.
      if (operation.stoppedBy !== null) return false;
      const options = optionsOf();
      if (options === null) return true;
      operation.work = { ...steps.work("ctx.step", fn, options), keyRunId, keyOf, ...role };
      operation.waitsForGraph = null;
      return false;
    };
  }

  /** Has the leader check the deferred steps again. Bound, so that it is one listener however often it is added. */
  readonly checkDeferred = (): void => {
    if (this.#deferred.size === 0) return;
    for (const operation of this.#deferred) {
      if (operation.isSettled || operation.waitsForGraph === null) this.#deferred.delete(operation);
    }
    this.#executor.offerAgain(this.#deferred);
  };

  /** Counts an event, and returns true if it is new and has a listener. Must be called for every event. */
  countEvent(name: EventName): boolean {
    this.#count += 1;
    const { progress, consumedThrough, settings } = this.#executor;
    const isNew = progress.countGraphEvent(this.#count, consumedThrough);
    return isNew && settings.graphEvents?.has(name) === true;
  }

  emit<K extends EventName>(name: K, event: GraphNodeEvents[K]): void {
    this.#executor.settings.graphEvents?.emit(name, event);
  }
}
