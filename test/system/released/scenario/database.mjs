/**
 * Rows of the inbox in every state, and archived runs of every status, for releases from 208ca5eb
 * on. Plain JavaScript, because released builds run it too.
 *
 * `start` brings the tables to where the node is killed, `insert` adds rows while no node runs, and
 * `resume` reads and uses all of them after the restart. The recordings depend on this file: do not
 * change it without recording again.
 */
import { createHash } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { outcomes, RELEASES, retention } from "./index.mjs";

const ONCE = { retry: { maximumAttempts: 1 } };
/** Two results of this size make a history of two parts. */
const LARGE_BYTES = 600_000;
/** The workflow ids of the runs that are archived at the kill. */
const ARCHIVED = [
  "cancelled",
  "completed",
  "continued",
  "cutOff",
  "dates",
  "failed",
  "large",
  "parent",
  "parent/child",
  "recalled",
  "timedOut",
];
const ROWS = `select workflow_id, status, error ->> 'code' as code from raftwork.inbox order by id`;
const VIEW = `select workflow_id, run_number, workflow_name, workflow_version, status, started_at, ended_at, attributes
  from raftwork.ended_runs where ended_at <= $1 order by workflow_id, run_number`;
/** Keeps the leader from deleting a row that it has delivered, as a crash between the two would. */
const KEEP_TAKEN = `create function public.refuse() returns trigger language plpgsql as $$ begin raise 'refused'; end $$;
  create trigger keep before delete on raftwork.inbox for each row when (old.workflow_id like 'taken%') execute function public.refuse()`;

const ended = (run) => Promise.allSettled([run.waitForCompletion()]);

async function until(isTrue) {
  while (!(await isTrue())) await delay(20);
}

/**
 * Returns the scenario of `commit` for the build whose exports are `raftwork`, `postgres` and
 * `testing`. `pool` connects to the database of the log.
 */
export function databaseScenario(commit, { raftwork, postgres, testing }, pool) {
  const executed = [];
  const define = (name, fn) => raftwork.defineWorkflow({ name, version: 1, retention }, fn);
  const record = (ctx, name) => void executed.push(`${ctx.workflowId} ${name}`);
  const step = (ctx, name, fn, options) =>
    ctx.step(name, (stepContext) => record(ctx, name) ?? fn(stepContext), options);
  const rows = async (text, values) => (await pool.query(text, values)).rows;
  const hasCancels = RELEASES.indexOf(commit) >= RELEASES.indexOf("856890fd");
  const kit = { define, record, step, rows, testing, pool, jobs: postgres.inbox(), hasCancels };
  return {
    /** The definitions of the first node. */
    workflows: workflows(kit),
    /** A definition that only the node after the restart has, for which rows wait. */
    deployed: define("deployed", collect),
    /** Step functions that were called in this process, sorted. */
    executed: () => executed.toSorted((one, other) => (one < other ? -1 : 1)),
    start: (runtime) => start(runtime, kit),
    insert: () => insert(kit),
    resume: (runtime) => resume(runtime, kit),
    outcomes,
  };
}

/** Keeps every item, so one that is delivered twice shows twice. */
async function collect(ctx, input) {
  const items = [];
  for (;;) {
    const item = await ctx.waitForSignal("item");
    if (item === "close") return { input, items, metadata: ctx.metadata };
    items.push(item);
  }
}

function workflows({ define, record, step }) {
  const order = define("order", async (ctx, { bytes = 0, fails } = {}) => {
    await step(ctx, "reserve", () => "tea".padEnd(bytes, "a"));
    await step(ctx, "charge", () => "receipt".padEnd(bytes, "t"));
    const ship = async ({ stream }) => {
      if (fails && ctx.runNumber === 1) throw new RangeError("sold out");
      await stream("progress").write("packed");
      return new Map([["shipped", new Date(5)]]);
    };
    return step(ctx, "ship", ship, ONCE);
  });
  return [
    order,
    define("list", collect),
    define("echo", async (_ctx, input) => input),
    define("continues", async (ctx, isNext) => (isNext ? "continued" : ctx.continueAsNew(true))),
    define("parent", async (ctx) =>
      ctx.runChild(order, { fails: true }, { workflowId: "parent/child" }),
    ),
    define("saga", async (ctx) =>
      ctx.saga("order", async (saga) => {
        const compensate = (result) => record(ctx, `refund ${result}`);
        await step(saga, "charge", () => "receipt", { compensate });
        await ctx.replicatedVar("isCharged", true);
        await saga.waitForSignal("never");
      }),
    ),
    define("cleansUp", async (ctx) => {
      try {
        return await ctx.waitForSignal("never");
      } catch ({ message }) {
        const items = await ctx.scope("undo", collect, { shield: true });
        return { message, ...items };
      }
    }),
    define("dates", async (ctx) => {
      const bids = await ctx.replicatedVar("bids", []);
      ctx.onQuery("bids", () => bids.value);
      for (const time of [1, 2]) await bids.append({ at: new Date(time) });
      bids.value[0].at.setTime(9);
    }),
  ];
}

