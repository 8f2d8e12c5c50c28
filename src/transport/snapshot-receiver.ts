/** SnapshotReceiver takes offers of snapshots, and gives the incoming snapshots to the listener. */

import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { RuntimeClosedError, SnapshotTransferError } from "../errors/index.ts";
import { malformed } from "../model/wire.ts";
import { invariant, unreachable } from "../util/assert.ts";
import type { TimerHandle } from "../util/scheduler.ts";
import { TaskGroup } from "../util/task-group.ts";
import { isOtherBootId, UNKNOWN_BOOT_ID } from "./boot-id.ts";
import type { TransportCommon } from "./common.ts";
import { answererDifference } from "./identity.ts";
import {
  decodeAnswer,
  decodeOffer,
  decodePart,
  encodeOpening,
  encodeProgress,
  encodeWant,
  type SnapshotOffer,
  type SnapshotPart,
  type SnapshotProgress,
} from "./records.ts";
import type { NodeName, TransportListener } from "./transport.ts";
import type { WireConnection, WireStream } from "./wire.ts";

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
      common.logger.error({ err: error }, "taking a snapshot failed");
    });
  }

  /** Takes an offer from a node that is known to be a peer. @throws when there is no room. */
  offered(from: NodeName, payload: Uint8Array): void {
    const { listener, settings } = this.#common;
    const offer = decodeOffer(payload);
    if (listener === null) throw new Error("the node is not ready for snapshots");
    if (this.#intakes.size >= settings.snapshotsMax) {
      throw new Error(`${settings.snapshotsMax} snapshots are coming in already (snapshotsMax)`);
    }
    this.#tasks.run("snapshot", () => this.#take({ from, offer, listener }));
  }

  /** Notes that a node is no peer any more. */
  forget(nodeId: string): void {
    for (const [intake, from] of this.#intakes) {
      if (from === nodeId) intake.close(new Error("the sender is no peer any more"));
    }
  }

  /** Notes the present life of a node. A snapshot from another life of it will not go on. */
  outlived(nodeId: string, life: string): void {
    for (const [intake, from] of this.#intakes) if (from === nodeId) intake.outlived(life);
  }

  async close(): Promise<void> {
    for (const intake of this.#intakes.keys()) intake.close(new RuntimeClosedError());
    await this.#tasks.close();
  }

  async #take(incoming: {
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
      const reason = error instanceof Error ? error.message : String(error);
      this.#common.logger.warn({ peer: from.nodeId, err: error }, "snapshot not taken");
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

// SnapshotIntake receives one snapshot. It opens the stream again when that breaks, keeps parts
// until the listener takes them, and sends the last word.
//
// Invariants: parts are handed out in order, each once, after a look at its checksum. The end is
// handed out only when count and digest of all parts are those that the sender names. The window
// limits how much waits.

/** What SnapshotIntake needs. */
interface IntakeOptions {
  readonly common: TransportCommon;
  readonly from: NodeName;
  readonly transferId: Uint8Array;
  /** Returns the present address of the sender; null when it is no peer any more. */
  readonly addressOf: () => string | null;
}

/** Number of times that a part may arrive malformed before the snapshot is given up. */
const MALFORMED_MAX = 3;

interface Attempt {
  readonly connection: WireConnection;
  readonly stream: WireStream;
  isAnswered: boolean;
}

/** One snapshot that is being received. */
class SnapshotIntake implements AsyncIterator<Uint8Array> {
  readonly #options: IntakeOptions;
  readonly #controller = new AbortController();
  readonly #hash = createHash("sha256");
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** Number of parts that came in. `#taken` of them were handed out. */
  #received = 0;
  #taken = 0;
  #isComplete = false;
  /** Number of streams that broke since the last part came in, although the sender had answered. */
  #fruitless = 0;
  /** Life of the sender, since it has answered. */
  #life = UNKNOWN_BOOT_ID;
  #failure: SnapshotTransferError | null = null;
  /** The last word. It is said on every new stream until the sender has heard it. */
  #lastWord: SnapshotProgress | null = null;
  #wake: () => void = () => {};
  #attempt: Attempt | null = null;
  #redialTimer: TimerHandle | null = null;
  #resumeTimer: TimerHandle | null = null;
  #isClosed = false;
  #onEnd: () => void = () => {};
  /** Resolves when the intake is over: the last word was heard, or nobody listens. */
  readonly ended: Promise<void>;

  constructor(options: IntakeOptions) {
    this.#options = options;
    this.ended = new Promise((resolve) => {
      this.#onEnd = resolve;
    });
    this.#armResume();
    this.#redial(0);
  }

  /** Aborted when the transfer has failed. */
  get abortSignal(): AbortSignal {
    return this.#controller.signal;
  }

  async next(): Promise<IteratorResult<Uint8Array>> {
    for (;;) {
      if (this.#failure !== null) throw this.#failure;
      const part = this.#waiting.shift();
      if (part !== undefined) {
        this.#taken += 1;
        this.#waitingBytes -= part.length;
        this.#say({ have: this.#taken, state: "going", reason: "" });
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

  /** Says the last word: the snapshot was taken, or given up for a reason. */
  finish(state: "taken" | "givenUp", reason: string): void {
    if (this.#lastWord !== null || this.#isClosed) return;
    this.#lastWord = { have: this.#taken, state, reason };
    this.#say(this.#lastWord);
    this.#armResume();
  }

  /** Fails the transfer on this side. Reading throws, and the signal is aborted. */
  fail(reason: string, cause?: unknown): void {
    if (this.#failure !== null) return;
    const peer = this.#options.from.nodeId;
    this.#failure = new SnapshotTransferError(
      { peer, reason },
      cause === undefined ? {} : { cause },
    );
    this.#waiting.length = 0;
    this.#controller.abort(this.#failure);
    this.#wake();
  }

  /** Notes the present life of the sender. In another life it knows nothing of this snapshot. */
  outlived(life: string): void {
    if (isOtherBootId(this.#life, life)) this.close(new Error("the sender started anew"));
  }

  /** Ends everything at once. */
  close(error: Error): void {
    if (this.#isClosed) return;
    if (this.#lastWord?.state !== "taken") this.fail(error.message, error);
    this.#isClosed = true;
    this.#clear("#redialTimer");
    this.#clear("#resumeTimer");
    this.#drop();
    this.#onEnd();
  }

  #say(progress: SnapshotProgress): void {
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
      this.close(new Error("the sender is no peer any more"));
      return;
    }
    const { snapshotWindowBytes, redialMinMs } = common.settings;
    // Each new stream may bring a part although none has been taken.
    if (this.#waitingBytes >= 2 * snapshotWindowBytes) {
      this.#redial(redialMinMs);
      return;
    }
    const connection = common.wire.connect(address);
    const stream = connection.open("Snapshot", {
      onMessage: (message) => this.#message(attempt, message),
      onClose: () => this.#lost(attempt),
    });
    const attempt: Attempt = { connection, stream, isAnswered: false };
    this.#attempt = attempt;
    // The sender assumes that all parts that arrived were taken. So parts that still wait here
    // reduce the window of the new stream.
    const windowBytes = Math.max(1, snapshotWindowBytes - this.#waitingBytes);
    const payload = encodeWant({ transferId, have: this.#received, windowBytes });
    const { name, life } = common.identity;
    stream.write(encodeOpening({ from: name, to: from, method: "", payload, life }));
  }

  #message(attempt: Attempt, message: Uint8Array): void {
    if (this.#attempt !== attempt) return;
    try {
      if (attempt.isAnswered) this.#part(decodePart(message));
      else this.#answered(attempt, message);
    } catch (error) {
      const { common, from } = this.#options;
      common.malformed(from.nodeId, error);
      // The part is asked for again on a new stream.
      if (this.#fruitless + 1 < MALFORMED_MAX) this.#lost(attempt);
      else this.close(new Error("what the sender sends is malformed, again and again"));
    }
  }

  #answered(attempt: Attempt, message: Uint8Array): void {
    const { from } = this.#options;
    const answer = decodeAnswer(message);
    const isOther = answererDifference(from, answer) !== null;
    if (isOther || answer.status !== "done") {
      this.close(new Error(isOther ? "another node is there now" : `the sender: ${answer.found}`));
      return;
    }
    attempt.isAnswered = true;
    this.#life = answer.life;
    if (this.#lastWord === null) this.#clear("#resumeTimer");
    else this.#say(this.#lastWord);
  }

  #part(part: SnapshotPart): void {
    switch (part.state) {
      case "part":
        this.#takeIn(part);
        return;
      case "end":
        this.#complete(part);
        return;
      case "givenUp":
        this.fail(`the sender gave up: ${part.reason}`);
        this.close(new Error("the sender gave up"));
        return;
      case "heard":
        this.close(new Error("the transfer is over"));
        return;
      default:
        unreachable(part.state);
    }
  }

  #takeIn({ number, data, checksum }: SnapshotPart): void {
    const { snapshotWindowBytes, chunkBytesMax, frameBytesMax } = this.#options.common.settings;
    if (this.#failure !== null) return;
    if (number !== this.#received) malformed("part.number", `${this.#received}`, `${number}`);
    const found = crc32(data);
    if (found !== checksum) malformed("part.checksum", `${checksum}`, `${found}`);
    // The stream before may have brought one window, and on each of the two streams one part may
    // exceed it.
    const limit = 2 * snapshotWindowBytes + 2 * Math.max(chunkBytesMax, frameBytesMax);
    if (this.#waitingBytes + data.length > limit) {
      malformed("part", `at most ${limit} bytes not taken`, "more");
    }
    this.#received += 1;
    this.#fruitless = 0;
    this.#hash.update(data);
    this.#waiting.push(data);
    this.#waitingBytes += data.length;
    this.#wake();
  }

  #complete({ number, digest }: SnapshotPart): void {
    if (this.#isComplete || this.#failure !== null) return;
    if (number !== this.#received) malformed("end.number", `${this.#received}`, `${number}`);
    if (!this.#hash.digest().equals(digest)) {
      this.fail("the digest of the whole is not that of its parts");
      return;
    }
    this.#isComplete = true;
    this.#wake();
  }

  #lost(attempt: Attempt): void {
    if (this.#attempt !== attempt) return;
    this.#drop();
    if (this.#resumeTimer === null) this.#armResume();
    if (attempt.isAnswered) this.#fruitless += 1;
    // The first redial comes at once. A sender that is not there yet, or sends nothing, gets a
    // moment.
    const isFresh = attempt.isAnswered && this.#fruitless <= 1;
    this.#redial(isFresh ? 0 : this.#options.common.settings.redialMinMs);
  }

  #armResume(): void {
    const { scheduler, settings } = this.#options.common;
    this.#clear("#resumeTimer");
    if (this.#isClosed) return;
    this.#resumeTimer = scheduler.setTimeout(() => {
      this.close(new Error(`the sender was away for ${settings.resumeTimeoutMs} ms`));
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
    invariant(this.#attempt === null, "an attempt began while another one ended");
  }
}
