/**
 * `raftwork/eslint`: lint rules for workflow functions. The module is a plugin for ESLint's flat
 * config and for oxlint.
 */
import { NON_DETERMINISTIC_CALLS } from "../util/base/non-deterministic-calls.ts";
import { ownVersion } from "../util/system/own-version.ts";
import type { Node, Source } from "./syntax.ts";
import {
  callAround,
  child,
  contextMethod,
  declarationOf,
  isPayload,
  nameOf,
  pathOf,
  placeOf,
  usesOf,
} from "./syntax.ts";

/** A rule, as ESLint and oxlint load it. */
export interface LintRule {
  readonly meta: {
    readonly type: "problem";
    readonly docs: { readonly description: string; readonly recommended: boolean };
  };
  create(context: unknown): Record<string, (node: unknown) => void>;
}

const CALL = "CallExpression";
const LOOP = /^(For(In|Of)?|(Do)?While)Statement$/;
const RETURNS_PROMISE =
  /^(step|replicatedVar|sleep|sleepUntil|condition|waitForSignal|scope|map|saga|patched|promise|(resolve|reject)Promise|setAttributes|(start|run)Child|startWorkflow|continueAsNew)$/;
const MUTATES =
  /^(push|pop|(un)?shift|splice|sort|reverse|fill|add|delete|clear|getOrInsert(Computed)?|set([A-Z]\w*)?)$/;
const RETURNS_ARRAY = /^(map|flatMap|filter|slice|concat|split|toSorted)$/;
/** Parts of a path that lead to the same function as the global name. */
const ALIASES = /^(globalThis|global|perf_hooks|timers)\.|(?<=^crypto\.)webcrypto\./;
/** Sources of ids that the guard does not wrap. */
const ID_SOURCES = /^(crypto\.randomUUIDv7|uuid\.v[1467]|nanoid\.nanoid|ulid\.ulid)$/;

/** Builds a rule that reports each node of these types for which `check` returns a message. */
function rule(
  description: string,
  check: (source: Source, node: Node) => string | undefined,
  ...types: string[]
): LintRule {
  return {
    meta: { type: "problem", docs: { description, recommended: true } },
    create(context) {
      const linter = context as { sourceCode: Source; report(problem: object): void };
      const visit = (node: unknown): void => {
        const message = check(linter.sourceCode, node as Node);
        if (message !== undefined) linter.report({ node, message });
      };
      return Object.fromEntries(types.map((type) => [type, visit]));
    },
  };
}

/** Returns the variables that an assignment to `target` changes. */
function rootsOf(target: Node | null | undefined): Node[] {
  if (target === null || target === undefined) return [];
  if (target.type === "Identifier") return [target];
  const parts = target.elements ?? target.properties;
  if (parts !== undefined) return parts.flatMap((part) => rootsOf(child(part, "value") ?? part));
  return rootsOf(child(target, "object") ?? child(target, "left") ?? child(target, "argument"));
}

/**
 * Returns what a variable, or a property of one, was set to or annotated with where it is declared.
 */
function originOf(source: Source, node: Node | undefined): Node | undefined {
  if (node?.type === "MemberExpression") {
    const { properties = [] } = originOf(source, child(node, "object")) ?? {};
    return child(
      properties.find((one) => nameOf(one) === nameOf(node)),
      "value",
    );
  }
  const declaration = declarationOf(source, node);
  const type = child(child(declaration, "typeAnnotation"), "typeAnnotation");
  const isDeclared = child(declaration?.parent, "id") === declaration;
  return type?.type === "TSArrayType" || !isDeclared ? type : child(declaration?.parent, "init");
}

/**
 * Returns the object that a call adds to. Clients have `push`, `set` and `add` too, so those count
 * only for a known collection.
 */
function collectionOf(source: Source, call: Node): Node | undefined {
  const callee = child(call, "callee");
  if (pathOf(source, callee) === "Object.assign") return call.arguments?.[0];
  if (!/^(push|unshift|set|add|getOrInsert(Computed)?)$/.test(nameOf(callee))) return undefined;
  const object = child(callee, "object");
  const origin = originOf(source, object);
  const maker = nameOf(child(origin, "callee"));
  const isArray = /^(ArrayExpression|TSArrayType)$/.test(origin?.type ?? "");
  if (isArray || /^(Array|Map|Set)$/.test(maker)) return object;
  if (!/^(push|unshift)$/.test(nameOf(callee))) return undefined;
  // A payload of a registered class may be a client, but then the step waits for its `push`.
  const isDropped = call.parent?.type === "ExpressionStatement";
  return RETURNS_ARRAY.test(maker) || (isDropped && isPayload(source, rootsOf(object)[0]))
    ? object
    : undefined;
}

