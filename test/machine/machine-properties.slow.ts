// Random commands over few ids, so that they collide. Batch boundaries and restarts must make no
// difference, results and histories must match the oracle, and the machine must survive any bytes.
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { MalformedBytesError, UnknownCommandError } from "../../src/errors/index.ts";
import { type Command, encodeCommand } from "../../src/model/commands/command.ts";
import { decodeRunEvents } from "../../src/model/runs/run-record.ts";
import { orderedNumber } from "../../src/model/state/key-parts.ts";
import { historyOf, operationsOf, parseHistoryKey } from "../../src/model/state/state-keys.ts";
import { encodeBatch } from "../../src/model/wire/batch.ts";
import { compareUtf8 } from "../../src/util/text/utf8-order.ts";
import { command as anyCommand } from "../model/support/commands.ts";
import { cases, IS_FULL } from "../support/suite.ts";
import {
  admit,
  attemptFailed,
  attemptStarted,
  attributesSet,
  Bench,
  cancel,
  checkpoint,
  closing,
  complete,
  continued,
  fail,
  forked,
  heartbeat,
  id,
  pause,
  payload,
  placed,
  promiseSettled,
  queueSet,
  resume,
  retire,
  signal,
  start,
  suspended,
  terminate,
  terminateCall,
  timerCancelled,
  timerFired,
  timerSet,
  timerSetUntil,
  update,
  updateCompleted,
} from "./support/commands.ts";

import { inShort, NaiveMachine, type NaiveRun } from "./support/naive-machine.ts";
import { describeEffect } from "./support/shown.ts";

const input = fc.record({
  workflowId: fc.constantFrom("a", "a/1", "b"),
  run: fc.nat({ max: 3 }),
});
const key = fc.constantFrom("step:x#0", "sleep#0", "item#0/step:x#0", "promise:x#0");
const small = fc.nat({ max: 30 });

const target = fc.record({
  workflowId: fc.constantFrom("a", "a/1", "b"),
  runNumber: fc.constantFrom(null, null, null, 1, 2, 3),
  request: fc.nat({ max: 40 }),
  workflowName: fc.constantFrom(undefined, undefined, "process_order", "other"),
  follow: fc.boolean(),
});
const attempt = fc.nat({ max: 5 });

/** How much of its history a function has consumed when it ends its run. */
const seen = fc.constantFrom({}, { allSeen: true }, { allSeen: true, consumedThrough: 2 });

const attributeValue = fc.constantFrom("packed", "", 12, -0.5, true, new Date(5), ["a", "b", "a"]);
const attributes = fc.dictionary(
  fc.constantFrom("stage", "total"),
  fc.oneof(attributeValue, attributeValue, fc.constantFrom(null, undefined)),
);

