/**
 * Goal: a runtime is a good guest in a process that handles its own rejections, is debugged,
 * reloads modules, or was started with unusual flags. Method: processes of the built package.
 */
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import ts from "typescript";
import { beforeEach, expect, test } from "vitest";
import { Child } from "../../support/processes/child.ts";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { programsOf, root } from "../../system/examples/programs.ts";

let directory = "";

beforeEach(async () => {
  directory = temporaryDirectory();
  await mkdir(join(directory, "node_modules"));
  await symlink(root, join(directory, "node_modules/raftwork"));
});

function start(source: string, flags: readonly string[] = []): Child {
  const env = { ...process.env, RAFTWORK_DATA_DIR: "data" };
  return Child.evaluate(source, { cwd: directory, env }, flags);
}

const IMPORT = 'import { defineWorkflow, WorkflowRuntime } from "raftwork";';
const UNCAUGHT =
  'process.on("uncaughtException", (error, origin) => console.log(origin, error.code ?? error.message));';

test.each([
  { how: "no listener", setUp: "", mode: "throw" },
  {
    how: "a listener for one",
    setUp: 'process.once("unhandledRejection", () => console.log("one"));' + UNCAUGHT,
    mode: "throw",
  },
  { how: "a listener for exceptions", setUp: UNCAUGHT, mode: "throw" },
  { how: "no listener", setUp: "", mode: "warn-with-error-code" },
  { how: "a listener for exceptions", setUp: UNCAUGHT, mode: "strict" },
])(
  "the program's rejections end as without a runtime: $how, mode $mode",
  async ({ setUp, mode }) => {
    const outcome = async (open: string): Promise<unknown> => {
      const source = `${setUp}
      const runtime = ${open};
      const listeners = process.listenerCount("unhandledRejection");
      for (const reasons of [[new Error("first")], [new Error("second"), "a text"]]) {
        for (const reason of reasons) Promise.reject(reason);
        await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
      }
      console.log(listeners - process.listenerCount("unhandledRejection"), "listeners left");
      await runtime?.close();`;
      const { code, stdout, stderr } = await start(source, [`--unhandled-rejections=${mode}`])
        .ended;
      return { code, stdout, isShown: stderr.includes("Error: first") };
    };
    const open = 'await (await import("raftwork")).WorkflowRuntime.open({ logLevel: "silent" })';
    expect(await outcome(open)).toEqual(await outcome("null"));
  },
);

test("a program that keeps failing right after its start gets no healthy run blocked", async () => {
  const program = (rest: string): Promise<{ stdout: string }> =>
    start(`${IMPORT}
      const long = defineWorkflow({ name: "long", version: 1 }, async (ctx) => {
        for (let at = 0; at < 500; at += 1) await ctx.step("add", () => at);
        await ctx.step("wait", () => globalThis.wait());
        return "done";
      });
      const runtime = await WorkflowRuntime.open({ workflows: [long], logLevel: "silent" });
      ${rest}`).ended;
  await program(
    'globalThis.wait = () => process.exit(); await runtime.startWorkflow(long, null, { workflowId: "w" });',
  );
  // While the run is being replayed.
  const fails =
    'setImmediate(() => setImmediate(() => { throw new Error("the port is in use"); }));';
  for (let count = 0; count < 5; count += 1) await program(fails);
  const { stdout } = await program(`globalThis.wait = () => {};
    runtime.events.on("runBlocked", () => process.exit());
    console.log(await runtime.getRun("w").waitForCompletion());
    await runtime.close();`);
  expect(stdout).toBe("done\n");
});

test("a caller's rejection is its own, although a run's function has just answered its call", async () => {
  const { stdout, stderr } = await start(`${IMPORT} ${UNCAUGHT}
    const asked = defineWorkflow({ name: "asked", version: 1 }, async (ctx) => {
      ctx.onQuery("answers", () => 1);
      ctx.onQuery("throws", () => null.field);
      ctx.onUpdate("refused", { validate: () => null.field, handle: () => {} });
      await ctx.waitForSignal("end");
    });
    const calls = {
      query: (run) => run.query("answers"),
      failedQuery: (run) => run.query("throws"),
      refusedUpdate: (run) => run.update("refused"),
      endedQuery: (run) => run.signal("end").then(() => run.waitForCompletion()).then(() => run.query("answers")),
    };
    const runtime = await WorkflowRuntime.open({ workflows: [asked] });
    for (const [name, call] of Object.entries(calls)) {
      const run = await runtime.startWorkflow(asked);
      // The function has yet to consume the signal, so the call waits for a turn.
      await run.signal("other");
      await call(run).catch(() => {});
      Promise.reject(new Error(name));
      await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    }
    await runtime.close();`).ended;
  const names = ["query", "failedQuery", "refusedUpdate", "endedQuery"];
  expect(stdout).toBe(names.map((name) => `unhandledRejection ${name}\n`).join(""));
  expect(stderr).not.toContain("a rejection was unhandled");
});

