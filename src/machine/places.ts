/**
 * Places: a run whose start names a queue exists at once, and its function is called when an Admit gives it a place there. It has that until
 * it ends, over pauses and over the runs that it continues as.
 *
 * Who gets a place is the leader's to decide (workflow/leading/start-queues.ts), by what queues.ts counts here.
 */
import {
  type Admit,
  decodeCommand,
  PLACE_KEY,
  type Place,
  type QueueSet,
  START_KEY,
  TIMEOUT_KEY,
} from "../model/command.ts";
import { encodeQueueRecord, encodeQueueStarts } from "../model/queue-codec.ts";
import { queueKey, queueRequests, queueStartsKey } from "../model/queue-keys.ts";
import { decodeHistoryRecord } from "../model/run-record.ts";
import { historyKey } from "../model/state-keys.ts";
import { readValue } from "../model/state-rows.ts";
import type { MachineRun } from "./active-runs.ts";
import type { BatchChanges } from "./batch-changes.ts";
import type { ActiveRun, CommandResult } from "./effects.ts";
import { deadlineAfter, putPlace, removePending, setTimer } from "./operations.ts";
import { NOTHING_SET } from "./queues.ts";
import { putRequest, requestResult } from "./requests.ts";
import { APPLIED, NOT_PENDING } from "./results.ts";
import { appendEvent, entryOf } from "./run-events.ts";

/** Where a run waits to begin; undefined when it waits for nothing but a time, or has begun. */
export function waitingPlace(run: Pick<ActiveRun, "pending">): Place | undefined {
  return run.pending(START_KEY)?.place;
}

/** True for a fork that has its copied events and waits in a queue. */
export function isWaitingFork(run: Pick<ActiveRun, "is" | "pending">): boolean {
  return run.is("queuedFork") && waitingPlace(run) !== undefined;
}

/** Seq of the last event that a run's function may consume, while the run is paused or a waiting fork; otherwise null. */
export function heldAt(run: ActiveRun): number | null {
  return isWaitingFork(run) ? run.parkedThrough : run.pauseSeq;
}

/** Admits a waiting fork whatever the limits of its queue: it is cancelled and must clean up. Returns false for any other run. */
export function admitForCancel(run: MachineRun, changes: BatchChanges): boolean {
  const place = waitingPlace(run);
  if (place === undefined || !run.is("queuedFork")) return false;
  admit(run, place, changes);
  return true;
}

/** True when a run waits for nothing but its place. One that is paused, or is to end without starting, gets none. */
export function mayBegin(run: ActiveRun, machineTime: number): boolean {
  const operation = run.pending(START_KEY);
  if (operation?.place === undefined || run.pauseSeq !== null) return false;
  // A fork may have a Cancel among its copied events.
  if (run.cancelRequested && !run.is("queuedFork")) return false;
  return operation.deadline === null || operation.deadline <= machineTime;
}

/** Gives runs their places, as far as they still wait for them. */
export function applyAdmit({ queue, runs, windowMs }: Admit, changes: BatchChanges): CommandResult {
  const { machineTime } = changes;
  const counts = new Map<string, number>();
  for (const { workflowId, runId } of runs) {
    const run = changes.runs.get(workflowId);
    if (run?.hasRunId(runId) !== true || !mayBegin(run, machineTime)) continue;
    const place = waitingPlace(run);
    if (place?.queue !== queue) continue;
    admit(run, place, changes);
    counts.set(place.key, (counts.get(place.key) ?? 0) + 1);
  }
  noteStarts(queue, { counts, windowMs }, changes);
  return counts.size === 0 ? NOT_PENDING : APPLIED;
}

function admit(run: MachineRun, place: Place, changes: BatchChanges): void {
  const { machineTime } = changes;
  const event: Admit = { type: "Admit", queue: place.queue, runs: [], windowMs: 0 };
  appendEvent(run, entryOf(event, machineTime), changes);
  removePending(run, START_KEY, changes);
  run.startsExecuting(machineTime);
  putPlace(run, { key: PLACE_KEY, deadline: null, place }, changes);
  const runTimeoutMs = runTimeoutOf(run, changes);
  if (runTimeoutMs === 0) return;
  const deadlineMs = deadlineAfter(machineTime, runTimeoutMs);
  setTimer(run, { key: TIMEOUT_KEY, due: { deadlineMs } }, changes);
}

/** The time that the run has from when its function is called, in ms; 0 for no end. */
function runTimeoutOf(run: MachineRun, changes: BatchChanges): number {
  const row = run.tail?.row(0);
  const record =
    row === undefined
      ? readValue(changes, historyKey(run, 0), decodeHistoryRecord)
      : decodeHistoryRecord(row);
  if (record === undefined) return 0;
  const start = decodeCommand(record.command, { group: 0, index: 0 });
  return start.type === "RunStart" ? (start.runTimeoutMs ?? 0) : 0;
}

/** Remembers when runs have begun for as long as the queue's rates need it. */
function noteStarts(
  name: string,
  { counts, windowMs }: { readonly counts: ReadonlyMap<string, number>; readonly windowMs: number },
  changes: BatchChanges,
): void {
  const { machineTime } = changes;
  changes.runs.queues.change(name, (queue) => {
    for (const time of queue.forgetStarts(machineTime - windowMs)) {
      changes.remove(queueStartsKey(name, time));
    }
    if (windowMs === 0 || counts.size === 0) return;
    const all = queue.began(counts, machineTime);
    changes.put(queueStartsKey(name, machineTime), encodeQueueStarts(all));
  });
}

/** The run that another one continues as has its place. */
export function keepPlace(
  { from, to }: { readonly from: Pick<ActiveRun, "pending">; readonly to: MachineRun },
  changes: BatchChanges,
): void {
  const place = from.pending(PLACE_KEY)?.place;
  if (place !== undefined) putPlace(to, { key: PLACE_KEY, deadline: null, place }, changes);
}

/** Changes what is set of a queue. */
export function applyQueueSet(command: QueueSet, changes: BatchChanges): CommandResult {
  const { name, requestId, isPaused, limits } = command;
  const request = { type: "QueueSet", workflowId: queueRequests(name), requestId } as const;
  const first = requestResult(request, changes);
  if (first !== undefined) return first;
  changes.runs.queues.change(name, (queue) => {
    const record = {
      isPaused: isPaused ?? queue.record.isPaused,
      limits: limits === undefined ? queue.record.limits : limits,
    };
    const isSet = record.isPaused || record.limits !== null;
    queue.record = isSet ? record : NOTHING_SET;
    if (isSet) changes.put(queueKey(name), encodeQueueRecord(record));
    else changes.remove(queueKey(name));
  });
  changes.effects.push({ type: "queueChanged", name });
  const done = { kind: "queue", outcome: "done", runNumber: 0, status: null } as const;
  putRequest(request, { machineTime: changes.machineTime, ...done }, changes);
  return { type: "call", ...done };
}
