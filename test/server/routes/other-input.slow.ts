// Goal: the HTTP API refuses another input under a used id or key, and accepts the JSON of a value
// that code has passed. Method: a served node.
import { expect, test } from "vitest";
import { connect } from "../../../src/client/index.ts";
import { defineWorkflow } from "../../../src/index.ts";
import { readHead } from "../../../src/machine/base/run-view.ts";
import { insideOf } from "../../../src/runtime/workflow-runtime.ts";
import { openServed } from "../support/served.ts";

const CONFLICT = "ERR_WORKFLOW_INPUT_CONFLICT";
const refund = defineWorkflow({ name: "refund", version: 1 }, async (_ctx, input) => input);

test("the JSON of a value is a repeat of the start that code has made with it", async () => {
  await using served = await openServed([refund]);
  const value = { cents: 10, at: new Date(0), note: undefined };
  await served.runtime.runWorkflow(refund, value, { workflowId: "r" });
  const post = (input) => served.post("/runs", { workflow: "refund", workflowId: "r", input });
  expect((await post({ at: "1970-01-01T00:00:00.000Z", cents: 10 })).status).toBe(200);
  expect(await post({ ...value, cents: 25 })).toMatchObject({
    status: 409,
    body: { code: CONFLICT },
  });
});

test.each([{}, { workflowId: "r" }, { ifClosed: "startNew" }])(
  "an idempotency key is refused with another input, beside %j",
  async (options) => {
    await using served = await openServed([refund]);
    const post = async (input) => {
      const body = { workflow: "refund", input, ...options };
      return (await served.post("/runs", body, { "idempotency-key": "k" })).body;
    };
    const { workflowId } = await post(10);
    expect(await post(25)).toMatchObject({ code: CONFLICT });
    expect(await post(10)).toMatchObject({ workflowId, runNumber: 1 });
  },
);

test("an item of a bulk start is refused alone", async () => {
  await using served = await openServed([refund]);
  await using client = connect({ urls: [served.server.url] });
  for (const [workflowId, caller] of Object.entries({ a: served.runtime, b: client })) {
    const starts = [10, 25, 10].map((input) => ({ input, workflowId }));
    expect(await caller.startWorkflows(refund, starts)).toMatchObject([
      { value: { started: true } },
      { reason: { code: CONFLICT } },
      { value: { started: false } },
    ]);
  }
  const post = async (...inputs) => {
    const starts = inputs.map((input) => ({ workflow: "refund", input }));
    return (await served.post("/starts", { starts }, { "idempotency-key": "k" })).body.results;
  };
  await post(1, 2);
  expect(await post(1, 3)).toMatchObject([{ workflowId: "k.0" }, { code: CONFLICT }]);
});

test("an id that the client generates has no digest", async () => {
  await using served = await openServed([refund]);
  await using client = connect({ urls: [served.server.url] });
  const bulk = await client.startWorkflows(refund, [{ input: 1 }, { input: 2 }]);
  const runs = [await client.startWorkflow(refund, 3), ...bulk.map(({ value }) => value)];
  const { machine } = insideOf(served.runtime).core.group.callContext.parts.applyLoop;
  expect(runs.map(({ workflowId }) => readHead(machine.view(), workflowId))).toEqual(
    Array.from({ length: 3 }, () => ({ runNumber: 1, runsKept: 1 })),
  );
});
