/**
 * The features that a MixedCluster takes through an upgrade. A test uses each in several rounds,
 * which leave its runs open, and then finishes them.
 */
import { writeFile } from "node:fs/promises";
import type { GraphStatus, RunDescription, ScheduleDescription } from "raftwork";
import { expect } from "vitest";
import { range } from "../../../support/suite.ts";
import { EVENTUALLY as POLL } from "../../../support/waiting.ts";
import { type MixedCluster, NODE_IDS } from "./mixed-cluster.ts";
import { releasesFrom } from "./versions.ts";

export interface Feature {
  /** The first release that has it. */
  readonly from: string;
  /** Rounds are numbered from 1. */
  readonly use: (cluster: MixedCluster, round: number) => Promise<void>;
  /** Ends the runs under this version, and checks their outcomes. */
  readonly finish?: (cluster: MixedCluster, rounds: number) => Promise<void>;
}

const FEATURES: readonly Feature[] = [
  { from: "2742880", use: useShipment, finish: finishShipment },
  { from: "39a055e", use: useChildren, finish: finishChildren },
  { from: "39a055e", use: useSchedule, finish: finishSchedule },
  { from: "39a055e", use: useGraph },
  { from: "39a055e", use: useSagas, finish: finishSagas },
  { from: "19fd193e", use: useEntities },
  { from: "8cdeda75", use: useParkedSteps, finish: decideParkedSteps },
  { from: "8cdeda75", use: useAppends },
  { from: "8cdeda75", use: useKeyedSteps },
  { from: "208ca5eb", use: useAppendedDates },
  { from: "208ca5eb", use: useCutOffSagas },
];
const ORDERS = ["completes", "fails", "is-cancelled"];

/** Returns the features that a release has. */
export function featuresOf(commit: string): Feature[] {
  return FEATURES.filter(({ from }) => releasesFrom(from).includes(commit));
}

/**
 * Adds a parcel to each of these orders or shipments, and waits until every node has counted it.
 */
export async function addParcels(
  cluster: MixedCluster,
  ids: string[],
  count: number,
): Promise<void> {
  for (const id of ids) {
    const options = { signalId: `${count}` };
    await cluster.callWithRetry("amber", "run", id, "signal", "next", "parcel", options);
    for (const nodeId of NODE_IDS) {
      const described = () => cluster.callWithRetry<RunDescription>(nodeId, "run", id, "describe");
      await expect
        .poll(async () => (await described()).variables, POLL)
        .toEqual({ parcels: count });
    }
  }
}

async function useShipment(cluster: MixedCluster, round: number): Promise<void> {
  if (round === 1) await cluster.callWithRetry("amber", "start", "shipment", "shipment");
  await addParcels(cluster, ["shipment"], round);
}

async function finishShipment(cluster: MixedCluster, rounds: number): Promise<void> {
  const run = (...args: unknown[]) => cluster.callWithRetry("birch", "run", "shipment", ...args);
  await run("signal", "next", "send", { signalId: "send" });
  expect(await run("waitForCompletion")).toBe(rounds);
  expect(await cluster.effectsOf("shipment")).toEqual([...Array(rounds).fill("pack"), "send"]);
}

async function childStarted(cluster: MixedCluster, runNumber: number): Promise<void> {
  const child = (): Promise<unknown> => cluster.callWithRetry("amber", "run", "owned", "describe");
  await expect.poll(child, POLL).toMatchObject({ runNumber, status: "running" });
}

/** Sends the round to the child of an open run. */
async function useChildren(cluster: MixedCluster, round: number): Promise<void> {
  if (round === 1) await cluster.callWithRetry("amber", "start", "owner", "owner");
  await childStarted(cluster, 1);
  const options = { signalId: `${round}` };
  await cluster.callWithRetry("amber", "run", "owned", "signal", "book", round, options);
}

/** Terminates the parent. Its fork must resume the child, with all that the child has received. */
async function finishChildren(cluster: MixedCluster, rounds: number): Promise<void> {
  const run = (...args: unknown[]) => cluster.callWithRetry("amber", "run", ...args);
  await run("owner", "terminate");
  await cluster.callWithRetry("amber", "fork", "owner", { children: "resume" });
  await childStarted(cluster, 2);
  await run("owned", "signal", "book", "close", { signalId: "close" });
  expect(await run("owner", "waitForCompletion")).toEqual(range(rounds));
}

function describeSchedule(cluster: MixedCluster, nodeId: string): Promise<ScheduleDescription> {
  return cluster.callWithRetry(nodeId, "scheduleCall", "each-second", "describe");
}

/** Returns the workflow id of the schedule's newest run. */
async function newestScheduled(cluster: MixedCluster): Promise<string | undefined> {
  return (await describeSchedule(cluster, "amber")).recentRuns[0]?.workflowId;
}

