/**
 * Open runs of workflows with a mistake that release 856890fd lets pass. Later versions may refuse
 * it in a new run, but these runs must end as they do under that release. So only 856890fd starts
 * them. See 2742880.mjs for the structure.
 *
 * Each mistake is made before the kill, so that a replay meets it, and again after the restart.
 */
import { setTimeout as delay } from "node:timers/promises";

const ONCE = { retry: { maximumAttempts: 1 } };
const BOTH = ["before", "after"];
let isFirstProcess = false;

/** No timer can fire too early, so these runs may start long before the kill. */
export const hasNoTimers = true;

/** The workflow ids of the forks that their checks block. Such a history does not replay. */
export const blockedForks = BOTH.map((when) => `shiftedFork/${when}`);

/** A step that is in flight at the kill, and ends at once after the restart. */
const held = () => (isFirstProcess ? new Promise(() => {}) : undefined);
const decline = () => Promise.reject(new Error("declined"));
const ended = (run) => Promise.allSettled([run.waitForCompletion()]);
const range = (length) => Array.from({ length }, (_, at) => at);

async function until(isTrue) {
  while (!(await isTrue())) await delay(10);
}

/** Returns the definitions. */
export function workflows(kit) {
  return [values, endings, graphs, forks].flatMap((part) => part(kit));
}

function values({ define, step }) {
  /** Defines a workflow that calls `round` before the kill, and again after the restart. */
  const twice = (name, round) =>
    define(name, async (ctx) => {
      const before = await ctx.scope("before", round);
      await step(ctx, "open", () => {});
      await ctx.waitForSignal("go");
      return [before, await ctx.scope("after", round)];
    });
  return [
    twice("readsClock", (ctx) => {
      const numbers = [Date.now(), new Date().getTime(), Math.random()];
      numbers.push(Temporal.Now.instant().epochMilliseconds);
      return step(ctx, "count", () => numbers.length);
    }),
    // Of ten dates, the last four stay changed in the rows that the function holds. The step's name
    // has the times, so other times do not replay.
    twice("changesDates", async (ctx) => {
      const list = await ctx.replicatedVar("list", []);
      await list.append(...range(10).map((time) => ({ at: new Date(time) })));
      const rows = list.value;
      const dates = rows.map(({ at }) => at);
      const { length } = list.value;
      for (const date of dates) date.setTime(date.getTime() + length);
      const times = rows.map(({ at }) => at.getTime()).join();
      return step(ctx, `store ${times}`, () => times);
    }),
    twice("changesSet", async (ctx) => {
      const paid = await ctx.replicatedVar("paid", new Set(["ada"]));
      const sizes = [paid.value.add("bob").size, paid.value.size].join();
      return step(ctx, `store ${sizes}`, () => sizes);
    }),
    // The wait in `decided` loses its race, stays open, and takes the first signal.
    define("waitsTwice", async (ctx) => {
      const decided = async () => `lost wait: ${await ctx.waitForSignal("decided")}`;
      const verdicts = [];
      for (const round of BOTH) {
        const first = decided();
        await Promise.race([first, ctx.sleep(1)]);
        await step(ctx, "remind", () => {});
        const [second] = await Promise.all([
          ctx.waitForSignal("decided"),
          step(ctx, `open ${round}`, () => {}),
        ]);
        verdicts.push(await first, second);
      }
      return verdicts;
    }),
  ];
}

function endings({ define, step }) {
  const child = define("leftChild", async (ctx) => ctx.waitForSignal("never"));
  const startChild = (ctx, name) =>
    ctx.startChild(child, undefined, { workflowId: `${ctx.workflowId}/${name}` });
  const audit = (scoped) => step(scoped, "audit", held);
  return [
    child,
    // The handler of "audit" keeps `leavesChild/before` open after its return.
    define("leavesChild", async (ctx) => {
      ctx.onSignal("audit", audit);
      await startChild(ctx, "early");
      await ctx.waitForSignal("go");
      await startChild(ctx, "late");
      return "returned";
    }),
    define("leavesSteps", async (ctx) => {
      await ctx.waitForSignal("go");
      const pay = async (name) => void (await step(ctx, "pay", () => name));
      for (const name of ["ada", "bob"]) void pay(name);
      return "returned";
    }),
    // The next run gets the balance without the deposit whose handler is running.
    define("continuesWithCopy", async (ctx, last) => {
      if (last !== undefined) return last;
      let balance = 0;
      let isLeaving = false;
      ctx.onSignal("audit", async (scoped) => {
        await audit(scoped);
        await scoped.condition(() => isLeaving);
        balance += 100;
      });
      await ctx.waitForSignal("go");
      isLeaving = true;
      return ctx.continueAsNew({ balance });
    }),
  ];
}

