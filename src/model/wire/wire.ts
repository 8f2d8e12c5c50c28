/**
 * The boundary between generated protobuf code and the model. Every decoded number, string and byte
 * array is validated here once, and anything malformed throws MalformedBytesError.
 *
 * The generated decoders return bytes as views into the frame, and numbers that may be unsafe.
 */
import { errorMessage } from "../../errors/base.ts";
import { MalformedBytesError } from "../../errors/index.ts";
import { ID_BYTES, NAME_BYTES_MAX } from "../base/limits.ts";
import { nameProblem } from "../base/names.ts";

/** Returns a decoded uint64 as a safe integer. @throws {MalformedBytesError} above 2^53 - 1. */
export function uint64(value: unknown, field: string): number {
  if (value === undefined || value === null) return 0;
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw new MalformedBytesError({
    field,
    expected: "an integer of 0 to 2^53 - 1",
    found: typeof value === "number" ? `${value}` : typeof value,
  });
}

/** Validates a decoded uint32. @throws {MalformedBytesError} if it is not one. */
export function uint32(value: unknown, field: string): number {
  if (value === undefined || value === null) return 0;
  if (typeof value === "number" && Number.isInteger(value) && value >= 0 && value < 0x100000000) {
    return value;
  }
  throw new MalformedBytesError({
    field,
    expected: "a uint32",
    found: typeof value === "number" ? `${value}` : typeof value,
  });
}

/**
 * Returns a decoded string, "" if absent. Invalid UTF-8 is not detected here.
 * @throws {MalformedBytesError} if it is not a string.
 */
export function text(value: unknown, field: string): string {
  if (value === undefined || value === null) return "";
  if (typeof value === "string") return value;
  throw new MalformedBytesError({ field, expected: "a string", found: typeof value });
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Returns decoded bytes as a view into the frame, empty if absent. */
export function bytes(value: unknown, field: string): Uint8Array {
  if (value === undefined || value === null) return NO_BYTES;
  if (value instanceof Uint8Array) return value.length === 0 ? NO_BYTES : value;
  throw new MalformedBytesError({ field, expected: "bytes", found: typeof value });
}

/** Returns a decoded uint64, or null for 0. @throws {MalformedBytesError} above 2^53 - 1. */
export function someUint64(value: unknown, field: string): number | null {
  const number = uint64(value, field);
  return number === 0 ? null : number;
}

/**
 * Returns decoded bytes as a view into the frame, or null if empty. @throws {MalformedBytesError}
 */
export function someBytes(value: unknown, field: string): Uint8Array | null {
  const found = bytes(value, field);
  return found.length === 0 ? null : found;
}

/** Returns a decoded bool, false if absent. @throws {MalformedBytesError} if it is not a bool. */
export function flag(value: unknown, field: string): boolean {
  if (value === undefined || value === null) return false;
  return typeof value === "boolean" ? value : malformed(field, "a bool", typeof value);
}

/**
 * Returns a decoded run id or request id as a view into the frame.
 * @throws {MalformedBytesError} if its length is wrong.
 */
export function id(value: unknown, field: string): Uint8Array {
  const found = bytes(value, field);
  if (found.length === ID_BYTES) return found;
  return malformed(field, `${ID_BYTES} bytes`, `${found.length} bytes`);
}

/**
 * Validates a decoded user id or name, which may become part of a key.
 * @throws {MalformedBytesError} if it is invalid.
 */
export function name(value: unknown, field: string): string {
  const found = text(value, field);
  const problem = nameProblem(found);
  if (problem === null) return found;
  const expected = `a name of at most ${NAME_BYTES_MAX} bytes without control characters`;
  return malformed(field, expected, problem);
}

/**
 * Returns the choice that a decoded number is the index of.
 * @throws {MalformedBytesError} if it is out of range.
 */
export function choice<T>(choices: readonly T[], value: unknown, field: string): T {
  const number = uint32(value, field);
  const chosen = choices[number];
  return chosen ?? malformed(field, `0 to ${choices.length - 1}`, `${number}`);
}

/** Reports a malformed field. @throws {MalformedBytesError} always, naming `field`. */
export function malformed(field: string, expected: string, found: string): never {
  throw new MalformedBytesError({ field, expected, found });
}

/** Runs a generated decoder; whatever it throws becomes a MalformedBytesError naming `field`. */
export function decodeWith<T>(field: string, decode: () => T): T {
  try {
    return decode();
  } catch (cause) {
    return undecodable(field, cause);
  }
}

/** Reports the error of a generated decoder. @throws {MalformedBytesError} always. */
export function undecodable(field: string, cause: unknown): never {
  if (cause instanceof MalformedBytesError) throw cause;
  const found = errorMessage(cause);
  throw new MalformedBytesError({ field, expected: "well-formed protobuf", found }, { cause });
}
