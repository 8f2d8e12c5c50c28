/** Goal: scenarios of deleting and dismissing ended runs. Method: one node and three, in every mode. */
import { defineWorkflow } from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../support/promises.ts";
import { CALL_MODES, describeModes, openIn, withPostgres } from "./modes.ts";

const NOT_FOUND = { code: "ERR_WORKFLOW_NOT_FOUND" };
const NOT_ENDED = { code: "ERR_RUN_NOT_ENDED" };

const note = defineWorkflow({ name: "note", version: 1 }, async (ctx, text: string) => {
  await ctx.step("write", (step) => step.stream("out").write(text));
  if (text === "wait") await ctx.waitForSignal("go");
  if (text === "bad") throw new Error("corrupt file");
  return text;
});
const laps = defineWorkflow({ name: "laps", version: 1 }, async (ctx, left: number) => {
  if (left > 0) await ctx.continueAsNew(left - 1);
});
const team = defineWorkflow({ name: "team", version: 1 }, async (ctx) => {
  await ctx.runChild(laps, 1, { workflowId: "laps" });
  await ctx.startChild(note, "wait", { workflowId: "left", parentClosePolicy: "abandon" });
});
const firm = defineWorkflow({ name: "firm", version: 1 }, async (ctx) => ctx.runChild(team));

describeModes(withPostgres(CALL_MODES), (mode, test) => {
  test("delete: a run is gone from every read, and its fork stays whole", async () => {
    await using runtime = await openIn(mode, [note, laps]);
    const options = { workflowId: "n", attributes: { customer: "c-7" } };
    const run = await runtime.startWorkflow(note, "wait", options);
    expect(await errorOf(run.delete())).toMatchObject(NOT_ENDED);
    await runtime.sleep("5s");
    await run.terminate();
    const fork = await run.fork({ workflowId: "copy" });
    await run.delete();
    await runtime.restart();
    const { runs } = await runtime.listRuns({ attributes: { customer: "c-7" } });
    expect(runs.map(({ workflowId }) => workflowId)).toEqual(["copy"]);
    expect(await runtime.countRuns({})).toBe(1);
    const gone = runtime.getRun("n");
    const calls = [
      () => gone.describe(),
      () => gone.delete(),
      () => gone.stream("out")[Symbol.asyncIterator]().next(),
    ];
    for (const call of calls) expect(await errorOf(call())).toMatchObject(NOT_FOUND);
    const copy = runtime.getRun(fork.workflowId);
    await copy.signal("go");
    expect(await copy.waitForCompletion()).toBe("wait");
    expect(await runtime.startWorkflow(laps, 0, options)).toMatchObject({
      started: true,
      runNumber: 1,
    });
  });

  test("delete: one run by its number, a chain by its handle, or all of an id", async () => {
    await using runtime = await openIn(mode, [laps]);
    const numbers = async () =>
      (await runtime.listRuns({})).runs
        .map(({ runNumber }) => runNumber)
        .toSorted((one, other) => one - other);
    const options = { workflowId: "l", ifClosed: "startNew" } as const;
    await runtime.runWorkflow(laps, 2, options);
    const second = await runtime.startWorkflow(laps, 1, options);
    await second.waitForCompletion();
    await runtime.getRun("l", { runNumber: 2 }).delete();
    expect(await numbers()).toEqual([1, 3, 4, 5]);
    await second.delete();
    expect(await numbers()).toEqual([1, 3]);
    await runtime.getRun("l").delete();
    expect(await numbers()).toEqual([]);
  });

  test("delete: children at any depth, unless one of them is open", async () => {
    await using runtime = await openIn(mode, [note, laps, team, firm]);
    await Promise.all([
      runtime.runWorkflow(firm, undefined, { workflowId: "firm" }),
      runtime.runWorkflow(note, "other", { workflowId: "other" }),
    ]);
    const remove = () => runtime.getRun("firm").delete({ children: true });
    expect(await errorOf(remove())).toMatchObject({ ...NOT_ENDED, workflowId: "left" });
    expect(await runtime.countRuns({})).toBe(6);
    await runtime.getRun("left").terminate();
    // This run only shares the id of a child.
    await runtime.runWorkflow(laps, 0, { workflowId: "laps", ifClosed: "startNew" });
    await remove();
    const { runs } = await runtime.listRuns({});
    const left = runs.map((run) => `${run.workflowId} ${run.runNumber}`);
    expect(left.toSorted()).toEqual(["laps 3", "other 1"]);
  });

  test("dismiss: a failed run needs no attention, and can still be repaired", async () => {
    await using runtime = await openIn(mode, [note]);
    const failed = async () => (await runtime.countNeedsLook()).failed;
    for (const workflowId of ["a", "b", "c", "d"]) {
      await errorOf(runtime.runWorkflow(note, "bad", { workflowId }));
    }
    const open = await runtime.startWorkflow(note, "wait");
    expect(await errorOf(open.dismiss())).toMatchObject(NOT_ENDED);
    await runtime.getRun("d").delete();
    await runtime.getRun("a").dismiss({ reason: "corrupt" });
    await runtime.getRun("a").dismiss({ reason: "again" });
    expect(await failed()).toBe(2);
    expect(await runtime.forEachRun({ needsLook: true }, (run) => run.dismiss())).toMatchObject({
      done: 2,
    });
    await runtime.restart();
    expect(await failed()).toBe(0);
    expect(await runtime.getRun("a").describe()).toMatchObject({
      status: "failed",
      needsLook: null,
      rootCause: "Error: corrupt file",
      dismissal: { reason: "corrupt" },
    });
    await errorOf((await runtime.getRun("a").fork()).waitForCompletion());
    await runtime.getRun("b").delete();
    await runtime.runWorkflow(note, "good", { workflowId: "c", ifClosed: "startNew" });
    expect(await failed()).toBe(1);
  });
});
