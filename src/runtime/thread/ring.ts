/**
 * ThreadRing is a ring of records in memory that two threads share: one writes, the other reads. A message between threads takes the system
 * five times as long to make, carry and hand out as a record takes here, and ten times where a thread has to be woken for it.
 *
 * A single-producer, single-consumer ring after L. Lamport, "Proving the Correctness of Multiprocess Programs" (IEEE TSE 3(2), 1977): each side
 * moves only its own position, behind what it has written or read. The reader also says whether it looks by itself; who writes
 * for one that does not has to wake it. Both sides first say, then look, in the one order that Atomics have, so a record is not left lying.
 *
 * Invariants: a record is whole before it can be seen; what is read is a copy; a record that does not fit is refused, never half written.
 */

import type { TransferListItem } from "node:worker_threads";
import type { CommittedBatch, LogEvent } from "../../model/replicated-log.ts";
import { invariant } from "../../util/assert.ts";
import type { PollWatch } from "../../util/busy-poll.ts";
import type { Scheduler } from "../../util/scheduler.ts";
import type { ChannelPort } from "./channel.ts";
import type { PackedEvents, ToHost, ToMain } from "./records.ts";

/** What crosses as one. */
export interface RingRecord {
  /** A small whole number that says what it is. */
  readonly kind: number;
  /** A whole number from 0 on that goes along. */
  readonly order: number;
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** Words of 8 bytes. Large enough for some crowds of commands; what is larger pollutes the caches of both sides. */
const WORDS = 16 * 1024;
const MASK = WORDS - 1;
/** A record takes a quarter at most, so that there is room for it again soon. */
const RECORD_WORDS_MAX = WORDS / 4;
const WORD_BYTES = 8;
/** Kind, order, count of numbers, count of bytes. */
const HEADER_WORDS = 4;
/** In the place of a kind: the rest of the ring is empty, the next record is at its beginning. */
const SKIP = -1;

/** Cells before the words, each in a cache line of its own. Positions count words and wrap around at 2^32. */
const CELLS_IN_LINE = 16;
const WRITTEN = 0;
const READ = CELLS_IN_LINE;
const LOOKS = 2 * CELLS_IN_LINE;
const CELLS_BYTES = 3 * CELLS_IN_LINE * Int32Array.BYTES_PER_ELEMENT;

/** One direction between two threads. Each thread makes one of the same memory. */
export class ThreadRing {
  readonly buffer: SharedArrayBuffer;
  readonly #cells: Int32Array;
  readonly #words: Float64Array;
  readonly #bytes: Uint8Array;
  /** Of the side that this thread is. */
  #position = 0;

  /** Without `buffer` it gets new memory, for the other thread too. */
  constructor(buffer: SharedArrayBuffer = new SharedArrayBuffer(CELLS_BYTES + WORDS * WORD_BYTES)) {
    this.buffer = buffer;
    this.#cells = new Int32Array(buffer, 0, CELLS_BYTES / Int32Array.BYTES_PER_ELEMENT);
    this.#words = new Float64Array(buffer, CELLS_BYTES, WORDS);
    this.#bytes = new Uint8Array(buffer, CELLS_BYTES, WORDS * WORD_BYTES);
  }

  // ------------------------------------------------------------------ the side that writes

