/** Marked runs, and bulk actions on them. */
import { computed, signal } from "@preact/signals";
import type { RunRow } from "../../src/server/answers.ts";
import { errorText, runPath, send } from "../app/api.ts";
import { allows, type Change } from "./allowed.ts";
import { rowKey } from "./feed.ts";
import { feeds, lines } from "./run-list.ts";

/** Number of concurrent requests. A browser allows six connections, and the page needs some of them. */
const AT_ONCE = 4;

/** Progress of the current or last bulk action. */
export interface Work {
  readonly change: Change;
  readonly all: number;
  readonly done: number;
  readonly isOver: boolean;
}

/** Marked runs as they were when they were marked. */
const picked = signal<ReadonlyMap<string, RunRow>>(new Map());
/** Error messages of the bulk action, by row key. */
export const failures = signal<ReadonlyMap<string, string>>(new Map());
/** Null if no bulk action has run since the marks last changed. */
export const work = signal<Work | null>(null);

let isStopped = false;
/** Key of the run that was toggled last: the anchor of a range. */
let last: string | null = null;

/** The listed runs, by row key. */
export const listed = computed(
  () =>
    new Map(
      lines.value.flatMap((line) => (line.type === "run" ? [[rowKey(line.row), line.row]] : [])),
    ),
);

/** The marked runs, with current data for those that are still listed. */
export const marked = computed(
  () => new Map([...picked.value].map(([key, row]) => [key, listed.value.get(key) ?? row])),
);

/** Marks or unmarks a run. With `isRange`, does the same to all runs between it and the last toggled one. */
export function toggle(row: RunRow, isRange = false): void {
  const key = rowKey(row);
  const isMarked = !picked.peek().has(key);
  const keys = [...listed.peek().keys()];
  const [from, to] = [keys.indexOf(last ?? key), keys.indexOf(key)].sort(
    (one, other) => one - other,
  );
  const range =
    isRange && from !== undefined && from >= 0 ? keys.slice(from, (to ?? from) + 1) : [key];
  last = key;
  change((all) => {
    for (const one of range) {
      if (isMarked) all.set(one, listed.peek().get(one) ?? row);
      else all.delete(one);
    }
  });
}

/** Marks all runs that match the filter, after loading those that the list does not have yet. */
export async function markAll(): Promise<void> {
  const current = feeds.peek();
  await Promise.all(current.map((feed) => feed.loadAll()));
  if (current === feeds.peek()) markListed();
}

/** Marks the runs that the list has loaded. */
export function markListed(): void {
  change((all) => {
    for (const [key, row] of listed.peek()) all.set(key, row);
  });
}

/** Unmarks all runs. */
export function clearMarks(): void {
  change((all) => {
    all.clear();
  });
}

function change(edit: (all: Map<string, RunRow>) => void): void {
  const all = new Map(picked.peek());
  edit(all);
  picked.value = all;
  failures.value = new Map([...failures.peek()].filter(([key]) => all.has(key)));
  if (work.peek()?.isOver === true) work.value = null;
}

/** Returns the marked runs to which an action applies. */
export function fitting(what: Change): RunRow[] {
  return [...marked.value.values()].filter((row) => allows(row, what));
}

/** Performs an action on all marked runs to which it applies. Runs for which it succeeds are unmarked. */
export async function changeAll(what: Change, body: object): Promise<void> {
  const rows = fitting(what);
  isStopped = false;
  failures.value = new Map();
  work.value = { change: what, all: rows.length, done: 0, isOver: false };
  const next = rows.values();
  const worker = async (): Promise<void> => {
    for (const row of next) {
      if (isStopped) return;
      await changeOne(row, what, body);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, worker));
  if (work.peek() !== null) work.value = { ...(work.peek() as Work), isOver: true };
}

/** Stops the bulk action. Runs that it has not reached stay unchanged. */
export function stopChanging(): void {
  isStopped = true;
}

async function changeOne(row: RunRow, what: Change, body: object): Promise<void> {
  const { workflowId, runNumber } = row;
  const key = rowKey(row);
  try {
    await send(runPath(workflowId, `/${what}`), body, { params: { run: runNumber } });
    picked.value = new Map([...picked.peek()].filter(([one]) => one !== key));
  } catch (error) {
    failures.value = new Map([...failures.peek(), [key, errorText(error)]]);
  }
  const known = work.peek();
  if (known !== null) work.value = { ...known, done: known.done + 1 };
}
