// Archiving and recalling a history, in any order and between the parts of a deletion, leaves no
// row behind and loses none.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { archivedRuns } from "../../src/machine/base/archive.ts";
import type { RunView } from "../../src/machine/machine.ts";
import type { Command } from "../../src/model/commands/command.ts";
import { hashOfPart } from "../../src/model/runs/archive.ts";
import { packHistory } from "../../src/model/runs/run-record.ts";
import { historyKey } from "../../src/model/state/state-keys.ts";
import { Bench, checkpoint, complete, fail, id, retire, start } from "./support/commands.ts";

const RUN = { workflowId: "order-1", runNumber: 1 };
const LATER = 100_000;

/**
 * A run of six events, with the commands that archive and recall it: in one part if it is packed,
 * and otherwise in three.
 */
function ended({ isPacked = false, hasFailed = false }) {
  const bench = new Bench();
  bench.apply(1000, start(), ...[0, 1, 2, 3].map((count) => checkpoint(`step:a#${count}`)));
  bench.apply(isPacked ? 1000 : LATER, hasFailed ? fail() : complete());
  const run = bench.machine.findRun(RUN.workflowId) as RunView;
  const row = (seq: number) => bench.state.get(historyKey(RUN, seq)) as Uint8Array;
  const parts = (isPacked ? [5] : [1, 3, 5]).map((throughSeq) => {
    const events = isPacked ? row(5) : packHistory([row(throughSeq - 1), row(throughSeq)]);
    return { throughSeq, events, hash: hashOfPart(run, events) };
  });
  const archive = (runId = run.runId): Command => ({
    type: "HistoryArchive",
    runs: [{ ...RUN, runId, stub: { parts } }],
  });
  const recalls = parts.map(({ events }): Command => ({ type: "HistoryRecall", ...RUN, events }));
  return { bench, archive, recalls };
}

const rowsOf = ({ state }: Bench) =>
  [...state.keys()].map((key) => `${key} ${state.get(key)?.join()}`);
const eventKeys = ({ state }: Bench) =>
  [...state.keys()].filter((key) => key.startsWith("history/"));

test.each([true, false])("only a failed run keeps an event, its last (packed: %s)", (isPacked) => {
  for (const hasFailed of [true, false]) {
    const { bench, archive } = ended({ isPacked, hasFailed });
    bench.apply(LATER, archive(), archive());
    expect(eventKeys(bench)).toEqual(hasFailed ? [historyKey(RUN, 5)] : []);
    expect(archivedRuns(bench.state)).toBe(1);
  }
});

test("a run keeps its history if the copy was of another run with its number", () => {
  const { bench, archive } = ended({});
  bench.apply(LATER, archive(id(99)));
  expect(eventKeys(bench)).toHaveLength(6);
});

test("after a whole recall, the state is that of a cluster without an archive", async () => {
  const kind = fc.record({ isPacked: fc.boolean(), hasFailed: fc.boolean() });
  const batches = fc.array(fc.array(fc.nat({ max: 20 }), { maxLength: 4 }), { maxLength: 6 });
  await fc.assert(
    fc.property(kind, batches, (options, choices) => {
      const [{ bench, archive, recalls }, plain] = [ended(options), ended(options).bench];
      const deletions = [{ through: 2 }, { from: 3, through: 5 }].map((part) =>
        retire({ runs: [part] }),
      );
      const all = [archive(), archive(), ...recalls, ...deletions];
      for (const batch of [
        ...choices.map((some) => some.map((at) => all[at % all.length] as Command)),
        recalls,
      ]) {
        bench.apply(LATER, ...batch);
        plain.apply(LATER, ...batch.filter(({ type }) => type === "Retire"));
      }
      expect(rowsOf(bench)).toEqual(rowsOf(plain));
    }),
    { numRuns: 500 },
  );
});
