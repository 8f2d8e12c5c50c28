// Retention: what a Retire deletes and what it leaves, and the plan that a leader uses to select
// runs.
import * as fc from "fast-check";
import { describe, expect, test, vi } from "vitest";
import { DEDUPE_WINDOW_MS, RETIRE_ROWS_MAX, type Retention } from "../../src/model/base/limits.ts";
import type { Command } from "../../src/model/commands/command.ts";
import { UNDOES_UNNAMED } from "../../src/model/commands/fields/call-facts.ts";
import { historyOf } from "../../src/model/state/state-keys.ts";
import {
  attemptFailed,
  Bench,
  checkpoint,
  complete,
  fail,
  id,
  retire,
  signal,
  start,
  terminate,
} from "./support/commands.ts";
import { forget } from "./support/retire.ts";

const RUN = { workflowId: "order-1", runNumber: 1 };
const APPLIED = { type: "applied" };

function ended(machineTime = 1000): Bench {
  const bench = new Bench();
  bench.apply(machineTime, start(), checkpoint("step:a#0"), complete());
  return bench;
}

/** Rows of a bench by the first word of their keys. */
function rowsOf(bench: Bench): Record<string, number> {
  const count: Record<string, number> = {};
  for (const key of bench.state.keys()) {
    const word = key.replace(/\/.*$/su, "");
    count[word] = (count[word] ?? 0) + 1;
  }
  return count;
}

describe("a retired run", () => {
  test("is deleted with its history, its index entries and its workflow id", () => {
    const bench = ended();
    expect(bench.machine.endedRuns).toBe(1);
    const { results, effects } = bench.apply(2000, retire({ runs: [{ through: 2 }] }));
    expect(results).toEqual([APPLIED]);
    expect(effects).toEqual([{ type: "retired", runs: [RUN] }]);
    expect(rowsOf(bench)).toEqual({ machine: 1, request: 1, requestTime: 1 });
    expect(bench.machine.findRun("order-1")).toBeUndefined();
    expect(bench.machine.endedRuns).toBe(0);
    bench.restart();
    expect(bench.machine.endedRuns).toBe(0);
    const again = bench.apply(2001, retire({ runs: [{ through: 2 }] }));
    expect(again.effects).toEqual([]);
    expect(again.changes.keys).toEqual(["machine"]);
  });

  test("keeps the outcomes of its requests", () => {
    const bench = ended();
    const { results } = bench.apply(2000, retire({ runs: [{ through: 2 }] }), start());
    expect(results[1]).toEqual({ type: "start", outcome: "started", runNumber: 1, existing: null });
    expect(bench.machine.activeRun("order-1")).toBeUndefined();
  });

  test.each<{ name: string; before: Command[]; runs: Parameters<typeof retire>[0]["runs"] }>([
    {
      name: "active",
      before: [start({ workflowId: "order-2", run: 2 })],
      runs: [{ workflowId: "order-2", run: 2, through: 0 }],
    },
    { name: "of another run id", before: [], runs: [{ run: 2, through: 2 }] },
    { name: "of another number", before: [], runs: [{ runNumber: 2, through: 2 }] },
    { name: "named from the middle", before: [], runs: [{ from: 1, through: 2 }] },
  ])("is retained when it is $name", ({ before, runs = [] }) => {
    const bench = ended();
    bench.apply(1001, ...before);
    const digest = bench.state.digest();
    const { changes, effects } = bench.apply(1001, retire({ runs }));
    expect(changes.keys).toEqual(["machine"]);
    expect(effects).toEqual([]);
    expect(bench.state.digest()).toBe(digest);
  });

  test("is deleted in ordered parts when its history is long, and is readable until the last part", () => {
    const bench = new Bench();
    bench.apply(1000, start(), checkpoint("step:a#0"));
    bench.apply(1501, complete());
    const part = (from: number, through: number): Command => retire({ runs: [{ from, through }] });
    expect(bench.apply(2000, part(1, 2), part(0, 0)).effects).toEqual([]);
    expect(bench.machine.findRun("order-1")).toMatchObject({ firstSeq: 1, historyLength: 3 });
    expect(bench.state.rows(historyOf(RUN))).toHaveLength(2);
    bench.restart();
    const last = bench.apply(2001, part(0, 0), part(1, 1), part(2, 9));
    expect(last.effects).toEqual([{ type: "retired", runs: [RUN] }]);
    expect(rowsOf(bench)).toEqual({ machine: 1, request: 1, requestTime: 1 });
  });

  test("is deleted at once when its history is one row, whichever part is specified", () => {
    const bench = ended();
    expect(bench.state.rows(historyOf(RUN))).toHaveLength(1);
    const { effects } = bench.apply(2000, retire({ runs: [{ through: 0 }] }));
    expect(effects).toEqual([{ type: "retired", runs: [RUN] }]);
    expect(rowsOf(bench)).toEqual({ machine: 1, request: 1, requestTime: 1 });
  });

  test("does not free its run number while another run of the workflow id is retained", () => {
    const bench = ended();
    const second = { run: 2, ifClosed: "startNew" } as const;
    bench.apply(1001, start(second), terminate({ run: 2 }));
    // The newest goes first: its retention may be the shorter one.
    bench.apply(1002, retire({ runs: [{ runNumber: 2, run: 2, through: 1 }] }));
    expect(bench.machine.findRun("order-1")).toBeUndefined();
    expect(bench.machine.findRun("order-1", 1)?.status).toBe("completed");
    const reported = bench.apply(1003, signal("x")).results;
    expect(reported).toMatchObject([{ outcome: "notFound", runNumber: 0 }]);
    const { results } = bench.apply(1004, start({ run: 3, request: 9 }));
    expect(results).toMatchObject([{ outcome: "started", runNumber: 3, existing: null }]);
    bench.apply(1005, retire({ runs: [{ through: 2 }] }), complete({ run: 3 }));
    bench.apply(1006, retire({ runs: [{ runNumber: 3, run: 3, through: 1 }] }));
    expect(bench.apply(1007, start({ run: 4, request: 10 })).results).toMatchObject([
      { outcome: "started", runNumber: 1 },
    ]);
  });
});

