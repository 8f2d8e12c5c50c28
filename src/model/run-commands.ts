/** Commands of a run's own making: its leader proposes them, for that run and no other. */

import { raftwork } from "../gen/raftwork.js";
import { type Attribute, attributeFromWire, attributeToWire } from "./attribute.ts";
import { type RunStart, startFromWire, startToWire } from "./call-commands.ts";
import type { Failure, Outcome, RunFork, RunRef } from "./command.ts";
import { FAIL_KINDS } from "./command-choices.ts";
import {
  commandForm,
  type FormsOf,
  keyFromWire,
  outcomeFromWire,
  outcomeToWire,
  refFromWire,
  someFailure,
} from "./command-form.ts";
import { failureToWire } from "./failure-wire.ts";
import { placeFromWire, placeToWire } from "./queue-commands.ts";
import { bytes, choice, flag, id, malformed, name, someBytes, uint32, uint64 } from "./wire.ts";

/** The outcome of one operation. */
export interface Checkpoint extends RunRef {
  readonly type: "Checkpoint";
  readonly key: string;
  readonly outcome: Outcome;
  /** How long the attempt of a step took that came to this, in ms; never 0. */
  readonly tookMs?: number | undefined;
}

/** An attempt of a step begins, and that must be known before it does. No history event. */
export interface StepAttemptStarted extends RunRef {
  readonly type: "StepAttemptStarted";
  readonly key: string;
  /** From 1. */
  readonly attempt: number;
  /** The attempt before did not end: its leader died or was deposed. @defaultValue false */
  readonly interrupted?: boolean | undefined;
}

/** An attempt of a step lasts: whoever leads next waits for the node that has it. No history event. */
export interface StepPlaced extends RunRef {
  readonly type: "StepPlaced";
  readonly key: string;
  /** From 1. */
  readonly attempt: number;
  /** Of the node. */
  readonly replicaId: number;
}

/** An attempt of a step failed and another one follows. */
export interface StepAttemptFailed extends RunRef {
  readonly type: "StepAttemptFailed";
  readonly key: string;
  readonly attempt: number;
  readonly failure: Failure;
  readonly retryDelayMs: number;
  /** Details of its last heartbeat as a payload; absent: those that are known already. */
  readonly lastHeartbeat?: Uint8Array | undefined;
  /** How long the attempt took, in ms; never 0. */
  readonly tookMs?: number | undefined;
}

/** An attempt of a step is alive. No history event. */
export interface StepHeartbeat extends RunRef {
  readonly type: "StepHeartbeat";
  readonly key: string;
  readonly attempt: number;
  /** A payload. */
  readonly details: Uint8Array;
}

/** A timer, due `durationMs` after it is applied, or at `deadlineMs` of machine time. */
export interface TimerSet extends RunRef {
  readonly type: "TimerSet";
  readonly key: string;
  readonly due: { readonly durationMs: number } | { readonly deadlineMs: number };
}

/** The timer of an operation is due. Of TIMEOUT_KEY it ends the run. */
export interface TimerFired extends RunRef {
  readonly type: "TimerFired";
  readonly key: string;
  /** The time of a promise is over: it takes no settlement any more. @defaultValue false */
  readonly settles?: boolean | undefined;
}

/** Nothing waits for a timer or a retry delay any more. No history event. */
export interface TimerCancelled extends RunRef {
  readonly type: "TimerCancelled";
  readonly key: string;
}

/** The run has left the leader's memory, with everything through `seq` consumed. No history event. */
export interface RunParked extends RunRef {
  readonly type: "RunParked";
  readonly seq: number;
}

/** What the end of a function says of the history that it has seen. */
export interface SeenHistory {
  /** Seq of the last event that it had consumed. */
  readonly consumedThrough: number;
  /** The run ends only if that is its last event; else it is closing, and the function consumes the rest. @defaultValue false */
  readonly allSeen?: boolean | undefined;
}

/** The function returned. */
export interface RunComplete extends RunRef, SeenHistory {
  readonly type: "RunComplete";
  readonly value: Uint8Array;
}

/** The function threw. */
export interface RunFail extends RunRef, SeenHistory {
  readonly type: "RunFail";
  readonly failure: Failure;
  /** `cancelled`: it threw because it was asked to end. @defaultValue "failed" */
  readonly kind?: "failed" | "cancelled" | undefined;
}

/** Ends a run at once; the engine's own, and the last event of a run that gave way to a new one. */
export interface TerminateRun extends RunRef {
  readonly type: "Terminate";
  /** For people; "" when none was given. */
  readonly reason: string;
}

/** The function has returned and its handlers still work: the run takes no signal or update any more. No history event. */
export interface RunClosing extends RunRef {
  readonly type: "RunClosing";
}

