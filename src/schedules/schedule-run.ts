/**
 * ScheduleRun is a schedule at work: it waits for its next time, starts the run of that, and hears when it ends.
 *
 * Invariants: the id of a run is made of its time, and such an id is started once: a time has one run, whatever dies. The schedule
 * continues as new where nothing is lost by it: when no run is under way, or it does not matter.
 *
 * Every schedule starts under rules 1, which nodes of command level 2 replay too: what it does under them must not change. The leader's
 * signal (workflow/dispatch/schedule-upgrades.ts) switches it to rules 2.
 */
import { isDeepStrictEqual } from "node:util";
import type { StepContext } from "../api/context.ts";
import type { ChildOptions, ChildRun } from "../api/other-runs.ts";
import type { OverlapPolicy, ScheduledRun } from "../api/schedule.ts";
import type { TypedWorkflowContext } from "../api/typed-context.ts";
import { ScheduleNotFoundError } from "../errors/index.ts";
import { SCHEDULE_BLOCKED_BY, SCHEDULE_RULES } from "../model/names.ts";
import { type DuePolicy, DueTimes } from "./due-times.ts";
import { type DueTime, dueTimes, nextTimes } from "./next-times.ts";
import {
  afterChange,
  afterResume,
  afterStart,
  countWaiting,
  type Plan,
  type PlannedTime,
  type Progress,
  planTimes,
} from "./schedule-plan.ts";
import {
  type Backfill,
  isSameTiming,
  LATE_MS,
  type SchedulePause,
  type ScheduleQueries,
  type ScheduleSignals,
  type ScheduleSpec,
  type ScheduleStart,
  type ScheduleState,
  type ScheduleUpdates,
  type SpecChange,
} from "./schedule-spec.ts";
import { firstUnstarted, type StartedTimes, startedThrough, withStarted } from "./started-times.ts";

/** The context of a schedule's run. */
export interface ScheduleContext
  extends TypedWorkflowContext<ScheduleStart, ScheduleSignals, ScheduleQueries, ScheduleUpdates> {
  startScheduled(
    workflowName: string,
    input: unknown,
    options: ChildOptions & { readonly scheduledTime: number },
  ): Promise<ChildRun>;
}

/** A run of the schedule that has not ended. */
interface OpenRun {
  readonly workflowId: string;
  /** Started for one of the schedule's times as they came, not for somebody who asked. */
  readonly isRegular: boolean;
  /** By which policy it was asked to end. */
  endedBy: OverlapPolicy | null;
}

/** Somebody waits for a run. */
interface Trigger {
  readonly time: number;
  outcome: { readonly workflowId: string } | { readonly error: unknown } | null;
}

/** Times that rules 1 compute at once. */
const TIMES_AT_ONCE = 50;
/** Starts after which the schedule continues as new. */
const STARTS_MAX = 500;
const RECENT_MAX = 10;
/** From this many skipped times in a row, the run that blocks the schedule is reported. */
const SKIPPED_REPORTED = 3;
/** More waiting times than this are worth a warning. */
const WAITING_WARNED = 20;
/** The longest single wait, in ms: a time may be further away than a timer can say. */
const WAIT_MS_MAX = 365 * 24 * 3_600_000;
const NO_PLAN: Plan = { due: null, validUntil: null, followingAt: null };
const STEP = { retry: { maximumAttempts: Number.POSITIVE_INFINITY } };

/** One run of a schedule. */
export class ScheduleRun {
  readonly #ctx: ScheduleContext;
  readonly #scheduleId: string;
  readonly #times: DueTimes;
  readonly #trouble: StartTrouble;
  readonly #open = new Map<string, OpenRun>();
  #spec: ScheduleSpec;
  #revision: number;
  #pause: SchedulePause | null;
  #backfills: readonly Backfill[];
  #recentRuns: readonly ScheduledRun[];
  #triggers: readonly Trigger[] = [];
  #triggeredAt: number;
  #starts = 0;
  #isDeleted = false;
  /** Something has happened since the schedule decided what to do. */
  #hasNews = false;
  /** Null under rules 1. */
  #progress: Progress | null;
  #started: StartedTimes;
  /** Null when the schedule has to plan again. */
  #plan: Plan | null = null;
  /** The blocking run that the attributes name; undefined while they do not mark the switch to rules 2. */
  #reported: string | null | undefined;
  #isBacklogReported = false;

