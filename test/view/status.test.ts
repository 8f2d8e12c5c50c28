import { describe, expect, test } from "vitest";
import { eventText } from "../../src/view/events.ts";
import { lengthText } from "../../src/view/format.ts";
import { briefOf, type StatusInput, summarizeStatus } from "../../src/view/status.ts";

const run: StatusInput = {
  status: "running",
  waitingFor: "operation",
  pauseReason: null,
  startedAt: 0,
  closedAt: null,
  pendingOperations: [],
  rootCause: null,
};
const operation = { attempt: 0, nextAttemptAt: null, lastError: null };
const failing = { key: "step:book#0", kind: "step", lastError: "503", nextAttemptAt: 9000 };

function say(given: Partial<StatusInput>, now = 1000): string {
  const { mark, text } = summarizeStatus({ ...run, ...given }, now);
  return `${mark}: ${text}`;
}

function waitsFor(...operations: readonly { key: string; kind: string; nextAttemptAt?: number }[]) {
  return { pendingOperations: operations.map((one) => ({ ...operation, ...one })) };
}

describe("where a run stands", () => {
  test.each([
    ["works: Runs", {}],
    ["works: Runs charge", waitsFor({ key: "step:charge#0", kind: "step" })],
    [
      "works: Runs load, 2 at once",
      waitsFor({ key: "a#0/step:load#0", kind: "step" }, { key: "a#1/step:load#0", kind: "step" }),
    ],
    ["waits: Sleeps, 4 s left", waitsFor({ key: "sleep#0", kind: "sleep", nextAttemptAt: 5000 })],
    [
      "waits: Waits for signal go/now and 1 more, 10 d left",
      waitsFor(
        { key: "sleep#0", kind: "sleep", nextAttemptAt: 5000 },
        { key: "signal:go%2Fnow#0", kind: "signal", nextAttemptAt: 864e6 },
        { key: "$timeout", kind: "timeout", nextAttemptAt: 2000 },
      ),
    ],
    ["waits: Begins in 4 s", waitsFor({ key: "$start", kind: "start", nextAttemptAt: 5000 })],
    ["waits: Begins now", waitsFor({ key: "$start", kind: "start", nextAttemptAt: 1000 })],
    ["waits: Waits for a condition", waitsFor({ key: "condition#0", kind: "condition" })],
    ["works: Runs", waitsFor({ key: "var:status#0", kind: "var" })],
    ["works: Runs", waitsFor({ key: "attributes#0", kind: "attributes" })],
    ["works: Runs", waitsFor({ key: "patch:tax", kind: "patch" })],
    ["works: Runs", waitsFor({ key: "send:go#0", kind: "send" })],
    ["works: Runs", waitsFor({ key: "update:add#0", kind: "update" })],
    [
      "waits: Waits for signal go",
      waitsFor({ key: "var:status#0", kind: "var" }, { key: "signal:go#0", kind: "signal" }),
    ],
    ["waits: Paused", { waitingFor: "paused" }],
    ["waits: Paused: stocktaking", { waitingFor: "paused", pauseReason: "stocktaking" }],
    ["look: Paused", { waitingFor: "paused", rootCause: "Error: 503" }],
    ["look: Cannot go on", { waitingFor: "blocked" }],
    ["look: No node has its workflow", { waitingFor: "definition" }],
    [
      "waits: book failed once, tries again in 8 s",
      { pendingOperations: [{ ...failing, attempt: 1 }] },
    ],
    [
      "look: book failed 4 times, tries again in 8 s",
      { pendingOperations: [{ ...failing, attempt: 4 }] },
    ],
    ["done: Completed in 6.7 s", { status: "completed", closedAt: 6700 }],
    ["failed: Failed after 6.7 s", { status: "failed", closedAt: 6700 }],
    ["ended: Cancelled after 20 min", { status: "cancelled", closedAt: 12e5 }],
  ] as const)("%s", (expected, given) => {
    expect(say(given)).toBe(expected);
  });

  test("the error of a failing step stands below the sentence", () => {
    const { cause } = summarizeStatus(
      { ...run, pendingOperations: [{ ...failing, attempt: 3 }] },
      0,
    );
    expect(cause).toBe("503");
  });
});

test("a list names the error of a run that has failed or cannot go on", () => {
  const rootCause = "CardError: declined: 4242";
  const failed = summarizeStatus({ ...run, status: "failed", closedAt: 5, rootCause }, 5);
  expect(briefOf(failed)).toBe("declined: 4242");
  expect(briefOf(summarizeStatus({ ...run, waitingFor: "blocked", rootCause }, 5))).toBe(
    "declined: 4242",
  );
  expect(briefOf(summarizeStatus(run, 5))).toBe("Runs");
});

test.each([
  [0, "0"],
  [69, "69 ms"],
  [999.6, "1 s"],
  [4940, "4.9 s"],
  [9960, "10 s"],
  [63_000, "63 s"],
  [720_000, "12 min"],
  [36e5 * 31, "31 h"],
  [864e5 * 10, "10 d"],
])("%d ms are %s", (ms, expected) => {
  expect(lengthText(ms)).toBe(expected);
});

test("events are named as people read them", () => {
  const event = { index: 0, time: 0 };
  const texts = [
    { type: "RunStart", key: null },
    { type: "Checkpoint", key: "var:status#0", value: "packed" },
    { type: "Checkpoint", key: "pick#1/step:reserve#0" },
    {
      type: "Checkpoint",
      key: "step:charge#0",
      hasFailed: true as const,
      value: { error: "E: x" },
    },
    { type: "StepAttemptFailed", key: "step:book#0", value: { attempt: 2, error: "E: x" } },
    { type: "TimerFired", key: "sleep#0" },
    { type: "TimerFired", key: "$timeout" },
    { type: "Signal", key: "delivered" },
    { type: "ChildEnded", key: "child:invoice#0" },
  ].map((given) => eventText({ ...event, ...given }));
  expect(texts).toEqual([
    "Started",
    'status = "packed"',
    "reserve in pick 2 done",
    "charge failed",
    "book failed, attempt 2",
    "sleep is over",
    "The time of the run is over",
    "signal delivered",
    "Child ended invoice",
  ]);
});
