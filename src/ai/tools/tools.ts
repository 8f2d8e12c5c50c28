/** Makes each call of a tool a step, after an approval if the tool requires one. */
import type { ToolSet } from "ai";
import type { InnerClient } from "../../api/clients/start-request.ts";
import { describeValue, optionsObject } from "../../api/options.ts";
import type {
  StepContext,
  StepFn,
  StepOptions,
  WorkflowContext,
} from "../../api/workflows/context.ts";
import { layeredStep } from "../../api/workflows/interceptors.ts";
import type { AgentSupport } from "../../engine/execution/context/agent-support.ts";
import {
  InvalidArgumentError,
  NonRetryableError,
  StepFailedError,
  StepTimeoutError,
} from "../../errors/index.ts";
import { encodePayload } from "../../model/values/payload-codec.ts";
import { caught } from "../../util/base/logger.ts";
import type { ToolOutputWriter, UiTools } from "../chat/ui-tools.ts";
import type { Approvals, Decision, OpenApproval } from "./approvals.ts";
import { isApprovedInput } from "./approved-input.ts";
import {
  asJson,
  type ExpectedCall,
  jsonOf,
  type KnownTool,
  parseInput,
  type StandIn,
  schemaOf,
  type ToolCalls,
} from "./tool-calls.ts";

/** The input type of a tool. */
export type ToolInput<T> = T extends { readonly execute?: infer Execute }
  ? Execute extends (input: infer Input, ...options: never[]) => unknown
    ? Input
    : never
  : never;

/** Options of `ai.tools`. Each one is an object whose keys are the names of tools. */
export interface ToolsOptions<T extends ToolSet> {
  /**
   * Tools that require approval: `true` for every call, or a function that selects calls. The
   * function is workflow code, so it must be deterministic.
   * @defaultValue none
   */
  approval?:
    | { [K in keyof T]?: boolean | ((input: ToolInput<T[K]>) => boolean) | undefined }
    | undefined;
  /**
   * The options of each tool's steps. With `false`, a tool is not a step: it runs in the workflow
   * function and may use the context. An MCP tool that is neither read-only nor idempotent runs at
   * most once, unless you set `retry` or `semantics` for it here.
   * @defaultValue the workflow's `stepDefaults`, with 3 attempts instead of 10, because the model
   * reads the error and can correct the call
   */
  steps?: { [K in keyof T]?: StepOptions | false | undefined } | undefined;
}

/**
 * Additional options that `execute` receives when it runs as a step. Use this type for its second
 * parameter.
 */
export interface ToolStep {
  /** A key that is unique to this call of the tool, and the same in each of its attempts. */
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
/** A call whose input has changed after this many approvals fails. */
const APPROVALS_MAX = 3;
/** Options of the steps that call no service, whatever `stepDefaults` say. */
const REPEATABLE: StepOptions = { semantics: "atLeastOnce", queue: [] };
/** Part of the tool's output in workflow code: changing it would change replays. */
const REFUSED = "A person has refused this call.";
const REFUSED_AGAIN = "An earlier attempt of this call may have run. Repeating it was refused:";
/**
 * The error of a call that new code can no longer run. Stored chats have this text, so it must not
 * change.
 */
export const CHANGED = "The tool was changed or removed after this call, which did not run.";
const CHANGED_IN_FLIGHT = "The tool was changed or removed during this call, which may have run.";
const NOT_STORED =
  "The tool ran successfully, but its result could not be stored. Do not repeat this call.";
const NOT_IN_CHAT =
  "the chat does not store this tool's call, so a regeneration or a later turn can repeat it; give its model the stream of ai.answer";
/**
 * The only field in the result of a step that did not execute, because its input is not approved.
 */
const ASK_AGAIN = "raftwork.askAgain";

/** The value of that field: what the call's next step must know. */
interface EarlierSteps {
  readonly idempotencyKey: string;
  readonly mayHaveRun: boolean;
  readonly approvalCount: number;
}

type CallOptions = ToolStep & { readonly toolCallId: string };
type AnyExecute = (input: unknown, options?: CallOptions) => unknown;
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
  readonly toolCalls: ToolCalls;
}

