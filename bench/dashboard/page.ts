/**
 * `--page N`: the longest time for which the main thread of a node is held while the page opens a
 * run of N MiB. A process of its own sends the requests of the page. Checked: it receives every
 * event, and the last value whole.
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { promisify } from "node:util";
import { defineWorkflow, signal, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { type Figure, threadCpuMs } from "../figures.ts";
import { makeDirectory } from "../node.ts";

const MIB = 1024 * 1024;

interface Plan {
  readonly count: number;
  readonly valueBytes: number;
  readonly kind: "results" | "variables" | "running";
}

/** Objects, which cost more to decode than one string. About 50 bytes each. */
function valueOf(bytes: number): object[] {
  const length = Math.floor(bytes / 50);
  return Array.from({ length }, (_, at) => ({ id: 100_000 + at, name: "an item", inStock: false }));
}

const large = defineWorkflow(
  { name: "large", version: 1, signals: { end: signal() } },
  async (ctx, { count, valueBytes, kind }: Plan) => {
    const atOnce = valueBytes < 10_000 ? 100 : 1;
    for (let done = 0; done < count; done += atOnce) {
      if (kind === "variables") await ctx.replicatedVar(`v${done}`, valueOf(valueBytes));
      else {
        const step = () => ctx.step("load", () => valueOf(valueBytes));
        await Promise.all(Array.from({ length: atOnce }, step));
      }
    }
    if (kind === "running") await ctx.waitForSignal("end");
  },
);

/**
 * The requests of ui/runs/feed.ts, open-run.ts and value-view.tsx. Prints the bytes of the largest
 * answer before the whole value.
 */
const CLIENT = `
const read = async (path) => {
  const response = await fetch(process.argv[1] + "api/v1" + path);
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  largest = Math.max(largest, text.length);
  return JSON.parse(text);
};
let largest = 0;
await Promise.all([read("/runs?limit=60&shape=true"), read("/workflows")]);
const { historyLength } = await read("/runs/large?valueBytesMax=0");
let events = 0;
for (let from = 0; from !== null; ) {
  const page = await read("/runs/large/history?limit=1000&valueBytesMax=1024&from=" + from);
  events += page.events.length;
  from = page.next;
}
if (events !== historyLength) throw new Error("Expected " + historyLength + " events, got " + events);
console.log(largest);
const whole = await read("/runs/large/history?limit=1&valueBytesMax=9007199254740991&from=" + (events - 2));
if (!Array.isArray(whole.events[0].value)) throw new Error("Expected a whole value");
`;

/** Runs the benchmark and returns its figures. */
export async function measurePage(mebibytes: number): Promise<Figure[]> {
  const bytes = mebibytes * MIB;
  const few = { count: Math.ceil(bytes / 900_000), valueBytes: 900_000 };
  const plans: Record<string, Plan> = {
    large_results: { ...few, kind: "results" },
    small_results: { count: Math.ceil(bytes / 1100), valueBytes: 1000, kind: "results" },
    large_variables: { ...few, kind: "variables" },
    running: { ...few, kind: "running" },
  };
  const figures: Figure[] = [];
  for (const [name, plan] of Object.entries(plans)) {
    for (const [metric, value, unit] of await measure(plan, bytes)) {
      const workload = `page ${mebibytes}`;
      figures.push({ workload, nodes: 1, metric: `${name}_${metric}`, value, unit });
    }
  }
  return figures;
}

async function measure(plan: Plan, bytes: number): Promise<[string, number, string][]> {
  const dataDir = makeDirectory();
  const limits = { historyBytesMax: 2 * bytes + MIB, historyEventsMax: 2 * plan.count + 1000 };
  const options = { dataDir, workflows: [large], logLevel: "silent", ...limits } as const;
  try {
    {
      await using writer = await WorkflowRuntime.open(options);
      const run = await writer.startWorkflow(large, plan, { workflowId: "large" });
      if (plan.kind !== "running") await run.waitForCompletion();
      else
        for await (const { index } of run.history({ follow: true }))
          if (index === plan.count) break;
    }
    // Opened again, so that the history is on disk and the server has not seen it.
    await using runtime = await WorkflowRuntime.open(options);
    const { url } = await serve(runtime, { port: 0, auth: { anonymous: "admin" } });
    const stop = watchMainThread();
    const from = performance.now();
    const args = ["--input-type=module", "--eval", CLIENT, url];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    const { wallMs, cpuMs } = stop();
    return [
      ["held_max", wallMs, "ms"],
      ["held_cpu_max", cpuMs, "ms"],
      ["answer_max", Number(stdout) / 1024, "KiB"],
      ["total", performance.now() - from, "ms"],
    ];
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}

/**
 * Finds the longest gap between two ticks of a 1 ms timer: by the clock, and in processor time,
 * which other programs do not add to.
 */
export function watchMainThread(): () => { wallMs: number; cpuMs: number } {
  const longest = { wallMs: 0, cpuMs: 0 };
  let [wall, cpu] = [performance.now(), threadCpuMs()];
  const timer = setInterval(() => {
    const [wallNow, cpuNow] = [performance.now(), threadCpuMs()];
    longest.wallMs = Math.max(longest.wallMs, wallNow - wall);
    longest.cpuMs = Math.max(longest.cpuMs, cpuNow - cpu);
    [wall, cpu] = [wallNow, cpuNow];
  }, 1);
  return () => {
    clearInterval(timer);
    return longest;
  };
}
