/**
 * HostWatch moves leadership away from a node whose host is unresponsive. The host is the thread
 * that runs the user's functions; Raft continues in its own thread while the host is stuck in one
 * of them. The watch reports that to the Raft core, which reports it to the peers. If this replica
 * leads, the watch transfers leadership to a voter that has reported a responsive host. A host
 * whose disk has stalled can apply nothing, and counts as unresponsive too, but keeps the steps
 * that it has started: they may be what keeps its writes waiting in the thread pool. The leader
 * needs no write to transfer leadership.
 *
 * Invariants: a check never waits for the host or for a transfer; the next check sees the outcome
 * of both. No transfer depends on an answer from the host. Leadership goes only to a node that has
 * reported a responsive host in this term, so two unresponsive hosts do not pass it back and forth.
 *
 * Hosts often hang together, because every node calls every function. A leader therefore reports
 * first and transfers two checks later. By then the others have reported too, and leadership stays
 * where it is.
 */
import type { Status } from "../../replication/raft/status.ts";
import type { Replica } from "../../replication/replica/replica.ts";
import { invariant } from "../../util/base/assert.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Scheduler } from "../../util/system/scheduler.ts";
import { IntervalTimer } from "../interval-timer.ts";
import { withTimeout } from "../members/removal.ts";
import { canLead, successorOf, transferToVoter } from "../members/transfer.ts";
import type { WatchedGroup } from "./definition-watch.ts";

interface WatchedDisk {
  readonly isStalled: () => boolean;
  /** The group that writes to the disk. */
  readonly group: Pick<WatchedGroup, "drain" | "endDrain">;
}

export interface HostWatchOptions {
  /** Returns the time since the host's last sign of life, in ms. Never waits for the host. */
  readonly unresponsiveForMs: () => number;
  /**
   * Time without a sign of life after which the host is unresponsive, in ms. Above 0; Infinity
   * disables the watch. The node loses leadership two to three checks later: 500 to 750 ms, or half
   * to three quarters of this time if it is less than a second.
   */
  readonly timeoutMs: number;
  /** Without it, only the host is watched. */
  readonly disk?: WatchedDisk | undefined;
  readonly replica: Pick<Replica, "status" | "steer" | "appendWaiting">;
  /** Whether leadership may go to a voter, by its replica id. @defaultValue true for all */
  readonly mayLead?: ((replicaId: number) => boolean) | undefined;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Maximum interval between checks, in ms. */
const CHECK_INTERVAL_MAX_MS = 250;
/** Minimum number of checks per timeout. */
const CHECKS_PER_TIMEOUT_MIN = 4;
/** Checks between reporting an unresponsive host and transferring leadership. */
const CHECKS_BEFORE_TRANSFER = 2;
/** The same for a stalled disk, which is found by a timer of its own. */
const STALLED_CHECKS_BEFORE_TRANSFER = 4;
/**
 * Checks without a successor before a warning. One is not enough: a check-quorum round or a term
 * may just have started.
 */
const CHECKS_BEFORE_WARNING = 2;
/** Delay before a failed transfer is retried, in ms. */
const BETWEEN_TRANSFERS_MS = 1000;
/** How long a transfer waits for the drain, in ms. The host may be blocked as well. */
const DRAIN_WAIT_MS = 500;

type HostState = "responsive" | "diskStalled" | "blocked";

/** Keeps leadership away from an unresponsive host. */
export class HostWatch {
  readonly #options: HostWatchOptions;
  readonly #everyMs: number;
  readonly #checks: IntervalTimer;
  #isStarted = false;
  #isStopped = false;
  #checkedAt = 0;
  /** The state last reported to the core, which initially assumes a responsive host. */
  #reported: HostState = "responsive";
  /** True if the last check was skipped because it ran late. */
  #hasSkipped = false;
  #transferredAt = -Infinity;
  /** Checks that found no successor since the host became unresponsive. */
  #checksWithoutSuccessor = 0;
  #stalledChecks = 0;

  constructor(options: HostWatchOptions) {
    const { scheduler, timeoutMs } = options;
    invariant(timeoutMs > 0, `Expected timeoutMs > 0, got ${timeoutMs}`);
    this.#options = options;
    this.#everyMs = Math.min(CHECK_INTERVAL_MAX_MS, timeoutMs / CHECKS_PER_TIMEOUT_MIN);
    const everyMs = this.#everyMs;
    this.#checks = new IntervalTimer({ scheduler, everyMs, work: () => this.#check() });
  }

