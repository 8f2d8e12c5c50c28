/** The handle of a graph run, for the runtime and for the client. */

import type { WorkflowRun } from "../../api/clients/run.ts";
import type {
  GraphWait,
  HistoryEvent,
  PendingOperation,
} from "../../api/descriptions/description.ts";
import { oneOf, optionsObject } from "../../api/options.ts";
import type {
  GraphExecution,
  GraphRun,
  GraphSnapshot,
  GraphStatus,
} from "../../api/workflows/graph.ts";
import { operationName } from "../../display/operation-name.ts";
import { GRAPH_QUERIES } from "../../model/base/names.ts";
import type { GraphReport } from "./graph-report.ts";
import { refuse } from "./state/refuse.ts";

/** Returns the handle of a graph run. It reads the graph's status by querying the run. */
export function graphRunOf<State>(run: WorkflowRun<State>): GraphRun<State> {
  return {
    workflowId: run.workflowId,
    started: run.started,
    waitForCompletion: (options) => run.waitForCompletion(options),
    getStatus: () => statusOf(run),
    getState: async (options) => {
      const { after } = optionsObject("getState", options, { known: ["after"] });
      return (await run.query(GRAPH_QUERIES.state, after)) as GraphSnapshot<State>;
    },
    describe: async (options) => {
      const { format } = optionsObject("describe", options, { known: ["format"] });
      if (format !== "mermaid") refuse("describe.format", '"mermaid"', format);
      return (await run.query(GRAPH_QUERIES.drawing)) as string;
    },
    pause: (options) => run.pause(options),
    resume: (options) => run.resume(options),
    stop: () => run.cancel(),
    retryNode: async (id, options) => {
      const { children } = optionsObject("retryNode", options, { known: ["children"] });
      oneOf("retryNode.children", children, ["resume", "restart"]);
      await steer(run, "retryNode", id, children && { id, children });
    },
    discardNode: (id) => steer(run, "discardNode", id),
    subscribe: () => eventsOf(run),
  };
}

/** Sends a signal for one node. It refuses only what a repeat of a successful call cannot meet. */
async function steer(
  run: WorkflowRun,
  name: "retryNode" | "discardNode",
  id: string,
  payload: unknown = id,
): Promise<void> {
  // A run that cannot answer, such as one that is still queued, accepts signals all the same.
  const state = await run.query(GRAPH_QUERIES.item, payload).catch(() => null);
  if (state === "takesNoChoice")
    refuse(`${name}: id`, "that of a flow node in a run from 0.5.0 on, if children is set", id);
  const isRefused = state === "unknown" || (state === "running" && name === "discardNode");
  if (isRefused && (await run.describe()).status === "running") {
    const expected = state === "unknown" ? "of this run, such as ocr#3" : "that is not running";
    refuse(`${name}: id`, `the id of a node ${expected}`, id);
  }
  await run.signal(name, payload);
}

/** Follows the history of a run, and of the runs that it continues as. */
async function* eventsOf(run: WorkflowRun): AsyncGenerator<HistoryEvent, void, undefined> {
  for (let isLast = false; !isLast;) {
    isLast = true;
    for await (const event of run.history({ follow: true })) {
      isLast = event.type !== "RunContinueAsNew";
      yield event;
    }
  }
}

async function statusOf<State>(run: WorkflowRun<State>): Promise<GraphStatus<State>> {
  const { workflowId, status, pausedAt, pauseReason, pendingOperations } = await run.describe();
  const answer = (await run.query(GRAPH_QUERIES.status, status !== "running")) as GraphReport;
  const { executed, executing, nodes: _nodes, ...report } = answer;
  const limited = pendingOperations.filter(({ waitingFor }) => waitingFor === "stateCopies");
  return {
    ...report,
    waits: limited.length === 0 ? report.waits : [...report.waits, ...stepWaitsOf(limited)],
    workflowId,
    status,
    pausedAt,
    pauseReason,
    state: report.state as State,
    executed: await executedOf(run, executed),
    executing: executing.map(({ nodeName }) => nodeName),
  };
}

/**
 * Groups the steps that wait for capacity by node and reason. Only the leader knows them, so they
 * are not in the graph's own report.
 */
export function stepWaitsOf(
  pending: readonly Pick<PendingOperation, "key" | "waitingFor">[],
): GraphWait[] {
  const waits = new Map<string, GraphWait>();
  for (const { key, waitingFor = "" } of pending) {
    const waitsFor = ["worker", "label"].includes(waitingFor) ? "queue" : waitingFor;
    if (waitsFor !== "queue" && waitsFor !== "stateCopies") continue;
    const { name, scopes } = operationName(key);
    const nodeName = scopes[0]?.name ?? name;
    const count = (waits.get(`${waitsFor} ${nodeName}`)?.count ?? 0) + 1;
    waits.set(`${waitsFor} ${nodeName}`, { nodeName, waitsFor, names: [], count, until: null });
  }
  return [...waits.values()];
}

/**
 * Queries the first `count` executions page by page. Later ones are not part of the status that was
 * read.
 */
async function executedOf(run: WorkflowRun, count: number): Promise<GraphExecution[]> {
  const executed: GraphExecution[] = [];
  while (executed.length < count) {
    const page = (await run.query(
      GRAPH_QUERIES.executed,
      executed.length,
    )) as readonly GraphExecution[];
    // The run has continued as new meanwhile.
    if (page.length === 0) break;
    executed.push(...page);
  }
  return executed.slice(0, count);
}