test("a run is not suspected when its process is stopped at a breakpoint", async () => {
  const source = (turnTimeout: string): string => `${IMPORT}
    const held = defineWorkflow({ name: "held", version: 1 }, async (ctx) => {
      debugger;
      return ctx.step("one", () => "done");
    });
    const runtime = await WorkflowRuntime.open({ workflows: [held], turnTimeout: "${turnTimeout}" });
    const options = { workflowId: "held", ifRunning: "useExisting" };
    console.log(await runtime.runWorkflow(held, undefined, options));
    await runtime.close();`;
  // The third and fourth start are those in which the guard against crash loops watches each run.
  for (const holdMs of [1000, 0, 0, 0]) {
    const debugged = start(source("50ms"), ["--inspect-wait=127.0.0.1:0"]);
    const [url] = /ws:\S+/.exec(await debugged.line("ws:", "stderr")) ?? [];
    const client = `const socket = new WebSocket("${url}");
      socket.onopen = () => ["Debugger.enable", "Runtime.runIfWaitingForDebugger"]
        .forEach((method, id) => socket.send(JSON.stringify({ id, method })));
      socket.onmessage = ({ data }) => {
        if (JSON.parse(data).method === "Debugger.paused") setTimeout(console.log, ${holdMs}, "held");
      };`;
    const flags = "WebSocket" in globalThis ? [] : ["--experimental-websocket"];
    const inspector = start(client, flags);
    await inspector.line();
    const { code, stderr } = await debugged.kill();
    expect(code).toBeNull();
    expect(stderr).not.toContain("ERR_WORKFLOW_STUCK");
  }
  expect(await start(source("1m")).ended).toMatchObject({ code: 0, stdout: "done\n" });
});

test("the guide's recipe for reloading runs the new code, and a start with a foreign definition warns once", async () => {
  const programs = programsOf("docs/guide/in-your-application.md");
  const recipe = programs.find(({ code }) => code.includes("sharedRuntime("))?.code ?? "";
  const compilerOptions = { target: ts.ScriptTarget.ES2022, module: ts.ModuleKind.ES2022 };
  const { outputText } = ts.transpileModule(recipe, { compilerOptions });
  await writeFile(join(directory, "old.mjs"), outputText);
  await writeFile(join(directory, "new.mjs"), outputText.replace("hello", "hi"));
  const { stdout, stderr } = await start(`${IMPORT}
    const old = await import("./old.mjs");
    await import("./new.mjs");
    const runtime = await old.getRuntime();
    const foreign = defineWorkflow({ name: "greet", version: 1 }, async () => "other");
    await runtime.runWorkflow(foreign);
    await runtime.runWorkflow(foreign);
    await runtime.close();`).ended;
  expect(stdout).toBe("hello\nhi\n");
  expect(stderr.match(/another definition than the registered one/g)).toHaveLength(1);
});

test("the log names the remedies for a run that changed code has blocked", async () => {
  const { stderr } = await start(`${IMPORT}
    for (const name of ["old", "new"]) {
      const edited = defineWorkflow({ name: "edited", version: 1 }, async (ctx) => {
        await ctx.step(name, () => 1);
        ctx.onQuery("passed", () => true);
        await ctx.waitForSignal("never");
      });
      const runtime = await WorkflowRuntime.open({ workflows: [edited] });
      if (name === "new") await runtime.getRun("run").query("passed").catch(() => {});
      else {
        const run = await runtime.startWorkflow(edited, undefined, { workflowId: "run" });
        while (!(await run.query("passed").catch(() => false)));
      }
      await runtime.close();
    }`).ended;
  expect(stderr).toMatch(/ctx\.isPatched.*new version.*terminate.*empty data directory/);
});

const RETRIED = `const retried = defineWorkflow({ name: "retried", version: 1 }, async (ctx) => {
    const flaky = ({ attempt }) => attempt === 1 ? null.field : new Map([[1, "done"]]);
    const map = await ctx.step("flaky", flaky, { retry: { initialInterval: 1 } });
    await ctx.sleep(1);
    return map.get(1);
  });
  const runtime = await Runtime.open({ workflows: [retried] });
  console.log(await runtime.runWorkflow(retried));
  await runtime.close();`;
const REAL = `${IMPORT} const Runtime = WorkflowRuntime; ${RETRIED}`;

test("open refuses frozen intrinsics, before a run can fail because of them", async () => {
  const { stdout } = await start(UNCAUGHT + REAL, ["--frozen-intrinsics"]).ended;
  expect(stdout).toContain("ERR_INVALID_ARGUMENT");
});

test("open refuses a Node.js that lacks Temporal, and names the version to install", async () => {
  const { stderr } = await start(`delete globalThis.Temporal; ${REAL}`).ended;
  expect(stderr).toMatch(/InvalidArgumentError: .*version of Node.js.*26 or later/);
});

test("open names the permission model when that denies the native module", async () => {
  const flags = ["--permission", "--allow-fs-read=*", "--allow-fs-write=*"];
  const { stderr } = await start(REAL, flags).ended;
  expect(stderr).toMatch(/InvalidArgumentError: .*without the permission model/);
});

test("a test runtime works when the global timers were faked before the import", async () => {
  const source = `for (const name of ["setTimeout", "setImmediate"]) globalThis[name] = () => ({});
    const { defineWorkflow } = await import("raftwork");
    const { TestRuntime: Runtime } = await import("raftwork/testing");
    ${RETRIED}`;
  expect(await start(source).ended).toMatchObject({ stdout: "done\n" });
});
