/**
 * Goal: a run is alive until its end is committed, also while it waits to continue as new. Method:
 * one node and three, in every mode.
 */
import { defineWorkflow, type WorkflowContext } from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

type Context = Pick<WorkflowContext, "step" | "sleep" | "scope" | "saga">;

interface Account {
  isRevoked?: boolean;
}

interface AccountOptions {
  readonly payOut?: (own: Context, outer: Context, state: Account) => Promise<unknown>;
  /** Runs in the `finally` of the first run. */
  readonly last?: (ctx: Context) => Promise<unknown>;
}

/**
 * Returns an account that continues as new after a minute, and pays out after three. `effects` gets
 * the names of its steps.
 */
function accountOf(options: (act: Act) => AccountOptions = () => ({})) {
  const effects = new Set<string>();
  const act: Act = (ctx, name) => ctx.step(name, () => void effects.add(name));
  const pay: AccountOptions["payOut"] = async (own, _outer, state) => {
    await own.sleep("3m");
    if (state.isRevoked !== true) await act(own, "pay");
  };
  const { payOut = pay, last } = options(act);
  const account = defineWorkflow({ name: "account", version: 1 }, async (ctx, state: Account) => {
    ctx.onQuery("isRevoked", () => state.isRevoked === true);
    ctx.onSignal("revoke", () => {
      state.isRevoked = true;
    });
    ctx.onSignal("payOut", {
      exclusive: true,
      handle: async (own) => void (await payOut(own, ctx, state)),
    });
    if (ctx.runNumber > 1) return ctx.waitForSignal("close");
    try {
      await ctx.sleep("1m");
      return await ctx.continueAsNew(state);
    } finally {
      await last?.(ctx);
    }
  });
  return { account, effects };
}

type Act = (ctx: Context, name: string) => Promise<void>;

const PAY_OUT = { workflowId: "a", signal: { name: "payOut" } };

/** A step that waits for three minutes between its two attempts. */
function slowStep(ctx: Context): Promise<void> {
  const fn = ({ attempt }: { attempt: number }): void => {
    if (attempt === 1) throw new Error("busy");
  };
  const retry = { initialInterval: "3m", maximumInterval: "3m", jitter: "none" } as const;
  return ctx.step("slow", fn, { retry });
}

function warnings(lines: readonly LogLine[]): string[] {
  const texts = lines.map(({ message }) => message);
  return texts.filter((text) => /continueAsNew|before it was awaited/.test(text));
}

