/** Loggers of a runtime: pino, writing JSON or readable lines to stderr, unless the user gives one. */
import { type DestinationStream, pino } from "pino";
import { errorOf, failureOf } from "../../model/failure.ts";
import type { Logger } from "../../util/logger.ts";
import { catchRejection } from "../../util/thenable.ts";
import { textLine } from "./log-text.ts";
import { standardError } from "./standard-error.ts";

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
