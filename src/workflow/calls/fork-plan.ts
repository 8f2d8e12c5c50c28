/**
 * Decides from a run's history where its fork resumes, and what the fork keeps of the events after that point. It does no I/O.
 *
 * Invariant: without `from`, a fork repeats no effect that stands and relies on none that a compensation has undone. Where the history
 * cannot tell them apart, the fork is refused.
 *
 * The fork point is the seq of the first event that is not copied. Later events that are kept settle the operation with their key,
 * whenever the fork's function creates it (execution/fork-memory.ts).
 */

import type { ForkRequest } from "../../api/service.ts";
import { ForkRefusedError, InvalidArgumentError } from "../../errors/index.ts";
import { FORK_EVENTS_MAX } from "../../model/base/limits.ts";
import type { RunStatusName } from "../../model/base/names.ts";
import {
  compensatedSaga,
  isChildKey,
  pathsAround,
  scopeOfKey,
} from "../../model/base/operation-key.ts";
import type { Failure } from "../../model/commands/command.ts";
import { type EventSummary, hasFailed, isEffect, isMessage, STEP } from "./fork-events.ts";
import { unclearPath } from "./fork-path.ts";

/** The run that is forked. */
export interface ForkSource {
  readonly workflowId: string;
  readonly status: RunStatusName;
  readonly events: readonly EventSummary[];
  /** Seq of the last event that the run, if it is a fork, has copied; otherwise 0. */
  readonly copiedThrough: number;
  /** Keys of the children that were forked after they had failed. */
  readonly repaired: ReadonlySet<string>;
  /** The updates whose callers have their results from an earlier run. No fork drops them. */
  readonly answeredBefore: ReadonlySet<string>;
  /** Null unless the run is a graph. `undoesEarlierRuns`: it carries compensations of the runs that it continues. */
  readonly graph: { readonly undoesEarlierRuns: boolean } | null;
}

/** Where a fork resumes, and with what. */
export interface ForkPlan {
  readonly place: number;
  /** The events from `place` on that the fork receives. */
  readonly kept: readonly EventSummary[];
  /** Keys of the children that the fork adopts. */
  readonly openChildren: readonly string[];
  /** Keys, and paths of scopes, whose steps failed or were undone. */
  readonly renewed: readonly string[];
  /** Paths of the sagas that the old run began to undo after the fork point, if the fork finishes its clean-up. */
  readonly undone: readonly string[];
  /** Key of the last kept effect before the failure. */
  readonly retracesUntil: string | undefined;
}

type Choices = Pick<ForkRequest, "from" | "keepSignals" | "children"> & {
  readonly hasSameInput: boolean;
};

/** The result of reading the outcomes around a fork point. */
interface Resumption extends Pick<ForkPlan, "place" | "renewed"> {
  readonly keeps: (event: EventSummary) => boolean;
  /** Where the run failed, if the fork goes back before that. */
  readonly failedAt?: number;
  readonly undone?: readonly string[];
}

/** Maximum number of keys that an error lists. */
const LISTED_KEYS_MAX = 10;
/** The first value of a variable may come from a step. */
const FIRST_VALUE = /(?:^|\/)var:[^/]*#0$/;
const SCOPE_TIMER = /(?<=^|\/)scope:([^/]*)$/;
const IN_UPDATE = /(?:^|\/)update:/;
const SLEEP = /(?:^|\/)sleep#\d+$/;

/**
 * Plans a fork.
 * @throws {InvalidArgumentError} when the run has no such position.
 * @throws {ForkRefusedError}
 */
