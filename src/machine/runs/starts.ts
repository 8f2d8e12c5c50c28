/**
 * Applies RunStart by the policies of start-policy.ts and writes the rows of a new run. Includes
 * debounce, continue-as-new, signal-with-start, update-with-start and the fences of the status
 * index.
 *
 * A debounced start *joins* a run that still waits to start, instead of creating one.
 *
 * Several branches depend on replay rules (`rulesOf`), for one reason. During an upgrade, nodes of
 * an earlier release apply the same log, and all nodes must write the same rows. A start gets newer
 * rules only once every member supports them, so it is safe to apply it in a newer way. A start
 * with older rules must be applied as the earlier release does.
 */

import { historyLimitStatus, RENEWED_RETENTION_MS } from "../../model/base/limits.ts";
import { SCHEDULE_WORKFLOW } from "../../model/base/names.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import { firstMessage, joinedStart } from "../../model/commands/call-commands.ts";
import {
  type Command,
  type QueueEntry,
  type RunComplete,
  type RunContinueAsNew,
  type RunStart,
  type Signal,
  START_KEY,
  type TerminateRun,
  TIMEOUT_KEY,
  type Update,
} from "../../model/commands/command.ts";
import { COMMANDS } from "../../model/commands/command-table.ts";
import { RUN_STATUSES } from "../../model/commands/fields/command-choices.ts";
import { decodeOutbox, encodeOutbox, nextStartKey } from "../../model/commands/run-links.ts";
import {
  decodeHistoryRecord,
  decodeRequestRecord,
  encodeHead,
  type RequestRecord,
  RUN_FLAGS,
  type WorkflowHead,
} from "../../model/runs/run-record.ts";
import {
  fenceKey,
  headKey,
  historyKey,
  type RunName,
  requestKey,
  statusKey,
} from "../../model/state/state-keys.ts";
import { readValue } from "../../model/state/state-rows.ts";
import { invariant } from "../../util/base/assert.ts";
import type { MachineRun, PendingOperation } from "../base/active-runs.ts";
import { APPLIED, type BatchChanges, NO_VALUE } from "../base/batch-changes.ts";
import type { CommandResult, StartResult } from "../base/effects.ts";
import {
  forgetRequest,
  moveRequest,
  putRequest,
  requestResult,
  retainRequest,
} from "../base/requests.ts";
import {
  activeStart,
  appendEvent,
  copyOf,
  type Entry,
  entryOf,
  later,
  putRunRecord,
  recordEvent,
  runningRecord,
} from "../base/run-events.ts";
import { findRun, type RunView, readHead } from "../base/run-view.ts";
import { comparedDigest, decideStart, mustAwaitEnd, startResult } from "../base/start-policy.ts";
import { unindexTaken } from "../base/taken-ids.ts";
import { assignAttributes, attributesOf, replaceAttributes } from "../operations/attributes.ts";
import { inheritChildren, linkToParent, parentOf } from "../operations/children.ts";
import {
  deadlineAfter,
  markOpenSaga,
  moveDeadline,
  putQueueEntry,
  setTimer,
} from "../operations/operations.ts";
import { GRAPH_SAGA_KEY } from "../operations/parked.ts";
import { pause } from "../operations/pauses.ts";
import { keepQueueSlot } from "../operations/queues.ts";
import { handleCancel } from "./calls.ts";
import { owesUndo, supersede } from "./owed.ts";
import { endRun } from "./run-end.ts";
import { awaitsVerdict, oweUnfinished, refusesMessage } from "./unhandled.ts";

/** Starts a run or reports the existing one. A repeated request gets its first outcome. */
export function applyStart(entry: Entry<RunStart>, changes: BatchChanges): CommandResult {
  const { workflowId, requestId } = entry.command;
  const first = requestResult(entry.command, changes);
  // `closing` is the one outcome that is not final: the start met a run that was about to end, and
  // had no effect. The caller repeats it with the same request id after that end.
  const isRetry = first?.type === "start" && first.outcome === "closing";
  if (first !== undefined && !isRetry) return first;
  const result = startOrJoin(entry, changes);
  if (isRetry) forgetRequest(entry.command, changes);
  const { machineTime } = changes;
  const { outcome, runNumber, workflowId: foundId } = result;
  const isAccepted = outcome === "started" || outcome === "existing";
  const record: RequestRecord = {
    machineTime,
    kind: "start",
    status: null,
    outcome,
    runNumber,
    workflowId: foundId,
    inputDigest: isAccepted ? comparedDigest(entry.command) : undefined,
  };
  putRequest({ workflowId, requestId }, record, changes);
  return result;
}

