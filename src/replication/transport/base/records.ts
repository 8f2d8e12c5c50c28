/**
 * The wire formats of stream openings and answers, and of snapshot transfers. Only this file and
 * frame-codec.ts use protobuf in transport/.
 *
 * Invariant: decoders validate what they return, and the result owns its bytes. Invalid input
 * throws MalformedBytesError.
 */
import { raftwork } from "../../../gen/raftwork.js";
import { nameProblem } from "../../../model/base/names.ts";
import { bytes, decodeWith, malformed, text, uint32, uint64 } from "../../../model/wire/wire.ts";
import { bootIdFromWire, bootIdToWire, UNKNOWN_BOOT_ID } from "./boot-id.ts";
import type { NodeName } from "./transport.ts";

/** Status of an Answer. Its position in {@link ANSWER_STATUSES} is its number on the wire. */
export type AnswerStatus =
  | "done"
  | "identityRefused"
  | "unknownMethod"
  | "failed"
  | "overloaded"
  | "malformed"
  | "tooLarge"
  | "notReady";

/** All statuses in the order of their numbers on the wire. New ones go to the end. */
export const ANSWER_STATUSES: readonly AnswerStatus[] = Object.freeze([
  "done",
  "identityRefused",
  "unknownMethod",
  "failed",
  "overloaded",
  "malformed",
  "tooLarge",
  "notReady",
]);

/** First message of every stream. */
export interface Opening {
  readonly from: NodeName;
  /** Name that the receiver must have. Fields that are "" or 0 are not compared. */
  readonly to: NodeName;
  readonly method: string;
  readonly payload: Uint8Array;
  /** Boot id of the sender (boot-id.ts); "" if unknown. */
  readonly life: string;
}

/** The response to an Opening. */
export interface Answer {
  readonly status: AnswerStatus;
  readonly name: NodeName;
  readonly payload: Uint8Array;
  /** The field that was refused; "" when nothing was. */
  readonly field: string;
  readonly expected: string;
  readonly found: string;
  /** Boot id of the responding node (boot-id.ts); "" if unknown. */
  readonly life: string;
  /** True if the stream of a call accepts another call. Releases up to 0.3.0 end it. */
  readonly staysOpen: boolean;
}

/** Asks a node to fetch a snapshot. */
export interface SnapshotOffer {
  readonly transferId: Uint8Array;
  readonly header: Uint8Array;
}

/** The request with which a receiver opens a stream for a snapshot. */
export interface SnapshotWant {
  readonly transferId: Uint8Array;
  /** Number of the first requested part. */
  readonly have: number;
  /** Maximum bytes that are sent but not yet consumed by the receiver. */
  readonly windowBytes: number;
}

/** A message from the receiver of a snapshot: an acknowledgement of parts, or the outcome. */
export interface SnapshotProgress {
  readonly have: number;
  readonly state: "going" | "taken" | "givenUp";
  readonly reason: string;
}

/**
 * A message from the sender of a snapshot: a part, the end marker, an abort, or an acknowledgement
 * of the outcome.
 */
export interface SnapshotPart {
  readonly state: "part" | "end" | "givenUp" | "heard";
  /** Number of the part, from 0. In the end marker: the total number of parts. */
  readonly number: number;
  /** CRC-32 of `data`. */
  readonly checksum: number;
  readonly data: Uint8Array;
  /** SHA-256 over all parts; set in the end marker. */
  readonly digest: Uint8Array;
  readonly reason: string;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);
const PROGRESS_STATES: readonly SnapshotProgress["state"][] = ["going", "taken", "givenUp"];
const PART_STATES: readonly SnapshotPart["state"][] = ["part", "end", "givenUp", "heard"];
/**
 * Maximum length of a text in a refusal, in characters. These texts are for humans; longer ones are
 * truncated.
 */
const TEXT_MAX = 512;

/** The empty name, for an absent or unknown node. */
export const NO_NAME: NodeName = Object.freeze({ clusterId: "", nodeId: "", incarnation: 0 });

/** Maximum bytes of an Opening or Answer without its payload. */
export const OPENING_OVERHEAD_BYTES = 8192;

/** An Opening to send. If `life` is omitted, the boot id is unknown. */
export type OutgoingOpening = Omit<Opening, "life"> & Partial<Pick<Opening, "life">>;

/** Encodes the first message of a stream. */
export function encodeOpening(opening: OutgoingOpening): Uint8Array {
  const bootId = bootIdToWire(opening.life ?? UNKNOWN_BOOT_ID);
  return raftwork.Opening.encode({ ...opening, life: bootId }).finish();
}

/**
 * Decodes the first message of a stream. @throws {MalformedBytesError} when it is not an Opening.
 */
export function decodeOpening(message: Uint8Array): Opening {
  const found = decodeWith("opening", () => raftwork.Opening.decode(message));
  return {
    from: nodeName(found.from, "opening.from"),
    to: nodeName(found.to, "opening.to"),
    method: text(found.method, "opening.method"),
    payload: own(bytes(found.payload, "opening.payload")),
    life: bootIdFromWire(bytes(found.life, "opening.life"), "opening.life"),
  };
}

/** Encodes an answer. Fields that are not given are empty. */
export function encodeAnswer(
  answer: Partial<Answer> & Pick<Answer, "status" | "name">,
): Uint8Array {
  return raftwork.Answer.encode({
    status: ANSWER_STATUSES.indexOf(answer.status),
    name: answer.name,
    payload: answer.payload ?? NO_BYTES,
    field: truncate(answer.field),
    expected: truncate(answer.expected),
    found: truncate(answer.found),
    life: bootIdToWire(answer.life ?? UNKNOWN_BOOT_ID),
    staysOpen: answer.staysOpen ?? false,
  }).finish();
}