/**
 * Returns copies of `tools` whose `execute` runs as a step. Tools without `execute` are returned
 * unchanged.
 */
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
  const standIns = new Map<string, KnownTool>();
  const standIn: StandIn = (name) => {
    if (Object.hasOwn(wrapped, name)) return standIns.get(name);
    const stepOptions = toolStep(deps.support.withDefaults({}, "fail"));
    const removed = { inputSchema: schemaOf(() => null) };
    const known = durableTool(removed, { ...deps, name, gate: false, stepOptions, standIn });
    standIns.set(name, known);
    // Not enumerable: the SDK finds it by its name, but does not offer it to the model.
    Reflect.defineProperty(wrapped, name, { value: known.durable });
    return known;
  };
  deps.toolCalls.standIn = standIn;
  const entries = Object.entries(byName).map(([name, tool]) => {
    deps.uiTools.define(name, tool);
    if (tool.execute === undefined) return [name, tool];
    const own = (steps as Readonly<Record<string, StepOptions | false | undefined>>)[name] ?? {};
    const isOnce = own !== false && deps.support.rules.guardsAgentTools && runsOnce(tool, own);
    const chosen = isOnce ? { ...own, semantics: "atMostOnce" as const } : own;
    const stepOptions =
      chosen === false ? null : toolStep(deps.support.withDefaults(chosen, "fail"));
    const settings = { ...deps, name, gate: gates[name], stepOptions, standIn, isOnce };
    const known = durableTool(tool, settings);
    deps.toolCalls.add(known);
    return [name, known.durable];
  });
  const wrapped = Object.fromEntries(entries) as T;
  return wrapped;
}

interface ToolSettings extends ToolDependencies {
  readonly name: string;
  readonly gate: Gate;
  /** Null for a tool that runs in the workflow function. */
  readonly stepOptions: StepOptions | null;
  readonly standIn: StandIn;
  /** True if the step is at-most-once because of the tool's MCP hints. */
  readonly isOnce?: boolean;
}

/**
 * True for a tool of `@ai-sdk/mcp` that is unsafe to repeat, unless the user has set `semantics` or
 * `retry`. That package sends no idempotency key, so a tool is safe only if its hints call it
 * read-only or idempotent. In MCP a missing hint means false.
 */
function runsOnce(tool: AnyTool, { semantics, retry }: StepOptions): boolean {
  const { clientName, annotations } = Object(tool["metadata"]);
  const { readOnlyHint, idempotentHint } = Object(annotations);
  // Early versions of that package set only `_meta`.
  const isMcp = "_meta" in tool || (clientName ?? idempotentHint) !== undefined;
  return isMcp && !readOnlyHint && !idempotentHint && (semantics ?? retry) === undefined;
}

function unknownOutcome(cause: unknown): Error {
  const text = "This call may have run. Check that before you repeat it.";
  return new NonRetryableError(`${text} ${errorText(cause, {})}`, { cause });
}

/** Returns the error that the model reads: the cause, without the number of attempts. */
function causeOf(thrown: unknown, { isOnce }: ToolSettings): unknown {
  if (!(thrown instanceof StepFailedError)) return thrown;
  const { cause, attempts } = thrown;
  // `#attempt` adds the warning of `unknownOutcome` to the tool's errors, but cannot catch the
  // step's timeout, so that gets it here. A history with several attempts, as from when the tool
  // was still retried, must replay with the text that it had.
  const isUnknown = isOnce && attempts === 1 && cause instanceof StepTimeoutError;
  return isUnknown ? unknownOutcome(cause) : cause;
}

