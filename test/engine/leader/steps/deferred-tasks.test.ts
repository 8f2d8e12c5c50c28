/** Goal: held steps start in arrival order, and no later step overtakes them. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import type { Workers } from "../../../../src/engine/leader/placement/workers.ts";
import { StepGate } from "../../../../src/engine/leader/steps/step-gate.ts";
import { Proposals } from "../../../../src/engine/leader/tasks/proposals.ts";
import { RunSlot } from "../../../../src/engine/leader/tasks/run-slot.ts";
import type { Task } from "../../../../src/engine/leader/tasks/task.ts";
import type { ActiveRun } from "../../../../src/machine/base/effects.ts";
import { FakeDisk, FakeLog } from "../../../support/nodes/fake-log.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";
import { Harness } from "../../support/harness.ts";

/** One group's held steps. The test runs their turns manually. */
class Line {
  readonly scheduler = new VirtualScheduler();
  readonly log = new FakeLog(new FakeDisk(), this.scheduler);
  readonly held: StepGate;
  /** Steps that have started, in order. */
  readonly begun: number[] = [];
  /** Steps whose run has been cancelled meanwhile. */
  readonly abandoned = new Set<number>();
  readonly #proposals = new Proposals({ log: this.log, scheduler: this.scheduler });
  readonly #turns: (() => void)[] = [];
  #drains = 0;

  constructor() {
    this.held = new StepGate(
      {
        log: this.log,
        proposals: this.#proposals,
        scheduler: this.scheduler,
        inTurn: (_slot, work) => this.#turns.push(work),
      },
      {} as Workers,
    );
  }

  get isOpen(): boolean {
    return this.#drains === 0 && this.log.contact;
  }

  /** Adds a step, which starts if it may. */
  come(step: number): void {
    const slot = new RunSlot({
      workflowId: `run-${step}`,
      runNumber: 1,
      pauseSeq: null,
    } as ActiveRun);
    const task = {
      slot,
      isStartRecorded: false,
      markNotStarted: () => {},
      start: () => {
        if (this.abandoned.has(step)) return;
        if (!this.held.admit(task, this.held.stepWait(slot, false, undefined), null, undefined))
          return;
        expect(this.isOpen).toBe(true);
        this.begun.push(step);
      },
    } as Task;
    task.start();
  }

  /** Runs the next turn. */
  turn(): void {
    this.#turns.shift()?.();
  }

  drain(): void {
    this.#drains += 1;
    this.held.drain();
  }

