/**
 * Discovery is where a node hears of others that may be there. It only names candidates: who is a member, and whether a
 * cluster is formed, is decided by asking them.
 */

/** A node that may be there. */
export interface Candidate {
  /** `host:port`, an IPv6 address in brackets. */
  readonly address: string;
  /** Not every source knows it. */
  readonly nodeId?: string | undefined;
}

/** The node that looks, as others reach it. */
export interface DiscoveringNode {
  readonly nodeId: string;
  /** The current address. It changes when the node took it from a network interface, and that gets another one. */
  readonly address: string;
}

/**
 * A source of candidates. The built-in ones are chosen by `type`; any object with these methods is taken, too.
 *
 * @example
 * const registry: Discovery = {
 *   async start({ nodeId, address }) { await consul.register(nodeId, address); },
 *   peers: () => known,
 *   subscribe: (changed) => { watchers.add(changed); return () => watchers.delete(changed); },
 *   async stop() { await consul.deregister(); },
 * };
 */
export interface Discovery {
  /** Begins to look, and to be found. Called once, when the node listens. */
  start(self: DiscoveringNode): Promise<void>;
  /** The nodes that are known now, this one among them or not. */
  peers(): readonly Candidate[];
  /** Calls `changed` after each change of `peers()`, until the returned function is called. */
  subscribe(changed: () => void): () => void;
  /** Ends all of it. Called once. */
  stop(): Promise<void>;
}

/** The last list of a source, and who wants to hear of changes. */
export class CandidateList {
  #candidates: readonly Candidate[] = [];
  readonly #listeners = new Set<() => void>();

  /** What is known now. */
  get candidates(): readonly Candidate[] {
    return this.#candidates;
  }

  /** Replaces the list; listeners hear of it when it differs. */
  set(candidates: readonly Candidate[]): void {
    const byAddress = new Map(candidates.map((one) => [one.address, one]));
    const sorted = [...byAddress.values()].sort((a, b) => (a.address < b.address ? -1 : 1));
    if (JSON.stringify(sorted) === JSON.stringify(this.#candidates)) return;
    this.#candidates = sorted;
    for (const listener of this.#listeners) listener();
  }

  /** Returns what ends the subscription. */
  subscribe(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => {
      this.#listeners.delete(changed);
    };
  }
}