/**
 * Redirects a start to the run that waits under its debounce key, if there is one. That run may
 * have another workflow id than the start.
 */
function startOrJoin(entry: Entry<RunStart>, changes: BatchChanges): StartResult {
  const { workflowName, debounceKey } = entry.command;
  const waiting =
    debounceKey === undefined ? undefined : changes.runs.debounced.find(workflowName, debounceKey);
  if (waiting === undefined) return startOrFind(entry, changes);
  const { workflowId } = waiting;
  const joining = entryOf({ ...entry.command, workflowId }, changes.machineTime);
  const joined = startOrFind(joining, changes);
  if (joined.outcome !== "historyLimit") return { ...joined, workflowId };
  // The waiting run's history has no room for another start. So that run stops waiting, and this
  // start goes to its own workflow id.
  endDebounce(waiting, changes);
  return startOrFind(entry, changes);
}

function startOrFind(entry: Entry<RunStart>, changes: BatchChanges): StartResult {
  const { command } = entry;
  const { workflowId } = command;
  const message = firstMessage(command);
  const { runNumber: newestNumber, runsKept, inputDigest, deleted } = readHead(changes, workflowId);
  const stored = newestNumber === 0 ? null : (findRun(changes, workflowId, newestNumber) ?? null);
  const newest = stored ?? deleted ?? null;
  const takenBy = runOfMessage(message, changes);
  if (takenBy !== null) {
    const outcome = awaitsVerdict(command, takenBy, changes) ? "closing" : "existing";
    return startResult({ outcome, runNumber: takenBy }, newest);
  }
  const joined = joinWaiting(entry, changes);
  if (joined !== null) {
    const runNumber = changes.runs.get(workflowId)?.runNumber ?? newestNumber;
    return startResult({ outcome: joined, runNumber }, newest);
  }
  const found = isOverdue(stored, command, changes) ? null : newest;
  const decision = decideStart(command, found, inputDigest);
  if (decision === "replace") replace(workflowId, changes);
  if (decision === "start" || decision === "replace") {
    supersede(stored, changes);
    const run = startRun(entry, { runNumber: newestNumber, runsKept, deleted }, changes);
    if (message !== undefined) deliver(run, command, message, changes);
    return startResult({ outcome: "started", runNumber: run.runNumber }, newest);
  }
  if (mustAwaitEnd(command, changes.runs.get(workflowId)))
    return startResult({ outcome: "closing", runNumber: newestNumber }, newest);
  const outcome = decision === "existing" ? deliverToFound(command, changes) : decision;
  if (outcome === "existing" && newest !== null && message === undefined) {
    const endedForMs = newest.closedAt === null ? null : changes.machineTime - newest.closedAt;
    changes.effects.push({ type: "startDropped", start: command, endedForMs });
  }
  return startResult({ outcome, runNumber: newest === null ? 0 : newestNumber }, newest);
}

/**
 * True for an *overdue* run: it is past both its own retention and the one that the new start asks
 * for, and is still stored only because it owes an undo. The start may use its workflow id as if it
 * were deleted.
 */
function isOverdue(run: RunView | null, start: RunStart, { machineTime }: BatchChanges): boolean {
  if (run === null || run.closedAt === null || !owesUndo(run)) return false;
  const retentionMs = Math.max(run.retentionMs ?? Infinity, start.retentionMs ?? Infinity);
  return machineTime - run.closedAt >= retentionMs && rulesOf(start.rules).freesOverdueIds;
}

/**
 * Creates the run that follows `head` in its workflow id. With `place`, the run waits in that
 * queue.
 */