const own: fc.Arbitrary<Command> = fc.oneof(
  { weight: 4, arbitrary: fc.tuple(key, input).map(([name, run]) => checkpoint(name, run)) },
  {
    weight: 3,
    arbitrary: fc.tuple(key, small, input).map(([name, ms, run]) => timerSet(name, ms, run)),
  },
  {
    weight: 1,
    arbitrary: fc.tuple(key, small, input).map(([name, ms, run]) => timerSetUntil(name, ms, run)),
  },
  {
    weight: 4,
    arbitrary: fc
      .tuple(key, input, fc.boolean())
      .map(([name, run, settles]) => timerFired(name, { ...run, settles })),
  },
  {
    weight: 4,
    arbitrary: fc
      .tuple(fc.constantFrom("$timeout", "$start"), input)
      .map(([name, run]) => timerFired(name, run)),
  },
  { weight: 1, arbitrary: fc.tuple(key, input).map(([name, run]) => timerCancelled(name, run)) },
  {
    weight: 3,
    arbitrary: fc
      .tuple(key, attempt, input, fc.constantFrom({}, {}, { details: "failing" }))
      .map(([name, number, run, details]) =>
        attemptFailed(name, number, { ...run, ...details, retryDelayMs: 7 }),
      ),
  },
  {
    weight: 3,
    arbitrary: fc
      .tuple(key, attempt, input, fc.boolean(), fc.nat(3))
      .map(([name, number, run, interrupted, kind]) => ({
        ...attemptStarted(name, number, { ...run, interrupted }),
        survived: kind === 3,
      })),
  },
  {
    weight: 3,
    arbitrary: fc
      .tuple(key, attempt, input)
      .map(([name, number, run]) => heartbeat(name, number, run)),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(key, attempt, input, fc.integer({ min: 1, max: 3 }))
      .map(([name, number, run, replicaId]) => placed(name, number, { ...run, replicaId })),
  },
  { weight: 2, arbitrary: fc.tuple(attempt, input).map(([seq, run]) => suspended(seq, run)) },
  { weight: 1, arbitrary: fc.tuple(input, seen).map(([run, end]) => complete({ ...run, ...end })) },
  {
    weight: 1,
    arbitrary: fc
      .tuple(input, fc.constantFrom({}, { kind: "cancelled" as const }), seen)
      .map(([run, kind, end]) => fail({ ...run, ...kind, ...end })),
  },
  { weight: 2, arbitrary: input.map(closing) },
  {
    weight: 2,
    arbitrary: fc.tuple(attributes, input).map(([changes, run]) => attributesSet(changes, run)),
  },
  {
    weight: 3,
    arbitrary: fc
      .record({
        next: fc.nat({ max: 3 }),
        consumedThrough: fc.nat({ max: 4 }),
        kept: fc.array(fc.record({ from: fc.nat({ max: 4 }), through: fc.nat({ max: 4 }) }), {
          maxLength: 2,
        }),
      })
      .chain((next) => input.map((run) => continued({ ...run, ...next }))),
  },
  {
    weight: 2,
    arbitrary: fc.tuple(fc.nat({ max: 40 }), input).map(([one, run]) => updateCompleted(one, run)),
  },
  { weight: 1, arbitrary: input.map(terminate) },
);

const PLACED = [
  { place: { queue: "mail", key: "", priority: 0 } },
  { place: { queue: "mail", key: "k", priority: 1 } },
];

const queued: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .tuple(fc.array(input, { maxLength: 4 }), fc.constantFrom(0, 10))
      .map(([runs, windowMs]) => admit(runs, { windowMs })),
  },
  {
    weight: 1,
    arbitrary: fc
      .tuple(
        fc.nat({ max: 40 }),
        fc.constantFrom({}, { isPaused: true }, { isPaused: false }),
        fc.constantFrom({}, { limits: null }, { limits: { concurrency: 2 } }),
      )
      .map(([request, paused, limits]) => queueSet({ request, ...paused, ...limits })),
  },
);

const started: fc.Arbitrary<Command> = fc
  .record({
    workflowId: fc.constantFrom("a", "a/1", "b"),
    run: fc.nat({ max: 3 }),
    request: fc.nat({ max: 20 }),
    workflowVersion: fc.constantFrom(1, 1, 1, 2),
    rules: fc.constantFrom(undefined, 1),
    ifRunning: fc.constantFrom("useExisting", "fail", "terminateExisting"),
    ifClosed: fc.constantFrom("useExisting", "startNew", "startNewIfFailed", "fail"),
    times: fc.constantFrom(
      {},
      {},
      { runTimeoutMs: 9 },
      { startDelayMs: 5 },
      { startDelayMs: 4, runTimeoutMs: 8 },
      { retentionMs: 3 },
      ...PLACED,
      ...PLACED.map((one) => ({ ...one, runTimeoutMs: 9 })),
      { ...PLACED[0], startDelayMs: 4 },
      { debounceMs: 6, runTimeoutMs: 9 },
      { ...PLACED[0], debounceMs: 6, debounceMaxMs: 8 },
      { debounceMs: 6, debounceKey: "k" },
      { ...PLACED[0], debounceMs: 6, debounceKey: "k" },
    ),
    searchable: fc.oneof(
      fc.constant({}),
      attributeValue.map((value) => ({ searchable: [{ name: "stage", value }] })),
    ),
    signal: fc.constantFrom(
      {},
      {},
      {},
      { signal: { requestId: null, name: "approved", payload: payload(1) } },
      { signal: { requestId: id(30), name: "approved", payload: payload(2) }, historyEventsMax: 3 },
    ),
  } as const)
  .map(({ times, signal: first, searchable, ...rest }) =>
    start({ ...rest, ...times, ...first, ...searchable }),
  );

