// The table of public calls, by the names of test/system/released/api/public-api.txt, each with its
// rows or a mark. rows.mjs describes a row.
import assert from "node:assert/strict";
import { join } from "node:path";
import { inbox, transactions } from "raftwork/postgres";
import {
  ACTIONS_AT_ONCE,
  ATTRIBUTE_BYTES,
  ATTRIBUTES,
  BULK_ITEMS,
  CALLS_AT_ONCE,
  HISTORY_BYTES,
  HISTORY_EVENTS,
  INBOX_BYTES,
  NAME_BYTES,
  PAGE_ITEMS,
  PAGE_SCHEDULES,
  QUEUE_KEYS,
  SCHEDULE_BYTES,
  STREAM_BYTES,
  VALUE_BYTES,
} from "./documented.mjs";
import { RUN } from "./fixtures.mjs";
import {
  countOf,
  coveredBy,
  FIXED_LISTS,
  invalid,
  NO_STATED_LIMIT,
  NOTHING,
  newId,
  oneError,
  oneReason,
  oneValue,
  pages,
  reads,
  times,
  tooLarge,
} from "./rows.mjs";
import {
  echo,
  HISTORY_CHILDREN,
  HISTORY_STEPS,
  HISTORY_VALUES,
  historyValue,
  inWorkflow,
  newSchedule,
  ONE_ATTEMPT,
  resultAfter,
  STREAM_CHUNKS,
  start,
  startEnded,
  startFailed,
  startParked,
  waiter,
} from "./workflows.mjs";

/** Makes the refusal of a result reach the caller. */
const NO_PARKING = { retry: { whenUnstorable: "fail" } };

const BYTES = "a history of the most bytes";
const EVENTS = "a history of the most events";
const FAILED = "a page of the largest failed runs";
const FAILED_RUNS = { workflowName: "fails" };
const SHARED = { shared: true };

/** A client does not know the limit of the nodes, so its schedules meet only that of one value. */
const oneSchedule = (roundTrip) => [
  ...oneValue(roundTrip, { bytes: SCHEDULE_BYTES, shared: true, only: "in the node" }),
  ...oneValue(roundTrip, { shared: true, only: "from outside" }),
];

const described = (fixture, read, expected) =>
  reads(
    fixture,
    "the description",
    async ({ api }) => read(await api.getRun(RUN).describe()),
    expected,
  );

const reasonOf = (action, started = (api) => start(api, "waiter")) =>
  oneReason(async ({ api }, reason) => (await started(api))[action]({ reason }));

const forked = (fixture) => ({
  limit: "the whole history",
  fixture,
  at: async ({ api }) => {
    const fork = await api.getRun(RUN).fork({ workflowId: `fork-${newId()}` });
    await fork.waitForCompletion();
  },
});

/**
 * A row whose workflow function makes `count` calls, which fill its history. Past the limit it
 * makes three more, beside those that are in flight when the history becomes full, whose results
 * are still recorded.
 */
function fillsHistory(limit, count, fn, atOnce = 1) {
  const call = inWorkflow(fn);
  return {
    limit: limit === HISTORY_BYTES ? "a history of the most bytes" : "a history of the most events",
    at: (world) => call(world, count),
    past: (world) => call(world, count + atOnce + 2),
    refusal: { code: "ERR_HISTORY_LIMIT", limit },
    isCostly: true,
  };
}

/**
 * The rows of a value that a function passes to a run of its own making, which
 * `act(ctx, run, value)` must end.
 */
const toOtherRun = (name, act) => async (world, value) =>
  resultAfter(start(world.api, name), async (run) => {
    const id = name === "promiser" ? await run.query("id") : run.workflowId;
    await act(world, { id, value });
  });

const graphOf = async (api, value) => {
  const { workflowId } = await start(api, "graph", { initialState: { value } });
  return api.graph.getRun(workflowId);
};

const setsAttributes = inWorkflow((ctx, attributes) => ctx.setAttributes(attributes));
/** Returns `count` attributes, each a list of `strings` strings of 240 bytes. */
const attributesOf = (count, strings) =>
  Object.fromEntries(
    times(count, (index) => [`a${index}`, times(strings, (at) => `${at}`.padEnd(240, "x"))]),
  );

