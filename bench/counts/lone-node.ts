/**
 * One of three nodes that count the work of a lone run, in its own process. The Raft host has its
 * own thread, as it has by default, and a count is the sum of both threads.
 */
import { once } from "node:events";
import { writeSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import threads from "node:worker_threads";
import type { RuntimeOptions } from "raftwork";
import { leadsAll } from "./counter.ts";
import { type Count, channel, clockFile, takeCount } from "./lone-thread.ts";

/** A request of the parent. */
export type LoneRequest =
  /** Answers 1 if this node leads a cluster of `voters`, otherwise 0. */
  | { readonly type: "leads"; readonly voters: number }
  /** Answers with the node's {@link Count} since the last such request. */
  | { readonly type: "count" }
  /** `warmUp` makes the runs at once, and `work` one after the other. */
  | { readonly type: "work" | "warmUp"; readonly runs: number; readonly steps: number };

/** Clock time of a step, in ms: about that of an idle machine. */
const STEP_MS = 0.75;

/** Loads lone-thread.ts into the Raft host's thread, before the thread's own file. */
class CountedWorker extends threads.Worker {
  constructor(entry: URL, options: threads.WorkerOptions) {
    const [loader, prepare, own] = [
      import.meta.resolve("tsx/esm/api"),
      import.meta.resolve("./lone-thread.ts"),
      entry.href,
    ].map((url) => `import(${JSON.stringify(url)})`);
    const code = `${loader}.then((tsx) => tsx.register()).then(() => ${prepare}).then(() => ${own})`;
    super(code, { ...options, eval: true });
  }
}

Object.assign(threads, { Worker: CountedWorker });
syncBuiltinESMExports();
const { defineWorkflow, WorkflowRuntime } = await import("raftwork");

let workMs = 0;

function advanceClock(): void {
  workMs += STEP_MS;
  writeSync(clockFile, Float64Array.of(workMs), 0, Float64Array.BYTES_PER_ELEMENT, 0);
}

const counted = defineWorkflow({ name: "counted", version: 1 }, async (ctx, steps: number) => {
  let sum = 0;
  for (let step = 0; step < steps; step += 1) {
    sum += await ctx.step("s", () => {
      advanceClock();
      return step;
    });
  }
  return sum;
});

process.once("disconnect", () => process.kill(process.pid, "SIGKILL"));
const options = JSON.parse(process.argv[2] ?? "") as RuntimeOptions;
const runtime = await WorkflowRuntime.open({
  ...options,
  workflows: [counted],
  raftHost: "thread",
  // Polling lasts as long as the disk takes.
  busyPoll: false,
  logLevel: "error",
});

async function work(runs: number, steps: number): Promise<void> {
  for (let run = 0; run < runs; run += 1) {
    const sum = await runtime.runWorkflow(counted, steps);
    if (sum * 2 !== steps * (steps - 1)) throw new Error(`${steps} steps gave ${sum}`);
  }
}

async function count(): Promise<Count> {
  const answered = once(channel, "message");
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- not a window
  channel.postMessage(null);
  const main = await takeCount();
  const [{ data: host }] = (await answered) as [{ readonly data: Count }];
  return { bytes: main.bytes + host.bytes, calls: main.calls + host.calls };
}

async function answer(request: LoneRequest): Promise<Count | number> {
  if (request.type === "count") return count();
  if (request.type === "warmUp") {
    await Promise.all(Array.from({ length: request.runs }, () => work(1, request.steps)));
    return 0;
  }
  if (request.type === "leads") return Number(leadsAll(runtime, request.voters));
  await work(request.runs, request.steps);
  return 0;
}

process.on("message", (request: LoneRequest) => {
  // A failure is an unhandled rejection, which ends the process and with it the benchmark.
  void answer(request).then((value) => process.send?.(value));
});
process.send?.(0);
