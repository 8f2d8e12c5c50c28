/**
 * `POST /calls`: several calls in one request. They are started in order, and each is answered with a line of JSON as soon as it ends.
 *
 * A proxy may hold the lines back until the response is complete. So the response ends soon after its first line, and the client repeats the
 * calls that it leaves unanswered. Their request ids make that safe.
 */
import * as v from "valibot";
import { WaitTimeoutError } from "../../errors/index.ts";
import { listOf } from "../../http/checked.ts";
import {
  SHARED_BYTES_MAX,
  SHARED_CALLS_MAX,
  SHARED_PATH,
  SHARED_TYPE,
  type SharedCall,
} from "../../http/shared-request.ts";
import { recordOf } from "../../http/start-body.ts";
import { allowManyListeners } from "../../util/abort-signal.ts";
import { briefResponse } from "../base/streaming.ts";
import { type Route, type RouteCall, route } from "./route.ts";

type Call = RouteCall<unknown, { readonly calls: readonly SharedCall[] }>;

/** Longest time from the first line of a response to its end, in ms. */
const RESPONSE_MS_MAX = 500;
const texts = v.optional(recordOf(v.string()));
const sharedCall = v.strictObject({
  method: v.string(),
  path: v.string(),
  query: texts,
  headers: texts,
  body: v.optional(v.unknown()),
});

/** The route of shared requests. */
export const sharedRoute: Route = route({
  method: "POST",
  path: SHARED_PATH,
  role: "read",
  summary: `Makes up to ${SHARED_CALLS_MAX} starts, signals, updates, queries and waits for results, each with the role of its own route. Repeat those that get no line. It is served only if responses have the header x-shared-requests`,
  body: v.strictObject({ calls: listOf(sharedCall, SHARED_CALLS_MAX) }),
  bodyBytesMax: SHARED_BYTES_MAX,
  answers: { 200: "Shared" },
  handle: async (call) => {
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
class Answers {
  readonly #call: Call;
  readonly #lines: Buffer[] = [];
  /** Number of lines that are still to come. */
  #missing: number;
  #wake = (): void => {};
  /** Ends the waits of the calls. It is made when the first one needs it. */
  #waits: AbortController | null = null;

  constructor(call: Call) {
    this.#call = call;
    this.#missing = call.body.calls.length;
    for (const [index, one] of call.body.calls.entries())
      void call.answerShared(one, index, this.#signalOf).then(this.#add);
  }

  /** True if the last line has been taken. */
  get isOver(): boolean {
    return this.#missing === 0 && this.#lines.length === 0;
  }

  /** Waits for a line, and returns all that there are at the end of that turn. The calls of one commit end in one turn. */
  async take(): Promise<Buffer> {
    if (this.#lines.length === 0 && this.#missing > 0)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    await new Promise<void>((resolve) => this.#call.node.core.scheduler.setImmediate(resolve));
    return Buffer.concat(this.#lines.splice(0));
  }

  /** Leaves the remaining calls unanswered. A change is still carried out, and a wait ends as if its time were over. */
  stop(): void {
    if (this.#missing === 0) return;
    this.#missing = 0;
    this.#wake();
    this.#waits ??= new AbortController();
    this.#waits.abort(new WaitTimeoutError({ workflowId: "", timeoutMs: RESPONSE_MS_MAX }));
  }

  readonly #add = (line: string): void => {
    if (this.#missing === 0) return;
    this.#missing -= 1;
    this.#lines.push(Buffer.from(line));
    this.#wake();
  };

  readonly #signalOf = (): AbortSignal => {
    if (this.#waits === null) {
      const waits = (this.#waits = new AbortController());
      const { abortSignal } = this.#call;
      allowManyListeners(waits.signal);
      if (abortSignal.aborted) waits.abort(abortSignal.reason);
      abortSignal.addEventListener("abort", () => waits.abort(abortSignal.reason));
    }
    return this.#waits.signal;
  };
}