const jobs = inbox();
const startsOf = (count) => {
  const input = historyValue();
  return times(count, () => ({ input }));
};

/** Waits for the result of a run that a row of the inbox starts. */
async function delivered({ api, pool }, { workflowId }) {
  const waiting = "select 1 from raftwork.inbox where workflow_id = $1 and error is null";
  while ((await pool.query(waiting, [workflowId])).rowCount > 0)
    await pool.query("select pg_sleep(0.02)");
  return api.getRun(workflowId).waitForCompletion();
}

/**
 * Calls of a runtime and of a client. Each row runs in the node's process, and through
 * raftwork/client.
 */
export const SHARED_CALLS = {
  "RunClient.startWorkflow": [
    ...oneValue(async ({ api }, input) => (await start(api, "echo", input)).waitForCompletion()),
    {
      limit: "the longest id",
      at: ({ api }) =>
        api.startWorkflow("ignore", undefined, { workflowId: newId().padEnd(NAME_BYTES, "x") }),
      past: ({ api }) =>
        api.startWorkflow("ignore", undefined, { workflowId: "x".repeat(NAME_BYTES + 1) }),
      refusal: invalid(NAME_BYTES),
    },
  ],
  "RunClient.runWorkflow": oneValue(({ api }, input) => api.runWorkflow("echo", input)),
  "RunClient.startWorkflows": [
    ...oneValue(async ({ api }, input) => {
      const [result] = await api.startWorkflows("echo", [{ input }]);
      if (result.status === "rejected") throw result.reason;
      return result.value.waitForCompletion();
    }),
    {
      limit: "more of the largest starts than one request has",
      at: async ({ api }) => {
        const results = await api.startWorkflows("ignore", startsOf(BULK_ITEMS + 1));
        assert.ifError(results.find(({ status }) => status === "rejected")?.reason);
      },
      isCostly: true,
    },
  ],
  "RunClient.updateWithStart": oneValue(({ api }, input) =>
    api.updateWithStart(waiter, { workflowId: newId(), updateId: "first" }, "echo", input),
  ),
  "RunClient.resolvePromise": oneValue(({ api }, value) =>
    resultAfter(start(api, "promiser"), async (run) =>
      api.resolvePromise(await run.query("id"), value),
    ),
  ),
  "RunClient.rejectPromise": oneError(({ api }, message) =>
    resultAfter(start(api, "promiser"), async (run) =>
      api.rejectPromise(await run.query("id"), new Error(message)),
    ),
  ),
  "RunClient.broadcastCommand": oneValue(async ({ api }, params) => {
    const [{ result, error }] = await api.broadcastCommand({
      command: "echo",
      params,
      timeout: "2m",
    });
    if (error) throw error;
    return result;
  }, SHARED),
  "RunClient.listRuns": [
    pages(FAILED, PAGE_ITEMS, async ({ api }, limit, cursor) => {
      const { runs, nextCursor } = await api.listRuns(FAILED_RUNS, { limit, cursor });
      return { count: runs.length, next: nextCursor };
    }),
  ],
  "RunClient.countRuns": [
    reads(
      FAILED,
      "a group for each run",
      async ({ api }) =>
        Object.keys(await api.countRuns({}, { by: { attribute: "customer" } })).length,
      PAGE_ITEMS,
    ),
  ],
  "RunClient.forEachRun": [
    {
      limit: "the most actions at once",
      fixture: FAILED,
      at: async ({ api }) => {
        const { done } = await api.forEachRun(FAILED_RUNS, (run) => run.resume().catch(() => {}), {
          concurrency: ACTIONS_AT_ONCE,
        });
        assert.equal(done, PAGE_ITEMS);
      },
      past: ({ api }) => api.forEachRun({}, () => {}, { concurrency: ACTIONS_AT_ONCE + 1 }),
      refusal: invalid(ACTIONS_AT_ONCE),
    },
  ],
  "RunClient.schedule": oneSchedule(async ({ api }, input) =>
    (await (await newSchedule(api, input)).trigger()).waitForCompletion(),
  ),
  "RunClient.listSchedules": [
    reads(
      "a page of the largest schedules",
      "the largest page",
      async ({ api }) => (await api.listSchedules()).schedules.length,
      PAGE_SCHEDULES,
    ),
  ],
  "RunClient.countNeedsLook": NOTHING,
  "RunClient.getQueue": NOTHING,
  "RunClient.getRun": NOTHING,
  "RunClient.getSchedule": NOTHING,

  "WorkflowRun.signal": oneValue(({ api }, payload) =>
    resultAfter(start(api, "waiter"), (run) => run.signal("end", payload)),
  ),
  "WorkflowRun.query": oneValue(async ({ api }, input) =>
    (await start(api, "waiter")).query("echo", input),
  ),
  "WorkflowRun.update": oneValue(async ({ api }, input) =>
    (await start(api, "waiter")).update("echo", input),
  ),
  "WorkflowRun.startUpdate": oneValue(async ({ api }, input) =>
    (await (await start(api, "waiter")).startUpdate("echo", { input })).result(),
  ),
  "WorkflowRun.completeStep": oneValue(({ api }, value) =>
    resultAfter(startParked(api), (run) => run.completeStep("call", value)),
  ),
  "WorkflowRun.waitForCompletion": coveredBy("RunClient.startWorkflow"),
  "WorkflowRun.describe": [
    ...oneValue(async ({ api }, value) => {
      const run = await api.startWorkflow("ignore", undefined, { memo: { value } });
      return (await run.describe()).memo.value;
    }, SHARED),
    described(BYTES, (run) => run.historyBytes > 0.99 * HISTORY_BYTES, true),
    described(EVENTS, (run) => run.historyLength, HISTORY_EVENTS),
    described(
      "a variable as large as a history",
      (run) => run.variables.list.length,
      HISTORY_VALUES,
    ),
    described(
      "a history of waiting signals",
      (run) => run.unconsumedSignals.length,
      HISTORY_VALUES,
    ),
    described("a history of waiting timers", (run) => run.pendingOperations.length, HISTORY_STEPS),
  ],
  "WorkflowRun.history": [
    reads(
      BYTES,
      "every event",
      ({ api }) => countOf(api.getRun(RUN).history()),
      HISTORY_VALUES + 3,
    ),
    reads(EVENTS, "every event", ({ api }) => countOf(api.getRun(RUN).history()), HISTORY_EVENTS),
  ],
  "WorkflowRun.stream": [
    reads(
      "a full stream",
      "every part",
      ({ api }) => countOf(api.getRun(RUN).stream("out")),
      STREAM_CHUNKS,
    ),
  ],
  "WorkflowRun.fork": [
    ...oneValue(async ({ api }, input) =>
      (await (await startEnded(api)).fork({ from: 0, input })).waitForCompletion(),
    ),
    forked(BYTES),
    forked(EVENTS),
  ],
  "WorkflowRun.cancel": reasonOf("cancel"),
  "WorkflowRun.terminate": reasonOf("terminate"),
  "WorkflowRun.pause": reasonOf("pause"),
  "WorkflowRun.dismiss": reasonOf("dismiss", startFailed),
  "WorkflowRun.delete": NOTHING,
  "WorkflowRun.failStep": NOTHING,
  "WorkflowRun.getUpdate": NOTHING,
  "WorkflowRun.resume": NOTHING,
  "WorkflowRun.retry": NOTHING,
  "UpdateRun.result": coveredBy("WorkflowRun.startUpdate"),

  "Schedule.update": oneSchedule(async ({ api }, input) => {
    const schedule = await newSchedule(api);
    await schedule.update({ input });
    return (await schedule.describe()).input;
  }),
  "Schedule.describe": coveredBy("Schedule.update"),
  "Schedule.pause": reasonOf("pause", newSchedule),
  "Schedule.backfill": NOTHING,
  "Schedule.delete": NOTHING,
  "Schedule.resume": NOTHING,
  "Schedule.trigger": NOTHING,

  "WorkflowQueue.describe": [
    reads(
      "more queues and keys than are listed",
      "the most keys",
      async ({ api }) => (await api.getQueue("orders").describe()).keys.length,
      QUEUE_KEYS,
    ),
  ],
  "WorkflowQueue.pause": NOTHING,
  "WorkflowQueue.resume": NOTHING,
  "WorkflowQueue.update": NOTHING,

  "GraphRun.getState": oneValue(
    async ({ api }, value) => (await (await graphOf(api, value)).getState()).state.value,
    SHARED,
  ),
  "GraphRun.getStatus": oneValue(
    async ({ api }, value) => (await (await graphOf(api, value)).getStatus()).state.value,
    SHARED,
  ),
  "GraphRun.subscribe": coveredBy("WorkflowRun.history"),
  "GraphRun.pause": reasonOf("pause", graphOf),
  "GraphRun.describe": FIXED_LISTS,
  "GraphRun.discardNode": NOTHING,
  "GraphRun.resume": NOTHING,
  "GraphRun.retryNode": NOTHING,
  "GraphRun.stop": NOTHING,
};

