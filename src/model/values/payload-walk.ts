/**
 * The fast walk over a value, which checks, copies and annotates ordinary data in one pass: JSON, undefined, dates, bytes, BigInt, the
 * numbers that JSON lacks, and instances that are stored as plain data, such as database rows.
 *
 * Invariants: it writes the same text as superjson does for the result of `exactCopy` (payload-copy.ts), and it refuses nothing: every other
 * value goes to that walk, which has the error messages. Both walks count the same lower bound of the encoded size, so a small value that
 * references one large part many times costs no more work than the limit allows.
 */
import {
  bytesOfText,
  decodedClass,
  digitsMinOf,
  isBytes,
  NESTING_MAX,
  setField,
  textOfBytes,
} from "./payload-copy.ts";
import { EncodedInstance, findType } from "./value-types.ts";

/** Returned for a value that needs the exact walk. */
export const NOT_PLAIN: unique symbol = Symbol("not plain");

/** A value serialized as text. */
export interface Written {
  /** True for superjson's form, false for plain JSON. */
  readonly isRich: boolean;
  readonly text: string;
  /** The decoded value of the text; NOT_PLAIN if that requires parsing it. */
  readonly copy: unknown;
}

/** A rich leaf, or a container that has some. */
interface RichPart {
  /** Its key in its container. */
  key: string | number;
  /** The annotation of a leaf as JSON, or the rich parts of a container. */
  readonly annotation: string | RichPart[];
  /** The decoded value of a leaf. */
  readonly value: unknown;
  /** Number of leaves. */
  readonly count: number;
}

interface Walk {
  readonly isOnlyPlain: boolean;
  /** Remaining bytes of the limit. */
  left: number;
  /** Set if the part that was just copied is rich, until its container takes it. */
  rich: RichPart | null;
  hasPrototypeKey: boolean;
  /** True if the value has an object of another class or realm. */
  hasInstance: boolean;
}

type Container = Record<string | number, unknown>;

/**
 * Copies a value that survives a JSON round trip exactly; the copy equals the result of that round trip. Returns NOT_PLAIN for all other
 * values, and for plain ones that may exceed `limitBytes`, come from another realm, or have a key `__proto__`.
 *
 * Each part is read once, as JSON reads it: getters and proxies are invoked, and non-enumerable fields are skipped.
 */
export function plainCopy(value: unknown, limitBytes: number): unknown {
  const walk = {
    isOnlyPlain: true,
    left: limitBytes,
    rich: null,
    hasPrototypeKey: false,
    hasInstance: false,
  };
  return copied(value, 0, walk);
}

/** Serializes ordinary data. Returns null for any other value, and for one that may exceed `limitBytes`. */
export function writtenFast(value: unknown, limitBytes: number): Written | null {
  const walk: Walk = {
    isOnlyPlain: false,
    left: limitBytes,
    rich: null,
    hasPrototypeKey: false,
    hasInstance: false,
  };
  let copy: unknown;
  try {
    copy = copied(value, 0, walk);
  } catch {
    // A getter or proxy threw, or a date is invalid. The exact walk finds the path.
    return null;
  }
  const { rich } = walk;
  if (copy === NOT_PLAIN || (walk.left < 0 && (rich !== null || walk.hasInstance))) return null;
  // Serialize the copy, because a getter or proxy could return something different the second time.
  if (rich === null) return { isRich: false, text: JSON.stringify(copy), copy };
  if (walk.hasPrototypeKey) return null;
  const json = JSON.stringify(copy);
  let values = rich.annotation;
  if (typeof values === "string") copy = rich.value;
  else values = `{${restoreLeaves(copy as Container, values, "").slice(1)}}`;
  return { isRich: true, text: `{"json":${json},"meta":{"values":${values},"v":1}}`, copy };
}

/** Copies a part as JSON. A rich leaf is replaced with its stored form. */
function copied(value: unknown, depth: number, walk: Walk): unknown {
  walk.left -= 1;
  if (typeof value === "string") {
    walk.left -= value.length;
    return walk.left >= 0 ? value : NOT_PLAIN;
  }
  if (typeof value === "number") {
    if (Object.is(value, -0)) return leaf(walk, '["number"]', value, "-0");
    return Number.isFinite(value) ? value : leaf(walk, '["number"]', value, `${value}`);
  }
  if (value === null || typeof value === "boolean") return value;
  if (value === undefined) return leaf(walk, '["undefined"]', value, null);
  if (typeof value === "bigint") {
    walk.left -= digitsMinOf(value);
    return walk.left < 0 ? NOT_PLAIN : leaf(walk, '["bigint"]', value, `${value}`);
  }
  if (typeof value !== "object" || depth >= NESTING_MAX || walk.left < 0) return NOT_PLAIN;
  // Check the prototype first: listing the keys of a typed array would create a string for every byte.
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return copiedFields(value, depth, walk);
  if (prototype === Array.prototype) return copiedItems(value, depth, walk);
  return walk.isOnlyPlain ? NOT_PLAIN : copiedInstance(value, depth, walk);
}

function leaf(walk: Walk, annotation: string, value: unknown, stored: string | null): unknown {
  walk.rich = { key: "", annotation, value, count: 1 };
  return walk.isOnlyPlain ? NOT_PLAIN : stored;
}

