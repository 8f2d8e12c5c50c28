/**
 * Snapshots of a replica: sending its state (SnapshotSender), receiving another replica's
 * (SnapshotReceiver), and removing the rows that become obsolete.
 *
 * 1. When a peer needs entries that the log has trimmed, the leader streams its state in chunks. It
 *    first waits until the state on disk includes the latest configuration change, and fewer than
 *    `snapshotsMax` snapshots are in flight.
 * 2. The receiver writes the chunks to disk, beside its own state. A snapshot with a higher index
 *    or from a later term replaces one in progress, and the same one resumes. After
 *    `snapshotStallMs` without progress the snapshot is abandoned.
 * 3. The receiver's Raft core sees the snapshot message only when all rows are durable. If it
 *    accepts, the next flush switches to the new state (docs/internals/storage.md); otherwise the
 *    rows are removed.
 * 4. The event `snapshotInstalled` makes the apply loop drop its overlay and all executors, load
 *    the new state, and replay active runs.
 */
import { MalformedBytesError, SnapshotFailedError } from "../../errors/index.ts";
import { invariant } from "../../util/base/assert.ts";
import type { Logger } from "../../util/base/logger.ts";
import type { Message, PeerId, Snapshot } from "../raft/log/types.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { GroupSave, SnapshotSwitch, StagedRows } from "../storage/group/flush.ts";
import {
  decodeChunk,
  decodeSnapshotHeader,
  encodeSnapshotHeader,
  type GroupSnapshot,
  type SnapshotChunk,
  type SnapshotHeader,
} from "../storage/group/snapshot.ts";
import type { GroupStore } from "../storage/group/store.ts";
import type { SnapshotCounts } from "./host-figures.ts";
import { stallTicksOf } from "./options.ts";
import type { OutgoingSnapshot, ReplicaOptions } from "./replica-host.ts";

/** The snapshots of one replica. */
export class Snapshots {
  readonly #options: ReplicaOptions;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #counts = { sent: 0, sendsFailed: 0, received: 0, receivesFailed: 0 };

