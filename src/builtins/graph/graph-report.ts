/**
 * The queries of a graph run: its state, its running and waiting nodes, and a diagram of what ran.
 */

import type { DeadLetter, GraphWait } from "../../api/descriptions/description.ts";
import type { GraphExecution, GraphItem, GraphStatus } from "../../api/workflows/graph.ts";
import { operationName } from "../../display/operation-name.ts";
import type { GraphSupport } from "../../engine/execution/context/graph-support.ts";
import { GRAPH_QUERIES } from "../../model/base/names.ts";
import { encodePayload } from "../../model/values/payload-codec.ts";
import { type Item, type Joins, needsChoice } from "./graph-items.ts";
import type { GraphRunContext } from "./node-context.ts";
import type { GraphChanges } from "./state/graph-changes.ts";
import type { GraphState } from "./state/graph-state.ts";
import type { NextItem } from "./state/outcome.ts";
import { sizeOf, stateWithin } from "./state/state-size.ts";

/** Maximum length of each list in a report. Ten thousand items would not fit into one response. */
const LISTED_MAX = 100;

/** Maximum number of executions per response. */
const PAGE = 1000;
const CONFIG_CHARACTERS_MAX = 60;
const ERROR_CHARACTERS_MAX = 300;
const NAMES_MAX = 10;
/** The operations for which a `flow` node counts as waiting. */
const WAIT_KINDS = new Set(["signal", "promise", "child", "condition", "sleep"]);

const STRANDED =
  "canStart returns false, and no node is left that could change the state; discard this node, or cancel the run";

type Group = "executing" | "waiting" | "failed" | "abandoned";

/** Executions of one node by their outcome so far. */
type NodeCounts = Record<Group | "done", number> & Partial<Record<Dropped[1], number>>;

/**
 * An execution that has left the graph without a result: it was discarded, or its `onFailure` has
 * handled its error.
 */
export type Dropped = readonly [nodeName: string, how: "discarded" | "handled"];

/** The result of the status query. */
export interface GraphReport {
  readonly state: unknown;
  readonly omittedKeys?: readonly string[];
  /** Number of successful executions. */
  readonly executed: number;
  readonly counts: GraphStatus<unknown>["counts"];
  /** Counts by node name, for the dashboard. */
  readonly nodes: ReadonlyArray<readonly [nodeName: string, counts: NodeCounts]>;
  readonly executing: readonly GraphItem[];
  readonly waiting: readonly GraphItem[];
  readonly waits: readonly GraphWait[];
  readonly failed: readonly GraphItem[];
  readonly abandoned: readonly GraphItem[];
  readonly deadLetters: readonly GraphItem[];
}

/** The interpreter's data that reports are built from. */
interface Reported {
  readonly state: GraphState;
  readonly items: ReadonlyMap<string, Item>;
  readonly edges: Edges;
  readonly executed: readonly GraphExecution[];
  readonly dropped: readonly Dropped[];
  readonly started: readonly NextItem[];
  readonly joins: Joins;
  /** Number of items created so far, by node name. */
  readonly counts: ReadonlyMap<string, number>;
  readonly changes: GraphChanges;
  readonly support: GraphSupport;
  /** Returns true if `canStart` refuses an item that is due. */
  readonly isRefused: (item: Item) => boolean;
  readonly isFlow: (item: Item) => boolean;
  /** Maximum size of a response. */
  readonly payloadBytesMax: number;
  /** Keys of the state that an earlier run has left out. */
  readonly omittedKeys: readonly string[];
}

