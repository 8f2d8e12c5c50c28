/** Histories: pages of events, events as lines, and the shape of a run in a list. */
import type { HistoryEvent } from "../api/description.ts";
import { historyEvent } from "../api/history-view.ts";
import type { RunTarget } from "../api/service.ts";
import type { RunEvent } from "../model/history-event.ts";
import type { HistoryAnswer, HistoryEventAnswer, RunRow, ShapePiece } from "./answers.ts";
import type { ServedNode } from "./served-node.ts";
import { attemptOf } from "./step-attempts.ts";
import { jsonLinesResponse } from "./streaming.ts";
import { shownValue, type ValueView } from "./values.ts";

/** Which events a page has. */
export interface HistoryPage {
  readonly target: RunTarget;
  readonly from: number | undefined;
  /** Events at the end, if `from` is not given. */
  readonly last: number | undefined;
  readonly limit: number;
  readonly view: ValueView;
}

/** Events as they come. */
export interface HistoryLines extends Pick<HistoryPage, "target" | "from" | "last" | "view"> {
  /** Undefined for all. */
  readonly limit: number | undefined;
  /** Waits for those to come. */
  readonly follow: boolean;
  readonly request: Request;
}

/** Pieces of a shape. */
const PIECES_MAX = 24;
/** Events at the end of a history that its shape is made of. */
const SHAPE_EVENTS = 500;

/** One page of events. @throws {WorkflowNotFoundError} */
export async function historyPage(node: ServedNode, page: HistoryPage): Promise<HistoryAnswer> {
  const { view } = page;
  const found = await node.find(page.target);
  const { workflowId, runNumber, historyLength } = found;
  const isTail = page.from === undefined && page.last !== undefined;
  const from = isTail ? Math.max(0, historyLength - (page.last ?? 0)) : (page.from ?? 0);
  const limit = isTail ? (page.last ?? 0) : page.limit;
  const read = await node.events(found, from);
  const events = read.slice(0, limit).map((event) => eventAnswer(historyEvent(event), view));
  const next = (events.at(-1)?.index ?? historyLength) + 1;
  return {
    asOf: node.asOf(),
    workflowId,
    runNumber,
    events,
    next: next < historyLength ? next : null,
    areValuesHidden: view.areHidden,
  };
}

/** Events as JSON, one a line; with `follow` until the run has ended. @throws {WorkflowNotFoundError} */
export async function eventLines(node: ServedNode, lines: HistoryLines): Promise<Response> {
  const { last, limit, follow, view, request } = lines;
  // A run that is not there is told by the status, which goes out before the first line.
  const { workflowId, runNumber, historyLength } = await node.find(lines.target);
  const from = lines.from ?? (last === undefined ? 0 : Math.max(0, historyLength - last));
  const run = node.runtime.getRun(workflowId, { runNumber });
  const events = run.history({ from, follow, abortSignal: request.signal });
  const answerOf = (event: HistoryEvent): HistoryEventAnswer => eventAnswer(event, view);
  return jsonLinesResponse(request, events, { limit, answerOf });
}

/** When the steps of a run worked. Of a long history its end. */
export async function shapeOf(
  node: ServedNode,
  { workflowId, runNumber, historyLength }: RunRow,
): Promise<readonly ShapePiece[]> {
  const from = Math.max(0, historyLength - SHAPE_EVENTS);
  return piecesOf(await node.events({ workflowId, runNumber }, from));
}

/** Cut where nothing worked for longest, so that the pieces are at most 24. */
export function piecesOf(events: readonly RunEvent[]): readonly ShapePiece[] {
  const attempts = events
    .flatMap(pieceOf)
    .toSorted((one, other) => one.startedAt - other.startedAt);
  const gaps: { readonly at: number; readonly gapMs: number }[] = [];
  let end = Number.NEGATIVE_INFINITY;
  for (const [at, { startedAt, endedAt, hasFailed }] of attempts.entries()) {
    const isOther = at > 0 && attempts[at - 1]?.hasFailed !== hasFailed;
    if (startedAt > end || isOther) gaps.push({ at, gapMs: startedAt - end });
    end = Math.max(end, endedAt);
  }
  const cuts = gaps
    .toSorted((one, other) => other.gapMs - one.gapMs)
    .slice(0, PIECES_MAX)
    .map(({ at }) => at)
    .toSorted((one, other) => one - other);
  return cuts.map((at, piece) => {
    const parts = attempts.slice(at, cuts[piece + 1]);
    return {
      startedAt: Math.min(...parts.map(({ startedAt }) => startedAt)),
      endedAt: Math.max(...parts.map(({ endedAt }) => endedAt)),
      hasFailed: parts.some(({ hasFailed }) => hasFailed),
    };
  });
}

function pieceOf(event: RunEvent): ShapePiece[] {
  const attempt = attemptOf(event);
  if (attempt === null) return [];
  const { machineTime: endedAt } = event;
  return [{ startedAt: endedAt - attempt.tookMs, endedAt, hasFailed: attempt.failure !== null }];
}

function eventAnswer(event: HistoryEvent, view: ValueView): HistoryEventAnswer {
  const { index, time, type, key, startedAt, hasFailed } = event;
  const value = shownValue(event.value, view);
  return {
    index,
    time,
    type,
    key,
    ...(value === undefined ? {} : { value }),
    ...(startedAt === undefined ? {} : { startedAt }),
    ...(hasFailed === undefined ? {} : { hasFailed }),
  };
}
