/** Responses that stay open, written so that they pass through proxies and compression middleware. */

/** Keeps proxies and middleware from compressing or buffering a response, which would hold its lines back. */
export const STREAMING_HEADERS: Readonly<Record<string, string>> = {
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
};

/** True if a response has these headers. */
export function isStreamed({ headers }: Response): boolean {
  return headers.has("x-accel-buffering");
}

/** Longest idle time of a response with heartbeats, in ms. Proxies commonly close an idle response after 60 s. */
export const HEARTBEAT_MS = 15_000;

const JSON_LINES = "application/x-ndjson";
/** Not a query parameter: nodes of earlier versions refuse an unknown one, but ignore this. */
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
 * Sends each item as a line, as fast as the client reads. A client that adds `; heartbeat=true` to the
 * type that it accepts gets an empty line after each 15 s without an item.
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
