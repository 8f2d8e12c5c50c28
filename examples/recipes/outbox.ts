/**
 * Starts a workflow if and only if the application's own transaction commits. The transaction adds
 * a row to an outbox, and a relay turns rows into runs. The shop has two teapots, so the third
 * order is rolled back and never shipped. Stop it with Ctrl-C.
 *
 *   DATABASE_URL=postgres://localhost/scratch npx tsx examples/recipes/outbox.ts ada bob eve
 */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { Pool, type PoolClient } from "pg";
import { defineWorkflow, WorkflowRuntime } from "raftwork";

const pool = new Pool({ connectionString: process.env["DATABASE_URL"] });
pool.on("error", (error) => console.error(`idle connection lost: ${error.message}`));
await pool.query(`
  create table if not exists stock (item text primary key, count integer check (count >= 0));
  insert into stock values ('teapot', 2) on conflict do nothing;
  create table if not exists outbox (
    workflow_id text primary key, workflow text not null, input jsonb,
    due timestamptz not null default now())`);

const ship = defineWorkflow({ name: "ship", version: 1 }, async (ctx, order: { to: string }) => {
  await ctx.step("send", () => console.log(`shipped to ${order.to}`));
});

async function inTransaction(work: (tx: PoolClient) => Promise<void>): Promise<void> {
  const tx = await pool.connect();
  // A lost connection also rejects the next query, which reports it.
  const ignore = (): void => {};
  tx.on("error", ignore);
  try {
    await tx.query("begin");
    await work(tx);
    await tx.query("commit");
    tx.off("error", ignore).release();
  } catch (error) {
    tx.release(true); // Closing the connection rolls back.
    throw error;
  }
}

async function placeOrder(tx: PoolClient, to: string): Promise<void> {
  // The workflow id names the order: a start with the id of an earlier order would ship nothing.
  const orderId = randomUUID();
  await tx.query("insert into outbox values ($1, 'ship', $2)", [`ship-${orderId}`, { to }]);
  await tx.query("update stock set count = count - 1 where item = 'teapot'");
}

/** Starts the runs of the rows that are due. Several processes may do so at the same time. */
async function relay(tx: PoolClient): Promise<void> {
  const { rows } = await tx.query(
    "select * from outbox where due <= now() order by due limit 100 for update skip locked",
  );
  const starts = rows.map(({ workflow, input, workflow_id: workflowId }) =>
    // After a crash before the commit, the start is repeated and finds the existing run.
    runtime.startWorkflow(workflow as string, input, { workflowId }),
  );
  for (const [index, start] of (await Promise.allSettled(starts)).entries()) {
    const id: string = rows[index].workflow_id;
    if (start.status === "fulfilled") {
      await tx.query("delete from outbox where workflow_id = $1", [id]);
    } else {
      console.error(`${id} is postponed: ${start.reason}`);
      await tx.query("update outbox set due = now() + '1 min' where workflow_id = $1", [id]);
    }
  }
}

const runtime = await WorkflowRuntime.open({
  dataDir: "./data/outbox",
  workflows: [ship],
  closeOn: ["SIGINT", "SIGTERM"],
});

for (const to of process.argv.slice(2)) {
  await inTransaction((tx) => placeOrder(tx, to)).catch((error: Error) =>
    console.log(`no order for ${to}: ${error.message}`),
  );
}

for (;;) {
  await inTransaction(relay).catch((error: Error) => console.error(`relay: ${error.message}`));
  await delay(200);
}
