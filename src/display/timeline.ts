/**
 * Turns the history of a run into rows of bars: steps, failed attempts and waits. It is pure, so
 * that the page and the CLI draw the same timeline.
 *
 * A history records the start and end of a step, but at most the end of a wait. The run's function
 * reports the rest (`waits`). A wait that it does not report is drawn from the last earlier event
 * in its own or an enclosing scope.
 */
import type { WaitTimes } from "../api/descriptions/description.ts";
import { isEngineKey } from "../model/base/operation-key.ts";
import type { ShownEvent } from "./events.ts";
import { joined, packLanes, type Span } from "./lanes.ts";
import { type OperationName, operationName, rowName } from "./operation-name.ts";
import type { ShownOperation } from "./status.ts";
import { type VariableRow, variableRows } from "./variables.ts";

/** Kind of a bar: a step attempt, a failed attempt, the delay before a retry, or a wait. */
export type BarKind = "work" | "failed" | "delay" | "wait";

/** One bar. */
export interface Bar extends Span {
  readonly look: BarKind;
  /** Lane within the row, from 0 at the top. */
  readonly lane: number;
  /** Index of the event that ended the bar; null if it is still in progress. */
  readonly index: number | null;
}

/** The bars of all operations with one name. */
export interface TimelineRow {
  /** `charge`, or with its scopes `pick / reserve`. */
  readonly name: string;
  /** Number of operations. */
  readonly count: number;
  /** Number of failed attempts. */
  readonly failed: number;
  readonly lanes: number;
  /** True if more bars overlap than there are lanes, so the row is drawn as a density plot. */
  readonly isDense: boolean;
  /** Sorted by start time within each lane. */
  readonly bars: readonly Bar[];
}

/** The timeline of a run. */
export interface Timeline extends Span {
  readonly rows: readonly TimelineRow[];
  readonly variables: readonly VariableRow[];
  /** Periods in which steps of the run or its children ran, sorted and merged. */
  readonly busy: readonly Span[];
}

/** The data that a timeline is built from. */
export interface TimelineSource {
  readonly startedAt: number;
  /** Null while the run is running. */
  readonly closedAt: number | null;
  readonly events: readonly ShownEvent[];
  readonly pendingOperations: readonly ShownOperation[];
  readonly waits?: readonly WaitTimes[] | undefined;
  /** True while the cluster is held, and no step starts. */
  readonly isHeld?: true | undefined;
  readonly children?: readonly TimelineChild[] | undefined;
}

/** A child of the run. */
export interface TimelineChild {
  readonly startedAt: number;
  readonly closedAt: number | null;
  readonly pendingOperations: readonly ShownOperation[];
  /** The periods in which its own steps and children ran. */
  readonly shape?:
    | readonly {
        readonly startedAt: number;
        readonly endedAt: number;
        readonly hasFailed: boolean;
      }[]
    | undefined;
}

/** Returns one row for a child: a wait for its lifetime, and on that its work. */
export function childRow(
  { startedAt, closedAt, pendingOperations, shape = [] }: TimelineChild,
  now: number,
): TimelineRow {
  const bar = (from: number, to: number, look: BarKind): Bar => ({
    from,
    to,
    look,
    lane: 0,
    index: null,
  });
  const bars = shape.map((piece) =>
    bar(piece.startedAt, piece.endedAt, piece.hasFailed ? "failed" : "work"),
  );
  const isWorking = pendingOperations.some(
    ({ kind, attempt, waitingFor }) =>
      kind === "child" || (kind === "step" && attempt === 0 && !waitingFor),
  );
  if (isWorking) bars.push(bar(Math.max(startedAt, ...bars.map(({ to }) => to)), now, "work"));
  bars.unshift(bar(startedAt, closedAt ?? now, "wait"));
  return { name: "", count: 1, failed: 0, lanes: 1, isDense: false, bars };
}

/** Builds the timeline of a run at `now`, which is machine time in ms. */
export function timelineOf(
  {
    startedAt,
    closedAt,
    events: allEvents,
    pendingOperations,
    waits = [],
    isHeld,
    children = [],
  }: TimelineSource,
  now: number,
): Timeline {
  const events = ownTimes(allEvents, startedAt);
  const to = Math.max(closedAt ?? now, startedAt, events.at(-1)?.time ?? 0);
  const drawing = new Drawing(startedAt, waits);
  for (const event of events) drawing.add(event);
  drawing.addWaits(to);
  const pending = isHeld
    ? pendingOperations.map((one) => ({ ...one, startedAt: null }))
    : pendingOperations;
  if (closedAt === null) drawing.addOpen(pending, to);
  const own = drawing.busy();
  // The work of children is not idle time. A child may be older than a fork, and may outlive its
  // parent.
  const below = children
    .flatMap((child) => childRow(child, to).bars.filter(({ look }) => look !== "wait"))
    .map((bar) => ({ from: Math.max(bar.from, startedAt), to: Math.min(bar.to, to) }))
    .filter((span) => span.from < span.to);
  const busy =
    below.length === 0
      ? own
      : joined([...own, ...below].sort((one, other) => one.from - other.from));
  return { from: startedAt, to, rows: drawing.rows(own), variables: variableRows(events), busy };
}

