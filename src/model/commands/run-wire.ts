/**
 * Decodes the two commands that every run has: a start without options, and a completion. Not generated, because this runs for every run on
 * every node; a test compares it with the generated code.
 */

import { ID_BYTES } from "../base/limits.ts";
import { nameProblem } from "../base/names.ts";
import {
  type Cursor,
  decodeCheckpoint,
  readAscii,
  readBytes,
  readHead,
} from "./checkpoint-wire.ts";
import type { Command, RunComplete, RunStart } from "./command.ts";
import { IF_CLOSED, IF_RUNNING } from "./command-choices.ts";

/** Field 1 of Command. */
const TAG_RUN_START = 0x0a;
/** Field 20 of Command. The second byte of its tag is 1. */
const TAG_RUN_COMPLETE = 0xa2;

/**
 * Decodes the command between `from` and `end`, if it is a usual start, checkpoint or completion. Otherwise returns null, and the generated
 * code decodes it. Its bytes fields are views.
 */
export function decodeUsual(bytes: Uint8Array, from: number, end: number): Command | null {
  const tag = bytes[from];
  if (tag === TAG_RUN_START) {
    const cursor = { bytes, buffer: bytes.buffer, at: from, end };
    return readHead(cursor, TAG_RUN_START) === end ? decodeStart(cursor) : null;
  }
  if (tag === TAG_RUN_COMPLETE) {
    const cursor = { bytes, buffer: bytes.buffer, at: from + 1, end };
    return readHead(cursor, 1) === end ? decodeComplete(cursor) : null;
  }
  return decodeCheckpoint(bytes, from, end);
}

/** Decodes a RunStart that has the default timing and nothing attached. */
function decodeStart(cursor: Cursor): RunStart | null {
  const workflowId = readAscii(cursor, 0x0a);
  if (workflowId === null || nameProblem(workflowId) !== null) return null;
  const runId = readBytes(cursor, 0x12);
  if (runId?.length !== ID_BYTES) return null;
  const requestId = readBytes(cursor, 0x1a);
  if (requestId?.length !== ID_BYTES) return null;
  const workflowName = readAscii(cursor, 0x22);
  if (workflowName === null || nameProblem(workflowName) !== null) return null;
  const workflowVersion = readNumber(cursor, 5);
  const input = readBytes(cursor, 0x32);
  if (input === null) return null;
  const ifRunning = IF_RUNNING[readNumber(cursor, 7)];
  const ifClosed = IF_CLOSED[readNumber(cursor, 8)];
  const historyEventsMax = readNumber(cursor, 14);
  const historyBytesMax = readNumber(cursor, 15);
  const rules = readNumber(cursor, 16);
  if (cursor.at !== cursor.end || ifRunning === undefined || ifClosed === undefined) return null;
  if (historyEventsMax === 0 || historyBytesMax === 0 || rules === 0) return null;
  return {
    type: "RunStart",
    workflowId,
    runId,
    requestId,
    workflowName,
    workflowVersion,
    input,
    ifRunning,
    ifClosed,
    historyEventsMax,
    historyBytesMax,
    rules,
  };
}

/** Decodes a RunComplete whose function has seen all events. */
function decodeComplete(cursor: Cursor): RunComplete | null {
  const workflowId = readAscii(cursor, 0x0a);
  if (workflowId === null) return null;
  const runId = readBytes(cursor, 0x12);
  if (runId?.length !== ID_BYTES) return null;
  const value = readBytes(cursor, 0x1a);
  if (value === null) return null;
  const consumedThrough = readNumber(cursor, 4);
  if (readNumber(cursor, 5) !== 1 || cursor.at !== cursor.end) return null;
  return { type: "RunComplete", workflowId, runId, value, consumedThrough, allSeen: true };
}

/** Reads the varint field with this number, which is below 32. Returns 0 and leaves the cursor if the next field is another, or is 2^28 or more. */
function readNumber(cursor: Cursor, field: number): number {
  const { bytes } = cursor;
  let { at } = cursor;
  if (bytes[at] !== field * 8) return 0;
  // From field 16 on, a tag has a second byte.
  if (field >= 16 && bytes[(at += 1)] !== 1) return 0;
  let value = 0;
  for (let shift = 0; shift < 28; shift += 7) {
    at += 1;
    const byte = bytes[at] ?? 0x80;
    value |= (byte & 0x7f) << shift;
    if (byte >= 0x80) continue;
    cursor.at = at + 1;
    return value;
  }
  return 0;
}
