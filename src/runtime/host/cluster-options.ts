/** Options of a node that takes part in a cluster: what users give, and what it means after it has been checked. */
import { isIP } from "node:net";
import { describeValue, oneOf, optionsObject } from "../../api/options.ts";
import type { ClusterOptions } from "../../cluster/cluster-node.ts";
import type { DiscoveryChoice } from "../../cluster/discovery/options.ts";
import { outerAddresses } from "../../cluster/discovery/own-address.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { assertWellFormed } from "../../model/names.ts";
import {
  formatAddress,
  type HostPort,
  isHost,
  isLoopback,
  isUnspecified,
  parseAddress,
} from "../../transport/address.ts";

import { checkTlsOptions, type TlsOptions } from "../../transport/tls.ts";
import type { Wire } from "../../transport/wire.ts";

/** Where this node is reached by others. */
export interface NodeListenOptions {
  /**
   * Name or IP address of an interface, an IPv6 address without brackets; "0.0.0.0" or "::" for all of them, as in a container. The default
   * is reached from this machine only.
   *
   * @defaultValue "127.0.0.1"
   */
  host?: string | undefined;
  /** 0 for any free one. */
  port: number;
  /**
   * `host:port` under which others reach this node. Needed beside "0.0.0.0" and "::" unless `initialNodes` names it.
   *
   * @defaultValue where it listens; its entry in `initialNodes` where that says nothing to others, or certificates are for names
   */
  advertise?: string | undefined;
}

/** How this node takes part in a cluster. */
export interface NodeClusterOptions {
  /** Under which its nodes look for each other by multicast DNS. @defaultValue none */
  name?: string | undefined;
  /**
   * The nodes that form the cluster together, this one among them. The same list on each of them. Beside `join` nothing is
   * formed: then the list only says whom the policy lets in.
   */
  initialNodes?: ReadonlyArray<{ nodeId: string; address?: string | undefined }> | undefined;
  /**
   * Addresses of nodes whose cluster this one joins, at least one unless there are `initialNodes`; it waits until one of them answers,
   * and never forms one.
   */
  join?: readonly string[] | undefined;
  /**
   * How this node hears of others that may be there: by DNS, multicast DNS, Kubernetes, an object of your own, or several at once. It
   * only names addresses; without `bootstrapExpect` or `initialNodes` this node joins a cluster and never forms one.
   *
   * @defaultValue none
   */
  discovery?: DiscoveryChoice | readonly DiscoveryChoice[] | undefined;
  /**
   * Number of nodes that start together and form the cluster once they have found each other. Give all of them the same number: with
   * half of the nodes or fewer, two clusters are possible.
   *
   * @defaultValue none: a cluster is joined
   */
  bootstrapExpect?: number | undefined;
  /**
   * Who may become a member: `open`, anyone who reaches a node; `restricted`, the nodes that are listed in `initialNodes`; `strict`,
   * those, and a node that leads removes every member that its own list does not name: give all nodes the same list.
   *
   * @defaultValue "open"
   */
  policy?: "open" | "restricted" | "strict" | undefined;
  /** Files for TLS between the nodes; mutual unless told otherwise. @defaultValue plain text */
  tls?: TlsOptions | undefined;
  /**
   * Makes the network between the nodes, where it is not to be gRPC. It runs in the main thread, and so do log and storage then
   * (`raftHost: "inline"`).
   *
   * @defaultValue gRPC
   */
  transport?: OpenWire | undefined;
}

/** Makes a node's access to a network of the user's own. */
export type OpenWire = (node: { readonly nodeId: string }) => Wire | Promise<Wire>;

/** What a node of a cluster is opened with. */
export interface CheckedCluster {
  readonly options: ClusterOptions;
  readonly tls: TlsOptions | undefined;
  /** Undefined for gRPC. */
  readonly openWire: OpenWire | undefined;
}

/**
 * Checks what a node needs for its cluster; null when it is alone.
 *
 * @throws {InvalidArgumentError} naming the option, what is accepted and what was given.
 */
