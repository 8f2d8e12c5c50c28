/**
 * Goal: large bodies take turns, and nothing that waits for another reason keeps its turn. Method:
 * a real node behind node:http, with capacity for one large body, and a schema that holds a start
 * until the test lets it pass.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, request } from "node:http";
import type { AddressInfo } from "node:net";
import { defineWorkflow, WorkflowRuntime } from "raftwork";
import { serve } from "raftwork/server";
import * as v from "valibot";
import { expect, onTestFinished, test, vi } from "vitest";
import { temporaryDirectory } from "../../support/processes/directories.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { EVENTUALLY } from "../../support/waiting.ts";

const LARGE = "x".repeat(300_000);
const times = <T>(length: number, make: () => T): T[] => Array.from({ length }, make);

async function open() {
  const lines: LogLine[] = [];
  const passed = Promise.withResolvers<void>();
  /** The first character of each input that the node has parsed. */
  const parsed: string[] = [];
  const check = async (text: string): Promise<boolean> => {
    parsed.push(text.charAt(0));
    if (text.startsWith("held")) await passed.promise;
    return true;
  };
  const input = v.pipeAsync(v.string(), v.checkAsync(check));
  const job = defineWorkflow({ name: "job", version: 1, input }, async (ctx) => {
    ctx.onUpdate("slow", { handle: (own) => own.sleep("1d") });
    await ctx.sleep("1d");
  });
  const runtime = await WorkflowRuntime.open({
    dataDir: temporaryDirectory(),
    workflows: [job],
    inFlightBytesMax: "1MiB",
    callTimeout: "2m",
    logger: recordingLogger(lines),
  });
  const server = await serve(runtime, { listen: false, auth: { anonymous: "operate" } });
  const arrived: IncomingMessage[] = [];
  const own = createServer((incoming, outgoing) => {
    arrived.push(incoming);
    void server.handler(incoming, outgoing);
  });
  await once(own.listen(0, "127.0.0.1"), "listening");
  onTestFinished(async () => {
    passed.resolve();
    own.close().closeAllConnections();
    await runtime.close();
  });
  const { port } = own.address() as AddressInfo;
  /** Sends a body, or only its first `bytes`. The status is 0 if the connection breaks. */
  function post(path: string, body: object, { isChunked = false, bytes = Infinity } = {}) {
    const text = JSON.stringify(body);
    const length = isChunked ? {} : { "content-length": text.length };
    const headers = { "content-type": "application/json", ...length };
    const sent = request(`http://127.0.0.1:${port}/api/v1${path}`, { method: "POST", headers });
    const status = new Promise<number | undefined>((resolve) => {
      sent.on("response", (response) => resolve(response.resume().statusCode));
      sent.on("error", () => resolve(0));
    });
    sent.write(text.slice(0, bytes));
    if (bytes === Infinity) sent.end();
    return { sent, status };
  }
  const start = (text: string, how?: Parameters<typeof post>[2]) =>
    post("/runs", { workflow: "job", input: text }, how);
  const until = (isTrue: () => boolean) => vi.waitUntil(isTrue, EVENTUALLY);
  /** Takes the capacity with a request that the schema holds. */
  async function hold(path = "/runs", fields: object = { workflow: "job" }) {
    const held = post(path, { ...fields, input: `held${LARGE}` });
    await until(() => parsed.includes("h"));
    return held;
  }
  const errors = () => lines.filter(({ level }) => level === "error");
  return { runtime, server, lines, arrived, parsed, passed, post, start, hold, until, errors };
}

test.each([false, true])("a burst is not refused (chunked: %s)", async (isChunked) => {
  const { start } = await open();
  const statuses = await Promise.all(times(30, () => start(LARGE, { isChunked }).status));
  expect(statuses).toEqual(times(30, () => 201));
});

test("a large body waits unread, or unparsed if it has no length, and a small one passes", async () => {
  const { arrived, parsed, passed, start, hold, until } = await open();
  const large = [await hold(), start(LARGE), start(LARGE, { isChunked: true })];
  await until(() => arrived.length === 3 && arrived.filter((one) => one.readableEnded).length >= 2);
  expect([await start("s").status, await start("s", { isChunked: true }).status]).toEqual([
    201, 201,
  ]);
  expect(parsed).toEqual(["h", "s", "s"]);
  expect(arrived.filter((one) => !one.readableDidRead)).toHaveLength(1);
  expect(await start(LARGE.repeat(8), { bytes: 2_200_000 }).status).toBe(413);
  passed.resolve();
  expect(await Promise.all(large.map(({ status }) => status))).toEqual([201, 201, 201]);
});

test("a short body of many objects takes turns like a large one", async () => {
  const { arrived, parsed, passed, post, start, hold, until } = await open();
  await hold();
  const { status } = post("/runs", {
    workflow: "job",
    input: "x",
    memo: { rows: times(2000, () => ({})) },
  });
  await until(() => arrived[1]?.readableEnded === true);
  await start("s").status;
  expect(parsed).toEqual(["h", "s"]);
  passed.resolve();
  expect(await status).toBe(201);
});

test.each([false, true])("stalled uploads delay no other (chunked: %s)", async (isChunked) => {
  const { arrived, lines, passed, start, hold, until, errors } = await open();
  const stall = () => start(LARGE, { isChunked, bytes: 290_000 });
  const early = times(10, stall);
  await hold();
  const late = times(10, stall);
  await until(() => arrived.length === 21);
  const { status } = start(LARGE);
  passed.resolve();
  expect(await status).toBe(201);
  for (const { sent } of [...early, ...late]) sent.destroy();
  await until(() => lines.filter(({ message }) => message === "audit").length === 22);
  expect(errors()).toEqual([]);
});

test("updates that wait for their results delay no other body", async () => {
  const { arrived, post, start, until } = await open();
  await post("/runs", { workflow: "job", workflowId: "w", input: "s" }).status;
  times(3, () => post("/runs/w/updates/slow", { input: LARGE }));
  await until(() => arrived.filter((one) => one.readableEnded).length === 4);
  expect(await start(LARGE).status).toBe(201);
});

test("a read that waits delays no change", async () => {
  const { start, hold } = await open();
  await hold("/workflows/job/validate", {});
  expect(await start(LARGE).status).toBe(201);
});

test("a refused body gives up its turn", async () => {
  const { post, start } = await open();
  expect(await post("/runs", { input: LARGE }).status).toBe(400);
  expect(await post("/runs", { workflow: "none", input: LARGE }).status).toBe(404);
  expect(await start(LARGE).status).toBe(201);
});

test("the body of a caller that disconnects while it waits is never parsed", async () => {
  const { arrived, parsed, passed, start, hold, until, errors } = await open();
  await hold();
  const { sent } = start(`gone${LARGE}`, { isChunked: true });
  await until(() => arrived[1]?.readableEnded === true);
  sent.destroy();
  await until(() => arrived[1]?.socket.closed === true);
  const { status } = start(LARGE);
  passed.resolve();
  expect([await status, parsed, errors()]).toEqual([201, ["h", "x"], []]);
});

test("closing the server refuses the bodies that wait", async () => {
  const { server, arrived, start, hold, until, errors } = await open();
  await hold();
  const waiting = [start(LARGE, { bytes: 1000 }), start(LARGE, { isChunked: true })];
  await until(() => arrived.length === 3);
  await server.close();
  expect(await Promise.all(waiting.map(({ status }) => status))).toEqual([503, 503]);
  expect(errors()).toEqual([]);
});
