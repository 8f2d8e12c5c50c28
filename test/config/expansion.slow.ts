// Goal: options are read as their author intended, or a message explains why not; a node that has
// data keeps its directory and id. Method: a file, environment variables and real nodes in a
// temporary working directory.
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { checkConfig } from "../../src/cli/nodes/config.ts";
import { DnsDiscovery } from "../../src/cluster/discovery/dns.ts";
import { type LoadedConfig, loadConfig, readConfig } from "../../src/config/index.ts";
import { type RuntimeOptions, WorkflowRuntime } from "../../src/index.ts";
import { postgresLog } from "../../src/postgres/postgres-log.ts";
import { checkOptions } from "../../src/runtime/options.ts";
import { type LogLine, recordingLogger } from "../support/recording-logger.ts";
import { IS_POSIX } from "../support/suite.ts";

const startedIn = process.cwd();
let directory = "";

beforeEach(() => {
  directory = realpathSync.native(mkdtempSync(join(tmpdir(), "raftwork-written-")));
  process.chdir(directory);
  vi.stubEnv(IS_POSIX ? "HOME" : "USERPROFILE", join(directory, "house"));
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  process.chdir(startedIn);
  rmSync(directory, { recursive: true });
});

/**
 * `$[NAME]` in these tests stands for the same with braces, which linters take for a mistake in a
 * string.
 */
function braces(text: string): string {
  return text.replaceAll(/\$\[([^\]]*)\]/g, "$${$1}");
}

/** Reads a file that is saved in Latin-1. */
function read(yaml: string, environment: Record<string, string> = {}): Promise<LoadedConfig> {
  writeFileSync("raftwork.yaml", braces(yaml), "latin1");
  return readConfig({ environment });
}

/** Opens and closes a node, and returns its id and the warnings about its options. */
async function opened(options: RuntimeOptions): Promise<{ nodeId: string; warnings: unknown[] }> {
  const lines: LogLine[] = [];
  const logger = recordingLogger(lines);
  await using runtime = await WorkflowRuntime.open({ ...options, raftHost: "inline", logger });
  return {
    nodeId: runtime.nodeId,
    warnings: lines.flatMap(({ fields }) => fields["warning"] ?? []),
  };
}

test.each<[string, object]>([
  ["payloadBytesMax: 4MiB", { payloadBytesMax: 4 * 2 ** 20 }],
  ["payloadBytesMax: 1.5 mb", { payloadBytesMax: 1_500_000 }],
  ["maxResidentBytes: 2Gi", { maxResidentBytes: 2 ** 31 }],
  ["historyBytesMax: 0", { historyBytesMax: 0 }],
  ["idleEviction: 1 min", { idleEviction: "60000ms" }],
  ["idleEviction: 1m30s", { idleEviction: "90000ms" }],
  ["idleEviction: 1.1 Seconds 5ms", { idleEviction: "1105ms" }],
  ["idleEviction: 1e3", { idleEviction: 1000 }],
  ["maxResidentBytes: 512B", { maxResidentBytes: 512 }],
  ["retention: { age: 30ms }", { retention: { age: "30ms" } }],
  ["cluster.join: $[UNSET:-]", {}],
  ["lockTimeout: 30ms", { lockTimeout: "30ms" }],
  [
    "retention: { age: 30 days, runs: '100,000' }",
    { retention: { age: "2592000000ms", runs: 1e5 } },
  ],
  ["logLevel: INFO\nreplay: on-eviction", { logLevel: "info", replay: "onEviction" }],
  ["logLevel: Warning\ncloseOn: [sigterm]", { logLevel: "warn", closeOn: ["SIGTERM"] }],
  ["$schema: ./schema.json", {}],
  ["nodeId: &id 007\nlabels: [gpu, *id]", { nodeId: "007", labels: ["gpu", "007"] }],
  ["base: &base { nodeId: a, labels: b }\n<<: *base\nnodeId: c", { nodeId: "c", labels: ["b"] }],
  ["x-all:\n  a: &a { port: 7400 }\nlisten:\n  <<: *a", { listen: { port: 7400 } }],
  ["nodeId: $[HOSTNAME]", { nodeId: hostname() }],
  ["nodeId: $ZONE-$[UNSET:-7]-$$[ZONE]", { nodeId: braces("west-7-$[ZONE]") }],
  ["nodeId: $[UNSET:-]", {}],
  ["listen:\n  port: $[PORT]\nlabels:\n- $[ZONE]", { listen: { port: 7400 }, labels: ["west"] }],
  [
    "cluster.discovery: [{ type: dns, name: $ZONE, port: $PORT, refresh: 1 min }]",
    { cluster: { discovery: [{ type: "dns", name: "west", port: 7400, refresh: "60000ms" }] } },
  ],
])("%j is accepted without a warning", async (yaml, expected) => {
  const { options, warnings } = await read(yaml, { ZONE: "west", PORT: "7400" });
  expect({ options, warnings }).toEqual({ options: expected, warnings: [] });
});

