/**
 * Sends a run's stream to a browser in the SDK's UI message protocol. Every response replays the message from its start, so a client can
 * reconnect at any time.
 */
import { setTimeout } from "node:timers/promises";
import { describeValue, optionsObject } from "../api/options.ts";
import type { WorkflowRun } from "../api/run.ts";
import type { StreamPart } from "../api/streams.ts";
import { InvalidArgumentError, WorkflowNotFoundError } from "../errors/index.ts";
import type { UiChunk } from "./ui-chunks.ts";

/** Options of `uiResponse`. */
export interface UiResponseOptions {
  /** Name of the stream, as passed to `ai.model(model, { stream })`. */
  stream: string;
  /**
   * Id of the message. When the last message of the request is the assistant's, the client continues it: pass its id.
   * @defaultValue workflow id and run number, such as "chat-1"
   */
  messageId?: string | undefined;
}

const HEADERS = {
  "content-type": "text/event-stream",
  // Without `no-transform`, compression middleware holds events back.
  "cache-control": "no-cache, no-transform",
  connection: "keep-alive",
  "x-vercel-ai-ui-message-stream": "v1",
  "x-accel-buffering": "no",
};

/** Proxies close a connection that is idle for a minute. */
const KEEP_ALIVE_INTERVAL_MS = 15_000;

/**
 * Returns an HTTP response that streams an agent's message to `useChat` or another client of the SDK. Use it for the request that starts the
 * run and for those that resume it. If the run does not exist, the status is 204.
 *
 * @example
 * ```ts
 * const response = await uiResponse(run, { stream: "answer" });
 * ```
 */
export async function uiResponse(
  run: Pick<WorkflowRun, "describe" | "stream">,
  options: UiResponseOptions,
): Promise<Response> {
  const known = ["stream", "messageId"] as const;
  const { stream, messageId } = optionsObject("uiResponse options", options, { known });
  if (messageId !== undefined && (typeof messageId !== "string" || messageId === "")) {
    const found = describeValue(messageId);
    throw new InvalidArgumentError({ field: "messageId", expected: "a non-empty string", found });
  }
  let message: MessageOptions;
  try {
    const { workflowId, runNumber } = await run.describe();
    const mayContinue = messageId !== undefined;
    message = { stream, messageId: messageId ?? `${workflowId}-${runNumber}`, mayContinue };
  } catch (error) {
    if (error instanceof WorkflowNotFoundError) return new Response(null, { status: 204 });
    throw error;
  }
  return new Response(bodyOf(run, message), { headers: HEADERS });
}

interface MessageOptions {
  readonly stream: string;
  readonly messageId: string;
  /** True if the client may have earlier parts of this message. */
  readonly mayContinue: boolean;
}

/** Returns the message as server-sent events. */
function bodyOf(
  run: Pick<WorkflowRun, "describe" | "stream">,
  message: MessageOptions,
): ReadableStream<Uint8Array> {
  const disconnect = new AbortController();
  const chunks = messageOf(run, { ...message, abortSignal: disconnect.signal });
  const encoder = new TextEncoder();
  let next: Promise<IteratorResult<UiChunk, void>> | null = null;
  return new ReadableStream<Uint8Array>({
    pull: async (controller) => {
      next ??= chunks.next();
      const found = await within(next, KEEP_ALIVE_INTERVAL_MS);
      if (found === null) {
        controller.enqueue(encoder.encode(": keep-alive\n\n"));
        return;
      }
      next = null;
      const text = found.done === true ? "[DONE]" : JSON.stringify(found.value);
      controller.enqueue(encoder.encode(`data: ${text}\n\n`));
      if (found.done === true) controller.close();
    },
    // The client has disconnected. The run continues.
    cancel: () => disconnect.abort(),
  });
}

/** Returns the promise's value, or null if it takes longer than `ms`. */
async function within<T>(promise: Promise<T>, ms: number): Promise<T | null> {
  const timer = new AbortController();
  const { signal } = timer;
  try {
    return await Promise.race([promise, setTimeout(ms, null, { signal, ref: false })]);
  } finally {
    timer.abort();
  }
}

/** Yields all chunks of the message, until the run ends. */
async function* messageOf(
  run: Pick<WorkflowRun, "describe" | "stream">,
  { stream, messageId, mayContinue, abortSignal }: MessageOptions & { abortSignal: AbortSignal },
): AsyncGenerator<UiChunk, void, undefined> {
  yield { type: "start", messageId };
  const filter = new ChunkFilter(mayContinue);
  // Chunks of attempts that failed before the client connected are not sent.
  const past: StreamPart<UiChunk>[] = [];
  let from = 0;
  for await (const part of run.stream<UiChunk>(stream, { follow: false, abortSignal })) {
    if (part.type === "reset") dropStep(past, part.step);
    else past.push(part);
    from = part.offset + 1;
  }
  for (const part of past) yield* filter.handle(part);
  for await (const part of run.stream<UiChunk>(stream, { from, abortSignal })) {
    yield* filter.handle(part);
  }
  const { status } = await run.describe();
  if (status === "completed") yield { type: "finish" };
  else if (status === "cancelled") yield { type: "abort" };
  // The cause is for operators and is not sent to browsers.
  else yield { type: "error", errorText: "The answer could not be finished." };
}

function dropStep(parts: StreamPart<UiChunk>[], step: string): void {
  const remaining = parts.filter((part) => part.step !== step);
  parts.splice(0, parts.length, ...remaining);
}

/** Translates retries to `reset-step`, and drops chunks that the client already has or would reject. */
class ChunkFilter {
  readonly #mayContinue: boolean;
  /** Tool calls that the client knows, each with the step that wrote its output; null before that. */
  readonly #calls = new Map<unknown, string | null>();
  /** Key of the step that wrote the last `start-step`. */
  #step = "";
  #isRetrying = false;

  constructor(mayContinue: boolean) {
    this.#mayContinue = mayContinue;
  }

  *handle(part: StreamPart<UiChunk>): Generator<UiChunk, void, undefined> {
    if (part.type === "reset") {
      if (part.step !== this.#step) return;
      this.#isRetrying = true;
      yield { type: "reset-step" };
      return;
    }
    const { chunk, step } = part;
    if (this.#isRetrying && step === this.#step) {
      // The client keeps everything up to the `start-step` of a step that was reset.
      this.#isRetrying = chunk.type !== "start-step";
      return;
    }
    if (chunk.type === "start-step") {
      this.#isRetrying = false;
      this.#step = step;
    }
    if (chunk.type.startsWith("tool-input-")) this.#calls.set(chunk["toolCallId"], null);
    if (!chunk.type.startsWith("tool-output-") || this.#acceptOutput(chunk, step)) yield chunk;
  }

  #acceptOutput(
    { type, toolCallId, preliminary, providerExecuted }: UiChunk,
    step: string,
  ): boolean {
    const writer = this.#calls.get(toolCallId);
    // The call is from an earlier run. The client has its result already, unless the provider delivers it only now.
    if (writer === undefined) return this.#mayContinue && providerExecuted === true;
    if (type !== "tool-output-available" || preliminary === true) return true;
    // The next model step repeats a tool's output in the form that the model reads.
    if (writer !== null && writer !== step) return false;
    this.#calls.set(toolCallId, step);
    return true;
  }
}
