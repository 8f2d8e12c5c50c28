/**
 * One node of the upgrade test, on any build: `node.mjs PACKAGE_DIRECTORY EXECUTIONS_FILE
 * OPTIONS_JSON`. The parent calls the functions in CALLS over IPC. Code outside of CALLS and of
 * workflow functions must work with the oldest release.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

const [, , build, executions, options] = process.argv;
const { exports } = JSON.parse(readFileSync(join(build, "package.json"), "utf8"));
const entry = pathToFileURL(join(build, exports["."].default));
const { defineGraph, defineWorkflow, registerType, WorkflowRuntime } = await import(entry.href);

/** Keeps every booking, so one that is delivered twice shows twice. */
const account = defineWorkflow({ name: "account", version: 1 }, async (ctx) => {
  const bookings = [];
  for (;;) {
    const booking = await ctx.waitForSignal("book");
    if (booking === "close") return bookings;
    bookings.push(booking);
  }
});

const transfer = defineWorkflow(
  { name: "transfer", version: 1 },
  async (ctx, { from, to, cents }) => {
    const id = ctx.workflowId;
    const book = (name, accountId, amount) =>
      ctx.step(
        name,
        async ({ idempotencyKey }) => {
          appendFileSync(executions, `${id} ${name}\n`);
          const run = (await opened).getRun(accountId);
          await run.signal("book", `${id} ${amount}`, { signalId: idempotencyKey });
        },
        { retry: { initialInterval: 50, maximumInterval: 500, maximumAttempts: 1000 } },
      );
    await book("debit", from, -cents);
    await ctx.sleep(20);
    await book("credit", to, cents);
    return cents;
  },
);

/** Started by schedules. It does not end by itself. */
const report = defineWorkflow({ name: "report", version: 1 }, async (ctx) => {
  await ctx.waitForSignal("done");
});

/** The oldest release has no children. */
const owner = defineWorkflow({ name: "owner", version: 1 }, async (ctx) =>
  ctx.runChild(account, undefined, { workflowId: "owned" }),
);

/** Records an effect with its idempotency key, so that a repeated attempt counts once. */
const effect = (ctx, name) => (step) =>
  appendFileSync(executions, `${ctx.workflowId} ${name} ${step.idempotencyKey}\n`);

/**
 * Packs a parcel for each signal, and sends them when it is told to. Under a release, the step
 * `send` never returns, so it is in flight when the node is killed.
 */
const shipment = defineWorkflow({ name: "shipment", version: 1 }, async (ctx) => {
  const parcels = await ctx.replicatedVar("parcels", 0);
  while ((await ctx.waitForSignal("next")) === "parcel") {
    await ctx.step("pack", effect(ctx, "pack"));
    await ctx.sleep(1);
    await parcels.set(parcels.value + 1);
  }
  await ctx.step("send", async (step) => {
    const hangs = process.env.BUILD === "released";
    effect(ctx, hangs ? "hang" : "send")(step);
    if (hangs) await new Promise(() => {});
  });
  return parcels.value;
});

/**
 * A saga that counts its parcels in a variable, until it is told to end or fail, or is cancelled.
 */
const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
  const parcels = await ctx.replicatedVar("parcels", 0);
  return ctx.saga("order", async (saga) => {
    for (;;) {
      const next = await saga.waitForSignal("next");
      if (next === "end") return parcels.value;
      if (next === "fail") throw new Error("out of stock");
      await saga.step("charge", effect(ctx, "charge"), {
        compensate: (_result, step) => effect(ctx, "refund")(step),
      });
      await parcels.update((count) => count + 1);
    }
  });
});

/**
 * Reads a variable right after assigning it, which gives 0 under replay rules 1 and 1 under
 * rules 2.
 */
const rules = defineWorkflow({ name: "rules", version: 1 }, async (ctx) => {
  const variable = await ctx.replicatedVar("variable", 0);
  await ctx.waitForSignal("read");
  const assigned = variable.set(1);
  const read = variable.value;
  await assigned;
  return read + 1;
});

/** The new code of a deployment wants an approval. */
const payout = defineWorkflow({ name: "payout", version: 1 }, async (ctx) => {
  await ctx.step("check", effect(ctx, "check"));
  await ctx.waitForSignal("due");
  if (process.env.BUILD === "current" && (await ctx.patched("approval"))) {
    await ctx.step("ask", effect(ctx, "ask"));
    await ctx.waitForSignal("approved");
  }
  await ctx.step("pay", effect(ctx, "pay"));
});

// Releases before 19fd193e have no types.
registerType?.({
  name: "URLSearchParams",
  is: (value) => value instanceof URLSearchParams,
  encode: String,
  decode: (text) => new URLSearchParams(text),
});

