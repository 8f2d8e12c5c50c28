/**
 * Goal: the server works when mounted in another application. Method: real Express, Fastify and
 * Hono, on free local ports.
 */
import { createServer, type RequestListener, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { serve as serveHono } from "@hono/node-server";
import express from "express";
import fastify from "fastify";
import { Hono } from "hono";
import { defineWorkflow } from "raftwork";
import type { RaftworkServer } from "raftwork/server";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { got, openServed, type Served } from "./support/served.ts";

const echo = defineWorkflow({ name: "echo", version: 1 }, async (_ctx, input: unknown) => input);

interface Application {
  readonly port: number;
  close(): Promise<unknown>;
}

function opened(server: Server): Promise<Application> {
  return new Promise((resolve) => {
    server.listen(0, "127.0.0.1", () => {
      const close = (): Promise<void> =>
        new Promise((closed) => {
          server.close(() => closed());
          server.closeAllConnections();
        });
      resolve({ port: (server.address() as AddressInfo).port, close });
    });
  });
}

const frameworks: Record<string, (server: RaftworkServer) => Promise<Application>> = {
  Express: (server) => {
    const app = express();
    app.use("/raftwork", server.handler);
    return opened(createServer(app as RequestListener));
  },
  "Express behind express.json()": (server) => {
    const app = express();
    app.use(express.json());
    app.use("/raftwork", server.handler);
    return opened(createServer(app as RequestListener));
  },
  "Express behind express.json() that keeps rawBody as text": (server) => {
    const app = express();
    const verify = (request: object, _response: object, body: Buffer): void => {
      Object.assign(request, { rawBody: body.toString() });
    };
    app.use(express.json({ verify }));
    app.use("/raftwork", server.handler);
    return opened(createServer(app as RequestListener));
  },
  "Express behind express.raw()": (server) => {
    const app = express();
    app.use(express.raw({ type: "*/*" }));
    app.use("/raftwork", server.handler);
    return opened(createServer(app as RequestListener));
  },
  "node:http that has paused the request": (server) =>
    opened(createServer((request, response) => void server.handler(request.pause(), response))),
  Fastify: async (server) => {
    const app = fastify();
    await app.register(async (scope) => {
      scope.removeAllContentTypeParsers();
      scope.addContentTypeParser("*", (_request, _payload, done) => done(null));
      scope.all("/raftwork/*", async (request, reply) => {
        reply.hijack();
        await server.handler(request.raw, reply.raw);
      });
    });
    const url = new URL(await app.listen({ port: 0, host: "127.0.0.1" }));
    return { port: Number(url.port), close: () => app.close() };
  },
  Hono: async (server) => {
    const app = new Hono();
    // Middleware may read and replace a response.
    app.use("/raftwork/api/v1/runs", async (context, next) => {
      await next();
      context.res = new Response(await context.res.text(), context.res);
    });
    app.all("/raftwork/*", ({ req, env }) => server.fetch(req.raw, env as object));
    return new Promise((resolve) => {
      const options = { fetch: app.fetch, port: 0, hostname: "127.0.0.1" };
      const listening = serveHono({ ...options, overrideGlobalObjects: false }, ({ port }) => {
        const close = (): Promise<void> =>
          new Promise((closed) => {
            listening.close(() => closed());
            (listening as Server).closeAllConnections();
          });
        resolve({ port, close });
      });
    });
  },
};

let served: Served;
beforeAll(async () => {
  const auth = { anonymous: "operate" } as const;
  served = await openServed([echo], { listen: false, basePath: "/raftwork", auth });
});
afterAll(() => served[Symbol.asyncDispose]());

describe.each(Object.keys(frameworks))("in %s", (name) => {
  let application: Application;
  beforeAll(async () => {
    application = (await frameworks[name]?.(served.server)) as Application;
  });
  afterAll(() => application.close());
  const url = (path: string): string => `http://127.0.0.1:${application.port}/raftwork${path}`;

  test("runs are started and read", async () => {
    const workflowId = `${name}/1`;
    const body = JSON.stringify({ workflow: "echo", workflowId, input: { of: name } });
    const headers = { "content-type": "application/json" };
    const started = await got(url("/api/v1/runs"), { method: "POST", headers, body });
    expect([started.status, started.body]).toEqual([
      201,
      { workflowId, runNumber: 1, started: true },
    ]);
    const path = `/api/v1/runs/${encodeURIComponent(workflowId)}/result?wait=50s`;
    expect((await got(url(path))).body["value"]).toEqual({ of: name });
  });

  test("a large integer is refused unless it is known to be exact", async () => {
    const headers = { "content-type": "application/json" };
    const send = (id: string) => {
      const body = `{"workflow":"echo","input":{"ids":[${id}]}}`;
      return got(url("/api/v1/runs"), { method: "POST", headers, body });
    };
    for (const id of ["9007199254740993", "-1234567890123456789012345"]) {
      const { status, text } = await send(id);
      expect([status, text]).toEqual([400, expect.stringContaining("write it as a string")]);
    }
    for (const id of ["9007199254740991", '"9007199254740993"'])
      expect((await send(id)).status).toBe(201);
    const isParsed = name === "Express behind express.json()";
    expect((await send("6.02e23")).status).toBe(isParsed ? 400 : 201);
  });

  test("a large body and a missing one are read", async () => {
    const body = JSON.stringify({ workflow: "echo", input: "x".repeat(80_000) });
    const headers = { "content-type": "application/json" };
    const large = await got(url("/api/v1/runs"), { method: "POST", headers, body });
    const missing = await got(url("/api/v1/workflows/echo/validate"), { method: "POST" });
    expect([large.status, missing.status]).toEqual([201, 204]);
  });

  test("JSON has all headers, and needs a web stream only where the application gets the Response", async () => {
    using bodies = vi.spyOn(Response.prototype, "body", "get");
    const body = JSON.stringify({ workflow: "echo", workflowId: `${name} ü` });
    const headers = { "content-type": "application/json", "x-request-id": "mine" };
    const started = await got(url("/api/v1/runs"), { method: "POST", headers, body });
    expect(started.body).toMatchObject({ workflowId: `${name} ü` });
    const security = { "cache-control": "no-store", "x-content-type-options": "nosniff" };
    expect(Object.fromEntries(started.headers)).toMatchObject({ ...headers, ...security });
    expect(bodies.mock.results.some(({ value }) => value !== null)).toBe(name === "Hono");
    const head = await fetch(url("/api/v1/runs"), { method: "HEAD" });
    expect([head.status, await head.text()]).toEqual([200, ""]);
  });

  test("the OpenAPI document leads tools to the API", async () => {
    const address = url("/api/v1/openapi.json");
    const { servers } = (await got<{ servers: { url: string }[] }>(address)).body;
    expect(new URL(servers[0]?.url ?? "", address).href).toBe(url("/"));
  });

  test("the page and the change feed are served", async () => {
    const page = await got(url("/"));
    expect([page.status, page.headers.get("x-content-type-options")]).toEqual([200, "nosniff"]);
    const aborting = new AbortController();
    const { signal } = aborting;
    const changes = await fetch(url("/api/v1/changes"), { signal });
    const first = await changes.body?.getReader().read();
    expect(Buffer.from(first?.value ?? []).toString()).toContain("event: changes");
    aborting.abort();
  });
});

test("a body that the application has consumed is not taken for an empty one", async () => {
  const app = fastify();
  app.all("/raftwork/*", async (request, reply) => {
    reply.hijack();
    await served.server.handler(request.raw, reply.raw);
  });
  onTestFinished(() => app.close());
  const url = await app.listen({ port: 0, host: "127.0.0.1" });
  const init = { method: "POST", headers: { "content-type": "application/json" }, body: "[1]" };
  const { status, text } = await got(`${url}/raftwork/api/v1/workflows/echo/validate`, init);
  expect([status, text]).toEqual([400, expect.stringContaining("before the body parser")]);
});

test("the page also loads its files from a URL without a trailing slash", async () => {
  const { server } = served;
  const page = await server.fetch(new Request("http://localhost/raftwork?run=a"));
  expect(page.status).toBe(200);
  const names = Array.from(
    (await page.text()).matchAll(/ (?:href|src)="([^"]+)"/g),
    (found) => found[1],
  );
  expect(names).toContain("./raftwork/page.js");
  for (const name of names) {
    const file = await server.fetch(new Request(new URL(name ?? "", "http://localhost/raftwork")));
    expect([name, file.status]).toEqual([name, 200]);
  }
});
