/**
 * Goal: the small parts of the engine keep their own invariants: turns, queue, timers, random
 * numbers, tasks.
 */
import * as fc from "fast-check";
import { describe, expect, test, vi } from "vitest";
import { Hydration } from "../../../../src/engine/cache/cached-runs.ts";
import { CheckpointQueue } from "../../../../src/engine/execution/base/checkpoint-queue.ts";
import { noGuard } from "../../../../src/engine/execution/base/run-guard.ts";
import { TurnQueue, type TurnTaker } from "../../../../src/engine/execution/base/turn-queue.ts";
import { Signals } from "../../../../src/engine/execution/messages/signals.ts";
import { RunRandom } from "../../../../src/engine/execution/operations/scope.ts";
import { VariableCell } from "../../../../src/engine/execution/variables/replicated-var.ts";
import { DueTimers, type Timer, TimerHeap } from "../../../../src/engine/leader/tasks/timers.ts";
import type { ActiveRun } from "../../../../src/machine/base/effects.ts";
import { REPLAY_RULES, rulesOf } from "../../../../src/model/base/replay-rules.ts";
import type { RunEvent } from "../../../../src/model/runs/history-event.ts";
import { decodePayload, encodePayload } from "../../../../src/model/values/payload-codec.ts";
import { randomId } from "../../../../src/util/bytes/ids.ts";
import { systemScheduler } from "../../../../src/util/system/scheduler.ts";
import { TaskGroup } from "../../../../src/util/system/task-group.ts";
import { LoopScheduler } from "../../../support/loop-scheduler.ts";
import { MemoryState } from "../../../support/nodes/memory-state.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";

describe("TurnQueue", () => {
  test("a turn is directly followed by its drain, in request order", () => {
    const scheduler = new LoopScheduler();
    const log: string[] = [];
    const turns = new TurnQueue({ scheduler, guard: noGuard, turnBudgetMs: 5, onError: fail });
    const taker = (name: string): TurnTaker => ({
      run: { workflowId: name, runNumber: 1 },
      turn: () => {
        log.push(`${name} turn`);
        expect(turns.current).not.toBeNull();
      },
      drained: () => log.push(`${name} drained`),
    });
    for (const name of ["a", "b"]) turns.enqueue(taker(name));
    scheduler.iterate();
    expect(log).toEqual(["a turn", "a drained", "b turn", "b drained"]);
    expect(turns.isInTurn).toBe(false);
  });

  test("code that runs after a turn in the same event loop pass is attributed to no run", async () => {
    const scheduler = systemScheduler;
    const turns = new TurnQueue({ scheduler, guard: noGuard, turnBudgetMs: 60_000, onError: fail });
    const seen: string[] = [];
    const see = (when: string): void => {
      seen.push(`${when}: ${turns.current?.run.workflowId ?? "nobody"}`);
    };
    const isOver = new Promise<void>((resolve) => {
      turns.enqueue({
        run: { workflowId: "a", runNumber: 1 },
        turn: () => {
          // Due timers are called after the immediates.
          setTimeout(() => {
            see("timer");
            resolve();
          }, 1);
          for (const start = performance.now(); performance.now() < start + 3;);
          queueMicrotask(() => see("turn"));
        },
        // Here its steps are called.
        drained: () => queueMicrotask(() => see("drained")),
      });
    });
    setImmediate(() => see("immediate"));
    await isOver;
    expect(seen).toEqual(["turn: a", "drained: a", "immediate: nobody", "timer: nobody"]);
  });

  test("turns get their budget in each iteration, and the rest continue in the next, round-robin", () => {
    const scheduler = new LoopScheduler();
    const turns = new TurnQueue({ scheduler, guard: noGuard, turnBudgetMs: 5, onError: fail });
    const log: string[] = [];
    const taker = (name: string, rounds: number): TurnTaker => {
      let left = rounds;
      const self: TurnTaker = {
        run: { workflowId: name, runNumber: 1 },
        turn: () => {
          scheduler.time += 2;
          log.push(name);
        },
        drained: () => {
          left -= 1;
          if (left > 0) turns.enqueue(self);
        },
      };
      return self;
    };
    for (const name of ["a", "b", "c", "d"]) turns.enqueue(taker(name, 3));
    const iterations: string[][] = [];
    while (scheduler.iterate()) iterations.push(log.splice(0));
    // Three turns of 2 ms exceed the 5 ms; no run gets a second turn before all have had their
    // first.
    expect(iterations.every((iteration) => iteration.length <= 3)).toBe(true);
    expect(iterations.flat().join("")).toBe("abcdabcdabcd");
  });

  test("the macrotasks for a turn do not grow with the number of turns that wait", () => {
    const macrotasksPerTurn = (count: number): number => {
      const scheduler = new LoopScheduler();
      const setImmediate = vi.spyOn(scheduler, "setImmediate");
      const turns = new TurnQueue({ scheduler, guard: noGuard, turnBudgetMs: 5, onError: fail });
      const order: number[] = [];
      for (let runNumber = 0; runNumber < count; runNumber += 1) {
        const turn = (): void => void (scheduler.time += 0.05);
        const run = { workflowId: "r", runNumber };
        turns.enqueue({ run, turn, drained: () => order.push(runNumber) });
      }
      while (scheduler.iterate());
      expect(order).toEqual(Array.from({ length: count }, (_, at) => at));
      return setImmediate.mock.calls.length / count;
    };
    expect(macrotasksPerTurn(10_000)).toBeLessThan(macrotasksPerTurn(1000) * 1.2);
  });

  test("an error thrown by a turn stops the queue and is reported", () => {
    const scheduler = new LoopScheduler();
    const errors: unknown[] = [];
    const turns = new TurnQueue({
      scheduler,
      guard: noGuard,
      turnBudgetMs: 5,
      onError: (e) => errors.push(e),
    });
    const drained: string[] = [];
    const run = { workflowId: "r", runNumber: 1 };
    turns.enqueue({
      run,
      turn: () => {
        throw new Error("broken");
      },
      drained: () => drained.push("a"),
    });
    turns.enqueue({ run, turn: () => drained.push("b"), drained: () => {} });
    while (scheduler.iterate());
    expect(errors).toHaveLength(1);
    expect(drained).not.toContain("b");
  });
});

