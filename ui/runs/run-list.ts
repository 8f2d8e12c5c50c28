/** State of the run list for the filter in the URL: runs that need attention first, then all others. */
import { computed, effect, type ReadonlySignal, signal } from "@preact/signals";
import type { RunRow, WorkflowsAnswer } from "../../src/server/answers.ts";
import { address, type Show } from "../app/address.ts";
import {
  errorText,
  type Params,
  ProblemError,
  read,
  runPath,
  UnreachableError,
} from "../app/api.ts";
import { onChanges } from "../app/live.ts";
import { Feed, rowKey } from "./feed.ts";

/** Maximum number of runs needing attention that are pinned to the top. A link shows the rest. */
const ATTENTION_ROWS_MAX = 8;
/** Maximum number of workflows whose runs are listed because their name matches the search. */
const NAMES_MAX = 3;
/** Minimum delay between refreshes, in ms. It grows to three times the duration of the last refresh. */
const PAUSE_MS = 300;
const TERM = /^[^\s=<>^]+(\^=|>=|<|=)|^![^\s]/;
const ENDED = "completed,failed,cancelled,terminated,timedOut,continuedAsNew";

/** A line of the list. */
export type Line =
  | { readonly type: "heading"; readonly text: string; readonly show: Show | null }
  | { readonly type: "run"; readonly row: RunRow };

/** The workflows that the cluster knows. */
export const workflows = signal<WorkflowsAnswer | null>(null);
/** The error that prevents showing the list; null if there is none. */
export const listError = signal<string | null>(null);
/** True if the list is scrolled to the top, so that new runs may push the others down. */
export const isAtTop = signal(true);

const attentionFeed = signal<Feed | null>(null);
/** The queries whose rows make up the list. A search has several, and their rows may overlap. */
export const feeds = signal<readonly Feed[]>([]);
/** False until the first response for the current filter. */
export const isLoaded = signal(false);

/** The run whose id equals the search text. It is fetched directly, however old it is. */
const exact = signal<RunRow | null>(null);

/** All rows except those pinned to the top. */
const others = computed(() => {
  const top = new Set(topRows.value.map(rowKey));
  const lists = feeds.value.map((feed) => feed.rows.value);
  if (exact.value !== null) lists.unshift([exact.value]);
  const [first = []] = lists;
  if (lists.length === 1)
    return top.size === 0 ? first : first.filter((row) => !top.has(rowKey(row)));
  const all = new Map(lists.flat().map((row) => [rowKey(row), row]));
  return [...all.values()]
    .filter((row) => !top.has(rowKey(row)))
    .sort((one, other) => other.startedAt - one.startedAt);
});

const topRows: ReadonlySignal<readonly RunRow[]> = computed(
  () => attentionFeed.value?.rows.value.slice(0, ATTENTION_ROWS_MAX) ?? [],
);

/** The lines of the list: headings and runs. */
export const lines: ReadonlySignal<readonly Line[]> = computed(() => {
  const top = topRows.value;
  const rest = others.value.map((row): Line => ({ type: "run", row }));
  if (top.length === 0) return rest;
  const hasMore = (attentionFeed.value?.rows.value.length ?? 0) > ATTENTION_ROWS_MAX;
  return [
    { type: "heading", text: "Needs attention", show: hasMore ? "look" : null },
    ...top.map((row): Line => ({ type: "run", row })),
    ...(rest.length === 0
      ? []
      : [{ type: "heading", text: "Other runs, newest first", show: null } as const]),
    ...rest,
  ];
});

/** Number of new runs that are held back. */
export const heldRuns = computed(() => feeds.value.reduce((sum, feed) => sum + feed.held.value, 0));

/** True if older runs may match too. Searching them is slow, so the user has to request it. */
export const mayFindMore = computed(() => feeds.value.some((feed) => feed.isSearchCutShort.value));

/** True if no run matches. */
export const isEmpty = computed(() => isLoaded.value && lines.value.length === 0);

/** Run counts for each status filter, where known. */
export const counts: ReadonlySignal<Readonly<Partial<Record<Show, number>>>> = computed(() => {
  const { show, q } = address.value;
  const [feed] = feeds.value;
  const known = feed?.counts.value ?? null;
  if (feed === undefined || known === null) return {};
  const { running, needsLook: look } = known;
  const isFullList = feed.isComplete.value && q === "";
  const all = isFullList && show === "all" ? feed.rows.value.length + feed.held.value : null;
  if (all !== null) return { all, look, running, ended: all - running };
  return isFullList && show === "ended"
    ? { look, running, ended: feed.rows.value.length }
    : { look, running };
});

