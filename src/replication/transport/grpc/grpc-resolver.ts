/**
 * A name resolver for @grpc/grpc-js. The built-in one starts a lookup for every connection; this
 * one shares and serializes lookups (HostLookups).
 */

import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { experimental, Metadata, status as Status } from "@grpc/grpc-js";
import { errorMessage } from "../../../errors/base.ts";
import { parseAddress } from "../base/address.ts";

const { registerResolver, statusOrFromError, statusOrFromValue } = experimental;
const SCHEME = "raftwork";
/**
 * Minimum interval between resolutions for one connection, in ms. A failing connection requests
 * them repeatedly.
 */
const RESOLVE_INTERVAL_MS = 1000;

/** Returns the gRPC target for an address. */
export function targetOf(address: string): string {
  const { host } = parseAddress(address, "address");
  // An IP address needs no lookup, so the built-in resolver is used.
  return isIP(host) === 0 ? `${SCHEME}:${address}` : `dns:${address}`;
}

/** Resolves the host of one connection. */
class NameResolver implements experimental.Resolver {
  readonly #address: string;
  readonly #listener: experimental.ResolverListener;
  readonly #lookups: HostLookups = hostLookups;
  /** Incremented by `destroy`, so that results of earlier lookups are ignored. */
  #generation = 0;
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
      void this.#resolve(this.#generation);
    }, waitMs);
    this.#timer.unref();
  }

  destroy(): void {
    this.#generation += 1;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  async #resolve(generation: number): Promise<void> {
    const found = await this.#found();
    if (generation !== this.#generation) return;
    this.#timer = null;
    this.#nextAt = performance.now() + RESOLVE_INTERVAL_MS;
    this.#listener(found, {}, null, "");
  }

  async #found(): Promise<experimental.StatusOr<experimental.Endpoint[]>> {
    const { host, port } = parseAddress(this.#address, "address");
    try {
      const found = await this.#lookups.addressesOf(host);
      return statusOrFromValue(found.map((one) => ({ addresses: [{ host: one, port }] })));
    } catch (error) {
      const reason = errorMessage(error);
      const details = `Name resolution failed: ${reason}`;
      return statusOrFromError({ code: Status.UNAVAILABLE, details, metadata: new Metadata() });
    }
  }
}

registerResolver(SCHEME, NameResolver);

/** Resolves a host to its IP addresses. Settles only when the system lookup has completed. */
type FindHost = (host: string) => Promise<readonly string[]>;

/** Time to wait for a lookup before returning the previous result, in ms. */
const USE_PREVIOUS_AFTER_MS = 250;

/**
 * HostLookups resolves host names, one at a time. A system lookup cannot be cancelled, and a
 * process runs at most two at once. If every dial started its own while the name server is
 * unresponsive, they would starve the rest of the program.
 *
 * If a lookup is slow, the caller gets the previous result, so a peer is dialled at its last known
 * address.
 */
export class HostLookups {
  readonly #find: FindHost;
  /** Lookups in flight, by host. Concurrent callers share one. */
  readonly #pending = new Map<string, Promise<readonly string[]>>();
  readonly #found = new Map<string, readonly string[]>();
  #last: Promise<unknown> = Promise.resolve();

  constructor(find: FindHost) {
    this.#find = find;
  }

  /** Returns the addresses of a host. Rejects with the system's error. */
  async addressesOf(host: string): Promise<readonly string[]> {
    const pending = this.#pending.get(host) ?? this.#start(host);
    const previous = this.#found.get(host);
    if (previous === undefined) return pending;
    let timer: NodeJS.Timeout | undefined;
    const fallback = new Promise<readonly string[]>((resolve) => {
      timer = setTimeout(() => resolve(previous), USE_PREVIOUS_AFTER_MS);
    });
    try {
      return await Promise.race([pending, fallback]);
    } finally {
      clearTimeout(timer);
    }
  }

  #start(host: string): Promise<readonly string[]> {
    const pending = this.#lookUpInOrder(host);
    this.#pending.set(host, pending);
    this.#last = pending.catch(() => {});
    return pending;
  }

  async #lookUpInOrder(host: string): Promise<readonly string[]> {
    await this.#last;
    try {
      const found = await this.#find(host);
      this.#found.set(host, found);
      return found;
    } finally {
      this.#pending.delete(host);
    }
  }
}

/** The shared instance of this thread. */
const hostLookups: HostLookups = new HostLookups(async (host) => {
  const found = await lookup(host, { all: true });
  return found.map(({ address }) => address);
});
