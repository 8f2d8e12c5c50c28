/**
 * Goal: the installed package runs in Bun and Deno, also as a cluster, and from CommonJS emitted by
 * TypeScript, and loads little.
 */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Child } from "../../support/processes/child.ts";
import { reservePorts } from "../../support/processes/ports.ts";
import { PRINTED, Project, program } from "./project.ts";

const EXAMPLES = fileURLToPath(new URL("../../../examples", import.meta.url));
let project: Project;

beforeAll(async () => {
  project = await Project.install(
    "bun@1.5.0",
    "deno@2.9.6",
    "uuid@14.0.3",
    "typescript@5.9.3",
    "@types/node@26.6.13",
  );
  await cp(EXAMPLES, join(project.folder, "examples"), { recursive: true });
}, 600_000);

afterAll(async () => {
  await project.remove();
});

/** The programs themselves: a wrapper script would get the signals in their place. */
const ENGINES = [
  ["Bun", ["node_modules/bun/bin/bun.exe"]],
  ["Deno", ["node_modules/deno/deno", "run", "--allow-all"]],
] as const;

test.each(ENGINES)(
  "%s runs the orders example, and Node continues with its data",
  async (name, [command, ...args]) => {
    const receipts = await project.run(command, ...args, "examples/steps/order.ts", "--reset");
    expect(receipts).toContain("20 orders started, 0 found");
    for (let order = 1001; order <= 1020; order += 1) {
      const status = order === 1015 ? "set aside" : "shipped";
      expect(receipts).toMatch(new RegExp(`^${order} .* ${status}`, "m"));
    }

    const data = `./data-${name}`;
    await project.write({ [`${name}.mjs`]: program(data) });
    expect(await project.run(command, ...args, `${name}.mjs`)).toBe(PRINTED);
    expect(await project.run("node", `${name}.mjs`)).toBe(PRINTED);
  },
  300_000,
);

/** Prints the calls that block a run, with their lines. */
const GUARDED = `import { randomUUID } from "node:crypto";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { v4 } from "uuid";
const invoice = defineWorkflow({ name: "invoice", version: 1 }, async (ctx, mistake) => {
  const ids = [mistake === "named" && randomUUID()];
  await ctx.step("create", () => [Date.now(), v4()]);
  ids.push(mistake === "package" && v4());
  await ctx.sleep("10ms");
  ctx.logger.info({}, "slept");
  ids.push(mistake === "clock" && new Date());
  return ids.length;
});
const stamp = () => void Date.now();
const warn = ({ err }) => err && console.log(err.message.replace(/.* calls (.*) at .*:(\\d+):\\d+.*/, "$2 $1"));
const logger = { debug: stamp, info: stamp, warn, error: warn, child: () => logger };
const before = Date;
const runtime = await WorkflowRuntime.open({ dataDir: process.argv[2], workflows: [invoice], logger });
for (const mistake of ["named", "package", "clock"])
  await Promise.race([runtime.events.once("runBlocked"), runtime.runWorkflow(invoice, mistake).catch(() => {})]);
console.log(await runtime.runWorkflow(invoice), Date === before);
await runtime.close();
`;

test.each([["Node", ["node"]], ...ENGINES] as const)(
  "the guard blocks the calls of a workflow function in %s",
  async (name, [command, ...args]) => {
    await project.write({ "guarded.mjs": GUARDED });
    const printed = await project.run(command, ...args, "guarded.mjs", `./guarded-${name}`);
    // Deno does not update names that were imported from node:crypto. Bun drops the frame of a tail
    // call.
    const named = name === "Deno" ? "" : "5 crypto.randomUUID()\n";
    const through = name === "Bun" ? "" : " through uuid";
    expect(printed).toBe(`${named}7 crypto.randomUUID()${through}\n10 new Date()\n3 true\n`);
  },
  120_000,
);

/**
 * One node of three. The run prints a line in its first step, and then waits for a signal, which a
 * line on stdin sends.
 */
