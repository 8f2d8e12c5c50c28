/**
 * The leader's task for one pending step: starts attempts, proposes their results, waits out retry delays, and stores heartbeats.
 *
 * Only the `#become…` methods change its state; docs/internals/ARCHITECTURE.md draws them.
 *
 * Invariants: at most one attempt runs at a time, and an aborted attempt has no effect. An attempt's start is recorded
 * before its function is called, except for the first attempt of a step that is not in the state yet. So the next leader knows whether
 * each later attempt has started, and counts none that never ran. Every attempt runs on a worker: this node or another. The worker of a
 * long-running attempt is recorded in the log, and the next leader waits for it there.
 */

import { createHash } from "node:crypto";
import type { PendingOperation } from "../../machine/effects.ts";
import { LEVELS } from "../../model/base/levels.ts";
import {
  type Command,
  type Failure,
  ID_BYTES,
  type Outcome,
} from "../../model/commands/command.ts";
import type { NotStartedReason, StepAssignment } from "../../model/commands/step-messages.ts";
import { errorOf, failureOf } from "../../model/failure.ts";
import { Heartbeats } from "../attempt/heartbeats.ts";
import {
  type AttemptEnd,
  type AttemptOwner,
  StepAttempt,
  totalLeftMs,
} from "../attempt/step-attempt.ts";
import {
  attemptAfterLoss,
  firstAttempt,
  longRunningAttempt,
  type NextAttempt,
  type Retry,
  type StepBefore,
  StepRetries,
} from "../attempt/step-retries.ts";
import type { StepRun, StepRunOwner } from "../attempt/step-run.ts";
import { isEngineFailure, type Operation, type StepWork } from "../execution/operation.ts";
import { notStartedNote, type StepRemains, takeEvictedStep } from "./backlog.ts";
import { NO_OWNER, type ProposalOutcome, type ProposalOwner } from "./proposals.ts";
import {
  RemoteAttempt,
  type RemoteAttemptEnd,
  type RemoteAttemptOwner,
  type RemoteWorker,
} from "./remote-worker.ts";
import type { RunSlot } from "./run-slot.ts";
import { type LostAttempt, StepStop } from "./step-stop.ts";
import {
  checkedOutcome,
  failedOutcome,
  interruption,
  lateOutcome,
  mayHaveStarted,
  refOf,
  reportedDuration,
  reportFailure,
  stepOutcome,
  type Task,
  type TaskOptions,
  type TaskOwner,
} from "./task.ts";
import { timedOperation } from "./timers.ts";
import type { StepPlacement } from "./workers.ts";

/**
 * - `ready`: the next attempt starts when the lease, the log and a worker allow it.
 * - `paused`: only the run's pause keeps the step from starting.
 * - `recordingStart`: the start of the next attempt, or its withdrawal, is on its way to the log.
 * - `running`: an attempt is in flight, here or on another worker.
 * - `pausingRun`: the attempts are exhausted, and the run's pause is on its way to the log.
 * - `retryDelay`: an attempt has failed, and the next one is not due.
 * - `proposed`: the outcome is on its way to the log.
 * - `abandoned`: the term has ended, or the run has ended or was evicted.
 */
type TaskState =
  | "ready"
  | "paused"
  | "recordingStart"
  | "running"
  | "pausingRun"
  | "retryDelay"
  | "proposed"
  | "abandoned";

/** The leader's work on one step. */
export class StepTask implements Task, ProposalOwner, AttemptOwner, RemoteAttemptOwner {
  readonly slot: RunSlot;
  readonly term: number;
  operation: Operation;
  isKnownSlow = false;
  inFlightAt: number | null = null;
  readonly #owner: TaskOwner;
  #work: StepWork;
  #state: TaskState = "ready";
  /** The attempt in flight; null unless the task is running. */
  #attempt: StepAttempt | RemoteAttempt | null = null;
  /** The step's placement; null if it can only run here. */
  readonly #placement: StepPlacement | null;
  /** Latest attempt that this task has started or recorded; null before the first. */
  #newest: number | null = null;
  /** Whether an earlier task may have started an attempt. Cached, because this task's own commands change the answer. */
  #mayHaveStarted: boolean | null = null;
  /** The attempt whose start is recorded but whose function has not been called yet; otherwise null. */
  #recordedAttempt: number | null = null;
  /** True if the step has been marked as not started in the log. */
  #isMarkedNotStarted = false;
  /** Number of commands in flight that show that the step has not started. */
  #notesInFlight = 0;
  #hasRows = false;
  /** Duration of the latest attempt; 0 if unknown. */
  #tookMs = 0;
  /** True if the run had events between the call and the start of the latest attempt. */
  #hasStartedLate = false;
  /** Created on the first heartbeat; most steps have none. */
  #beats: Heartbeats | null = null;
  /** Resolves when the heartbeat that was proposed last is committed, or never will be. */
  #beatStored: Promise<unknown> | undefined = undefined;
  /** Created on the first failure. */
  #retries: StepRetries | null = null;
  /** Created when the step is stopped. */
  #stop: StepStop | null = null;
  #lost: LostAttempt = "none";

