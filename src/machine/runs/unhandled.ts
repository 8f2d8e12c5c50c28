/**
 * Signals and updates that a run accepted but never handled, because it was *cut short*: it failed,
 * timed out, or was cancelled or terminated.
 *
 * Only the workflow function knows which messages it has handled, and a later replay would show
 * what the code of that day does. So the leader decides once
 * (engine/calls/messages/message-verdicts.ts), and apply stores only the first such *verdict*. It
 * arrives:
 * - in a RunUnhandled just after the end. From replay rules 4 the index `verdict/` lists the run
 *   until then, for the next leader;
 * - in a RunFail, for the messages that the function never got. Before replay rules 5, no
 *   RunUnhandled follows that;
 * - for a run that an earlier release ended, in a RunUnhandled before the leader proposes a message
 *   whose id that run has taken.
 *
 * The request id of an unhandled message is *freed*, so that the sender's repeat is not dropped as
 * a duplicate. A run that failed or timed out also *owes* those messages: it needs attention until
 * it is forked under its workflow id or dismissed (owed.ts). A message is *unknown* if it may have
 * had an effect. It keeps its id, and the run owes it however the run ended. A signal with start is
 * also owed if it came after the run's cancellation, because its sender expects some run to handle
 * it. A run that completes owes the signals that its RunComplete lists as unused. The run's record
 * keeps the reason for each message that it owes.
 *
 * Invariant: the message that started a run keeps its id once the function was called. Otherwise a
 * repeat would start that work again.
 */

import { type HistoryLimits, historyLimitStatus } from "../../model/base/limits.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import type { UnhandledReason } from "../../model/base/unhandled-reason.ts";
import { firstMessage } from "../../model/commands/call-commands.ts";
import type {
  RunComplete,
  RunStart,
  RunUnhandled,
  SeqRange,
  Signal,
  Update,
  UpdateCompleted,
} from "../../model/commands/command.ts";
import type { MessageRange } from "../../model/commands/fields/message-ranges.ts";
import {
  decodeRequestRecord,
  encodeRequestRecord,
  encodeRunRecord,
  isOpenFailure,
  RUN_FLAGS,
  type RunRecord,
} from "../../model/runs/run-record.ts";
import {
  type RunName,
  requestKey,
  runKey,
  statusKey,
  verdictKey,
} from "../../model/state/state-keys.ts";
import { readValue } from "../../model/state/state-rows.ts";
import type { MachineRun } from "../base/active-runs.ts";
import { needsRecall } from "../base/archive.ts";
import { APPLIED, type BatchChanges, NO_VALUE, REPEATED } from "../base/batch-changes.ts";
import type { CommandResult } from "../base/effects.ts";
import type { RequestRef } from "../base/requests.ts";
import { activeStart, copyOf, putRunRecord } from "../base/run-events.ts";
import { findRun, type RunView, readHead, recordsOf } from "../base/run-view.ts";
import { mustAwaitEnd } from "../base/start-policy.ts";
import { indexOwing } from "./owed.ts";

type Ended = Pick<RunRecord, "status" | "flags" | "cancelRequested" | "startedAt">;

function lacksVerdict({ status, flags, cancelRequested }: Ended): boolean {
  if (status === "running" || status === "continuedAsNew") return false;
  return (flags & RUN_FLAGS.freedIds) === 0 && (status !== "completed" || cancelRequested);
}

/**
 * True if a run was cut short and has no verdict yet, so that ids of unhandled messages may still
 * be taken. False once its deletion has begun.
 */
export function needsVerdict(run: RunView): boolean {
  return run.firstSeq === 0 && lacksVerdict(run);
}

/**
 * Adds an ended run to the index `verdict/`, or removes it. Does nothing if the run needs no
 * verdict, or if its replay rules predate the index: such a run never has the flag `hasMessages`.
 */
export function indexDueVerdict(
  run: RunName,
  record: Ended,
  isDue: boolean,
  changes: BatchChanges,
): void {
  if ((record.flags & RUN_FLAGS.hasMessages) === 0 || !lacksVerdict(record)) return;
  const key = verdictKey(statusKey(run, record));
  if (isDue) changes.put(key, NO_VALUE);
  else changes.remove(key);
}

/**
 * True if a start repeats a signal of a run that is ending, or has just ended. Only its verdict
 * shows whether the repeat is needed.
 */
