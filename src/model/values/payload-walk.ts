/**
 * The fast walk over a value before it is encoded, and the parts that both walks share.
 *
 * Nearly every value is plain JSON: `plainCopy` checks that and copies the value in the same pass. All other values go to `exactCopy`
 * (payload-copy.ts). Both walks count a lower bound of the encoded size, so a small value that references one large part many times costs
 * no more work than the limit allows.
 */

/** Maximum nesting depth of containers. */
export const NESTING_MAX = 64;

/** The name of a value in error messages, and its size limit. */
export interface PayloadOptions {
  /** The caller's name for the value: `result`, `input`, `value of "status"`. */
  readonly field: string;
  /** Maximum size of the encoded value (`payloadBytesMax`). */
  readonly limitBytes: number;
  /** Encodes the value as if no type were registered. @defaultValue false */
  readonly ignoresTypes?: boolean;
}

/** Remaining bytes of the limit. A walk subtracts only a lower bound of the encoded size. */
interface Budget {
  left: number;
}

/** Returned by `plainCopy` for a value that is not plain JSON. */
export const NOT_PLAIN: unique symbol = Symbol("not plain");

/**
 * Copies a value that survives a JSON round trip exactly; the copy equals the result of that round trip. Returns NOT_PLAIN for all other
 * values, and for plain ones that may exceed `limitBytes`, come from another realm, or have a key `__proto__`.
 *
 * Each part is read once, as JSON reads it: getters and proxies are invoked, and non-enumerable fields are skipped.
 */
export function plainCopy(value: unknown, limitBytes: number): unknown {
  return copied(value, 0, { left: limitBytes });
}

function copied(value: unknown, depth: number, budget: Budget): unknown {
  budget.left -= 1;
  switch (typeof value) {
    case "string":
      budget.left -= value.length;
      return budget.left >= 0 ? value : NOT_PLAIN;
    case "boolean":
      return value;
    case "number":
      return Number.isFinite(value) && !Object.is(value, -0) ? value : NOT_PLAIN;
    case "object":
      if (value === null) return null;
      if (depth >= NESTING_MAX || budget.left < 0) return NOT_PLAIN;
      return copiedContainer(value, depth, budget);
    default:
      return NOT_PLAIN;
  }
}

function copiedContainer(value: object, depth: number, budget: Budget): unknown {
  // Check the prototype first: listing the keys of a typed array would create a string for every byte.
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Array.prototype) {
    return Array.isArray(value) ? copiedArray(value, depth, budget) : NOT_PLAIN;
  }
  if (prototype !== Object.prototype && prototype !== null) return NOT_PLAIN;
  const copy: Record<string, unknown> = {};
  for (const key of Object.keys(value)) {
    if (key === "__proto__") return NOT_PLAIN;
    budget.left -= key.length;
    const part = copied((value as Record<string, unknown>)[key], depth + 1, budget);
    if (part === NOT_PLAIN) return NOT_PLAIN;
    setField(copy, key, part);
  }
  return copy;
}

/** Sets a field. If Object.prototype has the key too and is frozen or has a setter, plain assignment would throw or set nothing. */
export function setField(copy: Record<string, unknown>, key: string, value: unknown): void {
  if (key in copy) {
    const property = { value, enumerable: true, writable: true, configurable: true };
    Object.defineProperty(copy, key, property);
  } else copy[key] = value;
}

function copiedArray(value: readonly unknown[], depth: number, budget: Budget): unknown {
  // Fewer keys mean holes, more mean extra properties. A hole together with an extra property is caught below.
  if (Object.keys(value).length !== value.length) return NOT_PLAIN;
  const copy: unknown[] = [];
  for (let at = 0; at < value.length; at += 1) {
    const part = copied(value[at], depth + 1, budget);
    if (part === NOT_PLAIN) return NOT_PLAIN;
    copy.push(part);
  }
  return copy;
}
