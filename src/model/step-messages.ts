/** What leaders and the nodes that run steps for them tell each other, to bytes and back. */
import { raftwork } from "../gen/raftwork.js";
import type { Failure, Outcome, RunRef } from "./command.ts";
import { failureFromWire, failureToWire } from "./failure-wire.ts";
import {
  bytes,
  choice,
  decodeWith,
  flag,
  id,
  malformed,
  someBytes,
  text,
  uint32,
  uint64,
} from "./wire.ts";

/** One attempt of one step. Its number is given once: no two functions are ever called for it. */
export interface AttemptName extends RunRef {
  readonly key: string;
  /** From 1. */
  readonly attempt: number;
}

/** An attempt that a node is to carry out. */
export interface StepAssignment extends AttemptName {
  /** Counts what the leader has given away in its term: an attempt that did not begin may be given again. */
  readonly offer: number;
  /** Since the step was called, in ms. */
  readonly elapsedMs: number;
  /** Details of the last heartbeat before, as a payload; null without one. */
  readonly lastHeartbeat: Uint8Array | null;
  /** The log says that the attempt runs there: it goes on, and is not begun if it does not. */
  readonly isPlaced: boolean;
}

/** Steps for one node. Without any the leader only asks for a new quote. */
export interface StepAssignments {
  readonly group: number;
  readonly term: number;
  /** The replica that leads: it takes the reports. */
  readonly leaderId: number;
  /** Whom it asks. */
  readonly replicaId: number;
  /** The node has to have applied the log through here before it begins. */
  readonly appliedIndex: number;
  /** The newest one that the node has given; empty when there is none. */
  readonly quote: Uint8Array;
  /** How long after the quote came the leader could still count on a majority, in ms. */
  readonly contactLeftMs: number;
  readonly steps: readonly StepAssignment[];
}

/** What a node says of itself when it is given steps. */
export interface AssignmentsAnswer {
  /** Its own time, which only this process can read: steps are begun if they come with a recent one. */
  readonly quote: Uint8Array;
  /** Of its process. */
  readonly life: Uint8Array;
  readonly labels: readonly string[];
  /** Attempts that it takes at a time; null for no bound. */
  readonly concurrency: number | null;
  /** It closes and takes nothing new. */
  readonly isDraining: boolean;
}

/** Why an attempt has not begun. Nobody begins it any more where this was said. */
export type NotBegun = "late" | "unable" | "full" | "draining" | "over";

/** Why nobody will hear how an attempt ended. */
export type Gone = "givenBack" | "unknown";

/** What has become of an attempt. */
export type ReportedEnd =
  | { readonly type: "outcome"; readonly outcome: Outcome }
  | {
      readonly type: "retry";
      readonly failure: Failure;
      readonly delayMs: number;
      /** Details that the log does not have yet, as a payload. */
      readonly lastHeartbeat: Uint8Array | null;
      /** The run is to be paused before the next attempt. @defaultValue false */
      readonly isExhausted?: boolean | undefined;
    }
  | { readonly type: "notBegun"; readonly why: NotBegun }
  | { readonly type: "gone"; readonly why: Gone }
  /** No end: it is alive. */
  | { readonly type: "heartbeat"; readonly details: Uint8Array }
  /** No end: it has begun, and takes long. */
  | { readonly type: "lasts" };

/** What a node has to say of one attempt. */
export interface StepReport extends AttemptName {
  /** Of the assignment that this answers: its term and its number. */
  readonly term: number;
  readonly offer: number;
  readonly what: ReportedEnd;
  /** How long the attempt took, in ms; 0 for one that has not ended. */
  readonly tookMs: number;
}

/** What a node has to say to a leader. */
export interface StepReports {
  readonly group: number;
  /** The replica that says it. */
  readonly replicaId: number;
  readonly reports: readonly StepReport[];
}

/** On the wire they count from 1. */
const NOT_BEGUN: readonly NotBegun[] = ["late", "unable", "full", "draining", "over"];
const GONE: readonly Gone[] = ["givenBack", "unknown"];

/**
 * What is given away may begin for so long at most, in ms: an election timeout. A leader may count on its majority for longer, but only
 * as long as no connection breaks, and it cannot take back what it has said to a node.
 */
export const LEASE_MS_MAX = 120;

/** The bytes of assignments. */
export function encodeStepAssignments(assignments: StepAssignments): Uint8Array {
  const steps = assignments.steps.map(({ isPlaced, ...step }) => ({
    ...step,
    isPlaced: isPlaced || null,
  }));
  const contactLeftMs = Math.floor(assignments.contactLeftMs);
  return raftwork.StepAssignments.encode({ ...assignments, contactLeftMs, steps }).finish();
}

/** Reads assignments. @throws {MalformedBytesError} */
export function decodeStepAssignments(encoded: Uint8Array): StepAssignments {
  const wire = decodeWith("StepAssignments", () => raftwork.StepAssignments.decode(encoded));
  return {
    group: uint32(wire.group, "StepAssignments.group"),
    term: uint64(wire.term, "StepAssignments.term"),
    leaderId: uint64(wire.leaderId, "StepAssignments.leaderId"),
    replicaId: uint64(wire.replicaId, "StepAssignments.replicaId"),
    appliedIndex: uint64(wire.appliedIndex, "StepAssignments.appliedIndex"),
    quote: bytes(wire.quote, "StepAssignments.quote").slice(),
    contactLeftMs: uint32(wire.contactLeftMs, "StepAssignments.contactLeftMs"),
    steps: (wire.steps ?? []).map((step) => ({
      ...attemptFromWire(step, "StepAssignment"),
      offer: uint64(step.offer, "StepAssignment.offer"),
      elapsedMs: uint64(step.elapsedMs, "StepAssignment.elapsedMs"),
      lastHeartbeat: someBytes(step.lastHeartbeat, "StepAssignment.lastHeartbeat")?.slice() ?? null,
      isPlaced: flag(step.isPlaced, "StepAssignment.isPlaced"),
    })),
  };
}

