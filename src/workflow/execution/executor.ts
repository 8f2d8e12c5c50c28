/**
 * RunExecutor runs the function of one run on this node: it feeds it the events of its checkpoint queue, one per turn, and tracks its
 * pending operations.
 *
 * It works the same on leader and follower. Nothing here proposes: the owner is notified after each drained turn, and the leader's
 * dispatcher handles the pending operations.
 *
 * Invariants: events are consumed in order of seq, each once; an operation is settled by a history event, or by local state derived from
 * the history; the function changes nothing outside of its turns (except with `nonDurableAwait: "warn"`); once the executor is dropped,
 * its function has no effect.
 */

import type { DeadLetter } from "../../api/description.ts";
import { CancelledError, ContextMisuseError, SagaFailedError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { heldAt } from "../../machine/queues.ts";
import { COMMAND_NAME } from "../../model/base/names.ts";
import type { Command } from "../../model/commands/command.ts";
import { isInstance } from "../../model/failure.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { withoutTypes } from "../../model/values/payload-codec.ts";
import { detached } from "../../util/async-context.ts";
import { caught, type Logger, wrapLogger } from "../../util/logger.ts";
import { CheckpointQueue, Delivery } from "./checkpoint-queue.ts";
import { RunCleanUp, type SagaCleanUp } from "./clean-up.ts";
import { GraphSupport } from "./context/graph-support.ts";
import { Queries } from "./context/queries.ts";
import {
  Conditions,
  type EvaluatedCondition,
  evaluatePredicate,
  type PredicateAnswer,
  settleEvaluated,
} from "./context/waits.ts";
import {
  type ExecutorOptions,
  type ExecutorOwner,
  type ExecutorSettings,
  type ExecutorState,
  intercepted,
} from "./executor-owner.ts";
import type { ForkMemory } from "./fork-memory.ts";
import { FunctionExecution, type RunMetadata } from "./function-execution.ts";
import type { MarkerOrder } from "./marker-order.ts";
import { OpenThrows, type Thrown } from "./open-throws.ts";
import { NEVER, Operation, type OperationOptions } from "./operation.ts";
import { OperationTable } from "./operation-table.ts";
import { Patches } from "./patches.ts";
import { hasListener, isUnused, suppressUnhandled, trackListeners } from "./promise-listeners.ts";
import type { RetriedKeys } from "./retried-keys.ts";
import { Continuation, type FunctionEnding } from "./run-ending.ts";
import { RunInspector } from "./run-inspector.ts";
import type { RunProgress } from "./run-progress.ts";
import type { Scope } from "./scope.ts";
import { Signals } from "./signals.ts";
import type { StepOptionsReader } from "./step-options.ts";
import type { TurnTaker } from "./turn-queue.ts";
import { WORK_KINDS } from "./work-kinds.ts";

export type {
  ExecutorOwner,
  ExecutorSettings,
  ExecutorState,
  RunWarning,
  TurnWork,
} from "./executor-owner.ts";

const NO_RECORDS: ReadonlySet<Operation> = new Set();

/** One run on one node. */
export class RunExecutor implements TurnTaker {
  readonly run: ActiveRun;
  /** `run.runId`, which allocates a copy on every access. */
  readonly runId: Uint8Array;
  readonly settings: ExecutorSettings;
  readonly steps: StepOptionsReader;
  readonly signals: Signals;
  readonly operations: OperationTable = new OperationTable();
  readonly continuation: Continuation = new Continuation(this);
  readonly progress: RunProgress;
  readonly lead: DispatchNotes = new DispatchNotes();
  readonly #owner: ExecutorOwner;
  readonly #queue = new CheckpointQueue();
  readonly call: FunctionExecution;
  readonly #inspector: RunInspector;
  readonly #delivery: Delivery;
  /** True for the run of all commands, which one value of a type that this node lacks must not block. */
  readonly #passesValuesOn: boolean;
  // Created on first use: most runs need none of them.
  #queries: Queries | null = null;
  #conditions: Conditions | null = null;
  #patches: Patches | null = null;
  #state: ExecutorState = "idle";
  /** The condition that is settled in the next turn. */
  #evaluated: EvaluatedCondition | null = null;
  /** The outcome, kept by a fork, that is delivered in the next turn. */
  #kept: RunEvent | null = null;
  /** Null until the function reaches a marker. */
  markerOrder: MarkerOrder | null = null;
  /** The sagas that have not completed or been undone, by their scopes; null until the run has one. */
  openSagas: Map<Scope, { compensationKeys(scope: Scope): string[] }> | null = null;
  /** Null unless the run is a fork with an inheritance. */
  fork: ForkMemory | null = null;
  /** Set on first use, in a graph that keeps dead letters. */
  declare retriedKeys?: RetriedKeys;
  /** Like `isPaused`, but it depends on the consumed events alone, so a replay may use it. Set on first use. */
  declare isInPause?: boolean;
  /** Set when the function calls `durable`. */
  declare hasAgents?: true;
  /** Null until the function, a handler or a saga throws. */
  throws: OpenThrows | null = null;
  /** Waits that may never have been awaited; null if there are none. */
  #waits: Operation[] | null = null;
  /** No more events will be fed: see `runToEnd`. */
  #hasAllEvents = false;
  #now = 0;
  #historyBytes = 0;
  #logger: Logger | null = null;
  /** How the run ended, once it has. */
  #closedStatus: string | null = null;
  /** True after a Pause is consumed and until the next Resume. No step starts meanwhile. */
  isPaused = false;
  /** True after a Resume is consumed and until the held steps have been started. */
  hasResumed = false;
  /** Seq of the last Cancel that was queued; -1 if there is none. */
  #cancelSeq = -1;
  watchId = 0;
  /** `CallFacts.follows` of the calls that this turn makes. */
  follows = 0;
  #blockedBy: Error | null = null;
  /** `isLive` when the executor was dropped. Its steps may still run, and log. */
  #wasLive: boolean | null = null;

  constructor({ run, runId, progress, fn, owner, steps }: ExecutorOptions) {
    this.progress = progress;
    this.run = run;
    this.runId = runId;
    this.#passesValuesOn = run.workflowName === COMMAND_NAME;
    this.settings = owner.settings;
    this.steps = steps;
    this.operations.root.afterFailure = steps.afterFailure;
    this.call = new FunctionExecution(this, { fn, root: this.operations.root });
    this.signals = new Signals(this.call);
    this.#owner = owner;
    this.#inspector = new RunInspector(this, owner);
    this.#delivery = new Delivery(this, { call: this.call, inspector: this.#inspector });
  }

  get state(): ExecutorState {
    return this.#state;
  }

  get queries(): Queries {
    return (this.#queries ??= new Queries());
  }

  get conditions(): Conditions {
    return (this.#conditions ??= new Conditions());
  }

  get cleanUp(): RunCleanUp {
    return (this.operations.cleanUp ??= new RunCleanUp(this));
  }

  get patches(): Patches {
    return (this.#patches ??= new Patches(this, this.#owner));
  }

  /** Machine time in ms of the last event consumed. */
  get now(): number {
    return this.#now;
  }

  /** Bytes of the events consumed. */
  get historyBytes(): number {
    return this.#historyBytes;
  }

  /** True if this node leads and the function is not replaying: the run is live, or was hydrated for a new event. */
  get isLive(): boolean {
    return this.#wasLive ?? this.progress.isPastReplay(this.consumedThrough);
  }

  /** Logs only while the run is live. */
  get logger(): Logger {
    this.#logger ??= wrapLogger(this.#owner.loggerOf(this), (logger, level, fields, message) => {
      // Replay and other nodes repeat no line.
      if (this.isLive) logger[level](fields, message);
    });
    return this.#logger;
  }

  /** Seq of the last event consumed, -1 before the first. */
  get consumedThrough(): number {
    return this.#queue.consumedThrough;
  }

  /** True when the run is paused at this position, or is a fork that waits there in a queue: later events wait. */
  get defersEvents(): boolean {
    const seq = heldAt(this.run);
    return seq !== null && this.consumedThrough >= seq;
  }

  /** True if a Cancel is committed, and the function has not consumed it. */
  get hasCancelAhead(): boolean {
    return this.#cancelSeq >= 0 && this.consumedThrough < this.#cancelSeq;
  }

  /** True if the run is held and has queued updates. */
  get holdsUpdates(): boolean {
    return (
      this.defersEvents &&
      this.#queue.find(({ command }) => command.type === "Update") !== undefined
    );
  }

  /** How the function ended; null while it runs. */
  get ending(): FunctionEnding | null {
    return this.call.ending;
  }

  /** True if the function has acted on an answer to a marker that is not in the history yet. */
  get hasUnrecordedPatch(): boolean {
    return this.#patches !== null && this.#patches.unrecorded.size > 0;
  }

  /** True while the function of this follower acts on its guess of a marker. Nothing of it may show outside. */
  get isGuessing(): boolean {
    return this.#patches !== null && this.#patches.guesses.size > 0;
  }

  /** Why the run is blocked; null if it is not. */
  get blockedBy(): Error | null {
    return this.#blockedBy;
  }

  /** File, line and column of the function's last context call; null if unknown. */
  get lastCall(): string | null {
    return this.#inspector.lastCall;
  }

  /** True once the function's calls have no effect. They do not throw either. */
  get isDropped(): boolean {
    return this.#state === "dropped";
  }

  /**
   * True between turns, when there is nothing to deliver and the function waits for events or local state. Dropping the executor then
   * loses nothing that a replay would not restore.
   */
  get isIdle(): boolean {
    if (this.#state !== "idle") return false;
    if (!this.defersEvents && (this.#queue.length > 0 || this.ending !== null)) return false;
    return !this.awaitsForeign;
  }

  /** True from the delivery of an event until its turn has drained, including the conditions that it satisfied. */
  get isInTurn(): boolean {
    if (this.#state === "turn" || this.#state === "evaluating") return true;
    return this.#state === "ready" && (this.#evaluated !== null || this.#kept !== null);
  }

  /**
   * True once the events that existed at the start of the term, and any Cancel, are consumed, so that operations may be dispatched. False
   * for a halted executor: it has forgotten its operations, but their records in the state may still be needed.
   */
  get mayDispatch(): boolean {
    if (this.#halted || this.isInTurn || this.hasCancelAhead) return false;
    return this.progress.hasCaughtUp(this.consumedThrough) && this.throws?.isUndecided !== true;
  }

  /** True if the function has not ended and waits for nothing that the log could deliver. */
  get awaitsForeign(): boolean {
    if (this.operations.awaitable > 0) return false;
    const { isCalled, ending, hasEnded } = this.call;
    if (!isCalled || ending !== null) return false;
    // A function may wait indefinitely while its handlers do the work.
    return hasEnded || this.signals.handlers === 0 || this.signals.running > 0;
  }

  /** Pending operations, in order of creation. */
  pending(): Iterable<Operation> {
    return this.operations.pending();
  }

  /** Queues the next history event. The caller must not change its bytes afterwards. */
  append(event: RunEvent): void {
    if (this.#halted) return;
    this.#queue.append(event);
    if (event.command.type === "Cancel") this.#cancelSeq = event.seq;
    this.#wake();
  }

  /**
   * Called when the run ended after the events that were fed, so unanswered patch markers took the old branch. Returns true if that needs
   * a turn; call it again after the turn.
   */
  runToEnd(): boolean {
    if (this.#state !== "idle" || !this.patches.isOpen) return false;
    this.#hasAllEvents = true;
    this.#state = "ready";
    this.#owner.ready(this);
    return true;
  }

  /** Called on the leader. Returns the answers to markers that it must record, or null if a marker needs a turn first. */
  patchRecords(): ReadonlySet<Operation> | null {
    const patches = this.#patches;
    if (patches === null) return NO_RECORDS;
    if (!patches.isOpen || !this.call.rules.answersMarkersFirst || this.defersEvents)
      return patches.unrecorded;
    if (this.#state === "idle") {
      this.#state = "ready";
      this.#owner.ready(this);
    }
    return null;
  }

  /** Returns the command of the first queued event that matches. */
  findAhead(matches: (event: RunEvent) => boolean): Command | undefined {
    return this.#queue.find(matches);
  }

  /** Closes the executor because the run has ended. `last` is its last event. */
  close(status: string, last?: RunEvent): void {
    if (this.#state === "closed") return;
    // A function that has not consumed all events may still end differently.
    const hasSeenAll = last !== undefined && this.consumedThrough >= last.seq - 1;
    if (hasSeenAll && !this.#halted && !this.isGuessing)
      this.#inspector.verifyEnding(this.ending, last);
    this.#closedStatus = status;
    this.#halt("closed");
  }

  /** Discards this executor, whatever it is doing. A new one can replay the same history. */
  drop(): void {
    if (this.#state === "closed") return;
    this.#wasLive = this.isLive;
    this.#halt("dropped");
  }

  // ---- turns

  /** Delivers the head of the queue, or settles the condition that holds. */
  turn(): void {
    if (this.throws !== null) this.checkThrows();
    if (this.#state !== "ready") return;
    this.#state = "turn";
    this.settings.callGuard?.start(this);
    const evaluated = this.#evaluated;
    if (evaluated !== null) {
      this.#evaluated = null;
      this.operations.release(evaluated.operation);
      // An operation without a key continues the turn before it.
      if (evaluated.operation.key !== "") this.follows = evaluated.operation.follows;
      settleEvaluated(evaluated);
      return;
    }
    const kept = this.#kept;
    if (kept !== null) {
      this.#kept = null;
      this.#delivery.deliverKept(kept);
      return;
    }
    const event = this.#queue.peek();
    if (this.#patches?.answerBefore(event) === true) return;
    if (event === undefined) {
      if (!this.#hasAllEvents || !this.patches.takeOldBranch()) this.#state = "idle";
    } else if (this.#passesValuesOn)
      withoutTypes(this.#delivery.deliver.bind(this.#delivery, event));
    else this.#delivery.deliver(event);
  }

  /** Called when the turn has drained: evaluates conditions and reports new operations to the owner. */
  drained(): void {
    if (this.#state === "waitingForKey") this.#owner.waitsForKey(this);
    if (this.#state !== "turn") return;
    this.#state = "evaluating";
    // Without the marker, the code after it would have run in this turn, so its answer comes first.
    const isAsking = this.#patches?.isOpen === true && this.call.rules.answersMarkersFirst;
    if (this.#conditions !== null) this.settings.callGuard?.start(this);
    this.#evaluated = isAsking ? null : (this.#conditions?.evaluate() ?? null);
    this.settings.callGuard?.stop(this);
    if (this.#evaluated === null && this.fork !== null && !this.#halted)
      this.#kept = this.fork.take();
    // A predicate may have caused its own run to be dropped, or a fork may be blocked.
    if (this.#halted) return;
    if (this.#evaluated !== null || this.#kept !== null) {
      this.#state = "ready";
      this.#owner.ready(this);
      return;
    }
    this.#state = "idle";
    if (this.throws !== null && this.checkThrows()) return;
    if (this.awaitsForeign) {
      this.#onNonDurableAwait();
      // That may have blocked the run.
      if (this.#halted) return;
    }
    if (this.run.suspendedThrough !== null) this.#inspector.checkSuspension();
    if (this.#waits !== null) this.#waits = this.#inspector.checkWaits(this.#waits);
    const created = this.operations.takeCreated();
    if (this.hasResumed && this.consumedThrough === this.#cancelSeq) this.isPaused = false;
    // A guess must not abort the attempts of a worker: they are reported once it is confirmed.
    const isGuessing = this.#patches !== null && this.isGuessing;
    const released = isGuessing ? [] : this.operations.takeReleased();
    const stopped = isGuessing ? [] : this.operations.takeStopped();
    this.#owner.drained(this, { created, released, stopped });
    if (this.#queue.length > 0) this.#wake();
  }

  /** Opens a throw, unless the error is a cancellation. The caller deletes it from `throws` if the run goes on after it. */
  threw(error: unknown): Thrown {
    const thrown = { error };
    if (!isInstance(error, CancelledError)) (this.throws ??= new OpenThrows(this)).all.add(thrown);
    return thrown;
  }

  /** Blocks the run, and returns true, if its function has thrown where the state shows that the run got further. */
  checkThrows(): boolean {
    const key = this.#halted || this.isInTurn ? null : (this.throws?.contradiction() ?? null);
    if (key !== null) this.block(this.#inspector.divergence(this.consumedThrough + 1, key));
    return key !== null;
  }

  /** Called when a listener on one of the function's abort signals throws. */
  listenerFailed(error: unknown): void {
    this.#owner.warned(this, { message: "an abort listener threw", error });
  }

  /** Called before the function of a run with a trace context is called. */
  traced(trace: string): void {
    this.#owner.traced?.(this, trace);
  }

  /** Sets the metadata for the run's function and its steps. */
  setMetadata(metadata: RunMetadata): void {
    this.call.metadata = metadata;
    this.#owner.metadataSet?.(this, metadata);
  }

  /** Called when a Resume is consumed. */
  resumed(stepKey?: string): void {
    // A Cancel resumes its run, and must reach the held steps before they start.
    this.isPaused = this.hasCancelAhead;
    this.hasResumed = true;
    this.isInPause = false;
    if (stepKey !== undefined) this.operations.get(stepKey)?.resetAttempts(this.#now);
    else for (const operation of this.operations.pending()) operation.resetAttempts(this.#now);
  }

  /** The run has left its queue. The pending operations of a fork count as called now: no leader has started them. */
  admitted(): void {
    for (const operation of this.operations.pending())
      operation.admitted(this.#now, this.consumedThrough);
  }

  /** Removes the head of the queue and advances the run's time, unless the event records a marker, which may be removed from the code. */
  consume(event: RunEvent, isMarker = false): void {
    this.#queue.take();
    // A restore can set the time of the log back.
    const isLater = event.machineTime > this.#now;
    if (isLater && (!isMarker || !this.call.rules.answersMarkersFirst))
      this.#now = event.machineTime;
    this.#historyBytes = event.historyBytes;
  }

  /** Called when the function's last turn has drained and it has not created the key of the next event. */
  waitForKey(event: RunEvent, key: string): void {
    if (this.settings.nonDurableAwait === "error") {
      this.block(this.#inspector.divergence(event.seq, key));
      return;
    }
    this.#state = "waitingForKey";
    const waiting = this.consumedThrough;
    this.#owner.delay(() => {
      if (this.#halted || this.consumedThrough !== waiting) return;
      this.block(this.#inspector.divergence(event.seq, key));
    }, this.settings.foreignAwaitMs);
  }

  // ---- calls of the context

  /**
   * Checks that a context call is made in the run's turn.
   * @throws {ContextMisuseError} when it is not.
   */
  enter(call: string): void {
    if (this.#state === "turn") {
      // oxlint-disable-next-line typescript/unbound-method -- not called: only marks where the stack starts
      this.#inspector.recordCall(this.enter);
      return;
    }
    const where = outsideOfTurn(this, this.#owner, this.#closedStatus);
    if (where !== null) throw new ContextMisuseError({ call, where });
  }

  /**
   * Returns true if the function's actions take effect, which they do in a turn. Outside of a turn they count as a turn of their own if
   * non-durable awaits are allowed; otherwise the run is blocked.
   */
  isActing(): boolean {
    if (this.#state === "turn") return true;
    if (this.#halted) return false;
    this.#onNonDurableAwait();
    if (this.#halted) return false;
    if (this.#state !== "idle" && this.#state !== "waitingForKey") return true;
    const before = this.#state;
    this.#owner.delay(() => {
      if (this.#state !== before) return;
      this.#state = "turn";
      this.drained();
    }, 0);
    return true;
  }

  /** Evaluates a predicate for the first time. The predicate may use only the time from the context. */
  evaluate(predicate: () => boolean): PredicateAnswer {
    const before = this.#state;
    this.#state = "evaluating";
    const answer = evaluatePredicate(predicate);
    // The predicate may have caused its own run to be dropped.
    if (!this.#halted) this.#state = before;
    return answer;
  }

  /** Calls a user function between turns. It may use only the time from the context, so it changes nothing. */
  callBetweenTurns<T>(read: () => T): T {
    const before = this.#state;
    this.#state = "querying";
    try {
      return detached(read);
    } finally {
      // The function may have caused its own run to be dropped.
      if (!this.#halted) this.#state = before;
    }
  }

  /** Creates an operation. In a cancelled scope it is rejected at once. While the run only cleans up, any other never settles. */
  create(options: OperationOptions): Operation {
    const { interceptStep, wrapStep } = this.settings;
    const chosen = (interceptStep ?? wrapStep) === undefined ? options : intercepted(options, this);
    const forked = this.fork?.creating(chosen) ?? chosen;
    const operation = new Operation(
      this.retriedKeys?.creating(forked, this) ?? forked,
      this.consumedThrough,
      this.follows,
      this.call.rules.recordsCalls,
    );
    if (this.#halted) return operation;
    if (this.call.isCleaningUp && !this.cleanUp.admits(operation)) return operation;
    // Waits and timers may be in a race with a later wait. Other operations need tracking only while a wait is open.
    const isRacing = WORK_KINDS[options.work.type].isWaiting;
    if (isRacing || this.signals.hasOpenWait) void this.trackListeners(operation.promise);
    // A step that is not awaited may enter a race after it has ended.
    if (isRacing && this.call.rules.tracksAllRaces) this.operations.trackSteps();
    this.operations.add(operation);
    this.fork?.created(operation);
    if (isRacing) (this.#waits ??= []).push(operation);
    if (isRacing && this.call.rules.reachesLastHandlers) this.continuation.waitStarted();
    if (this.#state === "waitingForKey") this.#wake();
    return operation;
  }

  /** Tracks the listeners of a promise that the function receives. They decide which wait gets a signal. */
  trackListeners<P extends Promise<unknown>>(promise: P): P {
    const { rules } = this.call;
    return rules.tracksListeners ? trackListeners(promise, rules.tracksAllRaces) : promise;
  }

  /** The same for a scope, a map, a saga or a child, which replay rules 1 do not track. */
  trackPart<P extends Promise<unknown>>(promise: P, scope: Scope): P {
    if (Object.is(promise, NEVER)) return promise;
    void suppressUnhandled(promise, (error) => {
      if (isInstance(error, SagaFailedError) && !hasListener(promise))
        this.cleanUp.uncaught(error, scope);
      // No other log line has an error that the function of a scope threw. `return promise` listens only after a microtask.
      queueMicrotask(() => {
        if (this.isLive && isUnused(promise))
          this.logger.warn(caught(error), "a context call failed before it was awaited");
      });
    });
    const isTracked = this.call.rules.tracksAllRaces && !this.isDropped;
    return isTracked ? trackListeners(promise, true) : promise;
  }

  /** Decodes committed bytes for the function. If this node cannot, the run is blocked and the promise never settles. */
  decode<T>(decode: () => unknown): Promise<T> {
    try {
      return Promise.resolve((this.#passesValuesOn ? withoutTypes(decode) : decode()) as T);
    } catch (error) {
      this.block(toError(error));
      return NEVER;
    }
  }

  /** Creates the support for the interpreter of a graph. */
  graphHost(): GraphSupport {
    return new GraphSupport(this);
  }

  /** Offers pending operations to the dispatcher again: after this turn, or soon if none is in progress. */
  offerAgain(operations: Iterable<Operation>): void {
    for (const operation of operations) this.operations.offer(operation);
    if (this.#state === "turn") return;
    this.#owner.delay(() => {
      if (this.#state !== "idle") return;
      this.#state = "turn";
      this.drained();
    }, 0);
  }

  /** Calls back outside of any turn. The run's history does not record it. */
  delay(callback: () => void, delayMs: number): void {
    this.#owner.delay(callback, delayMs);
  }

  /** Ends a scope and removes its handlers. */
  scopeEnded(scope: Scope): void {
    this.signals.scopeEnded(scope);
    this.#queries?.scopeEnded(scope);
    scope.end();
  }

  /** Blocks the run. It has not failed: other code may be able to continue it. */
  block(error: Error): void {
    if (this.#halted) return;
    this.#blockedBy = error;
    this.#halt("blocked");
    this.#owner.blocked(this, error);
  }

  // ---- private

  get #halted(): boolean {
    return this.#state === "blocked" || this.#state === "closed" || this.#state === "dropped";
  }

  #wake(): void {
    if (this.#state !== "idle" && this.#state !== "waitingForKey") return;
    if (this.#queue.length === 0 || this.defersEvents) return;
    this.#state = "ready";
    this.#owner.ready(this);
  }

  #onNonDurableAwait(): void {
    if (this.settings.nonDurableAwait === "warn") this.#inspector.warnForeign();
    else this.block(this.#inspector.nonDurableAwait());
  }

  #halt(state: "blocked" | "closed" | "dropped"): void {
    this.#state = state;
    this.#queue.clear();
    this.operations.clear();
    this.#conditions?.clear();
    this.signals.clear();
    this.#queries?.clear();
    this.continuation.clear();
    this.#evaluated = null;
    this.throws = null;
    this.call.forget();
  }
}

function toError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

/** The first dead letter of a graph, and the number of all. */
export type DeadLettersNote = DeadLetter & { readonly count: number };

/** The dispatcher's notes on one executor. Followers do not use them. */
class DispatchNotes {
  /** Term in which the run's end was proposed. */
  endingProposedIn: number | null = null;
  /** Timers of the old branch may be left over. Their removal waits for the answer to a patch marker. */
  hasToCleanUp = false;
  /** Operations that the gate has not let pass, in order of creation; null if there are none. */
  queue: Operation[] | null = null;
  /** What all operations of the run wait for: the commit of its end, or of a verdict. */
  waitsFor: "ending" | "decision" | null = null;
  /** Sagas whose row in the state may be missing or left over. */
  declare changedSagas: Set<SagaCleanUp> | undefined;
  /** Set while the state may not reflect a graph's dead letters. */
  declare readDeadLetters: (() => DeadLettersNote | null) | undefined;
}

/**
 * Describes where a context call outside of the run's turn came from, for a ContextMisuseError. Returns null if the call should not throw:
 * it is allowed, or it is ignored.
 */
function outsideOfTurn(
  executor: RunExecutor,
  owner: ExecutorOwner,
  closedStatus: string | null,
): string | null {
  const { state } = executor;
  const isInStep = owner.hasClosures(executor);
  // Calls of a dropped function are ignored, but one of its steps may still be running.
  if (state === "dropped" && !isInStep) return null;
  if (state === "evaluating") return "inside the predicate of a condition";
  if (state === "querying") {
    return "inside the handler of a query, the validator of an update or ctx.whenLive";
  }
  if (closedStatus !== null) return `after the run's end (${closedStatus})`;
  if (isInStep) return "inside a step";
  if (state === "blocked") return "while the run is blocked on this node";
  return executor.isActing() ? null : "after awaiting something that is not a context call";
}
