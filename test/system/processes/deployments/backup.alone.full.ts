/**
 * Goal: a cluster that is lost continues from its backup, and no SIGKILL leaves a backup or a
 * directory that passes for whole. Method: real processes and the command line. To be killed in the
 * middle, a backup passes a proxy that stalls, and a restore reads from a named pipe.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { WorkflowRuntime } from "raftwork";
import { expect, onTestFinished, test, vi } from "vitest";
import type { ClusterAnswer, RunsAnswer } from "../../../../src/http-api/answers.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { filesWith, keyFileOf } from "../../../support/processes/encrypted-files.ts";
import { reservePorts } from "../../../support/processes/ports.ts";
import { IS_FULL } from "../../../support/suite.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { built, StartedNodes } from "../support/started-node.ts";

const module = fileURLToPath(new URL("backup-workflows.mjs", import.meta.url));
const STEPS = ["charge", "pack", "mail"];

interface Ended {
  readonly code: number | null;
  readonly output: string;
}

function launch(args: readonly string[], input = ""): [ChildProcess, Promise<Ended>] {
  const child = spawn(process.execPath, [built.command, ...args], { env: {} });
  onTestFinished(() => void child.kill("SIGKILL"));
  child.stdin.on("error", () => {}).end(input);
  const all = Promise.all([once(child, "exit"), text(child.stdout), text(child.stderr)]);
  return [child, all.then(([[code], out, err]) => ({ code: code as number, output: err + out }))];
}

function raftwork(args: readonly string[], input?: string): Promise<Ended> {
  return launch(args, input)[1];
}

function ended(code: number, output: string): Ended {
  return { code, output: expect.stringContaining(output) as string };
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** Calls the API until it succeeds. */
function api<T>(port: number, path: string, body?: object): Promise<T> {
  const headers = { "content-type": "application/json" };
  const init = body && { method: "POST", headers, body: JSON.stringify(body) };
  return vi.waitFor(async () => {
    const response = await fetch(`${urlOf(port)}/api/v1${path}`, init);
    const answer = await response.text();
    if (!response.ok) throw new Error(answer);
    return JSON.parse(answer || "null") as T;
  }, EVENTUALLY);
}

async function openNodes(): Promise<StartedNodes> {
  const nodes = await StartedNodes.open();
  onTestFinished(() => nodes.close());
  return nodes;
}

/**
 * Starts a cluster, whose nodes join each other if the first has been restored. Returns their HTTP
 * ports by node id.
 */
async function startCluster(
  nodes: StartedNodes,
  nodeIds: readonly string[],
  { root, ...environment }: Record<string, string> & { root: string },
): Promise<Map<string, number>> {
  const ports = await reservePorts(2 * nodeIds.length);
  const http = new Map(nodeIds.map((nodeId, at) => [nodeId, ports[nodeIds.length + at] ?? 0]));
  const addresses = nodeIds.map((_, at) => `127.0.0.1:${ports[at]}`);
  const members = existsSync(join(root, nodeIds[0] ?? ""))
    ? { RAFTWORK_CLUSTER_JOIN: addresses.join() }
    : { RAFTWORK_CLUSTER_INITIAL_NODES: nodeIds.map((id, at) => `${id}=${addresses[at]}`).join() };
  const started = nodeIds.map((nodeId, at) => {
    const own = {
      MEMBERS: `${nodeIds.length}`,
      RAFTWORK_DATA_DIR: join(root, nodeId),
      RAFTWORK_LISTEN_HOST: "127.0.0.1",
      RAFTWORK_SERVER_PORT: `${http.get(nodeId)}`,
      RAFTWORK_LOG_LEVEL: "silent",
      ...members,
    };
    return nodes.start(nodeId, ports[at] ?? 0, { ...own, ...environment }, { ...built, module });
  });
  expect(await Promise.all(started)).toEqual(nodeIds.map(() => nodeIds.join()));
  return http;
}

function linesOf(ledger: string): string[] {
  return [...new Set(readFileSync(ledger, "utf8").split("\n").slice(0, -1))].toSorted();
}

