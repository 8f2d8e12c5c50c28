/** Reads how much of the log a stopped node has in its data directory. */
import { cp } from "node:fs/promises";
import { ONLY_GROUP } from "../../../../src/cluster/form.ts";
import { groupMetaKey, NODE_KEY } from "../../../../src/replication/storage/base/keys.ts";
import { decodeGroupRecord } from "../../../../src/replication/storage/journal/records.ts";
import { LevelBackend } from "../../../../src/replication/storage/level-backend.ts";
import { NodeStore } from "../../../../src/replication/storage/node-store.ts";
import { CheckedStore } from "../../../../src/replication/storage/table/checked-store.ts";
import { temporaryDirectory } from "../../../support/processes/directories.ts";

/**
 * Returns the index of the last entry in the node's journal. With a log in PostgreSQL there is no
 * journal, and it returns that of the last entry in the node's state. It reads a copy, because
 * opening a directory recovers it.
 */
export async function storedIndex(original: string): Promise<number> {
  const dataDir = temporaryDirectory();
  await cp(original, dataDir, { recursive: true });
  const backend = await LevelBackend.open({ dataDir });
  if (backend.keyValue.get(NODE_KEY) !== undefined) {
    await using store = await NodeStore.open(backend);
    return store.group(ONLY_GROUP).lastIndex();
  }
  try {
    const record = new CheckedStore(backend.keyValue, dataDir).get(groupMetaKey(ONLY_GROUP));
    return record === undefined ? 0 : decodeGroupRecord(record, ONLY_GROUP).appliedIndex;
  } finally {
    await backend.close();
  }
}
