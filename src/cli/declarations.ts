/**
 * Declares the commands that call a node's HTTP server, and `context` and `audit`. A command's
 * implementation is imported when it runs.
 */
import { type Command, Option } from "commander";
import type { ServerFlags } from "./base/api-client.ts";
import type { OutputFlags } from "./base/output-flags.ts";
import type { AuditFlags } from "./nodes/audit.ts";
import type { MemberFlags } from "./nodes/cluster.ts";
import type { OpenFlags } from "./nodes/open.ts";
import type { CancelFlags } from "./runs/cancel.ts";
import type { Change, ChangeFlags, ForkFlags } from "./runs/changes.ts";
import type { DescribeFlags } from "./runs/describe.ts";
import type { HistoryFlags } from "./runs/history.ts";
import type { InboxFlags } from "./runs/inbox.ts";
import type { CountFlags, ListFlags } from "./runs/list.ts";
import type { MessageFlags } from "./runs/messages.ts";
import type { LimitFlags } from "./runs/queue.ts";
import type { ReplayFlags } from "./runs/replay.ts";
import type { ResultFlags, RunFlags } from "./runs/run.ts";
import type { ScheduleChange, ScheduleFlags } from "./runs/schedules.ts";
import type { StreamFlags } from "./runs/stream.ts";

/** Adds the commands for runs, workflows, queues and the cluster. */
export function addRunCommands(raftwork: Command): void {
  addLists(raftwork);
  addReads(raftwork);
  addRun(raftwork);
  addMessages(raftwork);
  addChanges(raftwork);
  addStepChanges(raftwork);
  addForks(raftwork);
  addQueues(raftwork);
  addInbox(raftwork);
  addReplay(raftwork);
}

const SEARCH = "text in the id, workflow, attributes or error, or terms such as customer=c-7";

/** Adds the flags that filter runs. */
function withRunFilters(command: Command): Command {
  const gather = (term: string, before: readonly string[] = []): string[] => [...before, term];
  return withServerFlags(command)
    .option("-s, --status <status>", "filter by status, such as running or running,failed")
    .option("-w, --workflow <name>", "filter by workflow, such as order or order@3")
    .option("-p, --prefix <text>", "filter by workflow id prefix")
    .option(
      "--attribute <term>",
      "filter by attribute: customer=c-7, city^=Ber, total>=100, total<200, !hold; repeatable",
      gather,
    )
    .option("--needs-look", "only runs that need attention")
    .option("--since <time>", "only runs started within a duration such as 2h, or since a time")
    .option(
      "--from <time>",
      "only runs that ended, or started and still run, from this time, such as 14:00 or 2h",
    )
    .option("--to <time>", "the same, before this time");
}

function addLists(raftwork: Command): void {
  withRunFilters(raftwork.command("list").description("list runs, newest first"))
    .argument("[text...]", SEARCH)
    .addOption(consistencyOption())
    .option("--cause <id>", "only the runs of a cause, see `raftwork causes`")
    .option("-n, --limit <count>", "maximum number of runs", "100")
    .addOption(new Option("-a, --all", "list all runs").conflicts("limit"))
    .option("-q, --quiet", "print ids only")
    .option("-0, --null", "print ids only, for xargs -0")
    .addOption(watchOption("refresh every second"))
    .action(async (words: readonly string[], flags: ListFlags) => {
      const { list } = await import("./runs/list.ts");
      await list({ ...flags, words });
    });
  withRunFilters(raftwork.command("count").description("count runs"))
    .argument("[text...]", SEARCH)
    .addOption(consistencyOption())
    .option("--by <what>", "group by status, workflow or attribute:name")
    .option("--watch", "refresh every second")
    .action(async (words: readonly string[], flags: CountFlags) => {
      const { count } = await import("./runs/list.ts");
      await count({ ...flags, words });
    });
  withServerFlags(
    raftwork.command("causes").description("group the runs that need attention by cause"),
  )
    .addOption(consistencyOption())
    .option("--watch", "refresh every second")
    .action(async (flags: ServerFlags & OutputFlags) => {
      const { causes } = await import("./runs/causes.ts");
      await causes(flags);
    });
  withServerFlags(raftwork.command("workflows").description("list workflows with their versions"))
    .addOption(consistencyOption())
    .option("-q, --quiet", "print names only")
    .addOption(watchOption("refresh every second"))
    .action(async (flags: ServerFlags & OutputFlags) => {
      const { workflows } = await import("./nodes/cluster.ts");
      await workflows(flags);
    });
  const cluster = raftwork.command("cluster").description("manage cluster members");
  withServerFlags(cluster.command("info").description("list the members and their status"))
    .option("-q, --quiet", "print node ids only")
    .addOption(watchOption("refresh every second"))
    .action(async (flags: ServerFlags & OutputFlags) => {
      const { clusterInfo } = await import("./nodes/cluster.ts");
      await clusterInfo(flags);
    });
  addMembers(cluster);
}

