/** `--large-values N`: processor time per MB on each of three nodes, for steps that return N MB. */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { reservePorts } from "../test/support/ports.ts";
import type { Figure } from "./figures.ts";
import type { LargeAnswer, LargeValue } from "./large-values-node.ts";
import { makeDirectory } from "./node.ts";

const NODE_IDS = ["n1", "n2", "n3"];
const RUNS = 5;
/** For the nodes to save their state, which is part of the cost. */
const SETTLE_MS = 1200;
const ANSWER_WITHIN_MS = 120_000;

/** Runs the benchmark and returns its figures. */
export async function measureLargeValues(megabytes: number): Promise<Figure[]> {
  const directory = makeDirectory();
  const ports = await reservePorts(NODE_IDS.length);
  const initialNodes = NODE_IDS.map((nodeId, at) => ({
    nodeId,
    address: `127.0.0.1:${ports[at]}`,
  }));
  // Bytes are stored as base64, which adds a third.
  const payloadBytesMax = megabytes * 1_400_000;
  const nodes = NODE_IDS.map((nodeId, at) => {
    const [dataDir, listen] = [join(directory, nodeId), { port: ports[at] }];
    const options = { nodeId, dataDir, listen, cluster: { initialNodes }, payloadBytesMax };
    return fork(new URL("large-values-node.ts", import.meta.url), [JSON.stringify(options)]);
  });
  const exits = Promise.all(nodes.map((node) => once(node, "exit")));
  try {
    await Promise.all(nodes.map(answerFrom));
    const figures: Figure[] = [];
    for (const type of ["string", "buffer", "objects"] as const) {
      figures.push(...(await measureValue(nodes, { type, megabytes })));
    }
    return figures;
  } finally {
    for (const node of nodes) node.kill("SIGKILL");
    await exits;
    rmSync(directory, { recursive: true, force: true });
  }
}

async function measureValue(nodes: readonly ChildProcess[], value: LargeValue): Promise<Figure[]> {
  const runAndSettle = async (runs: number): Promise<LargeAnswer[]> => {
    await Promise.all(nodes.map((node) => ask(node, { value, runs })));
    await delay(SETTLE_MS);
    return Promise.all(nodes.map((node) => ask(node, { value, runs: 0 })));
  };
  const before = await runAndSettle(1);
  const after = await runAndSettle(RUNS);
  const perMegabyte = (ofLeader: boolean): number => {
    const used = after.map(({ isLeader, cpuMs }, at) =>
      isLeader === ofLeader ? cpuMs - (before[at]?.cpuMs ?? 0) : 0,
    );
    return Math.max(...used) / RUNS / value.megabytes;
  };
  const figure = { workload: `large values ${value.megabytes}`, nodes: nodes.length, unit: "ms" };
  return [
    { ...figure, metric: `${value.type}_leader_cpu_per_mb`, value: perMegabyte(true) },
    { ...figure, metric: `${value.type}_follower_cpu_per_mb`, value: perMegabyte(false) },
  ];
}

function ask(node: ChildProcess, question: object): Promise<LargeAnswer> {
  node.send(question);
  return answerFrom(node);
}

async function answerFrom(node: ChildProcess): Promise<LargeAnswer> {
  const signal = AbortSignal.timeout(ANSWER_WITHIN_MS);
  return ((await once(node, "message", { signal })) as [LargeAnswer])[0];
}
