/**
 * Address gossip. Gossip sends hellos to find unreachable nodes and to advertise this node's
 * address, both at their known addresses and through any other node that answers, because all nodes
 * may have moved at once. Hellos also carry the reports of link-watch.ts and peer-reports.ts.
 *
 * AddressBook holds the addresses, MissingMembers warns about unreachable members, and PeersFile
 * stores the addresses across restarts.
 */
import { errorMessage } from "../../errors/base.ts";
import { PeerUnreachableError } from "../../errors/index.ts";
import { nameProblem } from "../../model/base/names.ts";
import type { HintFile } from "../../replication/storage/table/key-value-store.ts";
import { isUnspecified, parseAddress } from "../../replication/transport/base/address.ts";
import type { Transport } from "../../replication/transport/base/transport.ts";
import { type Logger, OnceWarnings } from "../../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import type { LinkWatch } from "../watch/link-watch.ts";
import { callHello, HELLO_CODEC, type KnownNode } from "./messages.ts";
import type { PeerReports } from "./peer-reports.ts";

/**
 * This node's advertised address. `saidAt` is raised when other nodes still use an earlier
 * advertisement.
 */
export interface SelfStatement extends KnownNode {
  address: string;
  saidAt: number;
}

interface GossipOptions {
  readonly transport: Transport;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly self: SelfStatement;
  readonly book: AddressBook;
  readonly links: LinkWatch;
  readonly reports: PeerReports;
  /** Further addresses at which nodes of the cluster may be. */
  readonly join: readonly string[];
  readonly discovered: () => readonly string[];
  /** Returns the identity of this node's data directory. */
  readonly identity: () => { readonly clusterId: string; readonly incarnation: number };
}

/** Pause between two rounds, in ms. */
const ROUND_MS = 1000;
/** Rounds between two searches for another cluster among the discovered addresses. */
const SEARCH_ROUNDS = 30;
/**
 * Another cluster is reported after this many rounds, by when a stale record of an address that it
 * has taken over has expired.
 */
const FOREIGN_ROUNDS = 150;

/** Sends the hellos of one node. */
export class Gossip {
  readonly #options: GossipOptions;
  readonly #up = new Set<string>();
  readonly #inFlight = new Set<string>();
  /** Nodes that may be connected but still use an old address of this node. */
  #toNotify = new Set<string>();
  readonly #missing: MissingMembers;
  readonly #stopping = new AbortController();
  /** The round since which another cluster answers, by discovered address. */
  readonly #foreignSince = new Map<string, number>();
  readonly #warnings: OnceWarnings;
  #rounds = 0;
  #timer: TimerHandle | null = null;
  /** Called when an address has changed, and once in each round. */
  onNews: () => void = () => {};
  /** Called when another node reports that this node was removed. */
  onRemoved: () => void = () => {};

  constructor(options: GossipOptions) {
    this.#options = options;
    this.#missing = new MissingMembers(options);
    this.#warnings = new OnceWarnings(options.logger);
  }

  start(): void {
    this.#round();
  }

