/**
 * Goal: scenarios of graphs: no branch is lost or runs twice, and limits, failures and stops take
 * effect. Method: one node and three, in every mode.
 */
import { defineGraph, GraphLimitError, matchesError, type WorkflowRun } from "raftwork";
import { expect } from "vitest";
import { errorOf } from "../../../support/promises.ts";
import { describeModes, MODES, openIn } from "../support/modes.ts";

/** Graph nodes that a run has committed, in order. */
async function committed(run: Pick<WorkflowRun, "history">): Promise<string[]> {
  const names: string[] = [];
  for await (const { type, key, value } of run.history()) {
    const isFailure = typeof value === "object" && value !== null && "error" in value;
    const name = /^step:(\w+)#\d+$/.exec(key ?? "")?.[1];
    if (type === "Checkpoint" && !isFailure && name !== undefined) names.push(name);
  }
  return names;
}

describeModes(MODES, (mode, test) => {
  test("a chain of nodes passes the state along, and its history is retained", async () => {
    const line = defineGraph<{ text: string }, { a: void; b: void; c: void }>({
      name: "line",
      version: 1,
      start: "a",
      nodes: {
        a: (ctx, { text }) => ({ update: { text: `${text}a` }, nextNodes: [ctx.next("b")] }),
        b: (ctx, state) => ({
          globalState: { text: `${state.text}b` },
          nextNodes: [ctx.next("c")],
        }),
        c: ({ previousNodeName }, { text }) => ({
          update: { text: `${text}c` },
          data: previousNodeName,
        }),
      },
    });
    await using runtime = await openIn(mode, [line]);
    const run = await runtime.startWorkflow(line, { initialState: { text: ">" } });
    expect(await run.waitForCompletion()).toEqual({ text: ">abc" });
    expect(await committed(run)).toEqual(["a", "b", "c"]);
    const times: number[] = [];
    for await (const { time } of run.history()) times.push(time);
    expect(times).toEqual(times.toSorted((one, other) => one - other));
  });

  test("a branch and a loop end by their counter, an endless loop by its limit", async () => {
    const loop = defineGraph<{ n: number; isOdd?: boolean }, { tick: void; odd: void; even: void }>(
      {
        name: "loop",
        version: 1,
        start: "tick",
        executionsMax: 12,
        nodes: {
          tick: (ctx, { n }) => ({
            update: { n: n + 1 },
            nextNodes: [
              n < 8 ? ctx.next("tick") : n % 2 === 0 ? ctx.next("odd") : ctx.next("even"),
            ],
          }),
          odd: () => ({ update: { isOdd: true } }),
          even: () => ({ update: { isOdd: false } }),
        },
      },
    );
    await using runtime = await openIn(mode, [loop]);
    expect(await runtime.runWorkflow(loop, { initialState: { n: 0 } })).toEqual({
      n: 9,
      isOdd: true,
    });
    const endless = runtime.runWorkflow(loop, { initialState: { n: -20 } });
    expect(matchesError(await errorOf(endless), GraphLimitError)).toBe(true);
  });

  test("delays survive a crash, higher priorities go first, a key runs once", async () => {
    const mail = defineGraph<{ sent: readonly number[] }, { list: void; send: number }>({
      name: "mail",
      version: 1,
      start: "list",
      concurrency: 1,
      reducers: { sent: (all, more) => [...all, ...more] },
      nodes: {
        list: (ctx) => ({
          nextNodes: [
            ctx.next("send", 1, { delay: "1h" }),
            ctx.next("send", 2, { idempotencyKey: "k" }),
            ctx.next("send", 3, { priority: 5 }),
            ctx.next("send", 4, { idempotencyKey: "k" }),
            ctx.next("send", 5, { priority: 7 }),
          ],
        }),
        send: (_ctx, _state, number) => ({ update: { sent: [number] } }),
      },
    });
    await using runtime = await openIn(mode, [mail]);
    const from = runtime.now();
    const run = await runtime.startWorkflow(mail, { initialState: { sent: [] } });
    await runtime.sleep("30m");
    await runtime.restart();
    expect(await run.waitForCompletion()).toEqual({ sent: [5, 3, 2, 1] });
    expect(runtime.now() - from).toBeGreaterThanOrEqual(3_600_000);
    expect(runtime.now() - from).toBeLessThan(3_600_000 + 5000);
  });

  test("a permanently failed node follows its error edge, or fails the graph, which is compensated", async () => {
    const trip = (hasEdge: boolean) =>
      defineGraph<{ called?: string }, { hotel: void; flight: void; pay: void; call: void }>({
        name: hasEdge ? "edge" : "undo",
        version: 1,
        start: "hotel",
        nodes: {
          hotel: {
            execute: (ctx) => ({ data: "h-1", nextNodes: [ctx.next("flight")] }),
            compensate: (_step, { data }) => `no ${String(data)}`,
          },
          flight: {
            execute: (ctx) => ({ data: "f-1", nextNodes: [ctx.next("pay")] }),
            compensate: (_step, { data }) => `no ${String(data)}`,
          },
          pay: {
            execute: () => {
              throw new Error("declined");
            },
            retry: { maximumAttempts: 2 },
            onFailure: hasEdge ? () => [{ nodeName: "call" }] : undefined,
          },
          call: () => ({ update: { called: "bank" } }),
        },
      });
    const [edge, undo] = [trip(true), trip(false)];
    await using runtime = await openIn(mode, [edge, undo]);
    expect(await runtime.runWorkflow(edge, { initialState: {} })).toEqual({ called: "bank" });
    const run = await runtime.startWorkflow(undo, { initialState: {} });
    expect((await errorOf(run.waitForCompletion())).message).toMatch(/pay.*declined/);
    const undone: string[] = [];
    for await (const { type, key } of run.history()) {
      if (type === "Checkpoint" && key?.startsWith("undo#0/") === true) undone.push(key);
    }
    expect(undone).toEqual(["undo#0/step:flight#0", "undo#0/step:hotel#0"]);
    expect((await run.describe()).status).toBe("failed");
  });

  test("an unknown node is refused where it is referenced, and nothing is committed", async () => {
    const odd = defineGraph<{ n: number }, { a: void }>({
      name: "odd",
      version: 1,
      start: "a",
      nodes: { a: () => ({ update: { n: 1 }, nextNodes: [{ nodeName: "b" as "a" }] }) },
    });
    await using runtime = await openIn(mode, [odd]);
    const wrong = { initialState: { n: 0 }, initialNodes: [{ nodeName: "c" as "a" }] };
    const refused = await errorOf(runtime.startWorkflow(odd, wrong, { workflowId: "refused" }));
    expect(refused).toMatchObject({ code: "ERR_UNKNOWN_GRAPH_NODE", nodeName: "c" });
    expect((await runtime.listRuns()).runs).toEqual([]);
    const run = await runtime.startWorkflow(odd, { initialState: { n: 0 } });
    expect((await errorOf(run.waitForCompletion())).message).toContain('no graph node "b"');
    expect(await committed(run)).toEqual([]);
  });

  test("parallel nodes keep each other's changes, and reducers merge their writes", async () => {
    interface State {
      readonly left?: number;
      readonly inner: { readonly right?: number; readonly third?: number };
      readonly sum: number;
    }
    const merge = defineGraph<State, { left: void; right: void; third: void }>({
      name: "merge",
      version: 1,
      reducers: { sum: (all, more) => all + more },
      nodes: {
        left: () => ({ update: { left: 1, sum: 1 } }),
        right: (_ctx, state) => ({
          globalState: { ...state, inner: { ...state.inner, right: 2 } },
          update: { sum: 2 },
        }),
        third: (_ctx, state) => ({
          globalState: { ...state, inner: { ...state.inner, third: 3 } },
          update: { sum: 3 },
        }),
      },
    });
    await using runtime = await openIn(mode, [merge]);
    const initialNodes = (["left", "right", "third"] as const).map((nodeName) => ({ nodeName }));
    const run = await runtime.startWorkflow(merge, {
      initialState: { inner: {}, sum: 0 },
      initialNodes,
    });
    expect(await run.waitForCompletion()).toEqual({
      left: 1,
      inner: { right: 2, third: 3 },
      sum: 6,
    });
  });

  test("an ended graph restarts in the middle, with an edited state", async () => {
    const letter = defineGraph<{ to: string; text?: string }, { write: void; post: void }>({
      name: "letter",
      version: 1,
      start: "write",
      nodes: {
        write: (ctx, { to }) => ({
          update: { text: `Dear ${to}` },
          nextNodes: [ctx.next("post")],
        }),
        post: (_ctx, { text = "" }) => ({ update: { text: `${text}!` } }),
      },
    });
    await using runtime = await openIn(mode, [letter]);
    const end = await runtime.runWorkflow(letter, { initialState: { to: "Ada" } });
    expect(end.text).toBe("Dear Ada!");
    const again = await runtime.startWorkflow(letter, {
      initialState: { ...end, text: "Hello" },
      initialNodes: [{ nodeName: "post" }],
    });
    expect(await again.waitForCompletion()).toEqual({ to: "Ada", text: "Hello!" });
    expect(await committed(again)).toEqual(["post"]);
  });

  test("no branch of a fan-out is lost, none runs twice, and the join sees all", async () => {
    const fan = defineGraph<
      { seen: readonly number[]; total?: number },
      { split: void; part: number; add: void }
    >({
      name: "fan",
      version: 1,
      start: "split",
      joins: { add: ["split", "part"] },
      reducers: { seen: (all, more) => [...all, ...more] },
      nodes: {
        split: (ctx) => ({
          nextNodes: Array.from({ length: 40 }, (_, at) => ctx.next("part", at)),
        }),
        part: (_ctx, _state, at) => ({ update: { seen: [at] } }),
        add: (_ctx, { seen }) => ({ update: { total: seen.length } }),
      },
    });
    await using runtime = await openIn(mode, [fan]);
    const run = await runtime.startWorkflow(fan, { initialState: { seen: [] } });
    await runtime.restart();
    const { seen, total } = await run.waitForCompletion();
    expect(total).toBe(40);
    expect(seen.toSorted((one, other) => one - other)).toEqual(
      Array.from({ length: 40 }, (_, at) => at),
    );
    const names = await committed(run);
    expect(names).toHaveLength(42);
    expect(names.at(-1)).toBe("add");
  });

  test("a node that may not start writes nothing while it waits, and starts when the state allows", async () => {
    const gate = defineGraph<{ isOpen: boolean }, { open: void; pass: void }>({
      name: "gate",
      version: 1,
      nodes: {
        open: () => ({ update: { isOpen: true } }),
        pass: { canStart: ({ isOpen }) => isOpen, execute: () => ({}) },
      },
    });
    await using runtime = await openIn(mode, [gate]);
    const run = await runtime.startWorkflow(gate, {
      initialState: { isOpen: false },
      initialNodes: [{ nodeName: "pass" }, { nodeName: "open", delay: "10d" }],
    });
    await run.waitForCompletion();
    expect(await committed(run)).toEqual(["open", "pass"]);
    // Start, the timer, two nodes and the end.
    expect((await run.describe()).historyLength).toBe(5);
  });

  test("a stopped graph starts no more nodes, and reports that it was stopped", async () => {
    const long = defineGraph<object, { first: void; second: void }>({
      name: "long",
      version: 1,
      start: "first",
      nodes: {
        first: (ctx) => ({ nextNodes: [ctx.next("second", undefined, { delay: "1h" })] }),
        second: () => ({}),
      },
    });
    await using runtime = await openIn(mode, [long]);
    const run = await runtime.startWorkflow(long, { initialState: {} });
    await runtime.sleep("10m");
    await run.cancel();
    expect((await errorOf(run.waitForCompletion())).code).toBe("ERR_WORKFLOW_CANCELLED");
    expect((await run.describe()).status).toBe("cancelled");
    expect(await committed(run)).toEqual(["first"]);
  });

  test("dead letters are retried and discarded once per call, however quickly the calls arrive", async () => {
    let isBroken = true;
    const mail = defineGraph<{ sent: readonly string[] }, { send: string }>({
      name: "letters",
      version: 1,
      onNodeFailure: "deadLetter",
      reducers: { sent: (all, more) => [...all, ...more] },
      nodes: {
        send: {
          retry: { maximumAttempts: 1 },
          execute: (_ctx, _state, to) => {
            if (isBroken && to !== "a") throw new Error("no route");
            return { update: { sent: [to] } };
          },
        },
      },
    });
    await using runtime = await openIn(mode, [mail]);
    const initialNodes = ["a", "b", "c", "d"].map(
      (to) => ({ nodeName: "send", config: to }) as const,
    );
    const run = await runtime.startWorkflow(mail, { initialState: { sent: [] }, initialNodes });
    await runtime.sleep("1m");
    expect((await run.describe()).status).toBe("running");
    isBroken = false;
    await Promise.all([
      run.signal("retryNode", "send#1"),
      run.signal("discardNode", "send#2"),
      run.signal("retryNode", "send#3"),
    ]);
    expect((await run.waitForCompletion()).sent.toSorted()).toEqual(["a", "b", "d"]);
  });

  test("the concurrency limit of a node type holds under any leader", async () => {
    let running = 0;
    const most: number[] = [];
    const busy = defineGraph<object, { split: void; work: number }>({
      name: "busy",
      version: 1,
      start: "split",
      nodes: {
        split: (ctx) => ({
          nextNodes: Array.from({ length: 12 }, (_, at) => ctx.next("work", at)),
        }),
        work: {
          concurrency: 3,
          execute: async ({ abortSignal }) => {
            running += 1;
            most.push(running);
            abortSignal.throwIfAborted();
            await Promise.resolve();
            running -= 1;
            return {};
          },
        },
      },
    });
    await using runtime = await openIn(mode, [busy]);
    const run = await runtime.startWorkflow(busy, { initialState: {} });
    await run.waitForCompletion();
    expect(await committed(run)).toHaveLength(13);
    expect(Math.max(...most)).toBeLessThanOrEqual(3);
  });
});
