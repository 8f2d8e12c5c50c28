/**
 * Goal: a client moves on from a failing address, and its errors say what to do. Method: scripted
 * responses, on virtual time.
 */
import * as client from "raftwork/client";
import { connect, NotSignedInError, RoleTooLowError } from "raftwork/client";
import { expect, test } from "vitest";
import { type ConnectOptions, HttpClient } from "../../src/client/connect.ts";
import { Sender } from "../../src/client/sender.ts";
import { secureIds } from "../../src/util/bytes/ids.ts";
import { openServed } from "../server/support/served.ts";
import { errorOf } from "../support/promises.ts";
import { VirtualScheduler } from "../support/virtual-scheduler.ts";

type Answer = (url: URL, init: RequestInit) => Promise<Response>;

const network =
  (code: string, syscall?: string): Answer =>
  () =>
    Promise.reject(
      new TypeError("fetch failed", { cause: Object.assign(new Error(code), { code, syscall }) }),
    );
const plain =
  (status: number, headers = {}): Answer =>
  async () =>
    new Response(null, { status, headers });
const problem =
  (status: number, name: string, code: string, headers = {}): Answer =>
  async () => {
    const failure = { name, message: "", fields: { json: { code, retryable: true } } };
    const isRoute = status === 404 && code === "ERR_REQUEST_REFUSED";
    const detail = isRoute ? "Expected a path of the API, found POST /api/v1/new" : code;
    const body = JSON.stringify({ status, code, detail, failure });
    return new Response(body, {
      status,
      headers: { "content-type": "application/problem+json", ...headers },
    });
  };
const DONE = plain(204);
const REFUSED = network("ECONNREFUSED");
const RESET = network("ECONNRESET");
const onDeno =
  (text: string): Answer =>
  (url) => {
    const cause = new Error(`error sending request for url (${url.href}): client error ${text}`);
    return Promise.reject(new TypeError("fetch failed", { cause }));
  };
const FROZEN: Answer = () => new Promise(() => {});
const NO_QUORUM = problem(503, "NoQuorumError", "ERR_NO_QUORUM", { "retry-after": "1" });
const OLDER = problem(404, "RequestRefusedError", "ERR_REQUEST_REFUSED");

/** Returns a client of the hosts a, b and so on, and the hosts and times of its requests. */
function scripted(answers: readonly Answer[], options: Partial<ConnectOptions> = {}) {
  const scheduler = new VirtualScheduler();
  const urls = answers.map((_, at) => `http://${"abc"[at]}.test`);
  const requests: string[] = [];
  const fetch: Answer = (url, init) => {
    requests.push(`${url.hostname[0]} ${Math.round(scheduler.now())}`);
    return (answers[urls.indexOf(url.origin)] ?? FROZEN)(url, init);
  };
  const remote = new HttpClient(
    { urls, fetch, ...options },
    { scheduler, ids: secureIds, pollMs: 10_000 },
  );
  async function settled<T>(call: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([call]).then(() => (isDone = true));
    await new Promise(setImmediate);
    await scheduler.run({ until: () => isDone });
    return call;
  }
  return { run: remote.getRun("r"), remote, requests, settled, scheduler };
}

test.each([
  { name: "refuses connections", answer: REFUSED, at: 0 },
  { name: "resets connections", answer: RESET, at: 0 },
  { name: "is a proxy without a node", answer: plain(502), at: 0 },
  { name: "is a proxy that stops waiting for the request", answer: plain(408), at: 0 },
  { name: "has no quorum", answer: NO_QUORUM, at: 0 },
  { name: "is overloaded", answer: problem(429, "OverloadedError", "ERR_OVERLOADED"), at: 0 },
  { name: "runs an older version", answer: OLDER, at: 0 },
  { name: "does not respond", answer: FROZEN, at: 3333 },
])("an address that $name is left for the next, also by later calls", async ({ answer, at }) => {
  const { run, requests, settled } = scripted([answer, DONE]);
  await settled(run.cancel());
  await settled(run.cancel());
  expect(requests).toEqual(["a 0", `b ${at}`, `b ${at}`]);
});

