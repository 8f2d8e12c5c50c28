/** `raftwork cancel`, `terminate`, `pause`, `resume`, `retry`, `dismiss`, `delete`, `fork` and `rerun`: commands that change runs. */
import type { ForkRunRequest, RunAnswer, StartedAnswer } from "../http/answers.ts";
import type { BulkRequest } from "../view/causes.ts";
import { type ForkPreviewAnswer, previewTexts } from "../view/fork-preview.ts";
import { ApiClient, runPath, type ServerFlags } from "./api-client.ts";
import { integerArgument, jsonArgument } from "./arguments.ts";
import { repairCause } from "./causes.ts";
import { CommandError, EXIT } from "./command-error.ts";
import type { OutputFlags } from "./output-flags.ts";
import { printStarted } from "./run.ts";
import { jsonLines, writeIds, writeLines } from "./screen.ts";
import { oneLine } from "./table.ts";

/** Flags of the commands that change runs. */
export interface ChangeFlags extends ServerFlags, OutputFlags {
  readonly run?: string | undefined;
  readonly reason?: string | undefined;
  /** Only for `fork`, `retry`, `dismiss` and `delete`, instead of workflow ids. */
  readonly cause?: string | undefined;
  /** A choice for `fork`, a switch for `delete`. */
  readonly children?: ForkRunRequest["children"] | true;
  /** Only for `fork` and `rerun`. */
  readonly workflowVersion?: string | undefined;
}

/** Flags of `fork`. */
export interface ForkFlags extends ChangeFlags {
  readonly children?: ForkRunRequest["children"];
  readonly from?: string | undefined;
  readonly input?: string | undefined;
  readonly id?: string | undefined;
  readonly signals: boolean;
  readonly queued?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
}

/** Text printed for a run after each command. */
const DONE = {
  cancel: "cancellation requested",
  terminate: "terminated",
  pause: "paused",
  resume: "resumed",
  retry: "retry requested",
  dismiss: "dismissed",
  delete: "deleted",
} as const;

/** Name of a command, which is also the last segment of its API path. */
export type Change = keyof typeof DONE;

/** Changes runs one after the other. A run that cannot be changed does not stop the others. @throws {CommandError} */
export async function change(
  what: Change,
  workflowIds: readonly string[],
  flags: ChangeFlags,
): Promise<void> {
  const takesCause = what === "retry" || what === "dismiss" || what === "delete";
  if (takesCause && (await repairedCause(what, workflowIds, flags))) return;
  const { run, reason, children, json, quiet } = flags;
  const body = { reason, children };
  await forEach(workflowIds, flags, async (client, workflowId) => {
    if (what === "dismiss") await checkFailed(client, workflowId, run);
    await client.request(runPath(workflowId, what), { query: { run }, body });
    if (json) writeLines(jsonLines([{ workflowId, done: true }]));
    else if (quiet) writeIds([workflowId], false);
    else writeLines([`${oneLine(workflowId)}  ${DONE[what]}`]);
  });
}

/** @throws {CommandError} for a run that has ended in a way that a dismissal does not change. */
async function checkFailed(client: ApiClient, id: string, run: string | undefined): Promise<void> {
  const { status, needsLook, dismissal } = await client.request<RunAnswer>(runPath(id), {
    query: { run },
  });
  if (status === "failed" || status === "running" || needsLook !== null || dismissal) return;
  const message = `Expected a failed run of ${JSON.stringify(id)} to dismiss, found one that is ${status}`;
  throw new CommandError(message, EXIT.refused);
}

/** Starts ended runs again. @throws {CommandError} */
export async function rerun(workflowIds: readonly string[], flags: ChangeFlags): Promise<void> {
  await startEach("rerun", { workflowIds, body: { version: versionOf(flags) } }, flags);
}

