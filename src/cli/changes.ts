/** `raftwork cancel`, `terminate`, `pause`, `resume`, `retry`, `fork` and `rerun`: what is done to runs from outside. */
import type { ForkRunRequest, StartedAnswer } from "../server/answers.ts";
import { ApiClient, runPath, type ServerFlags } from "./api-client.ts";
import { givenJson, givenWhole } from "./arguments.ts";
import { CommandError, EXIT } from "./command-error.ts";
import type { OutputFlags } from "./output-flags.ts";
import { printStarted } from "./run.ts";
import { jsonLines, writeIds, writeLines } from "./screen.ts";
import { oneLine } from "./table.ts";

/** What they are given. */
export interface ChangeFlags extends ServerFlags, OutputFlags {
  readonly run?: string | undefined;
  readonly reason?: string | undefined;
  /** Of the workflow, for `fork` and `rerun`. */
  readonly workflowVersion?: string | undefined;
}

/** What `fork` is given. */
export interface ForkFlags extends ChangeFlags {
  readonly from?: string | undefined;
  readonly input?: string | undefined;
  readonly id?: string | undefined;
  readonly signals: boolean;
  readonly queued?: boolean | undefined;
}

/** What is said of a run after each. */
const DONE = {
  cancel: "asked to cancel",
  terminate: "has ended",
  pause: "stands still",
  resume: "goes on",
  retry: "asked to try again",
} as const;

/** One of them; each is a path of the API, too. */
export type Change = keyof typeof DONE;

/** Changes runs one after the other. Those that cannot be changed do not keep the others from it. @throws {CommandError} */
export async function change(
  what: Change,
  workflowIds: readonly string[],
  flags: ChangeFlags,
): Promise<void> {
  const { run, reason, json, quiet } = flags;
  const body = reason === undefined ? {} : { reason };
  await forEach(workflowIds, flags, async (client, workflowId) => {
    await client.ask(runPath(workflowId, what), { query: { run }, body });
    if (json) writeLines(jsonLines([{ workflowId, done: true }]));
    else if (quiet) writeIds([workflowId], false);
    else writeLines([`${oneLine(workflowId)}  ${DONE[what]}`]);
  });
}

/** Starts runs that have ended again. @throws {CommandError} */
export async function rerun(workflowIds: readonly string[], flags: ChangeFlags): Promise<void> {
  await startEach("rerun", { workflowIds, body: { version: versionOf(flags) } }, flags);
}

/** Has new runs go on from where others have failed. @throws {CommandError} */
export async function fork(workflowIds: readonly string[], flags: ForkFlags): Promise<void> {
  const { from, id: workflowId, signals } = flags;
  if (workflowId !== undefined && workflowIds.length > 1) {
    throw new CommandError("--id: expected one run beside it, found several", EXIT.usage);
  }
  const body: ForkRunRequest = {
    // Keys have a colon.
    from: from !== undefined && /^\d+$/.test(from) ? Number(from) : from,
    workflowId,
    version: versionOf(flags),
    input: await givenJson(flags.input, "--input"),
    keepSignals: signals ? undefined : false,
    queued: flags.queued,
  };
  await startEach("fork", { workflowIds, body }, flags);
}

function versionOf({ workflowVersion }: ChangeFlags): number | undefined {
  return givenWhole(workflowVersion, "--workflow-version", 1);
}

function startEach(
  what: "fork" | "rerun",
  { workflowIds, body }: { readonly workflowIds: readonly string[]; readonly body: object },
  flags: ChangeFlags,
): Promise<void> {
  const query = { run: flags.run };
  return forEach(workflowIds, flags, async (client, workflowId) => {
    const path = runPath(workflowId, what);
    printStarted(await client.ask<StartedAnswer>(path, { query, body }), flags);
  });
}

async function forEach(
  workflowIds: readonly string[],
  flags: ChangeFlags,
  act: (client: ApiClient, workflowId: string) => Promise<void>,
): Promise<void> {
  if (flags.run !== undefined && workflowIds.length > 1) {
    throw new CommandError("--run: expected one workflow id beside it, found several", EXIT.usage);
  }
  const client = await ApiClient.open(flags);
  const failures: CommandError[] = [];
  for (const workflowId of workflowIds) {
    try {
      await act(client, workflowId);
    } catch (error) {
      // Without a node the others would fail, too.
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
