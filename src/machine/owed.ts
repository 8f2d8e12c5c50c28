/**
 * Owed compensations: a compensation that has failed is owed until it succeeds in a fork, or its run is dismissed or removed. The run
 * record has the keys. Only runs of replay rules 3 record which steps are compensations, so no other run owes any.
 *
 * A run also owes the messages that it has not handled (unhandled.ts) and a look at the parked steps that it has given up (parked.ts),
 * until a fork takes them over, or it is dismissed or removed.
 *
 * Invariant: an ended run that owes anything is in the index (`owed/` and `TroubledRuns.owing`), unless it counts as an open failure.
 */
import { pathsAround, scopeOfKey } from "../model/base/operation-key.ts";
import { UNDOES_EARLIER, UNDOES_UNNAMED } from "../model/commands/call-facts.ts";
import type { Checkpoint, Command, StepAttemptFailed } from "../model/commands/command.ts";
import { isOpenFailure, type RunRecord } from "../model/run-record.ts";
import { owedKey, type RunName, statusKey } from "../model/state/state-keys.ts";
import type { Debt, MachineRun } from "./active-runs.ts";
import { type BatchChanges, NO_VALUE } from "./batch-changes.ts";
import { putRunRecord } from "./run-events.ts";
import type { RunView } from "./run-view.ts";

/** Records the outcome of a compensation, or of an attempt: the run may end before the next one. */
export function noteCompensation(
  run: MachineRun,
  command: Checkpoint | StepAttemptFailed,
  changes: BatchChanges,
): void {
  const { owed = [] } = run;
  const { key } = command;
  const hasFailed = command.type !== "Checkpoint" || command.outcome.type === "failure";
  if (hasFailed === owed.includes(key)) return;
  run.owed = hasFailed ? [...owed, key] : owed.filter((one) => one !== key);
  putRunRecord(run, changes);
}

type Debts = Pick<RunRecord, "owed" | "leftParked" | "unhandled">;

/** Returns what a run owes, a compensation first; null if it owes nothing. */
export function debtOf({ owed, leftParked, unhandled }: Debts): Debt | null {
  if (owed !== undefined) return "compensation";
  if (leftParked !== undefined) return "parked";
  return unhandled === undefined ? null : "messages";
}

/** The debts by the byte that is their value in the index. That of a compensation is empty. */
export const DEBT_BYTES: readonly Debt[] = ["compensation", "messages", "parked"];

/** Adds an ended run to the index, or removes it. Does nothing if its record owes nothing. */
export function indexOwing(
  run: RunName,
  record: Debts & Pick<RunRecord, "status" | "startedAt">,
  isOwing: boolean,
  changes: BatchChanges,
): void {
  const debt = debtOf(record);
  if (debt === null) return;
  const key = statusKey(run, record);
  if (isOwing) {
    changes.runs.troubled.owing.set(key, debt);
    changes.put(
      owedKey(key),
      debt === "compensation" ? NO_VALUE : Uint8Array.of(DEBT_BYTES.indexOf(debt)),
    );
  } else if (changes.runs.troubled.owing.delete(key)) changes.remove(owedKey(key));
}

/** Called before the next run of a workflow id starts. That acknowledges a failure, but not what the run owes. */
export function supersede(newest: RunView | null | undefined, changes: BatchChanges): void {
  if (!newest || !isOpenFailure(newest)) return;
  changes.runs.troubled.failed -= 1;
  indexOwing(newest, newest, true, changes);
}

/**
 * Divides what a run owes between it and its fork. `carried` are the events that the fork has, and `later` those after the copied ones.
 *
 * The run keeps a compensation if the fork does not have the step that it undoes. The fork owes one whose failure it has, and all others if
 * it resumes at a compensation. Any other belongs to a saga that the fork continues, and is owed again if it fails again.
 */
export function divideOwed(
  owed: readonly string[],
  { carried, later }: Readonly<Record<"carried" | "later", readonly Command[]>>,
): Record<"source" | "fork", string[]> {
  const settled = carried.flatMap((one) => (one.type === "Checkpoint" ? one.key : []));
  const has = new Set(settled.flatMap((key) => [key, ...pathsAround(key)]));
  const undone = new Map<string, string>();
  for (const one of later) {
    const undoes = one.type === "Checkpoint" ? one.call?.undoes : undefined;
    if (undoes === undefined || undoes === UNDOES_UNNAMED || undoes === UNDOES_EARLIER) continue;
    if ("key" in one) undone.set(one.key, undoes);
  }
  const [next] = later;
  const resumesIn = next !== undefined && "key" in next ? scopeOfKey(next.key) : undefined;
  // A compensation that names no step stands for its whole saga.
  const isLeft = (key: string): boolean => !has.has(undone.get(key) ?? pathsAround(key)[1] ?? "");
  const isCleaningUp = owed.some((key) => scopeOfKey(key) === resumesIn);
  const isOfFork = (key: string): boolean =>
    has.has(key) || scopeOfKey(key) === resumesIn || (isCleaningUp && !isLeft(key));
  return {
    source: owed.filter((key) => !isOfFork(key) && isLeft(key)),
    fork: owed.filter(isOfFork),
  };
}
