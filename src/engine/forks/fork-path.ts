/**
 * Operation keys count calls, so a fork must take the path of its source, or it gives kept results
 * to the wrong calls. It may stray because it gets its kept messages at once, and because its steps
 * take other times. There are two defences:
 * - `unclearPath` finds the histories in which that is known to be unsafe, so that the fork is
 *   refused.
 * - `checksOf` describes the source's path. The running fork compares its calls with these
 *   *checks*, and is blocked at a mismatch (execution/forks/fork-check.ts). The next fork then
 *   terminates and replaces it.
 *
 * An *old call* is a step of the source, or its call to another run. It *follows* the previous call
 * of its branch, and its *fate* says whether the fork keeps its result or makes it again. An
 * *effect* here is a call that succeeded. A *round* is one iteration of a loop.
 */
import { GRAPH_SIGNALS } from "../../model/base/names.ts";
import { pathsAround, scopeOfKey } from "../../model/base/operation-key.ts";
import {
  type ForkChecks,
  type OldCall,
  START_CALL,
  shapeOf,
} from "../../model/commands/fields/fork-checks.ts";
import {
  type EventSummary,
  hasFailed,
  isCompensation,
  isEffect,
  isMessage,
} from "./fork-events.ts";

/**
 * Returns why the fork may take another path than its source, as text for the refusal; null if no
 * reason is known.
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
  // The source accepted these messages after `undone`. The fork would get them before it has
  // repeated that step, in another state.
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

/**
 * Returns the key of a kept result that could go to the wrong call; null if there is none. Calls
 * with one name are numbered in the order in which they are made. If they come after parallel steps
 * of which one runs again, that order may change in the fork.
 */
function swappable(events: readonly EventSummary[], kept: Set<EventSummary>): string | null {
  const calls = events.filter(({ type }) => type === "Checkpoint" || type === "Sent");
  const baseOf = ({ key }: EventSummary): string => key.slice(0, key.lastIndexOf("#"));
  const namesakes = new Map<string, EventSummary[]>();
  for (const call of calls) {
    namesakes.getOrInsert(baseOf(call), []).push(call);
  }
  const raced = racedAt(calls, kept);
  for (const group of namesakes.values()) {
    const effect = group.find((call) => kept.has(call) && isEffect(call));
    if (effect === undefined || group.length < 2) continue;
    const since = raced.get(scopeOfKey(effect.key)) ?? Infinity;
    if (group.some(({ after }) => after >= since)) return effect.key;
  }
  return null;
}

/**
 * Finds the first two parallel steps of each scope that are not both kept. Returns the seq at which
 * the earlier ended, by path.
 */
function racedAt(calls: readonly EventSummary[], kept: Set<EventSummary>): Map<string, number> {
  const raced = new Map<string, number>();
  const latest = new Map<string, EventSummary>();
  for (const next of calls.filter(isEffect)) {
    for (const path of pathsAround(next.key)) {
      const one = latest.get(path);
      latest.set(path, next);
      if (one === undefined || raced.has(path)) continue;
      if (next.after < one.seq && !(kept.has(one) && kept.has(next))) raced.set(path, one.seq);
    }
  }
  return raced;
}

function describe({ type, name, key }: EventSummary): string {
  return name === "" ? `the settlement of ${key}` : `${type.toLowerCase()} ${JSON.stringify(name)}`;
}

/** The source's history. It has `checks` if the source is itself a fork. */
interface OldRun {
  readonly events: readonly EventSummary[];
  readonly checks?: ForkChecks | undefined;
}

/**
 * An old call whose `follows` is a key instead of an object, so that calls can be collected in any
 * order.
 */
type Link = Omit<OldCall, "follows"> & { readonly follows: string | null };

/**
 * If the source is a fork that may have been blocked, returns the keys in its checks. It may have
 * strayed and used those keys for other calls, so for them its checks are trusted instead of its
 * history.
 */
function unsettledKeys(run: OldRun): Set<string> {
  return new Set(wasStopped(run) ? run.checks?.calls.map(({ key }) => key) : []);
}

/**
 * Returns the old calls by key: those in the source's history and, if it is a fork, those in its
 * checks.
 */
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
      // A failure in an earlier run stays on record, because the checks must still keep the fork
      // from skipping that step's later rounds.
      fate: links.get(key)?.fate === "failed" ? "failed" : "other",
      follows: follows === 0 ? START_CALL : isCall ? before.key : null,
      waitedFor: isWait ? turn.key : "",
    });
  }
  return links;
}

/**
 * A source that is itself a fork may have kept results of calls made after the earlier run's
 * failure. Returns the keys of those that it had not reached when it failed at `failedAt`: they
 * come after this failure too, so the `afterFailure` option applies to them again.
 */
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

/** The parts of a fork's plan that decide the fates of the old calls. `place` is the fork point. */
interface CallFates extends Pick<ForkChecks, "recheckedFrom"> {
  readonly place: number;
  readonly kept: readonly EventSummary[];
  readonly unknown: readonly string[];
  readonly afterFailure: readonly string[];
  readonly isChosen: boolean;
  /** True if the operator has accepted that loops have more rounds than they had. */
  readonly allowsRounds: boolean;
  /** Key of the operation that failed the run; empty for none. */
  readonly failedKey: string;
}

