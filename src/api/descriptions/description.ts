/**
 * Descriptions of runs, histories and schedules, and the options for listing them. The objects are
 * plain and flat, so that `console.table` shows them well. The answers of the HTTP API extend these
 * types.
 *
 * This file is also compiled for the page, so it imports no file that uses Node.
 */
import type { UnhandledReason } from "../../model/base/unhandled-reason.ts";
import type { WantedAttribute, WantedPrefix } from "./run-filter.ts";

/** An object with plain values. */
export type JsonObject = { readonly [key: string]: unknown };

/** Status of a run: `running`, or how it ended. */
export type RunStatus =
  "running" | "completed" | "failed" | "cancelled" | "terminated" | "timedOut" | "continuedAsNew";

/**
 * Why a run needs attention.
 *
 * - `failed`: it has failed, was not dismissed, and no later run of its workflow id has started.
 * - `definition`: no node has its workflow registered, or the leader has lacked it for a minute.
 * - `blocked`: its function cannot continue on the node that answers, or it is blocked in the
 *   leader's sample of the sleeping runs.
 * - `diverges`: it is in that sample, and would go another way with the leader's code; or the
 *   guard has found a clock or a random number that may change in a replay.
 * - `paused`: a step with `whenExhausted: "pause"` has exhausted its attempts.
 * - `parked`: a step has returned a value that cannot be stored, or has exhausted its attempts with
 *   `whenExhausted: "park"`; or it has ended with `leftParked`, and none of `failed`,
 *   `compensation` and `saga` applies.
 * - `saga`: it was cut off inside a saga, which is neither completed nor undone, and neither
 *   `failed` nor `compensation` applies.
 * - `retrying`: a step has failed three or more times and is being retried.
 * - `deadLetter`: it is a graph with a dead letter.
 * - `history`: its history is above 80% of a limit, not counting waiting messages, and it has not
 *   asked to continue as new.
 * - `stalled`: it holds a slot of a queue that cannot move, because of a deadlock or hung steps.
 * - `schedule`: its schedule has skipped three or more times in a row because the run has not
 *   ended; or it is the run of a schedule that cannot start its runs.
 * - `compensation`: it has ended and owes a compensation, and `failed` does not apply.
 * - `messages`: it has ended with `unhandledMessages`, and neither of those applies; or it refuses
 *   messages because its history is full.
 */
export type LookReason =
  | "failed"
  | "compensation"
  | "saga"
  | "messages"
  | "definition"
  | "blocked"
  | "diverges"
  | "paused"
  | "parked"
  | "retrying"
  | "deadLetter"
  | "history"
  | "stalled"
  | "schedule";

/** One row of a listing. Times are in ms since 1970. */
export interface RunSummary {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly status: RunStatus;
  /**
   * What an open run is waiting for on this node; null after it has ended.
   *
   * - `definition`: no node has its workflow registered, or the leader has lacked it for a minute.
   * - `blocked`: its function cannot continue here; the node's log has the reason.
   * - `paused`: it is waiting for `resume`.
   * - `queue`: it is waiting in a queue and has not started executing.
   * - `memory`: it is new or has grown, and waits until other runs have left room in this node's
   *   heap.
   * - `operation`: anything else.
   */
  readonly waitingFor:
    | "definition"
    | "operation"
    | "paused"
    | "blocked"
    | "queue"
    | "memory"
    | null;
  /** Time at which the run was paused; null if it is not paused. */
  readonly pausedAt: number | null;
  /**
   * The reason passed to `pause`, or which step has exhausted its attempts; null if there is none.
   */
  readonly pauseReason: string | null;
  /** Why the run needs attention; null if it does not. */
  readonly needsLook: LookReason | null;
  /**
   * Name and message of the original error behind `needsLook` or `dismissal`, without wrapper
   * errors. Null if nothing is wrong.
   */
  readonly rootCause: string | null;
  /**
   * What an ended run has left unfinished: a compensation, a parked step (see `leftParked`) or
   * messages. If several apply, it is the first of these. Absent if none does.
   */
  readonly owes?: "compensation" | "parked" | "messages" | undefined;
  /** When the run was dismissed, and the reason, which may be empty. Absent for all other runs. */
  readonly dismissal?: { readonly at: number; readonly reason: string } | undefined;
  /**
   * Number of a graph's dead letters, and the `nodeName` and `needsChoice` of the first. Absent if
   * there are none.
   */
  readonly deadLetters?:
    | {
        readonly count: number;
        readonly nodeName: string;
        readonly needsChoice?: boolean | undefined;
      }
    | undefined;
  readonly startedAt: number;
  /** Time at which the run ended; null while it is open. */
  readonly closedAt: number | null;
  /** Number of events in its history. */
  readonly historyLength: number;
  /** Size of its history in bytes. */
  readonly historyBytes: number;
  readonly group: number;
  readonly leaderNodeId: string | null;
}

