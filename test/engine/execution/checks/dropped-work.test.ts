/**
 * Goal: the checks for forgotten work and for a second wait stop mistakes, and no correct program.
 * Method: each program runs with and without replays, and gets the signals that its code names.
 */
import { types } from "node:util";
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { type Context, workflowOf } from "../../../support/workflows.ts";

type Body = (ctx: Context) => Promise<unknown>;

const child = defineWorkflow({ name: "child", version: 1 }, async (ctx, ms: number) => {
  await ctx.sleep(ms);
});
const HOUR = 3_600_000;
const work = (ctx: Context) => ctx.step("work", () => {});
const failing = (ctx: Context) =>
  ctx.step("fail", () => Promise.reject(new Error("no")), { retry: { maximumAttempts: 1 } });
/** Hides a promise from the engine, as the user's own function does. */
const wrapped = async <T>(promise: Promise<T>) => [await promise];
const onStop = (ctx: Context) => new Promise<void>((end) => ctx.onSignal("a", () => end()));

async function outcomeOf(body: Body, replay: "onEviction" | "always"): Promise<string> {
  // Another function around the body would hide how soon it returns.
  const isAsync = types.isAsyncFunction(body);
  const workflows = [
    isAsync ? defineWorkflow({ name: "w", version: 1 }, body) : workflowOf(body),
    child,
  ];
  await using runtime = await TestRuntime.open({ workflows, replay });
  const run = await runtime.startWorkflow("w");
  for (let sent = 0; sent < 2; sent += 1) {
    await runtime.sleep("5m");
    const isNamed = /Signal\("a"|onStop/.test(String(body));
    if (isNamed && (await run.describe()).status === "running") await run.signal("a");
  }
  await runtime.sleep("1d");
  const { status, blockedBy } = await run.describe();
  return blockedBy ?? status;
}

const FORGOTTEN: Record<string, Body> = {
  "a step": async (ctx) => void work(ctx),
  "a step in a scope": (ctx) => ctx.scope("s", async (own) => void wrapped(work(own))),
  "a saga": async (ctx) => void ctx.saga("s", (saga) => saga.step("work", () => {})),
  "a signal to another run": async (ctx) => void ctx.getRun("other").signal("b"),
  "the start of an abandoned child": async (ctx) =>
    void ctx.startChild(child, 1, { parentClosePolicy: "abandon" }),
  "a step after a signal": async (ctx) => {
    await ctx.waitForSignal("a");
    void wrapped(work(ctx));
  },
  "a step in an awaited function, after a condition": async (ctx) => {
    let isDone = false;
    ctx.onSignal("a", () => void (isDone = true));
    await ctx.condition(() => isDone);
    await (async () => void work(ctx))();
  },
  "a child after a sleep": async (ctx) => {
    await ctx.sleep("1s");
    await ctx.startChild(child, HOUR);
  },
  "children of which the first has ended": async (ctx) => {
    await ctx.startChild(child, HOUR);
    for (let count = 0; count < 10; count += 1) await ctx.startChild(child, 0);
  },
};

const SECOND_WAITS: Record<string, Body> = {
  "an async function": async (ctx) => {
    for (;;) await Promise.race([wrapped(ctx.waitForSignal("a")), ctx.sleep("1m")]);
  },
  "a scope": async (ctx) => {
    for (;;) await Promise.race([ctx.scope("s", (own) => own.waitForSignal("a")), ctx.sleep("1m")]);
  },
  "a scope in an async function": async (ctx) => {
    const approval = () => wrapped(ctx.scope("s", (own) => own.waitForSignal("a")));
    for (;;) await Promise.race([approval(), ctx.sleep("1m")]);
  },
  "an inner race, in a loop that catches every error": async (ctx) => {
    for (;;) {
      try {
        await Promise.race([
          Promise.race([ctx.waitForSignal("a"), ctx.waitForSignal("b")]),
          ctx.sleep("1m"),
        ]);
      } catch {
        // Goes on.
      }
    }
  },
};

const CORRECT: Record<string, Body> = {
  "a race of wrapped steps": (ctx) => Promise.any([work(ctx), work(ctx)].map(wrapped)),
  "a race of wrapped children": (ctx) =>
    Promise.any([1, HOUR].map((ms) => wrapped(ctx.runChild(child, ms)))).then(() => work(ctx)),
  "a race of a child and a sleep": (ctx) => Promise.race([ctx.sleep(1), ctx.runChild(child, HOUR)]),
  "a race of a child and a step": (ctx) => Promise.race([ctx.runChild(child, HOUR), work(ctx)]),
  "a race of a started child and a step": async (ctx) => {
    const started = await ctx.startChild(child, HOUR);
    await Promise.race([started.waitForCompletion(), work(ctx)]);
  },
  "a race against a deadline that has passed": async (ctx) => {
    const deadline = ctx.sleep("1m");
    await ctx.sleep("2m");
    await Promise.race([wrapped(work(ctx)), deadline]);
  },
  "a race against a stop that has come": async (ctx) => {
    const stopped = onStop(ctx);
    await ctx.sleep("7m");
    await Promise.race([stopped, wrapped(work(ctx))]);
  },
  "such a race of a child, before a last step": async (ctx) => {
    const stopped = onStop(ctx);
    await ctx.sleep("7m");
    await Promise.race([stopped, wrapped(ctx.runChild(child, HOUR))]);
    await work(ctx);
  },
  "such a race before the run continues as new": async (ctx) => {
    if (ctx.runNumber > 1) return;
    await Promise.race([ctx.condition(() => true), wrapped(work(ctx))]);
    return ctx.continueAsNew();
  },
  "a reminder beside a wait": (ctx) => ctx.startChild(child, HOUR).then(() => ctx.sleep(1)),
  "a reminder beside a condition that holds": (ctx) =>
    ctx.startChild(child, HOUR).then(() => ctx.condition(() => true)),
  "a reminder beside a wait that has ended unseen": async (ctx) => {
    const approval = ctx.waitForSignal("a");
    await ctx.runChild(child, HOUR);
    await ctx.startChild(child, HOUR);
    await approval;
  },
  "a child with a policy": async (ctx) =>
    void (await ctx.startChild(child, HOUR, { parentClosePolicy: "cancel" })),
  "a cancelled child": async (ctx) => (await ctx.startChild(child, HOUR)).cancel(),
  "a child that a failure leaves behind": (ctx) =>
    Promise.all([wrapped(ctx.runChild(child, HOUR)), failing(ctx)]).catch(() => {}),
  "a loop of steps in the background": async (ctx) => {
    void (async () => {
      for (;;) await ctx.sleep("1m").then(() => work(ctx));
    })();
    await ctx.sleep("3m");
  },
  "a handler's step on the function's context": async (ctx) => {
    await new Promise<void>((end) => ctx.onSignal("a", () => (end(), work(ctx))));
  },
  "two waits of one turn": (ctx) => Promise.all([ctx.waitForSignal("a"), ctx.waitForSignal("a")]),
  "two waits that are awaited in order": async (ctx) => {
    const first = ctx.waitForSignal("a");
    await work(ctx);
    await Promise.all([first, ctx.waitForSignal("a")]);
  },
  "a wait in each item of a map": (ctx) =>
    ctx.map("items", [1, 2], (own) => work(own).then(() => own.waitForSignal("a"))),
  "a wait in each of two parallel scopes of one name": (ctx) =>
    Promise.all(
      [1, 2].map(() => ctx.scope("s", (own) => work(own).then(() => own.waitForSignal("a")))),
    ),
  "a loop over a scope with a timeout": async (ctx) => {
    const approval = () => ctx.scope("s", (own) => own.waitForSignal("a"), { timeout: "1m" });
    while (
      await approval().then(
        () => false,
        () => true,
      )
    );
  },
  "a loop over a race of the wait itself": async (ctx) => {
    while (!(await Promise.race([ctx.waitForSignal("a").then(() => true), ctx.sleep("1m")])));
  },
  "a loop over one wrapped wait": async (ctx) => {
    const approval = wrapped(ctx.waitForSignal("a")).then(() => true);
    while (!(await Promise.race([approval, ctx.sleep("1m")])));
  },
  "two calls of a handler that wait on the function's context": async (ctx) => {
    ctx.onSignal("a", () => ctx.waitForSignal("b", { timeout: "1h" }).then(() => {}));
    await ctx.sleep("2h");
  },
};

describe.each(["onEviction", "always"] as const)("with replay %s", (replay) => {
  test.each(Object.entries(FORGOTTEN))("a return without %s blocks the run", async (_, body) => {
    expect(await outcomeOf(body, replay)).toContain("ends without awaiting");
  });

  test.each(Object.entries(SECOND_WAITS))(
    "a wait that has lost a race inside %s blocks the next",
    async (_, body) => {
      expect(await outcomeOf(body, replay)).toMatch(
        /signal "a" at \S*dropped-work\.test\.ts:\d+:\d+, but an earlier wait is still open/,
      );
    },
  );

  test.each(Object.entries(CORRECT))("%s completes", async (_, body) => {
    expect(await outcomeOf(body, replay)).toBe("completed");
  });
});
