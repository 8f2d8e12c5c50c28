/**
 * Responses that stay open or are too large to build at once, written so that they pass through
 * proxies and compression middleware.
 */
import { type ValueView, withoutMessages } from "../../http-api/values.ts";

/**
 * A response is built in chunks of about this size, and a page of a stream without a `limit` ends
 * at it.
 */
export const CHUNK_BYTES: number = 1024 * 1024;

/**
 * Keeps proxies and middleware from compressing or buffering a response, which would hold its lines
 * back.
 */
export const STREAMING_HEADERS: Readonly<Record<string, string>> = {
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
};

/** True if a response has these headers. */
export function isStreamed({ headers }: Response): boolean {
  return headers.has("x-accel-buffering");
}

const briefResponses = new WeakSet<Response>();

/**
 * Returns a streamed response that ends by itself within a second. The server neither counts it as
 * an open stream, nor cuts it off.
 */
export function briefResponse(body: ReadableStream, type: string): Response {
  const response = new Response(body, { headers: { "content-type": type, ...STREAMING_HEADERS } });
  briefResponses.add(response);
  return response;
}

/** True for a response of {@link briefResponse}. */
export function isBrief(response: Response): boolean {
  return briefResponses.has(response);
}

/**
 * Longest idle time of a response with heartbeats, in ms. Proxies commonly close an idle response
 * after 60 s.
 */
export const HEARTBEAT_MS = 15_000;

const JSON_LINES = "application/x-ndjson";
/** The parameter of the header `accept` with which a client asks for heartbeats. */
const WANTS_HEARTBEAT = /;\s*heartbeat=true/;

/** Returns true if the client asks for JSON lines. */
export function acceptsLines(request: Request): boolean {
  return request.headers.get("accept")?.includes(JSON_LINES) === true;
}

/** Sends each item as a line of JSON; see `linesResponse`. */
export function jsonLinesResponse<T>(
  request: Request,
  items: AsyncIterable<T>,
  { limit, answerOf }: JsonLinesOptions<T>,
): Response {
  const lineOf = (item: T): string => JSON.stringify(answerOf(item));
  return linesResponse(request, items, { type: JSON_LINES, limit, lineOf });
}

/**
 * Sends each item as a line, as fast as the client reads. A client that adds `; heartbeat=true` to
 * the type that it accepts gets an empty line after each 15 s without an item.
 */
export function linesResponse<T>(
  request: Request,
  items: AsyncIterable<T>,
  { type, firstLine, limit = Number.POSITIVE_INFINITY, lineOf }: LinesOptions<T>,
): Response {
  const hasHeartbeat = WANTS_HEARTBEAT.test(request.headers.get("accept") ?? "");
  const iterator = items[Symbol.asyncIterator]();
  const encoder = new TextEncoder();
  let left = limit;
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => {
      if (firstLine !== undefined) controller.enqueue(encoder.encode(`${firstLine}\n`));
    },
    pull: async (controller) => {
      const beat = (): void => {
        // `desiredSize` is also 0 once the client has disconnected.
        if ((controller.desiredSize ?? 0) > 0) controller.enqueue(encoder.encode("\n"));
      };
      const timer = hasHeartbeat ? setInterval(beat, HEARTBEAT_MS).unref() : undefined;
      const next = await iterator.next().finally(() => {
        clearInterval(timer);
      });
      if (next.done !== true) {
        controller.enqueue(encoder.encode(`${lineOf(next.value)}\n`));
        left -= 1;
        if (left > 0) return;
      }
      controller.close();
      await iterator.return?.();
    },
    cancel: async () => {
      await iterator.return?.();
    },
  });
  return new Response(body, { headers: { "content-type": type, ...STREAMING_HEADERS } });
}

/** The JSON text of one value, in pieces that are made as they are needed. */
export type JsonText = AsyncIterable<string | Uint8Array>;

/**
 * A body whose large fields are JSON text. A function is called once the fields before it have been
 * read.
 */
export type LazyBody<T> = { readonly [K in keyof T]: T[K] | JsonText | (() => T[K]) };

/**
 * Sends a JSON body. One of more than a chunk is built as fast as the client reads, so a later
 * error cannot change the status, and breaks the connection instead.
 */
export async function jsonResponse<T>(
  fields: LazyBody<T>,
  view: ValueView,
): Promise<Response | { readonly status: 200; readonly body: Uint8Array }> {
  const pieces = objectText(fields, view);
  const nextChunk = async (): Promise<Buffer> => {
    const chunk: Uint8Array[] = [];
    for (let bytes = 0; bytes < CHUNK_BYTES;) {
      const { done, value } = await pieces.next();
      if (done === true) break;
      const piece = typeof value === "string" ? Buffer.from(value) : value;
      chunk.push(piece);
      bytes += piece.length;
    }
    return Buffer.concat(chunk);
  };
  const first = await nextChunk();
  if (first.length < CHUNK_BYTES) return { status: 200, body: first };
  const body = new ReadableStream<Uint8Array>({
    start: (controller) => controller.enqueue(first),
    pull: async (controller) => {
      const chunk = await nextChunk();
      if (chunk.length > 0) controller.enqueue(chunk);
      else controller.close();
    },
    cancel: async () => {
      await pieces.return();
    },
  });
  // Unlike lines, this body may be compressed, because a client can use it only when it is
  // complete.
  return new Response(body, {
    headers: {
      "content-type": "application/json",
      ...STREAMING_HEADERS,
      "cache-control": "no-store",
    },
  });
}

/** Returns the text of one list, from batches of its items. */
export async function* listText(
  batches: AsyncIterable<readonly unknown[]>,
  view: ValueView,
): JsonText {
  let comma = "";
  yield "[";
  for await (const batch of batches) {
    if (batch.length === 0) continue;
    yield comma + innerText(batch, view);
    comma = ",";
  }
  yield "]";
}

async function* objectText(
  fields: object,
  view: ValueView,
): AsyncGenerator<string | Uint8Array, void, undefined> {
  let comma = "";
  yield "{";
  for (const [key, field] of Object.entries(fields) as [string, unknown][]) {
    const value: unknown = typeof field === "function" ? field() : field;
    if (value === undefined) continue;
    if (Symbol.asyncIterator in Object(value)) {
      yield `${comma}${JSON.stringify(key)}:`;
      yield* value as JsonText;
    } else yield comma + innerText({ [key]: value }, view);
    comma = ",";
  }
  yield "}";
}

/** Returns the JSON text of an object or a list without its brackets. */
function innerText(value: object, view: ValueView): string {
  return JSON.stringify(value, view.areHidden ? withoutMessages : undefined).slice(1, -1);
}

interface JsonLinesOptions<T> {
  /** Number of items after which the response ends; undefined for all. */
  readonly limit: number | undefined;
  readonly answerOf: (item: T) => unknown;
}

interface LinesOptions<T> extends Pick<JsonLinesOptions<T>, "limit"> {
  /** Media type of the response. */
  readonly type: string;
  /** Sent before the items. */
  readonly firstLine?: string;
  readonly lineOf: (item: T) => string;
}
