/**
 * `raftwork start MODULE`: a node that runs the workflows that a module exports, configured by
 * flags, environment and file.
 */

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import {
  type AnyWorkflow,
  definitionDetails,
  describeDefinition,
  isOfAnotherCopy,
} from "../../api/workflows/definition.ts";
import type { Interceptor } from "../../api/workflows/interceptors.ts";
import { readConfig } from "../../config/index.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { STOP_SIGNALS } from "../../runtime/host/closing-signals.ts";
import { checkOptions } from "../../runtime/options.ts";
import { WorkflowRuntime } from "../../runtime/workflow-runtime.ts";
import type { ServeOptions } from "../../server/access/serve-options.ts";
import { Tokens } from "../../server/access/tokens.ts";
import { serve } from "../../server/serve.ts";
import type { Logger } from "../../util/base/logger.ts";
import { importModule } from "../../util/system/import-module.cjs";
import { asTerminalText } from "../../util/text/terminal-text.ts";
import { CommandError, EXIT } from "../base/command-error.ts";
import type { ConfigFlags } from "../main.ts";
import { loadServeOptions } from "./server-options.ts";

/** Opens the node; it stays open until a signal asks it to stop. */
export async function start(module: string, flags: ConfigFlags): Promise<void> {
  const { options, server, warnings } = await readConfig(flags);
  // Log the warnings first: one of them may explain why the node fails to open.
  const { logger } = checkOptions(options, process.env);
  for (const warning of warnings) logger.warn({ warning }, "check this option");
  const served = await loadServeOptions(server);
  // A node that has opened starts steps, so a fault of the tokens file must be found first.
  if (served?.auth?.tokensFile !== undefined) await Tokens.open(served.auth.tokensFile, logger);
  const workflows = await loadWorkflows(module);
  const exported = await load(module);
  // The exports of a CommonJS module are in its default export.
  const all = { ...Object(exported["default"]), ...exported } as { interceptors?: Interceptor[] };
  const interceptors = interceptorsIn(all.interceptors, logger);
  const runtime = await WorkflowRuntime.open({
    closeOn: STOP_SIGNALS,
    ...options,
    workflows,
    interceptors,
  });
  const count = workflows.length === 1 ? "1 workflow" : `${workflows.length} workflows`;
  const where = served === null ? "" : `  ${await startServer(runtime, served)}`;
  process.stdout.write(`${asTerminalText(runtime.nodeId)} is up: ${count}.${where}\n`);
}

/**
 * The name is common, so an export that has nothing of an interceptor is taken to be the
 * application's own.
 */
function interceptorsIn(
  exported: Interceptor[] | undefined,
  logger: Logger,
): Interceptor[] | undefined {
  const seemsOurs = (one: unknown): boolean => "step" in Object(one) || "metadata" in Object(one);
  if (exported === undefined || [exported].flat().some(seemsOurs)) return exported;
  if ([exported].flat().length > 0)
    logger.warn(
      { fix: "export a list of objects with a function metadata or step" },
      "the module's export `interceptors` is ignored",
    );
  return undefined;
}

/** Opens the server and returns its URL. If that fails, closes the node. */
async function startServer(runtime: WorkflowRuntime, options: ServeOptions): Promise<string> {
  try {
    return (await serve(runtime, options)).url;
  } catch (error) {
    await runtime.close();
    throw error;
  }
}

/**
 * Imports a module.
 * @throws {CommandError} with Node's reason, or with the stack if the module's own code throws.
 */
async function load(module: string): Promise<Record<string, unknown>> {
  const path = resolve(module);
  const isTypeScript = /\.[cm]?tsx?$/i.test(path);
  const tsx = isTypeScript ? tsxFor(path) : null;
  try {
    if (tsx !== null) await importModule(pathToFileURL(tsx).href);
    return (await importModule(pathToFileURL(path).href)) as Record<string, unknown>;
  } catch (error) {
    const { code = "", message, stack = String(error) } = Object(error) as NodeJS.ErrnoException;
    const isOfLoader = /^(ERR_)?(MODULE_NOT_FOUND|UNKNOWN_FILE_EXT|UNSUPPORTED_)/.test(code);
    const hint = isTypeScript && tsx === null ? ". Install tsx, or pass the compiled file" : "";
    const reason = isOfLoader ? `${message.split("\n")[0]}${hint}` : stack;
    const text = existsSync(path) ? reason : "no such file";
    throw new CommandError(`Cannot load ${module}: ${text}`, EXIT.usage);
  }
}

/**
 * Returns the loader of the `tsx` that is installed for a file; null if there is none, or on Bun
 * and Deno, which need none.
 */
function tsxFor(path: string): string | null {
  if ("bun" in process.versions || "deno" in process.versions) return null;
  try {
    return createRequire(path).resolve("tsx");
  } catch {
    return null;
  }
}

/**
 * Imports a module and returns its workflows. @throws {InvalidArgumentError} if it exports none.
 */
export async function loadWorkflows(module: string): Promise<AnyWorkflow[]> {
  const exported = await load(module);
  const workflows = workflowsIn(exported);
  if (workflows.length === 0) {
    const names = Object.keys(exported).join(", ");
    const foreign = Object.values(exported).flat().find(isOfAnotherCopy);
    const listed = names === "" ? "no exports" : `exports ${names}`;
    const found = foreign === undefined ? listed : describeDefinition(foreign);
    const expected = "a module that exports workflows made by defineWorkflow";
    throw new InvalidArgumentError({ field: module, expected, found });
  }
  return workflows;
}

/**
 * Returns every workflow definition among the exports, including those in arrays and in a default
 * export object, as with CommonJS.
 */
export function workflowsIn({ default: main, ...named }: Record<string, unknown>): AnyWorkflow[] {
  const isWorkflow = (one: unknown): one is AnyWorkflow => definitionDetails(one) !== undefined;
  const isGroup = typeof main === "object" && main !== null && !isWorkflow(main);
  const inMain = isGroup ? Object.values(main) : [main];
  // A definition exported under two names counts once.
  return [...new Set([...Object.values(named), ...inMain].flat())].filter(isWorkflow);
}
