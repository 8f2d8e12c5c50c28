// Passes a value far above the limit as an input, a signal and a step's result, and prints the three error codes.
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";

const BYTES = 200_000_000;
const VALUES = {
  string: () => "x".repeat(BYTES),
  buffer: () => Buffer.alloc(BYTES),
  nested: () => ({ at: new Date(0), files: [new Float64Array(BYTES / 8)] }),
  repeated: () => Array.from({ length: 1000 }).fill(Array.from({ length: 1e5 }).fill("x")),
};
const value = VALUES[process.argv[2]]();
const codeOf = (promise) => promise.catch((error) => error.cause?.code ?? error.code);

const load = defineWorkflow({ name: "load", version: 1 }, async (ctx) => {
  await ctx.waitForSignal("go");
  return codeOf(ctx.step("load", () => value));
});
const runtime = await TestRuntime.open({ workflows: [load] });
const run = await runtime.startWorkflow(load);
const codes = [
  await codeOf(runtime.startWorkflow(load, value)),
  await codeOf(run.signal("go", value)),
];
await run.signal("go");
console.log(...codes, await run.waitForCompletion());
await runtime.close();
