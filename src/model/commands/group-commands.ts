/** Commands that belong to no active run, for ended runs and membership, and their encodings. */

import { raftwork } from "../../gen/raftwork.js";
import { RETIRE_REQUESTS_MAX, RETIRE_ROWS_MAX, RETIRE_RUNS_MAX } from "../base/limits.ts";
import { list, optional } from "../wire/message-codec.ts";
import { flag, id, malformed, name, text, uint32, uint64 } from "../wire/wire.ts";
import { commandForm, type FormsOf, tableForm } from "./command-form.ts";
import { commandLevelFromWire } from "./command-levels.ts";
import { LABELS } from "./members.ts";
import { PUBLISHED_WORKFLOWS, type PublishedWorkflow } from "./published.ts";
import { rangesFromWire, type SeqRange } from "./run-commands.ts";

/** Part of the history of an ended run. The part with the last event also deletes the run. */
export interface RetiredRun {
  readonly workflowId: string;
  readonly runNumber: number;
  /** The run number may have been reused since; a run id never is. */
  readonly runId: Uint8Array;
  readonly fromSeq: number;
  readonly throughSeq: number;
}

/** A request that can no longer be retried. */
export interface RetiredRequest {
  readonly workflowId: string;
  readonly requestId: Uint8Array;
}

/** Requests retained with a run (the rows under `held/`). All are deleted before the last part of its history. */
export interface HeldRequests {
  readonly workflowId: string;
  readonly runNumber: number;
  readonly runId: Uint8Array;
  readonly requestIds: readonly Uint8Array[];
}

/** An ended run that stays, because its workflow's retention has been raised. */
export interface KeptRun extends Pick<RetiredRun, "workflowId" | "runNumber" | "runId"> {
  /** Retention after its end, in ms; 0 to use the leader's options. */
  readonly retentionMs: number;
}

/** Deletes the runs and requests that the leader's retention scan selected. Bounded by limits.ts. */
export interface Retire {
  readonly type: "Retire";
  readonly runs: readonly RetiredRun[];
  readonly requests: readonly RetiredRequest[];
  /** A request is deleted only if it was applied before this machine time, in ms. */
  readonly requestsBefore: number;
  /** Requests to delete that were retained with their runs. @defaultValue none */
  readonly held?: readonly HeldRequests[] | undefined;
  /** @defaultValue none */
  readonly kept?: readonly KeptRun[] | undefined;
}

/** A call on an ended run. The called node has resolved its target. */
interface EndedRunCall extends Pick<RetiredRun, "workflowId" | "runNumber" | "runId"> {
  readonly requestId: Uint8Array;
}

/** Deletes the next part of an ended run. The called node proposes it until the run is gone. */
export interface RunDelete extends EndedRunCall {
  readonly type: "RunDelete";
  /** Ids of requests that are retained with the run. */
  readonly held: readonly Uint8Array[];
  /** Further requests are retained with the run, so its history stays. @defaultValue false */
  readonly holdsMore?: boolean | undefined;
  /** The call is done when this run is gone. @defaultValue false */
  readonly isLast?: boolean | undefined;
  /** Deletes nothing, but sets the run's flag `deleting`. @defaultValue false */
  readonly onlyMarks?: boolean | undefined;
  /** Deletes nothing, but clears that flag. @defaultValue false */
  readonly unmarks?: boolean | undefined;
  /** The call has marked all its runs, so a fork that has started since does not keep this one. @defaultValue false */
  readonly isDecided?: boolean | undefined;
  /** The run's `onFailure` handler is not to start, if it has not yet. @defaultValue false */
  readonly dropsHandler?: boolean | undefined;
}

/** Marks a run that has failed or owes a compensation as needing no attention. */
export interface RunDismiss extends EndedRunCall {
  readonly type: "RunDismiss";
  readonly reason: string;
  /** Dismisses the run's `onFailure` handler, if it has not started, instead of the run. @defaultValue false */
  readonly onlyHandler?: boolean | undefined;
}