function graphs({ raftwork, step, record, retention }) {
  const barriers = new Map();
  /** Resolves when both nodes of a round have read the state. */
  const meet = (round) => {
    const isSecond = barriers.has(round);
    const barrier = barriers.getOrInsertComputed(round, () => Promise.withResolvers());
    if (isSecond) barrier.resolve();
    return barrier.promise;
  };
  const fanOut = (config) => ({ nextNodes: range(2).map(() => ({ nodeName: "add", config })) });
  // Two nodes add one each to a key that has no reducer, and one of the two writes is lost.
  const add = async (_step, { count }, round) => {
    record(`parallelWrites add ${round}`);
    await meet(round);
    return { update: { count: count + 1 } };
  };
  const flow = async (ctx, { count }) => {
    if (count > 1) return {};
    await step(ctx, `open ${count}`, () => {});
    await ctx.waitForSignal("go");
    return fanOut("after");
  };
  const graph = { name: "parallelWrites", version: 1, retention, start: "split" };
  const nodes = { split: () => fanOut("before"), add, gather: { flow } };
  return [raftwork.defineGraph({ ...graph, joins: { gather: ["split", "add"] }, nodes })];
}

/** In each first run, Ada's check fails and Bob is paid. The fork keeps Bob's results. */
function forks({ define, step }) {
  const payroll = (name, inItem) =>
    define(name, async (ctx) => {
      const paid = [];
      const errors = [];
      const isHeld = !ctx.workflowId.endsWith("/before");
      const repaired = () => (isHeld ? held() : undefined);
      for (const person of ["ada", "bob"]) {
        const pay = async (scoped) => {
          const first = ctx.runNumber === 1 ? decline : repaired;
          await step(scoped, "check", person === "ada" ? first : () => {}, ONCE);
          paid.push(await step(scoped, "pay", () => `${person} in run ${ctx.runNumber}`));
        };
        await inItem(ctx, person, pay).catch((error) => errors.push(error));
      }
      if (errors.length > 0) throw errors[0];
      return paid;
    });
  return [
    payroll("checkedFork", (ctx, person, pay) => ctx.scope(person, pay)),
    // Without a scope for each person, Ada's payment has the key of Bob's. Only the checks keep the
    // fork from paying Bob twice and Ada never.
    payroll("shiftedFork", (ctx, _person, pay) => pay(ctx)),
  ];
}

const TWICE = ["readsClock", "changesDates", "changesSet"];
const ENDINGS = ["leavesChild", "continuesWithCopy"];

/** Waits until a fork is blocked, and returns the name of the error; null if it ends instead. */
async function blockOf(fork) {
  await until(async () => {
    const { status, blockedBy } = await fork.describe();
    return status !== "running" || blockedBy !== null;
  });
  return (await fork.describe()).blockedBy?.split(":")[0] ?? null;
}

/** Starts the runs, and leaves them in the middle. */
export async function start(runtime, { called }) {
  isFirstProcess = true;
  const run = (workflowId, input) =>
    runtime.startWorkflow(workflowId.split("/")[0], input, { workflowId });
  for (const name of [...TWICE, "waitsTwice", "leavesSteps"]) await run(name);
  await run("parallelWrites", { initialState: { count: 0 } });
  for (const name of TWICE) await called(`${name} open`);
  await called("waitsTwice open before");
  await called("parallelWrites open 1");

  for (const name of ENDINGS) {
    await run(`${name}/after`);
    const ending = await run(`${name}/before`);
    await ending.signal("audit");
    await called(`${name}/before audit`);
    await ending.signal("go");
  }
  await until(async () => (await runtime.countRuns({ workflowName: "leftChild" })) === 3);

  for (const workflowId of ["checkedFork", ...blockedForks]) {
    const failed = await run(workflowId);
    await ended(failed);
    await failed.fork();
  }
  await blockOf(runtime.getRun("shiftedFork/before"));
}

/** Sends what the runs wait for. Returns observations other than the results of runs. */
export async function resume(runtime, { called }) {
  const waiting = [...TWICE, "leavesSteps", "parallelWrites", "leavesChild/after"];
  for (const workflowId of waiting) await runtime.getRun(workflowId).signal("go");
  for (const name of ["audit", "go"]) await runtime.getRun("continuesWithCopy/after").signal(name);
  for (const verdict of ["one", "two"])
    await runtime.getRun("waitsTwice").signal("decided", verdict);
  await called("waitsTwice open after");
  for (const verdict of ["three", "four"])
    await runtime.getRun("waitsTwice").signal("decided", verdict);

  const blocks = [];
  for (const workflowId of blockedForks) {
    blocks.push(await blockOf(runtime.getRun(workflowId)));
    await runtime.getRun(workflowId).terminate();
  }
  return { blocks };
}
