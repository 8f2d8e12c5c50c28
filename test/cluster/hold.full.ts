// Goal: nothing runs in a restored cluster until it is released, and everything runs once
// afterwards. Method: whole nodes on virtual time. A single node is stopped with runs in flight and
// gets the rows of a restore; other nodes join it.
import { afterEach, describe, expect, test } from "vitest";
import { defineWorkflow } from "../../src/api/workflows/definition.ts";
import { query, update } from "../../src/api/workflows/messages.ts";
import { defineQueue } from "../../src/api/workflows/queue.ts";
import { RETENTION } from "../../src/model/base/limits.ts";
import {
  COMMAND_LEVEL,
  previousLevel,
  versionOf,
} from "../../src/model/commands/command-levels.ts";
import type { WorkflowRuntime } from "../../src/runtime/workflow-runtime.ts";
import { NodeCluster } from "../support/nodes/cluster.ts";
import { hold } from "../support/nodes/hold.ts";
import { asRelease } from "../support/nodes/levels.ts";
import { seeds } from "./support/seeds.ts";

/** Longer than every timer, retry delay, timeout and retention of these tests. */
const LONG_MS = 15_000;
const JOINING = { initialNodes: [], join: ["n1"] };

/** Calls of step functions, as `workflow id#attempt`. */
let calls: string[] = [];
let isBeforeBackup = true;
let backupTime = 0;
let cluster: NodeCluster;

function work({ workflowId }: { workflowId: string }): (step: { attempt: number }) => void {
  return ({ attempt }) => {
    calls.push(`${workflowId}#${attempt}`);
  };
}

const plain = defineWorkflow({ name: "plain", version: 1 }, async (ctx) =>
  ctx.step("work", work(ctx)),
);
const once = defineWorkflow({ name: "once", version: 1 }, async (ctx) =>
  ctx.step("work", work(ctx), { semantics: "atMostOnce" }),
);
const queue = defineQueue({ name: "few", concurrency: 1 });
const queued = defineWorkflow({ name: "queued", version: 1, queue }, async (ctx) =>
  ctx.step("work", work(ctx)),
);
const sleeps = defineWorkflow({ name: "sleeps", version: 1 }, async (ctx) => {
  await ctx.sleep("5s");
  await ctx.step("work", work(ctx));
});
const listens = defineWorkflow({ name: "listens", version: 1 }, async (ctx) => {
  await ctx.waitForSignal("go");
  await ctx.step("work", work(ctx));
});
const hangs = defineWorkflow({ name: "hangs", version: 1 }, async (ctx) =>
  ctx.step("work", (step) => (isBeforeBackup ? new Promise<void>(() => {}) : work(ctx)(step))),
);
const retries = defineWorkflow({ name: "retries", version: 1 }, async (ctx) =>
  ctx.step("work", (step) => (isBeforeBackup ? Promise.reject(new Error("no")) : work(ctx)(step)), {
    retry: { initialInterval: "5s" },
  }),
);
const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx) => {
  await ctx.runChild(hangs, undefined, { workflowId: `${ctx.workflowId}-child` });
});
const counts = defineWorkflow(
  {
    name: "counts",
    version: 1,
    queries: { count: query<() => number>() },
    updates: { add: update<() => number>() },
  },
  async (ctx) => {
    let count = 0;
    ctx.onQuery("count", () => count);
    ctx.onUpdate("add", { handle: () => (count += 1) });
    await ctx.waitForSignal("go");
    return count;
  },
);
const lingers = defineWorkflow({ name: "lingers", version: 1 }, async (ctx) => {
  ctx.onSignal("late", async (scoped) => {
    await scoped.waitForSignal("never");
  });
});
const renews = defineWorkflow({ name: "renews", version: 1 }, async (ctx) => {
  ctx.onQuery("runNumber", () => ctx.runNumber);
  await ctx.waitForSignal("go");
  await ctx.continueAsNew();
});
const refund = defineWorkflow(
  { name: "refund", version: 1 },
  async (ctx, run: { workflowId: string }) => ctx.step("work", work(run)),
);
const order = defineWorkflow({ name: "order", version: 1, onFailure: refund }, async (ctx) =>
  ctx.sleep("1d"),
);
const workflows = [
  order,
  refund,
  renews,
  lingers,
  plain,
  once,
  queued,
  sleeps,
  listens,
  hangs,
  retries,
  parent,
  counts,
];

afterEach(async () => {
  await cluster.close();
});

interface RestoredOptions {
  readonly size: number;
  readonly seed?: number;
  readonly maxResidentRuns?: number;
}

