/**
 * Runs in the middle of each feature that release 19fd193e added. See 2742880.mjs for the
 * structure. The situations of eb20337d.mjs, which this release runs too, cover replay rules 2.
 *
 * `NAME/before` is provoked before the kill, and `NAME/after` after the restart.
 */
import { setTimeout as delay } from "node:timers/promises";
import { TIMER_MS } from "./2742880.mjs";

const ONCE = { retry: { maximumAttempts: 1 } };
let isFirstProcess = false;

/** A step that is in flight at the kill, and ends at once after the restart. */
const held = () => (isFirstProcess ? new Promise(() => {}) : undefined);
const ended = (run) => Promise.allSettled([run.waitForCompletion()]);

/** A schema whose output differs from its input. */
const CENTS = {
  "~standard": {
    version: 1,
    vendor: "scenario",
    validate: (text) => (Number(text) ? { value: Number(text) } : { issues: [{ message: "NaN" }] }),
  },
};

class Price {
  #cents;

  constructor(cents) {
    this.#cents = cents;
  }

  get cents() {
    return this.#cents;
  }
}

/** Returns the definitions. */
export function workflows(kit) {
  return [values, entities, failures, forks, deployments].flatMap((part) => part(kit));
}

function values({ define, step, raftwork }) {
  raftwork.registerType({
    name: "RecordedPrice",
    is: (value) => value instanceof Price,
    encode: ({ cents }) => cents,
    decode: (cents) => new Price(cents),
  });
  return [
    define("tenantChild", async (ctx) =>
      step(ctx, "read", async ({ metadata }) => (await held()) ?? metadata.tenant),
    ),
    define("tenant", async (ctx, round) => {
      const workflowId = `tenant/child ${round}`;
      const read = await ctx.runChild("tenantChild", undefined, { workflowId });
      return round === 1 ? ctx.continueAsNew(2, { validate: false }) : [read, ctx.metadata.tenant];
    }),
    define("ownClass", async (ctx, given) => {
      const found = await step(ctx, "find", () => new Price(20), { runOn: "auto" });
      const kept = await ctx.replicatedVar("price", found);
      const sent = await ctx.waitForSignal("price");
      return [given, kept.value, sent].map((price) => price instanceof Price && price.cents);
    }),
  ];
}

function entities({ define, step, raftwork }) {
  const wallet = async (ctx) => {
    let balance = 0;
    const book = async (scoped, cents) => {
      balance = await step(scoped, `book ${cents}`, async () => (await held()) ?? balance + cents);
      return balance;
    };
    ctx.onSignal("topUp", { exclusive: true, handle: book });
    ctx.onUpdate("book", {
      exclusive: true,
      validate: (cents) => {
        if (balance + cents < 0) throw new RangeError("not covered");
      },
      handle: book,
    });
    await ctx.waitForSignal("close");
    return balance;
  };
  return [
    define("wallet", wallet, {
      signals: { topUp: raftwork.signal(), close: raftwork.signal() },
      updates: { book: raftwork.update(CENTS) },
    }),
    define("leavesSignals", async (ctx) => {
      const handle = async (scoped) => {
        await scoped.waitForSignal("fail");
        throw new RangeError("jammed");
      };
      ctx.onSignal("job", { exclusive: true, handle });
      await ctx.waitForSignal("never");
    }),
    define("checkedPromise", async (ctx) => {
      const approval = ctx.promise("approval", { schema: CENTS });
      await ctx.replicatedVar("id", approval.id);
      return approval.value;
    }),
    define("keepsHandle", async (ctx) => {
      const child = await ctx.startChild("waits", undefined, { workflowId: "keepsHandle/child" });
      await child.signal("other");
      await ctx.waitForSignal("go");
      await child.signal("go", "by its handle");
      return child.waitForCompletion();
    }),
  ];
}

function failures({ define, step, raftwork }) {
  const onFailure = define("alert", async (ctx, { workflowId, status, error }) => {
    await step(ctx, "alert", held);
    return `${workflowId} ${status} ${error.name}`;
  });
  const decline = () => {
    throw new raftwork.NonRetryableError("declined");
  };
  const charge = async (ctx) => {
    await ctx.waitForSignal("charge");
    await step(ctx, "charge", decline);
  };
  return [
    onFailure,
    define("guarded", charge, { onFailure }),
    define("declined", async (ctx) => step(ctx, "charge", decline)),
    define("waitsForAttempt", async (ctx) => step(ctx, "copy", held, { cancellation: "wait" })),
  ];
}

