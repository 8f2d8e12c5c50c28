/**
 * Goal: `retention.runs` deletes a run, but an id that the caller has chosen stays taken until the
 * run would have expired. Method: one node and three, on virtual time, with a limit of one run.
 */
import { describe, expect, test } from "vitest";
import { defineWorkflow, ResultDeletedError } from "../../../src/index.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";
import { withRules } from "../../support/nodes/levels.ts";
import { errorOf } from "../../support/promises.ts";

/** The leader scans four times in an age. */
const SCAN_MS = 20_000;
const retention = { ageMs: 4 * SCAN_MS, endedRunsMax: 1 };
const id = { workflowId: "order-7" };
const ping = defineWorkflow({ name: "ping", version: 1, retention: "1d" }, async () => {});

async function open(nodes: string[], options = {}) {
  const charges = [];
  const define = (more = {}) =>
    defineWorkflow({ name: "pay", version: 1, ...more }, async (ctx, cents) => {
      if (cents === "later") return ctx.continueAsNew(5);
      await ctx.step("charge", () => void charges.push(cents));
      if (cents < 0) throw new Error("declined");
      return cents;
    });
  const pay = define(options.definition);
  const inner = defineWorkflow({ name: "inner", version: 1 }, async (ctx) => {
    const { started } = await ctx.startWorkflow(pay, 10, id);
    const refusal = await ctx.runChild(pay, 10, { ...id, ifClosed: "fail" }).catch(String);
    return [started, refusal];
  });
  const workflows = [pay, ping, inner];
  const timing = { tickMs: 200 };
  const cluster = await NodeCluster.open({
    nodes,
    seed: 1,
    workflows,
    retention,
    timing,
    ...options,
  });
  const node = () => cluster.node(nodes.at(-1));
  const wait = (promise) => cluster.wait(promise);
  /** The keys of the heads and the taken ids of a node, without that of the last ping. */
  const keysOf = async (nodeId) => {
    const { overlay } = cluster.core(nodeId).group.callContext.parts.applyLoop;
    const scan = (family) => Array.fromAsync(overlay.scan({ gte: `${family}/`, lt: `${family}0` }));
    const rows = (await wait(Promise.all([scan("head"), scan("id")]))).flat(2);
    return rows.map(({ key }) => key).filter((key) => !key.includes("ping"));
  };
  return {
    cluster,
    charges,
    define,
    node,
    wait,
    pay: (cents, more = id) => wait(node().runWorkflow("pay", cents, more)),
    start: (cents, more = {}) => wait(node().startWorkflow("pay", cents, { ...id, ...more })),
    /** Has the limit delete all runs so far. */
    crowdOut: async () => {
      const again = { workflowId: "ping", ifClosed: "startNew" };
      await wait(node().runWorkflow(ping, undefined, again));
      await cluster.advance(SCAN_MS + 1000);
      expect(await wait(node().countRuns())).toBe(1);
    },
    expectRows: async (count) => {
      await cluster.converge();
      const [first, ...others] = await Array.fromAsync(nodes, keysOf);
      expect(first).toHaveLength(count);
      for (const keys of others) expect(keys).toEqual(first);
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

describe.each([{ nodes: ["n1"] }, { nodes: ["n1", "n2", "n3"] }])("$nodes", ({ nodes }) => {
  test("a repeat learns that its run has ended, until the age frees the id", async () => {
    await using shop = await open(nodes);
    const { cluster, node, wait } = shop;
    await shop.pay(10);
    await shop.pay(1, {});
    await shop.crowdOut();
    await shop.expectRows(2);
    for (const nodeId of nodes) {
      await cluster.stop(nodeId);
      await wait(cluster.start(nodeId));
    }
    const repeat = await shop.start(10);
    expect([repeat.started, repeat.runNumber]).toEqual([false, 1]);
    for (const run of [repeat, node().getRun("order-7")]) {
      const error = await errorOf(wait(run.waitForCompletion()));
      expect(error).toBeInstanceOf(ResultDeletedError);
      expect(error).toMatchObject({ workflowId: "order-7", status: "completed" });
    }
    expect((await errorOf(shop.start(25))).code).toBe("ERR_WORKFLOW_INPUT_CONFLICT");
    const other = await errorOf(wait(node().startWorkflow(ping, undefined, id)));
    expect(other.message).toContain('belongs to "pay" version 1');
    const refusal = await errorOf(shop.start(10, { ifClosed: "startNewIfFailed" }));
    expect(refusal.message).toContain("its last run is completed");
    expect(await wait(node().runWorkflow("inner"))).toEqual([false, String(refusal)]);
    expect(shop.charges).toEqual([10, 1]);

    await cluster.advance(retention.ageMs);
    await shop.expectRows(0);
    expect(await shop.pay(25)).toBe(25);
  });

  test("the repeat of a run that has returned nothing completes as the first call did", async () => {
    await using shop = await open(nodes);
    await shop.pay(undefined);
    await shop.crowdOut();
    expect(await shop.pay(undefined)).toBeUndefined();
    expect(shop.charges).toHaveLength(1);
  });

  test("a policy that allows another run gets the next number, and so does a fork", async () => {
    await using shop = await open(nodes);
    await errorOf(shop.pay(-1));
    await shop.wait(shop.node().getRun("order-7").dismiss());
    await shop.crowdOut();
    expect(await errorOf(shop.pay(-1))).toMatchObject({ status: "failed" });
    expect((await shop.start(10, { ifClosed: "startNewIfFailed" })).runNumber).toBe(2);
    await shop.expectRows(1);
    await shop.crowdOut();
    const source = await shop.start(3, { workflowId: "ping-3" });
    await shop.wait(source.waitForCompletion());
    expect((await shop.wait(source.fork({ from: 0, ...id }))).runNumber).toBe(3);
    await shop.expectRows(1);
  });

  test("a delete frees the id, also through the handle of a run that has continued as new", async () => {
    await using shop = await open(nodes);
    const first = await shop.start("later");
    await shop.wait(first.waitForCompletion());
    await shop.pay(1, { workflowId: "other" });
    await shop.crowdOut();
    expect((await errorOf(shop.wait(first.waitForCompletion()))).code).toBe("ERR_RESULT_DELETED");
    expect((await shop.start("later")).started).toBe(false);
    await shop.wait(first.delete());
    await shop.wait(shop.node().getRun("other").delete());
    await shop.expectRows(0);
    expect((await errorOf(shop.wait(first.delete()))).code).toBe("ERR_WORKFLOW_NOT_FOUND");
    expect(await shop.start(25)).toMatchObject({ started: true, runNumber: 1 });
  });

  test("the workflow's own retention decides, also if a deployment raises it", async () => {
    await using shop = await open(nodes, { definition: { retention: "50s" } });
    await shop.pay(10, { workflowId: "short" });
    await shop.crowdOut();
    await shop.expectRows(2);
    await shop.cluster.advance(50_000);
    await shop.expectRows(0);
    await shop.pay(10);
    await shop.crowdOut();
    const workflows = [shop.define({ retention: "2m" }), ping];
    for (const nodeId of nodes) {
      await shop.cluster.stop(nodeId);
      await shop.wait(shop.cluster.start(nodeId, { workflows }));
    }
    await shop.cluster.advance(60_000);
    expect((await shop.start(10)).started).toBe(false);
    await shop.cluster.advance(60_000);
    await shop.expectRows(0);
  });
});

test("an empty member gets the taken ids with a snapshot, and leads by them", async () => {
  await using shop = await open(["n1", "n2", "n3"], { trailingEntries: 1 });
  const { cluster } = shop;
  await cluster.leadBy("n3");
  await cluster.stop("n1");
  await shop.pay(10);
  await shop.crowdOut();
  cluster.wipe("n1");
  await shop.wait(cluster.start("n1"));
  await cluster.until(() => cluster.voters("n3").length === 3);
  await cluster.advance(10_000);
  await shop.expectRows(2);
  await cluster.leadBy("n1");
  expect((await shop.start(10)).started).toBe(false);
});

test("while a member runs the previous release, no id stays taken", async () => {
  await using shop = await open(["n1", "n2", "n3"], { commandLevels: withRules(6) });
  await shop.cluster.stop("n3");
  await shop.wait(shop.cluster.start("n3", {}));
  await shop.cluster.advance(10_000);
  await shop.cluster.leadBy("n3");
  await shop.pay(10);
  await shop.crowdOut();
  await shop.expectRows(0);
});
