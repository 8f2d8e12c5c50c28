/** Numbers on the command line. */
import { durationOfText } from "../util/duration.ts";
import { CommandError, EXIT } from "./command-error.ts";

/** A number; undefined when it is not given. @throws {CommandError} naming the flag and what was found. */
export function givenNumber(given: string | undefined, flag: string): number | undefined {
  return given === undefined ? undefined : checked(given, flag, "a number", Number.isFinite);
}

/** A whole number from `min` on; undefined when it is not given. @throws {CommandError} naming the flag and what was found. */
export function givenWhole(given: string, flag: string, min: number): number;
export function givenWhole(
  given: string | undefined,
  flag: string,
  min: number,
): number | undefined;
export function givenWhole(
  given: string | undefined,
  flag: string,
  min: number,
): number | undefined {
  if (given === undefined) return undefined;
  const expected = `a whole number from ${min}`;
  return checked(given, flag, expected, (value) => Number.isSafeInteger(value) && value >= min);
}

/** A duration such as `1 min` or `1m30s` in the form that the server takes. Any other text is passed on, and refused there. */
export function givenDuration(given: string): string;
export function givenDuration(given: string | undefined): string | undefined;
export function givenDuration(given: string | undefined): string | undefined {
  return given === undefined ? undefined : `${durationOfText(given) ?? given}`;
}

function checked(
  given: string,
  flag: string,
  ...[expected, fits]: [expected: string, fits: (value: number) => boolean]
): number {
  const text = given.trim();
  if (text !== "" && fits(Number(text))) return Number(text);
  throw new CommandError(`${flag}: expected ${expected}, found ${text || "none"}`, EXIT.usage);
}