describe("a retired request", () => {
  test("is deleted if it is older than the cutoff, and not if it is newer", () => {
    const bench = ended(1000);
    bench.apply(3000, signal("x", { request: 7 }));
    const requests = [{ request: 101 }, { request: 7 }, { request: 99 }];
    bench.apply(4000, retire({ requests, before: 3000 }));
    expect(rowsOf(bench)).toMatchObject({ request: 1, requestTime: 1 });
    expect(bench.apply(4001, signal("x", { request: 7 })).results).toMatchObject([
      { outcome: "closed" },
    ]);
    bench.apply(5000, retire({ requests, before: 3001 }));
    expect(rowsOf(bench)["request"]).toBeUndefined();
    expect(rowsOf(bench)["requestTime"]).toBeUndefined();
  });

  test("can be repeated in the same batch, as a new request", () => {
    const bench = ended(1000);
    const forgotten = retire({ requests: [{ request: 101 }], before: 1001 });
    const again = start({ run: 2, request: 101, ifClosed: "startNew" });
    expect(bench.apply(2000, forgotten, again).results[1]).toMatchObject({
      outcome: "started",
      runNumber: 2,
    });
  });

  test("that is repeated after its deletion is a new request", () => {
    const bench = ended(1000);
    bench.apply(2000, retire({ requests: [{ request: 101 }], before: 1001 }), start());
    const named = bench.apply(2001, retire({ requests: [{ request: 101 }], before: 1001 }));
    expect(named.changes.keys).toEqual(["machine"]);
  });
});

const ALL_KEPT: Retention = { ageMs: Number.MAX_SAFE_INTEGER, endedRunsMax: 1e9 };

