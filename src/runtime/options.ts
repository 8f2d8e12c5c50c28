/** Options of a runtime: what users give, and what it means after it has been checked. */
import { getHeapStatistics } from "node:v8";
import type { AnyWorkflow } from "../api/definition.ts";
import { describeValue, oneOf, optionsObject } from "../api/options.ts";
import { checkCallTimeout } from "../api/start-request.ts";
import { checkDiscovery, type OpenDiscovery } from "../cluster/discovery/options.ts";
import { InvalidArgumentError } from "../errors/index.ts";
import { COMMAND_EXTRA_BYTES, HISTORY_LIMITS, RETENTION, type Retention } from "../model/limits.ts";
import { assertWellFormed } from "../model/names.ts";
import { checkLimits, type ReplicaLimits } from "../replica/options.ts";
import { type Duration, parseDuration } from "../util/duration.ts";
import type { Logger } from "../util/logger.ts";
import { checkLabels } from "../workflow/execution/step-options.ts";
import {
  type CheckedCluster,
  checkCluster,
  type NodeClusterOptions,
  type NodeListenOptions,
} from "./host/cluster-options.ts";
import { checkHostChoice, type HostChoice } from "./host/host-choice.ts";
import {
  defaultLogger,
  guardedLogger,
  isTerminal,
  type LogFormat,
  type LogLevel,
} from "./host/logging.ts";
import {
  choosePath,
  type Environment,
  expandText,
  hasData,
  literalNodeId,
  unquoted,
} from "./host/written-options.ts";
import type { ExecutionOptions } from "./node-core.ts";

/** How long ended runs are kept: until the first of these bounds. */
export interface RetentionOptions {
  /** After the end of a run whose workflow has no `retention` of its own. @defaultValue 7 d */
  age?: Duration | undefined;
  /** Ended runs of all workflows; when there are more, the oldest go first. @defaultValue 100,000 */
  runs?: number | undefined;
}

