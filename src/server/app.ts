/**
 * Handles HTTP requests: finds the route, authenticates the caller, validates the input, and maps errors to `application/problem+json`
 * responses. It does not depend on how requests arrive.
 */

import { randomUUID } from "node:crypto";
import type { ServerResponse } from "node:http";
import { Hono } from "hono";
import * as v from "valibot";
import { textOf as causeText } from "../errors/base.ts";
import { NoQuorumError, RaftworkError, ValidationError } from "../errors/index.ts";
import type {
  ExactFailure,
  ForkRunRequest,
  LeftAnswer,
  ProblemAnswer,
  StartedAnswer,
  TransferredAnswer,
} from "../http/answers.ts";
import { checked } from "../http/checked.ts";
import {
  NotSignedInError,
  RateLimitedError,
  RequestRefusedError,
  RoleTooLowError,
} from "../http/errors.ts";
import { bodyBytesMax, exactFailure, type ValueView, withoutMessages } from "../http/values.ts";
import { failureOf } from "../model/failure.ts";
import { scheduleRunId } from "../schedules/schedule.ts";
import type { Logger } from "../util/logger.ts";
import { activeTracing } from "../workflow/execution/tracing.ts";
import type { Caller } from "./access/access.ts";
import { checkRole, type RequestBindings } from "./access/access.ts";
import { API_PATH, decodePart, pathBelow } from "./base/paths.ts";
import { isStreamed } from "./base/streaming.ts";
import { LargeBodies } from "./large-bodies.ts";
import type { OpenRequests } from "./open-requests.ts";
import type { PageFiles } from "./page-files.ts";
import { RequestBody } from "./request-body.ts";
import {
  REQUEST_ID,
  type RequestContext,
  type Route,
  type RouteAnswer,
  type RouteParts,
  requestIdOf,
  requestIdSchema,
} from "./routes/route.ts";
import type { Health } from "./stats/health.ts";
import type { Metrics } from "./stats/metrics.ts";

export interface ServerAppOptions extends RouteParts {
  readonly health: Health;
  readonly metrics: Metrics;
  readonly open: OpenRequests;
  /** True if `/metrics` needs no authentication. */
  readonly areMetricsOpen: boolean;
  /** Null if the dashboard is disabled. */
  readonly page: PageFiles | null;
  readonly routes: readonly Route[];
  /** Receives one line for each mutating call. */
  readonly audit: Pick<Logger, "info">;
}

/** Security headers of every response: no foreign content, framing, MIME sniffing or referrer. */
const HEADERS: Readonly<Record<string, string>> = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
};

/** Tells Hono's adapter that the response is written. Its own constant fails if an application has let it replace the global Response. */
const SENT = { headers: new Headers({ "x-hono-already-sent": "true" }), body: null } as Response;

/** Paths that are not in the route table. */
const PROBES: ReadonlySet<string> = new Set(["/live", "/ready", "/health", "/metrics"]);

/** Longest refusal, and longest id in an audit line. Every valid id is shorter. */
const ECHO_CHARACTERS_MAX = 2048;
/** Share of `inFlightBytesMax` that large bodies may have. It is well below the share from which the log refuses calls. */
const LARGE_BODIES_SHARE = 1 / 4;
/** Caller of a route that needs no authentication. */
const UNAUTHENTICATED: Caller = { name: "nobody", role: "metrics", hasSession: false };

/** The request handler of a server. */
export class ServerApp {
  readonly #options: ServerAppOptions;
  readonly #hono: Hono<{ Bindings: RequestBindings }>;
  /** Method and path pattern of the API route that handles a request. Other requests have no entry. */
  readonly #routes = new WeakMap<Request, string>();
  /** Requests whose callers may see values. */
  readonly #seesValues = new WeakSet<Request>();
  /** JSON bodies of successful responses. In a Response, each would cost a web stream. */
  readonly #bodies = new WeakMap<Request, string | Buffer>();
  /** Reads have a limit of their own, so that the queries of a stuck run delay no change. */
  readonly #large: Readonly<Record<"changes" | "reads", LargeBodies>>;

