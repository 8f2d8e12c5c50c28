/** Goal: a rate limit holds to the millisecond. Method: a list of all starts is the oracle. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { StartTimes } from "../../src/machine/operations/queues.ts";

test("the number of allowed starts and the time of the next match a list of all starts (SEED=91)", async () => {
  const steps = fc.array(fc.record({ after: fc.nat({ max: 9 }), count: fc.nat({ max: 3 }) }), {
    maxLength: 200,
  });
  const rates = fc.record({
    limit: fc.integer({ min: 1, max: 8 }),
    perMs: fc.integer({ min: 1, max: 40 }),
  });
  const property = fc.property(steps, rates, (played, rate) => {
    const times = new StartTimes();
    const all: number[] = [];
    let now = 0;
    const room = (at: number): number =>
      rate.limit - all.filter((one) => one > at - rate.perMs).length;
    for (const { after, count } of played) {
      now += after;
      if (count > 0) times.add(now, count);
      for (let left = count; left > 0; left -= 1) all.push(now);
      if (after % 3 === 0) times.forget(now - rate.perMs);
      expect(times.capacityAt(now, rate)).toBe(room(now));
      const next = times.nextAt(rate);
      expect(room(Math.max(next, now))).toBeGreaterThan(0);
      if (next > now) expect(room(next - 1)).toBeLessThanOrEqual(0);
    }
    times.forget(now);
    expect(times.isEmpty).toBe(true);
  });
  await fc.assert(property, { seed: 91, numRuns: 200 });
});
