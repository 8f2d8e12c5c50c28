/**
 * FunctionExecution takes a run's function through the states of run-state.ts. The run ends when
 * the function has returned or thrown and its handlers have ended, or when a handler fails; in both
 * cases after its clean-up (clean-up.ts). A handler that is cancelled with its run or scope does
 * not count as failed, because the function may have to clean up.
 *
 * Invariants: the function is called at most once, and the first end counts. Until the end is in
 * the state, a signal may still arrive and call its handler; the run then ends when that handler
 * has.
 */

import type { AnyWorkflowFn } from "../../api/workflows/definition.ts";
import { decodeMetadata } from "../../api/workflows/metadata.ts";
import { withContextAdvice, withOrderAdvice } from "../../api/workflows/parameter-order.ts";
import type { CancelledError } from "../../errors/index.ts";
import type { HistoryLimits } from "../../model/base/limits.ts";
import type { ReplayRules } from "../../model/base/replay-rules.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import { joinedStart } from "../../model/commands/call-commands.ts";
import type {
  EarlierSeed,
  ParentRef,
  RunRef,
  RunStart,
  Signal,
} from "../../model/commands/command.ts";
import { isNoHandler } from "../../model/commands/fields/failure-handler.ts";
import { decodePayload, payloadLimit } from "../../model/values/payload-codec.ts";
import { OpenThrows } from "./code-changes/open-throws.ts";
import { RunAttributes } from "./context/attributes.ts";
import type { RunMetadata } from "./context/context-host.ts";
import { findDroppedWork } from "./context/dropped-work.ts";
import { GraphSupport } from "./context/graph-support.ts";
import { RunContext } from "./context/run-context.ts";
import {
  type EndingOptions,
  encodeEnding,
  type FunctionEnd,
  type FunctionEnding,
  isCancellation,
  type RunEndingCommand,
} from "./context/run-ending.ts";
import { takeBuffered } from "./context/waits.ts";
import type { RunExecutor } from "./executor.ts";
import { ForkMemory } from "./forks/fork-memory.ts";
import type { EventPosition } from "./messages/signals.ts";
import type { Scope } from "./operations/scope.ts";
import { chooseEnding, type EndCauses, isOver, NO_CAUSES, type RunState } from "./run-state.ts";

/**
 * Key of the checkpoint by which the leader tells an ending run to stop waiting for its handlers.
 * The leader needs an event for that if a handler has a saga to undo, because the function acts
 * only in the turn of an event. No operation has this key: the key of a wait includes the signal's
 * name.
 */
export const NO_MORE_SIGNALS_KEY = "signal#0";

const NO_LIMITS: HistoryLimits = { historyEventsMax: 0, historyBytesMax: 0 };
const NO_SEEDS: readonly EarlierSeed[] = [];
const NOT_STARTED: RunState = { type: "notCalled", causes: null, start: null };
const RUNNING: RunState = { type: "running", causes: NO_CAUSES };

/**
 * The function of one run on this node. Other files see it as `Readonly`, so only its methods write
 * its fields.
 */
export class FunctionExecution {
  /** Set when the function is called; undefined if the run has nothing to pass on. */
  metadata: RunMetadata | undefined = undefined;
  /**
   * The value that the function was called with. `continueAsNew` checks whether it is given this
   * same object, which handlers may still change.
   */
  input: unknown = undefined;
  /** The run's replay rules. Until the RunStart is consumed, this is a placeholder. */
  rules: ReplayRules = rulesOf(0);
  /** True if event 1 is the signal of the run's start. */
  isStartedBySignal = false;
  /** True if the start has `ifClosed: "startNew"`, so that its id stands for more than one job. */
  startsAnew = false;
  /** Seq of the first signal that has arrived after the function ended; Infinity if none has. */
  firstLateSeq: number = Infinity;
  /** The parent run; null if this run is not a child. */
  parent: ParentRef | null = null;
  /** Time for which a schedule started the run, in ms since 1970; null if no schedule did. */
  scheduledTime: number | null = null;
  /**
   * Bytes of the run's attributes and memo. They count against the size limit of the input of
   * `continueAsNew`.
   */
  storedBytes = 0;
  /**
   * The limits on the history's size. They come from the RunStart and not from this node's options,
   * so that all nodes agree.
   */
  historyLimits: HistoryLimits = NO_LIMITS;
  /**
   * The outcomes and attempts that a fork inherits from its source run; null if there are none, or
   * the run is no fork.
   */
  fork: ForkMemory | null = null;
  /** The engine's services for the built-in graph workflow; null for any other workflow. */
  graph: Readonly<GraphSupport> | null = null;
  /**
   * The errors that the function, a handler or a saga has thrown, which may reveal a divergence
   * (open-throws.ts); null until the first.
   */
  throws: OpenThrows | null = null;
  readonly #executor: RunExecutor;
  readonly fn: AnyWorkflowFn;
  #attributes: RunAttributes | null = null;
  #state: RunState = NOT_STARTED;
  #earlierRandom: readonly EarlierSeed[] = NO_SEEDS;
  #keepsIds = false;

