/**
 * Attributes as they stand in an address or on a command line: `customer=c-7`, `city^=Ber`, `total>=100`, `total<200`, `!hold`. A text
 * does not say of what kind it is, so `total=12` finds the number and the string.
 */
import type { RunFilter } from "../api/description.ts";
import type { WantedAttribute, WantedRange, WantedValue } from "../api/wanted.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { isRoundedInteger } from "../util/json-text.ts";

const TERM = /^(.+?)(\^=|>=|<|=)(.*)$/su;
const TIME = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)?)?$/u;
const NUMBER = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/iu;

/** What terms ask of attributes. Of several with one name and `=`, one has to fit. @throws {InvalidArgumentError} for one that is none. */
export function attributesIn(terms: readonly string[]): RunFilter["attributes"] {
  const wanted = new Map<string, WantedAttribute>();
  for (const term of terms) {
    const [name, asked] = partsOf(term);
    const before = wanted.get(name);
    const both = before === undefined ? asked : together(before, asked);
    if (both === null && before !== undefined) {
      const expected = `one that fits to the others of ${JSON.stringify(name)}`;
      throw new InvalidArgumentError({ field: "attribute", expected, found: shown(term) });
    }
    wanted.set(name, both);
  }
  return Object.fromEntries(wanted);
}

function partsOf(term: string): readonly [name: string, wanted: WantedAttribute] {
  const [, name = "", operator, text = ""] = TERM.exec(term) ?? [];
  // `total<=5`, `stage!=done` and `!hold=true` would look for odd names and values, and find nothing.
  const isOther = (operator === "<" && text.startsWith("=")) || /^!|!$/.test(name);
  switch (isOther ? null : operator) {
    case "=":
      return [name, valuesOf(text)];
    case "^=":
      return [name, { prefix: text }];
    case ">=":
      return [name, { from: boundOf(text) } as WantedAttribute];
    case "<":
      return [name, { below: boundOf(text) } as WantedAttribute];
    default:
      if (operator === undefined && /^!./su.test(term)) return [term.slice(1), null];
      throw new InvalidArgumentError({
        field: "attribute",
        expected: "name=value, name^=beginning, name>=least, name<end or !name",
        found: shown(term),
      });
  }
}

/** Two terms of one name; null when they do not go together. */
function together(one: WantedAttribute, other: WantedAttribute): WantedAttribute {
  if (Array.isArray(one) && Array.isArray(other)) return [...one, ...other] as WantedValue[];
  if (!isRange(one) || !isRange(other)) return null;
  const isTwice = ("from" in one && "from" in other) || ("below" in one && "below" in other);
  return isTwice ? null : ({ ...one, ...other } as WantedAttribute);
}

type AnyRange = WantedRange<string> | WantedRange<number> | WantedRange<Date>;

function isRange(wanted: WantedAttribute): wanted is AnyRange {
  return typeof wanted === "object" && wanted !== null && ("from" in wanted || "below" in wanted);
}

function valuesOf(text: string): readonly WantedValue[] {
  const values: WantedValue[] = [text];
  const bound = boundOf(text);
  // The rounded number would be the id of something else.
  if (typeof bound !== "string" && !isRoundedInteger(text)) values.push(bound);
  if (text === "true" || text === "false") values.push(text === "true");
  return values;
}

function boundOf(text: string): string | number | Date {
  if (NUMBER.test(text) && Number.isFinite(Number(text))) return Number(text);
  const time = TIME.test(text) ? new Date(text) : null;
  return time === null || Number.isNaN(time.getTime()) ? text : time;
}

function shown(term: string): string {
  return JSON.stringify(term.slice(0, 100));
}
