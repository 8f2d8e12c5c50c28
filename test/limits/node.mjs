// A node with default options and a server. On request of its parent, it builds a fixture or runs a
// row in its own process.
import { join } from "node:path";
import { inspect } from "node:util";
import { Pool } from "pg";
import { WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { serve } from "raftwork/server";
import { NODE_CALLS, SHARED_CALLS } from "./calls.mjs";
import { FIXTURES } from "./fixtures.mjs";
import { runRow } from "./rows.mjs";
import { WORKFLOWS } from "./workflows.mjs";

const [directory, databaseUrl] = process.argv.slice(2);
const api = await WorkflowRuntime.open({
  dataDir: join(directory, "data"),
  workflows: WORKFLOWS,
  // The only option that is not the default: a busy machine must not fail a row.
  callTimeout: "5m",
  log: databaseUrl && postgresLog({ url: databaseUrl }),
});
api.registerCommandHandler("echo", (params) => params);
api.graph.registerNode({ name: "keep", execute: () => ({}) });
const pool = databaseUrl && new Pool({ connectionString: databaseUrl });
const world = { api, pool, directory };
const calls = { ...SHARED_CALLS, ...NODE_CALLS };

process.on("message", ({ fixture, entry, index }) => {
  const done = fixture ? FIXTURES[fixture](world) : runRow(calls[entry][index], world);
  done.then(
    () => process.send({}),
    (error) => process.send({ error: inspect(error, { maxStringLength: 300 }).slice(0, 4000) }),
  );
});
process.on("disconnect", () => process.exit(1));
process.send({ url: (await serve(api, { port: 0, auth: { anonymous: "admin" } })).url });