test.each([
  ["retention: { age: 30 }", /retention.age \(raftwork.yaml:1\).* got 30.* 30d, or 30ms/],
  ["retention: { age: 86400 }", /86400s, or 86400ms/],
  ["callTimeout: 10", /10s, or 10ms/],
  ["maxResidentBytes: 512", /512MiB, or 512B/],
  ["cluster.discovery: { type: dns, refresh: 5 }", /5s, or 5ms/],
  ["retention: { runs: 100.000 }", /100.000, which can mean 100 or 100000/],
  ["encryption:\n  keyFile:", /encryption.keyFile \(raftwork.yaml:2\) has no value/],
  ["encryption:\n  # keyFile: keys", /encryption \(raftwork.yaml:1\) has no value/],
  ["server: { auth: { tokensFile: null } }", /tokensFile .* has no value/],
  ["server: { auth: { tokensFile: '' } }", /tokensFile .* is empty/],
  ["cluster:\n  tls:", /cluster.tls .* has no value/],
  ["log:", /log .* has no value/],
  ["drain:", /drain .* has no value/],
])("%j is refused, also for a node that has data", async (yaml, message) => {
  mkdirSync("old/db", { recursive: true });
  await expect(read(yaml, { RAFTWORK_DATA_DIR: "old" })).rejects.toThrow(message);
});

describe("an empty variable", () => {
  test.each([
    ["RAFTWORK_ENCRYPTION_KEY_FILE", ""],
    ["RAFTWORK_SERVER_AUTH_TOKENS_FILE", ""],
    ["RAFTWORK_CLUSTER_SECRET", "\n"],
    ["RAFTWORK_CLUSTER_JOIN", ","],
    ["RAFTWORK_LOG", ""],
    ["RAFTWORK_LOG_SCHEMA", ""],
  ])("is refused as %s, which it would turn off", async (name, value) => {
    await expect(read("", { [name]: value })).rejects.toThrow(`(${name}) is empty`);
  });

  test("leaves its option to the file, or else to a harmless default", async () => {
    const environment = { RAFTWORK_CLUSTER_JOIN: "", RAFTWORK_DATA_DIR: "", RAFTWORK_DRAIN: "" };
    const { options } = await read("cluster.join: a:1", environment);
    expect(options).toEqual({ cluster: { join: ["a:1"] } });
  });

  test("is refused in a flag, also if the file has the option", async () => {
    writeFileSync("raftwork.yaml", "cluster.join: a:1");
    const loading = loadConfig({ environment: {}, flags: { "cluster.join": "" } });
    await expect(loading).rejects.toThrow("(--cluster-join) is empty");
  });

  test("is refused as the key file of a module", async () => {
    writeFileSync("raftwork.config.mjs", "export default { encryption: { keyFile: undefined } };");
    await expect(loadConfig({ environment: {} })).rejects.toThrow(/keyFile .* is empty/);
  });
});

test("loadConfig emits the warnings", async () => {
  const emit = vi.spyOn(process, "emitWarning").mockReturnValue();
  await loadConfig({ environment: { RAFTWORK_NODE_ID: "$(POD_NAME)" } });
  expect(emit.mock.calls).toEqual([
    [expect.stringContaining("$(POD_NAME) was not expanded"), { code: "RAFTWORK_CONFIG" }],
  ]);
});