/** Calls that exist only in the process of a node. */
export const NODE_CALLS = {
  "WorkflowContext.step": [
    ...oneValue(inWorkflow((ctx, value) => ctx.step("make", () => value, NO_PARKING))),
    ...oneError(
      inWorkflow((ctx, message) =>
        ctx
          .step("fail", () => Promise.reject(new Error(message)), ONE_ATTEMPT)
          .catch((error) => error.cause.message),
      ),
    ),
    fillsHistory(HISTORY_BYTES, HISTORY_VALUES, async (ctx, count) => {
      for (let index = 0; index < count; index += 1) await ctx.step("load", historyValue);
    }),
    fillsHistory(HISTORY_EVENTS, HISTORY_STEPS, async (ctx, count) => {
      for (let index = 0; index < count; index += 1) await ctx.step("count", () => index);
    }),
  ],
  "WorkflowContext.map": [
    fillsHistory(
      HISTORY_EVENTS,
      HISTORY_STEPS,
      async (ctx, count) => {
        const each = (own, item) => own.step("count", () => item);
        await ctx.map("all", times(count, Number), each, { concurrency: CALLS_AT_ONCE });
      },
      CALLS_AT_ONCE,
    ),
  ],
  "WorkflowContext.replicatedVar": oneValue(
    inWorkflow(async (ctx, value) => (await ctx.replicatedVar("one", value)).value),
  ),
  "ReplicatedVar.set": oneValue(
    inWorkflow(async (ctx, value) => {
      const variable = await ctx.replicatedVar("one", null);
      await variable.set(value);
      return variable.value;
    }),
  ),
  "ReplicatedVar.update": oneValue(
    inWorkflow(async (ctx, value) => (await ctx.replicatedVar("one", null)).update(() => value)),
  ),
  "ReplicatedVar.append": [
    ...oneValue(
      inWorkflow(async (ctx, value) => {
        const list = await ctx.replicatedVar("list", []);
        await list.append(value);
        return list.value[0];
      }),
      SHARED,
    ),
    fillsHistory(HISTORY_BYTES, HISTORY_VALUES, async (ctx, count) => {
      const list = await ctx.replicatedVar("list", []);
      for (let index = 0; index < count; index += 1) await list.append(historyValue());
    }),
  ],
  "WorkflowContext.waitForSignal": coveredBy("WorkflowRun.signal"),
  "WorkflowContext.onSignal": coveredBy("WorkflowRun.signal"),
  "TypedWorkflowContext.waitForSignal": coveredBy("WorkflowRun.signal"),
  "TypedWorkflowContext.onSignal": coveredBy("WorkflowRun.signal"),
  "TypedWorkflowContext.onQuery": coveredBy("WorkflowRun.query"),
  "TypedWorkflowContext.onUpdate": coveredBy("WorkflowRun.update"),
  "TypedWorkflowContext.continueAsNew": oneValue(
    inWorkflow((ctx, value) => ctx.continueAsNew(value)),
  ),
  "WorkflowContext.allHandlersFinished": NOTHING,
  "WorkflowContext.condition": NOTHING,
  "WorkflowContext.isPatched": NOTHING,
  "WorkflowContext.now": NOTHING,
  "WorkflowContext.patched": NOTHING,
  "WorkflowContext.random": NOTHING,
  "WorkflowContext.scope": NOTHING,
  "WorkflowContext.sleep": NOTHING,
  "WorkflowContext.sleepUntil": NOTHING,
  "WorkflowContext.uuid": NOTHING,
  "WorkflowContext.whenLive": NOTHING,

  "AttributeCalls.setAttributes": [
    {
      limit: "the most attributes",
      at: (world) => setsAttributes(world, attributesOf(ATTRIBUTES, 2)),
      past: (world) => setsAttributes(world, attributesOf(ATTRIBUTES + 1, 1)),
      refusal: invalid(ATTRIBUTES),
    },
    {
      limit: "the most bytes",
      at: (world) => setsAttributes(world, attributesOf(6, 11)),
      past: (world) => setsAttributes(world, attributesOf(23, 3)),
      refusal: invalid(ATTRIBUTE_BYTES),
    },
  ],

  "SagaCalls.saga": NOTHING,
  "Saga.addCompensation": NOTHING,
  "Saga.step": oneValue(
    inWorkflow((ctx, value) =>
      ctx.saga("order", (saga) => saga.step("make", () => value, NO_PARKING)),
    ),
  ),

  "RunCalls.runChild": [
    ...oneValue(inWorkflow((ctx, input) => ctx.runChild(echo, input))),
    fillsHistory(
      HISTORY_EVENTS,
      HISTORY_CHILDREN,
      async (ctx, count) => {
        const each = (own, item) => own.runChild(echo, item);
        await ctx.map("all", times(count, Number), each, { concurrency: CALLS_AT_ONCE });
      },
      CALLS_AT_ONCE,
    ),
  ],
  "RunCalls.startChild": oneValue(
    inWorkflow(async (ctx, input) => (await ctx.startChild(echo, input)).waitForCompletion()),
  ),
  "ChildRun.waitForCompletion": coveredBy("RunCalls.startChild"),
  "RunCalls.startWorkflow": oneValue(
    resultOfStarted(
      inWorkflow(async (ctx, input) => (await ctx.startWorkflow(echo, input)).workflowId),
    ),
  ),
  "RunCalls.getRun": NOTHING,
  "OtherRun.signal": oneValue(
    toOtherRun(
      "waiter",
      inWorkflow((ctx, { id, value }) => ctx.getRun(id).signal("end", value)),
    ),
  ),
  "OtherRun.cancel": oneReason(
    inWorkflow(async (ctx, reason) => (await ctx.startWorkflow(waiter)).cancel({ reason })),
  ),
  "PromiseCalls.promise": coveredBy("RunClient.resolvePromise"),
  "PromiseCalls.resolvePromise": oneValue(
    toOtherRun(
      "promiser",
      inWorkflow((ctx, { id, value }) => ctx.resolvePromise(id, value)),
    ),
  ),
  "PromiseCalls.rejectPromise": oneError(
    toOtherRun(
      "promiser",
      inWorkflow((ctx, { id, value }) => ctx.rejectPromise(id, new Error(value))),
    ),
  ),

  "StepContext.heartbeat": oneValue(
    inWorkflow((ctx, value) => {
      const resume = ({ attempt, heartbeat, lastHeartbeat }) => {
        if (attempt > 1) return lastHeartbeat;
        heartbeat(value);
        throw new Error("again");
      };
      return ctx.step("resume", resume, {
        retry: { initialInterval: 1, shouldRetry: (error) => error.message === "again" },
      });
    }),
  ),
  "StepContext.stream": coveredBy("StreamWriter.write"),
  "StreamWriter.write": [
    ...oneValue(
      chunkOf(
        inWorkflow(async (ctx, value) => {
          await ctx.step("write", ({ stream }) => stream("out").write(value), ONE_ATTEMPT);
          return ctx.workflowId;
        }),
      ),
    ),
    {
      limit: "a full stream",
      at: ({ api }) => api.runWorkflow("streams", 0),
      past: ({ api }) => api.runWorkflow("streams", 2),
      refusal: { code: "ERR_STREAM_LIMIT", limit: STREAM_BYTES },
      isCostly: true,
    },
  ],

  "GraphRegistry.startWorkflow": oneValue(async ({ api }, value) => {
    const run = await api.graph.startWorkflow({
      initialState: { value },
      initialNodes: [{ nodeName: "keep" }],
    });
    return (await run.waitForCompletion()).value;
  }, SHARED),
  "GraphRegistry.getRun": NOTHING,
  "GraphRegistry.listNodes": FIXED_LISTS,
  "GraphRegistry.registerNode": NOTHING,

  "WorkflowRuntime.backup": [
    {
      limit: "a state larger than the heap",
      fixture: "a full stream",
      at: ({ api, directory }) => api.backup(join(directory, newId())),
    },
  ],
  "WorkflowRuntime.restore": [
    {
      limit: "a state larger than the heap",
      fixture: "a full stream",
      at: async ({ api, directory }) => {
        const file = join(directory, newId());
        await api.backup(file);
        await api.constructor.restore(file, { dataDir: join(directory, newId()) });
      },
    },
  ],
  "WorkflowRuntime.registerCommandHandler": coveredBy("RunClient.broadcastCommand"),
  "WorkflowRuntime.close": NOTHING,
  "WorkflowRuntime.open": NOTHING,
  "WorkflowRuntime.registerWorkflow": NOTHING,

  "ClusterAdmin.dueHandlers": NO_STATED_LIMIT,
  "ClusterAdmin.info": FIXED_LISTS,
  "ClusterAdmin.stats": FIXED_LISTS,
  "ClusterAdmin.dropHandlers": NOTHING,
  "ClusterAdmin.leave": NOTHING,
  "ClusterAdmin.release": NOTHING,
  "ClusterAdmin.remove": NOTHING,
  "ClusterAdmin.transfer": NOTHING,

  "Transactions.transaction": oneValue(
    inWorkflow((ctx, value, { pool }) =>
      ctx.step(
        "save",
        transactions(pool).transaction((tx) => tx.query("select").then(() => value)),
        ONE_ATTEMPT,
      ),
    ),
    { fixture: "PostgreSQL" },
  ),
};

