/**
 * Goal: apply.test.ts notices when a replay rule that acts in apply is deleted, or moved to another
 * version. Method: each rule is switched on for the version before its own, and off for its own.
 * Some entry that a release of that version has logged for scenario/rules.mjs must then give other
 * results or rows.
 */
import { isDeepStrictEqual } from "node:util";
import { expect, test, vi } from "vitest";
import { type ReplayRules, rulesOf } from "../../../../src/model/base/replay-rules.ts";
import { appliedLog } from "./apply-log.ts";

type Rule = keyof ReplayRules;

const switched = vi.hoisted(() => ({ rules: {} }));

vi.mock("../../../../src/model/base/replay-rules.ts", async (importOriginal) => {
  const original = await importOriginal<{ rulesOf: typeof rulesOf }>();
  return {
    ...original,
    rulesOf: (version?: number) => ({ ...original.rulesOf(version), ...switched.rules }),
  };
});

/** The releases whose runs have each version of the rules. */
const COMMITS = [
  ["2742880"],
  ["39a055e", "eb20337d"],
  ["19fd193e"],
  ["89263839"],
  ["8cdeda75"],
  ["208ca5eb"],
  ["856890fd"],
];

/** The rules that act in apply. */
const RULES: readonly Rule[] = [
  "startIgnoresVersion",
  "writesFences",
  "recordsStartedSteps",
  "guardsWaitingInput",
  "recordsChainStart",
  "refusesUnknownUpdates",
  "reportsUnhandled",
  "inheritsUpdateIds",
  "debouncesAttributes",
  "recordsDueVerdicts",
  "reportsAllLosses",
  "renewsSchedule",
  "recordsCutSagas",
  "storesNextStart",
  "freesOverdueIds",
];

const CHANGES = RULES.flatMap((rule) => {
  const since = COMMITS.findIndex((_, version) => rulesOf(version)[rule]);
  return [since - 1, since].flatMap((version) =>
    (COMMITS[version] ?? []).map((commit) => ({ rule, commit, isOn: version < since })),
  );
}).filter(
  // This rule acts on an update in the start of a run, a field that 19fd193e does not have.
  ({ rule, isOn }) => !(rule === "refusesUnknownUpdates" && isOn),
);

/** True if apply differs from the release for some entry, when these rules are forced. */
function differs(commit: string, rules: Partial<ReplayRules>): boolean {
  switched.rules = rules;
  return appliedLog(commit, "rules-log").some(
    ({ found, expected }) => !isDeepStrictEqual(found, expected),
  );
}

test("each rule but one is switched in both directions", () => {
  const directions = new Set(CHANGES.map(({ rule, isOn }) => `${rule} ${isOn}`));
  expect(directions.size).toBe(2 * RULES.length - 1);
});

test.each(CHANGES)("the log of $commit applies differently if $rule is $isOn", (change) => {
  const { rule, commit, isOn } = change;
  expect(differs(commit, {}), "with its own rules").toBe(false);
  expect(differs(commit, { [rule]: isOn })).toBe(true);
});
