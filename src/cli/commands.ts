/** Declares the commands that call a node's HTTP server, and `context`. A command's implementation is imported when it runs. */
import { type Command, Option } from "commander";
import type { ServerFlags } from "./api-client.ts";
import type { Change, ChangeFlags, ForkFlags } from "./changes.ts";
import type { MemberFlags } from "./cluster.ts";
import type { DescribeFlags } from "./describe.ts";
import type { HistoryFlags } from "./history.ts";
import type { CountFlags, ListFlags } from "./list.ts";
import type { MessageFlags } from "./messages.ts";
import type { OpenFlags } from "./open.ts";
import type { OutputFlags } from "./output-flags.ts";
import type { LimitFlags } from "./queue.ts";
import type { ResultFlags, RunFlags } from "./run.ts";
import type { ScheduleChange, ScheduleFlags } from "./schedules.ts";
import type { StreamFlags } from "./stream.ts";

/** Adds the commands for runs, workflows, queues and the cluster. */
export function addRunCommands(raftwork: Command): void {
  addLists(raftwork);
  addReads(raftwork);
  addRun(raftwork);
  addMessages(raftwork);
  addChanges(raftwork);
  addQueues(raftwork);
}

/** Adds the flags that filter runs. */
function withRunFilters(command: Command): Command {
  const gather = (term: string, before: readonly string[] = []): string[] => [...before, term];
  return withServerFlags(command)
    .option("-s, --status <status>", "running, failed …, several with commas between")
    .option("-w, --workflow <name>", "of this workflow, such as order or order@3")
    .option("-p, --prefix <text>", "whose workflow id begins with it")
    .option(
      "--attribute <term>",
      "with this attribute: customer=c-7, city^=Ber, total>=100, total<200, !hold; may be repeated",
      gather,
    )
    .option("--needs-look", "that somebody should look at")
    .option("--since <time>", "started within 2h, or since a time");
}

function addLists(raftwork: Command): void {
  withRunFilters(raftwork.command("list").description("list runs, the newest first"))
    .option("-n, --limit <count>", "so many of them", "100")
    .addOption(new Option("-a, --all", "all of them").conflicts("limit"))
    .option("-q, --quiet", "print ids only")
    .option("-0, --null", "print ids only, for xargs -0")
    .addOption(watchOption("show them anew each second"))
    .action(async (flags: ListFlags) => {
      const { list } = await import("./list.ts");
      await list(flags);
    });
  withRunFilters(raftwork.command("count").description("count runs"))
    .option("--by <what>", "apart, by status, workflow or attribute:name")
    .option("--watch", "count them anew each second")
    .action(async (flags: CountFlags) => {
      const { count } = await import("./list.ts");
      await count(flags);
    });
  withServerFlags(raftwork.command("workflows").description("list workflows with their versions"))
    .option("-q, --quiet", "print names only")
    .addOption(watchOption("show them anew each second"))
    .action(async (flags: ServerFlags & OutputFlags) => {
      const { workflows } = await import("./cluster.ts");
      await workflows(flags);
    });
  const cluster = raftwork
    .command("cluster")
    .description("see and change the nodes of the cluster");
  withServerFlags(cluster.command("info").description("list the members and how they stand"))
    .option("-q, --quiet", "print ids of nodes only")
    .addOption(watchOption("show them anew each second"))
    .action(async (flags: ServerFlags & OutputFlags) => {
      const { clusterInfo } = await import("./cluster.ts");
      await clusterInfo(flags);
    });
  addMembers(cluster);
}

const DRAIN = [
  "--drain <length>",
  "time that steps in flight get to end before (default: 10s)",
] as const;

