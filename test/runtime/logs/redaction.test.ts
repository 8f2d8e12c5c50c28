/**
 * Goal: the credentials and bodies that a client's error carries reach no log line or span, and its
 * credentials no stored failure.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { inspect } from "node:util";
import { pino } from "pino";
import {
  defineGraph,
  defineWorkflow,
  type Logger,
  matchesError,
  NonRetryableError,
  NoQuorumError,
  type WorkflowRun,
  WorkflowRuntime,
} from "raftwork";
import { TestCluster, TestRuntime } from "raftwork/testing";
import { describe, expect, test, vi } from "vitest";
import { errorOf, failureOf } from "../../../src/model/failures/failure.ts";
import { maskErrors } from "../../../src/model/failures/masking.ts";
import { redactError } from "../../../src/model/failures/redaction.ts";
import { serializeError } from "../../../src/runtime/options/logging.ts";
import { checkOptions } from "../../../src/runtime/options.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { registerSdk } from "../../support/spans.ts";

const [TOKEN, BODY, PASSWORD] = ["t0ken-of-the-shop", "body-of-the-order", "pa55word"];
const dump = (value: unknown): string =>
  inspect(value, { depth: null, showHidden: true, maxStringLength: null, maxArrayLength: null });

async function historyOf(run: WorkflowRun): Promise<unknown[]> {
  const events = [];
  for await (const event of run.history()) events.push(event);
  return events;
}

class HttpError extends Error {
  override name = "HttpError";
  code = "E_DECLINED";
  status = 402;
  requestId = "req_1";
  config = { headers: { "x-shop": TOKEN } };
  headers = { Authorization: `Bearer ${TOKEN}`, Cookie: [TOKEN], accept: "text/plain" };
  proxy = new Map([["Proxy-Authorization", TOKEN]]);
  response = { data: { reason: BODY } };
  responseBody = BODY;
  rawHeaders = ["Accept", "text/plain", "Authorization", TOKEN];
  pairs = [["cookie", TOKEN]];
  original = Object.assign(new Error("inner"), { headers: { "X-API-Key": TOKEN } });
}

const declined = (): Error =>
  new HttpError(`POST https://shop:${PASSWORD}@pay.test/charges failed`);
const retry = { maximumAttempts: 2, initialInterval: 1 };
const thrower = (make: () => unknown, options = {}) =>
  defineWorkflow({ name: "pay", version: 1 }, async (ctx) =>
    ctx.step("charge", () => Promise.reject(make()), { retry, ...options }),
  );

describe("a step that fails", () => {
  test.each([
    ["an error", declined],
    ["an error as a cause", () => new NonRetryableError("no", { cause: declined() })],
    ["several errors", () => new AggregateError([declined(), declined()], "all failed")],
    ["a plain object", () => ({ status: 402, headers: { cookie: TOKEN }, body: BODY })],
    ["a large plain object", () => ({ headers: { cookie: TOKEN }, body: BODY.repeat(9999) })],
    ["an object with a message", () => ({ message: "no", cookie: TOKEN, details: BODY })],
  ])("with %s leaks nothing, nor does its run or its parent", async (_, make) => {
    const spans = registerSdk();
    const lines: LogLine[] = [];
    const pay = thrower(make);
    const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) =>
      ctx.runChild(pay, undefined, { workflowId: "pay" }),
    );
    const logger = recordingLogger(lines);
    await using runtime = await TestRuntime.open({ workflows: [pay, order], logger });
    const error = await runtime.runWorkflow(order).catch((thrown: unknown) => thrown);

    expect(lines.filter(({ message }) => message === "a run failed")).toHaveLength(2);
    const shipped = dump([lines, spans().map(({ status, events }) => [status, events])]);
    for (const secret of [TOKEN, BODY, PASSWORD]) expect(shipped).not.toContain(secret);
    const stored = dump([error, await historyOf(runtime.getRun("pay"))]);
    for (const secret of [TOKEN, PASSWORD]) expect(stored).not.toContain(secret);
    expect(stored).toContain("[redacted]");
  });

  test("is logged with the class, message, stack and short fields of its error", async () => {
    const lines: LogLine[] = [];
    const pay = thrower(declined);
    await using runtime = await TestRuntime.open({
      workflows: [pay],
      logger: recordingLogger(lines),
    });
    await runtime.runWorkflow(pay).catch(() => {});
    const err = lines.find(({ message }) => message.endsWith("will be retried"))?.fields["err"];
    expect(err).toBeInstanceOf(HttpError);
    const last = lines.find(({ message }) => message.endsWith("not be retried"))?.fields["err"];
    expect(serializeError(last)).toMatchObject({ type: "HttpError", status: 402 });
    expect(JSON.parse(JSON.stringify(serializeError(err)))).toEqual({
      type: "HttpError",
      name: "HttpError",
      message: "POST https://shop:[redacted]@pay.test/charges failed",
      stack: expect.stringContaining("redaction.test.ts"),
      code: "E_DECLINED",
      status: 402,
      requestId: "req_1",
      original: { type: "Error", message: "inner", stack: expect.any(String) },
    });
  });

  const reason = { code: "expired", message: "too old", token: TOKEN, card: { name: BODY } };
  const exchange = { response: { data: BODY }, request: { variables: { card: BODY } } };
  test.each([
    ["a response with an error", { error: reason, message: { subject: BODY } }],
    ["a response with a list of errors", { errors: [reason], data: [BODY] }],
    ["a response with a list of texts", { errors: ["expired", "too old"] }],
    ["a response with an error for each field", { errors: { card: reason, token: TOKEN } }],
    ["a response with texts for each field", { errors: { card: ["expired", "too old"] } }],
    ["a response with several messages", { message: ["expired", "too old"] }],
    ["a list of errors", [reason]],
    ["an error of graphql-request", new Error(`expired, too old: ${JSON.stringify(exchange)}`)],
  ])("with %s is logged with the reason, and without the data", async (_, thrown) => {
    const lines: LogLine[] = [];
    const pay = thrower(() => thrown);
    const logger = recordingLogger(lines);
    await using runtime = await TestRuntime.open({ workflows: [pay], logger });
    await runtime.runWorkflow(pay).catch(() => {});

    const errors = lines.map(({ fields }) => fields["err"]).filter((err) => err !== undefined);
    expect(errors).toHaveLength(3);
    for (const err of errors)
      expect(JSON.stringify(serializeError(err))).toMatch(/expired.*too old/);
    for (const secret of [TOKEN, BODY]) expect(dump(lines)).not.toContain(secret);
  });

  test("keeps its other fields for the workflow, and all of them for shouldRetry", async () => {
    const lines: LogLine[] = [];
    const thrown = declined();
    const seen: unknown[] = [];
    const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) =>
      ctx
        .step(
          "charge",
          () => {
            throw thrown;
          },
          { retry: { shouldRetry: (error) => seen.push(error) === 0 } },
        )
        .catch(({ cause }) => [cause.response, cause.headers]),
    );
    await using runtime = await TestRuntime.open({
      workflows: [pay],
      logger: recordingLogger(lines),
    });
    expect(await runtime.runWorkflow(pay)).toEqual([
      { data: { reason: BODY } },
      { Authorization: "[redacted]", Cookie: "[redacted]", accept: "text/plain" },
    ]);
    expect(seen[0]).toBe(thrown);
    expect(thrown).toEqual(declined());
  });

  test("keeps the data that only has the name of a header", async () => {
    const data = {
      missing: ["Cookie", "Tea", "Milk"],
      scopes: ["authorization", "capture"],
      Authorization: "A1B2",
      receipt: { AUTHORIZATION: "0VF52814937998046", cookie: "chocolate chip" },
      traced: { "x-request-id": "r1", authorization: "auth_1", card: { Authorization: "A1B2" } },
      reviewed: { accept: false, authorization: "auth_1" },
      posted: { accept: "*/*", payment: { authorization: "auth_1" } },
      links: ["https://pay.test/confirm", '["http://a.test:80","ada@a.test"]'],
      payment: { authorization: "auth_1" },
      approvals: [{ Authorization: "831000" }, { Authorization: "AUTH-1234567" }],
      declined: { Authorization: "declined", cookie: "oatmeal" },
      fieldErrors: { authorization: ["Token expired"] },
      request: { days: 3, method: "card" },
      options: ["red", "green"],
      response: { method: "GET", status: 429, headers: { "retry-after": "3" } },
      next: { method: "POST", url: "https://pay.test/capture" },
    };
    const credentials = { sent: { authorization: `Bearer ${TOKEN}` } };
    const pay = thrower(() => Object.assign(new Error("no"), data, credentials));
    await using runtime = await TestRuntime.open({ workflows: [pay] });
    await expect(runtime.runWorkflow(pay)).rejects.toMatchObject({
      cause: { cause: { ...data, sent: { authorization: "[redacted]" } } },
    });
  });

  test.each([true, false])(
    "has no credential on disk, unless redactErrors is off: %s",
    async (redactErrors) => {
      const dataDir = temporaryDirectory();
      const pay = thrower(declined);
      const options = { dataDir, workflows: [pay], logLevel: "silent", redactErrors } as const;
      await using runtime = await WorkflowRuntime.open(options);
      await expect(runtime.runWorkflow(pay)).rejects.toThrow("pay.test");
      const files = readdirSync(dataDir, { recursive: true, withFileTypes: true });
      const stored = files
        .filter((file) => file.isFile() && file.parentPath.endsWith("journal"))
        .map((file) => readFileSync(join(file.parentPath, file.name), "latin1"));
      expect(stored.some((text) => text.includes(BODY))).toBe(true);
      expect(stored.some((text) => text.includes(TOKEN))).toBe(!redactErrors);
    },
  );

  test("on another node is stored without its credentials", async () => {
    const pay = thrower(declined, { runOn: "others" });
    await using cluster = await TestCluster.open({ nodes: 3, workflows: [pay] });
    const run = await cluster.startWorkflow(pay);
    const stored = dump(await run.waitForCompletion().catch((error: unknown) => error));
    expect(stored).toContain("[redacted]");
    expect(stored).not.toContain(TOKEN);
  });

  test.each([true, false])(
    "in a graph or in whenLive, with redactErrors %s",
    async (redactErrors) => {
      const lines: LogLine[] = [];
      const graph = defineGraph({
        name: "graph",
        version: 1,
        start: "charge",
        onNodeFailure: "deadLetter",
        nodes: { charge: { execute: () => Promise.reject(declined()), retry } },
      });
      const live = defineWorkflow({ name: "live", version: 1 }, async (ctx) => {
        ctx.whenLive(() => {
          throw declined();
        });
      });
      const logger = recordingLogger(lines);
      await using runtime = await TestRuntime.open({
        workflows: [graph, live],
        logger,
        redactErrors,
      });
      await runtime.startWorkflow(graph, { initialState: {} });
      await runtime.runWorkflow(live);
      await runtime.sleep("1m");
      for (const text of ["waiting for retryNode", "whenLive threw"]) {
        const line = lines.find(({ message }) => message.endsWith(text));
        expect(dump(line)).toContain("E_DECLINED");
        expect(dump(line).includes(BODY)).toBe(!redactErrors);
      }
    },
  );

  test("is logged, traced and stored whole with redactErrors: false", async () => {
    const spans = registerSdk();
    const lines: LogLine[] = [];
    const pay = thrower(declined);
    const options = { workflows: [pay], logger: recordingLogger(lines), redactErrors: false };
    await using runtime = await TestRuntime.open(options);
    const run = await runtime.startWorkflow(pay);
    expect(dump(await run.waitForCompletion().catch((error: unknown) => error))).toContain(TOKEN);
    expect(dump(lines)).toContain(TOKEN);
    expect(dump(spans().map(({ status }) => status))).toContain(PASSWORD);
  });
});

