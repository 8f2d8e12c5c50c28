/**
 * `POST /calls`: several calls in one request. They are started in order, and each is answered with
 * a line of JSON as soon as it ends.
 *
 * No call may hold the others up. A proxy can keep the lines until the response is complete, so the
 * response ends soon after its first answer, and the client repeats the calls that are still in
 * progress. Large answers take long to transfer, so they come last.
 */
import * as v from "valibot";
import { InvalidArgumentError, WaitTimeoutError } from "../../errors/index.ts";
import { listOf } from "../../http-api/checked.ts";
import {
  SHARED_BYTES_MAX,
  SHARED_CALLS_MAX,
  SHARED_PATH,
  SHARED_TYPE,
  type SharedCall,
} from "../../http-api/shared-request.ts";
import { recordOf } from "../../http-api/start-body.ts";
import { briefResponse } from "../base/streaming.ts";
import { type Route, type RouteCall, route, type SharedResponse } from "./base/route.ts";

type Call = RouteCall<unknown, { readonly calls: readonly SharedCall[] }>;

/** Longest time from the first answer to the end of the response, in ms. */
const RESPONSE_MS_MAX = 500;
/**
 * Answers are written as they come while they fit into this many bytes. The others are written at
 * the end, the smallest first.
 */
const PROMPT_BYTES_MAX = 256 * 1024;
const sharedCall = v.strictObject({
  method: v.string(),
  path: v.string(),
  query: v.optional(recordOf(v.union([v.string(), v.number(), v.boolean()]))),
  headers: v.optional(recordOf(v.string())),
  body: v.optional(v.unknown()),
});

/** The route of shared requests. */
export const sharedRoute: Route = route({
  method: "POST",
  path: SHARED_PATH,
  role: "read",
  summary: `Makes up to ${SHARED_CALLS_MAX} starts, signals, updates, queries and waits for results, each with the role of its own route. It is served only if responses have the header x-shared-requests`,
  body: v.strictObject({ calls: listOf(sharedCall, SHARED_CALLS_MAX) }),
  bodyBytesMax: SHARED_BYTES_MAX,
  answers: { 200: "Shared" },
  handle: async (call) => {
    if (call.idempotencyKey !== null) {
      const [field, expected] = ["the request id of POST /calls", "in each of its calls instead"];
      throw new InvalidArgumentError({ field, expected, found: "one for the whole request" });
    }
    const answers = new Answers(call);
    const first = await answers.take();
    if (answers.isOver) return { status: 200, body: first, type: SHARED_TYPE };
    const { scheduler } = call.node.core;
    const timer = scheduler.setTimeout(() => answers.stop(), RESPONSE_MS_MAX);
    const body = new ReadableStream<Uint8Array>({
      start: (controller) => controller.enqueue(first),
      pull: async (controller) => {
        controller.enqueue(await answers.take());
        if (!answers.isOver) return;
        scheduler.clearTimeout(timer);
        controller.close();
      },
    });
    return briefResponse(body, SHARED_TYPE);
  },
});

/** Starts the calls of a request, and collects their lines. */
class Answers implements SharedResponse {
  isStopped = false;
  readonly #call: Call;
  /** Indexes of the calls that have no line yet. */
  readonly #missing: Set<number>;
  readonly #prompt: Buffer[] = [];
  readonly #last: Buffer[] = [];
  #promptBytes = 0;
  #wake = (): void => {};
  /** Ends the waits of the calls. It is made when the first one needs it. */
  #waits: AbortController | null = null;

  constructor(call: Call) {
    this.#call = call;
    this.#missing = new Set(call.body.calls.keys());
    for (const [index, one] of call.body.calls.entries())
      void call.answerShared(one, index, this).then((line) => this.#add(index, line));
  }

  /** True if the last line has been taken. */
  get isOver(): boolean {
    return this.#missing.size + this.#prompt.length + this.#last.length === 0;
  }

  /**
   * Waits for an answer, and returns the lines that are due at the end of that turn. The calls of
   * one commit end in one turn.
   */
  async take(): Promise<Buffer> {
    if (this.#prompt.length === 0 && this.#missing.size > 0)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    await new Promise<void>((resolve) => this.#call.node.core.scheduler.setImmediate(resolve));
    const last = this.#missing.size > 0 ? [] : this.#last.splice(0);
    return Buffer.concat([...this.#prompt.splice(0), ...last.sort((a, b) => a.length - b.length)]);
  }

  /**
   * Asks the caller to repeat the remaining calls. A change is still carried out, and a wait ends
   * as if its time were over.
   */
  stop(): void {
    if (this.#missing.size === 0) return;
    this.isStopped = true;
    for (const index of this.#missing)
      this.#add(index, `${JSON.stringify({ index, status: null })}\n`);
    this.#waits ??= new AbortController();
    this.#waits.abort(new WaitTimeoutError({ workflowId: "", timeoutMs: RESPONSE_MS_MAX }));
  }

  #add(index: number, text: string): void {
    if (!this.#missing.delete(index)) return;
    const line = Buffer.from(text);
    const fits = this.#promptBytes + line.length <= PROMPT_BYTES_MAX;
    if (fits) this.#promptBytes += line.length;
    (fits ? this.#prompt : this.#last).push(line);
    this.#wake();
  }

  readonly signalOf = (): AbortSignal => {
    if (this.#waits === null) {
      const waits = (this.#waits = new AbortController());
      const { abortSignal } = this.#call;
      if (abortSignal.aborted) waits.abort(abortSignal.reason);
      abortSignal.addEventListener("abort", () => waits.abort(abortSignal.reason));
    }
    return this.#waits.signal;
  };
}
