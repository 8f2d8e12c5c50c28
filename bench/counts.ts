/**
 * Counts work instead of timing it: bytes allocated and functions called, which repeat within a few percent on a busy machine. The runs
 * have ten steps that return a number, or none, and 64 are in flight. The leader runs all steps.
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { freePorts } from "./cluster.ts";
import type { CountRequest, CountUnit } from "./counts-node.ts";
import type { Figure } from "./figures.ts";
import { makeDirectory } from "./node.ts";

/** Bytes need a long warm-up, because optimized code allocates less. Calls do not depend on it. */
const RUNS: Readonly<Record<CountUnit, { warmUp: number; counted: number }>> = {
  bytes: { warmUp: 3000, counted: 1000 },
  calls: { warmUp: 200, counted: 500 },
};
/** A step's count includes its tenth of the run's start and end. */
const SHAPES = [
  { name: "step", steps: 10 },
  { name: "empty_run", steps: 0 },
] as const;
const POLL_MS = 50;

/** Counts on one node, or on the leader and a follower of three. */
export async function measureCounts(nodes: number): Promise<Figure[]> {
  return [...(await count("bytes", nodes)), ...(await count("calls", nodes))];
}

/** Each unit gets new processes, because counting calls turns optimizations off. */
async function count(unit: CountUnit, nodes: number): Promise<Figure[]> {
  const directory = makeDirectory();
  const ports = await freePorts(nodes);
  const initialNodes = ports.map((port) => ({ nodeId: `n${port}`, address: `127.0.0.1:${port}` }));
  const children = ports.map((port) => {
    const network = nodes === 1 ? {} : { listen: { port }, cluster: { initialNodes } };
    const options = { nodeId: `n${port}`, dataDir: join(directory, `${port}`), ...network };
    return fork(new URL("counts-node.ts", import.meta.url), [JSON.stringify(options), unit]);
  });
  const exits = children.map((child) => once(child, "exit"));
  const failure = Promise.race(exits).then(() => {
    throw new Error("a node has exited");
  });
  try {
    return await Promise.race([countOn(children, unit), failure]);
  } finally {
    for (const child of children) child.kill("SIGKILL");
    await Promise.all(exits);
    rmSync(directory, { recursive: true, force: true });
  }
}

async function countOn(children: readonly ChildProcess[], unit: CountUnit): Promise<Figure[]> {
  await Promise.all(children.map((child) => once(child, "message")));
  const nodes = children.length;
  const leader = await leaderOf(children);
  const byRole = [leader, ...children.filter((child) => child !== leader)];
  const roles = nodes === 1 ? [""] : ["leader_", "follower_"];
  const all = (request: CountRequest): Promise<number[]> =>
    Promise.all(byRole.map((child) => send(child, request)));
  const round = async (runs: number, steps: number): Promise<number[]> => {
    await all({ type: "start" });
    await send(leader, { type: "work", runs, steps });
    return all({ type: "stop" });
  };
  const { warmUp, counted } = RUNS[unit];
  await round(warmUp, SHAPES[0].steps);
  const figures: Figure[] = [];
  for (const { name, steps } of SHAPES) {
    const totals = await round(counted, steps);
    for (const [at, role] of roles.entries()) {
      const value = Math.round((totals[at] ?? Number.NaN) / (counted * Math.max(1, steps)));
      figures.push({
        workload: "counts",
        nodes,
        metric: `${role}${unit}_per_${name}`,
        value,
        unit,
      });
    }
  }
  if (unit === "bytes") {
    const value = Math.round((await send(leader, { type: "startBytes" })) / counted);
    figures.push({ workload: "counts", nodes, metric: "bytes_per_start_call", value, unit });
  }
  return figures;
}

async function leaderOf(children: readonly ChildProcess[]): Promise<ChildProcess> {
  for (;;) {
    for (const child of children) {
      if ((await send(child, { type: "leads", voters: children.length })) === 1) return child;
    }
    await delay(POLL_MS);
  }
}

async function send(child: ChildProcess, request: CountRequest): Promise<number> {
  child.send(request);
  const [answer] = (await once(child, "message")) as [number];
  return answer;
}
