/**
 * PayloadCodec: values to bytes and back, so that what comes back is equal or the value is refused.
 *
 * The first byte says how the rest is written: 0 plain JSON, 1 what superjson makes of Date, Map, Set,
 * BigInt, URL, RegExp, bytes, built-in errors, undefined, NaN, the infinities and -0. A walk decides, and
 * refuses the rest with its path, because superjson itself flattens, drops or accepts most of it.
 *
 * Fields that are not enumerable and those whose key is a symbol are left out, and getters are read, as JSON and structuredClone do.
 *
 * Caveats: an object that stands in a value twice comes back as two; an object without prototype comes back with
 * Object's; RegExp.lastIndex is not kept.
 */
import type { SuperJSONResult } from "superjson";
import {
  MalformedBytesError,
  PackageIncompleteError,
  PayloadTooLargeError,
} from "../errors/index.ts";
import { Piece } from "../util/slab.ts";
import { exactCopy } from "./payload-copy.ts";
import { NOT_PLAIN, type PayloadOptions, plainCopy } from "./payload-walk.ts";
import { richJson } from "./rich-json.ts";

export type { PayloadOptions };

const FORMAT_PLAIN = 0;
const FORMAT_RICH = 1;

/** What superjson makes of undefined, which every second step returns. */
const UNDEFINED_TEXT = '{"json":null,"meta":{"values":["undefined"],"v":1}}';

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * The bytes of a value.
 *
 * ```ts
 * encodePayload({ at: new Date(0) }, { field: "result", limitBytes: 1_048_576 });
 * ```
 *
 * @throws {UnserializableValueError} with the path of what would not come back equal.
 * @throws {PayloadTooLargeError} when the bytes are more than `limitBytes`.
 */
export function encodePayload(value: unknown, options: PayloadOptions): Uint8Array {
  const { format, text } = written(value, options);
  return toBytes(format, text, options);
}

/**
 * The bytes of a value with notes beside it. {@link decodePayload} passes over them, as every version does.
 *
 * @throws as {@link encodePayload}.
 */
export function encodeWithNotes(
  value: unknown,
  notes: readonly string[],
  options: PayloadOptions,
): Uint8Array {
  const { format, text } = written(value, options);
  if (notes.length === 0) return toBytes(format, text, options);
  const rich = format === FORMAT_RICH ? text : `{"json":${text}}`;
  return toBytes(FORMAT_RICH, `${rich.slice(0, -1)},"notes":${JSON.stringify(notes)}}`, options);
}

/** The notes beside a value; none when the bytes have none that can be read. */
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

/** A payload, and the value that its bytes give back: nothing that cannot be decoded is to reach the log. */
export interface CheckedPayload {
  readonly payload: Uint8Array;
  /** A copy of its own. */
  readonly value: unknown;
}

/**
 * The bytes of a value, and what they come back as.
 *
 * @throws as {@link encodePayload}, and {MalformedBytesError} when they cannot be decoded.
 */
export function encodeChecked(value: unknown, options: PayloadOptions): CheckedPayload {
  const { format, text, copy } = written(value, options);
  const payload = toBytes(format, text, options);
  if (copy !== NOT_PLAIN) return { payload, value: copy };
  return { payload, value: decodePayload(payload, options.field) };
}

/** A value as text. */
interface Written {
  readonly format: number;
  readonly text: string;
  /** What the text comes back as; NOT_PLAIN when it has to be read for that. */
  readonly copy: unknown;
}

function written(value: unknown, options: PayloadOptions): Written {
  if (value === undefined) return { format: FORMAT_RICH, text: UNDEFINED_TEXT, copy: NOT_PLAIN };
  const plain = plainCopyOf(value, options);
  // Of the copy: whoever shows one thing to the walk and another one later is not asked again.
  if (plain !== NOT_PLAIN)
    return { format: FORMAT_PLAIN, text: JSON.stringify(plain), copy: plain };
  const { isRich, copy } = exactCopy(value, options);
  if (isRich) return { format: FORMAT_RICH, text: richTextOf(copy), copy: NOT_PLAIN };
  return { format: FORMAT_PLAIN, text: JSON.stringify(copy), copy };
}

function plainCopyOf(value: unknown, { limitBytes }: PayloadOptions): unknown {
  try {
    return plainCopy(value, limitBytes);
  } catch {
    // A getter or a proxy that throws: the exact walk finds out where.
    return NOT_PLAIN;
  }
}

/**
 * The value of bytes that `encodePayload` made; a fresh copy at every call.
 *
 * @throws {MalformedBytesError} naming `field` when they are none.
 */
export function decodePayload(bytes: Uint8Array, field: string): unknown {
  const format = bytes[0];
  if (format !== FORMAT_PLAIN && format !== FORMAT_RICH) {
    const found = format === undefined ? "no bytes" : `${format}`;
    throw new MalformedBytesError({ field, expected: "a payload (first byte 0 or 1)", found });
  }
  try {
    const text = decoder.decode(bytes.subarray(1));
    if (format === FORMAT_PLAIN) return JSON.parse(text);
    if (text === UNDEFINED_TEXT) return undefined;
    return richJson().deserialize(checkedRich(JSON.parse(text)), { inPlace: true });
  } catch (cause) {
    if (cause instanceof PackageIncompleteError) throw cause;
    const found = cause instanceof Error ? cause.message : String(cause);
    throw new MalformedBytesError({ field, expected: "a payload", found }, { cause });
  }
}

/**
 * superjson follows what stands for the tree of annotations wherever it leads: into the characters of a text it goes for ever, which ends
 * with the stack. So it is given trees only.
 *
 * @throws {TypeError} for anything else.
 */
function checkedRich(parsed: unknown): SuperJSONResult {
  if (typeof parsed !== "object" || parsed === null)
    throw new TypeError("a rich value is an object");
  const { meta } = parsed as Partial<SuperJSONResult>;
  if (typeof meta === "object" && meta !== null) checkAnnotations(meta.values);
  return parsed as SuperJSONResult;
}

/** A leaf is a list: the annotation, and the tree below it, if any. Everything else is an object of trees. */
function checkAnnotations(tree: unknown): void {
  if (tree === undefined) return;
  if (typeof tree !== "object" || tree === null) throw new TypeError("annotations are no tree");
  const below: unknown = Array.isArray(tree) ? (tree as unknown[])[1] : tree;
  if (below === undefined) return;
  if (typeof below !== "object" || below === null) throw new TypeError("annotations are no tree");
  for (const subtree of Object.values(below)) checkAnnotations(subtree);
}

function toBytes(format: number, text: string, { field, limitBytes }: PayloadOptions): Uint8Array {
  const size = 1 + Buffer.byteLength(text);
  if (size > limitBytes) throw new PayloadTooLargeError({ field, limitBytes, actualBytes: size });
  const piece = new Piece(size);
  piece.byte(format);
  piece.text(text, size - 1);
  return piece.finish();
}

function richTextOf(value: unknown): string {
  const { json, meta } = richJson().serialize(value);
  // Which objects were the same one is left out: plain JSON does not keep it either.
  const { values, v } = meta ?? {};
  return JSON.stringify({ json, meta: { values, v } });
}
