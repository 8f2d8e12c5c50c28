/**
 * The data of a schedule as stored in the log: its specification (options with defaults applied,
 * times and durations in ms), and the state and messages of its run.
 */

import type { ScheduleChoices } from "../../api/clients/schedule.ts";
import type {
  JsonObject,
  Metadata,
  OverlapPolicy,
  ScheduledRun,
} from "../../api/descriptions/description.ts";
import type { QueryType, SignalType, UpdateType } from "../../api/workflows/messages.ts";
import type { SCHEDULE_FORK, SCHEDULE_INHERITED, SCHEDULE_RULES } from "../../model/base/names.ts";
import { METADATA_KEY } from "../../model/base/names.ts";
import type { DueTimesState } from "../../stored/due-times.ts";
import type { Progress } from "./schedule-plan.ts";
import type { StartedTimes } from "./started-times.ts";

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

/** Options of the runs that a schedule starts. */
export interface ScheduledStart {
  /** Null to use the workflow's own timeout. */
  readonly runTimeout: number | null;
  readonly attributes: JsonObject | null;
  readonly memo: JsonObject | null;
  readonly [METADATA_KEY]?: Metadata;
  /**
   * Absent if it would be empty.
   */
  readonly dispatch?: DispatchOptions;
}

/** The start options that decide which version executes, and when. */
export interface DispatchOptions {
  readonly version?: number | undefined;
  readonly queueKey?: string | undefined;
  readonly priority?: number | undefined;
  readonly startDelay?: number | undefined;
}

/** The specification of a schedule. */
export interface ScheduleSpec extends ScheduleTiming {
  readonly workflowName: string;
  readonly input: unknown;
  readonly catchUpMs: number;
  readonly overlap: OverlapPolicy;
  readonly start: ScheduledStart;
}

/** Returns true if both have the same timing options. */
export function isSameTiming(one: ScheduleTiming, other: ScheduleTiming): boolean {
  const text = ({ cron, everyMs, timeZone, startAt, endAt, jitterMs }: ScheduleTiming): string =>
    JSON.stringify([cron, everyMs, timeZone, startAt, endAt, jitterMs]);
  return text(one) === text(other);
}

/** Converts a specification back into options. */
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
      metadata: start[METADATA_KEY],
      ...start.dispatch,
    },
  };
}

/** A range of past times to run: (after, through]. */
export interface Backfill {
  readonly after: number;
  readonly through: number;
  /** Includes the times that have had a run. Rules 2 only. @defaultValue false */
  readonly rerun?: boolean;
}

/** A pause of a schedule. */
export interface SchedulePause {
  readonly since: number;
  readonly reason: string | null;
}

/** The state of a schedule. */
export interface ScheduleState {
  /** True if it was deleted and its run is about to end. */
  readonly isDeleted: boolean;
  readonly spec: ScheduleSpec;
  /** Incremented by each change of the specification. */
  readonly revision: number;
  /** Used under rules 1. */
  readonly times: DueTimesState;
  /** Absent under rules 1. */
  readonly progress?: Progress;
  /** Workflow id of the run in progress that prevents the next start. Absent under rules 1. */
  readonly blockedBy?: string | null;
  readonly pause: SchedulePause | null;
  readonly backfills: readonly Backfill[];
  /** Newest first. */
  readonly recentRuns: readonly ScheduledRun[];
  readonly lastError: string | null;
  /** Time of the last triggered run. */
  readonly triggeredAt: number;
}

/** The input of a schedule's run. */
export interface ScheduleStart {
  readonly scheduleId: string;
  readonly spec: ScheduleSpec;
  /** State of the previous run. @defaultValue the schedule is new */
  readonly state?: Omit<ScheduleState, "spec"> | undefined;
  /** Started times of the previous run. Absent under rules 1. */
  readonly started?: StartedTimes | undefined;
  /**
   * Id of the schedule's first run with replay rules 2. The ids of the runs that it starts are
   * derived from it.
   */
  readonly seed?: string | undefined;
  /** The state of a catch-up and of a backoff, which may outlast a run that continues early. */
  readonly carried?: Readonly<{
    hasEndedLast: boolean;
    isBacklogReported: boolean;
    backoffMs: number;
  }>;
}

/** A new specification. */
export interface SpecChange {
  readonly spec: ScheduleSpec;
  /** The revision that the change is based on; null to apply it unconditionally. */
  readonly revision: number | null;
  /**
   * Absent in the `update` of an older client, which leaves out `start.dispatch` without meaning to
   * clear it.
   */
  readonly knowsDispatch?: true;
}

/** Signals of a schedule's run. */
export type ScheduleSignals = {
  readonly [SCHEDULE_RULES]: SignalType<3 | null>;
  readonly [SCHEDULE_FORK]: SignalType<ScheduledFork>;
  readonly [SCHEDULE_INHERITED]: SignalType<string[]>;
};

/** The fork of a scheduled run has started or ended, or an inherited run has ended. */
export interface ScheduledFork {
  readonly workflowId: string;
  readonly isRunning: boolean;
}

/** Queries of a schedule's run. */
export type ScheduleQueries = {
  readonly state: QueryType<() => ScheduleState>;
};

/** Updates of a schedule's run. */
export type ScheduleUpdates = {
  /** Returns false if the specification has changed meanwhile. */
  readonly set: UpdateType<(change: SpecChange) => boolean>;
  readonly pause: UpdateType<(reason: string | null) => void>;
  readonly resume: UpdateType<() => void>;
  /** Returns the workflow id of the triggered run. */
  readonly trigger: UpdateType<() => string>;
  readonly backfill: UpdateType<(range: Backfill) => void>;
  readonly delete: UpdateType<() => void>;
};
