// Goal: commands start, message, change and end runs, and their exit codes report the outcome.
// Method: as in reads.alone.full.ts.
import { defineQueue, defineWorkflow, query, signal, update } from "raftwork";
import { afterEach, beforeEach, expect, test } from "vitest";
import { openServed, type Served } from "../server/support/served.ts";
import { replay, Shell } from "./support/transcripts.ts";

const cart = defineWorkflow(
  {
    name: "cart",
    version: 1,
    signals: { close: signal<boolean>() },
    queries: { count: query<() => number>() },
    updates: { add: update<(count: number) => number>() },
  },
  async (ctx, start: number) => {
    const count = await ctx.replicatedVar("count", start);
    ctx.onQuery("count", () => count.value);
    ctx.onUpdate("add", {
      handle: async (_ctx, by) => {
        if (by < 0) throw new RangeError("nothing is taken out");
        await count.set(count.value + by);
        return count.value;
      },
    });
    await ctx.waitForSignal("close");
    return count.value;
  },
);

const letter = defineWorkflow(
  { name: "letter", version: 1, queue: defineQueue({ name: "letters", concurrency: 1 }) },
  async (ctx) => ctx.waitForSignal("sent"),
);

let isFixed = false;
const print = defineWorkflow({ name: "print", version: 1 }, async (ctx, page: number) => {
  const render = (): void => {
    if (!isFixed) throw new Error(`page ${page} \u001b[2Jis\ntorn`);
  };
  await ctx.step("render", render, { retry: { maximumAttempts: 1 } });
});

const refunds = defineWorkflow({ name: "refunds", version: 1 }, async (ctx) => {
  const compensate = (): void => {
    if (!isFixed) throw new Error("bank is down");
  };
  await ctx
    .saga("pay", async (saga) => {
      await saga.step("charge", () => {}, { compensate, retry: { maximumAttempts: 1 } });
      throw new Error("no carrier");
    })
    .catch(() => {});
});

const offer = defineWorkflow({ name: "offer", version: 1 }, async (ctx) => {
  const price = await ctx.promise("price").value;
  await ctx.step("print", () => {});
  await ctx.promise("signature").value.catch((error: Error) => {
    throw new Error(`${String(price)} ${error.message}`);
  });
});

const book = defineWorkflow({ name: "book", version: 1 }, async (ctx) => {
  await ctx.runChild(print, 1).catch(() => {});
});

let served: Served;
let shell: Shell;
beforeEach(async () => {
  served = await openServed([refunds, cart, letter, print, offer, book]);
  shell = new Shell(served.server.url);
});
afterEach(async () => {
  shell.close();
  await served[Symbol.asyncDispose]();
});

test.each(["run", "messages", "changes", "queues", "completion"])(
  "commands of %s.txt",
  async (name) => {
    const { expected, actual } = await replay(name, shell);
    expect(actual).toBe(expected);
  },
);

test("the steps of a queue are listed and described", async () => {
  const queue = defineQueue({ name: "sms", perKey: { rate: { limit: 1, per: "1h" } } });
  const notify = defineWorkflow({ name: "notify", version: 1 }, async (ctx) =>
    Promise.all([1, 2, 3].map(() => ctx.step("send", () => {}, { queue, queueKey: "ada" }))),
  );
  await served.runtime.startWorkflow(served.runtime.registerWorkflow(notify));
  await expect
    .poll(() => served.runtime.getQueue("sms").describe())
    .toMatchObject({ steps: { waiting: 2, running: 0 } });
  const text = await shell.run("raftwork queue list; raftwork queue describe sms");
  expect(text).toMatch(/sms\s+2\s+0\s+steps\s+per key: 1 per .*\nSTEP KEY.*\nada\s+2\s+0\n/);
  expect(text).toMatch(/0\nsteps: 2 waiting, 0 running; per key: 1 per .*\n$/);
  expect(await shell.run("raftwork queue pause sms")).toContain("does not affect the steps");
});

test("causes are listed, also by the bare command in a terminal, and repaired", async () => {
  await Promise.allSettled([1, 2].map((page) => served.runtime.runWorkflow(print, page)));
  const terminal = "Object.assign(process.stdout,{isTTY:true,columns:100,getColorDepth:()=>1})";
  const [table, overview] = await Promise.all([
    shell.run("raftwork causes"),
    shell.run("raftwork", { NODE_OPTIONS: `--import=data:text/javascript,${terminal}` }),
  ]);
  expect(table).toMatch(/^CAUSE +RUNS +WHERE +ERROR\n\S{17} +2 +print \/ render +page … .+torn\n$/);
  expect(table).not.toContain("\u001b");
  expect(overview).toContain(`2 runs need attention, for 1 cause:\n\n${table}`);
  const [command = ""] = /raftwork fork --cause \S+/.exec(overview) ?? [];
  isFixed = true;
  expect(await shell.run(`${command}; ${command}`)).toMatch(
    /^Resumed 2 runs: .+\nNo runs have the cause .+\n\[exit code 3\]\n$/,
  );
});

