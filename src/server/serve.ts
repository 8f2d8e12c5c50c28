/**
 * `serve()` opens the HTTP server of a node (the API and the page) and manages its listening port.
 */

import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { createAdaptorServer, getRequestListener, type ServerType } from "@hono/node-server";
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError, ListenFailedError } from "../errors/index.ts";
import { ExpiryWatch } from "../replication/transport/grpc/certificate-expiry.ts";
import { insideOf, type WorkflowRuntime } from "../runtime/workflow-runtime.ts";
import { detached } from "../util/system/async-context.ts";
import { Access, authRequired, isProxied, type RequestBindings } from "./access/access.ts";
import {
  asPem,
  type CheckedOptions,
  checkAuthority,
  checkServeOptions,
  type ServeOptions,
} from "./access/serve-options.ts";
import { Tokens } from "./access/tokens.ts";
import { ServerApp, type ServerAppOptions } from "./app.ts";
import { ServedNode } from "./base/served-node.ts";
import { NewConnections } from "./new-connections.ts";
import { OpenRequests } from "./open-requests.ts";
import { PageFiles } from "./page-files.ts";
import { problemResponse } from "./problems.ts";
import { ChangeFeed } from "./reads/changes.ts";
import { withBody } from "./request-body.ts";
import { ROUTES } from "./routes/routes.ts";
import { BulkOperations } from "./routes/runs/bulk-operations.ts";
import { writeServerFile } from "./server-file.ts";
import { Causes } from "./stats/causes.ts";
import { Figures } from "./stats/figures.ts";
import { Health } from "./stats/health.ts";
import { Metrics } from "./stats/metrics.ts";

/** The HTTP server of a node, as {@link serve} returns it. */
export interface RaftworkServer extends AsyncDisposable {
  /**
   * URL of the dashboard, such as `http://127.0.0.1:7480/`. For a server without its own port, this
   * is `publicUrl` or the base path.
   */
  readonly url: string;
  /**
   * Handles a request of the Fetch API, so that you can mount the server in Hono, Next.js and
   * similar frameworks. Errors become responses.
   *
   * It requires `auth`. To know the caller's address, the server needs the request of `node:http`
   * as `env.incoming`, which Hono provides.
   *
   * @example
   * ```ts
   * import { Hono } from "hono";
   *
   * const auth = { tokensFile: "tokens.yaml" };
   * const server = await serve(runtime, { listen: false, basePath: "/raftwork", auth });
   * const app = new Hono<{ Bindings: object }>();
   * app.all("/raftwork/*", (c) => server.fetch(c.req.raw, c.env));
   * ```
   */
  readonly fetch: (request: Request, env?: object) => Promise<Response>;
  /**
   * Handles a request of `node:http`, so that you can mount the server in Express or Fastify. Mount
   * it at its `basePath`. It requires `auth`. Errors become responses.
   *
   * @example
   * ```ts
   * import express from "express";
   *
   * const auth = { tokensFile: "tokens.yaml" };
   * const server = await serve(runtime, { listen: false, basePath: "/raftwork", auth });
   * const app = express().use("/raftwork", server.handler);
   * ```
   */
  readonly handler: (incoming: IncomingMessage, outgoing: ServerResponse) => Promise<void>;
  /**
   * Stops accepting requests, and ends streams and long waits within a second. The runtime keeps
   * running. It is safe to call it twice.
   *
   * @example
   * ```ts
   * const server = await serve(runtime);
   * await server.close();
   * ```
   */
  close(): Promise<void>;
}

/**
 * Serves the dashboard and the HTTP API of a node. The server does not keep the process alive, and
 * closes with the runtime.
 *
 * @throws {InvalidArgumentError} for an unknown option, a value out of range, or a non-loopback
 * address without `auth` and `tls`. Also without `auth` if the server is mounted, is behind a proxy
 * or runs in production, if the file of the tokens or of the audit key cannot be
 * read or is invalid, and for a test runtime.
 * @throws {ListenFailedError} if the server cannot listen, for example because the port is in use.
 * @example
 * ```ts
 * const { url } = await serve(runtime);
 * console.log(`Runs are shown at ${url}`); // http://127.0.0.1:7480/
 * ```
 */
