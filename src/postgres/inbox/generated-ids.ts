/**
 * The workflow ids that a writer of the inbox generates. In a row they stand where a chosen id
 * does, and nodes of the previous release refuse a row with another field. So such an id shows its
 * origin itself: it is a random UUID whose last eight digits are the checksum of the others.
 */
import { randomUUID } from "node:crypto";
import { crc32 } from "node:zlib";

const RANDOM_CHARACTERS = 28;

/** Returns a new workflow id. */
export function generateId(): string {
  return withChecksum(randomUUID());
}

/** True if `generateId` has returned this id. */
export function isGeneratedId(workflowId: string): boolean {
  return workflowId === withChecksum(workflowId);
}

function withChecksum(uuid: string): string {
  const random = uuid.slice(0, RANDOM_CHARACTERS);
  return random + crc32(random).toString(16).padStart(8, "0");
}