/** What the handler of an update has answered. */
export interface UpdateCompleted extends RunRef {
  readonly type: "UpdateCompleted";
  /** `update:add#3` */
  readonly key: string;
  readonly outcome: Outcome;
  /** Of the Update. */
  readonly requestId: Uint8Array;
}

/** The run changes the attributes by which it is found. */
export interface AttributesSet extends RunRef {
  readonly type: "AttributesSet";
  /** `attributes#3` */
  readonly key: string;
  readonly attributes: readonly Attribute[];
  /** Names of those that are gone. */
  readonly removed: readonly string[];
}

/** Events side by side, the last one included. */
export interface SeqRange {
  readonly from: number;
  readonly through: number;
}

/** Ends a run and starts the next one of its workflow id. */
export interface RunContinueAsNew extends RunRef {
  readonly type: "RunContinueAsNew";
  /** Everything behind this seq that was sent to the run is carried over… */
  readonly consumedThrough: number;
  /** …and these events before it, which nobody has taken. */
  readonly kept: readonly SeqRange[];
  readonly start: RunStart;
}

// Commands of a run's own making, to bytes and back. A checkpoint with a value is written and read by checkpoint-wire.ts as a rule.

type RunCommand =
  | Checkpoint
  | StepAttemptStarted
  | StepPlaced
  | StepAttemptFailed
  | StepHeartbeat
  | TimerSet
  | TimerFired
  | TimerCancelled
  | RunParked
  | RunComplete
  | RunFail
  | RunContinueAsNew
  | RunClosing
  | UpdateCompleted
  | AttributesSet;

/** By type. */
export const RUN_FORMS: FormsOf<RunCommand> = {
  Checkpoint: commandForm(2, "checkpoint", {
    message: raftwork.Checkpoint,
    toWire: ({ outcome, tookMs = 0, ...rest }: Checkpoint) => ({
      ...rest,
      ...outcomeToWire(outcome),
      tookMs,
    }),
    fromWire: checkpointFromWire,
  }),
  StepAttemptStarted: commandForm(3, "stepAttemptStarted", {
    message: raftwork.StepAttemptStarted,
    toWire: ({ interrupted, ...rest }: StepAttemptStarted) => ({
      ...rest,
      interrupted: interrupted === true ? true : null,
    }),
    fromWire: attemptStartedFromWire,
  }),
  StepPlaced: commandForm(28, "stepPlaced", {
    message: raftwork.StepPlaced,
    toWire: (command: StepPlaced) => command,
    fromWire: (wire): StepPlaced => ({
      type: "StepPlaced",
      ...refFromWire(wire, "StepPlaced"),
      key: keyFromWire(wire.key, "StepPlaced.key"),
      attempt: uint32(wire.attempt, "StepPlaced.attempt"),
      replicaId: uint64(wire.replicaId, "StepPlaced.replicaId"),
    }),
  }),
  StepAttemptFailed: commandForm(4, "stepAttemptFailed", {
    message: raftwork.StepAttemptFailed,
    toWire: ({ failure, lastHeartbeat, tookMs = 0, ...rest }: StepAttemptFailed) => ({
      tookMs,
      ...rest,
      failure: failureToWire(failure),
      lastHeartbeat: lastHeartbeat ?? null,
    }),
    fromWire: attemptFailedFromWire,
  }),
  StepHeartbeat: commandForm(5, "stepHeartbeat", {
    message: raftwork.StepHeartbeat,
    toWire: (command: StepHeartbeat) => command,
    fromWire: heartbeatFromWire,
  }),
  TimerSet: commandForm(6, "timerSet", {
    message: raftwork.TimerSet,
    toWire: ({ due, ...rest }: TimerSet) => ({ ...rest, ...due }),
    fromWire: timerSetFromWire,
  }),
  TimerFired: commandForm(7, "timerFired", {
    message: raftwork.TimerFired,
    toWire: ({ settles, ...rest }: TimerFired) => ({
      ...rest,
      settles: settles === true ? true : null,
    }),
    fromWire: (wire): TimerFired => ({
      type: "TimerFired",
      ...refFromWire(wire, "TimerFired"),
      key: keyFromWire(wire.key, "TimerFired.key"),
      ...(flag(wire.settles, "TimerFired.settles") ? { settles: true } : null),
    }),
  }),
  TimerCancelled: commandForm(8, "timerCancelled", {
    message: raftwork.TimerCancelled,
    toWire: (command: TimerCancelled) => command,
    fromWire: (wire): TimerCancelled => ({
      type: "TimerCancelled",
      ...refFromWire(wire, "TimerCancelled"),
      key: keyFromWire(wire.key, "TimerCancelled.key"),
    }),
  }),
  RunParked: commandForm(19, "runParked", {
    message: raftwork.RunParked,
    toWire: (command: RunParked) => command,
    fromWire: (wire): RunParked => ({
      type: "RunParked",
      ...refFromWire(wire, "RunParked"),
      seq: uint64(wire.seq, "RunParked.seq"),
    }),
  }),
  RunComplete: commandForm(20, "runComplete", {
    message: raftwork.RunComplete,
    toWire: ({ allSeen, ...rest }: RunComplete) => ({
      ...rest,
      allSeen: allSeen === true ? true : null,
    }),
    fromWire: runCompleteFromWire,
  }),
  RunFail: commandForm(21, "runFail", {
    message: raftwork.RunFail,
    toWire: ({ failure, kind = "failed", allSeen, ...rest }: RunFail) => ({
      ...rest,
      failure: failureToWire(failure),
      kind: FAIL_KINDS.indexOf(kind) || null,
      allSeen: allSeen === true ? true : null,
    }),
    fromWire: runFailFromWire,
  }),
  UpdateCompleted: commandForm(12, "updateCompleted", {
    message: raftwork.UpdateCompleted,
    toWire: ({ outcome, ...rest }: UpdateCompleted) => ({ ...rest, ...outcomeToWire(outcome) }),
    fromWire: (wire): UpdateCompleted => ({
      type: "UpdateCompleted",
      ...refFromWire(wire, "UpdateCompleted"),
      key: keyFromWire(wire.key, "UpdateCompleted.key"),
      outcome: outcomeFromWire(wire, "UpdateCompleted"),
      requestId: id(wire.requestId, "UpdateCompleted.requestId"),
    }),
  }),
  RunClosing: commandForm(31, "runClosing", {
    message: raftwork.RunClosing,
    toWire: (command: RunClosing) => command,
    fromWire: (wire): RunClosing => ({ type: "RunClosing", ...refFromWire(wire, "RunClosing") }),
  }),
  RunContinueAsNew: commandForm(22, "runContinueAsNew", {
    message: raftwork.RunContinueAsNew,
    toWire: ({ kept, start, ...rest }: RunContinueAsNew) => ({
      ...rest,
      kept: [...kept],
      start: startToWire(start),
    }),
    fromWire: continueAsNewFromWire,
  }),
  AttributesSet: commandForm(33, "attributesSet", {
    message: raftwork.AttributesSet,
    toWire: ({ attributes, removed, ...rest }: AttributesSet) => ({
      ...rest,
      attributes: attributes.map(attributeToWire),
      removed: [...removed],
    }),
    fromWire: (wire): AttributesSet => ({
      type: "AttributesSet",
      ...refFromWire(wire, "AttributesSet"),
      key: keyFromWire(wire.key, "AttributesSet.key"),
      attributes: (wire.attributes ?? []).map(attributeFromWire),
      removed: (wire.removed ?? []).map((one) => name(one, "AttributesSet.removed")),
    }),
  }),
};

