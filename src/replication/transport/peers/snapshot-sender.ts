/**
 * Sends snapshots. The sender offers one with a call, and the receiver opens a separate stream to
 * fetch it.
 *
 * Invariants: a part is retained until the receiver acknowledges it, so that a new stream resumes
 * where the old one broke. Parts are read from the source only while the receiver's window has
 * capacity.
 */

import { createHash, type Hash } from "node:crypto";
import { crc32 } from "node:zlib";
import { errorMessage } from "../../../errors/base.ts";
import {
  FrameTooLargeError,
  RuntimeClosedError,
  SnapshotTransferError,
} from "../../../errors/index.ts";
import { SeededIds } from "../../../util/bytes/ids.ts";
import type { TimerHandle } from "../../../util/system/scheduler.ts";
import { isOtherBootId, UNKNOWN_BOOT_ID } from "../base/boot-id.ts";
import type { TransportCommon } from "../base/common.ts";
import {
  decodeProgress,
  encodeAnswer,
  encodeOffer,
  encodePart,
  OPENING_OVERHEAD_BYTES,
  type SnapshotWant,
} from "../base/records.ts";
import type { OutgoingSnapshot } from "../base/transport.ts";
import type { WireHandler, WireStream } from "../base/wire.ts";
import type { Opener } from "./acceptor.ts";

/** Offers a snapshot to a node by calling {@link SNAPSHOT_METHOD}. */
export type Offer = (nodeId: string, payload: Uint8Array) => Promise<unknown>;

/** Method of the calls that offer a snapshot. */
export const SNAPSHOT_METHOD = "raftwork.snapshot";

/** A part that the receiver has not acknowledged yet. */
interface RetainedPart {
  readonly encoded: Uint8Array;
  readonly bytes: number;
}

interface Transfer {
  readonly id: string;
  readonly nodeId: string;
  /** Boot id of the receiver; unknown until it opens a stream. */
  bootId: string;
  readonly hash: Hash;
  /** Unacknowledged parts, starting at number `keptFrom`. */
  readonly retained: RetainedPart[];
  retainedFrom: number;
  retainedBytes: number;
  windowBytes: number;
  /** The encoded end marker; null until the source is exhausted. */
  end: Uint8Array | null;
  stream: WireStream | null;
  /** Number of the next part to write to `stream`. One past the last part means the end marker. */
  cursor: number;
  /** Resume timeout; runs while there is no stream. */
  timer: TimerHandle | null;
  /** Wakes the producer when the window has capacity or the transfer is over. */
  wake: () => void;
  isOver: boolean;
  settle(error: Error | null): void;
}

/** Sends the snapshots of this node. */
export class SnapshotSender {
  readonly #common: TransportCommon;
  readonly #offer: Offer;
  readonly #transfers = new Map<string, Transfer>();

  constructor(common: TransportCommon, offer: Offer) {
    this.#common = common;
    this.#offer = offer;
  }

