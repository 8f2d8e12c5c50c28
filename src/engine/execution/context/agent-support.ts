/**
 * AgentSupport gives the agents of a run what the context does not show: the step defaults, and the
 * errors that end the run or a scope. The AI SDK catches every error of a tool and passes only its
 * text on, so an agent has to find the error again.
 */

import { describeValue } from "../../../api/options.ts";
import type { StepContext, StepOptions } from "../../../api/workflows/context.ts";
import { CancelledError, SagaFailedError, WorkflowContinuedError } from "../../../errors/index.ts";
import type { ReplayRules } from "../../../model/base/replay-rules.ts";
import { isInstance } from "../../../model/failures/thrown.ts";
import type { ContextHost } from "./context-host.ts";

const byExecutor = new WeakMap<object, AgentSupport>();

/** Maximum number of tools that the error of a blocked run names. */
const NAMED_TOOLS_MAX = 10;

/** The function of a model's step. Test runtimes call `withModel` to replace only the provider. */
export interface ModelStep {
  (step: StepContext): unknown;
  readonly withModel?: (step: StepContext, model: never) => unknown;
}

/** Support for the agents of one executor. */
export class AgentSupport {
  readonly #executor: ContextHost;
  /**
   * The errors that end the run or a scope, by message, because the text is all that the AI SDK
   * passes on.
   */
  readonly #endings = new Map<string, Error>();
  /** Number of model calls in progress, by stream; Infinity once the warning has been logged. */
  readonly #writers = new Map<string, number>();
  /**
   * The tools that models have called, newest first, which the error of a blocked run names as
   * suspects.
   */
  #calledTools: readonly string[] = [];

  private constructor(executor: ContextHost) {
    this.#executor = executor;
  }

  /** Returns the support of an executor, and creates it on first use. */
  static of(executor: ContextHost): AgentSupport {
    return byExecutor.getOrInsertComputed(executor, () => new AgentSupport(executor));
  }

  get rules(): ReplayRules {
    return this.#executor.call.rules;
  }

  /**
   * Returns a step's options with the workflow's defaults for `semantics` and `retry` filled in, so
   * that an agent can refine them. If `whenExhausted: "park"` comes from those defaults, it is
   * replaced by `inheritedPark`.
   */
  withDefaults(options: StepOptions, inheritedPark?: "fail"): StepOptions {
    const { semantics, retry: merged } = this.#executor.steps.withDefaults(options);
    // A default "park" must not be copied into the step's own options, where it means more: it
    // would also apply inside handlers.
    const isInherited =
      merged?.whenExhausted === "park" && options.retry?.whenExhausted === undefined;
    const retry = isInherited ? { ...merged, whenExhausted: inheritedPark } : merged;
    if (semantics !== "atMostOnce") return { ...options, retry };
    // Under earlier replay rules, an agent added a retry policy to a step that was `atMostOnce` by
    // default. `ctx.step` refused that, so those histories have no such step. Without `semantics`
    // the agent adds the policy again, and the replay meets the same refusal.
    return this.rules.guardsAgentTools ? { ...options, semantics } : options;
  }

  /** True if these options or the workflow's defaults set `heartbeatTimeout`. */
  needsHeartbeats(options: StepOptions): boolean {
    return this.#executor.steps.withDefaults(options).heartbeatTimeout !== undefined;
  }

  /** Counts the model calls that write to a stream, and warns once if they overlap. */
  countWriter(stream: string, change: 1 | -1): void {
    const count = (this.#writers.get(stream) ?? 0) + change;
    this.#writers.set(stream, count === 2 ? Infinity : count);
    const message =
      "two agents write to one stream, and a browser shows only one; give each its own";
    if (count === 2) this.#executor.logger.warn({ stream }, message);
  }

  /** Warns of a mistake, once for each workflow. */
  warn(message: string, fields: object): void {
    this.#executor.useObserver().foundMistake(message, fields);
  }

  noteTools(names: readonly string[]): void {
    this.#calledTools = [...new Set([...names, ...this.#calledTools])].slice(0, NAMED_TOOLS_MAX);
  }

  /**
   * Adds the called tools to the error of a blocked run. The error's operation keys may not name
   * the tool at fault, because the AI SDK skips a call whose tool is missing or whose input is
   * invalid, and so creates no step for it.
   */
  static withTools<E extends Error>(executor: object, error: E, cause: string): E {
    const support = byExecutor.get(executor);
    if (support === undefined || support.#calledTools.length === 0) return error;
    const names = support.#calledTools.map(describeValue).join(", ");
    error.message += `. Check whether a tool that its agent has called ${cause}: ${names}`;
    return error;
  }

  /**
   * Records an error that ends the run or a scope. Returns false for any other, which the model may
   * read.
   */
  noteEnding(error: unknown): boolean {
    const isEnding =
      isInstance(error, CancelledError) ||
      isInstance(error, WorkflowContinuedError) ||
      isInstance(error, SagaFailedError);
    if (!isEnding || !this.rules.guardsAgentTools) return false;
    this.#endings.set(error.message, error);
    return true;
  }

  /**
   * Returns the recorded error that the SDK has turned into this text: its message, with or without
   * its name.
   */
  endingOf(text: string): Error | undefined {
    return this.#endings.get(text) ?? this.#endings.get(text.slice(text.indexOf(": ") + 2));
  }
}

/** True once the function has called `durable` of raftwork/ai. */
export function hasAgents(executor: object): boolean {
  return byExecutor.has(executor);
}

/** Returns `error`, and records it if the run has agents: it may be thrown inside a tool. */
export function notedForAgents<E extends Error>(executor: ContextHost, error: E): E {
  byExecutor.get(executor)?.noteEnding(error);
  return error;
}
