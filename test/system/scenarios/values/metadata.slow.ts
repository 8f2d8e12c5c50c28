/**
 * Goal: metadata reaches every run and step that it should, and interceptors wrap every attempt.
 * Method: one node and three, in every mode.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import {
  defineGraph,
  defineWorkflow,
  type Interceptor,
  type Metadata,
  type RunFailure,
} from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

const tenants = new AsyncLocalStorage<string | undefined>();
const tenancy: Interceptor = {
  metadata: () => ({ tenant: tenants.getStore() }),
  step: (step, next) => tenants.run(step.metadata["tenant"], next),
};
const interceptors = [tenancy];
const ONCE = { retry: { maximumAttempts: 1 } };

const leaf = defineWorkflow({ name: "leaf", version: 1 }, async (ctx) => ({
  ...ctx.metadata,
  inStep: await ctx.step("look", () => tenants.getStore()),
}));

describeModes(MODES, (mode, test) => {
  test("runs that a run or its step starts inherit, also after it continues", async () => {
    const root = defineWorkflow<number, unknown>(
      { name: "root", version: 1 },
      async (ctx, round) => {
        if (round === 1) return ctx.continueAsNew(2);
        await ctx.startWorkflow(leaf, undefined, { workflowId: "other" });
        return [
          await ctx.runChild(leaf, undefined, { metadata: { user: "child", tenant: undefined } }),
          await ctx.step("start", ({ client }) =>
            client.runWorkflow(leaf, undefined, { workflowId: "by step" }),
          ),
        ];
      },
    );
    await using runtime = await openIn(mode, [root, leaf], { interceptors });
    const run = await tenants.run("acme", () =>
      runtime.startWorkflow(root, 1, { metadata: { user: "u-7" } }),
    );
    const inherited = { tenant: "acme", user: "u-7", inStep: "acme" };
    expect(await run.waitForCompletion()).toEqual([{ ...inherited, user: "child" }, inherited]);
    expect(await runtime.getRun("other").waitForCompletion()).toEqual(inherited);
    expect((await run.describe()).metadata).toEqual({ tenant: "acme", user: "u-7" });
  });

  test("a fork and a rerun keep the run's metadata, whoever calls them", async () => {
    await using runtime = await openIn(mode, [leaf], { interceptors });
    const metadata = { tenant: "acme" };
    const run = await tenants.run("loses", () =>
      runtime.startWorkflow(leaf, undefined, { metadata }),
    );
    await run.waitForCompletion();
    for (const again of [() => run.fork({ from: "step:look#0" }), () => run.fork({ from: 0 })]) {
      const next = await tenants.run("operator", again);
      expect(await next.waitForCompletion()).toEqual({ tenant: "acme", inStep: "acme" });
    }
    const plain = await runtime.startWorkflow(leaf);
    await plain.waitForCompletion();
    expect((await plain.describe()).metadata).toEqual({});
  });

  test("a debounced run has the metadata of its last input, also in another version", async () => {
    const newer = defineWorkflow({ name: "leaf", version: 2 }, async (ctx) => ctx.metadata);
    await using runtime = await openIn(mode, [leaf, newer]);
    const options = { workflowId: "one", debounce: { wait: "1m" } } as const;
    await runtime.startWorkflow(leaf, undefined, { ...options, metadata: { user: "first" } });
    const run = await runtime.startWorkflow(newer, undefined, {
      ...options,
      metadata: { user: "last" },
    });
    expect(await run.waitForCompletion()).toEqual({ user: "last" });
  });

  test("the metadata of a debounced input reaches its continuation, handler and fork", async () => {
    const handler = defineWorkflow(
      { name: "handler", version: 1 },
      async (ctx, _failure: RunFailure) => ctx.metadata,
    );
    const sync = defineWorkflow<boolean, Metadata>(
      { name: "sync", version: 1, onFailure: handler },
      async (ctx, continues) => (continues ? ctx.continueAsNew(false) : ctx.metadata),
    );
    await using runtime = await openIn(mode, [sync, handler]);
    const merged = async (workflowId: string, continues: boolean, metadata: Metadata) => {
      const options = { workflowId, debounce: { wait: "1m" } } as const;
      const signal = { name: "between" };
      await runtime.startWorkflow(sync, false, {
        ...options,
        signal,
        metadata: { tenant: "a", user: "a" },
      });
      return runtime.startWorkflow(sync, continues, { ...options, metadata });
    };
    const last = { tenant: "b" };
    const plain = await merged("plain", false, last);
    expect(await plain.waitForCompletion()).toEqual(last);
    expect((await plain.describe()).metadata).toEqual(last);
    expect(await (await plain.fork({ from: 0 })).waitForCompletion()).toEqual(last);
    expect(await (await merged("continued", true, last)).waitForCompletion()).toEqual(last);
    expect(await (await merged("none", true, {})).waitForCompletion()).toEqual({});
    await (await merged("terminated", false, last)).terminate();
    await runtime.sleep("20s");
    const { runs } = await runtime.listRuns({ workflowName: "handler" });
    expect(await runtime.getRun(runs[0]?.workflowId ?? "").waitForCompletion()).toEqual(last);
  });

  test("a schedule gives its runs the metadata of its start, and only that", async () => {
    const wrapped = new Set<string>();
    const noting: Interceptor = {
      step: ({ workflowName }, next) => wrapped.add(workflowName) && next(),
    };
    await using runtime = await openIn(mode, [leaf], { interceptors: [tenancy, noting] });
    const schedule = await tenants.run("creator", () =>
      runtime.schedule(leaf, {
        scheduleId: "s",
        every: "1d",
        start: { metadata: { user: "cron" } },
      }),
    );
    await schedule.update({ every: "2d" });
    await schedule.update({ start: null });
    await schedule.update({ start: { runTimeout: "1h" } });
    expect((await schedule.describe()).metadata).toEqual({ user: "cron" });
    expect(await (await schedule.trigger()).waitForCompletion()).toEqual({ user: "cron" });
    expect([...wrapped]).toEqual(["leaf"]);
    await schedule.update({ start: { metadata: {} } });
    expect((await schedule.describe()).metadata).toEqual({});
  });

  test("a graph shows its input's metadata over the run's, and passes on the run's", async () => {
    const graph = defineGraph<Record<string, unknown>, { node: void; broken: void; flow: void }>({
      name: "graph",
      version: 1,
      start: "node",
      nodes: {
        node: (ctx) => ({
          update: { node: ctx.metadata, store: tenants.getStore() },
          nextNodes: [ctx.next("broken")],
        }),
        broken: () => Promise.reject(new Error("down")),
        flow: {
          flow: async (ctx) => ({
            update: { flow: ctx.metadata, child: await ctx.runChild(leaf) },
          }),
        },
      },
    });
    // An interceptor sees and gives the node's own kind of result.
    const fallback: Interceptor = {
      step: (_step, next) => next().catch(() => ({ nextNodes: [{ nodeName: "flow" }] })),
    };
    await using runtime = await openIn(mode, [graph, leaf], {
      interceptors: [tenancy, fallback],
    });
    const input = { initialState: {}, metadata: { tenant: "input" } };
    const shown = { tenant: "input", user: "u-7" };
    expect(
      await runtime.runWorkflow(graph, input, { metadata: { tenant: "run", user: "u-7" } }),
    ).toEqual({
      node: shown,
      store: "input",
      flow: shown,
      child: { tenant: "run", user: "u-7", inStep: "run" },
    });
  });
});

describe("interceptors", () => {
  const stepping = (fn: () => unknown, options: object = ONCE) =>
    defineWorkflow({ name: "one", version: 1 }, async (ctx) => ctx.step("only", fn, options));

  test("wrap each attempt of each kind of step once, the first outermost, and no replay", async () => {
    const calls: string[] = [];
    const noting = (label: string): Interceptor => ({
      step: ({ workflowName, workflowId, runNumber, name, attempt }, next) => {
        calls.push(`${label} ${workflowName} ${workflowId}#${runNumber} ${name} ${attempt}`);
        return next();
      },
    });
    const all = defineWorkflow({ name: "all", version: 1 }, async (ctx) => {
      await ctx.replicatedVar("computed", () => 1);
      await ctx.saga("saga", async (saga) => {
        await saga.step(
          "retried",
          ({ attempt }) => (attempt === 1 ? Promise.reject(new Error()) : 1),
          {
            compensate: () => {},
          },
        );
        throw new Error("undo");
      });
    });
    await using runtime = await TestRuntime.open({
      workflows: [all],
      replay: "always",
      interceptors: [noting("outer"), noting("inner")],
    });
    await errorOf(runtime.runWorkflow(all, undefined, { workflowId: "id" }));
    expect(calls).toEqual(
      ["computed 1", "retried 1", "retried 2", "retried 1"].flatMap((step) => [
        `outer all id#1 ${step}`,
        `inner all id#1 ${step}`,
      ]),
    );
  });

  test("decide the outcome, also of a mock, and may be instances of a class", async () => {
    class Doubling {
      readonly factor = 2;
      async step(_step: unknown, next: () => Promise<unknown>): Promise<number> {
        return ((await next()) as number) * this.factor;
      }
    }
    const one = stepping(() => 1);
    await using runtime = await TestRuntime.open({
      workflows: [one],
      interceptors: [new Doubling()],
    });
    expect(await runtime.runWorkflow(one)).toBe(2);
    runtime.mockStep("only", () => 21);
    expect(await runtime.runWorkflow(one)).toBe(42);
  });

  test("keep their context for a query builder, which starts its work in then", async () => {
    const one = stepping(() => ({
      // oxlint-disable-next-line unicorn/no-thenable -- what is tested
      then: (resolve: (value: unknown) => void) => resolve(tenants.getStore()),
    }));
    await using runtime = await TestRuntime.open({ workflows: [one], interceptors });
    expect(await tenants.run("acme", () => runtime.runWorkflow(one))).toBe("acme");
  });

  type Wrap = NonNullable<Interceptor["step"]>;

  /**
   * Returns the result or the error's message, for a step that pays and for one that is declined.
   */
  async function outcomesWith(step: Wrap): Promise<unknown[]> {
    let isDeclined = false;
    const one = stepping(() => (isDeclined ? Promise.reject(new Error("declined")) : "receipt"));
    await using runtime = await TestRuntime.open({
      workflows: [one],
      interceptors: [tenancy, { step }],
    });
    const run = () => runtime.runWorkflow(one).catch(({ cause }) => cause.cause.message);
    const paid = await run();
    isDeclined = true;
    return [paid, await run()];
  }

  test.each<[string, Wrap]>([
    ["return", async (_, next) => void (await next())],
    ["await", (_, next) => void next()],
    ["return a chain", (_, next) => void next().then(String).finally(String)],
    [
      "await it before other work",
      async (_, next) => void (await [next(), new Promise(setImmediate)][1]),
    ],
    ["await, but return a value", (_, next) => [next()].length],
    ["throw again", (_, next) => next().catch(() => {})],
  ])("leave the step's outcome if they do not %s", async (_, step) => {
    expect(await outcomesWith(step)).toEqual(["receipt", "declined"]);
  });

  test.each<[string, Wrap, unknown[]]>([
    ["drop a result", (_, next) => next().then(() => null), [null, "declined"]],
    ["replace an error", (_, next) => next().catch(() => "later"), ["receipt", "later"]],
  ])("with a value of their own can %s", async (_, step, expected) => {
    expect(await outcomesWith(step)).toEqual(expected);
  });

  test.each<[string, () => unknown]>([
    ["nothing", () => {}],
    ["a value", () => 1],
    ["an error", () => JSON.parse("")],
  ])(
    "that end with %s before next() fail the attempt, and cannot call it later",
    async (name, end) => {
      const one = stepping(() => 1);
      const gate = Promise.withResolvers<void>();
      const step: Wrap = (_, call) => {
        void gate.promise.then(call);
        return end();
      };
      await using runtime = await TestRuntime.open({
        workflows: [one],
        interceptors: [{ metadata: () => ({}) }, { step }],
      });
      const { message } = await errorOf(runtime.runWorkflow(one));
      expect(message).toMatch(
        name === "an error" ? /JSON/ : /interceptors\[1]\.step.*return next\(\)/,
      );
      gate.resolve();
      await runtime.sleep("1s");
      expect(runtime.executions("only")).toBe(0);
    },
  );

  test("cannot call a step twice", async () => {
    const one = stepping(() => 1);
    const twice: Interceptor = { step: (_step, call) => call().then(call) };
    await using runtime = await TestRuntime.open({ workflows: [one], interceptors: [twice] });
    expect((await errorOf(runtime.runWorkflow(one))).message).toContain("called once");
    expect(runtime.executions("only")).toBe(1);
  });

  test("cannot call a step whose attempt has timed out", async () => {
    const one = stepping(() => 1, { ...ONCE, timeout: "1s" });
    const late: Interceptor = { step: (_step, call) => runtime.sleep("2s").then(call) };
    await using runtime: TestRuntime = await TestRuntime.open({
      workflows: [one],
      interceptors: [late],
      stepGrace: 0,
    });
    await errorOf(runtime.runWorkflow(one));
    await runtime.sleep("5s");
    expect(runtime.executions("only")).toBe(0);
  });

  test.each([
    [tenancy, "interceptors", "an array"],
    [[() => {}], "interceptors[0]", "a function metadata or step"],
    [[null], "interceptors[0]", "a function metadata or step"],
    [[{ ...tenancy, steps: () => {} }], "interceptors[0].steps", "metadata, step"],
    [[tenancy, { metadata: {} }], "interceptors[1].metadata", "a function"],
  ])("are checked at open (%#)", async (value, field, expected) => {
    const error = await errorOf(TestRuntime.open({ interceptors: value as never }));
    expect(error).toMatchObject({ code: "ERR_INVALID_ARGUMENT", field });
    expect(error.message).toContain(expected);
  });
});

