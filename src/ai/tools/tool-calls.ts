/**
 * Lets an agent replay after its tools have changed. A model's step records, for each tool call,
 * whether it was valid and how its tool was set up. The workflow function follows that record,
 * whatever the current code says.
 *
 * Invariant: a tool never executes with an input that its current schema rejects.
 */
import { isDeepStrictEqual } from "node:util";
import { watchRejections } from "../../engine/execution/checks/rejection-watch.ts";
import { ContextMisuseError } from "../../errors/index.ts";
import { unguarded } from "../../util/system/async-context.ts";
import { systemScheduler } from "../../util/system/scheduler.ts";
import type {
  ContentPart,
  ModelCall,
  ModelResponse,
  ToolMode,
  Verdict,
} from "../base/model-spec.ts";

/** A call that the SDK is about to pass to `execute`. */
export interface ExpectedCall {
  /** The input as the model gave it. */
  readonly text: unknown;
  /** Null if the history has none. */
  readonly verdict: Verdict | null;
  /** True if the current code rejects the input, or has no such tool. */
  readonly isRejected: boolean;
  /** True if another call of the same response may need approval. */
  readonly isBesideApproval: boolean;
}

type Parsed = { readonly value: unknown } | null;

/** A tool that was passed through `ai.tools`. */
export interface KnownTool {
  /** The object that the SDK has. */
  readonly durable: Record<string, unknown>;
  readonly inputSchema: unknown;
  readonly mode: ToolMode;
  /** By call id, which a provider may repeat. */
  readonly expected: Map<unknown, ExpectedCall[]>;
  readonly standIn: StandIn;
}

/**
 * Returns the replacement for a removed tool, and adds it to one set of tools. Returns undefined if
 * the set has that tool.
 */
export type StandIn = (name: string) => KnownTool | undefined;

/** The tool calls of one run. */
export class ToolCalls {
  /**
   * By `providerOptions`, which the SDK passes on to the model unchanged. A name would not do: two
   * agents may use it for different tools.
   */
  readonly #tools = new WeakMap<object, KnownTool>();
  /** That of the newest set, for a model that has no tools left. */
  standIn: StandIn | undefined;

  add(tool: KnownTool): void {
    const key = { ...(tool.durable["providerOptions"] as object | undefined) };
    tool.durable["providerOptions"] = key;
    this.#tools.set(key, tool);
  }

  /** Adds the verdicts to a response, within the model's step. */
  async record(call: ModelCall, response: ModelResponse): Promise<ModelResponse> {
    // An interceptor may return anything. An error here would have the model called again.
    if (!Array.isArray(response?.content)) return response;
    const offered = this.#offered(call);
    const verdictOf = async ({ toolName, input }: ContentPart): Promise<Verdict | null> => {
      const tool = offered.get(toolName);
      if (tool === undefined) return offered.has(toolName) ? null : "invalid";
      const parsed = await parseInput(tool.inputSchema, jsonOf(input));
      return parsed === null ? "invalid" : tool.mode;
    };
    // An error of a schema is left to the workflow function.
    const verdicts = callsOf(response).map((part) => verdictOf(part).catch(() => null));
    return verdicts.length === 0
      ? response
      : { ...response, verdicts: await Promise.all(verdicts) };
  }

  /**
   * Prepares the tools for the calls of a recorded response. Without verdicts, it does so
   * synchronously.
   */
  async expect(call: ModelCall, response: ModelResponse): Promise<void> {
    const offered = this.#offered(call);
    const { standIn } = [...offered.values()].find((tool) => tool !== undefined) ?? this;
    const { verdicts = [] } = response;
    const calls = callsOf(response);
    // The SDK may have skipped an earlier call with the same id.
    for (const { toolName, toolCallId } of calls)
      offered.get(toolName)?.expected.delete(toolCallId);
    for (const [at, { toolName, toolCallId, input }] of calls.entries()) {
      const verdict = verdicts[at] ?? null;
      const wasStep = verdict !== "invalid" && verdict?.isStep === true;
      const tool = offered.get(toolName) ?? (wasStep ? standIn?.(String(toolName)) : undefined);
      if (tool === undefined) continue;
      const json = jsonOf(input);
      const isRejected =
        verdict !== null && (await parseInput(tool.inputSchema, json).catch(() => null)) === null;
      if (isRejected && !(wasStep && tool.mode.isStep)) continue;
      if (isRejected) acceptOnce(tool, json);
      const isBesideApproval =
        verdict !== "invalid" && verdicts.some((other, index) => index !== at && mayAsk(other));
      const sameId = tool.expected.get(toolCallId) ?? [];
      tool.expected.set(toolCallId, [
        ...sameId,
        { text: input, verdict, isRejected, isBesideApproval },
      ]);
    }
  }

