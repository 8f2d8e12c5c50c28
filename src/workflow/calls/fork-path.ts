/**
 * A fork must take the path of the old run again, or it gives kept results to the wrong calls. It gets its kept messages at once, and its
 * steps take other times. This file finds the histories in which that is known to be unsafe, and describes the old path for the checks that
 * the fork makes while it runs.
 */
import { GRAPH_SIGNALS } from "../../model/base/names.ts";
import { scopeOfKey } from "../../model/base/operation-key.ts";
import {
  type ForkChecks,
  type OldCall,
  START_CALL,
  shapeOf,
} from "../../model/commands/fork-checks.ts";
import {
  type EventSummary,
  hasFailed,
  isCompensation,
  isEffect,
  isMessage,
} from "./fork-events.ts";

/**
 * Returns why the fork may take another path; null if it does not.
 * @param later The events from the fork point on.
 * @param retried A compensation that runs again.
 */
export function unclearPath(
  later: readonly EventSummary[],
  kept: readonly EventSummary[],
  failedAt: number,
  retried?: EventSummary,
): string | null {
  const retraced = later.filter(({ seq }) => seq < failedAt);
  const isKept = new Set(kept);
  const undone = retried ?? retraced.find((event) => isEffect(event) && !isKept.has(event));
  if (undone === undefined) return null;
  const messages = kept.filter((event) => isMessage(event) && event.seq > undone.seq);
  // The old run accepted these in a state that the fork has not reached when it gets them.
  const early = messages.find(({ type, name }) => type === "Update" || GRAPH_SIGNALS.has(name));
  if (early !== undefined) return `${describe(early)} came after ${undone.key}, which runs again`;
  const effects = kept.filter(isEffect);
  const timer = retraced.find((event) => event.type === "TimerFired" && !isKept.has(event));
  if (timer !== undefined && effects.some(({ seq }) => seq > timer.seq)) {
    const late = messages.find(({ seq }) => seq > timer.seq);
    if (late !== undefined) return `${describe(late)} could overtake the timer of ${timer.key}`;
  }
  const key = swappable(later, isKept);
  return key === null ? null : `the result of ${key} could go to another call with that name`;
}

/** Returns the key of a kept effect that has a namesake in its scope, and that followed parallel steps of which one runs again. */
function swappable(events: readonly EventSummary[], kept: Set<EventSummary>): string | null {
  const calls = events.filter(({ type }) => type === "Checkpoint" || type === "Sent");
  const baseOf = ({ key }: EventSummary): string => key.slice(0, key.lastIndexOf("#"));
  const namesakes = new Map<string, EventSummary[]>();
  for (const call of calls) {
    const group = namesakes.get(baseOf(call));
    if (group === undefined) namesakes.set(baseOf(call), [call]);
    else group.push(call);
  }
  /** By scope: the seq at which the first of two parallel steps in it ended. */
  const raced = new Map<string, number>();
  for (const group of namesakes.values()) {
    const effect = group.find((call) => kept.has(call) && isEffect(call));
    if (effect === undefined || group.length < 2) continue;
    const scope = scopeOfKey(effect.key);
    const since = raced.get(scope) ?? racedAt(calls, scope, kept);
    raced.set(scope, since);
    if (group.some(({ after }) => after >= since)) return effect.key;
  }
  return null;
}

/** Returns the seq at which a step of the scope first ended beside another, where one of the two was undone; Infinity if none did. */
function racedAt(calls: readonly EventSummary[], scope: string, kept: Set<EventSummary>): number {
  const steps = calls.filter((call) => isEffect(call) && call.key.startsWith(scope));
  const first = steps.find((one, at) => {
    const next = steps[at + 1];
    return next !== undefined && next.after < one.seq && !(kept.has(one) && kept.has(next));
  });
  return first?.seq ?? Infinity;
}

function describe({ type, name, key }: EventSummary): string {
  return name === "" ? `the settlement of ${key}` : `${type.toLowerCase()} ${JSON.stringify(name)}`;
}

