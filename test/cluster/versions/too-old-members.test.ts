// Goal: while a member runs a release before the previous one, nodes of this version write nothing
// that it could misread and start no step, the operator is told which member it is, and everything
// continues once it is upgraded or removed. Method: three nodes pretend to be of 0.6.0, and all are
// stopped while a run sleeps before its step.
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../src/index.ts";
import { COMMAND_LEVEL } from "../../../src/model/commands/command-levels.ts";
import type { NodeCluster } from "../../support/nodes/cluster.ts";
import { asRelease } from "../../support/nodes/levels.ts";
import { NODES, openCluster } from "../support/open.ts";

const OLD = { commandLevels: asRelease(7) };
const NEW = {};
const TOO_OLD = "cluster is waiting for members that are too old";

async function stoppedCluster(options: { runOn?: string } = {}) {
  const calls: string[] = [];
  const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
    await ctx.sleep("10s");
    const placement = options.runOn === undefined ? {} : { runOn: { label: options.runOn } };
    return ctx.step("ship", () => calls.push(ctx.workflowId), placement);
  });
  const at = await openCluster({ seed: 1, workflows: [order], ...OLD });
  await at.wait(at.node("n1").startWorkflow(order, undefined, { workflowId: "open" }));
  await at.advance(1000);
  for (const nodeId of NODES) at.kill(nodeId);
  return { at, order, calls };
}

function startAll(at: NodeCluster, versions: Record<string, object>): Promise<unknown> {
  return at.wait(Promise.all(Object.entries(versions).map(([id, own]) => at.start(id, own))));
}

function errorsOf(at: NodeCluster) {
  return at.lines.filter(({ message }) => message === TOO_OLD);
}

test("the first call after a restart of all nodes succeeds, and no error is logged", async () => {
  const { at, order, calls } = await stoppedCluster();
  const firstCalls = NODES.map(async (nodeId) => {
    const node = await at.start(nodeId, NEW);
    return node.runWorkflow(order, undefined, { workflowId: nodeId });
  });
  await at.wait(Promise.all(firstCalls));
  expect(calls.toSorted()).toEqual([...NODES, "open"]);
  expect(errorsOf(at)).toEqual([]);
});

test.each([
  { member: "runs", remedy: "upgraded" },
  { member: "is down", remedy: "upgraded" },
  { member: "runs", remedy: "removed" },
  { member: "is down", remedy: "removed" },
])("nothing happens while an old member $member, until it is $remedy", async (input) => {
  const { at, order, calls } = await stoppedCluster();
  await startAll(at, { n1: NEW, n2: NEW });
  await at.waitForLeader();
  if (input.member === "runs") await startAll(at, { n3: OLD });
  await at.advance(2000);
  const { appliedIndex } = at.core("n1").group;

  for (const nodeId of ["n1", "n2"]) {
    await expect(at.wait(at.node(nodeId).startWorkflow(order))).rejects.toMatchObject({
      code: "ERR_UPGRADE_IN_PROGRESS",
      message: expect.stringMatching(/0\.7\.0 or later .* "n3" runs 0\.6\.0\. Upgrade .* remove/),
    });
  }
  if (input.member === "runs") {
    const refused = { code: "ERR_UPGRADE_IN_PROGRESS" };
    await expect(at.wait(at.node("n3").startWorkflow(order))).rejects.toMatchObject(refused);
  }
  await at.advance(60_000);
  expect(await at.wait(at.node("n2").getRun("open").describe())).toMatchObject({
    status: "running",
  });
  expect(at.core("n1").group.appliedIndex).toBe(appliedIndex);
  expect(calls).toEqual([]);
  const fields = { members: [{ nodeId: "n3", version: "0.6.0" }], versionNeeded: "0.7.0" };
  expect(errorsOf(at)).toMatchObject([{ fields }, { fields }]);
  const stalls = () => ["n1", "n2"].map((id) => at.core(id).group.progress.stall?.reason);
  expect(stalls()).toEqual(["upgrade", "upgrade"]);

  if (input.remedy === "removed") await at.wait(at.node("n1").cluster.remove("n3"));
  else {
    if (input.member === "runs") await at.stop("n3");
    await startAll(at, { n3: NEW });
  }
  await at.wait(at.node("n1").getRun("open").waitForCompletion());
  await at.wait(at.node("n2").runWorkflow(order, undefined, { workflowId: "new" }));
  expect(calls).toEqual(["open", "new"]);
  expect(stalls()).toEqual([undefined, undefined]);
});

test("an upgraded node forwards no call to an old leader, and runs no step for it", async () => {
  const { at, order, calls } = await stoppedCluster({ runOn: "gpu" });
  const upgraded = { ...NEW, execution: { labels: ["gpu"] } };
  await startAll(at, { n2: OLD, n3: OLD });
  await at.waitForLeader();
  await startAll(at, { n1: upgraded });
  await expect(at.wait(at.node("n1").startWorkflow(order))).rejects.toThrow(
    /"n[23]" runs 0\.6\.0, "n[23]" runs 0\.6\.0/,
  );
  await at.advance(60_000);
  expect(calls).toEqual([]);

  for (const nodeId of ["n2", "n3"]) await at.stop(nodeId);
  await startAll(at, { n2: NEW, n3: NEW });
  await at.wait(at.node("n1").getRun("open").waitForCompletion());
  expect(calls).toEqual(["open"]);
});

test("a member keeps its stored labels while it publishes its new version", async () => {
  const labelled = { execution: { labels: ["gpu"] } };
  const at = await openCluster({ seed: 1, ...OLD, ...labelled });
  await at.advance(1000);
  await at.stop("n1");
  await startAll(at, { n1: NEW });
  await at.advance(2000);
  const member = at
    .core("n2")
    .group.members()
    .members.find(({ nodeId }) => nodeId === "n1");
  expect(member).toMatchObject({ commandLevel: COMMAND_LEVEL, labels: ["gpu"] });
});
