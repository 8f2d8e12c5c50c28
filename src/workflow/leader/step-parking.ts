/** Decides whether a step with `whenExhausted: "park"` parks, and describes it for the operator. */
import { LEVELS } from "../../model/base/levels.ts";
import { parseOperationKey } from "../../model/base/operation-key.ts";
import type { Parking } from "../../model/commands/run-commands.ts";
import { isUnanswered } from "../../model/failure.ts";
import type { Retry } from "../attempt/step-retries.ts";
import { stepKeyOf } from "../attempt/step-run.ts";
import type { Operation, StepWork } from "../execution/operation.ts";
import { handlersAround } from "../execution/scope.ts";
import type { Task, TaskOwner } from "./task.ts";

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
