/** A history event as returned by `history()` or by the HTTP API. */
import type { HistoryEvent } from "../api/description.ts";

/** The fields of an event that views use. Over HTTP, `value` is absent if there is none. */
export interface ShownEvent extends Omit<HistoryEvent, "value"> {
  readonly value?: unknown;
  /** Start of a long value as JSON text, in place of `value`. */
  readonly preview?: { readonly text: string } | undefined;
}

/** Returns the error of a failure event; null for any other event. */
export function errorOfEvent({ type, value, hasFailed }: ShownEvent): string | null {
  const isFailure = hasFailed === true || type === "StepAttemptFailed" || type === "RunFail";
  if (!isFailure || typeof value !== "object" || value === null || !("error" in value)) return null;
  return String(value.error);
}
