/**
 * Goal: after a restart, code that spins or kills the process blocks only its own run. Method: real
 * processes on a real disk; the test kills a process that hangs. Each process runs a script against
 * the built package, which starts faster.
 */

import { existsSync, readFileSync, statSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { defineWorkflow, type RuntimeOptions, WorkflowRuntime } from "../../../src/index.ts";
import { BootRecords } from "../../../src/runtime/watch/crash-loop-guard.ts";
import { TurnWatch } from "../../../src/runtime/watch/turn-watch.ts";
import { type Logger, silentLogger } from "../../../src/util/base/logger.ts";
import { unguarded } from "../../../src/util/system/async-context.ts";
import { Child } from "../../support/processes/child.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { untilAllSleep } from "../../support/sleeping.ts";

/** Timeout of a wait, reached only if its condition never holds. */
const PATIENT = { timeout: 30_000 };
const root = fileURLToPath(new URL("../../..", import.meta.url));
let dataDir = "";

beforeEach(() => {
  dataDir = temporaryDirectory();
});

/** Starts a process that lives until it is killed, unless its script ends it. */
function start(options: RuntimeOptions, script: string): Child {
  const source = `
    import { defineWorkflow, WorkflowRuntime } from "raftwork";
    const options = ${JSON.stringify({ dataDir, ...options })};
    ${script}`;
  return Child.evaluate(source, { cwd: root });
}

/** Two runs: one waits, the other spins once its step is done. */
const SPINS = `
  const waiter = defineWorkflow({ name: "waiter", version: 1 }, async (ctx) => ctx.waitForSignal("go"));
  const spinner = defineWorkflow({ name: "spinner", version: 1 }, async (ctx) => {
    await ctx.step("before", () => 1);
    for (;;);
  });
  const runtime = await WorkflowRuntime.open({ ...options, workflows: [waiter, spinner] });
  await runtime.startWorkflow(waiter, undefined, { workflowId: "waits" });
  await runtime.startWorkflow(spinner, undefined, { workflowId: "spins" });
`;
const waiter = defineWorkflow({ name: "waiter", version: 1 }, async (ctx) =>
  ctx.waitForSignal<string>("go"),
);
let calls = 0;
const mended = defineWorkflow({ name: "spinner", version: 1 }, async (ctx) => {
  calls += 1;
  await ctx.step("before", () => 1);
  return "went on";
});

function open(options: RuntimeOptions = {}): Promise<WorkflowRuntime> {
  return WorkflowRuntime.open({
    dataDir,
    workflows: [waiter, mended],
    logLevel: "silent",
    ...options,
  });
}

test("with logFormat text, the thread reports an endless loop in a readable line", async () => {
  const script = SPINS.replace('"spins"', '"spins\\u202e"');
  const boot = start({ turnTimeout: 300, logFormat: "text" }, script);
  expect(await boot.line("has not returned", "stderr")).toMatch(
    /^[\d:.]{12} ERROR a turn .* workflowId=spins\\u202e .*code=ERR_WORKFLOW_STUCK$/,
  );
});

describe("the check of the sleeping runs", () => {
  const IDS = ["a", "b", "c"];
  /**
   * Deploys `body` as the code of the sleeping runs, and prints a line once a run of another
   * workflow has outlasted the check.
   */
  const deployment = (body: string): string => `
    const waiter = defineWorkflow({ name: "waiter", version: 1 }, async (ctx) => { ${body} });
    const later = defineWorkflow({ name: "later", version: 1 }, async (ctx) => ctx.sleep(2500));
    const runtime = await WorkflowRuntime.open({ ...options, workflows: [waiter, later] });
    await runtime.runWorkflow(later);
    console.log("survived");
  `;

  beforeEach(async () => {
    await using runtime = await open({ idleEviction: 10 });
    for (const workflowId of IDS) await runtime.startWorkflow(waiter, undefined, { workflowId });
    await untilAllSleep(runtime);
  });

  test("does not meet an endless loop at a second start", async () => {
    const options = { turnTimeout: 300, onStuckTurn: "exit" } as const;
    const first = start(options, deployment("for (;;);"));
    await first.line("has not returned", "stderr");
    await first.kill();
    const second = start(options, deployment("for (;;);"));
    expect(await second.line("survived")).toContain("survived");
    expect(await second.line("ERR_WORKFLOW_STUCK", "stderr")).toContain("run blocked");
  });

  test("is left out after two crashes in a row", async () => {
    const kills = deployment('console.log("replayed"); process.kill(process.pid, "SIGKILL");');
    for (const _ of [1, 2]) {
      const boot = start({}, kills);
      await boot.line("replayed");
      await boot.kill();
    }
    expect(await start({}, kills).line("survived")).toContain("survived");
  });
});

describe.each(["onEviction", "always"] as const)("replay %s", (replay) => {
  test("an endless loop is reported within turnTimeout; after a restart its run is blocked, and others continue", async () => {
    const boot = start({ turnTimeout: 300, replay }, SPINS);
    const reported: unknown = JSON.parse(await boot.line("has not returned", "stderr"));
    expect(reported).toMatchObject({
      level: 50,
      code: "ERR_WORKFLOW_STUCK",
      workflowId: "spins",
      runNumber: 1,
      turnTimeoutMs: 300,
    });
    await boot.kill();

    calls = 0;
    {
      const blocked: unknown[] = [];
      await using runtime = await open({ replay });
      runtime.events.on("runBlocked", (event) => blocked.push(event));
      await runtime.events.once("runBlocked");
      const run = runtime.getRun(mended, "spins");
      expect(await run.describe()).toMatchObject({ status: "running", waitingFor: "blocked" });
      const other = runtime.getRun(waiter, "waits");
      await other.signal("go", "unharmed");
      expect(await other.waitForCompletion()).toBe("unharmed");
      expect(calls).toBe(0);
    }
    // It stays blocked across restarts, until it is retried.
    await using runtime = await open({ replay });
    await runtime.events.once("runBlocked");
    const run = runtime.getRun(mended, "spins");
    expect((await run.describe()).waitingFor).toBe("blocked");
    await run.retry();
    expect(await run.waitForCompletion()).toBe("went on");
    expect(existsSync(join(dataDir, "SUSPECTS"))).toBe(false);
  });
});

test.each(["inline", "thread"] as const)(
  "onStuckTurn exit: the process is ended by SIGKILL, with the Raft host %s",
  async (raftHost) => {
    const boot = start({ turnTimeout: 300, onStuckTurn: "exit", raftHost }, SPINS);
    await boot.line("has not returned", "stderr");
    expect(await boot.ended).toMatchObject({ code: null, signal: "SIGKILL" });
    await using runtime = await open();
    await runtime.events.once("runBlocked");
    expect((await runtime.getRun("spins").describe()).waitingFor).toBe("blocked");
    await runtime.getRun("spins").terminate();
    expect(existsSync(join(dataDir, "SUSPECTS"))).toBe(false);
  },
);

test("onStuckTurn exit: the process is ended even if its stderr is no longer read", async () => {
  const script = `
    const spinner = defineWorkflow({ name: "spinner", version: 1 }, async (ctx) => {
      await ctx.waitForSignal("go");
      for (;;);
    });
    const runtime = await WorkflowRuntime.open({ ...options, workflows: [spinner] });
    const run = await runtime.startWorkflow(spinner, undefined, { workflowId: "spins" });
    console.log("has begun");
    process.stdin.once("data", () => run.signal("go", null));
  `;
  const boot = start({ turnTimeout: 300, onStuckTurn: "exit" }, script);
  await boot.line("has begun");
  boot.process.stderr.destroy();
  boot.process.stdin.write("go");
  expect((await boot.ended).signal).toBe("SIGKILL");
});

test("turnTimeout: a turn that returns late is reported, but its run is not blocked; a step may take longer", async () => {
  const lines: string[] = [];
  const write = (fields: object, message: string): void => {
    lines.push(`${message} ${JSON.stringify(fields)}`);
  };
  const logger = { debug() {}, info() {}, warn: write, error: write, child: () => logger };
  const spin = (ms: number): void => {
    for (const until = performance.now() + ms; performance.now() < until;);
  };
  const slow = defineWorkflow({ name: "slow", version: 1 }, async (ctx, inStep: boolean) => {
    if (inStep) return ctx.step("slow", () => spin(1200));
    unguarded(() => spin(1200));
    return ctx.sleep(1);
  });
  await using runtime = await WorkflowRuntime.open({
    dataDir,
    workflows: [slow],
    turnTimeout: 500,
    logger,
  });
  await runtime.runWorkflow(slow, true, { workflowId: "step" });
  expect(lines).toEqual([]);
  await runtime.runWorkflow(slow, false, { workflowId: "turn" });
  // The watch thread reports it whenever it is scheduled.
  await vi.waitUntil(() => lines.length > 0, { timeout: 30_000 });
  expect(lines).toHaveLength(1);
  expect(lines[0]).toContain("a turn took longer than turnTimeout");
  expect(lines[0]).toContain('"workflowId":"turn"');
  expect(existsSync(join(dataDir, "SUSPECTS"))).toBe(false);
});

test("a run that kills the process whenever it is loaded is eventually identified, and others continue", async () => {
  const script = `
    const waiter = defineWorkflow({ name: "waiter", version: 1 }, async (ctx) => ctx.waitForSignal("go"));
    const killer = defineWorkflow({ name: "spinner", version: 1 }, async (ctx) => {
      await ctx.step("before", () => 1);
      process.kill(process.pid, "SIGKILL");
    });
    const runtime = await WorkflowRuntime.open({ ...options, workflows: [waiter, killer] });
    await runtime.startWorkflow(waiter, undefined, { workflowId: "waits" });
    await runtime.startWorkflow(killer, undefined, { workflowId: "kills" });
    while ((await runtime.getRun("kills").describe()).waitingFor !== "blocked") await new Promise(setImmediate);
    await runtime.close();
  `;
  let crashes = 0;
  while ((await start({}, script).ended).signal === "SIGKILL") expect(++crashes).toBeLessThan(10);
  expect(crashes).toBeGreaterThanOrEqual(4);
  await using runtime = await open();
  await runtime.events.once("runBlocked");
  expect((await runtime.getRun("kills").describe()).waitingFor).toBe("blocked");
  const other = runtime.getRun(waiter, "waits");
  await other.signal("go", "unharmed");
  expect(await other.waitForCompletion()).toBe("unharmed");
  await runtime.getRun(mended, "kills").retry();
  expect(await runtime.getRun(mended, "kills").waitForCompletion()).toBe("went on");
});

test("a run that spins in its first turn, before anything of it is saved, is blocked after a restart", async () => {
  const script = `
    const spinner = defineWorkflow({ name: "spinner", version: 1 }, async () => { for (;;); });
    const runtime = await WorkflowRuntime.open({ ...options, workflows: [spinner] });
    await runtime.startWorkflow(spinner, undefined, { workflowId: "spins" });
  `;
  const boot = start({ turnTimeout: 300, onStuckTurn: "exit" }, script);
  expect((await boot.ended).signal).toBe("SIGKILL");
  calls = 0;
  await using runtime = await open();
  const run = runtime.getRun(mended, "spins");
  await vi.waitUntil(async () => (await run.describe()).waitingFor === "blocked", PATIENT);
  expect(calls).toBe(0);
  await run.retry();
  expect(await run.waitForCompletion()).toBe("went on");
});

test("a run that kills the process in its first turn is eventually identified, and others continue", async () => {
  const script = (start: string): string => `
    const killer = defineWorkflow({ name: "spinner", version: 1 }, async () => {
      process.kill(process.pid, "SIGKILL");
    });
    const waiter = defineWorkflow({ name: "waiter", version: 1 }, async (ctx) => ctx.waitForSignal("go"));
    const runtime = await WorkflowRuntime.open({ ...options, workflows: [waiter, killer] });
    ${start}
    await runtime.getRun("kills").waitForCompletion();
  `;
  const first = `
    await runtime.startWorkflow(waiter, undefined, { workflowId: "waits" });
    await runtime.startWorkflow(killer, undefined, { workflowId: "kills" });`;
  expect((await start({}, script(first)).ended).signal).toBe("SIGKILL");
  // Whoever starts the process again starts nothing else in it.
  for (let boot = 1; boot < 4; boot += 1) {
    expect((await start({}, script("")).ended).signal).toBe("SIGKILL");
  }
  await using runtime = await open();
  const run = runtime.getRun(mended, "kills");
  await vi.waitUntil(async () => (await run.describe()).waitingFor === "blocked", PATIENT);
  const other = runtime.getRun(waiter, "waits");
  await other.signal("go", "unharmed");
  expect(await other.waitForCompletion()).toBe("unharmed");
  await run.retry();
  expect(await run.waitForCompletion()).toBe("went on");
});

/** Watches turns of 20 ms. */
function watchTurns(suspectsPath: string, logger: Logger = silentLogger): TurnWatch {
  return new TurnWatch({
    turnTimeoutMs: 20,
    onStuckTurn: "report",
    suspectsPath,
    nodeId: "node-1",
    isSilent: true,
    logger,
    onReturned: () => {},
  });
}

test("if the thread cannot start, a warning says what it needs", async () => {
  const lines: LogLine[] = [];
  // A function cannot be sent to a thread.
  const watch = watchTurns((() => {}) as never, recordingLogger(lines));
  await watch.close();
  expect(lines.map(({ message }) => message)).toEqual([
    expect.stringContaining("turn-watch-worker.mjs next to the bundle"),
  ]);
});

test("a run is identified although the line before its own was truncated", async () => {
  const suspectsPath = join(dataDir, "SUSPECTS");
  const cut = '{"workflowId":"oth';
  await writeFile(suspectsPath, cut);
  const watch = watchTurns(suspectsPath);
  const run = { workflowId: "spins", runNumber: 1 };
  watch.started(run, 0);
  while (!readFileSync(suspectsPath, "utf8").slice(cut.length).trimStart().endsWith("\n"));
  watch.ended();
  await watch.close();
  const book = new BootRecords(dataDir);
  expect(book.suspicionOf(run)).toBe("stuckTurn");
  book.close();
});

test("the report names the right run, however many others have had turns", async () => {
  const suspectsPath = join(dataDir, "SUSPECTS");
  const watch = watchTurns(suspectsPath);
  const turns = Array.from({ length: 3000 }, (_, at) => ({
    run: { workflowId: `wörkflow-${at}`, runNumber: 1 + at * 100 },
    watchId: 0,
  }));
  for (const turn of turns) {
    turn.watchId = watch.started(turn.run, 0);
    watch.ended();
  }
  const spins = turns[1500] as (typeof turns)[number];
  watch.started(spins.run, spins.watchId);
  // The file is created before its line is written.
  while (!existsSync(suspectsPath) || statSync(suspectsPath).size === 0);
  watch.ended();
  await watch.close();
  expect(JSON.parse(await readFile(suspectsPath, "utf8"))).toEqual({
    ...spins.run,
    why: "stuckTurn",
  });
});

describe("unwritable guard files do not stop the node", () => {
  const suspect = { workflowId: "suspect", runNumber: 1, why: "stuckTurn" };

  test("a turn returns late, and SUSPECTS cannot be written: the node continues and logs it", async () => {
    const lines: string[] = [];
    const write = (_fields: object, message: string): void => {
      lines.push(message);
    };
    const logger = { debug() {}, info() {}, warn: write, error: write, child: () => logger };
    await writeFile(join(dataDir, "SUSPECTS"), `${JSON.stringify(suspect)}\n`);
    await mkdir(join(dataDir, "SUSPECTS.new"));
    const slow = defineWorkflow({ name: "slow", version: 1 }, async (ctx, isLate: boolean) => {
      if (!isLate) return "quick";
      const before = readFileSync(join(dataDir, "SUSPECTS"), "utf8");
      // The thread has written it down; a while later it has said so, or in one of the turns that
      // follow.
      while (readFileSync(join(dataDir, "SUSPECTS"), "utf8") === before);
      unguarded(() => {
        for (const until = performance.now() + 300; performance.now() < until;);
      });
      await ctx.sleep(1);
      return "done";
    });
    await using runtime = await WorkflowRuntime.open({
      dataDir,
      workflows: [slow],
      turnTimeout: 50,
      logger,
    });
    const fatal: unknown[] = [];
    runtime.events.on("fatal", (event) => fatal.push(event));
    const run = await runtime.startWorkflow(slow, true, { workflowId: "late" });
    expect(await run.waitForCompletion()).toBe("done");
    await vi.waitUntil(async () => {
      await runtime.runWorkflow(slow, false);
      return lines.some((line) => line.includes("cannot read or write"));
    }, PATIENT);
    expect(fatal).toEqual([]);
  });

  test("a suspect run ends, and SUSPECTS cannot be written", async () => {
    const other = { ...suspect, workflowId: "other" };
    await writeFile(
      join(dataDir, "SUSPECTS"),
      [suspect, other].map((one) => `${JSON.stringify(one)}\n`).join(""),
    );
    await mkdir(join(dataDir, "SUSPECTS.new"));
    await using runtime = await open();
    const fatal: unknown[] = [];
    runtime.events.on("fatal", (event) => fatal.push(event));
    const run = await runtime.startWorkflow(waiter, undefined, { workflowId: "suspect" });
    await run.terminate();
    await runtime.runWorkflow(mended, undefined, { workflowId: "next" });
    expect(fatal).toEqual([]);
  });

  test("the node starts although the crash-loop guard's file cannot be opened or read", async () => {
    for (const file of ["LIFE", "SUSPECTS"])
      await mkdir(join(dataDir, file, "x"), { recursive: true });
    await using runtime = await open();
    expect(await runtime.runWorkflow(mended, undefined, { workflowId: "one" })).toBe("went on");
  });
});

describe("the crash-loop guard", () => {
  const run = { workflowId: 'a "quoted" id', runNumber: 3 };

  test.each([
    { ends: ["crash"], isRecovering: false },
    { ends: ["crash", "crash"], isRecovering: true },
    { ends: ["late crash", "crash"], isRecovering: true },
    { ends: ["crash", "late crash"], isRecovering: false },
    { ends: ["crash", "close"], isRecovering: false },
    { ends: ["close", "crash"], isRecovering: false },
  ])("after $ends it is active: $isRecovering", (one) => {
    for (const end of one.ends) {
      const book = new BootRecords(dataDir);
      if (end === "late crash") book.survived();
      if (end === "close") book.close();
      else book.abandon();
    }
    const last = new BootRecords(dataDir);
    expect(last.isRecovering).toBe(one.isRecovering);
    last.survived();
    expect(last.isRecovering).toBe(false);
    last.close();
  });

  test("suspects the run that was being loaded at two consecutive unclean exits, until it is cleared", () => {
    const other = { workflowId: "other", runNumber: 1 };
    const chance = new BootRecords(dataDir);
    chance.hydrating(other);
    chance.abandon();
    const first = new BootRecords(dataDir);
    expect(first.suspicionOf(other)).toBeUndefined();
    expect(first.isBlamed(other)).toBe(true);
    // It comes back this time, and another one does not.
    first.hydrating(other);
    first.hydrating(run);
    expect(first.isBlamed(other)).toBe(false);
    first.abandon();
    const again = new BootRecords(dataDir);
    expect(again.suspicionOf(run)).toBeUndefined();
    again.hydrating(run);
    again.abandon();
    const second = new BootRecords(dataDir);
    expect(second.suspicionOf(run)).toBe("uncleanEnd");
    expect(second.suspicionOf({ ...run, runNumber: 4 })).toBeUndefined();
    second.hydrating(run);
    second.hydrating(null);
    second.clearSuspicion({ ...run, workflowId: "other" });
    second.abandon();
    const third = new BootRecords(dataDir);
    expect(third.suspicionOf(run)).toBe("uncleanEnd");
    third.clearSuspicion(run);
    third.close();
    const fourth = new BootRecords(dataDir);
    expect(fourth.suspicionOf(run)).toBeUndefined();
    fourth.close();
    fourth.close();
  });

  test("reads a file that a crashed process left half written", async () => {
    await writeFile(join(dataDir, "LIFE"), '{"startedAt": 1');
    await writeFile(
      join(dataDir, "SUSPECTS"),
      `${JSON.stringify({ ...run, why: "stuckTurn" })}\nnull\n{"workflowId": 5}\n{"workflo`,
    );
    const book = new BootRecords(dataDir);
    expect(book.suspicionOf(run)).toBe("stuckTurn");
    expect(book.isRecovering).toBe(false);
    book.close();
    expect(await readFile(join(dataDir, "SUSPECTS"), "utf8")).toContain("quoted");
  });
});