/** Calls of a process that is no node, and writes to the database of one. */
export const INBOX_CALLS = {
  "Inbox.startWorkflow": oneValue(
    async (world, input) => delivered(world, await jobs.startWorkflow(world.pool, "echo", input)),
    { fixture: "PostgreSQL" },
  ),
  "Inbox.signal": oneValue(
    ({ api, pool }, payload) =>
      resultAfter(start(api, "waiter"), (run) => jobs.signal(pool, run.workflowId, "end", payload)),
    { fixture: "PostgreSQL" },
  ),
  "Inbox.cancel": oneReason(({ pool }, reason) => jobs.cancel(pool, "none", { reason })).map(
    (row) => ({ ...row, fixture: "PostgreSQL" }),
  ),
  "Inbox.startWorkflows": [
    {
      limit: "the most bytes",
      fixture: "PostgreSQL",
      at: async (world) => {
        const started = await jobs.startWorkflows(
          world.pool,
          "ignore",
          startsOf(INBOX_BYTES / VALUE_BYTES),
        );
        for (const run of started) await delivered(world, run);
      },
      past: ({ pool }) =>
        jobs.startWorkflows(pool, "ignore", startsOf(INBOX_BYTES / VALUE_BYTES + 1)),
      refusal: tooLarge(INBOX_BYTES),
    },
  ],
};

/** Turns a call that returns a workflow id into one that returns the result of that run. */
function resultOfStarted(call) {
  return async (world, value) => world.api.getRun(await call(world, value)).waitForCompletion();
}

/** Turns a call that returns a workflow id into one that returns the first chunk of that run. */
function chunkOf(call) {
  return async (world, value) => {
    for await (const { chunk } of world.api.getRun(await call(world, value)).stream("out"))
      return chunk;
    return undefined;
  };
}
