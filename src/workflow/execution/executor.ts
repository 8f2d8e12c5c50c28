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
import { ContextMisuseError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import { COMMAND_NAME } from "../../model/base/names.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { withoutTypes } from "../../model/values/payload-codec.ts";
import { invariant } from "../../util/assert.ts";
import { detached } from "../../util/async-context.ts";
import { type Logger, wrapLogger } from "../../util/logger.ts";
import { CheckpointQueue, Delivery } from "./checkpoint-queue.ts";
import { RunCleanUp } from "./clean-up.ts";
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
  isHalted,
} from "./executor-owner.ts";
import { FunctionExecution } from "./function-execution.ts";
import { NEVER, Operation, type OperationOptions } from "./operation.ts";
import { OperationTable } from "./operation-table.ts";
import { Patches } from "./patches.ts";
import { trackUnder } from "./promise-listeners.ts";
import { Continuation } from "./run-ending.ts";
import type { RunGuard } from "./run-guard.ts";
import { RunInspector } from "./run-inspector.ts";
import { RunPause } from "./run-pause.ts";
import type { RunProgress } from "./run-progress.ts";
import type { Scope } from "./scope.ts";
import { Signals } from "./signals.ts";
import type { StepOptionsReader } from "./step-options.ts";
import type { TurnTaker } from "./turn-queue.ts";
import { WORK_KINDS } from "./work-kinds.ts";

export type { ExecutorOwner, ExecutorSettings, RunWarning, TurnWork } from "./executor-owner.ts";

