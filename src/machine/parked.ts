/**
 * Parked steps: a step that has run out of attempts keeps its row, without a deadline, until an operator retries, completes or fails it.
 *
 * Invariant: a run that gives up a parked step in another way owes a look at it (owed.ts), if the run ends with it or the step may have
 * taken effect.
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

/** Called before the row of a step is removed because the step was cancelled, or its saga has failed. */
export function noteStopped(run: MachineRun, key: string, changes: BatchChanges): void {
  if (parkingOf(run, key, changes)?.isOutcomeUnknown !== true) return;
  run.leftParked = [...(run.leftParked ?? []), key];
  putRunRecord(run, changes);
}