export function awaitsVerdict(start: RunStart, runNumber: number, changes: BatchChanges): boolean {
  if (!start.awaitsEnd || !start.signal || !rulesOf(start.rules).reportsAllLosses) return false;
  const active = changes.runs.get(start.workflowId);
  if (active?.runNumber === runNumber) return mustAwaitEnd(start, active);
  const run = findRun(changes, start.workflowId, runNumber);
  return run !== undefined && (run.flags & RUN_FLAGS.hasMessages) !== 0 && needsVerdict(run);
}

/** True if senders may have repeated messages of this run. */
export function hasFreedIds({ flags, unhandled }: RunView): boolean {
  return (flags & RUN_FLAGS.freedIds) !== 0 || unhandled !== undefined;
}

/**
 * Stores the verdict on the messages of an ended run, once. Without `isWhole`, the rest of the
 * verdict stays due.
 */
export function applyUnhandled(
  { workflowId, runNumber, runId, unhandled: ranges, unknown = [] }: Omit<RunUnhandled, "type">,
  changes: BatchChanges,
  isWhole = true,
): CommandResult {
  const run = findRun(changes, workflowId, runNumber);
  if (!run || Buffer.compare(run.runId, runId) !== 0 || !needsVerdict(run)) return REPEATED;
  if (run.stub !== undefined) return needsRecall(run);
  if (isWhole) indexDueVerdict(run, run, false, changes);
  const start = copyOf(recordsOf(run, changes)(0)).command;
  // The message of a start is event 1. The leader includes seq 0 in the ranges if the function was
  // never called.
  const keepsFirst =
    start.type === "RunStart" && firstMessage(start) && !ranges.some(({ from }) => from === 0);
  const unhandled = messagesIn(run, ranges, changes);
  for (const [seq, { requestId }] of unhandled)
    if (seq > 1 || !keepsFirst) freeId(run, { workflowId, requestId }, changes);
  const unknownSeqs = [...messagesIn(run, unknown, changes).keys()];
  const hasFailed = run.status === "failed" || run.status === "timedOut";
  const flags = run.flags | (isWhole ? RUN_FLAGS.freedIds : 0);
  const unknownMessages = unknownSeqs.length > 0 ? unknownSeqs : undefined;
  // A user who cancels or terminates a run means to give up the messages that it has, so the run
  // does not owe them. Two signals with start are owed all the same: one that came after the
  // cancel, which that user cannot have meant, and one that keeps its id, which its sender cannot
  // repeat.
  const withStart = [...unhandled].filter(([, one]) => one.type === "Signal" && one.withStart);
  const cancelSeq = withStart.length > 0 ? cancelSeqOf(run, changes) : Infinity;
  const lost = withStart.flatMap(([seq, { keepId }]) =>
    seq > cancelSeq || (seq === 1 && keepsFirst && keepId) ? seq : [],
  );
  const owed = [...(hasFailed ? unhandled.keys() : lost), ...unknownSeqs];
  owe({ ...run, flags, unknownMessages }, owed, [...ranges, ...unknown], changes);
  return APPLIED;
}

/** Returns the seq of a run's Cancel; Infinity if it has none. */
function cancelSeqOf(run: RunView, changes: BatchChanges): number {
  const recordOf = recordsOf(run, changes);
  for (let seq = run.cancelRequested ? run.historyLength - 1 : 0; seq > 0; seq -= 1)
    if (copyOf(recordOf(seq)).command.type === "Cancel") return seq;
  return Infinity;
}

/** The reasons for which a completed run owes a signal that may have had an effect. */
const DOUBTFUL: ReadonlySet<UnhandledReason | undefined> = new Set([
  "duringLastStep",
  "stoppedMidway",
]);

/**
 * Makes a completed run owe the signals that it has neither used nor passed on. Their ids stay
 * taken, so a repeat starts no second run.
 */
export function oweUnused(
  { workflowId, runNumber }: RunName,
  { unused = [], passed }: RunComplete,
  changes: BatchChanges,
): void {
  const run = findRun(changes, workflowId, runNumber);
  if (run === undefined || needsVerdict(run)) return;
  const start = copyOf(recordsOf(run, changes)(0)).command;
  // Under older rules only signals with start are owed, as on the nodes of an earlier release.
  const owesAll = start.type === "RunStart" && rulesOf(start.rules).passesOnStartSignals;
  const passedOn = new Set(passed);
  const owedIn = (ranges: readonly SeqRange[]): number[] =>
    [...messagesIn(run, ranges, changes)].flatMap(([seq, message]) =>
      message.type === "Signal" && (owesAll || message.withStart) && !passedOn.has(seq) ? seq : [],
    );
  const owed = owedIn(unused);
  const unknown = owesAll ? owedIn(unused.filter(({ reason }) => DOUBTFUL.has(reason))) : [];
  const record = unknown.length > 0 ? { ...run, unknownMessages: unknown } : run;
  if (owed.length > 0) owe(record, owed, unused, changes);
}

