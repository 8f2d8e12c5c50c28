/**
 * Goal: whatever a function does with scopes, maps, races, waits, conditions, timeouts and shields,
 * and whenever signals, cancels, crashes and leader changes happen, every node and every replay
 * takes the same path. Method: random programs on a leader with random commits, crashes and calls;
 * then the log is fed to a follower, at once and with "replay always", and all traces are compared.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { defineWorkflow } from "../../../../src/api/workflows/definition.ts";
import { decodeCommand } from "../../../../src/model/commands/command.ts";
import { decodeBatch } from "../../../../src/model/wire/batch.ts";
import { SeededRandom } from "../../../../src/util/system/random.ts";
import { FakeDisk } from "../../../support/nodes/fake-log.ts";
import { cases } from "../../../support/suite.ts";
import { VirtualScheduler } from "../../../support/virtual-scheduler.ts";
import { type Context } from "../../../support/workflows.ts";
import { commandsOf, Harness } from "../../support/harness.ts";

type Op =
  | { readonly kind: "step" | "fail" | "var" | "once" | "patched"; readonly name: string }
  | { readonly kind: "sleep"; readonly ms: number }
  | { readonly kind: "wait" | "condition"; readonly name: string; readonly ms: number }
  | { readonly kind: "scope"; readonly ops: Op[]; readonly ms: number; readonly shield: boolean }
  | {
      readonly kind: "map";
      readonly ops: Op[];
      readonly items: number;
      readonly concurrency: number;
    }
  | { readonly kind: "all" | "race" | "any" | "settled"; readonly ops: Op[] };

const name = fc.constantFrom("a", "b");
const ms = fc.constantFrom(1, 5, 20, 50);

const { op: anyOp } = fc.letrec<{ op: Op; ops: Op[] }>((tie) => ({
  ops: fc.array(tie("op"), { minLength: 1, maxLength: 3, depthIdentifier: "op" }),
  op: fc.oneof(
    { depthIdentifier: "op", maxDepth: 3, depthSize: "small" },
    fc.record({ kind: fc.constantFrom("step", "fail", "var", "once", "patched"), name }),
    fc.record({ kind: fc.constant("sleep" as const), ms }),
    fc.record({ kind: fc.constantFrom("wait" as const, "condition" as const), name, ms }),
    fc.record({ kind: fc.constant("scope" as const), ops: tie("ops"), ms, shield: fc.boolean() }),
    fc.record({
      kind: fc.constant("map" as const),
      ops: tie("ops"),
      items: fc.nat({ max: 3 }),
      concurrency: fc.integer({ min: 1, max: 3 }),
    }),
    fc.record({ kind: fc.constantFrom("all", "race", "any", "settled"), ops: tie("ops") }),
  ),
}));

/** Shared by all parts of one call of the function. */
interface Shared {
  readonly trace: string[];
  /**
   * Delay between two attempts of a failing step; the longer one is long enough for the run to be
   * evicted.
   */
  readonly retryMs: 3 | 60;
  level: number;
  /** The random number at each line of the trace, and the number of events. */
  readonly rolls?: { readonly roll: number; readonly events: number }[];
  /** The markers that were answered, with the length of the trace at that moment. */
  readonly markers?: { readonly key: string; readonly traced: number }[];
}

async function runOps(ctx: Context, ops: readonly Op[], at: string, shared: Shared): Promise<void> {
  for (const [index, op] of ops.entries()) {
    const label = `${at}.${index}`;
    let outcome: string;
    try {
      outcome = String(await runOp(ctx, op, label, shared));
    } catch (error) {
      outcome = (error as Error).name;
    }
    shared.level += 1;
    if (op.kind === "patched") {
      shared.markers?.push({ key: `patch:${op.name}`, traced: shared.trace.length });
    }
    shared.trace.push(`${label} ${op.kind} ${outcome} ${ctx.now()}`);
    shared.rolls?.push({ roll: ctx.random(), events: ctx.history.length });
  }
}

