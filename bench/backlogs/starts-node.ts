/**
 * The node of the benchmark of bulk starts, in its own process. It answers each message of its
 * parent with its figures.
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as delay } from "node:timers/promises";
import { defineQueue, defineWorkflow, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { mails } from "./starts.ts";

let done = 0;
const job = defineWorkflow({ name: "job", version: 1 }, async (ctx, _mail: object) => {
  await ctx.step("send", () => void (done += 1));
});
const queue = defineQueue({ name: "paused", concurrency: 1 });
const queued = defineWorkflow({ name: "queued", version: 1, queue }, async () => {});

process.once("disconnect", () => process.exit());
const dataDir = process.argv[2] ?? "";
const runtime = await WorkflowRuntime.open({
  dataDir,
  workflows: [job, queued],
  logLevel: "error",
});
await runtime.getQueue("paused").pause();
const { url } = await serve(runtime, { port: 0, auth: { anonymous: "admin" } });

async function startJobs(count: number): Promise<object> {
  const starts = mails(count);
  const loop = monitorEventLoopDelay();
  let heapBytes = 0;
  setInterval(() => (heapBytes = Math.max(heapBytes, process.memoryUsage().heapUsed)), 20);
  loop.enable();
  await delay(50);
  const from = performance.now();
  const results = await runtime.startWorkflows(job, starts);
  const ms = performance.now() - from;
  const started = results.filter(({ status }) => status === "fulfilled").length;
  while ((await runtime.countRuns({ status: "running" })) > 0) await delay(50);
  const residentBytes = process.resourceUsage().maxRSS * 1024;
  return { started, done, ms, blockMs: loop.max / 1e6, heapBytes, residentBytes };
}

process.on("message", (count: number) => {
  if (count === 0) process.send?.(process.cpuUsage());
  else void startJobs(count).then((figures) => process.send?.(figures));
});
process.send?.(url);
