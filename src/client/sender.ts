/**
 * Sender carries one request to any node of a cluster, for clients and the command line. It stays with the address that responded last,
 * and moves to the next one when a request fails.
 *
 * Invariants: a change that may have been applied is sent again only with its request id. Redirects are not followed, so that the token
 * goes only to the configured addresses.
 */
import { RuntimeClosedError } from "../errors/index.ts";
import type { ProblemAnswer } from "../http/answers.ts";
import { DEDUPE_WINDOW_MS } from "../model/base/limits.ts";
import { ChurnSet } from "../util/churn-map.ts";
import type { Scheduler } from "../util/scheduler.ts";
import { type BoundedCall, type BoundedCalls, callWithin } from "../workflow/calls/bounded-call.ts";
import { LATE_MS, type Lane, type Slots } from "./slots.ts";

export interface SenderOptions {
  /** Base URLs, each ending with a slash. */
  readonly urls: readonly URL[];
  /** Called before each attempt. */
  readonly token: () => Promise<string | undefined> | string | undefined;
  readonly fetch: (url: URL, init: RequestInit) => Promise<Response>;
  readonly scheduler: Scheduler;
}

/** Query parameters. Undefined ones are omitted, and a list is sent as a repeated parameter. */
export type Parameters = Readonly<
  Record<string, string | number | boolean | readonly string[] | undefined>
>;

/** A request, and the limits of its attempts. */
export interface Outgoing {
  readonly method: "GET" | "POST" | "DELETE";
  /** Relative to a base URL. */
  readonly path: string;
  readonly query?: Parameters | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: object | undefined;
  readonly isChange: boolean;
  /** Makes a change safe to repeat. Nodes that would ignore it refuse the request. */
  readonly requestId?: string | undefined;
  /** Time for all attempts, in ms, not counting `pollMs` or `attemptMs` of the first. */
  readonly timeoutMs: number;
  /** Time for which the node may hold the first attempt, in ms. It is sent as `wait`. */
  readonly pollMs?: number | undefined;
  /** For commands: the limit of each attempt, in ms. Each address is tried once, unless a change may have been applied. */
  readonly attemptMs?: number | undefined;
  /** If true, each attempt tells the node how much of `timeoutMs` is left. */
  readonly sendsTimeout?: boolean | undefined;
  /** If true, the body of a successful response is left for the caller to read. */
  readonly isStreamed?: boolean | undefined;
  readonly abortSignal?: AbortSignal | undefined;
}

/** A response. */
export interface Reply {
  readonly url: URL;
  readonly response: Response;
  readonly text: string;
  /** Null unless a node has refused the request. */
  readonly problem: ProblemAnswer | null;
  /** True if an earlier attempt may have been applied. */
  readonly followsLoss?: true;
}

/** The outcome of a request. `failures` has the last failure of each address. `unknown`: a change may have been applied. */
export type Sent =
  | { readonly type: "reply"; readonly reply: Reply }
  | { readonly type: "unreached" | "unknown"; readonly failures: readonly string[] };

/** The outcome of one attempt. */
interface Attempt {
  readonly reply: Reply | null;
  /** Why another attempt is needed; null if the reply is final. */
  readonly failure: string | null;
  /** True if the node may have carried the request out. */
  readonly isLost: boolean;
}

const ATTEMPT_MS_MAX = 15_000;
const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 1000;
const OLDER = "older version";
const TIMEOUT = new Error("timed out");
const TIMED_OUT: Attempt = { reply: null, failure: "timed out", isLost: true };

/** Errors of a connection attempt. */
const UNSENT: ReadonlyMap<string, string> = new Map([
  ["ECONNREFUSED", "connection refused"],
  ["EMFILE", "too many open files in this process"],
  ["ENOTFOUND", "no such host"],
  ["EAI_AGAIN", "temporary DNS failure"],
  ["EHOSTUNREACH", "host unreachable"],
  ["ENETUNREACH", "network unreachable"],
  ["UND_ERR_CONNECT_TIMEOUT", "timed out"],
  ["ETIMEDOUT", "timed out"],
]);
/** Deno's errors have no code. Their message names the phase that failed. */
const DENO_UNSENT = /: client error \(Connect\): (.+)/;
const HANDSHAKE_FAILED = /CERT|UNABLE_TO_VERIFY|WRONG_VERSION_NUMBER/;
/** Errors after which a change may still be applied. */
const UNDECIDED = ["ERR_OUTCOME_UNKNOWN", "ERR_CALL_TIMEOUT", "ERR_RUNTIME_CLOSED"];

