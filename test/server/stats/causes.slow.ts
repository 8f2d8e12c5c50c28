// Goal: runs that need attention are grouped by cause, and a node repairs all runs of a cause once,
// through their queue. Method: a real node and its HTTP API.
import { defineQueue, defineWorkflow } from "raftwork";
import { expect, test, vi } from "vitest";
import type { BulkAnswer, CauseAnswer } from "../../../src/display/causes.ts";
import type { CausesAnswer, RunsAnswer } from "../../../src/http-api/answers.ts";
import { insideOf } from "../../../src/runtime/workflow-runtime.ts";
import { type Logger, silentLogger } from "../../../src/util/base/logger.ts";
import { ClientRuntime, type Fetch } from "../../support/nodes/client-runtime.ts";
import { type LogLine, recordingLogger } from "../../support/recording-logger.ts";
import { fullTest } from "../../support/suite.ts";
import { got, openServed, type Served } from "../support/served.ts";

const ONCE = { retry: { maximumAttempts: 1 } };
/** Messages that no longer make a step fail. */
const fixed = new Set<string>();
const work = (message: string) => () => {
  if (!fixed.has(message)) throw new Error(message);
};
const queue = defineQueue({ name: "jobs", concurrency: 1000 });
const job = defineWorkflow({ name: "job", version: 1, queue }, async (ctx, message: string) => {
  await ctx.step("work", work(message), ONCE);
});
const stubborn = defineWorkflow({ name: "stubborn", version: 1 }, async (ctx, message: string) => {
  const retry = { maximumAttempts: 1, whenExhausted: "pause" } as const;
  await ctx.step('call "a"\\', work(message), { retry });
});
let leafSteps = 0;
const leaf = defineWorkflow({ name: "leaf", version: 1 }, async (ctx) => {
  await ctx.step("work", () => ((leafSteps += 1), work("leaf fell")()), ONCE);
});
const branch = defineWorkflow({ name: "branch", version: 1 }, async (ctx) => ctx.runChild(leaf));
const tree = defineWorkflow({ name: "tree", version: 1 }, async (ctx) => ctx.runChild(branch));
const WORKFLOWS = [job, stubborn, leaf, branch, tree];

/** Lets one job fail for each message. */
async function fail({ runtime }: Served, messages: readonly string[], prefix = "job") {
  const options = (at: number) =>
    ({ workflowId: `${prefix}-${at}`, ifClosed: "startNew" }) as const;
  await Promise.allSettled(messages.map((text, at) => runtime.runWorkflow(job, text, options(at))));
}

async function causesOf(served: Served): Promise<readonly CauseAnswer[]> {
  return (await served.get<CausesAnswer>("/causes")).body.causes;
}

async function idsOf(served: Served, query: string): Promise<string[]> {
  const ids: string[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const path: string = `/runs?${query}&limit=2${cursor && `&cursor=${cursor}`}`;
    const { body } = await served.get<RunsAnswer>(path);
    ids.push(...body.runs.map(({ workflowId }) => workflowId));
    cursor = body.nextCursor;
  }
  return ids.toSorted();
}

/** Repairs the largest cause, and returns a function that reads the report. */
async function repair(served: Served, action: string): Promise<() => Promise<BulkAnswer>> {
  const [largest] = await causesOf(served);
  const body = { filter: { cause: largest?.id }, do: action };
  const started = await served.post<BulkAnswer>("/bulk", body);
  expect(started.status).toBe(202);
  return async () => (await served.get<BulkAnswer>(`/bulk/${started.body.id}`)).body;
}