const DRAIN = [
  "--drain <length>",
  "time to wait for running steps to finish (default: 10s)",
] as const;

function addMembers(cluster: Command): void {
  withServerFlags(
    cluster
      .command("remove <node>")
      .description("remove a node permanently, whether it is up or down"),
  ).action(async (nodeId: string, flags: MemberFlags) => {
    const { removeMember } = await import("./nodes/cluster.ts");
    await removeMember(nodeId, flags);
  });
  withServerFlags(
    cluster
      .command("transfer [node]")
      .description("transfer leadership to a node (default: the most up-to-date one)"),
  )
    .option(...DRAIN)
    .action(async (to: string | undefined, flags: MemberFlags) => {
      const { transfer } = await import("./nodes/cluster.ts");
      await transfer(to, flags);
    });
  withServerFlags(
    cluster.command("leave").description("remove the node at --url from its cluster and close it"),
  )
    .option(...DRAIN)
    .action(async (flags: MemberFlags) => {
      const { leave } = await import("./nodes/cluster.ts");
      await leave(flags);
    });
  withServerFlags(
    cluster
      .command("handlers")
      .description("list the onFailure workflows that a release would start"),
  )
    .option("--drop <id>", "drop those of this workflow id")
    .option("--drop-all", "drop all of them")
    .action(async (flags: MemberFlags) => {
      const { handlers } = await import("./nodes/cluster.ts");
      await handlers(flags);
    });
  withServerFlags(
    cluster
      .command("release")
      .description("let a restored cluster run; steps since the backup may run again"),
  )
    .option("-y, --yes", "accept that, without a warning")
    .action(async (flags: MemberFlags) => {
      const { release } = await import("./nodes/cluster.ts");
      await release(flags);
    });
}

/** Adds the flags of commands that concern one run. */
function withRunFlags(command: Command): Command {
  return withServerFlags(command).option("--run <number>", "run number (default: the newest run)");
}

function addReads(raftwork: Command): void {
  withRunFlags(
    raftwork.command("describe <id>").description("show the status and timeline of a run"),
  )
    .addOption(consistencyOption())
    .option("--no-timeline", "omit the timeline")
    .option("--after <node>", "show a graph's state after an execution, such as ocr#3, or an event")
    .option("--watch", "refresh every second")
    .action(async (id: string, flags: DescribeFlags) => {
      const { describe } = await import("./runs/describe.ts");
      await describe(id, flags);
    });
  withRunFlags(raftwork.command("history <id>").description("list the events of a run"))
    .addOption(consistencyOption())
    .option("--from <index>", "start at this event")
    .option("-n, --last <count>", "number of events to show from the end")
    .option("-f, --follow", "follow new events until the run ends")
    .action(async (id: string, flags: HistoryFlags) => {
      const { history } = await import("./runs/history.ts");
      await history(id, flags);
    });
  withRunFlags(
    raftwork
      .command("stream <id> <name>")
      .description("print what the steps of a run write to a stream"),
  )
    .addOption(consistencyOption())
    .option("--from <offset>", "start at this offset")
    .option("--no-follow", "print the existing chunks and exit")
    .action(async (id: string, name: string, flags: StreamFlags) => {
      const { stream } = await import("./runs/stream.ts");
      await stream(id, name, flags);
    });
  withRunFlags(raftwork.command("result <id>").description("wait for a run and print its result"))
    .addOption(consistencyOption())
    .option("--timeout <length>", "maximum time to wait, such as 30s or 0")
    .action(async (id: string, flags: ResultFlags) => {
      const { result } = await import("./runs/run.ts");
      await result(id, flags);
    });
}

