/**
 * Answers of models as they are kept: whole, whether they came in one piece or in a stream, and without the request that providers send back
 * with them. In a loop each request has the whole conversation, so the history would grow with its square.
 */
import { randomUUID } from "node:crypto";
import {
  type ContentPart,
  definedFields,
  type ModelAnswer,
  type ResponseMetadata,
  type StreamedPart,
} from "./model-spec.ts";

/** Parts of a stream that are no part of the answer: beginnings and ends, what is being typed of a tool's input, echoes of the provider. */
const PASSING = new Set(["tool-input-start", "tool-input-delta", "tool-input-end", "raw", "ping"]);

const INTERRUPTED = "The model's response was interrupted: it ended without a finish reason";

/** Returns the response as the history stores it. @throws when the provider reports it as interrupted. */
export function keptAnswer(answer: ModelAnswer & { readonly request?: unknown }): ModelAnswer {
  if (finishReasonOf(answer).unified === "interrupted") throw new Error(INTERRUPTED);
  const { request: _request, response, ...kept } = answer;
  // Where the provider gives none of these, the SDK would make them up anew in each replay.
  const { id = randomUUID(), timestamp = new Date(), modelId } = response ?? {};
  const metadata: ResponseMetadata = { id, timestamp, ...(modelId !== undefined && { modelId }) };
  return { ...kept, content: withoutPreviews(answer.content), response: metadata };
}

/** Removes each preliminary tool result that a later result of the same call replaces. */
function withoutPreviews(content: readonly ContentPart[]): ContentPart[] {
  const isReplaced = ({ toolCallId }: ContentPart, at: number): boolean =>
    content.findLastIndex(
      (part) => part.type === "tool-result" && part["toolCallId"] === toolCallId,
    ) > at;
  return content.filter((part, at) => part["preliminary"] !== true || !isReplaced(part, at));
}

/** Version 2 of the specification has a string where later versions have an object. */
function finishReasonOf({ finishReason }: Partial<ModelAnswer>): {
  readonly unified?: unknown;
  readonly raw?: unknown;
} {
  if (typeof finishReason === "string") return { unified: finishReason, raw: finishReason };
  return finishReason ?? {};
}

/** Older providers have no "interrupted": a stream that ends early leaves their initial finish reason in place. */
function isUnfinished(answer: Partial<ModelAnswer>): boolean {
  const { unified = "unknown", raw = null } = finishReasonOf(answer);
  return (
    unified === "interrupted" || unified === "unknown" || (unified === "other" && raw === null)
  );
}

/** Reads a stream to its end and returns the response. `onPart` receives each part, and returns the part to store. */
export async function streamedAnswer(
  stream: ReadableStream<StreamedPart>,
  onPart: (part: StreamedPart) => Promise<StreamedPart>,
): Promise<ModelAnswer> {
  const content: ContentPart[] = [];
  /** Texts that are being written, by kind and id. */
  const open = new Map<string, { text: string }>();
  const response: ResponseMetadata = {};
  let answer: Partial<ModelAnswer> = { response };
  for await (const received of stream) {
    if (received.type === "error") throw streamError(received["error"]);
    const part = await onPart(received);
    const { type, ...fields } = part;
    if (type === "stream-start" || type === "finish") answer = { ...answer, ...fields };
    else if (type === "response-metadata") Object.assign(response, definedFields(fields));
    else if (/^(text|reasoning)-(start|delta|end)$/.test(type)) addText(part, { content, open });
    else if (!PASSING.has(type)) content.push(part);
  }
  if (isUnfinished(answer) || answer.usage === undefined) throw new Error(INTERRUPTED);
  const { finishReason, usage, warnings = [] } = answer;
  return { ...answer, finishReason, usage, warnings, content };
}

/** An error within a stream is no mistake of the caller, so it is retried unless the provider says otherwise. */
function streamError(reported: unknown): Error {
  const error = asError(reported);
  if (Reflect.get(error, "isRetryable") === undefined) Reflect.set(error, "isRetryable", true);
  return error;
}

/** Providers break off with errors, texts, and objects that say in `isRetryable` whether another try is worth it. */
function asError(given: unknown): Error {
  if (given instanceof Error) return given;
  const fields = typeof given === "object" && given !== null ? given : {};
  const { message } = fields as { readonly message?: unknown };
  const text = typeof given === "string" ? given : JSON.stringify(given);
  return Object.assign(new Error(), fields, {
    message: typeof message === "string" ? message : text,
  });
}

function addText(
  { type, id = "", delta = "", ...fields }: StreamedPart,
  { content, open }: { content: ContentPart[]; open: Map<string, { text: string }> },
): void {
  const [kind = "", moment = ""] = type.split("-");
  const key = `${kind} ${id}`;
  let text = open.get(key);
  if (text === undefined || moment === "start") {
    text = { text: "" };
    open.set(key, text);
    content.push(Object.assign(text, { type: kind }));
  }
  text.text += delta;
  // Start, delta and end may each carry provider metadata. The last one that has any wins.
  Object.assign(text, definedFields(fields));
}

/** The stream that the SDK reads an answer from. */
export function streamOf(answer: ModelAnswer): ReadableStream<StreamedPart> {
  const { content, response, warnings, finishReason, usage, providerMetadata } = answer;
  const parts: StreamedPart[] = [
    { type: "stream-start", warnings },
    { type: "response-metadata", ...response },
    ...content.flatMap(streamedParts),
    { type: "finish", finishReason, usage, providerMetadata },
  ];
  return new ReadableStream({
    start: (controller) => {
      for (const part of parts) controller.enqueue(part);
      controller.close();
    },
  });
}

function streamedParts(part: ContentPart, at: number): StreamedPart[] {
  const { type, text = "", ...fields } = part;
  if (type !== "text" && type !== "reasoning") return [part];
  const id = String(at);
  return [
    { type: `${type}-start`, id, ...fields },
    { type: `${type}-delta`, id, delta: text },
    { type: `${type}-end`, id, ...fields },
  ];
}
