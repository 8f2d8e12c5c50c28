/**
 * Goal: the HTTP API reports runs as the runtime does. Method: HTTP requests to a real node; every
 * response must match its schema.
 */
import { defineWorkflow, query, signal } from "raftwork";
import type {
  ClusterAnswer,
  HistoryAnswer,
  RunAnswer,
  RunsAnswer,
  WorkflowsAnswer,
} from "raftwork/server";
import { recordHistory } from "raftwork/testing";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { parseRecording } from "../../../src/model/runs/recorded-history.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { openServed, type Served } from "../support/served.ts";

const order = defineWorkflow(
  {
    name: "order",
    version: 3,
    signals: { go: signal<boolean>() },
    queries: { stage: query<() => string>() },
  },
  async (ctx, how: string) => {
    const charged = await ctx.step("charge: card/1", () => ({ cents: 5, at: new Date(0) }));
    await ctx.replicatedVar("charged", charged.cents);
    if (how === "fails") {
      const retry = { maximumAttempts: 1 };
      await ctx.step("book", () => Promise.reject(new RangeError("no luck")), { retry });
    }
    if (how === "waits") await ctx.waitForSignal("go");
    if (how === "sleeps") await ctx.sleep("2h");
    return { how, at: new Date(0) };
  },
);

let served: Served;
beforeAll(async () => {
  served = await openServed([order]);
  const { runtime } = served;
  for (const how of ["completes", "fails", "waits", "sleeps"]) {
    await runtime.startWorkflow(order, how, { workflowId: `order/${how}` });
  }
  await runtime.getRun("order/completes").waitForCompletion();
  await expect(runtime.getRun("order/fails").waitForCompletion()).rejects.toThrow("no luck");
  for (const how of ["waits", "sleeps"]) {
    const run = runtime.getRun(`order/${how}`);
    await vi.waitUntil(
      async () => (await run.describe()).pendingOperations.length === 1,
      EVENTUALLY,
    );
  }
});
afterAll(() => served[Symbol.asyncDispose]());

const runs = async (parameters: string): Promise<RunsAnswer> =>
  (await served.get<RunsAnswer>(`/runs?${parameters}`)).body;

test("runs are listed with their status", async () => {
  const all = await runs("");
  expect(all.runs.map(({ workflowId }) => workflowId)).toEqual([
    "order/sleeps",
    "order/waits",
    "order/fails",
    "order/completes",
  ]);
  expect(all.runs[0]?.standing).toMatch(/sleeping/i);
  expect(all.runs[1]?.standing).toMatch(/waiting for signal go/i);
  expect(all.runs[2]?.rootCause).toBe("RangeError: no luck");
});

test.each([
  ["status=running", ["order/sleeps", "order/waits"]],
  ["status=completed,failed", ["order/fails", "order/completes"]],
  ["needsLook=true", ["order/fails"]],
  ["prefix=order%2Fc", ["order/completes"]],
  ["workflow=other", []],
  ["version=3&limit=1", ["order/sleeps"]],
  ["status=Completed,timed-out", ["order/completes"]],
  ["startedAfter=2020-01-31T12:00+02:00&status=completed", ["order/completes"]],
])("GET /runs?%s finds %j", async (parameters, expected) => {
  const page = await runs(parameters);
  expect(page.runs.map(({ workflowId }) => workflowId)).toEqual(expected);
});

test("pages are linked by their cursors", async () => {
  const found: string[] = [];
  let cursor: string | null = "";
  while (cursor !== null) {
    const next: string = cursor === "" ? "" : `&cursor=${encodeURIComponent(cursor)}`;
    const page: RunsAnswer = await runs(`limit=1&prefix=order${next}`);
    found.push(...page.runs.map(({ workflowId }) => workflowId));
    ({ nextCursor: cursor } = page);
  }
  expect(found).toEqual(["order/sleeps", "order/waits", "order/fails", "order/completes"]);
});

test("the shape of a run reports which of its steps failed", async () => {
  const page = await runs("shape=true&prefix=order/fails");
  expect(page.runs[0]?.shape?.map(({ hasFailed }) => hasFailed)).toEqual([false, true]);
});

test("a run is described with its values", async () => {
  const { body: run } = await served.get<RunAnswer>("/runs/order%2Fwaits");
  expect(run.variables).toEqual({ charged: 5 });
  expect(run.pendingOperations.map(({ key }) => key)).toEqual(["signal:go#0"]);
});

test("a history is returned in order, as only its end, or as one event per line", async () => {
  const { body: page } = await served.get<HistoryAnswer>("/runs/order%2Fcompletes/history?limit=2");
  expect(page.events.map(({ index, type }) => [index, type])).toEqual([
    [0, "RunStart"],
    [1, "Checkpoint"],
  ]);
  expect(page.events[1]?.value).toEqual({ cents: 5, at: "1970-01-01T00:00:00.000Z" });
  expect(page.next).toBe(2);
  const end = await served.get<HistoryAnswer>("/runs/order%2Fcompletes/history?last=1");
  expect(end.body.events.map(({ type }) => type)).toEqual(["RunComplete"]);
  const lines = await served.get("/runs/order%2Fcompletes/history?follow=true", {
    accept: "application/x-ndjson",
  });
  expect(indexesIn(lines.text)).toEqual([0, 1, 2, 3]);
});

