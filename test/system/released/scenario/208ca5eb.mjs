/**
 * Runs in the middle of each feature that release 208ca5eb added, and of each situation that replay
 * rules 5 end differently. See 2742880.mjs for the structure. The inbox and the archive are in
 * database.mjs.
 *
 * `NAME/before` is provoked before the kill, and `NAME/after` after the restart.
 */
import { setTimeout as delay } from "node:timers/promises";

const ONCE = { retry: { maximumAttempts: 1 } };
const NEVER = "36500d";
const BOTH = ["before", "after"];
/** Enough items with a date for a lazy copy, and enough reads or executions to get one. */
const LAZY = { items: 300, uses: 12 };
/**
 * Steps that take a history above 80% of the first process's `historyEventsMax` (eb20337d.mjs), and
 * beyond it.
 */
const STEPS = { near: 50, full: 70 };
let isFirstProcess = false;

/** A step that is in flight at the kill, and ends at once after the restart. */
const held = () => (isFirstProcess ? new Promise(() => {}) : undefined);
const ended = (run) => Promise.allSettled([run.waitForCompletion()]);
const range = (length) => Array.from({ length }, (_, at) => at);
const bid = (time) => ({ bidder: { id: time }, at: new Date(time) });
const timesOf = (bids) => bids.map(({ at }) => at.getTime()).join();

async function until(isTrue) {
  while (!(await isTrue())) await delay(10);
}

/** Returns the names of the parts that two reads of a list of bids share in their last item. */
function shared(one, other) {
  const partsOf = (list) => ({ list, item: list.at(-1), ...list.at(-1) });
  const [ones, others] = [partsOf(one), partsOf(other)];
  return Object.keys(ones)
    .filter((name) => ones[name] === others[name])
    .join();
}

/**
 * Changes a date in place. Returns the times in the read that has it and in the next read, and what
 * those share.
 */
function changeInPlace(bids, time) {
  const read = bids.value;
  read.at(-1).at.setTime(time);
  const next = bids.value;
  return `${timesOf(read)} / ${timesOf(next)} / ${shared(read, next)}`;
}

/** Returns the definitions. */
export function workflows(kit) {
  return [variables, sagas, messages, histories, others].flatMap((part) => part(kit));
}

function variables({ define, step }) {
  /** Changes the list, and compares its reads in the function and in steps. */
  const compare = async (ctx, bids, change) => {
    const earlier = bids.value;
    const committed = change();
    const pending = bids.value;
    const seen = { pending: shared(pending, bids.value) };
    await committed;
    const read = bids.value;
    seen.acrossCommit = shared(pending, read);
    seen.committed = shared(read, bids.value);
    const { at } = read.at(-1);
    seen.isSameDate = at === bids.value.at(-1).at;
    seen.firstItem = read.indexOf(earlier[0]);
    seen.inStep = await step(ctx, "compare", () => [
      shared(bids.value, bids.value),
      shared(read, bids.value),
      bids.value.at(-1).at === bids.value.at(-1).at,
      read.at(-1).at === at,
    ]);
    seen.changedInStep = await step(ctx, "change", () => changeInPlace(bids, 77));
    seen.inNextStep = await step(ctx, "read", () => timesOf(bids.value));
    seen.changed = changeInPlace(bids, 88);
    return seen;
  };
  const dates = (name, change) =>
    define(name, async (ctx) => {
      const bids = await ctx.replicatedVar("bids", [bid(1)]);
      ctx.onQuery("change", () => changeInPlace(bids, 99));
      const first = await compare(ctx, bids, () => change(bids, bid(2)));
      const stored = await step(ctx, "store", () => first);
      const kept = bids.value;
      kept.at(-1).at.setTime(66);
      const inFlight = await step(ctx, "inFlight", async () => {
        await held();
        return `${timesOf(kept)} / ${timesOf(bids.value)}`;
      });
      await ctx.waitForSignal("go");
      const second = await compare(ctx, bids, () => change(bids, bid(3)));
      const isReplayed = JSON.stringify(first) === JSON.stringify(stored);
      return { first, isReplayed, inFlight, second, kept: timesOf(kept), bids: bids.value };
    });
  return [
    dates("appendedDates", (bids, item) => bids.append(item)),
    dates("assignedDates", (bids, item) => bids.set([...bids.value, item])),
    define("manyDates", async (ctx) => {
      const bids = await ctx.replicatedVar("bids", range(LAZY.items).map(bid));
      const scan = () => range(LAZY.uses).map((at) => bids.value[at].at.setTime(at * 2) - at);
      const first = scan();
      const clone = () =>
        held() ??
        structuredClone(
          range(LAZY.uses)
            .map(() => bids.value)
            .at(-1),
        );
      const { length } = await step(ctx, "clone", clone);
      await bids.append(bid(LAZY.items));
      const sum = bids.value.reduce((all, { at }) => all + at.getTime(), 0);
      return { first, second: scan(), length, sum, shared: shared(bids.value, bids.value) };
    }),
    define("oddKeys", async (ctx) => {
      const item = { constructor: new Date(1), prototype: undefined, ["__proto__"]: new Date(2) };
      const list = await ctx.replicatedVar("list", []);
      await list.append(await step(ctx, "make", () => item));
      await ctx.waitForSignal("go");
      return Object.entries(list.value[0]);
    }),
  ];
}

