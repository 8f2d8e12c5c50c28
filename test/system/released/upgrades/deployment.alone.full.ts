/**
 * Goal: during a rolling deployment of a patched workflow, a leader with the old code never takes
 * the old branch of a run that is in the new one. Method: three real processes of this checkout;
 * `payout` in node.mjs has the marker only in the "current" build.
 */
import type { RunDescription } from "raftwork";
import { expect, test } from "vitest";
import { MixedCluster, NODE_IDS } from "../support/mixed-cluster.ts";

test("a leader with the old code does not pay a run that waits for the new code's approval", async () => {
  const cluster = await MixedCluster.ofDeployment();
  const signal = (id: string, name: string): Promise<unknown> =>
    cluster.callWithRetry("amber", "run", id, "signal", name, null, { signalId: name });
  const completion = (id: string): Promise<unknown> =>
    cluster.callWithRetry("amber", "run", id, "waitForCompletion");
  for (const id of ["old", "new", "late"])
    await cluster.callWithRetry("amber", "start", "payout", id);

  await cluster.replace("amber", "current");
  await cluster.lead("birch");
  await signal("old", "due");
  await completion("old");

  await cluster.lead("amber");
  await signal("new", "due");
  await expect.poll(() => cluster.effectsOf("new")).toEqual(["check", "ask"]);

  // The only node with the new code is killed, so one with the old code leads, and hands over when
  // it is back.
  await cluster.replace("amber", "current", "SIGKILL");
  await cluster.callWithRetry("birch", "transferLeadership", "birch");
  const blocked = async (): Promise<unknown> =>
    (await cluster.callWithRetry<RunDescription>("birch", "run", "new", "describe")).blockedBy;
  await expect.poll(blocked).toBeTruthy();
  expect(await cluster.effectsOf("new")).toEqual(["check", "ask"]);
  await signal("new", "approved");
  await completion("new");

  for (const nodeId of NODE_IDS.slice(1)) await cluster.replace(nodeId, "current");
  await signal("late", "due");
  await signal("late", "approved");
  await completion("late");
  expect(await Promise.all(["old", "new", "late"].map((id) => cluster.effectsOf(id)))).toEqual([
    ["check", "pay"],
    ["check", "ask", "pay"],
    ["check", "ask", "pay"],
  ]);
});