/**
 * Moves the events that a fork copied to its start: they happened before it and took none of its
 * time.
 */
function ownTimes(events: readonly ShownEvent[], startedAt: number): readonly ShownEvent[] {
  if ((events[0]?.time ?? startedAt) >= startedAt) return events;
  return events.map((event) => {
    return event.time < startedAt ? { ...event, time: startedAt, startedAt: undefined } : event;
  });
}

interface LooseBar extends Omit<Bar, "lane"> {
  /** The history does not record whether the function waited for a signal. */
  readonly isSignal?: true;
}

/** One operation. Its attempts and the delays between them share a lane. */
interface Operation {
  readonly bars: LooseBar[];
}

interface Row {
  readonly name: string;
  readonly operations: Map<string | number, Operation>;
}

/** Patch markers and attribute changes take no time, and variables are drawn as bands. */
function hasNoRow(kind: string): boolean {
  return kind === "patch" || kind === "attributes" || kind === "var";
}

/** The time until the next attempt is a plain wait if the last one has not failed. */
function gapAfter(bars: readonly LooseBar[]): BarKind {
  return bars.at(-1)?.look === "work" ? "wait" : "delay";
}

class Drawing {
  readonly #startedAt: number;
  readonly #rows = new Map<string, Row>();
  /** Time of the last event directly in each scope, by path. */
  readonly #own = new Map<string, number>();
  /** Time of the last event in each scope or its nested scopes, by path. */
  readonly #within = new Map<string, number>();
  /** Start times of the updates in progress, by key. */
  readonly #updates = new Map<string, number>();
  readonly #updateCounts = new Map<string, number>();
  /** The waits that the function has reported, by key. */
  readonly #waits: ReadonlyMap<string, WaitTimes>;
  /** The same waits by the index of the event with which they ended. */
  readonly #ends = new Map<number, WaitTimes[]>();
  readonly #conditions: readonly WaitTimes[];

  constructor(startedAt: number, waits: readonly WaitTimes[]) {
    this.#startedAt = startedAt;
    this.#waits = new Map(waits.map((wait) => [wait.key, wait]));
    this.#conditions = waits.filter(({ key }) => operationName(key).kind === "condition");
    for (const wait of waits) {
      if (wait.end)
        this.#ends.set(wait.end.index, [...(this.#ends.get(wait.end.index) ?? []), wait]);
    }
  }

