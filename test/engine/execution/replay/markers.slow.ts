/**
 * Goal: `ctx.isPatched` answers at once, gives a run one answer on every node, and moves nothing,
 * under every version of the replay rules. Method: nodes over logs that the test commits by hand. A
 * follower gets the entries of a leader, which may have other code.
 */
import { describe, expect, test } from "vitest";
import { REPLAY_RULES } from "../../../../src/model/base/replay-rules.ts";
import { recordHistory, replayHistory } from "../../../../src/testing/index.ts";
import { withRules } from "../../../support/nodes/levels.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";
import { type Context, workflowOf } from "../../../support/workflows.ts";
import {
  commandsOf,
  Harness,
  type HarnessOptions,
  type LogLine,
  recordingLogger,
} from "../../support/harness.ts";

type Body = (ctx: Context) => Promise<unknown>;
type Options = Partial<HarnessOptions>;

const HOUR = 3_600_000;
const DAYS = 48 * HOUR;

/** Starts the run "r" with these replay rules. */
async function started(body: Body, rules: number, options: Options = {}): Promise<Harness> {
  const commandLevels = withRules(rules);
  const node = await Harness.open({ ...options, workflows: [workflowOf(body)], commandLevels });
  await node.start(workflowOf(body), undefined, { workflowId: "r" });
  await node.advance(10);
  return node;
}

/** Crashes a node, and opens its disk with other code. */
async function deployed(old: Harness, body: Body, options: Options = {}): Promise<Harness> {
  await old.crash();
  const { disk, scheduler } = old;
  return Harness.open({ ...options, workflows: [workflowOf(body)], disk, scheduler });
}

async function followerOf(leader: Harness, body: Body, options: Options = {}): Promise<Harness> {
  const { scheduler } = leader;
  const workflows = [workflowOf(body)];
  const node = await Harness.open({ ...options, workflows, scheduler, lead: false });
  await follow(node, leader);
  return node;
}

async function follow(node: Harness, leader: Harness): Promise<void> {
  node.log.follow(leader.disk);
  await node.advance(10);
}

const runOn = (node: Harness) =>
  node.get(
    workflowOf(async (): Promise<unknown> => null),
    "r",
  );
const troubleOf = (node: Harness) => [...node.blocked, ...node.fatal, ...node.mismatches];
const recordsOf = (node: Harness) =>
  commandsOf(node).filter((one) => one.type === "Checkpoint" && one.key.startsWith("patch:"));

async function resultOn(node: Harness): Promise<unknown> {
  const result = await node.wait(runOn(node).waitForCompletion(), DAYS);
  expect(troubleOf(node)).toEqual([]);
  return result;
}

/** Sends a signal, and stops committing once the leader has it. */
async function signalThenStall(leader: Harness, name: string): Promise<void> {
  leader.log.commitsAtOnce = false;
  void runOn(leader)
    .signal(name)
    .catch(() => {});
  await leader.advance(10);
  leader.log.commit((_, at) => at === leader.log.proposed.length - 1);
  await leader.advance(10);
}

/**
 * Waits for "go", passes the marker if the code is new, and ends after "end". The query "branch"
 * tells which it took.
 */
function flow(isNew: boolean, calls: string[] = []): Body {
  return async (ctx) => {
    let branch = "none";
    ctx.onQuery("branch", () => branch);
    await ctx.waitForSignal("go");
    branch = isNew && ctx.isPatched("change") ? "new" : "old";
    if (branch === "new") await ctx.step("weigh", () => void calls.push("weigh"));
    await ctx.waitForSignal("end");
    return branch;
  };
}

type Form = "none" | "sync" | "async";

/** Only the first parcel has the marker. Both then call "label". */
function parcels(form: Form, asks = (item: string): boolean => item === "abroad"): Body {
  return async (ctx) => {
    const labels = await Promise.all(
      ["abroad", "home"].map(async (item) => {
        if (form === "sync" && asks(item)) ctx.isPatched("customs");
        if (form === "async" && asks(item)) await ctx.patched("customs");
        return ctx.step("label", () => item);
      }),
    );
    await ctx.sleep("1d");
    return labels;
  };
}