/** A history, and the checks of its run if that is a fork. */
interface OldRun {
  readonly events: readonly EventSummary[];
  readonly checks?: ForkChecks | undefined;
}

/** An old call that names the one it follows by its key. */
type Link = Omit<OldCall, "follows"> & { readonly follows: string | null };

/** Returns the keys of the old calls of a fork that may have been blocked. Its own calls of these keys may be other calls, so the old ones count. */
function unsettledKeys(run: OldRun): Set<string> {
  return new Set(wasStopped(run) ? run.checks?.calls.map(({ key }) => key) : []);
}

/** Returns the calls of a run and of the runs before it, by key. */
function linksOf(run: OldRun): Map<string, Link> {
  const { events, checks } = run;
  const unsettled = unsettledKeys(run);
  const links = new Map<string, Link>();
  for (const call of checks?.calls ?? []) {
    const fate = call.fate === "unknown" ? "failed" : call.fate;
    links.set(call.key, { ...call, fate, follows: call.follows?.key ?? null });
  }
  for (const { key, after, follows } of events) {
    if (follows === null || unsettled.has(key)) continue;
    const [before, turn] = [events[follows], events[after]];
    const isWait = turn?.type === "TimerFired" || turn?.type === "ChildEnded";
    const isCall = before?.type === "Checkpoint" || before?.type === "Sent";
    links.set(key, {
      key,
      // The later rounds of a step that failed in an earlier run may still be ahead.
      fate: links.get(key)?.fate === "failed" ? "failed" : "other",
      follows: follows === 0 ? START_CALL : isCall ? before.key : null,
      waitedFor: isWait ? turn.key : "",
    });
  }
  return links;
}

/** Returns the keys of the results from after an earlier failure that a fork has kept, and had not passed when it failed itself. */
export function unreachedAfterFailure(run: OldRun, failedAt: number): Set<string> {
  const calls = run.checks?.calls ?? [];
  const unreached = new Set(
    calls.filter(({ fate }) => fate === "afterFailure").map(({ key }) => key),
  );
  if (unreached.size === 0) return unreached;
  const links = linksOf(run);
  for (const { key, after, follows } of run.events) {
    if (follows === null || after >= failedAt) continue;
    for (let link = links.get(key); link !== undefined; link = links.get(link.follows ?? "")) {
      links.delete(link.key);
      unreached.delete(link.key);
    }
  }
  return unreached;
}

/** What a plan says about the calls of the old run. */
interface CallFates {
  readonly place: number;
  readonly kept: readonly EventSummary[];
  readonly unknown: readonly string[];
  readonly afterFailure: readonly string[];
  readonly isChosen: boolean;
  /** Key of the operation that failed the run; empty for none. */
  readonly failedKey: string;
}

/** True for a fork with checks that was terminated, as one that is blocked is by the next. */
export function wasStopped({ events, checks }: OldRun): boolean {
  return checks !== undefined && events.at(-1)?.type === "Terminate";
}

