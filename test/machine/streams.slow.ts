// Goal: streams have each chunk once and in order, and are deleted with their run, row by row.
// Method: writes in any order that late, repeated and lost messages can cause, compared with a
// model of plain lists.
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { StreamWrite } from "../../src/model/commands/command.ts";
import {
  decodeStreamRow,
  STREAM_CODEC,
  streamKey,
  streamRowKey,
} from "../../src/model/commands/stream-commands.ts";
import { cases } from "../support/suite.ts";
import {
  attemptFailed,
  attemptStarted,
  Bench,
  checkpoint,
  complete,
  id,
  start,
} from "./support/commands.ts";
import { forget } from "./support/retire.ts";

const RUN = { workflowId: "order-1", runNumber: 1 };
const KEYS = ["step:x#0", "step:y#0"];

function write(options: Partial<StreamWrite> & { readonly texts: readonly string[] }): StreamWrite {
  const { texts, ...rest } = options;
  const written = texts.map((text) => {
    const [stream = "", chunk = ""] = text.split(" ");
    return { stream, chunks: [Buffer.from(chunk)] };
  });
  const own = { workflowId: "order-1", runId: id(1), key: "step:x#0", term: 1, attempt: 1 };
  return { type: "StreamWrite", ...own, first: 0, bytesMax: 1_000_000, written, ...rest };
}

/** Parts of a stream in order: chunks, and resets with their steps. */
function parts({ state }: Bench, name: string): string[] {
  const record = state.get(streamKey(RUN, name));
  const { length, rows } =
    record === undefined ? { length: 0, rows: 0 } : STREAM_CODEC.decode(record);
  const all = Array.from({ length: rows }, (_, row) => {
    const value = state.get(streamRowKey(RUN, name, row));
    return decodeStreamRow(value ?? new Uint8Array(0));
  });
  const found = all.flatMap((row) => row.parts);
  expect(found).toHaveLength(length);
  let from = 0;
  for (const row of all) {
    expect(row.from).toBe(from);
    from += row.parts.length;
  }
  return found.map((part) =>
    part.type === "reset" ? `reset ${part.step}` : Buffer.from(part.payload).toString(),
  );
}

function running(): Bench {
  const bench = new Bench();
  bench.apply(1, start());
  return bench;
}

test("a duplicate, late or early write adds nothing", () => {
  const bench = running();
  const results = bench.apply(
    2,
    write({ texts: ["s a", "s b"] }),
    write({ texts: ["s a", "s b", "s c"] }),
    write({ texts: ["s a", "s b"] }),
    write({ first: 5, texts: ["s f"] }),
    attemptStarted("step:x#0", 2),
    write({ first: 3, texts: ["s d"] }),
    write({ attempt: 2, term: 2, texts: ["s A"] }),
    checkpoint("step:x#0"),
    write({ attempt: 2, term: 2, first: 1, texts: ["s B"] }),
  ).results;
  expect(results.map((one) => (one.type === "ignored" ? one.reason : one.type))).toEqual([
    "applied",
    "applied",
    "repeated",
    "notReached",
    "applied",
    "repeated",
    "applied",
    "applied",
    "repeated",
  ]);
  expect(parts(bench, "s")).toEqual(["a", "b", "c", "reset step:x#0", "A"]);
});

test("writes beyond the run's limit are refused", () => {
  const bench = running();
  const full = write({ first: 1, bytesMax: 30, texts: ["s 0123456789"] });
  bench.apply(2, write({ bytesMax: 30, texts: ["s 0123456789"] }), full);
  expect(parts(bench, "s")).toEqual(["0123456789"]);
  expect(bench.machine.streamedResult(full)).toBe("full");
  expect(bench.machine.streamedResult(write({ texts: ["s 0123456789"] }))).toBe("written");
  expect(bench.machine.streamedResult(write({ attempt: 0, texts: ["s x"] }))).toBe("over");
  bench.apply(3, complete({}));
  expect(bench.machine.streamedResult(full)).toBe("over");
});

