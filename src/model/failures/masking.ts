/**
 * Decides what is secret in an error, for log lines, spans and the history alike: the request that
 * it carries, the values in the query of a URL, and the credentials that a name or a form reveals.
 * Everything else stays, because a workflow may read a status, a code or the body of a response.
 *
 * Invariants: the error itself is not changed. Masking twice gives the same as masking once. The
 * time is linear in the length of a text.
 */
import { builtInName } from "../../util/base/built-in.ts";
import { classNamesOf, inheritClassNames } from "../values/error-revival.ts";
import { isArray, isInstance, isObject, read } from "./thrown.ts";

/** Stands for a credential. */
const REDACTED = "[redacted]";
const SECRET_HEADER = /^(?:(?:proxy-)?authorization|cookie|x-api-key)$/i;
const AUTH_SCHEME = /^(?:(?:bearer|basic|digest|oauth|aws4-\S+) |[\w-]+ \S{16})/i;
/**
 * A short code of capitals and digits, as for the approval of a card, an id of PayPal, or a word
 * such as "approved".
 */
const PAYMENT_CODE = /^(?:[A-Z\d_-]{1,12}|[A-Z\d]{17}|[A-Z]?[a-z]{1,12})$/;
const WORD = "(?:[A-Z]?[a-z]{1,15}|[A-Z]{1,15})";
const PLAIN_WORDS = new RegExp(`^${WORD}(?: ${WORD})*$`);
/**
 * What follows `Bearer` in a server's refusal: a parameter of its challenge, or a code such as
 * `authentication_required`. Other words may be a passphrase.
 */
const NO_TOKEN = String.raw`(?:error|realm|scope|authorization|resource)[a-z_]*=|${WORD}[_-](?:required|REQUIRED|scope|SCOPE)\.*(?![\w.~+/=-])`;
/** Names that reveal a set of headers, whatever its field is called. */
const COMMON_HEADER = /^(?:accept(?:-\w+)?|content-(?:type|length)|user-agent|x-[\w-]+)$/i;
const SECRET_NAME =
  /(?:password|passphrase|secret|(?<!(?:next_?page|next|continuation)_?)token|credentials|set-cookie|(?:api|access|private|secret)[-_]?key)$|^(?:auth|pass|pwd|jwt|pfx)$/i;
/** Below these fields, a key is a credential unless it is known to identify data. */
const REQUEST_PART = /header|params$|^(?:https|tls|ssl)$/i;
const KEY_NAME = /(?:key|auth)$/i;
const DATA_KEY = /(?:idempotency|partition|sort|object|start)[-_]?key$/i;
/** Raftwork's errors have these fields, which workflows compare. Every view of a run shows them. */
const IDENTIFIER = /^(?:workflowId|(?:step|scope|saga|node)Name)$/;
/** Names under which clients keep a request. An application's data may have them too. */
const REQUEST_NAME = /^_?(?:req|request|config|options)$|^request_?(?:config|options)$/i;
const REQUEST_FIELDS = ["headers", "body", "url", "uri", "params", "variables", "auth"];
const REQUEST_CONTENT = /^request_?(?:headers|body)/i;
const HTTP_METHOD = /^(?:get|head|post|put|patch|delete|options)$/i;

