/**
 * Tracks whether any code still listens to a promise. A wait for a signal that has lost a
 * `Promise.race`, say against a sleep, stays pending. It must not take the signal that is meant for
 * the next wait, because no code would see that signal.
 *
 * Tracked promises get a prototype with its own `then` and `constructor`. `await` reads only
 * `constructor`. Combinators (Promise.race and the like) read it too, and then call `then` with
 * native callbacks, one or both of which they share among their promises. Once a shared callback
 * has been called for one promise, that combinator no longer listens to the others.
 *
 * Any other use counts as a listener. The order of microtasks is the same as for a native promise;
 * a test compares them.
 */

import type { ReplayRules } from "../../../model/base/replay-rules.ts";

/** A native callback that was passed to `then`. */
interface NativeCallback {
  isCalled: boolean;
  /**
   * True if user code, and not a combinator, passed the callback to `then`. A call of it then does
   * not show that a race is over.
   */
  isFromUserCode: boolean;
}

class Listeners {
  /** Reads of `constructor`: one for each `await`, and one for each combinator. */
  #reads = 0;
  #combined = 0;
  /** Callbacks of the combinators that may still listen. */
  #callbacks: (readonly NativeCallback[])[] = [];
  #hasPermanentListener = false;
  /**
   * With `followsThen`: the listeners of the promises that `then` has returned, which count instead
   * of its callbacks. Otherwise null.
   */
  readonly derived: Listeners[] | null;
  observedAgain: (() => void) | null = null;

  constructor(followsThen: boolean) {
    this.derived = followsThen ? [] : null;
  }

  get hasListener(): boolean {
    if (this.#hasPermanentListener || this.#reads > this.#combined) return true;
    if (this.derived?.some(({ hasListener }) => hasListener) === true) return true;
    this.#callbacks = this.#callbacks.filter(
      (functions) => !functions.some(({ isCalled, isFromUserCode }) => isCalled && !isFromUserCode),
    );
    return this.#callbacks.length > 0 || (this.#combined === 0 && !this.derived?.length);
  }

  get isUsed(): boolean {
    return this.#hasPermanentListener || this.#reads > 0 || Boolean(this.derived?.length);
  }

  get isAwaited(): boolean {
    return this.isUsed && this.hasListener;
  }

  get isCombined(): boolean {
    return this.#combined > 0 || this.derived?.some(({ isCombined }) => isCombined) === true;
  }

  read(): void {
    this.#listens();
    this.#reads += 1;
  }

  combined(functions: readonly NativeCallback[]): void {
    this.#callbacks.push(functions);
    this.#combined += 1;
  }

  observedDirectly(): void {
    this.#listens();
    this.#hasPermanentListener = true;
  }

  /**
   * Counts the listeners of `promise.then(...)` as listeners of `promise`, so that both lose a race
   * together.
   */
  follow(derived: Listeners): void {
    this.#listens();
    this.derived?.push(derived);
    derived.observedAgain = () => {
      this.#listens();
    };
  }

  #listens(): void {
    if (this.observedAgain !== null && !this.hasListener) this.observedAgain();
  }
}

const known = new WeakMap<object, Listeners>();
const nativeCallbacks = new WeakMap<object, NativeCallback>();
/**
 * Listeners of the promise whose `constructor` was read last. A combinator calls `then` right after
 * that read.
 */
let lastRead: Listeners | null = null;
/**
 * True while this module calls the native `then`, whose read of `constructor` must not count as a
 * listener.
 */
let isInside = false;

// oxlint-disable-next-line typescript/unbound-method -- called with the promise as its `this`
const nativeThen: Promise<unknown>["then"] = Promise.prototype.then;
type Reaction = ((input: unknown) => unknown) | null | undefined;

/**
 * Starts tracking the listeners of a promise, and returns it. Earlier listeners are not seen. With
 * `followsThen`, a callback of `then` stops counting as a listener once the promise that `then`
 * returned has lost its race.
 */
export function trackListeners<P extends Promise<unknown>>(promise: P, followsThen = false): P {
  if (known.has(promise)) return promise;
  known.set(promise, new Listeners(followsThen));
  return Object.setPrototypeOf(promise, TRACKED) as P;
}

