/**
 * Output of applying a batch, besides the new state: results for the proposers and effects for the engine.
 *
 * Effects notify the engine of state changes and carry no decisions. A node that misses them (at startup, or by installing a snapshot)
 * reads the state instead.
 */

import type { HistorySize } from "../model/base/limits.ts";
import type { RunStatusName } from "../model/base/names.ts";
import type { Failure, QueueEntry } from "../model/commands/command.ts";
import type { CallOutcome, RequestKind, StartOutcome } from "../model/commands/command-choices.ts";
import type { Members } from "../model/commands/members.ts";
import type { Parking } from "../model/commands/run-commands.ts";
import type { ChildRecord } from "../model/commands/run-links.ts";
import type { RunEvent } from "../model/history-event.ts";
import type { RunFlag } from "../model/run-record.ts";
import type { RunName } from "../model/state/state-keys.ts";

export type { CallOutcome, StartOutcome };

/** Recorded progress of a step's current attempt. */
export interface StepProgress {
  /** Newest attempt recorded as started and not as failed; 0 for none. */
  readonly startedAttempt: number;
  /** Number of consecutive attempts that were interrupted. */
  readonly interruptions: number;
  /** True if the state has heartbeat details. */
  readonly hasHeartbeat: boolean;
  /** Replica that runs the attempt; 0 if unknown. */
  readonly replicaId: number;
  /** Number of the failed attempts that do not count; absent if there is none. */
  readonly uncounted?: number | undefined;
  /** True while the step is parked; absent otherwise. */
  readonly isParked?: true | undefined;
  /** True once the step has been parked with an unknown outcome, also after a retry; absent otherwise. */
  readonly isInDoubt?: true | undefined;
}

/** In-memory form of a timer, or of a step during or between attempts. Immutable: a change replaces the object. */
export interface PendingOperation {
  readonly key: string;
  /** Machine time at which its timer is due, in ms; null if it has no timer. */
  readonly deadline: number | null;
  /** Failed attempts so far for a step's retry delay, 0 for a timer. */
  readonly attempt: number;
  /** Null for a timer, and for a step for which only failed attempts are recorded. */
  readonly progress: StepProgress | null;
  /** The child that the operation waits for. Absent otherwise, so that a timer uses no memory for it. */
  readonly child?: ChildRecord | undefined;
  /** The queue entry of a run that is waiting or admitted; absent otherwise. */
  readonly place?: QueueEntry | undefined;
  /** While the run waits to start, later starts with this key join it; absent otherwise. */
  readonly debounceKey?: string | undefined;
}

/** In-memory form of an active run. All fields but its identity change as commands are applied. */
export interface ActiveRun extends HistorySize {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly runId: Uint8Array;
  readonly workflowName: string;
  readonly workflowVersion: number;
  /** Machine time in ms. */
  readonly startedAt: number;
  /** Machine time at which its wait to start ended; undefined while it waits, and if it ended before the state was loaded. */
  readonly executingSince?: number | undefined;
  /** Seq of its newest history event. */
  readonly lastSeq: number;
  /** True if its history has a Cancel. */
  readonly cancelRequested: boolean;
  /** Bits of RUN_FLAGS. */
  readonly flags: number;
  /** Last seq it had consumed when the leader suspended it; null if it was never suspended, or an attempt has started since. */
  readonly suspendedThrough: number | null;
  /** Seq of the Pause after which it consumes no events; null if it is not paused. */
  readonly pauseSeq: number | null;
  /** Retention after its end, in ms; null to use the leader's options. */
  readonly retentionMs: number | null;
  /** Returns true if the flag is set. */
  is(flag: RunFlag): boolean;
  /** Returns the pending operation with this key. */
  pending(key: string): PendingOperation | undefined;
  /** Returns its pending operations, in no particular order. */
  pendingOperations(): Iterable<PendingOperation>;
}

