/**
 * One node of a benchmark cluster, in its own process. It runs the built package with the workflows
 * of all workloads, serves its parent's requests over IPC, and exits with the parent.
 */
import { createHash } from "node:crypto";
import { join } from "node:path";
import { type ClusterInfo, matchesError, WorkflowNotFoundError, WorkflowRuntime } from "raftwork";
import type { Figure } from "../figures.ts";
import { benchEncryption } from "../node.ts";
import { makePrograms } from "../programs.ts";
import { clockMs, failoverProgram, type NodeNews } from "./failover-program.ts";
import { graphs } from "./graphs.ts";
import { workloads } from "./workflows.ts";

/** Startup configuration of a node. */
export interface NodePlan {
  readonly nodeId: string;
  /** Unique id of this process instance. */
  readonly boot: string;
  readonly directory: string;
  readonly effectsPath: string;
  readonly nodes: ReadonlyArray<{ readonly nodeId: string; readonly address: string }>;
}

/** Requests that the parent can send. */
export interface NodeCalls {
  info(): ClusterInfo;
  /** Waits until this node has applied everything that was committed at the time of the call. */
  catchUp(): Promise<void>;
  /** Runs a workload on this node. */
  measure(workload: string, seconds: number): Promise<Figure[]>;
  /** CPU time that this process has used, in ms. */
  cpuMs(): number;
  countRuns(): Promise<number>;
  startFailover(workflowId: string): Promise<void>;
  resultOf(workflowId: string): Promise<string[]>;
  /** Values of the steps in the run's history, by step number. */
  committedOf(workflowId: string): Promise<string[]>;
  /** Digest of all runs, with their results and histories. */
  digest(): Promise<{ readonly runs: number; readonly events: number; readonly digest: string }>;
  close(): Promise<void>;
}

/** A request to a node. */
export interface NodeQuestion {
  readonly id: number;
  readonly call: keyof NodeCalls;
  readonly args: readonly unknown[];
}

/** A message from a node: a response or a notification. */
export type NodeMessage =
  | { readonly type: "answer"; readonly id: number; readonly value: unknown }
  | { readonly type: "failure"; readonly id: number; readonly text: string }
  | { readonly type: "news"; readonly news: NodeNews };

const PAGE = 1000;
/** A run that does not exist, so describing it costs only a linearizable read. */
const NO_RUN = "no such run";

const plan = JSON.parse(process.argv[2] ?? "") as NodePlan;

function send(message: NodeMessage): void {
  process.send?.(message);
}

function tell(news: NodeNews): void {
  send({ type: "news", news });
}

process.once("disconnect", () => process.exit(1));
const programs = makePrograms();
const { effectsPath, boot, nodeId, directory, nodes } = plan;
const failover = failoverProgram({ effectsPath, boot, tell });
const address = nodes.find((node) => node.nodeId === nodeId)?.address ?? "";
const runtime = await WorkflowRuntime.open({
  nodeId,
  dataDir: join(directory, nodeId),
  workflows: [...programs.all, ...graphs, failover],
  listen: { port: Number(address.slice(address.lastIndexOf(":") + 1)) },
  cluster: { initialNodes: nodes, ...(process.env["BENCH_SECRET"] && { secret: "0".repeat(32) }) },
  ...benchEncryption(),
});
runtime.events.on("fatal", ({ error }) => tell({ type: "wrong", text: `fatal: ${error.message}` }));
runtime.events.on("runBlocked", ({ workflowId, error }) =>
  tell({ type: "wrong", text: `${workflowId} is blocked: ${error.message}` }),
);
runtime.events.on("determinismMismatch", ({ workflowId, difference }) =>
  tell({ type: "wrong", text: `${workflowId} computed a different value: ${difference}` }),
);

const calls: NodeCalls = {
  info: () => runtime.cluster.info(),
  async catchUp() {
    try {
      await runtime.getRun(NO_RUN).describe();
    } catch (error) {
      if (!matchesError(error, WorkflowNotFoundError)) throw error;
    }
  },
  async measure(workload, seconds) {
    const run = workloads[workload];
    if (run === undefined) throw new Error(`unknown workload ${workload}`);
    return run({ runtime, programs, directory, nodes: nodes.length }, { seconds });
  },
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  },
  countRuns: () => runtime.countRuns(),
  async startFailover(workflowId) {
    await runtime.startWorkflow(failover, undefined, { workflowId });
  },
  resultOf: (workflowId) => runtime.getRun(failover, workflowId).waitForCompletion(),
  async committedOf(workflowId) {
    const values: string[] = [];
    for await (const { type, key, value } of runtime.getRun(workflowId).history()) {
      if (type === "Checkpoint" && key?.startsWith("step:work#") === true) {
        values[Number(key.slice("step:work#".length))] = String(value);
      }
    }
    return values;
  },
  digest,
  close: () => runtime.close(),
};

async function digest(): ReturnType<NodeCalls["digest"]> {
  const hash = createHash("sha256");
  let count = 0;
  let events = 0;
  let cursor: string | undefined;
  do {
    const page = await runtime.listRuns({}, { limit: PAGE, ...(cursor && { cursor }) });
    for (const { workflowId, runNumber, status, historyLength } of page.runs) {
      count += 1;
      hash.update(`${workflowId} ${runNumber} ${status} ${historyLength}\n`);
      // The listing was a linearizable read. Another one for each run would take minutes after W2.
      const run = runtime.getRun(workflowId, { runNumber });
      for await (const event of run.history({ consistency: "local" })) {
        events += 1;
        hash.update(`${JSON.stringify(event)}\n`);
      }
    }
    cursor = page.nextCursor ?? undefined;
  } while (cursor !== undefined);
  return { runs: count, events, digest: hash.digest("hex") };
}

// Only W5 has listeners: in the other workloads, events would cost more than the work being
// measured.
runtime.events.on("workflowStarted", ({ workflowName }) => {
  if (workflowName === "failover") watchCheckpoints();
});
let isWatching = false;
function watchCheckpoints(): void {
  if (isWatching) return;
  isWatching = true;
  runtime.events.on("checkpointSet", ({ workflowId, key }) => {
    tell({ type: "checkpointSeen", workflowId, key, timeMs: clockMs() });
  });
}

async function answer({ id, call, args }: NodeQuestion): Promise<void> {
  try {
    const method = calls[call] as (...args: readonly unknown[]) => unknown;
    send({ type: "answer", id, value: await method(...args) });
  } catch (error) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    send({ type: "failure", id, text });
  }
}

process.on("message", (question: NodeQuestion) => {
  answer(question).catch((error: unknown) => tell({ type: "wrong", text: String(error) }));
});
tell({ type: "open" });
