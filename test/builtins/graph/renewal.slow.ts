// Goal: a graph continues as new when its history is long, and loses nothing. Method: graphs on
// virtual time with a low history limit; with `replay: "always"` each is also replayed after every
// event.
import { defineGraph } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";

interface Counts {
  readonly ran: number;
  readonly late: number;
}

interface Nodes {
  loop: { left: number };
  late: { number: number };
  failing: void;
  all: void;
}

describe.each(["onEviction", "always"] as const)("with replay %s", (replay) => {
  test("loops, delays, keys, joins, dead letters and compensations survive continue-as-new", async () => {
    const undone: number[] = [];
    const attempts: string[] = [];
    let mayPass = false;
    const graph = defineGraph<Counts, Nodes>({
      name: "long",
      version: 1,
      start: "loop",
      onNodeFailure: "deadLetter",
      joins: { all: { onlyAfter: "late" } },
      // They run concurrently.
      reducers: { late: (now, more) => now + more },
      nodes: {
        loop: {
          execute: (ctx, { ran }, { left }) => ({
            update: { ran: ran + 1 },
            data: left,
            nextNodes: [
              ...(left === 0 ? [] : [ctx.next("loop", { left: left - 1 })]),
              ctx.next(
                "late",
                { number: left % 3 },
                { delay: "1h", idempotencyKey: `${left % 3}` },
              ),
              ...(left === 50 ? [ctx.next("failing")] : []),
            ],
          }),
          compensate: (_ctx, { data }) => {
            undone.push(data as number);
          },
        },
        late: () => ({ update: { late: 1 } }),
        failing: {
          execute: () => {
            attempts.push("failing");
            if (!mayPass) throw new Error("not yet");
            return {};
          },
          retry: { maximumAttempts: 1 },
        },
        all: (_ctx, state) => {
          attempts.push(`all after ${state.late}`);
          return {};
        },
      },
    });
    await using runtime = await TestRuntime.open({
      workflows: [graph],
      replay,
      historyEventsMax: 40,
    });
    const initialNodes = [{ nodeName: "loop", config: { left: 60 } }] as const;
    const run = await runtime.startWorkflow(graph, {
      initialState: { ran: 0, late: 0 },
      initialNodes: [...initialNodes],
      metadata: { by: "test" },
    });
    await runtime.sleep("2h");
    const { runNumber, historyLength } = await run.describe();
    expect(runNumber).toBeGreaterThan(3);
    expect(historyLength).toBeLessThan(40);
    expect(attempts).toEqual(["failing", "all after 3"]);
    mayPass = true;
    await run.signal("retryNode", "failing#0");
    expect(await run.waitForCompletion()).toEqual({ ran: 61, late: 3 });
    expect(undone).toEqual([]);
  });

  test("the work of earlier runs is compensated when the last run fails", async () => {
    const undone: unknown[] = [];
    const graph = defineGraph<{ ran: number }, { loop: void }>({
      name: "failing",
      version: 1,
      start: "loop",
      nodes: {
        loop: {
          execute: (ctx, { ran }) => {
            if (ran === 50) throw new RangeError("enough");
            return { update: { ran: ran + 1 }, data: ran, nextNodes: [ctx.next("loop")] };
          },
          compensate: (_ctx, { data }) => {
            undone.push(data);
          },
          retry: { maximumAttempts: 1 },
        },
      },
    });
    await using runtime = await TestRuntime.open({
      workflows: [graph],
      replay,
      historyEventsMax: 90,
    });
    const run = await runtime.startWorkflow(graph, { initialState: { ran: 0 } });
    await expect(run.waitForCompletion()).rejects.toMatchObject({ code: "ERR_WORKFLOW_FAILED" });
    expect(undone).toEqual(Array.from({ length: 50 }, (_, at) => 49 - at));
    expect((await run.describe()).runNumber).toBeGreaterThan(1);
  });
});
