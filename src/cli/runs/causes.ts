/** `raftwork causes`, `raftwork` alone in a terminal, and the commands that take `--cause`. */
import { setTimeout as delay } from "node:timers/promises";
import type { BulkAnswer, BulkRequest, CauseAnswer } from "../../display/causes.ts";
import {
  bulkOutcomes,
  bulkTitle,
  causeDebts,
  causeNotes,
  causePlace,
  causeState,
  causeTitle,
  repairOf,
} from "../../display/causes.ts";
import type { CausesAnswer } from "../../http-api/answers.ts";
import { ApiClient, type ServerFlags } from "../base/api-client.ts";
import { CommandError, EXIT } from "../base/command-error.ts";
import { confirm } from "../base/confirm.ts";
import type { OutputFlags } from "../base/output-flags.ts";
import { type Frame, jsonLines, Screen, writeLines } from "../base/screen.ts";
import { oneLine, tableLines } from "../base/table.ts";

const HEADINGS = [
  { name: "CAUSE" },
  { name: "RUNS", isFigure: true },
  { name: "WHERE" },
  { name: "ERROR" },
] as const;
const OVERVIEW_CAUSES = 10;
const OVERVIEW_MS = 3000;
const POLL_MS = 200;
const MISSES_MAX = 25;

/** Says why `fork --cause` leaves blocked runs alone, and what repairs them. */
export const BLOCKED_ADVICE =
  "A blocked run is still open, and continues once the deployed code fits its history; raftwork replay checks that. To fork one instead, terminate it and fork it by its id.";

const FORK_EFFECT_ADVICE =
  "A fork would repeat a step that has had its effect. If that is safe, fork the run by its id.";

/** Lists the causes. @throws {CommandError} */
export async function causes(flags: ServerFlags & OutputFlags): Promise<void> {
  const client = await ApiClient.open(flags);
  const screen = new Screen();
  await screen.show(async (): Promise<Frame> => {
    const answer = await client.request<CausesAnswer>("/causes");
    if (flags.json) return { lines: jsonLines(answer.causes) };
    const advice = answer.causes.filter(({ hasEffect }) => hasEffect).flatMap(effectAdvice);
    const notes = [...notesOf(answer.causes), ...advice, ...answer.bulk.map(bulkLine)];
    if (answer.causes.length === 0) return { lines: [], notes: [summary([]), ...notes] };
    return { lines: causeLines(answer.causes, screen), notes };
  }, flags.watch);
}

/**
 * Prints the largest causes and the commands that help. Returns false, and prints nothing, if no
 * node answers.
 */
export async function overview(): Promise<boolean> {
  let all: readonly CauseAnswer[];
  try {
    const client = await ApiClient.open({});
    all = (await client.request<CausesAnswer>("/causes", { timeoutMs: OVERVIEW_MS })).causes;
  } catch (error) {
    if (error instanceof CommandError) return false;
    throw error;
  }
  const screen = new Screen();
  const [first] = all;
  const action = first === undefined ? null : repairOf(first);
  const hints = [
    first === undefined
      ? ["list", "list the runs"]
      : [`list --cause ${first.id}`, "list the runs of a cause"],
    action === null
      ? ["open", "open the dashboard"]
      : [
          `${action} --cause ${first?.id}${action === "complete" ? " JSON" : ""}`,
          "repair all of them",
        ],
    all.length > OVERVIEW_CAUSES ? ["causes", "list all causes"] : ["--help", "list all commands"],
  ];
  const width = Math.max(...hints.map(([command = ""]) => command.length));
  writeLines([
    screen.paint("strong", summary(all)),
    ...(first === undefined ? [] : ["", ...causeLines(all.slice(0, OVERVIEW_CAUSES), screen)]),
    ...notesOf(all.slice(0, OVERVIEW_CAUSES)),
    "",
    ...hints.map(
      ([command = "", text = ""]) =>
        `  raftwork ${command.padEnd(width)}  ${screen.paint("soft", text)}`,
    ),
  ]);
  return true;
}

/**
 * Has the node apply an action to all runs of a cause, and waits until it has handled each.
 * @throws {CommandError}
 */
