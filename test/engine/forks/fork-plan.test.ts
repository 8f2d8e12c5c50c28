/**
 * Goal: the plan of a fork follows from the facts in a history. Method: a table of histories, one
 * event in each line: `OUTCOME KEY [after=SEQ] [undoes=KEY] [...]`. Event 0 is the start. A call
 * follows the event before it, unless `after` says otherwise.
 */
import { expect, test } from "vitest";
import { summarize } from "../../../src/engine/forks/fork-events.ts";
import { planFork } from "../../../src/engine/forks/fork-plan.ts";
import type { Command, Failure, RunStart } from "../../../src/model/commands/command.ts";
import { failureOf } from "../../../src/model/failures/failure.ts";
import { encodePayload } from "../../../src/model/values/payload-codec.ts";
import { withGuessedFacts } from "../../../src/stored/fork-guesses.ts";

const REF = { workflowId: "w", runId: new Uint8Array(16) };
const payload = encodePayload(null, { field: "value", limitBytes: 100 });
const START = { type: "RunStart", ...REF, input: payload } as RunStart;

function failure(code: string, message: string, cause: Failure | null = null): Failure {
  return { ...failureOf(new Error(message)), code, cause };
}

function commandOf(line: string, seq: number, hasFacts: boolean): Command {
  const [outcome, key = "", ...rest] = line.split(" ");
  const more = Object.fromEntries(rest.map((part) => part.split("=") as [string, string]));
  const after = Number(more["after"] ?? seq - 1);
  const facts = {
    after,
    follows: after,
    seenThrough: Number(more["seen"] ?? after),
    undoes: more["undoes"],
    isGate: "gate" in more,
    afterFailure: more["option"] as "keep" | "repeat" | undefined,
  };
  const ref = { ...REF, key, call: hasFacts ? facts : undefined };
  const cause = outcome === "timeout" ? failure("ERR_STEP_TIMEOUT", "slow") : null;
  const error = failure("ERR_STEP_FAILED", more["text"] ?? key, cause);
  if (outcome === "ok") return { type: "Checkpoint", ...ref, outcome: { type: "value", payload } };
  if (outcome === "end") {
    const failedBy = hasFacts && key !== "" ? key.split(",") : [];
    return { type: "RunFail", ...REF, failure: error, consumedThrough: seq - 1, failedBy };
  }
  return { type: "Checkpoint", ...ref, outcome: { type: "failure", failure: error } };
}

interface Case {
  readonly name: string;
  readonly history: readonly string[];
  readonly choices?: { readonly afterFailure?: "keep" | "repeat"; readonly from?: string };
  /** The history has no facts, as under replay rules 2. */
  readonly isOld?: true;
  /** Parts of the plan, or the reason for a refusal. */
  readonly plan: object | RegExp;
}

function planOf({ history, choices, isOld }: Case): object {
  const commands = [START, ...history.map((line, at) => commandOf(line, at + 1, !isOld))];
  const read = commands.map((command, seq) =>
    summarize({ seq, machineTime: seq, historyBytes: 0, command }),
  );
  const events = isOld ? withGuessedFacts(read, START) : read;
  const none = new Set<string>();
  const source = {
    workflowId: "w",
    events,
    copiedThrough: 0,
    repaired: none,
    answeredBefore: none,
  };
  const usual = { from: null, keepSignals: true, children: "restart", hasSameInput: true } as const;
  const plan = planFork({ ...source, status: "failed" }, { ...usual, ...choices });
  const calls = plan.checks?.calls.map(
    (one) => `${one.key} ${one.fate} ${one.follows?.key ?? "-"}`,
  );
  return { ...plan, kept: plan.kept.map(({ key }) => key), calls, pastEnds: plan.checks?.pastEnds };
}

const CAUGHT = ["ok step:a#0", "failed step:b#0", "ok step:c#0", "end step:b#0"];
const LOOP = ["failed step:check#0", "ok step:check#1", "ok step:pay#0", "end step:check#0"];
const LOOP_CALLS = [
  "$ other -",
  "step:check#0 failed $",
  "step:check#1 afterFailure step:check#0",
  "step:pay#0 afterFailure step:check#1",
];
const OWED = [
  "ok s#0/step:a#0",
  "failed s#0/step:b#0",
  "failed s#0/undo#0/step:a#0 undoes=s#0/step:a#0",
];

