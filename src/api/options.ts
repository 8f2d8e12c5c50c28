/**
 * Validates the options objects of public calls. An unknown key is an error, which says what to
 * write if the key is a common mistake.
 */
import { InvalidArgumentError } from "../errors/index.ts";

/** The keys of an options object. */
export interface KnownKeys {
  readonly known: readonly string[];
  /** What to write if the value is invalid and there is no more specific advice. */
  readonly advice?: string | undefined;
}

/** What {@link optionsObject} returns for undefined. */
export const NO_OPTIONS: object = {};

/**
 * Keys that Graft uses, and what to write instead. An entry applies where the first word of its
 * replacement is a known key.
 */
const REPLACEMENTS: ReadonlyArray<readonly [key: string, replacement: string]> = [
  ["name", "nodeName"],
  ["id", "nodeId"],
  ["bindAddr", "listen: { host, port }"],
  ["transport", "listen and cluster.tls"],
  ["storage", "dataDir"],
  ["serviceName", "cluster.name"],
  ["serviceName", "service"],
  ["discovery", "cluster.discovery"],
  ["kubernetes", "service and namespace"],
  ["static", "addresses"],
  ["expectedNodes", "initialNodes"],
  ["resources", "stepConcurrency and graphNodeConcurrency"],
  ["engine", "stepConcurrency, and retry and timeout on each graph node"],
  ["maxRetries", "retry.maximumAttempts"],
  ["retryDelay", "retry.initialInterval"],
];

/** Keys of earlier releases that nothing replaces, and what their users need to know. */
const REMOVED: ReadonlyMap<string, string> = new Map([
  ["nonDurableAwait", "such an await blocks its run; move it into ctx.step()"],
  ["nonDeterministicCall", "such a call blocks its run; exempt a harmless one with unguarded()"],
]);

/**
 * Checks that `value` is an object with known keys only, and returns it; `{}` for undefined.
 *
 * @throws {InvalidArgumentError} naming the key.
 */
export function optionsObject<T extends object>(
  field: string,
  value: T | undefined,
  keys: KnownKeys,
): T {
  if (value === undefined) return NO_OPTIONS as T;
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new InvalidArgumentError({
      field,
      expected: "an options object",
      found: withAdvice(value, keys.advice ?? outlineOf(keys.known)),
    });
  }
  for (const key of Object.keys(value)) {
    if (keys.known.includes(key)) continue;
    if ((value as Record<string, unknown>)[key] === undefined) continue;
    throw unknownKeyError(field, key, keys);
  }
  return value;
}

/** Returns the error for a key that the options of `field` do not have. It omits the value. */
export function unknownKeyError(field: string, key: string, keys: KnownKeys): InvalidArgumentError {
  // A field such as "countRuns: options" names the argument too, which the sentence does not need.
  const owner = field.replace(/:? options$/, "");
  const replacement = replacementOf(key, keys.known) ?? keys.advice;
  const advice = replacement === undefined ? "" : `; write ${replacement}`;
  const removal = REMOVED.has(key) ? `. Remove it: ${REMOVED.get(key)}` : "";
  const lead = keys.known.length === 1 ? "Its only option is" : "Its options are";
  const known =
    keys.known.length === 0 ? "It takes no options here" : `${lead} ${keys.known.join(", ")}`;
  return new InvalidArgumentError({
    field: `${field}.${key}`,
    message: `${owner} has no option ${JSON.stringify(key)}${removal || advice}. ${known}`,
  });
}

function withAdvice(found: unknown, advice: string | undefined): string {
  return advice === undefined ? describeValue(found) : `${describeValue(found)}; write ${advice}`;
}

function outlineOf(known: readonly string[]): string | undefined {
  const shown = known.length > 2 ? [...known.slice(0, 2), "…"] : known;
  return known.length === 0 ? undefined : `{ ${shown.join(", ")} }`;
}

/**
 * Returns what to write for an unknown key, ignoring case and underscores (`WorkflowID`,
 * `node_id`).
 */
export function replacementOf(key: string, known: readonly string[]): string | undefined {
  const isSame = (other: string): boolean =>
    other.toLowerCase() === key.replaceAll("_", "").toLowerCase();
  const applies = (replacement: string): boolean =>
    known.includes(replacement.split(/\W/)[0] ?? "");
  return (
    known.find(isSame) ?? REPLACEMENTS.find(([other, ours]) => isSame(other) && applies(ours))?.[1]
  );
}

/**
 * Returns `value`, or the first choice if it is undefined.
 * @throws {InvalidArgumentError} if it is not one of the choices.
 */
export function oneOf<T extends string>(
  field: string,
  value: T | undefined,
  choices: readonly [T, ...T[]],
): T {
  if (value === undefined) return choices[0];
  if (choices.includes(value)) return value;
  throw new InvalidArgumentError({
    field,
    expected: `one of ${choices.map((choice) => JSON.stringify(choice)).join(", ")}`,
    found: describeValue(value),
  });
}

/**
 * Returns `value`, or false if it is undefined.
 * @throws {InvalidArgumentError} if it is not a boolean.
 */
export function checkFlag(field: string, value: boolean | undefined): boolean {
  if (value === undefined || typeof value === "boolean") return value ?? false;
  throw new InvalidArgumentError({ field, expected: "a boolean", found: describeValue(value) });
}

/** Describes a value for an error message: briefly, and without the contents of objects. */
export function describeValue(value: unknown): string {
  if (typeof value === "string") {
    return JSON.stringify(value.length > 80 ? `${value.slice(0, 80)}…` : value);
  }
  if (value === null) return "null";
  if (Array.isArray(value)) return "an array";
  switch (typeof value) {
    case "number":
    case "bigint":
    case "boolean":
    case "undefined":
      return `${value}`;
    case "object":
      return "an object";
    default:
      return `a ${typeof value}`;
  }
}

/**
 * Checks the option `afterFailure` of a fork, a step or a scope, which has no default here.
 * @throws {InvalidArgumentError}
 */
export function checkAfterFailure(
  field: string,
  value: "keep" | "repeat" | undefined,
): "keep" | "repeat" | undefined {
  return value === undefined
    ? undefined
    : oneOf<"keep" | "repeat">(field, value, ["keep", "repeat"]);
}
