/** Queries: what is asked of runs that are listed or counted, and whether a run fits. */

import { compareUtf8 } from "../util/utf8-order.ts";
import type { Attribute } from "./attribute.ts";
import {
  keysOfValues,
  runsBetween,
  runsWithValue,
  type SingleValue,
  type ValueRange,
} from "./attribute.ts";
import type { RunStatusWord } from "./history-event.ts";
import { allWith } from "./key-parts.ts";
import { SCHEDULE_WORKFLOW } from "./names.ts";
import { type PlaceSpan, parseStatusKey, type RunName, runsOf } from "./state-keys.ts";
import type { KeyRange } from "./state-reader.ts";

/** One workflow id, or how it begins. */
export type IdCondition = { readonly id: string } | { readonly prefix: string };

/** What is asked of one attribute. Of a list, one of its texts has to fit. */
export type AttributeCondition = { readonly name: string } & (
  | { readonly anyOf: readonly SingleValue[] }
  | { readonly within: ValueRange }
  | { readonly isMissing: true }
);

/** What is asked of runs. */
export interface RunConditions {
  /** Null for all. */
  readonly statuses: readonly RunStatusWord[] | null;
  readonly workflowName: string | null;
  readonly workflowVersion: number | null;
  /** Only runs that need a look: `find` gives no others. @defaultValue false */
  readonly needsLook?: boolean | undefined;
  /** In ms of machine time; this instant or later. */
  readonly startedFrom: number | null;
  /** In ms of machine time; before this instant. */
  readonly startedBefore: number | null;
  /** @defaultValue any */
  readonly workflowId?: IdCondition | undefined;
  /** All of them have to hold. @defaultValue none */
  readonly attributes?: readonly AttributeCondition[] | undefined;
}

/** What a query knows of a run. */
export interface ListedRun extends RunName {
  readonly status: RunStatusWord;
  readonly workflowName: string;
  readonly workflowVersion: number;
}

/** True for a run that fits, but for the time of its start, which its place tells. `attributesOf` is asked only when it matters. */
export function isWanted(
  { workflowId, status, workflowName, workflowVersion }: ListedRun,
  wanted: RunConditions,
  attributesOf: () => readonly Attribute[],
): boolean {
  if (wanted.statuses?.includes(status) === false) return false;
  if (wanted.workflowName !== null && wanted.workflowName !== workflowName) return false;
  if (wanted.workflowVersion !== null && wanted.workflowVersion !== workflowVersion) return false;
  if (!isWantedId(workflowId, wanted.workflowId)) return false;
  if (isLeftOut({ workflowName }, wanted)) return false;
  const { attributes = [] } = wanted;
  if (attributes.length === 0) return true;
  const known = attributesOf();
  return attributes.every((condition) => holds(condition, known));
}

/** True for the own run of a schedule, unless such runs may be meant. */
export function isLeftOut(run: Pick<ListedRun, "workflowName">, wanted: RunConditions): boolean {
  if (run.workflowName !== SCHEDULE_WORKFLOW) return false;
  const { workflowName, workflowId, needsLook } = wanted;
  return workflowName === null && workflowId === undefined && needsLook !== true;
}

/** True for a workflow id that fits. */
export function isWantedId(workflowId: string, wanted: IdCondition | undefined): boolean {
  if (wanted === undefined) return true;
  return "id" in wanted ? workflowId === wanted.id : workflowId.startsWith(wanted.prefix);
}

/** True for a place of the order of starts that lies within a span. */
export function isWithin(place: string, { startedFrom, startedBefore, below }: PlaceSpan): boolean {
  if (below !== null && compareUtf8(place, below) >= 0) return false;
  if (startedFrom === null && startedBefore === null) return true;
  const { startedAt } = runAt(place);
  return startedAt >= (startedFrom ?? 0) && startedAt < (startedBefore ?? Infinity);
}

/** The run at a place of the order of starts. */
export function runAt(place: string): RunName & { readonly startedAt: number } {
  return parseStatusKey(`status/running/${place}`);
}

/** The records of the runs whose workflow ids fit. */
export function recordsWith(wanted: IdCondition): KeyRange {
  return "id" in wanted ? runsOf(wanted.id) : allWith(`run/${wanted.prefix}`);
}

/** The same queries give the same text, and others another one. */
export function textOfConditions(wanted: RunConditions): string {
  const { statuses, workflowName, workflowVersion, startedFrom, startedBefore } = wanted;
  const asked = statuses === null ? null : [...new Set(statuses)].toSorted();
  const filter: unknown[] = [asked, workflowName, workflowVersion, startedFrom, startedBefore];
  if (wanted.needsLook === true) filter.push("needsLook");
  if (wanted.workflowId !== undefined) filter.push(wanted.workflowId);
  if (wanted.attributes !== undefined) filter.push({ attributes: wanted.attributes });
  return JSON.stringify(filter);
}

/** By the texts that stand in keys, so that a run fits exactly when it is found by them. */
function holds(condition: AttributeCondition, known: readonly Attribute[]): boolean {
  const { name } = condition;
  const own = known.find((one) => one.name === name && one.value !== null);
  if (own === undefined || "isMissing" in condition) {
    return own === undefined && "isMissing" in condition;
  }
  const keys = keysOfValues(own);
  if ("anyOf" in condition) {
    return condition.anyOf.some((value) => keys.includes(runsWithValue(name, value)));
  }
  const { gte, lt } = runsBetween(name, condition.within);
  return keys.some((key) => compareUtf8(key, gte) >= 0 && compareUtf8(key, lt) < 0);
}
