/**
 * Goal: verified node ids, cipher suites, compression and the audit chain work in a real cluster,
 * beside a node that uses none of them. Method: three processes of `raftwork start`, each behind
 * a proxy. "a" and "c" have every option; "b" is of the last release, with plain mutual TLS.
 */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { copyFile, mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { HELLO_CODEC, JOIN_CODEC, METHODS } from "../../../../src/cluster/links/messages.ts";
import { openGrpcTransport } from "../../../../src/replication/transport/grpc/grpc-transport.ts";
import { tlsOf } from "../../../replication/transport/grpc/secured-nodes.ts";
import { Proxy } from "../../../replication/transport/peers/nets.ts";
import { got } from "../../../server/support/served.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { reservePorts } from "../../../support/processes/ports.ts";
import { EVENTUALLY, HANG_MS, LONG_TIMEOUTS } from "../../../support/waiting.ts";
import { buildRelease, RELEASES } from "../../released/support/releases.ts";
import { built, type Installed, StartedNodes } from "../support/started-node.ts";

const SUITE = "TLS_CHACHA20_POLY1305_SHA256";
const KEY = "an audit key of at least 32 bytes";
const INPUT = "a value that repeats".repeat(20_000);

interface Place {
  readonly port: number;
  readonly httpPort: number;
  readonly proxy: Proxy;
  readonly address: string;
}

async function openPlace(port: number, httpPort: number): Promise<Place> {
  const { proxy, address } = await Proxy.open(`127.0.0.1:${port}`);
  onTestFinished(() => proxy.close());
  return { port, httpPort, proxy, address };
}

async function installRelease(directory: string): Promise<Installed> {
  const release = await buildRelease(RELEASES.at(-1));
  const module = join(directory, "workflows.mjs");
  await mkdir(join(directory, "node_modules"));
  await symlink(release, join(directory, "node_modules/raftwork"));
  await copyFile(built.module, module);
  return { command: join(release, "lib/cli.js"), module };
}

function variablesOf({ address, httpPort }: Place, certificate: string): Record<string, string> {
  const { ca, cert, key } = tlsOf(certificate);
  return {
    MEMBERS: "3",
    RAFTWORK_LISTEN_ADVERTISE: address,
    RAFTWORK_SERVER_PORT: `${httpPort}`,
    RAFTWORK_CLUSTER_TLS_CA: ca,
    RAFTWORK_CLUSTER_TLS_CERT: cert,
    RAFTWORK_CLUSTER_TLS_KEY: key,
  };
}

/** Posts to a node until it succeeds. */
async function post({ httpPort }: Place, path: string, body: object): Promise<void> {
  const init = {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(body),
  };
  await expect
    .poll(
      async () => (await fetch(`http://127.0.0.1:${httpPort}/api/v1${path}`, init)).ok,
      EVENTUALLY,
    )
    .toBe(true);
}

/**
 * Makes a node the leader and starts a run with a large input on it. Returns the bytes that crossed
 * its proxy until all nodes had it.
 */
async function bytesOfRun(nodeId: string, leader: Place, all: readonly Place[]): Promise<number> {
  const leadership = async (): Promise<string> => {
    const { body } = await got<{ leaderNodeId: string; term: number }>(
      `http://127.0.0.1:${leader.httpPort}/api/v1/cluster`,
    );
    return `${body.leaderNodeId} ${body.term}`;
  };
  // On a busy machine, an election can come in between. The bytes then are another leader's.
  for (let round = 1; ; round += 1) {
    await post(leader, "/cluster/transfer", { to: nodeId });
    const before = await leadership();
    const workflowId = `${nodeId}-${round}`;
    leader.proxy.seen.length = 0;
    await post(leader, "/runs", { workflow: "greet", workflowId, input: INPUT });
    for (const { httpPort } of all) {
      const url = `http://127.0.0.1:${httpPort}/api/v1/runs/${workflowId}`;
      await expect
        .poll(async () => (await got(url)).text, EVENTUALLY)
        .toContain('"status":"completed"');
    }
    if (before.startsWith(`${nodeId} `) && before === (await leadership()))
      return Buffer.concat(leader.proxy.seen).length;
  }
}

async function suiteOf({ port }: Place): Promise<string> {
  const { ca, cert, key } = tlsOf("a");
  const files = { ca: await readFile(ca), cert: await readFile(cert), key: await readFile(key) };
  const socket = connect({ host: "127.0.0.1", port, ALPNProtocols: ["h2"], ...files });
  await once(socket, "secureConnect");
  const { name } = socket.getCipher();
  socket.destroy();
  return name;
}

/** A caller under its own id "c" cannot send a hello or a join for the id "d". */
async function expectOtherIdRefused({ address }: Place): Promise<void> {
  await using transport = await openGrpcTransport({
    nodeId: "c",
    tls: tlsOf("c"),
    settings: LONG_TIMEOUTS,
  });
  const self = { nodeId: "d", address, saidAt: 1 };
  for (const [method, payload] of [
    [METHODS.hello, HELLO_CODEC.encode({ self, incarnation: 0, founding: "nothing" })],
    [METHODS.join, JOIN_CODEC.encode({ nodeId: "d", address, incarnation: 1, commandLevel: 3 })],
  ] as const) {
    await expect(
      transport.call({ address }, method, { payload, timeoutMs: HANG_MS }),
    ).rejects.toMatchObject({ field: "from.nodeId" });
  }
}

test("nodes with verified ids, one suite, compression and an audit key form a cluster with a released node", async () => {
  const ports = await reservePorts(8);
  const place = (at: number): Promise<Place> => openPlace(ports[at] ?? 0, ports[at + 4] ?? 0);
  const [a, b, c, d] = [await place(0), await place(1), await place(2), await place(3)];
  const directory = temporaryDirectory();
  const keyFile = join(directory, "audit.key");
  await writeFile(keyFile, `${KEY}\n`);
  const released = await installRelease(directory);
  const nodes = await StartedNodes.open();
  onTestFinished(() => nodes.close());
  const options = {
    // The release bootstraps the cluster: it could not join one at a newer command level.
    RAFTWORK_CLUSTER_JOIN: b.address,
    RAFTWORK_CLUSTER_TLS_VERIFY_NODE_ID: "true",
    RAFTWORK_CLUSTER_TLS_CIPHERS: SUITE,
    RAFTWORK_CLUSTER_TLS_MIN_VERSION: "TLSv1.3",
    RAFTWORK_CLUSTER_COMPRESSION: "gzip",
    RAFTWORK_SERVER_AUDIT_KEY_FILE: keyFile,
  };
  const startC = (): Promise<string> =>
    nodes.start("c", c.port, { ...variablesOf(c, "c"), ...options });
  // This node has a valid certificate, but that of "c".
  void nodes.start("d", d.port, { ...variablesOf(d, "c"), RAFTWORK_CLUSTER_JOIN: a.address });
  const members = await Promise.all([
    nodes.start("a", a.port, { ...variablesOf(a, "a"), ...options }),
    nodes.start("b", b.port, variablesOf(b, "b"), released),
    startC(),
  ]);
  expect(members).toEqual(["a,b,c", "a,b,c", "a,b,c"]);

  const refusal = JSON.stringify({ field: "certificate CN", expected: '"d"', found: '"c"' }).slice(
    1,
    -1,
  );
  for (const nodeId of ["a", "d"])
    await expect.poll(() => nodes.logOf(nodeId), EVENTUALLY).toContain(refusal);
  await nodes.kill("d");
  await expectOtherIdRefused(a);

  expect(await Promise.all([a, b, c].map(suiteOf))).toEqual([
    SUITE,
    "TLS_AES_256_GCM_SHA384",
    SUITE,
  ]);

  expect(await bytesOfRun("c", c, [a, b, c])).toBeLessThan(INPUT.length / 2);
  expect(await bytesOfRun("b", b, [a, b, c])).toBeGreaterThan(2 * INPUT.length);

  await nodes.kill("c");
  await startC();
  // The released leader receives these inputs compressed.
  for (const node of [a, c])
    await post(node, "/runs", { workflow: "greet", workflowId: `last-${node.port}`, input: INPUT });
  const log = (): string => nodes.logOf("a") + nodes.logOf("c");
  await expect
    .poll(() => [a, c].every(({ port }) => log().includes(`last-${port}`)), EVENTUALLY)
    .toBe(true);
  const verify = (input: string): object =>
    spawnSync(process.execPath, [built.command, "audit", "verify", "--key-file", keyFile], {
      input,
      encoding: "utf8",
    });
  expect(verify(log())).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^a: .*intact.*\nc: .*intact.*\nc: .*intact.*\n$/) as string,
  });
  const withoutRun = log().replaceAll(/^.*"workflowId":"c-1".*\n/gm, "");
  expect(verify(withoutRun)).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/^stdin:\d+: a line before it was removed/) as string,
  });
  expect(log()).not.toContain(KEY);
});
