/**
 * The service contract: what run handles and start calls ask of the code that serves them, on a
 * member or from outside. Payloads are bytes here, so that the contract is the same on a wire.
 */
import type { Attribute } from "../model/attribute.ts";
import type { IfClosed, IfRunning, Outcome, Place, QueueLimits } from "../model/command.ts";
import type { RunEvent, RunStatusWord } from "../model/history-event.ts";
import type { RunQuery } from "../model/run-listing.ts";
import type { CountRequest } from "../model/run-tally.ts";
import type { RunName } from "../model/state-keys.ts";
import type { StreamRowPart } from "../model/stream-commands.ts";
import type {
  ForkedRun,
  LookCounts,
  OriginOfFork,
  PendingOperation,
  RunSummary,
} from "./description.ts";

/** Time for a call, and what ends it earlier. */
export interface CallBounds {
  readonly timeoutMs: number;
  readonly abortSignal: AbortSignal | undefined;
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
  /** Those of them by which the run is found. */
  readonly searchable?: readonly Attribute[] | undefined;
  /** An encoded payload. */
  readonly memo?: Uint8Array | undefined;
  readonly retentionMs?: number | undefined;
  /** Sent in the same step, to the run that is started or found. */
  readonly signal?: SignalRequest | undefined;
  /** Where it waits to begin. */
  readonly place?: Place | undefined;
  /** It begins so long after the last start that has found it waiting… */
  readonly debounceMs?: number | undefined;
  /** …and at the latest so long after the first. */
  readonly debounceMaxMs?: number | undefined;
  /** By which it is found until it begins, in the place of the workflow id. */
  readonly debounceKey?: string | undefined;
}

/** The run that a start has started or found. */
export interface StartAnswer {
  /** Another one than that of the request when the run was found by its debounceKey. */
  readonly workflowId: string;
  readonly runNumber: number;
  readonly started: boolean;
}

/** A new run with events of another one. */
export interface ForkRequest {
  /** Key of an operation, or seq of the first event that is not copied; null: where the run has failed, or stands. */
  readonly from: string | number | null;
  /** Null for that of the run. */
  readonly workflowId: string | null;
  /** Null for that of the run. */
  readonly workflowVersion: number | null;
  /** An encoded payload; null for that of the run. */
  readonly input: Uint8Array | null;
  /** Whether signals and updates are sent on that came behind that place. */
  readonly keepSignals: boolean;
  /** Whether the new run waits in the queue of its workflow. */
  readonly queued: boolean;
}

/** The run that is meant. A `runNumber` of null stands for the newest run of the workflow id. */
export interface RunTarget {
  readonly workflowId: string;
  readonly runNumber: number | null;
  /** A run of another workflow is not meant. @defaultValue any */
  readonly workflowName?: string | undefined;
  /** The run of that number is meant, and what it has become by continuing as new. @defaultValue false */
  readonly follow?: boolean | undefined;
}

/** Time for waiting for a run. Without `timeoutMs` it lasts as long as the run lives. */
export interface WaitBounds {
  readonly timeoutMs: number | undefined;
  readonly abortSignal: AbortSignal | undefined;
}

/** The end of a run. It has no outcome when the run was terminated or timed out. */
export interface RunEnding {
  /** Number of the run that has ended: it may be one that another continued as. Not told of a child. */
  readonly runNumber?: number | undefined;
  readonly status: RunStatusWord;
  readonly outcome: Outcome | null;
  /** Reason of a termination, if one was given. */
  readonly reason: string | null;
}

/** One signal. */
export interface SignalRequest {
  readonly name: string;
  /** An encoded payload. */
  readonly payload: Uint8Array;
  /** The sender's own name for the signal; null for one that is never repeated. */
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
  /** By which it is known again. @defaultValue one of the engine's making */
  readonly updateId: string | null;
}

/** An update that a run has taken. */
export interface StartedUpdate {
  readonly name: string;
  readonly updateId: string;
}

/** Description of a run, with payloads as bytes. */
export interface DescribedRun {
  readonly summary: RunSummary;
  /** Name and message of the error for which it stands still on the node that answers. */
  readonly blockedBy: string | null;
  /** Where it waits to begin, or has its place; null for neither. */
  readonly queue: string | null;
  readonly variables: ReadonlyMap<string, Uint8Array>;
  readonly pendingOperations: readonly PendingOperation[];
  readonly attributes: Uint8Array | null;
  readonly memo: Uint8Array | null;
  readonly forkedFrom: OriginOfFork | null;
  readonly forkedTo: ForkedRun | null;
}

/** Selects events of a run. */
export interface EventsRequest {
  /** Seq of the first event. */
  readonly from: number;
  /**
   * What to do when `from` is past the last event of a running run: wait for one, or answer with
   * none.
   */
  readonly wait: boolean;
}

