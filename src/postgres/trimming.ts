/** Trimming decides when the leader writes a snapshot, which lets it delete the log before the previous one. */
import type { GroupSnapshot } from "../storage/group/snapshot.ts";
import { type Dependencies, Job } from "./job.ts";
import { type PostgresLog, ROW_BYTES } from "./log.ts";
import { writeSnapshot } from "./snapshots.ts";

interface TrimmingParts extends Dependencies {
  readonly log: PostgresLog;
  readonly snapshotAfterBytes: number;
  readonly openSnapshot: () => GroupSnapshot;
}

/** A snapshot is due after this time if the log has grown at all, in ms. */
const INTERVAL_MS = 3_600_000;
/** The log may grow to this multiple of the newest snapshot, so that a large state is not written more often than it changes. */
const SNAPSHOT_MULTIPLE = 2;
const SIZES = `select extract(epoch from now() - snapshot_at) * 1000 as age,
  (select sum(length(bytes) + ${ROW_BYTES}) from raftwork.log where idx > snapshot_idx) as log,
  (select sum(length(bytes)) from raftwork.snapshot where id = snapshot) as snapshot from raftwork.cluster limit 1`;
const SWEEP_MESSAGES =
  "delete from raftwork.message where to_node not in (select id from raftwork.node)";

/** The snapshots that one node writes. */
export class Trimming {
  readonly counts = { sent: 0, sendsFailed: 0 };
  readonly #parts: TrimmingParts;
  readonly #job: Job;
  /** The sizes are read again in another term, at this time, or when this node has appended this much. */
  #next = { term: 0, atMs: 0, appendedBytes: 0 };
  #isStopped = false;

  constructor(parts: TrimmingParts) {
    this.#parts = parts;
    this.#job = new Job("snapshot", parts, () => this.#maybeWrite());
  }

  /** Writes a snapshot if this node leads and one is due. */
  check(): void {
    const { log, scheduler } = this.#parts;
    const { term, atMs, appendedBytes } = this.#next;
    const mayBeDue = scheduler.now() >= atMs || log.appendedBytes >= appendedBytes;
    if (log.leaseTerm !== 0 && (log.leaseTerm !== term || mayBeDue)) this.#job.wake();
  }

  /** Abandons a snapshot in progress. Idempotent. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#job.stop();
  }

  async #maybeWrite(): Promise<void> {
    const { database, log, scheduler, snapshotAfterBytes, openSnapshot } = this.#parts;
    const term = log.leaseTerm;
    if (term === 0) return;
    await database.query(SWEEP_MESSAGES);
    const [sizes] = await database.query<Record<"age" | "log" | "snapshot", string | null>>(SIZES);
    const limitBytes = Math.max(snapshotAfterBytes, SNAPSHOT_MULTIPLE * Number(sizes?.snapshot));
    const leftBytes = limitBytes - Number(sizes?.log);
    const leftMs = sizes?.log === null ? INTERVAL_MS : INTERVAL_MS - Number(sizes?.age);
    const appendedBytes = log.appendedBytes + leftBytes;
    this.#next = { term, atMs: scheduler.now() + leftMs, appendedBytes };
    if (leftBytes > 0 && leftMs > 0) return;
    await log.flushed();
    const leads = (): boolean => !this.#isStopped && log.leaseTerm === term;
    if (!leads() || !log.hasState) return;
    const snapshot = openSnapshot();
    try {
      await writeSnapshot(database, snapshot, { term, leads });
      this.counts.sent += 1;
    } catch (error) {
      this.counts.sendsFailed += 1;
      throw error;
    } finally {
      await snapshot.close();
    }
  }
}
