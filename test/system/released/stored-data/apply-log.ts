/** Applies a recorded log to the current state machine. */
import { Machine } from "../../../../src/machine/machine.ts";
import { MemoryState } from "../../../support/nodes/memory-state.ts";
import { recorded } from "../support/releases.ts";

interface Applied {
  readonly results: unknown[];
  readonly changed: Record<string, string | null>;
}

interface Entry extends Applied {
  readonly index: number;
  readonly bytes: string;
}

/** The outcomes of one entry: that of the current machine, and that of the release. */
export interface Comparison {
  readonly index: number;
  readonly found: Applied;
  readonly expected: Applied;
}

const { applyEntry } = (await import(new URL("apply-entry.mjs", import.meta.url).href)) as {
  applyEntry: (machine: Machine, rows: Map<string, Uint8Array>, entry: Entry) => Applied;
};

/**
 * Applies each entry only when it is read. A caller can so stop at the first difference, after
 * which later entries may not fit the state.
 */
export function* appliedLog(commit: string, name: string): Generator<Comparison> {
  const state = new MemoryState();
  const machine = new Machine({ group: 0, state });
  for (const entry of recorded(commit, `${name}.json.gz`) as Entry[]) {
    const { index, results, changed } = entry;
    yield { index, found: applyEntry(machine, state.rows, entry), expected: { results, changed } };
  }
}