export async function serve(
  runtime: WorkflowRuntime,
  options?: ServeOptions,
): Promise<RaftworkServer> {
  const inside = insideOf(runtime);
  if (inside === undefined) {
    const expected = "what WorkflowRuntime.open() returned";
    const found = describeValue(runtime);
    throw new InvalidArgumentError({ field: "serve: the runtime", expected, found });
  }
  const { core } = inside;
  const checked = checkServeOptions(options);
  const { auth, basePath, dashboard, publicUrl, tls } = checked;
  if (inside.clusterCa !== null && tls !== null && tls !== "terminatedElsewhere") {
    checkAuthority(tls, await readFile(inside.clusterCa, "utf8"));
  }
  const tokensFile = auth?.tokensFile;
  const tokens = tokensFile === undefined ? null : await Tokens.open(tokensFile, core.logger);
  const { dataDir, auditLogger: logger } = inside;
  const audit =
    checked.audit === null
      ? logger
      : await (await import("./access/audit-chain.ts")).openAuditChain(checked.audit, {
          nodeId: runtime.nodeId,
          dataDir,
          logger,
        });
  const node = new ServedNode(runtime, core);
  const watchers = watchersOf(node, checked);
  const app = new ServerApp({
    ...watchers.parts,
    node,
    areMetricsOpen: checked.metrics.anonymous === true,
    access: new Access({ ...checked, tokens }),
    audit,
    page: dashboard ? new PageFiles() : null,
    routes: ROUTES,
    editor: checked.editor,
    basePath,
  });
  const { ownPort, mounted } = handlersOf(app, checked);
  const listening = checked.listen
    ? await detached(() => Listening.open(checked, ownPort)).catch((error: unknown) => {
        watchers.close();
        throw error;
      })
    : null;
  const note =
    listening === null || dataDir === null
      ? null
      : await writeServerFile({ dataDir, url: listening.nearUrl(publicUrl) }, core.logger);
  let closing: Promise<void> | null = null;
  const close = (): Promise<void> => {
    watchers.close();
    closing ??= Promise.all([listening?.close(), note?.()]).then(() => {});
    return closing;
  };
  // If the node has failed, the server stays open to report that for as long as the process lives.
  inside.whenReleased(() =>
    core.lifecycle === "failed" ? watchers.parts.changes.close() : void close(),
  );
  const url = publicUrl?.href ?? listening?.url ?? basePath;
  core.logger.info({ url }, "the node is served");
  return { url, ...mountsOf(mounted), close, [Symbol.asyncDispose]: close };
}

/** Returns the handlers of the server's own port and of its mounts. */
function handlersOf(
  app: ServerApp,
  { auth, sharedRequests }: CheckedOptions,
): Record<"ownPort" | "mounted", RequestHandler> {
  const isAlways = sharedRequests === "always";
  return {
    ownPort: (request, env, outgoing) => {
      const isSharing = isAlways || (sharedRequests === "direct" && !isProxied(request, env));
      return app.fetch(request, env, outgoing, isSharing);
    },
    mounted: (request, env, outgoing) =>
      auth === null
        ? Promise.resolve(problemResponse(authRequired("to a mounted server", "none")))
        : app.fetch(request, env, outgoing, isAlways),
  };
}

function mountsOf(fetch: RequestHandler): Pick<RaftworkServer, "fetch" | "handler"> {
  const listener = getRequestListener(forAdapter(fetch), { overrideGlobalObjects: false });
  return {
    // Some hosts pass a third argument.
    fetch: (request, env) => fetch(request, env),
    handler: (incoming, outgoing) => listener(withBody(incoming), outgoing),
  };
}

/**
 * Lets a handler write to Node's response. Only for this file's adapters: an application's
 * middleware may read or replace a Response.
 */
function forAdapter(fetch: RequestHandler): Parameters<typeof getRequestListener>[0] {
  const connections = new NewConnections();
  return (request, env) => {
    const answer = (): Promise<Response> => fetch(request, env, env.outgoing as ServerResponse);
    // The adapters of cloud functions may pass a request without a socket.
    return connections.hold(env.incoming.socket ?? env)?.then(answer) ?? answer();
  };
}

/** The parts of a server that watch its node until they are closed. */
interface Watchers {
  readonly parts: Pick<
    ServerAppOptions,
    "bulk" | "causes" | "changes" | "figures" | "health" | "metrics" | "open"
  >;
  readonly close: () => void;
}

function watchersOf(node: ServedNode, checked: CheckedOptions): Watchers {
  const causes = new Causes(node);
  // Metrics come first: if the registry refuses them, nothing else has to be closed.
  const metrics = new Metrics(node, checked.metrics.registry ?? null, causes);
  const parts = {
    metrics,
    causes,
    bulk: new BulkOperations(),
    changes: new ChangeFeed(node),
    health: new Health(node),
    figures: new Figures(node),
    open: new OpenRequests(node.core.logger),
  };
  const { tls } = checked;
  const own = typeof tls === "object" && tls !== null ? [new X509Certificate(tls.cert)] : [];
  const { scheduler, logger } = node.core;
  const expiry = new ExpiryWatch(own, { option: "serve.tls", scheduler, logger });
  metrics.certificates = expiry.certificates;
  const close = (): void => {
    expiry.close();
    for (const part of Object.values(parts)) part.close();
  };
  return { parts, close };
}