export async function repairCause(
  action: BulkAnswer["do"],
  flags: ServerFlags &
    OutputFlags &
    Pick<
      BulkRequest,
      "children" | "afterFailure" | "reason" | "includeOwing" | "repeatEffects" | "value"
    > & {
      readonly cause: string;
      readonly yes?: boolean | undefined;
    },
  opened?: ApiClient,
): Promise<void> {
  const { cause, children, afterFailure, reason, includeOwing, repeatEffects, value } = flags;
  const client = opened ?? (await ApiClient.open(flags));
  const confirmed =
    action === "delete" && !flags.yes ? await confirmDelete(client, flags) : undefined;
  const isPlainRetry = action === "retry" && children === undefined && !flags.json;
  const listed = isPlainRetry ? (await client.request<CausesAnswer>("/causes")).causes : [];
  let bulk = await client.request<BulkAnswer>("/bulk", {
    body: {
      filter: { cause },
      do: action,
      children,
      afterFailure,
      reason,
      includeOwing,
      repeatEffects,
      value,
      confirmed,
    },
  });
  if (bulk.matched === 0) {
    throw new CommandError(`No runs have the cause ${cause}; see raftwork causes`, EXIT.notFound);
  }
  for (let misses = 0; !bulk.isOver;) {
    await delay(POLL_MS);
    try {
      bulk = await client.request<BulkAnswer>(`/bulk/${bulk.id}`);
      misses = 0;
    } catch (error) {
      if (!(error instanceof CommandError) || error.exitCode !== EXIT.notFound) throw error;
      // A load balancer may have picked another node.
      misses += 1;
      if (misses < MISSES_MAX) continue;
      const message = `Node ${bulk.nodeId} no longer reports the operation; see raftwork causes`;
      throw new CommandError(message, EXIT.unreached);
    }
  }
  writeLines(flags.json ? jsonLines([bulk]) : [oneLine(bulkLine(bulk))]);
  if (listed.some(({ id, needsChoice }) => id === cause && needsChoice))
    process.stderr.write("Some dead letters need --children resume or --children restart.\n");
  if (bulk.skippedOwing && !flags.json)
    process.stderr.write(
      `To ${action} those too, and give up what they owe, add --include-owing.\n`,
    );
  const refusesValue = listed.some((one) => one.id === cause && one.refusesValue);
  const advice =
    action === "fork" ? [FORK_EFFECT_ADVICE] : effectAdvice({ id: cause, refusesValue });
  if (bulk.skippedEffects && !flags.json) process.stderr.write(`${advice.join("\n")}\n`);
  if (bulk.skippedBlocked && !flags.json) process.stderr.write(`${BLOCKED_ADVICE}\n`);
  if (bulk.refused > 0 || bulk.done === 0) process.exitCode = EXIT.refused;
}

/** Returns the lines that say how to repair a cause whose steps have had their effect. */
function effectAdvice({ id, refusesValue }: Pick<CauseAnswer, "id" | "refusesValue">): string[] {
  return [
    `The steps of ${id} have had their effect.`,
    ...(refusesValue ? [] : [`  To give them a result: raftwork complete --cause ${id} JSON`]),
    `  To repeat the effect:  raftwork retry --cause ${id} --repeat-effects`,
  ];
}

/** Returns the runs that the user has agreed to delete: none if the cause is not listed. */
async function confirmDelete(
  client: ApiClient,
  { cause: id, includeOwing }: { cause: string; includeOwing?: boolean | undefined },
): Promise<BulkRequest["confirmed"]> {
  const { causes: all } = await client.request<CausesAnswer>("/causes");
  const cause = all.find((one) => one.id === id);
  if (cause === undefined) return { count: 0, lastFailedAt: null };
  const { count, lastFailedAt } = cause;
  const debts = causeDebts(cause);
  await confirm("deleted", [
    oneLine(`${causePlace(cause)}: ${causeTitle(cause)}`),
    ...(debts === ""
      ? []
      : [
          `Of these runs, ${debts}. ${includeOwing ? "What they owe is given up" : "Those are skipped"}.`,
        ]),
    "Children that are not in this cause stay, and so do onFailure runs.",
    "To delete those too, use raftwork delete ID --children instead.",
    `Delete ${count === 1 ? "1 run" : `${count} runs`}, and all earlier runs of each id?`,
  ]);
  return { count, lastFailedAt };
}

function summary(all: readonly CauseAnswer[]): string {
  const runs = all.reduce((sum, { count }) => sum + count, 0);
  if (runs === 0) return "No runs need attention.";
  const need = runs === 1 ? "1 run needs" : `${runs} runs need`;
  return `${need} attention, for ${all.length === 1 ? "1 cause" : `${all.length} causes`}:`;
}

function notesOf(all: readonly CauseAnswer[]): string[] {
  return all.flatMap((cause) => causeNotes(cause).map((note) => oneLine(`${cause.id}: ${note}`)));
}

function causeLines(all: readonly CauseAnswer[], screen: Screen): string[] {
  const rows = all.map((cause) => {
    const state = causeState(cause);
    const isPlain = state === "failed" || cause.error === null;
    const title = isPlain ? causeTitle(cause) : `${causeTitle(cause)} (${state})`;
    // The end of a long line is cut.
    const text = causeDebts(cause) === "" ? title : `(${causeDebts(cause)}) ${title}`;
    const style = cause.reason === "failed" ? "bad" : "look";
    return [cause.id, `${cause.count}`, causePlace(cause), { text, style }] as const;
  });
  return tableLines(HEADINGS, rows, screen);
}

function bulkLine(bulk: BulkAnswer): string {
  const again = bulk.failedAgain > 0 ? [`${bulk.failedAgain} failed again`] : [];
  const outcomes = [...bulkOutcomes(bulk), ...again].join(", ");
  return outcomes === "" ? bulkTitle(bulk) : `${bulkTitle(bulk)}: ${outcomes}`;
}
