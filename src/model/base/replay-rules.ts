/**
 * Replay rules define how a history is fed to its workflow function. A run keeps the rules that it was started with, whichever version
 * executes it, because other rules could lead its function down another path.
 *
 * - 0: version 0.1.
 * - 1: a wait that lost its race consumes no signal while nothing listens to it. A result is encoded after the last handler has ended. A
 *   ScopeTimeoutError has no cause. Messages sent before handlers were registered are handled in arrival order, regardless of name. A
 *   start with the run's workflow id finds it, whatever its workflow version.
 * - 2: a variable shows an assignment at once. A saga, a graph and a run wait for the clean-up that they owe. A scope that is cancelled
 *   gets no more messages. An update that arrives before its handler is validated when its turn comes. A marker is answered before any
 *   further event or condition. A buffered signal goes to its wait after the turn, and not to one that has lost a race against any
 *   context call.
 *
 * The leader's decisions need no rule, because they are in the history.
 */

/** The newest rules. */
export const REPLAY_RULES = 2;

/** The command level from which members support rules 1. */
export const RULES_1_LEVEL = 2;

/** The command level from which members support REPLAY_RULES. */
export const REPLAY_RULES_LEVEL = 4;

/** Returns the rules of a new run, whatever starts it. An older member would accept newer rules, and replay them as its own. */
export function rulesAt(knownLevel: number): number {
  if (knownLevel >= REPLAY_RULES_LEVEL) return REPLAY_RULES;
  return knownLevel >= RULES_1_LEVEL ? 1 : 0;
}
