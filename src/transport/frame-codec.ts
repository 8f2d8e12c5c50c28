/**
 * The byte format of a frame: route, checksum, and the messages of all groups.
 *
 * Invariants: entry data is copied once into the frame and once out of it, so a decoded message owns its bytes and does not keep the frame
 * in memory. A frame that cannot be decoded has no effect.
 */
import { crc32 } from "node:zlib";
import protobuf from "protobufjs/minimal.js";
import { raftwork } from "../gen/raftwork.js";
import { bytes, choice, decodeWith, flag, malformed, uint32, uint64 } from "../model/wire/wire.ts";
import { isLocalType } from "../raft/message-check.ts";
import {
  type ConfState,
  ENTRY_TYPES,
  type Entry,
  MESSAGE_TYPES,
  type Message,
  makeEntry,
  makeMessage,
  NO_BYTES,
  NO_ENTRIES,
  type Snapshot,
} from "../raft/types.ts";
import { invariant } from "../util/assert.ts";
import { nodeName, own } from "./records.ts";
import type { GroupMessage, NodeName } from "./transport.ts";

/** Sender and receiver of a frame. */
export interface Route {
  readonly from: NodeName;
  readonly to: NodeName;
}

const MESSAGE_NUMBERS: ReadonlyMap<string, number> = new Map(
  MESSAGE_TYPES.map((type, number) => [type, number]),
);
const ENTRY_NUMBERS: ReadonlyMap<string, number> = new Map(
  ENTRY_TYPES.map((type, number) => [type, number]),
);
const TAG_ROUTE = 0x0a;
const TAG_CHECKSUM = 0x15;
const TAG_MESSAGE = 0x1a;
/** Bytes of the checksum with its tag. */
const CHECKSUM_BYTES = 5;
/** Maximum bytes of a message without its entries: twelve tagged numbers and flags, plus its own tag and length. */
const MESSAGE_OVERHEAD_BYTES = 160;
/** Maximum bytes of an entry without its data. */
const ENTRY_OVERHEAD_BYTES = 48;
/** Maximum bytes of route and checksum: four names of 256 bytes, two numbers, tags and lengths. */
export const FRAME_OVERHEAD_BYTES = 2048;

/** Returns an upper bound on the bytes that a message adds to a frame. Cheap, because nothing is encoded. */
export function messageBytesMax(message: Message): number {
  let size = MESSAGE_OVERHEAD_BYTES + message.context.length;
  for (const entry of message.entries) size += ENTRY_OVERHEAD_BYTES + entry.data.length;
  const { snapshot } = message;
  if (snapshot !== null) {
    const { voters, votersOutgoing, learners, learnersNext } = snapshot.confState;
    const members = voters.length + votersOutgoing.length + learners.length + learnersNext.length;
    size += 128 + 10 * members + snapshot.data.length;
  }
  return size;
}

/** Encodes the route, which is the prefix of every frame between two nodes. */
export function encodeRoute(route: Route): Uint8Array {
  const writer = protobuf.Writer.create();
  raftwork.Route.encode(route, writer.uint32(TAG_ROUTE).fork()).ldelim();
  return writer.finish();
}

/** Encodes a frame. `route` comes from {@link encodeRoute}. */
export function encodeFrame(route: Uint8Array, messages: readonly GroupMessage[]): Uint8Array {
  const writer = protobuf.Writer.create();
  writer.raw(route).uint32(TAG_CHECKSUM).fixed32(0);
  for (const message of messages) {
    raftwork.RaftMessage.encode(recordOf(message), writer.uint32(TAG_MESSAGE).fork()).ldelim();
  }
  const frame = writer.finish();
  const start = route.length + CHECKSUM_BYTES;
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
  view.setUint32(start - 4, crc32(frame.subarray(start)), true);
  return frame;
}

/** Returns true if a frame starts with this route. */
export function hasRoute(frame: Uint8Array, route: Uint8Array): boolean {
  if (frame.length < route.length) return false;
  for (let at = 0; at < route.length; at += 1) if (frame[at] !== route[at]) return false;
  return true;
}

/** Decodes a frame's route; used when it is not the expected one. @throws {MalformedBytesError} when the frame has none. */
export function decodeRoute(frame: Uint8Array): Route {
  const record = decodeWith("frame", () => {
    const reader = protobuf.Reader.create(frame);
    if (reader.uint32() !== TAG_ROUTE) malformed("frame.route", "a route first", "something else");
    return raftwork.Route.decode(reader, reader.uint32());
  });
  return { from: nodeName(record.from, "route.from"), to: nodeName(record.to, "route.to") };
}

/**
 * Decodes the messages of a frame whose first `routeBytes` bytes are its route.
 *
 * @throws {MalformedBytesError} when the checksum differs, or something in the frame is invalid.
 */
