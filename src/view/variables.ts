/** The values of a run's replicated variables at any event of its history. */

import type { ShownEvent } from "./events.ts";
import { operationName } from "./operation-name.ts";

/** A value that a variable had for a period. */
export interface VariableBand {
  readonly from: number;
  /** When the next value was set; null for the last one. */
  readonly to: number | null;
  readonly value: unknown;
  /** Index of the event that set it. */
  readonly index: number;
}

/** All values of one variable, in order. */
export interface VariableRow {
  /** As `describe` names it: `status`, or `inner#0/status` in a scope. */
  readonly name: string;
  readonly bands: readonly VariableBand[];
}

/** Extracts the values of all variables from a history. Variables are in order of creation. */
export function variableRows(events: readonly ShownEvent[]): VariableRow[] {
  const rows = new Map<string, VariableBand[]>();
  for (const { type, key, time, index, value } of events) {
    if (type !== "Checkpoint" || key === null || !key.includes("var:")) continue;
    const { kind, name, path } = operationName(key);
    if (kind !== "var") continue;
    const bands = rows.get(path + name) ?? [];
    const last = bands.pop();
    if (last !== undefined) bands.push({ ...last, to: time });
    bands.push({ from: time, to: null, value, index });
    rows.set(path + name, bands);
  }
  return [...rows].map(([name, bands]) => ({ name, bands }));
}

/** Returns the value that a variable had right after the event with this index; undefined before its first value. */
export function bandAt({ bands }: VariableRow, index: number): VariableBand | undefined {
  let low = 0;
  let high = bands.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((bands[middle]?.index ?? Infinity) <= index) low = middle + 1;
    else high = middle;
  }
  return bands[low - 1];
}
