/**
 * Handlers for the requests of other nodes: hellos, joins, removals, transfers, forwarded calls and
 * step messages. Includes the checks that a joining node must pass.
 */
import { JoinRefusedError, RuntimeClosedError } from "../errors/index.ts";
import { versionOf } from "../model/commands/command-levels.ts";
import { levelOfAll, type Member, type Members } from "../model/commands/members.ts";
import type { ConfState } from "../replication/raft/log/types.ts";
import type { Replica } from "../replication/replica/replica.ts";
import type { NodeStore } from "../replication/storage/node-store.ts";
import { assertCallerIs } from "../replication/transport/base/identity.ts";
import type { Transport } from "../replication/transport/base/transport.ts";
import type { Logger } from "../util/base/logger.ts";
import type { Scheduler } from "../util/system/scheduler.ts";
import type { Catalog, ClusterGroup } from "./cluster-group.ts";
import type { ClusterOptions, MembershipPolicy } from "./cluster-node.ts";
import type { AddressBook } from "./links/gossip.ts";
import {
  decodeGroupCall,
  decodeLeave,
  encodeForwarded,
  encodeJoinAnswer,
  encodeLeaveAnswer,
  encodePublishAnswer,
  encodeTransferAnswer,
  HELLO_ANSWER_CODEC,
  HELLO_CODEC,
  type Hello,
  type HelloAnswer,
  JOIN_CODEC,
  type JoinAnswer,
  type JoinRequest,
  type KnownNode,
  METHODS,
  PUBLISH_CODEC,
  TRANSFER_CODEC,
} from "./links/messages.ts";
import type { PeerReports } from "./links/peer-reports.ts";
import type { BootstrapVote } from "./members/bootstrap.ts";
import type { MemberGroup } from "./members/membership.ts";
import { assertOwn, handlePublish } from "./members/publishing.ts";
import { handleLeave, hasLeft, reachesQuorum } from "./members/removal.ts";
import { handleTransfer, raftLeadership, type TransferParts } from "./members/transfer.ts";
import type { LinkWatch } from "./watch/link-watch.ts";

interface RequestHandlersOptions {
  readonly self: KnownNode;
  readonly store: Pick<NodeStore, "groups" | "identity">;
  readonly transport: Transport;
  readonly book: AddressBook;
  readonly links: LinkWatch;
  readonly reports: PeerReports;
  readonly cluster: ClusterOptions;
  readonly logger: Logger;
  readonly scheduler: Scheduler;
  readonly catalog: Catalog;
  /** Null before the state is open. */
  readonly members: () => Members | null;
  /** Null before the log is open. */
  readonly configuration: () => ConfState | null;
  /** Returns "" if the leader is unknown. */
  readonly leaderAddress: () => string;
  /** This node's bootstrap vote; null without `bootstrapExpect`. */
  readonly vote: BootstrapVote | null;
  readonly duplicateIdCheck: DuplicateIdCheck;
  /** Called when a node's address has changed. */
  readonly onNews: () => void;
}

/** Registers and runs the request handlers of one node. */
export class RequestHandlers {
  readonly #options: RequestHandlersOptions;

  constructor(options: RequestHandlersOptions) {
    this.#options = options;
  }

  /** Starts answering hellos, the only request that a bootstrapping node can handle. */
  answerHellos(): void {
    const { transport, store, book, links, self, members, configuration, onNews } = this.#options;
    const { reports } = this.#options;
    transport.handle(METHODS.hello, (payload, call) => {
      const { from } = call;
      const caller = HELLO_CODEC.decode(payload);
      assertCallerIs(caller.self.nodeId, call);
      const own = store.identity?.clusterId;
      // A node of another cluster may have the same id as a member of this one.
      const isForeign = own !== undefined && from.clusterId !== "" && from.clusterId !== own;
      if (!isForeign) reports.received(caller);
      if (!isForeign && book.record(caller.self, caller.incarnation)) onNews();
      if (from.clusterId === own) links.received(caller.self.nodeId, caller.links ?? null);
      // A node without a group has nothing that others could join.
      const identity = store.groups.length > 0 ? store.identity : null;
      const { clusterId, incarnation } = identity ?? { clusterId: "", incarnation: 0 };
      const removed = hasLeft(caller, members(), configuration());
      const vote = this.#voteFor(caller);
      const answer = { clusterId, incarnation, self, known: book.all(), removed, word: vote };
      const reported = { links: links.report(), wallMs: reports.wallMs };
      return Promise.resolve(HELLO_ANSWER_CODEC.encode({ ...answer, ...reported }));
    });
  }

