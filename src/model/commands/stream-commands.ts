/**
 * Streams that steps write while they run: the StreamWrite command, the stored records, and their
 * keys.
 */

import { raftwork } from "../../gen/raftwork.js";
import { END_OF_ID, orderedNumber } from "../state/key-parts.ts";
import type { RunName } from "../state/state-keys.ts";
import { list, type MessageCodec, messageCodec } from "../wire/message-codec.ts";
import { bytes, decodeWith, flag, malformed, name, text, uint32, uint64 } from "../wire/wire.ts";
import type { RunRef } from "./command.ts";
import { type FormsOf, keyFromWire, REF_FIELDS, tableForm } from "./command-form.ts";

/** Chunks written by a step attempt, in order. Not a history event. */
export interface StreamWrite extends RunRef {
  readonly type: "StreamWrite";
  /** Key of the step. */
  readonly key: string;
  /** Term of the leader that started the attempt. */
  readonly term: number;
  /** From 1. */
  readonly attempt: number;
  /** Number of chunks that the attempt wrote before these. */
  readonly first: number;
  /** Size limit of the run's streams, including these chunks. */
  readonly bytesMax: number;
  readonly written: readonly StreamChunks[];
}

/** Consecutive chunks of one stream. */
export interface StreamChunks {
  readonly stream: string;
  /** Encoded as payloads. */
  readonly chunks: readonly Uint8Array[];
}

// Encoding of the command and the records. Decoding validates everything once.

const CHUNKS: MessageCodec<StreamChunks> = messageCodec(
  "StreamWrite.written",
  raftwork.StreamChunks,
  { stream: name, chunks: payloads },
);

/** Encoding of StreamWrite. */
export const STREAM_FORMS: FormsOf<StreamWrite> = {
  StreamWrite: tableForm("StreamWrite", {
    ...REF_FIELDS,
    key: keyFromWire,
    term: uint64,
    attempt: uint32,
    first: uint64,
    bytesMax: uint64,
    written: list(CHUNKS),
  }),
};

/** A payload is never empty. */
function payloads(wire: readonly Uint8Array[] | null | undefined, field: string): Uint8Array[] {
  return (wire ?? []).map((chunk) => {
    const found = bytes(chunk, field);
    return found.length > 0 ? found : malformed(field, "payloads", "an empty one");
  });
}

/** Summary of a run's streams. */
export interface StreamsRecord {
  readonly bytes: number;
  /** "" for none. */
  readonly lastStream: string;
  /** Key of a step; "" for none. */
  readonly lastWriter: string;
  /** The run is being deleted, and some stream rows are already gone. */
  readonly isGoing: boolean;
}

/** Encoding of the summary of a run's streams. */
export const STREAMS_CODEC: MessageCodec<StreamsRecord> = messageCodec(
  "StreamsRecord",
  raftwork.StreamsRecord,
  { bytes: uint64, lastStream: text, lastWriter: text, isGoing: flag },
);

/** One stream. */
export interface StreamRecord {
  /** Number of chunks and resets. */
  readonly length: number;
  readonly rows: number;
  /** The run's previous stream; "" for none. */
  readonly previous: string;
}

/** Encoding of a stream's record. */
export const STREAM_CODEC: MessageCodec<StreamRecord> = messageCodec(
  "StreamRecord",
  raftwork.StreamRecord,
  { length: uint64, rows: uint64, previous: text },
);

/** The newest attempt of a step that has written to streams. */
export interface StreamWriterRecord {
  readonly term: number;
  readonly attempt: number;
  /** Number of chunks written so far. */
  readonly chunks: number;
  /** The newest stream that it has written to; "" for none. */
  readonly lastStream: string;
  /** Key of the step that wrote before it; "" for none. */
  readonly previous: string;
  /** The step has ended. */
  readonly isOver: boolean;
}

/** Encoding of a writer's record. */
export const STREAM_WRITER_CODEC: MessageCodec<StreamWriterRecord> = messageCodec(
  "StreamWriterRecord",
  raftwork.StreamWriterRecord,
  { term: uint64, attempt: uint32, chunks: uint64, lastStream: text, previous: text, isOver: flag },
);

