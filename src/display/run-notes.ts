/**
 * The notes below the status of one run. The page and the CLI share them, and the page loads them
 * only with a run's details.
 */

import type {
  RunDescription,
  RunSummary,
  UnhandledMessage,
} from "../api/descriptions/description.ts";
import type { UnhandledReason } from "../model/base/unhandled-reason.ts";
import { quoted } from "./format.ts";
import { operationName, rowName } from "./operation-name.ts";

/** Number of children that the status of their parent names. */
const CHILDREN_NAMED_MAX = 3;
const KEPT_SHOWN_MAX = 10;
const OWED_SHOWN_MAX = 10;
const NEW_ID = ", needs a new id if it is sent again";
const REASON_TEXTS: Readonly<Record<UnhandledReason, string>> = {
  neverReceived: "The run ended before a handler or a wait got the message.",
  handlerCancelled: "The message's handler was cancelled before it could act.",
  notInMemory:
    "The run was not in memory when it ended, and its history does not show whether the message's work had started.",
  maybeStartedElsewhere:
    "The message's work may have started before a restart, under an earlier leader, or in the source of this fork.",
  callNotStarted: "The run ended before a call that the message had led to could start.",
  behindOtherWork:
    "The message's handler had not finished, and may have been waiting for other work.",
  runFailed: "The run failed before the message had led to a step or a call to another run.",
  runTimedOut: "The run timed out during other work, or before the message's handler had finished.",
  stoppedMidway:
    "The message's handler had not finished, or the run ended in a sleep or a condition before the message's work.",
  runStopped:
    "The run was cancelled or terminated before the message had led to a step or a call to another run.",
  continuedAsNew: "The run continued as new before it had finished the message.",
  afterReturn: "The message came after the function had returned, and nothing has used it.",
  duringLastStep:
    "The message reached its handler during the run's last step, and led to no step of its own.",
  notReplayable: "No code could replay the run to find out what became of the message.",
};

/**
 * Returns the first children that need attention, and a line that counts the others; "" if there
 * are no others.
 */
export function childrenNeedingLook<T extends Pick<RunSummary, "needsLook">>(run: {
  readonly status: RunSummary["status"];
  readonly children: readonly T[];
  readonly childCount: number;
}): { readonly named: T[]; readonly others: string } {
  const { status, children, childCount } = run;
  // A failed run already names the child that caused its failure.
  const all = children.filter(
    ({ needsLook }) => needsLook !== null && !(needsLook === "failed" && status === "failed"),
  );
  const more = all.length - CHILDREN_NAMED_MAX;
  // The server lists these children first, and has left out some if they fill its list.
  const least = childCount > children.length && children.at(-1)?.needsLook ? "at least " : "";
  const others = more > 0 ? `and ${least}${more} more ${more === 1 ? "child" : "children"}` : "";
  return { named: all.slice(0, CHILDREN_NAMED_MAX), others };
}

/**
 * Returns lines about a fork: what it keeps or repeats although no one chose that, and the way out
 * if it is blocked.
 */
export function forkTexts(
  run: Pick<RunDescription, "workflowId" | "keptAfterFailure" | "newKeys" | "restartedChildren"> & {
    forkFrom?: number | undefined;
  },
): string[] {
  const line = (title: string, keys: readonly string[] = []): string[] => {
    const names = [...new Set(keys.map((key) => rowName(operationName(key))))];
    const more = names.length > KEPT_SHOWN_MAX ? ` and ${names.length - KEPT_SHOWN_MAX} more` : "";
    return names.length === 0
      ? []
      : [`${title}: ${names.slice(0, KEPT_SHOWN_MAX).join(", ")}${more}`];
  };
  const advice = `To see what a new fork in its place would repeat: raftwork fork ${quoted(run.workflowId)} --from ${run.forkFrom} --dry-run`;
  return [
    ...line("Kept from after the failure, and not run again", run.keptAfterFailure),
    ...line("Run again with a new idempotency key", run.newKeys),
    ...line("Children that may have started over, and repeated their steps", run.restartedChildren),
    ...(run.forkFrom === undefined ? [] : [advice]),
  ];
}

/** Says what a run with a parked step holds up; "" if nothing. */
export function behindText({
  waitingBehind,
  queue,
}: Pick<RunDescription, "waitingBehind" | "queue">): string {
  const { queuedRuns = 0, mapItems = 0, scheduleId = null } = waitingBehind ?? {};
  const parts = [
    mapItems > 0 && `${mapItems} ${mapItems === 1 ? "item" : "items"} of its map`,
    queuedRuns > 0 && `${queuedRuns} ${queuedRuns === 1 ? "run" : "runs"} in the queue ${queue}`,
    scheduleId !== null && `the schedule ${scheduleId}, unless its runs may overlap`,
  ].filter(Boolean);
  return parts.length === 0 ? "" : `Waiting behind it: ${parts.join("; ")}`;
}

