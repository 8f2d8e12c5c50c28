/** serve() opens the HTTP server of a node: the API, and the page that shows its runs. */
import { readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { getRequestListener } from "@hono/node-server";
import { describeValue } from "../api/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { insideOf, type WorkflowRuntime } from "../runtime/workflow-runtime.ts";
import { Access } from "./access.ts";
import { ServerApp, type ServerAppOptions } from "./app.ts";
import { ChangeFeed } from "./changes.ts";
import { Figures } from "./figures.ts";
import { Health } from "./health.ts";
import { Listening } from "./listening.ts";
import { Metrics } from "./metrics.ts";
import { PageFiles } from "./page-files.ts";
import { ROUTES } from "./routes.ts";
import {
  type CheckedOptions,
  checkAuthority,
  checkServeOptions,
  type ServeOptions,
} from "./serve-options.ts";
import { ServedNode } from "./served-node.ts";
import { noteServer } from "./server-note.ts";
import { Tokens } from "./tokens.ts";

/** The HTTP server of a node. */
export interface RaftworkServer extends AsyncDisposable {
  /**
   * Address of the page, such as `http://127.0.0.1:7480/`; `publicUrl`, or the base path, of a
   * server that has no port of its own.
   */
  readonly url: string;
  /**
   * Answers a request of the web: for Hono, Next.js and others. Without `auth` it needs the request
   * of node:http, too, as `{ incoming }`: Hono has it in `context.env`.
   */
  readonly fetch: (request: Request, env?: object) => Promise<Response>;
  /** Answers a request of node:http: for Express and Fastify. */
  readonly handler: (incoming: IncomingMessage, outgoing: ServerResponse) => Promise<void>;
  /** Takes no more requests and ends the open ones. The runtime goes on. Idempotent. */
  close(): Promise<void>;
}

/**
 * Serves the HTTP API and the page of a node. The server keeps no process alive, and closes with the
 * runtime.
 *
 * @throws {InvalidArgumentError} for an unknown option, a value out of range, or an address that
 * others can reach without `auth` and `tls`.
 * @throws {ListenFailedError} when the port is in use.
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
  const node = new ServedNode(runtime, core);
  const watchers = watchersOf(node, checked);
  const app = new ServerApp({
    ...watchers.parts,
    node,
    areMetricsOpen: checked.metrics.anonymous === true,
    access: new Access({ ...checked, tokens }),
    audit: inside.auditLogger,
    page: dashboard ? new PageFiles() : null,
    routes: ROUTES,
    basePath,
  });
  const fetch = (request: Request, env?: object): Promise<Response> => app.fetch(request, env);
  const listening = checked.listen
    ? await Listening.open(checked, fetch).catch((error: unknown) => {
        watchers.close();
        throw error;
      })
    : null;
  const { dataDir } = inside;
  const note =
    listening === null || dataDir === null
      ? null
      : await noteServer({ dataDir, url: listening.nearUrl(publicUrl) }, core.logger);
  let closing: Promise<void> | null = null;
  const close = (): Promise<void> => {
    watchers.close();
    closing ??= Promise.all([listening?.close(), note?.()]).then(() => {});
    return closing;
  };
  // Of a node that has failed the server still says so, as long as the process lives.
  inside.whenReleased(() =>
    core.standing === "failed" ? watchers.parts.changes.close() : void close(),
  );
  const url = publicUrl?.href ?? listening?.url ?? basePath;
  core.logger.info({ url }, "the node is served");
  const listener = getRequestListener(fetch, { overrideGlobalObjects: false });
  const handler: RaftworkServer["handler"] = (incoming, outgoing) =>
    listener(withBody(incoming), outgoing);
  return { url, fetch, handler, close, [Symbol.asyncDispose]: close };
}

/** If a framework has read the body already, stores it where Hono looks for it: in `rawBody`, as a Buffer. */
function withBody(
  incoming: IncomingMessage & { readonly body?: unknown; rawBody?: unknown },
): IncomingMessage {
  const { body, readableEnded, rawBody } = incoming;
  if (!readableEnded || rawBody instanceof Buffer) return incoming;
  const raw = [rawBody, body].find((one) => typeof one === "string" || one instanceof Uint8Array);
  if (raw !== undefined) incoming.rawBody = Buffer.from(raw);
  else if (body !== undefined) incoming.rawBody = Buffer.from(JSON.stringify(body));
  return incoming;
}

/** What a server has that watches its node until it is closed. */
interface Watchers {
  readonly parts: Pick<ServerAppOptions, "changes" | "figures" | "health" | "metrics">;
  readonly close: () => void;
}

function watchersOf(node: ServedNode, checked: CheckedOptions): Watchers {
  // A registry may refuse them: then nothing else is open yet.
  const metrics = new Metrics(node, checked.metrics.registry ?? null);
  const parts = {
    metrics,
    changes: new ChangeFeed(node),
    health: new Health(node),
    figures: new Figures(node),
  };
  const close = (): void => {
    for (const part of Object.values(parts)) part.close();
  };
  return { parts, close };
}