describe("a retention plan", () => {
  test("selects nothing when nothing has expired", () => {
    const bench = ended();
    expect(forget(bench, 1000 + DEDUPE_WINDOW_MS, { ageMs: 1e9, endedRunsMax: 1 })).toEqual([]);
  });

  test("selects a run when it reaches the maximum age, not before", () => {
    const retention: Retention = { ageMs: 500, endedRunsMax: 10 };
    expect(forget(ended(1000), 1499, retention)).toEqual([]);
    expect(forget(ended(1000), 1500, retention)).toEqual([
      {
        type: "Retire",
        runs: [{ ...RUN, runId: id(1), fromSeq: 0, throughSeq: 2 }],
        requests: [],
        requestsBefore: 0,
      },
    ]);
  });

  test("uses a run's own retention if it has one", () => {
    const bench = new Bench();
    bench.apply(1000, start({ retentionMs: 50 }), complete());
    bench.apply(1000, start({ workflowId: "long", run: 2, retentionMs: 5000 }));
    bench.apply(1000, complete({ workflowId: "long", run: 2 }));
    const retention: Retention = { ageMs: 100, endedRunsMax: 10 };
    expect(forget(bench, 1049, retention)).toEqual([]);
    expect(forget(bench, 1050, retention)).toMatchObject([{ runs: [RUN] }]);
    expect(forget(bench, 5999, retention)).toEqual([]);
    expect(forget(bench, 6000, retention)).toMatchObject([{ runs: [{ workflowId: "long" }] }]);
  });

  test("selects the earliest ended runs when too many are retained, those with their own retention last", () => {
    const bench = new Bench();
    const run = (at: number, run: number, retentionMs?: number): void => {
      const workflowId = `w${run}`;
      const own = retentionMs === undefined ? null : { retentionMs };
      bench.apply(at, start({ workflowId, run, ...own }), complete({ workflowId, run }));
    };
    run(10, 1, 1e6);
    run(20, 2);
    run(30, 3);
    run(40, 4);
    const kept = (endedRunsMax: number): string[] => {
      forget(bench, 50, { ageMs: 1e6, endedRunsMax });
      return bench.state
        .keys()
        .filter((key) => key.startsWith("run/"))
        .map((key) => key.slice(4, 6));
    };
    expect(kept(4)).toEqual(["w1", "w2", "w3", "w4"]);
    expect(kept(2)).toEqual(["w1", "w4"]);
    expect(kept(1)).toEqual(["w1"]);
    expect(kept(0)).toEqual([]);
    expect(bench.machine.endedRuns).toBe(0);
  });

  test("selects expired and surplus runs in one command", () => {
    const bench = new Bench();
    for (const [run, at] of [10, 20, 30, 40, 50].entries()) {
      const workflowId = `w${run}`;
      bench.apply(at, start({ workflowId, run }), complete({ workflowId, run }));
    }
    const commands = forget(bench, 60, { ageMs: 40, endedRunsMax: 1 });
    expect(commands.map(({ runs }) => runs.map(({ workflowId }) => workflowId))).toEqual([
      ["w0", "w1", "w2", "w3"],
    ]);
  });

  test("deletes requests once they can no longer be repeated", () => {
    const bench = ended(1000);
    expect(forget(bench, 1000 + DEDUPE_WINDOW_MS, ALL_KEPT)).toEqual([]);
    const commands = forget(bench, 1001 + DEDUPE_WINDOW_MS, ALL_KEPT);
    expect(commands).toMatchObject([
      { runs: [], requests: [{ workflowId: "order-1", requestId: id(101) }] },
    ]);
    expect(rowsOf(bench)["request"]).toBeUndefined();
  });

  test("splits a history of many rows into commands of bounded size", () => {
    const bench = new Bench();
    bench.apply(1, start());
    const rows = 2 * RETIRE_ROWS_MAX + 5;
    bench.apply(1, ...Array.from({ length: rows }, () => checkpoint("step:a#0")), complete());
    bench.apply(
      1,
      start({ workflowId: "small", run: 2 }),
      complete({ workflowId: "small", run: 2 }),
    );
    const commands = forget(bench, 10, { ageMs: 5, endedRunsMax: 10 });
    const sizes = commands.map(({ runs }) =>
      runs.reduce((sum, { fromSeq, throughSeq }) => sum + throughSeq - fromSeq + 1, 0),
    );
    expect(sizes).toEqual([RETIRE_ROWS_MAX, RETIRE_ROWS_MAX, 7 + 2]);
    expect(bench.state.keys().filter((key) => !key.startsWith("request"))).toEqual(["machine"]);
  });

  test("selects at most 256 runs and 256 requests per command, and eventually all of them", () => {
    const bench = new Bench();
    for (let run = 0; run < 600; run += 1) {
      const workflowId = `w${run}`;
      bench.apply(1, start({ workflowId, run: run % 256 }));
      bench.apply(1, complete({ workflowId, run: run % 256 }));
    }
    const commands = forget(bench, 2 + DEDUPE_WINDOW_MS, { ageMs: 5, endedRunsMax: 10 });
    expect(commands.map(({ runs }) => runs.length)).toEqual([256, 256, 88]);
    expect(commands.map(({ requests }) => requests.length)).toEqual([256, 256, 88]);
    expect(bench.state.keys()).toEqual(["machine"]);
  });
});