const called: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .tuple(target, fc.constantFrom(0, 0, 1, 3), fc.constantFrom(0, 0, 300), fc.boolean())
      .map(([call, historyEventsMax, historyBytesMax, keepId]) =>
        signal("approved", { ...call, historyEventsMax, historyBytesMax, keepId }),
      ),
  },
  {
    weight: 3,
    arbitrary: fc
      .tuple(target, fc.constantFrom(0, 0, 3), fc.boolean())
      .map(([call, historyEventsMax, keepId]) =>
        update("add", { ...call, historyEventsMax, keepId }),
      ),
  },
  {
    weight: 3,
    arbitrary: fc
      .tuple(fc.constantFrom("promise:x#0", "promise:x#0", "sleep#0"), target)
      .map(([name, call]) => promiseSettled(name, call)),
  },
  { weight: 2, arbitrary: target.map(cancel) },
  { weight: 1, arbitrary: target.map(terminateCall) },
  {
    weight: 2,
    arbitrary: fc
      .tuple(target, fc.constantFrom(undefined, undefined, "step:charge#0"))
      .map(([call, stepKey]) => pause({ ...call, stepKey })),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(target, fc.boolean())
      .map(([call, onlySteps]) => resume({ ...call, onlySteps })),
  },
);

const ranges = fc.array(fc.record({ from: fc.nat({ max: 4 }), through: fc.nat({ max: 9 }) }), {
  maxLength: 2,
});

const fork: fc.Arbitrary<Command> = fc
  .record({
    run: fc.nat({ max: 3 }),
    request: fc.nat({ max: 20 }),
    source: fc
      .tuple(input, fc.integer({ min: 1, max: 2 }))
      .map(([of, runNumber]) => ({ ...of, runNumber })),
    copiedThrough: fc.nat({ max: 4 }),
    kept: ranges,
    start: fc.constantFrom({}, {}, { runTimeoutMs: 9 }, { startDelayMs: 5 }),
    place: fc.constantFrom(undefined, ...PLACED.map(({ place }) => place)),
    openChildren: fc.constantFrom([], [], ["child:x#0", "sleep#0", "child:x#0"]),
  })
  .chain((one) => fc.constantFrom("a", "a/1", "b").map((workflowId) => ({ workflowId, ...one })))
  .map(forked);

const retired: fc.Arbitrary<Command> = fc
  .record({
    runs: fc.array(
      fc
        .tuple(input, fc.integer({ min: 1, max: 4 }), fc.nat({ max: 3 }), fc.nat({ max: 9 }))
        .map(([run, runNumber, from, rows]) => ({ ...run, runNumber, from, through: from + rows })),
      { maxLength: 12 },
    ),
    requests: fc.array(
      fc.record({
        workflowId: fc.constantFrom("a", "a/1", "b"),
        request: fc.nat({ max: 40 }),
      }),
      { maxLength: 9 },
    ),
    before: fc.nat({ max: 60 }),
    held: fc.array(
      fc
        .tuple(
          input,
          fc.integer({ min: 1, max: 4 }),
          fc.array(fc.nat({ max: 40 }), { maxLength: 9 }),
        )
        .map(([run, runNumber, held]) => ({ ...run, runNumber, requests: held })),
      { maxLength: 3 },
    ),
  })
  .map(retire);

const met: fc.Arbitrary<Command> = fc.oneof(
  { weight: 4, arbitrary: started },
  { weight: 13, arbitrary: own },
  { weight: 4, arbitrary: called },
  { weight: 2, arbitrary: retired },
  { weight: 3, arbitrary: fork },
  { weight: 3, arbitrary: queued },
);

/** Commands, each with a machine time. Time mostly advances and sometimes goes back. */
const groups = fc.array(
  fc.record({
    step: fc.oneof({ weight: 9, arbitrary: fc.integer({ min: -3, max: 12 }) }, fc.constant(501)),
    commands: fc.array(met, { minLength: 1, maxLength: 8 }),
  }),
  { maxLength: 20 },
);
type Groups = readonly { readonly step: number; readonly commands: readonly Command[] }[];

