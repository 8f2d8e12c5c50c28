/**
 * ThreadChannel connects the main thread and the Raft host's thread with one-way posts and
 * request-response calls. Messages are copied. Errors keep their type, in the same way as errors
 * stored in the log. A ValidationError would lose its class there, and long lists of issues.
 */
import type { Transferable } from "node:worker_threads";
import { ValidationError } from "../../errors/index.ts";
import type { Failure } from "../../model/commands/command.ts";
import { errorOf, failureOf } from "../../model/failures/failure.ts";
import { ChurnMap } from "../../util/collections/churn-map.ts";

/**
 * The messages that one side accepts: posts by name, and calls by name with their request and
 * response types.
 */
export interface Protocol {
  readonly posts: object;
  readonly calls: { readonly [name: string]: readonly [asked: unknown, answer: unknown] };
}

/** Handlers for the posts of a protocol. */
export type PostHandlers<P extends Protocol> = {
  readonly [N in keyof P["posts"]]: (body: P["posts"][N]) => void;
};

/** Handlers for the calls of a protocol. */
export type CallHandlers<P extends Protocol> = {
  readonly [N in keyof P["calls"]]: (
    body: P["calls"][N][0],
    abortSignal: AbortSignal,
  ) => P["calls"][N][1] | Promise<P["calls"][N][1]>;
};

/** The underlying port: a worker, a worker's parent port, or a message port. */
export interface ChannelPort {
  postMessage(message: unknown, transfer?: readonly Transferable[]): void;
  on(event: "message", listener: (message: unknown) => void): unknown;
}

type Packet =
  | { readonly type: "post"; readonly name: string; readonly body: unknown }
  | { readonly type: "call"; readonly id: number; readonly name: string; readonly body: unknown }
  | { readonly type: "abort"; readonly id: number }
  | { readonly type: "answer"; readonly id: number; readonly answer: unknown }
  | ({ readonly type: "invalid"; readonly id: number } & Pick<ValidationError, "field" | "issues">)
  | { readonly type: "failed"; readonly id: number; readonly failure: Failure };

interface PendingCall {
  readonly resolve: (answer: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** Empty transfer list. */
const NO_TRANSFER: readonly Transferable[] = [];

/**
 * One end of the channel. `Out` is the protocol that the other end accepts, `In` the one that this
 * end accepts.
 */
export class ThreadChannel<Out extends Protocol, In extends Protocol> {
  readonly #port: ChannelPort;
  readonly #posts: PostHandlers<In>;
  readonly #calls: CallHandlers<In>;
  readonly #pending = new ChurnMap<number, PendingCall>();
  readonly #running = new ChurnMap<number, AbortController>();
  #lastId = 0;
  #ended: Error | null = null;
  /** Number of calls so far, in both directions. */
  callCount = 0;

  constructor(
    port: ChannelPort,
    handlers: { readonly posts: PostHandlers<In>; readonly calls: CallHandlers<In> },
  ) {
    this.#port = port;
    this.#posts = handlers.posts;
    this.#calls = handlers.calls;
    port.on("message", (message) => {
      this.#receive(message as Packet);
    });
  }

  /** Sends a one-way message. This thread loses access to the buffers in `transfer`. */
  post<N extends keyof Out["posts"] & string>(
    name: N,
    body: Out["posts"][N],
    transfer?: readonly Transferable[],
  ): void {
    if (this.#ended !== null) return;
    const packet: Packet = { type: "post", name, body };
    this.#port.postMessage(packet, transfer);
  }

  /**
   * Sends a request and resolves with the response. If `abortSignal` is aborted, rejects with its
   * reason and notifies the other side.
   */
  call<N extends keyof Out["calls"] & string>(
    name: N,
    body: Out["calls"][N][0],
    abortSignal?: AbortSignal,
  ): Promise<Out["calls"][N][1]> {
    if (this.#ended !== null) return Promise.reject(this.#ended);
    this.callCount += 1;
    this.#lastId += 1;
    const id = this.#lastId;
    return new Promise((resolve, reject) => {
      const aborted = (): void => {
        this.#pending.delete(id);
        this.#send({ type: "abort", id });
        reject(abortSignal?.reason as Error);
      };
      const done =
        <T>(settle: (value: T) => void) =>
        (value: T): void => {
          abortSignal?.removeEventListener("abort", aborted);
          settle(value);
        };
      this.#pending.set(id, { resolve: done(resolve), reject: done(reject) });
      this.#send({ type: "call", id, name, body });
      if (abortSignal?.aborted === true) aborted();
      else abortSignal?.addEventListener("abort", aborted, { once: true });
    });
  }

  /** Stops sending and rejects pending calls. Idempotent. */
  end(error: Error): void {
    if (this.#ended !== null) return;
    this.#ended = error;
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
    for (const controller of this.#running.values()) controller.abort(error);
    this.#running.clear();
  }

  #send(packet: Packet): void {
    if (this.#ended === null) this.#port.postMessage(packet, NO_TRANSFER);
  }

  #receive(packet: Packet): void {
    if (this.#ended !== null) return;
    switch (packet.type) {
      case "post":
        this.#posts[packet.name as keyof In["posts"]](packet.body as never);
        return;
      case "call":
        this.callCount += 1;
        void this.#handleCall(packet);
        return;
      case "abort":
        this.#running
          .get(packet.id)
          ?.abort(new Error("the caller is no longer waiting for the response"));
        return;
      default:
        this.#settle(packet);
    }
  }

  #settle(packet: Packet & { readonly type: "answer" | "invalid" | "failed" }): void {
    const pending = this.#pending.get(packet.id);
    if (pending === undefined) return;
    this.#pending.delete(packet.id);
    if (packet.type === "answer") pending.resolve(packet.answer);
    else if (packet.type === "invalid") pending.reject(new ValidationError(packet));
    else pending.reject(errorOf(packet.failure));
  }

  async #handleCall({ id, name, body }: Packet & { readonly type: "call" }): Promise<void> {
    const controller = new AbortController();
    this.#running.set(id, controller);
    const packet = await this.#outcome(id, () =>
      this.#calls[name as keyof In["calls"]](body, controller.signal),
    );
    this.#running.delete(id);
    this.#send(packet);
  }

  async #outcome(id: number, work: () => unknown): Promise<Packet> {
    try {
      return { type: "answer", id, answer: await work() };
    } catch (error) {
      if (error instanceof ValidationError)
        return { type: "invalid", id, field: error.field, issues: error.issues };
      return { type: "failed", id, failure: failureOf(error) };
    }
  }
}
