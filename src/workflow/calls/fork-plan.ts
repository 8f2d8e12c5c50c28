/**
 * Decides from a run's history where its fork resumes, and what the fork keeps of the events after that point. It does no I/O.
 *
 * Invariant: without `from`, a fork repeats no effect that stands and relies on none that a compensation has undone. Where the history
 * cannot tell them apart, the fork is refused.
 *
 * The fork point is the seq of the first event that is not copied. Later events that are kept settle the operation with their key,
 * whenever the fork's function creates it (execution/fork-memory.ts), if that is the same call (execution/fork-check.ts).
 */

import type { ForkRequest } from "../../api/service.ts";
import { ForkRefusedError, InvalidArgumentError } from "../../errors/index.ts";
import { FORK_EVENTS_MAX } from "../../model/base/limits.ts";
import type { RunStatusName } from "../../model/base/names.ts";
import { isChildKey, pathsAround, scopeOfKey } from "../../model/base/operation-key.ts";
import { type ForkChecks, shapeOf } from "../../model/commands/fork-checks.ts";
import {
  type EventSummary,
  firstOfParallel,
  hasFailed,
  isCompensation,
  isEffect,
  isMessage,
  isSameFailure,
  isScopeTimeout,
  isUnknown,
} from "./fork-events.ts";
import { guessFailure } from "./fork-guesses.ts";
import { checksOf, unclearPath, unreachedAfterFailure } from "./fork-path.ts";
import { redoOf, sagaOf, type UndoneSaga, undoneSagas } from "./fork-undo.ts";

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
  /** Keys of the steps whose attempts were in flight at its end. */
  readonly startedSteps?: readonly string[] | undefined;
  /** Set if an operator has settled the compensations that it owed. */
  readonly dismissedAt?: number | undefined;
  /** Its own checks, if it is a fork. */
  readonly checks?: ForkChecks | undefined;
  /** The steps whose idempotency keys it has kept, if it is a fork. */
  readonly keptKeys?: readonly string[] | undefined;
  /** If it is a fork: true for an event of a step that the run before it may have started. */
  readonly wasPending?: ((event: EventSummary) => boolean) | undefined;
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
  /** Keys of the steps that may have had their effect, and keep their idempotency keys. */
  readonly keptKeys: readonly string[];
  /** True if the turn that called the failed step keeps its random values: its attempts are left out, or it may have had its effect. */
  readonly keepsLastTurn: boolean;
  /** Keys of the steps that failed before the function threw an error of its own. They fail again in the fork. */
  readonly caught: readonly string[];
  /** Paths of the sagas that the old run began to undo after the fork point, if the fork finishes its clean-up. */
  readonly undone: readonly string[];
  /** Key of the last kept effect before the failure. */
  readonly retracesUntil: string | undefined;
  /** Keys of the kept results from after the failure whose steps have no `afterFailure`. */
  readonly afterFailure: readonly string[];
  /** Undefined if the fork has nothing to check. */
  readonly checks: ForkChecks | undefined;
}

type Choices = Pick<ForkRequest, "from" | "keepSignals" | "children" | "afterFailure"> & {
  readonly hasSameInput: boolean;
  /** Key of the operation whose failure the fork repairs, if the caller has named it. */
  readonly failure?: string | undefined;
  /** The lowest fork point before which a turn can keep its random values. */
  readonly placeMin: number;
};

/** The result of reading the outcomes around a fork point. */
interface Resumption extends Partial<Pick<ForkPlan, "renewed" | "undone" | "afterFailure">> {
  readonly place: number;
  readonly keeps: (event: EventSummary) => boolean;
  /** Where the run failed, if the fork goes back before that. */
  readonly failedAt?: number;
  /** The compensation that `from` names. */
  readonly retried?: EventSummary;
}

/** Maximum number of keys that an error lists. */
const LISTED_KEYS_MAX = 10;
/** The first value of a variable may come from a step. */
const FIRST_VALUE = /(?:^|\/)var:[^/]*#0$/;
const IN_UPDATE = /(?:^|\/)update:/;
const SLEEP = /(?:^|\/)sleep#\d+$/;

/**
 * Plans a fork.
 * @throws {InvalidArgumentError} when the run has no such position.
 * @throws {ForkRefusedError}
 */
