/**
 * Starts: what becomes of a RunStart, by the policies of start-policy.ts, and the rows of a new run.
 */
import {
  type FirstSignal,
  type Place,
  type RunStart,
  type Signal,
  START_KEY,
  type TerminateRun,
  TIMEOUT_KEY,
} from "../model/command.ts";
import { RUN_STATUSES } from "../model/command-choices.ts";
import { historyStanding } from "../model/limits.ts";
import {
  decodeRequestRecord,
  encodeHead,
  type RequestRecord,
  type WorkflowHead,
} from "../model/run-record.ts";
import { fenceKey, headKey, type RunName, requestKey, statusKey } from "../model/state-keys.ts";
import { readValue } from "../model/state-rows.ts";
import { invariant } from "../util/assert.ts";
import type { MachineRun, PendingOperation } from "./active-runs.ts";
import { giveAttributes } from "./attributes.ts";
import { type BatchChanges, NO_VALUE } from "./batch-changes.ts";
import { linkToParent } from "./children.ts";
import type { CommandResult, StartResult } from "./effects.ts";
import { deadlineAfter, moveDeadline, putPlace, setTimer } from "./operations.ts";
import { forgetRequest, holdRequest, putRequest, requestResult } from "./requests.ts";
import { endRun } from "./run-end.ts";
import {
  appendEvent,
  type Entry,
  entryOf,
  later,
  putRunRecord,
  recordEvent,
} from "./run-events.ts";
import { findRun, readHead } from "./run-view.ts";
import { decideStart, startResult } from "./start-policy.ts";

/** Starts a run, or says what is there instead; a repeated request gets its first outcome. */
export function applyStart(entry: Entry<RunStart>, changes: BatchChanges): CommandResult {
  const { workflowId, requestId } = entry.command;
  const first = requestResult(entry.command, changes);
  // One that came while a run was closing has done nothing: it is made again when that has ended.
  const isAgain = first?.type === "start" && first.outcome === "closing";
  if (first !== undefined && !isAgain) return first;
  const result = startOrJoin(entry, changes);
  if (isAgain) forgetRequest(entry.command, changes);
  const { machineTime } = changes;
  const { outcome, runNumber, workflowId: foundId } = result;
  const found = { outcome, runNumber, workflowId: foundId };
  const record: RequestRecord = { machineTime, kind: "start", status: null, ...found };
  putRequest({ workflowId, requestId }, record, changes);
  return result;
}

/** A run that waits for later starts with its key is found by that, and not by their workflow id. */
function startOrJoin(entry: Entry<RunStart>, changes: BatchChanges): StartResult {
  const { workflowName, debounceKey } = entry.command;
  const waiting =
    debounceKey === undefined ? undefined : changes.runs.debounced.find(workflowName, debounceKey);
  if (waiting === undefined) return startOrFind(entry, changes);
  const { workflowId } = waiting;
  const joining = entryOf({ ...entry.command, workflowId }, changes.machineTime);
  const joined = startOrFind(joining, changes);
  if (joined.outcome !== "historyLimit") return { ...joined, workflowId };
  // Its history has no room for so many starts.
  joinNoMore(waiting, changes);
  return startOrFind(entry, changes);
}

function startOrFind(entry: Entry<RunStart>, changes: BatchChanges): StartResult {
  const { command } = entry;
  const { workflowId, signal } = command;
  const { runNumber: newestNumber, runsKept } = readHead(changes, workflowId);
  const newest = newestNumber === 0 ? null : (findRun(changes, workflowId, newestNumber) ?? null);
  const takenBy = runOfFirstSignal(command, changes);
  if (takenBy !== null) return startResult({ outcome: "existing", runNumber: takenBy }, newest);
  const joined = joinWaiting(entry, changes);
  if (joined !== null) return startResult({ outcome: joined, runNumber: newestNumber }, newest);
  const decision = decideStart(command, newest);
  if (decision === "replace") replace(workflowId, changes);
  if (decision === "start" || decision === "replace") {
    // Whoever starts it again has seen that it failed.
    if (newest?.status === "failed") changes.runs.troubled.failed -= 1;
    const run = startRun(entry, { runNumber: newestNumber, runsKept }, changes);
    if (signal !== undefined) giveFirstSignal(run, { ...command, signal }, changes);
    return startResult({ outcome: "started", runNumber: run.runNumber }, newest);
  }
  const isForFound = decision === "existing" && signal !== undefined;
  const outcome = isForFound ? signalFound({ ...command, signal }, changes) : decision;
  return startResult({ outcome, runNumber: newest?.runNumber ?? 0 }, newest);
}

