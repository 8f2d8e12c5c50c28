/** The contexts of graph nodes: those of a step or a workflow, with the calls of a graph beside them. */
import type { None } from "../api/messages.ts";
import type { TypedWorkflowContext } from "../api/typed-context.ts";
import type { Item } from "./interpreter.ts";

/** The context of the workflow that runs a graph. */
export type GraphRunContext = TypedWorkflowContext<unknown, None, None, None>;

type Calls = Readonly<Record<string, unknown>>;
type AnyFunction = (...given: unknown[]) => unknown;

/** Returns the calls that all graph nodes have. */
export function callsOf(item: Item, metadata: Readonly<Record<string, string>>): Calls {
  return {
    nodeName: item.next.nodeName,
    previousNodeName: item.previous,
    metadata,
    next: (nodeName: string, config?: unknown, options: object = {}) => ({
      ...options,
      nodeName,
      config,
    }),
  };
}

/** Returns a context with more calls. Contexts of inner scopes have them, too. */
export function withCalls(ctx: object, calls: Calls): object {
  return new Proxy(calls, {
    has: (_calls, name) => Reflect.has(calls, name) || Reflect.has(ctx, name),
    get: (_calls, name) => {
      if (Object.hasOwn(calls, name)) return Reflect.get(calls, name);
      const value: unknown = Reflect.get(ctx, name, ctx);
      if (typeof value !== "function") return value;
      // Methods of a class with private fields need the object itself.
      return (...given: unknown[]): unknown =>
        Reflect.apply(
          value,
          ctx,
          given.map((one) => withInnerCalls(one, ctx, calls)),
        );
    },
  });
}

/** Functions that get a context of the same kind, as that of `ctx.scope`, get the calls in it. */
function withInnerCalls(given: unknown, ctx: object, calls: Calls): unknown {
  if (typeof given !== "function") return given;
  return (first: unknown, ...more: unknown[]): unknown => {
    const isContext =
      typeof first === "object" && first !== null && first.constructor === ctx.constructor;
    const isSame = isContext && ctx.constructor !== Object;
    return (given as AnyFunction)(isSame ? withCalls(first, calls) : first, ...more);
  };
}
