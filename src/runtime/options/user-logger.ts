/**
 * Adapts a user's logger: to the order of its arguments, to errors that it throws, and to what it
 * may see of errors.
 */
import { maskErrors } from "../../model/failures/masking.ts";
import { redactError } from "../../model/failures/redaction.ts";
import { CAUGHT, type LineLevel, type Logger, wrapLogger } from "../../util/base/logger.ts";
import { catchRejection } from "../../util/base/thenable.ts";
import { defaultLogger, type LogLevel, serializeError, warnOfLoggerError } from "./logging.ts";

/**
 * A logger of text, such as `console` or that of NestJS. It also needs `warn` and `error`, and gets
 * readable lines from `logLevel` on.
 */
export interface TextLogger {
  log(...parts: never[]): unknown;
  child?: undefined;
}

/** Any logger that a runtime accepts. */
export type AnyLogger = (Logger & ThisType<Logger>) | TextLogger;

type TextMethods = Partial<Record<LineLevel | "log" | "child", (text: string) => unknown>>;

/** True for a logger that is called with one text. */
export function isTextLogger(logger: unknown): logger is TextLogger {
  const { log, warn, error, child } = Object(logger) as TextMethods;
  return child === undefined && [log, warn, error].every((one) => typeof one === "function");
}

/**
 * Returns a logger that writes to a user's. `level` is for a logger of text; the others have their
 * own.
 */
export function adaptLogger(logger: AnyLogger, level: LogLevel): Logger {
  if (isTextLogger(logger)) {
    const methods = logger as object as TextMethods;
    return defaultLogger(level, "text", (at, text) => {
      catchRejection((methods[at] ?? methods.log)?.call(logger, text), warnOfLoggerError);
    });
  }
  const { exceptions, addSerializers, serializers } = logger as Partial<Winston & Bunyan>;
  // A logger of winston, its children and the module share this. Other loggers have `transports`
  // and `log` too, and a mock has any name.
  if (exceptions?.handlers instanceof Map) return wrapLogger(logger, toWinston);
  // Without a serializer, bunyan writes an error as {}.
  const isBunyan = typeof addSerializers === "function" && serializers?.err === undefined;
  return isBunyan ? logger.child({ serializers: { err: serializeError } }) : logger;
}

interface Winston {
  readonly exceptions: { readonly handlers?: unknown } | null;
  readonly log: (entry: object) => void;
}

interface Bunyan {
  readonly addSerializers: unknown;
  readonly serializers: { readonly err?: unknown } | null;
}

function toWinston(logger: Logger, level: LineLevel, fields: object, message: string): void {
  // A workflow in JavaScript may call it as winston expects.
  if (typeof fields !== "object" || typeof message !== "string")
    return logger[level](fields, message);
  const all: { readonly err?: unknown } = fields instanceof Error ? { err: fields } : fields;
  const err = all?.err === undefined ? null : { err: serializeError(all.err) };
  (logger as Logger & Winston).log({ ...all, ...err, level, message });
}

type LevelLogger = Logger & { isLevelEnabled?(level: LineLevel): unknown };

/**
 * False only if the logger says that it discards the level. The adapter of winston does not,
 * because its formats get every line.
 */
function isEnabled(logger: LevelLogger, level: LineLevel): boolean {
  try {
    return logger.isLevelEnabled?.(level) !== false;
  } catch {
    return true;
  }
}

/** The loggers for Raftwork's own lines, and for those of workflows and steps. */
export type Loggers = Readonly<Record<"logger" | "userLogger", Logger>>;

/**
 * Returns loggers that redact the errors that Raftwork logs, and mask the credentials of those that
 * users log.
 */
export function redactingLoggers({ logger, userLogger }: Loggers, redactErrors: boolean): Loggers {
  const redacted = (fields: { readonly err?: unknown; readonly [CAUGHT]?: true }): object => {
    if (fields.err === undefined) return fields;
    const { [CAUGHT]: _, ...rest } = fields;
    return redactErrors ? { ...rest, err: redactError(fields.err) } : rest;
  };
  const mask: typeof maskErrors = redactErrors ? maskErrors : (value) => value;
  const writeUserLine = (
    inner: Logger,
    level: LineLevel,
    fields: object,
    message: string,
  ): void => {
    const isCaught = CAUGHT in Object(fields);
    if (!isCaught && !isEnabled(inner, level)) return;
    const kept = isCaught ? redacted(fields) : mask(fields);
    // The message may quote the error. In winston's order of arguments, it holds the fields.
    inner[level](kept, mask(message, kept !== fields));
  };
  return {
    logger: wrapLogger(logger, (inner, level, fields, message) => {
      inner[level](redacted(fields), message);
    }),
    userLogger: wrapLogger(userLogger, writeUserLine, (inner, fields) => inner.child(mask(fields))),
  };
}

/**
 * Wraps a logger so that it cannot throw: its errors become process warnings. A logging failure
 * must not stop the node.
 */
export function guardedLogger(logger: Logger): LevelLogger {
  const write = (level: LineLevel) => (fields: object, message: string) => {
    try {
      catchRejection(logger[level](fields, message), warnOfLoggerError);
    } catch (error) {
      warnOfLoggerError(error);
    }
  };
  const child = (fields: object): Logger => {
    try {
      return guardedLogger(logger.child(fields));
    } catch (error) {
      warnOfLoggerError(error);
      return guardedLogger(logger);
    }
  };
  return {
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child,
    isLevelEnabled: (level) => isEnabled(logger, level),
  };
}
