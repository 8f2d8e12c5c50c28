/** Runs the workflows, keeps their data in a directory, and serves the dashboard. */
import { WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { order } from "./order.ts";

const { NODE_ENV, PORT = "7480", RAFTWORK_DATA_DIR = "./data" } = process.env;

// In production, every caller needs a token. README.md says how to create the file.
const auth = NODE_ENV === "production" ? { tokensFile: "tokens.yaml" } : undefined;

const runtime = await WorkflowRuntime.open({
  dataDir: RAFTWORK_DATA_DIR,
  workflows: [order],
  // On these signals the runtime lets running steps finish, closes the server, and exits.
  closeOn: ["SIGINT", "SIGTERM"],
});
const { url } = await serve(runtime, { port: Number(PORT), auth });
console.log(`The dashboard is at ${url}`);

// This is a sample. While a run with this id is stored, a repeated start returns that run.
await runtime.startWorkflow(order, { item: "lamp", cents: 4200 }, { workflowId: "order-1" });
