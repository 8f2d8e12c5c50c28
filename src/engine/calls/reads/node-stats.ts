/**
 * Statistics that only a node itself knows. Other nodes request them with the same RPC as queries
 * to runs.
 */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { Stall } from "../../../api/descriptions/cluster.ts";
import { raftwork } from "../../../gen/raftwork.js";
import type { RunName } from "../../../model/state/state-keys.ts";
import { decodePayload, encodePayload } from "../../../model/values/payload-codec.ts";
import { decodeWith, flag, text, uint64 } from "../../../model/wire/wire.ts";
import { ownVersion } from "../../../util/system/own-version.ts";

/** A node's report on itself, from which the cluster's statistics are assembled. */
export interface NodeStats {
  /** Version of the Raftwork package that the node runs. */
  readonly version: string;
  /** Index of the last log entry that the node has applied. */
  readonly appliedIndex: number;
  /**
   * Highest log index that the node knows to be committed; null if its version does not report
   * that.
   */
  readonly commitIndex: number | null;
  /** Resident memory of the node's process, in bytes; null if it is not reported. */
  readonly memoryBytes: number | null;
  /** Bytes in the node's data directory; null if the node has none, or cannot read it. */
  readonly diskBytes: number | null;
  /** When the node was opened, in ms since 1970 by its own clock. */
  readonly openedAt: number;
  /** Present on a leader that has work that is due, but has made no progress for `stallTimeout`. */
  readonly stalled?: Stall;
  /**
   * Present while the limit on ended runs deletes runs before their retention is over: the age of
   * the last such run, in ms.
   */
  readonly deletedAfterMs?: number | undefined;
}

/** The figures that the group supplies. `ownStats` adds those of the process and the disk. */
export interface NodeStatsSource {
  readonly appliedIndex: number;
  readonly commitIndex: number;
  readonly openedAt: number;
  readonly dataDir: string | undefined;
  readonly stalled?: Stall | null;
  readonly deletedAfterMs?: number | undefined;
}

/**
 * Encodes a request for a node's stats, or for its steps of a run.
 */
export function encodeStatsQuestion(run?: RunName): Uint8Array {
  return raftwork.AskRequest.encode({ ...run, stats: true }).finish();
}

/**
 * Decodes a request for stats; null for another request. The workflow id is empty unless it asks
 * for the steps of a run.
 * @throws {MalformedBytesError} when it cannot be decoded.
 */
export function decodeStatsQuestion(encoded: Uint8Array): RunName | null {
  const wire = decodeWith("AskRequest", () => raftwork.AskRequest.decode(encoded));
  if (!flag(wire.stats, "AskRequest.stats")) return null;
  const workflowId = text(wire.workflowId, "AskRequest.workflowId");
  return { workflowId, runNumber: uint64(wire.runNumber, "AskRequest.runNumber") };
}

/** Completes this node's stats with its version, its memory and the size of its data directory. */
export async function ownStats(source: NodeStatsSource): Promise<NodeStats> {
  const { dataDir, stalled, ...known } = source;
  const sizes = dataDir === undefined ? [null] : Object.values(await diskSizes(dataDir));
  const diskBytes = sizes.reduce((sum, size) =>
    sum === null || size === null ? null : sum + size,
  );
  const memoryBytes = residentBytes();
  return { version: ownVersion(), ...known, memoryBytes, diskBytes, ...(stalled && { stalled }) };
}

/**
 * Encodes stats as a payload, in which versions can add fields without a change of the protocol.
 */
export function encodeStats(stats: NodeStats): Uint8Array {
  return encodePayload(stats, { field: "stats", limitBytes: 4096 });
}

/**
 * Decodes another node's stats, checking each field because that node may run another version.
 * Returns null if a required one is missing.
 * @throws {MalformedBytesError}
 */
export function decodeStats(encoded: Uint8Array): NodeStats | null {
  const reported = (decodePayload(encoded, "stats") ?? {}) as Partial<NodeStats>;
  const { version, appliedIndex, openedAt } = reported;
  if (typeof version !== "string" || typeof appliedIndex !== "number") return null;
  if (typeof openedAt !== "number") return null;
  const [commitIndex, memoryBytes, diskBytes] = [
    reported.commitIndex,
    reported.memoryBytes,
    reported.diskBytes,
  ].map((figure) => (typeof figure === "number" ? figure : null));
  return {
    version,
    appliedIndex,
    openedAt,
    commitIndex: commitIndex ?? null,
    memoryBytes: memoryBytes ?? null,
    diskBytes: diskBytes ?? null,
    ...(typeof reported.stalled?.description === "string" && { stalled: reported.stalled }),
    ...(typeof reported.deletedAfterMs === "number" && { deletedAfterMs: reported.deletedAfterMs }),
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
  // Storage may delete a file after it was listed, so a file that cannot be read counts as empty.
  const found = await Promise.all(names.map((name) => stat(join(folder, name)).catch(() => null)));
  return found.reduce((sum, file) => sum + (file?.isFile() === true ? file.size : 0), 0);
}

/**
 * Returns the process's resident memory; null if that fails, as it can on Linux, where it needs a
 * free file descriptor.
 */
function residentBytes(): number | null {
  try {
    return process.memoryUsage.rss();
  } catch {
    return null;
  }
}