  stop(): void {
    this.#stopping.abort(new Error("the node is closing"));
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** Records that a node has connected or disconnected. */
  isUp(nodeId: string, up: boolean): void {
    if (!up) {
      this.#up.delete(nodeId);
      return;
    }
    this.#up.add(nodeId);
    this.#toNotify.add(nodeId);
    const address = this.#options.book.addressOf(nodeId);
    if (this.#timer !== null && address !== undefined) void this.#sendHello(address);
  }

  /**
   * Forgets connected nodes that are not in `peers`: the transport reports disconnects only for
   * peers.
   */
  keepOnly(peers: ReadonlySet<string>): void {
    for (const nodeId of this.#up) if (!peers.has(nodeId)) this.#up.delete(nodeId);
  }

  /** Whether a node is connected. */
  sees(nodeId: string): boolean {
    return this.#up.has(nodeId);
  }

  /** Changes this node's address, and sends it to all other nodes in the next round. */
  advertise(address: string): void {
    const { self, book, scheduler } = this.#options;
    self.address = address;
    self.saidAt = Math.max(self.saidAt + 1, Math.floor(scheduler.wallMs()));
    for (const other of book.all()) this.#toNotify.add(other.nodeId);
  }

  /** Sends a hello to all nodes, including the connected ones. */
  helloAll(): void {
    for (const { nodeId } of this.#others()) this.#helloNode(nodeId);
  }

  #round(): void {
    const others = this.#others();
    const missing = others.filter(({ nodeId }) => !this.#up.has(nodeId));
    const toNotify = others.filter(({ nodeId }) => this.#toNotify.has(nodeId));
    // Drops nodes that the address book has forgotten.
    this.#toNotify = new Set(toNotify.map(({ nodeId }) => nodeId));
    for (const nodeId of this.#toNotify) this.#helloNode(nodeId);
    const { join, discovered, scheduler, book, links, reports } = this.#options;
    links.check();
    const members = missing.filter(({ nodeId }) => book.isMember(nodeId));
    this.#missing.check(
      members.map(({ nodeId }) => ({ nodeId, addresses: book.addressesOf(nodeId) })),
    );
    if (missing.length > 0 || this.#up.size === 0) {
      // Connected nodes may know the new addresses of the missing ones.
      this.helloAll();
      for (const address of [...join, ...discovered()]) this.#maybeSendHello(address);
    } else if (links.isAnyDown || reports.doClocksDiffer) {
      this.helloAll();
    }
    this.#rounds += 1;
    if (this.#rounds % SEARCH_ROUNDS === 0) this.#searchForeign();
    this.#timer = scheduler.setTimeout(() => {
      this.onNews();
      this.#round();
    }, ROUND_MS);
  }

  /** Two complete clusters would otherwise never contact each other. */
  #searchForeign(): void {
    const addresses = this.#options.discovered();
    for (const address of this.#foreignSince.keys()) {
      if (!addresses.includes(address)) this.#foreignSince.delete(address);
    }
    for (const address of addresses) this.#maybeSendHello(address);
  }

  #foundForeign(address: string, otherClusterId: string): void {
    const since = this.#foreignSince.getOrInsert(address, this.#rounds);
    if (this.#rounds - since < FOREIGN_ROUNDS) return;
    const text =
      "discovery finds another cluster, with its own runs: give each its own discovery, or let the runs of one end and give its nodes new data directories";
    this.#warnings.warn(otherClusterId, { address, otherClusterId }, text);
  }

  #others(): readonly KnownNode[] {
    const { book, self } = this.#options;
    return book.all().filter(({ nodeId }) => nodeId !== self.nodeId);
  }

  /**
   * Sends a hello to every known address of a node: the advertised, replicated and configured ones
   * may differ.
   */
  #helloNode(nodeId: string): void {
    for (const address of this.#options.book.addressesOf(nodeId)) this.#maybeSendHello(address);
  }

  #maybeSendHello(address: string): void {
    const isSelf = address === this.#options.self.address;
    if (!isSelf && !this.#inFlight.has(address)) void this.#sendHello(address);
  }

  async #sendHello(address: string): Promise<void> {
    const { transport, self, book, links, reports, logger } = this.#options;
    this.#inFlight.add(address);
    try {
      const { clusterId, incarnation } = this.#options.identity();
      const advertised = self.saidAt;
      const payload = HELLO_CODEC.encode({
        self,
        incarnation,
        founding: "nothing",
        links: links.report(),
        wallMs: reports.wallMs,
      });
      const call = { payload, timeoutMs: ROUND_MS, abortSignal: this.#stopping.signal };
      const answer = await callHello(transport, address, call);
      this.#missing.answered(address);
      // Another cluster has that address now. Its node ids may collide with those of this one.
      if (answer.clusterId !== "" && answer.clusterId !== clusterId) {
        this.#foundForeign(address, answer.clusterId);
        return;
      }
      this.#foreignSince.delete(address);
      reports.received(answer);
      if (answer.removed && answer.clusterId === clusterId) this.onRemoved();
      if (answer.clusterId === clusterId) links.received(answer.self.nodeId, answer.links ?? null);
      for (const known of answer.known) this.#supersedeStale(known);
      // If the advertisement changed while the hello was in flight, it must be resent.
      if (advertised === self.saidAt) this.#toNotify.delete(answer.self.nodeId);
      const direct = book.record(answer.self, answer.incarnation) ? [answer.self] : [];
      const changed = [...direct, ...answer.known.filter((node) => book.record(node))];
      if (changed.some(({ nodeId }) => nodeId !== self.nodeId)) this.onNews();
    } catch (error) {
      this.#missing.failed(address, error);
      logger.debug({ address, err: error }, "no response to a gossip request");
    } finally {
      this.#inFlight.delete(address);
    }
  }

  /**
   * Supersedes an old advertisement of this node that another node still uses, because it was
   * stamped by a clock that was ahead.
   */
  #supersedeStale({ nodeId, address, saidAt }: KnownNode): void {
    const { self, book } = this.#options;
    if (nodeId !== self.nodeId || address === self.address || saidAt < self.saidAt) return;
    // No node accepts such a time, so it need not be superseded.
    if (saidAt > ADVERTISED_AT_MAX) return;
    self.saidAt = saidAt + 1;
    for (const other of book.all()) this.#toNotify.add(other.nodeId);
  }
}

/** Maximum number of nodes in the book that are neither members nor configured. */
export const UNKNOWN_NODES_MAX = 64;
/** Upper limit of an advertisement's time, in ms since 1970. No clock shows a later time. */
export const ADVERTISED_AT_MAX = 8_640_000_000_000_000;
/**
 * How far an advertisement may be ahead of the local clock: a hundred years, because an unset clock
 * shows 1970. This limit advances while `ADVERTISED_AT_MAX` does not, so a node can always
 * supersede an advertisement made in its name.
 */
export const ADVERTISED_AHEAD_MAX_MS: number = 100 * 365 * 24 * 3_600_000;

interface NodeAddress {
  readonly nodeId: string;
  readonly address: string;
}

interface Advertisement extends KnownNode {
  /** Highest incarnation received directly from the node; 0 if none. */
  readonly incarnation: number;
}

/**
 * AddressBook combines three sources: the options, the members in the replicated state, and the
 * addresses that nodes advertise. The newest advertisement wins. Addresses are hints, never
 * consensus data.
 *
 * Any caller can advertise anything, so the book is bounded: of the nodes that are neither members
 * nor configured, it evicts the least recently seen.
 */
export class AddressBook {
  /** Advertisements by node id, the least recently seen first. */
  readonly #advertisements = new Map<string, Advertisement>();
  readonly #configured = new Map<string, string>();
  readonly #wallMs: () => number;
  #members: ReadonlyMap<string, string> = new Map();

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  /** Adds configured addresses. They rank below advertised ones. */
  configured(nodes: Iterable<NodeAddress>): void {
    for (const { nodeId, address } of nodes) {
      if (isAddress(address)) this.#configured.set(nodeId, address);
    }
  }

