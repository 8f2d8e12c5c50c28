/** Applies the commands that hold and release a cluster, and store the name of its environment. */
import {
  ENVIRONMENT_CODEC,
  type EnvironmentSet,
  HOLD_CODEC,
  type Hold,
} from "../model/commands/hold.ts";
import { ENVIRONMENT_KEY, HOLD_KEY } from "../model/state/state-keys.ts";
import { type RowSource, readValue } from "../model/state/state-rows.ts";
import { APPLIED, type BatchChanges, REPEATED } from "./base/batch-changes.ts";
import type { CommandResult } from "./base/effects.ts";

/** Reads the hold; null if the cluster is not held. */
export function readHold(source: RowSource): Hold | null {
  return readValue(source, HOLD_KEY, HOLD_CODEC.decode) ?? null;
}

/** Reads the stored option `environment`, if any. */
export function readEnvironment(source: RowSource): string | undefined {
  return readValue(source, ENVIRONMENT_KEY, ENVIRONMENT_CODEC.decode)?.name;
}

/** Stores the first name of the environment, or its replacement. Another can hold the cluster. */
export function applyEnvironment(
  { environment, holds, replaces }: EnvironmentSet,
  changes: BatchChanges,
): CommandResult {
  const stored = readEnvironment(changes);
  if (stored === undefined || stored === replaces) {
    changes.putReadable(ENVIRONMENT_KEY, ENVIRONMENT_CODEC.encode({ name: environment }));
    return APPLIED;
  }
  const hold = readHold(changes);
  if (hold === null && (!holds || environment === stored)) return REPEATED;
  const backupTime = hold?.backupTime ?? changes.machineTime;
  changes.putReadable(HOLD_KEY, HOLD_CODEC.encode({ backupTime, environment }));
  return APPLIED;
}

/** Ends the hold. The environment in which the cluster was held becomes its own. */
export function applyRelease(changes: BatchChanges): CommandResult {
  const hold = readHold(changes);
  if (hold === null) return REPEATED;
  const { environment: name, backupTime: heldSince } = hold;
  if (name) changes.putReadable(ENVIRONMENT_KEY, ENVIRONMENT_CODEC.encode({ name }));
  changes.removeReadable(HOLD_KEY);
  changes.effects.push({ type: "released", heldSince });
  return APPLIED;
}
