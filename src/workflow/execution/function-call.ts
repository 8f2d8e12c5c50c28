/**
 * FunctionCall is the call of a run's function, from its start to the end of the run: when the function has returned or thrown and
 * its handlers have ended, or as soon as a handler has failed. A handler that was cancelled with its run or scope has not: the function
 * may have to clean up.
 *
 * Invariant: the function is called at most once; the first end is the one that counts. Until the state knows of it a signal may still
 * come, and its handler be called: then the run ends when that has.
 */
import type { AnyWorkflowFn } from "../../api/definition.ts";
import { CancelledError } from "../../errors/index.ts";
import type { EarlierDice, ParentRef, RunStart } from "../../model/command.ts";
import type { HistoryLimits } from "../../model/limits.ts";
import { decodePayload } from "../../model/payload-codec.ts";
import { RunAttributes } from "./attributes.ts";
import type { RunExecutor } from "./executor.ts";
import { RunContext } from "./run-context.ts";
import {
  type EndingOptions,
  encodeContinuing,
  encodeEnding,
  type FunctionEnd,
  type FunctionEnding,
  isCancellation,
  type RunEndingCommand,
} from "./run-ending.ts";
import type { Scope } from "./scope.ts";

const NO_LIMITS: HistoryLimits = { historyEventsMax: 0, historyBytesMax: 0 };

/** The function of one run on this node. */
export class FunctionCall {
  readonly attributes: RunAttributes = new RunAttributes();
  readonly #executor: RunExecutor;
  readonly #fn: AnyWorkflowFn;
  readonly #root: Scope;
  #start: RunStart | null = null;
  #historyLimits: HistoryLimits = NO_LIMITS;
  #rules = 0;
  #storedBytes = 0;
  #parent: ParentRef | null = null;
  #scheduledTime: number | null = null;
  #earlierRandom: readonly EarlierDice[] = [];
  #keepsIds = false;
  #isCalled = false;
  /** What the function did. */
  #end: FunctionEnd | null = null;
  /** The same, where it was encoded in the turn that brought it. */
  #encodedEnd: RunEndingCommand | null = null;
  /** How a handler ended that was cancelled with the run. */
  #cancelledEnd: RunEndingCommand | null = null;
  #ending: FunctionEnding | null = null;
  #isCalledLate = false;

  constructor(executor: RunExecutor, { fn, root }: { fn: AnyWorkflowFn; root: Scope }) {
    this.#executor = executor;
    this.#fn = fn;
    this.#root = root;
  }

  /** True once the function has been called. */
  get isCalled(): boolean {
    return this.#isCalled;
  }

  /** True once the function itself has returned or thrown. */
  get hasEnded(): boolean {
    return this.#end !== null;
  }

  /** True once a handler has been called behind the end of the function. */
  get isCalledLate(): boolean {
    return this.#isCalledLate;
  }

  /** By which its history is fed to it: see replay-rules.ts. */
  get rules(): number {
    return this.#rules;
  }

  /** The run whose child this one is; null when it is nobody's. */
  get parent(): ParentRef | null {
    return this.#parent;
  }

  /** Time for which a schedule has started the run, in ms since 1970; null when none has. */
  get scheduledTime(): number | null {
    return this.#scheduledTime;
  }

  /** Bytes of the attributes and the memo that go with the run. */
  get storedBytes(): number {
    return this.#storedBytes;
  }

  /** The run whose dice the function is given now, when that is another one: events of that are replayed in a fork. */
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

  /** What its history is measured by: the same on all nodes. */
  get historyLimits(): HistoryLimits {
    return this.#historyLimits;
  }

  /** How the run ends; null while it goes on. */
  get ending(): FunctionEnding | null {
    return this.#ending;
  }

