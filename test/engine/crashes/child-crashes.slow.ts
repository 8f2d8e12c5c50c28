/**
 * Goal: wherever the node crashes, a parent and its child each get the other's events once. Method:
 * one node over a log that the test commits by hand; it is stopped at named moments, and after
 * every entry of a whole scenario.
 */
import { describe, expect, test } from "vitest";
import { defineWorkflow } from "../../../src/api/workflows/definition.ts";
import type { Command, Send } from "../../../src/model/commands/command.ts";
import { decodeCommand } from "../../../src/model/commands/command.ts";
import { FakeDisk } from "../../support/nodes/fake-log.ts";
import { VirtualScheduler } from "../../support/virtual-scheduler.ts";
import { commandsOf, Harness, type HarnessOptions } from "../support/harness.ts";

const child = defineWorkflow({ name: "child", version: 1 }, async (ctx, n: number) => {
  try {
    await ctx.sleep("1h");
    return n;
  } finally {
    await ctx.scope("clean", (scoped) => scoped.step("clean", () => null), { shield: true });
  }
});

const parent = defineWorkflow({ name: "parent", version: 1 }, async (ctx, n: number) =>
  ctx.runChild(child, n, { workflowId: "c" }),
);

const leaver = defineWorkflow({ name: "leaver", version: 1 }, async (ctx) => {
  await ctx.startChild(child, 1, { workflowId: "ended", parentClosePolicy: "terminate" });
  await ctx.startChild(child, 2, { workflowId: "asked", parentClosePolicy: "cancel" });
  await ctx.startChild(child, 3, { workflowId: "left", parentClosePolicy: "abandon" });
});

const workflows = [child, parent, leaver];

class Story {
  readonly scheduler = new VirtualScheduler();
  readonly disk = new FakeDisk();

  open(options: Partial<HarnessOptions> = {}): Promise<Harness> {
    const { scheduler, disk } = this;
    return Harness.open({ workflows, scheduler, disk, ...options });
  }
}

function proposed(node: Harness): Command[] {
  return node.log.proposed.map(({ command }) => decodeCommand(command, { group: 1, index: 0 }));
}

/** Commits proposals until a command of this type is proposed, and leaves that one uncommitted. */
async function until(node: Harness, type: Command["type"]): Promise<Command> {
  for (let left = 100; left > 0; left -= 1) {
    await node.advance(1);
    const found = proposed(node).find((command) => command.type === type);
    if (found !== undefined) return found;
    node.log.commit();
  }
  throw new Error(`no ${type} was proposed`);
}

function statusOf(node: Harness, workflowId: string): Promise<string> {
  return node.wait(
    node
      .get(child, workflowId)
      .describe()
      .then(({ status }) => status),
  );
}

