/**
 * Accepts the streams that other nodes open and reads their Opening. Passes a stream on if the
 * sender's identity is valid and the stream is addressed to this node.
 *
 * Invariant: nothing from a stream reaches a queue, a handler or a snapshot before its Opening has
 * been checked; each call has its own. A new stream that sends nothing within the dial timeout is
 * cancelled.
 *
 * A node that is starting or empty does not know its cluster yet. It responds "not ready" to a
 * stream that names a cluster, so that the sender retries; this is not an identity refusal. Calls
 * that name no cluster (gossip, joining) are handled.
 */
import { errorMessage } from "../../../errors/base.ts";
import type { TimerHandle } from "../../../util/system/scheduler.ts";
import { type AcceptedStream, certificateRefusal, REFUSED_METHOD } from "../base/certified-ids.ts";
import { A_PEER, type TransportCommon } from "../base/common.ts";
import { type NameDifference, nameDifference, type RefusalFields } from "../base/identity.ts";
import {
  type Answer,
  decodeOpening,
  decodeWant,
  encodeAnswer,
  type Opening,
  type SnapshotWant,
} from "../base/records.ts";
import type { Peer } from "../base/transport.ts";
import type { WireHandler, WireMethod, WireStream } from "../base/wire.ts";
import type { CallServer } from "./rpc.ts";

/** The components to which the acceptor passes streams. */
export interface AcceptorParts {
  readonly common: TransportCommon;
  readonly calls: CallServer;
  readonly peerOf: (nodeId: string) => Peer | undefined;
  /** Accepts a peer's stream for frames. Returns a function to call when the stream closes. */
  readonly openFrames: (opener: Opener, stream: WireStream) => () => void;
  /** Accepts the stream of a peer that fetches a snapshot. */
  readonly openSnapshot: (opener: Opener, want: SnapshotWant, stream: WireStream) => WireHandler;
}

/** The node that opens a stream. */
export type Opener = Pick<Opening, "from" | "life">;

/** Response of a node that is still starting; the sender should retry. */
const NOT_READY: Partial<Answer> & Pick<Answer, "status"> = {
  status: "notReady",
  found: "the node is not ready",
};

/** Handler for the rest of a stream. */
type Rest = WireHandler | null;

/** Accepts the streams that other nodes open. */
export class Acceptor {
  readonly #parts: AcceptorParts;
  /** Timers of the streams that have sent nothing yet. */
  readonly #openingTimers = new Set<TimerHandle>();
  #isClosed = false;

  constructor(parts: AcceptorParts) {
    this.#parts = parts;
  }

  /**
   * Stops accepting: cancels every new stream, and clears the timers of streams that have sent
   * nothing.
   */
  close(): void {
    this.#isClosed = true;
    for (const timer of this.#openingTimers) this.#parts.common.scheduler.clearTimeout(timer);
    this.#openingTimers.clear();
  }

  /** Accepts a new stream and returns its handler. */
  accept(method: WireMethod, stream: WireStream): WireHandler {
    if (this.#isClosed) {
      stream.cancel();
      return { onMessage: () => {}, onClose: () => {} };
    }
    const { scheduler, settings } = this.#parts.common;
    let rest: Rest = null;
    let isOpen = false;
    const timer = scheduler.setTimeout(() => {
      this.#openingTimers.delete(timer);
      stream.cancel();
    }, settings.dialTimeoutMs);
    this.#openingTimers.add(timer);
    const clearTimer = (): void => {
      scheduler.clearTimeout(timer);
      this.#openingTimers.delete(timer);
    };
    const awaitOpening = (): void => {
      isOpen = false;
    };
    return {
      onMessage: (message) => {
        if (isOpen) {
          rest?.onMessage(message);
          return;
        }
        isOpen = true;
        clearTimer();
        if (this.#isClosed) stream.cancel();
        else rest = this.#open(method, stream, message, awaitOpening);
      },
      onEnd: () => rest?.onEnd?.(),
      onClose: (error) => {
        clearTimer();
        rest?.onClose(error);
      },
    };
  }

  /** `onIdle` is called when a call is answered and its stream stays open. */
  #open(method: WireMethod, stream: AcceptedStream, message: Uint8Array, onIdle: () => void): Rest {
    const { common } = this.#parts;
    let opening: Opening;
    let want: SnapshotWant | null = null;
    try {
      opening = decodeOpening(message);
      if (method === "Snapshot" && opening.method !== REFUSED_METHOD)
        want = decodeWant(opening.payload);
    } catch (error) {
      common.malformed("?", error);
      const found = errorMessage(error);
      return this.#refuse(stream, { status: "malformed", found });
    }
    const { identity } = common;
    const difference = this.#differenceIn(opening, stream);
    if (difference !== null) return this.#refuseIdentity(stream, opening, difference);
    if (identity.isTooEarlyFor(opening.to)) return this.#refuse(stream, NOT_READY);
    if (method === "Call") {
      const onGone = this.#parts.calls.accept(opening, stream, onIdle);
      return { onMessage: () => {}, onEnd: onGone, onClose: onGone };
    }
    if (common.listener === null || !identity.isKnown) return this.#refuse(stream, NOT_READY);
    const mismatch = this.unknownPeerIn(opening);
    if (mismatch !== null) return this.#refuseIdentity(stream, opening, mismatch);
    if (want !== null) return this.#parts.openSnapshot(opening, want, stream);
    stream.write(encodeAnswer({ status: "done", name: identity.name, life: identity.bootId }));
    const onGone = this.#parts.openFrames(opening, stream);
    return { onMessage: () => {}, onClose: onGone };
  }

  /** Returns why the caller or this node is not who it should be, or null if both are. */
  #differenceIn(
    { from, to, method, payload }: Opening,
    { certifiedId }: AcceptedStream,
  ): RefusalFields | null {
    if (certifiedId !== undefined && (certifiedId !== from.nodeId || certifiedId === "")) {
      return certificateRefusal(from.nodeId, certifiedId);
    }
    const { identity } = this.#parts.common;
    const difference = identity.differenceFrom(to);
    if (difference !== null || method !== REFUSED_METHOD) return difference;
    return certificateRefusal(identity.name.nodeId, Buffer.from(payload).toString("utf8", 0, 256));
  }

  /** Returns why the sender of an Opening is not a peer of this node, or null if it is one. */
  unknownPeerIn({ from }: Pick<Opening, "from">): NameDifference | null {
    const peer = this.#parts.peerOf(from.nodeId);
    const { clusterId } = this.#parts.common.identity.name;
    const difference = nameDifference({ clusterId, incarnation: peer?.incarnation }, from);
    if (difference !== null) return difference;
    if (peer !== undefined && from.incarnation > 0) return null;
    return { field: "nodeId", expected: A_PEER, found: JSON.stringify(from.nodeId) };
  }

  #refuseIdentity(stream: WireStream, { from }: Opening, difference: RefusalFields): Rest {
    const { field, expected, found } = difference;
    this.#parts.common.refused(from.nodeId, difference);
    return this.#refuse(stream, { status: "identityRefused", field, expected, found });
  }

  #refuse(stream: WireStream, answer: Partial<Answer> & Pick<Answer, "status">): Rest {
    stream.write(encodeAnswer({ ...answer, name: this.#parts.common.identity.name }));
    stream.end();
    return null;
  }
}
