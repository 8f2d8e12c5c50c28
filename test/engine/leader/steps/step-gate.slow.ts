/**
 * Goal: the gate holds a step for the right reason, says so, and never mistakes a step that waited
 * for one that ran.
 */
import { expect, test } from "vitest";
import type { StepOptions } from "../../../../src/api/workflows/context.ts";
import { defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import { MAXIMUM_INTERRUPTIONS } from "../../../../src/engine/attempt/step-retries.ts";
import { defineQueue, RetryAfter } from "../../../../src/index.ts";
import { FakeDisk } from "../../../support/nodes/fake-log.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";
import { commandsOf, Harness, type HarnessOptions } from "../../support/harness.ts";

/**
 * A node on which each run has one step, named after the run, that lasts until the test ends it.
 */
class Bench {
  readonly scheduler = new VirtualScheduler();
  readonly disk = new FakeDisk();
  readonly started: string[] = [];
  readonly #ends = new Map<string, () => void>();
  options: StepOptions = {};
  readonly one = defineWorkflow({ name: "one", version: 1 }, async (ctx) => {
    ctx.onSignal("ask", () => void ctx.isPatched("new"));
    ctx.onSignal("noise", () => {});
    const work = (): Promise<void> => {
      this.started.push(ctx.workflowId);
      return new Promise((resolve) => this.#ends.set(ctx.workflowId, resolve));
    };
    await ctx.step("work", work, this.options);
  });
  node!: Harness;

  async open(settings: HarnessOptions["settings"] = {}): Promise<this> {
    const { scheduler, disk, one } = this;
    const parts = { scheduler, housekeeping: scheduler, disk, settings };
    this.node = await Harness.open({ workflows: [one], ...parts });
    await this.node.advance(1);
    return this;
  }

  async start(...workflowIds: string[]): Promise<void> {
    for (const workflowId of workflowIds)
      await this.node.start(this.one, undefined, { workflowId });
    await this.node.advance(1);
  }

  run(workflowId: string) {
    return this.node.get(this.one, workflowId);
  }

  async end(workflowId: string): Promise<void> {
    this.#ends.get(workflowId)?.();
    await this.node.advance(100);
  }

  async waitOf(workflowId: string): Promise<string | undefined> {
    const described = await this.node.wait(this.run(workflowId).describe({ consistency: "local" }));
    return described.pendingOperations[0]?.waitingFor;
  }

  async crash(): Promise<void> {
    await this.node.crash();
    this.started.length = 0;
    await this.open();
  }
}

test.each([
  { wait: "worker", options: {}, stepConcurrency: 1 },
  { wait: "queue", options: { queue: defineQueue({ name: "q", concurrency: 1 }) } },
])("describe() says that a step waits for a $wait", async ({ wait, options, ...settings }) => {
  const bench = await new Bench().open(settings);
  bench.options = options;
  await bench.start("a", "b");
  expect([await bench.waitOf("a"), await bench.waitOf("b")]).toEqual([undefined, wait]);
  await bench.end("a");
  expect(await bench.waitOf("b")).toBeUndefined();
});

test("describe() names the first thing that stops a step", async () => {
  const bench = await new Bench().open();
  const { log, group } = bench.node;
  bench.options = { runOn: { label: "gpu" } };
  log.contact = false;
  await bench.node.wait(group.drain(100));
  await bench.start("a");
  expect(await bench.waitOf("a")).toBe("draining");
  group.endDrain();
  expect(await bench.waitOf("a")).toBe("lease");
  log.contact = true;
  await bench.node.advance(100);
  expect(await bench.waitOf("a")).toBe("label");
});

test("an evicted step keeps its place when a handler asks a marker", async () => {
  const bench = await new Bench().open({ stepConcurrency: 1, idleEvictionMs: 100 });
  await bench.start("a", "b", "c");
  await bench.node.advance(1000);
  expect(bench.node.group.cachedRunCount).toBe(1);
  await bench.node.wait(bench.run("b").signal("ask"));
  await bench.node.advance(10);
  expect(commandsOf(bench.node)).toContainEqual(expect.objectContaining({ key: "patch:new" }));
  await bench.end("a");
  await bench.end("b");
  expect(bench.started).toEqual(["a", "b", "c"]);
});

test("a step that waited through an eviction and a pause is cancelled, not interrupted", async () => {
  const bench = await new Bench().open({ stepConcurrency: 1, idleEvictionMs: 100 });
  const { node } = bench;
  bench.options = { cancellation: "wait" };
  await bench.start("a", "b");
  await node.advance(1000);
  // The event after the pause keeps the run from catching up.
  await node.wait(Promise.all([bench.run("b").pause(), bench.run("b").signal("noise")]));
  await node.advance(1000);
  await node.wait(bench.run("b").resume());
  await node.wait(bench.run("b").cancel());
  await node.advance(1000);
  expect(bench.started).toEqual(["a"]);
  const outcomes = commandsOf(node).flatMap((one) =>
    one.type === "Checkpoint" ? one.outcome : [],
  );
  expect(outcomes).toMatchObject([{ failure: { code: "ERR_CANCELLED" } }]);
});

test("an atMostOnce step that is cancelled while its start is being recorded leaves no record", async () => {
  const bench = await new Bench().open();
  const { node } = bench;
  bench.options = { semantics: "atMostOnce" };
  node.log.commitsAtOnce = false;
  const starting = bench.start("a");
  await Promise.resolve();
  node.log.commit();
  await starting;
  // The start is committed, and then the step waits for the lease.
  node.log.contact = false;
  node.log.commitsAtOnce = true;
  node.log.commit();
  await node.advance(10);
  await node.wait(bench.run("a").cancel());
  await node.advance(10);
  expect(bench.started).toEqual([]);
  const types = commandsOf(node).map(({ type }) => type);
  expect(types).toEqual(["RunStart", "StepAttemptStarted", "Cancel", "TimerCancelled", "RunFail"]);
});

test.each([0, 1, 5])(
  "a step that crashes its process fails alone (after %d others)",
  async (at) => {
    const bench = await new Bench().open();
    const healthy = ["a", "b", "c", "d", "e"];
    await bench.start(...healthy.toSpliced(at, 0, "poison"));
    let crashes = 0;
    // The poison takes a second to crash the process, and a healthy step takes two to end.
    for (let before: string[] = [], seconds = 0; bench.node.group.activeRuns > 0; seconds += 1) {
      expect(seconds).toBeLessThan(100);
      const running = [...bench.started];
      await bench.node.advance(1000);
      if (running.includes("poison")) {
        crashes += 1;
        before = [];
        await bench.crash();
      } else {
        for (const workflowId of before) await bench.end(workflowId);
        before = running;
      }
    }
    const statuses = healthy.map(async (id) => (await bench.run(id).describe()).status);
    expect(await bench.node.wait(Promise.all(statuses))).toEqual(healthy.map(() => "completed"));
    await expect(bench.node.wait(bench.run("poison").waitForCompletion())).rejects.toMatchObject({
      cause: { code: "ERR_STEP_INTERRUPTED" },
    });
    expect(crashes).toBe(MAXIMUM_INTERRUPTIONS);
  },
);

test("long steps that were in flight at several crashes do not wait for each other's end", async () => {
  const bench = await new Bench().open();
  await bench.start(...Array.from({ length: 30 }, (_, at) => `r${at}`));
  for (let crashes = 0; crashes < 3; crashes += 1) await bench.crash();
  expect(bench.started).toEqual(["r0"]);
  expect(await bench.waitOf("r1")).toBe("isolation");
  await bench.node.advance(20_000);
  expect(bench.started).toHaveLength(30);
});

const MINUTE = 60_000;

test.each([
  { maximumAttempts: Infinity, minutes: 6, crashes: 30 },
  { maximumAttempts: Infinity, minutes: 4, crashes: 10 },
  { maximumAttempts: 10, minutes: 6, crashes: 19 },
  { maximumAttempts: 1, minutes: 6, crashes: 10 },
])(
  "a step with $maximumAttempts attempts sees $crashes of 30 crashes $minutes minutes apart",
  async ({ maximumAttempts, minutes, crashes }) => {
    const bench = await new Bench().open();
    bench.options = { retry: { maximumAttempts } };
    await bench.start("a");
    let seen = 0;
    for (; seen < 30 && bench.node.group.activeRuns > 0; seen += 1) {
      await bench.node.advance(minutes * MINUTE);
      await bench.crash();
    }
    expect(seen).toBe(crashes);
  },
);

test.each([
  { maximumAttempts: 10, shared: 9, minutes: 5 },
  { maximumAttempts: 1, shared: 3, minutes: 5 },
  { maximumAttempts: 1, shared: 9, minutes: 60 },
])(
  "the last trial of an endless step with $maximumAttempts attempts holds a suspect of $shared crashes for $minutes minutes",
  async ({ maximumAttempts, shared, minutes }) => {
    const bench = await new Bench().open();
    bench.options = { retry: { maximumAttempts } };
    await bench.start("a");
    for (let left = 9; left > 0; left -= 1) {
      if (left === shared) await bench.start("b");
      await bench.node.advance(3 * MINUTE);
      await bench.crash();
    }
    await bench.node.advance(minutes * MINUTE - 1000);
    expect(bench.started).toEqual(["a"]);
    await bench.node.advance(2000);
    expect(bench.started).toEqual(["a", "b"]);
  },
);

test("a step that crashes its process after six minutes takes no longer step with it", async () => {
  const bench = await new Bench().open();
  await bench.start("healthy", "poison");
  const minutes = new Map<string, number>();
  for (let total = 0; bench.node.group.activeRuns > 0; total += 1) {
    expect(total).toBeLessThan(300);
    for (const id of bench.started) minutes.set(id, (minutes.get(id) ?? 0) + 1);
    await bench.node.advance(MINUTE);
    if (minutes.get("healthy") === 20) await bench.end("healthy");
    if (minutes.get("poison") !== 6) continue;
    minutes.clear();
    await bench.crash();
  }
  expect((await bench.node.wait(bench.run("healthy").describe())).status).toBe("completed");
});

/** A step that is told to wait for a second until its tenth attempt, and then fails once. */
function patient(options: StepOptions, usesAttempt?: boolean) {
  return defineWorkflow({ name: "patient", version: 1 }, async (ctx) =>
    ctx.step(
      "call",
      ({ attempt }) => {
        if (attempt < 10) throw new RetryAfter("1s", { usesAttempt });
        if (attempt === 10) throw new Error("down");
        return attempt;
      },
      { retry: { maximumAttempts: 2 }, ...options },
    ),
  );
}

test("RetryAfter with usesAttempt false uses no attempt, also across a restart", async () => {
  const workflow = patient({}, false);
  const before = await Harness.open({ workflows: [workflow] });
  await before.start(workflow, undefined, { workflowId: "w" });
  await before.advance(4500);
  await before.crash();
  const { disk, scheduler } = before;
  const node = await Harness.open({ workflows: [workflow], disk, scheduler });
  expect(await node.wait(node.get(workflow, "w").waitForCompletion())).toBe(11);
});

test.each([
  { end: "maximumAttempts", options: {}, usesAttempt: undefined, attempts: 2 },
  { end: "totalTimeout", options: { totalTimeout: "4500ms" }, usesAttempt: false, attempts: 5 },
] as const)("RetryAfter ends at $end", async ({ options, usesAttempt, attempts }) => {
  const workflow = patient(options, usesAttempt);
  const node = await Harness.open({ workflows: [workflow] });
  await expect(node.run(workflow)).rejects.toMatchObject({ cause: { attempts } });
});

test.each([0, -5, 1])("RetryAfter(%d) that uses no attempt waits for a second", async (delay) => {
  const refuse = (): never => {
    throw new RetryAfter(delay, { usesAttempt: false });
  };
  const options = { totalTimeout: "4500ms" } as const;
  const workflow = defineWorkflow({ name: "eager", version: 1 }, async (ctx) =>
    ctx.step("call", ({ attempt }) => attempt > 20 || refuse(), options),
  );
  const node = await Harness.open({ workflows: [workflow] });
  await expect(node.run(workflow)).rejects.toMatchObject({ cause: { attempts: 5 } });
});

test("waits that use no attempt do not raise the backoff, also across a restart", async () => {
  const retry = { initialInterval: "1s", maximumInterval: "1h", jitter: "none" } as const;
  const workflow = patient({ retry, totalTimeout: "11500ms" }, false);
  const before = await Harness.open({ workflows: [workflow] });
  await before.start(workflow, undefined, { workflowId: "w" });
  await before.advance(4500);
  await before.crash();
  const { disk, scheduler } = before;
  const node = await Harness.open({ workflows: [workflow], disk, scheduler });
  expect(await node.wait(node.get(workflow, "w").waitForCompletion())).toBe(11);
});

test("RetryAfter refuses a usesAttempt that is no boolean", () => {
  expect(() => new RetryAfter("1s", { usesAttempt: 0 as never })).toThrow(/usesAttempt.*boolean/);
});
