/**
 * Applies RunStart by the policies of start-policy.ts and writes the rows of a new run. Includes debounce, continue-as-new,
 * signal-with-start, update-with-start and the fences of the status index.
 */

import { historyLimitStatus } from "../model/base/limits.ts";
import { rulesOf } from "../model/base/replay-rules.ts";
import { firstMessage, joinedStart } from "../model/commands/call-commands.ts";
import {
  type Command,
  type QueueEntry,
  type RunContinueAsNew,
  type RunStart,
  type Signal,
  START_KEY,
  type TerminateRun,
  TIMEOUT_KEY,
  type Update,
} from "../model/commands/command.ts";
import { RUN_STATUSES } from "../model/commands/command-choices.ts";
import {
  decodeHistoryRecord,
  decodeRequestRecord,
  encodeHead,
  type RequestRecord,
  RUN_FLAGS,
  type WorkflowHead,
} from "../model/run-record.ts";
import {
  fenceKey,
  headKey,
  historyKey,
  type RunName,
  requestKey,
  statusKey,
} from "../model/state/state-keys.ts";
import { readValue } from "../model/state/state-rows.ts";
import { invariant } from "../util/assert.ts";
import type { MachineRun, PendingOperation } from "./active-runs.ts";
import { assignAttributes, attributesOf, replaceAttributes } from "./attributes.ts";
import { APPLIED, type BatchChanges, NO_VALUE } from "./batch-changes.ts";
import { handleCancel } from "./calls.ts";
import { inheritChildren, linkToParent, parentOf } from "./children.ts";
import type { CommandResult, StartResult } from "./effects.ts";
import { deadlineAfter, moveDeadline, putQueueEntry, setTimer } from "./operations.ts";
import { supersede } from "./owed.ts";
import { pause } from "./pauses.ts";
import { keepQueueSlot } from "./queues.ts";
import {
  forgetRequest,
  holdRequest,
  moveRequest,
  putRequest,
  REQUEST_KINDS,
  requestResult,
} from "./requests.ts";
import { endRun } from "./run-end.ts";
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
} from "./run-events.ts";
import { findRun, readHead } from "./run-view.ts";
import { decideStart, mustAwaitEnd, startResult } from "./start-policy.ts";
import { refusesMessage } from "./unhandled.ts";

/** Starts a run or reports the existing one. A repeated request gets its first outcome. */
export function applyStart(entry: Entry<RunStart>, changes: BatchChanges): CommandResult {
  const { workflowId, requestId } = entry.command;
  const first = requestResult(entry.command, changes);
  // A start that arrived while a run was closing had no effect, and is retried after that run has ended.
  const isRetry = first?.type === "start" && first.outcome === "closing";
  if (first !== undefined && !isRetry) return first;
  const result = startOrJoin(entry, changes);
  if (isRetry) forgetRequest(entry.command, changes);
  const { machineTime } = changes;
  const { outcome, runNumber, workflowId: foundId } = result;
  const record: RequestRecord = {
    machineTime,
    kind: "start",
    status: null,
    outcome,
    runNumber,
    workflowId: foundId,
  };
  putRequest({ workflowId, requestId }, record, changes);
  return result;
}

/** A debounced run is found by its key, not by the workflow id of the later start. */
function startOrJoin(entry: Entry<RunStart>, changes: BatchChanges): StartResult {
  const { workflowName, debounceKey } = entry.command;
  const waiting =
    debounceKey === undefined ? undefined : changes.runs.debounced.find(workflowName, debounceKey);
  if (waiting === undefined) return startOrFind(entry, changes);
  const { workflowId } = waiting;
  const joining = entryOf({ ...entry.command, workflowId }, changes.machineTime);
  const joined = startOrFind(joining, changes);
  if (joined.outcome !== "historyLimit") return { ...joined, workflowId };
  // The waiting run's history is full.
  endDebounce(waiting, changes);
  return startOrFind(entry, changes);
}

function startOrFind(entry: Entry<RunStart>, changes: BatchChanges): StartResult {
  const { command } = entry;
  const { workflowId } = command;
  const message = firstMessage(command);
  const { runNumber: newestNumber, runsKept } = readHead(changes, workflowId);
  const newest = newestNumber === 0 ? null : (findRun(changes, workflowId, newestNumber) ?? null);
  const takenBy = runOfMessage(message, changes);
  if (takenBy !== null) return startResult({ outcome: "existing", runNumber: takenBy }, newest);
  const joined = joinWaiting(entry, changes);
  if (joined !== null) {
    const runNumber = changes.runs.get(workflowId)?.runNumber ?? newestNumber;
    return startResult({ outcome: joined, runNumber }, newest);
  }
  const decision = decideStart(command, newest);
  if (decision === "replace") replace(workflowId, changes);
  if (decision === "start" || decision === "replace") {
    supersede(newest, changes);
    const run = startRun(entry, { runNumber: newestNumber, runsKept }, changes);
    if (message !== undefined) deliver(run, command, message, changes);
    return startResult({ outcome: "started", runNumber: run.runNumber }, newest);
  }
  if (mustAwaitEnd(command, changes.runs.get(workflowId)))
    return startResult({ outcome: "closing", runNumber: newestNumber }, newest);
  const outcome = decision === "existing" ? deliverToFound(command, changes) : decision;
  return startResult({ outcome, runNumber: newest?.runNumber ?? 0 }, newest);
}