/** Registers the graph's query handlers. */
export function answerFor(ctx: GraphRunContext, run: Reported): void {
  // The caller says whether the run has ended: a function never sees its termination or timeout.
  ctx.onQuery<string, boolean | undefined>(GRAPH_QUERIES.status, (hasEnded) =>
    fitted(shortened(reportOf(run, hasEnded === true), run), run),
  );
  // For the dashboard. An item's undefined config would make the whole state take the slow
  // encoding.
  ctx.onQuery<string, boolean>(GRAPH_QUERIES.overview, (hasEnded) => {
    const lists = { executing: [], waiting: [], failed: [], abandoned: [], deadLetters: [] };
    return fitted({ ...reportOf(run, hasEnded), ...lists }, run);
  });
  ctx.onQuery<string, number>(GRAPH_QUERIES.executed, (from) => pageOf(run, from));
  // The dashboard passes the status of the run.
  ctx.onQuery<string, string | undefined>(GRAPH_QUERIES.drawing, (status) =>
    drawingOf(status === undefined ? run.edges : allEdges(run, status === "running")),
  );
  ctx.onQuery(GRAPH_QUERIES.waits, () => waitsOf(run));
  ctx.onQuery<string, number | undefined>(GRAPH_QUERIES.deadLetters, (from = 0) =>
    deadItems(run)
      .slice(from, from + LISTED_MAX)
      .map((item) => ({ ...deadLetterOf(item), ...(run.isFlow(item) && { isFlow: true }) })),
  );
  ctx.onQuery(GRAPH_QUERIES.state, (at: unknown) => {
    const found = run.changes.find(at, run.state.value);
    return typeof found === "number" ? found : fitted(found, run);
  });
  ctx.onQuery(GRAPH_QUERIES.item, (payload: unknown) => {
    const { id = payload, children } = Object(payload) as Record<string, unknown>;
    const item = run.items.get(String(id));
    if (item && children && !(run.isFlow(item) && run.support.rules.keepsRetriedWork))
      return "takesNoChoice";
    const [, name = "", count] = /^(.*)#(0|[1-9]\d*)$/s.exec(String(id)) ?? [];
    const hasExisted = Number(count) < (run.counts.get(name) ?? 0);
    return item?.state ?? (hasExisted ? "ended" : "unknown");
  });
  // The n-th entry with a name belongs to the n-th step or scope of that name in the history.
  ctx.onQuery<string, number>(GRAPH_QUERIES.configs, (from) =>
    run.started
      .slice(from, from + PAGE)
      .map(({ nodeName, config }) => [nodeName, configText(config)]),
  );
}

/**
 * Leaves out large configs and cuts long errors if the lists would take more than half of a
 * response.
 */
function shortened(report: GraphReport, { payloadBytesMax }: Reported): GraphReport {
  if (sizeOf({ ...report, state: null }) <= payloadBytesMax / 2) return report;
  const lists = ["executing", "waiting", "failed", "abandoned", "deadLetters"] as const;
  // An item gets two such shares, and the lists get half of the response.
  const share = payloadBytesMax / 4 / lists.reduce((sum, name) => sum + report[name].length, 1);
  const short = (item: GraphItem): GraphItem => ({
    ...item,
    config: sizeOf(item.config) > share ? undefined : item.config,
    error: item.error?.slice(0, share / 3) ?? null,
  });
  return { ...report, ...Object.fromEntries(lists.map((name) => [name, report[name].map(short)])) };
}

/** Leaves out the largest keys of the state if the report would not fit into a response. */
function fitted<T extends { state: unknown }>(
  report: T,
  { payloadBytesMax, omittedKeys }: Reported,
): T {
  const whole = omittedKeys.length === 0 ? report : { ...report, omittedKeys };
  if (sizeOf(whole) <= payloadBytesMax) return whole;
  // Half, because the encoding of a value depends on what surrounds it.
  const part = stateWithin(report.state, (payloadBytesMax - sizeOf({ ...whole, state: null })) / 2);
  return { ...report, state: part.state, omittedKeys: [...omittedKeys, ...part.omittedKeys] };
}

/** Returns as many executions as fit into one response, at least one if there is any. */
function pageOf({ executed, payloadBytesMax }: Reported, from: number): GraphExecution[] {
  const page = executed.slice(from, from + PAGE);
  const fits = (part: unknown): boolean => {
    try {
      encodePayload(part, { field: "executed", limitBytes: payloadBytesMax });
      return true;
    } catch {
      // Too large, or not a value: the data of a flow node is never committed, so nothing has
      // checked it.
      return false;
    }
  };
  const checked: GraphExecution[] = [];
  // Growing by doubling encodes a few responses' worth at most, however large the other executions
  // are.
  for (let length = 1; checked.length < page.length; length *= 2) {
    const more = page.slice(checked.length, length).map((execution) => {
      const { data, ...rest } = execution;
      return data === undefined || fits([execution]) ? execution : rest;
    });
    if (checked.length > 0 && !fits([...checked, ...more])) break;
    checked.push(...more);
  }
  return checked;
}

