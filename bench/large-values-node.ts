/** One node of `--large-values`, in its own process. The leader runs what its parent asks for. */
import { randomBytes } from "node:crypto";
import { on } from "node:events";
import { defineWorkflow, type RuntimeOptions, WorkflowRuntime } from "raftwork";

/** The result of a step. Its size is that of the string, the bytes, or the objects as JSON. */
export interface LargeValue {
  readonly type: "string" | "buffer" | "objects";
  readonly megabytes: number;
}

/** The state of a node after it has done what was asked. */
export interface LargeAnswer {
  readonly isLeader: boolean;
  readonly cpuMs: number;
}

const MAKERS = {
  string: (bytes: number) => randomBytes(bytes / 2).toString("hex"),
  buffer: (bytes: number) => randomBytes(bytes),
  // Each is 100 bytes as JSON.
  objects: (bytes: number) =>
    Array.from({ length: bytes / 100 }, (_, at) => ({
      id: 1_000_000 + at,
      customer: `customer-${1_000_000 + at}`,
      email: `${1_000_000 + at}@example.com`,
      total: 19.95,
      paid: true,
    })),
};

let result: { readonly length: number } = "";
const large = defineWorkflow({ name: "large", version: 1 }, async (ctx) => {
  const { length } = await ctx.step("load", () => result);
  return length;
});

process.once("disconnect", () => process.exit(1));
const options = JSON.parse(process.argv[2] ?? "") as RuntimeOptions;
const runtime = await WorkflowRuntime.open({ ...options, workflows: [large], logLevel: "error" });
await runtime.runWorkflow(large);

function answer(): void {
  const { user, system } = process.cpuUsage();
  process.send?.({ isLeader: isLeader(), cpuMs: (user + system) / 1000 } satisfies LargeAnswer);
}

function isLeader(): boolean {
  return runtime.cluster.info().leaderNodeId === options.nodeId;
}

answer();
let madeType = "";
for await (const [question] of on(process, "message")) {
  const { value, runs } = question as { readonly value: LargeValue; readonly runs: number };
  // Every node has the value, because any of them may run the step.
  if (madeType !== value.type) result = MAKERS[value.type](value.megabytes * 1_000_000);
  madeType = value.type;
  for (let left = isLeader() ? runs : 0; left > 0; left -= 1) {
    const length = await runtime.runWorkflow(large);
    if (length !== result.length) throw new Error(`Expected ${result.length}, got ${length}`);
  }
  answer();
}
