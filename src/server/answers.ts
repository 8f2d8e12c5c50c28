/**
 * The HTTP API in types: what each route is given and answers. The server, the page and the command
 * line share this file, so it imports nothing.
 *
 * Times are ms since 1970, by the clock of the cluster. Paths stand below `/api/v1`. Workflow ids in
 * paths are percent-encoded; `~` and the base64url of the id does as well, for proxies that decode
 * `%2F`. Fields are only ever added.
 */

/** What a caller may do. Each role may do all that those before it may. */
export type Role = "metrics" | "read" | "operate" | "admin";

/** Status of a run: `running`, or how it ended. */
export type RunStatusText =
  | "running"
  | "completed"
  | "failed"
  | "cancelled"
  | "terminated"
  | "timedOut"
  | "continuedAsNew";

/**
 * A value of a workflow: plain JSON, with a Date as ISO text. With `?values=exact` it is an
 * {@link ExactValue}, which is also taken as input with that parameter.
 */
export type Value =
  | string
  | number
  | boolean
  | null
  | readonly Value[]
  | { readonly [key: string]: Value };

/** A value with its types, as superjson writes it. */
export interface ExactValue {
  readonly json: Value;
  readonly meta?: Value | undefined;
}

/** Stands for a value that is longer than `valueBytesMax` of the request. */
export interface ValuePreview {
  /** The beginning of the value as plain JSON text, about `valueBytesMax` bytes of it. */
  readonly text: string;
  /** Size of the whole value as it is stored. */
  readonly bytes: number;
}

/** What every answer on runs has. */
export interface AsOf {
  /** The last log entry that the node had applied. A larger one is a later state. */
  readonly index: number;
  /** Time of the cluster at that moment. */
  readonly time: number;
  /** The node that has answered. */
  readonly nodeId: string;
}

/** An operation that a run waits for. */
export interface PendingOperationAnswer {
  /** Operation key, such as `step:charge#0`. */
  readonly key: string;
  /** Kind of the operation, such as `step`, `sleep` or `signal`. */
  readonly kind: string;
  /** Number of failed attempts; 0 when it is no step. */
  readonly attempt: number;
  /** When the next attempt begins, or a timer is due; null when it waits for no time. */
  readonly nextAttemptAt: number | null;
  /** Error of the last failed attempt. */
  readonly lastError: string | null;
}

/** A piece of the strip that shows a run in a list: time in which a step worked. */
export interface ShapePiece {
  readonly startedAt: number;
  readonly endedAt: number;
  readonly hasFailed: boolean;
}

/** A run in a list. */
export interface RunRow {
  readonly workflowId: string;
  readonly runNumber: number;
  /** False when a later run has the same workflow id. */
  readonly isNewest: boolean;
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly status: RunStatusText;
  /**
   * What a running run waits for; null after its end. `definition`: no node has its workflow.
   * `blocked`: its function cannot go on. `paused`: somebody has paused it. `queue`: it has not begun.
   */
  readonly waitingFor: "definition" | "operation" | "paused" | "blocked" | "queue" | null;
  /** Time since which it is paused; null when it is not. */
  readonly pausedAt: number | null;
  /** Why, in the words of whoever paused it; null for nothing. */
  readonly pauseReason: string | null;
  readonly startedAt: number;
  /** Time of its end; null while it runs. */
  readonly closedAt: number | null;
  /** Number of events in its history. */
  readonly historyLength: number;
  /** Size of its history in bytes. */
  readonly historyBytes: number;
  /**
   * Where the run stands, in one sentence, such as "charge failed 3 times, tries again in 8 s". It
   * is true at `asOf.time`; `standingOf` in view/standing.ts makes it again for a later time.
   */
  readonly standing: string;
  /**
   * Why somebody should look: it failed, no node has its definition, it is blocked, it is paused
   * because the attempts of a step are used up, or a step has failed three times or more and is tried
   * again. Null when nothing is wrong.
   */
  readonly needsLook:
    | "failed"
    | "definition"
    | "blocked"
    | "paused"
    | "retrying"
    | "schedule"
    | null;
  /** The error behind that, without its wrappers; null when nothing is wrong. */
  readonly rootCause: string | null;
  /** What a running run waits for, at most 8 of them; those that fail come first. */
  readonly pendingOperations: readonly PendingOperationAnswer[];
  /** At most 24 pieces; only with `?shape=true`. */
  readonly shape?: readonly ShapePiece[] | undefined;
}