test("a runtime redacts every error that it logs, and refuses a redactErrors that is no boolean", () => {
  const lines: LogLine[] = [];
  const options = { dataDir: "/nowhere", logger: recordingLogger(lines) };
  checkOptions(options, {}).logger.child({}).error({ err: declined() }, "an event listener threw");
  expect(dump(lines)).toContain("E_DECLINED");
  expect(dump(lines)).not.toContain(TOKEN);
  expect(() => checkOptions({ ...options, redactErrors: "no" as never }, {})).toThrow(
    "redactErrors",
  );
});

describe("an error in logs and in the history", () => {
  test.each([
    ["postgres://app:s3@cret@db:5432/shop", "postgres://app:[redacted]@db:5432/shop"],
    ["redis://:s3cret@cache", "redis://:[redacted]@cache"],
    ["https://ghp_s3cret@git.test/a.git", "https://[redacted]@git.test/a.git"],
    [
      "GET /v1?page=2&api_key=s3cret&x=1",
      "GET /v1?page=[redacted]&api_key=[redacted]&x=[redacted]",
    ],
    [
      "(https://a.test/?f[a]=it's(s3cret)&up), reason",
      "(https://a.test/?f[a]=[redacted]&up), reason",
    ],
    ["to 'https://a.test/b==?sig=s3cret'.", "to 'https://a.test/b==?sig=[redacted]'."],
    ["https://a.test/?s3cret-s3cret-s3cret", "https://a.test/?[redacted]"],
    ["https://a.test/?q=a b&token=s3cret", "https://a.test/?q=[redacted] b&token=[redacted]"],
    ["https://a.test/#access_token=s3cret", "https://a.test/#access_token=[redacted]"],
    ["at f (file:///app/a.js?v=7:10:5)", "at f (file:///app/a.js?v=[redacted]:10:5)"],
    ["set a=?,b=? or /^(?=.*x)/?", "set a=?,b=? or /^(?=.*x)/?"],
    ['"Bearer sk_live_s3cret" is invalid', '"Bearer [redacted]" is invalid'],
    ['data: { password: "s3cret", name: 1 }', 'data: { password: "[redacted]", name: 1 }'],
    ['in {"variables":{"apiKey":"s3cret"}}', 'in {"variables":{"apiKey":"[redacted]"}}'],
    ['Unexpected token: "}"', 'Unexpected token: "}"'],
    ["Bearer authentication is required.", "Bearer authentication is required."],
    ["http://mail.test:8025/users/ada@mail.test", "http://mail.test:8025/users/ada@mail.test"],
    ["at file:///app/node_modules/@scope/a.js:1:2", "at file:///app/node_modules/@scope/a.js:1:2"],
  ])("has %s as %s", (text, expected) => {
    const thrown = Object.assign(new Error(text, { cause: new Error(text) }), { url: text });
    const stored = errorOf(failureOf(thrown, true));
    for (const error of [
      redactError(thrown) as Error,
      maskErrors(thrown),
      stored,
      redactError(stored) as Error,
    ]) {
      expect(error).toMatchObject({
        message: expected,
        url: expected,
        cause: { message: expected },
      });
      expect(error.stack).toContain(`Error: ${expected}\n`);
    }
  });

  test("is masked in a time that grows with its length alone", () => {
    // A quadratic search of these would take hours.
    for (const piece of [
      "?",
      "?a",
      "?a=:1",
      "&",
      "://",
      "a:",
      ")",
      "\\",
      "Bearer a_",
      "cookie: ",
      'password:"\\',
    ]) {
      const text = `https://a.test/?a=${piece.repeat(500_000)}`;
      for (const one of [text, text.replace("?a=", ""), piece.repeat(500_000)])
        expect(maskErrors(one, true)).toBeTypeOf("string");
    }
  });
});

