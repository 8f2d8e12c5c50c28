/** Joins the parts of a replicated variable into one payload. */
import { type Assignment, itemsOf } from "../util/assignments.ts";
import { decodeWithoutTypes, encodePayload } from "./values/payload-codec.ts";

/** An assignment with its encoded value, or the array of the items that it appends. */
export interface VariablePart extends Assignment {
  readonly payload: Uint8Array;
}

/** Returns the payload of the whole value. A list may be larger than the limit of one value. */
export function joinedPayload(parts: readonly VariablePart[], field: string): Uint8Array {
  if (parts.length === 1 && parts[0] !== undefined) return parts[0].payload;
  const items = parts.flatMap(({ payload }) => itemsOf(decodeWithoutTypes(payload, field)));
  return encodePayload(items, { field, limitBytes: Infinity });
}