export function startRun(
  entry: Entry<RunStart>,
  head: WorkflowHead & { readonly startedAt?: number | undefined },
  changes: BatchChanges,
  place: QueueEntry | undefined = entry.command.place,
): MachineRun {
  const { workflowId, runId, workflowName, workflowVersion, retentionMs = null } = entry.command;
  const name: RunName = { workflowId, runNumber: head.runNumber + 1 };
  const startedAt = head.startedAt ?? changes.machineTime;
  // The fields are listed because V8 adds each property after a spread on a slow path, which costs
  // a quarter of the time of a start.
  const run = changes.runs.add({
    workflowId,
    runNumber: name.runNumber,
    runId,
    workflowName,
    workflowVersion,
    startedAt,
    retentionMs,
    lastSeq: -1,
    historyBytes: 0,
    cancelRequested: false,
    flags: entry.command.onFailure === undefined ? 0 : RUN_FLAGS.hasFailureHandler,
    // A queued run starts out suspended, so that no node loads it until it is admitted.
    suspendedThrough: place === undefined ? null : 0,
  });
  const { runNumber } = name;
  const { runsKept, chainFrom, chainStartedAt } = head;
  const { inputDigest = head.inputDigest } = entry.command;
  if (inputDigest !== undefined) run.setFlag("hasChosenId");
  if (head.deleted) unindexTaken({ workflowId, runNumber: head.runNumber }, head.deleted, changes);
  changes.knownIds.add(workflowId);
  putFences(entry.command, changes);
  const { parent, searchable, forkedFrom } = entry.command;
  // A fork's start names the parent of the run that it was forked from. That parent does not wait
  // for the fork, so they are not linked.
  if (parent !== undefined && forkedFrom === undefined) linkToParent(run, parent, changes);
  if (searchable !== undefined) assignAttributes(run, searchable, changes);
  changes.putReadable(
    headKey(workflowId),
    encodeHead({ runNumber, runsKept: runsKept + 1, chainFrom, chainStartedAt, inputDigest }),
  );
  putRunRecord(run, changes, runId);
  changes.put(statusKey(name, { status: "running", startedAt }), NO_VALUE);
  changes.runs.index?.change(runningRecord(run, runId), 1);
  const event = recordEvent(run, entry, changes);
  changes.effects.push({ type: "runStarted", run, event, isContinuation: chainFrom !== undefined });
  setRunTimers(run, entry.command, place, changes);
  return run;
}

/** Sets the start timer and the run timeout, which counts from when the function is called. */
function setRunTimers(
  run: MachineRun,
  command: RunStart,
  place: QueueEntry | undefined,
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  const { runTimeoutMs = 0, forkedFrom, debounceKey } = command;
  // A fork has the start options of the run that it was forked from, but the start delay was for
  // that run, so the fork does not wait.
  const calledAt =
    forkedFrom === undefined ? plannedStartTime(command, machineTime, machineTime) : machineTime;
  const isLater = calledAt > machineTime;
  if (place !== undefined) {
    // Time in the queue does not count towards the run timeout, so that timer is set only when the
    // run is admitted.
    if (runTimeoutMs === 0) run.queuedWithoutTimeout();
    const deadline = isLater ? calledAt : null;
    putQueueEntry(run, { key: START_KEY, deadline, place, debounceKey }, changes);
    return;
  }
  if (isLater) {
    setTimer(run, { key: START_KEY, due: { deadlineMs: calledAt }, debounceKey }, changes);
  } else run.startsExecuting(run.startedAt);
  if (runTimeoutMs === 0) return;
  const deadlineMs = deadlineAfter(calledAt, runTimeoutMs);
  setTimer(run, { key: TIMEOUT_KEY, due: { deadlineMs } }, changes);
}

/** Terminates the active run of a workflow id for a start that replaces it. */
function replace(workflowId: string, changes: BatchChanges): void {
  const run = changes.runs.get(workflowId);
  invariant(run !== undefined, () => `${workflowId} has no active run to replace`);
  const reason = "replaced by a new run of the same workflow id";
  const command: TerminateRun = { type: "Terminate", workflowId, runId: run.runId, reason };
  endRun(run, entryOf(command, changes.machineTime), "terminated", changes);
}

// Debounce: a start that finds its run still waiting replaces input, metadata and attributes, and
// restarts the wait.

/**
 * Joins a later start to a waiting run. Returns null if no run is waiting or the start is not
 * debounced.
 */
