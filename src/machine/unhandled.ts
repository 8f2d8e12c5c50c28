/**
 * Unhandled messages: a signal or update that a run has accepted is handled, or its id is free again when the run has ended. A run that
 * failed or timed out also owes those messages (owed.ts) until it is forked under its id, or dismissed.
 *
 * Only the function knows what it has handled. A RunFail names the rest. After any other end the leader replays the run and proposes a
 * RunUnhandled (workflow/calls/unhandled-calls.ts).
 *
 * Invariant: the message that started a run keeps its id once the function was called. Otherwise its repetition would do that work again.
 */
import { type HistoryLimits, historyLimitStatus } from "../model/base/limits.ts";
import { rulesOf } from "../model/base/replay-rules.ts";
import { firstMessage } from "../model/commands/call-commands.ts";
import type { RunUnhandled, UpdateCompleted } from "../model/commands/command.ts";
import {
  decodeRequestRecord,
  encodeRequestRecord,
  encodeRunRecord,
  isOpenFailure,
  RUN_FLAGS,
} from "../model/run-record.ts";
import { requestKey, runKey } from "../model/state/state-keys.ts";
import { readValue } from "../model/state/state-rows.ts";
import type { MachineRun } from "./active-runs.ts";
import { APPLIED, type BatchChanges, REPEATED } from "./batch-changes.ts";
import type { CommandResult } from "./effects.ts";
import { indexOwing } from "./owed.ts";
import type { RequestRef } from "./requests.ts";
import { activeStart, copyOf, putRunRecord } from "./run-events.ts";
import { findRun, type RunView, readHead, recordsOf } from "./run-view.ts";

/** True if a run was cut short, and may still hold the ids of messages that it has not handled. */
export function mayHoldUnhandled({ status, flags, cancelRequested, firstSeq }: RunView): boolean {
  if (status === "running" || status === "continuedAsNew" || firstSeq > 0) return false;
  return (flags & RUN_FLAGS.freedIds) === 0 && (status !== "completed" || cancelRequested);
}

/** Frees the ids of the unhandled messages of an ended run, once. */
export function applyUnhandled(
  { workflowId, runNumber, runId, unhandled: ranges }: Omit<RunUnhandled, "type">,
  changes: BatchChanges,
): CommandResult {
  const run = findRun(changes, workflowId, runNumber);
  if (!run || Buffer.compare(run.runId, runId) !== 0 || !mayHoldUnhandled(run)) return REPEATED;
  const recordOf = recordsOf(run, changes);
  const start = copyOf(recordOf(0)).command;
  const keepsFirst =
    start.type === "RunStart" && firstMessage(start) && !ranges.some(({ from }) => from === 0);
  const seqs: number[] = [];
  let seq = 0;
  for (const { from, through } of ranges.toSorted((one, other) => one.from - other.from)) {
    for (seq = Math.max(seq, from); seq <= through && seq < run.historyLength; seq += 1) {
      const { command } = copyOf(recordOf(seq));
      if (command.type !== "Signal" && command.type !== "Update") continue;
      seqs.push(seq);
      if (seq > 1 || !keepsFirst)
        freeId(run, { workflowId, requestId: command.requestId }, changes);
    }
  }
  const isOpen = run.forkedTo?.workflowId !== workflowId && run.dismissedAt === undefined;
  const isOwed =
    seqs.length > 0 && isOpen && (run.status === "failed" || run.status === "timedOut");
  const record = {
    ...run,
    flags: run.flags | RUN_FLAGS.freedIds,
    unhandled: isOwed ? seqs : undefined,
  };
  changes.putReadable(runKey(run), encodeRunRecord(record));
  const countsAsFailed =
    isOpenFailure(run) && readHead(changes, workflowId).runNumber === runNumber;
  if (isOwed && !countsAsFailed) indexOwing(run, record, true, changes);
  if (isOwed) changes.effects.push({ type: "debtChanged", runs: [{ workflowId, runNumber }] });
  return APPLIED;
}

/** Turns the acceptance into a rejection, which is not final. A caller that waits for the result learns that the run has ended. */
function freeId(
  { runNumber, status, forkedTo }: RunView,
  { workflowId, requestId }: RequestRef,
  changes: BatchChanges,
): void {
  const key = requestKey(workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  if (record?.kept !== true || record.runNumber !== runNumber) return;
  // A fork handles an update that was answered with a cancellation under an id of its own.
  if (forkedTo?.workflowId === workflowId && record.answerSeq !== undefined) return;
  changes.putReadable(key, encodeRequestRecord({ ...record, outcome: "closed", status }));
}

/** True if an answer refuses the update that came with the run's start. Like any update that is refused on arrival, it can be sent again. */
export function refusesFirst(
  run: MachineRun,
  { requestId, outcome }: UpdateCompleted,
  changes: BatchChanges,
): boolean {
  const code = outcome.type === "failure" && outcome.failure.code;
  if (code !== "ERR_HANDLER_NOT_FOUND" && code !== "ERR_UPDATE_REFUSED") return false;
  const { update, rules } = activeStart(run, changes);
  return rulesOf(rules).refusesUnknownUpdates && update?.requestId?.join() === requestId.join();
}

/** True if a run's history has no room for a message. The run then needs attention. */
export function refusesMessage(
  run: MachineRun,
  limits: HistoryLimits,
  bytes: number,
  changes: BatchChanges,
): boolean {
  if (historyLimitStatus(run, limits, bytes) !== "full") return false;
  if (run.is("full") || !rulesOf(activeStart(run, changes).rules).reportsUnhandled) return true;
  run.setFlag("full");
  putRunRecord(run, changes);
  changes.runs.troubled.full.add(run);
  return true;
}