/** Some events of a run, without gaps. */
export interface EventsAnswer {
  /** Number of the run that was found. */
  readonly runNumber: number;
  /** Id of the run. It tells the run from a later one with the same name. */
  readonly runId: Uint8Array;
  readonly events: readonly RunEvent[];
  /** True when no more events will follow. */
  readonly isLast: boolean;
}

/** Selects a part of a stream. */
export interface StreamRequest {
  readonly name: string;
  /** Offset of the first part. */
  readonly from: number;
  /** What to do when there is nothing from there on and the run goes on: wait for more, or answer with none. */
  readonly wait: boolean;
  /** What this node knows is enough. */
  readonly isLocal: boolean;
}

/** Some parts of a stream, without gaps. */
export interface StreamAnswer {
  /** Number of the run that was found. */
  readonly runNumber: number;
  /** Id of the run. It tells the run from a later one with the same name. */
  readonly runId: Uint8Array;
  readonly parts: readonly StreamRowPart[];
  /** True when no more parts will follow. */
  readonly isLast: boolean;
}

/** What is changed of a queue; what is absent stays as it is. */
export interface QueueChange {
  readonly name: string;
  readonly isPaused?: boolean | undefined;
  /** Null: those of its definition hold again. */
  readonly limits?: QueueLimits | null | undefined;
}

/** How a queue stands. */
export interface DescribedQueue {
  readonly isPaused: boolean;
  /** Runs that wait for their place. */
  readonly waiting: number;
  /** Runs that have one. */
  readonly running: number;
  /** Those that hold, if the node that answers knows any. */
  readonly limits: QueueLimits | null;
  /** They were set by hand. */
  readonly areLimitsSet: boolean;
  /** Null when there are many. */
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
  /** Time of the state that this is true of, in ms of machine time. */
  readonly machineTime: number;
}

/**
 * Serves run handles. Each call makes its own request id, and repeats itself until its time is
 * over. Whatever is for one run rejects with WorkflowIdConflictError when that is of another
 * workflow than is meant.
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
  /**
   * Resolves with the encoded answer. @throws {WorkflowNotFoundError} @throws
   * {HandlerNotFoundError} @throws {QueryFailedError}
   */
  query(target: RunTarget, request: QueryRequest, bounds: CallBounds): Promise<Uint8Array>;
  /**
   * Resolves when the run has taken the update. @throws {WorkflowNotFoundError} @throws
   * {HandlerNotFoundError} @throws {UpdateRefusedError} @throws {RunEndedError}
   */
  startUpdate(
    target: RunTarget,
    request: UpdateRequest,
    bounds: CallBounds,
  ): Promise<StartedUpdate>;
  /** Resolves with what the handler has answered. @throws {UpdateNotFoundError} @throws {RunEndedError} */
  updateOutcome(workflowId: string, update: StartedUpdate, bounds: WaitBounds): Promise<Outcome>;
  /**
   * Settles a promise of a run. @throws {InvalidArgumentError} when the id is none. @throws
   * {PromiseNotFoundError} @throws {PromiseSettledError} @throws {RunEndedError}
   */
  settlePromise(promiseId: string, outcome: Outcome, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  describe(target: RunTarget, bounds: CallBounds & { isLocal: boolean }): Promise<DescribedRun>;
  /**
   * Tries steps again that wait, and a run that is blocked on the node that gets the call. @throws
   * {WorkflowNotFoundError}
   */
  retry(target: RunTarget, bounds: CallBounds): Promise<void>;
  /** @throws {WorkflowNotFoundError} */
  events(target: RunTarget, request: EventsRequest, bounds: CallBounds): Promise<EventsAnswer>;
  /** @throws {WorkflowNotFoundError} */
  stream(target: RunTarget, request: StreamRequest, bounds: CallBounds): Promise<StreamAnswer>;
  list(request: RunQuery, bounds: CallBounds): Promise<ListAnswer>;
  /** Counts runs, by their groups. */
  count(request: CountRequest, bounds: CallBounds): Promise<ReadonlyMap<string, number>>;
  /** Counts the runs that somebody should look at. */
  countNeedsLook(bounds: CallBounds): Promise<LookCounts>;
  /** Changes a queue. */
  setQueue(change: QueueChange, bounds: CallBounds): Promise<void>;
  /** Tells how a queue stands. One that nobody has named yet has nothing in it. */
  describeQueue(name: string, bounds: CallBounds): Promise<DescribedQueue>;
  /** Returns the log clock, in ms since 1970. */
  now(): number;
  /** Returns name and version of a run, as far as this node knows them; undefined otherwise. */
  workflowOf(target: RunTarget): { readonly name: string; readonly version: number } | undefined;
}
