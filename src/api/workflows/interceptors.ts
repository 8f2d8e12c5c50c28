/** Interceptors add metadata to starts and wrap the attempts of steps. */
import { InvalidArgumentError } from "../../errors/index.ts";
import type { Metadata } from "../descriptions/description.ts";
import { describeValue, optionsObject } from "../options.ts";
import type { StepContext, StepFn } from "./context.ts";
import { type MetadataInput, mergeMetadata } from "./metadata.ts";

/**
 * Connects runs to the application around them: its tenants, its error reports, its request ids.
 *
 * @example
 * ```ts
 * const logging: Interceptor = {
 *   metadata: () => ({ startedBy: process.title }),
 *   step: (step, next) => {
 *     step.logger.info({ startedBy: step.metadata["startedBy"] }, "attempt started");
 *     return next();
 *   },
 * };
 * ```
 */
export interface Interceptor {
  /**
   * Returns metadata for a start. Called in the caller's async context. The call's own `metadata`
   * wins.
   */
  readonly metadata?: (() => MetadataInput | undefined) | undefined;
  /**
   * Wraps each attempt of a step, on the node that runs it. `next` calls the step's function, at
   * most once. A value that this function returns, or an error that it throws, is the attempt's
   * outcome. If it returns `undefined`, the outcome of `next()` stands. If it never calls `next`,
   * the attempt fails.
   */
  readonly step?: ((step: StepContext, next: () => Promise<unknown>) => unknown) | undefined;
}

/** Returns a step function that calls `fn` through the interceptors. */
export type StepWrapper = (fn: StepFn<unknown>) => StepFn<unknown>;

/** A step function of which interceptors and mocks get only the part `inner`. */
export type LayeredStep<T = unknown> = StepFn<T> & {
  readonly layers?: { readonly inner: StepFn<unknown>; readonly outer: StepWrapper };
};

/**
 * Returns a step function whose part `outer` runs outside the interceptors, so that they cannot
 * change what it decides.
 */
export function layeredStep<T>(
  inner: StepFn<T>,
  outer: (next: StepFn<T>) => StepFn<T>,
): LayeredStep<T> {
  const fn = outer(inner);
  const layers = { inner, outer: outer as StepWrapper };
  return Object.assign((step: StepContext) => fn(step), { layers });
}

/** Returns a copy of the option `interceptors`. @throws {InvalidArgumentError} */
export function checkInterceptors(
  field: string,
  interceptors: readonly Interceptor[] = [],
): readonly Interceptor[] {
  const list: unknown = interceptors;
  if (!Array.isArray(list)) refuse(field, "an array", describeValue(list));
  return Array.from(interceptors, (interceptor, index) => {
    const at = `${field}[${index}]`;
    const known = ["metadata", "step"] as const;
    // An instance of a class may have other fields, such as injected services.
    if (interceptor?.constructor === Object) optionsObject(at, interceptor, { known });
    const defined = known.filter((name) => interceptor?.[name] !== undefined);
    if (defined.length === 0) {
      refuse(at, "an object with a function metadata or step", describeValue(interceptor));
    }
    for (const name of defined) {
      const hook = interceptor[name];
      if (typeof hook !== "function") refuse(`${at}.${name}`, "a function", describeValue(hook));
    }
    return interceptor;
  });
}

/** Returns `inherited` with the values of the interceptors. A later interceptor wins. */
export function collectMetadata(
  interceptors: readonly Interceptor[],
  inherited: Metadata | undefined,
): Metadata | undefined {
  return interceptors.reduce(
    (merged, one, index) =>
      mergeMetadata(merged, one.metadata?.(), `interceptors[${index}].metadata()`),
    inherited,
  );
}

/** Chains the `step` functions, the first outermost. Returns undefined if there are none. */
export function stepWrapper(interceptors: readonly Interceptor[]): StepWrapper | undefined {
  if (interceptors.every(({ step }) => step === undefined)) return undefined;
  return (fn) => interceptors.reduceRight(wrap, fn);
}

function wrap(fn: StepFn<unknown>, interceptor: Interceptor, index: number): StepFn<unknown> {
  if (interceptor.step === undefined) return fn;
  return async (step) => {
    let outcome: StepOutcome | undefined;
    let stage: "starting" | "waiting" | "ended" = "starting";
    const call = async (): Promise<unknown> => {
      // The attempt may have timed out, or moved to another node, while the interceptor waited.
      if (stage === "waiting") step.abortSignal.throwIfAborted();
      return await fn(step);
    };
    const next = (): Promise<unknown> => {
      // The attempt has its outcome, so the step must not run. A rejection would be unhandled, and
      // end the process.
      if (stage === "ended") return new Promise(() => {});
      if (outcome === undefined) return (outcome = StepOutcome.of(call()));
      const found = "two calls. To retry, throw an error";
      const field = "next() of an interceptor";
      return StepOutcome.of(
        Promise.reject(new InvalidArgumentError({ field, expected: "called once", found })),
      );
    };
    let value: unknown;
    try {
      value = interceptor.step?.(step, next);
      stage = "waiting";
      value = await value;
    } finally {
      stage = "ended";
    }
    // An interceptor can replace only an outcome that it has asked for.
    if (outcome !== undefined) return value !== undefined && outcome.isObserved ? value : outcome;
    const field = `interceptors[${index}].step`;
    const message = `${field} ended without calling next(), so the step has not run. Write \`return next()\`, or throw to refuse the step`;
    throw new InvalidArgumentError({ field, message });
  };
}

/**
 * The promise that `next` returns. The attempt reports its rejection, so that is never unhandled,
 * even in a chain that the interceptor does not return.
 */
class StepOutcome<T = unknown> extends Promise<T> {
  /** True if the promise was awaited or given a handler; both call `then`. */
  isObserved = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  static of<T>(source: Promise<T>): StepOutcome<T> {
    const outcome = new StepOutcome<T>((resolve) => resolve(source));
    void Promise.prototype.then.call(outcome, undefined, () => {});
    return outcome;
  }

  // oxlint-disable-next-line unicorn/no-thenable -- a promise has one
  override then<A = T, B = never>(
    onFulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    onRejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isObserved = true;
    return StepOutcome.of(super.then(onFulfilled, onRejected));
  }
}

function refuse(field: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field, expected, found });
}