/**
 * Makes a continued run owe these messages. They keep their ids, because the next run's input may
 * contain what they have changed.
 */
export function oweUnfinished(
  { workflowId, runNumber }: RunName,
  unfinished: readonly MessageRange[],
  changes: BatchChanges,
): void {
  const run = findRun(changes, workflowId, runNumber);
  const seqs = run ? [...messagesIn(run, unfinished, changes).keys()] : [];
  if (run && seqs.length > 0) owe({ ...run, unknownMessages: seqs }, seqs, unfinished, changes);
}

/**
 * Stores the record of an ended run, and adds these messages to its debts unless it has been forked
 * or dismissed. `ranges` gives their reasons.
 */
function owe(
  run: RunView,
  seqs: readonly number[],
  ranges: readonly MessageRange[],
  changes: BatchChanges,
): void {
  const { workflowId, runNumber } = run;
  const isOpen = run.forkedTo?.workflowId !== workflowId && run.dismissedAt === undefined;
  const isOwed = seqs.length > 0 && isOpen;
  const owed = new Set([...(run.unhandled ?? []), ...seqs]);
  const record = {
    ...run,
    unhandled: isOwed ? [...owed].sort((one, other) => one - other) : run.unhandled,
    unhandledReasons: isOwed ? reasonsAfter(run, ranges) : run.unhandledReasons,
  };
  changes.putReadable(runKey(run), encodeRunRecord(record));
  const countsAsFailed =
    isOpenFailure(run) && readHead(changes, workflowId).runNumber === runNumber;
  if (isOwed && !countsAsFailed) indexOwing(run, record, true, changes);
  if (isOwed) changes.effects.push({ type: "debtChanged", runs: [{ workflowId, runNumber }] });
}

/** Adds the reasons of these ranges to those of a run. Where ranges overlap, the last one wins. */
function reasonsAfter(run: RunView, ranges: readonly MessageRange[]): Map<number, UnhandledReason> {
  const reasons = new Map(run.unhandledReasons);
  for (const { from, through, reason } of ranges) {
    if (reason === undefined) continue;
    for (let seq = from; seq <= through && seq < run.historyLength; seq += 1)
      reasons.set(seq, reason);
  }
  return reasons;
}

/** Returns the signals and updates in these ranges, by ascending seq. */
export function messagesIn(
  run: RunView,
  ranges: readonly SeqRange[],
  changes: BatchChanges,
): Map<number, Signal | Update> {
  const recordOf = recordsOf(run, changes);
  const messages = new Map<number, Signal | Update>();
  let seq = 0;
  for (const { from, through } of ranges.toSorted((one, other) => one.from - other.from)) {
    for (seq = Math.max(seq, from); seq <= through && seq < run.historyLength; seq += 1) {
      const { command } = copyOf(recordOf(seq));
      if (command.type === "Signal" || command.type === "Update") messages.set(seq, command);
    }
  }
  return messages;
}

/**
 * Frees a request id by changing its outcome to `closed`. That is a rejection, after which a sender
 * may use its id again. The record is not deleted, so that a caller that waits for the result
 * learns that the run has ended.
 */
function freeId(
  { runNumber, status, forkedTo }: RunView,
  { workflowId, requestId }: RequestRef,
  changes: BatchChanges,
): void {
  const key = requestKey(workflowId, requestId);
  const record = readValue(changes, key, decodeRequestRecord);
  if (record?.kept !== true || record.runNumber !== runNumber) return;
  // The id stays taken if the update was answered, as by a cancellation, and the run has been
  // forked since. The fork handles that update again under a derived id, so the sender's repeat
  // would be handled twice.
  if (forkedTo?.workflowId === workflowId && record.answerSeq !== undefined) return;
  changes.putReadable(key, encodeRequestRecord({ ...record, outcome: "closed", status }));
}

/**
 * True if this answer refuses the update that came with the run's start. Other updates are refused
 * before they take their id, but this one was accepted before the function could check it. The
 * caller frees its id, so that it too can be sent again.
 */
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

/**
 * True if a run's history has no room for a message. The first refusal also flags the run as
 * needing an operator's attention, unless its replay rules predate that flag.
 */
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
  changes.runs.needsLook.full.add(run);
  return true;
}
