/** An event of a history as `history()` and the HTTP API give it. */
import type { HistoryEvent } from "../api/description.ts";

/** What of an event is drawn and named. Over HTTP a value that there is not is missing. */
export interface ShownEvent extends Omit<HistoryEvent, "value"> {
  readonly value?: unknown;
  /** The beginning of a long value as JSON text, in place of `value`. */
  readonly preview?: { readonly text: string } | undefined;
}

/** The error of an event that has one; null for all others. */
export function errorOfEvent({ type, value, hasFailed }: ShownEvent): string | null {
  const isFailure = hasFailed === true || type === "StepAttemptFailed" || type === "RunFail";
  if (!isFailure || typeof value !== "object" || value === null || !("error" in value)) return null;
  return String(value.error);
}
