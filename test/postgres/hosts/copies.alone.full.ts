// Goal: a copy of the database repeats no step by itself, and opens without its sequences. Method:
// runtimes in this process, on a real server whose databases pg_dump copies.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { PostgresServer, postgresProgram, query } from "../../support/processes/postgres.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { startPgBouncer } from "./proxy.ts";

const SHORT = { lease: "1s" };
const DENY_SERVER_ID = "revoke execute on function pg_control_system from public";
const opened: WorkflowRuntime[] = [];
let server: PostgresServer;
let mails: string[] = [];
let lines: LogLine[] = [];

beforeAll(async () => {
  server = await PostgresServer.start({ fsync: "off" });
  await query(server.url(), "create user hosted");
});
afterEach(async () => {
  for (const runtime of opened.splice(0)) await runtime.close({ drain: 0 });
  [mails, lines] = [[], []];
});
afterAll(() => server[Symbol.asyncDispose]());

/** The step is due from the start, and waits for a node with the label. */
const reminder = defineWorkflow({ name: "reminder", version: 1 }, async (ctx) => {
  await ctx.step("mail", ({ nodeId }) => mails.push(nodeId), { runOn: { label: "mail" } });
});

/** The lease outlasts any stall of the machine, unless a node has to wait for one. */
async function open(url: string, nodeId: string, log = {}, labels = ["mail"]) {
  const runtime = await WorkflowRuntime.open({
    log: postgresLog({ url, lease: "2m", ...log }),
    workflows: [reminder],
    logger: recordingLogger(lines),
    callTimeout: "2m",
    nodeId,
    labels,
  });
  opened.push(runtime);
  return runtime;
}

async function copyOf(url: string, edit = (dump: string) => dump): Promise<string> {
  const run = promisify(execFile);
  const copy = await server.createDatabase();
  const { stdout } = await run(postgresProgram("pg_dump"), [url]);
  const restored = run(postgresProgram("psql"), ["-X", "-v", "ON_ERROR_STOP=1", copy]);
  restored.child.stdin?.end(edit(stdout));
  await restored;
  return copy;
}

/** Returns a database of the environment "production" with a mail that is due, and its node. */
async function production(log = {}) {
  const url = await server.createDatabase();
  const node = await open(url, "original", { environment: "production", ...log }, []);
  await node.startWorkflow(reminder, undefined, { workflowId: "r" });
  return { url, node };
}

const databaseOf = (url: string) => new URL(url).pathname.slice(1);
const isHeld = (node: WorkflowRuntime) => node.cluster.info().held !== undefined;
const warnings = (text: string) =>
  lines.filter(({ level, message }) => level === "warn" && message.includes(text));

describe("environment", () => {
  test("a dump of a running cluster opens held in another one, and the release stores that", async () => {
    const { url } = await production(SHORT);
    const copy = await copyOf(url);
    const copiedAt = Date.now();
    const staging = { environment: "staging", ...SHORT };
    const [a, b] = [await open(copy, "a", staging), await open(copy, "b", staging)];
    expect([isHeld(a), isHeld(b), warnings("is held").length]).toEqual([true, true, 2]);
    expect(a.cluster.info().held?.backupTime).toBeLessThanOrEqual(copiedAt);
    await a.close();
    await b.startWorkflow(reminder, undefined, { workflowId: "later" });
    expect(mails).toEqual([]);
    await b.cluster.release({ callTimeout: "2m" });
    for (const id of ["r", "later"]) await b.getRun(id).waitForCompletion();
    await b.close();
    expect(new Set(mails)).toEqual(new Set(["b"]));
    const again = await open(copy, "c", staging);
    expect(isHeld(again)).toBe(false);
    await again.close();
    expect(isHeld(await open(copy, "d", { environment: "production" }))).toBe(true);
  });

  test("another one is refused while a node of the original runs", async () => {
    const { node, url } = await production({ lease: "400ms" });
    await expect(open(url, "stray", { environment: "staging", lease: "2s" })).rejects.toMatchObject(
      {
        code: "ERR_DATABASE_MISMATCH",
        message: expect.stringMatching(/"staging", found "production", in which the node original/),
      },
    );
    expect([isHeld(node), mails]).toEqual([false, []]);
  });

  test("a node that has held the original by mistake stops when the original's nodes return", async () => {
    const { url, node } = await production();
    await node.close();
    const stray = await open(url, "stray", { environment: "staging", ...SHORT });
    const fatal = stray.events.once("fatal");
    const back = await open(url, "back", { environment: "production", ...SHORT });
    expect((await fatal).error).toMatchObject({ code: "ERR_DATABASE_MISMATCH" });
    await stray.close();
    expect([isHeld(back), mails]).toEqual([true, []]);
    await back.cluster.release({ callTimeout: "2m" });
    await back.getRun("r").waitForCompletion();
    await back.close();
    expect(isHeld(await open(url, "next", { environment: "production" }))).toBe(false);
  });

  test("that node starts no step if the release comes before its next heartbeat", async () => {
    const { url, node } = await production();
    await node.close();
    const stray = await open(url, "stray", { environment: "staging" });
    const fatal = stray.events.once("fatal");
    const back = await open(url, "back", { environment: "production" });
    await back.cluster.release({ callTimeout: "2m" });
    await back.getRun("r").waitForCompletion();
    expect(mails).toEqual(["back"]);
    expect((await fatal).error).toMatchObject({ code: "ERR_DATABASE_MISMATCH" });
  });

  test("a node without the option holds a copy of a named cluster, and is refused beside it", async () => {
    const { url } = await production(SHORT);
    expect(isHeld(await open(await copyOf(url), "laptop", SHORT))).toBe(true);
    await expect(open(url, "unnamed", { lease: "2s" })).rejects.toThrow(
      'set the option environment to "production"',
    );
    expect(mails).toEqual([]);
  });
});