/** Its step runs on the node with a label, and returns an instance of a registered class. */
const typed = defineWorkflow({ name: "typed", version: 1 }, async (ctx, label) => {
  const make = (step) => {
    effect(ctx, "make")(step);
    return new URLSearchParams("a=1");
  };
  return (await ctx.step("make", make, { runOn: { label } })).get("a");
});

const tenant = defineWorkflow({ name: "tenant", version: 1 }, async (ctx) => ctx.metadata);

/** An entity whose bookings wait behind `hold`, which is decided by a signal. */
const ledger = defineWorkflow({ name: "ledger", version: 1 }, async (ctx) => {
  const handle = async (scoped, id) => {
    if (id === "hold" && !(await scoped.waitForSignal("decide"))) throw new Error("refused");
    await scoped.step("book", effect(ctx, id));
    return id;
  };
  ctx.onSignal("book", { exclusive: true, handle });
  ctx.onUpdate("book", { exclusive: true, handle });
  await ctx.waitForSignal("close");
});

/** Parks until the bank's file exists. Needs 8cdeda75. */
const invoice = defineWorkflow({ name: "invoice", version: 1 }, async (ctx) => {
  const charge = (step) => {
    effect(ctx, "charge")(step);
    if (!existsSync(`${executions}.bank`)) throw new Error("the bank is down");
    return "charged";
  };
  return ctx.saga("invoice", async (saga) => {
    await saga.step("reserve", effect(ctx, "reserve"), {
      compensate: (_result, step) => effect(ctx, "release")(step),
    });
    return saga.step("charge", charge, { retry: { maximumAttempts: 1, whenExhausted: "park" } });
  });
});

/** Each key may start one step a day. Needs 8cdeda75. */
const metered = defineWorkflow({ name: "metered", version: 1 }, async (ctx, queueKey) => {
  const queue = { name: "metered", perKey: { rate: { limit: 1, per: "1d" } } };
  await ctx.step("call", effect(ctx, "call"), { queue, queueKey });
});

/** Needs 8cdeda75. */
const diary = defineWorkflow({ name: "diary", version: 1 }, async (ctx) => {
  const notes = await ctx.replicatedVar("notes", []);
  ctx.onQuery("notes", () => notes.value);
  for (;;) {
    const note = await ctx.waitForSignal("note");
    await notes.append(note);
  }
});

/** Changes each appended date in place. From 208ca5eb on, no later read shows that. */
const auction = defineWorkflow({ name: "auction", version: 1 }, async (ctx) => {
  const bids = await ctx.replicatedVar("bids", []);
  ctx.onQuery("times", () => bids.value.map(({ at }) => at.getTime()));
  for (;;) {
    await bids.append({ at: new Date(await ctx.waitForSignal("bid")) });
    bids.value.at(-1).at.setTime(0);
  }
});

/** Ends as soon as it has charged. */
const checkout = defineWorkflow({ name: "checkout", version: 1 }, async (ctx) => {
  await ctx.step("charge", effect(ctx, "charge"));
});

/** Each signal adds 6 to the sum, in three parallel nodes. */
const SUMS = {
  name: "sums",
  version: 1,
  start: "wait",
  joins: { wait: ["add"] },
  reducers: { sum: (all, more) => all + more },
  nodes: {
    wait: {
      flow: async (ctx) => {
        await ctx.waitForSignal("add");
        return { nextNodes: [1, 2, 3].map((count) => ctx.next("add", count)) };
      },
    },
    add: (_ctx, _state, sum) => ({ update: { sum }, data: sum }),
  },
};

/** In the oldest release, `defineGraph` throws. */
function graphs() {
  try {
    return [defineGraph(SUMS)];
  } catch (error) {
    if (error.code === "ERR_NOT_AVAILABLE") return [];
    throw error;
  }
}

process.on("disconnect", () => process.exit());
const { postgres, ...others } = JSON.parse(options);
const postgresEntry = postgres && pathToFileURL(join(build, exports["./postgres"].default));
const opened = WorkflowRuntime.open({
  ...others,
  ...(postgres && { log: (await import(postgresEntry.href)).postgresLog(postgres) }),
  workflows: [
    account,
    transfer,
    report,
    owner,
    shipment,
    order,
    rules,
    payout,
    typed,
    tenant,
    ledger,
    checkout,
    invoice,
    metered,
    diary,
    auction,
    ...graphs(),
  ],
  logLevel: "warn",
});

process.on("SIGTERM", () => {
  void opened.then((runtime) => runtime.close()).then(() => process.exit());
});

// The oldest release has no commands.
void opened.then((runtime) =>
  runtime.registerCommandHandler?.("sender", (_params, step) => step.senderNodeId),
);