function joinWaiting(entry: Entry<RunStart>, changes: BatchChanges): StartResult["outcome"] | null {
  const { command, commandBytes } = entry;
  const { workflowId, workflowName, historyEventsMax = 0, historyBytesMax = 0 } = command;
  if (command.debounceMs === undefined) return null;
  const run = changes.runs.get(workflowId);
  const waiting = run?.pending(START_KEY);
  if (run === undefined || waiting === undefined || run.workflowName !== workflowName) return null;
  // A fork that waits in a queue cannot take another input, because its copied events were produced
  // with the input that it has.
  if (run.is("queuedFork")) return null;
  if (run.cancelRequested) {
    // The cancelled run will end without starting, so this start's input would be lost with it.
    // `closing` makes the caller repeat the start after that end. Under older rules the start
    // policy decides, and may return the cancelled run.
    return rulesOf(command.rules).guardsWaitingInput && command.ifRunning === "useExisting"
      ? "closing"
      : null;
  }
  // Under older rules a start joins any waiting run, as it does on nodes of an earlier release.
  // `first` is then null, which turns off the checks below that depend on how the run was started.
  const first = rulesOf(command.rules).guardsWaitingInput ? activeStart(run, changes) : null;
  // A run that was created by continue-as-new may be waiting too, without a debounce. Its input is
  // the state that the previous run passed on, so a start must not overwrite it.
  const mayContinue = first !== null && first.debounceMs === undefined;
  if (mayContinue && readHead(changes, workflowId).chainFrom !== undefined) return null;
  const limits = { historyEventsMax, historyBytesMax };
  if (historyLimitStatus(run, limits, commandBytes) === "full") return "historyLimit";
  const isOtherVersion = first !== null && first.workflowVersion !== command.workflowVersion;
  const joined = first && joinedStart(first, command);
  if (joined && !joined.forkedFrom && rulesOf(joined.rules).debouncesAttributes)
    replaceAttributes(run, joined, changes);
  // An input must run on the workflow version that it was checked for. A fork ignores the joining
  // start's input, so its version stays.
  if (isOtherVersion && joined && !joined.forkedFrom) changeVersion(run, joined, command, changes);
  else restartWait(run, waiting, entry, changes);
  return deliverToFound(command, changes);
}

/**
 * Switches a waiting run to the workflow version of a joining start. The version of a run is fixed,
 * so the run is continued as new, which also carries its messages over and lets existing handles
 * follow.
 */
function changeVersion(
  run: MachineRun,
  { attributes, memo, parent, scheduledTime }: RunStart,
  joining: RunStart,
  changes: BatchChanges,
): void {
  const { workflowId, runId } = run;
  const start: RunStart = {
    ...joining,
    attributes,
    memo,
    parent: run.is("hasParent") ? parent : undefined,
    scheduledTime,
    signal: undefined,
    update: undefined,
    inputDigest: undefined,
    debounceKey: run.pending(START_KEY)?.debounceKey,
  };
  const command = { workflowId, runId, consumedThrough: 0, kept: [], start };
  const entry = entryOf({ type: "RunContinueAsNew", ...command }, changes.machineTime);
  continueAsNew(run, entry, changes);
}

function restartWait(
  run: MachineRun,
  waiting: PendingOperation,
  entry: Entry<RunStart>,
  changes: BatchChanges,
): void {
  const { command } = entry;
  // A new event normally wakes a suspended run. This one gives the waiting run nothing to do, so
  // the suspension is extended over it.
  const isSuspended = run.suspendedThrough === run.lastSeq;
  appendEvent(run, entry, changes);
  if (isSuspended) staySuspended(run, changes);
  const { machineTime } = changes;
  const deadline = Math.max(machineTime, plannedStartTime(command, run.startedAt, machineTime));
  // If the old and the new delay are both over, the run waits only for its queue. Its deadline is
  // left alone, so that it keeps its position.
  const isMoved = deadline > machineTime || (waiting.deadline ?? 0) > machineTime;
  if (isMoved) startAt(run, { waiting, deadline }, changes);
}

/**
 * Ends the debounce, so that the run starts as soon as it can. Later starts with its key go to
 * another run.
 */
function endDebounce(run: MachineRun, changes: BatchChanges): void {
  const waiting = run.pending(START_KEY);
  if (waiting === undefined) return;
  const { machineTime: deadline } = changes;
  startAt(run, { waiting: { ...waiting, debounceKey: undefined }, deadline }, changes);
}

