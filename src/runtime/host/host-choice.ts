/** Options that choose the thread of a node's Raft host, its watchdog and busy polling. */
import { describeValue, oneOf } from "../../api/options.ts";
import { InvalidArgumentError } from "../../errors/index.ts";
import { type Duration, parseDuration } from "../../util/duration.ts";
import { parseSwitch } from "../../util/switch-text.ts";

/** The options as the user passes them. */
export interface HostOptions {
  readonly raftHost?: "thread" | "inline" | undefined;
  readonly watchdog?: Duration | undefined;
  readonly busyPoll?: boolean | undefined;
  readonly listen?: unknown;
  readonly cluster?: { readonly transport?: unknown } | undefined;
}

/** The validated options, with defaults filled in. */
export interface HostChoice {
  readonly raftHost: "thread" | "inline";
  readonly watchdogMs: number;
  readonly busyPoll: boolean;
}

/** Long enough for several heartbeats of the main thread. */
const WATCHDOG_MIN_MS = 500;

/** Validates the options, falling back to environment variables. @throws {InvalidArgumentError} */
export function checkHostChoice(
  given: HostOptions,
  environment: Readonly<Record<string, string | undefined>>,
): HostChoice {
  const raftHost = checkRaftHost(given, environment["RAFTWORK_RAFT_HOST"]);
  return {
    raftHost,
    watchdogMs: checkWatchdog(given.watchdog, raftHost),
    busyPoll: checkBusyPoll(given.busyPoll, environment["RAFTWORK_BUSY_POLL"]),
  };
}

/** An empty variable counts as not set, as in shells and compose files. */
function checkRaftHost(
  { raftHost, cluster, listen, watchdog }: HostOptions,
  variable: string | undefined,
): HostChoice["raftHost"] {
  const hosts = ["thread", "inline"] as const;
  // A custom transport is user code, which runs in the main thread.
  if (cluster?.transport !== undefined) {
    if (raftHost !== "thread") return oneOf("raftHost", raftHost, ["inline"]);
    const expected = '"inline" beside cluster.transport, which runs in the main thread';
    throw new InvalidArgumentError({ field: "raftHost", expected, found: '"thread"' });
  }
  if (raftHost !== undefined) return oneOf("raftHost", raftHost, hosts);
  const text = variable?.trim().toLowerCase();
  if (text) return oneOf("RAFTWORK_RAFT_HOST", text as "thread", hosts);
  // The thread prevents elections and costs speed. A standalone node holds no elections.
  const needsThread = cluster !== undefined || listen !== undefined || watchdog !== undefined;
  return needsThread ? "thread" : "inline";
}

function checkWatchdog(given: Duration | undefined, raftHost: HostChoice["raftHost"]): number {
  const watchdogMs = parseDuration(given ?? "15s", "watchdog");
  const refuse = (expected: string): never => {
    throw new InvalidArgumentError({ field: "watchdog", expected, found: describeValue(given) });
  };
  if (watchdogMs < WATCHDOG_MIN_MS) refuse(`at least ${WATCHDOG_MIN_MS} ms`);
  if (raftHost === "inline" && given !== undefined) {
    refuse('absent beside raftHost "inline": nobody would notice a silent main thread');
  }
  return watchdogMs;
}

function checkBusyPoll(given: boolean | undefined, variable: string | undefined): boolean {
  if (typeof given === "boolean") return given;
  const isGiven = given !== undefined;
  const value = isGiven ? undefined : parseSwitch(variable || "on");
  if (value !== undefined) return value;
  throw new InvalidArgumentError({
    field: isGiven ? "busyPoll" : "RAFTWORK_BUSY_POLL",
    expected: isGiven ? "true or false" : '"on" or "off"',
    found: describeValue(isGiven ? given : variable),
  });
}
