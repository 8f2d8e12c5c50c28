// Goal: the calls that a program makes after `open` succeed although its node needs longer than `callTimeout` to catch up. Method: whole
// nodes on virtual time, one of them with a slow disk.
import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../src/api/definition.ts";
import { IS_FULL, range } from "../support/suite.ts";
import { openCluster } from "./open.ts";

const order = defineWorkflow({ name: "order", version: 1 }, async (ctx, input) => {
  ctx.onQuery("status", () => "open");
  return [input, await ctx.waitForSignal("pay")];
});

describe.each([
  { who: "joins", by: "the log", trailingEntries: 10_000 },
  { who: "joins", by: "a snapshot", trailingEntries: 1 },
  { who: "returns", by: "the log", trailingEntries: 10_000 },
  { who: "returns", by: "a snapshot", trailingEntries: 1 },
])("a node that $who and catches up from $by", ({ who, by, trailingEntries }) => {
  async function openBehind(workflows = [order], writeDelayMs = 25_000) {
    const at = await openCluster({ seed: 1, workflows: [order], trailingEntries });
    const id = who === "joins" ? "n4" : "n3";
    if (who === "returns") await at.stop(id);
    for (const one of range(10)) {
      await at.wait(at.node("n1").startWorkflow(order, null, { workflowId: `order-${one}` }));
      await at.advance(500);
    }
    const opened = at.start(id, { workflows, initialNodes: [], join: ["n1"] });
    const slow = (ms: number) => at.disk(id).setFaults({ writeDelayMs: ms });
    await at.wait(opened.then(() => slow(writeDelayMs)));
    at.scheduler.setTimeout(() => slow(0), 20_000);
    const refusedAfterMs = async (call: Promise<unknown>) => {
      const since = at.scheduler.now();
      await expect(at.wait(call)).rejects.toMatchObject({ retryable: true });
      return Math.round(at.scheduler.now() - since);
    };
    return { at, node: at.node(id), slow, refusedAfterMs };
  }

  test.each([
    ["has the workflow", [order]],
    ["has no workflows", []],
  ])("answers its first calls if it %s", async (_, workflows) => {
    const { at, node } = await openBehind(workflows);
    const since = at.scheduler.now();
    const calls = Promise.allSettled([
      node.schedule(order, { scheduleId: "nightly", cron: "0 3 * * *" }),
      node.startWorkflow(order),
      node.startWorkflow("order"),
      node.startWorkflows(order, [{}]).then(([one]) => expect(one.reason).toBeUndefined()),
      node.getRun("order-1").signal("pay"),
      node.getRun("order-1").waitForCompletion(),
      node.getRun("order-2").query("status"),
      node.listRuns(),
    ]);
    const reasons = (await at.wait(calls)).map(({ reason }) => reason?.message);
    expect(reasons).toEqual(reasons.map(() => undefined));
    expect(at.scheduler.now() - since).toBeGreaterThan(20_000);
    const hasSnapshot = at.lines.some(({ message }) => message === "receiving a snapshot");
    expect(hasSnapshot).toBe(by === "a snapshot");
  });

  if (!IS_FULL && (who !== "joins" || by !== "a snapshot")) return;

  test("starts each run with the arguments as they were at its call", async () => {
    const { at, node } = await openBehind([]);
    const input = { days: [new Date(0)], seen: new Set(), totals: new Map() };
    const options = { workflowId: "", signal: { name: "pay", payload: { cents: 0 } } };
    const sent: unknown[] = [];
    const results = range(3).map(async (one) => {
      input.days[0].setUTCDate(one);
      input.seen.add(one);
      input.totals.set("all", one);
      options.workflowId = `import-${one}`;
      options.signal.payload.cents = one;
      sent.push([options.workflowId, structuredClone(input), { cents: one }]);
      const run = await node.startWorkflow(one === 1 ? "order" : order, input, options);
      return [run.workflowId, ...(await run.waitForCompletion())];
    });
    expect(await at.wait(Promise.all(results))).toEqual(sent);
  });

  test("rejects the calls that wait when it closes", async () => {
    const { at, node } = await openBehind([]);
    const code = () => node.startWorkflow(order).catch((error) => error.code);
    const waiting = code();
    await at.advance(12_000);
    await at.wait(node.close());
    expect(await at.wait(Promise.all([waiting, code()]))).toEqual([
      "ERR_RUNTIME_CLOSED",
      "ERR_RUNTIME_CLOSED",
    ]);
  });

  test("obeys a call's own callTimeout", async () => {
    const { node, refusedAfterMs } = await openBehind();
    expect(await refusedAfterMs(node.startWorkflow(order, null, { callTimeout: "10s" }))).toBe(
      10_000,
    );
  });

  test("fails a call once the cluster is gone", async () => {
    const { at, node, refusedAfterMs } = await openBehind();
    at.scheduler.setTimeout(() => ["n1", "n2"].map((id) => at.kill(id)), 1000);
    expect(await refusedAfterMs(node.startWorkflow(order))).toBeLessThan(20_000);
  });

  test("fails a call before its request id expires", async () => {
    const { node, refusedAfterMs } = await openBehind([order], 310_000);
    expect(await refusedAfterMs(node.startWorkflow(order))).toBeLessThanOrEqual(300_000);
  });

  test("has its usual timeout afterwards", async () => {
    const { at, node, slow, refusedAfterMs } = await openBehind();
    for (const _ of range(2)) await at.wait(node.startWorkflow(order));
    slow(25_000);
    expect(await refusedAfterMs(node.startWorkflow(order))).toBe(10_000);
    slow(0);
  });
});
