/** The `listen` and `cluster` options of a node: the public form, and its validation. */
import { isIP } from "node:net";
import { describeValue, oneOf, optionsObject } from "../../api/options.ts";
import type { ClusterOptions } from "../../cluster/cluster-node.ts";
import type { DiscoveryChoice } from "../../cluster/discovery/options.ts";
import { outerAddresses } from "../../cluster/discovery/own-address.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { assertWellFormed } from "../../model/base/names.ts";
import {
  formatAddress,
  type HostPort,
  isHost,
  isLoopback,
  isUnspecified,
  parseAddress,
} from "../../replication/transport/base/address.ts";

import type { Compression } from "../../replication/transport/base/options.ts";
import type { Wire } from "../../replication/transport/base/wire.ts";
import { checkTlsOptions, type TlsOptions } from "../../replication/transport/grpc/tls.ts";
import { type Duration, parseDuration } from "../../util/text/duration.ts";

/** The address on which this node listens for other nodes. */
export interface NodeListenOptions {
  /**
   * Host name or IP address of an interface (IPv6 without brackets), or "0.0.0.0" or "::" for all
   * interfaces, as in a container. The default is reachable only from this machine. Any other
   * requires `cluster.secret` or `cluster.tls`.
   * @defaultValue "127.0.0.1"
   */
  host?: string | undefined;
  /** Port to listen on; 0 for any free port. */
  port: number;
  /**
   * `host:port` at which other nodes reach this one. With "0.0.0.0" or "::" it is required, unless
   * `initialNodes` has it, or the port is fixed and the machine has exactly one external IPv4
   * address.
   * @defaultValue the listen address; its entry in `initialNodes` if others cannot dial that
   * address, or if certificates are issued for host names
   */
  advertise?: string | undefined;
}

/** How this node takes part in a cluster. */
export interface NodeClusterOptions {
  /** Cluster name, by which nodes find each other over multicast DNS. @defaultValue none */
  name?: string | undefined;
  /**
   * The nodes that bootstrap the cluster together, including this one. Use the same list on each.
   * With `join`, no cluster is bootstrapped, and the list only defines which nodes `policy` admits.
   */
  initialNodes?: ReadonlyArray<{ nodeId: string; address?: string | undefined }> | undefined;
  /**
   * Addresses of nodes whose cluster this node joins; at least one, unless `initialNodes` is set.
   * The node waits until one of them responds, and never bootstraps a cluster. A node that has
   * bootstrapped one by itself needs this option too before others can join it.
   */
  join?: readonly string[] | undefined;
  /**
   * How this node discovers other nodes: DNS, multicast DNS, Kubernetes, an object of your own, or
   * several of these. Discovery only supplies addresses: without `bootstrapExpect` or
   * `initialNodes`, the node joins a cluster and never bootstraps one.
   * @defaultValue none
   */
  discovery?: DiscoveryChoice | readonly DiscoveryChoice[] | undefined;
  /**
   * Number of nodes that start together and bootstrap the cluster once they have found each other.
   * Set the same number on all of them. If it is half of the nodes or fewer, two clusters can form.
   * With 1, no other node can join until the option is removed.
   * @defaultValue none: the node joins an existing cluster
   */
  bootstrapExpect?: number | undefined;
  /**
   * Which nodes may become members. `open`: any node that reaches a member. `restricted`: the nodes
   * listed in `initialNodes`. `strict`: the same, and the leader removes every member that is not
   * on its own list, so give all nodes the same list.
   * @defaultValue "open"
   */
  policy?: "open" | "restricted" | "strict" | undefined;
  /**
   * Maximum number of members that vote: 3, 5 or 7. The others are learners, which take calls and
   * run steps, but do not count towards a majority. The highest value that any member sets is in
   * force.
   * @defaultValue none: all members vote, unless another member sets it
   */
  votersMax?: 3 | 5 | 7 | undefined;
  /**
   * Time after which a learner replaces a voter that the leader cannot reach, while `votersMax` is
   * in force. At least 1 s. The leader's value applies.
   * @defaultValue "5m"
   */
  replaceVoterAfter?: Duration | undefined;
  /**
   * A random text of at least 32 characters, the same on every node, such as `openssl rand -hex 32`
   * prints. Only nodes that have it can connect, and their traffic is encrypted. A node that other
   * machines can reach requires this or `tls`. Bun and Deno support only `tls`.
   * @defaultValue none
   */
  secret?: string | undefined;
  /**
   * Files for mutual TLS between the nodes, instead of `secret`. With "none", traffic is plain text
   * and any process that reaches the port can join, so the network must keep others out.
   * @defaultValue none
   */
  tls?: TlsOptions | "none" | undefined;
  /**
   * Compression of what this node sends to other nodes. Nodes need not agree on it.
   * @defaultValue "none"
   */
  compression?: "none" | "gzip" | undefined;
  /**
   * Opens a custom transport between the nodes instead of gRPC. It runs in the main thread, and so
   * do the log and storage (`raftHost: "inline"`).
   * @defaultValue gRPC
   */
  transport?: OpenWire | undefined;
}

