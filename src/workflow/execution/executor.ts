/**
 * RunExecutor runs the function of one run on this node: it feeds it the events of its checkpoint queue, one per
 * turn, and keeps the operations it has created and not seen settled.
 *
 * The same on leader and follower. Nothing here proposes: after each drained turn the host is told, and the
 * leader's driver does what is pending.
 *
 * Invariants: events are consumed in order of seq, each once; an operation is settled by an event of the history, or by local
 * state that follows from it; what the function does outside of its turns changes nothing (but with `nonDurableAwait:
 * "warn"`); once dropped, whatever its function still does has no effect.
 */
import { ContextMisuseError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { heldAt } from "../../machine/queues.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { invariant } from "../../util/assert.ts";
import type { Logger } from "../../util/logger.ts";
import { SmallMap } from "../../util/small-map.ts";
import { Delivery, EventQueue } from "./checkpoint-queue.ts";
import {
  type ExecutorHost,
  type ExecutorOptions,
  type ExecutorSettings,
  type ExecutorState,
  intercepted,
} from "./executor-host.ts";
import { FunctionCall } from "./function-call.ts";
import { hear } from "./hearing.ts";
import { NEVER, Operation, type OperationOptions } from "./operation.ts";
import { Patches } from "./patches.ts";
import { Queries } from "./queries.ts";
import { Continuation, type FunctionEnding } from "./run-ending.ts";
import { RunInspector } from "./run-inspector.ts";
import { Scope } from "./scope.ts";
import { Signals } from "./signals.ts";
import type { StepOptionsReader } from "./step-options.ts";
import type { TurnTaker } from "./turn-queue.ts";
import {
  askPredicate,
  Conditions,
  type JudgedCondition,
  type PredicateAnswer,
  settleJudged,
} from "./waits.ts";

export type {
  ExecutorHost,
  ExecutorSettings,
  ExecutorState,
  RunWarning,
  TurnWork,
} from "./executor-host.ts";

/** One run on one node. */
export class RunExecutor implements TurnTaker {
  readonly run: ActiveRun;
  readonly settings: ExecutorSettings;
  readonly steps: StepOptionsReader;
  readonly signals: Signals;
  readonly queries: Queries = new Queries();
  readonly operations: OperationTable = new OperationTable();
  readonly conditions: Conditions = new Conditions();
  readonly patches: Patches = new Patches(this);
  readonly continuation: Continuation = new Continuation(this);
  readonly lead: Lead = new Lead();
  readonly #host: ExecutorHost;
  readonly #queue = new EventQueue();
  readonly call: FunctionCall;
  readonly #inspector: RunInspector;
  readonly #delivery: Delivery;
  #state: ExecutorState = "idle";
  /** The condition that is settled in the next turn. */
  #judged: JudgedCondition | null = null;
  /** It is fed no more events: see `goOnToEnd`. */
  #isWhole = false;
  #now = 0;
  #historyBytes = 0;
  #logger: Logger | null = null;
  /** How the run ended, once it has. */
  #closedStatus: string | null = null;
  /** It has consumed a Pause and no Resume behind it: none of its steps begins. */
  isPaused = false;
  /** It has consumed a Resume, and steps that were held until then have not begun yet. */
  hasResumed = false;
  watchId = 0;
  #blockedBy: Error | null = null;

  constructor({ run, fn, host, steps }: ExecutorOptions) {
    this.run = run;
    this.settings = host.settings;
    this.steps = steps;
    this.call = new FunctionCall(this, { fn, root: this.operations.root });
    this.signals = new Signals(this.call);
    this.#host = host;
    this.#inspector = new RunInspector(this, host);
    this.#delivery = new Delivery(this, { call: this.call, inspector: this.#inspector });
  }

  /** Where it stands. */
  get state(): ExecutorState {
    return this.#state;
  }

  /** Machine time in ms of the last event consumed. */
  get now(): number {
    return this.#now;
  }

  /** Bytes of the events consumed. */
  get historyBytes(): number {
    return this.#historyBytes;
  }

  /** What the function does is new, and this node leads: the run is driven live, or comes back for an event. */
  get isLive(): boolean {
    const { isLive, dispatchFrom, freshFrom } = this.lead;
    return isLive || (dispatchFrom !== null && this.consumedThrough >= freshFrom);
  }

  /** Writes what is new. */
  get logger(): Logger {
    this.#logger ??= new LiveLogger(this.#host.loggerOf(this), () => this.isLive);
    return this.#logger;
  }

  /** Seq of the last event consumed, -1 before the first. */
  get consumedThrough(): number {
    return this.#queue.consumedThrough;
  }

  /** True when the run is paused at this position, or is a fork that waits there in a queue: later events wait. */
  get isHeld(): boolean {
    const seq = heldAt(this.run);
    return seq !== null && this.consumedThrough >= seq;
  }

  /** True when updates wait for the run to go on. */
  get holdsUpdates(): boolean {
    return this.isHeld && this.#queue.has("Update");
  }

  /** How the function ended; null while it runs. */
  get ending(): FunctionEnding | null {
    return this.call.ending;
  }

  /** Why it stands still; null while it does not. */
  get blockedBy(): Error | null {
    return this.#blockedBy;
  }

  /** True when calls of the function have no effect any more, and it is not to be told. */
  get isDropped(): boolean {
    return this.#state === "dropped";
  }

  /**
   * True between two turns, with nothing to deliver and the function waiting for events or for local state: dropping the executor now
   * loses nothing that a replay would not bring back.
   */
  get isAtRest(): boolean {
    if (this.#state !== "idle") return false;
    if (!this.isHeld && (this.#queue.length > 0 || this.ending !== null)) return false;
    return !this.awaitsForeign;
  }

  /** True from the delivery of an event until the turn that it began has drained, conditions that it led to included. */
  get isInTurn(): boolean {
    if (this.#state === "turn" || this.#state === "judging") return true;
    return this.#state === "ready" && this.#judged !== null;
  }

  /**
   * True when what was there when the term began is consumed: its operations may be driven. Of a function that is not heard any more
   * they are forgotten, which does not mean that nobody needs what the state has of them.
   */
  get mayGoLive(): boolean {
    const { isLive, dispatchFrom } = this.lead;
    if (isLive || dispatchFrom === null || this.#halted || this.isInTurn) return false;
    return this.consumedThrough >= dispatchFrom;
  }

  /** Neither ended nor waiting for anything that the log could bring. */
  get awaitsForeign(): boolean {
    const { isCalled, ending, hasEnded } = this.call;
    if (!isCalled || ending !== null || this.operations.awaitable > 0) return false;
    // A function may wait for ever while its handlers do the work.
    return hasEnded || this.signals.handlers === 0 || this.signals.running > 0;
  }

  /** Created and not settled, in order of creation. */
  pending(): Iterable<Operation> {
    return this.operations.pending();
  }

  /** Takes the next event of the history, with bytes that nobody changes. */
  append(event: RunEvent): void {
    if (this.#halted) return;
    this.#queue.append(event);
    this.#wake();
  }

  /**
   * The run has ended behind what it was fed: its function took the old branch of markers that are not answered. True when it goes on with
   * that in a turn, behind which this is to be called again.
   */
  goOnToEnd(): boolean {
    if (this.#state !== "idle" || !this.patches.isOpen) return false;
    this.#isWhole = true;
    this.#state = "ready";
    this.#host.ready(this);
    return true;
  }

  /** The run has ended: nothing of it has an effect any more. `last` is its last event. */
  close(status: string, last?: RunEvent): void {
    if (this.#state === "closed") return;
    // A function that has not seen all may not have ended as it will.
    const hasSeenAll = last !== undefined && this.consumedThrough >= last.seq - 1;
    if (hasSeenAll && !this.#halted) this.#inspector.verifyEnding(this.ending, last);
    this.#state = "closed";
    this.#closedStatus = status;
    this.#forget();
  }

  /** This executor leaves the memory, whatever it is doing; another one is fed the same history. */
  drop(): void {
    if (this.#state === "closed") return;
    this.#state = "dropped";
    this.#forget();
  }

  // ---- turns

  /** Delivers the head of the queue, or settles the condition that holds. */
  turn(): void {
    if (this.#state !== "ready") return;
    this.#state = "turn";
    const judged = this.#judged;
    if (judged !== null) {
      this.#judged = null;
      this.operations.release(judged.operation);
      settleJudged(judged);
      return;
    }
    const event = this.#queue.peek();
    if (event === undefined) {
      if (!this.#isWhole || !this.patches.takeOldBranch()) this.#state = "idle";
    } else this.#delivery.deliver(event);
  }

  /** The turn has drained: what it created can be driven, what it awaits can be judged. */
  drained(): void {
    if (this.#state === "waitingForKey") this.#host.waitsForKey(this);
    if (this.#state !== "turn") return;
    this.#state = "judging";
    this.#judged = this.conditions.judge();
    // A predicate may have been asked to drop its own run.
    if (this.#halted) return;
    if (this.#judged !== null) {
      this.#state = "ready";
      this.#host.ready(this);
      return;
    }
    this.#state = "idle";
    if (this.awaitsForeign) this.#foreign();
    // The check above may have blocked the run.
    if (this.#halted) return;
    const created = this.operations.takeCreated();
    const released = this.operations.takeReleased();
    this.#host.drained(this, { created, released });
    this.#wake();
  }

  /** A listener of an abort signal of the function threw. Bound. */
  readonly listenerFailed = (error: unknown): void => {
    this.#host.warned(this, { message: "an abort listener threw", error });
  };

  /** The run goes on. */
  resumed(): void {
    this.isPaused = false;
    this.hasResumed = true;
    for (const operation of this.operations.pending()) operation.countAnew(this.#now);
  }

  /** The run has left its queue. The pending operations of a fork count as called now: no leader has started them. */
  admitted(): void {
    for (const operation of this.operations.pending()) {
      operation.countAnew(this.#now);
      operation.calledBehind = this.consumedThrough;
    }
  }

  /** The head is consumed. */
  consume(event: RunEvent): void {
    this.#queue.take();
    this.#now = event.machineTime;
    this.#historyBytes = event.historyBytes;
  }

  /** The head bears a key that the function has not created, and its last turn has drained. */
  waitForKey(event: RunEvent, key: string): void {
    if (this.settings.nonDurableAwait === "error") {
      this.block(this.#inspector.divergence(event.seq, key));
      return;
    }
    this.#state = "waitingForKey";
    const waiting = this.consumedThrough;
    this.#host.delay(() => {
      if (this.#halted || this.consumedThrough !== waiting) return;
      this.block(this.#inspector.divergence(event.seq, key));
    }, this.settings.foreignAwaitMs);
  }

  // ---- calls of the context

  /**
   * Checks that a context call comes out of the run's turn.
   *
   * @throws {ContextMisuseError} when it does not.
   */
  enter(call: string): void {
    if (this.#state === "turn") {
      // oxlint-disable-next-line typescript/unbound-method -- only named: the stack begins above it
      this.#inspector.noteCall(this.enter);
      return;
    }
    const where = outsideOfTurn(this, this.#host, this.#closedStatus);
    if (where !== null) throw new ContextMisuseError({ call, where });
  }

  /**
   * True when what the function does has an effect: in a turn. Outside of one it is a turn of its own when that is allowed;
   * otherwise the run is blocked.
   */
  isActing(): boolean {
    if (this.#state === "turn") return true;
    if (this.#halted) return false;
    this.#foreign();
    if (this.#halted) return false;
    if (this.#state !== "idle" && this.#state !== "waitingForKey") return true;
    const before = this.#state;
    this.#host.delay(() => {
      if (this.#state !== before) return;
      this.#state = "turn";
      this.drained();
    }, 0);
    return true;
  }

  /** Asks a predicate for the first time, with nothing of the context at hand but the time. */
  ask(predicate: () => boolean): PredicateAnswer {
    const before = this.#state;
    this.#state = "judging";
    const answer = askPredicate(predicate);
    // It may have been asked to drop its own run.
    if (!this.#halted) this.#state = before;
    return answer;
  }

  /** Asks a function of the user's between two turns, with nothing of the context at hand but the time. Changes nothing. */
  askedBetweenTurns<T>(ask: () => T): T {
    const before = this.#state;
    this.#state = "asked";
    try {
      return ask();
    } finally {
      // It may have been asked to drop its own run.
      if (!this.#halted) this.#state = before;
    }
  }

  /** Makes a new operation; one of a cancelled scope is rejected at once. */
  create(options: OperationOptions): Operation {
    const chosen = intercepted(options, this.settings.interceptStep);
    const operation = new Operation(chosen, this.consumedThrough);
    if (this.#halted) return operation;
    // Waits and timers may be in a race with a wait that comes later; of all others it is enough to know while there is one.
    const isRacing = options.work.type === "wait" || options.work.type === "timer";
    if (isRacing || this.signals.hasOpenWait) void this.hear(operation.promise);
    this.operations.add(operation);
    if (this.#state === "waitingForKey") this.#wake();
    return operation;
  }

  /** Has it known who listens to a promise that the function is given: that decides which wait a signal is for. */
  hear<P extends Promise<unknown>>(promise: P): P {
    return this.call.rules < 1 ? promise : hear(promise);
  }

  /** Decodes committed bytes for the function. A node that cannot read them stands still, and gives nothing. */
  decode<T>(decode: () => unknown): Promise<T> {
    try {
      return Promise.resolve(decode() as T);
    } catch (error) {
      this.block(toError(error));
      return NEVER;
    }
  }

  /** A scope has done its work. */
  scopeEnded(scope: Scope): void {
    this.signals.scopeEnded(scope);
    this.queries.scopeEnded(scope);
    scope.end();
  }

  /** Stands still: what happened is not the run's fault, and another version of the code may go on. */
  block(error: Error): void {
    if (this.#halted) return;
    this.#state = "blocked";
    this.#blockedBy = error;
    this.#forget();
    this.#host.blocked(this, error);
  }

  // ---- inside

  get #halted(): boolean {
    return this.#state === "blocked" || this.#state === "closed" || this.#state === "dropped";
  }

  #wake(): void {
    if (this.#state !== "idle" && this.#state !== "waitingForKey") return;
    if (this.#queue.length === 0 || this.isHeld) return;
    this.#state = "ready";
    this.#host.ready(this);
  }

  #foreign(): void {
    if (this.settings.nonDurableAwait === "warn") this.#inspector.warnForeign();
    else this.block(this.#inspector.nonDurableAwait());
  }

  #forget(): void {
    this.#queue.clear();
    this.operations.clear();
    this.conditions.clear();
    this.signals.clear();
    this.queries.clear();
    this.continuation.clear();
    this.#judged = null;
    this.call.forget();
  }
}

function toError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

// Lead is what the node that leads notes of a run in its term. Other nodes have no use for it.

/** Notes on one executor. */
class Lead {
  /** Seq through which the run must have consumed before its operations are driven; null: this node does not lead. */
  dispatchFrom: number | null = null;
  /** Seq of the first event that a function of this run was never given in this term: what it logs from there on is new. */
  freshFrom: number = Infinity;
  /** True once pending operations have been driven in this term. */
  isLive = false;
  /** Term in which its end was proposed. */
  endingProposedIn: number | null = null;
  /** Timers of the old branch may be left, which waits for the answer to a marker. */
  hasToCleanUp = false;
  /** Its end was about to be proposed when operations were created: these have not been driven. */
  isLeftAlone = false;
}

// Where a call on the context comes from when it does not come out of the run's turn.

/** For a ContextMisuseError; null when the call is to have its effect, or to be without one. */
function outsideOfTurn(
  executor: RunExecutor,
  host: ExecutorHost,
  closedStatus: string | null,
): string | null {
  const { state } = executor;
  const isInStep = host.hasClosures(executor);
  // Of a function that was replaced nothing is heard any more, but a step of it may still be running.
  if (state === "dropped" && !isInStep) return null;
  if (state === "judging") return "inside the predicate of a condition";
  if (state === "asked") {
    return "inside the handler of a query, the validator of an update or ctx.whenLive";
  }
  if (closedStatus !== null) return `after the run's end (${closedStatus})`;
  if (isInStep) return "inside a step";
  if (state === "blocked") return "while the run is blocked on this node";
  return executor.isActing() ? null : "after awaiting something that is not a context call";
}

// LiveLogger writes only while a run is driven live, so that replay and other nodes repeat no line.

/** A logger with a gate. */
class LiveLogger implements Logger {
  readonly #logger: Logger;
  readonly #isLive: () => boolean;

  constructor(logger: Logger, isLive: () => boolean) {
    this.#logger = logger;
    this.#isLive = isLive;
  }

  debug(fields: object, message: string): void {
    if (this.#isLive()) this.#logger.debug(fields, message);
  }

  info(fields: object, message: string): void {
    if (this.#isLive()) this.#logger.info(fields, message);
  }

  warn(fields: object, message: string): void {
    if (this.#isLive()) this.#logger.warn(fields, message);
  }

  error(fields: object, message: string): void {
    if (this.#isLive()) this.#logger.error(fields, message);
  }

  child(fields: object): Logger {
    return new LiveLogger(this.#logger.child(fields), this.#isLive);
  }
}

// OperationTable knows which operations a run's function has created and which of them are pending, over all scopes.
//
// Settled operations leave nothing behind but the count of their scope. So a run's memory does not grow with its history.

const NONE: readonly Operation[] = Object.freeze([]);
const NO_KEYS: readonly string[] = Object.freeze([]);

/** Operations of one run on one node. */
class OperationTable {
  /** The scope of the run itself. */
  readonly root: Scope = new Scope();
  readonly #pending = new SmallMap<Operation>();
  #created: Operation[] = [];
  #released: Operation[] = [];
  /** Pending operations that nobody awaits. */
  #inner = 0;
  #lastKey: string | null = null;
  #cancelledChildren: Set<string> | null = null;

  /** Pending operations that somebody can await. */
  get awaitable(): number {
    return this.#pending.size - this.#inner;
  }

  /** The key created last. */
  get lastKey(): string | null {
    return this.#lastKey;
  }

  /** Adds an operation; one of a cancelled scope has its key and is rejected at once. */
  add(operation: Operation): void {
    const { key, scope } = operation;
    invariant(!this.#pending.has(key), () => `${key} is pending already`);
    this.#lastKey = key;
    const isKept = operation.work.type === "child" && operation.onCancel === "wait";
    if (scope.cancelledBy !== null && !isKept) {
      operation.cancel(scope.cancelledBy);
      return;
    }
    this.#pending.set(key, operation);
    if (operation.isInner) this.#inner += 1;
    this.#created.push(operation);
  }

  /** True when the function has created this key, whether or not it is settled. */
  isCreated(key: string): boolean {
    return this.#pending.has(key) || this.root.hasMade(key);
  }

  /** A pending operation. */
  get(key: string): Operation | undefined {
    return this.#pending.get(key);
  }

  /** Takes a pending operation out, to settle it by the event that bears its key. */
  take(key: string): Operation | undefined {
    const operation = this.#pending.get(key);
    if (operation === undefined) return undefined;
    this.#pending.delete(key);
    if (operation.isInner) this.#inner -= 1;
    return operation;
  }

  /** Takes a pending operation out because something else settles it: what a leader does for it is of no use any more. */
  release(operation: Operation): void {
    if (this.take(operation.key) === undefined) return;
    this.#released.push(operation);
  }

  /** Keys of children that are to end because the scope of their start was cancelled; some may have ended, or never have begun. */
  get cancelledChildren(): Iterable<string> {
    return this.#cancelledChildren ?? NO_KEYS;
  }

  /** Cancels a scope: what is pending in it rejects in order of creation, but for children that are waited for while they clean up. */
  cancel(scope: Scope, error: Error): void {
    const scopes = new Set(scope.cancel(error));
    if (scopes.size === 0) return;
    for (const operation of this.#pending.values()) {
      const { cancelledBy } = operation.scope;
      if (cancelledBy === null) continue;
      const { onCancel } = operation;
      if (onCancel === "wait" || onCancel === "try") {
        this.#cancelledChildren ??= new Set();
        this.#cancelledChildren.add(operation.key);
      }
      if (onCancel !== "wait") {
        this.release(operation);
        operation.cancel(cancelledBy);
      }
      // It may be one that has ended before its operation.
      scopes.add(operation.scope);
    }
    for (const cancelled of scopes) cancelled.abort();
  }

  /** In order of creation. */
  pending(): Iterable<Operation> {
    return this.#pending.values();
  }

  /** What was created since this was asked last, in order. */
  takeCreated(): readonly Operation[] {
    if (this.#created.length === 0) return NONE;
    const created = this.#created;
    this.#created = [];
    return created;
  }

  /** What was released since this was asked last, in order. */
  takeReleased(): readonly Operation[] {
    if (this.#released.length === 0) return NONE;
    const released = this.#released;
    this.#released = [];
    return released;
  }

  clear(): void {
    this.#pending.clear();
    this.#inner = 0;
    this.#created = [];
    this.#released = [];
    this.#cancelledChildren = null;
  }
}
