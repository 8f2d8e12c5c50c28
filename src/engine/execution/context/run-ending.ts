/**
 * The end of a run: encoding the function's end as a command, reading it from the last event, and
 * continue-as-new.
 */

import type { RunEnding } from "../../../api/clients/service.ts";
import { optionsObject } from "../../../api/options.ts";
import { checkVersion } from "../../../api/workflows/definition.ts";
import type { ContinueAsNewOptions } from "../../../api/workflows/typed-context.ts";
import {
  CancelledError,
  ContextMisuseError,
  PayloadTooLargeError,
  SagaFailedError,
  StaleInputError,
  WorkflowContinuedError,
} from "../../../errors/index.ts";
import { historyLimitStatus } from "../../../model/base/limits.ts";
import { isBuiltIn, type RunStatusName } from "../../../model/base/names.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import type {
  Command,
  Outcome,
  RunComplete,
  RunFail,
  RunRef,
  SeenHistory,
  SeqRange,
  Signal,
  Update,
} from "../../../model/commands/command.ts";
import { isFullHistory } from "../../../model/commands/run-commands.ts";
import { failureOf, suppressedPartsOf } from "../../../model/failures/failure.ts";
import { isInstance } from "../../../model/failures/thrown.ts";
import { copyUnchecked } from "../../../model/values/deep-copy.ts";
import {
  encodeChecked,
  type PayloadOptions,
  payloadLimit,
} from "../../../model/values/payload-codec.ts";
import { InvariantError } from "../../../util/base/assert.ts";
import type { SizeRefusal } from "../code-changes/patches.ts";
import type { EventPosition } from "../messages/signals.ts";
import { sourcesOf } from "../operations/error-sources.ts";
import { NEVER, type Operation } from "../operations/operation.ts";
import { hasListener, suppressUnhandled } from "../operations/promise-listeners.ts";
import { handlersAround, type Scope } from "../operations/scope.ts";
import { WORK_KINDS } from "../operations/work-kinds.ts";
import { notedForAgents } from "./agent-support.ts";
import type { ContextHost } from "./context-host.ts";
import { callReader } from "./queries.ts";
import { checkBoolean } from "./scope-operations.ts";
import { deliverMessage } from "./waits.ts";

/** The command that ends a run. */
export type RunEndingCommand = RunComplete | RunFail;

/** The function has asked to continue as new. The leader builds the next run's start from this. */
export interface ContinuedEnding extends RunRef, SeenHistory {
  readonly type: "RunContinueAsNew";
  readonly input: Uint8Array;
  readonly workflowVersion: number;
  /**
   * False if the call passed `validate: false`: the leader then does not check the input against
   * the next run's schema.
   */
  readonly validates: boolean;
  /**
   * The result or error of a function that asked to continue as new, but then returned or threw
   * another error; otherwise null. The run continues regardless, so this is only logged.
   */
  readonly lost: FunctionEnd | null;
}

/** The end of a run, as computed by its function. */
export type FunctionEnding = RunEndingCommand | ContinuedEnding;

/** The function's result or error. */
export type FunctionEnd =
  | { readonly type: "returned"; readonly result: unknown }
  | { readonly type: "threw"; readonly error: unknown };

export interface EndingOptions extends RunRef {
  readonly consumedThrough: number;
  readonly limitBytes: number;
  /**
   * True once the function has consumed the run's Cancel. Only then does a thrown cancellation end
   * the run as cancelled, not failed.
   */
  readonly isCancelled: boolean;
  readonly rules: ReplayRules;
  /**
   * In a child run, the key of its last step or call to another run. If that operation did not
   * cause the failure, it may have been a refund, and `hasGoneOn` tells the parent that earlier
   * work may have been undone.
   */
  readonly lastEffectKey?: string | null;
}

/**
 * Encodes the function's end. A result that cannot be stored fails the run, because it would be the
 * same on every node and in every replay.
 */
