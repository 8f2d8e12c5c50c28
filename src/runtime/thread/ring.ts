/**
 * Shared-memory transport between two threads: ThreadRing, a ring buffer of records; RingPort, which combines two rings with a message
 * port; and the encoding of the most frequent messages as records. Creating, sending and dispatching a thread message takes five times as
 * long as a record, and ten times if the thread must be woken.
 *
 * ThreadRing is a single-producer, single-consumer ring after L. Lamport, "Proving the Correctness of Multiprocess Programs" (IEEE TSE
 * 3(2), 1977): each side advances only its own position, after writing or reading. The reader also publishes whether it is polling; if it
 * is not, the writer must wake it. Both sides store before they load, and Atomics are sequentially consistent, so no record is missed.
 *
 * Invariants: a record is complete before it is visible; reads return copies; a record that does not fit is rejected, never partly
 * written.
 */

import type { TransferListItem } from "node:worker_threads";
import type { CommittedBatch, LogEvent } from "../../model/state/replicated-log.ts";
import { invariant } from "../../util/assert.ts";
import type { PollWatch } from "../../util/busy-poll.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { ChannelPort } from "./channel.ts";
import type { PackedEvents, ToHost, ToMain } from "./records.ts";

/** One record in a ring. */
export interface RingRecord {
  /** Type tag, a small integer. */
  readonly kind: number;
  /** A non-negative integer that is passed through, for ordering. */
  readonly order: number;
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** Capacity in words of 8 bytes. Enough for several batches of commands; a larger ring would pollute the CPU caches of both sides. */
const WORDS = 16 * 1024;
const MASK = WORDS - 1;
/** A record takes at most a quarter of the ring, so that space for it frees up soon. */
const RECORD_WORDS_MAX = WORDS / 4;
const WORD_BYTES = 8;
/** Kind, order, count of numbers, count of bytes. */
const HEADER_WORDS = 4;
/** Replaces a kind: the rest of the ring is empty, and the next record is at its start. */
const SKIP = -1;

/** Control cells precede the words, each in its own cache line. Positions count words and wrap around at 2^32. */
const CELLS_IN_LINE = 16;
const WRITTEN = 0;
const READ = CELLS_IN_LINE;
const POLLING = 2 * CELLS_IN_LINE;
const CELLS_BYTES = 3 * CELLS_IN_LINE * Int32Array.BYTES_PER_ELEMENT;

/** One direction between two threads. Each thread creates an instance on the same memory. */
export class ThreadRing {
  readonly buffer: SharedArrayBuffer;
  readonly #cells: Int32Array;
  readonly #words: Float64Array;
  readonly #bytes: Uint8Array;
  /** This thread's write or read position. */
  #position = 0;

  /** Without `buffer`, allocates new memory to share with the other thread. */
  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(CELLS_BYTES + WORDS * WORD_BYTES)) {
    this.buffer = buffer;
    this.#cells = new Int32Array(buffer, 0, CELLS_BYTES / Int32Array.BYTES_PER_ELEMENT);
    this.#words = new Float64Array(buffer, CELLS_BYTES, WORDS);
    this.#bytes = new Uint8Array(buffer, CELLS_BYTES, WORDS * WORD_BYTES);
  }

  // ------------------------------------------------------------------ writer

