/**
 * The hold of a restored cluster: its row in the state, and the command that ends it. The old cluster may have continued after the backup,
 * so nothing runs until an operator releases the new one. Only a restore writes the row, so a released cluster is never held again.
 */
import { raftwork } from "../gen/raftwork.js";
import { type FormsOf, tableForm } from "./command-form.ts";
import { COMMAND_LEVEL } from "./command-levels.ts";
import { MEMBERS_CODEC, type Member } from "./members.ts";
import { type MessageCodec, messageCodec } from "./message-codec.ts";
import { HOLD_KEY, MEMBERS_KEY } from "./state-keys.ts";
import type { StateRow } from "./state-reader.ts";
import { id, uint64 } from "./wire.ts";

/** The row that makes a cluster held. */
export interface Hold {
  /** Machine time of the restored state, in ms. */
  readonly backupTime: number;
}

/** Ends the hold. It has no effect on a cluster that is not held, so its request id is not stored. */
export interface ClusterRelease {
  readonly type: "ClusterRelease";
  /** Marks it as a call that any node may forward to the leader. */
  readonly requestId: Uint8Array;
}

/** Encoding of the hold. */
export const HOLD_CODEC: MessageCodec<Hold> = messageCodec("HoldRecord", raftwork.HoldRecord, {
  backupTime: uint64,
});

/** Encoding of the release. */
export const HOLD_FORMS: FormsOf<ClusterRelease> = {
  ClusterRelease: tableForm(38, "ClusterRelease", { requestId: id }),
};

/**
 * Returns the rows that make a restored state held. They replace the backup's rows of the same keys: `hold`, and `members`, which lists only
 * the restored node. Its address is empty if it is not known yet. Its
 * command level keeps older versions from joining; `RESTORED_FORMAT_VERSION` keeps them from opening the directory.
 */
export function heldRows(
  hold: Hold,
  node: Pick<Member, "nodeId" | "replicaId" | "incarnation" | "address">,
): StateRow[] {
  const members = [{ ...node, commandLevel: COMMAND_LEVEL }];
  return [
    { key: HOLD_KEY, value: HOLD_CODEC.encode(hold) },
    {
      key: MEMBERS_KEY,
      value: MEMBERS_CODEC.encode({ members, lastReplicaId: node.replicaId, removed: [] }),
    },
  ];
}
