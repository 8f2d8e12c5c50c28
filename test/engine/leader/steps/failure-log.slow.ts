/**
 * Goal: failures are logged as they happen, and an outage does not flood the log. Method: a
 * recorded log.
 */
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import { OverloadedError } from "../../../../src/errors/index.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";
import { Harness, type LogLine, recordingLogger } from "../../support/harness.ts";

function warnings(lines: readonly LogLine[]): [string, Record<string, unknown>][] {
  return lines
    .filter(({ level }) => level === "warn")
    .map(({ message, fields }) => [message, fields as Record<string, unknown>]);
}

test("each failed attempt, including the last, is logged as a warning with its cause and retry delay", async () => {
  const lines: LogLine[] = [];
  const errors = [new TypeError("orders.map is not a function"), new TypeError("again")];
  const workflow = defineWorkflow({ name: "typo", version: 1 }, async (ctx) =>
    ctx.step(
      "charge",
      ({ attempt }) => {
        throw errors[attempt - 1] ?? new Error("once too often");
      },
      { retry: { maximumAttempts: 2, initialInterval: 300, jitter: "none" } },
    ),
  );
  const node = await Harness.open({ workflows: [workflow], logger: recordingLogger(lines) });
  await expect(node.run(workflow, undefined, { workflowId: "order-1" })).rejects.toThrow("again");
  const of = { workflowId: "order-1", runNumber: 1, key: "step:charge#0" };
  expect(warnings(lines)).toEqual([
    ["a step failed and will be retried", { ...of, attempt: 1, retryInMs: 300, err: errors[0] }],
    ["a step failed and will not be retried", { ...of, attempts: 2, err: errors[1] }],
  ]);
});

test("a result that cannot be stored and an interrupted step are also logged as warnings", async () => {
  const lines: LogLine[] = [];
  const workflow = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
    const kept = await ctx
      .step("quote", () => [() => 5], { retry: { whenUnstorable: "fail" } })
      .catch(() => "no quote");
    const charged = await ctx
      .step("charge", () => new Promise<never>(() => {}), { semantics: "atMostOnce" })
      .catch(() => "not known");
    return [kept, charged];
  });
  const logger = recordingLogger(lines);
  const first = await Harness.open({ workflows: [workflow], logger });
  await first.start(workflow, undefined, { workflowId: "order-1" });
  await first.advance(10);
  await first.crash();
  const { disk, scheduler } = first;
  const next = await Harness.open({ workflows: [workflow], logger, disk, scheduler });
  const run = next.get(workflow, "order-1");
  expect(await next.wait(run.waitForCompletion())).toEqual(["no quote", "not known"]);
  const of = { workflowId: "order-1", runNumber: 1 };
  const err = (code: string): unknown => expect.objectContaining({ code });
  expect(warnings(lines)).toEqual([
    [
      "a step failed and will not be retried",
      { ...of, key: "step:quote#0", attempts: 1, err: err("ERR_UNSERIALIZABLE_VALUE") },
    ],
    [
      "a step failed and will not be retried",
      { ...of, key: "step:charge#0", attempts: 1, err: err("ERR_STEP_INTERRUPTED") },
    ],
  ]);
});

test("failed and timed out runs are logged as errors on the leader; other outcomes are not", async () => {
  const lines: LogLine[] = [];
  const error = new RangeError("no items");
  const workflow = defineWorkflow({ name: "order", version: 1 }, async (ctx, what: string) => {
    if (what === "fails") throw error;
    if (what === "lasts") await ctx.sleep("1d");
  });
  const node = await Harness.open({ workflows: [workflow], logger: recordingLogger(lines) });
  await node.run(workflow, "ends", { workflowId: "good" });
  await expect(node.run(workflow, "fails", { workflowId: "bad" })).rejects.toThrow("no items");
  const late = node.run(workflow, "lasts", { workflowId: "late", runTimeout: "1h" });
  await expect(late).rejects.toThrow("late");
  const run = await node.start(workflow, "lasts", { workflowId: "unwanted" });
  await node.wait(run.terminate());
  const of = { runNumber: 1, workflowName: "order" };
  expect(lines).toEqual([
    { level: "error", message: "a run failed", fields: { ...of, workflowId: "bad", err: error } },
    { level: "error", message: "a run timed out", fields: { ...of, workflowId: "late" } },
  ]);
});

test("an engine failure inside a step is logged as such", async () => {
  const lines: LogLine[] = [];
  const workflow = defineWorkflow({ name: "busy", version: 1 }, async (ctx) =>
    ctx.step("dispatch", ({ attempt }) => {
      if (attempt === 1) throw new OverloadedError({ limitBytes: 1, inFlightBytes: 2 });
    }),
  );
  const node = await Harness.open({ workflows: [workflow], logger: recordingLogger(lines) });
  await node.run(workflow);
  expect(warnings(lines).map(([message]) => message)).toEqual([
    "a step could not reach the engine and will be retried; the attempt does not count",
  ]);
});

test("in a burst of failures a hundred are logged, with the number that were suppressed", async () => {
  const lines: LogLine[] = [];
  const workflow = defineWorkflow({ name: "outage", version: 1 }, async (ctx) => {
    const steps = Array.from({ length: 250 }, () =>
      ctx.step(
        "pay",
        () => {
          throw new Error("provider is down");
        },
        { retry: { maximumAttempts: 1 } },
      ),
    );
    const ends = await Promise.allSettled(steps);
    return ends.filter(({ status }) => status === "rejected").length;
  });
  const housekeeping = new VirtualScheduler();
  const logger = recordingLogger(lines);
  const node = await Harness.open({ workflows: [workflow], logger, housekeeping });
  expect(await node.run(workflow)).toBe(250);
  expect(warnings(lines)).toHaveLength(100);
  await housekeeping.run({ untilMs: 1000 });
  expect(warnings(lines).slice(100)).toEqual([
    ["more steps failed than were logged", { failures: 150 }],
  ]);
});
