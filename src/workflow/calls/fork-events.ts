/** What the planning of a fork needs to know about each event of a history. */

import { WorkflowNotFoundError } from "../../errors/index.ts";
import type { RunView } from "../../machine/machine.ts";
import {
  type Command,
  decodeCommand,
  type Failure,
  type RunStart,
} from "../../model/commands/command.ts";
import type { RunEvent } from "../../model/history-event.ts";
import { isUndefinedPayload } from "../../model/values/payload-codec.ts";
import { invariant } from "../../util/assert.ts";
import { answerOf, isPatchKey } from "../execution/patches.ts";
import type { RunReader } from "./run-reader.ts";

/** The parts of an event that a fork needs. */
export interface EventSummary {
  readonly seq: number;
  readonly type: Command["type"];
  /** Operation key; empty if it has none. */
  readonly key: string;
  /** Machine time in ms. */
  readonly time: number;
  /** When the step was called, or else when the attempt that this event ends started; equal to `time` if unknown. */
  readonly startedAt: number;
  /** The error of the operation, or the one that ended the run. */
  readonly failure: Failure | null;
  /** Status of an ended child, outcome of a call to another run, "patched" for a marker that was true, or "refused" for a validator that threw; otherwise null. */
  readonly outcome: string | null;
  /** Name of a signal or an update; otherwise empty. */
  readonly name: string;
  /** Identifies an update and its answer; otherwise empty. */
  readonly request: string;
  /** The request id of an update; otherwise null. */
  readonly updateId: Uint8Array | null;
  /** The request id of a signal with a `signalId`; otherwise null. */
  readonly signalId: Uint8Array | null;
  /** The run that made the event; undefined for what was sent to it. */
  readonly runId: Uint8Array | undefined;
  /** The last command of a child that ended without a result; otherwise null. */
  readonly childEnd: Command | null;
}

/** Matches the key of a step. */
export const STEP: RegExp = /(?:^|\/)step:[^/]*$/;
/** Matches the key of a validator's verdict on an update. */
const VERDICT = /^condition:[^/]*$/;
const ACCEPTED: ReadonlySet<string | null> = new Set(["started", "existing", "done"]);

/** Summarizes an event. */
export function summarize({ seq, machineTime: time, command }: RunEvent): EventSummary {
  const tookMs = "tookMs" in command ? (command.tookMs ?? 0) : 0;
  const isUpdate = command.type === "Update" || command.type === "UpdateCompleted";
  const end =
    command.type === "ChildEnded" && command.status !== "completed"
      ? decodeCommand(command.end, { group: 0, index: 0 })
      : null;
  return {
    seq,
    type: command.type,
    key: "key" in command ? command.key : "",
    time,
    startedAt: (command.type === "Checkpoint" ? command.calledAtMs : undefined) ?? time - tookMs,
    failure: failureIn(end ?? command),
    outcome: outcomeIn(command),
    name: command.type === "Signal" || command.type === "Update" ? command.name : "",
    request: isUpdate ? command.requestId.join() : "",
    updateId: command.type === "Update" ? command.requestId : null,
    signalId: command.type === "Signal" && command.keepId === true ? command.requestId : null,
    runId: "runId" in command ? command.runId : undefined,
    childEnd: end,
  };
}

function outcomeIn(command: Command): string | null {
  if (command.type === "Sent") return command.outcome;
  if (command.type === "ChildEnded") return command.status;
  if (command.type !== "Checkpoint") return null;
  const { key, outcome } = command;
  if (isPatchKey(key)) return answerOf(key, outcome) === false ? null : "patched";
  const isVerdict = VERDICT.test(key) && outcome.type === "value";
  return isVerdict && !isUndefinedPayload(outcome.payload) ? "refused" : null;
}

function failureIn(command: Command): Failure | null {
  switch (command.type) {
    case "Checkpoint":
    case "UpdateCompleted":
      return command.outcome.type === "failure" ? command.outcome.failure : null;
    case "RunFail":
      return command.failure;
    default:
      return null;
  }
}

/** True for what a caller sends to a run. */
export function isMessage({ type }: EventSummary): boolean {
  return type === "Signal" || type === "Update" || type === "PromiseSettled";
}

/** True for a step that succeeded, and for a call that another run accepted. */
export function isEffect({ type, key, failure, outcome }: EventSummary): boolean {
  if (type === "Sent") return ACCEPTED.has(outcome);
  return type === "Checkpoint" && failure === null && STEP.test(key);
}

/** True for the failure of a step whose outcome is unknown. */
export function isInterruption({ type, failure }: EventSummary): boolean {
  return type === "Checkpoint" && failure?.code === "ERR_STEP_INTERRUPTED";
}

/** True for the failure of an operation, or of an attempt. */
export function hasFailed(event: EventSummary): boolean {
  const { type, key, failure, outcome } = event;
  if (type === "Sent") return !ACCEPTED.has(outcome);
  if (type === "ChildEnded") return outcome !== "completed";
  if (type === "UpdateCompleted") return false;
  return type === "StepAttemptFailed" || (key !== "" && failure !== null);
}

/** Reads the run's start and a summary of each event. */
export async function readSourceHistory(
  run: RunView,
  reader: RunReader,
): Promise<{ readonly start: RunStart; readonly events: readonly EventSummary[] }> {
  const { workflowId, runNumber, historyLength } = run;
  const events: EventSummary[] = [];
  let start: RunStart | null = null;
  while (events.length < historyLength) {
    const page = await reader.events(run, events.length);
    const [first] = page.events;
    // The run has been deleted meanwhile, or is being deleted.
    if (first?.seq !== events.length) throw new WorkflowNotFoundError({ workflowId, runNumber });
    for (const event of page.events) {
      const { command } = event;
      // Each start that arrived before the function was called replaced input, metadata and trace.
      if (command.type === "RunStart") {
        const first: RunStart = start ?? command;
        const { metadata, trace } = first.forkedFrom === undefined ? command : first;
        start = { ...first, input: command.input, metadata, trace };
      }
      events.push(summarize(event));
    }
  }
  invariant(start !== null, () => `${workflowId} has a history that does not start with RunStart`);
  return { start, events };
}
