/**
 * Tests that no code of the application sees the async context of a caller. Method: a process of
 * the built package, ten tenants at a time.
 */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { PostgresServer } from "../../support/processes/postgres.ts";

const CHILD = fileURLToPath(new URL("./async-context-child.mjs", import.meta.url));
const KINDS = [
  "function",
  "step",
  "retry",
  "compensation",
  "predicate",
  "whenLive",
  "signal handler",
  "query handler",
  "update validator",
  "update handler",
  "schema of a child",
  "graph node",
  "abort listener",
  "event listener",
  "command handler",
  "logger",
];

// The flag selects the other implementation of AsyncLocalStorage.
describe.each([[[]], [["--no-async-context-frame"]]])("with the flags %j", (flags) => {
  async function expectNoTenant(where: string, kinds: readonly string[]): Promise<void> {
    const directory = temporaryDirectory();
    const options = { timeout: 240_000, killSignal: "SIGKILL" } as const;
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [...flags, CHILD, directory, where],
      options,
    );
    const seen = Object.fromEntries(kinds.map((kind) => [kind, ["none"]]));
    expect(JSON.parse(stdout)).toEqual({ seen, callersThatChanged: [] });
  }

  test.each(["inline", "thread"])("no caller's store is visible (raftHost: %s)", (where) =>
    expectNoTenant(where, [...KINDS, "key source"]),
  );

  test("no caller's store is visible on PostgreSQL", async () => {
    await using server = await PostgresServer.start();
    await expectNoTenant(server.url(), KINDS);
  });

  test("no caller's store is visible in a test runtime", () => expectNoTenant("test kit", KINDS));
});
