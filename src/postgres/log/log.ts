/**
 * PostgresLog implements ReplicatedLog on the table `log`. The leader inserts one row for each
 * batch; the others read the rows.
 *
 * Invariants: one read or append is in flight. An append succeeds only while the lease has its
 * term, and only after the entry whose hash it continues. Taking over the lease waits for an append
 * in flight, so a new leader that reads to the end has all entries. A batch keeps its index until
 * it is found in the table or the term ends, so a lost answer never appends it twice.
 */
import { createHash } from "node:crypto";
import { ONLY_GROUP } from "../../cluster/form.ts";
import {
  DatabaseLostCommitsError,
  DatabaseUnavailableError,
  RuntimeClosedError,
} from "../../errors/index.ts";
import { OUTSIDE_SHARE } from "../../model/base/limits.ts";
import { decodeMachineRecord } from "../../model/runs/run-record.ts";
import type {
  AppliedPosition,
  DropReason,
  LogEvent,
  LogPosition,
  LogSink,
  Proposal,
  ProposalSource,
  ReplicatedLog,
} from "../../model/state/replicated-log.ts";
import { MACHINE_KEY } from "../../model/state/state-keys.ts";
import type { StateChanges, StateReader } from "../../model/state/state-reader.ts";
import { readValue } from "../../model/state/state-rows.ts";
import { batchMachineTime } from "../../model/wire/batch.ts";
import { NO_BYTES } from "../../replication/raft/log/types.ts";
import type { HostFigures } from "../../replication/replica/host-figures.ts";
import { LogClock, type ReportedClock } from "../../replication/replica/log-clock.ts";
import { FLUSH_SECONDS } from "../../replication/replica/log-host.ts";
import type { Limits } from "../../replication/replica/options.ts";
import { ProposalQueue } from "../../replication/replica/proposal-queue.ts";
import { invariant } from "../../util/base/assert.ts";
import { Distribution } from "../../util/collections/distribution.ts";
import { BINARY } from "../database/connection.ts";
import { type Database, DURABLY } from "../database/database.ts";
import { type Dependencies, Job, notify } from "../database/job.ts";
import { HASH_BYTES, ORIGIN } from "../database/tables.ts";
import type { LocalState, Position } from "./local-state.ts";
import { readSnapshot } from "./snapshots.ts";

/** Options of a log. */
export interface PostgresLogParts extends Dependencies {
  readonly state: LocalState;
  readonly limits: Limits;
  /** Called after each entry that this node has appended. @defaultValue none */
  readonly onAppended?: (() => void) | undefined;
}

interface Entry extends Position {
  readonly bytes: Uint8Array;
}

/** A result of READ. The entry's columns are null if there is no entry. */
interface ReadRow {
  readonly standby: boolean;
  readonly newest: number | null;
  readonly idx: number | null;
  readonly term: number;
  readonly hash: Buffer;
  readonly bytes: Buffer;
}

const APPEND = `with held as (select from raftwork.cluster where term = $2 for share),
  made as (insert into raftwork.log select $1, $2, $3, $4 from held
    where exists (select from raftwork.log where idx = $1::bigint - 1 and hash = $5) on conflict do nothing returning 1)
  select exists (select from held) as held, exists (select from made) as made, ${DURABLY}`;
const END = "select pg_is_in_recovery() as standby, max(idx) as newest from raftwork.log";
/**
 * Returns the entry that this node has last, without its bytes, and those after it up to a size.
 */
const READ = `select standby, newest, idx, term, hash, bytes from (${END}) ending left join (
    select *, sum(length(bytes)) over (order by idx) - length(bytes) as before from (
      select idx, term, hash, case when idx > $1::bigint then bytes else '' end as bytes
      from raftwork.log where idx >= $1::bigint order by idx limit 1000) entries
  ) sized on before < $2::bigint order by idx`;
const { boolean, bigint, bytea } = BINARY;
const COLUMNS = {
  standby: boolean,
  newest: bigint,
  idx: bigint,
  term: bigint,
  hash: bytea,
  bytes: bytea,
};
/** Size of one read, in bytes. Its entries are applied without a pause. */
const READ_BYTES = 512 * 1024;
/** Time between the log lines of a node that is catching up, in ms. */
const PROGRESS_INTERVAL_MS = 5000;
/** Approximate size of a row without its batch, in bytes. */
export const ROW_BYTES = 100;

