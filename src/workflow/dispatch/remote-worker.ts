/**
 * RemoteWorker is another node as its leader sees it: what it can take, the attempts that it was given, and those that are on their way.
 *
 * One message is under way at a time; what comes meanwhile goes with the next one. A message that was not answered is said again, which
 * is harmless: the node begins an attempt once.
 *
 * No step begins later than the leader may count on a majority, however late a message is: each answer of the node bears a quote, that
 * is, the node's own time. The leader sends it back with the time that has passed since it came, and that for which it still has contact.
 */

import { HeartbeatTimeoutError, StepTimeoutError } from "../../errors/index.ts";
import type { RunRef } from "../../model/command.ts";
import {
  type AssignmentsAnswer,
  type AttemptName,
  decodeAssignmentsAnswer,
  encodeStepAssignments,
  LEASE_MS_MAX,
  type ReportedEnd,
  type StepAssignment,
  type StepReport,
} from "../../model/step-messages.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { Operation, StepWork } from "../execution/operation.ts";
import { AttemptClock, type ClockBound, totalLeftMs, totalTimeout } from "./step-attempt.ts";
import type { StepLink } from "./step-link.ts";
import type { StepWorker } from "./workers.ts";

/** An attempt that was given to another node. */
interface GivenAttempt {
  readonly assignment: () => StepAssignment;
  /** The node has it, or may have it. */
  isMaybeThere: boolean;
  /** Until then the node may begin it, however late the message is; by this node's monotonic clock. */
  mayBeginUntil: number;
  /** The node is lost, or was not reached at all. */
  readonly lost: () => void;
  readonly reported: (report: StepReport) => void;
}

/** What a place goes by. */
export interface RemoteWorkerOptions {
  readonly nodeId: string;
  readonly replicaId: number;
  readonly group: number;
  readonly term: number;
  /** This node's replica. */
  readonly leaderId: () => number;
  readonly link: StepLink;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly appliedIndex: () => number;
  /** For how long the leader may count on a majority, in ms. */
  readonly contactLeftMs: () => number;
  /** The node can take something that it could not take before, or has said what it is. */
  readonly onNews: () => void;
}

/** A quote is good for so long, in ms: clocks do not go alike for ever. */
const LEASE_TOKEN_MS = 10_000;
/** A node that takes no steps is asked again after this long, then after twice as long, up to the other, in ms. */
const ASK_MS_MIN = 100;
const ASK_MS_MAX = 2000;
/** One that has steps is asked so often whether it still lives, in ms. */
const ALIVE_MS = 1000;
/** A message that failed is said again after this long, in ms, and to a node that was not reached after that long. */
const AGAIN_MS = 20;
const AWAY_MS = 100;
/** Bytes of one message, unless a single step needs more. */
const MESSAGE_BYTES = 1_048_576;
/** Of an assignment without its heartbeat, about. */
const STEP_BYTES = 256;

/** A node's time, as the leader has it. */
interface LeaseToken {
  readonly bytes: Uint8Array;
  /** By this node's monotonic clock, in ms. */
  readonly cameAt: number;
  /** There and back. */
  readonly wayMs: number;
}

const NO_LEASE_TOKEN: LeaseToken = { bytes: new Uint8Array(0), cameAt: -Infinity, wayMs: Infinity };

/** Another node. */
export class RemoteWorker implements StepWorker {
  readonly isHere: boolean = false;
  count = 0;
  readonly #options: RemoteWorkerOptions;
  /** By operation; see step-places.ts. */
  readonly attempts: Map<string, GivenAttempt> = new Map();
  #waiting: GivenAttempt[] = [];
  #said: AssignmentsAnswer | null = null;
  readonly window: AssignmentWindow = new AssignmentWindow();
  /** The quote that was on its way for the shortest time, and when it came. */
  #quote = NO_LEASE_TOKEN;
  #state: "unknown" | "open" | "tooOld" | "away" = "unknown";
  #isTalking = false;
  #offers = 0;
  #askMs = ASK_MS_MIN / 2;
  #askAt = -Infinity;
  #isOver = false;
  #timer: TimerHandle | null = null;

