/** Translates the state machine's results into answers and errors for callers. */

import type { RunTarget, StartAnswer, StartRequest } from "../../../api/clients/service.ts";
import {
  HistoryLimitError,
  InvalidArgumentError,
  PromiseNotFoundError,
  PromiseSettledError,
  RunEndedError,
  ValidationError,
  WorkflowAlreadyStartedError,
  WorkflowIdConflictError,
  WorkflowInputConflictError,
  WorkflowNotFoundError,
} from "../../../errors/index.ts";
import type { CommandResult } from "../../../machine/base/effects.ts";
import type { Machine, RunView } from "../../../machine/machine.ts";
import type { HistoryLimits } from "../../../model/base/limits.ts";
import { SCHEDULE_WORKFLOW } from "../../../model/base/names.ts";
import type { Failure } from "../../../model/commands/command.ts";
import { errorOf } from "../../../model/failures/failure.ts";
import type { RunName } from "../../../model/state/state-keys.ts";
import { InvariantError, invariant, unreachable } from "../../../util/base/assert.ts";

/** Restores the error with which another node has answered a call. */
export function remoteError(failure: Failure): Error {
  const error = errorOf(failure);
  if (failure.code !== "ERR_VALIDATION_FAILED") return error;
  // `errorOf` does not restore ValidationError, and cannot be changed because replays depend on its
  // results. `issues` is missing if the list exceeded the size limit of a Failure.
  const { field = "input", issues } = error as Partial<ValidationError>;
  return new ValidationError({ field, issues: issues ?? [{ message: error.message, path: "" }] });
}

/**
 * Returns the run that a start has created or found, or throws the error for the state machine's
 * refusal.
 * @throws {WorkflowAlreadyStartedError}
 * @throws {WorkflowIdConflictError}
 * @throws {WorkflowInputConflictError}
 * @throws {HistoryLimitError}
 * @throws {RunEndedError}
 */
export function startAnswer(
  request: StartRequest,
  result: CommandResult,
  { machine, limits }: { readonly machine: Machine; readonly limits: HistoryLimits },
): StartAnswer {
  if (result.type !== "start") throw new InvariantError(`a start was answered with ${result.type}`);
  const { outcome, runNumber, existing, workflowId = request.workflowId } = result;
  switch (outcome) {
    case "started":
    case "existing":
      return { workflowId, runNumber, started: outcome === "started" };
    case "alreadyRunning":
    case "alreadyClosed": {
      const { status = "closed" } =
        machine.findRun(workflowId, runNumber) ??
        machine.deletedRun({ workflowId, runNumber }) ??
        {};
      if (outcome === "alreadyClosed" && request.ifClosed === "useExisting")
        throw new RunEndedError({ workflowId, call: joinedWith(request), status });
      throw new WorkflowAlreadyStartedError({ workflowId, status });
    }
    case "idConflict":
      throw new WorkflowIdConflictError({
        workflowId,
        existing: existing === null ? "another workflow" : named(existing),
        asked: `${named(request)}; all workflows share their ids, so put the workflow's name in the id`,
      });
    case "otherInput":
      throw new WorkflowInputConflictError({ workflowId });
    case "notFound":
    case "stale":
      throw new WorkflowNotFoundError({ workflowId, runNumber: null });
    case "historyLimit":
      throw fullHistory({ workflowId, runNumber }, limits, machine);
    case "closing": {
      const call = joinedWith(request);
      const retryable = request.ifClosed === "startNew" || request.ifClosed === "startNewIfFailed";
      throw new RunEndedError({ workflowId, call, status: "about to end", retryable });
    }
    default:
      return unreachable(outcome);
  }
}

/** Names, for an error message, the part of a start that an existing run would have received. */
function joinedWith({ signal, update }: StartRequest): string {
  if (update) return `update ${JSON.stringify(update.name)}`;
  return signal ? `signal ${JSON.stringify(signal.name)}` : "debounced start";
}

/**
 * Returns the run that a call targets. Without a run number, it is the newest that no call has
 * deleted.
 * @throws {WorkflowNotFoundError}
 * @throws {WorkflowIdConflictError} when it belongs to another workflow than the caller named.
 */
export function foundRun(machine: Machine, target: RunTarget): RunView {
  const run =
    machine.targetRun(target) ??
    (target.runNumber === null ? machine.remainingRun(target.workflowId) : undefined);
  if (run === undefined) throw new WorkflowNotFoundError(target);
  if (isTargetWorkflow(run, target)) return run;
  throw notTarget(target, run);
}