  endDrain(): void {
    if (this.#drains === 0) return;
    this.#drains -= 1;
    this.held.endDrain();
  }

  /** Lets time pass, without turns. */
  async pass(ms = 20): Promise<void> {
    await this.scheduler.run({ untilMs: this.scheduler.now() + ms });
  }

  /** Lifts all holds and runs the remaining turns. */
  async finish(): Promise<void> {
    this.log.contact = true;
    while (this.#drains > 0) this.endDrain();
    await this.pass();
    while (this.#turns.length > 0) {
      this.turn();
      await this.pass();
    }
  }
}

describe("held steps", () => {
  test("a step that arrives after the lease is regained does not overtake held steps that await their turn", async () => {
    const line = new Line();
    line.log.contact = false;
    line.come(1);
    line.come(2);
    line.log.contact = true;
    await line.pass();
    line.come(3);
    expect(line.begun).toEqual([]);
    line.turn();
    line.come(4);
    expect(line.begun).toEqual([1]);
    await line.finish();
    expect(line.begun).toEqual([1, 2, 3, 4]);
    // Nothing waits any more: the next step starts at once.
    line.come(5);
    expect(line.begun).toEqual([1, 2, 3, 4, 5]);
  });

  test("steps whose lease expires before their turn stay ahead of later steps", async () => {
    const line = new Line();
    line.log.contact = false;
    line.come(1);
    line.come(2);
    line.log.contact = true;
    await line.pass();
    line.log.contact = false;
    line.come(3);
    line.turn();
    line.turn();
    expect(line.begun).toEqual([]);
    await line.finish();
    expect(line.begun).toEqual([1, 2, 3]);
  });

  test("regaining the lease between two turns does not let the second step start first", async () => {
    const line = new Line();
    line.log.contact = false;
    line.come(1);
    line.come(2);
    line.log.contact = true;
    await line.pass();
    line.log.contact = false;
    line.turn();
    line.log.contact = true;
    line.turn();
    expect(line.begun).toEqual([]);
    await line.finish();
    expect(line.begun).toEqual([1, 2]);
  });

  test("a lease that is gained and lost between turns does not change the order", async () => {
    const line = new Line();
    line.log.contact = false;
    for (const step of [1, 2, 3]) line.come(step);
    line.log.contact = true;
    await line.pass();
    line.turn();
    line.log.contact = false;
    line.come(4);
    line.turn();
    line.turn();
    line.log.contact = true;
    await line.pass();
    line.come(5);
    await line.finish();
    expect(line.begun).toEqual([1, 2, 3, 4, 5]);
  });

  test("overlapping drains keep the remaining steps in order until the last drain ends", async () => {
    const line = new Line();
    line.drain();
    for (const step of [1, 2, 3]) line.come(step);
    line.endDrain();
    await line.pass();
    line.turn();
    line.drain();
    line.drain();
    line.come(4);
    line.turn();
    line.endDrain();
    await line.pass();
    line.turn();
    line.come(5);
    await line.pass();
    expect(line.begun).toEqual([1]);
    line.endDrain();
    line.come(6);
    await line.finish();
    expect(line.begun).toEqual([1, 2, 3, 4, 5, 6]);
  });

  test("an abandoned step does not delay the others", async () => {
    const line = new Line();
    line.log.contact = false;
    for (const step of [1, 2, 3]) line.come(step);
    line.abandoned.add(1);
    line.abandoned.add(3);
    line.log.contact = true;
    await line.pass();
    for (let turn = 0; turn < 3; turn += 1) line.turn();
    expect(line.begun).toEqual([2]);
    line.come(4);
    expect(line.begun).toEqual([2, 4]);
  });

  test("steps of an ended term never start, and their requested turns do not count in the next term", async () => {
    const line = new Line();
    line.log.contact = false;
    for (const step of [1, 2]) line.come(step);
    line.log.contact = true;
    await line.pass();
    line.held.clear();
    line.log.contact = false;
    line.come(3);
    line.log.contact = true;
    await line.pass();
    line.turn();
    line.turn();
    line.come(4);
    expect(line.begun).toEqual([]);
    await line.finish();
    expect(line.begun).toEqual([3, 4]);
  });

  test("steps start in arrival order under any sequence of holds and releases (fast-check)", async () => {
    const move = fc.constantFrom(
      ...(["come", "come", "come", "turn", "turn", "turn", "time", "time"] as const),
      ...(["contact", "no contact", "drain", "go on", "abandon"] as const),
    );
    await fc.assert(
      fc.property(fc.array(move, { maxLength: 120 }), async (moves) => {
        const line = new Line();
        let came = 0;
        for (const one of moves) {
          if (one === "come") line.come((came += 1));
          else if (one === "turn") line.turn();
          else if (one === "time") await line.pass(6);
          else if (one === "contact") line.log.contact = true;
          else if (one === "no contact") line.log.contact = false;
          else if (one === "drain") line.drain();
          else if (one === "go on") line.endDrain();
          else if (came > 0 && !line.begun.includes(came)) line.abandoned.add(came);
        }
        await line.finish();
        const all = Array.from({ length: came }, (_, at) => at + 1);
        expect(line.begun).toEqual(all.filter((step) => !line.abandoned.has(step)));
      }),
      { numRuns: 500, seed: 11 },
    );
  });
});

test("steps of runs that start while others are held start after them", async () => {
  const started: string[] = [];
  const workflow = defineWorkflow({ name: "line", version: 1 }, async (ctx, name: string) => {
    await ctx.step(name, () => {
      started.push(name);
      // After the first step has started, no other can for a while.
      if (started.length === 1) node.log.contact = false;
    });
  });
  const node = await Harness.open({ workflows: [workflow] });
  node.log.contact = false;
  const names = ["a", "b", "c", "d", "e", "f"];
  for (const name of names.slice(0, 3)) {
    await node.start(workflow, name, { workflowId: name });
    await node.advance(1);
  }
  const drained = node.group.drain(10);
  node.log.contact = true;
  await node.wait(drained);
  await node.start(workflow, "d", { workflowId: "d" });
  node.group.endDrain();
  await node.start(workflow, "e", { workflowId: "e" });
  await node.advance(50);
  expect(started).toEqual(["a"]);
  node.log.contact = true;
  await node.start(workflow, "f", { workflowId: "f" });
  for (const name of names) await node.wait(node.get(workflow, name).waitForCompletion());
  expect(started).toEqual(names);
});
