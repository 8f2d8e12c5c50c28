// Goal: multicast DNS works between machines, with nodes of the last release, and when a machine's
// address changes. Method: `raftwork start` on the hosts of a private test network.
import { execFile, execFileSync } from "node:child_process";
import { copyFile, mkdir, symlink } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { openNetwork, type TestNetwork } from "../../../support/processes/namespaces.ts";
import { HANG_MS } from "../../../support/waiting.ts";
import { buildRelease, RELEASES } from "../../released/support/releases.ts";
import { built, type Installed, StartedNodes } from "../support/started-node.ts";

const NODES = ["amber", "birch", "cedar"];
/** What a node logs while it has no cluster. */
const WAITING = "waiting to join or bootstrap";

/** Null on a machine that cannot make network namespaces. */
let network: TestNetwork | null;
let nodes: StartedNodes;

beforeEach(async () => {
  network = openNetwork(NODES.length);
  nodes = await StartedNodes.open();
});

afterEach(async () => {
  await nodes.close();
  network?.close();
});

function within(at: number): readonly [string, ...string[]] {
  return network?.hosts[at]?.within ?? ["false"];
}

function start(at: number, installed = built): Promise<string> {
  const environment = {
    RAFTWORK_LISTEN_HOST: "0.0.0.0",
    // The release has neither a secret nor this setting.
    ...(installed === built && { RAFTWORK_CLUSTER_TLS: "none" }),
    RAFTWORK_SERVER_PORT: "7480",
    RAFTWORK_CLUSTER_DISCOVERY: '{"type":"mdns","cluster":"shop"}',
    RAFTWORK_CLUSTER_BOOTSTRAP_EXPECT: "3",
    MEMBERS: "3",
  };
  return nodes.start(NODES[at] ?? "", 7400, environment, { ...installed, within: within(at) });
}

/** Gives a host the address 10.77.0.9 in place of its own, as DHCP might. */
function renumber(at: number): void {
  const [command, ...args] = within(at);
  const script = "ip address flush dev eth && ip address add 10.77.0.9/24 dev eth";
  execFileSync(command, [...args, "sh", "-c", script]);
}

/** Runs the command line against the node on a host. */
async function raftwork(at: number, ...words: string[]): Promise<string> {
  const [command, ...args] = within(at);
  const all = [...args, process.execPath, built.command, ...words, "--url=http://127.0.0.1:7480"];
  return (await promisify(execFile)(command, all, { env: { PATH: process.env["PATH"] } })).stdout;
}

async function released(): Promise<Installed> {
  const [release, project] = [await buildRelease(RELEASES.at(-1)), temporaryDirectory()];
  await mkdir(join(project, "node_modules"));
  await symlink(release, join(project, "node_modules/raftwork"));
  await copyFile(built.module, join(project, "workflows.mjs"));
  return { command: join(release, "lib/cli.js"), module: join(project, "workflows.mjs") };
}

// Two nodes cannot form the cluster, and the one that starts last is the only one of its version.
// The first id, amber, bootstraps the cluster and is always a released node: a current one would
// raise the command level, and released nodes could not join.
test.each([
  { first: "released", last: "current", order: [0, 1, 2] },
  { first: "current", last: "released", order: [2, 1, 0] },
] as const)("two $first nodes and a $last one find each other", async ({ first, last, order }) => {
  if (network === null) return;
  const versions = { released: await released(), current: built };
  const early = [start(order[0], versions[first]), start(order[1], versions[first])];
  await nodes.says("birch", WAITING);
  const voters = await Promise.all([...early, start(order[2], versions[last])]);
  expect(voters).toEqual(NODES.map(() => NODES.join()));
});

test("a member whose interface gets another address is reached there", async () => {
  if (network === null) return;
  await Promise.all(NODES.map((_, at) => start(at)));
  renumber(2);
  await vi.waitFor(
    async () => {
      expect(await raftwork(0, "cluster", "info")).toContain("10.77.0.9:7400");
      expect(await raftwork(2, "run", "greet", "--wait")).toContain("hello");
    },
    { timeout: HANG_MS, interval: 1000 },
  );
});

test("a node that gets another address while it waits for its cluster is found there", async () => {
  if (network === null) return;
  const waiting = start(2);
  await nodes.says("cedar", WAITING);
  renumber(2);
  const voters = await Promise.all([start(0), start(1), waiting]);
  expect(voters).toEqual(NODES.map(() => NODES.join()));
  expect(await raftwork(0, "cluster", "info")).toContain("10.77.0.9:7400");
});
