/**
 * Goal: an update of a queue changes only the limits that it names. Method: one node and three,
 * also through the client.
 */
import { defineQueue, defineWorkflow } from "raftwork";
import { expect, test as plainTest } from "vitest";
import { NodeCluster } from "../../../support/nodes/cluster.ts";
import { asRelease } from "../../../support/nodes/levels.ts";
import { CALL_MODES, describeModes, openIn } from "../support/modes.ts";

const rate = { limit: 5, per: 3_600_000 };
const perKey = { concurrency: 20 };

function mailing(limit = rate.limit) {
  const queue = defineQueue({ name: "mail", concurrency: 2, rate: { ...rate, limit }, perKey });
  return defineWorkflow({ name: "mail", version: 1, queue }, async (ctx) =>
    ctx.step("send", () => {}),
  );
}

describeModes(CALL_MODES, (mode, test) => {
  test("a new concurrency keeps the rate, until null lifts it", async () => {
    const mail = mailing();
    await using runtime = await openIn(mode, [mail]);
    const queue = runtime.getQueue("mail");
    await queue.update({ concurrency: 10 });
    for (let count = 0; count < 8; count += 1) await runtime.startWorkflow(mail);
    await runtime.sleep("10s");
    expect(runtime.executions("send")).toBe(5);
    await queue.update({ rate: null });
    await runtime.sleep("10s");
    expect(runtime.executions("send")).toBe(8);
    expect((await queue.describe()).limits).toEqual({ concurrency: 10, perKey });
    await queue.update({ concurrency: null, perKey: null });
    await runtime.restart();
    expect(await queue.describe()).toEqual(
      expect.objectContaining({ limits: {}, areLimitsSet: true }),
    );
  });

  test("concurrent updates all hold, and the limits that none names follow the code", async () => {
    await using runtime = await openIn(mode, [mailing()]);
    const queue = runtime.getQueue("mail");
    await Promise.all([queue.update({ concurrency: 10 }), queue.update({ perKey: { rate } })]);
    await runtime.restart({ workflows: [mailing(7)] });
    const inCode = { concurrency: 2, rate: { ...rate, limit: 7 }, perKey };
    expect((await queue.describe()).limits).toEqual({
      ...inCode,
      concurrency: 10,
      perKey: { ...perKey, rate },
    });
    await queue.update(null);
    expect((await queue.describe()).limits).toEqual(inCode);
  });

  test("the option merge is refused", async () => {
    await using runtime = await openIn(mode, [mailing()]);
    const update = runtime.getQueue("mail").update({ concurrency: 1 }, { merge: true } as never);
    await expect(update).rejects.toThrow('queue.update has no option "merge"');
  });
});

plainTest(
  "an update keeps the other limits while a member of the previous release cannot merge",
  async () => {
    const workflows = [mailing()];
    const nodes = ["n1", "n2", "n3"];
    const cluster = await NodeCluster.open({
      nodes,
      seed: 1,
      workflows,
      commandLevels: asRelease(8),
    });
    await cluster.stop("n1");
    await cluster.wait(cluster.start("n1", { workflows }));
    const queue = cluster.node("n1").getQueue("mail");
    await cluster.wait(queue.update({ concurrency: 10, perKey: null }));
    expect((await cluster.wait(queue.describe())).limits).toEqual({ concurrency: 10, rate });
    await expect(
      cluster.wait(cluster.node("n1").getQueue("unknown").update({ concurrency: 1 })),
    ).rejects.toMatchObject({ code: "ERR_UPGRADE_IN_PROGRESS" });
    await cluster.close();
  },
);