/**
 * Why the leader has not started a step that is due.
 *
 * - `queue`, `worker`: a step queue, or every node that may run the step, has no capacity.
 * - `label`: no node with the step's label is reachable and able to run it.
 * - `graph`: its graph does not let the node start.
 * - `stateCopies`: the running nodes of its graph hold as many copies of the state as the heap
 *   allows.
 * - `clusterHeld`: the cluster is held after a restore.
 * - `isolation`: it was in flight at several crashes, and such steps start one at a time.
 * - `draining`: the leader is about to stop or to transfer leadership.
 * - `lease`: the leader has not heard from a majority recently.
 * - `log`: results wait for capacity in the log.
 * - `replay`, `decision`, `cancellation`, `ending`: its run first replays its history, records a
 *   marker or handles its first updates, handles a cancellation, or commits its end.
 * - `dispatch`: nothing stops it, and the leader is about to start it.
 */
export type StepWait = (typeof STEP_WAITS)[number];

/** The values of {@link StepWait}. */
export const STEP_WAITS = [
  "queue",
  "worker",
  "label",
  "graph",
  "stateCopies",
  "clusterHeld",
  "isolation",
  "draining",
  "lease",
  "log",
  "replay",
  "decision",
  "cancellation",
  "ending",
  "dispatch",
] as const;

/** One operation that a run waits for. */
export interface PendingOperation {
  /** Operation key, such as `step:charge#0`. */
  readonly key: string;
  /** Kind of the operation, such as `step`. */
  readonly kind: string;
  /**
   * The `name` of a condition. A run that is not in this node's memory has the name with which it
   * was suspended.
   */
  readonly name?: string | undefined;
  /** Number of failed attempts; 0 for operations other than steps. */
  readonly attempt: number;
  /**
   * Number of failed attempts that do not count, such as waits and attempts that `close()` has
   * aborted. Absent if all count.
   */
  readonly uncountedAttempts?: number | undefined;
  /**
   * Cluster time in ms of the next attempt, or at which a timer is due; null if neither applies.
   */
  readonly nextAttemptAt: number | null;
  /** Error of the last failed attempt. */
  readonly lastError: string | null;
  /**
   * Why a step that is due has not started. Present only if the leader answers. Absent in a paused
   * run.
   */
  readonly waitingFor?: StepWait | undefined;
  /** The label that no node has, if `waitingFor` is `label`. */
  readonly label?: string | undefined;
  /** Present while the step is parked. */
  readonly parked?: ParkedStep | undefined;
}

/**
 * When a sleep, a condition, or a wait for a signal or a promise began and ended. Times are in ms
 * since 1970.
 */
export interface WaitTimes {
  /** Operation key, such as `condition#0`. */
  readonly key: string;
  /** The `name` of a condition. */
  readonly name?: string | undefined;
  readonly startedAt: number;
  /** The event with which it ended. Absent if it is open, or was open when the run ended. */
  readonly end?: { readonly time: number; readonly index: number } | undefined;
}

/** A step that has run out of attempts and waits for an operator. */
export interface ParkedStep {
  /** The key that all its attempts have had, by which you can look for its effect. */
  readonly idempotencyKey: string;
  /** True if an attempt ended without the service's answer, so the effect may have happened. */
  readonly isOutcomeUnknown: boolean;
  /** False for a model call and a computed variable. */
  readonly canComplete: boolean;
  /**
   * Set if `whenUnstorable` has parked it. It has had its effect, so only a retry that names it
   * repeats it.
   */
  readonly hasEffect?: true | undefined;
}

/** The work that waits for a run with a parked step. */
export interface WaitingBehind {
  /** Number of runs that wait in the queue in which it holds a slot. */
  readonly queuedRuns: number;
  /** Number of items that have not started, in the maps around its parked steps. */
  readonly mapItems: number;
  /** The schedule that has started it, and counts it for `overlap`; null if there is none. */
  readonly scheduleId: string | null;
}

/** The executions of a graph node that wait for the same reason. */
export interface GraphWait {
  readonly nodeName: string;
  /**
   * `delay`, `canStart`, `concurrency`, `stateCopies` or `join`; in a `flow` node the kind of its
   * operation, such as `signal`. Over HTTP also `queue`.
   */
  readonly waitsFor: string;
  /** The nodes that a join lacks, or the names of the operations; at most 10. */
  readonly names: readonly string[];
  /** Number of executions, or of operations. */
  readonly count: number;
  /** Cluster time in ms at which the first delay ends; null for other reasons. */
  readonly until: number | null;
}

