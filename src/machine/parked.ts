/**
 * Parked steps: a step that has run out of attempts keeps its row, without a deadline, until an operator retries, completes or fails it.
 *
 * Invariant: a run owes a look (owed.ts) at a step that is parked when the run ends, and at one that was parked with an unknown outcome and
 * never got a result.
 *
 * The same holds for a saga whose steps park, so that no effect stands unnoticed: for a step of it that fails with an unknown outcome, and
 * for the saga and its running steps if its run is terminated or times out. No event shows that a saga is open, so it has a row from
 * its first step, compensation or call to another run until the leader removes it.
 */
import type { Checkpoint, StepSettled } from "../model/commands/command.ts";
import { decodeOperationRecord, type OperationRecord } from "../model/run-record.ts";
import { operationStateKey } from "../model/state/state-keys.ts";
import { readValue } from "../model/state/state-rows.ts";
import type { MachineRun } from "./active-runs.ts";
import type { BatchChanges } from "./batch-changes.ts";
import { putRunRecord } from "./run-events.ts";

function parkingOf(
  run: MachineRun,
  key: string,
  changes: BatchChanges,
): OperationRecord["parking"] {
  if (run.pending(key)?.progress?.isParked !== true) return undefined;
  return readValue(changes, operationStateKey(run, key), decodeOperationRecord)?.parking;
}

/** Returns the event for an operator's outcome; null if the step is not parked, or takes no value. */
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

/** Maximum number of keys in `leftParked`. Each new one rewrites the run's record. */
export const LEFT_PARKED_MAX = 100;

/** Called before the row of a step is removed without a result. */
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

/** Called when a run ends with these parked steps and open sagas. The steps that have started in such a saga are left too. */
export function noteLeft(run: MachineRun, left: string[], started: readonly string[] = []): void {
  const sagas = left.filter((key) => key.endsWith("/")).slice(0, LEFT_PARKED_MAX);
  const scopes = sagas.map((path) => path.slice(0, -"undo#0/".length));
  const cut = started.filter((key) => scopes.some((path) => key.startsWith(path)));
  const keys = new Set([...(run.leftParked ?? []), ...left.toSorted(), ...cut.toSorted()]);
  run.leftParked = [...keys].slice(0, LEFT_PARKED_MAX);
}

/** Called with the outcome of a step. A result settles what a fork has taken over from its source. */
export function noteResult(run: MachineRun, event: Checkpoint, changes: BatchChanges): void {
  if (event.outcome.type !== "value" || !run.leftParked?.includes(event.key)) return;
  run.leftParked = run.leftParked.filter((key) => key !== event.key);
  putRunRecord(run, changes);
}