test.each([
  ["cluster.name: $(STAGE)", "$(STAGE) was not expanded"],
  ["payloadBytesMax: 1.024 KiB", "1.024, which can mean"],
  ["payloadBytesMax: 4M", "a size such as 4MiB"],
  ["retention: { age: 6M }", "a duration such as"],
  ["retention: { age: 1 month }", "a duration such as"],
  ["retention: { age: 1h30 }", "a duration such as"],
  ["nodeId: M\xfcller", "raftwork.yaml to be UTF-8 text"],
  ["nodeId: $[POD]", "POD is not set"],
  ["listen.port: $[PORT]", "PORT is not set"],
  ["nodeId: $[POD?]", "for a literal"],
  ["<<: *base", "alias"],
  ["base: &unused { nodeId: a }", "is not an option"],
])("%s is refused", async (yaml, message) => {
  await expect(read(`dataDir: new\n${yaml}`)).rejects.toThrow(message);
});

test.each(["RAFTWORK_DATA_DIR", "RAFTWORK_NODE_ID", "RAFTWORK_LISTEN_PORT", "RAFTWORK_CONFIG"])(
  "quotes around %s are refused with their cause",
  async (name) => {
    await expect(read("dataDir: new", { [name]: '"7"' })).rejects.toThrow(
      new RegExp(`${name}.* without quotes.*--env-file`),
    );
  },
);

test("a runtime refuses quotes around RAFTWORK_DATA_DIR without loadConfig, too", () => {
  expect(() => checkOptions({}, { RAFTWORK_DATA_DIR: '"/data"' })).toThrow("--env-file");
});

test("~ is the home directory, in a file and in code", async () => {
  const { options, server } = await read("dataDir: ~/orders\nserver.auth.tokensFile: ~/tokens");
  expect(options.dataDir).toBe(join(directory, "house/orders"));
  expect(server.auth?.tokensFile).toBe(join(directory, "house/tokens"));
  await opened({ dataDir: "~/mail" });
  expect([existsSync("house/mail/WITNESS"), existsSync("~")]).toEqual([true, false]);
});

test("a module's own discovery object is passed on as it is", async () => {
  const module =
    "globalThis.own = { port: 'x', start() {} }; export default { cluster: { discovery: [own] } };";
  writeFileSync("raftwork.config.mjs", module);
  const { cluster } = await loadConfig({ environment: {} });
  expect([cluster?.discovery].flat()[0]).toBe(Reflect.get(globalThis, "own"));
});

describe("a node that has data", () => {
  // Windows allows no quotes in the name of a file.
  const quoted = IS_POSIX ? ['"/data"'] : [];
  test.each(["~/orders", ...quoted, "$[ZONE]/data", "$[UNSET]/data", "M\ufffdller"].map(braces))(
    "keeps the literal directory %s, with a warning",
    async (written) => {
      const literal = join(directory, written);
      await opened({ dataDir: literal });
      const environment = { RAFTWORK_DATA_DIR: written, ZONE: "west" };
      const { options, warnings } = await readConfig({ environment });
      const kept = { dataDir: literal, warnings: [expect.stringContaining("taken literally")] };
      expect({ ...options, warnings }).toEqual(kept);
      expect(checkOptions({}, environment)).toMatchObject(kept);
    },
  );

  test("keeps a literal id, also when code names the directory", async () => {
    const nodeId = braces("$[HOSTNAME]");
    await opened({ dataDir: "old", nodeId });
    const { options } = await read("nodeId: $[HOSTNAME]");
    expect(await opened({ ...options, dataDir: "old" })).toEqual({
      nodeId,
      warnings: [expect.stringContaining("keeps the literal id")],
    });
    expect(await opened({ ...options, dataDir: "new" })).toEqual({
      nodeId: hostname(),
      warnings: [],
    });
    const cluster = { initialNodes: [{ nodeId: hostname(), address: "127.0.0.1:1" }] };
    const checked = checkOptions({ ...options, dataDir: "old", listen: { port: 1 }, cluster }, {});
    expect(checked.cluster?.options.initialNodes).toMatchObject([{ nodeId }]);
    await expect(opened({ dataDir: "old", nodeId: "other-id" })).rejects.toThrow("other-id");
  });

  test("starts with warnings on values that are refused for a new node", async () => {
    await opened({ dataDir: "old", nodeId: '"amber"' });
    const yaml = "dataDir: old\nlabels: $[UNSET]\ncluster.name: $UNSET";
    const { options, warnings } = await read(yaml, { RAFTWORK_NODE_ID: '"amber"' });
    expect(options).toMatchObject({ labels: [braces("$[UNSET]")], cluster: { name: "$UNSET" } });
    expect(warnings).toHaveLength(3);
    expect((await opened({ ...options, cluster: undefined })).nodeId).toBe('"amber"');
  });
});