  constructor(options: ServerAppOptions) {
    this.#options = options;
    const { basePath, node } = options;
    const { inFlightBytesMax, scheduler } = node.core.group.callContext.parts;
    const large = () => new LargeBodies(inFlightBytesMax * LARGE_BODIES_SHARE, scheduler);
    this.#large = { changes: large(), reads: large() };
    const hono = new Hono<{ Bindings: RequestBindings }>({
      getPath: (request) => pathBelow(basePath, request.url),
    });
    this.#hono = hono;
    const methodsByPath = new Map<string, string[]>(
      [...PROBES, "/"].map((path) => [path, ["GET"]]),
    );
    if (options.page === null) methodsByPath.delete("/");
    for (const route of options.routes) {
      const path = `${API_PATH}${route.path.replaceAll(/\{(\w+)\}/g, ":$1")}`;
      hono.on(route.method, path, ({ req, env }) => this.#serve(route, req.raw, env));
      methodsByPath.set(path, [...(methodsByPath.get(path) ?? []), route.method]);
    }
    hono.get("/live", () => oneWord(options.health.isLive, ["alive", "failed"]));
    hono.get("/ready", async () =>
      oneWord((await options.health.check()).ready, ["ready", "unready"]),
    );
    hono.get("/health", async ({ req, env }) => {
      checkRole(await options.access.identify(req.raw, env), "read");
      const health = await options.health.check();
      const headers = { "content-type": "application/json" };
      return new Response(JSON.stringify(health), { status: health.ready ? 200 : 503, headers });
    });
    hono.get("/metrics", async ({ req, env }) => {
      if (!options.areMetricsOpen)
        checkRole(await options.access.identify(req.raw, env), "metrics");
      return options.metrics.answer();
    });
    for (const [path, methods] of methodsByPath) {
      hono.all(path, async ({ req }, next) =>
        methods.includes(req.method === "HEAD" ? "GET" : req.method)
          ? next()
          : wrongMethod(req.method, methods),
      );
    }
    hono.all(`${API_PATH}/*`, ({ req }) => {
      const found = `${req.method} ${req.path}`;
      throw new RequestRefusedError({ status: 404, expected: "a path of the API", found });
    });
    hono.get("*", ({ req, env }) => this.#pageAnswer(req.path, req.raw, env));
    hono.onError((error, { req }) => {
      if (!(error instanceof RaftworkError)) {
        // The caller has disconnected, which is no failure of the node. The status is that of nginx.
        if (req.raw.signal.aborted && [error, error.cause].includes(req.raw.signal.reason))
          return new Response(null, { status: 499 });
        node.core.logger.error({ err: error }, "a request failed");
      }
      const areHidden = !this.#seesValues.has(req.raw);
      return problemResponse(error, { isExact: req.query("values") === "exact", areHidden });
    });
  }

  /** Handles one request. `env` has its socket, if there is one. With `outgoing`, the result must go straight to Hono's adapter. */
  async fetch(
    request: Request,
    env: RequestBindings = {},
    outgoing?: ServerResponse,
  ): Promise<Response> {
    const { access, basePath, metrics, open } = this.#options;
    const startedAt = performance.now();
    const path = pathBelow(basePath, request.url);
    const origin = path.startsWith(`${API_PATH}/`) ? access.corsOrigin(request) : null;
    const isPreflight = origin !== null && request.method === "OPTIONS";
    const response = isPreflight
      ? preflightResponse(request)
      : await this.#hono.fetch(request, env);
    if (origin !== null) {
      // Without access-control-allow-credentials, a browser withholds the response to a request with cookies.
      response.headers.set("access-control-allow-origin", origin);
      response.headers.set("access-control-expose-headers", "*");
      response.headers.append("vary", "origin");
    }
    const route = this.#routes.get(request) ?? fallbackRoute(path);
    metrics.answered({ route, code: response.status }, performance.now() - startedAt);
    // The rest of a large body is unread, and an idle connection would delay the close of an HTTP server. HTTP/2 has no such header.
    const isLast = open.isClosing(env.incoming?.socket) || response.status === 413;
    // With the header, Node's fetch takes a stream that breaks off for complete.
    if (isLast && !isStreamed(response) && env.incoming?.httpVersionMajor === 1)
      response.headers.set("connection", "close");
    const { ok, status } = response;
    const body = ok && request.method !== "HEAD" ? this.#bodies.get(request) : undefined;
    if (body !== undefined) {
      const headers: Record<string, string> = { "cache-control": "no-store", ...HEADERS };
      for (const [name, value] of response.headers) headers[name] = value;
      if (outgoing === undefined) return new Response(body, { status, headers });
      headers["content-length"] = `${Buffer.byteLength(body)}`;
      outgoing.writeHead(status, headers);
      outgoing.end(body);
      return SENT;
    }
    for (const [name, value] of Object.entries(HEADERS)) response.headers.set(name, value);
    if (!response.headers.has("cache-control")) response.headers.set("cache-control", "no-store");
    return response;
  }

  async #serve(route: Route, request: Request, env: RequestBindings): Promise<Response> {
    const { access } = this.#options;
    const { method, role } = route;
    this.#routes.set(request, `${method} ${route.path}`);
    const caller = role === null ? UNAUTHENTICATED : await access.identify(request, env);
    if (!access.areValuesHidden(caller)) this.#seesValues.add(request);
    const context: RequestContext = { request, env, caller, about: { workflowId: null } };
    // A backup changes nothing, but it contains every value.
    const isAudited = isChange(route) || role === "admin";
    const requestId = request.headers.get("x-request-id") ?? "";
    const id = REQUEST_ID.test(requestId) ? requestId : randomUUID();
    const large = isChange(route) ? this.#large.changes : this.#large.reads;
    const answer = (): Promise<Response> =>
      this.#options.open.watch(context, (signalOf) => {
        const sent = new RequestBody(context, large, signalOf);
        return this.#answer(route, context, id, sent).finally(() => sent.release());
      });
    if (!isAudited) return answer();
    try {
      const response = await answer();
      this.#audit(route, context, { id, outcome: `${response.status}` });
      response.headers.set("x-request-id", id);
      return response;
    } catch (error) {
      this.#audit(route, context, { id, outcome: problemOf(error).code });
      throw error;
    }
  }

  async #answer(
    route: Route,
    context: RequestContext,
    auditId: string,
    sent: RequestBody,
  ): Promise<Response> {
    const { request, env, caller, about } = context;
    const { access, basePath, node } = this.#options;
    const path = partsOf(route.path, pathBelow(basePath, request.url).slice(API_PATH.length));
    const { id = null, schedule, nodeId: asMember } = path;
    about.workflowId = schedule === undefined ? id : scheduleRunId(schedule);
    if (asMember !== undefined) about.nodeId = asMember;
    if (route.role !== null) checkRole(caller, route.role);
    if (route.method !== "GET") access.checkChange(request, route.role !== null);
    const url = new URL(request.url);
    const { values, ...rest } = parametersOf(url.searchParams);
    // A change that cannot be deduplicated refuses a request id. A read is safe to repeat as it is.
    const takesId = route.idempotencyKey !== undefined || !isChange(route);
    const { requestId, ...others } = rest;
    const query = checked(v.strictObject(route.query ?? {}), takesId ? others : rest, "the query");
    const key =
      checked(requestIdSchema, requestId, "requestId") ?? request.headers.get("idempotency-key");
    const exact = checked(v.optional(v.picklist(["plain", "exact"])), values, "values");
    const limitBytes = bodyBytesMax(node.core.payloadBytesMax);
    const body = route.body === undefined ? {} : await sent.read(route.body, limitBytes);
    const { afterFailure } = body as Pick<ForkRunRequest, "afterFailure">;
    if (afterFailure !== undefined) about.afterFailure = afterFailure;
    const view = { isExact: exact === "exact", areHidden: access.areValuesHidden(caller) };
    const callId = key && route.idempotencyKey !== undefined ? requestIdOf(route, path, key) : null;
    const client = key && callId ? node.runtime.forRequest(callId, key) : node.runtime;
    const call = {
      // V8 is slow to add properties to an object that starts with a spread.
      caller,
      ...this.#options,
      client,
      path,
      query,
      body: body as never,
      releaseBody: () => sent.release(),
      request,
      get abortSignal() {
        return sent.signalOf();
      },
      env,
      view,
      idempotencyKey: key || null,
      requestId: callId,
      problemOf: (error: unknown) => problemBody(error, view),
      auditRun: (workflowId: string | null, outcome: string, itemId = auditId) =>
        this.#audit(
          route,
          { ...context, about: { workflowId, ...(afterFailure && { afterFailure }) } },
          { id: itemId, outcome },
        ),
    };
    const tracing = activeTracing(node.core.logger);
    const handle = (): ReturnType<Route["handle"]> => handleConsistently(route, call);
    const answer = await (tracing === null ? handle() : tracing.inRequest(request.headers, handle));
    if (answer instanceof Response) return answer;
    const { status, body: json } = answer;
    const answered = json as Partial<StartedAnswer & TransferredAnswer & LeftAnswer> | undefined;
    about.workflowId ??= answered?.workflowId ?? null;
    const nodeId = answered?.leaderNodeId ?? answered?.nodeId;
    if (nodeId !== undefined) about.nodeId = nodeId;
    if (json === undefined) return new Response(null, { status });
    const replacer = view.areHidden ? withoutMessages : undefined;
    this.#bodies.set(request, Buffer.isBuffer(json) ? json : JSON.stringify(json, replacer));
    return new Response(null, { status, headers: { "content-type": "application/json" } });
  }

  /** Logs one line for a mutating call, without any values. audit-chain.ts lists the fields that its hash covers. */
  #audit(
    route: Route,
    { request, env, caller, about }: RequestContext,
    { id, outcome }: { readonly id: string; readonly outcome: string },
  ): void {
    const { access, audit } = this.#options;
    audit.info(
      {
        who: caller.name,
        role: caller.role,
        call: `${route.method} ${route.path}`,
        ...about,
        workflowId: about.workflowId && shortened(about.workflowId),
        ...(about.nodeId && { nodeId: shortened(about.nodeId) }),
        outcome,
        requestId: id,
        address: access.addressOf(request, env),
      },
      "audit",
    );
  }

  #pageAnswer(
    path: string,
    request: Request,
    { incoming }: RequestBindings,
  ): Response | Promise<Response> {
    const { page } = this.#options;
    if (page === null) return new Response("This server has no dashboard.\n", { status: 404 });
    const name = path.replace(/^\//, "");
    // Express strips its mount path from the URL and keeps the full URL in `originalUrl`.
    const { originalUrl = request.url } = (incoming ?? {}) as { readonly originalUrl?: string };
    const { pathname } = new URL(originalUrl, request.url);
    // Do not redirect to the URL with a trailing slash: Next.js redirects that one back here.
    if (name === "" && !pathname.endsWith("/")) return page.fromAbove(pathname);
    return page.answer(name, request.headers.get("if-none-match"));
  }
}