/** Runs `before` on a single node, and opens that node again as a held cluster of `size` nodes. */
async function restored(
  { size, seed = 1, maxResidentRuns = 10_000 }: RestoredOptions,
  before: (runtime: WorkflowRuntime) => Promise<unknown> = async () => {},
): Promise<void> {
  isBeforeBackup = true;
  cluster = await NodeCluster.open({
    nodes: ["n1"],
    seed,
    workflows,
    // As after a restore, nodes that join get a snapshot: the log does not have the hold.
    trailingEntries: 0,
    timing: { tickMs: 50, electionTicks: 8 },
    retention: { ...RETENTION, ageMs: 4000 },
    execution: { idleEvictionMs: 2000, maxResidentRuns },
  });
  await cluster.wait(before(cluster.node("n1")));
  await cluster.advance(100);
  backupTime = Math.ceil(cluster.scheduler.wallMs());
  await cluster.stop("n1");
  await cluster.advance(100);
  await cluster.wait(hold(await cluster.disk("n1").open(), backupTime));
  isBeforeBackup = false;
  calls = [];
  await cluster.wait(cluster.start("n1"));
  for (const nodeId of ["n2", "n3"].slice(0, size - 1)) {
    await cluster.wait(cluster.start(nodeId, JOINING));
  }
  await cluster.until(() => cluster.living.every((id) => cluster.voters(id).length === size));
}

/** A follower, if there is one. */
function client(): WorkflowRuntime {
  const { living, leader } = cluster;
  return cluster.node(living.find((nodeId) => nodeId !== leader) ?? "n1");
}

function start(runtime: WorkflowRuntime, name: string, workflowId = name): Promise<unknown> {
  return runtime.startWorkflow(name, undefined, { workflowId });
}

async function statuses(): Promise<Record<string, string>> {
  const { runs } = await cluster.wait(client().listRuns());
  return Object.fromEntries(runs.map(({ workflowId, status }) => [workflowId, status]));
}

async function release(): Promise<void> {
  await cluster.wait(client().cluster.release());
  await cluster.advance(1000);
}

async function restartLeader(): Promise<void> {
  const leader = await cluster.waitForLeader();
  cluster.kill(leader);
  if (cluster.living.length > 0) await cluster.waitForLeader();
  await cluster.wait(cluster.start(leader, leader === "n1" ? undefined : JOINING));
  await cluster.waitForLeader();
}