describe.each([0, 1, 2, 3, REPLAY_RULES])("under rules %d", (rules) => {
  describe.each(["onEviction", "always"] as const)("with replay %s", (replay) => {
    const options = { settings: { replay } };
    const shipping =
      (isNew: boolean): Body =>
      async (ctx) => {
        await ctx.sleep("1h");
        const isPatched = isNew && ctx.isPatched("weigh");
        if (isPatched) await ctx.step("weigh", () => {});
        await ctx.sleep("1h");
        await ctx.step("ship", () => {});
        await ctx.sleep("1h");
        return [isPatched, isNew && ctx.isPatched("weigh")];
      };

    test.each([
      { place: "before the marker", hours: 0.5, expected: true },
      { place: "asleep right after it", hours: 1.5, expected: false },
      { place: "past it", hours: 2.5, expected: false },
    ])("a run that is $place gets $expected", async ({ hours, expected }) => {
      const old = await started(shipping(false), rules, options);
      await old.advance(hours * HOUR);
      const node = await deployed(old, shipping(true), options);
      expect(await resultOn(node)).toEqual([expected, expected]);
      expect(commandsOf(node).find(({ type }) => type === "RunStart")).toSatisfy(
        (start: { rules?: number }) => (start.rules ?? 0) === rules,
      );
      const history = await node.wait(recordHistory(runOn(node).history()));
      expect((await replayHistory(workflowOf(shipping(true)), history)).mismatches).toEqual([]);
    });

    test("a marker for one of two parallel calls leaves each its result", async () => {
      const old = await started(parcels("none"), rules, options);
      const node = await deployed(old, parcels("sync"), options);
      expect(await resultOn(node)).toEqual(["abroad", "home"]);
    });

    test("a saga whose compensation is in flight goes on being undone", async () => {
      const calls: string[] = [];
      const order =
        (isNew: boolean): Body =>
        (ctx) =>
          ctx.saga("order", async (saga) => {
            const compensate = (): Promise<void> => {
              calls.push("refund");
              return isNew ? Promise.resolve() : new Promise(() => {});
            };
            await saga.step("charge", () => void calls.push("charge"), { compensate });
            if (!(isNew && saga.isPatched("abroad"))) throw new Error("not abroad");
            await saga.step("ship", () => void calls.push("ship"));
          });
      const node = await deployed(await started(order(false), rules), order(true), options);
      await expect(resultOn(node)).rejects.toMatchObject({ cause: { message: "not abroad" } });
      expect(calls).toEqual(["charge", "refund", "refund"]);
    });
  });

  test("no step starts before the record, and the next leader answers again if it is lost", async () => {
    const calls: string[] = [];
    const old = await started(flow(true, calls), rules);
    await signalThenStall(old, "go");
    expect([calls, old.log.proposed.length]).toEqual([[], 1]);
    const node = await deployed(old, flow(true, calls));
    await node.wait(runOn(node).signal("end"));
    expect(await resultOn(node)).toBe("new");
    expect([calls, recordsOf(node).length]).toEqual([["weigh"], 1]);
  });

  test("a deposed leader forgets its answer, and follows one with the old code", async () => {
    const first = await started(flow(true), rules);
    await signalThenStall(first, "go");
    first.log.depose();
    const second = await followerOf(first, flow(false));
    second.log.lead();
    await second.wait(runOn(second).signal("other"));
    await follow(first, second);
    expect(await first.wait(runOn(first).query("branch"))).toBe("old");
    expect(troubleOf(first)).toEqual([]);
  });

  test("a follower shows nothing of its guess until the record confirms it", async () => {
    let calls = 0;
    const leader = await started(flow(true), rules);
    await signalThenStall(leader, "go");
    const follower = await followerOf(leader, (ctx) => {
      calls += 1;
      return flow(true)(ctx);
    });
    let answer: unknown = null;
    void runOn(follower)
      .query("branch")
      .then((branch) => (answer = branch));
    await follower.advance(1000);
    expect(answer).toBeNull();
    expect((await follower.wait(runOn(follower).describe())).pendingOperations).toEqual([]);
    leader.log.commit();
    await follow(follower, leader);
    await follower.advance(100);
    expect([answer, calls]).toEqual(["new", 1]);
  });

  test("a follower takes the new branch when a signal overtakes the record", async () => {
    const leader = await started(flow(true), rules);
    await signalThenStall(leader, "go");
    const follower = await followerOf(leader, flow(true));
    await signalThenStall(leader, "other");
    await follow(follower, leader);
    leader.log.commit();
    await follow(follower, leader);
    expect(await follower.wait(runOn(follower).query("branch"))).toBe("new");
    expect(troubleOf(follower)).toEqual([]);
  });

  test("a follower that guessed wrong replays, and keeps the old branch as the leader", async () => {
    const leader = await started(flow(false), rules);
    await leader.wait(runOn(leader).signal("go"));
    const follower = await followerOf(leader, flow(true));
    await leader.wait(runOn(leader).signal("other"));
    await follow(follower, leader);
    expect(await follower.wait(runOn(follower).query("branch"))).toBe("old");
    follower.log.lead();
    await follower.wait(runOn(follower).signal("end"));
    expect(await resultOn(follower)).toBe("old");
  });

  test("a follower that guessed reports no mismatch when an old leader ends the run", async () => {
    const ends =
      (isNew: boolean): Body =>
      (ctx) =>
        ctx.waitForSignal("go").then(() => isNew && ctx.isPatched("change"));
    const leader = await started(ends(false), rules);
    await signalThenStall(leader, "go");
    const follower = await followerOf(leader, ends(true));
    leader.log.commit();
    await follow(follower, leader);
    expect(await resultOn(follower)).toBe(false);
  });

  test.each([
    { isAsleep: false, isEvicted: false },
    { isAsleep: true, isEvicted: false },
    { isAsleep: false, isEvicted: true },
  ])("a follower that guessed decides and records when it leads (%o)", async (one) => {
    const code =
      (isNew: boolean): Body =>
      async (ctx) => {
        const isPatched = isNew && ctx.isPatched("change");
        if (isPatched) await ctx.step("weigh", () => {});
        else await (one.isAsleep ? ctx.sleep("1h") : ctx.waitForSignal("never"));
        return isPatched;
      };
    const housekeeping = new VirtualScheduler();
    const leader = await started(code(false), rules);
    const follower = await followerOf(leader, code(true), { housekeeping });
    if (one.isEvicted) await housekeeping.run({ untilMs: HOUR });
    expect(follower.group.cachedRunCount).toBe(one.isEvicted ? 0 : 1);
    await leader.crash();
    follower.log.lead();
    expect(await resultOn(follower)).toBe(!one.isAsleep);
    expect(recordsOf(follower)).toHaveLength(1);
  });

  test("old code is blocked by the record, and code without the marker and old branch is not", async () => {
    const code =
      (approves: (ctx: Context) => boolean): Body =>
      (ctx) =>
        Promise.all([approves(ctx) && ctx.waitForSignal("approved"), ctx.sleep("1h")]);
    const first = await started(
      code((ctx) => ctx.isPatched("four-eyes")),
      rules,
    );
    const old = await deployed(
      first,
      code(() => false),
    );
    await old.advance(10);
    expect(old.blocked).toMatchObject([{ expectedKey: "signal:approved#0" }]);
    const removed = await deployed(
      old,
      code(() => true),
    );
    await removed.wait(runOn(removed).signal("approved", "yes"));
    expect(await resultOn(removed)).toEqual(["yes", undefined]);
  });

  test.each([
    { before: "none", after: "async", isReported: true },
    { before: "async", after: "sync", isReported: true },
    { before: "sync", after: "async", isReported: true },
    { before: "none", after: "sync", isReported: false },
    { before: "async", after: "async", isReported: false },
    { before: "sync", after: "sync", isReported: false },
  ] as const)(
    "a marker's form changes from $before to $after: reported $isReported",
    async (one) => {
      const lines: LogLine[] = [];
      const old = await started(parcels(one.before), rules);
      const history = await old.wait(recordHistory(runOn(old).history()));
      const { mismatches } = await replayHistory(workflowOf(parcels(one.after)), history);
      expect(mismatches.map(({ key }) => key)).toEqual(one.isReported ? ["patch:customs"] : []);
      const node = await deployed(old, parcels(one.after), { logger: recordingLogger(lines) });
      await node.advance(10);
      const keys = lines
        .filter(({ level }) => level === "warn")
        .map(({ fields }) => fields["keys"]);
      expect(keys).toEqual(one.isReported ? [["patch:customs", "step:label"]] : []);
    },
  );
});

