/**
 * Chores is the leader's work that belongs to no active run: it gives places to runs that wait in queues, has old runs forgotten, and done
 * what runs that have ended have left behind.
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

/** What they stand on. */
interface BackgroundJobsOptions
  extends OutboxPumpOptions,
    Omit<RetentionScanOptions, "machine">,
    StartQueuesOptions,
    ScheduleUpgradesOptions {
  /** For work that nobody waits for. */
  readonly housekeeping: Scheduler;
}

/** The chores of one group. */
export class BackgroundJobs {
  /** Hears of everything that happens to runs. */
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

  /** The state is there. */
  start(): void {
    this.#retention.start();
  }

  /** This node leads in `term`, and everything before that is applied. */
  leads(term: number): void {
    this.checkOutbox();
    this.starts.begin(term);
    this.schedules.check();
  }

  /** Runs that have ended have left something behind. */
  checkOutbox(): void {
    this.#outbox.wake();
  }

  /** Ends them and waits for what is under way. Idempotent. */
  async close(): Promise<void> {
    this.starts.close();
    await Promise.all([this.#outbox.close(), this.#retention.close()]);
  }
}

// OutboxPump has the outbox emptied while this node leads: what runs that have ended still have to do to others. It names the rows in the
// log, a page at a time, so that no entry has more to do than that, however many runs have ended.

/** What a pump stands on. */
interface OutboxPumpOptions {
  readonly state: StateReader;
  readonly proposals: Proposals;
  /** The term this node leads in, and has applied everything before; null otherwise. */
  readonly term: () => number | null;
  readonly onError: (error: unknown) => void;
}

/** Empties the outbox of one group. */
class OutboxPump {
  readonly #options: OutboxPumpOptions;
  readonly #tasks: TaskGroup;
  #isRunning = false;
  /** Something has come since the outbox was looked at last. */
  #isWoken = false;

  constructor(options: OutboxPumpOptions) {
    this.#options = options;
    this.#tasks = new TaskGroup(options.onError);
  }

  /** There may be something to do: this node leads now, or rows have come. */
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

  /** Does nothing more, and waits for what is being read. Idempotent. */
  close(): Promise<void> {
    return this.#tasks.close();
  }

  /** Has a first page carried out; false when there is none, or another leader has to go on. */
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