function checkpointFromWire(wire: raftwork.Checkpoint.$Properties): Checkpoint {
  const outcome = outcomeFromWire(wire, "Checkpoint");
  // No spread in the most frequent ones: after one, each property is added the slow way.
  const { workflowId, runId } = refFromWire(wire, "Checkpoint");
  const key = keyFromWire(wire.key, "Checkpoint.key");
  const tookMs = uint64(wire.tookMs, "Checkpoint.tookMs");
  const checkpoint = { type: "Checkpoint", workflowId, runId, key, outcome } as const;
  return tookMs === 0 ? checkpoint : { ...checkpoint, tookMs };
}

function attemptStartedFromWire(wire: raftwork.StepAttemptStarted.$Properties): StepAttemptStarted {
  const isInterrupted = flag(wire.interrupted, "StepAttemptStarted.interrupted");
  return {
    type: "StepAttemptStarted",
    ...refFromWire(wire, "StepAttemptStarted"),
    key: keyFromWire(wire.key, "StepAttemptStarted.key"),
    attempt: uint32(wire.attempt, "StepAttemptStarted.attempt"),
    ...(isInterrupted ? { interrupted: true } : null),
  };
}

function attemptFailedFromWire(wire: raftwork.StepAttemptFailed.$Properties): StepAttemptFailed {
  const lastHeartbeat = someBytes(wire.lastHeartbeat, "StepAttemptFailed.lastHeartbeat");
  const tookMs = uint64(wire.tookMs, "StepAttemptFailed.tookMs");
  return {
    type: "StepAttemptFailed",
    ...refFromWire(wire, "StepAttemptFailed"),
    key: keyFromWire(wire.key, "StepAttemptFailed.key"),
    attempt: uint32(wire.attempt, "StepAttemptFailed.attempt"),
    failure: someFailure(wire.failure, "StepAttemptFailed.failure"),
    retryDelayMs: uint64(wire.retryDelayMs, "StepAttemptFailed.retryDelayMs"),
    ...(tookMs === 0 ? {} : { tookMs }),
    ...(lastHeartbeat === null ? null : { lastHeartbeat }),
  };
}