test.each([
  ["none", "async"],
  ["async", "sync"],
  ["sync", "async"],
] as const)(
  "a change from %s to %s is not reported if every item has the marker",
  async (...forms) => {
    const [before, after] = forms.map((form) => parcels(form, () => true)) as [Body, Body];
    const node = await started(before, 3);
    const history = await node.wait(recordHistory(runOn(node).history()));
    expect((await replayHistory(workflowOf(after), history)).mismatches).toEqual([]);
  },
);

test.each(["scope", "map"] as const)("two calls of ctx.%s that swap are reported", async (call) => {
  const code =
    (isNew: boolean): Body =>
    (ctx) =>
      Promise.all(
        [true, false].map(async (asks) => {
          if (isNew && asks) await ctx.patched("customs");
          const label = (inner: Pick<Context, "step">) => inner.step("label", () => asks);
          await (call === "scope" ? ctx.scope("s", label) : ctx.map("s", [1], label));
          await ctx.sleep("1d");
        }),
      );
  const node = await started(code(false), 3);
  const history = await node.wait(recordHistory(runOn(node).history()));
  const { mismatches } = await replayHistory(workflowOf(code(true)), history);
  expect(mismatches[0]?.difference).toContain("scope:s");
});

test("a saga that has begun no compensation takes the marker after a crash", async () => {
  const order: Body = (ctx) =>
    ctx.saga("order", async (saga) => {
      await saga.step("charge", () => {}, { compensate: () => {} });
      await saga.waitForSignal("go");
      return saga.isPatched("abroad");
    });
  const old = await started(order, 3);
  await signalThenStall(old, "go");
  expect(await resultOn(await deployed(old, order))).toBe(true);
});

