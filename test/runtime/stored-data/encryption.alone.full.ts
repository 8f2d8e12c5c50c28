/**
 * Goal: encryption at rest as a program sees it, on both Raft hosts. Method: nodes of the built
 * package on real directories.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { inspect } from "node:util";
import { Level } from "level";
import type { EncryptionOptions, KeyRing, RuntimeOptions } from "raftwork";
import { describe, expect, test } from "vitest";
import { KeySource } from "../../../src/runtime/host/key-source.ts";
import { VirtualScheduler } from "../../replication/storage/virtual-scheduler.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import {
  databaseFilesOfKey,
  filesWith,
  journalFilesOfKey,
  keyFileOf,
  keyOf,
  onlyKey,
  ringOf,
} from "../../support/processes/encrypted-files.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { EVENTUALLY } from "../../support/waiting.ts";

// The sources cannot start the Raft host's thread.
const { defineWorkflow, WorkflowRuntime } = createRequire(import.meta.url)(
  "../../../lib/index.js",
) as typeof import("raftwork");

const echo = defineWorkflow({ name: "echo", version: 1 }, async (ctx, input: string) =>
  ctx.step("echo", () => input),
);
const KEY_TEXT = keyOf("k").toString("base64");

function open(dataDir: string, encryption: unknown, options: RuntimeOptions = {}) {
  const fields = { dataDir, encryption: encryption as EncryptionOptions, workflows: [echo] };
  return WorkflowRuntime.open({ ...fields, logger: recordingLogger([]), ...options });
}

/** All rows, the journal and WITNESS. LevelDB rewrites its own files whenever it opens. */
async function contentsOf(dataDir: string): Promise<unknown> {
  await using db = new Level(join(dataDir, "db"), { valueEncoding: "hex" });
  const journal = readdirSync(join(dataDir, "journal")).map((name) => join("journal", name));
  const files = [...journal, "WITNESS"].map((name) => readFileSync(join(dataDir, name), "base64"));
  return [await db.iterator().all(), files];
}

describe.each(["inline", "thread"] as const)("with raftHost %s", (raftHost) => {
  test("encrypts an existing directory, and rotates its key while runs continue", async () => {
    const dataDir = temporaryDirectory();
    {
      await using runtime = await open(dataDir, undefined, { raftHost });
      await runtime.runWorkflow(echo, "secret 0", { workflowId: "run-0" });
      expect(runtime.cluster.info()).not.toHaveProperty("encryption");
    }
    let ring = ringOf("first-key");
    let runs = 1;
    {
      const encryption = { keys: () => ring, refreshInterval: 10 };
      await using runtime = await open(dataDir, encryption, { raftHost });
      const runAndLook = async (): Promise<unknown> => {
        await runtime.runWorkflow(echo, `secret ${runs}`, { workflowId: `run-${runs}` });
        runs += 1;
        expect(await runtime.getRun("run-0").waitForCompletion()).toBe("secret 0");
        return runtime.cluster.info().encryption;
      };
      await expect.poll(runAndLook, EVENTUALLY).toEqual(onlyKey("first-key"));
      ring = ringOf("second-key", "first-key");
      await expect.poll(runAndLook, EVENTUALLY).toEqual(onlyKey("second-key"));
    }
    expect(filesWith(dataDir, "secret")).toEqual([]);
    expect(journalFilesOfKey(dataDir, "first-key")).toEqual([]);
    expect(databaseFilesOfKey(dataDir, "first-key")).toEqual([]);
    expect(databaseFilesOfKey(dataDir, "second-key")).not.toEqual([]);
    await using runtime = await open(dataDir, { keys: () => ringOf("second-key") }, { raftHost });
    for (let run = 0; run < runs; run += 1) {
      expect(await runtime.getRun(`run-${run}`).waitForCompletion()).toBe(`secret ${run}`);
    }
  });

  test("a wrong key, a missing key and no encryption are refused, and change nothing", async () => {
    const dataDir = temporaryDirectory();
    {
      await using runtime = await open(dataDir, { keys: () => ringOf("k") }, { raftHost });
      expect(runtime.cluster.info().encryption).toEqual(onlyKey("k"));
      await runtime.runWorkflow(echo, "secret", { workflowId: "run" });
    }
    const before = await contentsOf(dataDir);
    const wrong = { current: "new", keys: { new: keyOf("new"), k: keyOf("other") } };
    for (const [encryption, problem] of [
      [{ keys: () => wrong }, 'it was encrypted with a different key named "k"'],
      [{ keys: () => ringOf("new") }, 'it needs the key "k", which is not among the keys (new)'],
      [undefined, 'it is encrypted with "k", but the option encryption is not set'],
    ] as const) {
      await expect(open(dataDir, encryption, { raftHost })).rejects.toMatchObject({
        code: "ERR_ENCRYPTION_KEY",
        message: `No usable encryption keys for the data directory ${dataDir}: ${problem}`,
      });
    }
    expect(await contentsOf(dataDir)).toEqual(before);
    await using runtime = await open(dataDir, { keys: () => ringOf("k") }, { raftHost });
    expect(await runtime.getRun("run").waitForCompletion()).toBe("secret");
  });

  test("a keys function that throws, changes a key, drops one or hangs harms nothing", async () => {
    const lines: LogLine[] = [];
    let keys = (): KeyRing | Promise<KeyRing> => ringOf("k");
    const encryption = { keys: () => keys(), refreshInterval: 10 };
    const logger = recordingLogger(lines);
    await using runtime = await open(temporaryDirectory(), encryption, { raftHost, logger });
    await runtime.runWorkflow(echo, "secret", { workflowId: "run" });
    const logged = (): string => inspect(lines, { depth: null, maxArrayLength: null });
    for (const [text, next] of [
      ["failed with SyntaxError", () => Promise.reject(new SyntaxError(KEY_TEXT))],
      ['the key "k" has changed', () => ({ current: "k", keys: { k: keyOf("other") } })],
      ["still in use was removed", () => ringOf("new")],
    ] as const) {
      keys = next;
      await expect.poll(logged, EVENTUALLY).toContain(text);
      expect(await runtime.getRun("run").waitForCompletion()).toBe("secret");
    }
    await expect.poll(() => runtime.cluster.info().encryption, EVENTUALLY).toEqual(onlyKey("new"));
    await new Promise<void>((called) => {
      keys = () => new Promise(() => called());
    });
    expect(await runtime.runWorkflow(echo, "more")).toBe("more");
    expect(await runtime.getRun("run").waitForCompletion()).toBe("secret");
    expect(logged()).not.toContain(KEY_TEXT);
  });
});

