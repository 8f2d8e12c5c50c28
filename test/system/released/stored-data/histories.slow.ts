/**
 * Goal: a history that a release wrote replays as it did under that release: the same calls in the
 * same order, with the same results and the same end. Method: the histories of generated programs
 * are replayed, whole and cut off, and compared with what the release's own build saw
 * (histories/record.mjs).
 */
import { describe, expect, test } from "vitest";
import { IS_FULL, range } from "../../../support/suite.ts";
import { programsOf, RECORDINGS, replayed, withoutCuts } from "../histories/corpus.ts";

/** Programs per test. */
const BATCH = 50;
/** Outside the full suite, the histories of one program in so many are also cut off. */
const CUT_EVERY = IS_FULL ? 1 : 25;
/**
 * The recordings of which only the full suite replays every program. Replay rules 6 treat these
 * programs as rules 5 do, so the recordings of 208ca5eb take the same paths.
 */
const SAMPLED = new Set(range(7, 0).map((at) => `856890fd-${at * 1000 + 1}`));
/** Outside the full suite, one program in so many of those is replayed. */
const SAMPLE_EVERY = IS_FULL ? 1 : 5;

describe.each(RECORDINGS)("%s", (recording) => {
  const every = SAMPLED.has(recording) ? SAMPLE_EVERY : 1;
  const programs = programsOf(recording).filter(({ seed }) => seed % every === 0);
  const batches = range(Math.ceil(programs.length / BATCH), 0).map((at) => ({
    first: at * BATCH + 1,
    last: (at + 1) * BATCH,
  }));

  test.each(batches)("programs $first to $last replay unchanged", async ({ first, last }) => {
    for (const program of programs.slice(first - 1, last)) {
      const text = JSON.stringify(program.root);
      for (const [at, recorded] of program.runs.entries()) {
        const run = program.seed % CUT_EVERY === 0 ? recorded : withoutCuts(recorded);
        const which = `program ${program.seed}, run ${at} (${run.workflowName}): ${text}`;
        expect(await replayed(program, run), which).toEqual(run.seen);
      }
    }
  });
});
