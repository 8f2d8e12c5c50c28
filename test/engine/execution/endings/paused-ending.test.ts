/**
 * Goal: a run whose function has returned starts nothing more, even if a pause and an election
 * delay its end.
 */
import { expect, test, vi } from "vitest";
import { defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import { commandsOf, Harness } from "../../support/harness.ts";

test.each(["re-election", "restart"])(
  "a step that has lost its race at once does not start after a %s",
  async (change) => {
    const late = vi.fn();
    const workflow = defineWorkflow({ name: "returns", version: 1 }, async (ctx) => {
      ctx.onSignal("note", () => {});
      await ctx.waitForSignal("go");
      const loser = ctx.step("late", late, { semantics: "atMostOnce" });
      await Promise.race([loser, ctx.condition(() => true)]);
    });
    const workflows = [workflow];
    let node = await Harness.open({ workflows });
    const run = () => node.get(workflow, "run");
    const propose = async (...calls: (() => Promise<unknown>)[]) => {
      await node.advance(10);
      node.log.commitsAtOnce = false;
      for (const call of calls) {
        void call().catch(() => {});
        await node.advance(1);
      }
    };
    await node.start(workflow, undefined, { workflowId: "run" });
    await propose(
      () => run().signal("go"),
      () => run().pause(),
    );
    node.log.commit();
    await propose(() => run().signal("deferred"));
    node.log.commit();
    node.log.commitsAtOnce = true;
    await node.advance(10);
    if (change === "restart") {
      await node.crash();
      node = await Harness.open({ workflows, disk: node.disk, scheduler: node.scheduler });
    } else {
      node.log.depose();
      await node.advance(10);
      node.log.lead();
    }
    // The signal gets the first end refused, which would give the step time to start.
    await propose(
      () => run().resume(),
      () => run().signal("note"),
    );
    node.log.commit((_entry, at) => at === 0);
    for (let round = 0; round < 8; round += 1) {
      await node.advance(1);
      node.log.commit();
    }
    expect(late).not.toHaveBeenCalled();
    expect(commandsOf(node).at(-1)?.type).toBe("RunComplete");
    await node.crash();
  },
);
