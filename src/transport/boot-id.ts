/**
 * A life is a random id of 16 bytes that each transport gets when it is made. It is named in the
 * Openings and Answers of streams. So the others see when a node has started anew.
 *
 * Why: the connections of a process close when it dies, but behind a cut nobody hears of that, and
 * keepalive takes seconds. Frames that are written to its old streams go nowhere, and nobody dials
 * a node that seems to be connected. So each stream keeps the life at its other end. When an
 * accepted Opening for frames says another life under the same name, all streams of the old life
 * are dropped, and the node is dialled anew.
 *
 * An id cannot tell which of two lives is newer. The last accepted Opening wins all the same:
 * - A dead life opens no new streams. An Opening that it wrote before it died may come late, when a
 *   cut heals, and costs the living node its streams once. That node sees them break, dials at
 *   once, and its own Opening is the last.
 * - Refusing lives that were replaced could shut out the living node for good: when the late
 *   Opening is the first one seen of the dead life, it is the living node that was "replaced". A
 *   stream too many is better than a node too few.
 * - Two living processes under one name take the streams from each other, with the pauses of a
 *   redial. Without lives they would do the same.
 *
 * Lives of streams are compared, not of nodes. A life that opens again keeps what it has. A stream
 * that was dialled to the new life before its Opening came is not dropped. An unknown life ("",
 * from an older version) is treated like any other.
 */
import { malformed } from "../model/wire.ts";

/**
 * Life of a node that does not name it: of an older version, or on a stream where it does not
 * matter.
 */
export const UNKNOWN_BOOT_ID = "";

const BOOT_ID_BYTES = 16;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** True when both lives are known and differ. */
export function isOtherBootId(one: string, other: string): boolean {
  return one !== UNKNOWN_BOOT_ID && other !== UNKNOWN_BOOT_ID && one !== other;
}

/** Returns a life as hexadecimal digits. */
export function bootIdOf(id: Uint8Array): string {
  return Buffer.from(id.buffer, id.byteOffset, id.byteLength).toString("hex");
}

/** Returns the bytes of a life; none when it is unknown. */
export function bootIdToWire(life: string): Uint8Array {
  return life === UNKNOWN_BOOT_ID ? NO_BYTES : Buffer.from(life, "hex");
}

/** Decodes a life. @throws {MalformedBytesError} when it is neither empty nor 16 bytes long. */
export function bootIdFromWire(id: Uint8Array, field: string): string {
  if (id.length === 0) return UNKNOWN_BOOT_ID;
  return id.length === BOOT_ID_BYTES
    ? bootIdOf(id)
    : malformed(field, `none or ${BOOT_ID_BYTES} bytes`, `${id.length} bytes`);
}
