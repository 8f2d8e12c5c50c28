/** Goal: the installed package runs in Bun and Deno and from CommonJS emitted by TypeScript, and loads little. */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { PRINTED, Project, program } from "./project.ts";

const EXAMPLES = fileURLToPath(new URL("../../examples", import.meta.url));
let project: Project;

beforeAll(async () => {
  project = await Project.install(
    "bun@1.5.0",
    "deno@2.9.6",
    "typescript@5.9.3",
    "@types/node@20.19.43",
  );
  await cp(EXAMPLES, join(project.folder, "examples"), { recursive: true });
}, 600_000);

afterAll(async () => {
  await project.remove();
});

test.each([
  ["Bun", ["bun"]],
  ["Deno", ["deno", "run", "--allow-all"]],
])(
  "%s runs the orders example, and Node continues with its data",
  async (name, [command = "", ...args]) => {
    const receipts = await project.run(command, ...args, "examples/01-order.ts");
    for (let order = 1001; order <= 1020; order += 1)
      expect(receipts).toMatch(new RegExp(`^${order} .* (shipped|held)`, "m"));

    const data = `./data-${name}`;
    await project.write({ [`${name}.mjs`]: program(data) });
    expect(await project.run(command, ...args, `${name}.mjs`)).toBe(PRINTED);
    expect(await project.run("node", `${name}.mjs`)).toBe(PRINTED);
  },
  300_000,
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
  expect(files.length).toBeLessThanOrEqual(60);
}, 60_000);
