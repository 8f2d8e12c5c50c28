/** Decides which actions apply to a run, based on its status and the user's role. */
import type { RunRow } from "../../src/http-api/answers.ts";
import { isAdmin } from "../app/live.ts";

/** An action on runs, which is also the last segment of its API path. */
export type RunAction =
  "retry" | "resume" | "fork" | "rerun" | "pause" | "cancel" | "terminate" | "dismiss" | "delete";

/** All actions, in the order of their buttons. */
export const RUN_ACTIONS: readonly RunAction[] = [
  "retry",
  "resume",
  "fork",
  "rerun",
  "pause",
  "cancel",
  "terminate",
  "dismiss",
  "delete",
];

/** Returns true if the action applies to the run. */
export function allows(run: RunRow, action: RunAction): boolean {
  const { status, waitingFor, pendingOperations, forkFrom } = run;
  const isPaused = waitingFor === "paused";
  if (action === "fork") return status === "failed" || forkFrom !== undefined;
  if (action === "dismiss") return run.status !== "running" && run.needsLook !== null;
  if (action === "delete") return status !== "running" && isAdmin.value;
  if (action === "rerun") return status !== "running";
  if (status !== "running") return false;
  if (action === "resume") return isPaused;
  if (action === "pause") return !isPaused;
  if (action !== "retry") return true;
  // A dead letter that needs a choice has its own buttons.
  const letters = (run.deadLetters?.count ?? 0) - (run.deadLetters?.needsChoice ? 1 : 0);
  const isRetrying =
    letters > 0 ||
    pendingOperations.some(({ attempt, parked }) => attempt > 0 && !parked?.hasEffect);
  return !isPaused && forkFrom === undefined && (waitingFor === "blocked" || isRetrying);
}