/** Opens a node's connection to a custom transport. */
export type OpenWire = (node: { readonly nodeId: string }) => Wire | Promise<Wire>;

/** Validated cluster options. */
export interface CheckedCluster {
  readonly options: ClusterOptions;
  readonly tls: TlsOptions | undefined;
  readonly secret: string | undefined;
  readonly compression: Compression;
  /** Undefined for gRPC. */
  readonly openWire: OpenWire | undefined;
}

/** A recorded handshake lets its holder test guesses of the secret offline. */
const SECRET_CHARACTERS_MIN = 32;
const RANDOM_TEXT = `a random text of at least ${SECRET_CHARACTERS_MIN} characters, such as \`openssl rand -hex 32\` prints`;

/**
 * Validates `listen` and `cluster`; returns null for a standalone node.
 * @throws {InvalidArgumentError} naming the option, the accepted values and the actual value.
 */
export function checkCluster(options: {
  readonly nodeId?: string | undefined;
  readonly listen?: NodeListenOptions | undefined;
  readonly cluster?: NodeClusterOptions | undefined;
}): CheckedCluster | null {
  if (options.listen === undefined) {
    if (options.cluster === undefined) return null;
    const names = Object.keys(Object(options.cluster) as object).map((name) => `cluster.${name}`);
    const cause = names[0] ?? "cluster";
    refuse("listen", `the address to listen on (required when ${cause} is set)`, undefined);
  }
  const { nodeId } = options;
  if (nodeId === undefined) {
    const kept = 'a node that has run without one must keep its id, "node-1"';
    refuse("nodeId", `unique for each node of a cluster (${kept})`, nodeId);
  }
  const known = ["host", "port", "advertise"];
  const listen = optionsObject<NodeListenOptions>("listen", options.listen, { known });
  const host = listen.host ?? "127.0.0.1";
  if (typeof host !== "string" || !isHost(host)) {
    refuse("listen.host", "an ASCII host name or an IP address, without brackets or zone", host);
  }
  const port: unknown = listen.port;
  if (!Number.isInteger(port) || Number(port) < 0 || Number(port) > 65_535) {
    refuse("listen.port", "a whole number from 0 to 65,535", port);
  }
  const { advertise } = listen;
  if (advertise !== undefined) checkAddress("listen.advertise", advertise);
  const members = checkMembers(nodeId, options.cluster);
  const tls = options.cluster?.tls === "none" ? undefined : options.cluster?.tls;
  if (tls !== undefined) checkTlsOptions(tls);
  const openWire = checkOpenWire(options.cluster);
  const own = members.initialNodes.find((node) => node.nodeId === nodeId)?.address;
  const isNamed = tls !== undefined && tls.serverName === undefined;
  const advertised = advertise ?? advertisedAddress({ host, port: Number(port) }, { own, isNamed });
  const followsInterface = advertise === undefined && (own ?? "") === "" && isUnspecified(host);
  const secret = checkSecret(options.cluster);
  if (openWire === undefined) checkProtected(options.cluster, { host, advertised });
  const founders = members.bootstrapExpect ?? members.initialNodes.length;
  const staysAlone = founders === 1 && members.join.length === 0 && !isTemporary(port);
  return {
    options: {
      ...members,
      ...checkVoters(options.cluster),
      listen: { host, port: Number(port) },
      advertise: advertised,
      ...(staysAlone ? { staysAlone } : {}),
      ...(followsInterface ? { followsInterface } : {}),
    },
    tls,
    secret,
    compression: oneOf("cluster.compression", options.cluster?.compression, ["none", "gzip"]),
    openWire,
  };
}

/** Returns the secret without the line break that files often end with. No error shows it. */
function checkSecret({ secret, tls, transport }: NodeClusterOptions = {}): string | undefined {
  if (secret === undefined) return undefined;
  const refuseSecret = (expected: string, found: string): never => {
    throw new InvalidArgumentError({ field: "cluster.secret", expected, found });
  };
  if (tls !== undefined || transport !== undefined) {
    refuseSecret(`omitted when cluster.${tls === undefined ? "transport" : "tls"} is set`, "both");
  }
  // Both accept the options of a pre-shared key, and then never connect.
  if ("bun" in process.versions || "deno" in process.versions) {
    refuseSecret("omitted in Bun and Deno, which need certificates in cluster.tls", "a secret");
  }
  if (typeof secret !== "string") refuseSecret(RANDOM_TEXT, `a value of type ${typeof secret}`);
  const text = secret.trim();
  if (text.length < SECRET_CHARACTERS_MIN) refuseSecret(RANDOM_TEXT, `${text.length} characters`);
  return text;
}

