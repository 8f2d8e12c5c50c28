// Goal: the repair of a cause repeats no effect unasked, and its report is true for entities and
// blocked runs. Method: a real node and its HTTP API.
import { defineWorkflow } from "raftwork";
import { expect, test, vi } from "vitest";
import { type BulkAnswer, bulkOutcomes, repairOf } from "../../../src/display/causes.ts";
import { type ForkPreviewAnswer, previewTexts } from "../../../src/display/fork-preview.ts";
import type { CausesAnswer, RunsAnswer } from "../../../src/http-api/answers.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { changedCode, startUnderOldCode } from "../support/changed-code.ts";
import { invoice, ledger, parkInvoices } from "../support/invoices.ts";
import { bank, endOf, parkPayments, payment } from "../support/payments.ts";
import { openServed, type Served } from "../support/served.ts";

async function causeOf(served: Served) {
  const [cause] = (await served.get<CausesAnswer>("/causes")).body.causes;
  if (cause === undefined) throw new Error("no run needs attention");
  return cause;
}

let requests = 0;

/**
 * Acts on the largest cause with an idempotency key, as the dashboard does. Returns a function that
 * reads the report.
 */
async function repair(served: Served, body: object): Promise<() => Promise<BulkAnswer>> {
  const filter = { cause: (await causeOf(served)).id };
  const headers = { "idempotency-key": `request-${(requests += 1)}` };
  const started = await served.post<BulkAnswer>("/bulk", { filter, ...body }, headers);
  expect(started.status).toBe(202);
  const report = async () => (await served.get<BulkAnswer>(`/bulk/${started.body.id}`)).body;
  await expect.poll(report, EVENTUALLY).toMatchObject({ isOver: true });
  return report;
}

test("a retry of a cause skips the steps that have had their effect, unless it asks for them", async () => {
  await using served = await openServed([invoice]);
  await parkInvoices(served.runtime, ["a", "b"], 2);
  ledger.isFixed = true;
  const skipped = await (await repair(served, { do: "retry" }))();
  expect(skipped).toMatchObject({ done: 0, skipped: 2, skippedEffects: 2 });
  expect(bulkOutcomes(skipped)).toEqual(["2 skipped (the step has had its effect)"]);
  expect((await served.post("/runs/a/retry", {})).status).toBe(409);
  expect(ledger.effects).toHaveLength(4);

  const report = await repair(served, { do: "retry", repeatEffects: true });
  await expect.poll(report, EVENTUALLY).toMatchObject({ done: 2, completed: 2, failedAgain: 0 });
  expect(ledger.effects).toHaveLength(8);
});

test("a fork of a cause skips a run whose step has had its effect, and a preview names that step", async () => {
  await using served = await openServed([invoice]);
  await parkInvoices(served.runtime, ["a"]);
  await served.runtime.getRun("a").failStep("mark");
  await endOf(served.runtime, "a");
  ledger.isFixed = true;
  const { body: preview } = await served.post("/runs/a/fork/preview", {});
  expect(preview).toMatchObject({ repeated: [{ name: "mark" }] });
  const report = await repair(served, { do: "fork" });
  expect(await report()).toMatchObject({ done: 0, skipped: 1, skippedEffects: 1 });
  expect(ledger.effects).toEqual(["a"]);

  const fork = await served.runtime.getRun("a").fork();
  expect(await fork.waitForCompletion()).toEqual(["marked"]);
});

test("the preview of a cause leaves out the runs that its fork skips, and that of a list does not", async () => {
  await using served = await openServed([invoice]);
  await parkInvoices(served.runtime, ["a", "b"]);
  await repair(served, { do: "fail" });
  for (const id of ["a", "b"]) await endOf(served.runtime, id);
  const preview = async (body: object) =>
    (await served.post<ForkPreviewAnswer>("/forks/preview", body)).body;
  const ofCause = await preview({ cause: (await causeOf(served)).id });
  expect(ofCause).toMatchObject({ runs: 0, skippedEffects: 2, repeated: [], newKeys: [] });
  expect(previewTexts(ofCause).notes).toEqual([expect.stringContaining("2 runs would be skipped")]);
  const report = await repair(served, { do: "fork" });
  expect(await report()).toMatchObject({ done: 0, skippedEffects: 2 });

  const ofList = await preview({ runs: [{ workflowId: "a", runNumber: 1 }] });
  expect(ofList).toMatchObject({ runs: 1, repeated: [{ name: "mark" }] });
  expect(previewTexts(ofList).notes).toEqual([]);
});

