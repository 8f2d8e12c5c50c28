/**
 * Goal: the function, `describe()` and the dashboard read the same value, in whatever order
 * assignments are committed, refused or cancelled. Method: one variable whose outcomes the test
 * decides, against a model that applies the calls in their order.
 */
import { inspect, types } from "node:util";
import * as fc from "fast-check";
import { registerType } from "raftwork";
import { describe, expect, test, vi } from "vitest";
import type { ShownEvent } from "../../../../src/display/events.ts";
import { variableRows } from "../../../../src/display/variables.ts";
import type {
  OperationHooks,
  OperationWork,
} from "../../../../src/engine/execution/operations/operation.ts";
import { VariableCell } from "../../../../src/engine/execution/variables/replicated-var.ts";
import { REPLAY_RULES, rulesOf } from "../../../../src/model/base/replay-rules.ts";
import type { ValueOutcome } from "../../../../src/model/commands/command.ts";
import { JoinedList, type VariablePart } from "../../../../src/model/runs/variable-value.ts";
import { decodePayload, encodePayload } from "../../../../src/model/values/payload-codec.ts";
import { addAssignment } from "../../../../src/util/base/assignments.ts";
import { CopyBudget } from "../../../../src/util/collections/lazy-copy.ts";
import { cases, testSeed } from "../../../support/suite.ts";

const SEED = testSeed();

interface Call {
  readonly number: number;
  readonly isAppend: boolean;
  readonly items: readonly unknown[];
  state: "pending" | "committed" | "dropped";
}

function modelOf(calls: readonly Call[]): unknown[] {
  return calls.reduce<unknown[]>((list, one) => [...(one.isAppend ? list : []), ...one.items], []);
}

function openCell(rules = REPLAY_RULES, isInTurn = () => false) {
  const made: { work: OperationWork; hooks: OperationHooks }[] = [];
  let step = {};
  const nextStep = (): void => void (step = {});
  const cell = new VariableCell<unknown[]>("list", {
    limitBytes: 1_000_000,
    rules: rulesOf(rules),
    rewrittenBytesMax: 0,
    grew: () => {},
    enter: () => {},
    isInTurn,
    otherReader: () => step,
    appendedDates: () => {},
    isRetrying: () => false,
    readLazily: () => {},
    assign: (work, hooks) => Promise.resolve(made.push({ work, hooks })),
  });
  const payload = encodePayload([], { field: "list", limitBytes: 10 });
  cell.opened(payload);
  const commit = (): void => {
    const { work, hooks } = made.at(-1) ?? expect.unreachable();
    const { outcome: own } = work as { outcome: ValueOutcome | (() => ValueOutcome) };
    const outcome = typeof own === "function" ? own() : own;
    hooks.map?.(decodePayload(outcome.payload, "list"), outcome);
  };
  return { cell, made, payload, commit, nextStep };
}

