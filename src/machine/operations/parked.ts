/**
 * A *parked* step has run out of attempts, or has returned a result that cannot be stored, and
 * waits for an operator. The leader decides that, and proposes a StepAttemptFailed with `parking`;
 * the function only sees a pending step. The step keeps its row, without a deadline, so its run can
 * be suspended. An operator retries it with a Resume that names its key (pauses.ts), or completes
 * or fails it with a StepSettled. Parking needs command level 6.
 *
 * So that no side effect goes unnoticed, a run lists in `leftParked` what it has given up, and then
 * needs attention (owed.ts):
 * - a step that is still parked when the run ends;
 * - a step that was parked with an unknown outcome (it may have taken effect) and never got a
 *   result;
 * - a step that fails with an unknown outcome, if it has a compensation or its saga's steps park;
 * - a step whose result could not be stored, and that could not park or has a compensation;
 * - an open saga and its steps with a recorded start, if the run is *cut off*: it is terminated,
 *   times out or fills its history. No compensation runs then.
 *
 * No event shows that a saga is open. So it has a `$saga:` row from when it may have something to
 * undo until the leader removes the row.
 */
import { pathsAround, scopeOfKey } from "../../model/base/operation-key.ts";
import {
  type Checkpoint,
  OPEN_SAGA_PREFIX,
  type StepSettled,
} from "../../model/commands/command.ts";
import { decodeOperationRecord, type OperationRecord } from "../../model/runs/run-record.ts";
import { operationStateKey } from "../../model/state/state-keys.ts";
import { readValue } from "../../model/state/state-rows.ts";
import type { MachineRun } from "../base/active-runs.ts";
import type { BatchChanges } from "../base/batch-changes.ts";
import { putRunRecord } from "../base/run-events.ts";

/** Key of the row of a graph's own saga, which stays open when the graph continues as new. */
export const GRAPH_SAGA_KEY: string = `${OPEN_SAGA_PREFIX}undo#0/`;

function parkingOf(
  run: MachineRun,
  key: string,
  changes: BatchChanges,
): OperationRecord["parking"] {
  if (run.pending(key)?.progress?.isParked !== true) return undefined;
  return readValue(changes, operationStateKey(run, key), decodeOperationRecord)?.parking;
}

/**
 * Builds the Checkpoint for an operator's outcome. Returns null if the step is no longer parked, or
 * if the outcome is a value and the step does not let an operator supply one.
 */
export function settlingEvent(
  run: MachineRun,
  { key, outcome }: StepSettled,
  changes: BatchChanges,
): Checkpoint | null {
  const parking = parkingOf(run, key, changes);
  if (parking === undefined || (parking.refusesValue && outcome.type === "value")) return null;
  const { workflowId, runId } = run;
  const { call } = parking;
  return { type: "Checkpoint", workflowId, runId, key, outcome, call, unparkedBy: "operator" };
}

/**
 * Maximum number of steps in `leftParked`. It is small because each new key rewrites the run's
 * record with all the others.
 */
export const LEFT_PARKED_MAX = 100;

/**
 * Adds a step that ends without a result to `leftParked` if it may have taken effect. Call it
 * before removing the row, which records that.
 */
export function noteGivenUp(
  run: MachineRun,
  { key, isOutcomeUnknown }: Pick<Checkpoint, "key" | "isOutcomeUnknown">,
  changes: BatchChanges,
): void {
  if ((isOutcomeUnknown ?? run.pending(key)?.progress?.isInDoubt) !== true) return;
  const { leftParked = [] } = run;
  if (leftParked.length >= LEFT_PARKED_MAX || leftParked.includes(key)) return;
  run.leftParked = [...leftParked, key];
  putRunRecord(run, changes);
}

/**
 * Adds to `leftParked` what an ending run gives up: the parked steps and open sagas in `left`, and
 * those `started` steps that are inside such a saga. In `left`, a saga is its path followed by
 * `undo#0/`.
 *
 * With `hasAllSagas`, sagas do not count towards `LEFT_PARKED_MAX`, because a fork undoes a step
 * that was running only if its saga is listed. Under older replay rules they count, as they do on
 * the nodes of earlier releases.
 */
export function noteLeft(
  run: MachineRun,
  left: string[],
  started: readonly string[] = [],
  hasAllSagas = false,
): void {
  const isSaga = (key: string): boolean => key.endsWith("/");
  const sagas = left.filter(isSaga).slice(0, hasAllSagas ? Infinity : LEFT_PARKED_MAX);
  const scopes = new Set(sagas.map((path) => path.slice(0, -"undo#0/".length)));
  const cut = started.filter((key) => pathsAround(key).some((path) => scopes.has(path)));
  const keys = new Set([...(run.leftParked ?? []), ...left.toSorted(), ...cut.toSorted()]);
  let capacity = LEFT_PARKED_MAX;
  run.leftParked = [...keys].filter((key) => (hasAllSagas && isSaga(key)) || (capacity -= 1) >= 0);
}

/**
 * Returns the steps of open sagas that have only waited: their row is just a not-started note
 * (engine/leader/steps/step-start.ts). A fork then knows that it need not run them in order to undo
 * them.
 *
 * After a restart such a row has no `progress`. So that all nodes agree, the test must depend only
 * on the values in `progress`, and not on whether it exists.
 */
export function waitingStepsOf(run: MachineRun): string[] {
  const isOpen = (path: string): boolean =>
    run.pending(`${OPEN_SAGA_PREFIX}${path}undo#0/`) !== undefined;
  const keys: string[] = [];
  for (const { key, attempt, progress } of run.pendingOperations()) {
    const isStep = key.startsWith("step:", scopeOfKey(key).length);
    const hasStarted = attempt > 0 || progress?.startedAttempt || progress?.hasHeartbeat;
    if (isStep && !hasStarted && pathsAround(key).some(isOpen)) keys.push(key);
  }
  return keys.sort();
}

/**
 * Removes a step from `leftParked` when it gets a result, as when a fork repeats a step that its
 * source gave up. Its outcome is then known.
 */
export function noteResult(run: MachineRun, event: Checkpoint, changes: BatchChanges): void {
  if (event.outcome.type !== "value" || !run.leftParked?.includes(event.key)) return;
  run.leftParked = run.leftParked.filter((key) => key !== event.key);
  putRunRecord(run, changes);
}
