/**
 * MdnsDiscovery finds nodes of the same network by multicast DNS (RFC 6762, RFC 6763), and
 * announces this node as an instance of the service `_raftwork._tcp.local`. avahi-browse and
 * Bonjour browsers show it too.
 *
 * Answers grow linearly with the number of nodes: queries back off and carry the known answers, and
 * a node answers at most once a second, to all. Packets are untrusted: only well-formed addresses
 * are accepted, and their number is limited.
 *
 * Nodes of all releases query the PTR record of the service and read only the TXT record, so those
 * two must stay as they are.
 */
import { createHash } from "node:crypto";
import { isIP } from "node:net";
import { networkInterfaces } from "node:os";
import type { MulticastDNS, Options, QueryPacket, ResponsePacket } from "multicast-dns";
import { isLoopback, parseAddress } from "../../replication/transport/base/address.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/system/scheduler.ts";
import { type Candidate, CandidateList, type DiscoveringNode, type Discovery } from "./source.ts";

/** Checked options of an MdnsDiscovery. */
export interface MdnsDiscoveryOptions {
  /** Nodes that announce another cluster name are ignored. */
  readonly cluster: string;
  /** Name of the service, without underscore. */
  readonly service: string;
  /** IPv4 addresses of the interfaces to use; empty for all. */
  readonly interfaces: readonly string[];
  /** UDP port; 5353 except in tests. */
  readonly port: number;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

type OpenSocket = (options: Options) => MulticastDNS;

/** The fields of a resource record that are used. */
interface DnsRecord {
  readonly name: string;
  readonly type: string;
  readonly ttl?: number | undefined;
  readonly flush?: boolean | undefined;
  readonly data?: unknown;
}

interface Found extends Candidate {
  /** Name of the service instance. */
  readonly instance: string;
  readonly expiresAt: number;
  /** Time of the next query that refreshes the record. */
  refreshAt: number;
}

/** Interval of the timer that sends queries and announcements, in ms. */
const TICK_MS = 1000;
/** Interval between checks of the network interfaces, in ms. */
const INTERFACE_CHECK_MS = 5000;
/** The pause between queries doubles from one tick up to this, in ms (RFC 6762, 5.2). */
const QUERY_PAUSE_MAX_MS = 3_600_000;
/** Lifetime of a record, in s. */
const TTL_S = 120;
/** A record is queried again at 80, 85, 90 and 95 % of its lifetime (5.2). */
const REFRESH_AFTER_MS = 0.8 * TTL_S * 1000;
const REFRESH_RETRY_MS = 0.05 * TTL_S * 1000;
/** Minimum time between two answers, in ms (6). */
const ANSWER_INTERVAL_MS = 1000;
/** Number of unsolicited answers after a start or a change of network (8.3). */
const ANNOUNCEMENTS = 2;
/** Space for known answers in a query, so that it fits into one Ethernet frame. */
const KNOWN_ANSWERS_BYTES_MAX = 1300;
const FOUND_MAX = 256;
/** Browsers query this name to list all service types (RFC 6763, 9). */
const SERVICE_TYPES = "_services._dns-sd._udp.local";

/** Finds nodes by multicast. */
export class MdnsDiscovery implements Discovery {
  readonly #options: MdnsDiscoveryOptions;
  readonly #load: () => Promise<OpenSocket>;
  readonly #type: string;
  readonly #list = new CandidateList();
  readonly #found = new Map<string, Found>();
  /** Sockets by the IPv4 address of their interface. */
  readonly #sockets = new Map<string, MulticastDNS>();
  /** Interfaces whose failure was logged as a warning. */
  readonly #failed = new Set<string>();
  #openSocket: OpenSocket | null = null;
  #self: DiscoveringNode = { nodeId: "", address: "" };
  /** This node's records, and the address that they were made for. */
  #own: { readonly address: string; readonly records: readonly DnsRecord[] } | null = null;
  #tickTimer: TimerHandle | null = null;
  #answerTimer: TimerHandle | null = null;
  #checkInterfacesAt = 0;
  #queryAt = Number.POSITIVE_INFINITY;
  #queryPauseMs = TICK_MS;
  #answeredAt = Number.NEGATIVE_INFINITY;
  #announcementsLeft = 0;
  #isStopped = false;

