/**
 * Drive brings one pending operation to its outcome, as leader and in one term. There is one for steps (workflow/step-drive.ts) and
 * one for what needs nothing but a proposal (workflow/proposal-drive.ts).
 *
 * Invariants: an outcome is proposed once per term; what a drive does after it was abandoned has no effect. A drive outlives the
 * executor whose operation it was made for: the operation that a replay makes under the same key takes that one's place.
 */
import { StepFailedError, StepInterruptedError } from "../../errors/index.ts";
import type { Command, Outcome } from "../../model/command.ts";
import { failureOf } from "../../model/failure.ts";
import { decodePayload, encodeChecked } from "../../model/payload-codec.ts";
import type { OperationRecord } from "../../model/run-record.ts";
import type { Logger } from "../../util/logger.ts";
import type { Random } from "../../util/random.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { Operation, SendHost, StepWork } from "../execution/operation.ts";
import type { FailureLog } from "./failure-log.ts";
import type { ProposalOwner } from "./proposals.ts";
import type { RunSlot } from "./run-slot.ts";
import { totalTimeout } from "./step-attempt.ts";
import type { StepNode } from "./step-run.ts";
import type { StepPlacement, Workers } from "./workers.ts";

/** What a drive is made of. */
export interface TaskOptions {
  readonly slot: RunSlot;
  readonly operation: Operation;
  readonly term: number;
  readonly host: TaskHost;
}

/** The leader's work on one operation. */
export interface Task {
  readonly slot: RunSlot;
  readonly operation: Operation;
  readonly term: number;
  /** It may have left rows in the state that only TimerCancelled takes away. */
  readonly hasRows: boolean;
  /** Attempts that this drive has begun. */
  readonly attempts: number;
  /** It is committed that an attempt begins, and its function has not been called yet. */
  readonly isStartRecorded: boolean;
  /** Nothing of it is under way: the state has all that the next drive needs. Asked of a run that is paused. */
  readonly isAtRest: boolean;
  /** The outcome has been proposed, or the task was abandoned. Only steps have it. */
  readonly hasEnded?: boolean;
  /** A human has been told that it takes long. */
  isKnownSlow: boolean;
  /** Begins, or goes on where the state says that an earlier leader stopped. */
  begin(): void;
  /** The delay before the next attempt is over. */
  retryDue(): void;
  /** The run was paused and goes on, or its steps are to be tried at once. */
  resumed(): void;
  /**
   * It may not begin because the node drains. Whoever drives it next is told by the log that it has not, if nothing else says so: else
   * an attempt would be counted that was never made.
   */
  noteNotStarted(): void;
  /** Time has passed: an attempt that lasts is to outlive this term. Only steps have any. */
  maybeLasts?(): void;
  /** Another executor has made the same operation again. */
  adopt(operation: Operation): void;
  /** Nothing more is done; a running attempt is aborted and its outcome has no effect. */
  abandon(reason: Error): void;
}

/** What a drive needs of the driver. */
export interface TaskHost extends StepNode {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly logger: Logger;
  readonly payloadBytesMax: number;
  /** Where steps run. */
  readonly places: Workers;
  /** What makes calls to other runs. */
  readonly sends: SendHost;
  /** Where failures are told. */
  readonly failures: FailureLog;
  /** All members know commands that say how long an attempt took, and where one runs that lasts. */
  readonly tellsMore: boolean;
  machineTimeNow(): number;
  propose(command: Command, task: Task, owner: ProposalOwner): void;
  /** What the state has of an operation; undefined when it has nothing. */
  recordOf(task: Task): OperationRecord | undefined;
  /** Whether an attempt of this step may have begun, and not ended, under an earlier leader or in an earlier life of this process. */
  mayHaveBegun(task: Task): boolean;
  /** False while no function may start; the driver calls `begin` again later. */
  mayStart(task: Task): boolean;
  /** Calls back in a macrotask that belongs to the run: steps are not run inside the log's delivery. */
  inTurn(task: Task, work: () => void): void;
  /** Something is proposed without which the node does not close. */
  attemptStartRecorded(task: Task): void;
  /** An attempt of a step is under way… */
  attemptStarted(task: Task): void;
  /** …and what came of it is committed, or of no consequence. */
  attemptSettled(task: Task): void;
}