describe("a redacted error", () => {
  test("keeps the fields that identify a failure, and none that may hold a credential or data", () => {
    const kept = {
      constraint: "users_email_key",
      statusText: "Gone",
      orderId: "o-1",
      maxTokens: 5,
    };
    const $metadata = { httpStatusCode: 403, requestId: "r-1" };
    const names = ["apiKey", "access_token", "password", "detail", "stdout", "sql", "sessionId"];
    const others = { ...Object.fromEntries(names.map((name) => [name, "x"])), note: '{"a":1}' };
    const error = Object.assign(
      new Error("no"),
      kept,
      { $metadata, long: "x".repeat(257) },
      others,
    );
    expect({ ...(redactError(error) as object) }).toEqual({ ...kept, $metadata });
  });

  test("is small however large the error is, and keeps its stack frames", () => {
    const large = (cause?: Error): Error =>
      Object.assign(new Error("x".repeat(6e6), { cause }), { bytes: Buffer.alloc(6e6) });
    const error = new AggregateError(
      Array(1000)
        .fill(0)
        .map(() => new Error("one")),
      "all",
      {
        cause: large(large()),
      },
    );
    const redacted = redactError(error) as Error;
    expect(JSON.stringify(redacted).length).toBeLessThan(64 * 1024);
    expect((redacted.cause as Error).stack).toContain("redaction.test.ts");
  });

  test("keeps the name and code of a DOMException, which tell a timeout from an abort", () => {
    const logged = serializeError(redactError(new DOMException("late", "TimeoutError")));
    expect(logged).toMatchObject({ name: "TimeoutError", code: 23 });
  });

  test("is the same object if it is Raftwork's own", () => {
    const error = new NoQuorumError({ group: 1 });
    expect(redactError(error)).toBe(error);
  });

  test("can be made and written for odd errors", () => {
    class Private extends Error {
      readonly #body = BODY;
      toJSON(): string {
        return this.#body;
      }
    }
    const cycle = new Error("cycle");
    cycle.cause = cycle;
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const odd = [
      new Private(),
      cycle,
      proxy,
      Object.freeze(declined()),
      new DOMException("late", "TimeoutError"),
    ];
    for (const error of [...odd, new Error("x", { cause: Buffer.from(BODY) }), null, 1n]) {
      const redacted = redactError(error);
      const text = JSON.stringify([
        failureOf(redacted).message,
        inspect(redacted),
        inspect(serializeError(redacted)),
      ]);
      expect(text).not.toContain(BODY);
    }
    expect(redactError(cycle)).toHaveProperty("message", "cycle");
    expect(JSON.stringify(redactError(odd[4]))).toContain('"name":"TimeoutError","message":"late"');
  });
});