export function decodeFrame(frame: Uint8Array, routeBytes: number): readonly GroupMessage[] {
  const start = routeBytes + CHECKSUM_BYTES;
  if (frame.length < start || frame[routeBytes] !== TAG_CHECKSUM) {
    malformed("frame.checksum", "a checksum after the route", "none");
  }
  const view = new DataView(frame.buffer, frame.byteOffset, frame.byteLength);
  const body = frame.subarray(start);
  const expected = view.getUint32(start - 4, true);
  const found = crc32(body);
  if (found !== expected) malformed("frame.checksum", `${expected}`, `${found}`);
  // The body excludes the route and checksum. It is still a valid Frame, because both fields are optional.
  const record = decodeWith("frame", () => raftwork.Frame.decode(body));
  return (record.messages ?? []).map(messageOf);
}

/** Encodes a single message, for the header of a snapshot. */
export function encodeMessage(message: GroupMessage): Uint8Array {
  return raftwork.RaftMessage.encode(recordOf(message)).finish();
}

/**
 * Decodes a single message, which owns its bytes. @throws {MalformedBytesError} when it is invalid.
 */
export function decodeMessage(encoded: Uint8Array): GroupMessage {
  return messageOf(decodeWith("message", () => raftwork.RaftMessage.decode(encoded)));
}

function recordOf({ group, message }: GroupMessage): raftwork.RaftMessage.$Properties {
  const { type, snapshot } = message;
  const number = MESSAGE_NUMBERS.get(type);
  invariant(number !== undefined, () => `a message of type ${type} has no wire number`);
  invariant(!isLocalType(type), () => `a message of type ${type} is not for another node`);
  return {
    group,
    type: number,
    to: message.to,
    from: message.from,
    term: message.term,
    logTerm: message.logTerm,
    index: message.index,
    entries: message.entries.length === 0 ? [] : message.entries.map(entryRecord),
    commit: message.commit,
    snapshot: snapshot === null ? null : snapshotRecord(snapshot),
    reject: message.reject,
    rejectHint: message.rejectHint,
    hostSilent: message.hostSilent,
    waitTicks: message.waitTicks,
    context: message.context,
  };
}

function entryRecord(entry: Entry): raftwork.RaftEntry.$Properties {
  const type = ENTRY_NUMBERS.get(entry.type) ?? 0;
  return { term: entry.term, index: entry.index, type, data: entry.data };
}

function snapshotRecord(snapshot: Snapshot): raftwork.RaftSnapshot.$Properties {
  const { confState } = snapshot;
  return {
    index: snapshot.index,
    term: snapshot.term,
    confState: {
      voters: [...confState.voters],
      votersOutgoing: [...confState.votersOutgoing],
      learners: [...confState.learners],
      learnersNext: [...confState.learnersNext],
      autoLeave: confState.autoLeave,
    },
    data: snapshot.data,
  };
}

function messageOf(record: raftwork.RaftMessage.$Properties): GroupMessage {
  const type = choice(MESSAGE_TYPES, record.type, "message.type");
  if (isLocalType(type)) malformed("message.type", "a type for other nodes", type);
  const { entries, context, snapshot } = record;
  const message = makeMessage({
    type,
    to: uint64(record.to, "message.to"),
    from: uint64(record.from, "message.from"),
    term: uint64(record.term, "message.term"),
    logTerm: uint64(record.logTerm, "message.logTerm"),
    index: uint64(record.index, "message.index"),
    entries:
      entries === undefined || entries === null || entries.length === 0
        ? NO_ENTRIES
        : entries.map(entryOf),
    commit: uint64(record.commit, "message.commit"),
    snapshot: snapshot === undefined || snapshot === null ? null : snapshotOf(snapshot),
    reject: flag(record.reject, "message.reject"),
    rejectHint: uint64(record.rejectHint, "message.rejectHint"),
    hostSilent: flag(record.hostSilent, "message.hostSilent"),
    waitTicks: uint32(record.waitTicks, "message.waitTicks"),
    context: owned(context, "message.context"),
  });
  return { group: uint32(record.group, "message.group"), message };
}

function entryOf(record: raftwork.RaftEntry.$Properties): Entry {
  return makeEntry({
    term: uint64(record.term, "entry.term"),
    index: uint64(record.index, "entry.index"),
    type: choice(ENTRY_TYPES, record.type, "entry.type"),
    data: owned(record.data, "entry.data"),
  });
}

function snapshotOf(record: raftwork.RaftSnapshot.$Properties): Snapshot {
  return {
    index: uint64(record.index, "snapshot.index"),
    term: uint64(record.term, "snapshot.term"),
    confState: confStateOf(record.confState ?? {}),
    data: owned(record.data, "snapshot.data"),
  };
}

function confStateOf(record: raftwork.ConfStateRecord.$Properties): ConfState {
  const ids = (list: readonly unknown[] | null | undefined): number[] =>
    (list ?? []).map((id) => uint64(id, "snapshot.confState"));
  return {
    voters: ids(record.voters),
    votersOutgoing: ids(record.votersOutgoing),
    learners: ids(record.learners),
    learnersNext: ids(record.learnersNext),
    autoLeave: flag(record.autoLeave, "snapshot.confState.autoLeave"),
  };
}

function owned(value: unknown, field: string): Uint8Array {
  const view = bytes(value, field);
  return view.length === 0 ? NO_BYTES : own(view);
}