describe("metadata", () => {
  const sized = (bytes: number): Metadata => ({ a: "x".repeat(bytes - '{"a":""}'.length) });

  test.each([
    ["acme", "an object of strings"],
    [["acme"], "an object of strings"],
    [new Map([["a", "b"]]), "a Map"],
    [Promise.resolve({}), "a Promise"],
    [{ tenant: 7 }, ".tenant"],
    [{ tenant: null }, "a string"],
    [sized(8193), "8193 bytes"],
  ])("is checked, from a call and from an interceptor (%#)", async (value, expected) => {
    const returned: unknown[] = [];
    await using runtime = await TestRuntime.open({
      workflows: [leaf],
      interceptors: [{ metadata: () => returned[0] as never }],
    });
    const ofCall = await errorOf(
      runtime.startWorkflow(leaf, undefined, { metadata: value as never }),
    );
    returned.push(value);
    for (const error of [ofCall, await errorOf(runtime.startWorkflow(leaf))]) {
      expect(error.code).toBe("ERR_INVALID_ARGUMENT");
      expect(error.message).toContain(expected);
    }
    expect(await runtime.countRuns()).toBe(0);
  });

  test("has one limit for inherited and added values, and cannot be changed", async () => {
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
      if (!Object.isFrozen(ctx.metadata)) return "not frozen";
      await ctx.runChild(leaf);
      return ctx.runChild(leaf, undefined, { metadata: { b: "" } });
    });
    await using runtime = await TestRuntime.open({ workflows: [parent, leaf] });
    const error = await errorOf(runtime.runWorkflow(parent, undefined, { metadata: sized(8192) }));
    expect(error.message).toContain("at most 8192 bytes");
    expect(runtime.executions("look")).toBe(1);
  });
});
