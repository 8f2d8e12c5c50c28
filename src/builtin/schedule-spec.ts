/** ScheduleSpec is what a schedule is asked to do, as the log has it: options with their defaults, times and durations in ms. */
import type { JsonObject } from "../api/description.ts";
import type { OverlapPolicy, ScheduleChoices } from "../api/schedule.ts";

/** Times up to this late always get their run, because it may take that long to elect a leader. */
export const LATE_MS = 10_000;

/** When a schedule starts runs. */
export interface ScheduleTiming {
  /** Empty for a schedule with an interval. */
  readonly cron: readonly string[];
  /** Null for a schedule with expressions. */
  readonly everyMs: number | null;
  readonly timeZone: string;
  readonly startAt: number | null;
  readonly endAt: number | null;
  readonly jitterMs: number;
}

/** Options of the runs that are started. */
export interface ScheduledStart {
  /** Null for the workflow's own. */
  readonly runTimeout: number | null;
  readonly attributes: JsonObject | null;
  readonly memo: JsonObject | null;
}

/** What a schedule is asked to do. */
export interface ScheduleSpec extends ScheduleTiming {
  readonly workflowName: string;
  readonly input: unknown;
  readonly catchUpMs: number;
  readonly overlap: OverlapPolicy;
  readonly start: ScheduledStart;
}

/** True when both have the same times. */
export function isSameTiming(one: ScheduleTiming, other: ScheduleTiming): boolean {
  const text = ({ cron, everyMs, timeZone, startAt, endAt, jitterMs }: ScheduleTiming): string =>
    JSON.stringify([cron, everyMs, timeZone, startAt, endAt, jitterMs]);
  return text(one) === text(other);
}

/** The options that lead to a specification. */
export function choicesOf(spec: ScheduleSpec): ScheduleChoices {
  const { cron, everyMs, timeZone, startAt, endAt, start } = spec;
  const { runTimeout, attributes, memo } = start;
  return {
    ...(everyMs === null ? { cron, timeZone } : { every: everyMs }),
    startAt: startAt ?? undefined,
    endAt: endAt ?? undefined,
    jitter: spec.jitterMs,
    catchUp: spec.catchUpMs,
    overlap: spec.overlap,
    start: {
      runTimeout: runTimeout ?? undefined,
      attributes: attributes ?? undefined,
      memo: memo ?? undefined,
    },
  };
}