describe.each([1, 3])("a held cluster of %d", (size) => {
  test("keeps to maxResidentRuns while runs are woken, and when it is released", async () => {
    const ids = Array.from({ length: 60 }, (_, at) => `r${at}`);
    await restored({ size, maxResidentRuns: 10 }, async (runtime) => {
      for (const [at, id] of ids.entries())
        await start(runtime, at < 30 ? "listens" : "sleeps", id);
    });
    let peak = 0;
    const count = (): void => {
      const counts = cluster.living.map((id) => cluster.core(id).group.cachedRunCount);
      peak = Math.max(peak, ...counts);
    };
    for (const id of ids.slice(0, 30)) await cluster.wait(client().getRun(id).signal("go"));
    await cluster.advance(4 * LONG_MS);
    count();
    await cluster.wait(client().cluster.release());
    await cluster.until(() => {
      count();
      return calls.length === ids.length;
    });
    expect(calls.toSorted()).toEqual(ids.map((id) => `${id}#1`).toSorted());
    // One run exceeds the limit, and each of three lanes may have one in the reserve.
    expect(peak).toBeLessThanOrEqual(14);
  });

  test("starts no step and fires no timer, across restarts, and runs each once when released", async () => {
    await restored({ size }, async (runtime) => {
      for (const name of ["sleeps", "listens", "hangs", "retries"]) await start(runtime, name);
    });
    for (const name of ["plain", "once", "queued"]) await cluster.wait(start(client(), name));
    await cluster.wait(start(client(), "parent"));
    await cluster.wait(client().getRun("listens").signal("go"));
    await cluster.advance(LONG_MS);
    await restartLeader();
    await cluster.advance(LONG_MS);
    expect(calls).toEqual([]);
    const held = await statuses();
    expect(Object.values(held)).toEqual(Array.from({ length: 8 }, () => "running"));
    expect((await cluster.wait(client().getQueue("few").describe())).waiting).toBe(1);
    for (const nodeId of cluster.living) {
      expect(cluster.node(nodeId).cluster.info().held).toEqual({ backupTime });
      const own = cluster.lines.filter(({ fields }) => fields["nodeId"] === nodeId);
      expect(own.find(({ message }) => message.includes("is held"))?.level).toBe("warn");
    }

    await release();
    // Only a step that was pending at the time of the backup may have had an attempt.
    const first = ["listens", "once", "parent-child", "plain", "queued", "sleeps"].map(
      (id) => `${id}#1`,
    );
    const second = ["hangs", "retries"].map((id) => `${id}#2`);
    expect(calls.toSorted()).toEqual([...first, ...second].toSorted());
    expect(new Set(Object.values(await statuses()))).toEqual(new Set(["completed"]));
    await restartLeader();
    for (const id of cluster.living) expect(cluster.node(id).cluster.info().held).toBeUndefined();
  });

  test("answers the queries of a run that waits to continue as new", async () => {
    await restored({ size }, (runtime) => start(runtime, "renews"));
    const run = client().getRun("renews");
    await cluster.wait(run.signal("go"));
    expect(await cluster.wait(run.query("runNumber"))).toBe(1);
    await release();
    expect(await cluster.wait(run.query("runNumber"))).toBe(2);
  });

  test("lets an operator pause and terminate runs, and closes children before any step starts", async () => {
    await restored({ size }, async (runtime) => {
      for (const id of ["paused", "terminated"]) await start(runtime, "hangs", id);
      await start(runtime, "parent");
    });
    await cluster.wait(client().getRun("paused").pause());
    for (const id of ["terminated", "parent"]) await cluster.wait(client().getRun(id).terminate());
    await cluster.advance(1000);
    expect(await statuses()).toMatchObject({ parent: "terminated", "parent-child": "running" });
    await release();
    expect(await statuses()).toMatchObject({ paused: "running", "parent-child": "cancelled" });
    expect(calls).toEqual([]);
    await cluster.wait(client().getRun("paused").resume());
    await cluster.until(() => calls.length === 1);
  });

  /** Terminates these orders in the hold. */
  async function terminated(ids: readonly string[]): Promise<void> {
    await restored({ size }, async (runtime) => {
      for (const id of ids) await start(runtime, "order", id);
    });
    await cluster.wait(client().forEachRun({ status: "running" }, (run) => run.terminate()));
  }

  test("lists the onFailure workflows that are due, and starts those that are neither dropped nor deleted", async () => {
    await terminated(["deleted", "dropped", "erased", "kept"]);
    expect(await cluster.wait(client().cluster.dueHandlers())).toHaveLength(4);
    await cluster.wait(client().getRun("deleted").delete());
    await cluster.wait(client().getRun("erased").delete({ children: true }));
    expect(await cluster.wait(client().cluster.dropHandlers({ workflowId: "dropped" }))).toBe(1);
    await restartLeader();
    expect(await cluster.wait(client().cluster.dueHandlers())).toEqual([
      { workflowId: "kept", runNumber: 1, onFailure: "refund" },
    ]);
    await cluster.wait(client().cluster.release());
    await cluster.advance(1000);
    expect(calls).toEqual(["kept#1"]);
  });

  test("drops all onFailure workflows at once, but only when asked for all", async () => {
    await terminated(["a", "b"]);
    for (const options of [{}, { all: true, workflowId: "a" }])
      await expect(client().cluster.dropHandlers(options)).rejects.toMatchObject({
        code: "ERR_INVALID_ARGUMENT",
      });
    expect(await cluster.wait(client().cluster.dropHandlers({ all: true }))).toBe(2);
    await release();
    expect([calls, await statuses()]).toEqual([[], { a: "terminated", b: "terminated" }]);
  });

  test("describes its open runs as held", async () => {
    await restored({ size }, (runtime) => start(runtime, "listens"));
    expect((await cluster.wait(client().getRun("listens").describe())).isHeld).toBe(true);
    await release();
    expect(await cluster.wait(client().getRun("listens").describe())).not.toHaveProperty("isHeld");
  });

  test("lets a program replace a schedule that waits for a step, from several callers", async () => {
    const setUp = (): Promise<unknown> =>
      client().schedule(plain, { scheduleId: "s", every: "2s" });
    await restored({ size });
    await cluster.wait(setUp());
    await cluster.advance(1000);
    await cluster.wait(client().getSchedule("s").delete());
    await cluster.wait(Promise.all([setUp(), setUp(), setUp()]));
    await release();
    await cluster.advance(3000);
    expect(calls).not.toEqual([]);
  });

  test("keeps ended runs and times no run out", async () => {
    await restored({ size }, async (runtime) => {
      await runtime.runWorkflow(plain, undefined, { workflowId: "old" });
      await runtime.startWorkflow(listens, undefined, { workflowId: "late", runTimeout: "5s" });
    });
    await cluster.advance(LONG_MS);
    expect(await statuses()).toEqual({ old: "completed", late: "running" });
    await release();
    await cluster.advance(1500);
    expect(await statuses()).toEqual({ late: "timedOut" });
  });

  test("lets a program set up its schedules, and fires none", async () => {
    const setUp = (runtime: WorkflowRuntime, scheduleId: string): Promise<unknown> =>
      runtime.schedule(plain, { scheduleId, every: "2s" });
    await restored({ size }, async (runtime) => {
      for (const id of ["kept", "paused", "renewed"]) await setUp(runtime, id);
    });
    await cluster.wait(client().getSchedule("paused").pause());
    await cluster.wait(client().getSchedule("renewed").delete());
    for (const id of ["kept", "renewed", "added"]) await cluster.wait(setUp(client(), id));
    await cluster.advance(LONG_MS);
    expect(await cluster.wait(client().countRuns({ workflowName: "plain" }))).toBe(0);
    await release();
    await cluster.advance(3000);
    const fired = new Set(calls.map((call) => /^[a-z]+/.exec(call)?.[0]));
    expect(fired).toEqual(new Set(["kept", "renewed", "added"]));
  });

  test("answers queries and updates that need no step, and ends no run", async () => {
    await restored({ size }, (runtime) => start(runtime, "counts"));
    const run = client().getRun(counts, "counts");
    expect(await cluster.wait(run.update("add"))).toBe(1);
    expect(await cluster.wait(run.query("count"))).toBe(1);
    await cluster.wait(run.signal("go"));
    await cluster.advance(LONG_MS);
    expect(await statuses()).toEqual({ counts: "running" });
    await release();
    expect(await statuses()).toEqual({ counts: "completed" });
  });

  test("ends a run whose function returned during the hold, while a handler waits for a signal", async () => {
    await restored({ size });
    await cluster.wait(start(client(), "lingers"));
    await cluster.wait(client().getRun("lingers").signal("late"));
    await cluster.advance(5000);
    await release();
    expect(await statuses()).toEqual({ lingers: "completed" });
  });
});