  /** Replaces the members and their addresses from the replicated state. */
  members(members: Iterable<NodeAddress>): void {
    const entries = Array.from(members, ({ nodeId, address }) => [nodeId, address] as const);
    this.#members = new Map(entries);
    this.#forgetUnknownNodes();
  }

  /**
   * Records an advertisement. The incarnation is known only if it comes directly from the node.
   * Returns whether the node's address has changed.
   */
  record(node: KnownNode, senderIncarnation: number = 0): boolean {
    const { nodeId, address, saidAt } = node;
    const advertisedAtMax = Math.min(
      ADVERTISED_AT_MAX - 1,
      this.#wallMs() + ADVERTISED_AHEAD_MAX_MS,
    );
    if (saidAt === 0 || saidAt > advertisedAtMax || !isAddress(address)) return false;
    const before = this.#advertisements.get(nodeId);
    const incarnation = Math.max(before?.incarnation ?? 0, senderIncarnation);
    if (before !== undefined && before.saidAt >= saidAt) {
      this.#put({ ...before, incarnation });
      return false;
    }
    const hasChanged = this.addressOf(nodeId) !== address;
    this.#put({ ...node, incarnation });
    this.#forgetUnknownNodes();
    return hasChanged;
  }

  /** Whether the node is a member in the replicated state. */
  isMember(nodeId: string): boolean {
    return this.#members.has(nodeId);
  }

  /** Returns the most likely address of a node; undefined if none is known. */
  addressOf(nodeId: string): string | undefined {
    return this.addressesOf(nodeId)[0];
  }

