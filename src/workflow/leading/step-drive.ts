/**
 * StepDrive runs the function of one pending step: it begins attempts, proposes what came out, waits for the retry delay when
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
import type { Outcome } from "../../model/command.ts";
import { errorOf, failureOf } from "../../model/failure.ts";
import type { NotBegun } from "../../model/step-messages.ts";
import { isEngineFailure } from "../execution/engine-failure.ts";
import type { Operation, StepWork } from "../execution/operation.ts";
import { type Announced, announceAttempt } from "./announcement.ts";
import {
  checkedOutcome,
  type Drive,
  type DriveHost,
  type DriveOptions,
  failedOutcome,
  interruption,
  lateOutcome,
  refOf,
  stepOutcome,
  tellFailure,
  tookOf,
} from "./drive.ts";
import { outliveTerm } from "./lasting-attempt.ts";
import { attemptElsewhere, attemptHere } from "./new-attempt.ts";
import {
  attemptAfterLoss,
  firstAttempt,
  type NextAttempt,
  type StepBefore,
} from "./next-attempt.ts";
import { goOnAtPlace, writePlace } from "./place-note.ts";
import { PlacedAttempt, type PlacedAttemptOwner, type PlacedEnd } from "./placed-attempt.ts";
import type { ProposalOutcome, ProposalOwner } from "./proposals.ts";
import type { RunSlot } from "./run-slot.ts";
import { type AttemptEnd, StepAttempt, totalLeftMs } from "./step-attempt.ts";
import { StepBeats } from "./step-beats.ts";
import { pauseRunOf } from "./step-pause.ts";
import { type Retry, StepRetries } from "./step-retries.ts";
import type { StepRun, StepRunHost } from "./step-run.ts";
import type { StepSeat } from "./step-seat.ts";
import { timedOperation } from "./timer-heap.ts";
import { takeUnbegunNoteBack, writeUnbegunNote } from "./unbegun-note.ts";

/** Where a drive stands; see the picture above. */
type DriveState = "ready" | "announcing" | "running" | "retryDelay" | "proposed" | "over";

/** The leader's work on one step. */
export class StepDrive implements Drive, ProposalOwner, StepRunHost, PlacedAttemptOwner {
  readonly slot: RunSlot;
  readonly term: number;
  isKnownSlow = false;
  readonly #host: DriveHost;
  #operation: Operation;
  #work: StepWork;
  #state: DriveState = "ready";
  /** The attempt under way; null unless the drive is running. */
  #attempt: StepAttempt | PlacedAttempt | null = null;
  /** Where it runs; null when that can only be here. */
  readonly #seat: StepSeat | null;
  /** Newest attempt that this drive has begun or announced; null before the first one. */
  #newest: number | null = null;
  /** Whether an earlier leader may have begun an attempt. Asked once: when this drive has had to wait, the answer would be false. */
  #mayHaveBegun: boolean | null = null;
  /** The attempt whose beginning is applied and whose function is to be called; null when there is none. */
  #announced: number | null = null;
  /** It would have begun if its run were not paused. */
  #isHeldByPause = false;
  /** It is in the log that no attempt has begun. */
  #isNotedUnbegun = false;
  #hasRows = false;
  /** How long the newest attempt took; 0 when that is not known. */
  #tookMs = 0;
  /** Made for the first one: most steps have none. */
  #beats: StepBeats | null = null;
  /** Made at the first failure. */
  #retries: StepRetries | null = null;

