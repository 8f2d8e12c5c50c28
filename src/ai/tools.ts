/** Makes each call of a tool a step, after an approval if the tool requires one. */
import type { ToolSet } from "ai";
import type { StepContext, StepOptions, WorkflowContext } from "../api/context.ts";
import { describeValue, optionsObject } from "../api/options.ts";
import { InvalidArgumentError, StepFailedError } from "../errors/index.ts";
import type { AgentSupport } from "../workflow/execution/context/agent-support.ts";
import type { Approvals } from "./approvals.ts";
import type { UiTools } from "./ui-tools.ts";

/** The input type of a tool. */
export type ToolInput<T> = T extends { readonly execute?: infer Execute }
  ? Execute extends (input: infer Input, ...options: never[]) => unknown
    ? Input
    : never
  : never;

/** Options of tools, by tool name. */
export interface ToolsOptions<T extends ToolSet> {
  /**
   * Tools that require approval: `true` for every call, or a function that selects calls. The function must depend only on the input.
   * @defaultValue none
   */
  approval?:
    | { [K in keyof T]?: boolean | ((input: ToolInput<T[K]>) => boolean) | undefined }
    | undefined;
  /**
   * Step options, or `false` for a tool that is not a step: it runs in the workflow function and may use the context.
   * @defaultValue the workflow's `stepDefaults`; 3 attempts instead of 10, because the model reads the error and can correct the call
   */
  steps?: { [K in keyof T]?: StepOptions | false | undefined } | undefined;
}

/** Additional options that `execute` receives when it runs as a step. Use this type for its second parameter. */
export interface ToolStep {
  /** The same for every attempt of this call, and unique to it. */
  readonly idempotencyKey?: string;
  /** The step's context, for heartbeats, streams and the attempt number. */
  readonly step?: StepContext;
  /** Aborted when the attempt is obsolete, or has run for the SDK's `timeout.toolMs`. */
  readonly abortSignal?: AbortSignal;
}

/** The output of a denied call. */
interface Refusal {
  readonly refused: string;
}

const ATTEMPTS_DEFAULT = 3;
/** Part of the tool's output in workflow code: changing it would change replays. */
const REFUSED = "A person has refused this call.";

type AnyExecute = (input: unknown, options?: ToolStep & { readonly toolCallId: string }) => unknown;
type ToolHooks = Record<string, unknown> & {
  execute?: AnyExecute;
  toModelOutput?: (call: { readonly output: unknown }) => unknown;
  onInputAvailable?: (call: { readonly toolCallId: string }) => unknown;
};
type AnyTool = Readonly<ToolHooks>;
type Gate = boolean | ((input: unknown) => unknown) | undefined;

/** The run's state that tool calls use. */
interface ToolDependencies {
  readonly context: WorkflowContext;
  readonly support: AgentSupport;
  readonly approvals: Approvals;
  readonly uiTools: UiTools;
}

/** Returns copies of `tools` whose `execute` runs as a step. Tools without `execute` are returned unchanged. */
export function durableTools<T extends ToolSet>(
  tools: T,
  deps: ToolDependencies,
  options: ToolsOptions<T> | undefined,
): T {
  const { approval = {}, steps = {} } = optionsObject("tools options", options, {
    known: ["approval", "steps"],
  });
  const byName = tools as unknown as Readonly<Record<string, AnyTool>>;
  // A misspelled name would let its tool run without approval.
  checkNames(byName, { approval, steps });
  const gates = approval as Readonly<Record<string, Gate>>;
  if (Object.values(gates).some((gate) => gate !== undefined && gate !== false)) {
    deps.approvals.listen();
  }
  const wrapped = Object.entries(byName).map(([name, tool]) => {
    deps.uiTools.define(name, tool);
    if (tool.execute === undefined) return [name, tool];
    const own = (steps as Readonly<Record<string, StepOptions | false | undefined>>)[name] ?? {};
    const stepOptions = own === false ? null : toolStep(deps.support.withDefaults(own, "fail"));
    return [name, durableTool(tool, { ...deps, name, gate: gates[name], stepOptions })];
  });
  return Object.fromEntries(wrapped) as T;
}