/**
 * `GET /runs?status=&workflow=&version=&prefix=&attribute=&needsLook=true&startedAfter=&startedBefore=&limit=&cursor=&shape=true`,
 * the newest first. `status` may be several, with commas between. `attribute` is `name=value`,
 * `name^=beginning`, `name>=least`, `name<end` or `!name` for runs without it, and may be given several
 * times.
 */
export interface RunsAnswer {
  readonly asOf: AsOf;
  readonly runs: readonly RunRow[];
  /**
   * Cursor of the next page; null when there are no more runs. A page can have fewer runs than
   * `limit`, even none, and be followed by others.
   */
  readonly nextCursor: string | null;
  /** Of all runs, whatever the list is asked for. */
  readonly counts: { readonly running: number; readonly needsLook: number };
}

/**
 * `GET /run-counts?by=`, with what selects runs in `GET /runs`. `by` is `status`, `workflow` or
 * `attribute:name`.
 */
export interface RunCountsAnswer {
  readonly asOf: AsOf;
  /** Null when they are counted apart. */
  readonly count: number | null;
  /** By status, workflow or value, the largest group first; null without `by`. */
  readonly groups: Readonly<Record<string, number>> | null;
}

/** `GET /runs/{id}`, with `?run=2` that run of the id, otherwise the newest. */
export interface RunAnswer extends RunRow {
  readonly asOf: AsOf;
  /** All of them. */
  readonly pendingOperations: readonly PendingOperationAnswer[];
  /** Queue in which it waits for its turn, or has its place; null when it has none. */
  readonly queue: string | null;
  /** Time in a start delay, a debounce or a queue before it started executing; up to `asOf.time` if it still waits. */
  readonly waitMs: number;
  /** Time from then to its end, or to `asOf.time`. */
  readonly executionMs: number;
  /** Why the run cannot go on on this node; null when it can. */
  readonly blockedBy: string | null;
  /** Replicated variables by name; empty when values are hidden. */
  readonly variables: Readonly<Record<string, Value>>;
  /**
   * Only with `?valueBytesMax=`: the variables that are left out of `variables`, because they are
   * longer or the answer has 256 KiB of values already.
   */
  readonly variablePreviews?: Readonly<Record<string, ValuePreview>> | undefined;
  readonly attributes: Readonly<Record<string, Value>>;
  readonly memo: Readonly<Record<string, Value>>;
  /** True when the caller may not see values: variables, attributes and memo are empty. */
  readonly areValuesHidden: boolean;
  readonly leaderNodeId: string | null;
  /** True when the answering node has the workflow registered, and it is a graph. */
  readonly isGraph: boolean;
  /** The run that it was forked from, with the index of the first event that was not copied; null when it was started. */
  readonly forkedFrom: (ForkedRunAnswer & { readonly index: number }) | null;
  /** The newest run that was forked from it; null when there is none. */
  readonly forkedTo: ForkedRunAnswer | null;
}

/** A run that has something to do with a fork. */
export interface ForkedRunAnswer {
  readonly workflowId: string;
  readonly runNumber: number;
}

/** One event in the history of a run. */
export interface HistoryEventAnswer {
  /** Position in the history, from 0, without gaps. */
  readonly index: number;
  readonly time: number;
  /**
   * Type in the log: RunStart, Checkpoint, StepAttemptFailed, TimerFired, Signal, Cancel,
   * RunComplete …
   */
  readonly type: string;
  /** Key of the operation to which it belongs, or the name of a signal or update. */
  readonly key: string | null;
  /**
   * Input, outcome or payload; a failure is `{ error: "RangeError: no luck" }`, that of an attempt
   * with `attempt`, its number. Absent when there is none or values are hidden.
   */
  readonly value?: Value | undefined;
  /** Replaces a `value` that is longer than `valueBytesMax`. Errors and attributes are always whole. */
  readonly preview?: ValuePreview | undefined;
  /** When the attempt began that this event ends; absent when that is not known. */
  readonly startedAt?: number | undefined;
  /** True when `value` is an error that was thrown, not a value that looks like one. */
  readonly hasFailed?: true | undefined;
}

