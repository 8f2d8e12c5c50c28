/**
 * Goal: calls that share a request behave as they do alone. Method: a real node, and a client whose
 * `fetch` is watched or disturbed.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "raftwork/client";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { newToken } from "../../src/server/access/tokens.ts";
import { temporaryDirectory } from "../support/processes/directories.ts";
import { reservePort } from "../support/processes/ports.ts";
import { errorOf } from "../support/promises.ts";
import { inSpan, pathsOf, registerSdk } from "../support/spans.ts";
import { EVENTUALLY } from "../support/waiting.ts";
import { double, ending, type Fetch, list, numbers, openNode, warmClient } from "./sharing.ts";

const isShared = ({ pathname }: URL): boolean => pathname.endsWith("/calls");
const outcomeOf = (call: Promise<unknown>) => call.catch(({ code }) => code);

function watching(see: (url: URL, init: RequestInit) => unknown): Fetch {
  return (url, init) => {
    see(url, init);
    return fetch(url, init);
  };
}

async function openWithTokens(...tokens: Parameters<typeof newToken>[0][]) {
  const made = tokens.map((one) => newToken(one));
  const tokensFile = join(temporaryDirectory(), "tokens.yaml");
  writeFileSync(tokensFile, made.map(({ line }) => line).join("\n"));
  const node = await openNode({ auth: { tokensFile } });
  return { node, tokensFile, tokens: made.map(({ token }) => token) };
}

/**
 * Returns a client that has learnt of sharing with another token, and then takes one with a rate.
 */
async function sharingWithRate(rate: string) {
  const { node, tokens } = await openWithTokens(
    { name: "ci", role: "operate", rate },
    { name: "free", role: "operate" },
  );
  let token = tokens[1];
  const { client, paths } = await warmClient(node.url, { token: () => token });
  token = tokens[0];
  return { node, tokens, client, paths };
}

