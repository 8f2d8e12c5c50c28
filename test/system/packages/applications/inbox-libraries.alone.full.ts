/**
 * Goal: the inbox follows the commit and the rollback of common libraries, with a user who may only
 * insert. Method: the packed package is installed next to the libraries, and a typed program uses
 * them on a real server.
 */
import { join } from "node:path";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { expect, onTestFinished, test } from "vitest";
import { PostgresServer, postgresProgram, query } from "../../../support/processes/postgres.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { root } from "../../examples/programs.ts";
import { Project } from "../project.ts";

const TEXT = "it's $1 ? \\ \0 é";
const PROGRAM = `
import { PrismaPg } from "@prisma/adapter-pg";
import { sql as drizzleSql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import knex from "knex";
import { Kysely, PostgresDialect, sql } from "kysely";
import { Pool } from "pg";
import postgres from "postgres";
import { type InboxTransaction, inbox } from "raftwork/postgres";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";
import { PrismaClient } from "./prisma/index.js";

const url = process.argv[2];
const pool = new Pool({ connectionString: url });
const source = await new DataSource({ type: "postgres", url }).initialize();
const builder = knex({ client: "pg", connection: url });
const sequelize = new Sequelize(url);
const tagged = postgres(url);
const kysely = new Kysely({ dialect: new PostgresDialect({ pool }) });
const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
const libraries: Record<string, (use: (tx: InboxTransaction) => Promise<void>) => Promise<unknown>> = {
  pg: async (use) => {
    const tx = await pool.connect();
    await tx.query("begin");
    await use(tx).then(() => tx.query("commit"), () => tx.query("rollback"));
    tx.release();
  },
  drizzle: (use) => drizzle(pool).transaction((tx) => use((...a) => tx.execute(drizzleSql(...a)))),
  kysely: (use) => kysely.transaction().execute((tx) => use((...a) => sql(...a).execute(tx))),
  knex: (use) => builder.transaction((tx) => use((text, ...a) => tx.raw(text.join("?"), a))),
  prisma: (use) => prisma.$transaction((tx) => use((...a) => tx.$executeRaw(...a))),
  sequelize: (use) => sequelize.transaction((transaction) => use({ query: (text, bind) => sequelize.query(text, { bind, transaction }) })),
  typeorm: (use) => source.transaction(use),
  postgres: (use) => tagged.begin(use),
};
for (const [name, transaction] of Object.entries(libraries)) {
  const write = async (tx: InboxTransaction, workflowId: string) => {
    await Promise.all([
      inbox().startWorkflow(tx, "echo", null, { workflowId }),
      inbox().signal(tx, workflowId, "say", ${JSON.stringify(TEXT)}),
    ]);
  };
  await transaction((tx) => write(tx, name));
  await transaction((tx) => write(tx, name + " undone").then(() => Promise.reject(new Error("undo")))).catch((error) => {
    if (error.message !== "undo") throw error;
  });
  await transaction(async (tx) => {
    await Promise.all([inbox().signal(tx, "", "say"), inbox().startWorkflows(tx, "echo", [{ workflowId: name + " invalid" }, {}])]);
  }).catch((error) => {
    if (error.code !== "ERR_INVALID_ARGUMENT") throw error;
  });
}
await Promise.all([pool.end(), source.destroy(), tagged.end(), builder.destroy(), sequelize.close(), prisma.$disconnect()]);
`;
const PRISMA_SCHEMA = `
generator client {
  provider = "prisma-client-js"
  output = "./prisma"
}
datasource db {
  provider = "postgresql"
}`;
const echo = defineWorkflow({ name: "echo", version: 1 }, async (ctx) => ctx.waitForSignal("say"));

test("each library starts and signals a run only if it commits", async () => {
  const project = await Project.install(
    // Prisma's install script downloads a program from its vendor.
    "--ignore-scripts",
    "@types/node@26.6.13",
    "@types/pg@8.23.1",
    "pg@8.23.1",
    "prisma@7.10.1",
    "@prisma/adapter-pg@7.10.1",
    "@prisma/client@7.10.1",
    "drizzle-orm@0.45.4",
    "knex@3.3.0",
    "sequelize@6.37.8",
    "kysely@0.29.10",
    "postgres@4.4.0",
    "typeorm@1.1.4",
  );
  onTestFinished(() => project.remove());
  await using server = await PostgresServer.start({ fsync: "off" });
  const psql = (url, text) => project.run(postgresProgram("psql"), url, "-c", text);
  const as = (user) => server.url().replace("test@", `${user}@`);
  await psql(server.url(), "create role web login; create role worker login");
  await psql(server.url(), await project.run("raftwork", "postgres", "sql", "--grant", "worker"));
  await psql(
    server.url(),
    "grant usage on schema raftwork to web; grant insert (workflow_id, body) on raftwork.inbox to web",
  );

  await project.write({ "web.mts": PROGRAM, "schema.prisma": PRISMA_SCHEMA });
  // Prisma would download the program for its migrations, and ask its vendor for the newest
  // version.
  Object.assign(project.variables, {
    PRISMA_SCHEMA_ENGINE_BINARY: "/bin/true",
    CHECKPOINT_DISABLE: "1",
  });
  await project.run("prisma", "generate");
  const compiler = join(root, "node_modules/typescript-native/bin/tsc");
  const flags = ["--strict", "--skipLibCheck", "--module", "nodenext", "--types", "node"];
  await project.run(process.execPath, compiler, ...flags, "web.mts");
  await project.run(process.execPath, "web.mjs", as("web"));
  const body = JSON.stringify({ workflow: "echo", signal: { name: "say", payload: TEXT } });
  const insert = (id) =>
    `insert into raftwork.inbox (workflow_id, body) values ('${id}', $$${body}$$)`;
  await psql(as("web"), insert("psql"));
  await psql(as("web"), `begin; ${insert("psql undone")}; rollback`);

  await using runtime = await WorkflowRuntime.open({
    log: postgresLog({ url: as("worker") }),
    workflows: [echo],
  });
  await expect
    .poll(() => query(server.url(), "select * from raftwork.inbox"), EVENTUALLY)
    .toEqual([]);
  const ids = (await runtime.listRuns()).runs.map(({ workflowId }) => workflowId);
  expect(ids.toSorted()).toEqual([
    "drizzle",
    "knex",
    "kysely",
    "pg",
    "postgres",
    "prisma",
    "psql",
    "sequelize",
    "typeorm",
  ]);
  for (const id of ids) expect(await runtime.getRun(id).waitForCompletion()).toBe(TEXT);
}, 900_000);
