/** Makes each call of a model a step. The model that the SDK is given calls the user's own one in there. */

import type { StepContext, StepOptions, WorkflowContext } from "../api/context.ts";
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { keptAnswer, streamedAnswer, streamOf } from "./answers.ts";
import {
  type Download,
  EVERY_URL,
  type FileOptions,
  GeneratedFiles,
  type SaveFile,
  withFiles,
} from "./files.ts";
import type { AnyModel, ContentPart, ModelAnswer, ModelCall } from "./model-spec.ts";
import { providerFailure, providerStep } from "./provider-errors.ts";
import { chunksBefore, chunksOf, type UiChunk } from "./ui-chunks.ts";
import type { UiTools } from "./ui-tools.ts";
import type { UsageCount } from "./usage.ts";

/** Options of a model: those of its steps, and a few of its own. */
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
   * Name of a stream of the run that gets each answer while the model writes it, as `uiResponse` shows it to a page.
   * @defaultValue none
   */
  stream?: string | undefined;
}

/** What the calls of a model need of the run. */
export interface ModelPlace {
  readonly context: WorkflowContext;
  readonly usage: UsageCount;
  readonly uiTools: UiTools;
}

/** The model that an agent is given: like `model`, but for its calls. */
export function durableModel<M extends object>(
  model: M,
  place: ModelPlace,
  options: ModelOptions,
): M {
  const given = model as unknown as AnyModel;
  if (typeof (given as Partial<AnyModel> | null)?.doGenerate !== "function") {
    const expected = 'a model, such as openai("gpt-5"), not its name';
    throw new InvalidArgumentError({ field: "model", expected, found: describeValue(model) });
  }
  const calls = new ModelCalls(given, place, options);
  const own: Partial<AnyModel> = {
    supportedUrls: EVERY_URL,
    doGenerate: (call) => calls.generate(call),
    doStream: async (call) => ({ stream: streamOf(await calls.stream(call)) }),
  };
  return new Proxy(model, {
    get: (target, key) => Reflect.get(Object.hasOwn(own, key) ? own : target, key),
  });
}

class ModelCalls {
  readonly #model: AnyModel;
  readonly #place: ModelPlace;
  readonly #name: string;
  readonly #options: StepOptions;
  readonly #files: FileOptions;
  readonly #stream: string | undefined;

  constructor(model: AnyModel, place: ModelPlace, options: ModelOptions) {
    const { name = "model", download, saveFile, stream, ...stepOptions } = options;
    if (saveFile !== undefined && typeof saveFile !== "function") {
      const found = describeValue(saveFile);
      throw new InvalidArgumentError({ field: "saveFile", expected: "a function", found });
    }
    this.#model = model;
    this.#place = place;
    this.#name = name;
    this.#options = stepOptions;
    this.#files = { download, saveFile };
    this.#stream = stream;
  }

  generate(call: ModelCall): Promise<ModelAnswer> {
    const { abortSignal } = call;
    if (abortSignal !== undefined && abortSignal !== this.#place.context.abortSignal) {
      throw new InvalidArgumentError({
        field: "abortSignal",
        expected:
          "that of the context: a timeout of the SDK begins anew with each replay, use ctx.scope(name, fn, { timeout })",
        found: "another one",
      });
    }
    // Who watches sees it come, whichever function of the SDK the workflow calls.
    if (this.#stream !== undefined) return this.stream(call);
    return this.#step(call, async (given, step) => {
      const answer = await this.#model.doGenerate(given);
      const files = new GeneratedFiles(step, this.#files);
      const content: ContentPart[] = [];
      for (const part of answer.content) content.push(await files.resolve(part));
      return { ...answer, content };
    });
  }

  /** The SDK always has a signal of its own here. What it is for, the step's signal does. */
  stream(call: ModelCall): Promise<ModelAnswer> {
    return this.#step(call, async (given, step) => {
      const shown = this.#stream === undefined ? null : step.stream<UiChunk>(this.#stream);
      const show = async (chunks: readonly UiChunk[]): Promise<void> => {
        for (const chunk of chunks) await shown?.write(chunk);
      };
      await show(chunksBefore(given));
      const { stream } = await this.#model.doStream(given);
      const files = new GeneratedFiles(step, this.#files);
      const tools = { offered: given.tools ?? [], uiTools: this.#place.uiTools };
      return streamedAnswer(stream, async (received) => {
        // So `heartbeatTimeout` finds a provider that has stopped in the middle.
        step.heartbeat();
        const part = await files.resolve(received);
        if (shown !== null) await show(await chunksOf(part, tools));
        return part;
      });
    });
  }

  async #step(
    call: ModelCall,
    ask: (call: ModelCall, step: StepContext) => PromiseLike<ModelAnswer>,
  ): Promise<ModelAnswer> {
    const { context, usage, uiTools } = this.#place;
    const attempt = async (step: StepContext): Promise<ModelAnswer> => {
      try {
        return keptAnswer(await ask(await this.#callIn(step, call), step));
      } catch (error) {
        throw providerFailure(withAdvice(error), { options: this.#options, attempt: step.attempt });
      }
    };
    // No further `await` on this path: it would change the order in which concurrent agents create their steps, and break their replay.
    try {
      const answer = await context.step(this.#name, attempt, providerStep(this.#options));
      usage.add(answer.usage);
      uiTools.expectCalls(answer, this.#stream);
      return answer;
    } catch (error) {
      throw withAdvice(error);
    }
  }

  async #callIn({ abortSignal, idempotencyKey }: StepContext, call: ModelCall): Promise<ModelCall> {
    const prompt = await withFiles(call.prompt, {
      supportedUrls: (await this.#model.supportedUrls) ?? {},
      download: this.#files.download,
      abortSignal,
    });
    // A gateway can tell by it that an attempt repeats an earlier one.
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
