/**
 * Decides whether a step with `whenExhausted: "park"` parks, and describes it for the operator. Only the leader decides that; the function
 * just sees a pending step. machine/parked.ts applies the result.
 *
 * If a run is terminated or times out inside a saga whose steps park, nothing is compensated, so apply lists the open saga and its running
 * steps for an operator. No event shows those, so the leader keeps a *saga row* in the state while such a saga is open, and records each
 * start of its steps.
 */
import { LEVELS } from "../../model/base/levels.ts";
import { parseOperationKey } from "../../model/base/operation-key.ts";
import type { Failure } from "../../model/commands/command.ts";
import type { Parking } from "../../model/commands/run-commands.ts";
import { isUnanswered } from "../../model/failure.ts";
import type { Retry } from "../attempt/step-retries.ts";
import { stepKeyOf } from "../attempt/step-run.ts";
import type { RunExecutor } from "../execution/executor.ts";
import type { Operation, StepWork } from "../execution/operation.ts";
import { handlersAround } from "../execution/scope.ts";
import type { ProposalOutcome } from "./proposals.ts";
import type { RunEndsOwner } from "./run-ends.ts";
import type { RunSlot } from "./run-slot.ts";
import { notStartedNote } from "./step-start.ts";
import { refOf, type Task, type TaskOwner } from "./task.ts";

/** True if a saga around the step has failed. The step must then not be parked, because the compensations would wait for it. */
export function isInFailedSaga({ scope }: Operation): boolean {
  for (let { saga } = scope; saga !== null; saga = saga.outer) if (saga.isLeft) return true;
  return false;
}

/** Decides the fate of a step that has run out of attempts and whose `whenExhausted` is "park" or "pause". */
export function whenExhausted(
  { operation }: Task,
  { settings, undoes }: StepWork,
  { knownLevel }: TaskOwner,
): "park" | "pause" | "fail" {
  if (settings.policy.whenExhausted !== "park") return "pause";
  if (undoes !== undefined || settings.totalTimeoutMs !== null) return "fail";
  if (operation.stoppedBy !== null || isInFailedSaga(operation)) return "fail";
  // In a handler, a "park" that comes only from the defaults is ignored, because the run's later messages could wait behind the step.
  if (!settings.hasOwnExhaustion && handlersAround(operation.scope) > 0) return "fail";
  // The run is paused instead if some member cannot park steps, or if the run's replay rules are older than 3, which shows in the missing
  // `facts`. That test covers rules 0 and 1, under which a failed saga waits for its steps without stopping them, so a parked step would
  // delay the compensations until an operator acts.
  return knownLevel >= LEVELS.parkedSteps && operation.facts !== undefined ? "park" : "pause";
}

/** Returns what the log records about a step that parks after this attempt. */
export function parkingOf({ slot, operation }: Task, work: StepWork, last: Retry): Parking {
  const isVariable = parseOperationKey(operation.key).kind === "var";
  const isLost = work.mayHaveRun === true || operation.mayHaveTakenEffect(last.attempt);
  return {
    idempotencyKey: stepKeyOf(slot.run, operation.key, work),
    refusesValue: isVariable || work.settings.refusesValue || undefined,
    isOutcomeUnknown: isLost || isUnanswered(last.failure) || undefined,
  };
}

/** True for a step of a saga whose steps park. Each of its starts is recorded, so that a run which is cut off can name it. */
export function isWatched({ inSaga, settings }: StepWork, { knownLevel }: TaskOwner): boolean {
  return inSaga !== undefined && settings.hasPark && knownLevel >= LEVELS.leftSagas;
}

/** Returns the key of the saga row that must be written with the step's start; undefined if the row exists or none is needed. */
export function missingSagaKey(
  { slot, operation }: Task,
  work: StepWork,
  owner: TaskOwner,
): string | undefined {
  if (!isWatched(work, owner)) return undefined;
  const key = operation.scope.saga?.outermost.rowKey;
  return key === undefined || slot.run.pending(key) !== undefined ? undefined : key;
}

/** Proposes the saga rows that open sagas lack, and removes those of sagas that have closed. */
export function noteSagas(slot: RunSlot, executor: RunExecutor, owner: RunEndsOwner): void {
  const changedSagas = executor.operations.cleanUp?.changedSagas;
  if (changedSagas === undefined || owner.knownLevel < LEVELS.leftSagas) return;
  for (const saga of Array.from(changedSagas)) {
    changedSagas.delete(saga);
    const { rowKey: key, isOpen } = saga;
    if (isOpen === (slot.run.pending(key) !== undefined)) continue;
    const proposalSettled = ({ type }: ProposalOutcome): void => {
      if (type === "committed" && saga.isOpen === isOpen) return;
      changedSagas.add(saga);
      if (type === "committed") noteSagas(slot, executor, owner);
    };
    const note = isOpen
      ? notStartedNote(slot, key)
      : ({ type: "TimerCancelled", ...refOf(slot), key } as const);
    owner.proposeOwn(slot, note, { proposalSettled });
  }
}

/** True if a step of a saga fails although it may have taken effect, and its run has to report that. */
export function failsInDoubt(
  { operation, attempts, hasLostAttempt }: Task,
  work: StepWork,
  failure: Failure,
  owner: TaskOwner,
): true | undefined {
  if (!isWatched(work, owner)) return undefined;
  // The error of a cancelled step does not prove that it had no effect: client libraries throw all sorts of errors for an aborted request.
  const isAborted = operation.scope.cancelledBy !== null && failure.code === "ERR_STEP_FAILED";
  const isLost = hasLostAttempt === true || operation.mayHaveTakenEffect(attempts);
  return isAborted || isLost || isUnanswered(failure) || undefined;
}