test("the help lists every command in a group", async () => {
  const help = await shell.run("raftwork --help");
  // A command without a group would appear under "Commands:".
  expect(help.match(/^\S.*:$/gm)).toEqual([
    "Options:",
    "Run a node:",
    "Start and call runs:",
    "Inspect runs:",
    "Stop and repair runs:",
    "Manage the cluster:",
    "Manage data:",
    "Set up this command:",
  ]);
});

test("a closed pipe is not an error", async () => {
  const line = "set -o pipefail; raftwork --help | head -1";
  expect(await shell.run(line)).toBe("Usage: raftwork [options] [command]\n");
});

/**
 * Runs a command whose stdout and stderr are a pipe that has no reader, and prints its exit code.
 */
function withoutReader(command: string): string {
  return `exec 3> >(:); wait $!; ${command} >&3 2>&3; echo "exit code $?"`;
}

test("a command that changes runs finishes without a reader", async () => {
  const ids = ["unread-1", "unread-2", "unread-3", "unread-4"];
  for (const workflowId of ids) await served.runtime.startWorkflow(cart, 1, { workflowId });
  const output = await shell.run(withoutReader(`raftwork terminate ${ids.join(" ")} missing`));
  expect(output).toBe("exit code 3\n");
  for (const id of ids) {
    expect(await served.runtime.getRun(id).describe()).toMatchObject({ status: "terminated" });
  }
});

test("a command that follows a run ends without a reader", async () => {
  await served.runtime.startWorkflow(cart, 1, { workflowId: "followed" });
  expect(await shell.run(withoutReader("raftwork history followed --follow"))).toBe(
    "exit code 0\n",
  );
});

test("a node keeps running without a reader", async () => {
  // After the line "is up" and two more have failed, the module ends the process with a code of its
  // own.
  const module = `import { defineWorkflow } from "${new URL("../../lib/index.js", import.meta.url).href}";
    export const idle = defineWorkflow({ name: "idle", version: 1 }, async () => {});
    process.stdout.once("error", () => setImmediate(() => {
      process.stderr.write("unread");
      process.stdout.write("unread", () => setImmediate(() => process.exit(42)));
    }));`;
  const start = "raftwork start idle.mjs --data-dir data --server-listen false";
  const output = await shell.run(`echo '${module}' > idle.mjs; ${withoutReader(start)}`);
  expect(output).toBe("exit code 42\n");
});

test("bash completes commands and ids, also after a colon and when loaded twice", async () => {
  await served.runtime.startWorkflow(cart, 1, { workflowId: "only:71" });
  const load = "source <(raftwork completion bash)";
  // Bash passes the part of the word after the last colon.
  const completed = (line: string): Promise<string> =>
    shell.run(
      `readonly ShellCompDirectiveError=1; ${load}; ${load}; COMP_LINE="${line}" COMP_POINT=${line.length}; ` +
        `__raftwork_complete raftwork "${line.split(/[ :]/).at(-1)}"; echo "\${COMPREPLY[@]}"`,
    );
  expect(await completed("raftwork desc")).toBe("describe\n");
  expect(await completed("raftwork describe onl")).toBe("only:71\n");
  expect(await completed("raftwork describe only:")).toBe("71\n");
});

test("runs are dismissed and deleted, by id and by cause", async () => {
  isFixed = false;
  const fail = (page: number) =>
    served.runtime.runWorkflow(print, page, { workflowId: `p-${page}` });
  await Promise.allSettled([1, 2, 3].map(fail));
  const cause = "$(raftwork causes 2>/dev/null | tail -1 | cut -d' ' -f1)";
  expect(await shell.run("raftwork dismiss p-1 --reason torn")).toBe("p-1  dismissed\n");
  expect(await shell.run("raftwork describe p-1")).toContain(", dismissed: torn\n");
  expect(await shell.run("raftwork delete p-2 --children")).toBe("p-2  deleted\n");
  const refused = (answer: string) =>
    shell.run(`printf '${answer}' | raftwork delete --cause ${cause} 2>&1; echo "exit $?"`);
  expect(await refused("")).toContain("nothing was deleted. Scripts pass --yes.\nexit 2\n");
  expect(await refused("n")).toContain("Delete 1 run, and all earlier runs of each id? [y/N] Noth");
  expect(await refused("n")).toContain("Children that are not in this cause stay");
  expect(await refused("y")).toContain("Deleted 1 run\nexit 0\n");
  await fail(4).catch(() => {});
  expect(await shell.run(`raftwork delete --cause ${cause} --yes`)).toBe("Deleted 1 run\n");
  expect(await shell.run("raftwork list -q")).toBe("p-1\n");
  isFixed = true;
  await fail(5);
  expect(await shell.run("raftwork dismiss p-5 2>&1 || echo refused")).toContain(
    'Expected a failed run of "p-5" to dismiss, found one that is completed\nrefused\n',
  );
});

