/**
 * Makes each call of a model a step. The SDK gets a proxy, which calls the user's model within the
 * step.
 */

import { describeValue } from "../api/options.ts";
import type { StepContext, StepOptions, WorkflowContext } from "../api/workflows/context.ts";
import { layeredStep } from "../api/workflows/interceptors.ts";
import type { AgentSupport } from "../engine/execution/context/agent-support.ts";
import { withoutValue } from "../engine/execution/operations/step-options.ts";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { matchesError } from "../model/failures/failure.ts";
import { RetryAfter, type RetryPolicy } from "../model/failures/retry-policy.ts";
import { checkDownloads, type Download } from "./base/downloads.ts";
import {
  EVERY_URL,
  type FileOptions,
  GeneratedFiles,
  type SaveFile,
  withFiles,
} from "./base/files.ts";
import type { AnyModel, ContentPart, ModelCall, ModelResponse } from "./base/model-spec.ts";
import { isUnknownData, readResponse, storedResponse, streamOf } from "./base/responses.ts";
import { turns, withConversation } from "./chat/conversation.ts";
import { chunksAfter, chunksBefore, chunksOf, type UiChunk } from "./chat/ui-chunks.ts";
import type { UiTools } from "./chat/ui-tools.ts";
import { callsOf, type ToolCalls } from "./tools/tool-calls.ts";
import type { UsageCount } from "./usage.ts";

/** Options of `ai.model`, including those of the model's steps. */
export interface ModelOptions extends StepOptions {
  /** Name of the steps. @defaultValue "model" */
  name?: string | undefined;
  /**
   * Functions that download the files that a prompt or a response refers to by URL, by origin, as
   * in `{ "https://files.example.com": fromStore }`. A function gets only the URLs of its origin.
   * Other URLs are handled in the default way, and so are those for which it returns null.
   * @defaultValue `createDownload()` of the SDK, unless the provider fetches the URL itself
   */
  download?:
    | Readonly<
        Record<
          string,
          (file: Parameters<Download>[0]) => PromiseLike<Awaited<ReturnType<Download>> | null>
        >
      >
    | undefined;
  /**
   * Stores each file that the model generates, within the step, so that only its URL enters the
   * history. The workflow gets an empty file with the URL in `providerMetadata.raftwork.url`. A
   * base64 image in the result of a provider's tool is replaced by its URL.
   * @defaultValue files are part of the step's result
   */
  saveFile?: SaveFile | undefined;
  /**
   * Name of a stream of the run that receives each response while it is generated. `uiResponse`
   * sends it to a browser.
   * @defaultValue none
   */
  stream?: string | undefined;
}

/** The run's state that model calls use. */
interface ModelDependencies {
  readonly context: WorkflowContext;
  readonly support: AgentSupport;
  readonly usage: UsageCount;
  readonly uiTools: UiTools;
  readonly toolCalls: ToolCalls;
}

/** Returns a proxy of `model` whose calls are steps. */
export function durableModel<M extends object>(
  model: M,
  deps: ModelDependencies,
  options: ModelOptions,
): M {
  const inner = model as unknown as AnyModel;
  if (typeof (inner as Partial<AnyModel> | null)?.doGenerate !== "function") {
    const expected = 'a model, such as openai("gpt-5"), not its name';
    throw new InvalidArgumentError({ field: "model", expected, found: describeValue(model) });
  }
  const calls = new ModelCalls(inner, deps, options);
  const overrides: Partial<AnyModel> = {
    supportedUrls: EVERY_URL,
    doGenerate: (call) => calls.generate(call),
    doStream: async (call) => ({ stream: streamOf(await calls.stream(call)) }),
  };
  return new Proxy(model, {
    get: (target, key) => Reflect.get(Object.hasOwn(overrides, key) ? overrides : target, key),
  });
}

class ModelCalls {
  readonly #model: AnyModel;
  readonly #deps: ModelDependencies;
  readonly #name: string;
  readonly #options: StepOptions;
  readonly #files: FileOptions;
  readonly #stream: string | undefined;

  constructor(model: AnyModel, deps: ModelDependencies, options: ModelOptions) {
    const { name = "model", download, saveFile, stream, ...stepOptions } = options;
    if (saveFile !== undefined && typeof saveFile !== "function") {
      const found = describeValue(saveFile);
      throw new InvalidArgumentError({ field: "saveFile", expected: "a function", found });
    }
    this.#model = model;
    this.#deps = deps;
    this.#name = name;
    this.#options = deps.support.withDefaults(stepOptions);
    this.#files = { downloadFor: checkDownloads(download), saveFile };
    this.#stream = stream;
  }

