/**
 * Goal: when a committed entry does not apply, the error names the way out, and that way leads to a
 * working cluster. Method: nodes on disk and on PostgreSQL, with a bug planted in the decoder or in
 * apply. The bug stays in place through the backup and in the restored cluster.
 */
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { defineWorkflow, type RuntimeOptions, WorkflowRuntime } from "raftwork";
import { postgresLog } from "raftwork/postgres";
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  expect,
  onTestFinished,
  test,
  vi,
} from "vitest";
import { backup } from "../../../src/cli/nodes/backup.ts";
import { raftwork } from "../../../src/gen/raftwork.js";
import { Machine } from "../../../src/machine/machine.ts";
import { RowTail } from "../../../src/model/state/row-tail.ts";
import { backupOffline } from "../../../src/runtime/backup.ts";
import { invariant } from "../../../src/util/base/assert.ts";
import { Child } from "../../support/processes/child.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { keyFileOf } from "../../support/processes/encrypted-files.ts";
import { reservePorts } from "../../support/processes/ports.ts";
import { PostgresServer, query } from "../../support/processes/postgres.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { IS_FULL } from "../../support/suite.ts";
import { EVENTUALLY } from "../../support/waiting.ts";
import { built } from "../../system/processes/support/started-node.ts";

/** Values that trigger the bugs. */
const THROWS = "secret-throws";
const MALFORMED = "secret-malformed";
const NEVER = new AbortController().signal;

const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
  const word = await ctx.waitForSignal("go");
  return ctx.step("ship", () => `secret-${String(word)}`);
});

let server: PostgresServer;
beforeAll(async () => {
  server = await PostgresServer.start();
});
afterAll(() => server[Symbol.asyncDispose]());

/* oxlint-disable typescript/unbound-method -- each is called with its receiver */
beforeEach(() => {
  const [{ push }, { apply }, { decode }] = [
    RowTail.prototype,
    Machine.prototype,
    raftwork.Checkpoint,
  ];
  // Throws when the event is already in the history.
  vi.spyOn(RowTail.prototype, "push").mockImplementation(function (this: RowTail, row) {
    push.call(this, row);
    invariant(!Buffer.from(row).includes(THROWS), "planted");
  });
  // The decoder fails only within apply, so that the command is proposed.
  vi.spyOn(Machine.prototype, "apply").mockImplementation(function (this: Machine, entry) {
    using _ = vi.spyOn(raftwork.Checkpoint, "decode").mockImplementation((...args) => {
      const wire = decode(...args);
      return Buffer.from(wire.value).includes(MALFORMED) ? Object.assign(wire, { key: "" }) : wire;
    });
    return apply.call(this, entry);
  });
});
afterEach(() => void vi.restoreAllMocks());

async function open(options: RuntimeOptions, lines: LogLine[] = []): Promise<WorkflowRuntime> {
  const common = { workflows: [order], logger: recordingLogger(lines), callTimeout: "2m" as const };
  const runtime = await WorkflowRuntime.open({ ...common, ...options });
  onTestFinished(() => runtime.close({ drain: 0 }));
  return runtime;
}

function newFile(): string {
  return join(temporaryDirectory(), "backup.rwb");
}

async function nodesOf(kind: string): Promise<[RuntimeOptions, ...RuntimeOptions[]]> {
  if (kind === "postgres") return [{ log: postgresLog({ url: await server.createDatabase() }) }];
  if (kind === "inline" || kind === "thread")
    return [{ dataDir: temporaryDirectory(), raftHost: kind }];
  const ports = await reservePorts(3);
  const initialNodes = ports.map((port, at) => ({
    nodeId: `n${at}`,
    address: `127.0.0.1:${port}`,
  }));
  const member = (at: number): RuntimeOptions => ({
    dataDir: temporaryDirectory(),
    nodeId: `n${at}`,
    listen: { host: "127.0.0.1", port: ports[at] ?? 0 },
    cluster: { initialNodes },
  });
  return [member(0), member(1), member(2)];
}

function errorOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => error);
}

async function eventsOf(runtime: WorkflowRuntime, id: string): Promise<string[]> {
  const types: string[] = [];
  for await (const { type } of runtime.getRun(id).history()) types.push(type);
  return types;
}

function journalOf({ dataDir }: RuntimeOptions): string[] {
  if (dataDir === undefined) return [];
  const names = readdirSync(join(dataDir, "journal")).map((name) => join("journal", name));
  return [...names, "WITNESS"].map((name) => readFileSync(join(dataDir, name), "latin1"));
}

