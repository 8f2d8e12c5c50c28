/**
 * A promise that records whether its outcome was observed. Its rejection is never an unhandled one: its creator checks `isHeard`, and
 * reports the error if that is false.
 */
export class ObservedPromise<T> extends Promise<T> {
  #isObserved = false;

  constructor(
    executor: (
      resolve: (value: T | PromiseLike<T>) => void,
      reject: (error: Error) => void,
    ) => void,
  ) {
    super(executor);
    void super.then(undefined, () => {});
  }

  /** Derived promises are ordinary ones. */
  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  /** True if it was awaited or given a handler. */
  get isObserved(): boolean {
    return this.#isObserved;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- a promise has one; calling it observes the outcome
  override then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#isObserved = true;
    return super.then(onFulfilled, onRejected);
  }
}
