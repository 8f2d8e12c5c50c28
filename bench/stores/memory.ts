/**
 * Memory of three nodes under a steady load, read from Linux once a minute. The default retention
 * begins to delete runs in the eighth minute. `NODE_OPTIONS` sets the size of the nodes' heaps.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { reservePorts } from "../../test/support/processes/ports.ts";
import type { Figure } from "../figures.ts";
import { makeDirectory } from "../node.ts";

const RUNS_PER_SECOND_OF_A_NODE = 70;

function megabytes({ pid }: ChildProcess, field: "RssAnon" | "VmHWM"): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return Number(new RegExp(`^${field}:\\s+(\\d+) kB`, "m").exec(status)?.[1]) / 1024;
}

async function completedBy(node: ChildProcess): Promise<number> {
  node.send("count");
  const [count] = await once(node, "message");
  return Number(count);
}

/** Returns the memory of the largest node after each minute, and the highest peak. */
export async function measureMemory(minutes: number): Promise<Figure[]> {
  const directory = makeDirectory();
  const ports = await reservePorts(3);
  const initialNodes = ports.map((port, at) => ({
    nodeId: `n${at}`,
    address: `127.0.0.1:${port}`,
  }));
  const nodes = initialNodes.map(({ nodeId }, at) => {
    const dataDir = join(directory, nodeId);
    const options = { nodeId, dataDir, listen: { port: ports[at] }, cluster: { initialNodes } };
    const plan = JSON.stringify({ options, runsPerSecond: RUNS_PER_SECOND_OF_A_NODE });
    return fork(new URL("memory-node.mjs", import.meta.url), [plan], {
      execArgv: [],
      stdio: ["ignore", 2, 2, "ipc"],
    });
  });
  const exits = nodes.map((node) => once(node, "exit"));
  const figures: Figure[] = [];
  const add = (metric: string, value: number, unit = "MB"): void => {
    figures.push({ workload: "memory", nodes: 3, metric, value, unit });
  };
  const largest = (field: "RssAnon" | "VmHWM"): number =>
    Math.max(...nodes.map((node) => megabytes(node, field)));
  try {
    for (let minute = 1; minute <= minutes; minute += 1) {
      const exit = await Promise.race([delay(60_000, null, { ref: false }), ...exits]);
      if (exit !== null) throw new Error(`A node exited in minute ${minute}: ${exit.join(" ")}`);
      add(`private_in_minute_${minute}`, largest("RssAnon"));
    }
    add("peak_with_mapped_files", largest("VmHWM"));
    const counts = await Promise.all(nodes.map(completedBy));
    const completed = counts.reduce((sum, count) => sum + count);
    add("completed", completed, "runs");
    return figures;
  } finally {
    for (const node of nodes) node.kill("SIGKILL");
    await Promise.all(exits);
    rmSync(directory, { recursive: true, force: true });
  }
}
