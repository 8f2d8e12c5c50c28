/** Users' text on a terminal: what could move the cursor, change colours or the order of letters is shown as an escape. */

// Control characters but line feed and tab, and those that change the direction of text (UAX 9).
const UNSAFE = /[^\P{Cc}\n\t]|[\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** The text, safe to be written to a terminal. */
export function asTerminalText(text: string): string {
  return text.replaceAll(UNSAFE, (found) => {
    const code = found.charCodeAt(0).toString(16).padStart(4, "0");
    return `\\u${code}`;
  });
}
