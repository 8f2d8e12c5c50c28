/**
 * Converts the text of an option to its value, and finds values that were probably meant
 * differently. Ranges are checked by the runtime.
 */
import { parse } from "yaml";
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { sizeParts } from "../util/text/byte-text.ts";
import { DURATION_FORMS, durationOfText } from "../util/text/duration.ts";
import { plainName } from "../util/text/plain-name.ts";
import { parseSwitch } from "../util/text/switch-text.ts";
import { OPTION_KINDS, type OptionKind } from "./option-kinds.ts";

/** Choices whose value is not the lower-cased text, by normalised name. */
const CHOICES: ReadonlyMap<string, string> = new Map([
  ["oneviction", "onEviction"],
  ["terminatedelsewhere", "terminatedElsewhere"],
  ["warning", "warn"],
]);
/** Deeper than any option: `cluster.discovery` is a list of objects with lists. */
const DEPTH_MAX = 4;

/** Converts an option's raw value according to its kind. @throws {InvalidArgumentError} */
export function optionValue(input: unknown, kind: OptionKind, field: string): unknown {
  if (typeof input === "string") return fromText(input, kind, field);
  if (kind === "data") return discoveryOf(input, field);
  if (kind === "signals" && Array.isArray(input)) {
    return mapTexts(input, (name) => name.toUpperCase());
  }
  if (kind !== "nodes" || typeof input !== "object" || input === null) return input;
  // Nodes may be a list of strings, or a map from id to address.
  if (!Array.isArray(input)) {
    return Object.entries(input).map(([nodeId, address]) => ({ nodeId, address }));
  }
  return input.flatMap((one: unknown) =>
    typeof one === "string" ? fromText(one, kind, field) : [one],
  );
}

function fromText(value: string, kind: OptionKind, field: string): unknown {
  const text = value.trim();
  const refuse = (expected: string): never => {
    throw new InvalidArgumentError({ field, expected, found: describeValue(value) });
  };
  switch (kind) {
    case "number":
      return numberOf(text) ?? refuse("a number");
    case "bytes":
      return numberOf(text) ?? parseSize(text, field) ?? refuse("bytes, or a size such as 4MiB");
    case "duration":
      return numberOf(text) ?? durationOfText(text) ?? refuse(DURATION_FORMS);
    case "switch":
      return parseSwitch(text) ?? refuse("true or false");
    case "choice":
      return CHOICES.get(plainName(text)) ?? text.toLowerCase();
    case "list":
      return listOf(text);
    case "signals":
      return listOf(text.toUpperCase());
    case "nodes":
      return listOf(text).map((one) => {
        const at = one.indexOf("=");
        if (at <= 0) refuse("a list of nodeId=host:port");
        return { nodeId: one.slice(0, at).trim(), address: one.slice(at + 1).trim() };
      });
    case "data":
      return discoveryOf(dataOf(text, refuse), field);
    default:
      return text;
  }
}

function numberOf(text: string): number | undefined {
  const value = text === "" ? Number.NaN : Number(text.replaceAll(/[_,](?=\d{3})/g, ""));
  return Number.isFinite(value) ? value : undefined;
}

function parseSize(text: string, field: string): number | undefined {
  const { digits, unitBytes } = sizeParts(text);
  const count = numberOf(digits);
  if (count === undefined) return undefined;
  checkUnambiguous(digits, count, field);
  return Math.round(count * unitBytes);
}

function dataOf(text: string, refuse: (expected: string) => never): unknown {
  try {
    return parse(text, { merge: true });
  } catch {
    return refuse("a value as JSON or YAML");
  }
}

/** Converts the fields of discovery sources that are not text. */
function discoveryOf(input: unknown, field: string): unknown {
  const sourceOf = (source: unknown): unknown => {
    if (!isData(source)) return source;
    const result = { ...source };
    for (const [key, kind] of [
      ["port", "number"],
      ["refresh", "duration"],
    ] as const) {
      const value = source[key];
      if (typeof value === "string") result[key] = fromText(value, kind, `${key} of ${field}`);
    }
    return result;
  };
  return Array.isArray(input) ? input.map(sourceOf) : sourceOf(input);
}

function listOf(text: string): string[] {
  const parts = text.split(/[,\n]/).map((part) => part.trim());
  return parts.filter((part) => part !== "");
}

/**
 * Applies `map` to each string and key in a value. Objects with methods, which a module may export,
 * are left unchanged.
 */
export function mapTexts(value: unknown, map: (text: string) => string, depth = 0): unknown {
  if (typeof value === "string") return map(value);
  if (depth === DEPTH_MAX) return value;
  const inner = (one: unknown): unknown => mapTexts(one, map, depth + 1);
  if (Array.isArray(value)) return value.map(inner);
  if (!isData(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [map(key), inner(one)]));
}

/** True for a plain object without methods. */
export function isData(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object" || value === null) return false;
  const hasMethods = Object.values(value).some((one) => typeof one === "function");
  return Object.getPrototypeOf(value) === Object.prototype && !hasMethods;
}

/**
 * @throws {InvalidArgumentError} for a number such as `100.000`: in many countries that dot
 * separates thousands.
 */
export function checkUnambiguous(written: unknown, value: unknown, field: string): void {
  if (typeof written !== "string" || typeof value !== "number") return;
  const text = written.trim();
  if (!/^[1-9]\d{0,2}\.\d{3}$/.test(text)) return;
  const found = `${text}, which can mean ${value} or ${text.replace(".", "")}; write one of these`;
  throw new InvalidArgumentError({ field, expected: "an unambiguous number", found });
}

/**
 * `written` is the option before {@link optionValue} converts it.
 * @throws {InvalidArgumentError} for a number without a unit that is too small to be meant as
 * milliseconds or bytes.
 */
export function checkUnit(path: string, written: unknown, value: unknown, field: string): void {
  if (path === "cluster.discovery") {
    for (const { refresh } of [value].flat().filter(isData)) {
      checkUnit("refresh", refresh, refresh, `refresh of ${field}`);
    }
    return;
  }
  const hasUnit = typeof written === "string" && numberOf(written.trim()) === undefined;
  if (hasUnit || typeof value !== "number" || value <= 0 || path.endsWith("Ms")) return;
  const refuseBelow = (limit: number, unit: string, meant: string): void => {
    if (value >= limit) return;
    throw new InvalidArgumentError({
      field,
      expected: `a number with a unit, or at least ${limit} (${unit})`,
      found: `${value}`,
      advice: `Write ${value}${meant}, or ${value}${unit} if you mean that`,
    });
  };
  const kind = path === "refresh" ? "duration" : OPTION_KINDS.get(path);
  if (kind === "bytes") refuseBelow(1024, "B", "MiB");
  // Up to a year in days, or a month in seconds.
  if (path === "retention.age") refuseBelow(3_600_000, "ms", value <= 366 ? "d" : "s");
  if (kind === "duration") refuseBelow(500, "ms", "s");
}
