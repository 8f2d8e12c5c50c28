/**
 * Goal: a follower that cannot be dialled reports that in its probes, its log and the command line.
 * Method: three processes of `raftwork start`; the third advertises a proxy, which then refuses
 * connections.
 */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { reservePorts } from "../../../support/processes/ports.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { built, StartedNodes } from "../support/started-node.ts";

/**
 * Forwards connections from one port to another. Returns a function that blocks or unblocks them.
 */
async function openProxy(port: number, targetPort: number): Promise<(isBlocked: boolean) => void> {
  const sockets = new Set<Socket>();
  let isBlocked = false;
  const server = createServer((socket) => {
    if (isBlocked) {
      socket.destroy();
      return;
    }
    const target = connect(targetPort, "127.0.0.1");
    for (const [end, other] of [
      [socket, target],
      [target, socket],
    ] as const) {
      sockets.add(end);
      end.on("error", () => {}).on("close", () => other.destroy());
      end.pipe(other);
    }
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (blocks) => {
    isBlocked = blocks;
    if (blocks) for (const socket of sockets) socket.destroy();
  };
}

test("a follower that cannot be dialled is not ready, and reports why", async () => {
  const [port1 = 0, port2 = 0, port3 = 0, proxyPort = 0, http1 = 0, http3 = 0] =
    await reservePorts(6);
  const block = await openProxy(proxyPort, port3);
  const nodes = await StartedNodes.open();
  onTestFinished(() => nodes.close());
  const address = `127.0.0.1:${proxyPort}`;
  const common = {
    MEMBERS: "3",
    RAFTWORK_SERVER_PORT: "0",
    RAFTWORK_CLUSTER_INITIAL_NODES: `n1=127.0.0.1:${port1},n2=127.0.0.1:${port2},n3=${address}`,
  };
  const third = { RAFTWORK_LISTEN_ADVERTISE: address, RAFTWORK_SERVER_PORT: `${http3}` };
  await Promise.all([
    nodes.start("n1", port1, { ...common, RAFTWORK_SERVER_PORT: `${http1}` }),
    nodes.start("n2", port2, common),
    nodes.start("n3", port3, { ...common, ...third }),
  ]);
  const ready = async (): Promise<number> =>
    (await fetch(`http://127.0.0.1:${http3}/ready`)).status;
  const info = async (): Promise<string> => {
    const args = [built.command, "cluster", "info", "--url", `http://127.0.0.1:${http1}`];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, args);
    return stdout + stderr;
  };
  await expect.poll(ready, EVENTUALLY).toBe(200);

  const warned = nodes.says("n3", "cannot reach this node at its address");
  block(true);
  await warned;
  await expect.poll(ready, EVENTUALLY).toBe(503);
  await expect
    .poll(info, EVENTUALLY)
    .toContain(
      `2 of 3 voters are connected to the leader: the cluster is available. Broken links: n1 cannot reach n3 at ${address}; n2 cannot reach n3`,
    );
  expect(await info()).toMatch(/^n3\s.*\sunreachable/m);

  block(false);
  await expect.poll(ready, EVENTUALLY).toBe(200);
});