  constructor(options: MdnsDiscoveryOptions, load: () => Promise<OpenSocket> = loadLibrary) {
    this.#options = options;
    this.#load = load;
    this.#type = `_${options.service}._tcp.local`;
  }

  async start(self: DiscoveringNode): Promise<void> {
    this.#openSocket = await this.#load();
    this.#self = self;
    if (!this.#isStopped) this.#tick();
  }

  peers(): readonly Candidate[] {
    return this.#list.candidates;
  }

  subscribe(changed: () => void): () => void {
    return this.#list.subscribe(changed);
  }

  /** Sends a goodbye, so that other nodes forget this one at once. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const timer of [this.#tickTimer, this.#answerTimer]) {
      if (timer !== null) this.#options.scheduler.clearTimeout(timer);
    }
    const sockets = [...this.#sockets.values()];
    this.#sockets.clear();
    await Promise.all(
      sockets.map(
        (socket) =>
          new Promise<void>((resolve) => {
            // If the socket were destroyed in the same turn, the packet would be lost.
            socket.respond({ answers: this.#goodbye() }, () => {
              socket.destroy(resolve);
            });
          }),
      ),
    );
  }

  #tick(): void {
    this.#scheduleTick(TICK_MS);
    this.#guard(() => {
      const now = this.#options.scheduler.now();
      const hasMoved = this.#own?.address !== this.#self.address;
      if (hasMoved || now >= this.#checkInterfacesAt) {
        this.#checkInterfacesAt = now + INTERFACE_CHECK_MS;
        this.#updateSockets();
      }
      if (hasMoved) this.#replaceRecords();
      this.#expire(now);
      this.#maybeQuery(now);
      if (this.#announcementsLeft > 0) this.#scheduleAnswer();
    });
  }

  #scheduleTick(delayMs: number): void {
    const { scheduler } = this.#options;
    if (this.#tickTimer !== null) scheduler.clearTimeout(this.#tickTimer);
    this.#tickTimer = scheduler.setTimeout(() => {
      this.#tick();
    }, delayMs);
  }

  /** Queries and announces as after a start. */
  #restart(): void {
    this.#queryAt = 0;
    this.#queryPauseMs = TICK_MS;
    this.#announcementsLeft = ANNOUNCEMENTS;
  }

  /** Runs the callback of a timer or socket, where an error would end the process. */
  #guard(callback: () => void): void {
    if (this.#isStopped) return;
    try {
      callback();
    } catch (error) {
      this.#options.logger.warn({ err: error }, "multicast DNS discovery failed; retrying");
    }
  }

  /**
   * Keeps one socket for each interface: a single socket sends on only one of them, and misses an
   * interface that comes back.
   */
  #updateSockets(): void {
    const { interfaces, port } = this.#options;
    const present = interfaces.length > 0 ? interfaces : ownAddresses();
    for (const [address, socket] of this.#sockets) {
      if (present.includes(address)) continue;
      this.#sockets.delete(address);
      socket.destroy();
    }
    for (const address of present) {
      if (this.#sockets.has(address) || this.#openSocket === null) continue;
      // A socket that is bound to the interface's address receives no multicast on Linux.
      const socket = this.#openSocket({ interface: address, bind: "0.0.0.0", port });
      this.#sockets.set(address, socket);
      this.#listen(socket, address);
    }
  }

