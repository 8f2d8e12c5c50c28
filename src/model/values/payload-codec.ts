/**
 * Encodes and decodes payloads. A value either survives the round trip or is rejected.
 *
 * The first byte is the format: 0 for plain JSON, 1 for superjson, which covers Date, Map, Set, BigInt, URL, RegExp, bytes, built-in
 * errors, undefined, NaN, the infinities, -0 and registered types. A walk over the value picks the format and rejects everything else
 * with its path, because superjson would silently flatten, drop or accept most of it. Ordinary data is written in superjson's form by that
 * walk itself (payload-walk.ts), several times as fast.
 *
 * As with JSON and structuredClone, non-enumerable fields and symbol keys are omitted, and getters are read.
 *
 * Caveats: an object that occurs twice in a value is decoded as two objects. An object without a prototype gets Object's. RegExp.lastIndex
 * is not preserved.
 */
import type { SuperJSON, SuperJSONResult } from "superjson";
import {
  MalformedBytesError,
  PackageIncompleteError,
  PayloadTooLargeError,
  TypeNotRegisteredError,
} from "../../errors/index.ts";
import { BRIEF, utf8Length } from "../../util/slab.ts";
import { type ErrorParts, reviveError } from "./error-revival.ts";
import { loadSuperjson } from "./load-superjson.cjs";
import {
  bytesOfText,
  exactCopy,
  isErrorParts,
  isTypeParts,
  type PayloadOptions,
  WrittenBytes,
} from "./payload-copy.ts";
import { NOT_PLAIN, type Written, writtenFast } from "./payload-walk.ts";
import {
  EncodedInstance,
  reviveInstance,
  TYPE_KEY,
  type TypeParts,
  valueTypes,
} from "./value-types.ts";

export type { PayloadOptions };

const FORMAT_PLAIN = 0;
const FORMAT_RICH = 1;

/** The superjson encoding of undefined, which many steps return. */
const UNDEFINED_TEXT = '{"json":null,"meta":{"values":["undefined"],"v":1}}';

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Encodes a value.
 *
 * ```ts
 * encodePayload({ at: new Date(0) }, { field: "result", limitBytes: 1_048_576 });
 * ```
 *
 * @throws {UnserializableValueError} with the path of the part that would not survive the round trip.
 * @throws {PayloadTooLargeError} if the result is larger than `limitBytes`.
 */
export function encodePayload(value: unknown, options: PayloadOptions): Uint8Array {
  const { isRich, text } = written(value, options);
  return toBytes(isRich, text, options);
}

/**
 * Encodes a value together with notes. {@link decodePayload} ignores the notes, in every version.
 * @throws as {@link encodePayload}.
 */
export function encodeWithNotes(
  value: unknown,
  notes: readonly string[],
  options: PayloadOptions,
): Uint8Array {
  const { isRich, text } = written(value, options);
  if (notes.length === 0) return toBytes(isRich, text, options);
  const rich = isRich ? text : `{"json":${text}}`;
  return toBytes(true, `${rich.slice(0, -1)},"notes":${JSON.stringify(notes)}}`, options);
}

/** Returns the notes of a payload; none if it has no readable ones. */
export function notesOf(bytes: Uint8Array): readonly string[] {
  if (bytes[0] !== FORMAT_RICH) return [];
  try {
    const { notes } = JSON.parse(decoder.decode(bytes.subarray(1))) as { notes?: unknown };
    return Array.isArray(notes) ? notes.filter((note) => typeof note === "string") : [];
  } catch {
    return [];
  }
}

/** Returns true if the bytes are those of `undefined`. */
export function isUndefinedPayload(bytes: Uint8Array): boolean {
  return (
    bytes.length === 1 + UNDEFINED_TEXT.length &&
    bytes[0] === FORMAT_RICH &&
    decoder.decode(bytes.subarray(1)) === UNDEFINED_TEXT
  );
}

/** A payload and its decoded value. Decoding first ensures that nothing undecodable reaches the log. */
interface CheckedPayload {
  readonly payload: Uint8Array;
  /** An independent copy. */
  readonly value: unknown;
  /** True if the copy has an instance in its encoded form. */
  readonly lacksType?: boolean;
}

