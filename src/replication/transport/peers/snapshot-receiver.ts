/**
 * Receives snapshots. SnapshotReceiver accepts offers and passes incoming snapshots to the
 * listener; SnapshotIntake runs one transfer.
 */

import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { errorMessage } from "../../../errors/base.ts";
import { RuntimeClosedError, SnapshotTransferError } from "../../../errors/index.ts";
import { malformed } from "../../../model/wire/wire.ts";
import { invariant, unreachable } from "../../../util/base/assert.ts";
import type { TimerHandle } from "../../../util/system/scheduler.ts";
import { TaskGroup } from "../../../util/system/task-group.ts";
import { isOtherBootId, UNKNOWN_BOOT_ID } from "../base/boot-id.ts";
import type { TransportCommon } from "../base/common.ts";
import { answererDifference } from "../base/identity.ts";
import {
  decodeAnswer,
  decodeOffer,
  decodePart,
  encodeProgress,
  encodeWant,
  type SnapshotOffer,
  type SnapshotPart,
  type SnapshotProgress,
} from "../base/records.ts";
import type { NodeName, TransportListener } from "../base/transport.ts";
import type { WireConnection, WireStream } from "../base/wire.ts";

/** Receives the snapshots for this node. */
export class SnapshotReceiver {
  readonly #common: TransportCommon;
  readonly #addressOf: (nodeId: string) => string | null;
  readonly #intakes = new Map<SnapshotIntake, string>();
  readonly #tasks: TaskGroup;

  constructor(common: TransportCommon, addressOf: (nodeId: string) => string | null) {
    this.#common = common;
    this.#addressOf = addressOf;
    this.#tasks = new TaskGroup((error) => {
      common.logger.error({ err: error }, "failed to receive a snapshot");
    });
  }

  /**
   * Accepts an offer from a verified peer.
   * @throws when there is no listener or `snapshotsMax` transfers are in progress.
   */
  offered(from: NodeName, payload: Uint8Array): void {
    const { listener, settings } = this.#common;
    const offer = decodeOffer(payload);
    if (listener === null) throw new Error("the node is not ready for snapshots");
    if (this.#intakes.size >= settings.snapshotsMax) {
      throw new Error(
        `${settings.snapshotsMax} snapshots are already being received (snapshotsMax)`,
      );
    }
    this.#tasks.run("snapshot", () => this.#receive({ from, offer, listener }));
  }

  /** Aborts the transfers from a node that is no longer a peer. */
  forget(nodeId: string): void {
    for (const [intake, from] of this.#intakes) {
      if (from === nodeId) intake.close(new Error("the sender is no longer a peer"));
    }
  }

  /**
   * Called with a node's current boot id. Aborts the transfers from it that have a different one.
   */
  outlived(nodeId: string, bootId: string): void {
    for (const [intake, from] of this.#intakes) if (from === nodeId) intake.outlived(bootId);
  }

  async close(): Promise<void> {
    for (const intake of this.#intakes.keys()) intake.close(new RuntimeClosedError());
    await this.#tasks.close();
  }

  async #receive(incoming: {
    from: NodeName;
    offer: SnapshotOffer;
    listener: TransportListener;
  }): Promise<void> {
    const { from, offer, listener } = incoming;
    const intake = new SnapshotIntake({
      common: this.#common,
      from,
      transferId: offer.transferId,
      addressOf: () => this.#addressOf(from.nodeId),
    });
    this.#intakes.set(intake, from.nodeId);
    try {
      const chunks = { [Symbol.asyncIterator]: () => intake };
      const { abortSignal } = intake;
      await listener.onSnapshot({ from, header: offer.header, chunks, abortSignal });
      intake.finish("taken", "");
    } catch (error) {
      const reason = errorMessage(error);
      this.#common.logger.warn({ peer: from.nodeId, err: error }, "incoming snapshot not accepted");
      intake.fail(reason);
      intake.finish("givenUp", reason);
    }
    try {
      await intake.ended;
    } finally {
      this.#intakes.delete(intake);
    }
  }
}

interface IntakeOptions {
  readonly common: TransportCommon;
  readonly from: NodeName;
  readonly transferId: Uint8Array;
  /** Returns the current address of the sender; null if it is no longer a peer. */
  readonly addressOf: () => string | null;
}

/** Number of times that a part may arrive malformed before the transfer is aborted. */
const MALFORMED_MAX = 3;

interface Attempt {
  readonly connection: WireConnection;
  readonly stream: WireStream;
  isAnswered: boolean;
}

/**
 * SnapshotIntake receives one snapshot. It reopens a broken stream, buffers parts until the
 * listener consumes them, and reports the outcome to the sender.
 *
 * Invariants: parts are delivered in order, each once, after their checksum has been verified. The
 * iteration ends only if the count and digest of all parts match the sender's. The window limits
 * the buffer.
 */
