// Goal: a committed row has the effect of the same call on a node, and a row that cannot have it
// stays visible and holds up no other. Method: runtimes in this process, on a real server.
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { defineWorkflow, signal } from "../../../src/index.ts";
import { inbox } from "../../../src/postgres/index.ts";
import { TestInbox, TestRuntime } from "../../../src/testing/index.ts";
import { PostgresServer, query } from "../../support/processes/postgres.ts";
import { fullTest, range } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { collect, deploymentAt, echo } from "./inbox-deployment.ts";

const doubled = z.number().transform((value) => 2 * value);
const double = defineWorkflow(
  { name: "double", version: 1, input: doubled, signals: { add: signal(doubled) } },
  async (ctx, input) => [input, await ctx.waitForSignal("add")],
);

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start({ fsync: "off" });
});
afterAll(() => server[Symbol.asyncDispose]());

const deployment = (url = server.url()) => deploymentAt(url);

describe("a committed row", () => {
  test("starts its run although no node was running, and one that is rolled back does not", async () => {
    const { open, jobs, pool, expectLeft } = deployment();
    await (await open([])).close();
    const tx = await pool.connect();
    for (const end of ["commit", "rollback"]) {
      await tx.query("begin");
      await jobs.startWorkflow(tx, echo, 1, { workflowId: end });
      await tx.query(end);
    }
    tx.release();
    const runtime = await open([echo]);
    await expectLeft();
    expect((await runtime.listRuns()).runs).toMatchObject([{ workflowId: "commit" }]);
  });

  test("fails if its id was started with another input, which an id of the writer's never records", async () => {
    const { open, jobs, pool, insert, expectLeft } = deployment();
    const runtime = await open([echo]);
    await runtime.runWorkflow(echo, { cents: 10, order: 7 }, { workflowId: "refund" });
    await insert("refund", { workflow: "echo", input: { order: 7, cents: 10 } });
    const { workflowId } = await jobs.startWorkflow(pool, echo, 1);
    await expectLeft();
    await jobs.startWorkflow(pool, echo, 25, { workflowId: "refund", ifClosed: "useExisting" });
    await jobs.startWorkflow(pool, echo, 25, { workflowId: "refund" });
    await expectLeft("refund refused ERR_WORKFLOW_INPUT_CONFLICT");
    expect(await runtime.runWorkflow(echo, 2, { workflowId })).toBe(1);
  });

  test("is delivered although a later one has committed first", async () => {
    const { open, jobs, pool, expectLeft, result } = deployment();
    await open([echo]);
    const tx = await pool.connect();
    await tx.query("begin");
    const { workflowId } = await jobs.startWorkflow(tx, echo, "slow");
    await jobs.startWorkflow(pool, echo, "quick");
    await expectLeft();
    await tx.query("commit");
    tx.release();
    await expectLeft();
    expect(await result(workflowId)).toBe("slow");
  });

  test("keeps its values, its options and the metadata of its writer", async () => {
    const { open, schema, pool, expectLeft, result } = deployment();
    const runtime = await open([echo], { interceptors: [{ metadata: () => ({ node: "yes" }) }] });
    const jobs = inbox({ schema, interceptors: [{ metadata: () => ({ tenant: "a" }) }] });
    const text = "\0 \t \n ' \\ $1 ? raftwork. \ud800 😀";
    const inputs = [undefined, null, text, 2 ** 60, { json: 1 }, new Map([[1n, new Date(0)]])];
    const options = { attributes: { plan: "pro" }, memo: { text } };
    const starts = await jobs.startWorkflows(
      pool,
      "echo",
      inputs.map((input) => ({ input, ...options })),
    );
    await expectLeft();
    expect(await Promise.all(starts.map(({ workflowId }) => result(workflowId)))).toEqual(inputs);
    for (const { workflowId } of starts) {
      const { attributes, memo, metadata } = await runtime.getRun(workflowId).describe();
      expect({ attributes, memo, metadata }).toEqual({ ...options, metadata: { tenant: "a" } });
    }
  });

  test.each([
    { leader: "has the workflow", workflows: [double] },
    { leader: "lacks the workflow", workflows: [] },
  ])("is transformed once if the leader $leader", async ({ workflows }) => {
    const { open, jobs, pool, insert, expectLeft, result } = deployment();
    await open(workflows);
    await open([double]);
    await jobs.startWorkflow(pool, double, 1, {
      workflowId: "a",
      signal: { name: "add", payload: 2 },
    });
    await insert(null, {
      workflow: "double",
      workflowId: "b",
      input: 3,
      queueKey: null,
      signal: null,
    });
    await jobs.signal(pool, "b", "add", "four");
    await jobs.signal(pool, "b", "add", 4);
    await expectLeft("b refused ERR_VALIDATION_FAILED");
    expect([...(await result("a")), ...(await result("b"))]).toEqual([2, 4, 6, 8]);
  });

  test("counts its startDelay from the insert", async () => {
    const { open, jobs, pool, schema, expectLeft, result } = deployment();
    await (await open([])).close();
    await jobs.startWorkflow(pool, echo, 1, { workflowId: "later", startDelay: "3h" });
    await jobs.startWorkflow(pool, echo, 2, { workflowId: "due", startDelay: "1h" });
    await pool.query(`update ${schema}.inbox set created_at = created_at - interval '2 hours'`);
    const runtime = await open([echo]);
    await expectLeft();
    expect(await result("due")).toBe(2);
    expect(await runtime.getRun("later").describe()).toMatchObject({ status: "running" });
  });

  test("is merged by its debounce key, and dropped if it repeats a signalId", async () => {
    const { open, jobs, pool, expectLeft, result } = deployment();
    const runtime = await open([echo, collect]);
    const merged = range(3).map((input) => ({ input, queueKey: "k", debounce: { wait: "1h" } }));
    await jobs.startWorkflows(pool, echo, merged);
    await jobs.startWorkflow(pool, collect, 2, { workflowId: "list" });
    for (const signalId of ["a", "a", "b", "b"])
      await jobs.signal(pool, "list", "item", signalId, { signalId });
    await expectLeft();
    expect(await result("list")).toEqual(["a", "b"]);
    expect((await runtime.listRuns({ workflowName: "echo" })).runs).toHaveLength(1);
  });
});

