/**
 * StepTask runs the function of one pending step: it begins attempts, proposes what came out, waits for the retry delay when
 * one failed, and keeps what an attempt said of itself.
 *
 * ```
 * ready -> announcing -> ready -> running -> retryDelay -> ready ...      over: from everywhere
 *      \-----------------------> running -> proposed
 * ```
 *
 * Invariants: at most one attempt runs at a time; what an attempt does after it was aborted has no effect. An attempt is announced, that
 * is, its beginning is applied before the function is called, unless it is the first of a step that the state does not know yet. So the
 * next leader knows of every later attempt whether it has begun, and counts none that was never made. An attempt that begins has a place:
 * this node, or another one that carries it out. Where one runs that lasts is written down, and the next leader waits for it there.
 */

import { createHash } from "node:crypto";
import { type Failure, ID_BYTES, type Outcome } from "../../model/command.ts";
import { errorOf, failureOf } from "../../model/failure.ts";
import type { NotBegun, StepAssignment } from "../../model/step-messages.ts";
import { isEngineFailure, type Operation, type StepWork } from "../execution/operation.ts";
import { Heartbeats } from "./heartbeats.ts";
import { NOBODY, type ProposalOutcome, type ProposalOwner } from "./proposals.ts";
import {
  RemoteAttempt,
  type RemoteAttemptEnd,
  type RemoteAttemptOwner,
  type RemoteWorker,
} from "./remote-worker.ts";
import type { RunSlot } from "./run-slot.ts";
import { type AttemptEnd, StepAttempt, totalLeftMs } from "./step-attempt.ts";
import {
  attemptAfterLoss,
  firstAttempt,
  longRunningAttempt,
  type NextAttempt,
  type Retry,
  type StepBefore,
  StepRetries,
} from "./step-retries.ts";
import type { StepRun, StepRunHost } from "./step-run.ts";
import {
  checkedOutcome,
  failedOutcome,
  interruption,
  lateOutcome,
  refOf,
  stepOutcome,
  type Task,
  type TaskHost,
  type TaskOptions,
  tellFailure,
  tookOf,
} from "./task.ts";
import { timedOperation } from "./timers.ts";
import type { StepPlacement } from "./workers.ts";

/** Where a drive stands; see the picture above. */
type TaskState = "ready" | "announcing" | "running" | "retryDelay" | "proposed" | "over";

/** The leader's work on one step. */
export class StepTask implements Task, ProposalOwner, StepRunHost, RemoteAttemptOwner {
  readonly slot: RunSlot;
  readonly term: number;
  isKnownSlow = false;
  readonly #host: TaskHost;
  #operation: Operation;
  #work: StepWork;
  #state: TaskState = "ready";
  /** The attempt under way; null unless the drive is running. */
  #attempt: StepAttempt | RemoteAttempt | null = null;
  /** Where it runs; null when that can only be here. */
  readonly #placement: StepPlacement | null;
  /** Newest attempt that this drive has begun or announced; null before the first one. */
  #newest: number | null = null;
  /** Whether an earlier leader may have begun an attempt. Asked once: when this drive has had to wait, the answer would be false. */
  #mayHaveBegun: boolean | null = null;
  /** The attempt whose beginning is applied and whose function is to be called; null when there is none. */
  #announced: number | null = null;
  /** It would have begun if its run were not paused. */
  #isHeldByPause = false;
  /** It is in the log that no attempt has begun. */
  #isNotedNotStarted = false;
  #hasRows = false;
  /** How long the newest attempt took; 0 when that is not known. */
  #tookMs = 0;
  /** Made for the first one: most steps have none. */
  #beats: StepBeats | null = null;
  /** Made at the first failure. */
  #retries: StepRetries | null = null;

  constructor({ slot, operation, term, host }: TaskOptions, work: StepWork) {
    this.slot = slot;
    this.term = term;
    this.#host = host;
    this.#operation = operation;
    this.#work = work;
    this.#placement = host.places.placementOf(this, work);
  }

  get operation(): Operation {
    return this.#operation;
  }

  get attempts(): number {
    return this.#newest ?? 0;
  }

  get hasRows(): boolean {
    return this.#hasRows;
  }

  get isStartRecorded(): boolean {
    return this.#announced !== null;
  }

  get hasEnded(): boolean {
    return this.#state === "proposed" || this.#state === "over";
  }

