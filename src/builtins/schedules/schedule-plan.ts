/**
 * Decides which time of a schedule gets the next run. A schedule calls `planTimes` in a step
 * whenever a time may be due, so the time zone data of that day applies and replay does not depend
 * on this function. `describe` calls it too.
 *
 * A time is *overlapped* if it was due while the run of an earlier time was in progress. A time
 * that is late for another reason, such as an outage, gets its run as long as it is within
 * `catchUp`.
 */
import { isDeepStrictEqual } from "node:util";
import { type BusyTime, countTimes, type DueTime, dueTimes, nextTimes } from "./next-times.ts";
import { LATE_MS, type ScheduleSpec, type ScheduleTiming } from "./schedule-spec.ts";

/** The options that decide which times get a run. */
export type TimeOptions = ScheduleTiming & Pick<ScheduleSpec, "overlap" | "catchUpMs">;

/** Times that are not handled yet: those of `options` in (after, through]. */
interface OpenTimes {
  readonly options: TimeOptions;
  readonly after: number;
  readonly through: number;
}

/** A time that gets a run. Invariant: `timing` has no other time in (after, time]. */
export interface PlannedTime {
  readonly time: number;
  readonly after: number;
  readonly timing: ScheduleTiming;
}

/** Consecutive times that got no run while another run was in progress. */
export interface SkippedTimes {
  readonly since: number;
  readonly count: number;
}

/** How far a schedule has come. */
export interface Progress {
  /** Times that came before a change of the options, the oldest first. */
  readonly earlier: readonly OpenTimes[];
  /** Times of the current options are handled up to here. */
  readonly after: number;
  readonly busy: BusyTime | null;
  /** The overlapped time that `bufferOne` keeps. */
  readonly buffered: PlannedTime | null;
  readonly skipped: SkippedTimes | null;
}

/** Input of `planTimes`. */
export interface PlanRequest {
  readonly scheduleId: string;
  readonly spec: ScheduleSpec;
  readonly now: number;
  /** A run in progress prevents the next start. */
  readonly isBlocked: boolean;
  /** The run of a time that the overlap policy would end. @defaultValue none */
  readonly running?: RunningTime | undefined;
}

/** The run of a time, in progress. */
export interface RunningTime {
  readonly time: number;
  readonly startedAt: number;
  /** The schedule had to end the run before it. */
  readonly hasReplaced: boolean;
}

/** The next action of a schedule. */
export interface Plan {
  /** Null if no time is due. */
  readonly due: PlannedTime | null;
  /** The plan is valid until then; null for no limit. */
  readonly validUntil: number | null;
  /** Replaces `validUntil` once `due` has its run. */
  readonly followingAt: number | null;
  /** `due` ends no run while the plan is valid. @defaultValue false */
  readonly waits?: boolean;
}

/** Changes of options whose waiting times are kept. */
const EARLIER_MAX = 20;
/**
 * A time in a zone is computed again after this long, because the zone's rules may have changed.
 */
const ZONE_CHECK_MS = 24 * 3_600_000;

/** Drops the times that get no run, and finds the first one that does. */
export async function planTimes(
  before: Progress,
  request: PlanRequest,
): Promise<{ readonly progress: Progress; readonly plan: Plan }> {
  const { scheduleId, spec, now, isBlocked } = request;
  let progress: Progress = isBlocked ? before : { ...before, skipped: null };
  for (;;) {
    const [open = currentTimes(progress, spec), ...rest] = progress.earlier;
    const isCurrent = progress.earlier.length === 0;
    const times = await dueTimes(open.options, scheduleId, { after: open.after, count: 2 });
    const [first, second] = times.filter(({ time }) => time <= open.through);
    if (first === undefined) {
      if (isCurrent) break;
      progress = { ...progress, earlier: rest };
      continue;
    }
    const { lateMs, waitsUntil } = lateness(first, open, request);
    const dropped = await dropTimes(progress, { ...request, open, first, lateMs });
    if (dropped !== null) {
      progress = dropped;
      continue;
    }
    const until = progress.busy?.until ?? null;
    if (until !== null && first.dueAt > until) progress = { ...progress, busy: null };
    const checkAt = ({ dueAt }: DueTime): number =>
      open.options.timeZone === "UTC" ? dueAt : Math.min(dueAt, now + ZONE_CHECK_MS);
    const isDue = first.dueAt <= now;
    const validUntil = isDue ? first.dueAt + lateMs + 1 : checkAt(first);
    if (!isDue || progress.buffered !== null) {
      return {
        progress,
        plan: { due: progress.buffered, validUntil, followingAt: checkAt(first) },
      };
    }
    const followingAt = second === undefined ? (isCurrent ? null : now) : checkAt(second);
    const plan = { due: planned(open, first), validUntil, followingAt };
    if (waitsUntil <= now) return { progress, plan };
    return {
      progress,
      plan: { ...plan, validUntil: Math.min(validUntil, waitsUntil), waits: true },
    };
  }
  return { progress, plan: { due: progress.buffered, validUntil: null, followingAt: null } };
}

/**
 * Returns how late `first` may be, and until when it must not end the run in progress. If it was
 * already due when that run started, both were missed, and the run gets the interval between them.
 * Runs that never end by themselves would then never catch up, so the second in a row that has to
 * be ended drops the missed times.
 */