/** Makes a new run. `head` is that of the run before; `place` is the queue entry that it waits for. */
export function startRun(
  entry: Entry<RunStart>,
  head: WorkflowHead,
  changes: BatchChanges,
  place: Place | undefined = entry.command.place,
): MachineRun {
  const { workflowId, runId, workflowName, workflowVersion, retentionMs = null } = entry.command;
  const name: RunName = { workflowId, runNumber: head.runNumber + 1 };
  const startedAt = changes.machineTime;
  // Without a spread: after one, each property is added the slow way, which was a quarter of a start.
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
    flags: 0,
    // Until it has its place nothing of it has to be in memory.
    parkedThrough: place === undefined ? null : 0,
  });
  const { runNumber } = name;
  const { runsKept, chainFrom } = head;
  changes.knownIds.add(workflowId);
  putFences(entry.command, changes);
  const { parent, searchable, forkedFrom } = entry.command;
  // That of a forked run was waited for by the run that it was forked from.
  if (parent !== undefined && forkedFrom === undefined) linkToParent(run, parent, changes);
  if (searchable !== undefined) giveAttributes(run, searchable, changes);
  changes.putReadable(
    headKey(workflowId),
    encodeHead({ runNumber, runsKept: runsKept + 1, chainFrom }),
  );
  putRunRecord(run, changes);
  changes.put(statusKey(name, { status: "running", startedAt }), NO_VALUE);
  const event = recordEvent(run, entry, changes);
  changes.effects.push({ type: "runStarted", run, event });
  setRunTimers(run, entry.command, place, changes);
  return run;
}

/** The time in which a run must end counts from when its function is called. */
function setRunTimers(
  run: MachineRun,
  command: RunStart,
  place: Place | undefined,
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  const { runTimeoutMs = 0, forkedFrom, debounceKey } = command;
  // The end of a fork's delay is among the copied events.
  const calledAt =
    forkedFrom === undefined ? beginning(command, machineTime, machineTime) : machineTime;
  const isLater = calledAt > machineTime;
  if (place !== undefined) {
    // The rest of its time counts from when it has its place.
    const deadline = isLater ? calledAt : null;
    putPlace(run, { key: START_KEY, deadline, place, debounceKey }, changes);
    return;
  }
  if (isLater) {
    setTimer(run, { key: START_KEY, due: { deadlineMs: calledAt }, debounceKey }, changes);
  } else run.startsExecuting(machineTime);
  if (runTimeoutMs === 0) return;
  const deadlineMs = deadlineAfter(calledAt, runTimeoutMs);
  setTimer(run, { key: TIMEOUT_KEY, due: { deadlineMs } }, changes);
}

/** Ends the active run of a workflow id because a start call asked for it. */
function replace(workflowId: string, changes: BatchChanges): void {
  const run = changes.runs.get(workflowId);
  invariant(run !== undefined, () => `${workflowId} has no active run to replace`);
  const reason = "replaced by a new run of the same workflow id";
  const command: TerminateRun = { type: "Terminate", workflowId, runId: run.runId, reason };
  endRun(run, { status: "terminated", ...entryOf(command, changes.machineTime) }, changes);
}

// Debounce: a start that finds its run waiting to begin gives it its input, and has it wait anew.

/** Gives a waiting run what a later start brings; null when there is none that waits, or the start does not ask for it. */
function joinWaiting(entry: Entry<RunStart>, changes: BatchChanges): StartResult["outcome"] | null {
  const { command, commandBytes } = entry;
  const { workflowId, workflowName, signal, historyEventsMax = 0, historyBytesMax = 0 } = command;
  if (command.debounceMs === undefined) return null;
  const run = changes.runs.get(workflowId);
  const waiting = run?.pending(START_KEY);
  if (run === undefined || waiting === undefined || run.workflowName !== workflowName) return null;
  // It is about to end without having done anything.
  if (run.cancelRequested) return null;
  // Its copied events depend on its input.
  if (run.is("queuedFork")) return null;
  const limits = { historyEventsMax, historyBytesMax };
  if (historyStanding(run, limits, commandBytes) === "full") return "historyLimit";
  // Nothing of it has to be in memory for this.
  const isParked = run.parkedThrough === run.lastSeq;
  appendEvent(run, entry, changes);
  if (isParked) stayParked(run, changes);
  const { machineTime } = changes;
  const deadline = Math.max(machineTime, beginning(command, run.startedAt, machineTime));
  // One that waits for nothing but its turn goes on with that when there is no more time to wait.
  const isMoved = deadline > machineTime || (waiting.deadline ?? 0) > machineTime;
  if (isMoved) beginAt(run, { waiting, deadline }, changes);
  return signal === undefined ? "existing" : signalFound({ ...command, signal }, changes);
}

