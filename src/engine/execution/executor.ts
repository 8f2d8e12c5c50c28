/**
 * RunExecutor runs the function of one run on this node: it feeds it the events of its checkpoint
 * queue, one per turn, and tracks its pending operations.
 *
 * It works the same on leader and follower. Nothing here proposes: the owner is notified after each
 * drained turn, and the leader's dispatcher handles the pending operations.
 *
 * Invariants: events are consumed in order of seq, each once; an operation is settled by a history
 * event, or by local state derived from the history; the function changes nothing outside of its
 * turns (unless `allowsForeignAwaits`); once the executor is dropped, its function has no
 * effect.
 *
 * A *non-durable* or *foreign* await is one of anything but a context call. The function then
 * continues outside of a turn, at a moment that no replay can reproduce.
 */

import { ContextMisuseError, IgnoredCancellationError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/base/effects.ts";
import { HISTORY_LIMITS } from "../../model/base/limits.ts";
import { COMMAND_NAME } from "../../model/base/names.ts";
import type { RunEvent } from "../../model/runs/history-event.ts";
import { withoutTypes } from "../../model/values/payload-codec.ts";
import { invariant } from "../../util/base/assert.ts";
import { type Logger, wrapLogger } from "../../util/base/logger.ts";
import { detached } from "../../util/system/async-context.ts";
import { CheckpointQueue } from "./base/checkpoint-queue.ts";
import { type ExecutorState, isHalted } from "./base/executor-state.ts";
import type { RunGuard } from "./base/run-guard.ts";
import { RunPause } from "./base/run-pause.ts";
import type { RunProgress } from "./base/run-progress.ts";
import type { TurnTaker } from "./base/turn-queue.ts";
import { captureCallSite, describeCallSite } from "./checks/call-site.ts";
import {
  addNextCall,
  definedAt,
  divergenceError,
  nonDurableAwaitError,
} from "./checks/divergence.ts";
import { checksFromStart, RunChecks } from "./checks/run-checks.ts";
import { Patches } from "./code-changes/patches.ts";
import type { ContextHost } from "./context/context-host.ts";
import { WorkWatch } from "./context/dropped-work.ts";
import { Queries } from "./context/queries.ts";
import { Continuation } from "./context/run-ending.ts";
import {
  Conditions,
  type EvaluatedCondition,
  evaluatePredicate,
  type PredicateAnswer,
  settleEvaluated,
} from "./context/waits.ts";
import { Delivery } from "./delivery.ts";
import type { ExecutorOptions, ExecutorOwner, ExecutorSettings } from "./executor-owner.ts";
import { FunctionExecution } from "./function-execution.ts";
import { Signals } from "./messages/signals.ts";
import type { RunCleanUp } from "./operations/clean-up.ts";
import { NEVER, Operation, type OperationOptions } from "./operations/operation.ts";
import type { Operations } from "./operations/operation-table.ts";
import { OperationTable } from "./operations/operation-table.ts";
import { trackUnder } from "./operations/promise-listeners.ts";
import type { RunObserver } from "./operations/run-observer.ts";
import type { Scope } from "./operations/scope.ts";
import { intercepted } from "./operations/step-interceptors.ts";
import type { StepOptionsReader } from "./operations/step-options.ts";
import { WORK_KINDS } from "./operations/work-kinds.ts";
import { callAside, StepReaders } from "./variables/step-readers.ts";

/** Enough frames to reach the user's line from the deepest caller of `locateCall`. */
const CALL_FRAMES = 10;

/**
 * One run on one node. Other files change it only through methods. Its parts do not know this
 * class: each declares an interface with what it uses, such as `ContextHost`.
 */
export class RunExecutor implements TurnTaker, ContextHost {
  readonly run: ActiveRun;
  /** `run.runId`, cached because that getter allocates a copy on every access. */
  readonly runId: Uint8Array;
  readonly settings: ExecutorSettings;
  readonly steps: StepOptionsReader;
  readonly signals: Signals;
  readonly operations: Operations = new OperationTable();
  readonly continuation: Continuation = new Continuation(this);
  readonly progress: RunProgress;
  readonly owner: ExecutorOwner;
  readonly events: Readonly<CheckpointQueue> = new CheckpointQueue();
  readonly pause: Readonly<RunPause> = new RunPause(this);
  readonly call: Readonly<FunctionExecution>;
  readonly #delivery: Delivery;
  /**
   * True for the built-in workflow that orders the application's commands. It leaves instances of
   * registered types encoded, because otherwise one value of a type that this node lacks would
   * block all commands.
   */
  readonly #passesValuesOn: boolean;
  // Created on first use: most runs need none of them.
  #queries: Queries | null = null;
  #conditions: Conditions | null = null;
  #patches: Patches | null = null;
  #stepReaders: StepReaders | null = null;
  #workWatch: WorkWatch | null = null;
  #observer: RunObserver | null;
  #state: ExecutorState = "idle";
  /**
   * A condition whose predicate returned true or threw after the last turn. The next turn settles
   * it, ahead of any event.
   */
  #evaluated: EvaluatedCondition | null = null;
  /**
   * In a fork: a kept outcome whose operation the function has created. The next turn delivers it,
   * ahead of any event.
   */
  #kept: RunEvent | null = null;
  #logger: Logger | null = null;
  /** How the run ended, for the error that a later context call gets; null while it is active. */
  #closedStatus: string | null = null;
  /**
   * The id that `RunGuard.turnStarted` has given this executor, to be passed back with each turn; 0
   * before the first.
   */
  #watchId = 0;
  #blockedBy: Error | null = null;
  /** The error of `blockAfterTurn`. */
  #mistake: Error | null = null;
  /** Number of calls that this turn has rejected at once. */
  #refusals = 0;
  /**
   * The value of `isLive` when the executor was dropped; null until then. It decides whether steps
   * that are still running may log.
   */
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
    this.#observer = checksFromStart(this);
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
    return this.operations.useCleanUp(this);
  }

  /** The answers to markers (`ctx.isPatched`). Null until the function or its history has one. */
  get patches(): Readonly<Patches> | null {
    return this.#patches;
  }

  usePatches(): Readonly<Patches> {
    return (this.#patches ??= new Patches(this));
  }

  /** Null until a step is retried, or a variable is an appended list with dates. */
  get stepReaders(): StepReaders | null {
    return this.#stepReaders;
  }

  useStepReaders(): StepReaders {
    return (this.#stepReaders ??= new StepReaders());
  }

  /** Null until the function waits for something or starts a child. */
  get workWatch(): WorkWatch | null {
    return this.#workWatch;
  }

  useWorkWatch(): WorkWatch {
    return (this.#workWatch ??= new WorkWatch(this));
  }

  /** Null while there is nothing to check (run-observer.ts). */
  get observer(): RunObserver | null {
    return this.#observer;
  }

  useObserver(): RunObserver {
    return (this.#observer ??= new RunChecks(this));
  }

  /**
   * True if this node leads and the function is past its replay, so what it does happens for the
   * first time.
   */
  get isLive(): boolean {
    return this.#wasLive ?? this.progress.isPastReplay(this.consumedThrough);
  }

  /**
   * The run's logger. It writes only while `isLive`, because otherwise every node and every replay
   * would repeat each line.
   */
  get logger(): Logger {
    this.#logger ??= wrapLogger(
      this.owner.loggerOf(this.run),
      (logger, level, fields, message) => {
        if (this.isLive) this.#callLogger(() => logger[level](fields, message));
      },
      (logger, fields) => this.#callLogger(() => logger.child(fields)),
    );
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
   * True between turns, when there is nothing to deliver and the function waits for events or local
   * state. Dropping the executor then loses nothing that a replay would not restore.
   */
  get isIdle(): boolean {
    if (this.#state !== "idle") return false;
    if (!this.pause.defersEvents && (this.events.length > 0 || this.call.ending !== null))
      return false;
    return !this.awaitsForeign;
  }

  /**
   * True from the delivery of an event until its turn has drained, and the turns of the conditions
   * and kept outcomes that follow from it.
   */
  get isInTurn(): boolean {
    if (this.#state === "turn" || this.#state === "evaluating") return true;
    return this.#state === "ready" && (this.#evaluated !== null || this.#kept !== null);
  }

  /**
   * True for a run of earlier replay rules in production. It may have passed a foreign await, which
   * its replay must then pass too.
   */
  get allowsForeignAwaits(): boolean {
    return this.settings.nonDurableAwait === "warn" && !this.call.rules.blocksNonDeterminism;
  }

  /**
   * True if the run is not over, yet waits for nothing that the log could deliver. So its code must
   * be in a non-durable await.
   */
  get awaitsForeign(): boolean {
    if (this.operations.awaitable > 0) return false;
    const { isCalled, ending, hasEnded } = this.call;
    if (!isCalled || ending !== null) return false;
    // The exception is a function that waits forever on purpose, and whose handlers wait for
    // messages.
    return hasEnded || this.signals.handlers === 0 || this.signals.running > 0;
  }

  /** Queues the next history event. The caller must not change its bytes afterwards. */
  append(event: RunEvent): void {
    if (isHalted(this.#state)) return;
    this.events.append(event);
    this.#wake();
  }

  /**
   * Schedules a turn that needs no event, in which a marker gets its answer. Returns false, and
   * does nothing, unless the state is `idle`.
   */
  requestTurn(): boolean {
    if (this.#state !== "idle") return false;
    this.#state = "ready";
    this.owner.ready(this);
    return true;
  }

  /** Closes the executor because the run has ended. `last` is its last event. */
  close(status: string, last?: RunEvent): void {
    if (this.#state === "closed") return;
    if (last !== undefined) this.#observer?.closed(last);
    this.#closedStatus = status;
    this.#halt("closed");
  }

  /** Discards this executor, whatever it is doing. A new one can replay the same history. */
  drop(): void {
    if (this.#state === "closed") return;
    this.#wasLive = this.isLive;
    this.#observer?.dropped();
    this.#halt("dropped");
  }

  // ---- turns

  /**
   * Starts a turn. It delivers the first there is of: an evaluated condition, a fork's kept
   * outcome, a marker's answer, the next event.
   */
  turn(guard: RunGuard): void {
    this.#watchId = guard.turnStarted(this.run, this.#watchId);
    // An error that only changed code throws blocks the run, which is then no longer ready.
    this.call.throws?.maybeBlock();
    if (this.#state !== "ready") return;
    this.#state = "turn";
    this.#refusals = 0;
    this.operations.turnStarted();
    this.#observer?.turnStarted();
    if (this.#evaluated !== null) return this.#settleCondition(this.#evaluated);
    if (this.#kept !== null) return this.#deliverKept(this.#kept);
    const event = this.events.peek();
    if (this.#patches?.answerBefore(event) === true) return;
    if (event === undefined) {
      if (this.#patches?.answerAtEnd() !== true) this.#state = "idle";
      return;
    }
    const missingKey = this.#passesValuesOn
      ? this.#deliverEncoded(event)
      : this.#delivery.deliver(event);
    this.#observer?.delivered();
    if (missingKey !== null) this.#waitForKey(event, missingKey);
  }

  /**
   * Called by the `TurnQueue` when the turn has drained, that is, when the function has run all its
   * microtasks and can only wait. Asks for another turn if a condition holds or a fork's kept
   * outcome is due. Otherwise reports the changes to the pending operations to the owner.
   */
  drained(): void {
    if (this.#state === "waitingForKey") this.owner.waitsForKey(this);
    if (this.#state !== "turn") return;
    this.#state = "evaluating";
    if (this.#conditions !== null) this.#evaluateConditions(this.#conditions);
    this.#observer?.turnEnded();
    if (this.#mistake !== null) this.block(this.#mistake);
    if (this.#evaluated === null && this.call.fork !== null && !isHalted(this.#state))
      this.#kept = this.call.fork.take();
    // The calls above may have halted this executor: predicates are user code, and a failed check
    // of a fork blocks the run.
    if (isHalted(this.#state)) return;
    if (this.#evaluated !== null || this.#kept !== null) {
      this.#state = "ready";
      this.owner.ready(this);
      return;
    }
    this.#state = "idle";
    if (this.call.throws?.maybeBlock() === true) return;
    if (this.awaitsForeign) {
      this.#onNonDurableAwait();
      // Unless non-durable awaits are allowed, the run is blocked at this point.
      if (isHalted(this.#state)) return;
    }
    this.#observer?.drained();
    // Cancelling a paused run resumes it, but its steps have waited for the turn of that Cancel.
    if (this.pause.hasResumed && this.consumedThrough === this.events.cancelSeq)
      this.pause.cancelConsumed();
    // A follower that has guessed a marker's answer (patches.ts) may be on the wrong branch.
    // Reporting the steps that it cancels there would abort attempts that it runs as a worker, so
    // they are reported only once the guess is confirmed.
    this.owner.drained(this, this.operations.takeWork(this.#patches?.isGuessing === true));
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
      this.#observer?.called(this.enter, call);
      return;
    }
    const where = outsideOfTurn(this, this.#closedStatus);
    if (where !== null) throw new ContextMisuseError({ call, where });
    // oxlint-disable-next-line typescript/unbound-method -- as above
    if (this.#blockedBy !== null) addNextCall(this.#blockedBy, this.enter);
  }

  /**
   * Captures the stack of the context call in progress. Returns a function that names the user's
   * line in it, because formatting a stack costs more than capturing it.
   */
  locateCall(): () => string | null {
    // oxlint-disable-next-line typescript/unbound-method -- not called: only marks where the stack starts
    const site = captureCallSite(this.locateCall, CALL_FRAMES);
    return () => describeCallSite(site) ?? this.lastLocation;
  }

  /** The line of the last context call if it was recorded, or else that of the definition. */
  get lastLocation(): string | null {
    return this.#observer?.lastCall ?? definedAt(this);
  }

  /**
   * Returns true if the function's actions take effect, which they do in a turn. Outside of a turn
   * they count as a turn of their own if non-durable awaits are allowed; otherwise the run is
   * blocked.
   */
  isActing(): boolean {
    if (this.#state === "turn") return true;
    if (isHalted(this.#state)) return false;
    this.#onNonDurableAwait();
    if (isHalted(this.#state)) return false;
    if (this.#state === "idle" || this.#state === "waitingForKey") this.#drainSoon(this.#state);
    return true;
  }

  /**
   * Evaluates the predicate of a new condition. Context calls throw meanwhile, apart from reading
   * the time, so it creates no operation.
   */
  evaluate(predicate: () => boolean): PredicateAnswer {
    const before = this.#state;
    this.#state = "evaluating";
    const answer = evaluatePredicate(predicate);
    // The predicate is user code, and may have caused this executor to be dropped. Do not revive
    // it.
    if (!isHalted(this.#state)) this.#state = before;
    return answer;
  }

  /**
   * Calls user code that must only read, such as the handler of a query. Context calls throw
   * meanwhile, apart from reading the time.
   */
  callBetweenTurns<T>(read: () => T): T {
    const before = this.#state;
    this.#state = "querying";
    this.queries.call = { spent: new Set() };
    try {
      return detached(read);
    } finally {
      // The user's code may have caused this executor to be dropped. Do not revive it.
      if (!isHalted(this.#state)) this.#state = before;
    }
  }

  /**
   * Creates an operation. In a cancelled scope it is rejected at once. While the run cleans up, an
   * operation that is not part of the clean-up never settles, so that a loop which catches every
   * error cannot spin.
   */
  create(options: OperationOptions): Operation {
    const { interceptStep, wrapStep } = this.settings;
    const chosen =
      (interceptStep ?? wrapStep) === undefined
        ? options
        : intercepted(options, this.settings, this.run.workflowName);
    const forked = this.call.fork?.creating(chosen) ?? chosen;
    const operation = new Operation(
      this.call.graph?.retriedKeys?.creating(forked, this) ?? forked,
      this.events.consumedThrough,
      this.operations.follows,
      this.call.rules.recordsCalls,
    );
    if (isHalted(this.#state)) return operation;
    if (this.call.isCleaningUp && !this.cleanUp.admits(operation)) return operation;
    // A wait that has lost a `Promise.race` must not take a signal, and that shows only if the
    // winner's promise is tracked (promise-listeners.ts). Waits and timers are always tracked, and
    // other operations only while a wait for a signal is open.
    const isRacing = WORK_KINDS[options.work.type].isWaiting;
    if (isRacing || this.signals.hasOpenWait) void trackUnder(this.call.rules, operation.promise);
    // A step that was created earlier in this turn may be in a race with this wait too.
    if (isRacing && this.call.rules.tracksAllRaces) this.operations.trackSteps();
    if (!this.operations.add(operation)) this.mayRefuse();
    this.call.fork?.created(operation);
    if (isRacing) this.useObserver().waitStarted(operation);
    (isRacing ? this.useWorkWatch() : this.#workWatch)?.created(operation);
    if (isRacing && this.call.rules.reachesLastHandlers) this.continuation.waitStarted();
    if (this.#state === "waitingForKey") this.#wake();
    return operation;
  }

  /**
   * Decodes committed bytes for the function. If this node cannot, the run is blocked and the
   * promise never settles.
   */
  decode<T>(decode: () => unknown): Promise<T> {
    try {
      return Promise.resolve((this.#passesValuesOn ? withoutTypes(decode) : decode()) as T);
    } catch (error) {
      this.block(error);
      return NEVER;
    }
  }

  /**
   * Offers steps that a graph has kept waiting to the dispatcher again: after this turn, or soon if
   * no turn is in progress.
   */
  offerAgain(operations: Iterable<Operation>): void {
    for (const operation of operations) this.operations.offer(operation);
    if (this.#state !== "turn") this.#drainSoon("idle");
  }

  /** Ends a scope and removes its handlers. */
  scopeEnded(scope: Scope): void {
    this.signals.scopeEnded(scope);
    this.#queries?.scopeEnded(scope);
    this.#observer?.scopeEnded(scope);
    scope.end();
  }

  /**
   * Blocks the run on this node, where it stays cached until it is retried. It has not failed:
   * corrected code can continue it.
   */
  block(error: unknown): void {
    if (isHalted(this.#state)) return;
    this.#blockedBy = error instanceof Error ? error : new Error(String(error));
    this.#halt("blocked");
    this.owner.blocked(this, this.#blockedBy);
  }

  /**
   * Blocks the run once this turn has drained, before the leader acts on it. The rest of the turn
   * then runs as it would without the mistake.
   */
  blockAfterTurn(error: Error): void {
    this.#mistake ??= error;
    // The errors of the workflow's later runs and replays then name the line of the call.
    this.settings.callGuard?.watchAll(this.call.fn);
  }

  /**
   * Counts a call that is rejected at once, as in a cancelled scope. Returns false if it must never
   * settle instead: a loop that catches every error would hang the process. A turn with more such
   * calls than a history has room for is taken for that loop.
   */
  mayRefuse(): boolean {
    const { rules, historyLimits } = this.call;
    const calls = Math.max(historyLimits.historyEventsMax, HISTORY_LIMITS.historyEventsMax);
    if (rules.blocksIgnoredCancel && (this.#refusals += 1) > calls && !isHalted(this.#state)) {
      const { workflowName } = this.run;
      const location = this.locateCall()();
      this.block(new IgnoredCancellationError({ workflowName, calls, location }));
    }
    return this.#state !== "blocked";
  }

  /** Builds the error for the event `seq`, whose operation `key` the function has not created. */
  divergence(seq: number, key: string, cause?: { readonly error: unknown }): Error {
    return divergenceError(this, seq, key, cause);
  }

  // ---- private

  #evaluateConditions(conditions: Conditions): void {
    // Conditions wait while `ctx.patched` needs an answer. Without the marker, the code after it
    // would have run before they are evaluated, and adding a marker must not change that order.
    if (this.#patches?.isOpen === true && this.call.rules.answersMarkersFirst) return;
    this.#observer?.evaluating();
    this.#evaluated = conditions.evaluate();
  }

  #settleCondition(evaluated: EvaluatedCondition): void {
    invariant(this.#kept === null, "one turn settles both a condition and a fork's outcome");
    this.#evaluated = null;
    this.operations.release(evaluated.operation);
    // The calls after a condition follow the same step as the condition did
    // (`OperationTable.follows`). The engine's own waits have no key, and leave that as it is,
    // because they only continue the previous turn.
    if (evaluated.operation.key !== "") this.operations.follow(evaluated.operation.follows);
    settleEvaluated(evaluated);
  }

  /** Delivers an event, and leaves the registered types in its values encoded. */
  #deliverEncoded(event: RunEvent): string | null {
    return withoutTypes(() => this.#delivery.deliver(event));
  }

  #deliverKept(kept: RunEvent): void {
    this.#kept = null;
    this.#delivery.deliverKept(kept);
  }

  /**
   * Handles an event whose operation the function has not created. That is a divergence, unless
   * non-durable awaits are allowed: then the function may still be in one, and gets
   * `foreignAwaitMs` to create the operation.
   */
  #waitForKey(event: RunEvent, key: string): void {
    if (!this.allowsForeignAwaits) {
      this.block(this.divergence(event.seq, key));
      return;
    }
    this.#state = "waitingForKey";
    const waiting = this.consumedThrough;
    this.owner.delay(() => {
      if (isHalted(this.#state) || this.consumedThrough !== waiting) return;
      this.block(this.divergence(event.seq, key));
    }, this.settings.foreignAwaitMs);
  }

  /**
   * Calls the logger, which may read items of a variable among its fields. A replay writes no log
   * lines, so those reads must not affect what the function reads later. In a turn, `callAside`
   * ensures that. Outside of a turn the caller is a step or a query, which is a separate reader
   * already.
   */
  #callLogger<T>(call: () => T): T {
    return this.isInTurn ? callAside(this.#stepReaders, call) : call();
  }

  #wake(): void {
    if (this.#state !== "idle" && this.#state !== "waitingForKey") return;
    if (this.events.length === 0 || this.pause.defersEvents) return;
    this.#state = "ready";
    this.owner.ready(this);
  }

  /**
   * Reports changes that were made outside of a turn. If the state has changed by then, a real turn
   * reports them.
   */
  #drainSoon(expected: ExecutorState): void {
    this.owner.delay(() => {
      if (this.#state !== expected) return;
      this.#state = "turn";
      this.drained();
    }, 0);
  }

  #onNonDurableAwait(): void {
    if (this.allowsForeignAwaits) return this.useObserver().awaitedForeign();
    // The errors of the workflow's later runs then name the line of their last context call.
    this.settings.callGuard?.watchAll(this.call.fn);
    this.block(nonDurableAwaitError(this));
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

/**
 * Describes where a context call outside of the run's turn came from, for a ContextMisuseError.
 * Returns null if the call should not throw: it is allowed, or it is ignored.
 */
function outsideOfTurn(executor: RunExecutor, closedStatus: string | null): string | null {
  const { state, owner } = executor;
  const isInStep = owner.hasClosures(executor.run);
  // The calls of a dropped or blocked function are ignored, because an error would run its `catch`,
  // perhaps in an endless loop. But a call from one of its steps, which may still be running, is a
  // misuse.
  if ((state === "dropped" || state === "blocked") && !isInStep) return null;
  if (state === "evaluating") return "inside the predicate of a condition";
  if (state === "querying") {
    return "inside the handler of a query, the validator of an update or ctx.whenLive";
  }
  if (closedStatus !== null) return `after the run's end (${closedStatus})`;
  if (isInStep) return "inside a step";
  // The function is back from a foreign await, which blocks the run unless that is allowed.
  executor.isActing();
  return null;
}
