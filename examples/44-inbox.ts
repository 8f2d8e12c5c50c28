/**
 * Takes two orders while no worker runs. Each is a transaction that stores the order and starts its shipment; the second is rolled back.
 * A worker then starts, and ships only the first.
 *
 *   DATABASE_URL=postgres://user:password@localhost/shop npx tsx examples/44-inbox.ts
 *
 * To start over: drop schema raftwork_inbox_example cascade; drop table example_orders;
 */
import { Pool } from "pg";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { inbox, postgresLog } from "raftwork/postgres";

const url = process.env["DATABASE_URL"];
if (!url) {
  console.error("Set DATABASE_URL to a PostgreSQL database; examples/27-postgres.ts shows how.");
  process.exit(1);
}

const ship = defineWorkflow({ name: "ship", version: 1 }, async (ctx, item: string) => {
  await ctx.step("ship", () => console.log(`shipped the ${item}`));
});

const schema = "raftwork_inbox_example";
const log = postgresLog({ url, schema, archive: true });
// The first node creates the tables. A migration can do that instead, with `raftwork postgres sql`.
await (await WorkflowRuntime.open({ log })).close();

// The web server. It is no node, and uses its own connections.
const pool = new Pool({ connectionString: url });
const jobs = inbox({ schema });
await pool.query(
  "create table if not exists example_orders (item text, count integer check (count > 0))",
);

async function placeOrder(item: string, count: number): Promise<void> {
  const tx = await pool.connect();
  try {
    await tx.query("begin");
    await jobs.startWorkflow(tx, ship, item);
    await tx.query("insert into example_orders values ($1, $2)", [item, count]);
    await tx.query("commit");
    console.log(`ordered the ${item}`);
  } catch {
    await tx.query("rollback");
    console.log(`refused the ${item}`);
  } finally {
    tx.release();
  }
}

await placeOrder("lamp", 1);
await placeOrder("chair", 0);
await pool.end();

// The worker.
const runtime = await WorkflowRuntime.open({ log, workflows: [ship] });
await runtime.events.once("workflowCompleted");
await runtime.close();
