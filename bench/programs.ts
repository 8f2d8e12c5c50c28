/**
 * The workflows of the workloads, and the samples that they collect where they run. The same on
 * every node of a cluster.
 */
import { setTimeout as delay } from "node:timers/promises";
import {
  type AnyWorkflow,
  defineWorkflow,
  type StepOptions,
  unguarded,
  type WorkflowDefinition,
} from "raftwork";
import { Samples } from "./figures.ts";

/** Steps of the sequential workflow. */
export const STEPS = 10;
/** The sum that it returns. */
export const STEPS_SUM = 45;
/** Parallel steps. */
export const FANOUT = 100;
/** The sum of their results. */
export const FANOUT_SUM = 4950;
/** Bytes of a step's result. */
export const RESULT_BYTES = 200;
/** How long a step of W8 waits, in ms. */
const WAIT_MS = 10;

/** The work of each step in a run with many steps. */
export interface ManySteps {
  readonly count: number;
  readonly ms: number;
  /** True if the steps compute; otherwise they only wait. */
  readonly isBusy: boolean;
}

/** The workflows of one node. */
export interface Programs {
  readonly many: WorkflowDefinition<ManySteps, string[]>;
  readonly tenSteps: WorkflowDefinition<void, number>;
  readonly sleeper: WorkflowDefinition<number, number>;
  readonly fanout: WorkflowDefinition<void, number>;
  /** Ten steps that wait, by their placement. */
  readonly waiting: Readonly<Record<string, WorkflowDefinition<void, number>>>;
  readonly all: readonly AnyWorkflow[];
  /** Time from one step of a run to its next, in ms, measured where steps run. */
  readonly gaps: Samples;
  /** Time from a sleep's deadline, counted from its call, until its function resumed, in ms. */
  readonly lateness: Samples;
  /** From the first of the parallel steps to the last, in ms. */
  readonly fanouts: Samples;
}

/** Creates the workflows with empty samples. */
export function makePrograms(): Programs {
  const gaps = new Samples();
  const lateness = new Samples();
  const fanouts = new Samples();
  const tenSteps = defineWorkflow({ name: "ten_steps", version: 1 }, async (ctx) => {
    let sum = 0;
    let before = 0;
    for (let at = 0; at < STEPS; at += 1) {
      const result = await ctx.step("step", () => {
        const now = performance.now();
        if (before !== 0) gaps.add(now - before);
        before = now;
        return stepResult(at);
      });
      sum += numberOf(result);
    }
    return sum;
  });
  const sleeper = defineWorkflow({ name: "sleeper", version: 1 }, async (ctx, duration: number) => {
    const before = measuredNow();
    await ctx.sleep(duration);
    lateness.add(measuredNow() - before - duration);
    return 1;
  });
  const fanout = defineWorkflow({ name: "fanout", version: 1 }, async (ctx) => {
    const before = measuredNow();
    const steps = Array.from({ length: FANOUT }, (_, at) => ctx.step("step", () => stepResult(at)));
    const results = await Promise.all(steps);
    fanouts.add(measuredNow() - before);
    return results.reduce((sum, result) => sum + numberOf(result), 0);
  });
  const many = defineWorkflow({ name: "many", version: 1 }, async (ctx, input: ManySteps) => {
    const options = input.isBusy ? ({ runOn: "others" } as const) : {};
    const steps = Array.from({ length: input.count }, () =>
      ctx.step("step", ({ nodeId }) => workFor(input, nodeId), options),
    );
    return Promise.all(steps);
  });
  const waiting = {
    default: defineWaiting("default", {}),
    leader: defineWaiting("leader", { runOn: "leader" }),
    auto: defineWaiting("auto", { runOn: "auto" }),
  };
  const all = [tenSteps, sleeper, fanout, many, ...Object.values(waiting)];
  return { tenSteps, sleeper, fanout, many, waiting, all, gaps, lateness, fanouts };
}

async function workFor({ ms, isBusy }: ManySteps, result: string): Promise<string> {
  const end = performance.now() + ms;
  if (isBusy) while (performance.now() < end);
  else await delay(ms);
  return result;
}

/** Defines a workflow of ten sequential steps that wait. */
function defineWaiting(
  name: string,
  options: Pick<StepOptions, "runOn">,
): WorkflowDefinition<void, number> {
  return defineWorkflow({ name: `waiting_${name}`, version: 1 }, async (ctx) => {
    let sum = 0;
    for (let at = 0; at < STEPS; at += 1) {
      sum += numberOf(await ctx.step("step", () => delay(WAIT_MS, stepResult(at)), options));
    }
    return sum;
  });
}

/** A step's result: 200 bytes as JSON, different for each number. */
export function stepResult(number: number): { readonly value: string } {
  const overhead = '{"value":""}'.length;
  return { value: `${number}`.padStart(RESULT_BYTES - overhead, "x") };
}

/** The number in a step's result. */
export function numberOf({ value }: { readonly value: string }): number {
  return Number(value.slice(value.lastIndexOf("x") + 1));
}

/**
 * Throws if a result differs from what its steps returned, because a fast wrong answer must not be
 * reported.
 */
export function expectSum(actual: unknown, expected: number | string): void {
  if (actual !== expected) throw new Error(`expected ${expected}, got ${String(actual)}`);
}

/** Reads the clock in a workflow function, for a measurement that does not affect the run. */
export function measuredNow(): number {
  return unguarded(() => performance.now());
}