export function planFork(source: ForkSource, choices: Choices): ForkPlan {
  const { workflowId, events, status } = source;
  const { from, keepSignals } = choices;
  const {
    place,
    renewed,
    keeps,
    failedAt = 0,
    undone = [],
  }: Resumption = from === null
    ? resumption(source, choices)
    : { place: chosenPosition(source, from), renewed: [], keeps: () => false };
  const isRunning = status === "running";
  const open = new Set<string>();
  const kept: EventSummary[] = [];
  const { cancelled, answers, refusals } = droppedUpdates(
    { ...source, events: from === null ? events : [] },
    place,
    keeps,
  );
  let hasDropped = false;
  let hasDroppedUpdate = false;
  for (const event of events) {
    const { seq, type, key, outcome } = event;
    let isKept = seq < place || keeps(event) || answers.has(event);
    // Verdicts are keyed by their number, which a dropped update shifts.
    isKept ||= refusals.has(event) && keepSignals && !hasDroppedUpdate;
    if (!isKept && type === "ChildEnded" && open.has(key)) {
      // A cancelled child may have been cancelled with its parent, which adoption finds out.
      const isResumed = resumes(source, choices, key) && outcome !== "completed";
      isKept = isRunning || !(isResumed || outcome === "cancelled");
    } else if (!isKept && type === "Update" && cancelled.has(event.request)) {
      hasDroppedUpdate = true;
    } else if (!isKept && isMessage(event)) {
      // A fork with another input, from the start, or from the settlement itself asks again.
      const repeatsRequests =
        !choices.hasSameInput || (from !== null && (place === 1 || seq === place));
      isKept = keepSignals && !(type === "PromiseSettled" && repeatsRequests);
      hasDropped ||= !isKept;
    }
    if (!isKept) continue;
    if (type === "Sent" && outcome === "started" && isChildKey(key)) open.add(key);
    else if (type === "ChildEnded") open.delete(key);
    if (seq >= place) kept.push(event);
    // The steps and the answer of a handler are keyed by the number of its update.
    const isShifted = hasDroppedUpdate && IN_UPDATE.test(key);
    if (isEffect(event) ? hasDropped || isShifted : isShifted && answers.get(event) === "later") {
      const unclear = `${key} succeeded after a signal or an update that the fork would drop`;
      throw new ForkRefusedError({ workflowId, index: place, unclear });
    }
  }
  const refused = { workflowId, index: place };
  const unclear = unclearPath(events.slice(place), kept, failedAt);
  if (unclear !== null) throw new ForkRefusedError({ ...refused, unclear });
  const retracesUntil = kept.findLast((one) => one.seq < failedAt && isEffect(one))?.key;
  const openChildren = [...open];
  if (isRunning && open.size > 0) throw new ForkRefusedError({ ...refused, openChildren });
  const count = place + kept.length;
  if (count <= FORK_EVENTS_MAX)
    return { place, kept, openChildren, renewed, undone, retracesUntil };
  throw new ForkRefusedError({ ...refused, events: count, eventsMax: FORK_EVENTS_MAX });
}

/**
 * Finds the updates that a cancellation ended. Failed ones after the fork point are left out. Of the
 * others the fork keeps the answer, which stops the handler; but a failed handler that has had an
 * effect must go on. `answers` says where the update of each is. `refusals` are the verdicts that
 * callers were told, so the fork must not validate those updates again.
 */
function droppedUpdates(
  { events, answeredBefore }: ForkSource,
  place: number,
  keeps: Resumption["keeps"],
): {
  readonly cancelled: Set<string>;
  readonly answers: Map<EventSummary, "copied" | "later">;
  readonly refusals: Set<EventSummary>;
} {
  const cancelSeq = events.find(({ type }) => type === "Cancel")?.seq ?? Infinity;
  const acting = events.filter((event) => isEffect(event) || isCompensation(event));
  const begun = new Set(acting.flatMap(({ key }) => pathsAround(key)));
  const copied = new Set(events.slice(0, place).map(({ request }) => request));
  // A handler must reach its kept outcomes first. In a shielded scope it was never cancelled.
  const isAhead = ({ seq, key }: EventSummary): boolean =>
    seq < cancelSeq || key.search(IN_UPDATE) > 0;
  const kept = events.slice(place).filter((event) => keeps(event) && isAhead(event));
  const unfinished = new Set(kept.flatMap(({ key }) => pathsAround(key)));
  const cancelled = new Set<string>();
  const answers = new Map<EventSummary, "copied" | "later">();
  const refusals = new Set<EventSummary>();
  for (const event of events.slice(place)) {
    const { seq, type, key, failure, request, outcome } = event;
    const isRefusal = type === "Checkpoint" && outcome === "refused";
    if (isRefusal && seq < cancelSeq && cancelled.size === 0) refusals.add(event);
    if (type !== "UpdateCompleted" || answeredBefore.has(request)) continue;
    if (failure === null) {
      // The handler may have caught the cancellation.
      if (seq > cancelSeq && place <= cancelSeq && !unfinished.has(`${key}/`))
        answers.set(event, copied.has(request) ? "copied" : "later");
      continue;
    }
    const isCancellation = failure.code === "ERR_CANCELLED";
    // The handler may have turned the cancellation into an error of its own.
    const isDropped = (isCancellation || seq > cancelSeq) && !begun.has(`${key}/`);
    if (isCancellation || isDropped) cancelled.add(request);
    if (isDropped && copied.has(request)) answers.set(event, "copied");
  }
  return { cancelled, answers, refusals };
}