/** True if a route changes something. Queries and sign-ins are not GETs either, but need no role that may. */
function isChange({ method, role }: Route): boolean {
  return method !== "GET" && (role === "operate" || role === "admin");
}

/** Calls a route's handler with the requested consistency. A linearizable read that finds no quorum points to the local one. */
async function handleConsistently(
  route: Route,
  call: Parameters<Route["handle"]>[0],
): Promise<RouteAnswer<unknown>> {
  const { consistency } = call.query;
  try {
    return await route.handle(
      consistency === "local" ? { ...call, node: call.node.local() } : call,
    );
  } catch (error) {
    if (consistency !== "linearizable" || !(error instanceof NoQuorumError)) throw error;
    const hint = "Add consistency=local to the query to read this node's state, which may be stale";
    return problemResponse(error, call.view, hint);
  }
}

/** Returns the metrics label of a request that matches no API route. Unknown paths share a label, so they create no new series. */
function fallbackRoute(path: string): string {
  if (PROBES.has(path)) return `GET ${path}`;
  return path.startsWith(`${API_PATH}/`) ? "none" : "page";
}

/** Tells a browser what a page of an origin in `cors` may send. */
function preflightResponse(request: Request): Response {
  const headers = {
    "access-control-allow-methods": "GET, POST, DELETE",
    "access-control-allow-headers": request.headers.get("access-control-request-headers") ?? "",
    "access-control-max-age": "600",
  };
  return new Response(null, { status: 204, headers });
}