/** Returns true if there are nodes left, and all of them are due and have not started. */
export function areAllDue(items: Reported["items"]): boolean {
  return (
    items.size > 0 && items.values().every(({ state }) => state === "ready" || state === "gated")
  );
}

/**
 * Returns the dead letters, in order of creation. If `canStart` refuses all nodes that are left, no
 * node can change the state any more, so they count as dead letters too. They still wait, and start
 * if a discard or a deployment allows it.
 */
export function deadItems({ items, isRefused }: Pick<Reported, "items" | "isRefused">): Item[] {
  const all = [...items.values()];
  if (areAllDue(items) && all.every(isRefused))
    return all.map((item) => ({ ...item, error: STRANDED }));
  return all.filter(({ state }) => state === "dead");
}

/**
 * Describes a dead letter. Its error is that of the node, without the words that the failure of a
 * step adds.
 */
export function deadLetterOf(item: Item): DeadLetter {
  const { id, next, error } = item;
  const own = (error ?? "").replace(/^Step ".*?" failed after \d+ attempts?: /, "");
  const lastError = own.slice(0, ERROR_CHARACTERS_MAX);
  const letter = { id, nodeName: next.nodeName, config: configText(next.config), lastError };
  return needsChoice(item) ? { ...letter, needsChoice: true } : letter;
}

/** Groups the waiting nodes by name and reason. */
function waitsOf({ items, joins, support, isRefused }: Reported): GraphWait[] {
  const waits = new Map<string, GraphWait>();
  const add = (nodeName: string, waitsFor: string, more: string[], at: number | null): void => {
    const key = `${waitsFor} ${nodeName}`;
    const { count = 0, names: known = [], until: first = null } = waits.get(key) ?? {};
    const names = more.length === 0 ? known : [...new Set([...known, ...more])].slice(0, NAMES_MAX);
    const until = at === null ? null : Math.min(at, first ?? at);
    waits.set(key, { nodeName, waitsFor, names, count: count + 1, until });
  };
  const running = new Set<string>();
  for (const item of items.values()) {
    const { state, until, next } = item;
    if (state === "running") running.add(next.nodeName);
    else if (state === "delayed") add(next.nodeName, "delay", [], until);
    else if (state === "gated" || state === "ready")
      add(
        next.nodeName,
        state === "gated" || isRefused(item) ? "canStart" : "concurrency",
        [],
        null,
      );
  }
  for (const { key, work, conditionName } of support.pending()) {
    if (work.type === "step") continue;
    const { kind, name: own, scopes } = operationName(key);
    const name = conditionName ?? own;
    const nodeName = scopes[0]?.name ?? "";
    if (WAIT_KINDS.has(kind) && running.has(nodeName))
      add(nodeName, kind, name === kind ? [] : [name], null);
  }
  for (const [join, lacks] of joins.waiting()) add(join, "join", lacks, null);
  return [...waits.values()].slice(0, LISTED_MAX);
}

function configText(config: unknown): string {
  if (config === undefined) return "";
  // JSON has no big integers.
  const json = JSON.stringify(config, (_key, value: unknown) =>
    typeof value === "bigint" ? `${value}` : value,
  );
  return json.length > CONFIG_CHARACTERS_MAX ? `${json.slice(0, CONFIG_CHARACTERS_MAX)}…` : json;
}

