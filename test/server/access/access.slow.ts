/**
 * Goal: each caller can do exactly what its role allows. Method: tokens of each role against every
 * route; requests like those from pages of other sites.
 */
import { writeFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { defineWorkflow } from "raftwork";
import { type Role, serve } from "raftwork/server";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { checkServeOptions, type ServeOptions } from "../../../src/server/access/serve-options.ts";
import { mayDo, newToken, ROLES, Tokens } from "../../../src/server/access/tokens.ts";
import { ROUTES } from "../../../src/server/routes/routes.ts";
import { silentLogger } from "../../../src/util/base/logger.ts";
import { suiteDirectory } from "../../support/processes/directories.ts";
import { startNginx } from "../../support/processes/nginx.ts";
import { reservePort } from "../../support/processes/ports.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { got, openServed, type Served } from "../support/served.ts";

const waits = defineWorkflow({ name: "waits", version: 1 }, async (ctx) => {
  await ctx.waitForSignal("go");
});

const directory = suiteDirectory();
const tokensFile = join(directory, "tokens.yaml");
const tokens = Object.fromEntries(
  ROLES.map((role) => [role, newToken({ name: `${role} token`, role })]),
) as Record<Role, ReturnType<typeof newToken>>;
const expired = newToken({ name: "old", role: "admin", expires: "2020-01-01" });

const bearer = (role: Role): Record<string, string> => ({
  authorization: `Bearer ${tokens[role].token}`,
});

let served: Served;
beforeAll(async () => {
  writeFileSync(tokensFile, [...Object.values(tokens), expired].map(({ line }) => line).join("\n"));
  served = await openServed([waits], { auth: { tokensFile }, values: "hidden" });
});
afterAll(async () => {
  await served[Symbol.asyncDispose]();
});

const guarded = ROUTES.flatMap(({ method, path, role }) =>
  role === null ? [] : [{ method, path, role }],
);

describe.each(guarded)("$method $path", ({ method, path, role: needed }) => {
  const url = (): string =>
    `${served.server.url}api/v1${path.replace(/\{(id|nodeId)\}/, "nobody").replace("{name}", "x")}`;
  const headers = { "content-type": "application/json" };
  const body = method === "POST" ? "{}" : null;

  test.each(ROLES)("as %s", async (role) => {
    const aborting = new AbortController();
    const init = { method, body, headers: { ...headers, ...bearer(role) } };
    const { status, ...response } = await fetch(url(), { ...init, signal: aborting.signal }).then(
      async (answer) => {
        const isStream = answer.headers.get("content-type")?.endsWith("-stream") === true;
        const text = isStream ? "{}" : await answer.text();
        return { status: answer.status, problem: JSON.parse(text || "{}") as object };
      },
    );
    aborting.abort();
    // There is no run to signal and no workflow x, and the only node can neither leave nor transfer
    // leadership.
    if (mayDo(role, needed)) expect([200, 202, 204, 400, 404, 409]).toContain(status);
    else {
      expect(response.problem).toMatchObject({ code: "ERR_ROLE_TOO_LOW", neededRole: needed });
      expect(status).toBe(403);
    }
  });

  test("as an anonymous caller", async () => {
    const init = { method, body, headers };
    const { status, headers: answered } = await fetch(url(), init);
    expect([status, answered.get("www-authenticate")]).toEqual([401, "Bearer"]);
  });
});

test("an expired token is refused", async () => {
  const headers = { authorization: `Bearer ${expired.token}` };
  expect((await served.get("/me", headers)).body).toMatchObject({ code: "ERR_NOT_SIGNED_IN" });
});

test("a token is valid through its expiry day", async () => {
  const file = join(directory, "days.yaml");
  const made = ["2030-01-30", "2030-01-31", "2030-01-31T22:00Z"].map((expires) => {
    return newToken({ name: expires, role: "read", expires });
  });
  writeFileSync(file, made.map(({ line }) => line).join("\n"));
  const known = await Tokens.open(file, silentLogger);
  vi.useFakeTimers({ now: new Date("2030-01-31T23:00:00Z"), toFake: ["Date"] });
  try {
    const found = await Promise.all(made.map(({ token }) => known.find(token)));
    expect(found.map((one) => one?.name)).toEqual([undefined, "2030-01-31", undefined]);
  } finally {
    vi.useRealTimers();
  }
});

test("a tokens file may have a byte-order mark and CRLF", async () => {
  const file = join(directory, "wide.yaml");
  writeFileSync(file, `\ufeff${tokens.read.line}\r\n`);
  const known = await Tokens.open(file, silentLogger);
  expect(await known.find(tokens.read.token)).toMatchObject({ role: "read" });
});

test.each([
  ["a text", (line: string) => line.slice(2, -1).replaceAll('"', "")],
  ["a role that is none", (line: string) => line.replace('"read"', '"boss"')],
  ["a hash that is too long", (line: string) => line.replace('"sha256":"', '"sha256":"00')],
  ["a hash without quotes", (line: string) => line.replace('"sha256":"', '"sha256":["') + "]"],
  ["YAML that is none", (line: string) => line.slice(0, -2)],
])("an error about a file with %s does not repeat its hashes", async (_what, spoil) => {
  const file = join(directory, "spoilt.yaml");
  writeFileSync(file, spoil(tokens.read.line));
  const { message } = await Tokens.open(file, silentLogger).then(
    () => new Error("it was taken"),
    (error: Error) => error,
  );
  expect(message).toContain("serve.auth.tokensFile");
  const hash = /[0-9a-f]{64}/.exec(tokens.read.line)?.[0] ?? "none";
  expect(message).not.toContain(hash.slice(0, 12));
});

/** The entry of the token with role read, as people type it. */
function typedEntry(fields: string): string {
  return `- sha256: ${/[0-9a-f]{64}/.exec(tokens.read.line)?.[0]}\n  ${fields.replaceAll("\n", "\n  ")}`;
}

test.each([
  ["name: ci\nrole: read\nexpires:", "ci"],
  ['name: ci\nrole: read\nexpires: ""', "ci"],
  ["name: 007\nrole: READ", "007"],
  ["name: ci\n<<: { role: read }", "ci"],
])("a token may be written as %j", async (fields, name) => {
  const file = join(directory, "typed.yaml");
  writeFileSync(file, typedEntry(fields));
  const known = await Tokens.open(file, silentLogger);
  expect(await known.find(tokens.read.token)).toMatchObject({
    name,
    role: "read",
    expiresAt: null,
  });
});

test.each([
  ["name: ci\nrole: read\nexpiry: 2030-01-01", /line 4: .*"expiry"; did you mean expires\?/],
  ["name: ci\nrole: read\nexpires: 2030-02-31", /in expires, got "2030-02-31" for ci/],
  ["name:\u00a0ci\nrole: read", /mistyped.yaml:2 .*no-break space/],
  ["name: ci # ours\r  role: read", /mistyped.yaml:2 .*ends in CR/],
  ["name: ci\nrol: read", /line 3: .*did you mean role\?/],
  ["name: ci", /line 1: an entry without role$/],
  ["name: ci\nrole: boss", /line 3: role must be .*"operate"/],
  ["name: ci\nrole: *reader", /line 3: an unknown alias$/],
  ["name: ci\nrole: read\nrw_secret:", /line 4: an unknown field$/],
])("a token written as %j is refused with line and cause", async (fields, message) => {
  const file = join(directory, "mistyped.yaml");
  writeFileSync(file, typedEntry(fields));
  await expect(Tokens.open(file, silentLogger)).rejects.toThrow(message);
});

test("a tab in a tokens file is named", async () => {
  const file = join(directory, "tabbed.yaml");
  writeFileSync(file, "- name: a\n\trole: b");
  await expect(Tokens.open(file, silentLogger)).rejects.toThrow("line 2: a tab in the indentation");
});

test.each(["latin1", "utf16le"] as const)("a tokens file in %s is refused", async (encoding) => {
  const file = join(directory, "encoded.yaml");
  writeFileSync(file, typedEntry("name: M\xfcller\nrole: read"), encoding);
  await expect(Tokens.open(file, silentLogger)).rejects.toThrow(/encoded.yaml .*Save it as UTF-8/);
});

test("a caller without permission to see values gets none", async () => {
  const input = { secret: "s3cret" };
  const start = { workflow: "waits", workflowId: "w-1", input, memo: input };
  await served.post("/runs", start, bearer("operate"));
  const paths = ["/runs", "/runs/w-1", "/runs/w-1/history", "/runs/w-1/result"];
  for (const path of paths) {
    const { text } = await served.get(path, bearer("read"));
    expect(text).not.toContain("s3cret");
  }
  const { text } = await served.get("/runs/w-1/history", bearer("admin"));
  expect(text).toContain("s3cret");
});

test("a token is exchanged for a cookie that identifies the caller, and signing out clears the cookie", async () => {
  const { token } = tokens.read;
  const signedIn = await served.post("/session", { token });
  expect(signedIn.body).toMatchObject({ name: "read token", role: "read", hasSession: true });
  const cookie = signedIn.headers.get("set-cookie") ?? "";
  expect(cookie).toMatch(
    /^raftwork_session=[^;]+; Max-Age=43200; Path=\/; HttpOnly; SameSite=Strict$/,
  );
  const session = { cookie: cookie.split(";")[0] ?? "" };
  expect((await served.get("/me", session)).body).toMatchObject({ role: "read" });
  expect((await served.post("/runs", { workflow: "waits" }, session)).status).toBe(403);
  const forged = { cookie: session.cookie.replace(/=./, (old) => (old === "=A" ? "=B" : "=A")) };
  expect((await served.get("/me", forged)).status).toBe(401);
  const out = await got(`${served.server.url}api/v1/session`, { method: "DELETE" });
  expect(out.headers.get("set-cookie")).toContain("Max-Age=0");
});

test("the cookie of a page that is served over HTTPS is sent only over HTTPS", async () => {
  const origin = served.server.url.replace(/^http(.*)\/$/, "https$1");
  const { headers } = await served.post("/session", { token: tokens.read.token }, { origin });
  expect(headers.get("set-cookie")).toContain("; Secure");
});

test("removing a token from the file invalidates it and its cookie", async () => {
  const file = join(directory, "changing.yaml");
  writeFileSync(file, tokens.admin.line);
  await using other = await openServed([waits], { auth: { tokensFile: file } });
  const { headers } = await other.post("/session", { token: tokens.admin.token });
  const cookie = { cookie: headers.get("set-cookie")?.split(";")[0] ?? "" };
  expect((await other.get("/me", cookie)).status).toBe(200);
  writeFileSync(file, tokens.read.line);
  await expect.poll(async () => (await other.get("/me", cookie)).status, EVENTUALLY).toBe(401);
  expect((await other.get("/me", bearer("read"))).status).toBe(200);
});

test("after ten invalid tokens from one address, invalid ones get 429 and valid ones pass", async () => {
  await using other = await openServed([waits], { auth: { tokensFile } });
  const wrong = { authorization: "Bearer rw_wrong" };
  for (let attempt = 0; attempt < 10; attempt += 1) {
    expect((await other.get("/me", wrong)).status).toBe(401);
  }
  const { status, headers } = await other.get("/me", wrong);
  expect([status, Number(headers.get("retry-after")) > 0]).toEqual([429, true]);
  expect((await other.get("/me", bearer("read"))).status).toBe(200);
  expect((await other.post("/session", { token: tokens.read.token })).status).toBe(200);
});

test("a custom function authenticates requests", async () => {
  const authenticate: NonNullable<ServeOptions["auth"]>["authenticate"] = (requested) => {
    const name = requested.headers.get("x-user");
    return name === null ? null : { name, role: "read" };
  };
  await using other = await openServed([waits], { auth: { authenticate, anonymous: "metrics" } });
  expect((await other.get("/me", { "x-user": "Ada" })).body).toMatchObject({ name: "Ada" });
  expect((await other.get("/me")).body).toMatchObject({ name: "anonymous", role: "metrics" });
  expect((await other.get("/runs")).status).toBe(403);
});

describe("without auth, on this machine", () => {
  let open: Served;
  beforeAll(async () => {
    open = await openServed([waits]);
  });
  afterAll(() => open[Symbol.asyncDispose]());

  /** fetch() sets its own Host and Origin; a browser on another site's page sends these. */
  const send = (
    method: string,
    path: string,
    headers: Record<string, string>,
    body = method === "POST" ? '{"workflow":"waits"}' : "",
  ): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const url = `${open.server.url}api/v1${path}`;
      const sent = request(url, { method, headers }, (answer) => {
        answer.resume();
        resolve(answer.statusCode);
      });
      sent.on("error", reject);
      sent.end(body);
    });
  const json = { "content-type": "application/json" };

  test.each([
    ["GET", "/runs", {}, 200],
    ["GET", "/runs", { host: "localhost:1" }, 200],
    ["GET", "/runs", { host: "elsewhere.test" }, 421],
    ["GET", "/runs", { host: "127.0.0.1.elsewhere.test" }, 421],
    ["GET", "/backup", { "x-forwarded-for": "203.0.113.9" }, 403],
    ["GET", "/runs", { "x-forwarded-for": "127.0.0.1, 203.0.113.9" }, 403],
    ["GET", "/runs", { "x-forwarded-for": "203.0.113.9, 127.0.0.1" }, 403],
    ["GET", "/runs", { "x-real-ip": "2001:db8::1" }, 403],
    ["GET", "/runs", { forwarded: 'proto=https;For="[2001:db8::1]:4711"' }, 403],
    ["GET", "/runs", { forwarded: "for=127.0.0.1, for=unknown" }, 403],
    ["GET", "/runs", { forwarded: 'for="[::1]:4711";host=localhost' }, 200],
    ["GET", "/runs", { "x-forwarded-for": "::1, ::ffff:127.0.0.1, 127.0.0.1:4711" }, 200],
    ["POST", "/runs", json, 201],
    ["POST", "/runs", {}, 415],
    ["POST", "/runs", { "transfer-encoding": "chunked" }, 415],
    ["POST", "/runs", { "content-type": "text/plain" }, 415],
    ["POST", "/runs", { ...json, origin: "http://elsewhere.test" }, 403],
    ["POST", "/runs", { ...json, origin: "null" }, 403],
    ["POST", "/runs", { ...json, host: "localhost:5", origin: "http://localhost:5" }, 201],
  ])("%s %s with %j is answered with %d", async (method, path, headers, status) => {
    expect(await send(method, path, headers)).toBe(status);
  });

  test.each([
    [{}, 204],
    [{ host: "localhost:5", origin: "http://localhost:5", "sec-fetch-site": "same-origin" }, 204],
    [{ "content-type": "application/x-www-form-urlencoded" }, 415],
    [{ "content-type": "text/plain" }, 415],
    [{ origin: "http://elsewhere.test" }, 403],
    [{ origin: "null" }, 403],
    [{ "sec-fetch-site": "cross-site" }, 415],
  ])("a POST without a body and with %j is answered with %d", async (headers, status) => {
    const { workflowId } = await open.runtime.startWorkflow(waits);
    expect(await send("POST", `/runs/${workflowId}/pause`, headers, "")).toBe(status);
  });
});