  /** Starts checking. Idempotent; does nothing after {@link stop}. */
  start(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#checkedAt = this.#options.scheduler.now();
    this.#checks.start();
  }

  /** Stops checking. The core keeps the last reported state. Idempotent. */
  stop(): void {
    this.#isStopped = true;
    this.#checks.stop();
  }

  #check(): void {
    const { unresponsiveForMs, timeoutMs, scheduler, disk } = this.#options;
    const now = scheduler.now();
    const isLate = now - this.#checkedAt > 2 * this.#everyMs;
    this.#checkedAt = now;
    const silentMs = unresponsiveForMs();
    const isSilent = silentMs > timeoutMs;
    // A late check may mean that the whole process was stopped, so the host gets until the next
    // check to respond. Two checks in a row are never skipped, so that a thread that is always late
    // still detects an unresponsive host.
    this.#hasSkipped = isSilent && isLate && !this.#hasSkipped;
    if (this.#hasSkipped) return;
    const isStalled = disk?.isStalled() === true;
    this.#stalledChecks = isStalled ? this.#stalledChecks + 1 : 0;
    this.#report(isSilent ? "blocked" : isStalled ? "diskStalled" : "responsive");
    if (!isSilent && !isStalled) this.#checksWithoutSuccessor = 0;
    else if (silentMs > timeoutMs + CHECKS_BEFORE_TRANSFER * this.#everyMs) {
      const fields = { silentForMs: Math.round(silentMs) };
      const successor = this.#chooseSuccessor("the main thread is unresponsive", fields);
      if (successor !== null) this.#transfer(successor);
    } else if (disk !== undefined && this.#stalledChecks > STALLED_CHECKS_BEFORE_TRANSFER) {
      const successor = this.#chooseSuccessor("the disk has stalled", {});
      if (successor !== null) void this.#drainAndTransfer(disk);
    }
  }

  #report(state: HostState): void {
    if (state === this.#reported) return;
    const isReported = this.#options.replica.steer((node) => {
      node.hostSilent(state !== "responsive", state === "diskStalled");
      return true;
    });
    // There is no core before the log is open.
    if (isReported === true) this.#reported = state;
  }

  /** Returns the node that leadership should go to now, and logs why; null if there is none. */
  #chooseSuccessor(problem: string, fields: Record<string, number>): number | null {
    const { replica, scheduler, logger } = this.#options;
    const now = scheduler.now();
    if (now - this.#transferredAt < BETWEEN_TRANSFERS_MS) return null;
    const status = replica.status();
    // A transfer in progress is timed out by the core.
    if (status === null || status.role !== "leader" || status.leadTransferee !== 0) return null;
    const successor = this.#successor(status);
    if (successor !== null) {
      this.#transferredAt = now;
      logger.warn({ ...fields, successor }, `${problem}; transferring leadership`);
      return successor;
    }
    this.#checksWithoutSuccessor += 1;
    if (this.#checksWithoutSuccessor === CHECKS_BEFORE_WARNING) {
      logger.warn(fields, `${problem}, but no other voter is known to be ready for leadership`);
    }
    return null;
  }

  #transfer(successor: number): void {
    const { replica } = this.#options;
    // The waiting proposals tell the successor which steps go on here.
    replica.appendWaiting();
    replica.steer((node) => {
      node.transferLeader(successor);
    });
  }

  /**
   * A host whose disk counts as stalled may still be starting steps: the write may just have
   * completed, or only the state's may hang. Without a drain, the successor would count those steps
   * as interrupted. The drain does not wait for running steps, which go on here.
   */
  async #drainAndTransfer({ group }: WatchedDisk): Promise<void> {
    const { replica, scheduler, logger } = this.#options;
    try {
      await withTimeout(scheduler, DRAIN_WAIT_MS, group.drain(0));
      const status = this.#isStopped ? null : replica.status();
      // The node that was ready before the drain may no longer be.
      const successor = status && this.#successor(status);
      if (successor === null) return;
      replica.appendWaiting();
      await transferToVoter({ replica, scheduler, successor });
    } catch (err) {
      if (!this.#isStopped) logger.warn({ err }, "failed to transfer leadership");
    } finally {
      group.endDrain();
    }
  }

  #successor(status: Status): number | null {
    const { mayLead } = this.#options;
    return successorOf(status, (progress) => {
      const isAlive = canLead(progress, status) && progress.hostSilent === false;
      return isAlive && (mayLead?.(progress.id) ?? true);
    });
  }
}
