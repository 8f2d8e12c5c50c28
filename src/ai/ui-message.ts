/** Builds one UI message from the parts of a run's stream: as chunks for a browser, or whole, to be stored. */
import { isDeepStrictEqual } from "node:util";
import type { UIMessage } from "ai";
import type { WorkflowRun } from "../api/run.ts";
import type { StreamPart } from "../api/streams.ts";
import type { OpenApproval } from "./approvals.ts";
import { asJson } from "./tool-calls.ts";
import { isRefusal } from "./tools.ts";
import type { UiChunk } from "./ui-chunks.ts";

/** The model reads this in later turns. A tool that was stopped may have had its effect. */
const NO_RESULT = "The call was interrupted, and its result is unknown.";

/** A tool call that the client knows. */
interface Call {
  /** The newest chunk that announced it. */
  readonly chunk: UiChunk;
  /** The step that wrote its output. */
  writer?: string;
  isOpen: boolean;
  /** The decision that the client has posted. */
  approved?: boolean;
}

/** Retracts the responses that were not finished, and drops chunks that the client already has or would reject. */
export class MessageChunks {
  /** Offset of the next part. */
  offset = 0;
  readonly calls: Map<unknown, Call> = new Map();
  /** True if the client may have parts of this message from an earlier run. */
  readonly #mayContinue: boolean;
  /** The step that wrote the last `start-step`, and the ids of its calls. */
  #step = { key: "", isFinished: true, isEmpty: true, calls: new Set<unknown>() };
  /** Steps whose place another one has taken. */
  readonly #replaced = new Set<string>();

  constructor(mayContinue: boolean) {
    this.#mayContinue = mayContinue;
  }

  /** Reads what the stream has so far, before offset `to`. Retracted chunks are left out, because clients of `ai` 6 have no `reset-step`. */
  async read(parts: AsyncIterable<StreamPart<UiChunk>>, to: number = Infinity): Promise<UiChunk[]> {
    let past: StreamPart<UiChunk>[] = [];
    for await (const part of parts) {
      if (part.offset >= to) break;
      if (part.type === "reset") past = past.filter(({ step }) => step !== part.step);
      past.push(part);
    }
    const chunks: UiChunk[] = [];
    for (const chunk of past.flatMap((part) => this.handle(part))) {
      const isReset = chunk.type === "reset-step";
      const start = isReset ? chunks.findLastIndex(({ type }) => type === "start-step") : -1;
      if (start < 0) chunks.push(chunk);
      else chunks.length = start + 1;
    }
    return chunks;
  }

