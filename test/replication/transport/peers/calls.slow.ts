// The contract of Transport for calls, on both networks.
import { describe, expect, test } from "vitest";
import {
  CallTimeoutError,
  FrameTooLargeError,
  InvalidArgumentError,
  PeerMismatchError,
  PeerUnreachableError,
  RemoteCallError,
  RuntimeClosedError,
} from "../../../../src/errors/index.ts";
import {
  CallerMismatchError,
  nameDifference,
} from "../../../../src/replication/transport/base/identity.ts";
import type {
  CallTarget,
  IncomingRpc,
} from "../../../../src/replication/transport/base/transport.ts";
import { type LogLine, recordingLogger } from "../../../support/recording-logger.ts";
import { fullTest } from "../../../support/suite.ts";
import { CLUSTER, introduce, NETS, type Net, type TestNode } from "./nets.ts";

const NOTHING = new Uint8Array(0);

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

async function pair(net: Net): Promise<[TestNode, TestNode]> {
  const a = await net.node("a");
  const b = await net.node("b");
  introduce(a, b);
  return [a, b];
}

/** A handler that responds only when its caller is gone, and records that. */
function waitForever(net: Net): {
  handler: (payload: Uint8Array, call: IncomingRpc) => Promise<Uint8Array>;
  /** How often. */
  started: () => number;
  aborted: () => number;
} {
  let count = 0;
  let ends = 0;
  return {
    started: () => count,
    aborted: () => ends,
    handler: (_payload, { abortSignal }) => {
      count += 1;
      net.changed();
      return new Promise((_resolve, reject) => {
        abortSignal.addEventListener("abort", () => {
          ends += 1;
          net.changed();
          reject(abortSignal.reason);
        });
      });
    },
  };
}

async function failureOf(net: Net, call: Promise<unknown>): Promise<unknown> {
  return net.finish(
    call.then(
      (value) => ({ unexpected: value }),
      (error: unknown) => error,
    ),
  );
}

