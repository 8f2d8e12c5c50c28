/**
 * Commands: what a log entry carries, as data. Each has a number in proto/command.proto that it keeps for ever.
 *
 * A command of a run's own making names workflow id and run id, and applies to no other run. A call from outside
 * names a workflow id and perhaps a run number, and bears a request id by which it is known again.
 */

import { UnknownCommandError } from "../errors/index.ts";
import { raftwork } from "../gen/raftwork.js";
import {
  CALL_FORMS,
  type Cancel,
  type Pause,
  type PromiseSettled,
  type Resume,
  type RunFork,
  type RunStart,
  type Signal,
  type TerminateCall,
  type Update,
} from "./call-commands.ts";
import { decodeCheckpoint, encodeCheckpoint, TAG_CHECKPOINT } from "./checkpoint-wire.ts";
import type { CommandForm, FormsOf } from "./command-form.ts";
import { GROUP_FORMS, type MemberChange, type Retire } from "./group-commands.ts";
import { type Admit, QUEUE_FORMS, type QueueSet } from "./queue-commands.ts";
import {
  type AttributesSet,
  type Checkpoint,
  FORK_FORMS,
  RUN_FORMS,
  type RunClosing,
  type RunComplete,
  type RunContinueAsNew,
  type RunFail,
  type RunParked,
  type StepAttemptFailed,
  type StepAttemptStarted,
  type StepHeartbeat,
  type StepPlaced,
  type TerminateRun,
  type TimerCancelled,
  type TimerFired,
  type TimerSet,
  type UpdateCompleted,
} from "./run-commands.ts";
import {
  type ChildAdopt,
  type ChildEnded,
  type Deliver,
  LINK_FORMS,
  type Send,
  type Sent,
} from "./run-links.ts";
import { STREAM_FORMS, type StreamWrite } from "./stream-commands.ts";
import { type Cursor, readVarint } from "./varint.ts";
import { decodeWith } from "./wire.ts";

export type * from "./call-commands.ts";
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

// Commands to bytes and back. Everything is checked here once; what a newer version wrote is told from what is malformed. A value that
// means "none" is not written, so that a command has one form.

const FORMS: FormsOf<Command> = {
  ...CALL_FORMS,
  ...RUN_FORMS,
  ...LINK_FORMS,
  ...FORK_FORMS,
  ...QUEUE_FORMS,
  ...STREAM_FORMS,
  ...GROUP_FORMS,
};

type Reading = Pick<CommandForm<Command>, "number" | "decode" | "pick">;
const READINGS: readonly Reading[] = Object.values(FORMS);
const BY_NUMBER: ReadonlyMap<number, Reading> = new Map(
  READINGS.map((reading) => [reading.number, reading]),
);

/** The bytes of a command, encoded once; they are what disks, peers and apply see. */
export function encodeCommand(command: Command): Uint8Array {
  if (command.type === "Checkpoint" && command.outcome.type === "value") {
    const { workflowId, runId, key, outcome, tookMs } = command;
    return encodeCheckpoint({ workflowId, runId, key, payload: outcome.payload, tookMs });
  }
  // The form of its type takes this command, which the compiler cannot see.
  const { toWire } = FORMS[command.type] as Pick<CommandForm<never>, "toWire">;
  return raftwork.Command.encode(toWire(command as never)).finish();
}

/**
 * Reads a command. Its bytes fields are views into `encoded`: copy what is kept.
 *
 * @throws {MalformedBytesError} when the bytes are no command.
 * @throws {UnknownCommandError} when a newer version wrote it.
 */
export function decodeCommand(encoded: Uint8Array, at: { group: number; index: number }): Command {
  const command = decodeWith("command", () => decodeAlone(encoded) ?? decodeAny(encoded));
  if (command === null) throw new UnknownCommandError(at);
  return command;
}

/**
 * What our encoder writes: one message and nothing beside it. Read by hand, because the generated code deletes
 * all other kinds from each command it reads, at the price of a third of what reading a checkpoint takes.
 */
function decodeAlone(encoded: Uint8Array): Command | null {
  const cursor: Cursor = { bytes: encoded, at: 0 };
  if (encoded.length === 0) return null;
  const tag = readVarint(cursor, "command");
  const own = tag % 8 === WIRE_TYPE_MESSAGE ? BY_NUMBER.get(Math.floor(tag / 8)) : undefined;
  if (own === undefined) return null;
  const length = readVarint(cursor, "command");
  if (cursor.at + length !== encoded.length) return null;
  const checkpoint = tag === TAG_CHECKPOINT ? decodeCheckpoint(encoded, cursor.at) : null;
  return checkpoint ?? own.decode(encoded.subarray(cursor.at));
}

const WIRE_TYPE_MESSAGE = 2;

/** Whatever else is well-formed: fields in another order, or fields that a newer version has added. */
function decodeAny(encoded: Uint8Array): Command | null {
  const wire = raftwork.Command.decode(encoded);
  for (const { pick } of READINGS) {
    const command = pick(wire);
    if (command !== null) return command;
  }
  return null;
}
