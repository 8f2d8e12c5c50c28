/**
 * Greeter keeps asking where the nodes are that cannot be reached, and tells them where this one is: at the addresses that are known of
 * them, and through any other that answers. All nodes may have moved at once. Hellos also carry the reports of link-watch.ts.
 */
import { setMaxListeners } from "node:events";
import { PeerUnreachableError } from "../errors/index.ts";
import { nameProblem } from "../model/names.ts";
import type { HintFile } from "../storage/table/key-value-store.ts";
import { isUnspecified, parseAddress } from "../transport/address.ts";
import type { Transport } from "../transport/transport.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler, TimerHandle } from "../util/scheduler.ts";
import type { LinkWatch } from "./link-watch.ts";
import { decodeHelloAnswer, encodeHello, type KnownNode, METHODS } from "./messages.ts";

/** What this node says of itself. It says it anew when others go by something that it said before. */
export interface SelfStatement extends KnownNode {
  address: string;
  saidAt: number;
}

/** What it stands on. */
interface GossipOptions {
  readonly transport: Transport;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly self: SelfStatement;
  readonly book: AddressBook;
  readonly links: LinkWatch;
  /** Addresses where somebody of the cluster may be. */
  readonly elsewhere: () => readonly string[];
  /** Of this node's directory. */
  readonly identity: () => { readonly clusterId: string; readonly incarnation: number };
}

/** Pause between two rounds, in ms. */
const ROUND_MS = 1000;

/** Hellos of one node. */
export class Gossip {
  readonly #options: GossipOptions;
  readonly #up = new Set<string>();
  readonly #asking = new Set<string>();
  /** Nodes that may be connected here and still go by an old address of this one. */
  #untold = new Set<string>();
  readonly #missing: MissingMembers;
  readonly #stopping = new AbortController();
  #timer: TimerHandle | null = null;
  /** Called when an address has changed, and once in each round. */
  onNews: () => void = () => {};
  /** Called when somebody says that this node was removed. */
  onRemoved: () => void = () => {};

  constructor(options: GossipOptions) {
    this.#options = options;
    this.#missing = new MissingMembers(options);
    // Each hello under way has one; how many there are is bounded by the address book.
    setMaxListeners(0, this.#stopping.signal);
  }

  start(): void {
    this.#round();
  }

  stop(): void {
    this.#stopping.abort(new Error("the node closes"));
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }

  /** A node is connected, or is not any more. */
  isUp(nodeId: string, up: boolean): void {
    if (!up) {
      this.#up.delete(nodeId);
      return;
    }
    this.#up.add(nodeId);
    this.#untold.add(nodeId);
    const address = this.#options.book.addressOf(nodeId);
    if (this.#timer !== null && address !== undefined) void this.#ask(address);
  }

  /** Nobody else is connected any more: nobody tells when those go who are no peers. */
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
    for (const other of book.all()) this.#untold.add(other.nodeId);
  }

  /** Asks all nodes, also those that are connected. */
  askAll(): void {
    for (const { nodeId } of this.#others()) this.#askNode(nodeId);
  }

  #round(): void {
    const others = this.#others();
    const missing = others.filter(({ nodeId }) => !this.#up.has(nodeId));
    const untold = others.filter(({ nodeId }) => this.#untold.has(nodeId));
    // Without those that the book has forgotten.
    this.#untold = new Set(untold.map(({ nodeId }) => nodeId));
    for (const nodeId of this.#untold) this.#askNode(nodeId);
    const { elsewhere, scheduler, book, links } = this.#options;
    links.check();
    const members = missing.filter(({ nodeId }) => book.isMember(nodeId));
    this.#missing.look(
      members.map(({ nodeId }) => ({ nodeId, addresses: book.addressesOf(nodeId) })),
    );
    if (missing.length > 0 || this.#up.size === 0) {
      // Those that are connected may have heard where the missing ones are now.
      this.askAll();
      for (const address of elsewhere()) this.#maybeAsk(address);
    } else if (links.isAnyDown) {
      this.askAll();
    }
    this.#timer = scheduler.setTimeout(() => {
      this.onNews();
      this.#round();
    }, ROUND_MS);
  }

  #others(): readonly KnownNode[] {
    const { book, self } = this.#options;
    return book.all().filter(({ nodeId }) => nodeId !== self.nodeId);
  }

