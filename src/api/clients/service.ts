/**
 * The service behind run handles and start calls, on a cluster member or in an external client.
 * Payloads are bytes here, so that the same contract works over the network.
 */

import type { RunStatusName } from "../../model/base/names.ts";
import type {
  IfClosed,
  IfRunning,
  Outcome,
  QueueEntry,
  QueueLimits,
} from "../../model/commands/command.ts";
import type { QueueOverrides } from "../../model/commands/queue-commands.ts";
import type { StreamRowPart } from "../../model/commands/stream-commands.ts";
import type { RunEvent } from "../../model/runs/history-event.ts";
import type { StoredVariable } from "../../model/runs/variable-value.ts";
import type { RunQuery } from "../../model/search/run-listing.ts";
import type { CountRequest } from "../../model/search/run-tally.ts";
import type { Attribute } from "../../model/state/attribute.ts";
import type { RunName } from "../../model/state/state-keys.ts";
import type {
  HistoryEvent,
  LookCounts,
  RunDescription,
  RunSummary,
  WaitTimes,
} from "../descriptions/description.ts";
import type { StepQueueDescription } from "./queue-handle.ts";

/** Timeout and abort signal of a call. */
export interface CallBounds extends WaitBounds {
  readonly timeoutMs: number;
  /**
   * Deduplicates a call that changes something, when its caller repeats it. @defaultValue a new id
   */
  readonly requestId?: Uint8Array | undefined;
  /**
   * Proposes the call only while this node leads in that term, and then waits for its outcome
   * without a timeout.
   * @defaultValue any leader
   */
  readonly term?: number | undefined;
  /** The run whose step makes a start. @defaultValue none */
  readonly caller?: { readonly workflowId: string; readonly runNumber: number } | undefined;
  /**
   * Lets a start wait briefly while many runs on this node wait for a turn, because each of them
   * takes memory.
   * @defaultValue false
   */
  readonly isPaced?: boolean | undefined;
}

/** Bounds and consistency of a read. */
export interface ReadBounds extends CallBounds {
  /** If true, reads this node's state, which may be stale. @defaultValue false */
  readonly isLocal?: boolean | undefined;
  /**
   * If true, `isLocal` is set only because an earlier read has brought the node up to date. It does
   * not hold for another node.
   */
  readonly isContinued?: boolean | undefined;
}

/** One start call. */
export interface StartRequest {
  readonly workflowId: string;
  readonly workflowName: string;
  readonly workflowVersion: number;
  /** An encoded payload. */
  readonly input: Uint8Array;
  readonly ifRunning: IfRunning;
  readonly ifClosed: IfClosed;
  readonly runTimeoutMs?: number | undefined;
  readonly startDelayMs?: number | undefined;
  /** An encoded payload. */
  readonly attributes?: Uint8Array | undefined;
  /** The attributes that runs can be filtered by. */
  readonly searchable?: readonly Attribute[] | undefined;
  /** An encoded payload. */
  readonly memo?: Uint8Array | undefined;
  /** Encoded by `encodeMetadata`. */
  readonly metadata?: Uint8Array | undefined;
  /** Encoded by `encodeFailureHandler`. */
  readonly onFailure?: Uint8Array | undefined;
  readonly retentionMs?: number | undefined;
  /** Delivered atomically with the start, to the new or existing run. */
  readonly signal?: SignalRequest | undefined;
  /** The same for an update. Not together with `signal`. */
  readonly update?: UpdateOfStart | undefined;
  /** The run's queue entry. */
  readonly place?: QueueEntry | undefined;
  /** The run starts executing this long after the last start that found it waiting. */
  readonly debounceMs?: number | undefined;
  /** Maximum debounce delay after the first start. */
  readonly debounceMaxMs?: number | undefined;
  /** Identifies the debounced run instead of the workflow id, until it starts executing. */
  readonly debounceKey?: string | undefined;
  /** Set if the caller has chosen the workflow id. */
  readonly chosenId?: ChosenId | undefined;
}

