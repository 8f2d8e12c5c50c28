/**
 * Applies a run's own commands, which carry its run id and apply to no other run: outcomes, timers, attempts, calls to other runs, and
 * its end.
 */

import { rulesOf } from "../model/base/replay-rules.ts";
import {
  type Command,
  type RunComplete,
  type RunFail,
  type RunParked,
  type RunRef,
  type RunStart,
  type Send,
  type Sent,
  type SentCall,
  START_KEY,
  type StepAttemptStarted,
  TIMEOUT_KEY,
  type TimerFired,
  type UpdateCompleted,
} from "../model/commands/command.ts";
import type { RunFlag } from "../model/run-record.ts";
import { RUN_FLAGS } from "../model/run-record.ts";
import type { RunName } from "../model/state/state-keys.ts";
import { unreachable } from "../util/assert.ts";
import type { MachineRun } from "./active-runs.ts";
import { adoptChild } from "./adoption.ts";
import { setAttributes } from "./attributes.ts";
import {
  APPLIED,
  type BatchChanges,
  NOT_PENDING,
  NOT_REACHED,
  PAUSED,
  REPEATED,
} from "./batch-changes.ts";
import { applyCall } from "./calls.ts";
import type { CommandResult } from "./effects.ts";
import {
  awaitChild,
  cancelTimer,
  failAttempt,
  isTimerDue,
  keepHeartbeat,
  keepSettled,
  markOpenSaga,
  recordAttemptWorker,
  removePending,
  setTimer,
  startAttempt,
} from "./operations.ts";
import { noteCompensation } from "./owed.ts";
import { noteGivenUp, noteResult } from "./parked.ts";
import { answerRequest, forgetRequest, requestResult } from "./requests.ts";
import { endRun } from "./run-end.ts";
import { activeStart, appendEvent, type Entry, entryOf, putRunRecord } from "./run-events.ts";
import { findRun, readHead } from "./run-view.ts";
import { applyStart, carriedEvents, continueAsNew } from "./starts.ts";
import { endWriter, resetStreams, writeStreams } from "./streams.ts";
import { applyUnhandled, refusesFirst } from "./unhandled.ts";

/** A command issued by a run. It applies only while that run is active. */
type OwnCommand = Exclude<
  Extract<Command, RunRef>,
  RunStart | { readonly type: "RunDelete" | "RunDismiss" | "RunUnhandled" }
>;

/** A type guard, so that no new entry is allocated: this is called for every checkpoint. */
export function isOwn(entry: Entry): entry is Entry<OwnCommand> {
  const { command } = entry;
  const { type } = command;
  if (type === "RunDelete" || type === "RunDismiss" || type === "RunUnhandled") return false;
  return "runId" in command && type !== "RunStart";
}