test("streams are deleted with their run, a bounded number of rows at a time", () => {
  const bench = running();
  const large = "x".repeat(4096);
  for (let first = 0; first < 4500; first += 500) {
    const texts = Array.from({ length: 500 }, (_, at) => `s${at % 3} ${large}`);
    bench.apply(2, write({ first, bytesMax: 1e9, texts }));
  }
  bench.apply(3, write({ key: "step:y#0", texts: ["s1 a", "other b"] }), complete({}));
  const retires = forget(bench, 10, { ageMs: 0, endedRunsMax: 0 });
  expect(retires.length).toBeGreaterThanOrEqual(2);
  expect(bench.state.keys().filter((key) => /^(?:stream|run|head)/.test(key))).toEqual([]);
});

const event = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      type: fc.constant("write" as const),
      key: fc.constantFrom(...KEYS),
      attempt: fc.integer({ min: 1, max: 3 }),
      first: fc.nat({ max: 6 }),
      count: fc.integer({ min: 1, max: 4 }),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constantFrom("started" as const, "failed" as const, "over" as const),
      key: fc.constantFrom(...KEYS),
      attempt: fc.integer({ min: 1, max: 3 }),
    }),
  },
);

/** A step in the model. */
class NaiveStep {
  readonly #key: string;
  readonly #streams: readonly string[][];
  #failed = 0;
  #started = 0;
  #isOver = false;
  /** Of the newest attempt that has written. */
  #attempt = 0;
  #chunks = 0;

  constructor(key: string, streams: readonly string[][]) {
    this.#key = key;
    this.#streams = streams;
  }

  started(attempt: number): void {
    if (attempt <= Math.max(this.#failed, this.#started)) return;
    this.#started = attempt;
    this.#reset(attempt);
  }

  failed(attempt: number): void {
    if (attempt <= this.#failed || attempt < this.#started) return;
    this.#failed = attempt;
    this.#started = 0;
  }

  over(): void {
    this.#failed = 0;
    this.#started = 0;
    this.#isOver ||= this.#attempt > 0;
  }

  writes(attempt: number, first: number, texts: readonly string[]): void {
    if (this.#isOver || attempt <= this.#failed || attempt < this.#started) return;
    const before = attempt === this.#attempt ? this.#chunks : 0;
    if (attempt < this.#attempt || first > before || first + texts.length <= before) return;
    this.#reset(attempt);
    this.#attempt = attempt;
    for (const text of texts.slice(before - first)) {
      this.#streams[text.startsWith("s0 ") ? 0 : 1]?.push(text.slice(3));
    }
    this.#chunks = first + texts.length;
  }

  #reset(attempt: number): void {
    if (this.#isOver || this.#attempt === 0 || this.#attempt >= attempt) return;
    for (const parts of this.#streams) {
      const last = parts.findLast((part) => part.includes(this.#key));
      if (last !== undefined && !last.startsWith("reset")) parts.push(`reset ${this.#key}`);
    }
    this.#attempt = attempt;
    this.#chunks = 0;
  }
}

test("any mix of writes yields each attempt's chunks in order, with resets between attempts (SEED=36)", async () => {
  const property = fc.property(fc.array(event, { maxLength: 40 }), fc.boolean(), (events, cut) => {
    const bench = running();
    const streams = new Map([
      ["s0", [] as string[]],
      ["s1", [] as string[]],
    ]);
    const steps = new Map(KEYS.map((key) => [key, new NaiveStep(key, [...streams.values()])]));
    const commands = events.map((input) => {
      const { key, attempt, type } = input;
      const step = steps.get(key);
      if (type === "started") {
        step?.started(attempt);
        return attemptStarted(key, attempt);
      }
      if (type === "failed") {
        step?.failed(attempt);
        return attemptFailed(key, attempt);
      }
      if (type === "over") {
        step?.over();
        return checkpoint(key);
      }
      const { first, count } = input;
      const texts = Array.from({ length: count }, (_, at) => {
        return `s${(first + at) % 2} ${key}/${attempt}/${first + at}`;
      });
      step?.writes(attempt, first, texts);
      return write({ key, attempt, first, texts });
    });
    if (cut) for (const command of commands) bench.apply(2, command);
    else bench.apply(2, ...commands);
    for (const [name, expected] of streams) expect(parts(bench, name)).toEqual(expected);
  });
  await fc.assert(property, { seed: 36, numRuns: cases(300) });
});