/** The log of one node. */
export class PostgresLog implements ReplicatedLog {
  readonly group: number = ONLY_GROUP;
  hasFollowers = false;
  /** Returns the first entry of a term of this node. */
  firstEntry = (): Uint8Array => NO_BYTES;
  /** True if other nodes wait for notifications of new entries. */
  hasListeners = false;
  /** Size of the rows that this node has appended, in bytes. */
  appendedBytes = 0;
  /** If set, each read and append first waits for it. */
  backpressure: (() => Promise<void>) | null = null;
  /** The lease allows no step before this reading of the monotonic clock. */
  noStepsUntil: number = -Infinity;
  /** Null before the first heartbeat. */
  databaseClock: ReportedClock | null = null;
  /** Returns the time of the database. */
  readonly referenceMs = (isFreshOnly = false): number =>
    this.#parts.scheduler.wallMs() - (this.databaseClock?.aheadOfMs(isFreshOnly) ?? 0);
  readonly #parts: PostgresLogParts;
  readonly #proposals: ProposalQueue;
  readonly #transfers: Job;
  readonly #reads: Job;
  readonly #notifications: Job;
  readonly #flushes = new Distribution(FLUSH_SECONDS);
  #clock: LogClock;
  #sink: LogSink | null = null;
  /**
   * The newest entry that is known to be committed. Its hash is empty until the first read of an
   * empty node.
   */
  #last: Position;
  /** The end of the table at the last read. */
  #newestIndex = 0;
  #isBehind = true;
  #events: LogEvent[] = [];
  #isDeliveryDue = false;
  #undelivered: Entry[] = [];
  #unapplied: Entry[] = [];
  /** The newest applied entry, and the applied ones that were not submitted for saving. */
  #applied: Position;
  #unsaved: Position[] = [];
  /** The term of the lease that this node holds; 0 if it holds none. */
  #leaseTerm = 0;
  #leaseUntil = -Infinity;
  /** The term in which this node leads, once its first entry is committed; otherwise 0. */
  #term = 0;
  /** Batches of the term that are not known to be in the table. */
  #unwritten: Uint8Array[] = [];
  /**
   * True after a failed append. It is repeated before any read, because only a commit waits for the
   * synchronous standby.
   */
  #isAppendInDoubt = false;
  #readWaiters: { resolve(index: number): void; reject(error: Error): void }[] = [];
  #saveWaiters: { readonly index: number; resolve(): void }[] = [];
  /**
   * While this node needs more than one read to catch up: the entry after which it began, and when
   * it last logged its progress.
   */
  #catchingUp: { readonly from: number; loggedAt: number } | null = null;
  #snapshotsReceived = 0;
  #isClosed = false;

  private constructor(parts: PostgresLogParts) {
    this.#parts = parts;
    this.#proposals = new ProposalQueue(parts.limits);
    this.#transfers = new Job("log", parts, () => this.#transfer());
    this.#reads = new Job("read index", parts, () => this.#answerReads());
    this.#notifications = new Job("notify", parts, () => notify(parts, "log"));
    this.#clock = new LogClock({ ...parts, referenceMs: this.referenceMs }, 0);
    this.#last = parts.state.position ?? { index: ORIGIN, term: ORIGIN, hash: NO_BYTES };
    this.#applied = this.#last;
  }

  /**
   * Checks the local state against the table, and replaces it if the entries after it are trimmed.
   * @throws {DatabaseLostCommitsError}
   */
  static async load(parts: PostgresLogParts): Promise<PostgresLog> {
    await parts.state.maybeDiscard();
    const log = new PostgresLog(parts);
    // The whole log remains until the second snapshot, so a read alone would replay it.
    if (!log.hasState) await log.#install();
    await log.#read();
    return log;
  }

  get database(): string {
    return this.#parts.database.name;
  }

  get diskState(): StateReader {
    return this.#parts.state.reader;
  }

