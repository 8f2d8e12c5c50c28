/** What the engine needs to know about each kind of work. A new kind must answer every question here. */
import type { Command } from "../../model/commands/command.ts";
import type { OperationWork } from "./operation.ts";

/** The properties of one kind of work. */
interface WorkKind {
  /** The events that may settle or update it. Any other with its key blocks the run. */
  readonly events: readonly Command["type"][];
  /** The leader has a task for it. Otherwise the state or the function settles it, so its run can be evicted meanwhile. */
  readonly hasTask: boolean;
  /** It acts outside of its run, so a cancellation, a failed saga and the hold of a cluster keep it from starting. */
  readonly hasEffect: boolean;
  /** It only waits: it may be in a race with a later wait, and is no clean-up in a scope that runs in the background. */
  readonly isWaiting: boolean;
  /** A run that ends before it has lost something, which is worth a warning. */
  readonly isMissed: boolean;
  /** It belongs to the run and not to the scope that asks: it is never cancelled, and the end of the run waits for it. */
  readonly isMarker: boolean;
}

type Flag = Exclude<keyof WorkKind, "events">;

function kind(events: WorkKind["events"], ...flags: Flag[]): WorkKind {
  return {
    events,
    hasTask: flags.includes("hasTask"),
    hasEffect: flags.includes("hasEffect"),
    isWaiting: flags.includes("isWaiting"),
    isMissed: flags.includes("isMissed"),
    isMarker: flags.includes("isMarker"),
  };
}

/** By `OperationWork.type`. */
export const WORK_KINDS: Readonly<Record<OperationWork["type"], WorkKind>> = {
  step: kind(["Checkpoint", "StepAttemptFailed"], "hasTask", "hasEffect", "isMissed"),
  // A call that could not be sent has a Checkpoint with a failure.
  send: kind(["Sent", "Checkpoint"], "hasTask", "hasEffect", "isMissed"),
  assign: kind(["Checkpoint", "UpdateCompleted"], "hasTask", "isMissed"),
  attributes: kind(["AttributesSet"], "hasTask"),
  verdict: kind(["Checkpoint"], "hasTask"),
  // Only the keys of promises occur in a PromiseSettled.
  timer: kind(["TimerFired", "PromiseSettled"], "hasTask", "isWaiting"),
  wait: kind(["PromiseSettled"], "isWaiting"),
  child: kind(["ChildEnded"]),
  marker: kind([], "isMarker", "isWaiting"),
  markerRecord: kind(["Checkpoint"], "isMarker", "hasTask"),
  loggedMarker: kind(["Checkpoint"], "isMarker", "hasTask"),
};
