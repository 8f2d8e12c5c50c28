// Goal: listing running runs from memory gives the same rows as a disk scan. Method: random runs in
// start order, many with the same start time, and every span that a listing may request.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { runningRows } from "../../../src/engine/calls/reads/run-reader.ts";
import type { ActiveRun } from "../../../src/machine/base/effects.ts";
import { runPosition, statusKey, statusRange } from "../../../src/model/state/state-keys.ts";

const started = fc.record({
  workflowId: fc.constantFrom("a", "b", "c/1", "\uffff", "😀"),
  runNumber: fc.nat({ max: 3 }),
  startedAt: fc.nat({ max: 6 }),
});
const time = fc.option(fc.nat({ max: 7 }));

function compare(one: string, other: string): number {
  return Buffer.compare(Buffer.from(one), Buffer.from(other));
}

test("the newest running runs of a time span match those on disk (SEED=98)", async () => {
  const property = fc.property(
    fc.array(started, { maxLength: 30 }),
    fc.record({ startedFrom: time, startedBefore: time, below: fc.option(started) }),
    fc.integer({ min: 1, max: 9 }),
    (input, { below, ...times }, limit) => {
      const span = { ...times, below: below === null ? null : runPosition(below) };
      const range = statusRange("running", span);
      const runs = input.toSorted((one, other) => one.startedAt - other.startedAt);
      const keys = runs.map((run) => statusKey(run, { status: "running", ...run }));
      const expected = keys
        .filter((key) => compare(key, range.gte) >= 0 && compare(key, range.lt) < 0)
        .toSorted((one, other) => compare(other, one))
        .slice(0, limit);
      const machine = {
        activeRunCount: runs.length,
        activeRuns: () => runs as readonly unknown[] as readonly ActiveRun[],
      };
      const scan = { status: "running", span, range, limit, positionOf: () => "" } as const;
      expect(runningRows(machine, scan)?.map(({ key }) => key)).toEqual(expected);
      expect(runningRows({ ...machine, activeRunCount: 1e6 }, scan)).toBeNull();
    },
  );
  await fc.assert(property, { seed: 98, numRuns: 1000 });
});