function startAt(
  run: MachineRun,
  { waiting, deadline }: { readonly waiting: PendingOperation; readonly deadline: number },
  changes: BatchChanges,
): void {
  const timeout = run.pending(TIMEOUT_KEY);
  moveDeadline(run, waiting, { deadline, changes });
  // The run timeout counts from when the function is called, so it moves by the same amount.
  if (timeout === undefined || timeout.deadline === null || waiting.deadline === null) return;
  const laterMs = deadline - waiting.deadline;
  moveDeadline(run, timeout, { deadline: later(timeout.deadline, laterMs), changes });
}

function staySuspended(run: MachineRun, changes: BatchChanges): void {
  run.suspendedThrough = run.lastSeq;
  putRunRecord(run, changes);
}

/**
 * Returns the machine time in ms at which a run starts if no later start arrives. `startedAt` is
 * the time of the first start.
 */
export function plannedStartTime(
  { debounceMs = 0, debounceMaxMs, startDelayMs = 0 }: RunStart,
  startedAt: number,
  machineTime: number,
): number {
  const waitMs = Math.max(debounceMs, startDelayMs);
  if (waitMs === 0) return machineTime;
  const deadline = deadlineAfter(machineTime, waitMs);
  return debounceMaxMs === undefined
    ? deadline
    : Math.min(deadline, later(startedAt, debounceMaxMs));
}

// Continue-as-new: one command ends a run and starts the next run of its workflow id. Messages that
// the first run has not consumed are carried over.
//
// Invariant: each accepted message belongs to exactly one of the two runs. Its row stays in the
// history of the first, whose last event says which messages were carried over.

/** External commands that are carried over to the next run. */
type Carried = Extract<Command, { readonly type: "Signal" | "Update" | "Cancel" }>;

/** Ends a run as continued, and starts the next one with the carried messages. */
export function continueAsNew(
  run: MachineRun,
  entry: Entry<RunContinueAsNew>,
  changes: BatchChanges,
): CommandResult {
  const { command } = entry;
  const { workflowId, runNumber } = run;
  // The events are read first, because ending the run may pack its history into one row, where
  // `eventAt` cannot find them.
  const carried = carriedEvents(run, command, changes);
  const paused = run.pauseSeq === null ? null : eventAt(run, run.pauseSeq, changes);
  const parent = run.is("changedParent") ? parentOf(run, changes) : command.start.parent;
  if (command.owed !== undefined) run.owed = [...new Set([...(run.owed ?? []), ...command.owed])];
  const isRenewal =
    run.workflowName === SCHEDULE_WORKFLOW && rulesOf(command.start.rules).renewsSchedule;
  if (isRenewal) run.retentionMs = RENEWED_RETENTION_MS;
  endRun(run, entry, "continuedAsNew", changes);
  if (command.unfinished) oweUnfinished(run, command.unfinished, changes);
  const head = readHead(changes, workflowId);
  // The head records when this chain of continuations started, so that a call for a deleted earlier
  // run with the same number does not follow it. Under older rules the time is left out, because a
  // node of an earlier release would not write it.
  const chainStartedAt = rulesOf(command.start.rules).recordsChainStart ? run.startedAt : undefined;
  const chain = head.chainFrom === undefined ? { chainFrom: runNumber, chainStartedAt } : null;
  // The next run gets the attributes in the state, not those in the command: a change may have been
  // applied since the leader proposed it.
  const attributes = attributesOf(changes, run);
  const searchable = attributes.length === 0 ? undefined : attributes;
  const start = entryOf({ ...command.start, workflowId, searchable, parent }, changes.machineTime);
  // A schedule keeps its start time when it continues as new. Listings are ordered by start time,
  // so a caller that pages through the schedules would otherwise miss one that continues meanwhile.
  const startedAt = isRenewal ? run.startedAt : undefined;
  const next = startRun(start, { ...head, ...chain, startedAt }, changes);
  if (command.start.place === undefined) keepQueueSlot({ from: run, to: next }, changes);
  inheritChildren({ from: run, to: next }, changes);
  const { reportsAllLosses } = rulesOf(command.start.rules);
  if (run.pending(GRAPH_SAGA_KEY) !== undefined && reportsAllLosses)
    markOpenSaga(next, GRAPH_SAGA_KEY, changes);
  const isInherited = command.tookBatch !== true;
  for (const event of carried) {
    moveRequest(event.command, { from: run, to: next, isCorrected: command.isCorrected }, changes);
    const { command: sent } = event;
    if (sent.type === "Cancel") handleCancel(next, { ...event, command: sent }, changes, 1);
    else if (sent.type === "Signal" && reportsAllLosses)
      appendEvent(next, entryOf({ ...sent, isInherited }, changes.machineTime), changes);
    else appendEvent(next, event, changes);
  }
  // A paused run stays paused in its continuation. The Pause comes last, because a carried Cancel
  // would resume the run.
  if (paused?.command.type === "Pause") {
    pause(next, { ...paused, command: paused.command }, changes);
  }
  return APPLIED;
}