  /** Applies the caller's vote request, and returns whether it holds this node's bootstrap vote. */
  #voteFor({ founding, self }: Hello): HelloAnswer["word"] {
    const { vote, store } = this.#options;
    if (vote === null || store.groups.length > 0) return "none";
    if (founding === "returns") vote.release(self.nodeId);
    return founding === "asks" && vote.grantTo(self.nodeId) ? "given" : "kept";
  }

  /** Starts handling all other requests. */
  open(group: ClusterGroup, replica: Pick<Replica, "readIndex" | "status" | "steer">): void {
    const { transport, catalog, scheduler, self } = this.#options;
    const leadership = raftLeadership({ replica, scheduler, group });
    const handlers = groupHandlers({ nodeId: self.nodeId, group, leadership, scheduler, catalog });
    for (const [method, handler] of Object.entries(handlers)) transport.handle(method, handler);
    transport.handle(METHODS.join, async (payload, call) => {
      const request = JOIN_CODEC.decode(payload);
      assertCallerIs(request.nodeId, call);
      return this.#join(request, group);
    });
    transport.handle(METHODS.leave, async (payload) => {
      const hasQuorum = (): Promise<boolean> => reachesQuorum(replica);
      return encodeLeaveAnswer(await handleLeave(decodeLeave(payload), { group, hasQuorum }));
    });
    transport.handle(METHODS.publish, async (payload, { from }) => {
      const request = PUBLISH_CODEC.decode(payload);
      assertOwn(request, { from, clusterId: this.#identity().clusterId });
      return encodePublishAnswer(await handlePublish(request, group));
    });
  }

  #identity(): NonNullable<NodeStore["identity"]> {
    const { identity } = this.#options.store;
    if (identity === null) throw new RuntimeClosedError();
    return identity;
  }

  async #join(request: JoinRequest, group: ClusterGroup): Promise<Uint8Array> {
    const { cluster, logger, book, self, leaderAddress, duplicateIdCheck } = this.#options;
    const { clusterId } = this.#identity();
    if (cluster.staysAlone === true) {
      const reason = whyAlone({ nodeId: self.nodeId, cluster }, [request.address]);
      logger.warn({ nodeId: request.nodeId, reason }, "refused a join request");
      return encodeJoinAnswer(refused(reason));
    }
    const answer = await handleJoin(request, {
      group,
      policy: cluster.policy,
      listed: cluster.initialNodes.map(({ nodeId }) => nodeId),
      clusterId,
      leaderAddress: leaderAddress(),
      known: () => [...book.all(), self],
      duplicateIdCheck,
    });
    logger.info({ nodeId: request.nodeId, outcome: answer.outcome }, "received a join request");
    return encodeJoinAnswer(answer);
  }
}

/** Returns the handlers that are the same with every log, by method. */
export function groupHandlers(
  parts: TransferParts & { readonly group: ClusterGroup; readonly catalog: Catalog },
): Record<string, (payload: Uint8Array) => Promise<Uint8Array>> {
  const { group, catalog } = parts;
  return {
    [METHODS.prepare]: (payload) => catalog.prepare(payload),
    [METHODS.transfer]: async (payload) =>
      encodeTransferAnswer(await handleTransfer(TRANSFER_CODEC.decode(payload), parts)),
    [METHODS.call]: async (payload) =>
      encodeForwarded(await group.accept(decodeGroupCall(payload).command)),
    [METHODS.steps]: (payload) => group.steps.assigned(payload),
    [METHODS.stepReports]: (payload) => group.steps.reported(payload),
    [METHODS.ask]: (payload) => group.answer(payload),
  };
}

interface JoinDependencies {
  readonly group: MemberGroup;
  readonly policy: MembershipPolicy;
  /** Node ids in this node's `initialNodes`. */
  readonly listed: readonly string[];
  readonly clusterId: string;
  /** "" if the leader is unknown. */
  readonly leaderAddress: string;
  readonly known: () => readonly KnownNode[];
  readonly duplicateIdCheck: Pick<DuplicateIdCheck, "of">;
}

/** Handles a join: admits the node, refuses it with a reason, or has it retry. */
export async function handleJoin(
  request: JoinRequest,
  dependencies: JoinDependencies,
): Promise<JoinAnswer> {
  const { group, policy, listed, clusterId, leaderAddress, known, duplicateIdCheck } = dependencies;
  const { nodeId } = request;
  if (policy !== "open" && !listed.includes(nodeId)) {
    return refused(`policy ${JSON.stringify(policy)} lists other nodes`);
  }
  const { members } = group.members();
  // The node that bootstrapped the cluster must be recorded first.
  if (!group.leads || members.length === 0) return { outcome: "again", leaderAddress };
  const duplicate = duplicateIdCheck.of(request, group.members());
  if (duplicate === "unsure") return { outcome: "again", leaderAddress: "" };
  if (duplicate !== null) {
    return refused(
      `a running node at ${duplicate.address} has this id; give each node a unique id`,
    );
  }
  const command = { ...request, type: "MemberJoin", replicaId: 0 } as const;
  const result = await group.proposeMember(command);
  switch (result?.outcome) {
    case "joined":
    case "known": {
      const byId = new Map(known().map((node) => [node.nodeId, node]));
      const others = group.members().members.map((member) => knownNodeOf(member, byId));
      const { replicaId } = result;
      const before = members.find((one) => one.nodeId === nodeId && one.replicaId !== replicaId);
      const replaced = before?.incarnation;
      return { outcome: "joined", clusterId, replicaId, known: others, replaced };
    }
    case "stale":
      return refused(
        "this node is already a member with a newer data directory",
        newestOf(request, group),
      );
    case "removed": {
      const reason = "the node was removed; its directory must be emptied";
      return refused(reason, newestOf(request, group));
    }
    case "tooOld":
      return refused(tooOld(request.commandLevel, members));
    default:
      return { outcome: "again", leaderAddress: "" };
  }
}

