/**
 * Inspects thrown values, which may be proxies, have getters that throw, or be of another realm.
 */
import { isOfBuiltIn } from "../../util/base/built-in.ts";

/**
 * `instanceof` for any thrown value. Built-in classes of another realm match ours. Never throws.
 */
export function isInstance<T>(
  value: unknown,
  kind: abstract new (...args: never[]) => T,
): value is T {
  try {
    return value instanceof kind || (isObject(value) && isOfBuiltIn(value, kind));
  } catch {
    // A proxy whose prototype cannot be read, or a class whose `instanceof` throws.
    return false;
  }
}

/** `Array.isArray` that never throws. */
export function isArray(value: unknown): value is readonly unknown[] {
  try {
    return Array.isArray(value);
  } catch {
    // A revoked proxy.
    return false;
  }
}

/** True for a value that can have fields. */
export function isObject(value: unknown): value is object {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}

/** Reads a field of any thrown object. Never throws. */
export function read(target: object, key: string): unknown {
  try {
    return Reflect.get(target, key);
  } catch {
    // If a getter or trap throws, the field counts as absent.
    return undefined;
  }
}