class SnapshotIntake implements AsyncIterator<Uint8Array> {
  readonly #options: IntakeOptions;
  readonly #controller = new AbortController();
  readonly #hash = createHash("sha256");
  readonly #buffered: Uint8Array[] = [];
  #bufferedBytes = 0;
  /** Number of parts received. The listener has consumed `#consumed` of them. */
  #received = 0;
  #consumed = 0;
  #isComplete = false;
  /**
   * Number of streams that broke after the sender had responded, since the last part was received.
   */
  #failedStreams = 0;
  /** Boot id of the sender; unknown until it responds. */
  #senderBootId = UNKNOWN_BOOT_ID;
  #failure: SnapshotTransferError | null = null;
  /**
   * The final progress message. It is resent on every new stream until the sender acknowledges it.
   */
  #outcome: SnapshotProgress | null = null;
  #wake: () => void = () => {};
  #attempt: Attempt | null = null;
  #redialTimer: TimerHandle | null = null;
  #resumeTimer: TimerHandle | null = null;
  #isClosed = false;
  #onEnd: () => void = () => {};
  /**
   * Resolves when the transfer is over: the sender acknowledged the outcome, or the intake was
   * closed.
   */
  readonly ended: Promise<void>;

  constructor(options: IntakeOptions) {
    this.#options = options;
    this.ended = new Promise((resolve) => {
      this.#onEnd = resolve;
    });
    this.#startResumeTimer();
    this.#redial(0);
  }