test("a fork of a cause skips a parent whose child would repeat a step that has had its effect", async () => {
  const month = defineWorkflow({ name: "month", version: 1 }, async (ctx) =>
    ctx.runChild(invoice, 1, { workflowId: "child" }),
  );
  await using served = await openServed([invoice, month]);
  Object.assign(ledger, { isFixed: false, effects: [] });
  await served.runtime.startWorkflow(month, undefined, { workflowId: "parent" });
  await vi.waitFor(() => served.runtime.getRun("child").failStep("mark"), EVENTUALLY);
  await endOf(served.runtime, "parent");
  ledger.isFixed = true;
  const { causes } = (await served.get<CausesAnswer>("/causes")).body;
  expect(causes).not.toEqual([]);
  for (const { id } of causes) {
    const report = await repair(served, { do: "fork", children: "resume", filter: { cause: id } });
    expect(await report()).toMatchObject({ done: 0, refused: 0, skippedEffects: 1 });
  }
  expect(ledger.effects).toEqual(["child"]);
});

test("each parked step of a cause is completed with the value, and each run is audited", async () => {
  const lines: LogLine[] = [];
  await using served = await openServed([invoice], {}, recordingLogger(lines));
  await parkInvoices(served.runtime, ["a", "b"], 2);
  expect(repairOf(await causeOf(served))).toBe("complete");
  const report = await repair(served, { do: "complete", value: { paid: true } });
  await expect.poll(report, EVENTUALLY).toMatchObject({ done: 2, completed: 2, failedAgain: 0 });
  expect(await endOf(served.runtime, "a")).toEqual([{ paid: true }, { paid: true }]);
  expect(ledger.effects).toHaveLength(4);
  const audited = lines.filter(({ fields }) => fields["outcome"] === "stepCompleted");
  expect(audited.map(({ fields }) => String(fields["workflowId"])).sort()).toEqual(["a", "b"]);
});

test("a cause of steps that ran out of attempts is completed too, also with null", async () => {
  await using served = await openServed([payment]);
  await parkPayments(served.runtime, "a");
  expect(repairOf(await causeOf(served))).toBe("retry");
  await repair(served, { do: "complete", value: null });
  expect(await endOf(served.runtime, "a")).toBeNull();
  expect(bank.isUp).toBe(false);
});

test("failing a cause fails each parked step of a run", async () => {
  const stepDefaults = { retry: { maximumAttempts: 1, whenExhausted: "park" } } as const;
  const both = defineWorkflow({ name: "both", version: 1, stepDefaults }, async (ctx) => {
    const call = () => ctx.step("call", () => Promise.reject(new Error("down")));
    return (await Promise.allSettled([call(), call()])).map(({ status }) => status);
  });
  await using served = await openServed([both]);
  const run = await served.runtime.startWorkflow(both);
  const parked = async () => (await run.describe()).pendingOperations.filter((one) => one.parked);
  await expect.poll(parked, EVENTUALLY).toHaveLength(2);
  await repair(served, { do: "fail" });
  expect(await parked()).toEqual([]);
  expect(await run.waitForCompletion()).toEqual(["rejected", "rejected"]);
});