  constructor(options: RemoteWorkerOptions) {
    this.#options = options;
  }

  get replicaId(): number {
    return this.#options.replicaId;
  }

  get nodeId(): string {
    return this.#options.nodeId;
  }

  get load(): number {
    return this.count;
  }

  /** Whether it takes steps at all, full or not. */
  get isOpen(): boolean {
    return this.#state === "open" && this.#said?.isDraining !== true;
  }

  /** It takes steps, and did not get to the last one in time. */
  get isPaused(): boolean {
    return this.window.isPaused(this.#options.scheduler.now());
  }

  /** It has not said yet whether it does. */
  get isUnknown(): boolean {
    return this.#state === "unknown";
  }

  get hasCapacity(): boolean {
    const now = this.#options.scheduler.now();
    const isAble = this.isOpen && this.window.hasCapacity(this.count, now);
    return isAble && this.count < (this.#said?.concurrency ?? Infinity);
  }

  hasLabel(label: string): boolean {
    return label === `node:${this.nodeId}` || this.#said?.labels.includes(label) === true;
  }

  /** Asks the node when it is time to, and tells whether there is going to be more to ask. */
  look(): boolean {
    const isBusy = this.isOpen && this.attempts.size > 0;
    if (this.isOpen && !isBusy) return false;
    const now = this.#options.scheduler.now();
    if (now >= this.#askAt) {
      this.#askMs = isBusy ? ASK_MS_MIN : Math.min(2 * this.#askMs, ASK_MS_MAX);
      this.#askAt = now + (isBusy ? ALIVE_MS : this.#askMs);
      this.talk();
    }
    return true;
  }

  /** The number of the next attempt that it is given in this term. */
  nextOffer(): number {
    this.#offers += 1;
    return this.#offers;
  }

  /** Gives it an attempt. */
  give(attempt: GivenAttempt): void {
    this.#waiting.push(attempt);
    this.talk();
  }

  /** Asks for a quote, or says what is to be said. */
  talk(): void {
    if (this.#isTalking || this.#isOver) return;
    this.#isTalking = true;
    void this.#talk();
  }

  /** The node is gone: what it had is lost, what it never had is not. */
  lose(): void {
    this.#state = "away";
    this.#quote = NO_LEASE_TOKEN;
    this.#askMs = ASK_MS_MIN / 2;
    this.#loseAttempts();
  }

  /** The term is over, or the node is no member any more. */
  end(): void {
    this.#isOver = true;
    this.#waiting = [];
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  async #talk(): Promise<void> {
    // What is given in the same turn goes along.
    await Promise.resolve();
    let isAgain = true;
    while (isAgain && !this.#isOver) isAgain = (await this.#say()) && this.#waiting.length > 0;
    this.#isTalking = false;
    if (this.#waiting.length > 0) this.#again();
  }

  /** Says one message; false when there is no use in saying the next one at once. */
  async #say(): Promise<boolean> {
    const { link, scheduler, replicaId } = this.#options;
    // Before the contact is read: this process may be stopped in between.
    const askedAt = scheduler.now();
    const contactLeftMs = Math.min(this.#options.contactLeftMs(), LEASE_MS_MAX);
    const heldMs = askedAt - this.#quote.cameAt;
    const isFresh = heldMs <= LEASE_TOKEN_MS;
    // Without contact nothing may begin: this is asked again in a moment.
    if (isFresh && contactLeftMs <= 0) return false;
    const attempts = isFresh ? this.#take() : [];
    const payload = this.#encode(attempts, isFresh ? heldMs + contactLeftMs : 0);
    const isNew = attempts.filter(({ isMaybeThere }) => !isMaybeThere);
    const mayBeginUntil = askedAt + contactLeftMs;
    for (const attempt of attempts) {
      attempt.isMaybeThere = true;
      attempt.mayBeginUntil = mayBeginUntil;
    }
    const answer = await link.ask(replicaId, "steps", payload);
    if (this.#isOver) return false;
    if (answer.type === "answered") return this.#answered(answer.payload, askedAt);
    if (answer.type !== "unclear") {
      for (const attempt of isNew) attempt.isMaybeThere = false;
      this.#state = answer.type === "tooOld" ? "tooOld" : "away";
    }
    // Whatever is not over by now is said again.
    const open = new Set(this.attempts.values());
    this.#waiting = [...attempts, ...this.#waiting].filter((attempt) => open.has(attempt));
    if (this.#state !== "open") this.#loseAttempts(({ isMaybeThere }) => !isMaybeThere);
    this.#options.onNews();
    return false;
  }

  #encode(attempts: readonly GivenAttempt[], contactLeftMs: number): Uint8Array {
    const { group, term, leaderId, replicaId, appliedIndex } = this.#options;
    return encodeStepAssignments({
      group,
      term,
      replicaId,
      leaderId: leaderId(),
      appliedIndex: appliedIndex(),
      quote: this.#quote.bytes,
      contactLeftMs: Math.max(0, contactLeftMs),
      steps: attempts.map(({ assignment }) => assignment()),
    });
  }

  #answered(payload: Uint8Array, askedAt: number): boolean {
    const before = this.#said;
    const wasOpen = this.isOpen;
    try {
      this.#said = decodeAssignmentsAnswer(payload);
    } catch (error) {
      const { nodeId, logger } = this.#options;
      logger.warn({ nodeId, err: error }, "a node has answered with what is no answer");
      return false;
    }
    this.#state = "open";
    const isSame = before === null || Buffer.compare(before.life, this.#said.life) === 0;
    const now = this.#options.scheduler.now();
    const { quote: bytes } = this.#said;
    const { wayMs, cameAt } = this.#quote;
    if (!isSame || now - askedAt <= wayMs || now - cameAt > LEASE_TOKEN_MS / 2) {
      this.#quote = { bytes, cameAt: now, wayMs: now - askedAt };
    }
    // Another process: what the one before it had is lost.
    if (!isSame) this.#loseAttempts();
    if (!wasOpen || !isSame) this.#options.onNews();
    return true;
  }

  /** What fits into one message; a large step goes alone. */
  #take(): GivenAttempt[] {
    const open = new Set(this.attempts.values());
    // The others were given up while they waited.
    const waiting = this.#waiting.filter((attempt) => open.has(attempt));
    let bytes = 0;
    const end = waiting.findIndex((attempt, at) => {
      bytes += STEP_BYTES + (attempt.assignment().lastHeartbeat?.length ?? 0);
      return at > 0 && bytes > MESSAGE_BYTES;
    });
    const taken = end < 0 ? waiting : waiting.slice(0, end);
    this.#waiting = waiting.slice(taken.length);
    return taken;
  }

  #loseAttempts(isLost: (attempt: GivenAttempt) => boolean = () => true): void {
    const lost = [...this.attempts].filter(([, attempt]) => isLost(attempt));
    for (const [key] of lost) this.attempts.delete(key);
    const gone = new Set(lost.map(([, attempt]) => attempt));
    this.#waiting = this.#waiting.filter((attempt) => !gone.has(attempt));
    for (const [, attempt] of lost) attempt.lost();
  }

  #again(): void {
    if (this.#timer !== null || this.#isOver) return;
    const againMs = this.#state === "away" ? AWAY_MS : AGAIN_MS;
    this.#timer = this.#options.scheduler.setTimeout(() => {
      this.#timer = null;
      this.talk();
    }, againMs);
  }
}

// AssignmentWindow bounds how many attempts another node is given at a time. A node that is too busy to begin what it is given in time gets
// half as much, and more again when it gets on with that. One that could not begin a single attempt gets none for a while.

/** Refusals that come together count as one, in ms. */
const TOGETHER_MS = 100;
/** A node that could not begin a single attempt gets none for so long, in ms. */
const PAUSE_MS = 250;

/** The window of one node. Times are monotonic, in ms. */
export class AssignmentWindow {
  #size = Infinity;
  #shrunkAt = -Infinity;
  #pausedUntil = -Infinity;

  /** Whether the node takes one more, besides the `count` that it has. */
  hasCapacity(count: number, now: number): boolean {
    return count < this.#size && !this.isPaused(now);
  }

  /** It gets none at the moment: others are asked in its place. */
  isPaused(now: number): boolean {
    return now < this.#pausedUntil;
  }

  /** The node has something to say of an attempt that it has begun. */
  served(): void {
    this.#size += 1;
  }

  /** It was too late to begin an attempt; `count`: of those that the node has, this one among them. */
  late(count: number, now: number): void {
    if (now - this.#shrunkAt < TOGETHER_MS) return;
    this.#shrunkAt = now;
    if (count <= 1) this.#pausedUntil = now + PAUSE_MS;
    this.#size = Math.max(1, Math.floor(Math.min(count, this.#size) / 2));
  }
}

// RemoteAttempt is an attempt that another node carries out, as its leader sees it. That node keeps the attempt's clocks, decides whether
// it is tried again, and says what has come of it. The leader waits a little longer than those clocks, should the node hang.
//
// Invariant: it ends once; what is said of it after that has no effect.

/** What has come of an attempt elsewhere. `lost`: it may have ended, and nobody will say how. */
export type RemoteAttemptEnd =
  | Exclude<ReportedEnd, { readonly type: "heartbeat" | "lasts" }>
  | { readonly type: "lost" }
  /** The node has not said in time that it is out of time. */
  | { readonly type: "outOfTime"; readonly error: Error; readonly isTotal: boolean };

/** Who waits for it. */
export interface RemoteAttemptOwner {
  /** The attempt is alive; `details` are a payload. */
  remoteHeartbeat(attempt: RemoteAttempt, details: Uint8Array): void;
  /** The attempt has begun, and takes long. */
  remoteLongRunning(attempt: RemoteAttempt): void;
  remoteEnded(attempt: RemoteAttempt, end: RemoteAttemptEnd, tookMs: number): void;
}

/** What it is made of. */
interface RemoteAttemptOptions extends RunRef {
  /** Of the attempt. */
  readonly number: number;
  /** The log says that it begins. */
  readonly isStartRecorded: boolean;
  /** The log says that it runs at `place`, whoever gave it to that. */
  readonly isPlaced: boolean;
  readonly place: RemoteWorker;
  readonly operation: Pick<Operation, "key" | "name">;
  readonly work: StepWork;
  /** Since the step was called, in ms. */
  readonly elapsedMs: () => number;
  /** Details of the last heartbeat before, as a payload. */
  readonly lastHeartbeat: Uint8Array | null;
  readonly scheduler: Scheduler;
  readonly owner: RemoteAttemptOwner;
}

/** The leader waits so much longer than the clocks where the attempt runs, in ms. */
const GRACE_MS = 2000;

/** One attempt on another node. */
export class RemoteAttempt implements GivenAttempt {
  readonly number: number;
  readonly isStartRecorded: boolean;
  readonly isPlaced: boolean;
  isMaybeThere: boolean;
  mayBeginUntil: number = -Infinity;
  readonly #options: RemoteAttemptOptions;
  readonly #clock: AttemptClock | null;
  /** Of this node's assignments in its term. */
  readonly #offer: number;
  /** Its node is gone, and what was said to it may still arrive there. */
  #arriving: TimerHandle | null = null;
  #hasEnded = false;

  constructor(options: RemoteAttemptOptions) {
    this.#options = options;
    this.number = options.number;
    this.isStartRecorded = options.isStartRecorded;
    this.isPlaced = options.isPlaced;
    this.isMaybeThere = options.isPlaced;
    this.#clock = this.#watched();
    this.#offer = options.place.nextOffer();
    options.place.attempts.set(this.#id, this);
    options.place.give(this);
  }

  /** Of the node that carries it out. */
  get replicaId(): number {
    return this.#options.place.replicaId;
  }

  /** What the node is told. */
  readonly assignment = (): StepAssignment => {
    const { workflowId, runId, operation, lastHeartbeat } = this.#options;
    const elapsedMs = Math.floor(this.#options.elapsedMs());
    const name = { workflowId, runId, key: operation.key, attempt: this.number };
    return { ...name, offer: this.#offer, elapsedMs, lastHeartbeat, isPlaced: this.isPlaced };
  };

  /** Its node is gone, or was never reached. Nothing follows while it could still begin there: its connection alone may have broken. */
  readonly lost = (): void => {
    if (!this.isMaybeThere) {
      this.#end({ type: "notBegun", why: "unable" }, 0);
      return;
    }
    const { scheduler } = this.#options;
    const leftMs = this.mayBeginUntil - scheduler.now();
    if (leftMs < 0) this.#end({ type: "lost" }, 0);
    else if (!this.#hasEnded && this.#arriving === null) {
      this.#arriving = scheduler.setTimeout(() => {
        this.#end({ type: "lost" }, 0);
      }, leftMs + 1);
    }
  };

  /** Takes what the node says of this step; what it says of earlier attempts, or of earlier offers, is of no interest. */
  reported({ attempt, offer, what, tookMs }: StepReport): void {
    if (this.#hasEnded || attempt !== this.number || offer !== this.#offer) return;
    const { place, scheduler } = this.#options;
    if (what.type !== "notBegun") place.window.served();
    else if (what.why === "late") place.window.late(place.count, scheduler.now());
    if (what.type === "lasts") this.#options.owner.remoteLongRunning(this);
    else if (what.type !== "heartbeat") this.#end(what, tookMs);
    else {
      this.#clock?.beat();
      this.#options.owner.remoteHeartbeat(this, what.details);
    }
  }

  /** Whatever comes of it is of no use any more. The node sees why in its own log. */
  abandon(): void {
    this.#over();
  }

  get #id(): string {
    const { runId, operation } = this.#options;
    return attemptId({ runId, key: operation.key });
  }

  #watched(): AttemptClock | null {
    const { work, elapsedMs, scheduler } = this.#options;
    const { timeoutMs, totalTimeoutMs, heartbeatTimeoutMs } = work;
    if (timeoutMs === null && totalTimeoutMs === null && heartbeatTimeoutMs === null) return null;
    const longer = (ms: number | null): number | null => (ms === null ? null : ms + GRACE_MS);
    const bounds = {
      timeoutMs: longer(timeoutMs),
      totalMs: longer(totalLeftMs(work, elapsedMs())),
      // Not every heartbeat is told.
      heartbeatMs: longer(heartbeatTimeoutMs === null ? null : 1.5 * heartbeatTimeoutMs),
    };
    return new AttemptClock(scheduler, bounds, (bound) => {
      this.#outOfTime(bound);
    });
  }

  #outOfTime(bound: ClockBound): void {
    const { operation, work } = this.#options;
    const { name: stepName } = operation;
    const { timeoutMs, heartbeatTimeoutMs } = work;
    const isTotal = bound === "total";
    const error =
      bound === "heartbeat"
        ? new HeartbeatTimeoutError({ stepName, timeoutMs: heartbeatTimeoutMs ?? 0 })
        : new StepTimeoutError({ stepName, timeoutMs: timeoutMs ?? 0 });
    this.#end(
      { type: "outOfTime", error: isTotal ? totalTimeout(stepName, work) : error, isTotal },
      0,
    );
  }

  #end(end: RemoteAttemptEnd, tookMs: number): void {
    if (this.#hasEnded) return;
    this.#over();
    this.#options.owner.remoteEnded(this, end, tookMs);
  }

  #over(): void {
    this.#hasEnded = true;
    this.#clock?.stop();
    const { place, scheduler } = this.#options;
    if (this.#arriving !== null) scheduler.clearTimeout(this.#arriving);
    this.#arriving = null;
    if (place.attempts.get(this.#id) === this) place.attempts.delete(this.#id);
  }
}

/** Of a step: it has one attempt under way at a time. */
export function attemptId({ runId, key }: Pick<AttemptName, "runId" | "key">): string {
  return Buffer.from(runId.buffer, runId.byteOffset, runId.length).toString("latin1") + key;
}
