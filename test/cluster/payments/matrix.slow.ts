/**
 * Goal: a payment whose sender repeats it is booked once, or an operator or the sender is told.
 * Method: the programs of programs.ts end at each moment, on virtual time. `MATRIX=file` appends
 * the fate of every payment to that file.
 */
import { appendFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { defineQueue, defineWorkflow } from "../../../src/index.ts";
import { TestCluster, TestRuntime } from "../../../src/testing/index.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { some } from "../../support/suite.ts";
import { ENDINGS, INSERTIONS, program, RECEIVERS } from "./programs.ts";

/** Time between the last payments and the end, in ms. */
const MOMENTS = {
  "together with them": 0,
  "right after them": 0,
  "soon after them": 5000,
  "while their steps are queued": 15_000,
  "while their steps run": 15_000,
  "long after them": 300_000,
};
const HOUR_MS = 3_600_000;
const queue = defineQueue({ name: "bank", concurrency: 1 });

/**
 * Counts the bookings of a payment by their idempotency keys. Between `close` and `open`, it does
 * not respond.
 */
function openBank() {
  const keys = new Map<string, Set<string>>();
  let opened: Promise<void> | undefined;
  const book = (account, id, { idempotencyKey }) => {
    keys.set(account + id, (keys.get(account + id) ?? new Set()).add(idempotencyKey));
    return opened;
  };
  const bank = {
    book,
    bookings: (account, id) => keys.get(account + id)?.size ?? 0,
    close: () => void (opened = new Promise((resolve) => (bank.open = resolve))),
    open: () => {},
  };
  return bank;
}

function sender(runtime, receiver) {
  return async (workflowId, id, run?) => {
    const update = { input: id, updateId: id };
    const signal = { name: "pay", payload: id, signalId: id };
    if (!receiver.includes("update"))
      return run
        ? run.signal("pay", id, { signalId: id })
        : runtime.startWorkflow(workflowId, null, { workflowId, signal });
    // An update may be refused, as by a run that has just ended. Its sender repeats it anyway.
    return (run ?? runtime.getRun(workflowId)).startUpdate("pay", update).catch(() => {});
  };
}

/** Runs every insertion of one cell side by side, and returns what became of each payment. */
async function fatesOf({ receiver, ending, moment, trouble }) {
  const bank = openBank();
  const options = moment.includes("queued") ? { queue } : {};
  const programs = INSERTIONS.map((one) => program({ ...one, ...bank, receiver, ending, options }));
  const holder = defineWorkflow({ name: "holder", version: 1 }, async (ctx) =>
    ctx.step("hold", (step) => bank.book("", "", step), options),
  );
  const opening = {
    workflows: [holder, ...programs],
    logger: recordingLogger([]),
    stepGrace: 1,
  };
  await using runtime = await (trouble.includes("leader") ? TestCluster : TestRuntime).open(
    opening,
  );
  const send = sender(runtime, receiver);
  const start = (workflowId, more) =>
    runtime.startWorkflow(workflowId, null, { workflowId, ...more });
  const isStarted = trouble === "a run that a payment starts";
  const lifeMs = isStarted ? MOMENTS[moment] + 1 : HOUR_MS;
  const runTimeout = ending === "timed out" ? lifeMs : undefined;
  const endsAt = runtime.now() + lifeMs;
  const closeBank = () => {
    if (moment.startsWith("while")) bank.close();
    return start("holder");
  };
  if (isStarted) await closeBank();
  const signal = isStarted ? { name: "pay", payload: "a", signalId: "a" } : undefined;
  const runs = await Promise.all(programs.map(({ name }) => start(name, { runTimeout, signal })));
  const each = (act) => Promise.all(runs.map(act));
  const pay = (ids) => each((run) => Promise.all(ids.map((id) => send(run.workflowId, id, run))));
  if (!isStarted) {
    await runtime.sleep("15s");
    await pay(["a"]);
    await runtime.sleep(runTimeout ? endsAt - runtime.now() - MOMENTS[moment] - 1 : "15s");
    await closeBank();
  }
  const paid = pay(["b", "c"]).catch((error) => expect(error.code).toBe("ERR_RUN_ENDED"));
  if (moment !== "together with them") await paid;
  if (MOMENTS[moment] > 0) await runtime.sleep(MOMENTS[moment]);
  if (trouble === "a leader that dies before the end") await runtime.kill("leader");
  const restart = ({ workflowId }) => start(workflowId, { ifRunning: "terminateExisting" });
  await Promise.all([paid, each((run) => ENDINGS[ending](run, restart))]);
  if (trouble === "a leader that dies after the end") await runtime.kill("leader");
  await runtime.sleep("2s");
  bank.open();
  await runtime.sleep("1m");
  const ended = await each((run) => run.describe());
  expect(ended.filter(({ status }) => status === "running")).toEqual([]);
  bank.book.isRepaired = trouble.includes("fork");
  if (trouble.includes("fork")) await each((run) => fork(run, trouble));
  await runtime.sleep("1s");
  await each(({ workflowId }) => start(workflowId, { ifClosed: "startNew" }));
  await runtime.sleep("15s");
  const errors = new Set();
  const repeat = async (workflowId, id) => {
    const sent = await send(workflowId, id);
    if (receiver.includes("update")) sent?.result().catch(() => errors.add(workflowId + id));
  };
  for (const id of "abcbc") await each(({ workflowId }) => repeat(workflowId, id));
  await runtime.sleep("1m");
  const fates = await each(async ({ workflowId }, at) => {
    const listed = await listedIn(runtime, workflowId);
    return ["a", "b", "c"].map((id) => {
      const told = errors.has(workflowId + id) ? "rejected" : "lost";
      const lost = listed.includes(id) ? "listed" : told;
      const fate = [lost, "booked"][bank.bookings(workflowId, id)] ?? "doubled";
      return { ...INSERTIONS[at], id, fate, needsLook: ended[at].needsLook };
    });
  });
  return fates.flat();
}

async function fork(run, trouble) {
  const forked = await run.fork();
  if (trouble === "a fork that is terminated") await forked.terminate();
}

/** Returns the payments that the runs of a workflow id show to an operator. */
async function listedIn(runtime, workflowId) {
  const listed = [];
  const newest = await runtime.getRun(workflowId).describe();
  for (let runNumber = 1; runNumber < newest.runNumber; runNumber += 1) {
    const run = runtime.getRun(workflowId, { runNumber });
    const { needsLook, unhandledMessages = [] } = await run.describe();
    if (needsLook === null) continue;
    for await (const { index, value } of run.history())
      if (unhandledMessages.some((one) => one.index === index)) listed.push(value);
  }
  return listed;
}

const CELLS = Object.keys(RECEIVERS)
  .flatMap(
    (receiver) =>
      Object.keys(ENDINGS).flatMap((ending) =>
        Object.keys(MOMENTS).map((moment) => ({ receiver, ending, moment })),
      ),
    // A run that continues as new must pass on its own list.
  )
  .filter(({ receiver, ending }) => receiver !== "a list" || !ending.includes("continues"));
const SIGNALLED = CELLS.filter(({ receiver }) => !receiver.includes("update"));
const FORKABLE = CELLS.filter(({ ending }) => !/replaced|returns/.test(ending));

describe.each([
  ["no further trouble", some(CELLS, 37)],
  ["a run that a payment starts", some(SIGNALLED, 11)],
  ["a fork", some(FORKABLE, 7)],
  ["a fork that is terminated", some(FORKABLE, 7)],
  ["a leader that dies before the end", some(CELLS, 7)],
  ["a leader that dies after the end", some(CELLS, 7)],
])("with %s", (trouble, cells) => {
  for (const cell of cells) {
    test(`payments to ${cell.receiver} are booked once or reported if the run is ${cell.ending} ${cell.moment}`, async () => {
      const fates = await fatesOf({ ...cell, trouble });
      const file = process.env["MATRIX"];
      if (file) appendFileSync(file, `${JSON.stringify({ ...cell, trouble, fates })}\n`);
      const isHealthy = cell.moment === "long after them" && !cell.ending.startsWith("failed");
      const isRight = (one) =>
        isHealthy
          ? one.fate === "booked" && one.needsLook === null
          : /booked|listed|rejected/.test(one.fate);
      expect(fates.filter((one) => !isRight(one))).toEqual([]);
    });
  }
});
