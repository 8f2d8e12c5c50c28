// Goal: values leave by their order, and ties as they came. Method: a stable sort as the oracle.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { MinHeap } from "../../src/util/collections/min-heap.ts";
import { testSeed } from "../support/suite.ts";

const seed = testSeed();

test(`values of equal order leave in the order of their insertion (SEED=${seed})`, async () => {
  const operations = fc.array(fc.constantFrom("take" as const, -1, 0, 0.5, Infinity), {
    size: "large",
  });
  const property = fc.property(operations, (orders) => {
    const heap = new MinHeap<number>();
    const sorted: { order: number; value: number }[] = [];
    for (const [value, order] of orders.entries()) {
      if (order === "take") expect(heap.take()).toBe(sorted.shift()?.value);
      else {
        heap.add(order, value);
        sorted.push({ order, value });
        sorted.sort((one, other) => one.order - other.order);
      }
      expect([heap.lowest, heap.first]).toEqual([sorted[0]?.order, sorted[0]?.value]);
    }
  });
  await fc.assert(property, { seed, numRuns: 20 });
});
