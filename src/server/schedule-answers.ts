/** What the API is given and answers about schedules. */
import type { AsOf, Value } from "./answers.ts";

/** A schedule. Times are in ms since 1970, durations in ms. */
export interface ScheduleAnswer {
  readonly scheduleId: string;
  readonly workflowName: string;
  /** Cron expressions; empty for a schedule with an interval. */
  readonly cron: readonly string[];
  /** The interval; null for a schedule with expressions. */
  readonly every: number | null;
  readonly timeZone: string;
  readonly startAt: number | null;
  readonly endAt: number | null;
  readonly jitter: number;
  readonly catchUp: number;
  readonly overlap:
    | "skip"
    | "bufferOne"
    | "bufferAll"
    | "cancelOther"
    | "terminateOther"
    | "allowAll";
  /** Of the runs that it starts. Absent when there is none or values are hidden. */
  readonly input?: Value | undefined;
  readonly attributes: Readonly<Record<string, Value>>;
  readonly memo: Readonly<Record<string, Value>>;
  readonly runTimeout: number | null;
  /** Time since which it is paused; null when it is not. */
  readonly pausedAt: number | null;
  /** Why, in the words of whoever paused it; null for nothing. */
  readonly pauseReason: string | null;
  /** At most 10, none while it is paused. */
  readonly nextTimes: readonly number[];
  /** At most 10, the newest first. */
  readonly recentRuns: ReadonlyArray<{
    readonly workflowId: string;
    readonly runNumber: number;
    readonly scheduledTime: number;
    readonly startedAt: number;
  }>;
  /** Why the last start did not succeed, as name and message; null when it did. */
  readonly lastError: string | null;
  /** Times that have got no run because the run `workflowId` is still in progress; null if there are none. */
  readonly skipped: {
    readonly since: number;
    readonly count: number;
    readonly workflowId: string;
  } | null;
}

/** `GET /schedules?limit=&cursor=`, the newest first. `GET /schedules/{schedule}` answers with one of them. */
export interface SchedulesAnswer {
  readonly asOf: AsOf;
  readonly schedules: readonly ScheduleAnswer[];
  /** Cursor of the next page; null when there are no more. */
  readonly nextCursor: string | null;
}

/** `POST /schedules/{schedule}/trigger`: the run that was started. */
export interface TriggeredAnswer {
  readonly workflowId: string;
}

/** `POST /schedules/{schedule}/backfill`: times in ms since 1970 or as ISO texts, both included. It answers 204. */
export interface BackfillBody {
  readonly from: number | string;
  readonly to: number | string;
  /** Also starts the times that have had a run. @defaultValue false */
  readonly rerun?: boolean | undefined;
}