  /** Wherever it may be: its own word, the state's and the configuration's may differ. */
  #askNode(nodeId: string): void {
    for (const address of this.#options.book.addressesOf(nodeId)) this.#maybeAsk(address);
  }

  #maybeAsk(address: string): void {
    const isSelf = address === this.#options.self.address;
    if (!isSelf && !this.#asking.has(address)) void this.#ask(address);
  }

  async #ask(address: string): Promise<void> {
    const { transport, self, book, links, logger } = this.#options;
    this.#asking.add(address);
    try {
      const { clusterId, incarnation } = this.#options.identity();
      const said = self.saidAt;
      const payload = encodeHello({
        self,
        incarnation,
        founding: "nothing",
        links: links.report(),
      });
      const call = { payload, timeoutMs: ROUND_MS, abortSignal: this.#stopping.signal };
      const answer = decodeHelloAnswer(await transport.call({ address }, METHODS.hello, call));
      this.#missing.answered(address);
      // Another cluster has that address now; its nodes may have the names of members of this one.
      if (answer.clusterId !== "" && answer.clusterId !== clusterId) return;
      if (answer.removed && answer.clusterId === clusterId) this.onRemoved();
      if (answer.clusterId === clusterId) links.received(answer.self.nodeId, answer.links ?? null);
      for (const known of answer.known) this.#correct(known);
      // Not when it was told what holds no more by now.
      if (said === self.saidAt) this.#untold.delete(answer.self.nodeId);
      const ownVote = book.heard(answer.self, answer.incarnation) ? [answer.self] : [];
      const news = [...ownVote, ...answer.known.filter((node) => book.heard(node))];
      if (news.some(({ nodeId }) => nodeId !== self.nodeId)) this.onNews();
    } catch (error) {
      this.#missing.failed(address, error);
      logger.debug({ address, err: error }, "a node did not answer a hello");
    } finally {
      this.#asking.delete(address);
    }
  }

  /** Somebody goes by an older word of this node, which its clock was ahead for: it says the new one as a newer one. */
  #correct({ nodeId, address, saidAt }: KnownNode): void {
    const { self, book } = this.#options;
    if (nodeId !== self.nodeId || address === self.address || saidAt < self.saidAt) return;
    // Nobody believes that, so it need not be topped.
    if (saidAt > SAID_AT_MAX) return;
    self.saidAt = saidAt + 1;
    for (const other of book.all()) this.#untold.add(other.nodeId);
  }
}

// AddressBook knows where other nodes are: by configuration, by the members as the state has them, and by what nodes say of
// themselves. The newest self-statement wins; addresses are hints, and never consensus data.
//
// Whoever reaches this node can say anything of itself, so it is bounded: of nodes that are neither members nor configured those
// are forgotten that were heard of longest ago.

/** Nodes that are known by hearsay alone, at most. */
export const UNKNOWN_NODES_MAX = 64;
/** Nobody says anything after this, in ms since 1970: no clock shows it. */
export const SAID_AT_MAX = 8_640_000_000_000_000;
/**
 * Nor so far ahead of the clock here, a hundred years: a clock that was never set shows 1970. What is said in a node's own name can
 * always be topped, because this end moves on and the last one does not.
 */
export const SAID_AHEAD_MAX_MS: number = 100 * 365 * 24 * 3_600_000;

interface Place {
  readonly nodeId: string;
  readonly address: string;
}

interface Said extends KnownNode {
  /** The highest that the node itself has spoken to this one with; 0 when it has not. */
  readonly incarnation: number;
}

/** Addresses by node id. */
export class AddressBook {
  /** What nodes have said of themselves; who was heard of longest ago comes first. */
  readonly #said = new Map<string, Said>();
  readonly #configured = new Map<string, string>();
  readonly #wallMs: () => number;
  #members: ReadonlyMap<string, string> = new Map();

  constructor(wallMs: () => number) {
    this.#wallMs = wallMs;
  }

  /** What was configured: believed only when nothing newer is known. */
  configured(nodes: Iterable<Place>): void {
    for (const { nodeId, address } of nodes) {
      if (isAddress(address)) this.#configured.set(nodeId, address);
    }
  }

