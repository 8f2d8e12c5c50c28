/**
 * FunctionExecution tracks a run's function from its start to the end of the run. The run ends when the function has returned or thrown and its
 * handlers have ended, or when a handler fails; in both cases after its clean-up (clean-up.ts). A handler that is cancelled with its run
 * or scope does not count as failed, because the function may have to clean up.
 *
 * Invariants: the function is called at most once, and the first end counts. Until the end is in the state, a signal may still arrive and
 * call its handler; the run then ends when that handler has.
 */

import type { AnyWorkflowFn } from "../../api/definition.ts";
import type { Metadata } from "../../api/description.ts";
import { decodeMetadata } from "../../api/metadata.ts";
import { withOrderAdvice } from "../../api/parameter-order.ts";
import { type CancelledError, SagaFailedError } from "../../errors/index.ts";
import type { HistoryLimits } from "../../model/base/limits.ts";
import type { ReplayRules } from "../../model/base/replay-rules.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import type { EarlierSeed, ParentRef, RunRef, RunStart } from "../../model/commands/command.ts";
import { isNoHandler } from "../../model/commands/failure-handler.ts";
import { isInstance } from "../../model/failure.ts";
import { decodePayload } from "../../model/values/payload-codec.ts";
import { RunAttributes } from "./context/attributes.ts";
import { RunContext } from "./context/run-context.ts";
import { takeBuffered } from "./context/waits.ts";
import type { RunExecutor } from "./executor.ts";
import { ForkMemory } from "./fork-memory.ts";
import {
  type EndingOptions,
  encodeContinuing,
  encodeEnding,
  endingAt,
  type FunctionEnd,
  type FunctionEnding,
  isCancellation,
  type RunEndingCommand,
} from "./run-ending.ts";
import type { Scope } from "./scope.ts";

/** Key of the checkpoint by which the leader gives up on handlers that have a saga to undo. No operation has it: signals have names. */
export const NO_MORE_SIGNALS_KEY = "signal#0";

const NO_LIMITS: HistoryLimits = { historyEventsMax: 0, historyBytesMax: 0 };
const NO_SEEDS: readonly EarlierSeed[] = [];

/** What a run passes on to its steps and to the runs that it starts, if anything. */
export interface RunMetadata {
  /** The metadata of its start, which other runs inherit. */
  readonly own: Metadata | undefined;
  /** The metadata that its code reads. In a graph it includes that of the input. */
  readonly shown: Metadata;
  /** True for an `onFailure` run and its descendants. */
  readonly startsNoHandler: boolean;
}

/** The function of one run on this node. */
export class FunctionExecution {
  /** Set when the function is called; undefined if the run has nothing to pass on. */
  metadata: RunMetadata | undefined = undefined;
  readonly #executor: RunExecutor;
  readonly #fn: AnyWorkflowFn;
  readonly #root: Scope;
  #attributes: RunAttributes | null = null;
  #start: RunStart | null = null;
  #historyLimits: HistoryLimits = NO_LIMITS;
  #rules = rulesOf(0);
  #storedBytes = 0;
  #parent: ParentRef | null = null;
  #scheduledTime: number | null = null;
  #earlierRandom: readonly EarlierSeed[] = NO_SEEDS;
  #keepsIds = false;
  #isCalled = false;
  /** How the function ended. */
  #end: FunctionEnd | null = null;
  /** The same, if it was encoded in the turn in which it happened. */
  #encodedEnd: RunEndingCommand | null = null;
  /** End of a handler that was cancelled with the run. */
  #cancelledEnd: RunEndingCommand | null = null;
  /** End of a handler that failed. It ends the run after the clean-up. */
  #failedEnd: RunEndingCommand | null = null;
  #ending: FunctionEnding | null = null;
  #isFinishing = false;
  #areHandlersAbandoned = false;
  #isCalledLate = false;

  constructor(executor: RunExecutor, { fn, root }: { fn: AnyWorkflowFn; root: Scope }) {
    this.#executor = executor;
    this.#fn = fn;
    this.#root = root;
  }