function addMembers(cluster: Command): void {
  withServerFlags(
    cluster.command("remove <node>").description("remove a node for ever, dead or alive"),
  ).action(async (nodeId: string, flags: MemberFlags) => {
    const { removeMember } = await import("./cluster.ts");
    await removeMember(nodeId, flags);
  });
  withServerFlags(
    cluster
      .command("transfer [node]")
      .description("have this node lead, or whichever other one is furthest"),
  )
    .option(...DRAIN)
    .action(async (to: string | undefined, flags: MemberFlags) => {
      const { transfer } = await import("./cluster.ts");
      await transfer(to, flags);
    });
  withServerFlags(
    cluster.command("leave").description("take the node at --url out of its cluster and close it"),
  )
    .option(...DRAIN)
    .action(async (flags: MemberFlags) => {
      const { leave } = await import("./cluster.ts");
      await leave(flags);
    });
}

/** Adds the flags of commands that concern one run. */
function withRunFlags(command: Command): Command {
  return withServerFlags(command).option(
    "--run <number>",
    "that run of the id (default: the newest)",
  );
}

function addReads(raftwork: Command): void {
  withRunFlags(
    raftwork.command("describe <id>").description("show where a run stands, and its timeline"),
  )
    .option("--no-timeline", "without the timeline")
    .option("--watch", "show it anew each second")
    .action(async (id: string, flags: DescribeFlags) => {
      const { describe } = await import("./describe.ts");
      await describe(id, flags);
    });
  withRunFlags(raftwork.command("history <id>").description("list the events of a run"))
    .option("--from <index>", "from this event on")
    .option("-n, --last <count>", "the last ones only")
    .option("-f, --follow", "go on until the run has ended")
    .action(async (id: string, flags: HistoryFlags) => {
      const { history } = await import("./history.ts");
      await history(id, flags);
    });
  withRunFlags(
    raftwork
      .command("stream <id> <name>")
      .description("print what the steps of a run write to a stream"),
  )
    .option("--from <offset>", "from this part on")
    .option("--no-follow", "end at what is there, not with the run")
    .action(async (id: string, name: string, flags: StreamFlags) => {
      const { stream } = await import("./stream.ts");
      await stream(id, name, flags);
    });
  withRunFlags(raftwork.command("result <id>").description("wait for a run and print its result"))
    .option("--timeout <length>", "wait no longer than 30s, or 0")
    .action(async (id: string, flags: ResultFlags) => {
      const { result } = await import("./run.ts");
      await result(id, flags);
    });
}

function addRun(raftwork: Command): void {
  withServerFlags(
    raftwork
      .command("run <workflow> [input]")
      .description(
        "start a run of a workflow, such as order or order@3; its input is JSON, - reads it",
      ),
  )
    .option("--id <id>", "workflow id: the same one is started once")
    .option("--wait", "wait for the run and print its result")
    .option("-q, --quiet", "print the id only")
    .addOption(
      new Option("--if-running <choice>", "when the id has a run that goes on").choices([
        "useExisting",
        "fail",
        "terminateExisting",
      ]),
    )
    .addOption(
      new Option("--if-closed <choice>", "when the id has a run that has ended").choices([
        "useExisting",
        "startNew",
        "startNewIfFailed",
        "fail",
      ]),
    )
    .option("--run-timeout <length>", "time that the run has, such as 2h")
    .option("--start-delay <length>", "time until it begins")
    .option("--queue-key <key>", "whose run it is, in the queue of its workflow")
    .option("--priority <number>", "in that queue the highest begins first")
    .option("--attributes <json>", "object of attributes")
    .option("--memo <json>", "object of notes")
    .action(async (workflow: string, input: string | undefined, flags: RunFlags) => {
      const { run } = await import("./run.ts");
      await run(workflow, input, flags);
    });
}

function addMessages(raftwork: Command): void {
  const key = ["--key <key>", "the same key is taken once, however often it is sent"] as const;
  withRunFlags(
    raftwork.command("signal <id> <name> [payload]").description("send a signal with JSON"),
  )
    .option(...key)
    .action(async (workflowId: string, name: string, ...[value, flags]: Rest) => {
      const { signal } = await import("./messages.ts");
      await signal({ workflowId, name, value }, flags);
    });
  withRunFlags(
    raftwork.command("update <id> <name> [input]").description("change a run, print its answer"),
  )
    .option(...key)
    .action(async (workflowId: string, name: string, ...[value, flags]: Rest) => {
      const { update } = await import("./messages.ts");
      await update({ workflowId, name, value }, flags);
    });
  withRunFlags(
    raftwork.command("query <id> <name> [input]").description("ask a run, print its answer"),
  ).action(async (workflowId: string, name: string, ...[value, flags]: Rest) => {
    const { query } = await import("./messages.ts");
    await query({ workflowId, name, value }, flags);
  });
}

