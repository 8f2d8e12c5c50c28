/**
 * A web server that is no member of the cluster takes orders through `raftwork/client`. The node is
 * another process, which is killed and restarted while a customer waits for a response.
 *
 *   npx tsx examples/clusters/web-shop.ts
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, ValidationError, WorkflowInputConflictError } from "raftwork/client";
// Only the type: this process loads neither the workflow nor the engine.
import type { order } from "../support/shop-node.ts";

const dataDir = await mkdtemp(join(tmpdir(), "raftwork-shop-"));

async function startNode(port: string): Promise<{ node: ChildProcess; url: string }> {
  const node = fork(new URL("../support/shop-node.ts", import.meta.url), [dataDir, port]);
  const [url] = (await once(node, "message")) as [string];
  return { node, url };
}

async function kill(node: ChildProcess): Promise<void> {
  node.kill("SIGKILL");
  await once(node, "exit");
}

const first = await startNode("0");
const client = connect({ urls: first.url, callTimeout: "2m" });
const orders = { name: "order", version: 1 } as typeof order;

/** `POST /orders/7?item=tea` takes an order, and `GET /orders/7` waits for its receipt. */
async function answerTo(method: string | undefined, url: URL): Promise<[number, string]> {
  const workflowId = url.pathname;
  if (method === "GET") return [200, await client.getRun(orders, workflowId).waitForCompletion()];
  try {
    const item = url.searchParams.get("item") ?? "";
    const { started } = await client.startWorkflow(orders, item, { workflowId });
    return started ? [201, "order taken"] : [200, "you have ordered this already"];
  } catch (error) {
    if (error instanceof ValidationError) return [422, error.issues[0]?.message ?? ""];
    if (error instanceof WorkflowInputConflictError) return [409, "that order is for another item"];
    throw error;
  }
}

const server = createServer((request, response) => {
  answerTo(request.method, new URL(request.url ?? "", "http://shop")).then(
    ([status, text]) => response.writeHead(status).end(text),
    (error: unknown) => response.writeHead(503).end(String(error)),
  );
});
await once(server.listen(0, "127.0.0.1"), "listening");

async function visit(method: string, path: string): Promise<void> {
  const { port } = server.address() as AddressInfo;
  const response = await fetch(`http://127.0.0.1:${port}${path}`, { method });
  console.log(`${method} ${path}: ${response.status} ${await response.text()}`);
}

await visit("POST", "/orders/1?item=tea");
await visit("POST", "/orders/1?item=tea");
await visit("POST", "/orders/1?item=coffee");
await visit("POST", "/orders/2?item=yacht");

await kill(first.node);
console.log("the node is killed");
const [second] = await Promise.all([
  startNode(new URL(first.url).port),
  visit("POST", "/orders/3?item=coffee"),
]);
await visit("GET", "/orders/1");
await visit("GET", "/orders/3");

server.close();
await client.close();
await kill(second.node);
await rm(dataDir, { recursive: true, force: true });