const CARRIERS = [
  { headers: { Authorization: "A1B2" } },
  { rawHeaders: ["Cookie", "A1B2"] },
  { sent: { Authorization: "A1B2", "Content-Type": "text/plain" } },
  { sent: new Map(Object.entries({ authorization: "A1B2", accept: "*/*" })) },
  { sent: Object.entries({ Authorization: "A1B2", Accept: "*/*" }) },
  { Authorization: "Token A1B2" },
  { Authorization: "A1B2".repeat(5) },
  { options: { Authorization: "s3cr3t-key-A1B2" } },
  { Authorization: "SSWS A1B2" },
  { Authorization: "A1B2".repeat(4) },
  { cookie: "A1B2" },
  { Authorization: "s3cr3t-A1B2" },
  { message: "Bearer sk_live_A1B2A1B2A1B2 has expired" },
  { message: "sent Bearer access_token=A1B2" },
  { message: 'sent "Bearer abcdefghijklmA1B2=="' },
  { cookie: "session=A1B2" },
  { "X-Api-Key": "A1B2" },
  { url: "postgres://app:A1B2@db/shop" },
  { message: "GET /v1?api_key=A1B2 failed" },
  { response: { url: "https://a.test/?code=A1B2" } },
  { response: { headers: { "set-cookie": "A1B2" } } },
  { headers: { "private-token": "A1B2" } },
  { request: { method: "POST", body: "A1B2" } },
  { request: { query: "mutation", variables: { card: "A1B2" } } },
  { response: { config: { url: "https://hooks.test/A1B2" } } },
  { options: { headers: { "x-shop": "A1B2" } } },
  { sent: { method: "GET", headers: { "x-shop": "A1B2" } } },
  { requestBodyValues: { card: "A1B2" } },
  { tried: new Set(["https://a.test/?code=A1B2"]) },
  { tried: new Map([["https://a.test/?code=A1B2", 500]]) },
  { message: 'no: {"response":{},"request":{"variables":{"card":"A1B2"}}}' },
];