const CASES: readonly Case[] = [
  {
    name: "resumes at the step that failed, with a new key and nothing to check",
    history: ["ok step:a#0", "failed step:b#0", "end step:b#0"],
    plan: { place: 2, kept: [], renewed: ["step:b#0"], checks: undefined },
  },
  {
    name: "keeps the key of a step that timed out",
    history: ["timeout step:a#0", "end step:a#0"],
    plan: { place: 1, renewed: [], calls: ["$ other -", "step:a#0 unknown $"] },
  },
  {
    name: "resumes at the end if the function threw after a failure that it had handled",
    history: ["failed step:a#0", "ok step:b#0", "end"],
    plan: { place: 3, kept: [], renewed: [] },
  },
  {
    name: "takes the failure that the run names, not a later one with its text",
    history: [
      "failed step:a#0 text=down",
      "ok step:b#0",
      "failed step:a#1 text=down",
      "end step:a#0 text=down",
    ],
    plan: { place: 1, kept: ["step:b#0"] },
  },
  {
    name: "goes back to a parallel call that failed alike",
    history: [
      "failed step:a#1 text=bug",
      "ok step:a#2 after=0",
      "failed step:a#0 after=0 text=bug",
      "end step:a#0",
    ],
    plan: { place: 1, kept: ["step:a#2"], afterFailure: [] },
  },
  {
    name: "keeps a step after the failure, and names it",
    history: CAUGHT,
    plan: { place: 2, kept: ["step:c#0"], afterFailure: ["step:c#0"] },
  },
  {
    name: "repeats it with a new key if the caller says so",
    history: CAUGHT,
    choices: { afterFailure: "repeat" },
    plan: { place: 2, kept: [], afterFailure: [], renewed: ["step:c#0", "step:b#0"] },
  },
  {
    name: "lets the options of the steps win",
    history: ["failed step:a#0", "ok step:b#0 option=keep", "ok step:c#0", "end step:a#0"],
    choices: { afterFailure: "repeat" },
    plan: { kept: ["step:b#0"], afterFailure: [] },
  },
  {
    name: "repeats no step that was called beside the failure, or in another item",
    history: [
      "failed m#0/step:a#0",
      "ok step:b#0 after=0",
      "ok m#1/step:a#0 seen=0",
      "end m#0/step:a#0",
    ],
    choices: { afterFailure: "repeat" },
    plan: { kept: ["step:b#0", "m#1/step:a#0"] },
  },
  {
    name: "repeats the error handling at the end of a function that threw",
    history: ["ok step:a#0 option=repeat", "ok step:b#0", "ok step:c#0 option=repeat", "end"],
    plan: { place: 3, kept: [], renewed: ["step:c#0"] },
  },
  {
    name: "describes a loop for the checks",
    history: LOOP,
    plan: { calls: LOOP_CALLS, pastEnds: ["step:check#2", "step:pay#1"] },
  },
  {
    name: "checks where a loop ends, whatever the caller has chosen",
    history: LOOP,
    choices: { afterFailure: "keep" },
    plan: { calls: LOOP_CALLS, pastEnds: ["step:check#2", "step:pay#1"] },
  },
  {
    name: "goes back to the step that a compensation names",
    history: [
      "ok s#0/step:a#0",
      "ok s#0/step:a#1",
      "ok s#0/step:a#2",
      "failed s#0/step:b#0",
      "ok s#0/undo#0/step:a#0 undoes=s#0/step:a#1",
      "end s#0/step:b#0",
    ],
    plan: {
      place: 2,
      kept: ["s#0/step:a#2"],
      renewed: ["s#0/undo#0/", "s#0/step:a#1", "s#0/step:b#0"],
    },
  },
  {
    name: "renews the whole saga after a compensation that names nothing",
    history: [
      "ok s#0/step:a#0",
      "timeout s#0/step:b#0",
      "ok s#0/undo#0/step:c#0 undoes=+",
      "end s#0/step:b#0",
    ],
    plan: { place: 1, renewed: ["s#0/"] },
  },
  {
    name: "is refused if that compensation may have undone either of two steps",
    history: ["ok s#0/step:a#0", "ok s#0/step:b#0", "ok s#0/undo#0/step:c#0 undoes=+", "end"],
    plan: /what the compensations in s#0\/undo#0 undid/,
  },
  {
    name: "is refused if a graph has undone a node of an earlier run",
    history: ["failed step:a#0", "ok undo#0/step:b#0 undoes=^", "end step:a#0"],
    plan: /what the compensations in undo#0 undid/,
  },
  {
    name: "gives names no meaning, and drops the verdict of a gate",
    history: [
      "failed step:a#0",
      "ok undo#0/step:b#0 after=0",
      "ok canStart#0/step:b#0 after=0",
      "ok canStart#1/step:b#0 after=0 gate",
      "end step:a#0",
    ],
    plan: { place: 1, kept: ["undo#0/step:b#0", "canStart#0/step:b#0"] },
  },
  {
    name: "finishes a clean-up that failed",
    history: [...OWED, "end s#0/step:b#0,s#0/undo#0/step:a#0"],
    plan: { place: 3, renewed: ["s#0/undo#0/step:a#0"] },
  },
  {
    name: "leaves a compensation after which the run went on",
    history: [...OWED, "ok step:c#0", "end"],
    plan: { place: 5, renewed: [] },
  },
  {
    name: "retries it from its key, and keeps what came after it",
    history: [...OWED, "ok step:c#0", "end"],
    choices: { from: "s#0/undo#0/step:a#0" },
    plan: { place: 3, kept: ["step:c#0"], renewed: ["s#0/undo#0/step:a#0"] },
  },
  {
    name: "keeps nothing after any other from",
    history: CAUGHT,
    choices: { from: "step:a" },
    plan: { place: 1, kept: [], checks: undefined },
  },
  {
    name: "guesses a loop in an old history",
    history: LOOP,
    isOld: true,
    plan: { calls: LOOP_CALLS },
  },
  {
    name: "guesses compensations in an old history from their names",
    history: [
      "ok s#0/step:a#0",
      "ok s#0/step:c#0",
      "failed s#0/step:b#0",
      "ok s#0/undo#0/step:a#0",
      "end s#0/step:b#0",
    ],
    isOld: true,
    plan: { place: 1, kept: ["s#0/step:c#0"] },
  },
];

test.each(CASES)("a fork $name", (one) => {
  if (one.plan instanceof RegExp) expect(() => planOf(one)).toThrow(one.plan);
  else expect(planOf(one)).toMatchObject(one.plan);
});
