/** Reception answers what other nodes ask of this one: where it is, whether they may join or leave, calls for the leader. */
import { JoinRefusedError, RuntimeClosedError } from "../errors/index.ts";
import { levelOfAll, type Member, type Members } from "../model/members.ts";
import type { ConfState } from "../raft/types.ts";
import type { Replica } from "../replica/replica.ts";
import type { NodeStore } from "../storage/node-store.ts";
import type { Transport } from "../transport/transport.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { BootstrapVote } from "./bootstrap.ts";
import type { Catalog, ClusterGroup } from "./cluster-group.ts";
import type { MembershipPolicy } from "./cluster-node.ts";
import type { AddressBook } from "./gossip.ts";
import type { LinkWatch } from "./link-watch.ts";
import type { MemberGroup } from "./membership.ts";
import {
  decodeGroupCall,
  decodeHello,
  decodeJoin,
  decodeLeave,
  decodePublish,
  decodeTransfer,
  encodeForwarded,
  encodeHelloAnswer,
  encodeJoinAnswer,
  encodeLeaveAnswer,
  encodePublishAnswer,
  encodeTransferAnswer,
  type Hello,
  type HelloAnswer,
  type JoinAnswer,
  type JoinRequest,
  type KnownNode,
  METHODS,
} from "./messages.ts";
import { assertOwn, takePublish } from "./publishing.ts";
import { hasLeft, hearsMajority, takeLeave } from "./removal.ts";
import { takeTransfer } from "./transfer.ts";

/** What it stands on. */
interface RequestHandlersOptions {
  readonly self: KnownNode;
  readonly store: Pick<NodeStore, "groups" | "identity">;
  readonly transport: Transport;
  readonly book: AddressBook;
  readonly links: LinkWatch;
  readonly policy: MembershipPolicy;
  /** Nodes that the configuration of this node lists. */
  readonly listed: readonly string[];
  readonly logger: Logger;
  readonly scheduler: Scheduler;
  readonly catalog: Catalog;
  /** Null before the state is open. */
  readonly members: () => Members | null;
  /** Null before the log is open. */
  readonly configuration: () => ConfState | null;
  /** "" when nobody is known to lead. */
  readonly leaderAddress: () => string;
  /** Null when this node has no part in founding a cluster with others that it does not know yet. */
  readonly word: BootstrapVote | null;
  readonly duplicateIdCheck: DuplicateIdCheck;
  /** Somebody is somewhere else now. */
  readonly onNews: () => void;
}

/** The answers of one node. */
export class RequestHandlers {
  readonly #options: RequestHandlersOptions;

  constructor(options: RequestHandlersOptions) {
    this.#options = options;
  }

  /** Answers hellos from now on: nodes that form a cluster have nothing else yet. */
  answerHellos(): void {
    const { transport, store, book, links, self, members, configuration, onNews } = this.#options;
    transport.handle(METHODS.hello, (payload, { from }) => {
      const caller = decodeHello(payload);
      const own = store.identity?.clusterId;
      // One of another cluster may have the name of a member of this one.
      const isForeign = own !== undefined && from.clusterId !== "" && from.clusterId !== own;
      if (!isForeign && book.heard(caller.self, caller.incarnation)) onNews();
      if (from.clusterId === own) links.received(caller.self.nodeId, caller.links ?? null);
      // A node without a group has nothing that others could join.
      const identity = store.groups.length > 0 ? store.identity : null;
      const { clusterId, incarnation } = identity ?? { clusterId: "", incarnation: 0 };
      const removed = hasLeft(caller, members(), configuration());
      const word = this.#voteFor(caller);
      const answer = { clusterId, incarnation, self, known: book.all(), removed, word };
      return Promise.resolve(encodeHelloAnswer({ ...answer, links: links.report() }));
    });
  }

  /** Whether the caller has this node's word now. */
  #voteFor({ founding, self }: Hello): HelloAnswer["word"] {
    const { word, store } = this.#options;
    if (word === null || store.groups.length > 0) return "none";
    if (founding === "returns") word.giveBack(self.nodeId);
    return founding === "asks" && word.giveTo(self.nodeId) ? "given" : "kept";
  }

  /** Answers everything from now on. */
  open(group: ClusterGroup, replica: Pick<Replica, "readIndex" | "status" | "steer">): void {
    const { transport, catalog, scheduler, self } = this.#options;
    transport.handle(METHODS.prepare, (payload) => catalog.prepare(payload));
    transport.handle(METHODS.join, async (payload) => this.#join(payload, group));
    transport.handle(METHODS.leave, async (payload) => {
      const isHeard = (): Promise<boolean> => hearsMajority(replica);
      return encodeLeaveAnswer(await takeLeave(decodeLeave(payload), { group, isHeard }));
    });
    transport.handle(METHODS.transfer, async (payload) => {
      const parts = { nodeId: self.nodeId, group, replica, scheduler };
      return encodeTransferAnswer(await takeTransfer(decodeTransfer(payload), parts));
    });
    transport.handle(METHODS.publish, async (payload, { from }) => {
      const request = decodePublish(payload);
      assertOwn(request, { from, clusterId: this.#identity().clusterId });
      return encodePublishAnswer(await takePublish(request, group));
    });
    transport.handle(METHODS.call, async (payload) => {
      const { command } = decodeGroupCall(payload);
      return encodeForwarded(await group.accept(command));
    });
    transport.handle(METHODS.steps, (payload) => group.steps.assigned(payload));
    transport.handle(METHODS.stepReports, (payload) => group.steps.reported(payload));
    transport.handle(METHODS.ask, (payload) => group.answer(payload));
  }

  #identity(): NonNullable<NodeStore["identity"]> {
    const { identity } = this.#options.store;
    if (identity === null) throw new RuntimeClosedError();
    return identity;
  }

  async #join(payload: Uint8Array, group: ClusterGroup): Promise<Uint8Array> {
    const { policy, listed, logger, book, self, leaderAddress, duplicateIdCheck } = this.#options;
    const { clusterId } = this.#identity();
    const request = decodeJoin(payload);
    const answer = await takeJoin(request, {
      group,
      policy,
      listed,
      clusterId,
      leaderAddress: leaderAddress(),
      known: () => [...book.all(), self],
      duplicateIdCheck,
    });
    logger.info({ nodeId: request.nodeId, outcome: answer.outcome }, "a node asked to join");
    return encodeJoinAnswer(answer);
  }
}

