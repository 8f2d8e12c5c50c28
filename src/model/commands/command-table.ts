/**
 * The table of all commands. It has a row for each member of the union `Command`, so the compiler
 * reports one that is missing.
 *
 * The column of apply functions is in machine/apply-table.ts, under the same check. It cannot stand
 * here, because those functions encode commands and store requests, for which they read this table.
 */
import type { Command } from "./command.ts";
import type { RequestKind } from "./fields/command-choices.ts";

interface CommandRow {
  /** The command's field number in proto/command.proto. Never changes. */
  readonly number: number;
  /** The command level of the release that introduced it. Never changes. */
  readonly level: number;
  /**
   * The kind of request under which its first outcome is stored, so that a repeat has no effect.
   * Null if it stores none of its own.
   */
  readonly kind: RequestKind | null;
}

/** The row of each command. */
export const COMMANDS = {
  RunStart: { number: 1, level: 1, kind: "start" },
  Checkpoint: { number: 2, level: 1, kind: null },
  StepAttemptStarted: { number: 3, level: 1, kind: null },
  StepAttemptFailed: { number: 4, level: 1, kind: null },
  StepHeartbeat: { number: 5, level: 1, kind: null },
  TimerSet: { number: 6, level: 1, kind: null },
  TimerFired: { number: 7, level: 1, kind: null },
  TimerCancelled: { number: 8, level: 1, kind: null },
  Signal: { number: 9, level: 1, kind: "signal" },
  PromiseSettled: { number: 10, level: 2, kind: "promise" },
  Update: { number: 11, level: 2, kind: "update" },
  UpdateCompleted: { number: 12, level: 2, kind: null },
  Sent: { number: 13, level: 2, kind: null },
  ChildEnded: { number: 14, level: 2, kind: null },
  Cancel: { number: 15, level: 1, kind: "cancel" },
  Terminate: { number: 16, level: 1, kind: "terminate" },
  Pause: { number: 17, level: 2, kind: "pause" },
  Resume: { number: 18, level: 2, kind: "resume" },
  RunSuspended: { number: 19, level: 1, kind: null },
  RunComplete: { number: 20, level: 1, kind: null },
  RunFail: { number: 21, level: 1, kind: null },
  RunContinueAsNew: { number: 22, level: 2, kind: null },
  Retire: { number: 23, level: 1, kind: null },
  MemberJoin: { number: 24, level: 1, kind: null },
  MemberLeave: { number: 25, level: 1, kind: null },
  MemberPublish: { number: 26, level: 1, kind: null },
  Deliver: { number: 27, level: 2, kind: null },
  StepPlaced: { number: 28, level: 2, kind: null },
  Send: { number: 30, level: 2, kind: null },
  RunClosing: { number: 31, level: 2, kind: null },
  Admit: { number: 32, level: 2, kind: null },
  AttributesSet: { number: 33, level: 2, kind: null },
  RunFork: { number: 34, level: 2, kind: null },
  QueueSet: { number: 35, level: 2, kind: "queue" },
  StreamWrite: { number: 36, level: 2, kind: null },
  ChildAdopt: { number: 37, level: 3, kind: null },
  ClusterRelease: { number: 38, level: 3, kind: null },
  EnvironmentSet: { number: 39, level: 4, kind: null },
  RunDelete: { number: 42, level: 4, kind: "delete" },
  RunDismiss: { number: 43, level: 4, kind: "dismiss" },
  RunUnhandled: { number: 44, level: 5, kind: null },
  StepSettled: { number: 45, level: 6, kind: "step" },
  HistoryArchive: { number: 46, level: 7, kind: null },
  HistoryRecall: { number: 47, level: 7, kind: null },
} as const;
void (COMMANDS satisfies Record<Command["type"], CommandRow>);

/** The types of the commands that store a request. */
export type RequestType = {
  [Type in keyof typeof COMMANDS]: (typeof COMMANDS)[Type]["kind"] extends null ? never : Type;
}[keyof typeof COMMANDS];