/** How a runtime is opened. */
export interface RuntimeOptions {
  /** Names this node; the data directory belongs to it. @defaultValue "node-1" */
  nodeId?: string | undefined;
  /** Where everything is stored; created if it is missing. A leading `~` is the home directory. @defaultValue the environment variable RAFTWORK_DATA_DIR */
  dataDir?: string | undefined;
  /** What this node can run. More can be registered later. */
  workflows?: readonly AnyWorkflow[] | undefined;
  /** Receives the log lines of the node: an object with the methods of pino. @defaultValue lines to stderr, see `logFormat` */
  logger?: Logger | undefined;
  /**
   * The least important lines that the default logger writes; refused beside `logger`. Who has changed what over HTTP is written at every
   * level but "silent".
   *
   * @defaultValue from "warn" on; what workflows and steps log from "info" on, unless NODE_ENV is "production"
   */
  logLevel?: LogLevel | undefined;
  /**
   * How the default logger writes: readable lines, or one JSON object per line. Refused beside `logger`.
   *
   * @defaultValue the environment variable RAFTWORK_LOG_FORMAT; without it "text" if stderr is a terminal and NODE_ENV is not "production", otherwise "json"
   */
  logFormat?: "text" | "json" | undefined;
  /**
   * When a run's function is called again and fed its history: `onEviction`, when it had left memory; `always`, after every event,
   * which finds code that is not deterministic, in tests.
   *
   * @defaultValue "onEviction"
   */
  replay?: "onEviction" | "always" | undefined;
  /**
   * What to do when a workflow's function awaits something that is no call of its context: block the run on this node, or warn.
   *
   * @defaultValue "error", and "warn" when NODE_ENV is "production"
   */
  nonDurableAwait?: "error" | "warn" | undefined;
  /**
   * Whether values of variables and results that come out otherwise than before are told (`determinismMismatch`); `sampled` looks at
   * one run in 16. With `always` errors about a run's code also name the line of its last context call.
   *
   * @defaultValue "always", and "sampled" when NODE_ENV is "production"
   */
  verifyDeterminism?: "always" | "sampled" | "off" | undefined;
  /**
   * A workflow's function that computes for longer without awaiting is taken for an endless loop: it is told on stderr, and its run is
   * blocked from the next start on, until somebody calls `run.retry()`. 10 ms at least.
   *
   * @defaultValue 10 s
   */
  turnTimeout?: Duration | undefined;
  /**
   * What to do then: only tell it, or end the process too, by SIGKILL (exit code 137). Where the package is bundled and `raftHost` is "inline", its
   * file turn-watch-worker.mjs has to lie beside the bundle: without it endless loops are not noticed, which a warning says.
   *
   * @defaultValue "report"
   */
  onStuckTurn?: "report" | "exit" | undefined;
  /** A run that only waits leaves memory after this time. Its next event brings it back. @defaultValue 1 min */
  idleEviction?: Duration | undefined;
  /** Above so many runs in memory those that only wait leave it at once. @defaultValue 10,000 */
  maxResidentRuns?: number | undefined;
  /**
   * The same of the bytes of their histories, which is about what functions hold. Large runs leave first; one that comes back is fed its
   * history again.
   *
   * @defaultValue a quarter of what the heap may take (`node --max-old-space-size`)
   */
  maxResidentBytes?: number | undefined;
  /** Steps that this node carries out at a time; others wait, or run elsewhere. @defaultValue no bound */
  stepConcurrency?: number | undefined;
  /** What this node can do, for steps that ask for it with `runOn: { label }`. Each node also has the label `node:` with its id. @defaultValue none */
  labels?: readonly string[] | undefined;
  /** How long ended runs are kept. Until then their workflow ids are taken, and after it they are free. */
  retention?: RetentionOptions | undefined;
  /** Most bytes that one value may take when it is written, 1 KiB to 64 MiB. @defaultValue 1 MiB */
  payloadBytesMax?: number | undefined;
  /** Most events of one run's history; 0 for no limit. A run that needs more fails. @defaultValue 50,000 */
  historyEventsMax?: number | undefined;
  /** Most bytes of one run's history; 0 for no limit. @defaultValue 50 MiB */
  historyBytesMax?: number | undefined;
  /** Most bytes of calls and results on their way to the log; further calls are refused (`ERR_OVERLOADED`). @defaultValue 64 MiB */
  inFlightBytesMax?: number | undefined;
  /** How long a call may wait for a leader and a commit, at most 5 min. @defaultValue 10 s */
  callTimeout?: Duration | undefined;
  /** How long to wait for a data directory that another process still has. @defaultValue 5 s */
  lockTimeout?: Duration | undefined;
  /**
   * Signals of the process that close the runtime. Once it is closed the process ends, a second later at most, unless your program handles
   * the signal too: then ending the process is for that handler. A second signal ends it at once.
   *
   * @defaultValue none
   */
  closeOn?: ReadonlyArray<"SIGTERM" | "SIGINT"> | undefined;
  /**
   * Where log, storage and network run: in a thread of their own, so that a function which keeps the main thread busy costs no election; or
   * `inline`, in the main thread, which makes more steps a second and needs no file of the thread beside a bundle.
   *
   * @defaultValue the environment variable RAFTWORK_RAFT_HOST, and "thread" without it
   */
  raftHost?: "thread" | "inline" | undefined;
  /**
   * A node whose main thread a function keeps busy for longer does not lead: another node does. At least 500 ms; refused beside
   * `raftHost: "inline"`, where nobody could notice.
   *
   * @defaultValue 15 s
   */
  watchdog?: Duration | undefined;
  /**
   * Whether a node stays awake while its disk writes: a step takes about a third less time, and processor time is used meanwhile. Only on
   * Linux, on two processors at least, with a disk that takes less than 1 ms, and while nobody else needs the processor. Switch it off where
   * you scale by processor use.
   *
   * @defaultValue the environment variable RAFTWORK_BUSY_POLL ("on" or "off"), and true without it
   */
  busyPoll?: boolean | undefined;
  /** Where other nodes reach this one. @defaultValue nowhere: the node is alone */
  listen?: NodeListenOptions | undefined;
  /** The cluster that this node is part of; needs `listen` and `nodeId`. @defaultValue one of its own */
  cluster?: NodeClusterOptions | undefined;
}