describe("CheckpointQueue", () => {
  const event = (seq: number): RunEvent => ({
    seq,
    machineTime: seq,
    historyBytes: seq,
    command: { type: "TimerFired", workflowId: "w", runId: new Uint8Array(16), key: "sleep#0" },
  });

  test("returns the appended events, across many truncations", () => {
    const queue = new CheckpointQueue();
    let appended = 0;
    let taken = 0;
    for (let round = 0; round < 200; round += 1) {
      for (let count = 0; count < (round * 7) % 41; count += 1) queue.append(event(appended++));
      for (let count = 0; count < (round * 5) % 37 && queue.length > 0; count += 1) {
        expect(queue.peek()?.seq).toBe(taken);
        expect(queue.take().seq).toBe(taken);
        taken += 1;
      }
    }
    expect(queue.consumedThrough).toBe(taken - 1);
    expect(queue.length).toBe(appended - taken);
  });

  test("a gap or a duplicate violates an invariant", () => {
    const queue = new CheckpointQueue();
    expect(() => queue.append(event(1))).toThrow("expected 0");
    queue.append(event(0));
    expect(() => queue.append(event(0))).toThrow("expected 1");
    queue.take();
    expect(() => queue.take()).toThrow("empty");
  });
});

describe("TimerHeap", () => {
  const isSame = (one: Timer, other: Timer): boolean =>
    one.run === other.run && one.operation === other.operation;
  const deadlinesOf = (timers: readonly Timer[]): number[] =>
    timers.map(({ operation }) => operation.deadline).sort((a, b) => a - b);

  test("returns live timers by deadline, as a sorted list would (fast-check)", async () => {
    const action = fc.oneof(
      fc.record({ type: fc.constant("add" as const), deadline: fc.nat({ max: 50 }) }),
      fc.record({ type: fc.constant("remove" as const), at: fc.nat({ max: 30 }) }),
      fc.record({ type: fc.constant("take" as const) }),
    );
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 300 }), (actions) => {
        let naive: Timer[] = [];
        const heap = new TimerHeap((timer) => naive.some((one) => isSame(one, timer)));
        for (const one of actions) {
          if (one.type === "add") {
            const { deadline } = one;
            const operation = { key: "sleep#0", deadline, attempt: 0, progress: null };
            // The heap reads nothing from a run.
            const timer: Timer = { run: {} as Timer["run"], operation };
            naive.push(timer);
            heap.add(timer);
          } else if (one.type === "remove") {
            if (naive[one.at] === undefined) continue;
            naive = naive.filter((_, at) => at !== one.at);
            heap.removed();
          } else {
            const earliest = deadlinesOf(naive)[0];
            expect(heap.peek()).toBe(earliest);
            const taken = heap.pop();
            expect(taken?.operation.deadline).toBe(earliest);
            naive = naive.filter((other) => taken === undefined || !isSame(other, taken));
          }
        }
        const rest: number[] = [];
        for (let next = heap.pop(); next !== undefined; next = heap.pop())
          rest.push(next.operation.deadline);
        expect(rest).toEqual(deadlinesOf(naive));
      }),
      { numRuns: 500, seed: 7 },
    );
  });
});