/** Arguments after the name of a signal, update or query. */
type Rest = [value: string | undefined, flags: MessageFlags];

const CHANGES: ReadonlyArray<readonly [Change, string]> = [
  ["cancel", "ask runs to end themselves"],
  ["terminate", "end runs at once"],
  ["pause", "have runs stand still until they are resumed"],
  ["resume", "have paused runs go on"],
  ["retry", "try again now: steps that wait for another attempt, runs that are blocked"],
];

function addChanges(raftwork: Command): void {
  for (const [what, description] of CHANGES) {
    const command = withRunFlags(raftwork.command(`${what} <id...>`).description(description));
    if (what !== "resume" && what !== "retry") command.option("--reason <text>", "why");
    command
      .option("-q, --quiet", "print ids only")
      .action(async (ids: readonly string[], flags: ChangeFlags) => {
        const { change } = await import("./changes.ts");
        await change(what, ids, flags);
      });
  }
  withRunFlags(
    raftwork
      .command("fork <id...>")
      .description(
        "go on from where runs have failed, in new runs: what had ended is not done again",
      ),
  )
    .option("--from <place>", "step that runs again, such as step:charge#0, or index of an event")
    .option("--workflow-version <number>", "with this version of the workflow")
    .option("--input <json>", "with another input")
    .option("--id <id>", "under this workflow id")
    .option("--no-signals", "without the signals and updates that came behind that place")
    .option("--queued", "wait in the workflow's queue, within its limits")
    .option("-q, --quiet", "print ids only")
    .action(async (ids: readonly string[], flags: ForkFlags) => {
      const { fork } = await import("./changes.ts");
      await fork(ids, flags);
    });
  withRunFlags(
    raftwork
      .command("rerun <id...>")
      .description("start runs that have ended again, with the same id and input"),
  )
    .option("--workflow-version <number>", "with this version of the workflow")
    .option("-q, --quiet", "print ids only")
    .action(async (ids: readonly string[], flags: ChangeFlags) => {
      const { rerun } = await import("./changes.ts");
      await rerun(ids, flags);
    });
}

function addQueues(raftwork: Command): void {
  const queue = raftwork.command("queue").description("see and change queues of runs");
  withServerFlags(queue.command("describe <name>").description("show how many runs wait and go on"))
    .option("--watch", "show it anew each second")
    .action(async (name: string, flags: ServerFlags & OutputFlags) => {
      const { describeQueue } = await import("./queue.ts");
      await describeQueue(name, flags);
    });
  for (const [what, description] of [
    ["pause", "have no run of a queue begin until it is resumed"],
    ["resume", "have runs of a queue begin again"],
  ] as const) {
    withServerFlags(queue.command(`${what} <name>`).description(description)).action(
      async (name: string, flags: ServerFlags & OutputFlags) => {
        const { pauseQueue } = await import("./queue.ts");
        await pauseQueue(what, name, flags);
      },
    );
  }
  withServerFlags(
    queue.command("limit <name>").description("set limits in place of those in the code"),
  )
    .option("--concurrency <count>", "runs at a time")
    .option("--rate <rate>", "runs that begin in a time, such as 100/1m")
    .option("--key-concurrency <count>", "runs of one key at a time")
    .option("--key-rate <rate>", "runs of one key that begin in a time")
    .option("--reset", "have the limits in the code hold again")
    .action(async (name: string, flags: LimitFlags) => {
      const { limitQueue } = await import("./queue.ts");
      await limitQueue(name, flags);
    });
}

// `raftwork schedule` and its subcommands.