test.each(CARRIERS)("a stored error has no credential of %j", (fields) => {
  const stored = dump(errorOf(failureOf(Object.assign(new Error("no"), fields), true)));
  expect(stored).toContain("[redacted]");
  expect(stored).not.toContain("A1B2");
});

test.each([
  { Cookie: "abcdef" },
  { Cookie: "Secret" },
  { Authorization: "s3cr3t-key12" },
  { Authorization: "hunter2" },
])("a stored error has no short secret of %j", (fields) => {
  const stored = errorOf(failureOf(Object.assign(new Error("no"), fields), true));
  expect(Object.values(stored)).toEqual(["[redacted]"]);
});

test.each([
  ["Bearer error=invalid_token", true],
  ['Bearer error_description="The access token expired"', true],
  ['Bearer authorization_uri="https://login.test", resource_id="r1"', true],
  ["Bearer realm=api.example.test", true],
  ["Bearer authentication_required", true],
  ["The server answered: Bearer authentication-required.", true],
  ["Bearer INSUFFICIENT_SCOPE", true],
  ["Bearer abcdefghijklmnopqrstuvwxyz", false],
  ["Bearer kQzXwRtYpLmNbVcDfG", false],
  ["Bearer live_key.abcdefghij", false],
  ["Bearer errorAbcdefghijklmno=", false],
  ["Bearer sk_live_kqzmwpxhdtrbvna", false],
  ["Bearer correct-horse-battery-staple", false],
  ["Bearer supersecret-password", false],
])("a stored error keeps the text %j: %s", (text, isKept) => {
  const error = Object.assign(new Error(text), { headers: { "www-authenticate": text } });
  const kept = isKept ? text : "Bearer [redacted]";
  expect(errorOf(failureOf(error, true))).toMatchObject({
    message: kept,
    headers: { "www-authenticate": kept },
  });
});

