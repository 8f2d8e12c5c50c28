/**
 * Messages between a leader and the workers that run steps for it, and their encodings. Code that
 * runs for each step avoids spreads that add fields, which are several times as slow as
 * `Object.assign`.
 */
import { raftwork } from "../../gen/raftwork.js";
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
} from "../wire/wire.ts";
import type { Failure, Outcome, RunRef } from "./command.ts";
import { failureFromWire, failureToWire } from "./fields/failure-wire.ts";

/**
 * One attempt of one step. Each attempt number is used once: the step's function is never called
 * twice for it.
 */
export interface AttemptName extends RunRef {
  readonly key: string;
  /** From 1. */
  readonly attempt: number;
}

/** An attempt assigned to a worker. */
export interface StepAssignment extends AttemptName {
  /**
   * Counts the leader's assignments to this worker in its term. An attempt that did not start may
   * be assigned again.
   */
  readonly offer: number;
  /** Since the step was called, in ms. */
  readonly elapsedMs: number;
  /** Details of the previous heartbeat, as a payload; null if there was none. */
  readonly lastHeartbeat: Uint8Array | null;
  /**
   * The log says that the attempt runs on this worker. The worker continues it, and does not start
   * it if it is not running.
   */
  readonly isPlaced: boolean;
}

/** Steps for one worker. Without steps, the leader only requests a new lease token. */
export interface StepAssignments {
  readonly group: number;
  readonly term: number;
  /** Replica id of the leader, which receives the reports. */
  readonly leaderId: number;
  /** Replica id of the worker. */
  readonly replicaId: number;
  /** The worker must have applied the log through this index before it starts a step. */
  readonly appliedIndex: number;
  /** The newest lease token from the worker; empty if there is none. */
  readonly quote: Uint8Array;
  /** How long the leader lease lasts, counted from when the token arrived, in ms. */
  readonly contactLeftMs: number;
  readonly steps: readonly StepAssignment[];
}

/** A worker's response to assignments. */
export interface AssignmentsAnswer {
  /**
   * A lease token: the worker's clock, which only its process can read. Steps start only if they
   * come with a recent token.
   */
  readonly quote: Uint8Array;
  /** Boot id of its process. */
  readonly life: Uint8Array;
  readonly labels: readonly string[];
  /** Maximum number of concurrent attempts; null for no limit. */
  readonly concurrency: number | null;
  /** The worker is closing and accepts no new steps. */
  readonly isDraining: boolean;
  /** The worker's option. */
  readonly payloadBytesMax: number;
}

/** Why an attempt did not start. The worker that reports this will not start it later. */
export type NotStartedReason = "late" | "unable" | "full" | "draining" | "over";

/** Why the result of an attempt will never be reported. */
export type LostReason = "givenBack" | "unknown";

/** The result or progress of an attempt. */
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
  | { readonly type: "notBegun"; readonly why: NotStartedReason }
  | { readonly type: "gone"; readonly why: LostReason }
  /** Not a result: the attempt is alive. */
  | { readonly type: "heartbeat"; readonly details: Uint8Array }
  /** Not a result: the attempt has started and is long-running. */
  | { readonly type: "lasts" };

/** A worker's report on one attempt. */
export interface StepReport extends AttemptName {
  /** Term and offer number of the assignment that this reports on. */
  readonly term: number;
  readonly offer: number;
  readonly what: ReportedEnd;
  /** How long the attempt took, in ms; 0 for one that has not ended. */
  readonly tookMs: number;
}

/** A worker's reports to a leader. */
export interface StepReports {
  readonly group: number;
  /** Replica id of the worker. */
  readonly replicaId: number;
  readonly reports: readonly StepReport[];
}

/** Numbered from 1 on the wire. */
const NOT_STARTED: readonly NotStartedReason[] = ["late", "unable", "full", "draining", "over"];
const GONE: readonly LostReason[] = ["givenBack", "unknown"];

/**
 * Maximum time in which an assigned step may start, in ms: one election timeout. The leader lease
 * may be longer, but only while no connection breaks, and a leader cannot revoke an assignment.
 */
export const LEASE_MS_MAX = 120;