test("errors that differ only in numbers, ids and quoted texts are one cause", async () => {
  await using served = await openServed(WORKFLOWS);
  expect(await causesOf(served)).toEqual([]);
  await fail(served, [
    '503: no "tea" for ada@a.test (uid=ada) at https://a.test/x?y=z',
    '503: no "a cup" for bo@b.test (uid=bo.b) at https://b.test',
    '503: no "" for c_17 (uid=c) at /var/lib',
    "it isn't there, and wasn't",
  ]);
  const causes = await causesOf(served);
  expect(causes).toMatchObject([
    { count: 3, workflowName: "job", step: "work", error: "Error: 503: no … for … (uid=…) at …" },
    { count: 1, reason: "failed", error: "Error: it isn't there, and wasn't" },
  ]);
  expect(await idsOf(served, `cause=${causes[0]?.id}`)).toEqual(["job-0", "job-1", "job-2"]);
  expect(await idsOf(served, "cause=00000000-00000000")).toEqual([]);
  for (const query of ["cause=1", `cause=${causes[0]?.id}&status=failed`]) {
    expect((await served.get(`/runs?${query}`)).status).toBe(400);
  }
});

test("causes follow new failures and new runs of an id", async () => {
  await using served = await openServed(WORKFLOWS);
  const counts = async () => (await causesOf(served)).map(({ error, count }) => [error, count]);
  await fail(served, ["old", "old", "old", "old"]);
  expect(await counts()).toEqual([["Error: old", 4]]);
  fixed.add("fine");
  await fail(served, ["new", "fine"]);
  expect(await counts()).toEqual([
    ["Error: old", 2],
    ["Error: new", 1],
  ]);
});

test("all nodes have the same causes, and runs that retention deletes leave them", async () => {
  const brief = defineWorkflow({ name: "brief", version: 1, retention: "10s" }, async () => {
    throw new Error("gone soon");
  });
  const mode = {
    client: "leader",
    restart: "all",
    replay: "onEviction",
    seed: 1,
    kills: false,
  } as const;
  let nextNode: Fetch;
  await using client = await ClientRuntime.open(
    mode,
    { workflows: [job, brief] },
    (fetch) => (nextNode = fetch),
  );
  const { inside } = client;
  const causesOfNodes = async (): Promise<string[]> => {
    const seen = new Set<string>();
    for (let node = 0; node < 3; node += 1) {
      const sent = nextNode(new URL("http://balancer.test/api/v1/causes"), {});
      const { causes } = (await (await inside.cluster.pump.during(sent)).json()) as CausesAnswer;
      seen.add(causes.map(({ id, workflowName }) => `${id} ${workflowName}`).join());
    }
    return [...seen];
  };
  await inside.runWorkflow(job, "stays").catch(() => {});
  await inside.runWorkflow(brief).catch(() => {});
  expect(await causesOfNodes()).toEqual([expect.stringMatching(/^\S+ brief,\S+ job$/)]);
  await inside.sleep("90s");
  expect(await causesOfNodes()).toEqual([expect.stringMatching(/^\S+ job$/)]);
});

fullTest("causes beyond the 200 largest are counted as other", async () => {
  await using served = await openServed(WORKFLOWS);
  const word = (at: number): string =>
    `${at}`.replace(/\d/g, (digit) => "abcdefghij"[+digit] ?? "");
  await fail(served, [...Array.from({ length: 203 }, (_, at) => word(at)), "zz", "zz"]);
  const causes = await causesOf(served);
  expect(causes).toHaveLength(201);
  expect([causes[0], causes[200]]).toMatchObject([{ count: 2 }, { id: "other", count: 4 }]);
  expect(await idsOf(served, "cause=other")).toHaveLength(4);
});