test("a cluster continues from a follower's backup, on other nodes", async () => {
  const [root, nodes] = [temporaryDirectory(), await openNodes()];
  const [file, before, after] = ["b.rwb", "before", "after"].map((name) => join(root, name)) as [
    string,
    string,
    string,
  ];
  for (const ledger of [before, after]) writeFileSync(ledger, "");
  const old = await startCluster(nodes, ["a", "b", "c"], { root, LEDGER: before, STUCK: "stuck" });
  const any = old.get("a") ?? 0;
  const acknowledged: string[] = [];
  const start = async (id: string): Promise<void> => {
    await api(any, "/runs", { workflow: "order", workflowId: id });
    acknowledged.push(id);
  };
  const stuck = ["stuck-1", "stuck-2", "stuck-3"];
  await Promise.all(stuck.map(start));
  const packing = expect.arrayContaining(stuck.map((id) => `${id} pack`));
  await expect.poll(() => linesOf(before), EVENTUALLY).toEqual(packing);

  // The load ends with the backup. Its limit only keeps a stalled test short.
  const backedUp = new AbortController();
  const load = (async () => {
    for (let n = 0; n < 300 && !backedUp.signal.aborted; n += 1) await start(`load-${n}`);
  })();
  await vi.waitUntil(() => acknowledged.length > 10, EVENTUALLY);
  const { leaderNodeId, clusterId } = await api<ClusterAnswer>(any, "/cluster");
  const follower = old.get(leaderNodeId === "b" ? "c" : "b") ?? 0;
  const promised = [...acknowledged];
  // An election can make one attempt fail.
  const backup = (): Promise<Ended> => raftwork(["backup", file, "--url", urlOf(follower)]);
  await expect.poll(backup, EVENTUALLY).toEqual(ended(0, "of order@1"));
  backedUp.abort();
  await load;

  await Promise.all(["a", "b"].map((nodeId) => nodes.kill(nodeId)));
  const last = `${urlOf(old.get("c") ?? 0)}/api/v1/backup`;
  await expect.poll(async () => (await fetch(last)).status, EVENTUALLY).toBe(503);
  const local = await (await fetch(`${last}?consistency=local`)).text();
  expect(local).toContain(`"clusterId":"${clusterId}","nodeId":"c"`);
  await nodes.kill("c");

  const restore = ["restore", file, "--data-dir", join(root, "x"), "--node-id", "x"];
  const [unanswered, declined, checked] = await Promise.all([
    raftwork(restore),
    raftwork(restore, "no\n"),
    raftwork(["check", join(root, "c")]),
  ]);
  expect(unanswered).toEqual(ended(2, "Scripts pass --yes"));
  expect(declined).toEqual(ended(1, "Is the old cluster stopped?"));
  expect(checked).toEqual(ended(0, `is intact: node c of cluster ${clusterId}`));
  expect(existsSync(join(root, "x"))).toBe(false);
  expect(await raftwork(restore, "y\n")).toEqual(ended(0, "It opens held"));

  const restored = await startCluster(nodes, ["x", "y", "z"], { root, LEDGER: after });
  const joined = restored.get("z") ?? 0;
  const cluster = await api<ClusterAnswer>(joined, "/cluster");
  expect(cluster.clusterId).not.toBe(clusterId);
  expect(cluster.members.map(({ nodeId }) => nodeId).toSorted()).toEqual(["x", "y", "z"]);
  const idsOf = async (status: string): Promise<string[]> => {
    const { runs } = await api<RunsAnswer>(joined, `/runs?limit=500&status=${status}`);
    return runs.map(({ workflowId }) => workflowId).toSorted();
  };
  const [running, completed] = [await idsOf("running"), await idsOf("completed")];
  expect([...running, ...completed]).toEqual(expect.arrayContaining(promised));
  const remaining: string[] = [];
  for (const id of running) {
    const { events } = await api<{ events: { type: string }[] }>(joined, `/runs/${id}/history`);
    const done = events.filter(({ type }) => type === "Checkpoint").length;
    if (stuck.includes(id)) expect(done).toBe(1);
    remaining.push(...STEPS.slice(done).map((step) => `${id} ${step}`));
  }
  expect(linesOf(after)).toEqual([]);

  const release = (): Promise<Ended> => raftwork(["cluster", "release", "--url", urlOf(joined)]);
  await expect.poll(release, EVENTUALLY).toMatchObject({ code: 0 });
  const all = [...running, ...completed].toSorted();
  await expect.poll(() => idsOf("completed"), EVENTUALLY).toEqual(all);
  expect(linesOf(after)).toEqual(remaining.toSorted());
});

