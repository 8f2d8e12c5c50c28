/**
 * Goal: the current state machine and that of a release do not diverge on the same log. Method: the
 * log that the release recorded (record.mjs) is applied entry by entry; results and changed rows
 * must be those of the release, byte for byte.
 */
import { expect, test } from "vitest";
import { RELEASES, WITH_DATABASE } from "../support/releases.ts";
import { appliedLog } from "./apply-log.ts";

/** The main log of a release has the scenarios of all earlier releases too. */
const LOGS = [
  ...RELEASES.map((commit) => ({ commit, name: "log", entriesMin: 31 })),
  ...RELEASES.map((commit) => ({ commit, name: "rules-log", entriesMin: 10 })),
  ...WITH_DATABASE.map((commit) => ({ commit, name: "database-log", entriesMin: 31 })),
];

test.each(LOGS)("the $name of $commit gives the results and rows that it gave there", (input) => {
  let entries = 0;
  for (const { index, found, expected } of appliedLog(input.commit, input.name)) {
    expect(found, `entry ${index}`).toEqual(expected);
    entries += 1;
  }
  expect(entries).toBeGreaterThanOrEqual(input.entriesMin);
});