interface Outcome {
  readonly results: readonly string[];
  readonly effects: readonly string[];
  readonly digest: string;
}

/** `cut` says after which commands a batch ends, `restart` after which batches the process ends. */
function play(
  played: Groups,
  cut: () => boolean,
  restart: () => boolean,
): Outcome & { bench: Bench } {
  const bench = new Bench();
  const results: string[] = [];
  const effects: string[] = [];
  let time = 10;
  for (const { step, commands } of played) {
    time = Math.max(0, time + step);
    let batch: Command[] = [];
    const flush = (): void => {
      if (batch.length === 0) return;
      const applied = bench.apply(time, ...batch);
      results.push(...applied.results.map((result) => JSON.stringify(result)));
      effects.push(...applied.effects.map(describeEffect));
      batch = [];
      if (restart()) bench.restart();
    };
    for (const command of commands) {
      batch.push(command);
      if (cut()) flush();
    }
    flush();
  }
  return { results, effects, digest: bench.state.digest(), bench };
}

const never = (): boolean => false;
const always = (): boolean => true;

describe("the machine", () => {
  test("gives the same state, results and effects however commands are batched (SEED=81)", async () => {
    const coins = fc.iterator(fc.boolean(), { minLength: Infinity });
    const property = fc.property(groups, coins, coins, (played, cuts, restarts) => {
      const { bench: _, ...whole } = play(played, never, never);
      const { bench: __, ...single } = play(played, always, never);
      expect(single).toEqual(whole);
      const flip = (stream: Iterator<boolean>) => (): boolean => stream.next().value === true;
      const { bench: ___, ...random } = play(played, flip(cuts), flip(restarts));
      expect(random).toEqual(whole);
    });
    await fc.assert(property, { seed: 81, numRuns: cases(300) });
  });

  test("is deterministic when the same commands are replayed (SEED=82)", async () => {
    const property = fc.property(groups, (played) => {
      const { bench: _, ...first } = play(played, never, never);
      const { bench: __, ...second } = play(played, never, never);
      expect(second).toEqual(first);
    });
    await fc.assert(property, { seed: 82, numRuns: cases(100) });
  });

  test("matches the oracle, and in the full suite covers every outcome (SEED=90)", async () => {
    const met = new Set<string>();
    const property = fc.property(groups, (played) => {
      const bench = new Bench();
      const oracle = new NaiveMachine();
      let time = 10;
      for (const { step, commands } of played) {
        time = Math.max(0, time + step);
        const { results, effects } = bench.apply(time, ...commands);
        for (const [at, result] of results.entries()) {
          const reported = inShort(result).replace(/ \d.*$/, "");
          if (/^existing \d+ of/.test(inShort(result))) met.add("existing by its debounceKey");
          const command = commands[at];
          met.add(reported);
          // Any other result belongs to an earlier request with the same id.
          if (command?.type !== "RunFork" || !/^(started|notFound|alreadyRunning)/.test(reported))
            continue;
          const hasCopies = command.start.forkedFrom.copiedThrough > 1;
          met.add(`fork ${reported}${reported === "started" && hasCopies ? " with copies" : ""}`);
        }
        for (const effect of effects) {
          met.add(effect.type === "runEnded" ? `ended ${effect.status}` : effect.type);
        }
        expect(results.map(inShort)).toEqual(commands.map((one) => oracle.apply(time, one)));
      }
      expect(bench.machine.machineTime).toBe(oracle.time);
      expectSameRuns(bench, oracle);
    });
    await fc.assert(property, { seed: 90, numRuns: cases(5000) });
    // The rarest outcomes need all cases.
    if (IS_FULL) expect([...met].toSorted()).toEqual(ALL_THAT_CAN_HAPPEN.toSorted());
  });

  test("applies arbitrary well-formed commands (SEED=84)", async () => {
    const property = fc.property(fc.array(anyCommand, { maxLength: 40 }), (commands) => {
      const bench = new Bench();
      expect(bench.apply(Number.MAX_SAFE_INTEGER, ...commands).results).toHaveLength(
        commands.length,
      );
      bench.restart();
      expect(bench.apply(0, ...commands).results).toHaveLength(commands.length);
    });
    await fc.assert(property, { seed: 84, numRuns: cases(300) });
  });

  test("survives any bytes: applies a batch, or throws a typed error and changes nothing (SEED=85)", async () => {
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 60 }),
      fc
        .array(fc.uint8Array({ maxLength: 40 }), { maxLength: 4 })
        .map((list) => encodeBatch(9, list)),
      fc
        .tuple(fc.array(met, { minLength: 1, maxLength: 4 }), fc.nat(), fc.nat({ max: 255 }))
        .map(([commands, place, byte]) => {
          const encoded = encodeBatch(9, commands.map(encodeCommand));
          encoded[place % encoded.length] = byte;
          return encoded;
        }),
    );
    const bench = new Bench();
    bench.apply(5, start({ workflowId: "a" }), timerSet("sleep#0", 3, { workflowId: "a" }));
    let refused = 0;
    let taken = 0;
    const property = fc.property(bytes, (input) => {
      const before = inMemory(bench);
      try {
        bench.applyBytes(input);
        taken += 1;
      } catch (error) {
        const isTyped =
          error instanceof MalformedBytesError || error instanceof UnknownCommandError;
        expect(isTyped, String(error)).toBe(true);
        expect(inMemory(bench)).toEqual(before);
        refused += 1;
      }
    });
    const numRuns = cases(4000);
    await fc.assert(property, { seed: 85, numRuns });
    expect(refused).toBeGreaterThan(numRuns / 4);
    expect(taken).toBeGreaterThan(numRuns / 8);
    const loaded = inMemory(bench);
    bench.restart();
    expect(inMemory(bench)).toEqual(loaded);
  });
});

