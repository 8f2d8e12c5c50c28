/**
 * To plan a fork, the planner needs facts about each step: after which event it was called, which
 * step it follows, and what it undoes. Runs that releases through 0.3.0 started (before the replay
 * rule `recordsCalls`) lack them, so this file guesses them from names, times and the texts of
 * errors. The planner treats guessed and recorded facts alike.
 *
 * Do not extend this file. If a fork needs another fact, record it
 * (model/commands/fields/call-facts.ts).
 */

import {
  type EventSummary,
  firstOfParallel,
  isEffect,
  isSameFailure,
  isScopeTimeout,
  nameOf,
} from "../engine/forks/fork-events.ts";
import { compensatedSaga } from "../model/base/operation-key.ts";
import type { Failure, RunStart } from "../model/commands/command.ts";
import { UNDOES_EARLIER, UNDOES_UNNAMED } from "../model/commands/fields/call-facts.ts";
import { decodeWithoutTypes } from "../model/values/payload-codec.ts";

const IN_HANDLER = /(?:^|\/)(?:signal|update):[^/]*\//;

/**
 * Fills in the facts of each step and each call to another run, assuming that it was made after the
 * last event before its start time.
 */
export function withGuessedFacts(events: readonly EventSummary[], start: RunStart): EventSummary[] {
  const undoneNodes = nodesOf(events, start);
  /**
   * For each seq, the seq of the latest step or call outside of message handlers. A call made at
   * that point is taken to follow it.
   */
  const passed: number[] = [];
  return events.map((event) => {
    const { seq, key, type, isStep } = event;
    const isGate = key.startsWith("canStart#");
    const isCall = (isStep && !isGate) || type === "Sent";
    const isOwn = isCall && type !== "StepAttemptFailed" && !IN_HANDLER.test(key);
    passed.push(isOwn ? seq : (passed.at(-1) ?? 0));
    if (!isCall && !isGate) return event;
    const after = event.isForeign ? seq - 1 : lastUntil(events, seq, event.startedAt);
    // Allow 1 ms: times are rounded, so a step may seem to start just before the event that it
    // follows.
    const seenThrough = event.isForeign ? after : lastUntil(events, seq, event.startedAt + 1);
    const follows = isOwn && !event.isForeign ? (passed[seenThrough] ?? 0) : null;
    const saga = compensatedSaga(key);
    const named = saga === "" ? undoneNodes?.(nameOf(key)) : undefined;
    const undoes = saga === undefined ? null : (named ?? [UNDOES_UNNAMED]);
    return { ...event, after, follows, seenThrough, undoes, isGate };
  });
}

/** Returns the seq of the last event before `seq` that is not later than `time`. */
function lastUntil(events: readonly EventSummary[], seq: number, time: number): number {
  let [low, high] = [0, seq - 1];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if ((events[middle]?.time ?? 0) <= time) low = middle;
    else high = middle - 1;
  }
  return low;
}

/**
 * A graph names each compensation after the graph node that it undoes. Returns a lookup from that
 * name to the keys of the node's completed steps; null if nothing was undone, or if the run's input
 * is not that of a graph.
 */
function nodesOf(
  events: readonly EventSummary[],
  { input }: RunStart,
): ((name: string) => readonly string[]) | null {
  if (!events.some(({ key }) => key.startsWith("undo#"))) return null;
  const decoded = decodeWithoutTypes(input, "input") as
    | { keepsDeadLetters?: unknown; renewal?: { done: unknown[] } }
    | null
    | undefined;
  if (decoded?.keepsDeadLetters === undefined) return null;
  if ((decoded.renewal?.done.length ?? 0) > 0) return () => [UNDOES_EARLIER];
  const keys = new Map<string, string[]>();
  for (const { key } of events.filter((event) => isEffect(event) && !event.key.includes("/"))) {
    keys.getOrInsert(nameOf(key), []).push(key);
  }
  return (name) => keys.get(name) ?? [];
}

/**
 * Finds the operation that failed the run, by comparing error texts with `failure` and its causes.
 * Returns the seq of the last match, or of the first if several failed in parallel; null if nothing
 * matches.
 */
export function guessFailure(events: readonly EventSummary[], failure: Failure): number | null {
  const causes = chainOf(failure);
  const isCause = (event: EventSummary): boolean =>
    isScopeTimeout(event)
      ? causes.some(({ code }) => code === "ERR_SCOPE_TIMEOUT")
      : event.type !== "UpdateCompleted" && causes.some((one) => isSameFailure(one, event.failure));
  const last = events.slice(0, -1).findLast(isCause);
  return last === undefined ? null : firstOfParallel(events, last.seq, isCause);
}

/** Returns an error and all its causes. */
function chainOf(failure: Failure): Failure[] {
  const inner = [failure.cause, ...(failure.errors ?? [])];
  return [failure, ...inner.flatMap((one) => (one === null ? [] : chainOf(one)))];
}
