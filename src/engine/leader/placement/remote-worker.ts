/**
 * Another node as the leader sees it: its capacity, the attempts assigned to it, and the window
 * that limits them.
 *
 * One request is in flight at a time; later attempts go with the next. An unacknowledged request is
 * resent, which is safe because a worker starts an attempt once.
 *
 * No step may start after the leader's lease, however late the request arrives, because another
 * leader may be running it by then. The two nodes share no clock, so:
 * 1. Each response carries a *lease token*, a reading of the worker's clock.
 * 2. The leader sends the token back, with the time since it arrived plus the lease that is left.
 * 3. The worker adds that duration to the reading, which gives it a deadline on its own clock.
 */

import type { RunRef } from "../../../model/commands/command.ts";
import {
  type AssignmentsAnswer,
  type AttemptName,
  decodeAssignmentsAnswer,
  encodeStepAssignments,
  type ReportedEnd,
  type StepAssignment,
  type StepReport,
} from "../../../model/commands/step-messages.ts";
import type { Logger } from "../../../util/base/logger.ts";
import { hexOfId } from "../../../util/bytes/slab.ts";
import type { Scheduler, TimerHandle } from "../../../util/system/scheduler.ts";
import { AttemptClock, timeoutError, totalLeftMs } from "../../attempt/step-attempt.ts";
import type { Operation, StepWork } from "../../execution/operations/operation.ts";
import { NO_TIMEOUTS, type StepTimeouts } from "../../execution/operations/step-timeouts.ts";
import type { StepLink } from "./step-link.ts";
import type { StepWorker } from "./workers.ts";

export interface RemoteWorkerOptions {
  readonly nodeId: string;
  readonly replicaId: number;
  readonly group: number;
  readonly term: number;
  readonly leaderId: () => number;
  readonly link: StepLink;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly payloadBytesMax: number;
  readonly appliedIndex: () => number;
  /**
   * Returns the time in which an assigned step may start, in ms: at most what is left of the leader
   * lease.
   */
  readonly leaseLeftMs: () => number;
  /**
   * Called when the worker's availability has changed or become known, so that the waiting steps
   * are offered again.
   */
  readonly onNews: () => void;
}

/** Lifetime of a lease token, in ms. It is limited because clocks drift. */
const LEASE_TOKEN_MS = 10_000;
/**
 * Poll interval for a worker that accepts no steps, in ms. It doubles from the minimum to the
 * maximum.
 */
const POLL_MIN_MS = 100;
const POLL_MAX_MS = 2000;
/** Interval between liveness checks of a worker that has steps, in ms. */
const LIVENESS_CHECK_MS = 1000;
/** Delay before a failed request is resent, in ms; the second applies to an unreachable worker. */
const RETRY_MS = 20;
const UNREACHABLE_RETRY_MS = 100;
/** Size limit of one request, unless a single step needs more. */
const MESSAGE_BYTES = 1_048_576;
/** Approximate size of an assignment without its heartbeat. */
const STEP_BYTES = 256;

/**
 * A reading of the worker's clock. The leader does not interpret the bytes, and only sends them
 * back.
 */
interface LeaseToken {
  readonly bytes: Uint8Array;
  /** Arrival time on this node's monotonic clock, in ms. */
  readonly cameAt: number;
  /** Round-trip time of the request that fetched the token, in ms. */
  readonly wayMs: number;
}

const NO_LEASE_TOKEN: LeaseToken = { bytes: new Uint8Array(0), cameAt: -Infinity, wayMs: Infinity };

/**
 * Sends assignments to one node, and learns its capacity, labels and restarts from the responses.
 */
