/**
 * Bootstrap: how a node with an empty directory becomes part of a cluster. Once all listed nodes
 * have reported that they are empty, the one with the smallest id forms a single-node cluster. The
 * others join it, as does any node that finds an existing cluster. With `bootstrapExpect`, votes
 * take the place of the list. A node with `join` addresses never bootstraps: its list only defines
 * which other nodes are admitted.
 *
 * A wiped node returns as a new replica, unless it lists only itself: it then has no node to ask,
 * and forms a new cluster. Such a node therefore admits no members.
 *
 * Invariants: a cluster is bootstrapped from a list only when every listed node was seen empty, so
 * a wiped node never starts a second cluster beside a live node that it lists. A node's identity
 * and group are written before its replica sends anything. After a crash between the two writes,
 * the next start completes the work: a node with an identity and no group bootstraps only if no
 * other node has its cluster id, because only the group admits other nodes.
 */
import { JoinRefusedError } from "../../errors/index.ts";
import { STORAGE_FORMAT_VERSION } from "../../replication/storage/journal/records.ts";
import type { NodeStore } from "../../replication/storage/node-store.ts";
import type { Transport } from "../../replication/transport/base/transport.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Scheduler } from "../../util/system/scheduler.ts";
import type { CandidateSource } from "../discovery/discoveries.ts";
import { createReplica, formAlone } from "../form.ts";
import { type AddressBook, reasonOf } from "../links/gossip.ts";
import {
  type BootstrapRequest,
  callHello,
  decodeJoinAnswer,
  HELLO_CODEC,
  type HelloAnswer,
  JOIN_CODEC,
  type JoinAnswer,
  type KnownNode,
  METHODS,
} from "../links/messages.ts";

interface BootstrapOptions {
  readonly store: NodeStore;
  readonly transport: Transport;
  readonly self: KnownNode;
  /**
   * First incarnation to try for this directory. It is raised if an earlier directory of the node
   * had a higher one.
   */
  readonly incarnation: number;
  /**
   * The nodes that bootstrap the cluster together, including this one; empty if this node only
   * joins.
   */
  readonly initialNodes: ReadonlyArray<{ readonly nodeId: string; readonly address: string }>;
  /** Addresses of nodes to join. */
  readonly join: readonly string[];
  /** Addresses found by discovery; null without discovery. */
  readonly candidates: CandidateSource | null;
  /**
   * Decides on bootstrapping with nodes that are not known beforehand; null without
   * `bootstrapExpect`.
   */
  readonly rounds: BootstrapRounds | null;
  /** Highest command level that this node knows. */
  readonly commandLevel: number;
  readonly labels?: readonly string[] | undefined;
  readonly book: AddressBook;
  /** Called before each attempt but the first. */
  readonly onRetry?: (() => void) | undefined;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly abortSignal: AbortSignal;
}

/** Advice for a cluster that can elect no leader. */
export const WAY_OUT =
  "If most voters have lost their data, run `raftwork backup --consistency local` against a remaining node, and restore that backup";

/** Delay between two attempts, in ms. */
const RETRY_DELAY_MS = 100;
/** Time until the first warning that the node is still waiting, and between later ones, in ms. */
const WARN_AFTER_MS = 10_000;
const WARN_INTERVAL_MS = 60_000;
/** Timeout of a hello, in ms. */
const HELLO_TIMEOUT_MS = 1000;
/** Timeout of a join, in ms. It is longer because a join waits for its commit. */
const JOIN_TIMEOUT_MS = 5000;

/**
 * Gives an empty node its identity and its group; resolves when both are durable.
 * @throws {JoinRefusedError} when the cluster refuses this node.
 * @throws the abort signal's reason.
 */
export async function findCluster(options: BootstrapOptions): Promise<void> {
  const { scheduler, logger, join, initialNodes } = options;
  const bootstrap = new Bootstrap(options);
  let warnAt = scheduler.now() + WARN_AFTER_MS;
  while (!(await bootstrap.attempt())) {
    await pause(options);
    options.onRetry?.();
    if (scheduler.now() < warnAt) continue;
    warnAt = scheduler.now() + WARN_INTERVAL_MS;
    const discovered = options.candidates?.addresses() ?? [];
    const asked = [...join, ...initialNodes.map(({ address }) => address), ...discovered];
    const answers = Object.fromEntries(bootstrap.answers);
    const text = "still waiting to join or bootstrap a cluster";
    logger.warn({ asked, founds: join.length === 0, answers }, text);
  }
}

