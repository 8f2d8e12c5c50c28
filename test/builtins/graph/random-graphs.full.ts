// Goal: the start order of nodes follows the guide's rules for any mix of priorities, limits, keys,
// delays, retries and joins. Method: random graphs run on virtual time. A naive model receives
// their histories event by event, and predicts each execution's number and start time. The same
// seeds then run again with crashes and replays.
import { createHash } from "node:crypto";
import { defineGraph, type GraphDefinition, lastWins } from "raftwork";
import { TestRuntime } from "raftwork/testing";
import { describe, expect, test } from "vitest";
import { parseOperationKey } from "../../../src/model/base/operation-key.ts";
import { SeededRandom } from "../../../src/util/system/random.ts";
import { IS_FULL, range } from "../../support/suite.ts";
import { NaiveGraph, type NaiveNext } from "./naive-graph.ts";

interface State {
  readonly ends: number;
  readonly last: string;
  readonly ids: Readonly<Record<string, true>>;
}
type Name = "a" | "b" | "c" | "d" | "join" | "tick";
type Nodes = Record<Exclude<Name, "join">, { id: string }> & { join: void };
type Definition = GraphDefinition<State, Nodes>;

const PLAIN = ["a", "b", "c", "d"] as const;
const DEPTH_MAX = 4;
const TICKS_MAX = 12;
/** What an execution of the join returns. */
const JOIN = "join";
/** Virtual time that a commit takes at most, in ms. */
const LATE_MS = 0;

/** The graph parameters derived from a seed. */
interface Plan {
  readonly seed: number;
  readonly concurrency: number;
  readonly limits: Readonly<Record<string, number>>;
  readonly needs: Readonly<Record<string, number>>;
  readonly joins: readonly Name[];
}

function planOf(seed: number): Plan {
  const random = new SeededRandom(seed);
  const draw = (chance: number, limit: number, otherwise: number): number =>
    random.next() < chance ? random.below(limit) + 1 : otherwise;
  return {
    seed,
    concurrency: draw(0.4, 4, Number.POSITIVE_INFINITY),
    limits: Object.fromEntries(PLAIN.map((name) => [name, draw(0.4, 3, Number.POSITIVE_INFINITY)])),
    needs: Object.fromEntries(PLAIN.map((name) => [name, draw(0.3, TICKS_MAX, 0)])),
    joins: PLAIN.slice(0, random.below(4)),
  };
}

/** An execution's behaviour is derived from the seed and its id. */
function deedsOf({ seed }: Plan, id: string): { fails: number; next: NaiveNext[] } {
  const hash = createHash("sha256").update(`${seed}/${id}`).digest();
  const random = new SeededRandom(hash.readUInt32BE());
  const depth = id.split(".").length;
  const count = depth >= DEPTH_MAX ? 0 : random.below(4);
  return {
    fails: random.next() < 0.2 ? 1 + random.below(2) : 0,
    next: Array.from({ length: count }, (_, at) => ({
      nodeName: PLAIN[random.below(PLAIN.length)] ?? "a",
      id: `${id}.${at}`,
      priority: random.below(3),
      delayMs: random.next() < 0.3 ? 1000 * (1 + random.below(20)) : 0,
      key: random.next() < 0.2 ? `key${random.below(4)}` : null,
    })),
  };
}

/** A tick changes the state periodically, so that nothing waits indefinitely. */
function tickAfter(id: string): NaiveNext[] {
  const count = Number(id.slice(4)) + 1;
  if (count > TICKS_MAX) return [];
  return [{ nodeName: "tick", id: `tick${count}`, priority: 0, delayMs: 7000, key: null }];
}

function nextOf(plan: Plan, id: string): NaiveNext[] {
  if (id.startsWith("tick")) return tickAfter(id);
  return id === JOIN ? [] : deedsOf(plan, id).next;
}

function given({ nodeName, id, priority, delayMs, key }: NaiveNext) {
  return {
    nodeName: nodeName as "a",
    config: { id },
    priority,
    delay: delayMs,
    idempotencyKey: key ?? undefined,
  };
}