describe.each([
  { rights: "no special rights", revoke: "select" },
  { rights: "no access to the server's id", revoke: DENY_SERVER_ID },
])("without the option environment, for a user with $rights,", ({ revoke }) => {
  /** Returns the URL of a database for the user `hosted`. */
  async function hosted(url: string): Promise<string> {
    await query(url, `grant create on database ${databaseOf(url)} to hosted; ${revoke}`);
    return url.replace("test@", "hosted@");
  }

  /** Returns the superuser's URL of a database with a mail that is due, and no running node. */
  async function original(): Promise<string> {
    const url = await server.createDatabase();
    const node = await open(await hosted(url), "original", {}, []);
    await node.startWorkflow(reminder, undefined, { workflowId: "r" });
    await node.close();
    return url;
  }

  async function fromTemplate(url: string): Promise<string> {
    const name = `${databaseOf(url)}_copy`;
    await query(server.url(), `create database ${name} template ${databaseOf(url)}`);
    return server.url(name);
  }

  test.each([
    { copy: "a dump", make: copyOf, log: {} },
    { copy: "a template", make: fromTemplate, log: {} },
    { copy: "a dump that gets the first name", make: copyOf, log: { environment: "staging" } },
  ])("$copy is held until it is released", async ({ make, log }) => {
    const copy = await hosted(await make(await original()));
    const node = await open(copy, "copy", log);
    expect([isHeld(node), mails]).toEqual([true, []]);
    await node.cluster.release({ callTimeout: "2m" });
    await node.getRun("r").waitForCompletion();
    await node.close();
    expect(isHeld(await open(copy, "again", log))).toBe(false);
  });

  test("the original runs for another user through PgBouncer, and gets a name node by node", async () => {
    const url = await original();
    await using pooler = await startPgBouncer(url);
    const pooled = await open(pooler.url, "pooled");
    await pooled.getRun("r").waitForCompletion();
    const unnamed = await open(await hosted(url), "unnamed");
    await pooled.close();
    const named = await open(await hosted(url), "named", { environment: "production" });
    await named.close();
    await unnamed.runWorkflow(reminder);
    const next = await open(await hosted(url), "next", { environment: "production" });
    await unnamed.cluster.transfer({ to: "next" });
    await next.cluster.transfer({ to: "unnamed" });
    await unnamed.runWorkflow(reminder);
    for (const node of [unnamed, next]) await node.close();
    expect(warnings("is held")).toEqual([]);
    expect(isHeld(await open(url, "stray", { environment: "staging" }))).toBe(true);
  });
});

test("a copy without the positions of its sequences opens, and uses no id twice", async () => {
  const url = await server.createDatabase();
  const first = await open(url, "a", SHORT, []);
  await first.startWorkflow(reminder, undefined, { workflowId: "r" });
  await (await open(url, "b", SHORT, [])).close();
  await query(url, "select setval('raftwork.node_id_seq', 150000)");
  await (await open(url, "b", SHORT, [])).close();
  // The copy has the row of "a", whose id is the first that the sequence gives.
  const copy = await copyOf(url, (dump) => dump.replaceAll(/^SELECT pg_catalog.setval.*/gm, ""));
  const grants =
    "grant usage on schema raftwork to app; grant select, insert, update, delete on all tables in schema raftwork to app";
  await query(copy, `create user app; ${grants}`);
  const b = await open(copy.replace("test@", "app@"), "b", SHORT);
  await b.cluster.release({ callTimeout: "2m" });
  await b.getRun("r").waitForCompletion();
  const [row] = await query(copy, "select id::integer from raftwork.node where name = 'b'");
  expect(row.id).toBeGreaterThan(150_001);
  expect(new Set(mails)).toEqual(new Set(["b"]));
});

test("a node whose main thread was blocked for longer than the lease logs a warning that names it", async () => {
  const url = await server.createDatabase();
  const log = { lease: "400ms" };
  const [a] = [await open(url, "a", log), await open(url, "b", log)];
  await expect.poll(() => a.cluster.info().members.length).toBe(2);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  await expect.poll(() => warnings("longer than `lease`").length).toBeGreaterThan(0);
});
