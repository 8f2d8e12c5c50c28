/**
 * Goal: an empty fan-out skips its join only if the graph says so. Method: one node and three.
 */
import { defineGraph, type GraphOptions } from "raftwork";
import { expect } from "vitest";
import { describeModes, MODES, openIn } from "../support/modes.ts";

interface Day {
  rows: number[];
  isReported?: boolean;
}
type Nodes = { split: void; read: number; report: void };

const day = (joins: GraphOptions<Day, Nodes>["joins"]) =>
  defineGraph<Day, Nodes>({
    name: "day",
    version: 1,
    start: "split",
    joins,
    nodes: {
      split: (ctx, { rows }) => ({ nextNodes: rows.map((row) => ctx.next("read", row)) }),
      read: () => {},
      report: () => ({ update: { isReported: true } }),
    },
  });

describeModes(MODES, (mode, test) => {
  test("a join that lists only its fan-out is refused, and runs after an empty one once repaired", async () => {
    expect(() => day({ report: ["read"] })).toThrow(
      /joins.report lists only "read".*report: \["split", "read"\].*report: \{ onlyAfter: "read" \}/,
    );
    const graph = day({ report: ["split", "read"] });
    await using runtime = await openIn(mode, [graph]);
    const result = await runtime.runWorkflow(graph, { initialState: { rows: [] } });
    expect(result.isReported).toBe(true);
  });

  test("a join with onlyAfter runs once after its node, and not behind a branch that was not taken", async () => {
    const graph = day({ report: { onlyAfter: "read" } });
    await using runtime = await openIn(mode, [graph]);
    expect(await runtime.runWorkflow(graph, { initialState: { rows: [] } })).toEqual({ rows: [] });
    const result = await runtime.runWorkflow(graph, { initialState: { rows: [1, 2] } });
    expect(result.isReported).toBe(true);
    expect(runtime.executions("report")).toBe(1);
  });
});