class Bootstrap {
  /** Latest outcome for each address, as text for the warning. */
  readonly answers: Map<string, string> = new Map();
  readonly #options: BootstrapOptions;
  #incarnation: number;
  #leaderAddress = "";

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#incarnation = options.incarnation;
  }

  /** Runs one round of hellos. Returns true once the node is part of a cluster. */
  async attempt(): Promise<boolean> {
    const { initialNodes, self, store } = this.#options;
    const others = initialNodes.filter(({ nodeId }) => nodeId !== self.nodeId);
    const addresses = this.#addresses(others);
    const { rounds } = this.#options;
    const voteRequest = rounds?.startRound() ?? "nothing";
    const answers = await Promise.all(
      addresses.map((address) => this.#hello(address, voteRequest)),
    );
    const own = store.identity?.clusterId;
    const found = addresses.find((_, at) => {
      const clusterId = answers[at]?.clusterId ?? "";
      return clusterId !== "" && (own === undefined || clusterId === own);
    });
    if (found !== undefined) return this.#join(found);
    if (this.#options.join.length > 0) return false;
    if (rounds !== null) {
      if (!rounds.mayBootstrap(answers.filter((answer) => answer !== null))) return false;
      await formAlone(store, self.nodeId, this.#incarnation);
      return true;
    }
    const isListed = others.length < initialNodes.length;
    const isSmallest = others.every(({ nodeId }) => self.nodeId < nodeId);
    if (!isListed || !isSmallest) return false;
    const allEmpty = others.every(({ nodeId, address }) => {
      const isEmptyNode = (answer: HelloAnswer | null | undefined): boolean =>
        answer?.clusterId === "" && answer.self.nodeId === nodeId;
      // If discovery supplies the addresses, listed nodes are matched by id alone.
      return address === ""
        ? answers.some(isEmptyNode)
        : isEmptyNode(answers[addresses.indexOf(address)]);
    });
    if (!allEmpty) return false;
    await formAlone(store, self.nodeId, this.#incarnation);
    return true;
  }

  #addresses(others: ReadonlyArray<{ readonly address: string }>): string[] {
    const { join, candidates, self, book } = this.#options;
    const listed = others.map(({ address }) => address).filter((address) => address !== "");
    // Includes nodes that have contacted this one: discovery here may not know them.
    const discovered = candidates === null ? [] : [...candidates.addresses(), ...book.everywhere()];
    const all = new Set([...join, ...listed, ...discovered]);
    return [...all].filter((address) => address !== self.address);
  }

  async #hello(address: string, founding: BootstrapRequest): Promise<HelloAnswer | null> {
    const { transport, self, book, logger, abortSignal } = this.#options;
    try {
      const wallMs = Math.max(1, Math.floor(this.#options.scheduler.wallMs()));
      const payload = HELLO_CODEC.encode({ self, incarnation: 0, founding, wallMs });
      const call = { payload, timeoutMs: HELLO_TIMEOUT_MS, abortSignal };
      const answer = await callHello(transport, address, call);
      book.record(answer.self);
      this.answers.set(address, this.#describeAnswer(address, answer));
      return answer;
    } catch (error) {
      if (abortSignal.aborted) throw error;
      this.answers.set(address, reasonOf(error));
      logger.debug({ address, err: error }, "no response to a bootstrap request");
      return null;
    }
  }

  #describeAnswer(address: string, { clusterId, self: { nodeId } }: HelloAnswer): string {
    const { initialNodes, store } = this.#options;
    const listed = initialNodes.find((node) => node.address === address)?.nodeId ?? nodeId;
    if (listed !== nodeId) {
      return `it is node ${JSON.stringify(nodeId)}, but is listed as ${JSON.stringify(listed)}`;
    }
    if (clusterId === "") return "it is also waiting for a cluster";
    const own = store.identity?.clusterId ?? clusterId;
    return own === clusterId
      ? "it is already in a cluster"
      : "it belongs to a different cluster than this data directory";
  }

  async #join(address: string): Promise<boolean> {
    const { transport, self, store, book, abortSignal, logger } = this.#options;
    const { nodeId } = self;
    const incarnation = this.#incarnation;
    const target = this.#leaderAddress === "" ? address : this.#leaderAddress;
    this.#leaderAddress = "";
    let answer: JoinAnswer;
    try {
      const { commandLevel, labels } = this.#options;
      const payload = JOIN_CODEC.encode({
        nodeId,
        incarnation,
        address: self.address,
        commandLevel,
        labels,
      });
      const call = { payload, timeoutMs: JOIN_TIMEOUT_MS, abortSignal };
      answer = decodeJoinAnswer(await transport.call({ address: target }, METHODS.join, call));
    } catch (error) {
      if (abortSignal.aborted) throw error;
      this.answers.set(target, reasonOf(error));
      logger.debug({ address: target, err: error }, "no response to a join request");
      return false;
    }
    if (answer.outcome === "refused") {
      // A higher incarnation means that an earlier directory was created by a clock that was ahead
      // of this one, so an empty node retries above it. An equal one is this node's own: its join
      // succeeded, and it has been removed since.
      if (store.identity !== null || answer.incarnation <= incarnation) {
        throw new JoinRefusedError({ nodeId, reason: answer.reason });
      }
      this.#incarnation = answer.incarnation + 1;
      return false;
    }
    if (answer.outcome === "again") {
      this.answers.set(target, `its cluster has no leader to accept this node. ${WAY_OUT}`);
      this.#leaderAddress = answer.leaderAddress;
      return false;
    }
    for (const known of answer.known) book.record({ ...known, saidAt: Math.max(1, known.saidAt) });
    const { clusterId, replicaId, replaced } = answer;
    if (replaced !== undefined) {
      const text = "new data directory on a known member; copying the data from the leader";
      logger.warn({ incarnation, replaced }, text);
    }
    const formatVersion = STORAGE_FORMAT_VERSION;
    if (store.identity === null) {
      await store.initialise({ clusterId, nodeId, incarnation, formatVersion });
    }
    await createReplica(store, replicaId);
    return true;
  }
}

function pause({ scheduler, abortSignal }: BootstrapOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      scheduler.clearTimeout(timer);
      reject(abortSignal.reason as Error);
    };
    const timer = scheduler.setTimeout(() => {
      abortSignal.removeEventListener("abort", onAbort);
      resolve();
    }, RETRY_DELAY_MS);
    if (abortSignal.aborted) onAbort();
    else abortSignal.addEventListener("abort", onAbort, { once: true });
  });
}

