/**
 * `connect()` gives a process that is no member of a cluster the calls of a node, over the HTTP
 * API.
 */

import type { BulkClient, WorkflowClient } from "../api/clients/client.ts";
import type { WorkflowRun } from "../api/clients/run.ts";
import { checkCallTimeout } from "../api/clients/start-request.ts";
import { describeValue, optionsObject } from "../api/options.ts";
import type { GraphRegistry } from "../api/workflows/graph.ts";
import { checkInterceptors, type Interceptor } from "../api/workflows/interceptors.ts";
import { graphRunOf } from "../builtins/graph/graph-run.ts";
import type { DispatchOptions } from "../builtins/schedules/schedule-spec.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { assertWellFormed } from "../model/base/names.ts";
import { RunClient, type RunClientOptions } from "../runtime/run-client.ts";
import { secureIds } from "../util/bytes/ids.ts";
import { systemScheduler } from "../util/system/scheduler.ts";
import { type Duration, parseDuration } from "../util/text/duration.ts";
import { RemoteService, type RemoteServiceOptions } from "./remote-service.ts";
import { Sender } from "./sender.ts";
import { StartGroups } from "./start-groups.ts";

/** Options of `connect`. */
export interface ConnectOptions {
  /** URLs of the nodes' servers, or of a load balancer. Any node serves the whole cluster. */
  urls: string | readonly string[];
  /**
   * A token from `raftwork token create`, or a function that returns the current one for each
   * request.
   * @defaultValue none
   */
  token?: string | (() => string | Promise<string>) | undefined;
  /** How long a call is retried, at most 5 minutes. @defaultValue "10s" */
  callTimeout?: Duration | undefined;
  /**
   * Number of calls that are sent at a time; the others wait. Calls that wait for a result have a
   * separate limit, which is four times as high.
   * @defaultValue 64
   */
  concurrency?: number | undefined;
  /**
   * The function that sends the requests. Set it to use a proxy, a private certificate authority or
   * a client certificate.
   * @defaultValue the global `fetch`
   */
  fetch?: ((url: URL, init: RequestInit) => Promise<Response>) | undefined;
  /**
   * Interceptors whose `metadata` functions are called for each start. A client runs no steps, so
   * it never calls their `step` functions.
   * @defaultValue none
   */
  interceptors?: readonly Interceptor[] | undefined;
}

/**
 * The client that {@link connect} returns. To name a type that also has `startWorkflows`, write
 * `RemoteClient & BulkClient`.
 */
export interface RemoteClient extends WorkflowClient, AsyncDisposable {
  /** Returns handles on runs of graphs: `client.graph.getRun(workflowId)`. */
  readonly graph: Pick<GraphRegistry, "getRun">;
  /**
   * Closes a client that {@link connect} has returned. Its calls and waits in progress, and all
   * later ones, reject with RuntimeClosedError. Runs are not affected. It is safe to call it twice,
   * and `await using` calls it for you.
   *
   * @example
   * ```ts
   * const client = connect({ urls: "http://127.0.0.1:7480" });
   * try {
   *   await client.startWorkflow(processOrder, order);
   * } finally {
   *   await client.close();
   * }
   * ```
   */
  close(): Promise<void>;
}

const POLL_MS = 10_000;

/**
 * Returns a client for a process that is not a node of the cluster. The client starts, finds and
 * manages runs as a runtime does, through the HTTP API that {@link serve} opens. It sends no
 * request until the first call, so only that call reveals a wrong address or token.
 *
 * @throws {InvalidArgumentError} for an unknown option, a malformed URL or token, or a value out of
 * range.
 * @example
 * ```ts
 * await using client = connect({
 *   urls: ["https://flows.example.com"],
 *   token: process.env["RAFTWORK_TOKEN"],
 * });
 * const run = await client.startWorkflow(processOrder, order, { workflowId: order.id });
 * ```
 */
export function connect(options: ConnectOptions): RemoteClient & BulkClient {
  return new HttpClient(options, { scheduler: systemScheduler, ids: secureIds, pollMs: POLL_MS });
}

