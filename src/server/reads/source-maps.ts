/**
 * Maps positions in compiled files to their sources, for processes that run without
 * `--enable-source-maps`. A file is read once: the process keeps running the code that it loaded.
 */
import { readFileSync, statSync } from "node:fs";
import nodeModule, { type SourceMap, type SourceMapPayload, type SourceMapping } from "node:module";
import { pathToFileURL } from "node:url";

/** A position in a file. Line and column count from 1. */
export interface Position {
  /** A path or a URL. */
  readonly location: string;
  readonly line: number;
  readonly column: number;
}

/** Larger files are ignored, because a map is parsed on the main thread. */
const FILE_BYTES_MAX = 8 * 1024 * 1024;
const CACHED_MAX = 200;
const MARK = "//# sourceMappingURL=";

/** By the path of the compiled file, oldest first; null if it has no usable map. */
const cached = new Map<string, { readonly map: SourceMap; readonly base: URL } | null>();

/** Returns the source of a position in a local JavaScript file; null if there is no map for it. */
export function originalPosition({ location: path, line, column }: Position): Position | null {
  if (!/\.[cm]?js$/.test(path)) return null;
  const found = cached.getOrInsertComputed(path, () => readMap(pathToFileURL(path)));
  const [oldest = path] = cached.keys();
  if (cached.size > CACHED_MAX) cached.delete(oldest);
  if (!found) return null;
  const entry: Partial<SourceMapping> = found.map.findEntry(line - 1, column - 1);
  const { generatedLine, originalSource, originalLine = 0, originalColumn = 0 } = entry;
  // On a line without mappings, the entry is that of an earlier line.
  if (generatedLine !== line - 1) return null;
  if (!originalSource || !URL.canParse(originalSource, found.base.href)) return null;
  const location = new URL(originalSource, found.base).href;
  return { location, line: originalLine + 1, column: originalColumn + 1 };
}

function readMap(file: URL): { readonly map: SourceMap; readonly base: URL } | null {
  try {
    const code = readBounded(file);
    const at = code.lastIndexOf(MARK);
    if (at < 0) return null;
    const url = new URL(code.slice(at + MARK.length).split(/\s/, 1)[0] ?? "", file);
    const isInline = url.protocol === "data:";
    const text = isInline
      ? Buffer.from(url.href.slice(url.href.indexOf(",") + 1), "base64").toString()
      : readBounded(url);
    // The sources' texts are most of a map, and are not needed.
    const payload = { ...(JSON.parse(text) as SourceMapPayload), sourcesContent: [] };
    const root = payload.sourceRoot ? payload.sourceRoot.replace(/\/?$/, "/") : "";
    return { map: new nodeModule.SourceMap(payload), base: new URL(root, isInline ? file : url) };
  } catch {
    // The file or its map is missing or malformed, so the compiled position is shown.
    return null;
  }
}

/**
 * Returns "" for a large file, or one that is not regular. Throws for a URL that is not a file's.
 */
function readBounded(file: URL): string {
  const stats = statSync(file);
  return stats.isFile() && stats.size <= FILE_BYTES_MAX ? readFileSync(file, "utf8") : "";
}
