/** Runs the workflows, keeps their data in PostgreSQL, and serves the dashboard. */
import { WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { serve } from "raftwork/server";
import { schema, url } from "./database.ts";
import { order } from "./order.ts";

const { NODE_ENV, PORT = "7480" } = process.env;

// In production, every caller needs a token. README.md says how to create the file.
const auth = NODE_ENV === "production" ? { tokensFile: "tokens.yaml" } : undefined;

const runtime = await WorkflowRuntime.open({
  // The first worker creates the tables. With `archive`, ended runs move into tables of their own.
  log: postgresLog({ url, schema, archive: true }),
  workflows: [order],
  // On these signals the runtime lets running steps finish, closes the server, and exits.
  closeOn: ["SIGINT", "SIGTERM"],
});
const dashboard = await serve(runtime, { port: Number(PORT), auth });
console.log(`The dashboard is at ${dashboard.url}`);