  #offered({ tools = [] }: ModelCall): Map<unknown, KnownTool | undefined> {
    return new Map(tools.map((tool) => [tool.name, this.#tools.get(tool.providerOptions ?? tool)]));
  }
}

function mayAsk(verdict: Verdict | null): boolean {
  return verdict !== null && verdict !== "invalid" && verdict.approval !== false;
}

/** Returns the calls of a response that the provider has not run itself. */
export function callsOf({ content }: ModelResponse): ContentPart[] {
  return content.filter((part) => part.type === "tool-call" && part["providerExecuted"] !== true);
}

/** Returns a schema in the form of the SDK's `jsonSchema`. */
export function schemaOf(parse: (input: unknown) => Parsed | Promise<Parsed>): object {
  const validate = async (input: unknown): Promise<object> => {
    const parsed = await parse(input);
    if (parsed !== null) return { success: true, ...parsed };
    return { success: false, error: new Error("The tool has changed or is no longer available") };
  };
  return { [Symbol.for("vercel.ai.schema")]: true, jsonSchema: { type: "object" }, validate };
}

const accepted = new WeakMap<KnownTool, unknown[]>();

/**
 * Replaces a tool's schema until the SDK has parsed this input, so that the call reaches its
 * recorded step.
 */
function acceptOnce(tool: KnownTool, json: unknown): void {
  const inputs = [...(accepted.get(tool) ?? []), json];
  accepted.set(tool, inputs);
  tool.durable["inputSchema"] = schemaOf((value) => {
    const at = inputs.findIndex((input) => isDeepStrictEqual(input, value));
    if (at < 0) return parseInput(tool.inputSchema, value);
    inputs.splice(at, 1);
    if (inputs.length === 0) tool.durable["inputSchema"] = tool.inputSchema;
    return { value };
  });
}

/** Parses the text of a call's input. Returns undefined if it is not JSON. */
export function jsonOf(input: unknown): unknown {
  try {
    return JSON.parse(String(input).trim() || "{}");
  } catch {
    return undefined;
  }
}

type Validate = (input: unknown) => unknown;

/** A Standard Schema such as Zod's, or one made by the SDK's `jsonSchema` or `zodSchema`. */
interface Schema {
  readonly "~standard"?: { readonly validate: Validate };
  readonly validate?: Validate;
  readonly safeParseAsync?: (input: unknown) => Promise<{ success: boolean; data?: unknown }>;
}

/** Returns the input after the schema's defaults and transforms; null if the schema rejects it. */
export function parseInput(inputSchema: unknown, input: unknown): Promise<Parsed> {
  // A default may come from a clock or be random, which approved-input.ts allows for.
  return unguarded(() => parseWith(inputSchema, input));
}

async function parseWith(inputSchema: unknown, input: unknown): Promise<Parsed> {
  if (input === undefined) return null;
  const isLazy = typeof inputSchema === "function" && !("~standard" in inputSchema);
  const schema = (isLazy ? inputSchema() : inputSchema) as Schema | undefined;
  // Zod's `validate` calls an async refinement twice, and leaves the first rejection unhandled.
  if (schema?.safeParseAsync !== undefined) {
    const { success, data } = await schema.safeParseAsync(input).catch(rethrowFirst);
    return success ? { value: data } : null;
  }
  const validator = schema?.["~standard"] ?? schema;
  if (validator?.validate === undefined) return { value: input };
  const { issues, success, value } = (await validator.validate(input)) as Record<string, unknown>;
  return issues !== undefined || success === false ? null : { value };
}

/**
 * Within a step, every refinement that uses the context rejects. Zod handles only the first, and
 * the others would end the process.
 */
function rethrowFirst(error: unknown): never {
  const isMisuse = (reason: unknown): boolean => reason instanceof ContextMisuseError;
  if (isMisuse(error)) systemScheduler.setImmediate(watchRejections(isMisuse));
  throw error;
}

/** Returns a value as a browser gets it, or `fallback` if JSON cannot express it. */
export function asJson(value: unknown, fallback: unknown): unknown {
  try {
    return JSON.parse(JSON.stringify(value));
  } catch {
    return fallback;
  }
}

/**
 * Returns the value of a history event if it is a model's response with tool calls; otherwise null.
 */
export function responseIn(value: unknown): ModelResponse | null {
  const response = Object(value) as ModelResponse;
  return Array.isArray(response.verdicts) && Array.isArray(response.content) ? response : null;
}
