// Listing: every run of the filter once, newest first, however many start and end between the pages
// and the scans.
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { InvalidArgumentError } from "../../src/errors/index.ts";
import { LIST_EXAMINED_MAX } from "../../src/model/base/limits.ts";
import type { RunStatusName } from "../../src/model/base/names.ts";
import { encodeRunRecord } from "../../src/model/runs/run-record.ts";
import {
  decodeCursor,
  encodeCursor,
  listRuns,
  type RunQuery,
  searchRuns,
} from "../../src/model/search/run-listing.ts";
import type { AttributeCondition, ListedRun } from "../../src/model/search/run-query.ts";
import type { Attribute } from "../../src/model/state/attribute.ts";
import { keysOfAttribute } from "../../src/model/state/attribute.ts";
import { orderedNumber } from "../../src/model/state/key-parts.ts";
import { type RunName, runKey, statusKey } from "../../src/model/state/state-keys.ts";
import type { StateRow } from "../../src/model/state/state-reader.ts";
import { fullTest } from "../support/suite.ts";

interface Row extends ListedRun {
  readonly startedAt: number;
  readonly attributes: readonly Attribute[];
}

const ALL: RunQuery = {
  statuses: null,
  workflowName: null,
  workflowVersion: null,
  startedFrom: null,
  startedBefore: null,
  limit: 3,
  cursor: null,
};

function compare(one: string, other: string): number {
  return Buffer.compare(Buffer.from(one), Buffer.from(other));
}

function named({ workflowId, runNumber }: { workflowId: string; runNumber: number }): string {
  return `${workflowId}\u0000${runNumber}`;
}

const NOTHING = new Uint8Array();

/** All rows of a run by which it may be found. */
function rowsOf(run: Row): StateRow[] {
  const { workflowName, workflowVersion, status, startedAt } = run;
  const record = encodeRunRecord({
    runId: new Uint8Array(16),
    workflowName,
    workflowVersion,
    status,
    startedAt,
    closedAt: startedAt,
    endSeq: 1,
    historyBytes: 1,
    cancelRequested: false,
    suspendedThrough: null,
    retentionMs: null,
    firstSeq: 0,
    isPacked: false,
    flags: 0,
    pauseSeq: null,
  });
  const keys = [statusKey(run, run), ...run.attributes.flatMap((one) => keysOfAttribute(run, one))];
  return [{ key: runKey(run), value: record }, ...keys.map((key) => ({ key, value: NOTHING }))];
}

/** A state of runs that can change while it is listed. */
class Runs {
  readonly #runs = new Map<string, Row>();
  /** Rows that were read. */
  read = 0;

  put(run: Row): void {
    this.#runs.set(named(run), run);
  }

