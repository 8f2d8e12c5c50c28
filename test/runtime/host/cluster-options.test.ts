// The options that a cluster node requires, and the errors for invalid ones.
import { networkInterfaces } from "node:os";
import { afterEach, describe, expect, test, vi } from "vitest";
import { InvalidArgumentError } from "../../../src/errors/index.ts";
import {
  checkCluster,
  type NodeClusterOptions,
} from "../../../src/runtime/options/cluster-options.ts";

const listen = { port: 7400 };
const initialNodes = [
  { nodeId: "a", address: "10.0.0.1:7400" },
  { nodeId: "b", address: "[fe80::1]:7400" },
];

const secret = "0123456789abcdef0123456789abcdef";

afterEach(() => {
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});

describe("a node that other machines can reach", () => {
  const reachable = [
    { name: "an interface", listen: { ...listen, host: "10.0.0.1" } },
    { name: "a name", listen: { ...listen, host: "amber" } },
    { name: "all interfaces", listen: { ...listen, host: "::", advertise: "127.0.0.1:7400" } },
    { name: "a proxy", listen: { ...listen, advertise: "proxy.test:7401" } },
    { name: "its entry in the list", listen, cluster: { initialNodes } },
  ];

  test.each(reachable)("at $name needs a secret, certificates or an explicit none", (node) => {
    const open = (more: NodeClusterOptions) =>
      checkCluster({ nodeId: "a", listen: node.listen, cluster: { ...node.cluster, ...more } });
    expect(() => open({})).toThrow(/^cluster.secret is required.*openssl rand.*tls: "none"/);
    const tls = { ca: "ca", cert: "cert", key: "key" };
    expect(open({ secret })).toMatchObject({ secret, tls: undefined });
    expect(open({ tls })).toMatchObject({ secret: undefined, tls });
    expect(open({ tls: "none" })).toMatchObject({ secret: undefined, tls: undefined });
    expect(open({ transport: () => Promise.reject(new Error("unused")) })).not.toBeNull();
  });

  test.each(["127.0.0.2", "localhost", "LOCALHOST", "::1"])("is not one on %s", (host) => {
    expect(checkCluster({ nodeId: "a", listen: { ...listen, host } })?.secret).toBeUndefined();
  });

  test.each([
    { cluster: { secret: "" }, found: "0 characters" },
    { cluster: { secret: `${secret.slice(1)}\n` }, found: "31 characters" },
    { cluster: { secret: Buffer.from(secret) }, found: "type object" },
    { cluster: { secret: null }, found: "type object" },
    { cluster: { secret, tls: "none" }, found: "when cluster.tls is set" },
    { cluster: { secret, transport: () => {} }, found: "when cluster.transport is set" },
  ])("is refused without showing its secret: $found", ({ cluster, found }) => {
    const open = () => checkCluster({ nodeId: "a", listen, cluster: cluster as never });
    expect(open).toThrow(found);
    expect(open).not.toThrow(secret.slice(4, 12));
  });

  test.each(["bun", "deno"])("is told to use certificates in %s", (engine) => {
    vi.stubGlobal("process", { ...process, versions: { [engine]: "1" } });
    const open = () => checkCluster({ nodeId: "a", listen, cluster: { secret } });
    expect(open).toThrow("certificates in cluster.tls");
  });
});

