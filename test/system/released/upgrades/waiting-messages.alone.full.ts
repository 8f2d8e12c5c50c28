/**
 * Goal: messages that wait in entities of 19fd193e are handled once after an upgrade, however those
 * runs end. Method: three real processes, which are all killed and then start with this version.
 */
import { expect, test } from "vitest";
import { MixedCluster, NODE_IDS } from "../support/mixed-cluster.ts";

const TIMEOUT_MS = 600_000;
const POLL = { interval: 50, timeout: TIMEOUT_MS / 10 };
const ENTITIES = ["approved", "failed", "terminated", "cancelled", "early"];

test(
  "waiting messages of a released entity are handled once, by it or by the next run",
  async () => {
    const cluster = await MixedCluster.open("19fd193e");
    const call = <T>(...args: [string, ...unknown[]]): Promise<T> =>
      cluster.callWithRetry<T>("amber", ...args);
    for (const id of ENTITIES) {
      for (const signalId of ["hold", "s1", "s2"]) await call("signalWithStart", id, signalId);
      await call("acceptUpdate", id, "u");
    }
    await call("run", "early", "terminate");

    await cluster.replaceAll();
    // A repetition while the message waits is a duplicate.
    for (const nodeId of NODE_IDS)
      await cluster.callWithRetry(nodeId, "signalWithStart", "approved", "s1");

    await call("run", "approved", "signal", "decide", true);
    await call("run", "failed", "signal", "decide", false);
    await call("run", "terminated", "terminate");
    await call("run", "cancelled", "cancel");
    await expect
      .poll(() => call("count", { workflowName: "ledger", status: "running" }), POLL)
      .toBe(1);
    for (const id of ENTITIES) {
      for (const nodeId of NODE_IDS) {
        for (const signalId of ["s1", "s2"])
          await cluster.call(nodeId, "signalWithStart", id, signalId);
        expect(await cluster.call(nodeId, "updateWithStart", id, "u")).toBe("u");
      }
      expect(await cluster.effectsOf(id), id).toEqual([
        ...(id === "approved" ? ["hold"] : []),
        "s1",
        "s2",
        "u",
      ]);
    }
    expect(await call("needsLook")).toEqual(["failed messages"]);
  },
  TIMEOUT_MS,
);
