/**
 * What becomes of a run's own commands, which name its run id and apply to no other run: outcomes, timers and attempts, and its end.
 */
import {
  type Command,
  type RunComplete,
  type RunFail,
  type RunParked,
  type RunRef,
  type RunStart,
  START_KEY,
  type StepAttemptStarted,
  TIMEOUT_KEY,
  type TimerFired,
  type UpdateCompleted,
} from "../model/command.ts";
import { unreachable } from "../util/assert.ts";
import type { MachineRun } from "./active-runs.ts";
import { adoptChild } from "./adoption.ts";
import { setAttributes } from "./attributes.ts";
import type { BatchChanges } from "./batch-changes.ts";
import { continueAsNew } from "./continuing.ts";
import type { CommandResult } from "./effects.ts";
import {
  cancelTimer,
  failAttempt,
  isTimerDue,
  keepHeartbeat,
  keepSettled,
  placeAttempt,
  removePending,
  setTimer,
  startAttempt,
} from "./operations.ts";
import { answerRequest } from "./requests.ts";
import { APPLIED, NOT_PENDING, NOT_REACHED, PAUSED, REPEATED } from "./results.ts";
import { endRun } from "./run-end.ts";
import { appendEvent, type Entry, putRunRecord } from "./run-events.ts";
import { applySend } from "./sends.ts";
import { endWriter, resetStreams, writeStreams } from "./streams.ts";

/** A command of a run's own making: for that run, while it is active. */
export type OwnCommand = Exclude<Extract<Command, RunRef>, RunStart>;

/** Tells without making a new entry: this is asked for every checkpoint. */
export function isOwn(entry: Entry): entry is Entry<OwnCommand> {
  const { command } = entry;
  return "runId" in command && command.type !== "RunStart";
}

/** Applies a command to the active run that it names. */
export function applyToRun(
  run: MachineRun,
  entry: Entry<OwnCommand>,
  changes: BatchChanges,
): CommandResult {
  const { command } = entry;
  switch (command.type) {
    case "Checkpoint":
      appendEvent(run, entry, changes);
      removePending(run, command.key, changes);
      endWriter(run, command.key, changes);
      return APPLIED;
    case "UpdateCompleted":
      return answerUpdate(run, { ...entry, command }, changes);
    case "StepAttemptStarted":
      if (run.pauseSeq !== null) return PAUSED;
      return beginAttempt(run, command, changes);
    case "StepPlaced":
      return placeAttempt(run, command, changes);
    case "StepAttemptFailed":
      return failAttempt(run, { ...entry, command }, changes);
    case "StepHeartbeat":
      return keepHeartbeat(run, command, changes);
    case "TimerSet":
      return setTimer(run, command, changes);
    case "TimerFired":
      return fireTimer(run, { ...entry, command }, changes);
    case "TimerCancelled":
      return cancelTimer(run, command.key, changes);
    case "RunParked":
      return park(run, command, changes);
    case "RunClosing":
      return close(run, changes);
    case "AttributesSet":
      return setAttributes(run, { ...entry, command }, changes);
    case "StreamWrite":
      return writeStreams(run, command, changes);
    case "Send":
      return applySend(run, command, changes);
    case "ChildAdopt":
      return adoptChild(run, command, changes);
    case "Sent":
    case "ChildEnded":
      // Apply writes them itself: nobody proposes one.
      return NOT_PENDING;
    case "Terminate":
      endRun(run, { ...entry, status: "terminated" }, changes);
      return APPLIED;
    case "RunComplete":
    case "RunFail":
      return endByFunction(run, { ...entry, command }, changes);
    case "RunContinueAsNew":
      return continueAsNew(run, { ...entry, command }, changes);
    default:
      return unreachable(command);
  }
}

function beginAttempt(
  run: MachineRun,
  command: StepAttemptStarted,
  changes: BatchChanges,
): CommandResult {
  const result = startAttempt(run, command, changes);
  if (result === APPLIED) resetStreams(run, command, changes);
  return result;
}

/** The first answer counts: the next leader may propose it again. */
function answerUpdate(
  run: MachineRun,
  entry: Entry<UpdateCompleted>,
  changes: BatchChanges,
): CommandResult {
  if (!answerRequest(run, entry.command.requestId, changes)) return REPEATED;
  appendEvent(run, entry, changes);
  return APPLIED;
}

function fireTimer(
  run: MachineRun,
  entry: Entry<TimerFired>,
  changes: BatchChanges,
): CommandResult {
  const { key, settles = false } = entry.command;
  if (run.pauseSeq !== null) return PAUSED;
  // One that is early stays, and one that waits for a place needs an Admit.
  const isDue = isTimerDue(run, key, changes.machineTime) && run.pending(key)?.place === undefined;
  if (!isDue) return NOT_PENDING;
  if (key === TIMEOUT_KEY) {
    endRun(run, { ...entry, status: "timedOut" }, changes);
    return APPLIED;
  }
  appendEvent(run, entry, changes);
  if (key === START_KEY) run.startsExecuting(changes.machineTime);
  if (settles) keepSettled(run, key, changes);
  else removePending(run, key, changes);
  return APPLIED;
}

function park(run: MachineRun, { seq }: RunParked, changes: BatchChanges): CommandResult {
  if (seq > run.lastSeq) return NOT_REACHED;
  if (run.parkedThrough !== null && seq <= run.parkedThrough) return REPEATED;
  run.parkedThrough = seq;
  putRunRecord(run, changes);
  changes.effects.push({ type: "runParked", run, seq });
  return APPLIED;
}

/** The run takes no signal and no update any more. */
function close(run: MachineRun, changes: BatchChanges): CommandResult {
  if (run.is("closing")) return REPEATED;
  run.becomes("closing");
  putRunRecord(run, changes);
  return APPLIED;
}

/** Ends a run when its function has seen all that was sent to it: what has been accepted is not lost. Else the function sees the rest first. */
function endByFunction(
  run: MachineRun,
  entry: Entry<RunComplete | RunFail>,
  changes: BatchChanges,
): CommandResult {
  const { command } = entry;
  if (command.allSeen === true && command.consumedThrough < run.lastSeq) {
    close(run, changes);
    return NOT_REACHED;
  }
  const status = command.type === "RunComplete" ? "completed" : (command.kind ?? "failed");
  endRun(run, { ...entry, status }, changes);
  return APPLIED;
}