  /** Returns all known addresses of a node, the most likely first. */
  addressesOf(nodeId: string): string[] {
    const advertised = this.#advertisements.get(nodeId)?.address;
    const guesses = [advertised, this.#configured.get(nodeId), this.#members.get(nodeId)];
    return [...new Set(guesses.filter((one) => one !== undefined))].filter(isAddress);
  }

  /** Returns the address that a node has advertised, if any. */
  advertisedAddressOf(nodeId: string): string | undefined {
    return this.#advertisements.get(nodeId)?.address;
  }

  /** Returns the highest incarnation received directly from a node; 0 if none. */
  incarnationOf(nodeId: string): number {
    return this.#advertisements.get(nodeId)?.incarnation ?? 0;
  }

  /** Returns all known nodes, each with one address. */
  all(): KnownNode[] {
    const ids = new Set([
      ...this.#configured.keys(),
      ...this.#members.keys(),
      ...this.#advertisements.keys(),
    ]);
    return [...ids].flatMap((nodeId) => {
      const address = this.addressOf(nodeId);
      const saidAt = this.#advertisements.get(nodeId)?.saidAt ?? 0;
      return address === undefined ? [] : [{ nodeId, address, saidAt }];
    });
  }

  /**
   * Returns the advertisements of the other members, or of all other nodes while no member is
   * known.
   */
  reportedByOthers(selfId: string): KnownNode[] {
    const isMember = (nodeId: string): boolean => {
      return this.#members.size === 0 || this.#members.has(nodeId);
    };
    return [...this.#advertisements.values()].filter(
      ({ nodeId }) => nodeId !== selfId && isMember(nodeId),
    );
  }

  /** Returns all known addresses of all nodes. */
  everywhere(): string[] {
    return this.all().flatMap(({ nodeId }) => this.addressesOf(nodeId));
  }

  #put(node: Advertisement): void {
    this.#advertisements.delete(node.nodeId);
    this.#advertisements.set(node.nodeId, node);
  }

  #forgetUnknownNodes(): void {
    const unknownNodes = [...this.#advertisements.keys()].filter(
      (nodeId) => !this.#members.has(nodeId) && !this.#configured.has(nodeId),
    );
    for (const nodeId of unknownNodes.slice(0, -UNKNOWN_NODES_MAX))
      this.#advertisements.delete(nodeId);
  }
}

/** Whether an address can identify a node. 0.0.0.0 cannot: every node reaches itself there. */
function isAddress(address: string): boolean {
  try {
    return !isUnspecified(parseAddress(address, "address").host);
  } catch {
    return false;
  }
}

/** A member that is not connected. */
interface MissingMember {
  readonly nodeId: string;
  /** All of its known addresses. */
  readonly addresses: readonly string[];
}

/** Returns why a call to an address failed, without naming the address. */
export function reasonOf(error: unknown): string {
  const reason = error instanceof PeerUnreachableError ? (error.cause ?? error) : error;
  return errorMessage(reason);
}

/** A member that is unreachable for this long is logged once, in ms. A restart takes less. */
const WARN_AFTER_MS = 10_000;

/**
 * Logs which members are unreachable and why, such as an expired certificate or a name that does
 * not resolve.
 */
class MissingMembers {
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  /** When each member went missing, and whether that was logged. */
  #missing = new Map<string, { readonly since: number; isReported: boolean }>();
  /** Latest outcome for each address, as text for the warning. */
  #answers = new Map<string, string>();

  constructor({ scheduler, logger }: { readonly scheduler: Scheduler; readonly logger: Logger }) {
    this.#scheduler = scheduler;
    this.#logger = logger;
  }

  /** Records a failed hello. */
  failed(address: string, error: unknown): void {
    this.#answers.set(address, reasonOf(error));
  }

  /**
   * Records an answered hello. If a member at that address is still missing, it sends no frames.
   */
  answered(address: string): void {
    this.#answers.set(address, "it responds to gossip but sends no Raft messages");
  }

