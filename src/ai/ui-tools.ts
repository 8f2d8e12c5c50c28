/**
 * Connects a run's models and tools for the UI stream. The SDK tells a model neither which tools are dynamic nor what they returned (only what
 * `toModelOutput` made of it), and it does not tell a tool which model called it. Nothing here affects the history.
 */

import type { StepContext } from "../api/context.ts";
import { caught } from "../util/logger.ts";
import { definedFields, type ModelResponse } from "./model-spec.ts";

/** The fields of a tool that UI messages depend on. */
export interface ToolDefinition {
  readonly type?: unknown;
  readonly title?: unknown;
  readonly metadata?: unknown;
  readonly inputSchema?: unknown;
  readonly [key: string]: unknown;
}

/** The tools of one run, and their calls that a streaming model has requested. */
export class UiTools {
  readonly #definitions = new Map<string, ToolDefinition>();
  /** By tool name and call id. */
  readonly #calls = new Map<string, ToolOutputWriter>();

  define(name: string, tool: ToolDefinition): void {
    this.#definitions.set(name, tool);
  }

  definition(name: string): ToolDefinition | undefined {
    return this.#definitions.get(name);
  }

  /** Records that the outputs of this response's tool calls go to `stream`. */
  expectCalls({ content }: ModelResponse, stream: string | undefined): void {
    if (stream === undefined) return;
    for (const { type, toolName, toolCallId, providerMetadata } of content) {
      if (type !== "tool-call") continue;
      const writer = new ToolOutputWriter(stream, definedFields({ toolCallId, providerMetadata }));
      this.#calls.set(JSON.stringify([toolName, toolCallId]), writer);
    }
  }

  /** Returns the writer for a call, once; undefined if its model has no stream. */
  takeCall(toolName: string, toolCallId: string): ToolOutputWriter | undefined {
    if (this.#calls.size === 0) return undefined;
    const key = JSON.stringify([toolName, toolCallId]);
    const writer = this.#calls.get(key);
    this.#calls.delete(key);
    return writer;
  }
}

/** A tool may yield its whole output again for every token. Previews beyond this burst and rate are dropped, to keep the stream small. */
const PREVIEW_BURST_CHARS = 65_536;
const PREVIEW_CHARS_PER_MS = 16;

/** Writes the outcome of one tool call to the UI stream, from the tool's step. */
export class ToolOutputWriter {
  readonly stream: string;
  readonly #call: object;
  #firstPreviewAt: number | null = null;
  #writtenChars = 0;

  constructor(stream: string, call: object) {
    this.stream = stream;
    this.#call = call;
  }

  input(
    step: StepContext,
    call: { toolName: string; input: unknown; dynamic: boolean },
  ): Promise<void> {
    return this.#write(step, { type: "tool-input-available", ...call });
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

  error(step: StepContext, errorText: string): Promise<void> {
    return this.#write(step, { type: "tool-output-error", errorText });
  }

  async #write(step: StepContext, chunk: object): Promise<void> {
    try {
      const json = JSON.stringify({ ...chunk, ...this.#call });
      this.#writtenChars += json.length;
      await step.stream(this.stream).write(JSON.parse(json));
    } catch (error) {
      if (step.abortSignal.aborted) return;
      // The tool has had its effect and must not be retried for this. The next model step writes what the model reads instead.
      step.logger.warn(caught(error), "cannot write the output of a tool to the stream");
    }
  }
}