/** Workflows that releases before 19fd193e cannot define. */
async function entities() {
  const [{ update }, { z }] = await Promise.all([import(entry.href), import("zod")]);
  const alert = defineWorkflow({ name: "alert", version: 1 }, async (ctx, failure) =>
    ctx.step("alert", effect(failure, failure.status)),
  );
  const guarded = defineWorkflow({ name: "guarded", version: 1, onFailure: alert }, async (ctx) =>
    ctx.waitForSignal("never"),
  );
  const updates = { book: update(z.number()) };
  const wallet = defineWorkflow({ name: "wallet", version: 1, updates }, async (ctx) => {
    let balance = 0;
    ctx.onUpdate("book", {
      exclusive: true,
      validate: (cents) => {
        if (balance + cents < 0) throw new RangeError("not covered");
      },
      handle: async (scoped, cents) => (balance += await scoped.step("book", () => cents)),
    });
    await ctx.waitForSignal("close");
  });
  return [alert, guarded, wallet];
}

const importTesting = () => import(pathToFileURL(join(build, exports["./testing"].default)).href);

let hasEntities = false;

const CALLS = {
  registerEntities: async (runtime) => {
    if (hasEntities) return;
    hasEntities = true;
    for (const definition of await entities()) runtime.registerWorkflow(definition);
  },
  book: async (runtime, updateId) =>
    (await runtime.getRun("wallet").startUpdate("book", { input: 1, updateId })).result(),
  signalWithStart: async (runtime, workflowId, signalId) => {
    const signal = { name: "book", payload: signalId, signalId };
    await runtime.startWorkflow(ledger, undefined, { workflowId, signal });
  },
  updateWithStart: (runtime, workflowId, updateId) =>
    runtime.updateWithStart(ledger, { workflowId, updateId }, "book", updateId),
  acceptUpdate: async (runtime, workflowId, updateId) => {
    await runtime.getRun(workflowId).startUpdate("book", { input: updateId, updateId });
  },
  needsLook: async (runtime) =>
    (await runtime.listRuns({ needsLook: true })).runs.map(
      (run) => `${run.workflowId} ${run.needsLook}`,
    ),
  recordHistory: async (runtime, workflowId) =>
    (await importTesting()).recordHistory(runtime.getRun(workflowId).history()),
  /** Returns the recorded history of every run. */
  histories: async (runtime) => {
    const { recordHistory } = await importTesting();
    const histories = {};
    let cursor;
    do {
      const page = await runtime.listRuns({}, { cursor });
      for (const { workflowId, runNumber } of page.runs) {
        const history = runtime.getRun(workflowId, { runNumber }).history();
        histories[`${workflowId} ${runNumber}`] = await recordHistory(history);
      }
      cursor = page.nextCursor;
    } while (cursor);
    return histories;
  },
  /** Returns the fields of each event that all releases show alike. */
  events: (runtime, workflowId) =>
    Array.fromAsync(runtime.getRun(workflowId).history(), ({ index, time, type, key }) =>
      [index, time, type, key].join(" "),
    ),
  appends: async (runtime, workflowId) => {
    let count = 0;
    for await (const { isAppend } of runtime.getRun(workflowId).history()) if (isAppend) count += 1;
    return count;
  },
  waitingSteps: async (runtime, queue) => (await runtime.getQueue(queue).describe()).steps?.waiting,
  count: (runtime, filter) => runtime.countRuns(filter),
  broadcast: (runtime) => runtime.broadcastCommand({ command: "sender", timeout: "5m" }),
  info: (runtime) => runtime.cluster.info(),
  start: async (runtime, name, workflowId, input) => {
    await runtime.startWorkflow(name, input, { workflowId });
  },
  startWith: (runtime, name, options) => runtime.runWorkflow(name, undefined, options),
  transferLeadership: (runtime, to) => runtime.cluster.transfer({ to }),
  remove: (runtime, nodeId) => runtime.cluster.remove(nodeId),
  backup: (runtime, file) => runtime.backup(file),
  restore: (_runtime, file, dataDir) => WorkflowRuntime.restore(file, { dataDir }),
  fork: async (runtime, workflowId, choices) => {
    await runtime.getRun(workflowId).fork({ ...choices, callTimeout: "5m" });
  },
  /** Calls a method of a run's handle. */
  run: (runtime, workflowId, method, ...args) => runtime.getRun(workflowId)[method](...args),
  graphStatus: (runtime, workflowId) => runtime.graph.getRun(workflowId).getStatus(),
  schedule: async (runtime, name, choices) => {
    await runtime.schedule(name, choices);
  },
  /** Calls a method of a schedule's handle. */
  scheduleCall: (runtime, scheduleId, method, ...args) =>
    runtime.getSchedule(scheduleId)[method](...args),
};

process.on("message", ({ id, name, args }) => {
  void opened
    .then((runtime) => CALLS[name](runtime, ...args))
    .then(
      (value) => process.send({ id, value }),
      ({ code, message, retryable }) => process.send({ id, error: { code, message, retryable } }),
    );
});
await opened;