const SCHEDULE_CHANGES: ReadonlyArray<readonly [ScheduleChange, string]> = [
  ["pause", "have a schedule start no runs until it is resumed"],
  ["resume", "have a paused schedule go on with its next time"],
  ["delete", "end a schedule; runs under way go on"],
];

/** Adds the `schedule` commands. */
export function addScheduleCommands(raftwork: Command): void {
  const schedule = raftwork
    .command("schedule")
    .description("see and change what starts runs at certain times");
  withServerFlags(schedule.command("list").description("list schedules with their next times"))
    .option("-q, --quiet", "print ids only")
    .addOption(watchOption("show them anew each second"))
    .action(async (flags: ScheduleFlags) => {
      const { listSchedules } = await import("./schedules.ts");
      await listSchedules(flags);
    });
  withServerFlags(
    schedule.command("describe <schedule>").description("show its next times and newest runs"),
  ).action(async (id: string, flags: ScheduleFlags) => {
    const { describeSchedule } = await import("./schedules.ts");
    await describeSchedule(id, flags);
  });
  withServerFlags(schedule.command("trigger <schedule>").description("start a run now"))
    .option("-q, --quiet", "print the workflow id only")
    .action(async (id: string, flags: ScheduleFlags) => {
      const { triggerSchedule } = await import("./schedules.ts");
      await triggerSchedule(id, flags);
    });
  for (const [what, description] of SCHEDULE_CHANGES) {
    const command = withServerFlags(
      schedule.command(`${what} <schedule>`).description(description),
    ).option("-q, --quiet", "print the id only");
    if (what === "pause") command.option("--reason <text>", "why");
    command.action(async (id: string, flags: ScheduleFlags) => {
      const { changeSchedule } = await import("./schedules.ts");
      await changeSchedule(what, id, flags);
    });
  }
}

/** Adds `open`, which shows a server's page, and `context`, which manages names for servers. */
export function addServerCommands(raftwork: Command): void {
  withServerFlags(raftwork.command("open [id]").description("open the page in a browser, at a run"))
    .option("--run <number>", "that run of the id (default: the newest)")
    .option("--print", "print the address only")
    .action(async (workflowId: string | undefined, flags: OpenFlags) => {
      const { open } = await import("./open.ts");
      await open(workflowId, flags);
    });
  addContext(raftwork.command("context").description("names for servers that you ask often"));
}

function addContext(context: Command): void {
  context
    .command("list", { isDefault: true })
    .description("list them")
    .option("--json", "print JSON, one object a line")
    .action(async (flags: OutputFlags) => {
      const { listContexts } = await import("./context-commands.ts");
      await listContexts(flags);
    });
  context
    .command("add <name>")
    .description("name a server, or change what a name means")
    .option("--url <address>", "its address; several nodes of one cluster with commas between")
    .option("--token-file <file>", "file with the token for it")
    .action(async (name: string, flags: ServerFlags) => {
      const { addContext: add } = await import("./context-commands.ts");
      await add(name, flags);
    });
  context
    .command("use [name]")
    .description("have commands ask it when they name none; without a name no more")
    .action(async (name: string | undefined) => {
      const { useContext } = await import("./context-commands.ts");
      await useContext(name);
    });
  context
    .command("remove <name>")
    .description("forget it")
    .action(async (name: string) => {
      const { removeContext } = await import("./context-commands.ts");
      await removeContext(name);
    });
}

/** Adds the flags of every command that calls a server. */
function withServerFlags(command: Command): Command {
  return command
    .option(
      "--url <address>",
      "server of any node (default: RAFTWORK_URL, else the one found here)",
    )
    .option("--context <name>", "server with this name, see `raftwork context`")
    .option("--data-dir <directory>", "server of the node that has this data directory")
    .option("--token-file <file>", "file with the token (default: RAFTWORK_TOKEN)")
    .option("--json", "print JSON, one object a line");
}

/** Returns `--watch` for a command that also has `--quiet` or `--null`, with which it conflicts. */
function watchOption(description: string): Option {
  return new Option("--watch", description).conflicts(["quiet", "null"]);
}
