// Goal: the timeline of a run shows what happened when. Method: histories of real runs on virtual
// time, and handwritten histories where the times matter.
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import type { ShownEvent } from "../../src/display/events.ts";
import { LANES_MAX } from "../../src/display/lanes.ts";
import { type Timeline, timelineOf } from "../../src/display/timeline.ts";
import { bandAt } from "../../src/display/variables.ts";

type Loose = Omit<ShownEvent, "index" | "key" | "type"> & { type?: string; key?: string | null };

/** A history with times from 0; a line without a type is a checkpoint. */
function history(...lines: readonly Loose[]): ShownEvent[] {
  const start = { time: 0, type: "RunStart", key: null };
  return [start, ...lines].map(({ type = "Checkpoint", key = null, ...line }, index) => ({
    type,
    key,
    ...line,
    index,
  }));
}

function draw(events: readonly ShownEvent[], to: number): Timeline {
  return timelineOf({ startedAt: 0, closedAt: to, events, pendingOperations: [] }, to);
}

/** Rows as text: `charge: work 10-90 @0`. */
function text({ rows }: Timeline): string[] {
  return rows.map(({ name, bars }) => {
    const parts = bars.map(({ look, from, to, lane }) => `${look} ${from}-${to} @${lane}`);
    return `${name}: ${parts.join(", ")}`;
  });
}

describe("rows", () => {
  test("a variable that is being written is not shown as a wait", () => {
    const write = {
      key: "var:status#0",
      kind: "var",
      attempt: 0,
      nextAttemptAt: null,
      lastError: null,
    };
    const source = { startedAt: 0, closedAt: null, events: history(), pendingOperations: [write] };
    expect(text(timelineOf(source, 10))).toEqual([]);
  });

  test("events copied by a fork take no time", () => {
    const events = history(
      { key: "step:pick#0", time: 40, startedAt: 10 },
      { key: "step:charge#0", time: 1030, startedAt: 1010 },
    );
    const source = { startedAt: 1000, closedAt: 1030, events, pendingOperations: [] };
    const drawn = timelineOf(source, 1030);
    expect([drawn.from, drawn.to]).toEqual([1000, 1030]);
    expect(text(drawn)).toEqual(["pick: work 1000-1000 @0", "charge: work 1010-1030 @0"]);
  });

  test("a real run: its steps, retries, waits and variables, in start order", async () => {
    let calls = 0;
    const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
      const status = await ctx.replicatedVar("status", "received");
      await ctx.map("pick", [1, 2, 3], (scoped, item) => scoped.step("reserve", () => item));
      await ctx.sleep("1h");
      await ctx.step("book", () => {
        calls += 1;
        if (calls === 1) throw new RangeError("depot is closed");
        return "PH-1";
      });
      await status.set("booked");
      await ctx.waitForSignal("delivered");
    });
    await using runtime = await TestRuntime.open({ workflows: [order] });
    const run = await runtime.startWorkflow(order, undefined, { workflowId: "o-1" });
    await runtime.sleep("3h");
    const { startedAt, closedAt, pendingOperations } = await run.describe();
    const events = await Array.fromAsync(run.history());

    const source = { startedAt, closedAt, events, pendingOperations };
    const { rows, variables } = timelineOf(source, runtime.now());
    expect(rows.map(({ name }) => name)).toEqual(["pick / reserve", "sleep", "book", "delivered"]);
    const [reserve, sleep, book, delivered] = rows;
    expect(reserve).toMatchObject({ count: 3, failed: 0 });
    expect((sleep?.bars[0]?.to ?? 0) - (sleep?.bars[0]?.from ?? 0)).toBeGreaterThanOrEqual(36e5);
    expect(book).toMatchObject({ count: 1, failed: 1, lanes: 1 });
    expect(book?.bars.map(({ look }) => look)).toEqual(["failed", "delay", "work"]);
    expect(delivered?.bars).toMatchObject([{ look: "wait", to: runtime.now(), index: null }]);
    expect(variables.map(({ name, bands }) => [name, bands.map(({ value }) => value)])).toEqual([
      ["status", ["received", "booked"]],
    ]);
  });

  test("overlapping steps get separate lanes, consecutive ones share a lane", () => {
    const events = history(
      { key: "a#0/step:load#0", startedAt: 0, time: 10 },
      { key: "a#1/step:load#0", startedAt: 5, time: 20 },
      { key: "a#2/step:load#0", startedAt: 10, time: 30 },
    );
    expect(text(draw(events, 30))).toEqual(["a / load: work 0-10 @0, work 5-20 @1, work 10-30 @0"]);
  });

  test("a wait starts at the last event of its own branch", () => {
    const events = history(
      { key: "step:first#0", startedAt: 0, time: 10 },
      { key: "a#0/step:x#0", startedAt: 10, time: 50 },
      { type: "TimerFired", key: "a#1/sleep#0", time: 100 },
    );
    expect(text(draw(events, 100)).at(-1)).toBe("a / sleep: wait 10-100 @0");
  });

  test("the wait for a child starts with the child, whatever happens meanwhile", () => {
    const events = history(
      { type: "Sent", key: "child:invoice#0", time: 10 },
      { key: "step:x#0", startedAt: 10, time: 50 },
      { type: "ChildEnded", key: "child:invoice#0", time: 100 },
    );
    expect(text(draw(events, 100))).toContain("invoice: wait 0-10 @0, wait 10-100 @0");
  });

  test.each([{ type: "Admit" }, { type: "TimerFired", key: "$start" }])(
    "the first wait of a run starts when the function does, after $type",
    (start) => {
      const events = history(
        { ...start, time: 40 },
        { type: "TimerFired", key: "sleep#0", time: 100 },
      );
      expect(text(draw(events, 100))).toEqual(["sleep: wait 40-100 @0"]);
    },
  );

  test("waits that a fork has replayed take none of its time", () => {
    const events = history({ type: "TimerFired", key: "condition#0", time: 40 });
    const waits = [
      { key: "condition#0", name: "trial", startedAt: 0, end: { time: 40, index: 1 } },
      { key: "condition#1", name: "dunning", startedAt: 40 },
    ];
    const source = { startedAt: 1000, closedAt: null, events, pendingOperations: [], waits };
    expect(text(timelineOf(source, 1030))).toEqual([
      "trial: wait 1000-1000 @0",
      "dunning: wait 1000-1030 @0",
    ]);
  });

  test("a signal ends a wait, and is an instant if a step is running", () => {
    const idle = history({ type: "Signal", key: "go", time: 100 });
    expect(text(draw(idle, 100))).toEqual(["go: wait 0-100 @0"]);
    const busy = history(
      { type: "Signal", key: "go", time: 100 },
      { key: "step:x#0", startedAt: 20, time: 200 },
    );
    expect(text(draw(busy, 200))).toContain("go: wait 100-100 @0");
  });

  test("a step that returned something like an error has not failed", () => {
    const value = { error: "Error: none" };
    const events = history(
      { key: "step:a#0", startedAt: 0, time: 10, value },
      { key: "step:b#0", startedAt: 10, time: 20, value, hasFailed: true },
    );
    expect(text(draw(events, 20))).toEqual(["a: work 0-10 @0", "b: failed 10-20 @0"]);
  });

  test("a pending operation extends to the present", () => {
    const pending = { kind: "step", attempt: 0, nextAttemptAt: null, lastError: null };
    const source = {
      startedAt: 0,
      closedAt: null,
      events: history({ type: "StepAttemptFailed", key: "step:b#0", startedAt: 0, time: 10 }),
      pendingOperations: [
        { ...pending, key: "step:a#0" },
        { ...pending, key: "step:b#0", attempt: 1, nextAttemptAt: 500 },
        { ...pending, key: "$timeout", kind: "timeout", nextAttemptAt: 900 },
      ],
    };
    expect(text(timelineOf(source, 100))).toEqual([
      "b: failed 0-10 @0, delay 10-100 @0",
      "a: work 10-100 @0",
    ]);
    expect(text(timelineOf(source, 600))[0]).toBe(
      "b: failed 0-10 @0, delay 10-500 @0, work 500-600 @0",
    );
  });

  test("an update spans from its call to its result", () => {
    const events = history(
      { type: "Update", key: "add", time: 10 },
      { type: "UpdateCompleted", key: "update:add#0", time: 30 },
    );
    expect(text(draw(events, 30))).toEqual(["add: wait 10-30 @0"]);
  });
});

