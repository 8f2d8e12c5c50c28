// Goal: retrying or discarding a dead letter never pays twice, and never pays after a discard.
// Method: a provider that charges once per key.
import {
  defineGraph,
  defineWorkflow,
  NonRetryableError,
  type StepContext,
  type WorkflowContext,
} from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { beforeEach, describe, expect, test } from "vitest";
import { silentLogger } from "../../../src/util/base/logger.ts";

const retry = { maximumAttempts: 1, whenUnstorable: "fail" } as const;
const never = (): Promise<never> => new Promise(() => {});
const down = (): Promise<never> => Promise.reject(new Error("down"));

const charging = defineWorkflow({ name: "charging", version: 1 }, async (ctx) => {
  await ctx.waitForSignal("go");
  return ctx.step("charge", () => new Date(5));
});

const slowCharging = defineWorkflow({ name: "slow", version: 1 }, async (ctx) => {
  await ctx.sleep("1h");
  return ctx.step("charge", () => "paid");
});

const paying = defineWorkflow({ name: "paying", version: 1 }, async (ctx, person: string) =>
  ctx.step("pay", () => {
    if (unpayable.has(person)) throw new NonRetryableError("declined");
    paidTo.push(person);
    return person;
  }),
);

/** Pays the carrier, `depth` children down, and refunds the customer if that fails. */
const shipping = defineWorkflow({ name: "shipping", version: 1 }, async (ctx, depth: number) => {
  if (depth > 0) return ctx.runChild("shipping", depth - 1);
  return ctx.runChild(paying, "carrier").catch(async (error: unknown) => {
    await ctx.step("refund", () => void paidTo.push("refund"));
    throw error;
  });
});
const unpayable = new Set<string>();
const paidTo: string[] = [];
beforeEach(() => {
  unpayable.clear();
  paidTo.length = 0;
});