/** The 405 for a path that exists with other methods. */
function wrongMethod(found: string, methods: readonly string[]): Response {
  const allow = methods.flatMap((method) => (method === "GET" ? [method, "HEAD"] : [method]));
  const expected = `the method ${allow.join(" or ")}`;
  const response = problemResponse(new RequestRefusedError({ status: 405, expected, found }));
  response.headers.set("allow", allow.join(", "));
  return response;
}

/** Returns a probe response. Probes read the status; the word is for people. */
function oneWord(isOk: boolean, [okWord, failedWord]: readonly [string, string]): Response {
  const headers = { "content-type": "text/plain; charset=utf-8" };
  return new Response(`${isOk ? okWord : failedWord}\n`, { status: isOk ? 200 : 503, headers });
}

/** Returns the query parameters. A repeated parameter becomes a list. */
function parametersOf(input: URLSearchParams): Record<string, string | string[]> {
  const names = new Set(input.keys());
  return Object.fromEntries(
    Array.from(names, (name) => {
      const [first = "", ...others] = input.getAll(name);
      return [name, others.length === 0 ? first : [first, ...others]];
    }),
  );
}

function partsOf(pattern: string, path: string): Record<string, string> {
  const parts = path.split("/");
  const named = pattern.split("/").flatMap((name, at) => {
    if (!name.startsWith("{")) return [];
    const field = name.slice(1, -1);
    return [[field, decodePart(parts[at] ?? "", field)] as const];
  });
  return Object.fromEntries(named);
}