function graphOf(plan: Plan, begins: Map<string, number>, now: () => number): Definition {
  const node = (name: (typeof PLAIN)[number]) => ({
    concurrency: plan.limits[name],
    canStart: ({ ends }: State) => ends >= (plan.needs[name] ?? 0),
    retry: { initialInterval: "1s", jitter: "none" } as const,
    execute: ({ attempt }: { attempt: number }, state: State, { id }: { id: string }) => {
      if (attempt === 1) begins.set(id, now());
      const { fails, next } = deedsOf(plan, id);
      if (attempt <= fails) throw new Error(`attempt ${attempt} of ${id} fails`);
      const isWhole = next.length % 2 === 0;
      const ids = { ...state.ids, [id]: true as const };
      return {
        ...(isWhole ? { globalState: { ...state, ids, last: id } } : {}),
        update: isWhole ? { ends: 1 } : { ends: 1, last: id, ids: { [id]: true as const } },
        nextNodes: next.map(given),
        data: id,
      };
    },
  });
  const [only, other] = plan.joins;
  return defineGraph<State, Nodes>({
    name: "random",
    version: 1,
    concurrency: plan.concurrency,
    joins: only === undefined ? {} : { join: other ? plan.joins : { onlyAfter: only } },
    reducers: {
      ends: (all, more) => all + more,
      last: lastWins,
      ids: (all, more) => ({ ...all, ...more }),
    },
    nodes: {
      a: node("a"),
      b: node("b"),
      c: node("c"),
      d: node("d"),
      join: () => ({ update: { ends: 1 }, data: JOIN }),
      tick: (_ctx, _state, { id }) => ({
        update: { ends: 1 },
        nextNodes: tickAfter(id).map(given),
        data: id,
      }),
    },
  });
}

const FIRST: readonly NaiveNext[] = [
  { nodeName: "tick", id: "tick0", priority: 0, delayMs: 0, key: null },
  ...["x", "y", "z"].map((id) => ({
    nodeName: "a",
    id,
    priority: id.length,
    delayMs: 0,
    key: null,
  })),
];
const INPUT = {
  initialState: { ends: 0, last: "", ids: {} },
  initialNodes: FIRST.map(given),
};

function modelOf(plan: Plan): NaiveGraph {
  const rules = {
    concurrency: plan.concurrency,
    concurrencyOf: (name: string) => plan.limits[name] ?? Number.POSITIVE_INFINITY,
    canStart: (name: string, ends: number) => ends >= (plan.needs[name] ?? 0),
    joins: new Map(plan.joins.length === 0 ? [] : [["join", plan.joins]]),
  };
  return new NaiveGraph(rules, FIRST);
}

describe.each(range(IS_FULL ? 100 : 6))("SEED=%d", (seed) => {
  const plan = planOf(seed);

  test("each execution starts exactly when the reference model predicts", async () => {
    const begins = new Map<string, number>();
    const graph = graphOf(plan, begins, () => runtime.now());
    await using runtime = await TestRuntime.open({ workflows: [graph], seed });
    const run = await runtime.startWorkflow(graph, INPUT);
    const end = await run.waitForCompletion();

    const model = modelOf(plan);
    const ended: string[] = [];
    for await (const { type, key, time, value } of run.history()) {
      if (key !== null) {
        const { name, count } = parseOperationKey(key);
        if (type === "TimerFired") model.due(Number(count));
        if (type === "Checkpoint") {
          const { data: id } = value as { data: string };
          expect({ key, id }).toEqual({ key, id: model.idOf(`${name}`, Number(count)) });
          model.ended(`${name}`, Number(count), nextOf(plan, id));
          if (begins.has(id)) ended.push(id);
        }
      }
      for (const id of model.takeBegun()) {
        const at = begins.get(id) ?? time;
        expect(at - time, `ms until ${id} began`).toBeLessThanOrEqual(LATE_MS);
        expect(at - time, `ms until ${id} began`).toBeGreaterThanOrEqual(0);
      }
    }
    expect(model.isOver).toBe(true);
    expect(Object.keys(end.ids).sort()).toEqual(ended.toSorted());
    expect(end.last).toBe(ended.at(-1));
  });

  test("a graph completes with all its executions despite node crashes and replays", async () => {
    const graph = graphOf(plan, new Map(), () => 0);
    await using runtime = await TestRuntime.open({ workflows: [graph], seed, replay: "always" });
    const run = await runtime.startWorkflow(graph, INPUT);
    for (let boot = 0; boot < 3; boot += 1) {
      await runtime.sleep(`${(seed * 7 + boot * 11) % 40}s`);
      await runtime.restart();
    }
    const end = await run.waitForCompletion();
    const committed = new Set<string>();
    for await (const { type, key, value } of run.history()) {
      if (type !== "Checkpoint" || key?.includes("join") === true) continue;
      const { data: id } = value as { data: string };
      expect(committed, "committed once").not.toContain(id);
      committed.add(id);
    }
    const plain = [...committed].filter((id) => !id.startsWith("tick"));
    expect(Object.keys(end.ids).sort()).toEqual(plain.sort());
    for (const id of plain) {
      const missing = nextOf(plan, id).filter(
        ({ key, id: next }) => key === null && !committed.has(next),
      );
      expect(missing).toEqual([]);
    }
  });
});