/** Ends the run that blocks the schedule, and waits until every node knows the next one. */
async function useSchedule(cluster: MixedCluster, round: number): Promise<void> {
  const options = { scheduleId: "each-second", every: "1s" };
  if (round === 1) await cluster.callWithRetry("amber", "schedule", "report", options);
  const previous = round === 1 ? undefined : await newestScheduled(cluster);
  if (previous !== undefined) await cluster.callWithRetry("amber", "run", previous, "terminate");
  await expect.poll(() => newestScheduled(cluster), POLL).not.toBe(previous);
  const workflowId = await newestScheduled(cluster);
  for (const nodeId of NODE_IDS)
    expect((await describeSchedule(cluster, nodeId)).recentRuns[0]?.workflowId).toBe(workflowId);
}

/** Every node sees the schedule switch to this version's rules, under which it continues. */
async function finishSchedule(cluster: MixedCluster, rounds: number): Promise<void> {
  for (const nodeId of NODE_IDS) {
    const own = () =>
      cluster.callWithRetry<RunDescription>(nodeId, "run", "schedule:each-second", "describe");
    await expect.poll(own, POLL).toMatchObject({ attributes: { "raftwork:rules": 3 } });
  }
  await useSchedule(cluster, rounds + 1);
  await cluster.callWithRetry("amber", "scheduleCall", "each-second", "pause");
}

/**
 * Runs one more round of the graph. Every node must replay the same executions, whatever its build
 * and its limit.
 */
async function useGraph(cluster: MixedCluster, round: number): Promise<void> {
  const input = { initialState: { sum: 0 } };
  if (round === 1) await cluster.callWithRetry("amber", "start", "sums", "sums", input);
  await cluster.callWithRetry("amber", "run", "sums", "signal", "add", 0, { signalId: `${round}` });
  const executions = new Set<string>();
  for (const nodeId of NODE_IDS) {
    const status = () => cluster.callWithRetry<GraphStatus<object>>(nodeId, "graphStatus", "sums");
    await expect.poll(async () => (await status()).state, POLL).toEqual({ sum: 6 * round });
    executions.add((await status()).executed.map(({ id, endedAt }) => `${id} ${endedAt}`).join());
  }
  expect(executions.size).toBe(1);
}

async function useSagas(cluster: MixedCluster, round: number): Promise<void> {
  if (round === 1)
    for (const id of ORDERS) await cluster.callWithRetry("amber", "start", "order", id);
  await addParcels(cluster, ORDERS, round);
}

/** Ends a saga in each way. Those that do not complete must refund every charge. */
async function finishSagas(cluster: MixedCluster, rounds: number): Promise<void> {
  const run = (...args: unknown[]) => cluster.callWithRetry("birch", "run", ...args);
  await run("completes", "signal", "next", "end", { signalId: "end" });
  await run("fails", "signal", "next", "fail", { signalId: "end" });
  await run("is-cancelled", "cancel");
  expect(await Promise.allSettled(ORDERS.map((id) => run(id, "waitForCompletion")))).toMatchObject([
    { value: rounds },
    { reason: { code: "ERR_WORKFLOW_FAILED" } },
    { reason: { code: "ERR_WORKFLOW_CANCELLED" } },
  ]);
  const [charges, refunds] = [Array(rounds).fill("charge"), Array(rounds).fill("refund")];
  expect(await Promise.all(ORDERS.map((id) => cluster.effectsOf(id)))).toEqual([
    charges,
    [...charges, ...refunds],
    [...charges, ...refunds],
  ]);
}

/** At every node, uses an exclusive handler, metadata and a failure handler. */
async function useEntities(cluster: MixedCluster, round: number): Promise<void> {
  for (const nodeId of cluster.running) await cluster.call(nodeId, "registerEntities");
  await cluster.callWithRetry("amber", "start", "wallet", "wallet");
  for (const [at, nodeId] of NODE_IDS.entries()) {
    const call = (...args: [string, ...unknown[]]) => cluster.callWithRetry(nodeId, ...args);
    const number = (round - 1) * NODE_IDS.length + at + 1;
    expect(await call("book", `${number}`)).toBe(number);
    const options = { workflowId: `tenant-${number}`, metadata: { tenant: nodeId } };
    expect(await call("startWith", "tenant", options)).toEqual(options.metadata);
    await call("start", "guarded", `guarded-${number}`);
    await call("run", `guarded-${number}`, "terminate");
    await expect.poll(() => cluster.effectsOf(`guarded-${number}`), POLL).toEqual(["terminated"]);
  }
}

/** Starts a run, and waits until every node reports its parked step. */
async function park(cluster: MixedCluster, id: string): Promise<void> {
  await cluster.callWithRetry("amber", "start", "invoice", id);
  for (const nodeId of NODE_IDS) {
    const run = () => cluster.callWithRetry<RunDescription>(nodeId, "run", id, "describe");
    await expect.poll(async () => (await run()).needsLook, POLL).toBe("parked");
  }
}

