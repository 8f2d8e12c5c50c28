/** The end of a run: encoding the function's end as a command, reading it from the last event, and continue-as-new. */

import { checkVersion } from "../../api/definition.ts";
import { optionsObject } from "../../api/options.ts";
import type { RunEnding } from "../../api/service.ts";
import type { ContinueAsNewOptions } from "../../api/typed-context.ts";
import {
  CancelledError,
  ContextMisuseError,
  type HistoryLimitError,
  PayloadTooLargeError,
  SagaFailedError,
  WorkflowContinuedError,
} from "../../errors/index.ts";
import { historyLimitStatus } from "../../model/base/limits.ts";
import type { RunStatusName } from "../../model/base/names.ts";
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
} from "../../model/commands/command.ts";
import { failureOf, isInstance } from "../../model/failure.ts";
import { encodeChecked, type PayloadOptions } from "../../model/values/payload-codec.ts";
import { InvariantError } from "../../util/assert.ts";
import { notedForAgents } from "./context/agent-support.ts";
import { checkBoolean } from "./context/scope-operations.ts";
import { deliverMessage } from "./context/waits.ts";
import { sourcesOf } from "./error-sources.ts";
import type { RunExecutor } from "./executor.ts";
import type { Operation } from "./operation.ts";
import type { SizeRefusal } from "./patches.ts";
import { hasListener, suppressUnhandled } from "./promise-listeners.ts";
import { handlersAround, type Scope } from "./scope.ts";
import type { EventPosition } from "./signals.ts";
import { WORK_KINDS } from "./work-kinds.ts";

/** The command that ends a run. */
export type RunEndingCommand = RunComplete | RunFail;

/** The function has asked to continue as new. The leader builds the next run's start from this. */
export interface ContinuedEnding extends RunRef, SeenHistory {
  readonly type: "RunContinueAsNew";
  readonly input: Uint8Array;
  readonly workflowVersion: number;
  /** False if the input schema is not applied. */
  readonly validates: boolean;
  /** How the function ended, if not by continue-as-new. It is only logged. */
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
  /** The cancellation of the run has been consumed. */
  readonly isCancelled: boolean;
  /** The replay rule. @defaultValue false */
  readonly recordsCalls?: boolean;
  /** Set for a child that tells its parent whether it went on after its failure. */
  readonly lastEffectKey?: string | null;
}

/**
 * Encodes the function's end. A result that cannot be stored fails the run, because it would be the same on every node and in every
 * replay.
 */
export function encodeEnding(end: FunctionEnd, options: EndingOptions): RunEndingCommand {
  if (end.type === "threw") return failedEnding(end.error, options);
  const { workflowId, runId, consumedThrough, limitBytes } = options;
  try {
    // Nothing that cannot be decoded reaches the log.
    const { payload: value } = encodeChecked(end.result, { field: "result", limitBytes });
    return { type: "RunComplete", workflowId, runId, value, consumedThrough };
  } catch (error) {
    return failedEnding(error, options);
  }
}

