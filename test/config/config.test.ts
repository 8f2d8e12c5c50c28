// Goal: files give the same options however editors save them, and parse errors name their line.
// Method: one set of options, written in many ways to a temporary directory.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect } from "node:util";
import { beforeEach, describe, expect, test } from "vitest";
import { loadServeOptions } from "../../src/cli/nodes/server-options.ts";
import {
  type ConfigSources,
  loadConfig,
  readConfig,
  type ServerConfig,
} from "../../src/config/index.ts";
import { flagOf, OPTION_KINDS, variableOf } from "../../src/config/option-kinds.ts";
import { checkOptions } from "../../src/runtime/options.ts";
import { temporaryDirectory } from "../support/processes/directories.ts";

let directory = "";

beforeEach(() => {
  directory = temporaryDirectory();
});

const WANTED = {
  nodeId: "amber",
  dataDir: "/var/lib/orders",
  retention: { age: "30d" },
  listen: { port: 7400 },
  cluster: { initialNodes: [{ nodeId: "amber", address: "10.0.0.1:7400" }] },
};
const YAML = `nodeId: amber
dataDir: /var/lib/orders # on its own disk
retention:
  age: 30d
listen: { port: 7400 }
cluster:
  initialNodes:
    - { nodeId: amber, address: 10.0.0.1:7400 }
`;
const JSON_TEXT = JSON.stringify(WANTED, null, "\t");

describe("a file gives the same options", () => {
  test.each<[string, string, string | Buffer]>([
    ["as YAML", "raftwork.yaml", YAML],
    ["with CRLF", "raftwork.yml", YAML.replaceAll("\n", "\r\n")],
    ["with a no-break space in a comment", "raftwork.yml", `# ours:\u00a0all\n${YAML}`],
    ["with a byte-order mark", "raftwork.yaml", `\ufeff${YAML}`],
    ["with quoted numbers", "raftwork.yaml", YAML.replace("7400 }\nc", '"7400" }\nc')],
    [
      "with keys in another case",
      "raftwork.yaml",
      YAML.replace("nodeId", "NODE_ID").replace("dataDir", "data-dir"),
    ],
    [
      "with dotted keys",
      "raftwork.yaml",
      YAML.replace("listen: { port: 7400 }", "listen.port: 7400"),
    ],
    [
      "with nodes by name",
      "raftwork.yaml",
      YAML.replace("- { nodeId: amber, address: 10.0.0.1:7400 }", "amber: 10.0.0.1:7400"),
    ],
    [
      "with nodes as text",
      "raftwork.yaml",
      YAML.replace("- { nodeId: amber, address: 10.0.0.1:7400 }", "- amber=10.0.0.1:7400"),
    ],
    ["as JSON with tabs", "raftwork.json", JSON_TEXT],
    [
      "as JSON with comments",
      "raftwork.json",
      `// ours\n${JSON_TEXT.replace("{", "{ /* http://x */")}`,
    ],
    ["as a module", "raftwork.config.mjs", `export default async () => (${JSON_TEXT});`],
  ])("%s", async (_name, file, content) => {
    await writeFile(join(directory, file), content);
    expect(await loadConfig({ directory, environment: {} })).toEqual(WANTED);
  });
});

test.each<[string, string | Buffer, RegExp]>([
  ["in UTF-16", Buffer.from(`\ufeff${YAML}`, "utf16le"), /raftwork.yaml .*Save it as UTF-8/],
  ["in Latin-1", Buffer.from(`# M\xfcller\n${YAML}`, "latin1"), /raftwork.yaml .*Save it as UTF-8/],
  ["with CR after a comment", `# ours\n${YAML}`.replaceAll("\n", "\r"), /yaml:1 .*ends in CR/],
  ["indented by no-break spaces", YAML.replace("  age", "\u00a0\u00a0age"), /yaml:4 .*no-break/],
  ["with a no-break space after a key", YAML.replace(" amber", "\u00a0amber"), /yaml:1 .*no-break/],
])("a file %s is refused with that cause", async (_name, content, message) => {
  await writeFile(join(directory, "raftwork.yaml"), content);
  await expect(loadConfig({ directory, environment: {} })).rejects.toThrow(message);
});

