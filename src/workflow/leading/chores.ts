/**
 * Chores is the leader's work that belongs to no active run: it gives places to runs that wait in queues, has old runs forgotten, and done
 * what runs that have ended have left behind.
 */
import type { Scheduler } from "../../util/scheduler.ts";
import { OutboxPump, type OutboxPumpOptions } from "./outbox-pump.ts";
import { RetentionScan, type RetentionScanOptions } from "./retention-scan.ts";
import { ScheduleUpgrades, type ScheduleUpgradesOptions } from "./schedule-upgrades.ts";
import { StartQueues, type StartQueuesOptions } from "./start-queues.ts";

/** What they stand on. */
export interface ChoresOptions
  extends OutboxPumpOptions,
    Omit<RetentionScanOptions, "machine">,
    StartQueuesOptions,
    ScheduleUpgradesOptions {
  /** For work that nobody waits for. */
  readonly housekeeping: Scheduler;
}

/** The chores of one group. */
export class Chores {
  /** Hears of everything that happens to runs. */
  readonly starts: StartQueues;
  readonly schedules: ScheduleUpgrades;
  readonly #outbox: OutboxPump;
  readonly #retention: RetentionScan;

  constructor(options: ChoresOptions) {
    this.starts = new StartQueues(options);
    this.schedules = new ScheduleUpgrades(options);
    this.#outbox = new OutboxPump(options);
    this.#retention = new RetentionScan({ ...options, scheduler: options.housekeeping });
  }

  /** The state is there. */
  start(): void {
    this.#retention.start();
  }

  /** This node leads in `term`, and everything before that is applied. */
  leads(term: number): void {
    this.lookAtOutbox();
    this.starts.begin(term);
    this.schedules.check();
  }

  /** Runs that have ended have left something behind. */
  lookAtOutbox(): void {
    this.#outbox.wake();
  }

  /** Ends them and waits for what is under way. Idempotent. */
  async close(): Promise<void> {
    this.starts.close();
    await Promise.all([this.#outbox.close(), this.#retention.close()]);
  }
}