  /** Writes a record. Returns false if it is too large or the ring is too full. */
  tryWrite({ kind, order, numbers, bytes }: RingRecord): boolean {
    const words = wordsOf(numbers.length, bytes.length);
    if (words > RECORD_WORDS_MAX) return false;
    const at = this.#position & MASK;
    const skipped = WORDS - at < words ? WORDS - at : 0;
    const used = (this.#position - Atomics.load(this.#cells, READ)) >>> 0;
    if (used + skipped + words > WORDS) return false;
    if (skipped > 0) this.#words[at] = SKIP;
    const from = skipped > 0 ? 0 : at;
    this.#words[from] = kind;
    this.#words[from + 1] = order;
    this.#words[from + 2] = numbers.length;
    this.#words[from + 3] = bytes.length;
    this.#words.set(numbers, from + HEADER_WORDS);
    this.#bytes.set(bytes, (from + HEADER_WORDS + numbers.length) * WORD_BYTES);
    this.#position = (this.#position + skipped + words) | 0;
    Atomics.store(this.#cells, WRITTEN, this.#position);
    return true;
  }

  /** Returns true if the writer must wake the reader: once each time the reader has stopped polling. */
  mustWake(): boolean {
    return (
      Atomics.load(this.#cells, POLLING) === 0 &&
      Atomics.compareExchange(this.#cells, POLLING, 0, 1) === 0
    );
  }

  // ------------------------------------------------------------------ reader

  /** Returns the `order` of the next record; null if there is none. */
  nextOrder(): number | null {
    const at = this.#next();
    return at === null ? null : (this.#words[at + 1] ?? 0);
  }

  /** Removes and returns the next record. */
  read(): RingRecord {
    const at = this.#next();
    invariant(at !== null, "read from an empty ring");
    const words = this.#words;
    const [kind = 0, order = 0, count = 0, length = 0] = words.subarray(at, at + HEADER_WORDS);
    const numbersEnd = at + HEADER_WORDS + count;
    const numbers = words.slice(at + HEADER_WORDS, numbersEnd);
    const bytes = this.#bytes.slice(numbersEnd * WORD_BYTES, numbersEnd * WORD_BYTES + length);
    this.#position = (this.#position + wordsOf(count, length)) | 0;
    Atomics.store(this.#cells, READ, this.#position);
    return { kind, order, numbers, bytes };
  }

  /** Publishes whether the reader is polling. After passing false, the reader must check the ring once more. */
  setPolling(isPolling: boolean): void {
    Atomics.store(this.#cells, POLLING, isPolling ? 1 : 0);
  }

  /** Returns the position of the next record, after any skipped space; null if there is none. */
  #next(): number | null {
    if (Atomics.load(this.#cells, WRITTEN) === this.#position) return null;
    const at = this.#position & MASK;
    if (this.#words[at] !== SKIP) return at;
    this.#position = (this.#position + WORDS - at) | 0;
    return 0;
  }
}

function wordsOf(numbers: number, bytes: number): number {
  return HEADER_WORDS + numbers + Math.ceil(bytes / WORD_BYTES);
}

/** A message encoded for a ring. */
export interface RingForm {
  readonly kind: number;
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** The outgoing ring and its encoder. */
interface RingOut {
  readonly ring: ThreadRing;
  /** Encodes a message for the ring; returns null if it must go through the port. */
  readonly encode: (message: unknown) => RingForm | null;
}

/** The incoming ring and its decoder. */
interface RingIn {
  readonly ring: ThreadRing;
  readonly decode: (form: RingForm) => unknown;
}

interface RingPortOptions {
  /** Must not be used for any other messages. */
  readonly port: ChannelPort;
  /** To the other thread. */
  readonly out: RingOut;
  /** From the other thread. */
  readonly in: RingIn;
  readonly scheduler: Pick<Scheduler, "setImmediate">;
}

/** A port message, with the number of records that were written before it. */
type PortMessage = readonly [written: number, message: unknown];

/**
 * RingPort is one end of the connection between two threads: a message port, plus rings for small, frequent messages. Senders and
 * receivers see a single port.
 *
 * Invariants: messages are delivered in the order sent, normally each in its own macrotask; a message that fits no ring goes through the
 * port; no record stays unread while this thread sleeps, even if a listener throws.
 */
export class RingPort implements ChannelPort {
  /** Checks the ring while the thread busy-polls, so that the writer need not wake it. */
  readonly watch: PollWatch;
  readonly #options: RingPortOptions;
  #listener: (message: unknown) => void = () => {};
  /** Number of port messages and records sent. */
  #posted = 0;
  #written = 0;
  /** Number of port messages and records delivered. */
  #postsDelivered = 0;
  #recordsDelivered = 0;
  /** Port messages that are not yet delivered. Empty unless a listener threw. */
  readonly #portMessages: PortMessage[] = [];
  #isBusyPolling = false;
  #isPollScheduled = false;

  constructor(options: RingPortOptions) {
    this.#options = options;
    this.watch = {
      started: () => {
        this.#isBusyPolling = true;
        options.in.ring.setPolling(true);
      },
      turned: () => {
        if (this.#hasNext()) this.#deliverNext();
      },
      ended: () => {
        this.#isBusyPolling = false;
        this.#stopPolling();
      },
    };
    options.port.on("message", (portMessage) => {
      if (portMessage === null) this.#poll();
      else this.#arrived(portMessage as PortMessage);
    });
  }

  on(_event: "message", listener: (message: unknown) => void): void {
    this.#listener = listener;
  }

  postMessage(message: unknown, transfer?: readonly TransferListItem[]): void {
    const { port, out } = this.#options;
    const form = out.encode(message);
    if (form !== null && out.ring.tryWrite({ order: this.#posted, ...form })) {
      this.#written += 1;
      if (out.ring.mustWake()) port.postMessage(null);
      return;
    }
    const portMessage: PortMessage = [this.#written, message];
    port.postMessage(portMessage, transfer);
    // Count only after posting, which throws for a value that cannot be cloned. Later records would otherwise wait for a message that
    // never arrives.
    this.#posted += 1;
  }

  /** Handles a port message. The records written before it are already in the ring. */
  #arrived(portMessage: PortMessage): void {
    this.#portMessages.push(portMessage);
    while (this.#portMessages.length > 0) this.#deliverNext();
    // A record may have been waiting for this message.
    if (!this.#isBusyPolling && this.#hasNext()) this.#schedulePoll();
  }

  /** Delivers the next message in send order. It is consumed even if the listener throws. */
  #deliverNext(): void {
    const [portMessage] = this.#portMessages;
    if (portMessage === undefined || this.#recordsDelivered < portMessage[0])
      return this.#deliverRecord();
    const [written, message] = portMessage;
    invariant(
      this.#recordsDelivered === written,
      "a record was delivered before an earlier port message",
    );
    this.#portMessages.shift();
    this.#postsDelivered += 1;
    this.#callListener(message);
  }

  #deliverRecord(): void {
    const { ring, decode } = this.#options.in;
    const record = ring.read();
    invariant(record.order <= this.#postsDelivered, "a record overtook a port message");
    this.#recordsDelivered += 1;
    this.#callListener(decode(record));
  }

  #callListener(message: unknown): void {
    try {
      this.#listener(message);
    } catch (error) {
      // The process may survive the error, so the following messages must still be delivered.
      this.#schedulePoll();
      throw error;
    }
  }

  /** Returns true if the next message in send order is available. */
  #hasNext(): boolean {
    if (this.#portMessages.length > 0) return true;
    const order = this.#options.in.ring.nextOrder();
    return order !== null && order <= this.#postsDelivered;
  }

  /** Delivers the next message, and schedules the rest for the next iteration of the event loop. */
  #poll(): void {
    if (this.#hasNext()) this.#deliverNext();
    if (this.#hasNext()) this.#schedulePoll();
    else this.#stopPolling();
  }

  #schedulePoll(): void {
    if (this.#isPollScheduled) return;
    this.#isPollScheduled = true;
    this.#options.in.ring.setPolling(true);
    this.#options.scheduler.setImmediate(() => {
      this.#isPollScheduled = false;
      this.#poll();
    });
  }

  /** Stops polling, unless the thread is busy-polling or a poll is scheduled. */
  #stopPolling(): void {
    if (this.#isBusyPolling || this.#isPollScheduled) return;
    this.#options.in.ring.setPolling(false);
    // A record may have arrived between the last check and clearing the flag.
    if (this.#hasNext()) this.#schedulePoll();
  }
}

// Encoding of the messages that every commit needs as ring records. All other messages between the main thread and the Raft host's thread
// go through the port.

/** Kinds of records. */
const PROPOSE = 1;
const APPLIED = 2;
const EVENTS = 3;

/** Kinds of events in a record. Other events are rare and go through the port. */
const COMMITTED = 1;
const SAVED = 2;
/** Replaces the ticket count if the commands are not this node's. */
const NO_TICKETS = -1;

const NO_BYTES = new Uint8Array(0);

/** The fields of a channel packet that the encoders read. */
interface Post {
  readonly type: string;
  readonly name?: string;
  readonly body?: unknown;
}

/** Encodes proposals and the applied position for the host's thread. Returns null for other messages, which go through the port. */
export function encodeToHost(message: unknown): RingForm | null {
  const { type, name, body } = message as Post;
  if (type !== "post") return null;
  if (name === "propose") {
    const { numbers, bytes } = body as ToHost["posts"]["propose"];
    return { kind: PROPOSE, numbers, bytes };
  }
  if (name !== "applied") return null;
  const { appliedIndex, generation } = body as ToHost["posts"]["applied"];
  return { kind: APPLIED, numbers: Float64Array.of(appliedIndex, generation), bytes: NO_BYTES };
}

/** Inverse of {@link encodeToHost}. */
export function decodeToHost({ kind, numbers, bytes }: RingForm): unknown {
  if (kind === PROPOSE) return { type: "post", name: "propose", body: { numbers, bytes } };
  invariant(kind === APPLIED, () => `a record of kind ${kind} for the host`);
  const [appliedIndex = 0, generation = 0] = numbers;
  return { type: "post", name: "applied", body: { appliedIndex, generation } };
}

/** Encodes `committed` and `saved` events for the main thread. Returns null for other messages, which go through the port. */
export function encodeToMain(message: unknown): RingForm | null {
  const { type, name, body } = message as Post;
  if (type !== "post" || name !== "events") return null;
  const packed = body as ToMain["posts"]["events"];
  const numbers = numbersOf(packed);
  return numbers && { kind: EVENTS, numbers, bytes: packed.bytes };
}

/** Inverse of {@link encodeToMain}. */
export function decodeToMain({ kind, numbers, bytes }: RingForm): unknown {
  invariant(kind === EVENTS, () => `a record of kind ${kind} for the main thread`);
  return { type: "post", name: "events", body: packedOf(numbers, bytes) };
}

function numbersOf({ events, lengths }: PackedEvents): Float64Array<ArrayBuffer> | null {
  const numbers: number[] = [];
  for (const [at, event] of events.entries()) {
    if (event.type === "saved") numbers.push(SAVED, event.appliedIndex);
    else if (event.type === "committed") {
      const { index, term, tickets } = event;
      numbers.push(COMMITTED, index, term, lengths[at] ?? 0, tickets?.length ?? NO_TICKETS);
      if (tickets !== null) for (const ticket of tickets) numbers.push(ticket);
    } else return null;
  }
  return Float64Array.from(numbers);
}

function packedOf(
  numbers: Float64Array<ArrayBuffer>,
  bytes: Uint8Array<ArrayBuffer>,
): PackedEvents {
  const events: LogEvent[] = [];
  const lengths: number[] = [];
  for (let at = 0; at < numbers.length; ) {
    if (numbers[at] === SAVED) {
      events.push({ type: "saved", appliedIndex: numbers[at + 1] ?? 0 });
      lengths.push(0);
      at += 2;
      continue;
    }
    const [, index = 0, term = 0, length = 0, count = 0] = numbers.subarray(at, at + 5);
    at += 5;
    const tickets = count === NO_TICKETS ? null : Array.from(numbers.subarray(at, at + count));
    const event: CommittedBatch = { type: "committed", index, term, bytes: NO_BYTES, tickets };
    events.push(event);
    lengths.push(length);
    at += tickets?.length ?? 0;
  }
  return { events, bytes, lengths: Int32Array.from(lengths) };
}
