/**
 * Goal: a run whose step waits for a slot takes so little memory that a leader with a heap of
 * 512 MiB holds half a million. Method: a node on a real disk and clock; the heap is measured.
 */
import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { defineWorkflow } from "../../../src/index.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { heapUsed, openCore } from "../support/measured-core.ts";

const RUNS = 60_000;
const AT_ONCE = 2000;
const CACHED_RUNS = 100;
const HEAP_PER_RUN_MAX = 850;

const mail = defineWorkflow({ name: "mail", version: 1 }, async (ctx) => {
  await ctx.step("send", () => new Promise(() => {}));
});

test(`a run whose step waits for a slot takes at most ${HEAP_PER_RUN_MAX} bytes of heap`, async () => {
  const { core, client, saved } = await openCore({
    dataDir: temporaryDirectory(),
    workflows: [mail],
    options: { stepConcurrency: 10, maxResidentRuns: CACHED_RUNS },
  });
  onTestFinished(() => core.close({ drainMs: 0 }));
  let started = 0;
  const start = () => client.startWorkflow(mail, undefined, { workflowId: `mail-${++started}` });
  const heapAfterMoreRuns = async (): Promise<number> => {
    for (let at = 0; at < RUNS; at += AT_ONCE)
      await Promise.all(Array.from({ length: AT_ONCE }, start));
    await vi.waitUntil(() => core.group.cachedRunCount <= CACHED_RUNS, { timeout: 60_000 });
    // A save in progress holds megabytes, so the least of several readings counts.
    const readings: number[] = [];
    while (readings.length < 5) {
      await saved();
      await setImmediate();
      readings.push(heapUsed());
    }
    return Math.min(...readings);
  };
  // The first half pays for compiled code and the node's own buffers.
  const before = await heapAfterMoreRuns();
  const heapPerRun = ((await heapAfterMoreRuns()) - before) / RUNS;
  process.stdout.write(`${heapPerRun.toFixed(0)} bytes for each run\n`);
  expect(core.group.activeRuns).toBe(2 * RUNS);
  expect(heapPerRun).toBeLessThanOrEqual(HEAP_PER_RUN_MAX);
}, 300_000);