describe("the leader dies", () => {
  test("before a Send is committed: the next leader proposes the same Send", async () => {
    const story = new Story();
    const first = await story.open({ manual: true });
    const starting = first.start(parent, 7, { workflowId: "p" });
    const sent = (await until(first, "Send")) as Send;
    await starting;
    await first.crash();
    const second = await story.open({ manual: true });
    const again = (await until(second, "Send")) as Send;
    expect(again.call).toMatchObject({
      requestId: sent.call.requestId,
      runId: "runId" in sent.call ? sent.call.runId : null,
    });
    second.log.commitsAtOnce = true;
    second.log.commit();
    expect(await second.wait(second.get(parent, "p").waitForCompletion())).toBe(7);
    expect(commandsOf(second).filter(({ type }) => type === "Send")).toHaveLength(1);
  });

  test("after a Send: the child exists, and its parent knows it", async () => {
    const story = new Story();
    const first = await story.open({ manual: true });
    const starting = first.start(parent, 7, { workflowId: "p" });
    await until(first, "Send");
    await starting;
    first.log.commit();
    await first.crash();
    const second = await story.open();
    expect(second.group.activeRuns).toBe(2);
    expect(await second.wait(second.get(parent, "p").waitForCompletion())).toBe(7);
    expect(commandsOf(second).filter(({ type }) => type === "Send")).toHaveLength(1);
  });

  test("after the child ended while its parent was evicted: the end reloads the parent", async () => {
    const story = new Story();
    const { scheduler: housekeeping } = story;
    const first = await story.open({ housekeeping, settings: { idleEvictionMs: 1000 } });
    await first.start(parent, 7, { workflowId: "p" });
    await first.advance(60_000);
    expect(first.group.cachedRunCount).toBe(0);
    await first.crash();
    const second = await story.open();
    expect(second.group.cachedRunCount).toBe(0);
    expect(await second.wait(second.get(parent, "p").waitForCompletion())).toBe(7);
  });

  test("after the parent ended with open children: the next leader closes them", async () => {
    const story = new Story();
    const first = await story.open({ manual: true });
    const starting = first.start(leaver, undefined, { workflowId: "p" });
    await until(first, "Deliver");
    await starting;
    expect(first.group.activeRuns).toBe(3);
    await first.crash();
    const second = await story.open();
    await second.advance(100);
    expect(await statusOf(second, "ended")).toBe("terminated");
    expect(await statusOf(second, "asked")).toBe("cancelled");
    expect(await statusOf(second, "left")).toBe("running");
  });

  test("after a Cancel is consumed but not sent to the child: the next leader sends it once", async () => {
    const story = new Story();
    const first = await story.open();
    const run = await first.start(parent, 7, { workflowId: "p" });
    await first.advance(10);
    first.log.commitsAtOnce = false;
    const cancelling = run.cancel();
    await first.advance(1);
    first.log.commit();
    await first.wait(cancelling);
    const requested = await until(first, "Cancel");
    expect(requested).toMatchObject({ workflowId: "c" });
    await first.crash();
    const second = await story.open();
    const ended: unknown = await second
      .wait(second.get(parent, "p").waitForCompletion())
      .catch((error: unknown) => error);
    expect(ended).toMatchObject({ code: "ERR_WORKFLOW_CANCELLED" });
    expect(await statusOf(second, "c")).toBe("cancelled");
    const cancels = commandsOf(second).filter(
      (command) => command.type === "Cancel" && command.workflowId === "c",
    );
    expect(cancels).toEqual([requested]);
  });

  test("and a snapshot with the child's end is installed: the parent resumes with that result", async () => {
    const story = new Story();
    const leader = await story.open();
    const follower = await Harness.open({ workflows, scheduler: story.scheduler, lead: false });
    await leader.start(parent, 7, { workflowId: "p" });
    await leader.advance(10);
    follower.log.follow(leader.disk);
    await follower.advance(10);
    await leader.advance(3_600_000);
    await leader.crash();
    follower.log.install(leader.disk);
    follower.log.commitsAtOnce = true;
    follower.log.lead();
    expect(await follower.wait(follower.get(parent, "p").waitForCompletion())).toBe(7);
    expect([...follower.fatal, ...follower.blocked]).toEqual([]);
  });
});

describe("a node that crashes after any entry", () => {
  const story = defineWorkflow({ name: "story", version: 1 }, async (ctx) => {
    const kept = await ctx.startChild(child, 1, {
      workflowId: "kept",
      parentClosePolicy: "abandon",
    });
    await kept.cancel();
    const both = await Promise.all([ctx.runChild(child, 2), ctx.runChild(child, 3)]);
    await ctx.startChild(child, 4, { workflowId: "asked", parentClosePolicy: "cancel" });
    await ctx.startChild(child, 5, { workflowId: "ended", parentClosePolicy: "terminate" });
    const failed = await ctx
      .startChild(child, 6, { workflowId: "ended" })
      .catch((error: { code?: string }) => error.code);
    return [...both, failed];
  });
  const reported = [2, 3, "ERR_WORKFLOW_ALREADY_STARTED"];

  async function play(point: number): Promise<number> {
    const scheduler = new VirtualScheduler();
    const disk = new FakeDisk();
    const open = (): Promise<Harness> =>
      Harness.open({ workflows: [story, child], scheduler, disk });
    const first = await open();
    const starting = first.start(story, undefined, { workflowId: "s" }).catch(() => null);
    const ended = await scheduler.run({
      until: () => disk.entries.length >= point,
      untilMs: scheduler.now() + 10 * 3_600_000,
    });
    await first.crash();
    const second = await open();
    expect(await second.run(story, undefined, { workflowId: "s" })).toEqual(reported);
    await starting;
    await second.advance(10 * 3_600_000);
    expect(second.group.activeRuns).toBe(0);
    const statuses = ["kept", "asked", "ended"].map((id) => statusOf(second, id));
    expect(await Promise.all(statuses)).toEqual(["cancelled", "cancelled", "terminated"]);
    const rows = [...disk.state.rows.keys()];
    expect(rows.filter((key) => /^(?:outbox|parent|operation)\//.test(key))).toEqual([]);
    const sends = commandsOf(second).filter((command) => command.type === "Send");
    expect(new Set(sends.map(({ key }) => key)).size).toBe(sends.length);
    expect([...first.fatal, ...second.fatal, ...second.blocked]).toEqual([]);
    return ended === "condition" ? point : 0;
  }

  test("reaches the same result, and starts no child twice", async () => {
    let point = 1;
    while ((await play(point)) > 0) point += 1;
    expect(point).toBeGreaterThan(15);
  });
});
