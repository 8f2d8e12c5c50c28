/** RaftworkError is the base of every public error. */

/** A stable error code: `ERR_` and capitals. */
export type ErrorCode = `ERR_${string}`;

/** Options that every Raftwork error accepts in addition to its message. */
export interface RaftworkErrorOptions {
  /** The error that led to this one. */
  readonly cause?: unknown;
}

/** The base of every public error. Test its `code`, not its message. */
export abstract class RaftworkError extends Error {
  /** Stable code. It stays the same in all later releases. */
  abstract readonly code: ErrorCode;
  /** True if retrying the same call may succeed. */
  abstract readonly retryable: boolean;

  constructor(message: string, options: RaftworkErrorOptions = {}) {
    super(message, "cause" in options ? { cause: options.cause } : undefined);
    this.name = new.target.name;
  }
}

// A library may bring its own copy of this package, whose errors are to pass `instanceof` too.
Object.defineProperty(RaftworkError, Symbol.hasInstance, {
  value(this: { readonly prototype: object; readonly name: string }, value: unknown): boolean {
    if (typeof value !== "object" || value === null) return false;
    const names: unknown[] = [];
    for (
      let one: unknown = Object.getPrototypeOf(value);
      one !== null;
      one = Object.getPrototypeOf(one)
    ) {
      if (one === this.prototype) return true;
      if (one === RaftworkError.prototype) return false;
      names.push((one as { constructor?: { name?: unknown } }).constructor?.name);
    }
    return names.includes("RaftworkError") && names.includes(this.name);
  },
});

/**
 * Returns the message of a thrown value, also if it is an error of another realm, as under Jest.
 */
export function errorMessage(thrown: unknown): string {
  return Error.isError(thrown) ? thrown.message : String(thrown);
}

/**
 * Returns the message of a thrown value as a suffix for another message; "" if it has none or
 * cannot be read.
 */
export function textOf(cause: unknown): string {
  try {
    return cause instanceof Error ? `: ${cause.message}` : "";
  } catch {
    // The value is a proxy or has a getter that throws.
    return "";
  }
}

/** Formats names for a message; `none` for an empty list. */
export function namesOf(names: readonly string[]): string {
  return names.length === 0 ? "none" : names.map((name) => JSON.stringify(name)).join(", ");
}

/** Describes an invalid value that a caller passed. */
export interface InvalidValue {
  /**
   * Name of the option, argument or field as the caller spells it: `step.retry.maximumAttempts`.
   */
  readonly field: string;
  /** Accepted values, in words or as a number with its unit. */
  readonly expected: string;
  /** The value that was found, shortened. */
  readonly found: string;
}