  generate(call: ModelCall): Promise<ModelResponse> {
    const { abortSignal } = call;
    if (abortSignal !== undefined && abortSignal !== this.#deps.context.abortSignal) {
      throw new InvalidArgumentError({
        field: "abortSignal",
        expected: "that of the context",
        found: "another signal",
        advice:
          "The SDK's timeouts restart in each replay, so use ctx.scope(name, fn, { timeout })",
      });
    }
    // With `stream` the provider is called in streaming mode, even for `generateText`.
    if (this.#stream !== undefined) return this.stream(call);
    return this.#step(call, async (model, prepared, step) => {
      const response = await model.doGenerate(prepared);
      const files = new GeneratedFiles(step, this.#files);
      const content: ContentPart[] = [];
      for (const part of response.content) content.push(await files.resolve(part));
      return { ...response, content };
    });
  }

  /**
   * The call's `abortSignal` is not checked here: the SDK passes one of its own. The step's signal
   * replaces it.
   */
  stream(call: ModelCall): Promise<ModelResponse> {
    return this.#step(call, async (model, prepared, step) => {
      const writer = this.#stream === undefined ? null : step.stream<UiChunk>(this.#stream);
      const write = async (chunks: readonly UiChunk[]): Promise<void> => {
        for (const chunk of chunks) await writer?.write(chunk);
      };
      await write(chunksBefore(prepared, this.#deps.uiTools, this.#stream));
      // While a model thinks, only keep-alives arrive, and providers pass those on as raw chunks.
      const raw = this.#deps.support.needsHeartbeats(this.#options) && { includeRawChunks: true };
      const { stream } = await model.doStream({ ...prepared, ...raw });
      const files = new GeneratedFiles(step, this.#files);
      const tools = { offered: prepared.tools ?? [], uiTools: this.#deps.uiTools };
      const response = await readResponse(stream, async (received) => {
        // Lets `heartbeatTimeout` detect a stalled provider.
        step.heartbeat();
        const part = await files.resolve(received);
        if (writer !== null) await write(await chunksOf(part, tools));
        return part;
      });
      // Only a complete response is finished: readers retract any other when the next step starts.
      await write(chunksAfter(response));
      return response;
    });
  }

  async #step(
    call: ModelCall,
    invoke: (model: AnyModel, call: ModelCall, step: StepContext) => PromiseLike<ModelResponse>,
  ): Promise<ModelResponse> {
    const { context, support, usage, uiTools, toolCalls } = this.#deps;
    rethrowEnding(call, support);
    const withModel = async (step: StepContext, model: AnyModel): Promise<ModelResponse> => {
      try {
        const prepared = await this.#prepareCall(model, step, call);
        return storedResponse(await invoke(model, prepared, step));
      } catch (error) {
        throw providerFailure(withAdvice(error), { options: this.#options, attempt: step.attempt });
      }
    };
    const attempt = Object.assign((step: StepContext) => withModel(step, this.#model), {
      withModel,
    });
    // An interceptor may change the calls of a response, or return a cached one.
    const recording = layeredStep(
      attempt,
      (next) => async (step) => toolCalls.record(call, await next(step)),
    );
    if (this.#stream !== undefined) support.countWriter(this.#stream, 1);
    // No further `await` for a response without verdicts: it would change the order in which
    // concurrent agents create their steps.
    try {
      const response = await context.step(
        this.#name,
        support.rules.recordsToolCalls ? recording : attempt,
        withoutValue({ ...providerStep(this.#options) }, TOO_LARGE),
      );
      usage.add(response.usage);
      uiTools.expectCalls(response, this.#stream);
      support.noteTools(callsOf(response).map(({ toolName }) => String(toolName)));
      const prepared = toolCalls.expect(call, response);
      if (response.verdicts !== undefined) await prepared;
      return response;
    } catch (error) {
      throw withAdvice(error);
    } finally {
      if (this.#stream !== undefined) support.countWriter(this.#stream, -1);
    }
  }

  async #prepareCall(
    model: AnyModel,
    { abortSignal, idempotencyKey }: StepContext,
    call: ModelCall,
  ): Promise<ModelCall> {
    const turn = turns.get(this.#deps.support);
    const whole = turn
      ? await withConversation(call, { model: this.#model, stream: this.#stream }, turn, this.#deps)
      : call.prompt;
    const prompt = await withFiles(whole, {
      supportedUrls: (await model.supportedUrls) ?? {},
      downloadFor: this.#files.downloadFor,
      abortSignal,
    });
    // The key lets a gateway recognize a retry.
    const isKeyed = Object.keys(call.headers ?? {}).some((name) => /^idempotency-key$/i.test(name));
    const headers = { ...call.headers, ...(!isKeyed && { "idempotency-key": idempotencyKey }) };
    return { ...call, prompt, headers, abortSignal };
  }
}

/**
 * Throws the error of a tool in the last round if it ends the run or a scope. The SDK has caught
 * it, and put its text into the prompt.
 */
function rethrowEnding({ prompt }: ModelCall, support: AgentSupport): void {
  const last = prompt.at(-1);
  if (last?.role !== "tool" || typeof last.content === "string") return;
  for (const { output } of last.content) {
    const { type, value } = (output ?? {}) as { type?: string; value?: unknown };
    const ending = type === "error-text" ? support.endingOf(String(value)) : undefined;
    if (ending !== undefined) throw ending;
  }
}

const TOO_LARGE =
  "Store generated files elsewhere with the option `saveFile` of ai.model, or raise payloadBytesMax";

/** Adds the remedy to the error for a response, or a chunk of it, that is too large. */
function withAdvice(error: unknown): unknown {
  if (error instanceof PayloadTooLargeError) error.message += `. ${TOO_LARGE}`;
  return error;
}

// Decides whether a failed provider call is retried, and when. The SDK reports the provider's view
// in the error's `isRetryable` and `responseHeaders`.

/** Upper bound for the retry delay that a provider requests: one day. */
const RETRY_DELAY_MS_MAX = 86_400_000;
const ATTEMPTS_DEFAULT = 10;
/** Request timeout, too many requests. */
const TRANSIENT_STATUSES: ReadonlySet<number> = new Set([408, 429]);
/** SDK errors that blame the response and not the request. */
const BAD_RESPONSE: ReadonlySet<string> = new Set([
  "AI_EmptyResponseBodyError",
  "AI_InvalidResponseDataError",
  "AI_JSONParseError",
  "AI_NoContentGeneratedError",
]);

interface ProviderError extends Error {
  readonly isRetryable?: unknown;
  readonly statusCode?: number | undefined;
  readonly responseHeaders?: Readonly<Record<string, string | undefined>> | undefined;
}

/** Returns the options of a step that calls a provider. */
function providerStep(options: StepOptions): StepOptions {
  // An at-most-once step accepts no retry policy.
  if (options.semantics === "atMostOnce") return options;
  const { retry } = options;
  const shouldRetry = (error: Error, attempt: number): boolean =>
    isRetryableError(error) && (retry?.shouldRetry?.(error, attempt) ?? true);
  return { ...options, retry: { ...retry, shouldRetry } };
}

/** Returns the error that the step throws: a `RetryAfter` if the provider has requested a delay. */
function providerFailure(
  error: unknown,
  { options, attempt }: { options: StepOptions; attempt: number },
): unknown {
  if (!(error instanceof Error)) return error;
  hideRequest(error);
  const delayMs = retryDelayOf(error);
  if (delayMs === null || options.semantics === "atMostOnce") return error;
  const policy: RetryPolicy = providerStep(options).retry ?? {};
  // `RetryAfter` overrides the policy's reasons to stop, so they are checked here.
  const isLast = attempt >= (policy.maximumAttempts ?? ATTEMPTS_DEFAULT);
  const isExcluded = policy.nonRetryableErrors?.some((kind) => matchesError(error, kind)) ?? false;
  if (isLast || isExcluded || policy.shouldRetry?.(error, attempt) === false) return error;
  return new RetryAfter(delayMs, { cause: error });
}

/**
 * An error without `isRetryable` is retried as in any step, unless the SDK raised it for the
 * request: a missing key, an invalid prompt, a refused URL. A download is retried after a network
 * or server error.
 */
function isRetryableError(error: ProviderError): boolean {
  const { name, isRetryable, statusCode = 0, cause } = error;
  // Another attempt would be paid for, and fail in the same way.
  if (error instanceof PayloadTooLargeError || error instanceof InvalidArgumentError) return false;
  // The request was accepted and reading the response failed. The SDK derives `isRetryable: false`
  // from the status alone.
  if (statusCode >= 200 && statusCode < 300) return !isUnknownData(cause);
  if (typeof isRetryable === "boolean") return isRetryable;
  if (BAD_RESPONSE.has(name)) return true;
  if (name !== "AI_DownloadError") return !name.startsWith("AI_");
  return cause !== undefined || statusCode >= 500 || TRANSIENT_STATUSES.has(statusCode);
}

/**
 * Makes the request body and the response headers non-enumerable: useful in memory, but the log
 * must not store the conversation again.
 */
function hideRequest(error: Error): void {
  for (const field of ["requestBodyValues", "responseHeaders"]) {
    const found = Object.getOwnPropertyDescriptor(error, field);
    if (found?.configurable === true) {
      Object.defineProperty(error, field, { ...found, enumerable: false });
    }
  }
}

/** Returns the delay in `retry-after-ms` or `retry-after`, in ms; null if there is no valid one. */
function retryDelayOf(error: ProviderError): number | null {
  const { cause } = error;
  // A gateway error has the provider's error as its cause.
  const headers = error.responseHeaders ?? (cause as ProviderError | undefined)?.responseHeaders;
  const found = new Map(
    Object.entries(headers ?? {}).map(([name, value]) => [name.toLowerCase(), value]),
  );
  const inMs = Number.parseFloat(found.get("retry-after-ms") ?? "");
  const after = found.get("retry-after") ?? "";
  const inSeconds = Number.parseFloat(after);
  const times = [inMs, inSeconds * 1000, Date.parse(after) - Date.now()];
  const delayMs = times.find((time) => Number.isFinite(time));
  return delayMs === undefined || delayMs < 0 ? null : Math.min(delayMs, RETRY_DELAY_MS_MAX);
}
