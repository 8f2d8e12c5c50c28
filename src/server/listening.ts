/** Listening is the port of a server: plain HTTP or TLS, opened once and closed in order. */
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { createAdaptorServer, type ServerType } from "@hono/node-server";
import { ListenFailedError } from "../errors/index.ts";
import type { RequestBindings } from "./access.ts";
import { asPem, type CheckedOptions } from "./serve-options.ts";

/** Answers the requests that come in. */
export type Answering = (request: Request, env: RequestBindings) => Promise<Response>;

/** Ports that are tried one after the other when none is asked for. */
const PORTS_TRIED = 10;
/** Time that open requests get to end, in ms. */
const GRACE_MS = 2000;
/**
 * Idle connections stay open for longer than the 60 s of most load balancers. Otherwise a balancer
 * may send a request on a connection that is being closed, and answers 502. `headersTimeout` is the
 * same limit for a connection that has had no request yet.
 */
const TIMEOUTS = { keepAliveTimeout: 75_000, headersTimeout: 76_000 };

/** An open port. */
export class Listening {
  readonly url: string;
  readonly #server: ServerType;

  private constructor(server: ServerType, url: string) {
    this.#server = server;
    this.url = url;
  }

  /** @throws {ListenFailedError} when the port is in use, or the address is none of this machine. */
  static async open(options: CheckedOptions, answer: Answering): Promise<Listening> {
    const { tls, basePath } = options;
    const fetch = (request: Request, env: RequestBindings): Promise<Response> =>
      answer(request, env);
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
    // The runtime keeps the process alive; a server alone has nothing to do.
    server.on("connection", (socket: Socket) => {
      socket.unref();
    });
    const { port } = await listen(server, options);
    server.unref();
    const host = options.host.includes(":") ? `[${options.host}]` : options.host;
    const path = basePath === "/" ? "/" : `${basePath}/`;
    return new Listening(server, `${isSecure ? "https" : "http"}://${host}:${port}${path}`);
  }

  /** Address for commands on this machine. A certificate is for the public name, where there is one. */
  nearUrl(publicUrl: URL | null): string {
    const url = new URL(this.url);
    if (url.protocol === "https:" && publicUrl !== null) return publicUrl.href;
    // A server that listens everywhere is here, too.
    if (url.hostname === "0.0.0.0" || url.hostname === "[::]") url.hostname = "127.0.0.1";
    return url.href;
  }

  /** Takes no more requests; those that are open get 2 s. */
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

/** Listens at the port that is asked for, or at the first free one from the usual port on. */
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
    server.listen({ host, port }, () => {
      server.off("error", reject);
      resolve(server.address() as AddressInfo);
    });
  });
}
