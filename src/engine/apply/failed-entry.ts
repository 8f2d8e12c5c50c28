/**
 * Describes a committed entry that a bug keeps from being applied, for the error that stops the
 * node and for the backup that ends before it. No node may skip such an entry, because its state
 * could then differ from that of the others.
 */
import { MalformedBytesError, RaftworkError } from "../../errors/index.ts";
import { raftwork } from "../../gen/raftwork.js";
import { decodeBatch } from "../../model/wire/batch.ts";

/** A command of the log, without its values. */
export interface CommandName {
  /** Index of its entry. */
  readonly index: number;
  /** Its type, such as "Checkpoint"; "unreadable" if the bytes do not show it. */
  readonly command: string;
  /** Empty for a command about a queue or the cluster. */
  readonly workflowIds: readonly string[];
}

/** Maximum number of runs in the text of one command. */
const RUNS_SHOWN_MAX = 3;
/** Errors that another disk, key or version does not have. */
const LOCAL_CODES = /^ERR_(STORAGE_|ENCRYPTION_KEY|UNKNOWN_COMMAND|RUNTIME_CLOSED)/;

/**
 * Returns true if an error of `Machine.apply` is a bug, which every node meets at the same entry.
 */
export function isApplyBug(error: unknown): error is Error {
  // With this cause, the checksum of a corrupt row matches, so apply has written it that way.
  if (error instanceof RaftworkError) {
    return !LOCAL_CODES.test(error.code) || error.cause instanceof MalformedBytesError;
  }
  return Error.isError(error) && !("code" in error && String(error.code).startsWith("LEVEL_"));
}

/**
 * Names the commands of an entry, in order. It validates no field, so it also names those that the
 * decoder refuses. Never throws.
 */
export function commandNames({
  index,
  bytes,
}: {
  index: number;
  bytes: Uint8Array;
}): CommandName[] {
  const commands = unlessMalformed(() => decodeBatch(bytes).commands) ?? [new Uint8Array(0)];
  return commands.map((encoded) => {
    const wire = unlessMalformed(() => raftwork.Command.decode(encoded));
    if (!wire?.kind) return { index, command: "unreadable", workflowIds: [] };
    const own = Object(wire[wire.kind]) as { workflowId?: string };
    // A fork has its run in a nested message, and a command about several runs has them in lists.
    const parts = own.workflowId ? [own] : Object.values(own).flat();
    const ids = parts.flatMap((part) => (Object(part) as typeof own).workflowId || []);
    const command = wire.kind.charAt(0).toUpperCase() + wire.kind.slice(1);
    return { index, command, workflowIds: [...new Set(ids)] };
  });
}

/** Formats a command: `entry 7 (Signal of run "order-1")`. */
export function commandText({ index, command, workflowIds: ids }: CommandName): string {
  const shown = ids.slice(0, RUNS_SHOWN_MAX).map((id) => JSON.stringify(id));
  const more = ids.length > shown.length ? ` and ${ids.length - shown.length} more` : "";
  const runs =
    ids.length === 0 ? "" : ` of ${ids.length === 1 ? "run" : "runs"} ${shown.join(", ")}`;
  return `entry ${index} (${command}${runs}${more})`;
}

/**
 * Adds the command and the way to recover to an error's message. The error is not wrapped, so that
 * it keeps its class and code.
 */
export function explainFailure(
  error: Error,
  failed: CommandName,
  { dataDir, database }: Record<"dataDir" | "database", string | undefined>,
): void {
  const source = database
    ? `--log URL --log-schema SCHEMA\` for ${database}`
    : `--data-dir "${dataDir ?? "DIRECTORY"}"\``;
  const { message, stack = "" } = error;
  error.message =
    `Cannot apply log ${commandText(failed)}: ${message}. This is a bug in Raftwork, and a restart does not help. To continue from the ` +
    `entry before it, run \`raftwork backup FILE --offline ${source}, and restore that file (docs/guide/backups.md)`;
  if (!stack.includes(error.message)) error.stack = stack.replace(message, () => error.message);
}

function unlessMalformed<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch {
    // The caller reports the bytes as unreadable.
    return null;
  }
}
