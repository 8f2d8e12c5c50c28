/** Errors of those who fork a run. */
import { RaftworkError } from "./base.ts";

/** Children that an error names. */
const NAMED_MAX = 10;

/**
 * A run cannot be forked from this place: it is still running and a child of it is open, or there
 * are more events to copy than one fork takes. Another place may do.
 */
export class ForkRefusedError extends RaftworkError {
  readonly code = "ERR_FORK_REFUSED";
  readonly retryable = false;
  readonly workflowId: string;
  /** Keys of the children that were open, such as `child:ship#0`. */
  readonly openChildren: readonly string[];

  constructor({
    workflowId,
    index,
    ...why
  }: {
    workflowId: string;
    /** Of the first event that would not be copied. */
    index: number;
  } & ({ openChildren: readonly string[] } | { events: number; eventsMax: number })) {
    const from = `a fork of ${JSON.stringify(workflowId)} from event ${index}`;
    const openChildren = "openChildren" in why ? why.openChildren : [];
    const named = openChildren.slice(0, NAMED_MAX).join(", ");
    const more =
      openChildren.length > NAMED_MAX ? ` and ${openChildren.length - NAMED_MAX} more` : "";
    super(
      "events" in why
        ? `Expected ${from} to copy at most ${why.eventsMax} events, found ${why.events}`
        : `Expected the children to have ended that were open at ${from}, found none of the ends of ${named}${more}`,
    );
    this.workflowId = workflowId;
    this.openChildren = openChildren;
  }
}
