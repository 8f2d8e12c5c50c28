/**
 * A node of `--taken-ids`. It prints the cost of opening its store, and of starts under new ids and
 * under taken ones. It is JavaScript, because a loader would count as its memory.
 */
import { randomUUID } from "node:crypto";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";

const { dataDir, log, ids } = JSON.parse(process.argv[2]);
const order = defineWorkflow({ name: "order", version: 1 }, async () => {});

const from = performance.now();
const runtime = await WorkflowRuntime.open({
  ...(log === undefined ? { dataDir } : { log: postgresLog(log) }),
  workflows: [order],
  callTimeout: "5m",
  logLevel: "silent",
});
await runtime.countRuns();
const openS = (performance.now() - from) / 1000;
await runtime.cluster.release();

async function medianMs(workflowIds, isNew) {
  const times = [];
  for (const workflowId of workflowIds) {
    const before = performance.now();
    const run = await runtime.startWorkflow(order, workflowId, { workflowId });
    times.push(performance.now() - before);
    if (run.started !== isNew) throw new Error(`Expected started to be ${isNew}`);
    if (isNew) await run.waitForCompletion();
  }
  return times.sort((one, other) => one - other)[times.length >> 1];
}

const newIds = ids.map(() => `order-${randomUUID()}`);
const [newMs, repeatMs] = [await medianMs(newIds, true), await medianMs(ids, false)];
globalThis.gc();
const { heapUsed, external, rss } = process.memoryUsage();
const memory = { heapBytes: heapUsed + external, rssBytes: rss };
console.log(JSON.stringify({ openS, newMs, repeatMs, ...memory }));
await runtime.close();
