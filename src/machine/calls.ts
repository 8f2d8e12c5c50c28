/**
 * Calls from outside to a run: Signal, PromiseSettled, Update, Cancel, Terminate, Pause, Resume. Each is answered by its outcome, and
 * the same again when its request id comes again; what is refused changes nothing but that.
 */
import type {
  CallCommand,
  Cancel,
  MessageCall,
  PromiseSettled,
  TerminateCall,
} from "../model/command.ts";
import { historyStanding } from "../model/limits.ts";
import { unreachable } from "../util/assert.ts";
import type { MachineRun } from "./active-runs.ts";
import type { BatchChanges } from "./batch-changes.ts";
import type { CallOutcome, CallResult, CommandResult } from "./effects.ts";
import { isSettledPromise, keepSettled } from "./operations.ts";
import { pause, resume, resumeForCancel } from "./pauses.ts";
import { admitForCancel } from "./queues.ts";
import {
  forgetRequest,
  holdRequest,
  putRequest,
  REQUEST_KINDS,
  requestResult,
} from "./requests.ts";
import { endRun } from "./run-end.ts";
import { appendEvent, type Entry, putRunRecord } from "./run-events.ts";
import { findRun, meantRunNumber } from "./run-view.ts";

/** Carries out a call, or gives the first outcome of its request again. */
export function applyCall(entry: Entry<CallCommand>, changes: BatchChanges): CommandResult {
  const { command } = entry;
  const first = requestResult(command, changes);
  if (first !== undefined && !mayBeTakenNow(command, first)) return first;
  const kind = REQUEST_KINDS[command.type];
  const found = carryOut(entry, changes);
  const request = { machineTime: changes.machineTime, kind, ...found };
  if (first !== undefined) forgetRequest(command, changes);
  if (found.outcome === "done" && goesWithRun(command)) holdRequest(command, request, changes);
  else putRequest(command, request, changes);
  return { type: "call", kind, ...found };
}

/** What is answered later can be asked for as long as the run is kept. */
function goesWithRun(command: CallCommand): boolean {
  return command.type === "Update" || hasOwnId(command);
}

function hasOwnId(command: CallCommand): boolean {
  return "keepId" in command && command.keepId === true;
}

/** A refusal stands for an id that the engine has made; one of the sender's own may come again for another run. */
function mayBeTakenNow(command: CallCommand, first: CommandResult): boolean {
  return hasOwnId(command) && first.type === "call" && first.outcome !== "done";
}

type Answer = Pick<CallResult, "outcome" | "runNumber" | "status">;

function carryOut(entry: Entry<CallCommand>, changes: BatchChanges): Answer {
  const { workflowId, workflowName } = entry.command;
  const found = findRun(changes, workflowId, meantRunNumber(changes, entry.command));
  if (found === undefined) return { outcome: "notFound", runNumber: 0, status: null };
  if (workflowName !== undefined && workflowName !== found.workflowName) {
    return { outcome: "otherWorkflow", runNumber: found.runNumber, status: null };
  }
  const run = changes.runs.get(workflowId);
  if (run === undefined || run.runNumber !== found.runNumber) {
    return { outcome: "closed", runNumber: found.runNumber, status: found.status };
  }
  const outcome = callRun(run, entry, changes);
  return { outcome, runNumber: run.runNumber, status: null };
}

function callRun(run: MachineRun, entry: Entry<CallCommand>, changes: BatchChanges): CallOutcome {
  const { command } = entry;
  switch (command.type) {
    case "Signal":
    case "Update":
      return message(run, { ...entry, command }, changes);
    case "PromiseSettled":
      return settle(run, { ...entry, command }, changes);
    case "Cancel":
      return takeCancel(run, { ...entry, command }, changes);
    case "Terminate":
      return terminate(run, { ...entry, command }, changes);
    case "Pause":
      return pause(run, { ...entry, command }, changes);
    case "Resume":
      return resume(run, { ...entry, command }, changes);
    default:
      return unreachable(command);
  }
}

function message(
  run: MachineRun,
  entry: Entry<Extract<CallCommand, MessageCall>>,
  changes: BatchChanges,
): CallOutcome {
  if (run.is("closing")) return "closing";
  if (historyStanding(run, entry.command, entry.commandBytes) === "full") return "historyLimit";
  appendEvent(run, entry, changes);
  return "done";
}

/** The first settlement counts. It is taken until the run ends: a handler may wait for it. */
function settle(run: MachineRun, entry: Entry<PromiseSettled>, changes: BatchChanges): CallOutcome {
  const { key } = entry.command;
  const promise = run.pending(key);
  if (promise !== undefined && isSettledPromise(promise)) return "repeated";
  appendEvent(run, entry, changes);
  keepSettled(run, key, changes);
  return "done";
}

/** Asks a run to end itself. */
export function takeCancel(
  run: MachineRun,
  entry: Entry<Cancel>,
  changes: BatchChanges,
): CallOutcome {
  // Who cancels a run wants it to clean up.
  const hasResumed = resumeForCancel(run, entry, changes);
  const isAdmitted = admitForCancel(run, changes);
  if (run.cancelRequested) return hasResumed || isAdmitted ? "done" : "repeated";
  run.cancelled();
  appendEvent(run, entry, changes);
  putRunRecord(run, changes);
  const { reason } = entry.command;
  changes.effects.push({ type: "cancelRequested", run, reason });
  return "done";
}

function terminate(
  run: MachineRun,
  entry: Entry<TerminateCall>,
  changes: BatchChanges,
): CallOutcome {
  endRun(run, { ...entry, status: "terminated" }, changes);
  return "done";
}
