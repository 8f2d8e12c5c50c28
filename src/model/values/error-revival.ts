/**
 * Rebuilds decoded errors: chooses their class and sets their properties.
 *
 * Built-in and Raftwork errors keep their class. All others become an Error with their name. Used
 * for failures (model/failures/failure.ts), which are truncated, and for errors inside values
 * (model/values/payload-codec.ts), which are not. Both omit what cannot be serialized.
 */
import * as errors from "../../errors/index.ts";
import { builtInName } from "../../util/base/built-in.ts";

/** The data from which an error is rebuilt. */
export interface ErrorParts {
  readonly name: string;
  /** Name of the built-in or Raftwork class, if `name` does not imply it. */
  readonly className?: string;
  /** The result of {@link classNamesOf}; absent if empty. */
  readonly classNames?: readonly string[];
  readonly message: string;
  /** "" if unknown. */
  readonly stack: string;
  /** Own enumerable fields. */
  readonly fields: Readonly<Record<string, unknown>>;
  /** Absent if the error had no cause; undefined is a valid cause. */
  readonly cause?: unknown;
  /** Of an AggregateError or a SagaFailedError; null for any other class. */
  readonly errors: readonly unknown[] | null;
}

/** Properties of an error that are stored separately, not in `fields`. */
export const SEPARATE_PROPERTIES: ReadonlySet<string> = new Set(["message", "stack", "cause"]);

/**
 * Returns the keys of an error's fields: its enumerable properties, and the two errors of a
 * SuppressedError, which are not enumerable.
 */
export function fieldKeysOf(error: object): readonly string[] {
  const keys = Object.keys(error);
  const isSuppressed = Object.hasOwn(error, "suppressed") && Object.hasOwn(error, "error");
  return isSuppressed ? [...new Set([...keys, "error", "suppressed"])] : keys;
}

type ErrorClass = new (message?: string, options?: ErrorOptions) => Error;

const BUILT_IN: ReadonlyMap<string, ErrorClass> = new Map<string, ErrorClass>([
  ["Error", Error],
  ["TypeError", TypeError],
  ["RangeError", RangeError],
  ["SyntaxError", SyntaxError],
  ["ReferenceError", ReferenceError],
  ["EvalError", EvalError],
  ["URIError", URIError],
]);

/** Prototypes of Raftwork's own errors by class name. */
const OF_RAFTWORK: ReadonlyMap<string, object> = new Map(
  Object.entries(errors)
    .filter(([name]) => name.endsWith("Error") && name !== "RaftworkError")
    .map(([name, value]) => [name, value.prototype]),
);

const NAMES_OF_RAFTWORK: ReadonlyMap<object, string> = new Map(
  [...OF_RAFTWORK].map(([name, prototype]) => [prototype, name]),
);

/**
 * Returns the name of the built-in or Raftwork error class with this prototype; null for any other
 * prototype.
 */
export function ownErrorClass(prototype: object): string | null {
  const name = NAMES_OF_RAFTWORK.get(prototype) ?? builtInName(prototype);
  return name?.endsWith("Error") === true ? name : null;
}

/**
 * Returns the class that an error is decoded as: the nearest built-in or Raftwork class in its
 * prototype chain. Null if it is not an error.
 */
export function errorClassBack(value: object): string | null {
  let prototype: unknown = Object.getPrototypeOf(value);
  while (typeof prototype === "object" && prototype !== null) {
    const name = ownErrorClass(prototype);
    if (name !== null) return name;
    prototype = Object.getPrototypeOf(prototype);
  }
  return null;
}

/**
 * Returns the `className` needed to restore the class `own`; null if the error's name implies it.
 */
export function classNameBeside(name: string, own: string): string | null {
  if (own === name) return null;
  const isOther = name === "AggregateError" || BUILT_IN.has(name) || OF_RAFTWORK.has(name);
  return own === "Error" && !isOther ? null : own;
}

/** Maximum number and length of the class names recorded for an error; others are omitted. */
const CLASSES_MAX = 8;
const CLASS_NAME_MAX = 256;

/** Class names of decoded errors, whose prototypes no longer reveal them. */
const decodedClassNames = new WeakMap<object, readonly string[]>();

/**
 * Returns the class names of an error, most specific first, without Error and its `name`. They are
 * stored with the error, so that it still matches its class after it is decoded as another. Never
 * throws.
 */
export function classNamesOf(error: object): readonly string[] {
  const names = decodedClassNames.get(error);
  if (names !== undefined) return names;
  try {
    const { name } = error as { readonly name?: unknown };
    return namesInChain(error).filter((found) => found !== name);
  } catch {
    // A proxy or getter threw.
    return [];
  }
}

/** Makes the copy of an error match the same classes by name. */
export function inheritClassNames(copy: object, error: object): void {
  decodedClassNames.set(copy, classNamesOf(error));
}

function namesInChain(error: object): string[] {
  const names: string[] = [];
  let prototype: unknown = Object.getPrototypeOf(error);
  while (typeof prototype === "object" && prototype !== null && names.length < CLASSES_MAX) {
    const own = ownErrorClass(prototype);
    if (own !== null) return own === "Error" ? names : [...names, own];
    if (builtInName(prototype) !== null) return names;
    const errorClass: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
    const name: unknown = typeof errorClass === "function" ? errorClass.name : "";
    const isKept = typeof name === "string" && name !== "" && name.length <= CLASS_NAME_MAX;
    if (isKept) names.push(name);
    prototype = Object.getPrototypeOf(prototype);
  }
  return names;
}

/** Builds an error from its parts. Runs no code of the error's own class. */
export function reviveError(parts: ErrorParts): Error {
  const error = blankError(parts);
  for (const [key, value] of Object.entries(parts.fields)) {
    if (!SEPARATE_PROPERTIES.has(key)) define(error, key, { value, enumerable: true });
  }
  const { name, stack, errors, classNames = [] } = parts;
  if (error.name !== name) define(error, "name", { value: name, enumerable: false });
  if (errors !== null) define(error, "errors", { value: [...errors], enumerable: false });
  define(error, "stack", { value: stack || `${name}: ${error.message}`, enumerable: false });
  if (classNames.length > 0) decodedClassNames.set(error, classNames);
  return error;
}

function blankError(parts: ErrorParts): Error {
  const { message, errors } = parts;
  const name = parts.className ?? parts.name;
  const options = "cause" in parts ? { cause: parts.cause } : undefined;
  if (name === "AggregateError") return new AggregateError(errors ?? [], message, options);
  const own = OF_RAFTWORK.get(name);
  if (own !== undefined && looksLikeRaftwork(name, parts)) {
    const error = new Error(message, options);
    Object.setPrototypeOf(error, own);
    return error;
  }
  return new (BUILT_IN.get(name) ?? Error)(message, options);
}

/** A user's class may have the same name as one of ours, but not also the same code. */
function looksLikeRaftwork(name: string, { fields }: ErrorParts): boolean {
  return fields["code"] === codeOf(name) && typeof fields["retryable"] === "boolean";
}

/**
 * `StepFailedError` has the code ERR_STEP_FAILED, and so on; a test checks this for all classes.
 */
function codeOf(name: string): string {
  const words = name.replace(/Error$/, "").replace(/(?<=[a-z0-9])(?=[A-Z])/g, "_");
  return `ERR_${words.toUpperCase()}`;
}

/**
 * Defines rather than assigns: a field named `__proto__`, or one with a setter, must stay a field.
 */
function define(
  error: Error,
  key: string,
  property: { value: unknown; enumerable: boolean },
): void {
  Object.defineProperty(error, key, { ...property, writable: true, configurable: true });
}
