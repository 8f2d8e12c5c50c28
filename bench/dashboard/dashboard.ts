/**
 * `--dashboard N`: the longest time for which each request of the dashboard holds the main thread
 * of a node with N runs. A fifth of them have failed, a twentieth retry a step, and a twentieth
 * wait in a queue. A process of its own sends the requests. Checked: the causes cover all runs that
 * need attention, and the repair completes all runs of the largest.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { defineQueue, defineWorkflow, WorkflowRuntime } from "raftwork";
import { type BulkAnswer, type CausesAnswer, serve } from "raftwork/server";
import type { Figure } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import { watchMainThread } from "./page.ts";

const AT_ONCE = 2000;
const SCHEDULES = 200;
const CHILDREN = 1000;
const ONCE = { retry: { maximumAttempts: 1 } };
let isFixed = false;

/** Returns letters, because causes ignore digits. */
function wordOf(number: number): string {
  return `${number}`.replace(/\d/g, (digit) => "abcdefghij".charAt(Number(digit)));
}

const order = defineWorkflow({ name: "order", version: 1 }, async (ctx, number: number) =>
  ctx.step("charge", () => number),
);
const invoices = defineQueue({ name: "invoices", concurrency: 200 });
const invoice = defineWorkflow(
  { name: "invoice", version: 1, queue: invoices },
  async (ctx, number: number) => {
    const render = (): void => {
      if (number % 20 === 3) throw new Error(`unknown template ${wordOf(number)}`);
      if (!isFixed) throw new TypeError(`customer c_${number} has no "vatId"`);
    };
    await ctx.step("render", render, ONCE);
  },
);
const parcel = defineWorkflow({ name: "parcel", version: 1 }, async (ctx) => {
  // The third failure is followed by a wait of hours.
  const retry = { initialInterval: 1, backoffCoefficient: 3000, maximumInterval: "1d" } as const;
  await ctx.step("book", () => Promise.reject(new Error("503: the depot is closed")), { retry });
});
const letters = defineQueue({ name: "letters", concurrency: 1 });
const letter = defineWorkflow({ name: "letter", version: 1, queue: letters }, async (ctx) =>
  ctx.waitForSignal("sent"),
);
const batch = defineWorkflow({ name: "batch", version: 1 }, async (ctx) => {
  await Promise.all(Array.from({ length: CHILDREN }, (_, at) => ctx.runChild(order, at)));
});

/**
 * Sends the requests that it receives from its parent, and returns the responses that are small.
 */
const CLIENT = `process.on("message", async ({ url, body }) => {
  const init = body && { method: "POST", headers: { "content-type": "application/json" }, body };
  const response = await fetch(url, init);
  const text = await response.text();
  process.send({ ok: response.ok, text: /causes|bulk/.test(url) || !response.ok ? text : "null" });
});
process.send({});`;

const LIST = "/runs?limit=60&shape=true";

/** The reads of all pages, by name. */
function readsOf(runs: number): Record<string, string> {
  const period = `from=${Date.now() - 3_600_000}&to=${Date.now()}`;
  const last = runs - 1 - ((runs - 1) % 20);
  return {
    me: "/me",
    list: LIST,
    list_next_page: "/runs?limit=200&shape=true",
    list_attention: `${LIST}&needsLook=true`,
    list_running: `${LIST}&status=running`,
    list_failed: `${LIST}&status=failed,timedOut`,
    list_text_of_oldest: `${LIST}&q=c_6x`,
    list_text_of_error: `${LIST}&q=vatId`,
    list_attribute: `${LIST}&q=customer%3Dc_6x`,
    list_period: `${LIST}&status=failed,timedOut&${period}`,
    list_empty_period: `${LIST}&from=1&to=2`,
    counts: "/run-counts?by=status",
    counts_text: "/run-counts?by=status&q=c_6x",
    counts_text_attention: "/run-counts?needsLook=true&q=depot",
    counts_period: `/run-counts?by=status&${period}`,
    chart: "/run-chart",
    chart_text: "/run-chart?q=vatId",
    chart_period: `/run-chart?${period}`,
    run_failed: "/runs/run-0?valueBytesMax=0",
    run_parent: "/runs/batch?valueBytesMax=0",
    history: "/runs/batch/history?limit=1000&valueBytesMax=1024",
    approvals: "/approvals",
    workflows: "/workflows",
    queues: "/queues",
    queue_position: `/queues/letters?workflowId=run-${last - 15}`,
    schedules: "/schedules?limit=100&status=true",
    cluster: "/cluster",
    cluster_figures: "/cluster/figures",
  };
}

