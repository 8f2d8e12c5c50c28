/**
 * W7: how often a cluster changes its leader while its processes are starved of CPU. Three nodes
 * with default options, each with a light load: sequential runs of ten steps of 50 ms. No node
 * dies, so every leader change is unnecessary.
 */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { DISTURBANCES } from "../disturbance.ts";
import type { Figure } from "../figures.ts";
import { BenchCluster } from "./cluster.ts";
import { countAgain } from "./failover.ts";

const WARM_UP_MS = 3000;
/** Interval for polling which node leads. A leader lasts longer than this. */
const ASK_EVERY_MS = 50;
const AGAIN_MS = 100;
const MINUTE_MS = 60_000;

/** Options of W7. */
export interface LeadersOptions {
  /** Name of one of {@link DISTURBANCES}. */
  readonly disturbance: string;
  readonly seconds: number;
  /** @see BenchCluster.with */
  readonly tree?: string | undefined;
}

/** W7. */
export function measureLeaders(options: LeadersOptions): Promise<Figure[]> {
  const { disturbance, seconds, tree } = options;
  const disturb = DISTURBANCES[disturbance];
  if (disturb === undefined) throw new Error(`unknown disturbance ${disturbance}`);
  return BenchCluster.with(async (cluster) => {
    const committed = new Map<string, readonly string[]>();
    const terms = new Set<number>();
    const over = new AbortController();
    const loads = cluster.living.map((node) => load(cluster, node.nodeId, over.signal));
    await delay(WARM_UP_MS);
    const fromMs = performance.now();
    const calm = disturb(cluster.living);
    try {
      while (performance.now() < fromMs + seconds * 1000) {
        for (const node of cluster.living) {
          // Not awaited, because the node may be paused.
          node.ask("info").then(
            ({ term, leaderNodeId }) => leaderNodeId !== null && terms.add(term),
            () => {},
          );
        }
        await delay(ASK_EVERY_MS);
      }
    } finally {
      calm();
      over.abort();
    }
    const lastedMs = performance.now() - fromMs;
    const leader = await cluster.whole();
    for (const workflowId of (await Promise.all(loads)).flat()) {
      committed.set(workflowId, await cluster.node(leader).ask("committedOf", workflowId));
    }
    const again = countAgain(readFileSync(cluster.effectsPath, "utf8"), committed);
    const figure = (metric: string, value: number, unit: string): Figure => ({
      workload: `W7 ${disturbance}`,
      nodes: 3,
      metric,
      value,
      unit,
    });
    return [
      figure("leaders_beyond_first", terms.size - 1, "leaders"),
      figure("per_minute", ((terms.size - 1) * MINUTE_MS) / lastedMs, "leaders"),
      figure("runs", committed.size, "runs"),
      figure("steps_reexecuted", again.steps, "steps"),
      figure("committed_steps_reexecuted", again.committedSteps, "steps"),
    ];
  }, tree);
}

/** Runs workflows sequentially on a node, and returns their ids. */
async function load(
  cluster: BenchCluster,
  nodeId: string,
  over: AbortSignal,
): Promise<readonly string[]> {
  const node = cluster.node(nodeId);
  const ids: string[] = [];
  while (!over.aborted) {
    const workflowId = `${nodeId}-${ids.length}`;
    ids.push(workflowId);
    await insist(() => node.ask("startFailover", workflowId));
    await insist(() => node.ask("resultOf", workflowId));
  }
  return ids;
}

/**
 * Retries a call until it succeeds. Calls fail while there is no leader, and both kinds of call are
 * safe to retry.
 */
async function insist(call: () => Promise<unknown>): Promise<void> {
  for (const endMs = performance.now() + MINUTE_MS; ;) {
    try {
      await call();
      return;
    } catch (error) {
      if (performance.now() > endMs) throw error;
      await delay(AGAIN_MS);
    }
  }
}