  /**
   * Updates the set of missing members, and warns about those that have been missing for too long.
   */
  check(members: readonly MissingMember[]): void {
    const now = this.#scheduler.now();
    const before = this.#missing;
    this.#missing = new Map();
    const answers = new Map<string, string>();
    for (const { nodeId, addresses } of members) {
      const entry = before.get(nodeId) ?? { since: now, isReported: false };
      this.#missing.set(nodeId, entry);
      for (const address of addresses) {
        const answer = this.#answers.get(address);
        if (answer !== undefined) answers.set(address, answer);
      }
      if (entry.isReported || now - entry.since < WARN_AFTER_MS) continue;
      entry.isReported = true;
      const outcomes = addresses.map((address) => [
        address,
        answers.get(address) ?? "no response yet",
      ]);
      const fields = { nodeId, answers: Object.fromEntries(outcomes) };
      this.#logger.warn(fields, "a member is unreachable");
    }
    this.#answers = answers;
  }
}

interface PeersFileOptions {
  readonly file: HintFile;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Minimum time between two writes, in ms. */
const BETWEEN_WRITES_MS = 10_000;
/** A larger file is treated as damaged. */
const BYTES_MAX = 1024 * 1024;
const VERSION = 1;

/**
 * PeersFile stores the members' addresses beside the database, so that a restarted node finds
 * members that are not at their configured addresses. It is only a hint: rarely written, never
 * synced, and safe to lose.
 */
export class PeersFile {
  readonly #options: PeersFileOptions;
  #written = "";
  #writtenAt = -Infinity;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: PeersFileOptions) {
    this.#options = options;
  }

  /**
   * Returns the stored nodes; none if the file belongs to another cluster or is damaged. Damage is
   * logged.
   */
  async read(clusterId: string): Promise<KnownNode[]> {
    const { file, logger } = this.#options;
    try {
      const bytes = await file.read();
      if (bytes === undefined) return [];
      const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
      const found = bytes.length > BYTES_MAX ? null : peersOf(JSON.parse(text));
      if (found === null) throw new Error(`expected addresses of nodes, got ${bytes.length} bytes`);
      this.#written = text;
      return found.clusterId === clusterId ? found.nodes : [];
    } catch (error) {
      logger.warn({ err: error }, "cannot read the PEERS file; ignoring it");
      return [];
    }
  }

  /** Stores the members' addresses, unless the file was written recently. */
  keep(clusterId: string, nodes: readonly KnownNode[]): void {
    if (this.#options.scheduler.now() - this.#writtenAt >= BETWEEN_WRITES_MS) {
      this.#write(clusterId, nodes);
    }
  }

  /** Writes any last change and waits for the write. */
  async close(clusterId: string, nodes: readonly KnownNode[]): Promise<void> {
    this.#write(clusterId, nodes);
    await this.#writing;
  }

  #write(clusterId: string, nodes: readonly KnownNode[]): void {
    const sorted = nodes.toSorted((one, other) => (one.nodeId < other.nodeId ? -1 : 1));
    const entries = sorted.map(({ nodeId, address, saidAt }) => ({ nodeId, address, saidAt }));
    const text = `${JSON.stringify({ version: VERSION, clusterId, nodes: entries }, null, 2)}\n`;
    if (text === this.#written) return;
    const { file, logger, scheduler } = this.#options;
    this.#written = text;
    this.#writtenAt = scheduler.now();
    this.#writing = this.#writing
      .then(() => file.write(new TextEncoder().encode(text)))
      .catch((error: unknown) => {
        logger.warn({ err: error }, "failed to write the PEERS file");
      });
  }
}

function peersOf(value: unknown): { clusterId: string; nodes: KnownNode[] } | null {
  const { version, clusterId, nodes } = fieldsOf(value);
  if (version !== VERSION || typeof clusterId !== "string" || !Array.isArray(nodes)) return null;
  const found = nodes.map((node: unknown) => {
    const { nodeId, address, saidAt } = fieldsOf(node);
    if (typeof nodeId !== "string" || typeof address !== "string") return null;
    if (nameProblem(nodeId) !== null) return null;
    return Number.isSafeInteger(saidAt) && Number(saidAt) >= 0
      ? { nodeId, address, saidAt: Number(saidAt) }
      : null;
  });
  return found.includes(null) ? null : { clusterId, nodes: found.filter((one) => one !== null) };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? { ...value } : {};
}