/** Nothing that cannot be decoded reaches the log; the decoded copy is what the function gets. */
export function checkedOutcome(operation: Operation, outcome: Outcome): Outcome {
  if (outcome.type === "failure") return outcome;
  try {
    operation.prepare(outcome.payload, decodePayload(outcome.payload, operation.key));
    return outcome;
  } catch (error) {
    return { type: "failure", failure: failureOf(error) };
  }
}

/** The outcome of what a step's function returned: a value that cannot be kept is a failure, and never retried. */
export function stepOutcome(operation: Operation, value: unknown, limitBytes: number): Outcome {
  try {
    const field = `the result of step ${JSON.stringify(operation.name)}`;
    const checked = encodeChecked(value, { field, limitBytes });
    operation.prepare(checked.payload, checked.value);
    return { type: "value", payload: checked.payload };
  } catch (error) {
    return { type: "failure", failure: failureOf(error) };
  }
}

/** The outcome of a step that is not tried again. */
export function failedOutcome(
  { name: stepName }: Operation,
  { attempts, cause }: { readonly attempts: number; readonly cause: unknown },
): Outcome {
  return {
    type: "failure",
    failure: failureOf(new StepFailedError({ stepName, attempts, cause })),
  };
}

/** The outcome of a step that was interrupted too often: it may or may not have been carried out. */
export function interruption({ name: stepName }: Operation, interruptions: number): Outcome {
  const error = new StepInterruptedError({ stepName, interruptions });
  return { type: "failure", failure: failureOf(error) };
}

/** The outcome of a step whose time as a whole is over before another attempt has begun. */
export function lateOutcome(
  task: Task,
  host: TaskHost,
  {
    work,
    placement,
  }: { readonly work: StepWork; readonly placement: Pick<StepPlacement, "waitsFor"> | null },
): Outcome {
  const { operation } = task;
  const attempts = begunAttempts(task, host);
  // Found begun it may have been carried out: that is what has to be known of it, however late it is.
  const isInterrupted = work.isAtMostOnce && task.attempts === 0 && attempts > 0;
  if (isInterrupted) return interruption(operation, 1);
  const cause = totalTimeout(operation.name, work, placement?.waitsFor);
  return failedOutcome(operation, { attempts, cause });
}

/** A step has failed for good. */
export function tellFailure(
  task: Task,
  host: TaskHost,
  { failure }: Extract<Outcome, { readonly type: "failure" }>,
): void {
  host.failures.stepFailed(task, { attempts: begunAttempts(task, host), failure });
}

/** Attempts of a step that have begun, those of earlier leaders with them. */
function begunAttempts(task: Task, host: TaskHost): number {
  if (task.attempts > 0) return task.attempts;
  const { attempt = 0, startedAttempt = 0 } = host.recordOf(task) ?? {};
  return Math.max(attempt, startedAttempt);
}

/** How long an attempt took, as commands say it: nothing for less than a millisecond, and while some member does not know the field. */
export function tookOf(tookMs: number, { tellsMore }: TaskHost): { tookMs?: number } {
  return tookMs > 0 && tellsMore ? { tookMs } : NOT_SAID;
}

const NOT_SAID = {};

/** Whether an attempt of a step may have begun, and not ended, before `term` of this node. */
export function mayHaveBegun(
  { slot, operation }: Pick<Task, "slot" | "operation">,
  term: number | null,
): boolean {
  const known = slot.run.pending(operation.key);
  if (known === undefined) {
    return slot.dispatchedIn !== term && operation.calledBehind <= slot.oldThrough;
  }
  const { startedAttempt = 0, hasHeartbeat = false } = known.progress ?? {};
  // All attempts are announced but the first, which may have given a sign of life.
  return startedAttempt > 0 || (known.attempt === 0 && hasHeartbeat);
}

/** The run of a slot, as commands name it. */
export function refOf({ run, runId }: RunSlot): { workflowId: string; runId: Uint8Array } {
  return { workflowId: run.workflowId, runId };
}