  /** Returns the chunks for one part; none if it was handled before. */
  handle(part: StreamPart<UiChunk>): UiChunk[] {
    if (part.offset < this.offset) return [];
    this.offset = part.offset + 1;
    if (part.type === "reset") return part.step === this.#step.key ? this.#reset(part.step) : [];
    const { chunk, step } = part;
    const { type, toolCallId } = chunk;
    if (type === "start-step") {
      if (!this.#step.isFinished) return this.#reset(step);
      this.#start(step);
      return [chunk];
    }
    if (this.#replaced.has(step)) return [];
    if (type.startsWith("tool-output-")) return this.#output(chunk, step);
    if (type === "finish-step") this.#step.isFinished = true;
    if (step === this.#step.key) this.#step.isEmpty = false;
    if (type.startsWith("tool-input-") && type !== "tool-input-delta") {
      this.calls.set(toolCallId, { chunk, isOpen: type !== "tool-input-error" });
      this.#step.calls.add(toolCallId);
    }
    return [chunk];
  }

  /** Returns the calls that have no result. */
  open(): Call[] {
    return [...this.calls.values()].filter(({ isOpen }) => isOpen);
  }

  /** Returns the chunks that ask for an approval. The page must show the input that the decision applies to. */
  request(approvalId: string, { toolCallId, input: asked }: OpenApproval): UiChunk[] {
    const { chunk } = this.calls.get(toolCallId) as Call;
    const input = asJson(asked, chunk["input"]);
    const request = { type: "tool-approval-request", approvalId, toolCallId };
    if (isDeepStrictEqual(input, chunk["input"])) return [request];
    const { errorText: _repaired, ...fields } = chunk;
    return [{ ...fields, type: "tool-input-available", input }, request];
  }

  /** The client keeps everything up to the last `start-step`, so step `key` continues from there. */
  #reset(key: string): UiChunk[] {
    const { isEmpty, calls, key: previous } = this.#step;
    for (const id of calls) this.calls.delete(id);
    this.#replaced.add(previous);
    this.#start(key);
    return isEmpty ? [] : [{ type: "reset-step" }];
  }

  #start(key: string): void {
    this.#replaced.delete(key);
    this.#step = { key, isFinished: false, isEmpty: true, calls: new Set() };
  }

  #output(chunk: UiChunk, step: string): UiChunk[] {
    const { type, toolCallId, preliminary, providerExecuted, output } = chunk;
    const call = this.calls.get(toolCallId);
    // The call is from an earlier run. The client has its result already, unless the provider delivers it only now.
    if (call === undefined) return this.#mayContinue && providerExecuted === true ? [chunk] : [];
    call.isOpen = preliminary === true;
    if (type !== "tool-output-available" || call.isOpen) return [chunk];
    // The next model step repeats a tool's output in the form that the model reads.
    if ((call.writer ??= step) !== step) return [];
    return [call.approved === false && isRefusal(output) ? closingChunk(call) : chunk];
  }
}

/** Returns the chunk that ends a call which gets no result. */
export function closingChunk({ chunk, approved }: Call): UiChunk {
  const { type, toolCallId, toolName } = chunk;
  if (approved === false) return { type: "tool-output-denied", toolCallId };
  const error = { type: "tool-output-error", toolCallId, errorText: NO_RESULT };
  // Providers reject a call without an input.
  if (type !== "tool-input-start") return error;
  return { ...error, type: "tool-input-error", toolName, input: {} };
}

/** Returns `message` with the parts that the stream has so far. `isOver` selects, by their tool's name, the open calls that get no result. */
export async function readMessage(
  run: Pick<WorkflowRun, "stream">,
  options: { stream: string; message: UIMessage; isOver: (toolName: string) => boolean },
): Promise<UIMessage> {
  const { readUIMessageStream } = await import("ai");
  let message = structuredClone(options.message);
  const builder = new MessageChunks(message.parts.length > 0);
  const chunks = await builder.read(run.stream(options.stream, { follow: false }));
  const over = builder.open().filter(({ chunk }) => options.isOver(String(chunk["toolName"])));
  const stream = new ReadableStream({
    start(controller) {
      for (const chunk of [...chunks, ...over.map(closingChunk)]) controller.enqueue(chunk);
      controller.close();
    },
  });
  for await (message of readUIMessageStream({ message, stream, terminateOnError: true }));
  return asJson(message, message) as UIMessage;
}

/**
 * Returns the messages with an error for each tool call that has no result, except in the last message. A page that has stopped reading, or
 * has left an approval request unanswered, sends such calls, and the SDK rejects a conversation that has one.
 *
 * @example
 * ```ts
 * const { closeToolCalls } = await import("raftwork/ai");
 * const messages = closeToolCalls([{ id: "1", role: "user", parts: [] }]);
 * ```
 */
export function closeToolCalls<M extends { readonly parts: readonly object[] }>(
  messages: readonly M[],
): M[] {
  const close = (part: object): object => {
    const { approval, output: _preview, preliminary, ...call } = part as Record<string, unknown>;
    const { toolCallId, state, input = {} } = call;
    if (toolCallId === undefined || (String(state).startsWith("output-") && !preliminary))
      return part;
    if (Object(approval).approved === false) return { ...part, state: "output-denied" };
    return { ...call, input, state: "output-error", errorText: NO_RESULT };
  };
  return messages.map((message, at) =>
    at === messages.length - 1 ? message : { ...message, parts: message.parts.map(close) },
  );
}