interface ToolCalls extends ToolDependencies {
  readonly name: string;
  readonly gate: Gate;
  /** Null for a tool that runs in the workflow function. */
  readonly stepOptions: StepOptions | null;
}

function durableTool(tool: AnyTool, calls: ToolCalls): AnyTool {
  const { context, support, approvals, uiTools, name, gate, stepOptions } = calls;
  /** Calls that the SDK's loop makes on `durable` itself. Any other caller expects a rejection. */
  const sdkCalls = new Set<string>();
  const execute: AnyExecute = async (input, options = { toolCallId: "" }) => {
    const { toolCallId, abortSignal: sdkSignal } = options;
    const writer = uiTools.takeCall(name, toolCallId);
    const timeout = sdkSignal instanceof AbortSignal ? new ToolTimeout(sdkSignal) : null;
    const run = async (step: StepContext): Promise<unknown> => {
      const { idempotencyKey } = step;
      const timer = timeout?.start(step.abortSignal);
      const { abortSignal } = timer ?? step;
      try {
        const result = tool.execute?.(input, { ...options, abortSignal, idempotencyKey, step });
        const output = await finalOutput(result, (value) => writer?.preview(step, value));
        await writer?.output(step, output);
        return output;
      } catch (error) {
        const isLast =
          stepOptions?.semantics === "atMostOnce" ||
          (step.attempt === stepOptions?.retry?.maximumAttempts &&
            stepOptions.retry.whenExhausted !== "park");
        if (isLast) await writer?.error(step, errorText(error, options));
        throw error;
      } finally {
        timer?.stop();
      }
    };
    try {
      // Only `false` skips the approval, so a faulty function fails safe.
      if ((typeof gate === "function" ? gate(input) : (gate ?? false)) !== false) {
        const decision = await approvals.request(context, { toolName: name, toolCallId, input });
        if (!decision.approved) return { refused: decision.reason ?? REFUSED } satisfies Refusal;
      }
      if (stepOptions === null) return await finalOutput(tool.execute?.(input, options));
      return await context.step(name, run, stepOptions);
    } catch (error) {
      if (support.noteEnding(error) && sdkCalls.has(toolCallId)) return endLoop(durable, error);
      // The model needs the cause, not the number of attempts.
      throw error instanceof StepFailedError ? error.cause : error;
    } finally {
      timeout?.close();
      sdkCalls.delete(toolCallId);
    }
  };
  const durable: ToolHooks = { ...tool, execute };
  const { toModelOutput, onInputAvailable } = tool;
  if (typeof toModelOutput === "function") {
    // The user's `toModelOutput` expects the tool's own output, not a refusal.
    durable.toModelOutput = (call) =>
      isRefusal(call.output) ? { type: "json", value: call.output } : toModelOutput(call);
  }
  // The SDK awaits this hook, which under earlier rules would change the order in which concurrent agents create their steps.
  if (!support.rules.guardsAgentTools) return durable;
  durable.onInputAvailable = function (this: unknown, call) {
    if (this === durable) sdkCalls.add(call.toolCallId);
    return onInputAvailable?.call(this, call);
  };
  return durable;
}

/**
 * Makes the SDK's loop throw `error`, even in its last round, and returns the output for that. The SDK catches what `execute` throws, but
 * not what `toModelOutput` throws.
 */
function endLoop(tool: ToolHooks, error: unknown): unknown {
  const { toModelOutput = plainOutput } = tool;
  tool.toModelOutput = (call) => {
    if (call.output === error) throw error;
    return toModelOutput(call);
  };
  return error;
}

/** Converts an output as the SDK does for a tool without `toModelOutput`. */
function plainOutput({ output }: { readonly output: unknown }): unknown {
  if (typeof output === "string") return { type: "text", value: output };
  return { type: "json", value: JSON.parse(JSON.stringify(output) ?? "null") as unknown };
}

function toolStep(options: StepOptions): StepOptions {
  // An at-most-once step accepts no retry policy.
  if (options.semantics === "atMostOnce") return options;
  const maximumAttempts = options.retry?.maximumAttempts ?? ATTEMPTS_DEFAULT;
  return { ...options, retry: { ...options.retry, maximumAttempts } };
}

