/**
 * Goal: an encrypted node store loses nothing at any crash point, refuses data that is not
 * authentic, and ends with no old data in its files. Method: a store on a simulated disk, and on a
 * real one where LevelDB's files matter.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { encodeHead, encodeRequestRecord } from "../../../../src/model/runs/run-record.ts";
import { ENCRYPTED_MASK, seal, unseal } from "../../../../src/replication/storage/base/checksum.ts";
import { statePrefix } from "../../../../src/replication/storage/base/keys.ts";
import type { Keys } from "../../../../src/replication/storage/encryption/cipher.ts";
import { DataCipher } from "../../../../src/replication/storage/encryption/data-cipher.ts";
import { LevelBackend } from "../../../../src/replication/storage/level-backend.ts";
import { MemoryDisk } from "../../../../src/replication/storage/memory-disk.ts";
import { NodeStore } from "../../../../src/replication/storage/node-store.ts";
import type { StorageBackend } from "../../../../src/replication/storage/table/key-value-store.ts";
import { readWatermark } from "../../../../src/replication/storage/watermark-file.ts";
import { silentLogger } from "../../../../src/util/base/logger.ts";
import { type Scheduler, systemScheduler } from "../../../../src/util/system/scheduler.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";
import { filesWith, keyOf, onlyKey } from "../../../support/processes/encrypted-files.ts";
import { EVENTUALLY } from "../../../support/waiting.ts";
import { ALONE, bytesOf, entry, IDENTITY, part, textOf, write } from "../support.ts";
import { VirtualScheduler } from "../virtual-scheduler.ts";

const PREFIX = statePrefix({ group: 1, generation: 1 });

function keysOf(...names: string[]): Keys {
  return { current: names[0] ?? "", byName: new Map(names.map((name) => [name, keyOf(name)])) };
}

async function open(
  backend: StorageBackend,
  names: readonly string[],
  scheduler: Scheduler = systemScheduler,
): Promise<NodeStore> {
  const keys = keysOf(...names);
  const encryption = names.length === 0 ? undefined : { keys, logger: silentLogger };
  const options = { scheduler, encryption, journalFileBytes: 1024, entryCacheBytes: 0 };
  const node = await NodeStore.open(backend, options);
  if (node.identity !== null) await node.encryption?.setKeys(keys);
  else {
    await node.initialise(IDENTITY);
    await node.createGroup({ group: 1, replicaId: 7, confState: ALONE });
  }
  return node;
}

/** Appends an entry and saves a row with the same text; null deletes the row. */
async function put(node: NodeStore, key: string, text: string | null): Promise<void> {
  const index = node.group(1).lastIndex() + 1;
  const changes = { keys: [key], values: [text === null ? null : bytesOf(text)] };
  await write(node, [
    part({
      entries: [entry(index, 1, text ?? "")],
      hardState: { term: 1, vote: 0, commit: index },
      state: { appliedIndex: index, generation: 1, confState: ALONE, changes },
    }),
  ]);
}

function get(node: NodeStore, key: string): string | undefined {
  return textOf(node.group(1).diskState.get(key));
}

function isOnly(node: NodeStore, name: string): boolean {
  const { keysInUse, hasPlaintext } = node.encryption?.usage ?? {};
  return keysInUse?.join() === name && hasPlaintext === false;
}

function hasText(disk: MemoryDisk, text: string): boolean {
  const rows = disk.table.rows({ gte: "g/", lt: "g0" }).map(({ value }) => value);
  return [...rows, ...disk.journal.values()].some((bytes) => Buffer.from(bytes).includes(text));
}

test.each([
  { name: "encrypting", before: [], after: ["new-key"], gone: "secret" },
  { name: "a rotation", before: ["old-key"], after: ["new-key", "old-key"], gone: "old-key" },
])("a crash at any write of $name loses nothing", async ({ before, after, gone }) => {
  let crashes = 0;
  for (let isCrashed = true; isCrashed; crashes += 1) {
    isCrashed = false;
    const scheduler = new VirtualScheduler();
    const disk = new MemoryDisk({ scheduler, seed: crashes + 1 });
    const saved = new Map<string, string>();
    const work = async (names: string[], round: string, isLast: boolean): Promise<void> => {
      const node = await open(await disk.open(), names, scheduler);
      for (const [key, text] of saved) expect(get(node, key)).toBe(text);
      const group = node.group(1);
      const log = { low: group.firstIndex(), high: group.lastIndex() + 1, maxBytes: Infinity };
      const entries = group.entries(log);
      for (const { data } of typeof entries === "string" ? [] : entries) {
        expect(textOf(data)).toMatch(/^secret/);
      }
      // These writes run beside the rewrite.
      for (const key of ["a", "b", round]) {
        saved.delete(key);
        await put(node, key, `secret ${round}`);
        saved.set(key, `secret ${round}`);
      }
      const isWaiting = (): boolean => isLast && !isOnly(node, "new-key");
      while (isWaiting()) {
        await new Promise<void>((resolve) => scheduler.setTimeout(resolve, 10));
      }
      await node.close();
    };
    await scheduler.settle(work(before, "first", false), 10);
    expect(hasText(disk, gone)).toBe(true);
    const crashed = new Promise<void>((resolve) => {
      disk.crashAt(disk.pointsPassed + crashes + 1, () => {
        isCrashed = true;
        resolve();
      });
    });
    await scheduler.settle(Promise.race([work(after, "second", true), crashed]), 10);
    disk.cancelCrash();
    await scheduler.settle(work(after, "third", true), 10);
    expect(hasText(disk, gone), `crash point ${crashes + 1}`).toBe(false);
    await scheduler.settle(work(["new-key"], "fourth", true), 10);
  }
  expect(crashes).toBeGreaterThan(40);
});