// biome-ignore lint/complexity/noExcessiveCognitiveComplexity: one case for each kind.
function runOp(ctx: Context, op: Op, label: string, shared: Shared): Promise<unknown> {
  const inside =
    (part: string) =>
    (scoped: Context): Promise<void> =>
      runOps(scoped, "ops" in op ? op.ops : [], `${label}${part}`, shared);
  const parts = (): Promise<unknown>[] =>
    ("ops" in op ? op.ops : []).map((part, index) =>
      runOps(ctx, [part], `${label}|${index}`, shared).then(() => index),
    );
  switch (op.kind) {
    case "step":
      return ctx.step(op.name, ({ attempt }) => (attempt > 1 ? "again" : "first")).then(() => "ok");
    case "once":
      return ctx
        .step(op.name, () => 1, { semantics: "atMostOnce" })
        .then(
          () => "ran",
          // A crash may interrupt it; that is in the log, and the same everywhere.
          (error: Error) => error.name,
        );
    case "fail":
      return ctx.step(op.name, () => Promise.reject(new Error("no")), {
        retry: { maximumAttempts: 3, initialInterval: shared.retryMs, jitter: "none" },
      });
    case "var":
      return ctx
        .scope("v", async (scoped) => scoped.replicatedVar(op.name, shared.level))
        .then(({ value }) => value);
    case "patched":
      return ctx.patched(op.name);
    case "sleep":
      return ctx.sleep(op.ms);
    case "wait":
      return ctx.waitForSignal<number>(op.name, { timeout: op.ms });
    case "condition": {
      const from = shared.level;
      return ctx.condition(() => shared.level > from + 1, { timeout: op.ms });
    }
    case "scope":
      return ctx.scope("s", inside("/"), { timeout: op.ms * 3, shield: op.shield });
    case "map": {
      const items = Array.from({ length: op.items }, (_, item) => item);
      return ctx.map("m", items, (scoped, item) => inside(`[${item}]`)(scoped), {
        concurrency: op.concurrency,
      });
    }
    case "all":
      return Promise.all(parts());
    case "race":
      return Promise.race(parts());
    case "any":
      return Promise.any(parts());
    default:
      return Promise.allSettled(parts()).then((all) => all.length);
  }
}

function isEnd(bytes: Uint8Array): boolean {
  if (bytes.length === 0) return false;
  const types = decodeBatch(bytes).commands.map(
    (command) => decodeCommand(command, { group: 1, index: 0 }).type,
  );
  return types.some((type) => type === "RunComplete" || type === "RunFail");
}

function isPrefix(one: readonly string[], other: readonly string[]): boolean {
  const length = Math.min(one.length, other.length);
  return one.slice(0, length).join("\n") === other.slice(0, length).join("\n");
}

/** Cuts a trace at a marker that has the other answer in the trace of the whole log. */
function untilWrongAnswer(trace: string[], whole: readonly string[]): string[] {
  const at = trace.findIndex((line, index) => line !== whole[index]);
  const opposite = trace[at]?.replace(/(?<=patched )\w+/, (answer) => `${answer !== "true"}`);
  return at >= 0 && opposite === whole[at] ? trace.slice(0, at) : trace;
}

