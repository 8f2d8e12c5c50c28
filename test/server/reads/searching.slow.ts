/**
 * Goal: lists and counts by attributes, text and time over HTTP. Method: a node with its server,
 * and runs that have attributes of all kinds.
 */
import { defineWorkflow } from "raftwork";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { listRequest } from "../../../src/api/clients/list-request.ts";
import type { RunCountsAnswer, RunsAnswer } from "../../../src/http-api/answers.ts";
import { insideOf } from "../../../src/runtime/workflow-runtime.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { openServed, type Served } from "../support/served.ts";

const order = defineWorkflow({ name: "order", version: 1 }, async () => "done");
const ATTRIBUTES = {
  "order-1": { customer: "c-7", total: 100, city: "Berlin", hold: true, day: new Date(0) },
  "order-2": { customer: "c-7", total: 200, city: "Bern", tags: ["gift", "red"] },
  "refund-3": { customer: "c=8", total: "100", city: "Ulm", day: new Date(86_400_000) },
} as const;

let served: Served;
beforeAll(async () => {
  served = await openServed([order]);
  for (const [workflowId, attributes] of Object.entries(ATTRIBUTES)) {
    await served.runtime.runWorkflow(order, undefined, { workflowId, attributes });
  }
});
afterAll(() => served[Symbol.asyncDispose]());

test.each([
  { terms: ["customer=c-7"], found: ["order-2", "order-1"] },
  { terms: ["customer=c=8"], found: ["refund-3"] },
  { terms: ["total=100"], found: ["refund-3", "order-1"] },
  { terms: ["total>=100", "total<200"], found: ["order-1"] },
  { terms: ["city^=Ber", "total>=150"], found: ["order-2"] },
  { terms: ["city=Ulm", "city=Bern"], found: ["refund-3", "order-2"] },
  { terms: ["hold=true"], found: ["order-1"] },
  { terms: ["!hold"], found: ["refund-3", "order-2"] },
  { terms: ["day=1970-01-02"], found: ["refund-3"] },
  { terms: ["day<1970-01-01T12:00Z"], found: ["order-1"] },
  { terms: ["tags=gift"], found: ["order-2"] },
])("attribute: $terms", async ({ terms, found }) => {
  const query = terms.map((term) => `attribute=${encodeURIComponent(term)}`).join("&");
  const { body, status } = await served.get<RunsAnswer>(`/runs?${query}`);
  expect([status, body.runs.map(({ workflowId }) => workflowId)]).toEqual([200, found]);
  const counted = await served.get<RunCountsAnswer>(`/run-counts?${query}`);
  expect(counted.body).toMatchObject({ count: found.length, groups: null });
});

test("run counts are grouped by status, workflow or attribute", async () => {
  const groupsBy = async (query: string): Promise<unknown> =>
    (await served.get<RunCountsAnswer>(`/run-counts?${query}`)).body.groups;
  expect(await groupsBy("by=status")).toEqual({ completed: 3 });
  expect(await groupsBy("by=workflow&prefix=order-")).toEqual({ order: 2 });
  expect(await groupsBy("by=attribute:customer")).toEqual({ "c-7": 2, "c=8": 1 });
  expect(await groupsBy("by=attribute:total&prefix=order-")).toEqual({ 100: 1, 200: 1 });
});

test.each([
  { query: "attribute=customer", says: "name=value" },
  { query: "attribute=a=1&attribute=a^=b", says: "compatible with the other terms" },
  { query: "attribute=a>=1&attribute=a>=2", says: "compatible with the other terms" },
  { query: "attribute=total<=200", says: '\\"total<=200\\"' },
  { query: "attribute=customer!=c-7", says: '\\"customer!=c-7\\"' },
  { query: "attribute=!hold=true", says: '\\"!hold=true\\"' },
  { query: "attribute=due>=2030-02-31", says: '\\"2030-02-31\\"' },
  { query: "by=customer", says: "attribute:name" },
  { query: "status=failed&status=running", says: "status" },
])("$query is refused with a reason", async ({ query, says }) => {
  const { status, text } = await served.get(`/run-counts?${query}`);
  expect(status).toBe(400);
  expect(text).toContain(says);
});

test("a caller without permission to see values cannot search by attributes", async () => {
  await using hidden = await openServed([order], {
    values: "hidden",
    auth: { anonymous: "read" },
  });
  for (const path of ["/runs?attribute=a=1", "/run-counts?by=attribute:a"]) {
    expect((await hidden.get(path)).status).toBe(403);
  }
  expect((await hidden.get("/run-counts?by=status")).status).toBe(200);
});

const invoice = defineWorkflow({ name: "send_invoice", version: 1 }, async (ctx, error: string) => {
  await ctx.waitForSignal("go");
  if (error !== "") throw new TypeError(error);
});

async function idsOf(node: Served, query: Record<string, string | number>): Promise<string[]> {
  const text = Object.entries(query)
    .map(([name, value]) => `${name}=${encodeURIComponent(value)}`)
    .join("&");
  const { runs } = (await node.get<RunsAnswer>(`/runs?${text}`)).body;
  expect((await node.get<RunCountsAnswer>(`/run-counts?${text}`)).body.count).toBe(runs.length);
  return runs.map(({ workflowId }) => workflowId);
}

/** Ends a waiting invoice, and returns the time of its end once the clock has passed it. */
async function end(node: Served, workflowId: string): Promise<number> {
  const run = node.runtime.getRun(workflowId);
  await run.signal("go");
  await run.waitForCompletion().catch(() => {});
  const closedAt = (await run.describe()).closedAt ?? 0;
  const time = async () => (await node.get<RunsAnswer>("/runs")).body.asOf.time;
  await expect.poll(time, EVENTUALLY).toBeGreaterThan(closedAt + 1);
  return closedAt;
}