test("describe names the command that retries an owed compensation, and dismiss settles one", async () => {
  isFixed = false;
  for (const workflowId of ["it's", "r-2"])
    await served.runtime.runWorkflow(refunds, undefined, { workflowId });
  isFixed = true;
  const described = await shell.run(`raftwork describe "it's"`);
  expect(described).toContain("; owes a compensation\n");
  await shell.run(/Retry it: (.*)/.exec(described)?.[1] ?? "false");
  await served.runtime.getRun("it's", { runNumber: 2 }).waitForCompletion();
  expect(await shell.run("raftwork dismiss r-2")).toBe(
    "r-2  dismissed. This run owes a compensation. That is given up.\n",
  );
  expect((await served.runtime.countNeedsLook()).all).toBe(0);
});

test("a child that was cut off outlasts its parent's dismissal, and a cancelled fork undoes it", async () => {
  const { runtime } = served;
  const log: string[] = [];
  const child = runtime.registerWorkflow("child", 1, async (ctx) =>
    ctx.saga("pay", async (saga) => {
      await saga.step("charge", () => {}, { compensate: () => void log.push("refund") });
      await saga.sleep("1d");
    }),
  );
  const parent = runtime.registerWorkflow("parent", 1, async (ctx) => {
    await ctx.startChild(child, undefined, { workflowId: "child", parentClosePolicy: "terminate" });
    await ctx.waitForSignal("fail");
    throw new Error("no stock");
  });
  const run = await runtime.startWorkflow(parent, undefined, { workflowId: "parent" });
  const described = () => runtime.getRun("child").describe();
  await expect.poll(described).toMatchObject({ historyLength: 2 });
  await run.signal("fail");
  await expect.poll(described).toMatchObject({ needsLook: "saga" });
  expect(await shell.run("raftwork dismiss parent")).toBe("parent  dismissed\n");
  await shell.run("raftwork fork child --cancelled");
  await expect.poll(described).toMatchObject({ status: "cancelled", needsLook: null });
  expect(log).toEqual(["refund"]);
});

test("promises are settled by name, and a dry run names what a fork would repeat", async () => {
  const run = await served.runtime.startWorkflow(offer, undefined, { workflowId: "o-1" });
  expect(await shell.run('raftwork resolve o-1 prize 12 2>&1; echo "exit $?"')).toMatch(
    /Expected one waiting promise with the name or key "prize", found .*\nexit 3\n$/,
  );
  expect(await shell.run("raftwork resolve o-1 price 12")).toBe("o-1  resolved promise price\n");
  await expect.poll(async () => (await served.get("/runs/o-1")).text).toContain("signature");
  expect(await shell.run("raftwork reject o-1 signature torn")).toBe(
    "o-1  rejected promise signature\n",
  );
  await expect(run.waitForCompletion()).rejects.toThrow("12 torn");
  expect(await shell.run("raftwork fork o-1 --from 0 --dry-run")).toBe(
    "o-1  Completed steps that would run again:\n  offer / print\n",
  );
  const cause = "$(raftwork causes | tail -1 | cut -d' ' -f1)";
  expect(await shell.run(`raftwork fork --cause ${cause} --dry-run`)).toBe(
    "1 run  No completed step would run again.\n",
  );
  expect(await served.runtime.countRuns({})).toBe(1);
});

test("a dry run says why it would skip every run of a cause", async () => {
  isFixed = false;
  await served.runtime.runWorkflow(book);
  const cause = "$(raftwork causes | tail -1 | cut -d' ' -f1)";
  expect(await shell.run(`raftwork fork --cause ${cause} --dry-run`)).toMatch(
    /^0 runs .*\n1 child would be skipped: its parent may have made up/,
  );
  const fork = "raftwork fork --children resume --after-failure keep";
  expect(await shell.run(`raftwork list --status failed -0 | xargs -0 ${fork}`)).toMatch(
    /^Warning: .*its parent may have made up/,
  );
});
