/** Runs that are marked, and what is done to all of them at once. */
import { computed, signal } from "@preact/signals";
import type { RunRow } from "../../src/server/answers.ts";
import { errorText, runPath, send } from "../app/api.ts";
import { allows, type Change } from "./allowed.ts";
import { rowKey } from "./feed.ts";
import { feeds, lines } from "./run-list.ts";

/** Requests that are under way together: a browser has six connections, and the page needs some. */
const AT_ONCE = 4;

/** What is being done to runs, or was done last. */
export interface Work {
  readonly change: Change;
  readonly all: number;
  readonly done: number;
  readonly isOver: boolean;
}

/** Marked runs as they were when they were marked. */
const picked = signal<ReadonlyMap<string, RunRow>>(new Map());
/** Why something could not be done to a run, by its key. */
export const failures = signal<ReadonlyMap<string, string>>(new Map());
/** Null when nothing was done since something was marked. */
export const work = signal<Work | null>(null);

let isStopped = false;
/** The run that was marked last, for a range from there. */
let last: string | null = null;

/** Runs of the list by their keys. */
export const listed = computed(
  () =>
    new Map(
      lines.value.flatMap((line) => (line.type === "run" ? [[rowKey(line.row), line.row]] : [])),
    ),
);

/** Marked runs as they are now, as far as the list shows them. */
export const marked = computed(
  () => new Map([...picked.value].map(([key, row]) => [key, listed.value.get(key) ?? row])),
);

/** Marks a run or takes its mark away; with `isRange` all runs from the last one on get the same. */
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

/** Takes all marks away. */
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

/** Marked runs for which a change means something. */
export function fitting(what: Change): RunRow[] {
  return [...marked.value.values()].filter((row) => allows(row, what));
}

/** Does it to all marked runs that it fits. Those for which it went well lose their mark. */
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

/** Leaves the runs alone that are still to come. */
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