export function planFork(source: ForkSource, choices: Choices): ForkPlan {
  const { workflowId, events } = source;
  const found = resumption(source, choices);
  const isAtIndex = typeof choices.from === "number" || found.retried !== undefined;
  const resumed = isAtIndex ? found : { ...found, place: beforeAttempts(events, found, choices) };
  const { place, retried, failedAt = 0, undone = [], afterFailure = [] } = resumed;
  const from = retried === undefined ? choices.from : null;
  const { kept, openChildren } = keptEvents(source, { ...choices, from }, resumed);
  const refused = { workflowId, index: place };
  const unclear = unclearPath(
    events.slice(place),
    kept,
    retried ? events.length : failedAt,
    retried,
  );
  if (unclear !== null) throw new ForkRefusedError({ ...refused, unclear });
  if (source.status === "running" && openChildren.length > 0)
    throw new ForkRefusedError({ ...refused, openChildren });
  const count = place + kept.length;
  if (count > FORK_EVENTS_MAX)
    throw new ForkRefusedError({ ...refused, events: count, eventsMax: FORK_EVENTS_MAX });
  const { failed, unknown } =
    from === null ? unfinishedSteps(source, resumed) : { failed: [], unknown: [] };
  const unanswered = from === null ? unansweredSteps(source) : new Set<string>();
  const renewed = [...(resumed.renewed ?? []), ...failed.filter((key) => !unanswered.has(key))];
  const keptKeys = [...new Set([...unanswered, ...unknown])];
  const hasThrown = from === null && source.status === "failed" && choices.failure === undefined;
  const caught = hasThrown && failurePosition(source) === null ? caughtBefore(events, place) : [];
  const retracesUntil = kept.findLast(
    (one) => one.seq < (resumed.failedAt ?? Infinity) && isEffect(one),
  )?.key;
  const isChosen = choices.afterFailure !== undefined || from !== null;
  const failedKey = events[failedAt]?.key ?? "";
  const checks = checksOf(source, { place, kept, unknown, afterFailure, isChosen, failedKey });
  const keepsLastTurn =
    place < found.place || (place >= choices.placeMin && unanswered.has(events[place]?.key ?? ""));
  const keys = { renewed, keptKeys, caught, keepsLastTurn };
  return { place, kept, openChildren, undone, retracesUntil, afterFailure, checks, ...keys };
}

/** Moves the fork point from a step's failure to before its attempts, if nothing lies between them, so that a fix may add a step there. */
function beforeAttempts(
  events: readonly EventSummary[],
  { place, keeps }: Resumption,
  { placeMin }: Choices,
): number {
  const isRepeated = (event: EventSummary): boolean =>
    event.type === "Checkpoint" && hasFailed(event) && !isCompensation(event) && !keeps(event);
  const repeated = new Set(
    events
      .slice(place)
      .filter(isRepeated)
      .map(({ key }) => key),
  );
  let first = place;
  for (; first > placeMin; first -= 1) {
    const { type, key = "", hasHeartbeat } = events[first - 1] ?? {};
    if (type !== "StepAttemptFailed" || !repeated.has(key) || hasHeartbeat) break;
  }
  return first;
}

function caughtBefore(events: readonly EventSummary[], place: number): string[] {
  const failures = events
    .slice(0, place)
    .filter((event) => isFailure(event) && !isCompensation(event));
  return failures.map(({ key }) => key);
}

/** True for the end of a step or a child that has failed. */
function isFailure(event: EventSummary): boolean {
  return (
    (event.type === "ChildEnded" || (event.type === "Checkpoint" && event.isStep)) &&
    hasFailed(event)
  );
}

/** Returns the steps without a result of which an attempt, in this run or one before it, ended without the service's answer. */
function unansweredSteps(source: ForkSource): Set<string> {
  const { events, keptKeys = [], copiedThrough, wasPending } = source;
  const steps = new Set(keptKeys);
  const attempts = new Map<string, number>();
  for (const event of events) {
    const { seq, key, attempt, isUnanswered } = event;
    // An attempt that was lost with its node, or with the run before this one, has no event.
    const hasGap = attempt > (attempts.get(key) ?? 0) + 1 || (attempt > 0 && wasPending?.(event));
    if (attempt > 0) attempts.set(key, attempt);
    if (isEffect(event)) steps.delete(key);
    else if (isUnanswered || (hasGap && seq > copiedThrough && !event.isForeign)) steps.add(key);
  }
  return steps;
}

