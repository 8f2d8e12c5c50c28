/**
 * A task brings one pending operation to its result, on the leader and within one term. See step-task.ts for steps and proposal-tasks.ts
 * for the other operations. This file has the interfaces, and helpers that build results.
 *
 * Invariants: a result is proposed once per term, and an abandoned task has no effect. A task outlives the executor that created its
 * operation: after a replay it adopts the operation with the same key.
 */
import {
  StepFailedError,
  StepInterruptedError,
  TypeNotRegisteredError,
} from "../../errors/index.ts";
import type { Command, Outcome } from "../../model/commands/command.ts";
import { failureOf } from "../../model/failure.ts";
import type { OperationRecord } from "../../model/run-record.ts";
import { decodePayload, encodeChecked } from "../../model/values/payload-codec.ts";
import type { Random } from "../../util/random.ts";
import type { AttemptProgress } from "../attempt/step-attempt.ts";
import { totalTimeout } from "../attempt/step-attempt.ts";
import type { StepNode } from "../attempt/step-run.ts";
import type { Operation, SendOwner, StepWork } from "../execution/operation.ts";
import type { StepRemains } from "./backlog.ts";
import type { FailureLog } from "./failure-log.ts";
import type { ProposalOwner } from "./proposals.ts";
import type { RunSlot } from "./run-slot.ts";
import type { StepGate } from "./step-gate.ts";
import type { StepPlacement } from "./waiting-steps.ts";
import type { Workers } from "./workers.ts";

export interface TaskOptions {
  readonly slot: RunSlot;
  readonly operation: Operation;
  readonly term: number;
  readonly owner: TaskOwner;
}

/** The leader's work on one operation. */
export interface Task {
  readonly slot: RunSlot;
  readonly operation: Operation;
  readonly term: number;
  /** True if it may have left rows in the state that only TimerCancelled removes. */
  readonly hasRows: boolean;
  /** Number of the latest attempt that this task has started; 0 for none. */
  readonly attempts: number;
  /** True if an attempt's start is committed and its function has not been called yet. */
  readonly isStartRecorded: boolean;
  /** True if nothing is in flight and the state has all that the next task needs. Checked for paused runs. */
  readonly isIdle: boolean;
  /** True if it only waits for a worker or for queue capacity, and another task could take over. Only steps have it. */
  readonly isOnlyQueued?: boolean;
  /** The outcome has been proposed, or the task was abandoned. Only steps have it. */
  readonly hasEnded?: boolean;
  /** The attempt in flight: on this node, or on the worker with that replica id. Only steps have it. */
  readonly currentAttempt?:
    | { readonly progress: AttemptProgress }
    | { readonly replicaId: number; readonly isMaybeThere: boolean; readonly isDelivered: boolean }
    | null;
  /** True if the result of the latest attempt was lost with its node or leader. Only steps have it. */
  readonly hasLostAttempt?: boolean;
  /** Null if the step can only run here. Only steps have it. */
  readonly placement?: StepPlacement | null;
  /** True while it waits for its trial or has it. Only SuspectSteps changes it, and only steps have it. */
  isOnTrial?: boolean;
  /** True once the slow-step warning has been logged. */
  isKnownSlow: boolean;
  /** Position in the list of attempts in flight; null if it is not in the list. Only SlowSteps changes it. */
  inFlightAt: number | null;
  /** Starts the task, or continues from where an earlier leader stopped. */
  start(): void;
  /** Called when the retry delay has expired. */
  retryDue(): void;
  /** Called when the run resumes after a pause, or its steps are to be retried at once. */
  resumed(): void;
  /**
   * Called when a drain keeps the task from starting. Marks it as not started in the log if needed; otherwise the next leader would count
   * an attempt that never ran.
   */
  markNotStarted(): void;
  /** Lets an attempt that is at least this old outlive this term. Called periodically. Only steps have it. */
  maybeLongRunning?(afterMs: number): void;
  /** Writes what the next leader needs to continue the attempt: its worker and its heartbeat. Resolves at the commit. Only steps have it. */
  save?(): Promise<void>;
  /** Aborts an attempt that the leader runs itself, and records that. Only steps have it. */
  giveUp?(reason: Error): void;
  /** Adopts the same operation as recreated by another executor. */
  adopt(operation: Operation): void;
  /** Called when its step is stopped, or cancelled after that: see {@link Operation.stoppedBy}. Only steps have it. */
  stop?(): void;
  /** If the task is only queued, ends it and returns what the next task needs; otherwise returns null. Only steps have it. */
  evict?(): StepRemains | null;
  /** Stops the task. A running attempt is aborted and its result is discarded. */
  abandon(reason: Error): void;
}

