/**
 * DefinitionWatch finds workflow definitions that the leader is missing; their runs are blocked. Leadership moves to a node that has a
 * missing one and all others in use that this leader has. Otherwise the runs wait and a warning is logged.
 *
 * The transfers end because each new leader can run strictly more of what is in use: if two nodes each miss a definition of the other,
 * leadership stays. Runs and nodes change meanwhile, so leadership moves at most once a minute of machine time, which is stored in the
 * state. That limit and the grace period do not apply to a *superset*: a node that has every definition of the leader, in use or not.
 * No run can bring leadership back from it. Every worker is a superset of a node without workflows.
 */
import type { WorkflowInUse } from "../machine/active-runs.ts";
import { isBuiltIn } from "../model/base/names.ts";
import { isPublished, type PublishedWorkflow } from "../model/commands/published.ts";
import { decodeAssignmentsAnswer, encodeStepAssignments } from "../model/commands/step-messages.ts";
import { NO_BYTES } from "../raft/types.ts";
import type { Transport } from "../transport/transport.ts";
import type { Logger } from "../util/logger.ts";
import { Overdue } from "../util/overdue.ts";
import type { Scheduler } from "../util/scheduler.ts";
import { ONLY_GROUP } from "./form.ts";
import { IntervalTimer } from "./interval-timer.ts";
import { sendStepRequest } from "./leader-calls.ts";
import { type PublishingGroup, publishCommand } from "./publishing.ts";
import type { Leadership } from "./transfer.ts";

/** The part of the group that the watch uses. */
export interface WatchedGroup extends PublishingGroup {
  workflowsInUse(): Iterable<WorkflowInUse>;
  machineTimeNow(): number;
  /**
   * Stops starting steps. Resolves when the steps in flight have ended, or after `drainMs`. With `isFinal` this node is about to go, and
   * the result is the node that should lead next.
   */
  drain(drainMs: number, isFinal?: boolean): Promise<string | undefined>;
  /** Ends one drain. Steps start again after the last one. */
  endDrain(): void;
}

export interface DefinitionWatchOptions {
  readonly nodeId: string;
  readonly incarnation: number;
  readonly group: WatchedGroup;
  readonly leadership: Leadership;
  readonly transport: Pick<Transport, "call">;
  /** Returns the workflows registered on this node; null while registration is incomplete. */
  readonly workflows: () => readonly PublishedWorkflow[] | null;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** A node that can run more than the leader. */
interface Successor {
  readonly nodeId: string;
  readonly replicaId: number;
  readonly isSuperset: boolean;
}

/** Interval between the leader's checks, in ms. */
const CHECK_INTERVAL_MS = 250;
/** Grace period before a definition counts as missing, in ms: it may be about to be registered. */
const MISSING_GRACE_MS = 5000;
/** Minimum machine time between two transfers for missing definitions, in ms. */
const BETWEEN_TRANSFERS_MS = 60_000;
/** Minimum time between two transfers by this node, in ms. */
const BETWEEN_OWN_TRANSFERS_MS = 1000;
/** Time that steps in flight get to end before the transfer, in ms. Longer ones continue under the next leader. */
const DRAIN_MS = 700;
/** Time that a successor gets to respond before the next one is asked too, in ms. */
const HEAD_START_MS = 300;

/** Transfers leadership, or warns, when the leader is missing definitions. */
export class DefinitionWatch {
  readonly #options: DefinitionWatchOptions;
  readonly #checks: IntervalTimer;
  readonly #missing = new Overdue(MISSING_GRACE_MS);
  readonly #warned = new Set<string>();
  #transferredAt = -Infinity;
  /** Longer pauses for the successors that did not take over, in ms by replica id, because each transfer stops all steps. */
  readonly #pauses = new Map<number, number>();
  #isBusy = false;
  #isStopped = false;

