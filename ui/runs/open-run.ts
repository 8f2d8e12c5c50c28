/**
 * State of the open run: its description and its history so far. After a change, only new events
 * are fetched.
 */
import { computed, effect, signal } from "@preact/signals";
import { timelineOf } from "../../src/display/timeline.ts";
import type { HistoryAnswer, HistoryEventAnswer, RunAnswer } from "../../src/http-api/answers.ts";
import { address } from "../app/address.ts";
import { errorText, ProblemError, read, runPath } from "../app/api.ts";
import { now, slowNow } from "../app/clock.ts";
import { onChanges } from "../app/live.ts";

/** Number of events per request. */
const PAGE = 1000;
/** Longer values arrive as previews, and are loaded in full when they are opened. */
const VALUE_BYTES_MAX = 1024;
/** The timeline of a running run with more events is redrawn only once a second. */
const QUICK_EVENTS_MAX = 1000;

/**
 * Interval between reads of a run that is at work. Reading a long history costs the node more, so
 * that is done less often.
 */
const POLL_MS = 1000;
const POLL_MS_PER_EVENT = 0.5;

/** The description of the open run; null until it is loaded. */
export const run = signal<RunAnswer | null>(null);
/** Its events, in order. */
export const events = signal<readonly HistoryEventAnswer[]>([]);
/** The error that prevents showing the run; null if there is none. */
export const runError = signal<string | null>(null);
/** False while the history is still loading. */
export const isComplete = signal(false);

/** The timeline of the open run. */
export const timeline = computed(() => {
  const described = run.value;
  if (described === null) return null;
  const isQuick = events.value.length <= QUICK_EVENTS_MAX;
  const time = described.closedAt ?? (isQuick ? now.value : slowNow.value);
  return timelineOf({ ...described, events: events.value }, time);
});

/** The selected event; null for the present. */
export const selectedEvent = computed(() => {
  const { at } = address.value;
  return at === null ? null : (events.value[at] ?? null);
});

/** Incremented when another run is opened, so that stale responses are discarded. */
let generation = 0;

/** Keeps the run that the address names up to date until the returned function is called. */
export function watchRun(): () => void {
  const target = computed(() => JSON.stringify([address.value.run, address.value.number]));
  const stop = effect(() => {
    const [workflowId] = JSON.parse(target.value) as [string | null];
    generation += 1;
    run.value = null;
    events.value = [];
    runError.value = null;
    isComplete.value = false;
    if (workflowId !== null) void refresh();
  });
  const stopListening = onChanges(({ runs, more }) => {
    const { run: workflowId } = address.peek();
    if (workflowId !== null && (more || runs.includes(workflowId))) void refresh();
  });
  // Heartbeats, streams and the progress of children are not changes of the run.
  const timer = setInterval(() => {
    const open = run.peek();
    if (open === null || document.hidden || isLoading) return;
    const isDue = now.peek() - open.asOf.time >= open.historyLength * POLL_MS_PER_EVENT;
    if (isDue && isAtWork(open)) void refresh();
  }, POLL_MS);
  return () => {
    clearInterval(timer);
    stop();
    stopListening();
  };
}

/** Returns true if a step of the run is due, or one of its children is running. */
export function isAtWork({ pendingOperations, children }: RunAnswer): boolean {
  const isDue = pendingOperations.some(
    ({ kind, nextAttemptAt }) => kind === "step" && (nextAttemptAt ?? 0) <= now.peek(),
  );
  return isDue || children.some(({ status }) => status === "running");
}

/** Reads the description of a child and the start of its history. */
export async function readChild({
  workflowId,
  runNumber,
}: Pick<RunAnswer, "workflowId" | "runNumber">): Promise<
  RunAnswer & Pick<HistoryAnswer, "events">
> {
  const params = { run: runNumber, valueBytesMax: 0 };
  const described = await read<RunAnswer>(runPath(workflowId), { ...params, shape: true });
  const page = await read<HistoryAnswer>(runPath(workflowId, "/history"), {
    ...params,
    limit: PAGE,
  });
  return { ...described, events: page.events };
}

/**
 * Reads the events of a run from `from` up to `end` with their full values, in responses of bounded
 * size.
 */
export async function readFullEvents(
  { workflowId, runNumber }: Pick<RunAnswer, "workflowId" | "runNumber">,
  from: number,
  end = Number.POSITIVE_INFINITY,
): Promise<HistoryEventAnswer[]> {
  const all: HistoryEventAnswer[] = [];
  for (let next: number | null = from; next !== null && next < end;) {
    const answer: HistoryAnswer = await read(runPath(workflowId, "/history"), {
      run: runNumber,
      from: next,
      limit: Math.min(PAGE, end - next),
      valueBytesMax: Number.MAX_SAFE_INTEGER,
    });
    all.push(...answer.events);
    ({ next } = answer);
  }
  return all;
}

let isLoading = false;
let needsReload = false;

/**
 * Fetches the description and new events. Only one fetch is in flight; each continues where the
 * last one ended.
 */
export async function refresh(): Promise<void> {
  needsReload = true;
  if (isLoading) return;
  isLoading = true;
  while (needsReload) {
    needsReload = false;
    await load(generation);
  }
  isLoading = false;
}

async function load(ownGeneration: number): Promise<void> {
  const { run: workflowId, number } = address.peek();
  if (workflowId === null) return;
  try {
    const described = await read<RunAnswer>(runPath(workflowId), {
      run: number,
      valueBytesMax: 0,
      shape: true,
    });
    const { runNumber } = described;
    // A new run may have taken over the id.
    const shown = run.peek();
    const isSame = shown?.runNumber === runNumber && shown.startedAt === described.startedAt;
    let known = isSame ? events.peek() : [];
    const path = runPath(workflowId, "/history");
    for (let from: number | null = known.length; from !== null;) {
      const page = { run: runNumber, from, limit: PAGE, valueBytesMax: VALUE_BYTES_MAX };
      const answer: HistoryAnswer = await read(path, page);
      if (ownGeneration !== generation) {
        needsReload = true;
        return;
      }
      from = answer.events.length === 0 ? null : answer.next;
      if (answer.events.length > 0) known = [...known, ...answer.events];
      run.value = described;
      events.value = known;
      isComplete.value = from === null;
    }
    runError.value = null;
  } catch (error) {
    if (ownGeneration !== generation) needsReload = true;
    else if (error instanceof ProblemError) {
      const isDeleted = error.problem.status === 404 && run.peek() !== null;
      if (isDeleted) {
        run.value = null;
        events.value = [];
        runError.value = "This run has been deleted.";
      } else runError.value ??= errorText(error);
    }
  }
}