export function encodeEnding(end: FunctionEnd, options: EndingOptions): RunEndingCommand {
  if (end.type === "threw") return failedEnding(end.error, options);
  const { workflowId, runId, consumedThrough, limitBytes } = options;
  try {
    // The check decodes the bytes again, so that no result is committed that its readers could not
    // decode.
    const { payload: value } = encodeChecked(end.result, { field: "result", limitBytes });
    return { type: "RunComplete", workflowId, runId, value, consumedThrough };
  } catch (error) {
    return failedEnding(error, options);
  }
}

function failedEnding(error: unknown, options: EndingOptions): RunFail {
  const { workflowId, runId, consumedThrough, isCancelled, rules, lastEffectKey = null } = options;
  const kind = isCancelled && isCancellation(error, rules) ? "cancelled" : "failed";
  const failedBy = rules.recordsCalls ? sourcesOf(error) : [];
  const named = failedBy.length > 0 ? { failedBy } : null;
  return {
    type: "RunFail",
    workflowId,
    runId,
    failure: failureOf(error),
    consumedThrough,
    kind,
    ...named,
    ...(lastEffectKey !== null && !failedBy.includes(lastEffectKey) && { hasGoneOn: true }),
  };
}

/**
 * Returns a copy of an ending with the last consumed seq updated. Handlers may have consumed more
 * events since it was encoded.
 */
export function endingAt(ending: RunEndingCommand, seen: SeenHistory): RunEndingCommand {
  const { workflowId, runId } = ending;
  const { consumedThrough, allSeen } = seen;
  if (ending.type === "RunComplete") {
    return {
      type: "RunComplete",
      workflowId,
      runId,
      value: ending.value,
      consumedThrough,
      allSeen,
    };
  }
  // No spread: adding a field after one is slow in V8.
  return Object.assign({}, ending, seen);
}

/**
 * Encodes the input of the next run, once the last handler has ended. If it can no longer be
 * stored, the run fails.
 */
export function encodeContinuing(
  end: FunctionEnd,
  { input, version, validates }: NextRun,
  options: EndingOptions,
): FunctionEnding {
  const { workflowId, runId, consumedThrough, limitBytes } = options;
  try {
    const value: unknown = typeof input === "function" ? input() : input;
    const { payload } = encodeChecked(value, { field: INPUT, limitBytes });
    const isIntended = end.type === "threw" && isInstance(end.error, WorkflowContinuedError);
    const lost = isIntended ? null : end;
    const next = { input: payload, workflowVersion: version, validates, lost };
    return { type: "RunContinueAsNew", workflowId, runId, consumedThrough, ...next };
  } catch (error) {
    return encodeEnding({ type: "threw", error }, options);
  }
}

/** Returns the outcome in a run's last event; null if the function did not end the run. */
export function outcomeOfEnd(command: Command | ContinuedEnding): Outcome | null {
  if (command.type === "RunComplete") return { type: "value", payload: command.value };
  if (command.type !== "RunFail" || isFullHistory(command)) return null;
  return { type: "failure", failure: command.failure };
}

/**
 * True for a command that always ends a run. A TimerFired is not included, because it does so only
 * for the run's timeout.
 */
export function isRunEnding({ type }: Command): boolean {
  return (
    type === "RunComplete" ||
    type === "RunFail" ||
    type === "RunContinueAsNew" ||
    type === "Terminate"
  );
}

const DEPTH_MAX = 16;

/**
 * True for a CancelledError, an error caused by one, and an AggregateError (Promise.any) or a
 * SuppressedError (`await using`) of only those. A saga that could not be undone counts as a
 * failure.
 */
