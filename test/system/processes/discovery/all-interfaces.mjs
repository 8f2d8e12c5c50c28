// @ts-check
/**
 * A node that listens at all interfaces, as in a container. Arguments: its id, its data directory,
 * and the nodes of the cluster as JSON. It says what members it sees once all are voters that are
 * connected, runs a workflow, and ends when its input does.
 */
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { defineWorkflow, WorkflowRuntime } from "raftwork";

const [, , nodeId = "", dataDir = "", nodes = "[]"] = process.argv;
/** @type {{ nodeId: string, address: string }[]} */
const initialNodes = JSON.parse(nodes);

const greets = defineWorkflow({ name: "greets", version: 1 }, async (ctx) =>
  ctx.step("greet", () => "hello"),
);
const runtime = await WorkflowRuntime.open({
  nodeId,
  dataDir,
  workflows: [greets],
  listen: { host: "0.0.0.0", port: 7400 },
  cluster: { initialNodes, secret: "0123456789abcdef0123456789abcdef" },
});

function members() {
  const { members: all } = runtime.cluster.info();
  const isWhole = all.every(({ role, isConnected }) => role === "voter" && isConnected);
  return isWhole && all.length === initialNodes.length ? all : null;
}
while (members() === null) await delay(20);
const seen = members()?.map((member) => ({ nodeId: member.nodeId, address: member.address }));
process.stdout.write(`${JSON.stringify([seen, await runtime.runWorkflow(greets)])}\n`);
process.stdin.resume();
await once(process.stdin, "end");
await runtime.close();
