/**
 * MdnsDiscovery finds nodes of the same network by multicast DNS (RFC 6762, RFC 6763), and is found by them: each node answers for
 * the service `_raftwork._tcp.local`. avahi-browse and Bonjour browsers show them, too.
 *
 * What comes in packets are words of strangers: only well-formed addresses are taken, and so many at most.
 */
import { isIPv4 } from "node:net";
import { networkInterfaces } from "node:os";
import type { MulticastDNS, Options, ResponsePacket } from "multicast-dns";
import { parseAddress } from "../../transport/address.ts";
import type { Logger } from "../../util/logger.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";
import { type Candidate, CandidateList, type DiscoveringNode, type Discovery } from "./source.ts";

/** Checked options of an MdnsDiscovery. */
export interface MdnsDiscoveryOptions {
  /** Nodes that say another name are passed over. */
  readonly cluster: string;
  /** Name of the service, without underscore. */
  readonly service: string;
  /** IPv4 addresses of the interfaces to look at; empty for all. */
  readonly interfaces: readonly string[];
  /** UDP port; 5353 but in tests. */
  readonly port: number;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** A record of an answer, as far as it is looked at. */
interface Answer {
  readonly name: string;
  readonly type: string;
  readonly ttl?: number | undefined;
  readonly data?: unknown;
}

interface Found extends Candidate {
  readonly heardAt: number;
}

/** Pauses between questions, in ms: short at first, because nodes start together. */
const ASK_AGAIN_MS: readonly number[] = [250, 500, 1000, 2000, 5000];
/** How long others may remember an answer, in s; and how long this node does. */
const TTL_S = 120;
/** Nodes that are remembered, at most. */
const FOUND_MAX = 256;

/** Nodes by multicast. */
export class MdnsDiscovery implements Discovery {
  readonly #options: MdnsDiscoveryOptions;
  readonly #list = new CandidateList();
  readonly #found = new Map<string, Found>();
  /** Sockets by the IPv4 address of their interface. */
  readonly #sockets = new Map<string, MulticastDNS>();
  #make: ((options: Options) => MulticastDNS) | null = null;
  #self: DiscoveringNode | null = null;
  #timer: TimerHandle | null = null;
  #asked = 0;

  constructor(options: MdnsDiscoveryOptions) {
    this.#options = options;
  }

  async start(self: DiscoveringNode): Promise<void> {
    const { default: make } = await import("multicast-dns");
    this.#make = make;
    this.#self = self;
    this.#ask();
  }

  peers(): readonly Candidate[] {
    return this.#list.candidates;
  }

  subscribe(changed: () => void): () => void {
    return this.#list.subscribe(changed);
  }

  /** Says goodbye, so that others forget this node at once. */
  async stop(): Promise<void> {
    if (this.#timer !== null) this.#options.scheduler.clearTimeout(this.#timer);
    const sockets = [...this.#sockets.values()];
    this.#sockets.clear();
    await Promise.all(
      sockets.map(
        (socket) =>
          new Promise<void>((resolve) => {
            // Destroyed in the same turn, the packet would be lost.
            socket.respond({ answers: this.#answers(0) }, () => {
              socket.destroy(resolve);
            });
          }),
      ),
    );
  }

  get #type(): string {
    return `_${this.#options.service}._tcp.local`;
  }

  #ask(): void {
    const { scheduler } = this.#options;
    this.#guard(() => {
      this.#open();
      for (const socket of this.#sockets.values()) {
        socket.query([{ name: this.#type, type: "PTR" }], () => {});
      }
      this.#forgetSilent();
    });
    const pause = ASK_AGAIN_MS[Math.min(this.#asked, ASK_AGAIN_MS.length - 1)] ?? 0;
    this.#asked += 1;
    this.#timer = scheduler.setTimeout(() => {
      this.#ask();
    }, pause);
  }

  /** Runs the callback of a timer or socket, where an error would end the process. */
  #guard(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.#options.logger.warn({ err: error }, "multicast DNS discovery failed; retrying");
    }
  }