export function isCancellation(error: unknown, rules: ReplayRules, depth = 0): boolean {
  if (isInstance(error, CancelledError)) return true;
  if (depth > DEPTH_MAX || !isInstance(error, Error)) return false;
  if (isInstance(error, SagaFailedError)) return false;
  const suppressed = rules.cancelsThroughDisposal ? suppressedPartsOf(error) : [];
  const parts: unknown[] = isInstance(error, AggregateError) ? error.errors : suppressed;
  const causes = parts.length > 0 ? parts : [error.cause];
  return causes.every((cause) => isCancellation(cause, rules, depth + 1));
}

/** Returns the SagaFailedError that an error is or was caused by; null if there is none. */
export function failedSagaIn(error: unknown, depth = 0): SagaFailedError | null {
  if (isInstance(error, SagaFailedError)) return error;
  if (depth > DEPTH_MAX || !isInstance(error, Error)) return null;
  const causes: unknown[] = isInstance(error, AggregateError) ? error.errors : [error.cause];
  return causes.map((cause) => failedSagaIn(cause, depth + 1)).find(Boolean) ?? null;
}

/** How a run ended, from the last event of its history. */
export function endingOf(status: RunStatusName, command: Command): RunEnding {
  switch (command.type) {
    case "RunComplete":
      return { status, outcome: { type: "value", payload: command.value }, reason: null };
    case "RunFail":
      return { status, outcome: { type: "failure", failure: command.failure }, reason: null };
    case "Terminate":
      return { status, outcome: null, reason: command.reason === "" ? null : command.reason };
    case "TimerFired":
    case "RunContinueAsNew":
      // The run timed out or continued as new.
      return { status, outcome: null, reason: null };
    default:
      throw new InvariantError(`a run ended with ${command.type}`);
  }
}

// Once the function has asked to continue as new, the run lasts until its handlers and its
// `finally` blocks have ended. New messages are deferred ("set aside") for the next run, so that
// they do not prolong this one. There are two exceptions:
//
// - While a handler or a `finally` block waits for a signal or a condition, this run gets all
//   messages, the deferred ones first. Otherwise it might wait forever.
// - While a handler sleeps, this run gets the messages that have a handler, because they may change
//   what the sleeper does next. This does not apply if the next run's input may be a copy, which
//   would lose their effects.
//
// A Cancel is deferred too. From replay rules 3 it also cancels the handlers in progress: their
// scopes while the function runs, and the whole run once it has ended. The run then cleans up
// before it continues. From rules 4 it also does so without a Cancel, to undo open sagas.
//
// From rules 7, a user's function that passes a copy is blocked if the code of a handler is in
// progress or is called afterwards. The history then has nothing that depends on the copy, so code
// that passes a function continues it.
//
// Invariant: an accepted message is consumed once, here or in the next run.

/** Input and version of the next run. */
export interface NextRun {
  /** The value, or a function that returns it. */
  readonly input: unknown;
  /**
   * True if the input may be a snapshot of the function's state, and so miss what handlers change
   * afterwards.
   * @defaultValue false
   */
  readonly isCopy?: boolean;
  readonly version: number;
  readonly validates: boolean;
}

/** A message or cancel that is set aside for the next run. */
interface Deferred extends EventPosition {
  /** Null for a Cancel. */
  readonly message: Signal | Update | null;
}

const INPUT = "ctx.continueAsNew: input";
/**
 * Above this share of a history limit, messages are deferred even while a handler sleeps. Otherwise
 * they could fill the history.
 */
const LATE_HISTORY_RATIO = 0.75;
/**
 * Estimate of the events that one handler call adds to the history, used to reserve room for calls
 * that have not finished.
 */
const EVENTS_PER_CALL = 4;

