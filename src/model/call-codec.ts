/** Calls from outside, to bytes and back. */
import { raftwork } from "../gen/raftwork.js";
import { attributeFromWire, attributeToWire } from "./attribute.ts";
import type {
  CallCommand,
  CallRef,
  Cancel,
  FirstSignal,
  ForkOrigin,
  MessageCall,
  ParentRef,
  Pause,
  PromiseSettled,
  ReasonedCall,
  Resume,
  RunStart,
  Signal,
  Terminate,
  Update,
} from "./command.ts";
import { IF_CLOSED, IF_RUNNING } from "./command-choices.ts";
import {
  callFromWire,
  commandForm,
  type FormsOf,
  keyFromWire,
  outcomeFromWire,
  outcomeToWire,
  refFromWire,
} from "./command-form.ts";
import { placeFromWire, placeToWire } from "./queue-codec.ts";
import {
  bytes,
  choice,
  flag,
  id,
  name,
  someBytes,
  someUint64,
  text,
  uint32,
  uint64,
} from "./wire.ts";

/** By type. */
export const CALL_FORMS: FormsOf<RunStart | CallCommand | Terminate> = {
  RunStart: commandForm(1, "runStart", {
    message: raftwork.RunStart,
    toWire: startToWire,
    fromWire: startFromWire,
  }),
  Signal: commandForm(9, "signal", {
    message: raftwork.Signal,
    toWire: messageToWire,
    fromWire: (wire): Signal => ({ type: "Signal", ...messageFromWire(wire, "Signal") }),
  }),
  PromiseSettled: commandForm(10, "promiseSettled", {
    message: raftwork.PromiseSettled,
    toWire: ({ outcome, ...rest }: PromiseSettled) => ({ ...rest, ...outcomeToWire(outcome) }),
    fromWire: (wire): PromiseSettled => ({
      type: "PromiseSettled",
      workflowId: name(wire.workflowId, "PromiseSettled.workflowId"),
      runNumber: someUint64(wire.runNumber, "PromiseSettled.runNumber"),
      requestId: id(wire.requestId, "PromiseSettled.requestId"),
      key: keyFromWire(wire.key, "PromiseSettled.key"),
      outcome: outcomeFromWire(wire, "PromiseSettled"),
    }),
  }),
  Update: commandForm(11, "update", {
    message: raftwork.Update,
    toWire: messageToWire,
    fromWire: (wire): Update => ({ type: "Update", ...messageFromWire(wire, "Update") }),
  }),
  Cancel: commandForm(15, "cancel", {
    message: raftwork.Cancel,
    toWire: reasonedToWire,
    fromWire: (wire): Cancel => ({ type: "Cancel", ...reasonedFromWire(wire, "Cancel") }),
  }),
  Terminate: commandForm(16, "terminate", {
    message: raftwork.Terminate,
    toWire: terminateToWire,
    fromWire: terminateFromWire,
  }),
  Pause: commandForm(17, "pause", {
    message: raftwork.Pause,
    toWire: (command: Pause) => ({
      ...reasonedToWire(command),
      stepKey: command.stepKey ?? null,
    }),
    fromWire: (wire): Pause => {
      const stepKey = text(wire.stepKey, "Pause.stepKey");
      return {
        type: "Pause",
        ...reasonedFromWire(wire, "Pause"),
        ...(stepKey === "" ? null : { stepKey }),
      };
    },
  }),
  Resume: commandForm(18, "resume", {
    message: raftwork.Resume,
    toWire: (command: Resume) => ({
      ...reasonedToWire(command),
      onlySteps: command.onlySteps === true ? true : null,
    }),
    fromWire: (wire): Resume => ({
      type: "Resume",
      ...reasonedFromWire(wire, "Resume"),
      ...(flag(wire.onlySteps, "Resume.onlySteps") ? { onlySteps: true } : null),
    }),
  }),
};

