/** MemberAdmin is what users can do about the members from this node: remove one, or leave. */
import type { ClusterAdmin, LeaveOptions, TransferOptions } from "../api/cluster.ts";
import { optionsObject } from "../api/options.ts";
import type { CallOptions } from "../api/run.ts";
import { callBounds } from "../api/start-request.ts";
import {
  LastMemberError,
  MemberNotFoundError,
  NoQuorumError,
  RuntimeClosedError,
} from "../errors/index.ts";
import { assertWellFormed } from "../model/names.ts";
import type { Replica } from "../replica/replica.ts";
import { type Duration, parseTimeLeft } from "../util/duration.ts";
import { ONLY_GROUP } from "./form.ts";
import type { MemberGroup } from "./membership.ts";
import type { TransferRequest } from "./messages.ts";
import { isConfigured } from "./peers.ts";
import { pause, type RemovalDependencies, removeMember } from "./removal.ts";
import { type TransferDependencies, transferLeadership, transferToVoter } from "./transfer.ts";

/** Time for a removal unless the caller says another one, in ms. */
const REMOVE_MS = 10_000;
/** Time that steps in flight get to end when a node leaves. */
const DRAIN_DEFAULT: Duration = "10s";

/** How long a removal may take, in ms. @throws {InvalidArgumentError} naming what is wrong with what was given. */
export function removalTimeout(
  nodeId: string,
  options: Pick<CallOptions, "callTimeout"> | undefined,
): number {
  assertWellFormed(nodeId, "cluster.remove: nodeId");
  const given = optionsObject("cluster.remove", options, { known: ["callTimeout"] });
  return callBounds("cluster.remove", given, REMOVE_MS).timeoutMs;
}

/** How long the parts of a leave may take. @throws {InvalidArgumentError} naming what is wrong with what was given. */
export function leaveBounds(options: LeaveOptions | undefined): {
  readonly drainMs: number;
  readonly timeoutMs: number;
} {
  const known = ["drain", "callTimeout"];
  const { drain = DRAIN_DEFAULT, ...given } = optionsObject("cluster.leave", options, { known });
  const { timeoutMs } = callBounds("cluster.leave", given, REMOVE_MS);
  return { drainMs: parseTimeLeft(drain, "cluster.leave.drain"), timeoutMs };
}

/** Where leadership is to go, and how long that may take. @throws {InvalidArgumentError} naming what is wrong with what was given. */
export function transferBounds(
  options: TransferOptions | undefined,
): TransferRequest & { readonly timeoutMs: number } {
  const known = ["to", "drain", "callTimeout"];
  const field = "cluster.transfer";
  const { to, drain = DRAIN_DEFAULT, ...given } = optionsObject(field, options, { known });
  if (to !== undefined) assertWellFormed(to, `${field}.to`);
  const { timeoutMs } = callBounds(field, given, REMOVE_MS);
  return { nodeId: to ?? "", drainMs: parseTimeLeft(drain, `${field}.drain`), timeoutMs };
}

/** Changes of the members, and of who leads. */
export class MemberAdmin implements Pick<ClusterAdmin, "remove" | "leave" | "transfer"> {
  readonly #dependencies: LeavingDependencies & TransferDependencies;
  #leaving: Promise<void> | null = null;

  constructor(dependencies: LeavingDependencies & TransferDependencies) {
    this.#dependencies = dependencies;
  }

  /** Whether this node is about to leave. */
  get isLeaving(): boolean {
    return this.#leaving !== null;
  }

  async remove(nodeId: string, options?: Pick<CallOptions, "callTimeout">): Promise<void> {
    await removeMember(nodeId, removalTimeout(nodeId, options), this.#dependencies);
  }

  async transfer(options?: TransferOptions): Promise<string> {
    const { timeoutMs, ...request } = transferBounds(options);
    return transferLeadership(request, timeoutMs, this.#dependencies);
  }

  /** Leaves the cluster; whoever calls closes the node then. */
  async leave(options?: LeaveOptions): Promise<void> {
    const bounds = leaveBounds(options);
    this.#leaving ??= this.#leave(bounds);
    await this.#leaving;
  }

  async #leave(bounds: { drainMs: number; timeoutMs: number }): Promise<void> {
    try {
      await leaveCluster(this.#dependencies, bounds);
    } catch (error) {
      this.#leaving = null;
      throw error;
    }
  }
}

// Leaving: a node gives its work away and is removed, by itself. First its steps end, then another one leads, then the members are
// without it, and at last the configuration is; until then its vote is needed, and it stays.

/** What it stands on. */
interface LeavingDependencies extends RemovalDependencies {
  readonly nodeId: string;
  readonly replicaId: number;
  readonly group: MemberGroup & { drain(drainMs: number): Promise<void>; goOn(): void };
  readonly replica: Pick<Replica, "status" | "steer" | "readIndex">;
  /** Asks the others whether the configuration is without this node. */
  readonly askOthers: () => void;
  /** Whether one of them has said so. */
  readonly isOut: () => boolean;
}

/** How long it may take. */
interface LeavingBounds {
  /** Time that steps in flight get to end, in ms. */
  readonly drainMs: number;
  /** From then on, in ms. */
  readonly timeoutMs: number;
}

/** The others are asked this often, in ms. */
const ASK_MS = 50;

/**
 * Takes a node out of its cluster; resolves when the configuration is without it. After a failure it goes on.
 *
 * @throws {LastMemberError} when it is the only member.
 * @throws {NoQuorumError} when nobody could do it in time.
 * @throws {RuntimeClosedError} when it closes meanwhile.
 */
async function leaveCluster(
  dependencies: LeavingDependencies,
  { drainMs, timeoutMs }: LeavingBounds,
): Promise<void> {
  const { group, replica, scheduler, nodeId, abortSignal } = dependencies;
  const { members } = group.members();
  if (members.every((member) => member.nodeId === nodeId)) throw new LastMemberError({ nodeId });
  await group.drain(drainMs);
  const deadline = scheduler.now() + timeoutMs;
  try {
    await transferToVoter({ replica, scheduler });
    await removeItself(dependencies, deadline - scheduler.now());
    await leftConfiguration(dependencies, deadline);
  } catch (error) {
    if (!abortSignal.aborted) group.goOn();
    throw error;
  }
}

/** It is a member no more then: somebody else may have removed it, or a leave before this one that had no time for the rest. */
async function removeItself(dependencies: LeavingDependencies, timeoutMs: number): Promise<void> {
  try {
    await removeMember(dependencies.nodeId, timeoutMs, dependencies);
  } catch (error) {
    if (!(error instanceof MemberNotFoundError)) throw error;
  }
}

async function leftConfiguration(
  { replica, replicaId, scheduler, askOthers, isOut, abortSignal }: LeavingDependencies,
  deadline: number,
): Promise<void> {
  for (;;) {
    if (abortSignal.aborted) throw new RuntimeClosedError();
    const conf = replica.status()?.confState ?? null;
    if (isOut() || (conf !== null && !isConfigured(replicaId, conf))) return;
    if (scheduler.now() >= deadline) {
      const found =
        "has removed this node from its members, and not from its configuration in time; call leave again, when no new node is being added";
      throw new NoQuorumError({ group: ONLY_GROUP, found });
    }
    askOthers();
    await pause(scheduler, { pauseMs: ASK_MS, abortSignal });
  }
}
