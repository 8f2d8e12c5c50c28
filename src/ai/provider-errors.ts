/**
 * Decides whether a failed provider call is retried, and when. The SDK reports the provider's view in the error's `isRetryable` and
 * `responseHeaders`.
 */
import type { StepOptions } from "../api/context.ts";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { matchesError } from "../model/failure.ts";
import { RetryAfter, type RetryPolicy } from "../model/retry-policy.ts";

/** Upper bound for the retry delay that a provider requests: one day. */
const RETRY_DELAY_MS_MAX = 86_400_000;
const ATTEMPTS_DEFAULT = 10;
/** Request timeout, too many requests. */
const TRANSIENT_STATUSES: ReadonlySet<number> = new Set([408, 429]);
/** SDK errors that blame the response and not the request. */
const BAD_RESPONSE: ReadonlySet<string> = new Set([
  "AI_EmptyResponseBodyError",
  "AI_InvalidResponseDataError",
  "AI_JSONParseError",
  "AI_NoContentGeneratedError",
]);

interface ProviderError extends Error {
  readonly isRetryable?: unknown;
  readonly statusCode?: number | undefined;
  readonly responseHeaders?: Readonly<Record<string, string | undefined>> | undefined;
}

/** Returns the options of a step that calls a provider. */
export function providerStep(options: StepOptions): StepOptions {
  // An at-most-once step accepts no retry policy.
  if (options.semantics === "atMostOnce") return options;
  const { retry } = options;
  const shouldRetry = (error: Error, attempt: number): boolean =>
    isRetryableError(error) && (retry?.shouldRetry?.(error, attempt) ?? true);
  return { ...options, retry: { ...retry, shouldRetry } };
}

/** Returns the error that the step throws: a `RetryAfter` if the provider has requested a delay. */
export function providerFailure(
  error: unknown,
  { options, attempt }: { options: StepOptions; attempt: number },
): unknown {
  if (!(error instanceof Error)) return error;
  hideRequest(error);
  const delayMs = retryDelayOf(error);
  if (delayMs === null || options.semantics === "atMostOnce") return error;
  const policy: RetryPolicy = providerStep(options).retry ?? {};
  // `RetryAfter` overrides the policy's reasons to stop, so they are checked here.
  const isLast = attempt >= (policy.maximumAttempts ?? ATTEMPTS_DEFAULT);
  const isExcluded = policy.nonRetryableErrors?.some((kind) => matchesError(error, kind)) ?? false;
  if (isLast || isExcluded || policy.shouldRetry?.(error, attempt) === false) return error;
  return new RetryAfter(delayMs, { cause: error });
}

/**
 * An error without `isRetryable` is retried as in any step, unless the SDK raised it for the request: a missing key, an invalid prompt, a
 * refused URL. A download is retried after a network or server error.
 */
function isRetryableError(error: ProviderError): boolean {
  const { name, isRetryable, statusCode = 0, cause } = error;
  // Another attempt would be paid for, and fail in the same way.
  if (error instanceof PayloadTooLargeError || error instanceof InvalidArgumentError) return false;
  // The request was accepted and reading the response failed. The SDK derives `isRetryable: false` from the status alone.
  if (statusCode >= 200 && statusCode < 300) return true;
  if (typeof isRetryable === "boolean") return isRetryable;
  if (BAD_RESPONSE.has(name)) return true;
  if (name !== "AI_DownloadError") return !name.startsWith("AI_");
  return cause !== undefined || statusCode >= 500 || TRANSIENT_STATUSES.has(statusCode);
}

/** Makes the request body and the response headers non-enumerable: useful in memory, but the log must not store the conversation again. */
function hideRequest(error: Error): void {
  for (const field of ["requestBodyValues", "responseHeaders"]) {
    const found = Object.getOwnPropertyDescriptor(error, field);
    if (found?.configurable === true) {
      Object.defineProperty(error, field, { ...found, enumerable: false });
    }
  }
}

/** Returns the delay in `retry-after-ms` or `retry-after`, in ms; null if there is no valid one. */
function retryDelayOf(error: ProviderError): number | null {
  const { cause } = error;
  // A gateway error has the provider's error as its cause.
  const headers = error.responseHeaders ?? (cause as ProviderError | undefined)?.responseHeaders;
  const found = new Map(
    Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), value]),
  );
  const inMs = Number.parseFloat(found.get("retry-after-ms") ?? "");
  const after = found.get("retry-after") ?? "";
  const inSeconds = Number.parseFloat(after);
  const times = [inMs, inSeconds * 1000, Date.parse(after) - Date.now()];
  const delayMs = times.find((time) => Number.isFinite(time));
  return delayMs === undefined || delayMs < 0 ? null : Math.min(delayMs, RETRY_DELAY_MS_MAX);
}