export class RemoteWorker implements StepWorker {
  readonly isHere: boolean = false;
  count = 0;
  readonly #options: RemoteWorkerOptions;
  /** Assigned attempts, by {@link attemptId}. */
  readonly attempts: Map<string, RemoteAttempt> = new Map();
  #waiting: RemoteAttempt[] = [];
  #lastAnswer: AssignmentsAnswer | null = null;
  readonly window: AssignmentWindow = new AssignmentWindow();
  /**
   * The recent token with the shortest round trip, because a token's time in transit shortens the
   * worker's deadline.
   */
  #leaseToken = NO_LEASE_TOKEN;
  #state: "unknown" | "open" | "away" = "unknown";
  #isSending = false;
  #offers = 0;
  #pollMs = POLL_MIN_MS / 2;
  #pollAt = -Infinity;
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

  /** Whether the worker accepts steps at all, even if it is full. */
  get isOpen(): boolean {
    return this.#state === "open" && !this.isDraining;
  }

  get isDraining(): boolean {
    return this.#lastAnswer?.isDraining === true;
  }

  /**
   * True for a short time after the worker was too slow to start even a single attempt. It gets no
   * attempts meanwhile.
   */
  get isPaused(): boolean {
    return this.window.isPaused(this.#options.scheduler.now());
  }

  /** True until the worker has reported whether it accepts steps. */
  get isUnknown(): boolean {
    return this.#state === "unknown";
  }

  get hasCapacity(): boolean {
    const now = this.#options.scheduler.now();
    const isAble = this.isOpen && this.window.hasCapacity(this.count, now);
    return isAble && this.count < (this.#lastAnswer?.concurrency ?? Infinity);
  }

  hasLabel(label: string): boolean {
    return label === `node:${this.nodeId}` || this.#lastAnswer?.labels.includes(label) === true;
  }

  /**
   * Sends a request, if one is due, to learn whether an unavailable worker is back or a busy one
   * has restarted. Returns false for an idle, available worker, which needs no polling.
   */
  poll(): boolean {
    const isBusy = this.isOpen && this.attempts.size > 0;
    if (this.isOpen && !isBusy) return false;
    const now = this.#options.scheduler.now();
    if (now >= this.#pollAt) {
      this.#pollMs = isBusy ? POLL_MIN_MS : Math.min(2 * this.#pollMs, POLL_MAX_MS);
      this.#pollAt = now + (isBusy ? LIVENESS_CHECK_MS : this.#pollMs);
      this.sendAssignments();
    }
    return true;
  }

  /**
   * Called when the worker asks whether it may stop. Returns true if it must stay: it has attempts,
   * or an assignment may be on its way because no response has shown its drain yet. In that case a
   * request is sent to fetch such a response.
   */
  signingOff(): boolean {
    if (this.isOpen) this.sendAssignments();
    return this.isOpen || this.attempts.size > 0;
  }

  /**
   * Numbers an assignment. A refused attempt may be assigned here again, and the number tells which
   * *offer* a report is about.
   */
  nextOffer(): number {
    this.#offers += 1;
    return this.#offers;
  }

  assign(attempt: RemoteAttempt): void {
    this.#waiting.push(attempt);
    // The node may have left the cluster since it was chosen, for example while the attempt's start
    // was being recorded. The loss is reported in a microtask, because the task does not have its
    // attempt object yet.
    if (this.#isOver) queueMicrotask(() => this.#loseAttempts());
    else this.sendAssignments();
  }

  /**
   * Sends the waiting assignments. Without any, or without a fresh lease token, an empty request
   * fetches a token and the worker's status.
   */
  sendAssignments(): void {
    if (this.#isSending || this.#isOver) return;
    this.#isSending = true;
    void this.#sendLoop();
  }

  /**
   * Called when the worker is gone. Attempts that it may have received are lost; the others never
   * started.
   */
  lose(): void {
    this.#state = "away";
    this.#leaseToken = NO_LEASE_TOKEN;
    this.#pollMs = POLL_MIN_MS / 2;
    this.#loseAttempts();
  }

  /** Stops sending, because the term has ended or the node is no longer a member. */
  end(): void {
    this.#isOver = true;
    this.#waiting = [];
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  async #sendLoop(): Promise<void> {
    // Batch the attempts that are assigned in the same iteration of the event loop.
    await new Promise<void>((resolve) => this.#options.scheduler.setImmediate(resolve));
    let isAgain = true;
    while (isAgain && !this.#isOver) isAgain = (await this.#send()) && this.#waiting.length > 0;
    this.#isSending = false;
    if (this.#waiting.length > 0) this.#scheduleRetry();
  }

  /** Sends one request. Returns false if the next one should not follow immediately. */
  async #send(): Promise<boolean> {
    const { link, scheduler, replicaId } = this.#options;
    // Unsent attempts are taken back from a draining worker. It might stop before it could refuse
    // them, which would leave their outcome unknown.
    if (this.#lastAnswer?.isDraining) this.#loseAttempts(({ isMaybeThere }) => !isMaybeThere);
    // The clock is read before the lease, so that a pause of the process in between shortens the
    // worker's deadline and cannot extend it.
    const sentAt = scheduler.now();
    const leaseLeftMs = this.#options.leaseLeftMs();
    const tokenAgeMs = sentAt - this.#leaseToken.cameAt;
    const isFresh = tokenAgeMs <= LEASE_TOKEN_MS;
    // No step may start without a lease. The request is retried shortly.
    if (isFresh && leaseLeftMs <= 0) return false;
    const attempts = isFresh ? this.#take() : [];
    const payload = this.#encode(attempts, isFresh ? tokenAgeMs + leaseLeftMs : 0);
    const isNew = attempts.filter(({ isMaybeThere }) => !isMaybeThere);
    const mayStartUntil = sentAt + leaseLeftMs;
    for (const attempt of attempts) {
      attempt.isMaybeThere = true;
      attempt.mayStartUntil = mayStartUntil;
    }
    const answer = await link.request(replicaId, "steps", payload);
    if (this.#isOver) return false;
    if (answer.type === "answered") {
      for (const attempt of attempts) attempt.isDelivered = true;
      return this.#answered(answer.payload, sentAt);
    }
    if (answer.type !== "unclear") {
      for (const attempt of isNew) attempt.isMaybeThere = false;
      this.#state = "away";
    }
    // The request has failed, so its attempts return to the front of the queue to be resent.
    this.#waiting = this.#pending([...attempts, ...this.#waiting]);
    if (this.#state !== "open") this.#loseAttempts(({ isMaybeThere }) => !isMaybeThere);
    this.#options.onNews();
    return false;
  }

  #encode(attempts: readonly RemoteAttempt[], leaseLeftMs: number): Uint8Array {
    const { group, term, leaderId, replicaId, appliedIndex } = this.#options;
    return encodeStepAssignments({
      group,
      term,
      replicaId,
      leaderId: leaderId(),
      appliedIndex: appliedIndex(),
      quote: this.#leaseToken.bytes,
      contactLeftMs: Math.max(0, leaseLeftMs),
      steps: attempts.map((attempt) => attempt.assignment()),
    });
  }

  #answered(payload: Uint8Array, sentAt: number): boolean {
    const before = this.#lastAnswer;
    const wasOpen = this.isOpen;
    try {
      this.#lastAnswer = decodeAssignmentsAnswer(payload);
    } catch (error) {
      const { nodeId, logger } = this.#options;
      logger.warn({ nodeId, err: error }, "a worker sent a malformed response");
      return false;
    }
    this.#state = "open";
    const isSame = before === null || Buffer.compare(before.life, this.#lastAnswer.life) === 0;
    if (before === null || !isSame) this.#checkLimit(this.#lastAnswer);
    const now = this.#options.scheduler.now();
    const { quote: bytes } = this.#lastAnswer;
    const { wayMs, cameAt } = this.#leaseToken;
    if (!isSame || now - sentAt <= wayMs || now - cameAt > LEASE_TOKEN_MS / 2) {
      this.#leaseToken = { bytes, cameAt: now, wayMs: now - sentAt };
    }
    // Another boot id (`life`) means that the worker has restarted, so the attempts of its previous
    // process are lost.
    if (!isSame) this.#loseAttempts();
    if (!wasOpen || !isSame) this.#options.onNews();
    return true;
  }

  #checkLimit({ payloadBytesMax }: AssignmentsAnswer): void {
    const { nodeId: peer, payloadBytesMax: leaderPayloadBytesMax, logger } = this.#options;
    if (payloadBytesMax === leaderPayloadBytesMax) return;
    logger.warn(
      { peer, payloadBytesMax, leaderPayloadBytesMax },
      "a node has another payloadBytesMax than the leader, so a large value may be refused on one and accepted on the other; set the same on every node",
    );
  }

  /** Takes the attempts that fit into one request; a large step goes alone. */
  #take(): RemoteAttempt[] {
    const waiting = this.#pending(this.#waiting);
    let bytes = 0;
    const end = waiting.findIndex((attempt, at) => {
      bytes += STEP_BYTES + (attempt.lastHeartbeat?.length ?? 0);
      return at > 0 && bytes > MESSAGE_BYTES;
    });
    const taken = end < 0 ? waiting : waiting.slice(0, end);
    this.#waiting = waiting.slice(taken.length);
    return taken;
  }

  /** Leaves out the attempts that were lost or abandoned while they waited. */
  #pending(attempts: readonly RemoteAttempt[]): RemoteAttempt[] {
    return attempts.filter((attempt) => this.attempts.get(attempt.id) === attempt);
  }

  #loseAttempts(isLost: (attempt: RemoteAttempt) => boolean = () => true): void {
    const lost = [...this.attempts].filter(([, attempt]) => isLost(attempt));
    for (const [key] of lost) this.attempts.delete(key);
    this.#waiting = this.#pending(this.#waiting);
    for (const [, attempt] of lost) attempt.lost();
  }

  #scheduleRetry(): void {
    if (this.#timer !== null || this.#isOver) return;
    const againMs = this.#state === "away" ? UNREACHABLE_RETRY_MS : RETRY_MS;
    this.#timer = this.#options.scheduler.setTimeout(() => {
      this.#timer = null;
      this.sendAssignments();
    }, againMs);
  }
}

/**
 * Refusals within this time halve the window only once, because one busy moment makes a worker
 * refuse many attempts. In ms.
 */
const SHRINK_INTERVAL_MS = 100;
/** How long a worker that could not start even one attempt gets none, in ms. */
const PAUSE_MS = 250;

/**
 * Limits the number of concurrent attempts on one worker. The window halves when the worker is too
 * busy to start an attempt in time, and grows as it makes progress. A worker that could not start
 * even one attempt gets none for a while. Times are monotonic, in ms.
 */
export class AssignmentWindow {
  #size = Infinity;
  #shrunkAt = -Infinity;
  #pausedUntil = -Infinity;

  /** Whether the worker can take one more attempt in addition to its `count`. */
  hasCapacity(count: number, now: number): boolean {
    return count < this.#size && !this.isPaused(now);
  }

  /** Whether the worker gets no attempts for now; other workers are used instead. */
  isPaused(now: number): boolean {
    return now < this.#pausedUntil;
  }

  /** Widens the window when the worker reports on an attempt that it has started. */
  served(): void {
    this.#size += 1;
  }

  /**
   * Halves the window when the worker was too late to start an attempt. `count` is its number of
   * attempts, including that attempt.
   */
  late(count: number, now: number): void {
    if (now - this.#shrunkAt < SHRINK_INTERVAL_MS) return;
    this.#shrunkAt = now;
    if (count <= 1) this.#pausedUntil = now + PAUSE_MS;
    this.#size = Math.max(1, Math.floor(Math.min(count, this.#size) / 2));
  }
}

/** The result of a remote attempt. `lost`: it may have ended, but no report will come. */
export type RemoteAttemptEnd =
  | Exclude<ReportedEnd, { readonly type: "heartbeat" | "lasts" }>
  | { readonly type: "lost" }
  /** The attempt timed out and the worker did not report that in time. */
  | { readonly type: "outOfTime"; readonly error: Error; readonly isTotal: boolean };

/** Receives the progress and the result of a remote attempt. */
export interface RemoteAttemptOwner {
  /**
   * Called when the step's function has sent a heartbeat. `details` are its encoded progress, which
   * a later attempt can resume from.
   */
  remoteHeartbeat(attempt: RemoteAttempt, details: Uint8Array): void;
  remoteEnded(attempt: RemoteAttempt, end: RemoteAttemptEnd, tookMs: number): void;
}

interface RemoteAttemptOptions extends RunRef {
  readonly number: number;
  /** True if the attempt's start is in the log. */
  readonly isStartRecorded: boolean;
  /**
   * True if the worker is already running the attempt, for an earlier leader or because this leader
   * has handed over its own (long-attempts.ts). The worker must not start it again.
   */
  readonly isContinued: boolean;
  readonly worker: RemoteWorker;
  readonly operation: Pick<Operation, "key" | "name">;
  readonly work: StepWork;
  /** Returns the time that has counted towards the step's total timeout, in ms. */
  readonly elapsedMs: () => number;
  /**
   * Encoded details of the step's last heartbeat, from which this attempt can resume; null if there
   * was none.
   */
  readonly lastHeartbeat: Uint8Array | null;
  readonly scheduler: Scheduler;
  readonly owner: RemoteAttemptOwner;
}

/**
 * How much longer the leader waits than the worker's own timeouts, in ms, so that the worker's
 * report normally arrives first.
 */
const GRACE_MS = 2000;

/**
 * An attempt that runs on a worker, as the leader sees it. The worker enforces the timeouts,
 * decides on a retry, and reports the result. The leader waits a little longer than those timeouts,
 * in case the worker hangs.
 *
 * Invariant: the attempt ends once; later reports have no effect.
 */
export class RemoteAttempt {
  readonly number: number;
  readonly isStartRecorded: boolean;
  /**
   * True once the leader has proposed to record the attempt's worker, which makes the next leader
   * wait for it there.
   */
  isWorkerRecorded: boolean;
  /**
   * Time of the assignment on this node's monotonic clock. The task records the worker once the
   * attempt is old enough.
   */
  readonly assignedAt: number;
  readonly id: string;
  readonly lastHeartbeat: Uint8Array | null;
  /**
   * True if the worker may have received the assignment. If the worker is then lost, the attempt's
   * outcome is unknown.
   */
  isMaybeThere: boolean;
  /**
   * True once the worker has acknowledged the assignment. `ProgressWatch` reports attempts for
   * which that takes too long.
   */
  isDelivered = false;
  /**
   * Latest time at which the worker may start it, however late the request arrives, on this node's
   * monotonic clock.
   */
  mayStartUntil: number = -Infinity;
  readonly #options: RemoteAttemptOptions;
  readonly #clock: AttemptClock | null;
  /**
   * The number from `nextOffer`, by which `reported` ignores reports on an earlier assignment of
   * the same attempt.
   */
  readonly #offer: number;
  /**
   * Delays the report of a loss until `mayStartUntil`, so that this attempt cannot start after its
   * successor.
   */
  #lostTimer: TimerHandle | null = null;
  #hasEnded = false;

  constructor(options: RemoteAttemptOptions) {
    this.#options = options;
    this.id = attemptId({ runId: options.runId, key: options.operation.key });
    this.lastHeartbeat = options.lastHeartbeat;
    this.number = options.number;
    this.isStartRecorded = options.isStartRecorded;
    this.isWorkerRecorded = options.isContinued;
    this.isMaybeThere = options.isContinued;
    this.assignedAt = options.scheduler.now();
    this.#clock = this.#createClock();
    this.#offer = options.worker.nextOffer();
    options.worker.attempts.set(this.id, this);
    options.worker.assign(this);
  }

  get replicaId(): number {
    return this.#options.worker.replicaId;
  }

  assignment(): StepAssignment {
    const { workflowId, runId, operation, lastHeartbeat } = this.#options;
    return {
      workflowId,
      runId,
      key: operation.key,
      attempt: this.number,
      offer: this.#offer,
      elapsedMs: Math.floor(this.#options.elapsedMs()),
      lastHeartbeat,
      isPlaced: this.#options.isContinued,
    };
  }

  /**
   * Called when the worker is gone or was never reached. Waits until the attempt can no longer
   * start there, because only the connection may have failed.
   */
  lost(): void {
    if (!this.isMaybeThere) {
      this.#end({ type: "notBegun", why: "unable" }, 0);
      return;
    }
    const { scheduler } = this.#options;
    const leftMs = this.mayStartUntil - scheduler.now();
    if (leftMs < 0) this.#end({ type: "lost" }, 0);
    else if (!this.#hasEnded && this.#lostTimer === null) {
      this.#lostTimer = scheduler.setTimeout(() => {
        this.#end({ type: "lost" }, 0);
      }, leftMs + 1);
    }
  }

  /** Handles the worker's report on this step. Ignores reports on earlier attempts or offers. */
  reported({ attempt, offer, what, tookMs }: StepReport): void {
    if (this.#hasEnded || attempt !== this.number || offer !== this.#offer) return;
    const { worker, scheduler } = this.#options;
    if (what.type !== "notBegun") worker.window.served();
    else if (what.why === "late") worker.window.late(worker.count, scheduler.now());
    // "lasts" reports a long-running attempt. Only workers of 0.7.0 send it; this leader
    // measures the age itself.
    if (what.type === "lasts") return;
    if (what.type !== "heartbeat") this.#end(what, tookMs);
    else {
      this.#clock?.beat();
      this.#options.owner.remoteHeartbeat(this, what.details);
    }
  }

  /**
   * Discards the attempt's result. No message is sent, because the worker sees in its own log that
   * the step or the term has ended.
   */
  abandon(): void {
    this.#cleanUp();
  }

  #createClock(): AttemptClock | null {
    const { work, elapsedMs, scheduler } = this.#options;
    const { timeouts } = work.settings;
    if (timeouts === NO_TIMEOUTS) return null;
    const { attemptMs, heartbeatMs } = timeouts;
    const longer = (ms: number | null): number | null => (ms === null ? null : ms + GRACE_MS);
    const extended = {
      attemptMs: longer(attemptMs),
      // The worker reports heartbeats at most twice per timeout, so the leader's view may be half a
      // timeout behind.
      heartbeatMs: longer(heartbeatMs === null ? null : 1.5 * heartbeatMs),
    };
    const leftMs = longer(totalLeftMs(work, elapsedMs()));
    return new AttemptClock(scheduler, extended, leftMs, this.#outOfTime.bind(this));
  }

  #outOfTime(expired: keyof StepTimeouts): void {
    const { operation, work } = this.#options;
    const error = timeoutError(operation.name, work, expired);
    this.#end({ type: "outOfTime", error, isTotal: expired === "totalMs" }, 0);
  }

  #end(end: RemoteAttemptEnd, tookMs: number): void {
    if (this.#hasEnded) return;
    this.#cleanUp();
    this.#options.owner.remoteEnded(this, end, tookMs);
  }

  #cleanUp(): void {
    this.#hasEnded = true;
    this.#clock?.stop();
    const { worker, scheduler } = this.#options;
    if (this.#lostTimer !== null) scheduler.clearTimeout(this.#lostTimer);
    this.#lostTimer = null;
    if (worker.attempts.get(this.id) === this) worker.attempts.delete(this.id);
  }
}

/**
 * Identifies an attempt in flight across runs. The attempt number is left out, because a step has
 * one attempt in flight at a time.
 */
export function attemptId({ runId, key }: Pick<AttemptName, "runId" | "key">): string {
  return hexOfId(runId) + key;
}
