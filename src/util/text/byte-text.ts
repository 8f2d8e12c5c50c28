/** Human-readable sizes. */

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];
/**
 * `4MiB`, `4 MB`, `512B`, or `4Mi` as in Kubernetes. `4M` is left out: tools disagree on what it
 * means.
 */
const SIZE = /^([\d._,]+)\s*(?:b|([kmg])(i|ib|b))$/i;

/** A number of bytes, or a text such as `"8MiB"` or `"500 kB"`. */
export type ByteSize =
  number | `${number}${"" | " "}${"B" | "kB" | "MB" | "GB" | "KiB" | "MiB" | "GiB"}`;

/** Splits the text of a size. `digits` is empty if it is none. */
export function sizeParts(text: string): { digits: string; unitBytes: number } {
  const [, digits = "", prefix = "", base = ""] = SIZE.exec(text) ?? [];
  const power = prefix === "" ? 0 : "kmg".indexOf(prefix.toLowerCase()) + 1;
  return { digits, unitBytes: (/^i/i.test(base) ? 1024 : 1000) ** power };
}

/** Returns the bytes of a size; NaN for a text that is none. */
export function bytesOf(size: ByteSize): number {
  if (typeof size !== "string") return size;
  const { digits, unitBytes } = sizeParts(size);
  return digits === "" ? Number.NaN : Math.round(Number(digits) * unitBytes);
}

/** Formats a size, such as `512 B`, `1.0 MiB` or `12 GiB`. */
export function byteText(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const figure = bytes / 1024 ** power;
  return `${figure < 10 && power > 0 ? figure.toFixed(1) : Math.round(figure)} ${UNITS[power]}`;
}