describeModes(MODES, (mode, test) => {
  const cancels: Record<string, [Parameters<typeof accountOf>[0], string[]]> = {
    "stops a handler in progress": [undefined, []],
    "stops a handler that uses the outer context": [
      (act) => ({ payOut: (_own, outer) => outer.sleep("3m").then(() => act(outer, "pay")) }),
      [],
    ],
    "stops a handler, and not the function's finally": [
      (act) => ({ last: (ctx) => ctx.sleep("5m").then(() => act(ctx, "last")) }),
      ["last"],
    ],
    "waits for the clean-up of every branch of a handler": [
      (act) => ({
        payOut: (own) =>
          Promise.all([
            own.sleep("3m").then(() => act(own, "pay")),
            own.sleep("3m").catch(() => {
              const cleanUp = (shielded: Context) =>
                shielded.sleep("1m").then(() => act(shielded, "release"));
              return own.scope("clean-up", cleanUp, { shield: true });
            }),
          ]),
      }),
      ["release"],
    ],
  };
  for (const [title, [options, expected]] of Object.entries(cancels)) {
    test(`a cancellation after continueAsNew ${title}, and ends the next run`, async () => {
      const { account, effects } = accountOf(options);
      await using runtime = await openIn(mode, [account]);
      const run = await runtime.startWorkflow(account, {}, PAY_OUT);
      await runtime.sleep("2m");
      await run.cancel();
      await errorOf(run.waitForCompletion());
      expect(await run.describe()).toMatchObject({ runNumber: 2, status: "cancelled" });
      expect([...effects]).toEqual(expected);
    });
  }

  test("a signal after continueAsNew is handled while a handler sleeps, and one without a handler goes to the next run", async () => {
    const { account, effects } = accountOf();
    await using runtime = await openIn(mode, [account]);
    const run = await runtime.startWorkflow(account, {}, PAY_OUT);
    await runtime.sleep("2m");
    await run.signal("close", "closed");
    await run.signal("revoke");
    expect(await run.query("isRevoked")).toBe(true);
    expect(await run.describe()).toMatchObject({ runNumber: 1 });
    expect(await run.waitForCompletion()).toBe("closed");
    expect([...effects]).toEqual([]);
  });

  test("an update after continueAsNew is handled while a handler sleeps, and an input function shows it", async () => {
    const counter = defineWorkflow({ name: "counter", version: 1 }, async (ctx, count: number) => {
      if (ctx.runNumber > 1) return count;
      ctx.onUpdate("add", { handle: () => (count += 1) });
      ctx.onSignal("payOut", (own) => own.sleep("3m"));
      await ctx.sleep("1m");
      return ctx.continueAsNew(() => count);
    });
    await using runtime = await openIn(mode, [counter]);
    const run = await runtime.startWorkflow(counter, 0, PAY_OUT);
    await runtime.sleep("2m");
    expect(await run.update("add")).toBe(1);
    expect(await run.waitForCompletion()).toBe(1);
  });

  test("a signal that was set aside during a handler's step is handled when that handler sleeps", async () => {
    const { account, effects } = accountOf((act) => ({
      payOut: async (own, _outer, state) => {
        await slowStep(own);
        await own.sleep("1m");
        if (state.isRevoked !== true) await act(own, "pay");
      },
    }));
    await using runtime = await openIn(mode, [account]);
    const run = await runtime.startWorkflow(account, {}, PAY_OUT);
    await runtime.sleep("2m");
    await run.signal("revoke");
    await run.signal("close", "closed");
    expect(await run.waitForCompletion()).toBe("closed");
    expect([...effects]).toEqual([]);
  });

  test("a stream of sleeping handlers does not keep a run from continuing, and is handled once, in order", async () => {
    const busy = defineWorkflow({ name: "busy", version: 1 }, async (ctx, seen: number[]) => {
      ctx.onSignal<number>("note", async (own, note) => {
        seen.push(note);
        await own.sleep("25s");
      });
      await ctx.condition(() => seen.length === 60 || ctx.history.continueAsNewSuggested);
      return seen.length === 60 ? seen : ctx.continueAsNew(seen);
    });
    await using runtime = await openIn(mode, [busy], { historyEventsMax: 100 });
    const run = await runtime.startWorkflow(busy, []);
    const notes = Array.from({ length: 60 }, (_, at) => at);
    for (const note of notes) {
      await run.signal("note", note);
      await runtime.sleep("10s");
    }
    expect(await run.waitForCompletion()).toEqual(notes);
  });

  test("a query waits for the next run if a signal has been set aside for it", async () => {
    const { account } = accountOf(() => ({ payOut: slowStep }));
    await using runtime = await openIn(mode, [account]);
    const run = await runtime.startWorkflow(account, {}, PAY_OUT);
    await runtime.sleep("2m");
    expect(await run.query("isRevoked")).toBe(false);
    await runtime.sleep("58s");
    await run.signal("revoke");
    expect(await run.query("isRevoked")).toBe(true);
  });

  for (const form of ["function", "value"] as const) {
    test(`an assignment after continueAsNew with a ${form} is ${form === "value" ? "warned of" : "carried over"}`, async () => {
      const wallet = defineWorkflow(
        { name: "wallet", version: 1 },
        async (ctx, from: { balance: number }) => {
          if (ctx.runNumber > 1) return from.balance;
          const balance = await ctx.replicatedVar("balance", from.balance);
          ctx.onSignal("payOut", async (own) => {
            await own.sleep("3m");
            await balance.update((before) => before - 1);
            await balance.update((before) => before - 1);
          });
          await ctx.sleep("1m");
          // The run's own input does not block it, although the handler does not change that
          // object.
          const next = () => Object.assign(from, { balance: balance.value });
          return ctx.continueAsNew(form === "value" ? next() : next);
        },
      );
      const lines: LogLine[] = [];
      await using runtime = await openIn(mode, [wallet], { logger: recordingLogger(lines) });
      const left = await runtime.runWorkflow(wallet, { balance: 10 }, PAY_OUT);
      expect(left).toBe(form === "value" ? 10 : 8);
      if (mode.name === "M1" || mode.name === "M1 replay") {
        const warned = form === "value" ? [expect.stringContaining("variable was assigned")] : [];
        expect([...new Set(warnings(lines))]).toEqual(warned);
      }
    });
  }

  test("an input function that calls the context fails the run", async () => {
    const wrong = defineWorkflow({ name: "wrong", version: 1 }, async (ctx, _from: unknown) =>
      ctx.continueAsNew(() => ctx.sleep("1s")),
    );
    await using runtime = await openIn(mode, [wrong]);
    const { cause } = await errorOf(runtime.runWorkflow(wrong, 0));
    expect(cause).toMatchObject({ code: "ERR_CONTEXT_MISUSE" });
  });

  test("a query waits for a handler that is registered after the first variables", async () => {
    const wallet = defineWorkflow({ name: "wallet", version: 1 }, async (ctx, from: number) => {
      const first = ({ attempt }: { attempt: number }): number => {
        if (attempt === 1) throw new Error("busy");
        return from;
      };
      const balance = await ctx.replicatedVar("balance", first, { retry: { initialInterval: 20 } });
      ctx.onQuery("balance", () => balance.value);
      return ctx.continueAsNew(balance.value + (await ctx.waitForSignal<number>("add")));
    });
    await using runtime = await openIn(mode, [wallet]);
    const run = await runtime.startWorkflow(wallet, 0);
    for (const balance of [1, 2, 3]) {
      await run.signal("add", 1);
      expect(await run.query("balance")).toBe(balance);
    }
    expect(await errorOf(run.query("other"))).toMatchObject({ code: "ERR_HANDLER_NOT_FOUND" });
  });

  test("a query by id is answered after the input of the next run was refused", async () => {
    const positive = {
      "~standard": {
        version: 1,
        vendor: "test",
        validate: (value: unknown) =>
          Number(value) > 0 ? { value } : { issues: [{ message: "not positive" }] },
      },
    } as const;
    const down = defineWorkflow({ name: "down", version: 1, input: positive }, async (ctx, n) => {
      ctx.onQuery("n", () => n);
      return ctx.continueAsNew(0);
    });
    await using runtime = await openIn(mode, [down]);
    await errorOf(runtime.runWorkflow(down, 1, { workflowId: "a" }));
    expect(await runtime.getRun("a").query("n")).toBe(1);
  });

  test("a query by id is answered by the run before a deleted one", async () => {
    const twice = defineWorkflow({ name: "twice", version: 1 }, async (ctx) => {
      ctx.onQuery("n", () => ctx.runNumber);
      if (ctx.runNumber === 1) await ctx.continueAsNew();
    });
    await using runtime = await openIn(mode, [twice]);
    await runtime.runWorkflow(twice, undefined, { workflowId: "a" });
    await runtime.getRun("a", { runNumber: 2 }).delete();
    expect(await runtime.getRun("a").query("n")).toBe(1);
  });
});
