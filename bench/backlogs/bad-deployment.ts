/**
 * `--bad-deployment N`: what the check of sleeping runs costs on one node in production, and when
 * it shows a deployment that renames a step. It is measured with N short histories, and with eight
 * histories of 48 MiB. Then all runs wake, to measure the heap of a blocked one.
 */
import { rmSync } from "node:fs";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setTimeout as delay } from "node:timers/promises";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import type { Figure } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import { heapBytes } from "./sleepers.ts";

const AT_ONCE = 1000;
const SAMPLE = 8;
const POLL_MS = 20;
const PAGE = "x".repeat(2 ** 19);

/** Number of functions that have reached their wait. */
let waiting = 0;

function open(dataDir: string, firstStep: string): Promise<WorkflowRuntime> {
  const plan = defineWorkflow({ name: "plan", version: 1 }, async (ctx, pages: number) => {
    for (let page = 0; page < pages; page += 1) await ctx.step("read", () => PAGE);
    await ctx.step(firstStep, () => {});
    waiting += 1;
    await ctx.waitForSignal("renew");
  });
  const options = { dataDir, idleEviction: "1s", logLevel: "silent" } as const;
  waiting = 0;
  return WorkflowRuntime.open({ ...options, workflows: [plan] });
}

async function until(isReached: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await isReached())) await delay(POLL_MS);
}

async function forEachRun(runs: number, call: (id: string) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < runs; from += AT_ONCE) {
    const length = Math.min(AT_ONCE, runs - from);
    await Promise.all(Array.from({ length }, (_, at) => call(`plan-${from + at}`)));
  }
}

async function measure(dataDir: string, runs: number, pages: number): Promise<Figure[]> {
  let runtime = await open(dataDir, "create");
  await forEachRun(runs, (workflowId) => runtime.startWorkflow("plan", pages, { workflowId }));
  await until(() => waiting >= runs);
  await delay(3000);
  await runtime.close();

  runtime = await open(dataDir, "create");
  // The check starts two seconds after the election.
  await delay(1500);
  const [pauses, cpuBefore] = [monitorEventLoopDelay({ resolution: 1 }), process.cpuUsage()];
  pauses.enable();
  await until(() => waiting >= Math.min(SAMPLE, runs));
  pauses.disable();
  const { user, system } = process.cpuUsage(cpuBefore);
  await runtime.close();

  runtime = await open(dataDir, "welcome");
  const [heapBefore, openedAt] = [heapBytes(), performance.now()];
  let blocked = 0;
  runtime.events.on("runBlocked", () => (blocked += 1));
  await until(() => blocked > 0);
  const shownMs = performance.now() - openedAt;
  await forEachRun(runs, (id) => runtime.getRun(id).signal("renew"));
  // A run of the sample is replayed again for its signal, and so is blocked a second time.
  await until(() => blocked >= runs);
  await delay(3000);
  const heapPerRun = (heapBytes() - heapBefore) / runs;
  await runtime.close();

  const workload = `bad deployment, ${runs} runs${pages > 0 ? " of 48 MiB" : ""}`;
  const rows = [
    ["check_cpu_ms", (user + system) / 1000, "ms"],
    ["check_longest_pause_ms", pauses.max / 1e6, "ms"],
    ["open_to_first_blocked_ms", shownMs, "ms"],
    ["heap_bytes_per_blocked_run", heapPerRun, "bytes"],
  ] as const;
  // The heap of a few runs is lost in the noise.
  const measured = rows.slice(0, runs > SAMPLE ? undefined : -1);
  return measured.map(([metric, value, unit]) => ({ workload, nodes: 1, metric, value, unit }));
}

/** Runs the benchmark and returns its figures. */
export async function measureBadDeployment(runs: number): Promise<Figure[]> {
  const directory = makeDirectory();
  try {
    const short = await measure(`${directory}/short`, runs, 0);
    return [...short, ...(await measure(`${directory}/long`, SAMPLE, 96))];
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