  add(event: ShownEvent): void {
    const { type, key, time, index } = event;
    // The function starts when its start delay or its wait in a queue ends.
    if (type === "Admit" || key === "$start") this.#recordEvent("", time);
    if (key === null) return;
    if (type === "Signal") this.#addSignal(event, key);
    else if (type === "Update") this.#startUpdate(key, time);
    else if (!isEngineKey(key) && !this.#waits.has(key)) this.#addOperation(event, key);
    for (const wait of this.#ends.get(index) ?? [])
      this.#recordEvent(operationName(wait.key).path, time);
  }

  /** Adds the reported waits. Those that have not ended reach to `last`. */
  addWaits(last: number): void {
    for (const { key, name, startedAt, end } of this.#waits.values()) {
      const own = operationName(key);
      const { bars } = this.#operation({ ...own, name: name ?? own.name }, key);
      // The waits that a fork has replayed took none of its time.
      const to = Math.max(this.#startedAt, end?.time ?? last);
      const from = Math.min(to, Math.max(this.#startedAt, startedAt));
      bars.push({ from, to, look: "wait", index: end?.index ?? null });
    }
  }

  /** Adds the pending operations and the updates in progress. */
  addOpen(operations: readonly ShownOperation[], now: number): void {
    for (const operation of operations) {
      const { key } = operation;
      if (!isEngineKey(key) && !this.#waits.has(key)) this.#addPending(operation, now);
    }
    for (const [key, from] of this.#updates) {
      const { bars } = this.#operation(operationName(key), key);
      bars.push({ from, to: now, look: "wait", index: null });
    }
  }

  /** Returns the periods in which steps ran. */
  busy(): Span[] {
    const spans: Span[] = [];
    for (const { operations } of this.#rows.values()) {
      for (const { bars } of operations.values()) {
        for (const bar of bars) if (bar.look === "work" || bar.look === "failed") spans.push(bar);
      }
    }
    return joined(spans.sort((one, other) => one.from - other.from));
  }

  rows(busy: readonly Span[]): TimelineRow[] {
    const rows = [...this.#rows.values()].map((row) => packed(row, busy));
    return rows.sort((one, other) => (one.bars[0]?.from ?? 0) - (other.bars[0]?.from ?? 0));
  }

  #addPending(operation: ShownOperation, now: number): void {
    const { key, kind, attempt, nextAttemptAt, startedAt } = operation;
    if (hasNoRow(kind)) return;
    const name = operationName(key);
    const { bars } = this.#operation({ ...name, name: operation.name ?? name.name }, key);
    const from = Math.min(now, bars.at(-1)?.to ?? this.#lastBefore(name.path));
    if (kind !== "step" || (startedAt === null && attempt === 0)) {
      bars.push({ from, to: now, look: "wait", index: null });
    } else if (startedAt === null) bars.push({ from, to: now, look: gapAfter(bars), index: null });
    else if (attempt === 0 || nextAttemptAt === null) {
      bars.push({ from, to: now, look: "work", index: null });
    } else {
      const next = Math.min(now, Math.max(from, nextAttemptAt));
      bars.push({ from, to: next, look: gapAfter(bars), index: null });
      if (next < now) bars.push({ from: next, to: now, look: "work", index: null });
    }
  }

  #addOperation(event: ShownEvent, key: string): void {
    const { type, time, index, startedAt, hasFailed, uncounted } = event;
    const name = operationName(key);
    const { kind, path } = name;
    if (hasNoRow(kind)) return this.#recordEvent(path, time);
    const { bars } = this.#operation(name, key);
    if (type === "UpdateCompleted") {
      bars.push({ from: this.#updates.get(key) ?? time, to: time, look: "wait", index });
      this.#updates.delete(key);
    } else if (kind === "step") {
      const from = startedAt ?? time;
      const last = bars.at(-1);
      if (last !== undefined && last.to < from) {
        bars.push({ from: last.to, to: from, look: gapAfter(bars), index });
      }
      const look = (type === "StepAttemptFailed" || hasFailed) && !uncounted ? "failed" : "work";
      bars.push({ from, to: time, look, index });
    } else {
      // The wait for a child begins with the event of its start.
      const from = bars.at(-1)?.to ?? this.#lastBefore(path);
      bars.push({ from, to: time, look: "wait", index });
    }
    this.#recordEvent(path, time);
  }

  #addSignal({ time, index }: ShownEvent, name: string): void {
    const before = this.#lastBefore("");
    this.#recordEvent("", time);
    const isOwn = ({ key }: WaitTimes): boolean => {
      const wait = operationName(key);
      return wait.kind === "signal" && wait.name === name;
    };
    if (this.#ends.get(index)?.some(isOwn)) return;
    // A signal that arrives while the run waits for a condition is an instant.
    const isInstant = this.#conditions.some(
      ({ startedAt, end }) => startedAt < time && index <= (end?.index ?? index),
    );
    const { bars } = this.#operation({ name, scopes: [] }, index);
    bars.push({ from: isInstant ? time : before, to: time, look: "wait", index, isSignal: true });
  }

  #startUpdate(name: string, time: number): void {
    const count = this.#updateCounts.get(name) ?? 0;
    this.#updateCounts.set(name, count + 1);
    this.#updates.set(`update:${name}#${count}`, time);
  }

  /** `id` is the key of the operation, or the index of a signal. */
  #operation(named: Pick<OperationName, "name" | "scopes">, id: string | number): Operation {
    const name = rowName(named);
    const row = this.#rows.get(name) ?? { name, operations: new Map<string | number, Operation>() };
    this.#rows.set(name, row);
    const operation = row.operations.get(id) ?? { bars: [] };
    row.operations.set(id, operation);
    return operation;
  }

  /** Records the time of an event in this scope. */
  #recordEvent(path: string, time: number): void {
    this.#own.set(path, time);
    for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 2) + 1) {
      this.#within.set(path.slice(0, end), time);
    }
    this.#within.set("", time);
  }

  /**
   * Returns the time of the last event in a scope, its nested scopes, or directly in an enclosing
   * one.
   */
  #lastBefore(path: string): number {
    let last = Math.max(this.#startedAt, this.#within.get(path) ?? 0);
    for (let end = path.length; end > 0;) {
      end = path.lastIndexOf("/", end - 2) + 1;
      last = Math.max(last, this.#own.get(path.slice(0, end)) ?? 0);
    }
    return last;
  }
}

function packed({ name, operations }: Row, busy: readonly Span[]): TimelineRow {
  const groups = [...operations.values()].map(({ bars }) => {
    const shown = bars.map((bar) => (bar.isSignal ? waitOfSignal(bar, busy) : bar));
    return { bars: shown, from: shown[0]?.from ?? 0, to: shown.at(-1)?.to ?? 0 };
  });
  groups.sort((one, other) => one.from - other.from);
  const { lanes, count, isDense } = packLanes(groups);
  let failed = 0;
  const bars = groups.flatMap((group, at) =>
    group.bars.map(({ from, to, look, index }) => {
      if (look === "failed") failed += 1;
      return { from, to, look, index, lane: lanes[at] ?? 0 };
    }),
  );
  return { name, count: operations.size, failed, lanes: count, isDense, bars };
}

/** Draws a signal as a wait if no step ran during that time, and otherwise as an instant. */
function waitOfSignal(bar: LooseBar, busy: readonly Span[]): LooseBar {
  let low = 0;
  let high = busy.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((busy[middle]?.to ?? 0) <= bar.from) low = middle + 1;
    else high = middle;
  }
  const next = busy[low];
  return next !== undefined && next.from < bar.to ? { ...bar, from: bar.to } : bar;
}
