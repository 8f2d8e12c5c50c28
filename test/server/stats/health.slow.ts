/**
 * Goal: probes report the current state of a node. Method: a single node, a cluster without a
 * quorum, a closing node.
 */
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { type HealthAnswer, serve } from "raftwork/server";
import * as v from "valibot";
import { expect, test } from "vitest";
import { healthAnswer } from "../../../src/server/stats/health.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { type Got, got, openServed, type Served } from "../support/served.ts";

const at = <T = object>({ server }: Served, path: string): Promise<Got<T>> =>
  got<T>(`${server.url}${path}`);

/**
 * A probe waits only a second for the node to catch up, so the first ones may fail on a slow disk.
 */
async function becomesReady(served: Served): Promise<void> {
  await expect.poll(async () => (await at(served, "ready")).status, EVENTUALLY).toBe(200);
}

test("an open node is live and ready", async () => {
  await using served = await openServed([]);
  expect((await at(served, "live")).text).toBe("alive\n");
  await becomesReady(served);
  expect((await at(served, "ready")).text).toBe("ready\n");
  const { status, body } = await at<HealthAnswer>(served, "health");
  expect(v.parse(healthAnswer, body)).toEqual(body);
  expect([status, body.ready]).toEqual([200, true]);
});

test("probes need no token, but the health report does", async () => {
  const authenticate = (): null => null;
  await using served = await openServed([], { auth: { authenticate } });
  expect((await at(served, "live")).status).toBe(200);
  await becomesReady(served);
  expect((await at(served, "health")).status).toBe(401);
});

test("a closing node is live and accepts no more calls", async () => {
  let finishStep: (() => void) | undefined;
  const slow = defineWorkflow({ name: "slow", version: 1 }, async (ctx) => {
    await ctx.step(
      "wait",
      () =>
        new Promise<void>((resolve) => {
          finishStep = resolve;
        }),
    );
  });
  await using served = await openServed([slow]);
  await served.runtime.startWorkflow(slow, undefined, { workflowId: "s" });
  await expect.poll(() => finishStep, EVENTUALLY).toBeDefined();
  const closing = served.runtime.close({ drain: "1m" });
  expect((await at(served, "live")).status).toBe(200);
  const { status, body } = await at<HealthAnswer>(served, "health");
  expect([status, body.checks.node.ok]).toEqual([503, false]);
  finishStep?.();
  await closing;
  await expect(at(served, "live")).rejects.toThrow("fetch failed");
});

test("a server that starts at the moment of the first election knows the leader", async () => {
  const dataDir = temporaryDirectory();
  await using runtime = await WorkflowRuntime.open({ dataDir, logLevel: "silent" });
  await runtime.events.once("leaderChanged");
  const { url } = await serve(runtime, { port: 0 });
  const { body } = await got<HealthAnswer>(`${url}health`);
  expect(body.checks.leader).toEqual({ ok: true, since: null, say: "A leader is known" });
});
