// Goal: a bad deployment and its rollback fail no run, start no compensation and move no deadline.
// Method: three processes of `raftwork start` that are replaced one by one; and one node on the
// directory that a release has left.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { RunDescription } from "raftwork";
import { connect } from "raftwork/client";
import { expect, onTestFinished, test } from "vitest";
import { Child } from "../../../support/processes/child.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { reservePorts } from "../../../support/processes/ports.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { buildRelease, RELEASES } from "../../released/support/releases.ts";
import { built, StartedNodes } from "../support/started-node.ts";

const NODE_IDS = ["amber", "birch", "cedar"];
const MODULE = new URL("rollback-workflows.mjs", import.meta.url);
const SUSPENDED = ["suspended", "saga-suspended", "graph-suspended"];
const NAMES = ["sleeps", "timeout", "parent", "saga-sleeps", "graph-sleeps", ...SUSPENDED];
const THROWN = /threw TypeError: .*'country'.* at .*rollback-workflows\.mjs:\d+/;

function effectsFile(): string {
  const file = join(temporaryDirectory(), "effects");
  writeFileSync(file, "");
  return file;
}

/** What a rollback must bring back. */
function standing({ workflowId, status, blockedBy, pendingOperations }: RunDescription): unknown {
  const waits = pendingOperations
    // Releases up to 0.3.0 list the condition on which a graph waits for its nodes.
    .filter(({ key }) => !(workflowId.startsWith("graph-") && key === "condition#0"))
    .map(({ key, nextAttemptAt }) => [key, nextAttemptAt]);
  return { workflowId, status, blockedBy, waits };
}

test("three processes get a bad deployment one by one, and then the old code again", async () => {
  const ports = await reservePorts(6);
  const urls = ports.slice(3).map((port) => `http://127.0.0.1:${port}`);
  const nodes = await StartedNodes.open();
  onTestFinished(() => nodes.close());
  const EFFECTS = effectsFile();
  const start = (nodeId: string, BAD = ""): Promise<string> => {
    const at = NODE_IDS.indexOf(nodeId);
    const members = NODE_IDS.map((id, to) => `${id}=127.0.0.1:${ports[to]}`);
    const environment = {
      BAD,
      EFFECTS,
      MEMBERS: "3",
      NODE_ENV: "production",
      RAFTWORK_LOG_LEVEL: "silent",
      RAFTWORK_IDLE_EVICTION: "100ms",
      RAFTWORK_LISTEN_HOST: "127.0.0.1",
      RAFTWORK_SERVER_AUTH_ANONYMOUS: "admin",
      RAFTWORK_SERVER_PORT: `${ports[3 + at]}`,
      RAFTWORK_CLUSTER_INITIAL_NODES: members.join(),
    };
    const module = fileURLToPath(MODULE);
    return nodes.start(nodeId, ports[at] ?? 0, environment, { ...built, module });
  };
  await Promise.all(NODE_IDS.map((nodeId) => start(nodeId)));
  await using client = connect({ urls, callTimeout: "4m" });
  const describeAll = () => Promise.all(NAMES.map((name) => client.getRun(name).describe()));
  const deploy = async (BAD: string): Promise<void> => {
    for (const nodeId of NODE_IDS) {
      await nodes.kill(nodeId);
      await start(nodeId, BAD);
      // An event makes every node replay the run.
      await Promise.all(NAMES.map((name) => client.getRun(name).signal("wake")));
      await client.runWorkflow("clock");
    }
  };
  for (const name of NAMES)
    await client.startWorkflow(name, { initialState: {} }, { workflowId: name });
  await client.runWorkflow("clock");
  const before = (await describeAll()).map(standing);

  await deploy("1");
  const blocked = async () => (await describeAll()).map((run) => [run.status, run.blockedBy]);
  const expected = NAMES.map(() => ["running", expect.stringMatching(THROWN)]);
  await expect.poll(blocked, EVENTUALLY).toEqual(expected);

  await deploy("");
  expect((await describeAll()).map(standing)).toEqual(before);
  for (const name of [...SUSPENDED, "timeout", "child"]) await client.getRun(name).signal("go");
  for (const name of [...SUSPENDED, "timeout", "parent"])
    await client.getRun(name).waitForCompletion();
  expect(readFileSync(EFFECTS, "utf8")).toBe("");
});

/** Starts the runs unless they exist, wakes them, and prints their descriptions. */
const ONE_NODE = `
const { raftwork, workflows } = await import(${JSON.stringify(MODULE.href)});
const options = { dataDir: process.env.DATA, workflows, idleEviction: "100ms", logLevel: "silent" };
const runtime = await raftwork.WorkflowRuntime.open(options);
const runs = [];
for (const workflowId of ${JSON.stringify(NAMES)})
  runs.push(await runtime.startWorkflow(workflowId, { initialState: {} }, { workflowId }));
if (process.env.BAD) for (const run of runs) await run.signal("wake", 1);
await runtime.runWorkflow("clock");
console.log(JSON.stringify(await Promise.all(runs.map((run) => run.describe()))));
await runtime.close();
`;

// The oldest release has no sagas, children or graphs.
test.each(RELEASES.slice(1))(
  "the runs that %s has left survive a bad deployment",
  async (commit) => {
    const release = await buildRelease(commit);
    const { exports } = JSON.parse(readFileSync(join(release, "package.json"), "utf8"));
    const PACKAGE = pathToFileURL(join(release, exports["."].default)).href;
    const shared = { DATA: temporaryDirectory(), EFFECTS: effectsFile() };
    const run = async (env: Record<string, string>): Promise<RunDescription[]> => {
      const child = Child.evaluate(ONE_NODE, { env: { ...shared, ...env } });
      expect(await child.ended).toMatchObject({ code: 0, stderr: "" });
      return JSON.parse(child.text.stdout);
    };
    const before = await run({ PACKAGE });
    for (const { status, blockedBy } of await run({ BAD: "1" }))
      expect([status, blockedBy]).toEqual(["running", expect.stringContaining("function threw")]);
    expect((await run({})).map(standing)).toEqual(
      before.map((one) => standing({ ...one, blockedBy: null })),
    );
    expect(readFileSync(shared.EFFECTS, "utf8")).toBe("");
  },
);
