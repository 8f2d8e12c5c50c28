/**
 * Goal: during a rolling upgrade, the clients and commands of either version work with the nodes of
 * the other. Method: a node is a process of one build's `raftwork start`, and the client and the
 * command are those of the other build.
 */
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import type * as raftwork from "raftwork";
import type { connect } from "raftwork/client";
import { describe, expect, onTestFinished, test } from "vitest";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { reservePorts } from "../../../support/processes/ports.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { StartedNodes } from "../../processes/support/started-node.ts";
import { buildRelease, root } from "../support/releases.ts";
import { PREVIOUS_RELEASE } from "../support/versions.ts";

const release = await buildRelease(PREVIOUS_RELEASE);

const entryOf = (build: string, file: string): string => pathToFileURL(join(build, file)).href;

/** Starts a node of a build, and returns the URL of its server. */
async function startNode(build: string): Promise<string> {
  const module = join(temporaryDirectory(), "workflows.mjs");
  await writeFile(
    module,
    `import { defineWorkflow } from "${entryOf(build, "lib/index.js")}";
    export const echo = defineWorkflow({ name: "echo", version: 1 }, async (ctx, input) => {
      ctx.onQuery("input", () => input);
      ctx.onUpdate("echo", { handle: (_scoped, text) => text });
      return ctx.waitForSignal("end");
    });`,
  );
  const [port = 0, serverPort] = await reservePorts(2);
  const nodes = await StartedNodes.open();
  onTestFinished(() => nodes.close());
  const environment = {
    RAFTWORK_SERVER_PORT: `${serverPort}`,
    RAFTWORK_LISTEN_HOST: "127.0.0.1",
    RAFTWORK_LOG_LEVEL: "silent",
  };
  void nodes.start("amber", port, environment, { command: join(build, "lib/cli.js"), module });
  const url = `http://127.0.0.1:${serverPort}`;
  await expect.poll(async () => (await fetch(`${url}/ready`)).status, EVENTUALLY).toBe(200);
  return url;
}

describe.each([
  { name: "this version calls a node of the previous release", caller: root, node: release },
  { name: "the previous release calls a node of this version", caller: release, node: root },
])("$name", ({ caller, node }) => {
  test("the client starts runs singly, in bulk and with an update, and steers and reads them", async () => {
    const { defineWorkflow }: typeof raftwork = await import(entryOf(caller, "lib/index.js"));
    const entry: { connect: typeof connect } = await import(entryOf(caller, "lib/client.js"));
    await using client = entry.connect({ urls: await startNode(node), callTimeout: "2m" });

    const run = await client.startWorkflow("echo", new Date(5), { workflowId: "eu/orders/7" });
    expect(await run.query("input")).toEqual(new Date(5));
    await run.terminate();
    await expect(run.waitForCompletion()).rejects.toMatchObject({
      code: "ERR_WORKFLOW_TERMINATED",
    });
    const fork = await run.fork();
    await fork.signal("end", new Map([[1, 2n]]));
    expect(await fork.waitForCompletion()).toEqual(new Map([[1, 2n]]));
    const types = await Array.fromAsync(fork.history(), ({ type }) => type);
    expect(types.at(-1)).toBe("RunComplete");

    const echo = defineWorkflow({ name: "echo", version: 1 }, async () => {});
    expect(await client.updateWithStart(echo, { workflowId: "e" }, "echo", "hello")).toBe("hello");

    const starts = Array.from({ length: 600 }, (_, at) => ({
      workflowId: `w${at % 550}`,
      input: "x".repeat(1000),
    }));
    expect(await client.startWorkflows("echo", starts)).toMatchObject(
      starts.map(({ workflowId }, at) => ({ value: { workflowId, started: at < 550 } })),
    );
    expect(await client.countRuns({ status: "running" })).toBe(551);
    expect(await client.countNeedsLook()).toMatchObject({ all: 0, messages: 0 });
  });

  test("the command shows the cluster, and lists, describes and terminates a run", async () => {
    const url = await startNode(node);
    const entry: { connect: typeof connect } = await import(entryOf(caller, "lib/client.js"));
    await using client = entry.connect({ urls: url, callTimeout: "2m" });
    await client.startWorkflow("echo", null, { workflowId: "order-7" });
    const env = { RAFTWORK_URL: url, XDG_CONFIG_HOME: temporaryDirectory() };
    const command = async (...args: string[]): Promise<string> => {
      const line = [join(caller, "lib/cli.js"), ...args];
      return (await promisify(execFile)(process.execPath, line, { env })).stdout;
    };

    expect(await command("cluster", "info")).toContain("amber");
    expect(await command("describe", "order-7")).toContain("running");
    await command("terminate", "order-7");
    expect(JSON.parse(await command("list", "--json"))).toMatchObject({
      workflowId: "order-7",
      status: "terminated",
    });
  });
});
