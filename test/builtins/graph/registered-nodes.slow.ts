// Goal: individually registered graph nodes run on real nodes, and in a cluster whose members have
// registered different ones. Method: runtimes on real disks and loopback.
import { join } from "node:path";
import { type GraphNodeContext, UnknownGraphNodeError, WorkflowRuntime } from "raftwork";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { fullTest } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";

interface Count {
  readonly n: number;
}

let directory = "";
let runtimes: WorkflowRuntime[] = [];

beforeEach(() => {
  directory = temporaryDirectory();
});

afterEach(async () => {
  await Promise.all(runtimes.map((runtime) => runtime.close({ drain: 0 })));
  runtimes = [];
});

async function open(nodeId: string, known?: string): Promise<WorkflowRuntime> {
  const runtime = await WorkflowRuntime.open({
    nodeId,
    dataDir: join(directory, nodeId),
    logLevel: "silent",
    listen: { host: "127.0.0.1", port: 0 },
    ...(known !== undefined && { cluster: { join: [known] } }),
  });
  runtimes.push(runtime);
  return runtime;
}

/** A node that has bootstrapped a cluster becomes a member shortly afterwards. */
function addressOf(runtime: WorkflowRuntime): Promise<string> {
  return vi.waitFor(() => {
    const [member] = runtime.cluster.info().members;
    if (member === undefined) throw new Error("it is no member yet");
    return member.address;
  }, EVENTUALLY);
}

const START = { initialState: { n: 0 }, initialNodes: [{ nodeName: "add", config: 3 }] };

/** Reports the cluster member on which it runs. */
class Where {
  readonly name = "where";
  readonly runOn = { label: "node:n3" };

  execute({ nodeId }: GraphNodeContext) {
    return { update: { nodeId } };
  }
}

/** Names itself as the next node until its config is 0. */
class Add {
  readonly name = "add";
  readonly ran: number[] = [];

  execute(ctx: GraphNodeContext, { n }: Count, left: number) {
    this.ran.push(left);
    return {
      update: { n: n + 1 },
      nextNodes: left === 0 ? [] : [ctx.next("add", left - 1, { delay: 20 })],
    };
  }
}

fullTest(
  "all members report each executed graph node, each runs on the right member, and the others continue without the leader",
  async () => {
    const first = await open("n1");
    const known = await addressOf(first);
    const others = [await open("n2", known), await open("n3", known)];
    const seen = new Map<string, string[]>();
    for (const [at, runtime] of [first, ...others].entries()) {
      runtime.graph.registerNode(new Add());
      runtime.graph.registerNode(new Where());
      const keys: string[] = [];
      seen.set(`n${at + 1}`, keys);
      runtime.events.on("checkpointSet", ({ key }) => keys.push(key));
    }
    const client = others[1] ?? first;
    const run = await client.graph.startWorkflow<Count>({ ...START, workflowId: "three" });
    expect(await run.waitForCompletion()).toEqual({ n: 4 });
    const keys = [0, 1, 2, 3].map((at) => `step:add#${at}`);
    await expect.poll(() => [...seen.values()], EVENTUALLY).toEqual([keys, keys, keys]);

    const where = await client.graph.startWorkflow({
      initialState: {},
      initialNodes: [{ nodeName: "where" }],
    });
    expect(await where.waitForCompletion()).toEqual({ nodeId: "n3" });

    const initialNodes = [{ nodeName: "add", config: 60 }];
    const long = await client.graph.startWorkflow<Count>({
      ...START,
      initialNodes,
      workflowId: "long",
    });
    await expect
      .poll(async () => (await long.getStatus()).executed.length, EVENTUALLY)
      .toBeGreaterThan(3);
    await first.close();
    expect(await long.waitForCompletion()).toEqual({ n: 61 });
    expect((await long.getStatus()).executed).toHaveLength(61);
  },
);

fullTest(
  "a name that no member has registered is refused at the start, and when a node returns it",
  async () => {
    const runtime = await open("n1");
    runtime.graph.registerNode({
      name: "add",
      execute: (ctx: GraphNodeContext) => ({ nextNodes: [ctx.next("gone")] }),
    });
    const initialNodes = [{ nodeName: "nobody" }];
    await expect(runtime.graph.startWorkflow({ ...START, initialNodes })).rejects.toThrow(
      UnknownGraphNodeError,
    );
    const run = await runtime.graph.startWorkflow(START);
    await expect(run.waitForCompletion()).rejects.toThrow('There is no graph node "gone"');
    expect((await run.getStatus()).executed).toEqual([]);
  },
);

test("a closing node lets its graph nodes finish, and resumes after a restart without a failed attempt", async () => {
  const attempts: number[] = [];
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const slow = (): {
    name: string;
    execute: (ctx: GraphNodeContext, state: Count) => Promise<object>;
  } => ({
    name: "add",
    execute: async ({ attempt, next }, { n }) => {
      attempts.push(attempt);
      await released;
      return { update: { n: n + 1 }, nextNodes: n < 2 ? [next("add")] : [] };
    },
  });
  const before = await open("n1");
  before.graph.registerNode(slow());
  await before.graph.startWorkflow({ ...START, workflowId: "closing" });
  await expect.poll(() => attempts.length, EVENTUALLY).toBe(1);
  const closing = before.close({ drain: "1m" });
  // The node still answers, because it waits for the graph node.
  expect((await before.graph.getRun("closing").getStatus()).executed).toEqual([]);
  release();
  await closing;
  const after = await open("n1");
  after.graph.registerNode(slow());
  expect(await after.graph.getRun("closing").waitForCompletion()).toEqual({ n: 3 });
  expect(attempts).toEqual([1, 1, 1]);
});

test("options that belong in defineGraph, a duplicate name and a node without execute are refused", async () => {
  const { graph } = await open("n1");
  const execute = () => ({});
  graph.registerNode({ name: "add", execute });
  expect(() => {
    graph.registerNode({ name: "add", execute });
  }).toThrow(expect.objectContaining({ code: "ERR_WORKFLOW_ALREADY_REGISTERED" }));
  const wrong = { name: "other", execute, concurrency: 3 };
  expect(() => {
    graph.registerNode(wrong);
  }).toThrow(/registerNode: concurrency.*defineGraph/);
  expect(() => {
    graph.registerNode({ name: "none" } as never);
  }).toThrow(/exactly one of execute.*none of them/);
});
