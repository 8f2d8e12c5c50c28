// Goal: audit lines are chained, and `audit verify` names the first line that breaks a chain.
// Method: lines in the default logger's format, edited and written to files.
// test/system/processes/faults/secure-links.alone.full.ts runs the command itself.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, sep } from "node:path";
import { inspect } from "node:util";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import { beforeEach, describe, expect, test, vi } from "vitest";
import type { CommandError } from "../../../src/cli/base/command-error.ts";
import { verifyAudit } from "../../../src/cli/nodes/audit.ts";
import { defaultLogger } from "../../../src/runtime/options/logging.ts";
import { openAuditChain } from "../../../src/server/access/audit-chain.ts";
import type { Logger } from "../../../src/util/base/logger.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { openServed } from "../support/served.ts";

const KEY = "0123456789abcdef0123456789abcdef";
const hello = defineWorkflow({ name: "hello", version: 1 }, async () => "hello");
let directory = "";
let keyFile = "";

beforeEach(() => {
  directory = temporaryDirectory();
  keyFile = join(directory, "key");
  writeFileSync(keyFile, `${KEY}\r\n`);
});

function loggerInto(lines: string[]): Logger {
  return defaultLogger("info", "json", { write: (line) => void lines.push(line) });
}

/** Starts a server of a node, and returns its next `count` audit lines. */
async function logged(nodeId: string, count: number, key = KEY): Promise<string[]> {
  const lines: string[] = [];
  const dataDir = join(directory, nodeId);
  mkdirSync(dataDir, { recursive: true });
  const audit = await openAuditChain({ key }, { nodeId, dataDir, logger: loggerInto(lines) });
  for (let at = 0; at < count; at += 1)
    audit.info({ who: "ada", call: "POST /runs", workflowId: `run-${at}` }, "audit");
  return lines;
}

/** Writes the files "0", "1" … and returns what the command prints. */
async function verify(
  files: ReadonlyArray<ReadonlyArray<string | undefined>>,
  partial = false,
): Promise<string> {
  const paths = files.map((lines, at) => {
    writeFileSync(join(directory, `${at}`), lines.join(""));
    return join(directory, `${at}`);
  });
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  try {
    await verifyAudit(paths, { keyFile, partial });
    return write.mock.calls.map(([text]) => text).join("");
  } catch (error) {
    const { exitCode, message } = error as CommandError;
    return `${exitCode} ${message.replaceAll(directory + sep, "")}`;
  } finally {
    write.mockRestore();
  }
}

describe("a server", () => {
  test("adds the chain to the existing fields, all of which it covers, and never logs the key", async () => {
    const lines: string[] = [];
    await using served = await openServed(
      [hello],
      { audit: { keyFile } },
      loggerInto(lines).child({ nodeId: "bound" }),
    );
    await served.post("/runs", { workflow: "hello", workflowId: "größe \u2028 1" });
    await served.post("/runs/missing/cancel", {});
    expect(lines.join("")).not.toContain(KEY);
    expect(await verify([lines])).toContain("is intact from seq 1 to 2");
    const [first, second] = lines
      .map((line) => JSON.parse(line) as Record<string, unknown>)
      .filter(({ msg }) => msg === "audit");
    expect(first).toMatchObject({
      call: "POST /runs",
      workflowId: "größe \u2028 1",
      outcome: "201",
      seq: 1,
      prev: "",
    });
    expect(second).toMatchObject({
      outcome: "ERR_WORKFLOW_NOT_FOUND",
      seq: 2,
      prev: first?.["mac"],
    });
    const addedByLogger = ["level", "time", "pid", "hostname", "name", "msg"];
    for (const name of Object.keys(first ?? {}).filter((one) => !addedByLogger.includes(one))) {
      expect(await verify([[JSON.stringify({ ...first, [name]: "other" })]]), name).toMatch(
        /^1 0:1: changed/,
      );
    }
  });

  test("without a key logs no chain", async () => {
    const lines: string[] = [];
    await using served = await openServed([hello], {}, loggerInto(lines));
    await served.post("/runs", { workflow: "hello" });
    expect(await verify([lines])).toMatch(/^1 0:\d+: inserted, or logged without a key/);
  });

  test.each<[unknown, RegExp]>([
    [KEY, /serve\.audit.*another type/],
    [Buffer.from(KEY), /serve\.audit.*another type/],
    [{}, /serve\.audit.*\{ key \}/],
    [{ secret: KEY }, /secret: string/],
    [{ key: 7 }, /key: number/],
    [{ key: KEY, keyFile: KEY }, /key: string, keyFile: string/],
    [{ key: KEY.slice(1) }, /serve\.audit\.key.*at least 32 bytes.*31 bytes/],
    [{ keyFile: KEY }, /serve\.audit\.keyFile.*ENOENT/],
  ])("refuses invalid options without showing the key: %#", async (audit, message) => {
    const runtime = await WorkflowRuntime.open({
      dataDir: join(directory, "data"),
      logLevel: "silent",
    });
    const error = await serve(runtime, { port: 0, audit: audit as never }).catch(
      (thrown: unknown) => thrown,
    );
    await runtime.close();
    expect(error).toMatchObject({
      code: "ERR_INVALID_ARGUMENT",
      message: expect.stringMatching(message) as string,
    });
    expect(inspect(error)).not.toContain(KEY.slice(1));
  });

  test("keeps logging when it cannot record its position", async () => {
    mkdirSync(join(directory, "a", "AUDIT"), { recursive: true });
    const lines = await logged("a", 2);
    expect(lines.join("")).toContain("cannot record the newest audit line");
    expect(await verify([lines])).toContain("from seq 1 to 2");
  });
});

