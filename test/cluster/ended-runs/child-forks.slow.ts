// Goal: the choice for the steps after a failure reaches resumed children, as the preview promises.
// Method: three nodes on virtual time.
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { previewFork } from "../../../src/engine/forks/fork-calls.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";

test("a grandchild gets the choice to repeat the steps after a failure", async () => {
  const seen = { uses: 0, releases: 0 };
  const use = (): void => {
    if (++seen.uses === 1) throw new Error("broken");
  };
  const leaf = defineWorkflow({ name: "leaf", version: 1 }, async (ctx) => {
    try {
      await ctx.step("use", use, { retry: { maximumAttempts: 1 } });
    } finally {
      await ctx.step("release", () => ++seen.releases);
    }
  });
  const middle = defineWorkflow({ name: "middle", version: 1 }, async (ctx) => ctx.runChild(leaf));
  const top = defineWorkflow({ name: "top", version: 1 }, async (ctx) => ctx.runChild(middle));
  const cluster = await NodeCluster.open({
    nodes: ["n1", "n2", "n3"],
    seed: 1,
    workflows: [leaf, middle, top],
  });
  await cluster.leadBy("n1");
  const run = await cluster.wait(cluster.node("n2").startWorkflow(top));
  await expect(cluster.wait(run.waitForCompletion())).rejects.toThrow();
  const options = { children: "resume", afterFailure: "repeat" } as const;
  const { callContext, reader } = cluster.core("n2").group;
  const same = { from: null, workflowId: null, workflowVersion: null, input: null };
  const request = { ...same, ...options, keepSignals: true, queued: false };
  const failed = reader.findRun(run.workflowId);
  const parts = callContext.historyParts({ timeoutMs: 10_000, abortSignal: undefined });
  const preview = failed && (await cluster.wait(previewFork(failed, request, parts)));
  expect(preview).toMatchObject({ forChildren: "repeat" });
  await cluster.wait((await cluster.wait(run.fork(options))).waitForCompletion());
  expect(seen).toEqual({ uses: 2, releases: 2 });
  await cluster.close();
});
