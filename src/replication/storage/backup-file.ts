/**
 * The backup file: the rows of one state, written and read as a stream. It knows nothing of data
 * directories.
 *
 * ```
 * file    "raftwork backup 1\n", a block with the header as JSON, one or more blocks of rows
 * block   1 if it is the last, otherwise 0 (1 byte), length (4), contents, hash (32)
 * rows    keys and values of a SnapshotChunk, compressed with Brotli, then encrypted if the header
 *         names a key
 * ```
 *
 * The rows of the inbox, if any, come first. They all have the key `INBOX_KEY`.
 *
 * Invariants: a hash is the SHA-256 of the previous hash and its block, so damage is found without
 * a key, and before the block is decoded. Encryption authenticates the previous hash and the mark
 * of the last block, so blocks cannot be moved or removed either.
 */
import { createHash, randomBytes } from "node:crypto";
import { type FileHandle, link, lstat, open } from "node:fs/promises";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { brotliCompress, brotliDecompress, constants } from "node:zlib";
import { BackupFailedError, BackupInvalidError, InvalidArgumentError } from "../../errors/index.ts";
import { raftwork } from "../../gen/raftwork.js";
import { COMMAND_LEVEL } from "../../model/commands/command-levels.ts";
import { levelOfAll, MEMBERS_CODEC } from "../../model/commands/members.ts";
import { MEMBERS_KEY } from "../../model/state/state-keys.ts";
import type { StateReader, StateRow } from "../../model/state/state-reader.ts";
import { readValue } from "../../model/state/state-rows.ts";
import { bytes, text, uint64 } from "../../model/wire/wire.ts";
import { invariant } from "../../util/base/assert.ts";
import { rename, rm } from "../../util/system/files.ts";
import { syncDirectory } from "./base/durable-files.ts";
import type { Cipher } from "./encryption/cipher.ts";

/** Describes a backup. */
export interface BackupInfo {
  readonly clusterId: string;
  /** The node that made it. */
  readonly nodeId: string;
  /** Time of the state, in ms since 1970. */
  readonly time: number;
  /** Index of the last log entry in the state. */
  readonly index: number;
  /** Term of that entry. */
  readonly term: number;
  /** The workflows that had running runs, and the number of those runs. */
  readonly workflows: readonly { name: string; version: number; runs: number }[];
  /** Name of the key that a restore needs; null if the backup is not encrypted. */
  readonly encryptionKey: string | null;
  /** Number of undelivered rows of the inbox that it includes. Absent if there were none. */
  readonly includedInboxRows?: number;
  /**
   * Absent unless the backup omits rows of the inbox. It is null for a local backup that could not
   * read them. A backup of 0.7.0 or earlier includes none, and has their number here.
   */
  readonly inboxRows?: number | null;
}

/** The first block of a backup. It is not encrypted. */
export interface BackupHeader {
  readonly info: BackupInfo;
  /** Command level that the rows may need. A version with a lower one might misread them. */
  readonly commandLevel: number;
  /** Check value of the key, in hex; empty if there is no key. */
  readonly keyCheck: string;
}

type BlockCipher = Pick<Cipher, "encrypt" | "decrypt">;

interface Block {
  readonly contents: Uint8Array;
  /** What its encryption authenticates. */
  readonly context: string;
  /** Its position in the file, in bytes. */
  readonly at: number;
}

/** The key of each row of the inbox. No state has it. */
export const INBOX_KEY = "inbox";
const SIGNATURE = "raftwork backup ";
const FIRST_LINE = Buffer.from(`${SIGNATURE}1\n`);
const HEAD_BYTES = 5;
const HASH_BYTES = 32;
/**
 * Maximum size of a block, compressed or not. It bounds the memory that a damaged length can cost.
 * Most blocks have 256 KiB.
 */
const BLOCK_BYTES_MAX = 256 * 1024 * 1024;
/** With a large output buffer, most blocks need one trip to the thread pool. */
const ZLIB = { chunkSize: 384 * 1024, maxOutputLength: BLOCK_BYTES_MAX };
/** Several times as fast as the fastest level of gzip, and nearly as small. */
const QUALITY = { [constants.BROTLI_PARAM_QUALITY]: 1 };
const compress = promisify(brotliCompress);
const decompress = promisify(brotliDecompress);

/**
 * Yields the bytes of a backup, one block for each page of rows. `cipher` has the key that the
 * header names.
 */
