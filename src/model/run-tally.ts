/**
 * Tallies count runs by the rows of one scan, where keys and records say all that is asked for. All other counts are made by a search
 * (run-listing.ts), which looks at each run.
 */
import type { Attribute } from "./attribute.ts";
import {
  keysOfValues,
  parseAttributeKey,
  runsWithAttribute,
  runsWithValue,
  type SingleValue,
} from "./attribute.ts";
import type { RunStatusWord } from "./history-event.ts";
import { allWith } from "./key-parts.ts";
import { SCHEDULE_RUN_PREFIX } from "./names.ts";
import {
  isLeftOut,
  isWantedId,
  type ListedRun,
  type RunConditions,
  recordsWith,
  runAt,
} from "./run-query.ts";
import { decodeRunRecord } from "./run-record.ts";
import { parseStatusKey, placesWithin } from "./state-keys.ts";
import type { KeyRange, StateRow } from "./state-reader.ts";

/** By what runs are counted apart; null for all in one. */
export type CountBy = "status" | "workflowName" | { readonly attribute: string } | null;

/** Which runs are counted, and how. */
export interface CountRequest {
  readonly wanted: RunConditions;
  readonly by: CountBy;
}

/** A scan, and what each of its rows counts for. */
export interface Tally {
  readonly range: KeyRange;
  /** The group that counts one more; null for a run that is not meant. */
  readonly groupOf: (row: StateRow) => string | null;
}

/** The group of runs that are not counted apart. */
export const ALL_RUNS = "all";

/** How runs are counted without a look at each; null when that cannot be. */
export function talliesOf(wanted: RunConditions, by: CountBy): readonly Tally[] | null {
  const tally = tallyOf(wanted, by);
  if (tally === null || !tally.isByStatus) return tally && [tally];
  // Keys do not tell whether such a run is a schedule; its record does.
  const maybeSchedules = { workflowId: { prefix: SCHEDULE_RUN_PREFIX } };
  const isOwn = (row: StateRow): boolean =>
    parseStatusKey(row.key).workflowId.startsWith(SCHEDULE_RUN_PREFIX);
  return [
    {
      ...tally,
      groupOf: (row) => {
        const group = tally.groupOf(row);
        return group === null || isOwn(row) ? null : group;
      },
    },
    byRecord(wanted, by as "status" | null, maybeSchedules),
  ];
}

function tallyOf(
  wanted: RunConditions,
  by: CountBy,
): (Tally & { readonly isByStatus?: true }) | null {
  const { attributes = [], workflowName, workflowVersion } = wanted;
  if (wanted.needsLook === true) return null;
  const isOfAny = workflowName === null && workflowVersion === null;
  if (typeof by === "object" && by !== null) {
    const isByKeys = isOfAny && wanted.statuses === null && attributes.length === 0;
    return isByKeys ? byAttribute(wanted, runsWithAttribute(by.attribute), groupOfValue) : null;
  }
  const [condition, other] = attributes;
  if (condition === undefined) {
    const isByStatus = isOfAny && wanted.workflowId === undefined && by !== "workflowName";
    return isByStatus ? { ...byStatus(wanted, by), isByStatus } : byRecord(wanted, by, wanted);
  }
  const isByValue = isOfAny && wanted.statuses === null && other === undefined && by === null;
  if (!isByValue || !("anyOf" in condition)) return null;
  const [value, another] = condition.anyOf;
  // A list may have two of the values, and would be counted twice.
  if (value === undefined || another !== undefined) return null;
  const range = placesWithin(runsWithValue(condition.name, value), { ...wanted, below: null });
  return byAttribute(wanted, range, () => ALL_RUNS);
}

/** The groups for which a run counts that has been looked at. */
export function groupsOf(
  run: ListedRun,
  by: CountBy,
  attributesOf: () => readonly Attribute[],
): readonly string[] {
  if (by === null || typeof by === "string") return [groupOfRun(run, by)];
  const own = attributesOf().find(({ name }) => name === by.attribute);
  return own === undefined ? [] : keysOfValues(own).map(groupOfValue);
}

function groupOfRun(
  { status, workflowName }: Pick<ListedRun, "status" | "workflowName">,
  by: "status" | "workflowName" | null,
): string {
  return by === null ? ALL_RUNS : by === "status" ? status : workflowName;
}

/** One status has a range of its own; several are read in one scan, so that a run that ends meanwhile is not counted twice. */
function byStatus(wanted: RunConditions, by: "status" | null): Tally {
  const { statuses, startedFrom, startedBefore } = wanted;
  const [status, other] = statuses ?? [];
  const isOne = status !== undefined && other === undefined;
  const span = { startedFrom, startedBefore, below: null };
  return {
    range: isOne ? placesWithin(`status/${status}/`, span) : allWith("status/"),
    groupOf: ({ key }) => {
      const end = key.indexOf("/", "status/".length);
      // What stands between them is no run.
      if (end < 0) return null;
      const own = key.slice("status/".length, end);
      if (statuses?.includes(own as RunStatusWord) === false) return null;
      if (!isInSpan(wanted, () => parseStatusKey(key).startedAt)) return null;
      return by === null ? ALL_RUNS : own;
    },
  };
}

function byRecord(
  wanted: RunConditions,
  by: "status" | "workflowName" | null,
  { workflowId }: Pick<RunConditions, "workflowId">,
): Tally {
  const { statuses, workflowName: name, workflowVersion: version } = wanted;
  return {
    range: recordsWith(workflowId ?? { prefix: "" }),
    groupOf: ({ value }) => {
      const record = decodeRunRecord(value);
      if (name !== null && record.workflowName !== name) return null;
      if (isLeftOut(record, wanted)) return null;
      if (version !== null && record.workflowVersion !== version) return null;
      if (statuses?.includes(record.status) === false) return null;
      if (!isInSpan(wanted, () => record.startedAt)) return null;
      return groupOfRun(record, by);
    },
  };
}

function byAttribute(
  wanted: RunConditions,
  range: KeyRange,
  groupOf: (key: string) => string,
): Tally {
  const { workflowId, startedFrom, startedBefore } = wanted;
  const isOfAll = workflowId === undefined && startedFrom === null && startedBefore === null;
  return {
    range,
    groupOf: ({ key }) => {
      if (!isOfAll) {
        const run = runAt(parseAttributeKey(key).place);
        if (!isWantedId(run.workflowId, workflowId)) return null;
        if (!isInSpan(wanted, () => run.startedAt)) return null;
      }
      return groupOf(key);
    },
  };
}

function isInSpan(
  { startedFrom, startedBefore }: RunConditions,
  startedAtOf: () => number,
): boolean {
  if (startedFrom === null && startedBefore === null) return true;
  const startedAt = startedAtOf();
  return startedAt >= (startedFrom ?? 0) && startedAt < (startedBefore ?? Infinity);
}

function groupOfValue(key: string): string {
  return textOfValue(parseAttributeKey(key).value);
}

/** A value as the name of a group: a time as ISO text, all others as they are written. */
function textOfValue(value: SingleValue): string {
  return value instanceof Date ? value.toISOString() : `${value}`;
}
