/**
 * Goal: 3,000 calls and waits at once succeed with default options, also with the previous release.
 * Method: a node and a client in processes of their own, each with at most 1,024 open files.
 */
import { expect, test } from "vitest";
import { Child } from "../../../support/processes/child.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { startNginx } from "../../../support/processes/nginx.ts";
import { reservePorts } from "../../../support/processes/ports.ts";
import { buildRelease, root } from "../support/releases.ts";
import { PREVIOUS_RELEASE } from "../support/versions.ts";

const within = ["sh", "-c", 'ulimit -n 1024 && exec "$@"', "sh"];

async function startNode(
  cwd: string,
  options = {},
  server = {},
): Promise<{ node: Child; url: string }> {
  const source = `
    import { defineWorkflow, WorkflowRuntime } from "raftwork";
    import { serve } from "raftwork/server";
    const job = defineWorkflow({ name: "job", version: 1 }, async (ctx, { i, until }) => {
      ctx.onQuery("read", () => i);
      ctx.onUpdate("quick", { handle: () => i });
      ctx.onUpdate("slow", { handle: async (own) => (await own.sleep("5s"), i) });
      ctx.onUpdate("broken", { handle: () => { throw new Error("bug"); } });
      if (until === "signal") await ctx.waitForSignal("go");
      else if (until) await ctx.sleep(until);
      return i;
    });
    const runtime = await WorkflowRuntime.open({ dataDir: ${JSON.stringify(temporaryDirectory())}, workflows: [job], ...${JSON.stringify(options)} });
    console.log("url=" + (await serve(runtime, { port: 0, ...${JSON.stringify(server)} })).url);
    process.stdin.resume();`;
  const node = Child.evaluate(source, { cwd, within });
  return { node, url: (await node.line("url=")).slice(4) };
}

/**
 * Runs a program in which `all` makes `count` calls at once, and `check` also expects each to
 * return its index.
 */
async function runClient(
  cwd: string,
  options: object,
  count: number,
  program: string,
): Promise<void> {
  const source = `
    import assert from "node:assert/strict";
    import { connect } from "raftwork/client";
    const client = connect(${JSON.stringify(options)});
    const all = (call) => Promise.all(Array.from({ length: ${count} }, (_, i) => call(i)));
    const check = (call) => all(async (i) => assert.equal(await call(i), i));
    const start = (i, until) => client.startWorkflow("job", { i, until });
    ${program}`;
  const { code, stderr } = await Child.evaluate(source, { cwd, within }).ended;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
}

const MESSAGES = `
  const runs = await all((i) => start(i, "signal"));
  const results = check((i) => runs[i].waitForCompletion());
  assert.equal(await client.runWorkflow("job", { i: -1, until: "200ms" }), -1);
  await check((i) => runs[i].query("read"));
  await check((i) => runs[i].update("quick"));
  await check((i) => runs[i].update("slow"));
  await assert.rejects(runs[0].update("broken"), { code: "ERR_UPDATE_FAILED" });
  await all((i) => runs[i].signal("go"));
  await results;`;

test.each([
  { what: "end at once", program: `await check((i) => client.runWorkflow("job", { i }));` },
  {
    what: "take 15 s",
    program: `await check((i) => client.runWorkflow("job", { i, until: "15s" }));`,
  },
  { what: "get queries, updates and a signal from the waiting client", program: MESSAGES },
])(
  "3,000 runs that $what",
  async ({ program }) => {
    await runClient(root, { urls: (await startNode(root)).url }, 3000, program);
  },
  300_000,
);

test.each(["SIGKILL", "SIGSTOP"] as const)(
  "after %s of the node, most of 3,000 starts fail as unsent",
  async (signal) => {
    const { node, url } = await startNode(root);
    node.process.kill(signal);
    const program = `
    const errors = await all((i) => start(i).catch((error) => error));
    const unknown = errors.filter(({ code }) => code === "ERR_OUTCOME_UNKNOWN").length;
    assert.equal(errors.filter(({ maybeDelivered }) => maybeDelivered === false).length, 3000 - unknown);
    assert(unknown <= 600, unknown + " unknown outcomes");`;
    await runClient(root, { urls: url }, 3000, program);
  },
);

test("a burst on a node of the previous release, and calls from its client", async () => {
  const release = await buildRelease(PREVIOUS_RELEASE);
  // On a busy machine, that node is slow to accept connections.
  await runClient(
    root,
    { urls: (await startNode(release)).url, callTimeout: "1m" },
    1200,
    MESSAGES,
  );
  await runClient(release, { urls: (await startNode(root)).url }, 50, MESSAGES);
}, 300_000);

test("a burst through nginx, which takes turns between a node of the previous release and a new one", async () => {
  const [port, ...ports] = await reservePorts(3);
  const initialNodes = ports.map((one, at) => ({ nodeId: `n${at}`, address: `127.0.0.1:${one}` }));
  const nodes = await Promise.all(
    [await buildRelease(PREVIOUS_RELEASE), root].map((cwd, at) =>
      startNode(
        cwd,
        {
          nodeId: `n${at}`,
          listen: { host: "127.0.0.1", port: ports[at] },
          cluster: { initialNodes },
        },
        { auth: { anonymous: "admin" } },
      ),
    ),
  );
  await startNginx(
    `upstream nodes { ${nodes.map(({ url }) => `server ${new URL(url).host};`).join(" ")} }
    server { listen 127.0.0.1:${port}; location / { proxy_pass http://nodes; proxy_set_header Host $http_host; } }`,
    port,
  );
  const program = `${MESSAGES}
    assert.equal(await client.countRuns(), 201);`;
  await runClient(
    root,
    { urls: `http://127.0.0.1:${port}`, callTimeout: "1m", concurrency: 16 },
    200,
    program,
  );
}, 300_000);
