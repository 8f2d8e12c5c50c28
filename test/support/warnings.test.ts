// Goal: no process warning goes unnoticed. Method: real warnings, with stderr captured.
import { spawnSync } from "node:child_process";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { temporaryDirectory } from "./processes/directories.ts";
import { expectWarning, failOnWarnings } from "./warnings.ts";

let printed = "";

beforeEach(() => {
  printed = "";
  const write = vi.spyOn(process.stderr, "write").mockImplementation((text) => {
    printed += String(text);
    return true;
  });
  onTestFinished(() => write.mockRestore());
});

test("the failure has the text and the stack of the warning", async () => {
  process.emitWarning("a surprise");
  await expect(failOnWarnings()).rejects.toThrow(/a surprise\n\s+at .*warnings\.test\.ts/);
});

test("an expected warning is not printed, and excuses no other", async () => {
  expectWarning(/on purpose/);
  process.emitWarning("on purpose");
  process.emitWarning("a surprise");
  await expect(failOnWarnings()).rejects.toThrow("a surprise");
  expect(printed).toContain("a surprise");
  expect(printed).not.toContain("on purpose");
});

test("a test fails for a warning that it does not expect, and without one that it does", () => {
  const project = temporaryDirectory();
  const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
  symlinkSync(pathOf("../../node_modules"), join(project, "node_modules"), "junction");
  const config = { test: { globals: true, setupFiles: [pathOf("setup.ts")] } };
  writeFileSync(join(project, "vitest.config.mjs"), `export default ${JSON.stringify(config)};`);
  writeFileSync(
    join(project, "warns.test.js"),
    `import { expectWarning } from ${JSON.stringify(pathOf("warnings.ts"))};
    test("unexpected", () => process.emitWarning("a surprise"));
    test("missing", () => expectWarning(/on purpose/));
    test("optional", () => expectWarning(/on purpose/, { isOptional: true }));`,
  );
  const args = [
    "node_modules/vitest/vitest.mjs",
    "run",
    "--reporter=json",
    "--outputFile=report.json",
  ];
  spawnSync(process.execPath, args, { cwd: project });
  const report = JSON.parse(readFileSync(join(project, "report.json"), "utf8"));
  expect(report.testResults[0].assertionResults).toMatchObject([
    { title: "unexpected", status: "failed" },
    { title: "missing", status: "failed" },
    { title: "optional", status: "passed" },
  ]);
});
