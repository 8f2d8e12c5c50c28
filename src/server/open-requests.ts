/**
 * Ends streams and long waits that must not go on: the server is closing, the application has
 * closed the HTTP server in which it is mounted, or the caller has lost its role. Each request is
 * checked once a second, so a short one is never checked.
 */
import type { Server, Socket } from "node:net";
import { RaftworkError, RuntimeClosedError } from "../errors/index.ts";
import { NotSignedInError, RequestRefusedError } from "../http-api/errors.ts";
import type { Logger } from "../util/base/logger.ts";
import { isBrief, isStreamed } from "./base/streaming.ts";
import type { RequestContext } from "./routes/base/route.ts";

const CHECK_INTERVAL_MS = 1000;
/** Maximum number of streamed responses that are open at once. */
export const STREAMS_MAX = 10_000;

type AcceptedSocket = Socket & { readonly server?: Server | null };

/** The requests in progress on one server. */
export class OpenRequests {
  readonly #logger: Logger;
  /** A server that is handed its connections never listens, and must not count as closed. */
  readonly #listened = new WeakSet<Server>();
  #streams = 0;
  #isClosed = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Refuses new requests, and ends the open ones within a second. */
  close(): void {
    this.#isClosed = true;
  }

  /** Notes the HTTP server through which a request has arrived, so that its close is noticed. */
  arrived(socket: AcceptedSocket | undefined): void {
    if (socket?.server?.listening === true) this.#listened.add(socket.server);
  }

  /** True if this server is closed, or the HTTP server that accepted the socket. */
  isClosing(socket: AcceptedSocket | undefined): boolean {
    const server = socket?.server;
    return this.#isClosed || (!!server && !server.listening && this.#listened.has(server));
  }

  /**
   * Calls `answer` with a signal that is aborted when the request must end, or its caller
   * disconnects. It is costly, so it is made on demand.
   */
  async watch(
    { request, env, caller }: RequestContext,
    answer: (signalOf: () => AbortSignal) => Promise<Response>,
  ): Promise<Response> {
    if (this.#isClosed) throw new RuntimeClosedError();
    const socket = env.incoming?.socket;
    if (socket?.destroyed !== false) request.signal.throwIfAborted();
    const over = new AbortController();
    const check = async (): Promise<void> => {
      if (this.isClosing(socket)) throw new RuntimeClosedError();
      if ((await caller.hasRole?.()) === false) throw new NotSignedInError("a revoked one");
    };
    const end = (reason?: unknown): void => over.abort(reason);
    const timer = setInterval(() => void check().catch(end), CHECK_INTERVAL_MS).unref();
    const follow = (): AbortSignal => {
      request.signal.addEventListener("abort", () => end(request.signal.reason));
      over.signal.addEventListener("abort", () => clearInterval(timer));
      if (request.signal.aborted) end(request.signal.reason);
      if (over.signal.aborted) clearInterval(timer);
      return over.signal;
    };
    let signal: AbortSignal | undefined;
    const response = await answer(() => (signal ??= follow())).catch((error: unknown) => {
      clearInterval(timer);
      throw error;
    });
    if (response.body === null || !isStreamed(response) || isBrief(response)) {
      clearInterval(timer);
      return response;
    }
    signal ??= follow();
    if (this.#streams >= STREAMS_MAX) {
      const expected = `at most ${STREAMS_MAX} open streams on this server`;
      end(new RequestRefusedError({ status: 429, expected, found: "more", retryAfterS: 1 }));
    }
    if (!over.signal.aborted && request.method !== "HEAD")
      return new Response(this.#guarded(response.body, over, socket), response);
    response.body.cancel().catch(() => {});
    over.signal.throwIfAborted();
    end();
    return new Response(null, response);
  }

  /**
   * Passes a body on until `over` is aborted. Then breaks the connection, so that the client does
   * not take the body for complete.
   */
  #guarded(body: ReadableStream, over: AbortController, socket?: Socket): ReadableStream {
    const reader = body.getReader();
    let isOpen = true;
    const finish = (): void => {
      isOpen = false;
      over.abort();
    };
    this.#streams += 1;
    reader.closed.catch((err: unknown) => {
      if (!over.signal.aborted && !(err instanceof RaftworkError))
        this.#logger.error({ err }, "a response failed");
      over.abort(err);
    });
    const start = (controller: ReadableStreamDefaultController): void =>
      over.signal.addEventListener("abort", () => {
        this.#streams -= 1;
        reader.cancel().catch(() => {});
        if (!isOpen) return;
        // Hono prints the error of a body to the console, so it gets one only if there is no socket
        // to destroy.
        if (socket === undefined) return controller.error(over.signal.reason);
        socket.destroy();
        controller.close();
      });
    const pull = async (controller: ReadableStreamDefaultController): Promise<void> => {
      const next = await reader.read().catch(() => null);
      if (next === null || over.signal.aborted) return;
      if (!next.done) return controller.enqueue(next.value);
      finish();
      controller.close();
    };
    const cancel = (): Promise<void> => {
      const cancelled = reader.cancel().catch(() => {});
      finish();
      return cancelled;
    };
    return new ReadableStream({ start, pull, cancel }, { highWaterMark: 0 });
  }
}