describe("a cancel", () => {
  test("that is committed with its start, or after it, ends that run and no later one", async () => {
    const { open, jobs, pool, insert, expectLeft, result } = deployment();
    await (await open([])).close();
    await jobs.startWorkflow(pool, collect, 1, { workflowId: "a" });
    await jobs.cancel(pool, "a", { reason: "ordered twice" });
    const signal = { name: "item", payload: "second" };
    await jobs.startWorkflow(pool, collect, 1, { workflowId: "a", ifClosed: "startNew", signal });
    await jobs.startWorkflow(pool, collect, 1, { workflowId: "b", startDelay: "1h" });
    await insert("b", { cancel: { reason: null } });
    const runtime = await open([collect]);
    await expectLeft();
    expect(await result("a")).toEqual(["second"]);
    for (const id of ["a", "b"]) {
      const run = runtime.getRun(id, { runNumber: 1 });
      await expect(run.waitForCompletion()).rejects.toThrow("was cancelled");
    }
  });

  test("does nothing to an ended run, and is refused without a run or with a wrong body", async () => {
    const { open, jobs, pool, insert, expectLeft, result } = deployment();
    const runtime = await open([echo]);
    await runtime.runWorkflow(echo, 1, { workflowId: "ended" });
    await jobs.cancel(pool, "ended");
    await jobs.cancel(pool, "none");
    const bodies = [{ cancel: true }, { cancel: { why: "" } }, { cancel: {}, workflow: "echo" }];
    for (const body of bodies) await insert("ended", body);
    await insert(null, { cancel: {} });
    await expectLeft(
      "none refused ERR_WORKFLOW_NOT_FOUND",
      ...["ended", "ended", "ended", null].map((id) => `${id} refused ERR_INVALID_ARGUMENT`),
    );
    expect(await result("ended")).toBe(1);
  });
});

