/**
 * Goal: a run that is cut short lists the signals that may wait in its own list, and none that are
 * mere state. Method: each signal has an id, and the run is terminated, on virtual time.
 */
import { defineWorkflow } from "raftwork";
import { expect } from "vitest";
import { describeModes, MODES, openIn } from "../support/modes.ts";

async function drains(ctx) {
  const jobs = [];
  ctx.onSignal("job", (_, job) => void jobs.push(job));
  for (;;) {
    await ctx.condition(() => jobs.length > 0);
    await ctx.step("work", () => {});
    jobs.shift();
    await ctx.sleep("1h");
  }
}

async function bills(ctx) {
  let usage = 0;
  ctx.onSignal("job", () => void (usage += 1));
  for (;;) await ctx.sleep("30m").then(() => ctx.step("bill", () => usage));
}

describeModes(MODES, (mode, test) => {
  async function listedAfter(body, duration) {
    const workflow = defineWorkflow({ name: "worker", version: 1 }, body);
    await using runtime = await openIn(mode, [workflow]);
    const run = await runtime.startWorkflow(workflow);
    for (const job of "abc")
      await runtime.sleep("1m").then(() => run.signal("job", job, { signalId: job }));
    await runtime.sleep(duration);
    await run.terminate();
    await runtime.sleep("1m");
    const { needsLook, unhandledMessages } = await run.describe();
    return { needsLook, unhandledMessages };
  }

  test("the jobs of a list that is being drained are listed", async () => {
    const job = { name: "job", reason: "runStopped", mayBeHandled: true };
    const expected = { needsLook: "messages", unhandledMessages: [job, job] };
    expect(await listedAfter(drains, "90m")).toMatchObject(expected);
  });

  test("a list that has been drained needs no attention", async () => {
    expect(await listedAfter(drains, "5h")).toEqual({ needsLook: null, unhandledMessages: [] });
  });

  test("a subscription that counts its usage needs no attention", async () => {
    expect(await listedAfter(bills, "100m")).toEqual({ needsLook: null, unhandledMessages: [] });
  });
});