function addRun(raftwork: Command): void {
  withServerFlags(
    raftwork
      .command("run <workflow> [input]")
      .description(
        "start a run of a workflow, such as order or order@3; the input is JSON, or - for stdin",
      ),
  )
    .option("--id <id>", "workflow id; a repeated start is deduplicated")
    .option("--wait", "wait for the run and print its result")
    .option("-q, --quiet", "print the id only")
    .addOption(
      new Option("--if-running <choice>", "what to do if a run with this id is running").choices([
        "useExisting",
        "fail",
        "terminateExisting",
      ]),
    )
    .addOption(
      new Option("--if-closed <choice>", "what to do if a run with this id has ended").choices([
        "useExisting",
        "startNew",
        "startNewIfFailed",
        "fail",
      ]),
    )
    .option("--run-timeout <length>", "time limit of the run, such as 2h")
    .option("--start-delay <length>", "delay before the run starts")
    .option("--queue-key <key>", "key for the per-key limits of the workflow's queue")
    .option("--priority <number>", "priority in the queue; the highest starts first")
    .option("--attributes <json>", "search attributes, as a JSON object")
    .option("--memo <json>", "memo, as a JSON object")
    .option("--metadata <json>", "metadata, as a JSON object of strings")
    .action(async (workflow: string, input: string | undefined, flags: RunFlags) => {
      const { run } = await import("./runs/run.ts");
      await run(workflow, input, flags);
    });
}

function addMessages(raftwork: Command): void {
  const key = ["--key <key>", "idempotency key; a repeated message is deduplicated"] as const;
  withRunFlags(
    raftwork
      .command("signal <id> <name> [payload]")
      .description("send a signal with a JSON payload"),
  )
    .option(...key)
    .action(async (workflowId: string, name: string, ...[value, flags]: Rest) => {
      const { signal } = await import("./runs/messages.ts");
      await signal({ workflowId, name, value }, flags);
    });
  withRunFlags(
    raftwork
      .command("update <id> <name> [input]")
      .description("send an update and print its result"),
  )
    .option(...key)
    .action(async (workflowId: string, name: string, ...[value, flags]: Rest) => {
      const { update } = await import("./runs/messages.ts");
      await update({ workflowId, name, value }, flags);
    });
  withRunFlags(
    raftwork.command("query <id> <name> [input]").description("send a query and print its result"),
  )
    .addOption(consistencyOption())
    .action(async (workflowId: string, name: string, ...[value, flags]: Rest) => {
      const { query } = await import("./runs/messages.ts");
      await query({ workflowId, name, value }, flags);
    });
  for (const [what, last, description] of [
    ["resolve", "[value]", "resolve a waiting promise, by name or key, with a JSON value"],
    ["reject", "<message>", "reject a waiting promise, by name or key"],
  ] as const) {
    withRunFlags(
      raftwork.command(`${what} <id> <promise> ${last}`).description(description),
    ).action(async (workflowId: string, name: string, ...[value, flags]: Rest) => {
      const { settle } = await import("./runs/messages.ts");
      await settle(what, { workflowId, name, value }, flags);
    });
  }
}

/** Arguments after the name of a signal, update or query. */
type Rest = [value: string | undefined, flags: MessageFlags];

