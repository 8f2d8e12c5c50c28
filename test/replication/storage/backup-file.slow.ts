/**
 * Goal: the reader returns exactly the rows that were written, or fails with ERR_BACKUP_INVALID.
 * Method: every truncation and every changed byte of a small backup, and a seeded fuzzer that also
 * repairs the hashes, so that its changes reach the decoders.
 */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { BackupInvalidError } from "../../../src/errors/index.ts";
import { COMMAND_LEVEL } from "../../../src/model/commands/command-levels.ts";
import type { StateRow } from "../../../src/model/state/state-reader.ts";
import {
  type BackupHeader,
  BackupReader,
  encodeBackup,
  saveBackup,
} from "../../../src/replication/storage/backup-file.ts";
import { Cipher } from "../../../src/replication/storage/encryption/cipher.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { keyOf } from "../../support/processes/encrypted-files.ts";
import { cases, IS_FULL, IS_POSIX, testSeed } from "../../support/suite.ts";
import { bytesOf } from "./support.ts";

const SEED = testSeed();
const FIRST_LINE = "raftwork backup 1\n";
const HEADER: BackupHeader = {
  info: {
    clusterId: "c",
    nodeId: "n",
    time: 5,
    index: 9,
    term: 2,
    workflows: [{ name: "order", version: 1, runs: 2 }],
    encryptionKey: null,
  },
  commandLevel: COMMAND_LEVEL,
  keyCheck: "",
};
const PAGES: StateRow[][] = [
  [
    { key: "head/é\0", value: bytesOf("one") },
    { key: "status/running", value: bytesOf("") },
  ],
  [{ key: "z", value: bytesOf("two ".repeat(50)) }],
];

async function encoded(cipher: Cipher | null, header = HEADER): Promise<Buffer> {
  const chunks = await Array.fromAsync(encodeBackup(header, Readable.from(PAGES), cipher));
  return Buffer.concat(chunks);
}

function inPieces(file: Uint8Array, size: number): Readable {
  const starts = Array.from({ length: Math.ceil(file.length / size) }, (_, at) => at * size);
  return Readable.from(starts.map((start) => file.subarray(start, start + size)));
}

/** Returns the rows, or the reason why the file is refused. */
async function read(file: Uint8Array, cipher: Cipher | null, size = 4096): Promise<unknown> {
  try {
    const reader = new BackupReader(inPieces(file, size), "f");
    const rows: StateRow[] = [];
    for await (const page of reader.rows(await reader.header(), cipher)) rows.push(...page);
    return rows;
  } catch (error) {
    if (error instanceof BackupInvalidError) return error.reason;
    throw error;
  }
}

function blocksOf(file: Buffer): Buffer[] {
  const blocks: Buffer[] = [];
  for (let at = FIRST_LINE.length; at < file.length;) {
    const end = at + 5 + file.readUInt32LE(at + 1);
    blocks.push(file.subarray(at + 5, end));
    at = end + 32;
  }
  return blocks;
}

/** Builds a file with correct lengths and hashes. */
function fileOf(blocks: readonly Buffer[]): Buffer {
  let hash = Buffer.from(FIRST_LINE);
  const parts = blocks.flatMap((contents, at) => {
    const head = Buffer.of(Number(at === blocks.length - 1), 0, 0, 0, 0);
    head.writeUInt32LE(contents.length, 1);
    hash = createHash("sha256").update(hash).update(head).update(contents).digest();
    return [head, contents, hash];
  });
  return Buffer.concat([Buffer.from(FIRST_LINE), ...parts]);
}

/** Removes, inserts or replaces bytes. */
const edits = fc.array(
  fc.record({ at: fc.nat(), removed: fc.nat(8), added: fc.uint8Array({ maxLength: 8 }) }),
  { minLength: 1, maxLength: 3 },
);

function edited(bytes: Buffer, all: { at: number; removed: number; added: Uint8Array }[]): Buffer {
  return all.reduce((result, { at, removed, added }) => {
    const start = at % (result.length + 1);
    return Buffer.concat([result.subarray(0, start), added, result.subarray(start + removed)]);
  }, bytes);
}

