/** Runs one benchmark. `npm run bench -- --help` lists them. */

import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { measureBacklog } from "./backlogs/backlog.ts";
import { measureBadDeployment } from "./backlogs/bad-deployment.ts";
import { measureBurst } from "./backlogs/burst.ts";
import { measureQueued } from "./backlogs/queued.ts";
import { measureScheduleDays, measureSchedules } from "./backlogs/schedules.ts";
import { measureSignals } from "./backlogs/signals.ts";
import { runSleepers } from "./backlogs/sleepers.ts";
import { measureStarts } from "./backlogs/starts.ts";
import { measureStepKeys } from "./backlogs/step-keys.ts";
import { measureCounts } from "./counts/counts.ts";
import { measureDashboard } from "./dashboard/dashboard.ts";
import { measureDeleting } from "./dashboard/deleting.ts";
import { measureGraphPage } from "./dashboard/graph-page.ts";
import { measureListing } from "./dashboard/listing.ts";
import { measurePage } from "./dashboard/page.ts";
import { DISTURBANCES } from "./disturbance.ts";
import { compare, type Figure, print, readFigures } from "./figures.ts";
import { withNode } from "./node.ts";
import { measureCluster } from "./speed/cluster.ts";
import { measureDeployments } from "./speed/deployments.ts";
import { measureFailover } from "./speed/failover.ts";
import { runHistory } from "./speed/history.ts";
import { measureLeaders } from "./speed/leaders.ts";
import { measureLoading } from "./speed/loading.ts";
import { measureOpening } from "./speed/opening.ts";
import { workloads } from "./speed/workflows.ts";
import { measureBackup } from "./stores/backup.ts";
import { measureDisk } from "./stores/disk.ts";
import { measureEndedRuns } from "./stores/ended-runs.ts";
import { measureInbox } from "./stores/inbox.ts";
import { measureMemory } from "./stores/memory.ts";
import { measureOldStore } from "./stores/old-store.ts";
import { measureTakenIds } from "./stores/taken-ids.ts";
import { measureGrowingVariable } from "./values/growing-variable.ts";
import { measureLargeBurst } from "./values/large-burst.ts";
import { measureLargeValues, measureRecords } from "./values/large-values.ts";

