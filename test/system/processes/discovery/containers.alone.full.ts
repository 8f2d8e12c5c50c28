/**
 * Goal: nodes work in containers, where each has its own interfaces, names and name server. Method:
 * processes of the built package in network namespaces that the test creates. If the machine cannot
 * create them, the test reports that and checks the rule in isolation.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { HostLookups } from "../../../../src/replication/transport/grpc/grpc-resolver.ts";
import { checkCluster } from "../../../../src/runtime/options/cluster-options.ts";
import { Child } from "../../../support/processes/child.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { openNetwork } from "../../../support/processes/namespaces.ts";

let directory = "";

beforeEach(() => {
  directory = temporaryDirectory();
});

function start(within: readonly string[], script: string, args: readonly string[]): Child {
  return new Child([fileURLToPath(new URL(script, import.meta.url)), ...args], { within });
}

test("nodes that listen on all interfaces find each other at their listed addresses", async () => {
  const network = openNetwork(3);
  if (network === null) {
    const cluster = {
      initialNodes: [{ nodeId: "n1", address: "10.77.0.1:7400" }],
      tls: "none" as const,
    };
    const listen = { host: "0.0.0.0", port: 7400 };
    const checked = checkCluster({ nodeId: "n1", listen, cluster });
    expect(checked?.options.advertise).toBe("10.77.0.1:7400");
    return;
  }
  onTestFinished(() => {
    network.close();
  });
  const nodes = network.hosts.map(({ address }, at) => {
    return { nodeId: `n${at + 1}`, address: `${address}:7400` };
  });
  const children = network.hosts.map(({ within }, at) => {
    const nodeId = `n${at + 1}`;
    const args = [nodeId, join(directory, nodeId), JSON.stringify(nodes)];
    return start(within, "./all-interfaces.mjs", args);
  });
  for (const child of children) {
    const [seen, result] = JSON.parse(await child.line()) as [typeof nodes, string];
    expect(seen.toSorted((one, other) => (one.nodeId < other.nodeId ? -1 : 1))).toEqual(nodes);
    expect(result).toBe("hello");
  }
  for (const child of children) {
    child.process.stdin.end();
    expect((await child.ended).code).toBe(0);
  }
});

test("an unresponsive name server does not block the program's own lookups", async () => {
  const network = openNetwork(1);
  if (network === null) {
    let started = 0;
    const lookups = new HostLookups(() => {
      started += 1;
      return new Promise(() => {});
    });
    for (const host of ["b", "c", "b", "c"]) void lookups.addressesOf(host);
    await new Promise((resolve) => setImmediate(resolve));
    expect(started).toBe(1);
    return;
  }
  onTestFinished(() => {
    network.close();
  });
  const names = join(directory, "resolv.conf");
  await writeFile(names, "nameserver 127.0.0.1\n");
  // In a namespace of mounts, too: nobody else has this name server.
  const bind = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
  const [host] = network.hosts;
  if (host === undefined) throw new Error("a network has hosts");
  const within = [...host.within, "unshare", "--mount", "sh", "-c", bind, names] as const;
  const child = start(within, "./unresponsive-dns.mjs", [join(directory, "data")]);
  expect(JSON.parse(await child.line())).toEqual({ answered: 8, isAsked: true });
});
