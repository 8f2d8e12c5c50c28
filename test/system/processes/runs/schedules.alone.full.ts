/**
 * Goal: each scheduled time starts exactly one run, whichever node dies. Method: three nodes of the
 * built package and a schedule of one second; the leader is repeatedly killed by SIGKILL.
 */
import { setTimeout as delay } from "node:timers/promises";
import { expect, test } from "vitest";
import { judge } from "../support/judge.ts";
import { ProcessCluster } from "../support/process-cluster.ts";

const KILLS = 12;
const EVERY_MS = 10_000;

function timeOf(workflowId: string): number {
  return Date.parse(workflowId.replace("second/", ""));
}

test(`each second has one run while the leader is killed ${KILLS} times`, async () => {
  await using cluster = await ProcessCluster.open();
  await cluster.node("n1").insist("schedule", "steps", "second", { count: 1, lastsMs: 0 });
  const begunAt = performance.now();
  for (let kill = 1; kill <= KILLS; kill += 1) {
    await delay(Math.max(0, begunAt + kill * EVERY_MS - performance.now()));
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await cluster.start(leader);
  }
  await cluster.whole();
  // Until the schedule has started a run after the last kill.
  const wholeAt = Date.now();
  const isAfter = ({ workflowId }: { workflowId: string }): boolean => timeOf(workflowId) > wholeAt;
  while (!(await cluster.node("n1").insist("runs")).some(isAfter)) await delay(100);
  await cluster.node("n2").insist("unschedule", "second");
  const before = await cluster.node("n1").insist("runs");
  for (const { workflowId } of before) await cluster.node("n1").insist("resultOf", workflowId);
  const runs = await cluster.node("n3").insist("runs");
  const times = runs.map(({ workflowId }) => timeOf(workflowId));
  const [first = 0] = times.toSorted((one, other) => one - other);
  expect(times.length).toBeGreaterThanOrEqual((KILLS * EVERY_MS) / 1000 - 1);
  expect(times.toSorted((one, other) => one - other)).toEqual(
    times.map((_, at) => first + at * 1000),
  );
  await cluster.compare();
  // Lists leave out the schedule's own run, and so do `runs`.
  const outside = new Map(
    [...cluster.outside()].map(([boot, lines]) => [
      boot,
      lines.filter(([, workflowId]) => workflowId !== "schedule:second"),
    ]),
  );
  expect(judge({ outside, runs }).violations).toEqual([]);
}, 300_000);