async function fill(runtime: WorkflowRuntime, runs: number): Promise<void> {
  const start = (number: number): Promise<unknown> => {
    const options = { workflowId: `run-${number}`, attributes: { customer: `c_${number}x` } };
    const kind = number % 20;
    if (kind < 4) return runtime.runWorkflow(invoice, number, options).catch(() => {});
    if (kind === 4) return runtime.startWorkflow(parcel, undefined, options);
    if (kind > 5) return runtime.runWorkflow(order, number, options);
    return runtime.startWorkflow(letter, undefined, { ...options, queueKey: `shop-${number}` });
  };
  for (let first = 0; first < runs; first += AT_ONCE) {
    const length = Math.min(AT_ONCE, runs - first);
    await Promise.all(Array.from({ length }, (_, at) => start(first + at)));
  }
  await runtime.runWorkflow(batch, undefined, { workflowId: "batch" });
  const schedule = (_: unknown, at: number): Promise<unknown> =>
    runtime.schedule(order, { scheduleId: `schedule-${at}`, cron: "30 2 1 7 *", input: at });
  await Promise.all(Array.from({ length: SCHEDULES }, schedule));
  while ((await runtime.countNeedsLook()).retrying < Math.floor(runs / 20)) await delay(100);
}

/** Runs the benchmark and returns its figures. */
export async function measureDashboard(runs: number): Promise<Figure[]> {
  const dataDir = makeDirectory();
  const client = spawn(process.execPath, ["--eval", CLIENT], {
    stdio: ["ignore", "inherit", "inherit", "ipc"],
  });
  try {
    await once(client, "message");
    const workflows = [order, invoice, parcel, letter, batch];
    const options = { dataDir, workflows, retention: { runs: 2 * runs + CHILDREN } };
    isFixed = false;
    {
      await using writer = await WorkflowRuntime.open({ ...options, logLevel: "silent" });
      await fill(writer, runs);
    }
    // Opened again, so that the runs are on disk and the server has not seen them.
    await using runtime = await WorkflowRuntime.open({ ...options, logLevel: "silent" });
    const { url } = await serve(runtime, { port: 0, auth: { anonymous: "admin" } });
    const send = async <T>(path: string, body?: object): Promise<T> => {
      client.send({ url: `${url}api/v1${path}`, body: JSON.stringify(body) });
      const [{ ok, text }] = (await once(client, "message")) as [{ ok: boolean; text: string }];
      if (!ok) throw new Error(`${path}: ${text}`);
      return JSON.parse(text) as T;
    };
    return await measure(runtime, { runs, send });
  } finally {
    client.kill();
    rmSync(dataDir, { recursive: true, force: true });
  }
}

interface Requests {
  readonly runs: number;
  readonly send: <T>(path: string, body?: object) => Promise<T>;
}

async function measure(runtime: WorkflowRuntime, { runs, send }: Requests): Promise<Figure[]> {
  const figures: Figure[] = [];
  const add = (metric: string, value: number): void => {
    figures.push({ workload: `dashboard ${runs}`, nodes: 1, metric, value, unit: "ms" });
  };
  const timed = async <T>(name: string, request: () => Promise<T>): Promise<T> => {
    const stop = watchMainThread();
    const from = performance.now();
    const answer = await request();
    add(`${name}_total`, performance.now() - from);
    await delay(5);
    const { wallMs, cpuMs } = stop();
    add(`${name}_held`, wallMs);
    add(`${name}_held_cpu`, cpuMs);
    return answer;
  };
  // The node first resumes its open runs, which is not the dashboard's work.
  while (await isBusy()) await delay(100);
  // Nor is the garbage of the node that wrote the runs in this process.
  setFlagsFromString("--expose-gc");
  (runInNewContext("gc") as () => void)();
  await delay(1000);
  for (const [name, path] of Object.entries(readsOf(runs))) await timed(name, () => send(path));
  const { causes } = await timed("causes", () => send<CausesAnswer>("/causes"));
  const covered = causes.reduce((sum, { count }) => sum + count, 0);
  const { all } = await runtime.countNeedsLook();
  if (covered !== all) throw new Error(`Expected causes for ${all} runs, got ${covered}`);
  await runtime.runWorkflow(order, 1);
  await timed("causes_after_a_change", () => send("/causes"));
  const cause = causes[0]?.id;
  await timed("list_cause", () => send(`${LIST}&cause=${cause}`));
  isFixed = true;
  await timed("repair", async () => {
    let bulk = await send<BulkAnswer | undefined>("/bulk", { filter: { cause }, do: "fork" });
    while (bulk !== undefined && (!bulk.isOver || bulk.running > 0)) {
      await delay(700);
      [bulk] = (await send<CausesAnswer>("/causes")).bulk;
      await send(LIST);
    }
    if (bulk?.completed !== causes[0]?.count) throw new Error(JSON.stringify(bulk));
  });
  for (const suffix of ["held", "held_cpu"]) {
    const values = figures.filter(({ metric }) => metric.endsWith(suffix)).map((one) => one.value);
    add(`longest_${suffix}`, Math.max(...values));
  }
  return figures;
}

/** True if this process has used more than a tenth of a processor during one second. */
async function isBusy(): Promise<boolean> {
  const before = process.cpuUsage();
  await delay(1000);
  return process.cpuUsage(before).user > 100_000;
}
