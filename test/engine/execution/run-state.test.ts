/** The choice of a run's ending, for each cause and each pair of causes that compete. */
import { expect, test } from "vitest";
import {
  encodeEnding,
  type FunctionEnding,
} from "../../../src/engine/execution/context/run-ending.ts";
import {
  chooseEnding,
  type EndCauses,
  isOver,
  NO_CAUSES,
  type OtherCauses,
} from "../../../src/engine/execution/run-state.ts";
import { CancelledError, SagaFailedError } from "../../../src/errors/index.ts";
import { REPLAY_RULES, rulesOf } from "../../../src/model/base/replay-rules.ts";
import { decodePayload } from "../../../src/model/values/payload-codec.ts";

const OPTIONS = {
  workflowId: "w",
  runId: new Uint8Array(16),
  consumedThrough: 7,
  limitBytes: 1000,
  isCancelled: true,
  rules: rulesOf(REPLAY_RULES),
};

const sagaError = (sagaName: string): SagaFailedError =>
  new SagaFailedError({ sagaName, errors: [new Error("no refund")], cause: null });
const thrown = (error: Error) => ({ type: "threw", error }) as const;
const returned = (result: unknown) => ({ type: "returned", result }) as const;

const CAUSES = {
  returned: { end: returned("late") },
  encodedEarly: { encodedEnd: encodeEnding(returned("early"), OPTIONS) },
  returnedTooMuch: { end: returned("x".repeat(2000)) },
  threw: { end: thrown(new Error("function")) },
  threwSaga: { end: thrown(sagaError("caught")) },
  failedHandler: { failedHandler: encodeEnding(thrown(new Error("handler")), OPTIONS) },
  cancelledHandler: {
    cancelledHandler: encodeEnding(thrown(new CancelledError({ what: "It", reason: "" })), OPTIONS),
  },
  failedSaga: { failedSaga: sagaError("lost") },
  next: { next: { input: "state", version: 1, validates: true } },
  nextTooLarge: { next: { input: "x".repeat(2000), version: 1, validates: true } },
  abandoned: { handlers: "abandoned" },
} satisfies Record<string, Partial<EndCauses & OtherCauses>>;

type Cause = keyof typeof CAUSES;

function combined(names: readonly Cause[]): EndCauses & OtherCauses {
  const none = { ...NO_CAUSES, failedSaga: null, next: null };
  return Object.assign(none, ...names.map((name) => CAUSES[name])) as EndCauses & OtherCauses;
}

function summary(ending: FunctionEnding | null): string {
  if (ending === null) return "none";
  if (ending.type === "RunFail") return `${ending.kind}: ${ending.failure.message}`;
  return ending.type === "RunComplete"
    ? `completed: ${String(decodePayload(ending.value, "result"))}`
    : `continued: ${String(decodePayload(ending.input, "input"))}`;
}

test.each<{ causes: Cause[]; ending: RegExp; isFinal?: true }>([
  { causes: [], ending: /^none/, isFinal: true },
  { causes: ["cancelledHandler", "failedSaga", "next"], ending: /^none/, isFinal: true },
  { causes: ["returned"], ending: /^completed: late/ },
  { causes: ["returned", "encodedEarly"], ending: /^completed: early/ },
  { causes: ["returnedTooMuch"], ending: /^failed: .*result/ },
  { causes: ["threw"], ending: /^failed: function/ },
  { causes: ["returned", "cancelledHandler"], ending: /^cancelled/ },
  { causes: ["threw", "cancelledHandler"], ending: /^failed: function/ },
  { causes: ["failedHandler"], ending: /^failed: handler/, isFinal: true },
  { causes: ["failedHandler", "returned"], ending: /^failed: handler/, isFinal: true },
  { causes: ["failedHandler", "threw", "next"], ending: /^failed: handler/, isFinal: true },
  { causes: ["failedHandler", "cancelledHandler"], ending: /^failed: handler/, isFinal: true },
  { causes: ["failedSaga", "returned"], ending: /^failed: .*lost/, isFinal: true },
  { causes: ["failedSaga", "threw"], ending: /^failed: .*lost/, isFinal: true },
  { causes: ["failedSaga", "threwSaga"], ending: /^failed: .*caught/ },
  { causes: ["failedSaga", "threwSaga", "failedHandler"], ending: /lost/, isFinal: true },
  { causes: ["failedSaga", "failedHandler", "next"], ending: /^failed: .*lost/, isFinal: true },
  { causes: ["next", "threw"], ending: /^continued: state/ },
  { causes: ["next", "returned", "cancelledHandler", "failedSaga"], ending: /^continued: state/ },
  { causes: ["nextTooLarge", "threw"], ending: /^failed: .*continueAsNew/ },
])("$causes ends a run as $ending", ({ causes, ending, isFinal = false }) => {
  const all = combined(causes);
  const chosen = chooseEnding(all, all, OPTIONS);
  expect(summary(chosen)).toMatch(ending);
  expect(chosen?.allSeen === true).toBe(!isFinal);
});

test.each<{ causes: Cause[]; running: number; over: boolean }>([
  { causes: [], running: 0, over: false },
  { causes: ["cancelledHandler", "abandoned"], running: 0, over: false },
  { causes: ["returned"], running: 0, over: true },
  { causes: ["returned"], running: 1, over: false },
  { causes: ["returned", "abandoned"], running: 1, over: true },
  { causes: ["failedHandler"], running: 1, over: true },
])("$causes with $running handlers in progress is over: $over", ({ causes, running, over }) => {
  expect(isOver(combined(causes), running)).toBe(over);
});