  /** One page; `between` happens after each scan, before its rows are taken. */
  page(query: RunQuery, between: () => void = () => {}): { runs: Row[]; next: string | null } {
    const listing = listRuns<Row>(query, {
      find: (name) => this.#runs.get(named(name)),
      attributesOf: ({ attributes }) => attributes,
    });
    let next = listing.next();
    while (next.done !== true) {
      const { range, limit, positionOf: placeOf } = next.value;
      const rows = [...this.#runs.values()]
        .flatMap(rowsOf)
        .filter(({ key }) => compare(key, range.gte) >= 0 && compare(key, range.lt) < 0)
        .toSorted((one, other) => compare(other.key, one.key))
        .slice(0, limit);
      between();
      this.read += rows.length;
      next = listing.next(rows.map(placeOf));
    }
    const { runs, nextCursor } = next.value;
    return { runs: [...runs], next: nextCursor };
  }

  all(query: RunQuery, between: () => void = () => {}): { runs: Row[]; pages: number } {
    const runs: Row[] = [];
    for (let [cursor, pages]: [string | null, number] = [query.cursor, 1]; ; pages += 1) {
      const page = this.page({ ...query, cursor }, between);
      expect(page.runs.length).toBeLessThanOrEqual(query.limit);
      runs.push(...page.runs);
      if (page.next === null) return { runs, pages };
      cursor = page.next;
    }
  }

  get rows(): Row[] {
    return [...this.#runs.values()];
  }
}

function naive(rows: readonly Row[], query: RunQuery): Row[] {
  const place = (row: Row): string =>
    `${orderedNumber(row.startedAt)}/${row.workflowId}\u0000${orderedNumber(row.runNumber)}`;
  return rows
    .filter(
      (row) =>
        (query.statuses?.includes(row.status) ?? true) &&
        (query.workflowName ?? row.workflowName) === row.workflowName &&
        (query.workflowVersion ?? row.workflowVersion) === row.workflowVersion &&
        row.startedAt >= (query.startedFrom ?? 0) &&
        row.startedAt < (query.startedBefore ?? Number.POSITIVE_INFINITY) &&
        fitsId(row.workflowId, query.workflowId) &&
        (query.attributes ?? []).every((condition) => fits(condition, row.attributes)),
    )
    .toSorted((one, other) => compare(place(other), place(one)));
}

function fitsId(workflowId: string, expected: RunQuery["workflowId"]): boolean {
  if (expected === undefined) return true;
  return "id" in expected ? expected.id === workflowId : workflowId.startsWith(expected.prefix);
}

/** By the values themselves, without keys. */
function fits(condition: AttributeCondition, attributes: readonly Attribute[]): boolean {
  const own = attributes.find(({ name }) => name === condition.name)?.value ?? null;
  if ("isMissing" in condition) return own === null;
  const values = own === null ? [] : [own].flat();
  const same = (one: unknown, other: unknown): boolean =>
    typeof one === typeof other && String(one) === String(other);
  if ("anyOf" in condition) {
    return condition.anyOf.some((expected) => values.some((value) => same(value, expected)));
  }
  const { within } = condition;
  if ("prefix" in within) {
    return values.some((value) => typeof value === "string" && value.startsWith(within.prefix));
  }
  const { from, below } = within;
  const kind = typeof (from ?? below);
  return values.some(
    (value) =>
      typeof value === kind &&
      (from === undefined || !isLess(value, from)) &&
      (below === undefined || isLess(value, below)),
  );
}

function isLess(one: unknown, other: unknown): boolean {
  if (typeof one === "string") return compare(one, String(other)) < 0;
  return Number(one) < Number(other);
}

const status = fc.constantFrom<RunStatusName>(
  "running",
  "running",
  "completed",
  "failed",
  "cancelled",
  "terminated",
  "timedOut",
);
const text = fc.constantFrom(
  "",
  "Ber",
  "Berlin",
  "Bern",
  "B",
  "\0",
  "\u0001",
  "\u0001\u0001",
  "😀",
  "\uffff",
);
const figure = fc.constantFrom(-1e300, -2, -0.5, 0, 0.5, 1, 7, 1e300);
const date = fc.constantFrom(-5, 0, 9).map((ms) => new Date(ms));
const single = fc.oneof(text, text, figure, fc.boolean(), date);
const attributeName = fc.constantFrom("city", "total");
const attributes: fc.Arbitrary<Attribute[]> = fc.uniqueArray(
  fc.record({
    name: attributeName,
    value: fc.oneof(single, single, fc.array(text, { maxLength: 3 })),
  }),
  { selector: ({ name }) => name },
);
const condition: fc.Arbitrary<AttributeCondition> = fc.oneof(
  fc.record({ name: attributeName, anyOf: fc.array(single, { minLength: 1, maxLength: 2 }) }),
  fc.record({ name: attributeName, within: fc.record({ prefix: text }) }),
  fc.record({ name: attributeName, within: fc.record({ from: fc.oneof(text, figure, date) }) }),
  fc.record({
    name: attributeName,
    within: fc.oneof(
      fc.record({ from: fc.option(text, { nil: undefined }), below: text }),
      fc.record({ from: fc.option(figure, { nil: undefined }), below: figure }),
      fc.record({ from: fc.option(date, { nil: undefined }), below: date }),
    ),
  }),
  fc.record({ name: attributeName, isMissing: fc.constant(true as const) }),
);
const row: fc.Arbitrary<Row> = fc.record({
  workflowId: fc.constantFrom("a", "a/1", "b", "￿", "😀", "ä"),
  runNumber: fc.integer({ min: 1, max: 5 }),
  startedAt: fc.nat({ max: 20 }),
  status,
  workflowName: fc.constantFrom("order", "refund"),
  workflowVersion: fc.constantFrom(1, 2),
  attributes,
});
const query: fc.Arbitrary<RunQuery> = fc.record({
  statuses: fc.option(fc.uniqueArray(status, { minLength: 1, maxLength: 3 })),
  workflowName: fc.option(fc.constantFrom("order", "refund")),
  workflowVersion: fc.option(fc.constantFrom(1, 2)),
  startedFrom: fc.option(fc.nat({ max: 20 })),
  startedBefore: fc.option(fc.nat({ max: 25 })),
  limit: fc.integer({ min: 1, max: 7 }),
  cursor: fc.constant(null),
  workflowId: fc.option(
    fc.constantFrom({ prefix: "a" }, { prefix: "a/" }, { prefix: "\uffff" }, { id: "a" }),
    { nil: undefined },
  ),
  attributes: fc.option(fc.array(condition, { minLength: 1, maxLength: 2 }), { nil: undefined }),
});

function runsOf(rows: readonly Row[]): Runs {
  const runs = new Runs();
  for (const one of rows) runs.put(one);
  return runs;
}

describe("a listing", () => {
  test("returns every matching run once, newest first, in full pages (SEED=91)", async () => {
    const property = fc.property(fc.array(row, { maxLength: 40 }), query, (rows, requested) => {
      const runs = runsOf(rows);
      const { runs: listed, pages } = runs.all(requested);
      expect(listed).toEqual(naive(runs.rows, requested));
      expect(pages).toBe(Math.max(1, Math.ceil(listed.length / requested.limit)));
    });
    await fc.assert(property, { seed: 91, numRuns: 400 });
  });

  test("omits and duplicates no run while runs end and start (SEED=92)", async () => {
    const changes = fc.iterator(fc.tuple(fc.nat(), fc.boolean()), { minLength: Infinity });
    const input = [fc.array(row, { maxLength: 30 }), fc.integer({ min: 1, max: 4 })] as const;
    const property = fc.property(...input, changes, (rows, limit, stream) => {
      const runs = runsOf(rows);
      const there = new Set(runs.rows.map(named));
      let made = 0;
      const { runs: listed } = runs.all({ ...ALL, limit }, () => {
        const [pick, starts] = stream.next().value ?? [0, false];
        const running = runs.rows.filter((one) => one.status === "running");
        const one = running[pick % Math.max(1, running.length)];
        if (one !== undefined) runs.put({ ...one, status: "completed" });
        if (!starts || made > 50) return;
        made += 1;
        const startedAt = 20 + made;
        const fresh = { workflowId: `new ${made}`, runNumber: 1, startedAt, status: "running" };
        runs.put({ ...fresh, workflowName: "order", workflowVersion: 1, attributes: [] } as Row);
      });
      const names = listed.map(named);
      expect(new Set(names).size).toBe(names.length);
      expect(names.filter((name) => there.has(name))).toHaveLength(there.size);
      const times = listed.map(({ startedAt }) => startedAt);
      expect(times).toEqual(times.toSorted((one, other) => other - one));
    });
    await fc.assert(property, { seed: 92, numRuns: 300 });
  });

  test("returns a run's current status, and omits a run that no longer matches the filter", () => {
    const runs = new Runs();
    const one: Row = {
      workflowId: "a",
      runNumber: 1,
      startedAt: 5,
      status: "running",
      workflowName: "order",
      workflowVersion: 1,
      attributes: [],
    };
    runs.put(one);
    const ends = (): void => runs.put({ ...one, status: "failed" });
    expect(runs.page({ ...ALL, statuses: ["running"] }, ends).runs).toEqual([]);
    runs.put(one);
    expect(runs.page(ALL, ends).runs).toEqual([{ ...one, status: "failed" }]);
  });

  fullTest("finds rare runs among many, in the overall order, whatever their status", () => {
    // One scan of the running runs ends far above where one of the completed ones does.
    const rows = Array.from({ length: 4000 }, (_, at): Row => {
      const status = at % 2 === 0 || at > 2400 ? "running" : "completed";
      const workflowName = at % 9 === 0 ? "rare" : "order";
      const run = { workflowId: `w${at}`, runNumber: 1, startedAt: at, workflowVersion: 1 };
      return { ...run, status, workflowName, attributes: [] };
    });
    const runs = runsOf(rows);
    const requested = { ...ALL, workflowName: "rare", limit: 150 };
    const { runs: listed, pages } = runs.all(requested);
    expect(listed).toEqual(naive(rows, requested));
    expect([listed.length, pages]).toEqual([445, 3]);
  });

  test("has a next page exactly when there is one", () => {
    const runs = new Runs();
    for (let at = 0; at < 6; at += 1) {
      runs.put({
        workflowId: `w${at}`,
        runNumber: 1,
        startedAt: at,
        status: "completed",
        workflowName: "order",
        workflowVersion: 1,
        attributes: [],
      });
    }
    const first = runs.page({ ...ALL, statuses: ["completed"] });
    expect(first.runs.map(({ workflowId }) => workflowId)).toEqual(["w5", "w4", "w3"]);
    const second = runs.page({ ...ALL, statuses: ["completed"], cursor: first.next });
    expect(second.runs.map(({ workflowId }) => workflowId)).toEqual(["w2", "w1", "w0"]);
    expect(second.next).toBeNull();
  });

  test("returns a short page with a cursor instead of scanning all runs", () => {
    const placeAt = (at: number): string => `${orderedNumber(at)}/w${at}\0${orderedNumber(1)}`;
    const ask = { ...ALL, statuses: ["completed"] as const, workflowName: "rare" };
    const listing = listRuns<Row>(ask, NOBODY);
    let at = 1_000_000;
    let next = listing.next();
    while (next.done !== true) {
      next = listing.next(Array.from({ length: next.value.limit }, () => placeAt((at -= 1))));
    }
    expect(1_000_000 - at).toBe(LIST_EXAMINED_MAX);
    const { runs, nextCursor } = next.value;
    expect(runs).toEqual([]);
    const again = listRuns<Row>({ ...ask, cursor: nextCursor }, NOBODY).next();
    expect(again.value).toMatchObject({ range: { lt: `status/completed/${placeAt(at)}` } });
  });

  test("reads only the matching runs when few have a workflow id or a value", () => {
    const runs = new Runs();
    for (let at = 0; at < 3000; at += 1) {
      const isRare = at % 500 === 0;
      const total = { name: "total", value: at };
      runs.put({
        workflowId: `${isRare ? "rare" : "order"}-${at}`,
        runNumber: 1,
        startedAt: at,
        status: "completed",
        workflowName: "order",
        workflowVersion: 1,
        attributes: isRare ? [total, { name: "city", value: "Ulm" }] : [total],
      });
    }
    const found = (query: Partial<RunQuery>): [number, number] => {
      runs.read = 0;
      const { runs: listed } = runs.page({ ...ALL, limit: 10, ...query });
      return [listed.length, runs.read];
    };
    const ulm = { name: "city", anyOf: ["Ulm"] };
    expect(found({ workflowId: { prefix: "rare-" } })).toEqual([6, 6]);
    expect(found({ attributes: [ulm] })).toEqual([6, 6]);
    const range = { name: "total", within: { from: 100, below: 105 } };
    expect(found({ attributes: [range] })).toEqual([5, 5]);
    // An index that was read completely is narrow enough; otherwise some rows of each show which
    // one is.
    const [count, read] = found({ attributes: [{ name: "total", anyOf: [500] }, ulm] });
    expect([count, read]).toEqual([1, 1]);
    const [running, looked] = found({ statuses: ["completed"], attributes: [ulm] });
    expect([running, looked]).toEqual([6, 56]);
    // Reads enough to see that there are too many to collect, then a little more than a page.
    expect(found({ workflowId: { prefix: "order-" } })).toEqual([10, 101]);
  });
});

test("a count by id prefix reads few more rows than there are matching runs", () => {
  const names = Array.from(
    { length: 100_000 },
    (_, at) => `${at % 7 === 0 ? "some" : "other"}-${at}`,
  );
  const places = names
    .map((name, at) => `${orderedNumber(at)}/${name}\0${orderedNumber(1)}`)
    .toReversed();
  const some = places.filter((place) => place.includes("/some-"));
  const find = ({ workflowId }: RunName): Row =>
    ({ workflowId, workflowName: "order", status: "completed" }) as Row;
  let [counted, read, at] = [0, 0, 0];
  const take = (): boolean => {
    counted += 1;
    return false;
  };
  const expected = { ...ALL, statuses: ["completed"] as const, workflowId: { prefix: "some-" } };
  const source = { find, attributesOf: () => [] };
  const search = searchRuns(null, {
    conditions: expected,
    source,
    visit: take,
    rowsMax: 1000,
    examinedMax: Infinity,
  });
  for (let next = search.next(); next.done !== true;) {
    const { status, limit } = next.value;
    const rows = status === null ? some.slice(0, limit) : places.slice(at, at + limit);
    if (status !== null) at += limit;
    read += rows.length;
    next = search.next(rows);
  }
  expect(counted).toBe(some.length);
  expect(read).toBeLessThan(some.length + 3000);
});

const NOBODY = { find: () => undefined, attributesOf: () => [] };

describe("a cursor", () => {
  test("decodes to its position with its own filter, and is refused with any other (SEED=93)", async () => {
    const text = fc.string({ unit: "grapheme", minLength: 1 });
    const property = fc.property(text, text, text, (place, filter, other) => {
      const cursor = encodeCursor(place, filter);
      expect(cursor).toMatch(/^[\w-]+$/);
      expect(decodeCursor(cursor, filter)).toBe(place);
      if (other !== filter) expect(() => decodeCursor(cursor, other)).toThrow(InvalidArgumentError);
    });
    await fc.assert(property, { seed: 93, numRuns: 300 });
  });

  test("that was forged or modified is refused (SEED=94)", async () => {
    const refused = (cursor: string): void => {
      expect(() => decodeCursor(cursor, "f"), cursor).toThrow(InvalidArgumentError);
    };
    const good = encodeCursor("2ff/order-1\u000011", "f");
    for (const bad of ["", "x", `${good}A`, `${good}=`, good.slice(1), "{}", "💥"]) refused(bad);
    const property = fc.property(fc.nat(), fc.constantFrom("A", "9", "_"), (at, character) => {
      const place = at % good.length;
      const changed = good.slice(0, place) + character + good.slice(place + 1);
      if (changed !== good) refused(changed);
    });
    await fc.assert(property, { seed: 94, numRuns: 300 });
    expect(() => listRuns({ ...ALL, cursor: good }, NOBODY)).toThrow("cursor");
  });
});