const CHANGES: ReadonlyArray<readonly [Change, string]> = [
  ["terminate", "terminate runs immediately, without cleanup"],
  ["pause", "pause runs"],
  ["resume", "resume paused runs"],
  [
    "retry",
    "immediately retry parked steps, steps between two attempts, dead letters and blocked runs",
  ],
  ["discard", "discard the dead letters of graphs"],
  ["dismiss", "mark failed runs as needing no attention, and keep them"],
  ["delete", "delete ended runs; without --run, all runs of each id"],
];

function causeOption(description: string): Option {
  const others = ["run", "from", "workflowVersion", "input", "id", "signals", "quiet"];
  return new Option("--cause <id>", `${description}; see \`raftwork causes\``).conflicts(others);
}

function addChanges(raftwork: Command): void {
  withRunFilters(raftwork.command("cancel [id...]").description("request cancellation of runs"))
    .option("--search <text>", `filter by ${SEARCH}`)
    .option("--cause <id>", "only the runs of a cause, see `raftwork causes`")
    .option("-y, --yes", "with filters, do not ask for confirmation")
    .option("--run <number>", "run number (default: the newest run)")
    .option("--reason <text>", "why")
    .option("-q, --quiet", "print ids only")
    .action(async (ids: readonly string[], flags: CancelFlags) => {
      const { cancel } = await import("./runs/cancel.ts");
      await cancel(ids, flags);
    });
  for (const [what, description] of CHANGES) {
    const takesNode = what === "retry" || what === "discard";
    const takesCause = takesNode || what === "dismiss" || what === "delete";
    const ids = takesCause ? "[id...]" : "<id...>";
    const command = withRunFlags(raftwork.command(`${what} ${ids}`).description(description));
    if (takesCause) command.addOption(causeOption(`${what} all runs of a cause`));
    if (what === "retry") {
      const step = new Option("--step <step>", "only this step, by name or key");
      const how = "only dead letters that ask: restart their children, or resume with the results";
      command.addOption(step.conflicts(["cause", "node", "children"]));
      command.addOption(new Option("--children <how>", how).choices(["restart", "resume"]));
      const repeat = "with --cause, also the parked steps that have had their effect";
      command.addOption(new Option("--repeat-effects", repeat).conflicts("children"));
    }
    if (what === "dismiss" || what === "delete")
      command.option("--include-owing", "with --cause, also the failed runs that owe something");
    if (what === "delete") {
      const children = new Option("--children", "delete their children too, at any depth");
      command.addOption(children.conflicts("cause"));
      command.option("-y, --yes", "with --cause, do not ask for confirmation");
    } else if (takesNode) {
      command.addOption(
        new Option("--node <id>", "only this dead letter, such as ocr#3").conflicts("cause"),
      );
    } else if (what !== "resume") command.option("--reason <text>", "why");
    command
      .option("-q, --quiet", "print ids only")
      .action(async (ids: readonly string[], flags: ChangeFlags) => {
        const { change } = await import("./runs/changes.ts");
        await change(what, ids, flags);
      });
  }
}

function addStepChanges(raftwork: Command): void {
  withRunFlags(
    raftwork
      .command("complete [id] [step] [value]")
      .description("complete a parked step, by name or key, with a JSON value"),
  )
    .addOption(causeOption("complete all parked steps of a cause; the only argument is the value"))
    .action(async function (this: Command) {
      const { complete } = await import("./runs/changes.ts");
      await complete(this.args, this.opts<ChangeFlags>());
    });
  withRunFlags(
    raftwork.command("fail [id] [step]").description("let a parked step fail with its last error"),
  )
    .addOption(causeOption("fail all parked steps of a cause"))
    .action(
      async (workflowId: string | undefined, step: string | undefined, flags: ChangeFlags) => {
        const { failStep } = await import("./runs/changes.ts");
        await failStep(workflowId, step, flags);
      },
    );
}

