/** One node of `--large-burst`, in its own process. It does what its parent asks for. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { defineWorkflow, type Logger, type RuntimeOptions, WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";

/** The argument of the process. */
export interface BurstNodeOptions {
  readonly runtime: RuntimeOptions;
  readonly valueBytes: number;
  readonly postgres?: { readonly url: string; readonly schema: string } | undefined;
}

const { valueBytes, postgres, ...options } = JSON.parse(process.argv[2] ?? "") as BurstNodeOptions;
// Random, so that nothing compresses it.
const value = randomBytes(valueBytes).toString("base64").slice(0, valueBytes);
const counts = {
  executions: 0,
  warnings: 0,
  largeRefused: 0,
  smallRefused: 0,
  smallTimedOut: 0,
  slowestSmallMs: 0,
};

const ofResult = defineWorkflow({ name: "result", version: 1 }, async (ctx) => {
  const { length } = await ctx.step("load", () => {
    counts.executions += 1;
    return value;
  });
  return length;
});
const measured = (length: number): number => {
  counts.executions += 1;
  return length;
};
const ofInput = defineWorkflow({ name: "input", version: 1 }, async (ctx, { length }: string) =>
  ctx.step("measure", () => measured(length)),
);
const ofSignal = defineWorkflow({ name: "signal", version: 1 }, async (ctx) => {
  const { length } = await ctx.waitForSignal<string>("value");
  return ctx.step("measure", () => measured(length));
});
const small = defineWorkflow({ name: "small", version: 1 }, async (ctx) =>
  ctx.step("one", () => 1),
);

function warn(fields: object, message?: string): void {
  counts.warnings += 1;
  console.error(options.runtime.nodeId, message, JSON.stringify(fields).slice(0, 200));
}
const logger: Logger = { debug() {}, info() {}, warn, error: warn, child: () => logger };

process.once("disconnect", () => process.exit(1));
const runtime = await WorkflowRuntime.open({
  ...options.runtime,
  ...(postgres && { log: postgresLog(postgres) }),
  workflows: [ofResult, ofInput, ofSignal, small],
  logger,
});

let arrival = Promise.resolve();

/** Repeats a large call until the leader has capacity for it, as an application would. */
async function accepted<T>(call: () => Promise<T>): Promise<T> {
  for (let spreadMs = 4000; ; spreadMs = Math.min(2 * spreadMs, 30_000)) {
    // Requests arrive in separate iterations of the event loop. A hundred values would block one
    // for seconds.
    await (arrival = arrival.then(() => delay(1)));
    try {
      return await call();
    } catch (error) {
      if ((error as { retryable?: boolean }).retryable !== true) throw error;
      counts.largeRefused += 1;
      await delay(1000 + spreadMs * Math.random());
    }
  }
}

const STARTS = {
  results: (workflowId: string) => runtime.startWorkflow(ofResult, undefined, { workflowId }),
  inputs: (workflowId: string) =>
    accepted(() => runtime.startWorkflow(ofInput, value, { workflowId })),
  signals: async (workflowId: string) => {
    const run = await runtime.startWorkflow(ofSignal, undefined, { workflowId });
    await accepted(() => run.signal("value", value, { signalId: "value" }));
    return run;
  },
};

let isOver = false;

const REQUESTS = {
  state: () => {
    const { term, leaderNodeId, members } = runtime.cluster.info();
    const ready = members.filter(({ role, isConnected }) => role === "voter" && isConnected).length;
    return { ...counts, term, leaderNodeId, ready, peakKib: process.resourceUsage().maxRSS };
  },
  /** Starts all runs at once, and waits for their results. */
  large: async ({ of, runs }: { of: keyof typeof STARTS; runs: number }) => {
    const ends = Array.from({ length: runs }, async (_, at) => {
      const run = await STARTS[of](`large-${at}`);
      const length = await run.waitForCompletion();
      if (length !== valueBytes) throw new Error(`Expected ${valueBytes}, got ${length}`);
    });
    await Promise.all(ends);
  },
  /** Runs one small run after another until `stop`. */
  small: async () => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- `stop` sets it
    while (!isOver) {
      const from = performance.now();
      await runtime.runWorkflow(small).catch(({ code }: { code?: string }) => {
        counts[code === "ERR_OUTCOME_UNKNOWN" ? "smallTimedOut" : "smallRefused"] += 1;
      });
      counts.slowestSmallMs = Math.max(counts.slowestSmallMs, performance.now() - from);
      await delay(10);
    }
  },
  stop: () => void (isOver = true),
  /** Returns the number of large runs that have completed, once this node has caught up. */
  count: () => accepted(() => runtime.countRuns({ workflowName: "result", status: "completed" })),
};

/** The requests of the parent. */
export type BurstRequests = typeof REQUESTS;

process.on("message", ({ id, name, input }: { id: number; name: "large"; input: never }) => {
  void Promise.resolve(REQUESTS[name](input)).then((answer) => process.send?.({ id, answer }));
});
process.send?.({ id: 0 });