export function checkCluster(given: {
  readonly nodeId?: string | undefined;
  readonly listen?: NodeListenOptions | undefined;
  readonly cluster?: NodeClusterOptions | undefined;
}): CheckedCluster | null {
  if (given.listen === undefined) {
    if (given.cluster === undefined) return null;
    refuse("listen", "where other nodes reach this one, beside cluster", undefined);
  }
  const { nodeId } = given;
  if (nodeId === undefined)
    refuse("nodeId", "a name of its own for each node of a cluster", nodeId);
  const known = ["host", "port", "advertise"];
  const listen = optionsObject<NodeListenOptions>("listen", given.listen, { known });
  const host = listen.host ?? "127.0.0.1";
  if (typeof host !== "string" || !isHost(host)) {
    refuse("listen.host", "a name in ASCII or an IP address, without brackets or zone", host);
  }
  const port: unknown = listen.port;
  if (!Number.isInteger(port) || Number(port) < 0 || Number(port) > 65_535) {
    refuse("listen.port", "a whole number of 0 to 65,535", port);
  }
  const { advertise } = listen;
  if (advertise !== undefined) checkAddress("listen.advertise", advertise);
  const members = checkMembers(nodeId, given.cluster);
  const tls = given.cluster?.tls;
  if (tls !== undefined) checkTlsOptions(tls);
  const openWire = checkOpenWire(given.cluster);
  const own = members.initialNodes.find((node) => node.nodeId === nodeId)?.address;
  const isNamed = tls !== undefined && tls.serverName === undefined;
  const told = advertise ?? toldFor({ host, port: Number(port) }, { own, isNamed });
  const followsInterface = advertise === undefined && (own ?? "") === "" && isUnspecified(host);
  return {
    options: {
      ...members,
      listen: { host, port: Number(port) },
      advertise: told,
      ...(followsInterface ? { followsInterface } : {}),
    },
    tls,
    openWire,
  };
}

function checkOpenWire(cluster: NodeClusterOptions | undefined): OpenWire | undefined {
  const { transport, tls } = cluster ?? {};
  if (transport === undefined) return undefined;
  if (typeof transport !== "function") {
    refuse("cluster.transport", "a function that makes the node's access to a network", transport);
  }
  if (tls !== undefined) refuse("cluster.tls", "absent beside a transport of your own", tls);
  return transport;
}

/**
 * What a node says of where it is; undefined for the very place where it listens. `own` is its entry in the list of nodes, "" when that is not
 * given; `isNamed` says that its certificate is for the host by which it is dialled.
 */
function toldFor(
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
    const given = `beside listen.host ${JSON.stringify(listening.host)}, which is no place to dial`;
    refuse("listen.advertise", `host:port under which others reach this node, ${given}`, undefined);
  }
  const { host, port } = parseAddress(own, "address");
  // Nodes of one machine may have moved on it since the list was written.
  const isHidden = isLoopback(listening.host) && !isLoopback(host);
  const isCertified = isNamed && isIP(host) === 0 && port === listening.port;
  return isEverywhere || isHidden || isCertified ? own : undefined;
}

