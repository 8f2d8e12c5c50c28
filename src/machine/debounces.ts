/** Debounce: a start that finds its run waiting to begin gives it its input, and has it wait anew. */
import { type RunStart, START_KEY, TIMEOUT_KEY } from "../model/command.ts";
import { historyStanding } from "../model/limits.ts";
import type { MachineRun, PendingOperation } from "./active-runs.ts";
import type { BatchChanges } from "./batch-changes.ts";
import type { StartResult } from "./effects.ts";
import { signalFound } from "./first-signals.ts";
import { deadlineAfter, moveDeadline } from "./operations.ts";
import { appendEvent, type Entry, later, putRunRecord } from "./run-events.ts";

/** Gives a waiting run what a later start brings; null when there is none that waits, or the start does not ask for it. */
export function joinWaiting(
  entry: Entry<RunStart>,
  changes: BatchChanges,
): StartResult["outcome"] | null {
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
export function joinNoMore(run: MachineRun, changes: BatchChanges): void {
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
