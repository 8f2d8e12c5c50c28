/**
 * Goal: messages between the main thread and the Raft host's thread arrive unchanged. Method: the
 * components in isolation, with a message channel instead of a thread.
 */
import { readdirSync, readFileSync } from "node:fs";
import { MessageChannel } from "node:worker_threads";
import * as fc from "fast-check";
import { describe, expect, onTestFinished, test } from "vitest";
import { ClusterNode } from "../../../src/cluster/cluster-node.ts";
import { NoQuorumError, RuntimeClosedError, ValidationError } from "../../../src/errors/index.ts";
import { NO_MEMBERS } from "../../../src/model/commands/members.ts";
import type {
  AppliedPosition,
  LogEvent,
  Proposal,
} from "../../../src/model/state/replicated-log.ts";
import { checkLimits } from "../../../src/replication/replica/options.ts";
import { MemoryDisk } from "../../../src/replication/storage/memory-disk.ts";
import { NodeHost } from "../../../src/runtime/host/node-host.ts";
import { ThreadCells } from "../../../src/runtime/thread/cells.ts";
import { ThreadChannel } from "../../../src/runtime/thread/channel.ts";
import { ThreadGroup } from "../../../src/runtime/thread/group.ts";
import { ThreadLog } from "../../../src/runtime/thread/log.ts";
import { ThreadLogger, writeLine } from "../../../src/runtime/thread/logger.ts";
import {
  type PackedEvents,
  type PackedProposals,
  packEvents,
  packProposals,
  packSave,
  unpackEvents,
  unpackProposals,
  unpackSave,
} from "../../../src/runtime/thread/records.ts";
import { ThreadServer } from "../../../src/runtime/thread/server.ts";
import { MemoryNetwork } from "../../../src/testing/memory-network.ts";
import { silentLogger } from "../../../src/util/base/logger.ts";
import { SeededRandom } from "../../../src/util/system/random.ts";
import { LoopScheduler } from "../../support/loop-scheduler.ts";
import {
  type Arrived,
  notingHost,
  notingMain,
  PumpedPorts,
} from "../../support/processes/thread-ends.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { makeWorld, within } from "../support/virtual-node.ts";

const bytes = fc.uint8Array({ maxLength: 40 });
const whole = fc.nat({ max: Number.MAX_SAFE_INTEGER });

test.each([1, 2000])("a ValidationError crosses the channel with its %d issues", async (length) => {
  const issues = Array.from({ length }, (_, at) => ({ message: "not a number", path: `[${at}]` }));
  const thrown = new ValidationError({ field: 'signal "go"', issues });
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  type Side = { posts: object; calls: { check: [null, null] } };
  const handlers = { posts: {}, calls: { check: () => Promise.reject(thrown) } };
  const [near] = [port1, port2].map((port) => new ThreadChannel<Side, Side>(port, handlers));
  const error = await near?.call("check", null).catch((caught: unknown) => caught);
  expect(error).toBeInstanceOf(ValidationError);
  expect(error).toMatchObject({ message: thrown.message, field: thrown.field, issues });
});

describe("packed messages", () => {
  test("proposals arrive in order with term, ticket and source", async () => {
    const proposal = fc.record<Proposal>({
      command: bytes,
      term: whole,
      ticket: whole,
      source: fc.constantFrom("engine", "outside"),
    });
    await fc.assert(
      fc.property(fc.array(proposal), (proposals) => {
        expect(unpackProposals(packProposals(proposals))).toEqual(proposals);
      }),
    );
  });

  test("state changes arrive with their values, and empty values differ from removals", async () => {
    const row = fc.tuple(fc.string({ unit: "grapheme" }), fc.option(bytes));
    await fc.assert(
      fc.property(fc.array(row), whole, (rows, appliedIndex) => {
        const changes = { keys: rows.map(([key]) => key), values: rows.map(([, value]) => value) };
        const save = { appliedIndex, generation: 3, changes };
        expect(unpackSave(packSave(save))).toEqual(save);
      }),
    );
  });

  test("events arrive with the bytes of their batches, copied out of the surrounding buffer", async () => {
    const view = bytes.map((some) => new Uint8Array([9, ...some, 9]).subarray(1, some.length + 1));
    const committed = fc
      .tuple(whole, whole, view, fc.option(fc.array(whole)))
      .map(([index, term, batch, tickets]): LogEvent => {
        return { type: "committed", index, term, bytes: batch, tickets };
      });
    const saved = whole.map((appliedIndex): LogEvent => ({ type: "saved", appliedIndex }));
    await fc.assert(
      fc.property(fc.array(fc.oneof(committed, saved)), (events) => {
        const packed = packEvents(events);
        const sum = events.reduce(
          (size, event) => size + (event.type === "committed" ? event.bytes.length : 0),
          0,
        );
        expect(packed.bytes.buffer.byteLength).toBe(sum);
        expect(unpackEvents(packed)).toEqual(events);
      }),
    );
  });
});

