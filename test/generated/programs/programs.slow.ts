// Goal: features stay right when they meet. Method: generated programs run on virtual time, and an
// oracle judges the ledger of their effects. `npm run sim:programs -- --seed N` shrinks a failing
// one. `.ci/run --full programs` tries new seeds.
import { expect, test } from "vitest";
import { range, some } from "../../support/suite.ts";
import { programOf, runAndJudge, violationsOf } from "./check.ts";
import type { Violation } from "./ledger.ts";
import { type Escape, escapesOf, FIXED_PROGRAMS, Tally } from "./tally.ts";

interface Outcome {
  readonly violations: readonly Violation[];
  readonly escapes: readonly Escape[];
}

const ON_ONE_NODE = range(FIXED_PROGRAMS);
const ON_THREE = some(range(36, 1001), 4);

const outcomes = new Map<number, Promise<Outcome>>();

/** Runs the program on one node, unless another test has. So each test also passes alone. */
function outcomeOf(seed: number): Promise<Outcome> {
  const outcome =
    outcomes.get(seed) ??
    runAndJudge(programOf(seed), 1).then(([ledger, verdict]) => ({
      violations: verdict.violations,
      escapes: escapesOf(ledger, verdict),
    }));
  outcomes.set(seed, outcome);
  return outcome;
}

test.each(ON_ONE_NODE)(
  "a generated program keeps the rules (--seed %d --nodes 1)",
  async (seed) => {
    expect((await outcomeOf(seed)).violations).toEqual([]);
  },
);

test.each(ON_THREE)("a generated program keeps the rules (--seed %d --nodes 3)", async (seed) => {
  expect(await violationsOf(programOf(seed), 3)).toEqual([]);
});

test.each(range(24))(
  "a program whose steps park keeps the rules (--park --seed %d)",
  async (seed) => {
    expect(await violationsOf(programOf(seed, true), 1)).toEqual([]);
  },
);

for (const [seed, name] of [
  [4033, "a shielded step that says repeat may run again if it was called after a cancellation"],
  [900_371, "a fork that says repeat may repeat a branch that went on after its sibling failed"],
  [902_053, "a fork whose calls have shifted stays blocked at its extra round"],
  [1721, "a fork that is terminated as it reaches a mismatch counts as blocked"],
  [930_264, "a fork handles an update once if it was cancelled before its step started"],
  [970_295, "a fork need not take a vote that arrives after the kept timeout of its wait"],
  [970_682, "a blocked fork that an operator terminates starts its onFailure"],
  [712_209, "an update that a cancelled fork has failed is dropped by the next fork"],
  [712_212, "a fork that times out need not list an update that a cancelled fork has failed"],
  [713_026, "the effect of a third fork does not count for the attempts that threw before it"],
  [712_876, "the fork of a blocked fork is blocked at the same call"],
  [752_232, "a sender gets its answer after three crashes in a row"],
  [783_550, "a fork continues as new, and owes the compensation of a saga that lost a race"],
  [790_262, "a run continues as new, and owes the compensation of a saga that lost a race"],
  [791_221, "a fork is blocked in a saga that has the name of the catch after it"],
  [791_357, "a fork is blocked in a scope that has the name of the finally after it"],
  [793_351, "a fork that cannot resume a child, because its source dropped it, is refused"],
  [794_492, "a fork warns of a kept step that it does not undo, even in a saga named undo"],
  [802_361, "the fork of a blocked fork owes the compensation that neither has retried"],
  [870_019, "a step that says repeat runs again if a fork has thrown after only kept results"],
  [871_673, "a fork repeats error handling that had no answer with its old key"],
  [872_509, "a fork repeats the compensation that failed just before its source was terminated"],
  [1_101_604, "a step that says repeat runs again if a fork has copied it and then thrown"],
  [1_204_728, "a fork drops a cancelled update whose sender saw only the end of the run"],
  [1_207_859, "a debounced run that has started takes no input, even before its step"],
  [1_217_276, "an update finds no handler in a run that is cancelled before it registers one"],
  [2_701_100_857, "a parent terminates its child if a cancel and a sibling overtake its failure"],
] as const) {
  test(`${name} (--seed ${seed})`, async () => {
    expect((await outcomeOf(seed)).violations).toEqual([]);
  });
}

