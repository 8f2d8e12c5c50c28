/**
 * The apply function of each command: the last column of model/commands/command-table.ts. The
 * compiler reports a command that is missing here, and a function that cannot take its command.
 */
import type {
  Command,
  RunClosing,
  RunRef,
  RunUnhandled,
  TimerSet,
} from "../model/commands/command.ts";
import type { MachineRun } from "./base/active-runs.ts";
import { applyArchive, applyRecall } from "./base/archive.ts";
import { type BatchChanges, NO_SUCH_RUN, NOT_PENDING } from "./base/batch-changes.ts";
import type { CommandResult } from "./base/effects.ts";
import type { Entry } from "./base/run-events.ts";
import { adoptChild } from "./forks/adoption.ts";
import { applyFork } from "./forks/forks.ts";
import { applyEnvironment, applyRelease } from "./hold.ts";
import { applyJoin, applyLeave, applyPublish } from "./members.ts";
import { setAttributes } from "./operations/attributes.ts";
import {
  cancelTimer,
  keepHeartbeat,
  recordAttemptWorker,
  setTimer,
} from "./operations/operations.ts";
import { applyAdmit, applyQueueSet } from "./operations/queues.ts";
import { writeStreams } from "./operations/streams.ts";
import {
  answerUpdate,
  applyAttemptFailure,
  applyAttemptStart,
  applyCheckpoint,
  applyClosing,
  applySend,
  endByFunction,
  fireTimer,
  suspend,
  terminateByLeader,
} from "./own-commands.ts";
import { applyDelete, applyDismiss, applyRetire } from "./retention.ts";
import { applyCall } from "./runs/calls.ts";
import { applyDeliver } from "./runs/outbox.ts";
import { applyStart, continueAsNew } from "./runs/starts.ts";
import { applyUnhandled } from "./runs/unhandled.ts";

type Apply<C extends Command> = (entry: Entry<C>, changes: BatchChanges) => CommandResult;

/** Adapts a function that needs only the command, because it appends no event. */
function plain<C extends Command>(
  apply: (command: C, changes: BatchChanges) => CommandResult,
): Apply<C> {
  return ({ command }, changes) => apply(command, changes);
}

/** Adapts the function of a run's own command, which applies only while that run is active. */
function ownEvent<C extends Command & RunRef>(
  apply: (run: MachineRun, entry: Entry<C>, changes: BatchChanges) => CommandResult,
): Apply<C> {
  return (entry, changes) => {
    const { workflowId, runId } = entry.command;
    const run = changes.runs.get(workflowId);
    return run?.hasRunId(runId) === true ? apply(run, entry, changes) : NO_SUCH_RUN;
  };
}

/** Like `ownEvent`, for a command that does not become an event. */
function own<C extends Command & RunRef>(
  apply: (run: MachineRun, command: C, changes: BatchChanges) => CommandResult,
): Apply<C> {
  return ownEvent((run, { command }, changes) => apply(run, command, changes));
}

const terminateOwn = ownEvent(terminateByLeader);

const APPLY: { readonly [Type in Command["type"]]: Apply<Extract<Command, { type: Type }>> } = {
  RunStart: applyStart,
  Checkpoint: ownEvent(applyCheckpoint),
  StepAttemptStarted: own(applyAttemptStart),
  StepAttemptFailed: ownEvent(applyAttemptFailure),
  StepHeartbeat: own(keepHeartbeat),
  TimerSet: own<TimerSet>(setTimer),
  TimerFired: ownEvent(fireTimer),
  TimerCancelled: own((run, { key }, changes) => cancelTimer(run, key, changes)),
  Signal: applyCall,
  PromiseSettled: applyCall,
  Update: applyCall,
  UpdateCompleted: ownEvent(answerUpdate),
  // Only apply writes these two events; they are never proposed.
  Sent: own(() => NOT_PENDING),
  ChildEnded: own(() => NOT_PENDING),
  Cancel: applyCall,
  Terminate: ({ command, ...entry }, changes) =>
    "runId" in command
      ? terminateOwn({ ...entry, command }, changes)
      : applyCall({ ...entry, command }, changes),
  Pause: applyCall,
  Resume: applyCall,
  RunSuspended: own(suspend),
  RunComplete: ownEvent(endByFunction),
  RunFail: ownEvent(endByFunction),
  RunContinueAsNew: ownEvent(continueAsNew),
  Retire: plain(applyRetire),
  MemberJoin: plain(applyJoin),
  MemberLeave: plain(applyLeave),
  MemberPublish: plain(applyPublish),
  Deliver: plain(applyDeliver),
  StepPlaced: own(recordAttemptWorker),
  Send: own(applySend),
  RunClosing: own<RunClosing>(applyClosing),
  Admit: plain(applyAdmit),
  AttributesSet: ownEvent(setAttributes),
  RunFork: plain(applyFork),
  QueueSet: plain(applyQueueSet),
  StreamWrite: own(writeStreams),
  ChildAdopt: own(adoptChild),
  ClusterRelease: (_entry, changes) => applyRelease(changes),
  EnvironmentSet: plain(applyEnvironment),
  RunDelete: plain(applyDelete),
  RunDismiss: plain(applyDismiss),
  RunUnhandled: plain<RunUnhandled>(applyUnhandled),
  StepSettled: applyCall,
  HistoryArchive: plain(applyArchive),
  HistoryRecall: plain(applyRecall),
};

/** Applies one command of a batch. */
export function applyCommand(entry: Entry, changes: BatchChanges): CommandResult {
  // The function of the command's type accepts it, which the compiler cannot see.
  return (APPLY[entry.command.type] as Apply<Command>)(entry, changes);
}
