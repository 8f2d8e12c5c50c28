/**
 * Goal: a process has one runtime, however often its module is evaluated. Method: `evaluate` does
 * what such a module does.
 */
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  defineQueue,
  defineWorkflow,
  registerType,
  sharedRuntime,
  WorkflowRuntime,
} from "raftwork";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { errorOf } from "../../support/promises.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";

const KEY = Symbol.for("raftwork.sharedRuntime");
let folder: string;
let logs: LogLine[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "raftwork-shared-"));
  logs = [];
});

afterEach(async () => {
  await (await globalThis[KEY]?.opened?.runtime)?.close({ drain: 0 });
  delete globalThis[KEY];
  vi.unstubAllEnvs();
  await rm(folder, { recursive: true });
});

function evaluate(fn, { definition = {}, ...options } = {}) {
  const workflow = defineWorkflow({ name: "work", version: 1, ...definition }, fn);
  const own = { dataDir: join(folder, "data"), logger: recordingLogger(logs) };
  const getRuntime = sharedRuntime({ ...own, workflows: [workflow], ...options });
  const start = async (input?) => (await getRuntime()).startWorkflow(workflow, input);
  return {
    workflow,
    getRuntime,
    start,
    run: async (input?) => (await start(input)).waitForCompletion(),
  };
}

const warnings = () => logs.filter(({ level }) => level === "warn" || level === "error");
const returning = (text: string) => async () => text;
const waitsFor = (run, reason: string) =>
  expect.poll(async () => (await run.describe()).waitingFor, { timeout: 10_000 }).toBe(reason);

describe.each(["development", "production"])("in %s", (mode) => {
  beforeEach(() => void vi.stubEnv("NODE_ENV", mode));

  test("four evaluations share one runtime, which opens on first use and warns of nothing", async () => {
    const modules = ["a", "b", "c", "d"].map((text) => evaluate(returning(text)));
    expect(existsSync(join(folder, "data"))).toBe(false);
    expect(new Set(await Promise.all(modules.map((one) => one.getRuntime()))).size).toBe(1);
    const results = await Promise.all(modules.map((one) => one.run()));
    expect(results.join("")).toBe(mode === "production" ? "aaaa" : "dddd");
    expect(warnings()).toEqual([]);
  });

  test("an evaluation disturbs neither a running step nor the reader of its stream", async () => {
    const [started, rest] = [Promise.withResolvers<void>(), Promise.withResolvers<string>()];
    const write = vi.fn(async (step) => {
      await step.stream("text").write("one");
      started.resolve();
      await step.stream("text").write(await rest.promise);
    });
    const code = () => async (ctx) => ctx.step("write", write, { semantics: "atMostOnce" });
    const run = await evaluate(code()).start();
    const parts = Array.fromAsync(run.stream("text"));
    await started.promise;
    await evaluate(code()).getRuntime();
    rest.resolve("two");
    await run.waitForCompletion();
    expect((await parts).map(({ chunk }) => chunk)).toEqual(["one", "two"]);
    expect(write).toHaveBeenCalledOnce();
  });

  test("a workflow that only a later evaluation has is added", async () => {
    const first = evaluate(returning("first"));
    const other = evaluate(returning("other"), { definition: { name: "other" } });
    expect([await other.run(), await first.run()]).toEqual(["other", "first"]);
  });

  test("each bundle can pass its copy of a registered class, and the workflow gets its own", async () => {
    const bundle = () => {
      class Money {
        readonly #cents: number;
        constructor(cents: number) {
          this.#cents = cents;
        }
        static cents = (money: Money) => money.#cents;
      }
      registerType({
        name: `Money in ${mode}`,
        is: (value) => value instanceof Money,
        always: true,
        encode: Money.cents,
        decode: (cents) => new Money(cents),
      });
      const { run } = evaluate(
        async (ctx, price) =>
          Money.cents(price) + Money.cents(await ctx.step("fee", () => new Money(1))),
        { definition: { input: z.instanceof(Money) } },
      );
      return () => run(new Money(5));
    };
    const first = bundle();
    expect([await first(), await bundle()(), await first()]).toEqual([6, 6, 6]);
    // A page that is evaluated, and does not use the runtime.
    bundle();
    expect([await first(), warnings()]).toEqual([6, []]);
  });

  test("a module that loads after the close does not open it again", async () => {
    await (await evaluate(returning("a")).getRuntime()).close();
    expect((await errorOf(evaluate(returning("a")).run())).code).toBe("ERR_RUNTIME_CLOSED");
  });
});

