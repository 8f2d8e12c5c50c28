/**
 * The syntax of a search, and the display of a match. The page, the server and the CLI share it.
 */

/** A search: either plain text or attribute terms. */
export interface ParsedSearch {
  /** Empty if there are terms. */
  readonly text: string;
  readonly terms: readonly string[];
}

/** The first field of a run in which a search found its text. */
export interface RunMatch {
  readonly field: "id" | "workflow" | "attribute" | "error";
  /** Name of the attribute; null for the other fields. */
  readonly name: string | null;
  /** The matching text, with a few characters before and after it. */
  readonly excerpt: string;
}

const TERM = /^[^\s=<>^]+\s*(\^=|>=|<|=)|^!\S/;
/**
 * A value may contain spaces, so terms are split only before a name that is followed by an
 * operator.
 */
const NEXT_TERM = /(?<!\s)\s+(?=[^\s=<>^]+\s*(?:\^=|>=|<|=))/;

/**
 * Parses `c_1071` as text and `customer = c-7 total>=100` as terms. Anything in double quotes is
 * text.
 */
export function parseSearch(search: string): ParsedSearch {
  const text = search.trim();
  const quoted = /^"(.+)"$/s.exec(text)?.[1];
  if (quoted !== undefined || !TERM.test(text)) return { text: quoted ?? text, terms: [] };
  const terms = text.split(NEXT_TERM).map((term) => term.replace(/\s*(\^=|>=|<|=)\s*/, "$1"));
  return { text: "", terms };
}

/** Returns a pattern that finds the text in any case. */
export function patternOf(text: string): RegExp {
  return new RegExp(RegExp.escape(text), "iu");
}

/** Returns the first match with its surroundings; null if there is none. */
export function excerptOf(text: string, pattern: RegExp): string | null {
  const found = pattern.exec(text);
  if (found === null) return null;
  const end = found.index + found[0].length;
  const before = text
    .slice(0, found.index)
    .slice(-40)
    .replace(/^.{3,}(.{12})$/su, "…$1");
  const after = text.slice(end, end + 80).replace(/^(.{30}).{3,}$/su, "$1…");
  return `${before}${found[0]}${after}`;
}