describe("audit verify", () => {
  test("accepts restarts, several nodes, other lines, prefixes and rotated files", async () => {
    const [a, b, restarted] = [await logged("a", 3), await logged("b", 2), await logged("a", 1)];
    const others = ["a stack trace {\n", "\n", '{"msg":"audit","from":"a workflow"}\n', "7\n"];
    const text = await verify([
      [a[0], ...others, `b-1  | ${b[0]}`, a[1]],
      [],
      [b[1]?.replace("\n", "\r\n"), a[2], ...restarted],
    ]);
    expect(text.match(/^\w|seq \d to \d/gm)).toEqual([
      "a",
      "seq 1 to 3",
      "b",
      "seq 1 to 2",
      "a",
      "seq 1 to 1",
    ]);
  });

  test.each<[string, (lines: string[]) => Array<string | undefined>, RegExp]>([
    ["changed", ([a, b, c]) => [a, b?.replace("ada", "bob"), c], /^1 0:2: changed/],
    ["removed", ([a, , c]) => [a, c], /^1 0:2: a line before it was removed: seq 2 /],
    ["removed at the start", ([, b, c]) => [b, c], /^1 0:1: .*removed: seq 1 .*--partial/],
    ["damaged", ([a, b, c]) => [a, b?.slice(9), c], /^1 0:3: .*removed: seq 2 /],
    ["hidden", ([a, b, c]) => [a, b?.replace('"audit"', '"other"'), c], /^1 0:3: .*removed/],
    ["copied", ([a, b, c]) => [a, b, a, c], /^1 0:3: inserted: it is a copy/],
    ["inserted", ([a, b]) => [a, '{"msg":"audit","call":"POST /runs"}\n', b], /^1 0:2: inserted/],
    ["reordered", ([a, b, c]) => [a, c, b], /^1 0:2: reordered: seq 2 .* at 0:3/],
  ])("names a line that was %s", async (_name, edit, expected) => {
    expect(await verify([edit(await logged("a", 3))])).toMatch(expected);
  });

  test("refuses a line with another key", async () => {
    expect(await verify([await logged("a", 1, KEY.toUpperCase())])).toMatch(
      /^1 0:1: .*another key/,
    );
  });

  test.each([false, true])(
    "finds lines that were removed around a restart; partial: %s",
    async (partial) => {
      const [first, second, third] = [
        await logged("a", 2),
        await logged("a", 2),
        await logged("a", 1),
      ];
      expect(await verify([[first[0]], second], partial)).toMatch(/^1 1:1: .*removed: seq 2 /);
      expect(await verify([first, [second[1]]], partial)).toMatch(/^1 1:1: .*removed: seq 1 /);
      expect(await verify([first, third], partial)).toMatch(/^1 1:1: .*removed: seq 1 /);
      expect(await verify([second, first], partial)).toMatch(/^1 \d:1: reordered/);
      expect(await verify([[first[1]], [first[0]]], partial)).toMatch(/^1 \d:1: reordered/);
    },
  );

  test("accepts a crash between a line and the record of its position", async () => {
    const before = await logged("a", 2);
    const path = join(directory, "a", "AUDIT");
    writeFileSync(path, readFileSync(path, "utf8").replace(":2", ":1"));
    expect(await verify([before, await logged("a", 1)])).toMatch(/^a: .* 1 to 2.*\na: .* 1 to 1/);
  });

  test("--partial accepts a missing start, and a cut-off end shows only in the output", async () => {
    const [first, second] = [await logged("a", 4), await logged("a", 1)];
    expect(await verify([first.slice(1, 3)], true)).toMatch(/^a: .* from seq 2 to 3/);
    expect(await verify([second], true)).toMatch(/^a: .* from seq 1 to 1/);
    expect(await verify([second])).toMatch(/^1 0:1: .*--partial/);
  });

  test("fails without audit lines, and for a file that it cannot read", async () => {
    expect(await verify([["12:00:00.000 INFO  audit  who=ada\n"]])).toMatch(
      /^1 No audit lines found/,
    );
    for (const path of [join(directory, "missing"), directory]) {
      await expect(verifyAudit([path], { keyFile })).rejects.toMatchObject({ exitCode: 2 });
    }
  });
});
