/** `raftwork/eslint`: lint rules for workflow functions. The module is a plugin for ESLint's flat config and for oxlint. */
import { NON_DETERMINISTIC_CALLS } from "../util/non-deterministic-calls.ts";
import type { Node, Source } from "./syntax.ts";
import { child, contextMethod, declarationOf, nameOf, pathOf, placeOf, usesOf } from "./syntax.ts";

/** A rule, as ESLint and oxlint load it. */
export interface LintRule {
  readonly meta: { readonly type: "problem" };
  create(context: unknown): Record<string, (node: unknown) => void>;
}

const CALL = "CallExpression";
const RETURNS_PROMISE =
  /^(step|replicatedVar|sleep|sleepUntil|condition|waitForSignal|scope|map|saga|patched|promise|(resolve|reject)Promise|setAttributes|(start|run)Child|startWorkflow|continueAsNew)$/;
/** Parts of a path that lead to the same function as the global name. */
const ALIASES = /^(globalThis|global|perf_hooks|timers)\.|(?<=^crypto\.)webcrypto\./;
const ID_PACKAGES = /^(uuid\.v[1467]|nanoid\.nanoid|ulid\.ulid)$/;

/** Builds a rule that reports each node of these types for which `check` returns a message. */
function rule(
  check: (source: Source, node: Node) => string | undefined,
  ...types: string[]
): LintRule {
  return {
    meta: { type: "problem" },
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

/** Returns the object that a call adds to. Clients have `set` and `add` too, so those count only for a `Map` or a `Set`. */
function collectionOf(source: Source, call: Node): Node | undefined {
  const callee = child(call, "callee");
  const object = child(callee, "object");
  if (pathOf(source, callee) === "Object.assign") return call.arguments?.[0];
  if (/^(push|unshift)$/.test(nameOf(callee))) return object;
  if (!/^(set|add)$/.test(nameOf(callee))) return undefined;
  const init = child(declarationOf(source, object)?.parent, "init");
  return /^(Map|Set)$/.test(nameOf(child(init, "callee"))) ? object : undefined;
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
  const isDropped =
    parent?.type === "ExpressionStatement" ||
    (parent?.params !== undefined && nameOf(child(parent.parent, "callee")) === "forEach");
  if (!isDropped) return undefined;
  return `The function does not wait for this \`${method}\`. Await it, return it or keep its promise.`;
}

function nonDeterministicCall(source: Source, call: Node): string | undefined {
  const path = pathOf(source, child(call, "callee")).replace(ALIASES, "");
  const advice = ID_PACKAGES.test(path) ? "ctx.uuid()" : NON_DETERMINISTIC_CALLS.get(path);
  const isGivenDate = call.type === "NewExpression" && call.arguments?.length !== 0;
  if (advice === undefined || isGivenDate || placeOf(source, call, true) !== "workflow")
    return undefined;
  return `Every replay calls \`${path}\` again. Use ${advice}.`;
}

/** Name of the plugin, and prefix of its rules. */
export const meta: { readonly name: string } = { name: "raftwork" };

/** The rules by name. */
export const rules: Readonly<Record<string, LintRule>> = {
  "no-outer-assignment": rule(outerAssignment, "AssignmentExpression", "UpdateExpression", CALL),
  "no-context-in-step": rule(contextInStep, CALL),
  "no-floating-call": rule(floatingCall, CALL),
  "no-non-deterministic-call": rule(nonDeterministicCall, CALL, "NewExpression"),
};

/** `recommended` is an entry of ESLint's flat config that makes all rules errors. */
export const configs: {
  readonly recommended: { plugins: { raftwork: object }; rules: Record<string, "error"> };
} = {
  recommended: {
    plugins: { raftwork: { rules } },
    rules: Object.fromEntries(Object.keys(rules).map((name) => [`raftwork/${name}`, "error"])),
  },
};
