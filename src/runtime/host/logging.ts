/** Loggers of a runtime: pino, writing JSON or readable lines to stderr, unless the user gives one. */

import { constants, fstatSync, openSync, writeSync } from "node:fs";
import { setTimeout } from "node:timers";
import { isatty } from "node:tty";
import { type DestinationStream, pino } from "pino";
import { errorOf, failureOf } from "../../model/failure.ts";
import type { Logger } from "../../util/logger.ts";
import { asTerminalText } from "../../util/terminal-text.ts";
import { catchRejection } from "../../util/thenable.ts";

/** How much is written. */
export type LogLevel = "debug" | "info" | "warn" | "error" | "silent";

/** Readable lines, or one JSON object per line. */
export type LogFormat = "text" | "json";

/**
 * A logger that writes at once, so that the last line before an exit is not lost. It never throws, whatever it is to write: it is
 * called where nobody could catch that. `destination` is stderr unless a test wants to read the lines.
 */
export function defaultLogger(
  level: LogLevel,
  format: LogFormat,
  destination?: DestinationStream,
): Logger {
  return new LateLogger(level, () => pinoLogger(level, format, destination));
}

const LEVELS: readonly LogLevel[] = ["debug", "info", "warn", "error", "silent"];

/** Makes its logger with the first line: most nodes have nothing to say when they begin, and the shipped package loads pino only then. */
class LateLogger implements Logger {
  readonly level: LogLevel;
  readonly #make: () => Logger;
  #made: Logger | null = null;

  constructor(level: LogLevel, make: () => Logger) {
    this.level = level;
    this.#make = make;
  }

