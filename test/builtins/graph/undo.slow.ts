// Goal: a graph that fails or is cancelled cleans up like a saga, and its automatic continuation
// does not show. Method: small graphs on virtual time that write a ledger; with `replay: "always"`
// each is also replayed after every event.
import {
  defineGraph,
  defineWorkflow,
  type GraphFlowContext,
  type GraphNodeContext,
  RetryAfter,
  type StepContext,
} from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { APIS, graphOf } from "./both-apis.ts";

const ONCE = { maximumAttempts: 1 };
const fraud = { retry: ONCE, run: () => Promise.reject(new Error("stolen card")) };
const later = (nodeName: string, delay = 1000) => ({ nodeName, delay });

/** A node that writes its effect and its compensation into the ledger. */
function charge(ledger: string[], rest: object = {}): object {
  return {
    run: () => void ledger.push("charge"),
    compensate: () => void ledger.push("refund"),
    ...rest,
  };
}

describe.each(["onEviction", "always"] as const)("with replay %s", (replay) => {
  test("a node that waits for its retry does not run once the graph has failed", async () => {
    await using runtime = await TestRuntime.open({ replay, stepGrace: "1ms" });
    const ledger: string[] = [];
    const slowly = ({ attempt }: StepContext) => {
      if (attempt === 1) throw new RetryAfter("1h");
      ledger.push("refund");
    };
    const ship = ({ attempt }: GraphNodeContext) => {
      if (attempt === 1) throw new RetryAfter("1m");
      ledger.push("ship");
    };
    const nodes = { charge: charge(ledger, { compensate: slowly }), ship, fraud };
    const run = await graphOf("defineGraph", runtime, nodes)({}, "charge", "ship", later("fraud"));
    await expect(run.waitForCompletion()).rejects.toThrow("stolen card");
    expect(ledger).toEqual(["charge", "refund"]);
    expect(await run.getStatus()).toMatchObject({
      status: "failed",
      failed: [{ id: "fraud#0" }],
      abandoned: [{ id: "ship#0" }],
    });
  });

  test.each(["fails", "is cancelled"])(
    "a graph that %s waits for its attempts in flight, then undoes them",
    async (how) => {
      await using runtime = await TestRuntime.open({ replay, stepGrace: "1ms" });
      const ledger: string[] = [];
      const bank = Promise.withResolvers<void>();
      const slow = (effect: string) => () => bank.promise.then(() => void ledger.push(effect));
      const start = graphOf("defineGraph", runtime, {
        charge: charge(ledger, { run: slow("charge") }),
        ship: { run: slow("ship") },
        mail: { flow: async (ctx: GraphFlowContext) => ctx.step("mail", slow("mail")) },
        fraud,
      });
      const run = await start(
        {},
        "charge",
        "ship",
        "mail",
        later("fraud", how === "fails" ? 10 : 1e6),
      );
      await runtime.sleep("1s");
      if (how !== "fails") await run.stop();
      await runtime.sleep("1s");
      expect(ledger).toEqual([]);
      bank.resolve();
      await run.waitForCompletion().catch(() => {});
      expect(ledger).toEqual(["charge", "ship", "mail", "refund"]);
      const { status, executed } = await run.getStatus();
      expect(status).toBe(how === "fails" ? "failed" : "cancelled");
      expect(executed).toHaveLength(3);
    },
  );

  test.each(APIS)(
    "with %s and nothing to undo, a failure aborts the running nodes and waits for them",
    async (api) => {
      await using runtime = await TestRuntime.open({ replay, stepGrace: "1ms" });
      const ledger: string[] = [];
      const stopped = Promise.withResolvers<void>();
      const execute = async ({ abortSignal }: GraphNodeContext) => {
        abortSignal.addEventListener("abort", () => ledger.push("aborted"));
        await stopped.promise;
      };
      const never = { canStart: () => false, run: () => ({}) };
      const run = await graphOf(api, runtime, { scan: { execute }, never, fraud })(
        {},
        "scan",
        "never",
        later("fraud"),
      );
      await runtime.sleep("2s");
      expect([ledger, (await run.getStatus()).status]).toEqual([["aborted"], "running"]);
      stopped.resolve();
      await expect(run.waitForCompletion()).rejects.toThrow("stolen card");
      expect((await run.getStatus()).status).toBe("failed");
    },
  );

  test("a compensation has the options of its node, and fails a cancelled run if it fails for good", async () => {
    await using runtime = await TestRuntime.open({ replay, stepGrace: "1ms" });
    const ledger: string[] = [];
    const compensate = () => {
      ledger.push("release");
      throw new Error("the store is down");
    };
    const reserve = { run: () => ({}), compensate, retry: { maximumAttempts: 2 } };
    const start = graphOf("defineGraph", runtime, { charge: charge(ledger), reserve });
    const run = await start({}, "charge", later("reserve"), later("charge", 1e9));
    await runtime.sleep("2s");
    await run.stop();
    const failure = { code: "ERR_WORKFLOW_FAILED", cause: { code: "ERR_SAGA_FAILED" } };
    await expect(run.waitForCompletion()).rejects.toMatchObject(failure);
    expect(ledger).toEqual(["charge", "release", "release", "refund"]);
  });

  test.each([
    ["a node fails", "stolen card", false],
    ["a handler throws", "bad signal", false],
    ["a handler throws and a compensation fails", "is not undone", true],
  ])(
    "the open saga of a flow node is undone before the nodes when %s",
    async (how, message, isDown) => {
      await using runtime = await TestRuntime.open({ replay, stepGrace: "1ms" });
      const ledger: string[] = [];
      const flow = async (ctx: GraphFlowContext) => {
        ctx.onSignal("bad", () => Promise.reject(new Error("bad signal")));
        await ctx.saga("trip", async (saga) => {
          await saga.step("book", () => {}, { compensate: () => void ledger.push("unbook") });
          await saga.sleep("1d");
        });
      };
      const compensate = () => {
        ledger.push("refund");
        if (isDown) throw new Error("the bank is down");
      };
      const start = graphOf("defineGraph", runtime, {
        charge: charge(ledger, { compensate, retry: ONCE }),
        trip: { flow },
        fraud,
      });
      const run = await start({}, "charge", "trip", later("fraud", 5000));
      await runtime.sleep("1s");
      if (how !== "a node fails") await runtime.getRun(run.workflowId).signal("bad");
      await expect(run.waitForCompletion()).rejects.toThrow(message);
      expect(ledger).toEqual(["charge", "unbook", "refund"]);
    },
  );

  describe("a graph that has continued as new", () => {
    /** Runs `page` 60 times, a minute apart, and then waits for a day. */
    function pages(
      begin: object,
      compensate?: (step: StepContext, done: { data: unknown }) => void,
    ) {
      const execute = (ctx: GraphNodeContext, _state: object, at: number) => ({
        data: at,
        nextNodes: [
          at < 59
            ? ctx.next("page", at + 1, { delay: "1m" })
            : ctx.next("end", undefined, { delay: "1d" }),
        ],
      });
      return defineGraph<object, Record<string, unknown>>({
        name: "pages",
        version: 1,
        nodes: { begin, page: { execute, compensate, retry: ONCE }, end: fraud } as never,
      });
    }
    const INPUT = {
      initialState: {},
      initialNodes: [{ nodeName: "begin" }, { nodeName: "page", config: 0 }],
    };
    const OPTIONS = { replay, historyEventsMax: 30 };

    test("keeps its children, and lets them clean up first when it is cancelled", async () => {
      const ledger: string[] = [];
      const upload = defineWorkflow({ name: "upload", version: 1 }, async (ctx) => {
        try {
          await ctx.sleep("9d");
        } finally {
          await ctx.scope("clean", (scoped) => scoped.sleep("10s"), { shield: true });
          await ctx.scope(
            "clean",
            (scoped) => scoped.step("delete", () => void ledger.push("delete")),
            { shield: true },
          );
        }
      });
      const flow = async (ctx: GraphFlowContext) =>
        void (await ctx.startChild(upload, undefined, { workflowId: "upload" }));
      const graph = pages({ flow }, (_step, { data }) => void (data === 59 && ledger.push("undo")));
      await using runtime = await TestRuntime.open({ ...OPTIONS, workflows: [graph, upload] });
      const run = await runtime.startWorkflow(graph, INPUT);
      await runtime.sleep("2h");
      expect((await runtime.getRun("upload").describe()).status).toBe("running");
      await run.cancel();
      await expect(run.waitForCompletion()).rejects.toMatchObject({
        code: "ERR_WORKFLOW_CANCELLED",
      });
      expect(ledger).toEqual(["delete", "undo"]);
    });

    test("times out when its first run would have", async () => {
      const graph = pages(() => ({}));
      await using runtime = await TestRuntime.open({ ...OPTIONS, workflows: [graph] });
      const startedAt = runtime.now();
      const run = await runtime.startWorkflow(graph, INPUT, { runTimeout: "30m" });
      await expect(run.waitForCompletion()).rejects.toThrow("runTimeout");
      expect(Math.round((runtime.now() - startedAt) / 60_000)).toBe(30);
    });

    test.each([
      ["fails", "failed", "stolen card", null],
      ["is cancelled", "cancelled", "cancelled", null],
      ["is cancelled and cannot undo a node", "failed", "page 58 is gone", 58],
    ])(
      "runs more compensations than fit into one history when it %s",
      async (how, status, message, lost) => {
        const undone: unknown[] = [];
        const graph = pages(
          () => ({}),
          (_step, { data }) => {
            undone.push(data);
            if (data === lost) throw new Error(`page ${lost} is gone`);
          },
        );
        await using runtime = await TestRuntime.open({ ...OPTIONS, workflows: [graph] });
        const run = await runtime.startWorkflow(graph, INPUT);
        await runtime.sleep("2h");
        if (how !== "fails") await run.cancel();
        await expect(run.waitForCompletion()).rejects.toThrow(message);
        expect(undone).toEqual(Array.from({ length: 60 }, (_, at) => 59 - at));
        expect((await run.describe()).status).toBe(status);
      },
    );

    test("reports a failed compensation on the run that tried it, and refuses to fork there", async () => {
      const graph = pages(
        () => ({}),
        (_step, { data }) => {
          if (data === 58) throw new Error("page 58 is gone");
        },
      );
      await using runtime = await TestRuntime.open({ ...OPTIONS, workflows: [graph] });
      const run = await runtime.startWorkflow(graph, INPUT);
      await expect(run.waitForCompletion()).rejects.toThrow("page 58 is gone");

      const { runs } = await runtime.listRuns({ needsLook: true, status: "continuedAsNew" });
      expect(runs).toHaveLength(1);
      const earlier = runtime.getRun(run.workflowId, { runNumber: runs[0].runNumber });
      const { owedCompensations } = await earlier.describe();
      expect(owedCompensations).toHaveLength(1);
      await expect(earlier.fork({ from: owedCompensations[0] })).rejects.toMatchObject({
        code: "ERR_FORK_REFUSED",
        message: expect.stringContaining("by hand"),
      });
    });
  });
});
