/**
 * Redacts errors for logs and spans. The errors of HTTP and database clients carry the request with
 * its credentials and the response with its body, so a redacted error keeps only its class,
 * message, stack, causes and short scalar fields. Its texts are masked by the rules of masking.ts.
 *
 * Caveat: a message is kept. Only the credentials that can be recognized in text are removed from
 * it.
 */
import { NonRetryableError, RaftworkError } from "../../errors/index.ts";
import { fieldKeysOf, ownErrorClass, SEPARATE_PROPERTIES } from "../values/error-revival.ts";
import { CAUSES_MAX, errorOf, failureOf } from "./failure.ts";
import { errorLike, maskText } from "./masking.ts";
import { isInstance, read } from "./thrown.ts";

/**
 * Maximum lengths, in characters. A longer field is omitted, and a longer message or stack is
 * truncated.
 */
const FIELD_MAX = 256;
const MESSAGE_MAX = 4096;
const STACK_MAX = 8192;
/** Maximum number of fields of one error, and of errors within one error. */
const FIELDS_MAX = 32;
const ERRORS_MAX = 16;

/** Names of fields that hold a credential, or a part of a request, a response or a row. */
const PRIVATE_NAME =
  /passw|passphrase|secret|credential|authoriz|cookie|token(?!s)|signature|(?:key|auth|pass|pwd|jwt|session|session_?id|connection_?string|body|data|payload|content|(?<!status)text|json|xml|html|raw|request|response|input|output|stdout|stderr|sql|query|param(?:eter)?s|value|details?|where|headers?)$/i;
const JSON_TEXT = /^\s*(?:\{\s*"|\[\s*[{"])/;

/**
 * Returns a copy of a thrown value that is safe to log. Raftwork's own errors keep their fields.
 * Never throws.
 */
export function redactError(thrown: unknown): unknown {
  try {
    return redacted(thrown, 0, new Set());
  } catch {
    // A proxy that hides its keys or its prototype.
    return redacted(errorOf(failureOf(thrown)), 0, new Set());
  }
}

function redacted(value: unknown, depth: number, seen: Set<object>): unknown {
  if (typeof value === "string") return redactText(value, MESSAGE_MAX);
  if (typeof value !== "object" || value === null) return value;
  if (seen.has(value) || seen.size >= ERRORS_MAX || depth > CAUSES_MAX) return undefined;
  seen.add(value);
  const inner = (one: unknown): unknown => redacted(one, depth + 1, seen);
  if (Array.isArray(value))
    return value.slice(0, ERRORS_MAX).flatMap((one) => partOf(one, inner) ?? []);
  const [source, errors] = [read(value, "cause"), read(value, "errors")];
  const cause = inner(source);
  const message = messageOf(value, { source, cause });
  const isOwn = isOwnError(value);
  if (isOwn && source === undefined && errors === undefined && message === read(value, "message"))
    return value;
  const fields = fieldsOf(value, isOwn, inner);
  const whole = isStoredObject(value) ? "" : textOf(value, "stack");
  const stack = replaced(whole, textOf(value, "message"), message);
  const parts = {
    ...(message === "" ? null : { message }),
    ...(stack === "" ? null : { stack: redactText(stack, STACK_MAX) }),
    ...(cause === undefined ? null : { cause }),
    ...(Array.isArray(errors) && isInstance(errors[0], Error)
      ? { errors: errors.slice(0, ERRORS_MAX).flatMap((one) => inner(one) ?? []) }
      : null),
  };
  if (isInstance(value, Error)) return errorLike(value, fields, parts);
  return { ...reasonsOf(value, inner), ...fields, ...parts };
}

/**
 * Returns the lists and objects in which a response says what is wrong, as after
 * `throw await response.json()`.
 */
function reasonsOf(response: object, inner: (error: unknown) => unknown): object {
  const reasons: Record<string, unknown> = {};
  for (const key of ["error", "errors", "message"]) {
    const value = read(response, key);
    if (typeof value !== "object" || value === null) continue;
    if (key === "errors" && !("length" in value)) {
      // Validators group their errors by the names of the fields.
      const names = Object.keys(value).slice(0, ERRORS_MAX);
      const shown = names.filter((name) => name.length <= FIELD_MAX && !PRIVATE_NAME.test(name));
      reasons[key] = Object.fromEntries(
        shown.map((name) => [name, partOf(read(value, name), inner)]),
      );
    } else if (key === "error" || Array.isArray(value)) reasons[key] = inner(value);
  }
  return reasons;
}

function partOf(value: unknown, inner: (error: unknown) => unknown): unknown {
  return typeof value === "object" ? inner(value) : scalarOf(value);
}

/** Users throw NonRetryableError and their own subclasses, with any fields. */
function isOwnError(value: object): boolean {
  const isOurs = value instanceof RaftworkError && !(value instanceof NonRetryableError);
  return isOurs && ownErrorClass(Object.getPrototypeOf(value) as object) !== null;
}

/**
 * True for the error that stands for a thrown object after it was stored. Its message is the whole
 * object as JSON.
 */
function isStoredObject(error: object): boolean {
  const stack = textOf(error, "stack");
  return /^Error: \[?\{"/.test(stack) && !stack.includes("\n");
}

function messageOf(error: object, { source, cause }: Record<"source" | "cause", unknown>): string {
  const message = textOf(error, "message");
  if (isStoredObject(error)) return JSON.stringify(redactError(Object(read(error, "thrown"))));
  // An error often repeats the message of its cause.
  const own = replaced(message, textOf(source, "message"), textOf(cause ?? source, "message"));
  return redactText(own, MESSAGE_MAX);
}

function fieldsOf(error: object, isOwn: boolean, inner: (error: unknown) => unknown): object {
  const fields: [string, unknown][] = [];
  // Listing the keys of a string or of bytes would create a string for every index.
  for (const key of "length" in error && !("message" in error) ? [] : fieldKeysOf(error)) {
    if (SEPARATE_PROPERTIES.has(key) || key.length > FIELD_MAX) continue;
    const value = read(error, key);
    let kept: unknown;
    if (isInstance(value, Error)) kept = inner(value);
    else if (isOwn) kept = value;
    // The AWS SDK has the status and the request id here.
    else if (key === "$metadata" && value) kept = inner(value);
    else if (!PRIVATE_NAME.test(key)) kept = scalarOf(value);
    if (kept !== undefined && fields.push([key, kept]) === FIELDS_MAX) break;
  }
  return Object.fromEntries(fields);
}

function scalarOf(value: unknown): unknown {
  if (typeof value !== "string")
    return value === null || /^(?:number|boolean|bigint)$/.test(typeof value) ? value : undefined;
  return value.length > FIELD_MAX || JSON_TEXT.test(value)
    ? undefined
    : redactText(value, FIELD_MAX);
}

function textOf(value: unknown, key: string): string {
  const text = typeof value === "object" && value !== null ? read(value, key) : undefined;
  return typeof text === "string" ? text : "";
}

function replaced(text: string, part: string, by: string): string {
  return part === by ? text : text.replace(part, () => by);
}

function redactText(text: string, lengthMax: number): string {
  // A credential that the cut would split is still recognized.
  const kept = maskText(text.slice(0, 2 * lengthMax));
  return kept.length > lengthMax ? `${kept.slice(0, lengthMax - 1)}…` : kept;
}