/**
 * Completes the step that was parked in the round before. The other three stay parked from the
 * first round on.
 */
async function useParkedSteps(cluster: MixedCluster, round: number): Promise<void> {
  const ids = ["retried", "failed", "completed", `invoice-${round}`];
  await Promise.all(ids.map((id) => park(cluster, id)));
  if (round === 1) return;
  const run = (...args: unknown[]) =>
    cluster.callWithRetry("birch", "run", `invoice-${round - 1}`, ...args);
  await run("completeStep", "charge", round, { callTimeout: "5m" });
  expect(await run("waitForCompletion")).toBe(round);
}

/** Decides the steps that the release has parked. The retry must keep its idempotency key. */
async function decideParkedSteps(cluster: MixedCluster): Promise<void> {
  const run = (...args: unknown[]) => cluster.callWithRetry("cedar", "run", ...args);
  await writeFile(`${cluster.executions}.bank`, "");
  await run("retried", "retry", { step: "charge", callTimeout: "5m" });
  await run("failed", "failStep", "charge", { callTimeout: "5m" });
  await run("completed", "completeStep", "charge", "receipt", { callTimeout: "5m" });
  const ids = ["retried", "failed", "completed"];
  expect(await Promise.allSettled(ids.map((id) => run(id, "waitForCompletion")))).toMatchObject([
    { value: "charged" },
    { reason: { code: "ERR_WORKFLOW_FAILED" } },
    { value: "receipt" },
  ]);
  expect(await Promise.all(ids.map((id) => cluster.effectsOf(id)))).toEqual([
    ["reserve", "charge"],
    ["reserve", "charge", "release"],
    ["reserve", "charge"],
  ]);
}

/** Appends the round to a list. Every node must have the whole list, from appends alone. */
async function useAppends(cluster: MixedCluster, round: number): Promise<void> {
  await cluster.callWithRetry("amber", "start", "diary", "diary");
  const options = { signalId: `${round}` };
  await cluster.callWithRetry("amber", "run", "diary", "signal", "note", round, options);
  for (const nodeId of NODE_IDS) {
    const call = (...args: [string, ...unknown[]]) => cluster.callWithRetry(nodeId, ...args);
    await expect.poll(() => call("appends", "diary"), POLL).toBe(round);
    expect(await call("run", "diary", "query", "notes")).toEqual(range(round, 1));
  }
}

/**
 * A new key uses up its rate. Its second step must wait under every later leader, like those of the
 * earlier keys.
 */
async function useKeyedSteps(cluster: MixedCluster, round: number): Promise<void> {
  await cluster.callWithRetry("amber", "start", "metered", `first-${round}`, `key-${round}`);
  await cluster.callWithRetry("amber", "run", `first-${round}`, "waitForCompletion");
  await cluster.callWithRetry("amber", "start", "metered", `second-${round}`, `key-${round}`);
  for (const at of range(round, 1)) expect(await cluster.effectsOf(`second-${at}`)).toEqual([]);
  for (const nodeId of NODE_IDS) {
    const waiting = () => cluster.callWithRetry(nodeId, "waitingSteps", "metered");
    await expect.poll(waiting, POLL).toBe(round);
  }
}

/**
 * Appends the round as a date. Every node must replay the list without the changes that the
 * function has made in place.
 */
async function useAppendedDates(cluster: MixedCluster, round: number): Promise<void> {
  await cluster.callWithRetry("amber", "start", "auction", "auction");
  const options = { signalId: `${round}` };
  await cluster.callWithRetry("amber", "run", "auction", "signal", "bid", round, options);
  for (const nodeId of NODE_IDS) {
    const times = () => cluster.callWithRetry(nodeId, "run", "auction", "query", "times");
    await expect.poll(times, POLL).toEqual(range(round, 1));
  }
}

/** Cuts a saga off, which every node must report, and undoes the one of the round before. */
async function useCutOffSagas(cluster: MixedCluster, round: number): Promise<void> {
  const [id, earlier] = [`cut-${round}`, `cut-${round - 1}`];
  await cluster.callWithRetry("amber", "start", "order", id);
  await addParcels(cluster, [id], 1);
  await cluster.callWithRetry("amber", "run", id, "terminate");
  for (const nodeId of NODE_IDS) {
    const run = () => cluster.callWithRetry<RunDescription>(nodeId, "run", id, "describe");
    await expect.poll(async () => (await run()).needsLook, POLL).toBe("saga");
  }
  if (round === 1) return;
  await cluster.callWithRetry("birch", "fork", earlier, { cancelled: true });
  await expect.poll(() => cluster.effectsOf(earlier), POLL).toEqual(["charge", "refund"]);
}
