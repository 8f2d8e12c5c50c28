/**
 * Goal: the recorded histories notice a replay rule that is changed. Method: each rule is switched off for the version that introduced it,
 * and on for the version before; some history of that version must then replay differently.
 */
import { isDeepStrictEqual } from "node:util";
import { expect, test, vi } from "vitest";
import { type ReplayRules, rulesOf } from "../../src/model/base/replay-rules.ts";
import { programsOf, replayed } from "./histories/corpus.ts";

const changed = vi.hoisted(() => ({ rules: {} }));

vi.mock("../../src/model/base/replay-rules.ts", async (importOriginal) => {
  const original = await importOriginal<{ rulesOf: typeof rulesOf }>();
  return {
    ...original,
    rulesOf: (version?: number) => ({ ...original.rulesOf(version), ...changed.rules }),
  };
});

/** By version of the rules. The rare situations come first. */
const PROGRAMS = ["2742880", "eb20337d", "19fd193e"].map((commit) =>
  programsOf(commit).toReversed(),
);

/** The rules that act in the replay of a workflow or a defined graph. Not `validatesEarlyUpdates`, whose verdict is in the history. */
const RULES: readonly (keyof ReplayRules)[] = [
  "tracksListeners",
  "encodesResultLast",
  "timeoutHasNoCause",
  "ordersEarlyMessages",
  "readsOwnAssignments",
  "freesFailedVariable",
  "waitsForCleanUp",
  "cutsOffCancelledScopes",
  "answersMarkersFirst",
  "tracksAllRaces",
  "mergesGraphState",
];

const CHANGES = RULES.flatMap((rule) => {
  const since = PROGRAMS.findIndex((_, version) => rulesOf(version)[rule]);
  return [since - 1, since].map((version) => ({ rule, version, isOn: version < since }));
});

/** Returns the seed of the first program that replays differently; null if none does. */
async function firstDifferent(version: number): Promise<number | null> {
  for (const program of PROGRAMS[version] ?? []) {
    for (const run of program.runs) {
      if (!isDeepStrictEqual(await replayed(program, run), run.seen)) return program.seed;
    }
  }
  return null;
}

test.each(CHANGES)(
  "a history of rules $version replays differently if $rule is $isOn",
  async ({ rule, version, isOn }) => {
    changed.rules = { [rule]: isOn };
    expect(await firstDifferent(version)).not.toBeNull();
  },
);