  constructor(options: ReplicaOptions) {
    const { store, logger, timing, host } = options;
    this.#options = options;
    this.#sender = new SnapshotSender(options);
    this.#receiver = new SnapshotReceiver({
      store,
      logger,
      stallTicks: stallTicksOf(timing),
      onWork: () => {
        this.sweep();
        host.schedule();
      },
    });
  }

  /** Counts of sent, received and failed snapshots. */
  get counts(): SnapshotCounts {
    return { ...this.#counts };
  }

  /** Whether rows of an incoming snapshot wait for a save, which should start now. */
  get hasStagedRows(): boolean {
    return this.#receiver.hasRows;
  }

  /** Whether rows wait for a save, to be written or to be removed. */
  get hasRows(): boolean {
    return this.#receiver.hasRows || this.#options.store.ranges.hasRemovals;
  }

  /** Whether the core has accepted a snapshot that is not yet written. */
  get isSwitching(): boolean {
    return this.#receiver.isSwitching;
  }

  /**
   * Whether the state on disk may be sent. It must include the newest configuration change;
   * otherwise the receiver might not be in its configuration.
   */
  maySend(newestConfIndex: number): boolean {
    const { store, host } = this.#options;
    if (!this.#sender.hasCapacity) return false;
    if (store.appliedIndex >= newestConfIndex) return true;
    host.forceSave();
    return false;
  }

  /** Sends the state for a snapshot message of the core. */
  send(message: Message, machineTime: number): void {
    this.#sender.send(message, machineTime);
  }

  /** Aborts outgoing snapshots when leadership is lost: no peer would accept them. */
  lostLeadership(): void {
    this.#sender.abort("this node is no longer the leader");
  }

  /**
   * Receives the chunks of a snapshot, unless the core has already committed its index and only
   * needs to respond.
   * @throws {MalformedBytesError} @throws {SnapshotFailedError}
   */
  async receive(
    message: Message,
    from: { chunks: ChunkSource; node: RawNode | null },
  ): Promise<void> {
    const { group, replicaId } = this.#options.store;
    const { term = 0, commit = 0 } = from.node?.basicStatus() ?? {};
    const { type, to } = message;
    if (type !== "snapshot" || to !== replicaId) {
      const expected = `a snapshot to ${replicaId}`;
      throw new MalformedBytesError({ field: "message", expected, found: `${type} to ${to}` });
    }
    if (message.term < term) {
      const reason = `it is from term ${message.term}, the current term is ${term}`;
      throw new SnapshotFailedError({ group, reason });
    }
    if ((message.snapshot?.index ?? Infinity) <= commit) return;
    try {
      await this.#receiver.receive(message, from.chunks);
    } catch (error) {
      this.#counts.receivesFailed += 1;
      throw error;
    }
  }

  /** Reports the outcomes of sent snapshots to the core. */
  report(node: RawNode): void {
    for (const { to, ok } of this.#sender.takeReports()) {
      this.#counts[ok ? "sent" : "sendsFailed"] += 1;
      node.reportSnapshot(to, ok);
    }
  }

  /** Called when the core has accepted a snapshot. Returns the switch to write. */
  accepted(snapshot: Snapshot): SnapshotSwitch {
    return this.#receiver.accepted(snapshot);
  }

  /**
   * Called after the core has stepped these messages and its Ready was handled. A snapshot among
   * them that it has not accepted is refused.
   */
  stepped(messages: readonly Message[]): void {
    this.#receiver.maybeRefused(messages);
  }

  /** Adds the staged rows to a save that starts now. */
  addTo(save: GroupSave): GroupSave {
    return { ...save, staged: this.#receiver.takeRows() };
  }

  /** Called when a save is durable. */
  saved(): void {
    this.#receiver.rowsWritten();
    this.sweep();
  }

  /** Called when a switch is durable. Returns the snapshot's header. */
  switched(): SnapshotHeader {
    const header = this.#receiver.switched();
    this.#counts.received += 1;
    this.sweep();
    return header;
  }

  /** Searches for obsolete rows, if there may be any. The next saves remove them. */
  sweep(): void {
    const { host, store } = this.#options;
    const { ranges } = store;
    if (!ranges.needsReading) return;
    host.tasks.run("remove old state", async () => {
      await ranges.read();
      host.schedule();
    });
  }

  /** Advances time by `ticks`. */
  tick(ticks: number, node: RawNode): void {
    this.#sender.tick(ticks, node);
    this.#receiver.tick(ticks);
  }

  /** Aborts all transfers when the node closes. */
  close(): void {
    this.#sender.abort("the node is closing");
    this.#receiver.close();
  }
}

/** Outcome of sending a snapshot. */
interface SnapshotReport {
  readonly to: PeerId;
  readonly ok: boolean;
}

interface Transfer {
  readonly to: PeerId;
  readonly snapshot: GroupSnapshot;
  readonly abort: AbortController;
  /** Ticks since the last progress. */
  quietTicks: number;
}

/** A peer for which the log is retained until it has caught up. */
interface CatchUp {
  /** The index that the peer has, or will have with its snapshot. The log after it is retained. */
  index: number;
  /** The index at which the peer has caught up; null while the snapshot is in flight. */
  until: number | null;
  ticksLeft: number;
}

/** Snapshot ids are below this. */
const SNAPSHOT_IDS = 2 ** 48;

/**
 * SnapshotSender sends a group's state to peers that need entries which the log no longer has.
 *
 * Invariants: at most one snapshot per peer, and `snapshotsMax` in all. The core gets the
 * outcome of each exactly once, even if the receiver stops reading chunks. The log after a snapshot
 * is retained (within the storage's bound) until the peer has received the snapshot and caught up;
 * otherwise it would need another one.
 */
class SnapshotSender {
  readonly #options: ReplicaOptions;
  readonly #transfers = new Map<PeerId, Transfer>();
  readonly #catchUps = new Map<PeerId, CatchUp>();
  readonly #reports: SnapshotReport[] = [];

  constructor(options: ReplicaOptions) {
    this.#options = options;
  }

  /** Whether another snapshot may start. */
  get hasCapacity(): boolean {
    const { host, limits } = this.#options;
    return host.sendSnapshot !== null && this.#transfers.size < limits.snapshotsMax;
  }

  /** Sends the state for a snapshot message of the core. */
  send(message: Message, machineTime: number): void {
    const { store, limits, random, host, logger } = this.#options;
    const { to, snapshot: announced } = message;
    invariant(announced !== null, "a snapshot message without a snapshot");
    if (this.#transfers.has(to) || !this.hasCapacity) {
      this.#report({ to, ok: false });
      return;
    }
    const snapshot = store.openSnapshot({ chunkBytes: limits.snapshotChunkBytes });
    const { index, term, confState } = snapshot;
    invariant(
      index >= announced.index,
      () => `a snapshot at ${index}, ${announced.index} was announced`,
    );
    const transfer = { to, snapshot, abort: new AbortController(), quietTicks: 0 };
    this.#transfers.set(to, transfer);
    this.#catchUps.set(to, { index, until: null, ticksLeft: this.#stallTicks });
    this.#retainLog();
    const header = { snapshotId: random.below(SNAPSHOT_IDS), machineTime };
    const data = encodeSnapshotHeader(header);
    const outgoing: OutgoingSnapshot = {
      group: store.group,
      message: { ...message, snapshot: { index, term, confState, data } },
      signal: transfer.abort.signal,
      chunks: (from) => this.#chunks(transfer, from),
    };
    logger.info({ to, index }, "sending a snapshot");
    host.tasks.run("snapshot", () => this.#runTransfer(transfer, outgoing));
  }

  /** Returns the outcomes since the last call. */
  takeReports(): readonly SnapshotReport[] {
    return this.#reports.splice(0);
  }

  /** Advances time. Aborts stalled transfers, and releases the log of peers that have caught up. */
  tick(ticks: number, node: RawNode): void {
    for (const transfer of this.#transfers.values()) {
      transfer.quietTicks += ticks;
      if (transfer.quietTicks < this.#stallTicks) continue;
      transfer.abort.abort(this.#failed("timed out waiting for the receiver to read a chunk"));
    }
    if (this.#catchUps.size === 0) return;
    const { progress } = node.status();
    const matches = new Map(progress.map(({ id, match }) => [id, match]));
    for (const [id, catchUp] of this.#catchUps) {
      const match = matches.get(id) ?? Infinity;
      catchUp.index = Math.max(catchUp.index, match);
      if (catchUp.until === null) continue;
      catchUp.ticksLeft -= ticks;
      if (match >= catchUp.until || catchUp.ticksLeft <= 0) this.#catchUps.delete(id);
    }
    this.#retainLog();
  }

  /** Aborts all transfers. Called when this node loses leadership or closes. */
  abort(reason: string): void {
    for (const { abort } of this.#transfers.values()) abort.abort(this.#failed(reason));
    this.#catchUps.clear();
    this.#options.store.retainLog(null);
  }

  get #stallTicks(): number {
    return stallTicksOf(this.#options.timing);
  }

  async #runTransfer(transfer: Transfer, outgoing: OutgoingSnapshot): Promise<void> {
    const { host, logger, store } = this.#options;
    const { to, snapshot } = transfer;
    const { signal } = transfer.abort;
    let ok = false;
    try {
      signal.throwIfAborted();
      const sending =
        host.sendSnapshot?.(outgoing) ??
        Promise.reject(this.#failed("this node has no transport for snapshots"));
      await settledUnless(signal, sending);
      ok = true;
      logger.info({ to, index: snapshot.index }, "sent a snapshot");
    } catch (error) {
      logger.warn({ to, index: snapshot.index, err: error }, "failed to send a snapshot");
    } finally {
      await snapshot.close();
    }
    this.#transfers.delete(to);
    const catchUp = this.#catchUps.get(to);
    if (!ok) this.#catchUps.delete(to);
    else if (catchUp !== undefined) catchUp.until = store.lastIndex();
    this.#report({ to, ok });
  }

  async *#chunks(transfer: Transfer, from: number): AsyncGenerator<Uint8Array> {
    for await (const chunk of transfer.snapshot.chunks(from)) {
      transfer.quietTicks = 0;
      yield chunk;
      transfer.quietTicks = 0;
    }
  }

  #retainLog(): void {
    const indexes = Array.from(this.#catchUps.values(), ({ index }) => index);
    this.#options.store.retainLog(indexes.length === 0 ? null : Math.min(...indexes));
  }

  #report(report: SnapshotReport): void {
    this.#reports.push(report);
    this.#options.host.schedule();
  }

  #failed(reason: string): SnapshotFailedError {
    return new SnapshotFailedError({ group: this.#options.store.group, reason });
  }
}

/** Waits for a promise, or rejects with the signal's reason, whatever comes first. */
function settledUnless(signal: AbortSignal, promise: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => {
      reject(signal.reason as Error);
    };
    signal.addEventListener("abort", onAbort);
    promise
      .finally(() => {
        signal.removeEventListener("abort", onAbort);
      })
      .then(resolve, reject);
  });
}

/** Returns the chunks of a snapshot from number `from` on. */
export type ChunkSource = (from: number) => AsyncIterable<Uint8Array>;

interface SnapshotReceiverOptions {
  readonly store: GroupStore;
  readonly logger: Logger;
  /** A snapshot without progress for this many ticks is abandoned. */
  readonly stallTicks: number;
  /** Called when rows wait to be saved or removed. */
  readonly onWork: () => void;
}

interface Incoming {
  message: Message;
  readonly snapshot: Snapshot;
  readonly header: SnapshotHeader;
  readonly from: PeerId;
  readonly generation: number;
  /** Number of the chunk that comes next. */
  next: number;
  rows: number;
  phase: "receiving" | "handed" | "switching";
  /** True while a call of `take` reads its chunks. */
  isRunning: boolean;
  /** Ends the wait for a chunk or for the disk. */
  fail: ((error: Error) => void) | null;
  quietTicks: number;
}

/** A chunk that waits to be written, or is being written. */
interface Staging {
  readonly rows: StagedRows;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/**
 * SnapshotReceiver writes a group's state from another node, chunk by chunk, into an unused key
 * range. The core gets the snapshot message only when all chunks are on disk.
 *
 * ```
 *   none       -> receiving   it is taken
 *   receiving  -> handed      its last chunk is durable; one that fails is kept for a while, so
 *                             that it can resume
 *   handed     -> switching   the core accepts it; one that is refused, replaced or stalled is
 *                             abandoned
 *   switching  -> none        it is written
 * ```
 *
 * Invariants: at most one snapshot is received at a time. An abandoned snapshot never becomes
 * visible, and its rows are removed. One chunk at a time is in memory.
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #incoming: Incoming | null = null;
  #waiting: Staging | null = null;
  #writing: Staging | null = null;
  #isClosed = false;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Whether rows wait for a save. */
  get hasRows(): boolean {
    return this.#waiting !== null;
  }

  /**
   * Whether the core has accepted a snapshot that is not yet written. State submitted meanwhile is
   * obsolete.
   */
  get isSwitching(): boolean {
    return this.#incoming?.phase === "switching";
  }

  /**
   * Stores the chunks of a snapshot. Resolves when all are on disk; the caller then passes the
   * message to the core.
   * @throws {MalformedBytesError} when bytes are malformed. The transfer can resume after the
   * stored chunks.
   * @throws {SnapshotFailedError} when another snapshot is preferred, or the chunks end too early.
   */
  async receive(message: Message, chunks: ChunkSource): Promise<void> {
    const incoming = this.#startOrResume(message);
    incoming.isRunning = true;
    let iterator: AsyncIterator<Uint8Array> | null = null;
    try {
      iterator = chunks(incoming.next)[Symbol.asyncIterator]();
      for (let isLast = false; !isLast;) {
        const { value, done } = await this.#unlessAbandoned(incoming, iterator.next());
        if (done === true) throw this.#failed("it ended before its last chunk");
        isLast = await this.#takeChunk(incoming, value);
        this.#throwIfAbandoned(incoming);
      }
    } catch (error) {
      // Not awaited, because the source of the chunks may hang.
      iterator?.return?.()?.catch(() => {});
      throw error;
    } finally {
      incoming.isRunning = false;
      incoming.fail = null;
    }
    incoming.phase = "handed";
  }

  // ------------------------------------------------------------------ the disk's side

  /** Takes the rows for a save that starts now. */
  takeRows(): StagedRows | undefined {
    if (this.#waiting === null || this.#writing !== null) return undefined;
    this.#writing = this.#waiting;
    this.#waiting = null;
    return this.#writing.rows;
  }

  /** Called when the rows of that save are durable. */
  rowsWritten(): void {
    this.#writing?.resolve();
    this.#writing = null;
  }

  // ------------------------------------------------------------------ the core's side

  /**
   * Called when the core has accepted the stored snapshot. Returns the switch for the next flush.
   */
  accepted(snapshot: Snapshot): SnapshotSwitch {
    const incoming = this.#incoming;
    invariant(
      incoming !== null &&
        incoming.phase === "handed" &&
        incoming.snapshot.index === snapshot.index,
      () => `the core installs a snapshot at ${snapshot.index} whose state was not received`,
    );
    incoming.phase = "switching";
    const { index, term, confState } = snapshot;
    return { generation: incoming.generation, index, term, confState };
  }

  /**
   * Abandons the snapshot if its message is among those that the core has stepped without accepting
   * it: the core has something newer.
   */
  maybeRefused(messages: readonly Message[]): void {
    if (this.#incoming?.phase !== "handed" || !messages.includes(this.#incoming.message)) return;
    this.#abandon("the cluster no longer needs it");
  }

  /** Called when the switch is durable. Returns the snapshot's header. */
  switched(): SnapshotHeader {
    const incoming = this.#incoming;
    invariant(
      incoming?.phase === "switching",
      "a snapshot switch completed that was not requested",
    );
    this.#incoming = null;
    return incoming.header;
  }

  // ------------------------------------------------------------------ time and closing

  /** Advances time, and abandons a stalled snapshot. */
  tick(ticks: number): void {
    const incoming = this.#incoming;
    if (incoming === null || incoming.phase !== "receiving") return;
    incoming.quietTicks += ticks;
    if (incoming.quietTicks >= this.#options.stallTicks)
      this.#abandon("timed out waiting for a chunk");
  }

  /** Fails the current snapshot and accepts no more. */
  close(): void {
    this.#isClosed = true;
    const error = this.#failed("the node is closing");
    this.#incoming?.fail?.(error);
    this.#waiting?.reject(error);
    this.#writing?.reject(error);
  }

  // ------------------------------------------------------------------ private

  /** Resumes the same snapshot, or starts one that is preferred to the current one. */
  #startOrResume(message: Message): Incoming {
    const { store } = this.#options;
    const { snapshot, from } = message;
    if (this.#isClosed) throw this.#failed("the node is closing");
    if (snapshot === null) {
      const field = "message.snapshot";
      throw new MalformedBytesError({ field, expected: "a snapshot", found: "none" });
    }
    const header = decodeSnapshotHeader(snapshot.data);
    const known = this.#incoming;
    if (known !== null) {
      if (known.phase !== "receiving") throw this.#failed("another one is being installed");
      const isSame =
        known.from === from &&
        known.snapshot.index === snapshot.index &&
        known.header.snapshotId === header.snapshotId;
      if (isSame && !known.isRunning) {
        known.message = message;
        known.quietTicks = 0;
        return known;
      }
      const isNewer =
        message.term > known.message.term ||
        (message.term === known.message.term && snapshot.index > known.snapshot.index);
      if (known.isRunning && !isNewer) throw this.#failed("another one is already being received");
      this.#abandon("another one replaced it");
    }
    const incoming: Incoming = {
      message,
      snapshot,
      header,
      from,
      generation: store.ranges.startStaging(),
      next: 0,
      rows: 0,
      phase: "receiving",
      isRunning: false,
      fail: null,
      quietTicks: 0,
    };
    this.#incoming = incoming;
    this.#options.logger.info({ from, index: snapshot.index }, "receiving a snapshot");
    return incoming;
  }

  /** Writes a chunk to disk. Returns true if it was the last one. */
  async #takeChunk(incoming: Incoming, encoded: Uint8Array): Promise<boolean> {
    this.#throwIfAbandoned(incoming);
    const { group } = this.#options.store;
    const { index } = incoming.snapshot;
    const chunk = decodeChunk(encoded, { group, index, number: incoming.next });
    const rowsThrough = incoming.rows + chunk.keys.length;
    if (chunk.rowsThrough !== rowsThrough) {
      throw new MalformedBytesError({
        field: "chunk.rowsThrough",
        expected: `${rowsThrough}`,
        found: `${chunk.rowsThrough}`,
      });
    }
    incoming.quietTicks = 0;
    await this.#unlessAbandoned(incoming, this.#stage(incoming, chunk));
    incoming.next += 1;
    incoming.rows = rowsThrough;
    return chunk.isLast;
  }

  /**
   * Waits for a promise, or rejects when the snapshot is abandoned. `Promise.race` with a
   * long-lived promise would retain every chunk.
   */
  #unlessAbandoned<T>(incoming: Incoming, promise: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      incoming.fail = reject;
      promise.then(resolve, reject);
    });
  }

  /**
   * Must be checked after each `await`: other code may run between the end of a wait and its
   * continuation.
   */
  #throwIfAbandoned(incoming: Incoming): void {
    if (this.#incoming !== incoming || this.#isClosed) throw this.#failed("it was abandoned");
  }

  #stage({ generation }: Incoming, { keys, values }: SnapshotChunk): Promise<void> {
    if (keys.length === 0) return Promise.resolve();
    invariant(this.#waiting === null, "a chunk arrived while another one is being written");
    return new Promise((resolve, reject) => {
      this.#waiting = { rows: { generation, keys, values }, resolve, reject };
      this.#options.onWork();
    });
  }

  #abandon(reason: string): void {
    const incoming = this.#incoming;
    if (incoming === null) return;
    const { from, snapshot } = incoming;
    this.#options.logger.warn({ from, index: snapshot.index, reason }, "abandoned a snapshot");
    this.#incoming = null;
    // Rows that are already being written are removed with the rest afterwards.
    this.#waiting = null;
    this.#options.store.ranges.abandon();
    incoming.fail?.(this.#failed(reason));
    this.#options.onWork();
  }

  #failed(reason: string): SnapshotFailedError {
    return new SnapshotFailedError({ group: this.#options.store.group, reason });
  }
}