/** Creates a run. `head` is that of the previous run; `place` is its queue entry. */
export function startRun(
  entry: Entry<RunStart>,
  head: WorkflowHead,
  changes: BatchChanges,
  place: QueueEntry | undefined = entry.command.place,
): MachineRun {
  const { workflowId, runId, workflowName, workflowVersion, retentionMs = null } = entry.command;
  const name: RunName = { workflowId, runNumber: head.runNumber + 1 };
  const startedAt = changes.machineTime;
  // No spread: after one, each property is added on the slow path, which took a quarter of the time of a start.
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
    // A queued run need not be loaded until it is admitted.
    suspendedThrough: place === undefined ? null : 0,
  });
  const { runNumber } = name;
  const { runsKept, chainFrom, chainStartedAt } = head;
  changes.knownIds.add(workflowId);
  putFences(entry.command, changes);
  const { parent, searchable, forkedFrom } = entry.command;
  // A fork is not linked: the parent waited for the source run.
  if (parent !== undefined && forkedFrom === undefined) linkToParent(run, parent, changes);
  if (searchable !== undefined) assignAttributes(run, searchable, changes);
  changes.putReadable(
    headKey(workflowId),
    encodeHead({ runNumber, runsKept: runsKept + 1, chainFrom, chainStartedAt }),
  );
  putRunRecord(run, changes, runId);
  changes.put(statusKey(name, { status: "running", startedAt }), NO_VALUE);
  changes.runs.index?.change(runningRecord(run, runId), 1);
  const event = recordEvent(run, entry, changes);
  changes.effects.push({ type: "runStarted", run, event });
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
  // The end of a fork's delay is among the copied events.
  const calledAt =
    forkedFrom === undefined ? plannedStartTime(command, machineTime, machineTime) : machineTime;
  const isLater = calledAt > machineTime;
  if (place !== undefined) {
    // The run timeout is set when the run is admitted.
    const deadline = isLater ? calledAt : null;
    putQueueEntry(run, { key: START_KEY, deadline, place, debounceKey }, changes);
    return;
  }
  if (isLater) {
    setTimer(run, { key: START_KEY, due: { deadlineMs: calledAt }, debounceKey }, changes);
  } else run.startsExecuting(machineTime);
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

// Debounce: a start that finds its run still waiting replaces input, metadata and attributes, and restarts the wait.

/** Joins a later start to a waiting run. Returns null if no run is waiting or the start is not debounced. */
function joinWaiting(entry: Entry<RunStart>, changes: BatchChanges): StartResult["outcome"] | null {
  const { command, commandBytes } = entry;
  const { workflowId, workflowName, historyEventsMax = 0, historyBytesMax = 0 } = command;
  if (command.debounceMs === undefined) return null;
  const run = changes.runs.get(workflowId);
  const waiting = run?.pending(START_KEY);
  if (run === undefined || waiting === undefined || run.workflowName !== workflowName) return null;
  // Its copied events depend on its input.
  if (run.is("queuedFork")) return null;
  if (run.cancelRequested) {
    // The run is about to end without starting, and the start is retried after that. Older members would drop its input.
    return rulesOf(command.rules).guardsWaitingInput && command.ifRunning === "useExisting"
      ? "closing"
      : null;
  }
  // Older members would give the input to any run that waits, and none runs beside rules 2.
  const first = rulesOf(command.rules).guardsWaitingInput ? activeStart(run, changes) : null;
  // The input of a continuation is the state of the run before it.
  const mayContinue = first !== null && first.debounceMs === undefined;
  if (mayContinue && readHead(changes, workflowId).chainFrom !== undefined) return null;
  const limits = { historyEventsMax, historyBytesMax };
  if (historyLimitStatus(run, limits, commandBytes) === "full") return "historyLimit";
  const isOtherVersion = first !== null && first.workflowVersion !== command.workflowVersion;
  const joined = first && joinedStart(first, command);
  if (joined && !joined.forkedFrom && rulesOf(joined.rules).debouncesAttributes)
    replaceAttributes(run, joined, changes);
  // A fork keeps its input, and so its version.
  if (isOtherVersion && joined && !joined.forkedFrom) changeVersion(run, joined, command, changes);
  else restartWait(run, waiting, entry, changes);
  return deliverToFound(command, changes);
}

/** Continues a waiting run as new with a later start, whose input was checked for another version. Its messages and handles follow. */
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
  // The run need not be loaded for this event.
  const isSuspended = run.suspendedThrough === run.lastSeq;
  appendEvent(run, entry, changes);
  if (isSuspended) staySuspended(run, changes);
  const { machineTime } = changes;
  const deadline = Math.max(machineTime, plannedStartTime(command, run.startedAt, machineTime));
  // A run that waits only for admission keeps its position if no delay remains.
  const isMoved = deadline > machineTime || (waiting.deadline ?? 0) > machineTime;
  if (isMoved) startAt(run, { waiting, deadline }, changes);
}

