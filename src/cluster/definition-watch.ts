/**
 * DefinitionWatch finds workflow definitions that the leader is missing; their runs are blocked. Leadership moves to a node that has a
 * missing one and all others in use that this leader has. Otherwise the runs wait and a warning is logged.
 *
 * The transfers end because each new leader can run strictly more of what is in use: if two nodes each miss a definition of the other,
 * leadership stays. Runs and nodes change meanwhile, so leadership moves at most once a minute of machine time, which is stored in the
 * state.
 */
import type { WorkflowInUse } from "../machine/active-runs.ts";
import {
  isPublished,
  type Published,
  type PublishedWorkflow,
} from "../model/commands/published.ts";
import type { Logger } from "../util/logger.ts";
import type { Scheduler } from "../util/scheduler.ts";
import { IntervalTimer } from "./interval-timer.ts";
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
  /** Returns the workflows registered on this node; null while registration is incomplete. */
  readonly workflows: () => readonly PublishedWorkflow[] | null;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Interval between the leader's checks, in ms. */
const CHECK_INTERVAL_MS = 250;
/** Grace period before a definition counts as missing, in ms: it may be about to be registered. */
const MISSING_GRACE_MS = 5000;
/** Minimum machine time between two transfers for missing definitions, in ms. */
const BETWEEN_TRANSFERS_MS = 60_000;
/** Time that steps in flight get to end before the transfer, in ms. */
const DRAIN_MS = 10_000;

/** Transfers leadership, or warns, when the leader is missing definitions. */
export class DefinitionWatch {
  readonly #options: DefinitionWatchOptions;
  readonly #checks: IntervalTimer;
  /** Time since which each definition has been missing, by name and version. */
  #missingSince = new Map<string, number>();
  readonly #warned = new Set<string>();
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
    const { group, leadership, logger } = this.#options;
    const own = this.#options.workflows();
    if (this.#isBusy) return;
    if (!group.leads || own === null) {
      this.#missingSince.clear();
      return;
    }
    const inUse = [...group.workflowsInUse()];
    const missing = this.#missingPastGrace(inUse.filter((workflow) => !isPublished(own, workflow)));
    if (missing.length === 0 || !leadership.leads()) return;
    const kept = inUse.filter((workflow) => isPublished(own, workflow));
    const successor = this.#successor({ lacking: missing, kept, inUse });
    if (successor === null) {
      this.#warn(missing);
      return;
    }
    if (group.machineTimeNow() - this.#lastTransfer() < BETWEEN_TRANSFERS_MS) return;
    this.#isBusy = true;
    this.#transferToVoter(successor, own)
      .catch((error: unknown) => {
        logger.error({ err: error }, "leadership transfer failed");
      })
      .finally(() => {
        this.#isBusy = false;
      });
  }

  #missingPastGrace(missing: readonly WorkflowInUse[]): WorkflowInUse[] {
    const now = this.#options.scheduler.now();
    const before = this.#missingSince;
    this.#missingSince = new Map(
      missing.map((workflow) => [nameOf(workflow), before.get(nameOf(workflow)) ?? now]),
    );
    for (const name of this.#warned) if (!this.#missingSince.has(name)) this.#warned.delete(name);
    return missing.filter((workflow) => {
      return now - (this.#missingSince.get(nameOf(workflow)) ?? now) >= MISSING_GRACE_MS;
    });
  }

  /** Picks a node that has a missing definition and all those in use that this node has. Prefers the most runs covered, then a voter. */
  #successor(
    of: Readonly<Record<"lacking" | "kept" | "inUse", readonly WorkflowInUse[]>>,
  ): number | null {
    const candidates = this.#options.leadership.candidates().flatMap((replicaId) => {
      const has = this.#publishedBy(replicaId);
      if (has === undefined) return [];
      const isBetter = of.lacking.some((workflow) => isPublished(has.workflows, workflow));
      const isNoWorse = of.kept.every((workflow) => isPublished(has.workflows, workflow));
      if (!isBetter || !isNoWorse) return [];
      const covered = of.inUse.filter((workflow) => isPublished(has.workflows, workflow));
      const runs = covered.reduce((sum, workflow) => sum + workflow.runs, 0);
      return [{ replicaId, runs }];
    });
    const [best] = candidates.sort((one, other) => other.runs - one.runs);
    return best?.replicaId ?? null;
  }

  #publishedBy(replicaId: number): Published | undefined {
    const { group } = this.#options;
    const member = group.members().members.find((one) => one.replicaId === replicaId);
    return member === undefined ? undefined : group.published(member.nodeId);
  }

  #lastTransfer(): number {
    const { group } = this.#options;
    const times = group.members().members.map(({ nodeId }) => {
      return group.published(nodeId)?.handedOverAt ?? 0;
    });
    // 0 means never, which must count as long ago even if machine time starts at 0.
    return Math.max(...times) || -Infinity;
  }

  async #transferToVoter(
    successor: number,
    workflows: readonly PublishedWorkflow[],
  ): Promise<void> {
    const { group, leadership, logger, nodeId, incarnation } = this.#options;
    logger.info(
      { successor },
      "transferring leadership to a node that has the missing workflow definitions",
    );
    const command = publishCommand({ nodeId, incarnation, workflows }, group);
    const recorded = await group.proposeMember({ ...command, handsOver: true });
    if (recorded?.outcome !== "published" || this.#isStopped) return;
    await group.drain(DRAIN_MS);
    if (this.#isStopped) return;
    await leadership.transfer(successor);
    // Ends only this drain: a concurrent close or leave has its own.
    group.endDrain();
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
