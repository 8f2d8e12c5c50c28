/**
 * Keeps the calls of the inbox on one transaction in the order in which they were made.
 *
 * A statement that follows a rollback on the same connection commits by itself. So a call hands its statement to the transaction before it
 * returns, as a plain query does. Only an asynchronous schema prevents that. Its call then holds back the later calls, and no call rejects
 * until all of them have sent their statements, because the caller answers a rejection with the rollback.
 */

/** For a transaction, or for calls that were made together: resolves when the last call that had to wait has had its turn. */
const lastTurns = new WeakMap<object, Promise<unknown>>();
/** Stands for the calls that are being made together, as in one `Promise.all`. Each of them may wrap the transaction in a new function. */
let together: object | null = null;

/** Calls `prepare` at once, and `send` with its result as soon as the earlier calls allow it. Resolves with that result after `send`. */
export async function inCallOrder<T>(
  tx: object,
  prepare: () => T | Promise<T>,
  send: (prepared: T) => Promise<void>,
): Promise<T> {
  const keys = keysOf(tx);
  try {
    const isFirst = !keys.some((key) => lastTurns.has(key));
    const prepared = isFirst ? prepare() : new Promise<T>((resolve) => resolve(prepare()));
    const { sent } =
      prepared instanceof Promise
        ? await inTurn(keys, prepared, (value) => ({ sent: send(value) }))
        : { sent: send(prepared) };
    await sent;
    return await prepared;
  } catch (error) {
    // The calls that follow in the same `Promise.all` may not have been made yet.
    await Promise.resolve();
    await inTurn(keys, Promise.resolve(), ignore);
    throw error;
  }
}

function keysOf(tx: object): object[] {
  if (together === null) queueMicrotask(() => (together = null));
  together ??= {};
  // A pool of `pg` serves unrelated requests, which must not wait for each other's schemas.
  return "totalCount" in tx ? [together] : [together, tx];
}

/** Calls `use` with a value after the earlier turns. Later turns wait for this one, also if the value rejects. */
function inTurn<T, R>(
  keys: readonly object[],
  value: Promise<T>,
  use: (value: T) => R,
): Promise<R> {
  const earlier = keys.map((key) => lastTurns.get(key) ?? Promise.resolve());
  const result = Promise.allSettled([value, ...earlier]).then(() => value.then(use));
  const end = (): void => {
    for (const key of keys) if (lastTurns.get(key) === turn) lastTurns.delete(key);
  };
  const turn = result.then(end, end);
  for (const key of keys) lastTurns.set(key, turn);
  return result;
}

function ignore(): void {}