/** Returns the keys of the completed steps and accepted calls whose results a fork does not have. */
export function repeatedKeys(events: readonly EventSummary[], { place, kept }: ForkPlan): string[] {
  const keptEvents = new Set(kept);
  const dropped = events.slice(place).filter((event) => !keptEvents.has(event));
  const forward = dropped.filter((event) => !isCompensation(event));
  // A fork that goes back before the failure repeats the compensations only if it fails again.
  const isBeforeFailure = forward.some((event) => isEffect(event) || hasFailed(event));
  return (isBeforeFailure ? forward : dropped)
    .filter((event) => isEffect(event) && !event.key.startsWith("canStart#"))
    .map(({ key }) => key);
}

/** True if the fork waits for a fork of this child instead of starting it again. */
function resumes({ repaired }: ForkSource, { children }: Choices, key: string): boolean {
  return children === "resume" || repaired.has(key);
}

/** Finds the operations that run again. The fork resumes before the first of them, and keeps the outcomes of the others. */
function resumption(source: ForkSource, choices: Choices): Resumption {
  const { events } = source;
  const sagas = undoneSagas(events);
  const failedAt = failurePosition(source) ?? defaultPosition(source);
  const outcomes = new Map(events.map((event) => [event.key, event]));
  let counted = sagas.filter(({ compensations }) =>
    compensations.some(({ seq }) => seq >= failedAt),
  );
  const [stuck] = counted
    .flatMap(({ compensations }) => compensations)
    .filter((event) => outcomes.get(event.key) === event && !isEffect(event))
    .toSorted((one, other) => one.seq - other.seq);
  if (stuck !== undefined) {
    // The run's clean-up is not over. The fork goes the same way and finishes it.
    const isOwed = (event: EventSummary): boolean =>
      event.failure !== null && isCompensation(event);
    const keeps = (event: EventSummary): boolean =>
      event.type === "Cancel" ||
      (isOutcome(event) && !isOwed(event) && event.seq < events.length - 1);
    const place = stuck.seq;
    const later = sagas.filter(({ compensations }) =>
      compensations.every(({ seq }) => seq >= place),
    );
    const undone = later.map(({ path }) => path);
    return { place, keeps, undone, renewed: failedSteps(source, place, keeps) };
  }
  const again = new Set<string>();
  for (const event of outcomes.values()) {
    if (event.seq >= failedAt && hasFailed(event) && event.type !== "ChildEnded")
      again.add(event.key);
  }
  const cause = events[failedAt];
  if (cause?.type === "ChildEnded" && !resumes(source, choices, cause.key)) again.add(cause.key);
  const renewed: string[] = [];
  let place = failedAt;
  for (let added = counted; ; ) {
    for (const saga of added) {
      const undone = undoneEffects(saga, source);
      for (const key of keysToRepeat(saga, undone)) again.add(key);
      renewed.push(...keysToRenew(saga, undone, source));
    }
    // A step that runs again goes on from the failed attempts before the fork point.
    const first = events.find(({ type, key }) => type !== "StepAttemptFailed" && again.has(key));
    place = Math.min(place, first?.seq ?? place);
    // A saga after the fork point stays undone only if a kept failure makes it fail again.
    added = sagas.filter(
      (saga) =>
        !counted.includes(saga) &&
        saga.compensations.some(({ seq }) => seq >= place) &&
        !saga.own.some(hasFailed),
    );
    if (added.length === 0) break;
    counted = [...counted, ...added];
  }
  const keeps = keeper(source, choices, { again, failedAt, place });
  return {
    place,
    failedAt,
    keeps,
    renewed: [...renewed, ...failedSteps(source, place, keeps)],
  };
}

