/**
 * Links between runs: what one of them does to another one, and hears of it.
 *
 * A Send is carried out by apply as if its call had come from outside, and its outcome is written into the sender's history in the same
 * entry: nothing of it can be half done.
 */
import type { Cancel, PromiseSettled, RunRef, RunStart, Signal, TerminateCall } from "./command.ts";
import type { RunStatusWord } from "./history-event.ts";
import type { HistorySize } from "./limits.ts";
import type { ChildRecord, RequestRecord } from "./run-record.ts";
import type { RunName } from "./state-keys.ts";

/** What becomes of a child when its parent ends, and when the scope is cancelled that it was started in. */
export interface ChildPolicy {
  readonly onClose: "terminate" | "cancel" | "abandon";
  readonly onCancel: "wait" | "try" | "abandon";
  /** When the parent continues as new, the child belongs to the next run. @defaultValue false */
  readonly keepOnContinueAsNew?: boolean | undefined;
}

/** What a run can send to another one: calls as they come from outside. */
export type SentCall = RunStart | Signal | Cancel | PromiseSettled;

/** A run calls another one. */
export interface Send extends RunRef {
  readonly type: "Send";
  readonly key: string;
  readonly call: SentCall;
  /** Null unless it starts a child. */
  readonly child: ChildPolicy | null;
}

/** What became of a Send. Never proposed: apply writes it into the sender's history. */
export interface Sent extends RunRef {
  readonly type: "Sent";
  readonly key: string;
  readonly outcome: RequestRecord["outcome"];
  /** The run that was found or made; 0 for none. */
  readonly runNumber: number;
  /** How that run stood. */
  readonly status: RunStatusWord;
  /** What that run is of, when it is of another workflow than was asked for; else null. */
  readonly existing: { readonly workflowName: string; readonly workflowVersion: number } | null;
  /** Size of the history that was full for the call. @defaultValue it was not */
  readonly full?: HistorySize | undefined;
}

/** A child has ended. Never proposed: apply writes it into the history of the parent. */
export interface ChildEnded extends RunRef {
  readonly type: "ChildEnded";
  readonly key: string;
  readonly status: RunStatusWord;
  /** The child's last command, encoded. */
  readonly end: Uint8Array;
}

/** A fork takes over a child that its copied events started: it waits for the child, receives its end, or starts it again. */
export interface ChildAdopt extends RunRef {
  readonly type: "ChildAdopt";
  readonly key: string;
  /** The run that the copied Sent names. */
  readonly child: ChildRecord;
  /** Starts the child again if it was ended because of its parent. Null: it is not started again. */
  readonly restart: RunStart | null;
}

/** What a run that has ended does to another one. */
export type OutboxCall = Cancel | TerminateCall;

/** A row of the outbox: what a run that has ended still has to do to another one. */
export interface OutboxRow extends RunName {
  /** Of the operation that the other run belongs to. */
  readonly key: string;
}

/** Does what these rows of the outbox say, and removes them. */
export interface Deliver {
  readonly type: "Deliver";
  readonly rows: readonly OutboxRow[];
}
