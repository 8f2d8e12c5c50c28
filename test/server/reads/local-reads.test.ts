/**
 * Goal: every read works without a quorum if it is local, and none does by default. Method: one
 * node whose read barrier is made to fail. test/system/processes/faults/minority.alone.full.ts
 * kills real nodes.
 */
import { defineWorkflow, NoQuorumError, type ReadOptions, type WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { ApplyLoop } from "../../../src/engine/apply/apply-loop.ts";
import { got, openServed, type Served } from "../support/served.ts";

const greet = defineWorkflow({ name: "greet", version: 1 }, async (ctx) =>
  ctx.step("greet", ({ stream }) => stream("log").write("hello")),
);

let served: Served;
beforeAll(async () => {
  served = await openServed([greet]);
  await served.runtime.runWorkflow(greet, undefined, { workflowId: "g" });
  await served.runtime.schedule(greet, { scheduleId: "yearly", every: "365d" });
  vi.spyOn(ApplyLoop.prototype, "caughtUp").mockRejectedValue(new NoQuorumError({ group: 0 }));
});
afterAll(async () => {
  vi.restoreAllMocks();
  await served[Symbol.asyncDispose]();
});

type Read = (runtime: WorkflowRuntime, options: ReadOptions) => Promise<unknown>;

test.each<[string, Read, unknown]>([
  ["describe", (node, how) => node.getRun("g").describe(how), { status: "completed" }],
  ["history", (node, how) => Array.fromAsync(node.getRun("g").history(how)), { length: 3 }],
  [
    "stream",
    (node, how) => Array.fromAsync(node.getRun("g").stream("log", how)),
    [{ chunk: "hello" }],
  ],
  ["listRuns", (node, how) => node.listRuns({}, how), { runs: [{ workflowId: "g" }] }],
  ["countRuns", (node, how) => node.countRuns({}, how), 1],
  ["countRuns by", (node, how) => node.countRuns({}, { by: "status", ...how }), { completed: 1 }],
  ["countNeedsLook", (node, how) => node.countNeedsLook(how), { all: 0 }],
  ["a queue", (node, how) => node.getQueue("mail").describe(how), { waiting: 0 }],
  [
    "a schedule",
    (node, how) => node.getSchedule("yearly").describe(how),
    { workflowName: "greet" },
  ],
  [
    "listSchedules",
    (node, how) => node.listSchedules(how),
    { schedules: [{ scheduleId: "yearly" }] },
  ],
])("%s needs a quorum unless it is local", async (_name, read, expected) => {
  const { runtime } = served;
  expect([await read(runtime, { consistency: "local" })]).toMatchObject([expected]);
  await expect(read(runtime, {})).rejects.toMatchObject({ code: "ERR_NO_QUORUM" });
  await expect(read(runtime, { consistency: "weak" } as never)).rejects.toThrow(
    /consistency.*"weak"/,
  );
});

test("only a route that accepts consistency names it in its 503", async () => {
  const read = await served.get("/runs?consistency=linearizable");
  expect([read.status, read.body["hint"]]).toEqual([
    503,
    expect.stringContaining("consistency=local"),
  ]);
  const change = await served.post("/runs/g/retry");
  expect([change.status, change.body["hint"]]).toEqual([503, undefined]);
});

test("an unknown consistency is refused, and so is any on a change", async () => {
  const { status, body } = await served.get("/runs?consistency=weak");
  expect([status, body["detail"]]).toEqual([
    400,
    expect.stringMatching(/linearizable or local.*"weak"/),
  ]);
  expect((await served.post("/runs/g/cancel?consistency=local")).status).toBe(400);
});

test("a local list of workflows counts the runs that ended before the server opened", async () => {
  await using later = await serve(served.runtime, { port: 0 });
  const { body } = await got(`${later.url}api/v1/workflows?consistency=local`);
  expect(body).toMatchObject({ workflows: [{ name: "greet", steps: [{ name: "greet" }] }] });
});

test("the OpenAPI document describes the parameter", async () => {
  const { body } = await served.get<{ paths: object }>("/openapi.json");
  const schema = expect.objectContaining({
    enum: ["linearizable", "local"],
    default: "linearizable",
  }) as object;
  const parameters = expect.arrayContaining([
    { name: "consistency", in: "query", schema },
  ]) as object;
  expect(body.paths).toMatchObject({ "/api/v1/runs": { get: { parameters } } });
});
