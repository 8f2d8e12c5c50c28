/** Reads and validates request bodies and parameters. */
import * as v from "valibot";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { strictText } from "../util/file-text.ts";
import { parseJson } from "../util/json-text.ts";

/**
 * Parses a request body and validates it against the schema. An empty body counts as `{}`.
 *
 * @throws {InvalidArgumentError} if it is not UTF-8 JSON, has an integer that would be rounded, or does not match the schema.
 * @throws {PayloadTooLargeError} if it exceeds `limitBytes`; the rest is not read.
 */
export async function bodyOf<T>(
  request: Request,
  schema: v.GenericSchema<unknown, T>,
  limitBytes: number,
): Promise<T> {
  const text = await textOf(request, limitBytes);
  const parsed = parseJson(text === "" ? "{}" : text);
  if (parsed.type !== "value") throw new InvalidArgumentError({ field: "the body", ...parsed });
  return checked(schema, parsed.value, "the body");
}

/** Validates a value against a schema. @throws {InvalidArgumentError} naming the first invalid field. */
export function checked<T>(schema: v.GenericSchema<unknown, T>, input: unknown, what: string): T {
  const result = v.safeParse(schema, input);
  if (result.success) return result.output;
  const [issue] = result.issues;
  const { message, received: found } = issue;
  const path = v.getDotPath(issue);
  const field = path === null ? what : `${path} in ${what}`;
  if (issue.expected === "never") {
    const known = "entries" in schema ? Object.keys(schema.entries as object).join(", ") : "";
    throw new InvalidArgumentError({ field, expected: `one of ${known || "none"}`, found });
  }
  // Our messages start with "Expected ". Those of valibot also include the received value.
  const isOwn = message.startsWith("Expected ") && !message.includes(" but received ");
  const expected = isOwn ? message.slice("Expected ".length) : (issue.expected ?? message);
  throw new InvalidArgumentError({ field, expected, found });
}

async function textOf(request: Request, limitBytes: number): Promise<string> {
  if (request.body === null) return "";
  const chunks: Uint8Array[] = [];
  let actualBytes = 0;
  for await (const chunk of request.body as ReadableStream<Uint8Array>) {
    actualBytes += chunk.length;
    if (actualBytes > limitBytes) {
      throw new PayloadTooLargeError({ field: "the body", limitBytes, actualBytes });
    }
    chunks.push(chunk);
  }
  return strictText(Buffer.concat(chunks), "the body");
}