  debug(fields: object, message: string): void {
    if (this.#writes("debug")) this.#logger().debug(fields, message);
  }

  info(fields: object, message: string): void {
    if (this.#writes("info")) this.#logger().info(fields, message);
  }

  warn(fields: object, message: string): void {
    if (this.#writes("warn")) this.#logger().warn(fields, message);
  }

  error(fields: object, message: string): void {
    if (this.#writes("error")) this.#logger().error(fields, message);
  }

  child(fields: object): Logger {
    return new LateLogger(this.level, () => this.#logger().child(fields));
  }

  #writes(level: LogLevel): boolean {
    return LEVELS.indexOf(level) >= LEVELS.indexOf(this.level);
  }

  #logger(): Logger {
    this.#made ??= this.#make();
    return this.#made;
  }
}

/** Keys that do not collide with fields of the user's, as `level` and `msg` would. */
const LEVEL_KEY = "raftwork.level";
const MESSAGE_KEY = "raftwork.message";

function pinoLogger(level: LogLevel, format: LogFormat, destination?: DestinationStream): Logger {
  const options = {
    level,
    serializers: { err: written },
    hooks: {
      logMethod(this: pino.Logger, args: Parameters<pino.LogFn>, write: pino.LogFn): void {
        try {
          write.apply(this, args);
        } catch (error) {
          told(error);
        }
      },
    },
  };
  if (format === "json") {
    return pino({ ...options, name: "raftwork" }, destination ?? standardError().lines);
  }
  // pino still serializes the fields: it copes with cycles, bigints and errors.
  const write = (json: string): void => {
    const entry = JSON.parse(json) as Record<string, unknown>;
    const { [LEVEL_KEY]: label, [MESSAGE_KEY]: message = "", ...fields } = entry;
    const text = typeof message === "string" ? message : JSON.stringify(message);
    const line = textLine(label as string, text, fields);
    if (destination === undefined) standardError().lines.write(line, true);
    else destination.write(line);
  };
  const formatters = { level: (label: string) => ({ [LEVEL_KEY]: label }) };
  const bare = { base: null, timestamp: false, messageKey: MESSAGE_KEY, formatters };
  return pino({ ...options, ...bare }, { write });
}

/** An error for a line. pino's own serializer marks the error itself, which a frozen one does not let it, and reads what may throw. */
function written(error: unknown): unknown {
  try {
    return pino.stdSerializers.err(error as Error);
  } catch {
    return pino.stdSerializers.err(errorOf(failureOf(error)));
  }
}

/**
 * A user's logger that cannot throw into ours: what it throws becomes a warning of the process, and the line is lost. A
 * node does not stop because it cannot say something.
 */
export function guardedLogger(logger: Logger): Logger {
  return new GuardedLogger(logger);
}

class GuardedLogger implements Logger {
  readonly #logger: Logger;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  debug(fields: object, message: string): void {
    this.#write("debug", fields, message);
  }

  info(fields: object, message: string): void {
    this.#write("info", fields, message);
  }

  warn(fields: object, message: string): void {
    this.#write("warn", fields, message);
  }

  error(fields: object, message: string): void {
    this.#write("error", fields, message);
  }

  child(fields: object): Logger {
    try {
      return new GuardedLogger(this.#logger.child(fields));
    } catch (error) {
      told(error);
      return this;
    }
  }

  #write(level: "debug" | "info" | "warn" | "error", fields: object, message: string): void {
    try {
      const given: unknown = this.#logger[level](fields, message);
      catchRejection(given, told);
    } catch (error) {
      told(error);
    }
  }
}

function told(error: unknown): void {
  const text = failureOf(error).message;
  process.emitWarning(`The logger of Raftwork threw: ${text}`, { code: "RAFTWORK_LOGGER" });
}

// Standard error as our lines are written to it: at once, so that the last line before an exit is not lost, and without ever waiting for
// whoever reads it: a node whose main thread stands still does not lead for long.
//
// Lines that are not taken wait in memory, up to a bound; past it they are dropped, and how many is the next thing to be said.

const STDERR = 2;
/** Of lines that wait. */
const WAITING_BYTES_MAX = 1024 * 1024;
/** What was not taken is tried again after this, in ms. */
const AGAIN_MS = 100;
/** So long, in ms, lines may hold up the end of the process, and how often they are tried meanwhile. */
const LAST_MS = 250;
const LAST_AGAIN_MS = 10;

/** Writes as much of `bytes` as is taken now; throws when nothing is. */
type WriteNow = (bytes: Uint8Array) => number;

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

// Formats log lines for people: `12:00:01.250 WARN  message  key=value`, and the stack of an error indented below.
//
// Invariant: text from users cannot control the terminal, or start a line that looks like another entry.

/** Values that need no quotes. */
const BARE = /^[^\s"=]+$/;
/** The stack shows these fields of an error. */
const IN_STACK: ReadonlySet<string> = new Set(["type", "name", "message", "stack"]);

/** One entry with its line end, in local time. `fields` are JSON values. */
function textLine(
  level: string,
  message: string,
  fields: Readonly<Record<string, unknown>>,
): string {
  const { err, ...others } = fields;
  const error = (typeof err === "object" ? (err ?? {}) : {}) as Record<string, unknown>;
  const stack = stackOf(error);
  const details = Object.entries(error).filter(([key]) => !IN_STACK.has(key));
  const pairs =
    stack === ""
      ? Object.entries(fields)
      : [...Object.entries(others), ...details.map(([key, one]) => [`err.${key}`, one] as const)];
  const now = new Date();
  const time = `${now.toTimeString().slice(0, 8)}.${String(now.getMilliseconds()).padStart(3, "0")}`;
  const head = `${time} ${level.toUpperCase().padEnd(5)} ${message.replaceAll("\n", "\\n")}`;
  const tail = pairs.map(([key, value]) => ` ${shown(key)}=${shown(value)}`).join("");
  const below = stack === "" ? "" : `\n${stack}`.replaceAll(/\r?\n/g, "\n    ");
  return `${asTerminalText(`${head}${tail === "" ? "" : " "}${tail}${below}`)}\n`;
}

/** The stack, with the message in front if the stack does not have it; "" for a value that is not an error. */
function stackOf({ type, message, stack }: Readonly<Record<string, unknown>>): string {
  if (typeof stack !== "string" || typeof message !== "string") return "";
  // pino appends the messages of causes after a colon.
  const hasMessage = stack !== "" && message.split(": ").every((part) => stack.includes(part));
  return (hasMessage ? stack : `${shown(type ?? "Error")}: ${message}\n${stack}`).trimEnd();
}

function shown(value: unknown): string {
  return typeof value === "string" && BARE.test(value) ? value : JSON.stringify(value);
}
