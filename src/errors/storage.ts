/** Errors of the data directory, of snapshots and of stored bytes. */
import {
  errorMessage,
  type InvalidValue,
  RaftworkError,
  type RaftworkErrorOptions,
} from "./base.ts";

/**
 * Bytes from a disk, another node or a client are not in the expected format. `field` names the
 * malformed part.
 */
export class MalformedBytesError extends RaftworkError {
  readonly code = "ERR_MALFORMED_BYTES";
  readonly retryable = false;
  readonly field: string;

  constructor({ field, expected, found }: InvalidValue, options: RaftworkErrorOptions = {}) {
    super(`Malformed bytes: expected ${field} to be ${expected}, got ${found}`, options);
    this.field = field;
  }
}

/**
 * Raftwork built a log command that it could not read back, and did not write it. The message names
 * the field.
 */
export class CommandRefusedError extends RaftworkError {
  readonly code = "ERR_COMMAND_REFUSED";
  readonly retryable = false;

  constructor({ cause }: { cause: unknown }) {
    super(
      `A command was not written to the log, because no node could read it (${errorMessage(cause)}). ` +
        "This is a bug in Raftwork; please report it",
      { cause },
    );
  }
}

/** The log has a command that this version does not know: a newer node wrote it. */
export class UnknownCommandError extends RaftworkError {
  readonly code = "ERR_UNKNOWN_COMMAND";
  readonly retryable = false;

  constructor({ index }: { group: number; index: number }) {
    super(
      `Expected commands that this version supports, got an unknown one at index ${index} of the log. ` +
        "A newer node wrote it. Nothing was changed here: upgrade this node and restart it.",
    );
  }
}

/** The data directory is corrupted: acknowledged data is missing or changed. */
export class StorageCorruptedError extends RaftworkError {
  readonly code = "ERR_STORAGE_CORRUPTED";
  readonly retryable = false;
  readonly dataDir: string;

  constructor({ dataDir, found, cause }: { dataDir: string; found: string; cause?: unknown }) {
    super(
      `The data in ${dataDir} is damaged: ${found}. It is not repaired automatically, because that could lose writes that were ` +
        "acknowledged. In a cluster: remove this node, empty its directory and add it again; it becomes a new " +
        "replica. On a single node: restore the directory from a backup.",
      cause === undefined ? {} : { cause },
    );
    this.dataDir = dataDir;
  }
}

/**
 * A disk write or sync failed. The node stops, because it is unknown which data reached the disk.
 */
export class StorageFailedError extends RaftworkError {
  readonly code = "ERR_STORAGE_FAILED";
  readonly retryable = false;

  constructor({ operation, cause }: { operation: string; cause: unknown }) {
    super(`Storage failed at ${operation}; the node stops and must be restarted`, { cause });
  }
}

/** A snapshot was not sent or not accepted. The leader retries automatically. */
export class SnapshotFailedError extends RaftworkError {
  readonly code = "ERR_SNAPSHOT_FAILED";
  readonly retryable = true;

  constructor({ reason, cause }: { group: number; reason: string; cause?: unknown }) {
    super(
      `The snapshot of the cluster's state failed: ${reason}`,
      cause === undefined ? {} : { cause },
    );
  }
}

/** This process or another one already uses the data directory. */
export class DataDirLockedError extends RaftworkError {
  readonly code = "ERR_DATA_DIR_LOCKED";
  readonly retryable = true;
  readonly dataDir: string;

  constructor({ dataDir, by, cause }: { dataDir: string; by: string; cause?: unknown }) {
    super(`The data directory ${dataDir} is in use by ${by}`, cause === undefined ? {} : { cause });
    this.dataDir = dataDir;
  }
}

/** The data directory belongs to another node or was written by another version. */
export class DataDirMismatchError extends RaftworkError {
  readonly code = "ERR_DATA_DIR_MISMATCH";
  readonly retryable = false;

  constructor({ field, expected, found }: InvalidValue) {
    super(`Expected the data directory's ${field} to be ${expected}, found ${found}`);
  }
}

/**
 * An encryption key is missing, wrong or invalid, or the keys could not be loaded. No data was
 * changed.
 */
export class EncryptionKeyError extends RaftworkError {
  readonly code = "ERR_ENCRYPTION_KEY";
  readonly retryable = false;
  readonly dataDir: string;

  constructor({ dataDir, problem }: { dataDir: string; problem: string }) {
    super(`No usable encryption keys for the data directory ${dataDir}: ${problem}`);
    this.dataDir = dataDir;
  }
}

/**
 * A snapshot transfer did not complete. The partial snapshot must not be used, but the next
 * transfer may succeed.
 */
export class SnapshotTransferError extends RaftworkError {
  readonly code = "ERR_SNAPSHOT_TRANSFER";
  readonly retryable = true;
  readonly peer: string;

  constructor(
    { peer, reason }: { peer: string; reason: string },
    options: RaftworkErrorOptions = {},
  ) {
    super(`The snapshot transfer with node ${JSON.stringify(peer)} failed: ${reason}`, options);
    this.peer = peer;
  }
}

/** A file is not a whole, unchanged backup that this version can read. Nothing was restored. */
export class BackupInvalidError extends RaftworkError {
  readonly code = "ERR_BACKUP_INVALID";
  readonly retryable = false;
  readonly reason: "foreign" | "truncated" | "damaged" | "tooNew";

  constructor(invalid: {
    file: string;
    reason: BackupInvalidError["reason"];
    found: string;
    cause?: unknown;
  }) {
    const { file, reason, found, cause } = invalid;
    const problem = reason === "tooNew" ? "from a newer version of Raftwork" : reason;
    super(
      reason === "foreign"
        ? `${file} is not a Raftwork backup`
        : `The backup ${file} is ${problem}: ${found}`,
      cause === undefined ? {} : { cause },
    );
    this.reason = reason;
  }
}

/** A backup file or a restored directory could not be written. */
export class BackupFailedError extends RaftworkError {
  readonly code = "ERR_BACKUP_FAILED";
  readonly retryable = true;

  constructor({ operation, cause }: { operation: string; cause: unknown }) {
    let first = cause;
    while (Error.isError(first) && Error.isError(first.cause)) first = first.cause;
    super(`Cannot ${operation}: ${String(first)}`, { cause });
  }
}