test.each(seeds(4))("a release takes effect when its leader dies (SEED=%d)", async (seed) => {
  await restored({ size: 3, seed }, (runtime) => start(runtime, "sleeps"));
  await cluster.wait(start(client(), "plain"));
  await cluster.advance(6000);
  const leader = await cluster.waitForLeader();
  const released = client().cluster.release();
  await cluster.advance(((seed - 1) % 10) * 0.7);
  cluster.kill(leader);
  await cluster.wait(released);
  await cluster.advance(3000);
  expect(await statuses()).toEqual({ sleeps: "completed", plain: "completed" });
});

test.each(seeds(4))("updates around a release are answered once (SEED=%d)", async (seed) => {
  await restored({ size: 3, seed }, (runtime) => start(runtime, "counts"));
  const run = client().getRun(counts, "counts");
  const added = Array.from({ length: 8 }, () => run.update("add"));
  await cluster.advance(seed % 30);
  await release();
  expect((await cluster.wait(Promise.all(added))).toSorted((a, b) => a - b)).toEqual([
    1, 2, 3, 4, 5, 6, 7, 8,
  ]);
  await cluster.wait(run.signal("go"));
  expect(await cluster.wait(run.waitForCompletion())).toBe(8);
});

test("a node that was down during the release learns of it from a snapshot", async () => {
  await restored({ size: 3 });
  await cluster.leadBy("n1");
  cluster.kill("n3");
  await release();
  await cluster.wait(cluster.start("n3", JOINING));
  await cluster.until(() => cluster.node("n3").cluster.info().held === undefined);
  await cluster.leadBy("n3");
  await cluster.wait(client().runWorkflow(plain, undefined));
});

test("a node of the previous release cannot join", async () => {
  await restored({ size: 1 });
  const commandLevels = asRelease(previousLevel(COMMAND_LEVEL));
  await expect(cluster.wait(cluster.start("n2", { ...JOINING, commandLevels }))).rejects.toThrow(
    `but the cluster needs ${versionOf(COMMAND_LEVEL)}`,
  );
});

test("a repeated release has no effect, and an unknown option is refused", async () => {
  await restored({ size: 1 });
  await release();
  await release();
  expect(cluster.lines.filter(({ message }) => message === "cluster released")).toHaveLength(1);
  await expect(client().cluster.release({ drain: 1 } as object)).rejects.toMatchObject({
    code: "ERR_INVALID_ARGUMENT",
  });
});