test.each([
  { q: "FUND-", found: { "refund-3": ["id", null, "refund-3"] } },
  { q: "berl", found: { "order-1": ["attribute", "city", "Berlin"] } },
  { q: "gift", found: { "order-2": ["attribute", "tags", "gift"] } },
  { q: "200", found: { "order-2": ["attribute", "total", "200"] } },
  { q: '"c=8"', found: { "refund-3": ["attribute", "customer", "c=8"] } },
  { q: "c.7", found: {} },
  { q: "(", found: {} },
])("the text $q is found, and the row says where", async ({ q, found }) => {
  const { runs } = (await served.get<RunsAnswer>(`/runs?q=${encodeURIComponent(q)}`)).body;
  const matches = runs.map(({ workflowId, match }) => [workflowId, Object.values(match ?? {})]);
  expect(Object.fromEntries(matches)).toEqual(found);
});

test("spaces around an operator make no difference", async () => {
  expect(await idsOf(served, { q: "customer = c-7" })).toEqual(["order-2", "order-1"]);
  expect(await idsOf(served, { q: "customer= c-7  total >= 150" })).toEqual(["order-2"]);
  expect(await idsOf(served, { attribute: "city = Ulm" })).toEqual(["refund-3"]);
  expect(await idsOf(served, { attribute: "city= Ulm" })).toEqual([]);
});

test("a text search has pages, and its cursor fits no other search", async () => {
  const { nextCursor } = (await served.get<RunsAnswer>("/runs?q=c-7&limit=1")).body;
  const { runs } = (await served.get<RunsAnswer>(`/runs?q=c-7&cursor=${nextCursor}`)).body;
  expect(runs.map(({ workflowId }) => workflowId)).toEqual(["order-1"]);
  expect((await served.get(`/runs?q=Ber&cursor=${nextCursor}`)).status).toBe(400);
});

test("a period selects runs by their end, and running ones by their start", async () => {
  await using node = await openServed([invoice]);
  const start = (workflowId: string, error: string) =>
    node.runtime.startWorkflow(invoice, error, { workflowId, attributes: { shop: "a" } });
  for (const id of ["early", "within", "late", "open"]) await start(id, "no paper");
  const from = (await end(node, "early")) + 1;
  await start("new", "");
  const to = (await end(node, "within")) + 1;
  await end(node, "late");
  expect(await idsOf(node, { from, to })).toEqual(["new", "within"]);
  expect(await idsOf(node, { from, to, status: "failed" })).toEqual(["within"]);
  expect(await idsOf(node, { from, to, q: "shop=a" })).toEqual(["new", "within"]);
  expect((await idsOf(node, { from, q: "PAPER" })).toSorted()).toEqual(["late", "within"]);
  expect((await idsOf(node, { to: from })).toSorted()).toEqual(["early", "open"]);
  expect((await node.get(`/runs?from=${to}&to=${from - 1}`)).status).toBe(400);
});

test.each([
  { values: "shown", found: ["invoice-1"] },
  { values: "hidden", found: [] },
] as const)("with values $values, a search in values finds $found", async ({ values, found }) => {
  await using node = await openServed([invoice], { values, auth: { anonymous: "read" } });
  const options = { workflowId: "invoice-1", attributes: { customer: "c_1071" } };
  const error = "Cannot read properties of undefined (reading 'vatId')";
  await node.runtime.startWorkflow(invoice, error, options);
  await end(node, "invoice-1");
  for (const q of ["c_1071", "vatid"]) expect(await idsOf(node, { q })).toEqual(found);
  expect(await idsOf(node, { q: "send_inv" })).toEqual(["invoice-1"]);
  expect((await node.get("/runs?q=customer=c_1071")).status).toBe(values === "shown" ? 200 : 403);
  const { runs } = (await node.get<RunsAnswer>("/runs?q=vatid")).body;
  expect(runs.map(({ match }) => match?.excerpt)).toEqual(found.map(() => "…d (reading 'vatId')"));
});

test("a search that its caller has abandoned is no failure of the node", async () => {
  await using node = await openServed([order], { auth: { anonymous: "read" } });
  for (const path of ["runs", "run-counts"]) {
    const url = `${node.server.url}api/v1/${path}?q=c-7`;
    const response = await node.server.fetch(new Request(url, { signal: AbortSignal.abort() }));
    expect(response.status).toBe(499);
  }
});

test("a search gives the thread to other work when its time slice is over", async () => {
  await using node = await openServed([invoice]);
  const ids = Array.from({ length: 20 }, (_, at) => `invoice-${at}`);
  await Promise.all(
    ids.map((workflowId) => node.runtime.startWorkflow(invoice, "", { workflowId })),
  );
  const { group, scheduler } = insideOf(node.runtime)?.core ?? expect.unreachable();
  // Every reading of the clock takes 1 ms. Running runs are in memory, so nothing else would end
  // the task.
  let time = scheduler.now();
  const clock = vi.spyOn(scheduler, "now").mockImplementation(() => ++time);
  onTestFinished(() => clock.mockRestore());
  const seen: string[] = [];
  setImmediate(() => seen.push("other work"));
  const query = listRequest({ status: "running" }, {});
  const { runs } = await group.reader.list(
    { ...query, text: { text: "-1", inValues: true } },
    () => false,
  );
  clock.mockRestore();
  seen.push(`${runs.length} found`);
  expect(seen).toEqual(["other work", "11 found"]);
});
