/** Human-readable sizes. */

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

/** Formats a size, such as `512 B`, `1.0 MiB` or `12 GiB`. */
export function byteText(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const figure = bytes / 1024 ** power;
  return `${figure < 10 && power > 0 ? figure.toFixed(1) : Math.round(figure)} ${UNITS[power]}`;
}