function addForks(raftwork: Command): void {
  withRunFlags(
    raftwork.command("fork [id...]").description("resume runs from their failure in new runs"),
  )
    .option("--from <place>", "first step to run again, such as step:charge#0, or an event index")
    .option("--workflow-version <number>", "use this version of the workflow")
    .option("--input <json>", "use a different input")
    .option("--id <id>", "workflow id of the new run")
    .option("--no-signals", "do not copy signals and updates received after the fork point")
    .addOption(causeOption("fork all runs of a cause, through their queues"))
    .addOption(
      new Option(
        "--children <how>",
        "restart failed children, or resume them from their failure",
      ).choices(["restart", "resume"]),
    )
    .addOption(
      new Option(
        "--after-failure <what>",
        "keep the results of steps that ran after the failure, or repeat them; --from then names the failure",
      ).choices(["keep", "repeat"]),
    )
    .option("-y, --yes", "do not ask: keep such steps and restart children, with a warning")
    .option("--queued", "wait in the workflow's queue, within its limits")
    .addOption(
      new Option("--cancelled", "only clean up, which undoes open sagas").conflicts("cause"),
    )
    .addOption(
      new Option(
        "--dry-run",
        "name the steps that would run again or be kept, and start nothing",
      ).conflicts("quiet"),
    )
    .option("-q, --quiet", "print ids only")
    .action(async (ids: readonly string[], flags: ForkFlags) => {
      const { fork } = await import("./runs/changes.ts");
      await fork(ids, flags);
    });
  withRunFlags(
    raftwork
      .command("rerun <id...>")
      .description("run all steps of ended runs again; fork repairs them"),
  )
    .option("--workflow-version <number>", "use this version of the workflow")
    .option("-q, --quiet", "print ids only")
    .action(async (ids: readonly string[], flags: ChangeFlags) => {
      const { rerun } = await import("./runs/changes.ts");
      await rerun(ids, flags);
    });
}

function addQueues(raftwork: Command): void {
  const queue = raftwork.command("queue").description("manage queues");
  withServerFlags(queue.command("list").description("list queues with their run counts and limits"))
    .addOption(consistencyOption())
    .option("--watch", "refresh every second")
    .action(async (flags: ServerFlags & OutputFlags) => {
      const { listQueues } = await import("./runs/queue.ts");
      await listQueues(flags);
    });
  withServerFlags(
    queue.command("describe <name>").description("show a queue's limits and run counts"),
  )
    .addOption(consistencyOption())
    .option("--watch", "refresh every second")
    .action(async (name: string, flags: ServerFlags & OutputFlags) => {
      const { describeQueue } = await import("./runs/queue.ts");
      await describeQueue(name, flags);
    });
  for (const [what, description] of [
    ["pause", "pause a queue; it starts no runs until it is resumed"],
    ["resume", "resume a paused queue"],
  ] as const) {
    withServerFlags(queue.command(`${what} <name>`).description(description)).action(
      async (name: string, flags: ServerFlags & OutputFlags) => {
        const { pauseQueue } = await import("./runs/queue.ts");
        await pauseQueue(what, name, flags);
      },
    );
  }
  withServerFlags(
    queue
      .command("limit <name>")
      .description("override the named limits; the value none lifts one"),
  )
    .option("--concurrency <count>", "maximum number of concurrent runs")
    .option("--rate <rate>", "maximum start rate, such as 100/1m")
    .option("--key-concurrency <count>", "maximum number of concurrent runs per key")
    .option("--key-rate <rate>", "maximum start rate per key")
    .option("--reset", "restore the limits set in the code")
    .action(async (name: string, flags: LimitFlags) => {
      const { limitQueue } = await import("./runs/queue.ts");
      await limitQueue(name, flags);
    });
}

function addInbox(raftwork: Command): void {
  const inbox = raftwork.command("inbox").description("manage undelivered rows of the inbox");
  const command = (usage: string, description: string): Command =>
    withServerFlags(inbox.command(usage).description(description)).addOption(
      new Option("-s, --status <status>", "the rows with a status").choices(["waiting", "refused"]),
    );
  command("list", "list the rows that wait or are refused, oldest first")
    .option("-n, --limit <count>", "maximum number of rows", "100")
    .addOption(new Option("-a, --all", "list all rows").conflicts("limit"))
    .action(async (flags: InboxFlags & { limit: string }) => {
      await (await import("./runs/inbox.ts")).listInbox(flags);
    });
  for (const [action, description] of [
    ["retry", "try rows that have an error again"],
    ["discard", "delete rows, so that they are never delivered"],
  ] as const) {
    command(`${action} [row...]`, description)
      .option("-a, --all", "all rows")
      .option("-y, --yes", "do not ask for confirmation")
      .action(async (ids: readonly string[], flags: InboxFlags) => {
        await (await import("./runs/inbox.ts")).repairInbox(action, ids, flags);
      });
  }
}