/** Refuses a node that other machines can reach, directly or through a proxy, if any may join. */
function checkProtected(
  cluster: NodeClusterOptions | undefined,
  { host, advertised }: { readonly host: string; readonly advertised: string | undefined },
): void {
  if (cluster?.secret !== undefined || cluster?.tls !== undefined) return;
  const hosts =
    advertised === undefined ? [host] : [host, parseAddress(advertised, "address").host];
  const outer = hosts.find((one) => !isLoopback(one));
  if (outer === undefined) return;
  const field = "cluster.secret";
  const message = `${field} is required, because other machines can reach this node at ${JSON.stringify(outer)}, and could join and read all data. Set it, or RAFTWORK_CLUSTER_SECRET for \`raftwork start\`, on every node to ${RANDOM_TEXT}. Or use certificates in cluster.tls, or cluster.tls: "none" if the network keeps others out`;
  throw new InvalidArgumentError({ field, message });
}

function checkVoters(
  cluster: NodeClusterOptions | undefined,
): Pick<ClusterOptions, "votersMax" | "replaceVoterAfterMs"> {
  const { votersMax, replaceVoterAfter } = cluster ?? {};
  if (votersMax !== undefined && ![3, 5, 7].includes(votersMax)) {
    refuse("cluster.votersMax", "3, 5 or 7", votersMax);
  }
  const limit = votersMax === undefined ? {} : { votersMax };
  if (replaceVoterAfter === undefined) return limit;
  const field = "cluster.replaceVoterAfter";
  const replaceVoterAfterMs = parseDuration(replaceVoterAfter, field);
  if (replaceVoterAfterMs < 1000) refuse(field, "at least 1 s", replaceVoterAfter);
  return { ...limit, replaceVoterAfterMs };
}

function checkOpenWire(cluster: NodeClusterOptions | undefined): OpenWire | undefined {
  const { transport, tls, compression = "none" } = cluster ?? {};
  if (transport === undefined) return undefined;
  if (typeof transport !== "function") {
    refuse("cluster.transport", "a function that creates the node's transport", transport);
  }
  if (tls !== undefined) refuse("cluster.tls", "omitted when a custom transport is set", tls);
  if (compression !== "none")
    refuse("cluster.compression", "omitted when a custom transport is set", compression);
  return transport;
}

/**
 * Returns the address to advertise; undefined to use the listen address. `own` is the node's entry
 * in `initialNodes`, or "" if there is none. `isNamed` is true if its certificate must match the
 * host name that others dial.
 */
function advertisedAddress(
  listening: HostPort,
  { own = "", isNamed }: { readonly own: string | undefined; readonly isNamed: boolean },
): string | undefined {
  const isEverywhere = isUnspecified(listening.host);
  if (own === "") {
    if (!isEverywhere) return undefined;
    const [only, ...others] = outerAddresses();
    if (only !== undefined && others.length === 0 && listening.port > 0) {
      return formatAddress({ host: only, port: listening.port });
    }
    const input = `because they cannot dial listen.host ${JSON.stringify(listening.host)}`;
    refuse(
      "listen.advertise",
      `the host:port at which other nodes reach this one, ${input}`,
      undefined,
    );
  }
  const { host, port } = parseAddress(own, "address");
  // Nodes on one machine may have changed ports since the list was written, so a loopback entry is
  // not preferred.
  const isHidden = isLoopback(listening.host) && !isLoopback(host);
  const isCertified = isNamed && isIP(host) === 0 && port === listening.port;
  return isEverywhere || isHidden || isCertified ? own : undefined;
}

