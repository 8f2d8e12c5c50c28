/**
 * Goal: a saga of 0.5.0 that is cut off, before or after the upgrade, is undone once by its fork.
 * Method: three real processes, which are all killed and then start with this version.
 */
import type { RunDescription } from "raftwork";
import { expect, test } from "vitest";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { addParcels } from "../support/features.ts";
import { MixedCluster, NODE_IDS } from "../support/mixed-cluster.ts";

test("every node lists a saga of 8cdeda75 that is cut off after the upgrade, and a fork also undoes one from before", async () => {
  const cluster = await MixedCluster.open("8cdeda75");
  const call = (id: string, ...args: unknown[]) =>
    cluster.callWithRetry("amber", "run", id, ...args);
  const describe = (id: string, nodeId = "amber") =>
    cluster.callWithRetry<RunDescription>(nodeId, "run", id, "describe");
  const ids = ["before", "after"];
  for (const id of ids) await cluster.callWithRetry("amber", "start", "order", id);
  await addParcels(cluster, ids, 1);
  await call("before", "terminate");

  await cluster.replaceAll();
  await call("after", "terminate");
  for (const nodeId of NODE_IDS) {
    // The release has not recorded what its run still owed.
    expect((await describe("before", nodeId)).needsLook).toBeNull();
    expect(await describe("after", nodeId)).toMatchObject({
      needsLook: "saga",
      leftParked: ["order#0/undo#0/"],
    });
  }
  for (const id of ids) {
    await call(id, "fork", { cancelled: true });
    await expect.poll(async () => (await describe(id)).status, EVENTUALLY).toBe("cancelled");
    expect(await cluster.effectsOf(id)).toEqual(["charge", "refund"]);
  }
});
