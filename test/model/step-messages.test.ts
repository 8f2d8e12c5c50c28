// Goal: step messages between leaders and workers are decoded as they were sent, or rejected.
// Method: a round trip of each kind, whole and truncated.
import { describe, expect, test } from "vitest";
import { MalformedBytesError } from "../../src/errors/index.ts";
import {
  decodeAssignmentsAnswer,
  decodeStepAssignments,
  decodeStepReports,
  encodeAssignmentsAnswer,
  encodeStepAssignments,
  encodeStepReports,
  type ReportedEnd,
} from "../../src/model/commands/step-messages.ts";
import { failureOf } from "../../src/model/failures/failure.ts";

const runId = new Uint8Array(16).fill(7);
const name = { workflowId: "w", runId, key: "step:one#0", attempt: 2, offer: 9 };
const failure = failureOf(new RangeError("no"));
const payload = new Uint8Array([1, 2, 3]);

const ends: ReportedEnd[] = [
  { type: "outcome", outcome: { type: "value", payload } },
  { type: "notBegun", why: "late" },
  { type: "notBegun", why: "over" },
  { type: "gone", why: "givenBack" },
  { type: "heartbeat", details: payload },
  { type: "lasts" },
];

describe("step messages", () => {
  test("assignments survive the round trip", () => {
    const sent = {
      group: 1,
      term: 3,
      leaderId: 1,
      replicaId: 2,
      appliedIndex: 40,
      quote: payload,
      contactLeftMs: 90,
      steps: [
        { ...name, elapsedMs: 5, lastHeartbeat: null, isPlaced: false },
        { ...name, key: "step:two#0", elapsedMs: 0, lastHeartbeat: payload, isPlaced: true },
      ],
    };
    expect(decodeStepAssignments(encodeStepAssignments(sent))).toEqual(sent);
  });

  test.each([null, 4])("a response with a bound of %s survives the round trip", (concurrency) => {
    const sent = {
      quote: payload,
      life: runId,
      labels: ["gpu"],
      concurrency,
      isDraining: true,
      payloadBytesMax: 1024,
    };
    expect(decodeAssignmentsAnswer(encodeAssignmentsAnswer(sent))).toEqual(sent);
  });

  test.each(ends)("a report survives the round trip: %o", (what) => {
    const sent = { group: 1, replicaId: 2, reports: [{ ...name, term: 3, what, tookMs: 12 }] };
    expect(decodeStepReports(encodeStepReports(sent))).toEqual(sent);
  });

  test("a failure and a retry keep the error", () => {
    const retry: ReportedEnd = { type: "retry", failure, delayMs: 20, lastHeartbeat: payload };
    const failed: ReportedEnd = { type: "outcome", outcome: { type: "failure", failure } };
    const reports = [retry, failed].map((what) => ({ ...name, term: 3, what, tookMs: 1 }));
    const [first, second] = decodeStepReports(
      encodeStepReports({ group: 1, replicaId: 2, reports }),
    ).reports;
    expect(first?.what).toMatchObject({ type: "retry", delayMs: 20, failure: { message: "no" } });
    expect(second?.what).toMatchObject({ outcome: { failure: { name: "RangeError" } } });
  });

  test("malformed messages are refused", () => {
    const reports = [{ ...name, attempt: 0, term: 3, what: ends[0] as ReportedEnd, tookMs: 1 }];
    const wrong = encodeStepReports({ group: 1, replicaId: 2, reports });
    const decoders = [decodeStepAssignments, decodeAssignmentsAnswer, decodeStepReports];
    for (const decode of decoders)
      expect(() => decode(new Uint8Array([255]))).toThrow(MalformedBytesError);
    expect(() => decodeStepReports(wrong)).toThrow("attempt");
  });
});