/**
 * `GET /runs/{id}/history?run=&from=0&limit=500`, or `?last=500` for the end. With
 * `accept: application/x-ndjson` each line is one event, and `?follow=true` waits for further ones
 * until the run has ended. With `?valueBytesMax=` longer values are previews, and a page may have
 * fewer events than asked for: it ends after 256 KiB of values or 1 MiB of stored history.
 */
export interface HistoryAnswer {
  readonly asOf: AsOf;
  readonly workflowId: string;
  readonly runNumber: number;
  readonly events: readonly HistoryEventAnswer[];
  /** `from` of the next page; null when these are the last ones for now. */
  readonly next: number | null;
  readonly areValuesHidden: boolean;
}

/** An error that a workflow or a step threw. */
export interface FailureAnswer {
  readonly name: string;
  readonly message: string;
  readonly code: string | null;
}

/** `GET /runs/{id}/result?run=&wait=30s`: status 200 when the run has ended, 202 when not yet. */
export interface ResultAnswer {
  readonly workflowId: string;
  readonly status: RunStatusText;
  /** What the function returned. Absent when it returned nothing or values are hidden. */
  readonly value?: Value | undefined;
  /** Why there is no result; null for a run that goes on or has completed. */
  readonly error: FailureAnswer | null;
  readonly areValuesHidden: boolean;
}

/**
 * Data of the event `changes` of `GET /changes`, server-sent events; `?run=ID` tells of one run
 * only. It comes five times a second at most, and says what to ask for again. The first one comes
 * at once and has `more: true`: what happened before is not known.
 */
export interface ChangesEvent {
  readonly asOf: AsOf;
  /** Workflow ids, at most 100. */
  readonly runs: readonly string[];
  /** True when more runs have changed than are named. */
  readonly more: boolean;
  /** True when leader or members have changed. */
  readonly cluster: boolean;
}

/** `GET /me`: who the caller is, and what the page has to know of the server. */
export interface MeAnswer {
  readonly name: string;
  readonly role: Role;
  /** True when `DELETE /session` would sign the caller out. */
  readonly hasSession: boolean;
  readonly areValuesHidden: boolean;
  readonly nodeId: string;
  readonly version: string;
}

/** One thing that has to be well. */
export interface HealthCheck {
  readonly ok: boolean;
  /** Since when it is not, as ISO text; null when that is not known, or it is well. */
  readonly since: string | null;
  /** How it stands, and what to do when it is not well. */
  readonly say: string;
}

/**
 * `GET /health`, not below `/api/v1`: status 200 when the node is ready for calls, else 503. Probes
 * ask for `/ready` and `/live`, which answer with one word, and need no token.
 */
export interface HealthAnswer {
  readonly ready: boolean;
  readonly checks: {
    readonly node: HealthCheck;
    readonly state: HealthCheck;
    readonly leader: HealthCheck;
  };
}

/** `POST /session`: trades a token for a cookie, which the page needs. Answers with `MeAnswer`. */
export interface SessionRequest {
  readonly token: string;
}

/** `POST /runs`. Options are those of `startWorkflow`. */
export interface StartRunRequest {
  readonly workflow: string;
  readonly version?: number | undefined;
  readonly workflowId?: string | undefined;
  readonly input?: Value | undefined;
  readonly ifRunning?: "useExisting" | "fail" | "terminateExisting" | undefined;
  readonly ifClosed?: "useExisting" | "startNew" | "startNewIfFailed" | "fail" | undefined;
  /** ms, or a text such as "2h". */
  readonly runTimeout?: number | string | undefined;
  readonly startDelay?: number | string | undefined;
  readonly queueKey?: string | undefined;
  readonly priority?: number | undefined;
  readonly debounce?:
    | { readonly wait: number | string; readonly maxWait?: number | string | undefined }
    | undefined;
  readonly attributes?: Readonly<Record<string, Value>> | undefined;
  readonly memo?: Readonly<Record<string, Value>> | undefined;
}

/**
 * `POST /runs/{id}/fork?run=`: 201. A new run goes on from a place in that one, by default where it
 * has failed.
 */
export interface ForkRunRequest {
  /** Key of the first operation that runs again, or index of the first event that is not copied. */
  readonly from?: string | number | undefined;
  /** Of the new run; absent for that of the old one. */
  readonly workflowId?: string | undefined;
  readonly version?: number | undefined;
  readonly input?: Value | undefined;
  /** False leaves out the signals and updates that came behind that place. */
  readonly keepSignals?: boolean | undefined;
  /** True makes the new run wait in the queue of its workflow. */
  readonly queued?: boolean | undefined;
}

