/**
 * Assembles the programs in the docs from their TypeScript blocks, as a reader would.
 *
 * A block with an import starts a program; a block without one continues the program above it.
 * Flags after `ts` in the fence: `body` is the body of a workflow function, `no-run` is compiled
 * but not run.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** The folder of the project. */
export const root: string = fileURLToPath(new URL("../../..", import.meta.url));

/** One program of a document. */
export interface Program {
  /** Document and line, as `docs/guide/steps.md:12`. */
  readonly name: string;
  /** The code to compile. Its line numbers match the document. */
  readonly code: string;
  /** The code to run: the same without the `no-run` blocks. */
  readonly runs: string;
}

const BLOCK = /^```ts *([^\n]*)\n(.*?)^```$/gms;
const IMPORTS = /^(?:import .*\n)*/;
const WORDS = ["body", "no-run"];
const BODY_BEGIN =
  'import { defineWorkflow } from "raftwork"; export const page = defineWorkflow({ name: "page", version: 1 }, async (ctx) => { ';

/** All programs of a document. */
export function programsOf(document: string): Program[] {
  return programsIn(document, readFileSync(join(root, document), "utf8"));
}

/** All programs of a text. */
export function programsIn(document: string, text: string): Program[] {
  const programs: Program[] = [];
  for (const match of text.matchAll(BLOCK)) {
    const [, info = "", block = ""] = match;
    const line = text.slice(0, match.index).split("\n").length + 1;
    const name = `${document}:${line}`;
    const words = info.split(" ").filter((word) => word !== "");
    const unknown = words.filter((word) => !WORDS.includes(word));
    if (unknown.length > 0) throw new Error(`${name}: what does "${unknown.join(" ")}" mean?`);
    const code = words.includes("body") ? inWorkflow(block) : block;
    const runs = words.includes("no-run") ? "" : code;
    if (/^import /m.test(code)) {
      programs.push({ name, code: below("", line, code), runs: below("", line, runs) });
      continue;
    }
    const before = programs.pop();
    if (before === undefined) throw new Error(`${name}: goes on with nothing`);
    programs.push({
      name: before.name,
      code: below(before.code, line, code),
      runs: below(before.runs, line, runs),
    });
  }
  return programs;
}

/** Wraps a block, after its imports, as the body of a workflow function. */
function inWorkflow(block: string): string {
  const imports = IMPORTS.exec(block)?.[0] ?? "";
  return `${imports}${BODY_BEGIN}${block.slice(imports.length)}});`;
}

/** Appends `code` to `before`, at its line in the document. */
function below(before: string, line: number, code: string): string {
  if (code === "") return before;
  return before + "\n".repeat(line - before.split("\n").length) + code;
}

/**
 * Declarations that examples in doc comments assume: the call that an example shows belongs to one
 * of these. An example may begin with imports of other names.
 */
const EXAMPLE_DECLARATIONS = [
  'import { defineGraph, defineQueue, defineWorkflow, query, signal, update } from "raftwork"; ',
  'import { lastWins, matchesError, NonRetryableError, RetryAfter, sharedRuntime, unguarded } from "raftwork"; ',
  'import { type Interceptor, registerType, WorkflowRuntime } from "raftwork"; ',
  'import { approvalResponse, closeToolCalls, durable, getChat, uiResponse } from "raftwork/ai"; ',
  'import { connect } from "raftwork/client"; ',
  'import { defineConfig, loadConfig, readConfig } from "raftwork/config"; ',
  'import { inbox, postgresLog, transactions } from "raftwork/postgres"; ',
  'import { serve } from "raftwork/server"; ',
  'import { generateText, tool } from "ai"; import { z } from "zod"; ',
  'import type { WorkflowContext, WorkflowDefinition, WorkflowRun } from "raftwork"; ',
  'import { recordHistory, replayHistory, TestCluster, TestInbox, TestRuntime } from "raftwork/testing"; ',
  'import { scriptedModel, wireCases } from "raftwork/testing"; ',
  'import { expect, test } from "vitest"; ',
  "declare const processOrder: WorkflowDefinition<Order, string>; ",
  'declare const pool: import("pg").Pool; ',
  'declare const store: import("raftwork/ai").ChatStore; ',
  "declare const cluster: TestCluster; ",
  "declare const run: WorkflowRun; ",
  "declare const runtime: WorkflowRuntime & TestRuntime; ",
].join("");
const EXAMPLE_BEGIN =
  'export const page = defineWorkflow({ name: "page", version: 1 }, async (ctx) => { ';
const EXAMPLE = /^ *\* @example\n *\* ```ts\n(.*?)^ *\* ```$/gms;

/** The examples in the doc comments of a source file. They are compiled and not run. */
export function examplesOf(source: string): Program[] {
  const text = readFileSync(join(root, source), "utf8");
  return [...text.matchAll(EXAMPLE)].map((match) => {
    const line = text.slice(0, match.index).split("\n").length + 2;
    const example = (match[1] ?? "").replace(/^ *\* ?/gm, "");
    const imports = IMPORTS.exec(example)?.[0] ?? "";
    const code = `${EXAMPLE_DECLARATIONS}${imports}${EXAMPLE_BEGIN}${example.slice(imports.length)}});`;
    return { name: `${source}:${line}`, code: below("", line, code), runs: "" };
  });
}
