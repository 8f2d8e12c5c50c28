// Goal: command-line arguments are parsed as intended, or refused with their flag and value.
// Method: the commands' own functions; fetch is mocked, so no request leaves the test.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ApiClient } from "../../src/cli/base/api-client.ts";
import { createToken } from "../../src/cli/nodes/token.ts";
import { history } from "../../src/cli/runs/history.ts";
import { list, parseFilterFlags } from "../../src/cli/runs/list.ts";
import { limitQueue, pauseQueue } from "../../src/cli/runs/queue.ts";
import { run } from "../../src/cli/runs/run.ts";
import { temporaryDirectory } from "../support/processes/directories.ts";

const url = "http://a.test";
const requested: string[] = [];

beforeEach(() => {
  requested.length = 0;
  vi.stubGlobal("fetch", ({ pathname }: URL) => {
    requested.push(pathname);
    return Promise.resolve(new Response(null, { status: 204 }));
  });
  vi.spyOn(process.stdout, "write").mockReturnValue(true);
});
afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
});

test.each([
  ["--priority", () => run("order", undefined, { url, priority: "high" }), "high"],
  ["--concurrency", () => limitQueue("mail", { url, concurrency: "many" }), "many"],
  ["--key-concurrency", () => limitQueue("mail", { url, keyConcurrency: "" }), "none"],
  ["--limit", () => list({ url, limit: "all" }), "all"],
  ["--last", () => history("a", { url, last: "few" }), "few"],
  ["--from", () => history("a", { url, from: "step" }), "step"],
  ["--since", () => list({ url, limit: "1", since: "2030-02-31" }), "2030-02-31"],
  ["--from", () => list({ url, limit: "1", from: "2030-02-31" }), "2030-02-31"],
  ["--since", () => list({ url, limit: "1", since: "5" }), "5"],
  ["--since", () => list({ url, limit: "1", since: "2 fortnights" }), "2 fortnights"],
])("%s is refused with its name and value", async (flag, command, found) => {
  await expect(command()).rejects.toThrow(new RegExp(`${flag}\\b.*${found}`));
  expect(requested).toEqual([]);
});

test.each([
  ['{"payment":9007199254740993}', 'write it as a string: "9007199254740993"'],
  ['{"a":1,}', "(line 1 column 8)"],
  ['"M\ufffdller"', "expected UTF-8, found an invalid byte at character 3"],
])("the input %s is refused before anything is sent", async (input, message) => {
  await expect(run("order", input, { url })).rejects.toThrow(message);
  expect(requested).toEqual([]);
});

test("input from stdin that is not UTF-8 is refused", async () => {
  const stdin = Readable.from([Buffer.from('{"name":"M\xfcller"}', "latin1")]);
  vi.spyOn(process, "stdin", "get").mockReturnValue(stdin as never);
  await expect(run("order", "-", { url })).rejects.toThrow("input to be UTF-8 text");
  expect(requested).toEqual([]);
});

test.each(["day 5", "2030-02-31"])("%s is refused as a token's expiry", (expires) => {
  expect(() => createToken("ci", { expires })).toThrow(new RegExp(`--expires .*${expires}`));
});

test("a duration may have a space before its unit", () => {
  const before = Date.now();
  const since = Number(parseFilterFlags({ since: "2 h" })["startedAfter"]);
  expect(since).toBeGreaterThanOrEqual(before - 7_200_000);
  expect(since).toBeLessThanOrEqual(Date.now() - 7_200_000);
});

test("durations of flags may have several units and long names", async () => {
  const bodies: unknown[] = [];
  vi.stubGlobal("fetch", (_url: URL, { body }: { body: string }) => {
    bodies.push(JSON.parse(body));
    return Promise.resolve(Response.json({ workflowId: "a" }));
  });
  await run("order", undefined, { url, runTimeout: "1m30s", startDelay: "1 min", quiet: true });
  expect(bodies).toMatchObject([{ runTimeout: "90000ms", startDelay: "60000ms" }]);
  const since = Number(parseFilterFlags({ since: "1h 30min" })["startedAfter"]);
  expect(since).toBeLessThanOrEqual(Date.now() - 5_400_000);
});

test("a queue may have any name", async () => {
  for (const name of ["~mail", "..", "a/b"]) await pauseQueue("pause", name, { url });
  expect(requested).toEqual([
    "/api/v1/queues/~fm1haWw/pause",
    "/api/v1/queues/~fm1haWw",
    "/api/v1/queues/~Li4/pause",
    "/api/v1/queues/~Li4",
    "/api/v1/queues/~YS9i/pause",
    "/api/v1/queues/~YS9i",
  ]);
});

test("a file with a token may have a byte-order mark, but is refused in UTF-16", async () => {
  const directory = temporaryDirectory();
  const tokenFile = join(directory, "token");
  writeFileSync(tokenFile, "\ufeffrw_abc\r\n", "utf16le");
  await expect(ApiClient.open({ url, tokenFile })).rejects.toThrow(
    /token to be UTF-8 .*Save it as UTF-8/,
  );
  writeFileSync(tokenFile, "\ufeffrw_abc\r\n");
  await expect(ApiClient.open({ url, tokenFile })).resolves.toBeInstanceOf(ApiClient);
});