function copiedInstance(value: object, depth: number, walk: Walk): unknown {
  if (value instanceof EncodedInstance || findType(value) !== undefined) return NOT_PLAIN;
  walk.hasInstance = true;
  const name = decodedClass(value);
  if (name === "Object") return copiedFields(value, depth, walk);
  if (name === "Array") return copiedItems(value, depth, walk);
  if (name === "Date" && Object.keys(value).length === 0) {
    const date = new Date((value as Date).getTime());
    return leaf(walk, '["Date"]', date, isoTextOf(date));
  }
  if (name === null || !isBytes(value, name)) return NOT_PLAIN;
  walk.left -= value.byteLength;
  if (walk.left < 0) return NOT_PLAIN;
  const text = textOfBytes(value, name);
  return leaf(walk, '[["custom","bytes"]]', bytesOfText(text), text);
}

/** The characters of the date that is being written. */
const isoCodes = [...Buffer.from("0000-00-00T00:00:00.000Z")];

/** Returns the same as `toISOString`, in less than half its time. */
function isoTextOf(date: Date): string {
  const year = date.getUTCFullYear();
  if (!(year >= 0 && year <= 9999)) return date.toISOString();
  writeDigits(year, 0, 4);
  writeDigits(date.getUTCMonth() + 1, 5, 7);
  writeDigits(date.getUTCDate(), 8, 10);
  writeDigits(date.getUTCHours(), 11, 13);
  writeDigits(date.getUTCMinutes(), 14, 16);
  writeDigits(date.getUTCSeconds(), 17, 19);
  writeDigits(date.getUTCMilliseconds(), 20, 23);
  return String.fromCharCode(...isoCodes);
}

function writeDigits(number: number, begin: number, end: number): void {
  for (let at = end - 1, rest = number; at >= begin; at -= 1, rest = (rest / 10) | 0) {
    isoCodes[at] = 0x30 + (rest % 10);
  }
}

function copiedFields(value: object, depth: number, walk: Walk): unknown {
  const copy: Container = {};
  let parts: RichPart[] | null = null;
  // V8 reads the fields in this form of loop without looking them up.
  for (const key in value) {
    if (!Object.prototype.hasOwnProperty.call(value, key)) continue;
    walk.left -= key.length;
    const part = copied((value as Container)[key], depth + 1, walk);
    if (part === NOT_PLAIN) return NOT_PLAIN;
    if (Object.hasOwn(Object.prototype, key) || key === "prototype") {
      if (key === "__proto__") return NOT_PLAIN;
      walk.hasPrototypeKey ||= key === "constructor" || key === "prototype";
      setField(copy, key, part);
    } else copy[key] = part;
    if (walk.rich === null) continue;
    // The key is written again in the path of each leaf.
    walk.left -= key.length * walk.rich.count;
    walk.rich.key = key;
    (parts ??= []).push(walk.rich);
    walk.rich = null;
  }
  if (parts !== null) walk.rich = containerOf(parts);
  return copy;
}

function copiedItems(value: object, depth: number, walk: Walk): unknown {
  if (!Array.isArray(value) || value.length > walk.left) return NOT_PLAIN;
  // Fewer keys mean holes, more mean extra properties. A hole together with an extra property is caught below.
  if (Object.keys(value).length !== value.length) return NOT_PLAIN;
  // An array that grows has room for 16 more items, which the garbage collector would move for as long as the workflow keeps the copy.
  const copy: unknown[] = Array.prototype.toSpliced.call(value, 0, 0);
  let parts: RichPart[] | null = null;
  for (let at = 0; at < copy.length; at += 1) {
    const part = copied(copy[at], depth + 1, walk);
    if (part === NOT_PLAIN) return NOT_PLAIN;
    copy[at] = part;
    if (walk.rich === null) continue;
    if (!Object.hasOwn(value, at)) return NOT_PLAIN;
    walk.rich.key = at;
    (parts ??= []).push(walk.rich);
    walk.rich = null;
  }
  if (parts !== null) walk.rich = containerOf(parts);
  return copy;
}

function containerOf(parts: RichPart[]): RichPart {
  let count = 0;
  for (const part of parts) count += part.count;
  if (parts.length > 1) parts.sort((one, other) => rankOf(one) - rankOf(other));
  return { key: "", annotation: parts, value: null, count };
}

/** Keys below this are array indexes, which an object lists first and in ascending order. */
const INDEX_END = 2 ** 32 - 1;
const WHOLE_NUMBER = /^(?:0|[1-9]\d*)$/;

/** superjson collects a container's annotations in an object, by path. So leaves at indexes come first, then containers at indexes. */
function rankOf({ key, annotation }: RichPart): number {
  const index = typeof key === "number" || WHOLE_NUMBER.test(key) ? Number(key) : INDEX_END;
  if (index >= INDEX_END) return 2 * INDEX_END;
  return typeof annotation === "string" ? index : INDEX_END + index;
}

const WORD = /^\w*$/;
const ESCAPED_IN_PATHS = /[\\.]/g;

/** Replaces the stored forms in a copy with the decoded leaves. Returns their annotations as fields of JSON, each after a comma. */
function restoreLeaves(container: Container, parts: readonly RichPart[], prefix: string): string {
  let text = "";
  for (const { key, annotation, value } of parts) {
    const name =
      typeof key === "number" || WORD.test(key)
        ? key
        : JSON.stringify(key.replace(ESCAPED_IN_PATHS, "\\$&")).slice(1, -1);
    if (typeof annotation === "string") {
      container[key] = value;
      text += `,"${prefix}${name}":${annotation}`;
    } else text += restoreLeaves(container[key] as Container, annotation, `${prefix}${name}.`);
  }
  return text;
}
