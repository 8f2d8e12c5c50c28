/** Reads, parses and validates the body of a request. */
import type { IncomingMessage } from "node:http";
import type * as v from "valibot";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { checked, listIn } from "../http-api/checked.ts";
import { LARGE_BODY_BYTES } from "../http-api/values.ts";
import { objectBytesOf } from "../util/system/heap.ts";
import { fileText } from "../util/text/file-text.ts";
import { parseJson } from "../util/text/json-text.ts";
import type { BodyOwner, LargeBodies } from "./large-bodies.ts";
import type { RequestContext } from "./routes/base/route.ts";

/** Requests whose text a framework has consumed, and whether it has left the parsed value. */
const consumed = new WeakMap<object, "parsed" | "lost">();

/**
 * If a framework has read the body already, stores it where Hono looks for it: in `rawBody`, as a
 * Buffer.
 */
export function withBody(
  incoming: IncomingMessage & { readonly body?: unknown; rawBody?: unknown },
): IncomingMessage {
  const { body, headers, readableEnded, rawBody } = incoming;
  if (!readableEnded || rawBody instanceof Buffer) return incoming;
  const raw = [rawBody, body].find((one) => typeof one === "string" || one instanceof Uint8Array);
  if (raw !== undefined) {
    incoming.rawBody = Buffer.from(raw);
  } else if (body !== undefined) {
    incoming.rawBody = Buffer.from(JSON.stringify(body));
    consumed.set(incoming, "parsed");
  } else if (Number(headers["content-length"]) > 0 || "transfer-encoding" in headers) {
    consumed.set(incoming, "lost");
  }
  return incoming;
}

/** The body of one request. */
export class RequestBody implements BodyOwner {
  readonly signalOf: () => AbortSignal;
  heldBytes = 0;
  readonly #context: RequestContext;
  readonly #large: LargeBodies;

  constructor(context: RequestContext, large: LargeBodies, signalOf: () => AbortSignal) {
    this.#context = context;
    this.#large = large;
    this.signalOf = signalOf;
  }

  /**
   * Returns the validated body; an empty one counts as `{}`. A large one waits for its turn, and
   * must be released, also after an error.
   *
   * @throws {InvalidArgumentError} if it is not UTF-8 JSON, has an integer that would be rounded
   * or that a framework may have rounded, or does not match the schema.
   * @throws {PayloadTooLargeError} if it exceeds `limitBytes`; the rest is not read.
   */
  async read<T>(schema: v.GenericSchema<unknown, T>, limitBytes: number): Promise<T> {
    const { request, env } = this.#context;
    const declaredBytes = Number(request.headers.get("content-length") ?? Infinity);
    const fits = declaredBytes <= limitBytes;
    if (fits && declaredBytes >= LARGE_BODY_BYTES) await this.#large.toRead(this);
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    try {
      // For `body`, Hono's adapter builds a native request and two web streams. Node enforces the
      // declared length of an untouched request.
      const isBounded = fits && env.incoming?.readableFlowing === null;
      const body = isBounded ? [new Uint8Array(await request.arrayBuffer())] : (request.body ?? []);
      for await (const chunk of body as AsyncIterable<Uint8Array>) {
        bytes += chunk.length;
        if (bytes > limitBytes) break;
        chunks.push(chunk);
      }
    } catch (error) {
      // A caller that disconnects during its upload is no failure of the node.
      request.signal.throwIfAborted();
      throw error;
    }
    if (bytes > limitBytes) {
      const actualBytes = Number.isFinite(declaredBytes) ? Math.max(declaredBytes, bytes) : bytes;
      throw tooLarge(listIn(schema), limitBytes, actualBytes);
    }
    const whole = Buffer.concat(chunks.splice(0));
    const heapBytes = whole.length + objectBytesOf(whole);
    if (heapBytes >= LARGE_BODY_BYTES) await this.#large.toParse(this, heapBytes);
    const text = fileText(whole, "the body", "Send it as UTF-8");
    const parsed = parseJson(text === "" ? "{}" : text);
    if (parsed.type !== "value") throw new InvalidArgumentError({ field: "the body", ...parsed });
    if (env.incoming !== undefined) checkConsumed(env.incoming, parsed.value);
    return checked(schema, parsed.value, "the body");
  }

  /** Lets the next large body have its turn. Idempotent. */
  release(): void {
    this.#large.release(this);
  }
}

/** Refuses a body that may differ from what the caller sent, because a framework has read it. */
function checkConsumed(incoming: object, body: unknown): void {
  const state = consumed.get(incoming);
  if (state === undefined) return;
  const field = "the body";
  const advice = "Mount the handler before the body parser";
  if (state === "lost") {
    const found = "one that the application has consumed";
    const inFastify = `In Fastify, call removeAllContentTypeParsers() and addContentTypeParser("*", (_request, _payload, done) => done(null)) in the handler's plugin`;
    const both = `${advice}. ${inFastify}`;
    throw new InvalidArgumentError({ field, expected: "unread", found, advice: both });
  }
  // A list in place of recursion, because the depth has not been checked yet.
  const values = [body];
  for (const value of values) {
    if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) {
      throw new InvalidArgumentError({
        field,
        expected: `JSON with numbers of at most ${Number.MAX_SAFE_INTEGER} in magnitude`,
        found: `${value}, which the application's body parser may have rounded`,
        advice: `${advice}, or write it as a string`,
      });
    }
    if (typeof value === "object")
      for (const inner of Object.values(value ?? {})) values.push(inner);
  }
}

/**
 * Returns the error for a body over the limit. If the body is a list, the remedy is to split it.
 */
function tooLarge(list: string | undefined, limitBytes: number, actualBytes: number): Error {
  const error = new PayloadTooLargeError({ field: "the body", limitBytes, actualBytes });
  if (list !== undefined)
    error.message = `Expected the body to have at most ${limitBytes} bytes, got ${actualBytes}. Send fewer ${list} in each request`;
  return error;
}
