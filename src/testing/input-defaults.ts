/**
 * Finds the fields that an input schema adds and that a stored input lacks. A schema runs once, at
 * the start, so a default that is added later never reaches the function of an open run.
 *
 * The history has only the old schema's output. With a transform, that is no valid input, and
 * validating it again proves nothing. So a field is reported only on one of two proofs: the schema
 * describes it as always present in its output, or validating again adds it and changes nothing
 * else.
 */
import { isSameValue } from "../api/values/same-value.ts";
import type { StandardSchemaV1 } from "../api/values/standard-schema.ts";
import { type CheckedInput, isRenewed } from "../builtins/graph/define-graph.ts";
import type { GraphSchema } from "../builtins/graph/state/given-input.ts";
import { copyValue, isPlain } from "../builtins/graph/state/graph-state.ts";
import { isGraph } from "../model/base/names.ts";
import { decodePayload } from "../model/values/payload-codec.ts";

/** The edit that repairs such a finding. */
export const DEFAULT_ADVICE =
  "make the field optional and apply its default where it is read, or change the schema in a new version";

/** The part of the Standard JSON Schema interface that describes a schema's output. */
interface Described {
  readonly jsonSchema?: { output(options: object): unknown };
}

/** Without `unrepresentable`, zod throws for a transform or a date anywhere in the schema. */
const JSON_SCHEMA_OPTIONS = { target: "draft-07", libraryOptions: { unrepresentable: "any" } };

/** Returns the paths of the missing fields, such as `.items[].unit`; "" is the whole input. */
export async function missingDefaults(
  definition: { readonly input: StandardSchemaV1 | undefined },
  input: Uint8Array,
): Promise<string[]> {
  if (definition.input === undefined) return [];
  const stored = await attempt(() => decodePayload(input, "input"));
  if (stored === null) return [];
  if (!isGraph(definition)) return missingIn(definition.input, stored.value, "");
  const { stateSchema } = definition.input as StandardSchemaV1 & GraphSchema;
  // The state of a continuation is the work of its nodes, which may have removed keys.
  if (stateSchema === undefined || isRenewed(stored.value)) return [];
  return missingIn(stateSchema, (stored.value as CheckedInput).state, ".initialState");
}

async function missingIn(
  schema: StandardSchemaV1,
  stored: unknown,
  path: string,
): Promise<string[]> {
  const { jsonSchema } = schema["~standard"] as Described;
  const described = await attempt(() => jsonSchema?.output(JSON_SCHEMA_OPTIONS));
  const defaulted: string[] = [];
  const declared = declaredDefaults(described?.value, stored, path, defaulted);
  const found = new Set([...declared, ...(await addedByValidation(schema, stored, path))]);
  const isInside = (inner: string, outer: string): boolean =>
    inner.startsWith(`${outer}.`) || inner.startsWith(`${outer}[`);
  return [...found].filter((inner) => !defaulted.some((outer) => isInside(inner, outer)));
}

/**
 * Returns the fields that the JSON Schema of the output requires, and that have no value. One with
 * neither a default nor a type may be undefined, as the result of a transform may. Adds to
 * `defaulted` the values that are their field's default: zod returns that as it is, without the
 * defaults inside it.
 */
function declaredDefaults(
  described: unknown,
  value: unknown,
  path: string,
  defaulted: string[],
): string[] {
  if (!isPlain(described)) return [];
  if (value !== undefined && isSameValue(value, described["default"])) defaulted.push(path);
  const { properties, required, items } = described;
  if (Array.isArray(value))
    return value.flatMap((item) => declaredDefaults(items, item, `${path}[]`, defaulted));
  if (!isPlain(value) || !isPlain(properties)) return [];
  return Object.entries(properties).flatMap(([key, field]) => {
    if (value[key] !== undefined)
      return declaredDefaults(field, value[key], `${path}.${key}`, defaulted);
    const isRequired = Array.isArray(required) && required.includes(key);
    const isDefined = isPlain(field) && ("default" in field || "type" in field);
    return isRequired && isDefined ? `${path}.${key}` : [];
  });
}

async function addedByValidation(
  schema: StandardSchemaV1,
  stored: unknown,
  path: string,
): Promise<string[]> {
  const once = await outputOf(schema, stored);
  const added = once === null ? null : additions(stored, once.value, path);
  if (once === null || added === null || added.length === 0) return [];
  // A transform that wraps its input adds something each time, and a default does not.
  const twice = await outputOf(schema, once.value);
  return twice === null || additions(once.value, twice.value, path)?.length === 0 ? added : [];
}

async function outputOf(
  schema: StandardSchemaV1,
  value: unknown,
): Promise<{ readonly value: unknown } | null> {
  // A copy, because a transform may change its argument.
  const result = await attempt(() => schema["~standard"].validate(copyValue(value, "input")));
  return result === null || result.value.issues !== undefined ? null : result.value;
}

/** Returns the fields that only `after` has; null if the two differ in anything else. */
function additions(before: unknown, after: unknown, path: string): string[] | null {
  if (before === undefined) return after === undefined ? [] : [path];
  let inner: Array<string[] | null>;
  if (isPlain(before) && isPlain(after)) {
    const keys = Object.keys({ ...before, ...after });
    inner = keys.map((key) => additions(before[key], after[key], `${path}.${key}`));
  } else if (Array.isArray(before) && Array.isArray(after) && before.length === after.length) {
    inner = before.map((item, at) => additions(item, after[at], `${path}[]`));
  } else return isSameValue(before, after) ? [] : null;
  return inner.every((paths) => paths !== null) ? inner.flat() : null;
}

/** Returns null if `call` throws: a schema may, for a value that was never meant as its input. */
async function attempt<T>(call: () => T | Promise<T>): Promise<{ readonly value: T } | null> {
  try {
    return { value: await call() };
  } catch {
    return null;
  }
}