test("forks wait in their queue; the report and the audit log say what became of each", async () => {
  const audited: string[] = [];
  const logger: Logger = {
    ...silentLogger,
    child: () => logger,
    info: (fields: object) => {
      if ("who" in fields && "workflowId" in fields) audited.push(String(fields.workflowId));
    },
  };
  await using served = await openServed(WORKFLOWS, {}, logger);
  await fail(served, ["disk 1 is full", "disk 2 is full", "disk 3 is full", "no power"]);
  await served.runtime.getQueue("jobs").pause();
  fixed.add("disk 1 is full").add("disk 3 is full");
  const report = await repair(served, "fork");
  await expect.poll(report).toMatchObject({ isOver: true, matched: 3, done: 3, running: 3 });
  expect((await served.runtime.getRun("job-0").describe()).waitingFor).toBe("queue");
  await served.runtime.getQueue("jobs").resume();
  await expect.poll(report).toMatchObject({ completed: 2, running: 0, failedAgain: 1 });
  const { id } = await report();
  expect(await idsOf(served, `failedAgain=${id}`)).toEqual(["job-1"]);
  expect((await served.get<CausesAnswer>("/causes")).body.bulk).toEqual([await report()]);
  expect(audited.toSorted()).toEqual(["job-0", "job-1", "job-2", "null"]);
  expect((await served.get("/bulk/unknown")).status).toBe(404);
});

test("parents belong to the cause of their child, and a repair does the child's work once", async () => {
  await using served = await openServed(WORKFLOWS);
  await served.runtime.runWorkflow(tree).catch(() => {});
  expect(await causesOf(served)).toMatchObject([{ workflowName: "leaf", count: 3, parents: 2 }]);
  fixed.add("leaf fell");
  const first = await repair(served, "fork");
  await expect.poll(first).toMatchObject({ isOver: true, done: 1, skipped: 2, completed: 1 });
  // The children have generated ids, so their failed runs remain.
  const second = await repair(served, "fork");
  await expect.poll(second).toMatchObject({ isOver: true, done: 0, skipped: 2 });
  expect(leafSteps).toBe(2);
});

test("runs that are out of attempts are retried, and reported if they fail again", async () => {
  await using served = await openServed(WORKFLOWS);
  for (const at of [1, 2]) {
    await served.runtime.startWorkflow(stubborn, `line ${at} is busy`, { workflowId: `s-${at}` });
  }
  // A run is paused a moment before its last attempt is recorded.
  await expect
    .poll(() => causesOf(served))
    .toMatchObject([{ reason: "paused", error: "Error: line … is busy", count: 2 }]);
  await expect.poll(await repair(served, "fork")).toMatchObject({ isOver: true, skipped: 2 });
  fixed.add("line 1 is busy");
  const report = await repair(served, "retry");
  await expect.poll(report).toMatchObject({ done: 2, completed: 1, failedAgain: 1, running: 0 });
});

test("hidden values appear in no cause, id or count, and metrics never have them", async () => {
  await using shown = await openServed(WORKFLOWS);
  await using hidden = await openServed(WORKFLOWS, {
    values: "hidden",
    auth: { anonymous: "operate" },
  });
  await fail(shown, ["secret one", "secret two"]);
  await fail(hidden, ["secret one", "secret three"]);
  const [full] = await causesOf(shown);
  const id = full?.id.slice(0, 8);
  expect(await causesOf(hidden)).toMatchObject([{ id, error: null, count: 2 }]);
  // A right and a wrong guess get the same answers.
  for (const cause of [full?.id, `${id}-00000000`]) {
    expect(await idsOf(hidden, `cause=${cause}`)).toEqual(["job-0", "job-1"]);
    expect((await hidden.post("/bulk", { filter: { cause }, do: "fork" })).status).toBe(403);
  }
  expect(await idsOf(shown, `cause=${id}`)).toEqual(["job-0", "job-1"]);

  await shown.runtime.startWorkflow(stubborn, "secret");
  await expect.poll(() => causesOf(shown)).toHaveLength(3);
  const lines = async () => (await got(`${shown.server.url}metrics`)).text.split("\n");
  await expect
    .poll(async () => (await lines()).filter((line) => line.startsWith("raftwork_runs_by_cause")))
    .toEqual([
      `raftwork_runs_by_cause{cause="${id}",workflow="job",step="work",reason="failed"} 2`,
      expect.stringContaining('step="call \\"a\\"\\\\",reason="paused"} 1'),
    ]);
  expect((await lines()).join()).not.toContain("secret");
});

