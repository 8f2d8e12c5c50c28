/**
 * AssignedAttempt is one attempt of a step that this node carries out for a leader elsewhere: its function is called here, its clocks are
 * kept here, and here it is decided whether another attempt follows, because that needs the error itself. What is proposed of it is the
 * leader's.
 *
 * Invariant: it ends once; after that nothing of what its function does has an effect.
 */
import { failureOf } from "../../model/failure.ts";
import type { RunName } from "../../model/state-keys.ts";
import type { ReportedEnd, StepAssignment } from "../../model/step-messages.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import { Heartbeats } from "../dispatch/heartbeats.ts";
import type { RunSlot } from "../dispatch/run-slot.ts";
import { type AttemptEnd, StepAttempt, totalLeftMs } from "../dispatch/step-attempt.ts";
import { StepRetries } from "../dispatch/step-retries.ts";
import type { StepNode, StepRun, StepRunHost } from "../dispatch/step-run.ts";
import { LASTS_MS, type OwnAttempt } from "../dispatch/step-task.ts";
import { failedOutcome, stepOutcome } from "../dispatch/task.ts";
import type { Operation, StepWork } from "../execution/operation.ts";

/** What attempts of all steps go by. */
export interface AttemptDependencies extends StepNode {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly payloadBytesMax: number;
}

/** The leader that an attempt is carried out for. */
export interface AskingLeader {
  readonly term: number;
  /** Its replica, which takes the reports. */
  readonly leaderId: number;
  /** This node's, by which it is known there. */
  readonly replicaId: number;
}

/** What an attempt is made of. */
export interface AssignedAttemptOptions {
  readonly dependencies: AttemptDependencies;
  readonly assignment: StepAssignment;
  readonly leader: AskingLeader;
  /** Until when it may begin, by the monotonic clock; Infinity for one that has. */
  readonly untilMs: number;
  /** Says something to the leader. */
  readonly tell: (attempt: AssignedAttempt, what: ReportedEnd, tookMs: number) => void;
  /** It has ended, or never begins. */
  readonly ended: () => void;
}

/** What its function was called for. */
interface Begun {
  readonly run: RunName;
  readonly work: StepWork;
}

/** An attempt for another node. */
export class AssignedAttempt implements StepRunHost {
  readonly #options: AssignedAttemptOptions;
  /** As the leader that waits for it has put it last. */
  #assignment: StepAssignment;
  #leader: AskingLeader;
  readonly #arrivedAt: number;
  #begunAt: number | null = null;
  #attempt: StepAttempt | null = null;
  #operation: Operation | null = null;
  #heartbeats: Heartbeats | null = null;
  /** What has been said of its end; null while it is waited for, or under way. */
  #end: ReportedEnd | null = null;
  #tookMs = 0;
  /** Refuses it when it is too late to begin. */
  #late: TimerHandle | null = null;
  /** The leader was told that it lasts. */
  #isLongRunning = false;
  /**
   * Since when nobody can ask for it any more, by the monotonic clock; Infinity before. What has begun is over when the state says so: a
   * leader that has heard of its end may lose its place before the log has it.
   */
  overSince: number = Infinity;

