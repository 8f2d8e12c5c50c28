/**
 * Goal: a large run is read completely, in responses of bounded size. Method: HTTP requests to a
 * real node.
 */
import { defineWorkflow, signal } from "raftwork";
import type {
  HistoryAnswer,
  HistoryEventAnswer,
  RunAnswer,
  RunsAnswer,
  SchedulesAnswer,
} from "raftwork/server";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { readSourceHistory } from "../../../src/engine/forks/fork-events.ts";
import { previewOf } from "../../../src/http-api/values.ts";
import { encodePayload, encodeWithNotes } from "../../../src/model/values/payload-codec.ts";
import { insideOf } from "../../../src/runtime/workflow-runtime.ts";
import { openServed, type Served } from "../support/served.ts";

const LONG = "x".repeat(600_000);
const PREVIEW = { text: '"xxxxxxxxx', bytes: 600_002 };
const VISIBLE = { isExact: false, areHidden: false };
const LIMITS = { field: "value", limitBytes: Number.POSITIVE_INFINITY };

const child = defineWorkflow({ name: "child", version: 1 }, async () => LONG);
const large = defineWorkflow({ name: "large", version: 1 }, async (ctx) => {
  for (let step = 0; step < 4; step += 1) await ctx.step("load", () => LONG);
  await ctx.replicatedVar("long", LONG);
  await ctx.replicatedVar("short", 1);
  await ctx.runChild(child);
});
const growing = defineWorkflow(
  { name: "growing", version: 1, signals: { go: signal() } },
  async (ctx) => {
    await ctx.step("load", () => LONG);
    await ctx.waitForSignal("go");
    const retry = { maximumAttempts: 1 };
    await ctx.step("fail", () => Promise.reject(new Error("no luck")), { retry }).catch(() => {});
  },
);
const two = defineWorkflow({ name: "two", version: 1 }, async (ctx) => {
  for (const name of ["first", "second"]) await ctx.replicatedVar(name, LONG);
});

const loader = defineWorkflow({ name: "loader", version: 1 }, async (ctx, text: string) => {
  for (let step = 0; step < 12; step += 1) await ctx.step("load", () => text);
});
const failing = defineWorkflow({ name: "failing", version: 1 }, async (ctx) => {
  const retry = { maximumAttempts: 1 };
  await ctx.step("call", () => Promise.reject(new Error(LONG.slice(0, 4000))), { retry });
});

let served: Served;
beforeAll(async () => {
  served = await openServed([large, child, growing, two, loader, failing], {
    auth: { anonymous: "read" },
  });
  await served.runtime.runWorkflow(large, undefined, { workflowId: "large" });
});
afterAll(() => served[Symbol.asyncDispose]());

async function pagesOf(query: string): Promise<(readonly HistoryEventAnswer[])[]> {
  const pages: (readonly HistoryEventAnswer[])[] = [];
  for (let from: number | null = 0; from !== null;) {
    const { body } = await served.get<HistoryAnswer>(`/runs/large/history?from=${from}&${query}`);
    const page: HistoryAnswer = body;
    pages.push(page.events);
    from = page.next;
  }
  return pages;
}

test("without valueBytesMax a page has all events, whole", async () => {
  const [events = [], ...others] = await pagesOf("");
  expect(others).toEqual([]);
  expect(events.filter(({ value }) => value === LONG)).toHaveLength(5);
  expect(events.at(-2)?.value).toEqual({ status: "completed", result: LONG });
});

test("values above valueBytesMax are replaced by a prefix and their size", async () => {
  const events = (await pagesOf("valueBytesMax=10")).flat();
  expect(events.map(({ index }) => index)).toEqual([...events.keys()]);
  expect(events.map(({ value, preview }) => preview ?? value)).toEqual([
    undefined,
    ...Array.from({ length: 5 }, () => PREVIEW),
    1,
    { outcome: "started", runNumber: 1 },
    { ...PREVIEW, text: `{"status":"completed","result":${PREVIEW.text}` },
    undefined,
  ]);
  expect(JSON.stringify(events).length).toBeLessThan(2000);
  const accept = "application/x-ndjson";
  const { text } = await served.get("/runs/large/history?valueBytesMax=10", { accept });
  expect(text).toBe(events.map((event) => `${JSON.stringify(event)}\n`).join(""));
});

test("with valueBytesMax a page ends after a large value, and the pages add up to the history", async () => {
  const pages = await pagesOf("valueBytesMax=1000000");
  for (const page of pages) expect(JSON.stringify(page).length).toBeLessThan(LONG.length + 2000);
  expect(pages.flat()).toEqual((await pagesOf("")).flat());
});

test("long variables are previews in the description of a run", async () => {
  const { body } = await served.get<RunAnswer>("/runs/large?valueBytesMax=10");
  const { variables, variablePreviews } = body;
  expect([variables, variablePreviews]).toEqual([{ short: 1 }, { long: PREVIEW }]);
  expect((await served.get("/runs/large")).body["variables"]).toEqual({ long: LONG, short: 1 });
});

test("variables that do not fit into the response report only their size", async () => {
  await served.runtime.runWorkflow(two, undefined, { workflowId: "two" });
  const { body } = await served.get<RunAnswer>("/runs/two?valueBytesMax=1000000");
  expect(body.variables).toEqual({ first: LONG });
  expect(body.variablePreviews).toEqual({ second: { ...PREVIEW, text: "" } });
});

test("a preview reveals nothing of hidden values", () => {
  expect(
    previewOf(encodePayload(LONG, LIMITS), 10, { ...VISIBLE, areHidden: true }),
  ).toBeUndefined();
});