/** Each first run fails. */
function forks({ define, step }) {
  const mended = (ctx) => () => (ctx.runNumber === 1 ? Promise.reject(new RangeError()) : held());
  return [
    define("forkInherits", async (ctx) => {
      const payouts = [step(ctx, "ada", mended(ctx), ONCE), step(ctx, "bob", () => delay(200))];
      for (const { reason } of await Promise.allSettled(payouts)) if (reason) throw reason;
    }),
    define("forkRedoes", async (ctx) =>
      ctx.saga("order", async (saga) => {
        await step(saga, "charge", () => {}, { compensate: () => {} });
        await step(saga, "ship", mended(ctx), ONCE);
      }),
    ),
    define("forkResumes", async (ctx) =>
      ctx.runChild("forkInherits", undefined, { workflowId: `${ctx.workflowId}/child` }),
    ),
  ];
}

function deployments({ define, step, raftwork }) {
  const priced = (version) =>
    define("priced", async (ctx, input) => step(ctx, `price ${version}`, () => input), { version });
  return [
    priced(1),
    priced(2),
    define("marked", async (ctx) => {
      await ctx.waitForSignal("start");
      const isNew = await ctx.patched("approval");
      await step(ctx, isNew ? "ask" : "pay", held);
      return [isNew, await ctx.waitForSignal("approved")];
    }),
    define("limited", async (ctx) => ctx.waitForSignal("go"), {
      queue: raftwork.defineQueue({ name: "limited", concurrency: 1, rate: { limit: 9, per: 10 } }),
    }),
  ];
}

const FORKS = ["forkInherits", "forkRedoes", "forkResumes"];
const UPDATES = { first: "30", covered: "-20", uncovered: "-25" };

async function provoke(runtime, when) {
  const run = (name) => runtime.getRun(`${name}/${when}`);
  await run("guarded").signal("charge");
  await run("terminated").terminate();
  await run("leavesSignals").signal("fail");
  await run("marked").signal("start");
  await run("marked").signal("approved", when);
  await run("dismissed").dismiss({ reason: "known" });
  await run("deleted").delete({ children: true });
  for (const name of FORKS) await run(name).fork({ children: "resume" });
}

/** Starts the runs, and leaves them in the middle. */
export async function start(runtime, kit) {
  isFirstProcess = true;
  const run = (name, workflowId, choices, input) =>
    runtime.startWorkflow(name, input, { workflowId, ...choices });
  for (const when of ["before", "after"]) {
    for (const name of ["guarded", "leavesSignals", "marked"]) await run(name, `${name}/${when}`);
    for (const signalId of ["handled", "left"])
      await runtime.getRun(`leavesSignals/${when}`).signal("job", undefined, { signalId });
    await run("guarded", `terminated/${when}`);
    await ended(await run("declined", `dismissed/${when}`));
    await ended(await run("forkResumes", `deleted/${when}`));
    for (const name of FORKS) await ended(await run(name, `${name}/${when}`));
  }
  await provoke(runtime, "before");

  await run("guarded", "timesOut", { runTimeout: TIMER_MS });
  await run("tenant", "tenant", { metadata: { tenant: "acme" } }, 1);
  await run("ownClass", "ownClass", {}, new Price(10));
  for (const name of ["checkedPromise", "keepsHandle", "waitsForAttempt"]) await run(name, name);
  await kit.called("waitsForAttempt copy");
  await runtime.getRun("waitsForAttempt").cancel();
  const wallet = await run("wallet", "wallet");
  await wallet.signal("topUp", 5);
  for (const [updateId, input] of Object.entries(UPDATES))
    await wallet.startUpdate("book", { input, updateId });
  for (const at of [1, 2, 3]) await run("limited", `limited/${at}`);
  const limited = runtime.getQueue("limited");
  await limited.update({ ...(await limited.describe()).limits, concurrency: 2 });
  for (const definition of deployments(kit).slice(0, 2))
    await run(definition, "priced", { debounce: { wait: TIMER_MS } }, definition.version);
}

/** Sends what the runs wait for. Returns observations other than the results of runs. */
export async function resume(runtime) {
  const run = (workflowId) => runtime.getRun(workflowId);
  await provoke(runtime, "after");
  await run("ownClass").signal("price", new Price(30));
  await runtime.resolvePromise((await run("checkedPromise").describe()).variables.id, "7");
  const { limits } = await runtime.getQueue("limited").describe();
  for (const id of ["keepsHandle", "limited/1", "limited/2", "limited/3"])
    await run(id).signal("go");
  const answer = (updateId) => run("wallet").getUpdate("book", updateId).result();
  const booked = await Promise.allSettled(Object.keys(UPDATES).map(answer));
  await run("wallet").signal("close");
  // A handler starts a moment after the end of its run.
  while ((await runtime.countRuns({ workflowName: "alert" })) < 5) await delay(10);
  const dismissals = ["before", "after"].map((when) => run(`dismissed/${when}`).describe());
  return {
    limits,
    booked: booked.map(({ value, reason }) => value ?? reason.code),
    dismissed: (await Promise.all(dismissals)).map(({ dismissal }) => dismissal.reason),
  };
}