/**
 * Returns the signals, updates and Cancel that the function has not handled: those in the ranges
 * `kept`, and those after `consumedThrough`. They are in log order, each once, even if the ranges
 * overlap.
 */
export function carriedEvents(
  run: MachineRun,
  { kept, consumedThrough }: Pick<RunContinueAsNew, "kept" | "consumedThrough">,
  changes: BatchChanges,
): Entry<Carried>[] {
  const carried: Entry<Carried>[] = [];
  let next = 0;
  const ranges = [...kept, { from: consumedThrough + 1, through: run.lastSeq }];
  for (const { from, through } of ranges.toSorted((one, other) => one.from - other.from)) {
    const last = Math.min(through, run.lastSeq);
    for (next = Math.max(next, from); next <= last; next += 1) {
      const entry = eventAt(run, next, changes);
      if (isCarried(entry)) carried.push(entry);
    }
  }
  return carried;
}

function eventAt(run: MachineRun, seq: number, changes: BatchChanges): Entry {
  const row = run.tail?.row(seq) ?? changes.get(historyKey(run, seq));
  invariant(row !== undefined, () => `event ${seq} of ${run.workflowId} is missing`);
  const { command } = decodeHistoryRecord(row);
  return copyOf({ command, machineTime: changes.machineTime });
}

function isCarried(entry: Entry): entry is Entry<Carried> {
  const { type } = entry.command;
  return type === "Signal" || type === "Update" || type === "Cancel";
}

// Signal-with-start and update-with-start: one command carries both. A new run receives this
// message before any other, and an existing run receives it like a separate one.

/**
 * Returns the number of the run that has already accepted a message with this id, or null. A repeat
 * must not start another run.
 */
function runOfMessage(message: Signal | Update | undefined, changes: BatchChanges): number | null {
  if (message?.keepId !== true || changes.knownIds.isNew(message.workflowId)) return null;
  const { type, workflowId, requestId } = message;
  const known = readValue(changes, requestKey(workflowId, requestId), decodeRequestRecord);
  return known?.kind === COMMANDS[type].kind && known.outcome === "done" ? known.runNumber : null;
}

/** Delivers the message of a start, if it has one, to the run that it has found. */
function deliverToFound(start: RunStart, changes: BatchChanges): StartResult["outcome"] {
  const message = firstMessage(start);
  if (message === undefined) return "existing";
  const run = changes.runs.get(start.workflowId);
  if (run === undefined) return "alreadyClosed";
  if (run.is("closing")) return "closing";
  const { historyEventsMax = 0, historyBytesMax = 0 } = start;
  const limits = { historyEventsMax, historyBytesMax };
  if (refusesMessage(run, limits, message.payload.length, changes)) return "historyLimit";
  deliver(run, start, message, changes);
  if (start.signal && start.ifClosed === "startNew" && rulesOf(start.rules).storesNextStart)
    storeNextStart(run, start, changes);
  return "existing";
}

// Apply cannot know that a workflow function takes no more signals, so it may give the signal of a
// start to a run that will never use it. The start is therefore stored with the run. If the leader
// finds such *late* signals when it completes the run, they start the next run, as they would have
// done had they arrived a moment later.
//
// Storing only the newest start is enough: if the signal of an earlier start is late, so is that of
// the newest.

