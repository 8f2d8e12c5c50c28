/**
 * Formation: how a node with an empty directory becomes part of a cluster. Of the nodes that are listed, the one with
 * the smallest id forms a cluster of itself, once all of them have said that they are empty; the others join, as does everybody
 * who hears of a cluster. A node that is told whom to join never forms one: its list says who else is let in.
 *
 * Invariants: a cluster is founded only when every listed node was seen empty, so a wiped node never founds a second one
 * beside a living one; identity and group of a node are written before anything of its replica leaves it. A crash between the two
 * is finished at the next start: whoever has an identity and no group is the founder only if nobody else is of its cluster, because
 * others are taken into a cluster by its group.
 */
import { JoinRefusedError } from "../errors/index.ts";
import { STORAGE_FORMAT_VERSION } from "../storage/journal/records.ts";
import type { NodeStore } from "../storage/node-store.ts";
import type { Transport } from "../transport/transport.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { CandidateSource } from "./discovery/discoveries.ts";
import { FIRST_REPLICA_ID, formAlone, ONLY_GROUP } from "./form.ts";
import { type AddressBook, reasonOf } from "./gossip.ts";
import {
  type BootstrapRequest,
  decodeHelloAnswer,
  decodeJoinAnswer,
  encodeHello,
  encodeJoin,
  type HelloAnswer,
  type JoinAnswer,
  type KnownNode,
  METHODS,
} from "./messages.ts";

/** What an empty node has to go by. */
interface BootstrapOptions {
  readonly store: NodeStore;
  readonly transport: Transport;
  readonly self: KnownNode;
  /** Of the directory that becomes a node now: the first to try, where a directory before this one had a later one. */
  readonly incarnation: number;
  /** The nodes that form the cluster together, this one among them; empty when it only joins. */
  readonly initialNodes: ReadonlyArray<{ readonly nodeId: string; readonly address: string }>;
  /** Addresses of nodes to join. */
  readonly join: readonly string[];
  /** Addresses that are heard of while the node looks; null without discovery. */
  readonly candidates: CandidateSource | null;
  /** How this node founds a cluster with nodes that it does not know beforehand; null when it does not. */
  readonly founding: BootstrapRounds | null;
  /** Highest level of commands that this node knows. */
  readonly commandLevel: number;
  readonly book: AddressBook;
  /** Called before each attempt but the first. */
  readonly onRetry?: (() => void) | undefined;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
  readonly abortSignal: AbortSignal;
}

/** Pause before everybody is asked again, in ms. */
const ASK_AGAIN_MS = 100;
/** Whoever waits for longer says so, and again. In ms. */
const WARN_AFTER_MS = 10_000;
const WARN_AGAIN_MS = 60_000;
/** How long one node may take to answer, in ms. */
const ANSWER_MS = 1000;
/** A join waits for its commit. */
const JOIN_MS = 5000;

