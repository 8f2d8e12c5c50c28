/** Goal: the HTTP API shows and changes queues. Method: a real node and JSON. */
import { defineQueue, defineWorkflow } from "raftwork";
import type { QueueAnswer, QueuesAnswer, RunAnswer } from "raftwork/server";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openServed, type Served } from "../support/served.ts";

const mail = defineWorkflow(
  { name: "mail", version: 1, queue: defineQueue({ name: "a / mail", concurrency: 1 }) },
  async (ctx) => ctx.waitForSignal("sent"),
);

let served: Served;
beforeAll(async () => {
  served = await openServed([mail]);
});
afterAll(() => served[Symbol.asyncDispose]());

test("a queue is described, paused, limited and resumed; a run reports that it is queued", async () => {
  const path = `/queues/${encodeURIComponent("a / mail")}`;
  for (const workflowId of ["1", "2"]) {
    const body = { workflow: "mail", workflowId, queueKey: "ada", priority: 1 };
    expect((await served.post("/runs", body)).status).toBe(201);
  }
  const { body: run } = await served.get<RunAnswer>("/runs/2");
  expect([run.waitingFor, run.standing]).toEqual(["queue", "Queued"]);
  expect((await served.post(`${path}/pause`, {})).status).toBe(204);
  const limits = { perKey: { concurrency: 3, rate: { limit: 9, per: "1s" } } };
  expect((await served.post(`${path}/limits`, { limits })).status).toBe(204);
  expect((await served.get<QueueAnswer>(path)).body).toEqual({
    name: "a / mail",
    isDefined: true,
    isPaused: true,
    waiting: 1,
    running: 1,
    limits: { concurrency: 1, perKey: { concurrency: 3, rate: { limit: 9, per: 1000 } } },
    areLimitsSet: true,
    keys: [{ key: "ada", waiting: 1, running: 1 }],
    steps: { name: "a / mail", waiting: 0, running: 0, limits: null, keys: [], keyCount: 0 },
  });
  await served.post(`${path}/limits`, { limits: { concurrency: 7, perKey: { rate: null } } });
  const merged = { concurrency: 7, perKey: { concurrency: 3 } };
  expect((await served.get<QueueAnswer>(path)).body.limits).toEqual(merged);
  const old = await served.post(`${path}/limits`, { limits, merge: true });
  expect([old.status, JSON.stringify(old.body)]).toEqual([400, expect.stringContaining("merge")]);
  expect((await served.post(`${path}/resume`, {})).status).toBe(204);
  await served.runtime.getRun("2").signal("sent");
  await served.runtime.getRun("2").waitForCompletion();
  const wrong = await served.post(`${path}/limits`, { limits: { concurrency: 0 } });
  expect([wrong.status, JSON.stringify(wrong.body)]).toEqual([
    400,
    expect.stringContaining("limits.concurrency"),
  ]);
});

test("a fork waits in its queue on request", async () => {
  const { runtime } = served;
  const run = await runtime.startWorkflow(mail, undefined, { workflowId: "forked" });
  await run.signal("note");
  await run.terminate();
  await runtime.getQueue("a / mail").pause();
  const waitingFor: unknown[] = [];
  for (const queued of [true, false]) {
    const workflowId = `queued-${queued}`;
    expect((await served.post("/runs/forked/fork", { workflowId, queued })).status).toBe(201);
    waitingFor.push((await served.get<RunAnswer>(`/runs/${workflowId}`)).body.waitingFor);
  }
  expect(waitingFor).toEqual(["queue", "operation"]);
  const wrong = await served.post("/runs/forked/fork", { queued: "yes" });
  expect([wrong.status, JSON.stringify(wrong.body)]).toEqual([
    400,
    expect.stringContaining("queued"),
  ]);
});

test("the list has the defined queues and those with settings, with their longest keys", async () => {
  await using node = await openServed([mail]);
  const list = async () => (await node.get<QueuesAnswer>("/queues")).body.queues;
  expect(await list()).toMatchObject([{ name: "a / mail", isDefined: true, waiting: 0 }]);
  await node.runtime.getQueue("a / mail").pause();
  await node.runtime.getQueue("later").pause();
  const keys = [...Array.from({ length: 12 }, (_, at) => `key-${at}`), "key-11", "key-11", "key-4"];
  await Promise.all(
    keys.map((queueKey) => node.runtime.startWorkflow(mail, undefined, { queueKey })),
  );
  const [first, second] = await list();
  expect(first).toMatchObject({ waiting: 15, keyCount: 12, limits: { concurrency: 1 } });
  expect(first?.longestKeys.map(({ waiting }) => waiting)).toEqual([3, 2, 1, 1, 1, 1, 1, 1, 1, 1]);
  expect(first?.longestKeys[0]?.key).toBe("key-11");
  expect(second).toMatchObject({ name: "later", isDefined: false, isPaused: true, limits: null });
  expect(await node.get("/queues/unknown")).toMatchObject({
    status: 200,
    body: { isDefined: false },
  });
});

test("the positions of queued runs are the order in which they start", async () => {
  await using node = await openServed([mail]);
  const { runtime } = node;
  await runtime.getQueue("a / mail").pause();
  for (const workflowId of ["a1", "a2", "a3", "b1", "b2", "c1", "urgent"]) {
    const options = {
      workflowId,
      queueKey: workflowId[0],
      priority: workflowId === "urgent" ? 1 : 0,
    };
    await runtime.startWorkflow(mail, undefined, options);
  }
  const positionOf = async (workflowId: string) =>
    (await node.get<QueueAnswer>(`/queues/a%20%2F%20mail?workflowId=${workflowId}`)).body.position;
  const order = ["urgent", "a1", "b1", "c1", "a2", "b2", "a3"];
  expect(await Promise.all(order.map(positionOf))).toEqual([1, 2, 3, 4, 5, 6, 7]);
  await runtime.getQueue("a / mail").resume();
  // One runs at a time, so any other order would wait here for ever.
  for (const workflowId of order) {
    await runtime.getRun(workflowId).signal("sent");
    await runtime.getRun(workflowId).waitForCompletion();
  }
  expect([await positionOf("a1"), await positionOf("unknown")]).toEqual([null, null]);
});

test("the list has the queues of steps apart from those of runs", async () => {
  const queue = defineQueue({ name: "sms", perKey: { rate: { limit: 1, per: "1h" } } });
  const twice = defineWorkflow({ name: "twice", version: 1 }, async (ctx, queueKey: string) => {
    for (const name of ["first", "second"]) await ctx.step(name, () => {}, { queue, queueKey });
  });
  await using node = await openServed([twice]);
  for (const key of "abcdefghijkll") await node.runtime.startWorkflow(twice, key);
  const list = async () => (await node.get<QueuesAnswer>("/queues")).body;
  await expect.poll(list).toMatchObject({
    queues: [],
    stepQueues: [{ name: "sms", waiting: 13, running: 0, keyCount: 12 }],
  });
  const keys = (await list()).stepQueues?.[0]?.keys;
  expect([keys?.length, keys?.[0]]).toEqual([10, { key: "l", waiting: 2, running: 0 }]);
});
