/**
 * Makes agents of the AI SDK durable. The SDK's loop runs unchanged in the workflow function, and each call of a model or a tool is a step.
 * A replay gets the recorded results and calls no provider.
 */
import type { LanguageModel, ToolSet } from "ai";
import type { WorkflowContext } from "../api/context.ts";
import { optionsObject } from "../api/options.ts";
import { APPROVAL_SIGNAL } from "../model/base/names.ts";
import type { AgentSupport } from "../workflow/execution/context/agent-support.ts";
import { Approvals } from "./approvals.ts";
import { durableModel, type ModelOptions } from "./model.ts";
import { durableTools, type ToolsOptions } from "./tools.ts";
import { UiTools } from "./ui-tools.ts";
import { type Usage, UsageCount } from "./usage.ts";

/** Options of a run's agents. */
export interface DurableOptions {
  /** Name of the signal that approves or denies tool calls. @defaultValue "approval" */
  signal?: string | undefined;
}

/** Makes models and tools durable for the agents of one run. */
export interface DurableAi {
  /**
   * Wraps a model so that each call is a step. A failed call is retried if the error is retryable, after the delay that the provider
   * requests.
   *
   * @example
   * ```ts
   * const ai = durable(ctx);
   * const { text } = await generateText({ model: ai.model(model), prompt: "Why?" });
   * ```
   */
  model<M extends Exclude<LanguageModel, string>>(model: M, options?: ModelOptions): M;
  /**
   * Wraps tools so that each call is a step named after its tool. A tool that needs the context, for a child run or a sleep, gets
   * `false` in `steps`.
   *
   * @throws {InvalidArgumentError} when an option names an unknown tool.
   * @example
   * ```ts
   * const buy = tool({ inputSchema: z.object({ dollars: z.number() }), execute: () => "bought" });
   * const tools = durable(ctx).tools({ buy }, { approval: { buy: ({ dollars }) => dollars > 10 } });
   * ```
   */
  tools<T extends ToolSet>(tools: T, options?: ToolsOptions<T>): T;
  /** Total usage of this run's models so far, for budgets. It is the same on every node. */
  readonly usage: Usage;
  /**
   * Returns an instance whose calls belong to a scope and are cancelled with it. Usage and approval requests are shared by the whole run.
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
 * Returns the wrappers for a run's models and tools. Call it once, at the top of the workflow function.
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
  const { signal = APPROVAL_SIGNAL } = optionsObject("durable options", options, {
    known: ["signal"],
  });
  const approvals = new Approvals(ctx, signal);
  const support = (ctx as WorkflowContext & { agentHost(): AgentSupport }).agentHost();
  return new RunAi(ctx, { support, usage: new UsageCount(), approvals, uiTools: new UiTools() });
}

/** State that all scopes of a run share. */
interface Shared {
  readonly support: AgentSupport;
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