function addReplay(raftwork: Command): void {
  withServerFlags(
    raftwork
      .command("replay <module> [file...]")
      .description("replay runs in flight, or recorded histories, against a module's workflows"),
    "data directory of a node, running or stopped",
  )
    .addOption(consistencyOption())
    .option("--strict", "exit with 1 also if a run would go another way")
    .option("--skip-unknown", "skip workflows of which the module exports no version")
    .option("-c, --config <file>", "configuration with the keys of a stopped, encrypted directory")
    .option("--encryption-key-file <file>", "keys of a stopped, encrypted directory")
    .action(async (module: string, files: readonly string[], flags: ReplayFlags) => {
      const { replay } = await import("./runs/replay.ts");
      await replay(module, files, flags).finally(() => {
        // The module may keep the process alive, for example with a connection pool.
        setImmediate(() => process.stdout.write("", () => process.exit()));
      });
    });
}

// `raftwork schedule` and its subcommands.

const SCHEDULE_CHANGES: ReadonlyArray<readonly [ScheduleChange, string]> = [
  ["pause", "pause a schedule; it starts no runs until it is resumed"],
  ["resume", "resume a paused schedule from its next scheduled time"],
  ["delete", "delete a schedule; runs in progress continue"],
];

/** Adds the `schedule` commands. */
export function addScheduleCommands(raftwork: Command): void {
  const schedule = raftwork.command("schedule").description("manage schedules");
  withServerFlags(schedule.command("list").description("list schedules with their next times"))
    .addOption(consistencyOption())
    .option("-q, --quiet", "print ids only")
    .addOption(watchOption("refresh every second"))
    .action(async (flags: ScheduleFlags) => {
      const { listSchedules } = await import("./runs/schedules.ts");
      await listSchedules(flags);
    });
  withServerFlags(
    schedule
      .command("describe <schedule>")
      .description("show a schedule's next times and newest runs"),
  )
    .addOption(consistencyOption())
    .action(async (id: string, flags: ScheduleFlags) => {
      const { describeSchedule } = await import("./runs/schedules.ts");
      await describeSchedule(id, flags);
    });
  withServerFlags(schedule.command("trigger <schedule>").description("start a run now"))
    .option("-q, --quiet", "print the workflow id only")
    .action(async (id: string, flags: ScheduleFlags) => {
      const { triggerSchedule } = await import("./runs/schedules.ts");
      await triggerSchedule(id, flags);
    });
  for (const [what, description] of SCHEDULE_CHANGES) {
    const command = withServerFlags(
      schedule.command(`${what} <schedule>`).description(description),
    ).option("-q, --quiet", "print the id only");
    if (what === "pause") command.option("--reason <text>", "why");
    command.action(async (id: string, flags: ScheduleFlags) => {
      const { changeSchedule } = await import("./runs/schedules.ts");
      await changeSchedule(what, id, flags);
    });
  }
}

/** Adds `open`, which shows a server's page, and `context`, which manages names for servers. */
export function addServerCommands(raftwork: Command): void {
  withServerFlags(
    raftwork
      .command("open [id]")
      .description("open the dashboard in a browser, optionally at a run"),
  )
    .option("--run <number>", "run number (default: the newest run)")
    .option("--print", "print the URL only")
    .action(async (workflowId: string | undefined, flags: OpenFlags) => {
      const { open } = await import("./nodes/open.ts");
      await open(workflowId, flags);
    });
  addContext(raftwork.command("context").description("manage named servers"));
}