describe("config check", () => {
  beforeEach(() => {
    for (const name of Object.keys(process.env)) {
      if (name.startsWith("RAFTWORK_")) vi.stubEnv(name, undefined);
    }
  });

  const check = (yaml: string): Promise<void> => {
    writeFileSync("raftwork.yaml", yaml);
    return checkConfig({ file: undefined, flags: {} });
  };
  const tls = "nodeId: a\nlisten.port: 0\ncluster.tls: { ca: ca.pem, cert: a.pem, key: a.key }";

  test.each([
    ["dataDir: new\nserver.auth.tokensFile: missing.yaml", /tokensFile.*ENOENT/],
    ["dataDir: new\nserver.auth.tokensFile: raftwork.yaml", /tokensFile.*no list/],
    [`dataDir: new\n${tls}`, /tls.ca.*ENOENT/],
    ["dataDir: raftwork.yaml/data", /dataDir.*ENOTDIR/],
  ])("refuses %j, as a start would", async (yaml, message) => {
    await expect(check(yaml)).rejects.toThrow(message);
  });

  test("refuses discovery whose package is missing, as a start would", async () => {
    const discovery = { type: "kubernetes", service: "orders" } as const;
    const options = { dataDir: "new", nodeId: "a", listen: { port: 0 }, cluster: { discovery } };
    await expect(check(JSON.stringify(options))).rejects.toMatchObject({
      code: "ERR_INVALID_ARGUMENT",
      field: "cluster.discovery",
      message: expect.stringContaining("npm install @kubernetes/client-node"),
    });
  });

  test.each([
    { form: "a URL", log: "{ url }" },
    { form: "the result of postgresLog", log: "postgresLog({ url })" },
  ])("loads pg for a log that a module gives as $form", async ({ log }) => {
    const module = `const { postgresLog } = globalThis.raftworkOfTheTest;
      const url = "postgres://127.0.0.1:1/orders?sslrootcert=missing.pem";
      export default { log: ${log} };`;
    vi.stubGlobal("raftworkOfTheTest", { postgresLog });
    onTestFinished(() => void vi.unstubAllGlobals());
    writeFileSync("options.mjs", module);
    // Only pg reads this file.
    await expect(checkConfig({ file: "options.mjs", flags: {} })).rejects.toThrow("ENOENT");
  });

  test("does not start a source of discovery", async () => {
    vi.spyOn(process.stdout, "write").mockReturnValue(true);
    const start = vi.spyOn(DnsDiscovery.prototype, "start").mockResolvedValue();
    const discovery = "cluster.discovery: { type: dns, name: localhost, port: 7400 }";
    await check(`dataDir: new\nnodeId: a\nlisten.port: 0\n${discovery}`);
    expect(start).not.toHaveBeenCalled();
  });

  test("refuses the directory of another node", async () => {
    await opened({ dataDir: "old", nodeId: "amber" });
    await expect(check("dataDir: old\nnodeId: birch")).rejects.toThrow(
      '"amber", the node that owns',
    );
  });

  test("prints warnings, and creates nothing", async () => {
    vi.spyOn(process.stdout, "write").mockReturnValue(true);
    const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    mkdirSync("disk");
    await check("dataDir: disk/new\npayloadBytesMax: 32MiB");
    expect(stderr.mock.calls).toEqual([[expect.stringMatching(/^warning: historyBytesMax .*\n$/)]]);
    expect(existsSync("disk/new")).toBe(false);
  });
});