/**
 * Encodes a value, and returns the payload with its decoded value.
 * @throws as {@link encodePayload}, and {MalformedBytesError} if the payload cannot be decoded.
 */
export function encodeChecked(value: unknown, options: PayloadOptions): CheckedPayload {
  const { isRich, text, copy } = written(value, options);
  const payload = toBytes(isRich, text, options);
  if (copy !== NOT_PLAIN) return { payload, value: copy };
  const decoded = decodeLeniently(payload, options.field);
  return { payload, value: decoded, lacksType: missingTypes.has(decoded as object) };
}

function written(value: unknown, options: PayloadOptions): Written {
  if (value === undefined) return { isRich: true, text: UNDEFINED_TEXT, copy: undefined };
  const fast = writtenFast(value, options.limitBytes);
  if (fast !== null) {
    // A process that cannot load the decoder must not store the value.
    if (fast.isRich) richJson();
    return fast;
  }
  const { isRich, copy } = exactCopy(value, options);
  if (isRich) return { isRich, text: richTextOf(copy), copy: NOT_PLAIN };
  return { isRich, text: JSON.stringify(copy), copy };
}

/**
 * Decodes a payload from `encodePayload`. Returns a fresh copy on every call.
 * @throws {MalformedBytesError} naming `field` if the bytes are not a payload.
 * @throws {TypeNotRegisteredError}
 */
export function decodePayload(
  bytes: Uint8Array,
  field: string,
  revive: Reviver = defaultReviver,
): unknown {
  const format = bytes[0];
  if (format !== FORMAT_PLAIN && format !== FORMAT_RICH) {
    const found = format === undefined ? "no bytes" : `${format}`;
    throw new MalformedBytesError({ field, expected: "a payload (first byte 0 or 1)", found });
  }
  try {
    const text = decoder.decode(bytes.subarray(1));
    if (format === FORMAT_PLAIN) return JSON.parse(text);
    if (text === UNDEFINED_TEXT) return undefined;
    return richValueOf(text, revive);
  } catch (cause) {
    if (cause instanceof PackageIncompleteError) throw cause;
    if (cause instanceof TypeNotRegisteredError) throw cause;
    const found = cause instanceof Error ? cause.message : String(cause);
    throw new MalformedBytesError({ field, expected: "a payload", found }, { cause });
  }
}

/** Turns the stored form of an instance into a value. */
type Reviver = (parts: TypeParts) => unknown;

/** The reviver of the payload that is being decoded. superjson passes no argument on. */
let reviver: Reviver = reviveInstance;

let defaultReviver: Reviver = reviveInstance;

/** Calls `work`, in which `decodePayload` leaves all instances in their encoded form. */
export function withoutTypes<T>(work: () => T): T {
  const outer = defaultReviver;
  defaultReviver = (parts) => new EncodedInstance(parts);
  try {
    return work();
  } finally {
    defaultReviver = outer;
  }
}

function richValueOf(text: string, revive: Reviver): unknown {
  const outer = reviver;
  reviver = revive;
  try {
    return richJson().deserialize(checkedRich(JSON.parse(text)), { inPlace: true });
  } finally {
    reviver = outer;
  }
}

/** The first missing type of each value that `decodeLeniently` has returned. */
const missingTypes = new WeakMap<object, TypeNotRegisteredError>();

/**
 * Decodes a payload that is only shown or passed on. Instances of types that this process has not
 * registered stay in their encoded form.
 * @throws {MalformedBytesError}
 */
export function decodeLeniently(bytes: Uint8Array, field: string): unknown {
  try {
    return decodePayload(bytes, field);
  } catch (error) {
    if (!(error instanceof TypeNotRegisteredError)) throw error;
    const value = decodePayload(bytes, field, (parts) =>
      valueTypes.has(parts[TYPE_KEY]) ? reviveInstance(parts) : new EncodedInstance(parts),
    );
    missingTypes.set(Object(value) as object, error);
    return value;
  }
}

/** Decodes a stored payload for display. If a type's `decode` throws, the instances stay in their encoded form. */
export function decodeForDisplay(bytes: Uint8Array, field: string): unknown {
  try {
    return decodeLeniently(bytes, field);
  } catch {
    return decodeWithoutTypes(bytes, field);
  }
}