test("10,000 events are drawn in one row with a bounded number of lanes, also when all of them overlap", () => {
  const inTurn = Array.from({ length: 10_000 }, (_, at) => ({
    key: `turn#${at}/step:work#0`,
    startedAt: at * 10,
    time: at * 10 + 9,
  }));
  const atOnce = inTurn.map((line) => ({ ...line, startedAt: 0 }));
  for (const lines of [inTurn, atOnce]) {
    const events = history(...lines);
    const { rows } = draw(events, 100_000);
    expect(rows[0]?.count).toBe(10_000);
    expect(rows[0]?.isDense).toBe(lines === atOnce);
    expect(rows[0]?.lanes).toBe(lines === atOnce ? LANES_MAX : 1);
  }
});

test("a variable has the value that it had right after any event", () => {
  const events = history(
    { key: "var:status#0", time: 5, value: "received" },
    { key: "step:a#0", time: 10 },
    { key: "var:status#1", time: 20, value: "packed" },
    { key: "inner#0/var:status#0", time: 30, value: 7 },
  );
  const { variables } = draw(events, 40);
  expect(variables.map(({ name }) => name)).toEqual(["status", "inner#0/status"]);
  const [status] = variables;
  const values = [0, 1, 2, 3, 4].map((index) => status && bandAt(status, index)?.value);
  expect(values).toEqual([undefined, "received", "received", "packed", "packed"]);
});

test("the work of a child is not idle time of its parent, but its waits are", () => {
  const shape = [{ startedAt: 1000, endedAt: 7000, hasFailed: false }];
  const children = [{ startedAt: 0, closedAt: 90_000, pendingOperations: [], shape }];
  const source = { startedAt: 0, closedAt: 90_000, events: history(), pendingOperations: [] };
  expect(timelineOf({ ...source, children }, 90_000).busy).toEqual([{ from: 1000, to: 7000 }]);
});
