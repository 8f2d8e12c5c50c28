/**
 * Standard error as our lines are written to it: at once, so that the last line before an exit is not lost, and without ever waiting for
 * whoever reads it: a node whose main thread stands still does not lead for long.
 *
 * Lines that are not taken wait in memory, up to a bound; past it they are dropped, and how many is the next thing to be said.
 */
import { constants, fstatSync, openSync, writeSync } from "node:fs";
import { setTimeout } from "node:timers";
import { isatty } from "node:tty";
import type { DestinationStream } from "pino";
import { textLine } from "./log-text.ts";

const STDERR = 2;
/** Of lines that wait. */
const WAITING_BYTES_MAX = 1024 * 1024;
/** What was not taken is tried again after this, in ms. */
const AGAIN_MS = 100;
/** So long, in ms, lines may hold up the end of the process, and how often they are tried meanwhile. */
const LAST_MS = 250;
const LAST_AGAIN_MS = 10;

/** Writes as much of `bytes` as is taken now; throws when nothing is. */
export type WriteNow = (bytes: Uint8Array) => number;

/** Lines on their way to a file descriptor that may take none for now. */
export class PatientLines implements DestinationStream {
  readonly #write: WriteNow;
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #dropped = 0;
  /** Dropped lines are reported in the format of the newest line. */
  #isText = false;
  /** What was not taken will be tried again. */
  #isTimed = false;

  constructor(write: WriteNow) {
    this.#write = write;
  }

  /** `isText` says that the line is not JSON. */
  write(line: string, isText: boolean = false): void {
    this.#isText = isText;
    const bytes = Buffer.from(line);
    const isFull = this.#waitingBytes > 0 && this.#waitingBytes + bytes.length > WAITING_BYTES_MAX;
    if (isFull) this.#dropped += 1;
    else this.#add(bytes);
    this.#flush();
  }

  /** The process ends: what waits has this one chance more. */
  end(): void {
    const until = performance.now() + LAST_MS;
    const cell = new Int32Array(new SharedArrayBuffer(4));
    while (!this.#flush() && performance.now() < until) Atomics.wait(cell, 0, 0, LAST_AGAIN_MS);
  }

  #add(bytes: Buffer): void {
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
  }

  /** True when nothing waits any more. */
  #flush(): boolean {
    try {
      while (this.#waiting.length > 0 || this.#dropped > 0) {
        if (this.#waiting.length === 0) this.#tellDropped();
        this.#writeFirst();
      }
      return true;
    } catch {
      // Nobody reads, the disk is full, the reader is gone: what could be said of it would go the same way.
      this.#flushLater();
      return false;
    }
  }

  #flushLater(): void {
    if (this.#isTimed) return;
    this.#isTimed = true;
    const timer = setTimeout(() => {
      this.#isTimed = false;
      this.#flush();
    }, AGAIN_MS);
    timer.unref();
  }

  #writeFirst(): void {
    const [first] = this.#waiting;
    if (first === undefined) return;
    const written = this.#write(first);
    this.#waitingBytes -= written;
    if (written < first.length) this.#waiting[0] = first.subarray(written);
    else this.#waiting.shift();
  }

  #tellDropped(): void {
    const lines = this.#dropped;
    this.#dropped = 0;
    const msg = "lines were dropped: nobody took them";
    const { pid } = process;
    const line = { level: 40, time: Date.now(), pid, name: "raftwork", lines, msg };
    const text = this.#isText ? textLine("warn", msg, { lines }) : `${JSON.stringify(line)}\n`;
    this.#add(Buffer.from(text));
  }
}

interface StandardError {
  /** Not waited for by who writes to it, as far as the system allows it. */
  readonly fd: number;
  readonly lines: PatientLines;
}

let shared: StandardError | null = null;

/** True if standard error is a terminal. Unlike `process.stderr.isTTY`, it does not open a stream. */
export function isTerminal(): boolean {
  return isatty(STDERR);
}

/** The standard error of this process. */
export function standardError(): StandardError {
  if (shared !== null) return shared;
  const fd = openWithoutWaiting();
  const lines = new PatientLines((bytes) => writeSync(fd, bytes));
  process.on("exit", () => {
    lines.end();
  });
  shared = { fd, lines };
  return shared;
}

/**
 * A pipe is opened once more, where the system can do that: whoever has it from us goes on to wait for its reader. Of others Node does
 * not wait once it has made a stream of them. Files and terminals are waited for.
 */
function openWithoutWaiting(): number {
  const { O_WRONLY, O_NONBLOCK } = constants;
  try {
    const kind = fstatSync(STDERR);
    if (kind.isFIFO() && process.platform === "linux") {
      return openSync(`/proc/self/fd/${STDERR}`, O_WRONLY | O_NONBLOCK);
    }
    if (kind.isFIFO() || kind.isSocket()) void process.stderr;
  } catch {
    // Closed, or of another user: it is written to as it is.
  }
  return STDERR;
}
