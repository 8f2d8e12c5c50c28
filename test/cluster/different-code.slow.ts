// Goal: a deployment, a web process without workflows, a dead canary or a second service delays runs briefly, or the runs say why they
// wait. Method: whole nodes on virtual time, each with its own workflows; n1 leads at first.
import { describe, expect, test } from "vitest";
import type { StepOptions } from "../../src/api/context.ts";
import { type AnyWorkflow, defineWorkflow } from "../../src/api/definition.ts";
import type { NodeCluster } from "../support/cluster.ts";
import { openWithWorkflows, pause } from "./open.ts";

function quick(name: string, version: number) {
  return defineWorkflow({ name, version }, async (ctx) =>
    ctx.step("work", () => `${name} ${version}`),
  );
}

const V1 = quick("order", 1);
const V2 = quick("order", 2);

/** A workflow with one step of 8 s, and what its attempts have done. */
function payment(options: StepOptions) {
  const effects: string[] = [];
  const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) => {
    await ctx.step(
      "charge",
      async ({ abortSignal }) => {
        effects.push("started");
        await pause(8000);
        effects.push(abortSignal.aborted ? "aborted" : "charged");
      },
      options,
    );
  });
  return { pay, effects };
}

async function open(workflows: Record<string, readonly AnyWorkflow[]>): Promise<NodeCluster> {
  const at = await openWithWorkflows(1, workflows);
  await at.leadBy("n1");
  await at.advance(300);
  return at;
}

/** Runs a workflow from n1, and returns the virtual time that it took. */
async function tookMs(at: NodeCluster, workflow: typeof V1): Promise<number> {
  const before = at.scheduler.now();
  await at.wait(at.node("n1").runWorkflow(workflow));
  return at.scheduler.now() - before;
}

describe("a leader that lacks code", () => {
  test("hands over at once each time if it has no workflows", async () => {
    const at = await open({ n2: [V1], n3: [V1] });
    expect(await tookMs(at, V1)).toBeLessThan(500);
    await at.leadBy("n1");
    expect(await tookMs(at, V1)).toBeLessThan(1500);
  });

  test.each<StepOptions>([
    {},
    { semantics: "atMostOnce" },
    { semantics: "atMostOnce", runOn: "leader" },
    { semantics: "atMostOnce", runOn: { label: "node:n2" } },
    { semantics: "atMostOnce", runOn: { label: "node:n3" } },
  ])("hands over for a new version, and a step with %j continues", async (options) => {
    const { pay, effects } = payment(options);
    const at = await open({ n1: [pay, V1], n2: [pay, V1], n3: [pay, V1, V2] });
    const run = await at.wait(at.node("n1").startWorkflow(pay));
    expect(await tookMs(at, V2)).toBeLessThan(1500);
    await at.wait(run.waitForCompletion());
    expect(effects).toEqual(["started", "charged"]);
  });

  test("does not hand over to a node that is closing, whose step completes", async () => {
    const { pay, effects } = payment({ semantics: "atMostOnce", runOn: { label: "node:n2" } });
    const at = await open({ n2: [pay, V1], n3: [pay, V1] });
    await at.leadBy("n3");
    const run = await at.wait(at.node("n1").startWorkflow(pay));
    await at.advance(1500);
    const closed = at.node("n2").close();
    await at.wait(at.node("n3").cluster.transfer({ to: "n1", drain: 0 }));
    expect(await tookMs(at, V1)).toBeLessThan(500);
    expect(at.core("n3").group.leads).toBe(true);
    await at.wait(Promise.all([run.waitForCompletion(), closed]));
    expect(effects).toEqual(["started", "charged"]);
  });

  test.each([0, 80, 160])("does not wait for a node that froze %d ms into a check", async (ms) => {
    const at = await open({ n2: [V1, V2], n3: [V1] });
    await at.advance(ms);
    await at.wait(at.node("n1").startWorkflow(V2));
    at.pause("n2");
    const took = await tookMs(at, V1);
    at.resume("n2");
    expect(took).toBeLessThan(1000);
  });
});