describe.each(NETS)("calls over $name", ({ make }) => {
  test("the response is returned, and the handler knows the caller", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    b.transport.handle("greet", (payload, { from }) =>
      Promise.resolve(bytesOf(`${textOf(payload)} ${from.nodeId} of ${from.clusterId}`)),
    );
    const answer = await net.finish(a.transport.call("b", "greet", { payload: bytesOf("hello") }));
    expect(textOf(answer)).toBe(`hello a of ${CLUSTER}`);
    expect(answer.buffer.byteLength).toBe(answer.length);
  });

  test("empty nodes call each other by address, before there is a cluster", async () => {
    await using net = make();
    const a = await net.emptyNode("a");
    const b = await net.emptyNode("b");
    b.transport.handle("who", (_payload, { from }) =>
      Promise.resolve(bytesOf(JSON.stringify(from))),
    );
    const target = { address: b.address, expect: { nodeId: "b" } };
    const answer = await net.finish(a.transport.call(target, "who", { payload: NOTHING }));
    expect(JSON.parse(textOf(answer))).toEqual({ clusterId: "", nodeId: "a", incarnation: 0 });
  });

  test("five hundred concurrent calls each get their own response", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    b.transport.handle("echo", (payload) => Promise.resolve(payload));
    const answers = await net.finish(
      Promise.all(
        Array.from({ length: 500 }, (_, at) =>
          a.transport.call("b", "echo", { payload: bytesOf(`${at}`) }),
        ),
      ),
    );
    expect(answers.map(textOf)).toEqual(answers.map((_, at) => `${at}`));
  });

  fullTest("thousands of calls that end or are aborted do not break a call in flight", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    const { handler, started, aborted } = waitForever(net);
    b.transport.handle("wait", handler);
    b.transport.handle("echo", (payload) => Promise.resolve(payload));
    const long = new AbortController();
    const options = { payload: NOTHING, timeoutMs: Infinity };
    const going = a.transport.call("b", "wait", { ...options, abortSignal: long.signal });
    const end = going.catch((error: unknown) => error);
    for (let round = 0; round < 15; round += 1) {
      const before = started();
      const controllers = Array.from({ length: 100 }, () => new AbortController());
      const waits = controllers.map(({ signal: abortSignal }) =>
        a.transport.call("b", "wait", { ...options, abortSignal }).catch((error: unknown) => error),
      );
      const echoes = Array.from({ length: 100 }, () => a.transport.call("b", "echo", options));
      await net.finish(Promise.all(echoes));
      await net.until(() => started() >= before + 100);
      for (const controller of controllers) controller.abort(new Error("given up"));
      expect(await net.finish(Promise.all(waits))).toEqual(waits.map(() => new Error("given up")));
    }
    await net.until(() => aborted() === 1500);
    long.abort(new Error("at last"));
    expect(await net.finish(end)).toEqual(new Error("at last"));
  });

  test("an unhandled method and a handler that throws give different errors", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    b.transport.handle("bad", () => Promise.reject(new Error("out of luck")));
    const bad = await failureOf(net, a.transport.call("b", "bad", { payload: NOTHING }));
    expect(bad).toBeInstanceOf(RemoteCallError);
    expect(bad).toMatchObject({ reason: "failed", retryable: false, peer: "b" });
    expect(String(bad)).toContain("out of luck");
    const none = await failureOf(net, a.transport.call("b", "none", { payload: NOTHING }));
    expect(none).toMatchObject({ code: "ERR_REMOTE_CALL", reason: "unknownMethod" });
  });

  test("a handler error with a lone surrogate in its message is still reported as a handler error", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    b.transport.handle("bad", () => Promise.reject(new Error("cut \ud83d")));
    const bad = await failureOf(net, a.transport.call("b", "bad", { payload: NOTHING }));
    expect(bad).toMatchObject({ code: "ERR_REMOTE_CALL", reason: "failed" });
    expect(String(bad)).toContain("cut \ufffd");
    expect(a.transport.stats().malformed).toBe(0);
  });

  test("a handler that refuses its caller gives a distinct error, is counted, and is reported once", async () => {
    await using net = make();
    const lines: LogLine[] = [];
    const a = await net.node("a");
    const b = await net.node("b", { logger: recordingLogger(lines) });
    introduce(a, b);
    b.transport.handle("own", (_payload, { from }) => {
      const difference = nameDifference({ nodeId: "c" }, from);
      if (difference !== null) throw new CallerMismatchError(difference);
      return Promise.resolve(NOTHING);
    });
    for (let round = 0; round < 3; round += 1) {
      const failure = await failureOf(net, a.transport.call("b", "own", { payload: NOTHING }));
      expect(failure).toBeInstanceOf(PeerMismatchError);
      expect(failure).toMatchObject({ peer: "b", field: "from.nodeId", retryable: false });
      expect(String(failure)).toContain('to be "c", found "a"');
    }
    expect(b.transport.stats().identityRefused).toBe(3);
    expect(lines.filter(({ level }) => level !== "debug")).toMatchObject([
      { level: "warn", fields: { peer: "a", field: "from.nodeId", expected: '"c"', found: '"a"' } },
    ]);
  });

  test("a call that times out rejects, and its handler is aborted", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    const { handler, aborted, started } = waitForever(net);
    b.transport.handle("wait", handler);
    const call = failureOf(net, a.transport.call("b", "wait", { payload: NOTHING, timeoutMs: 60 }));
    await net.untilBeforeTimeouts(a, () => started() > 0);
    expect(await call).toBeInstanceOf(CallTimeoutError);
    await net.until(() => aborted() > 0);
    expect(started()).toBe(1);
  });

  test("an aborted call rejects with the reason, and its handler is aborted", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    const { handler, aborted, started } = waitForever(net);
    b.transport.handle("wait", handler);
    const controller = new AbortController();
    const { signal: abortSignal } = controller;
    const options = { payload: NOTHING, timeoutMs: Infinity, abortSignal };
    const call = a.transport.call("b", "wait", options);
    const failure = call.catch((error: unknown) => error);
    await net.until(() => started() > 0);
    controller.abort(new Error("changed my mind"));
    expect(await net.finish(failure)).toEqual(new Error("changed my mind"));
    await net.until(() => aborted() > 0);
    await expect(a.transport.call("b", "wait", options)).rejects.toThrow("changed my mind");
  });

  test("the node at the address must be the intended one", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    let isRun = false;
    b.transport.handle("run", (payload) => {
      isRun = true;
      return Promise.resolve(payload);
    });
    const wrongs = [{ clusterId: "cluster-2" }, { nodeId: "c" }, { incarnation: 9 }];
    for (const expected of wrongs) {
      const target = { address: b.address, expect: expected };
      const failure = await failureOf(net, a.transport.call(target, "run", { payload: NOTHING }));
      expect(failure).toBeInstanceOf(PeerMismatchError);
      expect(failure).toMatchObject({ field: Object.keys(expected)[0] });
    }
    a.transport.setPeers([{ nodeId: "c", address: b.address }]);
    const byId = await failureOf(net, a.transport.call("c", "run", { payload: NOTHING }));
    expect(byId).toMatchObject({ code: "ERR_PEER_MISMATCH", field: "nodeId" });
    expect(isRun).toBe(false);
  });

  test("a node without a cluster yet reports that to calls that name a cluster, and answers those that do not", async () => {
    await using net = make();
    const a = await net.node("a");
    const b = await net.emptyNode("b");
    introduce(a, b);
    let ran = 0;
    b.transport.handle("x", () => {
      ran += 1;
      return Promise.resolve(bytesOf("done"));
    });
    const { address } = b;
    const early: readonly CallTarget[] = [
      "b",
      { address, expect: { clusterId: CLUSTER } },
      { address, expect: { nodeId: "b", incarnation: 3 } },
    ];
    for (const target of early) {
      const failure = await failureOf(net, a.transport.call(target, "x", { payload: NOTHING }));
      expect(failure).toMatchObject({
        code: "ERR_REMOTE_CALL",
        reason: "overloaded",
        retryable: true,
      });
      expect(String(failure)).toContain("the node is not ready");
    }
    expect(ran).toBe(0);
    const other = { address, expect: { clusterId: CLUSTER, nodeId: "c" } };
    const failure = await failureOf(net, a.transport.call(other, "x", { payload: NOTHING }));
    expect(failure).toBeInstanceOf(PeerMismatchError);
    for (const target of [{ address }, { address, expect: { nodeId: "b" } }]) {
      const answer = await net.finish(a.transport.call(target, "x", { payload: NOTHING }));
      expect(textOf(answer)).toBe("done");
    }
    b.transport.identify({ clusterId: CLUSTER, incarnation: 3 });
    for (const target of early) {
      await net.finish(a.transport.call(target, "x", { payload: NOTHING }));
    }
    expect(ran).toBe(5);
  });

  test("a payload that does not fit a frame is refused on either side", async () => {
    await using net = make();
    const settings = { frameBytesMax: 8192, chunkBytesMax: 1024 };
    const a = await net.node("a", { settings });
    const b = await net.node("b", { settings });
    introduce(a, b);
    b.transport.handle("grow", () => Promise.resolve(new Uint8Array(8193)));
    b.transport.handle("echo", (payload) => Promise.resolve(payload));
    const large = new Uint8Array(8193);
    const there = await failureOf(net, a.transport.call("b", "echo", { payload: large }));
    expect(there).toBeInstanceOf(FrameTooLargeError);
    expect(there).toMatchObject({ field: "the payload of echo", limitBytes: 8192 });
    const back = await failureOf(net, a.transport.call("b", "grow", { payload: NOTHING }));
    expect(back).toMatchObject({ code: "ERR_FRAME_TOO_LARGE", field: "the answer of grow" });
    const most = new Uint8Array(8192);
    const answer = await net.finish(a.transport.call("b", "echo", { payload: most }));
    expect(answer.length).toBe(8192);
  });

  test("a call to an address without a listener is reported as undelivered", async () => {
    await using net = make();
    const a = await net.node("a");
    const target = { address: "127.0.0.1:9" };
    const failure = await failureOf(net, a.transport.call(target, "x", { payload: NOTHING }));
    expect(failure).toBeInstanceOf(PeerUnreachableError);
    expect(failure).toMatchObject({ maybeDelivered: false, retryable: true });
    const unknown = await failureOf(net, a.transport.call("b", "x", { payload: NOTHING }));
    expect(unknown).toMatchObject({ code: "ERR_PEER_UNREACHABLE", maybeDelivered: false });
  });

  test("if the connection breaks during a call its delivery is unknown, and the next call redials", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    const { handler, aborted, started } = waitForever(net);
    b.transport.handle("wait", handler);
    b.transport.handle("echo", (payload) => Promise.resolve(payload));
    const call = a.transport.call("b", "wait", { payload: NOTHING, timeoutMs: Infinity });
    const failure = call.catch((error: unknown) => error);
    await net.until(() => started() > 0);
    await net.breakConnections();
    expect(await net.finish(failure)).toMatchObject({
      code: "ERR_PEER_UNREACHABLE",
      maybeDelivered: true,
    });
    await net.until(() => aborted() > 0);
    const answer = await net.finish(a.transport.call("b", "echo", { payload: bytesOf("again") }));
    expect(textOf(answer)).toBe("again");
  });

  test.each([
    { side: "the caller's", caller: 2, answerer: 10 },
    { side: "the answerer's", caller: 10, answerer: 2 },
  ])("calls in flight stay within $side limit", async ({ caller, answerer }) => {
    await using net = make();
    const a = await net.node("a", { settings: { callsMax: caller } });
    const b = await net.node("b", { settings: { callsMax: answerer } });
    introduce(a, b);
    const { handler, started } = waitForever(net);
    b.transport.handle("wait", handler);
    const controller = new AbortController();
    const options = { payload: NOTHING, abortSignal: controller.signal };
    const calls = [1, 2].map(() => a.transport.call("b", "wait", options));
    const ends = Promise.allSettled(calls);
    await net.until(() => started() === 2);
    const third = await failureOf(net, a.transport.call("b", "wait", options));
    expect(third).toMatchObject({ code: "ERR_REMOTE_CALL", reason: "overloaded", retryable: true });
    expect(String(third)).toContain("callsMax");
    controller.abort(new Error("done"));
    expect((await net.finish(ends)).map(({ status }) => status)).toEqual(["rejected", "rejected"]);
  });

  test("closing rejects the calls in flight and aborts the handlers", async () => {
    await using net = make();
    const [a, b] = await pair(net);
    const { handler, aborted, started } = waitForever(net);
    for (const { transport } of [a, b]) transport.handle("wait", handler);
    const call = a.transport.call("b", "wait", { payload: NOTHING }).catch((e: unknown) => e);
    await net.until(() => started() > 0);
    const back = b.transport.call("a", "wait", { payload: NOTHING }).catch((e: unknown) => e);
    await net.finish(b.transport.close());
    expect(aborted()).toBe(1);
    expect(await net.finish(back)).toBeInstanceOf(RuntimeClosedError);
    expect(await net.finish(call)).toBeInstanceOf(Error);
    await net.finish(a.transport.close());
    await expect(a.transport.call("b", "x", { payload: NOTHING })).rejects.toBeInstanceOf(
      RuntimeClosedError,
    );
  });

  test("bad options name the field and the value", async () => {
    await using net = make();
    const a = await net.node("a");
    const call = (address: string, timeoutMs?: number): Promise<unknown> =>
      a.transport.call({ address }, "x", { payload: NOTHING, timeoutMs });
    await expect(call("nowhere")).rejects.toThrow(/target\.address.*"nowhere"/);
    await expect(call("127.0.0.1:0")).rejects.toBeInstanceOf(InvalidArgumentError);
    await expect(call("127.0.0.1:70000")).rejects.toBeInstanceOf(InvalidArgumentError);
    await expect(call("127.0.0.1:1", 0)).rejects.toThrow(/timeoutMs.*got 0/);
    await expect(call("127.0.0.1:1", NaN)).rejects.toThrow(/timeoutMs.*got NaN/);
    const peer = { nodeId: "b", address: "127.0.0.1:1" };
    expect(() => a.transport.setPeers([peer, peer])).toThrow(/peers\[1\]\.nodeId.*unique/);
    expect(() => a.transport.setPeers([{ ...peer, nodeId: "" }])).toThrow(/peers\[0\]\.nodeId/);
    expect(() => a.transport.setPeers([{ ...peer, address: "x" }])).toThrow(/peers\[0\]\.address/);
    expect(() => a.transport.identify({ clusterId: "other", incarnation: 1 })).toThrow(/clusterId/);
    expect(() => a.transport.identify({ clusterId: CLUSTER, incarnation: 0 })).toThrow(
      /incarnation.*got 0/,
    );
  });

  test("an address that is in use is refused", async () => {
    await using net = make();
    const a = await net.emptyNode("a");
    const real = Number(a.address.split(":")[1]);
    await expect(net.emptyNode("b", { port: real })).rejects.toMatchObject({
      code: "ERR_LISTEN_FAILED",
    });
  });
});
