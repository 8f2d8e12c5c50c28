/**
 * Goal: a graph whose last nodes can never start needs attention, and one that can still move does
 * not. Method: one node and three.
 */
import { defineGraph } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { expect, test as plainTest } from "vitest";
import { describeModes, MODES, openIn } from "../support/modes.ts";

interface Count {
  count: number;
}

const count = { run: (state: Count) => ({ update: { count: state.count + 1 } }) };
const report = (needed: number) => ({
  canStart: (state: Count) => state.count >= needed,
  run: () => {},
});
const needing = (needed: number) =>
  defineGraph<Count, { count: void; report: void }>({
    name: "counts",
    version: 1,
    nodes: { count, report: report(needed) },
  });
const INPUT = {
  initialState: { count: 0 },
  initialNodes: [{ nodeName: "report" }, { nodeName: "count", delay: "1m" }],
} as const;

describeModes(MODES, (mode, test) => {
  test("a node that can never start needs attention, until it is discarded", async () => {
    const graph = needing(2);
    await using runtime = await openIn(mode, [graph]);
    const run = await runtime.startWorkflow(graph, INPUT);
    await runtime.sleep("30s");
    expect((await run.describe()).needsLook).toBeNull();
    await runtime.sleep("1m");
    await runtime.restart();
    expect((await run.describe()).needsLook).toBe("deadLetter");
    await runtime.getRun(run.workflowId).signal("discardNode", "report#0");
    expect(await run.waitForCompletion()).toEqual({ count: 1 });
    expect((await run.describe()).needsLook).toBeNull();
  });
});

plainTest.each([
  { needed: 1, errors: [] },
  { needed: 2, errors: [expect.stringMatching(/^canStart returns false.*discard this node/)] },
])(
  "a registered node that needs $needed of 1 is reported only if it cannot start",
  async ({ needed, errors }) => {
    await using runtime = await TestRuntime.open({ replay: "always" });
    runtime.graph.registerNode({ name: "count", ...count });
    runtime.graph.registerNode({ name: "report", ...report(needed) });
    const run = await runtime.graph.startWorkflow(INPUT);
    await runtime.sleep("2m");
    expect((await run.getStatus()).deadLetters.map(({ error }) => error)).toEqual(errors);
    expect((await runtime.countNeedsLook()).deadLetter).toBe(errors.length);
  },
);
