/**
 * The leader's background jobs, which belong to no single active run: admitting queued runs, upgrading schedules, removing expired runs,
 * and delivering the outbox of ended runs.
 */

import { type Deliver, encodeCommand } from "../../model/command.ts";
import { DELIVER_ROWS_MAX } from "../../model/limits.ts";
import { allOutbox, parseOutboxKey } from "../../model/run-links.ts";
import type { StateReader } from "../../model/state-reader.ts";
import { readRow } from "../../model/state-rows.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import { TaskGroup } from "../../util/task-group.ts";
import type { Proposals } from "./proposals.ts";
import { RetentionScan, type RetentionScanOptions } from "./retention-scan.ts";
import { ScheduleUpgrades, type ScheduleUpgradesOptions } from "./schedule-upgrades.ts";
import { StartQueues, type StartQueuesOptions } from "./start-queues.ts";

/** Dependencies of all background jobs. */
interface BackgroundJobsOptions
  extends OutboxPumpOptions,
    Omit<RetentionScanOptions, "machine">,
    StartQueuesOptions,
    ScheduleUpgradesOptions {
  /** Scheduler for background work that no caller waits for. */
  readonly housekeeping: Scheduler;
}

/** The background jobs of one group. */
export class BackgroundJobs {
  /** Must be notified of every change to a run. */
  readonly starts: StartQueues;
  readonly schedules: ScheduleUpgrades;
  readonly #outbox: OutboxPump;
  readonly #retention: RetentionScan;

  constructor(options: BackgroundJobsOptions) {
    this.starts = new StartQueues(options);
    this.schedules = new ScheduleUpgrades(options);
    this.#outbox = new OutboxPump(options);
    this.#retention = new RetentionScan({ ...options, scheduler: options.housekeeping });
  }

  /** Called once the state is loaded. */
  start(): void {
    this.#retention.start();
  }

  /** Called when this node leads in `term` and has applied all earlier entries. */
  leads(term: number): void {
    this.checkOutbox();
    this.starts.startTerm(term);
    this.schedules.check();
  }

  /** Called when ended runs have added rows to the outbox. */
  checkOutbox(): void {
    this.#outbox.wake();
  }

  /** Stops the jobs and waits for work in progress. Idempotent. */
  async close(): Promise<void> {
    this.starts.close();
    await Promise.all([this.#outbox.close(), this.#retention.close()]);
  }
}

// The outbox holds what ended runs still have to do to other runs. The leader proposes its rows one page at a time, which bounds the work
// per log entry however many runs have ended.

interface OutboxPumpOptions {
  readonly state: StateReader;
  readonly proposals: Proposals;
  /** The current term if this node leads and has applied all earlier entries; otherwise null. */
  readonly term: () => number | null;
  readonly onError: (error: unknown) => void;
}

/** Empties the outbox of one group. */
class OutboxPump {
  readonly #options: OutboxPumpOptions;
  readonly #tasks: TaskGroup;
  #isRunning = false;
  /** True if rows may have been added since the last scan. */
  #isWoken = false;

  constructor(options: OutboxPumpOptions) {
    this.#options = options;
    this.#tasks = new TaskGroup(options.onError);
  }

  /** Starts delivery. Called when this node becomes the leader, and when rows are added. */
  wake(): void {
    this.#isWoken = true;
    if (this.#isRunning || this.#options.term() === null) return;
    this.#isRunning = true;
    this.#tasks.run("outbox", async () => {
      try {
        while (this.#isWoken && !this.#tasks.closed) {
          this.#isWoken = false;
          while (await this.#deliver());
        }
      } finally {
        this.#isRunning = false;
      }
    });
  }

  /** Stops delivery and waits for the read in progress. Idempotent. */
  close(): Promise<void> {
    return this.#tasks.close();
  }

  /** Delivers the first page. Returns false if the outbox is empty or the page was not committed in this term. */
  async #deliver(): Promise<boolean> {
    const { state, proposals, term } = this.#options;
    const now = term();
    if (now === null) return false;
    const rows: Deliver["rows"][number][] = [];
    for await (const page of state.scan(allOutbox(), { limit: DELIVER_ROWS_MAX })) {
      for (const row of page) rows.push(readRow(state, row, ({ key }) => parseOutboxKey(key)));
    }
    if (rows.length === 0 || term() !== now || this.#tasks.closed) return false;
    return new Promise((resolve) => {
      proposals.propose({
        command: encodeCommand({ type: "Deliver", rows }),
        term: now,
        source: "engine",
        owner: {
          proposalSettled: ({ type }) => {
            resolve(type === "committed");
          },
        },
      });
    });
  }
}
