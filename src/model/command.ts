/**
 * Commands: what a log entry carries, as data. Each has a number in proto/command.proto that it keeps for ever.
 *
 * A command of a run's own making names workflow id and run id, and applies to no other run. A call from outside
 * names a workflow id and perhaps a run number, and bears a request id by which it is known again.
 */
import type {
  Cancel,
  Pause,
  PromiseSettled,
  Resume,
  RunFork,
  RunStart,
  Signal,
  TerminateCall,
  Update,
} from "./call-commands.ts";
import type { MemberChange, Retire } from "./group-commands.ts";
import type { Admit, QueueSet } from "./queue-commands.ts";
import type {
  AttributesSet,
  Checkpoint,
  RunClosing,
  RunComplete,
  RunContinueAsNew,
  RunFail,
  RunParked,
  StepAttemptFailed,
  StepAttemptStarted,
  StepHeartbeat,
  StepPlaced,
  TerminateRun,
  TimerCancelled,
  TimerFired,
  TimerSet,
  UpdateCompleted,
} from "./run-commands.ts";
import type { ChildAdopt, ChildEnded, Deliver, Send, Sent } from "./run-links.ts";
import type { StreamWrite } from "./stream-commands.ts";

export type * from "./call-commands.ts";
export { decodeCommand, encodeCommand } from "./command-codec.ts";
export { failureFromWire, failureToWire } from "./failure-wire.ts";
export type * from "./group-commands.ts";
export { ID_BYTES } from "./limits.ts";
export type * from "./queue-commands.ts";
export type * from "./run-commands.ts";
export type * from "./run-links.ts";
export type * from "./stream-commands.ts";

/** An error as data. */
export interface Failure {
  readonly name: string;
  readonly message: string;
  readonly stack: string;
  /** The error's own code as text, or "". */
  readonly code: string;
  /** Its own enumerable fields as a payload; empty when it has none. */
  readonly fields: Uint8Array;
  readonly cause: Failure | null;
  /** Of an AggregateError or a SagaFailedError; null for any other class. */
  readonly errors: readonly Failure[] | null;
}

/** How an operation or a run came out. `payload` is what PayloadCodec wrote. */
export type Outcome =
  | { readonly type: "value"; readonly payload: Uint8Array }
  | { readonly type: "failure"; readonly failure: Failure };

/** The run that a command belongs to. */
export interface RunRef {
  readonly workflowId: string;
  /** 128 random bits made at the start call. */
  readonly runId: Uint8Array;
}

/** Whom a call from outside is for, and by which it is known again. */
export interface CallRef {
  readonly workflowId: string;
  /** From 1; null for the newest run. */
  readonly runNumber: number | null;
  /** 128 bits, made once where the user called. */
  readonly requestId: Uint8Array;
  /** The run of that number is meant, and what it has become by continuing as new. @defaultValue false */
  readonly follow?: boolean | undefined;
  /** A run of another workflow is not meant. @defaultValue any */
  readonly workflowName?: string | undefined;
}

/** Ends a run at once. No code of it runs afterwards. */
export type Terminate = TerminateRun | TerminateCall;

/** Commands that come from outside and are answered by their outcome. */
export type CallCommand =
  | Signal
  | PromiseSettled
  | Update
  | Cancel
  | TerminateCall
  | Pause
  | Resume;

/** Any command. */
export type Command =
  | RunStart
  | RunFork
  | Checkpoint
  | StepAttemptStarted
  | StepPlaced
  | StepAttemptFailed
  | StepHeartbeat
  | TimerSet
  | TimerFired
  | TimerCancelled
  | Signal
  | PromiseSettled
  | Update
  | UpdateCompleted
  | Cancel
  | Terminate
  | Pause
  | Resume
  | RunParked
  | RunComplete
  | RunFail
  | RunContinueAsNew
  | RunClosing
  | AttributesSet
  | StreamWrite
  | Send
  | Sent
  | ChildEnded
  | ChildAdopt
  | Deliver
  | Admit
  | QueueSet
  | Retire
  | MemberChange;

/** Timer of the run itself: when it fires the run ends as timed out. No operation's key can be this. */
export const TIMEOUT_KEY = "$timeout";
/** Operation of the run itself: when its time has come, or it has a place in its queue, the function is called. No operation's key can be this. */
export const START_KEY = "$start";
/** Operation of the run itself: it has a place in its queue. No operation's key can be this. */
export const PLACE_KEY = "$place";
/** Prefix of the key of a child that a run inherited by continuing as new; the child's workflow id follows. No operation's key has it. */
export const INHERITED_CHILD_PREFIX = "$child:";
