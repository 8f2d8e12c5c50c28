/**
 * `--graph-page N`: the longest time for which the main threads of a node and of Chromium are held
 * while the dashboard opens a graph with N executions and a state of 50 bytes for each, and then
 * shows the state after one of the last. Checked: both states are shown.
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { defineGraph, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import type { Figure } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import { watchMainThread } from "./page.ts";

interface State {
  readonly pages: readonly object[];
  readonly read: number;
}

/**
 * Executions that see the large state. Each gets a copy of it, so more would only slow the set-up
 * down.
 */
const LATE = 50;

/** Returns a graph with `executions` executions of `read`. */
function graphOf(executions: number) {
  const pages = Array.from({ length: executions }, (_, at) => ({
    id: 100_000 + at,
    name: "one page",
    isBlank: false,
  }));
  const reads = (length: number) =>
    Array.from({ length }, (_, config) => ({ nodeName: "read" as const, config }));
  return defineGraph<State, { split: void; read: number; grow: void; review: void }>({
    name: "scan",
    version: 1,
    start: "split",
    reducers: { read: (all, more) => all + more },
    nodes: {
      // The review keeps the graph from continuing as new, so that one run has all executions.
      split: (ctx) => ({
        nextNodes: [ctx.next("review"), ctx.next("grow"), ...reads(executions - LATE)],
      }),
      read: { concurrency: 100, execute: () => ({ update: { read: 1 } }) },
      grow: {
        canStart: ({ read }) => read === executions - LATE,
        execute: () => ({ update: { pages }, nextNodes: reads(LATE) }),
      },
      review: { flow: async (ctx) => ({ data: await ctx.waitForSignal("verdict") }) },
    },
  });
}

/**
 * Drives the browser from a process of its own, and prints the longest task of the page. A trace
 * has its processor time too.
 */
const VISIT = `
const { openBrowser } = await import("./test/ui/support/browser.ts");
const [url, executions] = process.argv.slice(1);
const browser = await openBrowser();
const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
page.setDefaultTimeout(120_000);
await browser.startTracing(page, { categories: ["disabled-by-default-devtools.timeline"] });
const shows = (selector, text) =>
  page.waitForFunction(([one, part]) => document.querySelector(one)?.textContent.includes(part), [selector, text], { polling: 200 });
await page.goto(url + "?run=large");
await shows(".state", "read" + executions);
await shows(".history header", (Number(executions) + 3).toLocaleString("en") + " events");
await page.evaluate(() => document.querySelector(".state summary")?.click());
await page.evaluate((top) => document.querySelector(".events").scrollTo({ top }), executions * 26);
await page.waitForFunction((top) => parseInt(document.querySelector(".events li").style.top) >= top - 1500, executions * 26);
await page.evaluate(() => document.querySelector(".events li:nth-child(5) button").click());
await page.waitForFunction(() => document.querySelector(".state .changed, .state .problem"), null, { polling: 200 });
const state = await page.evaluate(() => document.querySelector(".state").textContent);
if (!state.includes("changed read")) throw new Error(state);
const { traceEvents } = JSON.parse((await browser.stopTracing()).toString());
await browser.close();
const mains = new Set(traceEvents.filter(({ args }) => args?.name === "CrRendererMain").map(({ pid, tid }) => pid + " " + tid));
const tasks = traceEvents.filter(({ name, pid, tid }) => name === "RunTask" && mains.has(pid + " " + tid));
if (tasks.length === 0) throw new Error("Expected tasks in the trace");
const longest = (field) => tasks.reduce((max, task) => Math.max(max, task[field] ?? 0), 0) / 1000;
console.log(JSON.stringify({ wallMs: longest("dur"), cpuMs: longest("tdur") }));
`;

/** Runs the benchmark and returns its figures. */
export async function measureGraphPage(executions: number): Promise<Figure[]> {
  const dataDir = makeDirectory();
  const scan = graphOf(executions);
  const options = { dataDir, workflows: [scan], logLevel: "silent", callTimeout: "5m" } as const;
  try {
    {
      await using writer = await WorkflowRuntime.open(options);
      const run = await writer.startWorkflow(
        scan,
        { initialState: { pages: [], read: 0 } },
        { workflowId: "large" },
      );
      for await (const { index } of run.history({ follow: true }))
        if (index > executions + 1) break;
    }
    await using runtime = await WorkflowRuntime.open(options);
    const { url } = await serve(runtime, { port: 0, auth: { anonymous: "admin" } });
    const stop = watchMainThread();
    const args = ["--import", "tsx", "--input-type=module", "--eval", VISIT, url, `${executions}`];
    const cwd = fileURLToPath(new URL("../..", import.meta.url));
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd });
    const held = { node: stop(), browser: JSON.parse(stdout) as ReturnType<typeof stop> };
    const figure = { workload: `graph-page ${executions}`, nodes: 1, unit: "ms" };
    return Object.entries(held).flatMap(([name, { wallMs, cpuMs }]) => [
      { ...figure, metric: `${name}_held_max`, value: wallMs },
      { ...figure, metric: `${name}_held_cpu_max`, value: cpuMs },
    ]);
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}
