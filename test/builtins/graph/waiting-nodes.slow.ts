// Goal: a node that waits for canStart, for capacity or for its registration costs nothing and
// starts when it should, in both graph APIs. Method: small graphs on virtual time; a real runtime
// for the limit of steps and for close().
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { APIS, graphOf } from "./both-apis.ts";

interface Order {
  readonly isPaid?: boolean;
}

const isPaid = (order: Order): boolean => order.isPaid === true;
const NODES = {
  ship: { canStart: isPaid, run: () => ({}) },
  pay: { run: () => ({ update: { isPaid: true } }) },
};

/** Returns a function that opens runtimes on one directory. */
async function opener(): Promise<() => Promise<WorkflowRuntime>> {
  const dataDir = temporaryDirectory();
  return async () => {
    const runtime = await WorkflowRuntime.open({ dataDir, logLevel: "silent", stepConcurrency: 2 });
    onTestFinished(() => runtime.close({ drain: 0 }));
    return runtime;
  };
}

describe.each(APIS)("with %s", (api) => {
  test("nodes that wait for canStart take no step slot and do not delay close()", async () => {
    const runtime = await (await opener())();
    const start = graphOf<Order>(api, runtime, NODES);
    const run = await start({}, "ship", "ship");
    await expect.poll(async () => (await run.getStatus()).counts.waiting, EVENTUALLY).toBe(2);
    const other = defineWorkflow({ name: "other", version: 1 }, async (ctx) =>
      ctx.step("one", () => 1),
    );
    const started = await runtime.startWorkflow(runtime.registerWorkflow(other));
    expect(await started.waitForCompletion({ timeout: "3s" })).toBe(1);
    await runtime.close({ drain: "1h" });
  });

  test("discardNode removes a node that waits for canStart", async () => {
    await using runtime = await TestRuntime.open({ replay: "always" });
    const run = await graphOf<Order>(api, runtime, NODES)({}, "ship");
    await runtime.sleep("1s");
    await run.discardNode("ship#0");
    expect(await run.waitForCompletion({ timeout: "1m" })).toEqual({});
    expect((await run.getStatus()).executed).toEqual([]);
  });

  test("canStart holds when the node starts, also after a wait for capacity", async () => {
    await using runtime = await TestRuntime.open({
      stepGrace: "1ms",
      graphNodeConcurrency: 1,
      replay: "always",
    });
    const seen: Order[] = [];
    const first = Promise.withResolvers<void>();
    const start = graphOf<Order>(api, runtime, {
      ...NODES,
      ship: {
        canStart: isPaid,
        run: async (order: Order) => {
          seen.push(order);
          await first.promise;
        },
      },
      refund: { run: () => ({ update: { isPaid: false } }) },
    });
    const later = [
      { nodeName: "refund", delay: "1s" },
      { nodeName: "pay", delay: "1h" },
    ] as const;
    const run = await start({ isPaid: true }, "ship", "ship", ...later);
    await runtime.sleep("2s");
    first.resolve();
    await runtime.sleep("1m");
    expect((await run.getStatus()).waiting).toMatchObject([{ id: "ship#1" }, { id: "pay#0" }]);
    await run.waitForCompletion();
    expect(seen).toEqual([{ isPaid: true }, { isPaid: true }]);
    expect(await run.describe({ format: "mermaid" })).toContain("-->|2|");
  });

  test("a canStart that throws fails the run", async () => {
    await using runtime = await TestRuntime.open();
    const canStart = () => {
      throw new Error("no such order");
    };
    const run = await graphOf(api, runtime, { ship: { ...NODES.ship, canStart } })({}, "ship");
    await expect(run.waitForCompletion({ timeout: "100ms" })).rejects.toThrow("no such order");
  });

  test("a long graph continues as new while a node waits for canStart", async () => {
    await using runtime = await TestRuntime.open({ historyEventsMax: 20 });
    const count = {
      run: (_order: Order, left: number) => ({
        nextNodes: [left === 0 ? { nodeName: "pay" } : { nodeName: "count", config: left - 1 }],
      }),
    };
    const start = graphOf<Order>(api, runtime, { ...NODES, count });
    const run = await start({}, "ship", { nodeName: "count", config: 40 });
    expect(await run.waitForCompletion({ timeout: "1m" })).toEqual({ isPaid: true });
    expect((await run.getStatus()).executed.at(-1)?.nodeName).toBe("ship");
  });

  test.each([{}, { canStart: () => true }])(
    "the priority of a next node counts under graphNodeConcurrency",
    async (rules) => {
      await using runtime = await TestRuntime.open({ stepGrace: "1ms", graphNodeConcurrency: 1 });
      const order: number[] = [];
      const first = Promise.withResolvers<void>();
      const run = async (_state: object, priority: number) => {
        order.push(priority);
        await first.promise;
      };
      const start = graphOf(api, runtime, { work: { ...rules, run } });
      const next = (priority: number, delay: number) => ({
        nodeName: "work",
        config: priority,
        priority,
        delay,
      });
      const graph = await start({}, next(0, 0), next(1, 0), next(2, 10), next(3, 20));
      await runtime.sleep("1s");
      first.resolve();
      await graph.waitForCompletion();
      expect(order).toEqual([1, 3, 2, 0]);
    },
  );
});

test.each([
  ["is registered after its graph has reached it has its options", true],
  ["is not registered does not keep its graph from being cancelled", false],
])("a node that %s", async (_name, isRegistered) => {
  const open = await opener();
  let charges = 0;
  const charge = {
    name: "charge",
    semantics: "atMostOnce",
    run: () => {
      charges += 1;
      if (charges === 1) throw new Error("the bank is down");
      return {};
    },
  } as const;
  const before = await open();
  before.graph.registerNode(charge);
  const initialNodes = [{ nodeName: "charge", delay: "1d" }] as const;
  const { workflowId } = await before.graph.startWorkflow({ initialState: {}, initialNodes });
  await before.close();

  const after = await open();
  after.graph.registerNode({ name: "pay", ...NODES.pay });
  const run = after.graph.getRun(workflowId);
  await run.retryNode("charge#0");
  await expect.poll(async () => (await run.getStatus()).executing, EVENTUALLY).toEqual(["charge"]);
  if (isRegistered) after.graph.registerNode(charge);
  else await run.stop();
  await expect(run.waitForCompletion()).rejects.toThrow(
    isRegistered ? "the bank is down" : "cancelled",
  );
  expect(charges).toBe(isRegistered ? 1 : 0);
});