/** Decodes an answer. @throws {MalformedBytesError} when it is not an Answer. */
export function decodeAnswer(message: Uint8Array): Answer {
  const found = decodeWith("answer", () => raftwork.Answer.decode(message));
  const status = ANSWER_STATUSES[uint32(found.status, "answer.status")];
  return {
    // An unknown status comes from a newer version. Treat it as a failure; the texts describe it.
    status: status ?? "failed",
    name: nodeName(found.name, "answer.name"),
    payload: own(bytes(found.payload, "answer.payload")),
    field: truncate(text(found.field, "answer.field")),
    expected: truncate(text(found.expected, "answer.expected")),
    found: truncate(text(found.found, "answer.found")),
    life: bootIdFromWire(bytes(found.life, "answer.life"), "answer.life"),
    staysOpen: found.staysOpen,
  };
}

/** Encodes an offer. */
export function encodeOffer(offer: SnapshotOffer): Uint8Array {
  return raftwork.SnapshotOffer.encode(offer).finish();
}

/** Decodes an offer. @throws {MalformedBytesError} when it is invalid. */
export function decodeOffer(message: Uint8Array): SnapshotOffer {
  const found = decodeWith("offer", () => raftwork.SnapshotOffer.decode(message));
  return {
    transferId: transferId(found.transferId, "offer.transferId"),
    header: own(bytes(found.header, "offer.header")),
  };
}

/** Encodes the request of a receiver. */
export function encodeWant(want: SnapshotWant): Uint8Array {
  return raftwork.SnapshotWant.encode(want).finish();
}

/** Decodes the request of a receiver. @throws {MalformedBytesError} when it is invalid. */
export function decodeWant(message: Uint8Array): SnapshotWant {
  const found = decodeWith("want", () => raftwork.SnapshotWant.decode(message));
  return {
    transferId: transferId(found.transferId, "want.transferId"),
    have: uint64(found.have, "want.have"),
    windowBytes: uint64(found.windowBytes, "want.windowBytes"),
  };
}

/** Encodes the progress of a receiver. */
export function encodeProgress(progress: SnapshotProgress): Uint8Array {
  const state = PROGRESS_STATES.indexOf(progress.state);
  return raftwork.SnapshotProgress.encode({
    have: progress.have,
    state,
    reason: truncate(progress.reason),
  }).finish();
}

/** Decodes the progress of a receiver. @throws {MalformedBytesError} when it is invalid. */
export function decodeProgress(message: Uint8Array): SnapshotProgress {
  const found = decodeWith("progress", () => raftwork.SnapshotProgress.decode(message));
  return {
    have: uint64(found.have, "progress.have"),
    state: oneOf(PROGRESS_STATES, found.state, "progress.state"),
    reason: truncate(text(found.reason, "progress.reason")),
  };
}

/** Encodes a part. Fields that are not given are empty. */
export function encodePart(part: Partial<SnapshotPart> & Pick<SnapshotPart, "state">): Uint8Array {
  return raftwork.SnapshotPart.encode({
    state: PART_STATES.indexOf(part.state),
    number: part.number ?? 0,
    checksum: part.checksum ?? 0,
    data: part.data ?? NO_BYTES,
    digest: part.digest ?? NO_BYTES,
    reason: truncate(part.reason),
  }).finish();
}

/** Decodes a part. @throws {MalformedBytesError} when it is invalid. */
export function decodePart(message: Uint8Array): SnapshotPart {
  const found = decodeWith("part", () => raftwork.SnapshotPart.decode(message));
  return {
    state: oneOf(PART_STATES, found.state, "part.state"),
    number: uint64(found.number, "part.number"),
    checksum: uint32(found.checksum, "part.checksum"),
    data: own(bytes(found.data, "part.data")),
    digest: own(bytes(found.digest, "part.digest")),
    reason: truncate(text(found.reason, "part.reason")),
  };
}

/**
 * Checks a decoded node name. Missing fields are empty. @throws {MalformedBytesError} when it is
 * invalid.
 */
export function nodeName(value: unknown, field: string): NodeName {
  if (value === undefined || value === null) return NO_NAME;
  const record = value as raftwork.INodeNameRecord;
  return {
    clusterId: nameOrNone(record.clusterId, `${field}.clusterId`),
    nodeId: nameOrNone(record.nodeId, `${field}.nodeId`),
    incarnation: uint64(record.incarnation, `${field}.incarnation`),
  };
}

/** Copies bytes into a new plain Uint8Array. Not a Buffer, because its slices are views. */
export function own(view: Uint8Array): Uint8Array {
  return view.length === 0 ? NO_BYTES : new Uint8Array(view);
}

function nameOrNone(value: unknown, field: string): string {
  const found = text(value, field);
  const problem = found === "" ? null : nameProblem(found);
  return problem === null ? found : malformed(field, "an id", problem);
}

function transferId(value: unknown, field: string): Uint8Array {
  const found = bytes(value, field);
  return found.length === 16 ? own(found) : malformed(field, "16 bytes", `${found.length} bytes`);
}

function oneOf<T>(choices: readonly T[], value: unknown, field: string): T {
  const number = uint32(value, field);
  return choices[number] ?? malformed(field, `0 to ${choices.length - 1}`, `${number}`);
}

function truncate(input: string | undefined): string {
  // A lone surrogate could be encoded, but every decoder would reject it.
  return input === undefined ? "" : input.slice(0, TEXT_MAX).toWellFormed();
}