function sagas({ raftwork, define, step, record, retention }) {
  const undone = (ctx, name) => ({
    compensate: (result) => record(`${ctx.workflowId} undo ${name} ${result}`) ?? held(),
  });
  const order = (name, rest) =>
    define(name, async (ctx) =>
      ctx.saga("order", async (saga) => {
        await step(saga, "charge", () => "receipt", undone(ctx, "charge"));
        await rest?.(saga);
        await step(saga, "open", () => {});
        return saga.waitForSignal("go");
      }),
    );
  const child = order("cutChild");
  const charge = {
    execute: () => ({ nextNodes: [{ nodeName: "ship", delay: NEVER }] }),
    compensate: ({ workflowId }) => record(`${workflowId} undo charge`) ?? held(),
  };
  const graph = { name: "cutGraph", version: 1, retention, start: "charge" };
  return [
    ...["cutUndone", "cutFinished", "cutTimedOut", "cutLater"].map((name) => order(name)),
    order("cutInStep", (saga) =>
      step(saga, "ship", () => held() ?? "parcel", undone(saga, "ship")),
    ),
    order("cutFull", async (saga) => {
      for (const at of range(STEPS.full)) await saga.step("fill", () => at);
    }),
    child,
    define("cutParent", async (ctx) => {
      await ctx.startChild(child, undefined, { workflowId: `${ctx.workflowId}/child` });
      await ctx.waitForSignal("fail");
      throw new RangeError("out of stock");
    }),
    raftwork.defineGraph({ ...graph, nodes: { charge, ship: () => {} } }),
    define("unstorable", async (ctx) =>
      ctx.saga("order", async (saga) =>
        step(saga, "charge", () => () => {}, { ...ONCE, ...undone(ctx, "charge") }),
      ),
    ),
  ];
}

function messages({ define, step }) {
  return [
    define("ignoresStart", async (ctx) => ctx.waitForSignal("go")),
    define("failsInSleep", async (ctx) => {
      await ctx.waitForSignal("job");
      await Promise.race([ctx.sleep(NEVER), ctx.waitForSignal("go")]);
      throw new RangeError("out of stock");
    }),
    define("leavesWork", async (ctx, isNext) => {
      if (isNext) return "continued";
      const work = async () => {
        await ctx.waitForSignal("job");
        // No node has the label, so the step never starts.
        await step(ctx, "book", () => {}, { runOn: { label: "missing" } });
      };
      await Promise.race([work(), ctx.waitForSignal("go")]);
      return ctx.continueAsNew(true);
    }),
    // The cancellation arrives before the handler is registered.
    define("dropsUpdate", async (ctx) => {
      await ctx.replicatedVar("ready", ctx.runNumber === 1 ? () => delay(1500) : () => {});
      let payments = 0;
      ctx.onUpdate("pay", { handle: () => (payments += 1) });
      await ctx.waitForSignal("go");
      return payments;
    }),
    // A fork copies the signal to another workflow id, and then passes it on.
    define("carriesCopy", async (ctx, isNext) => {
      if (isNext) return ctx.waitForSignal("job");
      await ctx.waitForSignal("go");
      return ctx.continueAsNew(true);
    }),
  ];
}

function histories({ define, step }) {
  return [
    define("nearLimit", async (ctx) => {
      for (const at of range(STEPS.near)) await ctx.step("fill", () => at);
      return ctx.waitForSignal("go");
    }),
    // Each run takes signals until it should continue. The inherited ones do not count towards
    // that.
    define("backlog", async (ctx, taken = []) => {
      if (taken.length === 0) await ctx.waitForSignal("go");
      const { history } = ctx;
      let count = 0;
      do {
        if ((await ctx.waitForSignal("job")) === "last") return [...taken, count];
        count += await ctx.step("work", () => 1);
      } while (!history.continueAsNewSuggested);
      return ctx.continueAsNew([...taken, count]);
    }),
    define("destructures", async ({ step: run, sleep, scope, waitForSignal }) => {
      await sleep(1);
      const first = await run("first", () => "first");
      const inner = async (scoped) => step(scoped, "second", () => held() ?? "second");
      return [first, await scope("inner", inner), await waitForSignal("go")];
    }),
  ];
}

