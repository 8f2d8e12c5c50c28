/** Reads, parses and validates the body of a request. */
import type * as v from "valibot";
import { InvalidArgumentError, PayloadTooLargeError } from "../errors/index.ts";
import { checked, listIn } from "../http-api/checked.ts";
import { LARGE_BODY_BYTES } from "../http-api/values.ts";
import { objectBytesOf } from "../util/system/heap.ts";
import { fileText } from "../util/text/file-text.ts";
import { parseJson } from "../util/text/json-text.ts";
import type { BodyOwner, LargeBodies } from "./large-bodies.ts";
import type { RequestContext } from "./routes/base/route.ts";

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
   * @throws {InvalidArgumentError} if it is not UTF-8 JSON, has an integer that would be rounded,
   * or does not match the schema.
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
    return checked(schema, parsed.value, "the body");
  }

  /** Lets the next large body have its turn. Idempotent. */
  release(): void {
    this.#large.release(this);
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
