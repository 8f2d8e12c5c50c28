/** Enums that commands and records encode as numbers. The number of a value is its index in the list, and must never change. */
import type { IfClosed, IfRunning, RunFail } from "./command.ts";
import type { RunStatusName } from "./history-event.ts";
import type { RequestKind, RequestRecord } from "./run-record.ts";

/** RunStart.ifRunning. */
export const IF_RUNNING: readonly IfRunning[] = ["useExisting", "fail", "terminateExisting"];

/** RunStart.ifClosed. */
export const IF_CLOSED: readonly IfClosed[] = [
  "useExisting",
  "startNew",
  "startNewIfFailed",
  "fail",
];

/** RunFail.kind. */
export const FAIL_KINDS: readonly NonNullable<RunFail["kind"]>[] = ["failed", "cancelled"];

/** Statuses of a run. */
export const RUN_STATUSES: readonly RunStatusName[] = [
  "running",
  "completed",
  "failed",
  "cancelled",
  "terminated",
  "timedOut",
  "continuedAsNew",
];

/** Outcomes of a call. */
export const REQUEST_OUTCOMES: readonly RequestRecord["outcome"][] = [
  "started",
  "existing",
  "alreadyRunning",
  "alreadyClosed",
  "idConflict",
  "done",
  "notFound",
  "closed",
  "historyLimit",
  "repeated",
  "otherWorkflow",
  "closing",
];

/** Kinds of call. */
export const CALL_KINDS: readonly RequestKind[] = [
  "start",
  "signal",
  "cancel",
  "terminate",
  "update",
  "promise",
  "pause",
  "resume",
  "fork",
  "queue",
  "delete",
  "dismiss",
];
