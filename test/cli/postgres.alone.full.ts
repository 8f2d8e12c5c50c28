/**
 * Goal: the command line, the server, the dashboard and the example work on a log in PostgreSQL,
 * and never print its password. Method: real processes, a real database and a real browser.
 */
import { join } from "node:path";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { serve } from "raftwork/server";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import type { RunsAnswer } from "../../src/http-api/answers.ts";
import { got } from "../server/support/served.ts";
import { Child } from "../support/processes/child.ts";
import { temporaryDirectory } from "../support/processes/directories.ts";
import { PostgresServer, query } from "../support/processes/postgres.ts";
import { EVENTUALLY } from "../support/waiting.ts";
import { root } from "../system/examples/programs.ts";
import { built } from "../system/processes/support/started-node.ts";
import { openBrowser, openPage } from "../ui/support/browser.ts";

const PASSWORD = "hunter2";
const MODULE = join(root, "test/cli/support/order-workflow.mjs");
type Environment = Record<string, string>;

interface Ended {
  readonly code: number | null;
  readonly output: string;
}

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start();
});
afterAll(() => server[Symbol.asyncDispose]());

function launch(args: readonly string[], env: Environment) {
  const child = new Child(args, { cwd: root, env });
  const ended = child.ended.then(({ code, stdout, stderr }) => {
    expect(stderr + stdout).not.toContain(PASSWORD);
    return { code, output: stderr + stdout };
  });
  return { child, ended };
}

function raftwork(args: readonly string[], env: Environment = {}, input = ""): Promise<Ended> {
  const { child, ended } = launch([built.command, ...args], env);
  child.process.stdin.on("error", () => {}).end(input);
  return ended;
}

function endedWith(code: number, output: string): Ended {
  return { code, output: expect.stringContaining(output) as string };
}

/** Starts a node with `raftwork start`, and returns the address of its server. */
async function start(env: Environment): Promise<{ url: string; stop(): Promise<void> }> {
  const own = { RAFTWORK_SERVER_HOST: "127.0.0.1", RAFTWORK_SERVER_PORT: "0" };
  const { child, ended } = launch([built.command, "start", MODULE], { ...env, ...own });
  const url = await child.until(() => /(http:\S+)\n/.exec(child.text.stdout)?.[1]);
  const stop = async (): Promise<void> => {
    child.process.kill("SIGTERM");
    expect(await ended).toMatchObject({ code: 0 });
  };
  return { url, stop };
}

/** Returns the status and the history of each run. */
async function runsOf(url: string): Promise<Record<string, { status: string; events: object[] }>> {
  const read = <T>(path: string): Promise<T> =>
    vi.waitFor(async () => {
      const { status, body } = await got<T>(`${url}api/v1/runs${path}`);
      expect(status).toBe(200);
      return body;
    }, EVENTUALLY);
  const runs = (await read<RunsAnswer>("")).runs.map(async ({ workflowId, status }) => {
    const { events } = await read<{ events: object[] }>(`/${workflowId}/history`);
    return [workflowId, { status, events }] as const;
  });
  return Object.fromEntries(await Promise.all(runs));
}

test("runs move from a directory into a database and back, as a user who may not create tables", async () => {
  const directory = temporaryDirectory();
  const [first, second] = [join(directory, "first.rwb"), join(directory, "second.rwb")];
  const { order } = (await import(MODULE)) as { order: ReturnType<typeof defineWorkflow> };
  await using old = await WorkflowRuntime.open({
    dataDir: join(directory, "old"),
    workflows: [order],
    logLevel: "silent",
  });
  const { url: oldUrl } = await serve(old, { port: 0 });
  for (const workflowId of ["done", "waiting"]) await old.startWorkflow(order, 0, { workflowId });
  await old.getRun("done").signal("paid");
  await old.getRun("done").waitForCompletion();
  await expect
    .poll(async () => JSON.stringify((await runsOf(oldUrl))["waiting"]), EVENTUALLY)
    .toContain("Checkpoint");
  const before = await runsOf(oldUrl);
  const [sql, backedUp] = await Promise.all([
    raftwork(["postgres", "sql", "--schema", "Shop-1", "--grant", "shop"]),
    raftwork(["backup", first, "--url", oldUrl]),
  ]);
  expect(backedUp).toEqual(endedWith(0, "1 of order@1"));
  await old.close();

  const owner = await server.createDatabase();
  await query(owner, `create role shop login; ${sql.output} ${sql.output}`);
  const url = owner.replace("test@", `shop:${PASSWORD}@`);
  await expect(query(url, 'create table "Shop-1".other ()')).rejects.toThrow("permission denied");
  const env = { RAFTWORK_LOG: url, RAFTWORK_LOG_SCHEMA: "Shop-1" };
  const restored = await raftwork(["restore", first], env, "y\n");
  expect(restored).toEqual(endedWith(0, `a new cluster in the database 127.0.0.1:${server.port}/`));
  expect(restored).toEqual(endedWith(0, "(schema Shop-1). It opens held"));

  const node = await start(env);
  const at = ["--url", node.url];
  const [info, again, mixed] = await Promise.all([
    raftwork(["cluster", "info", ...at]),
    raftwork(["restore", first, "--yes", "--log-schema", "Shop-1"], { RAFTWORK_LOG: url }),
    raftwork(["restore", first, "--yes", "--data-dir", join(directory, "new")], env),
  ]);
  expect(info).toEqual(endedWith(0, "is held"));
  expect(info).toEqual(endedWith(0, "The log is in PostgreSQL"));
  expect(info.output).not.toMatch(/voter|quorum/);
  expect(again).toEqual(endedWith(1, "it already has a cluster"));
  expect(mixed).toEqual(endedWith(2, "unset the option log"));
  expect(await runsOf(node.url)).toEqual(before);

  for (const args of [
    ["cluster", "release", "--yes"],
    ["signal", "waiting", "paid"],
  ]) {
    expect(await raftwork([...args, ...at])).toMatchObject({ code: 0 });
  }
  await expect
    .poll(async () => (await runsOf(node.url))["waiting"]?.status, EVENTUALLY)
    .toBe("completed");
  const after = await runsOf(node.url);
  expect(await raftwork(["backup", second, ...at])).toEqual(endedWith(0, "Running runs: none"));
  await node.stop();

  const dataDir = join(directory, "new");
  const back = await raftwork(["restore", second, "--yes", "--data-dir", dataDir]);
  expect(back).toEqual(endedWith(0, "Restored node node-1"));
  await using returned = await WorkflowRuntime.open({ dataDir, logLevel: "silent" });
  expect(await runsOf((await serve(returned, { port: 0 })).url)).toEqual(after);
  const checked = await raftwork(["config", "check", "--data-dir", dataDir], env);
  expect(checked).toEqual(endedWith(2, "has an embedded log"));
});