/** Encodes a writer's use of a stream. `previous` is the stream that it wrote to before, or "". */
export function encodeStreamUse(previous: string): Uint8Array {
  return raftwork.StreamUse.encode({ previous }).finish();
}

/** Decodes a writer's use of a stream. @throws {MalformedBytesError} if it is malformed. */
export function decodeStreamUse(encoded: Uint8Array): string {
  const wire = decodeWith("StreamUse", () => raftwork.StreamUse.decode(encoded));
  return text(wire.previous, "StreamUse.previous");
}

/** One part of a stream. */
export type StreamRowPart =
  | { readonly type: "chunk"; readonly step: string; readonly payload: Uint8Array }
  | { readonly type: "reset"; readonly step: string };

/** Parts of a stream in one row. */
export interface StreamRow {
  /** Offset of the first part. */
  readonly from: number;
  readonly parts: readonly StreamRowPart[];
}

/** Encodes the header of a row whose first part has the offset `from`. */
export function encodeStreamRowHeader(from: number): Uint8Array {
  return raftwork.StreamRow.encode({ from: from || null }).finish();
}

/** Encodes chunks of a step, to be appended to a row. */
export function chunksInRow(step: string, chunks: readonly Uint8Array[]): Uint8Array {
  return raftwork.StreamRow.encode({ parts: [{ step, chunks: [...chunks] }] }).finish();
}

/** Encodes a reset, to be appended to a row. */
export function resetInRow(step: string): Uint8Array {
  return raftwork.StreamRow.encode({ parts: [{ step, isReset: true }] }).finish();
}

/** Decodes a row; its payloads are views. @throws {MalformedBytesError} if it is malformed. */
export function decodeStreamRow(encoded: Uint8Array): StreamRow {
  const wire = decodeWith("StreamRow", () => raftwork.StreamRow.decode(encoded));
  return {
    from: uint64(wire.from, "StreamRow.from"),
    parts: wire.parts.flatMap((parts): StreamRowPart[] => {
      const step = text(parts.step, "StreamRow.parts.step");
      if (flag(parts.isReset, "StreamRow.parts.isReset")) return [{ type: "reset", step }];
      return payloads(parts.chunks, "StreamRow.parts.chunks").map((payload) => {
        return { type: "chunk", step, payload };
      });
    }),
  };
}

// Keys of streams, in addition to those of state-keys.ts.
//
// ```
// streams/<run>                       summary of the run's streams
// stream/<run>/<name>                 one stream
// streamRow/<run>/<name>NUL<row>      a row of its parts
// streamWriter/<run>/<key>            the newest attempt of a step that has written
// streamUse/<run>/<key>NUL<name>      a stream that this attempt has written to
// ```
//
// Rows of a stream are numbered from 0. Streams, writers and a writer's streams each link to the
// previous one, so all can be found by key.

/** Key of the summary of a run's streams. */
export function streamsKey(run: RunName): string {
  return `streams/${runOf(run)}`;
}

/** Key of one stream. */
export function streamKey(run: RunName, name: string): string {
  return `stream/${runOf(run)}/${name}`;
}

/** Key of a row of a stream. */
export function streamRowKey(run: RunName, name: string, row: number): string {
  return `streamRow/${runOf(run)}/${name}${END_OF_ID}${orderedNumber(row)}`;
}

/** Key of a step that has written. */
export function streamWriterKey(run: RunName, key: string): string {
  return `streamWriter/${runOf(run)}/${key}`;
}

/** Key of a stream that the newest attempt of a step has written to. */
export function streamUseKey(run: RunName, key: string, name: string): string {
  return `streamUse/${runOf(run)}/${key}${END_OF_ID}${name}`;
}

function runOf({ workflowId, runNumber }: RunName): string {
  return `${workflowId}${END_OF_ID}${orderedNumber(runNumber)}`;
}
