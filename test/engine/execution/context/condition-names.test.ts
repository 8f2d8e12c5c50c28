// Goal: the name of a condition tells an operator what a run waits for, and is no part of its code.
// Method: a subscription on virtual time, which is restarted with other names and with a new
// version.
import { defineWorkflow, type WorkflowRun } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test } from "vitest";

function subscriptionWith(trial?: string, dunning?: string) {
  return defineWorkflow({ name: "subscription", version: 1 }, async (ctx) => {
    let isPaid = false;
    ctx.onSignal("paid", () => {
      isPaid = true;
    });
    const isEarly = await ctx.condition(() => isPaid, { name: trial, timeout: "14d" });
    await ctx.step("remind", () => {});
    return [isEarly, await ctx.condition(() => isPaid, { name: dunning })];
  });
}

async function waitsOf(run: Pick<WorkflowRun, "describe">): Promise<unknown[]> {
  const { pendingOperations, needsLook } = await run.describe();
  expect(needsLook).toBeNull();
  return pendingOperations.map(({ key, name }) => [key, name]);
}

test("a description has the name, with or without a timeout, also after an eviction", async () => {
  const subscription = subscriptionWith("trial", "dunning");
  await using runtime = await TestRuntime.open({ workflows: [subscription] });
  const run = await runtime.startWorkflow(subscription);
  await runtime.sleep("1d");
  expect(await waitsOf(run)).toEqual([["condition#0", "trial"]]);
  await runtime.sleep("20d");
  expect(await waitsOf(run)).toEqual([["condition#1", "dunning"]]);
  expect(await run.describe()).not.toHaveProperty("waits");
});

test("names can be added, changed and removed while a run waits, and its history is that of a run without them", async () => {
  const live = async (...deployments: string[][]): Promise<unknown> => {
    await using runtime = await TestRuntime.open({ workflows: [subscriptionWith()] });
    const run = await runtime.startWorkflow("subscription", undefined, { workflowId: "ada" });
    for (const [at, names] of deployments.entries()) {
      await runtime.sleep("6d");
      await runtime.restart({ workflows: [subscriptionWith(...names)] });
      const wait = at < 2 ? 0 : 1;
      expect(await waitsOf(run)).toEqual([[`condition#${wait}`, names[wait]]]);
    }
    await run.signal("paid");
    expect(await run.waitForCompletion()).toEqual([false, true]);
    expect(runtime.executions("remind")).toBe(1);
    return (await Array.fromAsync(run.history())).map(({ type, key, value }) => [type, key, value]);
  };
  const renamed = await live(["trial", "dunning"], ["a/b:c#1"], ["free days", "reminders"], []);
  expect(renamed).toEqual(await live([], [], [], []));
});

test.each([
  { options: { name: "" }, field: "name" },
  { options: { name: 7 }, field: "name" },
  { options: { name: null }, field: "name" },
  { options: { name: "\u001b[2J" }, field: "name" },
  { options: { name: "x".repeat(257) }, field: "name" },
  { options: { name: "trial", timeout: "soon" }, field: "timeout" },
  { options: { label: "trial" }, field: "label" },
  { options: { timeout: undefined, name: undefined, label: undefined }, field: null },
  { options: { name: "x".repeat(256) }, field: null },
])("the options $options are refused for the field $field", async ({ options, field }) => {
  const checked = defineWorkflow({ name: "checked", version: 1 }, async (ctx) => {
    try {
      return await ctx.condition(() => true, options as never);
    } catch (error) {
      return { ...(error as object) };
    }
  });
  await using runtime = await TestRuntime.open({ workflows: [checked] });
  const refusal = { code: "ERR_INVALID_ARGUMENT", field: `ctx.condition: options.${field}` };
  expect(await runtime.runWorkflow(checked)).toEqual(
    field === null ? true : expect.objectContaining(refusal),
  );
});
