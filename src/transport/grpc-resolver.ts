/** The way from the name of a host to its addresses for @grpc/grpc-js, whose own begins a lookup for every connection (host-lookups.ts). */

import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { experimental, Metadata, status as Status } from "@grpc/grpc-js";
import { parseAddress } from "./address.ts";

const { registerResolver, statusOrFromError, statusOrFromValue } = experimental;
const SCHEME = "raftwork";
/** A connection that cannot be made asks again and again; it is told no more often than this, in ms. */
const BETWEEN_MS = 1000;

/** What the library is to connect to. */
export function targetOf(address: string): string {
  const { host } = parseAddress(address, "address");
  // An IP address is a name that resolves to itself.
  return isIP(host) === 0 ? `${SCHEME}:${address}` : `dns:${address}`;
}

/** The addresses of one connection. */
class NameResolver implements experimental.Resolver {
  readonly #address: string;
  readonly #listener: experimental.ResolverListener;
  readonly #lookups: HostLookups = hostLookups;
  /** Counts up when it is destroyed: answers from before are for nobody. */
  #life = 0;
  #timer: NodeJS.Timeout | null = null;
  #nextAt = 0;

  constructor(target: experimental.GrpcUri, listener: experimental.ResolverListener) {
    this.#address = target.path;
    this.#listener = listener;
  }

  static getDefaultAuthority(target: experimental.GrpcUri): string {
    return target.path;
  }

  updateResolution(): void {
    if (this.#timer !== null) return;
    const waitMs = Math.max(0, this.#nextAt - performance.now());
    this.#timer = setTimeout(() => {
      void this.#resolve(this.#life);
    }, waitMs);
    this.#timer.unref();
  }

  destroy(): void {
    this.#life += 1;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  async #resolve(life: number): Promise<void> {
    const found = await this.#found();
    if (life !== this.#life) return;
    this.#timer = null;
    this.#nextAt = performance.now() + BETWEEN_MS;
    this.#listener(found, {}, null, "");
  }

  async #found(): Promise<experimental.StatusOr<experimental.Endpoint[]>> {
    const { host, port } = parseAddress(this.#address, "address");
    try {
      const found = await this.#lookups.addressesOf(host);
      return statusOrFromValue(found.map((one) => ({ addresses: [{ host: one, port }] })));
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      const details = `Name resolution failed: ${reason}`;
      return statusOrFromError({ code: Status.UNAVAILABLE, details, metadata: new Metadata() });
    }
  }
}

registerResolver(SCHEME, NameResolver);

// HostLookups finds the IP addresses of hosts, one at a time. The system's own lookup cannot be taken back, and a process has room for two of
// them under way: while a name server is silent, lookups that are begun anew for every dial would leave none for the rest of the program.
//
// Whoever waits for a slow lookup gets what was found the last time: a peer is dialled where it was.

/** Finds the IP addresses of a host, and does not end before the system has answered. */
type FindHost = (host: string) => Promise<readonly string[]>;

/** What was found before is given out when there is no answer within this time, in ms. */
const PATIENCE_MS = 250;

/** Lookups of one thread. */
export class HostLookups {
  readonly #find: FindHost;
  /** The same answer for all who ask meanwhile. */
  readonly #waiting = new Map<string, Promise<readonly string[]>>();
  readonly #found = new Map<string, readonly string[]>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(find: FindHost) {
    this.#find = find;
  }

  /** The addresses of a host. Rejects with what the system says. */
  async addressesOf(host: string): Promise<readonly string[]> {
    const finding = this.#waiting.get(host) ?? this.#begin(host);
    const before = this.#found.get(host);
    if (before === undefined) return finding;
    let timer: NodeJS.Timeout | undefined;
    const patience = new Promise<readonly string[]>((resolve) => {
      timer = setTimeout(() => resolve(before), PATIENCE_MS);
    });
    try {
      return await Promise.race([finding, patience]);
    } finally {
      clearTimeout(timer);
    }
  }

  /** Whether nothing has been heard of a host yet. */
  isWaitingFor(host: string): boolean {
    return this.#waiting.has(host) && !this.#found.has(host);
  }

  #begin(host: string): Promise<readonly string[]> {
    const finding = this.#inLine(host);
    this.#waiting.set(host, finding);
    this.#last = finding.catch(() => {});
    return finding;
  }

  async #inLine(host: string): Promise<readonly string[]> {
    await this.#last;
    try {
      const found = await this.#find(host);
      this.#found.set(host, found);
      return found;
    } finally {
      this.#waiting.delete(host);
    }
  }
}

/** Those of this thread. */
const hostLookups: HostLookups = new HostLookups(async (host) => {
  const found = await lookup(host, { all: true });
  return found.map(({ address }) => address);
});