/** A run was started. Its first event is RunStart with seq 0; its timers follow as separate effects. */
export interface RunStartedEffect {
  readonly type: "runStarted";
  readonly run: ActiveRun;
  readonly event: RunEvent;
}

/** An event, such as a Signal or a Cancel, was appended to the history of a run that remains active. */
export interface HistoryAppendedEffect {
  readonly type: "historyAppended";
  readonly run: ActiveRun;
  readonly event: RunEvent;
}

/** A timer or retry delay was stored. It replaces the operation's previous one. */
export interface TimerSetEffect {
  readonly type: "timerSet";
  readonly run: ActiveRun;
  readonly key: string;
  /** Machine time in ms. */
  readonly deadline: number;
  /** Failed attempts so far for a step's retry delay, 0 for a timer. */
  readonly attempt: number;
}

/** A timer was removed: it fired or was cancelled, its operation settled, or the next attempt started. */
export interface TimerRemovedEffect {
  readonly type: "timerRemoved";
  readonly run: ActiveRun;
  readonly key: string;
}

/** The start of an attempt is recorded, so its closure may be called. */
export interface AttemptStartedEffect {
  readonly type: "attemptStarted";
  readonly run: ActiveRun;
  readonly key: string;
  readonly attempt: number;
  /** Number of consecutive interrupted attempts before this one. */
  readonly interruptions: number;
}

/** An attempt sent a heartbeat. */
export interface HeartbeatEffect {
  readonly type: "heartbeat";
  readonly run: ActiveRun;
  readonly key: string;
  readonly attempt: number;
  /** Encoded as a payload. */
  readonly details: Uint8Array;
}

/** Parts were appended to streams of a run. */
export interface StreamsGrewEffect {
  readonly type: "streamsGrew";
  readonly run: ActiveRun;
  readonly names: readonly string[];
}

/** Cancellation of a run was requested for the first time. Directly follows the `historyAppended` of its Cancel. */
export interface CancelRequestedEffect {
  readonly type: "cancelRequested";
  readonly run: ActiveRun;
  readonly reason: string;
}

/** The leader suspended a run. It need not be loaded until there is an event after `seq`. */
export interface RunParkedEffect {
  readonly type: "runParked";
  readonly run: ActiveRun;
  readonly seq: number;
}

/** A run ended; `event` is its last event. All its timers are removed. */
export interface RunEndedEffect {
  readonly type: "runEnded";
  readonly run: ActiveRun;
  readonly status: RunStatusName;
  readonly event: RunEvent;
}

/** Ended runs were deleted or dismissed, or what they owe has changed. */
export interface RetiredEffect {
  readonly type: "retired" | "dismissed" | "debtChanged";
  readonly runs: readonly RunName[];
}

/** An effect on one active run. */
export type RunEffect =
  | RunStartedEffect
  | HistoryAppendedEffect
  | TimerSetEffect
  | TimerRemovedEffect
  | AttemptStartedEffect
  | HeartbeatEffect
  | StreamsGrewEffect
  | CancelRequestedEffect
  | RunParkedEffect
  | RunEndedEffect;

/** Nodes joined, left or changed their address. */
export interface MembersChangedEffect {
  readonly type: "membersChanged";
  readonly members: Members;
}

/** Ended runs added calls for other runs to the outbox. */
export interface OutboxGrewEffect {
  readonly type: "outboxGrew";
}

/** A queue was paused or resumed, or its limits changed. */
export interface QueueChangedEffect {
  readonly type: "queueChanged";
  readonly name: string;
}

/** The hold of a restored cluster has ended. */
export interface ReleasedEffect {
  readonly type: "released";
  /** The hold's `backupTime`. */
  readonly heldSince: number;
}

/** A notification for the engine. */
export type Effect =
  | RunEffect
  | RetiredEffect
  | MembersChangedEffect
  | OutboxGrewEffect
  | QueueChangedEffect
  | ReleasedEffect;