  /** Aborted when the transfer has failed. */
  get abortSignal(): AbortSignal {
    return this.#controller.signal;
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    for (;;) {
      if (this.#failure !== null) throw this.#failure;
      const part = this.#buffered.shift();
      if (part !== undefined) {
        this.#consumed += 1;
        this.#bufferedBytes -= part.length;
        this.#sendProgress({ have: this.#consumed, state: "going", reason: "" });
        return { done: false, value: part };
      }
      if (this.#isComplete) return { done: true, value: undefined };
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  /** Called when the listener stops reading. */
  return(): Promise<IteratorResult<Uint8Array>> {
    if (!this.#isComplete) this.fail("the receiver stopped reading");
    return Promise.resolve({ done: true, value: undefined });
  }

  /** Reports the outcome to the sender: the snapshot was accepted, or refused with a reason. */
  finish(state: "taken" | "givenUp", reason: string): void {
    if (this.#outcome !== null || this.#isClosed) return;
    this.#outcome = { have: this.#consumed, state, reason };
    this.#sendProgress(this.#outcome);
    this.#startResumeTimer();
  }

  /** Fails the transfer on this side. Reading throws, and the signal is aborted. */
  fail(reason: string, cause?: unknown): void {
    if (this.#failure !== null) return;
    const peer = this.#options.from.nodeId;
    this.#failure = new SnapshotTransferError(
      { peer, reason },
      cause === undefined ? {} : { cause },
    );
    this.#buffered.length = 0;
    this.#controller.abort(this.#failure);
    this.#wake();
  }

  /**
   * Called with the sender's current boot id. Closes the intake if it differs: a restarted sender
   * has lost the transfer.
   */
  outlived(bootId: string): void {
    if (isOtherBootId(this.#senderBootId, bootId)) this.close(new Error("the sender restarted"));
  }

  /** Closes the stream and stops the timers immediately. */
  close(error: Error): void {
    if (this.#isClosed) return;
    if (this.#outcome?.state !== "taken") this.fail(error.message, error);
    this.#isClosed = true;
    this.#clear("#redialTimer");
    this.#clear("#resumeTimer");
    this.#drop();
    this.#onEnd();
  }

  #sendProgress(progress: SnapshotProgress): void {
    if (this.#attempt?.isAnswered === true) {
      this.#attempt.stream.write(encodeProgress(progress));
    }
  }

  #redial(delayMs: number): void {
    this.#clear("#redialTimer");
    if (this.#isClosed) return;
    this.#redialTimer = this.#options.common.scheduler.setTimeout(() => {
      this.#redialTimer = null;
      this.#open();
    }, delayMs);
  }

  #open(): void {
    const { common, from, transferId } = this.#options;
    const address = this.#options.addressOf();
    if (address === null) {
      this.close(new Error("the sender is no longer a peer"));
      return;
    }
    const { snapshotWindowBytes, redialMinMs } = common.settings;
    // Do not reopen while the buffer is full: each new stream may deliver a part even if none has
    // been consumed.
    if (this.#bufferedBytes >= 2 * snapshotWindowBytes) {
      this.#redial(redialMinMs);
      return;
    }
    const connection = common.wire.connect(address);
    // The sender treats all received parts as consumed, so parts that are still buffered reduce the
    // window of the new stream.
    const windowBytes = Math.max(1, snapshotWindowBytes - this.#bufferedBytes);
    const payload = encodeWant({ transferId, have: this.#received, windowBytes });
    const { name, bootId } = common.identity;
    const opening = { from: name, to: from, method: "", payload, life: bootId };
    const stream = common.open(connection, "Snapshot", opening, {
      onMessage: (message) => this.#onMessage(attempt, message),
      onClose: () => this.#onStreamLost(attempt),
    });
    const attempt: Attempt = { connection, stream, isAnswered: false };
    this.#attempt = attempt;
  }

  #onMessage(attempt: Attempt, message: Uint8Array): void {
    if (this.#attempt !== attempt) return;
    try {
      if (attempt.isAnswered) this.#onPart(decodePart(message));
      else this.#onAnswer(attempt, message);
    } catch (error) {
      const { common, from } = this.#options;
      common.malformed(from.nodeId, error);
      // The part is requested again on a new stream.
      if (this.#failedStreams + 1 < MALFORMED_MAX) this.#onStreamLost(attempt);
      else this.close(new Error("the sender repeatedly sent malformed data"));
    }
  }

  #onAnswer(attempt: Attempt, message: Uint8Array): void {
    const { common, from } = this.#options;
    const answer = decodeAnswer(message);
    const isOther = answererDifference(from, answer) !== null;
    if (answer.status === "identityRefused") common.refused(from.nodeId, answer);
    if (isOther || answer.status !== "done") {
      this.close(
        new Error(
          isOther
            ? "a different node is now at the sender's address"
            : `the sender: ${answer.found}`,
        ),
      );
      return;
    }
    attempt.isAnswered = true;
    this.#senderBootId = answer.life;
    if (this.#outcome === null) this.#clear("#resumeTimer");
    else this.#sendProgress(this.#outcome);
  }

  #onPart(part: SnapshotPart): void {
    switch (part.state) {
      case "part":
        this.#bufferPart(part);
        return;
      case "end":
        this.#complete(part);
        return;
      case "givenUp":
        this.fail(`the sender aborted: ${part.reason}`);
        this.close(new Error("the sender aborted"));
        return;
      case "heard":
        this.close(new Error("the transfer is over"));
        return;
      default:
        unreachable(part.state);
    }
  }

  #bufferPart({ number, data, checksum }: SnapshotPart): void {
    const { snapshotWindowBytes, chunkBytesMax, frameBytesMax } = this.#options.common.settings;
    if (this.#failure !== null) return;
    if (number !== this.#received) malformed("part.number", `${this.#received}`, `${number}`);
    const found = crc32(data);
    if (found !== checksum) malformed("part.checksum", `${checksum}`, `${found}`);
    // The previous stream may have delivered a full window, and each of the two streams may exceed
    // its window by one part.
    const limit = 2 * snapshotWindowBytes + 2 * Math.max(chunkBytesMax, frameBytesMax);
    if (this.#bufferedBytes + data.length > limit) {
      malformed("part", `at most ${limit} unread bytes`, "more");
    }
    this.#received += 1;
    this.#failedStreams = 0;
    this.#hash.update(data);
    this.#buffered.push(data);
    this.#bufferedBytes += data.length;
    this.#wake();
  }

  #complete({ number, digest }: SnapshotPart): void {
    if (this.#isComplete || this.#failure !== null) return;
    if (number !== this.#received) malformed("end.number", `${this.#received}`, `${number}`);
    if (!this.#hash.digest().equals(digest)) {
      this.fail("the snapshot's digest does not match the received parts");
      return;
    }
    this.#isComplete = true;
    this.#wake();
  }

  #onStreamLost(attempt: Attempt): void {
    if (this.#attempt !== attempt) return;
    this.#drop();
    if (this.#resumeTimer === null) this.#startResumeTimer();
    if (attempt.isAnswered) this.#failedStreams += 1;
    // The first redial is immediate. If the sender has not responded or sends no parts, wait before
    // redialling.
    const isFresh = attempt.isAnswered && this.#failedStreams <= 1;
    this.#redial(isFresh ? 0 : this.#options.common.settings.redialMinMs);
  }

  #startResumeTimer(): void {
    const { scheduler, settings } = this.#options.common;
    this.#clear("#resumeTimer");
    if (this.#isClosed) return;
    this.#resumeTimer = scheduler.setTimeout(() => {
      this.close(new Error(`the sender was unreachable for ${settings.resumeTimeoutMs} ms`));
    }, settings.resumeTimeoutMs);
  }

  #clear(which: "#redialTimer" | "#resumeTimer"): void {
    const { scheduler } = this.#options.common;
    const timer = which === "#redialTimer" ? this.#redialTimer : this.#resumeTimer;
    if (timer !== null) scheduler.clearTimeout(timer);
    if (which === "#redialTimer") this.#redialTimer = null;
    else this.#resumeTimer = null;
  }

  #drop(): void {
    const attempt = this.#attempt;
    this.#attempt = null;
    attempt?.connection.close();
    invariant(this.#attempt === null, "an attempt started while another was closing");
  }
}