/** The part of the dispatcher that tasks use. */
export interface TaskOwner extends StepNode {
  readonly random: Random;
  /** Chooses the workers for steps. */
  readonly workers: Workers;
  /** Decides when a step may start. */
  readonly gate: StepGate;
  /** Used to build calls to other runs. */
  readonly sends: SendOwner;
  /** Logs failed attempts and steps. */
  readonly failures: FailureLog;
  /** True if all members support attempt durations and recorded workers in commands. */
  readonly hasMoreToReport: boolean;
  readonly isDraining: boolean;
  /** The command level that all members support. */
  readonly knownLevel: number;
  machineTimeNow(): number;
  propose(command: Command, task: Task, owner: ProposalOwner): void;
  /** Returns the operation's record in the state, if any. */
  recordOf(task: Task): OperationRecord | undefined;
  /** Calls back in a macrotask that belongs to the run: steps are not run inside the log's delivery. */
  inTurn(task: Task, work: () => void): void;
  /** Called when the task proposes a command that a drain must wait for. */
  attemptStartRecorded(task: Task): void;
  /** Called when an attempt starts. `isContinued`: an earlier leader has assigned it. */
  attemptStarted(task: Task, isContinued: boolean): void;
  /** Called when the attempt's result is committed or no longer matters. */
  attemptSettled(task: Task): void;
}

/** Turns an undecodable value into a failure, so that it never reaches the log. The workflow function gets the decoded copy. */
export function checkedOutcome(operation: Operation, outcome: Outcome): Outcome {
  if (outcome.type === "failure") return outcome;
  try {
    const { payload } = outcome;
    operation.prepare({ payload, value: decodePayload(payload, operation.key) });
    return outcome;
  } catch (error) {
    // The worker has decoded it. The run is blocked on this node when the result is committed.
    if (error instanceof TypeNotRegisteredError) return outcome;
    return { type: "failure", failure: failureOf(error) };
  }
}

/** Returns the outcome for a step's return value. A value that cannot be stored is a failure and is never retried. */
export function stepOutcome(operation: Operation, value: unknown, limitBytes: number): Outcome {
  try {
    RESULT.stepName = operation.name;
    RESULT.limitBytes = limitBytes;
    const checked = encodeChecked(value, RESULT);
    if (checked.lacksType !== true) operation.prepare(checked);
    return { type: "value", payload: checked.payload };
  } catch (error) {
    return { type: "failure", failure: failureOf(error) };
  }
}

/** The options of the result that is being encoded. All steps share the object, and only an error message needs the name. */
const RESULT = {
  stepName: "",
  limitBytes: 0,
  get field(): string {
    return `the result of step ${JSON.stringify(this.stepName)}`;
  },
};

/** Returns the outcome of a step that failed and is not retried. */
export function failedOutcome(
  { name: stepName }: Operation,
  { attempts, cause }: { readonly attempts: number; readonly cause: unknown },
  { redactErrors }: Pick<StepNode, "redactErrors">,
): Outcome {
  return {
    type: "failure",
    failure: failureOf(new StepFailedError({ stepName, attempts, cause }), redactErrors),
  };
}

/** Returns the outcome of a step that was interrupted too often: it may or may not have run. */
export function interruption({ name: stepName }: Operation, interruptions: number): Outcome {
  const error = new StepInterruptedError({ stepName, interruptions });
  return { type: "failure", failure: failureOf(error) };
}

/** Returns the outcome of a step whose total timeout expired before the next attempt started. */
export function lateOutcome(
  task: Task,
  owner: TaskOwner,
  {
    work,
    placement,
  }: { readonly work: StepWork; readonly placement: Pick<StepPlacement, "waitsFor"> | null },
): Outcome {
  const { operation } = task;
  const attempts = startedAttempts(task, owner);
  // An at-most-once step that was already started may have run. The workflow must learn that rather than the timeout.
  const isInterrupted = work.settings.isAtMostOnce && task.hasLostAttempt === true;
  if (isInterrupted) return interruption(operation, 1);
  const cause = totalTimeout(operation.name, work, placement?.waitsFor);
  return failedOutcome(operation, { attempts, cause }, owner);
}

/** Logs the permanent failure of a step. */
export function reportFailure(
  task: Task,
  owner: TaskOwner,
  { failure }: Extract<Outcome, { readonly type: "failure" }>,
): void {
  owner.failures.stepFailed(task, { attempts: startedAttempts(task, owner), failure });
}

/** Returns the number of attempts started, including those of earlier leaders. */
function startedAttempts(task: Task, owner: TaskOwner): number {
  if (task.attempts > 0) return task.attempts;
  const { attempt = 0, startedAttempt = 0 } = owner.recordOf(task) ?? {};
  return Math.max(attempt, startedAttempt);
}

/** Returns the duration for a command. It is omitted below one millisecond, and while some member does not support it. */
export function reportedDuration(tookMs: number, owner: TaskOwner): number | undefined {
  return tookMs > 0 && owner.hasMoreToReport ? tookMs : undefined;
}

/** Returns the ids by which commands refer to a slot's run. */
export function refOf({ run, runId }: RunSlot): { workflowId: string; runId: Uint8Array } {
  return { workflowId: run.workflowId, runId };
}
