/**
 * An AbortController for signals that user code listens to. Node.js rethrows a listener's error in
 * a separate tick, where it cannot be caught and ends the process. So each listener is wrapped, and
 * its error goes to a callback instead.
 *
 * Caveat: listeners on a signal derived from this one (`AbortSignal.any`) are not guarded.
 */

import { catchRejection } from "../../../util/base/thenable.ts";

/** Receives the error that a listener throws or rejects with. */
export type ListenerFailed = (error: unknown) => void;

type Add = AbortSignal["addEventListener"];
type Listener = Parameters<Add>[1];

/** Creates a controller whose listeners are guarded. Its signal is otherwise native. */
export function guardedController(failed: ListenerFailed): AbortController {
  const controller = new AbortController();
  const { signal } = controller;
  // Reuse each listener's wrapper, because the signal compares listeners by identity to remove them
  // and to ignore duplicates.
  const wrappers = new WeakMap<object, (event: Event) => void>();
  const wrapped = (listener: Listener): Listener => {
    if (!isListener(listener)) return listener;
    return wrappers.getOrInsertComputed(listener, () => guarded(listener, failed));
  };
  // `onabort` needs no wrapper of its own, because its setter calls `addEventListener`.
  for (const name of ["addEventListener", "removeEventListener"] as const) {
    const native: Add = signal[name];
    Object.defineProperty(signal, name, {
      configurable: true,
      writable: true,
      value: (type: string, listener: Listener, options?: Parameters<Add>[2]) => {
        native.call(signal, type, wrapped(listener), options);
      },
    });
  }
  return controller;
}

function guarded(listener: Listener, failed: ListenerFailed): (event: Event) => void {
  return function (this: unknown, event: Event): void {
    try {
      const result: unknown =
        typeof listener === "function" ? listener.call(this, event) : listener.handleEvent(event);
      catchRejection(result, failed);
    } catch (error) {
      failed(error);
    }
  };
}

function isListener(listener: unknown): listener is Listener {
  return (typeof listener === "object" && listener !== null) || typeof listener === "function";
}
