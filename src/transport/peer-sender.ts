/**
 * PeerSender sends messages to one peer, on the stream that the peer opened.
 *
 * Invariants: there is at most one stream. Frames leave in order. At most {@link WINDOW_BYTES} and
 * one frame are with the wire and not sent yet. The rest waits in the queue, which has a limit and
 * lets votes go first.
 */

import type { MessageType } from "../raft/types.ts";
import type { Opener } from "./acceptor.ts";
import { isOtherBootId } from "./boot-id.ts";
import type { TransportCommon } from "./common.ts";
import { encodeFrame, encodeRoute, FRAME_OVERHEAD_BYTES, messageBytesMax } from "./frame-codec.ts";
import { LONE_FRAME_BYTES_MAX } from "./options.ts";
import type { GroupMessage, NodeName } from "./transport.ts";
import type { WireStream } from "./wire.ts";

/**
 * Bytes that the wire may have before the rest waits: enough to fill a connection, and few enough
 * to keep votes first.
 */
const WINDOW_BYTES = 512 * 1024;

interface OpenStream {
  readonly stream: WireStream;
  readonly name: NodeName;
  readonly life: string;
  readonly route: Uint8Array;
  /** Bytes that were given to the wire and are not sent yet. */
  unsentBytes: number;
}

/**
 * Called when messages to a node were dropped; `group` is null for any group. Never called inside
 * of `send`.
 */
type DropListener = (nodeId: string, group: number | null) => void;

/** The way out to one peer. */
export class PeerSender {
  readonly nodeId: string;
  readonly #common: TransportCommon;
  readonly #dropped: DropListener;
  readonly #queue: PeerQueue;
  #open: OpenStream | null = null;

  constructor(nodeId: string, common: TransportCommon, dropped: DropListener) {
    this.nodeId = nodeId;
    this.#common = common;
    this.#dropped = dropped;
    this.#queue = new PeerQueue(common.settings.queueBytesMax);
  }

  get queuedBytes(): number {
    return this.#queue.bytes;
  }

  /** Name of the peer as it introduced itself on its stream; null without a stream. */
  get name(): NodeName | null {
    return this.#open?.name ?? null;
  }

