/**
 * One node of the packed Raftwork. Its log is embedded, or for the inbox in a PostgreSQL of its
 * own.
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import { startPostgres } from "../servers.mjs";

const SCHEMA = "raftwork";

const startsOf = (inputs) => inputs.map((input) => ({ input }));

function producerOf(client) {
  return {
    add: (input) => client.startWorkflow("job", input),
    async addBulk(inputs) {
      const results = await client.startWorkflows("job", startsOf(inputs));
      for (const { status, reason } of results) if (status === "rejected") throw reason;
    },
  };
}

export function connectProducer({ packed, producer, address }) {
  const require = createRequire(join(packed, "package.json"));
  if (producer === "remote")
    return producerOf(require("raftwork/client").connect({ urls: address }));
  const { Pool } = require("pg");
  const pool = new Pool({ connectionString: address });
  const jobs = require("raftwork/postgres").inbox({ schema: SCHEMA });
  return { addBulk: (inputs) => jobs.startWorkflows(pool, "job", startsOf(inputs)) };
}

export async function startWorker({ packed, directory, producer }, { work, concurrency }) {
  const require = createRequire(join(packed, "package.json"));
  const { defineQueue, defineWorkflow, WorkflowRuntime } = require("raftwork");
  const database = producer === "inbox" ? await startPostgres(directory) : undefined;
  const job = defineWorkflow(
    { name: "job", version: 1, queue: defineQueue({ name: "jobs", concurrency }) },
    async (ctx, input) => ctx.step("send", () => work(input)),
  );
  const runtime = await WorkflowRuntime.open({
    dataDir: join(directory, "node"),
    log:
      database && require("raftwork/postgres").postgresLog({ url: database.url, schema: SCHEMA }),
    workflows: [job],
    busyPoll: false,
  });
  const server =
    producer === "remote"
      ? await require("raftwork/server").serve(runtime, { port: 0, auth: { anonymous: "admin" } })
      : database;
  const queue = runtime.getQueue("jobs");
  return {
    ...producerOf(runtime),
    title: `Raftwork ${require("./package.json").version}${database ? `, PostgreSQL ${database.version}` : ""}`,
    address: server?.url,
    pause: () => queue.pause(),
    countOpen: () => queue.describe().then(({ waiting, running }) => waiting + running),
    countCompleted: () => runtime.countRuns({ status: "completed" }),
  };
}
