/**
 * StepStreams gathers what one attempt of a step writes to streams, and has it committed, some chunks at a time.
 *
 * Invariants: one commit is under way at a time, so chunks come in their order; each says how many went before, so none comes twice. The attempt
 * does not end before all of its chunks are committed, unless it is given up.
 */
import type { StreamWriter } from "../../api/streams.ts";
import { InvalidArgumentError, StreamLimitError } from "../../errors/index.ts";
import type { StreamedResult } from "../../machine/streams.ts";
import type { RunRef, StreamChunks, StreamWrite } from "../../model/command.ts";
import { STREAM_BYTES_MAX } from "../../model/limits.ts";
import { assertWellFormed } from "../../model/names.ts";
import { encodePayload } from "../../model/payload-codec.ts";
import { invariant } from "../../util/assert.ts";
import { HeardPromise } from "../../util/heard-promise.ts";
import type { Scheduler, TimerHandle } from "../../util/scheduler.ts";

/** Takes what steps of this node write. */
export interface StreamSink {
  readonly scheduler: Scheduler;
  /** Of one chunk. */
  readonly payloadBytesMax: number;
  /**
   * Has it committed, whoever leads, however long that takes, and tells what has become of it. Rejects when the signal is aborted, or the node
   * closes.
   */
  write(command: StreamWrite, abortSignal: AbortSignal): Promise<StreamedResult>;
}

/** Whose streams they are. */
export interface StepStreamsOptions extends RunRef, Pick<StreamWrite, "key" | "term" | "attempt"> {
  readonly sink: StreamSink;
}

/** A chunk waits so long for others, in ms… */
const GATHER_MS = 20;
/** …unless there are as many bytes. */
const GATHER_BYTES = 16 * 1024;
/** Bytes of one commit, unless a single chunk needs more; and that wait before a writer has to. */
const COMMIT_BYTES = 64 * 1024;
/** Bytes that a chunk takes beside its own, about. */
const CHUNK_BYTES = 16;
/** Refused chunks that are looked at when the attempt ends. */
const REFUSED_MAX = 100;

interface Waiting {
  readonly stream: string;
  readonly payload: Uint8Array;
}

/** A writer that waits for room. */
interface Writer {
  readonly told: HeardPromise<void>;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** The streams that an attempt writes to. */
export class StepStreams {
  readonly #options: StepStreamsOptions;
  readonly #given = new AbortController();
  #waiting: Waiting[] = [];
  #bytes = 0;
  /** When the first of those was written. */
  #since = 0;
  #committed = 0;
  #isCommitting = false;
  #timer: TimerHandle | null = null;
  #writers: Writer[] = [];
  /** Called when nothing waits any more. */
  #onIdle: (() => void) | null = null;
  /** Why no chunk is taken any more; null while they are. */
  #closed: Error | null = null;
  #hasEnded = false;
  /** Nobody waits for what the attempt does: its chunks are let go. */
  #isVoid = false;
  readonly #refused: { readonly error: Error; readonly told: HeardPromise<void> }[] = [];

  constructor(options: StepStreamsOptions) {
    this.#options = options;
  }

  /** A writer to one stream. @throws {InvalidArgumentError} for a name that is none. */
  writer(name: string): StreamWriter {
    assertWellFormed(name, "stream: name");
    return { write: (chunk) => this.#write(name, chunk) };
  }

  /** The function has ended: resolves when all is committed, with the error that nobody has heard, or null. */
  async end(): Promise<Error | null> {
    this.#hasEnded = true;
    if (this.#waiting.length > 0 || this.#isCommitting) {
      const idle = new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
      this.#commitSoon();
      await idle;
    }
    const unheard = this.#refused.find(({ told }) => !told.isHeard);
    return unheard?.error ?? (this.#refused.length === 0 ? this.#closed : null);
  }

  /** The attempt is given up, or has ended: what is not committed is let go. */
  close(reason: Error): void {
    this.#isVoid = true;
    this.#letGo(reason);
    this.#given.abort(reason);
  }

  // ---- inside

  #write(stream: string, chunk: unknown): Promise<void> {
    const refusal = this.#closed ?? (this.#hasEnded ? late() : null);
    if (refusal !== null) return this.#refuse(refusal);
    const { sink } = this.#options;
    let payload: Uint8Array;
    try {
      const field = `a chunk of stream ${JSON.stringify(stream)}`;
      payload = encodePayload(chunk, { field, limitBytes: sink.payloadBytesMax });
    } catch (error) {
      return this.#refuse(error as Error);
    }
    if (this.#isVoid) return Promise.resolve();
    if (this.#waiting.length === 0) this.#since = sink.scheduler.now();
    const waiting = { stream, payload };
    this.#waiting.push(waiting);
    this.#bytes += sizeOf(waiting);
    this.#commitSoon();
    return this.#bytes < COMMIT_BYTES ? Promise.resolve() : this.#room();
  }

  #room(): Promise<void> {
    let settle: Omit<Writer, "told"> | null = null;
    const told = new HeardPromise<void>((resolve, reject) => {
      settle = { resolve, reject };
    });
    invariant(settle !== null, "the executor of a promise is called at once");
    this.#writers.push({ told, ...(settle as Omit<Writer, "told">) });
    return told;
  }

  #refuse(error: Error): Promise<void> {
    const told = new HeardPromise<void>((_resolve, reject) => {
      reject(error);
    });
    this.#noteRefused(error, told);
    return told;
  }

  #noteRefused(error: Error, told: HeardPromise<void>): void {
    if (this.#refused.length < REFUSED_MAX) this.#refused.push({ error, told });
  }

  /** Begins the next commit, or sees to it that it begins in time. */
  #commitSoon(): void {
    if (this.#isCommitting || this.#waiting.length === 0) return;
    const { scheduler } = this.#options.sink;
    const leftMs = this.#since + GATHER_MS - scheduler.now();
    if (leftMs <= 0 || this.#bytes >= GATHER_BYTES || this.#onIdle !== null) {
      this.#stopTimer();
      void this.#commit();
    } else {
      this.#timer ??= scheduler.setTimeout(() => {
        this.#timer = null;
        this.#commitSoon();
      }, leftMs);
    }
  }

