// Goal: deployments that differ only by the schema in their URL never share Raftwork's tables.
import { Pool } from "pg";
import { expect, test } from "vitest";
import { readConfig } from "../../../src/config/index.ts";
import { inbox, postgresLog, transactions } from "../../../src/postgres/index.ts";

const URL = "postgres://app:HUNTER2@127.0.0.1/shop";
const poolOf = (connectionString) =>
  Object.assign(new Pool({ connectionString }), { query: async () => ({}) });

test.each([
  ["postgresLog.schema", async (url, schema) => postgresLog({ url, schema })],
  ["transactions.schema", async (url, schema) => transactions(poolOf(url), { schema })],
  ["inbox.schema", (url, schema) => inbox({ schema }).cancel(poolOf(url), "a")],
  [
    "log.schema (RAFTWORK_LOG_SCHEMA)",
    (url, schema) =>
      readConfig({
        environment: { RAFTWORK_LOG: url, ...(schema && { RAFTWORK_LOG_SCHEMA: schema }) },
      }),
  ],
])("a URL that selects a schema needs %s", async (field, use) => {
  for (const search of ["?schema=a", "?a=b&currentSchema=a", "?options=-c%20search_path%3Da"]) {
    const error = await use(URL + search).catch((thrown) => thrown);
    expect(error).toMatchObject({ code: "ERR_INVALID_ARGUMENT", field });
    expect(error.message).toContain('"raftwork" keeps');
    expect(error.message).not.toContain("HUNTER2");
    await use(URL + search, "raftwork");
  }
  await use(`${URL}?application_name=schema`);
});
