/**
 * TakenMessages follows the signals and updates that a run's function has got, for the verdict on a
 * run that is cut short. The engine cannot see what the function keeps in memory: a handler that
 * only counts messages leaves the same history as one that adds each to a list of jobs for later.
 * So the engine judges a message by the calls that the function makes after it. This class collects
 * the facts, and verdict-rules.ts decides.
 *
 * - A message's *calls* are those in its handler's scope, and those that follow from its turn
 *   through assignments, sleeps and conditions.
 * - It is *handled*, and forgotten here, once one of its steps or sends has started, it has ended
 *   the function, its handler has failed, or its update handler has returned.
 * - It *may be used* if something with an effect could read the function's memory after it was
 *   taken.
 * - It is in the *backlog* if its handler has only kept it while the function was at work, and the
 *   function has not come to *rest* since. A function that drains a list of jobs rests when the
 *   list is empty, so a message that it has rested after is taken for mere state.
 */

import { isBuiltIn, type RunStatusName } from "../../../model/base/names.ts";
import { pathsAround } from "../../../model/base/operation-key.ts";
import type { UnhandledReason } from "../../../model/base/unhandled-reason.ts";
import type { MessageRange } from "../../../model/commands/fields/message-ranges.ts";
import { SmallMap } from "../../../util/collections/small-map.ts";
import type { Operation } from "../operations/operation.ts";
import type { Scope } from "../operations/scope.ts";
import { WORK_KINDS } from "../operations/work-kinds.ts";
import type { MessagesHost } from "./messages-host.ts";
import type { EventPosition, ReceivedSignal } from "./signals.ts";
import { decide, type Fate, type MessageFacts, type RunFacts } from "./verdict-rules.ts";

/** Messages that are not handled, and what becomes of them. */
type Judged = readonly [MessageRange, Exclude<Fate, "handled">];

/** What a verdict needs to know of a signal or an update. */
export type Message = Pick<
  ReceivedSignal,
  "seq" | "behind" | "name" | "keepId" | "withStart" | "isInherited"
>;

/** The signals that a function has got, and may not have used when it has returned. */
interface LeftSignals {
  /** Nothing can have seen these, so they can be delivered again without harm. */
  readonly unread: readonly Message[];
  /** The run needs attention for these, unless they are delivered again. */
  readonly lost: readonly MessageRange[];
}

/** A message that a handler or a wait has got. */
export interface Taken extends Message {
  /** Seq of the event in whose turn it was taken. */
  readonly turn: number;
  readonly isUpdate: boolean;
  /**
   * The time at which it was taken. Times in this file are counts of the messages taken so far
   * (`#clock`), because only their order matters.
   */
  at: number;
  /** True if it was taken after the function had returned or thrown. */
  isLate: boolean;
  /** True if it was taken after the run's cancellation, or during its clean-up. */
  readonly isAfterWork: boolean;
  /** True if it has ended a condition, so that code has evidently seen it. */
  hasWoken?: true;
  /**
   * True if its handler has waited for work on the function's context, and so has not only kept it.
   */
  hasAwaitedWork?: true;
  /** The scope of its handler's call; null if a wait has got it. */
  readonly scope: Scope | null;
  handler: "none" | "running" | "returned" | "cancelled";
  /** Number of its unfinished calls. */
  calls: number;
  /** The newest sleep or condition that it has led to. */
  delay?: Operation;
  /**
   * True once the code that got this message has gone on to other things: it waits for another
   * signal, races two delays, or ends the function. A sleep that is still pending is then taken for
   * an idle timer, and not for a delay before this message's work.
   */
  hasMovedOn?: true;
}

/** An operation that is pending, or that the run's end has cut off. */
interface Call {
  /** The message whose handler has certainly made the call. */
  readonly handler: Taken | null;
  /** Another message that has led to the call. */
  readonly cause: Taken | null;
  readonly at: number;
  readonly isCleanUp: boolean;
  /** True if its scope was already cancelled, so that it never became pending. */
  readonly isRefused: boolean;
  /** True for a step, a call to another run or a child that belongs to no handler. */
  readonly isWork: boolean;
  hasStarted: boolean;
}