describe("an edit", () => {
  const waiting = (first: string, result: string) => async (ctx) => {
    await ctx.step(first, () => 1);
    await ctx.waitForSignal("go");
    return ctx.step("last", () => result);
  };

  test("reaches a waiting run, and resumes one that the previous edit has blocked", async () => {
    const run = await evaluate(waiting("first", "old")).start();
    for await (const { type } of run.history({ follow: true })) if (type === "Checkpoint") break;
    await evaluate(waiting("renamed", "wrong")).getRuntime();
    await waitsFor(run, "blocked");
    await evaluate(waiting("first", "new")).getRuntime();
    await run.signal("go");
    expect(await run.waitForCompletion()).toBe("new");
  });

  test("reaches the next attempt of a failing step", async () => {
    const failed = Promise.withResolvers<void>();
    const retry = { initialInterval: "20ms", maximumAttempts: 100 };
    const code = (fn) => async (ctx) => ctx.step("call", fn, { retry });
    const run = await evaluate(
      code(() => {
        failed.resolve();
        throw new Error("a typo");
      }),
    ).start();
    await failed.promise;
    await evaluate(code(() => "mended")).getRuntime();
    expect(await run.waitForCompletion()).toBe("mended");
  });

  test("during a burst of runs, updates and clean-ups repeats and loses no step", async () => {
    const calls: string[] = [];
    const code = () => async (ctx, id) => {
      const step = (scope, name, options?) =>
        scope.step(name, () => void calls.push(`${id} ${name}`), options);
      ctx.onUpdate("poke", { handle: async (scope) => step(scope, "update") });
      try {
        for (const at of [1, 2, 3]) {
          await Promise.all([
            step(ctx, `a${at}`),
            step(ctx, `b${at}`, { semantics: "atMostOnce" }),
            ctx.sleep(1),
          ]);
          ctx.patched(`patch${at}`);
        }
        await ctx.waitForSignal("end");
      } finally {
        await ctx.scope("tidy", (scope) => step(scope, "tidy"), { shield: true });
      }
    };
    const { start } = evaluate(code());
    const open = new Set(Array.from({ length: 20 }, (_, id) => id));
    const all = Promise.all(
      [...open].map(async (id) => {
        const run = await start(id);
        await run.update("poke");
        await run.signal("end");
        await run.waitForCompletion();
        open.delete(id);
      }),
    );
    for (let edits = 0; open.size > 0 && edits < 300; edits += 1)
      await (await evaluate(code()).getRuntime()).countRuns();
    await all;
    expect([calls.length, new Set(calls).size]).toEqual([160, 160]);
  });

  test("is not undone by an older evaluation that is first used later", async () => {
    const older = evaluate(returning("old"));
    await evaluate(returning("new")).getRuntime();
    expect(await older.run()).toBe("new");
  });

  test("of a queue's limit admits the runs that wait", async () => {
    const limited = (concurrency: number) =>
      evaluate(waiting("first", ""), {
        definition: { queue: defineQueue({ name: "jobs", concurrency }) },
      });
    await limited(1).start();
    const second = await limited(1).start();
    await waitsFor(second, "queue");
    await limited(2).getRuntime();
    await waitsFor(second, "operation");
  });

  test("in Next.js warns if it does not say which copy of a class its workflows use", async () => {
    vi.stubEnv("NEXT_RUNTIME", "nodejs");
    for (const _bundle of ["route", "page"]) {
      registerType({ name: "Price", is: () => false, encode: String, decode: String });
      await evaluate(returning("")).getRuntime();
    }
    expect(JSON.stringify(warnings())).not.toContain("Price");
    await evaluate(returning("")).getRuntime();
    expect(JSON.stringify(warnings())).toContain("Price");
  });

  test("with a mistake is rejected, and leaves the workflows as they are", async () => {
    const good = evaluate(returning("good"));
    await good.getRuntime();
    const { workflow } = evaluate(returning("bad"));
    const twice = evaluate(returning(""), { workflows: [workflow, workflow] });
    expect((await errorOf(twice.getRuntime())).code).toBe("ERR_WORKFLOW_ALREADY_REGISTERED");
    expect(await good.run()).toBe("good");
  });

  test("of another option asks for a restart, and another directory is refused", async () => {
    await evaluate(returning(""), { retention: { runs: 5000 } }).getRuntime();
    await evaluate(returning(""), { retention: { runs: 6000 } }).getRuntime();
    expect(warnings()).toMatchObject([{ fields: { options: ["retention"] } }]);
    const other = evaluate(returning(""), { dataDir: join(folder, "other") });
    await expect(other.getRuntime()).rejects.toMatchObject({ field: "dataDir" });
  });
});

test("during `next build` it rejects, and does not ask for the options", async () => {
  vi.stubEnv("NEXT_PHASE", "phase-production-build");
  const options = vi.fn();
  await expect(sharedRuntime(options)()).rejects.toThrow(/connection\(\).*next build/);
  expect(options).not.toHaveBeenCalled();
});

test("after a failure to open, the next call tries again", async () => {
  const other = await WorkflowRuntime.open({ dataDir: join(folder, "data") });
  const { run } = evaluate(returning("opened"), { lockTimeout: 0 });
  expect((await errorOf(run())).code).toBe("ERR_DATA_DIR_LOCKED");
  await other.close();
  expect(await run()).toBe("opened");
});