/** A dead letter of a graph, in brief. */
export interface DeadLetter {
  /** True for a `flow` node, which a retry starts over. */
  readonly isFlow?: boolean | undefined;
  /**
   * True if its last retry could not tell whether an earlier child still counts. The next one needs
   * the option `children`.
   */
  readonly needsChoice?: boolean | undefined;
  /** Node name and a counter, such as `ocr#3`. */
  readonly id: string;
  readonly nodeName: string;
  /** Start of its config as JSON; "" if it has none or values are hidden. */
  readonly config: string;
  /** Start of the error's message. */
  readonly lastError: string;
}

/** Identifies a related run, such as a fork. */
export interface ForkedRun {
  readonly workflowId: string;
  readonly runNumber: number;
}

/** The run that another one was forked from. */
export interface OriginOfFork extends ForkedRun {
  /** Index of the first event that was not copied; 1 if the whole run was restarted. */
  readonly index: number;
}

/** Description of one run. */
export interface RunDescription extends RunSummary {
  /**
   * Why the run is blocked on this node: the name and message of the error, or which definition is
   * missing. Null if it is not blocked.
   */
  readonly blockedBy: string | null;
  /**
   * The queue in which the run waits (`waitingFor` is then `queue`) or holds a slot; null if it has
   * no queue or has ended.
   */
  readonly queue: string | null;
  /**
   * Values of its replicated variables by name. Variables in scopes are prefixed with the scope's
   * path, such as `inner#0/status`.
   */
  readonly variables: Readonly<Record<string, unknown>>;
  readonly pendingOperations: readonly PendingOperation[];
  /** Current attributes: those passed at the start, with the run's changes. */
  readonly attributes: JsonObject;
  /** The memo passed at the start. */
  readonly memo: JsonObject;
  /** The metadata that the run was started with, or inherited. */
  readonly metadata: Metadata;
  /** The run that it was forked from; null if it is not a fork. */
  readonly forkedFrom: OriginOfFork | null;
  /** The newest run that was forked from it; null when there is none. */
  readonly forkedTo: ForkedRun | null;
  /**
   * Keys of the compensations that have failed, and were not dismissed or left to a fork. A fork
   * `from` such a key retries it.
   */
  readonly owedCompensations: readonly string[];
  /**
   * Keys of up to 100 steps that were parked when it ended, or that got no result although they may
   * have taken effect. For a saga in which it was cut off, the path of the undo, such as
   * `order#0/undo#0/`. Absent once it is dismissed, or a fork has taken them over.
   */
  readonly leftParked?: readonly string[] | undefined;
  /** Present while it has a parked step. */
  readonly waitingBehind?: WaitingBehind | undefined;
  /** Present while the run is open in a held cluster, where it starts no step. */
  readonly isHeld?: true | undefined;
  /**
   * In a fork: keys of the steps from after the failure whose results it keeps, although neither
   * they nor the fork had an `afterFailure`.
   */
  readonly keptAfterFailure: readonly string[];
  /**
   * In a fork: keys of the steps that had failed, and run again with new idempotency keys. Absent
   * if there are none.
   */
  readonly newKeys?: readonly string[] | undefined;
  /**
   * In a fork without `children`: keys of the children that may start over, and repeat their
   * completed steps. Absent if there are none.
   */
  readonly restartedChildren?: readonly string[] | undefined;
  /**
   * The messages that it had not handled when it failed or timed out, those that it may not have
   * handled, and the signals that may be lost although it completed. Empty once it is forked or
   * dismissed.
   */
  readonly unhandledMessages: readonly UnhandledMessage[];
  /**
   * The first 100 signals that a running or completed run has received, and that no wait or handler
   * has consumed.
   */
  readonly unconsumedSignals: readonly UnconsumedSignal[];
}

/** A signal that a run has not consumed. */
export type UnconsumedSignal = Pick<UnhandledMessage, "name" | "index" | "time">;

/** A signal or an update that a run has not handled. */
export interface UnhandledMessage {
  readonly kind: "signal" | "update";
  readonly name: string;
  /** Index of its event in the history, which has the payload. */
  readonly index: number;
  /** When the run accepted it, in ms since 1970. */
  readonly time: number;
  /**
   * True if a repetition with the same id counts as a duplicate, because the message has started
   * the run or may be handled, or the run has completed.
   */
  readonly needsNewId: boolean;
  /**
   * Present if its work may or may not have started. Look for its effect before you send it again.
   */
  readonly mayBeHandled?: true | undefined;
  /**
   * Why it is listed. May be absent if a node of 0.6.0 or an older release took part in the run.
   */
  readonly reason?: UnhandledReason | undefined;
}

