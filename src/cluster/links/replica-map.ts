/**
 * ReplicaMap maps replica ids to node ids, from the members in the replicated state and from the
 * senders of received messages. The latter serves replicas that have no state yet.
 */
import type { Members } from "../../model/commands/members.ts";
import type { Message } from "../../replication/raft/log/types.ts";
import type { GroupMessage } from "../../replication/transport/base/transport.ts";

/** Nodes of the replicas of one group. */
export class ReplicaMap {
  #members = new Map<number, string>();
  readonly #seen = new Map<number, string>();

  /**
   * Replaces the members. Removed ones are included, because they may still be in the
   * configuration.
   */
  update({ members, removed }: Members): void {
    const all = [...removed, ...members];
    this.#members = new Map(all.map(({ replicaId, nodeId }) => [replicaId, nodeId]));
  }

  /** Records the node from which a replica's message came. */
  seen(replicaId: number, nodeId: string): void {
    if (this.#seen.get(replicaId) !== nodeId) this.#seen.set(replicaId, nodeId);
  }

  /** Returns the node id of a replica; null for 0 and for unknown replicas. */
  nodeIdOf(replicaId: number): string | null {
    return this.#members.get(replicaId) ?? this.#seen.get(replicaId) ?? null;
  }

  /** Groups messages by target node. Messages to unknown replicas are dropped. */
  byNode(group: number, messages: readonly Message[]): Map<string, GroupMessage[]> {
    const byNode = new Map<string, GroupMessage[]>();
    for (const message of messages) {
      const nodeId = this.nodeIdOf(message.to);
      if (nodeId === null) continue;
      byNode.getOrInsert(nodeId, []).push({ group, message });
    }
    return byNode;
  }
}