// Joining, on the side of those who are asked: the leader takes a node in, or says why not.

/** What the answer depends on. */
interface JoinDependencies {
  readonly group: MemberGroup;
  readonly policy: MembershipPolicy;
  /** Nodes that the configuration of this node lists. */
  readonly listed: readonly string[];
  readonly clusterId: string;
  /** "" when it is not known. */
  readonly leaderAddress: string;
  readonly known: () => readonly KnownNode[];
  readonly duplicateIdCheck: Pick<DuplicateIdCheck, "of">;
}

/** Takes a node in, or says why not. */
export async function takeJoin(
  request: JoinRequest,
  dependencies: JoinDependencies,
): Promise<JoinAnswer> {
  const { group, policy, listed, clusterId, leaderAddress, known, duplicateIdCheck } = dependencies;
  const { nodeId } = request;
  if (policy !== "open" && !listed.includes(nodeId)) {
    return refused(`policy ${JSON.stringify(policy)} lists other nodes`);
  }
  const { members } = group.members();
  // The founder is named first.
  if (!group.leads || members.length === 0) return { outcome: "again", leaderAddress };
  const living = duplicateIdCheck.of(request, group.members());
  if (living === "unsure") return { outcome: "again", leaderAddress: "" };
  if (living !== null) {
    return refused(`a living node at ${living.address} has this id; give each node one of its own`);
  }
  const command = { ...request, type: "MemberJoin", replicaId: 0 } as const;
  const result = await group.proposeMember(command);
  switch (result?.outcome) {
    case "joined":
    case "known": {
      const places = new Map(known().map((node) => [node.nodeId, node]));
      const others = group.members().members.map((member) => placeOf(member, places));
      return { outcome: "joined", clusterId, replicaId: result.replicaId, known: others };
    }
    case "stale":
      return refused("a newer directory of this node is a member", newestOf(request, group));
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

/** The newest directory of a node that was refused for it. */
function newestOf({ nodeId }: JoinRequest, group: MemberGroup): number {
  const { members, removed } = group.members();
  const known = [...members, ...removed].filter((one) => one.nodeId === nodeId);
  return Math.max(0, ...known.map((one) => one.incarnation));
}

/** Refuses a node in which an older version was installed than all members have: they may use commands that it does not know. */
export function tooOldRefusal(node: {
  readonly nodeId: string;
  readonly commandLevel: number;
  readonly members: readonly Member[];
}): JoinRefusedError | null {
  const { nodeId, commandLevel, members } = node;
  if (members.length === 0 || levelOfAll(members) <= commandLevel) return null;
  return new JoinRefusedError({ nodeId, reason: tooOld(commandLevel, members) });
}

/** Why a node of this level is not taken in. */
function tooOld(commandLevel: number, members: readonly Member[]): string {
  const inUse = levelOfAll(members);
  return `its version knows commands up to level ${commandLevel}, and the cluster uses those of level ${inUse}; install a newer version`;
}

function placeOf({ nodeId, address }: Member, places: ReadonlyMap<string, KnownNode>): KnownNode {
  return places.get(nodeId) ?? { nodeId, address, saidAt: 0 };
}

// Namesakes finds out when two living nodes have the same id: an environment that was copied, or a host name that is the same everywhere. The
// second one would take the place of the first, which is at work. A node that lost its disk has the id of a dead one, and that it is dead
// may come out a little later than its next life asks to join: so long the answer waits.

/** What it stands on. */
interface DuplicateIdCheckOptions {
  readonly scheduler: Pick<Scheduler, "now">;
  /** Whether a member can be reached where it was. */
  readonly isAlive: (nodeId: string) => boolean;
}

/** Who is alive for so long after a namesake has asked first is no former life of it, in ms. */
const DEAD_WITHIN_MS = 15_000;
/** Who has not asked for so long begins anew, in ms. */
const FORGOTTEN_AFTER_MS = 5000;

/** Those who asked while a member of their name was alive. */
export class DuplicateIdCheck {
  readonly #options: DuplicateIdCheckOptions;
  readonly #asked = new Map<string, { incarnation: number; since: number; last: number }>();

  constructor(options: DuplicateIdCheckOptions) {
    this.#options = options;
  }

  /** The living member that has this node's id; "unsure" while it may be a former life, null when there is none. */
  of({ nodeId, incarnation }: JoinRequest, { members }: Members): Member | "unsure" | null {
    const { isAlive, scheduler } = this.#options;
    const member = members.find((one) => one.nodeId === nodeId);
    if (member === undefined || member.incarnation === incarnation || !isAlive(nodeId)) {
      this.#asked.delete(nodeId);
      return null;
    }
    const now = scheduler.now();
    const before = this.#asked.get(nodeId);
    const goesOn = before?.incarnation === incarnation && now - before.last < FORGOTTEN_AFTER_MS;
    const since = goesOn ? before.since : now;
    this.#asked.set(nodeId, { incarnation, since, last: now });
    return now - since < DEAD_WITHIN_MS ? "unsure" : member;
  }
}
