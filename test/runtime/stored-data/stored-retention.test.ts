// Goal: a script that opens a single node's directory deletes no history. Method: restarts on
// virtual time, ten days apart.
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { checkOptions } from "../../../src/runtime/options.ts";
import { makeWorld, openNode, within } from "../support/virtual-node.ts";

const DAY = 86_400_000;
const pay = defineWorkflow({ name: "pay", version: 1 }, async () => {});
const long = { ageMs: 90 * DAY };

test.each([
  { first: long, retention: {}, workflows: [pay], left: 1 },
  { first: long, retention: {}, workflows: [], left: 1 },
  { first: long, retention: { ageMs: DAY }, workflows: [pay], left: 0 },
  { first: long, retention: { endedRunsMax: 0 }, workflows: [], left: 0 },
  { first: { ageMs: DAY }, retention: {}, workflows: [], left: 0 },
  { first: {}, retention: {}, workflows: [pay], left: 0 },
  { first: {}, retention: {}, workflows: [], left: 1 },
])(
  "after $first, a node with $retention and $workflows.length workflows leaves $left runs",
  async ({ first, left, ...options }) => {
    const world = makeWorld();
    const pass = (ms: number) =>
      within(
        world,
        new Promise<void>((resolve) => world.scheduler.setTimeout(resolve, ms)),
        2 * ms,
      );
    const application = await openNode(world, { workflows: [pay], retention: first });
    await within(world, application.runWorkflow(pay));
    await within(world, application.close());
    await pass(10 * DAY);
    const script = await openNode(world, options);
    await pass(61_000);
    expect(await within(world, script.countRuns())).toBe(left);
    await within(world, script.close());
  },
);

test("a retention in code that is probably meant as days is refused", () => {
  const advice = 'Write "30d", or "30ms"';
  const define = () => defineWorkflow({ name: "pay", version: 1, retention: 30 }, async () => {});
  expect(define).toThrow(advice);
  expect(() => checkOptions({ dataDir: "unused", retention: { age: 30 } }, {})).toThrow(advice);
});
