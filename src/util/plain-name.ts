/** A name without regard to case, blanks, hyphens and underscores: `data-dir`, `DATA_DIR` and `dataDir` are one. */
export function plainName(name: string): string {
  return name.replaceAll(/[-_\s]/g, "").toLowerCase();
}

/** The name of `names` that is most like the given one; null when none is. */
export function nearestName(given: string, names: Iterable<string>): string | null {
  const wanted = plainName(given);
  let best: { name: string; distance: number } | null = null;
  for (const name of names) {
    const distance = editDistance(wanted, plainName(name));
    if (distance < (best?.distance ?? Infinity)) best = { name, distance };
  }
  // Half of its letters may be wrong.
  return best !== null && best.distance <= wanted.length / 2 ? best.name : null;
}

/** Letters to insert, remove or replace (Levenshtein). */
function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, at) => at);
  for (let i = 0; i < from.length; i += 1) {
    const next = [i + 1];
    for (let j = 0; j < to.length; j += 1) {
      const replaced = (row[j] ?? 0) + (from[i] === to[j] ? 0 : 1);
      next.push(Math.min(replaced, (row[j + 1] ?? 0) + 1, (next[j] ?? 0) + 1));
    }
    row = next;
  }
  return row[to.length] ?? 0;
}
