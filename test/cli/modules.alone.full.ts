// Goal: `raftwork start` and `replay` load TypeScript where they can, and otherwise say why not in
// one line; commands on a directory need no variables of other options. Method: the built command
// in a temporary project.
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Shell } from "./support/transcripts.ts";

const root = fileURLToPath(new URL("../..", import.meta.url));
const shell = new Shell("");
const write = (file: string, TEXT: string): Promise<string> =>
  shell.run(`mkdir -p $(dirname ${file}); printf %s "$TEXT" > ${file}`, { TEXT });

/** Node.js does not run an enum by itself. */
const WORKFLOWS = `import { defineWorkflow } from "${root}lib/index.js";
enum Wait { Long = "1d" }
export const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => ctx.sleep(Wait.Long));`;
const NODE = `import { defineWorkflow, WorkflowRuntime } from "${root}lib/index.js";
const order = defineWorkflow({ name: "order", version: 1 }, async (ctx) => ctx.sleep("1d"));
const runtime = await WorkflowRuntime.open({ dataDir: "data", workflows: [order], logLevel: "silent" });
await runtime.startWorkflow(order);
await runtime.close();`;
const REPLAYED = /^1 run in flight: 1 the same/;

beforeAll(async () => {
  await write("bare/workflows.ts", WORKFLOWS);
  await write("node.mjs", NODE);
  await shell.run(`mkdir -p app/node_modules; ln -s "${root}node_modules/tsx" app/node_modules`);
  expect(await shell.run(`"${process.execPath}" node.mjs`)).toBe("");
});
afterAll(() => shell.close());

test.each(["start", "replay"])(
  "%s says in one line why a module does not load",
  async (command) => {
    expect(await shell.run(`raftwork ${command} missing.js --data-dir data`)).toBe(
      "Cannot load missing.js: no such file\n[exit code 2]\n",
    );
    expect(
      await shell.run(`NODE_NO_WARNINGS=1 raftwork ${command} bare/workflows.ts --data-dir data`),
    ).toMatch(
      /^Cannot load bare\/workflows.ts: .*Install tsx, or pass the compiled file\n\[exit code 2\]\n$/,
    );
  },
);

test("a module's own export `interceptors` is ignored with a warning, a wrong one of ours is refused", async () => {
  const start = async (interceptors: string): Promise<string> => {
    const stop =
      "process.stdout.write = (text) => { console.error(text); if (/is up/.test(text)) process.exit(0); };";
    await write(
      "app/own.ts",
      `${WORKFLOWS}\nexport const interceptors = ${interceptors};\n${stop}`,
    );
    return shell.run("raftwork start app/own.ts --data-dir own");
  };
  for (const own of ["{ request: [] }", "[(request) => request]"]) {
    expect(await start(own)).toMatch(/export `interceptors` is ignored.* is up: 1 workflow/s);
  }
  expect(await start("[{ step: 3 }]")).toMatch(/interceptors\[0\].step.*exit code 2/s);
});

test("a module that throws shows where, and does not count as a blocked run", async () => {
  await write("throws.mjs", 'throw new Error("no key");');
  expect(await shell.run("raftwork replay throws.mjs")).toMatch(
    /^Cannot load throws.mjs: Error: no key\n.*throws.mjs:1.*\[exit code 2\]\n$/s,
  );
});

test.each(["mts", "ts"])("a .%s file is loaded by the tsx of its project", async (extension) => {
  await write(`app/workflows.${extension}`, WORKFLOWS);
  const command = `raftwork replay app/workflows.${extension} --data-dir data`;
  expect(await shell.run(command)).toMatch(REPLAYED);
});

test("check and replay read a directory although a variable of the configuration is not set", async () => {
  await write("unset.yaml", `dataDir: \${DATA}/orders\nlog: \${DATABASE}\n`);
  await write("app/other.mts", WORKFLOWS);
  expect(await shell.run("raftwork check data -c unset.yaml")).toMatch(/^data is intact/);
  const command = "raftwork replay app/other.mts --data-dir data --config unset.yaml";
  expect(await shell.run(command)).toMatch(REPLAYED);
});

test("in production, start opens no node until the server's callers are configured", async () => {
  const stop = "process.stdout.write = (text) => { console.error(text); process.exit(0); };";
  await write("app/served.ts", `${WORKFLOWS}\n${stop}`);
  await write("auth.yaml", "server.auth.anonymous: metrics");
  const start = (variables: Record<string, string>): Promise<string> =>
    shell.run("raftwork start app/served.ts --server-port 0 --data-dir $PWD/data", {
      NODE_ENV: "production",
      RAFTWORK_LOG_LEVEL: "info",
      ...variables,
    });
  expect(await start({})).toMatch(
    /^[^\n]*RAFTWORK_SERVER_AUTH_TOKENS_FILE.*RAFTWORK_SERVER_AUTH_ANONYMOUS=none.*\n\[exit code 2/,
  );
  expect(await start({ RAFTWORK_SERVER_AUTH_TOKENS_FILE: "missing.yaml" })).toMatch(
    /^[^\n]*tokensFile.*ENOENT.*raftwork token create.*\n\[exit code 2/,
  );
  expect(await start({ RAFTWORK_SERVER_AUTH_ANONYMOUS: "none" })).toContain("is up");
  expect(await start({ RAFTWORK_CONFIG: "auth.yaml" })).toContain("is up");
});