/** Writes a start. */
export function startToWire(command: RunStart): raftwork.RunStart.$Properties {
  const { workflowId, runId, requestId, workflowName, workflowVersion, input } = command;
  return {
    workflowId,
    runId,
    requestId,
    workflowName,
    workflowVersion,
    input,
    ifRunning: IF_RUNNING.indexOf(command.ifRunning),
    ifClosed: IF_CLOSED.indexOf(command.ifClosed),
    // A duration of 0 is the same as none.
    runTimeoutMs: command.runTimeoutMs || null,
    startDelayMs: command.startDelayMs || null,
    attributes: command.attributes ?? null,
    memo: command.memo ?? null,
    retentionMs: command.retentionMs || null,
    historyEventsMax: command.historyEventsMax || null,
    historyBytesMax: command.historyBytesMax || null,
    rules: command.rules || null,
    parent: command.parent ?? null,
    signal: command.signal ?? null,
    searchable: command.searchable?.map(attributeToWire) ?? null,
    scheduledTime: command.scheduledTime ?? null,
    forkedFrom: command.forkedFrom ? originToWire(command.forkedFrom) : null,
    place: command.place === undefined ? null : placeToWire(command.place),
    formerPlace: command.formerPlace === undefined ? null : placeToWire(command.formerPlace),
    debounceMs: command.debounceMs || null,
    debounceMaxMs: command.debounceMaxMs || null,
    debounceKey: command.debounceKey ?? null,
  };
}

/** Reads a start. @throws {MalformedBytesError} when a field is not what it should be. */
export function startFromWire(wire: raftwork.RunStart.$Properties): RunStart {
  const start: RunStart = {
    type: "RunStart",
    // Only RunStart and calls bring new ids; they become parts of keys. Others are matched with what is there.
    workflowId: name(wire.workflowId, "RunStart.workflowId"),
    runId: id(wire.runId, "RunStart.runId"),
    requestId: id(wire.requestId, "RunStart.requestId"),
    workflowName: name(wire.workflowName, "RunStart.workflowName"),
    workflowVersion: uint32(wire.workflowVersion, "RunStart.workflowVersion"),
    input: bytes(wire.input, "RunStart.input"),
    ifRunning: choice(IF_RUNNING, wire.ifRunning, "RunStart.ifRunning"),
    ifClosed: choice(IF_CLOSED, wire.ifClosed, "RunStart.ifClosed"),
  };
  const runTimeoutMs = someUint64(wire.runTimeoutMs, "RunStart.runTimeoutMs");
  const startDelayMs = someUint64(wire.startDelayMs, "RunStart.startDelayMs");
  const attributes = someBytes(wire.attributes, "RunStart.attributes");
  const memo = someBytes(wire.memo, "RunStart.memo");
  const retentionMs = someUint64(wire.retentionMs, "RunStart.retentionMs");
  const historyEventsMax = someUint64(wire.historyEventsMax, "RunStart.historyEventsMax");
  const historyBytesMax = someUint64(wire.historyBytesMax, "RunStart.historyBytesMax");
  const rules = uint32(wire.rules, "RunStart.rules");
  const debounceMs = someUint64(wire.debounceMs, "RunStart.debounceMs");
  const debounceMaxMs = someUint64(wire.debounceMaxMs, "RunStart.debounceMaxMs");
  return Object.assign(
    start,
    runTimeoutMs === null ? null : { runTimeoutMs },
    startDelayMs === null ? null : { startDelayMs },
    attributes === null ? null : { attributes },
    memo === null ? null : { memo },
    retentionMs === null ? null : { retentionMs },
    historyEventsMax === null ? null : { historyEventsMax },
    historyBytesMax === null ? null : { historyBytesMax },
    rules === 0 ? null : { rules },
    wire.parent ? { parent: parentFromWire(wire.parent) } : null,
    wire.signal ? { signal: firstSignalFromWire(wire.signal) } : null,
    wire.searchable?.length ? { searchable: wire.searchable.map(attributeFromWire) } : null,
    scheduledTimeFromWire(wire.scheduledTime),
    wire.forkedFrom ? { forkedFrom: originFromWire(wire.forkedFrom) } : null,
    wire.place ? { place: placeFromWire(wire.place) } : null,
    wire.formerPlace ? { formerPlace: placeFromWire(wire.formerPlace) } : null,
    debounceMs === null ? null : { debounceMs },
    debounceMaxMs === null ? null : { debounceMaxMs },
    wire.debounceKey ? { debounceKey: name(wire.debounceKey, "RunStart.debounceKey") } : null,
  );
}

