/**
 * Parses command-line arguments: JSON values (`-` reads stdin), idempotency keys, numbers and
 * durations.
 */
import { buffer } from "node:stream/consumers";
import type { Value } from "../../http-api/answers.ts";
import { durationOfText } from "../../util/text/duration.ts";
import { fileText, REPLACEMENT } from "../../util/text/file-text.ts";
import { parseJson } from "../../util/text/json-text.ts";
import { CommandError, EXIT } from "./command-error.ts";

const SHOWN_MAX = 60;

/**
 * Parses a JSON argument; returns undefined if it is omitted.
 *
 * @throws {CommandError} if it is not JSON, or has an integer that would be rounded.
 * @throws {InvalidArgumentError} if stdin is not UTF-8.
 */
export async function jsonArgument(
  text: string | undefined,
  field: string,
): Promise<Value | undefined> {
  if (text === undefined) return undefined;
  const refuse = (expected: string, found: string): never => {
    throw new CommandError(`${field}: expected ${expected}, found ${found}`, EXIT.usage);
  };
  // Node has already decoded the arguments, so the replacement character is the only trace of an
  // invalid byte.
  if (text.includes(REPLACEMENT)) {
    const at = text.indexOf(REPLACEMENT) + 1;
    refuse(
      "UTF-8",
      `an invalid byte at character ${at} (write \\ufffd if you mean that character)`,
    );
  }
  const source = text === "-" ? fileText(await buffer(process.stdin), field) : text;
  const parsed = parseJson(source);
  if (parsed.type === "value") return parsed.value as Value;
  if (parsed.type === "rounded") return refuse(parsed.expected, parsed.found);
  // The text is shown because the shell may have removed its quotes.
  const shown = source.length > SHOWN_MAX ? `${source.slice(0, SHOWN_MAX)}…` : source;
  const found = source.trim() === "" ? "none" : `${parsed.found}, in ${shown.trimEnd()}`;
  return refuse(`JSON, such as '{"cents":5}' or '"text"'`, found);
}

/** Validates a value for the `idempotency-key` header. @throws {CommandError} */
export function checkKey(key: string | undefined): string | undefined {
  if (key === undefined || /^[\x21-\x7e]{1,256}$/.test(key)) return key;
  const expected = "1 to 256 printable ASCII characters without spaces";
  throw new CommandError(`--key: expected ${expected}, found ${key || "none"}`, EXIT.usage);
}

/**
 * Parses a number; returns undefined if it is omitted.
 * @throws {CommandError} naming the flag and the value.
 */
export function numberArgument(text: string | undefined, flag: string): number | undefined {
  return text === undefined ? undefined : checked(text, flag, "a number", Number.isFinite);
}

/**
 * Parses an integer of at least `min`; returns undefined if it is omitted.
 * @throws {CommandError} naming the flag and the value.
 */
export function integerArgument(text: string, flag: string, min: number): number;
export function integerArgument(
  text: string | undefined,
  flag: string,
  min: number,
): number | undefined;
export function integerArgument(
  text: string | undefined,
  flag: string,
  min: number,
): number | undefined {
  if (text === undefined) return undefined;
  const expected = `an integer of at least ${min}`;
  return checked(text, flag, expected, (value) => Number.isSafeInteger(value) && value >= min);
}

/**
 * Converts a duration such as `1 min` or `1m30s` to the server's format. Other text is passed on
 * for the server to refuse.
 */
export function durationArgument(text: string): string;
export function durationArgument(text: string | undefined): string | undefined;
export function durationArgument(text: string | undefined): string | undefined {
  return text === undefined ? undefined : `${durationOfText(text) ?? text}`;
}

function checked(
  input: string,
  flag: string,
  ...[expected, fits]: [expected: string, fits: (value: number) => boolean]
): number {
  const text = input.trim();
  if (text !== "" && fits(Number(text))) return Number(text);
  throw new CommandError(`${flag}: expected ${expected}, found ${text || "none"}`, EXIT.usage);
}