/** Results and effects in a short form. */
const ALL_THAT_CAN_HAPPEN: readonly string[] = [
  "started",
  "startDropped",
  "existing",
  "existing by its debounceKey",
  "alreadyRunning",
  "alreadyClosed",
  "idConflict",
  "otherRequest",
  "notFound",
  "fork started",
  "fork started with copies",
  "fork notFound",
  "fork alreadyRunning",
  "closing",
  "historyLimit",
  "signal done",
  "signal notFound",
  "signal closed",
  "signal historyLimit",
  "signal otherWorkflow",
  "promise closed",
  "promise done",
  "promise notFound",
  "promise repeated",
  "signal closing",
  "cancel done",
  "cancel notFound",
  "cancel closed",
  "cancel repeated",
  "cancel otherWorkflow",
  ...["pause", "resume"].flatMap((kind) =>
    ["done", "notFound", "closed", "repeated", "otherWorkflow"].map(
      (output) => `${kind} ${output}`,
    ),
  ),
  "terminate done",
  "terminate notFound",
  "terminate closed",
  "terminate otherWorkflow",
  "queue done",
  "queueChanged",
  "applied",
  "noSuchRun",
  "notPending",
  "repeated",
  "notReached",
  "paused",
  "runStarted",
  "historyAppended",
  "timerSet",
  "update closed",
  "update closing",
  "update done",
  "update historyLimit",
  "update notFound",
  "update otherWorkflow",
  "timerRemoved",
  "attemptStarted",
  "heartbeat",
  "cancelRequested",
  "runSuspended",
  "retired",
  "ended completed",
  "ended failed",
  "ended cancelled",
  "ended terminated",
  "ended timedOut",
  "ended continuedAsNew",
];

function inMemory({ machine, state }: Bench): unknown {
  const runs = [...machine.activeRuns()].map((run) => ({
    name: `${run.workflowId} ${run.runNumber}`,
    lastSeq: run.lastSeq,
    runId: [...run.runId],
    pending: [...machine.pendingOperations(run)].toSorted((a, b) => (a.key < b.key ? -1 : 1)),
  }));
  runs.sort((one, other) => (one.name < other.name ? -1 : 1));
  return { time: machine.machineTime, rows: state.size, runs };
}