/**
 * Ends a run in each way, and waits until all are archived. Then one is recalled by a fork, and one
 * is deleted.
 */
async function fillArchive(runtime, { rows }) {
  const run = (name, workflowId, input, options) =>
    runtime.startWorkflow(name, input, { workflowId, ...options });
  const attributes = { customer: "ada", cents: 500, due: new Date(5) };
  await run("order", "completed", {}, { attributes, memo: { note: 7 } });
  await run("order", "large", { bytes: LARGE_BYTES });
  for (const id of ["failed", "recalled"]) await run("order", id, { fails: true });
  await run("echo", "deleted");
  await run("continues", "continued");
  await run("parent", "parent");
  await run("dates", "dates");
  await run("list", "timedOut", null, { runTimeout: 50 });
  await (await run("list", "cancelled")).cancel();
  const saga = await run("saga", "cutOff");
  await until(async () => (await saga.describe()).variables.isCharged);
  await saga.terminate();
  const listed = async (count) => (await rows("select from raftwork.ended_runs")).length === count;
  // "continued" has two runs.
  await until(() => listed(ARCHIVED.length + 2));
  // The view has a run when it is copied, a moment before its history leaves the state.
  await delay(2000);
  await ended(await runtime.getRun("recalled").fork());
  await runtime.getRun("deleted").delete();
  const isMarked = "select from raftwork.archived_history where deleted_at is not null";
  await until(async () => (await rows(isMarked)).length > 0);
  await until(() => listed(ARCHIVED.length + 2));
}

async function start(runtime, kit) {
  const { jobs, pool, rows } = kit;
  await fillArchive(runtime, kit);

  await jobs.startWorkflow(pool, "list", new Date(5), { workflowId: "delivered" });
  await jobs.signal(pool, "delivered", "item", "without an id");
  await jobs.signal(pool, "delivered", "item", "with an id", { signalId: "first" });
  await jobs.startWorkflow(pool, "deployed", "waited", { workflowId: "waiting" });
  await jobs.signal(pool, "waiting", "item", "held back");
  await jobs.signal(pool, "missing", "item", "refused");
  await rows(`insert into raftwork.inbox (workflow_id, body) values ('invalid', '{"input": 1}')`);
  const isSettled = (all) => all.length === 4 && all.filter(({ code }) => code).length === 3;
  await until(async () => isSettled(await rows(ROWS)));

  const taken = await runtime.startWorkflow("list", null, { workflowId: "taken" });
  if (kit.hasCancels) await deliverCancels(runtime, kit);
  await rows(KEEP_TAKEN);
  // One transaction, so that the leader has delivered both rows before it fails to delete them.
  const client = await pool.connect();
  await client.query("begin");
  await jobs.signal(client, "taken", "item", "once");
  if (kit.hasCancels) await jobs.cancel(client, "takenCancel");
  await client.query("commit");
  client.release();
  await until(async () => {
    for await (const { type } of taken.history()) if (/signal/i.test(type)) return true;
    return false;
  });
  if (!kit.hasCancels) return;
  // A second delivery of the cancel would end this run too.
  await ended(runtime.getRun("takenCancel"));
  await runtime.startWorkflow("list", "next", { workflowId: "takenCancel", ifClosed: "startNew" });
}