/** One event in the history of a run. */
export interface HistoryEvent {
  /** Position in the history, from 0, without gaps. */
  readonly index: number;
  /** Cluster time in ms since 1970. */
  readonly time: number;
  /**
   * Type in the log: RunStart, Checkpoint, StepAttemptFailed, TimerFired, Signal, Cancel,
   * RunComplete …
   */
  readonly type: string;
  /** Key of the operation to which it belongs, or the name of a signal or update. */
  readonly key: string | null;
  /**
   * Input, outcome or payload. A failure is shown as `{ error: "RangeError: no luck" }`; a failed
   * attempt also has its number.
   */
  readonly value: unknown;
  /**
   * Start time of the step attempt that this event ends, in ms since 1970. Absent if the attempt
   * took less than a millisecond, and for all other events.
   */
  readonly startedAt?: number | undefined;
  /** True if `value` describes a thrown error, rather than a value that looks like one. */
  readonly hasFailed?: true | undefined;
  /**
   * Set on a `StepAttemptFailed` that is no failure of the step: it asked to wait, or its node
   * closed or could not serve it.
   */
  readonly uncounted?: "waiting" | "interrupted" | undefined;
  /** True for an `append` to a variable. `value` is then the array of the new items. */
  readonly isAppend?: true | undefined;
  /**
   * Set for the attempt after which a step was parked, and for the outcome that an operator then
   * gave it.
   */
  readonly parking?: "parked" | "byOperator" | undefined;
  /** On the first event of a forked run: the run from which the following events were copied. */
  readonly forkedFrom?: OriginOfFork | undefined;
}

/** Selects runs. Omitted fields match every run. */
export interface RunFilter {
  status?: RunStatus | readonly RunStatus[] | undefined;
  /** A workflow id or a prefix. */
  workflowId?: string | WantedPrefix | undefined;
  workflowName?: string | undefined;
  workflowVersion?: number | undefined;
  /** Conditions by attribute name. All must match. */
  attributes?: Readonly<Record<string, WantedAttribute | undefined>> | undefined;
  /** If true, selects only runs that need attention; see {@link LookReason}. @defaultValue false */
  needsLook?: boolean | undefined;
  /** Earliest start time, inclusive. */
  startedAfter?: Date | number | undefined;
  /** Latest start time, exclusive. */
  startedBefore?: Date | number | undefined;
}

/** Number of runs that need attention, in total and per reason. */
export type LookCounts = Readonly<Record<LookReason | "all", number>>;

/** Options of every read. */
export interface ReadOptions {
  /**
   * `linearizable` reflects everything that was acknowledged before the call, and needs a quorum.
   * `local` reads this node's state, which may be stale, and works without a quorum.
   * @defaultValue "linearizable"
   */
  consistency?: "linearizable" | "local" | undefined;
}

/** Selects one page of a listing. */
export interface PageOptions extends ReadOptions {
  /** Runs per page, from 1 to 1000. @defaultValue 100 */
  limit?: number | undefined;
  /** `nextCursor` of the previous page, with the same filter. @defaultValue the first page */
  cursor?: string | undefined;
}

/** One page of runs, the newest first. */
export interface RunPage {
  readonly runs: readonly RunSummary[];
  /** Cursor for the next page; null when there are no more runs. */
  readonly nextCursor: string | null;
}

/** What to do at a scheduled time if the run of an earlier time is still in progress. */
export type OverlapPolicy =
  "skip" | "bufferOne" | "bufferAll" | "cancelOther" | "terminateOther" | "allowAll";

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
  readonly metadata: Metadata;
  /** Null if the workflow's own timeout applies. */
  readonly runTimeout: number | null;
  /** Null if each run has the highest version. */
  readonly version: number | null;
  readonly queueKey: string | null;
  readonly priority: number;
  readonly startDelay: number;
  /** Time at which the schedule was paused; null if it is not paused. */
  readonly pausedAt: number | null;
  /** The reason passed to `pause`; null if there is none. */
  readonly pauseReason: string | null;
  /**
   * Up to ten next times, starting with past ones that are waiting for their run. Empty while the
   * schedule is paused. A future time may still be skipped if another run is in progress then.
   */
  readonly nextTimes: readonly number[];
  /** The newest ten runs, the newest first. */
  readonly recentRuns: readonly ScheduledRun[];
  /** Name and message of the error if the last start failed; otherwise null. */
  readonly lastError: string | null;
  /** Times that were skipped because of a run that is still in progress; null if there are none. */
  readonly skipped: {
    /** The first of these times. */
    readonly since: number;
    /** With `cron`, a count of 1,000 or more is a lower bound. */
    readonly count: number;
    /** The run that blocks the schedule. */
    readonly workflowId: string;
  } | null;
}

/** Strings that travel with a run, such as its tenant. They are fixed for the life of the run. */
export type Metadata = Readonly<Record<string, string>>;
