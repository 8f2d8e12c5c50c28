/**
 * `--search N`: the longest time for which the main thread of a node with N runs is held by each kind of request of the run list and the
 * queues page. A process of its own sends them. Checked: each search finds as many runs as its count says, and as there are.
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { promisify } from "node:util";
import { defineQueue, defineWorkflow, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import type { Figure } from "./figures.ts";
import { makeDirectory } from "./node.ts";
import { watchMainThread } from "./page.ts";

const AT_ONCE = 1000;

const order = defineWorkflow({ name: "order", version: 1 }, async (_ctx, number: number) => {
  if (number % 10 === 1) throw new Error(`card ${number} was declined`);
});
const queue = defineQueue({ name: "letters", concurrency: 1 });
const letter = defineWorkflow({ name: "letter", version: 1, queue }, async () => {});

/** Sends the requests of ui/runs/run-list.ts for a query, or one request for a path. Prints the number of runs found. */
const CLIENT = `
const [, url, query] = process.argv;
const read = async (path) => {
  const response = await fetch(url + "api/v1" + path);
  if (!response.ok) throw new Error(await response.text());
  return response.json();
};
if (query.startsWith("/")) {
  const { position, queues } = await read(query);
  console.log(position ?? queues[0].waiting);
} else {
  const list = async () => {
    let [listed, cursor] = [0, ""];
    while (cursor !== null && listed < 60) {
      const page = await read("/runs?shape=true&limit=200&" + query + (cursor && "&cursor=" + cursor));
      [listed, cursor] = [listed + page.runs.length, page.nextCursor];
    }
    return listed;
  };
  const [listed, { groups }] = await Promise.all([list(), read("/run-counts?by=status&" + query)]);
  await read("/run-counts?needsLook=true&" + query);
  const count = Object.values(groups).reduce((sum, one) => sum + one, 0);
  if (Math.min(listed, 60) !== Math.min(count, 60)) throw new Error("Listed " + listed + " of " + count);
  console.log(count);
}
`;

/** Of every ten runs, one fails, three wait in a paused queue, and six complete. */
async function fill(runtime: WorkflowRuntime, runs: number): Promise<void> {
  await runtime.getQueue(queue.name).pause();
  const start = async (number: number): Promise<void> => {
    const attributes = { customer: `c_${number}_x`, total: number };
    const options = { workflowId: `run-${number}`, attributes };
    if (number % 10 >= 7) {
      await runtime.startWorkflow(letter, undefined, { ...options, queueKey: `${number}` });
    } else await runtime.runWorkflow(order, number, options).catch(() => {});
  };
  for (let first = 0; first < runs; first += AT_ONCE) {
    await Promise.all(Array.from({ length: AT_ONCE }, (_, at) => start(first + at)));
  }
}

/** Runs the benchmark and returns its figures. The size is rounded up to thousands. */
export async function measureSearch(size: number): Promise<Figure[]> {
  const runs = Math.ceil(size / AT_ONCE) * AT_ONCE;
  const dataDir = makeDirectory();
  const options = { dataDir, workflows: [order, letter], logLevel: "silent" } as const;
  const searches: Record<string, readonly [query: string, found: number]> = {
    all: ["", runs],
    oldest_by_text: ["q=C_0_X", 1],
    errors: ["q=declined", runs / 10],
    running_by_text: ["q=nothing&status=running", 0],
    range: [`q=total<${runs / 5}`, runs / 5],
    period: [`from=${Date.now() + 86_400_000}`, 0],
    queues: ["/queues", (runs / 10) * 3],
    position: [`/queues/letters?workflowId=run-${runs - 1}`, (runs / 10) * 3],
  };
  try {
    {
      await using writer = await WorkflowRuntime.open(options);
      await fill(writer, runs);
    }
    await using runtime = await WorkflowRuntime.open(options);
    const { url } = await serve(runtime, { port: 0 });
    const figures: Figure[] = [];
    for (const [name, [query, found]] of Object.entries(searches)) {
      const stop = watchMainThread();
      const from = performance.now();
      const args = ["--input-type=module", "--eval", CLIENT, url, query];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      const { wallMs, cpuMs } = stop();
      if (Number(stdout) !== found) throw new Error(`Expected ${found} for ${name}, got ${stdout}`);
      const times = { held_max: wallMs, held_cpu_max: cpuMs, total: performance.now() - from };
      for (const [metric, value] of Object.entries(times)) {
        const workload = `search ${runs}`;
        figures.push({ workload, nodes: 1, metric: `${name}_${metric}`, value, unit: "ms" });
      }
    }
    return figures;
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}