function refused(reason: string, incarnation: number = 0): JoinAnswer {
  return { outcome: "refused", reason, incarnation };
}

/** Returns the highest incarnation of the node among current and removed members. */
function newestOf({ nodeId }: JoinRequest, group: MemberGroup): number {
  const { members, removed } = group.members();
  const known = [...members, ...removed].filter((one) => one.nodeId === nodeId);
  return Math.max(0, ...known.map((one) => one.incarnation));
}

/**
 * Returns the error for a node whose version is older than that of all members, which may use
 * commands that it does not know. Otherwise null.
 */
export function tooOldRefusal(node: {
  readonly nodeId: string;
  readonly commandLevel: number;
  readonly members: readonly Member[];
}): JoinRefusedError | null {
  const { nodeId, commandLevel, members } = node;
  if (members.length === 0 || levelOfAll(members) <= commandLevel) return null;
  return new JoinRefusedError({ nodeId, reason: tooOld(commandLevel, members) });
}

/** Returns why a node with `staysAlone` cannot share a cluster with those at these addresses. */
export function whyAlone(
  { nodeId, cluster }: { readonly nodeId: string; readonly cluster: ClusterOptions },
  addresses: readonly string[],
): string {
  const edit =
    cluster.bootstrapExpect === undefined
      ? `with cluster.join: ${JSON.stringify(addresses)}`
      : "without cluster.bootstrapExpect";
  return `node ${JSON.stringify(nodeId)} would start a second cluster if it lost its data; restart it ${edit}`;
}

/** Returns the reason for refusing a node of this command level. */
function tooOld(commandLevel: number, members: readonly Member[]): string {
  return `it runs Raftwork ${versionOf(commandLevel)}, but the cluster needs ${versionOf(levelOfAll(members))} or later; install a newer version`;
}

function knownNodeOf({ nodeId, address }: Member, byId: ReadonlyMap<string, KnownNode>): KnownNode {
  return byId.get(nodeId) ?? { nodeId, address, saidAt: 0 };
}

// Two live nodes can have the same id, through a copied environment or an identical host name. The
// second would then replace the first while that is working. A node that lost its disk also joins
// with a member's id, possibly before its old process is detected as dead, so the answer is delayed
// until that is clear.

interface DuplicateIdCheckOptions {
  readonly scheduler: Pick<Scheduler, "now">;
  /** Whether a member is reachable at its known address. */
  readonly isAlive: (nodeId: string) => boolean;
}

/**
 * A member still alive this long after the first join with its id is a different node, not the
 * joiner's earlier process. In ms.
 */
const DEAD_WITHIN_MS = 15_000;
/** The wait starts over if the joiner has not retried for this long, in ms. */
const FORGOTTEN_AFTER_MS = 5000;

/** Detects joins that use the id of a live member. */
export class DuplicateIdCheck {
  readonly #options: DuplicateIdCheckOptions;
  readonly #pendingJoins = new Map<string, { incarnation: number; since: number; last: number }>();

  constructor(options: DuplicateIdCheckOptions) {
    this.#options = options;
  }

  /**
   * Returns the live member that has the joiner's id; "unsure" while that may be the joiner's
   * earlier process; null if there is none.
   */
  of({ nodeId, incarnation }: JoinRequest, { members }: Members): Member | "unsure" | null {
    const { isAlive, scheduler } = this.#options;
    const member = members.find((one) => one.nodeId === nodeId);
    if (member === undefined || member.incarnation === incarnation || !isAlive(nodeId)) {
      this.#pendingJoins.delete(nodeId);
      return null;
    }
    const now = scheduler.now();
    const before = this.#pendingJoins.get(nodeId);
    const isRetry = before?.incarnation === incarnation && now - before.last < FORGOTTEN_AFTER_MS;
    const since = isRetry ? before.since : now;
    this.#pendingJoins.set(nodeId, { incarnation, since, last: now });
    return now - since < DEAD_WITHIN_MS ? "unsure" : member;
  }
}