/** Has a run begin with what it has, as soon as it can: later starts with its key are for another one. */
function joinNoMore(run: MachineRun, changes: BatchChanges): void {
  const waiting = run.pending(START_KEY);
  if (waiting === undefined) return;
  const { machineTime: deadline } = changes;
  beginAt(run, { waiting: { ...waiting, debounceKey: undefined }, deadline }, changes);
}

function beginAt(
  run: MachineRun,
  { waiting, deadline }: { readonly waiting: PendingOperation; readonly deadline: number },
  changes: BatchChanges,
): void {
  const timeout = run.pending(TIMEOUT_KEY);
  moveDeadline(run, waiting, { deadline, changes });
  // The time in which it must end counts from there.
  if (timeout === undefined || timeout.deadline === null || waiting.deadline === null) return;
  const laterMs = deadline - waiting.deadline;
  moveDeadline(run, timeout, { deadline: later(timeout.deadline, laterMs), changes });
}

function stayParked(run: MachineRun, changes: BatchChanges): void {
  run.parkedThrough = run.lastSeq;
  putRunRecord(run, changes);
}

/** When a run begins if no later start comes, in ms of machine time. `startedAt`: of the first one. */
export function beginning(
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

// First signals come with a start, in the same command: the run that is started takes its signal before any other one, and a run that was
// there takes it as if it had been sent alone.

/** A start with a signal. */
type SignalledStart = RunStart & { readonly signal: FirstSignal };

/** The run that has taken the signal of a start before; null when none has. */
function runOfFirstSignal({ workflowId, signal }: RunStart, changes: BatchChanges): number | null {
  const requestId = signal?.requestId ?? null;
  if (requestId === null || changes.knownIds.isNew(workflowId)) return null;
  const known = readValue(changes, requestKey(workflowId, requestId), decodeRequestRecord);
  return known?.kind === "signal" && known.outcome === "done" ? known.runNumber : null;
}

/** Gives the signal to the active run, unless that takes none. */
function signalFound(start: SignalledStart, changes: BatchChanges): StartResult["outcome"] {
  const run = changes.runs.get(start.workflowId);
  if (run === undefined) return "alreadyClosed";
  if (run.is("closing")) return "closing";
  const { historyEventsMax = 0, historyBytesMax = 0, signal } = start;
  const limits = { historyEventsMax, historyBytesMax };
  if (historyStanding(run, limits, signal.payload.length) === "full") return "historyLimit";
  giveFirstSignal(run, start, changes);
  return "existing";
}

/** Writes the signal of a start into the history of an active run. */
function giveFirstSignal(
  run: MachineRun,
  { workflowId, requestId: startId, signal }: SignalledStart,
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  const { requestId, name, payload } = signal;
  const command: Signal = {
    type: "Signal",
    workflowId,
    runNumber: null,
    requestId: requestId ?? startId,
    name,
    payload,
    historyEventsMax: 0,
    historyBytesMax: 0,
    ...(requestId === null ? null : { keepId: true }),
  };
  appendEvent(run, entryOf(command, machineTime), changes);
  if (requestId === null) return;
  // It may have been refused before, by a run that had ended.
  forgetRequest({ workflowId, requestId }, changes);
  const { runNumber } = run;
  const record = { machineTime, kind: "signal", outcome: "done", runNumber, status: null } as const;
  holdRequest({ workflowId, requestId }, record, changes);
}

// Fences stand between the runs of one status and those of the next. A scan finds out where its range ends by the next row that is there,
// and would pass over the removed rows of all runs that have ended lately: the running ones are in the midst of the others.
//
// Invariant: whether they are there follows from the log. A start that a node of version 0.1 may apply makes none.

/** Puts all of them with the first start that may. */
function putFences({ rules = 0 }: RunStart, changes: BatchChanges): void {
  if (rules === 0 || changes.runs.areFenced) return;
  changes.runs.areFenced = true;
  if (changes.get(fenceKey("running")) !== undefined) return;
  for (const status of RUN_STATUSES) changes.putReadable(fenceKey(status), NO_VALUE);
}
