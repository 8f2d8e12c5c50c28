/**
 * Goal: the guard reports the non-deterministic calls of workflow functions, nothing else, and
 * changes nothing.
 */

import { randomBytes, randomInt, randomUUID, webcrypto } from "node:crypto";
import { inspect, promisify } from "node:util";
import { trace } from "@opentelemetry/api";
import {
  defineGraph,
  defineWorkflow,
  registerType,
  unguarded,
  type WorkflowContext,
  WorkflowRuntime,
} from "raftwork";
import { TestCluster, TestRuntime, type TestRuntimeOptions } from "raftwork/testing";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import type { Logger } from "../../../../src/util/base/logger.ts";
import { useRules } from "../../../support/nodes/production.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { registerSdk } from "../../../support/spans.ts";

type Body = (ctx: WorkflowContext) => unknown;

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function workflowOf(body: Body) {
  return defineWorkflow({ name: "invoice", version: 1 }, async (ctx) => await body(ctx));
}

/** Collects the messages of warnings. Like most loggers, it reads the clock. */
function recorder(): { logger: Logger; warnings: string[] } {
  const warnings: string[] = [];
  const stamp = (): void => void Date.now();
  const warn = ({ err }: { err?: Error }, message: string): void => {
    stamp();
    warnings.push(err?.message ?? message);
  };
  const logger: Logger = { debug: stamp, info: stamp, warn, error: warn, child: () => logger };
  return { logger, warnings };
}

async function run(body: Body, options: TestRuntimeOptions = {}) {
  const { logger, warnings } = recorder();
  const workflow = workflowOf(body);
  await using runtime = await TestRuntime.open({ logger, ...options });
  runtime.registerWorkflow(workflow);
  return { result: await runtime.runWorkflow(workflow), warnings };
}

function globals(): unknown[] {
  const owners = [globalThis, Date, Date.prototype, Math, process.hrtime, performance, crypto];
  const inherited = [performance, crypto].map((one): unknown => Object.getPrototypeOf(one));
  return [...owners, ...inherited].flatMap((owner) =>
    Object.entries(Object.getOwnPropertyDescriptors(owner))
      .filter(([key]) => owner !== globalThis || /^(Date|fetch|set[A-Z].*)$/.test(key))
      .map(([, { value }]): unknown => value)
      .concat(process.hrtime, Object.getOwnPropertySymbols(Date.prototype).length),
  );
}

function expectGlobals(before: unknown[]): void {
  const after = globals();
  expect(after.length).toBe(before.length);
  expect(after.filter((value, at) => !Object.is(value, before[at]))).toEqual([]);
}

describe("reported in a run of 0.7.0, which continues", () => {
  beforeEach(() => void useRules(6));

  test.each<[string, string, () => unknown]>([
    ["Date.now()", "ctx.now()", () => Date.now()],
    ["new Date()", "new Date(ctx.now())", () => new Date()],
    ["Temporal.Now.plainDateISO()", "Temporal.Instant", () => Temporal.Now.plainDateISO()],
    ["performance.now()", "ctx.now()", () => performance.now()],
    ["process.hrtime()", "ctx.now()", () => process.hrtime()],
    ["process.hrtime.bigint()", "ctx.now()", () => process.hrtime.bigint()],
    ["Math.random()", "ctx.random()", () => Math.random()],
    ["crypto.randomUUID()", "ctx.uuid()", () => crypto.randomUUID()],
    ["crypto.randomUUID()", "ctx.uuid()", () => randomUUID()],
    ["crypto.randomBytes()", "ctx.random()", () => randomBytes(4)],
    ["crypto.randomInt()", "ctx.random()", () => randomInt(4)],
    [
      "crypto.getRandomValues()",
      "ctx.random()",
      () => webcrypto.getRandomValues(new Uint8Array(1)),
    ],
    ["setTimeout()", "ctx.sleep()", () => clearTimeout(setTimeout(() => {}, 1))],
    ["setInterval()", "ctx.sleep()", () => clearInterval(setInterval(() => {}, 1))],
    ["setImmediate()", "ctx.sleep()", () => clearImmediate(setImmediate(() => {}))],
    ["fetch()", "ctx.step()", () => fetch("data:,").catch(() => {})],
  ])("%s, with the workflow, the line and %s (%#)", async (call, advice, make) => {
    const { warnings } = await run(async (ctx) => {
      await ctx.sleep("1s");
      make();
    });
    expect(warnings).toHaveLength(1);
    expect(warnings[0]).toContain(`Workflow "invoice" calls ${call} at `);
    expect(warnings[0]).toMatch(/call-guard\.isolated\.slow\.ts:\d+:\d+, /);
    expect(warnings[0]).toContain(`use ${advice}`);
  });

  test("each call site once, however often it is run and replayed", async () => {
    const body: Body = async (ctx) => {
      for (let round = 0; round < 3; round += 1) {
        for (let draw = 0; draw < 100_000; draw += 1) Math.random();
        await ctx.sleep("1s");
        Date.now();
      }
    };
    expect((await run(body, { replay: "always" })).warnings).toHaveLength(2);
  });

  test("in scopes, handlers, predicates and flow nodes, and after a date was decoded", async () => {
    const flow = async () => ({ data: Math.random() });
    const graph = defineGraph({
      name: "graph",
      version: 1,
      start: "one",
      nodes: { one: { flow } },
    });
    const body: Body = async (ctx) => {
      await ctx.step("date", () => new Date(0));
      void performance.now();
      await ctx.map("items", [1], async () => Math.random());
      let isSignalled = false;
      ctx.onSignal("go", () => {
        isSignalled = Math.random() < 1;
      });
      await ctx.getRun(ctx.workflowId).signal("go");
      await ctx.condition(() => isSignalled && Date.now() > 0);
      await ctx.runChild(graph, { initialState: {} });
    };
    const { warnings } = await run(body, { workflows: [graph] });
    const calls = warnings.map((text) => /calls (.*) at/.exec(text)?.[1]);
    const random = "Math.random()";
    expect(calls).toEqual(["performance.now()", random, random, "Date.now()", random]);
  });

  test("a test runtime or cluster without a logger prints a call site once", async () => {
    const emitted = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    const workflow = workflowOf(() => void Math.random());
    await using cluster = await TestCluster.open({ workflows: [workflow] });
    await cluster.runWorkflow(workflow);
    expect(emitted.mock.calls).toMatchObject([[{ code: "ERR_NON_DETERMINISTIC_CALL" }]]);
    await using runtime = await TestRuntime.open({ workflows: [workflow] });
    await runtime.runWorkflow(workflow);
    expect(emitted).toHaveBeenCalledTimes(1);
    await run(() => void Math.random(), { logger: undefined });
    expect(emitted).toHaveBeenCalledTimes(2);
  });
});