  get isAtRest(): boolean {
    const known = this.slot.run.pending(this.#operation.key);
    if (this.#state === "retryDelay") return (known?.attempt ?? 0) >= this.attempts;
    const isNoted = !this.#isNotedNotStarted || known !== undefined;
    return this.#state === "ready" && this.#isHeldByPause && isNoted;
  }

  begin(): void {
    if (this.#state !== "ready") return;
    this.#mayHaveBegun ??= this.#host.mayHaveBegun(this);
    const longRunning =
      this.#newest === null ? goOnAtPlace(this, this.#host, this.#placement) : null;
    if (longRunning !== null) {
      this.#hasRows = true;
      this.#announced = longRunning;
      this.#run(longRunning, true);
      return;
    }
    // What is announced has begun as far as the log tells.
    if (this.slot.isPaused && this.#announced === null) return this.#hold();
    const leftMs = totalLeftMs(this.#work, this.#elapsedMs());
    if (leftMs === 0) {
      this.#propose(
        lateOutcome(this, this.#host, { work: this.#work, placement: this.#placement }),
      );
      return;
    }
    const recorded = timedOperation(this.slot.run, this.#operation.key);
    if (recorded !== undefined && recorded.deadline > this.#host.machineTimeNow()) {
      this.#state = "retryDelay";
      return;
    }
    if (!this.#host.mayStart(this)) return;
    if (this.#placement !== null && !this.#host.places.take(this.#placement, leftMs)) return;
    if (this.#announced !== null) this.#run(this.#announced);
    else if (this.#newest !== null) this.#announce(this.#newest + 1, false);
    else this.#follow(firstAttempt(this.#before()));
  }

  retryDue(): void {
    if (this.#state !== "retryDelay") return;
    this.#state = "ready";
    this.begin();
  }

  resumed(): void {
    this.#retries = null;
    if (!this.#isHeldByPause) return;
    this.#isHeldByPause = false;
    this.begin();
  }

  noteNotStarted(): void {
    const { slot, operation } = this;
    if (this.#state !== "ready" || this.#newest !== null || this.#mayHaveBegun !== false) return;
    if (this.#work.isAtMostOnce || this.#isNotedNotStarted) return;
    if (slot.run.pending(operation.key) !== undefined) return;
    this.#isNotedNotStarted = true;
    this.#hasRows = true;
    this.#host.attemptStartRecorded(this);
    writeNotStartedNote(this, this.#host, () => {
      if (this.#state === "ready") this.#host.attemptSettled(this);
    });
  }

  maybeLasts(): void {
    if (!(this.#attempt instanceof StepAttempt)) return;
    const elapsedMs = this.#elapsedMs;
    const known = { host: this.#host, work: this.#work, placement: this.#placement, elapsedMs };
    this.#attempt = outliveTerm(this, this.#attempt, known) ?? this.#attempt;
    this.#hasRows ||= this.#attempt instanceof RemoteAttempt;
  }

  adopt(operation: Operation): void {
    this.#operation = operation;
    if (operation.work.type === "step") this.#work = operation.work;
  }

  abandon(reason: Error): void {
    if (this.#state === "over") return;
    this.#state = "over";
    const attempt = this.#attempt;
    this.#attempt = null;
    this.#host.places.leave(this.#placement);
    this.#host.attemptSettled(this);
    attempt?.abandon(reason);
  }

  proposalSettled(outcome: ProposalOutcome): void {
    // Committed, it comes back as an effect; otherwise the term is over, and the driver with it.
    if (outcome.type !== "committed") this.#state = "over";
    if (this.#attempt === null) this.#host.attemptSettled(this);
  }

  // ---- for the attempt

  beat(step: StepRun, details: unknown): void {
    // What a zombie says of itself is of no interest.
    const under = this.#attempt;
    if (!(under instanceof StepAttempt) || under.step !== step) return;
    if (this.#beatsOf().take(step.attempt, details, this.#operation)) this.#hasRows = true;
    under.beat();
  }

  heartbeatBefore(): Uint8Array | null {
    return this.#beatsOf().last;
  }

  remoteHeartbeat(attempt: RemoteAttempt, details: Uint8Array): void {
    if (this.#attempt !== attempt) return;
    this.#hasRows = true;
    this.#beatsOf().takeSent(attempt.number, details);
  }

  remoteLongRunning(attempt: RemoteAttempt): void {
    if (this.#attempt !== attempt || attempt.isPlaced || !this.#host.tellsMore) return;
    this.#hasRows = true;
    recordWorker(this, this.#host, attempt);
  }

  remoteEnded(attempt: RemoteAttempt, end: RemoteAttemptEnd, tookMs: number): void {
    if (this.#attempt !== attempt) return;
    this.#tookMs = tookMs;
    const { number, isPlaced } = attempt;
    this.#attempt = null;
    if (end.type === "notBegun" && !isPlaced) {
      this.#notBegun(attempt, end.why);
      return;
    }
    this.#host.places.leave(this.#placement);
    if (end.type === "outcome") this.#propose(checkedOutcome(this.#operation, end.outcome));
    else if (end.type === "retry") this.#remoteRetry(number, end);
    else if (end.type === "outOfTime" && end.isTotal) this.#fail(end.error, number);
    else if (end.type === "outOfTime") this.#failed(number, end.error);
    else {
      const isGivenBack = end.type !== "lost" && end.why !== "unknown";
      this.#follow(attemptAfterLoss(this.#before(), { attempt: number, isGivenBack }));
    }
  }

  // ---- inside

  /** Waits until the run goes on; whoever leads then is to know that nothing has begun. */
  #hold(): void {
    this.#state = "ready";
    this.#isHeldByPause = true;
    this.#host.places.leave(this.#placement);
    this.noteNotStarted();
  }

  /** Nothing has happened: the same attempt begins somewhere else. */
  #notBegun({ number, isStartRecorded }: RemoteAttempt, why: NotBegun): void {
    const { places } = this.#host;
    if (this.#placement !== null) places.refused(this.#placement, why);
    this.#state = "ready";
    this.#newest = isStartRecorded ? number : null;
    this.#announced = isStartRecorded ? number : null;
    this.#host.attemptSettled(this);
    this.#host.inTurn(this, () => {
      this.begin();
    });
  }

  #remoteRetry(attempt: number, end: Extract<RemoteAttemptEnd, { readonly type: "retry" }>): void {
    const { failure, delayMs, lastHeartbeat, isExhausted = false } = end;
    const isExcused = !this.#work.isAtMostOnce && isEngineFailure(failure);
    if (lastHeartbeat !== null) this.#beatsOf().keep(lastHeartbeat);
    const retry = { attempt, error: errorOf(failure), failure, delayMs, isExcused };
    if (isExhausted) this.#pause(retry);
    else this.#retry(retry);
  }

  #beatsOf(): StepBeats {
    return (this.#beats ??= new StepBeats(this, this.#host));
  }

  /** What is known of the step. */
  #before(): StepBefore {
    return {
      known: this.slot.run.pending(this.#operation.key),
      isAtMostOnce: this.#work.isAtMostOnce,
      mayHaveBegun: this.#mayHaveBegun === true,
      isNotedNotStarted: this.#isNotedNotStarted,
    };
  }

  #follow(next: NextAttempt): void {
    if (next.type === "interrupted")
      this.#propose(interruption(this.#operation, next.interruptions));
    else if (next.type === "announce") this.#announce(next.attempt, next.interrupted);
    else {
      if (this.#isNotedNotStarted) clearNotStartedNote(this, this.#host);
      this.#run(1);
    }
  }

  #announce(attempt: number, interrupted: boolean): void {
    this.#state = "announcing";
    this.#hasRows = true;
    this.#host.attemptStartRecorded(this);
    const settled = (announced: Announced): void => {
      if (announced === "over") this.#state = "over";
      if (this.#state === "over" || announced === "paused") this.#host.attemptSettled(this);
      if (this.#state === "over") return;
      if (announced === "paused") return this.#hold();
      this.#newest = attempt;
      this.#announced = attempt;
      this.#host.inTurn(this, () => {
        if (this.#state !== "announcing") return;
        this.#state = "ready";
        this.begin();
      });
    };
    recordAttemptStart(this, this.#host, { attempt, interrupted, settled });
  }

  #run(number: number, isPlaced = false): void {
    const isStartRecorded = this.#announced !== null;
    this.#state = "running";
    this.#newest = number;
    this.#announced = null;
    this.#tookMs = 0;
    const elapsedMs = this.#elapsedMs;
    const made = {
      host: this.#host,
      work: this.#work,
      number,
      isStartRecorded,
      isPlaced,
      elapsedMs,
    };
    this.#host.attemptStarted(this);
    const place = this.#placement?.elsewhere ?? null;
    if (place !== null) {
      this.#attempt = remoteAttempt(this, made, place);
      return;
    }
    const attempt = attemptHere(this, made, this.#ended);
    this.#attempt = attempt;
    attempt.begin();
  }

  readonly #ended = ({ number, tookMs }: StepAttempt, end: AttemptEnd): void => {
    this.#tookMs = tookMs;
    this.#attempt = null;
    this.#host.places.leave(this.#placement);
    if (end.type === "returned") {
      this.#propose(stepOutcome(this.#operation, end.value, this.#host.payloadBytesMax));
    } else if (end.type === "threw") this.#failed(number, end.error);
    else this.#fail(end.error, number);
  };

  #failed(attempt: number, error: unknown): void {
    const { slot, operation } = this;
    this.#retries ??= new StepRetries(this.#host, operation);
    const failure = failureOf(error);
    const failed = { run: slot.run, attempt, error, failure, elapsedMs: this.#elapsedMs() };
    const decision = this.#retries.decide(this.#work, failed);
    if (decision.type === "fail") this.#fail(error, attempt);
    else if (decision.type === "pause") this.#pause({ ...failed, ...decision, delayMs: 0 });
    else this.#retry({ ...failed, ...decision });
  }

  /** The attempts are used up: the next one begins when somebody has resumed the run. */
  #pause(retry: Retry): void {
    this.#state = "announcing";
    const paused = (): void => {
      if (this.#state === "announcing") this.#retry(retry, true);
    };
    pauseRunOf(this, this.#host, { ...retry, paused });
  }

  #retry({ attempt, error, failure, delayMs, isExcused }: Retry, isExhausted = false): void {
    this.#state = "retryDelay";
    this.#hasRows = true;
    const told = { attempt, error, retryInMs: delayMs, isExcused, isExhausted };
    this.#host.failures.attemptFailed(this, told);
    const lastHeartbeat = this.#beats?.takeUnwritten() ?? undefined;
    const failed = { attempt, failure, retryDelayMs: delayMs, lastHeartbeat };
    const ref = { ...refOf(this.slot), key: this.#operation.key };
    const command = { ...ref, ...failed, ...tookOf(this.#tookMs, this.#host) };
    this.#host.propose({ type: "StepAttemptFailed", ...command }, this, this);
  }

  #fail(cause: unknown, attempts: number): void {
    this.#propose(failedOutcome(this.#operation, { attempts, cause }));
  }

  /** Since the step was called, or its run went on last, in ms. */
  readonly #elapsedMs = (): number =>
    Math.max(0, this.#host.machineTimeNow() - this.#operation.counted.since);

  #propose(outcome: Outcome): void {
    if (this.#state === "over") return;
    this.#state = "proposed";
    this.#host.places.leave(this.#placement);
    if (outcome.type === "failure") tellFailure(this, this.#host, outcome);
    const { key } = this.#operation;
    const command = { key, outcome, ...refOf(this.slot), ...tookOf(this.#tookMs, this.#host) };
    this.#host.propose({ type: "Checkpoint", ...command }, this, this);
  }
}

// Announcements: the log is told that an attempt begins, before it does.

/** What has become of an announcement. `paused`: the run was paused before it. `over`: the term is. */
type Announced = "begins" | "paused" | "over";

/** Has the log say that an attempt begins. */
function recordAttemptStart(
  task: Task,
  host: TaskHost,
  {
    settled,
    ...attempt
  }: { attempt: number; interrupted: boolean; settled: (announced: Announced) => void },
): void {
  const command = { ...refOf(task.slot), key: task.operation.key, ...attempt };
  host.propose({ type: "StepAttemptStarted", ...command }, task, {
    proposalSettled: (outcome) => {
      settled(announcedBy(outcome));
    },
  });
}

function announcedBy(outcome: ProposalOutcome): Announced {
  if (outcome.type !== "committed") return "over";
  const { result } = outcome;
  return result.type === "ignored" && result.reason === "paused" ? "paused" : "begins";
}

// A step whose policy says so has its run paused when its attempts are used up. The pause is committed before the failed attempt is, so
// that no further attempt ever begins between the two.

/** Longest text of an error in the reason of a pause. */
const TEXT_MAX = 500;

/** Pauses the run of a step; `paused` is called when that is committed. */
function pauseRunOf(
  task: Task,
  host: TaskHost,
  { attempt, failure, paused }: { attempt: number; failure: Failure; paused: () => void },
): void {
  const { slot, operation } = task;
  const { workflowId, runId } = refOf(slot);
  const { key, name } = operation;
  const error = `${failure.name}: ${failure.message}`.slice(0, TEXT_MAX);
  // The same for whoever leads next: the run is paused once for this attempt.
  const hash = createHash("sha256").update(runId).update(`${key} ${attempt}`).digest();
  const requestId = new Uint8Array(hash.subarray(0, ID_BYTES));
  const reason = `step ${JSON.stringify(name)} failed after ${attempt} attempts: ${error}`;
  const call = { workflowId, runNumber: slot.run.runNumber, requestId, reason, stepKey: key };
  host.propose({ type: "Pause", ...call }, task, {
    proposalSettled: (outcome) => {
      if (outcome.type === "committed") paused();
    },
  });
}

// StepBeats keeps what attempts of one step have said of themselves, here or on another node, and writes down what has to be known.

/** The heartbeats of a step, as its leader has them. */
class StepBeats {
  readonly #task: Task;
  readonly #host: TaskHost;
  /** Made for the first one: most steps have none. */
  #heard: Heartbeats | null = null;

  constructor(task: Task, host: TaskHost) {
    this.#task = task;
    this.#host = host;
  }

  /** Details of the last one, as a payload; null when there is none. */
  get last(): Uint8Array | null {
    return this.#heard?.last ?? this.#host.recordOf(this.#task)?.lastHeartbeat ?? null;
  }

  /** Takes one of an attempt on this node. True when it is written down. */
  take(attempt: number, details: unknown, { name, work }: Operation): boolean {
    const { payloadBytesMax: limitBytes, scheduler } = this.#host;
    const timeoutMs = work.type === "step" ? work.heartbeatTimeoutMs : null;
    const field = `the heartbeat of step ${JSON.stringify(name)}`;
    this.#heard ??= new Heartbeats();
    const written = this.#heard.take({
      details,
      field,
      limitBytes,
      now: scheduler.now(),
      timeoutMs,
    });
    if (written !== null) this.#write(attempt, written);
    return written !== null;
  }

  /** Takes one that another node has sent, because it is to be written down. */
  takeSent(attempt: number, details: Uint8Array): void {
    this.#heard ??= new Heartbeats();
    this.#heard.heard(details, true);
    this.#write(attempt, details);
  }

  /** The last one of an attempt on another node, which goes with what is written next. */
  keep(details: Uint8Array): void {
    this.#heard ??= new Heartbeats();
    this.#heard.heard(details, false);
  }

  /** Those that the state does not have yet, to go with what is written next; null when it has them. */
  takeUnwritten(): Uint8Array | null {
    return this.#heard?.takeUnwritten() ?? null;
  }

  #write(attempt: number, details: Uint8Array): void {
    const { slot, operation } = this.#task;
    const command = { key: operation.key, attempt, details, ...refOf(slot) };
    this.#host.propose({ type: "StepHeartbeat", ...command }, this.#task, NO_OWNER);
  }
}

const NO_OWNER: ProposalOwner = { proposalSettled: () => {} };

// What the log is told of a step that may not begin because its node drains: an empty heartbeat of the first attempt. Whoever drives the
// step next knows by it that no attempt was made.

/** Of the heartbeat that says that nothing has begun. */
const NO_DETAILS = new Uint8Array(0);

/** Writes it; `settled` is called when that is done, or of no consequence any more. */
function writeNotStartedNote(task: Task, host: TaskHost, settled: () => void): void {
  const { key } = task.operation;
  const command = { key, attempt: 1, details: NO_DETAILS, ...refOf(task.slot) };
  host.propose({ type: "StepHeartbeat", ...command }, task, { proposalSettled: settled });
}

/** The node goes on after a drain. Nobody waits for this: a step that has waited begins before those that came later. */
function clearNotStartedNote(task: Task, host: TaskHost): void {
  const command = { ...refOf(task.slot), key: task.operation.key };
  host.propose({ type: "TimerCancelled", ...command }, task, { proposalSettled: () => {} });
}

// Attempts of a step as its leader makes them: on this node, or on the one that has its place.

/** Who makes an attempt. */
type AttemptMaker = Task & StepRunHost & RemoteAttemptOwner;

/** What is known of an attempt before it begins. */
interface NewAttempt {
  readonly host: TaskHost;
  readonly work: StepWork;
  readonly number: number;
  /** The log says that it begins. */
  readonly isStartRecorded: boolean;
  /** The log says that it runs at its place: it goes on there. */
  readonly isPlaced: boolean;
  /** Since the step was called, or its run went on last, in ms. */
  readonly elapsedMs: () => number;
}

/** Makes an attempt on this node; it does not begin yet. */
function attemptHere(
  task: AttemptMaker,
  { host, work, number, elapsedMs }: NewAttempt,
  ended: (attempt: StepAttempt, end: AttemptEnd) => void,
): StepAttempt {
  const { slot, operation, term } = task;
  return new StepAttempt({
    run: slot.run,
    key: operation.key,
    stepName: operation.name,
    work,
    attempt: number,
    term,
    node: host,
    scheduler: host.scheduler,
    totalLeftMs: totalLeftMs(work, elapsedMs()),
    closures: slot,
    host: task,
    ended,
  });
}

/** Has another node carry out an attempt. */
function remoteAttempt(
  task: AttemptMaker,
  { host, ...attempt }: NewAttempt,
  place: RemoteWorker,
): RemoteAttempt {
  return new RemoteAttempt({
    ...refOf(task.slot),
    ...attempt,
    place,
    operation: task.operation,
    lastHeartbeat: task.heartbeatBefore(),
    scheduler: host.scheduler,
    owner: task,
  });
}

// What the log is told of an attempt that lasts: where it runs. Whoever leads next waits for it there.

/** Writes it. */
function recordWorker(
  task: Task,
  host: TaskHost,
  { number: attempt, replicaId }: Pick<RemoteAttempt, "number" | "replicaId">,
): void {
  const command = { key: task.operation.key, attempt, replicaId, ...refOf(task.slot) };
  host.propose({ type: "StepPlaced", ...command }, task, NOBODY);
}

/** Takes the place where an attempt has run since an earlier term, and gives its number; null when there is none, or no such node. */
function goOnAtPlace(task: Task, host: TaskHost, placement: StepPlacement | null): number | null {
  const longRunning = longRunningAttempt(task.slot.run.pending(task.operation.key));
  if (longRunning === null || placement === null) return null;
  return host.places.goOnAt(placement, longRunning.replicaId) ? longRunning.attempt : null;
}

// An attempt that the leader has begun itself, and that lasts, is handed to the part of its node that carries out attempts for whoever leads
// (workflow/steps/). From then on it is as those on other nodes are: the log says where it runs, and it outlives the leader's term.

/** An attempt that is under way for so long is written down with its place, in ms: by the time it is a second old everybody knows. */
export const LASTS_MS = 700;

/** An attempt of this node as its leader has begun it. */
export interface OwnAttempt {
  readonly attempt: StepAttempt;
  readonly slot: RunSlot;
  readonly operation: Operation;
  readonly work: StepWork;
  /** As another leader would have asked for it. */
  readonly assignment: StepAssignment;
  readonly term: number;
}

/** What is known of an attempt that may last. */
interface MaybeLongRunning {
  readonly host: TaskHost;
  readonly work: StepWork;
  readonly placement: StepPlacement | null;
  /** Since the step was called, or its run went on last, in ms. */
  readonly elapsedMs: () => number;
}

/** Lets an attempt outlive this term; null when it has not lasted, or when nobody else could lead and know of it. */
function outliveTerm(
  task: AttemptMaker,
  attempt: StepAttempt,
  { placement, ...known }: MaybeLongRunning,
): RemoteAttempt | null {
  const { host, work, elapsedMs } = known;
  const { number, tookMs } = attempt;
  if (tookMs < LASTS_MS || placement === null || !host.tellsMore) return null;
  const { slot, operation, term } = task;
  const assignment: StepAssignment = {
    ...refOf(slot),
    key: operation.key,
    attempt: number,
    // What it is asked for next counts from 1.
    offer: 0,
    elapsedMs: Math.floor(elapsedMs()),
    lastHeartbeat: task.heartbeatBefore(),
    isPlaced: true,
  };
  const place = host.places.carryOn(placement, {
    attempt,
    slot,
    operation,
    work,
    assignment,
    term,
  });
  if (place === null) return null;
  const longRunning = { ...known, number, isStartRecorded: true, isPlaced: true };
  const placed = remoteAttempt(task, longRunning, place);
  recordWorker(task, host, placed);
  return placed;
}
