/**
 * `--growth`: processor time of the main thread for each item of a run, at a usual size and at ten
 * times that (growth-shapes.ts).
 *
 * `cached` is the live run up to its last item. `evicted` is the signal that ends the run after its
 * eviction, and so replays it. Checked: the result of each run, live and replayed.
 *
 * Anything that slows the small runs would hide growth. So they come last, when the code is
 * compiled, and the cost of a run with one item is subtracted at both sizes.
 */
import { rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type WorkflowRun, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { type Figure, threadCpuMs } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import { CHILDREN, SHAPES, type Shape, sums } from "./growth-shapes.ts";

const FACTOR = 10;
const RATIO_MAX = 2;
const RUNS = { warmUp: 2, small: 4, single: 8 };
const IDLE_EVICTION_MS = 200;
const EVICTION_CHECKS_MAX = 600;
const PHASES = ["cached", "evicted"] as const;

/** Mean processor time of a run, in ms. */
type Cost = Record<(typeof PHASES)[number], number>;

/** Runs the shapes whose names start with one of `prefixes`. `size` replaces their usual sizes. */
export async function measureGrowth(prefixes: readonly string[], size?: number): Promise<Figure[]> {
  const names = Object.keys(SHAPES);
  const unknown = prefixes.find((prefix) => !names.some((name) => name.startsWith(prefix)));
  if (unknown !== undefined)
    throw new Error(`Expected --shapes to be among ${names.join(", ")}, got ${unknown}`);
  const figures: Figure[] = [];
  for (const [name, shape] of Object.entries(SHAPES)) {
    if (!prefixes.some((prefix) => name.startsWith(prefix))) continue;
    const measure = (): Promise<Figure[]> =>
      measureShape(name, { ...shape, size: size ?? shape.size });
    const rounds = [await measure()];
    // One garbage collection can double a short run, so a high ratio is the median of three rounds.
    if (rounds.flat().some(({ value, max = Infinity }) => value > max))
      rounds.push(await measure(), await measure());
    rounds.sort((one, other) => highestRatio(one) - highestRatio(other));
    figures.push(...(rounds[rounds.length >> 1] ?? []));
  }
  return figures;
}

function highestRatio(figures: readonly Figure[]): number {
  return Math.max(...figures.filter(({ unit }) => unit === "x").map(({ value }) => value));
}

async function measureShape(name: string, shape: Shape): Promise<Figure[]> {
  const { size } = shape;
  const [, large] = await measureBatches(name, shape, [
    { size, runs: RUNS.warmUp },
    { size: size * FACTOR, runs: 1 },
  ]);
  const [, single, small] = await measureBatches(name, shape, [
    { size, runs: 1 },
    { size: 1, runs: RUNS.single },
    { size, runs: RUNS.small },
  ]);
  return (shape.hasReplay === false ? PHASES.slice(0, 1) : PHASES).flatMap((phase) => {
    const each = (cost: Cost | undefined, items: number): number =>
      (((cost?.[phase] ?? Number.NaN) - (single?.[phase] ?? Number.NaN)) * 1000) / (items - 1);
    const [usual, grown] = [each(small, size), each(large, size * FACTOR)];
    const figure = (metric: number | string, value: number, unit: string): Figure => {
      return { workload: "growth", nodes: 1, metric: `${name}_${phase}_${metric}`, value, unit };
    };
    return [
      figure(size, usual, "us"),
      figure(size * FACTOR, grown, "us"),
      { ...figure("ratio", grown / usual, "x"), max: RATIO_MAX },
    ];
  });
}

/** Executes the batches on a new node, one run at a time, and returns the cost of each. */
async function measureBatches(
  name: string,
  shape: Shape,
  batches: readonly { readonly size: number; readonly runs: number }[],
): Promise<Cost[]> {
  const dataDir = makeDirectory();
  try {
    await using runtime = await WorkflowRuntime.open({
      dataDir,
      workflows: [shape.workflow, ...CHILDREN],
      idleEviction: IDLE_EVICTION_MS,
      callTimeout: "5m",
      busyPoll: false,
      logLevel: "error",
    });
    const waiting = [];
    for (const { size, runs } of batches) {
      const startedAt = cpuMs();
      const started: WorkflowRun[] = [];
      while (started.length < runs) {
        const live = new Promise<number>((resolve) => (sums.report = resolve));
        const run = await runtime.startWorkflow(shape.workflow.name, shape.input?.(size) ?? size);
        await shape.send?.(run, size, runtime);
        expectSum(name, size, await Promise.race([live, run.waitForCompletion()]));
        started.push(run);
      }
      waiting.push({ size, started, cached: (cpuMs() - startedAt) / runs });
    }
    await untilEvicted(name, runtime);
    const costs: Cost[] = [];
    for (const { size, started, cached } of waiting) {
      const startedAt = cpuMs();
      for (const run of started) {
        let replayed: number | undefined;
        sums.report = (sum) => (replayed = sum);
        await run.signal("end");
        await run.waitForCompletion();
        expectSum(`the replay of ${name}`, size, replayed);
      }
      costs.push({ cached, evicted: (cpuMs() - startedAt) / started.length });
    }
    return costs;
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

async function untilEvicted(name: string, runtime: WorkflowRuntime): Promise<void> {
  await using server = await serve(runtime, { port: 0, auth: { anonymous: "admin" } });
  for (let check = 0; check < EVICTION_CHECKS_MAX; check += 1) {
    await delay(IDLE_EVICTION_MS / 2);
    const metrics = await (await fetch(new URL("/metrics", server.url))).text();
    if (/^raftwork_runs_resident\S* 0$/m.test(metrics)) return;
  }
  throw new Error(`Expected the runs of ${name} to be evicted, got some that stay cached`);
}

function expectSum(name: string, size: number, sum: unknown): void {
  const expected = (size * (size + 1)) / 2;
  if (sum !== expected) throw new Error(`Expected ${expected} from ${name}, got ${String(sum)}`);
}

/**
 * Falls back to the whole process. On Linux, `cpuUsage` also brings the thread's figure up to date.
 */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return threadCpuMs() || (user + system) / 1000;
}
