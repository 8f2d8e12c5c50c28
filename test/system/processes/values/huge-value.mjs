// Passes a value far above the limit as an input, a signal, a step's result and a variable, and
// prints the four error codes.
import { defineWorkflow } from "raftwork";
import { TestRuntime } from "raftwork/testing";

const BYTES = 200_000_000;
const VALUES = {
  string: () => "x".repeat(BYTES),
  buffer: () => Buffer.alloc(BYTES),
  nested: () => ({ at: new Date(0), files: [new Float64Array(BYTES / 8)] }),
  array: () => Array.from({ length: 4e6 }, () => 0),
  bigint: () => 1n << 40_000_000n,
  repeated: () => Array.from({ length: 1000 }).fill(Array.from({ length: 1e5 }).fill("x")),
};
const value = VALUES[process.argv[2]]();
// A variable shows any value that some leader's limit might accept, until this one refuses it.
const assigned = VALUES.string();
const codeOf = (promise) => promise.catch((error) => error.cause?.code ?? error.code);

const load = defineWorkflow({ name: "load", version: 1 }, async (ctx) => {
  await ctx.waitForSignal("go");
  const variable = await ctx.replicatedVar("variable", null);
  const loaded = ctx.step("load", () => value, { retry: { whenUnstorable: "fail" } });
  return [await codeOf(loaded), await codeOf(variable.set(assigned))];
});
const runtime = await TestRuntime.open({ workflows: [load] });
const run = await runtime.startWorkflow(load);
const codes = [
  await codeOf(runtime.startWorkflow(load, value)),
  await codeOf(run.signal("go", value)),
];
await run.signal("go");
console.log(...codes, ...(await run.waitForCompletion()));
await runtime.close();