  constructor(executor: RunExecutor, fn: AnyWorkflowFn) {
    this.#executor = executor;
    this.fn = fn;
  }

  get attributes(): RunAttributes {
    return (this.#attributes ??= new RunAttributes());
  }

  get isCalled(): boolean {
    return this.#state.causes !== null;
  }

  /** True once the function itself has returned or thrown. */
  get hasEnded(): boolean {
    return this.#causes.end !== null;
  }

  /** True while only the clean-up keeps the run from ending. */
  get isCleaningUp(): boolean {
    return this.#state.type === "cleaningUp";
  }

  /**
   * True once a handler has started after the function ended, or the handlers were abandoned. The
   * leader then closes the run to new messages, which could otherwise keep it from ever ending.
   */
  get isCalledLate(): boolean {
    return this.#causes.handlers !== "awaited";
  }

  /**
   * While a fork replays copied events: the id of the run that first executed them, which seeds the
   * random numbers so that they come out the same. Otherwise null.
   */
  get earlierRandom(): Uint8Array | null {
    if (this.#earlierRandom.length === 0) return null;
    const { consumedThrough } = this.#executor;
    return this.#earlierRandom.find(({ before }) => consumedThrough < (before || 1))?.runId ?? null;
  }

  /**
   * Returns the id of the earlier run that made an event of this fork, or null. Generated workflow
   * ids derive from the run id, so the fork needs it to name the runs that such an event started.
   * Forks of command level 2 always get null.
   */
  copiedFrom({ runId }: RunRef): Uint8Array | null {
    return this.#keepsIds && Buffer.compare(runId, this.#executor.runId) !== 0 ? runId : null;
  }

  /**
   * The ending for the leader to propose; null until the function, its handlers and its clean-up
   * are done.
   */
  get ending(): FunctionEnding | null {
    return this.#state.type === "ended" ? this.#state.ending : null;
  }

  /**
   * Handles a RunStart event. With a start delay or a queue the function is called later, with the
   * input of the last start until then.
   */
  started(start: RunStart): void {
    if (this.#state.type !== "notCalled") return;
    const first = this.#state.start;
    if (first !== null) {
      const joined = joinedStart(first, start);
      this.#state = { ...this.#state, start: joined };
      this.#noteAttributes(joined);
      return;
    }
    this.#state = { type: "notCalled", causes: null, start };
    const { historyEventsMax = 0, historyBytesMax = 0 } = start;
    this.historyLimits = { historyEventsMax, historyBytesMax };
    this.rules = rulesOf(start.rules);
    this.isStartedBySignal = start.signal !== undefined;
    this.startsAnew = start.ifClosed === "startNew";
    this.parent = start.parent ?? null;
    this.#noteAttributes(start);
    this.scheduledTime = start.scheduledTime ?? null;
    this.#earlierRandom = start.forkedFrom?.dice ?? NO_SEEDS;
    this.#keepsIds = start.forkedFrom?.keepsIds === true;
    if (start.forkedFrom?.inherited !== undefined)
      this.fork = new ForkMemory(this.#executor, start.forkedFrom, start.forkedFrom.inherited);
    if (startsImmediately(start)) this.call();
  }

  #noteAttributes(start: RunStart): void {
    this.storedBytes = (start.attributes?.length ?? 0) + (start.memo?.length ?? 0);
    this.#attributes = null;
    if (start.attributes !== undefined || start.searchable !== undefined)
      this.attributes.started(start);
  }

  /**
   * Calls the workflow function, at most once.
   * @throws {MalformedBytesError} when the input cannot be decoded on this node.
   */
  call(): void {
    if (this.#state.type !== "notCalled" || this.#state.start === null) return;
    const executor = this.#executor;
    const { start } = this.#state;
    const input = (this.input = decodePayload(start.input, "input"));
    executor.observer?.received(input, "input", start.input.length);
    this.#state = RUNNING;
    if (start.trace !== undefined) executor.owner.traced?.(executor.run, start.trace);
    const startsNoHandler = start.onFailure !== undefined && isNoHandler(start.onFailure);
    if (start.metadata !== undefined || startsNoHandler) {
      const shown = decodeMetadata(start.metadata);
      this.setMetadata({ own: start.metadata && shown, shown, startsNoHandler });
    }
    const context = new RunContext(executor, executor.operations.root);
    // Workflow functions are async functions, so this call cannot throw and needs neither `try` nor
    // `Promise.resolve`.
    this.fn(context, input).then(this.#returned.bind(this), this.#threw.bind(this));
  }

  setMetadata(metadata: RunMetadata): void {
    this.metadata = metadata;
    this.#executor.owner.metadataSet?.(this.#executor.run, metadata);
  }

  /** Marks the run as a graph, and returns the engine's services for the graph workflow. */
  graphStarted(): GraphSupport {
    return (this.graph = new GraphSupport(this.#executor));
  }

  useThrows(): OpenThrows {
    return (this.throws ??= new OpenThrows(this.#executor));
  }

  /**
   * Handles a Cancel event by cancelling the root scope. If the function has not been called, the
   * run ends at once. After `continueAsNew`, the Cancel is passed on to the next run, and here
   * cancels only the handlers in progress.
   */
  cancelled(error: CancelledError, place: EventPosition): void {
    const { continuation, operations } = this.#executor;
    if (continuation.deferredCancel(place)) {
      if (this.rules.reachesLastHandlers) this.#record({ lateCancel: error });
      this.#cancelHandlers();
      return;
    }
    operations.cancel(operations.root, error);
    if (this.#state.type !== "notCalled") return;
    this.#state = { type: "ended", causes: null, ending: this.#encode({ type: "threw", error }) };
  }

  /**
   * Notes a signal that arrives after the function has ended, so that the leader can pass it on to
   * a new run (messages/unused-signals.ts). A signal that has started this run, or that an earlier
   * run has passed on, was there from the start.
   */
  signalArrived({ isInherited }: Signal, seq: number): void {
    if (!this.hasEnded || isInherited || (seq === 1 && this.isStartedBySignal)) return;
    this.firstLateSeq = Math.min(this.firstLateSeq, seq);
  }

  /**
   * True if a scope is cancelled although its run is not. Its handlers then get no more messages.
   */
  isCutOff({ cancelledBy }: Scope): boolean {
    return (
      this.rules.cutsOffCancelledScopes &&
      cancelledBy !== null &&
      cancelledBy !== this.#executor.operations.root.cancelledBy
    );
  }

  /**
   * True if no further exclusive handler (those run one at a time) may start, because the run is
   * ending or leaves its messages to the next run. `isOfEndedScope`: the scope that registered the
   * handler has ended.
   */
  defersExclusive(isOfEndedScope = false): boolean {
    const { failedHandler, handlers, lateCancel } = this.#causes;
    if (failedHandler !== null || handlers === "abandoned") return true;
    const { continuation: next } = this.#executor;
    // A Cancel after `continueAsNew` reaches only the handlers in progress, so one that started now
    // would escape it.
    if (lateCancel !== null) return next.defers;
    // The handler of an ended scope still gets its waiting messages, because the next run may never
    // register it. The exception is a function that continues with a large history, which has no
    // room for handling them.
    return next.defers && (!isOfEndedScope || (next.isSuggested && !next.isAutomatic));
  }

  /**
   * Called when the leader's validation of an update has been consumed. Signals that were buffered
   * meanwhile may then go to their waits.
   */
  decisionConsumed(): void {
    void takeBuffered(this.#executor);
  }

  /**
   * A handler that starts after the function has ended makes the run wait again: it interrupts the
   * clean-up, or withdraws the ending.
   */
  handlerStarted(): void {
    const { end, failedHandler, handlers } = this.#causes;
    if (end === null || failedHandler !== null) return;
    if (handlers === "awaited") this.#record({ handlers: "late" });
    const hasCleanUp = this.isCleaningUp;
    if (hasCleanUp ? handlers !== "abandoned" : this.ending?.allSeen === true)
      this.#state = { type: "waitingForHandlers", causes: this.#causes, hasCleanUp };
  }

  /**
   * Returns how the run ends without its handlers. Used when the function has ended and they wait
   * for something that will not come.
   */
  endWithoutHandlers(): FunctionEnding | null {
    return this.hasEnded ? this.#chooseEnding() : null;
  }

  /** Returns the function's result as it is now; null if it has none. */
  encodeResult(): Uint8Array | null {
    const { end } = this.#causes;
    const ending = end?.type === "returned" ? this.#encode(end) : null;
    return ending?.type === "RunComplete" ? ending.value : null;
  }

  /** Starts the clean-up although handlers are still waiting. */
  abandonHandlers(): void {
    this.#record({ handlers: "abandoned" });
    this.#advance();
  }

  handlerEnded(): void {
    this.#advance();
  }

  /**
   * Fails the run without waiting for its function or other handlers, unless the handler was
   * cancelled with the run or an enclosing scope.
   */
  handlerFailed(error: unknown, scope: Scope): void {
    if (this.#state.type === "ended" || !this.#executor.isActing()) return;
    const ending = this.#encode({ type: "threw", error: withContextAdvice(error) });
    const causes = this.#causes;
    if (ending.type === "RunFail" && ending.kind === "cancelled") {
      this.#record({ cancelledHandler: causes.cancelledHandler ?? ending });
    } else if (scope.cancelledBy === null || !isCancellation(error, this.rules)) {
      this.useThrows().open(error);
      if (!this.rules.waitsForCleanUp) this.#state = { type: "ended", causes, ending };
      else this.#record({ failedHandler: causes.failedHandler ?? ending });
    }
    this.#advance();
  }

  /**
   * Drops the start, the ending and the throws when the executor halts, so that the leader cannot
   * act on them.
   */
  forget(): void {
    this.throws = null;
    this.#state = { type: "ended", causes: this.#state.causes, ending: null };
  }

  #returned(result: unknown): void {
    this.#functionEnded({ type: "returned", result });
  }

  #threw(error: unknown): void {
    const advised = withOrderAdvice(withContextAdvice(error), this.fn);
    if (this.#executor.continuation.next === null) this.useThrows().open(error);
    this.#functionEnded({ type: "threw", error: advised });
  }

  #functionEnded(end: FunctionEnd): void {
    if (!this.#executor.isActing()) return;
    // An error is encoded as it was thrown. A result is encoded later, because handlers may still
    // add to it.
    const isEncodedNow = end.type === "threw" || !this.rules.encodesResultLast;
    const isContinuing = this.#executor.continuation.next !== null;
    const dropped =
      end.type === "returned" || isContinuing ? findDroppedWork(this.#executor) : null;
    if (dropped !== null) this.#executor.blockAfterTurn(dropped);
    const encodedEnd = isEncodedNow && !isContinuing ? this.#encode(end) : null;
    const causes = { ...this.#causes, end, encodedEnd };
    if (this.#state.type !== "running") this.#record(causes);
    else this.#state = { type: "waitingForHandlers", causes, hasCleanUp: false };
    if (end.type === "returned" || !isCancellation(end.error, this.rules))
      this.#executor.signals.taken?.functionEnded();
    this.#cancelHandlers();
    this.#advance();
  }

  /**
   * Passes a Cancel that came after `continueAsNew` to the handlers in progress. Until the function
   * has ended, only their own scopes are cancelled, because cancelling the root scope would also
   * cut off the function's `finally` blocks.
   */
  #cancelHandlers(): void {
    const { lateCancel, end } = this.#causes;
    const { operations, signals } = this.#executor;
    if (lateCancel === null || signals.running === 0) return;
    const { root } = operations;
    operations.cancelAll(end === null ? root.handlerCalls() : [root], lateCancel);
  }

  get #causes(): EndCauses {
    return this.#state.causes ?? NO_CAUSES;
  }

  /**
   * Notes facts that decide how the run ends (`EndCauses`), without a transition. `#advance` acts
   * on them.
   */
  #record(causes: Partial<EndCauses>): void {
    const state = this.#state;
    if (state.type === "notCalled" || state.causes === null) return;
    this.#state = { ...state, causes: { ...state.causes, ...causes } };
  }

  /**
   * Moves on to the clean-up or the end, if the function and its handlers are done or a handler has
   * failed.
   */
  #advance(): void {
    const state = this.#state;
    if (state.type !== "running" && state.type !== "waitingForHandlers") return;
    const { causes } = state;
    if (!isOver(causes, this.#executor.signals.running)) return;
    if (state.type === "waitingForHandlers" && state.hasCleanUp) {
      this.#state = { type: "cleaningUp", causes };
    } else if (this.#executor.isActing()) {
      if (this.#mayOwe()) void this.#becomeCleaningUp();
      else this.#becomeEnded();
    }
  }

  /**
   * True if the run may have a clean-up to wait for. Most runs have none, and end in the same turn
   * as their function.
   */
  #mayOwe(): boolean {
    const { operations, continuation } = this.#executor;
    const { cleanUp, root } = operations;
    const { failedHandler, lateCancel } = this.#causes;
    if (!this.rules.waitsForCleanUp) return false;
    if (continuation.next !== null && (failedHandler ?? lateCancel) === null)
      return this.rules.undoesSagasOnContinue && (cleanUp?.openSagas?.size ?? 0) > 0;
    return !operations.isEmpty || cleanUp !== null || root.cancelledBy !== null;
  }

  async #becomeCleaningUp(): Promise<void> {
    this.#state = { type: "cleaningUp", causes: this.#causes };
    await this.#executor.cleanUp.finish(() => this.isCleaningUp);
    this.#cleanUpReturned();
  }

  #cleanUpReturned(): void {
    const state = this.#state;
    if (state.type === "cleaningUp") this.#becomeEnded();
    else if (state.type === "waitingForHandlers") this.#state = { ...state, hasCleanUp: false };
  }

  #becomeEnded(): void {
    this.#state = { type: "ended", causes: this.#causes, ending: this.#chooseEnding() };
  }

  #chooseEnding(): FunctionEnding | null {
    const { operations, continuation } = this.#executor;
    const others = { failedSaga: operations.cleanUp?.failure ?? null, next: continuation.next };
    return chooseEnding(this.#causes, others, this.#endingOptions());
  }

  #encode(end: FunctionEnd): RunEndingCommand {
    return encodeEnding(end, this.#endingOptions());
  }

  #endingOptions(): EndingOptions {
    const { run, runId, consumedThrough, settings, continuation } = this.#executor;
    const isCancelled = continuation.consumedCancel !== null;
    const limitBytes = payloadLimit(run, settings.payloadBytesMax);
    const { rules } = this;
    const tellsParent = rules.keepsRetriedWork && this.#executor.run.is("hasParent");
    return {
      workflowId: run.workflowId,
      runId,
      consumedThrough,
      limitBytes,
      isCancelled,
      rules,
      lastEffectKey: tellsParent ? this.#executor.operations.lastEffectKey : null,
    };
  }
}

/**
 * True if the function is called in the turn of the RunStart: the run has no start delay, is not
 * debounced, and waits in no queue.
 */
export function startsImmediately({ startDelayMs = 0, debounceMs = 0, place }: RunStart): boolean {
  return startDelayMs === 0 && debounceMs === 0 && place === undefined;
}
