// Goal: waiting steps start in a fair order, and none starves. Method: steps of a few runs, started
// while there is capacity.
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  StepPlacement,
  WaitingSteps,
} from "../../../../src/engine/leader/placement/waiting-steps.ts";
import type { RunSlot } from "../../../../src/engine/leader/tasks/run-slot.ts";
import type { Task } from "../../../../src/engine/leader/tasks/task.ts";

class Waiting {
  readonly lines = new WaitingSteps();
  readonly fullKeys = new Set<string>();
  offers = 0;
  readonly #slots = new Map<string, RunSlot>();
  readonly #names = new Map<StepPlacement, string>();

  add(run: string, priority = 0, label = "any", queueKey = ""): void {
    const slot = this.#slots.get(run) ?? ({} as RunSlot);
    this.#slots.set(run, slot);
    const runOn = label === "any" ? "any" : { label };
    const number = this.#names.size + 1;
    const placement = new StepPlacement(
      { slot } as Task,
      { runOn, queues: [{ name: "one" }], queueKey, priority },
      number,
    );
    this.#names.set(placement, `${run}${number}`);
    this.lines.add(placement);
  }

  /** Returns the names of the steps that start with this much capacity. */
  go(room: number, isOpen: (placement: StepPlacement) => boolean = () => true): string[] {
    let left = room;
    const gone = this.lines.dequeue((placement) => {
      this.offers += 1;
      if (left === 0 || !isOpen(placement)) return "full";
      if (this.fullKeys.has(placement.queueKey)) return "keyFull";
      left -= 1;
      return "assigned";
    });
    return [...gone].map((placement) => this.#names.get(placement) ?? "");
  }
}

describe("waiting steps", () => {
  test("start round-robin by run, in call order", () => {
    const waiting = new Waiting();
    for (let count = 0; count < 4; count += 1) waiting.add("a");
    waiting.add("b");
    waiting.add("c");
    expect(waiting.go(6)).toEqual(["a1", "b5", "c6", "a2", "a3", "a4"]);
    expect(waiting.lines.isEmpty).toBe(true);
  });

  test("start by priority, except that every tenth is the one that has waited longest", () => {
    const waiting = new Waiting();
    waiting.add("low");
    for (let count = 0; count < 12; count += 1) waiting.add("high", 1);
    const order = waiting.go(12);
    expect(order.indexOf("low1")).toBe(9);
  });

  test("are not delayed by steps that wait for something else", () => {
    const waiting = new Waiting();
    waiting.add("a", 5, "gpu");
    waiting.add("b");
    expect(waiting.go(2, ({ runOn }) => runOn === "any")).toEqual(["b2"]);
    expect(waiting.go(1)).toEqual(["a1"]);
  });

  test("take turns by key, and within a key by run", () => {
    const waiting = new Waiting();
    for (const run of "aabc") waiting.add(run, 0, "any", "x");
    for (const run of "dd") waiting.add(run, 0, "any", "y");
    expect(waiting.go(6)).toEqual(["a1", "d5", "b3", "d6", "c4", "a2"]);
  });

  test.each([
    ["without a key", "any", ""],
    ["of another key on other nodes", "gpu", "x"],
  ])("with a key do not wait for a backlog %s", (_, label, key) => {
    const waiting = new Waiting();
    for (let run = 0; run < 99; run += 1) waiting.add(`${run}-`, 0, label, key);
    waiting.add("small", 0, "any", "y");
    expect(waiting.go(2)).toEqual(["0-1", "small100"]);
  });

  test("of a low priority start in each of two keys that alternate", () => {
    const waiting = new Waiting();
    for (const key of "xy") waiting.add("low", 0, "any", key);
    for (const key of "xy".repeat(30)) waiting.add("high", 1, "any", key);
    expect(waiting.go(20).slice(18)).toEqual(["low1", "low2"]);
  });

  test("of a key at its limit are offered once, and again when the key is released", () => {
    const waiting = new Waiting();
    for (let key = 0; key < 1000; key += 1) {
      waiting.fullKeys.add(`${key}`);
      waiting.add("run", 0, "any", `${key}`);
      expect(waiting.go(5)).toEqual([]);
    }
    waiting.fullKeys.delete("6");
    waiting.lines.release("6");
    expect([waiting.go(5), waiting.offers]).toEqual([["run7"], 1001]);
  });

  test("all start exactly once, under random arrivals and removals (SEED=9)", async () => {
    const step = fc.tuple(
      fc.constantFrom("a", "b", "c"),
      fc.nat(3),
      fc.constantFrom("any", "gpu"),
      fc.constantFrom("", "x", "y"),
    );
    const property = fc.property(fc.array(fc.oneof(step, fc.nat(4))), (script) => {
      const waiting = new Waiting();
      const gone: string[] = [];
      let added = 0;
      for (const part of script) {
        if (typeof part === "number") gone.push(...waiting.go(part));
        else {
          waiting.add(...part);
          added += 1;
        }
      }
      gone.push(...waiting.go(Infinity));
      expect(new Set(gone).size).toBe(added);
      expect(gone).toHaveLength(added);
      expect(waiting.lines.isEmpty).toBe(true);
    });
    await fc.assert(property, { seed: 9, numRuns: 300 });
  });
});