test("a new leader need not count a queued step that started just before a crash", async () => {
  expect(await violationsOf(programOf(730_136, true), 3)).toEqual([]);
});

test("an abandoned step frees its slot before the abort has reached its node", async () => {
  expect(await violationsOf(programOf(1_500_035, true), 3)).toEqual([]);
});

test("a query sees a signal that waits behind the validation of an early update", async () => {
  const actions = [
    { type: "update", overlaps: true },
    { type: "update", withStart: true },
    { type: "terminate" },
    { type: "signal", queries: true },
  ] as const;
  const entity = { type: "entity", diskMs: 8, hasValidator: true, actions } as const;
  expect(await violationsOf(entity, 1)).toEqual([]);
});

test("a fork that is terminated after a failed compensation leaves the report to its own fork", async () => {
  const body = [
    { type: "step", undo: "addCompensation", undoFails: "always" },
    { type: "step", fails: "untilFork" },
  ] as const;
  const saga = { type: "saga", body } as const;
  const root = { type: "workflow", body: [saga], onDeposit: [], onWithdraw: [] } as const;
  const actions = [
    { type: "fork" },
    { type: "terminate", afterCalls: 1 },
    { type: "fork" },
  ] as const;
  expect(await violationsOf({ type: "program", root, actions, hasOwnNames: true }, 1)).toEqual([]);
});

test("a child starts over after a fork that chose to restart it, even if that fork was cancelled", async () => {
  const child = { type: "child", body: [{ type: "step", atMostOnce: true }] } as const;
  const root = { type: "workflow", body: [{ type: "step" }, child], onDeposit: [] } as const;
  const actions = [
    { type: "crash", afterCalls: 3 },
    { type: "fork" },
    { type: "cancel" },
    { type: "fork", resumesChildren: true },
  ] as const;
  expect(await violationsOf({ type: "program", root, actions }, 1)).toEqual([]);
});

test("a parent that has already failed terminates its child, although a cancel overtakes its end", async () => {
  const saga = {
    type: "saga",
    body: [{ type: "step", undo: "compensate" }, { type: "step" }],
  } as const;
  const body = [
    { type: "step", fails: "untilFork" },
    { type: "child", body: [saga] },
  ] as const;
  const root = { type: "workflow", body: [{ type: "all", body }] } as const;
  const actions = [{ type: "yes", afterCalls: 2 }, { type: "cancel" }] as const;
  expect(await violationsOf({ type: "program", root, actions }, 1)).toEqual([]);
});

test("a graph that has run all its nodes owes nothing if a cancel and a termination overtake its end", async () => {
  const next = [
    { type: "node", undo: "compensate" },
    { type: "flow", body: [{ type: "step" }] },
  ] as const;
  const child = { type: "child", body: [{ type: "assign" }] } as const;
  const body = [{ type: "graph", next }, { type: "throw" }, child] as const;
  const onDeposit = [{ type: "step" }] as const;
  const root = { type: "workflow", body: [{ type: "all", body }], onDeposit } as const;
  const actions = [{ type: "deposit" }, { type: "cancel", afterCalls: 5 }] as const;
  expect(await violationsOf({ type: "program", root, actions }, 1)).toEqual([]);
});

test("a graph that continues as new during its undo reports a failed compensation", async () => {
  const next = [
    { type: "node", undo: "compensate" },
    { type: "node", undo: "addCompensation", undoFails: "once" },
    { type: "node", answersLate: "untilFork", timeoutMs: 250 },
  ] as const;
  const root = { type: "graph", long: true, next } as const;
  expect(await violationsOf({ type: "program", root, actions: [] }, 1)).toEqual([]);
});

test("few programs need an exemption, or have a fork that is refused or blocked", async () => {
  const tally = new Tally();
  for (const seed of ON_ONE_NODE) tally.add(seed, (await outcomeOf(seed)).escapes);
  expect(tally.excesses("fixed")).toEqual([]);
});
