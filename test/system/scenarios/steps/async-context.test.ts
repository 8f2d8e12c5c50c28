/**
 * Goal: each attempt starts with an empty async context, whatever a parallel step has entered, and
 * keeps what it enters itself. Method: one node, and three with the steps on the leader and on
 * followers. Every function reports the store that it finds, and enters its own tenant.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { defineGraph, defineWorkflow, type Interceptor, type StepContext } from "raftwork";
import { describe, expect, test } from "vitest";
import { CLUSTER_MODES, type Mode, openIn } from "../support/modes.ts";

const [ONE, THREE] = ["M1", "M2"].map((name) => CLUSTER_MODES.find(({ mode }) => mode === name));
const TENANTS = ["ann", "bob", "cyd"];
const tenants = new AsyncLocalStorage<string>();

/** Returns a step function for each tenant, and the tenants that each call has seen. */
function watcher(enter: (tenant: string) => void = (tenant) => tenants.enterWith(tenant)) {
  const seen: string[] = [];
  const as = (tenant: string) => async (): Promise<void> => {
    const before = tenants.getStore() ?? "none";
    enter(tenant);
    await Promise.resolve();
    seen.push(`${before} > ${tenants.getStore()}`);
  };
  return { as, seen };
}

const ONCE_EACH = TENANTS.map((tenant) => `none > ${tenant}`);

describe.each([
  { where: "one node", mode: ONE as Mode, runOn: "any" },
  { where: "the leader of three", mode: THREE as Mode, runOn: "leader" },
  { where: "a follower", mode: THREE as Mode, runOn: "others" },
] as const)("on $where", ({ mode, runOn }) => {
  const options = { name: "w", version: 1, stepDefaults: { runOn } };

  test.each([
    ["enterWith", (tenant: string) => tenants.enterWith(tenant)],
    // An async function disposes of its scope only after it has returned to its caller.
    ["withScope", (tenant: string) => void tenants.withScope(tenant)],
  ])("a parallel step does not get the store of its sibling's %s", async (_, enter) => {
    const { as, seen } = watcher(enter);
    const workflow = defineWorkflow(options, async (ctx) =>
      Promise.all(TENANTS.map((tenant) => ctx.step(tenant, as(tenant)))),
    );
    await using runtime = await openIn(mode, [workflow]);
    await runtime.runWorkflow(workflow);
    expect(seen.toSorted()).toEqual(ONCE_EACH);
  });

  test("retries and compensations start with an empty context", async () => {
    const { as, seen } = watcher();
    const flaky = (tenant: string) => async (step: StepContext) => {
      await as(tenant)();
      if (step.attempt === 1) throw new Error("busy");
    };
    const retry = { jitter: "none" } as const;
    const workflow = defineWorkflow(options, async (ctx) =>
      ctx.map("tenants", TENANTS, (item, tenant) =>
        item
          .saga("order", async (saga) => {
            await saga.step("charge", flaky(tenant), { retry, compensate: as(tenant) });
            throw new Error("sold out");
          })
          .catch(() => {}),
      ),
    );
    await using runtime = await openIn(mode, [workflow]);
    await runtime.runWorkflow(workflow);
    expect(seen.toSorted()).toEqual([...ONCE_EACH, ...ONCE_EACH, ...ONCE_EACH].toSorted());
  });

  test("parallel graph nodes start with an empty context", async () => {
    const { as, seen } = watcher();
    const graph = defineGraph({
      name: "g",
      version: 1,
      start: "all",
      nodes: {
        all: () => ({ nextNodes: TENANTS.map((config) => ({ nodeName: "one", config })) }),
        one: { runOn, execute: (_step, _state, tenant) => as(String(tenant))() },
      },
    });
    await using runtime = await openIn(mode, [graph]);
    await runtime.runWorkflow(graph, { initialState: {} });
    expect(seen.toSorted()).toEqual(ONCE_EACH);
  });

  test("what an interceptor enters reaches its own step only", async () => {
    const step: Interceptor["step"] = ({ name }, next) => {
      if (name !== "public") tenants.enterWith(name);
      return next();
    };
    const names = ["ann", "public", "bob", "public"];
    const workflow = defineWorkflow(options, async (ctx) =>
      Promise.all(names.map((name) => ctx.step(name, () => tenants.getStore() ?? "public"))),
    );
    await using runtime = await openIn(mode, [workflow], { interceptors: [{ step }] });
    expect(await runtime.runWorkflow(workflow)).toEqual(names);
  });

  test("a lazy query that a step returns runs in that step's context", async () => {
    const query = (tenant: string) => () => {
      tenants.enterWith(tenant);
      // oxlint-disable-next-line unicorn/no-thenable -- as a query builder is
      return { then: (resolve: (value: unknown) => void) => resolve(tenants.getStore()) };
    };
    const workflow = defineWorkflow(options, async (ctx) =>
      Promise.all(TENANTS.map((tenant) => ctx.step(tenant, query(tenant)))),
    );
    await using runtime = await openIn(mode, [workflow]);
    expect(await runtime.runWorkflow(workflow)).toEqual(TENANTS);
  });
});
