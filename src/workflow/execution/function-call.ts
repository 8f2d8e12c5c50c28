/**
 * FunctionCall tracks a run's function from its start to the end of the run. The run ends when the function has returned or thrown and its
 * handlers have ended, or as soon as a handler fails. A handler that is cancelled with its run or scope does not count as failed, because
 * the function may have to clean up.
 *
 * Invariants: the function is called at most once, and the first end counts. Until the end is in the state, a signal may still arrive and
 * call its handler; the run then ends when that handler has.
 */
import type { AnyWorkflowFn } from "../../api/definition.ts";
import { withOrderAdvice } from "../../api/parameter-order.ts";
import { CancelledError } from "../../errors/index.ts";
import type { EarlierSeed, ParentRef, RunStart } from "../../model/command.ts";
import type { HistoryLimits } from "../../model/limits.ts";
import { decodePayload } from "../../model/payload-codec.ts";
import { RunAttributes } from "./attributes.ts";
import type { RunExecutor } from "./executor.ts";
import { RunContext } from "./run-context.ts";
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

const NO_LIMITS: HistoryLimits = { historyEventsMax: 0, historyBytesMax: 0 };
const NO_SEEDS: readonly EarlierSeed[] = [];

/** The function of one run on this node. */
export class FunctionCall {
  readonly #executor: RunExecutor;
  readonly #fn: AnyWorkflowFn;
  readonly #root: Scope;
  #attributes: RunAttributes | null = null;
  #start: RunStart | null = null;
  #historyLimits: HistoryLimits = NO_LIMITS;
  #rules = 0;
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
  #ending: FunctionEnding | null = null;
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

  /** True once a handler has been called after the function ended. */
  get isCalledLate(): boolean {
    return this.#isCalledLate;
  }

  /** Version of the rules by which the history is replayed: see replay-rules.ts. */
  get rules(): number {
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

  /** Id of the run that made the event consumed last, if this run is a fork that copied it and keeps its ids; otherwise null. */
  get copiedFrom(): Uint8Array | null {
    if (!this.#keepsIds) return null;
    const { consumedThrough } = this.#executor;
    return this.#earlierRandom.find(({ before }) => consumedThrough <= before)?.runId ?? null;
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
      // A fork keeps its trace and its input: the last one of the original run, or the one that the caller passed.
      const { input, trace } = this.#start.forkedFrom === undefined ? start : this.#start;
      this.#start = { ...this.#start, input, trace };
      return;
    }
    this.#start = start;
    const { historyEventsMax = 0, historyBytesMax = 0, rules = 0 } = start;
    this.#historyLimits = { historyEventsMax, historyBytesMax };
    this.#rules = rules;
    this.#storedBytes = (start.attributes?.length ?? 0) + (start.memo?.length ?? 0);
    this.#parent = start.parent ?? null;
    if (start.attributes !== undefined || start.searchable !== undefined)
      this.attributes.started(start);
    this.#scheduledTime = start.scheduledTime ?? null;
    this.#earlierRandom = start.forkedFrom?.dice ?? NO_SEEDS;
    this.#keepsIds = start.forkedFrom?.keepsIds === true;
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
    // An async function does not throw synchronously, and its promise is native.
    this.#fn(new RunContext(this.#executor, this.#root), input).then(this.#returned, this.#threw);
  }

  /** Ends a run that is cancelled before its function is called. */
  cancelled(error: CancelledError): void {
    if (this.#isCalled || this.#ending !== null) return;
    this.#ending = this.#encode({ type: "threw", error });
  }

  /** Called when a handler starts. */
  handlerStarted(): void {
    if (this.#end === null) return;
    this.#isCalledLate = true;
    // An ending caused by a failed handler is final.
    if (this.#ending?.allSeen === true) this.#ending = null;
  }

  /** Returns how the run ends without its handlers. Used when the function has ended and they wait for something that will not come. */
  endWithoutHandlers(): FunctionEnding | null {
    return this.#end === null ? null : this.#endOf(this.#end);
  }

  /** Called when a handler ends. */
  handlerEnded(): void {
    this.#maybeEnd();
  }

  /** Fails the run, whatever else is in progress, unless the handler was cancelled with the run or an enclosing scope. */
  handlerFailed(error: unknown, scope: Scope): void {
    if (this.#ending !== null || !this.#executor.isActing()) return;
    const end = this.#encode({ type: "threw", error });
    if (end.type === "RunFail" && end.kind === "cancelled") {
      this.#cancelledEnd ??= end;
      this.#maybeEnd();
    } else if (scope.cancelledBy !== null && isCancellation(error)) {
      // The caller of the scope gets the cancellation and may handle it.
      this.#maybeEnd();
    } else this.#ending = end;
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
    const isEncodedNow = end.type === "threw" || this.#rules < 1;
    if (isEncodedNow && this.#executor.continuation.next === null) {
      this.#encodedEnd = this.#encode(end);
    }
    this.#maybeEnd();
  }

  #maybeEnd(): void {
    if (this.#end === null || this.#ending !== null) return;
    if (this.#executor.signals.running > 0 || !this.#executor.isActing()) return;
    this.#ending = this.#endOf(this.#end);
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
    const { run, runId, consumedThrough, settings } = this.#executor;
    const isCancelled = this.#root.cancelledBy !== null;
    const limitBytes = settings.payloadBytesMax;
    return { workflowId: run.workflowId, runId, consumedThrough, limitBytes, isCancelled };
  }
}

/** True when the start event itself calls the function. */
export function startsImmediately({ startDelayMs = 0, debounceMs = 0, place }: RunStart): boolean {
  return startDelayMs === 0 && debounceMs === 0 && place === undefined;
}