  /**
   * Sends on this stream from now on, and breaks the old one. Messages for an earlier life of the
   * peer are dropped with that.
   */
  openWith(stream: WireStream, { from: name, life }: Opener): void {
    const before = this.#open;
    before?.stream.cancel();
    if (before !== null && isOtherBootId(before.life, life)) this.closed(before.stream);
    const route = encodeRoute({ from: this.#common.identity.name, to: name });
    this.#open = { stream, name, life, route, unsentBytes: 0 };
  }

  /** Notes that a stream is closed. Only the current one matters. */
  closed(stream: WireStream): void {
    if (this.#open?.stream !== stream) return;
    this.#open = null;
    this.#common.counters.messagesDropped += this.#queue.clear();
    // Messages of any group that the wire had may be lost, too.
    this.#dropped(this.nodeId, null);
  }

  /** Queues messages. Those without a way or without room are dropped, and the listener is told. */
  send(messages: readonly GroupMessage[]): void {
    for (const message of messages) {
      if (this.#open !== null && this.#queue.push(message)) continue;
      this.#common.counters.messagesDropped += 1;
      this.#dropped(this.nodeId, message.group);
    }
  }

  /** Hands frames to the wire while its window has room. */
  flush(): void {
    const open = this.#open;
    if (open === null) return;
    const frameRoom = this.#common.settings.frameBytesMax - FRAME_OVERHEAD_BYTES;
    while (!this.#queue.isEmpty && open.unsentBytes < WINDOW_BYTES) {
      const messages = this.#fitting(this.#queue.take(frameRoom));
      if (messages.length > 0) this.#write(open, encodeFrame(open.route, messages));
    }
  }

  /** Ends the stream and drops all waiting messages. */
  close(): void {
    this.#open?.stream.cancel();
    this.#open = null;
    this.#common.counters.messagesDropped += this.#queue.clear();
  }

  #write(open: OpenStream, frame: Uint8Array): void {
    const { counters } = this.#common;
    counters.framesSent += 1;
    counters.bytesSent += frame.length;
    open.unsentBytes += frame.length;
    open.stream.write(frame, () => {
      open.unsentBytes -= frame.length;
      if (this.#open === open) this.flush();
    });
  }

  /**
   * Returns the messages that can be sent. A single message may be larger than a frame of this
   * node: an entry of a member with larger limits gets a frame of its own. A message that is too
   * large for every node would break the stream for all others, so it is dropped and logged.
   */
  #fitting(messages: GroupMessage[]): GroupMessage[] {
    const [only] = messages;
    if (only === undefined || messages.length > 1) return messages;
    const { frameBytesMax } = this.#common.settings;
    const limitBytes = Math.max(frameBytesMax, LONE_FRAME_BYTES_MAX) - FRAME_OVERHEAD_BYTES;
    const bytes = messageBytesMax(only.message);
    if (bytes <= limitBytes) return messages;
    const { group, message } = only;
    this.#common.logger.error(
      { peer: this.nodeId, group, type: message.type, bytes, limitBytes },
      "message dropped: no node takes so large a frame",
    );
    this.#common.counters.messagesDropped += 1;
    this.#dropped(this.nodeId, group);
    return [];
  }
}

// PeerQueue holds the messages that wait for one peer, up to a number of bytes.
//
// Invariants: urgent messages (votes, heartbeats, hand-overs) leave first and are never refused.
// When the queue is full, a newer one replaces an older one of its kind. All other messages are
// refused above the limit.

interface Waiting {
  readonly item: GroupMessage;
  readonly bytes: number;
}

/**
 * Messages without which a group has no leader. They are small, and only the newest of each kind
 * matters.
 */
const URGENT: ReadonlySet<MessageType> = new Set<MessageType>([
  "vote",
  "voteResponse",
  "preVote",
  "preVoteResponse",
  "heartbeat",
  "heartbeatResponse",
  "timeoutNow",
  "transferLeader",
]);

/** True for a message that leaves before others and is never dropped for lack of room. */
export function isUrgent({ message }: GroupMessage): boolean {
  return URGENT.has(message.type);
}

/** Messages that wait for one peer. */
export class PeerQueue {
  readonly #bytesMax: number;
  #urgent: Waiting[] = [];
  #rest: Waiting[] = [];
  /** Number of messages taken from `#rest`: shifting a long array is slow. */
  #restTaken = 0;
  #bytes = 0;
  /** Number of urgent messages above which older ones of the same kind are dropped. */
  #urgentMax = 1024;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Bytes of the waiting messages, at most. */
  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#urgent.length === 0 && this.#restTaken === this.#rest.length;
  }

  get length(): number {
    return this.#urgent.length + this.#rest.length - this.#restTaken;
  }

  /** Adds a message. Returns false when there is no room for it. */
  push(item: GroupMessage): boolean {
    const bytes = messageBytesMax(item.message);
    if (isUrgent(item)) {
      this.#urgent.push({ item, bytes });
      this.#bytes += bytes;
      if (this.#urgent.length > this.#urgentMax) this.#dropOlderKinds();
      return true;
    }
    if (this.#bytes + bytes > this.#bytesMax && !this.isEmpty) return false;
    this.#rest.push({ item, bytes });
    this.#bytes += bytes;
    return true;
  }

  /** Takes out messages up to `bytesMax`, and at least one if there is one. */
  take(bytesMax: number): GroupMessage[] {
    const taken: GroupMessage[] = [];
    let room = bytesMax;
    let urgentTaken = 0;
    const fits = (waiting: Waiting): boolean => {
      if (taken.length > 0 && waiting.bytes > room) return false;
      room -= waiting.bytes;
      this.#bytes -= waiting.bytes;
      taken.push(waiting.item);
      return true;
    };
    for (const waiting of this.#urgent) {
      if (!fits(waiting)) break;
      urgentTaken += 1;
    }
    this.#urgent = urgentTaken === this.#urgent.length ? [] : this.#urgent.slice(urgentTaken);
    if (this.#urgent.length > 0) return taken;
    for (; this.#restTaken < this.#rest.length; this.#restTaken += 1) {
      const waiting = this.#rest[this.#restTaken];
      if (waiting === undefined || !fits(waiting)) break;
    }
    this.#forgetTaken();
    return taken;
  }

  /** Drops all messages, and returns how much that was. */
  clear(): number {
    const { length } = this;
    this.#urgent = [];
    this.#rest = [];
    this.#restTaken = 0;
    this.#bytes = 0;
    return length;
  }

  #forgetTaken(): void {
    if (this.#restTaken === this.#rest.length) {
      this.#rest = [];
      this.#restTaken = 0;
    } else if (this.#restTaken > 4096) {
      this.#rest = this.#rest.slice(this.#restTaken);
      this.#restTaken = 0;
    }
  }

  /**
   * Keeps the newest message of each kind, group, sender and receiver. The number that is left sets
   * the next limit.
   */
  #dropOlderKinds(): void {
    const newest = new Map<string, Waiting>();
    for (const waiting of this.#urgent) {
      const { group, message } = waiting.item;
      const kind = `${group}/${message.type}/${message.from}/${message.to}`;
      const older = newest.get(kind);
      if (older !== undefined) {
        this.#bytes -= older.bytes;
        newest.delete(kind);
      }
      newest.set(kind, waiting);
    }
    this.#urgent = [...newest.values()];
    this.#urgentMax = Math.max(1024, this.#urgent.length * 2);
  }
}