/** The continuation of one run on this node. */
export class Continuation {
  readonly #executor: ContextHost;
  #next: NextRun | null = null;
  #aside: Deferred[] = [];
  /**
   * Waits outside of handlers that were open at `continueAsNew`. The function has moved past them,
   * so they are no reason to deliver messages to this run instead of deferring them.
   */
  #abandonedWaits: ReadonlySet<Operation> | null = null;
  /**
   * Handler calls that need room in the history: those in progress at `continueAsNew`, and those
   * accepted since while a handler slept.
   */
  #calls = 0;
  #hasWarned = false;
  /** Locates the call that has passed a copy, if no handler may run any more; otherwise null. */
  #copiedAt: (() => string | null) | null = null;
  /**
   * True once a condition has read `isSuggested` as true while signals were piling up. The
   * suggestion then stays true. Other reads do not set this, because a query or a logger makes them
   * on one node only, and all nodes must agree.
   */
  #wasSuggested = false;
  /**
   * True once anything but a query has read `isSuggested` as true. A logger reads it on one node
   * only, so nodes may disagree. That is harmless, because this field only decides `tookBatch`, and
   * only the leader uses that.
   */
  #hasReadSuggestion = false;
  /**
   * Number of signals that waits have taken before `#hasReadSuggestion` became true, and since.
   * `tookBatch` compares the two.
   */
  #takenBefore = 0;
  #takenAfter = 0;

  /**
   * Position of the Cancel that has cancelled this run; null if there is none. A graph passes it on
   * to its next run.
   */
  consumedCancel: EventPosition | null = null;
  /**
   * True if a graph continues as new to limit its history. The user has not written that call, so
   * no warning about its input is logged.
   */
  isAutomatic = false;

  constructor(executor: ContextHost) {
    this.#executor = executor;
  }

  /** Input and version of the next run; null until the function asks for one. */
  get next(): NextRun | null {
    return this.#next;
  }

  /**
   * `ctx.continueAsNew`. Always rejects: with the cancellation in a cancelled run, otherwise with a
   * WorkflowContinuedError. The first call counts.
   */
  request(scope: Scope, input: unknown, options: ContinueAsNewOptions | undefined): Promise<never> {
    const { run, operations, call, signals } = this.#executor;
    if (handlersAround(scope) > 0) {
      throw new ContextMisuseError({ call: "ctx.continueAsNew()", where: "inside a handler" });
    }
    const { version = run.workflowVersion, validates } = checkContinueOptions(options);
    const cancelledBy = operations.root.cancelledBy ?? scope.cancelledBy;
    if (!this.#executor.mayRefuse()) return NEVER;
    if (cancelledBy !== null) return suppressUnhandled(Promise.reject(cancelledBy));
    const make = input as () => unknown;
    // Copy the input inside `callReader`. Each reader of an appended list has its own dates, so the
    // encoder, which runs later, would miss the changes that `make` has made to them.
    const late = (): unknown =>
      callReader(this.#executor, () =>
        this.#executor.stepReaders?.hasDates ? copyUnchecked(make()) : make(),
      );
    const isFunction = typeof input === "function";
    // If the function passes on its own input object, assume that this is the state that its
    // handlers change, and so not a copy. An equal number or string proves nothing: it may be a
    // balance that the first deposit is about to change.
    const isOwn = typeof input === "object" && input === call.input;
    const isCopy = !isFunction && !isOwn && input !== undefined;
    const next = { input: isFunction ? late : input, isCopy, version, validates };
    const isFirst = this.#next === null;
    const continued = this.#setNext(next);
    if (isFirst && isCopy && call.rules.blocksStaleInput && !isBuiltIn(run.workflowName)) {
      this.#copiedAt = this.#executor.locateCall();
      const name = signals.taken?.nameInHandler;
      if (name !== undefined) this.maybeBlock(name);
    }
    return suppressUnhandled(Promise.reject(continued));
  }

  /**
   * Blocks the run if the next run's input is a copy, which would miss what the handler of this
   * message changes.
   */
  maybeBlock(messageName: string): void {
    if (this.#copiedAt === null) return;
    const { workflowName } = this.#executor.run;
    const location = this.#copiedAt();
    this.#executor.blockAfterTurn(new StaleInputError({ workflowName, messageName, location }));
  }

  /**
   * Continues a graph as new, and returns the error that ends its function. Unlike `request`, it
   * works in a cancelled run, because undoing a graph may take several runs. The next run then gets
   * the Cancel again.
   */
  renew(input: unknown): Error {
    const error = this.#setNext({
      input,
      isCopy: true,
      version: this.#executor.run.workflowVersion,
      validates: true,
    });
    this.isAutomatic = true;
    if (this.consumedCancel !== null) this.deferredCancel(this.consumedCancel);
    return error;
  }