function lateness(
  first: DueTime,
  open: OpenTimes,
  { spec, now, running }: PlanRequest,
): { readonly lateMs: number; readonly waitsUntil: number } {
  const lateMs = Math.max(open.options.catchUpMs, spec.catchUpMs, LATE_MS);
  if (running === undefined || first.dueAt > running.startedAt) return { lateMs, waitsUntil: 0 };
  const waitsUntil = running.startedAt + first.time - running.time;
  if (waitsUntil > now || !running.hasReplaced) return { lateMs, waitsUntil };
  return { lateMs: Math.min(lateMs, now - running.startedAt - 1), waitsUntil };
}

interface DropRequest extends PlanRequest {
  readonly open: OpenTimes;
  readonly first: DueTime;
  /** A time that is later than this gets no run. */
  readonly lateMs: number;
}

/**
 * Buffers or drops `first`, and drops the times after it that have the same reason. Returns null if
 * `first` keeps its turn.
 */
async function dropTimes(progress: Progress, request: DropRequest): Promise<Progress | null> {
  const { open, first, lateMs, now, isBlocked } = request;
  const { overlap, jitterMs, everyMs } = open.options;
  const busy = overlapping(progress, open);
  const busyUntil = busy?.until ?? now;
  const isBefore = busy !== null && first.dueAt <= busy.from;
  const isOverlapped = busy !== null && !isBefore && first.dueAt <= busyUntil;
  if (isOverlapped && overlap === "bufferOne" && progress.buffered === null) {
    return { ...advance(progress, first.time), buffered: planned(open, first) };
  }
  const expired = now - lateMs - 1;
  if (!isOverlapped && first.dueAt > expired) return null;
  // A week of seconds is too many times to visit one by one.
  const lastDueAt = isOverlapped ? busyUntil : Math.min(expired, isBefore ? busy.from : expired);
  const last = lastDueAt - Math.min(jitterMs, everyMs ?? jitterMs);
  const through = Math.max(first.time, Math.min(last, open.through));
  if (!isBlocked) return advance(progress, through);
  const { since, count } = progress.skipped ?? { since: first.time, count: 0 };
  const more = await countTimes(open.options, { after: open.after, through });
  return { ...advance(progress, through), skipped: { since, count: count + more } };
}

/** The period in which times are overlapped; null if the policy drops no overlapped time. */
function overlapping({ busy }: Progress, { options: { overlap } }: OpenTimes): BusyTime | null {
  return overlap === "skip" || overlap === "bufferOne" ? busy : null;
}

function planned({ options, after }: OpenTimes, { time }: DueTime): PlannedTime {
  return { time, after, timing: timeOptions(options) };
}

/** Marks the first open times as handled up to `after`. */
function advance(progress: Progress, after: number): Progress {
  const [open, ...rest] = progress.earlier;
  if (open === undefined) return { ...progress, after };
  return { ...progress, earlier: [{ ...open, after }, ...rest] };
}

function currentTimes({ after }: Progress, spec: ScheduleSpec): OpenTimes {
  return { options: spec, after, through: Number.POSITIVE_INFINITY };
}

/** Leaves out the input and the start options, which may be large. */
function timeOptions(options: TimeOptions): TimeOptions {
  const { cron, everyMs, timeZone, startAt, endAt, jitterMs, overlap, catchUpMs } = options;
  return { cron, everyMs, timeZone, startAt, endAt, jitterMs, overlap, catchUpMs };
}

/** Counts the times up to `now` that wait for their run. `progress` is a result of `planTimes`. */
export async function countWaiting(
  progress: Progress,
  { spec, now }: PlanRequest,
): Promise<number> {
  let count = 0;
  for (const open of [...progress.earlier, currentTimes(progress, spec)]) {
    const through = Math.min(open.through, overlapping(progress, open)?.from ?? now);
    count += await countTimes(open.options, { after: open.after, through });
  }
  return count;
}

/** The first `count` times that are not handled, including those that wait. */
export async function upcomingTimes(
  progress: Progress,
  spec: ScheduleSpec,
  count: number,
): Promise<number[]> {
  const found = progress.buffered === null ? [] : [progress.buffered.time];
  for (const { options, after, through } of [...progress.earlier, currentTimes(progress, spec)]) {
    const times = await nextTimes(options, { after, count: count - found.length });
    found.push(...times.filter((time) => time <= through));
  }
  return found;
}

/**
 * The options change: times up to `now` stay as `from` had them, and the times of `to` come after
 * `after`.
 */
export function afterChange(
  progress: Progress,
  { from, to }: { readonly from: TimeOptions; readonly to: TimeOptions },
  { now, after }: { readonly now: number; readonly after: number },
): Progress {
  const options = timeOptions(from);
  if (isDeepStrictEqual(options, timeOptions(to))) return progress;
  const open = { options, after: progress.after, through: now };
  return { ...progress, earlier: [...progress.earlier, open].slice(-EARLIER_MAX), after };
}

/** The schedule resumes: no time up to `now` gets a run. */
export function afterResume({ busy }: Progress, now: number): Progress {
  const stillBusy = busy?.until === null ? { from: now, until: null } : null;
  return { earlier: [], after: now, busy: stillBusy, buffered: null, skipped: null };
}

/**
 * The first time has its run, or will never have one. The options may have changed since it was
 * planned.
 */
export function afterStart(progress: Progress, time: number): Progress {
  if (progress.buffered?.time === time) return { ...progress, buffered: null };
  const earlier = progress.earlier.map((open) => ({ ...open, after: Math.max(open.after, time) }));
  return { ...progress, earlier, after: Math.max(progress.after, time) };
}
