/**
 * NodeStats is how a node stands, as only the node itself can tell. Others ask for it on the way of questions to runs;
 * a node of a version that does not know the question refuses it.
 */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { raftwork } from "../../gen/raftwork.js";
import { decodePayload, encodePayload } from "../../model/payload-codec.ts";
import { decodeWith, flag } from "../../model/wire.ts";
import { ownVersion } from "../../util/own-version.ts";

/** How a node stands. */
export interface NodeStats {
  /** Version of the package. */
  readonly version: string;
  /** The last log entry that it has applied. */
  readonly appliedIndex: number;
  /** The last log entry that it knows to be committed; null of a version that does not say it. */
  readonly commitIndex: number | null;
  /** Memory of its process, in bytes; null of a version that does not say it. */
  readonly memoryBytes: number | null;
  /** Bytes of its data directory; null when it has none, or cannot read it. */
  readonly diskBytes: number | null;
  /** When the node was opened, in ms since 1970 by its own clock. */
  readonly openedAt: number;
}

/** What the stats are made of. */
export interface NodeStatsSource {
  readonly appliedIndex: number;
  readonly commitIndex: number;
  readonly openedAt: number;
  readonly dataDir: string | undefined;
}

/** The question for them. */
export function encodeStatsQuestion(): Uint8Array {
  return raftwork.AskRequest.encode({ stats: true }).finish();
}

/** Whether a question is that for a node's stats. @throws {MalformedBytesError} when it is none at all. */
export function isStatsQuestion(encoded: Uint8Array): boolean {
  const wire = decodeWith("AskRequest", () => raftwork.AskRequest.decode(encoded));
  return flag(wire.stats, "AskRequest.stats");
}

/** The stats of this node. */
export async function ownStats(source: NodeStatsSource): Promise<NodeStats> {
  const { dataDir, ...known } = source;
  const sizes = dataDir === undefined ? [null] : Object.values(await diskSizes(dataDir));
  const diskBytes = sizes.reduce((sum, size) =>
    sum === null || size === null ? null : sum + size,
  );
  const memoryBytes = residentBytes();
  return { version: ownVersion(), ...known, memoryBytes, diskBytes };
}

/** Their bytes. */
export function encodeStats(stats: NodeStats): Uint8Array {
  return encodePayload(stats, { field: "stats", limitBytes: 4096 });
}

/** Reads them; null when something of them is missing. @throws {MalformedBytesError} */
export function decodeStats(encoded: Uint8Array): NodeStats | null {
  const told = (decodePayload(encoded, "stats") ?? {}) as Partial<NodeStats>;
  const { version, appliedIndex, openedAt } = told;
  if (typeof version !== "string" || typeof appliedIndex !== "number") return null;
  if (typeof openedAt !== "number") return null;
  const [commitIndex, memoryBytes, diskBytes] = [
    told.commitIndex,
    told.memoryBytes,
    told.diskBytes,
  ].map((figure) => (typeof figure === "number" ? figure : null));
  return {
    version,
    appliedIndex,
    openedAt,
    commitIndex: commitIndex ?? null,
    memoryBytes: memoryBytes ?? null,
    diskBytes: diskBytes ?? null,
  };
}

/**
 * Returns the bytes of the log, of the state, and of the files beside them; null for a part that
 * cannot be read. Other folders, such as `lost+found`, do not belong to the node.
 */
export async function diskSizes(
  dataDir: string,
): Promise<Readonly<Record<"journal" | "state" | "other", number | null>>> {
  const folders = [join(dataDir, "journal"), join(dataDir, "db"), dataDir];
  const [journal = null, state = null, other = null] = await Promise.all(folders.map(bytesIn));
  return { journal, state, other };
}

/** Bytes of the files in a folder, without its subfolders. */
async function bytesIn(folder: string): Promise<number | null> {
  const names = await readdir(folder).catch(() => null);
  if (names === null) return null;
  // Files come and go while they are counted.
  const found = await Promise.all(names.map((name) => stat(join(folder, name)).catch(() => null)));
  return found.reduce((sum, file) => sum + (file?.isFile() === true ? file.size : 0), 0);
}

/** Returns null if the system refuses: on Linux this opens a file. */
function residentBytes(): number | null {
  try {
    return process.memoryUsage.rss();
  } catch {
    return null;
  }
}