const USAGE = `Usage: npm run bench -- BENCHMARK [options]

Benchmarks (default: --workload W1 --nodes 1):
  --workload NAME [--nodes 3]                 one node, or three processes on this machine:
      W1  sequential steps, and the floor     W6  parallel steps that wait or compute
      W2  64 runs at once                     W8  500 runs at once whose steps wait, by placement
      W3  lateness of sleeps                  F1  the first runs of new nodes
      W4  100 parallel steps                  G1, G2  graphs: many at once, one that fans out
  --workload W5 --nodes 3 [--kills 50]        failover
  --workload W7 --nodes 3 [--disturbed-by none|busy|stops|quota]
  --history 10000                             a run with that many steps
  --growing 1000                              a variable that grows by 2 KB for that many turns
  --sleepers 100000                           that many sleeping runs
  --bad-deployment 100000                     the check of that many sleeping runs, and their heap when blocked
  --runs 100000                               listing that many runs
  --old-store 30000 [--keep FOLDER]           reads and writes of a node with that many realistic runs;
      [--parts reads,writes]                  FOLDER retains the store for the next call. Other parts: join,
      [--postgres URL]                        expiry, backup, and with a URL postgres-start and postgres-day
  --ended-runs 100000 --postgres URL          starts, memory and speed of a node without a disk, with the archive
      [--parts start]                         and as release 0.5.0; or only a start with the archive
  --taken-ids 1000000 [--postgres URL]        disk, memory and starts with that many ids whose runs are deleted
  --inbox 100000 --postgres URL               from a commit to the first step, also beside that many waiting rows or behind a bulk
  --deployments 5 [--postgres URL]            the longest pause in each of that many days of deployments
  --deleting 10000                            deleting that many runs
  --disk 5000                                 bytes on disk for one of that many ended runs
  --memory 20                                 memory of three busy nodes in each of that many minutes
  --queued 100000                             that many runs in a queue
  --signals 20000                             heap of an entity after that many signals
  --backlog 500000 [--nodes 3]                that many runs that wait for ten step slots
  --step-keys 100000                          steps of that many customers in one queue
  --burst 500000                              that many sleeping runs that fall due together
  --starts 100000                             that many starts in bulk, on a node and from a client
  --schedules 1000                            creating and listing that many schedules
  --schedule-days 5000                        five days of that many schedules, on virtual time
  --large-values 8                            steps that return that many MB, on three nodes
  --large-burst 8 [--postgres URL]            100 values of that many MiB at once, on three nodes
      [--of results|inputs|signals|catch-up]
  --opening 10000                             opening a node with that many runs
  --loading 21                                loading raftwork and raftwork/client, that many times
  --page 50                                   opening a run of that many MiB in the dashboard
  --graph-page 10000                          opening a graph with that many executions, in Chromium
  --dashboard 100000                          all requests of the dashboard to a node with that many runs
  --backup 1000                               backing up and restoring that many MB
  --records [--nodes 3]                       steps that return 20 and 200 KB of API records
  --counts [--nodes 3]                        bytes allocated and functions called, a step and a run
  --growth [--shapes steps,graph-rows]        time for each item of the guide's shapes, at a usual size and at
      [--size 500]                            ten times that, cached and evicted; --shapes takes starts of names
  --compare A.json B.json [--growth-max 10]   ratios of two outputs of --json; fails above that percentage

Options:
  --seconds 3                  duration of a workload
  --raft-host inline|thread    default: the package's, inline on one node and thread on three
  --busy-poll on|off           default: the package's
  --encrypted                  with --backup or a workload: encrypt the data directories
  --secret                     with --nodes: encrypt the traffic between nodes with cluster.secret
  --beside FOLDER              with --nodes 3 or --records: also measure the built clone in FOLDER
  --turns 1                    number of repetitions
  --json                       print one JSON line for each figure, and nothing else
  -h, --help                   print this text

NODE_ENV is "production" unless it is set. docs/performance.md has the results.
`;

process.env["NODE_ENV"] ??= "production";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    workload: { type: "string" },
    history: { type: "string" },
    growing: { type: "string" },
    sleepers: { type: "string" },
    "bad-deployment": { type: "string" },
    runs: { type: "string" },
    "old-store": { type: "string" },
    "ended-runs": { type: "string" },
    "taken-ids": { type: "string" },
    keep: { type: "string" },
    postgres: { type: "string" },
    inbox: { type: "string" },
    parts: { type: "string", default: "reads,writes" },
    queued: { type: "string" },
    signals: { type: "string" },
    deployments: { type: "string" },
    deleting: { type: "string" },
    disk: { type: "string" },
    memory: { type: "string" },
    backlog: { type: "string" },
    "step-keys": { type: "string" },
    burst: { type: "string" },
    starts: { type: "string" },
    schedules: { type: "string" },
    "schedule-days": { type: "string" },
    "large-values": { type: "string" },
    "large-burst": { type: "string" },
    of: { type: "string", default: "results" },
    opening: { type: "string" },
    loading: { type: "string" },
    page: { type: "string" },
    "graph-page": { type: "string" },
    dashboard: { type: "string" },
    backup: { type: "string" },
    records: { type: "boolean" },
    counts: { type: "boolean" },
    growth: { type: "boolean" },
    shapes: { type: "string", default: "" },
    size: { type: "string" },
    compare: { type: "string" },
    "growth-max": { type: "string" },
    nodes: { type: "string", default: "1" },
    seconds: { type: "string", default: "3" },
    kills: { type: "string", default: "50" },
    "raft-host": { type: "string" },
    "busy-poll": { type: "string" },
    "disturbed-by": { type: "string", default: "stops" },
    encrypted: { type: "boolean", default: false },
    secret: { type: "boolean", default: false },
    beside: { type: "string" },
    turns: { type: "string", default: "1" },
    json: { type: "boolean", default: false },
    help: { type: "boolean", short: "h", default: false },
  },
});

