/**
 * Encodes and decodes checkpoints with a value. Not generated, because this runs for every step on every node; a test compares it with the
 * generated code.
 */
import { BRIEF, latin1Of, utf8Length } from "../../util/slab.ts";
import { ID_BYTES } from "../base/limits.ts";
import { varintSize } from "../wire/varint.ts";
import type { Checkpoint, RunRef } from "./command.ts";

/** A checkpoint of an operation that did not fail. */
export interface ValueCheckpoint extends RunRef {
  readonly key: string;
  readonly payload: Uint8Array;
  readonly tookMs?: number | undefined;
}

/** Field 2 of Command. */
const TAG_CHECKPOINT = 0x12;
const TAG_WORKFLOW_ID = 0x0a;
const TAG_RUN_ID = 0x12;
const TAG_KEY = 0x1a;
const TAG_VALUE = 0x22;
const TAG_TOOK_MS = 0x30;

/** Encodes the command. */
export function encodeCheckpoint(checkpoint: ValueCheckpoint): Uint8Array {
  const { workflowId, runId, key, payload, tookMs = 0 } = checkpoint;
  const idBytes = utf8Length(workflowId);
  const keyBytes = utf8Length(key);
  // Each of the four fields has a tag and a length, which nearly always takes one byte.
  let own = 8 + idBytes + runId.length + keyBytes + payload.length;
  if (idBytes >= 0x80 || keyBytes >= 0x80) own += varintSize(idBytes) + varintSize(keyBytes) - 2;
  if (payload.length >= 0x80) own += varintSize(payload.length) - 1;
  if (tookMs !== 0) own += 1 + varintSize(tookMs);
  const piece = BRIEF.start(1 + varintSize(own) + own);
  piece.field(TAG_CHECKPOINT, own);
  piece.field(TAG_WORKFLOW_ID, idBytes);
  piece.text(workflowId, idBytes);
  piece.field(TAG_RUN_ID, runId.length);
  piece.bytes(runId);
  piece.field(TAG_KEY, keyBytes);
  piece.text(key, keyBytes);
  piece.field(TAG_VALUE, payload.length);
  piece.bytes(payload);
  if (tookMs !== 0) piece.field(TAG_TOOK_MS, tookMs);
  return piece.finish();
}

/**
 * Decodes the command between `from` and `end`, if it is a checkpoint whose fields are in our order and whose strings are ASCII. Otherwise
 * returns null, and the generated code decodes it. Its bytes fields are views.
 */
export function decodeCheckpoint(bytes: Uint8Array, from: number, end: number): Checkpoint | null {
  if (bytes[from] !== TAG_CHECKPOINT) return null;
  const cursor: Cursor = { bytes, buffer: bytes.buffer, at: from, end };
  if (readHead(cursor, TAG_CHECKPOINT) !== end) return null;
  const workflowId = readAscii(cursor, TAG_WORKFLOW_ID);
  if (workflowId === null) return null;
  const runId = readBytes(cursor, TAG_RUN_ID);
  if (runId?.length !== ID_BYTES) return null;
  const key = readAscii(cursor, TAG_KEY);
  if (key === null) return null;
  const payload = readBytes(cursor, TAG_VALUE);
  if (payload === null) return null;
  const outcome = { type: "value", payload } as const;
  if (cursor.at === end) return { type: "Checkpoint", workflowId, runId, key, outcome };
  const tookMs = readLast(cursor, TAG_TOOK_MS);
  if (tookMs === 0) return null;
  return { type: "Checkpoint", workflowId, runId, key, outcome, tookMs };
}

/** A read position, and the end of the command. */
export interface Cursor {
  readonly bytes: Uint8Array;
  /** The memory of `bytes`. It is read once, because that calls into C++. */
  readonly buffer: ArrayBufferLike;
  at: number;
  readonly end: number;
}

/** Skips the tag and length of a field and returns its end offset; 0 if the field has another tag, is empty or is malformed. */
export function readHead(cursor: Cursor, tag: number): number {
  const { bytes } = cursor;
  if (bytes[cursor.at] !== tag) return 0;
  let length = 0;
  let shift = 0;
  for (let at = cursor.at + 1; shift < 28; at += 1, shift += 7) {
    const byte = bytes[at] ?? 0;
    length |= (byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    const start = at + 1;
    cursor.at = start;
    return length > 0 && start + length <= cursor.end ? start + length : 0;
  }
  return 0;
}

/** Reads a varint field that ends the message; 0 if there is no such field. */
function readLast(cursor: Cursor, tag: number): number {
  const { bytes } = cursor;
  if (bytes[cursor.at] !== tag) return 0;
  let value = 0;
  let shift = 0;
  for (let at = cursor.at + 1; shift < 28; at += 1, shift += 7) {
    const byte = bytes[at] ?? 0;
    value |= (byte & 0x7f) << shift;
    if (byte < 0x80) return at + 1 === cursor.end ? value : 0;
  }
  return 0;
}

/** Reads a bytes field as a view; null if the next field is another, is empty or is malformed. */
export function readBytes(cursor: Cursor, tag: number): Uint8Array | null {
  const end = readHead(cursor, tag);
  if (end === 0) return null;
  const { bytes, at: start } = cursor;
  cursor.at = end;
  // Never a Buffer, see wire.ts.
  return new Uint8Array(cursor.buffer, bytes.byteOffset + start, end - start);
}

/** Decodes the string in one call: strings concatenated from characters are slow to hash. */
export function readAscii(cursor: Cursor, tag: number): string | null {
  const end = readHead(cursor, tag);
  if (end === 0) return null;
  const { bytes, at: start } = cursor;
  for (let at = start; at < end; at += 1) if ((bytes[at] ?? 0) >= 0x80) return null;
  cursor.at = end;
  return latin1Of(cursor.buffer, bytes.byteOffset + start, bytes.byteOffset + end);
}
