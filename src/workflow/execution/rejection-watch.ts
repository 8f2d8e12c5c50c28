/**
 * Attributes unhandled rejections to the run in whose turn they happened. They become warnings of that run and never end the process. All
 * other rejections are left to Node.
 *
 * Node reports unhandled rejections between two macrotasks, and a turn is a macrotask of its own, so a report belongs to the run whose
 * turn it is. One handler serves all runtimes of the process.
 *
 * Step functions are called in such macrotasks too, so their immediate rejections are attributed in the same way. A rejection after one of
 * their own awaits cannot be attributed, and is left to Node.
 */

/** Handles a rejection. Returns false if it belongs to none of the taker's runs. */
export type RejectionTaker = (reason: unknown) => boolean;

/** The takers of this process, and the handler that calls them. */
interface Watch {
  readonly takers: Set<RejectionTaker>;
  readonly handler: (reason: unknown) => void;
}

/** Stored on `globalThis`, so that two copies of the package share one handler. With two, each would leave a rejection to the other. */
const WATCH_KEY: unique symbol = Symbol.for("raftwork.rejectionWatch");

/** Adds a taker. Returns a function that removes it. */
export function watchRejections(taker: RejectionTaker): () => void {
  const { takers, handler } = watchOfProcess();
  if (takers.size === 0) process.on("unhandledRejection", handler);
  takers.add(taker);
  return () => {
    if (!takers.delete(taker)) return;
    if (takers.size === 0) process.off("unhandledRejection", handler);
  };
}

function watchOfProcess(): Watch {
  const holder = globalThis as { [WATCH_KEY]?: Watch };
  holder[WATCH_KEY] ??= newWatch();
  return holder[WATCH_KEY];
}

function newWatch(): Watch {
  const takers = new Set<RejectionTaker>();
  return { takers, handler: (reason) => onUnhandledRejection(takers, reason) };
}

function onUnhandledRejection(takers: ReadonlySet<RejectionTaker>, reason: unknown): void {
  for (const taker of takers) if (taker(reason)) return;
  // If there are other handlers, they decide. Otherwise rethrow, because Node would end the process without this handler. If a flag
  // selects another mode, Node applies it regardless of handlers.
  if (process.listenerCount("unhandledRejection") === 1 && throwsByDefault()) throw reason;
}

/** Whether Node's mode for unhandled rejections is `throw`, the default. The last flag wins. */
function throwsByDefault(): boolean {
  const flags = [process.env["NODE_OPTIONS"] ?? "", ...process.execArgv].join(" ");
  const modes = Array.from(
    flags.matchAll(/--unhandled[-_]rejections[= ]([a-z-]+)/g),
    ([, mode]) => mode,
  );
  return (modes.at(-1) ?? "throw") === "throw";
}