/** @throws {TypeNotRegisteredError} if `decodeLeniently` has left an encoded form in the value. */
export function assertDecoded(value: unknown): void {
  const error = missingTypes.get(value as object);
  if (error !== undefined) throw error;
}

/** Decodes a payload, and leaves all instances of registered types in their encoded form. */
export function decodeWithoutTypes(bytes: Uint8Array, field: string): unknown {
  return decodePayload(bytes, field, (parts) => new EncodedInstance(parts));
}

/**
 * Checks that the annotations are a tree. superjson does not, and recurses into the characters of a string until the stack overflows.
 * @throws {TypeError} if they are not.
 */
function checkedRich(parsed: unknown): SuperJSONResult {
  if (typeof parsed !== "object" || parsed === null)
    throw new TypeError("a rich value is an object");
  const { meta } = parsed as Partial<SuperJSONResult>;
  if (typeof meta === "object" && meta !== null) checkAnnotations(meta.values);
  return parsed as SuperJSONResult;
}

/** A leaf is an array of the annotation and an optional subtree. Every other node is an object of trees. */
function checkAnnotations(tree: unknown): void {
  if (tree === undefined) return;
  if (typeof tree !== "object" || tree === null) throw new TypeError("annotations are no tree");
  const below: unknown = Array.isArray(tree) ? (tree as unknown[])[1] : tree;
  if (below === undefined) return;
  if (typeof below !== "object" || below === null) throw new TypeError("annotations are no tree");
  for (const subtree of Object.values(below)) checkAnnotations(subtree);
}

function toBytes(isRich: boolean, text: string, options: PayloadOptions): Uint8Array {
  const { limitBytes } = options;
  const size = 1 + utf8Length(text);
  if (size > limitBytes) {
    throw new PayloadTooLargeError({ field: options.field, limitBytes, actualBytes: size });
  }
  const piece = BRIEF.start(size);
  piece.byte(isRich ? FORMAT_RICH : FORMAT_PLAIN);
  piece.text(text, size - 1);
  return piece.finish();
}

function richTextOf(value: unknown): string {
  const { json, meta } = richJson().serialize(value);
  // Omit referential equalities: plain JSON does not preserve them either.
  const { values, v } = meta ?? {};
  return JSON.stringify({ json, meta: { values, v } });
}

// Serializes values that JSON does not support, using superjson with custom forms for bytes and errors.

let instance: SuperJSON | null = null;

/**
 * Returns a private superjson instance, so that types that users register with theirs never reach
 * the log.
 * @throws {PackageIncompleteError} if it fails to load, as under Jest.
 */
function richJson(): SuperJSON {
  instance ??= newRichJson();
  return instance;
}

// superjson types the parts of an error or an instance as JSON, but it recurses into them, so they may be rich values.
type WrittenParts = { [key: string]: never };

function newRichJson(): SuperJSON {
  const rich = newInstance();
  rich.registerCustom<WrittenBytes, string>(
    {
      isApplicable: (value): value is WrittenBytes => value instanceof WrittenBytes,
      serialize: ({ text }) => text,
      deserialize: (text) => bytesOfText(text) as unknown as WrittenBytes,
    },
    "bytes",
  );
  rich.registerCustom<ErrorParts, WrittenParts>(
    {
      isApplicable: isErrorParts,
      serialize: (parts) => parts as unknown as WrittenParts,
      deserialize: (parts) => reviveError(parts as unknown as ErrorParts) as unknown as ErrorParts,
    },
    "error",
  );
  rich.registerCustom<TypeParts, WrittenParts>(
    {
      isApplicable: isTypeParts,
      serialize: (parts) => parts as unknown as WrittenParts,
      deserialize: (parts) => reviver(parts as unknown as TypeParts) as TypeParts,
    },
    "instance",
  );
  return rich;
}

function newInstance(): SuperJSON {
  try {
    const { SuperJSON } = loadSuperjson();
    return new SuperJSON();
  } catch (cause) {
    throw new PackageIncompleteError({ missing: "superjson", cause });
  }
}
