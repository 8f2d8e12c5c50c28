/** Decodes files and request bodies, which must be UTF-8. */
import { InvalidArgumentError } from "../../errors/index.ts";

/** The character that Node.js puts in place of invalid bytes in arguments and variables. */
export const REPLACEMENT = "\ufffd";

const SAVE = "Save it as UTF-8; in PowerShell, use Set-Content -Encoding utf8 instead of >";
/** The start of a YAML line, up to a no-break space in its indentation or after its key. */
const NO_BREAK_SPACE = /^[ -]*(?:"?\w[\w.-]*"?: *)?\u00a0/;

/**
 * Decodes UTF-8, and drops a byte-order mark. `name` names the file in the error, which quotes none
 * of its content.
 *
 * @throws {InvalidArgumentError} for another encoding.
 */
export function fileText(bytes: Uint8Array, name = "the file", advice: string = SAVE): string {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    // UTF-16 without a byte-order mark can be valid UTF-8, with a zero beside each letter.
    if (!text.includes("\0")) return text;
  } catch {
    // Refused below.
  }
  const found = "other bytes, such as UTF-16 or Latin-1";
  throw new InvalidArgumentError({ field: name, expected: "UTF-8 text", found, advice });
}

/**
 * Like {@link fileText}, but also refuses what the YAML parser would misread without an error. It
 * takes a no-break space for a letter, and does not end a comment at a lone CR.
 */
export function yamlText(bytes: Uint8Array, name: string): string {
  const text = fileText(bytes, name);
  for (const [at, line] of text.split(/\r?\n/).entries()) {
    const refuse = (found: string, advice: string): never => {
      throw new InvalidArgumentError({
        field: `${name}:${at + 1}`,
        expected: "YAML or JSON",
        found,
        advice,
      });
    };
    if (line.includes("\r")) refuse("a line that ends in CR", "Save it with LF or CRLF");
    if (NO_BREAK_SPACE.test(line)) refuse("a no-break space (U+00A0)", "Type a plain space");
  }
  return text;
}

/**
 * Explains a YAML error at this offset if its line is indented with a tab, which the parser often
 * reports as something else. Otherwise returns null.
 */
export function tabAt(text: string, offset: number): string | null {
  // JSON may be indented with tabs.
  if (/^\s*[[{]/.test(text)) return null;
  const line = text.slice(text.lastIndexOf("\n", offset - 1) + 1);
  return /^[ -]*\t/.test(line) ? "a tab in the indentation; YAML needs spaces" : null;
}
