/**
 * Counts work instead of timing it: bytes allocated and functions called, which repeat within a few
 * percent on a busy machine. The runs have ten steps that return a number, or none, and the leader
 * runs all steps. 64 runs at once share their commits (counts-node.ts); a lone run on three nodes
 * pays for each commit itself (lone-node.ts).
 */
import { type ChildProcess, type ForkOptions, fork } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { reservePorts } from "../../test/support/processes/ports.ts";
import { type Figure, percentile } from "../figures.ts";
import { makeDirectory } from "../node.ts";
import type { CountRequest, CountUnit } from "./counts-node.ts";
import type { LoneRequest } from "./lone-node.ts";
import type { Count } from "./lone-thread.ts";

/**
 * Bytes need a long warm-up, because optimized code allocates less. They scatter in both
 * directions, so the median round counts. A busy machine only adds calls, so their least round
 * counts.
 */
const RUNS = {
  bytes: { warmUp: 3000, counted: 1000, rounds: 5, share: 0.5 },
  calls: { warmUp: 200, counted: 500, rounds: 3, share: 0 },
};
const LONE = { runs: 12, rounds: 5 };
/** A step's count includes its tenth of the run's start and end. */
const STEPS = 10;
const POLL_MS = 50;
/** Clock time that passes for each poll in which the lone run made no step, in ms. */
const IDLE_MS = { forming: 25, counting: 0.25 };

