/** Maps keyed by user-chosen names, with a bounded size. */

/**
 * Limit on workflows, and on steps per workflow, that are counted separately. Further ones are
 * counted together.
 */
const NAMES_MAX = 500;
const OTHER = "other";

/** Returns the value for a name, creating it if needed. Names beyond the limit share one value. */
export function bounded<T>(all: Map<string, T>, name: string, make: () => T): T {
  const known = all.get(name);
  if (known !== undefined) return known;
  const key = all.size < NAMES_MAX ? name : OTHER;
  return all.getOrInsertComputed(key, make);
}