function heartbeatFromWire(wire: raftwork.StepHeartbeat.$Properties): StepHeartbeat {
  return {
    type: "StepHeartbeat",
    ...refFromWire(wire, "StepHeartbeat"),
    key: keyFromWire(wire.key, "StepHeartbeat.key"),
    attempt: uint32(wire.attempt, "StepHeartbeat.attempt"),
    details: bytes(wire.details, "StepHeartbeat.details"),
  };
}

function timerSetFromWire(wire: raftwork.TimerSet.$Properties): TimerSet {
  const { deadlineMs, durationMs } = wire;
  return {
    type: "TimerSet",
    ...refFromWire(wire, "TimerSet"),
    key: keyFromWire(wire.key, "TimerSet.key"),
    due:
      deadlineMs === undefined || deadlineMs === null
        ? { durationMs: uint64(durationMs, "TimerSet.durationMs") }
        : { deadlineMs: uint64(deadlineMs, "TimerSet.deadlineMs") },
  };
}

function runCompleteFromWire(wire: raftwork.RunComplete.$Properties): RunComplete {
  const { workflowId, runId } = refFromWire(wire, "RunComplete");
  return {
    type: "RunComplete",
    workflowId,
    runId,
    value: bytes(wire.value, "RunComplete.value"),
    consumedThrough: uint64(wire.consumedThrough, "RunComplete.consumedThrough"),
    ...(flag(wire.allSeen, "RunComplete.allSeen") ? { allSeen: true } : null),
  };
}

function runFailFromWire(wire: raftwork.RunFail.$Properties): RunFail {
  const kind = choice(FAIL_KINDS, wire.kind, "RunFail.kind");
  return {
    type: "RunFail",
    ...refFromWire(wire, "RunFail"),
    failure: someFailure(wire.failure, "RunFail.failure"),
    consumedThrough: uint64(wire.consumedThrough, "RunFail.consumedThrough"),
    ...(kind === "failed" ? null : { kind }),
    ...(flag(wire.allSeen, "RunFail.allSeen") ? { allSeen: true } : null),
  };
}

function continueAsNewFromWire(wire: raftwork.RunContinueAsNew.$Properties): RunContinueAsNew {
  const { start } = wire;
  return {
    type: "RunContinueAsNew",
    ...refFromWire(wire, "RunContinueAsNew"),
    consumedThrough: uint64(wire.consumedThrough, "RunContinueAsNew.consumedThrough"),
    kept: rangesFromWire(wire.kept),
    start: start ? startFromWire(start) : malformed("RunContinueAsNew.start", "a start", "none"),
  };
}

/** Reads ranges of events. @throws {MalformedBytesError} when a bound is none. */
export function rangesFromWire(
  ranges: readonly raftwork.SeqRange.$Properties[] | null | undefined,
): SeqRange[] {
  return (ranges ?? []).map(({ from, through }) => ({
    from: uint64(from, "SeqRange.from"),
    through: uint64(through, "SeqRange.through"),
  }));
}

// Forks, to bytes and back.

/** By type. */
export const FORK_FORMS: FormsOf<RunFork> = {
  RunFork: commandForm(34, "runFork", {
    message: raftwork.RunFork,
    toWire: ({ start, kept, place, openChildren = [] }: RunFork) => ({
      start: startToWire(start),
      kept: [...kept],
      place: place === undefined ? null : placeToWire(place),
      openChildren: [...openChildren],
    }),
    fromWire: forkFromWire,
  }),
};

function forkFromWire(wire: raftwork.RunFork.$Properties): RunFork {
  const { workflowId, requestId, forkedFrom, ...rest } = startFromWire(wire.start ?? {});
  if (forkedFrom === undefined) return malformed("RunFork.start", "a start of a fork", "another");
  const openChildren = (wire.openChildren ?? []).map((key) =>
    keyFromWire(key, "RunFork.openChildren"),
  );
  return {
    type: "RunFork",
    workflowId,
    requestId,
    start: { workflowId, requestId, forkedFrom, ...rest },
    kept: rangesFromWire(wire.kept),
    ...(wire.place ? { place: placeFromWire(wire.place) } : null),
    ...(openChildren.length > 0 ? { openChildren } : null),
  };
}