/** Ends the debounce, so that the run starts as soon as it can. Later starts with its key go to another run. */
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
  // The run timeout counts from the start, so it moves too.
  if (timeout === undefined || timeout.deadline === null || waiting.deadline === null) return;
  const laterMs = deadline - waiting.deadline;
  moveDeadline(run, timeout, { deadline: later(timeout.deadline, laterMs), changes });
}

function staySuspended(run: MachineRun, changes: BatchChanges): void {
  run.suspendedThrough = run.lastSeq;
  putRunRecord(run, changes);
}

/** Returns the machine time in ms at which a run starts if no later start arrives. `startedAt` is the time of the first start. */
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

// Continue-as-new: one command ends a run and starts the next run of its workflow id. Messages that the first run has not consumed are
// carried over.
//
// Invariant: each accepted message belongs to exactly one of the two runs. Its row stays in the history of the first, whose last event
// says which messages were carried over.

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
  // Read these before ending the run, which may pack its rows into one.
  const carried = carriedEvents(run, command, changes);
  const paused = run.pauseSeq === null ? null : eventAt(run, run.pauseSeq, changes);
  const parent = run.is("changedParent") ? parentOf(run, changes) : command.start.parent;
  if (command.owed !== undefined) run.owed = [...new Set([...(run.owed ?? []), ...command.owed])];
  endRun(run, entry, "continuedAsNew", changes);
  const head = readHead(changes, workflowId);
  // Older members would write another head, and none runs beside rules 2.
  const chainStartedAt = rulesOf(command.start.rules).recordsChainStart ? run.startedAt : undefined;
  const chain = head.chainFrom === undefined ? { chainFrom: runNumber, chainStartedAt } : null;
  // Use the current attributes, which the leader may not have seen when it proposed.
  const attributes = attributesOf(changes, run);
  const searchable = attributes.length === 0 ? undefined : attributes;
  const start = entryOf({ ...command.start, workflowId, searchable, parent }, changes.machineTime);
  const next = startRun(start, { ...head, ...chain }, changes);
  if (command.start.place === undefined) keepQueueSlot({ from: run, to: next }, changes);
  inheritChildren({ from: run, to: next }, changes);
  for (const event of carried) {
    moveRequest(event.command, { from: run, to: next }, changes);
    const { command: sent } = event;
    if (sent.type === "Cancel") handleCancel(next, { ...event, command: sent }, changes, 1);
    else appendEvent(next, event, changes);
  }
  // The Pause comes last, because a Cancel would resume the run.
  if (paused?.command.type === "Pause") {
    pause(next, { ...paused, command: paused.command }, changes);
  }
  return APPLIED;
}

/** Returns the events to carry over in log order, each once, even if the ranges overlap. */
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

/** False for the run's own events. */
function isCarried(entry: Entry): entry is Entry<Carried> {
  const { type } = entry.command;
  return type === "Signal" || type === "Update" || type === "Cancel";
}

// Signal-with-start and update-with-start: one command carries both. A new run receives this message before any other, and an existing run
// receives it like a separate one.

/** Returns the number of the run that has already accepted the start's message, or null. */
function runOfMessage(message: Signal | Update | undefined, changes: BatchChanges): number | null {
  if (message?.keepId !== true || changes.knownIds.isNew(message.workflowId)) return null;
  const { type, workflowId, requestId } = message;
  const known = readValue(changes, requestKey(workflowId, requestId), decodeRequestRecord);
  return known?.kind === REQUEST_KINDS[type] && known.outcome === "done" ? known.runNumber : null;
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
  return "existing";
}

/** Writes the message of a start into the history of an active run. */
function deliver(
  run: MachineRun,
  { update }: RunStart,
  message: Signal | Update,
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  const { runNumber } = run;
  const isUnvalidated = message.type === "Update" && update?.validatedBy !== runNumber;
  const command = isUnvalidated ? { ...message, isUnvalidated } : message;
  appendEvent(run, entryOf(command, machineTime), changes);
  if (message.keepId !== true) return;
  // An ended run may have rejected this request earlier.
  forgetRequest(message, changes);
  const kind = REQUEST_KINDS[message.type];
  holdRequest(message, { machineTime, kind, outcome: "done", runNumber, status: null }, changes);
}

// Fences are rows between the statuses in the status index. A scan detects the end of its range at the next existing row. Without a fence
// it would skip over the deleted rows of all recently ended runs, because `running` sorts in the middle of the statuses.
//
// Invariant: whether the fences exist depends only on the log. A start that a node of version 0.1 may apply writes none.

/** Writes all fences with the first start whose rules allow it. */
function putFences({ rules }: RunStart, changes: BatchChanges): void {
  if (changes.runs.areFenced || !rulesOf(rules).writesFences) return;
  changes.runs.areFenced = true;
  if (changes.get(fenceKey("running")) !== undefined) return;
  for (const status of RUN_STATUSES) changes.putReadable(fenceKey(status), NO_VALUE);
}
