/**
 * Runs in every state that release 2742880 has. Plain JavaScript, because released builds run it
 * too.
 *
 * `start` brings the runs to where the process is killed; `resume` sends what they wait for after
 * the restart. The recordings depend on this file: do not change it without recording again.
 */
import { setTimeout as delay } from "node:timers/promises";

/** Length of the timers that are pending at the kill. */
export const TIMER_MS = 8000;
const RETRY = { initialInterval: TIMER_MS, maximumInterval: TIMER_MS, jitter: "none" };

/** Returns the definitions. `step` is `ctx.step` with a record of each execution. */
export function workflows({ define, step }) {
  return [
    define("completes", async (ctx, input) => {
      const count = await ctx.replicatedVar("count", 1);
      await count.update((value) => value + 1);
      const bytes = await step(ctx, "bytes", () => new Uint8Array([1, 2, 3]));
      return { input, count: count.value, bytes, when: new Date(5), map: new Map([["a", 1n]]) };
    }),
    define("fails", async (ctx) => {
      const fail = () => {
        throw Object.assign(new RangeError("no luck"), { luck: 0 });
      };
      await step(ctx, "x", fail, { retry: { maximumAttempts: 1 } });
    }),
    define("expires", async () => "gone", { retention: "1ms" }),
    define("waits", async (ctx) => ctx.waitForSignal("go")),
    define("sleeps", async (ctx) => {
      const before = await step(ctx, "before", () => "before");
      await ctx.sleep(TIMER_MS);
      return [before, await step(ctx, "after", () => "after")];
    }),
    define("retries", async (ctx) => {
      const flaky = ({ attempt }) => {
        if (attempt === 1) throw new Error("not yet");
        return attempt;
      };
      return step(ctx, "flaky", flaky, { retry: RETRY });
    }),
    // The step is in flight at the kill.
    define("interrupted", async (ctx, semantics) => {
      const hangs = ({ attempt }) => (attempt === 1 ? new Promise(() => {}) : attempt);
      return step(ctx, "hangs", hangs, { semantics }).catch((error) => error.name);
    }),
    // The replay rules of the run decide whether the wait that lost the race consumes the first
    // letter.
    define("races", async (ctx) => {
      await Promise.race([ctx.waitForSignal("mail"), ctx.sleep(1)]);
      return ctx.waitForSignal("mail");
    }),
    // The function returns before the handler. The replay rules decide whether the run waits for
    // the handler.
    define("handles", async (ctx) => {
      const items = [];
      ctx.onSignal("item", async (scoped, item) => {
        await scoped.sleep(TIMER_MS);
        items.push(item);
      });
      await ctx.waitForSignal("enough");
      return items;
    }),
    define("cleansUp", async (ctx) => {
      const undo = async (scoped) => {
        await step(scoped, "first", () => 1);
        await scoped.sleep(TIMER_MS);
        await step(scoped, "second", () => 2);
      };
      try {
        await ctx.sleep("36500d");
      } finally {
        await ctx.scope("undo", undo, { shield: true });
      }
    }),
    // Replay must reproduce random numbers, ids, times, and the order in which parallel steps
    // ended.
    define("replays", async (ctx) => {
      const order = [];
      await ctx.map("items", [60, 0, 30], async (scoped, ms) => {
        await step(scoped, `wait ${ms}`, () => delay(ms));
        order.push([ms, scoped.random()]);
      });
      const computed = JSON.stringify([order, ctx.random(), ctx.uuid(), ctx.now()]);
      const stored = await step(ctx, "store", () => computed);
      await ctx.waitForSignal("go");
      return stored === computed ? "replayed unchanged" : { stored, computed };
    }),
  ];
}

/** Starts the runs. */
export async function start(runtime) {
  const run = (name, options, input) =>
    runtime.startWorkflow(name, input, { workflowId: name, ...options });
  const ended = (handle) => handle.waitForCompletion().catch(() => {});

  await ended(await run("completes", { attributes: { customer: "ada" }, memo: { note: 7 } }, "in"));
  await ended(await run("fails"));
  await ended(await run("expires"));
  const cancelled = await run("waits", { workflowId: "cancelled" });
  await cancelled.cancel({ reason: "unwanted" });
  await ended(cancelled);
  await (await run("waits", { workflowId: "terminated" })).terminate({ reason: "stuck" });
  await ended(await run("waits", { workflowId: "timedOut", runTimeout: 50 }));
  const again = await run("waits", { workflowId: "again" });
  await again.signal("go", "first");
  await ended(again);
  await run("waits", { workflowId: "again", ifClosed: "startNew" });
  for (const name of ["waits", "races", "replays"]) await run(name);
  // Retention removes the run; meanwhile the idle runs are evicted from memory.
  while ((await runtime.listRuns({ workflowName: "expires" })).runs.length > 0) await delay(100);
  await delay(1000);

  const handles = await run("handles");
  await run("completes", { workflowId: "delayed", startDelay: TIMER_MS }, "late");
  const cleansUp = await run("cleansUp");
  await handles.signal("item", "tea");
  await handles.signal("enough");
  await cleansUp.cancel({ reason: "unwanted" });
  for (const name of ["sleeps", "retries"]) await run(name);
  await run("interrupted", {}, "atLeastOnce");
  await run("interrupted", { workflowId: "interruptedOnce" }, "atMostOnce");
}

/** Sends what the runs wait for. Returns observations other than the results of runs. */
export async function resume(runtime) {
  await runtime.getRun("again").signal("go", "second");
  await runtime.getRun("waits").signal("go", "gone");
  await runtime.getRun("replays").signal("go");
  await runtime.getRun("races").signal("mail", "one");
  // Under replay rules 1 the first letter has ended the run.
  await runtime
    .getRun("races")
    .signal("mail", "two")
    .catch((error) => {
      if (error.code !== "ERR_RUN_CLOSED") throw error;
    });
  const { attributes, memo } = await runtime.getRun("completes").describe();
  const history = [];
  for await (const { type } of runtime.getRun("completes").history()) history.push(type);
  return { described: { attributes, memo }, history };
}