// The listening port: plain HTTP or TLS, with a graceful close.

type RequestHandler = (
  request: Request,
  env?: RequestBindings,
  outgoing?: ServerResponse,
) => Promise<Response>;

/** Number of consecutive ports to try if no port is configured. */
const PORTS_TRIED = 10;
/** Time that open requests get to finish on close, in ms. */
const GRACE_MS = 2000;
/**
 * Idle connections stay open for longer than the 60 s of most load balancers. Otherwise a balancer
 * may send a request on a connection that is being closed, and answers 502. `headersTimeout` is the
 * same limit for a connection that has had no request yet.
 */
const TIMEOUTS = { keepAliveTimeout: 75_000, headersTimeout: 76_000 };

/** An open port. */
class Listening {
  readonly url: string;
  readonly #server: ServerType;

  private constructor(server: ServerType, url: string) {
    this.#server = server;
    this.url = url;
  }

  /**
   * @throws {ListenFailedError} if the port is in use, or the address does not belong to this
   * machine.
   */
  static async open(options: CheckedOptions, answer: RequestHandler): Promise<Listening> {
    const { tls, basePath } = options;
    const fetch = forAdapter(answer);
    const isSecure = tls !== null && tls !== "terminatedElsewhere";
    const server = isSecure
      ? createAdaptorServer({
          fetch,
          overrideGlobalObjects: false,
          createServer: createTlsServer,
          serverOptions: {
            ...TIMEOUTS,
            cert: asPem(tls.cert),
            key: asPem(tls.key),
            ca: asPem(tls.ca),
            minVersion: "TLSv1.2",
            requestCert: tls.clients !== "none",
            rejectUnauthorized: tls.clients === "required",
          },
        })
      : createAdaptorServer({
          fetch,
          overrideGlobalObjects: false,
          createServer,
          serverOptions: TIMEOUTS,
        });
    // Only the runtime keeps the process alive: the server is useless without it.
    server.on("connection", (socket: Socket) => {
      socket.unref();
    });
    const { port } = await listen(server, options);
    server.unref();
    const host = options.host.includes(":") ? `[${options.host}]` : options.host;
    const path = basePath === "/" ? "/" : `${basePath}/`;
    return new Listening(server, `${isSecure ? "https" : "http"}://${host}:${port}${path}`);
  }

  /**
   * Returns the URL for CLI commands on this machine. With TLS that is `publicUrl`, if set, because
   * the certificate is for that name.
   */
  nearUrl(publicUrl: URL | null): string {
    const url = new URL(this.url);
    if (url.protocol === "https:" && publicUrl !== null) return publicUrl.href;
    // A server that listens on all interfaces is also reachable over loopback.
    if (url.hostname === "0.0.0.0" || url.hostname === "[::]") url.hostname = "127.0.0.1";
    return url.href;
  }

  /** Stops accepting requests. Open ones get 2 s to finish. */
  async close(): Promise<void> {
    const server = this.#server;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(() => {
        if ("closeAllConnections" in server) server.closeAllConnections();
      }, GRACE_MS);
      server.close(() => {
        clearTimeout(timer);
        resolve();
      });
      if ("closeIdleConnections" in server) server.closeIdleConnections();
    });
  }
}

/** Listens on the configured port, or on the first free one starting at the default. */
async function listen(
  server: ServerType,
  { host, port, isPortGiven }: CheckedOptions,
): Promise<AddressInfo> {
  const last = isPortGiven ? port : port + PORTS_TRIED - 1;
  for (let tried = port; ; tried += 1) {
    try {
      return await listenAt(server, host, tried);
    } catch (cause) {
      const { code = "", message: reason } = cause as NodeJS.ErrnoException;
      if (code === "EADDRINUSE" && tried < last) continue;
      throw new ListenFailedError({ address: `${host}:${tried}`, reason }, { cause });
    }
  }
}

function listenAt(server: ServerType, host: string, port: number): Promise<AddressInfo> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    // Without `exclusive`, the workers of node:cluster would all get the same free port.
    server.listen({ host, port, exclusive: port === 0 }, () => {
      server.off("error", reject);
      resolve(server.address() as AddressInfo);
    });
  });
}
