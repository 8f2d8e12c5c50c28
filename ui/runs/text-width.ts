/** Measures text in the page's font without a layout. */

const context = document.createElement("canvas").getContext("2d");
const widths = new Map<string, number>();
const WIDTHS_MAX = 5000;

/** Returns the width in px at a font size of 13.5 px. */
export function textWidth(text: string): number {
  const known = widths.get(text);
  if (known !== undefined) return known;
  if (context === null) return text.length * 8;
  if (widths.size === 0) context.font = `13.5px ${getComputedStyle(document.body).fontFamily}`;
  const { width } = context.measureText(text);
  // Cache only after the font has loaded. Until then the browser measures a fallback font.
  if (document.fonts.status === "loaded" && widths.size < WIDTHS_MAX) widths.set(text, width);
  return width;
}
