/**
 * Replay rules define how a history is fed to its workflow function. A run keeps the rules that it was started with, whichever version
 * executes it, because other rules could lead its function down another path.
 *
 * - 0: version 0.1.
 * - 1: a wait that lost its race consumes no signal while nothing listens to it. A result is encoded after the last handler has ended. A
 *   ScopeTimeoutError has no cause. Messages sent before handlers were registered are handled in arrival order, regardless of name. A
 *   start with the run's workflow id finds it, whatever its workflow version.
 *
 * The leader's decisions need no rule, because they are in the history.
 */

/** The rules of new runs, once all members support them. */
export const REPLAY_RULES = 1;

/** The command level from which members support REPLAY_RULES. */
export const REPLAY_RULES_LEVEL = 2;