function outerAssignment(source: Source, node: Node): string | undefined {
  const target = child(node, "left") ?? child(node, "argument") ?? collectionOf(source, node);
  if (target === undefined || placeOf(source, node) !== "step") return undefined;
  const outer = rootsOf(target).find((root) => {
    const declaration = declarationOf(source, root);
    return declaration !== undefined && placeOf(source, declaration) === "workflow";
  });
  if (outer === undefined) return undefined;
  return `A replay skips this step, and loses its change of \`${outer.name}\`. Return the value from the step.`;
}

/** Returns true for `variable.value` of a replicated variable, and for a part of it. */
function isVariableValue(source: Source, node: Node | undefined): boolean {
  const object = child(node, "object");
  if (object?.type !== "Identifier") return object !== undefined && isVariableValue(source, object);
  const call = child(originOf(source, object), "argument");
  return nameOf(node) === "value" && contextMethod(source, call) === "replicatedVar";
}

function lostChange(source: Source, node: Node): string | undefined {
  const callee = child(node, "callee");
  const assigned = child(node, "left") ?? child(node, "argument");
  const mutated = MUTATES.test(nameOf(callee)) ? child(callee, "object") : undefined;
  // A method whose result is used may be one that returns a new instance.
  const isDropped = node.parent?.type === "ExpressionStatement";
  if (isVariableValue(source, assigned ?? (isDropped ? mutated : undefined)))
    return "The `value` of a variable is a copy, so this change is lost. Use `update`.";
  const reader = callAround(node);
  // `??=` fills a cache.
  if (!/^(onQuery|onUpdate)$/.test(contextMethod(source, reader)) || node.operator === "??=")
    return undefined;
  const outer = rootsOf(assigned ?? collectionOf(source, node)).find((root) => {
    const declaration = declarationOf(source, root);
    return (
      declaration &&
      callAround(declaration) !== reader &&
      placeOf(source, declaration) === "workflow"
    );
  });
  return (
    outer &&
    `A replay skips queries and validators, and loses this change of \`${outer.name}\`. Make it in the handler of an update.`
  );
}

function clockInCondition(source: Source, comparison: Node): string | undefined {
  const side = { ">": "left", "<": "right" } as const;
  const sign = comparison.operator?.[0];
  const greater = sign === ">" || sign === "<" ? child(comparison, side[sign]) : undefined;
  if (contextMethod(source, child(greater, "left") ?? greater) !== "now") return undefined;
  const call = callAround(comparison);
  if (contextMethod(source, call) !== "condition") return undefined;
  const options = call?.arguments?.[1];
  const hasNoTimeout = options?.properties?.every((one) => child(one, "key")?.name === "name");
  if (options !== undefined && hasNoTimeout !== true) return undefined;
  return "Time alone does not wake a condition. Give it a `timeout`, or use `ctx.sleepUntil`.";
}

function contextInStep(source: Source, call: Node): string | undefined {
  const method = contextMethod(source, call);
  // The last two are plain functions.
  if (/^(|allHandlersFinished|next)$/.test(method) || placeOf(source, call) !== "step")
    return undefined;
  return `\`${method}\` of the context cannot be called inside a step. Call it in the workflow function.`;
}

function isCondition(node: Node): boolean {
  return child(node.parent, "test") === node || node.parent?.operator === "!";
}

function floatingCall(source: Source, call: Node): string | undefined {
  const callee = child(call, "callee");
  const isOfRun = contextMethod(source, child(callee, "object")) === "getRun";
  const method = isOfRun ? nameOf(callee) : contextMethod(source, call);
  const { parent } = call;
  if (!isOfRun && !RETURNS_PROMISE.test(method)) return undefined;
  const declared = parent?.type === "VariableDeclarator" && parent.parent?.kind === "const";
  if ([call, ...(declared ? usesOf(source, child(parent, "id")) : [])].some(isCondition))
    return `The promise of this \`${method}\` is used as a condition, which always holds. Await it.`;
  let around = parent;
  while (around && around.params === undefined) around = around.parent;
  const isInForEach = nameOf(child(around?.parent, "callee")) === "forEach";
  if (isInForEach && (around === parent || parent?.type === "AwaitExpression"))
    return `\`forEach\` does not wait for this \`${method}\`. Use \`for … of\`, or \`ctx.map\`.`;
  if (parent?.type !== "ExpressionStatement") return undefined;
  return `The function does not wait for this \`${method}\`. Await it, return it or keep its promise.`;
}

function replacementFor(path: string): string | undefined {
  if (ID_SOURCES.test(path)) return "ctx.uuid()";
  return NON_DETERMINISTIC_CALLS.get(path);
}

