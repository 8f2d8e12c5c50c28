/** Schedules, which start runs at recurring times. This file has types only. */
import type { Duration } from "../../util/text/duration.ts";
import type {
  OverlapPolicy,
  PageOptions,
  ReadOptions,
  ScheduleDescription,
} from "../descriptions/description.ts";
import type { AnyWorkflow, InputOf } from "../workflows/definition.ts";
import type { KnownName, Named } from "./client.ts";
import type { RunOf, StartOptions, WorkflowRun } from "./run.ts";

/** When and how a schedule starts runs. Either `cron` or `every` is required. */
export interface ScheduleChoices {
  /**
   * One or more cron expressions: minute, hour, day of the month, month, day of the week, with an
   * optional leading field for seconds. `"0 6 * * MON-FRI"` is 06:00 on weekdays.
   */
  cron?: string | readonly string[] | undefined;
  /** Interval between starts, at least 1 s. Counted from `startAt`, or from 1970 in UTC. */
  every?: Duration | undefined;
  /**
   * Time zone of `cron`, such as `"Europe/Berlin"`. A fixed time of day that a clock change skips
   * moves to the end of the gap; one that occurs twice runs once. An expression with `*` or a step
   * in its time of day runs whenever the clock shows a matching time.
   * @defaultValue "UTC"
   */
  timeZone?: string | undefined;
  /**
   * Scheduled times before this one are ignored.
   * @defaultValue the time at which the schedule is created
   */
  startAt?: Date | number | undefined;
  /** Scheduled times after this one are ignored. @defaultValue no end */
  endAt?: Date | number | undefined;
  /**
   * Maximum random delay of each start, so that many schedules for the same time do not all start
   * at once. A start is never delayed past the next scheduled time.
   * @defaultValue 0
   */
  jitter?: Duration | undefined;
  /**
   * How late a run may still start, after an outage or after waiting for another run. Older times
   * are skipped. Times up to 10 s late always run.
   * @defaultValue 1 day
   */
  catchUp?: Duration | undefined;
  /**
   * What to do at a scheduled time if the run of an earlier time is still in progress. `skip`:
   * start no run. `bufferOne`, `bufferAll`: start a run afterwards for one such time, or for each.
   * `cancelOther`: cancel the other run and wait for it to end. `terminateOther`: terminate the
   * other run. `allowAll`: run both.
   * @defaultValue "skip"
   */
  overlap?: OverlapPolicy | undefined;
  /** Options of the runs that are started. @defaultValue none */
  start?: Omit<StartOptions, "workflowId" | "ifRunning" | "ifClosed" | "debounce"> | undefined;
}

/**
 * Options for creating a schedule. `input` is the input of its runs, and may be omitted if it can
 * be undefined.
 */
export type ScheduleOptions<Input> = ScheduleChoices & {
  /** Unique id of the schedule, at most 200 bytes. */
  scheduleId: string;
} & ([Input] extends [void]
    ? { input?: Input | undefined }
    : undefined extends Input
      ? { input?: Input }
      : { input: Input });

/**
 * Changes to a schedule: any of the {@link ScheduleChoices}, and `input`. Omitted options are
 * unchanged; null resets an option to its default. `start` is replaced as a whole, except that its
 * `metadata` and `queueKey` stay unless they are named.
 */
export type ScheduleChanges<Input = unknown> = {
  [K in keyof ScheduleChoices]?: ScheduleChoices[K] | null;
} & { input?: Input | undefined };

/** The past times that `backfill` starts runs for. */
export interface BackfillOptions {
  /** Start of the range, inclusive. */
  from: Date | number;
  /** End of the range, inclusive. */
  to: Date | number;
  /**
   * Also starts times that already had a run, unless that run is still in progress.
   * @defaultValue false
   */
  rerun?: boolean | undefined;
}

/**
 * A handle on one schedule. All methods reject with ScheduleNotFoundError if the schedule does not
 * exist or has been deleted.
 */
export interface Schedule<Run = WorkflowRun, Input = unknown> {
  readonly scheduleId: string;
  /**
   * Pauses the schedule. Times until `resume` are skipped; runs in progress continue.
   *
   * @example
   * ```ts
   * await runtime.getSchedule("daily").pause({ reason: "stocktaking" });
   * ```
   */
  pause(options?: { reason?: string | undefined }): Promise<void>;
  /**
   * Resumes with the next scheduled time. Times that were waiting when the schedule was paused are
   * skipped.
   *
   * @example
   * ```ts
   * await runtime.getSchedule("daily").resume();
   * ```
   */
  resume(): Promise<void>;
  /**
   * Starts a run now, even if other runs are in progress or the schedule is paused. Resolves when
   * the run has been started, with its handle: `Run` is the `WorkflowRun` of the schedule's
   * workflow.
   * @throws the same errors as `client.startWorkflow`.
   *
   * @example
   * ```ts
   * const run = await runtime.getSchedule("daily").trigger();
   * await run.waitForCompletion();
   * ```
   */
  trigger(): Promise<Run>;
  /**
   * Starts a run for each past time from `from` to `to`, inclusive, that has not had one:
   * sequentially, or all at once with `overlap: "allowAll"`. The schedule remembers which times had
   * a run even after those runs are deleted. Resolves when the request is committed.
   * @throws {InvalidArgumentError} if `to` is before `from`.
   *
   * @example
   * ```ts
   * const [from, to] = [new Date("2026-03-01"), new Date("2026-03-08")];
   * await runtime.getSchedule("daily").backfill({ from, to });
   * ```
   */
  backfill(range: BackfillOptions): Promise<void>;
  /**
   * Changes the options for future runs. Runs in progress keep their options, and waiting times
   * still get their run.
   * @throws {InvalidArgumentError} as `runtime.schedule` does.
   *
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
  describe(options?: ReadOptions): Promise<ScheduleDescription>;
  /**
   * Deletes the schedule. Runs in progress continue.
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
  /**
   * Ids of the page's schedules that cannot be described, because their own runs are blocked.
   * Absent if there are none.
   */
  readonly blocked?: readonly string[] | undefined;
  /** Pass it as `cursor` for the next page; null on the last one. */
  readonly nextCursor: string | null;
}

/** Client calls for schedules. */
export interface ScheduleCalls {
  /**
   * Creates or updates a schedule that starts runs of a workflow, which is given as a definition or
   * by its name. By default each run has the highest version that any node has at its time.
   *
   * Call it whenever the program starts: the same `scheduleId`
   * refers to the same schedule, and changed options are applied. Each run has the workflow id
   * `<scheduleId>/<time>`, so each time gets one run.
   * @throws {InvalidArgumentError} for an invalid option, before anything is written.
   * @throws {WorkflowNotRegisteredError} if no node has the workflow.
   * @throws {ValidationError} if the input does not match its schema.
   *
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
   * Returns a handle on a schedule. Does not check that the schedule exists.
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
