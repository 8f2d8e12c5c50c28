/**
 * Goal: user-chosen ids are treated as plain text everywhere. Method: ids that have a special
 * meaning to browsers, spreadsheets, terminals and file systems.
 */
import { defineWorkflow } from "raftwork";
import type { HistoryAnswer, RunsAnswer, StartedAnswer } from "raftwork/server";
import { afterAll, beforeAll, expect, test } from "vitest";
import { decodePart } from "../../../src/server/base/paths.ts";
import type { Logger } from "../../../src/util/base/logger.ts";
import { pathPart } from "../../../src/util/text/path-part.ts";
import { asTerminalText } from "../../../src/util/text/terminal-text.ts";
import { openServed, type Served } from "../support/served.ts";

const echo = defineWorkflow({ name: "echo", version: 1 }, async (_ctx, input: unknown) => input);
const fail = defineWorkflow({ name: "fail", version: 1 }, async (ctx, message: string) =>
  ctx.step("fail", () => Promise.reject(new Error(message)), { retry: { maximumAttempts: 1 } }),
);

const IDS = [
  `<img src=x onerror=alert(1)>`,
  "=1+1",
  "\u202Ereversed",
  `"'quoted'"`,
  "../../etc/passwd",
  "..",
  ".",
  "~",
  "~order",
  "100%",
  "a b/c?d#e&f;g",
  "日本",
];

let served: Served;
const lines: { readonly fields: object; readonly message: string }[] = [];
const note = (fields: object, message: string): void => {
  lines.push({ fields, message });
};
const logger: Logger = {
  debug: note,
  info: note,
  warn: note,
  error: note,
  child: () => logger,
};

beforeAll(async () => {
  served = await openServed([echo, fail], {}, logger);
});
afterAll(() => served[Symbol.asyncDispose]());

test.each(IDS)("%j is treated only as a workflow id", async (workflowId) => {
  const start = { workflow: "echo", workflowId, input: workflowId };
  const started = await served.post<StartedAnswer>("/runs", start);
  expect(started.body).toEqual({ workflowId, runNumber: 1, started: true });
  const path = `/runs/${pathPart(workflowId)}`;
  const result = await served.get(`${path}/result?wait=50s`);
  expect(result.body["value"]).toBe(workflowId);
  const run = await served.get(path);
  expect(run.body["workflowId"]).toBe(workflowId);
  const history = await served.get<HistoryAnswer>(`${path}/history`);
  expect(history.body.workflowId).toBe(workflowId);
  const found = await served.get<RunsAnswer>(`/runs?prefix=${encodeURIComponent(workflowId)}`);
  expect(found.body.runs.map((row) => row.workflowId)).toContain(workflowId);
  const missing = await served.get(`/runs/${pathPart(`${workflowId} `)}?run=2`);
  expect(missing.headers.get("content-type")).toBe("application/problem+json");
  for (const { headers } of [started, result, run, history, found, missing]) {
    expect(JSON.stringify([...headers])).not.toContain(workflowId.slice(0, 40) + '"');
    expect(headers.get("x-content-type-options")).toBe("nosniff");
  }
});

test.each([...IDS, "eu/orders/7", "a//b", "a%2Fb", "a\\b", "a;b", "a+b", "a.", "\ufeffa"])(
  "the path of %j is the same after a proxy has decoded it",
  (id) => {
    expect(pathPart(id)).toMatch(/^~[\w-]+$/);
    expect(decodePart(pathPart(id), "id")).toBe(id);
  },
);

test("a plain id stays readable in a path, and a byte order mark is part of an id", () => {
  expect(pathPart("order_7.eu-1")).toBe("order_7.eu-1");
  expect(decodePart(`~${Buffer.from("\ufeffa").toString("base64url")}`, "id")).toBe("\ufeffa");
});

test.each(["\u001b[2J", "a\nb", "", "\ud800"])(
  "%j is not a valid workflow id",
  async (workflowId) => {
    const { body } = await served.post("/runs", { workflow: "echo", workflowId });
    expect(body).toMatchObject({ code: "ERR_INVALID_ARGUMENT", status: 400 });
    expect(body["detail"]).not.toContain("\u001b");
  },
);

test("CSV cells are text, never formulas", async () => {
  await served.runtime.startWorkflow(echo, 1, { workflowId: '@a,"b"' });
  const { text, headers } = await served.get("/runs?prefix=", { accept: "text/csv" });
  expect(headers.get("content-type")).toBe("text/csv; charset=utf-8");
  const lines = text.split("\r\n");
  expect(lines[0]).toMatch(/^workflowId,runNumber,workflow,/);
  expect(lines[1]).toMatch(/^"'@a,""b""",1,echo,/);
  expect(lines).toContainEqual(expect.stringMatching(/^'=1\+1,1,echo,1,completed,/));
  expect(lines.filter((line) => /^[=+\-@]/.test(line))).toEqual([]);
});

test("CSV has a UTF-8 byte order mark, and escapes full-width formula characters", async () => {
  await served.runtime.startWorkflow(echo, 1, { workflowId: "＝1+1 Müller" });
  const headers = { accept: "text/csv" };
  const response = await fetch(`${served.server.url}api/v1/runs?limit=1`, { headers });
  const bytes = Buffer.from(await response.arrayBuffer());
  expect(bytes.toString("latin1", 0, 3)).toBe("\u00ef\u00bb\u00bf");
  expect(bytes.toString()).toContain("\r\n'＝1+1 Müller,1,echo,");
});

test("CSV cells are text in a terminal too", async () => {
  const message = "\u001b[2Jone\rtwo\u009b0m\nthree";
  await served.runtime.runWorkflow(fail, message, { workflowId: "\u202Efailed" }).catch(() => {});
  const { text } = await served.get("/runs?workflow=fail", { accept: "text/csv" });
  expect(text).toContain("\r\n\\u202efailed,1,fail,");
  expect(text).toContain(',"Error: \\u001b[2Jone\\u000dtwo\\u009b0m\nthree"\r\n');
});

test("CSV keeps the line ends of Windows, and the direction marks of ordinary text", async () => {
  const workflowId = "kunde-\u200f\u05d0";
  await served.runtime.runWorkflow(fail, "550 no such user\r\nbye", { workflowId }).catch(() => {});
  const { text } = await served.get("/runs?workflow=fail", { accept: "text/csv" });
  expect(text).toContain(`\r\n${workflowId},1,fail,`);
  expect(text).toContain(',"Error: 550 no such user\r\nbye"\r\n');
});

test("audit lines have ids as fields, never as their message", () => {
  const audit = lines.filter(({ message }) => message === "audit");
  expect(audit.length).toBeGreaterThanOrEqual(IDS.length);
  expect(audit[0]?.fields).toMatchObject({
    workflowId: IDS[0],
    who: "this machine",
    role: "admin",
    call: "POST /runs",
    outcome: "201",
  });
});

test("control characters are escaped for terminals", () => {
  expect(asTerminalText("a\u001b[2J\u202Eb")).toBe("a\\u001b[2J\\u202eb");
});
