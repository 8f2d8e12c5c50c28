/**
 * G1: graphs of ten sequential nodes, 64 graphs at a time, alternating with the runs of W2;
 * measures node executions per second. G2: one graph that fans out to 1,000 nodes and joins them;
 * measures the time from start to end. Each checks the results of all its runs.
 */
import { type AnyWorkflow, defineGraph } from "raftwork";
import { type Figure, percentile, Samples } from "../figures.ts";
import type { BenchNode } from "../node.ts";
import { expectSum, STEPS, STEPS_SUM, stepResult } from "../programs.ts";

const G1 = { nodes: 10, atOnce: 64 };
/**
 * Each cluster node runs the functions of all graphs on the same processors, so a cluster gets
 * fewer graphs to finish soon.
 */
const G1_AMOUNTS = {
  alone: { runs: 2000, rounds: 9, warmUpRounds: 5 },
  cluster: { runs: 200, rounds: 3, warmUpRounds: 2 },
};
const G2 = { parts: 1000, rounds: 9, warmUpRounds: 3 };

/** Each node names the next one, until the counter reaches its limit. */
const line = defineGraph<{ readonly count: number }, { next: void }>({
  name: "line",
  version: 1,
  start: "next",
  nodes: {
    next: (ctx, { count }) => ({
      update: { count: count + 1 },
      nextNodes: count + 1 < G1.nodes ? [ctx.next("next")] : [],
      data: stepResult(count),
    }),
  },
});

const fan = defineGraph<
  { readonly sum: number; readonly joined: number },
  { split: void; part: number; join: void }
>({
  name: "fan",
  version: 1,
  start: "split",
  joins: { join: ["split", "part"] },
  reducers: { sum: (all, more) => all + more },
  nodes: {
    split: (ctx) => ({
      nextNodes: Array.from({ length: G2.parts }, (_, at) => ctx.next("part", at)),
    }),
    part: (_ctx, _state, at) => ({ update: { sum: at }, data: stepResult(at) }),
    join: (_ctx, { sum }) => ({ update: { joined: sum } }),
  },
});

/** The graphs of all workloads, to be registered. */
export const graphs: readonly AnyWorkflow[] = [line, fan];

/** Measures G1. */
export async function measureG1({ runtime, programs, nodes }: BenchNode): Promise<Figure[]> {
  const { runs, rounds, warmUpRounds } = nodes > 1 ? G1_AMOUNTS.cluster : G1_AMOUNTS.alone;
  const runsPerSecond = async (runOne: () => Promise<void>): Promise<number> => {
    let started = 0;
    const caller = async (): Promise<void> => {
      while (started < runs) {
        started += 1;
        await runOne();
      }
    };
    const before = performance.now();
    await Promise.all(Array.from({ length: G1.atOnce }, caller));
    return (runs / (performance.now() - before)) * 1000;
  };
  const runGraph = async (): Promise<void> => {
    const { count } = await runtime.runWorkflow(line, { initialState: { count: 0 } });
    expectSum(count, G1.nodes);
  };
  const runFunction = async (): Promise<void> => {
    expectSum(await runtime.runWorkflow(programs.tenSteps), STEPS_SUM);
  };
  const executions = new Samples();
  const steps = new Samples();
  for (let round = 0; round < warmUpRounds + rounds; round += 1) {
    executions.add((await runsPerSecond(runGraph)) * G1.nodes);
    steps.add((await runsPerSecond(runFunction)) * STEPS);
  }
  const figure = (name: string, { all }: Samples): Figure => {
    const value = percentile(all.subarray(warmUpRounds), 0.5);
    return { workload: "G1", nodes, metric: `${name}_per_s`, value, unit: `${name}/s` };
  };
  return [figure("executions", executions), figure("steps", steps)];
}

/** Measures G2. */
export async function measureG2({ runtime, nodes }: BenchNode): Promise<Figure[]> {
  const round = async (): Promise<void> => {
    const { joined } = await runtime.runWorkflow(fan, { initialState: { sum: 0, joined: 0 } });
    expectSum(joined, (G2.parts * (G2.parts - 1)) / 2);
  };
  const value = percentile(await timesOf(round, G2), 0.5);
  return [{ workload: "G2", nodes, metric: "fanout1000_p50", value, unit: "ms" }];
}

async function timesOf(
  round: () => Promise<void>,
  { rounds, warmUpRounds }: { readonly rounds: number; readonly warmUpRounds: number },
): Promise<Samples["all"]> {
  for (let count = 0; count < warmUpRounds; count += 1) await round();
  const samples = new Samples();
  for (let count = 0; count < rounds; count += 1) {
    const before = performance.now();
    await round();
    samples.add(performance.now() - before);
  }
  return samples.all;
}