  get attributes(): RunAttributes {
    return (this.#attributes ??= new RunAttributes());
  }

  /** True once the function has been called. */
  get isCalled(): boolean {
    return this.#isCalled;
  }

  /** True once the function itself has returned or thrown. */
  get hasEnded(): boolean {
    return this.#end !== null;
  }

  /** True while only the clean-up keeps the run from ending. */
  get isCleaningUp(): boolean {
    return this.#isFinishing && this.#isOver;
  }

  /** True once a handler has been called after the function ended. */
  get isCalledLate(): boolean {
    return this.#isCalledLate;
  }

  /** The rules by which the history is replayed. */
  get rules(): ReplayRules {
    return this.#rules;
  }

  /** The parent run; null if this run is not a child. */
  get parent(): ParentRef | null {
    return this.#parent;
  }

  /** Time for which a schedule started the run, in ms since 1970; null if no schedule did. */
  get scheduledTime(): number | null {
    return this.#scheduledTime;
  }

  /** Bytes of the run's attributes and memo. */
  get storedBytes(): number {
    return this.#storedBytes;
  }

  /** While a fork replays copied events, the id of the run that seeds its random numbers; otherwise null. */
  get earlierRandom(): Uint8Array | null {
    if (this.#earlierRandom.length === 0) return null;
    const { consumedThrough } = this.#executor;
    return this.#earlierRandom.find(({ before }) => consumedThrough < before)?.runId ?? null;
  }

  /** Id of the run that made an event, if this run is a fork that took it over and keeps its ids; otherwise null. */
  copiedFrom({ runId }: RunRef): Uint8Array | null {
    return this.#keepsIds && Buffer.compare(runId, this.#executor.runId) !== 0 ? runId : null;
  }

  /** History limits of the run, the same on all nodes. */
  get historyLimits(): HistoryLimits {
    return this.#historyLimits;
  }

  /** How the run ends; null while it is running. */
  get ending(): FunctionEnding | null {
    return this.#ending;
  }

  /** Handles a RunStart event. With a start delay or a queue the function is called later, with the input of the last start until then. */
  started(start: RunStart): void {
    if (this.#start !== null) {
      // A fork keeps its trace, metadata and input: the last one of the original run, or the one that the caller passed.
      const { input, metadata, trace } = this.#start.forkedFrom === undefined ? start : this.#start;
      this.#start = { ...this.#start, input, metadata, trace };
      return;
    }
    this.#start = start;
    const { historyEventsMax = 0, historyBytesMax = 0 } = start;
    this.#historyLimits = { historyEventsMax, historyBytesMax };
    this.#rules = rulesOf(start.rules);
    this.#storedBytes = (start.attributes?.length ?? 0) + (start.memo?.length ?? 0);
    this.#parent = start.parent ?? null;
    if (start.attributes !== undefined || start.searchable !== undefined)
      this.attributes.started(start);
    this.#scheduledTime = start.scheduledTime ?? null;
    this.#earlierRandom = start.forkedFrom?.dice ?? NO_SEEDS;
    this.#keepsIds = start.forkedFrom?.keepsIds === true;
    if (start.forkedFrom?.inherited !== undefined) {
      this.#executor.fork = new ForkMemory(
        this.#executor,
        start.forkedFrom,
        start.forkedFrom.inherited,
      );
    }
    if (startsImmediately(start)) this.call();
  }

  /** @throws {MalformedBytesError} when the input cannot be decoded on this node. */
  call(): void {
    const start = this.#start;
    if (start === null || this.#ending !== null) return;
    this.#start = null;
    const input = decodePayload(start.input, "input");
    this.#isCalled = true;
    if (start.trace !== undefined) this.#executor.traced(start.trace);
    const startsNoHandler = start.onFailure !== undefined && isNoHandler(start.onFailure);
    if (start.metadata !== undefined || startsNoHandler) {
      const shown = decodeMetadata(start.metadata);
      this.#executor.setMetadata({ own: start.metadata && shown, shown, startsNoHandler });
    }
    // An async function does not throw synchronously, and its promise is native.
    this.#fn(new RunContext(this.#executor, this.#root), input).then(this.#returned, this.#threw);
  }

  /** Ends a run that is cancelled before its function is called. */
  cancelled(error: CancelledError): void {
    if (this.#isCalled || this.#ending !== null) return;
    this.#ending = this.#encode({ type: "threw", error });
  }

  /** True if a scope is cancelled although its run is not. Its handlers then get no more messages. */
  isCutOff({ cancelledBy }: Scope): boolean {
    return (
      this.#rules.cutsOffCancelledScopes &&
      cancelledBy !== null &&
      cancelledBy !== this.#root.cancelledBy
    );
  }

  /** True if no further exclusive handler may start. */
  holdsExclusive(): boolean {
    if (this.#failedEnd !== null || this.#areHandlersAbandoned) return true;
    return this.#executor.continuation.defers;
  }

  /** Called when signals that were held back may go to their waits. */
  verdictConsumed(): void {
    void takeBuffered(this.#executor);
  }

  /** Called when a handler starts. */
  handlerStarted(): void {
    if (this.#end === null || this.#failedEnd !== null) return;
    this.#isCalledLate = true;
    // An ending caused by a failed handler is final.
    if (this.#ending?.allSeen === true) this.#ending = null;
  }

  /** Returns how the run ends without its handlers. Used when the function has ended and they wait for something that will not come. */
  endWithoutHandlers(): FunctionEnding | null {
    return this.#end === null ? null : this.#endOf(this.#end);
  }

  /** Starts the clean-up although handlers are still waiting. */
  abandonHandlers(): void {
    this.#areHandlersAbandoned = true;
    this.#maybeEnd();
  }

  /** Called when a handler ends. */
  handlerEnded(): void {
    this.#maybeEnd();
  }

  /** Fails the run without waiting for its function or other handlers, unless the handler was cancelled with the run or an enclosing scope. */
  handlerFailed(error: unknown, scope: Scope): void {
    if (this.#ending !== null || !this.#executor.isActing()) return;
    const end = this.#encode({ type: "threw", error });
    if (end.type === "RunFail" && end.kind === "cancelled") {
      this.#cancelledEnd ??= end;
      this.#maybeEnd();
    } else if (scope.cancelledBy !== null && isCancellation(error)) {
      // The caller of the scope gets the cancellation and may handle it.
      this.#maybeEnd();
    } else if (!this.#rules.waitsForCleanUp) this.#ending = end;
    else {
      this.#failedEnd ??= end;
      this.#maybeEnd();
    }
  }

  /** Drops the start and the ending, so that neither takes effect. */
  forget(): void {
    this.#start = null;
    this.#ending = null;
  }

  readonly #returned = (result: unknown): void => {
    this.#functionEnded({ type: "returned", result });
  };

  readonly #threw = (error: unknown): void => {
    this.#functionEnded({ type: "threw", error: withOrderAdvice(error, this.#fn) });
  };

  #functionEnded(end: FunctionEnd): void {
    if (!this.#executor.isActing()) return;
    this.#end = end;
    // An error is encoded as it was thrown. A result is encoded later, because handlers may still add to it.
    const isEncodedNow = end.type === "threw" || !this.#rules.encodesResultLast;
    if (isEncodedNow && this.#executor.continuation.next === null) {
      this.#encodedEnd = this.#encode(end);
    }
    this.#maybeEnd();
  }

  get #isOver(): boolean {
    if (this.#failedEnd !== null) return true;
    return (
      this.#end !== null && (this.#executor.signals.running === 0 || this.#areHandlersAbandoned)
    );
  }

  #maybeEnd(): void {
    if (this.#ending !== null || this.#isFinishing) return;
    if (!this.#isOver || !this.#executor.isActing()) return;
    if (this.#mayOwe()) void this.#finish();
    else this.#ending = this.#finalEnding();
  }

  /** False for most runs, which therefore end in the turn in which their function does. */
  #mayOwe(): boolean {
    const { operations, continuation } = this.#executor;
    if (!this.#rules.waitsForCleanUp || (continuation.next !== null && this.#failedEnd === null))
      return false;
    return !operations.isEmpty || operations.cleanUp !== null || this.#root.cancelledBy !== null;
  }

  async #finish(): Promise<void> {
    this.#isFinishing = true;
    await this.#executor.cleanUp.finish(() => this.#isOver);
    this.#isFinishing = false;
    // A handler may have been called meanwhile.
    if (this.#isOver) this.#ending = this.#finalEnding();
  }

  #finalEnding(): FunctionEnding | null {
    const end = this.#end;
    const { operations, continuation } = this.#executor;
    const error = operations.cleanUp?.failure ?? null;
    const isReported =
      this.#failedEnd === null && end?.type === "threw" && isInstance(end.error, SagaFailedError);
    if (error !== null && !isReported && (continuation.next === null || this.#failedEnd !== null)) {
      return this.#encode({ type: "threw", error });
    }
    return this.#failedEnd ?? (end === null ? null : this.#endOf(end));
  }

  #endOf(end: FunctionEnd): FunctionEnding {
    const { next } = this.#executor.continuation;
    if (next !== null) {
      return { ...encodeContinuing(end, next, this.#endingOptions()), allSeen: true };
    }
    const encoded = this.#encodedEnd ?? this.#encode(end);
    const ending = encoded.type === "RunComplete" ? (this.#cancelledEnd ?? encoded) : encoded;
    return endingAt(ending, { consumedThrough: this.#executor.consumedThrough, allSeen: true });
  }

  #encode(end: FunctionEnd): RunEndingCommand {
    return encodeEnding(end, this.#endingOptions());
  }

  #endingOptions(): EndingOptions {
    const { run, runId, consumedThrough, settings, continuation } = this.#executor;
    const isCancelled = continuation.consumedCancel !== null;
    const limitBytes = settings.payloadBytesMax;
    const { recordsCalls } = this.#rules;
    return {
      workflowId: run.workflowId,
      runId,
      consumedThrough,
      limitBytes,
      isCancelled,
      recordsCalls,
    };
  }
}

/** True when the start event itself calls the function. */
export function startsImmediately({ startDelayMs = 0, debounceMs = 0, place }: RunStart): boolean {
  return startDelayMs === 0 && debounceMs === 0 && place === undefined;
}