/** Histories, views, pending operations; and no row that belongs to none of them. */
function expectSameRuns({ machine, state }: Bench, oracle: NaiveMachine): void {
  let rows = 1;
  for (const run of oracle.runs) {
    const { workflowId, runNumber, firstSeq, bytes } = run;
    const view = machine.findRun(workflowId, runNumber);
    expect(view).toMatchObject({
      status: run.status,
      startedAt: run.startedAt,
      closedAt: run.closedAt,
      endSeq: run.closedAt === null ? null : run.events.length - 1,
      historyLength: run.events.length,
      historyBytes: bytes,
      cancelRequested: run.cancelRequested,
      suspendedThrough: run.suspendedThrough,
      retentionMs: run.retentionMs,
      pauseSeq:
        run.pausedAt === null || run.status !== "running" ? null : run.events.lastIndexOf("Pause"),
      firstSeq,
    });
    const history = state.rows(historyOf(run));
    const at = { group: 1, index: 1 };
    const events = history.flatMap(({ key, value }) =>
      decodeRunEvents(parseHistoryKey(key).seq, value, at),
    );
    expect(events.map(({ command }) => command.type)).toEqual(run.events.slice(firstSeq));
    expect(events.map(({ seq }) => seq)).toEqual(events.map((_, place) => firstSeq + place));
    const last = events.at(-1);
    if (last !== undefined) expect(last.historyBytes).toBe(bytes);
    const pending = run.pending.map(({ key: name }) => {
      const { lastHeartbeat, replicaId = 0, ...rest } = machine.operation(run, name) ?? {};
      return { ...rest, replicaId, lastHeartbeat: lastHeartbeat?.join() ?? "" };
    });
    expect(pending).toMatchObject(run.pending);
    expect(state.rows(operationsOf(run))).toHaveLength(run.pending.length);
    const timers = run.pending.filter(({ deadline }) => deadline !== null).length;
    // Its record, its key in the status index and, once it has ended, its key in the retention
    // index.
    rows += (run.status === "running" ? 2 : 3) + history.length + run.pending.length + timers;
  }
  const found = state.rows({ gte: "attribute/", lt: "attribute0" }).map(({ key: name }) => name);
  const expected = new Set(oracle.runs.flatMap(keysOfAttributes));
  expect(found).toEqual([...expected].toSorted(compareUtf8));
  const isAttributed = ({ commands }: NaiveRun): boolean =>
    commands.some(
      (one, seq) =>
        one.type === "AttributesSet" ||
        // A later start brings its input alone.
        (seq === 0 && one.type === "RunStart" && (one.searchable?.length ?? 0) > 0),
    );
  rows += expected.size + oracle.runs.filter(isAttributed).length;
  if (oracle.isFenced) rows += 7;
  rows += [...oracle.kept].length + 2 * oracle.requests.length;
  rows +=
    oracle.queues.size + oracle.queueCycles.size + [...oracle.queueStarts.values()].flat().length;
  const placed = oracle.runs.flatMap(({ pending }) => pending).filter(({ place }) => place);
  const counts = ["$start", "$place"].map((key) => placed.filter((one) => one.key === key).length);
  const { waiting = 0, running = 0 } = machine.queues.get("mail") ?? {};
  expect([waiting, running]).toEqual(counts);
  expect(machine.endedRuns).toBe(oracle.runs.filter(({ status }) => status !== "running").length);
  const isEmpty = oracle.time === 0 && state.keys().length === 0;
  if (!isEmpty) expect(state.keys()).toHaveLength(rows);
}

function keysOfAttributes(run: NaiveRun): string[] {
  const number = orderedNumber(run.runNumber);
  const place = `${orderedNumber(run.startedAt)}/${run.workflowId}\0${number}`;
  return [...run.attributes].flatMap(([name, value]) =>
    [value ?? []].flat().map((one) => `attribute/${name}\0${TEXTS.get(String(one))}\0${place}`),
  );
}

/**
 * The encoding of values in keys is spelled out, because nodes that differ in it would find
 * different runs.
 */
const TEXTS: ReadonlyMap<string, string> = new Map([
  ["packed", "spacked"],
  ["", "s"],
  ["12", "nc028000000000000"],
  ["-0.5", "n401fffffffffffff"],
  ["true", "b1"],
  [String(new Date(5)), "tc014000000000000"],
  ["a", "sa"],
  ["b", "sb"],
]);
