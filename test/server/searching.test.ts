/** Goal: lists and counts by attributes over HTTP. Method: a node with its server, and runs that have attributes of all kinds. */
import { defineWorkflow } from "raftwork";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { RunCountsAnswer, RunsAnswer } from "../../src/server/answers.ts";
import { openServed, type Served } from "./support/served.ts";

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