describe("calls that are made together", () => {
  test("share a request, and each gets its own result or error", async () => {
    const node = await openNode();
    const { client, paths } = await warmClient(node.url);
    await node.runtime.startWorkflow(list, undefined, { workflowId: "eu/ü ..?" });
    const run = client.getRun("eu/ü ..?");
    const value = { at: new Date(5), big: 7n, text: "a\nb\u2028 😀", long: 2 ** 60 };
    const outcomes = await Promise.all(
      [
        client.startWorkflow(double, 1).then(({ started }) => started),
        client.startWorkflow("unknown"),
        run.signal("add", 1),
        client.getRun("missing").signal("add", 1),
        run.update("half", 4),
        run.update("half", 3),
        run.query("echo", value),
      ].map(outcomeOf),
    );
    expect(outcomes).toEqual([
      true,
      "ERR_WORKFLOW_NOT_REGISTERED",
      undefined,
      "ERR_WORKFLOW_NOT_FOUND",
      2,
      "ERR_UPDATE_FAILED",
      value,
    ]);
    // On a slow machine, an update's result takes a second request.
    expect(paths.filter((path) => !path.includes("/updates/half/"))[0]).toBe("/calls");
  });

  test("each have an audit line and a metric of their own route", async () => {
    const node = await openNode();
    const { client, paths } = await warmClient(node.url);
    await Promise.all(
      numbers(3).map((n) => client.startWorkflow(double, n, { workflowId: `d${n}` })),
    );
    await Promise.all(numbers(2).map((n) => outcomeOf(client.getRun(`x${n}`).signal("add"))));
    expect(paths).toEqual(["/calls", "/calls"]);
    const audit = node.audit();
    expect(
      audit.map(({ call, workflowId, outcome }) => [call, workflowId, outcome].join(" ")),
    ).toEqual([
      ...numbers(3).map((n) => `POST /runs d${n} 201`),
      ...numbers(2).map((n) => `POST /runs/{id}/signals/{name} x${n} ERR_WORKFLOW_NOT_FOUND`),
    ]);
    expect(new Set(audit.map(({ requestId }) => requestId)).size).toBe(5);
    expect(audit[0]).toMatchObject({ who: "this machine", address: "127.0.0.1" });
    const metrics = await (await fetch(`${node.url}metrics`)).text();
    expect(metrics).toMatch(/route="POST \/runs",code="201"[^}]*} 3\n/);
    expect(metrics).toMatch(/route="POST \/runs\/{id}\/signals\/{name}",code="404"[^}]*} 2\n/);
  });

  test("each stay in the trace of their caller", async () => {
    const spans = registerSdk();
    const node = await openNode();
    const { client, paths } = await warmClient(node.url);
    await Promise.all([
      inSpan("first", () => client.runWorkflow(double, 1)),
      inSpan("second", () => client.runWorkflow(double, 2)),
      client.runWorkflow(double, 3),
    ]);
    expect(paths[0]).toBe("/calls");
    expect(pathsOf(spans()).filter((path) => path.endsWith("step double"))).toEqual([
      "first > start double > step double",
      "second > start double > step double",
      "start double > step double",
    ]);
  });

  test("each get a span if the application's instrumentation gives the request one", async () => {
    const spans = registerSdk();
    const node = await openNode({ sharedRequests: true, auth: { anonymous: "operate" } });
    const { client } = await warmClient(node.url, {
      fetch: (url, init) => inSpan("request", () => node.server.fetch(new Request(url, init))),
    });
    await Promise.all([
      inSpan("first", () => client.startWorkflow(double, 1)),
      inSpan("second", () => outcomeOf(client.getRun("missing").signal("add"))),
    ]);
    expect(pathsOf(spans())).toEqual(
      expect.arrayContaining([
        "first > POST /api/v1/runs > start double",
        "second > POST /api/v1/runs/{id}/signals/{name}",
      ]),
    );
  });

  test("each need the role of their own route", async () => {
    const { node, tokens } = await openWithTokens({ name: "viewer", role: "read" });
    await node.runtime.startWorkflow(list, undefined, { workflowId: "l" });
    const { client, paths } = await warmClient(node.url, { token: tokens[0] });
    const run = client.getRun("l");
    const calls = [run.query("echo", 1), run.signal("add", 1), client.startWorkflow(double, 1)];
    expect(await Promise.all(calls.map(outcomeOf))).toEqual([
      1,
      "ERR_ROLE_TOO_LOW",
      "ERR_ROLE_TOO_LOW",
    ]);
    expect(paths).toEqual(["/calls"]);
    expect(node.audit()).toMatchObject(
      numbers(2).map(() => ({ who: "viewer", outcome: "ERR_ROLE_TOO_LOW" })),
    );
    expect(await node.runtime.countRuns()).toBe(1);
  });

  test("each count towards the rate, and only those beyond it are refused", async () => {
    const { node, client, paths } = await sharingWithRate("3/1h");
    const start = (n: number) => outcomeOf(client.startWorkflow(double, n).then(() => "started"));
    expect(await Promise.all(numbers(5).map(start))).toEqual([
      ...Array(3).fill("started"),
      ...Array(2).fill("ERR_RATE_LIMITED"),
    ]);
    // The answers have said when the window ends, so no call is tried again.
    expect(paths).toEqual(["/calls"]);
    expect(await Promise.all(numbers(2).map(start))).toEqual(Array(2).fill("ERR_RATE_LIMITED"));
    expect(await node.runtime.countRuns()).toBe(3);
  });

  test("share only with those that have the same token", async () => {
    const { node, tokens } = await openWithTokens(
      { name: "a", role: "operate" },
      { name: "b", role: "operate" },
    );
    let turn = -1;
    const { client, paths } = await warmClient(node.url, { token: () => tokens[(turn += 1) % 2] });
    await Promise.all(
      numbers(4).map((n) => client.startWorkflow(double, n, { workflowId: `${n}` })),
    );
    expect(paths).toEqual(["/calls", "/calls"]);
    const callers = node.audit().map(({ workflowId, who }) => [workflowId, who].join(""));
    expect(callers.toSorted()).toEqual(["0b", "1a", "2b", "3a"]);
  });

  test("see no values that are hidden from their caller", async () => {
    const node = await openNode({ auth: { anonymous: "operate" }, values: "hidden" });
    await node.runtime.startWorkflow(list, undefined, { workflowId: "l" });
    const texts: string[] = [];
    const { client, paths } = await warmClient(node.url, {
      fetch: async (url, init) => {
        const response = await fetch(url, init);
        texts.push(await response.clone().text());
        return response;
      },
    });
    const run = client.getRun("l");
    const calls = [run.query("echo", "secret"), run.update("half", 4711)];
    expect(await Promise.all(calls.map(outcomeOf))).toEqual([
      "ERR_REQUEST_REFUSED",
      "ERR_UPDATE_FAILED",
    ]);
    expect(paths[0]).toBe("/calls");
    expect(texts.join()).not.toMatch(/secret|is odd/);
  });

  test("are split into requests of at most 64 calls and 64 KiB, and a larger call goes alone", async () => {
    const node = await openNode();
    const bodies: string[] = [];
    const { client, paths } = await warmClient(node.url, {
      concurrency: 500,
      fetch: watching((url, init) => isShared(url) && bodies.push(init.body as string)),
    });
    await node.runtime.startWorkflow(list, undefined, { workflowId: "l" });
    const texts = [
      ...Array(200).fill("a"),
      ...Array(20).fill("語".repeat(3000)),
      "語".repeat(30_000),
    ];
    expect(await Promise.all(texts.map((text) => client.getRun("l").query("echo", text)))).toEqual(
      texts,
    );
    expect(Math.max(...bodies.map((body) => JSON.parse(body).calls.length))).toBe(64);
    expect(Math.max(...bodies.map((body) => Buffer.byteLength(body)))).toBeLessThanOrEqual(65_536);
    expect(paths).toContain("/runs/l/queries/echo");
  });

  test("are sent while the application's tests fake the timers", async () => {
    const node = await openNode({ sharedRequests: true, auth: { anonymous: "operate" } });
    // The fetch of Node.js itself waits for the global `setImmediate`.
    const mounted: Fetch = (url, init) => node.server.fetch(new Request(url, init));
    const { client, paths } = await warmClient(node.url, { fetch: mounted });
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const starts = await Promise.all(numbers(2).map((n) => client.startWorkflow(double, n)));
    expect([starts.length, paths]).toEqual([2, ["/calls"]]);
  });

  test("are sent with the default fetch while every timer but setImmediate is faked", async () => {
    const { client, paths } = await warmClient((await openNode()).url);
    vi.useFakeTimers({ toNotFake: ["setImmediate", "nextTick", "queueMicrotask"] });
    onTestFinished(() => void vi.useRealTimers());
    const starts = await Promise.all(numbers(2).map((n) => client.startWorkflow(double, n)));
    expect([starts.length, paths]).toEqual([2, ["/calls"]]);
  });
});

