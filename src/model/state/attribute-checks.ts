/** Validates search attributes. Clients use this file too, so it imports no protobuf code. */

import { NAME_BYTES_MAX } from "../base/limits.ts";
import { nameProblem, utf8Size } from "../base/names.ts";
import type { Attribute, AttributeValue } from "./attribute.ts";

/** Maximum number of searchable attributes of a run. */
export const ATTRIBUTES_MAX = 32;
/** Maximum total size of their names and strings. They are sent in addition to payloads. */
export const ATTRIBUTES_BYTES_MAX: number = 16 * 1024;
/** Maximum number of strings in a list. */
const ATTRIBUTE_LIST_MAX = 16;
/** Maximum size of one string. */
const ATTRIBUTE_TEXT_BYTES_MAX: number = NAME_BYTES_MAX;

/** The reason why a value is invalid. */
interface ValueProblem {
  readonly expected: string;
  readonly found: string;
}

const KINDS = "a string, a finite number, a boolean, a valid Date or a list of strings";

/** Returns the reason why a value is not a valid attribute, or null if it is valid. */
export function attributeProblem(value: unknown): ValueProblem | null {
  if (typeof value === "string") return textProblem(value);
  if (typeof value === "boolean") return null;
  if (typeof value === "number") {
    return Number.isFinite(value) ? null : { expected: "a finite number", found: `${value}` };
  }
  if (value instanceof Date) {
    const isValid = !Number.isNaN(value.getTime());
    return isValid ? null : { expected: "a valid Date", found: "an invalid one" };
  }
  if (!Array.isArray(value)) {
    const found = value === null ? "null" : `a value of type ${typeof value}`;
    return { expected: KINDS, found };
  }
  if (value.length > ATTRIBUTE_LIST_MAX) {
    const expected = `a list of at most ${ATTRIBUTE_LIST_MAX} strings`;
    return { expected, found: `${value.length} of them` };
  }
  // Not an array method, because those skip the holes of a sparse array.
  for (const one of value as readonly unknown[]) {
    if (typeof one !== "string") {
      return { expected: "a list of strings", found: `one with a value of type ${typeof one}` };
    }
    const problem = textProblem(one);
    if (problem !== null) return problem;
  }
  return null;
}

function textProblem(value: string): ValueProblem | null {
  if (!value.isWellFormed()) {
    return { expected: "well-formed Unicode", found: "a text with a lone surrogate" };
  }
  const size = utf8Size(value);
  if (size <= ATTRIBUTE_TEXT_BYTES_MAX) return null;
  const found = `${JSON.stringify(`${value.slice(0, SHOWN_CHARACTERS)}…`)} with ${size} bytes`;
  return { expected: `a text of at most ${ATTRIBUTE_TEXT_BYTES_MAX} bytes`, found };
}

const SHOWN_CHARACTERS = 40;

/** Bytes that count towards ATTRIBUTES_BYTES_MAX. */
export function attributeBytes({ name: own, value }: Attribute): number {
  const texts = typeof value === "string" ? [value] : Array.isArray(value) ? value : [];
  return (texts as readonly string[]).reduce((sum, one) => sum + utf8Size(one), utf8Size(own));
}

/** Returns the searchable attributes of a start: the first valid ones, up to the limits. */
export function searchableOf(input: unknown): readonly Attribute[] {
  const found: Attribute[] = [];
  let size = 0;
  for (const [own, value] of Object.entries(input ?? {})) {
    if (nameProblem(own) !== null || attributeProblem(value) !== null) continue;
    const attribute: Attribute = { name: own, value: value as AttributeValue };
    size += attributeBytes(attribute);
    if (found.length === ATTRIBUTES_MAX || size > ATTRIBUTES_BYTES_MAX) break;
    found.push(attribute);
  }
  return found;
}