/** Returns the events from the fork point on that the fork receives, and the children that are open after them. @throws {ForkRefusedError} */
function keptEvents(
  source: ForkSource,
  choices: Choices,
  { place, keeps }: Resumption,
): Pick<ForkPlan, "kept" | "openChildren"> {
  const { workflowId, events, status } = source;
  const { from, keepSignals } = choices;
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
  return { kept, openChildren: [...open] };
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
  const isKept = new Set(kept);
  const dropped = events.slice(place).filter((event) => !isKept.has(event));
  const forward = dropped.filter((event) => !isCompensation(event));
  // A fork that goes back before the failure repeats the compensations only if it fails again.
  const isBeforeFailure = forward.some((event) => isEffect(event) || hasFailed(event));
  return (isBeforeFailure ? forward : dropped)
    .filter((event) => isEffect(event) && !event.isGate)
    .map(({ key }) => key);
}

/** Returns the last events of the compensations that have not succeeded, in order. */
export function owedCompensations(events: readonly EventSummary[]): EventSummary[] {
  const last = new Map(events.filter(isCompensation).map((event) => [event.key, event]));
  return events.filter((event) => last.get(event.key) === event && !isEffect(event));
}

/** True if the fork waits for a fork of this child instead of starting it again. */
function resumes({ repaired }: ForkSource, { children }: Choices, key: string): boolean {
  return children === "resume" || repaired.has(key);
}

/** Chooses the fork point, and what is kept after it. */
function resumption(source: ForkSource, choices: Choices): Resumption {
  const { events } = source;
  const { from } = choices;
  const owed = owedCompensations(events);
  const retried = owed.find(({ key }) => key === from);
  if (retried !== undefined) return { ...finishCleanUp(source, retried), retried };
  if (from !== null) return { place: chosenPosition(source, from), keeps: () => false };
  const cause =
    choices.failure === undefined ? failurePosition(source) : namedFailure(source, choices.failure);
  const failedAt = cause ?? defaultPosition(source);
  const sagas = undoneSagas(events);
  const handled = cause === null ? new Set<number>() : handledElsewhere(events, cause);
  const failing = sagas.filter(
    ({ compensations }) =>
      compensations.some(({ seq }) => seq >= failedAt) &&
      !compensations.some(({ seq }) => handled.has(seq)),
  );
  const paths = new Set(failing.map(({ path }) => path));
  const stuck = owed.find((event) => paths.has(sagaOf(event)));
  if (stuck !== undefined && source.dismissedAt !== undefined) {
    const unclear = `${stuck.key} was dismissed, and may or may not have been done by hand`;
    throw new ForkRefusedError({ workflowId: source.workflowId, index: stuck.seq, unclear });
  }
  if (stuck !== undefined) return finishCleanUp(source, stuck);
  const { again, renewed, afterFailure } = callsAfter(source, choices, {
    failedAt,
    hasThrown: cause === null && source.status === "failed",
    handled,
  });
  let place = failedAt;
  const counted = new Set<UndoneSaga>();
  for (let added = failing; ; ) {
    for (const saga of added) {
      const redo = redoOf(saga, source.workflowId);
      for (const key of redo.again) again.add(key);
      for (const key of redo.renewed) renewed.push(key);
      counted.add(saga);
    }
    // A step that runs again goes on from the failed attempts before the fork point.
    const first = events.find(({ type, key }) => type !== "StepAttemptFailed" && again.has(key));
    place = Math.min(place, first?.seq ?? place);
    // A saga after the fork point stays undone only if a kept failure makes it fail again.
    added = sagas.filter(
      (saga) =>
        !counted.has(saga) &&
        saga.compensations.some(({ seq }) => seq >= place) &&
        !saga.own.some(hasFailed),
    );
    if (added.length === 0) break;
  }
  const keeps = keeper(source, choices, { again, failedAt, place });
  const undecided = afterFailure.filter((key) => !again.has(key));
  return { place, failedAt, keeps, renewed, afterFailure: undecided };
}