/** Returns the old calls whose effects stand or that failed, with those that they follow. Undefined if no effect stands. */
export function checksOf(run: OldRun, plan: CallFates): ForkChecks | undefined {
  const { place, isChosen } = plan;
  const isKept = new Set(plan.kept);
  const links = linksOf(run);
  const fates = new Map<string, OldCall["fate"]>();
  for (const { key, fate } of links.values()) if (fate === "failed") fates.set(key, fate);
  for (const event of run.events) {
    const { seq, key, type } = event;
    // Compensations run in the order of their saga, whatever its branches do.
    if (!links.has(key) || isCompensation(event) || event.isGate) continue;
    const isInFork = seq < place ? event.isForeign : isKept.has(event);
    if (isInFork && type !== "ChildEnded") fates.set(key, "kept");
    else if (seq >= place && isEffect(event) && event.afterFailure === "repeat")
      fates.set(key, "repeated");
    else if (seq >= place && !isInFork && hasFailed(event))
      // A child that has failed keeps its start if the fork adopts it.
      fates.set(key, type === "ChildEnded" && fates.get(key) === "kept" ? "unknown" : "failed");
  }
  for (const key of plan.unknown) fates.set(key, "unknown");
  for (const key of plan.afterFailure)
    if (fates.get(key) === "kept") fates.set(key, "afterFailure");
  if ([...fates.values()].every((fate) => fate === "failed" || fate === "repeated"))
    return undefined;
  const unsettled = unsettledKeys(run);
  const isOwn = ({ type, key, isForeign }: EventSummary): boolean =>
    type !== "StepAttemptFailed" && !isForeign && !unsettled.has(key);
  const isCopied = new Set(
    run.events
      .slice(0, place)
      .filter(isOwn)
      .map(({ key }) => key),
  );
  // The checks need to know whether a name occurs more than once.
  const shapes = new Map<string, number>();
  for (const { key } of links.values()) {
    const count = shapes.get(shapeOf(key)) ?? 0;
    shapes.set(shapeOf(key), count + 1);
    if (count < 2 && !fates.has(key) && !isCopied.has(key)) fates.set(key, "other");
  }
  const calls = new Map<string, OldCall>();
  for (const first of fates.keys()) {
    const chain = new Set<string>();
    let key: string | null = first;
    for (; key !== null && !calls.has(key) && !chain.has(key); ) {
      chain.add(key);
      // The fork passes the copied events as they are.
      key = isCopied.has(key) ? null : (links.get(key)?.follows ?? null);
    }
    let follows = calls.get(key ?? "") ?? null;
    for (const one of [...chain].toReversed()) {
      const waitedFor = links.get(one)?.waitedFor ?? "";
      follows = { key: one, fate: fates.get(one) ?? "other", follows, waitedFor };
      calls.set(one, follows);
    }
  }
  // A person who has seen the fork blocked, and chooses again, lets the loops go on.
  const pastEnds = isChosen && wasStopped(run) ? [] : pastEndsOf(run, links, plan);
  const turns = run.events.filter(({ follows, after }) => follows !== null && after < place);
  const passedThrough = turns.reduce((last, { after }) => Math.max(last, after), 0);
  return { calls: [...calls.values()], pastEnds, isChosen, passedThrough };
}

/**
 * Finds the loops and maps that ran to their end after the failure, and returns the key or scope of the round after the last. A fork that
 * gets there makes more calls than the old run did. That may be new items at the end, or an item or a call that has shifted the others.
 */
function pastEndsOf(run: OldRun, links: ReadonlyMap<string, Link>, plan: CallFates): string[] {
  const failed = plan.failedKey.split("/");
  const counterOf = (key: string): string => {
    const parts = key.split("/");
    const round = parts.slice(0, parts.findIndex((part, at) => part !== failed[at]) + 1).join("/");
    return round.slice(0, round.lastIndexOf("#") + 1);
  };
  // A loop beside the branch that ended the run may have been cut off.
  const over = new Set(run.checks?.pastEnds.map((end) => end.slice(0, end.lastIndexOf("#") + 1)));
  const path = new Set<Link | undefined>([
    links.get(run.events.findLast(({ key }) => links.has(key))?.key ?? ""),
  ]);
  for (const link of path) {
    if (link !== undefined) over.add(counterOf(link.key));
    path.add(links.get(link?.follows ?? ""));
  }
  const counters = new Set(plan.afterFailure.map(counterOf).filter((counter) => over.has(counter)));
  const lasts = new Map<string, { count: number; hasFailed: boolean }>();
  for (const event of counters.size === 0 ? [] : run.events) {
    for (const { 1: digits, index } of event.key.matchAll(/#(\d+)/g)) {
      const [counter, count] = [event.key.slice(0, index + 1), Number(digits)];
      if (counters.has(counter) && count >= (lasts.get(counter)?.count ?? 0))
        lasts.set(counter, { count, hasFailed: hasFailed(event) });
    }
  }
  // So may one whose last round failed.
  return [...lasts].flatMap(([counter, last]) =>
    last.hasFailed ? [] : `${counter}${last.count + 1}`,
  );
}
