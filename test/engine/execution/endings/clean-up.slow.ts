/**
 * Goal: a run does not end while it owes clean-up, and what took effect in a saga is undone once,
 * after it happened. Method: steps that take virtual time and write to a ledger, on one node that
 * replays after every event.
 */
import { describe, expect, test, vi } from "vitest";
import type { StepContext, StepOptions } from "../../../../src/api/workflows/context.ts";
import { type AnyWorkflow, defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import type { Saga } from "../../../../src/api/workflows/saga.ts";
import { SagaFailedError, ScopeTimeoutError } from "../../../../src/errors/index.ts";
import { OWN_COMMAND_LEVELS } from "../../../../src/model/commands/command-levels.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";
import { type Context } from "../../../support/workflows.ts";
import { Harness, type LogLine, recordingLogger } from "../../support/harness.ts";

const ONCE = { retry: { maximumAttempts: 1 } };
const UNKNOWN = "the outcome of a step is unknown; it may have taken effect";

describe.each(["onEviction", "always"] as const)("with replay %s", (replay) => {
  /** The outside world of one test. */
  class World {
    readonly scheduler = new VirtualScheduler();
    readonly log: string[] = [];
    readonly lines: LogLine[] = [];
    workflows: AnyWorkflow[] = [];
    node!: Harness;

    /** Takes effect after `ms`, whatever its abort signal says. */
    effect(name: string, ms = 0): () => Promise<string> {
      return async () => {
        await new Promise<void>((resolve) => this.scheduler.setTimeout(resolve, ms));
        this.log.push(name);
        return name;
      };
    }

    /** Ends only when it is aborted. */
    abortable(name: string): (step: StepContext) => Promise<never> {
      return ({ abortSignal }) =>
        new Promise((_, reject) => {
          abortSignal.addEventListener("abort", () => {
            this.log.push(`aborted ${name}`);
            reject(abortSignal.reason);
          });
        });
    }

    do(saga: Saga, name: string, { ms = 0, undoMs = 0, ...options }: Timing = {}): Promise<string> {
      const compensate = async (): Promise<void> => {
        await this.effect(`undo ${name}`, undoMs)();
      };
      return saga.step(name, this.effect(name, ms), { ...options, compensate });
    }

    async fail(ctx: Pick<Context, "step" | "sleep">, afterMs = 0): Promise<never> {
      await ctx.sleep(afterMs);
      return ctx.step("fails", () => Promise.reject(new Error("no luck")), ONCE);
    }

    async start(body: (ctx: Context) => Promise<unknown>, others: AnyWorkflow[] = []) {
      const workflow = defineWorkflow({ name: "w", version: 1 }, async (ctx) => body(ctx));
      this.workflows = [workflow, ...others];
      await this.#open();
      await this.node.start(workflow, undefined, { workflowId: "w" });
    }

    get run() {
      return this.node.get(this.workflows[0] as AnyWorkflow, "w");
    }

    async cancelAfter(ms: number): Promise<void> {
      await this.node.advance(ms);
      await this.node.wait(this.run.cancel());
    }

    async crash(): Promise<void> {
      await this.node.crash();
      await this.#open(this.node);
    }

    /** Returns the status, and the ledger as it was when the run ended. */
    async end(): Promise<{ status: string; log: string[]; cause: unknown }> {
      const ended = this.run.waitForCompletion().then(
        () => undefined,
        (error: Error) => error.cause,
      );
      const cause = await this.node.wait(ended, 3_600_000);
      const log = [...this.log];
      const { status } = await this.node.wait(this.run.describe());
      expect(this.node.blocked).toEqual([]);
      return { status, log, cause };
    }

    get unknown(): unknown[] {
      const lines = this.lines.filter(({ message }) => message === UNKNOWN);
      return lines.map(({ fields }) => fields["step"]);
    }

    async #open(before?: Harness): Promise<void> {
      const { workflows, scheduler } = this;
      const logger = recordingLogger(this.lines);
      const disk = before === undefined ? {} : { disk: before.disk };
      this.node = await Harness.open({
        workflows,
        scheduler,
        logger,
        settings: { replay },
        ...disk,
      });
    }
  }

  type Timing = StepOptions & { ms?: number; undoMs?: number };

  describe("a shield that is open in a branch of a saga", () => {
    const SHIELD = { shield: true };

    test.each(["cancelled", "failed"])("holds when the saga is %s", async (status) => {
      const world = new World();
      await world.start((ctx) =>
        ctx.saga("order", async (saga) => {
          await world.do(saga, "charge");
          const cleanUp = async (shielded: Saga): Promise<void> => {
            await shielded.step("unmount", world.effect("unmount", 400));
            await shielded.saga("inner", (inner) => world.do(inner, "release", { ms: 400 }));
          };
          const other = status === "failed" ? world.fail(saga, 100) : saga.sleep("1h");
          await Promise.all([saga.scope("clean-up", cleanUp, SHIELD), other]);
        }),
      );
      if (status === "cancelled") await world.cancelAfter(100);
      const log = ["charge", "unmount", "release", "undo release", "undo charge"];
      expect(await world.end()).toMatchObject({ status, log });
    });

    test("does not keep it from compensating while it sleeps, and starts no step afterwards", async () => {
      const world = new World();
      await world.start((ctx) =>
        ctx.saga("order", async (saga) => {
          await world.do(saga, "charge", { undoMs: 5000 });
          const loop = async (shielded: Saga): Promise<void> => {
            for (;;) {
              await shielded.step("renew", world.effect("renew", 400));
              await shielded.sleep("1s");
            }
          };
          await Promise.all([saga.scope("lease", loop, SHIELD), saga.sleep("1h")]);
        }),
      );
      await world.cancelAfter(100);
      const log = ["charge", "renew", "undo charge"];
      expect(await world.end()).toMatchObject({ status: "cancelled", log });
    });
  });

  test("a failed saga that no code could catch fails a run that ends without its handlers", async () => {
    const world = new World();
    await world.start(async (ctx) => {
      ctx.onSignal("wait", async (own) => void (await own.waitForSignal("never")));
      const lost = ctx.saga("order", async (saga) => {
        saga.addCompensation("refund", () => Promise.reject(new Error("no refund")), ONCE);
        await world.fail(saga, 200);
      });
      await Promise.race([lost, ctx.sleep(100)]);
      await ctx.sleep(500);
    });
    for (let sent = 0; sent < 2; sent += 1) {
      await world.node.wait(world.run.signal("wait"));
      await world.node.advance(1000);
    }
    const cause = expect.any(SagaFailedError);
    expect(await world.end()).toMatchObject({ status: "failed", cause });
  });

  test("a map that a cancelled function returns causes no warning", async () => {
    const world = new World();
    await world.start(async (ctx) => {
      await ctx.sleep("1h").catch(() => {});
      return ctx.map("items", [1], (item) => item.sleep("1s"));
    });
    await world.cancelAfter(100);
    expect(await world.end()).toMatchObject({ status: "cancelled" });
    expect(world.lines.filter(({ level }) => level === "warn")).toEqual([]);
  });

  test("under rules 6, a message is left to the next run if continueAsNew may have got a copy of the state", async () => {
    using _ = vi.spyOn(OWN_COMMAND_LEVELS, "rulesAt").mockReturnValue(6);
    const world = new World();
    await world.start(async (ctx) => {
      let total = 0;
      ctx.onSignal("add", async (own) => {
        total += 1;
        world.log.push(`run ${ctx.runNumber}`);
        await own.sleep("1s");
      });
      await ctx.condition(() => total > 0);
      if (ctx.runNumber === 1) await ctx.continueAsNew({ total } as never);
    });
    for (let sent = 0; sent < 2; sent += 1) await world.node.wait(world.run.signal("add"));
    await world.node.advance(5000);
    expect(new Set(world.log)).toEqual(new Set(["run 1", "run 2"]));
  });

  describe("a saga that is cancelled with an attempt in flight", () => {
    const ways: Record<string, (world: World, saga: Saga) => Promise<unknown>> = {
      compensate: (world, saga) => world.do(saga, "charge", { ms: 400 }),
      "addCompensation before the step": async (world, saga) => {
        saga.addCompensation("undo", async () => void (await world.effect("undo charge")()));
        await saga.step("charge", world.effect("charge", 400));
      },
      "addCompensation after the step": async (world, saga) => {
        await saga.step("charge", world.effect("charge", 400));
        saga.addCompensation("undo", async () => void (await world.effect("undo charge")()));
      },
    };

    test.each(Object.entries(ways))("undoes it after it succeeds, with %s", async (_, charge) => {
      const world = new World();
      await world.start((ctx) => ctx.saga("order", (saga) => charge(world, saga)));
      await world.cancelAfter(100);
      expect(await world.end()).toMatchObject({
        status: "cancelled",
        log: ["charge", "undo charge"],
      });
    });

    test.each(["around", "inside"])("undoes it when a scope %s it times out", async (where) => {
      const world = new World();
      const timed = { timeout: 100 };
      const charge = (saga: Saga) => world.do(saga, "charge", { ms: 400 });
      await world.start((ctx) =>
        where === "around"
          ? ctx.scope("pay", (scope) => scope.saga("order", charge), timed)
          : ctx.saga("order", (saga) => saga.scope("pay", charge, timed)),
      );
      const { log, cause } = await world.end();
      expect(log).toEqual(["charge", "undo charge"]);
      expect(cause).toBeInstanceOf(ScopeTimeoutError);
    });

    test('aborts it with cancellation "try", and names it instead of undoing it when it throws', async () => {
      const world = new World();
      await world.start((ctx) =>
        ctx.saga("order", async (saga) => {
          await world.do(saga, "reserve");
          const compensate = (): void => void world.log.push("undo charge");
          await saga.step("charge", world.abortable("charge"), { compensate, cancellation: "try" });
        }),
      );
      await world.cancelAfter(100);
      const log = ["reserve", "aborted charge", "undo reserve"];
      expect(await world.end()).toMatchObject({ status: "cancelled", log });
      expect(world.unknown).toEqual(["charge"]);
    });

    test.each([
      [undefined, 30_000],
      [120_000, 120_000],
    ])("with timeout %s gives up after %d ms, and names the step", async (timeout, waitMs) => {
      const world = new World();
      await world.start((ctx) =>
        ctx.saga("order", async (saga) => {
          await world.do(saga, "reserve");
          await world.do(saga, "charge", { ms: 7_200_000, timeout });
        }),
      );
      await world.cancelAfter(100);
      await world.node.advance(waitMs - 200);
      expect(world.log).toEqual(["reserve"]);
      await world.node.advance(400);
      expect(world.log).toEqual(["reserve", "undo reserve"]);
      expect(world.unknown).toEqual(["charge"]);
    });

    test("repeats it with the same key after a crash, to learn what to undo", async () => {
      const world = new World();
      const keys: string[] = [];
      const charge = ({ idempotencyKey }: StepContext): Promise<string> => {
        keys.push(idempotencyKey);
        return keys.length === 1 ? new Promise(() => {}) : world.effect("charge", 10)();
      };
      const compensate = (): void => void world.log.push("undo charge");
      await world.start((ctx) =>
        ctx.saga("order", (saga) => saga.step("charge", charge, { compensate })),
      );
      await world.cancelAfter(100);
      await world.crash();
      expect(await world.end()).toMatchObject({
        status: "cancelled",
        log: ["charge", "undo charge"],
      });
      expect(keys).toEqual([keys[0], keys[0]]);
    });

    test("does not take it for unstarted after a crash, if a pause had held it", async () => {
      const world = new World();
      const charge = (step: StepContext): Promise<string> => {
        // Nothing that is proposed from here on survives the crash.
        if (step.attempt === 1) world.node.log.commitsAtOnce = false;
        world.log.push("charge");
        return step.attempt === 1 ? new Promise(() => {}) : Promise.resolve("charge");
      };
      const compensate = (): void => void world.log.push("undo charge");
      await world.start((ctx) =>
        ctx.saga("order", async (saga) => {
          await saga.step("check", world.effect("check", 100));
          await saga.step("charge", charge, { compensate });
        }),
      );
      await world.node.wait(world.run.pause());
      await world.cancelAfter(200);
      await world.node.advance(10);
      await world.crash();
      const { log } = await world.end();
      expect(log.includes("undo charge")).toBe(log.includes("charge"));
    });

    test("does not repeat it after a crash if it is atMostOnce, and names it", async () => {
      const world = new World();
      await world.start((ctx) =>
        ctx.saga("order", (saga) =>
          world.do(saga, "charge", { ms: 7_200_000, semantics: "atMostOnce" }),
        ),
      );
      await world.cancelAfter(100);
      await world.crash();
      expect(await world.end()).toMatchObject({ status: "cancelled", log: [] });
      expect(world.unknown).toEqual(["charge"]);
    });

    test('waits for it even with cancellation "try"', async () => {
      const world = new World();
      await world.start((ctx) =>
        ctx.saga("order", (saga) => world.do(saga, "charge", { ms: 400, cancellation: "try" })),
      );
      await world.cancelAfter(100);
      expect(await world.end()).toMatchObject({
        status: "cancelled",
        log: ["charge", "undo charge"],
      });
    });
  });

  describe('a plain step with cancellation "wait"', () => {
    const WAIT = { cancellation: "wait" } as const;

    test("resolves with the result of its attempt", async () => {
      const world = new World();
      await world.start((ctx) => ctx.step("charge", world.effect("charge", 400), WAIT));
      await world.cancelAfter(100);
      expect(await world.end()).toMatchObject({ status: "completed", log: ["charge"] });
    });

    test("ends at once in a retry delay", async () => {
      const world = new World();
      const retry = { initialInterval: "1d", maximumInterval: "1d" } as const;
      await world.start((ctx) =>
        ctx.step("charge", () => Promise.reject(new Error("busy")), { ...WAIT, retry }),
      );
      await world.cancelAfter(100);
      expect((await world.end()).status).toBe("cancelled");
      expect(world.scheduler.now()).toBeLessThan(1000);
      expect(world.unknown).toEqual([]);
    });
  });

  describe("a saga that fails", () => {
    /** Fails its first attempt. */
    const flaky = (world: World, name: string) => (step: StepContext) =>
      step.attempt === 1 ? Promise.reject(new Error("busy")) : world.effect(name)();
    const retry = { initialInterval: 1000 };

    test("retries a sibling only if that has a compensation", async () => {
      const world = new World();
      const compensate = (): void => void world.log.push("undo charge");
      await world.start((ctx) =>
        ctx.saga("order", (saga) =>
          Promise.all([
            saga.step("ship", flaky(world, "ship"), { retry }),
            saga.step("charge", flaky(world, "charge"), { retry, compensate }),
            world.fail(saga, 100),
          ]),
        ),
      );
      expect(await world.end()).toMatchObject({ status: "failed", log: ["charge", "undo charge"] });
    });

    test("lets a branch clean up whose next step is refused while a sibling still runs", async () => {
      const world = new World();
      const pack = async (saga: Saga): Promise<void> => {
        await saga.step("lock", world.effect("lock", 200));
        try {
          await saga.step("pack", world.effect("pack"));
        } finally {
          const unlock = (scope: Saga) => scope.step("unlock", world.effect("unlock"));
          await saga.scope("tidy", unlock, { shield: true });
        }
      };
      await world.start((ctx) =>
        ctx.saga("order", (saga) =>
          Promise.all([world.do(saga, "charge", { ms: 500 }), pack(saga), world.fail(saga, 100)]),
        ),
      );
      expect((await world.end()).log).toEqual(["lock", "unlock", "charge", "undo charge"]);
    });

    test("waits for the clean-up of its children, and starts no new one", async () => {
      const world = new World();
      const child = defineWorkflow({ name: "child", version: 1 }, async (ctx, name: string) =>
        ctx.saga("part", async (saga) => {
          await world.do(saga, name, { undoMs: 500 });
          await saga.sleep("1d");
        }),
      );
      await world.start(
        (ctx) =>
          ctx.saga("order", async (saga) => {
            await world.do(saga, "reserve");
            const late = saga.sleep(200).then(() => saga.runChild(child, "late"));
            const slow = world.do(saga, "charge", { ms: 400 });
            await Promise.all([saga.runChild(child, "book"), late, slow, world.fail(saga, 100)]);
          }),
        [child],
      );
      const log = ["reserve", "book", "charge", "undo book", "undo charge", "undo reserve"];
      expect(await world.end()).toMatchObject({ status: "failed", log });
    });

    test("undoes a step that succeeded after its inner saga had completed", async () => {
      const world = new World();
      await world.start((ctx) =>
        ctx.saga("order", async (saga) => {
          await saga.saga("pay", (pay) =>
            Promise.race([world.do(pay, "charge", { ms: 400 }), pay.sleep(100)]),
          );
          await world.fail(saga, 1000);
        }),
      );
      expect((await world.end()).log).toEqual(["charge", "undo charge"]);
    });

    test("reports a compensation of an inner saga that failed meanwhile", async () => {
      const world = new World();
      const compensate = () => Promise.reject(new Error("no refund"));
      await world.start((ctx) =>
        ctx.saga("order", (saga) =>
          Promise.all([
            saga.saga("pay", async (pay) => {
              await pay.step("charge", world.effect("charge"), { ...ONCE, compensate });
              await pay.sleep("1d");
            }),
            world.fail(saga, 100),
          ]),
        ),
      );
      const { cause } = await world.end();
      expect(cause).toBeInstanceOf(SagaFailedError);
      expect((cause as Error).message).toContain("no refund");
    });
  });

  describe("a run ends after", () => {
    const booking = (world: World, ctx: Context, undoMs: number) =>
      ctx.saga("booking", async (saga) => {
        await world.do(saga, `book ${undoMs}`, { undoMs });
        await saga.sleep("1d");
      });
    const undone = (log: string[]) => log.filter((line) => line.startsWith("undo"));
    const ALL = ["undo book 10", "undo book 200", "undo book 900"];

    test("the sagas of all items of a cancelled map", async () => {
      const world = new World();
      await world.start((ctx) =>
        ctx.map("each", [900, 10, 200], (item, ms) => booking(world, item, ms)),
      );
      await world.cancelAfter(100);
      const { status, log } = await world.end();
      expect([status, undone(log)]).toEqual(["cancelled", ALL]);
    });

    test("all its cancelled children", async () => {
      const world = new World();
      const child = defineWorkflow({ name: "child", version: 1 }, async (ctx, ms: number) =>
        booking(world, ctx as Context, ms),
      );
      await world.start(
        (ctx) => Promise.all([900, 10, 200].map((ms) => ctx.runChild(child, ms))),
        [child],
      );
      await world.cancelAfter(100);
      const { status, log } = await world.end();
      expect([status, undone(log)]).toEqual(["cancelled", ALL]);
    });

    test("the shielded clean-up of all items of a cancelled map", async () => {
      const world = new World();
      await world.start((ctx) =>
        ctx.map("each", [900, 10, 200], async (item, ms) => {
          try {
            await item.sleep("1d");
          } finally {
            const release = async (shielded: Context): Promise<void> => {
              await shielded.sleep(ms);
              await shielded.step("release", world.effect(`undo book ${ms}`));
            };
            await item.scope("clean-up", release, { shield: true });
          }
        }),
      );
      await world.cancelAfter(100);
      expect(await world.end()).toMatchObject({ status: "cancelled", log: ALL });
    });

    test("the steps of a shielded scope, but not after a shielded loop that sleeps", async () => {
      const world = new World();
      const transfer = async (scope: Context): Promise<void> => {
        await scope.step("debit", world.effect("debit", 400));
        await scope.step("credit", world.effect("credit", 400));
      };
      const renew = async (scope: Context): Promise<void> => {
        for (;;) await scope.sleep(300);
      };
      await world.start((ctx) =>
        Promise.all([
          ctx.scope("transfer", transfer, { shield: true }),
          ctx.scope("renew", renew, { shield: true }),
          ctx.sleep("1d"),
        ]),
      );
      await world.cancelAfter(100);
      expect(await world.end()).toMatchObject({ status: "cancelled", log: ["debit", "credit"] });
    });

    test("a saga that lost a race is undone", async () => {
      const world = new World();
      await world.start((ctx) => Promise.race([booking(world, ctx, 10), ctx.sleep(100)]));
      expect(await world.end()).toMatchObject({
        status: "completed",
        log: ["book 10", "undo book 10"],
      });
    });

    test("an open saga that waits on the outer context is undone", async () => {
      const world = new World();
      await world.start((ctx) => {
        const waiting = ctx.saga("booking", async (saga) => {
          await world.do(saga, "book");
          await ctx.waitForSignal("never");
        });
        return Promise.all([waiting, world.fail(ctx, 100)]);
      });
      expect(await world.end()).toMatchObject({ status: "failed", log: ["book", "undo book"] });
    });

    test("its sagas when a handler throws, and nothing else runs meanwhile", async () => {
      const world = new World();
      await world.start(async (ctx) => {
        ctx.onSignal("bad", () => Promise.reject(new Error("bad payload")));
        void ctx.sleep(200).then(() => ctx.step("ship", world.effect("ship")));
        for (;;) await booking(world, ctx, 900).catch(() => {});
      });
      await world.node.advance(100);
      await world.node.wait(world.run.signal("bad"));
      const { status, log, cause } = await world.end();
      expect([status, log]).toEqual(["failed", ["book 900", "undo book 900"]]);
      expect((cause as Error).message).toBe("bad payload");
    });

    test("the saga of a late handler that waits for a signal in vain is undone", async () => {
      const world = new World();
      await world.start(async (ctx) => {
        ctx.onSignal("tip", (scope) =>
          scope.saga("tip", async (saga) => {
            await world.do(saga, "tip");
            await saga.waitForSignal("confirmed");
          }),
        );
        await Promise.race([booking(world, ctx, 900), ctx.sleep(100)]);
      });
      await world.node.advance(300);
      await world.node.wait(world.run.signal("tip"));
      const log = ["book 900", "tip", "undo book 900", "undo tip"];
      expect(await world.end()).toMatchObject({ status: "completed", log });
    });

    test("the saga of a handler that is called while it cleans up", async () => {
      const world = new World();
      await world.start(async (ctx) => {
        ctx.onSignal("tip", (scope) =>
          scope.saga("tip", async (saga) => void (await world.do(saga, "tip", { ms: 2000 }))),
        );
        await Promise.race([booking(world, ctx, 900), ctx.sleep(100)]);
      });
      await world.node.advance(300);
      await world.node.wait(world.run.signal("tip"));
      const log = ["book 900", "undo book 900", "tip"];
      expect(await world.end()).toMatchObject({ status: "completed", log });
    });
  });

  describe("a compensation that fails where nothing can catch it fails the run", () => {
    const booking = (ctx: Context, undoMs: number) =>
      ctx.saga("booking", async (saga) => {
        const compensate = (): void => {
          if (undoMs > 0) throw new Error("no refund");
        };
        const retry = { maximumAttempts: 2, initialInterval: 500 };
        await saga.step("book", () => {}, { retry, compensate });
        await saga.sleep("1d");
      });
    const linger = (ctx: Context) => async (error: unknown) => {
      await ctx.scope("late", (scope) => scope.sleep("1m"), { shield: true });
      throw error;
    };

    test.each<[string, (ctx: Context) => Promise<unknown>]>([
      ["after the function has ended", (ctx) => ctx.map("each", [0, 1], booking)],
      ["in a map that has rejected", (ctx) => ctx.map("each", [0, 1], booking).catch(linger(ctx))],
      [
        "in a scope that has lost a race",
        async (ctx) => {
          const inner = ctx.scope("inner", (scope) => booking(scope, 1));
          await Promise.race([inner, ctx.sleep(50)]);
          await ctx.sleep("1d").catch(linger(ctx));
        },
      ],
      [
        "in a Promise.all that has rejected",
        (ctx) => Promise.all([booking(ctx, 0), booking(ctx, 1)]).catch(linger(ctx)),
      ],
    ])("%s", async (_, body) => {
      const world = new World();
      await world.start(body);
      await world.cancelAfter(100);
      const { status, cause } = await world.end();
      expect(status).toBe("failed");
      expect(cause).toBeInstanceOf(SagaFailedError);
    });

    test.each([
      { where: "the function", status: "failed" },
      { where: "a handler that catches it", status: "completed" },
    ])("while a handler outlasts the function, in $where: $status", async ({ where, status }) => {
      const world = new World();
      const book = async (ctx: Context): Promise<void> => {
        await ctx.scope("booking", (scope) => booking(scope, 1), { timeout: 200 });
      };
      await world.start(async (ctx) => {
        const isOwn = where === "the function";
        ctx.onSignal("note", async (handler) => {
          await (isOwn ? handler.sleep("1m") : book(handler).catch(() => {}));
        });
        await Promise.race([ctx.sleep(100), ...(isOwn ? [book(ctx)] : [])]);
      });
      await world.node.wait(world.run.signal("note"));
      expect((await world.end()).status).toBe(status);
    });

    test("but not where the function catches it", async () => {
      const world = new World();
      await world.start((ctx) => Promise.allSettled([booking(ctx, 0), booking(ctx, 1)]));
      await world.cancelAfter(100);
      expect((await world.end()).status).toBe("completed");
      const errors = world.lines.filter(({ level }) => level === "error");
      expect(errors).toMatchObject([
        {
          message: "a compensation failed; its saga is not undone",
          fields: { key: "booking#1/undo#0/step:book#0" },
        },
      ]);
    });
  });

  test("a saga waits for shielded clean-up that assigns a variable first", async () => {
    const world = new World();
    await world.start(async (ctx) => {
      const status = await ctx.replicatedVar("status", "open");
      const release = async (scope: Pick<Context, "step">): Promise<void> => {
        await status.set("releasing");
        await scope.step("release", world.effect("release", 50));
      };
      await ctx.saga("order", async (saga) => {
        await world.do(saga, "charge");
        const held = saga.sleep("1d").catch(() => saga.scope("tidy", release, { shield: true }));
        await Promise.all([saga.sleep("1d"), held]);
      });
    });
    await world.cancelAfter(100);
    expect((await world.end()).log).toEqual(["charge", "release", "undo charge"]);
  });

  describe("a saga waits for the clean-up of a branch that", () => {
    type Wait = (saga: Saga, status: { set(value: string): Promise<unknown> }) => Promise<unknown>;

    test.each<[string, Wait]>([
      ["asks for a marker", (saga) => saga.patched("new")],
      ["assigns a variable", (_, status) => status.set("shipping")],
      ["assigns twice", (_, status) => status.set("packing").then(() => status.set("shipping"))],
      [
        "assigns a variable when it is cancelled",
        (saga, status) => saga.sleep("1d").catch(() => status.set("releasing")),
      ],
    ])("%s", async (_, wait) => {
      const world = new World();
      await world.start(async (ctx) => {
        const status = await ctx.replicatedVar("status", "open");
        const ship = async (saga: Saga, name: string): Promise<void> => {
          try {
            await (name === "unlock" ? ship(saga, "release") : wait(saga, status));
            await saga.step("ship", world.effect("ship"));
          } finally {
            if (name === "unlock") await status.set("unlocking");
            await saga.scope(name, (scope) => scope.step(name, world.effect(name, 50)), {
              shield: true,
            });
          }
        };
        await ctx.saga("order", async (saga) => {
          await world.do(saga, "charge");
          await Promise.all([ship(saga, "unlock"), Promise.reject(new Error("no address"))]);
        });
      });
      expect((await world.end()).log).toEqual(["charge", "release", "unlock", "undo charge"]);
    });
  });

  test("a saga compensates although the code around it keeps assigning a variable", async () => {
    const world = new World();
    await world.start(async (ctx) => {
      const count = await ctx.replicatedVar("count", 0);
      const counting = async (): Promise<void> => {
        while (count.value < 50) await count.update((value) => value + 1);
        await ctx.step("count", world.effect("counted"));
      };
      let counted: Promise<void> | undefined;
      const order = ctx.saga("order", async (saga) => {
        await world.do(saga, "charge");
        counted = counting();
        throw new Error("no address");
      });
      await order.catch(() => counted);
    });
    expect((await world.end()).log).toEqual(["charge", "undo charge", "counted"]);
  });

  test("a warning names a saga's step whose last attempt timed out", async () => {
    const world = new World();
    const options = { ...ONCE, timeout: 100 };
    await world.start((ctx) =>
      ctx.saga("order", (saga) => saga.step("charge", world.effect("charge", 400), options)),
    );
    expect((await world.end()).status).toBe("failed");
    expect(world.unknown).toEqual(["charge"]);
  });
});