/** One run on one node. Other files change it only through methods; contexts see it as a `ContextHost`. */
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
  readonly owner: ExecutorOwner;
  readonly events: Readonly<CheckpointQueue> = new CheckpointQueue();
  readonly pause: Readonly<RunPause> = new RunPause(this);
  readonly call: Readonly<FunctionExecution>;
  readonly inspector: RunInspector;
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
  /** Waits that may never have been awaited; null if there are none. */
  #waits: Operation[] | null = null;
  #logger: Logger | null = null;
  /** How the run ended, once it has. */
  #closedStatus: string | null = null;
  /** The id by which the guard knows this executor; 0 before the first turn. */
  #watchId = 0;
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
    this.call = new FunctionExecution(this, fn);
    this.signals = new Signals(this.call);
    this.owner = owner;
    this.inspector = new RunInspector(this);
    this.#delivery = new Delivery(this);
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

  /** Null until the function or its history has a marker. */
  get patches(): Readonly<Patches> | null {
    return this.#patches;
  }

  /** Returns `patches`, and creates them on first use. */
  usePatches(): Readonly<Patches> {
    return (this.#patches ??= new Patches(this));
  }

  /** True if this node leads and the function is not replaying: the run is live, or was hydrated for a new event. */
  get isLive(): boolean {
    return this.#wasLive ?? this.progress.isPastReplay(this.consumedThrough);
  }

  /** Logs only while the run is live. */
  get logger(): Logger {
    this.#logger ??= wrapLogger(this.owner.loggerOf(this), (logger, level, fields, message) => {
      // Replay and other nodes repeat no line.
      if (this.isLive) logger[level](fields, message);
    });
    return this.#logger;
  }

  /** Seq of the last event consumed, -1 before the first. */
  get consumedThrough(): number {
    return this.events.consumedThrough;
  }

  /** Why the run is blocked; null if it is not. */
  get blockedBy(): Error | null {
    return this.#blockedBy;
  }

  /**
   * True between turns, when there is nothing to deliver and the function waits for events or local state. Dropping the executor then
   * loses nothing that a replay would not restore.
   */
  get isIdle(): boolean {
    if (this.#state !== "idle") return false;
    if (!this.pause.defersEvents && (this.events.length > 0 || this.call.ending !== null))
      return false;
    return !this.#awaitsForeign;
  }

  /** True from the delivery of an event until its turn has drained, including the conditions that it satisfied. */
  get isInTurn(): boolean {
    if (this.#state === "turn" || this.#state === "evaluating") return true;
    return this.#state === "ready" && (this.#evaluated !== null || this.#kept !== null);
  }

  /** Queues the next history event. The caller must not change its bytes afterwards. */
  append(event: RunEvent): void {
    if (isHalted(this.#state)) return;
    this.events.append(event);
    this.#wake();
  }

  /** Schedules a turn that needs no event, in which a marker gets its answer. Returns false, and does nothing, unless the state is `idle`. */
  requestTurn(): boolean {
    if (this.#state !== "idle") return false;
    this.#state = "ready";
    this.owner.ready(this);
    return true;
  }

  /** Closes the executor because the run has ended. `last` is its last event. */
  close(status: string, last?: RunEvent): void {
    if (this.#state === "closed") return;
    // A function that has not consumed all events may still end differently.
    const hasSeenAll = last !== undefined && this.consumedThrough >= last.seq - 1;
    if (hasSeenAll && !isHalted(this.#state) && !this.#patches?.isGuessing)
      this.inspector.verifyEnding(this.call.ending, last);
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
  turn(guard: RunGuard): void {
    this.#watchId = guard.turnStarted(this.run, this.#watchId);
    this.call.throws?.maybeBlock();
    if (this.#state !== "ready") return;
    this.#state = "turn";
    this.settings.callGuard?.start(this);
    const evaluated = this.#evaluated;
    if (evaluated !== null) {
      invariant(this.#kept === null, "one turn settles both a condition and a fork's outcome");
      this.#evaluated = null;
      this.operations.release(evaluated.operation);
      // An operation without a key continues the turn before it.
      if (evaluated.operation.key !== "") this.operations.follow(evaluated.operation.follows);
      settleEvaluated(evaluated);
      return;
    }
    const kept = this.#kept;
    if (kept !== null) {
      this.#kept = null;
      this.#delivery.deliverKept(kept);
      return;
    }
    const event = this.events.peek();
    if (this.#patches?.answerBefore(event) === true) return;
    if (event === undefined) {
      if (this.#patches?.answerAtEnd() !== true) this.#state = "idle";
      return;
    }
    const missingKey = this.#passesValuesOn
      ? withoutTypes(this.#delivery.deliver.bind(this.#delivery, event))
      : this.#delivery.deliver(event);
    if (missingKey !== null) this.#waitForKey(event, missingKey);
  }

  /** Called when the turn has drained: evaluates conditions and reports new operations to the owner. */
  drained(): void {
    if (this.#state === "waitingForKey") this.owner.waitsForKey(this);
    if (this.#state !== "turn") return;
    this.#state = "evaluating";
    // Without the marker, the code after it would have run in this turn, so its answer comes first.
    const isAsking = this.#patches?.isOpen === true && this.call.rules.answersMarkersFirst;
    if (this.#conditions !== null) this.settings.callGuard?.start(this);
    this.#evaluated = isAsking ? null : (this.#conditions?.evaluate() ?? null);
    this.settings.callGuard?.stop(this);
    if (this.#evaluated === null && this.call.fork !== null && !isHalted(this.#state))
      this.#kept = this.call.fork.take();
    // A predicate may have caused its own run to be dropped, or a fork may be blocked.
    if (isHalted(this.#state)) return;
    if (this.#evaluated !== null || this.#kept !== null) {
      this.#state = "ready";
      this.owner.ready(this);
      return;
    }
    this.#state = "idle";
    if (this.call.throws?.maybeBlock() === true) return;
    if (this.#awaitsForeign) {
      this.#onNonDurableAwait();
      // That may have blocked the run.
      if (isHalted(this.#state)) return;
    }
    if (this.run.suspendedThrough !== null) this.inspector.checkSuspension();
    if (this.#waits !== null) this.#waits = this.inspector.checkWaits(this.#waits);
    const created = this.operations.takeCreated();
    if (this.pause.hasResumed && this.consumedThrough === this.events.cancelSeq)
      this.pause.cancelConsumed();
    // A guess must not abort the attempts of a worker: they are reported once it is confirmed.
    const isGuessing = this.#patches?.isGuessing === true;
    const released = isGuessing ? [] : this.operations.takeReleased();
    const stopped = isGuessing ? [] : this.operations.takeStopped();
    this.owner.drained(this, { created, released, stopped });
    if (this.events.length > 0) this.#wake();
  }

  // ---- calls of the context

  /**
   * Checks that a context call is made in the run's turn.
   * @throws {ContextMisuseError} when it is not.
   */
  enter(call: string): void {
    if (this.#state === "turn") {
      // oxlint-disable-next-line typescript/unbound-method -- not called: only marks where the stack starts
      this.inspector.recordCall(this.enter);
      return;
    }
    const where = outsideOfTurn(this, this.#closedStatus);
    if (where !== null) throw new ContextMisuseError({ call, where });
  }

  /**
   * Returns true if the function's actions take effect, which they do in a turn. Outside of a turn they count as a turn of their own if
   * non-durable awaits are allowed; otherwise the run is blocked.
   */
  isActing(): boolean {
    if (this.#state === "turn") return true;
    if (isHalted(this.#state)) return false;
    this.#onNonDurableAwait();
    if (isHalted(this.#state)) return false;
    if (this.#state === "idle" || this.#state === "waitingForKey") this.#drainSoon(this.#state);
    return true;
  }

  /** Evaluates a predicate for the first time. The predicate may use only the time from the context. */
  evaluate(predicate: () => boolean): PredicateAnswer {
    const before = this.#state;
    this.#state = "evaluating";
    const answer = evaluatePredicate(predicate);
    // The predicate may have caused its own run to be dropped.
    if (!isHalted(this.#state)) this.#state = before;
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
      if (!isHalted(this.#state)) this.#state = before;
    }
  }

  /** Creates an operation. In a cancelled scope it is rejected at once. While the run only cleans up, any other never settles. */
  create(options: OperationOptions): Operation {
    const { interceptStep, wrapStep } = this.settings;
    const chosen = (interceptStep ?? wrapStep) === undefined ? options : intercepted(options, this);
    const forked = this.call.fork?.creating(chosen) ?? chosen;
    const operation = new Operation(
      this.call.graph?.retriedKeys?.creating(forked, this) ?? forked,
      this.events.consumedThrough,
      this.operations.follows,
      this.call.rules.recordsCalls,
    );
    if (isHalted(this.#state)) return operation;
    if (this.call.isCleaningUp && !this.cleanUp.admits(operation)) return operation;
    // Waits and timers may be in a race with a later wait. Other operations need tracking only while a wait is open.
    const isRacing = WORK_KINDS[options.work.type].isWaiting;
    if (isRacing || this.signals.hasOpenWait) void trackUnder(this.call.rules, operation.promise);
    // A step that is not awaited may enter a race after it has ended.
    if (isRacing && this.call.rules.tracksAllRaces) this.operations.trackSteps();
    this.operations.add(operation);
    this.call.fork?.created(operation);
    if (isRacing) (this.#waits ??= []).push(operation);
    if (isRacing && this.call.rules.reachesLastHandlers) this.continuation.waitStarted();
    if (this.#state === "waitingForKey") this.#wake();
    return operation;
  }

  /** Decodes committed bytes for the function. If this node cannot, the run is blocked and the promise never settles. */
  decode<T>(decode: () => unknown): Promise<T> {
    try {
      return Promise.resolve((this.#passesValuesOn ? withoutTypes(decode) : decode()) as T);
    } catch (error) {
      this.block(error);
      return NEVER;
    }
  }

  /** Offers pending operations to the dispatcher again: after this turn, or soon if none is in progress. */
  offerAgain(operations: Iterable<Operation>): void {
    for (const operation of operations) this.operations.offer(operation);
    if (this.#state !== "turn") this.#drainSoon("idle");
  }

  /** Ends a scope and removes its handlers. */
  scopeEnded(scope: Scope): void {
    this.signals.scopeEnded(scope);
    this.#queries?.scopeEnded(scope);
    scope.end();
  }

  /** Blocks the run. It has not failed: other code may be able to continue it. */
  block(error: unknown): void {
    if (isHalted(this.#state)) return;
    this.#blockedBy = error instanceof Error ? error : new Error(String(error));
    this.#halt("blocked");
    this.owner.blocked(this, this.#blockedBy);
  }

  // ---- private

  /** True if the function has not ended and waits for nothing that the log could deliver. */
  get #awaitsForeign(): boolean {
    if (this.operations.awaitable > 0) return false;
    const { isCalled, ending, hasEnded } = this.call;
    if (!isCalled || ending !== null) return false;
    // A function may wait indefinitely while its handlers do the work.
    return hasEnded || this.signals.handlers === 0 || this.signals.running > 0;
  }

  /** Called when the function's last turn has drained and it has not created the key of the next event. */
  #waitForKey(event: RunEvent, key: string): void {
    if (this.settings.nonDurableAwait === "error") {
      this.block(this.inspector.divergence(event.seq, key));
      return;
    }
    this.#state = "waitingForKey";
    const waiting = this.consumedThrough;
    this.owner.delay(() => {
      if (isHalted(this.#state) || this.consumedThrough !== waiting) return;
      this.block(this.inspector.divergence(event.seq, key));
    }, this.settings.foreignAwaitMs);
  }

  #wake(): void {
    if (this.#state !== "idle" && this.#state !== "waitingForKey") return;
    if (this.events.length === 0 || this.pause.defersEvents) return;
    this.#state = "ready";
    this.owner.ready(this);
  }

  /** Reports changes that were made outside of a turn. If the state has changed by then, a real turn reports them. */
  #drainSoon(expected: ExecutorState): void {
    this.owner.delay(() => {
      if (this.#state !== expected) return;
      this.#state = "turn";
      this.drained();
    }, 0);
  }

  #onNonDurableAwait(): void {
    if (this.settings.nonDurableAwait === "warn") this.inspector.warnForeign();
    else this.block(this.inspector.nonDurableAwait());
  }

  #halt(state: "blocked" | "closed" | "dropped"): void {
    this.#state = state;
    this.events.clear();
    this.operations.clear();
    this.#conditions?.clear();
    this.signals.clear();
    this.#queries?.clear();
    this.continuation.clear();
    this.#evaluated = null;
    this.call.forget();
  }
}

/** The first dead letter of a graph, and the number of all. */
export type DeadLettersNote = DeadLetter & { readonly count: number };

/**
 * Describes where a context call outside of the run's turn came from, for a ContextMisuseError. Returns null if the call should not throw:
 * it is allowed, or it is ignored.
 */
function outsideOfTurn(executor: RunExecutor, closedStatus: string | null): string | null {
  const { state, owner } = executor;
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