/** The facts by which a start is compared with an earlier one of its workflow id. */
export interface ChosenId {
  /** The input before the schema changed it, as a payload. @defaultValue the request's input */
  readonly sentInput?: Uint8Array | undefined;
  /** The caller has passed "useExisting" itself. @defaultValue false */
  readonly acceptsOtherInput?: boolean | undefined;
}

/** The run that a start has started or found. */
export interface StartAnswer {
  /** Differs from the request's if the run was found by its `debounceKey`. */
  readonly workflowId: string;
  readonly runNumber: number;
  readonly started: boolean;
}

/** Request to start a new run with events copied from another. */
export interface ForkRequest {
  /**
   * Key of an operation, or seq of the first event that is not copied; null for where the run
   * failed, or its current position.
   */
  readonly from: string | number | null;
  /** Null to keep that of the original run. */
  readonly workflowId: string | null;
  /** Null to keep that of the original run. */
  readonly workflowVersion: number | null;
  /** An encoded payload; null to keep the input of the original run. */
  readonly input: Uint8Array | null;
  /** Whether signals and updates received after the fork point are forwarded. */
  readonly keepSignals: boolean;
  /** Whether the new run waits in the queue of its workflow. */
  readonly queued: boolean;
  readonly cancelled?: boolean | undefined;
  /**
   * What becomes of failed and terminated children. Undefined if the caller has not chosen: they
   * restart.
   */
  readonly children?: "restart" | "resume" | undefined;
  /** Undefined if the caller has not chosen: the child is forked, with a warning. */
  readonly handledChild?: "fork" | "refuse" | undefined;
  /** Undefined if the caller has not chosen. */
  readonly afterFailure?: "keep" | "repeat" | undefined;
}

/** The run that a call addresses. A null `runNumber` means the newest run of the workflow id. */
export interface RunTarget {
  readonly workflowId: string;
  readonly runNumber: number | null;
  /** The run must belong to this workflow. @defaultValue any */
  readonly workflowName?: string | undefined;
  /** Whether to follow the run with that number when it continues as new. @defaultValue false */
  readonly follow?: boolean | undefined;
}

/** Limits of a wait for a run. Without `timeoutMs`, the wait lasts until the run ends. */
export interface WaitBounds {
  readonly timeoutMs: number | undefined;
  /**
   * If the node is still catching up after its start, the call has this long from the end of that.
   * @defaultValue only `timeoutMs` counts
   */
  readonly afterCatchUpMs?: number | undefined;
  readonly abortSignal: AbortSignal | undefined;
}

/** The end of a run. It has no outcome when the run was terminated or timed out. */
export interface RunEnding {
  /**
   * Number of the run that ended, which may be a successor by continue-as-new. Not set for a child.
   */
  readonly runNumber?: number | undefined;
  readonly status: RunStatusName;
  readonly outcome: Outcome | null;
  /** Reason of a termination, if one was given. */
  readonly reason: string | null;
}

/** One signal. */
export interface SignalRequest {
  readonly name: string;
  /** An encoded payload. */
  readonly payload: Uint8Array;
  /** The sender's deduplication id; null for a signal that is never resent. */
  readonly signalId: string | null;
}

/** One query. */
export interface QueryRequest {
  readonly name: string;
  /** An encoded payload. */
  readonly input: Uint8Array;
}

/** One update. */
export interface UpdateRequest extends QueryRequest {
  /** Deduplication id. @defaultValue generated by the engine */
  readonly updateId: string | null;
  /**
   * If true, a service may return the outcome instead of the accepted update, to save a request.
   */
  readonly wantsOutcome?: boolean;
}

/** An update that a run has accepted. */
export interface StartedUpdate {
  readonly name: string;
  readonly updateId: string;
}