if (values.help) {
  process.stdout.write(USAGE);
  process.exit(0);
}

if (positionals.length !== (values.compare === undefined ? 0 : 1)) {
  throw new Error(
    `Expected two files after --compare and none elsewhere, got "${positionals.join(" ")}"`,
  );
}
if (values.compare !== undefined) {
  const limit = values["growth-max"];
  const growthMax = limit === undefined ? Infinity : count("growth-max", limit, 0);
  const isWithin = compare(
    readFigures(values.compare),
    readFigures(positionals[0] ?? ""),
    growthMax,
  );
  process.exit(isWithin ? 0 : 1);
}

// The environment passes these options to all nodes, here and in child processes.
if (values["raft-host"] !== undefined) {
  process.env["RAFTWORK_RAFT_HOST"] = oneOf("raft-host", ["inline", "thread"]);
}
if (values["busy-poll"] !== undefined) {
  process.env["RAFTWORK_BUSY_POLL"] = oneOf("busy-poll", ["on", "off"]);
}
process.env["BENCH_ENCRYPTED"] = values.encrypted ? "1" : "";
process.env["BENCH_SECRET"] = values.secret ? "1" : "";

function oneOf(name: "raft-host" | "busy-poll" | "nodes", choices: readonly string[]): string {
  const value = values[name] ?? "";
  if (choices.includes(value)) return value;
  throw new Error(`Expected --${name} to be ${choices.join(" or ")}, got ${value}`);
}

function count(name: string, text: string, min: number): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= min) return value;
  throw new Error(`Expected --${name} to be a whole number of at least ${min}, got ${text}`);
}

/**
 * Runs a benchmark. With three nodes or `--records`, `tree` selects the folder of another clone to
 * measure.
 */
type Benchmark = (tree?: string) => Promise<Figure[]>;

/** Benchmarks that are selected by their own option, whose value is their size. */
const SIZED = [
  { option: "history", min: 10, measure: (steps: number) => runHistory({ steps }) },
  { option: "growing", min: 1, measure: measureGrowingVariable },
  { option: "sleepers", min: 1, measure: (sleepers: number) => runSleepers({ sleepers }) },
  { option: "bad-deployment", min: 1, measure: measureBadDeployment },
  { option: "runs", min: 1000, measure: measureListing },
  {
    option: "old-store",
    min: 100,
    measure: (runs: number) =>
      measureOldStore(runs, {
        keep: values.keep,
        postgres: values.postgres,
        parts: values.parts.split(","),
      }),
  },
  {
    option: "deployments",
    min: 1,
    measure: (days: number) => measureDeployments(days, values.postgres),
  },
  { option: "ended-runs", min: 100, measure: (runs: number) => measureEndedRuns(runs, values) },
  { option: "taken-ids", min: 1, measure: (ids: number) => measureTakenIds(ids, values.postgres) },
  { option: "inbox", min: 1, measure: (rows: number) => measureInbox(rows, values.postgres) },
  { option: "deleting", min: 1, measure: measureDeleting },
  { option: "disk", min: 1, measure: measureDisk },
  { option: "memory", min: 1, measure: measureMemory },
  { option: "queued", min: 2, measure: measureQueued },
  { option: "signals", min: 1, measure: measureSignals },
  {
    option: "backlog",
    min: 10_000,
    measure: (runs: number) => measureBacklog(runs, Number(oneOf("nodes", ["1", "3"]))),
  },
  { option: "step-keys", min: 1, measure: measureStepKeys },
  { option: "burst", min: 100, measure: measureBurst },
  { option: "starts", min: 1000, measure: measureStarts },
  { option: "schedules", min: 1, measure: measureSchedules },
  { option: "schedule-days", min: 1, measure: measureScheduleDays },
  { option: "large-values", min: 1, measure: measureLargeValues },
  { option: "large-burst", min: 1, measure: (size: number) => measureLargeBurst(size, values) },
  { option: "opening", min: 1, measure: measureOpening },
  { option: "loading", min: 1, measure: measureLoading },
  { option: "page", min: 1, measure: measurePage },
  { option: "graph-page", min: 100, measure: measureGraphPage },
  { option: "dashboard", min: 100, measure: measureDashboard },
  { option: "backup", min: 1, measure: measureBackup },
] as const;