// Error responses: `application/problem+json` with the error's code.

const STATUS_BY_CODE: ReadonlyMap<string, number> = new Map([
  ["ERR_INVALID_ARGUMENT", 400],
  ["ERR_MALFORMED_BYTES", 400],
  ["ERR_UNSERIALIZABLE_VALUE", 400],
  ["ERR_TYPE_NOT_REGISTERED", 400],
  ["ERR_NOT_SIGNED_IN", 401],
  ["ERR_ROLE_TOO_LOW", 403],
  ["ERR_WORKFLOW_NOT_FOUND", 404],
  ["ERR_WORKFLOW_NOT_REGISTERED", 404],
  ["ERR_HANDLER_NOT_FOUND", 404],
  ["ERR_UPDATE_NOT_FOUND", 404],
  ["ERR_MEMBER_NOT_FOUND", 404],
  ["ERR_SCHEDULE_NOT_FOUND", 404],
  ["ERR_PROMISE_NOT_FOUND", 404],
  ["ERR_PROMISE_SETTLED", 409],
  ["ERR_STEP_NOT_PARKED", 409],
  ["ERR_PROMISE_NOT_READY", 503],
  ["ERR_WORKFLOW_ALREADY_STARTED", 409],
  ["ERR_WORKFLOW_ID_CONFLICT", 409],
  ["ERR_RUN_ENDED", 409],
  ["ERR_RUN_NOT_ENDED", 409],
  ["ERR_FORK_MISMATCH", 409],
  ["ERR_FORK_REFUSED", 409],
  ["ERR_HISTORY_LIMIT", 409],
  ["ERR_LAST_MEMBER", 409],
  ["ERR_TRANSFER_REFUSED", 409],
  ["ERR_PAYLOAD_TOO_LARGE", 413],
  ["ERR_VALIDATION_FAILED", 422],
  ["ERR_UPDATE_REFUSED", 422],
  ["ERR_UPDATE_FAILED", 422],
  ["ERR_QUERY_FAILED", 422],
  ["ERR_OVERLOADED", 429],
  ["ERR_RATE_LIMITED", 429],
  ["ERR_NOT_AVAILABLE", 501],
  ["ERR_DATABASE_UNAVAILABLE", 503],
  ["ERR_NO_QUORUM", 503],
  ["ERR_NOT_LEADER", 503],
  ["ERR_PEER_UNREACHABLE", 503],
  ["ERR_RUNTIME_CLOSED", 503],
  ["ERR_UPGRADE_IN_PROGRESS", 503],
  ["ERR_OUTCOME_UNKNOWN", 504],
  ["ERR_CALL_TIMEOUT", 504],
  ["ERR_WAIT_TIMEOUT", 504],
  ["ERR_READ_TIMEOUT", 504],
]);