/** Returns the text that the model reads for a tool's error. Only `ai` 6 passes `experimental_context`, and it omits the error's name. */
function errorText(error: unknown, options: object): string {
  if (!(error instanceof Error)) return typeof error === "string" ? error : "unknown error";
  return "experimental_context" in options ? error.message : String(error);
}

/** Returns a tool's result. For a tool that yields several it returns the last, and passes each to `preview`. */
async function finalOutput(
  result: unknown,
  preview?: (value: unknown) => Promise<void> | undefined,
): Promise<unknown> {
  const value = await result;
  if (typeof value !== "object" || value === null || !(Symbol.asyncIterator in value)) return value;
  let last: unknown;
  for await (last of value as AsyncIterable<unknown>) await preview?.(last);
  return last;
}

function isRefusal(output: unknown): boolean {
  return (
    typeof output === "object" &&
    output !== null &&
    Object.keys(output).length === 1 &&
    "refused" in output
  );
}

function checkNames(
  tools: Readonly<Record<string, AnyTool>>,
  options: Readonly<Record<string, object>>,
): void {
  for (const [field, named] of Object.entries(options)) {
    for (const name of Object.keys(named)) {
      if (Object.hasOwn(tools, name) && tools[name]?.execute !== undefined) continue;
      const found = Object.hasOwn(tools, name) ? "a tool without one" : "no tool of this name";
      const expected = "a tool with an execute function";
      throw new InvalidArgumentError({ field: `${field}.${name}`, expected, found });
    }
  }
  for (const [name, tool] of Object.entries(tools)) {
    if (typeof tool === "object" && tool !== null) continue;
    const found = describeValue(tool);
    throw new InvalidArgumentError({ field: `tools.${name}`, expected: "a tool", found });
  }
}

// Applies the SDK's tool timeout (`timeout.toolMs`) to each attempt of a tool's step.
//
// The SDK passes only a signal, whose timer starts when the workflow function calls the tool. An attempt may start much later: after an
// approval, a queue or a retry delay. So the timeout is measured as the time until that signal fires, and every attempt gets that long.
// The measured time differs between replays; only steps see it.

/** The timeout of one attempt. */
interface AttemptTimer {
  /** Aborted by the timeout or by the step's own signal. */
  readonly abortSignal: AbortSignal;
  stop(): void;
}

/** The timeout of one tool call. */
export class ToolTimeout {
  readonly #signal: AbortSignal;
  readonly #calledAt = performance.now();
  /** Null until the SDK's signal has fired. */
  #timeoutMs: number | null = null;
  /** Sets the timer of the running attempt. */
  #onKnown: (() => void) | null = null;

  constructor(signal: AbortSignal) {
    // Parallel calls may share one signal, and Node warns from its eleventh listener on.
    this.#signal = AbortSignal.any([signal]);
    this.#signal.addEventListener("abort", this.#measure);
  }

  /** Starts the timeout of an attempt. */
  start(stepSignal: AbortSignal): AttemptTimer {
    const startedAt = performance.now();
    const controller = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    const setTimer = (): void => {
      if (this.#timeoutMs === null) return;
      const leftMs = Math.max(0, startedAt + this.#timeoutMs - performance.now());
      timer = setTimeout(() => controller.abort(this.#signal.reason), leftMs).unref();
    };
    this.#onKnown = setTimer;
    setTimer();
    return {
      abortSignal: AbortSignal.any([stepSignal, controller.signal]),
      stop: () => {
        if (this.#onKnown === setTimer) this.#onKnown = null;
        clearTimeout(timer);
      },
    };
  }

  close(): void {
    this.#signal.removeEventListener("abort", this.#measure);
  }

  readonly #measure = (): void => {
    // A cancellation reaches the tool through the step's signal.
    if ((this.#signal.reason as Partial<Error> | null)?.name !== "TimeoutError") return;
    this.#timeoutMs = performance.now() - this.#calledAt;
    this.#onKnown?.();
  };
}