/**
 * True if the source may be a fork that its checks blocked. A history does not record a block, only
 * the termination that follows it.
 */
export function wasStopped({ events, checks }: OldRun): boolean {
  return checks !== undefined && events.at(-1)?.type === "Terminate";
}

/**
 * Builds the fork's checks: the old calls that are kept or have failed, and the calls that they
 * follow. Returns undefined if no result is kept and no outcome is unknown, because a call under
 * the wrong key is then harmless.
 */
export function checksOf(run: OldRun, plan: CallFates): ForkChecks | undefined {
  const { place, isChosen, recheckedFrom } = plan;
  const links = linksOf(run);
  const fates = fatesOf(run, links, plan);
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
  // The checks are more lenient with a name that occurs once, so two calls of each name are
  // included to show that it repeats.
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
    for (; key !== null && !calls.has(key) && !chain.has(key);) {
      chain.add(key);
      // The chain can end at a copied call, because the fork replays copied events in their order
      // and cannot stray there.
      key = isCopied.has(key) ? null : (links.get(key)?.follows ?? null);
    }
    let follows = calls.get(key ?? "") ?? null;
    for (const one of [...chain].toReversed()) {
      const waitedFor = links.get(one)?.waitedFor ?? "";
      follows = { key: one, fate: fates.get(one) ?? "other", follows, waitedFor };
      calls.set(one, follows);
    }
  }
  const pastEnds = plan.allowsRounds
    ? []
    : [...new Set([...pastEndsOf(run, links, plan), ...inheritedEnds(run, fates)])];
  const turns = run.events.filter(({ follows, after }) => follows !== null && after < place);
  const passedThrough = turns.reduce((last, { after }) => Math.max(last, after), 0);
  return { calls: [...calls.values()], pastEnds, isChosen, passedThrough, recheckedFrom };
}

/** Returns what the fork does with the old calls that it keeps or makes again, by key. */
function fatesOf(
  run: OldRun,
  links: ReadonlyMap<string, Link>,
  plan: CallFates,
): Map<string, OldCall["fate"]> {
  const { place, recheckedFrom } = plan;
  const isKept = new Set(plan.kept);
  const fates = new Map<string, OldCall["fate"]>();
  // The source's history lacks the calls of earlier runs that it has not made again.
  for (const { key, fate } of links.values())
    if (fate === "failed" || fate === "repeated") fates.set(key, fate);
  for (const event of run.events) {
    const { seq, key, type } = event;
    // Compensations need no check: their saga fixes their order, whatever its branches do.
    if (!links.has(key) || isCompensation(event) || event.isGate) continue;
    const isInFork = seq < place ? event.isForeign : isKept.has(event);
    if (isInFork && type !== "ChildEnded") fates.set(key, "kept");
    else if (seq >= place && isEffect(event) && event.afterFailure === "repeat")
      fates.set(key, "repeated");
    else if (seq >= place && !isInFork && hasFailed(event))
      // A failed child whose start is kept is adopted with its work so far, so no other call may
      // take its key.
      fates.set(key, type === "ChildEnded" && fates.get(key) === "kept" ? "unknown" : "failed");
  }
  if (recheckedFrom !== undefined) {
    // A source that was blocked before it repeated a call of unknown outcome has not learnt that
    // outcome.
    const made = new Set(
      run.events.map(({ type, key }) => (type === "StepAttemptFailed" ? "" : key)),
    );
    for (const { key, fate } of run.checks?.calls ?? [])
      if (fate === "unknown" && !made.has(key)) fates.set(key, fate);
  }
  for (const key of plan.unknown) fates.set(key, "unknown");
  for (const key of plan.afterFailure)
    if (fates.get(key) === "kept") fates.set(key, "afterFailure");
  return fates;
}

/**
 * Returns the source's own `pastEnds` whose loops still have a kept result. The source may have
 * given those results to the wrong rounds.
 */
function inheritedEnds({ checks }: OldRun, fates: ReadonlyMap<string, OldCall["fate"]>): string[] {
  const kept = [...fates].filter(([, fate]) => fate === "kept" || fate === "afterFailure");
  return (checks?.pastEnds ?? []).filter((end) => {
    const counter = end.slice(0, end.lastIndexOf("#") + 1);
    return kept.some(([key]) => key.startsWith(counter));
  });
}

/**
 * Finds the loops and maps that ran to their end after the failure, and returns for each the key or
 * scope that one more round would have. A fork that gets there is blocked: the extra round may be a
 * new item at the end, but an inserted item may also have shifted the keys.
 */
function pastEndsOf(run: OldRun, links: ReadonlyMap<string, Link>, plan: CallFates): string[] {
  const failed = plan.failedKey.split("/");
  const counterOf = (key: string): string => {
    const parts = key.split("/");
    const round = parts.slice(0, parts.findIndex((part, at) => part !== failed[at]) + 1).join("/");
    return round.slice(0, round.lastIndexOf("#") + 1);
  };
  // Only loops on the branch of the run's last call are known to be over. The run's end may have
  // cut off a loop on another branch.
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
  // A loop whose last round failed may have been cut off by that failure, so the fork may add
  // rounds to it.
  return [...lasts].flatMap(([counter, last]) =>
    last.hasFailed ? [] : `${counter}${last.count + 1}`,
  );
}