/** Default `retry-after` of a 429 or 503 response, in seconds. */
const RETRY_AFTER_S = 1;

/** Cuts the middle out of a long text, which may repeat what the caller has sent. */
function shortened(text: string): string {
  const half = ECHO_CHARACTERS_MAX / 2;
  return text.length > ECHO_CHARACTERS_MAX ? `${text.slice(0, half)}…${text.slice(-half)}` : text;
}

/** Converts an error to a problem body. Details of an error that is not a RaftworkError are not exposed. */
function problemOf(error: unknown, areHidden = false): ProblemAnswer {
  if (!(error instanceof RaftworkError)) {
    const detail = "Internal server error; see the node's log";
    return problem({ status: 500, code: "ERR_INTERNAL", detail, retryable: false });
  }
  const { code, message, retryable } = error;
  const status =
    error instanceof RequestRefusedError ? error.status : (STATUS_BY_CODE.get(code) ?? 500);
  const text = areHidden ? message.replace(causeText(error.cause), "") : message;
  // A 422 has the message of the user's own code.
  const detail = status === 422 ? text : shortened(text);
  const known = problem({ status, code, detail, retryable });
  if (error instanceof RoleTooLowError) return { ...known, neededRole: error.neededRole };
  if (!(error instanceof ValidationError)) return known;
  return { ...known, issues: error.issues };
}

/** Returns the form from which a client rebuilds an error. Its own fields contain no values, but those of its causes may. */
function failureIn(error: RaftworkError, message: string, areHidden: boolean): ExactFailure {
  const failure = failureOf(error);
  const { fields } = exactFailure(failure);
  return { ...exactFailure(failure, areHidden), message, fields, stack: undefined };
}

function problemBody(error: unknown, view?: ValueView, hint?: string): ProblemAnswer {
  const { isExact = false, areHidden = false } = view ?? {};
  const known = problemOf(error, areHidden);
  const hasFailure = isExact && error instanceof RaftworkError;
  const failure = hasFailure ? failureIn(error, known.detail, areHidden) : undefined;
  return { ...known, hint, failure };
}

function problemResponse(error: unknown, view?: ValueView, hint?: string): Response {
  const body = problemBody(error, view, hint);
  const headers = new Headers({ "content-type": "application/problem+json" });
  if (error instanceof NotSignedInError) headers.set("www-authenticate", "Bearer");
  const hasDelay = error instanceof RequestRefusedError || error instanceof RateLimitedError;
  const retryAfterS = hasDelay ? error.retryAfterS : RETRY_AFTER_S;
  const mayRetry = body.status === 429 || body.status === 503;
  if (mayRetry && retryAfterS !== null) headers.set("retry-after", `${retryAfterS}`);
  return new Response(JSON.stringify(body), { status: body.status, headers });
}

function problem(fields: Omit<ProblemAnswer, "type">): ProblemAnswer {
  return { type: `urn:raftwork:error:${fields.code}`, ...fields };
}
