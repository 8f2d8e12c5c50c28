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

/** Resolves once this many runs have the status. */
async function until(status, count) {
  while ((await runtime.countRuns({ status })) < count)
    await new Promise((resolve) => setTimeout(resolve, 100));
}

const COMMANDS = {
  async start({ count, bytes, shape = "text" }) {
    const input = INPUTS[shape](bytes);
    for (let left = count; left > 0; left -= 1000) {
      const starts = Array(Math.min(left, 1000)).fill({ input });
      for (const { reason } of await runtime.startWorkflows(convert, starts))
        if (reason) throw reason;
    }
  },
  running: ({ count }) => until("running", count),
  leader: () => runtime.cluster.info().leaderNodeId,
  answer: () => answer(),
  completed: ({ count }) => until("completed", count),
};

for await (const line of createInterface(process.stdin)) {
  const { command, ...given } = JSON.parse(line);
  console.log((await COMMANDS[command](given)) ?? "done");
}
