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
