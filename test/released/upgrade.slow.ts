/**
 * Goal: a cluster of each release upgrades node by node under load, and no transfer is lost or doubled. Method: three real processes; see
 * `MixedCluster.upgrade` for the order. The test advances by completed transfers, not by time.
 */
import { expect, test } from "vitest";
import { IS_FULL } from "../support/suite.ts";
import { MixedCluster } from "./mixed-cluster.ts";
import { RELEASES } from "./releases.ts";
import { Transfers } from "./transfers.ts";

/** For each client and stage. */
const TRANSFERS = IS_FULL ? 100 : 5;
const TIMEOUT_MS = 600_000;
/** Releases that do not know the command for pausing a run. */
const WITHOUT_PAUSE = ["2742880"];

test.each(RELEASES)(
  "a cluster of %s upgrades node by node, with a kill and a rollback",
  async (commit) => {
    const cluster = await MixedCluster.open(commit);
    const transfers = await Transfers.start(cluster);
    await cluster.callWithRetry("amber", "start", "account", "idle");
    await transfers.progress(TRANSFERS);

    await cluster.upgrade(async ({ isMixed }) => {
      await transfers.progress(TRANSFERS);
      const [upgraded] = cluster.nodesOf("current");
      if (!isMixed || upgraded === undefined || !WITHOUT_PAUSE.includes(commit)) return;
      const pause = cluster.call(upgraded, "run", "idle", "pause", { callTimeout: "5m" });
      await expect(pause).rejects.toMatchObject({ code: "ERR_UPGRADE_IN_PROGRESS" });
    });

    await cluster.callWithRetry("amber", "run", "idle", "pause");
    await transfers.stopAndCheck();
  },
  TIMEOUT_MS,
);
