/**
 * The digest of a start's input, by which apply tells the repeat of a start from another job under
 * the same workflow id (machine/base/start-policy.ts).
 *
 * A repeat may come through another entry or after a deployment. So the digest is that of the
 * input's plain JSON with sorted keys, and it has two parts: one for the output of the schema, and
 * one for what the caller sent, if that differs. The first stays the same if a caller sends "25"
 * for 25, and the second if the schema gains a default.
 *
 * Invariant: digests are stored, so the digest of a value never changes.
 */
import { hash } from "node:crypto";
import type { StartRequest } from "../../../api/clients/service.ts";
import { DIGEST_PART_BYTES } from "../../../model/base/limits.ts";
import type { RunStart } from "../../../model/commands/command.ts";
import { decodeWithoutTypes } from "../../../model/values/payload-codec.ts";

/** Returns the digest of a start; undefined if its workflow id is generated. */
export function inputDigestOf({
  workflowId,
  input,
  chosenId,
}: Pick<StartRequest, "workflowId" | "input" | "chosenId">): RunStart["inputDigest"] {
  if (chosenId === undefined) return undefined;
  const { sentInput = input } = chosenId;
  const validated = partOf(workflowId, input);
  const sent = Buffer.compare(sentInput, input) === 0 ? validated : partOf(workflowId, sentInput);
  const parts = sent === validated ? validated : validated + sent;
  return Uint8Array.from(Buffer.from(parts, "hex"));
}

/** Returns one part in hexadecimal. With the id, equal inputs of two ids have different digests. */
function partOf(workflowId: string, payload: Uint8Array): string {
  const text = sortedJson(decodeWithoutTypes(payload, "input"));
  return hash("sha256", `${workflowId}\0${text}`).slice(0, 2 * DIGEST_PART_BYTES);
}

function sortedJson(value: unknown): string {
  if (value === undefined || value === null) return "null";
  if (typeof value === "number" || typeof value === "boolean") return `${value}`;
  if (typeof value === "bigint") return `"${value}"`;
  if (typeof value !== "object") return JSON.stringify(value);
  if (Array.isArray(value)) return `[${Array.from(value, sortedJson).join()}]`;
  if (value instanceof Map || value instanceof Set)
    return `[${Array.from<unknown, string>(value, sortedJson).sort().join()}]`;
  if (value instanceof Date || value instanceof URL) return JSON.stringify(value);
  if (value instanceof RegExp) return JSON.stringify(`${value}`);
  if (value instanceof ArrayBuffer) return sortedJson(new Uint8Array(value));
  if (ArrayBuffer.isView(value))
    return `"${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("base64")}"`;
  const fields = new Map<string, unknown>(Object.entries(value));
  // The stack of an error is left out, because a repeat creates its error elsewhere.
  if (value instanceof Error) fields.set("name", value.name).set("message", value.message);
  const entries = [...fields].filter(([, field]) => field !== undefined);
  const texts = entries.map(([key, field]) => `${JSON.stringify(key)}:${sortedJson(field)}`);
  return `{${texts.sort().join()}}`;
}