  constructor(ctx: ScheduleContext, { scheduleId, spec, state, started }: ScheduleStart) {
    this.#ctx = ctx;
    this.#scheduleId = scheduleId;
    this.#spec = spec;
    const knownThrough = beginning(spec, ctx.now());
    this.#times = new DueTimes(
      state?.times ?? { known: [], knownThrough, busy: null, buffered: null },
    );
    this.#trouble = new StartTrouble(state?.lastError ?? null);
    this.#revision = state?.revision ?? 1;
    this.#pause = state?.pause ?? null;
    this.#backfills = state?.backfills ?? [];
    this.#recentRuns = state?.recentRuns ?? [];
    this.#triggeredAt = state?.triggeredAt ?? 0;
    this.#progress = state?.progress ?? null;
    this.#started = started ?? [];
    this.#reported = this.#progress === null ? undefined : null;
    // With `allowAll` the run before may have left runs in progress, whose ends this one does not see.
    this.#maybeEndBusy();
  }

  /** Resolves when the schedule has been deleted. */
  async run(): Promise<void> {
    this.#answer();
    while (!this.#isDeleted || this.#triggers.length > 0) {
      this.#hasNews = false;
      if (this.#triggers.length > 0) await this.#startTriggered();
      else if (this.#isReportDue()) await this.#report();
      else if (this.#isOld()) return this.#continue();
      else if (this.#progress === null) await this.#advanceByRules1();
      else await this.#advance(this.#progress);
    }
  }

  // ---- what others ask

  #answer(): void {
    const ctx = this.#ctx;
    ctx.onQuery("state", () => this.#state());
    ctx.onSignal(SCHEDULE_RULES, () => {
      this.#switchRules();
    });
    ctx.onUpdate("set", { handle: (_scoped, change) => this.#set(change) });
    ctx.onUpdate("pause", {
      handle: (_scoped, reason) => {
        this.#changes();
        this.#pause ??= { since: ctx.now(), reason };
        if (this.#progress !== null) this.#progress = { ...this.#progress, skipped: null };
      },
    });
    ctx.onUpdate("resume", {
      handle: () => {
        this.#changes();
        if (this.#pause === null) return;
        this.#pause = null;
        this.#plan = null;
        if (this.#progress === null) this.#times.restart(ctx.now());
        else this.#progress = afterResume(this.#progress, ctx.now());
      },
    });
    ctx.onUpdate("trigger", {
      handle: async (scoped) => {
        this.#changes();
        const trigger: Trigger = { time: this.#freeTime(), outcome: null };
        this.#triggers = [...this.#triggers, trigger];
        await scoped.condition(() => trigger.outcome !== null);
        return idOfOutcome(trigger);
      },
    });
    ctx.onUpdate("backfill", {
      handle: (_scoped, backfill) => {
        this.#changes();
        // Times that are still to come get their run when they do.
        const range = { ...backfill, through: Math.min(backfill.through, ctx.now()) };
        this.#backfills = [...this.#backfills, range];
      },
    });
    ctx.onUpdate("delete", {
      handle: () => {
        this.#changes();
        this.#isDeleted = true;
      },
    });
  }

  /** The schedule has to decide anew. @throws {ScheduleNotFoundError} when it is deleted, and its run about to end. */
  #changes(): void {
    if (this.#isDeleted) throw new ScheduleNotFoundError({ scheduleId: this.#scheduleId });
    this.#hasNews = true;
  }

  #set({ spec, revision }: SpecChange): boolean {
    this.#changes();
    if (revision !== null && revision !== this.#revision) return false;
    if (isDeepStrictEqual(spec, this.#spec)) return true;
    const now = this.#ctx.now();
    if (this.#progress !== null) {
      const after = spec.startAt === this.#spec.startAt ? now : beginning(spec, now);
      this.#progress = afterChange(this.#progress, { from: this.#spec, to: spec }, { now, after });
      this.#plan = null;
    } else if (!isSameTiming(spec, this.#spec)) this.#times.restart(beginning(spec, now));
    this.#spec = spec;
    this.#revision += 1;
    this.#trouble.over();
    return true;
  }

  /** Takes over the times that wait, and drops those that were computed ahead. An operation of rules 1 may still be pending. */
  #switchRules(): void {
    if (this.#progress !== null) return;
    const now = this.#ctx.now();
    const { known, knownThrough, busy, buffered } = this.#times.state;
    const { input: _input, start: _start, ...timing } = this.#spec;
    this.#progress = {
      earlier: [],
      after: Math.min(known[0] === undefined ? knownThrough : known[0].time - 1, now),
      busy,
      buffered: buffered && { time: buffered.time, after: buffered.time - 1, timing },
      skipped: null,
    };
    this.#times.restart(now);
    this.#maybeEndBusy();
    this.#hasNews = true;
  }

  #state(): ScheduleState {
    const progress = this.#progress;
    return {
      isDeleted: this.#isDeleted,
      spec: this.#spec,
      revision: this.#revision,
      times: this.#times.state,
      pause: this.#pause,
      backfills: this.#backfills,
      recentRuns: this.#recentRuns,
      lastError: this.#trouble.lastError,
      triggeredAt: this.#triggeredAt,
      ...(progress === null ? null : { progress, blockedBy: this.#blockedBy() }),
    };
  }

  /** A time that no other run was triggered at: several may be in the same moment. */
  #freeTime(): number {
    this.#triggeredAt = Math.max(this.#ctx.now(), this.#triggeredAt + 1);
    return this.#triggeredAt;
  }

  // ---- rules 2

  /** Plans, starts what is due, or waits until that may have changed. */
  async #advance(progress: Progress): Promise<void> {
    const now = this.#ctx.now();
    const { overlap } = this.#spec;
    const isBlocked = this.#blockedBy() !== null;
    const endsOthers = overlap === "cancelOther" || overlap === "terminateOther";
    const mayEnd = endsOthers && [...this.#open.values()].some((run) => run.endedBy !== overlap);
    const pausedMs = this.#trouble.pauseMs(now);
    if (pausedMs > 0) return this.#news(pausedMs);
    const plan = this.#pause === null ? this.#plan : NO_PLAN;
    if (plan === null) return this.#makePlan(progress);
    // A blocked schedule cannot continue as new, so its history must stop growing. `describe` counts the further times.
    if (typeof this.#reported === "string" && !mayEnd) return this.#news(null);
    if (plan.validUntil !== null && plan.validUntil <= now) return this.#makePlan(progress);
    if (plan.due !== null && !isBlocked) return this.#startPlanned(plan, plan.due);
    if (plan.due !== null && mayEnd) return this.#endOthers(overlap);
    const [backfill] = this.#backfills;
    if (!isBlocked && backfill !== undefined) return this.#fill(backfill);
    return this.#news(plan.validUntil === null ? null : plan.validUntil - now);
  }

  async #makePlan(before: Progress): Promise<void> {
    const [scheduleId, spec, now] = [this.#scheduleId, this.#spec, this.#ctx.now()];
    const request = { scheduleId, spec, now, isBlocked: this.#blockedBy() !== null };
    const isReported = this.#isBacklogReported;
    const { progress, plan, waiting } = await this.#ctx.step(
      "raftwork:plan",
      async () => {
        const made = await planTimes(before, request);
        const isLate = !isReported && (made.plan.followingAt ?? Infinity) <= now;
        return { ...made, waiting: isLate ? await countWaiting(made.progress, request) : 0 };
      },
      STEP,
    );
    // An update or the end of a run has made the result stale.
    if (this.#hasNews) return;
    this.#progress = progress;
    this.#plan = plan;
    if (plan.due === null) this.#isBacklogReported = false;
    if (waiting <= WAITING_WARNED) return;
    this.#isBacklogReported = true;
    this.#ctx.logger.warn(
      { scheduleId, runs: waiting, catchUpMs: spec.catchUpMs },
      "schedule is catching up on many late times; its catchUp option limits how late a run may start",
    );
  }

  async #startPlanned(plan: Plan, due: PlannedTime): Promise<void> {
    // A backfill may have started it during its jitter.
    const isStarted = startedThrough(this.#started, due) !== null;
    if (!isStarted && !(await this.#startRecorded(due, { isRegular: true }))) return;
    this.#handled(due.time);
    if (this.#plan === plan) this.#plan = { ...NO_PLAN, validUntil: plan.followingAt };
  }

  /** Starts the first run that a backfill owes. */
  async #fill(range: Backfill): Promise<void> {
    const { rerun = false } = range;
    const [timing, record] = [this.#spec, rerun ? [] : this.#started];
    const search = () => firstUnstarted(record, timing, range);
    const { after, time } = await this.#ctx.step("raftwork:backfill", search, STEP);
    const how = { isRegular: false, rerun };
    if (time !== null && !(await this.#startRecorded({ time, after, timing }, how))) return;
    const rest = { ...range, after: time ?? after };
    const others = this.#backfills.filter((one) => one !== range);
    this.#backfills = rest.after < rest.through ? [rest, ...others] : others;
  }

  /** Starts the run of a time and records it. Returns false if the start is to be retried. */
  async #startRecorded(
    planned: PlannedTime,
    how: Pick<ScheduledStartOf, "isRegular" | "rerun">,
  ): Promise<boolean> {
    const { time } = planned;
    try {
      await this.#start({ ...how, time, workflowId: this.#idOf(time) });
      this.#trouble.over();
    } catch (error) {
      if (!hasCode(error, "ERR_WORKFLOW_ALREADY_STARTED")) {
        return this.#trouble.isFinal(error, this.#ctx.now());
      }
    }
    this.#started = withStarted(this.#started, planned);
    return true;
  }

  #handled(time: number): void {
    if (this.#progress !== null) this.#progress = afterStart(this.#progress, time);
  }

  /** Ends the period in which times are overlapped, unless the run of a time is in progress. */
  #maybeEndBusy(): void {
    const progress = this.#progress;
    if (progress?.busy?.until !== null) return;
    if ([...this.#open.values()].some(({ isRegular }) => isRegular)) return;
    this.#progress = { ...progress, busy: { ...progress.busy, until: this.#ctx.now() } };
  }

  /** The oldest run that prevents the next start; null if there is none. */
  #blockedBy(): string | null {
    const [oldest = null] = this.#open.keys();
    return this.#spec.overlap === "allowAll" ? null : oldest;
  }

  #blockerToReport(): string | null {
    return (this.#progress?.skipped?.count ?? 0) >= SKIPPED_REPORTED ? this.#blockedBy() : null;
  }

  #isReportDue(): boolean {
    return this.#progress !== null && this.#reported !== this.#blockerToReport();
  }

  /** Writes the attributes from which every node knows the schedule's rules, and the run that needs a look. */
  async #report(): Promise<void> {
    const blockedBy = this.#blockerToReport();
    const skipped = this.#progress?.skipped ?? null;
    if (blockedBy !== null && skipped !== null) {
      this.#ctx.logger.warn(
        { scheduleId: this.#scheduleId, blockedBy, skipped: skipped.count, since: skipped.since },
        "schedule skips its times because a run has not ended",
      );
    }
    this.#reported = blockedBy;
    await this.#ctx.setAttributes({ [SCHEDULE_RULES]: 2, [SCHEDULE_BLOCKED_BY]: blockedBy });
  }

  // ---- rules 1

  /** Starts what is due, or waits until that may have changed. */
  async #advanceByRules1(): Promise<void> {
    const { overlap } = this.#spec;
    const isFree = this.#open.size === 0 || overlap === "allowAll";
    const waits = overlap === "skip" || overlap === "bufferOne" || overlap === "bufferAll";
    const pausedMs = this.#trouble.pauseMs(this.#ctx.now());
    if (!isFree && waits) return this.#news(null);
    if (pausedMs > 0) return this.#news(pausedMs);
    const due = this.#pause === null ? await this.#nextTime() : null;
    // Times were computed, or an update came meanwhile.
    if (due === undefined || this.#hasNews) return undefined;
    const leftMs = due === null ? null : due.dueAt - this.#ctx.now();
    if (due !== null && leftMs !== null && leftMs <= 0) {
      return isFree ? this.#startDue(due) : this.#endOthers(overlap);
    }
    const [backfill] = this.#backfills;
    if (isFree && backfill !== undefined) return this.#startPast(backfill);
    return this.#news(leftMs);
  }

  async #nextTime(): Promise<DueTime | null | undefined> {
    const { overlap, catchUpMs, jitterMs } = this.#spec;
    const policy: DuePolicy = { overlap, jitterMs, windowMs: Math.max(catchUpMs, LATE_MS) };
    const due = this.#times.next(this.#ctx.now(), policy);
    if (due !== undefined) return due;
    const [spec, scheduleId] = [this.#spec, this.#scheduleId];
    const asked = { after: this.#times.state.knownThrough, count: TIMES_AT_ONCE };
    // One node is asked: what another one knows of time zones may be older.
    const times = await this.#ctx.step(
      "raftwork:times",
      () => dueTimes(spec, scheduleId, asked),
      STEP,
    );
    const isCurrent = this.#times.state.knownThrough === asked.after && this.#spec === spec;
    if (isCurrent && this.#progress === null) this.#times.add(times);
    return undefined;
  }

  async #startDue(due: DueTime): Promise<void> {
    const workflowId = this.#idOf(due.time);
    if (!(await this.#tryStart({ time: due.time, workflowId, isRegular: true }))) return;
    this.#times.done(due);
    this.#handled(due.time);
  }

  /** Starts the first run of a range of past times. */
  async #startPast(range: Backfill): Promise<void> {
    const spec = this.#spec;
    const asked = { after: range.after, count: 1 };
    const [time] = await this.#ctx.step("raftwork:times", () => nextTimes(spec, asked), STEP);
    const isOver = time === undefined || time > range.through;
    if (!isOver) {
      const workflowId = this.#idOf(time);
      if (!(await this.#tryStart({ time, workflowId, isRegular: false }))) return;
    }
    const others = this.#backfills.filter((one) => one !== range);
    this.#backfills = isOver ? others : [{ ...range, after: time }, ...others];
  }

  // ---- both rules

  async #startTriggered(): Promise<void> {
    const [trigger, ...others] = this.#triggers;
    this.#triggers = others;
    if (trigger === undefined) return;
    const { time } = trigger;
    const workflowId = this.#idOf(time, "triggered/");
    try {
      await this.#start({ time, workflowId, isRegular: false });
      trigger.outcome = { workflowId };
    } catch (error) {
      trigger.outcome = { error };
    }
  }

  /** False when the start is to be tried again. */
  async #tryStart(run: ScheduledStartOf): Promise<boolean> {
    try {
      await this.#start(run);
      this.#trouble.over();
      return true;
    } catch (error) {
      return this.#trouble.isFinal(error, this.#ctx.now());
    }
  }

  async #start({ time, workflowId, isRegular, rerun }: ScheduledStartOf): Promise<void> {
    const { workflowName, input, start } = this.#spec;
    const { runTimeout, attributes, memo } = start;
    const startedAt = this.#ctx.now();
    const child = await this.#ctx.startScheduled(workflowName, input, {
      workflowId,
      scheduledTime: time,
      runTimeout: runTimeout ?? undefined,
      attributes: attributes ?? undefined,
      memo: memo ?? undefined,
      ifRunning: "fail",
      ifClosed: rerun === true ? "startNew" : "fail",
      parentClosePolicy: "abandon",
      cancellation: "abandon",
    });
    this.#starts += 1;
    const run: OpenRun = { workflowId, isRegular, endedBy: null };
    this.#open.set(workflowId, run);
    if (isRegular) this.#began(startedAt);
    const ended = (): void => {
      this.#ended(run);
    };
    void child.waitForCompletion().then(ended, ended);
    const { runNumber } = child;
    const recent = { workflowId, runNumber, scheduledTime: time, startedAt };
    this.#recentRuns = [recent, ...this.#recentRuns].slice(0, RECENT_MAX);
  }

  #began(now: number): void {
    const progress = this.#progress;
    if (progress === null) this.#times.began(now);
    else this.#progress = { ...progress, busy: { from: progress.busy?.from ?? now, until: null } };
  }

  #ended({ workflowId, isRegular }: OpenRun): void {
    this.#open.delete(workflowId);
    const isBusy = [...this.#open.values()].some((other) => other.isRegular);
    if (isRegular && !isBusy) this.#times.ended(this.#ctx.now());
    this.#maybeEndBusy();
    if (this.#progress !== null && this.#open.size === 0) {
      this.#progress = { ...this.#progress, skipped: null };
    }
    this.#hasNews = true;
  }

  /** Asks the runs that are under way to make room, each once. Rules 1 wait here for their ends. */
  async #endOthers(overlap: OverlapPolicy): Promise<void> {
    const reason = `the next run of schedule ${JSON.stringify(this.#scheduleId)} is due`;
    for (const run of this.#open.values()) {
      if (run.endedBy === overlap) continue;
      run.endedBy = overlap;
      const { workflowId } = run;
      if (overlap === "cancelOther") {
        await this.#ctx.getRun(workflowId).cancel({ reason }).catch(unlessGone);
      } else {
        const terminate = ({ client }: StepContext): Promise<void> =>
          client.getRun(workflowId).terminate({ reason }).catch(unlessGone);
        await this.#ctx.step("raftwork:terminate", terminate, STEP);
      }
    }
    if (this.#open.size > 0 && this.#progress === null) await this.#news(null);
  }

  /** Waits until something happens, at most for a time in ms. */
  async #news(timeoutMs: number | null): Promise<void> {
    const hasNews = (): boolean => this.#hasNews;
    if (timeoutMs === null) await this.#ctx.condition(hasNews);
    else await this.#ctx.condition(hasNews, { timeout: Math.min(timeoutMs, WAIT_MS_MAX) });
  }

  // ---- the next run

  #isOld(): boolean {
    const isLong = this.#starts >= STARTS_MAX || this.#ctx.history.continueAsNewSuggested;
    return isLong && (this.#open.size === 0 || this.#spec.overlap === "allowAll");
  }

  #continue(): Promise<never> {
    const [scheduleId, spec, state] = [this.#scheduleId, this.#spec, this.#state()];
    if (this.#progress === null) return this.#ctx.continueAsNew({ scheduleId, spec, state });
    // The specification may take half of the payload limit, so it is passed once.
    const { spec: _spec, ...rest } = state;
    return this.#ctx.continueAsNew({ scheduleId, spec, state: rest, started: this.#started });
  }

  #idOf(time: number, kind = ""): string {
    return `${this.#scheduleId}/${kind}${new Date(time).toISOString().replace(".000Z", "Z")}`;
  }
}

/** A run that is to be started. */
interface ScheduledStartOf {
  readonly time: number;
  readonly workflowId: string;
  readonly isRegular: boolean;
  /** Starts a new run if the time's run has ended. @defaultValue false */
  readonly rerun?: boolean;
}

function idOfOutcome({ outcome }: Trigger): string {
  if (outcome !== null && "workflowId" in outcome) return outcome.workflowId;
  throw outcome?.error;
}

/** A run that has ended may have been forgotten by now. */
function unlessGone(error: unknown): void {
  if (!hasCode(error, "ERR_WORKFLOW_NOT_FOUND")) throw error;
}

function hasCode(error: unknown, code: string): boolean {
  return (error as { readonly code?: unknown }).code === code;
}

/** The schedule's times come after this one. A `startAt` of now is a little earlier when it arrives, and counts. */
function beginning({ startAt }: ScheduleSpec, now: number): number {
  const isNow = startAt !== null && startAt <= now && startAt > now - LATE_MS;
  return isNow ? startAt - 1 : now;
}

// StartTrouble decides what becomes of a time whose run could not be started: whether it is tried again, and when.

/** Errors that pass by themselves: no node has the workflow yet, or the one that has it does not answer. */
const PASSING: ReadonlySet<string> = new Set([
  "ERR_WORKFLOW_NOT_REGISTERED",
  "ERR_PEER_UNREACHABLE",
  "ERR_CALL_TIMEOUT",
  "ERR_RUNTIME_CLOSED",
  "ERR_OVERLOADED",
  "ERR_NOT_LEADER",
  "ERR_NO_QUORUM",
]);
const FIRST_PAUSE_MS = 100;
const PAUSE_MS_MAX = 60_000;
const TEXT_MAX = 500;

/** The trouble of one schedule. */
class StartTrouble {
  /** Name and message of the last error; null when the last start succeeded. */
  lastError: string | null;
  #retryAt = 0;
  #pauseMs = FIRST_PAUSE_MS;

  constructor(lastError: string | null) {
    this.lastError = lastError;
  }

  /** A start has succeeded, or the schedule has changed. */
  over(): void {
    this.lastError = null;
    this.#retryAt = 0;
    this.#pauseMs = FIRST_PAUSE_MS;
  }

  /** Time until a start may be tried again, in ms. */
  pauseMs(now: number): number {
    return Math.max(0, this.#retryAt - now);
  }

  /** Notes why a start has failed. True when its time is over with that. Throws what ends the schedule itself. */
  isFinal(error: unknown, now: number): boolean {
    const { code, name, message } = error as Error & { readonly code?: unknown };
    if (code === "ERR_CANCELLED") throw error;
    // The time has had its run.
    if (code === "ERR_WORKFLOW_ALREADY_STARTED") return true;
    this.lastError = `${name}: ${message}`.slice(0, TEXT_MAX);
    if (typeof code !== "string" || !PASSING.has(code)) return true;
    this.#retryAt = now + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
    return false;
  }
}