/** Returns which of the events after the fork point are kept. `again` has the keys of the operations that run again. */
function keeper(
  source: ForkSource,
  choices: Choices,
  { again, failedAt, place }: { again: Set<string>; failedAt: number; place: number },
): Resumption["keeps"] {
  const { events } = source;
  const ends = new Map(
    events.filter(({ type }) => type === "ChildEnded").map((end) => [end.key, end]),
  );
  let restartsFrom = Infinity;
  for (const { seq, type, key, outcome } of events) {
    if (type !== "Sent" || outcome !== "started" || !isChildKey(key)) continue;
    const end = ends.get(key);
    const resumesChildren = resumes(source, choices, key);
    const isOpen = end === undefined || end.outcome === "cancelled";
    const isLost = !isOpen && end.outcome !== "completed" && end.seq >= failedAt;
    if (isLost && !resumesChildren && seq >= place) again.add(key);
    if (again.has(key) || (isOpen && !resumesChildren)) restartsFrom = Math.min(restartsFrom, seq);
  }
  const repeating = new Set([...again].flatMap((key) => pathsAround(key)));
  return (event) => {
    const { seq, type, key, outcome } = event;
    if (again.has(key) || !isOutcome(event)) return false;
    if (type === "ChildEnded")
      return outcome === "completed" || (seq < failedAt && outcome !== "cancelled");
    // The history does not name the receiver of a signal, and a child that starts over needs it again.
    if (type === "Sent") return outcome !== "done" || seq < restartsFrom;
    if (type !== "TimerFired") return true;
    // A timer beside an operation that runs again would win every race against it.
    const path = SCOPE_TIMER.test(key) ? key.replace(SCOPE_TIMER, "$1/") : scopeOfKey(key);
    return !repeating.has(path) && (seq < failedAt || SLEEP.test(key)) && seq < events.length - 1;
  };
}

/** True for the outcomes that a fork can keep. Its function makes assignments and answers updates again. */
function isOutcome({ type, key }: EventSummary): boolean {
  // The verdict of a graph node's `canStart` holds only for the state that it saw.
  if (type === "Checkpoint")
    return (STEP.test(key) && !key.startsWith("canStart#")) || FIRST_VALUE.test(key);
  return type === "Sent" || type === "ChildEnded" || type === "TimerFired";
}

/** Returns the keys of the steps that had a failed attempt and run again. */
function failedSteps(
  { events, copiedThrough }: ForkSource,
  place: number,
  keeps: Resumption["keeps"],
): string[] {
  const keys = new Set<string>();
  for (const event of events) {
    const { seq, type, key, failure } = event;
    if (
      (type === "StepAttemptFailed" && seq > copiedThrough) ||
      (type === "Checkpoint" && failure?.code === "ERR_STEP_FAILED")
    )
      keys.add(key);
    if (type === "Checkpoint" && (seq < place || keeps(event))) keys.delete(key);
  }
  return [...keys];
}

/** A saga, or a graph, that has started to undo itself. */
interface UndoneSaga {
  /** Path of its scope; empty for a graph. */
  readonly path: string;
  readonly compensations: EventSummary[];
  /** Its other events, without those of inner sagas that undid themselves. */
  readonly own: EventSummary[];
}

function isCompensation({ key }: EventSummary): boolean {
  return compensatedSaga(key) !== undefined;
}

function undoneSagas(events: readonly EventSummary[]): UndoneSaga[] {
  const sagas = new Map<string, UndoneSaga>();
  for (const event of events) {
    const path = compensatedSaga(event.key);
    if (path === undefined) continue;
    const saga = sagas.get(path) ?? { path, compensations: [], own: [] };
    sagas.set(path, saga);
    saga.compensations.push(event);
  }
  for (const event of events) {
    if (event.key === "" || isCompensation(event)) continue;
    const nearest = pathsAround(event.key).find((path) => sagas.has(path));
    if (nearest !== undefined) sagas.get(nearest)?.own.push(event);
  }
  return [...sagas.values()];
}

/** Returns the effects that a saga undid. @throws {ForkRefusedError} if that is unclear. */
function undoneEffects(saga: UndoneSaga, { workflowId, graph }: ForkSource): EventSummary[] {
  const { path, compensations } = saga;
  const isGraph = graph !== null && path === "";
  const undone = isGraph ? (graph.undoesEarlierRuns ? null : undoneNodes(saga)) : undoneSteps(saga);
  if (undone !== null) return undone;
  const unclear = `its history does not show what the compensations in ${path}undo#0 undid`;
  throw new ForkRefusedError({ workflowId, index: compensations[0]?.seq ?? 0, unclear });
}

