/**
 * Runs in the middle of each feature that release 856890fd added, and of each situation that replay
 * rules 6 end differently. See 2742880.mjs for the structure. Cancels in the inbox are in
 * database.mjs, and the id of an overdue run is in rules.mjs.
 *
 * `NAME/before` is provoked before the kill, and `NAME/after` after the restart.
 */
import { setTimeout as delay } from "node:timers/promises";

const BOTH = ["before", "after"];
/**
 * Signals that take a history above 80% of the first process's `historyEventsMax` (eb20337d.mjs).
 */
const BACKLOG = 50;
let isFirstProcess = false;

/** No timer can fire too early, so these runs may start long before the kill. */
export const hasNoTimers = true;

/** A step that is in flight at the kill, and ends at once after the restart. */
const held = () => (isFirstProcess ? new Promise(() => {}) : undefined);
const ended = (run) => Promise.allSettled([run.waitForCompletion()]);

async function until(isTrue) {
  while (!(await isTrue())) await delay(10);
}

/** Returns the definitions. */
export function workflows(kit) {
  return [signals, sagas, others].flatMap((part) => part(kit));
}

/** Lets the handler of `lateSignal/before` end. */
const audited = Promise.withResolvers();

function signals({ define, step }) {
  return [
    // The handler keeps the run open after the return, so that it accepts signals and uses none.
    define("lateSignal", async (ctx, next) => {
      if (next !== undefined) {
        const jobs = [await ctx.waitForSignal("job"), await ctx.waitForSignal("job")];
        return { next, jobs, last: await ctx.waitForSignal("go") };
      }
      const isBefore = ctx.workflowId.endsWith("/before");
      ctx.onSignal("audit", (scoped) =>
        step(scoped, "audit", () => (isBefore ? audited.promise : held())),
      );
      return ctx.waitForSignal("go");
    }),
    // Its signal comes with a start, which is stored but never needed.
    define("timelySignal", async (ctx) => [
      await ctx.waitForSignal("job"),
      await ctx.waitForSignal("go"),
    ]),
    define("batcher", async (ctx, batch) => {
      if (batch !== undefined) {
        const isSuggested = ctx.history.continueAsNewSuggested;
        await ctx.waitForSignal("end");
        return { batch, next: await ctx.waitForSignal("job"), isSuggested };
      }
      await ctx.condition(() => ctx.history.continueAsNewSuggested);
      await ctx.waitForSignal("go");
      const taken = [await ctx.waitForSignal("job"), await ctx.waitForSignal("job")];
      return ctx.continueAsNew(taken);
    }),
  ];
}

function sagas({ raftwork, define, step, record }) {
  const undone = (ctx, name) => ({
    compensate: () => record(`${ctx.workflowId} undo ${name}`) ?? held(),
  });
  return [
    // No node has the label, so a cancelled fork that started the step would never end.
    define("cutWaiting", async (ctx) =>
      ctx.saga("order", async (saga) => {
        await step(saga, "charge", () => {}, undone(ctx, "charge"));
        await step(saga, "ship", () => {}, { ...undone(ctx, "ship"), runOn: { label: "missing" } });
      }),
    ),
    // The function throws the error with which the leader fails a run whose history is full.
    define("imitatesFull", async (ctx) => {
      await ctx.waitForSignal("go");
      const { workflowId } = ctx;
      throw new raftwork.HistoryLimitError({ workflowId, historyEventsMax: 1, historyBytesMax: 1 });
    }),
    define("disposes", async (ctx) => {
      try {
        await using _lock = { [Symbol.asyncDispose]: () => step(ctx, "unlock", () => {}) };
        await step(ctx, "open", () => {});
        await ctx.waitForSignal("never");
      } finally {
        await ctx.scope("report", (scoped) => step(scoped, "report", held), { shield: true });
      }
    }),
  ];
}

function others({ raftwork, define, step, retention }) {
  const nested = {
    flow: async (ctx) => {
      await ctx.waitForSignal("go");
      throw new raftwork.GraphLimitError({ executionsMax: 1, nodeName: "inner" });
    },
    onFailure: () => [{ nodeName: "report" }],
  };
  const report = async () => (await held()) ?? { update: { isReported: true } };
  const graph = { name: "otherLimit", version: 1, retention, start: "nested" };
  return [
    raftwork.defineGraph({ ...graph, nodes: { nested, report } }),
    define("parksEffect", async (ctx) => {
      const sent = await step(ctx, "send", () => () => {}, { retry: { whenUnstorable: "park" } });
      return [sent, await ctx.waitForSignal("end")];
    }),
    define("namedCondition", async (ctx) => {
      let votes = 0;
      ctx.onSignal("vote", () => void (votes += 1));
      return ctx.condition(() => votes > 0, { name: "votes", timeout: retention });
    }),
  ];
}

