/** Lets a node of this version pretend to be of another release. */
import type { CommandLevels } from "../../../src/model/commands/command-levels.ts";

/** The replay rules of each command level, from level 1. */
const RULES = [0, 1, 1, 2, 3, 4, 5, 6, 7];

/**
 * Returns the levels of a node that advertises an earlier level, and starts runs with the replay
 * rules of that release. It proposes the commands of this version all the same.
 */
export function asRelease(level: number): CommandLevels {
  return { known: level, levelOf: () => 1, rulesAt: () => RULES[level - 1] ?? 0 };
}

/** Returns the levels of the last release whose runs had these replay rules. */
export function withRules(rules: number): CommandLevels {
  return asRelease(RULES.lastIndexOf(rules) + 1);
}
