/**
 * Counts the stored runs that ended in the last day. It reads the replicated state, so every node
 * agrees, also after a restart.
 */

import { runConditions } from "../../api/clients/list-request.ts";
import type { RunFigures } from "../../http-api/answers.ts";
import type { ServedNode } from "../base/served-node.ts";

const DAY_MS = 24 * 60 * 60_000;

/** The counts of one moment. */
export interface EndedCounts {
  /** Start of the period. */
  readonly since: number;
  /** By `name@version`; absent if no run has ended. */
  readonly byVersion: ReadonlyMap<string, Pick<RunFigures, "completed" | "failed">>;
}

/** Counts in this node's state. */
export async function countEnded(node: ServedNode): Promise<EndedCounts> {
  const { group } = node.core;
  const bounds = { ...node.local().bounds(), timeoutMs: DAY_MS };
  const index = await group.calls.readMachine(bounds, () => group.reader.loadIndex());
  const since = Math.max(0, group.machineTimeNow() - DAY_MS);
  const ended = runConditions("the count", { status: ["completed", "failed", "timedOut"] });
  const byVersion = new Map<string, { completed: number; failed: number }>();
  for (const [kind, runs] of index.count({ ...ended, period: { from: since, to: Infinity } })) {
    const key = `${kind.workflowName}@${kind.workflowVersion}`;
    const counts = byVersion.getOrInsertComputed(key, () => ({ completed: 0, failed: 0 }));
    counts[kind.status === "completed" ? "completed" : "failed"] += runs;
  }
  return { since, byVersion };
}