test.each([
  { value: "abc", bytesMax: 5, text: undefined },
  { value: "abc", bytesMax: 4, text: '"abc' },
  { value: "a€", bytesMax: 4, text: '"a' },
  { value: undefined, bytesMax: 0, text: undefined },
  { value: { at: new Date(0) }, bytesMax: 11, text: '{"at":"1970' },
  { value: ['",', 1n], bytesMax: 30, text: '["\\",","1"]' },
  { value: 1, notes: [LONG], bytesMax: 30, text: "1" },
])("the preview of $value in $bytesMax bytes is $text", ({ value, notes = [], bytesMax, text }) => {
  const payload = encodeWithNotes(value, notes, LIMITS) ?? expect.unreachable();
  expect(previewOf(payload, bytesMax, VISIBLE)?.text).toBe(text);
});

test("the shape of a large run is read once, and then incrementally", async () => {
  const run = await served.runtime.startWorkflow(growing);
  for await (const { index } of run.history({ follow: true })) if (index === 1) break;
  const { reader } = insideOf(served.runtime)?.core.group ?? expect.unreachable();
  const reads = vi.spyOn(reader, "events");
  onTestFinished(() => reads.mockRestore());
  const failures = async (): Promise<boolean[] | undefined> => {
    const { body } = await served.get<RunsAnswer>("/runs?workflow=growing&shape=true");
    return body.runs[0]?.shape?.map(({ hasFailed }) => hasFailed);
  };
  expect([await failures(), await failures()]).toEqual([[false], [false]]);
  await run.signal("go");
  await run.waitForCompletion();
  expect(await failures()).toEqual([false, true]);
  expect(reads.mock.calls.map(([, from]) => from)).toEqual([0, 2]);
});

test("the node reads a history a megabyte at a time", async () => {
  const { calls } = insideOf(served.runtime)?.core.group ?? expect.unreachable();
  const bounds = { timeoutMs: 60_000, abortSignal: undefined };
  const target = { workflowId: "large", runNumber: 1 };
  const { events, isLast } = await calls.events(target, { from: 0, wait: false }, bounds);
  expect([events.map(({ seq }) => seq), isLast]).toEqual([[0, 1, 2], false]);
});

/** Requests a path without a socket, whose buffers would read ahead. */
function request(path: string): Promise<Response> {
  return served.server.fetch(new Request(`${served.server.url}api/v1${path}`));
}

function group() {
  return insideOf(served.runtime)?.core.group ?? expect.unreachable();
}

test.each(["from=0", "last=14"])(
  "a large page of a history is read as the client takes it (%s)",
  async (query) => {
    await served.runtime.runWorkflow(loader, LONG, { workflowId: query });
    const reads = vi.spyOn(group().reader, "events");
    onTestFinished(() => reads.mockRestore());
    const response = await request(`/runs/${query}/history?${query}`);
    // The first read only finds the run.
    expect(reads.mock.calls.slice(1).map(([, from]) => from)).toEqual([0]);
    const { events, next } = (await response.json()) as HistoryAnswer;
    expect([events.map(({ index }) => index), next]).toEqual([[...Array(14).keys()], null]);
    expect(events.filter(({ value }) => value === LONG)).toHaveLength(13);
  },
);

test("a page of a history breaks off if another run replaces its run", async () => {
  const options = { workflowId: "replaced" };
  await served.runtime.runWorkflow(loader, LONG, options);
  const response = await request("/runs/replaced/history");
  await served.runtime.getRun("replaced").delete();
  await served.runtime.runWorkflow(loader, "another", options);
  await expect(response.json()).rejects.toMatchObject({ code: "ERR_WORKFLOW_NOT_FOUND" });
});

test("a large list of runs is made as the client takes it", async () => {
  const ids = Array.from({ length: 310 }, (_, at) => `failing-${at}`);
  await Promise.allSettled(
    ids.map((workflowId) => served.runtime.runWorkflow(failing, undefined, { workflowId })),
  );
  const rows = vi.spyOn(group().reader, "statusSummary");
  onTestFinished(() => rows.mockRestore());
  const path = "/runs?workflow=failing&limit=1000";
  const response = await request(path);
  expect(rows.mock.calls.length).toBeLessThan(ids.length);
  const { runs, nextCursor } = (await response.json()) as RunsAnswer;
  expect([runs.map(({ workflowId }) => workflowId).sort(), nextCursor]).toEqual([ids.sort(), null]);
  const { text } = await served.get(path, { accept: "text/csv" });
  expect(text.match(/^failing-/gm)).toHaveLength(ids.length);
});

test("a large list of schedules is made as the client takes it", async () => {
  const input = LONG.slice(0, 400_000);
  for (let at = 0; at < 6; at += 1)
    await served.runtime.schedule(loader, { scheduleId: `${at}`, cron: "0 0 29 2 *", input });
  const queries = vi.spyOn(group().queries, "query");
  onTestFinished(() => queries.mockRestore());
  const response = await request("/schedules?status=true");
  expect(queries.mock.calls.length).toBeLessThan(6);
  const { schedules } = (await response.json()) as SchedulesAnswer;
  expect(schedules.filter((one) => one.input === input)).toHaveLength(6);
});

test("the plan of a fork keeps no stored values in memory", async () => {
  const { reader } = group();
  const { events } = await readSourceHistory(
    reader.findRun("large") ?? expect.unreachable(),
    reader,
  );
  const heldBytes = events.map(({ runId }) => runId?.buffer.byteLength ?? 0);
  expect(Math.max(...heldBytes)).toBeLessThan(LONG.length);
});
