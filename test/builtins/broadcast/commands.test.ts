// Goal: a command reaches every node in order, and each reports its result. Method: a test runtime,
// and three complete nodes on virtual time, one of which crashes.
import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import { CommandNotHandledError, CommandTimeoutError } from "../../../src/errors/index.ts";
import { TestRuntime } from "../../../src/testing/test-runtime.ts";
import { openCluster } from "../../cluster/support/open.ts";
import { NodeCluster } from "../../support/nodes/cluster.ts";

/** No handler here does real I/O, so one that waits need not be given real time. */
const NO_GRACE = { stepGrace: 0 };

describe("a single node", () => {
  test("executes a command and returns its result, including rich values, or its error", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    const day = new Date(0);
    runtime.registerCommandHandler<{ by: number }>("add", ({ by }, { nodeId }) => {
      return { nodeId, sum: 40 + by, day };
    });
    runtime.registerCommandHandler("fail", () => {
      throw Object.assign(new RangeError("no room"), { free: 7 });
    });
    expect(await runtime.broadcastCommand({ command: "add", params: { by: 2 } })).toEqual([
      { nodeId: "test-node", result: { nodeId: "test-node", sum: 42, day } },
    ]);
    const [failed] = await runtime.broadcastCommand({ command: "fail" });
    expect(failed?.error).toBeInstanceOf(RangeError);
    expect(failed?.error).toMatchObject({ message: "no room", free: 7 });
    expect(failed).not.toHaveProperty("result");
  });

  test("reports a missing handler after the grace period for registering one", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    runtime.registerCommandHandler("known", () => {});
    const [outcome] = await runtime.broadcastCommand({ command: "unknown" });
    expect(outcome?.error).toBeInstanceOf(CommandNotHandledError);
    expect(outcome?.error).toMatchObject({ command: "unknown", known: ["known"] });
  });

  test("waits for a handler that is registered shortly after the node opens", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    const requested = runtime.broadcastCommand({ command: "late" });
    runtime.registerCommandHandler("late", () => "here");
    expect(await requested).toEqual([{ nodeId: "test-node", result: "here" }]);
  });

  test("a handler that exceeds the timeout is aborted", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    let reason: unknown;
    runtime.registerCommandHandler("hang", (_params, { abortSignal }) => {
      return new Promise((_resolve, reject) => {
        abortSignal.addEventListener("abort", () => {
          reason = abortSignal.reason;
          reject(reason);
        });
      });
    });
    const [outcome] = await runtime.broadcastCommand({ command: "hang", timeout: "2s" });
    expect(outcome?.error).toBeInstanceOf(CommandTimeoutError);
    expect(outcome?.error?.message).toBe(
      'Node "test-node" did not carry out command "hang" within 2000 ms',
    );
    expect(reason).toBeInstanceOf(Error);
  });

  test("a handler that ignores its timeout delays the next command, which does not overtake it", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    const done: string[] = [];
    const { promise: atWork, resolve: end } = Promise.withResolvers<void>();
    runtime.registerCommandHandler<string>("set", async (price) => {
      if (price === "old") await atWork;
      done.push(price);
      return price;
    });
    const set = async (params: string): Promise<unknown> =>
      (await runtime.broadcastCommand({ command: "set", params, timeout: "2s" }))[0];
    expect(await set("old")).toMatchObject({ error: { code: "ERR_COMMAND_TIMEOUT" } });
    expect(await set("lost")).toMatchObject({ error: { code: "ERR_COMMAND_TIMEOUT" } });
    const next = set("new");
    await runtime.sleep("1s");
    expect(done).toEqual([]);
    end();
    expect(await next).toMatchObject({ result: "new" });
    expect(done).toEqual(["old", "new"]);
  });

  test("a command that a crash interrupted is executed again after the restart", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    const keys: string[] = [];
    let isStuck = true;
    const started = new Promise<void>((resolve) => {
      runtime.registerCommandHandler("load", (_params, { idempotencyKey }) => {
        keys.push(idempotencyKey);
        resolve();
        return isStuck ? new Promise(() => {}) : "loaded";
      });
    });
    const lost = runtime
      .broadcastCommand({ command: "load", timeout: "1m" })
      .catch((error: unknown) => error);
    await started;
    isStuck = false;
    await runtime.restart();
    expect(await lost).toBeInstanceOf(Error);
    await runtime.getRun("raftwork:command").waitForCompletion();
    expect(keys).toHaveLength(2);
    expect(new Set(keys).size).toBe(1);
  });

  test("steps can send commands, too", async () => {
    const refresh = defineWorkflow({ name: "refresh", version: 1 }, async (ctx) =>
      ctx.step("tell all", ({ client }) => client.broadcastCommand({ command: "reload" })),
    );
    await using runtime = await TestRuntime.open({ workflows: [refresh] });
    runtime.registerCommandHandler("reload", () => 3);
    expect(await runtime.runWorkflow(refresh, undefined)).toEqual([
      { nodeId: "test-node", result: 3 },
    ]);
  });

  test("a second handler for a command is refused until the first is unregistered", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    const remove = runtime.registerCommandHandler("x", () => 1);
    expect(() => runtime.registerCommandHandler("x", () => 2)).toThrow(
      'Expected registerCommandHandler: command to be a command that has no handler on this node, got "x"',
    );
    remove();
    runtime.registerCommandHandler("x", () => 2);
    expect(await runtime.broadcastCommand({ command: "x" })).toMatchObject([{ result: 2 }]);
  });

  test("invalid arguments are refused by name", async () => {
    await using runtime = await TestRuntime.open(NO_GRACE);
    const send = (options: object): Promise<unknown> => runtime.broadcastCommand(options as never);
    await expect(send({})).rejects.toThrow("Expected broadcastCommand.command to be");
    await expect(send({ command: "x", timeout: "2h" })).rejects.toThrow("at most 1 h");
    await expect(send({ command: "x", params: () => 1 })).rejects.toMatchObject({
      code: "ERR_UNSERIALIZABLE_VALUE",
    });
    await expect(send({ command: "x", nodes: [] })).rejects.toThrow("nodes");
  });
});

