/**
 * Goal: a fork charges nobody twice, says what it may repeat, and leaves room for a fix. Method:
 * one node, and a service that remembers keys.
 */
import { defineWorkflow, type StepContext } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";
import { z } from "zod";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import type { Context } from "../../../support/workflows.ts";

const retry = { maximumAttempts: 2, initialInterval: 1, whenUnstorable: "fail" } as const;
const down = (): never => {
  throw new Error("503");
};
const reset = (): never => {
  throw new Error("fetch failed", { cause: Object.assign(new Error("x"), { code: "ECONNRESET" }) });
};
const gatewayTimeout = Object.assign(new Error("no"), { status: 504 });
const aborted = Object.assign(new Error("stream has been aborted"), { code: "ERR_BAD_RESPONSE" });
const declined = Object.assign(new Error("aborted by the issuer"), { statusCode: 402 });
const bug = (): never => {
  throw new TypeError("Cannot read properties of undefined");
};
const workflow = (body: (ctx: Context) => Promise<unknown>, name = "w") =>
  defineWorkflow({ name, version: 1, stepDefaults: { retry } }, async (ctx) => body(ctx));

/** Runs the first workflow until it has ended. */
async function ended(...workflows: ReturnType<typeof workflow>[]) {
  const lines: LogLine[] = [];
  const logger = recordingLogger(lines);
  const runtime = await TestRuntime.open({ workflows, logger, stepGrace: 1 });
  await runtime.startWorkflow("w", undefined, { workflowId: "w" });
  await runtime.sleep("1m");
  const run = runtime.getRun("w");
  const fork = async (options = {}) => {
    await run.fork(options);
    await runtime.sleep("1m");
    return run.describe();
  };
  const warnings = (text: string) => lines.filter(({ message }) => message.includes(text)).length;
  return { runtime, run, fork, warnings, [Symbol.asyncDispose]: () => runtime.close() };
}

/** A step whose attempts end as listed, and then succeed. */
function charging(ends: Array<() => unknown>) {
  const keys: string[] = [];
  const charge = ({ idempotencyKey }: StepContext) => ends[keys.push(idempotencyKey) - 1]?.();
  return { keys, order: workflow((ctx) => ctx.step("charge", charge)) };
}

test.each([
  { name: "a bug after the call", ends: [bug, bug], count: 1 },
  { name: "a broken connection and then a refusal", ends: [reset, down], count: 1 },
  { name: "a result that cannot be stored", ends: [() => () => {}], count: 1 },
  { name: "a response that a schema refuses", ends: [() => z.number().parse("7"), down], count: 1 },
  { name: "a gateway's timeout", ends: [() => Promise.reject(gatewayTimeout), down], count: 1 },
  { name: "a response that breaks off", ends: [() => Promise.reject(aborted), down], count: 1 },
  { name: "a refusal that says aborted", ends: [() => Promise.reject(declined), down], count: 2 },
  { name: "two refusals", ends: [down, down], count: 2 },
])("after $name, a fork uses $count keys", async ({ ends, count }) => {
  const { keys, order } = charging(ends);
  await using shop = await ended(order);
  const { status, newKeys } = await shop.fork();
  expect([status, new Set(keys).size]).toEqual(["completed", count]);
  expect(newKeys).toEqual(count === 1 ? undefined : ["step:charge#0"]);
  expect(shop.warnings("new idempotency keys")).toBe(count - 1);
});

test("a kept key stays kept in later forks, until from renews it", async () => {
  const { keys, order } = charging([reset, down, down, down, down, down]);
  await using shop = await ended(order);
  await shop.fork();
  await shop.fork();
  expect([keys.length, new Set(keys).size]).toEqual([6, 1]);
  expect(await shop.fork({ from: "step:charge" })).toMatchObject({ newKeys: ["step:charge#0"] });
  expect(new Set(keys).size).toBe(2);
});

test.each(
  (["terminate", "cancel"] as const).flatMap((end) =>
    [true, false].map((isFirst) => ({ end, isFirst })),
  ),
)(
  "a first attempt that $end cut off keeps its key after a fork was refused (first: $isFirst)",
  async ({ end, isFirst }) => {
    const keys = { charge: [] as string[], ship: [] as string[] };
    const ends = { charge: [() => new Promise(() => {}), down, down], ship: [down, down] };
    const order = workflow(async (ctx) => {
      if (!isFirst) await ctx.step("reserve", () => {});
      for (const name of ["charge", "ship"] as const)
        await ctx.step(name, ({ idempotencyKey }) =>
          ends[name][keys[name].push(idempotencyKey) - 1]?.(),
        );
    });
    await using shop = await ended(order);
    await shop.run[end]();
    await shop.runtime.sleep("1m");
    await shop.fork();
    await shop.fork();
    expect(await shop.fork()).toMatchObject({ status: "completed", newKeys: ["step:ship#0"] });
    expect([keys.charge.length, new Set(keys.charge).size]).toEqual([4, 1]);
  },
);

