/** Commands that move the histories of ended runs to the archive and back, and their encodings. */
import { raftwork } from "../../gen/raftwork.js";
import type { RunName } from "../state/state-keys.ts";
import { list, type MessageCodec, messageCodec, optional } from "../wire/message-codec.ts";
import { bytes, name, uint32, uint64 } from "../wire/wire.ts";
import { originFromWire, originToWire, parentFromWire, type RunStart } from "./call-commands.ts";
import { type FormsOf, REF_FIELDS, tableForm } from "./command-form.ts";

/** What a run's start says about other runs. */
export type StartLinks = Pick<RunStart, "parent" | "forkedFrom">;

/** Consecutive events that are archived together. */
export interface HistoryPart {
  readonly throughSeq: number;
  readonly hash: Uint8Array;
}

/** What the state keeps of an archived history. */
export interface HistoryStub extends StartLinks {
  readonly parts: readonly HistoryPart[];
  /** How long the run waited before it started executing, in ms. @defaultValue 0 */
  readonly waitMs?: number | undefined;
  /** Number of parts that are back in the state. @defaultValue 0 */
  readonly recalledParts?: number | undefined;
}

/** An ended run whose history is in the archive. */
export interface ArchivedRun extends RunName {
  readonly runId: Uint8Array;
  readonly stub: HistoryStub;
}

/** Replaces histories with their stubs. */
export interface HistoryArchive {
  readonly type: "HistoryArchive";
  readonly runs: readonly ArchivedRun[];
}

/** Puts the next part of a history back into the state. */
export interface HistoryRecall extends RunName {
  readonly type: "HistoryRecall";
  /** The packed events. They are ignored unless they have the hash of that part. */
  readonly events: Uint8Array;
}

const PART: MessageCodec<HistoryPart> = messageCodec("HistoryPart", raftwork.HistoryPart, {
  throughSeq: uint64,
  hash: bytes,
});

/** Encoding of `RunRecord.stub`. */
export const STUB_CODEC: MessageCodec<HistoryStub> = messageCodec(
  "HistoryStub",
  raftwork.HistoryStub,
  {
    parts: list(PART),
    parent: optional(parentFromWire),
    forkedFrom: optional({ fromWire: originFromWire, toWire: originToWire }),
    waitMs: optional(uint64),
    recalledParts: optional(uint32),
  },
);

const RUN: MessageCodec<ArchivedRun> = messageCodec("ArchivedRun", raftwork.ArchivedRun, {
  ...REF_FIELDS,
  runNumber: uint64,
  stub: STUB_CODEC,
});

/** Encodings of these commands, by type. */
export const ARCHIVE_FORMS: FormsOf<HistoryArchive | HistoryRecall> = {
  HistoryArchive: tableForm("HistoryArchive", { runs: list(RUN) }),
  HistoryRecall: tableForm("HistoryRecall", {
    workflowId: name,
    runNumber: uint64,
    events: bytes,
  }),
};