/** {@link RuntimeOptions} checked and with all defaults. */
export interface CheckedOptions extends HostChoice {
  readonly nodeId: string;
  readonly dataDir: string;
  readonly workflows: readonly AnyWorkflow[];
  readonly logger: Logger;
  /** Takes what workflows and steps write. */
  readonly userLogger: Logger;
  /** Takes the lines that say who has changed what from outside. */
  readonly auditLogger: Logger;
  readonly execution: ExecutionOptions;
  readonly retention: Retention;
  readonly limits: ReplicaLimits;
  readonly turnTimeoutMs: number;
  readonly onStuckTurn: "report" | "exit";
  /** Nothing is told, not even on stderr. */
  readonly isSilent: boolean;
  readonly callTimeoutMs: number;
  readonly lockTimeoutMs: number;
  readonly closeOn: ReadonlyArray<"SIGTERM" | "SIGINT">;
  /** Least important level of lines that are written; null when the user's logger decides. */
  readonly logLevel: LogLevel | null;
  readonly logFormat: LogFormat;
  /** Problems of the options that do not prevent the start. */
  readonly warnings: readonly string[];
  /** Null: the node is alone. */
  readonly cluster: CheckedCluster | null;
  /** Sources of nodes that may be there. */
  readonly discovery: readonly OpenDiscovery[];
}

const KEYS = {
  known: [
    "nodeId",
    "dataDir",
    "workflows",
    "logger",
    "logLevel",
    "logFormat",
    "replay",
    "nonDurableAwait",
    "verifyDeterminism",
    "turnTimeout",
    "onStuckTurn",
    "idleEviction",
    "maxResidentRuns",
    "maxResidentBytes",
    "stepConcurrency",
    "labels",
    "retention",
    "payloadBytesMax",
    "historyEventsMax",
    "historyBytesMax",
    "inFlightBytesMax",
    "callTimeout",
    "lockTimeout",
    "closeOn",
    "raftHost",
    "watchdog",
    "busyPoll",
    "listen",
    "cluster",
  ],
};
/** Bytes of a frame between nodes, unless a payload may be larger. */
const FRAME_BYTES_MAX = 4 * 1024 * 1024;
const TURN_TIMEOUT_MIN_MS = 10;
const LOG_METHODS = ["debug", "info", "warn", "error", "child"] as const;

/**
 * Checks options and fills in the defaults.
 *
 * @throws {InvalidArgumentError} naming the option, what is accepted and what was given.
 */
export function checkOptions(
  options: RuntimeOptions | undefined,
  environment: Readonly<Record<string, string | undefined>>,
): CheckedOptions {
  const written = optionsObject("WorkflowRuntime.open", options, KEYS);
  if (written.nodeId !== undefined) assertWellFormed(written.nodeId, "nodeId");
  const warnings: string[] = [];
  const dataDir = checkDataDir(written.dataDir, environment, warnings);
  const given = withStoredNodeId(written, dataDir, environment, warnings);
  const logFormat = checkLogFormat(given, environment);
  return {
    nodeId: given.nodeId ?? "node-1",
    dataDir,
    warnings,
    logFormat,
    workflows: checkArray("workflows", given.workflows),
    ...checkLoggers(given, logFormat, environment["NODE_ENV"] === "production"),
    execution: checkExecution(given, environment["NODE_ENV"] === "production"),
    retention: checkRetention(given.retention),
    limits: checkSizes(given),
    turnTimeoutMs: checkTurnTimeout(given.turnTimeout ?? "10s"),
    onStuckTurn: oneOf("onStuckTurn", given.onStuckTurn, ["report", "exit"]),
    isSilent: given.logLevel === "silent",
    callTimeoutMs: checkCallTimeout(
      parseDuration(given.callTimeout ?? "10s", "callTimeout"),
      "WorkflowRuntime.open",
    ),
    lockTimeoutMs: parseDuration(given.lockTimeout ?? "5s", "lockTimeout"),
    closeOn: checkSignals(given.closeOn),
    ...checkHostChoice(given, environment),
    logLevel: given.logger === undefined ? (given.logLevel ?? "warn") : null,
    cluster: checkCluster(given),
    discovery: checkDiscovery(given.cluster?.discovery, {
      clusterName: given.cluster?.name,
      environment,
    }),
  };
}

/**
 * How runs are executed.
 *
 * @throws {InvalidArgumentError} naming the option, what is accepted and what was given.
 */