/** Encodes assignments. */
export function encodeStepAssignments(assignments: StepAssignments): Uint8Array {
  const steps = assignments.steps.map((step) => ({ ...step, isPlaced: step.isPlaced || null }));
  const contactLeftMs = Math.floor(assignments.contactLeftMs);
  return raftwork.StepAssignments.encode({ ...assignments, contactLeftMs, steps }).finish();
}

/** Decodes assignments. @throws {MalformedBytesError} */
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
    steps: (wire.steps ?? []).map((step) =>
      Object.assign(attemptFromWire(step, "StepAssignment"), {
        offer: uint64(step.offer, "StepAssignment.offer"),
        elapsedMs: uint64(step.elapsedMs, "StepAssignment.elapsedMs"),
        lastHeartbeat:
          someBytes(step.lastHeartbeat, "StepAssignment.lastHeartbeat")?.slice() ?? null,
        isPlaced: flag(step.isPlaced, "StepAssignment.isPlaced"),
      }),
    ),
  };
}

/** Encodes a response to assignments. */
export function encodeAssignmentsAnswer(answer: AssignmentsAnswer): Uint8Array {
  const wire = { ...answer, labels: [...answer.labels], isDraining: answer.isDraining || null };
  return raftwork.StepAssignmentsAnswer.encode(wire).finish();
}

/** Decodes a response to assignments. @throws {MalformedBytesError} */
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
    payloadBytesMax: wire.payloadBytesMax,
  };
}

/** Encodes reports. */
export function encodeStepReports({ reports, ...rest }: StepReports): Uint8Array {
  const wire = reports.map((report) => Object.assign(endToWire(report.what), report));
  return raftwork.StepReports.encode({ ...rest, reports: wire }).finish();
}

/** Decodes reports. @throws {MalformedBytesError} */
export function decodeStepReports(encoded: Uint8Array): StepReports {
  const wire = decodeWith("StepReports", () => raftwork.StepReports.decode(encoded));
  return {
    group: uint32(wire.group, "StepReports.group"),
    replicaId: uint64(wire.replicaId, "StepReports.replicaId"),
    reports: (wire.reports ?? []).map((report) =>
      Object.assign(attemptFromWire(report, "StepReport"), {
        what: endFromWire(report),
        tookMs: uint64(report.tookMs, "StepReport.tookMs"),
        term: uint64(report.term, "StepReport.term"),
        offer: uint64(report.offer, "StepReport.offer"),
      }),
    ),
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
      return { notBegun: NOT_STARTED.indexOf(end.why) + 1 };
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
  if (isPresent(value)) {
    const payload = bytes(value, "StepReport.value").slice();
    return { type: "outcome", outcome: { type: "value", payload } };
  }
  if (isPresent(failure)) {
    return { type: "outcome", outcome: { type: "failure", failure: failureFromWire(failure, 0) } };
  }
  if (isPresent(retry)) {
    if (!isPresent(retry.failure)) malformed("StepRetry.failure", "a failure", "none");
    return {
      type: "retry",
      failure: failureFromWire(retry.failure ?? {}, 0),
      delayMs: uint64(retry.delayMs, "StepRetry.delayMs"),
      lastHeartbeat: someBytes(retry.lastHeartbeat, "StepRetry.lastHeartbeat")?.slice() ?? null,
      ...(flag(retry.exhausted, "StepRetry.exhausted") ? { isExhausted: true } : null),
    };
  }
  if (isPresent(notBegun)) {
    return { type: "notBegun", why: choice(NOT_STARTED, notBegun - 1, "StepReport.notBegun") };
  }
  if (isPresent(gone)) {
    return { type: "gone", why: choice(GONE, gone - 1, "StepReport.gone") };
  }
  if (lasts === true) return { type: "lasts" };
  if (!isPresent(heartbeat))
    malformed("StepReport.what", "the attempt's status or outcome", "nothing");
  return { type: "heartbeat", details: bytes(heartbeat, "StepReport.heartbeat").slice() };
}

function isPresent<T>(value: T | null | undefined): value is T {
  return value !== null && value !== undefined;
}