test.each([
  ["nodeId: 7", { nodeId: "7" }],
  ["nodeId: 007", { nodeId: "007" }],
  ["nodeId: 1.10 # ours", { nodeId: "1.10" }],
  ["nodeId: true", { nodeId: "true" }],
  ["labels: [gpu, 7]", { labels: ["gpu", "7"] }],
  ["labels: 7", { labels: ["7"] }],
  ["busyPoll: 0", { busyPoll: false }],
  [
    "cluster: { initialNodes: { 01: a:1 } }",
    { cluster: { initialNodes: [{ nodeId: "01", address: "a:1" }] } },
  ],
])(
  "%s is read as the written text, although YAML parses it as another type",
  async (text, expected) => {
    await writeFile(join(directory, "raftwork.yaml"), text);
    expect(await loadConfig({ directory, environment: {} })).toEqual(expected);
  },
);

describe("a parse error is reported with its position", () => {
  test.each([
    ["a tab as indentation", "a:\n\tb: 1", "raftwork.yaml:2", "a tab"],
    ["a tab after a space", "a:\n  b: 1\n \tc: 2", "raftwork.yaml:3", "a tab"],
    ["a key twice", "nodeId: a\nnodeId: b", "raftwork.yaml:2", "unique"],
    [
      "an unknown key",
      "nodeId: a\nlisten:\n  prot: 1",
      "listen.prot (raftwork.yaml:3)",
      "Did you mean listen.port",
    ],
    ["a key of Graft", "service_name: orders", "raftwork.yaml:1", "Did you mean cluster.name"],
    ["a text for a number", "listen:\n  port: many", "listen.port (raftwork.yaml:2)", "a number"],
    ["a value for a group", "listen: 7400", "raftwork.yaml:1", "options below listen"],
  ])("%s", async (_name, content, place, cause) => {
    await writeFile(join(directory, "raftwork.yaml"), content);
    const loading = loadConfig({ directory, environment: {} });
    await expect(loading).rejects.toThrow(place);
    await expect(loading).rejects.toThrow(cause);
  });
});

test("flags override the environment, which overrides the file", async () => {
  await writeFile(join(directory, "raftwork.yaml"), YAML);
  const environment = {
    RAFTWORK_NODE_ID: "birch",
    RAFTWORK_LISTEN_PORT: "7401",
    RAFTWORK_DATA_DIR: "",
  };
  const flags = { "listen.port": "7402" };
  const { options, found } = await readConfig({ directory, environment, flags });
  expect(options).toMatchObject({
    nodeId: "birch",
    dataDir: "/var/lib/orders",
    listen: { port: 7402 },
  });
  expect(found.get("listen.port")?.from).toBe("--listen-port");
  expect(found.get("nodeId")?.from).toBe("RAFTWORK_NODE_ID");
  expect(found.get("dataDir")?.from).toBe("raftwork.yaml:2");
});

describe("cluster.secret", () => {
  const SECRET = "31415926535897932384626433832795028841";

  test.each([SECRET, `1e${SECRET}`, `0x${SECRET}`, `a$b${SECRET}`])(
    "%s stays text",
    async (secret) => {
      const wanted = { cluster: { secret } };
      const environment = { RAFTWORK_CLUSTER_SECRET: secret };
      expect(await loadConfig({ directory, environment })).toEqual(wanted);
      for (const written of [secret, "$MINE"]) {
        await writeFile(join(directory, "raftwork.yaml"), `cluster:\n  secret: ${written}`);
        expect(await loadConfig({ directory, environment: { MINE: secret } })).toEqual(wanted);
      }
    },
  );

  test.each<{ file?: string } & Pick<ConfigSources, "environment" | "flags">>([
    { file: `cluster:\n  secret: *${SECRET}` },
    { file: `cluster:\n  secret: |x${SECRET}` },
    { file: `cluster:\n  secret: [${SECRET}]` },
    { file: `cluster:\n  secret:${SECRET}` },
    { file: `cluster: { secret:${SECRET} }` },
    { file: `cluster:\n  secret: $\{${SECRET}` },
    { environment: { RAFTWORK_CLUSTER_SECRET: `"${SECRET}"` } },
    { environment: { RAFTWORK_CLUSTER_SECRET: `$(A${SECRET})` } },
    { flags: { "cluster.secret": SECRET } },
  ])("is refused without being shown in %j", async ({ file = "", ...sources }) => {
    await writeFile(join(directory, "raftwork.yaml"), file);
    const error = await loadConfig({ directory, environment: {}, ...sources }).catch((one) => one);
    expect(error).toMatchObject({ code: "ERR_INVALID_ARGUMENT" });
    expect(inspect(error)).not.toContain(SECRET);
  });

  test("names its variable if that is not set", async () => {
    await writeFile(join(directory, "raftwork.yaml"), `cluster:\n  secret: $\{MINE}`);
    await expect(loadConfig({ directory, environment: {} })).rejects.toThrow("MINE is not set");
  });
});