interface BootstrapRoundsOptions {
  readonly nodeId: string;
  /** Number of nodes that start together. */
  readonly expect: number;
  readonly vote: BootstrapVote;
  readonly scheduler: Scheduler;
}

/**
 * Decides, round by round, whether this node bootstraps a cluster with nodes that it did not know
 * beforehand. It does when it has the smallest id of all empty nodes in view and the expected
 * number of votes, including its own (see {@link BootstrapVote}).
 */
export class BootstrapRounds {
  readonly #options: BootstrapRoundsOptions;
  #isFirst = false;
  #isRequesting = false;
  #requestedAt = 0;

  constructor(options: BootstrapRoundsOptions) {
    this.#options = options;
  }

  /**
   * Starts a round of hellos and returns the request that they carry. The first round only finds
   * out which nodes exist.
   */
  startRound(): BootstrapRequest {
    const { nodeId, vote, scheduler } = this.#options;
    const wasRequesting = this.#isRequesting;
    this.#isRequesting = this.#isFirst && vote.grantTo(nodeId);
    this.#requestedAt = scheduler.now();
    if (this.#isRequesting) return "asks";
    vote.release(nodeId);
    return wasRequesting ? "returns" : "nothing";
  }

  /**
   * Returns whether this node may bootstrap now, given the answers of the round. Requires that no
   * answering node has a cluster.
   */
  mayBootstrap(answers: readonly HelloAnswer[]): boolean {
    const { nodeId, expect, vote, scheduler } = this.#options;
    // A node may have answered at several addresses, and this node may have answered itself.
    const others = new Map(
      answers.filter((one) => one.self.nodeId !== nodeId).map((one) => [one.self.nodeId, one]),
    );
    const founders = [...others].filter(([, answer]) => answer.word !== "none");
    this.#isFirst = founders.every(([id]) => nodeId < id);
    const granted = founders.filter(([, answer]) => answer.word === "given");
    const isFresh = scheduler.now() - this.#requestedAt < VOTE_MS / 2;
    const hasEnough = granted.length + 1 >= expect;
    return this.#isRequesting && this.#isFirst && hasEnough && isFresh && vote.spend();
  }
}

// Nodes that start together with `bootstrapExpect` see different subsets of each other, so two
// could each have the smallest id in view. A node therefore needs n votes to bootstrap.
//
// Invariant: a vote goes to no other node until it is returned, or its holder has not requested it
// for `VOTE_MS`.

/**
 * How long a vote is valid after its holder's last request, in ms. The holder uses no vote older
 * than half of this.
 */
export const VOTE_MS = 10_000;

/** An empty node's vote on which node bootstraps the cluster. */
export class BootstrapVote {
  readonly #nodeId: string;
  readonly #scheduler: Scheduler;
  #holder: string | null = null;
  #requestedAt = 0;
  #isSpent = false;

  constructor(nodeId: string, scheduler: Scheduler) {
    this.#nodeId = nodeId;
    this.#scheduler = scheduler;
  }

  /**
   * Grants the vote to `nodeId` if possible, and returns whether it did. This node's own claim
   * yields to a smaller id.
   */
  grantTo(nodeId: string): boolean {
    const now = this.#scheduler.now();
    const isFree = this.#holder === null || now - this.#requestedAt >= VOTE_MS;
    const givesWay = this.#holder === this.#nodeId && nodeId < this.#nodeId;
    if (this.#isSpent || !(isFree || givesWay || this.#holder === nodeId)) return false;
    this.#holder = nodeId;
    this.#requestedAt = now;
    return true;
  }

  /** Releases the vote if `nodeId` holds it. */
  release(nodeId: string): void {
    if (this.#holder === nodeId) this.#holder = null;
  }

  /**
   * Takes the vote permanently, just before this node bootstraps. Returns false if another node
   * holds it.
   */
  spend(): boolean {
    if (!this.grantTo(this.#nodeId)) return false;
    this.#isSpent = true;
    return true;
  }
}
