/**
 * Goal: starts and real attempts get spans in the right trace, and tracing never affects a run.
 * Method: the real SDK, exporting to memory.
 */
import { context, propagation, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";
import { AlwaysOffSampler, ParentBasedSampler } from "@opentelemetry/sdk-trace";
import {
  defineGraph,
  defineWorkflow,
  type RuntimeOptions,
  type StepContext,
  WorkflowRuntime,
} from "raftwork";
import { durable } from "raftwork/ai";
import { serve } from "raftwork/server";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { calls, MODES, rounds, says } from "../../ai/support/sdks.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { inSpan, pathsOf, registerSdk, unregisterSdk } from "../../support/spans.ts";

class CardError extends Error {
  override name = "CardError";
}

const ship = defineWorkflow({ name: "ship", version: 1 }, async (ctx) =>
  ctx.step("pack", () => "packed"),
);
const order = defineWorkflow({ name: "order", version: 2 }, async (ctx) => {
  await ctx.step("charge", async ({ attempt }) => {
    await inSpan("POST pay", () => {});
    if (attempt === 1) throw new CardError("declined");
  });
  await ctx.sleep("10ms");
  return ctx.runChild(ship);
});
const workflows = [order, ship];
const ORDER_PATHS = [
  "request",
  "request > start order",
  "request > start order > start ship",
  "request > start order > start ship > step pack",
  "request > start order > step charge",
  "request > start order > step charge",
  "request > start order > step charge > POST pay",
  "request > start order > step charge > POST pay",
];

function warnings(lines: readonly LogLine[]): LogLine[] {
  return lines.filter(({ message }) => /opentelemetry/i.test(message));
}

async function openReal(options: RuntimeOptions): Promise<WorkflowRuntime> {
  const dataDir = temporaryDirectory();
  return WorkflowRuntime.open({ dataDir, logger: recordingLogger([]), ...options });
}

describe("log lines", () => {
  test("of workflows, steps and failures have the ids of the run's trace", async () => {
    const spans = registerSdk();
    const lines: LogLine[] = [];
    const fails = defineWorkflow({ name: "fails", version: 1 }, async (ctx, waits: boolean) => {
      if (waits) await ctx.waitForSignal("never");
      ctx.logger.child({ own: 1 }).info({}, "in the function");
      const charge = ({ logger }: StepContext): never => {
        logger.info(new Error("odd"), "in the step");
        throw new CardError("declined");
      };
      await ctx.step("charge", charge, { retry: { maximumAttempts: 2 } });
    });
    const logger = recordingLogger(lines);
    await using runtime = await TestRuntime.open({ workflows: [fails], logger });
    await runtime.runWorkflow(fails, false).catch(() => {});
    // This run is evicted before it times out.
    await runtime.runWorkflow(fails, true, { runTimeout: "1h" }).catch(() => {});

    const spanOf = ({ fields }: LogLine): number =>
      spans().findIndex((span) => {
        const { traceId, spanId } = span.spanContext();
        return fields["trace_id"] === traceId && fields["span_id"] === spanId;
      });
    const ofRuns = lines.filter(({ level, fields }) => level !== "debug" && fields["workflowId"]);
    expect(spans().map(({ name }) => name.split(" ")[0])).toEqual([
      "start",
      "step",
      "step",
      "start",
    ]);
    expect(ofRuns.map((line) => [line.message, spanOf(line), line.fields["trace_flags"]])).toEqual([
      ["in the function", 0, "01"],
      ["in the step", 1, "01"],
      ["a step failed and will be retried", 0, "01"],
      ["in the step", 2, "01"],
      ["a step failed and will not be retried", 0, "01"],
      ["a run failed", 0, "01"],
      ["a run timed out", 3, "01"],
    ]);
  });
});

describe("spans", () => {
  test.each(["onEviction", "always"] as const)(
    "starts and attempts get one each, with replay %s",
    async (replay) => {
      const spans = registerSdk();
      await using runtime = await TestRuntime.open({ workflows, replay });
      await inSpan("request", () => runtime.runWorkflow(order, undefined, { workflowId: "o-1" }));
      expect(pathsOf(spans())).toEqual(ORDER_PATHS);

      const run = {
        "raftwork.workflow.id": "o-1",
        "raftwork.workflow.name": "order",
        "raftwork.workflow.version": 2,
        "raftwork.run.number": 1,
        "raftwork.node.id": "test-node",
      };
      const start = spans().find(({ name }) => name === "start order");
      expect([start?.kind, start?.attributes]).toEqual([SpanKind.PRODUCER, run]);
      const [failed, passed] = spans().filter(({ name }) => name === "step charge");
      const step = { ...run, "raftwork.operation.key": "step:charge#0" };
      expect(passed?.attributes).toEqual({ ...step, "raftwork.attempt": 2 });
      expect(passed?.status).toEqual({ code: SpanStatusCode.UNSET });
      expect(failed?.attributes).toEqual({
        ...step,
        "raftwork.attempt": 1,
        "error.type": "CardError",
      });
      expect(failed?.status).toEqual({ code: SpanStatusCode.ERROR, message: "declined" });
      expect(failed?.events[0]?.attributes).toMatchObject({
        "exception.type": "CardError",
        "exception.stacktrace": expect.stringContaining("traces.slow.ts"),
      });
    },
  );

  test("a run stays in its trace after a restart, and its replay adds no span", async () => {
    const spans = registerSdk();
    const slow = defineWorkflow({ name: "slow", version: 1 }, async (ctx) => {
      await ctx.step("before", () => 1);
      await ctx.sleep("30d");
      await ctx.step("after", () => 2);
    });
    await using runtime = await TestRuntime.open({ workflows: [slow] });
    const run = await runtime.startWorkflow(slow);
    await runtime.sleep("1d");
    await runtime.restart();
    await run.waitForCompletion();
    expect(pathsOf(spans())).toEqual([
      "start slow",
      "start slow > step after",
      "start slow > step before",
    ]);
  });

  test("an attempt that times out or is cancelled ends its span, although its function hangs", async () => {
    const spans = registerSdk();
    const hangs = defineWorkflow({ name: "hangs", version: 1 }, async (ctx) =>
      ctx.step("hang", () => new Promise(() => {}), { timeout: "1m" }),
    );
    await using runtime = await TestRuntime.open({ workflows: [hangs], stepGrace: "1ms" });
    const run = await runtime.startWorkflow(hangs);
    await runtime.sleep("90s");
    await run.cancel();
    await expect(run.waitForCompletion()).rejects.toThrow(/cancel/i);
    const steps = spans().filter(({ name }) => name === "step hang");
    expect(steps.map(({ attributes }) => attributes["error.type"])).toEqual([
      "StepTimeoutError",
      "CancelledError",
    ]);
  });

  test("a refused start has an error", async () => {
    const spans = registerSdk();
    await using runtime = await TestRuntime.open({ workflows });
    const options = { workflowId: "s", ifClosed: "fail" } as const;
    await runtime.runWorkflow(ship, undefined, options);
    await expect(runtime.startWorkflow(ship, undefined, options)).rejects.toThrow(/already/);
    expect(spans().at(-1)?.attributes["error.type"]).toBe("WorkflowAlreadyStartedError");
  });

  test("a returned query builder and a step's client are in the step's span", async () => {
    const spans = registerSdk();
    const lazy = defineWorkflow({ name: "lazy", version: 1 }, async (ctx) => {
      // oxlint-disable-next-line unicorn/no-thenable -- a query builder
      const query = { then: (done: () => void) => void inSpan("SELECT", done) };
      await ctx.step("read", () => query as unknown as Promise<void>);
      await ctx.step("call", ({ client }) => client.runWorkflow(ship));
    });
    await using runtime = await TestRuntime.open({ workflows: [lazy, ship] });
    await runtime.runWorkflow(lazy);
    expect(pathsOf(spans())).toContain("start lazy > step read > SELECT");
    expect(pathsOf(spans())).toContain("start lazy > step call > start ship > step pack");
  });

  test("graph nodes are steps", async () => {
    const spans = registerSdk();
    const graph = defineGraph<object, { fetch: undefined; store: undefined }>({
      name: "pipeline",
      version: 1,
      start: "fetch",
      nodes: {
        fetch: (ctx) => ({ nextNodes: [ctx.next("store")] }),
        store: () => ({}),
      },
    });
    await using runtime = await TestRuntime.open({ workflows: [graph], replay: "always" });
    await runtime.runWorkflow(graph, { initialState: {} });
    expect(pathsOf(spans())).toEqual([
      "start pipeline",
      "start pipeline > step fetch",
      "start pipeline > step store",
    ]);
  });

  test.each(MODES)("model and tool calls are steps: $name, replay $replay", async (mode) => {
    const { ai, mock, replay } = mode;
    const spans = registerSdk();
    const model = mock((call) => (rounds(call) < 1 ? [calls("double", { of: 2 })] : says("4")));
    const inputSchema = z.object({ of: z.number() });
    const double = ai.tool({ inputSchema, execute: ({ of }: { of: number }) => of * 2 });
    const agent = defineWorkflow({ name: "agent", version: 1 }, async (ctx) => {
      const wrap = durable(ctx);
      const parts = { model: wrap.model(model), tools: wrap.tools({ double }) };
      await ai.generateText({ ...parts, prompt: "?", stopWhen: ai.isStepCount(5) });
    });
    await using runtime = await TestRuntime.open({ workflows: [agent], replay });
    await runtime.runWorkflow(agent);
    expect(pathsOf(spans())).toEqual([
      "start agent",
      "start agent > step double",
      "start agent > step model",
      "start agent > step model",
    ]);
  });
});

describe("the trace of a run", () => {
  test("continue-as-new starts a new one, linked to the previous start", async () => {
    const spans = registerSdk();
    const loop = defineWorkflow({ name: "loop", version: 1 }, async (ctx, day: number) => {
      await ctx.step(`day ${day}`, () => day);
      return day === 1 ? ctx.continueAsNew(2) : day;
    });
    await using runtime = await TestRuntime.open({ workflows: [loop] });
    await inSpan("request", () => runtime.runWorkflow(loop, 1));
    expect(pathsOf(spans())).toEqual([
      "request",
      "request > start loop",
      "request > start loop > step day 1",
      "start loop",
      "start loop > step day 2",
    ]);
    const [first, next] = spans().filter(({ name }) => name === "start loop");
    expect(next?.links.map((link) => link.context.spanId)).toEqual([first?.spanContext().spanId]);
    expect(next?.attributes["raftwork.run.number"]).toBe(2);
  });

  test.each([
    { from: "step:b#0", steps: ["b"] },
    { from: 0, steps: ["a", "b"] },
  ])("a fork from $from is in its caller's, linked to the original", async ({ from, steps }) => {
    const spans = registerSdk();
    const two = defineWorkflow({ name: "two", version: 1 }, async (ctx) => {
      await ctx.step("a", () => 1);
      await ctx.step("b", () => 2);
    });
    await using runtime = await TestRuntime.open({ workflows: [two] });
    const run = await runtime.startWorkflow(two);
    await run.waitForCompletion();
    await inSpan("repair", async () => (await run.fork({ from })).waitForCompletion());
    expect(pathsOf(spans().slice(3))).toEqual([
      "repair",
      "repair > start two",
      ...steps.map((name) => `repair > start two > step ${name}`),
    ]);
    const [first, fork] = spans().filter(({ name }) => name === "start two");
    expect(fork?.links.map((link) => link.context.spanId)).toEqual([first?.spanContext().spanId]);
  });

  test("a fork by a process without an SDK does not join the original's", async () => {
    registerSdk();
    await using runtime = await TestRuntime.open({ workflows });
    const run = await runtime.startWorkflow(ship, undefined, { startDelay: "1h" });
    await run.waitForCompletion();
    unregisterSdk();
    const fork = await run.fork({ from: "step:pack#0" });
    const spans = registerSdk();
    await fork.waitForCompletion();
    expect(pathsOf(spans())).toEqual(["step pack"]);
  });

  test("a debounced run is in that of its last start, whose input it gets", async () => {
    const spans = registerSdk();
    await using runtime = await TestRuntime.open({ workflows });
    const options = { workflowId: "s", debounce: { wait: "1m" } } as const;
    await inSpan("first", () => runtime.startWorkflow(ship, undefined, options));
    await inSpan("last", () => runtime.runWorkflow(ship, undefined, options));
    expect(pathsOf(spans()).filter((path) => path.includes("step"))).toEqual([
      "last > start ship > step pack",
    ]);
  });

  test("each run of a schedule has its own, and the schedule has no spans", async () => {
    const spans = registerSdk();
    await using runtime = await TestRuntime.open({ workflows });
    await runtime.sleep("1m");
    await inSpan("request", () => runtime.schedule(ship, { scheduleId: "s", cron: "0 * * * *" }));
    await runtime.sleep("2h");
    expect(pathsOf(spans())).toEqual([
      "request",
      "start ship",
      "start ship",
      "start ship > step pack",
      "start ship > step pack",
    ]);
  });

  test("a command handler is not in the trace of the first command's sender", async () => {
    const spans = registerSdk();
    await using runtime = await TestRuntime.open();
    runtime.registerCommandHandler("reload", () => {});
    await inSpan("first", () => runtime.broadcastCommand({ command: "reload" }));
    await runtime.broadcastCommand({ command: "reload" });
    expect(pathsOf(spans())).toEqual(["first", "step reload", "step reload"]);
  });

  test("a run that was started without an SDK has one trace for each step and child", async () => {
    await using runtime = await TestRuntime.open({ workflows });
    const run = await runtime.startWorkflow(order, undefined, { startDelay: "1m" });
    const spans = registerSdk();
    await inSpan("waiter", () => run.waitForCompletion());
    const roots = spans().filter((span) => span.parentSpanContext === undefined);
    expect(pathsOf(roots)).toEqual(["start ship", "step charge", "step charge", "waiter"]);
  });

  test("a run whose start is not sampled records nothing", async () => {
    const spans = registerSdk({
      sampler: new ParentBasedSampler({ root: new AlwaysOffSampler() }),
    });
    await using runtime = await TestRuntime.open({ workflows });
    await runtime.runWorkflow(order);
    expect(spans()).toEqual([]);
  });

  test.each([
    { bytes: 10, kept: true },
    { bytes: 1024, kept: false },
  ])("baggage of $bytes bytes reaches the steps: $kept", async ({ bytes, kept }) => {
    const spans = registerSdk();
    const reads = defineWorkflow({ name: "reads", version: 1 }, async (ctx) =>
      ctx.step("read", () => propagation.getActiveBaggage()?.getEntry("tenant")?.value ?? null),
    );
    await using runtime = await TestRuntime.open({ workflows: [reads] });
    const value = "x".repeat(bytes);
    const baggage = propagation.createBaggage({ tenant: { value } });
    const active = propagation.setBaggage(context.active(), baggage);
    expect(await context.with(active, () => runtime.runWorkflow(reads))).toBe(kept ? value : null);
    expect(pathsOf(spans())).toEqual(["start reads", "start reads > step read"]);
  });

  test("a start by HTTP follows `traceparent`, unless a span of that trace is active", async () => {
    const spans = registerSdk();
    await using runtime = await openReal({ workflows });
    await using server = await inSpan("boot", () => serve(runtime, { port: 0 }));
    const request = (traceparent: string): Request =>
      new Request(`${server.url}api/v1/runs`, {
        method: "POST",
        headers: { "content-type": "application/json", traceparent },
        body: JSON.stringify({ workflow: "ship", startDelay: "1h" }),
      });
    const header = (traceId = "4bf92f3577b34da6a3ce929d0e0e4736"): string =>
      `00-${traceId}-00f067aa0ba902b7-01`;
    expect((await fetch(request(header()))).status).toBe(201);
    expect((await fetch(request("malformed"))).status).toBe(201);
    await using mounted = await serve(runtime, { listen: false, auth: { anonymous: "operate" } });
    await inSpan("POST", () =>
      mounted.fetch(request(header(trace.getActiveSpan()?.spanContext().traceId))),
    );
    expect(pathsOf(spans())).toEqual([
      "00f067aa0ba902b7 > start ship",
      "POST",
      "POST > start ship",
      "boot",
      "start ship",
    ]);
  });
});

describe("the engine", () => {
  test.each([
    { name: "a runtime", open: openReal },
    { name: "a test runtime", open: (options: object) => TestRuntime.open(options) },
  ])("$name keeps callers' spans from workflow functions and listeners", async ({ open }) => {
    registerSdk();
    const seen = new Map<string, boolean>();
    const look = (where: string): void => {
      seen.set(where, seen.get(where) === true || trace.getActiveSpan() !== undefined);
    };
    const looks = defineWorkflow({ name: "looks", version: 1 }, async (ctx) => {
      look("function");
      let isSignalled = false;
      ctx.onSignal("go", () => {
        look("handler");
        isSignalled = true;
      });
      await ctx.step("work", async ({ heartbeat, stream }) => {
        heartbeat(1);
        await stream("log").write("line");
        look("step");
      });
      await ctx.condition(() => isSignalled);
      await ctx.sleep("1ms");
      look("after a step and a timer");
    });
    await using runtime = await inSpan<WorkflowRuntime | TestRuntime>("boot", () =>
      open({ workflows: [looks] }),
    );
    runtime.events.on("checkpointSet", () => look("listener"));
    runtime.events.on("workflowCompleted", () => look("listener"));
    const run = await inSpan("start", () => runtime.startWorkflow(looks));
    await inSpan("signal", () => run.signal("go"));
    await inSpan("wait", () => run.waitForCompletion());
    expect(Object.fromEntries(seen)).toEqual({
      function: false,
      handler: false,
      step: true,
      listener: false,
      "after a step and a timer": false,
    });
  });

  const broken = (): never => {
    throw new Error("broken SDK");
  };
  const processor = { onStart() {}, onEnd() {}, forceFlush: broken, shutdown: broken };
  const registered = (): Record<"context" | "propagation", Record<string, () => unknown>> =>
    Reflect.get(globalThis, Symbol.for("opentelemetry.js.api.1"));
  const breaks = (part: "context" | "propagation", method: string) => (): void => {
    registerSdk();
    vi.spyOn(registered()[part], method).mockImplementation(broken);
  };

  test.each([
    { part: "sampler", set: () => registerSdk({ sampler: { shouldSample: broken } }) },
    {
      part: "onStart",
      set: () => registerSdk({ spanProcessors: [{ ...processor, onStart: broken }] }),
    },
    {
      part: "onEnd",
      set: () => registerSdk({ spanProcessors: [{ ...processor, onEnd: broken }] }),
    },
    { part: "inject", set: breaks("propagation", "inject") },
    { part: "extract", set: breaks("propagation", "extract") },
    { part: "context.active", set: breaks("context", "active") },
    { part: "context.with", set: breaks("context", "with") },
    {
      part: "getTracer",
      set: () => {
        trace.setGlobalTracerProvider({ getTracer: broken });
        onTestFinished(unregisterSdk);
      },
    },
  ])("warns once and runs each step once if the SDK's $part throws", async ({ set }) => {
    set();
    const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, day: number) =>
      day === 1 ? ctx.continueAsNew(2) : ctx.runChild(ship),
    );
    const lines: LogLine[] = [];
    const logger = recordingLogger(lines);
    await using runtime = await TestRuntime.open({ workflows: [parent, ship], logger });
    expect(await runtime.runWorkflow(parent, 1)).toBe("packed");
    expect(runtime.executions("pack")).toBe(1);
    expect(warnings(lines)).toMatchObject([
      { level: "warn", fields: { err: { message: "broken SDK" } } },
    ]);
  });

  test("warns once, with the version to install, if its API is newer than the SDK's", async () => {
    const getTracer = vi.fn<() => void>();
    // This is what an older copy leaves when an SDK registers through it.
    const older = { version: "1.4.1", trace: { getTracer } };
    Reflect.set(globalThis, Symbol.for("opentelemetry.js.api.1"), older);
    onTestFinished(unregisterSdk);
    const lines: LogLine[] = [];
    await using runtime = await TestRuntime.open({ workflows, logger: recordingLogger(lines) });
    expect(await runtime.runWorkflow(order)).toBe("packed");
    expect(getTracer).not.toHaveBeenCalled();
    expect(warnings(lines)).toMatchObject([
      {
        message: expect.stringContaining("newer than the SDK's"),
        fields: { fix: "npm install --save-exact @opentelemetry/api@1.4.1" },
      },
    ]);
  });
});

test("traces are joined by a propagator that injects only the active context, as Sentry's does", async () => {
  const spans = registerSdk();
  const inject = propagation.inject.bind(propagation);
  const spy = vi.spyOn(propagation, "inject").mockImplementation((given, carrier) => {
    if (given === context.active()) inject(given, carrier);
  });
  onTestFinished(() => spy.mockRestore());
  await using runtime = await TestRuntime.open({ workflows });
  await inSpan("request", () => runtime.runWorkflow(order));
  expect(pathsOf(spans())).toEqual(ORDER_PATHS);
});
