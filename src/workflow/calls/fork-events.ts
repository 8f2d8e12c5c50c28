/** What the planning of a fork needs to know about each event of a history. */

import { WorkflowNotFoundError } from "../../errors/index.ts";
import type { RunView } from "../../machine/machine.ts";
import { joinedStart } from "../../model/commands/call-commands.ts";
import type { AfterFailure } from "../../model/commands/call-facts.ts";
import {
  type Command,
  decodeCommand,
  type Failure,
  type RunStart,
} from "../../model/commands/command.ts";
import { attemptsIn, isGivenUp, isUnanswered } from "../../model/failure.ts";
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
  readonly isStep: boolean;
  /** True for an outcome that an earlier run made, and this one has kept. */
  readonly isForeign: boolean;
  /** As in `CallFacts`. Without facts, it counts as made after the event before it, and follows nothing. */
  readonly after: number;
  readonly follows: number | null;
  readonly seenThrough: number;
  /** Null unless it is a compensation. */
  readonly undoes: readonly string[] | null;
  readonly isGate: boolean;
  readonly afterFailure: AfterFailure | undefined;
  /** Keys of the operations whose errors ended the run; empty for other events, and if they are not recorded. */
  readonly failedBy: readonly string[];
  /** Machine time in ms. Only guesses use it. */
  readonly time: number;
  /** When the step was called, or else when the attempt that this event ends started; equal to `time` if unknown. */
  readonly startedAt: number;
  /** The error of the operation, or the one that ended the run. */
  readonly failure: Failure | null;
  /** Number of the attempt that this event ends with a failure; 0 if there is none, or it is not recorded. */
  readonly attempt: number;
  /** True for a failure of a step after which its effect may stand. */
  readonly isUnanswered: boolean;
  /** True for a failed attempt with a heartbeat, which the next attempt gets. */
  readonly hasHeartbeat: boolean;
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
const STEP: RegExp = /(?:^|\/)step:[^/]*$/;
/** Matches the key of a validator's verdict on an update. */
const VERDICT = /^condition:[^/]*$/;
const GIVEN_UP = "givenUp";
const ACCEPTED: ReadonlySet<string | null> = new Set(["started", "existing", "done"]);

/** Summarizes an event. */
export function summarize(
  { seq, machineTime: time, command }: RunEvent,
  isForeign = false,
): EventSummary {
  const { type } = command;
  const key = "key" in command ? command.key : "";
  const hasFacts = type === "Checkpoint" || type === "StepAttemptFailed" || type === "Sent";
  const facts = hasFacts ? command.call : undefined;
  // The positions of a kept outcome are those of another history.
  const own = isForeign ? undefined : facts;
  const tookMs = "tookMs" in command ? (command.tookMs ?? 0) : 0;
  const isUpdate = command.type === "Update" || command.type === "UpdateCompleted";
  const end =
    command.type === "ChildEnded" && command.status !== "completed"
      ? decodeCommand(command.end, { group: 0, index: 0 })
      : null;
  return {
    seq,
    type,
    key,
    isStep: STEP.test(key),
    isForeign,
    after: own?.after ?? seq - 1,
    follows: own?.follows ?? null,
    seenThrough: own?.seenThrough ?? seq - 1,
    undoes: facts?.undoes === undefined ? null : [facts.undoes],
    isGate: facts?.isGate === true,
    afterFailure: facts?.afterFailure,
    failedBy: (type === "RunFail" ? command.failedBy : undefined) ?? [],
    time,
    startedAt: (command.type === "Checkpoint" ? command.calledAtMs : undefined) ?? time - tookMs,
    failure: failureIn(end ?? command),
    ...failedAttemptIn(command),
    outcome: outcomeIn(command),
    name: command.type === "Signal" || command.type === "Update" ? command.name : "",
    request: isUpdate ? command.requestId.join() : "",
    updateId: command.type === "Update" ? command.requestId : null,
    signalId: command.type === "Signal" && command.keepId === true ? command.requestId : null,
    runId: "runId" in command ? command.runId : undefined,
    childEnd: end,
  };
}

/** Returns the event that would terminate a run. */
export function terminationAt(seq: number): EventSummary {
  const command = {
    type: "Terminate",
    workflowId: "",
    runId: new Uint8Array(),
    reason: "",
  } as const;
  return summarize({ seq, machineTime: 0, historyBytes: 0, command });
}