/** The text before a credential is the first group. */
const CREDENTIALS = [
  /(:\/\/(?:[^\s/:@"]*:)?)[^\s/"]+(?=@)/g,
  // The fields of a form or of a fragment, and those after a space in a query.
  /([&#][\w.-]{0,40}(?:key|token|secret|password|signature|sig|auth|credential)=)[^\s&"'\\]+/gi,
  /^(\w{0,40}(?:api_?key|token|secret|password)=)[^\s&]+/gi,
  new RegExp(
    String.raw`\b((?:Bearer|Basic) )(?!${NO_TOKEN}|[A-Za-z][a-z]{0,14}(?![\w~+/=-]))[\w.~+/=-]{8,}`,
    "g",
  ),
  /^((?:(?:proxy-)?authorization|cookie|x-api-key): ).+(?=\r)/gim,
  // The arguments of a query, as Prisma and GraphQL clients quote them.
  /((?:password|secret|api_?key|(?:access|refresh|auth)_?token)\\?["']?: ?\\?["'])[^"'\n]*[^"'\n\\]/gi,
  // graphql-request appends the whole response and request.
  /(: )\{"response":\{.*/g,
];
/** The query of a URL. The other question marks are those of SQL, regular expressions and code. */
const QUERY = /\?(?![=<!:,).?])([^\s"]+)/g;
/** What follows a URL in a sentence, in a stack frame or in escaped JSON. */
const AFTER_URL = /(?::\d{1,7}:\d{1,7})?[)>'`,.:;\\]{0,7}$/;
/** A parameter without a name that is too long for a flag. */
const BARE_VALUE = /^[\w.~%-]{16,}$/;

/** Masks the credentials in a text, and the values in the queries of its URLs. */
export function maskText(text: string): string {
  return CREDENTIALS.reduce((kept, one) => kept.replace(one, `$1${REDACTED}`), text).replace(
    QUERY,
    (_, query: string) => {
      const end = query.search(AFTER_URL);
      return `?${query.slice(0, end).split("&").map(maskParameter).join("&")}${query.slice(end)}`;
    },
  );
}

function maskParameter(parameter: string): string {
  const start = parameter.indexOf("=") + 1;
  const hasValue = start === 0 ? BARE_VALUE.test(parameter) : start < parameter.length;
  return hasValue ? parameter.slice(0, start) + REDACTED : parameter;
}

/** Masks the fields of an error. Copies only the objects that change, and never throws. */
export function maskFields<T>(fields: T): T {
  return new Search("search").masked(fields, "error") as T;
}

/** Masks the fields that are a request, without a search of the others. Never throws. */
export function withoutRequests(fields: object): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      isRequest(name, value) ? REDACTED : value,
    ]),
  );
}

/**
 * No rule by name finds every secret in a request's path, headers and body, so none of it stays.
 */
function isRequest(name: string, value: unknown): boolean {
  if (REQUEST_CONTENT.test(name)) return typeof value === "string" || isObject(value);
  if (!isObject(value) || isInstance(value, Error)) return false;
  const method = read(value, "method");
  const hasMethod = typeof method === "string" && HTTP_METHOD.test(method);
  const has = (key: string): boolean => read(value, key) !== undefined;
  if (REQUEST_NAME.test(name)) return hasMethod || REQUEST_FIELDS.some(has);
  return hasMethod && has("headers") && !has("status") && !has("statusCode");
}

/**
 * Limits of the search in a line, and in each of its errors. Beyond them, a line's values stay and
 * an error's are masked.
 */
const DEPTH_MAX = 16;
const OBJECTS_MAX = 1_000_000;
/** Items of a list, or bytes of a buffer, that a shortened error keeps. */
const ITEMS_MAX = 1000;
/** Maximum length of the name and the code of a copied error. */
const NAME_MAX = 256;
/** Loggers write these properties of an error, although they are not enumerable. */
const ERROR_PARTS = new Set(["message", "stack", "cause", "errors", "error", "suppressed"]);

type Place = "line" | "error" | "request";

/**
 * Masks the credentials of the errors in a user's log fields. Copies only the objects that have
 * one, and never throws. With `isOfError`, `value` itself counts as part of an error.
 */
export function maskErrors<T>(value: T, isOfError = false): T {
  if (typeof value !== "object")
    return isOfError && typeof value === "string" ? (maskText(value) as T) : value;
  if (isOfError) {
    // pino shortens an error that has a cycle, as those of HTTP clients do. The copy has none, so
    // it would be written whole.
    const isCopied = new Search("skip").masked(value, "error") !== value;
    return new Search(isCopied ? "cut" : "search").masked(value, "error") as T;
  }
  const search = new Search("search");
  const kept = search.masked(value, "line") as T;
  return search.hasMaskedError ? kept : value;
}

/** One pass over a line or an error. */
class Search {
  hasMaskedError = false;
  /** What happens to the items of a list after the first `ITEMS_MAX`. */
  readonly #rest: "search" | "skip" | "cut";
  readonly #ancestors: object[] = [];
  /** The result for each object, so that one with many references is searched once. */
  readonly #results: Partial<Record<Place, Map<object, unknown>>> = {};
  /** Whether an object is a set of headers, so that a long list of pairs is read once. */
  readonly #hasHeaders = new Map<object, boolean>();
  readonly #accepts = new Map<object, boolean>();
  #objectCount = 0;

  constructor(rest: "search" | "skip" | "cut") {
    this.#rest = rest;
  }

  masked(value: unknown, within: Place): unknown {
    if (typeof value === "string" && within !== "line") return maskText(value);
    if (typeof value !== "object" || value === null) return value;
    if (ArrayBuffer.isView(value))
      return this.#rest === "cut" && value.byteLength > ITEMS_MAX
        ? `[${value.byteLength} bytes]`
        : value;
    if (within === "line" && isInstance(value, Error)) return this.#errorInLine(value);
    if (this.#ancestors.includes(value)) return "[Circular]";
    const results = (this.#results[within] ??= new Map());
    if (results.has(value)) return results.get(value);
    let kept: unknown = within === "line" ? value : REDACTED;
    if (this.#ancestors.length >= DEPTH_MAX || ++this.#objectCount > OBJECTS_MAX) return kept;
    this.#ancestors.push(value);
    try {
      kept = this.#object(value, within);
    } catch {
      // A getter, a toJSON or a proxy has thrown.
    }
    this.#ancestors.pop();
    results.set(value, kept);
    return kept;
  }

  #errorInLine(error: unknown): unknown {
    const kept = maskErrors(error, true);
    this.hasMaskedError ||= kept !== error;
    return kept;
  }

  #object(value: object, within: Place): unknown {
    if (isInstance(value, Error)) return this.#error(value, within);
    if (Array.isArray(value) && value.length > ITEMS_MAX && this.#rest !== "search") {
      const first: unknown[] = value.slice(0, ITEMS_MAX);
      const kept = this.#fields(first, within) as unknown[];
      return this.#rest === "skip" && kept === first
        ? value
        : [...kept, `[${value.length - ITEMS_MAX} more items]`];
    }
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (
      Array.isArray(value) ||
      prototype === null ||
      prototype === Object.prototype ||
      builtInName(prototype) === "Object"
    )
      return this.#fields(value, within);
    if (within === "line") return value;
    if (isInstance(value, Map) || isInstance(value, Set)) {
      const items = [...value];
      const kept = this.masked(items, within) as [unknown, unknown][];
      if (kept === items) return value;
      return isInstance(value, Map) ? new Map(kept) : new Set(kept);
    }
    if (isInstance(value, URL)) {
      const href = maskText(value.href);
      return href === value.href ? value : (URL.parse(href) ?? href);
    }
    // A request, a socket or an agent leads to the raw text of every request.
    if (typeof read(value, "emit") === "function") return REDACTED;
    const { toJSON, entries } = value as { toJSON?: () => unknown; entries?: () => [] };
    const pairs = typeof entries === "function" ? Object.fromEntries(entries.call(value)) : null;
    const data: unknown = toJSON?.call(value) ?? pairs ?? { ...value, ...responseFields(value) };
    const kept = this.masked(data, within);
    return kept === data ? value : kept;
  }

  #fields(value: object, within: Place): object {
    const isInLine = within === "line";
    const isInRequest = within === "request";
    const list = Array.isArray(value) ? (value as unknown[]) : null;
    // A value follows its name in a list of headers, and in each of a list of pairs.
    const parent = this.#ancestors.at(-2);
    const isPair = list?.length === 2 && Array.isArray(parent);
    const hasNames = isInRequest || isPair;
    let copy: object | undefined;
    for (const key of list?.keys() ?? Object.keys(value)) {
      const part: unknown = Reflect.get(value, key);
      const label = typeof key === "string" ? key : hasNames && key % 2 === 1 && list?.[key - 1];
      const name = typeof label === "string" ? label : "";
      let kept: unknown = REDACTED;
      if (isInLine)
        kept =
          name === "err" || name === "error" ? this.#errorInLine(part) : this.masked(part, within);
      else if (IDENTIFIER.test(name) && typeof part === "string") kept = part;
      else if (!this.#isSecret(name, part, within, isPair ? parent : value))
        kept = this.masked(part, isInRequest || REQUEST_PART.test(name) ? "request" : "error");
      if (!Object.is(kept, part)) Reflect.set((copy ??= list?.slice() ?? { ...value }), key, kept);
    }
    return copy ?? value;
  }

  /** `fields` is the object, or the list of pairs, that has the field. */
  #isSecret(name: string, value: unknown, within: Place, fields: object): boolean {
    if (!value || value === true) return false;
    if (SECRET_NAME.test(name) || isRequest(name, value)) return true;
    if (!SECRET_HEADER.test(name) && !KEY_NAME.test(name)) return false;
    // A payment's `authorization` may stand beside a request id, so in lower case only an `accept`
    // with a media type makes it a header.
    const isInHeaders =
      within === "request" ||
      (name === "authorization"
        ? this.#accepts.getOrInsertComputed(fields, acceptsMediaType)
        : this.#hasHeaders.getOrInsertComputed(fields, hasHeaderNames));
    const isKey = isInHeaders && KEY_NAME.test(name) && !isDataKey(name, value, fields);
    return isKey || isCredential(name, value, isInHeaders);
  }

  #error(error: Error, within: Place): Error {
    const pick = (from: object, keys: Iterable<string>): object =>
      Object.fromEntries(
        [...keys].filter((key) => key in from).map((key) => [key, read(from, key)]),
      );
    const [fields, parts] = [pick(error, Object.keys(error)), pick(error, ERROR_PARTS)];
    const { toJSON } = error as { toJSON?: () => unknown };
    // The message and the cause come first, because large fields can reach the limit.
    const all = { ...parts, ...fields };
    const kept = this.#fields(all, within);
    const json = toJSON?.call(error);
    const keptJson = this.masked(json, within);
    if (kept === all && keptJson === json) return error;
    // A user's serializer may read what is not enumerable, such as the response of got.
    const hidden = { ...pick(error, Object.getOwnPropertyNames(error)), ...kept };
    const copy = errorLike(error, pick(kept, Object.keys(fields)), hidden);
    return Object.assign(copy, { toJSON: toJSON && (() => keptJson) });
  }
}

/** The fields of a response of `fetch` are getters, which `inspect` shows. */
function responseFields(value: object): object | null {
  if (Reflect.get(value, Symbol.toStringTag) !== "Response") return null;
  const { status, statusText, url, headers } = value as Response;
  return { status, statusText, url, headers };
}

/** True for an object, or a list of pairs, that has a common header. */
function hasHeaderNames(value: object): boolean {
  const names = isArray(value) ? value.map((pair) => isArray(pair) && pair[0]) : Object.keys(value);
  return names.some((name) => typeof name === "string" && COMMON_HEADER.test(name));
}

function acceptsMediaType(fields: object): boolean {
  const pair = isArray(fields) && fields.find((one) => isArray(one) && one[0] === "accept");
  const accept = isArray(pair) ? pair[1] : read(fields, "accept");
  return typeof accept === "string" && /^(?:\*|application|text)\//.test(accept);
}

/** True for a header with a credential. Outside headers, an `authorization` may be a payment's. */
function isCredential(name: string, value: unknown, isInHeaders: boolean): boolean {
  const text = isArray(value) ? value[0] : value;
  if (typeof text !== "string" || !SECRET_HEADER.test(name)) return false;
  if (isInHeaders || name.includes("-")) return true;
  // A bakery's order has a `cookie` too. Spelt like the header, even a single word may be a secret.
  if (/^cookie$/i.test(name))
    return (
      text.length > 100 || !PLAIN_WORDS.test(text) || (name !== "cookie" && !text.includes(" "))
    );
  // A payment has an `authorization` too, which its workflow needs in order to void it.
  return name === "authorization"
    ? AUTH_SCHEME.test(text)
    : isArray(value) || !PAYMENT_CODE.test(text);
}

/** `Key` names an object in S3 and a row in DynamoDB, but is the API key of other services. */
function isDataKey(name: string, value: unknown, fields: object): boolean {
  if (name !== "Key") return DATA_KEY.test(name);
  const isFileName = typeof value === "string" && /\.[a-z][a-z\d]{1,3}$/.test(value);
  return isFileName || "Bucket" in fields || "TableName" in fields;
}

/**
 * Returns an error of the same class, so that `instanceof` works in a user's logger, without the
 * accessors and serializers of that class.
 */
export function errorLike(error: Error, fields: object, parts: object): Error {
  const name = shortText(read(error, "name")) ?? "";
  const own = Object.getPrototypeOf(error) as object;
  // A stored error knows its class only by name, and pino logs the name of the constructor.
  const [type = name] = classNamesOf(error);
  const isStored = own === Error.prototype && type !== "Error";
  const named = isStored ? { [type]: class extends Error {} }[type]?.prototype : undefined;
  const copy = Object.setPrototypeOf(new Error(), named ?? own) as Error;
  const hidden: Record<PropertyKey, unknown> = Object.create(null) as Record<string, unknown>;
  for (const key in copy) hidden[key] = undefined;
  const found = read(error, "code");
  const code = typeof found === "number" ? found : shortText(found);
  // The name and code of a DOMException are enumerable accessors of its class, which loggers write
  // like fields.
  const inherited = "code" in hidden ? { name, code } : {};
  Object.assign(hidden, { name, message: "", stack: "", code }, parts);
  hidden["toJSON"] = () => ({ name, ...parts, ...fields });
  hidden[Symbol.for("nodejs.util.inspect.custom")] = undefined;
  const define = (from: object, enumerable: boolean): void => {
    for (const key of Reflect.ownKeys(from)) {
      const value: unknown = Reflect.get(from, key);
      Object.defineProperty(copy, key, { value, enumerable, writable: true, configurable: true });
    }
  };
  define(hidden, false);
  define({ ...inherited, ...fields }, true);
  inheritClassNames(copy, error);
  return copy;
}

function shortText(value: unknown): string | undefined {
  return typeof value === "string" && value.length <= NAME_MAX ? maskText(value) : undefined;
}
