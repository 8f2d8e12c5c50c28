/** The logging interface of all components: fields first, then a constant message. A pino logger implements it. */

/**
 * Receives log lines. Levels: debug is for the developers of Raftwork, info for changes of role, warn for problems that resolved
 * themselves, and error for those that need an operator.
 */
export interface Logger {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
  /** Returns a logger that adds `fields` to every line. */
  child(fields: object): Logger;
}

const nothing = (): void => {};

/** A logger that writes nothing. */
export const silentLogger: Logger = {
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
  child: () => silentLogger,
};