test("the directory of another node is refused before it is encrypted", async () => {
  const dataDir = temporaryDirectory();
  await (await open(dataDir, undefined)).close();
  const opening = open(dataDir, { keys: () => ringOf("k") }, { nodeId: "other" });
  await expect(opening).rejects.toMatchObject({ code: "ERR_DATA_DIR_MISMATCH" });
  await (await open(dataDir, undefined)).close();
});

test("a keys function that hangs times out, and is called again at the next refresh", async () => {
  const scheduler = new VirtualScheduler();
  const lines: LogLine[] = [];
  const answers = [ringOf("a"), new Promise<never>(() => {}), ringOf("b", "a")];
  const source = await KeySource.open({
    encryption: { source: () => answers.shift() ?? new Promise(() => {}), refreshIntervalMs: 1000 },
    dataDir: "here",
    scheduler,
    logger: recordingLogger(lines),
  });
  const usage = { currentKey: "a", keysInUse: ["a"], hasPlaintext: false };
  source.start({ usage, setKeys: () => Promise.resolve() });
  await scheduler.advance(31_000);
  expect(String(lines[0]?.fields["err"])).toContain("encryption.keys did not respond within 30 s");
  expect(source.keys.current).toBe("a");
  await scheduler.advance(2000);
  expect(source.keys.current).toBe("b");
  source.stop();
  expect(scheduler.pending).toBe(0);
});

test("reads a key file as editors save it", async () => {
  const keyFile = join(temporaryDirectory(), "keys");
  const text = `\ufeff# keys\n\n  ${keyFileOf("2026", "1")}`.replaceAll("\n", " \r\n");
  writeFileSync(keyFile, text);
  const dataDir = temporaryDirectory();
  await (await open(dataDir, { keyFile })).close();
  await using runtime = await open(dataDir, { keys: () => ringOf("2026") });
  expect(runtime.cluster.info().encryption).toEqual(onlyKey("2026"));
});

test.each([
  { given: KEY_TEXT, error: "encryption to be an options object" },
  { given: {}, error: "either keys or keyFile, got neither" },
  { given: { keys: () => ringOf("k"), keyFile: "keys" }, error: "keys or keyFile, got both" },
  { given: { key: KEY_TEXT }, error: 'encryption has no option "key"' },
  { given: { keys: KEY_TEXT }, error: "encryption.keys to be a function" },
  { given: { keyFile: `k ${KEY_TEXT}` }, error: "the path of a file, got a key" },
  { given: { keyFile: "keys", refreshInterval: 1 }, error: "at least 10 ms, got 1 ms" },
  { given: { keyFile: "no-such-file" }, error: "no-such-file failed with ENOENT" },
  { given: { keys: () => KEY_TEXT }, error: "to return { current" },
  { given: { keys: () => ({ ...ringOf("k"), current: KEY_TEXT }) }, error: "one of the keys (k)" },
  { given: { keys: () => ringOf(KEY_TEXT) }, error: "name to be 1 to 32 letters" },
  { given: { keys: () => ({ current: "k", keys: { k: KEY_TEXT } }) }, error: "type string" },
  {
    given: { keys: () => ({ current: "k", keys: { k: Buffer.from(KEY_TEXT) } }) },
    error: "to be 32 bytes, got 44 bytes",
  },
  { file: Buffer.from(`\ufeff${keyFileOf("k")}`, "utf16le"), error: "keys to be UTF-8 text" },
  { file: "# none\n", error: "has no keys" },
  { file: `${KEY_TEXT}\n`, error: "expected line 1 of the key file" },
  { file: `${keyFileOf("k")}${KEY_TEXT} k\n`, error: "expected line 2 of the key file" },
  { file: `k ${KEY_TEXT.slice(0, 30)}`, error: "32 bytes in base64" },
  { file: keyFileOf("k", "k"), error: 'has two keys named "k"' },
])("refuses invalid keys without showing them: $error", async ({ given, file, error }) => {
  const dataDir = temporaryDirectory();
  const keyFile = join(temporaryDirectory(), "keys");
  writeFileSync(keyFile, file ?? "");
  const thrown = await open(dataDir, given ?? { keyFile }).catch((cause: unknown) => cause);
  expect(String(thrown)).toContain(error);
  expect(inspect(thrown)).not.toContain(KEY_TEXT.slice(0, 12));
  expect(readdirSync(dataDir)).toEqual([]);
});
