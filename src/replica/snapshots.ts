/**
 * Snapshots is everything that a replica does about snapshots: sending its state, receiving another's, and removing the
 * rows that either leaves behind.
 */
import { MalformedBytesError, SnapshotFailedError } from "../errors/index.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Message, PeerId, Snapshot } from "../raft/types.ts";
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
import { invariant } from "../util/assert.ts";
import type { Logger } from "../util/logger.ts";
import type { SnapshotCounts } from "./host-figures.ts";
import { stallTicksOf } from "./options.ts";
import type { OutgoingSnapshot, ReplicaOptions } from "./replica-host.ts";

/** The snapshots of one replica. */
export class Snapshots<R> {
  readonly #options: ReplicaOptions<R>;
  readonly #replica: R;
  readonly #sender: SnapshotSender<R>;
  readonly #receiver: SnapshotReceiver;
  readonly #counts = { sent: 0, sendsFailed: 0, received: 0, receivesFailed: 0 };

  constructor(options: ReplicaOptions<R>, replica: R) {
    const { store, logger, timing, host } = options;
    this.#options = options;
    this.#replica = replica;
    this.#sender = new SnapshotSender(options, () => {
      host.schedule(replica);
    });
    this.#receiver = new SnapshotReceiver({
      store,
      logger,
      stallTicks: stallTicksOf(timing),
      onWork: () => {
        this.sweep();
        host.schedule(replica);
      },
    });
  }

  /** What has become of snapshots so far. */
  get counts(): SnapshotCounts {
    return { ...this.#counts };
  }

  /** Snapshots on their way to other nodes. */
  get sending(): number {
    return this.#sender.size;
  }

  /** Whether rows of a snapshot wait for a save, which should begin now. */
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
   * Whether the state on disk may be sent: it has to have the newest change of the configuration, or its receiver might
   * not find itself in it.
   */
  maySend(newestConfIndex: number): boolean {
    const { store, host } = this.#options;
    if (!this.#sender.hasCapacity) return false;
    if (store.appliedIndex >= newestConfIndex) return true;
    host.forceSave();
    return false;
  }

  /** Sends the state behind a snapshot message of the core. */
  send(message: Message, machineTime: number): void {
    this.#sender.send(message, machineTime);
  }

  /** This node leads no more: nobody would believe it. */
  leadsNoMore(): void {
    this.#sender.abort("this node leads no more");
  }

  /**
   * Takes the chunks of a snapshot, unless the core has all of it anyway and only has to say so.
   *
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
      const reason = `it is of term ${message.term}, this is term ${term}`;
      throw new SnapshotFailedError({ group, reason });
    }
    if ((message.snapshot?.index ?? Infinity) <= commit) return;
    try {
      await this.#receiver.take(message, from.chunks);
    } catch (error) {
      this.#counts.receivesFailed += 1;
      throw error;
    }
  }

  /** Tells the core what became of snapshots that were sent. */
  report(node: RawNode): void {
    for (const { to, ok } of this.#sender.takeReports()) {
      this.#counts[ok ? "sent" : "sendsFailed"] += 1;
      node.reportSnapshot(to, ok);
    }
  }

  /** The core has accepted a snapshot. */
  accepted(snapshot: Snapshot): SnapshotSwitch {
    return this.#receiver.accepted(snapshot);
  }

  /** The core was given these messages, and its Ready was handled: it has accepted a snapshot or never will. */
  stepped(messages: readonly Message[]): void {
    this.#receiver.maybeRefused(messages);
  }

  /** Adds rows to a save that begins now. */
  addTo(save: GroupSave): GroupSave {
    return { ...save, staged: this.#receiver.takeRows() };
  }

  /** A save is durable. */
  saved(): void {
    this.#receiver.rowsWritten();
    this.sweep();
  }

  /** A switch is durable. Returns what the sender of the snapshot had said. */
  switched(): SnapshotHeader {
    const header = this.#receiver.switched();
    this.#counts.received += 1;
    this.sweep();
    return header;
  }

  /** Finds rows that nobody needs, if there may be any; they are removed by the next saves. */
  sweep(): void {
    const { host, store } = this.#options;
    const { ranges } = store;
    if (!ranges.needsReading) return;
    host.tasks.run("remove old state", async () => {
      await ranges.read();
      host.schedule(this.#replica);
    });
  }

  /** Time has passed. */
  tick(ticks: number, node: RawNode): void {
    this.#sender.tick(ticks, node);
    this.#receiver.tick(ticks);
  }

  /** The node closes. */
  close(): void {
    this.#sender.abort("the node closes");
    this.#receiver.close();
  }
}

// SnapshotSender hands the state of one group to peers that need what the log does not have any more.
//
// Invariants: one snapshot at a time for each peer, a bounded number for the node; the core is told what became of each
// one, once, also when nobody takes the chunks any more; while a peer takes a snapshot, and until it has caught up with
// what followed, the log behind that snapshot is kept (within the storage's bound), or the peer would need another one.

/** What became of a snapshot. */
interface SnapshotReport {
  readonly to: PeerId;
  readonly ok: boolean;
}

interface Transfer {
  readonly to: PeerId;
  readonly snapshot: GroupSnapshot;
  readonly abort: AbortController;
  /** Ticks since the last sign of life. */
  quietTicks: number;
}

/** The log that is kept for a peer. */
interface Hold {
  /** What it has, or will have with its snapshot: the log behind that is kept. */
  index: number;
  /** It has caught up when it has this; null while the snapshot is on its way. */
  until: number | null;
  ticksLeft: number;
}

/** Snapshot ids are below this. */
const SNAPSHOT_IDS = 2 ** 48;

/** Outgoing snapshots of one group. */
class SnapshotSender<R> {
  readonly #options: ReplicaOptions<R>;
  readonly #onReport: () => void;
  readonly #transfers = new Map<PeerId, Transfer>();
  readonly #holds = new Map<PeerId, Hold>();
  #reports: SnapshotReport[] = [];

  /** `onReport` is called when {@link takeReports} has something to give. */
  constructor(options: ReplicaOptions<R>, onReport: () => void) {
    this.#options = options;
    this.#onReport = onReport;
  }

  /** Snapshots on their way. */
  get size(): number {
    return this.#transfers.size;
  }

  /** Whether another one may begin. */
  get hasCapacity(): boolean {
    const { host, limits } = this.#options;
    return host.sendSnapshot !== null && host.sendingSnapshots < limits.snapshotsMax;
  }

  /** Takes a snapshot message of the core and sends the state behind it. */
  send(message: Message, machineTime: number): void {
    const { store, limits, random, host, logger } = this.#options;
    const { to, snapshot: asked } = message;
    invariant(asked !== null, "a snapshot message without a snapshot");
    if (this.#transfers.has(to) || !this.hasCapacity) {
      this.#report({ to, ok: false });
      return;
    }
    const snapshot = store.openSnapshot({ chunkBytes: limits.snapshotChunkBytes });
    const { index, term, confState } = snapshot;
    invariant(index >= asked.index, () => `a snapshot at ${index}, ${asked.index} was announced`);
    const transfer = { to, snapshot, abort: new AbortController(), quietTicks: 0 };
    this.#transfers.set(to, transfer);
    this.#holds.set(to, { index, until: null, ticksLeft: this.#stallTicks });
    this.#holdLog();
    const header = { snapshotId: random.below(SNAPSHOT_IDS), machineTime };
    const data = encodeSnapshotHeader(header);
    const outgoing: OutgoingSnapshot = {
      group: store.group,
      message: { ...message, snapshot: { index, term, confState, data } },
      signal: transfer.abort.signal,
      chunks: (from) => this.#chunks(transfer, from),
    };
    logger.info({ to, index }, "sending a snapshot");
    host.tasks.run("snapshot", () => this.#carry(transfer, outgoing));
  }

  /** What became of snapshots since the last call. */
  takeReports(): readonly SnapshotReport[] {
    const reports = this.#reports;
    this.#reports = [];
    return reports;
  }

  /** Time has passed. Gives up what nobody takes, and lets go of the log for peers that have caught up. */
  tick(ticks: number, node: RawNode): void {
    for (const transfer of this.#transfers.values()) {
      transfer.quietTicks += ticks;
      if (transfer.quietTicks < this.#stallTicks) continue;
      transfer.abort.abort(this.#failed("nobody has taken a chunk for too long"));
    }
    if (this.#holds.size === 0) return;
    const { progress } = node.status();
    const matches = new Map(progress.map(({ id, match }) => [id, match]));
    for (const [id, hold] of this.#holds) {
      const match = matches.get(id) ?? Infinity;
      hold.index = Math.max(hold.index, match);
      if (hold.until === null) continue;
      hold.ticksLeft -= ticks;
      if (match >= hold.until || hold.ticksLeft <= 0) this.#holds.delete(id);
    }
    this.#holdLog();
  }

  /** Gives up everything: this node leads no more, or closes. */
  abort(reason: string): void {
    for (const { abort } of this.#transfers.values()) abort.abort(this.#failed(reason));
    this.#holds.clear();
    this.#options.store.holdLog(null);
  }

  get #stallTicks(): number {
    return stallTicksOf(this.#options.timing);
  }

  async #carry(transfer: Transfer, outgoing: OutgoingSnapshot): Promise<void> {
    const { host, logger, store } = this.#options;
    const { to, snapshot } = transfer;
    const { signal } = transfer.abort;
    let ok = false;
    try {
      signal.throwIfAborted();
      const sending = host.sendSnapshot?.(outgoing) ?? Promise.reject(this.#failed("no way"));
      await settledUnless(signal, sending);
      ok = true;
      logger.info({ to, index: snapshot.index }, "sent a snapshot");
    } catch (error) {
      logger.warn({ to, index: snapshot.index, err: error }, "a snapshot was not sent");
    } finally {
      await snapshot.close();
    }
    this.#transfers.delete(to);
    const hold = this.#holds.get(to);
    if (!ok) this.#holds.delete(to);
    else if (hold !== undefined) hold.until = store.lastIndex();
    this.#report({ to, ok });
  }

  async *#chunks(transfer: Transfer, from: number): AsyncGenerator<Uint8Array> {
    for await (const chunk of transfer.snapshot.chunks(from)) {
      transfer.quietTicks = 0;
      yield chunk;
      transfer.quietTicks = 0;
    }
  }

  #holdLog(): void {
    const held = Array.from(this.#holds.values(), ({ index }) => index);
    this.#options.store.holdLog(held.length === 0 ? null : Math.min(...held));
  }

  #report(report: SnapshotReport): void {
    this.#reports.push(report);
    this.#onReport();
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

// SnapshotReceiver takes the state of one group from another node: chunk by chunk into a range that nobody reads, and
// only when all of it is on the disk the core gets to see the message that announced it.
//
// ```
//   none --take--> receiving --last chunk durable--> handed --accepted by the core--> switching --written--> none
//                     |  failed: kept for a while, to go on     | refused, replaced, quiet for too long: given up
// ```
//
// Invariants: at most one snapshot is received; of a snapshot that is given up nothing is ever seen, and its rows are
// removed; one chunk at a time is in memory.

/** Gives the chunks of a snapshot from a number on. */
export type ChunkSource = (from: number) => AsyncIterable<Uint8Array>;

/** What a receiver stands on. */
interface SnapshotReceiverOptions {
  readonly store: GroupStore;
  readonly logger: Logger;
  /** Without a sign of life for so long, a snapshot is given up. */
  readonly stallTicks: number;
  /** Rows wait for a flush, or there are some to remove. */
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
  /** Somebody gives its chunks. */
  isRunning: boolean;
  /** Ends the wait for a chunk or for the disk. */
  fail: ((error: Error) => void) | null;
  quietTicks: number;
}

/** A chunk on its way to the disk. */
interface Staging {
  readonly rows: StagedRows;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Incoming snapshots of one group. */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #incoming: Incoming | null = null;
  #waiting: Staging | null = null;
  #flying: Staging | null = null;
  #isClosed = false;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Whether rows wait for a flush. */
  get hasRows(): boolean {
    return this.#waiting !== null;
  }

  /** The core has accepted a snapshot: whatever state is saved until it is written is void. */
  get isSwitching(): boolean {
    return this.#incoming?.phase === "switching";
  }

  /**
   * Takes the chunks of a snapshot. Resolves when all of them are on the disk; the message is then the core's.
   *
   * @throws {MalformedBytesError} when bytes are not what they should be; it may go on behind the chunks that came.
   * @throws {SnapshotFailedError} when another one is preferred, or the chunks end too early.
   */
  async take(message: Message, chunks: ChunkSource): Promise<void> {
    const incoming = this.#begin(message);
    incoming.isRunning = true;
    let iterator: AsyncIterator<Uint8Array> | null = null;
    try {
      iterator = chunks(incoming.next)[Symbol.asyncIterator]();
      for (let isLast = false; !isLast; ) {
        const { value, done } = await this.#unlessOver(incoming, iterator.next());
        if (done === true) throw this.#failed("it ended before its last chunk");
        isLast = await this.#takeChunk(incoming, value);
        this.#expectWanted(incoming);
      }
    } catch (error) {
      // Whoever gives the chunks may hang: nobody waits for the end of it.
      iterator?.return?.()?.catch(() => {});
      throw error;
    } finally {
      incoming.isRunning = false;
      incoming.fail = null;
    }
    incoming.phase = "handed";
  }

  // ------------------------------------------------------------------ the disk's side

  /** Rows for a flush that begins now. */
  takeRows(): StagedRows | undefined {
    if (this.#waiting === null || this.#flying !== null) return undefined;
    this.#flying = this.#waiting;
    this.#waiting = null;
    return this.#flying.rows;
  }

  /** The rows of that flush are durable. */
  rowsWritten(): void {
    this.#flying?.resolve();
    this.#flying = null;
  }

  // ------------------------------------------------------------------ the core's side

  /** The core has taken the snapshot that was handed to it: what the next flush has to do. */
  accepted(snapshot: Snapshot): SnapshotSwitch {
    const incoming = this.#incoming;
    invariant(
      incoming !== null &&
        incoming.phase === "handed" &&
        incoming.snapshot.index === snapshot.index,
      () => `the core installs a snapshot at ${snapshot.index} whose state is not here`,
    );
    incoming.phase = "switching";
    const { index, term, confState } = snapshot;
    return { generation: incoming.generation, index, term, confState };
  }

  /** The core was given these messages. If the snapshot's is among them it wants nothing of it: there is something newer. */
  maybeRefused(messages: readonly Message[]): void {
    if (this.#incoming?.phase !== "handed" || !messages.includes(this.#incoming.message)) return;
    this.#giveUp("the group went on without it");
  }

  /** The switch is durable. Returns what the sender had said. */
  switched(): SnapshotHeader {
    const incoming = this.#incoming;
    invariant(incoming?.phase === "switching", "a switch that nobody had asked for");
    this.#incoming = null;
    return incoming.header;
  }

  // ------------------------------------------------------------------ time and end

  /** Time has passed. */
  tick(ticks: number): void {
    const incoming = this.#incoming;
    if (incoming === null || incoming.phase !== "receiving") return;
    incoming.quietTicks += ticks;
    if (incoming.quietTicks >= this.#options.stallTicks) this.#giveUp("no chunk came for too long");
  }

  /** Takes nothing any more. */
  close(): void {
    this.#isClosed = true;
    const error = this.#failed("the node closes");
    this.#incoming?.fail?.(error);
    this.#waiting?.reject(error);
    this.#flying?.reject(error);
  }

  // ------------------------------------------------------------------ inside

  /** Goes on with the same snapshot, or begins one that is preferred to what is on its way. */
  #begin(message: Message): Incoming {
    const { store } = this.#options;
    const { snapshot, from } = message;
    if (this.#isClosed) throw this.#failed("the node closes");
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
      if (known.isRunning && !isNewer) throw this.#failed("one is on its way already");
      this.#giveUp("another one is preferred");
    }
    const incoming: Incoming = {
      message,
      snapshot,
      header,
      from,
      generation: store.ranges.begin(),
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

  /** Puts a chunk on the disk; true when it was the last one. */
  async #takeChunk(incoming: Incoming, encoded: Uint8Array): Promise<boolean> {
    this.#expectWanted(incoming);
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
    await this.#unlessOver(incoming, this.#stage(incoming, chunk));
    incoming.next += 1;
    incoming.rows = rowsThrough;
    return chunk.isLast;
  }

  /**
   * Waits for a promise, but no longer than for this snapshot. Not by `Promise.race` against a promise that lives as long:
   * that one would keep every chunk.
   */
  #unlessOver<T>(incoming: Incoming, promise: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      incoming.fail = reject;
      promise.then(resolve, reject);
    });
  }

  /** Asked in the turn that goes on: between the end of a wait and that turn there may be others. */
  #expectWanted(incoming: Incoming): void {
    if (this.#incoming !== incoming || this.#isClosed) throw this.#failed("it was given up");
  }

  #stage({ generation }: Incoming, { keys, values }: SnapshotChunk): Promise<void> {
    if (keys.length === 0) return Promise.resolve();
    invariant(this.#waiting === null, "a chunk came while another one waits for the disk");
    return new Promise((resolve, reject) => {
      this.#waiting = { rows: { generation, keys, values }, resolve, reject };
      this.#options.onWork();
    });
  }

  #giveUp(reason: string): void {
    const incoming = this.#incoming;
    if (incoming === null) return;
    const { from, snapshot } = incoming;
    this.#options.logger.warn({ from, index: snapshot.index, reason }, "gave up a snapshot");
    this.#incoming = null;
    // What is being written goes with the rest when it is.
    this.#waiting = null;
    this.#options.store.ranges.abandon();
    incoming.fail?.(this.#failed(reason));
    this.#options.onWork();
  }

  #failed(reason: string): SnapshotFailedError {
    return new SnapshotFailedError({ group: this.#options.store.group, reason });
  }
}
