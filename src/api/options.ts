/** Validates the options objects of public calls. Unknown keys are errors, as are options that this version does not support. */
import { InvalidArgumentError } from "../errors/index.ts";

/** The keys of an options object. */
export interface KnownKeys {
  readonly known: readonly string[];
  /** Keys that are documented but not available in this version. */
  readonly later?: readonly string[] | undefined;
}

const EMPTY = {};

/**
 * Checks that `value` is an object with known keys only, and returns it; `{}` for undefined.
 *
 * @throws {InvalidArgumentError} naming the key.
 */
export function optionsObject<T extends object>(
  field: string,
  value: T | undefined,
  keys: KnownKeys,
): T {
  if (value === undefined) return EMPTY as T;
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new InvalidArgumentError({
      field,
      expected: "an options object",
      found: describeValue(value),
    });
  }
  for (const key of Object.keys(value)) {
    if (keys.known.includes(key)) continue;
    if ((value as Record<string, unknown>)[key] === undefined) continue;
    const later = keys.later?.includes(key) === true;
    throw new InvalidArgumentError({
      field: `${field}.${key}`,
      expected: later
        ? "absent: it is not available yet in this version"
        : `absent: the options are ${keys.known.join(", ")}`,
      found: describeValue((value as Record<string, unknown>)[key]),
    });
  }
  return value;
}

/** Returns `value`, or the first choice if it is undefined. @throws {InvalidArgumentError} if it is not one of the choices. */
export function oneOf<T extends string>(
  field: string,
  value: T | undefined,
  choices: readonly [T, ...T[]],
): T {
  if (value === undefined) return choices[0];
  if (choices.includes(value)) return value;
  throw new InvalidArgumentError({
    field,
    expected: `one of ${choices.map((choice) => JSON.stringify(choice)).join(", ")}`,
    found: describeValue(value),
  });
}

/** Returns `value`, or false if it is undefined. @throws {InvalidArgumentError} if it is not a boolean. */
export function checkFlag(field: string, value: boolean | undefined): boolean {
  if (value === undefined || typeof value === "boolean") return value ?? false;
  throw new InvalidArgumentError({ field, expected: "a boolean", found: describeValue(value) });
}

/** Describes a value for an error message: briefly, and without the contents of objects. */
export function describeValue(value: unknown): string {
  if (typeof value === "string") {
    return JSON.stringify(value.length > 80 ? `${value.slice(0, 80)}…` : value);
  }
  if (value === null) return "null";
  if (Array.isArray(value)) return "an array";
  switch (typeof value) {
    case "number":
    case "bigint":
    case "boolean":
    case "undefined":
      return `${value}`;
    case "object":
      return "an object";
    default:
      return `a ${typeof value}`;
  }
}