/** Runs the command in this process, which has the bugs. */
async function printed(dataDir: string, json: boolean): Promise<string> {
  // The command refuses variables that are not options.
  vi.stubEnv("RAFTWORK_FULL", "");
  using write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  using _ = vi.spyOn(process, "once").mockReturnValue(process);
  const made = backup(newFile(), { file: undefined, flags: { dataDir } }, { offline: true, json });
  await expect(made).rejects.toMatchObject({
    exitCode: 1,
    message: expect.stringMatching(/incomplete/),
  });
  return write.mock.calls.map(([text]) => String(text)).join("");
}

async function command(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await new Child([built.command, "backup", ...args], { env: {} })
    .ended;
  return `${code} ${stderr}${stdout}`;
}

const CASES = ["inline", "thread", "cluster", "postgres"]
  .flatMap((kind) => ["throws", "malformed"].map((bug) => ({ kind, bug })))
  .filter(({ kind, bug }) => IS_FULL || kind !== "thread" || bug === "throws");

test.each(CASES)(
  "runs continue from before an entry that fails ($kind, $bug)",
  async ({ kind, bug }) => {
    const [nodes, lines] = [await nodesOf(kind), [] as LogLine[]];
    const runtimes = await Promise.all(nodes.map((node) => open(node, lines)));
    const at = await vi.waitFor(() => {
      const found = runtimes.findIndex((one) => one.cluster.info().leaderNodeId === one.nodeId);
      expect(found).not.toBe(-1);
      return found;
    }, EVENTUALLY);
    const [runtime, node] = [runtimes[at] as WorkflowRuntime, nodes[at] as RuntimeOptions];
    await runtime.startWorkflow(order, undefined, { workflowId: "good" });
    const bad = await runtime.startWorkflow(order, undefined, { workflowId: "bad" });
    const waiting = errorOf(bad.waitForCompletion());
    await bad.signal("go", bug);

    const flags = node.log ? "--log URL" : "--data-dir";
    const pattern = `entry \\d+ \\(Checkpoint of run "bad"\\).* \`raftwork backup FILE --offline ${flags}`;
    const message = expect.stringMatching(new RegExp(pattern)) as string;
    const name = bug === "throws" ? "InvariantError" : "MalformedBytesError";
    expect(await waiting).toMatchObject({ code: "ERR_RUNTIME_CLOSED", message, cause: { name } });
    expect(await errorOf(bad.describe())).toMatchObject({ message });
    const fatal = lines.find((line) => line.message.startsWith("fatal"))?.fields["err"];
    expect(fatal).toMatchObject({ name, message, stack: message });
    expect(String(fatal)).not.toContain("secret");
    await Promise.all(runtimes.map((one) => one.close({ drain: 0 })));
    // With Raft, a node may learn only after `open` that the entry is committed.
    const reopened = nodes.map((one) => open(one));
    const reads = reopened.map(async (one) => (await one).getRun("good").describe());
    expect(await errorOf(Promise.race(reads))).toMatchObject({ message });
    await Promise.allSettled(reopened.map(async (one) => (await one).close({ drain: 0 })));

    const [file, journal] = [newFile(), journalOf(node)];
    const { index, leftOut, commitIndex } = await backupOffline(file, node, NEVER);
    const failed = { index: index + 1, command: "Checkpoint", workflowIds: ["bad"] };
    expect(leftOut).toMatchObject({ failed, commands: expect.arrayContaining([failed]) });
    expect(String(fatal)).toContain(`entry ${failed.index} `);
    expect(commitIndex !== undefined).toBe(kind === "cluster");
    expect(journalOf(node).join() === journal.join()).toBe(true);
    if (kind === "cluster")
      expect(await printed(node.dataDir ?? "", false)).toContain("a majority of the voters");

    const [{ dataDir, log }] = await nodesOf(node.log ? "postgres" : "inline");
    await WorkflowRuntime.restore(file, { dataDir, log });
    const restored = await open({ dataDir, log });
    expect(await eventsOf(restored, "bad")).toEqual(["RunStart", "Signal"]);
    // Otherwise the release would run its step again, and meet the same bug.
    await restored.getRun("bad").terminate();
    await restored.cluster.release();
    await restored.getRun("good").signal("go", "fine");
    expect(await restored.getRun("good").waitForCompletion()).toBe("secret-fine");
  },
);

test("a restored node can terminate the failing run without executing its workflow", async () => {
  const marker = defineWorkflow({ name: "marker", version: 1 }, async (ctx) => {
    await ctx.replicatedVar("word", THROWS);
  });
  const [dataDir, target, file] = [temporaryDirectory(), temporaryDirectory(), newFile()];
  const runtime = await open({ dataDir, workflows: [marker] });
  await errorOf(runtime.runWorkflow(marker, undefined, { workflowId: "bad" }));
  await runtime.close();
  expect((await backupOffline(file, { dataDir }, NEVER)).leftOut).not.toBeNull();
  await WorkflowRuntime.restore(file, { dataDir: target });
  const restored = await open({ dataDir: target });
  await restored.getRun("bad").terminate();
  await restored.cluster.release();
  await restored.close();
  const complete = await open({ dataDir: target, workflows: [marker] });
  expect(await complete.getRun("bad").describe()).toMatchObject({ status: "terminated" });
});