test("only an encrypted directory has format 3, in the node record and in WITNESS", async () => {
  const disk = new MemoryDisk();
  for (const [names, formatVersion] of [
    [[], 2],
    [["k"], 3],
  ] as const) {
    const backend = await disk.open();
    await using node = await open(backend, names);
    await put(node, "a", "value");
    await node.checkpointWatermark();
    expect(node.identity?.formatVersion).toBe(formatVersion);
    expect((await readWatermark(backend))?.identity.formatVersion).toBe(formatVersion);
  }
});

test.each([
  {
    name: "swapped",
    error: "altered or moved",
    of: (other: Uint8Array) => seal(`${PREFIX}a`, other, ENCRYPTED_MASK),
  },
  {
    name: "altered",
    error: "altered or moved",
    of: (_: Uint8Array, own: Uint8Array) =>
      seal(`${PREFIX}a`, own.with(22, ~(own[22] ?? 0)), ENCRYPTED_MASK),
  },
  { name: "plaintext", error: "is plaintext", of: () => seal(`${PREFIX}a`, bytesOf("forged")) },
  { name: "corrupt", error: "checksum", of: (_: Uint8Array, own: Uint8Array) => own },
])("a $name row is refused, even if its checksum is repaired", async ({ error, of }) => {
  const disk = new MemoryDisk();
  await using node = await open(await disk.open(), ["k"]);
  await put(node, "a", "one");
  await put(node, "b", "two");
  const message = (key: string): Uint8Array =>
    unseal(PREFIX + key, disk.table.get(PREFIX + key) as Uint8Array, ENCRYPTED_MASK) as Uint8Array;
  disk.table.apply({ keys: [`${PREFIX}a`], values: [of(message("b"), message("a"))] });
  const expected = { code: "ERR_STORAGE_CORRUPTED", message: expect.stringContaining(error) };
  expect(() => get(node, "a")).toThrow(expect.objectContaining(expected));
  expect(get(node, "b")).toBe("two");
});

test("the rows that are not encrypted have no field for a user's value", () => {
  const cipher = new DataCipher(keysOf("k"), "here");
  const isReadable = (key: string): boolean =>
    Buffer.from(cipher.sealRow(PREFIX + key, bytesOf("value"))).includes("value");
  const keys = ["head/a", "run/a", "request/a", "history/run/a", "runs/a", "future/a", "machine"];
  expect(keys.filter(isReadable)).toEqual(["head/a", "run/a", "request/a"]);

  // A new field that can hold a value needs a row of its own.
  const proto = readFileSync(new URL("../../../../proto/state.proto", import.meta.url), "utf8");
  const otherThanNumbers = (message: string): string[] => {
    const body =
      new RegExp(`^message ${message} \\{(.*?)^\\}`, "ms").exec(proto)?.[1] ?? "? missing = 1;";
    const fields = body.replaceAll(/\/\/.*/g, "").matchAll(/(\S+) (\w+) = \d+/g);
    return [...fields]
      .filter(([, type = ""]) => !/^(?:uint\d+|bool)$/.test(type))
      .map(([, , name = ""]) => name);
  };
  expect(["WorkflowHead", "RunRecord", "ForkedRun", "RequestRecord"].map(otherThanNumbers)).toEqual(
    [
      // A row with a digest is encrypted. A deleted run has only a name, a status and times.
      ["input_digest", "deleted"],
      // A stub exists only on PostgreSQL, which refuses encryption, and no backup has one.
      [
        "run_id",
        "workflow_name",
        "forked_to",
        "started_steps",
        "owed",
        "left_parked",
        "stub",
        "waiting_steps",
      ],
      ["workflow_id"],
      ["workflow_id", "input_digest"],
    ],
  );
});

