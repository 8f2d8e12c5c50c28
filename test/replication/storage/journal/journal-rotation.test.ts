// Journal files that are created and removed at awkward moments. Method: files that hold one frame
// each, and manual crashes.
import { describe, expect, test } from "vitest";
import { Journal } from "../../../../src/replication/storage/journal/journal.ts";
import { JournalDamage } from "../../../../src/replication/storage/journal/journal-record.ts";
import { loadJournal } from "../../../../src/replication/storage/journal/loader.ts";
import { MemoryDisk } from "../../../../src/replication/storage/memory-disk.ts";
import { NodeStore } from "../../../../src/replication/storage/node-store.ts";
import type { JournalFiles } from "../../../../src/replication/storage/table/key-value-store.ts";
import { begun, fill, install } from "../snapshots.ts";
import { IDENTITY } from "../support.ts";

/** Each frame needs a file of its own. */
const JOURNAL_FILE_BYTES = 0;

describe("a new journal file", () => {
  test("may start with a snapshot record that a crash had interrupted", async () => {
    const sender = await begun({ open: () => new MemoryDisk().open() });
    await fill(sender.node, 30, 3);
    const snapshot = sender.group.openSnapshot({ chunkBytes: 1024 });
    const disk = new MemoryDisk();
    const options = { journalFileBytes: JOURNAL_FILE_BYTES };
    const { node } = await begun({ open: () => disk.open() }, options);
    await fill(node, 5, 2);
    const crashed = new Promise<void>((resolve) => {
      const watch = (): void => {
        if (node.group(1).appliedIndex < 30) setImmediate(watch);
        else resolve();
      };
      watch();
    });
    void install(node, snapshot);
    await crashed;
    // State and configuration are those of the snapshot, but the journal has not recorded it.
    disk.crash();
    for (let start = 0; start < 3; start += 1) {
      const again = await NodeStore.open(await disk.open(), options);
      const group = again.group(1);
      expect([group.appliedIndex, group.firstIndex(), group.lastIndex()]).toEqual([30, 31, 30]);
      await again.close();
    }
    await snapshot.close();
    await sender.node.close();
  });

  test("is durable with its first frame before the last older file is removed", async () => {
    const disk = new MemoryDisk();
    const backend = await disk.open();
    const held = holding(backend.journal);
    const journal = await Journal.create({ files: held.files, fileBytes: 0 }, IDENTITY);
    held.hold();
    void journal.append({ parts: [], saved: 1, standings: () => [] });
    await held.written;
    // No group needs anything of it but where they stood.
    journal.release(() => Infinity);
    await new Promise((resolve) => setImmediate(resolve));
    disk.crash();
    const again = await disk.open();
    expect((await loadJournal(again.journal))?.number).toBe(1);
    await again.close();
  });

  test("is not mistaken for an unwritten one when its first frame is corrupt", async () => {
    const disk = new MemoryDisk();
    const backend = await disk.open();
    const options = { files: backend.journal, fileBytes: 4096 };
    const journal = await Journal.create(options, IDENTITY);
    while (!disk.journal.has(3)) {
      await journal.append({ parts: [], saved: 1, standings: () => [] });
    }
    await journal.close();
    // The second file has more than this one frame, the third one has none.
    const bytes = disk.journal.get(2);
    if (bytes === undefined) throw new Error("there is no second file");
    bytes[20] = (bytes[20] ?? 0) ^ 1;
    disk.journal.delete(3);
    await expect(loadJournal(backend.journal)).rejects.toThrow(JournalDamage);
    await backend.close();
  });
});

/** Files whose writes can be blocked indefinitely. */
function holding(files: JournalFiles): {
  readonly files: JournalFiles;
  readonly hold: () => void;
  readonly written: Promise<void>;
} {
  let isHeld = false;
  const { promise: written, resolve: noteWritten } = Promise.withResolvers<void>();
  return {
    files: {
      list: () => files.list(),
      create: (file, bytes) => files.create(file, bytes),
      size: (file) => files.size(file),
      read: (file, part) => files.read(file, part),
      remove: (file) => files.remove(file),
      write: (file, at, bytes) => {
        if (!isHeld) return files.write(file, at, bytes);
        noteWritten();
        return new Promise(() => {});
      },
    },
    hold: () => {
      isHeld = true;
    },
    written,
  };
}
