/**
 * Turns the history of a run into rows of bars: what worked when, what failed, what waited. Pure, so
 * that the page and the terminal draw the same.
 *
 * A history tells when a step began and ended, of waits only when they were over. A wait is drawn
 * from the last event before it in its own scope or around it, which is where the function stood.
 */
import type { PendingOperation } from "../api/description.ts";
import { joined, packLanes, type Span } from "./lanes.ts";
import { type OperationName, operationName, rowName } from "./operation-name.ts";
import type { ShownEvent } from "./shown-event.ts";
import { type VariableRow, variableRows } from "./variables.ts";

/** How a bar is drawn: an attempt of a step, one that failed, the time until the next one, or a wait. */
export type Look = "work" | "failed" | "delay" | "wait";

/** One bar. */
export interface Bar extends Span {
  readonly look: Look;
  /** From 0, the uppermost. */
  readonly lane: number;
  /** Of the event that ended it; null for what still goes on. */
  readonly index: number | null;
}

/** Bars of one name. */
export interface TimelineRow {
  /** `charge`, or with its scopes `pick / reserve`. */
  readonly name: string;
  /** Operations in it. */
  readonly count: number;
  /** Failed attempts in it. */
  readonly failed: number;
  readonly lanes: number;
  /** More lie above each other than can be told apart: they are drawn by their number. */
  readonly isDense: boolean;
  /** In order of their beginning within a lane. */
  readonly bars: readonly Bar[];
}

/** A run as a drawing. */
export interface Timeline extends Span {
  readonly rows: readonly TimelineRow[];
  readonly variables: readonly VariableRow[];
  /** When something worked, in order and joined. */
  readonly busy: readonly Span[];
}

/** What a drawing is made of. */
export interface TimelineSource {
  readonly startedAt: number;
  /** Null while it runs. */
  readonly closedAt: number | null;
  readonly events: readonly ShownEvent[];
  readonly pendingOperations: readonly PendingOperation[];
}

/** Draws a run as it is at `now`, in ms of machine time. */
export function timelineOf(
  { startedAt, closedAt, events: given, pendingOperations }: TimelineSource,
  now: number,
): Timeline {
  const events = ownTimes(given, startedAt);
  const to = Math.max(closedAt ?? now, startedAt, events.at(-1)?.time ?? 0);
  const drawing = new Drawing(startedAt);
  for (const event of events) drawing.add(event);
  if (closedAt === null) drawing.addOpen(pendingOperations, to);
  const busy = drawing.busy();
  return { from: startedAt, to, rows: drawing.rows(busy), variables: variableRows(events), busy };
}

/** What a forked run has copied happened before it, and took none of its time. */
function ownTimes(events: readonly ShownEvent[], startedAt: number): readonly ShownEvent[] {
  if ((events[0]?.time ?? startedAt) >= startedAt) return events;
  return events.map((event) => {
    return event.time < startedAt ? { ...event, time: startedAt, startedAt: undefined } : event;
  });
}

interface LooseBar extends Omit<Bar, "lane"> {
  /** Nobody knows whether the function waited for it. */
  readonly isSignal?: true;
}

/** One operation: its attempts and what lies between them share a lane. */
interface Operation {
  readonly bars: LooseBar[];
}

interface Row {
  readonly name: string;
  readonly operations: Map<string | number, Operation>;
}

/** A marker of changed code takes no time, nor do new attributes, and a variable has a band. */
function hasNoRow(kind: string): boolean {
  return kind === "patch" || kind === "attributes" || kind === "var";
}

class Drawing {
  readonly #startedAt: number;
  readonly #rows = new Map<string, Row>();
  /** Time of the last event of each scope itself, by path. */
  readonly #own = new Map<string, number>();
  /** The same with all scopes inside it. */
  readonly #within = new Map<string, number>();
  /** Updates that are being handled, by their key. */
  readonly #updates = new Map<string, number>();
  readonly #updateCounts = new Map<string, number>();

  constructor(startedAt: number) {
    this.#startedAt = startedAt;
  }

  add(event: ShownEvent): void {
    const { type, key, time } = event;
    if (key === null) return;
    if (type === "Signal") this.#addSignal(event, key);
    else if (type === "Update") this.#beginUpdate(key, time);
    else if (!key.startsWith("$")) this.#addOperation(event, key);
  }

  /** Adds what has not ended. */
  addOpen(operations: readonly PendingOperation[], now: number): void {
    for (const operation of operations) {
      if (!operation.key.startsWith("$")) this.#addPending(operation, now);
    }
    for (const [key, from] of this.#updates) {
      const { bars } = this.#operation(operationName(key), key);
      bars.push({ from, to: now, look: "wait", index: null });
    }
  }

  /** When something worked. */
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

  #addPending({ key, kind, attempt, nextAttemptAt }: PendingOperation, now: number): void {
    if (hasNoRow(kind)) return;
    const name = operationName(key);
    const { bars } = this.#operation(name, key);
    const from = Math.min(now, bars.at(-1)?.to ?? this.#lastBefore(name.path));
    if (kind !== "step") bars.push({ from, to: now, look: "wait", index: null });
    else if (attempt === 0 || nextAttemptAt === null) {
      bars.push({ from, to: now, look: "work", index: null });
    } else {
      const next = Math.min(now, Math.max(from, nextAttemptAt));
      bars.push({ from, to: next, look: "delay", index: null });
      if (next < now) bars.push({ from: next, to: now, look: "work", index: null });
    }
  }

  #addOperation({ type, time, index, startedAt, hasFailed }: ShownEvent, key: string): void {
    const name = operationName(key);
    const { kind, path } = name;
    if (hasNoRow(kind)) return this.#passed(path, time);
    const { bars } = this.#operation(name, key);
    if (type === "UpdateCompleted") {
      bars.push({ from: this.#updates.get(key) ?? time, to: time, look: "wait", index });
      this.#updates.delete(key);
    } else if (kind === "step") {
      const from = startedAt ?? time;
      const last = bars.at(-1);
      if (last !== undefined && last.to < from) {
        bars.push({ from: last.to, to: from, look: "delay", index });
      }
      const look = type === "StepAttemptFailed" || hasFailed === true ? "failed" : "work";
      bars.push({ from, to: time, look, index });
    } else {
      bars.push({ from: this.#lastBefore(path), to: time, look: "wait", index });
    }
    this.#passed(path, time);
  }

  #addSignal({ time, index }: ShownEvent, name: string): void {
    const from = this.#lastBefore("");
    const { bars } = this.#operation({ name, scopes: [] }, index);
    bars.push({ from, to: time, look: "wait", index, isSignal: true });
    this.#passed("", time);
  }

  #beginUpdate(name: string, time: number): void {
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

  /** Remembers that the function got an event in this scope. */
  #passed(path: string, time: number): void {
    this.#own.set(path, time);
    for (let end = path.length; end > 0; end = path.lastIndexOf("/", end - 2) + 1) {
      this.#within.set(path.slice(0, end), time);
    }
    this.#within.set("", time);
  }

  /** Time of the last event in a scope, inside it, or in one around it. */
  #lastBefore(path: string): number {
    let last = Math.max(this.#startedAt, this.#within.get(path) ?? 0);
    for (let end = path.length; end > 0; ) {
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

/** A signal ends a wait when nothing else was going on; otherwise it is a moment. */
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
