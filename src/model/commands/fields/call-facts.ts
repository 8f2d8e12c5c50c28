/**
 * Call facts say where in the workflow function an operation was called. Under the rule
 * `recordsCalls` they are stored with its outcome, because a fork is planned from the history
 * alone:
 *
 * - `after` and `follows` tell parallel calls from later ones, and let a fork compare each of its
 *   calls with the source run's.
 * - `undoes`, `isGate` and `afterFailure` say which steps a fork must run again, whatever their
 *   names are.
 * - `RunFail.failedBy`, which the same rule records, decides the fork point.
 *
 * The usual facts take four or five bytes. The leader cannot omit them for a call that simply
 * follows the previous event, because it does not know which event its proposal will follow in the
 * log. For older histories, stored/fork-guesses.ts estimates the facts.
 */
import type { raftwork } from "../../../gen/raftwork.js";
import { choice, flag, text, uint32 } from "../../wire/wire.ts";

/**
 * Whether a fork keeps the result of a call that was made after the failure, or makes the call
 * again.
 */
export type AfterFailure = "keep" | "repeat";

/** `undoes` of a compensation from `addCompensation`, which does not say what it undoes. */
export const UNDOES_UNNAMED = "+";
/** `undoes` of a graph's compensation for a node of an earlier run. */
export const UNDOES_EARLIER = "^";

/**
 * The call of a step or of another run. Positions are seqs in the history of the run that made the
 * call.
 */
export interface CallFacts {
  /** The last event that the function had consumed. */
  readonly after: number;
  /**
   * The step, call or message that its branch had last passed; 0 for the start. Timers, waits and
   * assignments are looked through.
   */
  readonly follows: number;
  /**
   * No later failure can have led to the call. Less than `after` in an item of a map or a handler,
   * which catches only its own.
   */
  readonly seenThrough: number;
  /**
   * Set for a compensation: the key of the step that it undoes, or one of the `UNDOES_` constants.
   */
  readonly undoes?: string | undefined;
  /** True for the step that records a graph node's `canStart`. */
  readonly isGate?: boolean | undefined;
  /** The option of the step or its scope. */
  readonly afterFailure?: AfterFailure | undefined;
}

/** The values of `afterFailure` by their numbers on the wire. */
export const AFTER_FAILURE: readonly (AfterFailure | undefined)[] = [undefined, "keep", "repeat"];

/** Encodes the facts. Fields with their usual values take no bytes. */
export function callFactsToWire(facts: CallFacts): raftwork.CallFacts.$Properties {
  const { after, follows, seenThrough, undoes, isGate, afterFailure } = facts;
  const wire = { after, followsBack: after - follows, seenBack: after - seenThrough };
  if (undoes === undefined && isGate === undefined && afterFailure === undefined) return wire;
  return {
    ...wire,
    undoes: undoes ?? null,
    isGate: isGate ?? null,
    afterFailure: afterFailure === undefined ? null : AFTER_FAILURE.indexOf(afterFailure),
  };
}

/** Decodes the facts. @throws {MalformedBytesError} */
export function callFactsFromWire(wire: raftwork.CallFacts.$Properties): CallFacts {
  const field = "CallFacts";
  const after = uint32(wire.after, field);
  // Most calls have nothing else, and this runs for every step.
  const follows = wire.followsBack ? Math.max(after - uint32(wire.followsBack, field), 0) : after;
  const seenThrough = wire.seenBack ? Math.max(after - uint32(wire.seenBack, field), 0) : after;
  const facts = { after, follows, seenThrough };
  if (!wire.undoes && !wire.isGate && !wire.afterFailure) return facts;
  return Object.assign(
    facts,
    wire.undoes ? { undoes: text(wire.undoes, field) } : null,
    flag(wire.isGate, field) ? { isGate: true } : null,
    wire.afterFailure ? { afterFailure: choice(AFTER_FAILURE, wire.afterFailure, field) } : null,
  );
}