/** The leader's verdict on the messages of an ended run. Those that it does not name count as handled. */
export interface RunUnhandled extends Omit<EndedRunCall, "requestId"> {
  readonly type: "RunUnhandled";
  /** Includes the start, seq 0, if the function was never called. */
  readonly unhandled: readonly SeqRange[];
  /** Messages whose work may or may not have started. */
  readonly unknown?: readonly SeqRange[] | undefined;
}

const ranges = (wire: unknown): SeqRange[] =>
  rangesFromWire(wire as raftwork.SeqRange.$Properties[]);
const ENDED_RUN_FIELDS = { workflowId: name, runNumber: uint64, runId: id, requestId: id };

/** A node joins, reports a new address, or returns with an empty directory. */
export interface MemberJoin {
  readonly type: "MemberJoin";
  readonly nodeId: string;
  readonly incarnation: number;
  /** `host:port`. */
  readonly address: string;
  /** Set for the node that bootstrapped the group; 0 to assign the next free one. */
  readonly replicaId: number;
  /** Highest command level that the node supports, from 1. */
  readonly commandLevel: number;
  /** Replace the member's labels. @defaultValue none */
  readonly labels?: readonly string[] | undefined;
  /** Replaces the member's limit on voters. @defaultValue none */
  readonly votersMax?: number | undefined;
  /** This node and the founding nodes that do not vote yet. Sets `Members.awaited` in a group's first batch, and later only shortens it. */
  readonly founders?: readonly string[] | undefined;
}

/** Removes a member. */
export interface MemberLeave {
  readonly type: "MemberLeave";
  readonly nodeId: string;
  readonly replicaId: number;
}

/** A member publishes the definitions that it can run, replacing the previous list. */
export interface MemberPublish {
  readonly type: "MemberPublish";
  readonly nodeId: string;
  readonly incarnation: number;
  /** Ascending by name. */
  readonly workflows: readonly PublishedWorkflow[];
  /** The member is the leader, and transfers leadership because it is missing a definition. @defaultValue false */
  readonly handsOver?: boolean | undefined;
}

/** Commands about members. */
export type MemberChange = MemberJoin | MemberLeave | MemberPublish;

/** Maximum length of an address. */
const ADDRESS_MAX = 512;

function addressFromWire(wire: unknown, field: string): string {
  const address = text(wire, field);
  if (address.length <= ADDRESS_MAX) return address;
  return malformed(field, `at most ${ADDRESS_MAX} characters`, `${address.length}`);
}

// Decoding of Retire. It names many runs, so its size is bounded.

/** Decodes a Retire. @throws {MalformedBytesError} if a field is invalid or exceeds its limit. */
export function retireFromWire(wire: raftwork.Retire.$Properties): Retire {
  const runs = atMost(RETIRE_RUNS_MAX, wire.runs, "Retire.runs").map(runFromWire);
  const rows = runs.reduce((sum, { fromSeq, throughSeq }) => sum + throughSeq - fromSeq + 1, 0);
  if (rows > RETIRE_ROWS_MAX) {
    malformed("Retire.runs", `at most ${RETIRE_ROWS_MAX} history rows`, `${rows}`);
  }
  const requests = atMost(RETIRE_REQUESTS_MAX, wire.requests, "Retire.requests");
  const held = atMost(RETIRE_REQUESTS_MAX, wire.held, "Retire.held").map(heldFromWire);
  atMost(
    RETIRE_REQUESTS_MAX,
    held.flatMap(({ requestIds }) => requestIds),
    "HeldRequests.requestIds",
  );
  const kept = atMost(RETIRE_RUNS_MAX, wire.kept, "Retire.kept").map(keptFromWire);
  return {
    type: "Retire",
    runs,
    requests: requests.map(requestFromWire),
    requestsBefore: uint64(wire.requestsBefore, "Retire.requestsBefore"),
    ...(held.length === 0 ? null : { held }),
    ...(kept.length === 0 ? null : { kept }),
  };
}

