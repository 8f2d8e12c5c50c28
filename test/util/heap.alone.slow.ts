/**
 * Goal: the size of the heap is that of the old generation, however the user has set it. Method:
 * processes with these settings.
 */
import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { transformSync } from "esbuild";
import { expect, test } from "vitest";
import { Child } from "../support/processes/child.ts";

const SOURCE = readFileSync(new URL("../../src/util/system/heap.ts", import.meta.url), "utf8");
const MODULE = Buffer.from(transformSync(SOURCE, { loader: "ts" }).code).toString("base64");
const HEAP = JSON.stringify(`data:text/javascript;base64,${MODULE}`);
const PRINT = `import(${HEAP}).then(({ threadHeap }) => console.log(threadHeap.bytesMax() / 2 ** 20))`;

async function mebibytes(flags: string[], NODE_OPTIONS = "", source = PRINT): Promise<number> {
  const child = new Child([...flags, "--eval", source], { env: { NODE_OPTIONS } });
  return Number(await child.line());
}

test.each([
  { flags: ["--max-old-space-size=128"] },
  { flags: ["--max_old_space_size=128", "--max-semi-space-size=64"] },
  { flags: [], options: "--max-old-space-size=512 --no-warnings --max-old-space-size=128" },
  { flags: [], options: '"--max-old-space-size=128"' },
  { flags: ["--max-old-space-size=128"], options: "--max-old-space-size=64" },
])("the heap has 128 MiB with %j", async ({ flags, options }) => {
  expect(await mebibytes(flags, options)).toBe(128);
});

test("the heap of a worker thread has the size in its resource limits", async () => {
  const options = "{ eval: true, resourceLimits: { maxOldGenerationSizeMb: 96 } }";
  const source = `new worker_threads.Worker(${JSON.stringify(PRINT)}, ${options})`;
  expect(await mebibytes([], "", source)).toBe(96);
});

test("a percentage overrides the size", async () => {
  const flags = ["--max-old-space-size-percentage=0.5", "--max-old-space-size=8192"];
  const memoryBytes = Math.min(process.constrainedMemory() || Infinity, totalmem());
  const expected = Math.min(memoryBytes / 200 / 2 ** 20, 8192);
  expect(await mebibytes(flags)).toBeCloseTo(expected, 0);
});

test.each([[[]], [["--max-old-space-size=0"]]])("the default is V8's limit: %j", async (flags) => {
  const limit = "console.log(v8.getHeapStatistics().heap_size_limit / 2 ** 20)";
  expect(await mebibytes(flags)).toBe(await mebibytes([], "", limit));
});