class Cents {
  static decodings = 0;
  #amount: number;
  constructor(amount: number) {
    this.#amount = amount;
  }
  add(amount: number): number {
    return (this.#amount += amount);
  }
}
registerType<Cents, number>({
  name: "Cents",
  is: (value) => value instanceof Cents,
  encode: (cents) => cents.add(0),
  decode: (amount) => {
    Cents.decodings += 1;
    return new Cents(amount);
  },
});

/** The stored form, which also shows private fields and the order of keys. */
function textOf(value: unknown): string {
  return Buffer.from(encodePayload(value, { field: "value", limitBytes: Infinity })).toString();
}

/** Changes all that can be changed in a value. */
function spoil(value: unknown): void {
  if (typeof value !== "object" || value === null) return;
  if (Buffer.isBuffer(value)) return void value.fill(1);
  if (value instanceof Date) value.setTime(-1);
  if (value instanceof Cents) value.add(1);
  if (value instanceof URL) value.hash = "spoiled";
  if (value instanceof Map || value instanceof Set) {
    for (const entry of value) spoil(entry);
    value.clear();
  }
  for (const [key, part] of Object.entries(value)) {
    spoil(part);
    Reflect.set(value, key, -1);
  }
  Reflect.set(value, "spoiled", true);
}

const datedRows = (length: number) => Array.from({ length }, (_, id) => ({ id, at: new Date(id) }));

/**
 * Reads a variable until it gives a lazy copy, and returns the number of ordinary ones; Infinity if
 * a thousand reads give none.
 */
function readsUntilLazy(cell: { readonly value: unknown }): number {
  for (let count = 0; count < 1000; count += 1) if (types.isProxy(cell.value)) return count;
  return Infinity;
}

const item = fc.oneof(
  fc.constantFrom<unknown>(
    new Date(1),
    Buffer.from("ab"),
    new URL("https://example.com/"),
    new Set([{ at: new Date(2), price: new Cents(3) }]),
    Object.assign(new RangeError("late"), { stack: "at the door", details: { at: new Date(4) } }),
    datedRows(90),
    { times: [new Date(6)], bytes: Buffer.alloc(16_000) },
    [new Date(7)],
  ),
  fc
    .tuple(
      fc.constantFrom("constructor", "prototype", "__proto__"),
      fc.constantFrom<unknown>(1, undefined, { at: new Date(5) }),
    )
    .map((entry) => Object.fromEntries([entry])),
  fc.nat(),
  fc.array(fc.nat(), { maxLength: 2 }),
  fc.nat().map((time) => ({ at: new Date(time), note: undefined })),
  fc.nat().map((key) => new Map([[key, 1]])),
);
const action = fc.oneof(
  fc.record({
    call: fc.constantFrom("append", "append", "set", "update"),
    items: fc.array(item, { maxLength: 3 }),
  }),
  fc.record({ end: fc.constantFrom("commit", "commit", "refuse", "cancel"), pick: fc.nat() }),
);

test.each([0, REPLAY_RULES])(
  `every reader agrees with the model, whatever other readers change (rules %d, SEED=${SEED})`,
  async (rules) => {
    using isSpent = vi.spyOn(CopyBudget.prototype, "isSpent", "get");
    const property = fc.property(fc.array(action, { maxLength: 40, size: "max" }), (actions) => {
      const { cell, made, payload: first, nextStep } = openCell(rules);
      const calls: Call[] = [];
      const parts: VariablePart[] = [{ number: 0, isAppend: false, payload: first }];
      const events: ShownEvent[] = [
        { index: 0, time: 0, type: "Checkpoint", key: "var:list#0", value: [] },
      ];
      const moments: unknown[][] = [[]];
      const assigned = () => modelOf(calls.filter(({ state }) => state !== "dropped"));
      const committed = () => modelOf(calls.filter(({ state }) => state === "committed"));
      const end = (call: Call, how: string): void => {
        const { work, hooks } = made[call.number - 1] ?? expect.unreachable();
        const { outcome: own } = work as { outcome: ValueOutcome | (() => ValueOutcome) };
        const outcome = typeof own === "function" ? own() : own;
        const { number, isAppend } = call;
        const event = {
          index: events.length,
          time: 0,
          type: "Checkpoint",
          key: `var:list#${number}`,
        };
        call.state = how === "commit" ? "committed" : "dropped";
        if (how === "cancel") return hooks.cancelled?.();
        if (how === "refuse") {
          events.push({ ...event, hasFailed: true, value: { error: "too large" } });
          return hooks.failed?.({} as never, {} as never);
        }
        const value = decodePayload(outcome.payload, "list");
        hooks.map?.(value, outcome);
        addAssignment(parts, { number, isAppend, payload: outcome.payload });
        events.push({ ...event, value, isAppend: outcome.isAppend });
        moments.push(committed());
      };
      let kept = { value: cell.value, text: textOf([]) };
      for (const next of actions) {
        if ("call" in next) {
          const { call, items } = next;
          const all = call === "update" ? [...assigned(), ...items] : items;
          const isAppend = call === "append";
          calls.push({ number: calls.length + 1, isAppend, items: all, state: "pending" });
          if (call === "update") void cell.update((list) => [...list, ...items]);
          else void (isAppend ? cell.append(...items) : cell.set(items));
        } else {
          const pending = calls.filter(({ state }) => state === "pending");
          const call = pending[next.pick % pending.length];
          if (call !== undefined) end(call, next.end);
        }
        // Each read is first looked at after the next assignment, and after other readers have
        // changed theirs.
        const earlier = kept;
        const text = textOf(rulesOf(rules).readsOwnAssignments ? assigned() : committed());
        isSpent.mockReturnValue(calls.length % 2 === 0);
        kept = { value: cell.value, text };
        spoil(cell.value);
        expect(textOf(cell.value)).toBe(text);
        nextStep();
        expect(textOf(cell.value)).toBe(text);
        // The readers in a run of 0.5.0 share the appended dates that they hold.
        if (rulesOf(rules).sharesVariableReads) expect(textOf(earlier.value)).toBe(earlier.text);
        const joined = new JoinedList();
        for (const { payload } of parts) joined.add(payload);
        expect(decodePayload(joined.payload(), "list")).toEqual(committed());
      }
      expect(variableRows(events)[0]?.bands.map(({ value }) => value)).toEqual(moments);
    });
    await fc.assert(property, { seed: SEED, numRuns: cases(200) });
  },
);

test("a read after an append shares the earlier items, and changing one changes no later read", () => {
  const { cell } = openCell();
  void cell.append({ text: "a", tool: undefined }, { at: new Date(1) });
  void cell.append(new Set([1]));
  const [text, dated, set] = cell.value as [object, { at: Date }, Set<number>];
  void cell.append("b");
  expect(cell.value[0]).toBe(text);
  expect(cell.value[1]).toBe(dated);
  expect([cell.value, text].map(Object.isFrozen)).toEqual([true, true]);
  dated.at.setTime(2);
  set.add(2);
  expect(cell.value.slice(1)).toEqual([{ at: new Date(1) }, new Set([1]), "b"]);
});

test.each(["set", "append"])(
  "after %s, a loop over the rows copies each only a few times",
  (call) => {
    const { cell } = openCell();
    const rows = datedRows(4000).map((row) => ({ ...row, price: new Cents(2) }));
    void (call === "set" ? cell.set(rows) : cell.append(...rows));
    Cents.decodings = 0;
    let sum = 0;
    for (let at = 0; at < cell.value.length; at += 1)
      sum += (cell.value as typeof rows)[at].price.add(0);
    expect(sum).toBe(8000);
    expect(Cents.decodings).toBeLessThan(10 * rows.length);
  },
);

test("a reader can change the dates of its copy, clone it and assign it", () => {
  const { cell } = openCell();
  const rows = datedRows(100);
  void cell.set(rows);
  for (let at = 0; at < 20; at += 1) {
    if (at % 5 === 0) expect(readsUntilLazy(cell)).toBeLessThan(Infinity);
    const copy = cell.value as typeof rows;
    for (const list of [rows, copy]) list[at].at.setTime(-1);
    expect(() => copy.push(rows[0])).toThrow(TypeError);
    expect(structuredClone(copy)).toEqual(rows);
    void cell.set(copy);
  }
  expect(cell.value).toEqual(rows);
});

test.each(["set", "append"])(
  "the committed value replaces a %s that was read with another",
  (call) => {
    const { cell, made } = openCell();
    void (call === "set" ? cell.set(["own"]) : cell.append("own"));
    expect(cell.value).toEqual(["own"]);
    const payload = encodePayload(["committed"], { field: "list", limitBytes: 100 });
    made[0].hooks.map?.(["committed"], {
      type: "value",
      payload,
      ...(call === "append" && { isAppend: true }),
    });
    expect(cell.value).toEqual(["committed"]);
  },
);

test("an appended item with dates is logged and cloned as plain data", () => {
  const { cell } = openCell();
  const row = { at: new Date(1), id: 1, times: [new Date(2)] };
  void cell.append(row);
  expect([inspect(cell.value[0]), structuredClone(cell.value[0])]).toEqual([inspect(row), row]);
});

describe.each(["the function", "a step"])("in %s, appended items", (reader) => {
  function open() {
    const { cell } = openCell(REPLAY_RULES, () => reader === "the function");
    void cell.append(...datedRows(3));
    return cell as VariableCell<ReturnType<typeof datedRows>>;
  }

  test("have other dates in each read, and the same within one", () => {
    const cell = open();
    const [from, until] = [cell.value[1].at, cell.value[1].at];
    until.setTime(31);
    expect(+until - +from).toBe(30);
    const rows = cell.value;
    const { at } = rows[1];
    expect(rows.findIndex((row) => row.at === at)).toBe(1);
  });

  test("keep a change of a date whose new time is computed from the list", () => {
    const cell = open();
    void cell.append(...datedRows(100));
    const held = cell.value.filter(({ at }) => +at === 1)[0];
    held.at.setTime(cell.value.length + held.at.getTime());
    expect(+held.at).toBe(104);
    const [first] = cell.value;
    first.at.setTime(Math.max(...cell.value.map(({ at }) => +at)));
    expect(cell.value).toEqual([...datedRows(3), ...datedRows(100)]);
    expect([+first.at, +held.at]).toEqual([99, 104]);
  });

  test("keep a change of a date for their holder, and for no later read", () => {
    const cell = open();
    const [first, held] = cell.value;
    for (let count = 0; count < 5; count += 1) {
      held.at.setTime(held.at.getTime() + 1);
      expect(cell.value).toEqual(datedRows(3));
    }
    const next = cell.value[1];
    expect([+held.at, cell.value.indexOf(first), cell.value.indexOf(next)]).toEqual([6, 0, 1]);
  });
});

test("a step sees the function's change in an item that it is handed, and changes none of the function's", () => {
  let isInTurn = true;
  const { cell } = openCell(REPLAY_RULES, () => isInTurn);
  void cell.append(...datedRows(3));
  const rows = cell.value as ReturnType<typeof datedRows>;
  rows[1].at.setTime(7);
  const changed = datedRows(3).with(1, { id: 1, at: new Date(7) });
  isInTurn = false;
  expect([textOf(rows), textOf(cell.value)]).toEqual([changed, datedRows(3)].map(textOf));
  spoil(rows);
  spoil(cell.value);
  isInTurn = true;
  expect([rows, cell.value]).toEqual([changed, datedRows(3)]);
  expect(rows.map((row) => cell.value.indexOf(row))).toEqual([0, -1, 2]);
});

test.each([4, REPLAY_RULES])("a step finds an item that the function holds (rules %d)", (rules) => {
  let isInTurn = true;
  const { cell, commit } = openCell(rules, () => isInTurn);
  void cell.append(...datedRows(3));
  commit();
  const winner = cell.value[2];
  isInTurn = false;
  expect(cell.value.indexOf(winner)).toBe(2);
});

test("a run of 0.5.0 shares appended dates until one is changed", () => {
  const { cell } = openCell(4, () => true);
  void cell.append(...datedRows(3));
  const [row] = cell.value as ReturnType<typeof datedRows>;
  expect((cell.value[0] as typeof row).at).toBe(row.at);
  spoil(row);
  expect([row, cell.value]).toEqual([{ id: 0, at: new Date(-1) }, datedRows(3)]);
});

test.each(["set", "append"])(
  "a run of 0.5.0 reads new objects after the commit of a %s",
  (call) => {
    const { cell, commit } = openCell(4, () => true);
    void (call === "set" ? cell.set([{ id: 1 }]) : cell.append({ id: 1 }));
    const pending = cell.value;
    expect(cell.value).toBe(pending);
    commit();
    expect(cell.value).toEqual(pending);
    expect(cell.value[0]).not.toBe(pending[0]);
    expect(cell.value).toBe(cell.value);
  },
);

test("a run of 0.5.0 gets a whole new copy from each read of a value beyond JSON", () => {
  const { cell } = openCell(4, () => true);
  void cell.set([{ id: 1 }, undefined]);
  expect(cell.value[0]).not.toBe(cell.value[0]);
});

test.each([true, false])("a run of 0.5.0 gets no lazy copy (in a turn: %s)", (isInTurn) => {
  const { cell } = openCell(4, () => isInTurn);
  void cell.set(datedRows(300));
  expect(readsUntilLazy(cell)).toBe(Infinity);
});

test("a run of 0.5.0 finds a date that is an item, and has a new list from each read", () => {
  const { cell } = openCell(4, () => true);
  void cell.append(new Date(1), new Date(2));
  expect(cell.value.indexOf(cell.value[1])).toBe(1);
  expect(cell.value).not.toBe(cell.value);
});

test("a run of 0.5.0 gets all items of an append anew once one is changed, or cannot be shared", () => {
  const { cell } = openCell(4, () => true);
  void cell.append(...datedRows(2));
  void cell.append({ id: 2 });
  void cell.append({ id: 3 }, new Set());
  const held = cell.value;
  spoil(held[0]);
  expect(cell.value.map((row, at) => row === held[at])).toEqual([false, false, true, false, false]);
});

test.each([
  { rows: 100, reads: 333 },
  { rows: 4000, reads: 9 },
  { rows: 15_000, reads: 8 },
])("each value of $rows dated rows has $reads ordinary reads", ({ rows, reads }) => {
  const { cell } = openCell();
  for (let round = 0; round < 2; round += 1) {
    void cell.set(datedRows(rows).map(({ at }, id) => ({ id: id % 9, at })));
    expect(readsUntilLazy(cell)).toBe(reads);
  }
});

test.each([
  { name: "map", large: new Map(datedRows(15_000).entries()) },
  { name: "set", large: new Set(datedRows(15_000)) },
])("all entries of a $name count towards the ordinary reads", ({ large }) => {
  const { cell } = openCell();
  void cell.set([large]);
  expect(readsUntilLazy(cell)).toBe(8);
});

test("the reads of queries and steps do not decide whether the function gets a lazy copy", () => {
  let isInTurn = false;
  const { cell } = openCell(REPLAY_RULES, () => isInTurn);
  void cell.set(datedRows(300));
  expect(readsUntilLazy(cell)).toBeLessThan(Infinity);
  isInTurn = true;
  expect(types.isProxy(cell.value)).toBe(false);
});

test("the dashboard shows the start and the size of a list whose appends are long", () => {
  const event = (index: number) => ({ index, time: 0, type: "Checkpoint", key: `var:a#${index}` });
  const preview = { text: '["long', bytes: 2000 };
  const [row] = variableRows([
    { ...event(0), value: [1] },
    { ...event(1), preview, isAppend: true },
    { ...event(2), preview, isAppend: true },
  ]);
  expect(row?.bands.map((band) => [band.value, band.preview])).toEqual([
    [[1], undefined],
    [undefined, { text: '[1,"long', bytes: 2003 }],
    [undefined, { text: '[1,"long', bytes: 4003 }],
  ]);
});
