// Goal: files, variables and flags configure a log in PostgreSQL, and no error contains its
// password. Method: nothing connects; the test observes the settings with which the log would open
// a node.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { expect, test, vi } from "vitest";
import { type ConfigSources, readConfig } from "../../src/config/index.ts";
import { postgresLog } from "../../src/postgres/postgres-log.ts";
import { checkOptions } from "../../src/runtime/options.ts";
import { temporaryDirectory } from "../support/processes/directories.ts";

vi.mock("../../src/postgres/open.ts", () => ({
  openNode: (_node: unknown, settings: unknown) => settings,
}));

const url = "postgres://shop:HUNTER2@db.test/shop";
const DEFAULTS = {
  url,
  schema: "raftwork",
  leaseMs: 2000,
  snapshotAfterBytes: 32 * 1024 * 1024,
};
const CHANGED = {
  url,
  schema: "orders",
  environment: "live",
  leaseMs: 5000,
  snapshotAfterBytes: 1024 * 1024,
};

interface Sources extends ConfigSources {
  readonly yaml?: string;
  readonly module?: string;
}

function load({ yaml, module, ...sources }: Sources): ReturnType<typeof readConfig> {
  const directory = temporaryDirectory();
  if (yaml !== undefined) writeFileSync(join(directory, "raftwork.yaml"), yaml);
  if (module !== undefined) writeFileSync(join(directory, "raftwork.config.mjs"), module);
  return readConfig({ environment: {}, directory, ...sources });
}

function settingsOf(log: unknown): Promise<object> {
  return (log as { open(): Promise<object> }).open();
}

test("a size in code means the same as in a file", async () => {
  const { options } = await load({ yaml: `log:\n  url: ${url}\n  snapshotAfterBytes: 2 MB` });
  const inCode = await settingsOf(postgresLog({ url, snapshotAfterBytes: "2 MB" }));
  expect(inCode).toMatchObject({ snapshotAfterBytes: 2_000_000 });
  expect(inCode).toEqual(await settingsOf(options.log));
});

test.each<[string, Sources, object]>([
  ["a variable", { environment: { RAFTWORK_LOG: url } }, DEFAULTS],
  [
    "a URL in a file",
    { yaml: `log: \${DATABASE_URL}`, environment: { DATABASE_URL: url } },
    DEFAULTS,
  ],
  [
    "a flag over a file",
    {
      yaml: "log: postgres://other",
      flags: { "log.url": url.replace("HUNTER2", "$SECRET") },
      environment: { SECRET: "HUNTER2" },
    },
    DEFAULTS,
  ],
  [
    "a mapping in a file",
    {
      yaml: `log:\n  url: ${url}\n  schema: orders\n  environment: live\n  lease: 5 s\n  snapshotAfterBytes: 1MiB`,
    },
    CHANGED,
  ],
  [
    "variables beside a file",
    {
      yaml: "log: { schema: orders }",
      environment: {
        RAFTWORK_LOG: url,
        RAFTWORK_LOG_ENVIRONMENT: "live",
        RAFTWORK_LOG_LEASE: "5s",
        RAFTWORK_LOG_SNAPSHOT_AFTER_BYTES: "1MiB",
        RAFTWORK_LOG_LEVEL: "info",
      },
    },
    CHANGED,
  ],
  [
    "a module that creates it",
    {
      module: `export default { log: { type: "postgres", open: () => (${JSON.stringify(CHANGED)}) } }`,
    },
    CHANGED,
  ],
])("the log is set by %s, and needs no data directory", async (_name, sources, settings) => {
  const { options, warnings } = await load(sources);
  expect(await settingsOf(options.log)).toEqual(settings);
  expect(checkOptions(options, {}).dataDir).toBe("");
  expect(warnings).toEqual([]);
});

test("a dollar sign in the password is kept, without a warning that quotes it", async () => {
  const written = url.replace("HUNTER2", "a$HUNTER2");
  const { options, warnings } = await load({ environment: { RAFTWORK_LOG: written } });
  expect(await settingsOf(options.log)).toMatchObject({ url: written });
  expect(warnings).toEqual([]);
});

test.each<[string, Sources, string]>([
  [
    "quotes",
    { environment: { RAFTWORK_LOG: `"${url}"` } },
    "log.url (RAFTWORK_LOG) to be postgres://",
  ],
  ["another form", { flags: { "log.url": "host=db password=HUNTER2" } }, "log.url (--log)"],
  ["an unset variable", { yaml: `log: ${url}\${NAME}` }, "got NAME is not set"],
  ["a broken variable", { yaml: `log: ${url}\${` }, "log.url (raftwork.yaml:1)"],
  ["a syntax error nearby", { yaml: `log: ${url}\n\t- ]` }, "raftwork.yaml:"],
  ["a missing space", { yaml: `{ "log:${url}": 1 }` }, "is not an option"],
  ["a misspelt variable", { environment: { RAFTWORK_LOG_URL: url } }, "Did you mean RAFTWORK_LOG?"],
  [
    "a URL as the directory",
    { environment: { RAFTWORK_DATA_DIR: url } },
    "belongs in the option log",
  ],
  ["a URL as a group", { yaml: `cluster: ${url}` }, "options below cluster"],
  ["a schema without a URL", { yaml: "log: { schema: orders }" }, "got no URL"],
  ["a password in a flag", { flags: { "log.url": url } }, "Set RAFTWORK_LOG"],
  [
    "a password in a flag's query",
    { flags: { "log.url": "postgres://db?password=HUNTER2" } },
    "Set RAFTWORK_LOG",
  ],
  ["an empty flag", { flags: { "log.url": "" } }, "got no URL"],
  [
    "a lease out of range",
    { yaml: `log:\n  url: ${url}\n  lease: 1h` },
    'log.lease (raftwork.yaml:3) to be 200 ms to 5 min, got "1h"',
  ],
  ["an unset node id", { yaml: `log: ${url}\nnodeId: \${POD}` }, "POD is not set"],
])("%s is refused without the password", async (_name, sources, message) => {
  const error: unknown = await load(sources).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    code: "ERR_INVALID_ARGUMENT",
    message: expect.stringContaining(message) as string,
  });
  expect(inspect(error, { depth: null })).not.toMatch(/hunter2/i);
});