test("without auth, a server that has its own port refuses every request through a mount", async () => {
  await using other = await openServed([]);
  const socket = { remoteAddress: "127.0.0.1", localAddress: "127.0.0.1" };
  const local = new Request("http://localhost/api/v1/runs");
  const answer = await other.server.fetch(local, { incoming: { socket } });
  expect(answer.status).toBe(403);
  expect(await answer.text()).toMatch(/mounted server.*tokensFile.*authenticate/);
});

test("without auth, nothing but the probes is served through nginx with a bare proxy_pass", async () => {
  await using other = await openServed([]);
  const port = await reservePort();
  const location = `location / { proxy_pass ${other.server.url}; }`;
  await startNginx(`server { listen 127.0.0.1:${port}; ${location} }`, port);
  const backup = await got(`http://127.0.0.1:${port}/api/v1/backup`);
  expect([backup.status, backup.text]).toEqual([403, expect.stringContaining("auth.tokensFile")]);
  expect((await got(`http://127.0.0.1:${port}/live`)).status).toBe(200);
});

describe("an anonymous caller", () => {
  const auth = { anonymous: "admin", tokensFile } as const;
  const over = (address: string) => ({
    incoming: { socket: { remoteAddress: address, localAddress: address } },
  });

  test.each([
    { host: "localhost:3000", env: over("127.0.0.1"), status: 200 },
    { host: "flows.test", env: over("127.0.0.1"), status: 200 },
    { host: "elsewhere.test", env: over("127.0.0.1"), status: 421 },
    { host: "elsewhere.test", env: undefined, status: 421 },
    { host: "elsewhere.test", env: over("192.0.2.1"), status: 200 },
  ])("for $host over $env.incoming.socket.localAddress gets $status", async (row) => {
    const options = { listen: false, publicUrl: "https://flows.test/", auth };
    await using server = await serve(served.runtime, options);
    const statusWith = async (headers: Record<string, string>): Promise<number> =>
      (await server.fetch(new Request(`http://${row.host}/api/v1/me`, { headers }), row.env))
        .status;
    expect([await statusWith({}), await statusWith(bearer("read"))]).toEqual([row.status, 200]);
  });
});