function others({ raftwork, define, step, record, retention }) {
  // The window must still be open whenever the test runs.
  const queue = raftwork.defineQueue({ name: "once", rate: { limit: 1, per: retention } });
  const split = () => ({
    update: { rows: range(LAZY.items).map(bid), seen: [] },
    nextNodes: range(LAZY.uses).map((config) => ({ nodeName: "row", config })),
  });
  /** Changes its copy of the state, which no other node may see. */
  const row = async (_step, { rows }, at) => {
    record(`manyRows row ${at}`);
    const times = timesOf(rows.slice(0, LAZY.uses));
    rows[at].at.setTime(-1);
    if (at >= LAZY.uses - 3) await held();
    return { update: { seen: [`${at}: ${times} ${rows[at].at.getTime()}`] } };
  };
  const count = (_step, { rows }) => ({
    update: { rows: rows.filter(({ at }) => at >= 0).length },
  });
  return [
    define("inBulk", async (ctx, input) => step(ctx, "work", () => held() ?? input), {
      queue: { name: "bulk", concurrency: 2 },
    }),
    define("rated", async (ctx) => step(ctx, "call", () => "called", { queue })),
    define("renewed", async () => "started"),
    raftwork.defineGraph({
      name: "manyRows",
      version: 1,
      retention,
      start: "split",
      joins: { count: ["split", "row"] },
      reducers: {
        seen: (all = [], more) => [...all, ...more].sort((one, other) => (one < other ? -1 : 1)),
      },
      nodes: { split, row, count },
    }),
  ];
}

/** How each saga that was cut off is repaired. */
const REPAIRS = {
  cutUndone: (run) => run.fork({ cancelled: true }),
  cutFinished: (run) => run.fork(),
  // A fork would have the same short timeout.
  cutTimedOut: (run) => run.dismiss(),
  cutInStep: (run) => run.fork({ cancelled: true }),
  cutParent: (run) => run.fork({ cancelled: true }),
  cutGraph: (run) => run.fork({ cancelled: true }),
};
const CUT = Object.keys(REPAIRS);
const LOSSES = ["ignoresStart", "failsInSleep", "leavesWork"];
const WAITING = ["appendedDates", "assignedDates", "oddKeys", "destructures", "nearLimit"];
const JOB = { name: "job", payload: "job", signalId: "job" };

/** The saga of `cutParent` is in its child. */
const cutRun = (runtime, name, when) =>
  runtime.getRun(`${name}/${when}${name === "cutParent" ? "/child" : ""}`);

const pay = (runtime, when) =>
  runtime.updateWithStart(
    "dropsUpdate",
    { workflowId: `dropsUpdate/${when}`, updateId: "1" },
    "pay",
  );

/** Leaves one run of each kind in `CUT` cut off, and `cutLater` with an open saga. */
async function cutOff(runtime, called, when) {
  const run = (name, options, input) =>
    runtime.startWorkflow(name, input, { workflowId: `${name}/${when}`, ...options });
  await run("cutTimedOut", { runTimeout: 1500 });
  for (const name of ["cutUndone", "cutFinished", "cutInStep"]) {
    const started = await run(name);
    await called(`${name}/${when} ${name === "cutInStep" ? "ship" : "open"}`);
    await started.terminate();
  }
  const parent = await run("cutParent");
  await called(`cutParent/${when}/child open`);
  await parent.signal("fail");
  await run("cutGraph", {}, { initialState: {} });
  const graph = runtime.graph.getRun(`cutGraph/${when}`);
  await until(async () => (await graph.getStatus()).executed.length > 0);
  await runtime.getRun(`cutGraph/${when}`).terminate();
  for (const name of CUT) await ended(cutRun(runtime, name, when));
}

async function startMessages(runtime, when) {
  const run = (name, options) =>
    runtime.startWorkflow(name, undefined, { workflowId: `${name}/${when}`, ...options });
  await run("ignoresStart", { signal: JOB });
  for (const name of ["failsInSleep", "leavesWork"])
    await (await run(name)).signal("job", 1, { signalId: "job" });
  await run("carriesCopy", { signal: JOB });
  const backlog = await run("backlog");
  for (const at of range(34)) await backlog.signal("job", at);

  const refused = pay(runtime, when).catch(() => {});
  const account = runtime.getRun(`dropsUpdate/${when}`);
  await until(() =>
    account.cancel().then(
      () => true,
      () => false,
    ),
  );
  await refused;
  await ended(account);
}