function outcomeIn(command: Command): string | null {
  if (command.type === "Sent") return command.outcome;
  if (command.type === "ChildEnded") return command.status;
  if (command.type === "StepAttemptFailed") return isGivenUp(command.failure) ? GIVEN_UP : null;
  if (command.type !== "Checkpoint") return null;
  const { key, outcome } = command;
  if (isPatchKey(key)) return answerOf(key, outcome) === false ? null : "patched";
  const isVerdict = VERDICT.test(key) && outcome.type === "value";
  return isVerdict && !isUndefinedPayload(outcome.payload) ? "refused" : null;
}

function failedAttemptIn(
  command: Command,
): Pick<EventSummary, "attempt" | "isUnanswered" | "hasHeartbeat"> {
  if (command.type === "StepAttemptFailed") {
    const { attempt, failure, lastHeartbeat } = command;
    return { attempt, isUnanswered: isUnanswered(failure), hasHeartbeat: !!lastHeartbeat?.length };
  }
  const failure = command.type === "Checkpoint" ? failureIn(command) : null;
  const attempt = failure === null ? 0 : attemptsIn(failure);
  const isUnknown = command.type === "Checkpoint" && command.isOutcomeUnknown === true;
  return {
    attempt,
    isUnanswered: isUnknown || (failure !== null && isUnanswered(failure)),
    hasHeartbeat: false,
  };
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
export function isEffect({ type, isStep, failure, outcome }: EventSummary): boolean {
  if (type === "Sent") return ACCEPTED.has(outcome);
  return type === "Checkpoint" && failure === null && isStep;
}

/** True for the failure of a step whose outcome is unknown. */
export function isInterruption({ type, failure }: EventSummary): boolean {
  return type === "Checkpoint" && failure?.code === "ERR_STEP_INTERRUPTED";
}

/** True for the failure of a step or an attempt that may have had its effect, because it was interrupted or timed out. */
export function isUnknown(event: EventSummary): boolean {
  const { type, failure } = event;
  const code = (type === "Checkpoint" ? failure?.cause : failure)?.code;
  const isTimeout = code === "ERR_STEP_TIMEOUT" || code === "ERR_HEARTBEAT_TIMEOUT";
  return isInterruption(event) || event.outcome === GIVEN_UP || (event.isStep && isTimeout);
}

/** True for the outcome or the failed attempt of a compensation. */
export function isCompensation({ undoes }: EventSummary): boolean {
  return undoes !== null;
}

/** True when the timeout of a scope fires. */
export function isScopeTimeout({ type, key }: EventSummary): boolean {
  return type === "TimerFired" && key.startsWith("scope:", key.lastIndexOf("/") + 1);
}

/** Returns the name of the operation with this key. */
export function nameOf(key: string): string {
  return key.slice(key.indexOf(":", key.lastIndexOf("/") + 1) + 1, key.lastIndexOf("#"));
}

/** True if two errors read the same. */
export function isSameFailure(one: Failure | null, other: Failure | null): boolean {
  if (one === null || other === null) return false;
  return one.name === other.name && one.message === other.message && one.code === other.code;
}

/** Goes back from the failure at `seq` over the matching failures before it, as long as the function called nothing else after them. */
export function firstOfParallel(
  events: readonly EventSummary[],
  seq: number,
  matches: (event: EventSummary) => boolean,
): number {
  let first = seq;
  let calledAfter = -1;
  for (const event of events.slice(0, seq).toReversed()) {
    if (calledAfter >= event.seq) break;
    if (matches(event)) first = event.seq;
    else calledAfter = Math.max(calledAfter, event.after);
  }
  return first;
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
        start = { ...joinedStart(first, command), input: command.input };
      }
      const isFork = start?.forkedFrom?.inherited !== undefined;
      const maker = start?.forkedFrom?.dice.find(({ before }) => event.seq <= before) ?? run;
      const isOther =
        isFork && "runId" in command && Buffer.compare(command.runId, maker.runId) !== 0;
      events.push(summarize(event, isOther && event.seq > 0));
    }
  }
  invariant(start !== null, () => `${workflowId} has a history that does not start with RunStart`);
  return { start, events };
}