describe("an error that a user logs", () => {
  async function linesOf(log: (logger: Logger) => void, redactErrors = true): Promise<LogLine[]> {
    const lines: LogLine[] = [];
    const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) => {
      log(ctx.logger);
      await ctx.step("charge", ({ logger }) => log(logger));
    });
    const logger = recordingLogger(lines);
    await using runtime = await TestRuntime.open({ workflows: [pay], logger, redactErrors });
    await runtime.runWorkflow(pay);
    return lines.filter(({ level }) => level === "warn");
  }

  test.each<[string, (logger: Logger, err: Error) => void]>([
    ["as err", (logger, err) => logger.warn({ err }, err.message)],
    ["under another name", (logger, reason) => logger.warn({ results: [{ reason }] }, "no")],
    ["in place of the fields", (logger, err) => logger.warn(err, "no")],
    ["in the fields of a child", (logger, err) => logger.child({ err }).warn({}, "no")],
    ["as a cause", (logger, cause) => logger.warn({ err: new Error("no", { cause }) }, "no")],
    ["as a plain object", (logger, err) => logger.warn({ error: { ...(err as object) } }, "no")],
    ["in winston's order", (logger, err) => logger.warn("no" as never, { err } as never)],
  ])("%s loses its credentials and keeps its data", async (_, log) => {
    const err = declined();
    const lines = await linesOf((logger) => log(logger, err));
    expect(lines).toHaveLength(2);
    for (const secret of [TOKEN, PASSWORD]) expect(dump(lines)).not.toContain(secret);
    for (const kept of [BODY, "E_DECLINED", "text/plain"]) expect(dump(lines)).toContain(kept);
    expect(err).toEqual(declined());
    expect(dump(await linesOf((logger) => log(logger, err), false))).toContain(TOKEN);
  });

  test.each([
    ...CARRIERS,
    { headers: new Headers({ authorization: "A1B2" }) },
    { request: new Request("https://a.test", { headers: { "x-shop": "A1B2" } }) },
    { response: new Response(null, { headers: { "set-cookie": "A1B2" } }) },
    { url: new URL("https://app:A1B2@pay.test/?a=A1B2") },
    { config: { auth: { username: "A1B2" }, params: { key: "A1B2" }, data: "password=A1B2&a=1" } },
    { pageToken: "A1B2" },
    { params: { Key: "A1B2" } },
    { params: { Bucket: "b", SSECustomerKey: "A1B2" } },
    { head: "GET / HTTP/1.1\r\nCookie: A1B2\r\n" },
  ])("has no credential of %j", (fields) => {
    const logged = dump(maskErrors(Object.assign(new Error("no"), fields)));
    expect(logged).toContain("[redacted]");
    expect(logged).not.toContain("A1B2");
  });

  test("leaves the other fields alone, and errors without a credential", () => {
    const harmless = Object.assign(new Error("no"), { Authorization: "A1B2", at: new Date(0) });
    const own = Array.from({ length: 5000 }, () => ({ token: "mine" }));
    const logged = maskErrors({ own, harmless, err: declined() });
    expect(logged.own).toBe(own);
    expect(logged.harmless).toBe(harmless);
    expect(logged.err).toBeInstanceOf(HttpError);
    expect(dump(logged.err)).not.toContain(TOKEN);
  });

  test.each([
    { params: { Key: "a.pdf", idempotencyKey: "k1", sort_key: "date" } },
    { params: { Bucket: "b", Key: "a" } },
    { params: { TableName: "t", Key: { id: 1 } } },
    { headers: { "Idempotency-Key": "k1" } },
    { next_page_token: "p2", NextToken: "p2", continuationToken: "p2" },
  ])("keeps %j", (fields) => {
    const err = Object.assign(new Error("no"), fields);
    expect(maskErrors(err)).toBe(err);
  });

  test.each([
    { name: "pino", logger: pino({}, { write() {} }) },
    { name: "a logger of text", logger: { log() {}, warn() {}, error() {} } },
  ])("is not searched at a level that $name discards", ({ logger }) => {
    const log = checkOptions({ dataDir: temporaryDirectory(), logger }, {}).userLogger.child({});
    const toJSON = vi.fn(() => ({}));
    const err = Object.assign(declined(), { toJSON });
    log.debug({ err }, "no");
    expect(toJSON).not.toHaveBeenCalled();
    log.warn({ err }, "no");
    expect(toJSON).toHaveBeenCalled();
  });

  const rows = Array.from({ length: 5000 }, (_, id) => ({ value: { id } }));

  test("is found after thousands of other results", () => {
    const logged = maskErrors({ results: [...rows, { reason: declined() }] });
    expect(logged.results).toHaveLength(5001);
    expect(dump(logged.results.at(-1))).not.toContain(TOKEN);
  });

  test("keeps thousands of rows, and is searched to their end", () => {
    const harmless = Object.assign(new Error("no"), { rows, page: { nextPageToken: "p2" } });
    expect(maskErrors(harmless)).toBe(harmless);
    const last = Object.assign(new Error("no"), { rows: [...rows, { password: PASSWORD }] });
    expect(maskErrors(last).rows).toEqual([...rows, { password: "[redacted]" }]);
  });

  test("with a large response does not become a huge line", () => {
    const data = { rows, file: Buffer.alloc(5_000_000), meta: { page: 1 } };
    expect(maskErrors(Object.assign(declined(), { data })).data).toEqual({
      rows: [...rows.slice(0, 1000), "[4000 more items]"],
      file: "[5000000 bytes]",
      meta: { page: 1 },
    });
  });

  test("is masked among objects that all refer to each other, which alone stay as they are", () => {
    const nodes: object[] = Array.from({ length: 30 }, () => ({}));
    for (const node of nodes) Object.assign(node, { peers: [...nodes] });
    expect(maskErrors(nodes)).toBe(nodes);
    const line = { result: { reason: declined() } };
    expect(dump(maskErrors(Object.assign(line, { self: line })))).not.toContain(TOKEN);
  });

  test("shows no more than its toJSON does", () => {
    const err = Object.assign(declined(), { toJSON: () => ({ status: 402, apiKey: TOKEN }) });
    expect(JSON.stringify(maskErrors(err))).toBe('{"status":402,"apiKey":"[redacted]"}');
  });

  test("may be frozen, and have cycles and unreadable fields", () => {
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const err = declined();
    const logged = dump(maskErrors(Object.freeze(Object.assign(err, { proxy, self: { err } }))));
    expect(logged).toContain("E_DECLINED");
    expect(logged).not.toContain(TOKEN);
  });
});

