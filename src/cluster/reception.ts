/** Reception answers what other nodes ask of this one: where it is, whether they may join or leave, calls for the leader. */
import { RuntimeClosedError } from "../errors/index.ts";
import type { Members } from "../model/members.ts";
import type { ConfState } from "../raft/types.ts";
import type { Replica } from "../replica/replica.ts";
import type { NodeStore } from "../storage/node-store.ts";
import type { Transport } from "../transport/transport.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { AddressBook } from "./address-book.ts";
import type { Catalog, ClusterGroup } from "./cluster-group.ts";
import type { MembershipPolicy } from "./cluster-node.ts";
import { takeJoin } from "./joining.ts";
import type { LinkWatch } from "./link-watch.ts";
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
  type KnownNode,
  METHODS,
} from "./messages.ts";
import type { Namesakes } from "./namesakes.ts";
import { assertOwn, takePublish } from "./publishing.ts";
import { hearsMajority, takeLeave } from "./removal.ts";
import { hasLeft } from "./removed.ts";
import { takeTransfer } from "./transfer.ts";
import type { Word } from "./word.ts";

/** What it stands on. */
export interface ReceptionOptions {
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
  readonly word: Word | null;
  readonly namesakes: Namesakes;
  /** Somebody is somewhere else now. */
  readonly onNews: () => void;
}

/** The answers of one node. */
export class Reception {
  readonly #options: ReceptionOptions;

  constructor(options: ReceptionOptions) {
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
      const word = this.#wordFor(caller);
      const answer = { clusterId, incarnation, self, known: book.all(), removed, word };
      return Promise.resolve(encodeHelloAnswer({ ...answer, links: links.report() }));
    });
  }

  /** Whether the caller has this node's word now. */
  #wordFor({ founding, self }: Hello): HelloAnswer["word"] {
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
    const { policy, listed, logger, book, self, leaderAddress, namesakes } = this.#options;
    const { clusterId } = this.#identity();
    const request = decodeJoin(payload);
    const answer = await takeJoin(request, {
      group,
      policy,
      listed,
      clusterId,
      leaderAddress: leaderAddress(),
      known: () => [...book.all(), self],
      namesakes,
    });
    logger.info({ nodeId: request.nodeId, outcome: answer.outcome }, "a node asked to join");
    return encodeJoinAnswer(answer);
  }
}
