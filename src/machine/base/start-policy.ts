/**
 * Start policy: decides what a start call does if its workflow id has been used before.
 *
 * An id is an idempotency key unless the caller says otherwise, so `ifRunning` and `ifClosed`
 * default to using the existing run. A run of another workflow is a conflict if the caller would
 * get that run, end it or be rejected because of it, but not if it has ended and the caller
 * requests a new run anyway. Another version of the same workflow is not a conflict: an order
 * charged by version 1 is not charged again by version 2.
 *
 * A start that would get the existing run is refused if it has another input, because the caller
 * would take that run's result for its own.
 */

import { DIGEST_PART_BYTES } from "../../model/base/limits.ts";
import type { RunStatusName } from "../../model/base/names.ts";
import { rulesOf } from "../../model/base/replay-rules.ts";
import type { IfClosed, IfRunning, RunStart } from "../../model/commands/command.ts";
import type { StartOutcome } from "../../model/commands/fields/command-choices.ts";
import { unreachable } from "../../util/base/assert.ts";
import type { ActiveRun, StartResult } from "./effects.ts";

/** The newest run of a workflow id. */
export interface NewestRun {
  readonly status: RunStatusName;
  readonly workflowName: string;
  readonly workflowVersion: number;
}

/** The fields of a start that decide whether its input is compared. */
export type ComparedStart = Pick<
  RunStart,
  "inputDigest" | "acceptsOtherInput" | "signal" | "update" | "debounceMs"
>;

/** The fields of a start that the policy reads. */
export interface RequestedStart extends ComparedStart {
  readonly workflowName: string;
  readonly workflowVersion: number;
  readonly ifRunning: IfRunning;
  readonly ifClosed: IfClosed;
  /**
   * The start's replay rules. Under rules 0 another workflow version is a conflict too, because the
   * first release applied starts that way.
   */
  readonly rules?: number | undefined;
}

/**
 * `start` creates a run. `replace` terminates the newest run and creates one. The other values
 * create no run.
 */
export type StartDecision = "start" | "replace" | Exclude<StartOutcome, "started">;

/**
 * Decides based on the newest run of the workflow id, which is null if there is none, and the
 * digest in the id's head.
 */
export function decideStart(
  start: RequestedStart,
  newest: NewestRun | null,
  inputDigest?: Uint8Array,
): StartDecision {
  if (newest === null) return "start";
  const isRunning = newest.status === "running";
  if (isRunning && start.ifRunning === "terminateExisting") {
    const isRefused = rulesOf(start.rules).refusesOtherStarts && !isSameWorkflow(start, newest);
    return isRefused ? "idConflict" : "replace";
  }
  if (!isRunning && startsAgain(start.ifClosed, newest.status)) return "start";
  if (!isSameWorkflow(start, newest)) return "idConflict";
  if (isRunning && start.ifRunning === "fail") return "alreadyRunning";
  // `startNewIfFailed` gets here only if the newest run succeeded, and is then rejected like
  // `fail`.
  if (!isRunning && start.ifClosed !== "useExisting") return "alreadyClosed";
  return hasOtherInput(start, inputDigest) ? "otherInput" : "existing";
}

/**
 * Returns the digest of a start whose input must be that of the existing run. A start with a
 * message or a debounce is meant to reach a run that another start has created.
 */
export function comparedDigest(start: ComparedStart): Uint8Array | undefined {
  const { acceptsOtherInput = false, signal, update, debounceMs } = start;
  const isExempt = acceptsOtherInput || (signal ?? update ?? debounceMs) !== undefined;
  return isExempt ? undefined : start.inputDigest;
}

/**
 * True if a start is refused because of the digest of an earlier one. Two inputs are the same if
 * their first parts are, or their last.
 */
export function hasOtherInput(start: ComparedStart, earlier: Uint8Array | undefined): boolean {
  const own = comparedDigest(start);
  if (own === undefined || earlier === undefined) return false;
  const differs = (from: number, to?: number): boolean =>
    Buffer.compare(own.subarray(from, to), earlier.subarray(from, to)) !== 0;
  return differs(0, DIGEST_PART_BYTES) && differs(-DIGEST_PART_BYTES);
}

/**
 * True if the caller should wait for the active run to end and then start the next. A caller that
 * sets `awaitsEnd` has no use for a run that is cancelled, or for one that only cleans up and would
 * never handle the start's message.
 */
export function mustAwaitEnd(start: RunStart, run: ActiveRun | undefined): boolean {
  if (start.awaitsEnd !== true || run === undefined) return false;
  return run.cancelRequested || (run.is("cleaningUp") && Boolean(start.signal ?? start.update));
}

function isSameWorkflow(
  { workflowName, workflowVersion, rules }: RequestedStart,
  newest: NewestRun,
): boolean {
  if (workflowName !== newest.workflowName) return false;
  return rulesOf(rules).startIgnoresVersion || workflowVersion === newest.workflowVersion;
}

/** True for an outcome that a start can have. */
export function isStartOutcome(outcome: string): outcome is StartOutcome {
  return Object.hasOwn(START_OUTCOMES, outcome);
}

const START_OUTCOMES: Readonly<Record<StartOutcome, true>> = {
  started: true,
  existing: true,
  alreadyRunning: true,
  alreadyClosed: true,
  idConflict: true,
  otherInput: true,
};

/** Builds the result of a start call; `found` is the run that existed before. */
export function startResult(
  { outcome, runNumber }: Pick<StartResult, "outcome" | "runNumber">,
  found: { workflowName: string; workflowVersion: number } | null,
): StartResult {
  if (outcome === "started" || found === null) {
    return { type: "start", outcome, runNumber, existing: null };
  }
  const { workflowName, workflowVersion } = found;
  return { type: "start", outcome, runNumber, existing: { workflowName, workflowVersion } };
}

function startsAgain(ifClosed: IfClosed, status: RunStatusName): boolean {
  switch (ifClosed) {
    case "startNew":
      return true;
    case "startNewIfFailed":
      // Everything but an orderly end counts as failed: cancelled, terminated and timed out as
      // well.
      return status !== "completed" && status !== "continuedAsNew";
    case "useExisting":
    case "fail":
      return false;
    default:
      return unreachable(ifClosed);
  }
}