test("a timer that fired too early is checked again soon, even if other timers are due much later", async () => {
  const scheduler = new VirtualScheduler();
  const fired: number[] = [];
  const timers: DueTimers = new DueTimers({
    scheduler,
    machineTimeNow: () => scheduler.now(),
    isLive: () => true,
    due: (timer) => {
      fired.push(scheduler.now());
      // The machine's answer comes later.
      if (fired.length === 1) scheduler.setImmediate(() => timers.addAgain(timer));
    },
  });
  const timerAt = (deadline: number): Timer => ({
    run: {} as Timer["run"],
    operation: { key: "sleep#0", deadline, attempt: 0, progress: null },
  });
  timers.arm([timerAt(100), timerAt(3_600_000)]);
  await scheduler.run();
  expect(fired).toEqual([100, 101, 3_600_000]);
});

test("timers that fall due together fire in order, as fast as the log commits them", async () => {
  const scheduler = new VirtualScheduler();
  const fired: string[] = [];
  let [inFlight, inFlightMax] = [0, 0];
  const timers: DueTimers = new DueTimers({
    scheduler,
    machineTimeNow: () => scheduler.now(),
    isLive: () => true,
    due: (timer) => {
      timers.fire(timer, (owner) => {
        fired.push(timer.operation.key);
        inFlight += 1;
        inFlightMax = Math.max(inFlightMax, inFlight);
        scheduler.setTimeout(() => {
          inFlight -= 1;
          owner.proposalSettled({ type: "lost" });
        }, 50);
        return true;
      });
    },
  });
  const keys = Array.from({ length: 2000 }, (_, at) => `sleep#${at}`);
  const operation = { deadline: 100, attempt: 0, progress: null };
  timers.arm(keys.map((key) => ({ run: {} as Timer["run"], operation: { ...operation, key } })));
  await scheduler.run();
  expect(fired).toEqual(keys);
  expect(inFlightMax).toBe(256);
  expect(scheduler.now()).toBe(100 + 8 * 50);
});

test("a distant timer is barely late after the machine was suspended", async () => {
  const HOUR_MS = 3_600_000;
  const scheduler = new VirtualScheduler();
  let suspendedMs = 0;
  const fired: number[] = [];
  let looks = 0;
  const timers: DueTimers = new DueTimers({
    scheduler,
    machineTimeNow: () => {
      looks += 1;
      return scheduler.now() + suspendedMs;
    },
    isLive: () => true,
    due: () => fired.push(scheduler.now() + suspendedMs),
  });
  const operation = { key: "sleep#0", deadline: 8 * HOUR_MS, attempt: 0, progress: null };
  timers.arm([{ run: {} as Timer["run"], operation }]);
  await scheduler.run({ untilMs: HOUR_MS });
  suspendedMs = 12 * HOUR_MS;
  await scheduler.run();
  expect(fired).toEqual([expect.any(Number)]);
  expect(fired[0]).toBeLessThanOrEqual(13 * HOUR_MS + (7 * HOUR_MS) / 16);
  // Otherwise it is on time, after few checks.
  const from = scheduler.now() + suspendedMs;
  fired.length = 0;
  looks = 0;
  timers.arm([
    { run: {} as Timer["run"], operation: { ...operation, deadline: from + 9000 * HOUR_MS } },
  ]);
  await scheduler.run();
  expect(fired).toEqual([from + 9000 * HOUR_MS]);
  expect(looks).toBeLessThan(500);
});

test("a distant timer is on time after a real machine was suspended", async () => {
  const HOUR_MS = 3_600_000;
  const clock = new VirtualScheduler();
  const scheduler = Object.assign(clock, { clockCheckMs: systemScheduler.clockCheckMs });
  let suspendedMs = 0;
  const fired: number[] = [];
  const timers: DueTimers = new DueTimers({
    scheduler,
    machineTimeNow: () => clock.now() + suspendedMs,
    isLive: () => true,
    due: () => fired.push(clock.now() + suspendedMs),
  });
  const operation = { key: "sleep#0", deadline: 8 * HOUR_MS, attempt: 0, progress: null };
  timers.arm([{ run: {} as Timer["run"], operation }]);
  await clock.run({ untilMs: HOUR_MS });
  suspendedMs = 12 * HOUR_MS;
  await clock.run();
  expect(fired).toEqual([expect.any(Number)]);
  expect(fired[0]).toBeLessThanOrEqual(13 * HOUR_MS + 1000);
});

