/**
 * Goal: streams and long waits end when their credentials do, and when a server closes. Method:
 * real nodes, frameworks and connections.
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import fastify from "fastify";
import type { ServeOptions } from "raftwork/server";
import { expect, test, vi } from "vitest";
import { newToken } from "../../../src/server/access/tokens.ts";
import { STREAMS_MAX } from "../../../src/server/open-requests.ts";
import { suiteDirectory } from "../../support/processes/directories.ts";
import { openAll, waits } from "../support/open-all.ts";
import { openServed, type Served } from "../support/served.ts";

const directory = suiteDirectory();

async function withRun(options: ServeOptions = {}): Promise<Served> {
  const served = await openServed([waits], options);
  await served.runtime.startWorkflow(waits, undefined, { workflowId: "w" });
  return served;
}

const urlOf = (server: Pick<Server, "address">): string =>
  `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
const mount =
  ({ server }: Served): RequestListener =>
  (incoming, outgoing) =>
    void server.handler(incoming, outgoing);
const MOUNTED = { listen: false, auth: { anonymous: "admin" } } as const;
const REVOKED = [401, 401, 401, "cut", "cut", "cut"];
const CLOSED = [503, 503, 503, "cut", "cut"];
const CHANGES: Record<string, (line: string) => string> = {
  "is removed": () => "",
  "has a typo": (line) => line.replace("admin", "admn"),
  "gets a lower role": (line) => line.replace("admin", "read"),
  expires: (line) => line.replace("2999-01-01", new Date(Date.now() + 1500).toISOString()),
};

test.concurrent.each(
  Object.keys(CHANGES).flatMap((how) => ["token", "cookie"].map((as) => ({ how, as }))),
)("streams and waits of a $as end when the token $how", async ({ as, how }) => {
  const tokensFile = join(directory, `${as} ${how}.yaml`);
  const { token, line } = newToken({ name: "ada", role: "admin", expires: "2999-01-01" });
  const kept = newToken({ name: "bob", role: "admin", rate: "8/1h" });
  writeFileSync(tokensFile, `${kept.line}\n${line}`);
  await using served = await withRun({ auth: { tokensFile } });
  const cookie = (await served.post("/session", { token })).headers.get("set-cookie") ?? "";
  const headers = as === "token" ? { authorization: `Bearer ${token}` } : { cookie };
  const bob = { authorization: `Bearer ${kept.token}` };
  const others = await openAll(served.server.url, bob);
  const { ends } = await openAll(served.server.url, headers);
  writeFileSync(tokensFile, `${kept.line}\n${CHANGES[how]?.(line)}`);
  expect(await ends).toEqual(REVOKED);
  // The requests of another token stay open, and their checks do not count against its rate.
  expect((await served.get("/me", bob)).status).toBe(200);
  await served.server.close();
  expect(await others.ends).toEqual([...CLOSED, 200]);
});

test.concurrent("closing a mounted server ends its requests and refuses new ones", async () => {
  await using served = await withRun(MOUNTED);
  const application = createServer(mount(served)).listen(0, "127.0.0.1");
  await once(application, "listening");
  const { ends } = await openAll(urlOf(application));
  await served.server.close();
  expect(await ends).toEqual([...CLOSED, 200]);
  expect((await fetch(`${urlOf(application)}api/v1/runs`)).status).toBe(503);
  await once(application.close(), "close");
});

test.concurrent("Fastify closes while streams and waits are open", async () => {
  await using served = await withRun(MOUNTED);
  const app = fastify();
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", (_request, _payload, done) => done(null));
  app.all("/*", async (request, reply) => {
    reply.hijack();
    await served.server.handler(request.raw, reply.raw);
  });
  const { ends } = await openAll(`${await app.listen({ port: 0, host: "127.0.0.1" })}/`);
  await app.close();
  expect(await ends).toEqual([...CLOSED, "cut"]);
});

test.concurrent("an HTTP server closes while its very first request waits", async () => {
  await using served = await withRun(MOUNTED);
  const application = createServer(mount(served)).listen(0, "127.0.0.1");
  await once(application, "listening");
  const answer = fetch(`${urlOf(application)}api/v1/runs/w/result?wait=5s`);
  await once(application, "request");
  const closed = once(application.close(), "close");
  expect((await answer).status).toBe(503);
  await closed;
});

test.concurrent("an HTTP server that is handed its connections does not count as closed", async () => {
  await using served = await withRun(MOUNTED);
  const application = createServer(mount(served));
  const front = createTcpServer((socket) =>
    application.emit("connection", Object.assign(socket, { server: application })),
  );
  await once(front.listen(0, "127.0.0.1"), "listening");
  const answer = await fetch(`${urlOf(front)}api/v1/runs/w/result?wait=1500ms`);
  expect([answer.status, answer.headers.get("connection")]).toEqual([202, "keep-alive"]);
  front.close();
});

test("closing the runtime under open streams prints nothing", async () => {
  const print = vi.spyOn(console, "error");
  await using served = await withRun();
  const { ends } = await openAll(served.server.url);
  await served.runtime.close();
  expect(await ends).toEqual([...CLOSED, 200]);
  expect(print).not.toHaveBeenCalled();
  print.mockRestore();
});

test("authenticate is asked again about a stream after 15 s, and ends it by returning null", async () => {
  const authenticate = vi.fn().mockReturnValueOnce({ name: "ada", role: "read" });
  await using served = await withRun({ listen: false, auth: { authenticate } });
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "Date"] });
  try {
    const response = await served.server.fetch(new Request("http://localhost/api/v1/changes"));
    const end = response.text().catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(14_000);
    expect(authenticate).toHaveBeenCalledTimes(1);
    await vi.advanceTimersByTimeAsync(1000);
    expect(await end).toMatchObject({ code: "ERR_NOT_SIGNED_IN" });
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});

test("a stream over the limit gets 429 until another has ended; HEAD opens none", async () => {
  await using served = await withRun({ listen: false, auth: { anonymous: "read" } });
  const open = (method = "GET"): Promise<Response> =>
    served.server.fetch(new Request("http://localhost/api/v1/changes", { method }));
  expect((await open("HEAD")).status).toBe(200);
  const all: Response[] = [];
  while (all.length < STREAMS_MAX) all.push(await open());
  expect(all.every(({ ok }) => ok)).toBe(true);
  const refused = await open();
  expect([refused.status, refused.headers.get("retry-after")]).toEqual([429, "1"]);
  expect(await refused.text()).toContain("at most 10000 open streams");
  await all.pop()?.body?.cancel();
  all.push(await open());
  expect(all.at(-1)?.status).toBe(200);
  for (const { body } of all) await body?.cancel();
});