function keptFromWire(wire: raftwork.KeptRun.$Properties): KeptRun {
  return {
    workflowId: name(wire.workflowId, "KeptRun.workflowId"),
    runNumber: uint64(wire.runNumber, "KeptRun.runNumber"),
    runId: id(wire.runId, "KeptRun.runId"),
    retentionMs: uint64(wire.retentionMs, "KeptRun.retentionMs"),
  };
}

function heldFromWire(wire: raftwork.HeldRequests.$Properties): HeldRequests {
  return {
    workflowId: name(wire.workflowId, "HeldRequests.workflowId"),
    runNumber: uint64(wire.runNumber, "HeldRequests.runNumber"),
    runId: id(wire.runId, "HeldRequests.runId"),
    requestIds: (wire.requestIds ?? []).map((one) => id(one, "HeldRequests.requestIds")),
  };
}

function runFromWire(wire: raftwork.RetiredRun.$Properties): RetiredRun {
  const fromSeq = uint64(wire.fromSeq, "RetiredRun.fromSeq");
  const throughSeq = uint64(wire.throughSeq, "RetiredRun.throughSeq");
  if (throughSeq < fromSeq) {
    malformed("RetiredRun.throughSeq", `at least ${fromSeq}`, `${throughSeq}`);
  }
  return {
    workflowId: name(wire.workflowId, "RetiredRun.workflowId"),
    runNumber: uint64(wire.runNumber, "RetiredRun.runNumber"),
    runId: id(wire.runId, "RetiredRun.runId"),
    fromSeq,
    throughSeq,
  };
}

function requestFromWire(wire: raftwork.RetiredRequest.$Properties): RetiredRequest {
  return {
    workflowId: name(wire.workflowId, "RetiredRequest.workflowId"),
    requestId: id(wire.requestId, "RetiredRequest.requestId"),
  };
}

function atMost<T>(limit: number, items: readonly T[] | null | undefined, field: string): T[] {
  const list = items ?? [];
  if (list.length > limit) malformed(field, `at most ${limit}`, `${list.length}`);
  return [...list];
}

/** Encodings of the group commands, by type. */
export const GROUP_FORMS: FormsOf<Retire | RunDelete | RunDismiss | RunUnhandled | MemberChange> = {
  RunDelete: tableForm(42, "RunDelete", {
    ...ENDED_RUN_FIELDS,
    held: (wire, field) =>
      atMost(RETIRE_REQUESTS_MAX, wire as unknown[], field).map((one) => id(one, field)),
    holdsMore: optional(flag),
    isLast: optional(flag),
    onlyMarks: optional(flag),
    unmarks: optional(flag),
    isDecided: optional(flag),
    dropsHandler: optional(flag),
  }),
  RunDismiss: tableForm(43, "RunDismiss", {
    ...ENDED_RUN_FIELDS,
    reason: text,
    onlyHandler: optional(flag),
  }),
  RunUnhandled: tableForm(44, "RunUnhandled", {
    workflowId: name,
    runNumber: uint64,
    runId: id,
    unhandled: ranges,
    unknown: optional(ranges),
  }),
  Retire: commandForm(23, "retire", {
    message: raftwork.Retire,
    toWire: ({ runs, requests, requestsBefore, held = [], kept = [] }: Retire) => ({
      kept: [...kept],
      runs: [...runs],
      requests: [...requests],
      requestsBefore,
      held: held.map(({ requestIds, ...run }) => ({ ...run, requestIds: [...requestIds] })),
    }),
    fromWire: retireFromWire,
  }),
  MemberJoin: tableForm(24, "MemberJoin", {
    address: addressFromWire,
    nodeId: name,
    incarnation: uint64,
    replicaId: uint64,
    commandLevel: commandLevelFromWire,
    labels: LABELS,
    votersMax: optional(uint32),
    founders: optional(list(name)),
  }),
  MemberLeave: tableForm(25, "MemberLeave", { nodeId: name, replicaId: uint64 }),
  MemberPublish: tableForm(26, "MemberPublish", {
    nodeId: name,
    incarnation: uint64,
    workflows: PUBLISHED_WORKFLOWS,
    handsOver: optional(flag),
  }),
};
