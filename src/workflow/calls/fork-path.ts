/**
 * A fork that goes back before an undone step must take the path of the old run again, or it gives kept results to the wrong calls. It
 * gets its kept messages at once, and its steps take other times. This file finds the histories in which that can change the path.
 */
import { scopeOfKey } from "../../model/base/operation-key.ts";
import { type EventSummary, isEffect, isMessage } from "./fork-events.ts";

const GRAPH_SIGNALS: ReadonlySet<string> = new Set(["discardNode", "retryNode"]);

/**
 * Returns why the fork may take another path; null if it does not.
 * @param later The events from the fork point on.
 */
export function unclearPath(
  later: readonly EventSummary[],
  kept: readonly EventSummary[],
  failedAt: number,
): string | null {
  const retraced = later.filter(({ seq }) => seq < failedAt);
  const isKept = new Set(kept);
  const undone = retraced.find((event) => isEffect(event) && !isKept.has(event));
  if (undone === undefined) return null;
  const messages = kept.filter((event) => isMessage(event) && event.seq > undone.seq);
  // The old run accepted these in a state that the fork has not reached when it gets them.
  const early = messages.find(({ type, name }) => type === "Update" || GRAPH_SIGNALS.has(name));
  if (early !== undefined) return `${describe(early)} came after ${undone.key}, which was undone`;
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
  /** By scope: the time at which the first of two parallel steps in it ended. */
  const raced = new Map<string, number>();
  for (const group of namesakes.values()) {
    const effect = group.find((call) => kept.has(call) && isEffect(call));
    if (effect === undefined || group.length < 2) continue;
    const scope = scopeOfKey(effect.key);
    const since = raced.get(scope) ?? racedAt(calls, scope, kept);
    raced.set(scope, since);
    if (group.some(({ startedAt }) => startedAt >= since)) return effect.key;
  }
  return null;
}

/** Returns when a step of the scope first ended beside another, where one of the two was undone; Infinity if none did. */
function racedAt(calls: readonly EventSummary[], scope: string, kept: Set<EventSummary>): number {
  const steps = calls.filter((call) => isEffect(call) && call.key.startsWith(scope));
  const first = steps.find((one, at) => {
    const next = steps[at + 1];
    return next !== undefined && next.startedAt < one.time && !(kept.has(one) && kept.has(next));
  });
  return first?.time ?? Infinity;
}

function describe({ type, name, key }: EventSummary): string {
  return name === "" ? `the settlement of ${key}` : `${type.toLowerCase()} ${JSON.stringify(name)}`;
}