/**
 * Tracks a promise as far as the run's replay rules say. Tracking decides which wait gets a signal,
 * so older runs must replay without it.
 */
export function trackUnder<P extends Promise<unknown>>(rules: ReplayRules, promise: P): P {
  return rules.tracksListeners ? trackListeners(promise, rules.tracksAllRaces) : promise;
}

/**
 * Suppresses the unhandled rejection of a promise without counting as a listener, and returns the
 * promise.
 */
export function suppressUnhandled<P extends Promise<unknown>>(
  promise: P,
  onRejected: (error: unknown) => void = () => {},
): P {
  isInside = true;
  void Reflect.apply(nativeThen, promise, [undefined, onRejected]);
  isInside = false;
  return promise;
}

/** True if a tracked promise has never had a listener. */
export function isUnused(promise: Promise<unknown>): boolean {
  return known.get(promise)?.isUsed === false;
}

/** True if a tracked promise has been passed to `Promise.race` or another combinator. */
export function isCombined(promise: Promise<unknown>): boolean {
  return known.get(promise)?.isCombined === true;
}

/** True if a promise has a listener that its result can still reach. */
export function isAwaited(promise: Promise<unknown>): boolean {
  return known.get(promise)?.isAwaited ?? true;
}

/**
 * False if the promise was only used in races that are over. True if it has had no listener yet,
 * because it may still be awaited.
 */
export function hasListener(promise: Promise<unknown>): boolean {
  return known.get(promise)?.hasListener ?? true;
}

/** Calls back when a promise that had lost its listeners gets a new one. */
export function whenObservedAgain(promise: Promise<unknown>, callback: () => void): void {
  const listeners = known.get(promise);
  if (listeners !== undefined) listeners.observedAgain = callback;
}

const TRACKED: object = Object.create(Promise.prototype, {
  constructor: {
    get(this: object) {
      const listeners = known.get(this);
      if (listeners !== undefined && !isInside) {
        listeners.read();
        lastRead = listeners;
      }
      return Promise;
    },
  },
  // oxlint-disable-next-line unicorn/no-thenable -- the prototype of promises
  then: {
    value: function then(this: Promise<unknown>, onFulfilled: Reaction, onRejected: Reaction) {
      const listeners = known.get(this);
      const isRead = lastRead !== null && lastRead === listeners;
      lastRead = null;
      const isCombined = isNativeCallback(onFulfilled) && isNativeCallback(onRejected);
      const functions = isCombined
        ? [onFulfilled, onRejected].map((one) => nativeCallbackOf(one, isRead))
        : [];
      const follows = !isCombined && listeners !== undefined && listeners.derived !== null;
      if (isCombined && isRead) listeners?.combined(functions);
      else if (!follows) listeners?.observedDirectly();
      isInside = true;
      const [fulfilled, rejected] = functions;
      const derived = Reflect.apply(nativeThen, this, [
        noted(onFulfilled, fulfilled),
        noted(onRejected, rejected),
      ]);
      isInside = false;
      // Track the promise that `then` returns too. If it wins a race, that is the only way to see
      // that the others have lost.
      if (!isCombined) void trackListeners(derived, follows);
      if (follows) listeners.follow(known.get(derived) as Listeners);
      return derived;
    },
  },
}) as object;

function nativeCallbackOf(reaction: object, isRead: boolean): NativeCallback {
  const found = nativeCallbacks.getOrInsertComputed(reaction, () => ({
    isCalled: false,
    isFromUserCode: false,
  }));
  if (!isRead) found.isFromUserCode = true;
  return found;
}

function noted(reaction: Reaction, function_: NativeCallback | undefined): Reaction {
  if (function_ === undefined || typeof reaction !== "function") return reaction;
  return (value) => {
    function_.isCalled = true;
    return reaction(value);
  };
}

const ANONYMOUS_NATIVE = "function () { [native code] }";

/**
 * True for the resolving functions that a combinator passes to `then`. Bound functions print as
 * native code too, but have a name.
 */
function isNativeCallback(reaction: Reaction): reaction is (input: unknown) => unknown {
  return (
    typeof reaction === "function" &&
    reaction.name === "" &&
    Function.prototype.toString.call(reaction) === ANONYMOUS_NATIVE
  );
}
