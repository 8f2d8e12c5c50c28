// A node whose runs wait for a service that is down. It takes commands on stdin, and prints when each is done.
import { createInterface } from "node:readline";
import { defineWorkflow, WorkflowRuntime } from "raftwork";

const { url, ...options } = JSON.parse(process.argv[2]);

let answer;
const service = new Promise((resolve) => (answer = resolve));
const convert = defineWorkflow({ name: "convert", version: 1 }, async (ctx, input) =>
  ctx.step("call", () => service.then(() => input.length)),
);
const log = url && (await import("raftwork/postgres")).postgresLog({ url });
const runtime = await WorkflowRuntime.open({ ...options, log, workflows: [convert] });

const INPUTS = {
  text: (bytes) => "x".repeat(bytes),
  rows: (bytes) => Array.from({ length: bytes / 25 }, (_, id) => ({ id, sku: `a${id}` })),
};

const count = (status) => runtime.countRuns({ status }, { callTimeout: "5m" });

/** Resolves once this many runs are open. */
async function untilOpen(expected) {
  while ((await count("running")) !== expected)
    await new Promise((resolve) => setTimeout(resolve, 1000));
}

const COMMANDS = {
  async start({ count: total, bytes, shape = "text" }) {
    const input = INPUTS[shape](bytes);
    for (let left = total; left > 0; left -= 1000) {
      const starts = Array.from({ length: Math.min(left, 1000) }, () => ({ input }));
      for (const { reason } of await runtime.startWorkflows(convert, starts))
        if (reason) throw reason;
    }
  },
  running: (given) => untilOpen(given.count),
  leader: () => runtime.cluster.info().leaderNodeId,
  answer: () => answer(),
  completed: () => untilOpen(0).then(() => count("completed")),
};

for await (const line of createInterface(process.stdin)) {
  const { command, ...given } = JSON.parse(line);
  console.log((await COMMANDS[command](given)) ?? "done");
}