/**
 * Returns the keys and paths that get new idempotency keys. A step that was in flight keeps its own, unless the saga has an added
 * compensation that may have undone it.
 */
function keysToRenew(saga: UndoneSaga, undone: EventSummary[], { graph }: ForkSource): string[] {
  const { path, compensations } = saga;
  const keys = undone.map(({ key }) => key);
  // The compensation of a flow undoes all of it.
  if (graph !== null && path === "")
    return ["undo#0/", ...new Set(keys.map((key) => pathsAround(key).at(-2) ?? key))];
  const names = (all: Iterable<string>): string =>
    Array.from(all, (key) => nameOf(key.slice(scopeOfKey(key).length)))
      .toSorted()
      .join("/");
  const isExact = names(new Set(compensations.map(({ key }) => key))) === names(keys);
  return isExact ? [`${path}undo#0/`, ...keys] : [path];
}

/** Returns the keys of a saga's compensations, of what they undid, and of the failures after which it did not go on. */
function keysToRepeat({ compensations, own }: UndoneSaga, undone: EventSummary[]): string[] {
  const lastStart = own
    .filter(isEffect)
    .reduce((last, { startedAt }) => Math.max(last, startedAt), 0);
  const lastSeq = own.findLast(isEffect)?.seq ?? 0;
  const isFinal = ({ seq, time }: EventSummary): boolean => seq > lastSeq || time > lastStart;
  const failures = own.filter(
    (event) => event.type === "Checkpoint" && hasFailed(event) && isFinal(event),
  );
  return [...compensations, ...undone, ...failures].map(({ key }) => key);
}

/**
 * Returns the effects that a saga undid; null if that is unclear. The compensation of a step has the step's name. One with another name
 * stands for one of the other steps, so there must be enough of them for all.
 */
function undoneSteps({ compensations, own }: UndoneSaga): EventSummary[] | null {
  const failed = new Set(
    own.filter(hasFailed).map(({ type, key }) => (type === "ChildEnded" ? key : "")),
  );
  const effects = own.filter((event) => isEffect(event) && !failed.has(event.key));
  const lastPart = ({ key }: EventSummary): string => key.slice(scopeOfKey(key).length);
  const made = countNames(effects.map(lastPart));
  const undoing = countNames(compensations.filter(isEffect).map(lastPart));
  const isNamed = (name: string): boolean => (undoing.get(name) ?? 0) >= (made.get(name) ?? 0);
  const named = effects.filter((event) => isNamed(nameOf(lastPart(event))));
  // One that is named after a step without an effect has undone nothing.
  const tried = countNames(own.filter(({ key }) => STEP.test(key)).map(lastPart));
  let total = 0;
  for (const [name, count] of undoing) if (made.has(name) || !tried.has(name)) total += count;
  if (total === named.length) return named;
  // A wrong guess would repeat a whole workflow.
  const hasChild = effects.some((event) => isChildKey(event.key) && !named.includes(event));
  return total >= effects.length && !hasChild ? effects : null;
}

/** Returns the effects of the nodes that a graph undid; null if that is unclear. A node is a step, or a scope that may not have ended. */
function undoneNodes({ compensations, own }: UndoneSaga): EventSummary[] | null {
  const nodeOf = ({ key }: EventSummary): string => key.split("/")[0] ?? "";
  const undoing = countNames(
    compensations.filter(isEffect).map(({ key }) => key.slice(key.indexOf("/") + 1)),
  );
  const effects = own.filter((event) => isEffect(event) && undoing.has(nameOf(nodeOf(event))));
  const flows = new Set(effects.filter(({ key }) => key.includes("/")).map(nodeOf));
  const surplus = (): Set<string> =>
    new Set(
      [...countNames([...flows])].flatMap(([name, count]) =>
        count > (undoing.get(name) ?? 0) ? [name] : [],
      ),
    );
  const doubted = surplus();
  for (const node of own.filter(hasFailed).map(nodeOf))
    if (doubted.has(nameOf(node))) flows.delete(node);
  return surplus().size > 0
    ? null
    : effects.filter((event) => !event.key.includes("/") || flows.has(nodeOf(event)));
}

/** Returns the name in one part of a key, such as `step:charge#0` or `charge#0`. */
function nameOf(part: string): string {
  return part.slice(part.indexOf(":") + 1, part.lastIndexOf("#"));
}