  constructor({ slot, operation, term, host }: DriveOptions, work: StepWork) {
    this.slot = slot;
    this.term = term;
    this.#host = host;
    this.#operation = operation;
    this.#work = work;
    this.#seat = host.places.seatOf(this, work);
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

  get isAnnounced(): boolean {
    return this.#announced !== null;
  }

  get hasEnded(): boolean {
    return this.#state === "proposed" || this.#state === "over";
  }

  get isAtRest(): boolean {
    const known = this.slot.run.pending(this.#operation.key);
    if (this.#state === "retryDelay") return (known?.attempt ?? 0) >= this.attempts;
    const isNoted = !this.#isNotedUnbegun || known !== undefined;
    return this.#state === "ready" && this.#isHeldByPause && isNoted;
  }

  begin(): void {
    if (this.#state !== "ready") return;
    this.#mayHaveBegun ??= this.#host.mayHaveBegun(this);
    const lasting = this.#newest === null ? goOnAtPlace(this, this.#host, this.#seat) : null;
    if (lasting !== null) {
      this.#hasRows = true;
      this.#announced = lasting;
      this.#run(lasting, true);
      return;
    }
    // What is announced has begun as far as the log tells.
    if (this.slot.isPaused && this.#announced === null) return this.#hold();
    const leftMs = totalLeftMs(this.#work, this.#elapsedMs());
    if (leftMs === 0) {
      this.#propose(lateOutcome(this, this.#host, { work: this.#work, seat: this.#seat }));
      return;
    }
    const recorded = timedOperation(this.slot.run, this.#operation.key);
    if (recorded !== undefined && recorded.deadline > this.#host.machineTimeNow()) {
      this.#state = "retryDelay";
      return;
    }
    if (!this.#host.mayStart(this)) return;
    if (this.#seat !== null && !this.#host.places.take(this.#seat, leftMs)) return;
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

  noteUnbegun(): void {
    const { slot, operation } = this;
    if (this.#state !== "ready" || this.#newest !== null || this.#mayHaveBegun !== false) return;
    if (this.#work.isAtMostOnce || this.#isNotedUnbegun) return;
    if (slot.run.pending(operation.key) !== undefined) return;
    this.#isNotedUnbegun = true;
    this.#hasRows = true;
    this.#host.attemptAnnounced(this);
    writeUnbegunNote(this, this.#host, () => {
      if (this.#state === "ready") this.#host.attemptSettled(this);
    });
  }

  maybeLasts(): void {
    if (!(this.#attempt instanceof StepAttempt)) return;
    const elapsedMs = this.#elapsedMs;
    const known = { host: this.#host, work: this.#work, seat: this.#seat, elapsedMs };
    this.#attempt = outliveTerm(this, this.#attempt, known) ?? this.#attempt;
    this.#hasRows ||= this.#attempt instanceof PlacedAttempt;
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
    this.#host.places.leave(this.#seat);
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

  placedBeat(attempt: PlacedAttempt, details: Uint8Array): void {
    if (this.#attempt !== attempt) return;
    this.#hasRows = true;
    this.#beatsOf().takeSent(attempt.number, details);
  }

  placedLasts(attempt: PlacedAttempt): void {
    if (this.#attempt !== attempt || attempt.isPlaced || !this.#host.tellsMore) return;
    this.#hasRows = true;
    writePlace(this, this.#host, attempt);
  }

  placedEnded(attempt: PlacedAttempt, end: PlacedEnd, tookMs: number): void {
    if (this.#attempt !== attempt) return;
    this.#tookMs = tookMs;
    const { number, isPlaced } = attempt;
    this.#attempt = null;
    if (end.type === "notBegun" && !isPlaced) {
      this.#notBegun(attempt, end.why);
      return;
    }
    this.#host.places.leave(this.#seat);
    if (end.type === "outcome") this.#propose(checkedOutcome(this.#operation, end.outcome));
    else if (end.type === "retry") this.#placedRetry(number, end);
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
    this.#host.places.leave(this.#seat);
    this.noteUnbegun();
  }

  /** Nothing has happened: the same attempt begins somewhere else. */
  #notBegun({ number, isAnnounced }: PlacedAttempt, why: NotBegun): void {
    const { places } = this.#host;
    if (this.#seat !== null) places.refused(this.#seat, why);
    this.#state = "ready";
    this.#newest = isAnnounced ? number : null;
    this.#announced = isAnnounced ? number : null;
    this.#host.attemptSettled(this);
    this.#host.inTurn(this, () => {
      this.begin();
    });
  }

  #placedRetry(attempt: number, end: Extract<PlacedEnd, { readonly type: "retry" }>): void {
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
      isNotedUnbegun: this.#isNotedUnbegun,
    };
  }

  #follow(next: NextAttempt): void {
    if (next.type === "interrupted")
      this.#propose(interruption(this.#operation, next.interruptions));
    else if (next.type === "announce") this.#announce(next.attempt, next.interrupted);
    else {
      if (this.#isNotedUnbegun) takeUnbegunNoteBack(this, this.#host);
      this.#run(1);
    }
  }

  #announce(attempt: number, interrupted: boolean): void {
    this.#state = "announcing";
    this.#hasRows = true;
    this.#host.attemptAnnounced(this);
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
    announceAttempt(this, this.#host, { attempt, interrupted, settled });
  }

  #run(number: number, isPlaced = false): void {
    const isAnnounced = this.#announced !== null;
    this.#state = "running";
    this.#newest = number;
    this.#announced = null;
    this.#tookMs = 0;
    const elapsedMs = this.#elapsedMs;
    const made = { host: this.#host, work: this.#work, number, isAnnounced, isPlaced, elapsedMs };
    this.#host.attemptStarted(this);
    const place = this.#seat?.elsewhere ?? null;
    if (place !== null) {
      this.#attempt = attemptElsewhere(this, made, place);
      return;
    }
    const attempt = attemptHere(this, made, this.#ended);
    this.#attempt = attempt;
    attempt.begin();
  }

  readonly #ended = ({ number, tookMs }: StepAttempt, end: AttemptEnd): void => {
    this.#tookMs = tookMs;
    this.#attempt = null;
    this.#host.places.leave(this.#seat);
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
    this.#host.places.leave(this.#seat);
    if (outcome.type === "failure") tellFailure(this, this.#host, outcome);
    const { key } = this.#operation;
    const command = { key, outcome, ...refOf(this.slot), ...tookOf(this.#tookMs, this.#host) };
    this.#host.propose({ type: "Checkpoint", ...command }, this, this);
  }
}
