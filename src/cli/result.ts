/** `raftwork result`: waits for a run and prints what it returned. */
import type { ResultAnswer } from "../server/answers.ts";
import { parseDuration } from "../util/duration.ts";
import { ApiClient, runPath, type ServerFlags } from "./api-client.ts";
import { CommandError, EXIT } from "./command-error.ts";
import { givenDuration } from "./given-number.ts";
import type { OutputFlags } from "./output-flags.ts";
import { jsonLines, writeLines } from "./screen.ts";

/** What `result` is given. */
export interface ResultFlags extends ServerFlags, OutputFlags {
  readonly run?: string | undefined;
  /** How long to wait; without it until the run has ended. */
  readonly timeout?: string | undefined;
}

/** How long one request waits, in ms: less than proxies do. */
const WAIT_MS = 25_000;

/** Prints the result of a run. @throws {CommandError} with exit code 1 when it has none. */
export async function result(workflowId: string, flags: ResultFlags): Promise<void> {
  const { timeout, run } = flags;
  const waitMs =
    timeout === undefined
      ? Number.POSITIVE_INFINITY
      : parseDuration(asLength(timeout), "--timeout");
  const client = await ApiClient.open(flags);
  await printResult(client, { workflowId, run, waitMs, isJson: flags.json === true });
}

/** Waits for the end of a run and prints its result. @throws {CommandError} with exit code 1 when it has none. */
export async function printResult(
  client: ApiClient,
  asked: {
    readonly workflowId: string;
    readonly run: string | number | undefined;
    readonly waitMs: number;
    readonly isJson: boolean;
  },
): Promise<void> {
  const { workflowId, run, isJson } = asked;
  const endsAt = Date.now() + asked.waitMs;
  let answer: ResultAnswer;
  do {
    const wait = Math.max(0, Math.min(WAIT_MS, endsAt - Date.now()));
    const query = { run, wait: `${wait}ms` };
    answer = await client.ask<ResultAnswer>(runPath(workflowId, "result"), { query });
  } while (answer.status === "running" && Date.now() < endsAt);
  const { status, error, value, areValuesHidden } = answer;
  if (isJson) writeLines(jsonLines([answer]));
  if (status === "running") {
    throw new CommandError(`${workflowId} still runs`, EXIT.unreached);
  }
  if (error !== null) {
    const why = error.message === "" ? "" : `: ${error.message}`;
    const name = status === "failed" ? `${error.name}${why}` : `${status}${why}`;
    throw new CommandError(`${workflowId} has no result: ${name}`, EXIT.failed);
  }
  if (areValuesHidden) process.stderr.write("This server shows values to admins only.\n");
  if (!isJson && value !== undefined) writeLines(jsonLines([value]));
}

/** A plain number is one of ms. */
function asLength(text: string): `${number}ms` {
  return (/^\d+$/.test(text) ? `${text}ms` : givenDuration(text)) as `${number}ms`;
}
