/** The reducer that Raftwork ships. */

/**
 * The reducer for a key of a graph's state that parallel nodes may overwrite: the write that is
 * committed last wins. Unlike other reducers, it also applies to changes in `globalState`.
 *
 * @example
 * ```ts
 * const pages = defineGraph<{ lastPage?: number }, { read: number }>({
 *   name: "pages",
 *   version: 1,
 *   reducers: { lastPage: lastWins },
 *   nodes: { read: (_ctx, _state, page) => ({ update: { lastPage: page } }) },
 * });
 * ```
 */
export function lastWins<T>(_current: T, written: T): T {
  return written;
}
