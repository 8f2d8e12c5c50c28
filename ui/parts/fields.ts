/** Reads the fields of a form. */
import { parseJson } from "../../src/util/json-text.ts";

/** The text of a field, without blanks around it; "" when there is none. */
export function textField(form: FormData, name: string): string {
  const value = form.get(name);
  return typeof value === "string" ? value.trim() : "";
}

/** The value of a field in which somebody has written JSON; undefined for an empty one. @throws {JsonError} */
export function jsonField(form: FormData, name: string): unknown {
  const text = textField(form, name);
  if (text === "") return undefined;
  const parsed = parseJson(text);
  if (parsed.type === "value") return parsed.value;
  if (parsed.type === "rounded") throw new JsonError(`This integer is too long: ${parsed.found}`);
  const isMeantAsText = !/^[[{"]/.test(text);
  const help = isMeantAsText
    ? `A text needs quotes: ${JSON.stringify(text)}`
    : `It has ${parsed.found}.`;
  throw new JsonError(`This is not valid JSON. ${help}`);
}

/** A pattern that only this text fits. */
export function exactly(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|/\-&!#%,:;<=>@`~]/g, (character) => {
    const code = character.codePointAt(0) ?? 0;
    return `\\x${code.toString(16).padStart(2, "0")}`;
  });
}

/** What was written is no JSON. The message is for the one who wrote it. */
export class JsonError extends Error {}