/**
 * Redirects a link to an expired run of a schedule to its newest run, because scheduled runs
 * outlive the parent that they name.
 */
export function liveLink<T extends RunTarget>(machine: Machine, link: T): T {
  const { workflowId, runNumber } = link;
  if (runNumber === null || machine.findRun(workflowId, runNumber) !== undefined) return link;
  const newest = machine.findRun(workflowId);
  if (newest?.workflowName !== SCHEDULE_WORKFLOW || newest.runNumber < runNumber) return link;
  return { ...link, runNumber: newest.runNumber, runId: newest.runId };
}

/** Whether a run belongs to the workflow that the caller named, if it named one. */
export function isTargetWorkflow(
  run: { workflowName: string },
  { workflowName }: RunTarget,
): boolean {
  return workflowName === undefined || run.workflowName === workflowName;
}

/**
 * Builds the error for a call that names one workflow, while the run with that workflow id belongs
 * to another.
 */
export function notTarget(
  { workflowId, workflowName }: RunTarget,
  found: { workflowName: string; workflowVersion: number } | undefined,
): WorkflowIdConflictError {
  return new WorkflowIdConflictError({
    workflowId,
    existing: found === undefined ? "another workflow" : named(found),
    asked: `a run of ${JSON.stringify(workflowName)}`,
  });
}

/** The facts about a call that `checkCallResult` needs to choose and word its error. */
export interface CallOfRun {
  /** Names the call in error messages, such as `signal "approve"`. */
  readonly name: string;
  readonly target: RunTarget;
  /** Whether the call fails if the run has ended. A signal does; a cancel or terminate does not. */
  readonly needsRunning: boolean;
  readonly limits: HistoryLimits;
  /** Key of the promise that the call settles. @defaultValue it settles none */
  readonly promiseKey?: string | undefined;
  /**
   * Builds the error for the outcome `repeated`, which means that the call changed nothing.
   * @defaultValue the call succeeds
   */
  readonly repeated?: (() => Error) | undefined;
}

/**
 * Throws the caller's error if the state machine has refused a call. Starts have `startAnswer`
 * instead.
 * @throws {WorkflowNotFoundError}
 * @throws {PromiseSettledError}
 * @throws {PromiseNotFoundError}
 * @throws {RunEndedError}
 * @throws {HistoryLimitError}
 * @throws {WorkflowIdConflictError}
 */
export function checkCallResult(call: CallOfRun, result: CommandResult, machine: Machine): void {
  const { target, name, limits, promiseKey } = call;
  if (result.type === "ignored") {
    throw new InvalidArgumentError({
      field: `the request id of ${name}`,
      expected: "unique",
      found: "the id of another call",
    });
  }
  invariant(result.type === "call", `${name} was answered with ${result.type}`);
  const { workflowId } = target;
  switch (result.outcome) {
    case "done":
      return;
    case "repeated":
      if (call.repeated !== undefined) throw call.repeated();
      if (promiseKey === undefined) return;
      throw new PromiseSettledError({ workflowId, key: promiseKey });
    case "notFound":
      throw promiseKey === undefined
        ? new WorkflowNotFoundError(target)
        : new PromiseNotFoundError();
    case "closed":
      if (!call.needsRunning) return;
      throw new RunEndedError({ workflowId, call: name, status: result.status ?? "ended" });
    case "historyLimit":
      throw fullHistory({ workflowId, runNumber: result.runNumber }, limits, machine);
    case "closing":
      throw new RunEndedError({ workflowId, call: name, status: "about to end" });
    case "otherWorkflow":
      throw notTarget(target, machine.findRun(workflowId, result.runNumber));
    default:
      unreachable(result);
  }
}

function fullHistory(run: RunName, limits: HistoryLimits, machine: Machine): HistoryLimitError {
  const { workflowId, runNumber } = run;
  const { historyLength = 0, historyBytes = 0 } = machine.findRun(workflowId, runNumber) ?? {};
  return new HistoryLimitError({ workflowId, ...limits, historyLength, historyBytes });
}

/** Formats a workflow's name and version for error messages. */
export function named(workflow: { workflowName: string; workflowVersion: number }): string {
  return `${JSON.stringify(workflow.workflowName)} version ${workflow.workflowVersion}`;
}
