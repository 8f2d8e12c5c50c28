/**
 * Finds workflow functions that seem to expect their input where they get the context, as in other
 * workflow libraries. The evidence is the names of their parameters, which prove nothing: it only
 * leads to a warning, or to advice in the error of a run that fails anyway.
 */
import { failureOf } from "../../model/failures/failure.ts";
import { isInstance } from "../../model/failures/thrown.ts";

type AnyFunction = (...args: never[]) => unknown;

/** What to write instead. */
export const ORDER_ADVICE = "write async (ctx, input), because the context comes first";
/** Methods that a context has and no stored value has, and Raftoral's name for one of them. */
const METHOD = "(?:step|replicatedVar|createReplicatedVar|sleep|waitForSignal)";
const CALL_ON_CONTEXT = new RegExp(`\\b(?:ctx|context)(?=\\.${METHOD}\\()`);
const MISSING_METHOD = new RegExp(`^[\\w$]+(?=\\.${METHOD} is not a function)`);

/**
 * Returns the parameters as they are written; "" for a destructured one. A bound function has none.
 */
function parametersOf(fn: AnyFunction): string[] {
  const [, list, single = ""] = /^[^(=]*\(([^)]*)\)|([\w$]+)\s*=>/.exec(sourceOf(fn)) ?? [];
  const plain = (list ?? single).replace(/\{.*?\}|\[.*?\]/gs, "");
  return plain.split(",").map((parameter) => parameter.trim());
}

/**
 * True if the first parameter of a workflow function is named `input`, or the second is named and
 * used like a context.
 */
export function seemsSwapped(fn: AnyFunction): boolean {
  const [first, second = ""] = parametersOf(fn);
  return first === "input" || second === CALL_ON_CONTEXT.exec(sourceOf(fn))?.[0];
}

/**
 * Returns the error that a workflow function threw, with advice if swapped parameters are its
 * probable cause.
 */
export function withOrderAdvice(error: unknown, fn: AnyFunction): unknown {
  if (!isInstance(error, TypeError)) return error;
  // `failureOf` survives getters that throw. An error with its own name or a code was thrown on
  // purpose.
  const { name, code, message } = failureOf(error);
  if (name !== "TypeError" || code !== "") return error;
  const [, second = ""] = parametersOf(fn);
  const isSwapped = second === MISSING_METHOD.exec(message)?.[0] || seemsSwapped(fn);
  return isSwapped ? new TypeError(`${message}; ${ORDER_ADVICE}`, { cause: error }) : error;
}

/** The messages that a misused context causes, and what to write instead. */
const CONTEXT_ADVICE: readonly (readonly [RegExp, string])[] = [
  // Only in runs without the replay rule `bindsMethods`.
  [/'#executor'/, "ctx.step(…), because the methods of the context cannot be destructured"],
  [/^step\.(run|do) is not a function/, "step(name, fn), because step is a function"],
  [
    /^step\.(sleep|sleepUntil|waitForEvent|invoke) is not a function/,
    "ctx.sleep, ctx.waitForSignal or ctx.runChild: step has no methods",
  ],
  [/#executor/, "{ ctx }, because a proxy of the context has no working methods"],
];

/**
 * Returns an error with advice if it comes from a proxy of the context, or from the `step.run` of
 * other libraries.
 */
export function withContextAdvice(error: unknown): unknown {
  const message = isInstance(error, TypeError) ? failureOf(error).message : "";
  const advice = CONTEXT_ADVICE.find(([pattern]) => pattern.test(message))?.[1];
  return advice ? new TypeError(`${message}; write ${advice}`, { cause: error }) : error;
}

function sourceOf(fn: AnyFunction): string {
  return Function.prototype.toString.call(fn);
}
