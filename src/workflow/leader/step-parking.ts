/** Decides whether a step with `whenExhausted: "park"` parks, and describes it for the operator. Also keeps the state informed of its saga (machine/parked.ts). */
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
import { refOf, type Task, type TaskOwner } from "./task.ts";

/** True if a saga around the step has failed. Its compensations would wait for a parked step. */
export function isInFailedSaga({ scope }: Operation): boolean {
  for (let { saga } = scope; saga !== null; saga = saga.outer) if (saga.isLeft) return true;
  return false;
}

/** Returns what happens to a step that has run out of attempts, and does not simply fail by its policy. */
export function whenExhausted(
  { operation }: Task,
  { settings, undoes }: StepWork,
  { knownLevel }: TaskOwner,
): "park" | "pause" | "fail" {
  if (settings.policy.whenExhausted !== "park") return "pause";
  if (undoes !== undefined || settings.totalTimeoutMs !== null) return "fail";
  if (operation.stoppedBy !== null || isInFailedSaga(operation)) return "fail";
  // It would stop an entity.
  if (!settings.hasOwnExhaustion && handlersAround(operation.scope) > 0) return "fail";
  // Without facts the run has earlier rules, under which a saga may not tell its steps that it has failed.
  return knownLevel >= LEVELS.parkedSteps && operation.facts !== undefined ? "park" : "pause";
}

/** Returns what the log records about a step that parks after this attempt. */
export function parkingOf({ slot, operation }: Task, work: StepWork, last: Retry): Parking {
  const isVariable = parseOperationKey(operation.key).kind === "var";
  return {
    idempotencyKey: stepKeyOf(slot.run, operation.key, work),
    refusesValue: isVariable || work.settings.refusesValue || undefined,
    isOutcomeUnknown:
      operation.mayHaveTakenEffect(last.attempt) || isUnanswered(last.failure) || undefined,
  };
}

function isWatched({ inSaga, settings }: StepWork, { knownLevel }: TaskOwner): boolean {
  return inSaga !== undefined && settings.hasPark && knownLevel >= LEVELS.leftSagas;
}

/** Returns the key of the row that the outermost saga around a step needs before the step starts; undefined if it needs none. */
export function missingSagaKey(
  { slot, operation }: Task,
  work: StepWork,
  owner: TaskOwner,
): string | undefined {
  if (!isWatched(work, owner)) return undefined;
  let { saga } = operation.scope;
  // The saga of a graph has the root scope, and does not take over the compensations of those in its nodes.
  while (saga?.outer?.scope.path) saga = saga.outer;
  return saga === null || slot.run.pending(saga.rowKey) !== undefined ? undefined : saga.rowKey;
}

/** Proposes to remove the rows of the sagas that have closed. */
export function removeSagaRows(slot: RunSlot, { lead }: RunExecutor, owner: RunEndsOwner): void {
  for (const key of lead.closedSagas?.splice(0) ?? []) {
    if (slot.run.pending(key) === undefined) continue;
    const proposalSettled = ({ type }: ProposalOutcome): void => {
      if (type !== "committed") lead.closedSagas?.push(key);
    };
    owner.proposeOwn(slot, { type: "TimerCancelled", ...refOf(slot), key }, { proposalSettled });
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
  return (
    hasLostAttempt || operation.mayHaveTakenEffect(attempts) || isUnanswered(failure) || undefined
  );
}