function originToWire({ dice, keepsIds, ...origin }: ForkOrigin): raftwork.ForkOrigin.$Properties {
  return { ...origin, dice: [...dice], keepsIds: keepsIds === true ? true : null };
}

function originFromWire(wire: raftwork.ForkOrigin.$Properties): ForkOrigin {
  return {
    ...refFromWire(wire, "ForkOrigin"),
    runNumber: uint64(wire.runNumber, "ForkOrigin.runNumber"),
    copiedThrough: uint64(wire.copiedThrough, "ForkOrigin.copiedThrough"),
    dice: (wire.dice ?? []).map(({ before, runId }) => ({
      before: uint64(before, "EarlierDice.before"),
      runId: id(runId, "EarlierDice.runId"),
    })),
    ...(flag(wire.keepsIds, "ForkOrigin.keepsIds") ? { keepsIds: true } : null),
  };
}

/** A run that waits for another one. */
export function parentFromWire(wire: raftwork.ParentRef.$Properties): ParentRef {
  return {
    ...refFromWire(wire, "ParentRef"),
    runNumber: uint64(wire.runNumber, "ParentRef.runNumber"),
    key: keyFromWire(wire.key, "ParentRef.key"),
  };
}

/** 0 is a time, too. */
function scheduledTimeFromWire(time: unknown): Pick<RunStart, "scheduledTime"> | null {
  if (time === null || time === undefined) return null;
  return { scheduledTime: uint64(time, "RunStart.scheduledTime") };
}

function firstSignalFromWire(wire: raftwork.FirstSignal.$Properties): FirstSignal {
  const requestId = someBytes(wire.requestId, "FirstSignal.requestId");
  return {
    requestId: requestId === null ? null : id(requestId, "FirstSignal.requestId"),
    name: name(wire.name, "FirstSignal.name"),
    payload: bytes(wire.payload, "FirstSignal.payload"),
  };
}

/** What calls that bring a run something have in common on the wire. */
type MessageWire = raftwork.Signal.$Properties;
type ReasonedWire = raftwork.Cancel.$Properties;

function messageToWire(command: Signal | Update): MessageWire {
  return { ...command, ...targetToWire(command), keepId: command.keepId === true ? true : null };
}

function messageFromWire(wire: MessageWire, command: string): MessageCall {
  const keepId = flag(wire.keepId, `${command}.keepId`);
  return {
    ...callFromWire(wire, command),
    name: name(wire.name, `${command}.name`),
    payload: bytes(wire.payload, `${command}.payload`),
    historyEventsMax: uint64(wire.historyEventsMax, `${command}.historyEventsMax`),
    historyBytesMax: uint64(wire.historyBytesMax, `${command}.historyBytesMax`),
    ...(keepId ? { keepId } : null),
  };
}

function reasonedToWire(command: Cancel | Pause | Resume): ReasonedWire {
  return { ...command, ...targetToWire(command) };
}

function reasonedFromWire(wire: ReasonedWire, command: string): ReasonedCall {
  return { ...callFromWire(wire, command), reason: text(wire.reason, `${command}.reason`) };
}

function targetToWire({ follow, workflowName }: CallRef): {
  follow: boolean | null;
  workflowName: string | null;
} {
  return { follow: follow === true ? true : null, workflowName: workflowName ?? null };
}

function terminateToWire(command: Terminate): raftwork.Terminate.$Properties {
  const { workflowId, reason } = command;
  if ("runId" in command) return { workflowId, runId: command.runId, reason };
  const { requestId, runNumber } = command;
  return { workflowId, reason, requestId, runNumber, ...targetToWire(command) };
}

function terminateFromWire(wire: raftwork.Terminate.$Properties): Terminate {
  const reason = text(wire.reason, "Terminate.reason");
  const isCall = bytes(wire.requestId, "Terminate.requestId").length > 0;
  return isCall
    ? { type: "Terminate", ...callFromWire(wire, "Terminate"), reason }
    : { type: "Terminate", ...refFromWire(wire, "Terminate"), reason };
}