  /** Where the members were when they said so last, as the state has it, in place of the members before. */
  members(members: Iterable<Place>): void {
    const places = Array.from(members, ({ nodeId, address }) => [nodeId, address] as const);
    this.#members = new Map(places);
    this.#forgetUnknownNodes();
  }

  /**
   * What somebody has heard a node say; the incarnation is known only of one that speaks itself. Returns whether an address is news.
   */
  heard(node: KnownNode, spokenAs: number = 0): boolean {
    const { nodeId, address, saidAt } = node;
    const saidAtMax = Math.min(SAID_AT_MAX - 1, this.#wallMs() + SAID_AHEAD_MAX_MS);
    if (saidAt === 0 || saidAt > saidAtMax || !isAddress(address)) return false;
    const before = this.#said.get(nodeId);
    const incarnation = Math.max(before?.incarnation ?? 0, spokenAs);
    if (before !== undefined && before.saidAt >= saidAt) {
      this.#put({ ...before, incarnation });
      return false;
    }
    const isNews = this.addressOf(nodeId) !== address;
    this.#put({ ...node, incarnation });
    this.#forgetUnknownNodes();
    return isNews;
  }

  /** Whether the state has it as a member. */
  isMember(nodeId: string): boolean {
    return this.#members.has(nodeId);
  }

  /** Where a node is; undefined when nobody has said. */
  addressOf(nodeId: string): string | undefined {
    return this.addressesOf(nodeId)[0];
  }

  /** Wherever a node may be, the best guess first. */
  addressesOf(nodeId: string): string[] {
    const said = this.#said.get(nodeId)?.address;
    const guesses = [said, this.#configured.get(nodeId), this.#members.get(nodeId)];
    return [...new Set(guesses.filter((one) => one !== undefined))].filter(isAddress);
  }

  /** Where a node has said that it is; undefined when it has not. */
  saidAddressOf(nodeId: string): string | undefined {
    return this.#said.get(nodeId)?.address;
  }

  /** The highest incarnation that a node itself has spoken with; 0 when it has not. */
  incarnationOf(nodeId: string): number {
    return this.#said.get(nodeId)?.incarnation ?? 0;
  }

  /** Everything known: one address for each node. */
  all(): KnownNode[] {
    const ids = new Set([
      ...this.#configured.keys(),
      ...this.#members.keys(),
      ...this.#said.keys(),
    ]);
    return [...ids].flatMap((nodeId) => {
      const address = this.addressOf(nodeId);
      const saidAt = this.#said.get(nodeId)?.saidAt ?? 0;
      return address === undefined ? [] : [{ nodeId, address, saidAt }];
    });
  }

  /** Where the members but this node itself have said that they are; anybody while no member is known. */
  saidByOthers(selfId: string): KnownNode[] {
    const isMember = (nodeId: string): boolean => {
      return this.#members.size === 0 || this.#members.has(nodeId);
    };
    return [...this.#said.values()].filter(({ nodeId }) => nodeId !== selfId && isMember(nodeId));
  }

  /** Wherever any node may be. */
  everywhere(): string[] {
    return this.all().flatMap(({ nodeId }) => this.addressesOf(nodeId));
  }

  #put(node: Said): void {
    this.#said.delete(node.nodeId);
    this.#said.set(node.nodeId, node);
  }

  #forgetUnknownNodes(): void {
    const unknownNodes = [...this.#said.keys()].filter(
      (nodeId) => !this.#members.has(nodeId) && !this.#configured.has(nodeId),
    );
    for (const nodeId of unknownNodes.slice(0, -UNKNOWN_NODES_MAX)) this.#said.delete(nodeId);
  }
}

/** Whether a node may be there: at 0.0.0.0 everybody finds himself. */
function isAddress(address: string): boolean {
  try {
    return !isUnspecified(parseAddress(address, "address").host);
  } catch {
    return false;
  }
}

// MissingMembers says which members cannot be reached, and why not: a certificate that has expired, a name that nobody finds.

/** A member that is not connected. */
interface MissingMember {
  readonly nodeId: string;
  /** Wherever it may be. */
  readonly addresses: readonly string[];
}

/** Why an address was asked in vain, without its name. */
export function reasonOf(error: unknown): string {
  const reason = error instanceof PeerUnreachableError ? (error.cause ?? error) : error;
  return reason instanceof Error ? reason.message : String(reason);
}

/** Whoever is away for longer is told of, once; a restart is shorter. In ms. */
const TELL_AFTER_MS = 10_000;

/** The members that one node misses. */
class MissingMembers {
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  /** Since when, and whether it was told. */
  #missing = new Map<string, { readonly since: number; isTold: boolean }>();
  /** What came of asking an address last, in words. */
  #answers = new Map<string, string>();