const NODE = `
import { setTimeout as delay } from "node:timers/promises";
import { defineWorkflow, WorkflowRuntime } from "raftwork";

const [dataDir, nodeId, ...addresses] = process.argv.slice(2);
const initialNodes = addresses.map((address, at) => ({ nodeId: "n" + at, address }));
const port = Number(initialNodes.find((one) => one.nodeId === nodeId).address.split(":")[1]);
const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => {
  await ctx.step("reserve", () => console.log("reserved"));
  await ctx.waitForSignal("paid");
  const before = await ctx.step("before", () => performance.timeOrigin + performance.now());
  await ctx.sleep("1s");
  return ctx.step("ship", () => performance.timeOrigin + performance.now() - before > 900);
});
// An application loads its modules first. The clock of a thread that starts now is behind by more than a lease.
await delay(3000);
const runtime = await WorkflowRuntime.open({
  dataDir, nodeId, listen: { host: "127.0.0.1", port }, cluster: { initialNodes }, workflows: [order], closeOn: ["SIGTERM", "SIGHUP", "SIGBREAK"],
});
const info = () => runtime.cluster.info();
while (info().members.filter(({ role }) => role === "voter").length < 3) await delay(50);
const run = await runtime.startWorkflow(order, undefined, { workflowId: "order-1" });
console.log("leader " + info().leaderNodeId);
await new Promise((resolve) => process.stdin.once("data", resolve));
await run.signal("paid");
console.log("slept " + (await run.waitForCompletion()));
`;

test.each(ENGINES)(
  "three processes of %s survive a killed leader",
  async (name, [command, ...args]) => {
    await project.write({ "node.mjs": NODE });
    const addresses = (await reservePorts(3)).map((port) => `127.0.0.1:${port}`);
    const options = { program: command, cwd: project.folder, env: project.env };
    const nodes = addresses.map(
      (_, at) =>
        new Child([...args, "node.mjs", `./${name}-${at}`, `n${at}`, ...addresses], options),
    );
    const [told = ""] = await Promise.all(nodes.map((node) => node.line("leader n")));
    await Promise.any(nodes.map((node) => node.line("reserved")));
    const [leader] = nodes.splice(Number(told.at(-1)), 1);
    expect(await leader?.kill()).toMatchObject({ signal: "SIGKILL" });
    for (const node of nodes) node.process.stdin.write("go\n");
    for (const node of nodes) expect(await node.line("slept")).toBe("slept true");
    const ends = await Promise.all(nodes.map((node) => node.kill("SIGTERM")));
    expect(ends).toMatchObject([{ code: 0 }, { code: 0 }]);
  },
  120_000,
);

test("with `module: commonjs` TypeScript finds the types of all entries, and the program runs", async () => {
  const options = { module: "commonjs", target: "es2022", strict: true, outDir: "made" };
  await project.write({
    "tsconfig.json": JSON.stringify({ compilerOptions: options, files: ["main.ts"] }),
    "main.ts": `${program("./data-commonjs")}
import { readConfig } from "raftwork/config";
import { transactions } from "raftwork/postgres";
import { recordHistory } from "raftwork/testing";
console.assert(typeof transactions === "function");
console.assert(typeof readConfig === "function" && typeof recordHistory === "function");
`,
  });
  await project.run("tsc");
  expect(await project.run("node", "made/main.js")).toBe(PRINTED);
}, 120_000);

test("a run loads few files, and no library that it does not need", async () => {
  await project.write({
    "count.cjs": `${program("./data-count").replace(/import (.*) from (.*);/, "const $1 = require($2);")}
process.on("exit", () => {
  console.log(JSON.stringify(Object.keys(require.cache)));
});
`,
  });
  // The first process logs that the data directory is new, which loads pino.
  await project.run("node", "count.cjs");
  const [printed, loaded = "[]"] = (await project.run("node", "count.cjs")).split(/(?<=\n)/);
  expect(printed).toBe(PRINTED);
  const files = JSON.parse(loaded) as string[];
  expect(files.filter((file) => /grpc|pino|yaml|commander|multicast/.test(file))).toEqual([]);
  expect(files.length).toBeLessThanOrEqual(64);
}, 60_000);
