/**
 * Goal: the recorded histories notice a replay rule that is changed. Method: each rule is switched
 * off for the version that introduced it, and on for the version before; some history of that
 * version must then replay differently.
 */
import { isDeepStrictEqual } from "node:util";
import { expect, test, vi } from "vitest";
import { type ReplayRules, rulesOf } from "../../../../src/model/base/replay-rules.ts";
import { programsOf, RECORDINGS, type RecordedProgram, replayed } from "../histories/corpus.ts";

const changed = vi.hoisted(() => ({ rules: {} }));

vi.mock("../../../../src/model/base/replay-rules.ts", async (importOriginal) => {
  const original = await importOriginal<{ rulesOf: typeof rulesOf }>();
  return {
    ...original,
    rulesOf: (version?: number) => ({ ...original.rulesOf(version), ...changed.rules }),
  };
});

/** By version of the rules. */
const COMMITS = ["2742880", "eb20337d", "19fd193e", "89263839", "8cdeda75", "208ca5eb", "856890fd"];

/**
 * The rules that act in the replay of a workflow or a graph; docs/internals/releases.md lists the
 * others. Each has the seed of a program that notices it in the version before its own, and in its
 * own. The search starts there. Null: no history of that version can notice it.
 */
const SEEDS: Partial<Record<keyof ReplayRules, readonly [number | null, number | null]>> = {
  tracksListeners: [296, 952],
  encodesResultLast: [263, 1069],
  timeoutHasNoCause: [300, 1090],
  ordersEarlyMessages: [296, 1093],
  readsOwnAssignments: [1095, 1095],
  freesFailedVariable: [1089, 1089],
  waitsForCleanUp: [1099, 1099],
  cutsOffCancelledScopes: [1096, 1096],
  answersMarkersFirst: [1081, 1098],
  tracksAllRaces: [1084, 1091],
  mergesGraphState: [1067, 1067],
  gatesGraphNodes: [3012, 3012],
  // 19fd193e cannot put an update into the start of a run.
  refusesUnknownUpdates: [null, 2044],
  drainsEndedScopes: [2016, 2016],
  undoesLargeGraphs: [2109, 2109],
  reachesLastHandlers: [2005, 2005],
  keepsEarlierShields: [2018, 2018],
  acceptsLongDurations: [2029, 2029],
  keepsRetriedKeys: [2025, 2025],
  defersPausedRetries: [2019, 2019],
  undoesSagasOnContinue: [4070, 4070],
  recordsSizeRefusals: [4001, 4001],
  keepsRetriedWork: [4066, 4066],
  // The history of a fork that this rule has blocked does not replay.
  checksMovedCalls: [4016, null],
  // A history of 8cdeda75 does not mark the signals that its run has inherited.
  reportsAllLosses: [null, 6026],
  dropsFailedUpdates: [6025, 6025],
  sharesVariableReads: [6001, 6001],
  bindsMethods: [6034, 6034],
  countsOwnExecutions: [7001, 7001],
  cancelsThroughDisposal: [7018, 7018],
};

const PROGRAMS = COMMITS.map((commit) =>
  RECORDINGS.filter((name) => name.startsWith(commit)).flatMap(programsOf),
);

const CHANGES = Object.entries(SEEDS).flatMap(([rule, seeds]) => {
  const since = COMMITS.findIndex((_, version) => rulesOf(version)[rule as keyof ReplayRules]);
  return seeds.flatMap((seed, at) =>
    seed === null ? [] : [{ rule, seed, version: since - 1 + at, isOn: at === 0 }],
  );
});

async function differs(program: RecordedProgram): Promise<boolean> {
  for (const run of program.runs) {
    if (!isDeepStrictEqual(await replayed(program, run), run.seen)) return true;
  }
  return false;
}

/**
 * Returns the first program that replays differently, trying that of `seed` and then the rare
 * situations first.
 */
async function firstDifferent(version: number, seed: number): Promise<RecordedProgram> {
  const all = PROGRAMS[version] ?? [];
  for (const program of [...all.filter((one) => one.seed === seed), ...all.toReversed()]) {
    if (await differs(program)) return program;
  }
  throw new Error("every history replays as it was recorded");
}

test.each(CHANGES)(
  "a history of rules $version replays differently if $rule is $isOn",
  async ({ rule, seed, version, isOn }) => {
    changed.rules = { [rule]: isOn };
    const program = await firstDifferent(version, seed);
    changed.rules = {};
    expect(await differs(program), `program ${program.seed} with its own rules`).toBe(false);
  },
);
