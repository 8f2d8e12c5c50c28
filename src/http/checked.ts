/** Turns the first issue that a schema finds in a caller's JSON into a typed error. */
import * as v from "valibot";
import { InvalidArgumentError } from "../errors/index.ts";
import { notTooDeep } from "./values.ts";

/** Validates a value against a schema. @throws {InvalidArgumentError} naming the first invalid field. */
export function checked<T>(schema: v.GenericSchema<unknown, T>, input: unknown, what: string): T {
  const result = notTooDeep(what, () => v.safeParse(schema, input));
  if (result.success) return result.output;
  const [issue] = result.issues;
  const { message, received: found } = issue;
  // A parameter's list is one text to the caller, so an index would not help.
  const path = what === "the query" ? (issue.path?.[0]?.key as string) : v.getDotPath(issue);
  const field = path === null ? what : `${path} in ${what}`;
  if (issue.expected === "never") {
    const known = "entries" in schema ? Object.keys(schema.entries as object).join(", ") : "";
    throw new InvalidArgumentError({ field, expected: `one of ${known || "none"}`, found });
  }
  if (issue.path?.at(-1)?.origin === "key" && issue.input === undefined) {
    throw new InvalidArgumentError({ field, expected: "present", found: "nothing" });
  }
  // Our messages start with "Expected ". Those of valibot also include the received value.
  const isOwn = message.startsWith("Expected ") && !message.includes(" but received ");
  const expected = isOwn ? message.slice("Expected ".length) : (issue.expected ?? message);
  throw new InvalidArgumentError({ field, expected, found });
}
