/**
 * Goal: scenarios of searching runs by their properties and attributes. Method: one node and three,
 * in every mode.
 */
import { defineWorkflow, type RunFilter, type RunSummary } from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { IS_FULL } from "../../../support/suite.ts";
import { describeModes, eventsOf, MODES, openIn, type ScenarioRuntime } from "../support/modes.ts";

/** Number of runs that start while others are listed. */
const NEWCOMERS = IS_FULL ? 1000 : 16;

async function idsOf(runtime: ScenarioRuntime, filter: RunFilter): Promise<string[]> {
  const { runs, nextCursor } = await runtime.listRuns(filter);
  expect(nextCursor).toBeNull();
  return runs.map(({ workflowId }) => workflowId);
}

describeModes(MODES, (mode, test) => {
  test("pages are stable while runs start, and counts agree", async () => {
    const order = defineWorkflow({ name: "order", version: 1 }, async (ctx, at: number) => {
      if (at % 3 === 0) throw new RangeError("sold out");
      if (at % 3 === 1) await ctx.sleep("1d");
    });
    const refund = defineWorkflow({ name: "refund", version: 1 }, async (_ctx, _at: number) => {});
    await using runtime = await openIn(mode, [order, refund]);
    const start = async (at: number, workflowId: string): Promise<void> => {
      const attributes = { customer: `c-${at % 2}`, total: at };
      const workflow = at % 5 === 0 ? refund : order;
      await runtime.startWorkflow(workflow, at, { workflowId, attributes });
    };
    for (let at = 0; at < 20; at += 1) {
      await start(at, `old-${at}`);
      await runtime.sleep(50);
    }
    await runtime.sleep("1s");
    const between = runtime.now();
    await runtime.sleep("1s");

    const filter = { attributes: { customer: "c-1" } };
    const listed: RunSummary[] = [];
    let cursor: string | undefined;
    let started = 0;
    do {
      const page = await runtime.listRuns(filter, { limit: 3, cursor });
      listed.push(...page.runs);
      cursor = page.nextCursor ?? undefined;
      const more = Array.from({ length: NEWCOMERS / 4 }, (_, at) =>
        start(at, `new-${started + at}`),
      );
      if (started < NEWCOMERS) await Promise.all(more);
      started += more.length;
    } while (cursor !== undefined);
    const odd = Array.from({ length: 10 }, (_, at) => `old-${19 - 2 * at}`);
    expect(listed.map(({ workflowId }) => workflowId)).toEqual(odd);

    await runtime.sleep("1s");
    const old = { startedBefore: between };
    expect(await idsOf(runtime, { ...old, workflowName: "refund" })).toEqual([
      "old-15",
      "old-10",
      "old-5",
      "old-0",
    ]);
    expect(await idsOf(runtime, { ...old, status: "failed" })).toEqual([
      "old-18",
      "old-12",
      "old-9",
      "old-6",
      "old-3",
    ]);
    expect(
      await idsOf(runtime, {
        workflowId: { prefix: "old-1" },
        attributes: { total: { below: 12 } },
      }),
    ).toEqual(["old-11", "old-10", "old-1"]);
    for (const expected of [old, { attributes: { total: { from: 3, below: 9 } } }]) {
      const all: RunSummary[] = [];
      for (let next: string | null | undefined; next !== null;) {
        const page = await runtime.listRuns(expected, { limit: 1000, cursor: next });
        all.push(...page.runs);
        next = page.nextCursor;
      }
      const counted = (of: (run: RunSummary) => string): Record<string, number> => {
        const names = all.map(of);
        return Object.fromEntries(
          names.map((name) => [name, names.filter((other) => other === name).length]),
        );
      };
      expect(await runtime.countRuns(expected)).toBe(all.length);
      const byStatus = counted(({ status }) => status);
      expect(await runtime.countRuns(expected, { by: "status" })).toEqual(byStatus);
      const byName = counted(({ workflowName }) => workflowName);
      expect(await runtime.countRuns(expected, { by: "workflowName" })).toEqual(byName);
      const { failed } = byStatus;
      expect(await runtime.countRuns({ ...expected, status: "failed" })).toBe(failed);
    }
    const byCustomer = await runtime.countRuns(old, { by: { attribute: "customer" } });
    expect(byCustomer).toEqual({ "c-0": 10, "c-1": 10 });
  });

  test("a run changes its attributes, and keeps them when it continues as new", async () => {
    const parcel = defineWorkflow({ name: "parcel", version: 1 }, async (ctx, round: number) => {
      if (round === 2) {
        await ctx.waitForSignal("go");
        return "delivered";
      }
      const size = { width: 3 } as never;
      const refused = await ctx
        .step("try", () => 1)
        .then(async () => {
          try {
            await ctx.setAttributes({ size });
          } catch (error) {
            return String(error);
          }
          return "taken";
        });
      await ctx.setAttributes({ refused });
      // Not awaited individually: the last one still wins.
      void ctx.setAttributes({ stage: "weighed" });
      void ctx.setAttributes({ stage: "labelled", total: 12 });
      await ctx.setAttributes({ stage: "packed", tags: ["gift", "red"], hold: null, box: null });
      return ctx.continueAsNew(2);
    });
    await using runtime = await openIn(mode, [parcel]);
    const run = await runtime.startWorkflow(parcel, 1, {
      workflowId: "parcel-7",
      attributes: {
        customer: "c-7",
        hold: true,
        stage: "new",
        box: { width: 3 },
        note: { by: "Ada" },
      },
    });
    await runtime.sleep("1s");
    await runtime.restart();
    const { attributes, runNumber } = await run.describe();
    expect(runNumber).toBe(2);
    expect(attributes).toEqual({
      customer: "c-7",
      stage: "packed",
      note: { by: "Ada" },
      refused: expect.stringMatching(/setAttributes\.size.*a string, a finite number/) as string,
      total: 12,
      tags: ["gift", "red"],
    });
    for (const found of [
      { customer: "c-7" },
      { stage: "packed", total: { from: 12, below: 13 } },
      { tags: "gift" },
      { stage: ["sent", "packed"] },
      { customer: { prefix: "c-" }, hold: null },
    ]) {
      expect(await idsOf(runtime, { status: "running", attributes: found })).toEqual(["parcel-7"]);
    }
    for (const gone of [{ hold: true }, { stage: "new" }, { stage: "labelled" }, { total: "12" }]) {
      expect(await idsOf(runtime, { status: "running", attributes: gone })).toEqual([]);
    }
    await run.signal("go");
    expect(await run.waitForCompletion()).toBe("delivered");
    expect(await idsOf(runtime, { status: "completed", attributes: { tags: "red" } })).toEqual([
      "parcel-7",
    ]);
    expect(await eventsOf(runtime.getRun("parcel-7", { runNumber: 1 }))).toEqual([
      "RunStart",
      "Checkpoint step:try#0",
      "AttributesSet attributes#0",
      "AttributesSet attributes#1",
      "AttributesSet attributes#2",
      "AttributesSet attributes#3",
      "RunContinueAsNew",
    ]);
    const error = await errorOf(runtime.listRuns({ attributes: { total: Number.NaN } }));
    expect(error).toMatchObject({ code: "ERR_INVALID_ARGUMENT" });
    expect(error.message).toContain("listRuns.attributes.total to be a finite number, got NaN");
  });
});