test("the commands of the configuration and their errors hide the password", async () => {
  const url = server.url("missing").replace("@", `:${PASSWORD}@`);
  const results = await Promise.all([
    raftwork(["config", "print"], { RAFTWORK_LOG: url }),
    raftwork(["config", "check"], { RAFTWORK_LOG: url }),
    raftwork(["config", "check"], { RAFTWORK_LOG: `${url}?sslrootcert=missing.pem` }),
    raftwork(["start", MODULE, `--log-url=${url}`]),
    raftwork(["start", MODULE], { RAFTWORK_LOG: url }),
  ]);
  expect(results).toEqual([
    endedWith(0, "log.url  (set)  RAFTWORK_LOG"),
    endedWith(0, "The configuration is valid"),
    endedWith(2, "ENOENT"),
    endedWith(2, "unknown option '--log-url="),
    endedWith(1, "Create the database"),
  ]);
});

test("the example of transactions books each payment once, however often it runs", async () => {
  const run = (env: Environment): Promise<Ended> =>
    launch(["--import", "tsx", "examples/postgres/transactions.ts"], env).ended;
  expect(await run({})).toEqual(endedWith(1, "Set DATABASE_URL"));
  const env = { DATABASE_URL: await server.createDatabase() };
  expect(await run(env)).toEqual(endedWith(0, "9 payments, 3000 cents"));
  expect(await run(env)).toEqual(endedWith(0, "9 payments, 3000 cents"));
});

test("the example of the inbox ships only the order that was committed", async () => {
  const env = { DATABASE_URL: await server.createDatabase() };
  const ended = await launch(["--import", "tsx", "examples/postgres/inbox.ts"], env).ended;
  expect(ended).toEqual(endedWith(0, "ordered the rug\nordered the lamp\nshipped the lamp"));
  expect(ended.output).not.toMatch(/shipped the (chair|rug)/);
});

test("the example of ended runs finds a failed order with SQL, and repairs it without a second charge", async () => {
  const env = { DATABASE_URL: await server.createDatabase() };
  const ended = await launch(["--import", "tsx", "examples/postgres/ended-runs.ts"], env).ended;
  expect(ended).toEqual(endedWith(0, "the order of the chair has failed\nshipped the chair"));
});

test("health and the dashboard name an unreachable database, and recover with it", async () => {
  const log = postgresLog({ url: await server.createDatabase(), lease: "500ms" });
  await using runtime = await WorkflowRuntime.open({ log, logLevel: "silent" });
  const { url } = await serve(runtime, { port: 0 });
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const { page } = await openPage(browser, `${url}?page=cluster`);
  await page.getByText("The log is in PostgreSQL").waitFor();

  await server.kill();
  try {
    const say = expect.stringContaining("The database is unreachable") as string;
    await expect
      .poll(() => got(`${url}health`), EVENTUALLY)
      .toMatchObject({ status: 503, body: { checks: { leader: { ok: false, say } } } });
    expect((await got(`${url}ready`)).status).toBe(503);
    expect((await got(`${url}live`)).status).toBe(200);
    await page.getByRole("alert").getByText("Database unreachable").waitFor();
    expect(await page.locator("body").innerText()).not.toMatch(/quorum|majority|voter/i);
  } finally {
    await server.start();
  }
  await page.getByRole("alert").waitFor({ state: "detached" });
  await expect.poll(async () => (await got(`${url}ready`)).status, EVENTUALLY).toBe(200);
});