describe("shared memory cells", () => {
  function cells(): { advance: (ms: number) => void; host: ThreadCells; main: ThreadCells } {
    let time = 1e9;
    const now = (): number => time;
    const host = new ThreadCells(now);
    const advance = (ms: number): void => {
      time += ms;
    };
    return { advance, host, main: new ThreadCells(now, host.buffer) };
  }

  test.each([
    { name: "started 5 s later, as in Bun and Deno", behindMs: 5000, errorMs: 1 },
    { name: "is that of the main thread, as in Node.js", behindMs: 0, errorMs: 0 },
  ])("the threads agree on the time if the host's clock $name", ({ behindMs, errorMs }) => {
    let time = 1e9;
    const main = new ThreadCells(() => time);
    const host = new ThreadCells(() => time - behindMs, main.buffer);
    for (const latencyMs of [80, 1, 7]) {
      main.alive();
      time += latencyMs;
      host.alignClock();
    }
    host.notifyMain({ machineTime: 5000, leaseLeftMs: 100 });
    // The error is the shortest latency, and makes the lease shorter, never longer.
    expect(main.leaseLeftMs).toBe(100 - errorMs);
    expect(main.machineTimeNow()).toBe(5000 + errorMs);
    expect(host.unresponsiveForMs()).toBe(7 - errorMs);
  });

  test("the log clock advances between two updates by the host, and never goes back", () => {
    const { advance, host, main } = cells();
    host.notifyMain({ machineTime: 5000, leaseLeftMs: 0 });
    advance(20);
    expect(main.machineTimeNow()).toBe(5020);
    host.notifyMain({ machineTime: 5010, leaseLeftMs: 0 });
    expect(main.machineTimeNow()).toBe(5020);
    advance(15);
    expect(main.machineTimeNow()).toBe(5025);
  });

  test("the leader lease expires on time, without another update from the host", () => {
    const { advance, host, main } = cells();
    expect(main.hasLease()).toBe(false);
    host.notifyMain({ machineTime: 1, leaseLeftMs: 100 });
    expect(main.hasLease()).toBe(true);
    advance(101);
    expect(main.hasLease()).toBe(false);
    host.notifyMain({ machineTime: 1, leaseLeftMs: Infinity });
    advance(1e9);
    expect(main.hasLease()).toBe(true);
    host.notifyMain({ machineTime: 1, leaseLeftMs: -1 });
    expect(main.hasLease()).toBe(false);
  });

  test("a heartbeat is visible to the other thread", () => {
    const { advance, host, main } = cells();
    main.alive();
    advance(10);
    expect(host.unresponsiveForMs()).toBeCloseTo(10, 2);
    main.alive();
    expect(host.unresponsiveForMs()).toBeCloseTo(0, 2);
  });
});

