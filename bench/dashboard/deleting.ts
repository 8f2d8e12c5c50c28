/**
 * `--deleting N`: the longest time for which the main thread is held while N failed runs are
 * deleted: by `forEachRun`, as the runs of a cause, and as the children of one run. Checked: no run
 * is left.
 */
import { setTimeout as delay } from "node:timers/promises";
import { defineWorkflow, type WorkflowRuntime } from "raftwork";
import { type BulkAnswer, type CausesAnswer, serve } from "raftwork/server";
import type { Figure } from "../figures.ts";
import { withNode } from "../node.ts";
import { watchMainThread } from "./page.ts";

const AT_ONCE = 500;
const POLL_MS = 250;

const parse = defineWorkflow({ name: "parse", version: 1 }, async (ctx, at: number) => {
  await ctx.step("fetch", (step) => step.stream("log").write(`file ${at}`));
  throw new Error("not a PDF");
});
const folder = defineWorkflow({ name: "folder", version: 1 }, async (ctx, files: number) => {
  await inBatches(files, (at) => ctx.runChild(parse, at));
});

async function inBatches(count: number, run: (at: number) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += AT_ONCE) {
    const length = Math.min(AT_ONCE, count - from);
    await Promise.allSettled(Array.from({ length }, (_, at) => run(from + at)));
  }
}

async function deleteCause(url: string): Promise<void> {
  const request = async <T>(path: string, body?: object): Promise<T> => {
    const headers = { "content-type": "application/json" };
    const post = body && { method: "POST", headers, body: JSON.stringify(body) };
    return (await (await fetch(`${url}api/v1${path}`, post)).json()) as T;
  };
  const { causes } = await request<CausesAnswer>("/causes");
  let bulk = await request<BulkAnswer>("/bulk", { filter: { cause: causes[0]?.id }, do: "delete" });
  while (!bulk.isOver) bulk = await delay(POLL_MS).then(() => request(`/bulk/${bulk.id}`));
}

async function measure(runtime: WorkflowRuntime, runs: number): Promise<Figure[]> {
  runtime.registerWorkflow(parse);
  runtime.registerWorkflow(folder);
  const { url } = await serve(runtime, { port: 0, auth: { anonymous: "admin" } });
  // The first call of fetch loads its module, which is not the node's work.
  await fetch(url);
  const fail = () =>
    inBatches(runs, (at) => runtime.runWorkflow(parse, at, { attributes: { file: at } }));
  const ways = {
    for_each: [fail, () => runtime.forEachRun({}, (run) => run.delete())],
    cause: [fail, () => deleteCause(url)],
    children: [
      () => runtime.runWorkflow(folder, runs, { workflowId: "folder" }),
      () => runtime.getRun("folder").delete({ children: true }),
    ],
  } as const;
  const figures: Figure[] = [];
  for (const [name, [fill, remove]] of Object.entries(ways)) {
    await fill();
    const before = await runtime.countRuns({ status: "failed" });
    const stop = watchMainThread();
    await remove();
    const { cpuMs: value } = stop();
    const left = await runtime.countRuns({});
    if (before !== runs || left > 0)
      throw new Error(`Expected ${runs} runs and then none, got ${before} and ${left}`);
    const metric = `${name}_held_cpu_max`;
    figures.push({ workload: `deleting ${runs}`, nodes: 1, metric, value, unit: "ms" });
  }
  return figures;
}

/** Runs the benchmark and returns its figures. */
export function measureDeleting(runs: number): Promise<Figure[]> {
  const options = { logLevel: "silent", historyEventsMax: 2 * runs + 1000 } as const;
  return withNode(({ runtime }) => measure(runtime, runs), options);
}