test.each([
  { body: { do: "complete", value: "x".repeat(2 ** 20) }, status: 413, text: "payloadBytesMax" },
  { body: { do: "complete" }, status: 400, text: "null if the workflow does not read it" },
  { body: { do: "retry", value: 1 }, status: 400, text: "value only with complete" },
  { body: { do: "fail", repeatEffects: true }, status: 400, text: "repeatEffects only with retry" },
])("a bad request changes no run ($text)", async ({ body, status, text }) => {
  await using served = await openServed([invoice]);
  await parkInvoices(served.runtime, ["a"]);
  const filter = { cause: (await causeOf(served)).id };
  const refused = await served.post("/bulk", { filter, ...body });
  expect([refused.status, JSON.stringify(refused.body)]).toEqual([
    status,
    expect.stringContaining(text),
  ]);
  expect((await served.get<CausesAnswer>("/causes")).body.bulk).toEqual([]);
});

/** An entity that bills once in each of its runs. A bill fails while its month is in `broken`. */
function subscription(whenExhausted: "park" | "fail", broken: Set<number>) {
  const stepDefaults = { retry: { maximumAttempts: 1, whenExhausted } };
  return defineWorkflow(
    { name: "subscription", version: 1, stepDefaults },
    async (ctx, month: number): Promise<void> => {
      await ctx.step("bill", () => {
        if (broken.has(month)) throw new Error("no tariff");
      });
      if (month < 4) await ctx.continueAsNew(month + 1);
      else if (month === 4) await ctx.sleep("30d");
    },
  );
}

test.each([
  { whenExhausted: "park", action: "retry" },
  { whenExhausted: "fail", action: "fork" },
] as const)("the report of a $action follows runs that continue as new", async (how) => {
  const broken = new Set([1, 3]);
  const workflow = subscription(how.whenExhausted, broken);
  await using served = await openServed([workflow]);
  const { runtime } = served;
  for (const workflowId of ["a", "b"]) await runtime.startWorkflow(workflow, 1, { workflowId });
  await expect.poll(() => runtime.countNeedsLook(), EVENTUALLY).toMatchObject({ all: 2 });
  broken.delete(1);
  const first = await repair(served, { do: how.action });
  await expect.poll(first, EVENTUALLY).toMatchObject({ done: 2, failedAgain: 2, running: 0 });
  expect(bulkOutcomes(await first())).toEqual([]);
  const { runs } = (await served.get<RunsAnswer>(`/runs?failedAgain=${(await first()).id}`)).body;
  expect(runs.map(({ needsLook }) => needsLook !== null)).toEqual([true, true]);

  broken.delete(3);
  const second = await repair(served, { do: how.action });
  const sleeping = async () => (await runtime.getRun("a").describe()).pendingOperations[0]?.key;
  await expect.poll(sleeping, EVENTUALLY).toBe("sleep#0");
  expect(bulkOutcomes(await second())).toEqual(["2 in progress"]);
});

test.each([false, true])(
  "the report does not follow a later run of the same id (earlier runs deleted: %s)",
  async (isDeleted) => {
    const broken = new Set([4, 3]);
    const workflow = subscription("park", broken);
    await using served = await openServed([workflow]);
    const { runtime } = served;
    const run = await runtime.startWorkflow(workflow, 4, { workflowId: "a" });
    await expect.poll(() => runtime.countNeedsLook(), EVENTUALLY).toMatchObject({ all: 1 });
    broken.delete(4);
    const report = await repair(served, { do: "retry" });
    await run.terminate();
    if (isDeleted) await runtime.getRun("a").delete();
    await runtime.startWorkflow(workflow, 1, { workflowId: "a", ifClosed: "startNew" });
    await expect.poll(() => runtime.countNeedsLook(), EVENTUALLY).toMatchObject({ parked: 1 });
    expect(bulkOutcomes(await report())).toEqual(["1 ended otherwise"]);
    expect(await report()).toMatchObject({ failedAgain: 0 });
  },
);

test("a fork of a cause says that it skips blocked runs because they have not failed", async () => {
  await using served = await openServed([changedCode("new")], {}, undefined, startUnderOldCode);
  await expect
    .poll(() => served.runtime.countNeedsLook(), EVENTUALLY)
    .toMatchObject({ blocked: 1 });
  const report = await (await repair(served, { do: "fork" }))();
  expect(bulkOutcomes(report)).toEqual(["1 skipped (blocked, not failed)"]);
});
