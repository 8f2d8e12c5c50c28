/**
 * A workflow that repeatedly continues as new at random moments: signals and cancellations race
 * with its cleanup, and the last run returns everything that its handlers received.
 */
import type { WorkflowDefinition } from "../../../../src/api/workflows/definition.ts";
import { defineWorkflow } from "../../../../src/index.ts";
import { SeededRandom } from "../../../../src/util/system/random.ts";
import type { ProgramInput } from "../one-node-program.ts";
import type { PlayWorld } from "./outside.ts";

interface SerialInput extends ProgramInput {
  /** Runs before this one. */
  readonly part?: number;
  /** Payloads of the signals that those have handled. */
  readonly poked?: readonly number[];
}

/** The workflow; what it does goes to `world`. */
export function defineSerial(world: PlayWorld): WorkflowDefinition<SerialInput, unknown[]> {
  return defineWorkflow({ name: "serial", version: 1 }, async (ctx, input: SerialInput) => {
    const { seed, length, part = 0 } = input;
    const random = new SeededRandom(seed + part);
    const poked = [...(input.poked ?? [])];
    const { workflowId } = ctx;
    const step = (name: string, delayMs: number): Promise<string> =>
      ctx.step(name, ({ idempotencyKey, attempt }) =>
        world.perform({ workflowId, name, idempotencyKey, attempt, delayMs }),
      );
    ctx.onSignal<number>("poke", async (scoped, payload) => {
      poked.push(payload);
      if (payload % 2 === 0) await scoped.sleep(5);
    });
    await ctx.sleep(random.below(60));
    await step("part", random.below(10));
    // The list itself: handlers may still add to it.
    if (part === length % 6) return [part, poked];
    try {
      return await ctx.continueAsNew(() => ({ seed, length, part: part + 1, poked }));
    } finally {
      await step("clean up", random.below(30));
    }
  });
}
