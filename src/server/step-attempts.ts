/** Extracts step attempts from history events. */
import type { Failure } from "../model/command.ts";
import type { RunEvent } from "../model/history-event.ts";
import { parseOperationKey } from "../model/operation-key.ts";

/** An attempt that has ended. */
export interface StepAttempt {
  /** Name of the step. */
  readonly step: string;
  readonly tookMs: number;
  /** Null if the attempt succeeded. */
  readonly failure: Failure | null;
}

/** Returns the attempt that an event ends; null for any other event. */
export function attemptOf({ command }: RunEvent): StepAttempt | null {
  const { type } = command;
  if (type !== "Checkpoint" && type !== "StepAttemptFailed") return null;
  const { key, tookMs = 0 } = command;
  const own = key.lastIndexOf("/") + 1;
  if (!key.startsWith("step:", own)) return null;
  const step = nameIn(key, own + "step:".length);
  if (type === "StepAttemptFailed") return { step, tookMs, failure: command.failure };
  const { outcome } = command;
  return { step, tookMs, failure: outcome.type === "failure" ? outcome.failure : null };
}

/** Parses the key only if the name has an escaped character. That is rare, and parsing every key would dominate the cost. */
function nameIn(key: string, from: number): string {
  const name = key.slice(from, key.lastIndexOf("#"));
  return name.includes("%") ? (parseOperationKey(key).name ?? name) : name;
}