test("a parked step of a fork says that the old run may have had its effect", async () => {
  const ends = [() => new Promise(() => {}), down, down];
  const options = { retry: { ...retry, whenExhausted: "park" } } as const;
  await using shop = await ended(
    workflow((ctx) => ctx.step("charge", () => ends.shift()?.(), options)),
  );
  await shop.run.terminate();
  const { pendingOperations } = await shop.fork();
  expect(pendingOperations).toMatchObject([{ parked: { isOutcomeUnknown: true } }]);
});

test.each([false, true])(
  "a fix adds a step before the failed one, which keeps its uuid (first: %s)",
  async (isFirst) => {
    const ids = new Set<string>();
    const invoice = (isFixed: boolean) =>
      workflow(async (ctx) => {
        if (!isFirst) await ctx.step("number", () => {});
        const id = ctx.uuid();
        if (isFixed) await ctx.step("vat", () => {});
        await ctx.step("charge", () => ids.add(id) && !isFixed && reset());
      });
    await using shop = await ended(invoice(false));
    await shop.fork();
    await shop.runtime.restart({ workflows: [invoice(true)] });
    expect(await shop.fork()).toMatchObject({ status: "completed" });
    expect([ids.size, shop.runtime.executions("vat")]).toEqual([1, 1]);
  },
);

test.each([
  { end: reset, count: 1 },
  { end: down, count: 2 },
])("a step with one attempt uses $count uuids", async ({ end, count }) => {
  const ids: string[] = [];
  const order = workflow(async (ctx) => {
    const id = ctx.uuid();
    await ctx.step("charge", () => ids.push(id) === 1 && end(), { retry: { maximumAttempts: 1 } });
  });
  await using shop = await ended(order);
  await shop.fork();
  expect(new Set(ids).size).toBe(count);
});

test("from with afterFailure names the failure of a batch that threw without a cause", async () => {
  const paid: string[] = [];
  let isFixed = false;
  const payroll = workflow(async (ctx) => {
    let failures = 0;
    for (const who of ["ann", "bob", "cyd", "dee"]) {
      const pay = () => (isFixed || who === "ann" || who === "cyd" ? paid.push(who) : down());
      await ctx.step("pay", pay).catch(() => (failures += 1));
    }
    if (failures > 0) throw new Error("not all were paid");
  });
  await using shop = await ended(payroll);
  isFixed = true;
  const afterFailure = "keep";
  await expect(shop.fork({ from: "step:pay#0", afterFailure })).rejects.toThrow(
    "step:pay#1, step:pay#3",
  );
  await expect(shop.fork({ from: 1, afterFailure })).rejects.toThrow("fork.afterFailure");
  expect(await shop.fork({ from: "step:pay#1", afterFailure })).toMatchObject({
    status: "completed",
  });
  expect(paid).toEqual(["ann", "cyd", "bob", "dee"]);
});

test.each([
  { children: undefined, hasCharged: true, listed: ["child:pay#0"] },
  { children: undefined, hasCharged: false, listed: undefined },
  { children: "restart", hasCharged: true, listed: undefined },
  { children: "resume", hasCharged: true, listed: undefined },
])(
  "a fork with children $children lists $listed (the child has charged: $hasCharged)",
  async (row) => {
    const pay = workflow(async (ctx) => {
      if (row.hasCharged) await ctx.step("charge", () => {});
      await ctx.step("book", down);
    }, "pay");
    await using shop = await ended(
      workflow((ctx) => ctx.runChild(pay)),
      pay,
    );
    expect((await shop.fork({ children: row.children })).restartedChildren).toEqual(row.listed);
    expect(shop.warnings("start children over")).toBe(row.listed?.length ?? 0);
  },
);

test("a fork lists a child that starts over although its only step had no answer", async () => {
  const pay = workflow((ctx) => ctx.step("charge", reset), "pay");
  await using shop = await ended(
    workflow((ctx) => ctx.runChild(pay)),
    pay,
  );
  expect((await shop.fork()).restartedChildren).toEqual(["child:pay#0"]);
});

test("a fork replaces one that has diverged, but no other run that has", async () => {
  const job = (isFixed: boolean) =>
    workflow(async (ctx) => {
      await ctx.step("fetch", () => {});
      await ctx.step(isFixed ? "store" : "markFailed", () => {});
      if (isFixed) return;
      if (ctx.workflowId === "open") await ctx.waitForSignal("go");
      bug();
    });
  await using shop = await ended(job(false));
  const open = await shop.runtime.startWorkflow("w", undefined, { workflowId: "open" });
  await shop.runtime.sleep("1s");
  await shop.runtime.restart({ workflows: [job(true)] });
  expect((await shop.fork()).blockedBy).toContain("NonDeterminismError");
  expect(await shop.fork({ from: "step:markFailed" })).toMatchObject({
    runNumber: 3,
    status: "completed",
  });
  expect(shop.runtime.executions("fetch")).toBe(2);
  await expect(open.fork({ from: 2 })).rejects.toMatchObject({
    code: "ERR_WORKFLOW_ALREADY_STARTED",
  });
});
