/** Applies Deliver: executes the calls that ended runs left in the outbox, and removes their rows. */
import type { Deliver } from "../model/commands/command.ts";
import { decodeOutbox, outboxKey } from "../model/commands/run-links.ts";
import { readValue } from "../model/state/state-rows.ts";
import { APPLIED, type BatchChanges } from "./batch-changes.ts";
import { applyCall } from "./calls.ts";
import type { CommandResult } from "./effects.ts";
import { entryOf } from "./run-events.ts";
import { applyStart } from "./starts.ts";

/** Executes these rows of the outbox. A missing row is already done. */
export function applyDeliver({ rows }: Deliver, changes: BatchChanges): CommandResult {
  for (const row of rows) {
    const key = outboxKey(row, row.key);
    const call = readValue(changes, key, decodeOutbox);
    if (call === undefined) continue;
    changes.removeReadable(key);
    if (call.type === "RunStart") applyStart(entryOf(call, changes.machineTime), changes);
    else applyCall(entryOf(call, changes.machineTime), changes);
  }
  return APPLIED;
}