describe("cluster options", () => {
  test("are absent for a standalone node", () => {
    expect(checkCluster({})).toBeNull();
    expect(checkCluster({ nodeId: "a" })).toBeNull();
  });

  test("a node that listens and lists no peers is a cluster of one, which needs join to grow", () => {
    expect(checkCluster({ nodeId: "a", listen })?.options).toEqual({
      listen: { host: "127.0.0.1", port: 7400 },
      advertise: undefined,
      initialNodes: [{ nodeId: "a", address: "" }],
      join: [],
      policy: "open",
      staysAlone: true,
    });
    const onAnyPort = () => checkCluster({ nodeId: "a", listen: { port: 0 } })?.options.staysAlone;
    expect(onAnyPort()).toBeUndefined();
    vi.stubEnv("NODE_ENV", "production");
    expect(onAnyPort()).toBe(true);
  });

  test("list the initial nodes, or addresses to join", () => {
    const cluster: NodeClusterOptions = { initialNodes, policy: "restricted", secret };
    const formed = checkCluster({ nodeId: "a", listen: { ...listen, host: "::" }, cluster });
    expect(formed?.options).toMatchObject({
      initialNodes,
      policy: "restricted",
      listen: { host: "::" },
    });
    const joined = checkCluster({ nodeId: "c", listen, cluster: { join: ["10.0.0.1:7400"] } });
    expect(joined?.options).toMatchObject({ initialNodes: [], join: ["10.0.0.1:7400"] });
    const listed = checkCluster({
      nodeId: "a",
      listen,
      cluster: { initialNodes, join: [], secret },
    });
    expect(listed?.options).toMatchObject({ initialNodes, join: [] });
  });

  test.each([
    { host: "0.0.0.0", told: "10.0.0.1:7400" },
    { host: "::", told: "10.0.0.1:7400" },
    { host: "0", told: "10.0.0.1:7400" },
    { host: "0:0:0:0:0:0:0:0", told: "10.0.0.1:7400" },
    { host: "::ffff:0.0.0.0", told: "10.0.0.1:7400" },
    // Nobody elsewhere reaches it there; something may forward to it.
    { host: undefined, told: "10.0.0.1:7400" },
    { host: "localhost", told: "10.0.0.1:7400" },
    // What it says itself is newer than a list.
    { host: "10.0.0.9", told: undefined },
  ])("a node that listens on $host advertises $told", ({ host, told }) => {
    const listening = { ...listen, host };
    const cluster = { initialNodes, secret };
    expect(checkCluster({ nodeId: "a", listen: listening, cluster })?.options.advertise).toBe(told);
    const advertising = { ...listening, advertise: "a.test:1" };
    expect(checkCluster({ nodeId: "a", listen: advertising, cluster })?.options.advertise).toBe(
      "a.test:1",
    );
  });

  test("a node whose certificate is for its name advertises that name, not its listen address", () => {
    const tls = { ca: "ca", cert: "cert", key: "key" };
    const toldWith = (address: string, more: object = {}): string | undefined => {
      const cluster = { initialNodes: [{ nodeId: "a", address }], tls: { ...tls, ...more } };
      const options = { nodeId: "a", listen: { ...listen, host: "10.0.0.1" }, cluster };
      return checkCluster(options)?.options.advertise;
    };
    expect(toldWith("a.test:7400")).toBe("a.test:7400");
    expect(toldWith("10.0.0.2:7400")).toBeUndefined();
    expect(toldWith("a.test:7400", { serverName: "cluster" })).toBeUndefined();
    // It has moved since the list was written.
    expect(toldWith("a.test:7401")).toBeUndefined();
  });

  test("nodes on one machine advertise their listen address, even if the list differs", () => {
    const cluster = { initialNodes: [{ nodeId: "a", address: "localhost:7401" }] };
    expect(checkCluster({ nodeId: "a", listen, cluster })?.options.advertise).toBeUndefined();
  });

  test("a node that listens on all interfaces advertises the machine's address if there is only one", () => {
    const addresses = Object.values(networkInterfaces()).flatMap((all) => all ?? []);
    const outer = addresses.filter(({ family, internal }) => family === "IPv4" && !internal);
    const open = () =>
      checkCluster({ nodeId: "a", listen: { port: 7400, host: "0.0.0.0" }, cluster: { secret } });
    if (outer.length === 1) expect(open()?.options.advertise).toBe(`${outer[0]?.address}:7400`);
    else expect(open).toThrow("listen.advertise");
  });

  // Port 0: the actual port is not known yet.
  const everywhere = { port: 0, host: "0.0.0.0" };
  const wrong: [string, object, string][] = [
    [
      "all interfaces, and no word of where it is reached",
      { nodeId: "a", listen: everywhere },
      "listen.advertise",
    ],
    [
      "all interfaces, and only others' addresses",
      { nodeId: "c", listen: { port: 0, host: "::" }, cluster: { join: ["10.0.0.1:7400"] } },
      "listen.advertise",
    ],
    [
      "all interfaces as the place where it is reached",
      { nodeId: "a", listen: { ...everywhere, advertise: "0.0.0.0:7400" } },
      "listen.advertise",
    ],
    [
      "all interfaces in the list of nodes",
      { nodeId: "a", listen, cluster: { initialNodes: [{ nodeId: "a", address: "[::]:7400" }] } },
      "cluster.initialNodes[0].address",
    ],
    [
      "all interfaces to join",
      { nodeId: "a", listen, cluster: { join: ["0.0.0.0:7400"] } },
      "cluster.join[0]",
    ],
    ["a cluster without a place to listen", { nodeId: "a", cluster: {} }, "listen"],
    ["no name of its own", { listen }, "nodeId"],
    ["no port", { nodeId: "a", listen: {} }, "listen.port"],
    ["a port that is none", { nodeId: "a", listen: { port: 65_536 } }, "listen.port"],
    ["a host in brackets", { nodeId: "a", listen: { ...listen, host: "[::1]" } }, '"[::1]"'],
    ["a host that is no ASCII", { nodeId: "a", listen: { ...listen, host: "bücher" } }, '"bücher"'],
    ["a host with a port", { nodeId: "a", listen: { ...listen, host: "::1:x" } }, '"::1:x"'],
    ["a host with a zone", { nodeId: "a", listen: { ...listen, host: "fe80::1%lo" } }, "%lo"],
    [
      "a host that is too long",
      { nodeId: "a", listen: { ...listen, host: "x".repeat(254) } },
      "xx",
    ],
    ["a host that is a number", { nodeId: "a", listen: { ...listen, host: 7 } }, "listen.host"],
    ["an empty host", { nodeId: "a", listen: { ...listen, host: "" } }, "listen.host"],
    [
      "an advertised address without port",
      { nodeId: "a", listen: { ...listen, advertise: "x" } },
      "listen.advertise",
    ],
    ["an unknown key of listen", { nodeId: "a", listen: { ...listen, tls: true } }, "tls"],
    ["an unknown key of cluster", { nodeId: "a", listen, cluster: { nodes: [] } }, "nodes"],
    [
      "a list without this node",
      { nodeId: "c", listen, cluster: { initialNodes } },
      "cluster.initialNodes",
    ],
    [
      "an empty list",
      { nodeId: "a", listen, cluster: { initialNodes: [] } },
      "cluster.initialNodes",
    ],
    [
      "a node twice",
      { nodeId: "a", listen, cluster: { initialNodes: [...initialNodes, initialNodes[0]] } },
      "cluster.initialNodes[2].nodeId",
    ],
    [
      "an address twice",
      {
        nodeId: "a",
        listen,
        cluster: { initialNodes: [...initialNodes, { nodeId: "c", address: "10.0.0.1:7400" }] },
      },
      "cluster.initialNodes[2].address",
    ],
    [
      "an address that is none",
      { nodeId: "a", listen, cluster: { initialNodes: [{ nodeId: "a", address: "a:0" }] } },
      "cluster.initialNodes[0].address",
    ],
    ["nobody to join", { nodeId: "a", listen, cluster: { join: [] } }, "cluster.join"],
    ["a join that is no list", { nodeId: "a", listen, cluster: { join: "a:1" } }, "cluster.join"],
    [
      "an address to join that is none",
      { nodeId: "a", listen, cluster: { join: ["a"] } },
      "cluster.join[0]",
    ],
    ...["bücher:7400", "a/b:7400", "[zz]:7400", "::1:7400", "a:7400 "].map(
      (address): [string, object, string] => [
        `an address that no node could be reached at, ${address}`,
        { nodeId: "a", listen, cluster: { join: [address] } },
        "cluster.join[0]",
      ],
    ),
    ["another policy", { nodeId: "a", listen, cluster: { policy: "closed" } }, "cluster.policy"],
    [
      "a strict policy without a list",
      { nodeId: "a", listen, cluster: { policy: "strict" } },
      "cluster.initialNodes",
    ],
  ];

  test.each(wrong)("with %s are refused", (_what, options, field) => {
    expect(() => checkCluster(options as never)).toThrow(InvalidArgumentError);
    expect(() => checkCluster(options as never)).toThrow(field);
  });

  test("votersMax is 3, 5 or 7, and replaceVoterAfter at least a second", () => {
    const open = (cluster: object) => checkCluster({ nodeId: "a", listen, cluster })?.options;
    const found = open({ votersMax: 5, replaceVoterAfter: "2m" });
    expect(found).toMatchObject({ votersMax: 5, replaceVoterAfterMs: 120_000 });
    for (const votersMax of [0, 1, 4, 9, "3", null]) {
      expect(() => open({ votersMax })).toThrow(/cluster.votersMax.*3, 5 or 7/);
    }
    for (const replaceVoterAfter of [999, -1, "soon"]) {
      expect(() => open({ replaceVoterAfter })).toThrow("cluster.replaceVoterAfter");
    }
  });

  test("bootstrapExpect needs discovery, and excludes other ways to bootstrap", () => {
    const discovery = { type: "mdns", cluster: "shop" } as const;
    const open = (cluster: object) => checkCluster({ nodeId: "a", listen, cluster })?.options;
    const found = open({ discovery, bootstrapExpect: 3 });
    expect(found).toMatchObject({ initialNodes: [], bootstrapExpect: 3 });
    expect(() => open({ bootstrapExpect: 3 })).toThrow("omitted unless cluster.discovery is set");
    const both = { discovery, bootstrapExpect: 3, join: ["a:1"] };
    expect(() => open(both)).toThrow("omitted when cluster.join is set");
    expect(() => open({ discovery, bootstrapExpect: 0 })).toThrow("at least 1");
  });

  test("with discovery the listed nodes need no addresses", () => {
    const cluster = {
      discovery: { type: "auto" },
      initialNodes: [{ nodeId: "a" }, { nodeId: "b" }],
    };
    const options = checkCluster({ nodeId: "a", listen, cluster: cluster as never })?.options;
    expect(options?.initialNodes).toEqual([
      { nodeId: "a", address: "" },
      { nodeId: "b", address: "" },
    ]);
  });
});