test("in production, serve refuses to start without auth", async () => {
  vi.stubEnv("NODE_ENV", "production");
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(serve(served.runtime, { port: 0 })).rejects.toMatchObject({
    field: "serve.auth",
    message: expect.stringMatching(/NODE_ENV is "production".*tokensFile.*anonymous: "none"/),
  });
});

test.each<[string, ServeOptions, string]>([
  ["another host without auth", { host: "0.0.0.0" }, "serve.auth"],
  ["a mount without auth", { listen: false }, "serve.auth"],
  ["a public URL without auth", { publicUrl: "https://flows.test/" }, "serve.auth"],
  ["a TLS proxy without auth", { tls: "terminatedElsewhere" }, "serve.auth"],
  ["another host without TLS", { host: "0.0.0.0", auth: { tokensFile } }, "serve.tls"],
  [
    "another host where everybody may do everything",
    { host: "::", tls: "terminatedElsewhere", auth: { tokensFile, anonymous: "admin" } },
    "serve.auth.anonymous",
  ],
  ["a port that is none", { port: 70_000 }, "serve.port"],
  ["a path with a slash at its end", { basePath: "/runs/" }, "serve.basePath"],
  ["an address that is none", { publicUrl: "flows" }, "serve.publicUrl"],
  ["a path in place of a certificate", { tls: { cert: "a.pem", key: "b.pem" } }, "serve.tls.cert"],
  ["names in certificates that nobody shows", { auth: { clients: [] } }, "serve.auth.clients"],
  ["an unknown option", { hots: "x" } as ServeOptions, "serve.hots"],
])("serve refuses %s", (_what, options, field) => {
  expect(() => checkServeOptions(options)).toThrow(expect.objectContaining({ field }));
});

test.each(["none", "metrics"] as const)(
  "a non-loopback host is accepted when all callers have the role %s",
  (anonymous) => {
    const options = { host: "0.0.0.0", auth: { anonymous } };
    expect(checkServeOptions(options)).toMatchObject(options);
  },
);

test("a non-loopback host is accepted with tokens and a TLS proxy", () => {
  const options = { host: "0.0.0.0", auth: { tokensFile }, tls: "terminatedElsewhere" } as const;
  expect(checkServeOptions(options)).toMatchObject(options);
});

test("a recorded history is refused to a role from which values are hidden", async () => {
  await served.runtime.startWorkflow(waits, undefined, { workflowId: "recorded" });
  const statusAs = async (role: Role): Promise<number> => {
    const headers = { ...bearer(role), accept: "text/x-raftwork-history" };
    return (await served.get("/runs/recorded/history", headers)).status;
  };
  expect(await statusAs("read")).toBe(403);
  expect(await statusAs("admin")).toBe(200);
});