/** Shows the runs that were held back. */
export function showHeld(): void {
  isAtTop.value = true;
  void refresh(null);
}

/** Loads more rows. Called when the user scrolls near the end. */
export function loadMore(): void {
  for (const feed of feeds.peek()) void feed.more().catch(failed);
}

/** Fetches the list of workflows. */
export async function refreshWorkflows(): Promise<void> {
  try {
    workflows.value = await read<WorkflowsAnswer>("/workflows");
  } catch {
    // Keep the last response. The top bar reports a lost connection.
  }
}

/** Keeps the list up to date with the address until the returned function is called. */
export function watchRuns(): () => void {
  const queryKey = computed(() => {
    const { q, show } = address.value;
    return JSON.stringify(queriesFor(q, show, names(q)));
  });
  const stopLoading = effect(() => {
    const requested = JSON.parse(queryKey.value) as Params[];
    for (const feed of [...feeds.peek(), attentionFeed.peek()]) feed?.close();
    isLoaded.value = false;
    const { show, q } = address.peek();
    attentionFeed.value = show === "all" && q === "" ? new Feed({ needsLook: true }) : null;
    feeds.value = requested.map((params) => new Feed(params));
    exact.value = null;
    if (q !== "" && termsIn(q) === null) void findExact(q);
    void refresh(null);
  });
  const stopListening = onChanges(({ runs, more, cluster }) => {
    changed(runs, more);
    if (cluster) void refreshWorkflows();
  });
  return () => {
    stopLoading();
    stopListening();
  };
}

async function findExact(workflowId: string): Promise<void> {
  try {
    const found = await read<RunRow>(runPath(workflowId));
    if (address.peek().q === workflowId) exact.value = found;
  } catch (error) {
    if (!(error instanceof ProblemError || error instanceof UnreachableError)) throw error;
  }
}

/** Splits a search such as `customer=c-7 total>=100` into attribute terms; returns null if it is an id or a workflow name. */
export function termsIn(q: string): readonly string[] | null {
  if (!TERM.test(q)) return null;
  // A value may contain spaces, so split only before a name that is followed by an operator.
  return q.split(/\s+(?=!?[^\s=<>^]+(?:\^=|>=|<|=))/);
}

function queriesFor(q: string, show: Show, found: readonly string[]): Params[] {
  const shown: Params =
    show === "look"
      ? { needsLook: true }
      : { status: show === "running" ? "running" : show === "ended" ? ENDED : null };
  const attribute = termsIn(q);
  if (attribute !== null) return [{ ...shown, attribute }];
  return [{ ...shown, prefix: q }, ...found.map((workflow) => ({ ...shown, workflow }))];
}

/** Returns the workflow names that contain the search text. */
function names(q: string): string[] {
  if (q === "" || termsIn(q) !== null) return [];
  const text = q.toLowerCase();
  const all = workflows.value?.workflows.map(({ name }) => name) ?? [];
  return all.filter((name) => name.toLowerCase().includes(text)).slice(0, NAMES_MAX);
}

let changedRuns = new Set<string>();
let isAnythingChanged = false;
let isRefreshing = false;

function changed(runs: readonly string[], more: boolean): void {
  for (const id of runs) changedRuns.add(id);
  const found = exact.peek()?.workflowId;
  if (found !== undefined && runs.includes(found)) void findExact(found);
  isAnythingChanged ||= more || runs.length > 0;
  if (!isRefreshing && isAnythingChanged) void refreshAgain();
}

async function refreshAgain(): Promise<void> {
  isRefreshing = true;
  while (isAnythingChanged) {
    const runs = changedRuns;
    changedRuns = new Set();
    isAnythingChanged = false;
    const startedAt = performance.now();
    await refresh(runs);
    const pause = Math.max(PAUSE_MS, 3 * (performance.now() - startedAt));
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
  isRefreshing = false;
}

/** Reloads the list. `runs` are the workflow ids that are known to have changed. */
async function refresh(runs: ReadonlySet<string> | null): Promise<void> {
  const requested = feeds.peek();
  const mayMove = isAtTop.peek();
  try {
    await Promise.all([
      attentionFeed.peek()?.refresh(true),
      ...requested.map((feed) => feed.refresh(mayMove)),
      ...(runs === null ? [] : requested.map((feed) => feed.refreshSome(runs))),
    ]);
    listError.value = null;
    if (requested === feeds.peek()) isLoaded.value = true;
  } catch (error) {
    failed(error);
  }
}

function failed(error: unknown): void {
  // The filter has changed meanwhile, or the connection is lost, which the top bar reports.
  if (error instanceof DOMException || error instanceof UnreachableError) return;
  listError.value = errorText(error);
}