describe("a row that waits", () => {
  test("for its workflow holds back only the later rows of its id, which keep their order", async () => {
    const { open, jobs, pool, admin, expectLeft, result } = deployment();
    const runtime = await open([echo]);
    await jobs.startWorkflow(pool, collect, 250, { workflowId: "list" });
    await expectLeft("list waiting ERR_WORKFLOW_NOT_REGISTERED");
    for (const item of range(200)) await jobs.signal(pool, "list", "item", item);
    await jobs.startWorkflow(pool, echo, 1, { workflowId: "other" });
    await expect.poll(() => admin().counts(), EVENTUALLY).toMatchObject({ waiting: { rows: 201 } });
    expect(await result("other")).toBe(1);
    runtime.registerWorkflow(collect);
    for (const item of range(50)) await jobs.signal(pool, "list", "item", 200 + item);
    await expectLeft();
    expect(await result("list")).toEqual(range(250));
  });

  test("lets the next one pass when it is discarded", async () => {
    const { open, jobs, pool, admin, expectLeft, result } = deployment();
    await open([echo]);
    await jobs.startWorkflows(
      pool,
      "echo",
      [2, 1].map((version) => ({ input: version, version, workflowId: "a" })),
    );
    await expectLeft("a waiting ERR_WORKFLOW_NOT_REGISTERED", "a waiting undefined");
    expect(await admin().discard({ ids: [1] })).toBe(1);
    await expectLeft();
    expect(await result("a")).toBe(1);
  });

  test("in a held copy is delivered at the release", async () => {
    const { open, jobs, pool, schema, expectLeft, result } = deployment();
    await (await open([], { log: { environment: "production" } })).close();
    await jobs.startWorkflow(pool, echo, 1, { workflowId: "a" });
    const copy = await open([echo], { log: { environment: "staging" } });
    const seen = async () => (await pool.query(`select seen::text from ${schema}.node`)).rows;
    for (const _heartbeat of range(4))
      await expect.poll(seen, EVENTUALLY).not.toEqual(await seen());
    expect((await copy.listRuns()).runs).toEqual([]);
    await copy.cluster.release();
    await expectLeft();
    expect(await result("a")).toBe(1);
  });
});

describe("a refused row", () => {
  test("keeps its error while later rows pass, also in a database that is not UTF-8", async () => {
    await query(
      server.url(),
      "create database latin encoding 'LATIN1' locale 'C' template template0",
    );
    const { open, insert, admin, lines, result } = deployment(server.url("latin"));
    await open([echo, double]);
    const deep = "[".repeat(10_000) + "]".repeat(10_000);
    const invalid = "ERR_INVALID_ARGUMENT";
    const tooDeep = "ERR_UNSERIALIZABLE_VALUE";
    const cases = [
      ...["null", "7", "[]", "{}", '"text"', deep].map((body) => ["a", body, invalid]),
      ["a", '{"workflow": "echo", "\\u0000\\ud800\\u2026": 1}', invalid],
      ["a", '{"workflow": "echo", "input": 12345678901234567891}', invalid],
      ["a", `{"workflow": "echo", "input": ${deep}}`, tooDeep],
      ["a", `{"workflow": "echo", "values": "exact", "input": {"json": ${deep}}}`, tooDeep],
      ["a", { workflow: "echo", input: "x".repeat(1_500_000) }, "ERR_PAYLOAD_TOO_LARGE"],
      ["a", { workflow: "echo", input: "x".repeat(10_000_000) }, "ERR_PAYLOAD_TOO_LARGE"],
      ["a", { workflow: "echo", update: { name: "u", updateId: "1" } }, invalid],
      ["a", { workflow: "echo", workflowId: "b" }, invalid],
      ["a", { workflow: "echo", startDelay: "soon" }, invalid],
      ["a", { workflow: "x".repeat(10_000) }, invalid],
      ["a", { workflow: "double", input: "one" }, "ERR_VALIDATION_FAILED"],
      ["a", { signal: { name: "item" } }, "ERR_WORKFLOW_NOT_FOUND"],
      [null, { signal: { name: "item" } }, invalid],
      ...["", "a\nb", "x".repeat(100_000)].map((id) => [id, { workflow: "echo" }, invalid]),
    ];
    for (const [workflowId, body] of cases) await insert(workflowId, body);
    await insert("a", { workflow: "echo", input: "später" });
    await expect.poll(() => admin().counts(), EVENTUALLY).toMatchObject({ waiting: { rows: 0 } });
    expect(await result("a")).toBe("später");
    const rows = await admin().list({ status: "refused" }, { afterId: 0, limit: 100 });
    expect(rows.map(({ error }) => error.code)).toEqual(cases.map(([, , code]) => code));
    const warnings = lines.filter(({ message }) => message === "a row of the inbox was refused");
    expect(new Set(warnings.map(({ fields }) => fields.code))).toEqual(
      new Set(cases.map(([, , code]) => code)),
    );
  });

  test("is delivered by a retry once its cause is gone", async () => {
    const { open, jobs, pool, admin, expectLeft, result } = deployment();
    const runtime = await open([collect]);
    await jobs.signal(pool, "list", "item", "early");
    await expectLeft("list refused ERR_WORKFLOW_NOT_FOUND");
    await runtime.startWorkflow(collect, 1, { workflowId: "list" });
    expect(await admin().retry({})).toBe(1);
    await expect.poll(() => admin().counts(), EVENTUALLY).toMatchObject({ waiting: { rows: 0 } });
    expect(await admin().counts()).toMatchObject({ refused: { rows: 0 } });
    expect(await result("list")).toEqual(["early"]);
  });
});

