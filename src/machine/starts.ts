/**
 * Starts: what becomes of a RunStart, by the policies of start-policy.ts, and the rows of a new run.
 */
import {
  type Place,
  type RunStart,
  START_KEY,
  type TerminateRun,
  TIMEOUT_KEY,
} from "../model/command.ts";
import { encodeHead, type RequestRecord, type WorkflowHead } from "../model/run-record.ts";
import { headKey, type RunName, statusKey } from "../model/state-keys.ts";
import { invariant } from "../util/assert.ts";
import type { MachineRun } from "./active-runs.ts";
import { giveAttributes } from "./attributes.ts";
import { type BatchChanges, NO_VALUE } from "./batch-changes.ts";
import { linkToParent } from "./children.ts";
import { beginning, joinNoMore, joinWaiting } from "./debounces.ts";
import type { CommandResult, StartResult } from "./effects.ts";
import { giveFirstSignal, runOfFirstSignal, signalFound } from "./first-signals.ts";
import { deadlineAfter, putPlace, setTimer } from "./operations.ts";
import { forgetRequest, putRequest, requestResult } from "./requests.ts";
import { endRun } from "./run-end.ts";
import { type Entry, entryOf, putRunRecord, recordEvent } from "./run-events.ts";
import { findRun, readHead } from "./run-view.ts";
import { decideStart, startResult } from "./start-policy.ts";
import { putFences } from "./status-fences.ts";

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