  #setNext(next: NextRun): Error {
    const { run, settings, call, signals } = this.#executor;
    if (this.#next === null) {
      // The input is encoded after the last handler, which may add to it. Check it here, where an
      // error still reaches the caller.
      const limitBytes = payloadLimit(run, settings.payloadBytesMax) - call.storedBytes;
      const field = call.storedBytes > 0 ? `${INPUT}, beside attributes and memo` : INPUT;
      if (typeof next.input !== "function") this.#checkInput(next.input, { field, limitBytes });
      this.#next = next;
      this.#calls = signals.running;
      this.#abandonedWaits = new Set(
        this.#waits().filter((wait) => handlersAround(wait.scope) === 0),
      );
    }
    return notedForAgents(this.#executor, new WorkflowContinuedError(run));
  }

  /**
   * Throws if the input cannot be stored. The leader's limit decides, because limits differ between
   * nodes and restarts.
   */
  #checkInput(input: unknown, options: PayloadOptions): void {
    const { field } = options;
    if (!this.#executor.call.rules.recordsSizeRefusals) return void encodeChecked(input, options);
    let own: SizeRefusal | null = null;
    let isChecked = false;
    try {
      encodeChecked(input, options);
      isChecked = true;
    } catch (error) {
      if (isInstance(error, PayloadTooLargeError))
        own = { limitBytes: error.limitBytes, actualBytes: error.actualBytes };
    }
    const refusal = this.#executor.usePatches().refusal(own);
    if (refusal !== null) throw new PayloadTooLargeError({ field, ...refusal });
    // The encoding above may have stopped at this node's size limit, before it reached an
    // unserializable part that another node does reach. Encode without a limit, so that all nodes
    // throw the same error.
    if (!isChecked) encodeChecked(input, { field, limitBytes: Infinity });
  }

  /**
   * `continueAsNewSuggested`: true once the history has reached half of a limit.
   *
   * Waiting messages (`Signals.backlog`) are subtracted from both the size and the limit, because
   * the next run would inherit them. Otherwise, with a long backlog, each run would handle one
   * message and continue again. The limit is lowered by at most half. Buffered signals are
   * subtracted only if this run has inherited them, because a function may let signals pile up
   * until this is true.
   *
   * While signals pile up, the limit is lowered by all that the run has inherited, even beyond
   * half. Otherwise the history could be full before the suggestion comes. The piling up ends when
   * the function takes a batch of them, but a suggestion that it has waited for stays true.
   */
  get isSuggested(): boolean {
    const { state } = this.#executor;
    const isSuggested = this.#suggests(state === "evaluating");
    if (isSuggested && state !== "querying") this.#hasReadSuggestion = true;
    return isSuggested;
  }

  /**
   * True if the function has let its signals pile up until it read the suggestion, and has then
   * taken a batch of them. The next run will do the same, so the signals that it inherits count in
   * full. Otherwise each run would wait for more of them than it takes.
   */
  get tookBatch(): boolean {
    return this.#takenAfter > this.#takenBefore;
  }

  /** Called when a wait takes a signal. */
  signalTaken(): void {
    if (this.#hasReadSuggestion) this.#takenAfter += 1;
    else this.#takenBefore += 1;
  }

  #suggests(isInCondition: boolean): boolean {
    if (this.#wasSuggested) return true;
    const { events, call, signals, consumedThrough } = this.#executor;
    const { historyBytes } = events;
    const { historyEventsMax, historyBytesMax } = call.historyLimits;
    const size = { historyLength: consumedThrough + 1, historyBytes };
    if (historyLimitStatus(size, call.historyLimits) === "fine") return false;
    const buffered = call.rules.reportsAllLosses ? "inherited" : "none";
    const carried = signals.backlog(historyBytes * 2 >= historyBytesMax, buffered);
    const shareMin = buffered === "inherited" && signals.isPilingUp ? 0 : 1 / 2;
    const isHalf = (used: number, limit: number, kept: number): boolean =>
      limit > 0 && (used - kept) * 2 >= Math.max(limit - kept, limit * shareMin);
    const isSuggested =
      isHalf(size.historyLength, historyEventsMax, carried.historyLength) ||
      isHalf(historyBytes, historyBytesMax, carried.historyBytes);
    if (shareMin === 0 && isInCondition) this.#wasSuggested = isSuggested;
    return isSuggested;
  }

  /**
   * True after `continueAsNew`, unless code waits for a signal or a condition. Messages are then
   * deferred, but see `#maybeTakeLate`.
   */
  get isLeaving(): boolean {
    return this.#next !== null && !this.#isAwaited();
  }

  /**
   * True while all messages are deferred for the next run: no code waits, and no sleeping handler
   * needs them.
   */
  get defers(): boolean {
    return this.isLeaving && (this.#next?.isCopy === true || !this.#isSleeping());
  }

  /**
   * True if a deferred message will change the state only in the next run, so that a query of this
   * run would get a stale answer.
   */
  get isBehind(): boolean {
    const { signals } = this.#executor;
    const isMissed = ({ message }: Deferred): boolean =>
      message !== null &&
      (signals.hadHandler(message.name, message.type === "Signal" ? "signal" : "update") ||
        this.defers);
    return this.isLeaving && this.#aside.some(isMissed);
  }

  /** Defers a signal or an update for the next run. Returns false if this run must handle it. */
  defer(message: Signal | Update, place: EventPosition): boolean {
    if (!this.isLeaving || this.#maybeTakeLate(message)) return false;
    this.#aside.push({ ...place, message });
    return true;
  }

  /**
   * Defers a Cancel after `continueAsNew`, so that the next run ends as cancelled. Returns false if
   * this run must handle it.
   */
  deferredCancel(place: EventPosition): boolean {
    if (this.#next === null) this.consumedCancel = place;
    else this.#aside.push({ ...place, message: null });
    return this.#next !== null;
  }

  /**
   * Warns if a variable is assigned after the next run's input was passed as a value, which may not
   * include the assignment.
   */
  assigned(variable: string): void {
    const input = this.#next?.input;
    if (input === undefined || typeof input === "function") return;
    if (this.#hasWarned || this.isAutomatic) return;
    this.#hasWarned = true;
    this.#executor.logger.warn(
      { variable },
      "a variable was assigned after ctx.continueAsNew(), and the next run may lack the value; pass a function that returns the input",
    );
  }

  /**
   * Called when a wait or a sleep starts. Delivers deferred messages after all, because the waiting
   * code may depend on them.
   */
  waitStarted(): void {
    if (this.#next === null) return;
    const { historyLength } = this.#executor.signals.backlog(false, "none");
    if (this.#aside.length + historyLength > 0) void this.#deliverDeferred();
  }

  /** Names of the deferred messages, for the warning about what a run leaves unhandled. */
  names(): string[] {
    return this.#aside.flatMap(({ message }) => (message === null ? [] : [message.name]));
  }

  /**
   * Returns the seqs that the next run must get, in ascending order: deferred events, and messages
   * that no handler or wait has taken.
   */
  deferredEvents(): SeqRange[] {
    const places: EventPosition[] = [...this.#aside, ...this.#executor.signals.untaken()];
    const ranges: { from: number; through: number }[] = [];
    for (const { seq, behind } of places.toSorted((one, other) => one.seq - other.seq)) {
      const last = ranges.at(-1);
      // Only messages and Cancels are carried over, so one range can span other events between two
      // consecutive messages.
      if (last !== undefined && last.through === behind) last.through = seq;
      else ranges.push({ from: seq, through: seq });
    }
    return ranges;
  }

  clear(): void {
    this.#next = null;
    this.#copiedAt = null;
    this.#aside = [];
    this.#abandonedWaits = null;
  }

  async #deliverDeferred(): Promise<void> {
    // Let the code reach its next await first, because only then is it known whether anything
    // listens to the new wait.
    await Promise.resolve();
    const isAwaited = this.#isAwaited();
    if (!(isAwaited || this.#isSleeping()) || !this.#executor.isActing()) return;
    this.#executor.signals.resumeExclusive();
    for (const deferred of this.#aside.splice(0)) {
      const { message, ...place } = deferred;
      if (message !== null && (isAwaited || this.#maybeTakeLate(message)))
        deliverMessage(this.#executor, message, place);
      else this.#aside.push(deferred);
    }
  }

  /**
   * Returns true if this run takes a message after `continueAsNew`: it has a handler, another
   * handler sleeps, and the next run's input will include its effect. Reserves room in the history
   * for the call.
   */
  #maybeTakeLate({ type, name }: Signal | Update): boolean {
    if (!this.#isSleeping()) return false;
    const { signals } = this.#executor;
    const handler = signals.handlerOf(name, type === "Signal" ? "signal" : "update");
    if (handler === null || this.#next?.isCopy === true) return false;
    // A message that has to wait for an exclusive handler starts no call yet, and can still be
    // carried over, so it needs no room.
    if (handler.isExclusive !== true || !signals.isLocked) this.#calls += 1;
    return true;
  }

  /**
   * True while a handler awaits a sleep or another wait, and the history has room for more handler
   * calls. The estimate of its size only rises, so once the room is used up, the result stays
   * false.
   */
  #isSleeping(): boolean {
    const { call, signals, consumedThrough } = this.#executor;
    if (!call.rules.reachesLastHandlers || signals.running === 0) return false;
    const events = consumedThrough + this.#calls * EVENTS_PER_CALL;
    const size = {
      historyLength: events / LATE_HISTORY_RATIO,
      historyBytes: this.#executor.events.historyBytes / LATE_HISTORY_RATIO,
    };
    if (historyLimitStatus(size, call.historyLimits) === "full") return false;
    for (const { work, scope, promise, isInner } of this.#executor.operations.pending()) {
      const { isWaiting, isMarker } = WORK_KINDS[work.type];
      const waits = isWaiting && !isMarker && !isInner && hasListener(promise);
      if (waits && handlersAround(scope) > 0) return true;
    }
    return false;
  }

  /**
   * True while a handler, or the function in a `catch` or `finally`, awaits a signal or a
   * condition, which only a message may settle.
   */
  #isAwaited(): boolean {
    const { hasEnded } = this.#executor.call;
    return this.#waits().some(({ scope, promise }) => {
      return hasListener(promise) && (handlersAround(scope) > 0 || !hasEnded);
    });
  }

  #waits(): Operation[] {
    const { signals, conditions } = this.#executor;
    const waits = [...signals.openWaits(), ...conditions.openWaits()];
    return waits.filter((wait) => this.#abandonedWaits?.has(wait) !== true);
  }
}

function checkContinueOptions(options: ContinueAsNewOptions | undefined): {
  version: number | undefined;
  validates: boolean;
} {
  const known = ["version", "validate"];
  const { version, validate = true } = optionsObject("ctx.continueAsNew: options", options, {
    known,
  });
  if (version !== undefined) checkVersion(version, "ctx.continueAsNew.version");
  return { version, validates: checkBoolean(validate, "ctx.continueAsNew.validate") };
}