/**
 * Gives an empty node its identity and its group; resolves when both are durable.
 *
 * @throws {JoinRefusedError} when the cluster does not take this node.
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
    warnAt = scheduler.now() + WARN_AGAIN_MS;
    const discovered = options.candidates?.addresses() ?? [];
    const asked = [...join, ...initialNodes.map(({ address }) => address), ...discovered];
    const answers = Object.fromEntries(bootstrap.answers);
    const text = "the node still waits for its cluster";
    logger.warn({ asked, founds: join.length === 0, answers }, text);
  }
}

class Bootstrap {
  /** What came of asking each address last, in words. */
  readonly answers: Map<string, string> = new Map();
  readonly #options: BootstrapOptions;
  #incarnation: number;
  #leaderAddress = "";

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#incarnation = options.incarnation;
  }

  /** One round of questions; true when the node is part of a cluster. */
  async attempt(): Promise<boolean> {
    const { initialNodes, self, store } = this.#options;
    const others = initialNodes.filter(({ nodeId }) => nodeId !== self.nodeId);
    const addresses = this.#addresses(others);
    const { founding } = this.#options;
    const wish = founding?.begin() ?? "nothing";
    const answers = await Promise.all(addresses.map((address) => this.#hello(address, wish)));
    const own = store.identity?.clusterId;
    const found = addresses.find((_, at) => {
      const clusterId = answers[at]?.clusterId ?? "";
      return clusterId !== "" && (own === undefined || clusterId === own);
    });
    if (found !== undefined) return this.#join(found);
    if (this.#options.join.length > 0) return false;
    if (founding !== null) {
      if (!founding.mayFound(answers.filter((answer) => answer !== null))) return false;
      await formAlone(store, self.nodeId, this.#incarnation);
      return true;
    }
    const isListed = others.length < initialNodes.length;
    const isSmallest = others.every(({ nodeId }) => self.nodeId < nodeId);
    if (!isListed || !isSmallest) return false;
    const allEmpty = others.every(({ nodeId, address }) => {
      const isIt = (answer: HelloAnswer | null | undefined): boolean =>
        answer?.clusterId === "" && answer.self.nodeId === nodeId;
      // Where discovery says where the listed nodes are, they are known by their names alone.
      return address === "" ? answers.some(isIt) : isIt(answers[addresses.indexOf(address)]);
    });
    if (!allEmpty) return false;
    await formAlone(store, self.nodeId, this.#incarnation);
    return true;
  }

  #addresses(others: ReadonlyArray<{ readonly address: string }>): string[] {
    const { join, candidates, self, book } = this.#options;
    const listed = others.map(({ address }) => address).filter((address) => address !== "");
    // Whoever was heard of may know this node, and not be known by its discovery.
    const heard = candidates === null ? [] : [...candidates.addresses(), ...book.everywhere()];
    const all = new Set([...join, ...listed, ...heard]);
    return [...all].filter((address) => address !== self.address);
  }

  async #hello(address: string, founding: BootstrapRequest): Promise<HelloAnswer | null> {
    const { transport, self, book, logger, abortSignal } = this.#options;
    try {
      const payload = encodeHello({ self, incarnation: 0, founding });
      const call = { payload, timeoutMs: ANSWER_MS, abortSignal };
      const answer = decodeHelloAnswer(await transport.call({ address }, METHODS.hello, call));
      book.heard(answer.self);
      this.answers.set(address, this.#inWords(address, answer));
      return answer;
    } catch (error) {
      if (abortSignal.aborted) throw error;
      this.answers.set(address, reasonOf(error));
      logger.debug({ address, err: error }, "a node that was asked for a cluster did not answer");
      return null;
    }
  }

  #inWords(address: string, { clusterId, self: { nodeId } }: HelloAnswer): string {
    const { initialNodes, store } = this.#options;
    const listed = initialNodes.find((node) => node.address === address)?.nodeId ?? nodeId;
    if (listed !== nodeId) {
      return `it is node ${JSON.stringify(nodeId)}, and listed as ${JSON.stringify(listed)}`;
    }
    if (clusterId === "") return "it waits for its cluster, too";
    const own = store.identity?.clusterId ?? clusterId;
    return own === clusterId ? "it has a cluster" : "it is of another cluster than this directory";
  }

  async #join(address: string): Promise<boolean> {
    const { transport, self, store, book, abortSignal, logger } = this.#options;
    const { nodeId } = self;
    const incarnation = this.#incarnation;
    const target = this.#leaderAddress === "" ? address : this.#leaderAddress;
    this.#leaderAddress = "";
    let answer: JoinAnswer;
    try {
      const { commandLevel } = this.#options;
      const payload = encodeJoin({ nodeId, incarnation, address: self.address, commandLevel });
      const call = { payload, timeoutMs: JOIN_MS, abortSignal };
      answer = decodeJoinAnswer(await transport.call({ address: target }, METHODS.join, call));
    } catch (error) {
      if (abortSignal.aborted) throw error;
      this.answers.set(target, reasonOf(error));
      logger.debug({ address: target, err: error }, "a node that was asked to join did not answer");
      return false;
    }
    if (answer.outcome === "refused") {
      // The clock by which a directory before this one was made was ahead of the one here: nothing is wrong with an empty one. The
      // same incarnation is this one's own: its join had come through, and it was removed since.
      if (store.identity !== null || answer.incarnation <= incarnation) {
        throw new JoinRefusedError({ nodeId, reason: answer.reason });
      }
      this.#incarnation = answer.incarnation + 1;
      return false;
    }
    if (answer.outcome === "again") {
      this.answers.set(
        target,
        "it has a cluster, and nobody leads there who could take this node in",
      );
      this.#leaderAddress = answer.leaderAddress;
      return false;
    }
    for (const known of answer.known) book.heard({ ...known, saidAt: Math.max(1, known.saidAt) });
    const { clusterId, replicaId } = answer;
    const formatVersion = STORAGE_FORMAT_VERSION;
    if (store.identity === null) {
      await store.initialise({ clusterId, nodeId, incarnation, formatVersion });
    }
    await createReplica(store, replicaId);
    return true;
  }
}

/**
 * An empty replica of the group. It stands where the group began, in the configuration of that time: the log, or a
 * snapshot, brings it to the present.
 */
async function createReplica(store: NodeStore, replicaId: number): Promise<void> {
  const confState = {
    voters: [FIRST_REPLICA_ID],
    votersOutgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
  };
  await store.createGroup({ group: ONLY_GROUP, replicaId, confState });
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
    }, ASK_AGAIN_MS);
    if (abortSignal.aborted) onAbort();
    else abortSignal.addEventListener("abort", onAbort, { once: true });
  });
}