/**
 * Returns a line for each compensation that a run owes and one for its unhandled messages, with
 * what to do about it, or its unconsumed signals. The reasons of the unhandled messages follow.
 */
export function owedTexts(
  run: Pick<
    RunDescription,
    | "workflowId"
    | "runNumber"
    | "status"
    | "owedCompensations"
    | "leftParked"
    | "unhandledMessages"
    | "unconsumedSignals"
  >,
): string[] {
  const owed = run.owedCompensations;
  const name = `${quoted(run.workflowId)} --run ${run.runNumber}`;
  const retry = run.status === "running" ? "Retry it once the run has ended" : "Retry it";
  const lines = owed.slice(0, OWED_SHOWN_MAX).map((key) => {
    // A fork would continue as new a second time.
    const advice =
      run.status === "continuedAsNew"
        ? `Undo its step by hand, then: raftwork dismiss ${name}`
        : `${retry}: raftwork fork ${name} --from ${quoted(key)}`;
    return `Owes the compensation ${operationName(key).name}. ${advice}`;
  });
  if (owed.length > lines.length) lines.push(`and ${owed.length - lines.length} more`);
  const { leftParked = [] } = run;
  // The path of a saga's undo ends with a slash. That of a graph's has no scope before it.
  for (const path of leftParked.filter((key) => key.endsWith("/")).slice(0, OWED_SHOWN_MAX)) {
    const scope = path.split("/").at(-3);
    const saga = scope === undefined ? "its graph" : `the saga ${operationName(scope).name}`;
    lines.push(
      `Was cut off inside ${saga}, before it had completed or been undone. To continue it: raftwork fork ${name}. To undo it, add --cancelled. Or check the effects of its steps, then: raftwork dismiss ${name}`,
    );
  }
  const left = leftParked.flatMap((key) => (key.endsWith("/") ? [] : rowName(operationName(key))));
  if (left.length > OWED_SHOWN_MAX) left.splice(OWED_SHOWN_MAX, Infinity, "and more");
  if (left.length > 0)
    lines.push(
      `Has given up the step ${left.join(", ")}, which may have taken effect. The log has its idempotency key, or the history if it was parked. Check the effect, then: raftwork dismiss ${name}`,
    );
  const signals = run.unconsumedSignals.map((one) => `${one.name} (event ${one.index})`);
  if (signals.length > OWED_SHOWN_MAX) signals.splice(OWED_SHOWN_MAX, Infinity, "and more");
  if (signals.length > 0) lines.push(`Signals that nothing has consumed: ${signals.join(", ")}`);
  const all = run.unhandledMessages;
  const shown = all
    .slice(0, OWED_SHOWN_MAX)
    .map(({ kind, name: of, index, needsNewId, mayBeHandled }) => {
      const notes = `${mayBeHandled ? ", may have had its effect" : ""}${needsNewId ? NEW_ID : ""}`;
      return `${kind} ${of} (event ${index}${notes})`;
    });
  if (all.length > shown.length) shown.push(`and ${all.length - shown.length} more`);
  // A fork would continue as new a second time.
  const advice =
    run.status === "continuedAsNew"
      ? `Check their effects, send those that had none again under new ids, then: raftwork dismiss ${name}`
      : `Handle them with: raftwork fork ${name}. Or send them again, then: raftwork dismiss ${name}`;
  if (all.length > 0) lines.push(`Has not handled: ${shown.join(", ")}. ${advice}`);
  return [...lines, ...reasonTexts(all.slice(0, OWED_SHOWN_MAX))];
}

/** Returns a line for each reason that these messages have, with the events that it explains. */
function reasonTexts(messages: readonly UnhandledMessage[]): string[] {
  const reasons = new Set(messages.flatMap(({ reason }) => reason ?? []));
  return [...reasons].map((reason) => {
    const indexes = messages.flatMap((one) => (one.reason === reason ? one.index : []));
    const events = `${indexes.length === 1 ? "Event" : "Events"} ${indexes.join(", ")}`;
    // A newer node may send a reason that this version does not know.
    const sentence = Object.hasOwn(REASON_TEXTS, reason) ? `: ${REASON_TEXTS[reason]}` : "";
    return `${events} (${reason})${sentence}`;
  });
}
