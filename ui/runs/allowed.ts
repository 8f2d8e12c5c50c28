/** Decides which actions apply to a run, based on its status. */
import type { RunRow } from "../../src/server/answers.ts";

/** An action on runs, which is also the last segment of its API path. */
export type Change = "retry" | "resume" | "fork" | "rerun" | "pause" | "cancel" | "terminate";

/** All actions, in the order of their buttons. */
export const CHANGES: readonly Change[] = [
  "retry",
  "resume",
  "fork",
  "rerun",
  "pause",
  "cancel",
  "terminate",
];

/** Returns true if the action applies to the run. */
export function allows(run: RunRow, change: Change): boolean {
  const { status, waitingFor, pendingOperations } = run;
  const isPaused = waitingFor === "paused";
  if (change === "fork") return status === "failed";
  if (change === "rerun") return status !== "running";
  if (status !== "running") return false;
  if (change === "resume") return isPaused;
  if (change === "pause") return !isPaused;
  if (change !== "retry") return true;
  const isTrying = pendingOperations.some(({ attempt }) => attempt > 0);
  return !isPaused && (waitingFor === "blocked" || isTrying);
}