describe("not reported", () => {
  test("steps, whenLive, the logger, the console, interceptors, schemas and registered types", async () => {
    class Stamp {
      readonly at = Date.now();
    }
    registerType({
      name: "Stamp",
      is: (value) => value instanceof Stamp,
      encode: () => Date.now(),
      decode: () => new Stamp(),
    });
    const isLater = async (): Promise<boolean> => (await Promise.resolve(Date.now())) <= Date.now();
    const input = z.number().refine(isLater);
    const child = defineWorkflow({ name: "child", version: 1, input }, async () => {});
    const body: Body = async (ctx) => {
      const stamp = await ctx.step("stamp", () => new Stamp());
      await ctx.replicatedVar("stamp", stamp);
      ctx.whenLive(() => void isLater());
      ctx.logger.child({}).info({}, "stamped");
      console.debug();
      await ctx.runChild(child, 1);
      return new Date(ctx.now());
    };
    const metadata = () => ({ at: `${Date.now()}` });
    const step = (_step: unknown, next: () => Promise<unknown>) => Date.now() > 0 && next();
    const { warnings } = await run(body, {
      workflows: [child],
      interceptors: [{ metadata, step }],
    });
    expect(warnings).toEqual([]);
  });

  test("what is called in unguarded, also after an await in it", async () => {
    const body: Body = async () => {
      await unguarded(async () => [new Date(), await Promise.resolve(), Math.random()]);
      return unguarded(() => Date.now()) > 0;
    };
    expect(await run(body)).toEqual({
      result: true,
      warnings: [],
    });
    await expect(run(() => unguarded(() => 1) + Math.random())).rejects.toThrow("Math.random()");
  });

  test("application code that the function wakes, or that runs between the halves of a turn", async () => {
    const reached = Promise.withResolvers<void>();
    const woken = reached.promise.then(() => Date.now());
    let isDone = false;
    const poll = (): unknown => isDone || (Math.random() < 1 && setImmediate(poll));
    poll();
    const { warnings } = await run(async (ctx) => {
      await ctx.sleep("1s");
      reached.resolve();
    });
    isDone = true;
    await woken;
    expect(warnings).toEqual([]);
  });
});

describe("outside production, a call", () => {
  test.each<[string, Body]>([
    ["before its next step", (ctx) => ctx.step(crypto.randomUUID(), () => {})],
    ["instead of completing it", () => Math.random()],
    ["at new Date()", () => new Date()],
    [
      "although the function catches every error",
      async (ctx) => {
        for (;;) {
          try {
            await ctx.step("pay", () => {}, { timeout: 1000 + Math.round(Math.random()) });
          } catch {}
        }
      },
    ],
  ])("blocks the run %s, and corrected code resumes it", async (_name, body) => {
    const workflow = workflowOf(body);
    const step = vi.fn((_step: unknown, next: () => Promise<unknown>) => next());
    const options = { interceptors: [{ step }] };
    await using runtime = await TestRuntime.open({ workflows: [workflow], ...options });
    const blocked: Error[] = [];
    runtime.events.on("runBlocked", ({ error }) => blocked.push(error));
    const started = await runtime.startWorkflow(workflow);
    await expect(started.waitForCompletion()).rejects.toThrow(/every replay calls it again/);
    const location = expect.stringContaining("call-guard.isolated.slow.ts");
    expect(blocked).toMatchObject([{ code: "ERR_NON_DETERMINISTIC_CALL", location }]);
    expect(step).not.toHaveBeenCalled();
    await runtime.restart({ workflows: [workflowOf(() => "fixed")] });
    expect(await started.waitForCompletion()).toBe("fixed");
  });
});

