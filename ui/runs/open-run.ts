/**
 * The run that is open: its description, and its history as far as it has come. Only what is new is
 * asked for when something changes.
 */
import { computed, effect, signal } from "@preact/signals";
import type { HistoryAnswer, HistoryEventAnswer, RunAnswer } from "../../src/server/answers.ts";
import { timelineOf } from "../../src/view/timeline.ts";
import { address } from "../app/address.ts";
import { errorText, ProblemError, read, runPath } from "../app/api.ts";
import { now, slowNow } from "../app/clock.ts";
import { onChanges } from "../app/live.ts";

/** Events of one answer. */
const PAGE = 1000;
/** Longer values come as previews, and whole when they are opened. */
const VALUE_BYTES_MAX = 1024;
/** A longer history is drawn once a second while the run goes on. */
const QUICK_EVENTS_MAX = 1000;

/** The run as it is described; null until it is known. */
export const run = signal<RunAnswer | null>(null);
/** Its events, in order. */
export const events = signal<readonly HistoryEventAnswer[]>([]);
/** Why it cannot be shown; null when it can. */
export const runError = signal<string | null>(null);
/** False while events of a long history are still on their way. */
export const isWhole = signal(false);

/** The run as a drawing. */
export const timeline = computed(() => {
  const described = run.value;
  if (described === null) return null;
  const isQuick = events.value.length <= QUICK_EVENTS_MAX;
  const time = described.closedAt ?? (isQuick ? now.value : slowNow.value);
  return timelineOf({ ...described, events: events.value }, time);
});

/** The event whose moment is shown; null for now. */
export const chosen = computed(() => {
  const { at } = address.value;
  return at === null ? null : (events.value[at] ?? null);
});

/** Counts the questions, so that an answer that comes late does no harm. */
let turn = 0;

/** Keeps the run that the address names. */
export function watchRun(): () => void {
  const target = computed(() => JSON.stringify([address.value.run, address.value.number]));
  const stop = effect(() => {
    const [workflowId] = JSON.parse(target.value) as [string | null];
    turn += 1;
    run.value = null;
    events.value = [];
    runError.value = null;
    isWhole.value = false;
    if (workflowId !== null) void refresh();
  });
  const stopListening = onChanges(({ runs, more }) => {
    const { run: workflowId } = address.peek();
    if (workflowId !== null && (more || runs.includes(workflowId))) void refresh();
  });
  return () => {
    stop();
    stopListening();
  };
}

/** Reads the events of a run from `from` up to `end` with their whole values, in answers of bounded size. */
export async function readWholeEvents(
  { workflowId, runNumber }: Pick<RunAnswer, "workflowId" | "runNumber">,
  from: number,
  end = Number.POSITIVE_INFINITY,
): Promise<HistoryEventAnswer[]> {
  const all: HistoryEventAnswer[] = [];
  for (let next: number | null = from; next !== null && next < end; ) {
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

let isAsking = false;
let isAskedAgain = false;

/** Asks for what is new. One question at a time: each takes up where the last one ended. */
export async function refresh(): Promise<void> {
  isAskedAgain = true;
  if (isAsking) return;
  isAsking = true;
  while (isAskedAgain) {
    isAskedAgain = false;
    await ask(turn);
  }
  isAsking = false;
}

async function ask(own: number): Promise<void> {
  const { run: workflowId, number } = address.peek();
  if (workflowId === null) return;
  try {
    const described = await read<RunAnswer>(runPath(workflowId), { run: number, valueBytesMax: 0 });
    const { runNumber } = described;
    // Its id may have been started again.
    let known = run.peek()?.runNumber === runNumber ? events.peek() : [];
    const path = runPath(workflowId, "/history");
    for (let from: number | null = known.length; from !== null; ) {
      const page = { run: runNumber, from, limit: PAGE, valueBytesMax: VALUE_BYTES_MAX };
      const answer: HistoryAnswer = await read(path, page);
      if (own !== turn) {
        isAskedAgain = true;
        return;
      }
      from = answer.events.length === 0 ? null : answer.next;
      if (answer.events.length > 0) known = [...known, ...answer.events];
      run.value = described;
      events.value = known;
      isWhole.value = from === null;
    }
    runError.value = null;
  } catch (error) {
    if (own !== turn) isAskedAgain = true;
    else if (error instanceof ProblemError) runError.value = errorText(error);
  }
}
