/**
 * Assigns attempts to workers, and lets the long-running ones outlive their leader. Such an attempt that the leader started itself is
 * handed to its node's worker side (workflow/worker/). From then on it is like a remote attempt: the log records its worker.
 */
import type { PendingOperation } from "../../machine/effects.ts";
import type { Command } from "../../model/commands/command.ts";
import type { StepAssignment } from "../../model/commands/step-messages.ts";
import type { StepAttempt } from "../attempt/step-attempt.ts";
import { longRunningAttempt } from "../attempt/step-retries.ts";
import type { StepRunOwner } from "../attempt/step-run.ts";
import type { Operation, StepWork } from "../execution/operation.ts";
import { RemoteAttempt, type RemoteAttemptOwner, type RemoteWorker } from "./remote-worker.ts";
import type { RunSlot } from "./run-slot.ts";
import { refOf, type Task, type TaskOwner } from "./task.ts";
import type { StepPlacement } from "./waiting-steps.ts";

/** The task that owns an attempt. */
type AttemptTask = Task & StepRunOwner & RemoteAttemptOwner;

/** The parameters of a new attempt. */
interface NewAttempt {
  readonly owner: TaskOwner;
  readonly work: StepWork;
  readonly number: number;
  /** True if the attempt's start is in the log. */
  readonly isStartRecorded: boolean;
  /** True if its worker has it already. */
  readonly isContinued: boolean;
  /** Returns the time since the step was called or its run last resumed, in ms. */
  readonly elapsedMs: () => number;
}

/** Assigns an attempt to a worker. */
export function remoteAttempt(
  task: AttemptTask,
  { owner, work, number, isStartRecorded, isContinued, elapsedMs }: NewAttempt,
  worker: RemoteWorker,
): RemoteAttempt {
  // No spread, because this runs for every step that is sent away.
  return new RemoteAttempt({
    workflowId: task.slot.run.workflowId,
    runId: task.slot.runId,
    work,
    number,
    isStartRecorded,
    isContinued,
    elapsedMs,
    worker,
    operation: task.operation,
    lastHeartbeat: task.heartbeatBefore(),
    scheduler: owner.scheduler,
    owner: task,
  });
}

/** Returns the command that records the worker of a task's latest attempt, so that the next leader waits for it there. 0 withdraws the record. */
export function workerRecord(
  { slot, operation, attempts }: Task,
  replicaId: number,
  attempt: number = attempts,
): Command {
  return { type: "StepPlaced", key: operation.key, attempt, replicaId, ...refOf(slot) };
}

/**
 * Reattaches to an attempt that has been running on a worker since an earlier term. Returns its number, or null if there is no such
 * attempt or worker.
 */
export function reattach(
  known: PendingOperation,
  owner: TaskOwner,
  placement: StepPlacement | null,
): number | null {
  const longRunning = longRunningAttempt(known);
  if (longRunning === null || placement === null) return null;
  return owner.workers.resumeAt(placement, longRunning.replicaId) ? longRunning.attempt : null;
}

/** An attempt is long-running after this time, in ms. Its worker is then in the log by the time it is a second old. */
export const LONG_RUNNING_MS = 700;

/** An attempt that this node started as the leader. */
export interface OwnAttempt {
  readonly attempt: StepAttempt;
  readonly slot: RunSlot;
  readonly operation: Operation;
  readonly work: StepWork;
  /** The assignment that a remote leader would have sent for it. */
  readonly assignment: StepAssignment;
  readonly term: number;
}

/** The context of an attempt that may be long-running. */
interface MaybeLongRunning {
  readonly owner: TaskOwner;
  readonly work: StepWork;
  readonly placement: StepPlacement | null;
  /** Returns the time since the step was called or its run last resumed, in ms. */
  readonly elapsedMs: () => number;
}

/** Hands an attempt to this node's worker side, so that it can outlive this term. Returns null if no other node can lead. */
export function outliveTerm(
  task: AttemptTask,
  attempt: StepAttempt,
  { placement, ...known }: MaybeLongRunning,
): RemoteAttempt | null {
  const { owner, work, elapsedMs } = known;
  const { number } = attempt;
  if (placement === null) return null;
  const { slot, operation, term } = task;
  const assignment: StepAssignment = {
    ...refOf(slot),
    key: operation.key,
    attempt: number,
    // Real offers count from 1.
    offer: 0,
    elapsedMs: Math.floor(elapsedMs()),
    lastHeartbeat: task.heartbeatBefore(),
    isPlaced: true,
  };
  const worker = owner.workers.detachAttempt(placement, {
    attempt,
    slot,
    operation,
    work,
    assignment,
    term,
  });
  if (worker === null) return null;
  return remoteAttempt(
    task,
    { ...known, number, isStartRecorded: true, isContinued: true },
    worker,
  );
}
