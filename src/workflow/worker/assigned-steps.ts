/**
 * AssignedSteps carries out attempts of steps for a leader on another node. Every node has the functions of all pending steps, because
 * every node runs the functions of the runs; so there is nothing to register.
 *
 * Invariants: the function of an attempt is called once at most; never after the leader's contact with a majority may have ended, nor
 * after a later term is known, nor when the state says that the attempt is over. What has begun outlives its leader: the next one waits for
 * it when the log says that it runs here, and else begins it again, which the log says too.
 */
import { CancelledError, NotLeaderError, RunClosedError } from "../../errors/index.ts";
import type { ActiveRun } from "../../machine/effects.ts";
import {
  decodeStepAssignments,
  encodeAssignmentsAnswer,
  encodeStepReports,
  type ReportedEnd,
  type StepAssignment,
  type StepAssignments,
  type StepReport,
} from "../../model/step-messages.ts";
import { ChurnMap } from "../../util/churn-map.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import type { RunSlot } from "../dispatch/run-slot.ts";
import type { StepLink } from "../dispatch/step-link.ts";
import type { OwnAttempt } from "../dispatch/step-task.ts";
import type { WorkerSettings } from "../dispatch/workers.ts";
import type { TurnWork } from "../execution/executor-host.ts";
import {
  type AskingLeader,
  AssignedAttempt,
  type AttemptDependencies,
} from "./assigned-attempt.ts";

/** What it stands on. */
interface AssignedStepsOptions extends AttemptDependencies {
  readonly self: WorkerSettings;
  readonly link: StepLink;
  /** Random bytes of this process. */
  readonly life: Uint8Array;
  /** For work that nobody waits for. */
  readonly housekeeping: Scheduler;
  /** The replica of this node, while it leads. */
  readonly replicaId: () => number;
  /** Resolves when everything through an index is applied here. */
  readonly appliedThrough: (index: number) => Promise<void>;
  /** The slot of an active run, which is brought into memory; undefined when there is none. */
  readonly slotOf: (workflowId: string) => RunSlot | undefined;
  /** An active run as the state has it; undefined when there is none. */
  readonly activeRun: (workflowId: string) => ActiveRun | undefined;
  /** Calls back in a macrotask that belongs to the run. */
  readonly inTurn: (slot: RunSlot, work: () => void) => void;
  /** The function of a step is called in this turn. */
  readonly called: (key: string) => void;
}

/** Attempts are looked at so often, in ms. */
const CHECK_INTERVAL_MS = 100;
/** What is over is remembered for so long, in ms: no assignment of before can begin by then. */
const REMEMBERED_MS = 1000;
/** A node that has heard of no leader for so long does nothing for the one before, in ms. */
const LEADERLESS_MS = 1500;
/** A node that closes waits so long for its leader to hear what it gives back, in ms. */
const TELLING_MS = 500;
const UNKNOWN: ReportedEnd = { type: "gone", why: "unknown" };
const NOT_AWAITED = { what: "The operation", reason: "" };

/** What a leader is told of an attempt. */
interface Said {
  readonly what: ReportedEnd;
  readonly tookMs: number;
}

/** What this node does for leaders elsewhere. */
export class AssignedSteps {
  readonly #options: AssignedStepsOptions;
  readonly #leaseTokens: LeaseTokens;
  readonly #attempts = new AttemptTable();
  #reporter: StepReporter | null = null;
  /** Newest term that is known here, and who leads in it; 0 for nobody. */
  #term = 0;
  #leaderId = 0;
  /** How many want that nothing is taken. */
  #drains = 0;
  #looking: TimerHandle | null = null;
  #leaderless: TimerHandle | null = null;
  #onDrained: (() => void)[] = [];
  /** `telling`: what is given back is still told; `over`: nothing is taken, nor told. */
  #stopped: "no" | "telling" | "over" = "no";
  /** Attempts that have not ended. */
  count = 0;

  constructor(options: AssignedStepsOptions) {
    this.#options = options;
    this.#leaseTokens = new LeaseTokens(options.life, options.scheduler);
  }

  /** Attempts that it knows of, over or not. */
  get remembered(): number {
    return this.#attempts.size;
  }

  /** Takes assignments and answers them. @throws {MalformedBytesError} */
  assigned(payload: Uint8Array): Uint8Array {
    const assignments = decodeStepAssignments(payload);
    const untilMs = this.#leaseTokens.untilOf(assignments);
    for (const step of assignments.steps) this.#take(step, assignments, untilMs);
    const { self, life } = this.#options;
    return encodeAssignmentsAnswer({
      quote: this.#leaseTokens.next(),
      life,
      labels: self.labels,
      concurrency: self.stepConcurrency === Infinity ? null : self.stepConcurrency,
      isDraining: this.#drains > 0,
    });
  }

