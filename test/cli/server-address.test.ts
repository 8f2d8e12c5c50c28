// Goal: a command reports which address it tried, and where that address came from. Method: fetch
// is mocked, so no request leaves the test.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { ApiClient, runPath } from "../../src/cli/base/api-client.ts";
import { serverAddresses } from "../../src/cli/base/server-address.ts";
import { temporaryDirectory } from "../support/processes/directories.ts";
import { hideSuiteVariable } from "../support/suite.ts";

afterEach(() => {
  vi.unstubAllGlobals();
  vi.unstubAllEnvs();
});

test.each([
  ["the flag", "https://a.test/flows", "b:1", ["https://a.test/flows/"], "--url"],
  [
    "the variable",
    undefined,
    "b.test:7481, c.test",
    ["https://b.test:7481/", "https://c.test/"],
    "RAFTWORK_URL",
  ],
  [
    "a loopback host or a scheme",
    "localhost:1,127.0.0.2:2,[::1]:3/a,http://b.test,127.0.0.1.test:80",
    undefined,
    [
      "http://localhost:1/",
      "http://127.0.0.2:2/",
      "http://[::1]:3/a/",
      "http://b.test/",
      "https://127.0.0.1.test:80/",
    ],
    "--url",
  ],
])("%s names the address", async (_name, flag, variable, urls, from) => {
  const found = await serverAddresses({ url: flag }, { RAFTWORK_URL: variable });
  expect(found.urls.map(({ href }) => href)).toEqual(urls);
  expect(found.from).toBe(from);
});

describe("without the flag and the variable", () => {
  let directory = "";
  beforeEach(() => {
    directory = temporaryDirectory();
  });

  test.each([
    ["", "http://127.0.0.1:7480/", null],
    ["dataDir: x", "http://127.0.0.1:7480/", null],
    [`cluster:\n  secret: $\{CLUSTER_SECRET}`, "http://127.0.0.1:7480/", null],
    ["server: { port: 8080 }", "http://127.0.0.1:8080/", "raftwork.yaml:1"],
    ['server: { host: "0.0.0.0", basePath: /a }', "http://127.0.0.1:7480/a/", "raftwork.yaml:1"],
    ["server:\n  publicUrl: https://a.test/b", "https://a.test/b/", "raftwork.yaml:2"],
  ])("the configuration %j leads to %s", async (text, url, from) => {
    writeFileSync(join(directory, "raftwork.yaml"), text);
    const found = await serverAddresses({}, { XDG_CONFIG_HOME: directory }, directory);
    expect(found.urls.map(({ href }) => href)).toEqual([url]);
    expect(found.from).toBe(from);
  });
});

test.each([
  ["", "found none"],
  ["ftp://a.test", "found ftp://a.test"],
  ["http://me:secret@a.test", "found one with credentials"],
])("%j is refused as an address", async (flag, expected) => {
  await expect(serverAddresses({ url: flag }, {})).rejects.toThrow(expected);
});

function failing(code: string): TypeError {
  return new TypeError("fetch failed", { cause: Object.assign(new Error(code), { code }) });
}

test("the next address is tried when the first refuses the connection", async () => {
  const requested: string[] = [];
  vi.stubGlobal("fetch", (url: URL) => {
    requested.push(url.host);
    if (url.host === "a.test") return Promise.reject(failing("ECONNREFUSED"));
    return Promise.resolve(Response.json({ is: "there" }));
  });
  const client = await ApiClient.open({ url: "a.test,b.test" });
  expect(await client.request("/cluster")).toEqual({ is: "there" });
  expect(requested).toEqual(["a.test", "b.test"]);
});

test("when no node responds, the error names the address and the reason", async () => {
  vi.stubGlobal("fetch", () => Promise.reject(failing("ECONNREFUSED")));
  vi.stubEnv("RAFTWORK_URL", "");
  hideSuiteVariable();
  const client = await ApiClient.open({});
  await expect(client.request("/cluster")).rejects.toMatchObject({
    exitCode: 4,
    message: expect.stringContaining("127.0.0.1:7480 (connection refused)"),
  });
  const named = await ApiClient.open({ url: "a.test" });
  await expect(named.request("/cluster")).rejects.toThrow("The address came from --url.");
});

test("when a server does not speak TLS, the error says to write http://", async () => {
  vi.stubGlobal("fetch", () => Promise.reject(failing("ERR_SSL_WRONG_VERSION_NUMBER")));
  const client = await ApiClient.open({ url: "a.test:7480" });
  await expect(client.request("/cluster")).rejects.toThrow(/a.test:7480 \(.*write http:\/\//);
});

test("a change whose response is lost goes to the next node with the same request id", async () => {
  const requested: URL[] = [];
  vi.stubGlobal("fetch", (url: URL) => {
    requested.push(url);
    if (url.host === "a.test") return Promise.reject(failing("ECONNRESET"));
    return Promise.resolve(Response.json({ started: true }));
  });
  const client = await ApiClient.open({ url: "a.test,b.test" });
  expect(await client.request("/runs", { body: {} })).toEqual({ started: true });
  expect(requested.map(({ host }) => host)).toEqual(["a.test", "b.test"]);
  expect(requested[0]?.search).toMatch(/^\?requestId=.{36}$/);
  expect(requested[1]?.search).toBe(requested[0]?.search);
});

test("a change of the cluster with an unknown outcome is not sent to another node", async () => {
  const fetch = vi.fn(() => Promise.reject(failing("ECONNRESET")));
  vi.stubGlobal("fetch", fetch);
  const client = await ApiClient.open({ url: "a.test,b.test" });
  await expect(client.request("/cluster/transfer", { body: {} })).rejects.toThrow(
    "the outcome of the request is unknown",
  );
  expect(fetch).toHaveBeenCalledTimes(1);
});

test("another server is not mistaken for a node", async () => {
  vi.stubGlobal("fetch", () => {
    const response = new Response("<html>", { headers: { "content-type": "text/html" } });
    Object.defineProperty(response, "url", { value: "http://a.test/api/v1/cluster" });
    return Promise.resolve(response);
  });
  const client = await ApiClient.open({ url: "a.test" });
  await expect(client.request("/cluster")).rejects.toMatchObject({ exitCode: 5 });
});

test("ids that a path would lose are sent as base64url", () => {
  expect(runPath("a/b 日", "history")).toBe("/runs/~YS9iIOaXpQ/history");
  expect(runPath("..")).toBe("/runs/~Li4");
});