/**
 * Returns the seqs of the later failures, and their compensations, that another scope than that of the cause has made up for: it went on
 * with a step, such as another way to pay, which did not follow the cause too. To run them again would do that work twice.
 */
function handledElsewhere(events: readonly EventSummary[], cause: number): Set<number> {
  const causes = new Set([events[cause]?.key, ...(events.at(-1)?.failedBy ?? [])]);
  const aroundCauses = new Set([...causes].flatMap((key) => pathsAround(key ?? "")));
  const reactions = events.slice(cause).flatMap((effect) => {
    if (!isEffect(effect) || isCompensation(effect)) return [];
    const passed: EventSummary[] = [];
    let before = events[effect.follows ?? 0];
    for (
      ;
      before && (isCompensation(before) || hasFailed(before));
      before = events[before.follows ?? 0]
    ) {
      passed.push(before);
      if (!isCompensation(before)) return [{ effect, failure: before, passed }];
    }
    return [];
  });
  const usual = new Set(
    reactions
      .filter(({ failure }) => causes.has(failure.key))
      .map(({ effect }) => shapeOf(effect.key)),
  );
  const handled = reactions.filter(({ effect, failure }) => {
    const scope = pathsAround(effect.key).find((path) => failure.key.startsWith(path)) ?? "";
    return (
      failure.failure?.code === "ERR_STEP_FAILED" &&
      !aroundCauses.has(scope) &&
      !usual.has(shapeOf(effect.key))
    );
  });
  return new Set(handled.flatMap(({ passed }) => passed.map(({ seq }) => seq)));
}

/** The run's clean-up is not over. The fork goes the same way, and retries the compensations that it owes from this one on. */
function finishCleanUp({ events }: ForkSource, { seq: place }: EventSummary): Resumption {
  const isOwed = (event: EventSummary): boolean => event.failure !== null && isCompensation(event);
  const keeps = (event: EventSummary): boolean =>
    event.type === "Cancel" ||
    (isOutcome(event) && !isOwed(event) && event.seq < events.length - 1);
  const later = undoneSagas(events).filter(({ compensations }) =>
    compensations.every(({ seq }) => seq >= place),
  );
  return { place, keeps, undone: later.map(({ path }) => path) };
}

/**
 * Sorts the calls from the failure on. What failed runs again. What succeeded and was called after the failure may be error handling or
 * the next items of a batch, which no history shows: the step's option decides, then the caller's. `afterFailure` has those that are kept
 * without the step's option.
 */
function callsAfter(
  source: ForkSource,
  choices: Choices,
  {
    failedAt,
    hasThrown,
    handled,
  }: { failedAt: number; hasThrown: boolean; handled: ReadonlySet<number> },
): { again: Set<string>; renewed: string[]; afterFailure: string[] } {
  const { events } = source;
  const again = new Set<string>();
  const causes = new Set(events.at(-1)?.failedBy);
  for (const event of new Map(events.map((one) => [one.key, one])).values()) {
    const { seq, key, type } = event;
    if (seq < failedAt || !hasFailed(event) || handled.has(seq)) continue;
    const isCause = seq === failedAt || causes.has(key);
    if (type !== "ChildEnded" || (isCause && !resumes(source, choices, key))) again.add(key);
  }
  const unreached = unreachedAfterFailure(source, failedAt);
  const renewed: string[] = [];
  const afterFailure: string[] = [];
  for (const event of events) {
    const { seq, key, seenThrough } = event;
    if (!isEffect(event) || isCompensation(event) || event.isGate) continue;
    const isHandling = hasThrown && seq >= failedAt && event.afterFailure === "repeat";
    const isAfter = event.isForeign
      ? unreached.has(key)
      : seenThrough >= failedAt && !handled.has(seenThrough);
    if (!isAfter && !isHandling) continue;
    if ((event.afterFailure ?? choices.afterFailure) === "repeat") {
      again.add(key);
      renewed.push(key);
    } else if (event.afterFailure === undefined) afterFailure.push(key);
  }
  return { again, renewed, afterFailure };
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
    const path = isScopeTimeout(event) ? timedScope(key) : scopeOfKey(key);
    return !repeating.has(path) && (seq < failedAt || SLEEP.test(key)) && seq < events.length - 1;
  };
}

