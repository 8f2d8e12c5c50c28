/** An operator's calls on one step: retrying it, and completing or failing it while it is parked. */
import type { CallBounds, RunTarget, StepRequest } from "../../api/service.ts";
import { RunEndedError, StepFailedError, StepNotParkedError } from "../../errors/index.ts";
import type { Machine, RunView } from "../../machine/machine.ts";
import { parseOperationKey } from "../../model/base/operation-key.ts";
import type { Outcome } from "../../model/commands/command.ts";
import { errorOf, failureOf } from "../../model/failure.ts";
import { decodePayload } from "../../model/values/payload-codec.ts";
import type { RunStatusReader } from "../cache/run-status.ts";
import { foundRun } from "./call-answers.ts";
import type { PromiseCallOptions } from "./promise-calls.ts";

type Options = Pick<PromiseCallOptions, "applyLoop" | "ids" | "caughtUp" | "callRun"> & {
  readonly engine: { readonly runStatus: Pick<RunStatusReader, "inspect"> };
};

/** Maximum number of keys that a refusal lists. */
const LISTED_MAX = 3;

/**
 * Applies an operator's decision to a step.
 * @throws {StepNotParkedError} @throws {RunEndedError} @throws {WorkflowNotFoundError}
 */
export async function settleStep(
  target: RunTarget,
  request: StepRequest,
  bounds: CallBounds,
  options: Options,
): Promise<void> {
  await options.caughtUp();
  const { applyLoop, engine } = options;
  const { workflowId } = target;
  const { step, action } = request;
  const requestId = bounds.requestId ?? options.ids.id16();
  const type = action === "retry" ? "Resume" : "StepSettled";
  // A repeat would find no step, or the next one of the same name.
  const first = applyLoop.machine.requestResult({ type, workflowId, requestId });
  if (first?.type === "call" && first.outcome === "done") return;
  const run = foundRun(applyLoop.machine, target);
  const name = `${action} of step ${JSON.stringify(step)}`;
  if (run.status !== "running")
    throw new RunEndedError({ workflowId, call: name, status: run.status });
  const refusal = (found: string): Error => new StepNotParkedError({ workflowId, step, found });
  // The function would not get the outcome, and the code that unblocks it may not have the step.
  if (action !== "retry" && (await engine.runStatus.inspect(run)).waitingFor === "blocked")
    throw refusal("that its run is blocked; deploy code that fits the run first");
  const key = keyOf(run, request, options, refusal);
  const ref = { workflowId, runNumber: run.runNumber, requestId };
  const repeated = (): Error =>
    refusal(
      action === "retry"
        ? "that it is running, or its run is paused"
        : "that it has just been settled or retried",
    );
  const called = { name, target, needsRunning: true, repeated };
  if (action === "retry") {
    const retry = { reason: "", onlySteps: true, stepKey: key };
    return options.callRun({ type: "Resume", ...ref, ...retry }, called, bounds);
  }
  const {
    parking,
    lastFailure,
    attempt: attempts = 0,
  } = applyLoop.machine.operation(run, key) ?? {};
  let outcome: Outcome;
  if (request.action === "complete") {
    if (parking?.refusesValue === true)
      throw refusal("a model call or a computed variable, which can only be retried or failed");
    // A value of a type that cannot be restored would block the run, and could not be taken back.
    decodePayload(request.payload, "completeStep: value");
    outcome = { type: "value", payload: request.payload };
  } else {
    const stepName = parseOperationKey(key).name ?? key;
    const cause = lastFailure && errorOf(lastFailure);
    outcome = {
      type: "failure",
      failure: failureOf(new StepFailedError({ stepName, attempts, cause })),
    };
  }
  return options.callRun({ type: "StepSettled", ...ref, key, outcome }, called, bounds);
}

/** Refuses a retry that would leave a step parked, as in a paused run. @throws {StepNotParkedError} */
export function refuseIfParked(run: RunView, machine: Machine): void {
  const parked = [...machine.pendingOperations(run)].find(({ progress }) => progress?.isParked);
  if (parked === undefined) return;
  const found = "that it is, but its run is paused; resume the run first";
  throw new StepNotParkedError({ workflowId: run.workflowId, step: parked.key, found });
}

/** Finds the one step with this key or name that is parked; for a retry, also one that waits for its next attempt. */
function keyOf(
  run: RunView,
  { step, action }: StepRequest,
  { applyLoop: { machine } }: Options,
  refusal: (found: string) => Error,
): string {
  const byKey = machine.activeRun(run.workflowId)?.pending(step);
  const keys = (byKey === undefined ? [...machine.pendingOperations(run)] : [byKey])
    .filter(({ attempt, progress }) => (action === "retry" ? attempt > 0 : progress?.isParked))
    .map(({ key }) => key);
  const named = keys.filter((key) => key === step || parseOperationKey(key).name === step);
  const [key] = named;
  if (key !== undefined && named.length === 1) return key;
  const others = key === undefined ? keys : named;
  const list = others.slice(0, LISTED_MAX).join(", ") + (others.length > LISTED_MAX ? ", …" : "");
  if (key !== undefined)
    throw refusal(`${named.length} with that name; pass one of their keys: ${list}`);
  throw refusal(list === "" ? "that it is not" : `only ${list}`);
}
