/** Databases for the clusters of one test file. */
import { afterAll, beforeAll } from "vitest";
import { PostgresServer, query } from "../../../support/processes/postgres.ts";

/**
 * Runs a PostgreSQL server while the file's tests do. The returned function creates a database, and
 * returns its URL for a role without special rights.
 */
export function databases(): () => Promise<string> {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start({ fsync: "off" });
    await query(server.url(), "create user app");
  });
  afterAll(() => server[Symbol.asyncDispose]());
  return async () => {
    const url = await server.createDatabase();
    await query(url, `grant create on database ${new URL(url).pathname.slice(1)} to app`);
    return url.replace("test@", "app@");
  };
}