describe("a call keeps a request of its own", () => {
  test("if no other call is made with it", async () => {
    const { client, paths } = await warmClient((await openNode()).url);
    const run = await client.startWorkflow(double, 2, { workflowId: "d" });
    expect(await run.waitForCompletion()).toBe(4);
    expect(paths).toEqual(["/runs", "/runs/d/result"]);
  });

  test("until a node has announced the route", async () => {
    const node = await openNode();
    const paths: string[] = [];
    const watched = watching((url) => paths.push(url.pathname));
    await using client = connect({ urls: node.url, fetch: watched });
    await Promise.all(numbers(2).map((n) => client.startWorkflow(double, n)));
    expect(paths).toEqual(["/api/v1/runs", "/api/v1/runs"]);
  });

  test.each([undefined, true])(
    "behind the application's middleware, unless sharedRequests is true: %s",
    async (sharedRequests) => {
      const node = await openNode({ sharedRequests, auth: { anonymous: "operate" } });
      const mounted: Fetch = (url, init) => node.server.fetch(new Request(url, init));
      const { client, paths } = await warmClient(node.url, { fetch: mounted });
      await Promise.all(numbers(2).map((n) => client.startWorkflow(double, n)));
      expect(paths).toEqual(sharedRequests ? ["/calls"] : ["/runs", "/runs"]);
      const { status } = await mounted(new URL("api/v1/calls", node.url), { method: "POST" });
      expect(status).toBe(sharedRequests ? 400 : 404);
    },
  );

  const authenticate = () => ({ name: "app", role: "operate" }) as const;
  const auth = { anonymous: "operate" } as const;
  test.each([
    { options: { sharedRequests: false }, isServed: false },
    { options: { auth: { authenticate } }, isServed: false },
    { options: { auth, tls: "terminatedElsewhere" as const }, isServed: false },
    {
      options: { auth, tls: "terminatedElsewhere" as const, sharedRequests: true },
      isServed: true,
    },
    { options: { auth: { authenticate }, sharedRequests: true }, isServed: true },
  ])("unless the server takes shared ones: $options", async ({ options, isServed }) => {
    const node = await openNode(options);
    const { client, paths } = await warmClient(node.url);
    await Promise.all(numbers(2).map((n) => client.startWorkflow(double, n)));
    expect(paths).toEqual(isServed ? ["/calls"] : ["/runs", "/runs"]);
    expect((await node.post("/calls", {})).status).toBe(isServed ? 400 : 404);
  });

  test("if the server has a public URL", async () => {
    const port = await reservePort();
    await openNode({ auth, port, publicUrl: "https://flows.test/" });
    const { client, paths } = await warmClient(`http://127.0.0.1:${port}/`);
    await Promise.all(numbers(2).map((n) => client.startWorkflow(double, n)));
    expect(paths).toEqual(["/runs", "/runs"]);
  });
});