test("the application's own table named inbox is left alone", async () => {
  const { open, pool, schema, insert, admin } = deployment();
  await pool.query(
    `create schema ${schema}; create table ${schema}.inbox (workflow_id text, body json)`,
  );
  await insert("a", { workflow: "echo" });
  const runtime = await open([echo]);
  expect(await runtime.runWorkflow(echo, 1)).toBe(1);
  expect(await admin().discard({})).toBe(0);
  expect((await pool.query(`select from ${schema}.inbox`)).rowCount).toBe(1);
});

test("a node whose user may not read the inbox says so, and delivers after the grant", async () => {
  const { open, pool, schema, jobs, lines, expectLeft } = deployment();
  await (await open([])).close();
  await pool.query(`create role worker login; grant usage on schema ${schema} to worker;
    grant all on all tables in schema ${schema} to worker; revoke all on ${schema}.inbox from worker`);
  await jobs.startWorkflow(pool, echo);
  await open([echo], { log: { url: server.url().replace("test@", "worker@") } });
  await expect
    .poll(() => lines.map(({ message }) => message).join(), EVENTUALLY)
    .toContain("may not use the inbox");
  await pool.query(`grant select, update, delete on ${schema}.inbox to worker`);
  await expectLeft();
});

test("a test runtime gets the rows that a test has committed", async () => {
  const { pool, schema, jobs, insert } = deployment();
  await using runtime = await TestRuntime.open({ workflows: [collect] });
  await TestInbox.open(runtime, { database: pool, schema });
  await jobs.startWorkflow(pool, "left by an earlier test");
  const rows = await TestInbox.open(runtime, { database: pool, schema });
  await jobs.startWorkflow(pool, collect, 1, { workflowId: "list" });
  const tx = await pool.connect();
  await tx.query("begin");
  await jobs.signal(tx, "list", "item", "uncommitted");
  await insert("list", { signal: { name: "item", payload: "committed" } });
  const [run] = await rows.deliver().finally(() => tx.release());
  expect(await run.waitForCompletion()).toEqual(["committed"]);
});

test("the rows of an import stay in the table while the leader's workflows are behind", async () => {
  const { open, jobs, pool } = deployment();
  let [started, begun, aheadMax] = [0, 0, 0];
  const job = defineWorkflow({ name: "job", version: 1 }, async () => {
    aheadMax = Math.max(aheadMax, started - (begun += 1));
    // Stands for a slow function, and takes the same time on any machine.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.3);
  });
  const node = await open([job]);
  node.events.on("workflowStarted", () => void (started += 1));
  await jobs.startWorkflows(
    pool,
    job,
    range(5000).map(() => ({})),
  );
  await expect.poll(() => begun, EVENTUALLY).toBeGreaterThanOrEqual(5000);
  expect(aheadMax).toBeLessThan(3600);
});

fullTest(
  "each row of an import starts one run, although leaders that are behind are replaced",
  async () => {
    const { open, jobs, pool, expectLeft } = deployment();
    const done = new Set();
    const job = defineWorkflow({ name: "job", version: 1 }, async (ctx, item) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.3);
      await ctx.step("import", () => void done.add(item));
    });
    let node = await open([job]);
    const starts = range(20_000).map((input) => ({ input }));
    await jobs.startWorkflows(pool, job, starts);
    for (const count of [1000, 8000]) {
      await expect.poll(() => done.size, EVENTUALLY).toBeGreaterThan(count);
      const old = node;
      node = await open([job]);
      await old.close();
    }
    await expect.poll(() => done.size, EVENTUALLY).toBe(starts.length);
    await expectLeft();
    expect(await node.countRuns({})).toBe(starts.length);
  },
);
