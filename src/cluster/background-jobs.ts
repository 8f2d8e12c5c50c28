/**
 * Duties are what a node does for its group all the time: as the leader it sees to the members and to the definitions that it lacks; as
 * any member it says what it is. The latter holds for the commands that may be proposed, too: only those that all members know.
 */
import { FIRST_COMMAND_LEVEL } from "../model/command-levels.ts";
import { levelOfAll, type Members } from "../model/members.ts";
import type { PublishedWorkflow } from "../model/published.ts";
import type { ConfState } from "../raft/types.ts";
import type { Replica } from "../replica/replica.ts";
import type { Transport } from "../transport/transport.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { ClusterGroup } from "./cluster-group.ts";
import { DefinitionWatch } from "./definition-watch.ts";
import { Membership } from "./membership.ts";
import type { KnownNode } from "./messages.ts";
import { isConfigured } from "./peers.ts";
import { Publisher } from "./publishing.ts";
import { Repeating } from "./repeating.ts";

/** What they stand on. */
interface ClusterJobsOptions {
  readonly self: KnownNode;
  readonly incarnation: number;
  readonly replicaId: number;
  /** Highest level of commands that this node knows. */
  readonly commandLevel: number;
  /** What this node has registered. */
  readonly workflows: () => readonly PublishedWorkflow[];
  readonly group: ClusterGroup;
  readonly replica: Pick<Replica, "status" | "steer">;
  readonly transport: Transport;
  readonly onlyListed: ReadonlySet<string> | null;
  readonly saidAddressOf: (nodeId: string) => string | undefined;
  readonly leaderNodeId: () => string | null;
  /** Whether there is a connection to a node. */
  readonly isConnected: (nodeId: string) => boolean;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** What all know is looked at this often, in ms: the configuration changes without a word. */
const CHECK_INTERVAL_MS = 100;

/** The duties of one node. */
export class ClusterJobs {
  readonly #options: ClusterJobsOptions;
  readonly #membership: Membership;
  readonly #publisher: Publisher;
  readonly #watch: DefinitionWatch;
  readonly #levels: Repeating;
  readonly #silent: SilentNodes;

  constructor(options: ClusterJobsOptions) {
    this.#options = options;
    const { nodeId } = options.self;
    const { workflows, scheduler } = options;
    this.#membership = new Membership(options);
    this.#publisher = new Publisher({ ...options, nodeId });
    this.#watch = new DefinitionWatch({
      ...options,
      nodeId,
      workflows: () => (this.#publisher.isOpen ? workflows() : null),
    });
    this.#levels = new Repeating({
      scheduler,
      everyMs: CHECK_INTERVAL_MS,
      work: () => this.membersChanged(),
    });
    this.#silent = new SilentNodes({
      ...options,
      isConnected: (replicaId) => {
        const { members } = options.group.members();
        const member = members.find((one) => one.replicaId === replicaId);
        return member !== undefined && options.isConnected(member.nodeId);
      },
      lost: (replicaId) => {
        options.group.steps.nodeLost(replicaId);
      },
    });
  }

  start(): void {
    this.membersChanged();
    this.#membership.start();
    this.#watch.start();
    this.#levels.start();
    this.#silent.start();
  }

  /** What this node has registered is what it has. */
  publish(): void {
    this.#publisher.open();
  }

  /** The members, or what they know, may be others now. */
  membersChanged(): void {
    const { group, replica, commandLevel } = this.#options;
    const conf = replica.status()?.confState ?? null;
    group.knownToAll(levelKnownToAll(group.members(), { conf, own: commandLevel }));
  }

  /** Nothing more is done for others; the node is about to close. Idempotent. */
  stop(): void {
    this.#membership.stop();
    this.#publisher.stop();
    this.#watch.stop();
    this.#levels.stop();
    this.#silent.stop();
  }
}

/** The highest level of commands that everybody knows who will see them: removed replicas are among them while they vote. */
function levelKnownToAll(
  { members, removed }: Members,
  { conf, own }: { readonly conf: ConfState | null; readonly own: number },
): number {
  const leaving = removed.filter(({ replicaId }) => conf === null || isConfigured(replicaId, conf));
  if (members.length > 0) return levelOfAll([...members, ...leaving]);
  // A founder is not named yet. Who has just joined does not know yet whom.
  const isFounder = conf?.voters.length === 1 && conf.learners.length === 0;
  return isFounder ? own : FIRST_COMMAND_LEVEL;
}

// SilentNodes tells a leader of nodes that nothing is heard of any more, though nobody has closed a connection: a process that was
// stopped, a cable that was cut, a program that spins. Steps that they had are begun again elsewhere. A new leader is also told of those
// that had died before it led.

/** What it stands on. */
interface SilentNodesOptions {
  readonly scheduler: Scheduler;
  readonly replica: Pick<Replica, "status">;
  /** Whether there is a connection to the node of a replica. */
  readonly isConnected: (replicaId: number) => boolean;
  /** Called once for each silence. */
  readonly lost: (replicaId: number) => void;
}
/** Looks in a row that find a node silent: 2 s. They are counted, not timed: this process may have been stopped itself. */
const LOOKS_IN_VAIN = 20;
/** The same for one without a connection, which is dialled again meanwhile. */
const LOOKS_AWAY = 3;

/** Watches the nodes of one group while this one leads. */
class SilentNodes {
  readonly #options: SilentNodesOptions;
  readonly #looking: Repeating;
  /** Looks in a row, by replica. */
  #silent: ReadonlyMap<number, number> = new Map();

  constructor(options: SilentNodesOptions) {
    const { scheduler } = options;
    this.#options = options;
    this.#looking = new Repeating({
      scheduler,
      everyMs: CHECK_INTERVAL_MS,
      work: () => this.#look(),
    });
  }

  start(): void {
    this.#looking.start();
  }

  stop(): void {
    this.#looking.stop();
  }

  #look(): void {
    const { replica, lost, isConnected } = this.#options;
    const status = replica.status();
    const silent = new Map<number, number>();
    if (status?.role === "leader") {
      for (const { id, recentlyActive, hostSilent } of status.progress) {
        if (id === status.id || (recentlyActive && hostSilent !== true)) continue;
        const looks = (this.#silent.get(id) ?? 0) + 1;
        silent.set(id, looks);
        // A host is called silent when it has been so for long.
        const isSilent = looks === LOOKS_IN_VAIN || (looks === 1 && hostSilent === true);
        if (isSilent || (looks === LOOKS_AWAY && !isConnected(id))) lost(id);
      }
    }
    this.#silent = silent;
  }
}