describe.each([
  { name: "a plain backup", cipher: null },
  {
    name: "an encrypted backup",
    cipher: new Cipher({ current: "k", byName: new Map([["k", keyOf("k")]]) }),
  },
])("$name", ({ cipher }) => {
  const fuzzing = { seed: SEED, numRuns: IS_FULL ? 20_000 : cases(500) };

  test.each([1, 7, 4096])("is read back in pieces of %d bytes", async (size) => {
    expect(await read(await encoded(cipher), cipher, size)).toEqual(PAGES.flat());
  });

  test("is refused as truncated at every length", async () => {
    const file = await encoded(cipher);
    for (let length = 0; length < file.length; length += 1) {
      expect(await read(file.subarray(0, length), cipher)).toBe("truncated");
    }
  });

  test("fails verification without a key if any byte changes", async () => {
    const file = await encoded(cipher);
    for (let at = 0; at < file.length; at += 1) {
      const changed = Buffer.from(file).fill((file[at] ?? 0) ^ (1 << (at % 8)), at, at + 1);
      const reader = new BackupReader(inPieces(changed, 4096), "f");
      await expect(reader.header().then(() => reader.verify())).rejects.toThrow(BackupInvalidError);
    }
  });

  test(`is refused after random changes (SEED=${SEED})`, async () => {
    const file = await encoded(cipher);
    const isRefused = fc.property(edits, fc.integer({ min: 1, max: 600 }), async (all, size) => {
      const changed = edited(file, all);
      const expected = changed.equals(file) ? PAGES.flat() : expect.any(String);
      expect(await read(changed, cipher, size)).toEqual(expected);
    });
    await fc.assert(isRefused, fuzzing);
  });

  test(`raises no other error if the hashes of changed blocks are right (SEED=${SEED})`, async () => {
    const file = await encoded(cipher);
    const blocks = blocksOf(file);
    expect(fileOf(blocks)).toEqual(file);
    const isHandled = fc.property(edits, fc.nat(blocks.length - 1), async (all, chosen) => {
      const changed = fileOf(blocks.map((one, at) => (at === chosen ? edited(one, all) : one)));
      const result = await read(changed, cipher);
      if (cipher !== null && !changed.equals(file)) expect(result).toEqual(expect.any(String));
    });
    await fc.assert(isHandled, fuzzing);
  });

  if (cipher !== null) {
    test("is refused if blocks are removed or reordered and the hashes are right", async () => {
      const blocks = blocksOf(await encoded(cipher));
      for (const order of [[0], [0, 1, 2], [0, 1, 3], [0, 2, 1, 3], [0, 1, 1, 2, 3]]) {
        expect(await read(fileOf(order.map((at) => blocks[at] as Buffer)), cipher)).toBe("damaged");
      }
    });
  }
});

test("other files and backups of newer versions are named as such", async () => {
  expect(await read(Buffer.from("{}"), null)).toBe("foreign");
  expect(await read(Buffer.alloc(5000), null)).toBe("foreign");
  expect(await read(Buffer.from("raftwork backup 2\nanything"), null)).toBe("tooNew");
  const newer = await encoded(null, { ...HEADER, commandLevel: COMMAND_LEVEL + 1 });
  expect(await read(newer, null)).toBe("tooNew");
});

describe("saving", () => {
  test("leaves one file that only its owner can read", async () => {
    const [directory, bytes] = [temporaryDirectory(), await encoded(null)];
    expect(await saveBackup(join(directory, "b"), inPieces(bytes, 50))).toEqual(HEADER.info);
    expect(readdirSync(directory)).toEqual(["b"]);
    expect(readFileSync(join(directory, "b"))).toEqual(bytes);
    if (IS_POSIX) expect(statSync(join(directory, "b")).mode & 0o777).toBe(0o600);
  });

  test("leaves nothing if the source ends early", async () => {
    const [directory, bytes] = [temporaryDirectory(), await encoded(null)];
    const saving = saveBackup(join(directory, "b"), inPieces(bytes.subarray(0, -1), 50));
    await expect(saving).rejects.toMatchObject({ code: "ERR_BACKUP_INVALID", reason: "truncated" });
    expect(readdirSync(directory)).toEqual([]);
  });

  test("keeps a file that appears meanwhile", async () => {
    const directory = temporaryDirectory();
    const file = join(directory, "b");
    async function* source(): AsyncGenerator<Uint8Array> {
      writeFileSync(file, "mine");
      yield await encoded(null);
    }
    await expect(saveBackup(file, source())).rejects.toMatchObject({ field: "file" });
    expect([readdirSync(directory), readFileSync(file, "utf8")]).toEqual([["b"], "mine"]);
  });
});