describe("the channel", () => {
  interface Asked {
    readonly posts: { readonly note: string };
    readonly calls: {
      readonly double: readonly [asked: number, answer: number];
      readonly wait: readonly [asked: null, answer: null];
    };
  }
  interface Nothing {
    readonly posts: object;
    readonly calls: Record<string, never>;
  }

  function line(): {
    near: ThreadChannel<Asked, Nothing>;
    far: ThreadChannel<Nothing, Asked>;
    notes: string[];
    aborted: Promise<void>;
  } {
    const { port1, port2 } = new MessageChannel();
    onTestFinished(() => {
      port1.close();
    });
    const notes: string[] = [];
    const { promise: aborted, resolve: tellAborted } = Promise.withResolvers<void>();
    const far = new ThreadChannel<Nothing, Asked>(port2, {
      posts: { note: (text) => notes.push(text) },
      calls: {
        double: (number) => {
          if (number < 0) throw new RuntimeClosedError({ cause: new TypeError("negative") });
          return 2 * number;
        },
        wait: (_, abortSignal) =>
          new Promise(() => {
            abortSignal.addEventListener("abort", () => {
              tellAborted();
            });
          }),
      },
    });
    const near = new ThreadChannel<Asked, Nothing>(port1, { posts: {}, calls: {} });
    return { near, far, notes, aborted };
  }

  test("calls are answered, and earlier posts arrive first", async () => {
    const { near, notes } = line();
    near.post("note", "one");
    expect(await Promise.all([near.call("double", 4), near.call("double", 5)])).toEqual([8, 10]);
    expect(notes).toEqual(["one"]);
  });

  test("an error keeps its type and its cause", async () => {
    const { near } = line();
    const error = await near.call("double", -1).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(RuntimeClosedError);
    expect(error).toMatchObject({ code: "ERR_RUNTIME_CLOSED", message: expect.any(String) });
    expect((error as Error).cause).toBeInstanceOf(TypeError);
  });

  test("an aborted call rejects with the reason, and the other side is notified", async () => {
    const { near, aborted } = line();
    const giving = new AbortController();
    const call = near.call("wait", null, giving.signal);
    giving.abort(new RangeError("no more"));
    await expect(call).rejects.toThrow("no more");
    await aborted;
    await expect(near.call("wait", null, AbortSignal.abort(new Error("before")))).rejects.toThrow(
      "before",
    );
  });

  test("when the channel closes, pending and later calls reject", async () => {
    const { near, notes } = line();
    const call = near.call("wait", null);
    near.end(new RuntimeClosedError());
    await expect(call).rejects.toThrow(RuntimeClosedError);
    await expect(near.call("double", 1)).rejects.toThrow(RuntimeClosedError);
    near.post("note", "late");
    expect(notes).toEqual([]);
  });
});

test("the thread's code does not use node:fs/promises, which can abort a process that exits", () => {
  const built = new URL("../../../lib/", import.meta.url);
  const files = readdirSync(built).filter((name) => /^(entry|thread.*)\.js$/.test(name));
  expect(files).toContain("entry.js");
  const isUser = (name: string): boolean =>
    /\("(node:)?fs\/promises"\)/.test(readFileSync(new URL(name, built), "utf8"));
  expect(files.filter(isUser)).toEqual([]);
});

describe("the logger of the thread", () => {
  test("lines arrive with their error and the fields of all parent loggers", () => {
    const lines: LogLine[] = [];
    const logger = recordingLogger(lines);
    const threaded = new ThreadLogger({ level: null, post: (one) => writeLine(logger, one) });
    const child = threaded.child({ group: 1 }).child({ id: 2 });
    child.warn({ term: 3, err: new NoQuorumError({ group: 1 }) }, "no quorum");
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatchObject({ level: "warn", message: "no quorum" });
    expect(lines[0]?.fields).toMatchObject({ group: 1, id: 2, term: 3 });
    expect(lines[0]?.fields["err"]).toBeInstanceOf(NoQuorumError);
  });

  test("lines below the log level are not sent at all", () => {
    const posted: string[] = [];
    const post = ({ message }: { message: string }): number => posted.push(message);
    const threaded = new ThreadLogger({ level: "warn", post }).child({ group: 1 });
    threaded.debug({}, "debug");
    threaded.info({}, "info");
    threaded.warn({}, "warn");
    threaded.error({}, "error");
    new ThreadLogger({ level: "silent", post }).child({}).error({}, "silent");
    expect(posted).toEqual(["warn", "error"]);
  });
});