describe("the application sees no difference", () => {
  test("in prototypes, and in the class Date that exempt code reads", async () => {
    const prototypes = (): unknown[] =>
      [performance, crypto].flatMap((one) =>
        Object.values(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(one))).flatMap(
          (member): unknown[] => Object.values(member),
        ),
      );
    const [Loaded, before] = [Date, prototypes()];
    const { result } = await run(() => [
      unguarded(() => new Map([[Loaded, "date"]]).get(Date)),
      prototypes().every((member, at) => member === before[at]),
    ]);
    expect(result).toEqual(["date", true]);
  });

  test("in dates that are stored under fake timers", async () => {
    for (const fake of [() => vi.useFakeTimers({ now: 5000 }), () => vi.setSystemTime(5000)]) {
      fake();
      const body: Body = async (ctx) => (await ctx.replicatedVar("since", new Date(7))).value;
      const { result } = await run(async (ctx) => [await body(ctx), new Date(8)]);
      expect((result as Date[]).map(Number)).toEqual([7, 8]);
      vi.useRealTimers();
    }
  });

  test("in values, mocks and the constructor of dates", async () => {
    const Loaded = Date;
    class Day extends Date {}
    const random = vi.spyOn(Math, "random").mockReturnValue(0.25);
    const checks = [
      () => unguarded(Math.random) === 0.25 && vi.isMockFunction(Math.random),
      () => new Date(0).constructor === Date,
      () => new Date(0).constructor === Loaded,
      () => new Date(0) instanceof Date && new Day(0) instanceof Day && Date.UTC(1970) === 0,
      () => inspect(new Date(0)) === "1970-01-01T00:00:00.000Z",
      () => Object.assign(new Date(0), { constructor: Day }).constructor === Day,
      () => promisify(setTimeout).name === "setTimeout",
    ];
    const before = globals();
    const { result } = await run(async (ctx) => {
      const results: boolean[] = [];
      for (const check of checks) results.push(await ctx.sleep("1s").then(check));
      await ctx.step("look", () => expectGlobals(before), { retry: { maximumAttempts: 1 } });
      return results;
    });
    expect(result).toEqual(checks.map(() => true));
    expectGlobals(before);
    expect(Math.random).toBe(random);
  });

  test.each([
    ["fake", "open", "real", "close"],
    ["fake", "open", "close", "real"],
    ["open", "fake", "real", "close"],
    ["open", "fake", "close", "real"],
  ])("with fake timers: %s, %s, %s, %s", async (...order) => {
    useRules(6);
    const before = globals();
    const { logger, warnings } = recorder();
    const workflow = workflowOf(() => [Date.now(), new Date().getTime()]);
    let runtime: TestRuntime | undefined;
    for (const [at, action] of order.entries()) {
      if (action === "fake") vi.useFakeTimers({ now: 5000 });
      if (action === "real") vi.useRealTimers();
      if (action === "open") runtime = await TestRuntime.open({ workflows: [workflow], logger });
      if (action === "close") await runtime?.close();
      if (at === 1) expect(await runtime?.runWorkflow(workflow)).toEqual([5000, 5000]);
    }
    expect(warnings).toHaveLength(2);
    expectGlobals(before);
  });

  test("with two runtimes, of which each reports its own runs", async () => {
    useRules(6);
    const before = globals();
    const bodies = [() => Math.random(), () => Date.now()];
    const found = await Promise.all(
      bodies.map(async (call) => {
        const { logger, warnings } = recorder();
        const workflow = workflowOf(async (ctx) => {
          for (let round = 0; round < 20; round += 1) await ctx.step("work", () => {}).then(call);
        });
        const dataDir = temporaryDirectory();
        await using runtime = await WorkflowRuntime.open({
          dataDir,
          workflows: [workflow],
          logger,
        });
        await runtime.runWorkflow(workflow);
        return warnings.flatMap((text) => /calls (.*) at/.exec(text)?.[1] ?? []);
      }),
    );
    expect(found).toEqual([["Math.random()"], ["Date.now()"]]);
    expectGlobals(before);
  });

  test("with OpenTelemetry, whose spans are recorded and not reported", async () => {
    useRules(6);
    const endedSpans = registerSdk();
    const tracer = trace.getTracer("shop");
    const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) =>
      ctx.step("pack", () => tracer.startSpan("in a step").end()),
    );
    const body: Body = async (ctx) => {
      await ctx.runChild(child);
      ctx.whenLive(() => tracer.startSpan("when live").end());
      Math.random();
    };
    const { warnings } = await tracer.startActiveSpan("buy", () =>
      run(body, { workflows: [child] }),
    );
    expect(warnings).toEqual([expect.stringContaining("calls Math.random() at")]);
    const names = endedSpans().map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining(["in a step", "when live"]));
  });
});
