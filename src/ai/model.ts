/** Makes each call of a model a step. The SDK gets a proxy, which calls the user's model within the step. */

import type { StepContext, StepOptions, WorkflowContext } from "../api/context.ts";
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import {
  type Download,
  EVERY_URL,
  type FileOptions,
  GeneratedFiles,
  type SaveFile,
  withFiles,
} from "./files.ts";
import type { AnyModel, ContentPart, ModelCall, ModelResponse } from "./model-spec.ts";
import { providerFailure, providerStep } from "./provider-errors.ts";
import { readResponse, storedResponse, streamOf } from "./responses.ts";
import { chunksBefore, chunksOf, type UiChunk } from "./ui-chunks.ts";
import type { UiTools } from "./ui-tools.ts";
import type { UsageCount } from "./usage.ts";

/** Options of a model, including those of its steps. */
export interface ModelOptions extends StepOptions {
  /** Name of the steps. @defaultValue "model" */
  name?: string | undefined;
  /**
   * Downloads a file: one in the prompt whose URL the provider cannot fetch, or one that the model returns as a URL.
   * @defaultValue `createDownload()` of the SDK
   */
  download?: Download | undefined;
  /**
   * Stores each file that the model generates, within the step, so that only its URL enters the history. The workflow gets an empty file with
   * the URL in `providerMetadata.raftwork.url`. A base64 image in the result of a provider's tool is replaced by its URL.
   * @defaultValue none: files are part of the step's result
   */
  saveFile?: SaveFile | undefined;
  /**
   * Name of a stream of the run that receives each response while it is generated. `uiResponse` sends it to a browser.
   * @defaultValue none
   */
  stream?: string | undefined;
}

/** The run's state that model calls use. */
export interface ModelDependencies {
  readonly context: WorkflowContext;
  readonly usage: UsageCount;
  readonly uiTools: UiTools;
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
    this.#options = stepOptions;
    this.#files = { download, saveFile };
    this.#stream = stream;
  }

  generate(call: ModelCall): Promise<ModelResponse> {
    const { abortSignal } = call;
    if (abortSignal !== undefined && abortSignal !== this.#deps.context.abortSignal) {
      throw new InvalidArgumentError({
        field: "abortSignal",
        expected:
          "that of the context (the SDK's timeouts restart in each replay; use ctx.scope(name, fn, { timeout }))",
        found: "another signal",
      });
    }
    // With `stream` the provider is called in streaming mode, even for `generateText`.
    if (this.#stream !== undefined) return this.stream(call);
    return this.#step(call, async (prepared, step) => {
      const response = await this.#model.doGenerate(prepared);
      const files = new GeneratedFiles(step, this.#files);
      const content: ContentPart[] = [];
      for (const part of response.content) content.push(await files.resolve(part));
      return { ...response, content };
    });
  }

  /** The call's `abortSignal` is not checked here: the SDK passes one of its own. The step's signal replaces it. */
  stream(call: ModelCall): Promise<ModelResponse> {
    return this.#step(call, async (prepared, step) => {
      const writer = this.#stream === undefined ? null : step.stream<UiChunk>(this.#stream);
      const write = async (chunks: readonly UiChunk[]): Promise<void> => {
        for (const chunk of chunks) await writer?.write(chunk);
      };
      await write(chunksBefore(prepared));
      const { stream } = await this.#model.doStream(prepared);
      const files = new GeneratedFiles(step, this.#files);
      const tools = { offered: prepared.tools ?? [], uiTools: this.#deps.uiTools };
      return readResponse(stream, async (received) => {
        // Lets `heartbeatTimeout` detect a stalled provider.
        step.heartbeat();
        const part = await files.resolve(received);
        if (writer !== null) await write(await chunksOf(part, tools));
        return part;
      });
    });
  }

  async #step(
    call: ModelCall,
    invoke: (call: ModelCall, step: StepContext) => PromiseLike<ModelResponse>,
  ): Promise<ModelResponse> {
    const { context, usage, uiTools } = this.#deps;
    const attempt = async (step: StepContext): Promise<ModelResponse> => {
      try {
        return storedResponse(await invoke(await this.#prepareCall(step, call), step));
      } catch (error) {
        throw providerFailure(withAdvice(error), { options: this.#options, attempt: step.attempt });
      }
    };
    // No further `await` on this path: it would change the order in which concurrent agents create their steps, and break their replay.
    try {
      const response = await context.step(this.#name, attempt, providerStep(this.#options));
      usage.add(response.usage);
      uiTools.expectCalls(response, this.#stream);
      return response;
    } catch (error) {
      throw withAdvice(error);
    }
  }

  async #prepareCall(
    { abortSignal, idempotencyKey }: StepContext,
    call: ModelCall,
  ): Promise<ModelCall> {
    const prompt = await withFiles(call.prompt, {
      supportedUrls: (await this.#model.supportedUrls) ?? {},
      download: this.#files.download,
      abortSignal,
    });
    // The key lets a gateway recognize a retry.
    const isKeyed = Object.keys(call.headers ?? {}).some((name) => /^idempotency-key$/i.test(name));
    const headers = { ...call.headers, ...(!isKeyed && { "idempotency-key": idempotencyKey }) };
    return { ...call, prompt, headers, abortSignal };
  }
}

/** Adds the remedy to the error for a response, or a chunk of it, that is too large. */
function withAdvice(error: unknown): unknown {
  if (error instanceof PayloadTooLargeError) {
    error.message +=
      ". Store generated files elsewhere with the option `saveFile` of ai.model, or raise payloadBytesMax";
  }
  return error;
}