function chosen(): Benchmark {
  const { workload } = values;
  const options = [
    ...(["workload", "counts", "records", "growth"] as const),
    ...SIZED.map(({ option }) => option),
  ];
  const found = options.filter((option) => values[option] !== undefined);
  if (found.length > 1) {
    throw new Error(`Expected one of --${options.join(", --")}, got --${found.join(" and --")}`);
  }
  if (values.counts === true) {
    const nodes = oneOf("nodes", ["1", "3"]);
    return () => measureCounts(Number(nodes));
  }
  if (values.records === true) {
    const nodes = oneOf("nodes", ["1", "3"]);
    return (tree) => measureRecords(Number(nodes), tree);
  }
  if (values.growth === true) {
    const size = values.size === undefined ? undefined : count("size", values.size, 2);
    // Loaded on use, so that other benchmarks do not have the AI SDK in their heap.
    return async () =>
      (await import("./values/growth.ts")).measureGrowth(values.shapes.split(","), size);
  }
  for (const { option, min, measure } of SIZED) {
    const text = values[option];
    if (text === undefined) continue;
    const size = count(option, text, min);
    return () => measure(size);
  }
  const name = `${workload ?? "W1"} --nodes ${values.nodes}`;
  const run = benchmarks[name];
  if (run !== undefined) return run;
  const known = Object.keys(benchmarks).toSorted().join(", ");
  throw new Error(`Expected --workload to be one of ${known}, got ${name}`);
}

const seconds = Number(values.seconds);
if (!(seconds > 0 && seconds <= 600)) {
  throw new Error(`Expected --seconds to be above 0 and at most 600, got ${values.seconds}`);
}
const kills = count("kills", values.kills, 1);
const disturbance = values["disturbed-by"];
if (!Object.hasOwn(DISTURBANCES, disturbance)) {
  const known = Object.keys(DISTURBANCES).join(", ");
  throw new Error(`Expected --disturbed-by to be one of ${known}, got ${disturbance}`);
}
const { beside } = values;
if (beside !== undefined && values.nodes !== "3" && values.records !== true) {
  throw new Error(`Expected --nodes 3 or --records with --beside, got ${values.nodes}`);
}
const turns = count("turns", values.turns, 1);
const benchmarks: Record<string, Benchmark> = {
  "W5 --nodes 3": (tree) => measureFailover({ kills, tree }),
  "W7 --nodes 3": (tree) => measureLeaders({ disturbance, seconds, tree }),
};

for (const [name, measure] of Object.entries(workloads)) {
  benchmarks[`${name} --nodes 1`] = () => withNode((node) => measure(node, { seconds }));
  benchmarks[`${name} --nodes 3`] = (tree) => measureCluster(name, { seconds, tree });
}
const run = chosen();
for (let turn = 0; turn < turns; turn += 1) {
  if (beside !== undefined) {
    for (const figure of await run(resolve(beside))) {
      print({ ...figure, workload: `${figure.workload} beside` }, values.json);
    }
  }
  for (const figure of await run()) print(figure, values.json);
}