test("leaves exactly what may be retained (SEED=87)", async () => {
  const run = fc.record({
    at: fc.nat({ max: 100 }),
    lasts: fc.option(fc.nat({ max: 100 })),
    retentionMs: fc.option(fc.integer({ min: 1, max: 100 })),
  });
  const requested = fc.record({ ageMs: fc.nat({ max: 150 }), endedRunsMax: fc.nat({ max: 12 }) });
  const input = [fc.array(run, { maxLength: 25 }), requested, fc.nat({ max: 250 })] as const;
  const property = fc.property(...input, (runs, retention, wait) => {
    const bench = new Bench();
    const events = runs.flatMap(({ at, lasts, retentionMs }, run) => {
      const workflowId = `w${run}`;
      const own = retentionMs === null ? null : { retentionMs };
      const launch = { at, command: start({ workflowId, run, ...own }) };
      if (lasts === null) return [launch];
      return [launch, { at: at + lasts, command: complete({ workflowId, run }) }];
    });
    events.sort((one, other) => one.at - other.at);
    for (const { at, command } of events) bench.apply(at, command);
    const now = Math.max(0, ...events.map(({ at }) => at)) + wait;
    const over = runs.map(({ at, lasts, retentionMs }, index) => ({
      name: `w${index}`,
      own: retentionMs,
      closedAt: at + (lasts ?? 0),
      isActive: lasts === null,
    }));
    forget(bench, now, retention);
    const kept = over.filter(
      ({ own, closedAt, isActive }) => isActive || closedAt + (own ?? retention.ageMs) > now,
    );
    const left = kept.filter(({ name }) => bench.machine.findRun(name) !== undefined);
    // No expired run is left, and of the others as many as the limit allows.
    expect(over.filter(({ name }) => bench.machine.findRun(name) !== undefined)).toEqual(left);
    const closed = left.filter(({ isActive }) => !isActive);
    const closedBefore = kept.filter(({ isActive }) => !isActive);
    expect(left.filter(({ isActive }) => isActive)).toEqual(kept.filter((one) => one.isActive));
    expect(closed).toHaveLength(Math.min(closedBefore.length, retention.endedRunsMax));
    const gone = closedBefore.filter((one) => !closed.includes(one));
    const plainGone = gone.filter(({ own }) => own === null).map(({ closedAt }) => closedAt);
    const plainLeft = closed.filter(({ own }) => own === null).map(({ closedAt }) => closedAt);
    expect(Math.max(-1, ...plainGone)).toBeLessThanOrEqual(Math.min(1e9, ...plainLeft));
    if (gone.some(({ own }) => own !== null)) expect(plainLeft).toEqual([]);
    expect(bench.machine.endedRuns).toBe(closed.length);
  });
  await fc.assert(property, { seed: 87, numRuns: 200 });
});

describe.each([undefined, 1e9])("over the limit, with a retention of %s", (retentionMs) => {
  /** Runs that end one after another. In `end`, "F" is a failure and "s" a success. */
  function limited(endedRunsMax: number) {
    const bench = new Bench();
    const cursors = { keys: new Map(), skipped: 0, clearedAt: 0 };
    const ids: string[] = [];
    const end = (kinds: string) => {
      for (const kind of kinds) {
        const workflowId = `${kind}${ids.length}`;
        const last = (kind === "F" ? fail : complete)({ workflowId });
        bench.apply(ids.push(workflowId), start({ workflowId, retentionMs }), last);
      }
      forget(bench, ids.length, { ageMs: 1e9, endedRunsMax }, cursors);
    };
    return { bench, end, left: () => ids.filter((one) => bench.machine.findRun(one)) };
  }

  test.each([
    { name: "failures outlast later successes", kinds: "FFssss", ids: "F0 F1 s4 s5" },
    { name: "older successes go before a flood of failures", kinds: "ssssFFF", ids: "s3 F4 F5 F6" },
    { name: "failures may take all of the limit", kinds: "sFFFFF", ids: "F2 F3 F4 F5" },
    { name: "failures beyond half go by age", kinds: "sFsFFs", ids: "s2 F3 F4 s5" },
    { name: "old failures yield half", kinds: "FFFFsss", ids: "F2 F3 s5 s6" },
  ])("$name", ({ kinds, ids }) => {
    for (const batches of [[kinds], kinds.split("")]) {
      const { end, left } = limited(4);
      for (const batch of batches) end(batch);
      expect(left().join(" ")).toBe(ids);
    }
  });

  test("a failure that is partly deleted is not spared", () => {
    const { bench, end, left } = limited(2);
    const first = { workflowId: "long" };
    const steps = Array.from({ length: 70 }, (_, at) => checkpoint(`step:a#${at}`, first));
    bench.apply(1, start({ ...first, retentionMs }), ...steps, fail(first));
    bench.apply(1, retire({ runs: [{ ...first, through: 5 }] }));
    end("ss");
    expect(left()).toEqual(["s0", "s1"]);
  });

  test("a scan does not read the spared runs again, but one that needs no more attention still goes", () => {
    const { bench, end } = limited(1200);
    end("F".repeat(600) + "s".repeat(601));
    const reads = vi.spyOn(bench.state, "get");
    end("s");
    expect(reads.mock.calls.length).toBeGreaterThan(0);
    expect(reads.mock.calls.length).toBeLessThan(30);
    bench.apply(1202, start({ workflowId: "F0", run: 2, ifClosed: "startNew" }));
    end("s".repeat(150));
    end("s");
    expect(bench.machine.findRun("F0", 1)).toBeUndefined();
    expect([bench.machine.endedRuns, bench.machine.needsLook.failed]).toEqual([1200, 599]);
  });

  test("the oldest of hundreds of spared runs goes once they take more than half", () => {
    const { end, left } = limited(1200);
    end("F".repeat(600) + "s".repeat(601));
    end("F");
    expect([left()[0], left()[599]]).toEqual(["F1", "s601"]);
  });
});