/** Counts on one node, or on the leader and a follower of three. */
export async function measureCounts(nodes: number): Promise<Figure[]> {
  const directory = makeDirectory();
  try {
    const counts = {
      ...(await countShared("bytes", nodes, join(directory, "bytes"))),
      ...(await countShared("calls", nodes, join(directory, "calls"))),
      ...(nodes > 1 && (await countLone(nodes, directory))),
    };
    return Object.entries(counts).map(([metric, value]) => {
      const unit = metric.includes("bytes") ? "bytes" : "calls";
      return { workload: "counts", nodes, metric, value: Math.round(value), unit };
    });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Counts by the names of their metrics. */
type Counts = Record<string, number>;

/** Each unit gets new processes, because counting calls turns optimizations off. */
function countShared(unit: CountUnit, nodes: number, directory: string): Promise<Counts> {
  // A compiler in the background would finish later on a busy machine.
  const execArgv = [...process.execArgv, "--no-concurrent-recompilation"];
  const plan = { file: "counts-node.ts", args: [unit], options: { execArgv }, nodes, directory };
  return withNodes(plan, async (leader, all) => {
    const round = async (runs: number, steps: number): Promise<number[]> => {
      await sendAll(all, { type: "start" });
      await send(leader, { type: "work", runs, steps });
      const totals = await sendAll(all, { type: "stop" });
      return totals.map((total) => total / (runs * Math.max(1, steps)));
    };
    const { warmUp, counted, rounds, share } = RUNS[unit];
    await round(warmUp, STEPS);
    const steps: number[][] = [];
    while (steps.length < rounds) steps.push(await round(counted, STEPS));
    const counts = {
      ...byRole(`${unit}_per_step`, steps, share),
      ...byRole(`${unit}_per_empty_run`, [await round(counted, 0)]),
    };
    if (unit === "calls") return counts;
    return {
      ...counts,
      bytes_per_start_call: (await send(leader, { type: "startBytes" })) / counted,
    };
  });
}

/**
 * Without the optimizing compiler, bytes need no warm-up, which one run at a time would make long.
 */
async function countLone(nodes: number, directory: string): Promise<Counts> {
  const clockPath = join(directory, "clock");
  let idleMs = IDLE_MS.forming;
  const stopClock = startClock(clockPath, () => idleMs);
  const env = { ...process.env, BENCH_CLOCK: clockPath };
  const options = { env, execArgv: [...process.execArgv, "--no-opt"] };
  const plan = { file: "lone-node.ts", args: [], options, nodes, directory };
  return withNodes(plan, async (leader, all) => {
    idleMs = IDLE_MS.counting;
    // The guard watches a workflow's first turns, which later steps do not pay for.
    await send(leader, { type: "warmUp", runs: RUNS.calls.warmUp, steps: STEPS });
    const rounds: Count[][] = [];
    while (rounds.length <= LONE.rounds) {
      await send(leader, { type: "work", runs: LONE.runs, steps: STEPS });
      rounds.push(await sendAll<Count>(all, { type: "count" }));
    }
    // The first round includes the start of the nodes.
    const perStep = (unit: CountUnit): number[][] =>
      rounds.slice(1).map((counts) => counts.map((count) => count[unit] / (LONE.runs * STEPS)));
    return {
      ...byRole("bytes_per_lone_step", perStep("bytes")),
      ...byRole("calls_per_lone_step", perStep("calls")),
    };
  }).finally(stopClock);
}

/**
 * Creates the clock of lone-thread.ts, and advances it while the run does not, so that timers still
 * fire. Returns a function that stops it.
 */
function startClock(path: string, idleMs: () => number): () => void {
  const file = openSync(path, "w");
  const idle = Buffer.alloc(Float64Array.BYTES_PER_ELEMENT);
  writeSync(file, Buffer.concat([idle, idle]));
  let workMs = 0;
  const timer = setInterval(() => {
    const before = workMs;
    workMs = readFileSync(path).readDoubleLE();
    if (workMs !== before) return;
    idle.writeDoubleLE(idle.readDoubleLE() + idleMs());
    writeSync(file, idle, 0, idle.length, idle.length);
  }, POLL_MS);
  return () => {
    clearInterval(timer);
    closeSync(file);
  };
}

/** Returns a percentile of rounds, each of which has the leader's count and then the followers'. */
function byRole(metric: string, rounds: readonly (readonly number[])[], share = 0.5): Counts {
  const pick = (counts: readonly number[]): number => percentile(Float64Array.from(counts), share);
  const leader = pick(rounds.flatMap((counts) => counts.slice(0, 1)));
  const followers = rounds.flatMap((counts) => counts.slice(1));
  if (followers.length === 0) return { [metric]: leader };
  return { [`leader_${metric}`]: leader, [`follower_${metric}`]: pick(followers) };
}

/** The processes of one count. */
interface Plan {
  readonly file: string;
  readonly args: readonly string[];
  readonly options: ForkOptions;
  readonly nodes: number;
  readonly directory: string;
}

/** Starts the nodes, and calls `count` with the leader and with all of them, the leader first. */
async function withNodes(
  { file, args, options, nodes, directory }: Plan,
  count: (leader: ChildProcess, all: readonly ChildProcess[]) => Promise<Counts>,
): Promise<Counts> {
  const ports = await reservePorts(nodes);
  const initialNodes = ports.map((port) => ({ nodeId: `n${port}`, address: `127.0.0.1:${port}` }));
  const children = ports.map((port) => {
    const network = nodes === 1 ? {} : { listen: { port }, cluster: { initialNodes } };
    const node = { nodeId: `n${port}`, dataDir: join(directory, `${port}`), ...network };
    return fork(new URL(file, import.meta.url), [JSON.stringify(node), ...args], options);
  });
  const exits = children.map((child) => once(child, "exit"));
  const failure = Promise.race(exits).then(() => {
    throw new Error("a node has exited");
  });
  const counted = async (): Promise<Counts> => {
    await Promise.all(children.map((child) => once(child, "message")));
    const leader = await leaderOf(children);
    return count(leader, [leader, ...children.filter((child) => child !== leader)]);
  };
  try {
    return await Promise.race([counted(), failure]);
  } finally {
    for (const child of children) child.kill("SIGKILL");
    await Promise.all(exits);
  }
}

async function leaderOf(children: readonly ChildProcess[]): Promise<ChildProcess> {
  for (;;) {
    for (const child of children) {
      if ((await send(child, { type: "leads", voters: children.length })) === 1) return child;
    }
    await delay(POLL_MS);
  }
}

async function send<T = number>(
  child: ChildProcess,
  request: CountRequest | LoneRequest,
): Promise<T> {
  child.send(request);
  const [answer] = (await once(child, "message")) as [T];
  return answer;
}

function sendAll<T = number>(
  children: readonly ChildProcess[],
  request: CountRequest | LoneRequest,
): Promise<T[]> {
  return Promise.all(children.map((child) => send<T>(child, request)));
}
