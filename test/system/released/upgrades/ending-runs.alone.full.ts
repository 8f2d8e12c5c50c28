/**
 * Goal: runs of 8cdeda75 that end after the upgrade stop no node, and their signals are booked
 * once. Method: three real processes, which are all killed and then start with this version. Runs
 * of the release and of this version then end in each way.
 */
import { expect, test } from "vitest";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { addParcels } from "../support/features.ts";
import { MixedCluster, NODE_IDS } from "../support/mixed-cluster.ts";

const ENDINGS = { cancel: ["cancel"], terminate: ["terminate"], fail: ["signal", "decide", false] };

test("runs of 8cdeda75 that end after the upgrade lose no waiting signal, and all nodes agree on their debts", async () => {
  const cluster = await MixedCluster.open("8cdeda75");
  const call = (...args) => cluster.callWithRetry("amber", ...args);
  const ended = (id) =>
    expect
      .poll(async () => (await call("run", id, "describe")).status, EVENTUALLY)
      .not.toBe("running");
  const open = async (prefix) => {
    for (const id of Object.keys(ENDINGS).map((ending) => `${prefix}-${ending}`)) {
      await call("start", "ledger", id);
      for (const signalId of ["early", "hold", "late"]) await call("signalWithStart", id, signalId);
      await expect.poll(() => cluster.effectsOf(id), EVENTUALLY).toEqual(["early"]);
    }
    await call("start", "order", `${prefix}-saga`);
    await addParcels(cluster, [`${prefix}-saga`], 1);
  };
  const end = async (prefix) => {
    for (const [ending, args] of Object.entries(ENDINGS)) {
      const id = `${prefix}-${ending}`;
      await call("run", id, ...args);
      await ended(id);
      for (const signalId of ["early", "hold", "late"]) await call("signalWithStart", id, signalId);
      await call("run", id, "signal", "decide", true);
      await expect.poll(() => cluster.effectsOf(id), EVENTUALLY).toContain("late");
      const effects = await cluster.effectsOf(id);
      expect(effects.filter((effect) => effect !== "hold")).toEqual(["early", "late"]);
      expect(effects.includes("hold"), id).toBe(ending !== "fail");
    }
    await call("run", `${prefix}-saga`, "terminate");
  };
  await open("old");

  await cluster.replaceAll();
  await open("new");
  for (const age of ["old", "new"]) await end(age);
  await call("startWith", "checkout", { workflowId: "unused", signal: { name: "paid" } });
  const [first, ...others] = await Promise.all(
    NODE_IDS.map((nodeId) => cluster.callWithRetry(nodeId, "needsLook")),
  );
  for (const other of others) expect(other).toEqual(first);
  expect(first).toEqual(
    expect.arrayContaining(["unused messages", "old-saga saga", "new-saga saga"]),
  );
});
