/** Lists of runs, one page of rows, and counts. */
import type { RunFilter } from "../api/description.ts";
import { listRequest, runConditions } from "../api/list-request.ts";
import { countBy, shownCounts } from "../api/search.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { SCHEDULE_WORKFLOW } from "../model/names.ts";
import { ALL_RUNS, type CountBy } from "../model/run-tally.ts";
import { standingOf } from "../view/standing.ts";
import type { RunGlance } from "../workflow/calls/run-reader.ts";
import type { RunCountsAnswer, RunRow, RunStatusText, RunsAnswer } from "./answers.ts";
import { attributesIn } from "./attribute-terms.ts";
import type { RunShapes } from "./histories.ts";
import type { ServedNode } from "./served-node.ts";

/** Which runs are meant. */
export interface Selection {
  readonly status?: readonly RunStatusText[] | undefined;
  readonly workflow?: string | undefined;
  readonly version?: number | undefined;
  /** Beginning of the workflow id. */
  readonly prefix?: string | undefined;
  /** As in attribute-terms.ts. */
  readonly attribute?: readonly string[] | undefined;
  readonly needsLook: boolean;
  readonly startedAfter?: number | undefined;
  readonly startedBefore?: number | undefined;
}

/** What a list is asked for. */
export interface RowsRequest extends Selection {
  readonly limit: number;
  readonly cursor?: string | undefined;
  readonly shape: boolean;
}

/** What a count is asked for. */
export interface CountsRequest extends Selection {
  /** `status`, `workflow`, or `attribute:` and its name. */
  readonly by?: string | undefined;
}

/** Pending operations of a row. */
const PENDING_MAX = 8;

/** One page of rows. @throws {InvalidArgumentError} for a cursor of another list. */
export async function listRows(
  node: ServedNode,
  request: RowsRequest,
  shapes: RunShapes,
): Promise<RunsAnswer> {
  const { limit, cursor } = request;
  const query = listRequest(filterOf(request), { limit, cursor });
  const { group } = node.core;
  const page = await group.calls.list(query, node.bounds());
  const asOf = node.asOf();
  const rows = page.runs.flatMap((run) => {
    const glance = group.reader.glance(run);
    return glance === null ? [] : [runRow(node, glance, asOf.time)];
  });
  const withShape = async (row: RunRow): Promise<RunRow> => ({
    ...row,
    shape: await shapes.of(row),
  });
  const runs = request.shape ? await Promise.all(rows.map(withShape)) : rows;
  // Lists leave them out.
  const schedules = [...group.workflowsInUse()].filter(({ name }) => name === SCHEDULE_WORKFLOW);
  const running = schedules.reduce((count, { runs: own }) => count - own, group.activeRuns);
  const counts = { running, needsLook: group.reader.countNeedsLook().all };
  return { asOf, runs, nextCursor: page.nextCursor, counts };
}

/** How many runs there are. @throws {InvalidArgumentError} when `by` is none of those that there are. */
export async function countRows(
  node: ServedNode,
  request: CountsRequest,
): Promise<RunCountsAnswer> {
  const filter = filterOf(request);
  const by = groupingOf(request.by);
  const wanted = runConditions("the query", filter);
  const counts = await node.core.group.calls.count({ wanted, by }, node.bounds());
  if (by === null) return { asOf: node.asOf(), count: counts.get(ALL_RUNS) ?? 0, groups: null };
  const groups = shownCounts(counts);
  return { asOf: node.asOf(), count: null, groups };
}

function filterOf(selection: Selection): RunFilter {
  const { status, workflow, version, prefix, attribute, ...others } = selection;
  const { needsLook, startedAfter, startedBefore } = others;
  return {
    status,
    workflowId: prefix === undefined ? undefined : { prefix },
    workflowName: workflow,
    workflowVersion: version,
    attributes: attribute === undefined ? undefined : attributesIn(attribute),
    needsLook,
    startedAfter,
    startedBefore,
  };
}

function groupingOf(by: string | undefined): CountBy {
  if (by === undefined) return null;
  if (by === "status") return by;
  if (by === "workflow") return "workflowName";
  const attribute = /^attribute:(.+)$/su.exec(by)?.[1];
  if (attribute !== undefined) return countBy({ by: { attribute } });
  throw new InvalidArgumentError({
    field: "by in the query",
    expected: "status, workflow or attribute:name",
    found: JSON.stringify(by.slice(0, 100)),
  });
}

/** The row of a run at the time `now`. */
export function runRow(node: ServedNode, glance: RunGlance, now: number): RunRow {
  const { group: _group, leaderNodeId: _leader, ...summary } = glance;
  const worstFirst = glance.pendingOperations.toSorted((one, other) => other.attempt - one.attempt);
  return {
    ...summary,
    isNewest: node.core.group.reader.isNewest(glance),
    standing: standingOf(glance, now).text,
    pendingOperations: worstFirst.slice(0, PENDING_MAX),
  };
}