  async #commit(): Promise<void> {
    const { sink, ...attempt } = this.#options;
    const taken = this.#take();
    this.#isCommitting = true;
    const command: StreamWrite = {
      type: "StreamWrite",
      ...attempt,
      first: this.#committed,
      bytesMax: STREAM_BYTES_MAX,
      written: inStreams(taken),
    };
    let result: StreamedResult;
    try {
      result = await sink.write(command, this.#given.signal);
    } catch (error) {
      this.#letGo(error as Error);
      return;
    }
    this.#isCommitting = false;
    this.#committed += taken.length;
    if (result === "written") this.#goOn();
    else if (result === "over") {
      this.#isVoid = true;
      this.#drop();
      this.#goOn();
    } else {
      const { workflowId } = attempt;
      this.#letGo(new StreamLimitError({ workflowId, limitBytes: STREAM_BYTES_MAX }));
    }
  }

  #goOn(): void {
    const writers = this.#bytes < COMMIT_BYTES ? this.#writers : [];
    if (writers.length > 0) this.#writers = [];
    for (const { resolve } of writers) resolve();
    if (this.#waiting.length > 0) this.#commitSoon();
    else this.#idle();
  }

  /** What fits into one commit. */
  #take(): Waiting[] {
    let bytes = 0;
    const end = this.#waiting.findIndex((waiting, at) => {
      bytes += sizeOf(waiting);
      return at > 0 && bytes > COMMIT_BYTES;
    });
    const taken = end < 0 ? this.#waiting : this.#waiting.slice(0, end);
    this.#waiting = this.#waiting.slice(taken.length);
    for (const waiting of taken) this.#bytes -= sizeOf(waiting);
    this.#since = this.#options.sink.scheduler.now();
    return taken;
  }

  /** No chunk is taken any more, and none that waits is committed. */
  #letGo(reason: Error): void {
    this.#closed ??= reason;
    this.#isCommitting = false;
    this.#drop();
    const writers = this.#writers;
    this.#writers = [];
    for (const { told, reject } of writers) {
      this.#noteRefused(reason, told);
      reject(reason);
    }
    this.#idle();
  }

  #drop(): void {
    this.#stopTimer();
    this.#waiting = [];
    this.#bytes = 0;
  }

  #idle(): void {
    const onIdle = this.#onIdle;
    this.#onIdle = null;
    onIdle?.();
  }

  #stopTimer(): void {
    if (this.#timer !== null) this.#options.sink.scheduler.clearTimeout(this.#timer);
    this.#timer = null;
  }
}

/** About; the name of a stream may stand before each of its chunks. */
function sizeOf({ stream, payload }: Waiting): number {
  return payload.length + stream.length + CHUNK_BYTES;
}

function late(): Error {
  return new InvalidArgumentError({
    field: "stream.write",
    expected: "a call before the step's function has ended",
    found: "one after it",
  });
}

/** Chunks that follow each other in a stream, together. */
function inStreams(waiting: readonly Waiting[]): StreamChunks[] {
  const written: { readonly stream: string; readonly chunks: Uint8Array[] }[] = [];
  for (const { stream, payload } of waiting) {
    const last = written.at(-1);
    if (last?.stream === stream) last.chunks.push(payload);
    else written.push({ stream, chunks: [payload] });
  }
  return written;
}
