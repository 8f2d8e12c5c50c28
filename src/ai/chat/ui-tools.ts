/**
 * Connects a run's models and tools for the UI stream. The SDK tells a model neither which tools
 * are dynamic nor what they returned (only what `toModelOutput` made of it), and it does not tell a
 * tool which model called it. Nothing here affects the history.
 */

import type { InnerClient } from "../../api/clients/start-request.ts";
import type { StepContext } from "../../api/workflows/context.ts";
import { maskText } from "../../model/failures/masking.ts";
import { caught } from "../../util/base/logger.ts";
import { definedFields, type ModelResponse } from "../base/model-spec.ts";
import { asJson, callsOf } from "../tools/tool-calls.ts";

/** The fields of a tool that UI messages depend on. */
export interface ToolDefinition {
  readonly type?: unknown;
  readonly title?: unknown;
  readonly metadata?: unknown;
  readonly inputSchema?: unknown;
  readonly [key: string]: unknown;
}

const REPAIR = { type: "tool-input-available", isRepair: true };

/** The tools of one run, and their calls that a streaming model has requested. */
export class UiTools {
  readonly definitions: Map<string, ToolDefinition> = new Map();
  /** The stream of the chat's answer while `ai.answer` generates it; otherwise null. */
  answerStream: string | null = null;
  /**
   * The writers of the calls that have not started, by tool name and call id. An invalid call has
   * null for its name, because `repairToolCall` may still change the name.
   */
  readonly #calls = new Map<string, ToolOutputWriter>();
  /** The writers of the calls in each stream's last response, by stream and call id. */
  readonly #lastCalls = new Map<unknown, Map<unknown, ToolOutputWriter>>();

  define(name: string, tool: ToolDefinition): void {
    this.definitions.set(name, tool);
  }

  definition(name: string): ToolDefinition | undefined {
    return this.definitions.get(name);
  }

  /** Records that the outputs of this response's tool calls go to `stream`. */
  expectCalls(response: ModelResponse, stream: string | undefined): void {
    if (stream === undefined) return;
    const last = new Map<unknown, ToolOutputWriter>();
    this.#lastCalls.set(stream, last);
    for (const [at, { toolName, toolCallId, providerMetadata }] of callsOf(response).entries()) {
      const writer = new ToolOutputWriter(
        stream,
        toolName,
        definedFields({ toolCallId, providerMetadata }),
      );
      const name = response.verdicts?.[at] === "invalid" ? null : toolName;
      this.#calls.set(JSON.stringify([name, toolCallId]), writer);
      last.set(toolCallId, writer);
    }
  }

  /**
   * True if a tool that is called now will be missing from the chat's stored answer: a chat is
   * being answered, but the last response in its stream has called no tool, so another model has
   * made the call.
   */
  get isOutsideAnswer(): boolean {
    return this.answerStream !== null && !this.#lastCalls.get(this.answerStream)?.size;
  }

  lastCall(stream: string | undefined, toolCallId: unknown): ToolOutputWriter | undefined {
    return this.#lastCalls.get(stream)?.get(toolCallId);
  }

  /** Returns the writer for a call, once; undefined if its model has no stream. */
  takeCall(toolName: string, toolCallId: string, input: unknown): ToolOutputWriter | undefined {
    if (this.#calls.size === 0) return undefined;
    const isValid = this.#calls.has(JSON.stringify([toolName, toolCallId]));
    const key = JSON.stringify([isValid ? toolName : null, toolCallId]);
    const writer = this.#calls.get(key);
    this.#calls.delete(key);
    if (!isValid)
      writer?.repair.push({ ...writer.call, ...REPAIR, toolName, input: asJson(input, {}) });
    return writer;
  }
}

/**
 * A tool may yield its whole output again for every token. Previews beyond this burst and rate are
 * dropped, to keep the stream small.
 */
const PREVIEW_BURST_CHARS = 65_536;
const PREVIEW_CHARS_PER_MS = 16;

/** Writes the outcome of one tool call to the UI stream, from the tool's step. */
export class ToolOutputWriter {
  readonly stream: string;
  /** The name as the model gave it. */
  readonly toolName: unknown;
  readonly call: Record<string, unknown>;
  /**
   * The chunk that corrects an invalid call, if the SDK has repaired it. It precedes the outcome.
   */
  readonly repair: (Record<string, unknown> & { type: string })[] = [];
  #firstPreviewAt: number | null = null;
  #writtenChars = 0;

  constructor(stream: string, toolName: unknown, call: Record<string, unknown>) {
    this.stream = stream;
    this.toolName = toolName;
    this.call = call;
  }

  input(
    step: StepContext,
    call: { toolName: string; input: unknown; dynamic: boolean },
  ): Promise<void> {
    return this.#write(step, { type: "tool-input-available", ...call });
  }

  async writeRepair(step: StepContext): Promise<void> {
    for (const chunk of this.repair) await this.#write(step, chunk);
  }

  output(step: StepContext, output: unknown): Promise<void> {
    return this.#write(step, { type: "tool-output-available", output: output ?? null });
  }

  async preview(step: StepContext, output: unknown): Promise<void> {
    this.#firstPreviewAt ??= performance.now();
    const elapsedMs = performance.now() - this.#firstPreviewAt;
    if (this.#writtenChars > PREVIEW_BURST_CHARS + elapsedMs * PREVIEW_CHARS_PER_MS) return;
    await this.#write(step, {
      type: "tool-output-available",
      output: output ?? null,
      preliminary: true,
    });
  }

  /** The stream is stored and a browser reads it, so the text is masked like the step's error. */
  error(step: StepContext, text: string): Promise<void> {
    const errorText = (step.client as InnerClient).redactErrors ? maskText(text) : text;
    return this.#write(step, { type: "tool-output-error", errorText });
  }

  async #write(step: StepContext, chunk: object): Promise<void> {
    try {
      const json = JSON.stringify({ ...chunk, ...this.call });
      this.#writtenChars += json.length;
      await step.stream(this.stream).write(JSON.parse(json));
    } catch (error) {
      if (step.abortSignal.aborted) return;
      // The tool has had its effect and must not be retried for this. The next model step writes
      // what the model reads instead.
      step.logger.warn(caught(error), "cannot write the output of a tool to the stream");
    }
  }
}