export function checkExecution(given: RuntimeOptions, isProduction: boolean): ExecutionOptions {
  const { historyEventsMax, historyBytesMax } = HISTORY_LIMITS;
  return {
    nonDurableAwait: oneOf(
      "nonDurableAwait",
      given.nonDurableAwait,
      isProduction ? ["warn", "error"] : ["error", "warn"],
    ),
    verifyDeterminism: oneOf(
      "verifyDeterminism",
      given.verifyDeterminism,
      isProduction ? ["sampled", "always", "off"] : ["always", "sampled", "off"],
    ),
    replay: oneOf("replay", given.replay, ["onEviction", "always"]),
    idleEvictionMs: parseDuration(given.idleEviction ?? "1m", "idleEviction"),
    maxResidentRuns: checkCount("maxResidentRuns", given.maxResidentRuns ?? 10_000, 1),
    maxResidentBytes: checkCount("maxResidentBytes", given.maxResidentBytes ?? heapPart(), 1),
    stepConcurrency:
      given.stepConcurrency === undefined
        ? Infinity
        : checkCount("stepConcurrency", given.stepConcurrency, 1),
    labels: checkLabels(given.labels),
    historyLimits: {
      historyEventsMax: checkCount("historyEventsMax", given.historyEventsMax ?? historyEventsMax),
      historyBytesMax: checkCount("historyBytesMax", given.historyBytesMax ?? historyBytesMax),
    },
  };
}

/** What is held can take several times the bytes of its history, and the program needs memory, too. */
function heapPart(): number {
  return Math.floor(getHeapStatistics().heap_size_limit / 4);
}

/** Frames are as large as the largest entry needs. */
function checkSizes({ payloadBytesMax, inFlightBytesMax }: RuntimeOptions): ReplicaLimits {
  if (inFlightBytesMax !== undefined) checkCount("inFlightBytesMax", inFlightBytesMax);
  if (payloadBytesMax === undefined) return withinRanges({ inFlightBytesMax });
  const largest = checkCount("payloadBytesMax", payloadBytesMax) + 2 * COMMAND_EXTRA_BYTES;
  const frameBytesMax = Math.max(FRAME_BYTES_MAX, largest);
  return withinRanges({ payloadBytesMax, inFlightBytesMax, frameBytesMax });
}

/** The replica checks them again; here it is before there is a directory. */
function withinRanges(limits: ReplicaLimits): ReplicaLimits {
  checkLimits(limits);
  return limits;
}

function checkTurnTimeout(given: Duration): number {
  const turnTimeoutMs = parseDuration(given, "turnTimeout");
  if (turnTimeoutMs >= TURN_TIMEOUT_MIN_MS) return turnTimeoutMs;
  throw new InvalidArgumentError({
    field: "turnTimeout",
    expected: `at least ${TURN_TIMEOUT_MIN_MS} ms`,
    found: `${turnTimeoutMs} ms`,
  });
}

function checkRetention(given: RuntimeOptions["retention"]): Retention {
  const { age, runs } = optionsObject("retention", given, { known: ["age", "runs"] });
  return {
    ageMs: age === undefined ? RETENTION.ageMs : parseDuration(age, "retention.age"),
    endedRunsMax: checkCount("retention.runs", runs ?? RETENTION.endedRunsMax),
  };
}

function checkCount(field: string, value: number, min: number = 0): number {
  if (Number.isSafeInteger(value) && value >= min) return value;
  throw new InvalidArgumentError({
    field,
    expected: `a whole number from ${min} on`,
    found: describeValue(value),
  });
}

function checkDataDir(
  given: string | undefined,
  environment: Environment,
  warnings: string[],
): string {
  const variable = "RAFTWORK_DATA_DIR";
  const dataDir = given ?? environment[variable];
  if (typeof dataDir !== "string" || dataDir === "" || dataDir.includes("\u0000")) {
    throw new InvalidArgumentError({
      field: "dataDir",
      expected: `a directory, here or in the environment variable ${variable}`,
      found: describeValue(dataDir),
    });
  }
  const field = dataDir === given ? "dataDir" : variable;
  const expand = (): string =>
    dataDir === given ? dataDir : expandText(unquoted(dataDir, field), { field, environment });
  return choosePath(dataDir, expand, { field, isInUse: hasData, warnings });
}

