// Goal: a node warns of a data directory that the next deployment may not find.
import { relative } from "node:path";
import { WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import { afterEach, expect, test, vi } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";

afterEach(() => void vi.unstubAllEnvs());

async function warningsOf(dataDir: string): Promise<LogLine[]> {
  const lines: LogLine[] = [];
  await (await WorkflowRuntime.open({ dataDir, logger: recordingLogger(lines) })).close();
  return lines.filter(({ level }) => level === "warn");
}

test("a relative directory warns only in production, and only while it is empty", async () => {
  expect(await warningsOf(relative(".", temporaryDirectory()))).toEqual([]);
  vi.stubEnv("NODE_ENV", "production");
  expect(await warningsOf(temporaryDirectory())).toEqual([]);
  const dataDir = temporaryDirectory();
  expect(await warningsOf(relative(".", dataDir))).toMatchObject([
    { message: expect.stringContaining("absolute path"), fields: { dataDir } },
  ]);
  expect(await warningsOf(relative(".", dataDir))).toEqual([]);
});

test("the copy of a log in PostgreSQL may be anywhere", async () => {
  vi.stubEnv("NODE_ENV", "production");
  const lines: LogLine[] = [];
  const open = () => Promise.reject(new Error("no database"));
  const log = { ...postgresLog({ url: "postgres://127.0.0.1/unused" }), open };
  const options = { log, dataDir: ".next/data", logger: recordingLogger(lines) };
  await expect(WorkflowRuntime.open(options)).rejects.toThrow("no database");
  expect(lines).toEqual([]);
});