test("a batch is left out as a whole, and its commands are listed", async () => {
  const dataDir = temporaryDirectory();
  const runtime = await open({ dataDir });
  const ids = Array.from({ length: 30 }, (_, n) => `\u202eorder-${n}`);
  const runs = await Promise.all(
    ids.map((workflowId) => runtime.startWorkflow(order, undefined, { workflowId })),
  );
  await Promise.allSettled(runs.map((run, n) => run.signal("other", n === 2 ? THROWS : "")));
  await runtime.close();

  const text = await printed(dataDir, false);
  expect(text).toMatch(/Cannot apply entry \d+ \(Signal of run "\\u202eorder-2"\): planted\n/);
  expect(text).toContain("and 10 more; see --json");
  expect(text).not.toMatch(/secret|\u202e|member/);
  const result = JSON.parse(await printed(dataDir, true)) as { file: string };
  const commands = ids.map((id) => ({ command: "Signal", workflowIds: [id] }));
  expect(result).toMatchObject({ leftOut: { commandCount: 30, commands } });
  const target = { dataDir: temporaryDirectory() };
  await WorkflowRuntime.restore(result.file, target);
  const restored = await open(target);
  for (const id of ids) expect(await eventsOf(restored, id)).toEqual(["RunStart"]);
});

test("the command backs up a healthy, encrypted directory whole, and refuses wrong sources", async () => {
  const [dataDir, file, keyFile, wrong] = [temporaryDirectory(), newFile(), newFile(), newFile()];
  writeFileSync(keyFile, keyFileOf("k1"));
  writeFileSync(wrong, keyFileOf("k2"));
  const runtime = await open({ dataDir, encryption: { keyFile } });
  await runtime.startWorkflow(order, undefined, { workflowId: "good" });
  const refusal = (options: RuntimeOptions) => errorOf(backupOffline(file, options, NEVER));
  expect(await refusal({ dataDir })).toMatchObject({ code: "ERR_DATA_DIR_LOCKED" });
  await runtime.close();
  for (const encryption of [undefined, { keyFile: wrong }])
    expect(await refusal({ dataDir, encryption })).toMatchObject({ code: "ERR_ENCRYPTION_KEY" });
  expect(await refusal({ dataDir: file })).toMatchObject({ code: "ERR_INVALID_ARGUMENT" });
  expect(existsSync(file)).toBe(false);

  const args = [file, "--data-dir", dataDir, "--encryption-key-file", keyFile];
  expect(await command(...args)).toMatch(/^2 .*need --offline/);
  expect(await command(...args, "--offline")).toMatch(
    /^0 .*key k1.*1 of order@1.*Nothing was left out/s,
  );
  const target = { dataDir: temporaryDirectory(), encryption: { keyFile } };
  await WorkflowRuntime.restore(file, target);
  expect(await eventsOf(await open(target), "good")).toEqual(["RunStart"]);
});

test("a database is only read, from its snapshot to the end of a long log", async () => {
  const [url, empty, first, file] = [
    await server.createDatabase(),
    await server.createDatabase(),
    newFile(),
    newFile(),
  ];
  const old = await open({ dataDir: temporaryDirectory() });
  await old.startWorkflow(order, undefined, { workflowId: "good" });
  await old.backup(first);
  const log = postgresLog({ url });
  await WorkflowRuntime.restore(first, { log });
  const runtime = await open({ log });
  for (let n = 0; n < 9; n += 1)
    await runtime.getRun("good").signal("other", randomBytes(200_000).toString("hex"));
  await runtime.close();

  await query(url, "create user reader in role pg_read_all_data");
  expect(await command(file, "--offline", "--log", url.replace("test@", "reader@"))).toMatch(
    /^0 .*Nothing was left out/s,
  );
  const target = { dataDir: temporaryDirectory() };
  await WorkflowRuntime.restore(file, target);
  expect(await eventsOf(await open(target), "good")).toHaveLength(10);

  const refusal = (at: string) =>
    errorOf(backupOffline(newFile(), { log: postgresLog({ url: at }) }, NEVER));
  expect(await refusal(empty)).toMatchObject({ code: "ERR_DATABASE_MISMATCH" });
  expect(await query(empty, "select from pg_namespace where nspname = 'raftwork'")).toEqual([]);
  expect(await refusal(server.url("missing"))).toMatchObject({ code: "ERR_DATABASE_UNAVAILABLE" });
  await query(url, "delete from raftwork.log where idx = (select max(idx) - 2 from raftwork.log)");
  expect(await refusal(url)).toMatchObject({ code: "ERR_DATABASE_LOST_COMMITS" });
});