describe("the log, seen from the main thread", () => {
  const LOADED = { appliedIndex: 0, notifiedIndex: 0, generation: 1 };
  const save = (appliedIndex: number): Parameters<ThreadLog["save"]>[0] => ({
    appliedIndex,
    generation: 1,
    changes: { keys: [`row ${appliedIndex}`], values: [new Uint8Array([appliedIndex])] },
  });

  /** A log whose sink saves what it is given, and goes on with a proposal for each of its own. */
  async function openLog(): Promise<{
    log: ThreadLog;
    cells: ThreadCells;
    /** Sizes of the batches of proposals that the host has received. */
    batches: () => number[];
    ports: PumpedPorts;
    posted: () => string[];
    turn: () => void;
  }> {
    const ports = new PumpedPorts();
    const arrived: Arrived[] = [];
    notingHost(ports.host, arrived);
    const scheduler = new LoopScheduler();
    const backend = await new MemoryDisk().open();
    onTestFinished(() => backend.close());
    const cells = new ThreadCells(() => scheduler.now());
    const log = new ThreadLog({
      group: 1,
      opened: {
        position: LOADED,
        limits: checkLimits(),
        replicaId: 1,
        isCluster: false,
      },
      channel: notingMain(ports.main, []),
      cells,
      reader: backend.keyValue,
      location: backend.location,
      scheduler,
      onFatal: (error) => {
        throw error;
      },
    });
    const sink = {
      onEvents: (events: readonly LogEvent[]) => {
        for (const event of events) {
          if (event.type !== "committed") continue;
          for (const ticket of event.tickets ?? []) {
            scheduler.setImmediate(() => {
              propose(log, ticket + 100);
            });
          }
          log.applied({ appliedIndex: event.index, generation: 1 });
          if (event.index === 9) log.save(save(event.index));
        }
      },
    };
    log.open(sink, { machineTime: 0 });
    ports.pump();
    arrived.length = 0;
    // The messages that the host has received so far.
    const posted = (): string[] => {
      ports.pump();
      return arrived.map(([name, body]) => {
        const { applied, appliedIndex } = (body ?? {}) as {
          applied?: AppliedPosition | null;
          appliedIndex?: number;
        };
        if (applied) return `${name} with applied ${applied.appliedIndex}`;
        return appliedIndex === undefined ? name : `${name} ${appliedIndex}`;
      });
    };
    const batches = (): number[] => {
      ports.pump();
      return arrived
        .filter(([name]) => name === "propose")
        .map(([, body]) => unpackProposals(body as PackedProposals).length);
    };
    return { log, cells, batches, ports, posted, turn: () => scheduler.iterate() };
  }

  function propose(to: ThreadLog, ticket: number): void {
    to.propose({ command: new Uint8Array([1]), term: 1, ticket, source: "engine" });
  }

  function committed(index: number, tickets: readonly number[] | null): PackedEvents {
    const bytesOf = new Uint8Array([index]);
    return packEvents([{ type: "committed", index, term: 1, bytes: bytesOf, tickets }]);
  }

  test("a lone proposer's next proposal carries the acknowledgement that it follows from", async () => {
    const { log: main, posted, turn } = await openLog();
    propose(main, 1);
    await Promise.resolve();
    main.handleEvents(committed(1, [1]));
    turn();
    await Promise.resolve();
    expect(posted()).toEqual(["propose", "propose with applied 1"]);
  });

  test("the acknowledgement is sent at the end of the turn when no proposal follows", async () => {
    const { log: main, posted, turn } = await openLog();
    propose(main, 1);
    await Promise.resolve();
    const dropped: LogEvent = { type: "dropped", tickets: [1], reason: "notLeader" };
    main.handleEvents(packEvents([...unpackEvents(committed(1, null)), dropped]));
    expect(posted()).toEqual(["propose"]);
    turn();
    expect(posted()).toEqual(["propose", "applied 1"]);
  });

  test("the acknowledgement is sent at once while more is in flight, and on a follower", async () => {
    const { log: main, posted } = await openLog();
    main.handleEvents(committed(1, null));
    expect(posted()).toEqual(["applied 1"]);
    propose(main, 1);
    propose(main, 2);
    main.handleEvents(committed(2, [1]));
    expect(posted()).toEqual(["applied 1", "applied 2"]);
  });

  test("announces a save that could silence the host for an election timeout, and no smaller one", async () => {
    const { log, posted, turn } = await openLog();
    for (const rows of [5000, 60_000]) {
      const keys = Array.from({ length: rows }, (_, at) => `row ${at}`);
      log.save({ ...save(rows), changes: { keys, values: keys.map(() => null) } });
    }
    turn();
    expect(posted()).toEqual(["save 5000", "expectPause", "save 60000"]);
  });

  describe("with two batches of 32 proposals in flight", () => {
    const tickets = (from: number): number[] => Array.from({ length: 32 }, (_, at) => from + at);

    /** Commits the first batch. Each of its proposals is followed by a new one. */
    async function commitFirst({ isContended }: { isContended: boolean }) {
      const opened = await openLog();
      const { log, cells, turn } = opened;
      const idle = async (): Promise<void> => {
        for (let count = 0; count < 3; count += 1) {
          turn();
          await Promise.resolve();
        }
      };
      for (const from of [1, 33]) {
        for (const ticket of tickets(from)) propose(log, ticket);
        await idle();
      }
      cells.isContended = isContended;
      log.handleEvents(committed(1, tickets(1)));
      await idle();
      return { ...opened, idle };
    }

    test("the next batch is sent at once when processors are free", async () => {
      const { batches } = await commitFirst({ isContended: false });
      expect(batches()).toEqual([32, 32, 32]);
    });

    test("the batches merge when threads wait for processors", async () => {
      const { log, batches, idle } = await commitFirst({ isContended: true });
      expect(batches()).toEqual([32, 32]);
      log.handleEvents(committed(2, tickets(33)));
      await idle();
      expect(batches()).toEqual([32, 32, 64]);
    });

    test.each<LogEvent>([
      { type: "lostLeadership", term: 1 },
      { type: "dropped", tickets: tickets(33), reason: "transferring" },
    ])("held proposals are sent after the event $type", async (event) => {
      const { log, batches, idle } = await commitFirst({ isContended: true });
      log.handleEvents(packEvents([event]));
      await idle();
      expect(batches()).toEqual([32, 32, 32]);
    });
  });

  test("state is sent at the end of the turn, after the acknowledgement", async () => {
    const { log: main, posted, turn } = await openLog();
    main.handleEvents(committed(9, null));
    expect(posted()).toEqual(["applied 9"]);
    turn();
    expect(posted()).toEqual(["applied 9", "save 9"]);
  });

  test("proposals in flight from an ended term no longer use capacity", async () => {
    const { log: main } = await openLog();
    propose(main, 1);
    propose(main, 2);
    main.handleEvents(packEvents([{ type: "lostLeadership", term: 1 }]));
    // Another leader may have overwritten these entries, so their outcome may never arrive.
    expect(main.inFlightBytes).toBe(0);
    main.handleEvents(packEvents([{ type: "dropped", tickets: [1], reason: "notLeader" }]));
    expect(main.inFlightBytes).toBe(0);
  });

  test.each(["flushed", "close"] as const)(
    "%s sends acknowledgements and state first",
    async (end) => {
      const { log: main, ports, posted } = await openLog();
      propose(main, 1);
      main.handleEvents(committed(9, [1]));
      await ports.settle(Promise.resolve(main[end]()));
      const first = ["applied 9", "save 9"];
      expect(posted().slice(0, 3)).toEqual(end === "close" ? first : [...first, "flushed"]);
    },
  );
});

