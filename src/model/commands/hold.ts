/**
 * The hold of a restored or copied cluster: its rows in the state, and its commands. The old
 * cluster may have continued after the backup, so nothing runs until an operator releases the new
 * one. A hold starts with a restore or with a term, never while steps are dispatched.
 *
 * A restore writes the row `hold`, as does EnvironmentSet in a copy of a PostgreSQL database, and
 * ClusterRelease removes it. Meanwhile the leader starts no step or call to another run, fires no
 * timer, runs no background job, and lets no function but a schedule's end its run. It still
 * answers updates, so that a program can set up its schedules.
 */
import { raftwork } from "../../gen/raftwork.js";
import { HOLD_KEY, MEMBERS_KEY } from "../state/state-keys.ts";
import type { StateRow } from "../state/state-reader.ts";
import { type MessageCodec, messageCodec, optional } from "../wire/message-codec.ts";
import { flag, id, name, text, uint64 } from "../wire/wire.ts";
import { type FormsOf, tableForm } from "./command-form.ts";
import { COMMAND_LEVEL } from "./command-levels.ts";
import { MEMBERS_CODEC, type Member } from "./members.ts";

/** The row that makes a cluster held. */
export interface Hold {
  /** Machine time of the restored state, in ms. */
  readonly backupTime: number;
  /** The environment that the release stores. */
  readonly environment?: string | undefined;
}

/**
 * Ends the hold. It has no effect on a cluster that is not held, so its request id is not stored.
 */
export interface ClusterRelease {
  readonly type: "ClusterRelease";
  /** Marks it as a call that any node may forward to the leader. */
  readonly requestId: Uint8Array;
}

/**
 * Stores the first environment of a cluster, or the one that the release of a held cluster is to
 * store.
 */
export interface EnvironmentSet {
  readonly type: "EnvironmentSet";
  readonly requestId: Uint8Array;
  readonly environment: string;
  /** Holds the cluster if it has another environment. Only the first entry of a term may set it. */
  readonly holds: boolean;
  /** A stored environment that this one replaces without a hold: the database's own identity. */
  readonly replaces?: string | undefined;
}

/** Encoding of the cluster's environment. */
export const ENVIRONMENT_CODEC: MessageCodec<{ readonly name: string }> = messageCodec(
  "EnvironmentRecord",
  raftwork.EnvironmentRecord,
  { name },
);

/** Encoding of the hold. */
export const HOLD_CODEC: MessageCodec<Hold> = messageCodec("HoldRecord", raftwork.HoldRecord, {
  backupTime: uint64,
  environment: optional(text),
});

/** Encoding of the commands. */
export const HOLD_FORMS: FormsOf<ClusterRelease | EnvironmentSet> = {
  ClusterRelease: tableForm("ClusterRelease", { requestId: id }),
  EnvironmentSet: tableForm("EnvironmentSet", {
    requestId: id,
    environment: name,
    holds: flag,
    replaces: optional(text),
  }),
};

/**
 * Returns the rows that make a restored state held. They replace the backup's rows of the same
 * keys: `hold`, and `members`, which lists only the restored node. Its address is empty if it is
 * not known yet. Its command level keeps older versions from joining; `RESTORED_FORMAT_VERSION`
 * keeps them from opening the directory.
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