/** Forwards the first 100 kB of each response, and the rest after `resume`. */
async function stallingProxy(port: number): Promise<{ url: string; resume(): void }> {
  let resume = (): void => {};
  const server = createServer((client) => {
    const node = connect(port, "127.0.0.1");
    for (const socket of [client, node]) socket.on("error", () => {});
    client.on("close", () => node.destroy()).pipe(node);
    node.on("close", () => client.end());
    node.on("data", (data) => {
      client.write(data);
      if (node.bytesRead > 100_000 && node.bytesRead - data.length <= 100_000) node.pause();
    });
    resume = () => void node.resume();
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return { url: urlOf((server.address() as AddressInfo).port), resume: () => resume() };
}

const MODES = IS_FULL ? ["plain", "encrypted"] : ["encrypted"];

test.each(MODES)("SIGKILL leaves nothing half done (%s)", async (mode) => {
  const [root, nodes, backups] = [temporaryDirectory(), await openNodes(), temporaryDirectory()];
  const keyFile = mode === "plain" ? undefined : join(root, "keys");
  if (keyFile !== undefined) writeFileSync(keyFile, keyFileOf("k1"));
  const keyFlags = keyFile === undefined ? [] : ["--encryption-key-file", keyFile];
  const environment = {
    root,
    ...(keyFile !== undefined && { RAFTWORK_ENCRYPTION_KEY_FILE: keyFile }),
  };
  const port = (await startCluster(nodes, ["a"], environment)).get("a") ?? 0;
  await api(port, "/runs", { workflow: "bulky", workflowId: "big", input: "secret-value" });
  const status = async (): Promise<unknown> => api(port, "/runs/big/result");
  await expect.poll(status, EVENTUALLY).toMatchObject({ status: "completed" });

  const proxy = await stallingProxy(port);
  const halfBackup = async (name: string): Promise<[ChildProcess, Promise<Ended>]> => {
    const command = launch(["backup", join(backups, name), "--url", proxy.url]);
    const hasBytes = (one: string): boolean =>
      one.startsWith(name) && statSync(join(backups, one)).size > 50_000;
    await vi.waitUntil(() => readdirSync(backups).some(hasBytes), EVENTUALLY);
    return command;
  };
  const [killed, killedEnd] = await halfBackup("killed");
  killed.kill("SIGKILL");
  await killedEnd;
  const [stopped, stoppedEnd] = await halfBackup("stopped");
  stopped.kill("SIGTERM");
  expect(await stoppedEnd).toEqual(ended(1, "Interrupted."));
  const file = join(backups, "whole");
  const whole = await raftwork(["backup", file, "--url", urlOf(port)]);
  expect(whole).toEqual(
    ended(0, keyFile === undefined ? "MiB, not encrypted\n" : "encrypted with key k1"),
  );
  const [, orphaned] = await halfBackup("orphaned");
  await nodes.kill("a");
  proxy.resume();
  expect(await orphaned).toEqual(ended(4, "The response was interrupted"));
  expect(readdirSync(backups).toSorted()).toEqual([
    expect.stringMatching(/^killed.*part$/),
    "whole",
  ]);

  const [dataDir, pipe] = [join(root, "restored"), join(root, "pipe")];
  const flags = ["--yes", "--data-dir", dataDir, ...keyFlags];
  execFileSync("mkfifo", [pipe]);
  const [restoring, restoringEnd] = launch(["restore", pipe, ...flags]);
  const writer = await open(pipe, "w");
  await writer.appendFile(readFileSync(file).subarray(0, 8_000_000));
  restoring.kill("SIGKILL");
  await Promise.all([restoringEnd, writer.close()]);
  expect(filesWith(dataDir, "history/big")).not.toEqual([]);
  const options = { dataDir, encryption: keyFile === undefined ? undefined : { keyFile } };
  await expect(WorkflowRuntime.open(options)).rejects.toThrow(/run raftwork restore again/);
  expect(await raftwork(["restore", file, ...flags])).toEqual(ended(0, "Restored node node-1"));

  const leaks = [...filesWith(backups, "secret-value"), ...filesWith(dataDir, "secret-value")];
  expect(leaks.length > 0).toBe(keyFile === undefined);
  {
    await using runtime = await WorkflowRuntime.open({ ...options, logLevel: "silent" });
    expect(await runtime.getRun("big").waitForCompletion()).toBe("secret-value");
  }
  if (keyFile !== undefined) {
    expect(await raftwork(["check", dataDir])).toEqual(ended(0, "Encryption keys in use: k1."));
  }
  const [table = ""] = filesWith(dataDir, "history/big");
  writeFileSync(join(dataDir, table), readFileSync(join(dataDir, table)).fill(0, 500, 600));
  expect(await raftwork(["check", dataDir])).toEqual(ended(1, "is damaged"));
});