/**
 * Result of a RunStart.
 *
 * A start with a message, a debounce or `awaitsEnd` has two more outcomes. `closing`: the run is about to end, and the start may be retried.
 * `historyLimit`: the signal would have made the run's history too large. A fork can also be `notFound`: its source run is no longer
 * retained. Or it is `stale`: a run that its plan depends on has changed, and the caller plans it again with the same request id.
 */
export interface StartResult {
  readonly type: "start";
  readonly outcome: StartOutcome | "closing" | "historyLimit" | "notFound" | "stale";
  /** The run that was started or found. */
  readonly runNumber: number;
  /** Workflow id of that run, if it was found by its debounce key. */
  readonly workflowId?: string | undefined;
  /** Name and version of the run that was found, for error messages. */
  readonly existing: { readonly workflowName: string; readonly workflowVersion: number } | null;
}

/**
 * Result of an external call other than a start.
 *
 * - `done`: delivered, requested or terminated.
 * - `notFound`: there is no such run.
 * - `closed`: the run had ended; `status` says how.
 * - `historyLimit`: the signal would have made the history too large.
 * - `repeated`: cancellation was already requested, or the promise was already settled.
 * - `otherWorkflow`: the run belongs to a different workflow than the caller expected.
 * - `closing`: the run is about to end.
 */
export interface CallResult {
  readonly type: "call";
  readonly kind: Exclude<RequestKind, "start">;
  readonly outcome: CallOutcome;
  /** The target run; 0 if there is none. */
  readonly runNumber: number;
  /** Final status of the run if the outcome is `closed`, otherwise null. */
  readonly status: RunStatusName | null;
}

/** Reason why a command had no effect. */
export type IgnoredReason =
  /** The command's run is not the active one, or has ended. */
  | "noSuchRun"
  | "notPending"
  | "repeated"
  /** The request id belongs to a call of another kind. */
  | "otherRequest"
  /** The command refers to an event that is not in the history. */
  | "notReached"
  /** The run is paused: no attempt starts and no timer fires. */
  | "paused";

/**
 * Result of a MemberJoin, MemberLeave or MemberPublish.
 *
 * - `joined`: the node has a new replica id.
 * - `known`: the node is already a member.
 * - `stale`: a newer data directory of the node is a member.
 * - `removed`: the node was removed, and its directory must not be used again.
 * - `tooOld`: the node does not support all commands that the members support.
 * - `left`: the node is no longer a member.
 * - `unknown`: the node was not a member.
 * - `last`: no member would remain.
 * - `published`: the definitions are stored.
 */
export interface MemberResult {
  readonly type: "member";
  readonly outcome:
    | "joined"
    | "known"
    | "stale"
    | "removed"
    | "tooOld"
    | "left"
    | "unknown"
    | "last"
    | "published";
  readonly replicaId: number;
}

/** Result of one command of a batch. */
export type CommandResult =
  | StartResult
  | CallResult
  | MemberResult
  | { readonly type: "applied" }
  | { readonly type: "ignored"; readonly reason: IgnoredReason };

/** A pending operation as stored in the state. */
export interface OperationState {
  readonly key: string;
  /** Machine time at which its timer is due, in ms; null if it has no timer. */
  readonly deadline: number | null;
  /** Failed attempts so far. */
  readonly attempt: number;
  /** Number of those that do not count. @defaultValue 0 */
  readonly uncounted?: number | undefined;
  /** Set while the step is parked. */
  readonly parking?: Parking | undefined;
  readonly lastFailure: Failure | null;
  /** Newest attempt recorded as started and not as failed; 0 for none. */
  readonly startedAttempt: number;
  /** Number of consecutive attempts that were interrupted. */
  readonly interruptions: number;
  /** Details of its last heartbeat as a payload; null without one. */
  readonly lastHeartbeat: Uint8Array | null;
  /** True for a promise that is already settled. @defaultValue false */
  readonly isSettled?: boolean | undefined;
  /** Replica that runs the newest attempt. @defaultValue 0: unknown */
  readonly replicaId?: number | undefined;
}
