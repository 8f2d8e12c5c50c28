/** Counts the stored runs that ended in the last day. It reads the replicated state, so every node agrees, also after a restart. */

import type { RunFigures } from "../../http/answers.ts";
import { recordsWith } from "../../model/run-query.ts";
import { decodeRunRecord } from "../../model/run-record.ts";
import { readRow } from "../../model/state/state-rows.ts";
import type { ServedNode } from "../base/served-node.ts";

const DAY_MS = 24 * 60 * 60_000;
/** A count reads one row per stored run. One of more rows than this is reused, for 1 s per this many. */
const ROWS_PER_SECOND = 10_000;

/** The counts of one moment. */
export interface EndedCounts {
  /** Start of the period. */
  readonly since: number;
  /** Time before which these counts are reused. */
  readonly reusedUntil: number;
  /** By `name@version`; absent if no run has ended. */
  readonly byVersion: ReadonlyMap<string, Pick<RunFigures, "completed" | "failed">>;
}

/** Counts in this node's state, unless the `last` counts are still to be reused. */
export async function countEnded(node: ServedNode, last: EndedCounts | null): Promise<EndedCounts> {
  const { group } = node.core;
  if (last !== null && group.machineTimeNow() < last.reusedUntil) return last;
  const since = Math.max(0, group.machineTimeNow() - DAY_MS);
  const byVersion = new Map<string, { completed: number; failed: number }>();
  let rows = 0;
  await group.calls.readMachine({ ...node.local().bounds(), timeoutMs: DAY_MS }, async () => {
    const { overlay } = group.reader.state;
    for await (const page of overlay.scan(recordsWith({ prefix: "" }))) {
      rows += page.length;
      for (const row of page) {
        const run = readRow(overlay, row, ({ value }) => decodeRunRecord(value));
        if (run.closedAt === null || run.closedAt < since) continue;
        const key = `${run.workflowName}@${run.workflowVersion}`;
        const counts = byVersion.get(key) ?? { completed: 0, failed: 0 };
        byVersion.set(key, counts);
        if (run.status === "completed") counts.completed += 1;
        else if (run.status === "failed" || run.status === "timedOut") counts.failed += 1;
      }
    }
  });
  const reusedMs = rows > ROWS_PER_SECOND ? (1000 * rows) / ROWS_PER_SECOND : -Infinity;
  return { since, reusedUntil: group.machineTimeNow() + reusedMs, byVersion };
}
