/**
 * Tracks whether a promise has a listener, that is, whether its result can still reach a listener. A wait that has lost its race must not take
 * the signal meant for the next wait.
 *
 * Tracked promises get a prototype with its own `then` and `constructor`. `await` reads only `constructor`. Combinators (Promise.race and
 * the like) read it too, and then call `then` with native callbacks, one or both of which they share among their promises. Once a shared
 * callback has been called for one promise, that combinator no longer listens to the others.
 *
 * Any other use counts as a listener. The order of microtasks is the same as for a native promise; a test compares them.
 */

import type { ReplayRules } from "../../model/base/replay-rules.ts";

/** A native callback that was passed to `then`. */
interface NativeCallback {
  isCalled: boolean;
  /** User code passed it to `then`, not a combinator, so a call of it proves nothing. */
  isFromUserCode: boolean;
}

/** The listeners of one promise. */
class Listeners {
  /** Reads of `constructor`: one for each `await`, and one for each combinator. */
  #reads = 0;
  #combined = 0;
  /** Callbacks of the combinators that may still listen. */
  #callbacks: (readonly NativeCallback[])[] = [];
  #hasPermanentListener = false;
  /** Listeners of the promises that `then` has derived from it, if they count instead of its callbacks. */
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

  /** Counts the listeners of a derived promise as its own. */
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
/** Listeners of the promise whose `constructor` was read last. A combinator calls `then` right after that read. */
let lastRead: Listeners | null = null;
/** True while this module itself causes the reads. */
let isInside = false;

// oxlint-disable-next-line typescript/unbound-method -- called with the promise as its `this`
const nativeThen: Promise<unknown>["then"] = Promise.prototype.then;
type Reaction = ((input: unknown) => unknown) | null | undefined;

/** Starts tracking the listeners of a promise, and returns it. Earlier listeners are not seen. With `followsThen`, a callback of `then` is
 * no listener once the promise that `then` returned has lost its race. */
export function trackListeners<P extends Promise<unknown>>(promise: P, followsThen = false): P {
  if (known.has(promise)) return promise;
  known.set(promise, new Listeners(followsThen));
  return Object.setPrototypeOf(promise, TRACKED) as P;
}

/** Like `trackListeners`, as far as a run's replay rules ask for it. The listeners decide which wait gets a signal, so old runs must not change. */
export function trackUnder<P extends Promise<unknown>>(rules: ReplayRules, promise: P): P {
  return rules.tracksListeners ? trackListeners(promise, rules.tracksAllRaces) : promise;
}

/** Suppresses the unhandled rejection of a promise without counting as a listener, and returns the promise. */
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

/** True if a promise has a listener that its result can still reach. */
export function isAwaited(promise: Promise<unknown>): boolean {
  return known.get(promise)?.isAwaited ?? true;
}

/** False if all listeners were races that are over. True if there has been no listener yet. */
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
      // A derived promise may win a race too.
      if (!isCombined) void trackListeners(derived, follows);
      if (follows) listeners.follow(known.get(derived) as Listeners);
      return derived;
    },
  },
}) as object;

function nativeCallbackOf(reaction: object, isRead: boolean): NativeCallback {
  const found = nativeCallbacks.get(reaction) ?? { isCalled: false, isFromUserCode: false };
  nativeCallbacks.set(reaction, found);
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

/** Native callbacks have no name, unlike functions made by `bind`. */
function isNativeCallback(reaction: Reaction): reaction is (input: unknown) => unknown {
  return (
    typeof reaction === "function" &&
    reaction.name === "" &&
    Function.prototype.toString.call(reaction) === ANONYMOUS_NATIVE
  );
}