function countNames(parts: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of parts.map(nameOf)) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

/** Returns the position that the caller names; at least 1. */
function chosenPosition(source: ForkSource, from: string | number): number {
  const { events, workflowId, status } = source;
  if (typeof from === "number") {
    // The last event of an ended run is its end, which is never copied.
    const max = status === "running" ? events.length : events.length - 1;
    if (from <= max) return Math.max(from, 1);
    const expected = `an index from 0 to ${max}, the current position of run ${JSON.stringify(workflowId)}`;
    throw new InvalidArgumentError({ field: "fork.from", expected, found: `${from}` });
  }
  const first =
    events.find(({ key }) => key === from) ?? events.find(({ key }) => key === `${from}#0`);
  if (first === undefined) throw unknownKey(source, from);
  // Fork at the failure, so that what succeeded during its attempts is not repeated.
  const failed = events[failurePosition(source) ?? first.seq];
  return failed?.key === first.key && failed.type !== "ChildEnded" ? failed.seq : first.seq;
}

/** Returns where a run failed or stopped that no operation made fail. */
function defaultPosition({ events, status, workflowId }: ForkSource): number {
  const end = events.length - 1;
  switch (status) {
    case "running":
      return end + 1;
    case "cancelled":
      return events.find(({ type }) => type === "Cancel")?.seq ?? end;
    case "failed":
      return lastUndoPosition(events);
    case "terminated":
    case "timedOut":
      return end;
    default:
      throw new InvalidArgumentError({
        field: "fork.from",
        expected: `the key of an operation or an index (--from on the command line): nothing has failed in ${JSON.stringify(workflowId)}`,
        found: "undefined",
      });
  }
}

/** Returns where the function threw: before the compensations after which it started nothing else, or at its end. */
function lastUndoPosition(events: readonly EventSummary[]): number {
  let place = events.length - 1;
  let lastStart = -1;
  for (const event of events.toReversed()) {
    if (isCompensation(event)) {
      if (lastStart >= event.time) break;
      place = event.seq;
    } else if (isEffect(event)) lastStart = Math.max(lastStart, event.startedAt);
  }
  return place;
}

/**
 * Returns the seq of the event whose error ended the run; null if the function itself threw, or did not fail. The history does not name
 * that event: it is the last one with that error.
 */
function failurePosition({ events, status }: ForkSource): number | null {
  const end = events.at(-1);
  if (status !== "failed" || end === undefined || end.failure === null) return null;
  const causes = chainOf(end.failure);
  const isCause = ({ type, key, failure }: EventSummary): boolean =>
    type === "TimerFired"
      ? SCOPE_TIMER.test(key) && causes.some(({ code }) => code === "ERR_SCOPE_TIMEOUT")
      : type !== "UpdateCompleted" &&
        failure !== null &&
        causes.some((cause) => isSame(cause, failure));
  const before = events.slice(0, -1);
  let place = before.findLast(isCause);
  if (place === undefined) return null;
  // Several operations may have failed with the same error, and the first may have ended the function.
  for (const earlier of before.slice(0, place.seq).filter(isCause).toReversed()) {
    const between = before.slice(earlier.seq + 1, place.seq);
    if (!between.every((event) => isCause(event) || event.startedAt < earlier.time)) break;
    place = earlier;
  }
  return place.seq;
}

/** Returns an error and all its causes. */
function chainOf(failure: Failure): Failure[] {
  const inner = [failure.cause, ...(failure.errors ?? [])];
  return [failure, ...inner.flatMap((one) => (one === null ? [] : chainOf(one)))];
}

function isSame(one: Failure, other: Failure): boolean {
  return one.name === other.name && one.message === other.message && one.code === other.code;
}

function unknownKey({ events, workflowId }: ForkSource, from: string): InvalidArgumentError {
  const keys = [...new Set(events.map(({ key }) => key))].filter((key) => key !== "");
  const named = keys.slice(-LISTED_KEYS_MAX).join(", ");
  const known = keys.length === 0 ? "it has none" : `the last ones are ${named}`;
  return new InvalidArgumentError({
    field: "fork.from",
    expected: `the key of an operation in the history of ${JSON.stringify(workflowId)} (${known})`,
    found: JSON.stringify(from),
  });
}