describe("a slow call", () => {
  test("delays no other, and continues alone once another has been answered", async () => {
    const node = await openNode();
    const { client, paths } = await warmClient(node.url);
    const slow = await node.runtime.startWorkflow(list, undefined, { workflowId: "slow" });
    await node.runtime.runWorkflow(double, 2, { workflowId: "quick" });
    const [late, early] = ["slow", "quick"].map((id) => client.getRun(id).waitForCompletion());
    expect(await early).toBe(4);
    await expect.poll(() => paths, EVENTUALLY).toEqual(["/calls", "/runs/slow/result"]);
    await slow.signal("add", null);
    expect(await late).toEqual([]);
    expect(node.lines.filter(({ level }) => level === "error")).toEqual([]);
  });

  test("counts once towards the rate and in the metrics if it is a wait, although it is sent twice", async () => {
    const { node, tokens, client, paths } = await sharingWithRate("4/1h");
    const slow = await node.runtime.startWorkflow(list, undefined, { workflowId: "slow" });
    await node.runtime.runWorkflow(double, 2, { workflowId: "quick" });
    const waits = ["slow", "slow", "quick"].map((id) => client.getRun(id).waitForCompletion());
    await expect.poll(() => paths.length, EVENTUALLY).toBeGreaterThanOrEqual(3);
    await slow.signal("add", null);
    expect(await Promise.all(waits)).toEqual([[], [], 4]);
    const headers = { authorization: `Bearer ${tokens[0]}` };
    const metrics = await (await fetch(`${node.url}metrics`, { headers })).text();
    expect(metrics.match(/_count{route="GET \/runs\/{id}\/result".*/g)).toEqual([
      expect.stringMatching(/code="200".* 3$/),
    ]);
  });

  test("counts towards the rate if it is a change, which takes effect even if it is not repeated", async () => {
    const { node, tokens } = await openWithTokens({ name: "ci", role: "operate", rate: "2/1h" });
    const old = await node.runtime.startWorkflow(ending, undefined, { workflowId: "e" });
    await old.cancel();
    const bodies = [
      { workflow: "ending", workflowId: "e", ifClosed: "startNew" },
      { workflow: "double", input: 1 },
    ];
    const calls = bodies.map((body) => ({ method: "POST", path: "/runs", body }));
    const headers = { authorization: `Bearer ${tokens[0]}`, "content-type": "application/json" };
    const post = (path: string, body: object) =>
      fetch(`${node.url}api/v1${path}`, { method: "POST", headers, body: JSON.stringify(body) });
    expect(await (await post("/calls", { calls })).text()).toContain('{"index":0,"status":null}');
    expect((await post("/runs", bodies[1])).status).toBe(429);
  });

  test("is not shared by a caller with a rate, so that it counts once", async () => {
    const { node, tokens } = await openWithTokens({ name: "ci", role: "operate", rate: "3/1h" });
    const { client, paths } = await warmClient(node.url, { token: tokens[0] });
    await Promise.all(numbers(2).map((n) => client.startWorkflow(double, n)));
    await expect(client.countRuns()).rejects.toMatchObject({ code: "ERR_RATE_LIMITED" });
    await Promise.allSettled(numbers(2).map((n) => client.startWorkflow(double, n)));
    expect(paths.slice(0, 2)).toEqual(["/runs", "/runs"]);
    expect(paths).not.toContain("/calls");
  });

  test("takes effect once although it is sent twice", async () => {
    const node = await openNode();
    const { client, paths } = await warmClient(node.url);
    const old = await node.runtime.startWorkflow(ending, undefined, { workflowId: "e" });
    await old.cancel();
    const options = { workflowId: "e", ifClosed: "startNew", ifRunning: "fail" } as const;
    const next = client.startWorkflow(ending, undefined, options);
    await client.startWorkflow(double, 1);
    await expect.poll(() => paths, EVENTUALLY).toEqual(["/calls", "/runs"]);
    await old.signal("done");
    expect(await next).toMatchObject({ runNumber: 2, started: true });
    expect(await node.runtime.getRun("e").describe()).toMatchObject({ runNumber: 2 });
  });

  test("lets the call through for which it waits", async () => {
    const node = await openNode();
    const { client, paths } = await warmClient(node.url);
    for (const workflowId of ["a", "b"])
      await (await node.runtime.startWorkflow(ending, undefined, { workflowId })).cancel();
    const starts = ["a", "b"].map((workflowId) =>
      client.startWorkflow(ending, undefined, { workflowId, ifClosed: "startNew" }),
    );
    await expect.poll(() => paths).toEqual(["/calls"]);
    await Promise.all(["a", "b"].map((id) => client.getRun(id).signal("done")));
    expect(await Promise.all(starts)).toMatchObject([{ runNumber: 2 }, { runNumber: 2 }]);
  });

  test("keeps its own timeout and abort signal, and the last one to end closes the request", async () => {
    const node = await openNode();
    const signals: AbortSignal[] = [];
    const { client, paths } = await warmClient(node.url, {
      fetch: watching((url, init) => isShared(url) && signals.push(init.signal as AbortSignal)),
    });
    await node.runtime.startWorkflow(list, undefined, { workflowId: "l" });
    const controllers = [new AbortController(), new AbortController()];
    const waits = controllers.map(({ signal }) =>
      errorOf(client.getRun("l").waitForCompletion({ abortSignal: signal })),
    );
    await expect.poll(() => paths).toEqual(["/calls"]);
    for (const [at, controller] of controllers.entries()) {
      expect(signals[0].aborted).toBe(false);
      controller.abort(new Error(`enough ${at}`));
      expect((await waits[at]).message).toBe(`enough ${at}`);
    }
    expect(signals[0].aborted).toBe(true);
    const timed = ["10ms", "700ms"].map((timeout) =>
      outcomeOf(client.getRun("l").waitForCompletion({ timeout })),
    );
    expect(await Promise.all(timed)).toEqual(["ERR_WAIT_TIMEOUT", "ERR_WAIT_TIMEOUT"]);
    expect(node.lines.filter(({ level }) => level === "error")).toEqual([]);
  });

  test("ends when its token is revoked", async () => {
    const { node, tokens, tokensFile } = await openWithTokens({ name: "viewer", role: "read" });
    await node.runtime.startWorkflow(list, undefined, { workflowId: "l" });
    const { client, paths } = await warmClient(node.url, { token: tokens[0] });
    const waits = numbers(20).map(() => outcomeOf(client.getRun("l").waitForCompletion()));
    await expect.poll(() => paths).toEqual(["/calls"]);
    writeFileSync(tokensFile, "[]");
    expect(await Promise.all(waits)).toEqual(Array(20).fill("ERR_NOT_SIGNED_IN"));
  });
});

describe("when a shared request fails", () => {
  const broken = (): never => {
    throw new TypeError("fetch failed", {
      cause: Object.assign(new Error("reset"), { code: "ECONNRESET" }),
    });
  };
  /** Each gets the node's response, so the calls have been carried out. */
  const LOSSES: Record<string, (response: Response) => Promise<Response> | Response> = {
    "the connection breaks": broken,
    "a gateway answers 502": () => new Response("", { status: 502 }),
    "a proxy changes its type": async (response) => new Response(await response.text()),
    "it is cut off in a line": async (response) =>
      new Response((await response.text()).slice(0, -5), response),
  };

  test.each(Object.keys(LOSSES))("because %s, each call takes effect once", async (loss) => {
    const node = await openNode();
    const { client } = await warmClient(node.url, {
      fetch: async (url, init) => {
        const response = await fetch(url, init);
        return isShared(url) ? LOSSES[loss](response) : response;
      },
    });
    const run = await client.startWorkflow(list, undefined);
    await Promise.all([
      ...numbers(5).map((n) => run.signal("add", n)),
      client.startWorkflow(double, 1),
    ]);
    await run.signal("add", null);
    expect(await run.waitForCompletion()).toEqual(numbers(5));
    expect(await client.countRuns()).toBe(2);
  });

  test.each([
    { first: broken, code: "ERR_OUTCOME_UNKNOWN" },
    { first: () => new Response("", { status: 404 }), code: "ERR_REQUEST_REFUSED" },
  ])("and its calls are then turned away, they fail with $code", async ({ first, code }) => {
    const node = await openNode();
    const { client } = await warmClient(node.url, {
      callTimeout: "2s",
      fetch: async (url, init) => {
        if (init.method === "GET") return fetch(url, init);
        return isShared(url) ? first() : new Response("", { status: 403 });
      },
    });
    const starts = numbers(2).map((n) => outcomeOf(client.startWorkflow(double, n)));
    expect(await Promise.all(starts)).toEqual([code, code]);
  });

  test.each([403, 404, 405, 413, 501])(
    "with %d, no later call to a run overtakes its calls",
    async (status) => {
      const node = await openNode();
      const refusal = Promise.withResolvers<void>();
      const { client, paths } = await warmClient(node.url, {
        fetch: (url, init) =>
          isShared(url)
            ? refusal.promise.then(() => new Response("", { status }))
            : fetch(url, init),
      });
      await node.runtime.startWorkflow(list, undefined, { workflowId: "l" });
      const run = client.getRun("l");
      const calls = [run.signal("a"), run.signal("b"), run.signal("large", "x".repeat(70_000))];
      await expect.poll(() => paths).toEqual(["/calls"]);
      calls.push(run.signal("c"));
      await outcomeOf(client.getRun("other").signal("a"));
      refusal.resolve();
      await Promise.all(calls);
      const ofRun = paths.filter((path) => path.startsWith("/runs/l/"));
      expect(ofRun.map((path) => path.split("/").at(-1))).toEqual(["a", "b", "large", "c"]);
      await Promise.all([run.signal("d"), run.signal("e")]);
      expect(paths.filter((path) => path === "/calls")).toHaveLength(1);
    },
  );
});

test("signals to one run keep their order over several shared requests", async () => {
  const { client, paths } = await warmClient((await openNode()).url, { concurrency: 500 });
  const run = await client.startWorkflow(list, undefined);
  await Promise.all([...numbers(400), null].map((n) => run.signal("add", n)));
  expect(await run.waitForCompletion()).toEqual(numbers(400));
  expect(paths.filter((path) => path === "/calls")).toHaveLength(7);
});