  constructor({ slot, operation, term, owner }: TaskOptions, work: StepWork) {
    this.slot = slot;
    this.term = term;
    this.#owner = owner;
    this.operation = operation;
    this.#work = work;
    const evicted = slot.evictedSteps === null ? null : takeEvictedStep(slot, operation.key);
    this.#placement = evicted?.placement ?? owner.workers.placementOf(this, work);
    if (evicted === null) return;
    evicted.placement.task = this;
    this.#isMarkedNotStarted = evicted.note === "proposed";
    this.#hasRows = this.#isMarkedNotStarted;
  }

  get attempts(): number {
    return this.#newest ?? 0;
  }

  get currentAttempt(): StepAttempt | RemoteAttempt | null {
    return this.#attempt;
  }

  get hasRows(): boolean {
    return this.#hasRows;
  }

  get isStartRecorded(): boolean {
    return this.#recordedAttempt !== null;
  }

  get hasEnded(): boolean {
    return this.#state === "proposed" || this.#state === "abandoned";
  }

  get isIdle(): boolean {
    const known = this.slot.run.pending(this.operation.key);
    if (this.#state === "retryDelay") return (known?.attempt ?? 0) >= this.attempts;
    const isNoted = !this.#isMarkedNotStarted || known !== undefined;
    return this.#state === "paused" && isNoted;
  }

  get isOnlyQueued(): boolean {
    if (this.#state !== "ready" || this.#placement?.isWaiting !== true) return false;
    if (this.#recordedAttempt !== null || this.inFlightAt !== null) return false;
    // Its total timeout has just expired.
    if (this.#work.settings.totalTimeoutMs !== null && this.#placement.timer === null) return false;
    return (this.slot.run.pending(this.operation.key)?.attempt ?? 0) >= this.attempts;
  }

  start(): void {
    if (this.#state === "paused") this.#becomeReady();
    if (this.#state !== "ready") return;
    // Most steps have no record in the state.
    const known = this.slot.run.pending(this.operation.key);
    if (this.#newest === null) this.#recover(known);
    if (this.operation.stoppedBy !== null) this.stop();
    if (this.#state === "ready" && this.#mayStart(known)) this.#startAttempt(known);
  }

  stop(): void {
    if (this.hasEnded) return;
    const stop = (this.#stop ??= new StepStop(this, this.#owner));
    const { cancelledBy } = this.operation.scope;
    const attempt = this.#attempt;
    const expired = (): void => {
      this.#giveUp(stop);
    };
    if (cancelledBy !== null && stop.limitWait(this.#work.settings.timeoutMs, expired)) {
      // A worker learns of the cancellation from its own log.
      if (attempt instanceof StepAttempt) attempt.step.signalAbort(cancelledBy);
    }
    const isWaiting = this.#isBeforeAttempt || this.#state === "retryDelay";
    if (isWaiting && !stop.allows(this.#nextAttempt(), this.#lost))
      this.#becomeProposed(stop.outcome(this.#lost));
  }

  retryDue(): void {
    if (this.#state !== "retryDelay") return;
    this.#becomeReady();
    this.start();
  }

  resumed(): void {
    this.#retries = null;
    if (this.#state === "paused") this.start();
  }

  markNotStarted(): void {
    if (this.#state === "ready" && this.#recordedAttempt === 1) this.#becomeWithdrawingStart();
    if (!this.#isBeforeAttempt || !this.#needsNote()) return;
    this.#isMarkedNotStarted = true;
    this.#hasRows = true;
    this.#proposeNote(notStartedNote(this.slot, this.operation.key), () => {
      if (this.#isBeforeAttempt) this.#owner.attemptSettled(this);
    });
  }

  evict(): StepRemains | null {
    if (this.#placement === null || !this.isOnlyQueued) return null;
    this.#becomeAbandoned();
    const isNoted = this.#isMarkedNotStarted && this.#newest === null;
    const note = isNoted ? "proposed" : this.#needsNote() ? "missing" : "needless";
    return { key: this.operation.key, placement: this.#placement, note };
  }

  maybeLongRunning(): void {
    if (!(this.#attempt instanceof StepAttempt)) return;
    const elapsedMs = this.#elapsedMs.bind(this);
    const known = { owner: this.#owner, work: this.#work, placement: this.#placement, elapsedMs };
    this.#attempt = outliveTerm(this, this.#attempt, known) ?? this.#attempt;
    if (this.#attempt instanceof StepAttempt) return;
    this.#hasRows = true;
    this.#beats?.stop();
  }

  adopt(operation: Operation): void {
    this.operation = operation;
    if (operation.work.type === "step") this.#work = operation.work;
    if (operation.stoppedBy !== null) this.stop();
  }

  abandon(reason: Error): void {
    if (this.#state === "abandoned") return;
    this.#becomeAbandoned();
    this.#stop?.clear();
    const attempt = this.#attempt;
    this.#attempt = null;
    this.#owner.workers.leave(this.#placement, true);
    this.#owner.attemptSettled(this);
    attempt?.abandon(reason);
  }

  proposalSettled(outcome: ProposalOutcome): void {
    // If committed, the command comes back as an effect. Otherwise the term is over, and so is this task.
    if (outcome.type !== "committed") this.#becomeAbandoned();
    if (this.#attempt === null) this.#owner.attemptSettled(this);
  }

  // ---- attempt callbacks

  attemptEnded({ number, tookMs }: StepAttempt, end: AttemptEnd): void {
    this.#tookMs = tookMs;
    this.#attempt = null;
    if (this.#lost === "latest") this.#lost = "earlier";
    if (this.#placement !== null) this.#owner.workers.leave(this.#placement);
    if (end.type === "returned") {
      this.#becomeProposed(stepOutcome(this.operation, end.value, this.#owner.payloadBytesMax));
    } else if (end.type === "threw") this.#failed(number, end.error);
    else this.#fail(end.error, number);
  }

  beat(step: StepRun, details: unknown): void {
    // Ignore heartbeats of an aborted attempt.
    const current = this.#attempt;
    if (!(current instanceof StepAttempt) || current.step !== step) return;
    this.#heartbeats().record(details, this.operation);
    current.beat();
  }

  heartbeatBefore(): Uint8Array | null {
    return this.#beats?.last ?? this.#owner.recordOf(this)?.lastHeartbeat ?? null;
  }

  saveHeartbeat(): Promise<unknown> | undefined {
    if (this.#attempt instanceof StepAttempt) this.#beats?.flush();
    return this.#beatStored;
  }

  remoteHeartbeat(attempt: RemoteAttempt, details: Uint8Array): void {
    if (this.#attempt !== attempt) return;
    this.#heartbeats().keep(details);
    this.#heartbeats().flush();
  }

  remoteLongRunning(attempt: RemoteAttempt): void {
    if (this.#attempt !== attempt || attempt.isWorkerRecorded || !this.#owner.hasMoreToReport)
      return;
    this.#hasRows = true;
    recordWorker(this, this.#owner, attempt);
  }

  remoteEnded(attempt: RemoteAttempt, end: RemoteAttemptEnd, tookMs: number): void {
    if (this.#attempt !== attempt) return;
    this.#tookMs = tookMs;
    const { number, isWorkerRecorded } = attempt;
    this.#attempt = null;
    if (end.type === "notBegun" && !isWorkerRecorded) {
      this.#notStarted(attempt, end.why);
      return;
    }
    this.#owner.workers.leave(this.#placement);
    const isLost = end.type !== "outcome" && end.type !== "retry" && end.type !== "outOfTime";
    if (isLost) this.#lost = "latest";
    else if (this.#lost === "latest") this.#lost = "earlier";
    if (end.type === "outcome") this.#becomeProposed(checkedOutcome(this.operation, end.outcome));
    else if (end.type === "retry") this.#remoteRetry(number, end);
    else if (end.type === "outOfTime" && end.isTotal) this.#fail(end.error, number);
    else if (end.type === "outOfTime") this.#failed(number, end.error);
    else if (this.#stop?.allows(number + 1, this.#lost) === false) {
      this.#becomeProposed(this.#stop.outcome(this.#lost));
    } else {
      const isReleased = end.type !== "lost" && end.why !== "unknown";
      const before = this.#earlierAttempts(this.slot.run.pending(this.operation.key));
      this.#continueWith(attemptAfterLoss(before, { attempt: number, isReleased }));
    }
  }

  // ---- private

  get #isBeforeAttempt(): boolean {
    return this.#state === "ready" || this.#state === "paused";
  }

  /** Takes over from an earlier task: notes a lost attempt, or awaits one that is still running. */
  #recover(known: PendingOperation | undefined): void {
    if (this.#mayHaveStarted === null) {
      this.#mayHaveStarted = mayHaveStarted(this, known);
      const isRecorded = (known?.progress?.startedAttempt ?? 0) > 0;
      if (this.#work.settings.isAtMostOnce ? isRecorded : this.#mayHaveStarted)
        this.#lost = "latest";
    }
    const longRunning = known === undefined ? null : reattach(known, this.#owner, this.#placement);
    if (longRunning === null) return;
    this.#hasRows = true;
    this.#recordedAttempt = longRunning;
    this.#lost = "none";
    this.#becomeRunning(longRunning, true);
  }

  /** Acquires a worker and returns true, unless the step has to wait or is out of time. */
  #mayStart(known: PendingOperation | undefined): boolean {
    const owner = this.#owner;
    const placement = this.#placement;
    const leftMs = this.#totalLeftMs();
    const retry = known && timedOperation(this.slot.run, this.operation.key);
    // An attempt whose start is recorded counts as started, so a pause does not stop it.
    if (this.slot.isPaused && this.#recordedAttempt === null) this.#becomePaused();
    else if (leftMs === 0)
      this.#becomeProposed(lateOutcome(this, owner, { work: this.#work, placement }));
    else if (retry !== undefined && retry.deadline > owner.machineTimeNow())
      this.#becomeRetryDelay();
    else if (owner.mayStart(this))
      return placement === null || owner.workers.acquire(placement, leftMs);
    return false;
  }

  #startAttempt(known: PendingOperation | undefined): void {
    const isNew = known === undefined && !this.#mayHaveStarted && !this.#isMarkedNotStarted;
    if (this.#recordedAttempt !== null) this.#becomeRunning(this.#recordedAttempt);
    else if (this.#newest !== null) this.#becomeRecordingStart(this.#newest + 1, false);
    // A marker in newer code must find that the saga is being undone.
    else if (isNew && this.operation.scope.saga?.isLeft) this.#becomeRecordingStart(1, false);
    // Most steps have no earlier attempt to recover, and their start needs no record.
    else if (isNew && !this.#work.settings.isAtMostOnce) this.#becomeRunning(1);
    else this.#continueWith(firstAttempt(this.#earlierAttempts(known)));
  }

  /** Proposes a command that a drain waits for. */
  #proposeNote(command: Command, settled: (outcome: ProposalOutcome) => void): void {
    this.#notesInFlight += 1;
    this.#owner.attemptStartRecorded(this);
    this.#owner.propose(command, this, {
      proposalSettled: (outcome) => {
        this.#notesInFlight -= 1;
        settled(outcome);
      },
    });
  }

  /** True if the next leader would count an attempt that never ran. */
  #needsNote(): boolean {
    if (this.#newest !== null || this.#mayHaveStarted !== false) return false;
    if (this.#work.settings.isAtMostOnce || this.#isMarkedNotStarted) return false;
    return this.slot.run.pending(this.operation.key) === undefined;
  }

  /** Returns the number of the attempt that would start next. */
  #nextAttempt(): number {
    const known = this.slot.run.pending(this.operation.key);
    const made = Math.max(this.attempts, known?.attempt ?? 0, this.#lost === "none" ? 0 : 1);
    return this.#recordedAttempt ?? made + 1;
  }

  /** Ends a cancelled step that has been waited for long enough. */
  #giveUp(stop: StepStop): void {
    if (this.hasEnded) return;
    const attempt = this.#attempt;
    this.#attempt = null;
    if (attempt !== null) this.#lost = "latest";
    this.#becomeProposed(stop.outcome(this.#lost));
    attempt?.abandon(this.operation.scope.cancelledBy as Error);
  }

  /** The worker did not start the attempt: offer the same attempt again. */
  #notStarted({ number, isStartRecorded }: RemoteAttempt, why: NotStartedReason): void {
    const { workers } = this.#owner;
    if (this.#placement !== null) workers.refused(this.#placement, why);
    this.#becomeReady();
    this.#newest = isStartRecorded ? number : null;
    this.#recordedAttempt = isStartRecorded ? number : null;
    this.#startAgain();
  }

  /** Continues with nothing in flight. A drain must not end before the log shows that. */
  #startAgain(): void {
    if (this.#owner.isDraining) this.markNotStarted();
    if (this.#notesInFlight === 0) this.#owner.attemptSettled(this);
    this.#owner.inTurn(this, () => {
      this.start();
    });
  }

  #remoteRetry(attempt: number, end: Extract<RemoteAttemptEnd, { readonly type: "retry" }>): void {
    const { failure, delayMs, lastHeartbeat, isExhausted = false } = end;
    const isUncounted = !this.#work.settings.isAtMostOnce && isEngineFailure(failure);
    if (lastHeartbeat !== null) this.#heartbeats().keep(lastHeartbeat);
    const retry = { attempt, error: errorOf(failure), failure, delayMs, isUncounted };
    if (isExhausted) this.#becomePausingRun(retry);
    else this.#retry(retry);
  }

  #heartbeats(): Heartbeats {
    this.#beats ??= new Heartbeats(this.#owner, (details) => {
      const { key } = this.operation;
      const command = { key, attempt: this.attempts, details, ...refOf(this.slot) };
      this.#hasRows = true;
      this.#beatStored = new Promise((proposalSettled) => {
        this.#owner.propose({ type: "StepHeartbeat", ...command }, this, { proposalSettled });
      });
    });
    return this.#beats;
  }

  /** Returns what is known about earlier attempts. */
  #earlierAttempts(known: PendingOperation | undefined): StepBefore {
    return {
      known,
      isAtMostOnce: this.#work.settings.isAtMostOnce,
      mayHaveStarted: this.#mayHaveStarted === true,
      mayHaveRunBeforeFork: this.#work.mayHaveRun === true,
      isNotedNotStarted: this.#isMarkedNotStarted,
    };
  }

  #continueWith(next: NextAttempt): void {
    if (next.type === "interrupted")
      this.#becomeProposed(interruption(this.operation, next.interruptions));
    else if (next.type === "recordStart")
      this.#becomeRecordingStart(next.attempt, next.interrupted);
    // The note must be gone before the step starts, or a cancellation after a crash would find nothing to wait for.
    else if (this.#isMarkedNotStarted && this.operation.outlivesCancel)
      this.#becomeRecordingStart(1, false);
    else {
      if (this.#isMarkedNotStarted) clearNotStartedNote(this, this.#owner);
      this.#becomeRunning(1);
    }
  }

  #failed(attempt: number, error: unknown): void {
    const { slot, operation } = this;
    this.#retries ??= new StepRetries(this.#owner, operation);
    const failure = failureOf(error);
    const failed = { run: slot.run, attempt, error, failure, elapsedMs: this.#elapsedMs() };
    const decision = this.#retries.decide(this.#work, failed);
    if (decision.type === "fail") this.#fail(error, attempt);
    else if (decision.type === "pause")
      this.#becomePausingRun({ ...failed, ...decision, delayMs: 0 });
    else this.#retry({ ...failed, ...decision });
  }

  #retry({ attempt, error, failure, delayMs, isUncounted }: Retry, isExhausted = false): void {
    if (this.#stop?.allows(attempt + 1, this.#lost) === false) return this.#fail(error, attempt);
    this.#becomeRetryDelay();
    this.#hasRows = true;
    const report = { attempt, error, retryInMs: delayMs, isUncounted, isExhausted };
    this.#owner.failures.attemptFailed(this, report);
    const lastHeartbeat = this.#beats?.takeUnwritten() ?? undefined;
    const call = this.operation.facts;
    const failed = { attempt, failure, retryDelayMs: delayMs, lastHeartbeat, call };
    const ref = { ...refOf(this.slot), key: this.operation.key };
    const command = { ...ref, ...failed, tookMs: reportedDuration(this.#tookMs, this.#owner) };
    this.#owner.propose({ type: "StepAttemptFailed", ...command }, this, this);
  }

  #fail(cause: unknown, attempts: number): void {
    this.#becomeProposed(failedOutcome(this.operation, { attempts, cause }));
  }

  /** Returns the time since the step was called or its run last resumed, in ms. */
  #elapsedMs(): number {
    return Math.max(0, this.#owner.machineTimeNow() - this.operation.counted.since);
  }

  /** Reads the clock only if the step has a total timeout. */
  #totalLeftMs(): number | null {
    return this.#work.settings.totalTimeoutMs === null
      ? null
      : totalLeftMs(this.#work, this.#elapsedMs());
  }

  // ---- transitions

  #becomeReady(): void {
    this.#state = "ready";
  }

  /** Holds the step until the run resumes, and marks it as not started for a later leader. */
  #becomePaused(): void {
    this.#state = "paused";
    this.#owner.workers.leave(this.#placement);
    this.markNotStarted();
  }

  #becomeRecordingStart(attempt: number, interrupted: boolean): void {
    this.#state = "recordingStart";
    this.#hasRows = true;
    this.#owner.attemptStartRecorded(this);
    const settled = (result: StartResult): void => {
      if (result === "termEnded") this.#becomeAbandoned();
      if (this.#state === "abandoned" || result === "paused") this.#owner.attemptSettled(this);
      if (this.hasEnded) return;
      if (result === "paused") return this.#becomePaused();
      this.#newest = attempt;
      this.#recordedAttempt = attempt;
      this.#owner.inTurn(this, () => {
        if (this.#state !== "recordingStart") return;
        this.#becomeReady();
        this.start();
      });
    };
    recordAttemptStart(this, this.#owner, { attempt, interrupted, settled });
  }

  /** Removes the record of a first attempt that has not started. The next leader would count it as interrupted. */
  #becomeWithdrawingStart(): void {
    this.#state = "recordingStart";
    this.#newest = null;
    this.#recordedAttempt = null;
    this.#isMarkedNotStarted = false;
    const { key } = this.operation;
    this.#proposeNote({ type: "TimerCancelled", ...refOf(this.slot), key }, (outcome) => {
      if (outcome.type !== "committed" || this.hasEnded) return this.proposalSettled(outcome);
      this.#becomeReady();
      this.#startAgain();
    });
  }

  #becomeRunning(number: number, isWorkerRecorded = false): void {
    const isStartRecorded = this.#recordedAttempt !== null;
    this.#state = "running";
    this.#newest = number;
    this.#recordedAttempt = null;
    this.#tookMs = 0;
    this.#hasStartedLate = this.slot.run.lastSeq > this.operation.calledAfterSeq;
    const owner = this.#owner;
    const work = this.#work;
    owner.attemptStarted(this);
    const worker = this.#placement?.remoteWorker ?? null;
    if (worker !== null) {
      const elapsedMs = this.#elapsedMs.bind(this);
      const options = { owner, work, number, isStartRecorded, isWorkerRecorded, elapsedMs };
      this.#attempt = remoteAttempt(this, options, worker);
      return;
    }
    const attempt = new StepAttempt({
      run: this.slot.run,
      key: this.operation.key,
      stepName: this.operation.name,
      work,
      attempt: number,
      term: this.term,
      node: owner,
      scheduler: owner.scheduler,
      totalLeftMs: this.#totalLeftMs(),
      slot: this.slot,
      owner: this,
    });
    this.#attempt = attempt;
    if (this.#placement?.runOn === "auto") owner.workers.busyTimes.start(this.#placement, attempt);
    else attempt.start();
  }

  /** Pauses the run because the attempts are exhausted. The next one starts when an operator resumes it. */
  #becomePausingRun(retry: Retry): void {
    // A pause would hold up the clean-up.
    if (this.#stop !== null) return this.#fail(retry.error, retry.attempt);
    this.#beats?.stop();
    this.#state = "pausingRun";
    const paused = (): void => {
      if (this.#state === "pausingRun") this.#retry(retry, true);
    };
    pauseRunOf(this, this.#owner, { ...retry, paused });
  }

  #becomeRetryDelay(): void {
    this.#state = "retryDelay";
  }

  #becomeProposed(outcome: Outcome): void {
    if (this.#state === "abandoned") return;
    this.#state = "proposed";
    this.#beats?.stop();
    if (this.#placement !== null) this.#owner.workers.leave(this.#placement);
    if (this.#stop !== null) this.#stop.ended(outcome, this.#lost);
    else if (outcome.type === "failure") reportFailure(this, this.#owner, outcome);
    const { run, runId } = this.slot;
    const { key } = this.operation;
    const tookMs = reportedDuration(this.#tookMs, this.#owner);
    const call = this.operation.facts;
    // A fork must know that the step ran beside those events, not after them.
    const isLate =
      call === undefined && this.#hasStartedLate && this.#owner.knownLevel >= LEVELS.calledAt;
    const calledAtMs = isLate ? this.operation.calledAt : undefined;
    // No spread, because this runs for every step.
    const { workflowId } = run;
    this.#owner.propose(
      { type: "Checkpoint", workflowId, runId, key, outcome, tookMs, calledAtMs, call },
      this,
      this,
    );
  }

  #becomeAbandoned(): void {
    this.#state = "abandoned";
    this.#beats?.stop();
  }
}

/** The result of recording a start. `paused`: the run was paused first. */
type StartResult = "recorded" | "paused" | "termEnded";

/** Proposes StepAttemptStarted. The attempt runs only after that is applied. */
function recordAttemptStart(
  task: Task,
  owner: TaskOwner,
  {
    settled,
    ...attempt
  }: { attempt: number; interrupted: boolean; settled: (result: StartResult) => void },
): void {
  const command = { ...refOf(task.slot), key: task.operation.key, ...attempt };
  owner.propose({ type: "StepAttemptStarted", ...command }, task, {
    proposalSettled: (outcome) => {
      settled(startResultOf(outcome));
    },
  });
}

function startResultOf(outcome: ProposalOutcome): StartResult {
  if (outcome.type !== "committed") return "termEnded";
  const { result } = outcome;
  return result.type === "ignored" && result.reason === "paused" ? "paused" : "recorded";
}

/** Maximum length of the error text in a pause reason. */
const TEXT_MAX = 500;

/**
 * Pauses the run of a step whose attempts are exhausted, and calls `paused` once that is committed. The pause is committed before the
 * failed attempt, so no further attempt can start between the two.
 */
function pauseRunOf(
  task: Task,
  owner: TaskOwner,
  { attempt, failure, paused }: { attempt: number; failure: Failure; paused: () => void },
): void {
  const { slot, operation } = task;
  const { workflowId, runId } = refOf(slot);
  const { key, name } = operation;
  const error = `${failure.name}: ${failure.message}`.slice(0, TEXT_MAX);
  // Every leader derives the same request id, so the run is paused once for this attempt.
  const hash = createHash("sha256").update(runId).update(`${key} ${attempt}`).digest();
  const requestId = new Uint8Array(hash.subarray(0, ID_BYTES));
  const count = attempt === 1 ? "1 attempt" : `${attempt} attempts`;
  const reason = `step ${JSON.stringify(name)} failed after ${count}: ${error}`;
  const call = { workflowId, runNumber: slot.run.runNumber, requestId, reason, stepKey: key };
  owner.propose({ type: "Pause", ...call }, task, {
    proposalSettled: (outcome) => {
      if (outcome.type === "committed") paused();
    },
  });
}

/**
 * Removes the not-started note when the step starts after all. The caller does not wait for the commit, so that a held step starts before
 * later ones.
 */
function clearNotStartedNote(task: Task, owner: TaskOwner): void {
  const command = { ...refOf(task.slot), key: task.operation.key };
  owner.propose({ type: "TimerCancelled", ...command }, task, { proposalSettled: () => {} });
}

/** The task that owns an attempt. */
type AttemptTask = Task & StepRunOwner & RemoteAttemptOwner;

/** The parameters of a new attempt. */
interface NewAttempt {
  readonly owner: TaskOwner;
  readonly work: StepWork;
  readonly number: number;
  /** True if the attempt's start is in the log. */
  readonly isStartRecorded: boolean;
  /** True if the log records its worker, where it continues. */
  readonly isWorkerRecorded: boolean;
  /** Returns the time since the step was called or its run last resumed, in ms. */
  readonly elapsedMs: () => number;
}

/** Assigns an attempt to a worker. */
function remoteAttempt(
  task: AttemptTask,
  { owner, work, number, isStartRecorded, isWorkerRecorded, elapsedMs }: NewAttempt,
  worker: RemoteWorker,
): RemoteAttempt {
  // No spread, because this runs for every step that is sent away.
  return new RemoteAttempt({
    workflowId: task.slot.run.workflowId,
    runId: task.slot.runId,
    work,
    number,
    isStartRecorded,
    isWorkerRecorded,
    elapsedMs,
    worker,
    operation: task.operation,
    lastHeartbeat: task.heartbeatBefore(),
    scheduler: owner.scheduler,
    owner: task,
  });
}

/** Records the worker of a long-running attempt in the log, so that the next leader waits for it there. */
function recordWorker(
  task: Task,
  owner: TaskOwner,
  { number: attempt, replicaId }: Pick<RemoteAttempt, "number" | "replicaId">,
): void {
  const command = { key: task.operation.key, attempt, replicaId, ...refOf(task.slot) };
  owner.propose({ type: "StepPlaced", ...command }, task, NO_OWNER);
}

/**
 * Reattaches to an attempt that has been running on a worker since an earlier term. Returns its number, or null if there is no such
 * attempt or worker.
 */
function reattach(
  known: PendingOperation,
  owner: TaskOwner,
  placement: StepPlacement | null,
): number | null {
  const longRunning = longRunningAttempt(known);
  if (longRunning === null || placement === null) return null;
  return owner.workers.resumeAt(placement, longRunning.replicaId) ? longRunning.attempt : null;
}

// A long-running attempt that the leader started itself is handed to its node's worker side (workflow/worker/). From then on it is like a
// remote attempt: the log records its worker, and it outlives the term.

/** An attempt is long-running after this time, in ms. Its worker is then in the log by the time it is a second old. */
export const LONG_RUNNING_MS = 700;

/** An attempt that this node started as the leader. */
export interface OwnAttempt {
  readonly attempt: StepAttempt;
  readonly slot: RunSlot;
  readonly operation: Operation;
  readonly work: StepWork;
  /** The assignment that a remote leader would have sent for it. */
  readonly assignment: StepAssignment;
  readonly term: number;
}

/** The context of an attempt that may be long-running. */
interface MaybeLongRunning {
  readonly owner: TaskOwner;
  readonly work: StepWork;
  readonly placement: StepPlacement | null;
  /** Returns the time since the step was called or its run last resumed, in ms. */
  readonly elapsedMs: () => number;
}

/**
 * Lets an attempt outlive this term. Returns null if it is not long-running, if no other node can lead, or if some member does not support
 * recorded workers.
 */
function outliveTerm(
  task: AttemptTask,
  attempt: StepAttempt,
  { placement, ...known }: MaybeLongRunning,
): RemoteAttempt | null {
  const { owner, work, elapsedMs } = known;
  const { number, tookMs } = attempt;
  if (tookMs < LONG_RUNNING_MS || placement === null || !owner.hasMoreToReport) return null;
  const { slot, operation, term } = task;
  const assignment: StepAssignment = {
    ...refOf(slot),
    key: operation.key,
    attempt: number,
    // Real offers count from 1.
    offer: 0,
    elapsedMs: Math.floor(elapsedMs()),
    lastHeartbeat: task.heartbeatBefore(),
    isPlaced: true,
  };
  const worker = owner.workers.detachAttempt(placement, {
    attempt,
    slot,
    operation,
    work,
    assignment,
    term,
  });
  if (worker === null) return null;
  const longRunning = { ...known, number, isStartRecorded: true, isWorkerRecorded: true };
  const placed = remoteAttempt(task, longRunning, worker);
  recordWorker(task, owner, placed);
  return placed;
}