  /** One socket for each interface that is there: a single one sends on one of them only, and stays deaf where one comes back. */
  #open(): void {
    const { interfaces, logger, port } = this.#options;
    const present = interfaces.length > 0 ? interfaces : ownAddresses();
    for (const [address, socket] of this.#sockets) {
      if (present.includes(address)) continue;
      this.#sockets.delete(address);
      socket.destroy();
    }
    for (const address of present) {
      if (this.#sockets.has(address) || this.#make === null) continue;
      // A socket that is bound to the interface's address receives no multicast on Linux.
      const socket = this.#make({ interface: address, bind: "0.0.0.0", port });
      this.#sockets.set(address, socket);
      const failed = (error: Error): void => {
        if (this.#sockets.get(address) !== socket) return;
        this.#sockets.delete(address);
        socket.destroy();
        logger.warn({ interface: address, err: error }, "no multicast DNS on this interface");
      };
      socket.on("error", failed);
      socket.on("warning", (error) => {
        logger.debug({ interface: address, err: error }, "multicast DNS");
      });
      socket.on("query", ({ questions }) => {
        this.#guard(() => {
          const isAsked = questions?.some(({ name }) => name.toLowerCase() === this.#type);
          if (isAsked === true) socket.respond({ answers: this.#answers(TTL_S) }, () => {});
        });
      });
      socket.on("response", (packet) => {
        this.#guard(() => this.#heard(packet));
      });
    }
  }

  /** What this node says of itself. */
  #answers(ttl: number): never[] {
    const { nodeId, address } = this.#self ?? { nodeId: "", address: "" };
    const { host, port } = parseAddress(address, "address");
    // A label of DNS has 63 bytes at most; the whole name is in the text record.
    const label = labelOf(nodeId);
    const name = `${label}.${this.#type}`;
    const target = `${label}.local`;
    const text = [`cluster=${this.#options.cluster}`, `node=${nodeId}`, `address=${address}`];
    const own = isIPv4(host) ? [{ name: target, type: "A", ttl, data: host }] : [];
    return [
      { name: this.#type, type: "PTR", ttl, data: name },
      { name, type: "SRV", ttl, data: { port, target, priority: 0, weight: 0 } },
      { name, type: "TXT", ttl, data: text },
      ...own,
    ] as never[];
  }

  #heard({ answers, additionals }: ResponsePacket): void {
    const { cluster, scheduler } = this.#options;
    for (const { name, type, ttl, data } of [
      ...(answers ?? []),
      ...(additionals ?? []),
    ] as Answer[]) {
      if (type !== "TXT" || !name.toLowerCase().endsWith(`.${this.#type}`)) continue;
      const text = textOf(data);
      const [nodeId, address] = [text.get("node") ?? "", text.get("address") ?? ""];
      if (text.get("cluster") !== cluster || nodeId === "" || !isAddress(address)) continue;
      if (ttl === 0) this.#found.delete(nodeId);
      else if (this.#found.has(nodeId) || this.#found.size < FOUND_MAX) {
        this.#found.set(nodeId, { nodeId, address, heardAt: scheduler.now() });
      }
    }
    this.#tell();
  }

  #forgetSilent(): void {
    const since = this.#options.scheduler.now() - TTL_S * 1000;
    for (const [nodeId, { heardAt }] of this.#found) {
      if (heardAt < since) this.#found.delete(nodeId);
    }
    this.#tell();
  }

  #tell(): void {
    this.#list.set([...this.#found.values()].map(({ nodeId, address }) => ({ nodeId, address })));
  }
}

/** One IPv4 address of each interface. */
function ownAddresses(): string[] {
  return Object.values(networkInterfaces()).flatMap((addresses) => {
    const found = addresses?.find(({ family }) => family === "IPv4");
    return found === undefined ? [] : [found.address];
  });
}

function labelOf(nodeId: string): string {
  const plain = nodeId.replaceAll(/[^A-Za-z0-9-]+/g, "-").slice(0, 63);
  return plain === "" ? "node" : plain;
}

function isAddress(address: string): boolean {
  try {
    parseAddress(address, "address");
    return true;
  } catch {
    return false;
  }
}

/** The `key=value` pairs of a text record. */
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