function checkMembers(
  nodeId: string,
  cluster: NodeClusterOptions | undefined,
): Pick<ClusterOptions, "initialNodes" | "join" | "policy" | "bootstrapExpect"> {
  const checked = optionsObject<NodeClusterOptions>("cluster", cluster, {
    known: [
      "name",
      "initialNodes",
      "join",
      "discovery",
      "bootstrapExpect",
      "policy",
      "votersMax",
      "replaceVoterAfter",
      "secret",
      "tls",
      "compression",
      "transport",
    ],
  });
  const { name, discovery, bootstrapExpect } = checked;
  if (name !== undefined) assertWellFormed(name, "cluster.name");
  if (checked.join !== undefined && !Array.isArray(checked.join)) {
    refuse("cluster.join", "an array of addresses", checked.join);
  }
  // Array.from turns holes into undefined; forEach would skip them.
  const join = Array.from(checked.join ?? []);
  join.forEach((address: unknown, at) => {
    checkAddress(`cluster.join[${at}]`, address);
  });
  const policy = oneOf("cluster.policy", checked.policy, ["open", "restricted", "strict"]);
  const hasDiscovery = discovery !== undefined;
  const initialNodes = checkInitialNodes(nodeId, checked.initialNodes, hasDiscovery);
  checkBootstrapExpect(checked);
  if (policy !== "open" && initialNodes.length === 0) {
    refuse("cluster.initialNodes", `the nodes that policy "${policy}" admits`, initialNodes);
  }
  // Setting the option means that the node should join. Treating an empty list as "not set" would
  // bootstrap a second cluster.
  if (checked.join?.length === 0 && initialNodes.length === 0) {
    refuse("cluster.join", "at least one address, or omitted", checked.join);
  }
  // A node that listens but knows no others is a cluster of one.
  const alone = join.length === 0 && initialNodes.length === 0 && !hasDiscovery;
  const nodes = alone ? [{ nodeId, address: "" }] : initialNodes;
  const expected = bootstrapExpect === undefined ? {} : { bootstrapExpect };
  return { initialNodes: nodes, join, policy, ...expected };
}

/** `bootstrapExpect` requires discovery, and cannot be combined with `initialNodes` or `join`. */
function checkBootstrapExpect(options: NodeClusterOptions): void {
  const { bootstrapExpect: expected, discovery, initialNodes, join } = options;
  if (expected === undefined) return;
  if (!Number.isSafeInteger(expected) || expected < 1) {
    refuse("cluster.bootstrapExpect", "a whole number of at least 1", expected);
  }
  if (discovery === undefined) {
    refuse("cluster.bootstrapExpect", "omitted unless cluster.discovery is set", expected);
  }
  const other = initialNodes === undefined ? "join" : "initialNodes";
  if (initialNodes !== undefined || join !== undefined) {
    refuse("cluster.bootstrapExpect", `omitted when cluster.${other} is set`, expected);
  }
}

function checkInitialNodes(
  nodeId: string,
  input: NodeClusterOptions["initialNodes"],
  hasDiscovery: boolean,
): ReadonlyArray<{ nodeId: string; address: string }> {
  if (input === undefined) return [];
  if (!Array.isArray(input) || input.length === 0) {
    refuse("cluster.initialNodes", "at least one node", input);
  }
  const nodes = Array.from(input as ReadonlyArray<{ nodeId: string; address?: string }>);
  nodes.forEach((node, at) => {
    const field = `cluster.initialNodes[${at}]`;
    const { nodeId: id, address } = optionsObject<typeof node>(field, node, {
      known: ["nodeId", "address"],
    });
    assertWellFormed(id, `${field}.nodeId`);
    // Discovery supplies the addresses of the listed nodes.
    if (address === undefined && hasDiscovery) return;
    checkAddress(`${field}.address`, address);
    if (nodes.findIndex((other) => other.nodeId === id) !== at) {
      refuse(`${field}.nodeId`, "unique for each node", id);
    }
    if (nodes.findIndex((other) => other.address === address) !== at) {
      refuse(`${field}.address`, "unique for each node", address);
    }
  });
  if (!nodes.some((node) => node.nodeId === nodeId)) {
    throw new InvalidArgumentError({
      field: "cluster.initialNodes",
      expected: `a list that includes this node, ${JSON.stringify(nodeId)}`,
      found: `one of ${nodes.map((node) => JSON.stringify(node.nodeId)).join(", ")}`,
    });
  }
  return nodes.map(({ nodeId: id, address = "" }) => ({ nodeId: id, address }));
}

/**
 * Uses the transport's own parser, because an address that only the transport rejects would be
 * retried indefinitely.
 */
function checkAddress(field: string, address: unknown): void {
  const { host } = parseAddress(address as string, field);
  if (isUnspecified(host)) {
    refuse(field, "an address that other nodes can dial, not a wildcard address", address);
  }
}

function refuse(field: string, expected: string, found: unknown): never {
  throw new InvalidArgumentError({ field, expected, found: describeValue(found) });
}

/**
 * A node that takes any free port outside production is part of a test or a demonstration, whose
 * addresses no option could name.
 */
function isTemporary(port: unknown): boolean {
  return port === 0 && process.env["NODE_ENV"] !== "production";
}