// Founding decides, round by round, whether this node founds a cluster with nodes that it did not know beforehand: when it has
// the smallest id of all empty nodes in sight, and the words of as many as are expected, its own among them (see word.ts).

/** What a Founding needs. */
interface BootstrapRoundsOptions {
  readonly nodeId: string;
  /** Number of nodes that start together. */
  readonly expect: number;
  readonly word: BootstrapVote;
  readonly scheduler: Scheduler;
}

/** One node's way to found a cluster. */
export class BootstrapRounds {
  readonly #options: BootstrapRoundsOptions;
  #isFirst = false;
  #isAsking = false;
  #askedAt = 0;

  constructor(options: BootstrapRoundsOptions) {
    this.#options = options;
  }

  /** Begins a round of hellos; returns what they say. The first round only looks who is there. */
  begin(): BootstrapRequest {
    const { nodeId, word, scheduler } = this.#options;
    const hadAsked = this.#isAsking;
    this.#isAsking = this.#isFirst && word.giveTo(nodeId);
    this.#askedAt = scheduler.now();
    if (this.#isAsking) return "asks";
    word.giveBack(nodeId);
    return hadAsked ? "returns" : "nothing";
  }

  /** Whether this node founds the cluster now, by the answers of the round. Nobody who answered has a cluster. */
  mayFound(answers: readonly HelloAnswer[]): boolean {
    const { nodeId, expect, word, scheduler } = this.#options;
    // One node may have answered at several addresses, and this one itself.
    const others = new Map(
      answers.filter((one) => one.self.nodeId !== nodeId).map((one) => [one.self.nodeId, one]),
    );
    const founders = [...others].filter(([, answer]) => answer.word !== "none");
    this.#isFirst = founders.every(([id]) => nodeId < id);
    const given = founders.filter(([, answer]) => answer.word === "given");
    const isFresh = scheduler.now() - this.#askedAt < VOTE_MS / 2;
    const hasEnough = given.length + 1 >= expect;
    return this.#isAsking && this.#isFirst && hasEnough && isFresh && word.spend();
  }
}

// Word is this node's say in who founds a cluster, where the nodes do not know beforehand who the others are (`bootstrapExpect`).
// Nodes that come up together see different ones, and each of two could be the smallest of its own view. So a founder needs the
// words of n nodes, and each node gives its word to one founder only.
//
// Invariant: once a word is given, nobody else gets it until it is given back, or its holder has not asked for {@link VOTE_MS}.

/** How long a word holds after its holder has asked for it, in ms. A founder uses no word that is older than half of it. */
export const VOTE_MS = 10_000;

/** The word of one empty node. */
export class BootstrapVote {
  readonly #nodeId: string;
  readonly #scheduler: Scheduler;
  #holder: string | null = null;
  #askedAt = 0;
  #isSpent = false;

  constructor(nodeId: string, scheduler: Scheduler) {
    this.#nodeId = nodeId;
    this.#scheduler = scheduler;
  }

  /** Whether `nodeId` has the word now. This node's own claim gives way to one with a smaller id. */
  giveTo(nodeId: string): boolean {
    const now = this.#scheduler.now();
    const isFree = this.#holder === null || now - this.#askedAt >= VOTE_MS;
    const givesWay = this.#holder === this.#nodeId && nodeId < this.#nodeId;
    if (this.#isSpent || !(isFree || givesWay || this.#holder === nodeId)) return false;
    this.#holder = nodeId;
    this.#askedAt = now;
    return true;
  }

  /** The holder does not need it any more. */
  giveBack(nodeId: string): void {
    if (this.#holder === nodeId) this.#holder = null;
  }

  /** Takes the word for this node for good, just before it founds a cluster; false when somebody else has it. */
  spend(): boolean {
    if (!this.giveTo(this.#nodeId)) return false;
    this.#isSpent = true;
    return true;
  }
}