/** Applies a command to the active run that it names. */
export function applyToRun(
  run: MachineRun,
  entry: Entry<OwnCommand>,
  changes: BatchChanges,
): CommandResult {
  const { command } = entry;
  switch (command.type) {
    case "Checkpoint": {
      // An operator was first.
      if (command.unparkedBy === "stop" && run.pending(command.key) === undefined)
        return NOT_PENDING;
      if (command.outcome.type === "failure") noteGivenUp(run, command, changes);
      appendEvent(run, entry, changes);
      removePending(run, command.key, changes);
      if (command.call?.undoes !== undefined) noteCompensation(run, command, changes);
      const { flags } = run;
      if (flags & RUN_FLAGS.hasStreams) endWriter(run, command.key, changes);
      if (flags & RUN_FLAGS.inheritsParked) noteResult(run, command, changes);
      return APPLIED;
    }
    case "UpdateCompleted":
      return answerUpdate(run, { ...entry, command }, changes);
    case "StepAttemptStarted":
      if (run.pauseSeq !== null) return PAUSED;
      return applyAttemptStart(run, command, changes);
    case "StepPlaced":
      return recordAttemptWorker(run, command, changes);
    case "StepAttemptFailed":
      if (command.call?.undoes !== undefined) noteCompensation(run, command, changes);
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
      return suspend(run, command, changes);
    case "RunClosing":
      return close(run, changes, command.onlyCleanUp ? "cleaningUp" : "closing");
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
      // Only apply writes these events; they are never proposed.
      return NOT_PENDING;
    case "Terminate":
      endRun(run, entry, "terminated", changes);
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

function applyAttemptStart(
  run: MachineRun,
  command: StepAttemptStarted,
  changes: BatchChanges,
): CommandResult {
  const result = startAttempt(run, command, changes);
  if (result === APPLIED) resetStreams(run, command, changes);
  if (command.sagaKey !== undefined) markOpenSaga(run, command.sagaKey, changes);
  return result;
}

/** The first result wins: the next leader may propose it again. */
function answerUpdate(
  run: MachineRun,
  entry: Entry<UpdateCompleted>,
  changes: BatchChanges,
): CommandResult {
  const outcome = refusesFirst(run, entry.command, changes) ? "notFound" : "done";
  if (!answerRequest(run, entry.command.requestId, outcome, changes)) return REPEATED;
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
  // A timer that fires early stays pending, and a queued run needs an Admit.
  const isDue = isTimerDue(run, key, changes.machineTime) && run.pending(key)?.place === undefined;
  if (!isDue) return NOT_PENDING;
  if (key === TIMEOUT_KEY) {
    endRun(run, entry, "timedOut", changes);
    return APPLIED;
  }
  appendEvent(run, entry, changes);
  if (key === START_KEY) run.startsExecuting(changes.machineTime);
  if (settles) keepSettled(run, key, changes);
  else removePending(run, key, changes);
  return APPLIED;
}

function suspend(run: MachineRun, { seq }: RunParked, changes: BatchChanges): CommandResult {
  if (seq > run.lastSeq) return NOT_REACHED;
  if (run.suspendedThrough !== null && seq <= run.suspendedThrough) return REPEATED;
  run.suspendedThrough = seq;
  putRunRecord(run, changes);
  changes.effects.push({ type: "runParked", run, seq });
  return APPLIED;
}

/** Makes the run reject further signals and updates, or records its clean-up. */
function close(run: MachineRun, changes: BatchChanges, flag: RunFlag = "closing"): CommandResult {
  if (run.is(flag)) return REPEATED;
  run.setFlag(flag);
  putRunRecord(run, changes);
  return APPLIED;
}

/** Ends a run if its function has seen all messages, so that no accepted one is lost. Otherwise it must see the rest first. */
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
  const { unhandled = [] } = command.type === "RunFail" ? command : {};
  const unseen = { from: command.consumedThrough + 1, through: run.lastSeq };
  // The leader fails a run whose history is full without asking its function.
  const isVerdict =
    run.is("hasMessages") &&
    command.type === "RunFail" &&
    command.failure.code !== "ERR_HISTORY_LIMIT";
  const mayOwe =
    status === "failed" && (isVerdict || unhandled.length > 0 || unseen.from <= unseen.through);
  const reports = mayOwe && rulesOf(activeStart(run, changes).rules).reportsUnhandled;
  if (unhandled.length > 0 && !reports) {
    for (const { command: sent } of carriedEvents(run, { ...command, kept: unhandled }, changes))
      if (sent.type === "Signal" && sent.keepId === true) forgetRequest(sent, changes);
  }
  endRun(run, entry, status, changes);
  const { workflowId, runNumber, runId } = run;
  if (reports)
    applyUnhandled({ workflowId, runNumber, runId, unhandled: [...unhandled, unseen] }, changes);
  return APPLIED;
}

// Send: a run calls another run, or itself. The call is applied like an external one, and its outcome becomes the sender's next event in
// the same log entry. So it is atomic, and a change of leader cannot lose it.

/** Applies a call that a run sends. */
function applySend(run: MachineRun, command: Send, changes: BatchChanges): CommandResult {
  const { call, child, key } = command;
  if (isRepeated(call, changes)) return REPEATED;
  const { machineTime } = changes;
  const result =
    call.type === "RunStart"
      ? applyStart(entryOf(call, machineTime), changes)
      : applyCall(
          entryOf(isReused(command, changes) ? { ...call, ...NO_RUN } : call, machineTime),
          changes,
        );
  // The existing run no longer accepts signals. The start is retried after that run has ended.
  if (result.type === "start" && result.outcome === "closing") return NOT_REACHED;
  // The call may have ended the sender, by a start that replaces its workflow id.
  if (changes.runs.get(run.workflowId) !== run) return APPLIED;
  const sent = sentOf(command, result, changes);
  appendEvent(run, entryOf(sent, machineTime), changes);
  if (child !== null && sent.outcome === "started") {
    const { runNumber } = sent;
    awaitChild(
      run,
      { key, child: { workflowId: call.workflowId, runNumber, policy: child } },
      changes,
    );
  }
  return APPLIED;
}

/** A target that no workflow id has. */
const NO_RUN = { runNumber: Number.MAX_SAFE_INTEGER, follow: undefined } as const;

/** True if the called run is deleted, and its number belongs to a later use of its workflow id. */
function isReused({ call, knownAt }: Send, changes: BatchChanges): boolean {
  if (knownAt === undefined || call.type === "RunStart") return false;
  const { workflowId, runNumber } = call;
  const found = findRun(changes, workflowId, runNumber);
  return (found?.startedAt ?? readHead(changes, workflowId).chainStartedAt ?? 0) > knownAt;
}

/**
 * The engine derives the request id from the operation, so a known id means a duplicate. An id chosen by the sender may also be used by
 * other callers.
 */
function isRepeated(call: SentCall, changes: BatchChanges): boolean {
  if (call.type === "Signal" && call.keepId === true) return false;
  const known = requestResult(call, changes);
  return known !== undefined && !(known.type === "start" && known.outcome === "closing");
}

/** Builds the event that reports the outcome to the sender. */
function sentOf(command: Send, result: CommandResult, changes: BatchChanges): Sent {
  const { workflowId, runId, key, call, facts } = command;
  const sent = { type: "Sent", workflowId, runId, key, ...(facts && { call: facts }) } as const;
  if (result.type === "start") {
    const { outcome, runNumber } = result;
    const existing = outcome === "idConflict" ? result.existing : null;
    const status = findRun(changes, call.workflowId, runNumber)?.status ?? "running";
    return { ...sent, outcome, runNumber, status, existing };
  }
  if (result.type !== "call") {
    // The id that the sender chose for its signal belongs to a call of another kind.
    return { ...sent, outcome: "otherWorkflow", runNumber: 0, status: "running", existing: null };
  }
  const { outcome, runNumber, status } = result;
  const target: RunName = { workflowId: call.workflowId, runNumber };
  return {
    ...sent,
    outcome,
    runNumber,
    status: status ?? "running",
    ...detailsOf(outcome, target, changes),
  };
}

/** Returns the details for the sender's error. */
function detailsOf(
  outcome: Sent["outcome"],
  { workflowId, runNumber }: RunName,
  changes: BatchChanges,
): Pick<Sent, "existing" | "full"> {
  const found =
    outcome === "otherWorkflow" || outcome === "historyLimit"
      ? findRun(changes, workflowId, runNumber)
      : undefined;
  if (found === undefined) return { existing: null };
  const { workflowName, workflowVersion, historyLength, historyBytes } = found;
  return outcome === "otherWorkflow"
    ? { existing: { workflowName, workflowVersion } }
    : { existing: null, full: { historyLength, historyBytes } };
}