function storeNextStart(run: MachineRun, start: RunStart, changes: BatchChanges): void {
  // The parent is dropped. Its start has found an existing run, so it does not wait for a child.
  const stored = { ...start, signal: undefined, parent: undefined };
  changes.putReadable(nextStartKey(run), encodeOutbox(stored));
  if (run.is("hasNextStart")) return;
  run.setFlag("hasNextStart");
  putRunRecord(run, changes);
}

/**
 * Completes a run, and starts the next run of its workflow id with the signals that the command
 * names as `passed`.
 */
export function completeAndPassOn(
  run: MachineRun,
  entry: Entry<RunComplete>,
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  // The stored start and the signals are read first, because ending the run removes the start and
  // may pack the history.
  const stored = readValue(changes, nextStartKey(run), decodeOutbox);
  const kept = (entry.command.passed ?? []).map((seq) => ({ from: seq, through: seq }));
  const signals = carriedEvents(run, { kept, consumedThrough: run.lastSeq }, changes)
    .map(({ command }) => command)
    .filter((command) => command.type === "Signal");
  endRun(run, entry, "completed", changes);
  if (stored?.type !== "RunStart" || signals[0] === undefined) return;
  const { requestId, keepId, name, payload } = signals[0];
  const signal = { requestId: keepId ? requestId : null, name, payload };
  const { runNumber, runsKept } = readHead(changes, run.workflowId);
  const start = entryOf({ ...stored, signal }, machineTime);
  const next = startRun(start, { runNumber, runsKept }, changes);
  for (const late of signals) {
    moveRequest(late, { from: run, to: next, isCorrected: true }, changes);
    appendEvent(next, entryOf({ ...late, isInherited: true }, machineTime), changes);
  }
  // The next run may take only some of them, and then needs a start for the others.
  if (signals.length > 1 && rulesOf(stored.rules).passesOnStartSignals)
    storeNextStart(next, { ...stored, runId: successorOf(stored.runId) }, changes);
}

/** Adds 1 to a random run id. Apply cannot draw another, and no two runs may share one. */
function successorOf(runId: Uint8Array): Uint8Array {
  const last = runId.findLastIndex((byte) => byte < 0xff);
  return Uint8Array.from(runId, (byte, at) => (at < last ? byte : byte + 1));
}

/** Writes the message of a start into the history of an active run. */
function deliver(
  run: MachineRun,
  { update, rules, ifClosed }: RunStart,
  message: Signal | Update,
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  const { runNumber } = run;
  const isUnvalidated = message.type === "Update" && update?.validatedBy !== runNumber;
  // `withStart` marks a signal whose sender expects some run to act on it. With "startNew" that is
  // every signal. With any other `ifClosed` the work is meant to happen once, so it is only the
  // signal that starts the run; later ones may well have no effect.
  const needsRun = ifClosed === "startNew" || run.lastSeq === 0;
  const withStart = message.type === "Signal" && needsRun && rulesOf(rules).reportsAllLosses;
  const marked = withStart ? { ...message, withStart } : message;
  const command = isUnvalidated ? { ...message, isUnvalidated } : marked;
  appendEvent(run, entryOf(command, machineTime), changes);
  if (message.keepId !== true) return;
  // The id may still be stored with an earlier rejection. That record is deleted first, so that its
  // index row is not orphaned.
  forgetRequest(message, changes);
  const kind = COMMANDS[message.type].kind;
  retainRequest(message, { machineTime, kind, outcome: "done", runNumber, status: null }, changes);
}

// Fences are permanent rows between the statuses in the status index. A LevelDB scan detects the
// end of its range only at the next existing row. Without a fence, a scan of the status next to
// `running` would step over the deleted `running` rows of all recently ended runs.
//
// Invariant: whether the fences exist depends only on the log. Release 0.1 writes none, so neither
// does a start with its replay rules.

/** Writes all fences with the first start whose rules allow it. */
function putFences({ rules }: RunStart, changes: BatchChanges): void {
  if (changes.runs.areFenced || !rulesOf(rules).writesFences) return;
  changes.runs.areFenced = true;
  if (changes.get(fenceKey("running")) !== undefined) return;
  for (const status of RUN_STATUSES) changes.putReadable(fenceKey(status), NO_VALUE);
}