describe("the host, served to the main thread", () => {
  async function openServer() {
    const ports = new PumpedPorts();
    const arrived: Arrived[] = [];
    notingMain(ports.main, arrived);
    const line = notingHost(ports.host, []);
    const group = new ThreadGroup(line, () => 5);
    const world = makeWorld();
    const { scheduler } = world;
    const backend = await world.disk.open();
    const host = await within(
      world,
      NodeHost.open({
        backend,
        nodeId: "node-1",
        scheduler,
        random: new SeededRandom(1),
        logger: silentLogger,
        catalog: group.catalog,
        onFatal: (error) => expect.unreachable(String(error)),
        releasing: () => Promise.resolve(),
      }),
    );
    const cells = new ThreadCells(() => scheduler.now());
    const server = new ThreadServer({ host, group, channel: line, cells, scheduler });
    onTestFinished(async () => {
      await within(world, host.stop());
      await within(world, host.end());
    });
    /** Returns what has reached the main thread since the last call. */
    const sent = () => {
      ports.pump();
      return arrived.splice(0);
    };
    return { server, channel: line, scheduler, sent };
  }

  const known = (leaderReplicaId: number): LogEvent => ({
    type: "leaderKnown",
    term: 2,
    leaderReplicaId,
  });
  const commit = (index: number): LogEvent => {
    return { type: "committed", index, term: 2, bytes: new Uint8Array([index]), tickets: null };
  };
  const batch = (...events: LogEvent[]) => ["events", packEvents(events)];

  test("a follower gets frequent commits in batches, and other events at once and in order", async () => {
    const { server, scheduler, sent } = await openServer();
    for (const index of [1, 2, 3]) server.onEvents([commit(index)]);
    expect(sent()).toEqual([batch(commit(1))]);
    await scheduler.run({ untilMs: scheduler.now() + 20 });
    expect(sent()).toEqual([batch(commit(2), commit(3))]);
    server.onEvents([commit(4)]);
    server.onEvents([known(4)]);
    expect(sent()).toEqual([batch(commit(4), known(4))]);
    await scheduler.run({ untilMs: scheduler.now() + 20 });
    expect(sent()).toEqual([]);
  });

  test("a leader gets each commit at once", async () => {
    const { server, sent } = await openServer();
    const elected: LogEvent = { type: "becameLeader", term: 2, firstIndex: 1 };
    for (const event of [elected, commit(1), commit(2)]) server.onEvents([event]);
    expect(sent()).toEqual([batch(elected), batch(commit(1)), batch(commit(2))]);
  });

  test("a follower that serves calls gets each commit at once", async () => {
    const { server, channel, scheduler, sent } = await openServer();
    void channel.call("stepsAssigned", new Uint8Array(0)).catch(() => {});
    sent();
    for (const index of [1, 2]) server.onEvents([commit(index)]);
    expect(sent()).toEqual([batch(commit(1)), batch(commit(2))]);
    await scheduler.run({ untilMs: scheduler.now() + 300 });
    for (const index of [3, 4]) server.onEvents([commit(index)]);
    expect(sent()).toEqual([batch(commit(3))]);
  });

  test("the leader's node id is sent before the event that announces the leader", async () => {
    const { server, sent } = await openServer();
    server.onEvents([known(1)]);
    server.onEvents([known(4)]);
    expect(sent()).toEqual([
      ["leaderNamed", { replicaId: 1, nodeId: "node-1" }],
      ["events", packEvents([known(1)])],
      ["events", packEvents([known(4)])],
    ]);
  });

  test("member updates that arrive after the host has stopped cause no failure", async () => {
    const ports = new PumpedPorts();
    notingMain(ports.main, []);
    const group = new ThreadGroup(notingHost(ports.host, []), () => 5);
    const world = makeWorld();
    const { scheduler } = world;
    const network = new MemoryNetwork({ scheduler, seed: 1 });
    const host = await within(
      world,
      NodeHost.open({
        backend: await world.disk.open(),
        nodeId: "a",
        scheduler,
        random: new SeededRandom(1),
        logger: silentLogger,
        catalog: group.catalog,
        onFatal: (error) => expect.unreachable(String(error)),
        releasing: () => Promise.resolve(),
        cluster: {
          ClusterNode,
          transport: network.transport({ nodeId: "a" }),
          options: {
            listen: { host: "a", port: 1 },
            initialNodes: [{ nodeId: "a", address: "a:1" }],
            join: [],
            policy: "open",
          },
        },
      }),
    );
    await within(world, host.start(group));
    await within(world, host.stop());
    host.membersChanged(NO_MEMBERS);
    await within(world, host.end());
  });
});
