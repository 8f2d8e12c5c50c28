/** Schedules: runs that are started again and again, at certain times. This file has types only. */
import type { Duration } from "../util/duration.ts";
import type { KnownName, Named } from "./client.ts";
import type { AnyWorkflow, InputOf } from "./definition.ts";
import type { JsonObject, PageOptions } from "./description.ts";
import type { RunOf, StartOptions, WorkflowRun } from "./run.ts";

/** What happens at a time when the run of an earlier one is still under way. */
export type OverlapPolicy =
  | "skip"
  | "bufferOne"
  | "bufferAll"
  | "cancelOther"
  | "terminateOther"
  | "allowAll";

/** When and how a schedule starts runs. One of `cron` and `every` has to be there. */
export interface ScheduleChoices {
  /**
   * Times as a cron expression, or several: minute, hour, day of the month, month, day of the week; a
   * sixth field in front has seconds. `"0 6 * * MON-FRI"` is six o'clock on working days.
   */
  cron?: string | readonly string[] | undefined;
  /** Time from one start to the next, 1 s at least. Counted from `startAt`, or from 1970 in UTC. */
  every?: Duration | undefined;
  /**
   * Time zone of `cron`, such as `"Europe/Berlin"`. A fixed time of day that a change of clocks leaves
   * out moves to the end of the gap; one that comes twice counts once. An expression with `*` or a step
   * in its time of day runs whenever the clock shows a matching time. @defaultValue "UTC"
   */
  timeZone?: string | undefined;
  /** No time before this one counts. @defaultValue the schedule begins when it is made */
  startAt?: Date | number | undefined;
  /** No time after this one counts. @defaultValue it goes on for ever */
  endAt?: Date | number | undefined;
  /**
   * Each start comes up to this much later than its time, and before the next one: so that a hundred
   * schedules of midnight do not all begin at once. @defaultValue 0
   */
  jitter?: Duration | undefined;
  /**
   * How late a time may still get its run, after an outage or while it waits for another run. An older
   * time gets none. Times up to 10 s late always count. @defaultValue 1 day
   */
  catchUp?: Duration | undefined;
  /**
   * What happens at a time when the run of an earlier one is still under way. `skip`: it gets no run.
   * `bufferOne`, `bufferAll`: one such time, or each, gets its run afterwards. `cancelOther`: the other
   * run is asked to end itself, and waited for. `terminateOther`: it ends at once. `allowAll`: both run.
   * @defaultValue "skip"
   */
  overlap?: OverlapPolicy | undefined;
  /** Options of the runs that are started. @defaultValue none */
  start?: Pick<StartOptions, "runTimeout" | "attributes" | "memo"> | undefined;
}

/** Options for making a schedule. The input may be left out where it can be undefined. */
export type ScheduleOptions<Input> = ScheduleChoices & {
  /** Names the schedule: at most 200 bytes. The same id means the same schedule. */
  scheduleId: string;
} & ([Input] extends [void]
    ? { input?: undefined }
    : undefined extends Input
      ? { input?: Input }
      : { input: Input });

/** What is changed of a schedule. What is left out stays; null takes an option back to its default. */
export type ScheduleChanges<Input = unknown> = {
  [K in keyof ScheduleChoices]?: ScheduleChoices[K] | null;
} & { input?: Input | undefined };

/** The past times that `backfill` starts runs for. */
export interface BackfillOptions {
  /** Start of the range, included. */
  from: Date | number;
  /** End of the range, included. */
  to: Date | number;
  /** Also starts the times that have had a run, unless that is still running. @defaultValue false */
  rerun?: boolean | undefined;
}

/** A run that a schedule has started. */
export interface ScheduledRun {
  readonly workflowId: string;
  readonly runNumber: number;
  /** Its `ctx.scheduledTime`, in ms since 1970. */
  readonly scheduledTime: number;
  /** When it was started, in ms since 1970. */
  readonly startedAt: number;
}

/** Description of a schedule. Times are in ms since 1970, durations in ms. */
export interface ScheduleDescription {
  readonly scheduleId: string;
  readonly workflowName: string;
  /** Empty for a schedule with `every`. */
  readonly cron: readonly string[];
  /** Null for a schedule with `cron`. */
  readonly every: number | null;
  readonly timeZone: string;
  readonly startAt: number | null;
  readonly endAt: number | null;
  readonly jitter: number;
  readonly catchUp: number;
  readonly overlap: OverlapPolicy;
  readonly input: unknown;
  /** Attributes of the runs that are started. */
  readonly attributes: JsonObject;
  readonly memo: JsonObject;
  /** Null for that of the workflow. */
  readonly runTimeout: number | null;
  /** Since when it is paused; null when it is not. */
  readonly pausedAt: number | null;
  /** What was given to `pause`; null for nothing. */
  readonly pauseReason: string | null;
  /**
   * The next ten times at most, starting with past ones that wait for their run. None while it is
   * paused. A future time may yet be skipped, if another run is in progress then.
   */
  readonly nextTimes: readonly number[];
  /** The newest ten runs, the newest first. */
  readonly recentRuns: readonly ScheduledRun[];
  /** Why the last start did not succeed, as name and message; null when it did. */
  readonly lastError: string | null;
  /** Times that have got no run because of a run that is still in progress; null if there are none. */
  readonly skipped: {
    /** The first of these times. */
    readonly since: number;
    /** With `cron`, a count of 1,000 or more is a lower bound. */
    readonly count: number;
    /** The run that blocks the schedule. */
    readonly workflowId: string;
  } | null;
}

