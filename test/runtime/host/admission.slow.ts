// Goal: a cluster admits no stranger, and never gains a twin. Method: nodes with real LevelDB and
// gRPC.
import { inspect } from "node:util";
import { type RuntimeOptions, WorkflowRuntime } from "raftwork";
import { expect, test } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { reservePorts } from "../../support/processes/ports.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { EVENTUALLY } from "../../support/waiting.ts";

const SECRET = "0123456789abcdef0123456789abcdef";

function open(nodeId: string, options: RuntimeOptions, lines: LogLine[] = []) {
  const own = { dataDir: temporaryDirectory(), logger: recordingLogger(lines) };
  return WorkflowRuntime.open({ nodeId, raftHost: "inline", ...own, ...options });
}

const voters = (runtime: WorkflowRuntime) => () =>
  runtime.cluster
    .info()
    .members.filter(({ role }) => role === "voter")
    .map(({ nodeId }) => nodeId);

test("a node joins with the cluster's secret, and logs why it is cut off with another", async () => {
  const listen = { port: 0 };
  await using first = await open("a", { listen, cluster: { secret: SECRET }, raftHost: "thread" });
  await expect.poll(voters(first), EVENTUALLY).toEqual(["a"]);
  const join = first.cluster.info().members.map(({ address }) => address);

  const second = { dataDir: temporaryDirectory(), listen };
  {
    // A file, or a Secret of Kubernetes that was made from one, ends with a line break.
    await using _joined = await open("b", { ...second, cluster: { join, secret: `${SECRET}\n` } });
    await expect.poll(voters(first), EVENTUALLY).toEqual(["a", "b"]);
  }
  const lines: LogLine[] = [];
  const secret = SECRET.toUpperCase();
  await using changed = await open("b", { ...second, cluster: { join, secret } }, lines);
  const warnings = () =>
    inspect(
      lines.filter(({ level }) => level === "warn"),
      { depth: 5 },
    );
  await expect.poll(warnings, EVENTUALLY).toContain("it has another cluster.secret");
  expect(changed.cluster.info().members).toMatchObject([{ isConnected: false }, { nodeId: "b" }]);
  expect(inspect(lines, { depth: 9 })).not.toContain(secret);
});

test("the first node admits no member, and does not reopen beside one, until it has join", async () => {
  const [port = 0, otherPort = 0] = await reservePorts(2);
  const [address, otherAddress] = [`127.0.0.1:${port}`, `127.0.0.1:${otherPort}`];
  const first = { dataDir: temporaryDirectory(), listen: { port } };
  const openSecond = () => open("b", { listen: { port: otherPort }, cluster: { join: [address] } });
  const message = expect.stringContaining(
    `node "a" would start a second cluster if it lost its data; restart it with cluster.join: ["${otherAddress}"]`,
  ) as string;
  {
    await using alone = await open("a", first);
    await expect(openSecond()).rejects.toMatchObject({ code: "ERR_JOIN_REFUSED", message });
    await expect.poll(voters(alone), EVENTUALLY).toEqual(["a"]);
  }
  {
    await using ready = await open("a", { ...first, cluster: { join: [otherAddress] } });
    await using _second = await openSecond();
    await expect.poll(voters(ready), EVENTUALLY).toEqual(["a", "b"]);
  }
  for (const raftHost of ["inline", "thread"] as const) {
    const refusal = { code: "ERR_INVALID_ARGUMENT", message };
    await expect(open("a", { ...first, raftHost })).rejects.toMatchObject(refusal);
  }
});

test.each([
  { cluster: { bootstrapExpect: 1 }, edit: "without cluster.bootstrapExpect" },
  { cluster: { initialNodes: [{ nodeId: "a" }] }, edit: "with cluster.join" },
])("a first node with discovery is told to restart $edit", async ({ cluster, edit }) => {
  const [port = 0] = await reservePorts(1);
  const discovery = { type: "static", addresses: [`127.0.0.1:${port}`] } as const;
  await using _first = await open("a", { listen: { port }, cluster: { ...cluster, discovery } });
  await expect(open("b", { listen: { port: 0 }, cluster: { discovery } })).rejects.toThrow(edit);
});