test("the first source decides between cluster.tls: none and certificates", async () => {
  const load = async (tls: string, environment: Record<string, string>): Promise<unknown> => {
    await writeFile(join(directory, "raftwork.yaml"), `cluster: { tls: ${tls} }`);
    return (await loadConfig({ directory, environment })).cluster?.tls;
  };
  const none = { RAFTWORK_CLUSTER_TLS: "none" };
  const ca = { RAFTWORK_CLUSTER_TLS_CA: "/ca.pem" };
  expect(await load("none", {})).toBe("none");
  expect(await load("{ ca: /ca.pem }", none)).toBe("none");
  expect(await load("none", ca)).toEqual({ ca: "/ca.pem" });
  await expect(load("none", { ...ca, ...none })).rejects.toThrow(
    "cluster.tls (RAFTWORK_CLUSTER_TLS) contradicts cluster.tls.ca (RAFTWORK_CLUSTER_TLS_CA)",
  );
});

test("an unknown variable is refused with the closest name; Kubernetes variables are ignored", async () => {
  const links = {
    RAFTWORK_SERVICE_HOST: "10.0.0.9",
    RAFTWORK_PORT: "tcp://10.0.0.9:7480",
    RAFTWORK_WEB_PORT_7480_TCP_ADDR: "10.0.0.9",
    RAFTWORK_WEB_SERVICE_PORT_HTTP: "7480",
  };
  expect(await loadConfig({ directory, environment: links })).toEqual({});
  const wrong = loadConfig({ directory, environment: { RAFTWORK_LISTEN_PROT: "7400" } });
  await expect(wrong).rejects.toThrow("Did you mean RAFTWORK_LISTEN_PORT");
});

test("every option in the table is accepted by the runtime or its server, and has unique names", async () => {
  const paths = [...OPTION_KINDS.keys()];
  expect(new Set(paths.map(variableOf)).size).toBe(paths.length);
  expect(new Set(paths.map(flagOf)).size).toBe(paths.length);
  for (const path of paths) {
    const options = path
      .split(".")
      .toReversed()
      .reduce<unknown>((value, name) => ({ [name]: value }), Symbol("not fit"));
    let message = "";
    try {
      const { server } = options as { server?: ServerConfig };
      if (server !== undefined) await loadServeOptions({ host: "127.0.0.1", ...server });
      else checkOptions({ dataDir: "x", nodeId: "a", ...(options as object) }, {});
    } catch (error) {
      message = String(error);
    }
    // Refused for its value, not for its name.
    expect(message, path).not.toContain("has no option");
  }
});

test("certificate files may have a byte-order mark, but are refused in UTF-16", async () => {
  const files = { certFile: "a.pem", keyFile: "a.key" };
  for (const name of Object.values(files)) {
    const pem = await readFile(
      new URL(`../replication/transport/testdata/tls/${name}`, import.meta.url),
      "utf8",
    );
    await writeFile(join(directory, name), `\ufeff${pem}`);
  }
  const paths = {
    certFile: join(directory, files.certFile),
    keyFile: join(directory, files.keyFile),
  };
  const options = await loadServeOptions(paths);
  expect(options?.tls).toMatchObject({ cert: expect.stringMatching(/^-----BEGIN/) });
  await writeFile(paths.keyFile, await readFile(paths.keyFile, "utf8"), "utf16le");
  await expect(loadServeOptions(paths)).rejects.toThrow(/server.keyFile .*a.key.* to be UTF-8/);
});

test("a file with more than 2,000 keys is refused", async () => {
  const keys = Array.from({ length: 2001 }, (_, at) => `x-${at}: 1\n`);
  await writeFile(join(directory, "raftwork.yaml"), keys.join(""));
  await expect(loadConfig({ directory, environment: {} })).rejects.toThrow(
    "a configuration of at most 2000 keys, got 2001",
  );
});

test("a configuration module that does not load is an invalid argument", async () => {
  const loaded = loadConfig({ directory, environment: {}, file: "missing.mjs" });
  await expect(loaded).rejects.toMatchObject({ code: "ERR_INVALID_ARGUMENT" });
});