test("all runs of a cause are dismissed or, by an administrator, deleted and audited", async () => {
  let role: "operate" | "admin" = "operate";
  const lines: LogLine[] = [];
  const auth = { authenticate: () => ({ name: "ann", role }) };
  await using served = await openServed(WORKFLOWS, { auth }, recordingLogger(lines));
  await fail(served, ["torn 1", "torn 2", "torn 3", "lost 4", "lost 5"]);
  const dismissed = await repair(served, "dismiss");
  await expect.poll(dismissed).toMatchObject({ isOver: true, done: 3 });
  const [left, ...others] = await causesOf(served);
  expect([left?.error, others]).toEqual(["Error: lost …", []]);
  const body = { filter: { cause: left?.id }, do: "delete" };
  expect((await served.post("/bulk", body)).status).toBe(403);
  expect((await served.post("/runs/job-0/delete")).status).toBe(403);
  role = "admin";
  expect((await served.post("/bulk", { ...body, reason: "why" })).status).toBe(400);
  expect((await served.post("/runs/job-3/delete")).status).toBe(204);
  expect(await causesOf(served)).toMatchObject([{ count: 1, error: "Error: lost 5" }]);
  await expect.poll(await repair(served, "delete")).toMatchObject({ isOver: true, done: 1 });
  expect(await causesOf(served)).toEqual([]);
  expect(await idsOf(served, "q=lost")).toEqual([]);
  expect(await idsOf(served, "status=failed")).toEqual(["job-0", "job-1", "job-2"]);
  const audited = lines.filter(({ message }) => message === "audit").map(({ fields }) => fields);
  expect(audited).toEqual(
    expect.arrayContaining([
      expect.objectContaining({
        call: "POST /runs/{id}/delete",
        workflowId: "job-3",
        outcome: "204",
      }),
      expect.objectContaining({ call: "POST /bulk", workflowId: "job-4", outcome: "deleted" }),
    ]),
  );
});

test("deleting a cause deletes the earlier runs of its ids", async () => {
  await using served = await openServed(WORKFLOWS);
  await fail(served, ["lost 1"]);
  await fail(served, ["torn 1", "torn 2"]);
  await expect.poll(await repair(served, "delete")).toMatchObject({ isOver: true, done: 2 });
  expect(await served.runtime.countRuns({})).toBe(0);
});

test("deleting a cause skips an id whose run is repaired just after its check", async () => {
  await using served = await openServed(WORKFLOWS);
  await fail(served, ["mended 1"]);
  const { calls } = insideOf(served.runtime)?.core.group ?? expect.unreachable();
  using remove = vi.spyOn(calls, "delete");
  remove.mockImplementationOnce(async (...call) => {
    fixed.add("mended 1");
    await (await served.runtime.getRun("job-0").fork()).waitForCompletion();
    return calls.delete(...call);
  });
  await expect
    .poll(await repair(served, "delete"))
    .toMatchObject({ isOver: true, done: 0, skipped: 1 });
  expect(await served.runtime.countRuns({})).toBe(2);
});

test("a bulk operation is refused if its cause has runs that were not confirmed", async () => {
  await using served = await openServed(WORKFLOWS);
  await fail(served, ["torn 1", "torn 2"]);
  const [{ id, count, lastFailedAt }] = (await causesOf(served)) as [CauseAnswer];
  const body = { filter: { cause: id }, do: "delete", confirmed: { count, lastFailedAt } };
  await fail(served, ["torn 3"], "late");
  expect((await served.post("/bulk", body)).status).toBe(409);
  await served.runtime.getRun("job-0").dismiss();
  expect((await served.post("/bulk", body)).status).toBe(409);
  expect(await served.runtime.countRuns({})).toBe(3);
  await served.runtime.getRun("late-0").dismiss();
  expect((await served.post("/bulk", body)).body).toMatchObject({ matched: 1 });
});
