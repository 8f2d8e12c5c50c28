/**
 * The durable side of agents that are written with the AI SDK. Its loop runs unchanged within a workflow's function; what leaves the process,
 * calls of models and tools, are steps. So a replay of the loop gets what they gave, and pays nobody again.
 */
import type { LanguageModel, ToolSet } from "ai";
import type { WorkflowContext } from "../api/context.ts";
import { optionsObject } from "../api/options.ts";
import { Approvals } from "./approvals.ts";
import { durableModel, type ModelOptions } from "./model.ts";
import { durableTools, type ToolsOptions } from "./tools.ts";
import { UiTools } from "./ui-tools.ts";
import { type Usage, UsageCount } from "./usage.ts";

/** Options of a run's agents. */
export interface DurableOptions {
  /** Name of the signal that answers questions to people. @defaultValue "approval" */
  signal?: string | undefined;
}

/** Makes models and tools durable for the agents of one run. */
export interface DurableAi {
  /**
   * The model, with each of its calls a step. A failed call is tried again when the provider says that it is worth it, after the pause that
   * it asks for.
   *
   * @example
   * ```ts
   * const ai = durable(ctx);
   * const { text } = await generateText({ model: ai.model(model), prompt: "Why?" });
   * ```
   */
  model<M extends Exclude<LanguageModel, string>>(model: M, options?: ModelOptions): M;
  /**
   * The tools, with each call a step that is named like its tool. Tools that need the context, for a child run or a sleep, stand beside them.
   *
   * @throws {InvalidArgumentError} when an option names a tool that is not there.
   * @example
   * ```ts
   * const buy = tool({ inputSchema: z.object({ dollars: z.number() }), execute: () => "bought" });
   * const tools = durable(ctx).tools({ buy }, { approval: { buy: ({ dollars }) => dollars > 10 } });
   * ```
   */
  tools<T extends ToolSet>(tools: T, options?: ToolsOptions<T>): T;
  /** What the models of this run have used so far, the same on every node: for budgets. */
  readonly usage: Usage;
  /**
   * The same for the context of a scope: calls belong to that scope and are cancelled with it. Usage and questions are those of the run.
   *
   * @example
   * ```ts
   * const ai = durable(ctx);
   * const draft = (scope: WorkflowContext) =>
   *   generateText({ model: ai.in(scope).model(model), prompt: "Write a letter." });
   * const { text } = await ctx.scope("draft", draft, { timeout: "10m" });
   * ```
   */
  in(scope: WorkflowContext): DurableAi;
}

/**
 * Makes the durable side of a run's agents. Call it once, at the top of the workflow's function.
 *
 * @example
 * ```ts
 * const research = defineWorkflow({ name: "research", version: 1 }, async (ctx, prompt: string) => {
 *   const ai = durable(ctx);
 *   const { text } = await generateText({ model: ai.model(model), prompt }); // such as openai("gpt-5")
 *   return text;
 * });
 * ```
 */
export function durable(ctx: WorkflowContext, options?: DurableOptions): DurableAi {
  const { signal = "approval" } = optionsObject("durable options", options, { known: ["signal"] });
  const approvals = new Approvals(ctx, signal);
  return new RunAi(ctx, { usage: new UsageCount(), approvals, uiTools: new UiTools() });
}

/** What all contexts of a run share. */
interface Shared {
  readonly usage: UsageCount;
  readonly approvals: Approvals;
  readonly uiTools: UiTools;
}

class RunAi implements DurableAi {
  readonly #context: WorkflowContext;
  readonly #shared: Shared;

  constructor(context: WorkflowContext, shared: Shared) {
    this.#context = context;
    this.#shared = shared;
  }

  get usage(): Usage {
    return this.#shared.usage.total;
  }

  model<M extends Exclude<LanguageModel, string>>(model: M, options: ModelOptions = {}): M {
    return durableModel(model, { context: this.#context, ...this.#shared }, options);
  }

  tools<T extends ToolSet>(tools: T, options?: ToolsOptions<T>): T {
    return durableTools(tools, { context: this.#context, ...this.#shared }, options);
  }

  in(scope: WorkflowContext): DurableAi {
    return new RunAi(scope, this.#shared);
  }
}
