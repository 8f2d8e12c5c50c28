/**
 * Goal: `startWorkflows` gives each item the outcome of a single start. Method: three nodes on
 * virtual time, called from inside and outside.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { defineWorkflow, ValidationError } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import * as v from "valibot";
import { describe, expect, onTestFinished, test } from "vitest";
import { ClientRuntime, type Fetch } from "../support/nodes/client-runtime.ts";

const input = v.pipe(
  v.number(),
  v.minValue(0),
  v.transform((n) => 2 * n),
);
const double = defineWorkflow({ name: "double", version: 1, input }, async (_ctx, n) => n);
const any = defineWorkflow({ name: "any", version: 1 }, async (_ctx, _text?: string) => {});
const slowInput = v.pipeAsync(
  v.number(),
  v.checkAsync(async (turns) => {
    for (let left = turns; left > 0; left -= 1) await Promise.resolve();
    return true;
  }),
);
const slow = defineWorkflow({ name: "slow", version: 1, input: slowInput }, async (ctx) =>
  ctx.sleep("1d"),
);
const ending = defineWorkflow({ name: "ending", version: 1 }, async (ctx) => {
  try {
    await ctx.sleep("1d");
  } finally {
    await ctx.scope("clean up", (scoped) => scoped.sleep("5s"), { shield: true });
  }
});
const tenant = new AsyncLocalStorage<string>();
const MODE = {
  client: "leader",
  restart: "all",
  replay: "onEviction",
  seed: 1,
  kills: false,
} as const;
/** Two such inputs fill the window. */
const LARGE = "x".repeat(200_000);

async function open(through?: (fetch: Fetch) => Fetch): Promise<ClientRuntime> {
  const interceptors = [{ metadata: () => ({ tenant: tenant.getStore() ?? "none" }) }];
  const client = await ClientRuntime.open(
    MODE,
    { workflows: [double, any, slow, ending], interceptors },
    through,
  );
  onTestFinished(() => client.close());
  return client;
}
const items = (length: number, text?: string) =>
  Array.from({ length }, (_, at) => ({
    workflowId: `w${at}`,
    input: text,
    ifClosed: "startNew" as const,
  }));
const outcomes = (results: PromiseSettledResult<{ started: boolean }>[]): unknown[] =>
  results.map((one) =>
    one.status === "fulfilled" ? one.value.started : (one.reason.code ?? one.reason.message),
  );

