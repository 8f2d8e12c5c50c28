/** Descriptions of runs: plain, flat objects, so that `console.table` shows them well. */
import type { WantedAttribute, WantedPrefix } from "./run-filter.ts";

/** An object with plain values. */
export type JsonObject = { readonly [key: string]: unknown };

/** Status of a run: `running`, or how it ended. */
export type RunStatus =
  | "running"
  | "completed"
  | "failed"
  | "cancelled"
  | "terminated"
  | "timedOut"
  | "continuedAsNew";

/**
 * Why somebody should look at a run. `failed`: it has failed, and no later run of its workflow id has
 * begun. `definition`: no node has its workflow registered. `blocked`: its function cannot go on on the
 * node that is asked. `paused`: the attempts of a step with `whenExhausted: "pause"` are used up.
 * `retrying`: a step has failed three times or more, and is tried again. `schedule`: its schedule has
 * skipped three times or more in a row, because the run has not ended.
 */
export type LookReason = "failed" | "definition" | "blocked" | "paused" | "retrying" | "schedule";

/** One row of a listing. Times are machine time, in ms since 1970. */
export interface RunSummary {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly status: RunStatus;
  /**
   * What a running run waits for on this node. `definition`: no node has its workflow registered.
   * `blocked`: its function cannot go on here, and the log says why. `paused`: for `resume`. `queue`: it
   * has not begun, and waits for its turn. `operation`: anything else. Null after its end.
   */
  readonly waitingFor: "definition" | "operation" | "paused" | "blocked" | "queue" | null;
  /** Time since which it is paused; null when it is not. */
  readonly pausedAt: number | null;
  /** What was given to `pause`, or which step has used up its attempts; null for nothing. */
  readonly pauseReason: string | null;
  /** Why somebody should look at the run; null when nothing is wrong. */
  readonly needsLook: LookReason | null;
  /**
   * The error behind that, as name and message: not a wrapper, but what was thrown first. Null when
   * nothing is wrong.
   */
  readonly rootCause: string | null;
  readonly startedAt: number;
  /** Time of its end; null while it runs. */
  readonly closedAt: number | null;
  /** Number of events in its history. */
  readonly historyLength: number;
  /** Size of its history in bytes. */
  readonly historyBytes: number;
  readonly group: number;
  readonly leaderNodeId: string | null;
}

/** One operation that a run waits for. */
export interface PendingOperation {
  /** Operation key, such as `step:charge#0`. */
  readonly key: string;
  /** Kind of the operation, such as `step`. */
  readonly kind: string;
  /** Number of failed attempts; 0 when it is no step. */
  readonly attempt: number;
  /**
   * Time of the next attempt, or at which a timer is due, in ms of machine time; null when it waits
   * for no time.
   */
  readonly nextAttemptAt: number | null;
  /** Error of the last failed attempt. */
  readonly lastError: string | null;
}

/** A run that was forked from another one. */
export interface ForkedRun {
  readonly workflowId: string;
  readonly runNumber: number;
}

/** The run that another one was forked from. */
export interface OriginOfFork extends ForkedRun {
  /** Index of the first event that was not copied; 1 when the whole run began again. */
  readonly index: number;
}

/** Description of one run. */
export interface RunDescription extends RunSummary {
  /**
   * Why the run cannot go on on this node: name and message of the error that blocks it, or which
   * definition is missing. Null when nothing is wrong.
   */
  readonly blockedBy: string | null;
  /**
   * Queue in which it waits for its turn (`waitingFor` is `queue` then), or has its place; null when it has
   * none, and after its end.
   */
  readonly queue: string | null;
  /**
   * Values of its replicated variables by name. Those in scopes have path and name, such as
   * `inner#0/status`.
   */
  readonly variables: Readonly<Record<string, unknown>>;
  readonly pendingOperations: readonly PendingOperation[];
  /** Attributes: those of the start, as the run has changed them. */
  readonly attributes: JsonObject;
  /** Memo that was given at the start. */
  readonly memo: JsonObject;
  /** The run that it was forked from; null when it was started. */
  readonly forkedFrom: OriginOfFork | null;
  /** The newest run that was forked from it; null when there is none. */
  readonly forkedTo: ForkedRun | null;
}

/** One event in the history of a run. */
export interface HistoryEvent {
  /** Position in the history, from 0, without gaps. */
  readonly index: number;
  /** Machine time in ms since 1970. */
  readonly time: number;
  /**
   * Type in the log: RunStart, Checkpoint, StepAttemptFailed, TimerFired, Signal, Cancel,
   * RunComplete …
   */
  readonly type: string;
  /** Key of the operation to which it belongs, or the name of a signal. */
  readonly key: string | null;
  /**
   * Input, outcome or payload. A failure is shown as `{ error: "RangeError: no luck" }`, that of an
   * attempt with its number.
   */
  readonly value: unknown;
  /**
   * When the attempt of a step began that this is the end of, in ms since 1970. Missing when it took
   * less than a millisecond, and for all other events.
   */
  readonly startedAt?: number | undefined;
  /** True when `value` is an error that was thrown, not a value that looks like one. */
  readonly hasFailed?: true | undefined;
  /** Of the first event of a forked run: where it has the next ones from. */
  readonly forkedFrom?: OriginOfFork | undefined;
}

/** Selects runs. Fields that are missing do not matter. */
export interface RunFilter {
  status?: RunStatus | readonly RunStatus[] | undefined;
  /** A workflow id, or how it begins. */
  workflowId?: string | WantedPrefix | undefined;
  workflowName?: string | undefined;
  workflowVersion?: number | undefined;
  /** What is asked of attributes, by their names; all of it has to fit. */
  attributes?: Readonly<Record<string, WantedAttribute | undefined>> | undefined;
  /** True for those that somebody should look at: see {@link LookReason}. @defaultValue false */
  needsLook?: boolean | undefined;
  /** Earliest start time, inclusive. */
  startedAfter?: Date | number | undefined;
  /** Latest start time, exclusive. */
  startedBefore?: Date | number | undefined;
}

/** Runs that somebody should look at: how many there are, and how many for each reason. */
export type LookCounts = Readonly<Record<LookReason | "all", number>>;

/** Selects one page of a listing. */
export interface PageOptions {
  /** Runs on a page, from 1 to 1000. @defaultValue 100 */
  limit?: number | undefined;
  /** `nextCursor` of the page before, with the same filter. @defaultValue the first page */
  cursor?: string | undefined;
}

/** One page of runs, the newest first. */
export interface RunPage {
  readonly runs: readonly RunSummary[];
  /** Cursor for the next page; null when there are no more runs. */
  readonly nextCursor: string | null;
}