test("a masked field of a stored error keeps its type", () => {
  const url = (secret: string) => new URL(`https://a:${secret}@pay.test/?a=${secret}`);
  const fields = (secret: string) => ({
    url: url(secret),
    urls: new Set([url(secret)]),
    byName: new Map([["token", secret]]),
    body: JSON.stringify({ inner: JSON.stringify({ password: secret, url: `/a?b=${secret}` }) }),
    at: new Date(0),
  });
  class Declined extends HttpError {}
  class Expired extends Declined {}
  const inner = new Expired(url(TOKEN).href, { cause: new Error("why") });
  const stored = errorOf(failureOf(Object.assign(new Error("no"), fields(TOKEN), { inner }), true));
  expect(stored).toMatchObject({
    ...fields("[redacted]"),
    inner: { code: "E_DECLINED", cause: { message: "why" } },
  });
  expect(matchesError(stored.inner, Declined)).toBe(true);
  expect(dump(stored)).not.toContain(TOKEN);
});

test("a large request leaves room for the response", () => {
  const request = { body: "x".repeat(10_000) };
  const response = { data: "y".repeat(10_000) };
  const stored = errorOf(failureOf(Object.assign(new Error("no"), { request, response }), true));
  expect(stored).toMatchObject({ request: "[redacted]", response });
});

test("a step's name and a workflow's own error are not masked, but a promise's error is", async () => {
  const link = "https://pay.test/?page=2";
  const pay = defineWorkflow({ name: "pay", version: 1 }, async (ctx) => {
    const step = await ctx
      .step(link, () => Promise.reject(declined()), { retry })
      .catch((error) => error);
    const { id, value } = ctx.promise("paid");
    await ctx.step("ask", ({ client }) => client.rejectPromise(id, declined()));
    throw new Error(step.stepName, { cause: await value.catch((error) => error) });
  });
  await using runtime = await TestRuntime.open({ workflows: [pay], replay: "always" });
  const { cause } = await runtime.runWorkflow(pay).catch((error) => error);
  expect(cause).toMatchObject({ message: link, cause: { status: 402 } });
  expect(dump(cause)).not.toContain(TOKEN);
});