export async function* encodeBackup(
  header: BackupHeader,
  pages: AsyncIterable<readonly StateRow[]>,
  cipher: BlockCipher | null,
): AsyncGenerator<Uint8Array, void, undefined> {
  let hash: Buffer = FIRST_LINE;
  const block = (contents: Uint8Array, isLast: boolean): Buffer => {
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUInt32LE(contents.length, head.writeUInt8(Number(isLast)));
    hash = hashOf(hash, head, contents);
    return Buffer.concat([head, contents, hash]);
  };
  const rowBlock = async (rows: readonly StateRow[], isLast: boolean): Promise<Buffer> => {
    const [keys, values] = [rows.map(({ key }) => key), rows.map(({ value }) => value)];
    const encoded = raftwork.SnapshotChunk.encode({ keys, values }).finish();
    const packed = await compress(encoded, { ...ZLIB, params: QUALITY });
    const contents = cipher?.encrypt(contextOf(hash, isLast), packed) ?? packed;
    const size = Math.max(encoded.length, contents.length);
    invariant(size <= BLOCK_BYTES_MAX, `a block of ${size} bytes could not be restored`);
    return block(contents, isLast);
  };
  yield Buffer.concat([FIRST_LINE, block(Buffer.from(JSON.stringify(header)), false)]);
  for await (const page of pages) yield await rowBlock(page, false);
  yield await rowBlock([], true);
}

/**
 * Reads one backup from start to end. Every method throws BackupInvalidError if the bytes are not a
 * whole, unchanged backup.
 */
export class BackupReader {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #file: string;
  #unread: Uint8Array = new Uint8Array(0);
  #at = 0;
  #hash: Buffer = FIRST_LINE;
  #hasEnded = false;

  /** `file` names the source in errors. The caller closes the source. */
  constructor(source: AsyncIterable<Uint8Array>, file: string) {
    this.#source = source[Symbol.asyncIterator]();
    this.#file = file;
  }

  /** Reads the header. Call it first. */
  async header(): Promise<BackupHeader> {
    const line = await this.#read(FIRST_LINE.length);
    if (!line.equals(FIRST_LINE.subarray(0, line.length))) {
      if (!line.toString("latin1").startsWith(SIGNATURE)) this.#refuse("foreign", "");
      this.#refuse("tooNew", "its format is not 1");
    }
    const block = await this.#block();
    if (this.#hasEnded) this.#refuse("damaged", "it has only a header");
    try {
      return checkedHeader(JSON.parse(Buffer.from(block.contents).toString()) as BackupHeader);
    } catch (cause) {
      return this.#refuse("damaged", "its header is malformed", cause);
    }
  }

  /** Reads the rest and checks its hashes, which needs no key. */
  async verify(): Promise<void> {
    while (!this.#hasEnded) await this.#block();
  }

  /** Yields the rows in pages. They are the whole state only if it ends without an error. */
  async *rows(
    { commandLevel }: BackupHeader,
    cipher: BlockCipher | null,
  ): AsyncGenerator<readonly StateRow[], void, undefined> {
    if (commandLevel > COMMAND_LEVEL) {
      this.#refuse("tooNew", `its command level is ${commandLevel}, not at most ${COMMAND_LEVEL}`);
    }
    while (!this.#hasEnded) {
      const { contents, context, at } = await this.#block();
      const packed = cipher === null ? contents : cipher.decrypt(context, contents);
      if (packed === undefined) this.#refuse("damaged", `the block at byte ${at} was altered`);
      yield await rowsOf(packed).catch((cause: unknown) =>
        this.#refuse("damaged", `the block at byte ${at} is malformed`, cause),
      );
    }
  }

  async #block(): Promise<Block> {
    const at = this.#at;
    const head = await this.#readAll(HEAD_BYTES);
    const length = head.readUInt32LE(1);
    if (length > BLOCK_BYTES_MAX) {
      this.#refuse("damaged", `the block at byte ${at} has the length ${length}`);
    }
    const body = await this.#readAll(length + HASH_BYTES);
    const contents = body.subarray(0, length);
    this.#hasEnded = head[0] === 1;
    const context = contextOf(this.#hash, this.#hasEnded);
    this.#hash = hashOf(this.#hash, head, contents);
    if (!this.#hash.equals(body.subarray(length))) {
      this.#refuse("damaged", `the hash of the block at byte ${at} does not match`);
    }
    if (this.#hasEnded && (await this.#read(1)).length > 0) {
      this.#refuse("damaged", `it continues after its end at byte ${this.#at - 1}`);
    }
    return { contents, context, at };
  }

  async #readAll(length: number): Promise<Buffer> {
    const found = await this.#read(length);
    if (found.length < length) this.#refuse("truncated", `it ends after ${this.#at} bytes`);
    return found;
  }

  /** Returns the next bytes; fewer at the end of the source. */
  async #read(length: number): Promise<Buffer> {
    const parts: Uint8Array[] = [];
    for (let missing = length; missing > 0;) {
      if (this.#unread.length === 0) {
        const next = await this.#source.next();
        if (next.done === true) break;
        this.#unread = next.value;
      }
      const part = this.#unread.subarray(0, missing);
      this.#unread = this.#unread.subarray(part.length);
      parts.push(part);
      missing -= part.length;
      this.#at += part.length;
    }
    return Buffer.concat(parts);
  }