const sendWithStart = (runtime, name, workflowId, payload) =>
  runtime.startWorkflow(name, `input of ${payload}`, {
    workflowId,
    signal: { name: "job", payload, signalId: payload },
  });

async function hasOperation(run, isWanted) {
  return (await run.describe()).pendingOperations.some(isWanted);
}

/** Leaves a run that has returned, with two signals with start that it will not use. */
async function sendLate(runtime, called, workflowId) {
  const run = await runtime.startWorkflow("lateSignal", undefined, { workflowId });
  await run.signal("audit");
  await called(`${workflowId} audit`);
  await run.signal("go", "returned");
  for (const payload of ["first", "second"])
    await sendWithStart(runtime, "lateSignal", workflowId, payload);
}

async function prepare(runtime, called, when) {
  const run = (name, input) =>
    runtime.startWorkflow(name, input, { workflowId: `${name}/${when}` });
  await sendLate(runtime, called, `lateSignal/${when}`);
  const batcher = await run("batcher");
  for (let job = 0; job < BACKLOG; job += 1) await batcher.signal("job", job);

  const order = await run("cutWaiting");
  await until(() => hasOperation(order, ({ waitingFor }) => waitingFor === "label"));
  await order.terminate();

  await run("imitatesFull");
  await run("disposes");
  await called(`disposes/${when} open`);
  await run("otherLimit", { initialState: {} });
  const sender = await run("parksEffect");
  await until(() => hasOperation(sender, ({ parked }) => parked));
}

async function provoke(runtime, when) {
  const run = (name) => runtime.getRun(`${name}/${when}`);
  for (const name of ["batcher", "imitatesFull", "otherLimit"]) await run(name).signal("go");
  await run("cutWaiting").fork({ cancelled: true });
  await run("disposes").cancel({ reason: "unwanted" });
  await run("parksEffect").completeStep("send", "sent");
}

/** Starts the runs, and leaves them in the middle. */
export async function start(runtime, { called }) {
  isFirstProcess = true;
  await runtime.startWorkflow("namedCondition", undefined, { workflowId: "namedCondition" });
  await runtime.startWorkflow("timelySignal", undefined, { workflowId: "timelySignal" });
  await sendWithStart(runtime, "timelySignal", "timelySignal", "timely");
  await Promise.all(BOTH.map((when) => prepare(runtime, called, when)));
  await provoke(runtime, "before");
  audited.resolve();
  for (const name of ["lateSignal", "batcher"]) await nextRun(runtime, `${name}/before`);
  await called("cutWaiting/before undo charge");
  await called("disposes/before report");
}

/** Waits until the second run of a workflow id has started, and returns it. */
async function nextRun(runtime, workflowId) {
  await until(async () => (await runtime.getRun(workflowId).describe()).runNumber === 2);
  return runtime.getRun(workflowId);
}

/** Runs of the earlier scenarios that had ended with an unhandled message before the kill. */
const LOSSES = ["ignoresStart", "failsInSleep", "leavesWork", "leavesMessages", "doubtsMessage"];

/** Sends what the runs wait for. Returns observations other than the results of runs. */
export async function resume(runtime) {
  const found = { reasons: {}, imitated: [] };
  for (const name of LOSSES) {
    const { unhandledMessages } = await runtime
      .getRun(`${name}/before`, { runNumber: 1 })
      .describe();
    found.reasons[name] = unhandledMessages.map(({ reason }) => reason).join();
  }
  const named = runtime.getRun("namedCondition");
  found.conditionNames = (await named.describe()).pendingOperations.map(({ name }) => name);
  await named.signal("vote");
  await runtime.getRun("timelySignal").signal("go", "gone");
  found.plainRetry = await runtime
    .getRun("parksEffect/after")
    .retry()
    .catch(({ code }) => code);

  await provoke(runtime, "after");
  for (const when of BOTH) {
    await (await nextRun(runtime, `lateSignal/${when}`)).signal("go", when);
    await (await nextRun(runtime, `batcher/${when}`)).signal("end");
    await runtime.getRun(`parksEffect/${when}`).signal("end", when);
    const imitating = runtime.getRun(`imitatesFull/${when}`);
    await ended(imitating);
    found.imitated.push((await imitating.describe()).needsLook);
  }
  return found;
}