  constructor({ scheduler, logger }: { readonly scheduler: Scheduler; readonly logger: Logger }) {
    this.#scheduler = scheduler;
    this.#logger = logger;
  }

  /** An address was asked, in vain. */
  failed(address: string, error: unknown): void {
    this.#answers.set(address, reasonOf(error));
  }

  /** An address has answered: whoever is missing there does not send. */
  answered(address: string): void {
    this.#answers.set(address, "it answers, and sends nothing");
  }

  /** All who are missing now. */
  look(members: readonly MissingMember[]): void {
    const now = this.#scheduler.now();
    const before = this.#missing;
    this.#missing = new Map();
    const answers = new Map<string, string>();
    for (const { nodeId, addresses } of members) {
      const entry = before.get(nodeId) ?? { since: now, isTold: false };
      this.#missing.set(nodeId, entry);
      for (const address of addresses) {
        const answer = this.#answers.get(address);
        if (answer !== undefined) answers.set(address, answer);
      }
      if (entry.isTold || now - entry.since < TELL_AFTER_MS) continue;
      entry.isTold = true;
      const told = addresses.map((address) => [address, answers.get(address) ?? "no answer yet"]);
      const fields = { nodeId, answers: Object.fromEntries(told) };
      this.#logger.warn(fields, "a member has not been reached for a while");
    }
    this.#answers = answers;
  }
}

// PeersFile keeps the addresses of the members beside the database, so that a node that is started again finds them although they are
// not where its configuration says. It is a hint: seldom written, never synced, and without it nothing is wrong.

/** What it stands on. */
interface PeersFileOptions {
  readonly file: HintFile;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Time between two writings at least, in ms. */
const BETWEEN_WRITES_MS = 10_000;
/** What is longer is no file of ours. */
const BYTES_MAX = 1024 * 1024;
const VERSION = 1;

/** The file of one node. */
export class PeersFile {
  readonly #options: PeersFileOptions;
  #written = "";
  #writtenAt = -Infinity;
  #writing: Promise<void> = Promise.resolve();

  constructor(options: PeersFileOptions) {
    this.#options = options;
  }

  /** The nodes that it names; none when it is of another cluster, or damaged, which is warned of. */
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
      logger.warn({ err: error }, "the file PEERS cannot be read and is ignored");
      return [];
    }
  }

  /** Remembers where the members are; not at once when it has just been written. */
  keep(clusterId: string, nodes: readonly KnownNode[]): void {
    if (this.#options.scheduler.now() - this.#writtenAt >= BETWEEN_WRITES_MS) {
      this.#write(clusterId, nodes);
    }
  }

  /** Writes what is new, for the last time. */
  async close(clusterId: string, nodes: readonly KnownNode[]): Promise<void> {
    this.#write(clusterId, nodes);
    await this.#writing;
  }

  #write(clusterId: string, nodes: readonly KnownNode[]): void {
    const sorted = nodes.toSorted((one, other) => (one.nodeId < other.nodeId ? -1 : 1));
    const places = sorted.map(({ nodeId, address, saidAt }) => ({ nodeId, address, saidAt }));
    const text = `${JSON.stringify({ version: VERSION, clusterId, nodes: places }, null, 2)}\n`;
    if (text === this.#written) return;
    const { file, logger, scheduler } = this.#options;
    this.#written = text;
    this.#writtenAt = scheduler.now();
    this.#writing = this.#writing
      .then(() => file.write(new TextEncoder().encode(text)))
      .catch((error: unknown) => {
        logger.warn({ err: error }, "the file PEERS was not written");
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
