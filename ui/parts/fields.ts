/** Reads the fields of a form. */
import { parseJson } from "../../src/util/text/json-text.ts";

/** Returns the trimmed text of a field; "" if there is none. */
export function textField(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === "string" ? value.trim() : "";
}

/** Parses a field as JSON; returns undefined if it is empty. @throws {JsonError} */
export function jsonField(form: FormData, name: string): unknown {
  const text = textField(form, name);
  if (text === "") return undefined;
  const parsed = parseJson(text);
  if (parsed.type === "value") return parsed.value;
  if (parsed.type === "rounded") throw new JsonError(`This integer is too long: ${parsed.found}`);
  const isMeantAsText = !/^[[{"]/.test(text);
  const help = isMeantAsText
    ? `A string needs quotes: ${JSON.stringify(text)}`
    : `It has ${parsed.found}.`;
  throw new JsonError(`This is not valid JSON. ${help}`);
}

/** A field does not contain valid JSON. The message is meant for the user. */
export class JsonError extends Error {}
