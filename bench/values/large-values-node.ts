/**
 * One node of `--large-values` and `--records`, in its own process. The leader runs what its parent
 * asks for.
 */
import { randomBytes } from "node:crypto";
import { on } from "node:events";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Raftwork from "raftwork";
import { type RecordValue, recordPages } from "../records.mjs";

/** The result of a step. Its size is that of the string, the bytes, or the objects as JSON. */
export type LargeValue =
  RecordValue | { readonly type: "string" | "buffer" | "objects"; readonly kilobytes: number };

/** Asks the leader for `runs` runs of `steps` steps each, `atOnce` at a time. */
export interface LargeRequest {
  readonly value: LargeValue;
  readonly runs: number;
  readonly steps: number;
  readonly atOnce: number;
}

/** The state of a node after it has done what was asked. */
export interface LargeAnswer {
  readonly isLeader: boolean;
  readonly cpuMs: number;
}

type Result = { readonly length: number } | { readonly data: readonly unknown[] };

function resultsOf({ type, kilobytes }: LargeValue): Result[] {
  const bytes = kilobytes * 1000;
  if (type === "string") return [randomBytes(bytes / 2).toString("hex")];
  if (type === "buffer") return [randomBytes(bytes)];
  if (type !== "objects") return recordPages({ type, kilobytes });
  // Each is 100 bytes as JSON.
  const objects = Array.from({ length: bytes / 100 }, (_, at) => ({
    id: 1_000_000 + at,
    customer: `customer-${1_000_000 + at}`,
    email: `${1_000_000 + at}@example.com`,
    total: 19.95,
    paid: true,
  }));
  return [objects];
}

function lengthOf(result: Result): number {
  return typeof result === "object" && "data" in result ? result.data.length : result.length;
}

const [optionsText = "", tree = ""] = process.argv.slice(2);
const { defineWorkflow, WorkflowRuntime } = createRequire(join(tree, "package.json"))(
  "raftwork",
) as typeof Raftwork;

let results: Result[] = [];
const resultAt = (at: number): Result => results[at % results.length] ?? "";
const large = defineWorkflow(
  { name: "large", version: 1 },
  async (ctx, { first, steps }: { first: number; steps: number }) => {
    const lengths: number[] = [];
    for (let at = first; at < first + steps; at += 1) {
      lengths.push(lengthOf(await ctx.step("load", () => resultAt(at))));
    }
    return lengths;
  },
);

process.once("disconnect", () => process.exit(1));
const options = JSON.parse(optionsText) as Raftwork.RuntimeOptions;
const runtime = await WorkflowRuntime.open({ ...options, workflows: [large], logLevel: "error" });
await runtime.runWorkflow(large, { first: 0, steps: 1 });

function answer(): void {
  const { user, system } = process.cpuUsage();
  process.send?.({ isLeader: isLeader(), cpuMs: (user + system) / 1000 } satisfies LargeAnswer);
}

function isLeader(): boolean {
  const { leaderNodeId, nodeId } = runtime.cluster.info();
  return leaderNodeId === nodeId;
}

async function runAll({ runs, steps, atOnce }: LargeRequest): Promise<void> {
  let started = 0;
  const caller = async (): Promise<void> => {
    while (started < runs) {
      const first = started * steps;
      started += 1;
      const lengths = (await runtime.runWorkflow(large, { first, steps })).join();
      const expected = Array.from({ length: steps }, (_, at) =>
        lengthOf(resultAt(first + at)),
      ).join();
      if (lengths !== expected) throw new Error(`Expected ${expected}, got ${lengths}`);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, caller));
}

answer();
const made = new Map<string, Result[]>();
for await (const [message] of on(process, "message")) {
  const request = message as LargeRequest;
  // Every node has the value, because any of them may run the step.
  const name = JSON.stringify(request.value);
  results = made.get(name) ?? resultsOf(request.value);
  made.set(name, results);
  if (isLeader()) await runAll(request);
  answer();
}
