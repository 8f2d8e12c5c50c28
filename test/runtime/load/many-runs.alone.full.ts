/**
 * Goal: with 100,000 runs, the cost of a page depends only on its size. Method: a node on a real
 * disk; the rows that it scans are counted. Each query is served by an index.
 * `npm run bench -- --runs 100000` measures the time.
 */
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { defineWorkflow, type RunFilter, WorkflowRuntime } from "../../../src/index.ts";
import { Overlay } from "../../../src/replication/storage/group/overlay.ts";
import { suiteDirectory } from "../../support/processes/directories.ts";

const RUNS = 100_000;
const AT_ONCE = 1000;
const SCANNED_ROWS_MAX = 3000;

const order = defineWorkflow({ name: "order", version: 1 }, async (_ctx, at: number) => {
  if (at % 100 === 0) throw new RangeError("sold out");
});

const dataDir = suiteDirectory();
let runtime: WorkflowRuntime;
beforeAll(async () => {
  runtime = await WorkflowRuntime.open({ dataDir, workflows: [order], logLevel: "silent" });
  for (let from = 0; from < RUNS; from += AT_ONCE) {
    const batch = Array.from({ length: AT_ONCE }, async (_, index) => {
      const at = from + index;
      const workflowId = at % 2000 === 7 ? `rare-${at}` : `order-${at}`;
      const attributes = {
        customer: `c-${at % 1000}`,
        stage: at % 2 ? "sent" : "packed",
        total: at,
      };
      await runtime.runWorkflow(order, at, { workflowId, attributes }).catch(() => {});
    });
    await Promise.all(batch);
  }
}, 600_000);
afterAll(async () => {
  await runtime.close();
});

/** How many rows of the state a call scans. */
async function scannedRows(call: () => Promise<void>): Promise<number> {
  let rows = 0;
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its own `this` below
  const { scan } = Overlay.prototype;
  using _ = vi.spyOn(Overlay.prototype, "scan").mockImplementation(async function* (
    this: Overlay,
    ...args
  ) {
    for await (const page of scan.apply(this, args)) {
      rows += page.length;
      yield page;
    }
  });
  await call();
  return rows;
}

const QUESTIONS: readonly {
  readonly what: string;
  readonly filter: RunFilter;
  readonly found: number;
}[] = [
  { what: "all", filter: {}, found: 100 },
  { what: "failed", filter: { status: "failed" }, found: 100 },
  { what: "one customer", filter: { attributes: { customer: "c-77" } }, found: 100 },
  { what: "half of all", filter: { attributes: { stage: "sent" } }, found: 100 },
  {
    what: "one customer whose runs have failed",
    filter: { status: "failed", attributes: { customer: "c-100" } },
    found: 100,
  },
  { what: "few ids that begin so", filter: { workflowId: { prefix: "rare-" } }, found: 50 },
  { what: "most ids", filter: { workflowId: { prefix: "order-" } }, found: 100 },
  {
    what: "a range of values",
    filter: { attributes: { total: { from: 500, below: 600 } } },
    found: 100,
  },
];

test.each(QUESTIONS)("a page of $what scans few rows", async ({ filter, found }) => {
  const rows = await scannedRows(async () => {
    expect((await runtime.listRuns(filter)).runs).toHaveLength(found);
  });
  expect(rows).toBeGreaterThanOrEqual(found);
  expect(rows).toBeLessThanOrEqual(SCANNED_ROWS_MAX);
});

test("all runs are counted, and paging returns each of them once", async () => {
  expect(await runtime.countRuns()).toBe(RUNS);
  expect(await runtime.countRuns({}, { by: "status" })).toEqual({
    completed: 99_000,
    failed: 1000,
  });
  expect(await runtime.countRuns({}, { by: "workflowName" })).toEqual({ order: RUNS });
  const byStage = await runtime.countRuns({}, { by: { attribute: "stage" } });
  expect(byStage).toEqual({ packed: RUNS / 2, sent: RUNS / 2 });
  const both = { status: "failed", attributes: { stage: "packed" } } as const;
  expect(await runtime.countRuns(both)).toBe(1000);
  const seen = new Set<string>();
  let listed = 0;
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await runtime.listRuns(
      { workflowId: { prefix: "order-" } },
      { limit: 1000, cursor },
    );
    for (const { workflowId } of page.runs) seen.add(workflowId);
    listed += page.runs.length;
    cursor = page.nextCursor;
  }
  expect([listed, seen.size]).toEqual([RUNS - 50, RUNS - 50]);
}, 120_000);