/**
 * A handle on one schedule. All methods reject with ScheduleNotFoundError when there is none with this
 * id, or it has been deleted.
 */
export interface Schedule<Run = WorkflowRun, Input = unknown> {
  readonly scheduleId: string;
  /**
   * Starts no runs until `resume`. Times that come meanwhile get none; those under way go on.
   *
   * @example
   * ```ts
   * await runtime.getSchedule("daily").pause({ reason: "stocktaking" });
   * ```
   */
  pause(options?: { reason?: string | undefined }): Promise<void>;
  /**
   * Resumes with the next time. Times that were waiting at the pause get no run.
   *
   * @example
   * ```ts
   * await runtime.getSchedule("daily").resume();
   * ```
   */
  resume(): Promise<void>;
  /**
   * Starts a run now, whatever else is under way, and also while the schedule is paused. Resolves when
   * it has been started.
   *
   * @throws what `startWorkflow` throws.
   * @example
   * ```ts
   * const run = await runtime.getSchedule("daily").trigger();
   * await run.waitForCompletion();
   * ```
   */
  trigger(): Promise<Run>;
  /**
   * Starts a run for each time from `from` to `to`, both included, that is over and has had none: one
   * after the other, or all at once with `overlap: "allowAll"`. The schedule remembers its times
   * after their runs are forgotten. Resolves when the request is committed.
   *
   * @throws {InvalidArgumentError} when `to` is before `from`.
   * @throws {UpgradeInProgressError} for `rerun`, until all nodes have a version that knows it.
   * @example
   * ```ts
   * const [from, to] = [new Date("2026-03-01"), new Date("2026-03-08")];
   * await runtime.getSchedule("daily").backfill({ from, to });
   * ```
   */
  backfill(range: BackfillOptions): Promise<void>;
  /**
   * Changes options from now on. Runs in progress keep theirs, and times that wait keep their run.
   *
   * @throws {InvalidArgumentError} as `runtime.schedule` does.
   * @example
   * ```ts
   * await runtime.getSchedule("daily").update({ cron: "0 7 * * *", endAt: null });
   * ```
   */
  update(changes: ScheduleChanges<Input>): Promise<void>;
  /**
   * Describes the schedule: its options, its next times and its newest runs.
   *
   * @example
   * ```ts
   * const { nextTimes } = await runtime.getSchedule("daily").describe();
   * ```
   */
  describe(): Promise<ScheduleDescription>;
  /**
   * Ends the schedule. Runs under way go on.
   *
   * @example
   * ```ts
   * await runtime.getSchedule("daily").delete();
   * ```
   */
  delete(): Promise<void>;
}

/** Type of the handle on a schedule of one definition. */
export type ScheduleOf<W> = Schedule<RunOf<W>, InputOf<W>>;

/** One page of schedules. */
export interface SchedulePage {
  readonly schedules: readonly ScheduleDescription[];
  /** Pass it as `cursor` for the next page; null on the last one. */
  readonly nextCursor: string | null;
}

/** The calls on schedules. */
export interface ScheduleCalls {
  /**
   * Starts runs of a workflow at certain times, in its highest version that any node has by then. Call
   * it at each start of the program: with the same `scheduleId` it is the same schedule, and takes the
   * options that have changed. A run has the id `<scheduleId>/<time>`, so that each time has one.
   *
   * @throws {InvalidArgumentError} for an option that is wrong, before anything is written.
   * @throws {WorkflowNotRegisteredError} when no node has the workflow.
   * @throws {ValidationError} when the input does not fit its schema.
   * @example
   * ```ts
   * await runtime.schedule(processOrder, {
   *   scheduleId: "daily",
   *   cron: "0 6 * * *",
   *   timeZone: "Europe/Berlin",
   *   input: order,
   * });
   * ```
   */
  schedule<W extends AnyWorkflow | KnownName>(
    workflow: W,
    options: ScheduleOptions<InputOf<Named<W>>>,
  ): Promise<ScheduleOf<Named<W>>>;
  /**
   * Returns the handle on a schedule, without asking for it.
   *
   * @example
   * ```ts
   * await runtime.getSchedule("daily").pause();
   * ```
   */
  getSchedule(scheduleId: string): Schedule;
  /**
   * Lists schedules, the newest first.
   *
   * @example
   * ```ts
   * const { schedules } = await runtime.listSchedules();
   * console.table(schedules, ["scheduleId", "workflowName", "overlap"]);
   * ```
   */
  listSchedules(page?: PageOptions): Promise<SchedulePage>;
}