function nonDeterministicCall(source: Source, call: Node): string | undefined {
  const path = pathOf(source, child(call, "callee")).replace(ALIASES, "");
  const advice = replacementFor(path);
  const isGivenDate = call.type === "NewExpression" && call.arguments?.length !== 0;
  if (advice === undefined || isGivenDate || placeOf(source, call, true) !== "workflow")
    return undefined;
  return `Every replay calls \`${path}\` again. Use ${advice}.`;
}

function sharedStepName(source: Source, call: Node): string | undefined {
  const name = call.arguments?.[0];
  const isConstant = name?.type === "Literal" || name?.expressions?.length === 0;
  if (!isConstant || contextMethod(source, call) !== "step") return undefined;
  let isCaught = false;
  for (let node = call.parent; node && node.params === undefined; node = node.parent) {
    const statements = node.type === "BlockStatement" ? (node.body as readonly Node[]) : [node];
    isCaught ||= statements.some((one) => child(one, "handler") !== undefined);
    if (isCaught && LOOP.test(node.type))
      return "If an item throws before this step, a fork may give it the next item's result. Use `ctx.map`, or put the item into the step's name.";
  }
  return undefined;
}

/** Returns true if a node is a function, or names one that this file declares. */
function isFunction(source: Source, node: Node | undefined): boolean {
  const declaration = declarationOf(source, node);
  const isNamed = declaration !== undefined && child(declaration.parent, "id") === declaration;
  const found = isNamed ? (child(declaration.parent, "init") ?? declaration.parent) : node;
  return found?.params !== undefined || originOf(source, node)?.type === "TSFunctionType";
}

function staleInput(source: Source, call: Node): string | undefined {
  const [input] = call.arguments ?? [];
  if (input === undefined || contextMethod(source, call) !== "continueAsNew") return undefined;
  if (input.name === "undefined" || isFunction(source, input)) return undefined;
  const hasHandlers = usesOf(source, child(child(call, "callee"), "object")).some((use) =>
    /^on(Signal|Update)$/.test(nameOf(use.parent)),
  );
  if (!hasHandlers) return undefined;
  return "A handler may change the state after this call, and a value would miss that. Pass a function: `() => state`.";
}

function optional({ meta: { type, docs }, ...rest }: LintRule): LintRule {
  return { ...rest, meta: { type, docs: { ...docs, recommended: false } } };
}

/**
 * The name and version of the plugin. ESLint uses the name as the prefix of the rules, and the
 * version for its cache.
 */
export const meta: { readonly name: string; readonly version: string } = {
  name: "raftwork",
  version: ownVersion(),
};

/**
 * The rules of the plugin by name, such as `no-outer-assignment`. docs/guide/determinism.md
 * describes them.
 */
export const rules: Readonly<Record<string, LintRule>> = {
  "no-outer-assignment": rule(
    "Disallow changing a variable of the workflow function inside a step",
    outerAssignment,
    "AssignmentExpression",
    "UpdateExpression",
    CALL,
  ),
  "no-context-in-step": rule(
    "Disallow calls on the workflow context inside a step",
    contextInStep,
    CALL,
  ),
  "no-floating-call": rule(
    "Require that the promise of a context call is awaited, returned or kept",
    floatingCall,
    CALL,
  ),
  "no-non-deterministic-call": rule(
    "Disallow clocks, random numbers, timers and fetch in a workflow function",
    nonDeterministicCall,
    CALL,
    "NewExpression",
  ),
  "no-lost-change": rule(
    "Disallow changing the value of a replicated variable in place, and any state in a query or a validator",
    lostChange,
    "AssignmentExpression",
    "UpdateExpression",
    CALL,
  ),
  "no-clock-in-condition": rule(
    "Disallow a condition without a timeout that waits for time to pass",
    clockInCondition,
    "BinaryExpression",
  ),
  "no-stale-input": rule(
    "Require that a workflow with handlers passes a function to continueAsNew",
    staleInput,
    CALL,
  ),
  "no-shared-step-name": optional(
    rule("Disallow a constant step name in a loop that catches errors", sharedStepName, CALL),
  ),
};

/**
 * `configs.recommended` turns on the recommended rules as errors. Add it to the list that
 * `eslint.config.mjs` exports: `export default [raftwork.configs.recommended]`, where `raftwork` is
 * the default export of `raftwork/eslint`.
 */
export const configs: {
  readonly recommended: { plugins: { raftwork: object }; rules: Record<string, "error"> };
} = {
  recommended: {
    // The build puts the module itself here: ESLint refuses two different objects for one plugin.
    plugins: { raftwork: { meta, rules } },
    rules: Object.fromEntries(
      Object.keys(rules)
        .filter((name) => rules[name]?.meta.docs.recommended)
        .map((name) => [`raftwork/${name}`, "error"]),
    ),
  },
};