  /** Goes on with an attempt that this node has begun as the leader, whoever leads next. */
  carryOn(own: OwnAttempt): void {
    const replicaId = this.#options.replicaId();
    const leader = { term: own.term, leaderId: replicaId, replicaId };
    this.#attemptOf(own.assignment, { leader, untilMs: Infinity }).carryOn(own);
  }

  /** Somebody leads, or nobody does that this node knows of. */
  ledBy({ term, leaderReplicaId }: { term: number; leaderReplicaId: number }): void {
    const { scheduler } = this.#options;
    if (this.#leaderless !== null) scheduler.clearTimeout(this.#leaderless);
    this.#leaderless = null;
    if (leaderReplicaId === 0 && this.#attempts.size > 0 && this.#stopped === "no") {
      this.#leaderless = scheduler.setTimeout(() => {
        this.#leaderless = null;
        this.#giveBackAll(this.#deposed());
      }, LEADERLESS_MS);
    }
    if (leaderReplicaId === 0 && term === this.#term) this.#steppedDown();
    const isSame = leaderReplicaId === this.#leaderId && term === this.#term;
    this.#term = Math.max(term, this.#term);
    if (leaderReplicaId === 0 || isSame) return;
    this.#leaderId = leaderReplicaId;
    if (this.#reporter !== null && this.#reporter.leaderId !== leaderReplicaId) {
      this.#reporter.end();
      this.#reporter = null;
    }
    for (const attempt of this.#attempts) {
      if (attempt.leader.term >= term || attempt.hasBegun) continue;
      this.#attempts.forget(attempt);
      attempt.over(this.#deposed());
    }
  }

  /** A turn of a run has drained: what its function does not wait for any more is of no use. */
  turned(slot: RunSlot, { released }: TurnWork): void {
    if (this.#attempts.size === 0) return;
    for (const { key, scope } of released) {
      const attempt = this.#attempts.get(slot.runId, key);
      attempt?.over(scope.cancelledBy ?? new CancelledError(NOT_AWAITED));
    }
  }

  /** The state says that an attempt begins: an earlier one is over. */
  attemptStarted(run: ActiveRun, key: string, attempt: number): void {
    if (this.#attempts.size === 0) return;
    const known = this.#attempts.get(run.runId, key);
    if (known !== undefined && known.assignment.attempt < attempt) known.over(this.#deposed());
  }

  /** The state has what became of an attempt: if that is still under way, its leader has given it up. */
  attemptOver(run: ActiveRun, key: string, attempt: number = Infinity): void {
    if (this.#attempts.size === 0) return;
    const known = this.#attempts.get(run.runId, key);
    if (known !== undefined && known.assignment.attempt <= attempt) known.over(this.#deposed());
  }

  /** A run has ended. */
  runEnded(run: ActiveRun, status: string): void {
    if (this.#attempts.size === 0) return;
    for (const attempt of this.#attempts.ofRun(run.runId)) {
      attempt.over(new RunClosedError({ workflowId: run.workflowId, status }));
    }
  }

  /** The state is about to be another one: whatever was done for it is given back. */
  clear(): void {
    this.#giveBackAll(this.#deposed());
  }

  /** The state is another one now. Of what was decided in between no event tells: what it does not wait for is over. */
  loaded(): void {
    for (const attempt of this.#attempts) {
      if (!this.#isAwaited(attempt)) attempt.over(this.#deposed());
    }
  }

  /** Takes nothing more, until `goOn` was called as often, and calls back when nothing is under way. */
  drain(onDrained: () => void): void {
    this.#drains += 1;
    this.#onDrained.push(onDrained);
    this.#checkDrained();
  }

  /** Takes one `drain` back. */
  goOn(): void {
    this.#drains -= 1;
  }

  /** Gives back what is under way, and waits until the leader knows, or cannot be told. */
  async stop(reason: Error): Promise<void> {
    this.#drains += 1;
    this.#stopped = "telling";
    this.#giveBackAll(reason);
    const { scheduler, housekeeping } = this.#options;
    if (this.#looking !== null) housekeeping.clearTimeout(this.#looking);
    if (this.#leaderless !== null) scheduler.clearTimeout(this.#leaderless);
    this.#looking = null;
    this.#leaderless = null;
    if (this.#reporter !== null) {
      const timer = scheduler.setTimeout(() => {
        this.#reporter?.end();
      }, TELLING_MS);
      await this.#reporter.told();
      scheduler.clearTimeout(timer);
    }
    this.#stopped = "over";
    this.#reporter?.end();
  }

  // ---- inside

  /** Whether the state has the step of an attempt as one that is under way, so that a leader may still ask for it. */
  #isAwaited({ assignment: { workflowId, runId, key, attempt } }: AssignedAttempt): boolean {
    const run = this.#options.activeRun(workflowId);
    if (run === undefined || Buffer.compare(run.runId, runId) !== 0) return false;
    const known = run.pending(key);
    return known !== undefined && known.attempt < attempt;
  }

  #attemptOf(
    assignment: StepAssignment,
    { leader, untilMs }: { readonly leader: AskingLeader; readonly untilMs: number },
  ): AssignedAttempt {
    this.#attempts.get(assignment.runId, assignment.key)?.over(this.#deposed());
    const attempt = new AssignedAttempt({
      dependencies: this.#options,
      assignment,
      leader,
      untilMs,
      tell: (told, what, tookMs) => {
        this.#tell(told, { what, tookMs });
      },
      ended: () => {
        this.count -= 1;
        this.#checkDrained();
      },
    });
    this.count += 1;
    this.#attempts.add(attempt);
    this.#look();
    return attempt;
  }

  #take(step: StepAssignment, from: StepAssignments, untilMs: number): void {
    // The leader hears that this node is gone.
    if (this.#stopped === "over") return;
    const known = this.#attempts.get(step.runId, step.key);
    if (known?.isNewerThan(step, from.term) === true) return;
    if (step.isPlaced) {
      if (known?.assignment.attempt === step.attempt) known.goOnFor(from, step);
      else this.#report(from, step, { what: UNKNOWN, tookMs: 0 });
      return;
    }
    if (known?.isOf(step, from.term) === true) {
      known.tellAgain();
      return;
    }
    const attempt = this.#attemptOf(step, { leader: from, untilMs });
    const isFull = this.count > this.#options.self.stepConcurrency;
    if (this.#drains > 0) attempt.refuse("draining");
    else if (isFull) attempt.refuse("full");
    else void this.#prepare(attempt, from.appliedIndex);
  }

  /** Waits until the run's function stands where it stands at the leader. */
  async #prepare(attempt: AssignedAttempt, appliedIndex: number): Promise<void> {
    await this.#options.appliedThrough(appliedIndex);
    if (attempt.hasEnded) return;
    const { workflowId, runId } = attempt.assignment;
    const slot = this.#options.slotOf(workflowId);
    if (slot === undefined || Buffer.compare(slot.runId, runId) !== 0) attempt.refuse("unable");
    else this.#beginSettled(attempt, slot);
  }

  /** Begins an attempt when its function has consumed all that is applied: what the step was called for may be over. */
  #beginSettled(attempt: AssignedAttempt, slot: RunSlot): void {
    slot.whenSettled(() => {
      if (attempt.hasEnded) return;
      this.#options.inTurn(slot, () => {
        if (attempt.hasEnded) return;
        if (slot.isSettled()) this.#begin(attempt, slot);
        else this.#beginSettled(attempt, slot);
      });
    });
  }

  #begin(attempt: AssignedAttempt, slot: RunSlot): void {
    const { key, workflowId, attempt: number } = attempt.assignment;
    const { executor, run } = slot;
    const operation = executor?.state === "idle" ? executor.operations.get(key) : undefined;
    const known = run.pending(key);
    const newest = Math.max(known?.attempt ?? 0, (known?.progress?.startedAttempt ?? 0) - 1);
    if (attempt.leader.term < this.#term || attempt.isLate) attempt.refuse("late");
    else if (newest >= number) attempt.refuse("over");
    else if (this.#options.slotOf(workflowId) !== slot) attempt.refuse("over");
    else if (operation?.work.type !== "step" || operation.isSettled) attempt.refuse("unable");
    else {
      this.#options.called(key);
      attempt.begin(slot, operation, operation.work);
    }
  }

  #tell(attempt: AssignedAttempt, said: Said): void {
    const heard = (): void => {
      if (said.what.type === "notBegun") attempt.overSince = this.#options.scheduler.now();
    };
    // Nobody waits for it now. If the log says that it runs here, the next leader asks.
    if (attempt.leader.term < this.#term) heard();
    else this.#report(attempt.leader, attempt.assignment, { ...said, heard });
  }

  #report(
    { leaderId, replicaId, term }: AskingLeader,
    { workflowId, runId, key, attempt, offer }: StepAssignment,
    { heard = () => {}, ...said }: Said & { readonly heard?: () => void },
  ): void {
    if (this.#stopped === "over") return;
    const { group, link, scheduler } = this.#options;
    if (this.#reporter?.leaderId !== leaderId) {
      this.#reporter?.end();
      this.#reporter = new StepReporter({ group, link, scheduler, leaderId, replicaId });
    }
    const name = { workflowId, runId, key, attempt, term, offer };
    this.#reporter.tell({ ...name, ...said }, heard);
  }

  /** This node has led, and leads no more in its own term: no majority has answered it for so long that the others have given it up. */
  #steppedDown(): void {
    const own = [...this.#attempts].filter(({ leader }) => {
      return leader.term === this.#term && leader.leaderId === leader.replicaId;
    });
    if (own.length === 0) return;
    for (const attempt of own) attempt.giveBack(this.#deposed());
    // There is nobody to tell. Whoever leads next asks.
    this.#reporter?.end();
    this.#reporter = null;
  }

  #giveBackAll(reason: Error): void {
    for (const attempt of this.#attempts) attempt.giveBack(reason);
  }

  #deposed(): NotLeaderError {
    return new NotLeaderError({ group: this.#options.group, term: this.#term });
  }

  /** Tells of attempts that last, and forgets what is over when no assignment can be on its way any more that may begin. */
  #look(): void {
    if (this.#looking !== null || this.#stopped !== "no") return;
    const { scheduler, housekeeping } = this.#options;
    this.#looking = housekeeping.setTimeout(() => {
      this.#looking = null;
      const before = scheduler.now() - REMEMBERED_MS;
      for (const attempt of this.#attempts) {
        if (attempt.overSince < before) this.#attempts.forget(attempt);
        else attempt.maybeLasts();
      }
      if (this.#attempts.size > 0) this.#look();
    }, CHECK_INTERVAL_MS);
  }

  #checkDrained(): void {
    if (this.#onDrained.length === 0 || this.count > 0) return;
    const told = this.#onDrained;
    this.#onDrained = [];
    for (const onDrained of told) onDrained();
  }
}

// AttemptTable has the attempts that a node carries out for others, by run and step: a step has one at a time.

/** Attempts, those that have ended and are remembered among them. */
class AttemptTable implements Iterable<AssignedAttempt> {
  readonly #runs = new ChurnMap<string, Map<string, AssignedAttempt>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(runId: Uint8Array, key: string): AssignedAttempt | undefined {
    return this.#runs.get(nameOf(runId))?.get(key);
  }

  /** Those of one run. */
  ofRun(runId: Uint8Array): Iterable<AssignedAttempt> {
    return [...(this.#runs.get(nameOf(runId))?.values() ?? [])];
  }

  /** Takes an attempt in the place of the one before. */
  add(attempt: AssignedAttempt): void {
    const { runId, key } = attempt.assignment;
    const name = nameOf(runId);
    const steps = this.#runs.get(name) ?? new Map<string, AssignedAttempt>();
    if (steps.size === 0) this.#runs.set(name, steps);
    if (!steps.has(key)) this.#size += 1;
    steps.set(key, attempt);
  }

  /** Forgets an attempt, unless another one has taken its place. */
  forget(attempt: AssignedAttempt): void {
    const { runId, key } = attempt.assignment;
    const name = nameOf(runId);
    const steps = this.#runs.get(name);
    if (steps?.get(key) !== attempt) return;
    steps.delete(key);
    this.#size -= 1;
    if (steps.size === 0) this.#runs.delete(name);
  }

  /** A copy: what is done with them may add others. */
  *[Symbol.iterator](): Iterator<AssignedAttempt> {
    for (const steps of [...this.#runs].map(([, attempts]) => [...attempts.values()])) yield* steps;
  }
}

function nameOf(runId: Uint8Array): string {
  return Buffer.from(runId.buffer, runId.byteOffset, runId.length).toString("latin1");
}

// LeaseTokens makes and reads quotes: a node's own monotonic time, given to a leader and sent back with the time for which that may count on
// a majority. So a node knows until when it may begin what comes with it, however long the message took, and no clock is shared.

/** Bytes of a time. */
const TIME_BYTES = 8;

/** The quotes of one process. */
class LeaseTokens {
  readonly #life: Uint8Array;
  readonly #scheduler: Scheduler;

  /** `life`: random bytes of this process, so that no other one's quote is taken for its own. */
  constructor(life: Uint8Array, scheduler: Scheduler) {
    this.#life = life;
    this.#scheduler = scheduler;
  }

  /** A quote of now. */
  next(): Uint8Array {
    const quote = new Uint8Array(TIME_BYTES + this.#life.length);
    new DataView(quote.buffer).setFloat64(0, this.#scheduler.now());
    quote.set(this.#life, TIME_BYTES);
    return quote;
  }

  /** Until when what came with a quote may begin, by the monotonic clock; -Infinity when that is not one of this process. */
  untilOf({ quote, contactLeftMs }: { quote: Uint8Array; contactLeftMs: number }): number {
    if (quote.length !== TIME_BYTES + this.#life.length) return -Infinity;
    if (Buffer.compare(quote.subarray(TIME_BYTES), this.#life) !== 0) return -Infinity;
    return new DataView(quote.buffer, quote.byteOffset).getFloat64(0) + contactLeftMs;
  }
}

// StepReporter tells leaders what has become of the attempts that they gave to this node. One message is under way to each at a time; what
// comes meanwhile goes with the next one. What was not answered is said again, as long as somebody may wait for it.

/** What it stands on. */
interface StepReporterOptions {
  readonly group: number;
  readonly link: StepLink;
  readonly scheduler: Scheduler;
  /** The leader's replica. */
  readonly leaderId: number;
  /** This node's, by which the leader knows it. */
  readonly replicaId: number;
}

/** Something to say. */
interface Waiting {
  readonly report: StepReport;
  /** The leader has heard it. */
  readonly heard: () => void;
}

/** A message that failed is said again after this long. */
const AGAIN_MS = 20;
/** Bytes of one message, unless a single report needs more. */
const MESSAGE_BYTES = 1_048_576;
/** Of a report without its values, about. */
const REPORT_BYTES = 256;

/** Reports to one leader. */
class StepReporter {
  readonly #options: StepReporterOptions;
  #waiting: Waiting[] = [];
  #isTalking = false;
  #timer: TimerHandle | null = null;
  #isOver = false;
  #onIdle: (() => void)[] = [];

  constructor(options: StepReporterOptions) {
    this.#options = options;
  }

  /** Whom it tells. */
  get leaderId(): number {
    return this.#options.leaderId;
  }

  /** Tells something, and calls back when the leader has heard it. */
  tell(report: StepReport, heard: () => void): void {
    if (this.#isOver) return;
    this.#waiting.push({ report, heard });
    this.#talk();
  }

  /** Resolves when everything has been told, or nobody listens any more. */
  async told(): Promise<void> {
    if (this.#isOver || (this.#waiting.length === 0 && !this.#isTalking)) return;
    await new Promise<void>((resolve) => {
      this.#onIdle.push(resolve);
    });
  }

  /** Nobody waits for its reports any more. */
  end(): void {
    this.#isOver = true;
    this.#waiting = [];
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
    this.#idle();
  }

  #talk(): void {
    if (this.#isTalking || this.#timer !== null) return;
    this.#isTalking = true;
    void this.#say();
  }

  async #say(): Promise<void> {
    const { group, link, leaderId, replicaId, scheduler } = this.#options;
    // What ends in the same turn goes along.
    await Promise.resolve();
    while (this.#waiting.length > 0 && !this.#isOver) {
      const taken = this.#take();
      const reports = taken.map(({ report }) => report);
      const payload = encodeStepReports({ group, replicaId, reports });
      const answer = await link.ask(leaderId, "stepReports", payload);
      if (answer.type === "answered") for (const { heard } of taken) heard();
      if (answer.type === "answered" || this.#isOver) continue;
      this.#waiting = [...taken, ...this.#waiting];
      this.#isTalking = false;
      this.#timer = scheduler.setTimeout(() => {
        this.#timer = null;
        this.#talk();
      }, AGAIN_MS);
      return;
    }
    this.#isTalking = false;
    this.#idle();
  }

  /** What fits into one message; a large report goes alone. */
  #take(): Waiting[] {
    let bytes = 0;
    const end = this.#waiting.findIndex(({ report }, at) => {
      bytes += REPORT_BYTES + sizeOf(report);
      return at > 0 && bytes > MESSAGE_BYTES;
    });
    const taken = end < 0 ? this.#waiting : this.#waiting.slice(0, end);
    this.#waiting = this.#waiting.slice(taken.length);
    return taken;
  }

  #idle(): void {
    const told = this.#onIdle;
    this.#onIdle = [];
    for (const resolve of told) resolve();
  }
}

/** Failures are of 16 KiB at most. */
const FAILURE_BYTES = 16_384;

function sizeOf({ what }: StepReport): number {
  if (what.type === "heartbeat") return what.details.length;
  if (what.type === "retry") return FAILURE_BYTES + (what.lastHeartbeat?.length ?? 0);
  if (what.type !== "outcome") return 0;
  return what.outcome.type === "value" ? what.outcome.payload.length : FAILURE_BYTES;
}
