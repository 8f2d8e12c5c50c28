/** `raftwork run`: starts a run, and with `--wait` prints its result. */
import type { StartedAnswer, StartRunRequest, Value } from "../server/answers.ts";
import { ApiClient, type ServerFlags } from "./api-client.ts";
import { givenJson } from "./given-json.ts";
import { givenDuration, givenNumber } from "./given-number.ts";
import type { OutputFlags } from "./output-flags.ts";
import { printResult } from "./result.ts";
import { jsonLines, writeIds, writeLines } from "./screen.ts";
import { oneLine } from "./table.ts";

/** What `run` is given. */
export interface RunFlags extends ServerFlags, OutputFlags {
  readonly id?: string | undefined;
  readonly wait?: boolean | undefined;
  readonly ifRunning?: StartRunRequest["ifRunning"];
  readonly ifClosed?: StartRunRequest["ifClosed"];
  readonly runTimeout?: string | undefined;
  readonly startDelay?: string | undefined;
  readonly queueKey?: string | undefined;
  readonly priority?: string | undefined;
  readonly attributes?: string | undefined;
  readonly memo?: string | undefined;
}

/** Starts a run of `name` or `name@version`. @throws {CommandError} */
export async function run(
  workflow: string,
  input: string | undefined,
  flags: RunFlags,
): Promise<void> {
  const { id: workflowId, ifRunning, ifClosed, runTimeout, startDelay, wait } = flags;
  // Names may have an @ of their own.
  const [, name = workflow, version] = /^(.+)@(\d+)$/.exec(workflow) ?? [];
  const valuesOf = async (
    given: string | undefined,
    field: string,
  ): Promise<Readonly<Record<string, Value>> | undefined> =>
    (await givenJson(given, field)) as Readonly<Record<string, Value>> | undefined;
  const body: StartRunRequest = {
    workflow: name,
    version: version === undefined ? undefined : Number(version),
    workflowId,
    input: await givenJson(input, "input"),
    ifRunning,
    ifClosed,
    runTimeout: givenDuration(runTimeout),
    startDelay: givenDuration(startDelay),
    queueKey: flags.queueKey,
    priority: givenNumber(flags.priority, "--priority"),
    attributes: await valuesOf(flags.attributes, "--attributes"),
    memo: await valuesOf(flags.memo, "--memo"),
  };
  const client = await ApiClient.open(flags);
  const started = await client.ask<StartedAnswer>("/runs", { body });
  if (wait) {
    // The id may be one that the server has made.
    if (workflowId === undefined) process.stderr.write(`${oneLine(started.workflowId)}\n`);
    const waitMs = Number.POSITIVE_INFINITY;
    const { workflowId: id, runNumber } = started;
    await printResult(client, {
      workflowId: id,
      run: runNumber,
      waitMs,
      isJson: flags.json === true,
    });
  } else printStarted(started, flags);
}

/** Says which run there is now, and whether it is new. */
export function printStarted(answer: StartedAnswer, { json, quiet }: OutputFlags): void {
  const { workflowId, runNumber, started } = answer;
  if (json) writeLines(jsonLines([answer]));
  else if (quiet) writeIds([workflowId], false);
  else {
    const what = started ? "started" : "was there already";
    writeLines([`${oneLine(workflowId)}  run ${runNumber}  ${what}`]);
  }
}