function durableTool(tool: AnyTool, settings: ToolSettings): KnownTool {
  const { context, support, approvals, gate, stepOptions, standIn } = settings;
  /** Calls that the SDK's loop makes on `durable` itself. Any other caller expects a rejection. */
  const sdkCalls = new Set<string>();
  const expected = new Map<unknown, ExpectedCall[]>();
  // Under earlier rules this function awaits nothing more, because that would change the order of
  // concurrent steps.
  const execute: AnyExecute = async (input, options = { toolCallId: "" }) => {
    const { toolCallId } = options;
    const call = new ToolCall(tool, settings, [input, options], expected.get(toolCallId)?.shift());
    try {
      const needed = call.needsApproval();
      for (let isAsking = typeof needed === "boolean" ? needed : await needed; ; isAsking = true) {
        const decision = isAsking ? await approvals.request(context, call.request()) : null;
        let output: unknown;
        if (decision?.approved === false) output = call.refusal(decision);
        else {
          if (stepOptions !== null || (isAsking && support.rules.recordsToolCalls)) {
            output = await call.step(decision);
            if (call.asksAgain(output)) continue;
            if (stepOptions !== null) return output;
          }
          output = await finalOutput(tool.execute?.(input, options));
        }
        if (call.isBesideApproval) await call.show((writer, step) => writer.output(step, output));
        return output;
      }
    } catch (thrown) {
      const cause = causeOf(thrown, settings);
      let error = thrown;
      if (call.isBesideApproval && !support.noteEnding(thrown)) {
        const shown = call.show((writer, step) => writer.error(step, errorText(cause, options)));
        error = (await shown.catch((cancelled: unknown) => cancelled)) ?? thrown;
      }
      if (support.noteEnding(error) && sdkCalls.has(toolCallId)) return endLoop(durable, error);
      throw cause;
    } finally {
      call.timeout?.close();
      sdkCalls.delete(toolCallId);
    }
  };
  const durable: ToolHooks = { ...tool, execute };
  const { toModelOutput, onInputAvailable, inputSchema } = tool;
  const approval = typeof gate === "function" ? "function" : isGated(gate, null);
  const mode = { isStep: stepOptions !== null, approval } as const;
  const known = { durable, inputSchema, mode, expected, standIn };
  if (typeof toModelOutput === "function") {
    // The user's `toModelOutput` expects the tool's own output, not a refusal.
    durable.toModelOutput = (call) =>
      isRefusal(call.output) ? { type: "json", value: call.output } : toModelOutput(call);
  }
  // The SDK awaits this hook, which under earlier rules would change the order in which concurrent
  // agents create their steps.
  if (!support.rules.guardsAgentTools) return known;
  durable.onInputAvailable = function (this: unknown, call) {
    if (this === durable) sdkCalls.add(call.toolCallId);
    return onInputAvailable?.call(this, call);
  };
  return known;
}

/** Only `false` skips the approval, so a faulty function fails safe. */
function isGated(gate: Gate, input: unknown): boolean {
  return (typeof gate === "function" ? gate(input) : (gate ?? false)) !== false;
}

/**
 * One call of a tool. The history decides which operations it makes; the current code decides,
 * within its step, whether the tool executes.
 */
class ToolCall {
  readonly timeout: ToolTimeout | null;
  readonly isBesideApproval: boolean;
  readonly #tool: AnyTool;
  readonly #settings: ToolSettings;
  readonly #input: unknown;
  readonly #options: CallOptions;
  readonly #recorded: ExpectedCall | undefined;
  readonly #writer: ToolOutputWriter | undefined;
  #earlier: EarlierSteps | undefined;
  /** True if the current code requires approval. */
  #isGated = true;

  constructor(
    tool: AnyTool,
    settings: ToolSettings,
    [input, options]: [unknown, CallOptions],
    recorded: ExpectedCall | undefined,
  ) {
    const { toolCallId, abortSignal } = options;
    this.#recorded = recorded;
    this.#tool = tool;
    this.#settings = settings;
    this.#input = input;
    this.#options = options;
    this.#writer = settings.uiTools.takeCall(settings.name, toolCallId, input);
    this.timeout = abortSignal instanceof AbortSignal ? new ToolTimeout(abortSignal) : null;
    this.isBesideApproval = this.#recorded?.isBesideApproval === true;
    const { support, uiTools, name, gate, stepOptions } = settings;
    // Only tools that are known to have an effect get the warning, because any other might just
    // read. The calls of an agent inside a tool get none: the chat stores the outer call.
    const hasEffect = Boolean(gate) || stepOptions?.semantics === "atMostOnce";
    if (hasEffect && uiTools.isOutsideAnswer) support.warn(NOT_IN_CHAT, { toolName: name });
  }