/** Answer of `POST /runs`, `/runs/{id}/fork` and `/runs/{id}/rerun`: status 201 when it started a run, else 200. */
export interface StartedAnswer {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly started: boolean;
}

/**
 * `POST /runs/{id}/signals/{name}`: 204. The header `idempotency-key` is the signal's id: the same
 * one is delivered once.
 */
export interface SignalBody {
  readonly payload?: Value | undefined;
}

/**
 * `POST /runs/{id}/updates/{name}` and, with role read, `/queries/{name}`. The header
 * `idempotency-key` is the update's id.
 */
export interface MessageBody {
  readonly input?: Value | undefined;
}

/** What the handler of a query or an update answered. */
export interface MessageAnswer {
  /** Absent when it answered nothing. */
  readonly value?: Value | undefined;
}

/** `POST /runs/{id}/cancel`, `/terminate`, `/pause`; `/resume` and `/retry` take none. All answer 204. */
export interface ReasonBody {
  readonly reason?: string | undefined;
}

/** Every error: `application/problem+json`. */
export interface ProblemAnswer {
  /** `urn:raftwork:error:` and the code. */
  readonly type: string;
  readonly status: number;
  /** Stable, such as `ERR_WORKFLOW_NOT_FOUND`. */
  readonly code: string;
  readonly detail: string;
  /** True when the same call may succeed later, unchanged. */
  readonly retryable: boolean;
  /** What is wrong with a body, a parameter or an input, by path. */
  readonly issues?: readonly { readonly path: string; readonly message: string }[] | undefined;
  /** The role that the call needs; only with status 403. */
  readonly neededRole?: Role | undefined;
}

// What the API answers about queues of runs.

/** Limits of a queue; what is absent is no limit. */
export interface QueueLimitsAnswer {
  readonly concurrency?: number | undefined;
  /** `per` in ms, or a text such as "1m". */
  readonly rate?: { readonly limit: number; readonly per: number | string } | undefined;
  /** The same for the runs with one `queueKey`. */
  readonly perKey?: Omit<QueueLimitsAnswer, "perKey"> | undefined;
}

/** `GET /queues/{name}`. */
export interface QueueAnswer {
  readonly name: string;
  /** Nothing begins until it is resumed. */
  readonly isPaused: boolean;
  /** Runs that wait to begin. */
  readonly waiting: number;
  /** Runs that have begun and not ended. */
  readonly running: number;
  /** Null when the node that answers knows none. */
  readonly limits: QueueLimitsAnswer | null;
  /** True when they were set by hand, false when they are those of the code. */
  readonly areLimitsSet: boolean;
  /** Runs by key, null for those without one; all of it null when there are more than 100. */
  readonly keys:
    | readonly {
        readonly key: string | null;
        readonly waiting: number;
        readonly running: number;
      }[]
    | null;
}

// What the API is given and answers about schedules.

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

// Answers about streams.

/** One part of a stream. A `reset` says that the step is tried again: what it has written so far is void. */
export interface StreamPartAnswer {
  readonly type: "chunk" | "reset";
  readonly offset: number;
  /** Key of the step. */
  readonly step: string;
  /** Absent when there is none or values are hidden. */
  readonly chunk?: Value | undefined;
}

/**
 * `GET /runs/{id}/streams/{name}?run=&from=0&limit=500`. With `accept: application/x-ndjson` each
 * line is one part, and `?follow=true` waits for further ones until the run has ended.
 */
export interface StreamAnswer {
  readonly asOf: AsOf;
  readonly workflowId: string;
  readonly runNumber: number;
  readonly parts: readonly StreamPartAnswer[];
  /** `from` of the next page, which may have none yet; null when the run has ended and these are the last. */
  readonly next: number | null;
  readonly areValuesHidden: boolean;
}

// What the API is given and answers about the cluster: its members, the workflows that they have, and how both have fared.

/** How runs have gone that ended since `since` of the answer. */
export interface RunFigures {
  readonly completed: number;
  /** Failed, or ran out of time. */
  readonly failed: number;
  /** From start to end, in ms: half of the newest completed runs took no longer. Null when there are none. */
  readonly medianMs: number | null;
  /** The same for 95 of 100. */
  readonly highMs: number | null;
  /** Time of these runs in a start delay, a debounce or a queue. */
  readonly waitMs: Percentiles;
  /** Time from the end of that wait to the end of the run. */
  readonly executionMs: Percentiles;
}