/** Leaves a cancel that is delivered, one that waits behind its start, and one that is refused. */
async function deliverCancels(runtime, { jobs, pool, rows }) {
  for (const workflowId of ["takenCancel", "cancelPlain"])
    await runtime.startWorkflow("list", null, { workflowId });
  for (const workflowId of ["cancelDelivered", "cancelReady"])
    await runtime.startWorkflow("cleansUp", null, { workflowId });
  await jobs.cancel(pool, "cancelDelivered", { reason: "ordered twice" });
  await jobs.startWorkflow(pool, "deployed", "waited", { workflowId: "cancelWaiting" });
  await jobs.cancel(pool, "cancelWaiting");
  await jobs.cancel(pool, "cancelMissing");
  const isSettled = (all) => all.length === 7 && all.filter(({ code }) => code).length === 5;
  await until(async () => isSettled(await rows(ROWS)));
}

async function insert({ jobs, pool, rows, hasCancels }) {
  await rows("drop function public.refuse cascade");
  const input = { when: new Date(5), map: new Map([["a", 1n]]) };
  const signal = { name: "item", payload: new Uint8Array([1]) };
  const options = { workflowId: "ready", metadata: { tenant: "acme" }, signal };
  await jobs.startWorkflow(pool, "list", input, options);
  await jobs.signal(pool, "ready", "item", "second");
  await jobs.signal(pool, "delivered", "item", "repeated", { signalId: "first" });
  await jobs.signal(pool, "delivered", "item", "during the outage");
  const starts = [1, 2].map((at) => ({ input: at, workflowId: `bulk/${at}` }));
  await jobs.startWorkflows(pool, "echo", starts);
  await jobs.startWorkflow(pool, "echo", "late", { workflowId: "delayed", startDelay: 500 });
  // The id of an archived run still holds.
  await jobs.startWorkflow(pool, "order", {}, { workflowId: "completed" });
  await rows(`insert into raftwork.inbox (workflow_id, body) values
    ('plain', '{"workflow": "list", "input": {"order": 7}}'),
    ('plain', '{"signal": {"name": "item", "payload": {"cents": 500}}}')`);
  if (!hasCancels) return;
  await jobs.cancel(pool, "cancelReady", { reason: "during the outage" });
  await rows(`insert into raftwork.inbox (workflow_id, body) values
    ('cancelPlain', '{"cancel": {"reason": "by a trigger"}}')`);
}

/** Returns the number of events and the hash of each history. */
async function historiesOf(runtime, { testing }, runs) {
  const found = {};
  for (const { workflow_id: id, run_number: number } of runs) {
    const history = runtime.getRun(id, { runNumber: Number(number) }).history();
    // The first line is a header.
    const events = (await testing.recordHistory(history)).trimEnd().split("\n").slice(1);
    const hash = createHash("sha256").update(events.join("\n")).digest("hex");
    found[`${id} #${number}`] = `${events.length} ${hash}`;
  }
  return found;
}

/**
 * Reads the archive, forks its runs, and closes the lists. Returns observations other than the
 * results of runs, as JSON.
 */
async function resume(runtime, kit) {
  const { jobs, pool, rows } = kit;
  const { startedAt } = await runtime.getRun("taken").describe();
  const view = await rows(VIEW, [new Date(startedAt)]);
  const found = { view, histories: await historiesOf(runtime, kit, view), chunks: [] };
  const { attributes, memo } = await runtime.getRun("completed").describe();
  found.described = { attributes, memo };
  for await (const { chunk } of runtime.getRun("completed").stream("progress"))
    found.chunks.push(chunk);
  found.bids = await runtime.getRun("dates").query("bids");
  const { needsLook, leftParked } = await runtime.getRun("cutOff").describe();
  found.cutOff = { needsLook, leftParked };
  await runtime.getRun("failed").fork();
  await runtime.getRun("parent").fork({ children: "resume" });
  await runtime.getRun("cutOff").fork({ cancelled: true });

  const cancelled = kit.hasCancels ? ["takenCancel", "cancelDelivered", "cancelReady"] : [];
  for (const id of ["delivered", "waiting", "taken", "ready", "plain", ...cancelled])
    await jobs.signal(pool, id, "item", "close");
  await until(async () => (await rows(ROWS)).every(({ status }) => status === "refused"));
  found.refused = await rows(ROWS);
  return JSON.parse(JSON.stringify(found));
}