  #listen(socket: MulticastDNS, address: string): void {
    const { logger } = this.#options;
    const report = (error: Error): void => {
      const level = this.#failed.has(address) ? "debug" : "warn";
      this.#failed.add(address);
      logger[level]({ interface: address, err: error }, "no multicast DNS on this interface");
    };
    socket.on("error", (error) => {
      if (this.#sockets.get(address) !== socket) return;
      this.#sockets.delete(address);
      socket.destroy();
      report(error);
    });
    socket.on("warning", (error: NodeJS.ErrnoException) => {
      if (error.syscall === "addMembership") report(error);
      else logger.debug({ interface: address, err: error }, "multicast DNS");
    });
    // The socket has joined the multicast group.
    socket.on("networkInterface", () => {
      if (this.#isStopped) return;
      this.#failed.delete(address);
      this.#restart();
      this.#scheduleTick(0);
    });
    socket.on("query", (packet) => {
      this.#guard(() => this.#handleQuery(packet));
    });
    socket.on("response", (packet) => {
      this.#guard(() => this.#handleResponse(packet));
    });
  }

  #replaceRecords(): void {
    if (this.#own !== null) {
      this.#respond(this.#goodbye());
      this.#restart();
    }
    const records = recordsOf(this.#self, this.#options.cluster, this.#type);
    this.#own = { address: this.#self.address, records };
  }

  /** This node's records, and the service type, which all nodes share. */
  #answers(): DnsRecord[] {
    const serviceType = { name: SERVICE_TYPES, type: "PTR", ttl: TTL_S, data: this.#type };
    return [...(this.#own?.records ?? []), serviceType];
  }

  #goodbye(): never[] {
    return (this.#own?.records ?? []).map((record) => ({ ...record, ttl: 0 })) as never[];
  }

  #respond(answers: readonly DnsRecord[]): void {
    for (const socket of this.#sockets.values()) {
      socket.respond({ answers: answers as never[] }, () => {});
    }
  }

  #maybeQuery(now: number): void {
    const stale = [...this.#found.values()].filter(({ refreshAt }) => refreshAt <= now);
    for (const found of stale) found.refreshAt = now + REFRESH_RETRY_MS;
    if (now >= this.#queryAt) {
      this.#queryAt = now + this.#queryPauseMs;
      this.#queryPauseMs = Math.min(2 * this.#queryPauseMs, QUERY_PAUSE_MAX_MS);
    } else if (stale.length === 0) return;
    const answers = this.#knownAnswers(now) as never[];
    for (const socket of this.#sockets.values()) {
      socket.query({ questions: [{ name: this.#type, type: "PTR" }], answers }, () => {});
    }
  }

  /** Records with at least half of their lifetime left: their nodes need not answer (7.1). */
  #knownAnswers(now: number): DnsRecord[] {
    const known: DnsRecord[] = [];
    let bytes = 0;
    for (const { instance, expiresAt } of this.#found.values()) {
      const ttl = Math.floor((expiresAt - now) / 1000);
      if (ttl < TTL_S / 2) continue;
      // A name takes 2 bytes more than its text, and the fixed fields take 10.
      bytes += Buffer.byteLength(this.#type + instance) + 14;
      if (bytes > KNOWN_ANSWERS_BYTES_MAX) break;
      known.push({ name: this.#type, type: "PTR", ttl, data: instance });
    }
    return known;
  }

  #handleQuery({ questions = [], answers = [] }: QueryPacket): void {
    const isAsked = (own: DnsRecord): boolean =>
      questions.some(
        ({ name, type }) => isSameName(name, own.name) && [own.type, "ANY"].includes(type),
      );
    // The data of the other record types follow from their names.
    const isKnown = (own: DnsRecord): boolean =>
      (answers as DnsRecord[]).some(
        ({ name, type, ttl = 0, data }) =>
          type === own.type &&
          ttl >= TTL_S / 2 &&
          isSameName(name, own.name) &&
          (type !== "PTR" || isSameName(String(data), String(own.data))),
      );
    if (this.#answers().some((own) => isAsked(own) && !isKnown(own))) this.#scheduleAnswer();
  }

  /**
   * One answer serves all queries that arrive before it is sent. It waits 20 to 120 ms, so that
   * nodes do not all send at once (6).
   */
  #scheduleAnswer(): void {
    if (this.#answerTimer !== null) return;
    const { scheduler } = this.#options;
    const allowedInMs = this.#answeredAt + ANSWER_INTERVAL_MS - scheduler.now();
    const spreadMs = 20 + (createHash("sha256").update(this.#self.address).digest()[0] ?? 0) / 2.55;
    this.#answerTimer = scheduler.setTimeout(
      () => {
        this.#answerTimer = null;
        this.#answeredAt = scheduler.now();
        this.#announcementsLeft = Math.max(0, this.#announcementsLeft - 1);
        this.#guard(() => this.#respond(this.#answers()));
      },
      Math.max(spreadMs, allowedInMs),
    );
  }

  #handleResponse({ answers = [], additionals = [] }: ResponsePacket): void {
    const { cluster, scheduler } = this.#options;
    const suffix = `.${this.#type}`.toLowerCase();
    for (const { name, type, ttl, data } of [...answers, ...additionals] as DnsRecord[]) {
      if (type !== "TXT" || !name.toLowerCase().endsWith(suffix)) continue;
      const text = textOf(data);
      const [nodeId, address] = [text.get("node") ?? "", text.get("address") ?? ""];
      if (text.get("cluster") !== cluster || nodeId === "" || !isAddress(address)) continue;
      // A node on loopback needs no secret, so it must not join the cluster of another machine.
      if (isLocal(this.#self.address) && !isLocal(address)) continue;
      if (ttl === 0) {
        // The goodbye for an old address may arrive after the announcement of the new one.
        if (this.#found.get(nodeId)?.address === address) this.#found.delete(nodeId);
      } else if (this.#found.has(nodeId) || this.#found.size < FOUND_MAX) {
        const now = scheduler.now();
        const times = { expiresAt: now + TTL_S * 1000, refreshAt: now + REFRESH_AFTER_MS };
        this.#found.set(nodeId, { nodeId, address, instance: name, ...times });
      }
    }
    this.#publish();
  }

  #expire(now: number): void {
    const { size } = this.#found;
    for (const [nodeId, { expiresAt }] of this.#found) {
      if (expiresAt <= now) this.#found.delete(nodeId);
    }
    if (this.#found.size < size) this.#publish();
  }

  #publish(): void {
    this.#list.set([...this.#found.values()].map(({ nodeId, address }) => ({ nodeId, address })));
  }
}

function isLocal(address: string): boolean {
  return isLoopback(parseAddress(address, "address").host);
}

async function loadLibrary(): Promise<OpenSocket> {
  return (await import("multicast-dns")).default;
}

/**
 * The records of a node. Their names are not probed (RFC 6762, 8.1), so they contain a hash of the
 * data: a machine or a node of another cluster may be called like this node.
 */
function recordsOf(
  { nodeId, address }: DiscoveringNode,
  cluster: string,
  type: string,
): DnsRecord[] {
  const { host, port } = parseAddress(address, "address");
  const text = [`cluster=${cluster}`, `node=${nodeId}`, `address=${address}`];
  const hash = createHash("sha256").update(JSON.stringify(text)).digest("hex").slice(0, 12);
  // A label has at most 63 bytes; the whole node id is in the TXT record.
  const name = `${nodeId.replaceAll(/[^A-Za-z0-9-]+/g, "-").slice(0, 50)}-${hash}.${type}`;
  const family = isIP(host);
  const target = family === 0 ? host : `raftwork-${hash}.local`;
  const unique = { ttl: TTL_S, flush: true };
  const hostRecord = { name: target, type: family === 4 ? "A" : "AAAA", ...unique, data: host };
  return [
    { name: type, type: "PTR", ttl: TTL_S, data: name },
    { name, type: "SRV", ...unique, data: { port, target, priority: 0, weight: 0 } },
    { name, type: "TXT", ...unique, data: text },
    ...(family === 0 ? [] : [hostRecord]),
  ];
}

/** One IPv4 address of each interface. */
function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((addresses) => {
    const found = addresses?.find(({ family }) => family === "IPv4");
    return found === undefined ? [] : [found.address];
  });
}

function isSameName(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase();
}

function isAddress(address: string): boolean {
  try {
    parseAddress(address, "address");
    return true;
  } catch {
    return false;
  }
}

/** The `key=value` pairs of a TXT record. */
function textOf(data: unknown): Map<string, string> {
  const parts = Array.isArray(data) ? data : [data];
  return new Map(
    parts.map((part) => {
      const text = Buffer.isBuffer(part) ? part.toString("utf8") : String(part);
      const at = text.indexOf("=");
      return [text.slice(0, at), text.slice(at + 1)];
    }),
  );
}