  /** Sends a snapshot; see Transport.sendSnapshot. */
  async send(nodeId: string, snapshot: OutgoingSnapshot): Promise<void> {
    const { abortSignal, header, chunks } = snapshot;
    abortSignal?.throwIfAborted();
    const limitBytes = this.#common.settings.frameBytesMax - OPENING_OVERHEAD_BYTES;
    if (header.length > limitBytes) {
      throw new FrameTooLargeError({
        field: "the snapshot's header",
        limitName: "frameBytesMax",
        limitBytes,
        actualBytes: header.length,
      });
    }
    const transferId = new SeededIds(this.#common.random).id16();
    const { transfer, done } = this.#createTransfer(
      nodeId,
      Buffer.from(transferId).toString("hex"),
    );
    const onAbort = (): void => this.#fail(transfer, toError(abortSignal?.reason));
    abortSignal?.addEventListener("abort", onAbort, { once: true });
    const source = chunks[Symbol.asyncIterator]();
    // A failure of the source fails the transfer. The end of the source does not complete it: only
    // the receiver does.
    const produced = this.#produce(transfer, source).catch((error: unknown) => {
      this.#fail(transfer, toError(error));
    });
    const offered = this.#offer(nodeId, encodeOffer({ transferId, header })).catch((cause) => {
      const reason = errorMessage(cause);
      // If only the response was lost, the receiver may have opened a stream anyway. `#fail` then
      // notifies it.
      this.#fail(transfer, new SnapshotTransferError({ peer: nodeId, reason }, { cause }));
    });
    try {
      await done;
    } finally {
      abortSignal?.removeEventListener("abort", onAbort);
      this.#transfers.delete(transfer.id);
      // Not awaited: a slow source must not delay the result.
      Promise.all([produced, offered])
        .then(() => source.return?.())
        .catch((error: unknown) => {
          this.#common.logger.warn({ peer: nodeId, err: error }, "snapshot source failed");
        });
    }
  }

  /**
   * Accepts the stream of a receiver that starts or resumes a transfer. Returns the handler for its
   * progress messages.
   */
  accept({ from, life: bootId }: Opener, want: SnapshotWant, stream: WireStream): WireHandler {
    const transfer = this.#transfers.get(Buffer.from(want.transferId).toString("hex"));
    const { name, bootId: ownBootId } = this.#common.identity;
    if (
      transfer === undefined ||
      transfer.nodeId !== from.nodeId ||
      want.have < transfer.retainedFrom
    ) {
      stream.write(encodeAnswer({ status: "failed", name, found: "there is no such snapshot" }));
      stream.end();
      return { onMessage: () => {}, onClose: () => {} };
    }
    transfer.stream?.cancel();
    transfer.stream = stream;
    transfer.bootId = bootId;
    transfer.windowBytes = Math.min(want.windowBytes, this.#common.settings.snapshotWindowBytes);
    this.#clearResumeTimer(transfer);
    stream.write(encodeAnswer({ status: "done", name, life: ownBootId }));
    this.#acknowledge(transfer, want.have);
    transfer.cursor = want.have;
    this.#write(transfer);
    return {
      onMessage: (message) => this.#onProgress(transfer, stream, message),
      onClose: () => {
        if (transfer.stream !== stream) return;
        transfer.stream = null;
        this.#startResumeTimer(transfer);
      },
    };
  }

  /** Fails the transfers to a node that is no longer a peer. */
  forget(nodeId: string): void {
    this.#failEach("the receiver is no longer a peer", (transfer) => transfer.nodeId === nodeId);
  }

  /** Called with a node's current boot id. Fails the transfers to it that have a different one. */
  outlived(nodeId: string, bootId: string): void {
    const isStale = (transfer: Transfer): boolean =>
      transfer.nodeId === nodeId && isOtherBootId(transfer.bootId, bootId);
    this.#failEach("the receiver restarted", isStale);
  }

  close(): void {
    for (const transfer of this.#transfers.values()) this.#fail(transfer, new RuntimeClosedError());
  }

  #failEach(reason: string, matches: (transfer: Transfer) => boolean): void {
    for (const transfer of this.#transfers.values()) {
      const peer = transfer.nodeId;
      if (matches(transfer)) this.#fail(transfer, new SnapshotTransferError({ peer, reason }));
    }
  }

  #createTransfer(nodeId: string, id: string): { transfer: Transfer; done: Promise<void> } {
    let settle: Transfer["settle"] = () => {};
    const done = new Promise<void>((resolve, reject) => {
      settle = (error) => {
        if (transfer.isOver) return;
        transfer.isOver = true;
        this.#clearResumeTimer(transfer);
        transfer.wake();
        if (error === null) resolve();
        else reject(error);
      };
    });
    const transfer: Transfer = {
      id,
      nodeId,
      bootId: UNKNOWN_BOOT_ID,
      hash: createHash("sha256"),
      retained: [],
      retainedFrom: 0,
      retainedBytes: 0,
      windowBytes: this.#common.settings.snapshotWindowBytes,
      end: null,
      stream: null,
      cursor: 0,
      timer: null,
      wake: () => {},
      isOver: false,
      settle: (error) => settle(error),
    };
    this.#transfers.set(id, transfer);
    this.#startResumeTimer(transfer);
    return { transfer, done };
  }

  /** Reads the source as fast as the receiver acknowledges parts. */
  async #produce(transfer: Transfer, source: AsyncIterator<Uint8Array>): Promise<void> {
    const { chunkBytesMax } = this.#common.settings;
    while (!transfer.isOver) {
      while (transfer.retainedBytes >= transfer.windowBytes && !transfer.isOver) {
        await new Promise<void>((resolve) => {
          transfer.wake = resolve;
        });
      }
      if (transfer.isOver) return;
      const next = await source.next();
      if (transfer.isOver) return;
      const number = transfer.retainedFrom + transfer.retained.length;
      if (next.done === true) {
        const digest = transfer.hash.digest();
        transfer.end = encodePart({ state: "end", number, digest });
        this.#write(transfer);
        return;
      }
      const data = next.value;
      if (data.length === 0) continue;
      if (data.length > chunkBytesMax) {
        throw new FrameTooLargeError({
          field: `part ${number} of the snapshot`,
          limitName: "chunkBytesMax",
          limitBytes: chunkBytesMax,
          actualBytes: data.length,
        });
      }
      transfer.hash.update(data);
      const encoded = encodePart({ state: "part", number, checksum: crc32(data), data });
      transfer.retained.push({ encoded, bytes: data.length });
      transfer.retainedBytes += data.length;
      this.#write(transfer);
    }
  }

  #write(transfer: Transfer): void {
    const { stream, retained: kept, retainedFrom: keptFrom } = transfer;
    if (stream === null) return;
    const produced = keptFrom + kept.length;
    for (; transfer.cursor < produced; transfer.cursor += 1) {
      const part = kept[transfer.cursor - keptFrom];
      if (part !== undefined) stream.write(part.encoded);
    }
    if (transfer.end !== null && transfer.cursor === produced) {
      stream.write(transfer.end);
      transfer.cursor += 1;
    }
  }

  #onProgress(transfer: Transfer, stream: WireStream, message: Uint8Array): void {
    if (transfer.stream !== stream) return;
    const { nodeId: peer } = transfer;
    try {
      const { have, state, reason } = decodeProgress(message);
      this.#acknowledge(transfer, have);
      if (state === "going") return;
      stream.write(encodePart({ state: "heard" }));
      stream.end();
      const refused = `the receiver refused it: ${reason}`;
      transfer.settle(
        state === "taken" ? null : new SnapshotTransferError({ peer, reason: refused }),
      );
    } catch (error) {
      this.#common.malformed(peer, error);
      this.#fail(transfer, new SnapshotTransferError({ peer, reason: "malformed bytes" }));
    }
  }

  #acknowledge(transfer: Transfer, have: number): void {
    while (transfer.retainedFrom < have) {
      const part = transfer.retained.shift();
      if (part === undefined) break;
      transfer.retainedFrom += 1;
      transfer.retainedBytes -= part.bytes;
    }
    transfer.wake();
  }

  /** Fails a transfer and notifies the receiver. */
  #fail(transfer: Transfer, error: Error): void {
    if (transfer.isOver) return;
    transfer.stream?.write(encodePart({ state: "givenUp", reason: error.message }));
    transfer.stream?.end();
    transfer.settle(error);
  }

  #startResumeTimer(transfer: Transfer): void {
    this.#clearResumeTimer(transfer);
    if (transfer.isOver) return;
    const { resumeTimeoutMs } = this.#common.settings;
    transfer.timer = this.#common.scheduler.setTimeout(() => {
      const reason = `the receiver did not fetch it within ${resumeTimeoutMs} ms`;
      transfer.settle(new SnapshotTransferError({ peer: transfer.nodeId, reason }));
    }, resumeTimeoutMs);
  }

  #clearResumeTimer(transfer: Transfer): void {
    if (transfer.timer !== null) this.#common.scheduler.clearTimeout(transfer.timer);
    transfer.timer = null;
  }
}

function toError(reason: unknown): Error {
  return Error.isError(reason) ? reason : new Error(String(reason));
}