function failedEnding(error: unknown, options: EndingOptions): RunFail {
  const { workflowId, runId, consumedThrough, isCancelled, lastEffectKey = null } = options;
  const kind = isCancelled && isCancellation(error) ? "cancelled" : "failed";
  const failedBy = options.recordsCalls === true ? sourcesOf(error) : [];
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

/** Returns a copy of an ending that has seen another part of the history. */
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

/** Encodes the input of the next run, once the last handler has ended. If it can no longer be stored, the run fails. */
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

/** Code with which the leader fails a run whose history is full, whatever its function does. */
const HISTORY_FULL: HistoryLimitError["code"] = "ERR_HISTORY_LIMIT";

/** Returns the outcome in a run's last event; null if the function did not end the run. */
export function outcomeOfEnd(command: Command | ContinuedEnding): Outcome | null {
  if (command.type === "RunComplete") return { type: "value", payload: command.value };
  if (command.type !== "RunFail" || command.failure.code === HISTORY_FULL) return null;
  return { type: "failure", failure: command.failure };
}

/** True for a command that ends a run. The timer of a run timeout is not included. */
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
 * True for a CancelledError, an error caused by one, and an AggregateError (Promise.any) of only those. A saga that could not be undone
 * counts as a failure.
 */
export function isCancellation(error: unknown, depth = 0): boolean {
  if (isInstance(error, CancelledError)) return true;
  if (depth > DEPTH_MAX || !isInstance(error, Error)) return false;
  if (isInstance(error, SagaFailedError)) return false;
  if (isInstance(error, AggregateError) && error.errors.length > 0) {
    return error.errors.every((inner) => isCancellation(inner, depth + 1));
  }
  return isCancellation(error.cause, depth + 1);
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

// Once the function has asked to continue as new, messages to the run are set aside for the next run, so that nothing interrupts its
// clean-up.
//
// Invariant: an accepted message is consumed once, here or in the next run. While a handler or the clean-up is waiting, messages go to
// this run, those set aside first; otherwise it might wait forever. While a handler sleeps, so do those that have a handler, because they
// may change what it does next; but not if the next run's input may be a copy, which would lose their effects.

/** Input and version of the next run. */
export interface NextRun {
  /** The value, or a function that returns it. */
  readonly input: unknown;
  /** True if the input may not show what handlers do after the call. @defaultValue false */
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
/** Share of a history limit from which a sleeping handler keeps no messages in its run. A stream of them could otherwise fill the history. */
const LATE_HISTORY_RATIO = 0.75;
/** Events that the call of a handler is expected to add to the history. */
const EVENTS_PER_CALL = 4;

/** The continuation of one run on this node. */
export class Continuation {
  readonly #executor: RunExecutor;
  #next: NextRun | null = null;
  #aside: Deferred[] = [];
  /** Waits that were open when the function asked to continue as new. They count as abandoned. */
  #abandonedWaits: ReadonlySet<Operation> | null = null;
  /** Number of handlers that were in progress then, and of the messages taken since because a handler slept. */
  #calls = 0;
  #hasWarned = false;

  /** The Cancel that this run has consumed; null if there is none. */
  consumedCancel: EventPosition | null = null;
  /** True if a graph continues by itself. */
  isAutomatic = false;

  constructor(executor: RunExecutor) {
    this.#executor = executor;
  }

  /** Input and version of the next run; null until the function asks for one. */
  get next(): NextRun | null {
    return this.#next;
  }

  /**
   * `ctx.continueAsNew`. Always rejects: with the cancellation in a cancelled run, otherwise with a WorkflowContinuedError. The first call
   * counts.
   */
  request(scope: Scope, input: unknown, options: ContinueAsNewOptions | undefined): Promise<never> {
    const { run, operations } = this.#executor;
    if (handlersAround(scope) > 0) {
      throw new ContextMisuseError({ call: "ctx.continueAsNew()", where: "inside a handler" });
    }
    const { version = run.workflowVersion, validates } = checkContinueOptions(options);
    const cancelledBy = operations.root.cancelledBy ?? scope.cancelledBy;
    if (cancelledBy !== null) return suppressUnhandled(Promise.reject(cancelledBy));
    const late = (): unknown => this.#executor.callBetweenTurns(input as () => unknown);
    const isFunction = typeof input === "function";
    // The object that the function was given is the one that its handlers change.
    const isOwn = typeof input === "object" && input === this.#executor.call.input;
    const isCopy = !isFunction && !isOwn && input !== undefined;
    const next = { input: isFunction ? late : input, isCopy, version, validates };
    return suppressUnhandled(Promise.reject(this.#setNext(next)));
  }

  /** Continues a graph, also while it is undone: the next run gets the Cancel again. Returns the error that ends the function. */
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
      // The input is encoded after the last handler, which may add to it. Check it here, where an error still reaches the caller.
      const limitBytes = settings.payloadBytesMax - call.storedBytes;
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

  /** Throws if the input cannot be stored. The leader's limit decides, because limits differ between nodes and restarts. */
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
    // A part that no node can store may lie beyond the limit of one and within that of another.
    if (!isChecked) encodeChecked(input, { field, limitBytes: Infinity });
  }

  /**
   * True from half of a history limit. Messages that wait for an exclusive handler would be carried
   * over, so they lower the limit instead. Otherwise each run of a long backlog would handle one.
   * They lower it to half at most: the run's own events may exceed it by their size.
   */
  get isSuggested(): boolean {
    const { events, call, signals } = this.#executor;
    const { consumedThrough, historyBytes } = events;
    const { historyEventsMax, historyBytesMax } = call.historyLimits;
    const size = { historyLength: consumedThrough + 1, historyBytes };
    if (historyLimitStatus(size, call.historyLimits) === "fine") return false;
    const carried = signals.backlog(historyBytes * 2 >= historyBytesMax);
    const isHalf = (used: number, limit: number, kept: number): boolean =>
      limit > 0 && (used - kept) * 2 >= Math.max(limit - kept, limit / 2);
    return (
      isHalf(size.historyLength, historyEventsMax, carried.historyLength) ||
      isHalf(historyBytes, historyBytesMax, carried.historyBytes)
    );
  }

  /** True while messages that have no handler are kept for the next run. */
  get isLeaving(): boolean {
    return this.#next !== null && !this.#isAwaited();
  }

  /** True while all messages are kept for the next run. */
  get defers(): boolean {
    return this.isLeaving && (this.#next?.isCopy === true || !this.#isSleeping());
  }

  /** True if the function is about to continue as new and has a message that only the next run will reflect. */
  get isBehind(): boolean {
    const { signals } = this.#executor;
    const isMissed = ({ message }: Deferred): boolean =>
      message !== null &&
      (signals.hadHandler(message.name, message.type === "Signal" ? "signal" : "update") ||
        this.defers);
    return this.isLeaving && this.#aside.some(isMissed);
  }

  /** Keeps a signal or an update for the next run. Returns false if this run must handle it. */
  defer(message: Signal | Update, place: EventPosition): boolean {
    if (!this.isLeaving || this.#maybeTakeLate(message)) return false;
    this.#aside.push({ ...place, message });
    return true;
  }

  /** Keeps a Cancel for the next run, so that the caller gets a run that ends as cancelled. Returns false if this run must handle it. */
  deferredCancel(place: EventPosition): boolean {
    if (this.#next === null) this.consumedCancel = place;
    else this.#aside.push({ ...place, message: null });
    return this.#next !== null;
  }

  /** Called when a variable is assigned. */
  assigned(variable: string): void {
    const input = this.#next?.input;
    if (input === undefined || typeof input === "function") return;
    this.#warn(
      { variable },
      "a variable was assigned after ctx.continueAsNew(), and the next run may lack the value",
    );
  }

  /** Called when a wait or a sleep starts. */
  waitStarted(): void {
    if (this.#next === null) return;
    const { historyLength } = this.#executor.signals.backlog(false);
    if (this.#aside.length + historyLength > 0) void this.#deliverDeferred();
  }

  /** Names of the messages that were set aside. */
  names(): string[] {
    return this.#aside.flatMap(({ message }) => (message === null ? [] : [message.name]));
  }

  /** Events for the next run, in ascending order. */
  deferredEvents(): SeqRange[] {
    const places: EventPosition[] = [...this.#aside, ...this.#executor.signals.untaken()];
    const ranges: { from: number; through: number }[] = [];
    for (const { seq, behind } of places.toSorted((one, other) => one.seq - other.seq)) {
      const last = ranges.at(-1);
      // Events between two messages were not sent to the run and are not carried over, so a range may span them.
      if (last !== undefined && last.through === behind) last.through = seq;
      else ranges.push({ from: seq, through: seq });
    }
    return ranges;
  }

  clear(): void {
    this.#next = null;
    this.#aside = [];
    this.#abandonedWaits = null;
  }

  async #deliverDeferred(): Promise<void> {
    // Let the waiting code run to its next await first.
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

  #warn(fields: object, what: string): void {
    if (this.#hasWarned || this.isAutomatic) return;
    this.#hasWarned = true;
    this.#executor.logger.warn(fields, `${what}; pass a function that returns the input`);
  }

  /** Counts a message and returns true if it has a handler, another handler sleeps, and the input will show its effect. */
  #maybeTakeLate({ type, name }: Signal | Update): boolean {
    if (!this.#isSleeping()) return false;
    const { signals } = this.#executor;
    const handler = signals.handlerOf(name, type === "Signal" ? "signal" : "update");
    if (handler === null) return false;
    if (this.#next?.isCopy === true) {
      this.#warn(
        { name },
        "a message waits for the next run while a handler sleeps after ctx.continueAsNew()",
      );
      return false;
    }
    // One that only joins the backlog is carried over after all.
    if (handler.isExclusive !== true || !signals.isLocked) this.#calls += 1;
    return true;
  }

  /** True while a handler sleeps or waits for a promise, and the history has room for more calls. The room never grows again. */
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

  /** True while a handler, or the clean-up, waits for a signal or a condition. */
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