describe.each(["node", "client"])("on a %s", (side) => {
  const opened = async () => {
    const client = await open();
    return { caller: side === "node" ? client.inside : client, node: client.inside };
  };

  test("bad items fail alone, and the others get typed handles", async () => {
    const { caller } = await opened();
    const results = await caller.startWorkflows(double, [
      { input: 21 },
      { input: -1 },
      {},
      { input: 1, callTimeout: 1 },
      undefined as never,
      { input: 1 },
    ]);
    const [invalid, refused] = ["ERR_INVALID_ARGUMENT", "ERR_VALIDATION_FAILED"];
    expect(outcomes(results)).toEqual([true, refused, refused, invalid, invalid, true]);
    expect(results[1]).toMatchObject({ reason: expect.any(ValidationError) });
    const result =
      results[0]?.status === "fulfilled" ? await results[0].value.waitForCompletion() : 0;
    expect(result).toBe(42);
    expect(await caller.startWorkflows(double, [])).toEqual([]);
    await expect(caller.startWorkflows(double, {} as never)).rejects.toThrow("an array");
  });

  test("equal ids keep their order, although the first takes longer to validate", async () => {
    const { caller } = await opened();
    const byId = [200, 0].map((turns) => ({ input: turns, workflowId: "a" }));
    const byKey = [200, 0].map((turns) => ({
      input: turns,
      queueKey: "k",
      debounce: { wait: 5000 },
    }));
    expect(outcomes(await caller.startWorkflows(slow, [...byId, ...byKey]))).toEqual([
      true,
      "ERR_WORKFLOW_INPUT_CONFLICT",
      true,
      false,
    ]);
  });

  test("a start that waits for an ending run holds up no other id, and all get the caller's metadata", async () => {
    const { caller, node } = await opened();
    const run = await node.startWorkflow(ending, undefined, { workflowId: "w0" });
    await node.sleep("100ms");
    await run.cancel();
    const from = node.now();
    const starts = items(6).map((item) => ({ ...item, input: undefined, memo: { LARGE } }));
    const results = await tenant.run("acme", () => caller.startWorkflows(ending, starts));
    expect(outcomes(results)).toEqual(starts.map(() => true));
    const [first, last] = [await node.getRun("w0").describe(), await node.getRun("w5").describe()];
    expect(first.runNumber).toBe(2);
    expect(first.startedAt - from).toBeGreaterThan(4000);
    expect(last.startedAt - from).toBeLessThan(1000);
    expect(last.metadata).toEqual({ tenant: "acme" });
  });

  test("a cluster without a quorum costs one timeout, and unsent starts have a known outcome", async () => {
    const { caller, node } = await opened();
    await node.partition(...node.nodeIds.map((id) => [id]));
    const from = node.now();
    const codes = outcomes(
      await caller.startWorkflows(any, items(2000, LARGE), { callTimeout: "2s" }),
    );
    expect(node.now() - from).toBeLessThan(2100);
    expect(new Set(codes.slice(2))).toEqual(new Set(["ERR_NO_QUORUM"]));
    await node.heal();
  });

  test("an abort keeps the results so far, and starts no more", async () => {
    const { caller, node } = await opened();
    const controller = new AbortController();
    const call = caller.startWorkflows(any, items(100, LARGE), { abortSignal: controller.signal });
    while ((await node.countRuns()) < 5);
    controller.abort(new Error("stop"));
    const codes = outcomes(await call);
    expect(new Set(codes)).toEqual(new Set([true, "stop"]));
    await node.sleep("1s");
    expect(await node.countRuns()).toBeLessThanOrEqual(codes.indexOf("stop") + 2);
  });
});

test("a step starts runs in bulk", async () => {
  const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) =>
    ctx.step("start", async ({ client }) => outcomes(await client.startWorkflows(any, items(2)))),
  );
  await using runtime = await TestRuntime.open({ workflows: [any, parent] });
  expect(await runtime.runWorkflow(parent, undefined, { metadata: { a: "b" } })).toEqual([
    true,
    true,
  ]);
  expect((await runtime.getRun("w1").describe()).metadata).toEqual({ a: "b" });
});

test("invalid items do not block the event loop", async () => {
  await using runtime = await TestRuntime.open({ workflows: [any] });
  const turn = new Promise((resolve) => setImmediate(resolve, "turn"));
  const call = runtime.startWorkflows("unknown", items(1100));
  expect(await Promise.race([turn, call.then(() => "call")])).toBe("turn");
  await call;
});

describe("after the answer to a group is lost", () => {
  const losing = (later: (fetch: Fetch) => Fetch): Promise<ClientRuntime> => {
    let requests = 0;
    return open((fetch) => async (url, init) => {
      if ((requests += 1) > 1) return later(fetch)(url, init);
      await fetch(url, init);
      throw new TypeError("fetch failed");
    });
  };

  test("a refusal of the route starts nothing twice", async () => {
    const client = await losing(
      (fetch) => (url, init) => fetch(new URL(url.href.replace("/starts", "/unknown")), init),
    );
    expect(outcomes(await client.startWorkflows(any, items(5, LARGE)))).toEqual(
      items(5).map(() => true),
    );
    expect(await client.inside.countRuns()).toBe(5);
  });

  test("a node without a quorum leaves the outcomes unknown", async () => {
    let cut: Promise<void> | undefined;
    const client = await losing((fetch) => async (url, init) => {
      const { inside } = client;
      if (url.pathname.endsWith("/runs"))
        throw Object.assign(new Error(), { code: "ECONNREFUSED" });
      await (cut ??= inside
        .partition(...inside.nodeIds.map((id) => [id]))
        .then(() => inside.sleep("5s")));
      return fetch(url, init);
    });
    const results = await client.startWorkflows(any, items(2), { callTimeout: "10s" });
    expect(outcomes(results)).toEqual(["ERR_OUTCOME_UNKNOWN", "ERR_OUTCOME_UNKNOWN"]);
    await client.inside.heal();
  });
});