/** An update that is sent with a start. */
export interface UpdateOfStart extends StartedUpdate {
  /** An encoded payload: the output of the schema that the start's version declares, if any. */
  readonly input: Uint8Array;
  /** The input as the caller passed it. */
  readonly sent: Uint8Array;
}

/** Description of a run, with payloads as bytes. */
export interface DescribedRun
  extends Omit<RunDescription, keyof RunSummary | "variables" | "attributes" | "memo"> {
  readonly summary: RunSummary;
  readonly variables: ReadonlyMap<string, StoredVariable>;
  readonly attributes: Uint8Array | null;
  readonly memo: Uint8Array | null;
  /** The waits of an active run, for the server's timeline. */
  readonly waits?: readonly WaitTimes[] | undefined;
}

/** An operator's decision on the step with this key or name. */
export type StepRequest = { readonly step: string } & (
  | { readonly action: "retry" | "fail" }
  | { readonly action: "complete"; readonly payload: Uint8Array }
);

/** Selects events of a run. */
export interface EventsRequest {
  /** Seq of the first event. */
  readonly from: number;
  /**
   * If `from` is past the last event of a running run: true waits for an event, false returns none.
   */
  readonly wait: boolean;
}

/** Consecutive events of a run. */
export interface EventsAnswer {
  /** Number of the run that was found. */
  readonly runNumber: number;
  /** Id of the run. Distinguishes it from a later run with the same workflow id and number. */
  readonly runId: Uint8Array;
  readonly events: readonly RunEvent[];
  /** True when no more events will follow. */
  readonly isLast: boolean;
  /**
   * Returns the public form of an event. The service provides it, so that handles load no protobuf
   * code.
   */
  readonly view: (event: RunEvent) => HistoryEvent;
}

/** Selects a part of a stream. */
export interface StreamRequest {
  readonly name: string;
  /** Offset of the first part. */
  readonly from: number;
  /**
   * If the run is open and has no parts from `from` on: true waits for more, false returns none.
   */
  readonly wait: boolean;
}

/** Consecutive parts of a stream. */
export interface StreamAnswer {
  /** Number of the run that was found. */
  readonly runNumber: number;
  /** Id of the run. Distinguishes it from a later run with the same workflow id and number. */
  readonly runId: Uint8Array;
  readonly parts: readonly StreamRowPart[];
  /** True when no more parts will follow. */
  readonly isLast: boolean;
}

/** Changes to a queue. Omitted fields are unchanged. */
export interface QueueChange {
  readonly name: string;
  readonly isPaused?: boolean | undefined;
  /** Null restores the limits of its definition. */
  readonly limits?: QueueOverrides | null | undefined;
}

/** Status of a queue. */
export interface DescribedQueue {
  readonly isPaused: boolean;
  /** Number of runs that are waiting for a slot. */
  readonly waiting: number;
  /** Number of runs that hold a slot. */
  readonly running: number;
  /** The limits in effect, if the node that answers knows them. */
  readonly limits: QueueLimits | null;
  /** True if the limits were set with `update`. */
  readonly areLimitsSet: boolean;
  readonly steps: StepQueueDescription | null;
  /** Run counts by key; null if there are too many keys. */
  readonly keys:
    | readonly {
        readonly key: string;
        readonly waiting: number;
        readonly running: number;
      }[]
    | null;
}

/** One page of runs. */
export interface ListAnswer {
  readonly runs: readonly RunSummary[];
  readonly nextCursor: string | null;
  /**
   * Machine time when the search started, in ms. Runs that start during the search may be missing.
   */
  readonly machineTime: number;
}

/**
 * Serves run handles. Each call has a request id and is retried until its timeout. A call for one
 * run rejects with WorkflowIdConflictError if the run belongs to another workflow than the target
 * names.
 */