  /** Listeners are not notified of the entries that were committed before this node opened. */
  get position(): LogPosition {
    const { position, generation } = this.#parts.state;
    const appliedIndex = position?.index ?? ORIGIN;
    return { appliedIndex, generation, notifiedIndex: Math.max(appliedIndex, this.#newestIndex) };
  }

  /** False until the first save of a new cluster. */
  get hasState(): boolean {
    return this.#parts.state.position !== null;
  }

  get inFlightBytes(): number {
    return this.#proposals.inFlightBytes;
  }

  get leaseLeftMs(): number {
    return this.#leaseUntil - this.#parts.scheduler.now();
  }

  /** The term of the lease that this node holds; 0 if it holds none. */
  get leaseTerm(): number {
    return this.#leaseTerm;
  }

  open(sink: LogSink, loaded: { machineTime: number }): void {
    invariant(this.#sink === null, "the stream of a group was opened twice");
    this.#sink = sink;
    this.#clock.observe(loaded.machineTime);
    this.#deliverSoon();
    this.#transfers.wake();
  }

  propose(proposal: Proposal): void {
    const { ticket, term, source } = proposal;
    if (this.#isClosed) return;
    if (this.#term === 0) return this.#drop([ticket], "notLeader");
    if (term !== this.#term) return this.#drop([ticket], "staleTerm");
    if (!this.#hasCapacity(source)) return this.#drop([ticket], "overloaded");
    this.#proposals.push(proposal);
    this.#transfers.wake();
  }

  #hasCapacity(source: ProposalSource): boolean {
    const { inFlightBytesMax } = this.#parts.limits;
    return source === "engine" || this.inFlightBytes < inFlightBytesMax * OUTSIDE_SHARE;
  }

  machineTimeNow(): number {
    return this.#clock.now();
  }

  hasLease(): boolean {
    const now = this.#parts.scheduler.now();
    return now >= this.noStepsUntil && now <= this.#leaseUntil;
  }

  applied({ appliedIndex, generation }: AppliedPosition): void {
    if (generation !== this.#parts.state.generation) return;
    const before = this.#applied.index;
    invariant(appliedIndex >= before, () => `applied ${appliedIndex}, was ${before} before`);
    for (const { index, term, hash } of this.#unapplied.splice(0, appliedIndex - before)) {
      this.#applied = { index, term, hash };
      this.#unsaved.push(this.#applied);
    }
    if (this.#undelivered.length > 0) this.#deliverSoon();
  }

  save(change: AppliedPosition & { readonly changes: StateChanges }): void {
    const { appliedIndex, generation, changes } = change;
    const { state, onFatal } = this.#parts;
    if (generation !== state.generation || this.#isClosed) return;
    const at = this.#unsaved.findLastIndex(({ index }) => index === appliedIndex);
    const position = appliedIndex === this.#applied.index ? this.#applied : this.#unsaved[at];
    invariant(position !== undefined, () => `a save of ${appliedIndex}, which is not applied`);
    this.#unsaved = this.#unsaved.slice(Math.max(0, at));
    void state.save(changes, position, generation).then((isSaved) => {
      if (isSaved) this.#saved({ type: "saved", appliedIndex }, appliedIndex);
    }, onFatal);
  }

  flushed(): Promise<void> {
    const { index } = this.#applied;
    if ((this.#parts.state.position?.index ?? ORIGIN) >= index) return Promise.resolve();
    this.#emit({ type: "saveWanted" });
    return new Promise((resolve) => this.#saveWaiters.push({ index, resolve }));
  }

  readIndex(): Promise<number> {
    if (this.#isClosed) return Promise.reject(new RuntimeClosedError());
    this.#reads.wake();
    return new Promise((resolve, reject) => this.#readWaiters.push({ resolve, reject }));
  }

  // ---- the host's side

  /** Reads new entries, and checks that the table still has the old ones. */
  poll(): void {
    this.#isBehind = true;
    this.#transfers.wake();
  }

  /**
   * Called when this node has acquired or renewed the lease. `until` is a reading of the monotonic
   * clock.
   */
  leased(term: number, until: number): void {
    if (term !== this.#leaseTerm) {
      this.stepDown();
      this.#clock.correct();
      this.#leaseTerm = term;
      this.poll();
    }
    this.#leaseUntil = until;
  }

  /** Ends this node's term, if it has one. */
  stepDown(): void {
    if (this.#term !== 0) this.#clock.observe(this.#clock.now());
    if (this.#term !== 0) this.#emit({ type: "lostLeadership", term: this.#term });
    this.#drop(this.#proposals.termEnded(), "notLeader");
    this.#term = 0;
    this.#leaseTerm = 0;
    this.#leaseUntil = -Infinity;
    this.#unwritten = [];
    this.#isAppendInDoubt = false;
  }

  /** Reports the holder of the lease; 0 if there is none. */
  leaderKnown(term: number, leaderReplicaId: number, isPlanned = false): void {
    if (this.#leaseTerm === 0) this.#clock.correct();
    this.#emit({ type: "leaderKnown", term, leaderReplicaId, ...(isPlanned && { isPlanned }) });
  }

  /** Rejects the reads that wait. */
  rejectReads(error: Error): void {
    for (const waiter of this.#readWaiters.splice(0)) waiter.reject(error);
  }

  figures(): HostFigures {
    const received = this.#snapshotsReceived;
    const snapshots = { sent: 0, sendsFailed: 0, received, receivesFailed: 0 };
    const commitIndex = Math.max(this.#last.index, this.#newestIndex);
    return { commitIndex, peers: [], snapshots, flushes: this.#flushes.spread() };
  }

  /**
   * Ends the stream. Resolves when the statement in flight and all writes to the local state have
   * ended. Idempotent.
   */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sink = null;
    this.#leaseUntil = -Infinity;
    this.rejectReads(new RuntimeClosedError());
    for (const waiter of this.#saveWaiters.splice(0)) waiter.resolve();
    await Promise.all([this.#transfers.stop(), this.#reads.stop(), this.#notifications.stop()]);
    await this.#parts.state.settled();
  }

  // ---- private

  async #transfer(): Promise<void> {
    if (this.backpressure !== null) await this.backpressure();
    if (this.#isClosed) return;
    if (!this.#isBehind || this.#isAppendInDoubt) await this.#append();
    // Otherwise the sink is behind, and `#deliver` wakes this job.
    else if (this.#undelivered.length === 0) await this.#read();
    else return;
    this.#deliver();
  }

  async #append(): Promise<void> {
    const { database, scheduler } = this.#parts;
    const term = this.#leaseTerm;
    if (term !== 0 && this.#unwritten.length === 0) this.#pack(term);
    const [bytes] = this.#unwritten;
    if (bytes === undefined) return;
    const previous = this.#last;
    const entry = entryAfter(previous, term, bytes);
    const values = [entry.index, term, entry.hash, bytes, previous.hash];
    const startedAt = scheduler.now();
    // Only retries could pile up behind a lock.
    const isBare = !this.#isAppendInDoubt;
    this.#isAppendInDoubt = true;
    const [result] = await database.query<Record<"held" | "made", boolean>>(APPEND, values, isBare);
    this.#isAppendInDoubt = false;
    this.#flushes.add(scheduler.now() - startedAt);
    if (result?.made === true) return this.#committed(entry);
    if (result?.held !== true && this.#leaseTerm === term) this.stepDown();
    // An earlier attempt may have succeeded, or the table has lost the previous entry.
    this.poll();
  }

  /** Packs the waiting proposals, or the first entry of a term. */
  #pack(term: number): void {
    if (this.#term === 0) this.#unwritten = [this.firstEntry()];
    if (!this.#proposals.hasWaiting) return;
    this.#unwritten = [...this.#proposals.pack({ machineTime: this.#clock.now(), term })];
    const first = this.#last.index + 1;
    this.#proposals.recordAppended(
      this.#unwritten.map((data, at) => ({ type: "normal", index: first + at, term, data })),
    );
  }

  async #read(): Promise<void> {
    const { index, hash } = this.#last;
    this.#isBehind = false;
    try {
      const { database, state } = this.#parts;
      // Applying is faster than saving, and unsaved changes stay in memory.
      const saved = this.#catchingUp && state.settled();
      const [[first, ...rows]] = await Promise.all([readFrom(database, index), saved]);
      this.#newestIndex = Number(first.newest);
      if (first.idx === null) throw this.#lost(`its log ends at entry ${this.#newestIndex}`);
      if (first.idx > index) {
        if (await this.#install()) return;
        throw this.#lost("the next entry is missing, and no snapshot has it");
      }
      if (hash.length === 0) this.#applied = this.#last = { ...this.#last, hash: first.hash };
      else if (!first.hash.equals(hash)) throw this.#lost(`it has another entry ${index}`);
      for (const row of rows) {
        const entry = entryAfter(this.#last, row.term, row.bytes);
        if (!row.hash.equals(entry.hash)) throw this.#lost("the next entry is missing or changed");
        this.#committed(entry);
      }
      this.#isBehind ||= this.#last.index < this.#newestIndex;
      const from = this.#catchingUp?.from ?? index;
      if (this.#last.index >= this.#newestIndex) this.#catchingUp = null;
      else
        this.#logProgress("log", {
          done: this.#last.index - from,
          total: this.#newestIndex - from,
        });
    } catch (error) {
      this.#isBehind = true;
      throw error;
    }
  }

  #logProgress(part: "snapshot" | "log", { done, total }: { done: number; total: number }): void {
    const { scheduler, logger } = this.#parts;
    this.#catchingUp ??= { from: this.#last.index, loggedAt: scheduler.now() };
    if (scheduler.now() - this.#catchingUp.loggedAt < PROGRESS_INTERVAL_MS) return;
    this.#catchingUp.loggedAt = scheduler.now();
    logger.info(
      { part, percent: Math.floor((100 * done) / total) },
      "loading the state from the database",
    );
  }

  /** Resolves with false if no snapshot is newer than this node's last entry. */
  async #install(): Promise<boolean> {
    const { database, state } = this.#parts;
    const snapshot = await readSnapshot(database, this.#last.index, (read) =>
      this.#logProgress("snapshot", read),
    );
    if (snapshot === null) return false;
    const { position, pages } = snapshot;
    await state.install(pages, position, () => {
      this.#last = this.#applied = position;
      this.#unapplied = [];
      this.#unsaved = [];
      this.#isBehind = true;
      this.#catchingUp = null;
      this.#snapshotsReceived += 1;
      this.#proposals.forgetAppended();
      const machine = readValue(state.reader, MACHINE_KEY, decodeMachineRecord);
      this.#clock.observe(machine?.machineTime ?? 0);
      if (this.#sink === null) return;
      const { index, term } = position;
      this.#saved({ type: "snapshotInstalled", index, term, generation: state.generation }, index);
    });
    return true;
  }

  #committed(entry: Entry): void {
    const { index, term, bytes } = entry;
    if (term === this.#leaseTerm) {
      const own = this.#unwritten.shift();
      if (own !== bytes && (own === undefined || Buffer.compare(own, bytes) !== 0)) {
        throw this.#lost(`another node has led in term ${term} too`);
      }
      this.appendedBytes += bytes.length + ROW_BYTES;
      if (this.#term === 0) this.#events.push({ type: "becameLeader", term, firstIndex: index });
      this.#term = term;
      if (this.hasListeners) this.#notifications.wake();
      this.#parts.onAppended?.();
    } else {
      if (term > this.#leaseTerm && this.#leaseTerm !== 0) this.stepDown();
      if (bytes.length > 0) this.#clock.observe(batchMachineTime(bytes));
    }
    this.#last = entry;
    this.#undelivered.push(entry);
  }

  /** Passes the events to the sink, with as many entries as the window allows. */
  #deliver(): void {
    if (this.#sink === null) return;
    const events = this.#events;
    this.#events = [];
    let leftBytes = this.#parts.limits.windowBytes;
    for (const { bytes } of this.#unapplied) leftBytes -= bytes.length;
    let count = 0;
    for (const entry of this.#undelivered) {
      const { index, term, bytes } = entry;
      leftBytes -= bytes.length;
      if (leftBytes < 0 && this.#unapplied.length > 0) break;
      const { tickets, lost } = this.#proposals.settle(entry);
      if (lost && tickets !== null) events.push({ type: "dropped", tickets, reason: "notLeader" });
      events.push({ type: "committed", index, term, bytes, tickets: lost ? null : tickets });
      this.#unapplied.push(entry);
      count += 1;
    }
    this.#undelivered.splice(0, count);
    if (events.length > 0) this.#sink.onEvents(events);
    const isStarting = this.#leaseTerm !== this.#term;
    const hasAppends = isStarting || this.#unwritten.length > 0 || this.#proposals.hasWaiting;
    if (this.#isBehind ? this.#undelivered.length === 0 : hasAppends) this.#transfers.wake();
  }

  readonly #deliverNow = (): void => {
    this.#isDeliveryDue = false;
    try {
      this.#deliver();
    } catch (error) {
      this.#parts.onFatal(error);
    }
  };

  #deliverSoon(): void {
    if (this.#isDeliveryDue) return;
    this.#isDeliveryDue = true;
    this.#parts.scheduler.setImmediate(this.#deliverNow);
  }

  #emit(event: LogEvent): void {
    this.#events.push(event);
    this.#deliverSoon();
  }

  #drop(tickets: readonly number[], reason: DropReason): void {
    if (tickets.length > 0) this.#emit({ type: "dropped", tickets, reason });
  }

  /**
   * Reports at once that the state on disk has changed, because the sink reads it through its
   * overlay.
   */
  #saved(event: LogEvent, savedIndex: number): void {
    this.#events.push(event);
    this.#deliverNow();
    const waiters = this.#saveWaiters;
    this.#saveWaiters = waiters.filter(({ index }) => index > savedIndex);
    for (const waiter of waiters) if (waiter.index <= savedIndex) waiter.resolve();
  }

  async #answerReads(): Promise<void> {
    // Only a statement that starts after a call can answer it.
    const waiters = new Set(this.#readWaiters);
    if (waiters.size === 0) return;
    const known = this.#last.index;
    const { database } = this.#parts;
    const rows = await database.query<{ standby: boolean; newest: string | null }>(END);
    const [{ newest }] = ofPrimary(database, rows);
    if (Number(newest) < known) throw this.#lost(`its log ends at entry ${newest}`);
    if (Number(newest) > this.#last.index && this.#term === 0) this.poll();
    this.#readWaiters = this.#readWaiters.filter((waiter) => !waiters.has(waiter));
    for (const waiter of waiters) waiter.resolve(Number(newest));
  }

  #lost(found: string): DatabaseLostCommitsError {
    const reason = `this node has entry ${this.#last.index}, but ${found}`;
    return new DatabaseLostCommitsError({ database: this.#parts.database.name, reason });
  }
}

/**
 * Yields the entries after an index, through another.
 * @throws {DatabaseLostCommitsError} for a gap.
 */
export async function* readEntries(
  database: Database,
  after: number,
  through: number,
): AsyncGenerator<Entry> {
  for (let [index, end] = [after, through]; index < end;) {
    const [first, ...rows] = await readFrom(database, index);
    if (first.idx !== index) {
      const reason = `entry ${index} was trimmed while it was read. Stop the nodes, or try again`;
      throw new DatabaseUnavailableError({ database: database.name, reason });
    }
    end = Math.min(end, Number(first.newest));
    let entry: Entry = { ...first, index };
    for (const row of rows.slice(0, through - index)) {
      entry = entryAfter(entry, row.term, row.bytes);
      if (!row.hash.equals(entry.hash)) {
        const reason = `entry ${entry.index} is missing or changed`;
        throw new DatabaseLostCommitsError({ database: database.name, reason });
      }
      yield entry;
    }
    index = entry.index;
  }
}

async function readFrom(database: Database, index: number): Promise<[ReadRow, ...ReadRow[]]> {
  return ofPrimary(database, await database.readBinary(READ, [index, READ_BYTES], COLUMNS));
}

/** A standby may be behind, which must not look like lost commits. */
function ofPrimary<Row extends { standby: boolean }>(
  database: Database,
  [first, ...rows]: Row[],
): [Row, ...Row[]] {
  if (first?.standby === false) return [first, ...rows];
  const reason = "it is a standby. Connect to the primary server";
  throw new DatabaseUnavailableError({ database: database.name, reason });
}

function entryAfter(previous: Position, term: number, bytes: Uint8Array): Entry {
  const index = previous.index + 1;
  const hash = createHash("sha256").update(previous.hash).update(`${index} ${term} `).update(bytes);
  return { index, term, bytes, hash: hash.digest().subarray(0, HASH_BYTES) };
}
