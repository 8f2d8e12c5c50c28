/**
 * Planted bugs in parked steps and in the verdict on messages. Each names the test that catches it.
 */
import { type Mutant, mutant } from "./mutant.ts";

const PARKING = "src/engine/leader/steps/step-parking.ts";
const VERDICTS = "src/engine/calls/messages/message-verdicts.ts";
const parked = (name: string) => ({ file: "test/system/scenarios/steps/parked-steps", name });
const decided = (name: string) => ({
  file: "test/system/scenarios/messages/unhandled-verdicts",
  name,
});
const unused = (name: string) => ({ file: "test/system/scenarios/messages/unused-signals", name });
const cut = (name: string) => ({ file: "test/system/scenarios/sagas/cut-sagas", name });
const unstorable = (name: string) => ({
  file: "test/system/scenarios/values/unstorable-results",
  name,
});
const PASSED_BY = parked("park: not a step with $name");

export const REPAIR_MUTANTS: readonly Mutant[] = [
  mutant("cut sagas: a full history is no cut", "the next run of the id hides a charge", {
    file: "src/machine/runs/run-end.ts",
    original: '"timedOut" || isFull;',
    replacement: '"timedOut";',
    test: cut("a saga that fills its history is listed, and not undone"),
  }),
  mutant("cut sagas: a charge starts before the row", "a parent fails, and the charge is lost", {
    file: PARKING,
    original: " || missingSagaKey(task, work) !== undefined;",
    replacement: ";",
    test: cut("a charge that starts as its parent fails is reported ($undo)"),
  }),
  mutant("cut sagas: a fork forgets a running step", "a cancelled fork keeps the charge", {
    file: "src/engine/leader/steps/step-start.ts",
    original: "known === undefined || isListed",
    replacement: "isListed",
    test: {
      file: "test/system/scenarios/sagas/undoing-cut-sagas",
      name: "is refunded by a fork that starts cancelled",
    },
  }),
  mutant("cut sagas: a refused result is not listed", "a charge is neither refunded nor reported", {
    file: PARKING,
    original: "isRefusedResult(work, failure)) return true;",
    replacement: "isRefusedResult(work, failure)) return undefined;",
    test: cut("a charge whose result cannot be stored is listed ($code)"),
  }),
  mutant("parking: shouldRetry not asked", "a declined card waits for an operator", {
    file: "src/model/failures/retry-policy.ts",
    original: ' && policy.whenExhausted !== "park";',
    replacement: ";",
    test: PASSED_BY,
  }),
  mutant("parking: a compensation parks", "one failed refund holds up the others", {
    file: PARKING,
    original: "if (undoes !== undefined || settings",
    replacement: "if (undoes !== undefined) return true;\n  if (settings",
    test: parked("park: a compensation gets an operator's value, and does not park itself"),
  }),
  mutant("parking: an atMostOnce step parks", "a retry sends a parcel again", {
    file: PARKING,
    original: " || settings.isAtMostOnce)",
    replacement: ")",
    test: unstorable("an atMostOnce step that is rolled back fails, because it may not be retried"),
  }),
  mutant("parking: a handler parks by default", "one bad message stops an entity", {
    file: PARKING,
    original: "!hasOwnExhaustion && handlersAround(operation.scope) > 0",
    replacement: "handlersAround(operation.scope) < 0",
    test: parked("park: a step in a handler only by its own option"),
  }),
  mutant("parking: a failed saga waits", "the refunds wait for a parked mail", {
    file: PARKING,
    original: "if (saga.isLeft) return true;",
    replacement: "if (saga.isLeft) return false;",
    test: parked("park: the refunds of a failed saga wait for no parked step (shielded: $shield)"),
  }),
  mutant("parking: nothing seems to wait", "a parked run stops its queue unnoticed", {
    file: "src/engine/calls/reads/run-reader.ts",
    original: "(machine.queues.get(queue)?.waiting ?? 0)",
    replacement: "0",
    test: parked("park: it frees its slot in a step queue, and its run keeps that in a run queue"),
  }),
  mutant("parking: forgotten at the end", "a run returns without its charge, and looks fine", {
    file: "src/machine/runs/run-end.ts",
    original: "if (isParked ?? isInDoubt) (parked ??= []).push(operation.key);",
    replacement: "if (isParked ?? isInDoubt) continue;",
    test: parked("park: a run that ends with a parked step needs attention ($end)"),
  }),
  mutant("parking: a saga is forgotten", "a charge stands in a run that has timed out", {
    file: "src/machine/runs/run-end.ts",
    original: 'status === "terminated" || status === "timedOut"',
    replacement: 'status === "terminated"',
    test: {
      file: "test/system/scenarios/sagas/parked-sagas",
      name: "a run that ends inside a saga needs attention ($end)",
    },
  }),
  mutant("parking: forgotten at a timeout", "a charge that may stand is cancelled in silence", {
    file: "src/machine/operations/parked.ts",
    original: "?.isInDoubt) !== true) return;",
    replacement: ") !== null) return;",
    test: parked(
      "park: a timeout cancels it, and is reported if it may have taken effect (saga: $inSaga)",
    ),
  }),
  mutant("parking: a value is not decoded", "an operator's value blocks the run for ever", {
    file: "src/engine/calls/step-calls.ts",
    original: 'decodePayload(request.payload, "completeStep: value");',
    replacement: "",
    test: {
      file: "test/server/repairs/parked-steps",
      name: "a value of a type that the node lacks is refused, and the step stays parked",
    },
  }),
  mutant("verdict: withheld work counts as handled", "a deposit just before a cancel is lost", {
    file: "src/engine/execution/messages/taken-messages.ts",
    original: "if (!call.hasStarted && isStopped && this.#isEnding) return;",
    replacement: "void isStopped;",
    test: decided("a signal to an idle run just before %s is delivered again (clean-up: %s)"),
  }),
  mutant("verdict: the clean-up does not count", "a saved deposit is delivered again", {
    file: "src/engine/execution/messages/taken-messages.ts",
    original: '"cancelled" ? work : readAt;',
    replacement: '"cancelled" ? work : Math.min(work, readAt);',
    test: decided("a signal that the clean-up may have saved keeps its id"),
  }),
  mutant(
    "verdict: an assignment counts as work",
    "a cancel loses a payment, and drops its repeat",
    {
      file: "src/engine/execution/messages/taken-messages.ts",
      original: "if (!WORK_KINDS[operation.work.type].hasEffect) return;",
      replacement: "if (WORK_KINDS[operation.work.type].isWaiting) return;",
      test: unused("a signal is delivered again if its run is cancelled after an assignment"),
    },
  ),
  mutant("verdict: a late signal counts as used", "a page is never indexed, and nothing says so", {
    file: "src/engine/execution/messages/unused-signals.ts",
    original: "...lost,",
    replacement: "...lost.slice(0, 0),",
    test: unused("a signal with start needs attention if the function %s"),
  }),
  mutant("verdict: left to a later replay", "new code ships an order again", {
    file: VERDICTS,
    original: 'if (!run.is("hasMessages") && !mayHave) return;',
    replacement: "if (mayHave) return;",
    test: decided("a signal whose %s step had started is not delivered again after a deployment"),
  }),
  mutant(
    "verdict: forgotten by a restart",
    "runs time out with signals, and none needs attention",
    {
      file: "src/engine/group.ts",
      original: "this.#verdicts.leads();",
      replacement: "",
      test: decided("a restart forgets no verdict that is due"),
    },
  ),
  mutant("sagas: left open by continueAsNew", "a charge stands without its booking", {
    file: "src/engine/execution/function-execution.ts",
    original: "(cleanUp?.openSagas?.size ?? 0) > 0;",
    replacement: "(cleanUp?.openSagas?.size ?? 0) < 0;",
    test: {
      file: "test/system/scenarios/sagas/continued-sagas",
      name: "continueAsNew undoes an open saga first (its refund fails: $refundFails)",
    },
  }),
];