  constructor(options: AssignedAttemptOptions) {
    const { dependencies, untilMs } = options;
    const { scheduler } = dependencies;
    this.#options = options;
    this.#assignment = options.assignment;
    this.#leader = options.leader;
    this.#arrivedAt = scheduler.now();
    if (untilMs === Infinity) return;
    const leftMs = Math.max(0, untilMs - this.#arrivedAt);
    this.#late = scheduler.setTimeout(() => {
      this.#late = null;
      this.refuse("late");
    }, leftMs);
  }

  get assignment(): StepAssignment {
    return this.#assignment;
  }

  get leader(): AskingLeader {
    return this.#leader;
  }

  /** Its function has been called. */
  get hasBegun(): boolean {
    return this.#begunAt !== null;
  }

  get hasEnded(): boolean {
    return this.#end !== null;
  }

  /** It is too late to begin. */
  get isLate(): boolean {
    return this.#options.dependencies.scheduler.now() > this.#options.untilMs;
  }

  /** Whether an assignment is the one that this attempt is of. */
  isOf({ attempt, offer }: StepAssignment, term: number): boolean {
    const own = this.assignment;
    return this.leader.term === term && own.attempt === attempt && own.offer === offer;
  }

  /** Whether an assignment was sent before the one that this attempt is of. */
  isNewerThan({ attempt, offer }: StepAssignment, term: number): boolean {
    const own = this.assignment;
    if (this.leader.term !== term) return this.leader.term > term;
    return own.attempt === attempt ? own.offer > offer : own.attempt > attempt;
  }

  /** Calls the function of its step. */
  begin(slot: RunSlot, operation: Operation, work: StepWork): void {
    const { dependencies } = this.#options;
    const { scheduler } = dependencies;
    const { key, attempt } = this.assignment;
    this.#begunAt = scheduler.now();
    this.#inTime();
    this.#operation = operation;
    const under = new StepAttempt({
      ...dependencies,
      node: dependencies,
      run: slot.run,
      key,
      stepName: operation.name,
      work,
      attempt,
      term: this.leader.term,
      totalLeftMs: totalLeftMs(work, this.#elapsedMs()),
      closures: slot,
      host: this,
      ended: (_attempt, end) => {
        this.#ended({ run: slot.run, work }, end);
      },
    });
    this.#attempt = under;
    under.begin();
  }

  /** Goes on with an attempt that this node has begun as the leader. */
  carryOn({ attempt, slot, operation, work, assignment }: OwnAttempt): void {
    this.#begunAt = this.#options.dependencies.scheduler.now() - attempt.tookMs;
    this.#inTime();
    this.#isLongRunning = true;
    this.#operation = operation;
    this.#attempt = attempt;
    if (assignment.lastHeartbeat !== null) {
      this.#heartbeats = new Heartbeats();
      this.#heartbeats.heard(assignment.lastHeartbeat, false);
    }
    attempt.handTo({
      host: this,
      ended: (_attempt, end) => {
        this.#ended({ run: slot.run, work }, end);
      },
    });
  }

  /** It does not begin here, now or later. */
  refuse(why: Extract<ReportedEnd, { readonly type: "notBegun" }>["why"]): void {
    if (!this.hasEnded && !this.hasBegun) this.#ends({ type: "notBegun", why });
  }

  /** Nobody waits for it any more, and whoever did knows why. */
  over(reason: Error): void {
    this.overSince = Math.min(this.overSince, this.#options.dependencies.scheduler.now());
    if (this.hasEnded) return;
    const attempt = this.#attempt;
    this.#attempt = null;
    this.#close(GIVEN_BACK);
    attempt?.abandon(reason);
  }

  /** Aborts it, and tells the leader that nobody will say how it ended. */
  giveBack(reason: Error): void {
    if (this.hasEnded) return;
    const attempt = this.#attempt;
    this.#attempt = null;
    this.#ends(this.hasBegun ? GIVEN_BACK : { type: "notBegun", why: "draining" });
    attempt?.abandon(reason);
  }

  /** Says again how it ended: whoever asks has not heard it. */
  tellAgain(): void {
    if (this.#end === null) return;
    if (!this.hasBegun) this.overSince = Infinity;
    this.#options.tell(this, this.#end, this.#tookMs);
  }

  /** Another leader waits for it now, and is told what the one before may have kept to itself. */
  goOnFor(leader: AskingLeader, assignment: StepAssignment): void {
    this.#leader = leader;
    this.#assignment = assignment;
    const details = this.#heartbeats?.last ?? null;
    if (this.#end !== null) this.tellAgain();
    else if (details !== null) this.#options.tell(this, { type: "heartbeat", details }, 0);
  }

  /** Tells the leader once that it lasts. */
  maybeLasts(): void {
    const now = this.#options.dependencies.scheduler.now();
    if (this.#isLongRunning || this.hasEnded || now - (this.#begunAt ?? now) < LASTS_MS) return;
    this.#isLongRunning = true;
    this.#options.tell(this, { type: "lasts" }, 0);
  }

  // ---- for the function

  beat(step: StepRun, details: unknown): void {
    const under = this.#attempt;
    const operation = this.#operation;
    if (under?.step !== step || operation?.work.type !== "step") return;
    const { payloadBytesMax, scheduler } = this.#options.dependencies;
    this.#heartbeats ??= new Heartbeats();
    const told = this.#heartbeats.take({
      details,
      field: `the heartbeat of step ${JSON.stringify(operation.name)}`,
      limitBytes: payloadBytesMax,
      now: scheduler.now(),
      timeoutMs: operation.work.heartbeatTimeoutMs,
    });
    under.beat();
    if (told !== null) this.#options.tell(this, { type: "heartbeat", details: told }, 0);
  }

  heartbeatBefore(): Uint8Array | null {
    return this.#heartbeats?.last ?? this.#options.assignment.lastHeartbeat;
  }

  // ---- inside

  #ended(begun: Begun, end: AttemptEnd): void {
    this.#attempt = null;
    const operation = this.#operation;
    if (this.hasEnded || operation === null) return;
    const { payloadBytesMax } = this.#options.dependencies;
    if (end.type === "returned") {
      const outcome = stepOutcome(operation, end.value, payloadBytesMax);
      this.#ends({ type: "outcome", outcome });
    } else if (end.type === "outOfTime") this.#ends(this.#failed(operation, end.error));
    else this.#ends(this.#judged(operation, begun, end.error));
  }

  /** What follows from an error. */
  #judged(operation: Operation, { run, work }: Begun, error: unknown): ReportedEnd {
    const { attempt } = this.assignment;
    const failure = failureOf(error);
    const retries = new StepRetries(this.#options.dependencies, operation);
    const elapsedMs = this.#elapsedMs();
    const decision = retries.decide(work, { run, attempt, error, failure, elapsedMs });
    if (decision.type === "fail") return this.#failed(operation, error);
    const lastHeartbeat = this.#heartbeats?.takeUnwritten() ?? null;
    return decision.type === "pause"
      ? { type: "retry", failure, delayMs: 0, lastHeartbeat, isExhausted: true }
      : { type: "retry", failure, delayMs: decision.delayMs, lastHeartbeat };
  }

  #failed(operation: Operation, cause: unknown): ReportedEnd {
    const outcome = failedOutcome(operation, { attempts: this.assignment.attempt, cause });
    return { type: "outcome", outcome };
  }

  #ends(end: ReportedEnd): void {
    this.#close(end);
    this.#options.tell(this, end, this.#tookMs);
  }

  #close(end: ReportedEnd): void {
    const now = this.#options.dependencies.scheduler.now();
    this.#end = end;
    this.#tookMs = this.#begunAt === null ? 0 : Math.round(now - this.#begunAt);
    this.#inTime();
    this.#options.ended();
  }

  /** Nobody has to look any more whether it is too late to begin. */
  #inTime(): void {
    if (this.#late !== null) this.#options.dependencies.scheduler.clearTimeout(this.#late);
    this.#late = null;
  }

  /** Since the step was called, in ms. */
  #elapsedMs(): number {
    const { scheduler } = this.#options.dependencies;
    return this.#options.assignment.elapsedMs + Math.floor(scheduler.now() - this.#arrivedAt);
  }
}

const GIVEN_BACK: ReportedEnd = { type: "gone", why: "givenBack" };