  /** The run has started; with a start delay or a queue the function is called later, with what the last start has brought until then. */
  started(start: RunStart): void {
    if (this.#start !== null) {
      // A forked run begins with the last one, or with another one that it was given.
      const { forkedFrom, input } = this.#start;
      this.#start = { ...this.#start, input: forkedFrom === undefined ? start.input : input };
      return;
    }
    this.#start = start;
    const { historyEventsMax = 0, historyBytesMax = 0, rules = 0 } = start;
    this.#historyLimits = { historyEventsMax, historyBytesMax };
    this.#rules = rules;
    this.#storedBytes = (start.attributes?.length ?? 0) + (start.memo?.length ?? 0);
    this.#parent = start.parent ?? null;
    this.attributes.started(start);
    this.#scheduledTime = start.scheduledTime ?? null;
    this.#earlierRandom = start.forkedFrom?.dice ?? [];
    this.#keepsIds = start.forkedFrom?.keepsIds === true;
    if (beginsAtOnce(start)) this.call();
  }

  /** @throws {MalformedBytesError} when the input cannot be decoded on this node. */
  call(): void {
    const start = this.#start;
    if (start === null || this.#ending !== null) return;
    this.#start = null;
    const input = decodePayload(start.input, "input");
    this.#isCalled = true;
    // An async function does not throw here, and its promise is native.
    this.#fn(new RunContext(this.#executor, this.#root), input).then(this.#returned, this.#threw);
  }

  /** A run that is cancelled before the first instruction has none to carry out. */
  cancelled(error: CancelledError): void {
    if (this.#isCalled || this.#ending !== null) return;
    this.#ending = this.#encode({ type: "threw", error });
  }

  /** A handler is called. */
  handlerBegan(): void {
    if (this.#end === null) return;
    this.#isCalledLate = true;
    // That of a handler that has failed stands.
    if (this.#ending?.allSeen === true) this.#ending = null;
  }

  /** The function has ended, and handlers wait for what does not come any more: how the run ends without them. */
  endWithoutHandlers(): FunctionEnding | null {
    return this.#end === null ? null : this.#endOf(this.#end);
  }

  /** Another call of a handler has ended. */
  handlerEnded(): void {
    this.#maybeEnd();
  }

  /** Whatever else is under way, the run has failed; unless it is cancelled, or a scope around the handler, and the handler with it. */
  handlerFailed(error: unknown, scope: Scope): void {
    if (this.#ending !== null || !this.#executor.isActing()) return;
    const end = this.#encode({ type: "threw", error });
    if (end.type === "RunFail" && end.kind === "cancelled") {
      this.#cancelledEnd ??= end;
      this.#maybeEnd();
    } else if (scope.cancelledBy !== null && isCancellation(error)) {
      // Who has called the scope is told, and may cope with it.
      this.#maybeEnd();
    } else this.#ending = end;
  }

  /** Nothing of it has an effect any more. */
  forget(): void {
    this.#start = null;
    this.#ending = null;
  }

  readonly #returned = (result: unknown): void => {
    this.#functionEnded({ type: "returned", result });
  };

  readonly #threw = (error: unknown): void => {
    this.#functionEnded({ type: "threw", error });
  };

  #functionEnded(end: FunctionEnd): void {
    if (!this.#executor.isActing()) return;
    this.#end = end;
    // What it threw is what it was then. To what it returned its handlers may still add.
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
    return { ...ending, consumedThrough: this.#executor.consumedThrough, allSeen: true };
  }

  #encode(end: FunctionEnd): RunEndingCommand {
    return encodeEnding(end, this.#endingOptions());
  }

  #endingOptions(): EndingOptions {
    const { run, consumedThrough, settings } = this.#executor;
    const isCancelled = this.#root.cancelledBy !== null;
    return { run, consumedThrough, limitBytes: settings.payloadBytesMax, isCancelled };
  }
}

/** True when the start event itself calls the function. */
export function beginsAtOnce({ startDelayMs = 0, debounceMs = 0, place }: RunStart): boolean {
  return startDelayMs === 0 && debounceMs === 0 && place === undefined;
}