/** Forks runs, by default from where they failed. @throws {CommandError} */
export async function fork(workflowIds: readonly string[], flags: ForkFlags): Promise<void> {
  if (flags.dryRun && flags.cause !== undefined && workflowIds.length === 0) {
    await previewCause(flags.cause, flags);
    return;
  }
  if (await repairedCause("fork", workflowIds, flags)) return;
  const { from, id: workflowId, signals } = flags;
  if (workflowId !== undefined && workflowIds.length > 1) {
    throw new CommandError("--id: expected one run to fork, found several", EXIT.usage);
  }
  const body: ForkRunRequest = {
    // Digits alone are an event index: operation keys contain a colon.
    from: from !== undefined && /^\d+$/.test(from) ? Number(from) : from,
    workflowId,
    version: versionOf(flags),
    input: await jsonArgument(flags.input, "--input"),
    keepSignals: signals ? undefined : false,
    queued: flags.queued,
    children: flags.children,
  };
  if (!flags.dryRun) return startEach("fork", { workflowIds, body }, flags);
  await forEach(workflowIds, flags, async (client, id) => {
    const request = { query: { run: flags.run }, body };
    const preview = await client.request<ForkPreviewAnswer>(
      runPath(id, "fork", "preview"),
      request,
    );
    writeLines(
      flags.json ? jsonLines([{ workflowId: id, ...preview }]) : previewLines(id, preview),
    );
  });
}

async function previewCause(cause: string, flags: ForkFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  const body = { cause, children: flags.children };
  const preview = await client.request<ForkPreviewAnswer>("/forks/preview", { body });
  const { runs } = preview;
  if (runs === 0 && !preview.skippedChildren) {
    throw new CommandError(
      `No runs of the cause ${cause} can be forked; see raftwork causes`,
      EXIT.notFound,
    );
  }
  const subject = runs === 1 ? "1 run" : `${runs} runs`;
  writeLines(flags.json ? jsonLines([preview]) : previewLines(subject, preview));
}

function previewLines(subject: string, preview: ForkPreviewAnswer): string[] {
  const { title, steps, notes } = previewTexts(preview);
  const lines = steps.map((step) => `  ${oneLine(step)}`);
  return [`${oneLine(subject)}  ${title}`, ...lines, ...notes.map((note) => oneLine(note))];
}

/** With `--cause`, repairs its runs and returns true. @throws {CommandError} unless there is either a cause or a workflow id. */
async function repairedCause(
  action: BulkRequest["do"],
  workflowIds: readonly string[],
  { cause, children, ...flags }: ChangeFlags,
): Promise<boolean> {
  if ((cause === undefined) === (workflowIds.length === 0)) {
    const found = cause === undefined ? "neither" : "both";
    throw new CommandError(`Expected workflow ids or --cause, found ${found}`, EXIT.usage);
  }
  if (cause === undefined) return false;
  await repairCause(action, {
    ...flags,
    cause,
    children: children === true ? undefined : children,
  });
  return true;
}

function versionOf({ workflowVersion }: ChangeFlags): number | undefined {
  return integerArgument(workflowVersion, "--workflow-version", 1);
}

function startEach(
  what: "fork" | "rerun",
  { workflowIds, body }: { readonly workflowIds: readonly string[]; readonly body: object },
  flags: ChangeFlags,
): Promise<void> {
  const query = { run: flags.run };
  return forEach(workflowIds, flags, async (client, workflowId) => {
    const path = runPath(workflowId, what);
    printStarted(await client.request<StartedAnswer>(path, { query, body }), flags);
  });
}

async function forEach(
  workflowIds: readonly string[],
  flags: ChangeFlags,
  act: (client: ApiClient, workflowId: string) => Promise<void>,
): Promise<void> {
  if (flags.run !== undefined && workflowIds.length > 1) {
    throw new CommandError("--run: expected one workflow id, found several", EXIT.usage);
  }
  const client = await ApiClient.open(flags);
  const failures: CommandError[] = [];
  for (const workflowId of workflowIds) {
    try {
      await act(client, workflowId);
    } catch (error) {
      // If no node is reachable, the remaining runs would fail too.
      if (!(error instanceof CommandError) || error.exitCode === EXIT.unreached) throw error;
      failures.push(error);
      if (flags.json) {
        writeLines(jsonLines([{ workflowId, done: false, error: error.message }]));
      }
    }
  }
  const [first] = failures;
  if (first === undefined) return;
  throw new CommandError(failures.map(({ message }) => message).join("\n"), first.exitCode);
}
