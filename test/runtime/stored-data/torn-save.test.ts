/**
 * Goal: the histories that 0.5.0 damages as it stops are restored exactly, and healthy ones are
 * left alone. Method: a log is applied and saved as that release does, for every number of unsaved
 * entries and every length of the journal that includes them.
 */
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../src/index.ts";
import { Machine } from "../../../src/machine/machine.ts";
import { checkCommand } from "../../../src/model/commands/command.ts";
import { batchMachineTime, decodeBatch, encodeBatch } from "../../../src/model/wire/batch.ts";
import { Overlay } from "../../../src/replication/storage/group/overlay.ts";
import { repairOfTornSave } from "../../../src/stored/torn-save.ts";
import { recordLog } from "../../generated/operator/logs.ts";
import { Nodes } from "../../generated/operator/nodes.ts";
import { MemoryState } from "../../support/nodes/memory-state.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { range } from "../../support/suite.ts";

const child = defineWorkflow({ name: "child", version: 1 }, async (ctx) => ctx.sleep(5));
const order = defineWorkflow({ name: "order", version: 1 }, async (ctx, isSecond?: boolean) => {
  await ctx.waitForSignal(isSecond ? "never" : "go");
  await ctx.step("charge", ({ stream }) => stream("log").write("charged"));
  await ctx.runChild(child);
  await ctx.sleep(5);
  return ctx.continueAsNew(true);
});

/** Returns a log whose last entry has a signal for the source, and the continuation of its copy. */
async function logOfCopy(): Promise<Uint8Array[]> {
  using nodes = new Nodes({ seed: 1 });
  nodes.deployment = { workflows: [order, child] };
  const recorded = recordLog(Machine);
  await nodes.restart();
  const source = await nodes.wait(nodes.node("n1").startWorkflow(order, false));
  await nodes.wait(source.signal("paid", 1, { signalId: "payment" }));
  const copy = await nodes.wait(source.fork({ workflowId: "copy" }));
  for (const [run, name] of [
    [copy, "go"],
    [copy, "note"],
    [source, "note"],
  ] as const)
    await nodes.wait(run.signal(name));
  await nodes.sleep(100);
  await nodes.wait(source.signal("last"));
  const log = recorded();
  const last = log.splice(-2).toReversed().map(decodeBatch);
  const commands = last.flatMap((batch) => batch.commands);
  expect(commands.map((one) => checkCommand(one).type)).toEqual(["Signal", "RunContinueAsNew"]);
  return [...log, encodeBatch(last[0].machineTime, commands)];
}

/**
 * Returns the state before the last entry. If `isTorn`, that has changed the unsaved events before
 * they were saved.
 */
function stateOf(log: Uint8Array[], { saved = 0, isTorn = false } = {}): MemoryState {
  const disk = new MemoryState();
  const overlay = new Overlay(disk);
  const machine = new Machine({ group: 0, state: overlay });
  for (const [index, bytes] of log.slice(0, -1).entries()) {
    overlay.apply(machine.apply({ index, bytes }).changes, index + 1);
    if (index >= saved) continue;
    disk.write(overlay.take());
    overlay.saved(index + 1);
  }
  if (isTorn) machine.apply({ index: 0, bytes: log.at(-1) });
  disk.write(overlay.take());
  return disk;
}

function repair(log: Uint8Array[], diskState: MemoryState, first: number, lines: LogLine[] = []) {
  const entries = ({ low, high }) => log.slice(low, high).map((data) => ({ type: "normal", data }));
  const journal = {
    diskState,
    entries,
    appliedIndex: log.length - 2,
    firstIndex: () => first,
    lastIndex: () => log.length - 1,
  };
  return repairOfTornSave(journal, recordingLogger(lines));
}

const textOf = ({ rows }: MemoryState) =>
  [...rows].map(([key, value]) => `${key} ${value.join()}`).toSorted();

test("lost events return and surplus ones go, however many were unsaved and however short the journal is", async () => {
  const log = await logOfCopy();
  const healthy = stateOf(log);
  const times = log.map(batchMachineTime);
  const starts = range(log.length - 1, 0).filter((at) => times[at] !== times[at - 1]);
  expect(starts.length).toBeGreaterThan(5);
  for (const first of starts) {
    expect(repair(log, healthy, first)).toBeNull();
    for (const saved of range(log.length - 1 - first, first)) {
      const disk = stateOf(log, { saved, isTorn: true });
      expect(textOf(disk)).not.toEqual(textOf(healthy));
      disk.write(repair(log, disk, first));
      expect(textOf(disk), `journal from ${first}, ${saved} saved`).toEqual(textOf(healthy));
    }
  }
});

test("a run whose lost events are not in the journal is named in the log", async () => {
  const log = await logOfCopy();
  const lines: LogLine[] = [];
  repair(log, stateOf(log, { isTorn: true }), log.length - 1, lines);
  expect(lines).toMatchObject([{ level: "error", fields: { workflowId: "copy", runNumber: 1 } }]);
});