function addContext(context: Command): void {
  context
    .command("list", { isDefault: true })
    .description("list contexts")
    .option("--json", "print JSON, one object per line")
    .action(async (flags: OutputFlags) => {
      const { listContexts } = await import("./nodes/context-commands.ts");
      await listContexts(flags);
    });
  context
    .command("add <name>")
    .description("add or update a context")
    .option("--url <address>", "server URL, or comma-separated URLs of one cluster")
    .option("--token-file <file>", "file that contains the token")
    .action(async (name: string, flags: ServerFlags) => {
      const { addContext: add } = await import("./nodes/context-commands.ts");
      await add(name, flags);
    });
  context
    .command("use [name]")
    .description("set the default context; without a name, clear it")
    .action(async (name: string | undefined) => {
      const { useContext } = await import("./nodes/context-commands.ts");
      await useContext(name);
    });
  context
    .command("remove <name>")
    .description("remove a context")
    .action(async (name: string) => {
      const { removeContext } = await import("./nodes/context-commands.ts");
      await removeContext(name);
    });
}

/**
 * Declares `backup` with the flags for a server. The caller adds those of the configuration, and
 * the action.
 */
export function addBackupCommand(raftwork: Command): Command {
  const offline = new Option(
    "--offline",
    "read a stopped node's directory or the database, up to the last log entry that applies",
  );
  return withServerFlags(
    raftwork.command("backup <file>").description("write the cluster's state to a new file"),
    "use the server of the node with this data directory; with --offline, read the directory",
  )
    .addOption(consistencyOption())
    .addOption(offline.conflicts(["url", "context", "tokenFile", "consistency"]));
}

/** Adds `audit verify`, which reads logs and calls no server. */
export function addAuditCommands(raftwork: Command): void {
  raftwork
    .command("audit")
    .description("check audit logs")
    .command("verify [file...]")
    .description("verify the audit lines in JSON logs, oldest file first (default: stdin)")
    .requiredOption("--key-file <file>", "file that contains the audit key")
    .option("--partial", "allow the oldest lines of each node to be missing, as after rotation")
    .action(async (files: readonly string[], flags: AuditFlags) => {
      const { verifyAudit } = await import("./nodes/audit.ts");
      await verifyAudit(files, flags);
    });
}

/** Adds `postgres sql`, for programs that may not create tables. */
export function addPostgresCommands(raftwork: Command): void {
  const postgres = raftwork.command("postgres").description("prepare a PostgreSQL database");
  postgres
    .command("sql")
    .description("print the statements that create Raftwork's tables")
    .option("--schema <name>", "schema of the tables", "raftwork")
    .option("--grant <role>", "also grant this database user the privileges that Raftwork needs")
    .action(async (flags: { schema: string; grant?: string }) => {
      const { checkSchema } = await import("../postgres/database/schema.ts");
      const { migrationSql } = await import("../postgres/migration.ts");
      process.stdout.write(migrationSql(checkSchema("--schema", flags.schema), flags.grant));
    });
}

/** Adds the flags of every command that calls a server. */
function withServerFlags(
  command: Command,
  dataDir = "use the server of the node with this data directory",
): Command {
  return command
    .option(
      "--url <address>",
      "server URL of any node (default: RAFTWORK_URL, otherwise the local node)",
    )
    .option("--context <name>", "use a named server, see `raftwork context`")
    .option("--data-dir <directory>", dataDir)
    .option("--token-file <file>", "file that contains the token (default: RAFTWORK_TOKEN)")
    .option("--json", "print JSON, one object per line");
}

/** Returns `--watch` for a command that also has `--quiet` or `--null`, with which it conflicts. */
function watchOption(description: string): Option {
  return new Option("--watch", description).conflicts(["quiet", "null"]);
}

/** Returns `--consistency` for a command that only reads. */
function consistencyOption(): Option {
  return new Option("--consistency <level>", "local needs no quorum, but may be stale")
    .choices(["linearizable", "local"])
    .default("linearizable");
}