/** The calls that a run has left unfinished. */
interface Unfinished {
  /** The messages with a call, other than a sleep or a wait, that has not started. */
  readonly working: Set<Taken | null>;
  /** The messages with a pending sleep. */
  readonly sleeping: Set<Taken | null>;
  /** This field and the next are described in `RunFacts`. */
  hasWork: boolean;
  isBusy: boolean;
  /** Like `#readAt`, but Infinity if a call was in progress, as it can read memory at any time. */
  readAt: number;
  /** Another leader or run may have used the messages of the turns up to this one. */
  doubtedThrough: number;
}

/** Consecutive messages. */
export interface Range extends Pick<EventPosition, "behind"> {
  from: number;
  through: number;
}

/**
 * Maximum number of ranges in `#used`, so that a verdict fits into one command. Once there are that
 * many, the last range grows to cover each further message. It then also covers the handled
 * messages in between, which may be listed as unknown.
 */
const USED_RANGES_MAX = 10_000;

/** The messages of one run that are not known to be handled. */
export class TakenMessages {
  readonly #executor: MessagesHost;
  readonly #open = new Set<Taken>();
  /**
   * Messages whose handler or call has just ended. If one has nothing else in progress at the next
   * event, it moves from `#open` into a range. That saves memory, because a long-lived run may get
   * thousands of messages.
   */
  #resting: Taken[] = [];
  readonly #used: Range[] = [];
  #unused: Range[] = [];
  /** Like the two above, for the backlog. `at` is the time of a range's first message. */
  #backlog: (Range & { at: number })[] = [];
  /** The time at which the function last came to rest. */
  #restedAt = 0;
  /**
   * The names of the messages that have ended the function's conditions since it last rested, and
   * whether the last of those conditions had a timeout. Null if there are none.
   */
  #wakers: { readonly names: Set<string>; isTimed: boolean } | null = null;
  /** Number of the pending calls with `isWork`. */
  #working = 0;
  /** True if this turn has ended such a call. */
  #hasEndedWork = false;
  /**
   * The signals with start that handlers have only kept during the function's newest call, and the
   * time of that call. If the function returns after it, no code has come back for them.
   */
  #duringCall: Range[] = [];
  #calledAt = 0;
  /** Number of messages taken, by name. */
  readonly #counts = new SmallMap<number>();
  readonly #calls = new Map<Operation, Call>();
  /** Names of the signals that have led to a step or a send after a wait took them. */
  readonly #namesWithWork = new SmallMap<true>();
  /** The handler calls in progress, by the path of their scope. */
  readonly #handlers = new SmallMap<Taken>();
  /** The message whose handler is on the stack. */
  calling: Taken | null = null;
  /** The message that has led to the running code; null if none has, or several. */
  #cause: Taken | null = null;
  /** The messages taken since the function last continued from a call or an event. */
  #justTaken: Taken[] = [];
  #clock = 0;
  /** The last time at which anything with an effect could read the function's memory. */
  #readAt = 0;
  /**
   * The last time at which a handler continued after a sleep, a wait or a child. It may then have
   * seen a later message in memory and skipped a step because of it, so that message has had an
   * effect although no call shows it.
   */
  #wokenAt = 0;
  /**
   * The time of the newest started call that belongs to no handler's scope, before the clean-up and
   * during it. Such a call may still be a handler's work, because a handler can use the context of
   * the function around it.
   */
  readonly #outerAt = { work: 0, cleanUp: 0 };
  /**
   * The function's encoded result before the first late message was handled. If the final result
   * differs, a late handler has changed it, and no late message counts as lost.
   */
  #earlyResult: Uint8Array | null = null;
  /**
   * Seqs of the updates that were answered after the run's cancellation. A fork replays what their
   * handlers changed in memory and then stops them, so a repeat would make that change twice.
   */
  answered: Set<number> | null = null;

