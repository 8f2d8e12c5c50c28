/** Goal: the HTTP API shows and changes queues. Method: a real node and JSON. */
import { defineQueue, defineWorkflow } from "raftwork";
import type { QueueAnswer, RunAnswer } from "raftwork/server";
import { afterAll, beforeAll, expect, test } from "vitest";
import { openServed, type Served } from "./support/served.ts";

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
    isPaused: true,
    waiting: 1,
    running: 1,
    limits: { perKey: { concurrency: 3, rate: { limit: 9, per: 1000 } } },
    areLimitsSet: true,
    keys: [{ key: "ada", waiting: 1, running: 1 }],
  });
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