async function provoke(runtime, when) {
  const run = (name) => runtime.getRun(`${name}/${when}`);
  for (const name of CUT) await REPAIRS[name](cutRun(runtime, name, when));
  for (const name of [...LOSSES, "backlog"]) await run(name).signal("go", when);
  await run("dropsUpdate").fork();
  await run("carriesCopy").terminate();
  const copy = await run("carriesCopy").fork({ workflowId: `carriesCopy/${when}/copy` });
  await copy.signal("go");
}

/** Starts a scheduled run, and waits for its end. Returns the number of the schedule's own run. */
async function trigger(runtime) {
  const count = () => runtime.countRuns({ workflowName: "renewed", status: "completed" });
  const before = await count();
  await runtime.getSchedule("renewing").trigger();
  await until(async () => (await count()) > before);
  return (await runtime.getRun("schedule:renewing").describe()).runNumber;
}

/** Starts the runs, and leaves them in the middle. */
export async function start(runtime, { called }) {
  isFirstProcess = true;
  const run = (name, input, workflowId = name) =>
    runtime.startWorkflow(name, input, { workflowId });
  await Promise.all(
    BOTH.flatMap((when) => [cutOff(runtime, called, when), startMessages(runtime, when)]),
  );
  await provoke(runtime, "before");
  for (const name of [...WAITING, "manyDates", "cutLater"]) await run(name);
  for (const name of ["cutFull", "unstorable"]) await ended(await run(name));
  await run("manyRows", { initialState: {} });
  await runtime.startWorkflows(
    "inBulk",
    range(4).map((input) => ({ input, workflowId: `inBulk/${input}` })),
  );
  await ended(await run("rated", undefined, "rated/1"));
  await run("rated", undefined, "rated/2");

  await (await runtime.schedule("renewed", { scheduleId: "renewing", every: "1d" })).pause();
  await until(async () => (await trigger(runtime)) > 1);

  for (const name of ["appendedDates", "assignedDates"]) {
    await called(`${name} inFlight`);
    await runtime.getRun(name).query("change");
  }
  await called(`manyRows row ${LAZY.uses - 1}`);
  await until(async () => (await runtime.getRun("nearLimit").describe()).needsLook);
}

/** Returns why an ended run needs attention, and what it owes. */
async function owedBy(run) {
  const { status, needsLook, leftParked, unhandledMessages = [] } = await run.describe();
  const messages = unhandledMessages.map(({ name, mayBeHandled, needsNewId }) =>
    [name, mayBeHandled && "may be handled", needsNewId && "needs a new id"].filter(Boolean).join(),
  );
  return [status, needsLook ?? "fine", ...(leftParked ?? []), ...messages].join("; ");
}

/** Sends what the runs wait for. Returns observations other than the results of runs. */
export async function resume(runtime) {
  const found = { attention: {}, changedInQueries: [], payments: [] };
  const first = (id) => runtime.getRun(id, { runNumber: 1 });
  for (const when of BOTH)
    for (const name of CUT) {
      const { workflowId } = cutRun(runtime, name, when);
      found.attention[workflowId] = await owedBy(first(workflowId));
    }
  await runtime.getRun("cutLater").terminate();
  for (const id of ["cutLater", "cutFull", "unstorable"])
    found.attention[id] = await owedBy(first(id));
  for (const id of ["cutLater", "cutFull"]) await runtime.getRun(id).fork({ cancelled: true });
  await provoke(runtime, "after");

  for (const name of ["appendedDates", "assignedDates"])
    found.changedInQueries.push(await runtime.getRun(name).query("change"));
  for (const name of WAITING) await runtime.getRun(name).signal("go", "gone");
  for (const when of BOTH) {
    const run = (name) => runtime.getRun(`${name}/${when}`);
    found.payments.push(await pay(runtime, when));
    for (const name of ["cutFinished", "dropsUpdate"]) await run(name).signal("go", when);
    await run("backlog").signal("job", "last");
    for (const name of LOSSES) {
      const id = `${name}/${when}`;
      await ended(run(name));
      // The verdict on the messages of a failed run follows its end.
      await until(async () => (await first(id).describe()).unhandledMessages?.length > 0);
      found.attention[id] = await owedBy(first(id));
    }
  }
  const { recentRuns } = await runtime.getSchedule("renewing").describe();
  found.renewedSchedule = recentRuns.map(({ workflowId }) => workflowId);
  await runtime.getSchedule("renewing").delete();
  // Its outcome shows whether the step has waited.
  const rated = runtime.getRun("rated/2");
  const waits = async () => (await runtime.getQueue("once").describe()).steps?.waiting === 1;
  await until(async () => (await waits()) || (await rated.describe()).status !== "running");
  await rated.cancel();
  return found;
}
