/** Goal: a trace follows its run to other nodes. Method: three nodes on virtual time. */
import { defineWorkflow } from "raftwork";
import { expect, test } from "vitest";
import { inSpan, pathsOf, registerSdk } from "../../support/spans.ts";
import { openCluster } from "../support/open.ts";

const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) =>
  ctx.step("work", () => 1, { runOn: { label: "node:n3" } }),
);
const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
  await ctx.sleep("10s");
  await ctx.runChild(child);
});

test("a trace reaches a child's step on another node, after the leader has died", async () => {
  const spans = registerSdk();
  const cluster = await openCluster({ seed: 1, workflows: [parent, child] });
  await cluster.converge();
  await cluster.leadBy("n1");
  const start = inSpan("request", () => cluster.node("n2").startWorkflow(parent));
  const run = await cluster.wait(start);
  cluster.kill("n1");
  await cluster.wait(run.waitForCompletion());
  expect(pathsOf(spans())).toEqual([
    "request",
    "request > start parent",
    "request > start parent > start child",
    "request > start parent > start child > step work",
  ]);
  expect(spans().map(({ attributes }) => attributes["raftwork.node.id"])).toEqual([
    "n2",
    undefined,
    cluster.leader,
    "n3",
  ]);
});
