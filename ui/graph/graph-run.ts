/** State of the open graph run: its nodes and edges, and the status of their executions. */

import { computed, effect, signal } from "@preact/signals";
import { type OperationName, operationName } from "../../src/display/operation-name.ts";
import type { RunAnswer } from "../../src/http-api/answers.ts";
import { pathPart } from "../../src/util/text/path-part.ts";
import { ProblemError, runPath, sendQuery, UnreachableError } from "../app/api.ts";
import { run } from "../runs/open-run.ts";
import { type DrawnGraph, readDrawing } from "./read-drawing.ts";

/** Executions of one node by outcome, as in src/builtins/graph/graph-report.ts. */
export type NodeCounts = Readonly<
  Record<"done" | "executing" | "waiting" | "failed" | "abandoned", number> &
    Partial<Record<"discarded" | "handled", number>>
>;

/** A graph run at one moment. */
export interface GraphRun extends DrawnGraph {
  readonly counts: ReadonlyMap<string, NodeCounts>;
  readonly state: unknown;
  /** Keys of the state that do not fit into a response. */
  readonly omittedKeys?: readonly string[] | undefined;
}

type Status = Pick<GraphRun, "state" | "omittedKeys"> & { nodes: [string, NodeCounts][] };

/** Number of entries in a full response to `raftwork:configs`. */
const CONFIGS_PAGE = 1000;

/**
 * True if the open run is a graph and values are visible. Its drawing is a value, which some roles
 * may not see.
 */
export const isGraph = computed(() => run.value?.isGraph === true && !run.value.areValuesHidden);

/** True when the user has switched a graph run to its timeline. */
export const showsTimeline = signal(false);

/** Toggles between the graph and the timeline. */
export function toggleTimeline(): void {
  showsTimeline.value = !showsTimeline.value;
}

/** The run as a graph; null until it is known. */
export const graphRun = signal<GraphRun | null>(null);

/** The config of each execution as text, by node name, in the order of their steps. */
const configs = signal<ReadonlyMap<string, readonly string[]>>(new Map());

/**
 * Returns the graph node execution that an operation belongs to: its step, or the scope of its
 * flow.
 */
export function executionOf(key: string | null): Pick<OperationName, "name" | "count"> | null {
  const operation = operationName(key ?? "");
  return operation.scopes[0] ?? (operation.kind === "step" ? operation : null);
}

/** Returns the config of an operation's execution as text; "" if there is none. */
export function configOf(key: string | null): string {
  const execution = executionOf(key);
  return (execution && configs.value.get(execution.name)?.[execution.count]) ?? "";
}

/** Sends one of the queries that graphs answer. */
export function queryGraph<T>(
  { workflowId, runNumber }: Pick<RunAnswer, "workflowId" | "runNumber">,
  name: string,
  input?: unknown,
): Promise<T> {
  const path = runPath(workflowId, `/queries/${pathPart(`raftwork:${name}`)}`);
  return sendQuery<T>(path, { run: runNumber }, input);
}

/**
 * Returns the checkpoint of a node in the words in which the node returned it; any other value
 * unchanged.
 */
export function asReturned(key: string | null, value: unknown): unknown {
  if (!/^step:[^/]*$/.test(key ?? "") || !isGraph.value || !("seen" in Object(value))) return value;
  const { changes, written, next, data } = value as {
    changes?: [path: string[], value?: unknown][];
    written?: [string, unknown][];
    next?: { delayMs?: number; isGated?: true }[];
    data?: unknown;
  };
  return {
    ...(changes && {
      changed: Object.fromEntries(changes.map(([path, to = null]) => [path.join("."), to])),
    }),
    ...(written && { update: Object.fromEntries(written) }),
    ...(next && { nextNodes: next.map(({ isGated: _isGated, ...node }) => node) }),
    ...(data !== undefined && { data }),
  };
}

/**
 * Keeps the graph of the open run up to date until the returned function is called. Call it once
 * per run.
 */
export function watchGraph(): () => void {
  const known = new Map<string, string[]>();
  let knownCount = 0;
  let isStopped = false;
  let isLoading = false;
  let next: RunAnswer | null = null;
  const load = async (open: RunAnswer): Promise<void> => {
    const query = <T>(name: string, input?: unknown): Promise<T> => queryGraph(open, name, input);
    const hasEnded = open.status !== "running";
    const { nodes, state, omittedKeys } = await query<Status>("overview", hasEnded);
    const drawing = await query<string>("drawing", hasEnded ? "ended" : "running");
    if (!isStopped)
      graphRun.value = { ...readDrawing(drawing), counts: new Map(nodes), state, omittedKeys };
    for (let isFull = true; isFull;) {
      const page = await query<[name: string, config: string][]>("configs", knownCount);
      if (isStopped) return;
      for (const [name, config] of page) {
        if (!known.has(name)) known.set(name, []);
        known.get(name)?.push(config);
      }
      knownCount += page.length;
      isFull = page.length === CONFIGS_PAGE;
      configs.value = new Map(known);
    }
  };
  // One request at a time: a run that changes faster than the node answers is still drawn.
  const loadLatest = async (): Promise<void> => {
    isLoading = true;
    while (next !== null) {
      const described = next;
      next = null;
      await load(described).catch((error: unknown) => {
        // The function cannot be queried at the moment. The timeline is shown instead.
        if (!(error instanceof ProblemError || error instanceof UnreachableError))
          reportError(error);
      });
    }
    isLoading = false;
  };
  const stop = effect(() => {
    next = run.value;
    if (!isLoading) void loadLatest();
  });
  return () => {
    isStopped = true;
    next = null;
    stop();
    graphRun.value = null;
    configs.value = new Map();
  };
}
