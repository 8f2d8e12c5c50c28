/** Goal: a wait that has lost its race never takes an approval. Method: one node and three. */
import { expect } from "vitest";
import { type Context, workflowOf } from "../../../support/workflows.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

function approvalWith(decided: (ctx: Context) => Promise<string>) {
  return workflowOf(async (ctx) => {
    for (const wait of ["1h", "1d"] as const) {
      const answer = await Promise.race([decided(ctx), ctx.sleep(wait)]);
      if (answer !== undefined) return answer;
      await ctx.step("remind", () => {});
    }
    return "expired";
  });
}

type Decision = { verdict: string };

describeModes(MODES, (mode, test) => {
  test("a second wait blocks the run, which gets its approval once it is repaired", async () => {
    const wrong = approvalWith(
      async (ctx) => (await ctx.waitForSignal<Decision>("decided")).verdict,
    );
    await using runtime = await openIn(mode, [wrong]);
    const run = await runtime.startWorkflow(wrong);
    await runtime.sleep("2h");
    await run.signal("decided", { verdict: "approved" });
    await runtime.sleep("2d");
    expect((await run.describe()).blockedBy).toMatch(
      /second-wait\.test\.ts:\d+.*race ctx\.waitForSignal\("decided"\)\.then/,
    );
    const repaired = approvalWith((ctx) =>
      ctx.waitForSignal<Decision>("decided").then(({ verdict }) => verdict),
    );
    await runtime.restart({ workflows: [repaired] });
    expect(await run.waitForCompletion()).toBe("approved");
  });
});