describe("a run that owes an undo, and whose own retention has expired", () => {
  const AGE_MS = 1e7;

  /**
   * Runs that end one after another. "O" owes an undo and "e" does not; both expire at once. "s"
   * has no retention of its own.
   */
  function owing(endedRunsMax = 1e5) {
    const bench = new Bench();
    const cursors = { keys: new Map(), skipped: 0, clearedAt: 0 };
    const ids: string[] = [];
    const scan = (at: number) => forget(bench, at, { ageMs: AGE_MS, endedRunsMax }, cursors);
    const end = (kinds: string) => {
      for (const kind of kinds) {
        const run = { workflowId: `${kind}${ids.length}` };
        const failed = attemptFailed("trip#0/undo#0/step:hotel#0", 1, run);
        const undo =
          kind === "O" ? [{ ...failed, call: { undoes: UNDOES_UNNAMED } } as Command] : [];
        const first = start({ ...run, retentionMs: kind === "s" ? undefined : 2 });
        bench.apply(ids.push(run.workflowId) * 10, first, ...undo, terminate(run));
      }
      scan(ids.length * 10 + 5);
    };
    const call = (workflowId: string) => ({
      workflowId,
      runNumber: 1,
      runId: id(1),
      requestId: id(7),
    });
    return { bench, end, scan, call, left: () => ids.filter((one) => bench.machine.findRun(one)) };
  }

  test("stays for the runtime's age", () => {
    const { end, scan, left } = owing();
    end("Oe");
    scan(10 + AGE_MS - 1);
    expect(left()).toEqual(["O0"]);
    scan(10 + AGE_MS);
    expect(left()).toEqual([]);
  });

  test("goes if its deletion was interrupted", () => {
    const { bench, end, scan, call, left } = owing();
    end("OO");
    bench.apply(30, { type: "RunDelete", ...call("O0"), held: [], holdsMore: true });
    scan(30);
    expect(left()).toEqual(["O1"]);
  });

  test.each([
    { name: "outlasts later successes", kinds: "OOssss", ids: "O0 O1 s4 s5" },
    { name: "outlasts older successes", kinds: "ssssOOO", ids: "s3 O4 O5 O6" },
    { name: "yields to later successes beyond half", kinds: "OOOOsss", ids: "O2 O3 s5 s6" },
  ])("over the limit $name", ({ kinds, ids }) => {
    for (const batches of [[kinds], kinds.split("")]) {
      const { end, left } = owing(4);
      for (const batch of batches) end(batch);
      expect(left().join(" ")).toBe(ids);
    }
  });

  test("among hundreds is not read by every scan, holds up no other run, and goes after its dismissal", () => {
    const { bench, end, scan, call, left } = owing();
    end(`${"O".repeat(600)}e`);
    const reads = vi.spyOn(bench.state, "get");
    end("e");
    expect(reads.mock.calls.length).toBeLessThan(30);
    expect(left()).toHaveLength(600);
    bench.apply(7000, { type: "RunDismiss", ...call("O0"), reason: "" });
    scan(7000 + 600_000);
    expect([left().length, left()[0]]).toEqual([599, "O1"]);
  });
});