  constructor(executor: MessagesHost) {
    this.#executor = executor;
    for (const operation of executor.operations.pending()) {
      this.created(operation);
      // This tracker is only created at the run's first message. It cannot know whether an older
      // call has started, so it assumes that it has.
      if (WORK_KINDS[operation.work.type].hasEffect) this.started(operation);
    }
    executor.operations.listen(this);
  }

  /** The name of a message whose handler has been called and has not ended, if there is one. */
  get nameInHandler(): string | undefined {
    for (const { name } of this.#handlers.values()) return name;
    return undefined;
  }

  /** Called before each event. */
  turnStarted(): void {
    this.#cause = null;
    this.#justTaken.length = 0;
    this.#hasEndedWork = false;
    if (this.#resting.length === 0) return;
    for (const message of this.#resting) {
      const { at, calls, isLate } = message;
      if (calls > 0 || isLate || isInHandler(message) || !this.#open.delete(message)) continue;
      if (this.#isDuringCall(message)) extend(this.#duringCall, rangeOf(message), USED_RANGES_MAX);
      if (this.#isInBacklog(message)) this.#addToBacklog(message);
      else this.#file(rangeOf(message), at);
    }
    this.#resting = [];
  }

  #file(range: Range, at: number): void {
    if (at <= this.#readAt) extend(this.#used, range, USED_RANGES_MAX);
    else extend(this.#unused, range);
  }

  #addToBacklog(message: Taken): void {
    const added = { ...rangeOf(message), at: message.at };
    const isUsed = (this.#backlog.at(-1)?.at ?? Infinity) <= this.#readAt;
    // A range counts as used with its first message, so an unused one does not join a used range.
    if (isUsed && added.at > this.#readAt && this.#backlog.length < USED_RANGES_MAX)
      this.#backlog.push(added);
    else extend(this.#backlog, added, USED_RANGES_MAX);
  }

  /**
   * Only a signal with an id counts, because its repetition would be dropped. A function that a
   * single signal has woken, such as an approval, has no list to drain.
   */
  #isInBacklog(message: Taken): boolean {
    const { keepId, handler, isUpdate, at, name, isAfterWork } = message;
    if (keepId !== true || handler !== "returned" || isUpdate || at <= this.#restedAt) return false;
    if (message.hasAwaitedWork) return false;
    const isWoken = this.#wakers?.names.has(name) === true && this.#isOfSeries(message);
    return isWoken || isAfterWork || this.#working > 0;
  }

  /** The signals that a run starts with are delivered before its first step can start. */
  #isDuringCall({ seq, at, handler, withStart, isInherited }: Taken): boolean {
    const isFirst = isInherited === true || (seq === 1 && this.#executor.call.isStartedBySignal);
    if (withStart !== true || isFirst || handler !== "returned") return false;
    return this.#working > 0 && at > this.#calledAt;
  }

  /**
   * True if the run has got several messages of this name, its start allows for more runs, or an
   * earlier run has left this one to it.
   */
  #isOfSeries({ seq, name, isInherited }: Taken): boolean {
    if (isInherited === true) return true;
    const { isStartedBySignal, startsAnew } = this.#executor.call;
    return (this.#counts.get(name) ?? 0) > 1 || (seq === 1 && isStartedBySignal && startsAnew);
  }

  /** Called when something may come back for the signals that have arrived so far. */
  #called(): void {
    this.#calledAt = this.#clock;
    if (this.#duringCall.length > 0) this.#duringCall = [];
  }

  /**
   * Called when the function itself starts to sleep or to wait. Once messages have woken it from a
   * condition, it rests only in another. That one has no timeout unless the first had: otherwise it
   * is a delay within the work, like a sleep.
   */
  #maybeRest({ waitCall, work }: Operation): void {
    const wakers = this.#wakers;
    const isAlike = waitCall === "ctx.condition" && (work.type === "wait" || wakers?.isTimed);
    if (wakers !== null && isAlike !== true) return;
    this.#wakers = null;
    this.#restedAt = this.#clock;
    for (const range of this.#backlog.splice(0)) this.#file(range, range.at);
  }

  /** Called when a condition ends. `isOwn` is false for that of a handler. */
  #conditionEnded({ work }: Operation, isOwn: boolean): void {
    for (const message of this.#cause === null ? this.#justTaken : [this.#cause]) {
      message.hasWoken = true;
      if (!isOwn || message.handler === "none") continue;
      this.#wakers ??= { names: new Set(), isTimed: false };
      this.#wakers.names.add(message.name);
      this.#wakers.isTimed = work.type === "timer";
    }
  }

  /** Called when a wait gets a message, or the handler that is called in `scope`. */
  taken(
    { seq, behind, name, keepId, withStart, isInherited }: Message,
    scope: Scope | null = null,
    isUpdate = false,
  ): Taken {
    const { consumedThrough: turn, call } = this.#executor;
    const handler = scope === null ? "none" : "running";
    const [at, isLate] = [(this.#clock += 1), call.hasEnded];
    const message: Taken = {
      seq,
      behind,
      name,
      keepId,
      withStart,
      isInherited,
      turn,
      isUpdate,
      at,
      isLate,
      isAfterWork: this.#isEnding,
      scope,
      handler,
      calls: 0,
    };
    if (isLate) this.#earlyResult ??= call.encodeResult();
    this.#open.add(message);
    if (!isUpdate) this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
    if (scope === null) this.#resting.push(message);
    else this.#handlers.set(scope.path, message);
    this.#cause = this.#justTaken.push(message) === 1 ? message : null;
    return message;
  }

  handlerEnded(message: Taken, path: string, end: "returned" | "cancelled" | "failed"): void {
    this.#handlers.delete(path);
    message.handler = end === "cancelled" ? end : "returned";
    if (end === "cancelled") return;
    if (this.#hasEndedWork && message.turn < this.#executor.consumedThrough)
      message.hasAwaitedWork = true;
    // The next exclusive handler may start in this turn, and is then the only cause of what
    // follows.
    if (this.#justTaken.length === 1 && message.seq > 1) this.#justTaken.length = 0;
    // The answer to an update may pass on what earlier messages have left in memory.
    if (message.isUpdate && end === "returned") {
      this.#read();
      this.#called();
    }
    if (message.isUpdate || end === "failed") this.#open.delete(message);
    else this.#resting.push(message);
  }

  created(operation: Operation, isRefused = false): void {
    const { key, work } = operation;
    // The engine makes these calls for an update.
    if (work.type === "decision" || (work.type === "assign" && work.requestId)) return;
    let handler = this.calling;
    if (handler === null && this.#handlers.size > 0)
      for (const path of pathsAround(key)) handler ??= this.#handlers.get(path) ?? null;
    const cause = handler === null || this.#cause?.handler === "none" ? this.#cause : null;
    const isCleanUp = this.#isEnding;
    if (isRefused && !isCleanUp) return;
    const { hasEffect } = WORK_KINDS[work.type];
    const isWork = handler === null && !isRefused && (hasEffect || work.type === "child");
    const isOwnWait = handler === null && !isCleanUp && operation.waitCall !== undefined;
    if (isWork) this.#working += 1;
    if (hasEffect || isOwnWait) this.#called();
    if (isOwnWait) this.#maybeRest(operation);
    if (handler !== null) handler.calls += 1;
    if (cause !== null) {
      cause.calls += 1;
      const made = operation.waitCall;
      const isDelay = made === "ctx.sleep" || made === "ctx.condition";
      const isRace = isDelay && cause.delay !== undefined && this.#calls.has(cause.delay);
      if (isRace || made === "ctx.waitForSignal") cause.hasMovedOn = true;
      if (isDelay) cause.delay = operation;
    }
    this.#calls.set(operation, {
      handler,
      cause,
      at: this.#clock,
      isCleanUp,
      isRefused,
      isWork,
      hasStarted: false,
    });
  }

  /** Called when an operation has started, or an event shows that it had. */
  started(operation: Operation): void {
    const call = this.#calls.get(operation);
    if (call === undefined) return;
    call.hasStarted = true;
    if (!WORK_KINDS[operation.work.type].hasEffect) return;
    const { handler, cause, at, isCleanUp } = call;
    const stage = isCleanUp ? "cleanUp" : "work";
    if (handler !== null) this.#open.delete(handler);
    else this.#outerAt[stage] = Math.max(this.#outerAt[stage], at);
    if (cause !== null && !isCleanUp) {
      this.#open.delete(cause);
      if (cause.handler === "none") this.#namesWithWork.set(cause.name, true);
    }
    this.#read();
  }

  /**
   * Called when an operation is no longer pending. The calls that follow it belong to the same
   * message.
   */
  removed(operation: Operation): void {
    const call = this.#calls.get(operation);
    const isStopped = (operation.scope.cancelledBy ?? operation.stoppedBy) !== null;
    if (call !== undefined && !isStopped && operation.waitCall !== undefined) {
      if (call.handler === null) this.#called();
      if (operation.waitCall === "ctx.condition")
        this.#conditionEnded(operation, call.handler === null);
    }
    this.#justTaken.length = 0;
    if (call === undefined) return;
    if (!call.hasStarted && isStopped && this.#isEnding) return;
    // A call that ends otherwise counts as started. That includes a step that the code has given
    // up, as in a scope that timed out, because a replay cannot tell whether it had started.
    this.started(operation);
    this.#calls.delete(operation);
    if (call.isWork) this.#working -= 1;
    this.#hasEndedWork ||= call.isWork;
    const { type } = operation.work;
    if (this.#handlers.size > 0 && (WORK_KINDS[type].isWaiting || type === "child"))
      this.#wokenAt = this.#clock;
    for (const owner of [call.cause, call.handler]) {
      if (owner === null || !this.#open.has(owner)) continue;
      owner.calls -= 1;
      this.#resting.push(owner);
      // The handler was cancelled with a scope around it, and the function continues after that
      // scope. Its next step is not this message's work, and must not make it count as handled.
      if (owner.scope?.cancelledBy && !this.#isEnding) continue;
      if (this.#cause === null || owner.handler === "running") this.#cause = owner;
    }
  }

  /**
   * Called when the function returns, or throws anything but a cancellation. Its result or error
   * may depend on any message taken so far, so all of them may be used.
   */
  functionEnded(): void {
    this.#read();
    for (const message of [this.#cause, ...this.#justTaken])
      if (message && !this.#isEnding) message.hasMovedOn = true;
    const [first] = this.#justTaken;
    if (first?.seq !== 1 || first.turn === 1 || first.handler === "none") {
      if (
        this.#cause !== null &&
        !this.#isEnding &&
        this.#cause.calls === 0 &&
        !isInHandler(this.#cause)
      )
        this.#open.delete(this.#cause);
      return;
    }
    // The start's signal went to its handler in the turn in which the function ended. The function
    // had in fact returned by then: a result takes more microtasks to leave a nested async function
    // than the signal takes to be delivered. So the messages of this turn count as late.
    this.#earlyResult = this.#executor.call.encodeResult();
    const late = { isLate: true, at: (this.#clock += 1) };
    for (const message of this.#justTaken) Object.assign(message, late);
  }

  /** Returns the signals that may be lost if the run completes with this result. */
  leftBy(result: Uint8Array): LeftSignals {
    const { rules, graph } = this.#executor.call;
    // If the result has changed since the return, the late signals have found their way into it.
    const isSame = this.#earlyResult !== null && Buffer.compare(this.#earlyResult, result) === 0;
    const readAt = isSame ? this.#unfinished(-1).readAt : Infinity;
    const unread: Message[] = [];
    const lost = new Map<UnhandledReason, Range[]>();
    if (rules.passesOnStartSignals) lost.set("duringLastStep", structuredClone(this.#duringCall));
    for (const message of this.#open) {
      const { at, isUpdate, handler, withStart } = message;
      // The handlers of a graph are the engine's, and lose nothing.
      if (isUpdate || (graph !== null && withStart !== true)) continue;
      const isLate = isSame && message.isLate;
      if (isLate && handler === "returned" && at > Math.max(readAt, this.#wokenAt))
        unread.push(message);
      const reason = this.#reasonOfLoss(message, { isLate, isUnused: at > readAt });
      if (reason !== null) extend(lost.getOrInsert(reason, []), rangeOf(message));
    }
    const named = [...lost].flatMap(([reason, ranges]) =>
      ranges.map(({ from, through }) => ({ from, through, reason })),
    );
    return { unread, lost: named };
  }

  /** Returns null for a signal that the function has evidently used. */
  #reasonOfLoss(
    { handler, hasWoken, withStart, calls }: Taken,
    { isLate, isUnused }: { readonly isLate: boolean; readonly isUnused: boolean },
  ): UnhandledReason | null {
    const isSeen = (handler === "none" || hasWoken === true) && calls === 0;
    if (isLate && isUnused && (withStart === true || !isSeen)) return "afterReturn";
    // Beside a run of older rules, a member may not know the newer reason.
    if (isLate && !isSeen)
      return this.#executor.call.rules.passesOnStartSignals ? "duringLastStep" : "afterReturn";
    return handler === "running" ? "stoppedMidway" : null;
  }

  /**
   * Decides the messages of an ended run by verdict-rules.ts, and yields those that are not
   * handled. See `verdictOf` for `inheritedThrough`.
   */
  *judge(status: RunStatusName, inheritedThrough: number): Iterable<Judged> {
    const { call, run } = this.#executor;
    const left = this.#unfinished(inheritedThrough);
    const runFacts: RunFacts = {
      status,
      isUsersCode: call.graph === null && !isBuiltIn(run.workflowName),
      isReplayed: inheritedThrough === Infinity,
      hasWork: left.hasWork,
      isBusy: left.isBusy,
    };
    for (const [{ from, through }, facts] of this.#messagesLeft(left)) {
      const isStartSignal = through === 1 && call.isStartedBySignal;
      const { fate, reason } = decide({ ...facts, isStartSignal }, runFacts);
      if (fate !== "handled") yield [{ from, through, reason }, fate];
    }
  }

  /**
   * Yields the facts of all messages that are not known to be handled. Those that were moved into
   * ranges have nothing in progress, so it only matters whether they may be used.
   */
  *#messagesLeft(left: Unfinished): Iterable<[Range, Omit<MessageFacts, "isStartSignal">]> {
    // The source of a fork may have gone further with any message that the fork has copied.
    const forkedAt = this.#executor.call.fork?.copiedThrough ?? -1;
    const copiedThrough = Math.max(left.doubtedThrough, forkedAt);
    for (const message of this.#open) {
      const { seq, turn, at, handler, delay, hasMovedOn = false } = message;
      const hasUnstartedCall = left.working.has(message);
      const isInDelay = delay !== undefined && this.#calls.has(delay);
      const facts = {
        // If its own call has not started, the run has evidently got no further with the message,
        // so fewer things count as a use.
        mayBeUsed: hasUnstartedCall
          ? at <= this.#usedThrough(message, left)
          : at <= left.readAt || turn <= copiedThrough,
        isUpdate: message.isUpdate,
        isAnswered: this.answered?.has(seq) === true,
        hasOwnId: message.keepId === true,
        isInHandler: isInHandler(message),
        isOver: handler === "none" ? hasMovedOn : handler === "returned",
        hasCalls: message.calls !== 0,
        hasUnstartedCall,
        mayHaveStartedElsewhere: turn <= left.doubtedThrough,
        isSleeping: left.sleeping.has(message) && !hasMovedOn,
        isDelayed: handler === "none" && isInDelay && !hasMovedOn,
        needsWork:
          this.#namesWithWork.get(message.name) === true ||
          (delay?.work.type === "timer" && this.#isOfSeries(message)),
        isInBacklog: this.#isInBacklog(message),
      };
      yield [rangeOf(message), facts];
    }
    for (const range of this.#used) yield [range, { mayBeUsed: true }];
    for (const range of this.#unused)
      yield [range, { mayBeUsed: range.from <= copiedThrough || left.readAt === Infinity }];
    for (const range of this.#backlog) {
      const mayBeUsed = range.from <= copiedThrough || range.at <= left.readAt;
      yield [range, { mayBeUsed, isInBacklog: true }];
    }
  }

  get #isEnding(): boolean {
    return this.#executor.operations.root.cancelledBy !== null || this.#executor.call.isCleaningUp;
  }

  #read(): void {
    this.#readAt = this.#clock;
    if (this.#unused.length === 0) return;
    for (const range of this.#unused) extend(this.#used, range, USED_RANGES_MAX);
    this.#unused = [];
  }

  /**
   * Returns the last time at which something may have used a message whose own call has not
   * started. An unfinished handler is assumed to do its work itself. So older steps and other
   * handlers do not count for it, and neither does the clean-up once the handler is cancelled.
   */
  #usedThrough({ handler }: Taken, { readAt }: Unfinished): number {
    const { work, cleanUp } = this.#outerAt;
    if (handler === "running") return Math.max(work, cleanUp);
    return handler === "cancelled" ? work : readAt;
  }

  #unfinished(inheritedThrough: number): Unfinished {
    const left: Unfinished = {
      working: new Set(),
      sleeping: new Set(),
      hasWork: false,
      isBusy: false,
      readAt: this.#readAt,
      doubtedThrough: this.#executor.call.fork?.unreachedThrough ?? -1,
    };
    for (const [{ work, waitCall, calledAfterSeq: turn }, call] of this.#calls) {
      const { hasEffect, isWaiting, isMarker } = WORK_KINDS[work.type];
      if (call.hasStarted) left.readAt = Infinity;
      else if (hasEffect && !call.isRefused && turn <= inheritedThrough)
        left.doubtedThrough = Math.max(left.doubtedThrough, inheritedThrough);
      if (work.type === "step" && work.mayHaveRun)
        left.doubtedThrough = Math.max(left.doubtedThrough, turn);
      if (isWaiting && !isMarker) {
        if (waitCall === "ctx.sleep") left.sleeping.add(call.handler).add(call.cause);
        continue;
      }
      left.hasWork = true;
      left.isBusy ||=
        call.handler === null && (call.isRefused ? call.cause !== null : !call.isCleanUp);
      if (!call.hasStarted) left.working.add(call.handler).add(call.cause);
    }
    return left;
  }
}

function isInHandler({ handler }: Taken): boolean {
  return handler === "running" || handler === "cancelled";
}

/** Appends messages to the last range if none lies in between, or if there are `max` ranges. */
export function extend<T extends Range>(ranges: T[], added: T, max: number = Infinity): void {
  const last = ranges.at(-1);
  if (last === undefined || (last.through !== added.behind && ranges.length < max)) {
    ranges.push(added);
    return;
  }
  last.from = Math.min(last.from, added.from);
  last.through = Math.max(last.through, added.through);
}

/** Returns the range of one message. */
export function rangeOf({ seq, behind }: Message): Range {
  return { from: seq, through: seq, behind };
}
