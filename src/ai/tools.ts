/** Makes each call of a tool a step, and has people asked before those that need it. */
import type { ToolSet } from "ai";
import type { StepContext, StepOptions, WorkflowContext } from "../api/context.ts";
import { describeValue, optionsObject } from "../api/options.ts";
import { InvalidArgumentError, StepFailedError } from "../errors/index.ts";
import type { Approvals } from "./approvals.ts";
import { ToolTimeout } from "./tool-timeout.ts";
import type { ToolOutputWriter, UiTools } from "./ui-tools.ts";

/** What a tool is called with. */
export type ToolInput<T> = T extends { readonly execute?: infer Execute }
  ? Execute extends (input: infer Input, ...options: never[]) => unknown
    ? Input
    : never
  : never;

/** Options of tools, by their names. */
export interface ToolsOptions<T extends ToolSet> {
  /**
   * Tools that a person is asked about before each call, or before those for which the function returns true. It may look at the input only.
   * @defaultValue none
   */
  approval?:
    | { [K in keyof T]?: boolean | ((input: ToolInput<T[K]>) => boolean) | undefined }
    | undefined;
  /**
   * Options of the steps. The model reads what a tool has thrown, and may do better itself, so a tool has 3 attempts where other steps have 10.
   */
  steps?: { [K in keyof T]?: StepOptions | undefined } | undefined;
}

/** What `execute` of a tool is given beside what the SDK gives, when it runs as a step. Name this type for its second parameter. */
export interface ToolStep {
  /** The same for every attempt, and never used again. */
  readonly idempotencyKey?: string;
  /** The step of this call, for heartbeats, streams and the number of the attempt. */
  readonly step?: StepContext;
  /** Aborted when the attempt is obsolete, or has run for the SDK's `timeout.toolMs`. */
  readonly abortSignal?: AbortSignal;
}

/** What a tool gives that a person has refused. */
interface Refusal {
  readonly refused: string;
}

/** Attempts of a tool whose options do not say. */
const ATTEMPTS_DEFAULT = 3;
const REFUSED = "A person has refused this call.";

type AnyExecute = (input: unknown, options: ToolStep & { readonly toolCallId: string }) => unknown;
type AnyTool = Readonly<Record<string, unknown>> & { readonly execute?: AnyExecute };
type Gate = boolean | ((input: unknown) => unknown) | undefined;

/** Where the calls of tools belong. */
export interface ToolPlace {
  readonly context: WorkflowContext;
  readonly approvals: Approvals;
  readonly uiTools: UiTools;
}

/** The tools that an agent is given: like `tools`, but for their `execute`. Those that have none stay as they are. */
export function durableTools<T extends ToolSet>(
  tools: T,
  place: ToolPlace,
  options: ToolsOptions<T> | undefined,
): T {
  const { approval = {}, steps = {} } = optionsObject("tools options", options, {
    known: ["approval", "steps"],
  });
  const given = tools as unknown as Readonly<Record<string, AnyTool>>;
  // A name that is spelled wrong would leave its tool without the question.
  checkNames(given, { approval, steps });
  const gates = approval as Readonly<Record<string, Gate>>;
  if (Object.values(gates).some((gate) => gate !== undefined && gate !== false)) {
    place.approvals.listen();
  }
  const made = Object.entries(given).map(([name, tool]) => {
    place.uiTools.define(name, tool);
    if (tool.execute === undefined) return [name, tool];
    const stepOptions = (steps as Readonly<Record<string, StepOptions | undefined>>)[name] ?? {};
    return [name, durableTool(tool, { ...place, name, gate: gates[name], stepOptions })];
  });
  return Object.fromEntries(made) as T;
}

interface ToolCalls extends ToolPlace {
  readonly name: string;
  readonly gate: Gate;
  readonly stepOptions: StepOptions;
}

function durableTool(tool: AnyTool, calls: ToolCalls): AnyTool {
  const { context, approvals, uiTools, name, gate } = calls;
  const stepOptions = toolStep(calls.stepOptions);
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
        const output = await lastOf(result, step, writer);
        await writer?.output(step, output);
        return output;
      } catch (error) {
        const isLast =
          stepOptions.semantics === "atMostOnce" ||
          step.attempt === stepOptions.retry?.maximumAttempts;
        if (isLast) await writer?.error(step, errorText(error, options));
        throw error;
      } finally {
        timer?.stop();
      }
    };
    try {
      // Anything but a plain no asks, so that a mistake in the function lets nothing through.
      if ((typeof gate === "function" ? gate(input) : (gate ?? false)) !== false) {
        const answer = await approvals.ask(context, { toolName: name, toolCallId, input });
        if (!answer.approved) return { refused: answer.reason ?? REFUSED } satisfies Refusal;
      }
      return await context.step(name, run, stepOptions);
    } catch (error) {
      // The model is to read why it failed, not how often.
      throw error instanceof StepFailedError ? error.cause : error;
    } finally {
      timeout?.close();
    }
  };
  const { toModelOutput } = tool;
  if (typeof toModelOutput !== "function") return { ...tool, execute };
  // The user's function knows what the tool gives, and no refusals.
  const shown = (given: { readonly output: unknown }): unknown =>
    isRefusal(given.output) ? { type: "json", value: given.output } : toModelOutput(given);
  return { ...tool, execute, toModelOutput: shown };
}

function toolStep(options: StepOptions): StepOptions {
  // A step that is carried out at most once takes no policy.
  if (options.semantics === "atMostOnce") return options;
  return { ...options, retry: { maximumAttempts: ATTEMPTS_DEFAULT, ...options.retry } };
}

/** Returns the text that the model reads for a tool's error. Only `ai` 6 passes `experimental_context`, and it omits the error's name. */
function errorText(error: unknown, options: object): string {
  if (!(error instanceof Error)) return typeof error === "string" ? error : "unknown error";
  return "experimental_context" in options ? error.message : String(error);
}

/** Returns a tool's result. For a tool that yields several it returns the last, and writes each as a preliminary output. */
async function lastOf(
  result: unknown,
  step: StepContext,
  writer: ToolOutputWriter | undefined,
): Promise<unknown> {
  const given = await result;
  if (typeof given !== "object" || given === null || !(Symbol.asyncIterator in given)) return given;
  let last: unknown;
  for await (last of given as AsyncIterable<unknown>) await writer?.preview(step, last);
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
      const found = Object.hasOwn(tools, name) ? "one without execute" : "none of this name";
      const expected = `a tool that has a function execute`;
      throw new InvalidArgumentError({ field: `${field}.${name}`, expected, found });
    }
  }
  for (const [name, tool] of Object.entries(tools)) {
    if (typeof tool === "object" && tool !== null) continue;
    const found = describeValue(tool);
    throw new InvalidArgumentError({ field: `tools.${name}`, expected: "a tool", found });
  }
}