/** The median and the 95th percentile of a time; null when there are no runs. */
export interface Percentiles {
  readonly medianMs: number | null;
  readonly highMs: number | null;
}

/** How attempts of a step have gone. */
export interface StepFigures {
  readonly name: string;
  readonly attempts: number;
  readonly failed: number;
  /** Time that all attempts took together, in ms. */
  readonly totalMs: number;
}

/** One version of a workflow. */
export interface WorkflowVersionAnswer {
  readonly version: number;
  /** Nodes that have it, in order. */
  readonly nodeIds: readonly string[];
  readonly activeRuns: number;
  readonly ended: RunFigures;
  /** Messages that it declares; null when this node does not have it. */
  readonly messages: {
    readonly signals: readonly string[];
    readonly queries: readonly string[];
    readonly updates: readonly string[];
  } | null;
}

/** One workflow with its versions, the newest first. */
export interface WorkflowAnswer {
  readonly name: string;
  readonly activeRuns: number;
  readonly versions: readonly WorkflowVersionAnswer[];
  /** At most 30, those that took most time first. */
  readonly steps: readonly StepFigures[];
}

/** `GET /workflows`, by name. */
export interface WorkflowsAnswer {
  readonly asOf: AsOf;
  readonly workflows: readonly WorkflowAnswer[];
  /** Time since which runs and steps that ended are in the figures: at most a day ago. */
  readonly since: number;
}

/** One member of the cluster. What only the node itself can tell is null when it does not answer. */
export interface MemberAnswer {
  readonly nodeId: string;
  readonly address: string;
  readonly role: "voter" | "learner" | "joining";
  readonly isLeader: boolean;
  readonly isConnected: boolean;
  /** Version of Raftwork. */
  readonly version: string | null;
  /** Log entries that another node has applied and this one has not. */
  readonly behind: number | null;
  readonly appliedIndex: number | null;
  /** The last log entry that it knows to be committed. */
  readonly commitIndex: number | null;
  /** Bytes of its data directory. */
  readonly diskBytes: number | null;
  /** Memory of its process (resident set size). */
  readonly memoryBytes: number | null;
  /** When its process opened the node, by its own clock. */
  readonly openedAt: number | null;
}

/** Two running nodes, by id: `from` cannot connect to `to`. */
export interface BrokenLinkAnswer {
  readonly from: string;
  readonly to: string;
}

/** `GET /cluster`. */
export interface ClusterAnswer {
  readonly asOf: AsOf;
  readonly clusterId: string;
  /** Null when this node knows of no leader. */
  readonly leaderNodeId: string | null;
  readonly term: number;
  readonly members: readonly MemberAnswer[];
  readonly brokenLinks: readonly BrokenLinkAnswer[];
  /** "2 of 3 voters answer: the cluster works, and stops when one more is lost." */
  readonly standing: string;
}

/** `POST /cluster/transfer`: leadership goes to `to`, or to the voter that is furthest. */
export interface TransferBody {
  readonly to?: string | undefined;
  /** Time that steps of the leader get to end before, such as "10s". */
  readonly drain?: string | number | undefined;
}

/** Its answer: who leads then. */
export interface TransferredAnswer {
  readonly leaderNodeId: string;
}

/** `POST /cluster/leave`: the node that is asked leaves. */
export interface LeaveBody {
  /** Time that its steps get to end before, such as "10s". */
  readonly drain?: string | number | undefined;
}

/** Its answer: which node that was. */
export interface LeftAnswer {
  readonly nodeId: string;
}

/**
 * `GET /cluster/figures`: how the cluster went in the last 15 minutes, as the node has seen it. Each
 * list has one figure for each of `times`, the oldest first; null where it is not known.
 */
export interface FiguresAnswer {
  readonly asOf: AsOf;
  readonly times: readonly number[];
  /** Events of runs that were committed, by second. */
  readonly commits: readonly number[];
  /** How long a commit took, in ms, while this node led: half of them took no longer. */
  readonly commitMedianMs: readonly (number | null)[];
  /** The same for 95 of 100. */
  readonly commitHighMs: readonly (number | null)[];
  /** Log entries that another node had applied and this one had not. */
  readonly behind: readonly {
    readonly nodeId: string;
    readonly entries: readonly (number | null)[];
  }[];
}