test.each([
  {
    answers: [REFUSED, network("ENOTFOUND")],
    error: "PeerUnreachableError",
    text: "http://a.test (connection refused) or http://b.test (no such host)",
  },
  {
    answers: [network("DEPTH_ZERO_SELF_SIGNED_CERT")],
    error: "PeerUnreachableError",
    text: "SELF_SIGNED",
  },
  {
    answers: [onDeno("(Connect): tcp connect error: Connection refused (os error 111)")],
    error: "PeerUnreachableError",
    text: "http://a.test (tcp connect error: Connection refused",
  },
  {
    answers: [onDeno("(SendRequest): connection closed before message completed")],
    error: "OutcomeUnknownError",
    text: "may have taken effect",
  },
  { answers: [NO_QUORUM, REFUSED], error: "NoQuorumError", text: "ERR_NO_QUORUM" },
  { answers: [RESET, NO_QUORUM], error: "OutcomeUnknownError", text: "POST /runs/r/cancel" },
  {
    answers: [network("ETIMEDOUT", "read")],
    error: "OutcomeUnknownError",
    text: "may have taken effect",
  },
  { answers: [FROZEN], error: "OutcomeUnknownError", text: "may have taken effect" },
  { answers: [plain(500)], error: "OutcomeUnknownError", text: "may have taken effect" },
  {
    answers: [problem(503, "Gateway", "no_upstream")],
    error: "OutcomeUnknownError",
    text: "may have",
  },
  { answers: [RESET, plain(404)], error: "OutcomeUnknownError", text: "may have taken effect" },
  { answers: [plain(504)], error: "OutcomeUnknownError", text: "may have taken effect" },
  {
    answers: [problem(503, "RuntimeClosedError", "ERR_RUNTIME_CLOSED")],
    error: "OutcomeUnknownError",
    text: "may have",
  },
  {
    answers: [RESET, problem(401, "NotSignedInError", "ERR_NOT_SIGNED_IN")],
    error: "OutcomeUnknownError",
    text: "may have",
  },
] as const)("a change is retried for callTimeout, then fails with $error: $text", async (row) => {
  const { run, settled, scheduler } = scripted(row.answers);
  const error = await errorOf(settled(run.cancel()));
  expect(error).toBeInstanceOf(Reflect.get(client, row.error));
  expect(error.message).toContain(row.text);
  expect(scheduler.now()).toBeGreaterThanOrEqual(9000);
  expect(scheduler.now()).toBeLessThanOrEqual(10_000);
});

test.each([
  { answer: OLDER, text: "an older one at http://a.test: upgrade it, or remove it from urls" },
  {
    answer: plain(200, { "content-type": "text/html" }),
    text: "is not a Raftwork node: status 200, text/html",
  },
  { answer: plain(413), text: "a proxy at http://a.test limits the size of requests (status 413)" },
  {
    answer: plain(308, { location: "https://a.test/api/v1/runs" }),
    text: "redirects to https://a.test (status 308): use that address in urls",
  },
])("a response that no retry can change fails at once: $text", async ({ answer, text }) => {
  const { run, requests, settled } = scripted([answer]);
  await expect(settled(run.cancel())).rejects.toThrow(text);
  expect(requests).toHaveLength(1);
});

/**
 * Returns a sender whose process is frozen during its first requests, for `freezes` ms each. A
 * later request gets a response.
 */
function freezing(freezes: readonly number[]) {
  const scheduler = new VirtualScheduler();
  const virtualNow = scheduler.now.bind(scheduler);
  let frozenMs = 0;
  scheduler.now = () => virtualNow() + frozenMs;
  const ids: (string | null)[] = [];
  const fetch: Answer = async (url, init) => {
    const freezeMs = freezes[ids.length];
    ids.push(url.searchParams.get("requestId"));
    if (freezeMs === undefined) return DONE(url, init);
    frozenMs += freezeMs;
    return FROZEN(url, init);
  };
  const urls = [new URL("http://a.test")];
  const sender = new Sender({ urls, fetch, scheduler, token: () => undefined });
  return { sender, scheduler, ids };
}

test.each([
  { what: "read", freezes: [3_600_000], type: "reply", tries: 2 },
  { what: "command's read", freezes: [120_000], type: "reply", tries: 2 },
  { what: "change", freezes: [60_000], type: "reply", tries: 2 },
  { what: "change", freezes: [500], type: "unknown", tries: 1 },
  { what: "change", freezes: [60_000, 60_000], type: "unknown", tries: 2 },
  // Nodes have forgotten the request id by then.
  { what: "change", freezes: [300_000], type: "unknown", tries: 1 },
])("a $what that is frozen for $freezes ms is sent $tries times", async (row) => {
  const { sender, scheduler, ids } = freezing(row.freezes);
  const attemptMs = row.what === "command's read" ? 60_000 : undefined;
  const request = { path: "", requestId: "id", isChange: row.what === "change", attemptMs };
  const sent = sender.send({ ...request, method: "POST", timeoutMs: 10_000 });
  await scheduler.run();
  expect((await sent).type).toBe(row.type);
  expect(ids).toEqual(Array.from({ length: row.tries }, () => "id"));
});

test("retry-after sets the pause, and one beyond callTimeout ends the call", async () => {
  const limited = (seconds: string): Answer =>
    problem(429, "RateLimitedError", "ERR_RATE_LIMITED", { "retry-after": seconds });
  const { run, requests, settled } = scripted([limited("4")]);
  await expect(settled(run.cancel())).rejects.toBeInstanceOf(client.RateLimitedError);
  expect(requests).toEqual(["a 0", "a 4000", "a 8000"]);
});