/** The bytes of an answer to assignments. */
export function encodeAssignmentsAnswer(answer: AssignmentsAnswer): Uint8Array {
  const wire = { ...answer, labels: [...answer.labels], isDraining: answer.isDraining || null };
  return raftwork.StepAssignmentsAnswer.encode(wire).finish();
}

/** Reads an answer to assignments. @throws {MalformedBytesError} */
export function decodeAssignmentsAnswer(encoded: Uint8Array): AssignmentsAnswer {
  const name = "StepAssignmentsAnswer";
  const wire = decodeWith(name, () => raftwork.StepAssignmentsAnswer.decode(encoded));
  const { concurrency } = wire;
  return {
    quote: bytes(wire.quote, `${name}.quote`).slice(),
    life: bytes(wire.life, `${name}.life`).slice(),
    labels: (wire.labels ?? []).map((label) => text(label, `${name}.labels`)),
    concurrency:
      concurrency === null || concurrency === undefined
        ? null
        : uint32(concurrency, `${name}.concurrency`),
    isDraining: flag(wire.isDraining, `${name}.isDraining`),
  };
}

/** The bytes of reports. */
export function encodeStepReports({ reports, ...rest }: StepReports): Uint8Array {
  const wire = reports.map(({ what, ...report }) => ({ ...report, ...endToWire(what) }));
  return raftwork.StepReports.encode({ ...rest, reports: wire }).finish();
}

/** Reads reports. @throws {MalformedBytesError} */
export function decodeStepReports(encoded: Uint8Array): StepReports {
  const wire = decodeWith("StepReports", () => raftwork.StepReports.decode(encoded));
  return {
    group: uint32(wire.group, "StepReports.group"),
    replicaId: uint64(wire.replicaId, "StepReports.replicaId"),
    reports: (wire.reports ?? []).map((report) => ({
      ...attemptFromWire(report, "StepReport"),
      what: endFromWire(report),
      tookMs: uint64(report.tookMs, "StepReport.tookMs"),
      term: uint64(report.term, "StepReport.term"),
      offer: uint64(report.offer, "StepReport.offer"),
    })),
  };
}

function attemptFromWire(
  wire: {
    workflowId?: string | null | undefined;
    runId?: Uint8Array | null | undefined;
    key?: string | null | undefined;
    attempt?: number | null | undefined;
  },
  message: string,
): AttemptName {
  const workflowId = text(wire.workflowId, `${message}.workflowId`);
  const key = text(wire.key, `${message}.key`);
  const attempt = uint32(wire.attempt, `${message}.attempt`);
  if (workflowId === "") malformed(`${message}.workflowId`, "an id", '""');
  if (key === "") malformed(`${message}.key`, "an operation key", '""');
  if (attempt === 0) malformed(`${message}.attempt`, "1 or more", "0");
  return { workflowId, runId: id(wire.runId, `${message}.runId`).slice(), key, attempt };
}

function endToWire(end: ReportedEnd): raftwork.StepReport.$Properties {
  switch (end.type) {
    case "outcome":
      return end.outcome.type === "value"
        ? { value: end.outcome.payload }
        : { failure: failureToWire(end.outcome.failure) };
    case "retry": {
      const { failure, delayMs, lastHeartbeat } = end;
      const exhausted = end.isExhausted === true ? true : null;
      return { retry: { failure: failureToWire(failure), delayMs, lastHeartbeat, exhausted } };
    }
    case "notBegun":
      return { notBegun: NOT_BEGUN.indexOf(end.why) + 1 };
    case "gone":
      return { gone: GONE.indexOf(end.why) + 1 };
    case "lasts":
      return { lasts: true };
    default:
      return { heartbeat: end.details };
  }
}

function endFromWire(wire: raftwork.StepReport.$Properties): ReportedEnd {
  const { value, failure, retry, notBegun, gone, heartbeat, lasts } = wire;
  if (isThere(value)) {
    const payload = bytes(value, "StepReport.value").slice();
    return { type: "outcome", outcome: { type: "value", payload } };
  }
  if (isThere(failure)) {
    return { type: "outcome", outcome: { type: "failure", failure: failureFromWire(failure, 0) } };
  }
  if (isThere(retry)) {
    if (!isThere(retry.failure)) malformed("StepRetry.failure", "a failure", "none");
    return {
      type: "retry",
      failure: failureFromWire(retry.failure ?? {}, 0),
      delayMs: uint64(retry.delayMs, "StepRetry.delayMs"),
      lastHeartbeat: someBytes(retry.lastHeartbeat, "StepRetry.lastHeartbeat")?.slice() ?? null,
      ...(flag(retry.exhausted, "StepRetry.exhausted") ? { isExhausted: true } : null),
    };
  }
  if (isThere(notBegun)) {
    return { type: "notBegun", why: choice(NOT_BEGUN, notBegun - 1, "StepReport.notBegun") };
  }
  if (isThere(gone)) {
    return { type: "gone", why: choice(GONE, gone - 1, "StepReport.gone") };
  }
  if (lasts === true) return { type: "lasts" };
  if (!isThere(heartbeat)) malformed("StepReport.what", "what has become of it", "nothing");
  return { type: "heartbeat", details: bytes(heartbeat, "StepReport.heartbeat").slice() };
}

function isThere<T>(value: T | null | undefined): value is T {
  return value !== null && value !== undefined;
}
