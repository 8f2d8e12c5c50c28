/**
 * Goal: a cluster in plain text gets a secret by the steps of the changelog, under load, and no
 * transfer is lost or doubled. Method: three real processes of the last release without secrets.
 * The test prints the longest time in which no transfer completed.
 */
import { test } from "vitest";
import { MixedCluster, NODE_IDS } from "../support/mixed-cluster.ts";
import { Transfers } from "../support/transfers.ts";

const secret = "0123456789abcdef0123456789abcdef";

test.each([
  { name: "with the upgrade", rounds: [{ secret }] },
  { name: "after an upgrade without TLS", rounds: [{ tls: "none" as const }, { secret }] },
  { name: "and then another one", rounds: [{ secret }, { secret: secret.toUpperCase() }] },
])("a plain cluster gets a secret $name", { timeout: 600_000 }, async ({ name, rounds }) => {
  const cluster = await MixedCluster.open("856890fd");
  const transfers = await Transfers.start(cluster);
  for (const protection of rounds) {
    cluster.protection = protection;
    await transfers.progress(20);
    transfers.longestPauseMs = 0;
    for (const nodeId of NODE_IDS) {
      await cluster.stop(nodeId, "SIGTERM");
      cluster.start(nodeId, "current");
      // The node has opened, but the first one cannot reach the others yet.
      await cluster.call(nodeId, "info");
    }
    await cluster.leader();
    await transfers.progress(20);
    const pauseMs = Math.round(transfers.longestPauseMs);
    console.log(`${name}, ${Object.keys(protection).join()}: longest pause ${pauseMs} ms`);
  }
  await transfers.stopAndCheck();
});
