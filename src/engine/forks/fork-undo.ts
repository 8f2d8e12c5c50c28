/**
 * Finds in a history the steps that its sagas or its graph have undone. A fork must run those
 * again, and under new idempotency keys, or a service would take them for repeats and do nothing.
 *
 * A step's own compensation records which step it undoes. An *added* compensation
 * (`addCompensation`) does not, so it is matched by name.
 */
import { ForkRefusedError } from "../../errors/index.ts";
import type { RunView } from "../../machine/base/run-view.ts";
import { type HistoryLimits, historyLimitStatus } from "../../model/base/limits.ts";
import { isChildKey, pathsAround, scopeOfKey } from "../../model/base/operation-key.ts";
import { UNDOES_EARLIER, UNDOES_UNNAMED } from "../../model/commands/fields/call-facts.ts";
import { type EventSummary, hasFailed, isCompensation, isEffect, nameOf } from "./fork-events.ts";

/** A saga, or a graph, that has started to undo itself. */
export interface UndoneSaga {
  /** Path of the saga's scope; empty for a graph, which spans the whole run. */
  readonly path: string;
  readonly compensations: EventSummary[];
  /**
   * The saga's events other than compensations. Those of an inner saga that undid itself belong to
   * that saga instead.
   */
  readonly own: EventSummary[];
}

/**
 * Returns the path of a compensation's saga. That is two levels up, because compensations run in an
 * `undo` scope inside the saga.
 */
export function sagaOf({ key }: EventSummary): string {
  return scopeOfKey(scopeOfKey(key).slice(0, -1));
}

/** Returns the sagas that have compensations in a history. */
export function undoneSagas(events: readonly EventSummary[]): UndoneSaga[] {
  const sagas = new Map<string, UndoneSaga>();
  for (const event of events.filter(isCompensation)) {
    const path = sagaOf(event);
    const saga = sagas.getOrInsertComputed(path, () => ({ path, compensations: [], own: [] }));
    saga.compensations.push(event);
  }
  for (const event of events) {
    if (event.key === "" || isCompensation(event)) continue;
    const nearest = pathsAround(event.key).find((path) => sagas.has(path));
    if (nearest !== undefined) sagas.get(nearest)?.own.push(event);
  }
  return [...sagas.values()];
}

/**
 * Returns what a fork needs to run a saga again. `again` has the keys whose outcomes it must not
 * keep: the compensations, the steps that they undid, and the failures that ended the saga.
 * `renewed` has the keys and scope paths that get new idempotency keys.
 * @throws {ForkRefusedError} if the history does not show what was undone.
 */
export function redoOf(
  saga: UndoneSaga,
  workflowId: string,
): { again: string[]; renewed: string[] } {
  const { path, compensations, own } = saga;
  const undoPath = scopeOfKey(compensations[0]?.key ?? "");
  const isAdded = ({ undoes }: EventSummary): boolean => undoes?.[0] === UNDOES_UNNAMED;
  const added = compensations.filter(isAdded);
  const done = compensations.filter((event) => isEffect(event) && !isAdded(event));
  const named = new Set([...new Set(done.map(({ undoes }) => undoes ?? []))].flat());
  const others = own.filter(({ key }) => !named.has(key));
  const matched = named.has(UNDOES_EARLIER) ? null : undoneByAdded(added, others);
  if (matched === null) {
    const unclear = `its history does not show what the compensations in ${undoPath.slice(0, -1)} undid`;
    throw new ForkRefusedError({ workflowId, index: compensations[0]?.seq ?? 0, unclear });
  }
  const wentOnAfter = own.filter(isEffect).reduce((last, { after }) => Math.max(last, after), 0);
  const failures = own.filter(
    (event) => event.type === "Checkpoint" && hasFailed(event) && event.seq > wentOnAfter,
  );
  const names = (keys: Iterable<string>): string => Array.from(keys, nameOf).toSorted().join("/");
  // An added compensation that matches no completed step by name may have undone a step whose
  // outcome is unknown. The whole saga then gets new idempotency keys.
  const isExact = names(new Set(keysOf(added))) === names(matched);
  return {
    again: [...keysOf([...compensations, ...failures]), ...named, ...matched],
    renewed: isExact ? [undoPath, ...named, ...matched] : [path],
  };
}

/**
 * Returns the keys of the completed steps and calls that the added compensations undid; null if
 * that is unclear. A compensation with the name of a step undid that step. A compensation with
 * another name may have undone any, so the answer is clear only if there are enough compensations
 * for all steps.
 */
function undoneByAdded(added: EventSummary[], own: EventSummary[]): string[] | null {
  const failed = new Set(keysOf(own.filter((one) => one.type === "ChildEnded" && hasFailed(one))));
  const effects = keysOf(own.filter((event) => isEffect(event) && !failed.has(event.key)));
  const made = countNames(effects);
  const undoing = countNames(keysOf(added.filter(isEffect)));
  const isNamed = (key: string): boolean =>
    (undoing.get(nameOf(key)) ?? 0) >= (made.get(nameOf(key)) ?? 0);
  const named = effects.filter(isNamed);
  // A compensation that is named after a step that never succeeded is not counted, because it
  // cannot stand for another step.
  const tried = countNames(keysOf(own.filter(({ isStep }) => isStep)));
  let total = 0;
  for (const [name, count] of undoing) if (made.has(name) || !tried.has(name)) total += count;
  if (total === named.length) return named;
  // A child is matched only by name, never by counting, because a wrong match would repeat a whole
  // workflow.
  const hasChild = effects.some((key) => isChildKey(key) && !isNamed(key));
  return total >= effects.length && !hasChild ? effects : null;
}

/**
 * Refuses a cancelled fork of a full history while the limits leave no room for an outcome. Each
 * such fork would run the first compensation, and fail to record it.
 */
export function checkCapacity(source: RunView, limits: HistoryLimits): void {
  const { workflowId, historyLength, historyBytes } = source;
  // The fork has a Resume and a Cancel in place of the source's end, whose error is about as large
  // as they and an outcome are.
  const size = { historyLength: historyLength + 1, historyBytes };
  if (historyLimitStatus(size, limits, 0) !== "full") return;
  const expected = "with `cancelled` to have room in its history for the clean-up";
  const found =
    `${historyLength} events and ${historyBytes} bytes. Raise historyEventsMax (${limits.historyEventsMax}) ` +
    `or historyBytesMax (${limits.historyBytesMax}) on every node, and fork the run again`;
  throw new ForkRefusedError({ workflowId, index: historyLength - 1, expected, found });
}

function keysOf(events: readonly EventSummary[]): string[] {
  return events.map(({ key }) => key);
}

function countNames(keys: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of keys.map(nameOf)) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}