  /** Writes a record; false when it is too large, or there is no room for it now. */
  tryWrite({ kind, order, numbers, bytes }: RingRecord): boolean {
    const words = wordsOf(numbers.length, bytes.length);
    if (words > RECORD_WORDS_MAX) return false;
    const at = this.#position & MASK;
    const skipped = WORDS - at < words ? WORDS - at : 0;
    const taken = (this.#position - Atomics.load(this.#cells, READ)) >>> 0;
    if (taken + skipped + words > WORDS) return false;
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

  /** Whether the reader has to be woken for what was written. True once for each time it stopped to look. */
  mustWake(): boolean {
    return (
      Atomics.load(this.#cells, LOOKS) === 0 &&
      Atomics.compareExchange(this.#cells, LOOKS, 0, 1) === 0
    );
  }

  // ------------------------------------------------------------------ the side that reads

  /** What goes along with the next record; null when there is none. */
  nextOrder(): number | null {
    const at = this.#next();
    return at === null ? null : (this.#words[at + 1] ?? 0);
  }

  /** Takes the next record. */
  read(): RingRecord {
    const at = this.#next();
    invariant(at !== null, "a record is read that is not there");
    const words = this.#words;
    const [kind = 0, order = 0, count = 0, length = 0] = words.subarray(at, at + HEADER_WORDS);
    const numbersEnd = at + HEADER_WORDS + count;
    const numbers = words.slice(at + HEADER_WORDS, numbersEnd);
    const bytes = this.#bytes.slice(numbersEnd * WORD_BYTES, numbersEnd * WORD_BYTES + length);
    this.#position = (this.#position + wordsOf(count, length)) | 0;
    Atomics.store(this.#cells, READ, this.#position);
    return { kind, order, numbers, bytes };
  }

  /** The reader looks by itself from now on, or no more. Who says so looks once more. */
  looks(isLooking: boolean): void {
    Atomics.store(this.#cells, LOOKS, isLooking ? 1 : 0);
  }

  /** Where the next record begins, past what was skipped. */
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

// RingPort is one end of the way between two threads: a port, and rings beside it for what comes often and is small. To who sends and
// takes it is one port.
//
// Invariants: what is sent is taken in that order, each message in a macrotask of its own, or at least none before a former one; a message that fits no ring
// goes by the port; one in a ring is not left lying while this thread sleeps, whatever a listener throws.

/** What a message is in a ring. */
export interface RingForm {
  readonly kind: number;
  readonly numbers: Float64Array<ArrayBuffer>;
  readonly bytes: Uint8Array<ArrayBuffer>;
}

/** The way out of a thread. */
interface RingOut {
  readonly ring: ThreadRing;
  /** A message as it is in the ring; null when it goes by the port. */
  readonly encode: (message: unknown) => RingForm | null;
}

/** The way in. */
interface RingIn {
  readonly ring: ThreadRing;
  readonly decode: (form: RingForm) => unknown;
}

/** What an end stands on. */
interface RingPortOptions {
  /** Nothing else is sent through it. */
  readonly port: ChannelPort;
  /** To the other thread. */
  readonly out: RingOut;
  /** From there. */
  readonly in: RingIn;
  readonly scheduler: Pick<Scheduler, "setImmediate">;
}

/** What goes by the port: how many records were written before it, and the message. */
type Parcel = readonly [written: number, message: unknown];

/** One end. */
export class RingPort implements ChannelPort {
  /** Looks into the ring while a thread's loop turns, so nobody has to wake it. */
  readonly watch: PollWatch;
  readonly #options: RingPortOptions;
  #listener: (message: unknown) => void = () => {};
  /** Messages that went by the port, and records. */
  #posted = 0;
  #written = 0;
  /** The same of what was taken. */
  #postsTaken = 0;
  #recordsTaken = 0;
  /** Messages that came by the port and are not taken yet: none, but when a listener threw. */
  readonly #parcels: Parcel[] = [];
  #isTurning = false;
  #isAsked = false;

  constructor(options: RingPortOptions) {
    this.#options = options;
    this.watch = {
      began: () => {
        this.#isTurning = true;
        options.in.ring.looks(true);
      },
      turned: () => {
        if (this.#hasNext()) this.#take();
      },
      ended: () => {
        this.#isTurning = false;
        this.#rest();
      },
    };
    options.port.on("message", (parcel) => {
      if (parcel === null) this.#look();
      else this.#arrived(parcel as Parcel);
    });
  }

  on(_event: "message", listener: (message: unknown) => void): void {
    this.#listener = listener;
  }

  postMessage(message: unknown, transfer?: readonly TransferListItem[]): void {
    const { port, out } = this.#options;
    const form = out.encode(message);
    if (form !== null && out.ring.tryWrite({ ...form, order: this.#posted })) {
      this.#written += 1;
      if (out.ring.mustWake()) port.postMessage(null);
      return;
    }
    const parcel: Parcel = [this.#written, message];
    port.postMessage(parcel, transfer);
    // Not before: it throws at what cannot be copied, and records would wait for what never comes.
    this.#posted += 1;
  }

  /** A message came by the port. What was written before it is in the ring. */
  #arrived(parcel: Parcel): void {
    this.#parcels.push(parcel);
    while (this.#parcels.length > 0) this.#take();
    // A record may have waited for this.
    if (!this.#isTurning && this.#hasNext()) this.#ask();
  }

  /** Takes what is next in the order in which it was sent. It is taken even if the listener throws. */
  #take(): void {
    const [parcel] = this.#parcels;
    if (parcel === undefined || this.#recordsTaken < parcel[0]) return this.#takeRecord();
    const [written, message] = parcel;
    invariant(
      this.#recordsTaken === written,
      "a record was taken before a message that came first",
    );
    this.#parcels.shift();
    this.#postsTaken += 1;
    this.#give(message);
  }

  #takeRecord(): void {
    const { ring, decode } = this.#options.in;
    const record = ring.read();
    invariant(record.order <= this.#postsTaken, "a record overtakes a message of the port");
    this.#recordsTaken += 1;
    this.#give(decode(record));
  }

  #give(message: unknown): void {
    try {
      this.#listener(message);
    } catch (error) {
      // A process may go on after that; what is behind it must not be left lying.
      this.#ask();
      throw error;
    }
  }

  /** Whether there is something whose turn has come. */
  #hasNext(): boolean {
    if (this.#parcels.length > 0) return true;
    const order = this.#options.in.ring.nextOrder();
    return order !== null && order <= this.#postsTaken;
  }

  /** Takes what is next; the rest after the event loop has had its turn. */
  #look(): void {
    if (this.#hasNext()) this.#take();
    if (this.#hasNext()) this.#ask();
    else this.#rest();
  }

  #ask(): void {
    if (this.#isAsked) return;
    this.#isAsked = true;
    this.#options.in.ring.looks(true);
    this.#options.scheduler.setImmediate(() => {
      this.#isAsked = false;
      this.#look();
    });
  }

  /** This thread looks no more by itself, if nothing makes it look. */
  #rest(): void {
    if (this.#isTurning || this.#isAsked) return;
    this.#options.in.ring.looks(false);
    // Between the last look and that word something may have come.
    if (this.#hasNext()) this.#ask();
  }
}

// What goes between the main thread and that of the Raft host by rings: what each commit needs. The rest goes by messages.

/** Kinds of records. */
const PROPOSE = 1;
const APPLIED = 2;
const EVENTS = 3;

/** Kinds of events; others are rare, and none of a record's. */
const COMMITTED = 1;
const SAVED = 2;
/** Instead of a count of tickets: the commands are not this node's. */
const NO_TICKETS = -1;

const NO_BYTES = new Uint8Array(0);

/** As far as it matters here. */
interface Post {
  readonly type: string;
  readonly name?: string;
  readonly body?: unknown;
}

/** To the host's thread go proposals, and how far the state is. Null: it goes by the port. */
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

/** What {@link encodeToHost} was given. */
export function decodeToHost({ kind, numbers, bytes }: RingForm): unknown {
  if (kind === PROPOSE) return { type: "post", name: "propose", body: { numbers, bytes } };
  invariant(kind === APPLIED, () => `a record of kind ${kind} for the host`);
  const [appliedIndex = 0, generation = 0] = numbers;
  return { type: "post", name: "applied", body: { appliedIndex, generation } };
}

/** To the main thread goes what was committed, and what was saved. Null: it goes by the port. */
export function encodeToMain(message: unknown): RingForm | null {
  const { type, name, body } = message as Post;
  if (type !== "post" || name !== "events") return null;
  const packed = body as ToMain["posts"]["events"];
  const numbers = numbersOf(packed);
  return numbers && { kind: EVENTS, numbers, bytes: packed.bytes };
}

/** What {@link encodeToMain} was given. */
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