  constructor(options: DefinitionWatchOptions) {
    this.#options = options;
    const { scheduler } = options;
    this.#checks = new IntervalTimer({
      scheduler,
      everyMs: CHECK_INTERVAL_MS,
      work: () => this.#check(),
    });
  }

  start(): void {
    this.#checks.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.#checks.stop();
  }

  #check(): void {
    const { group, leadership, logger, scheduler } = this.#options;
    const own = this.#options.workflows();
    if (this.#isBusy) return;
    if (this.#pauses.size > 0) this.#pauses.delete(leadership.leader());
    if (!group.leads || own === null) {
      this.#missing.check([], scheduler.now());
      return;
    }
    const inUse = [...group.workflowsInUse()];
    const lacking = inUse.filter((workflow) => !isPublished(own, workflow));
    const overdue = this.#missingPastGrace(lacking);
    if (lacking.length === 0 || !leadership.leads()) return;
    const able = this.#successors(own, { lacking, overdue, inUse });
    if (able.length === 0) this.#warn(overdue);
    const isDue = group.machineTimeNow() - this.#lastTransfer() >= BETWEEN_TRANSFERS_MS;
    const sinceMs = scheduler.now() - this.#transferredAt;
    const successors = able.filter(
      ({ isSuperset, replicaId }) => (isSuperset || isDue) && sinceMs >= this.#pauseMs(replicaId),
    );
    if (successors.length === 0) return;
    this.#isBusy = true;
    this.#transfer(successors, own)
      .catch((error: unknown) => {
        logger.error({ err: error }, "leadership transfer failed");
      })
      .finally(() => {
        this.#isBusy = false;
      });
  }

  #missingPastGrace(missing: readonly WorkflowInUse[]): WorkflowInUse[] {
    this.#missing.check(missing.map(nameOf), this.#options.scheduler.now());
    const { keys } = this.#missing;
    for (const name of this.#warned) if (!keys.has(name)) this.#warned.delete(name);
    return missing.filter((workflow) => keys.has(nameOf(workflow)));
  }

  /** Returns the nodes that have a missing definition and all those in use that this node has: most runs covered first, then voters. */
  #successors(
    own: readonly PublishedWorkflow[],
    of: Readonly<Record<"lacking" | "overdue" | "inUse", readonly WorkflowInUse[]>>,
  ): Successor[] {
    const { group, leadership } = this.#options;
    const { members } = group.members();
    const kept = of.inUse.filter((workflow) => isPublished(own, workflow));
    const all = own.flatMap(({ name, versions }) => versions.map((version) => ({ name, version })));
    const successors = leadership.candidates().flatMap((replicaId) => {
      const nodeId = members.find((one) => one.replicaId === replicaId)?.nodeId;
      if (nodeId === undefined) return [];
      const published = group.published(nodeId)?.workflows ?? [];
      const has = (one: Omit<WorkflowInUse, "runs">): boolean => isPublished(published, one);
      const isSuperset = all.every(has);
      if (!(isSuperset ? of.lacking : of.overdue).some(has) || !kept.every(has)) return [];
      const runs = of.inUse.filter(has).reduce((sum, workflow) => sum + workflow.runs, 0);
      return [{ nodeId, replicaId, isSuperset, runs }];
    });
    return successors.sort((one, other) => other.runs - one.runs);
  }

  /** Returns the first successor that responds and, unless `mayDrain`, is not draining; null if there is none. */
  async #firstOpen(successors: readonly Successor[], mayDrain = false): Promise<Successor | null> {
    const { scheduler } = this.#options;
    const requests: Promise<Successor>[] = [];
    const first = (): Promise<Successor | null> => Promise.any(requests).catch(() => null);
    for (const successor of successors) {
      requests.push(this.#assertOpen(successor, mayDrain));
      const open = await new Promise<Successor | null>((resolve) => {
        const timer = scheduler.setTimeout(() => resolve(null), HEAD_START_MS);
        void first()
          .then(resolve)
          .finally(() => scheduler.clearTimeout(timer));
      });
      if (open !== null || this.#isStopped) return open;
    }
    return first();
  }

  /** Fetches a worker's status with an empty assignment. Term 0 keeps the worker from taking it for a request of its leader. */
  async #assertOpen(successor: Successor, mayDrain: boolean): Promise<Successor> {
    const none = { term: 0, leaderId: 0, replicaId: 0, appliedIndex: 0, contactLeftMs: 0 };
    const payload = encodeStepAssignments({
      ...none,
      group: ONLY_GROUP,
      quote: NO_BYTES,
      steps: [],
    });
    const { nodeId } = successor;
    const answer = await sendStepRequest(nodeId, { method: "steps", payload }, this.#options);
    if (answer.type === "tooOld") return successor;
    if (
      answer.type === "answered" &&
      (mayDrain || !decodeAssignmentsAnswer(answer.payload).isDraining)
    )
      return successor;
    throw new Error(`${nodeId} is draining or does not respond`);
  }

  #pauseMs(replicaId: number): number {
    return this.#pauses.get(replicaId) ?? BETWEEN_OWN_TRANSFERS_MS;
  }

  #lastTransfer(): number {
    const { group } = this.#options;
    const times = group.members().members.map(({ nodeId }) => {
      return group.published(nodeId)?.handedOverAt ?? 0;
    });
    // 0 means never, which must count as long ago even if machine time starts at 0.
    return Math.max(...times) || -Infinity;
  }

  async #transfer(
    successors: readonly Successor[],
    workflows: readonly PublishedWorkflow[],
  ): Promise<void> {
    const { group, leadership, logger, scheduler, nodeId, incarnation } = this.#options;
    const open = await this.#firstOpen(successors);
    // The last worker needs a leader with its code for its last results, and a leader without workflows gives up nothing.
    const mayDrain = open === null && workflows.every(({ name }) => isBuiltIn(name));
    const successor = mayDrain && !this.#isStopped ? await this.#firstOpen(successors, true) : open;
    if (successor === null || this.#isStopped || !group.leads) return;
    const { replicaId } = successor;
    logger.info(
      { successor: replicaId },
      "transferring leadership to a node that has the missing workflow definitions",
    );
    if (!successor.isSuperset) {
      const command = publishCommand({ nodeId, incarnation, workflows }, group);
      const recorded = await group.proposeMember({ ...command, handsOver: true });
      if (recorded?.outcome !== "published" || this.#isStopped) return;
    }
    await group.drain(DRAIN_MS);
    try {
      // The successor may have started to close during the drain.
      if ((await this.#firstOpen([successor], mayDrain)) === null || this.#isStopped) return;
      this.#pauses.set(replicaId, Math.min(4 * this.#pauseMs(replicaId), BETWEEN_TRANSFERS_MS));
      await leadership.transfer(replicaId);
      this.#pauses.delete(leadership.leader());
    } finally {
      this.#transferredAt = scheduler.now();
      // Ends only this drain: a concurrent close or leave has its own.
      group.endDrain();
    }
  }

  #warn(missing: readonly WorkflowInUse[]): void {
    for (const workflow of missing) {
      const name = nameOf(workflow);
      if (this.#warned.has(name)) continue;
      this.#warned.add(name);
      const { name: workflowName, version: workflowVersion, runs } = workflow;
      this.#options.logger.warn(
        { workflowName, workflowVersion, runs },
        "runs are blocked by a missing definition: no other node that can lead has both it and all definitions in use on this node",
      );
    }
  }
}

function nameOf({ name, version }: WorkflowInUse): string {
  return `${version} ${name}`;
}
