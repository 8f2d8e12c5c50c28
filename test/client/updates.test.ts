/**
 * Goal: a quick update takes one request, and ends as it does on a node. Method: three nodes on
 * virtual time.
 */
import { defineWorkflow } from "raftwork";
import { expect, test } from "vitest";
import { openServed } from "../server/support/served.ts";
import { ClientRuntime } from "../support/nodes/client-runtime.ts";

function fail(): never {
  throw new RangeError("no");
}

const open = defineWorkflow({ name: "open", version: 1 }, async (ctx) => {
  ctx.onUpdate("value", { handle: () => new Map([[1n, { updateId: "own" }]]) });
  ctx.onUpdate("nothing", { handle: () => {} });
  ctx.onUpdate("failed", { handle: fail });
  ctx.onUpdate("refused", { validate: fail, handle: () => 1 });
  ctx.onUpdate("slow", { handle: (own) => own.sleep("1m") });
  await ctx.waitForSignal("end");
});

test("only an update with a slow handler takes a second request, which may outlast callTimeout", async () => {
  const methods: unknown[] = [];
  const mode = {
    client: "leader",
    restart: "all",
    replay: "onEviction",
    seed: 1,
    kills: false,
  } as const;
  await using client = await ClientRuntime.open(
    mode,
    { workflows: [open] },
    (fetch) => (url, init) => {
      methods.push(init.method);
      return fetch(url, init);
    },
  );
  await client.inside.startWorkflow(open, undefined, { workflowId: "a" });
  const shown = ({ name, message, cause }: Error) => [name, message, String(cause)];
  for (const name of ["value", "nothing", "failed", "refused", "unknown", "slow"]) {
    const expected = await client.inside.getRun("a").update(name).catch(shown);
    expect(await client.getRun("a").update(name).catch(shown)).toEqual(expected);
    expect(methods.splice(0), name).toEqual(name === "slow" ? ["POST", "GET"] : ["POST"]);
  }
});

test("a server that closes during the wait reports that the update was accepted", async () => {
  const handled = Promise.withResolvers<void>();
  const held = defineWorkflow({ name: "held", version: 1 }, async (ctx) => {
    ctx.onUpdate("slow", {
      handle: async (own) => {
        await own.step("report", () => handled.resolve());
        await own.sleep("1d");
      },
    });
    await ctx.waitForSignal("end");
  });
  await using served = await openServed([held]);
  await served.runtime.startWorkflow(held, undefined, { workflowId: "a" });
  const answer = served.post("/runs/a/updates/slow?wait=50s", { updateId: "u" });
  await handled.promise;
  await served.runtime.close();
  expect(await answer).toMatchObject({ status: 202, body: { updateId: "u" } });
});

test("a finished update has its result without any wait, also on a busy node", async () => {
  await using served = await openServed([open]);
  const run = await served.runtime.startWorkflow(open, undefined);
  const update = await run.startUpdate("nothing");
  await update.result();
  const results = Array.from({ length: 500 }, () => update.result({ timeout: 0 }));
  expect(await Promise.all(results)).toHaveLength(500);
});