  #refuse(reason: BackupInvalidError["reason"], found: string, cause?: unknown): never {
    throw new BackupInvalidError({ file: this.#file, reason, found, cause });
  }
}

/**
 * Writes a backup to a new file, and verifies it on the way. Until it is whole and durable, its
 * name ends in `.part`.
 *
 * @throws {InvalidArgumentError} if the file exists or cannot be created.
 * @throws {BackupFailedError} if it cannot be written.
 */
export async function saveBackup(
  file: string,
  source: AsyncIterable<Uint8Array>,
  abortSignal?: AbortSignal,
): Promise<BackupInfo> {
  const failed = (cause: unknown): never => {
    throw new BackupFailedError({ operation: `write the backup ${file}`, cause });
  };
  await expectNew(file);
  const part = `${file}.${randomBytes(4).toString("hex")}.part`;
  const handle = await open(part, "wx", 0o600).catch((cause: NodeJS.ErrnoException) => {
    const found = `${JSON.stringify(file)}: ${cause.code}`;
    const expected = "a path in a writable directory";
    throw new InvalidArgumentError({ field: "file", expected, found }, { cause });
  });
  async function* copied(to: FileHandle): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of source) {
      abortSignal?.throwIfAborted();
      await to.appendFile(chunk).catch(failed);
      yield chunk;
    }
  }
  const chunks = copied(handle);
  try {
    const reader = new BackupReader(chunks, file);
    const { info } = await reader.header();
    await reader.verify();
    await handle.sync().catch(failed);
    await handle.close().catch(failed);
    // Unlike a rename, a link never replaces a file. Some file systems have no links.
    await link(part, file).catch(async () => {
      await expectNew(file);
      await rename(part, file).catch(failed);
    });
    await syncDirectory(dirname(file)).catch(failed);
    return info;
  } finally {
    await chunks.return();
    await handle.close();
    await rm(part, { force: true });
  }
}

async function expectNew(file: string): Promise<void> {
  if ((await lstat(file).catch(() => null)) === null) return;
  const found = `${JSON.stringify(file)}, which exists`;
  throw new InvalidArgumentError({ field: "file", expected: "a new path", found });
}

function hashOf(previous: Uint8Array, head: Uint8Array, contents: Uint8Array): Buffer {
  return createHash("sha256").update(previous).update(head).update(contents).digest();
}

function contextOf(previousHash: Buffer, isLast: boolean): string {
  return `backup ${previousHash.toString("hex")} ${isLast}`;
}

async function rowsOf(packed: Uint8Array): Promise<StateRow[]> {
  const { keys, values } = raftwork.SnapshotChunk.decode(await decompress(packed, ZLIB));
  invariant(keys.length === values.length, "a block must have as many values as keys");
  return keys.map((key, at) => ({ key, value: bytes(values[at], "value") }));
}

/**
 * Returns the level for the header of a cluster's state: that of its oldest member, which must be
 * able to read it during an upgrade.
 */
export function levelOfState(state: StateReader): number {
  const members = readValue(state, MEMBERS_KEY, MEMBERS_CODEC.decode)?.members ?? [];
  return Math.min(COMMAND_LEVEL, levelOfAll(members));
}

/** True if a row of a backup belongs to the inbox, and not to the state. */
export function isInboxRow({ key }: StateRow): boolean {
  return key === INBOX_KEY;
}

/** Throws unless the fields have their declared types. */
function checkedHeader({ info, commandLevel, keyCheck }: BackupHeader): BackupHeader {
  return {
    info: {
      clusterId: text(info.clusterId, "clusterId"),
      nodeId: text(info.nodeId, "nodeId"),
      time: uint64(info.time, "time"),
      index: uint64(info.index, "index"),
      term: uint64(info.term, "term"),
      workflows: info.workflows.map(({ name, version, runs }) => ({
        name: text(name, "name"),
        version: uint64(version, "version"),
        runs: uint64(runs, "runs"),
      })),
      encryptionKey: info.encryptionKey === null ? null : text(info.encryptionKey, "encryptionKey"),
      ...(info.includedInboxRows !== undefined && {
        includedInboxRows: uint64(info.includedInboxRows, "includedInboxRows"),
      }),
      ...(info.inboxRows !== undefined && {
        inboxRows: info.inboxRows === null ? null : uint64(info.inboxRows, "inboxRows"),
      }),
    },
    commandLevel: uint64(commandLevel, "commandLevel"),
    keyCheck: text(keyCheck, "keyCheck"),
  };
}