test("random numbers differ between two scopes of a run, and are the same for the same scope", () => {
  const roll = (scope: string): number[] => {
    const random = new RunRandom("00ff", scope);
    return Array.from({ length: 9 }, () => random.random());
  };
  expect(roll("")).toEqual(roll(""));
  expect(roll("")).not.toEqual(roll("item#1/"));
  expect(new Set(roll("")).size).toBe(9);
});

test("random ids are private and do not repeat", () => {
  const ids = Array.from({ length: 1000 }, () => randomId(16));
  expect(new Set(ids.map((id) => Buffer.from(id).toString("hex"))).size).toBe(1000);
  const copy = Buffer.from(ids[0] ?? []).toString("hex");
  randomId(16).fill(0);
  expect(Buffer.from(ids[0] ?? []).toString("hex")).toBe(copy);
});

describe("Hydration", () => {
  const run = { workflowId: "a", runNumber: 1 } as ActiveRun;

  test("a run that is deleted before its history is read does not stop the node", async () => {
    const errors: unknown[] = [];
    const state = new MemoryState();
    const onError = (error: unknown): void => {
      errors.push(error);
    };
    const hydration = new Hydration({ state, group: 1, concurrencyMax: 1, onError });
    let isActive = true;
    const request = { run, through: 3, isRequested: () => isActive, onRead: () => fail("read") };
    // The first run ends while its history is being read; the second read has not started.
    hydration.read(request);
    hydration.read(request);
    isActive = false;
    await new Promise((resolve) => setImmediate(resolve));
    expect(errors).toEqual([]);

    // The history of a run that has not ended must exist.
    isActive = true;
    hydration.read(request);
    await new Promise((resolve) => setImmediate(resolve));
    expect(errors).toEqual([expect.objectContaining({ name: "InvariantError" })]);
    await hydration.close();
  });
});

describe("TaskGroup", () => {
  test("waits for its tasks, reports their errors, and accepts none after close", async () => {
    const errors: string[] = [];
    const tasks = new TaskGroup((error, name) =>
      errors.push(`${name}: ${(error as Error).message}`),
    );
    const log: string[] = [];
    tasks.run("slow", async () => {
      await Promise.resolve();
      tasks.run("nested", async () => {
        log.push("nested");
      });
      log.push("slow");
    });
    tasks.run("bad", async () => {
      throw new Error("no");
    });
    tasks.run("sync", () => {
      throw new Error("thrown");
    });
    await Promise.resolve();
    await tasks.close();
    tasks.run("late", async () => {
      log.push("late");
    });
    expect(log.toSorted()).toEqual(
      ["slow"].concat(log.includes("nested") ? ["nested"] : []).toSorted(),
    );
    expect(errors.toSorted()).toEqual(["bad: no", "sync: thrown"]);
    expect(tasks.closed).toBe(true);
  });
});

// A view would keep its slab, or its history row, in memory for as long as the run waits.
describe("a waiting run retains", () => {
  const options = { field: "value", limitBytes: 1000 };

  test("only a copy of a variable's value", async () => {
    const values: Promise<unknown>[] = [];
    const cell = new VariableCell<number[]>("v", {
      limitBytes: 1000,
      rules: rulesOf(REPLAY_RULES),
      enter: () => {},
      isInTurn: () => true,
      assign: (work, { cancelled }) => {
        if (work.type === "assign" && work.outcome.type === "value") work.outcome.payload.fill(0);
        const value = Promise.resolve();
        values.push(value);
        expect(cancelled).toBeTypeOf("function");
        return value;
      },
    });
    const committed = encodePayload([1, 2], options);
    cell.opened(committed);
    committed.fill(0);
    expect(cell.value).toEqual([1, 2]);
    await cell.set([3]);
    let seen: unknown;
    await cell.update((current) => {
      seen = current;
      return current;
    });
    expect(seen).toEqual([3]);
    expect(values).toHaveLength(2);
  });

  test("only a copy of an unconsumed signal's payload", () => {
    const signals = new Signals({
      handlerStarted: () => {},
      handlerEnded: () => {},
      handlerFailed: fail,
    });
    const payload = encodePayload("paid", options);
    expect(signals.receive({ name: "news", payload }, { seq: 1, behind: -1 })).toBeNull();
    payload.fill(0);
    expect(decodePayload(signals.take("news")?.payload ?? payload, "news")).toBe("paid");
  });
});

function fail(error: unknown): never {
  throw error;
}