  /**
   * Calls the approval function, which may read and change the workflow's state, and returns the
   * answer that the history has.
   * @throws if the call was invalid when the model made it.
   */
  needsApproval(): boolean | Promise<boolean> {
    const { context, name, gate } = this.#settings;
    const { verdict = null, isRejected = false } = this.#recorded ?? {};
    if (verdict === "invalid") throw new NonRetryableError(CHANGED);
    this.#isGated = !isRejected && isGated(gate, this.#input);
    if (verdict !== null && verdict.approval !== "function") return verdict.approval;
    // A tool that is not a step must start at once: the next call's function may read what it
    // changes.
    if (verdict?.isStep !== true) return this.#isGated;
    return internalStep(context, `check ${name}`, () => this.#isGated);
  }

  request(): OpenApproval {
    const { name, support } = this.#settings;
    return {
      toolName: name,
      toolCallId: this.#options.toolCallId,
      input: this.#input,
      // The request is stored in the history. Existing histories have no `stream` for a call whose
      // tool name `repairToolCall` has changed, so it is left out for such a call.
      ...(support.rules.recordsToolCalls &&
        this.#writer?.toolName === name && { stream: this.#writer.stream }),
      ...(this.#earlier?.mayHaveRun === true && { mayHaveRun: true }),
    };
  }

  /** @throws if the call may have run, because a refusal would say that it has not. */
  refusal({ reason = REFUSED }: Decision): Refusal {
    if (this.#earlier?.mayHaveRun === true)
      throw new NonRetryableError(`${REFUSED_AGAIN} ${reason}`);
    return { refused: reason };
  }

  /**
   * Runs the tool as a step. For a tool that is not a step, only checks that the approval applies
   * to its input.
   */
  step(decision: Decision | null): Promise<unknown> {
    const { context, support, name, stepOptions } = this.#settings;
    const input = this.#input;
    const earlier = this.#earlier;
    const approvalCount = (earlier?.approvalCount ?? 0) + (decision === null ? 0 : 1);
    const parse = async (): Promise<unknown> =>
      (await parseInput(this.#tool["inputSchema"], jsonOf(this.#recorded?.text)).catch(() => null))
        ?.value;
    // Decided once, because an attempt may change its input.
    let isAllowed: boolean | undefined;
    const checked =
      (next: StepFn<unknown>) =>
      async (step: StepContext): Promise<unknown> => {
        const { idempotencyKey } = earlier ?? step;
        const mayHaveRun =
          earlier?.mayHaveRun === true || (stepOptions !== null && step.attempt > 1);
        const changed = mayHaveRun ? CHANGED_IN_FLIGHT : CHANGED;
        if (this.#recorded?.isRejected === true) throw new NonRetryableError(changed);
        if (this.#writer?.repair.length) await this.#writer.writeRepair(step);
        isAllowed ??=
          decision === null
            ? !this.#isGated
            : await isApprovedInput({ input, shown: decision.shown }, parse);
        step.abortSignal.throwIfAborted();
        if (isAllowed) return unreserved(await this.#storable(step, await next(step)));
        // The history of a run with older rules has no second request, so the model has to make it.
        if (!support.rules.recordsToolCalls || approvalCount >= APPROVALS_MAX)
          throw new NonRetryableError(changed);
        const dynamic = this.#tool["type"] === "dynamic";
        await this.#writer?.input(step, { toolName: name, input, dynamic });
        return {
          [ASK_AGAIN]: { idempotencyKey, mayHaveRun, approvalCount } satisfies EarlierSteps,
        };
      };
    if (stepOptions === null)
      return internalStep(
        context,
        `check ${name}`,
        checked(() => null),
      );
    const attempt = (step: StepContext) => this.#attempt(step, (earlier ?? step).idempotencyKey);
    return context.step(name, layeredStep(attempt, checked), stepOptions);
  }

  /** True if this result of `step` calls for another approval. */
  asksAgain(output: unknown): boolean {
    this.#earlier = (output as Record<string, EarlierSteps> | null)?.[ASK_AGAIN];
    return this.#earlier !== undefined;
  }

  /**
   * Writes an outcome that would otherwise appear with the next model call. The SDK's client posts
   * a decision only when it has all outcomes.
   */
  show(write: (writer: ToolOutputWriter, step: StepContext) => Promise<void>): Promise<void> {
    const { context, name } = this.#settings;
    return internalStep(context, `show ${name}`, async (step) => {
      await this.#writer?.writeRepair(step);
      return this.#writer && write(this.#writer, step);
    });
  }

  /**
   * Returns the first of these that can be stored: the output, its JSON form, or a notice that the
   * tool ran. The step must not simply fail, because the model would then call the tool again and
   * repeat its effect.
   */
  async #storable(step: StepContext, output: unknown): Promise<unknown> {
    const error = encodingError(step, output);
    if (error === null) return output;
    // A tool with `toModelOutput` gets the notice as an error, for which the SDK does not call that
    // function. It may throw for anything but the tool's own output.
    if (this.#tool.toModelOutput !== undefined) {
      const notice = new NonRetryableError(NOT_STORED, { cause: error });
      await this.#writer?.error(step, errorText(notice, this.#options));
      throw notice;
    }
    const json = asJson(output, output);
    if (encodingError(step, json) === null) return json;
    const fields = { ...caught(error), stepName: this.#settings.name };
    this.#settings.support.warn("cannot store a tool's result: return small, plain data", fields);
    await this.#writer?.output(step, NOT_STORED);
    return NOT_STORED;
  }

  async #attempt(step: StepContext, idempotencyKey: string): Promise<unknown> {
    const { stepOptions, isOnce } = this.#settings;
    const timer = this.timeout?.start(step.abortSignal);
    const { abortSignal } = timer ?? step;
    try {
      const options = { ...this.#options, abortSignal, idempotencyKey, step };
      const result = this.#tool.execute?.(this.#input, options);
      const output = await finalOutput(result, (value) => this.#writer?.preview(step, value));
      unreserved(output);
      await this.#writer?.output(step, output);
      return output;
    } catch (thrown) {
      const error = isOnce ? unknownOutcome(thrown) : thrown;
      const isLast =
        stepOptions?.semantics === "atMostOnce" ||
        (step.attempt === stepOptions?.retry?.maximumAttempts &&
          stepOptions.retry.whenExhausted !== "park");
      if (isLast) await this.#writer?.error(step, errorText(error, this.#options));
      throw error;
    } finally {
      timer?.stop();
    }
  }
}

/** Returns the reason why a step cannot return this value, or null if it can. */
function encodingError({ client }: StepContext, value: unknown): unknown {
  try {
    encodePayload(value, { field: "result", limitBytes: (client as InnerClient).payloadBytesMax });
    return null;
  } catch (error) {
    return error;
  }
}

/** Runs a step that interceptors and mocks do not see. */
function internalStep<T>(context: WorkflowContext, name: string, fn: StepFn<T>): Promise<T> {
  return context.step(
    name,
    layeredStep(fn, () => fn),
    REPEATABLE,
  );
}

/** Returns `output`. @throws if it would pass for a request to run the tool again. */
function unreserved(output: unknown): unknown {
  if (ASK_AGAIN in Object(output)) throw new NonRetryableError(`${ASK_AGAIN} is a reserved field`);
  return output;
}

/**
 * Makes the SDK's loop throw `error`, even in its last round, and returns the output for that. The
 * SDK catches what `execute` throws, but not what `toModelOutput` throws.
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

/**
 * Returns the text that the model reads for a tool's error. Only `ai` 6 passes
 * `experimental_context`, and it omits the error's name.
 */
function errorText(error: unknown, options: object): string {
  if (!(error instanceof Error)) return typeof error === "string" ? error : "unknown error";
  return "experimental_context" in options ? error.message : String(error);
}

/**
 * Returns a tool's result. For a tool that yields several it returns the last, and passes each to
 * `preview`.
 */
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

/** True for the output of a denied call. */
export function isRefusal(output: unknown): boolean {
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
// The SDK passes only a signal, whose timer starts when the workflow function calls the tool. An
// attempt may start much later: after an approval, a queue or a retry delay. So the timeout is
// measured as the time until that signal fires, and every attempt gets that long. The measured time
// differs between replays; only steps see it.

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