/** Returns the event indexes of a JSON lines response. */
const indexesIn = (text: string): number[] =>
  text.match(/^.+$/gm)?.map((line) => (JSON.parse(line) as { index: number }).index) ?? [];

test.each([
  ["last=2", [2, 3]],
  ["from=1&limit=2", [1, 2]],
  ["last=9&follow=true", [0, 1, 2, 3]],
])("lines of a history with %s are %j", async (query, expected) => {
  const accept = "application/x-ndjson";
  const { text } = await served.get(`/runs/order%2Fcompletes/history?${query}`, { accept });
  expect(indexesIn(text)).toEqual(expected);
});

test("a history is returned as recordHistory writes it, whole or in part", async () => {
  const recorded = await recordHistory(served.runtime.getRun("order/completes").history());
  const accept = "text/x-raftwork-history";
  const path = "/runs/order%2Fcompletes/history";
  const whole = await served.get(`${path}?follow=true`, { accept });
  expect([whole.headers.get("content-type"), whole.text]).toEqual([accept, recorded]);
  const part = await served.get(`${path}?from=1&limit=2`, { accept });
  expect(parseRecording(part.text, 1)).toEqual(parseRecording(recorded).slice(1, 3));
  expect((await served.get(`${path}?valueBytesMax=9`, { accept })).status).toBe(400);
});

test("a result is a value, an error, or still pending", async () => {
  const completed = await served.get("/runs/order%2Fcompletes/result");
  expect([completed.status, completed.body["value"]]).toEqual([
    200,
    { how: "completes", at: "1970-01-01T00:00:00.000Z" },
  ]);
  const exact = await served.get("/runs/order%2Fcompletes/result?values=exact");
  expect(exact.body["value"]).toMatchObject({ meta: { values: { at: ["Date"] } } });
  const failed = await served.get("/runs/order%2Ffails/result");
  expect(failed.body).toMatchObject({ status: "failed", error: { code: "ERR_STEP_FAILED" } });
  const running = await served.get("/runs/order%2Fwaits/result?wait=10ms");
  expect([running.status, running.body["status"]]).toEqual([202, "running"]);
});

test("workflows are listed with nodes, runs, messages and outcomes", async () => {
  const { body } = await served.get<WorkflowsAnswer>("/workflows");
  const figure = expect.any(Number);
  expect(body.workflows).toEqual([
    {
      name: "order",
      activeRuns: 2,
      versions: [
        {
          version: 3,
          activeRuns: 2,
          ended: {
            completed: 1,
            failed: 1,
            medianMs: figure,
            highMs: figure,
            waitMs: { medianMs: 0, highMs: 0 },
            executionMs: { medianMs: figure, highMs: figure },
          },
          nodeIds: [served.runtime.nodeId],
          messages: { signals: ["go"], queries: ["stage"], updates: [] },
        },
      ],
      steps: expect.arrayContaining([
        { name: "charge: card/1", attempts: 4, failed: 0, totalMs: figure },
        { name: "book", attempts: 1, failed: 1, totalMs: figure },
      ]),
    },
  ]);
});

test("a single-node cluster lists its node", async () => {
  const cluster = (await served.get<ClusterAnswer>("/cluster")).body;
  expect(cluster.members.map(({ nodeId, isLeader }) => [nodeId, isLeader])).toEqual([
    [served.runtime.nodeId, true],
  ]);
});

test.each([
  ["/runs/nobody", 404, "ERR_WORKFLOW_NOT_FOUND", '"nobody"'],
  ["/runs/order%2Fwaits?run=7", 404, "ERR_WORKFLOW_NOT_FOUND", "7"],
  ["/runs?limt=3", 400, "ERR_INVALID_ARGUMENT", "limt in the query to be one of status"],
  ["/runs?limit=0", 400, "ERR_INVALID_ARGUMENT", "an integer from 1 to 1000"],
  [
    "/runs?status=done",
    400,
    "ERR_INVALID_ARGUMENT",
    "status in the query to be one of running, completed",
  ],
  ["/runs?startedAfter=2030-02-31", 400, "ERR_INVALID_ARGUMENT", '"2030-02-31"'],
  ["/runs?startedAfter=day+5", 400, "ERR_INVALID_ARGUMENT", '"day 5"'],
  ["/runs/order%2Fwaits/history?from=1&last=2", 400, "ERR_INVALID_ARGUMENT", "last"],
  ["/runs/order%2Fwaits/history?follow=true", 400, "ERR_INVALID_ARGUMENT", "x-ndjson"],
  ["/runs?cursor=x", 400, "ERR_INVALID_ARGUMENT", "cursor"],
  ["/runs/%ff", 400, "ERR_INVALID_ARGUMENT", "percent-encoded"],
  ["/runs/order%2Fwaits/result?wait=soon", 400, "ERR_INVALID_ARGUMENT", '"soon"'],
  ["/nothing", 404, "ERR_REQUEST_REFUSED", "a path of the API"],
])("GET %s is a problem with status %d", async (path, status, code, detail) => {
  const answer = await served.get(path);
  expect(answer.headers.get("content-type")).toBe("application/problem+json");
  expect(answer.body).toMatchObject({ status, code });
  expect(answer.body["detail"]).toContain(detail);
  expect(answer.status).toBe(status);
});