export interface WorkflowService {
  start(request: StartRequest, bounds: CallBounds): Promise<StartAnswer>;
  /** Resolves when the run has ended. @throws {WaitTimeoutError} @throws {WorkflowNotFoundError} */
  ending(target: RunTarget, bounds: WaitBounds): Promise<RunEnding>;
  /**
   * Resolves with the name of the new run. @throws {WorkflowNotFoundError} @throws
   * {WorkflowAlreadyStartedError} @throws {ForkRefusedError} @throws {InvalidArgumentError}
   */
  fork(target: RunTarget, request: ForkRequest, bounds: CallBounds): Promise<RunName>;
  /** @throws {WorkflowNotFoundError} @throws {RunEndedError} @throws {HistoryLimitError} */
  signal(target: RunTarget, request: SignalRequest, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  cancel(target: RunTarget, reason: string, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  terminate(target: RunTarget, reason: string, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  pause(target: RunTarget, reason: string, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  resume(target: RunTarget, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} @throws {RunNotEndedError} */
  delete(target: RunTarget, children: boolean, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} @throws {RunNotEndedError} */
  dismiss(target: RunTarget, reason: string, bounds: CallBounds): Promise<void>;
  /**
   * Resolves with the encoded result.
   * @throws {WorkflowNotFoundError}
   * @throws {HandlerNotFoundError}
   * @throws {QueryFailedError}
   */
  query(target: RunTarget, request: QueryRequest, bounds: ReadBounds): Promise<Uint8Array>;
  /**
   * Resolves when the run has accepted the update.
   * @throws {WorkflowNotFoundError}
   * @throws {HandlerNotFoundError}
   * @throws {UpdateRefusedError}
   * @throws {RunEndedError}
   */
  startUpdate(
    target: RunTarget,
    request: UpdateRequest,
    bounds: CallBounds,
  ): Promise<StartedUpdate | Outcome>;
  /**
   * Resolves with the outcome of the handler. @throws {UpdateNotFoundError} @throws {RunEndedError}
   */
  updateOutcome(workflowId: string, update: StartedUpdate, bounds: WaitBounds): Promise<Outcome>;
  /**
   * Settles a promise of a run.
   * @throws {InvalidArgumentError} for a malformed id.
   * @throws {PromiseNotFoundError}
   * @throws {PromiseSettledError}
   * @throws {RunEndedError}
   */
  settlePromise(promiseId: string, outcome: Outcome, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  describe(target: RunTarget, bounds: ReadBounds): Promise<DescribedRun>;
  /**
   * See `WorkflowRun.retry`. A blocked run is replayed on the node that gets the call.
   * @throws {WorkflowNotFoundError}
   */
  retry(target: RunTarget, children: ForkRequest["children"], bounds: CallBounds): Promise<void>;
  settleStep(target: RunTarget, request: StepRequest, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  events(target: RunTarget, request: EventsRequest, bounds: ReadBounds): Promise<EventsAnswer>;
  /** @throws {WorkflowNotFoundError} */
  stream(target: RunTarget, request: StreamRequest, bounds: ReadBounds): Promise<StreamAnswer>;
  list(request: RunQuery, bounds: ReadBounds): Promise<ListAnswer>;
  /** Returns the number of runs per group. */
  count(request: CountRequest, bounds: ReadBounds): Promise<ReadonlyMap<string, number>>;
  /** Counts the runs that need attention. */
  countNeedsLook(bounds: ReadBounds): Promise<LookCounts>;
  /** Pauses or resumes a queue, or changes its limits. */
  setQueue(change: QueueChange, bounds: CallBounds): Promise<void>;
  /** Returns the status of a queue. An unknown queue is reported as empty. */
  describeQueue(name: string, bounds: ReadBounds): Promise<DescribedQueue>;
  /** Returns the log clock, in ms since 1970. */
  now(): number;
  /**
   * Returns the workflow name and version of a run; undefined if this node does not know the run. A
   * client returns null: its node checks its calls.
   */
  workflowOf(
    target: RunTarget,
  ): { readonly name: string; readonly version: number } | null | undefined;
}
