// A node whose runs wait for a service that is down. It takes commands on stdin, and prints when
// each is done.
import { createInterface } from "node:readline";
import { defineWorkflow, WorkflowRuntime } from "raftwork";

const { url, ...options } = JSON.parse(process.argv[2]);

let answer;
const service = new Promise((resolve) => (answer = resolve));
let executions = 0;
const convert = defineWorkflow({ name: "convert", version: 1 }, async (ctx, input) => {
  executions += 1;
  return ctx.step("call", () => service.then(() => input.length));
});
const download = defineWorkflow({ name: "download", version: 1 }, async (ctx, bytes) => {
  executions += 1;
  const document = await ctx.step("download", () => "x".repeat(bytes));
  return ctx.step("call", () => service.then(() => document.length));
});
const split = defineWorkflow({ name: "split", version: 1 }, async (ctx, bytes) => {
  executions += 1;
  const parts = Array.from({ length: 20 }, (_, at) => `${at}`);
  return ctx.map("parts", parts, (own, part) => own.runChild(convert, part.padEnd(bytes, "x")));
});
const workflows = [convert, download, split];
const log = url && (await import("raftwork/postgres")).postgresLog({ url });
const runtime = await WorkflowRuntime.open({ ...options, log, workflows });

const INPUTS = {
  text: (bytes) => "x".repeat(bytes),
  rows: (bytes) => Array.from({ length: bytes / 25 }, (_, id) => ({ id, sku: `a${id}` })),
  points: (bytes) => Array.from({ length: bytes / 10 }, (_, at) => [100 + (at % 900), 500]),
  size: (bytes) => bytes,
};

const count = (status) => runtime.countRuns({ status }, { callTimeout: "5m" });

/** Resolves once this many runs are open. */
async function untilOpen(expected) {
  while ((await count("running")) !== expected)
    await new Promise((resolve) => setTimeout(resolve, 1000));
}

const COMMANDS = {
  async start({ count: total, bytes, shape = "text", workflow = "convert" }) {
    const input = INPUTS[shape](bytes);
    for (let left = total; left > 0; left -= 1000) {
      const starts = Array.from({ length: Math.min(left, 1000) }, () => ({ input }));
      for (const { reason } of await runtime.startWorkflows(workflow, starts))
        if (reason) throw reason;
    }
  },
  running: (given) => untilOpen(given.count),
  /**
   * Resolves once the node has stopped loading runs. It need not be idle then: V8 keeps collecting
   * garbage while a heap is close to its limit.
   */
  async resting() {
    for (let before = -1; executions > before;) {
      before = executions;
      await new Promise((resolve) => setTimeout(resolve, 3000));
    }
  },
  leader: () => runtime.cluster.info().leaderNodeId,
  answer: () => answer(),
  completed: () => untilOpen(0).then(() => count("completed")),
};

for await (const line of createInterface(process.stdin)) {
  const { command, ...given } = JSON.parse(line);
  console.log((await COMMANDS[command](given)) ?? "done");
}