function checkMembers(
  nodeId: string,
  cluster: NodeClusterOptions | undefined,
): Pick<ClusterOptions, "initialNodes" | "join" | "policy" | "bootstrapExpect"> {
  const given = optionsObject<NodeClusterOptions>("cluster", cluster, {
    known: [
      "name",
      "initialNodes",
      "join",
      "discovery",
      "bootstrapExpect",
      "policy",
      "tls",
      "transport",
    ],
  });
  const { name, discovery, bootstrapExpect } = given;
  if (name !== undefined) assertWellFormed(name, "cluster.name");
  if (given.join !== undefined && !Array.isArray(given.join)) {
    refuse("cluster.join", "an array of addresses", given.join);
  }
  // A copy has undefined where the array has holes, which forEach would pass over.
  const join = Array.from(given.join ?? []);
  join.forEach((address: unknown, at) => {
    checkAddress(`cluster.join[${at}]`, address);
  });
  const policy = oneOf("cluster.policy", given.policy, ["open", "restricted", "strict"]);
  const isFound = discovery !== undefined;
  const initialNodes = checkInitialNodes(nodeId, given.initialNodes, isFound);
  checkExpected(given);
  if (policy !== "open" && initialNodes.length === 0) {
    refuse("cluster.initialNodes", `the nodes that policy "${policy}" lets in`, initialNodes);
  }
  // Who gives the option wants to join: taken for "not given", an empty list would form a second cluster.
  if (given.join?.length === 0 && initialNodes.length === 0) {
    refuse("cluster.join", "at least one address, or not given", given.join);
  }
  // A node that listens and knows nobody is a cluster of one, which others may join.
  const alone = join.length === 0 && initialNodes.length === 0 && !isFound;
  const nodes = alone ? [{ nodeId, address: "" }] : initialNodes;
  const expected = bootstrapExpect === undefined ? {} : { bootstrapExpect };
  return { initialNodes: nodes, join, policy, ...expected };
}

/** The number of nodes that found a cluster says nothing where they are listed, or where nobody can be found. */
function checkExpected(given: NodeClusterOptions): void {
  const { bootstrapExpect: expected, discovery, initialNodes, join } = given;
  if (expected === undefined) return;
  if (!Number.isSafeInteger(expected) || expected < 1) {
    refuse("cluster.bootstrapExpect", "a whole number from 1 on", expected);
  }
  if (discovery === undefined) {
    refuse("cluster.bootstrapExpect", "absent without cluster.discovery", expected);
  }
  const other = initialNodes === undefined ? "join" : "initialNodes";
  if (initialNodes !== undefined || join !== undefined) {
    refuse("cluster.bootstrapExpect", `absent beside cluster.${other}`, expected);
  }
}

function checkInitialNodes(
  nodeId: string,
  given: NodeClusterOptions["initialNodes"],
  isFound: boolean,
): ReadonlyArray<{ nodeId: string; address: string }> {
  if (given === undefined) return [];
  if (!Array.isArray(given) || given.length === 0) {
    refuse("cluster.initialNodes", "at least one node", given);
  }
  const nodes = Array.from(given as ReadonlyArray<{ nodeId: string; address?: string }>);
  nodes.forEach((node, at) => {
    const field = `cluster.initialNodes[${at}]`;
    const { nodeId: id, address } = optionsObject<typeof node>(field, node, {
      known: ["nodeId", "address"],
    });
    assertWellFormed(id, `${field}.nodeId`);
    // Discovery says where the listed nodes are.
    if (address === undefined && isFound) return;
    checkAddress(`${field}.address`, address);
    if (nodes.findIndex((other) => other.nodeId === id) !== at) {
      refuse(`${field}.nodeId`, "a name of its own for each node", id);
    }
    if (nodes.findIndex((other) => other.address === address) !== at) {
      refuse(`${field}.address`, "an address of its own for each node", address);
    }
  });
  if (!nodes.some((node) => node.nodeId === nodeId)) {
    throw new InvalidArgumentError({
      field: "cluster.initialNodes",
      expected: `a list with this node, ${JSON.stringify(nodeId)}`,
      found: `one of ${nodes.map((node) => JSON.stringify(node.nodeId)).join(", ")}`,
    });
  }
  return nodes.map(({ nodeId: id, address = "" }) => ({ nodeId: id, address }));
}

/** The very check of the transport: an address that only that refuses would be tried for ever. */
function checkAddress(field: string, address: unknown): void {
  const { host } = parseAddress(address as string, field);
  if (isUnspecified(host)) {
    refuse(field, "an address at which others reach the node, not all interfaces", address);
  }
}

function refuse(field: string, expected: string, found: unknown): never {
  throw new InvalidArgumentError({ field, expected, found: describeValue(found) });
}