function reportOf(run: Reported, hasEnded: boolean): GraphReport {
  const { state, items, executed } = run;
  const groups: Record<Group, Item[]> = { executing: [], waiting: [], failed: [], abandoned: [] };
  const nodes = new Map<string, NodeCounts>();
  const count = (nodeName: string, group: keyof NodeCounts): void => {
    const own = nodes.get(nodeName) ?? {
      done: 0,
      executing: 0,
      waiting: 0,
      failed: 0,
      abandoned: 0,
    };
    own[group] = (own[group] ?? 0) + 1;
    nodes.set(nodeName, own);
  };
  for (const { nodeName } of executed) count(nodeName, "done");
  for (const [nodeName, how] of run.dropped) count(nodeName, how);
  for (const item of items.values()) {
    const group = groupOf(item, hasEnded);
    groups[group].push(item);
    count(item.next.nodeName, group);
  }
  const { executing, waiting, failed, abandoned } = groups;
  return {
    state: state.value,
    executed: executed.length,
    counts: { executing: executing.length, waiting: waiting.length, failed: failed.length },
    nodes: [...nodes],
    executing: listOf(executing),
    waiting: listOf(waiting),
    waits: hasEnded ? [] : waitsOf(run),
    failed: listOf(failed),
    abandoned: listOf(abandoned),
    deadLetters: listOf(hasEnded ? failed.filter((item) => item.state === "dead") : deadItems(run)),
  };
}

function groupOf({ state }: Item, hasEnded: boolean): Group {
  if (state === "dead" || state === "failed") return "failed";
  if (state === "cancelled" || hasEnded) return "abandoned";
  return state === "running" ? "executing" : "waiting";
}

function listOf(items: readonly Item[]): GraphItem[] {
  return items.slice(0, LISTED_MAX).map(({ id, next, since, until, error }) => ({
    id,
    nodeName: next.nodeName,
    config: next.config,
    since,
    until,
    error,
  }));
}

/**
 * Counts how often one node followed another. Keyed by the previous node's name (empty for the
 * start), then by the next node's.
 */
export type Edges = Map<string, Map<string, number>>;

/** Counts executions of `to` that followed `from`. */
export function countEdge(edges: Edges, from: string, to: string, count = 1): void {
  const tos = edges.getOrInsertComputed(from, () => new Map());
  tos.set(to, (tos.get(to) ?? 0) + count);
}

/**
 * Adds edges with the count 0 to the nodes that have not started, and draws a join after its nodes
 * instead of after the start.
 */
function allEdges({ edges, items, joins }: Reported, isRunning: boolean): Edges {
  const all: Edges = new Map([...edges].map(([from, tos]) => [from, new Map(tos)]));
  for (const { previous, next } of items.values()) countEdge(all, previous ?? "", next.nodeName, 0);
  for (const [join] of isRunning ? joins.waiting() : []) countEdge(all, "", join, 0);
  const reached = new Set([...all.values()].flatMap((tos) => [...tos.keys()]));
  for (const [to, count] of all.get("") ?? []) {
    const names = joins.listOf(to).filter((name) => name !== to && reached.has(name));
    if (names.length > 0) all.get("")?.delete(to);
    for (const [at, name] of names.entries()) countEdge(all, name, to, at === 0 ? count : 0);
  }
  return all;
}

/** Returns a Mermaid diagram of the nodes that ran, with the count of each edge. */
function drawingOf(edges: Edges): string {
  const ids = new Map<string, string>();
  const idOf = (name: string): string => {
    return ids.getOrInsertComputed(name, () => `n${ids.size}`);
  };
  const arrows = [...edges].flatMap(([from, tos]) =>
    [...tos].map(([to, count]) => {
      const label = count === 1 ? "-->" : `-->|${count}|`;
      return `  ${idOf(from)} ${label} ${idOf(to)}`;
    }),
  );
  const nodes = [...ids].map(([name, id]) =>
    name === "" ? `  ${id}(( ))` : `  ${id}["${labelOf(name)}"]`,
  );
  return ["flowchart TD", ...nodes, ...arrows, ""].join("\n");
}

/**
 * Escapes a label with Mermaid entities, because Mermaid interprets quotes, brackets and markup.
 */
function labelOf(name: string): string {
  return name.replaceAll(/[^\p{L}\p{N} _.:/-]/gu, (found) => `#${found.codePointAt(0)};`);
}
