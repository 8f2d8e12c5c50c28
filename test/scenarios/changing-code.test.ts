/** Goal: scenarios in which the code changes while runs are in progress. Method: one node and three, in every mode. */
import { defineWorkflow, type WorkflowContext } from "raftwork";
import { expect } from "vitest";
import { describeModes, MODES, openIn, withPostgres } from "./modes.ts";

const ROUNDS = 3;

type Round = (ctx: WorkflowContext) => Promise<string>;

/** A loop of three iterations, each an hour long. */
function looping(round: Round) {
  return defineWorkflow({ name: "looping", version: 1 }, async (ctx): Promise<string[]> => {
    const log: string[] = [];
    for (let at = 0; at < ROUNDS; at += 1) {
      log.push(await round(ctx));
      await ctx.sleep("1h");
    }
    return log;
  });
}

const old: Round = (ctx) => ctx.step("post", () => "post");
const changed: Round = async (ctx) =>
  (await ctx.patched("courier")) ? ctx.step("courier", () => "courier") : old(ctx);
const withoutMarker: Round = (ctx) => ctx.step("courier", () => "courier");

describeModes(withPostgres(MODES), (mode, test) => {
  test("scenario 118: runs in progress take the old branch in every iteration, others the new one, and the marker can be removed", async () => {
    await using runtime = await openIn(mode, [looping(old)]);
    const first = await runtime.startWorkflow(looping(old), undefined, { workflowId: "first" });
    await runtime.sleep("90m");
    await runtime.restart({ workflows: [looping(changed)] });
    const next = await runtime.startWorkflow(looping(changed), undefined, { workflowId: "next" });
    expect(await first.waitForCompletion()).toEqual(["post", "post", "post"]);
    await runtime.restart({ workflows: [looping(withoutMarker)] });
    expect(await next.waitForCompletion()).toEqual(["courier", "courier", "courier"]);
    expect((await runtime.listRuns({ status: "running" })).runs).toEqual([]);
  });
});