/** Returns the path of the scope that a timer with this key ends. */
function timedScope(key: string): string {
  return key.replace(/(?<=^|\/)scope:([^/]*)$/, "$1/");
}

/** True for the outcomes that a fork can keep. Its function makes assignments and answers updates again. */
function isOutcome({ type, key, isStep, isGate }: EventSummary): boolean {
  // The verdict of a graph node's `canStart` holds only for the state that it saw.
  if (type === "Checkpoint") return (isStep && !isGate) || FIRST_VALUE.test(key);
  return type === "Sent" || type === "ChildEnded" || type === "TimerFired";
}

/**
 * Sorts the steps that had an attempt and run again by how the last one ended. One that `failed` needs a new idempotency key if all its
 * attempts were answered, or a service would return the old error. One whose outcome is `unknown` may still be running.
 */
function unfinishedSteps(
  { events, copiedThrough, startedSteps = [] }: ForkSource,
  { place, keeps }: Resumption,
): { failed: string[]; unknown: string[] } {
  const steps = new Map<string, "failed" | "unknown" | "retrying">();
  for (const event of events) {
    const { seq, type, key, failure } = event;
    if (type === "Checkpoint" && (seq < place || keeps(event))) steps.delete(key);
    else if (isUnknown(event)) steps.set(key, "unknown");
    else if (type === "StepAttemptFailed" && seq > copiedThrough) steps.set(key, "retrying");
    else if (type === "Checkpoint" && (failure?.code === "ERR_STEP_FAILED" || steps.has(key)))
      steps.set(key, "failed");
    else if (seq >= place && (type === "Cancel" || isScopeTimeout(event))) {
      // A cancellation cuts an attempt off without a record. That of the run has no key.
      for (const [step, state] of steps)
        if (state === "retrying" && step.startsWith(timedScope(key))) steps.set(step, "unknown");
    }
  }
  for (const key of startedSteps) steps.set(key, "unknown");
  const keys = [...steps.keys()];
  const isOpen = (key: string): boolean => steps.get(key) === "unknown";
  return { failed: keys.filter((key) => !isOpen(key)), unknown: keys.filter(isOpen) };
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

/** Returns the seq of the failure that the caller names. @throws {InvalidArgumentError} */
function namedFailure({ events }: ForkSource, from: string): number {
  const failed = events.find(
    (event) => [from, `${from}#0`].includes(event.key) && isFailure(event),
  );
  if (failed !== undefined) return failed.seq;
  const known =
    caughtBefore(events, events.length).slice(0, LISTED_KEYS_MAX).join(", ") || "none has";
  const expected = `with afterFailure, the key of a step or a child that has failed (${known})`;
  throw new InvalidArgumentError({ field: "fork.from", expected, found: JSON.stringify(from) });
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
      return throwPosition(events);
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

/** Returns where the function threw: before the compensations and steps of error handling after which it called nothing else. */
function throwPosition(events: readonly EventSummary[]): number {
  let place = events.length - 1;
  let calledAfter = -1;
  for (const event of events.toReversed()) {
    if (isCompensation(event) || (event.afterFailure === "repeat" && isEffect(event))) {
      if (calledAfter >= event.seq) break;
      place = event.seq;
    } else if (isEffect(event)) calledAfter = Math.max(calledAfter, event.after);
  }
  return place;
}

/** Returns the seq of the first event whose error ended the run; null if the function itself threw, or did not fail. */
function failurePosition({ events, status }: ForkSource): number | null {
  const end = events.at(-1);
  if (status !== "failed" || end === undefined || end.failure === null) return null;
  const keys = new Set(end.failedBy);
  const isEnd = (event: EventSummary): boolean =>
    event.type !== "StepAttemptFailed" && (hasFailed(event) || isScopeTimeout(event));
  const first = events.find((event) => keys.has(event.key) && isEnd(event));
  // An error that was stored and thrown later is a copy, whose source is not recorded.
  if (first === undefined) return guessFailure(events, end.failure);
  // One bug fails parallel calls alike, and the function throws only one of the errors.
  const isAlike = ({ failure }: EventSummary): boolean => isSameFailure(failure, first.failure);
  return firstOfParallel(events, first.seq, isAlike);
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