/** The implementation of RemoteClient. Tests give it virtual time. */
export class HttpClient extends RunClient implements RemoteClient {
  readonly graph: RemoteClient["graph"] = {
    getRun: <State>(id: string) => graphRunOf(this.getRun(id) as WorkflowRun<State>),
  };
  readonly #sender: Sender;
  readonly #service: RemoteService;

  constructor(
    options: ConnectOptions,
    parts: Pick<RemoteServiceOptions, "scheduler" | "ids" | "pollMs">,
  ) {
    const checked = optionsObject("connect", options, {
      known: ["urls", "token", "callTimeout", "concurrency", "fetch", "interceptors"],
    });
    const {
      token,
      callTimeout = "10s",
      concurrency = 64,
      fetch = (url, init) => globalThis.fetch(url, init),
    } = checked;
    if (typeof fetch !== "function") refuse("fetch", "a function", describeValue(fetch));
    if (!Number.isSafeInteger(concurrency) || concurrency < 1)
      refuse("concurrency", "a whole number of at least 1", describeValue(concurrency));
    if (token !== undefined && typeof token !== "function") checkToken(token);
    const callTimeoutMs = checkCallTimeout(
      parseDuration(callTimeout, "connect.callTimeout"),
      "connect",
    );
    const sender = new Sender({
      urls: checkUrls(checked.urls),
      token: async () =>
        token === undefined
          ? token
          : checkToken(typeof token === "function" ? await token() : token),
      fetch,
      scheduler: parts.scheduler,
    });
    const service = new RemoteService({ ...parts, sender, callTimeoutMs, concurrency });
    super({
      service: () => service,
      bulkSender: () => new StartGroups({ ...parts, service }).send,
      registry: ANY_WORKFLOW,
      ids: parts.ids,
      callTimeoutMs,
      // The node checks its own limit.
      payloadBytesMax: Infinity,
      // The node masks the error of a promise, by its own option.
      redactErrors: false,
      nodeId: "client",
      nodeIds: () => service.nodeIds(),
      interceptors: checkInterceptors("connect.interceptors", checked.interceptors),
    });
    this.#sender = sender;
    this.#service = service;
  }

  override checkScheduled(name: string, input: unknown, start?: DispatchOptions): Promise<void> {
    assertWellFormed(name, "schedule: the workflow");
    return this.#service.validate(name, input, start);
  }

  close(): Promise<void> {
    this.#sender.close();
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Answers every name with a definition that accepts every input, signal and queue option. The node
 * has the real one.
 */
const ANY_WORKFLOW = {
  get: (name: string, version: number) => ({
    name,
    version,
    input: undefined,
    signals: null,
    updates: {},
    runTimeoutMs: Infinity,
    retentionMs: null,
    queue: { name: "" },
  }),
  newest: () => undefined,
} as unknown as RunClientOptions["registry"];

function checkUrls(input: unknown): URL[] {
  const urls: unknown = typeof input === "string" ? [input] : input;
  if (!Array.isArray(urls) || urls.length === 0) {
    refuse("urls", "one or more URLs", Array.isArray(urls) ? "none" : describeValue(urls));
  }
  return urls.map((text: unknown) => {
    const url = typeof text === "string" && URL.canParse(text) ? new URL(text) : null;
    if (url === null || !/^https?:$/.test(url.protocol)) {
      refuse("urls", 'URLs such as "https://flows.example.com"', describeValue(text));
    }
    if (url.href !== url.origin + url.pathname) {
      refuse("urls", "URLs without credentials, query and fragment", `one for ${url.origin}`);
    }
    return new URL(url.href.replace(/\/?$/, "/"));
  });
}

/** The error does not show the token. */
function checkToken(token: unknown): string {
  if (typeof token === "string" && /^[\x21-\x7e]+$/.test(token.trim())) return token.trim();
  const found =
    typeof token === "string" ? `a string of ${token.length} characters` : describeValue(token);
  return refuse("token", "printable ASCII without spaces", found);
}

function refuse(option: string, expected: string, found: string): never {
  throw new InvalidArgumentError({ field: `connect.${option}`, expected, found });
}
