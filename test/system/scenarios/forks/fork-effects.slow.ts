/**
 * Goal: a default fork repeats no effect that stands and relies on none that was undone. Method:
 * steps write to a ledger; one node and three, in every mode.
 */
import {
  type AnyWorkflow,
  defineGraph,
  defineWorkflow,
  type StepContext,
  type WorkflowContext,
} from "raftwork";
import { expect } from "vitest";
import { z } from "zod";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, MODES, type Mode, openIn, type ScenarioRuntime } from "../support/modes.ts";

const ONCE = { retry: { maximumAttempts: 1 } } as const;

/** Effects, counted by idempotency key. A step whose name is in `broken` throws. */
class Ledger {
  readonly broken: Set<string>;
  readonly #effects = new Map<string, string>();

  constructor(...broken: string[]) {
    this.broken = new Set(broken);
  }

  get text(): string {
    return [...this.#effects.values()].join(" ");
  }

  write(what: string, { idempotencyKey }: StepContext): void {
    if (this.broken.has(what)) throw new Error(`${what} is broken`);
    this.#effects.set(idempotencyKey, what);
  }

  step(what: string): (step: StepContext) => string {
    return (step) => {
      this.write(what, step);
      return what;
    };
  }

  undo(what: string): (result: unknown, step: StepContext) => void {
    return (_result, step) => this.write(what, step);
  }
}

function flow(fn: (ctx: WorkflowContext) => Promise<unknown>, name = "w"): AnyWorkflow {
  return defineWorkflow({ name, version: 1 }, async (ctx) => fn(ctx));
}

/** Opens a runtime and starts the first workflow as "w". */
async function started(mode: Mode, ...workflows: AnyWorkflow[]): Promise<ScenarioRuntime> {
  const runtime = await openIn(mode, workflows);
  await runtime.startWorkflow("w", undefined, { workflowId: "w" });
  return runtime;
}

/** Waits for the run to fail, mends all steps, and returns the result of its fork. */
async function repaired(
  runtime: ScenarioRuntime,
  ledger: Ledger,
  options?: { children: "resume" },
): Promise<unknown> {
  await errorOf(runtime.getRun("w").waitForCompletion());
  ledger.broken.clear();
  const fork = await runtime.getRun("w").fork(options);
  await runtime.restart();
  return fork.waitForCompletion();
}

/** Waits for the run to fail, and expects that only a fork with `from` is accepted. */
async function expectRefusal(runtime: ScenarioRuntime, reason: RegExp): Promise<void> {
  await errorOf(runtime.getRun("w").waitForCompletion());
  expect(await errorOf(runtime.getRun("w").fork())).toMatchObject({
    code: "ERR_FORK_REFUSED",
    message: expect.stringMatching(reason),
  });
  await (await runtime.getRun("w").fork({ from: 0 })).terminate();
}

function order(
  ctx: WorkflowContext,
  ledger: Ledger,
  beforeShipping?: (saga: WorkflowContext) => unknown,
): Promise<unknown> {
  return ctx.saga("order", async (saga) => {
    await saga.step("check", ledger.step("check"));
    await saga.step("charge", ledger.step("charge"), {
      ...ONCE,
      compensate: ledger.undo("refund"),
    });
    await saga.step("mail", ledger.step("mail"));
    await beforeShipping?.(saga);
    return saga.step("ship", ledger.step("ship"), ONCE);
  });
}

const REPAIRED = "check charge mail refund charge ship";

describeModes(MODES, (mode, test) => {
  test("fork: charges a refunded order again, and keeps what was not undone", async () => {
    const ledger = new Ledger("ship");
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger)),
    );
    await errorOf(runtime.getRun("w").waitForCompletion());
    await runtime.getRun("w").fork();
    expect(await repaired(runtime, ledger)).toBe("ship");
    expect(ledger.text).toBe("check charge mail refund charge refund charge ship");
  });

  test("fork: charges a cancelled order again", async () => {
    const ledger = new Ledger();
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger, (saga) => saga.sleep("1h"))),
    );
    await runtime.sleep("1m");
    await runtime.getRun("w").cancel();
    await repaired(runtime, ledger);
    expect(ledger.text).toBe(REPAIRED);
  });

  test("fork: charges again after the saga's own code threw", async () => {
    const ledger = new Ledger("code");
    const check = (): void => {
      if (ledger.broken.has("code")) throw new Error("a bug");
    };
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger, check)),
    );
    await repaired(runtime, ledger);
    expect(ledger.text).toBe(REPAIRED);
  });

  test("fork: charges again after the function replaced the saga's error", async () => {
    const ledger = new Ledger("ship");
    const replace = (): never => {
      throw new Error("no order");
    };
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger).catch(replace)),
    );
    await repaired(runtime, ledger);
    expect(ledger.text).toBe(REPAIRED);
  });

  test("fork: charges again after a scope around the saga timed out", async () => {
    const ledger = new Ledger();
    const wait = (saga: WorkflowContext): Promise<unknown> => saga.waitForSignal("go");
    await using runtime = await started(
      mode,
      flow((ctx) => ctx.scope("day", (day) => order(day, ledger, wait), { timeout: "1d" })),
    );
    await errorOf(runtime.getRun("w").waitForCompletion());
    const fork = await runtime.getRun("w").fork();
    await fork.signal("go");
    await fork.waitForCompletion();
    expect(ledger.text).toBe(REPAIRED);
  });

  test("fork: a graph runs its undone nodes again, and no others", async () => {
    const ledger = new Ledger("ship");
    const node = (name: string, nextNodes: { nodeName: string }[]) => ({
      execute: (step: StepContext) => {
        ledger.write(name, step);
        return { nextNodes };
      },
      ...ONCE,
    });
    const graph = defineGraph({
      name: "w",
      version: 1,
      start: "charge",
      nodes: {
        charge: {
          ...node("charge", [{ nodeName: "mail" }]),
          compensate: (step) => ledger.write("refund", step),
        },
        mail: node("mail", [{ nodeName: "ship" }]),
        ship: node("ship", []),
      },
    });
    await using runtime = await openIn(mode, [graph]);
    await runtime.startWorkflow(graph, { initialState: {} }, { workflowId: "w" });
    await repaired(runtime, ledger);
    expect(ledger.text).toBe("charge mail refund charge ship");
  });

  test("fork: finishes a failed compensation, and the next fork starts the saga again", async () => {
    const ledger = new Ledger("ship", "refund");
    const workflow = flow((ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("hold", ledger.step("hold"), { compensate: ledger.undo("release") });
        await saga.step("charge", ledger.step("charge"), {
          ...ONCE,
          compensate: ledger.undo("refund"),
        });
        await saga.step("ship", ledger.step("ship"), ONCE);
      }),
    );
    await using runtime = await started(mode, workflow);
    expect(await errorOf(repaired(runtime, ledger))).toMatchObject({
      cause: { code: "ERR_STEP_FAILED" },
    });
    expect(ledger.text).toBe("hold charge release refund");
    await repaired(runtime, ledger);
    expect(ledger.text).toBe("hold charge release refund hold charge ship");
  });

  for (const next of ["ships", "returns", "unlocks"]) {
    test(`fork: while it finishes a compensation, a refunded saga beside it never ${next}`, async () => {
      const ledger = new Ledger("ship", "refund");
      const other = (ctx: WorkflowContext): Promise<void> =>
        ctx.saga("other", async (saga) => {
          const lock = { [Symbol.asyncDispose]: () => saga.step("unlock", () => {}) };
          await using _lock = next === "unlocks" ? lock : null;
          await saga.step("book", ledger.step("book"), { compensate: ledger.undo("unbook") });
          await saga.step("pack", () => runtime.sleep("10s"), { compensate: () => {} });
          if (next !== "returns") await saga.step("send", ledger.step("send"));
        });
      const workflow = flow((ctx) =>
        Promise.all([
          order(ctx, ledger, (saga) => saga.sleep("5s")),
          other(ctx).then(() => ctx.step("confirm", ledger.step("confirm"))),
        ]),
      );
      await using runtime = await openIn(mode, [workflow]);
      await runtime.startWorkflow("w", undefined, { workflowId: "w" });
      expect(await errorOf(repaired(runtime, ledger))).toMatchObject({
        cause: { code: "ERR_STEP_FAILED" },
      });
      expect(ledger.text).toMatch(/mail unbook refund$/);
      await repaired(runtime, ledger);
      expect(ledger.text).toMatch(/unbook refund (charge book|book charge) .*confirm/);
    });
  }

  test("fork: a saga that was undone and caught stays undone", async () => {
    const ledger = new Ledger("ship", "close");
    const workflow = flow((ctx) =>
      ctx.saga("day", async (day) => {
        await day.step("open", ledger.step("open"), { compensate: ledger.undo("shut") });
        await order(day, ledger).catch(() => day.step("apologize", ledger.step("apologize")));
        await day.step("close", ledger.step("close"), ONCE);
      }),
    );
    await using runtime = await started(mode, workflow);
    await repaired(runtime, ledger);
    expect(ledger.text).toBe("open check charge mail refund apologize shut open close");
  });

  test("fork: does not retry a compensation that the workflow has made up for", async () => {
    const ledger = new Ledger("ship", "refund", "mail");
    const workflow = flow(async (ctx) => {
      const order = ctx.saga("order", async (saga) => {
        const compensate = ledger.undo("refund");
        await saga.step("charge", ledger.step("charge"), { ...ONCE, compensate });
        await saga.step("ship", ledger.step("ship"), ONCE);
      });
      await order.catch(() => ctx.step("voucher", ledger.step("voucher")));
      await ctx.step("mail", ledger.step("mail"), ONCE);
    });
    await using runtime = await started(mode, workflow);
    await repaired(runtime, ledger);
    expect(ledger.text).toBe("charge voucher mail");
  });

  test("fork: an added compensation stands for a step, and is refused if it may be any of several", async () => {
    for (const steps of [["charge"], ["mail", "charge"]]) {
      const ledger = new Ledger("ship");
      const workflow = flow((ctx) =>
        ctx.saga("order", async (saga) => {
          saga.addCompensation("refund", (step) => ledger.write("refund", step));
          for (const name of [...steps, "ship"]) await saga.step(name, ledger.step(name), ONCE);
        }),
      );
      await using runtime = await started(mode, workflow);
      if (steps.length === 1) await repaired(runtime, ledger);
      else {
        const refusal = await errorOf(repaired(runtime, ledger));
        expect([refusal.code, refusal.message]).toEqual([
          "ERR_FORK_REFUSED",
          expect.stringContaining("`from`"),
        ]);
        await (
          await runtime.getRun("w").fork({ from: "order#0/step:charge#0" })
        ).waitForCompletion();
      }
      expect(ledger.text).toBe(`${steps.join(" ")} refund charge ship`);
    }
  });

  test("fork: keeps steps, signals to others and children that succeeded after the failure", async () => {
    const ledger = new Ledger("ada");
    const child = flow((ctx) => ctx.step("cleo", ledger.step("cleo")), "child");
    const audit = flow(async (ctx) => {
      ctx.onSignal("paid", (scoped) => scoped.step("audit", ledger.step("audit")).then(() => {}));
      await ctx.sleep("30d");
    }, "audit");
    const workflow = flow(async (ctx) => {
      const later = ctx.scope("later", async (scoped) => {
        await scoped.sleep("1m");
        const bob = await scoped.step("bob", ledger.step("bob"));
        const cleo = await scoped.startChild(child, undefined);
        const paid = [bob, await cleo.waitForCompletion()];
        await scoped.getRun("audit").signal("paid");
        await scoped.sleep("1m");
        return paid;
      });
      const ada = ctx.step("ada", ledger.step("ada"), ONCE);
      await Promise.allSettled([ada, later]);
      return [await ada, await later];
    });
    await using runtime = await started(mode, workflow, child, audit);
    await runtime.startWorkflow("audit", undefined, { workflowId: "audit" });
    expect(await repaired(runtime, ledger)).toEqual(["ada", ["bob", "cleo"]]);
    await runtime.sleep("1m");
    expect(ledger.text).toBe("bob cleo audit ada");
  });

  for (const name of ["booking", "refund"]) {
    test(`fork: only a compensation with a child's name stands for it: ${name}`, async () => {
      const ledger = new Ledger("ship");
      const child = flow((ctx) => ctx.step("book", ledger.step("book")), "booking");
      const trip = flow((ctx) =>
        ctx.saga("trip", async (saga) => {
          await saga.runChild(child, undefined);
          saga.addCompensation(name, (step) => ledger.write("unbook", step));
          await saga.step("ship", ledger.step("ship"), ONCE);
        }),
      );
      await using runtime = await started(mode, trip, child);
      if (name === "refund") return await expectRefusal(runtime, /what the compensations/);
      await repaired(runtime, ledger);
      expect(ledger.text).toBe("book unbook book ship");
    });
  }

  test("fork: with from, everything after that point runs again", async () => {
    const ledger = new Ledger("ship");
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger)),
    );
    await errorOf(runtime.getRun("w").waitForCompletion());
    ledger.broken.clear();
    await (await runtime.getRun("w").fork({ from: "order#0/step:charge#0" })).waitForCompletion();
    expect(ledger.text).toBe("check charge mail refund charge mail ship");
  });

  test("fork: is refused if it would drop a signal that a kept step followed", async () => {
    const ledger = new Ledger("ship");
    const handle = async (saga: WorkflowContext): Promise<void> => {
      await saga.waitForSignal("note");
      await saga.step("note", ledger.step("note"));
    };
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger, handle)),
    );
    await runtime.sleep("1m");
    await runtime.getRun("w").signal("note");
    await errorOf(runtime.getRun("w").waitForCompletion());
    expect(await errorOf(runtime.getRun("w").fork({ keepSignals: false }))).toMatchObject({
      code: "ERR_FORK_REFUSED",
    });
    await repaired(runtime, ledger);
    expect(ledger.text).toBe("check charge mail note refund charge ship");
  });

  test("fork: adopts a child that the run started after the fork point", async () => {
    const ledger = new Ledger("ship");
    const child = flow(async (ctx) => {
      await ctx.step("pack", ledger.step("pack"));
      await ctx.sleep("1h");
      return "packed";
    }, "child");
    const workflow = flow((ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("charge", ledger.step("charge"), { compensate: ledger.undo("refund") });
        const packing = await saga.startChild(child, undefined, {
          parentClosePolicy: "abandon",
          cancellation: "abandon",
        });
        await saga.sleep("1m");
        await saga.step("ship", ledger.step("ship"), ONCE);
        return packing.waitForCompletion();
      }),
    );
    await using runtime = await started(mode, workflow, child);
    expect(await repaired(runtime, ledger)).toBe("packed");
    expect(ledger.text).toBe("charge pack refund charge ship");
  });

  for (const children of ["restart", "resume"] as const) {
    test(`fork: ${children} of a failed child, its child, and a terminated sibling`, async () => {
      const ledger = new Ledger("ship");
      const resultOf = async (ctx: WorkflowContext, name: string): Promise<unknown> =>
        (await ctx.startChild(name, undefined)).waitForCompletion();
      const parcel = flow(async (ctx) => {
        await ctx.sleep("1m");
        await ctx.step("charge", ledger.step("charge"));
        return ctx.step("ship", ledger.step("ship"), ONCE);
      }, "parcel");
      const letter = flow(async (ctx) => {
        await ctx.step("stamp", ledger.step("stamp"));
        await ctx.sleep("1h");
        return ctx.step("post", ledger.step("post"));
      }, "letter");
      const middle = flow((ctx) => resultOf(ctx, "parcel"), "middle");
      const workflow = flow((ctx) =>
        Promise.all([resultOf(ctx, "middle"), resultOf(ctx, "letter")]),
      );
      await using runtime = await started(mode, workflow, middle, parcel, letter);
      const isResumed = children === "resume";
      await errorOf(runtime.getRun("w").waitForCompletion());
      // The first repair fails in the same way.
      if (isResumed) await runtime.getRun("w").fork({ children });
      expect(await repaired(runtime, ledger, isResumed ? { children } : undefined)).toEqual([
        "ship",
        "post",
      ]);
      expect(ledger.text).toBe(
        isResumed ? "stamp charge ship post" : "stamp charge stamp charge ship post",
      );
    });
  }

  test("fork: a link of the old run settles the promise, once", async () => {
    const links: string[] = [];
    const workflow = flow(async (ctx) => {
      const { id, value } = ctx.promise("approval");
      await ctx.step("ask", () => void links.push(id));
      return value;
    });
    await using runtime = await started(mode, workflow);
    await runtime.sleep("1m");
    const [link = ""] = links;
    await runtime.getRun("w").terminate();
    const first = runtime.getRun("w", { runNumber: 1 });
    await (await first.fork()).terminate();
    const fork = await runtime.getRun("w").fork();
    await runtime.resolvePromise(link, "yes");
    expect(await fork.waitForCompletion()).toBe("yes");
    for (const options of [{ from: "promise:approval#0" }, { from: 2, input: "other" }]) {
      const other = await fork.fork(options);
      expect(await errorOf(runtime.resolvePromise(link, "no"))).toMatchObject({
        code: "ERR_RUN_ENDED",
      });
      await other.terminate();
    }
  });

  for (const way of ["call", "workflow"])
    test(`fork: a link outlives its deleted run, with its schema, by ${way}`, async () => {
      const links: string[] = [];
      const workflow = flow(async (ctx) => {
        const { id, value } = ctx.promise("approval", { schema: z.string() });
        await ctx.step("ask", () => void links.push(id));
        return value;
      });
      const approver = defineWorkflow(
        { name: "approver", version: 1 },
        async (ctx, [id, value]: [string, unknown]) =>
          ctx.resolvePromise(id, value).catch((error: { code: string }) => error.code),
      );
      await using runtime = await started(mode, workflow, approver);
      const settle = (id: string, value: unknown): Promise<unknown> =>
        way === "workflow"
          ? runtime.runWorkflow(approver, [id, value])
          : runtime.resolvePromise(id, value).catch((error: { code: string }) => error.code);
      await runtime.sleep("1m");
      const [link = ""] = links;
      await runtime.getRun("w").terminate();
      await (await runtime.getRun("w").fork()).terminate();
      const fork = await runtime.getRun("w").fork();
      for (const runNumber of [1, 2]) await runtime.getRun("w", { runNumber }).delete();
      await runtime.restart();
      const forged = `rwp_${link[4] === "A" ? "B" : "A"}${link.slice(5)}`;
      expect(await settle(forged, "no")).toBe("ERR_PROMISE_NOT_FOUND");
      expect(await settle(link, 5)).toBe("ERR_VALIDATION_FAILED");
      expect(await settle(link, "yes")).toBeUndefined();
      expect(await fork.waitForCompletion()).toBe("yes");
    });

  test("fork: a link of a deleted run waits for the schema that must check it", async () => {
    const ledger = new Ledger("ship");
    const links: string[] = [];
    const workflow = flow((ctx) =>
      ctx.saga("order", async (saga) => {
        await saga.step("charge", ledger.step("charge"), { compensate: ledger.undo("refund") });
        await saga.sleep("1h");
        const { id, value } = saga.promise("approval", { schema: z.string() });
        await saga.step("ask", () => void links.push(id));
        await saga.step("ship", ledger.step("ship"), ONCE);
        return value;
      }),
    );
    await using runtime = await started(mode, workflow);
    await errorOf(runtime.getRun("w").waitForCompletion());
    ledger.broken.clear();
    const fork = await runtime.getRun("w").fork();
    await runtime.getRun("w", { runNumber: 1 }).delete();
    const [link = ""] = links;
    expect((await errorOf(runtime.resolvePromise(link, 5))).code).toBe("ERR_PROMISE_NOT_READY");
    await runtime.sleep("2h");
    await runtime.resolvePromise(link, "yes");
    expect(await fork.waitForCompletion()).toBe("yes");
  });

  test("fork: keeps a settlement that came after the fork point", async () => {
    const ledger = new Ledger("ship");
    const links: string[] = [];
    const approve = async (saga: WorkflowContext): Promise<void> => {
      const { id, value } = saga.promise("approval", { timeout: "1d" });
      await saga.step("ask", () => void links.push(id));
      if ((await value) !== "yes") throw new Error("not approved");
    };
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger, approve)),
    );
    await runtime.sleep("1m");
    await runtime.resolvePromise(links[0] ?? "", "yes");
    await repaired(runtime, ledger);
    expect(ledger.text).toBe(REPAIRED);
  });

  test("the compensation of a step that failed does not stand for another", async () => {
    const ledger = new Ledger("charge");
    await using runtime = await started(
      mode,
      flow((ctx) =>
        ctx.saga("order", async (saga) => {
          await saga.step("mail", ledger.step("mail"));
          saga.addCompensation("charge", ledger.step("void"));
          await saga.step("charge", ledger.step("charge"), ONCE);
        }),
      ),
    );
    await repaired(runtime, ledger);
    expect(ledger.text).toBe("mail void charge");
  });

  test("fork: a run is not repaired twice", async () => {
    const ledger = new Ledger("pay");
    await using runtime = await started(
      mode,
      flow((ctx) => ctx.step("pay", ledger.step("pay"), ONCE)),
    );
    const first = runtime.getRun("w", { runNumber: 1 });
    await errorOf(first.waitForCompletion());
    // A fork that had no effect does not stand in the way.
    const second = await first.fork();
    await errorOf(second.waitForCompletion());
    const third = await second.fork();
    await errorOf(third.waitForCompletion());
    ledger.broken.clear();
    await (await first.fork()).waitForCompletion();
    for (const run of [first, second, third])
      expect(await errorOf(run.fork())).toMatchObject({ code: "ERR_FORK_REFUSED" });
    expect(ledger.text).toBe("pay");
  });

  test("fork: of two at the same time, one starts", async () => {
    const ledger = new Ledger("pay");
    await using runtime = await started(
      mode,
      flow((ctx) => ctx.step("pay", ledger.step("pay"), ONCE)),
    );
    await errorOf(runtime.getRun("w").waitForCompletion());
    ledger.broken.clear();
    const first = runtime.getRun("w", { runNumber: 1 });
    await Promise.allSettled([first.fork(), first.fork()]);
    await runtime.sleep("1m");
    expect(ledger.text).toBe("pay");
  });

  for (const children of ["restart", "resume"] as const) {
    test(`fork: with ${children}, receives the result of a repaired child`, async () => {
      const ledger = new Ledger("ship");
      const parcel = flow(async (ctx) => {
        await ctx.step("charge", ledger.step("charge"));
        await ctx.step("ship", ledger.step("ship"), ONCE);
        await ctx.sleep("1h");
        return "delivered";
      }, "parcel");
      const parent = flow(async (ctx) =>
        (await ctx.startChild(parcel, undefined, { workflowId: "parcel" })).waitForCompletion(),
      );
      await using runtime = await started(mode, parent, parcel);
      await errorOf(runtime.getRun("w").waitForCompletion());
      ledger.broken.clear();
      await runtime.getRun("parcel").fork();
      const fork = await runtime.getRun("w").fork({ children });
      expect(await fork.waitForCompletion()).toBe("delivered");
      expect(ledger.text).toBe("charge ship");
    });
  }

  for (const wasPatched of [false, true]) {
    const branch = wasPatched ? "new" : "old";
    test(`fork: stays on the ${branch} branch of a patch that has paid`, async () => {
      const ledger = new Ledger("ship");
      const pay = async (saga: WorkflowContext): Promise<void> => {
        const isDeployed = wasPatched || ledger.broken.size === 0;
        const name = isDeployed && (await saga.patched("pay")) ? "new" : "old";
        await saga.step(name, ledger.step(name));
      };
      await using runtime = await started(
        mode,
        flow((ctx) => order(ctx, ledger, pay)),
      );
      await repaired(runtime, ledger);
      expect(ledger.text).toBe(`check charge mail ${branch} refund charge ship`);
    });
  }

  test("fork: takes the patch that mends the failed step", async () => {
    const ledger = new Ledger("ship");
    const mend = async (saga: WorkflowContext): Promise<void> => {
      if (ledger.broken.size === 0 && (await saga.patched("label")))
        await saga.step("label", ledger.step("label"));
    };
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger, mend)),
    );
    await repaired(runtime, ledger);
    expect(ledger.text).toBe("check charge mail refund charge label ship");
  });

  test("fork: is refused if a late signal would reverse a timeout", async () => {
    const ledger = new Ledger("ship");
    const decide = async (saga: WorkflowContext): Promise<void> => {
      const answer = await saga.waitForSignal("go", { timeout: "1m" });
      const name = answer === undefined ? "decline" : "pay";
      await saga.step(name, ledger.step(name));
      await saga.sleep("1h");
    };
    await using runtime = await started(
      mode,
      flow((ctx) => order(ctx, ledger, decide)),
    );
    await runtime.sleep("2m");
    await runtime.getRun("w").signal("go", true);
    await expectRefusal(runtime, /signal "go"/);
  });

  test("fork: is refused if an update would see another state", async () => {
    const ledger = new Ledger("ship");
    const workflow = flow((ctx) => {
      let balance = 0;
      ctx.onUpdate("withdraw", { handle: () => (balance -= 30) });
      return order(ctx, ledger, (saga) => {
        balance = 100;
        return saga.sleep("1h");
      });
    });
    await using runtime = await started(mode, workflow);
    await runtime.sleep("1m");
    expect(await runtime.getRun("w").update("withdraw")).toBe(70);
    await expectRefusal(runtime, /update "withdraw"/);
  });

  test("fork: does not apply an update that a cancellation has failed", async () => {
    const workflow = flow(async (ctx) => {
      const balance = await ctx.replicatedVar("balance", 100);
      ctx.onUpdate("withdraw", {
        handle: async (handler) => {
          await handler.sleep("1s");
          await balance.update((left) => left - 60);
        },
      });
      await ctx.sleep("1h").catch(async (error: unknown) => {
        await ctx.scope("close", (inner) => inner.sleep("1h"), { shield: true });
        throw error;
      });
      return balance.value;
    });
    await using runtime = await started(mode, workflow);
    await runtime.sleep("1m");
    await runtime.getRun("w").cancel();
    await errorOf(runtime.getRun("w").update("withdraw"));
    await runtime.sleep("2h");
    expect(await repaired(runtime, new Ledger())).toBe(100);
  });

  test("fork: is refused if a result could go to another call", async () => {
    const ledger = new Ledger("pay 1");
    const workflow = flow((ctx) =>
      ctx.saga("payouts", (saga) =>
        Promise.all(
          [1, 2].map(async (n) => {
            const reserve = (): Promise<void> => runtime.sleep(6000 / n);
            await saga.step(`reserve ${n}`, reserve, { compensate: () => {} });
            await saga.step("pay", ledger.step(`pay ${n}`), ONCE);
          }),
        ),
      ),
    );
    await using runtime = await openIn(mode, [workflow]);
    await runtime.startWorkflow("w", undefined, { workflowId: "w" });
    await expectRefusal(runtime, /step:pay#0/);
  });

  test("fork: is refused if retries have made parallel steps look sequential", async () => {
    const ledger = new Ledger("pay 2");
    const options = { retry: { initialInterval: "1m" }, compensate: () => {} } as const;
    const workflow = flow((ctx) =>
      ctx.saga("payouts", async (saga) => {
        const pay = async (n: number): Promise<void> => {
          const reserve = ({ attempt }: StepContext): void => {
            if (n === 2 && attempt < 3) throw new Error("busy");
          };
          await saga.step(`reserve ${n}`, reserve, options);
          await saga.step("pay", ledger.step(`pay ${n}`), ONCE);
        };
        await Promise.all([saga.sleep("1s").then(() => pay(1)), pay(2)]);
      }),
    );
    await using runtime = await started(mode, workflow);
    await expectRefusal(runtime, /step:pay#0/);
  });
});