test("the digest of an input is encrypted, also in a row that was written without a key", () => {
  const cipher = new DataCipher(keysOf("k"), "here");
  cipher.acceptsPlaintext = false;
  const inputDigest = bytesOf("a digest");
  const request = { machineTime: 1, kind: "start", outcome: "started", status: null } as const;
  const rows = {
    "head/a": encodeHead({ runNumber: 1, runsKept: 1, inputDigest }),
    "request/a": encodeRequestRecord({ ...request, runNumber: 1, inputDigest }),
  };
  for (const [name, row] of Object.entries(rows)) {
    const [key, value] = [PREFIX + name, Uint8Array.from(row)];
    const stored = cipher.sealRow(key, value);
    expect(Buffer.from(stored).includes("a digest")).toBe(false);
    expect(cipher.openRow(key, stored)).toEqual(value);
    expect([stored, seal(key, value)].map((one) => cipher.isOutdated(key, one))).toEqual([
      false,
      true,
    ]);
  }
});

test("an entry is refused at another position of the log, and as plaintext", () => {
  const cipher = new DataCipher(keysOf("k"), "here");
  cipher.acceptsPlaintext = false;
  const stored = cipher.sealEntry(1, entry(5, 2));
  expect(cipher.openEntry(1, stored, true)).toEqual(entry(5, 2));
  expect(() => cipher.openEntry(2, stored, true)).toThrow("altered or moved");
  for (const moved of [{ index: 6 }, { term: 3 }, { type: "confChange" }] as const) {
    expect(() => cipher.openEntry(1, { ...stored, ...moved }, true)).toThrow("altered or moved");
  }
  expect(() => cipher.openEntry(1, entry(5, 2), false)).toThrow("is plaintext");
});

test("a rotation may interrupt another one, and return to the first key", async () => {
  const disk = new MemoryDisk();
  await using node = await open(await disk.open(), ["key-a"]);
  await put(node, "a", "one");
  await node.encryption?.setKeys(keysOf("key-b", "key-a"));
  await put(node, "b", "two");
  await node.encryption?.setKeys(keysOf("key-a", "key-b"));
  await expect.poll(() => node.encryption?.usage, EVENTUALLY).toEqual(onlyKey("key-a"));
  expect([get(node, "a"), get(node, "b"), hasText(disk, "key-b")]).toEqual(["one", "two", false]);
});

test("an old key stays in use while the log has entries of it that are not applied", async () => {
  const scheduler = new VirtualScheduler();
  const disk = new MemoryDisk({ scheduler });
  const node = await scheduler.settle(open(await disk.open(), ["old"], scheduler));
  await scheduler.settle(node.flush([part({ entries: [entry(2, 1)] })]));
  await scheduler.settle(node.encryption?.setKeys(keysOf("new", "old")) as Promise<void>);
  await scheduler.advance(100_000);
  expect(node.encryption?.usage.keysInUse).toEqual(["old", "new"]);
  await scheduler.settle(put(node, "a", "value"));
  await scheduler.advance(100_000);
  expect(node.encryption?.usage).toEqual(onlyKey("new"));
});

test("removes deleted values, recycled journal files, and rows that a snapshot kept alive", async () => {
  const dataDir = temporaryDirectory();
  {
    await using node = await open(await LevelBackend.open({ dataDir }), []);
    for (const key of ["a", "b", "z"]) await put(node, key, `secret ${"x".repeat(600)}`);
    await put(node, "z", null);
    // Frees journal files, of which one becomes the spare.
    node.group(1).trimThrough(Infinity);
    await put(node, "a", "secret");
  }
  expect(filesWith(dataDir, "secret")).toContain("journal/spare");

  const backend = await LevelBackend.open({ dataDir });
  const view = backend.keyValue.snapshot();
  const { tables } = backend.keyValue;
  const compact = tables?.compact.bind(tables);
  let compactions = 0;
  Object.assign(tables ?? {}, {
    compact: async (first: string, last: string) => {
      await compact?.(first, last);
      compactions += 1;
    },
  });
  const node = await open(backend, ["k"]);
  await expect.poll(() => compactions, EVENTUALLY).toBeGreaterThan(4);
  expect(node.encryption?.usage.hasPlaintext).toBe(true);
  await view.close();
  await expect.poll(() => node.encryption?.usage, EVENTUALLY).toEqual(onlyKey("k"));
  expect([get(node, "a"), get(node, "z")]).toEqual(["secret", undefined]);
  await node.close();
  expect(filesWith(dataDir, "secret")).toEqual([]);
});
