/**
 * Errors of providers: whether a call is worth another try, and when. The provider knows, and the SDK keeps what it says in
 * `isRetryable` and `responseHeaders` of the error.
 */
import type { StepOptions } from "../api/context.ts";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { matchesError } from "../model/failure.ts";
import { RetryAfter, type RetryPolicy } from "../model/retry-policy.ts";

/** A provider that wants to be left alone for longer is asked again after a day. */
const PAUSE_MS_MAX = 86_400_000;
const ATTEMPTS_DEFAULT = 10;
/** Request timeout, too many requests. */
const BUSY: ReadonlySet<number> = new Set([408, 429]);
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

/** The options of a step whose function calls a provider. */
export function providerStep(options: StepOptions): StepOptions {
  // A step that is carried out at most once takes no policy.
  if (options.semantics === "atMostOnce") return options;
  const { retry } = options;
  const shouldRetry = (error: Error, attempt: number): boolean =>
    isWorthRetrying(error) && (retry?.shouldRetry?.(error, attempt) ?? true);
  return { ...options, retry: { ...retry, shouldRetry } };
}

/** What a failed call of a provider has to throw, so that the step is tried again when the provider said. */
export function providerFailure(
  error: unknown,
  { options, attempt }: { options: StepOptions; attempt: number },
): unknown {
  if (!(error instanceof Error)) return error;
  hideRequest(error);
  const pauseMs = pauseOf(error);
  if (pauseMs === null || options.semantics === "atMostOnce") return error;
  const policy: RetryPolicy = providerStep(options).retry ?? {};
  // `RetryAfter` goes before all that would end the step.
  const isLast = attempt >= (policy.maximumAttempts ?? ATTEMPTS_DEFAULT);
  const isRefused = policy.nonRetryableErrors?.some((kind) => matchesError(error, kind)) ?? false;
  if (isLast || isRefused || policy.shouldRetry?.(error, attempt) === false) return error;
  return new RetryAfter(pauseMs, { cause: error });
}

/**
 * An error without a word about it is retried, as in any step, unless it is one of the SDK's own: a key that is missing, a prompt that
 * is wrong, a file whose address is refused. A file that could not be loaded now may be there later.
 */
function isWorthRetrying(error: ProviderError): boolean {
  const { name, isRetryable, statusCode = 0, cause } = error;
  // Another attempt would be paid for, and fail in the same way.
  if (error instanceof PayloadTooLargeError || error instanceof InvalidArgumentError) return false;
  // The request was accepted and reading the response failed. The SDK derives `isRetryable: false` from the status alone.
  if (statusCode >= 200 && statusCode < 300) return true;
  if (typeof isRetryable === "boolean") return isRetryable;
  if (BAD_RESPONSE.has(name)) return true;
  if (name !== "AI_DownloadError") return !name.startsWith("AI_");
  return cause !== undefined || statusCode >= 500 || BUSY.has(statusCode);
}

/** The conversation and headers of the request are of use while the error is in memory; in the log they would be there once more. */
function hideRequest(error: Error): void {
  for (const field of ["requestBodyValues", "responseHeaders"]) {
    const found = Object.getOwnPropertyDescriptor(error, field);
    if (found?.configurable === true) {
      Object.defineProperty(error, field, { ...found, enumerable: false });
    }
  }
}

/** What `retry-after-ms` or `retry-after` ask for, in ms; null when they do not, or cannot be read. */
function pauseOf(error: ProviderError): number | null {
  const { cause } = error;
  // The gateway's errors have that of the provider as their cause.
  const headers = error.responseHeaders ?? (cause as ProviderError | undefined)?.responseHeaders;
  const found = new Map(
    Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), value]),
  );
  const inMs = Number.parseFloat(found.get("retry-after-ms") ?? "");
  const after = found.get("retry-after") ?? "";
  const inSeconds = Number.parseFloat(after);
  const times = [inMs, inSeconds * 1000, Date.parse(after) - Date.now()];
  const pauseMs = times.find((time) => Number.isFinite(time));
  return pauseMs === undefined || pauseMs < 0 ? null : Math.min(pauseMs, PAUSE_MS_MAX);
}
