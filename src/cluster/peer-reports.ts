/**
 * PeerReports keeps what the latest hello of each node has shown: its wall clock, and whether its data directory is empty.
 *
 * Invariants: a peer's clock is kept relative to this node's monotonic clock, so a jump of this node's wall clock shows at once. A node
 * that has not reported its clock, as older versions do not, counts as agreeing.
 */
import { majorityOf } from "../raft/quorum.ts";
import { CLOCK_AHEAD_MAX_MS } from "../replica/log-clock.ts";
import type { Scheduler } from "../util/scheduler.ts";
import type { Hello } from "./messages.ts";

/** The reports of the other nodes. */
export class PeerReports {
  readonly #scheduler: Scheduler;
  readonly #reports = new Map<string, { offsetMs: number | undefined; isEmpty: boolean }>();

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** This node's clock, for a hello or its answer. */
  get wallMs(): number {
    return Math.max(1, Math.floor(this.#scheduler.wallMs()));
  }

  /** True while any clock is far from this node's. Hellos are then exchanged in every round, so that a correction is noticed. */
  get doClocksDiffer(): boolean {
    const isFar = (id: string): boolean => Math.abs(this.aheadOfMs(id)) > CLOCK_AHEAD_MAX_MS;
    return [...this.#reports.keys()].some(isFar);
  }

  /** Records a hello, or the answer to one. */
  received({ self, wallMs, incarnation }: Pick<Hello, "self" | "wallMs" | "incarnation">): void {
    const offsetMs = wallMs === undefined ? undefined : wallMs - this.#scheduler.now();
    this.#reports.set(self.nodeId, { offsetMs, isEmpty: incarnation === 0 });
  }

  keepOnly(peers: ReadonlySet<string>): void {
    for (const nodeId of this.#reports.keys()) if (!peers.has(nodeId)) this.#reports.delete(nodeId);
  }

  isEmpty(nodeId: string): boolean {
    return this.#reports.get(nodeId)?.isEmpty === true;
  }

  /** Returns how far this node's clock is ahead of another's, in ms. */
  aheadOfMs(nodeId: string): number {
    const offsetMs = this.#reports.get(nodeId)?.offsetMs;
    return offsetMs === undefined ? 0 : this.#scheduler.wallMs() - this.#scheduler.now() - offsetMs;
  }

  /** Returns the earliest time that the clocks of most of these nodes have not passed. */
  majorityMs(nodeIds: readonly string[]): number {
    const leads = nodeIds.map((id) => this.aheadOfMs(id)).sort((one, other) => other - one);
    return this.#scheduler.wallMs() - (leads[majorityOf(leads.length) - 1] ?? 0);
  }
}