/** Sends requests to one cluster. */
export class Sender {
  readonly #options: SenderOptions;
  readonly #calls = new ChurnSet<BoundedCall<never>>();
  /** Index of the address that is tried first. */
  #current = 0;
  /** The latest failure of any request, for the errors of those that are never sent. */
  #lastFailure = "timed out";
  #isClosed = false;

  constructor(options: SenderOptions) {
    this.#options = options;
  }

  /** For waits that `close` must reject too. */
  get bounded(): BoundedCalls {
    return { scheduler: this.#options.scheduler, calls: this.#calls };
  }

  /** Like `send`, but waits for a slot first. The time of the request starts then. */
  async sendIn(slots: Slots, lane: Lane, request: Outgoing): Promise<Sent> {
    const { timeoutMs, abortSignal, body } = request;
    const bodyBytes = body === undefined ? 0 : Buffer.byteLength(JSON.stringify(body));
    const release = await slots.take(lane, bodyBytes, { timeoutMs, abortSignal });
    if (release === null) {
      const failure = `not sent, behind calls that failed: ${this.#lastFailure}`;
      return failed("unreached", new Map([[this.#options.urls.join(" or "), failure]]));
    }
    let sent: Sent | undefined;
    try {
      sent = await this.send(request);
      return sent;
    } finally {
      release(sent?.type === "reply" && attemptOf(sent.reply).failure === null);
    }
  }

  /** Sends a request until a response is final or the time is over. @throws the reason of `abortSignal`, or {RuntimeClosedError}. */
  async send(request: Outgoing): Promise<Sent> {
    const { urls, scheduler } = this.#options;
    const { timeoutMs, pollMs = 0, attemptMs, isChange, requestId } = request;
    const deadline = new Deadline(scheduler, request);
    const failures = new Map<string, string>();
    let last: Reply | null = null;
    let isUnknown = false;
    for (let pauseMs = PAUSE_MS_MIN; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      for (const url of [...urls.slice(this.#current), ...urls.slice(0, this.#current)]) {
        const isFirst = failures.size === 0;
        if (!isFirst && attemptMs === undefined && deadline.leftMs <= 0) break;
        // The first node gets a third of the time, so that an unresponsive one leaves enough for the others.
        const shareMs = isFirst ? timeoutMs / (urls.length > 1 ? 3 : 1) : deadline.leftMs;
        const waitMs = isFirst ? pollMs : 0;
        const limitMs = attemptMs ?? waitMs + Math.min(shareMs, ATTEMPT_MS_MAX);
        const { reply, failure, isLost } = await deadline.watch(limitMs, () =>
          this.#attempt(url, request, { limitMs, waitMs, leftMs: deadline.leftMs }),
        );
        const isRepeatable = !isChange || requestId !== undefined;
        const isFinal = failure === null && reply !== null && !(isUnknown && isTurnedAway(reply));
        if (reply !== null && (isFinal || !isRepeatable)) {
          return { type: "reply", reply: isUnknown ? { ...reply, followsLoss: true } : reply };
        }
        this.#lastFailure = failure ?? `status ${reply?.response.status}`;
        failures.set(url.href.replace(/\/$/, ""), this.#lastFailure);
        this.#current = (urls.indexOf(url) + 1) % urls.length;
        deadline.shorten();
        if (reply !== null && (last === null || failure !== OLDER)) last = reply;
        isUnknown ||= isChange && isLost;
        if (isUnknown && !isRepeatable) return failed("unknown", failures);
      }
      const retryAfterMs = 1000 * (Number(last?.response.headers.get("retry-after")) || 0);
      const delayMs = Math.max(
        retryAfterMs,
        Math.min(pauseMs * (0.5 + Math.random() / 2), deadline.leftMs / 2),
      );
      const isHopeless = [...failures.values()].every((failure) => failure === OLDER);
      if (isHopeless || delayMs + PAUSE_MS_MIN > deadline.leftMs) break;
      if (attemptMs !== undefined && !isUnknown && !deadline.takeExtraRound()) break;
      await deadline.watch(delayMs, () =>
        this.#within(delayMs, request, () => new Promise(() => {})),
      );
    }
    if (isUnknown || last === null) return failed(isUnknown ? "unknown" : "unreached", failures);
    return { type: "reply", reply: last };
  }

  /** Rejects the requests in flight, and all later ones. */
  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.reject(new RuntimeClosedError());
  }

  #attempt(
    base: URL,
    request: Outgoing,
    { limitMs, waitMs, leftMs }: Readonly<Record<"limitMs" | "waitMs" | "leftMs", number>>,
  ): Promise<Attempt> {
    const { method, body, requestId, pollMs } = request;
    const url = new URL(request.path, base);
    const wait = pollMs === undefined ? {} : { wait: `${Math.ceil(waitMs)}ms` };
    // The request id comes first, because an older node names the first parameter that it does not know.
    const query: Parameters = { requestId, ...request.query, ...wait };
    for (const [name, value = []] of Object.entries(query)) {
      for (const one of [value].flat()) url.searchParams.append(name, `${one}`);
    }
    return this.#within(limitMs, request, async (signal) => {
      const { fetch, token } = this.#options;
      const headers = new Headers({ accept: "application/json", ...request.headers });
      const bearer = await token();
      if (bearer !== undefined) headers.set("authorization", `Bearer ${bearer}`);
      if (requestId !== undefined) headers.set("x-request-id", requestId);
      // A header, because an older node refuses unknown parameters.
      if (request.sendsTimeout)
        headers.set("x-call-timeout", `${Math.max(1, Math.floor(leftMs))}ms`);
      if (body !== undefined) headers.set("content-type", "application/json");
      const init = { method, headers, body: JSON.stringify(body), signal };
      try {
        const response = await fetch(url, { ...init, redirect: "manual" });
        const text = request.isStreamed === true && response.ok ? "" : await response.text();
        return attemptOf({ url, response, text, problem: problemIn(response, text) });
      } catch (error) {
        return networkFailure(error);
      }
    });
  }

  /** Runs `work` for at most `limitMs`. Its signal is aborted if it has not finished by then, or when the caller gives up. */
  async #within(
    limitMs: number,
    { abortSignal }: Outgoing,
    work: (signal: AbortSignal) => Promise<Attempt>,
  ): Promise<Attempt> {
    if (this.#isClosed) throw new RuntimeClosedError();
    const { scheduler } = this.#options;
    const controller = new AbortController();
    const bounds = { timeoutMs: limitMs === Infinity ? undefined : limitMs, abortSignal };
    try {
      return await callWithin<Attempt>(bounds, { scheduler, calls: this.#calls }, (call) => {
        work(controller.signal).then(call.resolve.bind(call), call.reject.bind(call));
        return { timedOut: () => TIMEOUT, ended: () => {} };
      });
    } catch (error) {
      controller.abort();
      if (error === TIMEOUT) return TIMED_OUT;
      throw error;
    }
  }
}

/** The time that is left for a request. It starts again once if this process was frozen, because then no node had a chance. */
class Deadline {
  readonly #scheduler: Scheduler;
  readonly #timeoutMs: number;
  /** After this time, a repeated change could take effect twice. */
  readonly #latest: number;
  #at: number;
  #hasRestarted = false;
  #hasExtraRound = false;

  constructor(scheduler: Scheduler, { timeoutMs, pollMs = 0, attemptMs, isChange }: Outgoing) {
    this.#scheduler = scheduler;
    this.#timeoutMs = timeoutMs;
    this.#at = scheduler.now() + (attemptMs ?? pollMs) + timeoutMs;
    this.#latest = isChange ? scheduler.now() + DEDUPE_WINDOW_MS : Infinity;
  }

  get leftMs(): number {
    return this.#at - this.#scheduler.now();
  }

  /** Leaves at most `timeoutMs`, after an attempt has failed. */
  shorten(): void {
    this.#at = Math.min(this.#at, this.#scheduler.now() + this.#timeoutMs);
  }

  /** Runs a wait that must end within `limitMs`, and notices if it ends far later. */
  async watch<T>(limitMs: number, wait: () => Promise<T>): Promise<T> {
    const dueAt = this.#scheduler.now() + limitMs;
    const result = await wait();
    const now = this.#scheduler.now();
    if (this.#hasRestarted || now - dueAt <= LATE_MS) return result;
    this.#hasRestarted = this.#hasExtraRound = true;
    this.#at = Math.min(now + this.#timeoutMs, this.#latest);
    return result;
  }

  /** True once after the time has started again. */
  takeExtraRound(): boolean {
    const hasExtraRound = this.#hasExtraRound;
    this.#hasExtraRound = false;
    return hasExtraRound;
  }
}

function failed(type: "unreached" | "unknown", failures: ReadonlyMap<string, string>): Sent {
  return { type, failures: Array.from(failures, ([url, failure]) => `${url} (${failure})`) };
}

/** A gateway may send problems of its own, which have no code of ours. */
function problemIn({ headers }: Response, text: string): ProblemAnswer | null {
  const isProblem = headers.get("content-type")?.startsWith("application/problem+json") === true;
  return isProblem && text.includes('"code":"ERR_') ? (JSON.parse(text) as ProblemAnswer) : null;
}

function attemptOf(reply: Reply): Attempt {
  const { problem, response } = reply;
  if (isOlderNode(reply)) return { reply, failure: OLDER, isLost: false };
  const { status } = response;
  const isLost =
    problem === null ? status >= 500 || isGatewayError(status) : UNDECIDED.includes(problem.code);
  const isTemporary = isLost || status === 429 || status === 503;
  return { reply, failure: isTemporary ? (problem?.code ?? `status ${status}`) : null, isLost };
}

/** True if a request did not get as far as its call, so the reply says nothing about an earlier attempt. */
function isTurnedAway({ response, problem }: Reply): boolean {
  return problem === null ? !response.ok : problem.status === 401 || problem.status === 403;
}

/** Describes an error of `fetch`, and says whether a server may have received the request. */
export function networkFailure(error: unknown): Attempt {
  const outer = error instanceof Error ? error : new Error(String(error));
  const { code = "", message, syscall } = (outer.cause ?? outer) as NodeJS.ErrnoException;
  // An established connection fails with some of the same codes.
  const known = syscall === "read" || syscall === "write" ? undefined : UNSENT.get(code);
  const unsent = known ?? DENO_UNSENT.exec(message)?.[1];
  const isLost = unsent === undefined && !HANDSHAKE_FAILED.test(code);
  return { reply: null, failure: unsent ?? (message || outer.message), isLost };
}

const NEWER_PARTS = ["requestId in the query", "Expected start in the body"];

/** True if a node does not know the route of a request, or one of its parts. It has not carried the request out. */
export function isOlderNode({ problem }: Reply): boolean {
  // A route that exists has 404s of its own, such as for a promise that does not wait.
  if (problem?.code === "ERR_REQUEST_REFUSED")
    return problem.status === 405 || problem.detail.startsWith("Expected a path of the API");
  return problem?.status === 400 && NEWER_PARTS.some((part) => problem.detail.includes(part));
}

/** Describes a response that is not from a node, but from a proxy or another program. `advice` follows a redirect to another API. */
export function foreignReply({ url, response }: Reply, advice: string): string {
  const { status, headers } = response;
  const location = headers.get("location");
  if (status >= 300 && status < 400 && location !== null && URL.canParse(location, url.href)) {
    const { origin, pathname } = new URL(location, url);
    const [base = ""] = pathname.split("/api/v1/");
    return `${url.origin} redirects to ${origin}${base} (status ${status})${base === pathname ? "" : advice}`;
  }
  if (isGatewayError(status))
    return `${url.origin} responds, but cannot reach a node: status ${status}`;
  if (status === 413)
    return `a proxy at ${url.origin} limits the size of requests (status 413): raise its limit, which in nginx is client_max_body_size`;
  const type = headers.get("content-type") ?? "no content type";
  return `${url.origin} responds, but is not a Raftwork node: status ${status}, ${type}`;
}

/** True for the statuses with which a proxy reports that no node has responded, or that it has stopped waiting for the request. */
export function isGatewayError(status: number): boolean {
  return status === 408 || (status >= 502 && status <= 504);
}
