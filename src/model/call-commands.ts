/**
 * Calls from outside: commands that somebody waits for. Each bears a request id, by which it is known again, and is answered by its
 * outcome.
 */
import type { Attribute } from "./attribute.ts";
import type { CallRef, Outcome, RunRef } from "./command.ts";
import type { Place } from "./queue-commands.ts";
import type { SeqRange } from "./run-commands.ts";

/** What happens when the workflow id has a run that has not ended. */
export type IfRunning = "useExisting" | "fail" | "terminateExisting";

/** What happens when the last run of the workflow id has ended. */
export type IfClosed = "useExisting" | "startNew" | "startNewIfFailed" | "fail";

/**
 * Starts a run, or answers with one that is there. Durations are in ms; what has no value is absent, never 0 or
 * empty.
 */
export interface RunStart extends RunRef {
  readonly type: "RunStart";
  readonly requestId: Uint8Array;
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly input: Uint8Array;
  readonly ifRunning: IfRunning;
  readonly ifClosed: IfClosed;
  /** The run ends as timed out after so long, counted from the end of its start delay. */
  readonly runTimeoutMs?: number | undefined;
  /** Its function is called after so long, by the TimerFired of START_KEY. */
  readonly startDelayMs?: number | undefined;
  /** A payload. */
  readonly attributes?: Uint8Array | undefined;
  /** A payload. */
  readonly memo?: Uint8Array | undefined;
  /** How long the run is kept after its end; absent: as the options of the leader say. */
  readonly retentionMs?: number | undefined;
  /**
   * Events and bytes of its history, from half of which on the run is told to continue as new: as the options of the node said where the start was
   * called, so that all nodes tell it the same, in all their lives. Absent: no limit.
   */
  readonly historyEventsMax?: number | undefined;
  readonly historyBytesMax?: number | undefined;
  /** By which rules a run is found, and its history fed to its function: see replay-rules.ts. @defaultValue 0 */
  readonly rules?: number | undefined;
  /** The run that waits for the end of this one. */
  readonly parent?: ParentRef | undefined;
  /** The first signal, which nobody's comes before. */
  readonly signal?: FirstSignal | undefined;
  /** By which the run is found from its start on. @defaultValue none */
  readonly searchable?: readonly Attribute[] | undefined;
  /** Time for which a schedule has started the run, in ms since 1970. */
  readonly scheduledTime?: number | undefined;
  /** Where a forked run has its first events from. */
  readonly forkedFrom?: ForkOrigin | undefined;
  /** The function is called when an Admit gives the run its place. */
  readonly place?: Place | undefined;
  /** Queue entry of the run that this one continues or was forked from, for a later queued fork. The run does not wait for it. */
  readonly formerPlace?: Place | undefined;
  /** The run begins so long after the last start that has found it waiting… */
  readonly debounceMs?: number | undefined;
  /** …and at the latest so long after the first one. */
  readonly debounceMaxMs?: number | undefined;
  /** A run of the workflow that waits to begin, and was started with the same key, is meant, and not that of the workflow id. */
  readonly debounceKey?: string | undefined;
}

/** The run that another one was forked from. */
export interface ForkOrigin extends RunRef {
  readonly runNumber: number;
  /** Seq of the last event that was copied; 0: the whole run begins again. */
  readonly copiedThrough: number;
  /** Whose dice the function was given when the copied events were made, in the order of `before`. */
  readonly dice: readonly EarlierDice[];
  /** Runs that the copied events started keep their generated workflow ids. @defaultValue false, in forks of level 2 */
  readonly keepsIds?: boolean | undefined;
}

/** Until the function consumes the event `before` its dice are those of this run. */
export interface EarlierDice {
  readonly before: number;
  readonly runId: Uint8Array;
}

/** Starts a run with events of another one, which `start` names. Workflow id and request id are those of the start. */
export interface RunFork extends Pick<RunStart, "workflowId" | "requestId"> {
  readonly type: "RunFork";
  readonly start: RunStart & { readonly forkedFrom: ForkOrigin };
  /** Events behind the copied ones that go on with the run: what was sent to it, and ends of children that were open. */
  readonly kept: readonly SeqRange[];
  /** The run waits in this queue after the copied events, until an Admit. @defaultValue it resumes at once */
  readonly place?: Place | undefined;
  /** Keys of children that the copied events started and whose end is not kept. Each is pending until a ChildAdopt. @defaultValue none */
  readonly openChildren?: readonly string[] | undefined;
}

/** An operation of a run that waits for the end of another one. */
export interface ParentRef extends RunRef {
  readonly runNumber: number;
  readonly key: string;
}

/** A signal that comes with a start. */
export interface FirstSignal {
  /** Null for one that is sent once. */
  readonly requestId: Uint8Array | null;
  readonly name: string;
  readonly payload: Uint8Array;
}

/** A call that brings a run something by a name. It is refused past the limits, which apply could not know else. */
export interface MessageCall extends CallRef {
  readonly name: string;
  readonly payload: Uint8Array;
  /** 0: no limit. */
  readonly historyEventsMax: number;
  /** 0: no limit. */
  readonly historyBytesMax: number;
  /**
   * The request id is made of an id of the sender's own: it is known for as long as the run is kept that has taken the message, and a
   * refusal is not. @defaultValue false
   */
  readonly keepId?: boolean | undefined;
}

/** Somebody outside has something to say to a run. */
export interface Signal extends MessageCall {
  readonly type: "Signal";
}

/** Somebody outside changes a run, and is answered by it. */
export interface Update extends MessageCall {
  readonly type: "Update";
}

/** A call that says why. */
export interface ReasonedCall extends CallRef {
  /** For people; "" when none was given. */
  readonly reason: string;
}

/** Somebody outside asks a run to end itself. */
export interface Cancel extends ReasonedCall {
  readonly type: "Cancel";
}

/** Ends a run from outside, at once. */
export interface TerminateCall extends ReasonedCall {
  readonly type: "Terminate";
}

/** Has a run consume nothing behind it until a Resume. */
export interface Pause extends ReasonedCall {
  readonly type: "Pause";
  /** Key of the step whose attempts are used up. @defaultValue none: somebody outside has called */
  readonly stepKey?: string | undefined;
}

/** Somebody outside has a run go on. Its steps that wait for another attempt are tried at once. */
export interface Resume extends ReasonedCall {
  readonly type: "Resume";
  /**
   * It is meant for steps only: for those of a run that is not paused, and of one that is because of a step. @defaultValue false
   */
  readonly onlySteps?: boolean | undefined;
}

/** Somebody outside settles a promise of a run. The first settlement counts. */
export interface PromiseSettled extends CallRef {
  readonly type: "PromiseSettled";
  /** No other run has the promise. */
  readonly follow?: undefined;
  readonly workflowName?: undefined;
  readonly key: string;
  readonly outcome: Outcome;
}