describe("three nodes", () => {
  const nodes = ["amber", "birch", "cedar"];

  /** The commands that each node has run. */
  async function open(): Promise<{ at: NodeCluster; seen: Map<string, unknown[]> }> {
    const at = await openCluster({ nodes, seed: 7 });
    const seen = new Map<string, unknown[]>(nodes.map((nodeId) => [nodeId, []]));
    for (const nodeId of nodes) register(at, nodeId, seen);
    return { at, seen };
  }

  function register(at: NodeCluster, nodeId: string, seen: Map<string, unknown[]>): void {
    at.node(nodeId).registerCommandHandler("note", async (params, step) => {
      // The first ones take the longest: if they ran concurrently, later ones would overtake them.
      const waitMs = Math.max(0, 30 - 10 * Number(params));
      await new Promise<void>((resolve) => {
        at.scheduler.setTimeout(resolve, waitMs);
      });
      seen.get(step.nodeId)?.push(params);
      return step.nodeId;
    });
  }

  test("handlers get the id of the sending node, also when a step sends", async () => {
    const relay = defineWorkflow({ name: "relay", version: 1 }, async (ctx) =>
      ctx.step("send", ({ client }) => client.broadcastCommand({ command: "who" }), {
        runOn: { label: "node:cedar" },
      }),
    );
    const at = await openCluster({ nodes, seed: 7, workflows: [relay] });
    for (const nodeId of nodes) {
      at.node(nodeId).registerCommandHandler("who", (_params, { senderNodeId }) => senderNodeId);
    }
    const from = (result: string) => nodes.map((nodeId) => ({ nodeId, result }));
    for (const sender of nodes) {
      const outcomes = await at.wait(at.node(sender).broadcastCommand({ command: "who" }));
      expect(new Set(outcomes)).toEqual(new Set(from(sender)));
    }
    const relayed = await at.wait(at.node("amber").runWorkflow(relay, undefined));
    expect(new Set(relayed)).toEqual(new Set(from("cedar")));
  });

  test("every node executes a command, whichever node sends it", async () => {
    const { at, seen } = await open();
    for (const [number, sender] of nodes.entries()) {
      const sent = at.node(sender).broadcastCommand({ command: "note", params: number });
      expect(await at.wait(sent)).toEqual(nodes.map((nodeId) => ({ nodeId, result: nodeId })));
    }
    expect([...seen.values()]).toEqual(nodes.map(() => [0, 1, 2]));
  });

  test("all nodes execute concurrently sent commands in the same order", async () => {
    const { at, seen } = await open();
    const sent = nodes.flatMap((sender, from) =>
      [0, 1, 2].map((number) =>
        at.node(sender).broadcastCommand({ command: "note", params: from + number / 10 }),
      ),
    );
    await at.wait(Promise.all(sent));
    const [first, ...others] = seen.values();
    expect(first).toHaveLength(9);
    for (const other of others) expect(other).toEqual(first);
  });

  test("a node that is down delays no other node, and executes commands in order when it returns", async () => {
    const { at, seen } = await open();
    at.kill("cedar");
    const send = (params: number, timeout: string): Promise<unknown> =>
      at.node("amber").broadcastCommand({ command: "note", params, timeout });
    const before = at.scheduler.now();
    const first = send(1, "2s");
    const second = send(2, "1m");
    const third = send(3, "1m");
    await at.until(() => seen.get("birch")?.length === 3);
    expect(at.scheduler.now() - before).toBeLessThan(1000);
    const error = expect.any(CommandTimeoutError) as Error;
    expect(await at.wait(first)).toEqual([
      { nodeId: "amber", result: "amber" },
      { nodeId: "birch", result: "birch" },
      { nodeId: "cedar", error },
    ]);
    await at.wait(at.start("cedar"));
    register(at, "cedar", seen);
    await at.wait(Promise.all([second, third]));
    expect(seen.get("cedar")).toEqual([2, 3]);
  });

  test("the order is preserved when the leader dies", async () => {
    const { at, seen } = await open();
    const leader = await at.waitForLeader();
    const [sender = ""] = nodes.filter((nodeId) => nodeId !== leader);
    const sent = [0, 1, 2, 3, 4].map((params) =>
      at.node(sender).broadcastCommand({ command: "note", params, timeout: "20s" }),
    );
    await at.until(() => (seen.get(sender)?.length ?? 0) >= 2);
    at.kill(leader);
    await at.wait(at.start(leader));
    register(at, leader, seen);
    await at.wait(Promise.all(sent));
    // An interrupted command runs again, but never after a newer one.
    const [order, ...others] = nodes.map((nodeId) => {
      return (seen.get(nodeId) ?? []).filter((one, index, all) => all[index - 1] !== one);
    });
    expect(order?.toSorted()).toEqual([0, 1, 2, 3, 4]);
    for (const other of others) expect(other).toEqual(order);
  });
});

test("a handler that waits for another command times out, and the log says why", async () => {
  const cluster = await NodeCluster.open({ nodes: ["a", "b"], seed: 1, workflows: [] });
  for (const id of ["a", "b"]) {
    cluster.node(id).registerCommandHandler("inner", () => {});
    cluster.node(id).registerCommandHandler("outer", async (_, { client }) => {
      if (id === "b") await client.broadcastCommand({ command: "inner", timeout: "2s" });
    });
  }
  const send = (command: string) =>
    cluster.wait(cluster.node("a").broadcastCommand({ command, timeout: "1s" }));
  await send("inner");
  await send("outer");
  await cluster.advance(3000);
  expect(
    cluster.lines.filter(({ message }) => message.includes("waits for another command")),
  ).toMatchObject([
    { fields: { command: "outer", targetNodeId: "b" } },
    { fields: { command: "inner", targetNodeId: "b" } },
  ]);
  await cluster.close();
});