test("an asynchronous marker is false while an old compensation is in flight", async () => {
  const order =
    (isNew: boolean): Body =>
    (ctx) =>
      ctx.saga("order", async (saga) => {
        const compensate = (): Promise<void> => (isNew ? Promise.resolve() : new Promise(() => {}));
        await saga.step("charge", () => {}, { compensate });
        if (!(isNew && (await saga.patched("abroad")))) throw new Error("not abroad");
      });
  const node = await deployed(await started(order(false), 3), order(true));
  await expect(resultOn(node)).rejects.toMatchObject({ cause: { message: "not abroad" } });
});

test("an asynchronous marker can be added beside one that has a record", async () => {
  const code =
    (ids: readonly string[]): Body =>
    async (ctx) => {
      const answers = await Promise.all(ids.map((id) => ctx.patched(id)));
      await ctx.step("pack", () => {});
      await ctx.sleep("1h");
      return answers;
    };
  const node = await deployed(await started(code(["b"]), 3), code(["a", "b"]));
  expect(await resultOn(node)).toEqual([false, true]);
});

test("one marker in both forms at once blocks the run", async () => {
  const both: Body = (ctx) => Promise.all([ctx.patched("a"), Promise.resolve(ctx.isPatched("a"))]);
  const node = await started(both, 3);
  expect(node.blocked).toMatchObject([{ code: "ERR_CONTEXT_MISUSE" }]);
});
