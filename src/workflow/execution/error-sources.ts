/** Remembers which operation each error came from, so that a run that fails can name the operations that made it fail. */

/** The key of the operation that each error came from. */
const sources = new WeakMap<object, string>();
/** Maximum number of errors that are read behind one. */
const ERRORS_MAX = 10_000;
/** Maximum length of all keys that a failure names. A fork also repairs the failed steps after the first. */
const KEYS_LENGTH_MAX = 8192;

/** Notes that an error came from an operation. So did its causes, which the function may throw instead. Returns the error. */
export function cameFrom<E>(error: E, key: string): E {
  for (const one of errorsIn(error)) sources.set(one, key);
  return error;
}

/** Returns the keys of the operations that an error or its causes came from, as many as fit into the end of a run. */
export function sourcesOf(error: unknown): string[] {
  const keys = new Set(Array.from(errorsIn(error)).flatMap((one) => sources.get(one) ?? []));
  let length = 0;
  return [...keys].filter((key) => (length += key.length) <= KEYS_LENGTH_MAX);
}

/** Returns an error with all that it wraps. */
function errorsIn(error: unknown): Set<object> {
  const found = new Set<object>();
  const add = (one: unknown): void => {
    if (typeof one === "object" && one !== null && found.size < ERRORS_MAX) found.add(one);
  };
  add(error);
  for (const one of found) {
    try {
      const { cause, errors, error: inner, suppressed } = one as Record<string, unknown>;
      for (const next of [cause, inner, suppressed]) add(next);
      if (Array.isArray(errors)) errors.slice(0, ERRORS_MAX).forEach(add);
    } catch {
      // A getter of the user's error threw. The others still count.
    }
  }
  return found;
}