test("random programs take the same path on leader, follower and in every replay (SEED=20261121)", async () => {
  let ended = 0;
  let cancelled = 0;
  await fc.assert(
    fc.property(fc.array(anyOp, { minLength: 1, maxLength: 4 }), fc.nat(), async (ops, seed) => {
      const random = new SeededRandom(seed);
      const traces: string[][] = [];
      const workflow = defineWorkflow({ name: "program", version: 1 }, async (ctx) => {
        const shared: Shared = { trace: [], level: 0, retryMs: seed % 2 === 0 ? 3 : 60 };
        traces.push(shared.trace);
        if (seed % 3 === 0) {
          ctx.onSignal("b", async (scoped) => {
            await scoped.step("handled", () => 1).catch(() => {});
            shared.level += 5;
          });
          const withoutWaits = (op: Op): boolean => !JSON.stringify(op).includes('"wait"');
          await runOps(ctx, ops.filter(withoutWaits), "", shared);
        } else {
          await runOps(ctx, ops, "", shared);
        }
        return shared.trace.length;
      });
      const scheduler = new VirtualScheduler();
      const disk = new FakeDisk();
      // In half of the worlds a run is evicted whenever possible, and applied state may or may
      // not be saved.
      const isForgetful = random.below(2) === 0;
      const settings = {
        replay: random.below(2) === 0 ? "always" : "onEviction",
        maxResidentRuns: isForgetful ? 0 : 10_000,
      } as const;
      // One crash often comes soon after another.
      const moreCrashes = isForgetful ? 15 * random.below(3) : 0;
      const workflows = [workflow];
      const housekeeping = scheduler;
      const open = async (): Promise<Harness> => {
        const options = { workflows, disk, scheduler, housekeeping, settings, manual: true };
        const boot = await Harness.open(options);
        boot.log.savesAtOnce = !isForgetful || random.below(2) === 0;
        return boot;
      };
      let node = await open();
      void node.start(workflow, undefined, { workflowId: "p" }).catch(() => {});
      node.log.commit();
      await node.advance(0);
      const all: Harness[] = [node];
      const isOver = (): boolean =>
        all.some(({ events }) =>
          events.some((event) => event.endsWith(" p") && !event.startsWith("started")),
        );
      for (let round = 0; round < 1000 && !isOver(); round += 1) {
        await node.advance(random.below(4));
        // A proposer's order is kept by every log.
        const count = 1 + random.below(4);
        node.log.commit((_proposal, at) => at < count);
        const run = node.get(workflow, "p");
        const chance = random.below(100);
        if (chance < 8) void run.signal(random.below(2) === 0 ? "a" : "b", round).catch(() => {});
        else if (chance < 9 && round > 5) void run.cancel().catch(() => {});
        else if (chance < 12) {
          node.log.depose();
          await node.advance(1);
          node.log.lead();
        } else if (chance < 15 + moreCrashes) {
          await node.crash();
          // If the state was not saved, all but the last entries were reported.
          const reported = disk.entries.length - random.below(4);
          disk.notifiedIndex = Math.max(disk.appliedIndex, reported);
          await node.advance(random.below(2) * 100);
          node = await open();
          all.push(node);
        }
      }
      for (const boot of all) expect([...boot.fatal, ...boot.blocked]).toEqual([]);
      expect(isOver()).toBe(true);
      ended += 1;
      if (commandsOf(node).some(({ type }) => type === "Cancel")) cancelled += 1;
      // Losers of a race may come after the end, without effect.
      const end = disk.entries.findLastIndex(({ bytes }) => isEnd(bytes));
      expect(end).toBeGreaterThan(0);
      node.log.saveAll();
      const left = [...disk.state.rows.keys()].filter((key) => /^(timer|operation)\//.test(key));
      expect(left).toEqual([]);
      const boots = traces.length;
      for (const replay of ["onEviction", "always"] as const) {
        const follower = await Harness.open({
          workflows: [workflow],
          lead: false,
          settings: { replay },
        });
        for (const { bytes } of disk.entries.slice(0, end)) {
          follower.log.append(bytes, null);
          await follower.advance(0);
        }
        await follower.advance(100);
        expect([...follower.blocked, ...follower.fatal]).toEqual([]);
        expect(follower.mismatches).toEqual([]);
      }
      expect(traces.length).toBeGreaterThan(boots);
      // A node may answer a marker otherwise than the log does later. Nothing that follows has an
      // effect, and the run is replayed.
      const calls = traces.map((trace) => untilWrongAnswer(trace, traces.at(-1) ?? []));
      const longest = calls.reduce((one, other) => (other.length > one.length ? other : one));
      for (const trace of calls) expect(isPrefix(trace, longest), trace.join("\n")).toBe(true);
    }),
    { numRuns: cases(400), seed: 20_261_121 },
  );
  expect(ended).toBe(cases(400));
  expect(cancelled).toBeGreaterThan(cases(5));
});

async function keysOf(history: AsyncIterable<{ key: string | null }>): Promise<unknown[]> {
  const keys = [];
  for await (const { key } of history) keys.push(key);
  return keys;
}

test("a fork takes the path of its source run up to the fork point (SEED=20261223)", async () => {
  let copied = 0;
  const property = fc.property(
    fc.array(anyOp, { minLength: 1, maxLength: 4 }),
    fc.nat(),
    async (ops, seed) => {
      const random = new SeededRandom(seed);
      const calls: Required<Shared>[] = [];
      const workflow = defineWorkflow({ name: "program", version: 1 }, async (ctx) => {
        const shared: Required<Shared> = {
          trace: [],
          level: 0,
          retryMs: 3,
          rolls: [],
          markers: [],
        };
        calls.push(shared);
        await runOps(ctx, ops, "", shared);
      });
      const settings = { replay: random.below(2) === 0 ? "always" : "onEviction" } as const;
      const node = await Harness.open({ workflows: [workflow], settings });
      /** The longest trace of a run; with "replay always" its function is called many times. */
      const pathOf = async (run: { waitForCompletion(): Promise<unknown> }): Promise<Shared> => {
        calls.length = 0;
        await node.advance(random.below(30));
        if (random.below(4) === 0) await node.wait(node.get(workflow, "p").cancel());
        await node.wait(run.waitForCompletion()).catch(() => {});
        return calls.reduce((one, other) => (other.trace.length > one.trace.length ? other : one));
      };
      const starting = node.start(workflow, undefined, { workflowId: "p" });
      let run: Pick<
        Awaited<typeof starting>,
        "fork" | "describe" | "history" | "waitForCompletion"
      > = await starting;
      let before = await pathOf(run);
      for (let generation = 0; generation < 3; generation += 1) {
        const { historyLength } = await node.wait(run.describe());
        const from = random.below(historyLength);
        const keys = await node.wait(keysOf(run.history()));
        // A marker is answered ahead of its record, and what follows it belongs after that record.
        const uncopied = before.markers?.find(({ key }) => keys.indexOf(key) >= from);
        const rolls = before.rolls?.slice(0, uncopied?.traced) ?? [];
        run = await node.wait(run.fork({ from }));
        const after = await pathOf(run);
        const same = rolls.filter(({ events }) => from > 1 && events <= from).length;
        expect(after.trace.slice(0, same)).toEqual(before.trace.slice(0, same));
        const rolled = rolls.filter(({ events }) => events < from);
        expect(after.rolls?.slice(0, rolled.length)).toEqual(rolled);
        expect([...node.blocked, ...node.fatal, ...node.mismatches]).toEqual([]);
        copied += same;
        before = after;
      }
    },
  );
  await fc.assert(property, { numRuns: cases(50), seed: 20_261_223 });
  expect(copied).toBeGreaterThan(cases(50));
});