describe.each(["onEviction", "always"] as const)("with replay %s", (replay) => {
  async function started(nodes: object, options: object = {}, logger = silentLogger) {
    const graph = defineGraph<object, Record<string, unknown>>({
      name: "shop",
      version: 1,
      start: "pay",
      onNodeFailure: "deadLetter",
      nodes: nodes as never,
      ...options,
    });
    const limits = { historyEventsMax: 100, payloadBytesMax: 20_000, stepGrace: "10ms" } as const;
    const runtime = await TestRuntime.open({
      workflows: [graph, charging, slowCharging, paying, shipping],
      replay,
      logger,
      ...limits,
    });
    const run = await runtime.startWorkflow(graph, { initialState: {} }, { workflowId: "w" });
    await runtime.sleep("1m");
    const handle = runtime.graph.getRun("w");
    const again = async (id = "pay#0", children?: "resume" | "restart"): Promise<void> => {
      await handle.retryNode(id, { children });
      await runtime.sleep("1m");
    };
    const letters = async () => JSON.stringify((await handle.getStatus()).deadLetters);
    return { runtime, run, handle, again, letters, [Symbol.asyncDispose]: () => runtime.close() };
  }

  /** A node whose executions end as listed, and then succeed. */
  function payment(...ends: Array<() => unknown>) {
    const keys: string[] = [];
    const execute = ({ idempotencyKey }: StepContext): unknown =>
      ends[keys.push(idempotencyKey) - 1]?.();
    return { keys, pay: { timeout: "5s", retry, execute } };
  }

  test.each([
    { name: "timed out", ends: [never], charges: 1 },
    { name: "timed out, and then failed", ends: [never, down], charges: 1 },
    { name: "returned no value", ends: [() => ({ update: { f() {} } })], charges: 1 },
    { name: "had a bug", ends: [() => Promise.reject(new TypeError("no id"))], charges: 1 },
    { name: "failed", ends: [down], charges: 2 },
    { name: "failed, and then timed out", ends: [down, never], charges: 2 },
  ])("a node that $name uses $charges keys", async ({ ends, charges }) => {
    const { keys, pay } = payment(...ends);
    await using shop = await started({ pay });
    for (const _ of ends) await shop.again();
    await shop.run.waitForCompletion();
    expect([keys.length, new Set(keys).size]).toEqual([ends.length + 1, charges]);
  });

  test.each([
    { isUndone: false, charges: 1 },
    { isUndone: true, charges: 2 },
  ])(
    "a retried flow takes over its completed child (undone: $isUndone)",
    async ({ isUndone, charges }) => {
      const results: unknown[] = [];
      const work = async (ctx: WorkflowContext): Promise<void> => {
        const child = await ctx.startChild(charging, undefined);
        await child.signal("go");
        const result = await child.waitForCompletion();
        await ctx.step("ship", () => (results.push(result) === 1 ? down() : undefined), { retry });
      };
      const flow = async (ctx: WorkflowContext): Promise<void> =>
        isUndone
          ? ctx.saga("order", async (saga) => {
              saga.addCompensation("charging", () => {});
              await work(saga);
            })
          : work(ctx);
      const loop = (_ctx: object, _state: object, at: number) => ({
        nextNodes: at < 120 ? [{ nodeName: "loop", config: at + 1 }] : [],
      });
      const split = () => ({ nextNodes: [{ nodeName: "pay" }, { nodeName: "loop", config: 0 }] });
      await using shop = await started({ pay: { flow }, loop, split }, { start: "split" });
      expect((await shop.run.describe()).runNumber).toBeGreaterThan(1);
      // The signal is a call after the child.
      await shop.again("pay#0", isUndone ? undefined : "resume");
      await shop.run.waitForCompletion();
      expect(results).toEqual([new Date(5), new Date(5)]);
      expect(shop.runtime.executions("charge")).toBe(charges);
    },
  );

  test.each([0, 1])("a retry asks if a failed child has cleaned up (depth %d)", async (depth) => {
    unpayable.add("carrier");
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      await ctx.runChild(paying, "shop");
      await ctx.runChild(shipping, depth);
    };
    await using shop = await started({ pay: { flow } });
    unpayable.clear();
    await shop.again();
    expect(await shop.letters()).toContain("may have undone it");
    await shop.again("pay#0", "restart");
    await shop.run.waitForCompletion();
    expect(paidTo).toEqual(["shop", "refund", "shop", "carrier"]);
  });

  test.each(["1m", "2h"] as const)(
    "a flow that is retried after %s takes over the child that outlived it",
    async (wait) => {
      const { pay: ship } = payment(down);
      const results: unknown[] = [];
      const flow = async (ctx: WorkflowContext): Promise<void> => {
        // It fails before the child has started.
        const shipped = ctx.step("ship", ship.execute, { retry });
        const [result] = await Promise.all([ctx.runChild(slowCharging, undefined), shipped]);
        results[0] = result;
      };
      await using shop = await started({ pay: { flow } });
      await shop.runtime.sleep(wait);
      await shop.again();
      await shop.run.waitForCompletion();
      expect([results[0], shop.runtime.executions("charge")]).toEqual(["paid", 1]);
    },
  );

  test("the timeout of a retried flow cancels the child that it has taken over", async () => {
    const { pay: ship } = payment(down);
    let limit: "10m" | "1d" = "1d";
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      const timeout = await ctx.step("limit", () => limit);
      const charge = (scope: WorkflowContext) =>
        scope.runChild(slowCharging, undefined, { workflowId: "child" });
      const charged = ctx.scope("charge", charge, { timeout });
      await Promise.all([charged, ctx.step("ship", ship.execute, { retry })]);
    };
    await using shop = await started({ pay: { flow } });
    limit = "10m";
    await shop.again();
    await shop.runtime.sleep("2h");
    const child = await shop.runtime.getRun("child").describe();
    expect([child.runNumber, child.status]).toEqual([1, "cancelled"]);
    expect(shop.runtime.executions("charge")).toBe(0);
  });

  test("a retried flow finds its children by their workflow ids, wherever it starts them", async () => {
    const lists = [["a", "b"], ["c"], ["b", "d", "a"]];
    const paid: unknown[] = [];
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      const people = await ctx.step("list", () => lists.shift() ?? []);
      const results: unknown[] = [];
      for (const one of people) results.push(await ctx.runChild(paying, one, { workflowId: one }));
      await ctx.step("report", () => (paid.push(results) < 3 ? down() : undefined), { retry });
    };
    await using shop = await started({ pay: { flow } });
    await shop.again();
    // The second execution has called steps after a and b.
    await shop.again("pay#0", "resume");
    await shop.run.waitForCompletion();
    expect(paid).toEqual([["a", "b"], ["c"], ["b", "d", "a"]]);
    expect(shop.runtime.executions("pay")).toBe(4);
  });

  test.each([
    { lists: [["a"], ["z", "a"]], children: "restart", paid: ["a", "z"] },
    { lists: [["a at 1"], ["a at 2"]], children: "resume", paid: ["a at 1"] },
  ] as const)(
    "a new input beside an earlier child without an id needs a choice ($children), whatever the node catches",
    async ({ lists, children, paid }) => {
      let list: readonly string[] = lists[0];
      const { pay: report } = payment(down);
      const flow = async (ctx: WorkflowContext): Promise<void> => {
        const people = await ctx.step("list", () => list);
        await ctx
          .map("person", people, (scope, one) => scope.runChild(paying, one))
          .catch(() => ctx.runChild(paying, "invoice"))
          .catch(() => {});
        await ctx.step("report", report.execute, { retry }).catch((error: Error) => {
          if (error.name !== "CancelledError") throw error;
        });
      };
      await using shop = await started({ pay: { flow } });
      list = lists[1];
      await shop.again();
      await shop.runtime.restart();
      await shop.again();
      expect(await shop.letters()).toMatch(/resume.*restart.*another input/);
      expect(paidTo).toEqual(lists[0]);
      await shop.again("pay#0", children);
      await shop.run.waitForCompletion();
      expect(paidTo).toEqual(paid);
    },
  );

  test.each([
    { children: "resume", paid: ["a"] },
    { children: "restart", paid: ["a", "a"] },
  ] as const)(
    "a new workflow id for the input of an earlier child needs a choice ($children)",
    async ({ children, paid }) => {
      const { pay: ship } = payment(down);
      const flow = async (ctx: WorkflowContext): Promise<void> => {
        await ctx.runChild(paying, "a", { workflowId: `pay-${ctx.uuid()}` });
        await ctx.step("ship", ship.execute, { retry });
      };
      await using shop = await started({ pay: { flow } });
      await shop.again();
      await shop.runtime.restart();
      expect(await shop.letters()).toMatch(/resume.*restart.*another workflowId/);
      expect(paidTo).toEqual(["a"]);
      await shop.again("pay#0", children);
      await shop.run.waitForCompletion();
      expect(paidTo).toEqual(paid);
    },
  );

  test("children with one input and fixed ids need no choice, and a failed one is named in a warning", async () => {
    const warnings: unknown[] = [];
    const warn = (fields: { children?: string[] }): void =>
      void warnings.push(...(fields.children ?? []));
    const logger = { ...silentLogger, warn, child: () => logger };
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      for (const workflowId of ["a", "b", "c"]) {
        await ctx.runChild(paying, "same", { workflowId });
        if (workflowId === "a") await ctx.waitForSignal("go");
      }
    };
    await using shop = await started({ pay: { flow } }, {}, logger);
    unpayable.add("same");
    await shop.run.signal("go");
    await shop.runtime.sleep("1m");
    unpayable.clear();
    await shop.again();
    await shop.runtime.restart();
    await shop.run.signal("go");
    await shop.run.waitForCompletion();
    expect([paidTo.length, warnings]).toEqual([3, ["b"]]);
  });

  test.each([["a", "b", "a"], ["b"]])(
    "a retried flow finds children without ids by their inputs (%s, ...)",
    async (...second) => {
      let list = ["a", "a", "b"];
      unpayable.add("b");
      const flow = async (ctx: WorkflowContext): Promise<void> => {
        for (const one of await ctx.step("list", () => list)) await ctx.runChild(paying, one);
      };
      await using shop = await started({ pay: { flow } });
      list = second;
      unpayable.clear();
      await shop.again();
      await shop.run.waitForCompletion();
      expect(paidTo).toEqual(["a", "a", "b"]);
    },
  );

  const undoings = {
    "in a catch": async (ctx: WorkflowContext, ship: () => Promise<unknown>) =>
      ship().catch(async (error: unknown) => {
        await ctx.step("refund", () => {});
        throw error;
      }),
    "in a later saga": (ctx: WorkflowContext, ship: () => Promise<unknown>) =>
      ctx.saga("order", async (saga) => {
        saga.addCompensation("paying", () => {});
        await ship();
      }),
    "before another call that fails": async (ctx: WorkflowContext, ship: () => Promise<unknown>) =>
      ship().catch(async () => {
        await ctx.step("refund", () => {});
        await ctx.step("sorry", down, { retry });
      }),
    "before a throw of its own": async (ctx: WorkflowContext, ship: () => Promise<unknown>) => {
      if (
        await ship().then(
          () => true,
          () => false,
        )
      )
        return;
      await ctx.step("refund", () => {});
      throw new Error("not shipped");
    },
  };

  for (const [where, undoing] of Object.entries(undoings)) {
    test.each([
      { children: "restart", paid: ["a", "a"] },
      { children: "resume", paid: ["a"] },
    ] as const)(
      `a step ${where} may have undone the child, so the retry needs a choice ($children)`,
      async ({ children, paid }) => {
        const { keys, pay: ship } = payment(down);
        const flow = async (ctx: WorkflowContext): Promise<void> => {
          await ctx.runChild(paying, "a", { workflowId: "a" });
          await undoing(ctx, () => ctx.step("ship", ship.execute, { retry }));
        };
        await using shop = await started({ pay: { flow } });
        await shop.again();
        expect(await shop.letters()).toMatch(/resume.*restart.*may have undone/);
        expect(keys).toHaveLength(1);
        await shop.again("pay#0", children);
        await shop.run.waitForCompletion();
        expect(paidTo).toEqual(paid);
      },
    );
  }

  test("a refund in one item of a map puts no other item's child in doubt", async () => {
    const { pay: ship } = payment(down);
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      const errors = await ctx.map("person", ["a", "b"], async (scope, one) => {
        await scope.runChild(paying, one);
        if (one === "b") return undefined;
        await scope.sleep("1s");
        const send = () => scope.step("ship", ship.execute, { retry });
        return undoings["in a catch"](scope, send).catch((error: unknown) => error);
      });
      if (errors[0] !== undefined) throw errors[0];
    };
    await using shop = await started({ pay: { flow } });
    await shop.again();
    await shop.again("pay#0", "restart");
    await shop.run.waitForCompletion();
    expect(paidTo).toEqual(["a", "b", "a"]);
  });

  test("a child that is part of the error handling runs again for each restarted payment", async () => {
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      await ctx.runChild(paying, "charge");
      await ctx.step("ship", down, { retry }).catch(async (error: unknown) => {
        await ctx.runChild(paying, "refund");
        throw error;
      });
    };
    await using shop = await started({ pay: { flow } });
    await shop.again();
    await shop.again("pay#0", "restart");
    expect(paidTo).toEqual(["charge", "refund", "charge", "refund"]);
  });

  test("a node that has rejected the result of a child needs a choice", async () => {
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      await ctx.runChild(paying, "a");
      if ((await ctx.runChild(paying, "b")) === "b") throw new Error("declined");
    };
    await using shop = await started({ pay: { flow } });
    await shop.again();
    expect(await shop.letters()).toMatch(/resume.*restart.*rejected its result/);
  });

  test("a restart that answers no question starts all completed children again", async () => {
    const { pay: ship } = payment(down);
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      await ctx.runChild(paying, "a");
      await ctx.step("ship", ship.execute, { retry });
    };
    await using shop = await started({ pay: { flow } });
    await shop.again("pay#0", "restart");
    await shop.run.waitForCompletion();
    expect(paidTo).toEqual(["a", "a"]);
  });

  test("dead letters keep their own keys when the graph continues as new", async () => {
    const { keys, pay } = payment(never, never);
    const first = [{ nodeName: "pay" }, { nodeName: "pay" }, { nodeName: "loop", config: 0 }];
    const loop = (_ctx: object, _state: object, at: number) => ({
      nextNodes: at < 120 ? [{ nodeName: "loop", config: at + 1 }] : [],
    });
    const nodes = { pay, loop, split: () => ({ nextNodes: first }) };
    await using shop = await started(nodes, { start: "split" });
    expect((await shop.run.describe()).runNumber).toBeGreaterThan(1);
    await shop.again("pay#0");
    await shop.again("pay#1");
    expect(new Set(keys).size).toBe(2);
    expect(keys.slice(2).toSorted()).toEqual(keys.slice(0, 2).toSorted());
  });

  test("a fork repeats a retry that was undone with a new key", async () => {
    const { keys, pay } = payment(never, () => ({ nextNodes: [{ nodeName: "ship" }] }));
    const onFailure = (error: Error): never => {
      throw error;
    };
    const ship = { retry, execute: down, onFailure };
    await using shop = await started({ pay: { ...pay, compensate() {} }, ship });
    await shop.again();
    await (await shop.run.fork()).waitForCompletion();
    expect(keys.map((key) => keys.indexOf(key))).toEqual([0, 0, 2]);
  });

  test("a flow node repeats its steps with their keys, except those that failed or were undone", async () => {
    const keys: Record<string, Set<string>> = {};
    const use = ({ name, idempotencyKey }: StepContext): void =>
      void (keys[name] ??= new Set()).add(idempotencyKey);
    const flow = async (ctx: WorkflowContext): Promise<void> => {
      await ctx.step("charge", use);
      await ctx.saga("trip", async (saga) => {
        await saga.step("mail", use);
        await saga.step("hold", use, { compensate() {} });
        const book = async (step: StepContext): Promise<void> => {
          use(step);
          if ((keys["book"]?.size ?? 0) < 3) await down();
        };
        await saga.step("book", book, { retry });
      });
    };
    await using shop = await started({ pay: { flow } });
    const letters = await shop.runtime.getRun("w").query("raftwork:deadLetters");
    expect(letters).toMatchObject([{ id: "pay#0", isFlow: true }]);
    await shop.again();
    await shop.again();
    await shop.run.waitForCompletion();
    const sizes = Object.entries(keys).map(([name, { size }]) => `${name} ${size}`);
    expect(sizes).toEqual(["charge 1", "mail 1", "hold 3", "book 3"]);
  });

  test.each([
    { name: "is too large", result: { update: { text: "x".repeat(30_000) } } },
    { name: "is no value", result: { update: { f() {} } } },
    { name: "names no node", result: { nextNodes: [{ nodeName: "typo" }] } },
  ])("a node whose result $name is undone once, however often it is retried", async (one) => {
    const refunds: unknown[] = [];
    const pay = {
      execute: () => ({ ...one.result, data: "receipt" }),
      compensate: (_step: object, { data }: { data: unknown }) => refunds.push(data),
    };
    await using failing = await started({ pay }, { onNodeFailure: "fail" });
    await expect(failing.run.waitForCompletion()).rejects.toThrow('Step "pay" failed');
    expect(refunds).toEqual(["receipt"]);
    await using shop = await started({ pay });
    await shop.again();
    await shop.handle.stop();
    await expect(shop.run.waitForCompletion()).rejects.toThrow("cancelled");
    expect(refunds).toEqual(["receipt", "receipt"]);
  });

  test.each([true, false])("a retry in a pause runs unless it is discarded: %s", async (drops) => {
    const { keys, pay } = payment(down);
    await using shop = await started({ pay });
    await shop.handle.pause();
    await shop.again();
    if (drops) await shop.handle.discardNode("pay#0");
    await shop.handle.resume();
    await shop.run.waitForCompletion();
    expect(keys).toHaveLength(drops ? 1 : 2);
  });

  test("an id that the run never had and the discard of a running node are refused, but no repeat", async () => {
    const next = [{ nodeName: "late", delay: "1d" }, { nodeName: "wait" }];
    await using shop = await started({
      pay: () => ({ nextNodes: next }),
      late: () => {},
      wait: { flow: (ctx: WorkflowContext) => ctx.sleep("2d") },
    });
    const { handle } = shop;
    const refusal = { code: "ERR_INVALID_ARGUMENT" };
    for (const id of ["late", "late#1", "typo#0", undefined as never]) {
      await expect(handle.retryNode(id)).rejects.toMatchObject(refusal);
      await expect(handle.discardNode(id)).rejects.toMatchObject(refusal);
    }
    await expect(handle.discardNode("wait#0")).rejects.toMatchObject(refusal);
    await handle.discardNode("late#0");
    await handle.discardNode("late#0");
    await handle.retryNode("wait#0");
    await handle.retryNode("pay#0");
    expect((await handle.getStatus()).counts).toEqual({ executing: 1, waiting: 0, failed: 0 });
  });
});