/** If the directory belongs to a node that is literally called `${HOSTNAME}`, puts that id in place of its expansion. */
function withStoredNodeId(
  given: RuntimeOptions,
  dataDir: string,
  environment: Environment,
  warnings: string[],
): RuntimeOptions {
  const nodeId =
    given.nodeId === undefined ? null : literalNodeId(dataDir, given.nodeId, environment);
  if (nodeId === null) return given;
  warnings.push(
    `nodeId: the node keeps the literal id ${nodeId}, which its data directory has, instead of ${given.nodeId}`,
  );
  const { cluster } = given;
  if (!Array.isArray(cluster?.initialNodes)) return { ...given, nodeId };
  const initialNodes = cluster.initialNodes.map((node: { nodeId: string }) =>
    node?.nodeId === given.nodeId ? { ...node, nodeId } : node,
  );
  return { ...given, nodeId, cluster: { ...cluster, initialNodes } };
}

function checkArray<T>(field: string, value: readonly T[] | undefined): readonly T[] {
  if (value === undefined) return [];
  // A copy has undefined where the array has holes, which forEach would pass over.
  if (Array.isArray(value)) return Array.from(value as readonly T[]);
  throw new InvalidArgumentError({ field, expected: "an array", found: describeValue(value) });
}

/**
 * What a program says itself is shown from `info` on while it is being written, and nobody has said otherwise. Who has changed what is
 * written at every level: a log without it would say that nobody has.
 */
function checkLoggers(
  { logger: given, logLevel }: RuntimeOptions,
  format: LogFormat,
  isProduction: boolean,
): Pick<CheckedOptions, "logger" | "userLogger" | "auditLogger"> {
  const logger = checkLogger(given, logLevel, format);
  const isChosen = given !== undefined || logLevel !== undefined || isProduction;
  const isWritten = given === undefined && logLevel !== "silent";
  return {
    logger,
    userLogger: isChosen ? logger : defaultLogger("info", format),
    auditLogger: isWritten ? defaultLogger("info", format) : logger,
  };
}

/** Beside a logger of the user's it is "json": the report of a stuck turn goes to stderr then, too. */
function checkLogFormat(
  { logger, logFormat }: RuntimeOptions,
  environment: Environment,
): LogFormat {
  if (logger !== undefined) {
    if (logFormat === undefined) return "json";
    const expected = "absent beside logger, which has a format of its own";
    throw new InvalidArgumentError({
      field: "logFormat",
      expected,
      found: describeValue(logFormat),
    });
  }
  if (logFormat !== undefined) return oneOf("logFormat", logFormat, ["text", "json"]);
  const variable = environment["RAFTWORK_LOG_FORMAT"]?.trim().toLowerCase();
  if (variable) return oneOf("RAFTWORK_LOG_FORMAT", variable as LogFormat, ["text", "json"]);
  return environment["NODE_ENV"] !== "production" && isTerminal() ? "text" : "json";
}

function checkLogger(
  logger: Logger | undefined,
  logLevel: LogLevel | undefined,
  format: LogFormat,
): Logger {
  const level = oneOf("logLevel", logLevel, ["warn", "debug", "info", "error", "silent"]);
  if (logger === undefined) return defaultLogger(level, format);
  if (logLevel !== undefined) {
    throw new InvalidArgumentError({
      field: "logLevel",
      expected: "absent beside logger, which has a level of its own",
      found: describeValue(logLevel),
    });
  }
  const missing = LOG_METHODS.filter((method) => typeof logger?.[method] !== "function");
  if (missing.length === 0) return guardedLogger(logger);
  throw new InvalidArgumentError({
    field: "logger",
    expected: `an object with the methods ${LOG_METHODS.join(", ")}`,
    found: `one without ${missing.join(", ")}`,
  });
}

function checkSignals(signals: RuntimeOptions["closeOn"]): ReadonlyArray<"SIGTERM" | "SIGINT"> {
  const checked = checkArray("closeOn", signals);
  checked.forEach((signal, at) => {
    if (signal === "SIGTERM" || signal === "SIGINT") return;
    throw new InvalidArgumentError({
      field: `closeOn[${at}]`,
      expected: '"SIGTERM" or "SIGINT"',
      found: describeValue(signal),
    });
  });
  return [...new Set(checked)];
}