test("a start whose outcome is unknown names the workflow id that was generated", async () => {
  let workflowId = "";
  const { remote, settled } = scripted([
    (url, init) => {
      // The node takes the request id for the workflow id of a start that has none.
      workflowId = url.searchParams.get("requestId");
      return RESET(url, init);
    },
  ]);
  const { message } = await errorOf(settled(remote.startWorkflow("any")));
  expect(message).toContain(`start of "${workflowId}"`);
});

test("a long wait is a chain of requests for one run, and outlasts any number of broken ones", async () => {
  const queries: string[] = [];
  const { run, settled, scheduler } = scripted([
    async (url, init) => {
      const wait = url.searchParams.get("wait") ?? "";
      queries.push(`${url.searchParams.get("run")} ${wait}`);
      await new Promise<void>((resolve) =>
        scheduler.setTimeout(resolve, Number.parseInt(wait, 10) * 0.9),
      );
      if (queries.length % 2 === 0) return RESET(url, init);
      return Response.json({
        runNumber: 4,
        status: queries.length < 7 ? "running" : "completed",
        value: { json: 1 },
      });
    },
  ]);
  expect(await settled(run.waitForCompletion())).toBe(1);
  expect(queries).toEqual([
    "null 10000ms",
    ...Array.from({ length: 3 }, () => ["4 10000ms", "4 0ms"]).flat(),
  ]);
});

test("an abort and a close end a request in flight, and a closed client sends nothing", async () => {
  const signals: (AbortSignal | null | undefined)[] = [];
  const { run, remote } = scripted([
    (url, init) => {
      signals.push(init.signal);
      return FROZEN(url, init);
    },
  ]);
  const caller = new AbortController();
  const aborted = errorOf(run.waitForCompletion({ abortSignal: caller.signal }));
  const closed = errorOf(run.waitForCompletion());
  await expect.poll(() => signals).toHaveLength(2);
  caller.abort(new Error("enough"));
  await remote.close();
  expect([(await aborted).message, (await closed).code]).toEqual(["enough", "ERR_RUNTIME_CLOSED"]);
  await expect(run.cancel()).rejects.toBeInstanceOf(client.RuntimeClosedError);
  expect(signals.map((one) => one?.aborted)).toEqual([true, true]);
});

test("a token function is asked for each request, and a wrong token or role says what is needed", async () => {
  const authenticate = ({ headers }: Request) =>
    headers.get("authorization") === "Bearer reader"
      ? ({ name: "reader", role: "read" } as const)
      : null;
  await using served = await openServed([], { auth: { authenticate } });
  let token = "wrong";
  await using remote = connect({
    urls: served.server.url,
    token: async () => token,
    callTimeout: "2m",
  });
  const wrong = await errorOf(remote.countRuns());
  expect(wrong).toBeInstanceOf(NotSignedInError);
  expect(wrong.message).toContain("an unknown token; pass one from `raftwork token create`");
  token = "reader\n";
  expect(await remote.countRuns()).toBe(0);
  const low = await errorOf(remote.getRun("r").cancel());
  expect([low instanceof RoleTooLowError, low]).toMatchObject([true, { neededRole: "operate" }]);
});

test.each([
  { options: undefined, text: "connect.urls to be one or more URLs" },
  { options: { urls: [] }, text: "connect.urls to be one or more URLs" },
  { options: { url: "http://a.test" }, text: 'connect has no option "url"' },
  { options: { urls: ["localhost:7480"] }, text: 'URLs such as "https://flows.example.com"' },
  { options: { urls: "http://me:secret@a.test" }, text: "without credentials, query and fragment" },
  { options: { urls: "http://a.test", token: "secret words" }, text: "a string of 12 characters" },
  { options: { urls: "http://a.test", callTimeout: "6m" }, text: "at most 300000 ms" },
  { options: { urls: "http://a.test", fetch: {} }, text: "connect.fetch to be a function" },
])("connect refuses $options", async ({ options, text }) => {
  const error = await errorOf((async () => connect(options as never))());
  expect([error.code, error.message]).toEqual([
    "ERR_INVALID_ARGUMENT",
    expect.stringContaining(text),
  ]);
  expect(error.message).not.toContain("secret");
});

test("a user's fetch gets no body for a request that has none", async () => {
  await using served = await openServed();
  const bodies: unknown[] = [];
  await using caller = connect({
    urls: served.server.url,
    fetch: (url, init) => {
      bodies.push(init.body);
      return fetch(url, init);
    },
  });
  await caller.countRuns();
  expect(bodies).toEqual([undefined]);
});
